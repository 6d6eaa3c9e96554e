//! Voice messages from WeChat. The mock speech service reads the words that stand in place of audio.

use super::{Shop, shop_site};
use crate::serve::configured::Site;
use crate::serve::wechat::{Platform, SECRETS, account, introduced};
use crate::serve::workplace::get;
use crate::support::node::Node;
use crate::support::sip::until;
use axum::http::StatusCode;
use axum::routing::post;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tidegate_channels::provider::event::conversation;
use tidegate_model::AccountId;
use tokio::sync::watch;

const HEADER: &str = "#!AMR\n";
/// The service fails on these words.
const NOISE: &str = "noise";

struct Setup {
    shop: Shop,
    platform: Platform,
    site: Site,
    requests: Arc<AtomicUsize>,
    /// The service answers only while this is true.
    is_answering: watch::Sender<bool>,
}

impl Setup {
    async fn new() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let speech = format!("speech = {{ url = 'http://{}/v1' }}", listener.local_addr().expect("bound"));
        let requests = Arc::new(AtomicUsize::new(0));
        let is_answering = watch::Sender::new(true);
        let counted = Arc::clone(&requests);
        let gate = is_answering.subscribe();
        let transcribe = async move |body: String| {
            counted.fetch_add(1, Ordering::Relaxed);
            let _or_over = gate.clone().wait_for(|is_open| *is_open).await.is_ok();
            let file = body.split_once(HEADER).filter(|(head, _)| head.contains("filename=\"speech.amr\""));
            let words = file.and_then(|(_, rest)| rest.lines().next()).filter(|words| *words != NOISE);
            words.map(|words| json!({ "text": words }).to_string()).ok_or(StatusCode::INTERNAL_SERVER_ERROR)
        };
        tokio::spawn(axum::serve(listener, axum::Router::new().route("/v1/audio/transcriptions", post(transcribe))).into_future());
        let shop = Shop::start("http");
        let platform = Platform::start(&[]);
        let site = shop_site(&shop, "", &(account(&platform) + &crate::voice::line(&speech, "")));
        for (name, text) in SECRETS {
            std::fs::write(site.path(name), text).expect("written");
        }
        Self { shop, platform, site, requests, is_answering }
    }

    async fn start(&self) -> Node {
        let node = self.site.start();
        introduced(&self.platform, &node).await;
        node
    }

    /// The node tells a file's type by its bytes.
    async fn speaks(&self, who: &str, words: &str) {
        assert!(self.platform.sends(who, format!("{HEADER}{words}\r\n{}", " ".repeat(16)).into_bytes()).await);
    }
}

fn rows(node: &Node, who: &str) -> Vec<Value> {
    let path = format!("~/conversations/{:032x}/messages?limit=1000", conversation(AccountId(20), who).0);
    let answer = crate::serve::workplace::ask(node, Site::ADMIN, "GET", &path, Value::Null);
    answer.json()["items"].as_array().cloned().unwrap_or_default()
}

/// Waits for a row in which a member contains a text.
fn row(node: &Node, who: &str, member: &str, part: &str) -> Value {
    until(part, || rows(node, who).into_iter().find(|row| row[member].as_str().is_some_and(|text| text.contains(part))))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voice_message_is_transcribed_once_over_a_restart_and_answered() {
    let setup = Setup::new().await;
    let node = setup.start().await;
    setup.is_answering.send_replace(false);
    setup.speaks("wang", "Where is my order?").await;
    until("a request", || (setup.requests.load(Ordering::Relaxed) == 1).then_some(()));
    node.kill();
    setup.is_answering.send_replace(true);

    let node = setup.start().await;
    row(&node, "wang", "text", "order number");
    let all = rows(&node, "wang");
    let voice = all.iter().find(|row| row["file"]["media_type"] == "audio/amr").expect("the original");
    let transcripts: Vec<_> =
        all.iter().filter(|row| row["event"] == "voice_transcript").map(|row| [&row["of"], &row["text"]]).collect();
    assert_eq!(transcripts, [[&voice["n"], &json!("Where is my order?")]]);
    assert_eq!(setup.requests.load(Ordering::Relaxed), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spoken_yes_confirms_no_write() {
    let setup = Setup::new().await;
    let node = setup.start().await;
    setup.speaks("wang", "I want a refund").await;
    row(&node, "wang", "text", "Which order");
    setup.speaks("wang", "X1001").await;
    row(&node, "wang", "text", "for order X1001?");
    setup.speaks("wang", "Confirm").await;
    row(&node, "wang", "text", "you did not confirm");
    until("its transcript", || {
        rows(&node, "wang").into_iter().find(|row| row["event"] == "voice_transcript" && row["text"] == "Confirm")
    });
    assert!(setup.shop.paid().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_hands_over_and_later_messages_are_transcribed_for_people() {
    let setup = Setup::new().await;
    let node = setup.start().await;
    setup.speaks("li", NOISE).await;
    assert_eq!(row(&node, "li", "event", "voice_transcript")["text"], "");
    assert_eq!(row(&node, "li", "item", "handed_over")["why"], "picture");

    setup.speaks("li", "The teapot is cracked").await;
    assert_eq!(row(&node, "li", "text", "teapot")["event"], "voice_transcript");
    let id = format!("{:032x}", conversation(AccountId(20), "li").0);
    assert_eq!(get(&node, Site::ADMIN, &format!("~/conversations/{id}"))["contact"]["state"], "waiting");
}
