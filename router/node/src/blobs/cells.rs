//! The files of all cells of a node behind one port: a tenant's lie at its home, under that cell's keys.

use super::Files;
use crate::node::Cells;
use tidegate_model::file::{BlobError, BlobReader, BlobWriter, Blobs, FileFacts, FileHash, FileOwner};
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::port::BoxFuture;

/// See the module head.
pub struct FilesByCell {
    cells: Cells,
    files: Vec<Files>,
}

impl FilesByCell {
    /// `files` are those of each cell, in the order of [`Cells::all`].
    ///
    /// # Panics
    /// When they are not as many.
    #[must_use]
    pub fn new(cells: Cells, files: Vec<Files>) -> Self {
        assert_eq!(cells.all().len(), files.len(), "each cell has its files");
        Self { cells, files }
    }

    fn of(&self, tenant: TenantId) -> &Files {
        &self.files[self.cells.home_of(tenant)]
    }
}

impl Blobs for FilesByCell {
    fn largest(&self) -> u64 {
        self.files.iter().map(Blobs::largest).max().unwrap_or(0)
    }

    fn begin(&self, owner: FileOwner, announced: Option<u64>) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        self.of(owner.tenant).begin(owner, announced)
    }

    fn largest_within_quotas(&self) -> u64 {
        self.files.iter().map(Blobs::largest_within_quotas).min().unwrap_or(0)
    }

    fn begin_large(&self, owner: FileOwner, bytes: u64) -> BoxFuture<Result<Box<dyn BlobWriter>, BlobError>> {
        self.of(owner.tenant).begin_large(owner, bytes)
    }

    fn granted(&self, owner: FileOwner, hash: FileHash) -> BoxFuture<Result<FileFacts, BlobError>> {
        self.of(owner.tenant).granted(owner, hash)
    }

    fn shared(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        hash: FileHash,
    ) -> BoxFuture<Result<Option<FileFacts>, BlobError>> {
        self.of(tenant).shared(tenant, conversation, hash)
    }

    fn drafts(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Result<Vec<FileHash>, BlobError>> {
        self.of(tenant).drafts(tenant, conversation)
    }

    fn discard_drafts(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        drafts: Vec<FileHash>,
    ) -> BoxFuture<Result<(), BlobError>> {
        self.of(tenant).discard_drafts(tenant, conversation, drafts)
    }

    fn open(&self, tenant: TenantId, hash: FileHash) -> BoxFuture<Result<Box<dyn BlobReader>, BlobError>> {
        self.of(tenant).open(tenant, hash)
    }
}
