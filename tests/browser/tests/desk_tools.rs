//! The desk's tools: the customer's details, handing over with a note, quick replies, tags, files, history and signing out.
//!
//! Names, attributes, notes, tags and replies hold markup throughout, which must stay text.

use crate::support::{ALT, AWAKE, ENTER, ESCAPE, LIVE, desk, pictures, says, told};
use crate::talk::{post, waits};
use serde_json::{Value, json};
use tidegate_browser::{Browser, Node};
use tidegate_channels::client::WebClient;
use tidegate_channels::client::http::send;

const MARKUP: &str = "<img src=x onerror=window.hacked=1>";
const HARMLESS: &str = "!window.hacked && !document.querySelector('main :is(script, img:not([src^=\"blob:\"]))')";
const FIELD: &str = "document.getElementById('field')?.value";
const SIGN_IN: &str = "location.pathname === '/sign-in/'";

async fn ready(browser: &Browser, node: &Node, agent: usize) {
    desk(browser, node.base(), node.agent(agent)).await;
    browser.press("#ready").await;
    browser.until("document.querySelector('main').dataset.presence === 'ready'").await;
}

async fn accept(browser: &Browser) {
    browser.until("document.querySelector('.offer .accept:not(:disabled)')").await;
    browser.run("document.querySelector('.offer .accept').click()", vec![]).await;
}

async fn customer_writes(node: &Node, token: &str, id: &str, mut body: Value) {
    body["client_msg_id"] = json!(id);
    let (status, answer) = post(node, token, if id == "profile" { id } else { "messages" }, &body).await;
    assert_eq!(status, 200, "{answer}");
}

/// A named visitor whose chat the desk has accepted: their token.
async fn visitor(browser: &Browser, node: &Node, name: &str, text: &str) -> String {
    let token = waits(node).await;
    let attributes = json!({"order": "SF-1042", "agent": "Mallory", "<b>plan</b>": MARKUP});
    customer_writes(node, &token, "profile", json!({"name": name, "email": "ann@example.com", "attributes": attributes})).await;
    customer_writes(node, &token, "first", json!({"text": text})).await;
    accept(browser).await;
    browser.until(&format!("{} && {}", says("nav", name), says("nav", text))).await;
    token
}

async fn conversation(browser: &Browser) -> String {
    browser.ask("document.querySelector('.chat').dataset.conversation").await.as_str().expect("a conversation").to_owned()
}

/// The screen is accessible, nothing on it is clipped in either language, and no markup has become an element.
async fn check(browser: &Browser, name: &str) {
    browser.until("document.getAnimations().every((one) => one.playState !== 'running')").await;
    pictures(browser, name).await;
    browser.assert_accessible().await;
    assert_eq!(browser.ask(HARMLESS).await, true);
}

async fn upload(node: &Node, token: &str, name: &str, media_type: &str, bytes: &[u8]) {
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str()), ("content-type", media_type)];
    let (_, stored) = send(node.base(), "POST", "/v1/web/files", &headers, bytes.to_vec()).await.expect("an answer");
    customer_writes(node, token, "file", json!({"file": stored["file"], "name": name})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_visitor_is_handed_over_with_notes_that_only_agents_see() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 860, AWAKE).await;
    let chen = browser.window().await;
    ready(&browser, &node, 1).await;
    let lin = browser.another(false).await;
    ready(&browser, &node, 0).await;
    let token = visitor(&browser, &node, MARKUP, "Where is my parcel?").await;
    let id = conversation(&browser).await;
    assert_eq!(browser.ask("document.getElementById('customer-name').textContent").await, MARKUP);
    for text in ["ann@example.com", "<b>plan</b>", "SF-1042", "Not verified"] {
        assert_eq!(browser.ask(&says("#profile", text)).await, true, "{text}");
    }
    browser.until(&says("#customer-presence", "Not connected")).await;
    browser.until(&says("[data-banner=no-mail]", "does not send replies by e-mail")).await;
    let _socket = WebClient::connect(node.base(), &token, 0).await.expect("a welcome");

    browser.type_keys(&format!("One moment{ENTER}")).await;
    browser.type_keys(&format!("{ALT}i")).await;
    browser.until(&says("[data-to-seat='2']", "Ready")).await;
    browser.keys("#transfer-note", &format!("May I refund?{ENTER}che{ENTER}")).await;
    browser.switch(&chen).await;
    browser.until(&says(".offer", "Lin asks for your advice")).await;
    check(&browser, "desk-consult-offer").await;
    accept(&browser).await;
    browser.until(&says("#handover", "May I refund?")).await;
    browser.keys("#field", &format!("Pass it to me{ENTER}")).await;
    browser.until(&says(".log", "Pass it to me")).await;
    browser.press("#end").await;

    browser.switch(&lin).await;
    let authors = "[...document.querySelectorAll('.log [data-kind=whisper] .who')].map((one) => one.textContent)";
    browser.until(&format!("{authors}.some((one) => one.includes('Chen') && one.includes('Internal note'))")).await;
    browser.until(&says(".log", "Chen left")).await;
    browser.until(&says("#customer-presence", "Online")).await;
    browser.until("!document.querySelector('[data-banner=no-mail]')").await;
    check(&browser, "desk-internal").await;
    browser.press("#transfer").await;
    browser.until(&format!("{} && {}", says("[data-to-seat='3']", "Signed out"), says("[data-to-queue=sales]", "0 waiting"))).await;
    assert_eq!(browser.ask("document.querySelector('[data-to-seat=\"1\"]')").await, Value::Null, "not to oneself");
    browser.keys("#transfer-note", MARKUP).await;
    check(&browser, "desk-picker").await;
    browser.press("[data-to-seat='2']").await;

    browser.switch(&chen).await;
    accept(&browser).await;
    browser.until(&format!("{} && {}", says("#handover", "Note from Lin"), says("#handover", MARKUP))).await;
    assert_eq!(browser.ask(&says(".log [data-kind=agent] .who", "Lin")).await, true);
    check(&browser, "desk-note").await;
    let texts: Vec<_> = told(&node, &id).await.into_iter().map(|(.., text)| text).collect();
    assert_eq!(texts, ["Where is my parcel?", "One moment"]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replies_tags_and_drafts_are_kept_and_the_chat_is_found_again() {
    let node = Node::start().await;
    let refund = format!("{{{{customer}}}}, {{{{agent}}}} refunds {{{{ order }}}}: {{{{amount}}}} {MARKUP}");
    for (id, title, text) in [("hello", "Greeting", "Hello!"), ("refund", "<b>Money</b> back", &refund)] {
        node.say("PUT", &format!("/v1/tenants/1/replies/{id}"), &json!({"title": title, "text": text}).to_string()).await;
    }
    let browser = Browser::start(1280, 860, AWAKE).await;
    ready(&browser, &node, 0).await;
    visitor(&browser, &node, "Ann", "My teapot arrived broken").await;
    let ann = conversation(&browser).await;
    browser.keys("#field", "/").await;
    browser.until(&says("[data-reply=refund]", "<b>Money</b>")).await;
    check(&browser, "desk-replies").await;
    browser.type_keys(&format!("money{ENTER}")).await;
    // A variable without a value is not sent by accident, and typing replaces it.
    let warned = browser.watch(&says(".toasts", "{{amount}} has no value")).await;
    browser.type_keys(ENTER).await;
    browser.until(warned).await;
    browser.type_keys(&format!("£8{ENTER}")).await;
    browser.until("document.querySelector('.log [data-kind=agent]')").await;
    assert_eq!(told(&node, &ann).await[1].2, format!("Ann, Lin refunds SF-1042: £8 {MARKUP}"));

    browser.type_keys(&format!("{ALT}g")).await;
    browser.type_keys(&format!("wrong, damage{ENTER}{MARKUP}{ENTER}")).await;
    browser.press(".chips button").await;
    browser.until(&says(".log", &format!("Tags: damage, {MARKUP}"))).await;

    // Ann has her answer, so a reload that forgot the chat on screen would show Bob's.
    visitor(&browser, &node, "Bob", "Do you sell cups?").await;
    browser.type_keys(&format!("{ALT}1")).await;
    browser.until(&says("#customer-name", "Ann")).await;
    browser.press("#whisper").await;
    browser.type_keys("Second time this").await;
    browser.reload().await;
    browser.until(&format!("{FIELD} === 'Second time this' && {}", says("#customer-name", "Ann"))).await;
    assert_eq!(browser.ask("document.querySelector('.compose').dataset.to").await, "colleagues");
    browser.until(&format!("{} && {}", says(".context", "Sales"), says(".chips", MARKUP))).await;
    browser.keys("#field", &format!(" month{ENTER}")).await;
    browser.until("document.querySelector('.log [data-kind=whisper]')").await;
    browser.press("#end").await;
    browser.press(".wrapup [data-code=sold]").await;
    browser.until(&says("#customer-name", "Bob")).await;

    // The search index follows the node.
    let options = json!({"headers": {"authorization": format!("Bearer {}", node.admin())}});
    let search = format!("fetch('/v1/tenants/1/history?q=teapot', {options}).then((answer) => answer.json())");
    browser.until(&format!("{search}.then((page) => page.contacts?.length)")).await;
    browser.type_keys(&format!("{ALT}h")).await;
    browser.type_keys("teapot").await;
    browser.until(&says("[data-contact]", "My teapot arrived broken")).await;
    check(&browser, "desk-history").await;
    browser.type_keys(ENTER).await;
    browser.until(&format!("{} && {}", says("[data-match]", "teapot"), says("#past-transcript", "Second time this month"))).await;
    check(&browser, "desk-history-read").await;
    browser.type_keys(ESCAPE).await;
    browser.press("#history-customer").await;
    browser.until(&says("#history-state", "Nothing found")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_phone_shows_images_links_and_every_script() {
    let node = Node::start().await;
    let browser = Browser::start(390, 844, AWAKE).await;
    ready(&browser, &node, 0).await;
    let token = visitor(&browser, &node, "Ann Lee", "Hello").await;
    let scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
    let whole = format!("👩🏽\u{200d}🚀 ❤\u{fe0f}\u{200d}🔥 {scotland} क्\u{200d}ष അവന്\u{200d} می\u{200c}خواهم");
    let links = "(https://shop.example/a_(b)?c=1). javascript:alert(1) https://shop.example@evil.example";
    customer_writes(&node, &token, "links", json!({"text": links})).await;
    customer_writes(&node, &token, "scripts", json!({"text": format!("{whole} a\u{200d}b\u{e0067}\u{202e}")})).await;
    upload(&node, &token, "photo.png", "image/png", include_bytes!("pixel.png")).await;
    browser.until("document.querySelector('.log img')?.naturalWidth === 1").await;
    assert_eq!(told(&node, &conversation(&browser).await).await[1].2, links);
    let texts = browser.ask("[...document.querySelectorAll('.log [data-kind=customer] p')].map((one) => one.textContent)").await;
    assert_eq!(texts, json!(["Hello", links, format!("{whole} a[U+200D]b[U+E0067][U+202E]")]));
    let anchors = browser.ask("[...document.querySelectorAll('.log a')].map((one) => [one.href, one.rel])").await;
    assert_eq!(anchors, json!([["https://shop.example/a_(b)?c=1", "noopener noreferrer"]]));

    let mut document = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".to_vec();
    document.resize(1024, 0);
    browser.keys(".attach input", &node.file("terms.doc", &document)).await;
    browser.press("#send").await;
    browser.until(&says(".log .mine[data-n] .file", "terms.doc")).await;
    check(&browser, "desk-phone").await;
    browser.press("#details").await;
    browser.keys("#tag", &format!("vip{ENTER}")).await;
    browser.until(&says(".log", "Tags: vip")).await;
    check(&browser, "desk-phone-details").await;
    browser.press("#details-close").await;
    browser.press("#transfer").await;
    browser.until("document.querySelector('[data-to-seat]')").await;
    check(&browser, "desk-phone-picker").await;
    browser.press("[data-to-queue=support]").await;
    browser.until("document.querySelector('.wrapup')").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn signing_out_ends_a_password_session_but_not_a_link() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 860, AWAKE).await;
    let status = async |token: &str| {
        let bearer = format!("Bearer {token}");
        send(node.base(), "GET", "/v1/auth/me", &[("authorization", &bearer)], Vec::new()).await.expect("an answer").0
    };
    ready(&browser, &node, 0).await;
    visitor(&browser, &node, "Ann", "Hello").await;
    browser.press("#sign-out").await;
    browser.press("#leave").await;
    browser.until(SIGN_IN).await;
    assert_eq!(status(node.agent(0)).await, 200);
    assert_eq!(node.ask("/v1/tenants/1/seats/1").await["presence"], "signed_out");
    assert_eq!(browser.ask("Object.keys(sessionStorage).filter((key) => key.startsWith('tidegate.desk'))").await, json!([]));
    browser.go(&format!("{}/desk/", node.base())).await;
    browser.until(SIGN_IN).await;

    node.say("PUT", "/v1/users/chen", &json!({"role": "agent", "tenant": 1, "seat": "2"}).to_string()).await;
    let invitation = &node.say("POST", "/v1/users/chen/invitation", "{}").await["invitation"];
    let body = json!({"invitation": invitation, "password": "a long password"}).to_string().into_bytes();
    let headers = [("content-type", "application/json")];
    let (_, session) = send(node.base(), "POST", "/v1/auth/invitation", &headers, body).await.expect("an answer");
    let token = session["token"].as_str().unwrap_or_else(|| panic!("no token: {session}"));
    let address = format!("{}/desk/?lang=en#token={token}&session=1", node.base());
    browser.go(&address).await;
    browser.until(LIVE).await;
    browser.reload().await;
    browser.until(LIVE).await;
    browser.press("#sign-out").await;
    browser.until(SIGN_IN).await;
    assert_eq!(status(token).await, 401);
    browser.go(&address).await;
    browser.until(SIGN_IN).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tasks_data_is_shown_as_text_and_follows_changes() {
    let node = Node::start().await;
    let browser = Browser::start(1280, 860, AWAKE).await;
    ready(&browser, &node, 0).await;
    let task = json!({"account": 1, "reference": "SF-1042", "attributes": {"note": MARKUP, "items": [1, 2]}});
    node.say("POST", "/v1/tenants/1/contacts", &task.to_string()).await;
    accept(&browser).await;
    for text in ["SF-1042", MARKUP, "[1,2]"] {
        browser.until(&says("#task", text)).await;
    }
    check(&browser, "desk-task").await;
    node.say("PATCH", "/v1/tenants/1/contacts/1", r#"{"attributes": {"note": "paid"}}"#).await;
    browser.until(&says("#task", "paid")).await;
}
