//! Pages of saved customers: the newest first, or by the time of their last change.

use super::index::Stored;
use super::{Customer, Directory};
use crate::error::Error;
use std::io;
use std::sync::Arc;
use tidegate_feature::{RecordError, kinds};
use tidegate_model::TenantId;
use tidegate_model::port::PortError;
use tidegate_store::documents::{Document, Documents, WithRecords as _};
use tidegate_store::records::{REVISIONS_PER_MS, RecordDb, Row};

/// Records that one page of a filtered list looks at.
const SCANNED_MAX: usize = 1_000;

/// Which customers a list has, and where its page begins.
#[derive(Clone, Copy)]
pub enum Listing {
    /// Those with ids below this one, the newest first.
    Before(u64),
    /// The same, of the blocked ones.
    BlockedBefore(u64),
    /// Those changed after this place, the oldest change first. See [`Listing::changed_since`].
    ChangedAfter(u64),
}

impl Listing {
    /// The first page of those changed at or after a time.
    pub fn changed_since(at_ms: u64) -> Self {
        Self::ChangedAfter(at_ms.saturating_mul(REVISIONS_PER_MS).saturating_sub(1))
    }
}

/// The records that blocks lead to. A block has the key of its handle's pointer.
fn blocked(records: &RecordDb, tenant: TenantId) -> io::Result<Vec<u64>> {
    let mut ids = Vec::new();
    let mut after = Vec::new();
    while let blocks @ [.., last] = &records.by_key(tenant, kinds::CUSTOMER_BLOCK.number, &after, SCANNED_MAX)?[..] {
        for block in blocks {
            let pointer = records.get(tenant, kinds::CUSTOMER_HANDLE.number, &block.key)?.and_then(|pointer| pointer.body);
            ids.extend(pointer.map(|body| serde_json::from_slice::<u64>(&body)).transpose()?);
        }
        after = last.key.clone();
    }
    Ok(ids)
}

/// The next records to look at, each with its place in the list, and whether more follow. Blocking.
fn scan(documents: &Documents, tenant: TenantId, listing: Listing) -> io::Result<(Vec<(u64, Stored)>, bool)> {
    let decode = |row: Row| Ok::<_, io::Error>((row.revision, serde_json::from_slice::<Stored>(&row.body.unwrap_or_default())?));
    let records = documents.ordered().records().ok_or(io::ErrorKind::NotConnected)?;
    let (mut found, before) = match listing {
        Listing::ChangedAfter(after) => {
            let rows = records.by_revision(tenant, Stored::KIND, after, SCANNED_MAX)?;
            let has_more = rows.len() >= SCANNED_MAX;
            return Ok((rows.into_iter().map(decode).collect::<io::Result<_>>()?, has_more));
        }
        Listing::Before(before) => {
            let rows = records.by_rank(tenant, Stored::KIND, before, SCANNED_MAX + 1)?;
            (rows.into_iter().map(|row| decode(row).map(|(_, record)| record)).collect::<io::Result<_>>()?, before)
        }
        Listing::BlockedBefore(before) => {
            let record = |id: u64| documents.get::<Stored>(tenant, &id.to_string());
            let top = |id| std::iter::successors(record(id), |own| record(own.merged_into?)).take(SCANNED_MAX);
            (blocked(records, tenant)?.into_iter().flat_map(top).collect::<Vec<_>>(), before)
        }
    };
    found.retain(|record| record.id < before);
    found.sort_unstable_by_key(|record| std::cmp::Reverse(record.id));
    found.dedup_by_key(|record| record.id);
    let has_more = found.len() > SCANNED_MAX;
    Ok((found.into_iter().take(SCANNED_MAX).map(|record| (record.id, record)).collect(), has_more))
}

impl Directory<'_> {
    /// About `max` saved customers, and where the next page begins.
    pub async fn list(
        &self,
        listing: Listing,
        max: usize,
        is_wanted: impl Fn(&Customer) -> bool + Send + Sync,
    ) -> Result<(Vec<Customer>, Option<u64>), Error> {
        let store = self.people.store()?;
        store.records.imported().await?;
        let documents = Arc::clone(&store.documents);
        let by_change = matches!(listing, Listing::ChangedAfter(_));
        let tenant = self.tenant;
        let scanned =
            tokio::task::spawn_blocking(move || scan(&documents, tenant, listing)).await.map_err(|_| PortError::Closed)?;
        let (records, has_more) = scanned.map_err(RecordError::from)?;
        let mut found: Vec<Customer> = Vec::new();
        let mut last = None;
        for (place, record) in records {
            // Records that changed together have one place.
            if found.len() >= max && last != Some(place) {
                return Ok((found, last));
            }
            last = Some(place);
            if by_change || self.index.parent(&record)?.is_none() {
                let customer = self.open(record, None).await?;
                let is_new = found.iter().all(|other| other.records[0].stored.id != customer.records[0].stored.id);
                let passes =
                    is_new && (customer.is_blocked || !matches!(listing, Listing::BlockedBefore(_))) && is_wanted(&customer);
                found.extend(passes.then_some(customer));
            }
        }
        Ok((found, last.filter(|_| has_more)))
    }
}
