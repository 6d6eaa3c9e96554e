//! What a [`Feature`] declares, the [`Context`] that its node gives it, and the list of a node's [`Features`].

use crate::forms::LiveForms;
use crate::outreach::Senders;
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_channels::NameTable;
use tidegate_feature::{Job, JobMonitor, JobRunner, Leader, RecordStore, RouteGroup};
use tidegate_history::History;
use tidegate_http::Problem;
use tidegate_model::port::{Blobs, BoxFuture};
use tidegate_model::{ConversationId, CustomerId, TenantId, Timestamp};
use tidegate_people::Removal;
use tidegate_router::documents::Documents;
use tidegate_router::http::Api;
use tidegate_router::node::Cells;
use tokio::sync::watch;

/// Whether this shard may change a tenant's documents.
pub type KeepsTenant = Arc<dyn Fn(TenantId) -> bool + Send + Sync>;

/// The conversations that each erased record named.
pub type ErasedRecords = Vec<Vec<ConversationId>>;

/// What a node gives its features while it starts.
pub struct Context {
    /// Its cells.
    pub cells: Cells,
    /// Its copy of the replicated documents.
    pub documents: Arc<Documents>,
    /// Its history.
    pub history: History,
    /// Its files.
    pub blobs: Arc<dyn Blobs>,
    /// Its HTTP API.
    pub api: Api,
    /// Its end of the calls to the leader.
    pub leader: Arc<Leader>,
    /// False while a tenant moves to another shard, and afterwards.
    pub keeps: KeepsTenant,
    /// The accounts of its channels.
    pub senders: Arc<dyn Senders>,
    /// The guided forms in force.
    pub forms: Arc<LiveForms>,
    /// The names of queues and agents.
    pub names: Arc<NameTable>,
    /// Reports on its jobs.
    pub monitor: JobMonitor,
    /// True once the changes that it missed while it was down are in force.
    pub caught_up: watch::Receiver<bool>,
    /// Its secret, from which a feature derives its own keys.
    pub secret: Vec<u8>,
    /// `http.public_url`, without a final slash.
    pub public_url: Option<String>,
    /// It changes with each restore from a backup.
    pub epoch: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// The time by which data expires. It does not follow a clock that has jumped ahead.
    pub retention_clock: Arc<dyn Fn() -> Timestamp + Send + Sync>,
}

impl Context {
    /// Its way to change tenants' records.
    pub fn records(&self) -> RecordStore {
        RecordStore::new(Arc::clone(&self.documents), self.cells.first().cluster())
    }
}

/// A part of the server with routes, jobs or data of its own.
///
/// Its documents are backed up, moved and deleted with their tenant, and text under a conversation's key goes with that key. The
/// methods that remove data are for anything else.
pub trait Feature: Send + Sync + 'static {
    /// Its routes. They are served for as long as it lives.
    fn routes() -> RouteGroup<Self>
    where
        Self: Sized,
    {
        RouteGroup::new([])
    }

    /// Its background work, which starts once the tenants' resources are in force.
    fn jobs(self: Arc<Self>, _context: &Context) -> Vec<Job> {
        Vec::new()
    }

    /// Erases its records of these customers and conversations, on all nodes. It runs before their keys go, and may be repeated.
    fn erase(
        &self,
        _tenant: TenantId,
        _customers: &[CustomerId],
        _conversations: &[ConversationId],
    ) -> BoxFuture<Result<ErasedRecords, Problem>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Carries out its part of any other removal, on all nodes, and counts the records that it has changed. It may be repeated.
    fn remove(self: Arc<Self>, _tenant: TenantId, _removal: &Removal) -> BoxFuture<Result<usize, Problem>> {
        Box::pin(std::future::ready(Ok(0)))
    }

    /// Removes from this node what is past its retention. Blocking.
    fn expire(&self) -> anyhow::Result<()> {
        Ok(())
    }

    /// Removes deleted tenants from this node. It may be repeated. Blocking.
    fn remove_tenants(&self, _tenants: &BTreeSet<TenantId>) -> anyhow::Result<()> {
        Ok(())
    }

    /// Begins nothing new, because the node is about to wait for its calls to end.
    fn pause(self: Arc<Self>) -> BoxFuture<()> {
        Box::pin(std::future::ready(()))
    }

    /// Waits for what must not be cut off by a drain. The calls have ended by then.
    fn finish(self: Arc<Self>) -> BoxFuture<()> {
        Box::pin(std::future::ready(()))
    }
}

/// A node's features. Each procedure walks all of them.
#[derive(Default)]
pub struct Features(Vec<Arc<dyn Feature>>);

impl Features {
    /// Adds a feature with its routes. Call it before the API's router is made.
    pub fn add<F: Feature>(&mut self, context: &Context, feature: &Arc<F>) {
        tidegate_router::http::mount(&context.api, F::routes().bind(feature, &context.leader));
        self.0.push(Arc::<F>::clone(feature));
    }

    /// See [`Feature::jobs`].
    pub fn start_jobs(&self, context: &Context, runner: &JobRunner) {
        self.0.iter().flat_map(|feature| Arc::clone(feature).jobs(context)).for_each(|job| runner.start(job));
    }

    /// See [`Feature::erase`].
    pub async fn erase(
        &self,
        tenant: TenantId,
        customers: &[CustomerId],
        conversations: &[ConversationId],
    ) -> Result<ErasedRecords, Problem> {
        let mut erased = Vec::new();
        for feature in &self.0 {
            erased.extend(feature.erase(tenant, customers, conversations).await?);
        }
        Ok(erased)
    }

    /// See [`Feature::remove`].
    pub async fn remove(&self, tenant: TenantId, removal: &Removal) -> Result<usize, Problem> {
        let mut count = 0;
        for feature in &self.0 {
            count += Arc::clone(feature).remove(tenant, removal).await?;
        }
        Ok(count)
    }

    /// See [`Feature::expire`]. One that fails does not hold up the others.
    pub fn expire(&self) -> anyhow::Result<()> {
        let results: Vec<_> = self.0.iter().map(|feature| feature.expire()).collect();
        results.into_iter().collect()
    }

    /// See [`Feature::remove_tenants`].
    pub fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> anyhow::Result<()> {
        self.0.iter().try_for_each(|feature| feature.remove_tenants(tenants))
    }

    /// See [`Feature::pause`].
    pub async fn pause(&self) {
        for feature in &self.0 {
            Arc::clone(feature).pause().await;
        }
    }

    /// See [`Feature::finish`].
    pub async fn finish(&self) {
        for feature in &self.0 {
            Arc::clone(feature).finish().await;
        }
    }
}
