//! Providers: channels that reach their customers through somebody else's service, by callbacks in and calls out.
//!
//! ```text
//! provider ── callback ─► rim ─► Provider::receive ─► Event ─► Ingress::commit ─► answered on the commit
//! provider ◄── call ───── Provider::send ◄── Outward (rates) ◄── the router's outbox, which is told how it went
//! ```
//!
//! What every provider has in common is here: the rim of callbacks with its limits and the order of a conversation ([`rim`]),
//! the client for calls out ([`http`]), one refresher of access tokens an account ([`token`]), files copied in and out
//! ([`media`]), who is reached how, may be answered how often, and what becomes of a message in parts ([`peers`]), long texts cut
//! where people would cut them ([`text`]). What is particular is one [`Provider`] an account: [`crate::wechat`], [`crate::kit`]. It refuses to know who serves whom, and writes no body, secret or token into a log.
//!
//! Drive it: make [`Ports`], one `Arc<dyn Provider>` an account, and give them to [`rim::serve`]; register each
//! [`Outward`] with the router's outbox.

pub(crate) mod campaign;
pub(crate) mod choices;
mod deferred;
pub mod event;
pub(crate) mod file_link;
pub mod health;
pub mod http;
pub(crate) mod label;
pub mod media;
mod outward;
pub mod peers;
pub(crate) mod replaceable;
pub mod rim;
mod survey;
pub mod text;
pub mod token;

pub use crate::account::Account;
pub use event::{Event, Said};
pub use health::{Health, HealthReport};
pub use outward::{BUSY_PAUSE, Outbound, Outward, PATIENCE, Rate};
pub use peers::{Allowance, Did, Peers};
pub use rim::{Handle, Intake, serve};

use crate::auth::Clock;
use axum::http::{HeaderMap, Method, StatusCode};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::ConversationId;
use tidegate_model::port::{Blobs, BoxFuture, Delivery, Ingress, Notes, Promise, PushAnswer};

/// What the router gives to providers.
#[derive(Clone)]
pub struct Ports {
    /// Customers' way in.
    pub ingress: Arc<dyn Ingress>,
    /// Files; without them media stay at the provider and are named in words.
    pub blobs: Option<Arc<dyn Blobs>>,
    /// What an account remembers over restarts.
    pub notes: Arc<dyn Notes>,
    /// Wall clock, in seconds: providers sign and date by it.
    pub clock: Clock,
}

/// A secret: never printed, compared in constant time by whoever compares it.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Secret(String);

impl Secret {
    /// A secret.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Its text, for the one place that needs it.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

/// A callback as it came. The raw body is what signatures cover.
#[derive(Clone, Copy, Debug)]
pub struct Callback<'a> {
    /// The method.
    pub method: &'a Method,
    /// The path, as it was asked for.
    pub path: &'a str,
    /// The query, undecoded; empty without one.
    pub query: &'a str,
    /// The headers.
    pub headers: &'a HeaderMap,
    /// The body.
    pub body: &'a [u8],
    /// Wall time, in seconds.
    pub now_s: u64,
}

/// What a callback is answered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The status.
    pub status: StatusCode,
    /// The body's media type.
    pub media_type: &'static str,
    /// The body.
    pub body: Vec<u8>,
}

impl Answer {
    /// 200 with a plain text.
    pub fn text(body: impl Into<Vec<u8>>) -> Self {
        Self { status: StatusCode::OK, media_type: "text/plain; charset=utf-8", body: body.into() }
    }

    /// 200 with a JSON text.
    pub fn json(body: impl Into<Vec<u8>>) -> Self {
        Self { status: StatusCode::OK, media_type: "application/json", body: body.into() }
    }

    /// A status without a word: strangers learn nothing.
    pub fn bare(status: StatusCode) -> Self {
        Self { status, media_type: "text/plain; charset=utf-8", body: Vec::new() }
    }
}

/// What a callback was found to be.
pub enum Received {
    /// Nothing to keep: checks of the address, refusals, news that nobody needs.
    Answered(Answer),
    /// To be made durable first; only then the answer goes out. Whatever cannot be made durable in time is answered 503, and
    /// the provider tries again.
    Taken {
        /// What customers said, in order.
        events: Vec<Event>,
        /// What else must be durable before the answer; `false` when it could not be.
        kept: Option<BoxFuture<bool>>,
        /// The answer.
        answer: Answer,
    },
}

/// The provider could not be asked who somebody is: later, perhaps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NoUnionId;

/// One account at a provider.
///
/// `receive` is a protocol machine without I/O: the same call at the same second gives the same. `send` is asked by the router's
/// outbox, one message a conversation at a time, in order.
pub trait Provider: Send + Sync + 'static {
    /// Whose.
    fn account(&self) -> &Account;

    /// Its customers. `receive` notes who spoke ([`Peers::heard`]) for every event that it gives; the rim logs new addresses.
    fn peers(&self) -> &Peers;

    /// Its health, if it tracks one.
    fn health(&self) -> Option<&Health> {
        None
    }

    /// Largest body of a callback; more is refused unread.
    fn body_bytes_max(&self) -> usize {
        64 << 10
    }

    /// Within which span the provider wants to be answered.
    fn patience(&self) -> Duration {
        Duration::from_secs(5)
    }

    /// A callback came.
    fn receive(&self, call: &Callback<'_>) -> Received;

    /// What the customer sent as a file at the provider, copied to our store. Asked for [`Said::Media`].
    fn copy(
        &self,
        conversation: ConversationId,
        key: &str,
    ) -> BoxFuture<Result<tidegate_model::port::FileFacts, media::CopyError>> {
        let _ = (conversation, key);
        Box::pin(std::future::ready(Err(media::CopyError::Gone)))
    }

    /// Whether [`Self::union_id`] tells anything.
    fn tells_union_ids(&self) -> bool {
        false
    }

    /// The one id that the provider gives to whoever this is on all accounts of the same owner; nothing when it has none for him.
    /// Asked when he is heard for the first time, and again while there is no answer (`Err`).
    fn union_id(&self, address: Arc<str>) -> BoxFuture<Result<Option<String>, NoUnionId>> {
        let _ = address;
        Box::pin(std::future::ready(Ok(None)))
    }

    /// What is promised of messages to customers.
    fn promise(&self) -> Promise;

    /// How fast messages may go out, over all conversations of the account.
    fn rate(&self) -> Rate;

    /// Tries to send once.
    fn send(&self, delivery: Delivery) -> BoxFuture<PushAnswer>;

    /// Whether [`Self::typing`] shows anything: to follow a conversation costs the router a live half.
    fn shows_typing(&self) -> bool {
        false
    }

    /// The agent is writing to a customer: a courtesy, which may be dropped. Must not block.
    fn typing(&self, conversation: ConversationId) {
        let _ = conversation;
    }

    /// What the account does on its own (pulling, timers) until it is dropped; nothing by default.
    fn run(&self, intake: Intake) -> BoxFuture<()> {
        let _ = intake;
        Box::pin(std::future::ready(()))
    }
}
