//! A socket whose URL names the inbox: the session in its `hello`, its refusals and updates, and the admission of a new contact.

use crate::contract::support::{ACCOUNT, Raw, Stand, TENANT, stand, stand_with};
use crate::contract::web::{Ended, receive};
use futures_util::SinkExt;
use serde_json::{Value, json};
use std::time::Duration;
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::{Begin, ClientError, NewVisitor, WebClient};
use tidegate_model::port::CustomerGrant;
use tidegate_model::{ConversationId, CustomerId, Millis};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::Message;

fn shop() -> NewVisitor {
    NewVisitor { inbox: "shop".to_owned(), ..NewVisitor::default() }
}

async fn hello(stand: &Stand, inbox: &str, frame: Value) -> Raw {
    let mut socket = stand.socket(&format!("/v1/web/ws?inbox={inbox}")).await;
    socket.send(Message::text(frame.to_string())).await.expect("written");
    socket
}

async fn frame(socket: &mut Raw) -> Value {
    match receive(socket).await {
        Ended::Frame(frame) => frame,
        Ended::Close(code) => panic!("closed with {code}"),
    }
}

/// The problem of a refused socket, checked against its name and the close code.
async fn refusal(mut socket: Raw, slug: &str, code: u16) -> Value {
    let problem = frame(&mut socket).await["problem"].take();
    assert_eq!(problem["type"], format!("/problems/{slug}"), "{problem}");
    assert!(matches!(receive(&mut socket).await, Ended::Close(found) if found == code), "{slug}");
    problem
}

#[tokio::test]
async fn new_returning_and_signed_in_visitors_open_their_sessions_in_the_hello() {
    let stand = stand().await;
    let mut page = WebClient::open(&stand.base, &shop(), None).await.expect("a session");
    page.send_text("hello").await.expect("taken");
    assert_eq!(stand.session(page.visitor()).await.conversation, page.conversation());
    assert_eq!(stand.call(page.token(), "GET", "/v1/web/transcript", Vec::new()).await.0, 200);
    page.cut();
    page.resume().await.expect("the token is taken");
    assert_eq!(stand.handle.count("sessions_opened"), 2);

    let returning = NewVisitor { visitor: Some(page.visitor().to_owned()), ..shop() };
    let mut again = WebClient::open(&stand.base, &returning, Some(page.conversation())).await.expect("a session");
    assert_eq!(again.wait_for("customer").await.expect("the earlier message").text, "hello");

    let identity = sign_identity(&stand.site_keys, "bank", "customer-1", system_clock()() + 60).expect("signed");
    let mut socket = hello(&stand, "bank", json!({"type": "hello", "session": {"identity": identity}})).await;
    let (session, welcome) = (frame(&mut socket).await, frame(&mut socket).await);
    assert_eq!((&session["type"], &session["verified"], &session["visitor"]), (&json!("session"), &json!(true), &Value::Null));
    assert_eq!((&welcome["type"], &welcome["conversation"]), (&json!("welcome"), &session["conversation"]));
    let mut update = frame(&mut socket).await;
    while update["type"] == "item" {
        update = frame(&mut socket).await;
    }
    assert_eq!(update, json!({"type": "availability", "open": true, "staffed": true, "call": false}));
}

#[tokio::test]
async fn a_bad_hello_is_refused_by_name() {
    let stand = stand_with(|config| config.inboxes[1].origins.clear()).await;
    for (inbox, frame, slug) in [
        ("nowhere", json!({"type": "hello", "session": {}}), "unknown-inbox"),
        ("%ff", json!({"type": "hello", "session": {}}), "unknown-inbox"),
        ("bank", json!({"type": "hello", "session": {}}), "verified-only"),
        ("shop", json!({"type": "hello", "session": {"identity": "a.b.c"}}), "unauthorised"),
        ("shop", json!({"type": "hello", "token": "a.b.c"}), "unauthorised"),
        ("shop", json!({"type": "hello", "session": {"visitor": "short"}}), "bad-field"),
        ("shop", json!({"type": "hello", "session": {"inbox": "bank"}}), "unknown-field"),
        ("shop", json!({"type": "hello", "session": {}, "token": "a.b.c"}), "bad-field"),
        ("shop", json!({"type": "hello"}), "bad-field"),
        ("shop", json!({"type": "leave"}), "out-of-order"),
    ] {
        refusal(hello(&stand, inbox, frame).await, slug, 1008).await;
    }
    let mut request = format!("ws://{}/v1/web/ws?inbox=bank", stand.address).into_client_request().expect("a request");
    request.headers_mut().insert("origin", "https://shop.example".parse().expect("a value"));
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.expect("another inbox takes this origin");
    socket.send(Message::text(r#"{"type":"hello","session":{}}"#)).await.expect("written");
    refusal(socket, "foreign-origin", 1008).await;
    assert_eq!(stand.handle.count("sessions_opened"), 0);
    stand.wait_gauge("web_connections", 0).await;

    let stand = stand_with(|config| config.web.hello = Millis(30)).await;
    assert!(matches!(receive(&mut stand.socket("/v1/web/ws?inbox=shop").await).await, Ended::Close(1008)));
}

#[tokio::test]
async fn an_overloaded_or_full_node_names_the_delay_in_a_frame() {
    let stand = stand_with(|config| config.web.connections = 1).await;
    stand.port.refuse_admission(true);
    let socket = hello(&stand, "shop", json!({"type": "hello", "session": {}})).await;
    assert_eq!(refusal(socket, "busy", 1013).await["retry_after_ms"], 2_000);
    stand.port.refuse_admission(false);
    stand.wait_gauge("web_connections", 0).await;
    let _page = WebClient::open(&stand.base, &shop(), None).await.expect("a session");
    assert_eq!(refusal(stand.socket("/v1/web/ws?inbox=shop").await, "busy", 1013).await["retry_after_ms"], 5_000);
}

#[tokio::test]
async fn a_contact_is_charged_at_its_session_or_when_it_begins() {
    let life = Duration::from_secs(3_600);
    let stand = stand_with(|config| config.web.token = life).await;
    let token = |conversation: u128, age_s: u64| {
        let grant = CustomerGrant {
            tenant: TENANT,
            account: ACCOUNT,
            conversation: ConversationId(conversation),
            customer: CustomerId::NONE,
        };
        stand.authority.mint_customer(&grant, life.as_secs() - age_s).expect("a token")
    };
    let mut idle = WebClient::connect(&stand.base, &token(1, 60), 0).await.expect("a page");
    let mut fresh = WebClient::open(&stand.base, &shop(), None).await.expect("a session");
    stand.port.refuse_admission(true);
    fresh.begin(&Begin::default()).await.expect("its session was charged");
    let message = || br#"{"client_msg_id":"m","text":"hello"}"#.to_vec();
    assert_eq!(stand.call(&token(2, 0), "POST", "/v1/web/messages", message()).await.0, 200, "another node has just charged it");

    let (status, problem) = stand.call(&token(3, 60), "POST", "/v1/web/messages", message()).await;
    assert_eq!((status, &problem["retry_after_ms"]), (503, &json!(2_000)));
    let refused = idle.begin(&Begin::default()).await;
    assert!(matches!(refused, Err(ClientError::Busy { retry_after }) if retry_after == Duration::from_secs(2)), "{refused:?}");
    assert_eq!(idle.newest(), 0);
    stand.port.refuse_admission(false);
    while let Err(error) = idle.begin(&Begin::default()).await {
        assert!(matches!(error, ClientError::Busy { .. }), "{error}");
        // Paces: a refusal holds for a moment.
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    stand.port.refuse_admission(true);
    idle.send_text("hello").await.expect("its begin was charged");
}
