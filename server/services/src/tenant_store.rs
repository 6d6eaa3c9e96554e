//! [`TenantStore`]: a tenant's records of one [`Family`], which may be large and which only the leader of the first cell changes.
//!
//! Each is a compressed row of the record store under `kind/key`.

use crate::family::Family;
use crate::feature::Context;
use crate::replicas::{Replicas, no_leader, not_confirmed};
use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use tidegate_feature::{deflate, inflate};
use tidegate_handler::{Action, Change, Error, ErrorKind, Record, Result, Store, text};
use tidegate_model::TenantId;
use tidegate_router::cluster::RecordStore;
use tidegate_store::records::{RecordDb, Row, Step};

/// What a record counts for at least.
const RECORD_BYTES_MIN: u64 = 4 << 10;

/// What makes the stores of a node's tenants.
#[derive(Clone)]
pub struct Stores {
    records: RecordStore,
}

/// A tenant's records. A node must have only one that writes them. Every method may block.
pub struct TenantStore {
    family: Family,
    tenant: TenantId,
    store: RecordStore,
    replicas: Arc<dyn Replicas>,
    /// The most bytes, and the error for a change that would add more.
    limit: Option<(u64, Error)>,
    /// The term and the last revision that its owner has read or written. It is held during a change.
    seen: Mutex<Option<(u64, u64)>>,
}

impl Stores {
    /// Those of this node.
    pub fn new(context: &Context) -> Self {
        Self { records: context.records() }
    }

    /// A store without a limit.
    pub fn of(&self, family: Family, tenant: TenantId, replicas: Arc<dyn Replicas>) -> TenantStore {
        TenantStore { family, tenant, store: self.records.clone(), replicas, limit: None, seen: Mutex::default() }
    }
}

impl TenantStore {
    /// Refuses changes that grow the records past so many compressed bytes.
    #[must_use]
    pub fn limited(self, bytes_max: u64, refusal: Error) -> Self {
        Self { limit: Some((bytes_max, refusal)), ..self }
    }

    fn read<T>(&self, read: io::Result<T>) -> Result<T> {
        read.map_err(|error| unreadable(self.tenant, self.family, &error))
    }

    /// The record store, with all that was written before this node's term.
    fn records(&self) -> Result<&RecordDb> {
        let records = self.store.records().ok_or_else(no_leader)?;
        self.replicas.take_over(self.replicas.term(self.tenant)?)?;
        self.read(self.family.check_imported(records, self.tenant))?;
        Ok(records)
    }

    fn outline(&self, records: &RecordDb, prefix: &str) -> Result<Vec<(Vec<u8>, u64, u64)>> {
        self.read(records.outline(self.tenant, self.family.root_kind(), prefix.as_bytes()))
    }

    /// What the tenant stores.
    pub fn bytes(&self) -> u64 {
        let Some(records) = self.store.records() else { return 0 };
        self.outline(records, "").unwrap_or_default().iter().map(|(.., bytes)| RECORD_BYTES_MIN.max(*bytes)).sum()
    }

    fn last_revision(&self) -> Option<u64> {
        self.store.records()?.last_revision(self.tenant, self.family.root_kind()).ok()
    }

    /// Notes that its owner has read everything in this term.
    pub fn note_reading(&self, term: u64) {
        *self.seen.lock() = self.last_revision().map(|revision| (term, revision));
    }

    /// Whether nobody else has written since that reading.
    pub fn is_unchanged(&self, term: u64) -> bool {
        self.last_revision().is_some_and(|revision| *self.seen.lock() == Some((term, revision)))
    }

    /// That of a record, or 0 if there is none.
    pub fn revision(&self, kind: &str, key: &str) -> Result<u64> {
        let records = self.records()?;
        Ok(self
            .read(records.get(self.tenant, self.family.root_kind(), format!("{kind}/{key}").as_bytes()))?
            .map_or(0, |row| row.revision))
    }

    /// Commits, if this node's term is still the one in which the caller read what it changes. `others` are steps on records of other
    /// kinds.
    pub fn commit_in(&self, read_in: Option<u64>, changes: Vec<Change>, others: Vec<Step>) -> Result<u64> {
        let mut seen = self.seen.lock();
        let records = self.records()?;
        let term = self.replicas.term(self.tenant)?;
        if read_in.is_some_and(|read_in| read_in != term) {
            return Err(Error::busy(text("The cluster's leader has changed. Try again.", "集群主节点已变更，请重试。")));
        }
        let kind = self.family.root_kind();
        let mut steps = Vec::new();
        let mut rows = Vec::new();
        for change in changes {
            let key = format!("{}/{}", change.kind, change.key).into_bytes();
            steps.push(Step::Require { kind, key: key.clone(), revision: change.expected });
            match change.action {
                Action::Check => {}
                Action::Delete => rows.push(Row::new(kind, key, None)),
                Action::Put(bytes) => rows.push(Row::new(kind, key, Some(deflate(&bytes).map_err(Error::internal)?))),
            }
        }
        self.check_limit(records, &rows)?;
        steps.extend(rows.into_iter().map(Step::Write).chain(others));
        let revision = self.replicas.commit(term, self.tenant, steps)?;
        *seen = self.last_revision().map(|last| (term, last));
        // A slow write may have missed the last copy of a move.
        self.replicas.term(self.tenant).map(|_| revision).map_err(|_| not_confirmed())
    }

    fn check_limit(&self, records: &RecordDb, rows: &[Row]) -> Result<()> {
        let Some((bytes_max, refusal)) = &self.limit else { return Ok(()) };
        let stored = self.outline(records, "")?;
        let size = |bytes: u64| bytes.max(RECORD_BYTES_MIN);
        let before: u64 = stored.iter().map(|(.., bytes)| size(*bytes)).sum();
        let kept = stored.iter().filter(|(key, ..)| rows.iter().all(|row| row.key != *key)).map(|(.., bytes)| size(*bytes));
        let after: u64 = kept.chain(rows.iter().filter_map(|row| Some(size(row.body.as_ref()?.len() as u64)))).sum();
        if after > before.max(*bytes_max) { Err(refusal.clone()) } else { Ok(()) }
    }
}

impl Store for TenantStore {
    fn get(&self, kind: &str, key: &str) -> Result<Option<Record>> {
        let records = self.records()?;
        let row = self.read(records.get(self.tenant, self.family.root_kind(), format!("{kind}/{key}").as_bytes()))?;
        row.map(|row| Ok(Record { revision: row.revision, bytes: self.read(inflate(&row.body.unwrap_or_default()))?.into() }))
            .transpose()
    }

    fn keys(&self, kind: &str) -> Result<Vec<String>> {
        let records = self.records()?;
        let prefix = format!("{kind}/");
        Ok(self
            .outline(records, &prefix)?
            .iter()
            .map(|(key, ..)| String::from_utf8_lossy(&key[prefix.len()..]).into_owned())
            .collect())
    }

    fn commit(&self, changes: Vec<Change>) -> Result<u64> {
        self.commit_in(None, changes, Vec::new())
    }
}

fn unreadable(tenant: TenantId, family: Family, error: &io::Error) -> Error {
    tracing::warn!(%tenant, ?family, "stored records cannot be read: {error}");
    Error::new(
        ErrorKind::Internal,
        text(
            "The stored data cannot be read on this node. If this lasts, restore the node from a backup.",
            "本节点无法读取已保存的数据。如果持续出现，请从备份恢复节点。",
        ),
    )
}
