//! Providers: how a message leaves through somebody else's service, and what must outlive a node for one of its accounts.
//!
//! A channel whose messages are called out to a provider (WeChat, a webhook) is a [`PushChannel`], one an account. It names its
//! [`Promise`]: at most once (what nobody knows is never tried again) or at least once (it is, with the same effect id, by which
//! a provider that de-duplicates makes it exactly once). The router's outbox refuses to know the provider's protocol; the
//! channel refuses to know about retries, order and deadlines. [`Notes`] keep the little that an account must remember and that
//! stands in no entry: a cursor, a doorbell that was heard and not yet answered.
//!
//! [`crate::port`] re-exports all of it.

use crate::ids::{AccountId, ConversationId, EffectId, TenantId};
use crate::output::Item;
use crate::port::BoxFuture;
use crate::time::{Millis, Timestamp};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Longest note of an account, in bytes.
pub const NOTE_BYTES_MAX: usize = 64 << 10;

/// What a channel promises to its customers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Promise {
    /// A message whose fate is unknown is reported InDoubt and not sent again.
    AtMostOnce,
    /// A message whose fate is unknown is sent again, with the same effect id, while it is valid.
    AtLeastOnce,
}

/// One message on its way out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery {
    /// The tenant.
    pub tenant: TenantId,
    /// The account.
    pub account: AccountId,
    /// The conversation.
    pub conversation: ConversationId,
    /// The row: the provider's idempotency key, the same on every attempt and after a restart.
    pub effect: EffectId,
    /// The transcript item's number.
    pub n: u32,
    /// What it is.
    pub item: Item,
    /// The body of messages.
    pub body: Arc<[u8]>,
    /// 1 on the first attempt.
    pub attempt: u32,
    /// Log time after which nobody is interested in the answer.
    pub valid_until: Timestamp,
}

/// How an attempt came out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PushAnswer {
    /// The provider took it.
    Sent,
    /// It will never arrive: the provider refused it for good, or the channel knows that it would.
    Refused(Undelivered),
    /// The provider did not take it and says when to try again (zero: as the outbox likes).
    Later {
        /// Pause.
        after: Millis,
    },
    /// Nobody knows: the connection broke after the request was written, or no answer came.
    Unknown,
}

/// Why a message will never arrive, as far as an agent can use it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Undelivered {
    /// The provider refused it and nothing better is known.
    #[default]
    Refused,
    /// As many answers as the provider allows followed the customer's last word: he must write first.
    Spent,
    /// The customer's last word is too long ago for the provider: he must write first.
    TooLate,
    /// The customer takes no messages: he left, or blocked the account.
    Recipient,
    /// The provider does not take this content.
    Content,
    /// The account may not send: frozen, without the right, its secret refused.
    Account,
}

impl Undelivered {
    /// All of them; the place is the number in entries and indexes.
    pub const ALL: [Self; 6] = [Self::Refused, Self::Spent, Self::TooLate, Self::Recipient, Self::Content, Self::Account];

    /// A short name for programs.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Spent => "reply_budget_spent",
            Self::TooLate => "reply_window_closed",
            Self::Recipient => "recipient",
            Self::Content => "content",
            Self::Account => "account",
        }
    }
}

/// A provider's way out, one an account.
pub trait PushChannel: Send + Sync + 'static {
    /// What the channel promises.
    fn promise(&self) -> Promise;

    /// Tries once. A future that does not end within the outbox's patience is dropped and counts as [`PushAnswer::Unknown`].
    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer>;
}

/// How many answers a provider still lets through in one conversation, and until when.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Replies {
    /// Messages.
    pub left: u16,
    /// Wall time, in milliseconds since the Unix epoch.
    pub until_ms: u64,
}

/// Why a note was not kept.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NoteError {
    /// Longer than [`NOTE_BYTES_MAX`].
    TooLong,
    /// The disk said so; what was kept before stands.
    Disk {
        /// What it said.
        what: String,
    },
}

/// What an account remembers over restarts: one note each, written as a whole.
pub trait Notes: Send + Sync + 'static {
    /// The newest note that was kept; nothing when there is none.
    fn read(&self, tenant: TenantId, account: AccountId) -> BoxFuture<Result<Option<Vec<u8>>, NoteError>>;

    /// Keeps a note; durable when this resolves. Of several at once the last one asked for stays.
    fn keep(&self, tenant: TenantId, account: AccountId, note: Vec<u8>) -> BoxFuture<Result<(), NoteError>>;

    /// A second note for each account, which lists the replies that it holds back. Without one they are held in memory only.
    fn held_replies(&self) -> Option<Arc<dyn Notes>> {
        None
    }
}
