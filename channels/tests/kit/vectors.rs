//! Signatures that the providers themselves, or the makers of their libraries, publish.

use crate::kit::rig::{Callback, Rig};
use tidegate_channels::kit::{Profile, Verdict, builtin};

fn rig(profile: &str, name: &str, secret: &str, url: &str) -> Rig {
    let profile = Profile::parse(profile, builtin(profile).expect("a profile")).expect("a good one");
    let secrets: Vec<_> = profile
        .secrets()
        .iter()
        .map(|known| (known.clone(), vec![if known == name { secret } else { "other" }.to_owned()]))
        .collect();
    Rig::with(profile, &secrets, url)
}

/// open.weibo.com, "Messages api start": the example of the address's check.
#[test]
fn weibo() {
    let rig = rig("weibo", "app_secret", "xyz123xyz", "https://yoururl.example");
    let question = Callback::get(&[
        ("nonce", "57155157"),
        ("timestamp", "1397022061823"),
        ("echostr", "dnPdpTZz85"),
        ("signature", "90e4c22c90a58f26526c2dd5b6c56c8822edeaa1"),
    ]);
    let Ok(Verdict::Answered(answer)) = rig.receive_at(&question, 1_397_022_061) else { panic!("answered") };
    assert_eq!(answer.body, b"dnPdpTZz85");
}

/// The test data of Twilio's own libraries: once in its documentation's example, once with a field that stands twice.
#[test]
fn twilio() {
    let rig = rig("twilio", "auth_token", "12345", "https://mycompany.com/myapp.php");
    for (body, signature) in [
        (
            "CallSid=CA1234567890ABCDE&Digits=1234&From=%2B14158675309&To=%2B18005551212&Caller=%2B14158675309",
            "RSOYDt4T1cUTdK1PDd93/VVr8B8=",
        ),
        ("Sid=CA123&SidAccount=AC123&Digits=5678&Digits=1234", "IK+Dwps556ElfBT0I3Rgjkr1wJU="),
    ] {
        let mut callback = Callback::post(body).header("X-Twilio-Signature", signature);
        callback.query = vec![("foo".to_owned(), "1".to_owned()), ("bar".to_owned(), "2".to_owned())];
        assert!(matches!(rig.receive(&callback), Ok(Verdict::Taken { .. })), "{body}");
    }
}

/// The scheme of X-Hub-Signature-256, as GitHub documents it with an example; WhatsApp and Messenger sign alike and publish none.
#[test]
fn hub_signature() {
    let text = r#"
        name = "hub"
        title = "Hub"
        secrets = ["secret"]
        [signature]
        digest = "hmac-sha256"
        key = "{secret.secret}"
        of = ["{body}"]
        encoding = "hex"
        found_in = "{header.X-Hub-Signature-256}"
        prefix = "sha256="
        [[event]]
        id = ["{body}"]
        customer = ["{body}"]
        text = ["{body}"]
    "#
    .replace("title", "body = \"form\"\n        title");
    let profile = Profile::parse("hub", &text).unwrap_or_else(|faults| panic!("{faults}"));
    let secrets = [("secret".to_owned(), vec!["It's a Secret to Everybody".to_owned()])];
    let rig = Rig::with(profile, &secrets, "https://a.example");
    let signature = "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17";
    let callback = Callback::post("Hello, World!").header("x-hub-signature-256", signature);
    assert!(matches!(rig.receive(&callback), Ok(Verdict::Taken { .. })));
}

/// standard-webhooks, `spec/standard-webhooks.md`.
#[test]
fn standard_webhooks() {
    let rig = rig("signed", "signing_key", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "https://a.example");
    let callback = Callback::post(r#"{"test": 2432232314}"#)
        .header("webhook-id", "msg_p5jXN8AQM9LWM0D4loKWxJek")
        .header("webhook-timestamp", "1614265330");
    let good = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
    for signature in [good.to_owned(), format!("v1,AAAA {good}"), format!("v2,x v1a,y {good} v1,z")] {
        let signed = callback.clone().header("webhook-signature", &signature);
        assert!(matches!(rig.receive_at(&signed, 1_614_265_330), Ok(Verdict::Taken { .. })), "{signature}");
    }
}

/// Neither publishes an example: these are by `openssl dgst`, of the texts that their documents describe.
#[test]
fn dingtalk_and_douyin() {
    let at = Callback::post("{}").header("timestamp", "1760000000000");
    let cases = [
        (
            rig("dingtalk", "app_secret", "this is a secret", "https://a.example"),
            at,
            "sign",
            "tp1lFa6nPVpM40xu0CNFlJfD3dYD8jmaxQg9MMhuMGw=",
        ),
        (
            rig("douyin", "client_secret", "douyin-secret", "https://a.example"),
            Callback::post(r#"{"event":"other"}"#),
            "x-douyin-signature",
            "ce0811e76c77bd9896cd911dd6e672b9402f79f1",
        ),
    ];
    for (rig, callback, header, signature) in cases {
        assert!(rig.receive(&callback.clone().header(header, signature)).is_ok(), "{header}");
        assert!(rig.receive(&callback.header(header, &format!("00{}", &signature[2..]))).is_err(), "{header}");
    }
}
