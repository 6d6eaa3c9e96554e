//! The [`Replicas`] of a running node: its own documents, and those of its shard's other nodes.

use super::store::Replicas;
use crate::feature::{Context, KeepsTenant};
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use std::sync::Arc;
use tidegate_handler::internal::{Error, Result, text};
use tidegate_model::TenantId;
use tidegate_router::cluster::Cluster;
use tidegate_router::internal::records::{RecordError, RecordStore, Step};
use tidegate_router::internal::{read_document_as_leader, write_document_as_leader};
use tidegate_router::replicated::{Name, Object, Shelf};
use tokio::runtime::Handle;

/// Each is a request of its own, because the keys of new conversations wait while a node works on one.
const WRITES_AT_ONCE: usize = 4;

/// For the node that decides.
pub struct Deciding {
    shelf: Arc<dyn Shelf>,
    /// That of the first cell, which replicates documents.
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
            shelf: context.documents.shelf(),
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

    fn catch_up(&self, root: Name) -> Result<()> {
        let Some(cluster) = &self.cluster else { return Ok(()) };
        // The root first: its pieces were on a majority before it.
        let (_, root) = self.runtime.block_on(read_document_as_leader(cluster, root)).ok_or_else(no_leader)?;
        if !self.runtime.block_on(cluster.catch_up_on_documents(true)) {
            return Err(no_leader());
        }
        self.shelf.keep(root.as_slice()).map_err(Error::internal)
    }

    fn write(&self, term: u64, objects: Vec<Object>) -> Result<()> {
        let Some(cluster) = &self.cluster else {
            // One at a time, so that other documents can be written between them.
            let kept = objects.chunks(1).try_for_each(|object| self.shelf.keep(object));
            return kept.inspect_err(|error| tracing::error!("records cannot be written: {error}")).map_err(|_| not_confirmed());
        };
        let writes = stream::iter(objects).map(|object| write_document_as_leader(cluster, term, object));
        // All are awaited: one that ended later could overwrite the next change.
        let done: Vec<bool> = self.runtime.block_on(writes.buffer_unordered(WRITES_AT_ONCE).collect());
        if done.contains(&false) { Err(not_confirmed()) } else { Ok(()) }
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

    fn catch_up(&self, _: Name) -> Result<()> {
        Ok(())
    }

    fn write(&self, _: u64, _: Vec<Object>) -> Result<()> {
        Err(Error::forbidden())
    }
}
