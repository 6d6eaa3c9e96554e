//! The wording of problems for customers and agents, the same on WebSocket, SSE and HTTP.

use std::borrow::Cow;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::output::Refusal;
use tidegate_model::port::{AuthError, BlobError, PortError};
use tidegate_model::problem as table;

/// A query parameter that is none of the `known` ones.
pub(crate) fn unknown_parameter(name: &str, known: &str) -> Problem {
    let shown = clip(name);
    Problem::of("unknown-parameter", format!("unknown parameter `{shown}`; expected one of: {known}")).at(shown)
}

/// Pressure: the client should wait.
pub fn busy(retry_after: Millis) -> Problem {
    Problem::of("busy", "nothing was processed; retry after retry_after_ms").after(retry_after)
}

/// This client is too fast.
pub(crate) fn rate_limited(retry_after: Millis) -> Problem {
    Problem::of("rate-limited", "nothing was processed; slow down").after(retry_after)
}

/// The frame does not fit the state of the connection.
pub(crate) fn out_of_order(detail: impl Into<Cow<'static, str>>) -> Problem {
    Problem::of("out-of-order", detail)
}

/// The same client id was used before with another content.
pub(crate) fn conflict(field: &'static str) -> Problem {
    Problem::of("conflict", "this id was used with different content; use a new id").at(field)
}

/// A token was refused. The client never learns which secret was wrong.
pub(crate) fn of_auth(error: AuthError) -> Problem {
    match error {
        AuthError::Expired => Problem::of("token-expired", "request a new token"),
        AuthError::Audience => {
            Problem::of("foreign-token", "the token was issued for another purpose; request one for this endpoint")
        }
        _ => Problem::of("unauthorised", "the token is not valid; request a new one"),
    }
}

/// An input was refused by the machine.
pub(crate) fn refused(refusal: Refusal, reason: Option<&str>) -> Problem {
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
    Problem::of(table::of_refusal(refusal), detail)
}

/// A port did not take it.
pub(crate) fn of_port(error: &PortError) -> Problem {
    match error {
        PortError::Busy { retry_after } => busy(*retry_after),
        PortError::AskAgain { .. } => busy(Millis(250)),
        PortError::Closed => Problem::of("closed", "reconnect to any node"),
        PortError::LogFailed => Problem::of("log-failed", "this node cannot write its log; try another node"),
        PortError::Invalid { what } => Problem::of("bad-field", what.clone()),
        PortError::Unknown => Problem::of("unknown", "no such tenant, conversation or agent"),
        PortError::Suspended => Problem::of("tenant-suspended", "this service is suspended; try again later"),
        PortError::Deleted => Problem::of("tenant-deleted", "this service no longer exists"),
        PortError::UnknownFile => unknown_file(),
        PortError::Files(error) => of_blob(error),
        _ => Problem::of("internal", "try again later"),
    }
}

/// A blob's error as a client is told it.
pub(crate) fn of_blob(error: &BlobError) -> Problem {
    match error {
        BlobError::TooBig { limit } => too_big(*limit),
        BlobError::Invalid { what } => Problem::of("bad-file", what.clone()),
        BlobError::TenantFull { limit } => Problem::of("no-room", format!("the tenant's file quota of {limit} bytes is used up")),
        BlobError::TooMuch { limit, retry_after } => {
            let mut problem = rate_limited(*retry_after);
            problem.detail = format!("a conversation may upload {limit} bytes per hour").into();
            problem
        }
        BlobError::DiskFull => Problem::of("no-room", "the node's disk is full; the file was not stored"),
        BlobError::Failed => Problem::of("files-failed", "the file cannot be stored or read; the node's log has the cause"),
        BlobError::Damaged => Problem::of("damaged-file", "the stored file is corrupt and cannot be downloaded"),
        BlobError::Unknown => unknown_file(),
        BlobError::Busy { retry_after } => {
            Problem::of("busy", "the file cannot be stored or read just now; try again").after(*retry_after)
        }
        BlobError::Closed => of_port(&PortError::Closed),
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
