//! Ports between channels and router: boxed futures that name no runtime, so that neither side imports the other.
//!
//! Delivery is by pull: a port wakes the connection with the newest number, and the connection reads numbered transcript
//! pages at its own pace. A slow reader therefore buffers nothing, and a resumed one continues where it stopped. Seat notices
//! are small and bounded; when a desk cannot keep up it is told to resynchronise from a [`SeatSnapshot`].
//!
//! Beside the numbered world stand views and signals ([`Standing`], [`OfferContext`], [`Catalogue`], typing): never logged,
//! never promised, each with a default that says nothing, so that a port without them is still a port.

use crate::identity::Evidence;
use crate::ids::{AccountId, ClaimId, ContactId, ConversationId, NodeId, OfferId, SeatId, TenantId};
use crate::input::{Inbound, SeatInput};
use crate::name::{ClassName, Level, QueueName, SkillName};
use crate::output::{Item, Outcome, Parked, Presence, Role, SeatNotice};
use crate::policy::Desk;
use crate::time::{Millis, Timestamp};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::future::Future;
use core::pin::Pin;
use serde::{Deserialize, Serialize};

pub use crate::file::{BlobError, BlobPart, BlobReader, BlobWriter, Blobs, FileFacts, FileHash, FileOwner, FileRef, Uploader};
pub use crate::provider::{Delivery, NoteError, Notes, Promise, PushAnswer, PushChannel, Replies, Undelivered};

/// A future that names no runtime.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send + 'static>>;

/// Why a port did not take something. Nothing of it was logged unless the variant says so.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PortError {
    /// Queues are full; try again after the span.
    Busy {
        /// Suggested pause.
        retry_after: Millis,
    },
    /// The node is draining or down.
    Closed,
    /// The log cannot be written: nothing more is acknowledged.
    LogFailed,
    /// A field is out of its limit.
    Invalid {
        /// Which, and what was expected.
        what: String,
    },
    /// No such tenant, conversation or seat here.
    Unknown,
    /// The file was not brought for this conversation by who names it.
    UnknownFile,
    /// The file store did not answer as it should.
    Files(BlobError),
    /// This node does not lead the cell, or no longer does. Whether the input was taken is not known: ask again with the same id,
    /// and it is taken once.
    AskAgain {
        /// Who leads, as far as is known.
        leader: Option<NodeId>,
    },
    /// The tenant is suspended. A provider or a mail server should be told to try again later.
    Suspended,
    /// The tenant was deleted.
    Deleted,
}

impl core::fmt::Display for PortError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Busy { retry_after } => write!(f, "the node is busy; try again in {} ms", retry_after.0),
            Self::Closed => f.write_str("the node has stopped"),
            Self::LogFailed => f.write_str("the node's log cannot be written or read"),
            Self::Invalid { what } => f.write_str(what),
            Self::Unknown => f.write_str("the tenant, agent or conversation is unknown"),
            Self::UnknownFile => f.write_str("the file is unknown"),
            Self::Files(error) => write!(f, "the file store failed: {error:?}"),
            Self::AskAgain { .. } => f.write_str("another node must answer; try again"),
            Self::Suspended => f.write_str("the tenant is suspended"),
            Self::Deleted => f.write_str("the tenant is deleted"),
        }
    }
}

impl core::error::Error for PortError {}

/// Customers' way in.
pub trait Ingress: Send + Sync + 'static {
    /// Takes one event. The future resolves once the event is durable **and** decided; it borrows nothing.
    fn accept(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>>;

    /// Takes one event and resolves as soon as it is durable, decided or not: what a provider is answered on. What the machine
    /// made of it stands in the transcript; a refused one is counted there.
    fn commit(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<(), PortError>> {
        let accepted = self.accept(tenant, inbound);
        Box::pin(async move { accepted.await.map(drop) })
    }

    /// Whether the tenant's customers and agents are served. [`Self::accept`] and [`Self::commit`] check this themselves, so a channel
    /// calls it to refuse a session or a call, and to end a connection. Must not block.
    ///
    /// # Errors
    /// [`PortError::Suspended`] or [`PortError::Deleted`].
    fn check_active(&self, tenant: TenantId) -> Result<(), PortError> {
        let _ = tenant;
        Ok(())
    }

    /// Admission control: call it before doing any work for a customer who may be new, and only once for each attempt.
    /// A conversation with an open contact is always admitted; pass `ConversationId::NONE` if it is not known yet. Must not block.
    ///
    /// # Errors
    /// The node is overloaded; the customer should retry after this delay.
    fn admit(&self, tenant: TenantId, account: AccountId, conversation: ConversationId) -> Result<(), Millis> {
        let _ = (tenant, account, conversation);
        Ok(())
    }

    /// Whether the customer or the conversation is blocked; either may be `NONE`. True counts as one refusal. [`Self::accept`] and
    /// [`Self::commit`] check this themselves, so a channel calls it only to refuse before it answers a call or stores a file.
    fn is_blocked(&self, tenant: TenantId, conversation: ConversationId, customer: crate::CustomerId) -> bool {
        let _ = (tenant, conversation, customer);
        false
    }

    /// Transcript items after number `after`, at most `max`, oldest first, with bodies.
    fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>>;

    /// Resolves once this node has every item of the tenant that a client can have seen, on any node; `Busy` while it is behind.
    /// Call it before telling a client that such an item does not exist.
    fn catch_up(&self, tenant: TenantId) -> BoxFuture<Result<(), PortError>> {
        let _ = tenant;
        Box::pin(core::future::ready(Ok(())))
    }

    /// The version of the deciding code that a tenant runs. In a cluster it rises once every node knows it.
    fn logic_version(&self, tenant: TenantId) -> BoxFuture<Result<u32, PortError>> {
        let _ = tenant;
        Box::pin(core::future::ready(Err(PortError::Unknown)))
    }

    /// The conversations in which a customer has written, on any channel, the one that began last first.
    fn conversations_of(&self, tenant: TenantId, customer: crate::CustomerId) -> BoxFuture<Result<Vec<ConversationId>, PortError>> {
        let _ = (tenant, customer);
        Box::pin(core::future::ready(Ok(Vec::new())))
    }

    /// Registers a connection of the conversation; it is woken for every later item until the guard is dropped.
    fn watch(&self, tenant: TenantId, conversation: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch>;

    /// Where the conversation's contact stands in its queue; nothing when it does not wait. A view beside the deciding
    /// thread: it follows within moments and may be asked often. O(log of the queue's length).
    fn standing(&self, tenant: TenantId, conversation: ConversationId) -> Option<Standing> {
        let _ = (tenant, conversation);
        None
    }

    /// Whether a queue is outside its opening hours now; nothing when it is open. Without a name, the account's own queue.
    fn closure(
        &self,
        tenant: TenantId,
        account: AccountId,
        queue: QueueName,
    ) -> BoxFuture<Result<Option<crate::hours::Closure>, PortError>> {
        let _ = (tenant, account, queue);
        Box::pin(core::future::ready(Ok(None)))
    }

    /// Whether a ready agent, busy or not, serves a queue, or the overflow that takes its contacts now. Without a name, the account's
    /// own queue. It asks the deciding thread, so callers cache the answer.
    fn is_staffed(&self, tenant: TenantId, account: AccountId, queue: QueueName) -> BoxFuture<Result<bool, PortError>> {
        let _ = (tenant, account, queue);
        Box::pin(core::future::ready(Ok(true)))
    }

    /// The customer is writing. Goes on to the desk that serves the conversation, if any; too many are dropped. Must not
    /// block.
    fn typing(&self, tenant: TenantId, conversation: ConversationId) {
        let _ = (tenant, conversation);
    }

    /// What the customer of a conversation wants to be called; kept in memory only, and only so many. Must not block.
    fn introduce(&self, tenant: TenantId, conversation: ConversationId, name: &str) {
        let _ = (tenant, conversation, name);
    }

    /// How many answers the conversation's provider still lets through; goes on to the desk that serves the conversation, if
    /// any, and stands beside its next offer. Kept in memory only. Must not block.
    fn replies(&self, tenant: TenantId, conversation: ConversationId, replies: Replies) {
        let _ = (tenant, conversation, replies);
    }
}

/// A registration; dropping it ends it.
pub trait Watch: Send + Sync {}

/// A customer's connection as the router sees it.
pub trait Egress: Send + Sync + 'static {
    /// Items up to `n` exist. Must not block; may be called often, with any `n`.
    fn wake(&self, conversation: ConversationId, n: u32);

    /// The agent is writing: ephemeral, may be dropped. Must not block.
    fn typing(&self, conversation: ConversationId, seat: SeatId) {
        let _ = (conversation, seat);
    }
}

/// Where a waiting contact stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Standing {
    /// The queue.
    pub queue: QueueName,
    /// Its place by seniority, from 1; one that is being offered keeps its place.
    pub position: u32,
    /// Contacts that wait in the queue, this one included.
    pub waiting: u32,
    /// How long it will still wait, as an interval; nothing when too little is known for one.
    pub wait: Option<WaitInterval>,
    /// Log time of this view.
    pub at: Timestamp,
}

/// Quantiles of the remaining wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WaitInterval {
    /// Over within this span with probability one half.
    pub p50: Millis,
    /// Over within this span with probability nine tenths.
    pub p90: Millis,
}

/// What stands in place of a body whose customer was erased. No text is so: this byte begins none in UTF-8.
pub const ERASED: &[u8] = &[0xff];

/// One transcript item with its body.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TranscriptItem {
    /// Number, gap-free from 1.
    pub n: u32,
    /// Log time.
    pub at: Timestamp,
    /// What it is.
    pub item: Item,
    /// Body of messages, empty otherwise; of files what is said of them ([`Self::file`]); [`ERASED`] when that is gone for good.
    pub body: Arc<[u8]>,
}

impl TranscriptItem {
    /// Whether it had a body that nobody can read any more, because the customer was erased.
    pub fn is_erased(&self) -> bool {
        *self.body == *ERASED
    }

    /// What is said of the file, when the item is one and its body is still kept.
    pub fn file(&self) -> Option<FileRef<'_>> {
        self.item.is_file().then(|| FileRef::decode(&self.body, 0).ok()).flatten()
    }
}

/// Agents' way in.
pub trait SeatPort: Send + Sync + 'static {
    /// Takes one command. The future resolves once the command is durable and decided.
    fn command(&self, tenant: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>>;

    /// The seat as it stands: presence, open offers, claims.
    fn snapshot(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<SeatSnapshot, PortError>>;

    /// Registers the seat's desk; a later registration of the same seat replaces the earlier one, which is told so.
    fn watch(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch>;

    /// What a gateway checks before it serves a desk or ends a lease; the default for a seat that is not known.
    fn status(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<SeatStatus, PortError>> {
        let _ = (tenant, seat);
        Box::pin(core::future::ready(Ok(SeatStatus::default())))
    }

    /// Whether the agent is the assignee of the conversation's open contact, or else of its last one. An assignee may read the
    /// conversation without a claim, and resume or reopen it.
    fn is_assignee(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>> {
        let _ = (tenant, seat, conversation);
        Box::pin(core::future::ready(Ok(false)))
    }

    /// Whether the conversation's queue is one of the agent's, and lets its agents read and take over each other's conversations.
    fn has_team_access(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>> {
        let _ = (tenant, seat, conversation);
        Box::pin(core::future::ready(Ok(false)))
    }

    /// Whether the history lets the agent read a contact of the conversation: any, or the one that was open `at`.
    fn may_read_past(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        at: Option<crate::Timestamp>,
    ) -> BoxFuture<Result<bool, PortError>> {
        let _ = (tenant, seat, conversation, at);
        Box::pin(core::future::ready(Ok(false)))
    }

    /// A number for each of the agent's lists, "mine" and "unassigned", that changes when the list does.
    fn list_versions(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<(u64, u64), PortError>> {
        let _ = (tenant, seat);
        Box::pin(core::future::ready(Ok((0, 0))))
    }

    /// The log time now, and the milliseconds to add to it for the real time. [`PortError::Unknown`] from a port without a clock.
    fn clock(&self, tenant: TenantId) -> BoxFuture<Result<(Timestamp, i64), PortError>> {
        let _ = tenant;
        Box::pin(core::future::ready(Err(PortError::Unknown)))
    }

    /// What a desk shows beside an offer; nothing when it is not known. Waits a few milliseconds at most for a view that
    /// has not caught up with the offer yet.
    fn context(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<OfferContext>> {
        let _ = (tenant, conversation);
        Box::pin(core::future::ready(None))
    }

    /// Other conversations of the customer whom the seat serves in this one; [`PortError::Unknown`] when it does not serve him now.
    fn history(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
    ) -> BoxFuture<Result<Vec<OtherConversation>, PortError>> {
        let _ = (tenant, seat, conversation);
        Box::pin(core::future::ready(Ok(Vec::new())))
    }

    /// Items of one of them, as [`Ingress::transcript`] gives them; [`PortError::Unknown`] when it is none of his, or not any more.
    fn history_page(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        page: HistoryPage,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        let _ = (tenant, seat, conversation, page);
        Box::pin(core::future::ready(Err(PortError::Unknown)))
    }

    /// What the seat's desk shows to choose from, by the policy that is active.
    fn catalogue(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Option<Catalogue>> {
        let _ = (tenant, seat);
        Box::pin(core::future::ready(None))
    }

    /// The agent is writing in a conversation that the seat serves; goes on to the customer's connections, too many are
    /// dropped, those of a seat that does not serve it too. Must not block.
    fn typing(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) {
        let _ = (tenant, seat, conversation);
    }
}

/// See [`SeatPort::status`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SeatStatus {
    /// Tokens of an earlier generation have ended: the agent was disabled or removed since.
    pub generation: u32,
    /// Whether the seat counts as connected, through any gateway or over HTTP.
    pub linked: bool,
    /// How many agents were removed from this seat. It tells the present agent from earlier ones.
    pub removals: u32,
    /// Whether the agent is away, so that their conversations wake for anyone.
    pub is_away: bool,
    /// Whether the agent is in a call in progress, or is offered one. Such an agent is still served while the tenant is suspended.
    pub is_in_call: bool,
}

impl SeatStatus {
    /// A status.
    pub const fn new(generation: u32, linked: bool) -> Self {
        Self { generation, linked, removals: 0, is_away: false, is_in_call: false }
    }

    /// The same, away or not.
    #[must_use]
    pub const fn with_away(self, is_away: bool) -> Self {
        Self { is_away, ..self }
    }
}

/// Another conversation of a customer whom an agent serves.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OtherConversation {
    /// Which.
    pub conversation: ConversationId,
    /// Its channel account.
    pub account: AccountId,
    /// By what it is known to be his.
    pub by: Vec<Evidence>,
    /// Newest number of its transcript; 0 when nothing of it is kept any more.
    pub n: u32,
}

/// Which items of another conversation are wanted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HistoryPage {
    /// Of which.
    pub of: ConversationId,
    /// After which number.
    pub after: u32,
    /// At most so many.
    pub max: usize,
}

/// What to know of a contact before accepting it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OfferContext {
    /// The channel account.
    pub account: AccountId,
    /// The priority class.
    pub class: ClassName,
    /// Skills asked for on top of the queue's.
    pub skills: Vec<(SkillName, Level)>,
    /// It had been offered or assigned before.
    pub returned: bool,
    /// What the customer wants to be called.
    pub customer: Option<Arc<str>>,
    /// How many answers his provider lets through; nothing where there is no such limit.
    pub replies: Option<Replies>,
}

/// What a desk shows to choose from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Catalogue {
    /// The agent's name.
    pub agent: String,
    /// Lists and thresholds of the policy's `[desk]` table, defaults filled in.
    pub desk: Arc<Desk>,
    /// Queues of the active policy.
    pub queues: Arc<[CatalogueQueue]>,
    /// Kinds of orders of the active policy.
    pub orders: Arc<[String]>,
}

/// A queue as a desk needs it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CatalogueQueue {
    /// Its name.
    pub name: String,
    /// How long a seat may take to accept.
    pub offer_timeout: Millis,
    /// Wrap-up after a segment; zero for none.
    pub wrap_up: Millis,
}

/// A desk as the router sees it.
pub trait SeatSink: Send + Sync + 'static {
    /// A notice. Must not block. When it cannot be taken, the sink must resynchronise from a snapshot.
    fn notice(&self, notice: SeatNotice);

    /// A conversation that this seat serves has items up to `n`. Must not block.
    fn wake(&self, conversation: ConversationId, n: u32);

    /// Another desk signed in on the seat.
    fn replaced(&self);

    /// The customer of a conversation that this seat serves is writing: ephemeral, may be dropped. Must not block.
    fn typing(&self, conversation: ConversationId) {
        let _ = conversation;
    }

    /// Another policy is active: the catalogue may have changed. Must not block.
    fn policy_changed(&self) {}

    /// The agent may have been disabled or removed: check [`SeatPort::status`] before any later notice is shown. Must not block.
    fn check_access(&self) {}

    /// How many answers the provider of a conversation that this seat serves still lets through. Must not block.
    fn replies(&self, conversation: ConversationId, replies: Replies) {
        let _ = (conversation, replies);
    }
}

/// A seat as the machine sees it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SeatSnapshot {
    /// Presence.
    pub presence: Presence,
    /// Log time of the snapshot.
    pub at: Timestamp,
    /// Open offers.
    pub offers: Vec<OpenOffer>,
    /// Claims, wrap-ups included.
    pub claims: Vec<OpenClaim>,
}

/// An open offer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OpenOffer {
    /// The offer.
    pub offer: OfferId,
    /// The contact.
    pub contact: ContactId,
    /// Its conversation.
    pub conversation: ConversationId,
    /// The queue it waited in.
    pub queue: QueueName,
    /// When the customer began to wait.
    pub waiting_since: Timestamp,
    /// Log time of expiry.
    pub deadline: Timestamp,
}

/// A claim.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OpenClaim {
    /// The claim.
    pub claim: ClaimId,
    /// The contact.
    pub contact: ContactId,
    /// Its conversation.
    pub conversation: ConversationId,
    /// Log time at which wrap-up ends, when in wrap-up.
    pub wrap_up_until: Option<Timestamp>,
    /// Why it is parked, when it is.
    pub parked: Option<Parked>,
    /// As what the seat takes part, when another one has the contact.
    pub role: Option<Role>,
    /// Newest transcript number.
    pub n: u32,
}

/// Who may speak for whom.
pub trait Authenticator: Send + Sync + 'static {
    /// Checks a customer's token for an account.
    ///
    /// # Errors
    /// [`AuthError`] by cause; the caller never learns which secret was wrong.
    fn customer(&self, token: &str) -> Result<CustomerGrant, AuthError>;

    /// Checks an agent's token.
    ///
    /// # Errors
    /// As [`Self::customer`].
    fn agent(&self, token: &str) -> Result<AgentGrant, AuthError>;

    /// As [`Self::agent`], with the token's [generation](SeatStatus::generation). Without one, ending tokens is left to the
    /// authenticator.
    ///
    /// # Errors
    /// As [`Self::customer`].
    fn agent_with_generation(&self, token: &str) -> Result<(AgentGrant, Option<u32>), AuthError> {
        Ok((self.agent(token)?, None))
    }

    /// How long a connection may go on before its valid token is checked again. It is closed when that check fails.
    fn recheck_after(&self, token: &str) -> Millis {
        let _ = token;
        Millis(4_000)
    }
}

/// Who draws agents' tokens for others: sign-in of people, and the platform's programs.
pub trait DeskTokens: Send + Sync + 'static {
    /// A desk token for a seat, good for `life_s` seconds.
    ///
    /// # Errors
    /// [`AuthError::Malformed`] when it cannot be signed.
    fn desk_token(&self, grant: &AgentGrant, life_s: u64) -> Result<alloc::string::String, AuthError>;

    /// As [`Self::desk_token`], for the seat's present [generation](SeatStatus::generation).
    ///
    /// # Errors
    /// As [`Self::desk_token`].
    fn desk_token_of(&self, grant: &AgentGrant, generation: u32, life_s: u64) -> Result<alloc::string::String, AuthError> {
        let _ = generation;
        self.desk_token(grant, life_s)
    }

    /// As [`Self::desk_token_of`], for a person's session, which can be renewed until `renewable_s` seconds from now.
    ///
    /// # Errors
    /// As [`Self::desk_token`].
    fn desk_session(
        &self,
        grant: &AgentGrant,
        generation: u32,
        life_s: u64,
        renewable_s: u64,
    ) -> Result<alloc::string::String, AuthError> {
        let _ = renewable_s;
        self.desk_token_of(grant, generation, life_s)
    }

    /// A new token for a valid session, and its life of at most `life_s` seconds. `None` if the token is not a session's.
    fn renew_desk_session(&self, token: &str, life_s: u64) -> Option<(alloc::string::String, u64)> {
        let _ = (token, life_s);
        None
    }
}

/// A customer's proven identity.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CustomerGrant {
    /// The tenant.
    pub tenant: TenantId,
    /// The account.
    pub account: crate::ids::AccountId,
    /// The conversation.
    pub conversation: ConversationId,
    /// The customer, when verified.
    pub customer: crate::ids::CustomerId,
}

/// An agent's proven identity.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AgentGrant {
    /// The tenant.
    pub tenant: TenantId,
    /// The seat.
    pub seat: SeatId,
}

/// Why a token was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum AuthError {
    /// Not a token.
    Malformed,
    /// Algorithm not allowed.
    Algorithm,
    /// Signature does not fit.
    Signature,
    /// Out of its time.
    Expired,
    /// For somebody or something else.
    Audience,
}
