//! Why an operation of this crate failed.

use crate::shards::DirectoryError;
use serde_json::Value;
use tidegate_core::policy::FileFaults;
use tidegate_feature::RecordError;
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_model::{Millis, ShardId};
use tidegate_node::node::{ActivateError, CreateTenantError};
use tidegate_store::documents::DocumentError;
use tidegate_store::keys::EraseError;

/// Why an operation failed. The API matches every variant, so a new one does not compile until it has a response.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Other changes of the same records kept coming first.
    #[error("other changes came first, and nothing has changed; try again")]
    Overtaken,
    /// The node has no store for users and other documents.
    #[error("this node serves no desk and no console")]
    NoDocuments,
    /// The node cannot issue tokens.
    #[error("this node was started without API tokens and an audit log")]
    NoTokens,
    /// The node did not take an input or a query.
    #[error("the node did not take the request: {0:?}")]
    Port(PortError),
    /// A seat's access was not changed.
    #[error("the seat's access was not changed: {0:?}")]
    Seat(SeatError),
    /// A fault of the node.
    #[error("{0}")]
    Internal(&'static str),
    /// The change is made here, but a majority of nodes has not confirmed it.
    #[error("{0}")]
    NotReplicated(&'static str),
    /// The named action was not done, because it could not be recorded first.
    #[error("the audit log cannot be written")]
    Unaudited(&'static str),
    /// There are too many of something.
    #[error("{0}")]
    LimitReached(String),
    /// A document is too large to store.
    #[error("{0}")]
    TooLarge(String),
    /// What came too often, and when to try again.
    #[error("too many {0}; the request was not processed")]
    RateLimited(&'static str, Millis),
    /// The caller may not do this.
    #[error("{0}")]
    Forbidden(&'static str),
    /// A resource is not as the caller expected.
    #[error(transparent)]
    Changed(#[from] Conflict),

    /// No node of this shard answered. It may have acted.
    #[error("shard {0} does not answer; try again")]
    SilentShard(ShardId),
    /// Another shard refused, with this problem.
    #[error("another shard refused: {}", .0["detail"])]
    OfShard(Value),
    /// This shard was asked about a tenant that it does not have now.
    #[error("the tenant is in another shard, or is moving; try again")]
    TenantElsewhere,
    /// This shard lacks a tenant that has moved before. Its log may remember the tenant as gone, so it cannot begin anew there.
    #[error("this tenant has moved between shards and its data is lost; restore it from a backup, or delete it and use another id")]
    LostTenant,
    /// The directory of tenants was not changed.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// A tenant cannot be where the field with this JSON pointer wants it, and why.
    #[error("{1}")]
    BadPlace(&'static str, &'static str),

    /// No such user, or none that the caller may see.
    #[error("there is no user with this login")]
    UnknownUser,
    /// A user was given a tenant that does not exist.
    #[error("no such tenant on this node")]
    UnknownTenant,
    /// A user was given a seat that does not exist.
    #[error("the tenant has no such seat")]
    UnknownSeat,
    /// A user's role, tenant and seat do not fit together.
    #[error("an agent needs a seat, and a seat needs a tenant")]
    SeatRequired,
    /// This login cannot be used, and why.
    #[error("{0}")]
    BadLogin(&'static str),
    /// A request names a login, but none of its several tenants.
    #[error("this login belongs to several tenants")]
    SeveralMemberships,
    /// An agent's login cannot change, because the seat's user is not an agent.
    #[error("this seat belongs to a user with another role")]
    SeatOfOtherRole,

    /// A sign-in failed, and why.
    #[error("{0}")]
    SignInRefused(&'static str),
    /// A new password is easy to guess.
    #[error("choose another, such as three unrelated words")]
    WeakPassword,
    /// The one-time code is missing or wrong. A user without an authenticator app gets what they need to set one up.
    #[error("{0}")]
    CodeRequired(&'static str, Option<Value>),
    /// The user changed while their one-time code was checked.
    #[error("the user has just changed; try again")]
    UserChanged,
    /// The session can no longer be renewed.
    #[error("the session has ended; sign in again")]
    SessionEnded,

    /// The node has no keys to encrypt customer records with.
    #[error("this node stores messages unencrypted, so it keeps no customer directory")]
    NoKeys,
    /// No such customer.
    #[error("no customer has this id")]
    UnknownCustomer,
    /// The record with this id has an identity that another was to get.
    #[error("one of these numbers, addresses or ids belongs to customer {0:016x}")]
    IdentityInUse(u64),
    /// A record's key is missing.
    #[error("the key of one of the customer's records is not available; try again, or remove that record if its key is lost")]
    UnreadableCustomer,
    /// A customer cannot be recognised.
    #[error("the customer has no number, address or id to block")]
    NothingToBlock,
    /// Keys were not destroyed.
    #[error(transparent)]
    Erase(EraseError),

    /// A tenant was not created.
    #[error(transparent)]
    CreateTenant(CreateTenantError),
    /// A tenant was asked to have a smaller size than it has.
    #[error("the tenant exists with a larger size, and cannot shrink")]
    OtherSize,

    /// There is no policy text to edit.
    #[error("the tenant has no policy, or its text is lost")]
    NoPolicy,
    /// A text to edit is not TOML.
    #[error("invalid TOML: {0}")]
    InvalidToml(String),
    /// The change with this index cannot be applied.
    #[error("the path leads nowhere in this policy, or the value does not fit there")]
    BadChange(usize),
    /// No such queue.
    #[error("the active policy has no queue with this name")]
    UnknownQueue,
    /// A queue's definition has a null at this JSON pointer. TOML has none.
    #[error("null is not allowed; leave the key out to get its default")]
    NullValue(String),
    /// A queue's definition names another queue.
    #[error("the definition has another name than the queue")]
    OtherName,
    /// A queue is not as the caller expected.
    #[error("the queue is not as expected: {0}")]
    QueueChanged(Conflict),
    /// The default queue cannot be removed.
    #[error("this is the policy's default queue; change `default_queue` first")]
    DefaultQueue,
    /// An edit would make the policy invalid.
    #[error("the edited policy is invalid")]
    InvalidEdit {
        /// What is wrong with it.
        faults: FileFaults,
        /// The edited text, to which the faults' lines refer.
        text: String,
        /// The words that begin the message.
        context: &'static str,
    },
    /// An edited policy was not activated.
    #[error("the edited policy was not activated: {0:?}")]
    Activate(ActivateError),
    /// An edit was given up.
    #[error("other changes to the policy kept coming first; try again")]
    PolicyBusy,
}

/// How a resource differs from what the caller expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Conflict {
    /// It was expected not to exist.
    #[error("it exists already")]
    Exists,
    /// It was expected to exist.
    #[error("it has been removed")]
    Removed,
    /// It has another revision.
    #[error("it has been changed since it was read")]
    Changed,
}

/// Why an agent was not enabled, disabled or removed.
#[derive(Debug)]
pub enum SeatError {
    /// The agent is not on the roster, or another one has the seat by now.
    UnknownAgent,
    /// The log did not take the change.
    Port(PortError),
    /// The tenant refused the change.
    Refused(Outcome),
}

impl Error {
    pub(crate) const CAME_SECOND: Self = Self::NotReplicated("another change came first; try again");
}

impl From<PortError> for Error {
    fn from(error: PortError) -> Self {
        Self::Port(error)
    }
}

impl From<RecordError> for Error {
    fn from(error: RecordError) -> Self {
        match error {
            RecordError::Conflict => Self::Overtaken,
            RecordError::Unavailable => PortError::AskAgain { leader: None }.into(),
            RecordError::InDoubt => Self::NotReplicated("the change was not confirmed; it may take effect once more nodes respond"),
            RecordError::Document(error) => error.into(),
        }
    }
}

impl From<DocumentError> for Error {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::TooMany(_) => Self::LimitReached(error.to_string()),
            DocumentError::TooLarge => Self::TooLarge(error.to_string()),
            error => {
                tracing::error!(%error, "a document cannot be read or written");
                Self::Internal("a record cannot be read or written, and nothing has changed; see the node's log")
            }
        }
    }
}
