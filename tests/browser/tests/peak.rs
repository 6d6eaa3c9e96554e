//! The chat page at a peak: a node that refuses new sessions, and a peak plan's offer.

use crate::support::{AWAKE, ENTER, LIVE, chat, says};
use crate::talk::waits;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tidegate_browser::{Browser, CONFIG, Node, patient};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{self, Sender};

/// Passes a connection on to the node, but refuses a new session while `is_busy`, and tells when one was asked for.
async fn relay(mut page: TcpStream, node: String, is_busy: Arc<AtomicBool>, asked: Sender<Instant>) -> std::io::Result<()> {
    let mut node = TcpStream::connect(node).await?;
    let (mut up, mut down) = (vec![0; 16_384], vec![0; 16_384]);
    loop {
        tokio::select! {
            read = page.read(&mut up) => {
                let request = &up[..read?];
                let is_session = request.starts_with(b"POST /v1/web/sessions") && asked.try_send(Instant::now()).is_ok();
                if is_session && is_busy.load(Ordering::SeqCst) {
                    page.write_all(b"HTTP/1.1 503 Busy\r\nretry-after: 2\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").await?;
                    return tokio::io::copy(&mut page, &mut tokio::io::sink()).await.map(drop);
                } else if request.is_empty() {
                    return Ok(());
                }
                node.write_all(request).await?;
            }
            read = node.read(&mut down) => match read? {
                0 => return Ok(()),
                bytes => page.write_all(&down[..bytes]).await?,
            },
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_page_says_so_and_comes_back_after_the_named_delay() {
    let node = Node::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let base = format!("http://{}", listener.local_addr().expect("its address"));
    let (is_busy, (asked, mut times)) = (Arc::new(AtomicBool::new(true)), mpsc::channel(1_000));
    let (address, busy) = (node.address().to_owned(), Arc::clone(&is_busy));
    tokio::spawn(async move {
        while let Ok((page, _)) = listener.accept().await {
            tokio::spawn(relay(page, address.clone(), Arc::clone(&busy), asked.clone()));
        }
    });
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
