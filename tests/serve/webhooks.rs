//! A further channel is a file: the guide's profile for a maker of parcel lockers, its text taken from the guide, on the real binary.
//!
//! The provider is an HTTP server of this test. It signs by its documentation and not by our code, and sees only what is sent to it.

use crate::serve::talk::{soon, take};
use crate::support::node::{Node, PATIENCE, Serve};
use axum::http::HeaderMap;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};
use sha2::Sha256;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_channels::client::{DeskClient, DeskEvent};
use tidegate_channels::provider::http::Caller;
use tokio::sync::mpsc;
use tokio::time::timeout;

const GUIDE: &str = include_str!("../../docs/guides/channels/webhooks.md");
const KEYS: &str = "the-new-key\nthe-old-key\n";

/// The provider's API: what it was asked, in order.
pub async fn provider() -> (String, mpsc::Receiver<(String, Value)>) {
    let (seen, calls) = mpsc::channel(16);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let api = format!("http://{}", listener.local_addr().expect("an address"));
    let messages = axum::routing::post(async move |headers: HeaderMap, axum::Json(body): axum::Json<Value>| {
        let key = headers.get("x-key").and_then(|key| key.to_str().ok()).unwrap_or_default().to_owned();
        seen.try_send((key, body)).expect("the test listens");
        axum::Json(json!({"done": true}))
    });
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().route("/messages", messages)).await });
    (api, calls)
}

/// The example node with the guide's profile and an account under it.
pub fn configured(dir: &Path, api: &str) {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/serve");
    std::fs::copy(example.join("policy.toml"), dir.join("policy.toml")).expect("copied");
    let text = std::fs::read_to_string(example.join("tidegate.toml")).expect("the example");
    let account = format!(
        "\n[[tenant.channel]]\nname = \"lockers\"\naccount = 5\nprofile = \"lockers.toml\"\nsettings = {{ api = \"{api}\" }}\n\
         secret_files = {{ key = \"key\" }}\n"
    );
    std::fs::write(dir.join("tidegate.toml"), text + &account).expect("written");
    let from = GUIDE.find("name = \"lockers\"").expect("the guide's profile");
    let profile = GUIDE[from..].split("```").next().expect("it ends");
    std::fs::write(dir.join("lockers.toml"), profile).expect("written");
    std::fs::write(dir.join("key"), KEYS).expect("written");
}

fn node(dir: &Path, listen: &str) -> Node {
    Serve::at(&dir.join("data"), listen).arg("--config").arg(dir.join("tidegate.toml")).start()
}

/// A callback as the provider documents it: status and body of the answer.
pub async fn call(node: &str, key: &str, body: &str) -> (u16, String) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
    let mac = Hmac::<Sha256>::new_from_slice(key.as_bytes()).expect("any key").chain_update(format!("{now}.{body}"));
    let sign = data_encoding::HEXLOWER.encode(&mac.finalize().into_bytes());
    let request = axum::http::Request::post(format!("http://{node}/v1/callbacks/lockers"));
    let request = request.header("X-Box-Time", now).header("X-Box-Sign", sign).body(body.to_owned().into()).expect("a request");
    let answer = Caller::new(PATIENCE).call(request, 4_096).await.expect("an answer");
    (answer.status.as_u16(), String::from_utf8_lossy(&answer.body).into_owned())
}

fn message(id: &str, text: &str) -> String {
    json!({"event": "message", "id": id, "user": {"phone": "13800138000", "nick": "王"}, "body": text}).to_string()
}

/// The next text of the customer at the desk.
async fn heard(desk: &mut DeskClient) -> String {
    loop {
        match soon("an item", desk.next_event()).await {
            DeskEvent::Item(item) if item.kind == "customer" => return item.text,
            _ => {}
        }
    }
}

#[tokio::test]
async fn a_signed_webhook_reaches_a_desk_and_the_answer_goes_out() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (api, mut calls) = provider().await;
    configured(dir.path(), &api);
    let first = node(dir.path(), &tidegate_harness::lease_address());
    let address = first.address();
    let ok = (200, "ok".to_owned());

    // The provider asks whether the address is ours, and a stranger gets no word.
    assert_eq!(call(&address, "the-new-key", r#"{"event":"hello","word":"sesame"}"#).await, (200, "sesame".to_owned()));
    assert_eq!(call(&address, "a-guess", &message("m-0", "x")).await, (401, String::new()));

    let mut desk = first.desk("Lin").await;
    assert_eq!(call(&address, "the-new-key", &message("m-1", "柜门打不开")).await, ok);
    let claim = take(&mut desk).await;
    assert_eq!(heard(&mut desk).await, "柜门打不开");
    soon("the answer", desk.send_text(&claim.claim, "马上给您开门")).await;
    let came = async |calls: &mut mpsc::Receiver<_>| timeout(PATIENCE, calls.recv()).await.expect("in time").expect("a call");
    let said = |text: &str| ("the-new-key".to_owned(), json!({"phone": "13800138000", "text": text}));
    assert_eq!(came(&mut calls).await, said("马上给您开门"));

    // The provider did not hear our yes, and the node died: told again under the key that is being replaced, it is one message.
    first.kill();
    let second = node(dir.path(), &address);
    assert_eq!(call(&address, "the-old-key", &message("m-1", "柜门打不开")).await, ok);
    assert_eq!(call(&address, "the-old-key", &message("m-2", "开了，谢谢")).await, ok);
    soon("the desk again", desk.resume()).await;
    assert_eq!(heard(&mut desk).await, "开了，谢谢");
    soon("the answer", desk.send_text(&claim.claim, "不客气")).await;
    assert_eq!(came(&mut calls).await, said("不客气"));
    let (status, said) = second.terminate();
    assert_eq!(status.code(), Some(0), "{said}");
    assert!(!said.contains("-key") && !said.contains("柜门"), "{said}");
    assert!(calls.try_recv().is_err(), "nothing was said twice");
}
