//! What must not come in, line by line, at the door of an official account: each is answered with a bare status, and nothing of it
//! is an event. What is wrong inside the envelope is the matter of the crypto module's own tests.

use super::support::{Stand, sealed};
use crate::contract::every::SECRET;
use crate::contract::providers::{AES_KEY, ID, NOW_S, key};
use axum::http::{HeaderMap, Method};
use tidegate_channels::provider::Callback;
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::door::{Door, Knock, Mode, Refused};

const TEXT: &str = "<xml><FromUserName>o1</FromUserName><CreateTime>1409659813</CreateTime><MsgType>text</MsgType>\
                    <Content>你好</Content><MsgId>7</MsgId></xml>";

fn knock(mode: Mode, query: &str, body: &[u8]) -> Result<Knock, Refused> {
    let (headers, method) = (HeaderMap::new(), Method::POST);
    Door::new(vec![key()], mode).open(&Callback { method: &method, path: "/", query, headers: &headers, body, now_s: NOW_S })
}

#[track_caller]
fn refused(what: &str, mode: Mode, query: &str, body: &[u8], status: u16) {
    let refused = knock(mode, query, body).expect_err(what);
    assert_eq!(refused.status().as_u16(), status, "{what}: {refused}");
}

fn plain_query(at_s: u64) -> String {
    let at = at_s.to_string();
    format!("signature={}&timestamp={at}&nonce=n", key().sign(&at, "n"))
}

#[test]
fn what_is_good_comes_in() {
    let (query, body) = sealed(TEXT.as_bytes(), NOW_S);
    for (mode, query, body) in
        [(Mode::Safe, &query, &body), (Mode::Any, &query, &body), (Mode::Any, &plain_query(NOW_S), &TEXT.to_owned())]
    {
        let Ok(Knock::Push(fields)) = knock(mode, query, body.as_bytes()) else { panic!("refused") };
        assert_eq!(fields.get("Content"), Some("你好"));
    }
}

#[test]
fn signatures_that_do_not_fit() {
    let (query, body) = sealed(TEXT.as_bytes(), NOW_S);
    refused("no signature", Mode::Safe, "", body.as_bytes(), 403);
    refused("a wrong one", Mode::Safe, &query.replace("msg_signature=", "msg_signature=0"), body.as_bytes(), 403);
    refused("another nonce", Mode::Safe, &query.replace("nonce=n", "nonce=m"), body.as_bytes(), 403);
    let first = body.find("CDATA[").expect("the ciphertext") + "CDATA[".len();
    let mut altered = body.clone().into_bytes();
    altered[first] = if altered[first] == b'A' { b'B' } else { b'A' };
    refused("an altered content", Mode::Safe, &query, &altered, 403);
    refused("a parameter twice", Mode::Safe, &format!("{query}&nonce=n"), body.as_bytes(), 400);
    refused("a plain push, unsigned", Mode::Any, &format!("timestamp={NOW_S}&nonce=n&signature=0"), TEXT.as_bytes(), 403);
}

/// Whoever takes `encrypt_type` away asks for the weaker check.
#[test]
fn a_downgrade_to_plain() {
    refused("in safe mode", Mode::Safe, &plain_query(NOW_S), TEXT.as_bytes(), 403);
    let (query, body) = sealed(TEXT.as_bytes(), NOW_S);
    let compatible = body.replace("<xml>", "<xml><FromUserName>o1</FromUserName><Content>forged</Content>");
    let stripped = format!("{}&{}", plain_query(NOW_S), query.split('&').next_back().expect("msg_signature"));
    refused("where both forms are pushed", Mode::Any, &stripped, compatible.as_bytes(), 403);
    // And the plain copy beside an encrypted part is never read.
    let Ok(Knock::Push(fields)) = knock(Mode::Any, &query, compatible.as_bytes()) else { panic!("refused") };
    assert_eq!(fields.get("Content"), Some("你好"));
}

#[test]
fn for_somebody_else() {
    let other = Key::new(&format!("{SECRET}-token"), AES_KEY, "wx0000000000000000").expect("a key");
    let at = NOW_S.to_string();
    let envelope = other.seal([1; 16], &at, "n", TEXT.as_bytes());
    let query = format!("timestamp={at}&nonce=n&encrypt_type=aes&msg_signature={}", envelope.signature);
    let body = format!("<xml><Encrypt>{}</Encrypt></xml>", envelope.encrypt);
    refused("the same secrets, another account", Mode::Safe, &query, body.as_bytes(), 400);
    assert_ne!(ID, other.receiver());
}

#[test]
fn old_and_future_seconds() {
    for (at_s, comes_in) in [(NOW_S - 300, true), (NOW_S - 301, false), (NOW_S + 300, true), (NOW_S + 301, false), (0, false)] {
        let (query, body) = sealed(TEXT.as_bytes(), at_s);
        let knocked = knock(Mode::Safe, &query, body.as_bytes());
        assert_eq!(knocked.is_ok(), comes_in, "{at_s}: {knocked:?}");
    }
}

#[test]
fn bodies_that_are_none() {
    let inner = |bytes: &[u8]| sealed(bytes, NOW_S);
    let bomb = "<!DOCTYPE x [<!ENTITY a \"ha\"><!ENTITY b \"&a;&a;&a;&a;\">]><xml><Content>&b;</Content></xml>";
    for (what, bytes) in [
        ("no UTF-8", &b"<xml><Content>\xff\xfe</Content></xml>"[..]),
        ("an entity bomb", bomb.as_bytes()),
        ("an element twice", b"<xml><MsgId>1</MsgId><MsgId>2</MsgId></xml>"),
        ("half a record", b"<xml><MsgId>1"),
        ("nothing", b""),
    ] {
        let (query, body) = inner(bytes);
        refused(what, Mode::Safe, &query, body.as_bytes(), 400);
    }
    let (query, body) = inner(TEXT.as_bytes());
    let twice = body.replace("</xml>", "<Encrypt>QUJD</Encrypt></xml>");
    refused("two encrypted parts", Mode::Safe, &query, twice.as_bytes(), 400);
    refused("no encrypted part", Mode::Safe, &query, b"<xml><ToUserName>gh</ToUserName></xml>", 403);
}

/// A megabyte of text is refused by its length before any of it is read; the rim holds that limit for every account.
#[tokio::test]
async fn a_megabyte_of_cdata() {
    let stand = Stand::official(|_| {}).await;
    let body = format!("<xml><Content><![CDATA[{}]]></Content></xml>", "x".repeat(1 << 20));
    assert_eq!(stand.post("timestamp=1&nonce=1", body).await, 413);
    let at_limit = "x".repeat(64 << 10);
    assert_eq!(stand.post("timestamp=1&nonce=1", at_limit.clone()).await, 403, "read, and found old");
    assert_eq!(stand.post("timestamp=1&nonce=1", at_limit + "x").await, 413);
    assert_eq!(stand.port.accepted(), 0);
}
