//! [`Routed`] leads web chat and desks to a tenant's shard, which may be this node's: their ports, the assistant, and uploads' facts.

use super::copies::Copies;
use super::messages::{FileAnswer, HintAnswer, Lines, Request, ask};
use crate::channels::SocketPorts;
use crate::remote_ports::{self, RoutedPorts};
use crate::shards::Shards;
use serde::de::DeserializeOwned;
use std::future::ready;
use std::sync::Arc;
use tidegate_channels::Config;
use tidegate_channels::desk::{Assistant, Draft, Hint, Judged, Said};
use tidegate_model::port::{BlobError, BlobReader, BlobWriter, Blobs, BoxFuture, FileFacts, FileHash, FileOwner, Uploader};
use tidegate_model::{ConversationId, Millis, TenantId};
use tidegate_router::admission::Admission;
use tidegate_router::gauge::Gauges;
use tidegate_router::node::Cells;
use tokio::sync::Semaphore;

/// A little longer than an assistant takes at most.
const ASSISTANT_WITHIN: Millis = Millis(25_000);
const FILE_WITHIN: Millis = Millis(5_000);
/// Requests to assistants at once. Beyond them an agent gets no draft, so that slow models cannot fill the transport.
const ASSISTANT_REQUESTS_MAX: usize = 1_024;
const BUSY: BlobError = BlobError::Busy { retry_after: Millis(500) };

/// What only a data node has.
#[derive(Clone)]
pub(crate) struct Local {
    pub(crate) cells: Cells,
    pub(crate) assistant: Arc<dyn Assistant>,
    pub(crate) blobs: Arc<dyn Blobs>,
}

pub(crate) struct Routed {
    pub(super) shards: Arc<Shards>,
    pub(crate) copies: Arc<Copies>,
    pub(super) ports: RoutedPorts,
    pub(super) admission: Arc<Admission>,
    /// None on an edge.
    pub(super) local: Option<Local>,
    file_bytes_max: u64,
    assistant_requests: Arc<Semaphore>,
}

impl Routed {
    /// With `local`, the node also serves the ports of other nodes.
    pub(crate) fn start(
        shards: &Arc<Shards>,
        local: Option<Local>,
        admission: &Arc<Admission>,
        file_bytes_max: u64,
        gauges: &Gauges,
    ) -> Arc<Self> {
        let ports = remote_ports::start(shards, local.as_ref().map(|local| local.cells.clone()), Arc::clone(admission), gauges);
        let assistant_requests = Arc::new(Semaphore::new(ASSISTANT_REQUESTS_MAX));
        let requests = Arc::clone(&assistant_requests);
        let used = move || Some((ASSISTANT_REQUESTS_MAX - requests.available_permits()) as u64);
        gauges.register("remote_assistant_requests", ASSISTANT_REQUESTS_MAX as u64, used);
        let (copies, shards, admission) = (Copies::new(shards.directory()), Arc::clone(shards), Arc::clone(admission));
        Arc::new(Self { shards, copies, ports, admission, local, file_bytes_max, assistant_requests })
    }

    pub(crate) fn ports(&self) -> SocketPorts {
        (Arc::new(self.ports.clone()), Arc::new(self.ports.clone()))
    }

    /// Has web chat and desks use it.
    pub(crate) fn attach(self: &Arc<Self>, config: &mut Config) {
        config.assistant = Some(self.clone());
        config.blobs = Some(self.clone());
    }

    pub(super) fn local(&self, tenant: TenantId) -> Option<&Local> {
        self.local.as_ref().filter(|_| self.shards.is_local(tenant))
    }

    fn ask_assistant<T: DeserializeOwned + Send + 'static>(&self, tenant: TenantId, request: Request) -> BoxFuture<Option<T>> {
        let has_assistant = self.copies.get(tenant).is_some_and(|(_, settings)| settings.has_assistant);
        let permit = Arc::clone(&self.assistant_requests).try_acquire_owned().ok().filter(|_| has_assistant);
        let shards = Arc::clone(&self.shards);
        Box::pin(async move {
            let _permit = permit?;
            ask::<Option<T>>(&shards, shards.locate(tenant).shard, &request, ASSISTANT_WITHIN).await.flatten()
        })
    }

    /// Uploads and downloads are passed on whole. One that is here all the same has crossed its tenant's move.
    fn transfer<T: Send + 'static>(
        &self,
        tenant: TenantId,
        run: impl FnOnce(&dyn Blobs) -> BoxFuture<Result<T, BlobError>>,
    ) -> BoxFuture<Result<T, BlobError>> {
        match self.local(tenant) {
            Some(local) => run(&*local.blobs),
            None => Box::pin(ready(Err(BUSY))),
        }
    }
}

fn lines(said: Vec<Said>) -> Lines {
    said.into_iter().map(|line| (line.by_customer, line.text)).collect()
}

impl Assistant for Routed {
    fn hint(&self, tenant: TenantId, question: &str, before: Vec<Said>) -> BoxFuture<Option<Hint>> {
        if let Some(local) = self.local(tenant) {
            return local.assistant.hint(tenant, question, before);
        }
        let asked = self
            .ask_assistant::<HintAnswer>(tenant, Request::Hint { tenant, question: question.to_owned(), before: lines(before) });
        Box::pin(async move {
            let (draft, alert) = asked.await?;
            Some(Hint { draft: draft.map(|(text, source)| Draft { text, source }), alert })
        })
    }

    fn summary(&self, tenant: TenantId, said: Vec<Said>) -> BoxFuture<Option<String>> {
        match self.local(tenant) {
            Some(local) => local.assistant.summary(tenant, said),
            None => self.ask_assistant(tenant, Request::Summary { tenant, said: lines(said) }),
        }
    }

    fn judged(&self, judged: Judged) {
        if let Some(local) = self.local(judged.tenant) {
            return local.assistant.judged(judged);
        }
        let Judged { tenant, seat, conversation, n, draft, verdict, sent } = judged;
        let (draft, verdict) = ((draft.text, draft.source), verdict.slug().to_owned());
        tokio::spawn(self.ask_assistant::<()>(tenant, Request::Judged { tenant, seat, conversation, n, draft, verdict, sent }));
    }
}

impl Blobs for Routed {
    fn largest(&self) -> u64 {
        self.file_bytes_max
    }

    fn begin(&self, owner: FileOwner, announced: Option<u64>) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        self.transfer(owner.tenant, |blobs| blobs.begin(owner, announced))
    }

    fn drafts(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Vec<FileHash>, BlobError>> {
        self.transfer(tenant, |blobs| blobs.drafts(tenant, conversation))
    }

    fn discard_drafts(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        drafts: Vec<FileHash>,
    ) -> BoxFuture<Result<(), BlobError>> {
        self.transfer(tenant, |blobs| blobs.discard_drafts(tenant, conversation, drafts))
    }

    fn granted(&self, owner: FileOwner, hash: FileHash) -> BoxFuture<Result<FileFacts, BlobError>> {
        if let Some(local) = self.local(owner.tenant) {
            return local.blobs.granted(owner, hash);
        }
        let (FileOwner { tenant, conversation, by }, shards) = (owner, Arc::clone(&self.shards));
        let seat = if let Uploader::Seat(seat) = by { Some(seat) } else { None };
        Box::pin(async move {
            let request = Request::File { tenant, conversation, seat, hash: hash.0 };
            match ask(&shards, shards.locate(tenant).shard, &request, FILE_WITHIN).await {
                Some(FileAnswer::Found { bytes, media_type, name }) => Ok(FileFacts { hash, bytes, media_type, name }),
                Some(FileAnswer::Unknown) => Err(BlobError::Unknown),
                Some(FileAnswer::Damaged) => Err(BlobError::Damaged),
                Some(FileAnswer::Busy) | None => Err(BUSY),
            }
        })
    }

    fn shared(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        hash: FileHash,
    ) -> BoxFuture<Result<Option<FileFacts>, BlobError>> {
        self.transfer(tenant, |blobs| blobs.shared(tenant, conversation, hash))
    }

    fn open(&self, tenant: TenantId, hash: FileHash) -> BoxFuture<Result<Box<dyn BlobReader>, BlobError>> {
        self.transfer(tenant, |blobs| blobs.open(tenant, hash))
    }
}
