//! Text and actions reach the customer whom the agent meant. Controls are found by their role and label.

use crate::support::{AWAKE, CTRL, ENTER, desk, pictures, says};
use crate::talk::waits;
use serde_json::{Value, json};
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::client::http::send;

const FIELD: &str = "[aria-label='Your reply']";
const POST_TOKEN: &str = "a-token-for-the-inbound-parse-service";

fn button(label: &str) -> String {
    format!("[...document.querySelectorAll('button:enabled')].find((one) => one.textContent.trim().startsWith({label:?}))")
}

/// The field with this label.
fn labelled(label: &str) -> String {
    format!("[...document.querySelectorAll('label')].find((one) => one.textContent.trim().startsWith({label:?}))?.control")
}

pub async fn press(browser: &Browser, label: &str) {
    browser.until(&button(label)).await;
    browser.ask(&format!("{}.click()", button(label))).await;
}

fn shows(customer: u32) -> String {
    says("h2#customer-name", &format!("Contact {customer}"))
}

/// A desk that serves customer 1 while customer 2 is offered.
async fn serving(policy: &str) -> (Node, Browser) {
    let (node, browser, _) = serving_and_offered(policy).await;
    (node, browser)
}

/// The same, with the token of customer 2.
async fn serving_and_offered(policy: &str) -> (Node, Browser, String) {
    let (node, browser) = (Node::with("127.0.0.1:0", CONFIG, policy, &[]).await, Browser::start(1440, 900, AWAKE).await);
    desk(&browser, node.base(), node.agent(0)).await;
    waits(&node).await;
    press(&browser, "Go ready").await;
    press(&browser, "Accept").await;
    browser.until(&shows(1)).await;
    let token = waits(&node).await;
    browser.until(&button("Accept")).await;
    (node, browser, token)
}

async fn sent_to(node: &Node, contact: u32) -> Vec<String> {
    let conversation = node.ask(&format!("/v1/tenants/1/contacts/{contact}")).await["conversation"].clone();
    crate::support::told(node, conversation.as_str().expect("an id")).await.into_iter().map(|(.., text)| text).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_greeting_after_accept_goes_to_the_new_customer_however_fast_it_is_typed() {
    let (node, browser) = serving(&patient()).await;
    // The first letters come before the node can have answered.
    let hurry = "const field = document.querySelector(arguments[0]); field.value = 'Hel';
        field.dispatchEvent(new InputEvent('input', { bubbles: true }));";
    browser.run(&format!("{}.click(); {hurry}", button("Accept")), vec![json!(FIELD)]).await;
    browser.until(&shows(2)).await;
    browser.type_keys(&format!("lo{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    assert_eq!([sent_to(&node, 1).await, sent_to(&node, 2).await], [vec![], vec!["Hello".to_owned()]]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_pressed_before_the_first_chat_has_a_field_are_kept() {
    let (node, browser) = (Node::with("127.0.0.1:0", CONFIG, &patient(), &[]).await, Browser::start(1440, 900, AWAKE).await);
    desk(&browser, node.base(), node.agent(0)).await;
    waits(&node).await;
    press(&browser, "Go ready").await;
    browser.until(&button("Accept")).await;
    let hurry = "for (const key of 'Hel') document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));";
    browser.run(&format!("{}.click(); {hurry}", button("Accept")), Vec::new()).await;
    browser.until(&shows(1)).await;
    browser.type_keys(&format!("lo{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    assert_eq!(sent_to(&node, 1).await, ["Hello"]);
    browser.end().await;
}

/// The customer whose token is the first argument leaves. The page hears of it only after the script.
const LEAVES: &str = "const request = new XMLHttpRequest(); request.open('POST', '/v1/web/leave', false);
    request.setRequestHeader('authorization', 'Bearer ' + arguments[0]); request.setRequestHeader('content-type', 'application/json');
    request.send(JSON.stringify({ client_msg_id: 'l' }));";

#[tokio::test(flavor = "multi_thread")]
async fn a_greeting_for_a_customer_who_has_just_left_is_not_sent_to_another() {
    let (node, browser, token) = serving_and_offered(&patient()).await;
    browser.run(&format!("{LEAVES} {}.click();", button("Accept")), vec![json!(token)]).await;
    browser.until("!document.querySelector('[data-offer]')").await;
    browser.keys(FIELD, &format!("Hello{ENTER}")).await;
    browser.keys(FIELD, &format!(" again{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    assert_eq!(sent_to(&node, 1).await, ["Hello again"]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_click_for_an_offer_that_vanishes_does_not_end_the_chat() {
    let (_node, browser, token) = serving_and_offered(&patient()).await;
    let click = "window.click = new MouseEvent('click', { bubbles: true, cancelable: true, detail: 1 });";
    browser.run(&format!("{LEAVES} {click}"), vec![json!(token)]).await;
    browser.until("!document.querySelector('[data-offer]')").await;
    assert_eq!(browser.ask(&format!("{}.dispatchEvent(window.click)", button("End"))).await, json!(false));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_crosses_the_press_on_end_keeps_the_chat_open() {
    let (node, browser) = (Node::with("127.0.0.1:0", CONFIG, &patient(), &[]).await, Browser::start(1440, 900, AWAKE).await);
    desk(&browser, node.base(), node.agent(0)).await;
    let token = waits(&node).await;
    press(&browser, "Go ready").await;
    press(&browser, "Accept").await;
    browser.until(&shows(1)).await;
    browser.keys(FIELD, &format!("Anything else?{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    // The page's clock stands still, so the press follows the message at once however busy the machine is.
    browser.run("const now = performance.now(); performance.now = () => now;", vec![]).await;
    crate::talk::post(&node, &token, "messages", &json!({ "client_msg_id": "m", "text": "One more thing" })).await;
    browser.until(&says(".log", "One more thing")).await;
    press(&browser, "End").await;
    browser.until(&says("body", "the customer has just written again")).await;
    browser.keys(FIELD, &format!("Yes?{ENTER}")).await;
    browser.until("document.querySelectorAll('[data-kind=agent][data-n]').length === 2").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn half_a_sentence_stays_with_its_customer_and_the_desk_says_so() {
    let (_node, browser) = serving(&patient()).await;
    browser.keys(FIELD, "Your parcel").await;
    press(&browser, "Accept").await;
    browser.until(&says("form [role=status]", "Writing to Contact 1")).await;
    assert_eq!(
        browser.ask(&format!("[{}, document.querySelector({FIELD:?}).value]", shows(1))).await,
        json!([true, "Your parcel"])
    );
    pictures(&browser, "desk-two-customers").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_double_click_ends_one_chat() {
    let (node, browser) = serving(&patient().replace("wrap_up = \"10min\"", "")).await;
    press(&browser, "Accept").await;
    browser.until("document.querySelector('main').dataset.chats === '2'").await;
    let click =
        |count: u32| format!("{}.dispatchEvent(new MouseEvent('click', {{ bubbles: true, detail: {count} }}))", button("End"));
    browser.ask(&click(1)).await;
    browser.until(&format!("document.querySelector('main').dataset.chats === '1' && {}", button("End"))).await;
    browser.ask(&click(2)).await;
    browser.keys(FIELD, &format!("Still here{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    assert_eq!(node.ask("/v1/tenants/1/contacts").await["contacts"].as_array().map(Vec::len), Some(1));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_click_on_an_offer_is_ignored_even_if_it_is_counted_as_a_first() {
    let (_node, browser) = serving(&patient()).await;
    let click = |label| {
        format!("{}.dispatchEvent(new MouseEvent('click', {{ bubbles: true, cancelable: true, detail: 1 }}))", button(label))
    };
    assert_eq!(browser.ask(&format!("[{}, {}]", click("Accept"), click("Decline"))).await, json!([true, false]));
    browser.end().await;
}

async fn post(node: &Node, from: &str, more: &str, text: &str) {
    let raw = format!("From: {from}\r\nTo: support@shop.example\r\nSubject: Order\r\n{more}\r\n{text}\r\n");
    let bearer = format!("Bearer {POST_TOKEN}");
    let headers = [("authorization", bearer.as_str()), ("content-type", "message/rfc822")];
    assert_eq!(
        send(node.base(), "POST", "/v1/mail/support", &headers, raw.into_bytes()).await.map_or(204, |(status, _)| status),
        204
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suppliers_letter_changes_neither_the_recipient_nor_the_quote() {
    let outbox = tempfile::tempdir().expect("a directory");
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = 'support@shop.example'\npost_token_file = 'post.token'\nsend.directory = {:?}\n",
        outbox.path()
    );
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}{mailbox}"), &patient(), &[("post.token", POST_TOKEN)]).await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let reply = async |count: usize| {
        browser.keys(FIELD, &format!("{CTRL}{ENTER}")).await;
        browser.until(&format!("document.querySelectorAll('[data-delivery=sent]').length === {count}")).await;
        let files = std::fs::read_dir(outbox.path()).expect("the outbox").flatten();
        let newest = files.max_by_key(|file| file.metadata().and_then(|facts| facts.modified()).ok()).expect("a reply");
        std::fs::read_to_string(newest.path()).expect("read")
    };
    let to = format!("{}?.value", labelled("To"));
    desk(&browser, node.base(), node.agent(0)).await;
    post(&node, "wei@customer.example", "", "Where is my lamp?").await;
    press(&browser, "Go ready").await;
    press(&browser, "Accept").await;
    browser.until(&to).await;
    browser.keys(FIELD, "We are asking.").await;
    let first = reply(1).await;
    let id = first.lines().find_map(|line| line.strip_prefix("Message-ID:")).expect("an id");

    browser.keys(FIELD, "It ships ").await;
    post(&node, "sales@supplier.example", &format!("In-Reply-To:{id}\r\n"), "Our price to you is 4 pounds.").await;
    browser.until(&labelled("Answers")).await;
    let quote = "document.querySelector('form [aria-label=\"Quoted text\"]')?.textContent";
    assert_eq!(browser.ask(&format!("[{to}, {quote}.includes('my lamp')]")).await, json!(["wei@customer.example", true]));
    browser.until("document.querySelector('.row .last').textContent === 'From a third party: Our price to you is 4 pounds.'").await;
    pictures(&browser, "desk-mail-supplier").await;
    let second = reply(2).await;
    assert!(second.contains("To: <wei@") && second.contains("my lamp") && !second.contains("4 pounds"), "{second}");

    assert_eq!(browser.ask(&to).await, "wei@customer.example");
    let choose = "select.selectedIndex = 1; select.dispatchEvent(new Event('change', { bubbles: true }))";
    browser.run(&format!("const select = {}; {choose}", labelled("Answers")), vec![]).await;
    browser.until(&format!("{to} === 'sales@supplier.example' && {quote}.includes('4 pounds')")).await;
    browser.ask(&format!("{}.click()", labelled("Quote"))).await;
    browser.keys(FIELD, "Agreed.").await;
    let third = reply(3).await;
    assert!(third.contains("To: <sales@") && !third.contains("4 pounds"), "{third}");
    assert_eq!(browser.ask(&to).await, Value::from("wei@customer.example"));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merged_letter_is_shown_in_its_place_and_is_the_one_answered() {
    let outbox = tempfile::tempdir().expect("a directory");
    let mailbox = format!(
        "\n[[tenant.email]]\nname = 'support'\naccount = 25\naddress = 'support@shop.example'\npost_token_file = 'post.token'\nsend.directory = {:?}\n",
        outbox.path()
    );
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}{mailbox}"), &patient(), &[("post.token", POST_TOKEN)]).await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let bearer = format!("Bearer {}", node.agent(0));
    let call = async |path: String, body: Value| {
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let answer = send(node.base(), "POST", &format!("/v1/desk/{path}"), &headers, body.to_string().into_bytes()).await;
        assert!(answer.map_or(204, |(status, _)| status) < 300, "{path}");
    };
    let serve = async |contact: u32, text: &str| {
        post(&node, "Wei Zhang <wei@customer.example>", &format!("Message-ID: <{contact}@customer.example>\r\n"), text).await;
        press(&browser, "Accept").await;
        browser.until(&format!("document.querySelector('main').dataset.chats === '{contact}'")).await;
        node.ask(&format!("/v1/tenants/1/contacts/{contact}")).await["conversation"].as_str().expect("an id").to_owned()
    };
    desk(&browser, node.base(), node.agent(0)).await;
    press(&browser, "Go ready").await;
    let into = serve(1, "Where is my lamp?").await;
    let reply = json!({ "id": "1", "answers": { "conversation": into }, "text": "On its way.", "bcc": ["boss@shop.example"] });
    call("mailboxes/support/messages".into(), reply).await;
    let from = serve(2, "Cancel my order.").await;
    call(format!("threads/{from}/merge"), json!({ "into": into })).await;
    let row = format!(".row[data-conversation='{into}']");
    browser.until(&says(&format!("{row} .last"), "Cancel my order.")).await;
    browser.ask(&format!("document.querySelector({row:?}).click()")).await;
    let quote = "document.querySelector('form [aria-label=\"Quoted text\"]')?.textContent";
    browser.until(&format!("document.querySelector('.mail .merged') && {quote}?.includes('Cancel my order.')")).await;
    browser.until(&format!("{} && {}", says(".mail.out dl", "boss@shop.example"), says("[data-kind=merged]", "was merged"))).await;
    let order = "[...document.querySelectorAll('.log > .mail')].map((one) => Boolean(one.querySelector('.merged')))";
    assert_eq!(browser.ask(order).await, json!([false, false, true]));
    assert_eq!(browser.ask(&format!("{}.options.length", labelled("Answers"))).await, 2);
    assert_ne!(browser.ask(&format!("document.querySelector(\"{row} .when\").textContent")).await, "Replied");
    browser.keys(FIELD, &format!("It is cancelled.{CTRL}{ENTER}")).await;
    browser.until("document.querySelectorAll('[data-delivery=sent]').length === 2").await;
    let mut sent =
        std::fs::read_dir(outbox.path()).expect("the outbox").flatten().flat_map(|file| std::fs::read_to_string(file.path()));
    let sent = sent.find(|raw| raw.contains("It is cancelled.") && raw.contains("In-Reply-To: <2@customer.example>"));
    let id = sent.as_ref().and_then(|raw| raw.lines().find(|line| line.starts_with("Message-ID:"))).expect("the reply");
    browser.until(&says(&format!("{row} .when"), "Replied")).await;
    press(&browser, "History").await;
    browser.until(&says(".history-results [data-contact]", "Wei Zhang")).await;

    // After a bounce the customer waits again.
    let report = format!(
        "--b\n\nNot delivered.\n--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; mx.customer.example\n\n\
         Final-Recipient: rfc822; wei@customer.example\nAction: failed\nStatus: 5.1.1\n\
         --b\nContent-Type: text/rfc822-headers\n\n{id}\n--b--"
    );
    post(&node, "MAILER-DAEMON@customer.example", "Content-Type: multipart/report; boundary=b\r\n", &report).await;
    browser.until(&format!("/[0-9]/.test(document.querySelector(\"{row} .when\").textContent)")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_woken_conversation_takes_neither_the_focus_nor_the_draft() {
    let policy =
        |quiet: &str| patient().replacen("offer_timeout", &format!("async = true\nquiet_after = \"{quiet}\"\noffer_timeout"), 1);
    let (node, browser) = (Node::with("127.0.0.1:0", CONFIG, &policy("1s"), &[]).await, Browser::start(1440, 900, AWAKE).await);
    let quiet_after = async |quiet: &str| {
        let source = json!({ "text": policy(quiet) }).to_string();
        assert_eq!(node.say("PUT", "/v1/tenants/1/policy", &source).await["activated"], true);
    };
    desk(&browser, node.base(), node.agent(0)).await;
    let first = waits(&node).await;
    press(&browser, "Go ready").await;
    press(&browser, "Accept").await;
    browser.until(&shows(1)).await;
    browser.keys(FIELD, &format!("Which order?{ENTER}")).await;
    browser.until(&button("Resume now")).await;
    // Resuming starts the silence too, which must outlast the typing.
    quiet_after("10min").await;
    press(&browser, "Resume now").await;
    browser.until(&button("Send")).await;
    quiet_after("1s").await;
    browser.keys(FIELD, &format!("Or the date?{ENTER}")).await;
    browser.until("document.querySelectorAll('[data-kind=pending]').length === 2").await;
    waits(&node).await;
    press(&browser, "Accept").await;
    browser.until(&shows(2)).await;
    browser.keys(FIELD, "Hel").await;
    let (status, said) = crate::talk::post(&node, &first, "messages", &json!({ "client_msg_id": "m", "text": "4711" })).await;
    assert_eq!(status, 200, "{said}");
    browser.until("[...document.querySelectorAll('.row .last')].some((one) => one.textContent.includes('4711'))").await;
    browser.type_keys(&format!("lo{ENTER}")).await;
    browser.until("document.querySelector('[data-kind=agent][data-n]')").await;
    assert_eq!([sent_to(&node, 1).await, sent_to(&node, 2).await], [vec!["Which order?", "Or the date?", "4711"], vec!["Hello"]]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_conversation_is_picked_snoozed_resumed_ended_reopened_and_closed_as_spam() {
    let policy = patient().replace("wrap_up = \"10min\"", "").replacen("offer_timeout", "async = true\noffer_timeout", 1);
    let (node, browser) = (Node::with("127.0.0.1:0", CONFIG, &policy, &[]).await, Browser::start(1440, 900, AWAKE).await);
    let chats = async |count: usize| {
        browser.until(&format!("document.querySelector('main').dataset.chats === '{count}'")).await;
    };
    desk(&browser, node.base(), node.agent(0)).await;
    waits(&node).await;
    press(&browser, "Unassigned").await;
    browser.press("a.row").await;
    press(&browser, "Assign to me").await;
    chats(1).await;
    browser.keys(FIELD, &format!("Which order?{ENTER}")).await;
    let address = browser.ask("location.hash").await;

    browser.press("#snooze").await;
    browser.press("[data-snooze=tomorrow]").await;
    chats(0).await;
    browser.run("location.hash = arguments[0]", vec![address]).await;
    browser.until(&says("[data-banner=snoozed]", "Snoozed until")).await;
    browser.reload().await;
    browser.until(&says(".log", "Which order?")).await;
    browser.assert_accessible().await;
    press(&browser, "Resume now").await;
    browser.until("document.querySelector('#snooze')").await;

    press(&browser, "End").await;
    press(&browser, "Reopen the last").await;
    browser.until("document.querySelector('#end')").await;
    browser.press("#more").await;
    press(&browser, "Close as spam").await;
    chats(0).await;
    browser.press("#pause").await;
    press(&browser, "Set to away").await;
    browser.until(&says(".presence", "Away")).await;
    assert_eq!(node.ask("/v1/tenants/1/contacts").await["contacts"].as_array().map(Vec::len), Some(0));
    browser.end().await;
}
