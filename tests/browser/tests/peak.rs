//! The chat page at a peak: few requests, a node that refuses, and a peak plan's offer.

use crate::support::{AWAKE, ENTER, LIVE, chat, says, shown};
use crate::talk::{takes, waits};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tidegate_channels::client::DeskClient;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{self, Receiver, Sender};

/// The `/v1/` paths that the page has requested.
const REQUESTS: &str =
    "[...new Set(performance.getEntriesByType('resource').flatMap((one) => one.name.match(/\\/v1\\/[\\w/]+/) ?? []))].sort()";

/// What a relay does to the node behind it.
#[derive(Clone, Copy, PartialEq)]
enum Fault {
    /// It refuses a chat's socket, as an overloaded node does.
    Busy,
    /// It has a waiting line whose turn does not come.
    Line,
    /// It does not serve the Chinese texts.
    NoChinese,
}

/// A relay before a node: its address, its fault's switch, and the times at which a chat's socket was asked for.
async fn relay_before(node: &Node, fault: Fault) -> (String, Arc<AtomicBool>, Receiver<Instant>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let base = format!("http://{}", listener.local_addr().expect("its address"));
    let (is_on, (asked, times)) = (Arc::new(AtomicBool::new(true)), mpsc::channel(1_000));
    let (address, switch) = (node.address().to_owned(), Arc::clone(&is_on));
    tokio::spawn(async move {
        while let Ok((page, _)) = listener.accept().await {
            tokio::spawn(relay(page, address.clone(), fault, Arc::clone(&switch), asked.clone()));
        }
    });
    (base, is_on, times)
}

async fn relay(
    mut page: TcpStream,
    node: String,
    fault: Fault,
    is_on: Arc<AtomicBool>,
    asked: Sender<Instant>,
) -> std::io::Result<()> {
    let mut node = TcpStream::connect(node).await?;
    let (mut up, mut down) = (vec![0; 16_384], vec![0; 16_384]);
    loop {
        tokio::select! {
            read = page.read(&mut up) => {
                let request = &up[..read?];
                let is_socket = request.starts_with(b"GET /v1/web/ws?") && asked.try_send(Instant::now()).is_ok();
                match is_on.load(Ordering::SeqCst).then_some(fault) {
                    _ if request.is_empty() => return Ok(()),
                    Some(Fault::Busy) if is_socket => {
                        node.write_all(request).await?;
                        let head = node.read(&mut down).await?;
                        let error = br#"{"type":"error","problem":{"type":"/problems/busy","status":503,"retry_after_ms":2000}}"#;
                        page.write_all(&[&down[..head], &[0x81, error.len() as u8], error, &[0x88, 2, 0x03, 0xf5]].concat()).await?;
                        return tokio::io::copy(&mut page, &mut tokio::io::sink()).await.map(drop);
                    }
                    Some(Fault::Line) if request.starts_with(b"GET /v1/web/waiting_line?") => {
                        let body = r#"{"line":{"now_ms":5001,"turn_ms":5000,"head_start_ms":0}}"#;
                        let head = format!("HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: {}", body.len());
                        page.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await?;
                    }
                    Some(Fault::NoChinese) if request.starts_with(b"GET /console/zh.js") => {
                        page.write_all(b"HTTP/1.1 503 Busy\r\ncontent-length: 0\r\n\r\n").await?;
                    }
                    _ => node.write_all(request).await?,
                }
            }
            read = node.read(&mut down) => match read? {
                0 => return Ok(()),
                bytes => page.write_all(&down[..bytes]).await?,
            },
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chat_needs_one_socket_and_outlasts_a_refused_contact() {
    let node = Node::start().await;
    let mut agent = DeskClient::sign_in(node.base(), node.agent(0)).await.expect("signed in");
    agent.ready().await.expect("ready");
    let browser = Browser::start(800, 800, AWAKE).await;
    chat(&browser, node.base()).await;
    browser.until("document.querySelector('.chat-availability[data-state=online]')").await;
    let refuse = "const { send } = WebSocket.prototype;
        window.admit = () => (WebSocket.prototype.send = send);
        WebSocket.prototype.send = function (text) {
          const data = JSON.stringify({ type: 'busy', client_msg_id: JSON.parse(text).client_msg_id, retry_after_ms: 1000 });
          setTimeout(() => this.dispatchEvent(new MessageEvent('message', { data })));
        };";
    browser.run(refuse, vec![]).await;
    browser.keys("#field", &format!("Hello{ENTER}")).await;
    browser.until(&format!("{} && {}", says(".link", "We are very busy"), says("ol", "Hello"))).await;
    browser.run("admit()", vec![]).await;
    takes(&mut agent).await;
    let is_named = format!("{LIVE} && {}", says(".chat-availability", "Lin"));
    browser.until(&is_named).await;
    assert_eq!(browser.ask(REQUESTS).await, json!(["/v1/web/inbox", "/v1/web/waiting_line"]));

    browser.reload().await;
    browser.until(&is_named).await;
    assert_eq!(shown(&browser).await.into_iter().map(|(.., text)| text).collect::<Vec<_>>(), ["Hello"]);

    // The workplace stays in English until its Chinese texts come.
    let (base, has_no_chinese, _times) = relay_before(&node, Fault::NoChinese).await;
    browser.go(&format!("{base}/sign-in/?lang=zh")).await;
    browser.until(&format!("document.documentElement.lang === 'en' && {}", says("#language", "中文"))).await;
    has_no_chinese.store(false, Ordering::SeqCst);
    browser.press("#language").await;
    browser.until(&says("#language", "English")).await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_page_says_so_and_comes_back_after_the_named_delay() {
    let node = Node::start().await;
    let (base, is_busy, mut times) = relay_before(&node, Fault::Busy).await;
    let browser = Browser::start(800, 800, AWAKE).await;
    browser.go(&format!("{base}/chat/?inbox=shop&lang=en")).await;
    browser.until(&says(".link", "We are very busy")).await;
    browser.keys("#field", &format!("Hello{ENTER}")).await;
    browser.press("#language").await;
    browser.until(&says(".link", "稍后将自动重试")).await;
    is_busy.store(false, Ordering::SeqCst);
    browser.until(LIVE).await;
    browser.until("document.querySelector('main').dataset.stage === 'waiting'").await;
    let (first, second) = (times.try_recv().expect("a request"), times.try_recv().expect("another"));
    assert!(second - first >= Duration::from_secs(2), "it asked again after {:?}", second - first);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_waits_in_line_without_a_socket_keeps_their_text_and_does_not_wait_again() {
    let node = Node::start().await;
    let (base, has_line, mut sockets) = relay_before(&node, Fault::Line).await;
    let browser = Browser::start(800, 800, AWAKE).await;
    browser.go(&format!("{base}/chat/?inbox=shop&lang=en")).await;
    browser.until(&says(".link", "You are in line")).await;
    browser.keys("#field", &format!("Hello{ENTER}")).await;
    browser.reload().await;
    browser.until(&format!("{} && {}", says(".link", "You are in line"), says("ol", "Hello"))).await;
    assert!(sockets.try_recv().is_err());

    has_line.store(false, Ordering::SeqCst);
    let is_sent = format!("{LIVE} && document.querySelector('ol [data-n][data-kind=customer]')");
    browser.until(&is_sent).await;
    has_line.store(true, Ordering::SeqCst);
    browser.reload().await;
    browser.until(&is_sent).await;
    assert_eq!(shown(&browser).await.into_iter().map(|(.., text)| text).collect::<Vec<_>>(), ["Hello"]);
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customer_who_leaves_the_message_that_a_plan_asks_for_keeps_their_place() {
    let plan = "\n[[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'sales', wait_over = '0s', action = 'message' }]\n";
    let node = Node::with("127.0.0.1:0", CONFIG, &(patient() + plan), &[]).await;
    assert_eq!(node.say("POST", "/v1/tenants/1/peak-plans/rush/on", r#"{"lasts_s":600}"#).await["on"], true);
    waits(&node).await;
    let browser = Browser::start(800, 800, AWAKE).await;
    chat(&browser, node.base()).await;
    browser.keys("#field", &format!("Hello{ENTER}")).await;
    browser.until(&says("ol", "The wait is long. Leave a message")).await;
    browser.keys("#field", &format!("My parcel is late.{ENTER}")).await;
    browser.until(&says("[data-kind=callback_asked]", "You keep your place")).await;
    browser.end().await;
}
