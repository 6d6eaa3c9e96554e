//! The guide's profile from nothing does what its provider's documentation says, signed by its shell's own arithmetic.

use crate::kit::rig::{Callback, NOW_S, Rig, secret};
use axum::http::HeaderMap;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use tidegate_channels::kit::{Means, Outcome, Outgoing, Profile, Refused, Said, Verdict};

const GUIDE: &str = include_str!("../../../docs/guides/channels/webhooks.md");

/// The code block that begins with this line.
fn block(first: &str) -> &'static str {
    let from = GUIDE.find(first).unwrap_or_else(|| panic!("{first} begins no block of the guide"));
    let rest = &GUIDE[from..];
    &rest[..rest.find("```").expect("the block ends")]
}

/// As the provider of the guide signs, without the kit's help.
fn signed(body: &str) -> Callback {
    let now = NOW_S.to_string();
    let mac = Hmac::<Sha256>::new_from_slice(secret("key").as_bytes()).expect("any key");
    let tag = mac.chain_update(format!("{now}.{body}")).finalize().into_bytes();
    let sign = data_encoding::HEXLOWER.encode(&tag);
    Callback::post(body).header("X-Box-Time", &now).header("X-Box-Sign", &sign)
}

#[test]
fn the_profile_from_nothing_is_the_channel_that_the_guide_describes() {
    let text = block("name = \"lockers\"");
    let rig = Rig::of(text);
    let shell = block("now=$(date +%s)");
    let body = shell.split_once("body='").and_then(|(_, rest)| rest.split_once('\'')).expect("the shell has a body").0;

    let Ok(Verdict::Taken { events, answer, .. }) = rig.receive(&signed(body)) else { panic!("taken") };
    assert_eq!(answer.body, b"ok");
    let [event] = events.as_slice() else { panic!("one event") };
    assert_eq!((event.id.as_str(), event.customer.as_str(), event.name.as_deref()), ("m-1", "13800138000", Some("王")));
    assert_eq!(event.said, Said::Text("柜门打不开".to_owned()));
    assert_eq!(rig.receive(&Callback::post(body)), Err(Refused::Unproved));

    let Ok(Verdict::Answered(answer)) = rig.receive(&signed(r#"{"event":"hello","word":"sesame"}"#)) else { panic!("answered") };
    assert_eq!(answer.body, b"sesame");

    let call =
        rig.machine.call(&Outgoing { customer: "13800138000", kept: &[], text: "马上到", id: "1", token: "" }).expect("a call");
    assert_eq!(call.url, "http://provider.example/messages");
    assert_eq!(String::from_utf8_lossy(&call.body), r#"{"phone":"13800138000","text":"马上到"}"#);
    let judge = |body: &str| rig.machine.judge(200, &HeaderMap::new(), body.as_bytes());
    assert_eq!(judge(r#"{"done": true}"#), Outcome::Sent);
    assert_eq!(judge(r#"{"error": 17}"#), Outcome::Not { means: Means::Recipient, after_ms: 0 });

    let mistake = text.replace("{secret.key}\"\nof", "{secret.kay}\"\nof");
    let faults = Profile::parse("lockers.toml", &mistake).expect_err("a mistake").to_string();
    assert_eq!(faults.lines().next(), block("lockers.toml:").lines().next());
}
