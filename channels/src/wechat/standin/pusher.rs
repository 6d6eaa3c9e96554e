//! Pushes of the stand-in: signed, encrypted, tried three times within five seconds each, and sometimes repeated or overtaken.
//!
//! An acknowledgement is `success` or an empty body with status 200; anything else is tried again, and after the third try the
//! customer's phone shows that the service is not there, as the real one does. Mischief comes from one seeded stream, so that a
//! run can be repeated.

use super::{Kind, Mode, Standin, Told};
use crate::provider::http::{Answered, Caller};
use crate::wechat::crypto::Envelope;
use axum::http::{Method, Request, header};
use http_body_util::Full;
use hyper::body::Bytes;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long one try waits for its acknowledgement.
pub const TRY_TIME: Duration = Duration::from_secs(5);
/// Tries of one push.
pub const TRIES: u32 = 3;
/// An overtaken push waits so long.
const OVERTAKEN: Duration = Duration::from_millis(120);
const ANSWER_BYTES_MAX: usize = 4_096;

/// What is pushed, before it is written as XML or JSON.
#[derive(Clone, PartialEq, Debug)]
pub struct Record(pub Vec<(&'static str, Value)>);

/// A record as the account wants it.
fn written(record: &Record, as_json: bool) -> String {
    if as_json {
        return Value::Object(record.0.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect()).to_string();
    }
    let mut xml = String::from("<xml>");
    for (name, value) in &record.0 {
        match value {
            // As WeChat writes it: a `]]>` inside the text is not escaped.
            Value::String(text) => xml.push_str(&format!("<{name}><![CDATA[{text}]]></{name}>")),
            other => xml.push_str(&format!("<{name}>{other}</{name}>")),
        }
    }
    xml.push_str("</xml>");
    xml
}

impl Standin {
    /// Asks whether the address is the account's, as the console does when it is entered.
    ///
    /// # Errors
    /// What came instead of the answer.
    pub async fn check_address(&self) -> Result<(), String> {
        let echo = "5927782489442352469";
        let (timestamp, nonce) = self.signed_now();
        let (signature, name, echostr) = match self.config.kind {
            Kind::Official => (self.config.key.sign(&timestamp, &nonce), "signature", echo.to_owned()),
            Kind::Kefu => {
                let Envelope { encrypt, signature } = self.config.key.seal(self.random(), &timestamp, &nonce, echo.as_bytes());
                (signature, "msg_signature", encrypt)
            }
        };
        let echostr = utf8_percent_encode(&echostr, NON_ALPHANUMERIC);
        let url = format!("{}?{name}={signature}&timestamp={timestamp}&nonce={nonce}&echostr={echostr}", self.callback());
        let answered = self.caller.call(request(Method::GET, &url, "", "")?, ANSWER_BYTES_MAX).await.map_err(|e| e.to_string())?;
        if answered.status.is_success() && answered.body == echo.as_bytes() {
            return Ok(());
        }
        Err(format!("the callback URL did not echo the challenge: HTTP {}, {} bytes", answered.status, answered.body.len()))
    }

    /// Pushes a record until it is acknowledged, with the mischief of this run; true when it was.
    pub async fn push(self: &Arc<Self>, from: &str, record: Record) -> bool {
        let (repeated, overtaken) = {
            let mut chance = self.chance.lock();
            (chance.percent(self.config.duplicates), chance.percent(self.config.reorder))
        };
        if overtaken {
            sleep(OVERTAKEN).await;
        }
        let taken = self.tried(from, &record).await;
        if taken && repeated {
            self.told(Told::Repeated);
            self.tried(from, &record).await;
        }
        taken
    }

    /// One try at a callback URL, for a caller with its own retries. None if no answer came in time.
    pub async fn push_once(&self, callback: &str, from: &str, record: &Record) -> Option<Answered> {
        let request = self.sealed(callback, from, record).ok()?;
        tokio::time::timeout(TRY_TIME, self.caller.call(request, ANSWER_BYTES_MAX)).await.ok()?.ok()
    }

    async fn tried(&self, from: &str, record: &Record) -> bool {
        for number in 1..=TRIES {
            // Signed anew each time, as a try is a request of its own.
            let began = Instant::now();
            if let Some(answered) = self.push_once(&self.callback(), from, record).await
                && answered.status.is_success()
                && matches!(&answered.body[..], b"" | b"success")
            {
                self.told(Told::Acknowledged { after: began.elapsed(), tries: number });
                return true;
            }
            self.told(Told::NotAcknowledged { tries: number });
            sleep(self.config.tries_apart.saturating_sub(began.elapsed())).await;
        }
        self.world().shows(from, "该公众号提供的服务出现故障，请稍后再试", self.now_s());
        false
    }

    fn sealed(&self, callback: &str, from: &str, record: &Record) -> Result<Request<Full<Bytes>>, String> {
        let (timestamp, nonce) = self.signed_now();
        let config = &self.config;
        let plain = written(record, config.json);
        let media_type = if config.json { "application/json" } else { "text/xml" };
        let signature = config.key.sign(&timestamp, &nonce);
        let mut url = format!("{callback}?signature={signature}&timestamp={timestamp}&nonce={nonce}");
        if config.kind == Kind::Official {
            url.push_str(&format!("&openid={}", utf8_percent_encode(from, NON_ALPHANUMERIC)));
        }
        let body = if config.mode == Mode::Plain {
            plain
        } else {
            let Envelope { encrypt, signature } = config.key.seal(self.random(), &timestamp, &nonce, plain.as_bytes());
            url.push_str(&format!("&encrypt_type=aes&msg_signature={signature}"));
            let mut outer = Record(vec![("ToUserName", json!("gh_standin"))]);
            if config.mode == Mode::Compatible {
                outer = record.clone();
            }
            outer.0.push(("Encrypt", json!(encrypt)));
            written(&outer, config.json)
        };
        request(Method::POST, &url, media_type, &body)
    }

    fn signed_now(&self) -> (String, String) {
        (self.now_s().to_string(), self.world().fresh().to_string())
    }
}

fn request(method: Method, url: &str, media_type: &str, body: &str) -> Result<Request<Full<Bytes>>, String> {
    let builder = Request::builder().method(method).uri(url).header(header::CONTENT_TYPE, media_type);
    builder.body(Full::new(Bytes::from(body.to_owned()))).map_err(|error| error.to_string())
}

/// A client with the platform's patience.
pub(super) fn caller() -> Caller {
    Caller::new(TRY_TIME)
}
