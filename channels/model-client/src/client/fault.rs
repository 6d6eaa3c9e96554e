//! What can go wrong with a request, and what a provider's status, headers and ends mean.
//!
//! No text, key or address of a request stands in a fault. It refuses to know what is done about it.

use crate::answer::{End, Limits, Reader};
use crate::gate::Went;
use http_body_util::{BodyExt as _, Limited};
use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::header::{DATE, HeaderMap, RETRY_AFTER};
use std::time::Duration;

/// Bytes that are read of an error's body.
const ERROR_BYTES_MAX: usize = 16 << 10;
/// The longest pause that a provider may ask for.
const PAUSE_MAX: Duration = Duration::from_secs(3_600);

/// What can go wrong with one request.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// No connection.
    #[error("cannot connect to the provider")]
    NotReached,
    /// Nothing came in time.
    #[error("the first token did not arrive in time")]
    Silent,
    /// It stopped in the middle.
    #[error("the response stalled")]
    Stalled,
    /// The connection broke, or the answer had no end.
    #[error("the response was cut off")]
    Cut,
    /// The answer passed its limits.
    #[error("the response exceeded its size limit")]
    Endless,
    /// Too many requests.
    #[error("the provider's rate limit was reached")]
    TooMuch {
        /// For how long it wants silence.
        pause: Option<Duration>,
    },
    /// The provider failed.
    #[error("the provider failed with code {code}")]
    Failed {
        /// Its code.
        code: u16,
    },
    /// The provider does not take the key, knows no such model, or the quota is used up.
    #[error("the provider rejected the key or the model, or the quota is used up (code {code})")]
    Denied {
        /// Its code.
        code: u16,
    },
    /// The provider does not take the request.
    #[error("the provider rejected the request (code {code})")]
    Refused {
        /// Its code.
        code: u16,
    },
    /// The provider holds the answer back.
    #[error("the provider's content filter blocked the answer")]
    Filtered,
    /// The response is not what the protocol says.
    #[error("the response is not in the expected format")]
    Malformed,
}

impl Fault {
    /// Its name in figures.
    pub fn name(&self) -> &'static str {
        match self {
            Self::NotReached => "not_reached",
            Self::Silent => "silent",
            Self::Stalled => "stalled",
            Self::Cut => "cut",
            Self::Endless => "endless",
            Self::TooMuch { .. } => "too_much",
            Self::Failed { .. } => "failed",
            Self::Denied { .. } => "denied",
            Self::Refused { .. } => "refused",
            Self::Filtered => "filtered",
            Self::Malformed => "malformed",
        }
    }

    pub(super) fn of(code: u16, pause: Option<Duration>) -> Self {
        match code {
            429 | 529 => Self::TooMuch { pause },
            503 if pause.is_some() => Self::TooMuch { pause },
            401..=404 => Self::Denied { code },
            408 | 409 | 425 | 500.. => Self::Failed { code },
            _ => Self::Refused { code },
        }
    }

    pub(super) fn went(&self) -> Went {
        match self {
            Self::TooMuch { pause } => Went::TooMuch(*pause),
            Self::Refused { .. } => Went::Elsewhere,
            Self::Filtered => Went::Well,
            _ => Went::Badly,
        }
    }

    /// Whether the same provider would say the same again.
    pub(super) fn is_final(&self) -> bool {
        matches!(self, Self::Denied { .. } | Self::Refused { .. } | Self::Filtered)
    }
}

/// Why there is no answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NoAnswer {
    /// No provider takes a request in time.
    #[error("every provider is busy; the first is free again in {again:?}")]
    Busy {
        /// When the first of them may be.
        again: Duration,
    },
    /// The request alone is more than a minute's budget.
    #[error("the request is larger than any provider's budget")]
    TooLarge,
    /// The time for the whole answer is over.
    #[error("the request timed out")]
    Late,
    /// The last of the tries.
    #[error(transparent)]
    Fault(#[from] Fault),
}

/// What an answer's end says against it.
pub(super) fn fault_of(end: &End) -> Option<Fault> {
    Some(match end {
        End::Complete | End::Short => return None,
        End::Filtered => Fault::Filtered,
        End::Cut => Fault::Cut,
        End::TooLong => Fault::Endless,
        End::Refused { code, .. } => Fault::of(code.unwrap_or(500), None),
    })
}

/// What an error response means, and the provider's reason for it.
pub(super) async fn refusal(status: StatusCode, headers: &HeaderMap, body: Incoming) -> (Fault, String) {
    let body = Limited::new(body, ERROR_BYTES_MAX).collect().await.map(|body| body.to_bytes()).unwrap_or_default();
    let mut reader = Reader::new(Limits { event_bytes_max: ERROR_BYTES_MAX, ..Limits::default() });
    reader.feed(&body);
    reader.end();
    let reason = if let Some(End::Refused { what, .. }) = reader.ending() { what.clone() } else { status.to_string() };
    // At OpenAI this code means that the credit is used up, and its message links there. At Alibaba it is the limit per minute.
    let body = String::from_utf8_lossy(&body);
    let is_out_of_credit = body.contains("\"insufficient_quota\"") && body.contains("openai.com");
    let code = status.as_u16();
    (if is_out_of_credit { Fault::Denied { code } } else { Fault::of(code, pause_of(headers)) }, reason)
}

/// For how long a provider wants silence: milliseconds, seconds or a date, which is compared with the answer's own.
fn pause_of(headers: &HeaderMap) -> Option<Duration> {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).map(str::trim);
    let number = |name: &str| text(name).and_then(|text| text.parse::<f64>().ok()).filter(|number| (0.0..1e9).contains(number));
    let date = |name: &str| jiff::fmt::rfc2822::parse(text(name)?).ok().map(|date| date.timestamp().as_second());
    let seconds = number("retry-after-ms").map(|ms| ms / 1_000.0).or_else(|| number(RETRY_AFTER.as_str())).or_else(|| {
        let seconds = date(RETRY_AFTER.as_str())? - date(DATE.as_str())?;
        Some(seconds.max(0) as f64)
    });
    seconds.map(|seconds| Duration::from_secs_f64(seconds).min(PAUSE_MAX))
}
