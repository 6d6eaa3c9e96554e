//! Libraries that others wrote for the providers and this kit agree on random callbacks: what one signs or encrypts, the other takes.
//!
//! Driven as a program: `./verify` installs the libraries and names their Python in `TIDEGATE_WEBHOOK_SDKS`; SKIPPED without it.

use crate::kit::rig::{Callback, NOW_S, Rig, feishu_seal, message, secret};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use tidegate_channels::kit::{Said, Verdict};

const PROGRAM: &str = include_str!("foreign.py");

struct Foreign {
    child: Child,
    answers: BufReader<std::process::ChildStdout>,
}

impl Foreign {
    fn start() -> Option<Self> {
        let Some(python) = std::env::var_os("TIDEGATE_WEBHOOK_SDKS").filter(|path| std::path::Path::new(path).exists()) else {
            println!("SKIPPED: TIDEGATE_WEBHOOK_SDKS names no Python with the providers' libraries; ./verify tools installs them");
            return None;
        };
        let mut child = Command::new(python)
            .args(["-c", PROGRAM])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let answers = BufReader::new(child.stdout.take().expect("piped"));
        Some(Self { child, answers })
    }

    fn ask(&mut self, question: &serde_json::Value) -> String {
        writeln!(self.child.stdin.as_mut().expect("piped"), "{question}").expect("asked");
        let mut line = String::new();
        self.answers.read_line(&mut line).expect("answered");
        line.trim_end().to_owned()
    }
}

impl Drop for Foreign {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        let _ended = self.child.wait();
    }
}

fn value(callback: &Callback, name: &str) -> String {
    let found = callback.headers.iter().find(|(known, _)| known == name);
    String::from_utf8(found.expect("the header").1.clone()).expect("text")
}

fn takes(rig: &Rig, callback: &Callback, text: &str) -> bool {
    matches!(rig.receive(callback), Ok(Verdict::Taken { events, .. }) if events.iter().any(|event| event.said == Said::Text(text.to_owned())))
}

#[test]
#[ignore = "needs a peer"]
fn libraries_of_the_providers_agree() {
    let Some(mut foreign) = Foreign::start() else { return };
    let rounds = if std::env::var_os("TIDEGATE_NIGHTLY").is_some_and(|v| v == "1") { 10_000 } else { 200 };
    let (twilio, whatsapp, signed, feishu) = (Rig::new("twilio"), Rig::new("whatsapp"), Rig::new("signed"), Rig::new("feishu"));
    let letters: Vec<char> = "aZ09 +&=%~*-_.!'()/?#\"\\{}你好👩‍👧é".chars().collect();
    let mut random = 618_u64;
    for round in 0..rounds {
        let text: String = (0..1 + round % 40)
            .map(|_| {
                random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                letters[(random >> 33) as usize % letters.len()]
            })
            .collect();
        let json = serde_json::Value::from(text.as_str());

        let fields = serde_json::json!({"MessageSid": format!("SM{round}"), "From": "+8613800138000", "To": "42", "Body": text});
        let answer = foreign.ask(&serde_json::json!({
            "ask": "twilio", "secret": secret("auth_token"), "url": "https://callbacks.example/v1/callbacks/test", "fields": fields,
        }));
        let (signature, body) = answer.split_once(' ').expect("two words");
        assert!(takes(&twilio, &Callback::post(body).header("x-twilio-signature", signature), &text), "Twilio: {text:?}");

        let body = format!(
            r#"{{"entry":[{{"changes":[{{"value":{{"metadata":{{"phone_number_id":"42"}},"messages":[{{"from":"w","id":"{round}","type":"text","text":{{"body":{json}}}}}]}}}}]}}]}}"#
        );
        let callback = whatsapp.sign(Callback::post(body.clone()));
        assert!(takes(&whatsapp, &callback, &text), "WhatsApp: {text:?}");
        let question = |signature: &str| serde_json::json!({"ask": "whatsapp", "secret": secret("app_secret"), "body": STANDARD.encode(&body), "signature": signature});
        assert_eq!(foreign.ask(&question(&value(&callback, "x-hub-signature-256"))), "True", "WhatsApp: {text:?}");
        assert_eq!(foreign.ask(&question("sha256=00")), "False");

        let body = format!(r#"{{"customer":"w","text":{json}}}"#);
        let signature = foreign.ask(&serde_json::json!({
            "ask": "signed", "secret": secret("signing_key"), "id": format!("m{round}"), "time": NOW_S, "body": body,
        }));
        let callback = Callback::post(body)
            .header("webhook-id", &format!("m{round}"))
            .header("webhook-timestamp", &NOW_S.to_string())
            .header("webhook-signature", &signature);
        assert!(takes(&signed, &callback, &text), "Standard Webhooks: {text:?}");

        let sealed = feishu_seal(&format!(r#"{{"text":{json}}}"#));
        let mut callback = message("feishu");
        callback.body = sealed.clone().into_bytes();
        let callback = feishu.sign(callback);
        let answer = foreign.ask(&serde_json::json!({
            "ask": "feishu", "secret": secret("encrypt_key"), "body": sealed, "time": value(&callback, "x-lark-request-timestamp"),
            "nonce": value(&callback, "x-lark-request-nonce"), "signature": value(&callback, "x-lark-signature"),
        }));
        let read: serde_json::Value = serde_json::from_str(&answer).expect("JSON");
        assert_eq!(read["text"], json, "Feishu");
    }
}
