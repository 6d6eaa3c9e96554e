//! Errors as clients see them: RFC 9457 problem details.
//!
//! `type` is `/problems/<slug>`, a page of the node; slug, status and title stand in the table of `tidegate_model::problem`. A client learns what to do (title, status, the
//! field, what was expected); the log learns the cause. No token, body or secret is part of a problem.
//!
//! Drive it: a constructor here, [`Problem::at`] for the field, [`Problem::with`] for further members, then return it.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};
use std::borrow::Cow;
use tidegate_model::mask::mask_text;
use tidegate_model::output::{LimitKind, Outcome, Refusal};
use tidegate_model::port::PortError;
use tidegate_model::problem as table;
use tidegate_model::time::Millis;

/// A problem.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    /// Last part of the type's URN.
    pub slug: &'static str,
    /// HTTP status.
    pub status: StatusCode,
    /// Short text, the same for every occurrence.
    pub title: &'static str,
    /// What was wrong this time, and what to do.
    pub detail: Cow<'static, str>,
    /// The field concerned, as a JSON pointer, a header's or a parameter's name.
    pub field: Option<Box<str>>,
    /// When to try again.
    pub retry_after: Option<Millis>,
    /// Further members.
    pub more: Map<String, Value>,
}

impl Problem {
    /// A problem of the table, without field. A slug without a row (a test looks for them) is a fault of ours: 500.
    pub fn of(slug: &'static str, detail: impl Into<Cow<'static, str>>) -> Self {
        let row = table::find(slug);
        let status = row.and_then(|row| StatusCode::from_u16(row.status).ok()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let title = row.map_or("Internal error", |row| row.title.en);
        Self { slug, status, title, detail: detail.into(), field: None, retry_after: None, more: Map::new() }
    }

    /// As [`Self::of`], for a slug that may have no row yet; where there is one, its status and title hold.
    pub fn new(slug: &'static str, status: StatusCode, title: &'static str, detail: impl Into<Cow<'static, str>>) -> Self {
        match table::find(slug) {
            Some(_) => Self::of(slug, detail),
            None => Self { status, title, ..Self::of(slug, detail) },
        }
    }

    /// Names the field.
    #[must_use]
    pub fn at(mut self, field: impl Into<String>) -> Self {
        self.field = Some(field.into().into_boxed_str());
        self
    }

    /// Says when to try again.
    #[must_use]
    pub fn after(mut self, span: Millis) -> Self {
        self.retry_after = Some(span);
        self
    }

    /// Adds a member.
    #[must_use]
    pub fn with(mut self, name: &str, value: Value) -> Self {
        self.more.insert(name.to_owned(), value);
        self
    }

    /// A field of the wrong type, out of its range, or missing.
    pub fn field(field: impl Into<String>, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of("bad-field", detail).at(field)
    }

    /// A field that does not exist.
    pub fn unknown_field(field: impl Into<String>, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of("unknown-field", detail).at(field)
    }

    /// Not JSON, or too deep, or too many values.
    pub fn malformed(detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of("malformed", detail)
    }

    /// A header or parameter out of its form.
    pub fn parameter(name: &str, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of("bad-parameter", detail).at(name)
    }

    /// Nothing there.
    pub fn not_found(slug: &'static str, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of(slug, detail)
    }

    /// A conversation of another tenant or of nobody: indistinguishable.
    pub fn unknown_conversation() -> Self {
        Self::not_found("unknown-conversation", "the tenant has no such conversation, or it is older than the retained log")
    }

    /// An outcome that is no success.
    pub fn of_outcome(outcome: Outcome) -> Option<Self> {
        match outcome {
            Outcome::Done { .. } | Outcome::Duplicate { .. } => None,
            Outcome::Conflict => Some(Self::of("conflict", "resend the original content, or use a new id")),
            Outcome::Refused(refusal) => Some(Self::of_refusal(refusal)),
            _ => Some(Self::internal("an outcome that this release does not know")),
        }
    }

    fn of_refusal(refusal: Refusal) -> Self {
        let detail: Cow<'static, str> = match refusal {
            Refusal::UnknownSeat | Refusal::UnknownAccount | Refusal::UnknownQueue | Refusal::UnknownClass => {
                "use one that exists: GET seats, accounts, queues or policy to list them".into()
            }
            Refusal::NoPolicy => "activate a policy first: PUT /v1/tenants/{tenant}/policy".into(),
            Refusal::Malformed => "the request is invalid or contradicts itself".into(),
            Refusal::Limit(kind) => format!("the tenant's limit of {} is reached", limit_words(kind)).into(),
            Refusal::Poisoned => "routing failed with an internal error; nothing changed; see the poisoned counter".into(),
            _ => "the request is not allowed in the current state".into(),
        };
        Self::of(table::of_refusal(refusal), detail)
    }

    /// A port that did not take it.
    pub fn of_port(error: &PortError) -> Self {
        match error {
            PortError::Busy { retry_after } => Self::of("busy", "nothing was logged; try again").after(*retry_after),
            PortError::AskAgain { .. } => Self::of("busy", "there is no leader at present; try again").after(Millis(250)),
            PortError::Closed => Self::of("closed", "use another node, or try again later"),
            PortError::LogFailed => {
                Self::of("log-failed", "nothing more is acknowledged; see the node's log, free disk space and restart")
            }
            PortError::Invalid { what } => Self::of("bad-field", what.clone()),
            PortError::Unknown => Self::of("unknown", "no such tenant, conversation or seat on this node"),
            PortError::Suspended => {
                Self::of("tenant-suspended", "this tenant is suspended; the node's administrator can resume it")
            }
            PortError::Deleted => Self::of("tenant-deleted", "this tenant was deleted"),
            _ => Self::internal("a port error that this release does not know"),
        }
    }

    /// Our fault.
    pub fn internal(detail: &'static str) -> Self {
        Self::of("internal", detail)
    }

    /// A problem that another node told, from its [`Self::body`].
    pub fn told(body: Value) -> Self {
        let Value::Object(mut body) = body else { return Self::internal("another node returned an error that cannot be read") };
        let mut text = |name: &str| match body.remove(name) {
            Some(Value::String(text)) => text,
            _ => String::new(),
        };
        let row = table::find(text("type").strip_prefix(table::URI).unwrap_or_default());
        let mut problem = Self::of(row.map_or("internal", |row| row.slug), text("detail"));
        problem.field = Some(text("field").into_boxed_str()).filter(|field| !field.is_empty());
        problem.retry_after = body.remove("retry_after_ms").and_then(|span| span.as_u64()).map(Millis);
        problem.more = body.into_iter().filter(|(name, _)| name != "title" && name != "status").collect();
        problem
    }

    /// The problem as JSON.
    pub fn body(&self) -> Value {
        serde_json::to_value(self).unwrap_or_default()
    }
}

impl serde::Serialize for Problem {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Detail and field may quote the request, which may hold a phone number.
        let members = [
            ("type", json!(format!("{}{}", table::URI, self.slug))),
            ("title", json!(self.title)),
            ("status", json!(self.status.as_u16())),
            ("detail", json!(mask_text(&self.detail))),
            ("field", json!(self.field.as_deref().map(mask_text))),
            ("retry_after_ms", json!(self.retry_after.map(|span| span.0))),
        ];
        let own: Vec<_> = members.into_iter().filter(|(_, value)| !value.is_null()).collect();
        let more = self.more.iter().filter(|(name, _)| !own.iter().any(|(taken, _)| taken == name));
        // A region's address comes from the configuration, and may look like a phone number.
        let shown = |value: &Value| if self.slug == "wrong-region" { value.clone() } else { masked(value) };
        let more: Vec<_> = more.map(|(name, value)| (name.as_str(), shown(value))).collect();
        serializer.collect_map(own.into_iter().chain(more))
    }
}

/// As it is, with every text masked: faults of a policy quote what was sent.
fn masked(value: &Value) -> Value {
    match value {
        Value::String(text) => Value::String(mask_text(text)),
        Value::Array(values) => values.iter().map(masked).collect(),
        Value::Object(fields) => fields.iter().map(|(name, value)| (name.clone(), masked(value))).collect(),
        other => other.clone(),
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut response = (self.status, self.body().to_string()).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"tidegate\""));
        }
        if let Some(span) = self.retry_after {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(span.0.div_ceil(1_000).max(1)));
        }
        response
    }
}

fn limit_words(kind: LimitKind) -> &'static str {
    match kind {
        LimitKind::Conversations => "conversations",
        LimitKind::Tickets => "waiting contacts",
        LimitKind::Seats => "seats",
        LimitKind::Lanes => "lanes",
        LimitKind::Classes => "supply classes",
        LimitKind::Engagements => "offers and claims",
        LimitKind::Effects => "effect rows",
        LimitKind::Customers => "customers",
        LimitKind::Accounts => "channel accounts",
        LimitKind::QueueLength => "the queue's length",
        LimitKind::PendingInputs => "inputs waiting for fuel",
        LimitKind::Links => "conversations of one customer, or identities of one conversation",
        _ => "a kind that this release does not name",
    }
}
