//! A [`Transaction`] reads and writes one tenant's documents, and becomes a batch that fails if any that it read has changed.

use super::ordered::{key_of, record_of};
use super::{Document, DocumentError, Documents, hash, kind_of, name};
use crate::records::{Row, Step};
use crate::replicated::{BODY_BYTES_MAX, Name};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use tidegate_model::TenantId;

/// A document to write or remove.
struct Write {
    name: Name,
    body: Option<Vec<u8>>,
    rank: Option<u64>,
    /// The most of its kind.
    count_max: usize,
}

/// See the module.
pub struct Transaction {
    documents: Arc<Documents>,
    tenant: TenantId,
    /// The first revision that was seen of each document.
    reads: Mutex<BTreeMap<Name, u64>>,
    writes: Mutex<Vec<Write>>,
}

impl Transaction {
    /// One that has done nothing yet.
    pub fn new(documents: Arc<Documents>, tenant: TenantId) -> Self {
        Self { documents, tenant, reads: Mutex::default(), writes: Mutex::default() }
    }

    /// Whose documents it reads.
    pub fn tenant(&self) -> TenantId {
        self.tenant
    }

    /// One document, as this transaction has left it.
    ///
    /// # Errors
    /// It cannot be read, which is not the same as absent.
    pub fn get<D: Document>(&self, key: &str) -> Result<Option<D>, DocumentError> {
        let decode = |body: Vec<u8>| serde_json::from_slice(&body).map_err(|error| DocumentError::Disk(error.into()));
        self.body(name::<D>(self.tenant, hash(key)))?.map(decode).transpose()
    }

    fn body(&self, name: Name) -> io::Result<Option<Vec<u8>>> {
        if let Some(written) = self.writes.lock().iter().rfind(|write| write.name == name) {
            return Ok(written.body.clone());
        }
        let (body, revision) = self.documents.read(name)?.unzip();
        self.reads.lock().entry(name).or_insert(revision.unwrap_or(0));
        Ok(body)
    }

    /// Writes a document, or removes it.
    ///
    /// # Errors
    /// It is too large.
    pub fn put<D: Document>(&self, key: &str, document: Option<&D>) -> Result<(), DocumentError> {
        let body = document.map(serde_json::to_vec).transpose().map_err(|error| DocumentError::Disk(error.into()))?;
        if body.as_ref().is_some_and(|body| body.len() > BODY_BYTES_MAX) {
            return Err(DocumentError::TooLarge);
        }
        let name = name::<D>(self.tenant, hash(key));
        self.writes.lock().push(Write { name, body, rank: document.and_then(D::rank), count_max: D::COUNT_MAX });
        Ok(())
    }

    /// Takes the steps of its batch; none if it has written nothing. It can then be used again.
    pub fn take_steps(&self) -> Vec<Step> {
        let reads = std::mem::take(&mut *self.reads.lock());
        let writes = std::mem::take(&mut *self.writes.lock());
        if writes.is_empty() {
            return Vec::new();
        }
        let limits: BTreeMap<u8, usize> = writes.iter().map(|write| (kind_of(&write.name), write.count_max)).collect();
        let reads = reads.into_iter().map(|(name, revision)| Step::Require { kind: kind_of(&name), key: key_of(&name), revision });
        let row = |write: Write| Row { rank: write.rank.map(u64::cast_signed), ..record_of(&write.name, write.body) };
        let limits = limits.into_iter().map(|(kind, count)| Step::Limit { kind, count: count as u64 });
        reads.chain(writes.into_iter().map(row).map(Step::Write)).chain(limits).collect()
    }
}
