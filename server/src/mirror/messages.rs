//! What nodes ask each other under `ServiceId::Sockets`. It is JSON, so that a later release can add members.

use crate::channels::AccountsCopy;
use crate::shards::{Entry, Shards, State};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tidegate_channels::NamesCopy;
use tidegate_model::port::PortError;
use tidegate_model::wire::ServiceId;
use tidegate_model::{AccountId, ConversationId, Millis, SeatId, ShardId, TenantId};
use tidegate_router::audit::Actor;

/// Lines of a conversation, each with whether the customer wrote it.
pub(super) type Lines = Vec<(bool, String)>;

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// Answered with [`Changes`] once there are any, or after a while with none.
    Changes(Position),
    /// Answered with an optional [`HintAnswer`].
    Hint { tenant: TenantId, question: String, before: Lines },
    /// Answered with an optional text.
    Summary { tenant: TenantId, said: Lines },
    /// What an agent made of a draft.
    Judged {
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        n: u32,
        draft: Draft,
        verdict: String,
        sent: Option<u32>,
    },
    /// What is known of an upload by this seat, or else by the customer. Answered with [`FileAnswer`].
    File { tenant: TenantId, conversation: ConversationId, seat: Option<SeatId>, hash: [u8; 32] },
    /// Whose an API token is. Answered with an optional [`Holder`].
    Holder { token: String },
    /// Has the audit log record that the edge which asks is drained. Answered with whether it has.
    Drain(Actor),
}

/// A draft's text and source.
pub(super) type Draft = (String, Option<String>);
/// A draft and an alert.
pub(super) type HintAnswer = (Option<Draft>, Option<String>);

#[derive(Serialize, Deserialize)]
pub(super) enum FileAnswer {
    Found { bytes: u64, media_type: String, name: String },
    Unknown,
    Damaged,
    Busy,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Holder {
    pub(super) name: String,
    pub(super) role: String,
    pub(super) tenant: Option<TenantId>,
    /// The token's public id.
    pub(super) id: String,
}

/// A place in one process's sequence of changes. Any other process answers from the start of its own.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) process: u64,
    pub(super) version: u64,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Changes {
    pub(super) position: Position,
    /// Whether the shard has no further change now.
    pub(super) is_complete: bool,
    /// Of the shard's desk tokens.
    pub(super) epoch: u64,
    pub(super) tenants: Vec<(TenantId, Settings)>,
}

/// What a tenant's sockets need.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Settings {
    /// See [`rank`].
    pub(super) rank: u64,
    pub(super) accounts: AccountsCopy,
    pub(super) names: NamesCopy,
    pub(super) lifecycle: Lifecycle,
    /// Its weight in admission control, and the accounts whose customers go first.
    pub(super) admission: (Option<u32>, Vec<AccountId>),
    pub(super) sessions_per_second: Option<u32>,
    /// Whether it has an AI agent, without which desks get no drafts.
    pub(super) has_assistant: bool,
}

/// What `Ingress::check_active` says at the tenant's shard.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Lifecycle {
    #[default]
    Active,
    Suspended,
    Deleted,
}

impl Lifecycle {
    pub(super) fn of(checked: &Result<(), PortError>) -> Self {
        match checked {
            Ok(()) => Self::Active,
            Err(PortError::Deleted) => Self::Deleted,
            Err(_) => Self::Suspended,
        }
    }

    pub(super) const fn check(self) -> Result<(), PortError> {
        match self {
            Self::Active => Ok(()),
            Self::Suspended => Err(PortError::Suspended),
            Self::Deleted => Err(PortError::Deleted),
        }
    }
}

/// Grows when a move begins and again when it ends, so that the target's settings outrank the source's.
pub(super) fn rank(entry: &Entry) -> u64 {
    2 * u64::from(entry.move_number) + u64::from(!matches!(entry.state, State::Moving { .. }))
}

/// None if the shard does not answer.
pub(super) async fn ask<T: DeserializeOwned>(shards: &Shards, shard: ShardId, request: &Request, deadline: Millis) -> Option<T> {
    let body = serde_json::to_vec(request).ok()?;
    serde_json::from_slice(&shards.ask(shard, ServiceId::Sockets, body, deadline).await.ok()?).ok()
}
