//! The console's Settings section, and a new team's way from an empty directory to its first report.

use crate::support::{AWAKE, ENTER, LIVE, pictures, says};
use serde_json::{Value, json};
use tidegate_browser::{Browser, CONFIG, Node, Site, patient};

/// The pages that every role can read, and those that a viewer does not see.
const TABS: &str = "people skills codes queues hours rules plans tickets surveys replies faq widget policy channels status";
const ADMIN_TABS: &str = "tokens webhooks tenants audit";
const SCRIPT: &str = "<img src=x onerror=window.hacked=1>";
const PASSWORD: &str = "a long enough password";

fn there(selector: &str) -> String {
    format!("Boolean(document.querySelector({selector:?}))")
}

pub async fn console(browser: &Browser, node: &Node, token: &str) {
    browser.go("about:blank").await;
    browser.go(&format!("{}/console/?lang=en#token={token}", node.base())).await;
    browser.open_section("settings").await;
}

pub async fn tab(browser: &Browser, name: &str) {
    browser.open_settings_page(name).await;
    browser.until(&there(&format!("[data-settings={name}] :is(table, .card)"))).await;
}

/// Replaces a field's value, and waits until the page has drawn the change.
pub(crate) async fn set(browser: &Browser, selector: &str, value: &str) {
    browser.until(&there(selector)).await;
    let body = "const field = document.querySelector(arguments[0]); field.value = arguments[1];
        for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
        return new Promise((done) => setTimeout(done));";
    browser.run(body, vec![json!(selector), json!(value)]).await;
}

pub async fn fill(browser: &Browser, fields: &[(&str, &str)]) {
    for (name, value) in fields {
        set(browser, &format!(".settings [name={name}]"), value).await;
    }
}

async fn value(browser: &Browser, selector: &str) -> String {
    let value = browser.until(&format!("document.querySelector({selector:?})?.value")).await;
    value.as_str().expect("a text").to_owned()
}

pub(crate) async fn save(browser: &Browser) {
    browser.press("#save").await;
    browser.until("!document.querySelector('#editor')").await;
}

pub async fn save_is_refused(browser: &Browser, why: &str) {
    browser.press("#save").await;
    browser.until(&says("#editor [role=alert]", why)).await;
}

pub async fn confirm(browser: &Browser, button: &str) {
    browser.press(button).await;
    browser.press("[data-confirm]").await;
}

async fn remove(browser: &Browser, id: &str) {
    let button = format!("[data-remove='{id}']");
    let rows = browser.ask("document.querySelectorAll('tbody .actions').length").await;
    confirm(browser, &button).await;
    browser.until(&format!("document.querySelectorAll('tbody .actions').length < {rows} && !{}", there(&button))).await;
}

async fn policy(node: &Node) -> Value {
    node.say("POST", "/v1/tenants/1/policy/edit", "{}").await
}

/// Changes the policy as another administrator would, behind the page's back.
pub async fn change_elsewhere(node: &Node, path: &str, value: &str) {
    let changes = json!({ "changes": [{ "path": path, "value": value }] });
    let edited = node.say("POST", "/v1/tenants/1/policy/edit", &changes.to_string()).await;
    let source = json!({ "text": edited["text"] }).to_string();
    assert_eq!(node.say("PUT", "/v1/tenants/1/policy", &source).await["activated"], true);
}

/// Adds a person, and returns their invitation link.
async fn invite(browser: &Browser, login: &str, fields: &[(&str, &str)]) -> String {
    browser.press("#add").await;
    fill(browser, fields).await;
    fill(browser, &[("login", login)]).await;
    save(browser).await;
    browser.until(&there(&format!("[data-invited={login}]"))).await;
    value(browser, "#invitation").await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_was_opened_earlier_does_not_undo_another_administrators_change() {
    let node = Node::start().await;
    node.say("PUT", "/v1/users/sam", r#"{"role":"admin"}"#).await;
    node.say("PUT", "/v1/tenants/1/replies/hi", r#"{"title":"Hi","text":"Hello"}"#).await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    for (name, id, field, (path, other), (read, kept)) in [
        (
            "people",
            "1",
            ("units", "5"),
            ("tenants/1/agents/1", r#"{"name":"Lin","disabled":true}"#),
            ("tenants/1/agents/1", "\"disabled\":true"),
        ),
        ("people", "sam", ("role", "operator"), ("users/sam", r#"{"role":"viewer"}"#), ("users", "viewer")),
        (
            "replies",
            "hi",
            ("title", "Hey"),
            ("tenants/1/replies/hi", r#"{"title":"Hi","text":"Welcome"}"#),
            ("tenants/1/replies", "Welcome"),
        ),
    ] {
        tab(&browser, name).await;
        browser.press(&format!("[data-edit='{id}']")).await;
        node.say("PUT", &format!("/v1/{path}"), other).await;
        fill(&browser, &[field]).await;
        save_is_refused(&browser, "Somebody else changed this first").await;
        browser.press("#cancel").await;
        assert!(node.ask(&format!("/v1/{read}")).await.to_string().contains(kept));
    }
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn forms_change_the_policy_and_keep_what_others_changed() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "skills").await;
    browser.keys("[name=skill]", &format!("returns{ENTER}")).await;
    browser.until(&there("[data-remove=returns]")).await;
    confirm(&browser, "[data-remove=sales]").await;
    browser.until(&says(".faults", "This is still used under Queues.")).await;

    tab(&browser, "hours").await;
    browser.press("#add").await;
    browser.press("#add-exception").await;
    fill(&browser, &[("name", "office"), ("zone", "Asia/Shanghai"), ("sat", "10-12")]).await;
    fill(&browser, &[("except-0-from", "2031-10-01"), ("except-0-to", "2031-10-07")]).await;
    browser.assert_accessible().await;
    pictures(&browser, "settings-hours-form").await;
    save(&browser).await;

    tab(&browser, "queues").await;
    browser.press("#add").await;
    browser.press("#add-step").await;
    browser.press("#add-step").await;
    fill(&browser, &[("name", "returns"), ("en", SCRIPT), ("zh", "退货"), ("offer_timeout", "soon"), ("hours", "office")]).await;
    fill(&browser, &[("answer_percent", "90"), ("step-0-lasts", "45秒"), ("step-0-requires", "returns")]).await;
    set(&browser, "[data-skill=returns]", "4").await;
    browser.press("[name=default]").await;
    browser.press("#save").await;
    browser.until(&says("label:has([name=offer_timeout][aria-invalid])", "Write a number and a unit")).await;
    fill(&browser, &[("offer_timeout", "1 minute"), ("step-1-who", "unknown")]).await;
    save_is_refused(&browser, "Check these fields: Skill expression").await;
    browser.assert_accessible().await;
    pictures(&browser, "settings-queue-form").await;
    fill(&browser, &[("step-1-who", "")]).await;
    save(&browser).await;
    browser.until(&says("tbody", SCRIPT)).await;
    assert_eq!(browser.ask(&there("tbody img")).await, false);
    let saved = policy(&node).await;
    let document = &saved["document"];
    let steps = json!([{ "name": "step-1", "lasts": "45s", "requires": { "returns": 4 } }, { "name": "step-2" }]);
    assert_eq!(document["queue"][2], json!({ "name": "returns", "offer_timeout": "1min", "hours": "office", "step": steps }));
    assert_eq!(document["desk"]["queue"][2], json!({ "name": "returns", "en": SCRIPT, "zh": "退货", "answer_percent": 90 }));
    assert_eq!(document["default_queue"], "returns");
    assert_eq!(document["hours"][0]["open"], json!({ "mon-fri": "09:00-18:00", "sat": "10:00-12:00" }));
    assert_eq!(document["hours"][0]["except"], json!({ "2031-10-01..2031-10-07": "closed" }));
    assert!(saved["text"].as_str().expect("a text").contains("# What agents' desks show."), "comments stay");

    // Another field's change is merged. The same field's is overwritten only after a warning.
    browser.press("[data-edit=sales]").await;
    fill(&browser, &[("wrap_up", "7s")]).await;
    browser.press("[data-step='1'] [data-remove-step]").await;
    change_elsewhere(&node, "/queue/0/overdue_after", "11min").await;
    change_elsewhere(&node, "/queue/0/wrap_up", "8s").await;
    save_is_refused(&browser, "Someone else changed the same fields meanwhile: Wrap-up time.").await;
    assert_eq!(value(&browser, "[name=wrap_up]").await, "7s");
    save(&browser).await;
    remove(&browser, "support").await;
    let document = &policy(&node).await["document"];
    let sales = &document["queue"][0];
    assert_eq!((&sales["wrap_up"], &sales["overdue_after"]), (&json!("7s"), &json!("11min")));
    assert_eq!(sales["step"], json!([saved["document"]["queue"][0]["step"][0], { "name": "anyone" }]));
    assert_eq!((&document["queue"][1]["name"], &document["desk"]["queue"][1]["name"]), (&json!("returns"), &json!("returns")));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_policy_text_is_validated_compared_and_rolled_back() {
    let node = Node::start().await;
    let first = policy(&node).await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "policy").await;
    let text = value(&browser, "#policy-text").await;
    set(&browser, "#policy-text", &text.replace("\"15s\"", "\"soon\"")).await;
    browser.press("#validate").await;
    browser.press(".faults [data-line]").await;
    let selected = "((area) => area.value.slice(area.selectionStart, area.selectionEnd))(document.getElementById('policy-text'))";
    assert_eq!(browser.ask(selected).await, "preferred_for = \"soon\"");

    let changed = text.replace("\"15s\"", "\"16s\"");
    set(&browser, "#policy-text", &changed).await;
    let diff = "[...document.querySelectorAll('.diff :is(ins, del)')].map((line) => line.textContent)";
    assert_eq!(browser.ask(diff).await, json!(["- preferred_for = \"15s\"", "+ preferred_for = \"16s\""]));
    change_elsewhere(&node, "/name", "theirs").await;
    browser.press("#activate").await;
    browser.until(&says(".faults", "Someone else activated a policy")).await;
    browser.until(&says("#draft-diff del", "theirs")).await;
    assert_eq!(value(&browser, "#policy-text").await, changed);
    pictures(&browser, "settings-policy-diff").await;
    browser.press("#activate").await;
    browser.until(&says("#policy-result", "The policy is active.")).await;
    assert_eq!(policy(&node).await["text"], changed);

    browser.press(&format!("[data-version={}]", first["hash"])).await;
    browser.until(&there("#version-diff")).await;
    assert_eq!(browser.ask(diff).await, json!(["- preferred_for = \"16s\"", "+ preferred_for = \"15s\""]));
    browser.assert_accessible().await;
    browser.press("#roll-back").await;
    browser.until(&there(&format!("[data-active={}]", first["hash"]))).await;
    assert_eq!(policy(&node).await["text"], first["text"]);
    assert_eq!(value(&browser, "#policy-text").await, text);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn people_and_answers_are_managed_and_script_in_them_stays_text() {
    let node = Node::start().await;
    for seat in 10..40 {
        node.say("PUT", &format!("/v1/tenants/1/agents/{seat}"), &json!({ "name": format!("Temp {seat}") }).to_string()).await;
    }
    let seat = node.ask("/v1/tenants/1/agents").await["unused_seat"].as_str().expect("a seat").to_owned();
    let path = format!("/v1/tenants/1/agents/{seat}");
    let browser = Browser::start(1280, 900, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "people").await;
    browser.press("#agents-next").await;
    browser.until(&says("tbody", "Wang")).await;
    set(&browser, "#agents-search", "img").await;
    let link = invite(&browser, "ann", &[("name", SCRIPT), ("skills", "sales"), ("units", "2")]).await;
    browser.until(&says(&format!("[data-agent='{seat}']"), SCRIPT)).await;
    assert_eq!(browser.ask("document.querySelectorAll('[data-agent]').length").await, 1);
    assert_eq!(browser.ask(&there("tbody img")).await, false);

    browser.press("#add").await;
    fill(&browser, &[("role", "viewer"), ("login", "Ann")]).await;
    save_is_refused(&browser, "The login ann is already in use.").await;
    browser.press("#cancel").await;
    browser.press(&format!("[data-edit='{seat}']")).await;
    browser.press("[name=disabled]").await;
    browser.assert_accessible().await;
    save(&browser).await;
    let agent = json!({ "seat": seat, "login": "ann", "attributes": {}, "presence": "signed_out",
        "name": SCRIPT, "skills": { "sales": 1 }, "units": 2, "cost_ms": 0, "disabled": true, "etag": node.ask(&path).await["etag"] });
    assert_eq!(node.ask(&path).await, agent);
    confirm(&browser, "[data-reset=ann]").await;
    assert_ne!(value(&browser, "#invitation").await, link);
    remove(&browser, &seat).await;
    assert_eq!(node.ask("/v1/tenants/1/agents").await["of"], 33);
    assert!(!node.ask("/v1/users").await.to_string().contains("\"ann\""), "the login goes with the agent");

    tab(&browser, "replies").await;
    browser.press("#add").await;
    fill(&browser, &[("title", SCRIPT), ("text", "<script>window.hacked=1</script> {{customer}}")]).await;
    save(&browser).await;
    browser.until(&says("tbody", &format!("{SCRIPT}<script>window.hacked=1</script>"))).await;
    assert_eq!(browser.ask("window.hacked === undefined && !document.querySelector('tbody :is(img, script)')").await, true);
    let reply = &node.ask("/v1/tenants/1/replies").await["replies"][0];
    assert_eq!(reply["title"], SCRIPT);
    remove(&browser, reply["id"].as_str().expect("an id")).await;
    assert_eq!(node.ask("/v1/tenants/1/replies").await["replies"], json!([]));

    tab(&browser, "faq").await;
    browser.press("#add").await;
    fill(&browser, &[("questions", "Do you wrap gifts?\n\n可以包装吗？\n"), ("answer", "Yes, for free.")]).await;
    save(&browser).await;
    assert_eq!(node.ask("/v1/tenants/1/faq").await["entries"][0]["questions"], json!(["Do you wrap gifts?", "可以包装吗？"]));

    tab(&browser, "audit").await;
    let records = "[...document.querySelectorAll('[data-record]')].map((one) => Number(one.dataset.record))";
    let newest: Vec<u64> = serde_json::from_value(browser.ask(records).await).expect("numbers");
    assert!(newest.is_sorted_by(|one, next| one > next), "{newest:?}");
    assert_eq!(browser.ask(&says("tbody", &path)).await, true);
    browser.press("#older").await;
    browser.until(&format!("{records}[0] < {}", newest.last().expect("records"))).await;
    browser.end().await;
}

async fn add(browser: &Browser, fields: &[(&str, &str)]) {
    browser.press("#add").await;
    fill(browser, fields).await;
    browser.assert_accessible().await;
    save(browser).await;
}

async fn items(node: &Node, list: &str) -> Value {
    node.ask(&format!("/v1/tenants/1/policy/{list}")).await["items"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_lead_is_invited_in_one_step() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "people").await;
    browser.press("#add").await;
    fill(&browser, &[("name", "Sue"), ("login", "sue"), ("role", "operator")]).await;
    browser.press("[name=takes]").await;
    browser.press("[data-new-skill]").await;
    browser.keys("[name=skills-new]", &format!("returns{ENTER}")).await;
    save(&browser).await;
    assert!(value(&browser, "#invitation").await.contains("/sign-in/#invitation="));
    let user = &node.ask("/v1/tenants/1/users").await["users"][0];
    assert_eq!((&user["role"], &user["other_roles"]), (&json!("operator"), &json!(["agent"])));
    let agent = node.ask(&format!("/v1/tenants/1/agents/{}", user["seat"].as_str().expect("a seat"))).await;
    assert_eq!((&agent["name"], &agent["skills"]), (&json!("Sue"), &json!({ "returns": 1 })));
    assert!(policy(&node).await["document"]["skills"].to_string().contains("returns"));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_codes_surveys_tickets_and_plans_have_forms() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "rules").await;
    add(&browser, &[("name", "one"), ("when-0-attribute", "type"), ("when-0-text", "refund, 5"), ("queue", "support")]).await;
    add(&browser, &[("name", "two"), ("when-0-attribute", "tier"), ("when-0-operator", "exists"), ("queue", "sales")]).await;
    browser.press("[data-move='up/two']").await;
    browser.until(&there("[data-move='up/two']:disabled")).await;
    let first = json!({ "name": "two", "when": { "tier": { "exists": true } }, "queue": "sales" });
    let second = json!({ "name": "one", "when": { "type": ["refund", 5] }, "queue": "support" });
    assert_eq!(items(&node, "routing-rules").await, json!([first, second]));
    browser.press("[data-edit=one]").await;
    node.say("PUT", "/v1/tenants/1/policy/routing-rules/one", r#"{"when":{"type":"repair"},"queue":"support"}"#).await;
    fill(&browser, &[("queue", "sales")]).await;
    save_is_refused(&browser, "Somebody else changed this first").await;
    browser.press("#cancel").await;

    tab(&browser, "codes").await;
    browser.press("[data-tab=pause-reasons]").await;
    browser.until(&says("#add", "Add pause reason")).await;
    add(&browser, &[("en", "Team meeting"), ("zh", SCRIPT)]).await;
    browser.until(&says("tbody", SCRIPT)).await;
    remove(&browser, "team-meeting").await;

    tab(&browser, "surveys").await;
    add(&browser, &[("percent", "50%")]).await;
    assert_eq!(items(&node, "surveys").await, json!([{ "asks": ["solved", "satisfied"], "percent": 50 }]));
    tab(&browser, "tickets").await;
    add(&browser, &[("name", "refund"), ("due", "2天")]).await;
    assert_eq!(items(&node, "ticket-kinds").await, json!([{ "name": "refund", "queue": "sales", "due": "2d" }]));
    tab(&browser, "plans").await;
    add(&browser, &[("name", "sale"), ("rule-0-action", "overflow"), ("rule-0-to", "support")]).await;
    let rule = json!({ "queue": "sales", "wait_over": "2min", "action": "overflow", "to": "support" });
    assert_eq!(items(&node, "peak-plans").await, json!([{ "name": "sale", "rule": [rule] }]));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_webhooks_and_tenants_are_managed() {
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}\n[webhooks]\nallow_inside = true\n"), &patient(), &[]).await;
    let receiver = Site::serve("").await;
    let browser = Browser::start(1280, 1100, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    tab(&browser, "tokens").await;
    add(&browser, &[("name", "crm")]).await;
    let token = value(&browser, "#token").await;
    confirm(&browser, "[data-rotate]").await;
    browser.until(&format!("!{}", there("dialog"))).await;
    assert_ne!(value(&browser, "#token").await, token);
    confirm(&browser, "[data-revoke]").await;
    browser.until(&says("tbody", "Revoked")).await;

    tab(&browser, "webhooks").await;
    add(&browser, &[("url", receiver.base())]).await;
    assert!(value(&browser, "#webhook-secret").await.starts_with("whsec_"));
    browser.press("[data-pause]").await;
    browser.until(&says("[data-pause]", "Resume")).await;
    assert_eq!(node.ask("/v1/tenants/1/webhooks").await["webhooks"][0]["paused"], true);
    confirm(&browser, "[data-remove]").await;
    browser.until(&says(".settings .empty", "No webhooks yet")).await;

    tab(&browser, "tenants").await;
    add(&browser, &[("name", "Acme"), ("source", "shop"), ("size", "small")]).await;
    assert_eq!(node.ask("/v1/tenants/2/queues/after-sales").await["async"], true);
    confirm(&browser, "[data-suspend='2']").await;
    browser.press("[data-resume='2']").await;
    browser.until(&there("[data-suspend='2']")).await;
    browser.press("[data-remove='2']").await;
    browser.until(&there("[data-confirm]:disabled")).await;
    fill(&browser, &[("confirmation", "Acme")]).await;
    browser.press("[data-confirm]").await;
    browser.until(&says("#deletion", "has been deleted")).await;
    assert_eq!(node.ask("/v1/tenants/2/deletion").await["state"], "deleted");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_tab_fits_and_a_viewer_only_reads() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    console(&browser, &node, node.admin()).await;
    for name in TABS.split(' ').chain(ADMIN_TABS.split(' ')) {
        tab(&browser, name).await;
        pictures(&browser, &format!("settings-{name}")).await;
    }
    let viewer = node.say("POST", "/v1/tokens", r#"{"name":"viewer","role":"viewer"}"#).await;
    console(&browser, &node, viewer["token"].as_str().expect("a token")).await;
    for name in TABS.split(' ') {
        tab(&browser, name).await;
        let offered = there("#add, [data-remove], [data-move], #activate, [data-tab=audit], [data-tab=tokens], [role=alert]");
        assert_eq!(browser.ask(&offered).await, false, "{name}");
    }
    tab(&browser, "queues").await;
    browser.press("[data-edit=sales]").await;
    browser.until(&there("[name=wrap_up]:disabled")).await;
    assert_eq!(browser.ask(&there("#save")).await, false);
    browser.end().await;
}

/// Opens an invitation in a new window and chooses a password. Only the first administrator chooses a login too.
async fn accept_invitation(browser: &Browser, link: &str, login: Option<&str>) {
    browser.another(false).await;
    browser.size(1360, 900).await;
    browser.go(link).await;
    if let Some(login) = login {
        browser.keys("#login", login).await;
        pictures(browser, "journey-first-administrator").await;
    }
    browser.keys("#new", PASSWORD).await;
    browser.keys("#repeat", &format!("{PASSWORD}{ENTER}")).await;
    browser.until("location.pathname !== '/sign-in/'").await;
}

async fn start_work(browser: &Browser, link: &str) {
    accept_invitation(browser, link, None).await;
    browser.until(LIVE).await;
    browser.press("#ready").await;
    browser.until(&there("main[data-presence=ready]")).await;
}

async fn accept_offer(browser: &Browser) {
    browser.until(&there(".offer .accept:not(:disabled)")).await;
    browser.run("document.querySelector('.offer .accept').click()", vec![]).await;
    browser.until(&says("#customer-name", "Mei Tan")).await;
}

/// What the first administrator hands out: the invitations of two agents and a supervisor, and the snippet.
async fn set_up_a_team(browser: &Browser, node: &Node) -> [String; 4] {
    accept_invitation(browser, node.first_admin_link(), Some("owner")).await;
    browser.open_section("settings").await;
    tab(browser, "queues").await;
    browser.press("#add").await;
    fill(browser, &[("name", "returns"), ("en", "Returns"), ("zh", "退货"), ("offer_timeout", "10min")]).await;
    save(browser).await;
    tab(browser, "people").await;
    let ann = invite(browser, "ann", &[("name", "Ann")]).await;
    let bob = invite(browser, "bob", &[("name", "Bob")]).await;
    let sue = invite(browser, "sue", &[("name", "Sue"), ("role", "supervisor")]).await;
    pictures(browser, "journey-people").await;
    tab(browser, "widget").await;
    fill(browser, &[("queue", "returns")]).await;
    browser.press("[name=name]").await;
    browser.press("#snippet-copy").await;
    browser.until(&says(".settings [role=status]", "Copied.")).await;
    pictures(browser, "journey-snippet").await;
    [ann, bob, sue, value(browser, "#snippet").await]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_team_goes_from_an_empty_directory_to_its_first_report() {
    const WIDGET: &str = "document.querySelector('tidegate-widget')?.shadowRoot";
    let node = Node::demonstration().await;
    let browser = Browser::start(1360, 900, AWAKE).await;
    let visitor = browser.window().await;
    let [ann, bob, sue, snippet] = set_up_a_team(&browser, &node).await;
    accept_invitation(&browser, &sue, None).await;
    let sue = browser.window().await;
    browser.open_section("reports").await;
    let first_day = value(&browser, "#filters [type=date]").await;
    browser.until("document.querySelector('#report [data-total=contacts]')?.textContent === '0'").await;
    browser.open_section("live").await;
    start_work(&browser, &ann).await;
    let ann = browser.window().await;

    let site = Site::serve(&format!("<!doctype html><html lang=en><title>Shop</title><h1>Tea shop</h1>{snippet}")).await;
    let frame = format!("{WIDGET}?.querySelector('iframe')");
    browser.switch(&visitor).await;
    browser.go(site.base()).await;
    browser.until(&format!("{WIDGET}?.querySelector('button').offsetWidth")).await;
    browser.ask(&format!("{WIDGET}.querySelector('button').focus()")).await;
    browser.type_keys(ENTER).await;
    browser.enter_frame(&frame).await;
    browser.keys("[data-form] [name=name]", &format!("Mei Tan{ENTER}")).await;
    browser.until(&format!("{LIVE} && !{}", there("[data-form]"))).await;
    browser.keys("#field", &format!("My teapot arrived broken{ENTER}")).await;
    browser.until(&there("[data-n][data-kind=customer]")).await;

    browser.switch(&ann).await;
    accept_offer(&browser).await;
    browser.until(&says(".context", "Returns")).await;
    start_work(&browser, &bob).await;
    let bob = browser.window().await;
    browser.switch(&ann).await;
    browser.press("#transfer").await;
    browser.keys("#transfer-note", "She wants a refund").await;
    browser.until(&says("[data-to-seat='5']", "Bob")).await;
    pictures(&browser, "journey-transfer").await;
    browser.press("[data-to-seat='5']").await;
    browser.switch(&bob).await;
    accept_offer(&browser).await;
    browser.until(&format!("{} && {}", says("#handover", "Note from Ann"), says("#handover", "She wants a refund"))).await;

    browser.switch(&sue).await;
    browser.press("[data-watch]").await;
    browser.until(&format!("{} && {}", says("#transcript", "My teapot arrived broken"), there("#whisper"))).await;
    browser.switch(&bob).await;
    browser.keys("#field", &format!("Your money is on its way{ENTER}")).await;
    browser.until(&there(".log [data-kind=agent][data-n]")).await;
    pictures(&browser, "journey-note").await;
    browser.switch(&sue).await;
    browser.until(&says("#transcript", "Your money is on its way")).await;
    pictures(&browser, "journey-watch").await;
    browser.switch(&visitor).await;
    browser.enter_frame(&frame).await;
    browser.until(&says("ol", "Your money is on its way")).await;
    assert_eq!(browser.ask(&says("body", "refund")).await, false, "the note is internal");
    pictures(&browser, "journey-visitor").await;
    browser.switch(&bob).await;
    browser.press("#end").await;

    // The history follows the log, so the supervisor asks again until it has the end.
    browser.switch(&sue).await;
    browser.until(&there("#watch[data-state=ended]")).await;
    browser.open_section("conversations").await;
    browser.keys("#search", &format!("teapot{ENTER}")).await;
    let found = says("#results[data-for=teapot] [data-contact]", "Served");
    let again = "document.querySelector('#results[data-for=teapot]') && document.getElementById('search').form.requestSubmit()";
    browser.until(&format!("{found} || ({again})")).await;
    browser.press("[data-contact]").await;
    browser.until(&format!("{} && {}", says("#detail", "Mei Tan"), says("#transcript", "She wants a refund"))).await;
    pictures(&browser, "journey-search").await;
    browser.open_section("reports").await;
    // Today, unless midnight has passed since.
    set(&browser, "#filters [type=date]", &first_day).await;
    browser.until(&says("#report tbody", "Returns")).await;
    let totals = "['contacts', 'answered', 'transfers'].map((name) => document.querySelector(`[data-total=${name}]`).textContent)";
    assert_eq!(browser.ask(totals).await, json!(["1", "1", "1"]));
    pictures(&browser, "journey-report").await;
    browser.end().await;
}
