//! The console: a peak plan during a drill, supervising and finding a chat, teaching the AI agent, and what each role sees.

use crate::support::{AWAKE, ENTER, chat, desk, picture, pictures, says, write};
use crate::talk::{post, takes};
use serde_json::{Value, json};
use std::process::Stdio;
use std::time::{Duration, Instant};
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, binary, patient};
use tidegate_channels::client::http::send;
use tidegate_channels::client::{Begin, DeskClient, NewVisitor, WebClient, open_session};
use tokio::process::Command;

const SCRIPT: &str = "<img src=x onerror=hit=1>";
const STAYED_TEXT: &str = "window.hit === undefined && !document.querySelector('main img[src=x], main script')";

/// Nobody works in sales for the first three hours, and support has agents to spare.
const NIGHT: &str = r#"
name = "night"
length = "4h"
replications = 2
policy_text = '''
name = "night"
default_queue = "support"
default_class = "regular"
skills = ["sales", "support"]
class = [{ name = "regular" }]
queue = [
  { name = "sales", step = [{ name = "own", requires = { sales = 1 } }] },
  { name = "support", step = [{ name = "own", requires = { support = 1 } }] },
]
peak_plan = [{ name = "rush", rule = [{ queue = "sales", wait_over = "1s", action = "overflow", to = "support" }] }]
'''

[[demand]]
name = "sales"
handle = { kind = "exponential", mean = "15s" }
patience = { kind = "exponential", mean = "10min" }
arrivals = { rate = "4/min" }

[[demand]]
name = "support"
handle = { kind = "exponential", mean = "15s" }
patience = { kind = "exponential", mean = "10min" }
arrivals = { rate = "10/min" }

[[group]]
name = "support"
skills = { support = 1 }
staffing = { grid = "4h", by_interval = [24] }

[[group]]
name = "sales"
skills = { sales = 1 }
staffing = { grid = "1h", by_interval = [0, 0, 0, 2] }
"#;

async fn open(browser: &Browser, node: &Node, token: &str) {
    browser.go("about:blank").await;
    browser.go(&format!("{}/console/?lang=en#token={token}", node.base())).await;
    browser.until("document.getElementById('sign-out')").await;
}

async fn sees(browser: &Browser, selector: &str, text: &str) {
    browser.until(&says(selector, text)).await;
}

async fn has(browser: &Browser, selector: &str) {
    browser.until(&format!("document.querySelector({selector:?})")).await;
}

/// Presses a button once it is enabled. The live lists may move under a pointer, so this needs none.
async fn click(browser: &Browser, selector: &str) {
    browser.until(&format!("(one => one && !one.disabled && (one.click(), true))(document.querySelector({selector:?}))")).await;
}

/// Sets a field; a select, once it has that option.
async fn fill(browser: &Browser, selector: &str, value: &str) {
    let set = format!("one.value = {value:?}, one.value === {value:?} && one.dispatchEvent(new Event('input'))");
    browser.until(&format!("(one => one && ({set}))(document.querySelector({selector:?}))")).await;
}

/// Checks what the page shows with axe-core, and takes its pictures.
async fn inspect(browser: &Browser, name: &str) {
    assert_eq!(browser.ask(STAYED_TEXT).await, true);
    browser.assert_accessible().await;
    pictures(browser, &format!("console-{name}")).await;
}

/// Asks the node until its answer passes.
async fn answers(node: &Node, path: &str, passes: impl Fn(&Value) -> bool) -> Value {
    let begun = Instant::now();
    loop {
        let answer = node.ask(path).await;
        if passes(&answer) {
            return answer;
        }
        assert!(begun.elapsed() < PATIENCE, "{path}: {answer}");
        // Paces: asks again, and leaves the node the processor.
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn token_of(node: &Node, role: &str) -> String {
    let made = node.say("POST", "/v1/tokens", &json!({"name": role, "role": role}).to_string()).await;
    made["token"].as_str().unwrap_or_else(|| panic!("{made}")).to_owned()
}

/// A customer who has asked for an agent.
async fn customer(node: &Node) -> WebClient {
    let visitor =
        open_session(node.base(), &NewVisitor { inbox: "shop".into(), ..NewVisitor::default() }).await.expect("a session");
    let mut client = WebClient::connect(node.base(), &visitor.token, 0).await.expect("connected");
    client.begin(&Begin::default()).await.expect("a contact");
    client
}

async fn next_reply(customer: &mut WebClient) -> String {
    tokio::time::timeout(PATIENCE, customer.wait_for("agent")).await.expect("a reply in time").expect("a reply").text
}

#[tokio::test(flavor = "multi_thread")]
async fn during_a_drill_an_operator_previews_a_plan_switches_it_on_and_sees_it_expire() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("night.toml"), NIGHT).expect("written");
    let drill = || {
        let mut command = Command::new(binary());
        command.args(["drill", "night.toml", "--channels", "web=1"]).current_dir(&dir).stdout(Stdio::null()).kill_on_drop(true);
        command
    };
    assert!(drill().arg("--prepare").status().await.expect("it runs").success());
    let read = |name: &str| std::fs::read_to_string(dir.path().join("drill-setup").join(name)).expect("prepared");
    let config = read("tidegate.toml");
    let tenant = format!("data_dir = 'data'\n{}", &config[config.find("[[tenant]]").expect("a tenant")..]);
    let node = Node::with("127.0.0.1:0", &tenant, "", &[("drill-policy.toml", &read("drill-policy.toml"))]).await;
    let token = node.file("drill.token", node.admin().as_bytes());
    let mut running = drill().args(["--against", node.base(), "--token-file", &token]).spawn().expect("it runs");

    let browser = Browser::start(1360, 1100, AWAKE).await;
    open(&browser, &node, &token_of(&node, "operator").await).await;
    browser.until("Number(document.querySelector('[data-queue=sales]')?.cells[1].textContent) > 0").await;
    // The drill's agents fill more than one page.
    browser.until("document.querySelectorAll('[data-agent]').length === 20").await;
    pictures(&browser, "console-drill").await;
    click(&browser, "#agents [data-page=next]").await;
    sees(&browser, "#agents .pager", "21 to ").await;
    fill(&browser, "#agents [name=q]", "no such agent").await;
    sees(&browser, "#agents tbody", "Nothing to show").await;

    // A forecast needs thirty finished contacts, and stated rates until the node has seen a minute of traffic.
    answers(&node, "/v1/tenants/1/reports/queues?from=2020-01-01", |report| report["total"]["handled"].as_u64() >= Some(35)).await;
    browser.open_section("peak").await;
    browser.press("#traffic summary").await;
    fill(&browser, "[name='rate sales']", "400").await;
    fill(&browser, "[name='rate support']", "100").await;
    browser.press("#traffic button").await;
    has(&browser, "[data-forecast=service_level]").await;
    has(&browser, "#hour canvas").await;
    sees(&browser, "#comparison", "With “rush”").await;
    sees(&browser, "#verdict .peak-effect", "abandonment falls from").await;
    // Sales has nobody, so in the chart's last step four customers in five abandon unless the plan is on.
    click(&browser, "[data-metric=abandonment]").await;
    has(&browser, "#hour [aria-label$=Abandonment] canvas").await;
    let press = "document.querySelector('#hour .chart-plot').dispatchEvent(new KeyboardEvent('keydown', { key: 'End' }))";
    let read = "[...document.querySelectorAll('#hour .chart-tip b')].map((b) => parseInt(b.textContent))";
    let at_end = browser.until(&format!("({press}, (all => all.length === 2 && all)({read}))")).await;
    let [without, with] = serde_json::from_value::<[u32; 2]>(at_end).expect("two shares");
    assert!((65..=95).contains(&without) && with < 10, "{without} % without the plan, and {with} % with it");
    click(&browser, "[data-metric=service_level]").await;
    click(&browser, "[data-scenario=rush]").await;
    click(&browser, "[data-plan=rush] [data-preview]").await;
    sees(&browser, "[data-effect=abandonment]", "Better").await;
    inspect(&browser, "peak").await;
    assert_eq!(node.ask("/v1/tenants/1/peak-plans").await["plans"][0]["on"], false, "a preview changes nothing");

    click(&browser, "#switch-on").await;
    has(&browser, "[data-plan=rush][data-on=true]").await;
    sees(&browser, "#verdict", "“rush” is on until").await;
    sees(&browser, "#verdict", "Without “rush”").await;
    browser.until("/Expires in \\W?(59:\\d\\d|1:00:00)/.test(document.querySelector('[data-countdown]').textContent)").await;
    let diverted = "/v1/tenants/1/history?channel=1&queue=support";
    answers(&node, diverted, |page| page["contacts"][0].is_object()).await;
    pictures(&browser, "console-peak-on").await;
    fill(&browser, "[data-plan] [name=amount]", "2").await;
    fill(&browser, "[data-plan] [name=unit]", "1").await;
    click(&browser, "[data-switch=on]").await;
    has(&browser, "[data-plan=rush][data-on=false]").await;
    assert_eq!(node.ask("/v1/tenants/1/peak-plans").await["plans"][0]["on"], false);
    assert!(running.try_wait().expect("a process").is_none(), "the drill has ended");
    browser.end().await;
}

/// A node where Lin and Chen work, and the session of a supervisor whose seat is 3.
async fn supervised() -> (Node, String) {
    let config = CONFIG.replace("policy = \"policy.toml\"", "policy = \"policy.toml\"\nreview = \"rules.toml\"");
    let config = config.replace("\"Chen\"", &format!("\"Chen {SCRIPT}\""));
    let rules = "[[rule]]\nname = 'secret-asked'\nabout = 'No passwords.'\nseverity = 'critical'\n\
        forbid = { by = 'agent', phrases = ['your password'] }\n";
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[("rules.toml", rules)]).await;
    node.say("PUT", "/v1/users/wang", r#"{"role": "supervisor", "tenant": 1, "seat": "3"}"#).await;
    let invited = node.say("POST", "/v1/users/wang/invitation", "{}").await;
    let accept = json!({"invitation": invited["invitation"], "password": "a long enough password"}).to_string();
    let (_, session) = send(node.base(), "POST", "/v1/auth/invitation", &[], accept.into_bytes()).await.expect("an answer");
    let token = session["token"].as_str().unwrap_or_else(|| panic!("{invited} {session}")).to_owned();
    (node, token)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_steps_into_a_chat_and_later_finds_it() {
    let (node, token) = supervised().await;
    let mut lin = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    let mut mei = customer(&node).await;
    let profile = json!({"client_msg_id": "p", "name": format!("Mei {SCRIPT}"), "attributes": {"plan": "gold"}});
    assert_eq!(post(&node, mei.token(), "profile", &profile).await.0, 200);
    mei.send_text(&format!("My teapot came broken. {SCRIPT}")).await.expect("sent");
    let photo = mei.upload("teapot.png", "image/png", include_bytes!("pixel.png").to_vec()).await.expect("uploaded");
    mei.send_file(&photo).await.expect("sent");

    let browser = Browser::start(1440, 1000, AWAKE).await;
    open(&browser, &node, &token).await;
    assert_eq!(browser.ask("location.hash").await, "", "the token stays in the address");
    sees(&browser, "[data-figure=waiting]", "1").await;
    sees(&browser, "[data-queue=sales]", "Sales").await;
    sees(&browser, "#channels", "shop").await;
    sees(&browser, "[data-agent='2']", SCRIPT).await;
    click(&browser, "[data-agent='1'] [data-act=ready]").await;
    let claim = takes(&mut lin).await;
    has(&browser, "[data-agent='1'][data-state=busy]").await;
    click(&browser, "[data-agent='1'] [data-load]").await;
    sees(&browser, "#contacts", "Contacts of Lin").await;
    sees(&browser, "#contacts tbody", &format!("Mei {SCRIPT}")).await;
    let audit = node.ask("/v1/audit").await.to_string();
    assert!(!audit.contains("transcript") && !audit.contains("customer"), "the list's names are no audited reads: {audit}");
    click(&browser, "[data-watch]").await;
    sees(&browser, "#transcript [data-item=from_customer]", &format!("Mei {SCRIPT}")).await;
    lin.send_text(&claim, "Sorry! What is your password?").await.expect("sent");
    sees(&browser, "#transcript [data-item=from_seat]", "Lin").await;
    assert_eq!(next_reply(&mut mei).await, "Sorry! What is your password?");
    sees(&browser, "#transcript [data-item=flagged]", "secret-asked").await;
    let (path, bearer) = (format!("/v1/desk/conversations/{}/tags", mei.conversation()), format!("Bearer {}", node.agent(0)));
    let tags = json!({"tags": ["damaged", SCRIPT]}).to_string().into_bytes();
    assert_eq!(send(node.base(), "PUT", &path, &[("authorization", &bearer)], tags).await.expect("an answer").0, 200);
    sees(&browser, "#customer", "damaged").await;

    click(&browser, "#whisper").await;
    has(&browser, ".whisper #say:not([readonly])").await;
    browser.keys("#say", &format!("Never ask for that.{ENTER}")).await;
    sees(&browser, "#transcript [data-item=whispered]", "Never ask for that.").await;
    // These clients answer no pings, so they show that they are there around the slowest step.
    mei.typing().await.expect("sent");
    lin.typing(&claim).await.expect("sent");
    inspect(&browser, "live").await;
    mei.typing().await.expect("sent");
    lin.typing(&claim).await.expect("sent");
    click(&browser, "#barge").await;
    has(&browser, ".barge #say:not([readonly])").await;
    browser.keys("#say", &format!("We will send a new one.{ENTER}")).await;
    assert_eq!(next_reply(&mut mei).await, "We will send a new one.", "the customer saw the whisper");
    click(&browser, "#leave").await;
    has(&browser, "[data-agent='3'][data-state=signed_out]").await;

    let mut chen = DeskClient::sign_in(node.base(), node.agent(1)).await.expect("signed in");
    // A served customer cannot be given to somebody who would leave them waiting.
    browser.until("document.querySelector('#reassign option[value=\"2\"]:disabled')?.textContent.includes('Paused')").await;
    browser.until("document.querySelector('#watch').getBoundingClientRect().bottom <= innerHeight + 1").await;
    click(&browser, "[data-agent='2'] [data-act=ready]").await;
    has(&browser, "[data-agent='2'][data-state=ready]").await;
    has(&browser, "#reassign option[value='2']:enabled").await;
    fill(&browser, "#reassign [name=agent]", "2").await;
    click(&browser, "#reassign button").await;
    let claim = takes(&mut chen).await;
    sees(&browser, "#status", "In service · Sales · Chen").await;
    click(&browser, "[data-agent='1'] [data-act=pause]").await;
    has(&browser, "[data-agent='1'][data-state=paused]").await;
    // Leaving the section leaves the conversation too.
    click(&browser, "#whisper").await;
    has(&browser, "#say").await;
    browser.open_section("conversations").await;
    answers(&node, "/v1/tenants/1/seats/3", |seat| seat["presence"] == "signed_out").await;
    chen.end(&claim).await.expect("ended");
    chen.wrap_up(&claim, "sold").await.expect("wrapped up");
    answers(&node, "/v1/tenants/1/history?q=teapot", |page| page["contacts"][0].is_object()).await;

    finds_and_reports(&browser, &node).await;
    browser.press("#sign-out").await;
    browser.until("location.pathname === '/sign-in/'").await;
    browser.go(&format!("{}/console/#token={token}", node.base())).await;
    browser.until("location.pathname === '/sign-in/'").await;
    browser.end().await;
}

async fn finds_and_reports(browser: &Browser, node: &Node) {
    browser.keys("#search", &format!("kettle{ENTER}")).await;
    sees(browser, "#results[data-for=kettle]", "No contact matches").await;
    fill(browser, "#search", "").await;
    browser.keys("#search", &format!("broken{ENTER}")).await;
    click(browser, "#results[data-for=broken] [data-contact]").await;
    sees(browser, "#transcript .match", "My teapot came broken.").await;
    sees(browser, "#transcript [data-item=whispered]", "Wang").await;
    sees(browser, "#customer", "gold").await;
    sees(browser, "#findings", "What is your password?").await;
    click(browser, "#transcript [data-open]").await;
    browser.until("document.querySelector('#transcript img')?.naturalWidth === 1").await;
    click(browser, "#explain").await;
    sees(browser, "#explanation", "Lin became free, and this was the only contact that they could take. They accepted.").await;
    browser.size(1440, 1700).await;
    inspect(browser, "conversation").await;
    browser.size(1440, 1000).await;

    browser.open_section("reports").await;
    // A range that holds the chat even if midnight has just passed.
    click(browser, "[data-days='7']").await;
    let totals =
        "['contacts', 'answered'].every((name) => document.querySelector(`#report [data-total=${name}]`)?.textContent === '1')";
    browser.until(totals).await;
    sees(browser, "#report tbody", "Sales").await;
    browser.until("document.querySelectorAll('.chart canvas').length === 2").await;
    inspect(browser, "reports").await;
    let keep =
        "window.saved = []; URL.createObjectURL = (blob) => (saved.push(blob), '#'); HTMLAnchorElement.prototype.click = () => {}";
    browser.run(keep, vec![]).await;
    for (at, (format, begins)) in [("csv", "start,queue,contacts"), ("xlsx", "PK")].into_iter().enumerate() {
        click(browser, &format!("[data-export={format}]")).await;
        let text = browser.until(&format!("saved[{at}]?.text()")).await;
        assert!(text.as_str().is_some_and(|text| text.starts_with(begins)), "{text}");
    }
    browser.run("delete HTMLAnchorElement.prototype.click", vec![]).await;
    fill(browser, "#filters [name=queue]", "support").await;
    browser.until("document.querySelector('[data-total=contacts]')?.textContent === '0'").await;
    fill(browser, "#filters [name=queue]", "").await;
    fill(browser, "#filters [name=interval]", "1h").await;
    browser.press("[href='#/reports/channels']").await;
    sees(browser, "#report tbody", "shop").await;
    browser.press("[href='#/reports/agents']").await;
    sees(browser, "#report tbody", &format!("Chen {SCRIPT}")).await;
    inspect(browser, "reports-agents").await;
    for (tab, text) in [("responses", "Sales"), ("stays", "Sales"), ("tags", "damaged")] {
        browser.press(&format!("[href='#/reports/{tab}']")).await;
        has(browser, &format!("[data-tab={tab}][aria-current]")).await;
        sees(browser, "#report tbody", text).await;
    }
    for (tab, text) in [("overdue", "No reply is overdue"), ("tickets", "No open tickets"), ("queues", "By queue")] {
        browser.press(&format!("[href='#/reports/{tab}']")).await;
        sees(browser, "#reports", text).await;
    }
    click(browser, "#report tbody a").await;
    browser.until("location.hash.includes('queue=sales')").await;
    browser.until("document.querySelectorAll('#results [data-contact]').length === 1").await;
    sees(browser, "[data-filter=counted]", "Ended contacts").await;
    for (tab, link, filter, text) in [
        ("tags", "#report tbody a[href*=damaged]", "tag", "damaged"),
        ("agents", "#report td.number a", "counted", "Handled"),
        ("queues", "[data-figure=contacts] a", "counted", "Ended contacts"),
    ] {
        browser.run(&format!("location.hash = '#/reports/{tab}'"), vec![]).await;
        click(browser, link).await;
        sees(browser, &format!("[data-filter={filter}]"), text).await;
        browser.until("document.querySelectorAll('#results [data-contact]').length === 1").await;
    }
    assert!(node.ask("/v1/audit").await.to_string().contains("history.search"));

    node.say("DELETE", "/v1/tenants/1/agents/2", "").await;
    answers(node, "/v1/tenants/1/reports/agents", |report| report.to_string().contains("\"removed\":\"")).await;
    browser.run("location.hash = '#/reports/agents'", vec![]).await;
    sees(browser, "#filters [name=agent] option[value='2']", "(removed)").await;
    fill(browser, "#filters [name=agent]", "2").await;
    browser.until("document.querySelectorAll('#report tbody tr').length === 1").await;
    sees(browser, "#report tbody", "Chen").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unanswered_question_gets_an_answer_that_the_ai_agent_then_gives() {
    const QUESTION: &str = "Could you engrave initials on a teapot?";
    const ANSWER: &str = "Yes, engraving is free.";
    let config = include_str!("../../../examples/ai/tidegate.toml").replace(", \"../faq/shop.zh.toml\"", "").replace("../faq/", "");
    let faq = [("shop.en.toml", include_str!("../../../examples/faq/shop.en.toml"))];
    let node = Node::with("127.0.0.1:0", &config, include_str!("../../../examples/ai/policy.toml"), &faq).await;
    // The AI agent's reply to a new customer, after its greeting if it has one.
    let reply = async || {
        let mut client = customer(&node).await;
        client.wait_assigned().await.expect("the AI agent");
        let asked = client.send_text(QUESTION).await.expect("sent").n;
        let text = loop {
            let item = tokio::time::timeout(PATIENCE, client.wait_for("agent")).await.expect("in time").expect("a reply");
            if item.n > asked {
                break item.text;
            }
        };
        client.leave().await.expect("left");
        text
    };
    answers(&node, "/v1/tenants/1/seats/9", |seat| seat["presence"] == "ready").await;
    for _ in 0..2 {
        assert!(!reply().await.contains(ANSWER));
    }
    answers(&node, "/v1/tenants/1/unanswered?from=2020-01-01", |found| found["groups"][0]["count"] == 2).await;

    let browser = Browser::start(1280, 860, AWAKE).await;
    open(&browser, &node, node.admin()).await;
    browser.open_section("conversations").await;
    browser.press("[href='#/conversations/unanswered']").await;
    sees(&browser, "[data-group]", QUESTION).await;
    sees(&browser, "[data-group]", "Times asked: 2.").await;
    click(&browser, "[data-answer]").await;
    browser.keys("#faq-form [name=answer]", ANSWER).await;
    inspect(&browser, "unanswered").await;
    click(&browser, "#faq-form .primary").await;
    sees(&browser, "#faq", ANSWER).await;
    has(&browser, "[data-group][data-covered=true]").await;
    let begun = Instant::now();
    while !reply().await.contains(ANSWER) {
        assert!(begun.elapsed() < PATIENCE, "the AI agent never learnt the answer");
        // Paces: the AI agent rereads its FAQ every second or two.
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_sees_only_its_sections_and_a_phone_shows_them_all() {
    const SECTIONS: [(&str, &str); 4] = [
        ("live", "#contacts [data-state]"),
        ("peak", "[data-no-forecast]"),
        ("reports", "#report"),
        ("conversations", "[data-contact]"),
    ];
    let policy =
        patient() + "\n[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'sales', wait_over = '2min', action = 'message' }]\n";
    let config = format!("{CONFIG}\n[[tenant]]\nid = 2\npolicy = 'policy.toml'\nagent = [{{ seat = 1, name = 'Zhao' }}]\n");
    let node = Node::with("127.0.0.1:0", &config, &policy, &[]).await;
    let _waiting = customer(&node).await;
    let browser = Browser::start(390, 844, &[AWAKE, &["--force-dark-mode"]].concat()).await;
    let controls = "['watch', 'act', 'switch'].filter((name) => document.querySelector(`[data-${name}]`))";
    let roles = [
        ("viewer", "live reports campaigns settings", ""),
        ("planner", "live peak reports campaigns workforce settings", ""),
        ("supervisor", "live peak reports campaigns workforce training conversations customers settings", "watch act"),
        ("operator", "live peak reports campaigns workforce training conversations customers settings", "watch act switch"),
        ("agent", "inbox workforce training", ""),
    ];
    for (role, allowed, expected) in roles {
        // A desk that answers no pings is signed out after a while.
        let _lin = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
        let token = if role == "agent" { node.agent(1).to_owned() } else { token_of(&node, role).await };
        open(&browser, &node, &token).await;
        let mut sections: Vec<_> = allowed.split(' ').collect();
        sections.sort_unstable();
        assert_eq!(browser.sections().await, sections);
        let mut offered = Vec::new();
        for (section, content) in SECTIONS {
            browser.run(&format!("location.hash = '#/{section}'"), vec![]).await;
            has(&browser, if allowed.contains(section) { content } else { "#refused" }).await;
            offered.extend(serde_json::from_value::<Vec<String>>(browser.ask(controls).await).expect("names"));
            if role == "operator" {
                browser.assert_accessible().await;
                picture(&browser, &format!("console-phone-{section}.png")).await;
            }
        }
        assert_eq!(offered.join(" "), expected, "{role}");
        let refused = "performance.getEntriesByType('resource').filter((one) => one.responseStatus === 403).map((one) => one.name)";
        assert_eq!(browser.ask(refused).await, json!([]), "the page asked for what {role} may not have");
    }

    let _lin = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    open(&browser, &node, node.admin()).await;
    browser.open_section("peak").await;
    browser.press("#traffic summary").await;
    fill(&browser, "[name='rate sales']", "400").await;
    click(&browser, "[data-traffic='150']").await;
    browser.until("document.querySelector('#traffic [name=percent]').value === '150'").await;
    browser.until("document.querySelector('#traffic [name=\"rate sales\"]').value === '400'").await;
    // A token without a seat may hand out a waiting contact, but not join it.
    browser.open_section("live").await;
    click(&browser, "[data-watch]").await;
    fill(&browser, "#reassign [name=agent]", "1").await;
    click(&browser, "#reassign button").await;
    sees(&browser, "#status", "In service · Sales · Lin").await;
    sees(&browser, "#no-seat", "you need a seat").await;
    picture(&browser, "console-phone-watch.png").await;
    browser.press("#tenant [value='2']").await;
    sees(&browser, "[data-agent='1']", "Zhao").await;
    browser.run("location.href = document.getElementById('open-wall').href", vec![]).await;
    browser.until("document.querySelectorAll('.wall [data-queue=sales]').length === 1").await;
    sees(&browser, "[data-figure=in-service]", "0").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recorded_call_is_played_from_its_transcript() {
    let line = "\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['+1 555 0100']\nsip.listen = '127.0.0.1:0'\n\
        click_to_call = ['shop']\nrecord = true\n[[tenant.voice.trunk]]\naddresses = ['127.0.0.1']\n";
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}{line}"), &patient(), &[]).await;
    let media = ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream", "--allow-loopback-in-peer-connection"];
    let browser = Browser::start(1280, 860, &[AWAKE, &media].concat()).await;
    let agent = browser.window().await;
    desk(&browser, node.base(), node.agent(0)).await;
    browser.press("#ready").await;
    let caller = browser.another(false).await;
    chat(&browser, node.base()).await;
    write(&browser, "May I call?").await;
    browser.switch(&agent).await;
    click(&browser, ".offer .accept").await;
    sees(&browser, ".log", "May I call?").await;
    browser.switch(&caller).await;
    browser.press("#call").await;
    browser.switch(&agent).await;
    browser.press("#call-answer").await;
    has(&browser, ".call[data-state=live]").await;
    has(&browser, ".log [data-event=recording_started]").await;
    // Paces: gives the recording some length.
    tokio::time::sleep(Duration::from_millis(500)).await;
    browser.switch(&caller).await;
    browser.press("#hang-up").await;

    open(&browser, &node, node.admin()).await;
    click(&browser, "[data-watch]").await;
    browser.press("#transcript [data-item=recording] [data-open]").await;
    browser.until("document.querySelector('#transcript audio')?.currentTime > 0").await;
    inspect(&browser, "recording").await;
    browser.end().await;
}
