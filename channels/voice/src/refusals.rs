//! Why calls and logins are refused, and the log of it.
//!
//! A refusal belongs to a line only if it cannot be another tenant's. The others are strays, which only the operator sees.
//! Callers' numbers are never logged.

use crate::sip::{self, Message};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The least time between two log lines of one line and reason.
const LOG_EVERY: Duration = Duration::from_secs(10);

static STRAYS: AtomicU64 = AtomicU64::new(0);
static STRAY_LOG: Log = Log::new();

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reason {
    Source,
    Number,
    Login,
    /// Phones of two tenants or seats have the same username and password.
    Ambiguous,
    /// The phone is not that of its seat's present agent.
    Tenure,
    Locked,
    Blocked,
    Dial,
    DoNotCall,
    Busy,
    /// The stack has refused it with this status.
    Request(u16),
    Offer,
    Full,
    Overload,
    Suspended,
    Unavailable,
}

/// Limits the rate of log lines.
pub(crate) struct Log(Mutex<BTreeMap<Reason, Instant>>);

impl Reason {
    /// Its counter, its status and its remedy. No 503 has Retry-After, or a carrier would send no calls at all for that long.
    const fn facts(self) -> (&'static str, u16, &'static str) {
        match self {
            Self::Source => {
                ("refused_source", 403, "the source is not a trunk; if it is your carrier, add it to the trunk's addresses")
            }
            Self::Number => ("refused_number", 404, "no line has this number; add it to numbers, or add a rewrite rule"),
            Self::Login => ("refused_login", 403, "the login is wrong; check username and password_file"),
            Self::Ambiguous => ("refused_login", 403, "two phones have this username and password; change one password"),
            Self::Tenure => ("refused_login", 403, "the phone's agent does not have the seat; set a new password and tenure"),
            Self::Locked => ("refused_locked", 403, "too many wrong passwords; correct the phone's, and wait five minutes"),
            Self::Blocked => ("refused_blocked", 603, "the caller is blocked"),
            Self::Dial => ("refused_dial", 403, "a phone dialled a number that is not allowed; check the line's dial list"),
            Self::DoNotCall => ("refused_dial", 403, "a phone dialled a number that is on the do-not-call list"),
            Self::Busy => ("refused_busy", 486, "the phone's agent cannot begin a call now"),
            Self::Request(status) => ("refused_request", status, "the request is malformed or not supported; take a SIP trace"),
            Self::Offer => {
                ("refused_offer", 488, "its audio or session timer is not acceptable; check codecs, srtp and session_min_s")
            }
            Self::Full => ("refused_full", 503, "a call limit is reached; check calls_max, tenant_calls_max and rtp_ports"),
            Self::Overload => ("refused_overload", 503, "the node or the tenant is overloaded; add capacity"),
            // After a 503, a carrier may keep the other tenants' calls from this node too.
            Self::Suspended => ("refused_suspended", 480, "the tenant is suspended"),
            Self::Unavailable => ("refused_unavailable", 503, "the node is starting, draining or not ready; send calls to another"),
        }
    }

    pub(crate) const fn counter(self) -> &'static str {
        self.facts().0
    }

    pub(crate) const fn status(self) -> u16 {
        self.facts().1
    }

    /// Names the source, the number and the remedy. Without a request, a connection was refused.
    pub(crate) fn describe(self, host: IpAddr, request: Option<&Message>, may_name_number: bool) -> String {
        let plain =
            |user: &str| user.chars().filter(|c| c.is_ascii_alphanumeric() || "+-_.".contains(*c)).take(32).collect::<String>();
        let what = match request.map(|request| (request.method(), sip::dialled(request))) {
            None => format!("a connection from {host}"),
            Some(("REGISTER", [_, user])) => format!("a registration from {host} as {}", plain(&user)),
            Some(_) if !may_name_number => format!("a call from {host}"),
            Some((_, [uri, to])) => format!("a call from {host} to {}", plain(if uri.is_empty() { &to } else { &uri })),
        };
        format!("refused {what}: {}", self.facts().2)
    }
}

impl Log {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub(crate) fn write(&self, account: Option<&str>, reason: Reason, text: &str) {
        let mut logged = self.0.lock();
        if logged.get(&reason).is_none_or(|at| at.elapsed() >= LOG_EVERY) {
            logged.insert(reason, Instant::now());
            tracing::warn!(account, reason = reason.counter(), "{text}");
        }
    }
}

pub(crate) fn stray(host: IpAddr, request: Option<&Message>, reason: Reason) {
    STRAYS.fetch_add(1, Ordering::Relaxed);
    STRAY_LOG.write(None, reason, &reason.describe(host, request, matches!(reason, Reason::Source | Reason::Number)));
}

/// The refusals of this process that belong to no line.
pub fn stray_refusals() -> u64 {
    STRAYS.load(Ordering::Relaxed)
}
