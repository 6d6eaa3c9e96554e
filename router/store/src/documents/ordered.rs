//! [`Ordered`]: tenants' own documents, and their one move from merging objects into the record store.
//!
//! ```text
//! merging ──freeze──► frozen ──import, or a copy from another node──► imported
//! ```
//!
//! A node is frozen from the moment at which its database exists. It then begins no write of such an object, but still takes those of
//! the other nodes. Once it is imported, it refuses them.

use super::{KEY_BITS, kind_of};
use crate::object_files::{ObjectFiles, name_of_file};
use crate::records::{Imported, RECORD_FILE, REVISIONS_PER_MS, RecordDb, Row};
use crate::replicated::{Name, Object, Shelf};
use parking_lot::{Mutex, RwLock};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use tidegate_model::TenantId;

/// The kinds that span shards or belong to one. A test of the table of kinds keeps this list right.
const MERGED: [u8; 12] = [1, 6, 7, 45, 46, 47, 50, 51, 52, 70, 71, 72];

/// How many changes of single documents a node can make at once.
const TURNS: usize = 32;

type Watcher = Arc<dyn Fn(TenantId, u8) + Send + Sync>;

/// The records that a tenant's documents become.
pub type Converted = Vec<Row>;
/// Makes them. It must lose nothing, not even of a document that it cannot read.
pub type Convert = fn(TenantId, Vec<Object>) -> Converted;

/// Whether documents of a kind stay objects, of which the later write wins.
pub fn is_merged(kind: u8) -> bool {
    MERGED.contains(&kind)
}

fn is_ordered(name: &Name) -> bool {
    !is_merged(kind_of(name))
}

/// The key of a document's record.
pub(super) fn key_of(name: &Name) -> Vec<u8> {
    name.of.to_be_bytes()[1..].to_vec()
}

/// The record of the document with this name.
pub fn record_of(name: &Name, body: Option<Vec<u8>>) -> Row {
    Row::new(kind_of(name), key_of(name), body)
}

/// Lets a write of objects finish before its node counts as frozen.
pub struct Merging {
    _counted: Arc<()>,
}

/// Reaches it from the documents.
pub trait WithRecords {
    /// The part that is, or will be, in the record store.
    fn ordered(&self) -> &Ordered;
}

impl WithRecords for super::Documents {
    fn ordered(&self) -> &Ordered {
        &self.ordered
    }
}

/// See the module.
pub struct Ordered {
    dir: PathBuf,
    objects: Arc<ObjectFiles>,
    db: OnceLock<RecordDb>,
    /// Each [`Merging`] has a clone.
    writes: Mutex<Arc<()>>,
    watchers: Arc<RwLock<Vec<Watcher>>>,
    turns: [tokio::sync::Mutex<()>; TURNS],
}

impl Ordered {
    fn new(dir: &Path, objects: Arc<ObjectFiles>) -> Self {
        Self {
            dir: dir.to_owned(),
            objects,
            db: OnceLock::new(),
            writes: Mutex::default(),
            watchers: Arc::default(),
            turns: Default::default(),
        }
    }

    pub(super) fn open(dir: &Path, objects: Arc<ObjectFiles>) -> io::Result<Self> {
        let ordered = Self::new(dir, objects);
        if dir.join(RECORD_FILE).try_exists()? && ordered.freeze()?.is_imported() {
            ordered.objects.give_up(is_ordered, false)?;
        }
        Ok(ordered)
    }

    /// Leaves the record store's files as they are.
    pub(super) fn inspect(dir: &Path, objects: Arc<ObjectFiles>) -> io::Result<Self> {
        let (ordered, path) = (Self::new(dir, objects), dir.join(RECORD_FILE));
        if path.try_exists()?
            && let Some(db) = RecordDb::inspect(&path)?
            && ordered.db.get_or_init(|| db).is_imported()
        {
            ordered.objects.give_up(is_ordered, false)?;
        }
        Ok(ordered)
    }

    /// The directory of the documents.
    pub fn directory(&self) -> &Path {
        &self.dir
    }

    pub(super) fn watch(&self, changed: Watcher) {
        self.watchers.write().push(changed);
    }

    /// The record store, once it is imported.
    pub fn records(&self) -> Option<&RecordDb> {
        self.db.get().filter(|db| db.is_imported())
    }

    /// The same, if it has this kind.
    pub fn records_of(&self, kind: u8) -> Option<&RecordDb> {
        self.records().filter(|_| !is_merged(kind))
    }

    /// The tenants that ever had a document of a kind.
    pub fn tenants_with(&self, kind: u8) -> Vec<TenantId> {
        if let Some(records) = self.records_of(kind) {
            return records.tenants_with(kind);
        }
        let mut tenants = self.objects.tenants_with(|name| name.of >> KEY_BITS == u128::from(kind));
        tenants.dedup();
        tenants
    }

    /// Waits for this node's other changes of a tenant's documents of one kind.
    pub async fn turn(&self, tenant: TenantId, kind: u8) -> tokio::sync::MutexGuard<'_, ()> {
        self.turns[(tenant.0 as usize * 7 + usize::from(kind)) % TURNS].lock().await
    }

    /// Begins a write of objects; none once the node is frozen.
    pub fn merging(&self) -> Option<Merging> {
        let writes = self.writes.lock();
        self.db.get().is_none().then(|| Merging { _counted: Arc::clone(&writes) })
    }

    /// Whether the node writes no more objects, and its last write has ended.
    pub fn is_frozen(&self) -> bool {
        self.db.get().is_some() && Arc::strong_count(&self.writes.lock()) == 1
    }

    /// Ends the writing of objects, also for later starts. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn freeze(&self) -> io::Result<&RecordDb> {
        let _no_write_begins = self.writes.lock();
        if let Some(db) = self.db.get() {
            return Ok(db);
        }
        let watchers = Arc::clone(&self.watchers);
        let changed = move |tenant, kind| watchers.read_recursive().iter().for_each(|changed| changed(tenant, kind));
        let db = RecordDb::open(&self.dir.join(RECORD_FILE), Arc::new(changed))?;
        Ok(self.db.get_or_init(|| db))
    }

    /// Moves this node's objects into the record store, unless they are there, and removes their files. It can be killed and
    /// repeated. Blocking.
    ///
    /// # Errors
    /// Of the disk; the files stay then.
    pub fn import(&self, convert: Convert) -> io::Result<()> {
        let db = self.freeze()?;
        if !db.is_imported() {
            let mut tenants = self.objects.tenants_with(is_ordered);
            tenants.dedup();
            let rows = tenants.into_iter().flat_map(|tenant| {
                let mut objects = self.objects.owned(tenant, 0);
                objects.retain(|object| is_ordered(&object.name));
                convert(tenant, objects).into_iter().map(move |row| (tenant, row))
            });
            let Imported { records, digest } = db.import(rows)?;
            if records > 0 {
                tracing::info!(records, digest = %format_args!("{digest:032x}"), "the documents are in the record store now");
            }
        }
        self.remove_objects()
    }

    /// Removes the files of the objects, once the record store has them. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn remove_objects(&self) -> io::Result<()> {
        self.records().map_or(Ok(()), |_| self.objects.give_up(is_ordered, true))
    }

    /// Whether the import has removed the file with this name.
    pub fn has_imported_file(&self, file: &str) -> bool {
        self.records().is_some() && name_of_file(file).is_some_and(|name| is_ordered(&name))
    }
}

impl Row {
    /// A document as a record whose revision is the time of its last write; none if it is removed.
    pub fn of_document(object: Object) -> Option<Self> {
        let revision = object.version.term.saturating_mul(REVISIONS_PER_MS);
        (!object.body.is_empty()).then(|| Self { revision, ..record_of(&object.name, Some(object.body)) })
    }
}
