//! The [`Route`] from the campaign runner to an account's `Outreach`: on this node, or on the leader of the account's cell.

use super::Configured;
use super::group::Key;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Running;
use tidegate_channels::internal::{Dispatched, NotStarted, OutboundAttempt, Outreach};
use tidegate_channels::provider::Account;
use tidegate_model::{ConversationId, CustomerId};
use tidegate_router::cluster::{Cluster, Passed};
use tokio::time::Instant;

/// The method of a forwarded request.
pub(super) const PASSED: &str = "REACH OUT";
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// How long a provider may take to accept a message.
pub(crate) const SEND_WITHIN: Duration = Duration::from_secs(40);

type Local = Option<(Configured, Arc<dyn Running>)>;

pub(crate) struct Route {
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

impl Route {
    pub(super) fn new(key: Key, local: Local, cluster: Option<&Cluster>) -> Self {
        Self { key, local, cluster: cluster.cloned() }
    }

    fn here(&self) -> Option<(&Account, &dyn Outreach)> {
        let (configured, channel) = self.local.as_ref()?;
        Some((&configured.account, <dyn Outreach>::of(&channel.outreach()?)))
    }

    /// Whether the account runs on this node.
    pub(crate) fn is_local(&self) -> bool {
        self.local.is_some()
    }

    /// Passes a request on once. Without an answer, the leader may have acted.
    async fn forward<T: DeserializeOwned>(&self, request: Request, within: Duration) -> Option<T> {
        let (cluster, body) = (self.cluster.as_ref()?, serde_json::to_vec(&(self.key, request)).ok()?);
        let passed = Passed { line: (PASSED.to_owned(), String::new()), headers: Vec::new(), body };
        serde_json::from_slice(&cluster.pass_on(cluster.leader_elsewhere()?, &passed, Instant::now() + within).await?.body).ok()
    }

    pub(crate) async fn prepare(&self, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        match self.here() {
            Some((account, channel)) => channel.prepare(account, attempt),
            None => self.forward(Request::Prepare(attempt.clone()), ANSWER_WITHIN).await.unwrap_or_else(|| Err(not_running())),
        }
    }

    pub(crate) async fn start(&self, attempt: OutboundAttempt) -> Result<Dispatched, NotStarted> {
        match self.here() {
            Some((account, channel)) => channel.start(account, attempt).await,
            None if self.cluster.as_ref().and_then(Cluster::leader_elsewhere).is_none() => Err(not_running()),
            None => self.forward(Request::Start(attempt), SEND_WITHIN).await.unwrap_or(Ok(Dispatched::Unknown)),
        }
    }

    pub(crate) async fn address(&self, conversation: ConversationId) -> Result<Option<String>, NotStarted> {
        match self.here() {
            Some((account, channel)) => Ok(channel.address(account, conversation).await),
            None => self.forward(Request::Address(conversation), ANSWER_WITHIN).await.unwrap_or_else(|| Err(not_running())),
        }
    }
}

pub(crate) fn not_running() -> NotStarted {
    NotStarted::Unavailable("The account is not running.".to_owned())
}

/// Answers a forwarded request.
pub(super) async fn answer(passed: &Passed, find: impl FnOnce(Key) -> Local) -> Option<Passed> {
    let (key, request) = serde_json::from_slice(&passed.body).ok()?;
    let route = Route::new(key, find(key), None);
    let body = match request {
        Request::Prepare(attempt) => serde_json::to_vec(&route.prepare(&attempt).await),
        Request::Start(attempt) => serde_json::to_vec(&route.start(attempt).await),
        Request::Address(conversation) => serde_json::to_vec(&route.address(conversation).await),
    };
    Some(Passed { body: body.ok()?, ..Passed::default() })
}
