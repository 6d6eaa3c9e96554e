//! Every control of every page is pressed. None may throw, or make a request that the node cannot understand.

use crate::support::{AWAKE, LIVE, chat, desk};
use crate::talk::waits;
use serde_json::json;
use tidegate_browser::{Browser, CONFIG, Node, patient};

const CHANNELS: &str = "
[[tenant.voice]]
name = 'hotline'
account = 50
numbers = ['+1 555 0100']
dial = ['+1555*']
sip.listen = '127.0.0.1:0'
trunk = [{ addresses = ['127.0.0.1'], server = 'sip:127.0.0.1:PORT' }]
[[tenant.email]]
name = 'support'
account = 25
address = 'support@shop.example'
smtp.listen = '127.0.0.1:0'
send.directory = 'sent'
";

/// A node with a line, a mailbox and waiting customers; and the carrier's socket, which never answers.
async fn start() -> (Node, Browser, std::net::UdpSocket) {
    let carrier = std::net::UdpSocket::bind("127.0.0.1:0").expect("a socket");
    let channels = CHANNELS.replace("PORT", &carrier.local_addr().expect("its address").port().to_string());
    let node = Node::with("127.0.0.1:0", &format!("{CONFIG}{channels}"), &patient(), &[]).await;
    for _ in 0..12 {
        waits(&node).await;
    }
    let microphone = ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream"];
    (node, Browser::start(1440, 900, &[AWAKE, &microphone].concat()).await, carrier)
}

/// Presses all that the page has or comes to show. `expected` are some of those controls.
async fn press_all(browser: &Browser, expected: &[&str]) {
    browser.run(include_str!("controls.js"), vec![]).await;
    let mut presses = 0;
    while browser.ask("window.pressNext()").await == true {
        presses += 1;
        assert!(presses < 1_500, "no end: {}", browser.ask("crawl.last").await);
    }
    assert_eq!(browser.ask("crawl.errors").await, json!([]));
    let pressed = browser.ask("crawl.pressed.join('\\n')").await;
    for control in expected {
        assert!(pressed.as_str().is_some_and(|pressed| pressed.contains(control)), "{control} is not among {pressed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_desk_dials() {
    let (node, browser, _carrier) = start().await;
    desk(&browser, node.base(), node.agent(0)).await;
    crate::recipients::press(&browser, "Dial").await;
    browser.keys("[aria-label='Phone number']", &format!("+15550142{}", crate::support::ENTER)).await;
    browser.until("document.querySelector('[role=group][aria-label=Call]')").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_desk_and_the_chat_page() {
    let (node, browser, _carrier) = start().await;
    desk(&browser, node.base(), node.agent(0)).await;
    press_all(&browser, &["> Accept", "> End", "Dial > Dial", "New e-mail > Send", "> Transfer"]).await;
    chat(&browser, node.base()).await;
    press_all(&browser, &["> Send", "? > End"]).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_and_the_wall() {
    let (node, browser, _carrier) = start().await;
    browser.go(&format!("{}/wall/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until(LIVE).await;
    press_all(&browser, &[]).await;
    browser.go(&format!("{}/console/?lang=en#token={}", node.base(), node.admin())).await;
    browser.until("document.querySelector('[data-watch]')").await;
    press_all(&browser, &["> Reports", "people > Add", "queues > Save", "faq >", "> Audit"]).await;
    browser.end().await;
}
