//! Signed requests to a tool's back end, and what each answer says about whether it has acted.

use super::evidence::is_blank;
use super::mcp;
use super::text::{Language, ToolAmount, one_line};
use super::tool::Tool;
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, LOCATION, USER_AGENT};
use hyper::http::request::Builder;
use hyper::{Request, Response};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tidegate_channels::VerifiedCustomer;
use tidegate_http::client::Error;
use tidegate_services::{random_token, wall_ms};
use url::Url;

pub(super) const RESPONSE_BYTES_MAX: usize = 1 << 20;
const REFUSAL_CHARS_MAX: usize = 300;
const REDIRECTS_MAX: usize = 3;
/// The field of a result that is plain text.
pub(super) const TEXT: &str = "text";

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Purpose {
    Read,
    Quote,
    Write,
}

/// What the node vouches for. No model and no customer writes any of it, except the customer's `unverified`.
#[derive(Serialize)]
pub(super) struct Context<'a> {
    pub(super) purpose: Purpose,
    pub(super) tenant: u32,
    pub(super) conversation: String,
    pub(super) language: Language,
    pub(super) customer: Option<&'a VerifiedCustomer>,
    pub(super) amount: Option<&'a ToolAmount>,
    pub(super) idempotency_key: Option<&'a str>,
}

/// Why a call has no result. Only the two kinds of refusal hold words of the back end, so the others may go to the node's log.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The back end has declined, perhaps with a sentence for the customer.
    #[error("the back end refused")]
    Refused(Option<String>),
    /// It has declined with an error that may be a fault of the tool's settings, so a test does not pass.
    #[error("{0}")]
    Rejected(String),
    /// It has certainly not acted.
    #[error("{0}")]
    NotTaken(String),
    /// It may have acted.
    #[error("{0}")]
    Unknown(String),
}

impl Failure {
    pub(super) const fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::Rejected(_))
    }

    /// For the customer.
    pub(super) fn sentence(self) -> Option<String> {
        if let Self::Refused(sentence) = self { sentence } else { None }
    }
}

pub(super) fn unusable(why: &str) -> Failure {
    Failure::Unknown(format!("the result {why}"))
}

/// Makes one attempt.
pub(super) async fn call(tool: &Arc<Tool>, context: &Context<'_>, arguments: &Map<String, Value>) -> Result<Value, Failure> {
    let quote = quote_of(tool).filter(|_| context.purpose == Purpose::Quote);
    let result = match tool.settings.mcp_tool.as_deref() {
        Some(name) => mcp::call(tool, quote.unwrap_or(name), context, arguments).await?,
        None => post(tool, quote.unwrap_or(&tool.settings.url), context, arguments).await?,
    };
    if is_blank(&result["refused"]) { Ok(result) } else { Err(refusal(&result)) }
}

/// Takes off `{"result": …}`, in which the MCP Python SDK wraps every return type but a plain object.
pub(super) fn unwrapped(mut result: Value) -> Value {
    if result.as_object().is_none_or(|members| members.len() != 1) {
        return result;
    }
    match result.get("result").cloned() {
        Some(inner @ Value::Object(_)) => inner,
        Some(Value::String(text)) => object_in(&text).unwrap_or_else(|| {
            result[TEXT] = text.into();
            result
        }),
        _ => result,
    }
}

pub(super) fn object_in(text: &str) -> Option<Value> {
    serde_json::from_str(text).ok().filter(Value::is_object)
}

/// A request with the tool's token, and a signature of its body.
fn signed(tool: &Tool, head: Builder, body: String) -> Result<Request<Full<Bytes>>, Failure> {
    let build = || {
        let (id, seconds) = (random_token().ok()?, (wall_ms() / 1_000).cast_signed());
        let signature = standardwebhooks::Webhook::new(&tool.signing_key).ok()?.sign(&id, seconds, body.as_bytes()).ok()?;
        let head = tool.token.iter().fold(head, |head, token| head.header(AUTHORIZATION, format!("Bearer {token}")));
        head.header(CONTENT_TYPE, "application/json")
            .header(USER_AGENT, concat!("tidegate/", env!("CARGO_PKG_VERSION")))
            .header(standardwebhooks::HEADER_WEBHOOK_ID, id)
            .header(standardwebhooks::HEADER_WEBHOOK_TIMESTAMP, seconds.to_string())
            .header(standardwebhooks::HEADER_WEBHOOK_SIGNATURE, signature)
            .body(Full::new(Bytes::from(body)))
            .ok()
    };
    build().ok_or_else(|| Failure::NotTaken("the request cannot be signed".into()))
}

/// Sends a signed request, and follows a 307 or 308 within its origin. The caller limits the time.
pub(super) async fn open(tool: &Tool, head: Builder, body: String) -> Result<Response<Incoming>, Failure> {
    let malformed = || Failure::NotTaken("the request cannot be built".into());
    let head = head.body(()).map_err(|_| malformed())?;
    let mut uri = head.uri().to_string();
    // Neither a quote nor a test may be led to the write itself.
    let is_apart = tool.is_write() && tool.settings.mcp_tool.is_none() && *head.uri() != *tool.settings.url;
    let forbidden = Url::parse(&tool.settings.url).ok().filter(|_| is_apart);
    for _ in 0..=REDIRECTS_MAX {
        let next = Request::builder().method(head.method()).uri(&uri);
        let next = head.headers().iter().fold(next, |next, (name, value)| next.header(name, value));
        let response = tool.client.open(signed(tool, next, body.clone())?).await.map_err(|error| match error {
            Error::NotSent(cause) => Failure::NotTaken(cause),
            Error::Broken(cause) => Failure::Unknown(cause),
        })?;
        let status = response.status().as_u16();
        let location = response.headers().get(LOCATION).filter(|_| response.status().is_redirection());
        let urls = location.and_then(|location| {
            let from = Url::parse(&uri).ok()?;
            Some((from.join(location.to_str().ok()?).ok()?, from))
        });
        let Some((target, from)) = urls else { return Ok(response) };
        if !matches!(status, 307 | 308) || target.origin() != from.origin() || forbidden.as_ref() == Some(&target) {
            // A query may hold a token.
            let target = format!("{}{}", target.origin().ascii_serialization(), target.path());
            return Err(Failure::Unknown(format!("HTTP {status} redirects to {target}, which is not followed; check the URL")));
        }
        uri = target.into();
    }
    Err(Failure::Unknown(format!("more than {REDIRECTS_MAX} redirects; check the URL")))
}

pub(super) async fn fetch(tool: &Tool, head: Builder, body: String) -> Result<Response<Bytes>, Failure> {
    let whole = async {
        let (head, body) = open(tool, head, body).await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await.map_err(|error| Failure::Unknown(error.to_string()))?;
        Ok(Response::from_parts(head, body.to_bytes()))
    };
    tokio::time::timeout(tool.timeout(), whole).await.unwrap_or_else(|_| Err(Failure::Unknown(late(tool))))
}

pub(super) fn late(tool: &Tool) -> String {
    format!("no answer within {} s", tool.settings.timeout_s)
}

pub(super) fn quote_of(tool: &Tool) -> Option<&str> {
    tool.settings.write.as_ref()?.quote.as_deref()
}

fn refusal(result: &Value) -> Failure {
    let sentence = result["refused"].as_str().map(one_line);
    Failure::Refused(sentence.filter(|text| (1..=REFUSAL_CHARS_MAX).contains(&text.chars().count())))
}

async fn post(tool: &Tool, url: &str, context: &Context<'_>, arguments: &Map<String, Value>) -> Result<Value, Failure> {
    let mut body = json!(context);
    (body["tool"], body["arguments"]) = (json!(tool.settings.name), json!(arguments));
    let head = context.idempotency_key.iter().fold(Request::post(url), |head, key| head.header("idempotency-key", *key));
    let response = fetch(tool, head, body.to_string()).await?;
    let is_text = response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/plain"));
    let is_read = context.purpose == Purpose::Read && response.status().is_success();
    match outcome(response.status().as_u16(), response.body()) {
        Err(_) if is_text && is_read && tool.lists(TEXT) => Ok(json!({ TEXT: String::from_utf8_lossy(response.body()) })),
        outcome => outcome,
    }
}

fn outcome(status: u16, body: &[u8]) -> Result<Value, Failure> {
    let result = unwrapped(serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).unwrap_or_default());
    match status {
        200..=299 if result.is_object() || body.is_empty() => Ok(result),
        200..=299 => Err(Failure::Unknown("the answer is not a JSON object".into())),
        401 | 405 | 407 | 408 | 429 => Err(Failure::NotTaken(format!("HTTP {status}"))),
        400..=499 if matches!(status, 403 | 404 | 410) || !is_blank(&result["refused"]) => Err(refusal(&result)),
        400..=499 => Err(Failure::Rejected(format!("HTTP {status}"))),
        _ => Err(Failure::Unknown(format!("HTTP {status}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_answer_says_that_nothing_was_done() {
        assert!(outcome(204, b"").is_ok() && outcome(200, "\u{feff}{}".as_bytes()).is_ok());
        assert!(matches!(outcome(429, b""), Err(Failure::NotTaken(_))));
        assert!(matches!(outcome(404, br#"{"refused":"No."}"#), Err(Failure::Refused(Some(text))) if text == "No."));
        for (status, body) in [(200, "<html>"), (303, ""), (500, r#"{"refused":"No."}"#), (503, "")] {
            assert!(matches!(outcome(status, body.as_bytes()), Err(Failure::Unknown(_))), "{status}");
        }
    }
}
