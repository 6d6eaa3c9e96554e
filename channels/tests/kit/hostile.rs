//! Bad input, each line of the list a test: who cannot prove himself learns nothing, and who can breaks nothing.

use crate::kit::rig::{Callback, NOW_S, Rig, feishu_seal, message, secret};
use tidegate_channels::kit::machine::{EVENT_TEXT_BYTES_MAX, EVENTS_MAX, ID_BYTES_MAX};
use tidegate_channels::kit::{BUILTIN, Profile, Refused, Verdict, builtin};

fn all(check: impl Fn(&str, &Rig, Callback)) {
    for (profile, _) in BUILTIN {
        let rig = Rig::new(profile);
        let good = rig.sign(message(profile));
        check(profile, &rig, good);
    }
}

fn is_taken(rig: &Rig, callback: &Callback) -> bool {
    matches!(rig.receive(callback), Ok(Verdict::Taken { .. }))
}

#[test]
fn no_signature_and_no_secret() {
    all(|profile, rig, _| assert_eq!(rig.receive(&message(profile)), Err(Refused::Unproved), "{profile}"));
}

#[test]
fn headers_in_any_case() {
    all(|profile, rig, mut good| {
        good.headers.iter_mut().for_each(|(name, _)| *name = name.to_ascii_uppercase());
        assert!(is_taken(rig, &good), "{profile}");
    });
}

#[test]
fn a_proof_that_stands_twice() {
    all(|profile, rig, mut good| {
        match good.headers.last().cloned() {
            Some(last) => good.headers.push(last),
            None => good.query.extend(good.query.last().cloned()),
        }
        assert_eq!(rig.receive(&good), Err(Refused::Unproved), "{profile}");
    });
}

#[test]
fn a_packed_body() {
    all(|profile, rig, good| {
        assert_eq!(rig.receive(&good.clone().header("content-encoding", "gzip")), Err(Refused::Packed), "{profile}");
        assert!(is_taken(rig, &good.header("content-encoding", "identity")), "{profile}");
    });
}

/// The same JSON in other bytes: the raw ones are signed.
#[test]
fn a_body_that_was_written_anew() {
    for profile in ["feishu", "douyin", "whatsapp", "messenger", "signed"] {
        let rig = Rig::new(profile);
        let mut good = rig.sign(message(profile));
        good.body.push(b'\n');
        assert_eq!(rig.receive(&good), Err(Refused::Unproved), "{profile}");
    }
}

#[test]
fn a_secret_that_is_being_replaced() {
    for (name, text) in BUILTIN {
        let read = || Profile::parse(name, text).expect("a profile");
        let key = |name: &str, newest: &str| match name {
            // A key of Standard Webhooks is Base64.
            "signing_key" if newest == "new" => vec!["whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA".to_owned(), secret(name)],
            _ if newest == "new" => vec![format!("{name}-new"), secret(name)],
            _ => vec![secret(name)],
        };
        let account = |newest: &str| {
            let profile = read();
            let secrets: Vec<_> = profile.secrets().iter().map(|name| (name.clone(), key(name, newest))).collect();
            Rig::with(profile, &secrets, "https://callbacks.example/v1/callbacks/test")
        };
        let (before, during) = (account("old"), account("new"));
        assert!(is_taken(&during, &before.sign(message(name))), "{name}: the old one is still good");
        if *name != "feishu" && *name != "telegram" {
            let new = during.sign(message(name));
            assert!(is_taken(&during, &new), "{name}: the new one is good already");
            assert_eq!(before.receive(&new), Err(Refused::Unproved), "{name}: and unknown to who has the old one");
        }
    }
}

#[test]
fn old_and_early_callbacks_and_their_repetitions() {
    for (profile, past_s, ahead_s) in
        [("feishu", 28_800, 300), ("dingtalk", 3_600, 3_600), ("weibo", 300, 300), ("signed", 300, 300)]
    {
        let rig = Rig::new(profile);
        let good = rig.sign(message(profile));
        let first = rig.receive(&good);
        for now_s in [NOW_S - ahead_s, NOW_S, NOW_S + past_s] {
            assert_eq!(rig.receive_at(&good, now_s), first, "{profile}: a repetition is the same event and the same answer");
        }
        for now_s in [NOW_S - ahead_s - 1, NOW_S + past_s + 1, NOW_S + 10 * past_s, 0, u64::MAX] {
            assert_eq!(rig.receive_at(&good, now_s), Err(Refused::Stale), "{profile} at {now_s}");
        }
    }
}

#[test]
fn bodies_that_cannot_be_read() {
    let rig = Rig::new("douyin");
    let body = |body: &[u8]| rig.receive(&rig.sign(Callback::post(body)));
    let deep = [b"[".repeat(100_000), b"]".repeat(100_000)].concat();
    for bad in [b"{".as_slice(), b"\xff\xfe", b"{\"a\":1,\"a\":2}", b"null null", b"<xml/>", &deep] {
        assert_eq!(body(bad), Err(Refused::Body), "{:?}", String::from_utf8_lossy(&bad[..bad.len().min(20)]));
    }
    for harmless in [b"{}".as_slice(), b"[]", b"null", b"7", br#"{"event":["im_receive_msg"]}"#] {
        assert!(matches!(body(harmless), Ok(Verdict::Taken { events, .. }) if events.is_empty()));
    }
}

/// Encrypted by somebody who knows no key, or damaged: one answer, so that nobody can ask about paddings.
#[test]
fn ciphertexts_of_strangers() {
    let rig = Rig::new("feishu");
    let stamped = |body: String| Callback::post(body).header("x-lark-request-timestamp", "1").header("x-lark-request-nonce", "n");
    let good = feishu_seal("{}");
    let text = good.strip_prefix(r#"{"encrypt":""#).and_then(|rest| rest.strip_suffix(r#""}"#)).expect("its form");
    for inner in ["", "AAAA", "!", &text[4..], &"A".repeat(64), &text.replace(&text[24..28], "AAAA")] {
        let callback = stamped(format!(r#"{{"encrypt":"{inner}"}}"#));
        assert_eq!(rig.receive(&callback), Err(Refused::Unproved), "{inner}");
        assert_eq!(rig.receive_at(&rig.sign(callback), 1), Err(Refused::Body), "signed, so that it is the provider's own fault");
    }
    let twice = format!(r#"{{"encrypt":"{text}","encrypt":"{text}"}}"#);
    assert_eq!(rig.receive(&stamped(twice)), Err(Refused::Unproved));
}

#[test]
fn limits_of_an_event() {
    let rig = Rig::new("signed");
    let receive = |who: usize, text: usize| {
        let body = format!(r#"{{"customer":"{}","text":"{}"}}"#, "w".repeat(who), "t".repeat(text));
        let callback = Callback::post(body).header("webhook-id", "m").header("webhook-timestamp", &NOW_S.to_string());
        rig.receive(&rig.sign(callback)).map(|_| ())
    };
    assert_eq!(receive(ID_BYTES_MAX, EVENT_TEXT_BYTES_MAX), Ok(()));
    for (who, text) in
        [(0, 1), (ID_BYTES_MAX + 1, 1), (10 * ID_BYTES_MAX, 1), (1, EVENT_TEXT_BYTES_MAX + 1), (1, 10 * EVENT_TEXT_BYTES_MAX)]
    {
        assert_eq!(receive(who, text), Err(Refused::Event), "{who} and {text} bytes");
    }
}

#[test]
fn limits_of_a_callback() {
    let rig = Rig::new("messenger");
    let receive = |events: usize| {
        let one = r#"{"sender":{"id":"w"},"recipient":{"id":"42"},"message":{"mid":"m","text":"t"}}"#;
        let body = format!(r#"{{"entry":[{{"messaging":[{}]}}]}}"#, vec![one; events].join(","));
        match rig.receive(&rig.sign(Callback::post(body))) {
            Ok(Verdict::Taken { events, .. }) => Ok(events.len()),
            Ok(other) => panic!("{other:?}"),
            Err(refused) => Err(refused),
        }
    };
    assert_eq!(receive(EVENTS_MAX), Ok(EVENTS_MAX));
    assert_eq!(receive(EVENTS_MAX + 1), Err(Refused::TooMany));
    assert_eq!(receive(10 * EVENTS_MAX), Err(Refused::TooMany));
}

/// Nothing that prints holds a secret.
#[test]
fn secrets_are_not_printed() {
    for (name, _) in BUILTIN {
        let rig = Rig::new(name);
        let shown = format!("{:?}", rig.machine);
        assert!(!shown.contains("of-the-tests") && !shown.contains("whsec_"), "{name}: {shown}");
    }
    assert!(builtin("nobody").is_none());
}
