//! [`Ordered`]: tenants' own documents, which are in the record store.
//!
//! The store counts once it is imported (`upgrade`) or copied from another node. From then on the node refuses such documents as objects.

use super::{KEY_BITS, kind_of};
use crate::object_files::ObjectFiles;
use crate::records::{RECORD_FILE, RecordDb, Row};
use crate::replicated::Name;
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

/// Whether documents of a kind stay objects, of which the later write wins.
pub fn is_merged(kind: u8) -> bool {
    MERGED.contains(&kind)
}

pub(super) fn is_ordered(name: &Name) -> bool {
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
    pub(super) objects: Arc<ObjectFiles>,
    db: OnceLock<RecordDb>,
    /// Held while the database is opened.
    opening: Mutex<()>,
    watchers: Arc<RwLock<Vec<Watcher>>>,
    turns: [tokio::sync::Mutex<()>; TURNS],
}

impl Ordered {
    fn new(dir: &Path, objects: Arc<ObjectFiles>) -> Self {
        Self {
            dir: dir.to_owned(),
            objects,
            db: OnceLock::new(),
            opening: Mutex::default(),
            watchers: Arc::default(),
            turns: Default::default(),
        }
    }

    pub(super) fn open(dir: &Path, objects: Arc<ObjectFiles>) -> io::Result<Self> {
        let ordered = Self::new(dir, objects);
        if dir.join(RECORD_FILE).try_exists()? && ordered.database()?.is_imported() {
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

    /// Whether the database exists, imported or not.
    pub fn has_database(&self) -> bool {
        self.db.get().is_some()
    }

    /// The database, which is created if it is missing. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn database(&self) -> io::Result<&RecordDb> {
        let _opening = self.opening.lock();
        if let Some(db) = self.db.get() {
            return Ok(db);
        }
        let watchers = Arc::clone(&self.watchers);
        let changed = move |tenant, kind| watchers.read_recursive().iter().for_each(|changed| changed(tenant, kind));
        let db = RecordDb::open(&self.dir.join(RECORD_FILE), Arc::new(changed))?;
        Ok(self.db.get_or_init(|| db))
    }
}
