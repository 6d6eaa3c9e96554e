//! Files of a node: the blob store under the port [`Blobs`], and the sweep that keeps it small.
//!
//! [`store`] keeps bytes, [`tree`] is its directory; this file puts them on tokio's blocking threads and
//! asks the transcripts who may read what. A file is readable by a conversation when a transcript item of it names the file;
//! it stays for as long as one does, and for a grace time before. Drive it with [`Files::start`], after the node: the
//! recovered transcripts say what is needed. It refuses to know HTTP, tokens and media types.

mod cells;

pub use cells::FilesByCell;
pub use tidegate_store::blobs::*;
pub use tidegate_store::wall_ms;

use crate::node::{Archive, NodeHandle};
use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;
use store::{Reading, Upload};
use tidegate_cell::cell::LogError;
use tidegate_cell::transcript::Transcripts;
use tidegate_cluster::{Cluster, DraftStore, Rack, Residence, share_drafts};
use tidegate_journal::Disk;
use tidegate_model::file::{BlobError, BlobPart, BlobReader, BlobWriter, Blobs, FileFacts, FileHash, FileOwner};
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::output::Item;
use tidegate_model::port::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// How often what nobody needs is removed.
const SWEEP_EVERY: Duration = Duration::from_secs(86_400);
/// How often a node among others looks whether it can sweep for the first time.
const LOOK: Duration = Duration::from_secs(1);
/// Files being written or read at once.
const OPEN_MAX: usize = 4_096;

/// Why files cannot be kept.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FilesError {
    /// A limit is smaller than one file.
    #[error("{what} is {found} bytes, less than one file of the maximum size needs ({needed})")]
    Limit {
        /// Which.
        what: &'static str,
        /// What it is.
        found: u64,
        /// What it must be at least.
        needed: u64,
    },
    /// The directory.
    #[error("the attachment directory cannot be read")]
    Disk(#[from] io::Error),
    /// The runtime ended.
    #[error("the runtime stopped while the attachment store was opening")]
    Runtime,
}

struct Inner<D: Disk> {
    store: Arc<Store<D>>,
    transcripts: Arc<Transcripts>,
    runtime: Handle,
    open: Arc<Semaphore>,
    counts: Arc<FileCounts>,
    /// Who else keeps them.
    cluster: Option<Cluster>,
    /// Names the files that the log no longer does.
    archive: Option<Arc<dyn Archive>>,
}

/// The files of a node. Cheap to clone.
pub struct Files<D: Disk = Tree> {
    inner: Arc<Inner<D>>,
}

impl<D: Disk> Clone for Files<D> {
    fn clone(&self) -> Self {
        Self { inner: Arc::clone(&self.inner) }
    }
}

/// The system's wall clock.
#[must_use]
pub fn wall_clock() -> Clock {
    Arc::new(wall_ms)
}

impl<D: Disk> Files<D> {
    /// Opens the files of a node, removes what nobody needs (one among others: once it is ready), and does so again once a day while the
    /// result lives.
    ///
    /// # Errors
    /// [`FilesError`].
    pub async fn start(disk: D, limits: BlobLimits, clock: Clock, node: &NodeHandle) -> Result<Self, FilesError> {
        let needed = store::least(&limits);
        let least = [
            ("the tenant's file quota", limits.tenant_bytes),
            ("the hourly quota of a conversation", limits.conversation_bytes_per_hour),
        ];
        if let Some((what, found)) = least.into_iter().find(|(_, found)| *found < needed) {
            return Err(FilesError::Limit { what, found, needed });
        }
        let runtime = Handle::current();
        let keys = node.keys().cloned();
        let opened =
            runtime.spawn_blocking(move || Store::sealed(disk, limits, clock, keys)).await.map_err(|_| FilesError::Runtime)?;
        let (store, opened) = opened?;
        let Opened { records, temporaries, broken } = opened;
        tracing::info!(records, temporaries, broken, "files opened");
        let counts = Arc::new(FileCounts::default());
        let tenants = node.cell().known_tenants().len().max(1) as u64;
        let weak = Arc::downgrade(&store);
        node.gauges().register("file_bytes", limits.tenant_bytes.saturating_mul(tenants), move || Some(weak.upgrade()?.size().1));
        let open = crate::gauges::semaphore(node.gauges(), "files_open", OPEN_MAX);
        node.count_files(&counts);
        let (transcripts, cluster) = (node.cell().transcripts(), node.cluster().cloned());
        let archive = node.archive().cloned();
        if let Some(cluster) = &cluster {
            let shown = Shown { store: Arc::clone(&store), transcripts: Arc::clone(&transcripts), archive: archive.clone() };
            let shown = Arc::new(shown);
            share_drafts(cluster, Arc::<Shown<D>>::clone(&shown));
            cluster.keep_files(shown);
        }
        let inner = Inner { store, transcripts, runtime: runtime.clone(), open, counts, cluster, archive };
        let files = Self { inner: Arc::new(inner) };
        let weak = Arc::downgrade(&files.inner);
        node.forget_files_with(Box::new(move |tenant, conversations| {
            let Some(inner) = weak.upgrade() else { return Box::pin(std::future::ready(Ok(()))) };
            let forgotten = inner.runtime.clone().spawn_blocking(move || inner.store.forget(tenant, &conversations));
            Box::pin(
                async move { forgotten.await.unwrap_or_else(|_| Err(io::Error::other("the runtime is shutting down"))).map(drop) },
            )
        }));
        let weak = Arc::downgrade(files.store());
        node.remove_files_with(Box::new(move |tenants| {
            weak.upgrade().map_or(Ok(()), |store| store.remove_tenants(tenants).map(drop))
        }));
        let is_swept = files.can_sweep();
        if is_swept {
            files.sweep().await;
        }
        runtime.spawn(daily(Arc::downgrade(&files.inner), is_swept));
        Ok(files)
    }

    /// The store.
    #[must_use]
    pub fn store(&self) -> &Arc<Store<D>> {
        &self.inner.store
    }

    /// A replica starts on its snapshot: until it has caught up its transcripts lack files that are needed.
    fn can_sweep(&self) -> bool {
        self.cluster().is_none_or(Cluster::are_all_ready) && self.inner.archive.as_ref().is_none_or(|archive| archive.is_loaded())
    }

    /// Removes what nobody needs; nothing when the transcripts cannot be read whole, or are behind the other nodes'.
    pub async fn sweep(&self) -> Swept {
        if !self.can_sweep() {
            return Swept::default();
        }
        let inner = Arc::clone(&self.inner);
        let done = self.inner.runtime.spawn_blocking(move || inner.store.sweep(&inner.referenced()?));
        match done.await {
            Ok(Ok(swept)) => {
                self.inner.counts.records_swept.fetch_add(swept.records, Ordering::Relaxed);
                self.inner.counts.blobs_swept.fetch_add(swept.blobs, Ordering::Relaxed);
                swept
            }
            Ok(Err(error)) => {
                self.inner.counts.sweeps_failed.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(%error, "unused files could not be cleaned up");
                Swept::default()
            }
            Err(_) => Swept::default(),
        }
    }

    fn cluster(&self) -> Option<&Cluster> {
        self.inner.cluster.as_ref()
    }

    fn place(&self) -> Result<OwnedSemaphorePermit, BlobError> {
        Arc::clone(&self.inner.open).try_acquire_owned().map_err(|_| BlobError::Busy { retry_after: store::AGAIN })
    }

    /// Runs `work` where blocking is allowed.
    fn blocking<R: Send + 'static>(
        &self,
        work: impl FnOnce(&Inner<D>) -> Result<R, BlobError> + Send + 'static,
    ) -> BoxFuture<Result<R, BlobError>> {
        let inner = Arc::clone(&self.inner);
        let done = self.inner.runtime.spawn_blocking(move || work(&inner));
        Box::pin(async move { done.await.unwrap_or(Err(BlobError::Closed)) })
    }
}

impl<D: Disk> Inner<D> {
    /// Files that transcripts or the history name, and that have not expired.
    fn referenced(&self) -> io::Result<BTreeSet<Reference>> {
        let mut found = self.logged().map_err(io::Error::other)?;
        if let Some(archive) = &self.archive {
            found.extend(self.store.used_within(|tenant| archive.unknown_uploads(tenant)));
            archive.files(&mut found)?;
        }
        Ok(found)
    }

    /// Files that transcripts name. Those of a tenant that has moved lie here, and are named wherever it was decided then.
    fn logged(&self) -> Result<BTreeSet<Reference>, LogError> {
        let mut found = self.transcripts.files(|_| true)?;
        let Some(cluster) = &self.cluster else { return Ok(found) };
        for other in cluster.all_transcripts().iter().filter(|other| !Arc::ptr_eq(other, &self.transcripts)) {
            found.extend(other.files(|tenant| cluster.atlas().home(tenant) == Some(cluster.cell()))?);
        }
        Ok(found)
    }
}

async fn daily<D: Disk>(files: Weak<Inner<D>>, mut is_swept: bool) {
    loop {
        tokio::time::sleep(if is_swept { SWEEP_EVERY } else { LOOK }).await;
        let Some(files) = files.upgrade().map(|inner| Files { inner }) else { return };
        is_swept = files.can_sweep();
        files.sweep().await;
    }
}

struct Writer<D: Disk> {
    files: Files<D>,
    upload: Upload<D>,
    place: OwnedSemaphorePermit,
}

struct Reader<D: Disk> {
    files: Files<D>,
    reading: Reading<D>,
    place: OwnedSemaphorePermit,
}

/// What somebody is told whose file no majority of the nodes can take now.
const AGAIN: BlobError = BlobError::Busy { retry_after: store::AGAIN };

/// What the others of a cluster see of a node's files.
struct Shown<D: Disk> {
    store: Arc<Store<D>>,
    transcripts: Arc<Transcripts>,
    archive: Option<Arc<dyn Archive>>,
}

/// A conversation's file, as its transcript or else the history names it; none if it has expired.
fn named(transcripts: &Transcripts, archive: Option<&Arc<dyn Archive>>, file: Reference) -> Result<Option<FileFacts>, LogError> {
    let (tenant, conversation, hash) = file;
    let logged = transcripts.file(tenant, conversation, hash);
    let Some(archive) = archive else { return logged };
    let expires = |item| archive.expired_before(tenant, &item).0 > 0;
    let is_logged = matches!(logged, Ok(Some(_)));
    if is_logged && !expires(Item::FileFromCustomer) && !expires(Item::Recording { is_voicemail: false }) {
        return logged;
    }
    match archive.file(tenant, conversation, hash) {
        Ok(Some(archived)) => Ok(archived),
        Err(error) if matches!(logged, Ok(None)) => Err(LogError::Failed { what: error.to_string() }),
        _ => logged,
    }
}

impl<D: Disk> DraftStore for Shown<D> {
    fn drafts(&self, tenant: TenantId, conversation: ConversationId) -> Vec<FileHash> {
        tidegate_store::blobs::store::drafts(&self.store, tenant, conversation)
    }

    fn discard_drafts(&self, tenant: TenantId, conversation: ConversationId, drafts: &[FileHash]) -> io::Result<()> {
        tidegate_store::blobs::store::discard_drafts(&self.store, tenant, conversation, drafts)
    }
}

impl<D: Disk> Rack for Shown<D> {
    fn largest(&self) -> u64 {
        self.store.limits().file_bytes
    }

    fn digests(&self) -> Vec<u64> {
        self.store.digests()
    }

    fn listed(&self, buckets: &[usize]) -> Vec<Listed> {
        self.store.listed(buckets)
    }

    fn is_wanted(&self, listed: &Listed) -> bool {
        // Where it cannot be known here the others' word is taken.
        let is_loaded = self.archive.as_ref().is_none_or(|archive| archive.is_loaded());
        let is_named = |file| !matches!(named(&self.transcripts, self.archive.as_ref(), file), Ok(None));
        self.store.is_wanted(listed, |tenant, of, hash| !is_loaded || is_named((tenant, of, hash)))
    }

    fn which(&self, record: &str) -> Option<String> {
        self.store.which(record)
    }

    fn any(&self, hash: FileHash) -> Option<String> {
        self.store.any(hash)
    }

    fn named(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> Option<FileFacts> {
        named(&self.transcripts, self.archive.as_ref(), (tenant, conversation, hash)).ok().flatten()
    }

    fn lend(&self, record: &str, at: u64) -> Option<Lent> {
        self.store.lend(record, at)
    }

    fn take(&self, record: &str, next: &mut dyn FnMut(u64) -> Option<Lent>) -> Result<(), BlobError> {
        self.store.take(record, next)
    }

    fn forget_erased(&self) -> io::Result<()> {
        self.store.forget_erased()
    }

    fn forget(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<()> {
        self.store.forget(tenant, &[conversation]).map(drop)
    }
}

fn note<R, D: Disk>(inner: &Inner<D>, result: Result<R, BlobError>) -> Result<R, BlobError> {
    match &result {
        Err(BlobError::Damaged) => inner.counts.damaged.fetch_add(1, Ordering::Relaxed),
        Err(_) => inner.counts.refused.fetch_add(1, Ordering::Relaxed),
        Ok(_) => 0,
    };
    result
}

impl<D: Disk> Files<D> {
    fn begin_within(
        &self,
        owner: FileOwner,
        announced: Option<u64>,
        limit: u64,
    ) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        let (files, place) = (self.clone(), self.place());
        Box::pin(async move {
            let place = place?;
            if let Some(cluster) = files.cluster() {
                // Sealed here, under a key that a majority has.
                cluster.borrow_key(owner.tenant, owner.conversation).await.map_err(|_| AGAIN)?;
            }
            let begun = files.clone().blocking(move |inner| {
                let upload = note(inner, inner.store.begin_within(owner, announced, limit))?;
                Ok(Box::new(Writer { files, upload, place }) as Box<dyn BlobWriter>)
            });
            begun.await
        })
    }
}

impl<D: Disk> Blobs for Files<D> {
    fn largest(&self) -> u64 {
        self.inner.store.limits().file_bytes
    }

    fn begin(&self, owner: FileOwner, announced: Option<u64>) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        self.begin_within(owner, announced, self.largest())
    }

    fn largest_within_quotas(&self) -> u64 {
        self.inner.store.largest_within_quotas()
    }

    fn begin_large(&self, owner: FileOwner, bytes: u64) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        self.begin_within(owner, Some(bytes), self.largest_within_quotas())
    }

    fn granted(&self, owner: FileOwner, hash: FileHash) -> BoxFuture<Result<FileFacts, BlobError>> {
        let files = self.clone();
        Box::pin(async move {
            let granted = files.blocking(move |inner| inner.store.granted(owner, hash)).await;
            match (granted, files.cluster()) {
                // Whoever took it may have told a majority without this node.
                (Err(BlobError::Unknown | BlobError::Damaged), Some(cluster))
                    if cluster.fetch_record(store::record_name(hash, owner)).await =>
                {
                    files.blocking(move |inner| inner.store.granted(owner, hash)).await
                }
                (granted, _) => granted,
            }
        })
    }

    fn shared(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        hash: FileHash,
    ) -> BoxFuture<Result<Option<FileFacts>, BlobError>> {
        let files = self.clone();
        Box::pin(async move {
            if let Some(cluster) = files.cluster()
                && !cluster.knows_erased().await
            {
                return Err(AGAIN);
            }
            let found = files.blocking(move |inner| {
                // An address that is not here is not looked for: guessing costs no reads of the log.
                if inner.cluster.is_none() && !inner.store.holds(hash) {
                    return Ok(Ok(None));
                }
                Ok(named(&inner.transcripts, inner.archive.as_ref(), (tenant, conversation, hash)))
            });
            match (found.await?, files.cluster()) {
                (Ok(found), _) => Ok(found),
                // This node was given its state, and the words with it are in the others' logs.
                (Err(LogError::Elsewhere), Some(cluster)) => Ok(cluster.named_file(tenant, conversation, hash).await),
                (Err(error), _) => {
                    tracing::warn!(%error, "a file cannot be looked up in the log or the history");
                    Err(BlobError::Failed)
                }
            }
        })
    }

    fn drafts(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Vec<FileHash>, BlobError>> {
        match self.cluster().cloned() {
            Some(cluster) => Box::pin(async move { tidegate_cluster::drafts(&cluster, tenant, conversation).await.ok_or(AGAIN) }),
            None => self.blocking(move |inner| Ok(tidegate_store::blobs::store::drafts(&inner.store, tenant, conversation))),
        }
    }

    fn discard_drafts(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        drafts: Vec<FileHash>,
    ) -> BoxFuture<Result<(), BlobError>> {
        match self.cluster().cloned() {
            Some(cluster) => {
                Box::pin(
                    async move { tidegate_cluster::discard_drafts(&cluster, tenant, conversation, &drafts).await.ok_or(AGAIN) },
                )
            }
            None => self.blocking(move |inner| {
                tidegate_store::blobs::store::discard_drafts(&inner.store, tenant, conversation, &drafts)
                    .map_err(|_| BlobError::Failed)
            }),
        }
    }

    fn open(&self, _: TenantId, hash: FileHash) -> BoxFuture<Result<Box<dyn BlobReader>, BlobError>> {
        let (files, place) = (self.clone(), self.place());
        Box::pin(async move {
            let place = place?;
            let read = move |inner: &Inner<D>| Ok(note(inner, inner.store.read(hash)));
            let mut reading = files.blocking(read).await?;
            if matches!(reading, Err(BlobError::Unknown | BlobError::Damaged))
                && let Some(cluster) = files.cluster()
                && cluster.fetch_address(hash).await
            {
                reading = files.blocking(read).await?;
            }
            let reading = reading?;
            files.inner.counts.opened.fetch_add(1, Ordering::Relaxed);
            Ok(Box::new(Reader { files, reading, place }) as Box<dyn BlobReader>)
        })
    }
}

impl<D: Disk> BlobWriter for Writer<D> {
    fn write(self: Box<Self>, bytes: Vec<u8>) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        let mut this = self;
        this.files.clone().blocking(move |inner| {
            note(inner, this.upload.write(&bytes))?;
            Ok(this as Box<dyn BlobWriter>)
        })
    }

    fn finish(self: Box<Self>, media_type: String, name: String) -> BoxFuture<Result<FileFacts, BlobError>> {
        let Self { files, upload, place } = *self;
        Box::pin(async move {
            let owner = upload.owner();
            let facts = files.blocking(move |inner| note(inner, upload.finish(media_type, name))).await?;
            if let Some(cluster) = files.cluster()
                && (!cluster.spread_file(store::record_name(facts.hash, owner), facts.bytes).await
                    || Residence::new(cluster, owner.tenant).is_exported())
            {
                // It stays here and is swept, unless it is brought again.
                return Err(AGAIN);
            }
            files.inner.counts.stored.fetch_add(1, Ordering::Relaxed);
            files.inner.counts.stored_bytes.fetch_add(facts.bytes, Ordering::Relaxed);
            drop(place);
            Ok(facts)
        })
    }
}

impl<D: Disk> BlobReader for Reader<D> {
    fn bytes(&self) -> u64 {
        self.reading.bytes()
    }

    fn read(self: Box<Self>) -> BoxFuture<Result<BlobPart, BlobError>> {
        let Self { files, mut reading, place } = *self;
        let again = files.clone();
        files.blocking(move |inner| {
            let bytes = note(inner, reading.part())?;
            Ok(BlobPart { reader: Box::new(Self { files: again, reading, place }), bytes })
        })
    }
}
