//! Builds requests as one provider wants them, and adapts to what its model turns out to need.
//!
//! Newer OpenAI models refuse `max_tokens`, reasoning models count their hidden reasoning against the limit, some want their
//! earlier reasoning back, and some servers take no tools. A model's name tells none of it, so each is learnt from the first
//! answer that shows it.

use super::{Answer, Provider, SetupError};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue, USER_AGENT};
use hyper::{Method, Request, Uri};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::Instant;

const OLD_LIMIT_FIELD: &str = "max_tokens";
const NEW_LIMIT_FIELD: &str = "max_completion_tokens";
const REASONING_FIELD: &str = "reasoning_content";
/// After this, a server that refused tools is offered them again: it may have been restarted with other options.
const TOOLS_AGAIN_AFTER: Duration = Duration::from_secs(600);
/// Tokens added to the answer's limit for a model that reasons first.
const REASONING_TOKENS: u64 = 8_192;
/// What a picture is expected to cost. The budget learns if a provider counts more.
const PICTURE_TOKENS: u64 = 4_000;
/// A run of this many bytes that an error shares with the request counts as a quotation.
const QUOTE_BYTES_MIN: usize = 16;

/// One provider's endpoints.
pub(super) struct Endpoint {
    pub(super) provider: Provider,
    uri: Uri,
    embeddings_uri: Uri,
    wants_new_field: AtomicBool,
    reasons: AtomicBool,
    wants_reasoning_back: AtomicBool,
    tools: Mutex<ToolSupport>,
    /// The provider's reason for its latest error, without the key.
    pub(super) last_reason: Mutex<Option<String>>,
}

/// What a server has shown. An error alone shows nothing, because it may be about the rest of the request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ToolSupport {
    Unknown,
    Accepted,
    RefusedAt(Instant),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tools {
    None,
    Sent,
    /// The same request was just refused with them.
    Dropped,
}

/// The body of a request, and the tokens that it can cost at most.
#[derive(Clone)]
pub(super) struct Body {
    bytes: Bytes,
    pub(super) tokens: u64,
    limit: u64,
    has_old_field: bool,
    is_embeddings: bool,
    /// It has a message of the assistant without the reasoning field.
    lacks_reasoning: bool,
    tools: Tools,
    /// What to send instead if it is refused.
    pub(super) without_tools: Option<Box<Body>>,
}

impl Endpoint {
    pub(super) fn new(provider: Provider) -> Result<Self, SetupError> {
        // Azure's addresses end in a query, and its portal shows them with the path included.
        let (base, query) = provider.address.split_at(provider.address.find('?').unwrap_or(provider.address.len()));
        let base = base.trim_end_matches('/').trim_end_matches("/chat/completions");
        let at = |base: &str, path: &str| {
            let uri = format!("{base}{path}{query}").parse::<Uri>().ok();
            let uri = uri.filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")) && uri.host().is_some());
            uri.ok_or_else(|| SetupError::Address { name: provider.name.clone() })
        };
        let (uri, embeddings_uri) = (at(base, "/chat/completions")?, at(&base.replace("/v1/embeddings", "/v1"), "/embeddings")?);
        Ok(Self {
            provider,
            uri,
            embeddings_uri,
            wants_new_field: AtomicBool::new(false),
            reasons: AtomicBool::new(false),
            wants_reasoning_back: AtomicBool::new(false),
            tools: Mutex::new(ToolSupport::Unknown),
            last_reason: Mutex::default(),
        })
    }

    /// For a question that can also be answered without its tools.
    pub(super) fn body_with_optional_tools(&self, messages: &Value, tools: &Value) -> Body {
        let bare = self.chat_body(messages, &Value::Null);
        if self.refuses_tools() {
            return bare;
        }
        Body { without_tools: Some(Box::new(Body { tools: Tools::Dropped, ..bare })), ..self.chat_body(messages, tools) }
    }

    pub(super) fn refuses_tools(&self) -> bool {
        matches!(*self.tools.lock(), ToolSupport::RefusedAt(at) if at.elapsed() < TOOLS_AGAIN_AFTER)
    }

    /// Without tools, which many vision models refuse.
    pub(super) fn picture_body(&self, messages: &Value) -> Body {
        let body = self.chat_body(messages, &Value::Null);
        Body { tokens: body.limit.saturating_add(PICTURE_TOKENS), ..body }
    }

    pub(super) fn embeddings_body(&self, texts: &[&str]) -> Body {
        let bytes = self.with_extra(json!({"model": self.provider.model, "input": texts, "encoding_format": "float"}));
        // Each text gets a token at either end.
        let tokens = texts.iter().map(|text| text.len() as u64 + 2).sum();
        Body {
            bytes,
            tokens,
            limit: 0,
            has_old_field: false,
            is_embeddings: true,
            lacks_reasoning: false,
            tools: Tools::None,
            without_tools: None,
        }
    }

    fn with_extra(&self, mut body: Value) -> Bytes {
        if let Value::Object(fields) = &mut body {
            fields.extend(self.provider.extra.clone());
            fields.retain(|_, value| !value.is_null());
        }
        body.to_string().into()
    }

    pub(super) fn chat_body(&self, messages: &Value, tools: &Value) -> Body {
        let mut body = json!({
            "model": self.provider.model, "messages": messages, "tools": tools,
            "stream": true, "stream_options": {"include_usage": true},
        });
        let limit = self.limit();
        let has_old_field = !self.extra_sets_limit() && !self.wants_new_field.load(Ordering::Relaxed);
        if !self.extra_sets_limit() {
            body[if has_old_field { OLD_LIMIT_FIELD } else { NEW_LIMIT_FIELD }] = limit.into();
        }
        let wants_reasoning_back = self.wants_reasoning_back.load(Ordering::Relaxed);
        let mut lacks_reasoning = false;
        for message in body["messages"].as_array_mut().into_iter().flatten().filter(|message| message["role"] == "assistant") {
            // Earlier replies come from a FAQ, a person or the log, so there is no reasoning to return. An empty text is refused.
            if wants_reasoning_back {
                message[REASONING_FIELD] = " ".into();
            } else {
                lacks_reasoning = true;
            }
        }
        if wants_reasoning_back {
            body["thinking"] = json!({"type": "disabled"});
        }
        let bytes = self.with_extra(body);
        let tools = if tools.is_null() { Tools::None } else { Tools::Sent };
        // A token is at least a byte, and a chat template adds less to a message than JSON does.
        Body {
            tokens: (bytes.len() as u64).saturating_add(limit),
            bytes,
            limit,
            has_old_field,
            is_embeddings: false,
            lacks_reasoning,
            tools,
            without_tools: None,
        }
    }

    pub(super) fn request(&self, body: &Body) -> Request<Full<Bytes>> {
        let mut request = Request::new(Full::new(body.bytes.clone()));
        *request.method_mut() = Method::POST;
        let (uri, accept) =
            if body.is_embeddings { (&self.embeddings_uri, "application/json") } else { (&self.uri, "text/event-stream") };
        *request.uri_mut() = uri.clone();
        let headers = request.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert(ACCEPT, HeaderValue::from_static(accept));
        headers.insert(USER_AGENT, HeaderValue::from_static(concat!("tidegate/", env!("CARGO_PKG_VERSION"))));
        if let Some(key) = &self.provider.key {
            headers.insert(AUTHORIZATION, key.bearer.clone());
            // Azure's versioned endpoints read an API key from a header of their own.
            if self.uri.query().is_some_and(|query| query.split('&').any(|pair| pair.starts_with("api-version="))) {
                headers.insert("api-key", key.bare.clone());
            }
        }
        request
    }

    fn extra_sets_limit(&self) -> bool {
        [OLD_LIMIT_FIELD, NEW_LIMIT_FIELD].iter().any(|field| self.provider.extra.contains_key(*field))
    }

    fn limit(&self) -> u64 {
        let Provider { extra, answer_tokens_max, allowed, .. } = &self.provider;
        let from_extra = [NEW_LIMIT_FIELD, OLD_LIMIT_FIELD].iter().find_map(|field| extra.get(*field)?.as_u64());
        // A request that could cost more than a minute's budget is never sent, so leave room for the prompt.
        let reasoning = if self.reasons.load(Ordering::Relaxed) { REASONING_TOKENS.min(allowed.tokens / 4) } else { 0 };
        from_extra.unwrap_or(u64::from(*answer_tokens_max) + reasoning)
    }

    /// Whether something was learnt since `body` was built, so that a new one may succeed where it failed.
    pub(super) fn has_outdated(&self, body: &Body) -> bool {
        self.limit() != body.limit
            || (body.has_old_field && self.wants_new_field.load(Ordering::Relaxed))
            || (body.lacks_reasoning && self.wants_reasoning_back.load(Ordering::Relaxed))
    }

    /// Learns from a request that was answered.
    pub(super) fn answered(&self, body: &Body) {
        let mut support = self.tools.lock();
        match body.tools {
            Tools::Sent => *support = ToolSupport::Accepted,
            Tools::Dropped if *support != ToolSupport::Accepted => {
                *support = ToolSupport::RefusedAt(Instant::now());
                tracing::warn!(provider = self.provider.name, "the language model refuses tools; going on without them");
            }
            Tools::Dropped | Tools::None => {}
        }
    }

    /// Learns from the provider's reason for an error, and logs it.
    pub(super) fn refused(&self, body: &Body, code: Option<u16>, reason: &str) {
        let provider = self.provider.name.as_str();
        if body.has_old_field && reason.contains(NEW_LIMIT_FIELD) && reason.to_lowercase().contains("support") {
            self.wants_new_field.store(true, Ordering::Relaxed);
            self.reasons.store(true, Ordering::Relaxed);
            return tracing::info!(provider, "the language model refuses max_tokens; sending max_completion_tokens from now on");
        }
        let key = self.provider.key.as_ref().and_then(|key| key.bare.to_str().ok()).filter(|key| !key.is_empty());
        let reason = key.map_or_else(|| reason.to_owned(), |key| reason.replace(key, "…"));
        // An error is most often about the model's name or one of the request's own field names.
        let request = [NEW_LIMIT_FIELD, REASONING_FIELD, &self.provider.model]
            .iter()
            .filter(|name| name.len() + 2 >= QUOTE_BYTES_MIN)
            .fold(String::from_utf8_lossy(&body.bytes).into_owned(), |request, name| request.replace(&format!("\"{name}\""), ""));
        let reason = without_quotations(&reason, &[&request, key.unwrap_or_default(), self.uri.query().unwrap_or_default()]);
        let reason = reason.replace(char::is_control, " ");
        if body.lacks_reasoning && reason.replace(' ', "_").contains(REASONING_FIELD) {
            self.wants_reasoning_back.store(true, Ordering::Relaxed);
            return tracing::info!(
                provider,
                "the language model wants its earlier reasoning back; turning thinking off from now on"
            );
        }
        tracing::warn!(provider, code, reason, "the language model provider returned an error");
        *self.last_reason.lock() = Some(reason);
    }

    /// Learns from an answer that was cut off at its limit.
    pub(super) fn cut_off(&self, body: &Body, answer: &Answer) {
        // Visible text takes a byte per token at least, and usually several. Where it is shorter, reasoning took the rest.
        let reached_limit = answer.usage.written == 0 || answer.usage.written >= body.limit;
        if reached_limit && answer.uses.is_empty() && (answer.text.len() as u64) < body.limit && !self.extra_sets_limit() {
            self.reasons.store(true, Ordering::Relaxed);
        }
        let provider = self.provider.name.as_str();
        if self.has_outdated(body) {
            tracing::info!(provider, limit = self.limit(), "the language model reasons before it answers; raising its token limit");
        } else {
            tracing::warn!(provider, limit = body.limit, "the language model's answer was cut off; raise max_tokens");
        }
    }
}

/// `text` with `…` for whatever it quotes from `sources`. Some providers repeat the request or the key in their errors.
fn without_quotations(text: &str, sources: &[&str]) -> String {
    let mut quoted = vec![false; text.len()];
    for (start, _) in text.char_indices() {
        let Some(end) = (start + QUOTE_BYTES_MIN..=text.len()).find(|end| text.is_char_boundary(*end)) else { break };
        let run = &text[start..end];
        if sources.iter().any(|source| source.contains(run)) {
            quoted[start..end].fill(true);
        }
    }
    let starts_quotation = |at: usize| at == 0 || !quoted[at - 1];
    text.char_indices()
        .filter_map(|(at, letter)| if quoted[at] { starts_quotation(at).then_some('…') } else { Some(letter) })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Key;

    fn request(address: &str) -> Request<Full<Bytes>> {
        let provider = Provider { key: Some(Key::new("k-1").unwrap()), ..Provider::new("model", address, "any") };
        let endpoint = Endpoint::new(provider).unwrap();
        endpoint.request(&endpoint.chat_body(&json!([]), &Value::Null))
    }

    #[test]
    fn the_path_goes_before_the_query_and_azure_gets_its_key_header() {
        let wanted = "https://shop.example/openai/deployments/d/chat/completions?api-version=2024-10-21";
        for address in [wanted, &wanted.replace("/chat/completions", ""), &wanted.replace("chat/completions", "")] {
            let request = request(address);
            assert_eq!(request.uri(), wanted);
            assert_eq!(request.headers()["api-key"], "k-1");
        }
        let plain = request("http://127.0.0.1:8080/v1/");
        assert_eq!(plain.uri(), "http://127.0.0.1:8080/v1/chat/completions");
        assert_eq!(plain.headers()[AUTHORIZATION], "Bearer k-1");
        assert!(!plain.headers().contains_key("api-key"));
    }

    #[test]
    fn what_an_error_quotes_from_the_request_is_left_out() {
        let request = r#"{"content":"I live at 12 Harbour Street 我住在海港路十二号","max_completion_tokens":9}"#;
        assert_eq!(without_quotations("Bad input: [live at 12 Harbour Street]", &[request]), "Bad input: […]");
        assert_eq!(without_quotations("无法处理：住在海港路十二号。", &[request]), "无法处理：…。");
        let endpoint = Endpoint::new(Provider::new("model", "http://127.0.0.1:8080/v1", "qwen2.5-7b-instruct")).unwrap();
        endpoint.wants_new_field.store(true, Ordering::Relaxed);
        let reason = "'max_completion_tokens' is too large for qwen2.5-7b-instruct";
        endpoint.refused(&endpoint.chat_body(&json!([]), &Value::Null), Some(400), reason);
        assert_eq!(endpoint.last_reason.lock().as_deref(), Some(reason));
    }
}
