//! [`Replicas`]: whether this node may change a tenant's large records, and how it commits them.

use crate::feature::{Context, KeepsTenant};
use parking_lot::Mutex;
use std::sync::Arc;
use tidegate_handler::{Error, Result, text};
use tidegate_model::TenantId;
use tidegate_router::cluster::{Cluster, RecordError, RecordStore};
use tidegate_store::records::Step;
use tokio::runtime::Handle;

/// The nodes that keep the records. Every method may block.
pub trait Replicas: Send + Sync {
    /// The term in which this node decides for the tenant. It is an error if another node does.
    fn term(&self, tenant: TenantId) -> Result<u64>;

    /// Gives this node all that earlier leaders wrote to the record store, and keeps them from writing more.
    fn take_over(&self, _term: u64) -> Result<()> {
        Ok(())
    }

    /// Commits a batch to the record store, and returns its revision.
    fn commit(&self, _term: u64, _tenant: TenantId, _steps: Vec<Step>) -> Result<u64> {
        Err(Error::forbidden())
    }
}

/// For the node that decides.
pub struct Deciding {
    /// That of the first cell.
    cluster: Option<Cluster>,
    keeps: KeepsTenant,
    runtime: Handle,
    records: RecordStore,
    /// The term in which this node has all of the record store's batches.
    taken_over: Mutex<Option<u64>>,
}

/// For a node that only reads its own copy, which may be a moment old.
pub struct Reading;

/// The error while nobody decides.
pub fn no_leader() -> Error {
    Error::busy(text("The cluster is choosing a leader. Try again in a moment.", "集群正在选举主节点，请稍后重试。"))
}

pub(crate) fn not_confirmed() -> Error {
    Error::busy(text(
        "The change was not confirmed. Reload to see whether it was saved.",
        "此次修改未得到确认，请刷新查看是否已保存。",
    ))
}

impl Deciding {
    /// Call it within the runtime.
    pub fn new(context: &Context) -> Arc<Self> {
        Arc::new(Self {
            cluster: context.cells.first().cluster().cloned(),
            keeps: Arc::clone(&context.keeps),
            runtime: Handle::current(),
            records: context.records(),
            taken_over: Mutex::default(),
        })
    }
}

impl Replicas for Deciding {
    fn term(&self, tenant: TenantId) -> Result<u64> {
        if !(self.keeps)(tenant) {
            return Err(Error::busy(text("The tenant is moving. Try again in a moment.", "租户正在迁移，请稍后重试。")));
        }
        let Some(cluster) = &self.cluster else { return Ok(0) };
        let status = cluster.status();
        (status.leader == Some(cluster.me())).then_some(status.term.0).ok_or_else(no_leader)
    }

    fn take_over(&self, term: u64) -> Result<()> {
        if *self.taken_over.lock() != Some(term) {
            self.runtime.block_on(self.records.take_over(term)).map_err(|_| no_leader())?;
            *self.taken_over.lock() = Some(term);
        }
        Ok(())
    }

    fn commit(&self, term: u64, tenant: TenantId, steps: Vec<Step>) -> Result<u64> {
        self.runtime.block_on(self.records.commit_as_leader(term, tenant, steps)).map_err(|error| match error {
            RecordError::Conflict if self.term(tenant) == Ok(term) => Error::stale(),
            RecordError::Conflict | RecordError::Unavailable => no_leader(),
            RecordError::InDoubt | RecordError::Document(_) => {
                tracing::warn!(%tenant, "records were not written: {error}");
                // The next reading must know what became of it.
                *self.taken_over.lock() = None;
                not_confirmed()
            }
        })
    }
}

impl Replicas for Reading {
    fn term(&self, _: TenantId) -> Result<u64> {
        Ok(0)
    }
}
