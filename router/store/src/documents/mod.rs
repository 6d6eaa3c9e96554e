//! Settings that people edit and no decision reads: users, customers, canned replies, added FAQ entries and the list of policy versions.
//!
//! Each [`Document`] is JSON in an object of its own. Nodes of a cluster exchange the objects, and the later write wins. A removed
//! document leaves an empty object, so that a node that was away does not bring it back.
//!
//! A server keeps only the kinds that span shards in this way. Its tenants' own documents are in the record store, from which
//! [`Documents`] then reads them.

pub(crate) mod ordered;
pub(crate) mod transaction;
pub(crate) mod upgrade;

pub use ordered::{Ordered, WithRecords, is_merged, record_of};
pub use transaction::Transaction;
pub use upgrade::Convert;

use crate::object_files::ObjectFiles;
use crate::replicated::{BODY_BYTES_MAX, Name, Object, Shelf, Version};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io;
use std::path::Path;
use std::sync::Arc;
use tidegate_model::ids::TenantId;

/// Their directory in a data directory.
pub const DIRECTORY: &str = "documents";
/// A name is its kind's number, and below that so many bits of its key's hash.
const KEY_BITS: u32 = 120;
const KEY_MASK: u128 = (1 << KEY_BITS) - 1;

/// A kind of document.
pub trait Document: Serialize + DeserializeOwned + Send + 'static {
    /// Its number, which is stored.
    const KIND: u8;
    /// How many a tenant may have.
    const COUNT_MAX: usize;

    /// Its place in the record store's index of its kind.
    fn rank(&self) -> Option<u64> {
        None
    }
}

/// Why a document was not written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DocumentError {
    /// There are [`Document::COUNT_MAX`] already.
    #[error("there are {0} already, which is the limit; remove one first")]
    TooMany(usize),
    /// It does not fit into an object.
    #[error("it takes more than {BODY_BYTES_MAX} bytes")]
    TooLarge,
    /// The disk.
    #[error(transparent)]
    Disk(#[from] io::Error),
}

/// The documents of one node.
pub struct Documents {
    objects: Arc<ObjectFiles>,
    now_ms: fn() -> u64,
    writing: Mutex<()>,
    ordered: Ordered,
}

fn name<D: Document>(tenant: TenantId, hash: u128) -> Name {
    document_name(tenant, D::KIND, hash)
}

/// The name of a document's object.
pub fn document_name(tenant: TenantId, kind: u8, key: u128) -> Name {
    Name { tenant, of: u128::from(kind) << KEY_BITS | key & KEY_MASK }
}

/// The objects of all documents of some kinds, the removed ones too.
pub fn of_kinds(documents: &Documents, kinds: &[u8]) -> Vec<Object> {
    let range = |kind: &u8| u128::from(*kind) << KEY_BITS..=u128::from(*kind) << KEY_BITS | KEY_MASK;
    documents.objects.of_all_tenants(&kinds.iter().map(range).collect::<Vec<_>>())
}

/// The [`Document::KIND`] of a document's object.
pub fn kind_of(name: &Name) -> u8 {
    (name.of >> KEY_BITS) as u8
}

fn hash(key: &str) -> u128 {
    let hash = blake3::hash(key.as_bytes());
    u128::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

impl Documents {
    /// Reads them from their directory. Blocking.
    pub fn open(path: &Path, now_ms: fn() -> u64) -> io::Result<Self> {
        let objects = Arc::new(ObjectFiles::open(path)?);
        Ok(Self { ordered: Ordered::open(path, Arc::clone(&objects))?, objects, now_ms, writing: Mutex::new(()) })
    }

    /// Reads the documents of an existing directory without changing its files, for a diagnosis. Blocking.
    pub fn inspect(path: &Path, now_ms: fn() -> u64) -> io::Result<Self> {
        let objects = Arc::new(ObjectFiles::open(path)?);
        Ok(Self { ordered: Ordered::inspect(path, Arc::clone(&objects))?, objects, now_ms, writing: Mutex::new(()) })
    }

    /// What a cluster replicates.
    pub fn shelf(&self) -> Arc<dyn Shelf> {
        self.objects.clone()
    }

    /// Calls `changed` with the tenant and [`Document::KIND`] of each document that is written or removed, here or on another node.
    /// It must not block or write.
    pub fn watch(&self, changed: impl Fn(TenantId, u8) + Send + Sync + 'static) {
        let changed = Arc::new(changed);
        self.ordered.watch(changed.clone());
        self.objects.watch(move |name| changed(name.tenant, kind_of(&name)));
    }

    /// The wall clock, in milliseconds since the Unix epoch.
    pub fn now_ms(&self) -> u64 {
        (self.now_ms)()
    }

    /// One document.
    pub fn get<D: Document>(&self, tenant: TenantId, key: &str) -> Option<D> {
        let read = self.read(name::<D>(tenant, hash(key))).inspect_err(report).ok()??;
        serde_json::from_slice(&read.0).ok()
    }

    /// A document's body, with its revision in the record store.
    fn read(&self, name: Name) -> io::Result<Option<(Vec<u8>, u64)>> {
        Ok(match self.ordered.records_of(kind_of(&name)) {
            Some(records) => {
                records.get(name.tenant, kind_of(&name), &ordered::key_of(&name))?.and_then(|row| Some((row.body?, row.revision)))
            }
            None => self.objects.read(&[name]).pop().map(|object| (object.body, 0)).filter(|(body, _)| !body.is_empty()),
        })
    }

    /// All of a kind, in no useful order.
    pub fn list<D: Document>(&self, tenant: TenantId) -> Vec<D> {
        self.bodies::<D>(tenant).iter().filter_map(|body| serde_json::from_slice(body).ok()).collect()
    }

    /// How many of a kind there are.
    pub fn count<D: Document>(&self, tenant: TenantId) -> usize {
        if let Some(records) = self.ordered.records_of(D::KIND) {
            return records.count(tenant, D::KIND) as usize;
        }
        self.objects.count(name::<D>(tenant, 0)..=name::<D>(tenant, KEY_MASK))
    }

    /// The tenants that ever had one of a kind.
    pub fn tenants_with<D: Document>(&self) -> Vec<TenantId> {
        self.ordered.tenants_with(D::KIND)
    }

    /// Whether one of a kind was ever written; in the record store, whether there is one. It is cheaper than a look-up.
    pub fn ever_had<D: Document>(&self, tenant: TenantId) -> bool {
        if let Some(records) = self.ordered.records_of(D::KIND) {
            return records.count(tenant, D::KIND) > 0;
        }
        self.objects.has_any(name::<D>(tenant, 0)..=name::<D>(tenant, KEY_MASK))
    }

    fn bodies<D: Document>(&self, tenant: TenantId) -> Vec<Vec<u8>> {
        if let Some(records) = self.ordered.records_of(D::KIND) {
            let rows = records.by_key(tenant, D::KIND, &[], usize::MAX).inspect_err(report).unwrap_or_default();
            return rows.into_iter().filter_map(|row| row.body).collect();
        }
        let mut bodies = self.objects.bodies(name::<D>(tenant, 0)..=name::<D>(tenant, KEY_MASK));
        bodies.retain(|body| !body.is_empty());
        bodies
    }

    /// Replaces a document with what `change` makes of it, or removes it. Returns the object for the other nodes. Blocking.
    ///
    /// # Errors
    /// That of `change`, or a [`DocumentError`]; nothing has changed then.
    pub fn update<D: Document, E: From<DocumentError>>(
        &self,
        tenant: TenantId,
        key: &str,
        change: impl FnOnce(Option<D>) -> Result<Option<D>, E>,
    ) -> Result<Object, E> {
        let (name, _writing) = (name::<D>(tenant, hash(key)), self.writing.lock());
        let before = self.objects.read(&[name]).pop();
        let document = before.as_ref().and_then(|before| serde_json::from_slice(&before.body).ok());
        let is_new = document.is_none();
        let body = change(document)?.map(|document| serde_json::to_vec(&document)).transpose();
        let body = body.map_err(|error| DocumentError::Disk(error.into()))?.unwrap_or_default();
        if body.len() > BODY_BYTES_MAX {
            return Err(DocumentError::TooLarge.into());
        }
        if is_new && !body.is_empty() && self.count::<D>(tenant) >= D::COUNT_MAX {
            return Err(DocumentError::TooMany(D::COUNT_MAX).into());
        }
        Ok(self.replace(name, before, body).map_err(DocumentError::Disk)?)
    }

    fn replace(&self, name: Name, before: Option<Object>, body: Vec<u8>) -> io::Result<Object> {
        // Clocks differ between nodes, so a write is always later than what it replaces. The body's hash breaks a tie.
        let term = self.now_ms().max(before.map_or(0, |before| before.version.term + 1));
        let revision = u32::from_le_bytes(std::array::from_fn(|at| blake3::hash(&body).as_bytes()[at]));
        let object = Object { name, owner: 0, version: Version { generation: 1, is_grave: false, term, revision }, body };
        self.objects.keep(std::slice::from_ref(&object))?;
        Ok(object)
    }
}

fn report(error: &io::Error) {
    tracing::error!(%error, "a record cannot be read");
}

#[cfg(test)]
mod tests {
    use super::*;

    const TENANT: TenantId = TenantId(1);

    #[derive(Debug, PartialEq, Serialize, serde::Deserialize)]
    struct Note(String);

    impl Document for Note {
        const KIND: u8 = 200;
        const COUNT_MAX: usize = 2;
    }

    fn put(documents: &Documents, key: &str, text: Option<&str>) -> Result<Object, DocumentError> {
        documents.update(TENANT, key, |_| Ok(text.map(|text| Note(text.into()))))
    }

    #[test]
    fn a_removal_frees_a_place_and_wins_on_a_node_with_a_later_clock() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let behind = Documents::open(dirs[0].path(), || 5).expect("opened");
        let ahead = Documents::open(dirs[1].path(), || 9_000).expect("opened");
        let first = [put(&ahead, "a", Some("one")).expect("written")];
        behind.shelf().keep(&first).expect("kept");
        put(&behind, "b", Some("two")).expect("written");
        assert!(matches!(put(&behind, "c", Some("three")), Err(DocumentError::TooMany(2))));
        assert!(matches!(put(&behind, "b", Some(&"x".repeat(BODY_BYTES_MAX))), Err(DocumentError::TooLarge)));

        ahead.shelf().keep(&[put(&behind, "a", None).expect("removed")]).expect("kept");
        assert_eq!(ahead.get::<Note>(TENANT, "a"), None);
        behind.shelf().keep(&first).expect("passed over");
        put(&behind, "c", Some("three")).expect("there is room again");
        drop(behind);
        let again = Documents::open(dirs[0].path(), || 5).expect("opened again");
        assert_eq!((again.list::<Note>(TENANT).len(), again.get(TENANT, "b")), (2, Some(Note("two".into()))));
        assert_eq!(again.list::<Note>(TenantId(2)), []);
    }
}
