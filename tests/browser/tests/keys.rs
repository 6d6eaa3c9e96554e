//! Only the agent changes where keys go: not a customer who leaves, an offer, a wrap-up, a consult or a reconnect.
//!
//! Keys are pressed on whatever has the focus, as on a keyboard. Customers and colleagues act over sockets.

use crate::support::{ALT, AWAKE, CTRL, ENTER, ESCAPE, LIVE, chat, desk, pictures, says, told};
use crate::talk::{post, takes, waits};
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Cutter, Node, patient};
use tidegate_channels::client::DeskClient;

const FIELD: &str = "document.getElementById('field')?.value";
const SHOWN: &str = "document.querySelector('.chat')?.dataset.conversation";

struct Customer {
    token: String,
    conversation: String,
}

impl Customer {
    async fn leave(&self, node: &Node) {
        assert_eq!(post(node, &self.token, "leave", &json!({"client_msg_id": "leave"})).await.0, 200);
    }

    /// What agents wrote to the customer.
    async fn received(&self, node: &Node) -> Vec<String> {
        told(node, &self.conversation).await.into_iter().filter(|(_, kind, _)| kind == "agent").map(|(.., text)| text).collect()
    }

    async fn open(&self, browser: &Browser) {
        browser.press(&format!(".row[data-conversation='{}']", self.conversation)).await;
        browser.until(&format!("{SHOWN} === '{}' && document.activeElement.id === 'field'", self.conversation)).await;
    }
}

/// A ready desk on a node whose offers are accepted automatically, reached through a connection that can be cut.
async fn ready_desk(wrap_up: &str) -> (Node, Cutter, Browser) {
    let policy = patient().replace("wrap_up = \"10min\"", &format!("wrap_up = \"{wrap_up}\""));
    let node = Node::with("127.0.0.1:0", CONFIG, &policy.replace("[desk]\n", "[desk]\nauto_accept = [\"shop\"]\n"), &[]).await;
    let way = Cutter::before(node.address()).await;
    let browser = Browser::start(1280, 860, AWAKE).await;
    desk(&browser, way.base(), node.agent(0)).await;
    browser.press("#ready").await;
    browser.until("document.querySelector('main').dataset.presence === 'ready'").await;
    (node, way, browser)
}

/// A new customer, once the desk lists the chat.
async fn arrives(node: &Node, browser: &Browser, text: &str) -> Customer {
    let token = waits(node).await;
    assert_eq!(post(node, &token, "messages", &json!({"client_msg_id": "1", "text": text})).await.0, 200);
    let row =
        format!("[...document.querySelectorAll('.row')].find((row) => row.textContent.includes({text:?}))?.dataset.conversation");
    Customer { token, conversation: browser.until(&row).await.as_str().expect("a conversation").to_owned() }
}

async fn chats(browser: &Browser, count: usize) {
    browser.until(&format!("document.querySelector('main').dataset.chats === '{count}'")).await;
}

/// Sends a reply and waits until the node has it, and with it everything that the desk sent before.
async fn reply(browser: &Browser, text: &str) {
    browser.type_keys(&format!("{text}{ENTER}")).await;
    browser
        .until(&format!("[...document.querySelectorAll('.log [data-n] p')].some((one) => one.textContent.endsWith({text:?}))"))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_never_reaches_the_next_customer() {
    let (node, way, browser) = ready_desk("0s").await;
    let ann = arrives(&node, &browser, "Where is my refund?").await;
    ann.open(&browser).await;
    browser.type_keys("Your refund ").await;
    let bob = arrives(&node, &browser, "Do you have size M?").await;
    browser.type_keys("of 80 ").await;
    let reconnected = browser.watch("document.querySelector('main').dataset.link === 'reconnecting'").await;
    way.cut();
    browser.until(&format!("{reconnected} && {LIVE}")).await;
    browser.type_keys("pounds ").await;
    ann.leave(&node).await;
    chats(&browser, 1).await;
    browser.type_keys(&format!("is on its way{ENTER}")).await;
    let typed = "Your refund of 80 pounds is on its way";
    assert_eq!(browser.ask(&format!("[{SHOWN}, {FIELD}]")).await, json!([ann.conversation, typed]));
    pictures(&browser, "desk-customer-left").await;

    // The second chat keeps its number, and keys that follow the switch at once are its own.
    let switch_and_send =
        "const press = (key) => document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { ...key, bubbles: true }));
        press({ key: '2', code: 'Digit2', altKey: true }); press({ key: 'Enter', code: 'Enter' });";
    browser.run(switch_and_send, vec![]).await;
    reply(&browser, "Yes, we do").await;
    browser.type_keys("Which colour").await;
    assert_eq!(bob.received(&node).await, ["Yes, we do"]);

    browser.reload().await;
    browser.until(&format!("{FIELD} === 'Which colour'")).await;
    ann.open(&browser).await;
    assert_eq!(browser.ask(FIELD).await, typed);
    browser.press("#dismiss").await;
    browser.until(&format!("document.querySelectorAll('.row').length === 1 && {SHOWN} === '{}'", bob.conversation)).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_typed_digit_is_text_until_the_agent_turns_to_the_dispositions() {
    let (node, _way, browser) = ready_desk("10min").await;
    let ann = arrives(&node, &browser, "When does it arrive?").await;
    ann.open(&browser).await;
    ann.leave(&node).await;
    browser.until("document.querySelector('.wrapup')").await;
    browser.type_keys(&format!("2 to 3 days{ENTER}")).await;
    assert_eq!(browser.ask(FIELD).await, "2 to 3 days");
    // Nor with the focus outside the field.
    browser.keys(".log", "1").await;
    pictures(&browser, "desk-wrapup-typing").await;
    let bob = arrives(&node, &browser, "Hello").await;
    assert_eq!(browser.ask("document.querySelectorAll('.wrapup').length").await, 1);
    browser.type_keys(&format!("{ALT}w")).await;
    browser.type_keys("3").await;
    chats(&browser, 1).await;
    assert_eq!(browser.ask(FIELD).await, "2 to 3 days", "unsent text stays on screen");

    // After ending a chat, words and the digits among them are still text.
    bob.open(&browser).await;
    browser.type_keys(&format!("{ALT}e")).await;
    browser.until("document.activeElement.matches('.wrapup')").await;
    browser.type_keys("order 1").await;
    assert_eq!(browser.ask(FIELD).await, "order 1");
    browser.go(&format!("{}/wall/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until("document.querySelector('[data-code]')").await;
    assert_eq!(
        browser.ask("[...document.querySelectorAll('[data-code]')].map((one) => one.dataset.code)").await,
        json!(["no-sale"])
    );
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aside_in_a_consult_never_reaches_the_customer() {
    let (node, _way, browser) = ready_desk("0s").await;
    let ann = arrives(&node, &browser, "Can I have a discount?").await;
    ann.open(&browser).await;
    let mut colleague = DeskClient::sign_in(node.base(), node.agent(1)).await.expect("signed in");
    colleague.ready().await.expect("ready");
    browser.type_keys("Let me ").await;
    browser.type_keys(&format!("{ALT}i")).await;
    browser.until("document.querySelector('[data-to-seat=\"2\"]')").await;
    browser.type_keys(&format!("chen{ENTER}")).await;
    let claim = takes(&mut colleague).await;
    browser.until("document.querySelector('.log [data-kind=joined]')").await;
    reply(&browser, "Is ten percent allowed?").await;
    assert_eq!(ann.received(&node).await, [""; 0]);
    browser.type_keys("This customer ").await;
    pictures(&browser, "desk-consult").await;

    // A desk that does not know what the agent chose holds the text and asks.
    let drafts = browser.ask("sessionStorage.getItem('tidegate.desk.drafts')").await;
    browser.run("sessionStorage.removeItem('tidegate.desk.drafts')", vec![]).await;
    browser.reload().await;
    browser.until("document.querySelector('.log [data-kind=joined]')").await;
    browser.keys("#field", &format!("Are you there?{ENTER}")).await;
    assert_eq!(browser.ask(FIELD).await, "Are you there?");
    browser.run("sessionStorage.setItem('tidegate.desk.drafts', arguments[0])", vec![drafts]).await;
    browser.reload().await;
    browser.until("document.querySelector('.log [data-kind=joined]')").await;
    ann.open(&browser).await;

    colleague.end(&claim).await.expect("the colleague leaves");
    browser.until("document.querySelector('.log [data-kind=gone]')").await;
    reply(&browser, "always haggles").await;
    browser.type_keys(&format!("{ALT}n")).await;
    reply(&browser, "check").await;
    assert_eq!(ann.received(&node).await, ["Let me check"]);
    let asides = "[...document.querySelectorAll('.log [data-kind=whisper] p')].map((one) => one.textContent)";
    assert_eq!(browser.ask(asides).await, json!(["Is ten percent allowed?", "This customer always haggles"]));
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dialog_acts_only_on_what_it_was_opened_for() {
    let (node, _way, browser) = ready_desk("0s").await;
    let ann = arrives(&node, &browser, "First").await;
    let bob = arrives(&node, &browser, "Second").await;
    ann.open(&browser).await;
    browser.type_keys(&format!("{ALT}t")).await;
    browser.until("document.querySelector('.sheet[data-open=transfer]')").await;
    ann.leave(&node).await;
    chats(&browser, 1).await;
    browser.type_keys("2").await;
    assert_eq!(browser.ask(&says(".sheet", "This chat has ended")).await, true);
    browser.type_keys(ESCAPE).await;

    browser.type_keys(&format!("{CTRL}k")).await;
    let commands = "[...document.querySelectorAll('.sheet .choices span')].map((one) => one.textContent)";
    let before = browser.ask(commands).await;
    arrives(&node, &browser, "Third").await;
    assert_eq!(browser.ask(commands).await, before);
    browser.type_keys(ESCAPE).await;
    bob.open(&browser).await;
    reply(&browser, "Still here").await;
    assert_eq!(bob.received(&node).await, ["Still here"]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reply_that_comes_too_late_stays_on_the_desk() {
    let (node, way, browser) = ready_desk("0s").await;
    let ann = arrives(&node, &browser, "Hello").await;
    ann.open(&browser).await;
    // The customer leaves while the reply is on its way.
    let hold = "const { send } = WebSocket.prototype; WebSocket.prototype.send = () => {}; window.release = () => (WebSocket.prototype.send = send);";
    browser.run(hold, vec![]).await;
    browser.type_keys(&format!("A long answer{ENTER}")).await;
    ann.leave(&node).await;
    chats(&browser, 0).await;
    browser.run("window.release()", vec![]).await;
    way.cut();
    browser.until(&says(".log .unsent", "A long answer")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customers_text_outlasts_the_agents_actions_and_a_reload() {
    let node = Node::start().await;
    let browser = Browser::start(800, 800, AWAKE).await;
    chat(&browser, node.base()).await;
    browser.keys("#field", &format!("Hello{ENTER}My order ")).await;
    let mut agent = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    agent.ready().await.expect("ready");
    let claim = takes(&mut agent).await;
    browser.until("document.querySelector('main').dataset.stage === 'serving'").await;
    browser.type_keys("number ").await;
    agent.end(&claim).await.expect("ended");
    browser.until("document.querySelector('main').dataset.stage === 'ended'").await;
    browser.type_keys("is 5").await;
    assert_eq!(browser.ask(FIELD).await, "My order number is 5");
    browser.reload().await;
    browser.until(LIVE).await;
    assert_eq!(browser.ask(FIELD).await, "My order number is 5");
    browser.end().await;
}
