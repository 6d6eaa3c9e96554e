//! A moving tenant's records: the source gives what has changed since a cursor, and the target writes it by batches.

use super::Moves;
use super::copy::Source;
use super::messages::{Read, encode};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::sync::Arc;
use tidegate_model::TenantId;
use tidegate_router::cluster::Transfer;
use tidegate_router::documents::WithRecords as _;
use tidegate_store::records::{Cursor, Row, Step};
use tokio::task::spawn_blocking;

/// About the bytes of a page, whose last record may be much longer, and the most of one answer.
const PAGE_BYTES: usize = 768 << 10;
const PART_BYTES: usize = 2 << 20;

/// A part of an encoded page.
#[derive(Serialize, Deserialize)]
pub(super) struct Part {
    bytes: ByteBuf,
    /// Of the whole page, which may change between two parts.
    hash: [u8; 32],
    is_last: bool,
}

/// Keeps out an earlier move, and an earlier leader of this one.
pub(super) fn fence(tenant: TenantId, move_number: u32, transfer: &Transfer) -> Step {
    Step::Fence { name: format!("move {}", tenant.0), term: u64::from(move_number) << 40 | transfer.term() }
}

impl Moves {
    pub(super) async fn page_of_records(&self, tenant: TenantId, cursor: Cursor, at: usize) -> Option<Part> {
        self.records.records()?;
        self.cluster.catch_up_on_documents(true).await.then_some(())?;
        let documents = Arc::clone(self.records.documents());
        let read = move || encode(&documents.ordered().records()?.changes(tenant, &cursor, PAGE_BYTES).ok()?);
        let page = spawn_blocking(read).await.ok()??;
        let end = page.len().min(at.saturating_add(PART_BYTES));
        Some(Part { bytes: page.get(at..end)?.to_vec().into(), hash: blake3::hash(&page).into(), is_last: end == page.len() })
    }
}

/// How far a target has come.
#[derive(Default)]
pub(super) struct RecordCopier {
    /// None until the source has given a record.
    cursor: Option<Cursor>,
}

impl Source {
    async fn page(&self, cursor: &Cursor) -> Option<(Vec<Row>, bool)> {
        let mut page = Vec::new();
        loop {
            let part: Part = self.read(Read::Records(cursor.clone(), page.len())).await?;
            page.extend_from_slice(&part.bytes);
            if part.is_last {
                return postcard::from_bytes(&page).ok().filter(|_| blake3::hash(&page) == part.hash);
            }
        }
    }

    async fn clear(&self, to: &Transfer) -> Option<()> {
        self.moves.records.clear(self.tenant, &[fence(self.tenant, self.move_number, to)]).await.ok()
    }

    async fn write(&self, to: &Transfer, rows: Vec<Row>) -> Option<()> {
        let steps = std::iter::once(fence(self.tenant, self.move_number, to)).chain(rows.into_iter().map(Step::Write));
        self.moves.records.commit(self.tenant, steps.collect()).await.ok().map(drop)
    }
}

impl RecordCopier {
    /// Copies all that the source had at the call.
    pub(super) async fn pass(&mut self, source: &Source, to: &Transfer) -> Option<()> {
        loop {
            let (rows, is_last) = source.page(self.cursor.as_ref().unwrap_or(&Cursor::new())).await?;
            if self.cursor.is_none() {
                source.clear(to).await?;
            }
            let reached: Cursor = rows.iter().map(|row| (row.kind, (row.revision, row.key.clone()))).collect();
            if !rows.is_empty() {
                source.write(to, rows).await?;
            }
            self.cursor.get_or_insert_default().extend(reached);
            if is_last {
                return Some(());
            }
        }
    }
}
