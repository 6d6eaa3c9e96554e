//! A working day at the desk: by keyboard alone, with files, emoji and mentions, and with thirty open conversations.

use crate::support::{ALT, AWAKE, CTRL, ENTER, ESCAPE, LIVE, desk, nightly, picture, pictures, says, told};
use crate::talk::post;
use serde_json::{Value, json};
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::client::http::send;
use tidegate_channels::client::{NewVisitor, open_session};

const TAB: &str = "\u{e004}";
const SHIFT: &str = "\u{e008}";
const RIGHT: &str = "\u{e014}";
const DOWN: &str = "\u{e015}";
const FIELD: &str = "document.getElementById('field')?.value";
const SHOWN: &str = "document.querySelector('.chat')?.dataset.conversation";

/// A policy whose default queue lets agents pick and snooze.
fn asynchronous() -> String {
    patient().replacen("offer_timeout", "async = true\noffer_timeout", 1)
}

/// A waiting customer who has given a name and written once: their token.
async fn asks(node: &Node, name: &str, text: &str) -> String {
    let visitor = NewVisitor { inbox: "shop".into(), name: Some(name.into()), ..NewVisitor::default() };
    let token = open_session(node.base(), &visitor).await.expect("a session").token;
    writes(node, &token, text).await;
    token
}

async fn writes(node: &Node, token: &str, text: &str) {
    let (status, answer) = post(
        node,
        token,
        "messages",
        &json!({"client_msg_id": text.replace(|c: char| !c.is_ascii_alphanumeric(), "-"), "text": text}),
    )
    .await;
    assert_eq!(status, 200, "{answer}");
}

async fn has_focus(browser: &Browser, selector: &str) {
    browser.until(&format!("document.activeElement.matches({selector:?})")).await;
}

/// Presses `key` until the focus is on `selector`. Every stop on the way must be on screen.
async fn tab_to(browser: &Browser, key: &str, selector: &str) {
    let stop = format!(
        "const one = document.activeElement, box = one.getBoundingClientRect();
         return [one.matches({selector:?}), box.width > 1 && box.bottom > 0 && box.top < innerHeight && box.left < innerWidth, one.outerHTML]"
    );
    for _ in 0..40 {
        browser.type_keys(key).await;
        let at = browser.run(&stop, vec![]).await;
        assert_eq!(at[1], true, "the focus cannot be seen: {}", at[2]);
        if at[0] == true {
            return;
        }
    }
    panic!("Tab never reaches {selector}");
}

async fn check(browser: &Browser, name: &str) {
    browser.assert_accessible().await;
    picture(browser, &format!("{name}-en.png")).await;
}

async fn conversation(browser: &Browser) -> String {
    browser.until(SHOWN).await.as_str().expect("a conversation").to_owned()
}

async fn texts(node: &Node, conversation: &str) -> Vec<String> {
    told(node, conversation).await.into_iter().map(|(.., text)| text).collect()
}

/// A desk whose agent serves Ann, with the focus in the text field.
async fn serving(node: &Node) -> Browser {
    let browser = Browser::start(1280, 860, AWAKE).await;
    asks(node, "Ann Lee", "My teapot arrived broken").await;
    desk(&browser, node.base(), node.agent(0)).await;
    browser.press("#ready").await;
    browser.press(".offer .accept").await;
    has_focus(&browser, "#field").await;
    browser.until(&says(".log", "My teapot arrived broken")).await;
    browser
}

#[tokio::test(flavor = "multi_thread")]
async fn the_desk_is_worked_by_keyboard_alone_from_sign_in_to_wrap_up() {
    const PASSWORD: &str = "tide and gate 2026";
    let node = Node::start().await;
    node.say("PUT", "/v1/users/lin", r#"{"role":"agent","tenant":1,"seat":"1"}"#).await;
    let invitation = &node.say("POST", "/v1/users/lin/invitation", "{}").await["invitation"];
    let body = json!({"invitation": invitation, "password": PASSWORD}).to_string().into_bytes();
    send(node.base(), "POST", "/v1/auth/invitation", &[("content-type", "application/json")], body).await.expect("an answer");
    let browser = Browser::start(1280, 860, AWAKE).await;
    let keys = async |keys: &str| browser.type_keys(keys).await;
    browser.go(&format!("{}/desk/?lang=en", node.base())).await;
    has_focus(&browser, "#login").await;
    keys(&format!("lin{TAB}")).await;
    keys(&format!("{PASSWORD}{ENTER}")).await;
    browser.until(&format!("{LIVE} && document.querySelector('.thread-tips')")).await;
    check(&browser, "desk-empty").await;
    tab_to(&browser, TAB, "#ready").await;
    keys(ENTER).await;
    browser.until("document.querySelector('main').dataset.presence === 'ready'").await;
    keys("?").await;
    browser.until("document.querySelector('[data-open=help]')").await;
    if nightly() {
        check(&browser, "desk-help").await;
    }
    keys(ESCAPE).await;

    asks(&node, "Ann Lee", "Where is my parcel?").await;
    browser.until("document.querySelector('.offer')").await;
    keys(ESCAPE).await;
    has_focus(&browser, "[data-open=decline] button").await;
    if nightly() {
        check(&browser, "desk-decline").await;
    }
    keys(ESCAPE).await;
    keys(&format!("{ALT}{ENTER}")).await;
    has_focus(&browser, "#field").await;
    let ann = conversation(&browser).await;
    keys("/").await;
    keys(&format!("order number{ENTER}")).await;
    keys(ENTER).await;
    keys(&format!("{ALT}n")).await;
    keys(&format!("Second time this month{ENTER}")).await;
    browser.until(&says(".log [data-kind=whisper]", "Second time this month")).await;
    keys(&format!("{ALT}g")).await;
    keys(&format!("late{ENTER}")).await;
    browser.until(&says(".log", "Tags: late")).await;
    keys(ESCAPE).await;
    has_focus(&browser, "#field").await;

    // Menus and dialogs give the focus back.
    tab_to(&browser, &format!("{SHIFT}{TAB}"), "#more").await;
    keys(ENTER).await;
    has_focus(&browser, "[role=menuitem]").await;
    check(&browser, "desk-menu").await;
    keys(ESCAPE).await;
    has_focus(&browser, "#more").await;
    keys(&format!("{CTRL}k")).await;
    has_focus(&browser, "#search").await;
    check(&browser, "desk-commands").await;
    keys(&format!("end{ENTER}")).await;
    has_focus(&browser, ".wrapup").await;
    check(&browser, "desk-wrapup").await;
    keys("2").await;
    browser.until("document.querySelector('main').dataset.chats === '0'").await;
    keys(&format!("{ALT}p")).await;
    has_focus(&browser, "[data-open=pause] button").await;
    keys(DOWN).await;
    keys(ENTER).await;
    browser.until(&says(".presence", "Paused: Lunch")).await;

    assert_eq!(texts(&node, &ann).await, ["Where is my parcel?", "Could you tell me your order number, please?"]);
    browser.go(&format!("{}/wall/?lang=en#token={}", node.base(), node.admin())).await;
    assert_eq!(browser.until("document.querySelector('[data-code]')?.dataset.code").await, "thinking");
    browser.end().await;
}

/// Fires `paste`, `dragover` or `drop` with one file on an element. Returns whether the browser's own action was prevented.
async fn give(browser: &Browser, event: &str, selector: &str, name: &str, media_type: &str, bytes: &[u8]) -> Value {
    let script = "const [type, selector, name, mediaType, bytes] = arguments, data = new DataTransfer(), how = { bubbles: true, cancelable: true };
        data.items.add(new File([new Uint8Array(bytes)], name, { type: mediaType }));
        const event = type === 'paste' ? new ClipboardEvent(type, { ...how, clipboardData: data }) : new DragEvent(type, { ...how, dataTransfer: data });
        return !document.querySelector(selector).dispatchEvent(event)";
    browser.run(script, vec![json!(event), json!(selector), json!(name), json!(media_type), json!(bytes)]).await
}

#[tokio::test(flavor = "multi_thread")]
async fn pasted_and_dropped_files_are_previewed_and_go_only_with_send() {
    const PIXEL: &[u8] = include_bytes!("pixel.png");
    let node = Node::start().await;
    let browser = serving(&node).await;
    let ann = conversation(&browser).await;
    let tray = async |names: &[&str]| {
        let ready = "[...document.querySelectorAll('.tray > li')].map((one) => one.dataset.state === 'ready' && one.querySelector('bdi').textContent)";
        browser.until(&format!("{ready}.join() === {:?}", names.join(","))).await;
    };
    give(&browser, "paste", "#field", "label.png", "image/png", PIXEL).await;
    // The focus may be anywhere in the conversation.
    give(&browser, "paste", ".log", "private.png", "image/png", PIXEL).await;
    give(&browser, "dragover", ".log", "order.txt", "text/plain", b"SF-1042").await;
    browser.until(&says(".compose", "Drop files to attach them")).await;
    give(&browser, "drop", ".log", "order.txt", "text/plain", b"SF-1042").await;
    // A file that misses the conversation must not replace the page.
    assert_eq!(give(&browser, "drop", "#inbox-list", "astray.txt", "text/plain", b"x").await, true);
    let refused = browser.watch(&says(".toasts", "setup.exe was not sent. This file type is not supported.")).await;
    give(&browser, "drop", ".log", "setup.exe", "application/x-msdownload", b"MZ").await;
    browser.until(refused).await;
    tray(&["label.png", "private.png", "order.txt"]).await;
    browser.until("document.querySelector('.tray img')?.naturalWidth === 1").await;
    browser.assert_accessible().await;
    pictures(&browser, "desk-tray").await;
    browser.press(".tray > li:nth-child(2) [data-remove]").await;

    // An emoji goes where the caret is, and Enter in the picker sends nothing.
    browser.type_keys("Here it is").await;
    browser.type_keys(&"\u{e012}".repeat(6)).await;
    browser.press("#emoji").await;
    has_focus(&browser, "#emoji-search").await;
    check(&browser, "desk-emoji").await;
    browser.type_keys(&format!("parcel{ENTER}")).await;
    browser.until(&format!("{FIELD} === 'Here📦 it is' && document.activeElement.id === 'field'")).await;
    browser.press("#emoji").await;
    has_focus(&browser, "#emoji-search").await;
    browser.type_keys(DOWN).await;
    has_focus(&browser, "[data-emoji='📦']").await;
    browser.type_keys(RIGHT).await;
    browser.type_keys(ENTER).await;
    browser.until(&format!("{FIELD} === 'Here📦😀 it is'")).await;

    browser.reload().await;
    tray(&["label.png", "order.txt"]).await;
    assert_eq!(texts(&node, &ann).await, ["My teapot arrived broken"]);
    browser.press("#whisper").await;
    let refused = browser.watch(&says(".toasts", "An internal note cannot have attachments.")).await;
    give(&browser, "paste", "#field", "note.png", "image/png", PIXEL).await;
    browser.until(refused).await;
    browser.press("#reply").await;
    browser.type_keys(ENTER).await;
    browser.until(&format!("{} && document.querySelector('.log .mine img')?.naturalWidth === 1", says(".log", "order.txt"))).await;
    browser.until("!document.querySelector('.tray, .pending')").await;
    let page = node.ask(&format!("/v1/tenants/1/conversations/{ann}/messages")).await;
    let sent = page["items"].as_array().expect("items").iter().filter(|item| item["item"] == "from_seat");
    let sent: Vec<_> = sent.map(|item| item["file"]["name"].as_str().or(item["text"].as_str())).collect();
    assert_eq!(sent, ["Here📦😀 it is", "label.png", "order.txt"].map(Some));
    browser.end().await;
}

/// Where the parts of the work stand, and whether each is on top at its centre.
const WORK: &str = "['#list-search', '.list-scroller', '#customer-name', '#end', '.log', '#field', '#send'].map((selector) => {
    const one = document.querySelector(selector), { x, y, width, height } = one.getBoundingClientRect();
    return [selector, x, y, width, height, !width || one.contains(document.elementFromPoint(x + width / 2, y + height / 2))]; })";

#[tokio::test(flavor = "multi_thread")]
async fn thirty_conversations_stay_usable_and_offers_cover_nothing() {
    const OPEN: usize = 30;
    let node = Node::start().await;
    node.say("PUT", "/v1/tenants/1/agents/1", r#"{"name":"Lin","skills":{"sales":8},"units":34}"#).await;
    let browser = serving(&node).await;
    for at in 2..=OPEN {
        asks(&node, &format!("Visitor {at}"), &format!("Question {at}")).await;
    }
    let accept_all = "document.querySelectorAll('.offer .accept:enabled').forEach((one) => one.click())";
    browser.type_keys("Sorry about ").await;
    browser.until(&format!("({accept_all}, document.querySelector('main').dataset.chats === '{OPEN}')")).await;
    let ann = conversation(&browser).await;
    browser.until("!document.querySelector('.offer')").await;
    assert_eq!(browser.ask("document.querySelectorAll('.toasts p').length <= 1").await, true, "one notice is enough");

    let before = browser.ask(WORK).await;
    assert!(before.as_array().expect("parts").iter().all(|part| part[5] == true), "{before}");
    for at in 1..=4 {
        asks(&node, &format!("Latecomer {at}"), "Hello").await;
    }
    browser.until("document.querySelectorAll('.offer').length === 4").await;
    assert_eq!(browser.ask(WORK).await, before);
    browser.type_keys(&format!("that{ENTER}")).await;
    browser.until("document.querySelector('.log [data-kind=agent][data-n]')").await;
    assert_eq!(texts(&node, &ann).await, ["My teapot arrived broken", "Sorry about that"]);
    browser.assert_accessible().await;
    pictures(&browser, "desk-thirty").await;

    // Alt ↓ visits every conversation once, and the list follows.
    let mut visited = std::collections::BTreeSet::new();
    let in_sight =
        "const row = document.querySelector('.row[aria-current=true]'), { x, y, width, height } = row.getBoundingClientRect();
        return row.contains(document.elementFromPoint(x + width / 2, y + height / 2)) && row.dataset.conversation";
    let steps = if nightly() { OPEN } else { 12 };
    for _ in 0..steps {
        browser.type_keys(&format!("{ALT}{DOWN}")).await;
        let shown = conversation(&browser).await;
        browser.until(&format!("(() => {{ try {{ {in_sight} }} catch {{}} }})() === '{shown}'")).await;
        visited.insert(shown);
    }
    assert_eq!(visited.len(), steps);
    browser.type_keys(&format!("{CTRL}k")).await;
    browser.type_keys(&format!("visitor 27{ENTER}")).await;
    browser.until(&says(".log", "Question 27")).await;

    // The last offer can be reached too.
    let last = "(([offer, button]) => offer.right <= button.left)(['.offer:last-child', '.offers-total'].map((one) => document.querySelector(one).getBoundingClientRect()))";
    assert_eq!(browser.ask(last).await, false);
    for _ in 0..3 {
        if browser.ask(last).await == false {
            browser.press(".offers-total").await;
        }
    }
    assert_eq!(browser.ask(last).await, true);
    browser.press(".offer:last-child .accept").await;
    browser.until(&says("#customer-name", "Latecomer 4")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_conversation_is_read_before_it_is_taken_and_a_mention_lets_a_colleague_read_it() {
    let node = Node::with("127.0.0.1:0", CONFIG, &asynchronous(), &[]).await;
    let browser = Browser::start(1280, 860, AWAKE).await;
    let token = asks(&node, "Ann Lee", "My teapot arrived broken").await;
    node.say("PUT", "/v1/tenants/1/agents/2", r#"{"name":"Chen","skills":{"sales":8},"units":3}"#).await;
    let reads = async |agent: usize| {
        desk(&browser, node.base(), node.agent(agent)).await;
        crate::recipients::press(&browser, "Unassigned").await;
        browser.press("a.row").await;
        browser.until(&format!("{} && document.querySelector('#pick')", says(".log", "My teapot arrived broken"))).await;
    };
    let chen = browser.window().await;
    reads(1).await;
    let lin = browser.another(false).await;
    reads(0).await;
    writes(&node, &token, "The lid is in two pieces").await;
    browser.until(&says(".log", "The lid is in two pieces")).await;
    check(&browser, "desk-unassigned").await;
    browser.press("#pick").await;
    has_focus(&browser, "#field").await;
    let ann = conversation(&browser).await;

    browser.switch(&chen).await;
    browser.until(&format!("{} && !document.querySelector('#pick')", says(".chat", "You cannot read this conversation"))).await;

    browser.switch(&lin).await;
    browser.press("#whisper").await;
    browser.press("#mention").await;
    browser.until("document.querySelectorAll('#mentions [role=option]').length === 2").await;
    check(&browser, "desk-mention").await;
    browser.type_keys(&format!("ch{ENTER}")).await;
    assert_eq!(browser.ask(FIELD).await, "@Chen ");
    browser.type_keys(&format!("may I refund this?{ENTER}")).await;

    browser.switch(&chen).await;
    browser.until(&says(".log .match", "@Chen may I refund this?")).await;
    browser.until(&says("[data-banner]", "assigned to Lin")).await;
    assert_eq!(browser.ask(FIELD).await, Value::Null);
    check(&browser, "desk-mentioned").await;
    assert_eq!(texts(&node, &ann).await, ["My teapot arrived broken", "The lid is in two pieces"]);
    browser.end().await;
}

mod nightly {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn suggestions_own_replies_tickets_and_a_snooze_until_a_chosen_time() {
        let ticket = "\n[[order_kind]]\nname = 'refund'\nqueue = 'support'\ndue = '24h'\n";
        let node = Node::with("127.0.0.1:0", CONFIG, &(asynchronous() + ticket), &[]).await;
        let browser = serving(&node).await;
        let ann = conversation(&browser).await;
        browser.press("#account").await;
        browser.press("[data-theme-choice=dark]").await;
        browser.type_keys(ESCAPE).await;
        let catch = "const { send } = WebSocket.prototype; WebSocket.prototype.send = function (text) { window.socket = this; send.call(this, text); };";
        browser.run(catch, vec![]).await;
        browser.keys("#field", "We are sorry.").await;
        browser.press("#canned").await;
        browser.press("#canned-keep").await;
        browser.press("#send").await;
        browser.type_keys("/").await;
        browser.type_keys(&format!("sorry{ENTER}")).await;
        assert_eq!(browser.ask(FIELD).await, "We are sorry.");
        browser.press("#canned").await;
        browser.press("[data-open=canned] [data-remove]").await;
        browser.type_keys("sorry").await;
        browser.until(&says("[data-open=canned]", "No quick reply matches.")).await;
        browser.type_keys(ESCAPE).await;
        browser.press("#order").await;
        browser.press("[data-open=order] .picked").await;
        browser.until(&format!("{} && {FIELD} === ''", says(".log", "Ticket created"))).await;

        // This node has no model, so its frames are made here.
        let suggest = async |text: &str| {
            let frame = json!({"type": "hint", "conversation": ann, "n": 1, "text": text, "alert": "unhappy"}).to_string();
            browser.run("window.socket.onmessage(new MessageEvent('message', { data: arguments[0] }))", vec![json!(frame)]).await;
            browser.until(&says(".draft", text)).await;
        };
        suggest("Buy another").await;
        check(&browser, "desk-suggestion-dark").await;
        browser.press("#draft-dismiss").await;
        browser.until("!document.querySelector('.draft')").await;
        suggest("We will refund it").await;
        browser.press("#draft-edit").await;
        browser.type_keys(&format!(" today{ENTER}")).await;
        browser.until(&says(".log [data-n]:last-of-type", "today")).await;
        suggest("Goodbye").await;
        browser.press("#draft-send").await;
        browser.until(&says(".log [data-n]:last-of-type", "Goodbye")).await;
        assert_eq!(texts(&node, &ann).await[1..], ["We are sorry.", "We will refund it today", "Goodbye"]);

        let choose = async |days: i32| {
            let set = "const field = document.getElementById('snooze-until');
            field.value = new Date(Date.now() + arguments[0] * 864e5).toISOString().slice(0, 16); field.dispatchEvent(new Event('input'))";
            browser.run(set, vec![json!(days)]).await;
            browser.press("#snooze-custom").await;
        };
        browser.press("#snooze").await;
        choose(-2).await;
        browser.until(&says(".sheet", "Choose a time within the next year.")).await;
        check(&browser, "desk-snooze-dark").await;
        choose(3).await;
        browser.until("document.querySelector('main').dataset.chats === '0'").await;
        browser.run("location.hash = arguments[0]", vec![json!(format!("#/inbox/{ann}"))]).await;
        browser.until(&says("[data-banner=snoozed]", "Snoozed until")).await;
        browser.end().await;
    }
}
