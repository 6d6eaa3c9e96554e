//! Writes to the record store, alike on a single node and in a cluster. [`RecordStore`] is the handle.
//!
//! A shard's nodes order their batches in a Raft group of its own (`log`), beside those of the cells. They found it at their first
//! start (`founding`), and a node that is behind its start copies another's database (`snapshots`). A single node has nobody to agree
//! with, and applies the same batches directly.

mod founding;
mod log;
mod messages;
mod snapshots;

pub use founding::keep_records;
pub(crate) use log::RecordLog;

use crate::Cluster;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{NodeId, TenantId};
use tidegate_store::documents::{Document, DocumentError, Documents, Transaction, WithRecords as _, is_merged};
use tidegate_store::records::{Batch, Outcome, RecordDb, Step};
use tidegate_store::replicated::Object;
use tokio::time::{Instant, sleep};

/// How long a write waits for the import, a leader or a lock.
const PATIENCE: Duration = Duration::from_secs(10);
const LOOK: Duration = Duration::from_millis(20);
/// How long a lock outlives a holder that has died.
const LOCK_MS: u64 = 15_000;
/// How often a change is made again after another one came first.
pub const TRIES: usize = 16;

/// Why a change is not known to be made.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// Nothing has changed.
    #[error("another change came first")]
    Conflict,
    /// Nothing has changed.
    #[error("the record store has no leader, or no majority")]
    Unavailable,
    /// It may have been made.
    #[error("the change was not confirmed")]
    InDoubt,
    /// Nothing has changed.
    #[error(transparent)]
    Document(#[from] DocumentError),
}

impl From<io::Error> for RecordError {
    fn from(error: io::Error) -> Self {
        Self::Document(error.into())
    }
}

/// A node's way to change records. Cheap to clone.
#[derive(Clone)]
pub struct RecordStore {
    documents: Arc<Documents>,
    /// That of the first cell.
    cluster: Option<Cluster>,
}

/// A lock that every node of the shard respects.
pub struct RecordLock(Option<(RecordStore, String, u128)>);

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)
}

fn imported(documents: &Documents) -> io::Result<&RecordDb> {
    documents.ordered().records().ok_or_else(|| io::Error::other("the record store is not imported yet"))
}

impl RecordStore {
    /// `cluster` is that of the first cell.
    pub fn new(documents: Arc<Documents>, cluster: Option<&Cluster>) -> Self {
        Self { documents, cluster: cluster.cloned() }
    }

    /// What it changes.
    pub fn documents(&self) -> &Arc<Documents> {
        &self.documents
    }

    /// This node's copy, once it is imported.
    pub fn records(&self) -> Option<&RecordDb> {
        self.documents.ordered().records()
    }

    /// The same, after a wait on a cluster node that does not serve yet.
    pub async fn imported(&self) -> Result<&RecordDb, RecordError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.records() {
                Some(records) => return Ok(records),
                None if Instant::now() > deadline => return Err(RecordError::Unavailable),
                None => sleep(LOOK).await,
            }
        }
    }

    /// A batch of these steps.
    pub fn batch(&self, tenant: TenantId, steps: Vec<Step>) -> io::Result<Batch> {
        Batch::new(tenant, self.documents.now_ms(), steps)
    }

    /// Makes a batch durable on a majority, and visible on every node that answers. Returns the revision of its records.
    pub async fn commit_batch(&self, batch: Batch) -> Result<u64, RecordError> {
        self.imported().await?;
        let outcome = match &self.cluster {
            Some(cluster) => cluster.record_log().ok_or(RecordError::Unavailable)?.commit(cluster, batch).await?,
            None => {
                let documents = Arc::clone(&self.documents);
                blocking(move || imported(&documents)?.apply(&batch)).await??
            }
        };
        match outcome {
            Outcome::Done(revision) => Ok(revision),
            Outcome::Conflict => Err(RecordError::Conflict),
            Outcome::Full(count) => Err(DocumentError::TooMany(count as usize).into()),
        }
    }

    /// The same for steps.
    pub async fn commit(&self, tenant: TenantId, steps: Vec<Step>) -> Result<u64, RecordError> {
        self.commit_batch(self.batch(tenant, steps)?).await
    }

    /// The same for the leader of the first cell. Once a leader has committed in its term, no earlier one can.
    pub async fn commit_as_leader(&self, term: u64, tenant: TenantId, mut steps: Vec<Step>) -> Result<u64, RecordError> {
        steps.insert(0, Step::Fence { name: "leader".to_owned(), term });
        self.commit(tenant, steps).await
    }

    /// Gives the leader of the first cell all that its predecessors wrote, and keeps them from writing more.
    pub async fn take_over(&self, term: u64) -> Result<(), RecordError> {
        if self.cluster.is_some() {
            self.commit_as_leader(term, TenantId(0), Vec::new()).await?;
        }
        Ok(())
    }

    /// Makes a transaction's writes. With `receipt`, a batch's id and answer, it is made once.
    pub async fn commit_transaction(&self, transaction: &Transaction, receipt: Option<(u128, Vec<u8>)>) -> Result<(), RecordError> {
        let mut batch = self.batch(transaction.tenant(), transaction.take_steps())?;
        if let Some((id, answer)) = receipt {
            batch = Batch { id, answer, ..batch };
        }
        if !batch.steps.is_empty() {
            self.check_majority().await?;
            self.commit_batch(batch).await?;
        }
        Ok(())
    }

    /// Refuses at once what could only end in doubt.
    async fn check_majority(&self) -> Result<(), RecordError> {
        match &self.cluster {
            Some(cluster) if !cluster.can_share_documents().await => Err(RecordError::Unavailable),
            _ => Ok(()),
        }
    }

    async fn share(&self, object: Object) -> Result<(), RecordError> {
        match &self.cluster {
            Some(cluster) if !cluster.share_document(object).await => Err(RecordError::InDoubt),
            _ => Ok(()),
        }
    }

    /// Replaces one document with what `change` makes of it. It runs again if another change came first.
    pub async fn update<D: Document, E: From<DocumentError> + From<RecordError> + Send + 'static>(
        &self,
        tenant: TenantId,
        key: &str,
        change: impl FnOnce(Option<D>) -> Result<Option<D>, E> + Clone + Send + 'static,
    ) -> Result<(), E> {
        let key = key.to_owned();
        let change = move |documents: &Documents, transaction: Option<&Transaction>| match transaction {
            Some(transaction) => Ok(transaction.put(&key, change.clone()(transaction.get(&key)?)?.as_ref()).map(|()| None)?),
            None => documents.update(tenant, &key, change.clone()).map(Some),
        };
        self.update_with(tenant, D::KIND, Box::new(change)).await
    }

    /// The part of [`Self::update`] that is compiled once for all changes.
    async fn update_with<E: From<RecordError> + Send + 'static>(
        &self,
        tenant: TenantId,
        kind: u8,
        mut change: Update<E>,
    ) -> Result<(), E> {
        let transaction = if is_merged(kind) {
            self.check_majority().await?;
            None
        } else {
            self.imported().await?;
            Some(Arc::new(Transaction::new(Arc::clone(&self.documents), tenant)))
        };
        // Changes of one node would only fail each other.
        let _turn = if transaction.is_some() { Some(self.documents.ordered().turn(tenant, kind).await) } else { None };
        for _ in 0..TRIES {
            let documents = Arc::clone(&self.documents);
            let within = transaction.clone();
            let run = blocking(move || (change(&documents, within.as_deref()), change));
            let (object, again) = run.await.map_err(RecordError::from)?;
            change = again;
            let written = match (object?, &transaction) {
                (Some(object), _) => self.share(object).await,
                (None, Some(transaction)) => self.commit_transaction(transaction, None).await,
                (None, None) => Ok(()),
            };
            if !matches!(written, Err(RecordError::Conflict)) {
                return Ok(written?);
            }
        }
        Err(RecordError::Conflict.into())
    }

    /// Removes all records of a tenant. Each batch begins with the steps of `guard`.
    pub async fn clear(&self, tenant: TenantId, guard: &[Step]) -> Result<(), RecordError> {
        let records = self.imported().await?;
        if let Some(cluster) = &self.cluster {
            cluster.catch_up_on_records().await.then_some(()).ok_or(RecordError::Unavailable)?;
        }
        while records.has_tenant(tenant) {
            self.commit(tenant, [guard, &[Step::Clear]].concat()).await?;
        }
        Ok(())
    }

    /// Waits until no other node of the shard holds the lock of this name. The name is stored, so it must not be personal.
    pub async fn lock(&self, name: &str) -> Result<RecordLock, RecordError> {
        if self.cluster.is_none() {
            return Ok(RecordLock(None));
        }
        self.check_majority().await?;
        let name = name.to_owned();
        let holder = self.batch(TenantId(0), Vec::new())?.id;
        let lock = RecordLock(Some((self.clone(), name.clone(), holder)));
        let deadline = Instant::now() + PATIENCE;
        loop {
            let take = Step::Lock { name: name.clone(), holder, until_ms: self.documents.now_ms() + LOCK_MS };
            match self.commit(TenantId(0), vec![take]).await {
                Err(RecordError::Conflict) if Instant::now() < deadline => sleep(LOOK).await,
                Err(RecordError::Conflict | RecordError::InDoubt) => return Err(RecordError::Unavailable),
                taken => return taken.map(|_| lock),
            }
        }
    }
}

/// Changes a document within a transaction, or without one as an object, which it returns.
type Update<E> = Box<dyn Fn(&Documents, Option<&Transaction>) -> Result<Option<Object>, E> + Send>;

impl Drop for RecordLock {
    fn drop(&mut self) {
        if let (Some((store, name, holder)), Ok(runtime)) = (self.0.take(), tokio::runtime::Handle::try_current()) {
            runtime.spawn(async move { store.commit(TenantId(0), vec![Step::Lock { name, holder, until_ms: 0 }]).await.is_ok() });
        }
    }
}

impl Cluster {
    fn record_log(&self) -> Option<&Arc<RecordLog>> {
        self.inner.depot.records.get()
    }

    /// Whether this node keeps records, and has neither imported nor copied them yet.
    pub fn awaits_records(&self) -> bool {
        self.record_log().is_some_and(|log| log.documents.ordered().records().is_none())
    }

    /// Resolves once this node has every record that was acknowledged before the call; false without a majority.
    pub(crate) async fn catch_up_on_records(&self) -> bool {
        match self.record_log() {
            Some(log) => log.catch_up(self).await,
            None => true,
        }
    }

    /// Whether the record store has given these nodes their votes, or has not begun.
    pub(crate) fn records_have_voters<'a>(&self, mut nodes: impl Iterator<Item = &'a NodeId>) -> bool {
        let Some(log) = self.record_log().filter(|log| log.documents.ordered().records().is_some()) else { return true };
        let status = log.group().map(|group| group.status()).filter(|status| !status.is_joint);
        nodes.all(|node| status.as_ref().is_some_and(|status| status.voters.contains(node)))
    }

    /// Whether the record store's group has followed the last change of the first cell's voters.
    pub(crate) fn records_have_settled(&self) -> bool {
        self.record_log().and_then(|log| log.group()).is_none_or(|group| group.status().voters == self.status().voters)
    }
}
