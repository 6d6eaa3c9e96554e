//! Where campaigns meet channels.
//!
//! The server asks a channel's [`Outreach`] to prepare an attempt, logs the attempt, and only then has the channel start it.
//! Channels report opt-outs and survey answers to [`CampaignRecords`].
//!
//! An address is a telephone number in E.164 form with its `+`, a mail address, or a provider's own id for a customer.

use crate::account::Account;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::any::Any;
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, CustomerId, QueueName, TenantId};

/// One call or message of a campaign.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OutboundAttempt {
    /// The attempt's own conversation, which also identifies it.
    pub conversation: ConversationId,
    /// The campaign's name.
    pub campaign: String,
    /// The campaign's mode, as the API writes it.
    pub mode: String,
    /// Whom to reach.
    pub address: String,
    /// The row's attributes, with its `name` if it has one.
    pub attributes: BTreeMap<String, String>,
    /// The task data of the contact that an answer begins.
    pub task_data: String,
    /// How long a call may ring.
    pub ring: Duration,
    /// The campaign's `call` or `message` settings, whose form the channel defines. The channel fills in the attributes.
    pub content: Value,
    /// The campaign's queue, if it has one.
    pub queue: QueueName,
    /// The guided form that an AI call asks. Calls start on the runner's own node, so it is never sent.
    #[serde(skip)]
    pub form: Option<Arc<dyn Any + Send + Sync>>,
    /// Where customers reach the server, for links.
    pub public_url: Option<String>,
}

/// Why a channel does not take an attempt now. Nothing has reached the customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NotStarted {
    /// A limit of the trunk or the provider is reached for this long.
    Limited(Duration),
    /// The trunk or the provider is down, or the settings fit no row. The text names no customer.
    Unavailable(String),
    /// This address cannot be reached through the account, or its row lacks a value. The text names no customer.
    Invalid(String),
    /// The provider says that the customer has opted out.
    OptedOut,
    /// The customer is on another call with this tenant. Other rows need not wait.
    AddressBusy,
}

/// What became of an attempt that a channel took.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Dispatched {
    /// The channel reports the call's progress and result to the tenant.
    Calling,
    /// The provider accepted the message.
    Sent,
    /// The provider refused this message; a later one may pass.
    Failed,
    /// The message may or may not have left.
    Unknown,
}

/// A channel's support for outbound campaigns. Its content is private to Tidegate.
pub struct CampaignSupport<'a>(&'a dyn Outreach);

impl std::fmt::Debug for CampaignSupport<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CampaignSupport").finish_non_exhaustive()
    }
}

impl dyn Outreach {
    /// What a running channel gives the server.
    pub fn support(&self) -> CampaignSupport<'_> {
        CampaignSupport(self)
    }

    /// The reverse of `support`.
    pub fn of<'a>(support: &CampaignSupport<'a>) -> &'a dyn Outreach {
        support.0
    }
}

/// The part of a running channel that reaches out to customers.
pub trait Outreach: Send + Sync {
    /// Checks an attempt before it is logged, and takes its share of the account's rate. Gives the customer behind the address.
    /// It sends nothing, and [`Self::start`] may never follow.
    ///
    /// # Errors
    /// The attempt must not begin now.
    fn prepare(&self, account: &Account, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted>;

    /// Places the call or sends the message of a logged attempt, at most once.
    fn start(&self, account: &Account, attempt: OutboundAttempt) -> BoxFuture<Result<Dispatched, NotStarted>>;

    /// The customer's address in one of the account's conversations, which may have just ended.
    fn address(&self, _account: &Account, _conversation: ConversationId) -> BoxFuture<Option<String>> {
        Box::pin(ready(None))
    }
}

/// How a customer asked not to be contacted again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OptOutBy {
    /// A key during a call.
    Key,
    /// A spoken or written word, such as STOP.
    Word,
    /// An unsubscribe link.
    Link,
    /// The provider reported it.
    Provider,
    /// They told an agent.
    Agent,
}

/// The records of campaigns, from any node. A change is durable when it resolves, and may be repeated.
pub trait CampaignRecords: Send + Sync {
    /// Puts an address on the tenant's do-not-call list. `attempt` is the conversation of the attempt that led to it, if known.
    /// If it is busy, this node has the opt-out on its disk and stores it later.
    fn opt_out(
        &self,
        tenant: TenantId,
        address: String,
        by: OptOutBy,
        attempt: Option<ConversationId>,
    ) -> BoxFuture<Result<(), PortError>>;

    /// Withdraws an opt-out by word or through the provider, as START does. Other entries stay.
    /// `id` identifies the request, which counts only once.
    fn opt_in(&self, tenant: TenantId, address: String, id: String) -> BoxFuture<Result<(), PortError>>;

    /// Whether an address is on the do-not-call list.
    fn is_blocked(&self, tenant: TenantId, address: String) -> BoxFuture<Result<bool, PortError>>;

    /// A bounce or a delivery report says that an attempt's message did not arrive. `is_invalid` if the address is at fault.
    /// `cause` has the code or the status, and is the same for like reports.
    fn undelivered(
        &self,
        tenant: TenantId,
        attempt: ConversationId,
        is_invalid: bool,
        cause: String,
    ) -> BoxFuture<Result<(), PortError>>;

    /// Notes in an attempt that some of the customer's speech could not be transcribed. It is busy until the attempt is stored.
    fn untranscribed(&self, tenant: TenantId, attempt: ConversationId) -> BoxFuture<Result<(), PortError>>;

    /// Adds survey answers, by question, to the row of an attempt.
    fn answers(
        &self,
        tenant: TenantId,
        attempt: ConversationId,
        answers: BTreeMap<String, String>,
    ) -> BoxFuture<Result<(), PortError>>;
}
