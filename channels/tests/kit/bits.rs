//! Any one-bit change of a signed part is refused: under every profile of the product, and under drawn ones.

use crate::kit::rig::{Callback, Rig, message};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use proptest::prelude::*;
use tidegate_channels::kit::{BUILTIN, Refused, Verdict};

#[derive(Clone, Copy, Debug)]
enum Part {
    Body,
    /// Values of a form, decoded: two spellings of one value are one value, and it is the value that is signed.
    Fields,
    Header(&'static str),
    Parameter(&'static str),
}

/// What the provider signs, and the signature itself.
fn signed_parts(profile: &str) -> &'static [Part] {
    match profile {
        "feishu" => &[
            Part::Body,
            Part::Header("x-lark-request-timestamp"),
            Part::Header("x-lark-request-nonce"),
            Part::Header("x-lark-signature"),
        ],
        "dingtalk" => &[Part::Header("timestamp"), Part::Header("sign")],
        "douyin" => &[Part::Body, Part::Header("x-douyin-signature")],
        "weibo" => &[Part::Parameter("timestamp"), Part::Parameter("nonce"), Part::Parameter("signature")],
        "whatsapp" | "messenger" => &[Part::Body, Part::Header("x-hub-signature-256")],
        "telegram" => &[Part::Header("x-telegram-bot-api-secret-token")],
        "twilio" => &[Part::Fields, Part::Parameter("from"), Part::Header("x-twilio-signature")],
        "signed" => &[Part::Body, Part::Header("webhook-id"), Part::Header("webhook-timestamp"), Part::Header("webhook-signature")],
        other => panic!("say what {other} signs"),
    }
}

fn flip(bytes: &mut [u8], at: usize) {
    let bits = bytes.len() * 8;
    bytes[at % bits / 8] ^= 1 << (at % 8);
}

/// Nothing when the changed value cannot be written at all.
fn change(mut callback: Callback, part: Part, at: usize) -> Option<Callback> {
    let text = |text: &str| {
        let mut bytes = text.as_bytes().to_vec();
        flip(&mut bytes, at);
        String::from_utf8(bytes).ok()
    };
    match part {
        Part::Body => flip(&mut callback.body, at),
        Part::Header(name) => flip(&mut callback.headers.iter_mut().find(|(known, _)| known == name)?.1, at),
        Part::Parameter(name) => {
            let value = &mut callback.query.iter_mut().find(|(known, _)| known == name)?.1;
            *value = text(value)?;
        }
        Part::Fields => {
            let body = String::from_utf8(callback.body).ok()?;
            let decoded = |part: &str| percent_decode_str(&part.replace('+', " ")).decode_utf8_lossy().into_owned();
            let mut fields: Vec<String> = body.split(['&', '=']).map(decoded).collect();
            let chosen = at / 64 % fields.len();
            fields[chosen] = text(&fields[chosen])?;
            let encoded: Vec<String> = fields.iter().map(|part| utf8_percent_encode(part, NON_ALPHANUMERIC).to_string()).collect();
            callback.body = encoded.chunks(2).map(|pair| pair.join("=")).collect::<Vec<_>>().join("&").into_bytes();
        }
    }
    Some(callback)
}

/// A profile with any digest, writing, place and order of its parts.
fn drawn() -> impl Strategy<Value = String> {
    let digest = prop::sample::select(vec!["sha1", "sha256", "hmac-sha1", "hmac-sha256"]);
    let encoding = prop::sample::select(vec!["hex", "base64"]);
    let found_in = prop::sample::select(vec!["{header.X-Sign}", "{query.sign}"]);
    let prefix = prop::sample::select(vec!["", "v1=", "sha256="]);
    (digest, encoding, found_in, prefix, any::<bool>()).prop_map(|(digest, encoding, found_in, prefix, sorted)| {
        let (key, secret) = if digest.starts_with("hmac") { ("key = \"{secret.key}\"", "") } else { ("", "\"{secret.key}\", ") };
        format!(
            r#"
name = "drawn"
title = "Drawn"
secrets = ["key"]
[signature]
digest = "{digest}"
{key}
of = [{secret}"{{header.X-Time}}", "{{query.nonce}}", "{{body}}"]
sorted = {sorted}
encoding = "{encoding}"
found_in = "{found_in}"
prefix = "{prefix}"
[[event]]
id = ["{{json.id}}"]
customer = ["{{json.who}}"]
text = ["{{json.text}}"]
"#
        )
    })
}

proptest! {
    #[test]
    fn under_a_drawn_profile_too(
        profile in drawn(),
        text in "\\PC{1,40}",
        time in "[0-9]{1,12}",
        nonce in "[ -~]{1,12}",
        part in 0..4_usize,
        at in any::<usize>(),
    ) {
        let rig = Rig::of(&profile);
        let body = serde_json::json!({"id": "m-1", "who": "wang", "text": text}).to_string();
        let mut callback = Callback::post(body).header("X-Time", &time);
        callback.query.push(("nonce".to_owned(), nonce));
        let good = rig.sign(callback);
        let is_taken = matches!(rig.receive(&good), Ok(Verdict::Taken { .. }));
        prop_assert!(is_taken, "unchanged it is taken: {}", profile);
        let signature = if good.query.len() == 2 { Part::Parameter("sign") } else { Part::Header("x-sign") };
        let part = [Part::Body, Part::Header("X-Time"), Part::Parameter("nonce"), signature][part];
        if let Some(changed) = change(good, part, at) {
            prop_assert_eq!(rig.receive(&changed), Err(Refused::Unproved), "{:?} of {}", part, profile);
        }
    }

    #[test]
    fn of_a_signed_part_is_refused(part in any::<prop::sample::Index>(), at in any::<usize>()) {
        for (profile, _) in BUILTIN {
            let rig = Rig::new(profile);
            let mut callback = message(profile);
            if *profile == "twilio" {
                callback.query = vec![("from".to_owned(), "shop".to_owned())];
            }
            let good = rig.sign(callback);
            let is_taken = matches!(rig.receive(&good), Ok(Verdict::Taken { .. }));
            prop_assert!(is_taken, "{}: unchanged it is taken", profile);
            let part = *part.get(signed_parts(profile));
            let Some(changed) = change(good, part, at) else { continue };
            let refused = rig.receive(&changed).map_err(|refused| refused.status());
            prop_assert_eq!(refused, Err(401), "{}: {:?}", profile, part);
        }
    }
}
