//! The sign-in page: the first administrator, invitations, passwords, resets, switching and the return from single sign-on.

use crate::settings::{fill, tab};
use crate::support::{AWAKE, ENTER, LIVE, pictures, says, write};
use crate::talk::waits;
use serde_json::json;
use std::path::Path;
use std::time::{Duration, Instant};
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, patient};

const PASSWORD: &str = "tide and gate 2026";
const AT_CONSOLE: &str = "location.pathname === '/console/'";

async fn visit(browser: &Browser, address: &str, mode: &str) {
    browser.go(address).await;
    browser.until(&format!("document.querySelector('main[data-mode={mode}]')")).await;
}

/// Replaces what these fields hold, and submits the form from the last.
async fn submit(browser: &Browser, fields: &[(&str, &str)]) {
    for (id, text) in fields {
        browser.ask(&format!("document.getElementById('{id}').value = ''")).await;
        browser.keys(&format!("#{id}"), text).await;
    }
    browser.type_keys(ENTER).await;
}

async fn look(browser: &Browser, name: &str) {
    browser.assert_accessible().await;
    pictures(browser, name).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_administrator_is_created_signs_in_and_changes_the_password() {
    let node = Node::demonstration().await;
    let page = format!("{}/sign-in/", node.base());
    let browser = Browser::start(1000, 900, AWAKE).await;
    visit(&browser, node.first_admin_link(), "first").await;
    assert_eq!(browser.ask("location.href").await, page, "the code leaves the address");
    look(&browser, "sign-in-first").await;
    browser.reload().await;
    browser.until("document.querySelector('main[data-mode=first]')").await;
    for (login, new, repeat, words) in [
        ("<b>ada</b>", PASSWORD, PASSWORD, "A login has up to 58 characters"),
        ("ada", "short", "short", "too short"),
        ("ada", PASSWORD, "another password", "differ"),
    ] {
        submit(&browser, &[("login", login), ("new", new), ("repeat", repeat)]).await;
        browser.until(&says("#failure", words)).await;
    }
    submit(&browser, &[("repeat", PASSWORD)]).await;
    browser.until(AT_CONSOLE).await;
    let user = &node.ask("/v1/users").await["users"][0];
    assert_eq!([&user["login"], &user["role"], &user["has_password"]], [&json!("ada"), &json!("admin"), &json!(true)]);

    visit(&browser, node.first_admin_link(), "first").await;
    submit(&browser, &[("login", "eve"), ("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&says("#failure", "expired or was already used")).await;
    browser.press("#other").await;
    submit(&browser, &[("login", "ada"), ("password", "not the password")]).await;
    browser.until(&says("#failure", "The login or the password is wrong.")).await;
    assert_eq!(
        browser.ask("[document.activeElement.id, document.querySelector('#single-sign-on')]").await,
        json!(["password", null])
    );
    look(&browser, "sign-in-refused").await;

    browser.press("#other").await;
    look(&browser, "sign-in-change").await;
    let changed = "another tide 2027";
    submit(&browser, &[("login", "ada"), ("password", PASSWORD), ("new", changed), ("repeat", changed)]).await;
    browser.until(AT_CONSOLE).await;
    visit(&browser, &page, "password").await;
    submit(&browser, &[("login", "Ada "), ("password", changed)]).await;
    browser.until(AT_CONSOLE).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invited_agent_reaches_the_desk_and_guessing_is_slowed() {
    // The provider is contacted only when somebody follows the link, which this test does not.
    let oidc = "[oidc]\nissuer = \"https://id.shop.example\"\nclient_id = \"tidegate\"\nredirect = \"https://chat.shop.example\"\n\
                [[oidc.map]]\nvalue = \"admins\"\nrole = \"admin\"\n[[tenant]]\n";
    let node = Node::with("127.0.0.1:0", &CONFIG.replacen("[[tenant]]\n", oidc, 1), &patient(), &[]).await;
    let page = format!("{}/sign-in/", node.base());
    node.say("PUT", "/v1/users/lin", r#"{"role":"agent","tenant":1,"seat":"1"}"#).await;
    let invited = node.say("POST", "/v1/users/lin/invitation", "{}").await;
    let browser = Browser::start(375, 800, AWAKE).await;
    visit(&browser, &format!("{page}#invitation={}", invited["invitation"].as_str().expect("a code")), "invitation").await;
    look(&browser, "sign-in-invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&format!("location.pathname === '/desk/' && {LIVE}")).await;

    // Single sign-on returns to this page with a token, whose role decides the next.
    for (token, path) in [(node.agent(1), "/desk/"), (node.admin(), "/console/")] {
        browser.go(&format!("{page}#token={token}")).await;
        browser.until(&format!("location.pathname === '{path}'")).await;
    }
    visit(&browser, &format!("{page}#token=expired"), "password").await;
    browser.until(&says("#failure", "Single sign-on failed")).await;
    let start = format!("{}/v1/auth/oidc/start?return=%2Fsign-in%2F", node.base());
    assert_eq!(browser.ask("document.querySelector('#single-sign-on').href").await, start);

    submit(&browser, &[("login", "lin"), ("password", "not the password")]).await;
    for attempt in 1.. {
        browser.until("document.querySelector('form').ariaBusy === 'false'").await;
        if browser.ask(&says("#failure", "Too many attempts. Try again in ")).await == true {
            break;
        }
        assert!(attempt < 50, "guessing is never slowed");
        browser.press("#submit").await;
    }
    look(&browser, "sign-in-limited").await;
    browser.end().await;
}

/// A node with one more setting of `sign_in`, and the invitation link of a new user.
async fn invited(settings: &str, user: &str) -> (Node, String) {
    let node =
        Node::with("127.0.0.1:0", &CONFIG.replace("# sign_in.totp", &format!("sign_in.{settings}\n#")), &patient(), &[]).await;
    node.say("PUT", "/v1/users/lin", user).await;
    let invited = node.say("POST", "/v1/users/lin/invitation", "{}").await;
    let link = format!("{}/sign-in/#invitation={}", node.base(), invited["invitation"].as_str().expect("a code"));
    (node, link)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_desk_and_an_open_console_outlast_their_sessions_first_life() {
    let (node, link) = invited("session_s = 5", r#"{"role":"agent","tenant":1,"seat":"1"}"#).await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    node.say("PUT", "/v1/users/ada@shop.example", r#"{"role":"admin"}"#).await;
    let code = node.say("POST", "/v1/users/ada@shop.example/invitation", "{}").await["invitation"].clone();
    visit(&browser, &format!("{}/sign-in/#invitation={}", node.base(), code.as_str().expect("a code")), "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(AT_CONSOLE).await;
    let console = browser.window().await;

    browser.another(false).await;
    visit(&browser, &link, "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&format!("location.pathname === '/desk/' && {LIVE}")).await;
    let status = |token: &str| {
        format!("fetch('../v1/auth/me', {{ headers: {{ authorization: `Bearer ${{{token}}}` }} }}).then((got) => got.status)")
    };
    browser.ask("window.first = sessionStorage.getItem('tidegate.desk.token')").await;
    let poll = format!("setInterval(async () => (window.firstStatus = await {}), 1_000)", status("window.first"));
    browser.ask(&poll).await;
    browser.until("window.firstStatus === 401").await;
    browser.until(LIVE).await;
    assert_eq!(browser.ask(&status("sessionStorage.getItem('tidegate.desk.token')")).await, 200);
    assert_ne!(node.ask("/v1/tenants/1/agents/1").await["presence"], "signed_out");

    browser.switch(&console).await;
    browser.open_section("settings").await;
    browser.press("[data-tab=people]").await;
    browser.until(&says("main", "Chen")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_weak_password_is_refused_and_an_authenticator_app_is_set_up() {
    let (_node, link) = invited("totp = 'required'", r#"{"role":"admin"}"#).await;
    let browser = Browser::start(375, 800, AWAKE).await;
    visit(&browser, &link, "invitation").await;
    submit(&browser, &[("new", "1234567890"), ("repeat", "1234567890")]).await;
    browser.until(&says("#failure", "too easy to guess")).await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until("document.querySelector('#qr')").await;
    look(&browser, "sign-in-totp").await;
    submit(&browser, &[("code", "12345")]).await;
    browser.until(&says("#failure", "This code is wrong")).await;
    let app = "const digits = [...document.querySelector('#secret').textContent.replaceAll(' ', '')];
        const bits = digits.map((digit) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(digit).toString(2).padStart(5, '0')).join('');
        const secret = Uint8Array.from(bits.match(/.{8}/g), (byte) => parseInt(byte, 2));
        const step = new DataView(new ArrayBuffer(8));
        step.setUint32(4, Date.now() / 30_000);
        return crypto.subtle.importKey('raw', secret, { name: 'HMAC', hash: 'SHA-1' }, false, ['sign'])
            .then((key) => crypto.subtle.sign('HMAC', key, step)).then((hash) => new DataView(hash))
            .then((hash) => String((hash.getUint32(hash.getUint8(19) & 15) & 0x7fffffff) % 1e6).padStart(6, '0'));";
    let code = browser.run(app, vec![]).await;
    submit(&browser, &[("code", code.as_str().expect("a code"))]).await;
    browser.until(AT_CONSOLE).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn somebody_with_two_roles_chooses_one_and_switches() {
    let (node, link) = invited("totp = 'off'", r#"{"role":"supervisor","other_roles":["planner"],"tenant":1}"#).await;
    let browser = Browser::start(1000, 900, AWAKE).await;
    visit(&browser, &link, "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until("document.querySelectorAll('#memberships button').length === 2").await;
    look(&browser, "sign-in-choose").await;
    browser.press("[data-role=supervisor]").await;
    browser.until(&format!("{AT_CONSOLE} && document.querySelector('[data-section=conversations]')")).await;
    browser.press("#account").await;
    browser.press("#switch").await;
    browser.press("#memberships [data-role=planner]").await;
    browser.press("#account").await;
    browser.until(&says("#me", "Planner")).await;
    assert_eq!(browser.ask("document.querySelector('[data-section=conversations]')").await, json!(null));
    let tokens = node.ask("/v1/tokens").await;
    let mut sessions = tokens["tokens"].as_array().expect("tokens").iter();
    assert!(sessions.any(|token| token["role"] == "supervisor" && token["revoked_ms"].is_u64()), "{tokens}");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_lead_signs_in_once_for_the_inbox_the_reports_and_every_tab() {
    let user = r#"{"role":"supervisor","other_roles":["agent"],"tenant":1,"seat":"1"}"#;
    let (node, link) = invited("totp = 'off'", user).await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    visit(&browser, &format!("{}/console/#/reports/agents", node.base()), "password").await;
    visit(&browser, &link, "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&format!("{AT_CONSOLE} && location.hash === '#/reports/agents'")).await;
    browser.open_section("inbox").await;
    browser.until(LIVE).await;
    let first = browser.window().await;

    browser.another(true).await;
    browser.go(&format!("{}/wall/", node.base())).await;
    browser.until(LIVE).await;
    browser.go(&format!("{}/console/#/reports", node.base())).await;
    browser.until("document.querySelector('#report')").await;
    assert_eq!(browser.ask(LIVE).await, false, "a tab with a report took the inbox over");
    browser.press("#sign-out").await;
    browser.until("location.pathname === '/sign-in/'").await;
    browser.switch(&first).await;
    browser.until("location.pathname === '/sign-in/'").await;
    assert_eq!(node.ask("/v1/tenants/1/agents/1").await["presence"], "signed_out");
    browser.end().await;
}

/// Waits for a message in a mailbox's trial directory, removes it and returns its link.
async fn mailed_link(directory: &Path, to: &str) -> String {
    let since = Instant::now();
    let file = loop {
        let mut files = std::fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
        if let Some(file) = files.find(|file| file.extension().is_some_and(|extension| extension == "eml")) {
            break file;
        }
        assert!(since.elapsed() < PATIENCE, "no message to {to}");
        // Paces: the looks at the directory.
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    let raw = std::fs::read_to_string(&file).expect("a message").replace("=\r\n", "").replace("=3D", "=");
    std::fs::remove_file(file).expect("removed");
    assert!(raw.contains(&format!("To: <{to}>")), "{raw}");
    raw.lines().find(|line| line.starts_with("http://")).unwrap_or_else(|| panic!("no link: {raw}")).to_owned()
}

async fn add_person(browser: &Browser, fields: &[(&str, &str)], outcome: &str) {
    browser.press("#add").await;
    fill(browser, fields).await;
    browser.press("#save").await;
    browser.until(&format!("document.querySelector('[data-mail={outcome}] #invitation')?.value")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_and_a_password_reset_arrive_by_mail() {
    let sent = tempfile::tempdir().expect("a directory");
    let mailbox =
        "[[tenant.email]]\nname = 'support'\naccount = 9\naddress = 'support@shop.example'\npost_token_file = 'post.token'";
    let config = format!("{CONFIG}\n{mailbox}\nsend.directory = '{}'\n", sent.path().display());
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[("post.token", "a-token-for-the-inbound-parse-service")]).await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    visit(&browser, node.first_admin_link(), "first").await;
    let first = [("login", "ada"), ("new", PASSWORD), ("repeat", PASSWORD), ("email", "ada@shop.example")];
    submit(&browser, &first).await;
    browser.open_section("settings").await;
    tab(&browser, "people").await;
    add_person(&browser, &[("name", "Bo"), ("login", "bo")], "no_address").await;
    add_person(&browser, &[("name", "Mei"), ("login", "mei"), ("email", "mei@shop.example")], "sent").await;
    browser.until(&says("[data-mail]", "e-mailed to mei@shop.example from support@shop.example")).await;
    look(&browser, "people-invited").await;
    browser.press("#sign-out").await;
    browser.until("document.querySelector('#forgot')").await;

    visit(&browser, &mailed_link(sent.path(), "mei@shop.example").await, "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&format!("location.pathname === '/desk/' && {LIVE}")).await;
    browser.press("#sign-out").await;

    browser.size(390, 800).await;
    browser.press("#forgot").await;
    submit(&browser, &[("login", "Ada@shop.example")]).await;
    browser.until(&says("#sent", "If Ada@shop.example belongs to an account")).await;
    look(&browser, "sign-in-sent").await;
    let (link, changed) = (mailed_link(sent.path(), "ada@shop.example").await, "another tide 2027");
    visit(&browser, &link, "reset").await;
    submit(&browser, &[("new", changed), ("repeat", changed)]).await;
    browser.until(AT_CONSOLE).await;
    visit(&browser, &link, "reset").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.until(&format!("document.querySelector('main[data-mode=forgot]') && {}", says("#failure", "was already used"))).await;
    browser.press("#other").await;
    submit(&browser, &[("login", "ada"), ("password", changed)]).await;
    browser.until(AT_CONSOLE).await;
    assert_eq!(node.ask("/v1/tenants/1/conversations").await["conversations"], json!([]));
    browser.end().await;
}

async fn take_a_chat(browser: &Browser, node: &Node) {
    browser.until(LIVE).await;
    browser.press("#ready").await;
    waits(node).await;
    browser.press(".offer .accept:not(:disabled)").await;
    browser.until("document.querySelector('#field')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_administrator_takes_a_chat_with_the_same_sign_in() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    visit(&browser, node.first_admin_link(), "first").await;
    submit(&browser, &[("login", "ada@shop.example"), ("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.open_section("settings").await;
    tab(&browser, "people").await;
    browser.press("#take-myself").await;
    browser.keys("[name=own-name]", "Ada").await;
    look(&browser, "inbox-take").await;
    browser.press("#take-conversations").await;
    take_a_chat(&browser, &node).await;
    browser.reload().await;
    browser.until(&format!("{LIVE} && document.querySelector('#field')")).await;

    browser.open_section("settings").await;
    tab(&browser, "people").await;
    browser.press("[data-edit='ada@shop.example']").await;
    fill(&browser, &[("name", "Ada L.")]).await;
    browser.press("#save").await;
    browser.until(&says("tr:has([data-edit='ada@shop.example'])", "Ada L.")).await;
    assert_eq!(node.ask("/v1/users").await["users"][0]["tenant"], json!(null), "she still administers every tenant");
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inbox_is_shown_only_in_its_own_team_and_moves_when_its_work_is_done() {
    let config = format!("{CONFIG}\n[[tenant]]\nid = 2\npolicy = 'policy.toml'\n");
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[]).await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    visit(&browser, node.first_admin_link(), "first").await;
    submit(&browser, &[("login", "ada@shop.example"), ("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.open_section("inbox").await;
    browser.keys("[name=own-name]", "Ada One").await;
    browser.press("#take-conversations").await;
    browser.until(LIVE).await;

    for (team, name) in [(2, "Ada Two"), (1, "Ada One")] {
        browser.press(&format!("#tenant [value='{team}']")).await;
        browser.press("#inbox-move:not(:disabled)").await;
        if team == 2 {
            browser.until("document.querySelector('[name=own-name]')").await;
            browser.keys("[name=own-name]", name).await;
            browser.press("#take-conversations").await;
        }
        browser.until(&format!("{LIVE} && {}", says(".desk-agent", name))).await;
    }

    take_a_chat(&browser, &node).await;
    browser.press("#tenant [value='2']").await;
    browser.until("document.querySelector('#inbox-move:disabled') && !document.querySelector('.desk-columns')").await;
    look(&browser, "inbox-elsewhere").await;
    browser.open_section("settings").await;
    browser.reload().await;
    browser.until(&format!("{LIVE} && document.querySelector('main[data-chats=\"1\"]')")).await;
    browser.open_section("inbox").await;
    browser.press("#inbox-return").await;
    browser.until("document.querySelector('#tenant').value === '1' && document.querySelector('#field')").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_tab_neither_signs_out_nor_switches_over_open_work() {
    let user = r#"{"role":"supervisor","other_roles":["planner","agent"],"tenant":1,"seat":"1"}"#;
    let (node, link) = invited("totp = 'off'", user).await;
    let browser = Browser::start(1280, 900, AWAKE).await;
    visit(&browser, &link, "invitation").await;
    submit(&browser, &[("new", PASSWORD), ("repeat", PASSWORD)]).await;
    browser.press("[data-role=supervisor]").await;
    browser.open_section("inbox").await;
    take_a_chat(&browser, &node).await;
    browser.ask("window.isSamePage = true").await;
    browser.press("#account").await;
    browser.press("#switch").await;
    browser.until(&says("dialog", "This disconnects your inbox")).await;
    browser.press("#stay").await;
    let inbox = browser.window().await;

    browser.another(true).await;
    browser.go(&format!("{}/console/#/reports", node.base())).await;
    browser.press("#sign-out").await;
    browser.until(&says("dialog", "open conversations in another tab")).await;
    look(&browser, "leave-elsewhere").await;
    browser.press("#stay").await;
    browser.press("#account").await;
    browser.press("#switch").await;
    browser.press("#memberships [data-role=planner]").await;
    browser.until(AT_CONSOLE).await;

    browser.switch(&inbox).await;
    browser.until("document.querySelector('#switch-pending') && !document.querySelector('[data-section=reports]')").await;
    write(&browser, "Still here.").await;
    browser.until(&format!("window.isSamePage && {}", says("[data-n][data-kind=agent]", "Still here."))).await;
    browser.press("#switch-pending button").await;
    browser.until(&format!("!window.isSamePage && {LIVE} && document.querySelector('[data-section=reports]')")).await;
    browser.end().await;
}
