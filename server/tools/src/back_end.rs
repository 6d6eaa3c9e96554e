//! Signed requests to a tool's back end, and what each answer says about whether it has acted.

use super::mcp;
use super::text::{Language, ToolAmount, one_line};
use super::tool::Tool;
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use hyper::http::request::Builder;
use hyper::{Request, Response};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tidegate_channels::channel::TestStep;
use tidegate_channels::internal::VerifiedCustomer;
use tidegate_http::client::Error;
use tidegate_services::internal::{random_token, wall_ms};

pub(super) const RESPONSE_BYTES_MAX: usize = 1 << 20;
const REFUSAL_CHARS_MAX: usize = 300;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Purpose {
    Read,
    Quote,
    Write,
}

/// What the node vouches for. No model and no customer writes any of it.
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

/// Why a call has no result. Only a refusal holds words of the back end, so the others may go to the node's log.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The back end has declined, perhaps with a sentence for the customer.
    #[error("the back end refused")]
    Refused(Option<String>),
    /// It has certainly not acted.
    #[error("{0}")]
    NotTaken(String),
    /// It may have acted.
    #[error("{0}")]
    Unknown(String),
}

/// Makes one attempt.
pub(super) async fn call(tool: &Arc<Tool>, context: &Context<'_>, arguments: &Map<String, Value>) -> Result<Value, Failure> {
    let quote = quote_of(tool).filter(|_| context.purpose == Purpose::Quote);
    let result = match tool.settings.mcp_tool.as_deref() {
        Some(name) => mcp::call(tool, quote.unwrap_or(name), context, arguments).await?,
        None => post(tool, quote.unwrap_or(&tool.settings.url), context, arguments).await?,
    };
    if matches!(result["refused"], Value::Null | Value::Bool(false)) { Ok(result) } else { Err(refusal(&result)) }
}

/// Tries a tool without running it: a write's own URL gets only an OPTIONS request.
pub async fn test(tool: &Arc<Tool>) -> Vec<TestStep> {
    if let Some(name) = tool.settings.mcp_tool.as_deref() {
        let names: Vec<&str> = [name].into_iter().chain(quote_of(tool)).collect();
        return vec![TestStep::new("mcp", mcp::test(tool, &names).await)];
    }
    let (url, mut steps) = (tool.settings.url.as_str(), Vec::new());
    let harmless = if tool.settings.write.is_some() { quote_of(tool) } else { Some(url) };
    let head = fetch(tool, Request::options(url), String::new()).await;
    let is_reached = head.is_ok();
    steps.push(TestStep::new("back-end", head.map(|_| "the server answers".to_owned()).map_err(|failure| failure.to_string())));
    if let Some(url) = harmless.filter(|_| is_reached) {
        let body = json!({ "purpose": "test", "tool": tool.settings.name }).to_string();
        let result = match fetch(tool, Request::post(url), body).await.map(|response| response.status().as_u16()) {
            Ok(200..=299) => Ok("the signed test request was accepted".to_owned()),
            Ok(status @ (401 | 403)) => Err(format!("HTTP {status}; check the signing key and the token")),
            Ok(status) => Err(format!("HTTP {status}; check the URL, and answer the purpose \"test\" with 200")),
            Err(failure) => Err(failure.to_string()),
        };
        steps.push(TestStep::new("signed-request", result));
    }
    steps
}

/// A request with the tool's token, and a signature of its body.
pub(super) fn signed(tool: &Tool, head: Builder, body: String) -> Result<Request<Full<Bytes>>, Failure> {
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

pub(super) async fn fetch(tool: &Tool, head: Builder, body: String) -> Result<Response<Bytes>, Failure> {
    let request = signed(tool, head, body)?;
    tool.client.fetch(request, RESPONSE_BYTES_MAX, tool.timeout()).await.map_err(|error| match error {
        Error::NotSent(cause) => Failure::NotTaken(cause),
        Error::Broken(cause) => Failure::Unknown(cause),
    })
}

fn quote_of(tool: &Tool) -> Option<&str> {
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
    outcome(response.status().as_u16(), response.body())
}

fn outcome(status: u16, body: &[u8]) -> Result<Value, Failure> {
    let result: Value = serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).unwrap_or_default();
    match status {
        200..=299 if result.is_object() || body.is_empty() => Ok(result),
        200..=299 => Err(Failure::Unknown("the answer is not a JSON object".into())),
        401 | 405 | 407 | 408 | 429 => Err(Failure::NotTaken(format!("HTTP {status}"))),
        400..=499 => Err(refusal(&result)),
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
