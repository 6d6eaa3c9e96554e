//! Conversations that last: a customer's switch between them, and what supervisors and agents see of them.

use crate::support::{AWAKE, LIVE, desk, says, write};
use crate::talk::{post, takes, waits};
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::DeskClient;
use tidegate_channels::{Key, KeyRing};

const SECRET: &str = "a secret of the site, 32 bytes or more";
const HOUR: Option<Duration> = Some(Duration::from_secs(3_600));

/// A node whose default queue is asynchronous, with more queues than the wall shows, and Lin, who is ready.
async fn start() -> (Node, DeskClient) {
    let queue = |name: String| format!("\n[[queue]]\nname = '{name}'\nasync = true\nstep = [{{ name = 'any' }}]\n");
    let queues: String = (0..8).map(|at| queue(format!("q{at}"))).collect();
    let policy = patient().replace("default_queue = \"sales\"", "default_queue = 'q0'") + &queues;
    let config = CONFIG.replace("# identity_key_files", "identity_key_files");
    let node = Node::with("127.0.0.1:0", &config, &policy, &[("site.key", SECRET)]).await;
    let mut lin = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    lin.ready().await.expect("ready");
    (node, lin)
}

async fn click(browser: &Browser, selector: &str) {
    browser.until(&format!("(one => one && !one.disabled && (one.click(), true))(document.querySelector({selector:?}))")).await;
}

async fn choose(browser: &Browser, selector: &str, value: &str) {
    let set = format!("one.value = {value:?}, one.value === {value:?} && one.dispatchEvent(new Event('input'))");
    browser.until(&format!("(one => one && ({set}))(document.querySelector({selector:?}))")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customer_sees_a_reply_in_another_conversation_switches_to_it_and_stays_there() {
    let ((node, mut lin), browser) = tokio::join!(start(), Browser::start(400, 800, AWAKE));
    let keys = KeyRing::new(vec![Key::new("k1", SECRET)]).expect("a key");
    let identity = sign_identity(&keys, "shop", "zoe", system_clock()() + 600).expect("signed");
    let session = node.say("POST", "/v1/web/sessions", &json!({"inbox": "shop", "identity": identity}).to_string()).await;
    let token = session["token"].as_str().expect("a token");
    post(&node, token, "messages", &json!({"client_msg_id": "1", "text": "My refund?"})).await;
    let claim = takes(&mut lin).await;
    lin.snooze(&claim, HOUR).await.expect("snoozed");
    post(&node, token, "messages", &json!({"client_msg_id": "2", "text": "Any news?"})).await;
    let claim = takes(&mut lin).await;
    lin.send_text(&claim, "Refund approved").await.expect("sent");
    lin.end(&claim).await.expect("ended");

    let address = format!("{}/chat/?inbox=shop&lang=en", node.base());
    browser.go(&address).await;
    browser.until(LIVE).await;
    write(&browser, "Another question").await;
    browser.until(&says("[data-n][data-kind=customer]", "Another question")).await;
    browser.go("about:blank").await;
    browser.go(&format!("{address}#identity={identity}")).await;
    browser.until(&format!("{} && {}", says("#others summary", "New reply"), says("ol", "Another question"))).await;
    browser.press("#others summary").await;
    browser.assert_accessible().await;
    click(&browser, "#others button").await;
    browser.until(&says("ol", "Refund approved")).await;
    browser.reload().await;
    browser.until(&says("ol", "Refund approved")).await;
    let count = |kind: &str| format!("document.querySelectorAll('[data-kind={kind}]').length");
    assert_eq!(browser.ask(&format!("[{}, {}]", count("queued"), count("assigned"))).await, json!([1, 1]), "waking is no news");
    click(&browser, "#others button").await;
    browser.until(&format!("{} && {}", says("ol", "Another question"), says("#others", "Other chats"))).await;
    assert_eq!(browser.ask(&says("#others", "New reply")).await, false);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_finds_and_reassigns_a_snoozed_contact() {
    let ((node, mut lin), browser) = tokio::join!(start(), Browser::start(1440, 900, AWAKE));
    let customer = waits(&node).await;
    let claim = takes(&mut lin).await;
    lin.snooze(&claim, HOUR).await.expect("snoozed");
    lin.sign_out().await.expect("signed out");
    browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until(&format!("{} && {}", says("[data-figure=pending]", "1"), says("[data-figure=in-service]", "0"))).await;
    choose(&browser, "#contacts [name=state]", "in_service").await;
    browser.until("!document.querySelector('[data-watch]')").await;
    choose(&browser, "#contacts [name=state]", "snoozed").await;
    click(&browser, "[data-state=snoozed] [data-watch]").await;
    browser.until(&says("#status", "Snoozed · q0 · Lin")).await;
    assert_eq!(browser.ask("document.querySelector('#no-seat, #whisper, #reassign [name=queue]')").await, Value::Null);
    choose(&browser, "#reassign [name=agent]", "2").await;
    click(&browser, "#reassign button").await;
    browser.until(&says("#status", "Snoozed · q0 · Chen")).await;
    post(&node, &customer, "messages", &json!({"client_msg_id": "wake", "text": "Hello?"})).await;
    browser.until(&says("#status", "Reserved · q0 · Chen")).await;
    let (console, _) = (browser.window().await, browser.another(false).await);
    desk(&browser, node.base(), node.agent(0)).await;
    browser.press("#ready").await;
    let agent = browser.window().await;
    browser.switch(&console).await;
    choose(&browser, "#reassign [name=agent]", "1").await;
    click(&browser, "#reassign button").await;
    browser.until(&says("#status", "In service · q0 · Lin")).await;
    browser.go(&format!("{}/wall/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until(&says("#more", "Queues not shown: 2")).await;

    browser.switch(&agent).await;
    browser.until(&says(".log", "Hello?")).await;
    assert_eq!(browser.ask("document.querySelectorAll('.log [data-kind=queued]').length").await, 1);
    node.say("PUT", "/v1/tenants/1/agents/1", &json!({"name": "Lin", "skills": {}, "disabled": true}).to_string()).await;
    browser.until(&says("#failure", "disabled your account")).await;
    browser.end().await;
}
