//! One account's callbacks: a request in, what customers said and the answer out. No I/O, no clock, no memory.
//!
//! The order is the safety: signature over the raw bytes, time, cipher, checks, and only then what the body says. Because it
//! remembers nothing, a repeated callback gives the same events with the same ids, on any node and after any restart; whoever
//! takes them keeps each id once. Strangers get a bare refusal, whatever was wrong. Drive it with [`Machine::receive`].

use super::account::Account;
use super::events::{self, Entry, Found};
use super::json::Json;
use super::profile::{MediaType, Profile, Reply};
use super::proof::InTime;
use super::request::Request;
use super::template::{Condition, Scope};
pub use crate::provider::Said;
use std::sync::Arc;

/// Most events of one callback.
pub const EVENTS_MAX: usize = 1_024;
/// Longest id, customer, conversation or kept value, in bytes.
pub const ID_BYTES_MAX: usize = 512;
/// Longest text of an event, in bytes.
pub const EVENT_TEXT_BYTES_MAX: usize = 64 << 10;

/// One account under its profile. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Machine {
    profile: Arc<Profile>,
    account: Arc<Account>,
}

/// Where a signature stands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Spot {
    /// In this header.
    Header(String),
    /// In this parameter of the query.
    Parameter(String),
}

/// What a callback was found to be.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// A question about the address, answered; nothing to keep.
    Answered(Answer),
    /// Events to make durable before the answer goes out. There may be none: a callback that nobody needs is taken, too.
    Taken {
        /// What customers said, in order.
        events: Vec<Event>,
        /// Parts of the callback that no rule reads, or that a rule could not read.
        ignored: usize,
        /// The answer.
        answer: Answer,
    },
}

/// An accepted callback.
pub(super) struct Reading {
    pub entries: Vec<Entry>,
    pub(super) reports: Vec<(String, crate::provider::campaign::ReportKind)>,
    pub ignored: usize,
    /// Entries of a batch that had no usable id or customer.
    pub unreadable: usize,
    pub answer: Answer,
    pub is_challenge: bool,
}

/// An answer: always 200, because providers take nothing else for a yes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// Its kind.
    pub media_type: MediaType,
    /// Its body.
    pub body: Vec<u8>,
}

/// Why a callback was refused: for counters and logs, never for the caller.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// No signature that holds, or a secret that does not fit.
    #[error("the signature or secret is missing or wrong")]
    Unproved,
    /// Signed, but too long ago or ahead.
    #[error("the timestamp is outside the allowed window; check the clock")]
    Stale,
    /// The body is packed: signatures cover raw bytes.
    #[error("compressed bodies are not supported")]
    Packed,
    /// The body cannot be read.
    #[error("the body does not have the format that the profile describes")]
    Body,
    /// An event without an id or customer, or with one that is too long.
    #[error("an event has no id or customer, or a value that is too long")]
    Event,
    /// More than [`EVENTS_MAX`] events.
    #[error("more than {EVENTS_MAX} events")]
    TooMany,
}

impl Refused {
    /// The status to answer with: a provider that cannot prove itself gets 401, one that we do not understand 400.
    pub const fn status(self) -> u16 {
        match self {
            Self::Unproved | Self::Stale => 401,
            Self::Packed => 415,
            Self::Body | Self::Event => 400,
            Self::TooMany => 413,
        }
    }
}

/// What a customer said or did, in the provider's own words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The provider's id: the same whenever it is told again.
    pub id: String,
    /// The customer, as the provider knows him.
    pub customer: String,
    /// The thread; the customer himself where the provider has none.
    pub conversation: String,
    /// What he wants to be called.
    pub name: Option<String>,
    /// When, in seconds since the Unix epoch, where the provider says so.
    pub at_s: Option<u64>,
    /// What.
    pub said: Said,
    /// What a message back will need, by name.
    pub kept: Vec<(String, String)>,
}

impl Machine {
    /// An account under its profile.
    pub fn new(profile: Arc<Profile>, account: Account) -> Self {
        Self { profile, account: Arc::new(account) }
    }

    /// The profile.
    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    pub(super) fn account(&self) -> &Account {
        &self.account
    }

    /// What would prove this request, and where it belongs; nothing for a profile whose callbacks bear a secret as it is. For
    /// whoever plays the provider: tests, drills, a person with curl.
    pub fn sign(&self, request: &Request<'_>) -> Option<(Spot, String)> {
        // Bytes are signed, whatever they say.
        let json = self.outer(request).ok().flatten();
        let scope = Scope { request: Some(*request), json: json.as_ref(), ..Scope::of(&self.account) };
        let signature = self.profile.signature.as_ref()?;
        Some((signature.found_in.spot()?, signature.of_request(&scope)?))
    }

    /// A callback came.
    ///
    /// # Errors
    /// [`Refused`]; the caller gets its status and no word.
    pub fn receive(&self, request: &Request<'_>) -> Result<Verdict, Refused> {
        let Reading { entries, ignored, unreadable, answer, is_challenge, .. } = self.read(request)?;
        if is_challenge {
            return Ok(Verdict::Answered(answer));
        }
        Ok(Verdict::Taken { events: entries.into_iter().map(|entry| entry.event).collect(), ignored: ignored + unreadable, answer })
    }

    /// As [`Self::receive`], with the details that only an account at work needs.
    pub(super) fn read(&self, request: &Request<'_>) -> Result<Reading, Refused> {
        let profile = &*self.profile;
        if request.headers.get("content-encoding").is_some_and(|coding| coding != "identity") {
            return Err(Refused::Packed);
        }
        let outer = self.outer(request);
        let json = outer.as_ref().ok().and_then(Option::as_ref);
        let scope = Scope { request: Some(*request), json, ..Scope::of(&self.account) };
        let signed = profile.signature.as_ref().is_some_and(|signature| signature.holds(&scope));
        if !signed && profile.signature.is_some() && profile.challenges.iter().all(|challenge| challenge.signed) {
            return Err(Refused::Unproved);
        }
        let opened = match &profile.cipher {
            Some(cipher) => Some(cipher.open(&scope).ok_or(if signed { Refused::Body } else { Refused::Unproved })?),
            None => None,
        };
        let inner = match &opened {
            Some(text) => Some(Json::parse(text).map_err(|_| Refused::Body)?),
            None => None,
        };
        let scope = Scope { json: inner.as_ref().or(json), ..scope };
        for challenge in &profile.challenges {
            if (signed || !challenge.signed) && holds(&challenge.when, &scope) {
                let answer = filled(&challenge.answer, &scope).ok_or(Refused::Body)?;
                return Ok(Reading {
                    entries: Vec::new(),
                    reports: Vec::new(),
                    ignored: 0,
                    unreadable: 0,
                    answer,
                    is_challenge: true,
                });
            }
        }
        if (profile.signature.is_some() && !signed) || !holds(&profile.checks, &scope) {
            return Err(Refused::Unproved);
        }
        if profile.window.as_ref().is_some_and(|window| window.judge(&scope, request.now_s) == InTime::No) {
            return Err(Refused::Stale);
        }
        // Proved: from here on a fault is the provider's, or the profile's.
        if outer.is_err() {
            return Err(Refused::Body);
        }
        let Found { entries, reports, ignored, unreadable } = events::read(profile, &scope)?;
        let answer = filled(&profile.answer, &scope).ok_or(Refused::Body)?;
        Ok(Reading { entries, reports, ignored, unreadable, answer, is_challenge: false })
    }

    /// The body as JSON, where it should be that: nothing for forms and for questions without a body.
    fn outer<'a>(&self, request: &Request<'a>) -> Result<Option<Json<'a>>, &'static str> {
        if self.profile.is_form || request.body.is_empty() { Ok(None) } else { Json::parse(request.body).map(Some) }
    }
}

/// Fuzz entry: the bytes as a callback of one of the product's profiles, first as they are and then signed as the provider would.
/// Panics are findings; so is anything that is taken or answered without a proof, and a repetition that gives something else.
pub fn fuzz_callback(data: &[u8]) {
    let Some((&[which, split], data)) = data.split_first_chunk::<2>() else { return };
    let machines = fuzz_machines();
    let machine = &machines[usize::from(which) % machines.len()];
    let (query, body) = data.split_at(data.len() * usize::from(split) / 255);
    let query: String = String::from_utf8_lossy(query).chars().filter(|c| c.is_ascii_graphic()).collect();
    let mut headers = axum::http::HeaderMap::new();
    for (name, value) in [
        ("timestamp", "1000000"),
        ("webhook-id", "m1"),
        ("webhook-timestamp", "1000"),
        ("x-lark-request-nonce", "n"),
        ("x-lark-request-timestamp", "1000"),
    ] {
        headers.insert(name, axum::http::HeaderValue::from_static(value));
    }
    let method = if body.is_empty() { "GET" } else { "POST" };
    let request = Request { method, query: &query, headers: &headers, body, now_s: 1_000 };
    assert!(machine.receive(&request).is_err(), "a callback without a proof was taken by {}", machine.profile().name());
    let Some((spot, signature)) = machine.sign(&request) else { return };
    let (mut headers, mut query) = (headers.clone(), query.clone());
    match spot {
        Spot::Header(name) => {
            let name = axum::http::HeaderName::from_bytes(name.as_bytes()).expect("a header's name");
            headers.insert(name, signature.parse().expect("a signature is ASCII"));
        }
        // One that stands there already makes two.
        Spot::Parameter(name) if query.contains(&name) || query.contains('%') => return,
        Spot::Parameter(name) => query = format!("{query}&{name}={signature}"),
    }
    let signed = Request { query: &query, headers: &headers, ..request };
    let verdict = machine.receive(&signed);
    assert_ne!(verdict, Err(Refused::Unproved), "a signed callback of {} was refused", machine.profile().name());
    assert_eq!(verdict, machine.receive(&signed), "the same callback gave something else");
    if let Ok(Verdict::Taken { events, .. }) = verdict {
        assert!(events.len() <= EVENTS_MAX && events.iter().all(|event| !event.id.is_empty() && !event.customer.is_empty()));
    }
}

/// An account under each of the product's profiles, with secrets that no fuzzer finds.
fn fuzz_machines() -> &'static [Machine] {
    static MACHINES: std::sync::OnceLock<Vec<Machine>> = std::sync::OnceLock::new();
    MACHINES.get_or_init(|| {
        let machine = |(name, text): &(&str, &str)| {
            let profile = Profile::parse(name, text).expect("a profile of the product");
            let secret = |name: &String| (name.clone(), vec!["whsec_dGhlIHNlY3JldCBvZiB0aGUgZnV6eiB0YXJnZXRz".to_owned()]);
            let secrets: Vec<_> = profile.secrets().iter().map(secret).collect();
            let settings: Vec<_> = profile.settings().iter().map(|name| (name.clone(), "1".to_owned())).collect();
            let account = Account::new(&profile, "https://callbacks.example/a", &secrets, &settings).expect("an account");
            Machine::new(Arc::new(profile), account)
        };
        super::BUILTIN.iter().map(machine).collect()
    })
}

pub(super) fn holds(conditions: &[Condition], scope: &Scope<'_>) -> bool {
    conditions.iter().all(|condition| condition.holds(scope))
}

fn filled(reply: &Reply, scope: &Scope<'_>) -> Option<Answer> {
    Some(Answer { media_type: reply.media_type, body: reply.body.bytes(scope)?.into_owned() })
}
