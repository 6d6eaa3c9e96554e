//! Errors of the customer and desk protocols, the same on WebSocket, SSE and HTTP.
//!
//! `tidegate_http::Problem` builds and writes every problem. This type adapts it for the released frames and protocol machines, whose
//! signatures have other field types, and adds the wording for customers and agents.

use axum::response::{IntoResponse, Response};
use serde::Serialize;
use std::borrow::Cow;
use tidegate_model::Millis;
use tidegate_model::output::Refusal;
use tidegate_model::port::{AuthError, BlobError, PortError};
use tidegate_model::problem as table;

/// A released [`Problem`] has no room for this one's further members, so its `field` carries them as JSON.
const WRONG_REGION: &str = "wrong-region";

/// A problem.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    /// Last part of the type's URN.
    pub slug: &'static str,
    /// Short text, the same for every occurrence.
    pub title: &'static str,
    /// HTTP status that fits.
    pub status: u16,
    /// What was wrong this time, and what to do.
    pub detail: Cow<'static, str>,
    /// The field concerned, when one is.
    pub field: Option<String>,
    /// When to try again, when that helps.
    pub retry_after: Option<Millis>,
}

impl From<&Problem> for tidegate_http::Problem {
    fn from(problem: &Problem) -> Self {
        let Problem { slug, title, status, detail, field, retry_after } = problem.clone();
        let status = status.try_into().unwrap_or(axum::http::StatusCode::INTERNAL_SERVER_ERROR);
        let (field, more) = match field {
            Some(members) if slug == WRONG_REGION => (None, serde_json::from_str(&members).unwrap_or_default()),
            field => (field.map(Into::into), serde_json::Map::new()),
        };
        Self { slug, status, title, detail, field, retry_after, more }
    }
}

/// A problem as an HTTP answer (RFC 9457).
impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        tidegate_http::Problem::from(&self).into_response()
    }
}

impl Serialize for Problem {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        tidegate_http::Problem::from(self).serialize(serializer)
    }
}

impl Problem {
    pub(crate) fn from_details(problem: tidegate_http::Problem) -> Self {
        let tidegate_http::Problem { slug, status, title, detail, field, retry_after, more } = problem;
        let field = if slug == WRONG_REGION { serde_json::to_string(&more).ok() } else { field.map(Into::into) };
        Self { slug, title, status: status.as_u16(), detail, field, retry_after }
    }

    /// A problem of the table, without field. A slug without a row (a test looks for them) is a fault of ours: 500.
    pub fn of(slug: &'static str, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::from_details(tidegate_http::Problem::of(slug, detail))
    }

    /// As [`Self::of`], for a slug that may have no row yet; where there is one, its title and status hold.
    pub fn new(slug: &'static str, title: &'static str, status: u16, detail: impl Into<Cow<'static, str>>) -> Self {
        match table::find(slug) {
            Some(_) => Self::of(slug, detail),
            None => Self { title, status, ..Self::of(slug, detail) },
        }
    }

    /// Names the field.
    #[must_use]
    pub fn at(mut self, field: impl Into<String>) -> Self {
        self.field = Some(field.into());
        self
    }

    /// A field that is missing, of the wrong type, or out of its limit.
    pub fn field(field: &str, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::from_details(tidegate_http::Problem::field(field, detail))
    }

    /// A parameter of a path or query that is out of its form.
    pub fn parameter(name: &str, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::from_details(tidegate_http::Problem::parameter(name, detail))
    }

    /// A query parameter that is none of the `known` ones.
    pub(crate) fn unknown_parameter(name: &str, known: &str) -> Self {
        let shown = clip(name);
        Self::of("unknown-parameter", format!("unknown parameter `{shown}`; expected one of: {known}")).at(shown)
    }

    /// Not JSON, or not the object expected.
    pub fn malformed(detail: impl Into<Cow<'static, str>>) -> Self {
        Self::from_details(tidegate_http::Problem::malformed(detail))
    }

    /// Pressure: the client should wait.
    pub fn busy(retry_after: Millis) -> Self {
        Self { retry_after: Some(retry_after), ..Self::of("busy", "nothing was processed; retry after retry_after_ms") }
    }

    /// This client is too fast.
    pub fn rate(retry_after: Millis) -> Self {
        Self { retry_after: Some(retry_after), ..Self::of("rate-limited", "nothing was processed; slow down") }
    }

    /// The frame does not fit the state of the connection.
    pub fn order(detail: impl Into<Cow<'static, str>>) -> Self {
        Self::of("out-of-order", detail)
    }

    /// The same client id was used before with another content.
    pub fn conflict(field: &'static str) -> Self {
        Self::of("conflict", "this id was used with different content; use a new id").at(field)
    }

    /// A token was refused. The client never learns which secret was wrong.
    pub fn auth(error: AuthError) -> Self {
        match error {
            AuthError::Expired => Self::of("token-expired", "request a new token"),
            AuthError::Audience => {
                Self::of("foreign-token", "the token was issued for another purpose; request one for this endpoint")
            }
            _ => Self::of("unauthorised", "the token is not valid; request a new one"),
        }
    }

    /// An input was refused by the machine.
    pub fn refused(refusal: Refusal, reason: Option<&str>) -> Self {
        let detail: Cow<'static, str> = match refusal {
            Refusal::UnknownSeat | Refusal::UnknownAccount => "no such agent or channel account in this tenant".into(),
            Refusal::UnknownQueue => "no such queue in the active policy".into(),
            Refusal::UnknownClass => "no such class in the active policy".into(),
            Refusal::NotOpen => "this conversation has no open contact".into(),
            Refusal::OfferGone => "the offer has expired, or was accepted or withdrawn".into(),
            Refusal::ClaimGone => "the claim has ended or belongs to another agent".into(),
            Refusal::NotSignedIn => "the agent is not signed in".into(),
            Refusal::AlreadyOpen => "this conversation already has an open contact".into(),
            Refusal::NoPolicy => "no policy is active yet".into(),
            Refusal::Limit(kind) => format!("the tenant's limit of {kind:?} is reached").into(),
            Refusal::Malformed => "the request contradicts itself".into(),
            Refusal::Rule(_) => format!("refused by rule: {}", reason.unwrap_or("unnamed")).into(),
            // The table says what the others mean, and what to do.
            _ => table::find(table::of_refusal(refusal))
                .map_or("the request could not be processed".into(), |row| format!("{} {}", row.means.en, row.remedy.en).into()),
        };
        Self::of(table::of_refusal(refusal), detail)
    }

    /// A port did not take it.
    pub fn port(error: &PortError) -> Self {
        match error {
            PortError::Busy { retry_after } => Self::busy(*retry_after),
            PortError::AskAgain { .. } => Self::busy(Millis(250)),
            PortError::Closed => Self::of("closed", "reconnect to any node"),
            PortError::LogFailed => Self::of("log-failed", "this node cannot write its log; try another node"),
            PortError::Invalid { what } => Self::of("bad-field", what.clone()),
            PortError::Unknown => Self::of("unknown", "no such tenant, conversation or agent"),
            PortError::Suspended => Self::of("tenant-suspended", "this service is suspended; try again later"),
            PortError::Deleted => Self::of("tenant-deleted", "this service no longer exists"),
            PortError::UnknownFile => unknown_file(),
            PortError::Files(error) => of_blob(error),
            _ => Self::of("internal", "try again later"),
        }
    }
}

/// A blob's error as a client is told it.
pub(crate) fn of_blob(error: &BlobError) -> Problem {
    match error {
        BlobError::TooBig { limit } => too_big(*limit),
        BlobError::Invalid { what } => Problem::of("bad-file", what.clone()),
        BlobError::TenantFull { limit } => Problem::of("no-room", format!("the tenant's file quota of {limit} bytes is used up")),
        BlobError::TooMuch { limit, retry_after } => {
            let mut problem = Problem::rate(*retry_after);
            problem.detail = format!("a conversation may upload {limit} bytes per hour").into();
            problem
        }
        BlobError::DiskFull => Problem::of("no-room", "the node's disk is full; the file was not stored"),
        BlobError::Failed => Problem::of("files-failed", "the file cannot be stored or read; the node's log has the cause"),
        BlobError::Damaged => Problem::of("damaged-file", "the stored file is corrupt and cannot be downloaded"),
        BlobError::Unknown => unknown_file(),
        BlobError::Busy { retry_after } => Problem {
            retry_after: Some(*retry_after),
            ..Problem::of("busy", "the file cannot be stored or read just now; try again")
        },
        BlobError::Closed => Problem::port(&PortError::Closed),
        _ => Problem::of("internal", "try again later"),
    }
}

/// Nobody learns whether the file is elsewhere.
pub(crate) fn unknown_file() -> Problem {
    Problem::of("unknown-file", "upload the file to this conversation first").at("file")
}

pub(crate) fn too_big(limit: u64) -> Problem {
    Problem::of("too-large", format!("at most {limit} bytes"))
}

/// A short, printable form of something a client sent.
pub(crate) fn clip(text: &str) -> String {
    let mut out: String = text.chars().take(40).map(|c| if c.is_control() { '?' } else { c }).collect();
    if text.chars().nth(40).is_some() {
        out.push('…');
    }
    out
}
