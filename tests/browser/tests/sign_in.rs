//! The sign-in page: the first administrator, invitations, passwords and the return from single sign-on.

use crate::support::{AWAKE, ENTER, LIVE, pictures, says};
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Node, patient};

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
    browser.press("[data-section=settings]").await;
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
    browser.press("[data-section=inbox]").await;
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
