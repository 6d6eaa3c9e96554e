//! What a client is told once: whom to ask, with which key, how long to wait.
//!
//! Addresses and keys are checked when a client is made, not when a customer waits. It refuses to know how they are used.

use crate::answer::Limits;
use crate::gate::PerMinute;
use hyper::header::HeaderValue;
use serde_json::{Map, Value};
use std::time::Duration;

/// A key for a provider; shows itself to nobody.
#[derive(Clone, Debug)]
pub struct Key {
    pub(super) bearer: HeaderValue,
    pub(super) bare: HeaderValue,
}

impl Key {
    /// A key as the provider gave it.
    ///
    /// # Errors
    /// [`SetupError::Key`] when it has letters that no header takes.
    pub fn new(key: &str) -> Result<Self, SetupError> {
        let header = |prefix: &str| {
            let mut value = HeaderValue::from_str(&format!("{prefix}{}", key.trim())).map_err(|_| SetupError::Key)?;
            value.set_sensitive(true);
            Ok(value)
        };
        Ok(Self { bearer: header("Bearer ")?, bare: header("")? })
    }
}

/// A model and where it is.
#[derive(Clone, Debug)]
pub struct Provider {
    /// Its name in logs and figures.
    pub name: String,
    /// The address before `/chat/completions`, as `http://127.0.0.1:8080/v1`. It may end in a query.
    pub address: String,
    /// The key, where it wants one.
    pub key: Option<Key>,
    /// The model's name there.
    pub model: String,
    /// Further fields of a request; `null` leaves out one of ours.
    pub extra: Map<String, Value>,
    /// Tokens of an answer. A model that turns out to reason first gets more.
    pub answer_tokens_max: u32,
    /// What the provider allows.
    pub allowed: PerMinute,
    /// Requests at once, at most.
    pub slots_max: u32,
}

impl Provider {
    /// A provider without a key that allows 60 requests and 200,000 tokens a minute, eight at once, with answers of 500 tokens.
    pub fn new(name: &str, address: &str, model: &str) -> Self {
        let [name, address, model] = [name, address, model].map(str::to_owned);
        let allowed = PerMinute { requests: 60, tokens: 200_000 };
        Self { name, address, key: None, model, extra: Map::new(), answer_tokens_max: 500, allowed, slots_max: 8 }
    }
}

/// How long is waited, and for what.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Phases {
    /// For a connection.
    pub connect: Duration,
    /// For the first word or thought, the connection included.
    pub first: Duration,
    /// From one to the next.
    pub gap: Duration,
    /// For the whole answer, other tries included.
    pub whole: Duration,
}

impl Default for Phases {
    fn default() -> Self {
        let [connect, first, gap, whole] = [1, 3, 10, 30].map(Duration::from_secs);
        Self { connect, first, gap, whole }
    }
}

/// Everything a client is told once.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Whom to ask, in this order.
    pub providers: Vec<Provider>,
    /// How long to wait.
    pub phases: Phases,
    /// How long an answer may be.
    pub limits: Limits,
    /// Requests for one answer, those that only race another not counted.
    pub tries_max: u32,
    /// Spreads pauses between tries; different on each node.
    pub seed: u64,
}

impl Setup {
    /// These providers, and defaults.
    pub fn new(providers: Vec<Provider>) -> Self {
        Self { providers, phases: Phases::default(), limits: Limits::default(), tries_max: 3, seed: 0 }
    }
}

/// Why a client cannot be made.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SetupError {
    /// Nobody to ask.
    #[error("no language model provider is configured")]
    NoProvider,
    /// An address that is none.
    #[error("the address of provider `{name}` is not an http or https URL")]
    Address {
        /// Whose.
        name: String,
    },
    /// A key that no header takes.
    #[error("the key contains characters that cannot be sent in a header")]
    Key,
}
