//! How a feature reaches a channel's account: [`Senders`] finds it on this node, and an [`OutreachRoute`] also on the leader of its cell.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Running;
use tidegate_channels::provider::Account;
use tidegate_channels::{Dispatched, NotStarted, OutboundAttempt, Outreach};
use tidegate_feature::Leader;
use tidegate_model::{AccountId, ConversationId, CustomerId, TenantId};
use tidegate_router::actors::OutboxKey;
use tidegate_router::cluster::{Cluster, Passed};
use tokio::time::Instant;

/// The topic of a forwarded request.
pub const OUTREACH_TOPIC: &str = "REACH OUT";
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// How long a provider may take to accept a message.
pub const SEND_WITHIN: Duration = Duration::from_secs(40);

type Key = (TenantId, AccountId);
type Local = Option<(Account, Arc<dyn Running>)>;

/// Finds the channels of accounts. It does not keep them alive.
pub trait Senders: Send + Sync {
    /// An account that sends messages and runs on this node. Nothing for a web inbox, or while another node leads.
    fn get(&self, key: OutboxKey) -> Option<(Account, Arc<dyn Running>)>;

    /// As [`Self::get`], telephone lines too.
    fn find(&self, tenant: TenantId, account: AccountId) -> Option<(Account, Arc<dyn Running>)>;

    /// The name of an account of any channel, wherever it runs.
    fn account_name(&self, tenant: TenantId, account: AccountId) -> Option<String>;

    /// Whether an account's customers read Chinese, unless they write in another language.
    fn is_chinese(&self, _tenant: TenantId, _account: AccountId) -> bool {
        false
    }
}

/// The way to begin conversations on one account.
pub struct OutreachRoute {
    key: Key,
    local: Local,
    cluster: Option<Cluster>,
}

#[derive(Serialize, Deserialize)]
enum Request {
    Prepare(OutboundAttempt),
    Start(OutboundAttempt),
    Address(ConversationId),
}

impl OutreachRoute {
    /// `cluster` is that of the tenant's cell.
    pub fn new(senders: &dyn Senders, cluster: Option<&Cluster>, tenant: TenantId, account: AccountId) -> Self {
        Self { key: (tenant, account), local: senders.find(tenant, account), cluster: cluster.cloned() }
    }

    fn here(&self) -> Option<(&Account, &dyn Outreach)> {
        let (account, channel) = self.local.as_ref()?;
        Some((account, <dyn Outreach>::of(&channel.outreach()?)))
    }

    /// Whether the account runs on this node.
    pub fn is_local(&self) -> bool {
        self.local.is_some()
    }

    /// Passes a request on once. Without an answer, the leader may have acted.
    async fn forward<T: DeserializeOwned>(&self, request: Request, within: Duration) -> Option<T> {
        let (cluster, body) = (self.cluster.as_ref()?, serde_json::to_vec(&(self.key, request)).ok()?);
        let passed = Leader::message(OUTREACH_TOPIC, body);
        serde_json::from_slice(&cluster.pass_on(cluster.leader_elsewhere()?, &passed, Instant::now() + within).await?.body).ok()
    }

    /// Checks an attempt, and returns its customer.
    pub async fn prepare(&self, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        match self.here() {
            Some((account, channel)) => channel.prepare(account, attempt),
            None => self.forward(Request::Prepare(attempt.clone()), ANSWER_WITHIN).await.unwrap_or_else(|| Err(not_running())),
        }
    }

    /// Dials or sends.
    pub async fn start(&self, attempt: OutboundAttempt) -> Result<Dispatched, NotStarted> {
        match self.here() {
            Some((account, channel)) => channel.start(account, attempt).await,
            None if self.cluster.as_ref().and_then(Cluster::leader_elsewhere).is_none() => Err(not_running()),
            None => self.forward(Request::Start(attempt), SEND_WITHIN).await.unwrap_or(Ok(Dispatched::Unknown)),
        }
    }

    /// The customer's address in one of the account's conversations.
    pub async fn address(&self, conversation: ConversationId) -> Result<Option<String>, NotStarted> {
        match self.here() {
            Some((account, channel)) => Ok(channel.address(account, conversation).await),
            None => self.forward(Request::Address(conversation), ANSWER_WITHIN).await.unwrap_or_else(|| Err(not_running())),
        }
    }
}

/// The error for an account that runs nowhere.
pub fn not_running() -> NotStarted {
    NotStarted::Unavailable("The account is not running.".to_owned())
}

/// Answers a forwarded request.
pub async fn answer_outreach(passed: &Passed, find: impl FnOnce(Key) -> Local) -> Option<Passed> {
    let (key, request) = serde_json::from_slice(&passed.body).ok()?;
    let route = OutreachRoute { key, local: find(key), cluster: None };
    let body = match request {
        Request::Prepare(attempt) => serde_json::to_vec(&route.prepare(&attempt).await),
        Request::Start(attempt) => serde_json::to_vec(&route.start(attempt).await),
        Request::Address(conversation) => serde_json::to_vec(&route.address(conversation).await),
    };
    Some(Passed { body: body.ok()?, ..Passed::default() })
}
