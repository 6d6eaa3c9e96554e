//! The other direction: a message as the provider's API wants it, and what the provider's answer means. No I/O.
//!
//! [`Machine::call`] makes the request of one part of a text, [`Machine::token_call`] the one that fetches a token;
//! [`Machine::judge`] and [`Machine::token`] read the answers. An error that the profile does not name is refused for good when
//! the provider said no, and unknown when its own machines failed: only the promise says what follows from that.

use super::json::{Json, quoted};
use super::machine::{Machine, holds};
use super::profile::{BodyForm, CallForm, ErrorRule, JsonForm, Means};
use super::request::Request;
use super::template::{Condition, Scope, Template, first_text};
use crate::provider::http::multipart;
use axum::http::HeaderMap;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::fmt;
use tidegate_model::port::FileRef;

/// What forms leave as it is.
const FORM: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'*');

/// A call to make. Its parts hold secrets: it prints its method alone.
#[derive(Clone, PartialEq, Eq)]
pub struct ApiRequest {
    /// The method.
    pub method: &'static str,
    /// The URL.
    pub url: String,
    /// Names and values, the body's kind among them.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
}

impl fmt::Debug for ApiRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ApiRequest").field("method", &self.method).finish_non_exhaustive()
    }
}

/// A message, or a part of a long one.
#[derive(Clone, Copy, Debug)]
pub struct Outgoing<'a> {
    /// The customer, as the provider knows him.
    pub customer: &'a str,
    /// What his last event left for this, by name.
    pub kept: &'a [(String, String)],
    /// The text.
    pub text: &'a str,
    /// Unlike any other message's, the same whenever this one is sent again.
    pub id: &'a str,
    /// The token, where one is needed.
    pub token: &'a str,
}

/// What became of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The provider took it.
    Sent,
    /// It did not, and `means` says why; after [`Means::Busy`] and [`Means::Token`] it may be tried again.
    Not {
        /// Why.
        means: Means,
        /// When to try again, in milliseconds; 0 where the provider did not say.
        after_ms: u64,
    },
    /// Its machines failed: nobody knows.
    Unknown,
}

/// A provider's response to a reply, read by the profile.
pub(super) struct Judged {
    pub outcome: Outcome,
    /// The provider's error code.
    pub code: Option<String>,
    /// The provider's id of the message, by which its delivery reports name it.
    pub sent_id: Option<String>,
}

impl Machine {
    /// The call that sends a message; nothing when a value is missing (a conversation whose last event left none).
    pub fn call(&self, message: &Outgoing<'_>) -> Option<ApiRequest> {
        self.prepare(message, None).map(|(call, _)| call)
    }

    /// As [`Self::call`], with a value for `{receipt}`; also gives the conditions under which that call has succeeded.
    pub(super) fn prepare(&self, message: &Outgoing<'_>, receipt: Option<&str>) -> Option<(ApiRequest, &[Condition])> {
        let kept: Vec<(String, &str)> = message.kept.iter().map(|(name, value)| (format!("kept.{name}"), &**value)).collect();
        let mut words = vec![("customer", message.customer), ("text", message.text), ("id", message.id), ("token", message.token)];
        words.extend(kept.iter().map(|(name, value)| (&**name, *value)));
        words.extend(receipt.map(|receipt| ("receipt", receipt)));
        let (sending, scope) = (self.profile().sending()?, Scope { words: &words, ..Scope::of(self.account()) });
        let Some(route) = sending.routes.iter().find(|route| holds(&route.when, &scope)) else {
            return Some((sending.call.fill(&scope)?, &sending.taken));
        };
        let call = route.call.fill(&scope).filter(|call| route.hosts.is_empty() || leads_to(&call.url, &route.hosts))?;
        Some((call, route.taken.as_ref().unwrap_or(&sending.taken)))
    }

    /// The call that fetches a token; nothing where none is needed.
    pub fn token_call(&self) -> Option<ApiRequest> {
        self.profile().sending()?.token.as_ref()?.call.fill(&Scope::of(self.account()))
    }

    /// What the provider's answer to [`Self::call`] means.
    pub fn judge(&self, status: u16, headers: &HeaderMap, body: &[u8]) -> Outcome {
        let Some(sending) = self.profile().sending() else { return Outcome::Unknown };
        self.judge_by(&sending.taken, status, headers, body).outcome
    }

    /// As [`Self::judge`], for a call that has succeeded when `taken` holds.
    pub(super) fn judge_by(&self, taken: &[Condition], status: u16, headers: &HeaderMap, body: &[u8]) -> Judged {
        let Some(sending) = self.profile().sending() else {
            return Judged { outcome: Outcome::Unknown, code: None, sent_id: None };
        };
        self.answered(status, headers, body, |scope| {
            // Some providers have several fields for the code, and 0 in all but one.
            let code = sending.code.iter().find_map(|code| code.text(scope).filter(|code| code != "0"));
            let fits = |rule: &&ErrorRule| {
                holds(&rule.when, scope) && (rule.codes.is_empty() || code.as_ref().is_some_and(|code| rule.codes.contains(code)))
            };
            let outcome = match (sending.errors.iter().find(fits), status) {
                (Some(ErrorRule { means, after_s, .. }), _) => {
                    let after_s = after_s.as_ref().and_then(|after| after.text(scope)?.parse::<u64>().ok());
                    Outcome::Not { means: *means, after_ms: after_s.map_or_else(|| retry_after_ms(headers), millis) }
                }
                (None, 200..=299) if holds(taken, scope) => Outcome::Sent,
                (None, 429 | 503) => Outcome::Not { means: Means::Busy, after_ms: retry_after_ms(headers) },
                (None, 500..=599) => Outcome::Unknown,
                (None, _) => Outcome::Not { means: Means::Refused, after_ms: 0 },
            };
            Judged { outcome, code, sent_id: first_text(&sending.sent_id, scope) }
        })
    }

    /// The token in the answer to [`Self::token_call`], and its life in seconds; nothing when there is none.
    pub fn token(&self, status: u16, headers: &HeaderMap, body: &[u8]) -> Option<(String, u64)> {
        let token = self.profile().sending()?.token.as_ref()?;
        self.answered(status, headers, body, |scope| {
            let value = token.value.text(scope).filter(|value| !value.is_empty() && (200..=299).contains(&status))?;
            let life_s = token.life_s.as_ref().and_then(|life| life.text(scope)?.parse().ok());
            Some((value, life_s.unwrap_or(token.life_s_default)))
        })
    }

    /// Calls that lead to a file that a customer sent.
    pub fn media_steps(&self) -> usize {
        self.profile().media.len()
    }

    /// Whether a call for a file needs an access token.
    pub(super) fn media_needs_token(&self) -> bool {
        let token = super::template::Source::Word("token".to_owned());
        self.profile().media.iter().any(|step| step.call.has(&token))
    }

    /// One of these calls; `next` is what the answer before left. Nothing when it would lead where the profile does not say.
    pub fn media_call(&self, step: usize, media: &str, next: &str, token: &str) -> Option<ApiRequest> {
        let step = self.profile().media.get(step)?;
        let words = [("media", media), ("next", next), ("token", token)];
        let call = step.call.fill(&Scope { words: &words, ..Scope::of(self.account()) })?;
        (step.hosts.is_empty() || leads_to(&call.url, &step.hosts)).then_some(call)
    }

    /// The call after one that was answered with another address. Secrets do not go there, and it must be one of the hosts that
    /// the profile names.
    pub fn media_moved(&self, step: usize, location: &str) -> Option<ApiRequest> {
        let step = self.profile().media.get(step)?;
        leads_to(location, &step.moves_to).then(|| ApiRequest {
            method: "GET",
            url: location.to_owned(),
            headers: Vec::new(),
            body: Vec::new(),
        })
    }

    /// What the next call needs, out of the answer to this one.
    pub fn media_next(&self, step: usize, status: u16, headers: &HeaderMap, body: &[u8]) -> Option<String> {
        let next = self.profile().media.get(step)?.next.as_ref()?;
        self.answered(status, headers, body, |scope| next.text(scope)).filter(|_| (200..=299).contains(&status))
    }

    pub(super) fn answered<T>(&self, status: u16, headers: &HeaderMap, body: &[u8], read: impl FnOnce(&Scope<'_>) -> T) -> T {
        let (status, json) = (status.to_string(), Json::parse(body).ok());
        let words = [("status", &*status)];
        let request = Request { method: "", query: "", headers, body, now_s: 0 };
        read(&Scope { request: Some(request), json: json.as_ref(), words: &words, ..Scope::of(self.account()) })
    }
}

/// A pause that the provider asks for in seconds; 0 without one, or with a date.
fn retry_after_ms(headers: &HeaderMap) -> u64 {
    let seconds = headers.get("retry-after").and_then(|value| value.to_str().ok()?.trim().parse::<u64>().ok());
    seconds.map_or(0, millis)
}

/// At most a day: a provider that says more is not believed.
fn millis(seconds: u64) -> u64 {
    seconds.min(86_400) * 1_000
}

/// Whether a URL's host is one of these, or below one.
fn leads_to(url: &str, hosts: &[String]) -> bool {
    let Ok(url) = url.parse::<axum::http::Uri>() else { return false };
    let host = url.host().unwrap_or_default().to_ascii_lowercase();
    hosts.iter().any(|allowed| host.strip_suffix(&**allowed).is_some_and(|rest| rest.is_empty() || rest.ends_with('.')))
}

/// Fills in named values. A name that ends in `?` is left out when it has no value; any other makes the whole call fail.
fn members<T>(members: &[(String, T)], fill: impl Fn(&T) -> Option<String>) -> Option<Vec<(String, String)>> {
    let filled = members.iter().filter_map(|(name, value)| match name.strip_suffix('?') {
        Some(name) => Some(Some((name.to_owned(), fill(value)?))),
        None => Some(fill(value).map(|value| (name.clone(), value))),
    });
    filled.collect()
}

impl CallForm {
    pub(super) fn fill(&self, scope: &Scope<'_>) -> Option<ApiRequest> {
        self.fill_with(scope, None)
    }

    /// With a field's name, a file and its bytes, the body is a multipart form.
    pub(super) fn fill_with(&self, scope: &Scope<'_>, attached: Option<(&str, FileRef<'_>, &[u8])>) -> Option<ApiRequest> {
        let pairs = |pairs: &[(String, Template)]| members(pairs, |template| template.text(scope));
        let mut headers = pairs(&self.headers)?;
        let (kind, body) = match (&self.body, attached) {
            (body, Some((field, file, bytes))) => {
                let fields = if let BodyForm::Form(fields) = body { pairs(fields)? } else { Vec::new() };
                let (kind, body) = multipart(&fields, (field, file.name, ""), file.media_type, bytes);
                (Some(kind), body)
            }
            (BodyForm::None, _) => (None, Vec::new()),
            (BodyForm::Json(json), _) => (Some("application/json; charset=utf-8".to_owned()), json.fill(scope)?.into_bytes()),
            (BodyForm::Form(fields), _) => {
                let field = |(name, value): &(String, String)| {
                    format!("{}={}", utf8_percent_encode(name, FORM), utf8_percent_encode(value, FORM))
                };
                let fields: Vec<String> = pairs(fields)?.iter().map(field).collect();
                (Some("application/x-www-form-urlencoded".to_owned()), fields.join("&").into_bytes())
            }
        };
        if let Some((user, password)) = &self.basic {
            let pair = format!("{}:{}", user.text(scope)?, password.text(scope)?);
            headers.push(("authorization".to_owned(), format!("Basic {}", STANDARD.encode(pair))));
        }
        headers.extend(kind.map(|kind| ("content-type".to_owned(), kind)));
        Some(ApiRequest { method: self.method, url: self.url.text(scope)?, headers, body })
    }
}

impl JsonForm {
    fn fill(&self, scope: &Scope<'_>) -> Option<String> {
        Some(match self {
            Self::Text(template) => quoted(&template.text(scope)?),
            Self::Fixed(text) => text.clone(),
            Self::List(items) => {
                let items = items.iter().map(|item| item.fill(scope)).collect::<Option<Vec<_>>>()?;
                format!("[{}]", items.join(","))
            }
            Self::Object(fields) => {
                let fields = members(fields, |value| value.fill(scope))?;
                let fields: Vec<String> = fields.iter().map(|(name, value)| format!("{}:{value}", quoted(name))).collect();
                format!("{{{}}}", fields.join(","))
            }
        })
    }
}
