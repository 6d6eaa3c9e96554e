//! [`RecordDb`]: the database's schema, its connections, and every way to read it.

use super::watermark::Watermark;
use super::{NO_TENANT, OWN, RECORD_FILE, Row};
use parking_lot::{Mutex, RwLock};
use rusqlite::{Connection, OpenFlags, OptionalExtension, Params, params};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tidegate_model::TenantId;

/// The version of the schema.
const FORMAT: u32 = 1;
const SCHEMA: &str = "
    CREATE TABLE IF NOT EXISTS record (
        tenant INTEGER NOT NULL, kind INTEGER NOT NULL, key BLOB NOT NULL, revision INTEGER NOT NULL, rank INTEGER, expires_ms INTEGER,
        body BLOB, checksum INTEGER NOT NULL, PRIMARY KEY (tenant, kind, key)) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS record_by_revision ON record (tenant, kind, revision);
    CREATE INDEX IF NOT EXISTS record_by_rank ON record (tenant, kind, rank) WHERE rank IS NOT NULL;
    CREATE INDEX IF NOT EXISTS record_by_expiry ON record (expires_ms) WHERE expires_ms IS NOT NULL;
    CREATE TABLE IF NOT EXISTS tally (
        tenant INTEGER NOT NULL, kind INTEGER NOT NULL, count INTEGER NOT NULL, PRIMARY KEY (tenant, kind)) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS state (
        lineage INTEGER NOT NULL, applied INTEGER NOT NULL, checkpoint INTEGER NOT NULL, revision INTEGER NOT NULL,
        log_key BLOB NOT NULL, rotated_ms INTEGER NOT NULL);";
pub(super) const COLUMNS: &str = "kind, key, revision, rank, expires_ms, body, checksum";
const IDLE_READERS_MAX: usize = 4;
pub(super) const BUSY_WAIT: Duration = Duration::from_secs(10);

/// How many records each tenant has of each kind that it ever had.
pub(super) type Tally = BTreeMap<(TenantId, u8), u64>;
/// It is called with the tenant and kind of what has changed.
pub(crate) type Watcher = Arc<dyn Fn(TenantId, u8) + Send + Sync>;

type Connect = fn(&Path) -> rusqlite::Result<Connection>;

/// The revision and key of the last row that was read, by kind.
pub type Cursor = BTreeMap<u8, (u64, Vec<u8>)>;

/// Where a database stands in its cluster's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Tells logs apart. It is new after an import or a restore, and 0 before the import.
    pub lineage: u64,
    /// The last entry that is in the database.
    pub applied: u64,
    /// The entry up to which the log may go.
    pub checkpoint: u64,
}

/// A node's records. Every method may block.
pub struct RecordDb {
    pub(super) path: PathBuf,
    connect: Connect,
    pub(super) writer: Mutex<Connection>,
    readers: Mutex<Vec<Connection>>,
    /// Every input is checked against it, so it is read as the documents are: past a waiting writer.
    pub(super) tally: RwLock<Tally>,
    pub(super) is_imported: AtomicBool,
    pub(super) changed: Watcher,
    pub(super) watermark: Watermark,
}

pub(super) fn failed(error: rusqlite::Error) -> io::Error {
    io::Error::other(format!("{RECORD_FILE}: {error}"))
}

pub(super) fn unsigned(row: &rusqlite::Row<'_>, column: usize) -> rusqlite::Result<u64> {
    row.get(column).map(i64::cast_unsigned)
}

/// The largest number that SQLite compares rightly, in place of any larger one.
pub(super) fn signed(number: u64) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

/// SQLite notices damage to its own structure only.
pub(super) fn checksum(row: &Row) -> i64 {
    let hash = blake3::Hasher::new().update(&row.key).update(row.body.as_deref().unwrap_or_default()).finalize();
    i64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

/// Reads [`COLUMNS`].
pub(super) fn row_of(row: &rusqlite::Row<'_>) -> rusqlite::Result<Row> {
    let read = Row {
        kind: row.get(0)?,
        key: row.get(1)?,
        revision: unsigned(row, 2)?,
        rank: row.get(3)?,
        expires_ms: row.get::<_, Option<i64>>(4)?.map(i64::cast_unsigned),
        body: row.get(5)?,
    };
    if checksum(&read) != row.get::<_, i64>(6)? {
        let problem = format!("a record of kind {} is damaged; restore a backup", read.kind);
        return Err(rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_CORRUPT), Some(problem)));
    }
    Ok(read)
}

pub(super) fn position_in(db: &Connection, schema: &str) -> rusqlite::Result<Position> {
    let read = |row: &rusqlite::Row<'_>| {
        Ok(Position { lineage: unsigned(row, 0)?, applied: unsigned(row, 1)?, checkpoint: unsigned(row, 2)? })
    };
    let mut statement = db.prepare_cached(&format!("SELECT lineage, applied, checkpoint FROM {schema}.state"))?;
    Ok(statement.query_row([], read).optional()?.unwrap_or_default())
}

/// That of the last batch.
pub(super) fn revision_in(db: &Connection) -> rusqlite::Result<u64> {
    db.prepare_cached("SELECT coalesce(max(revision), 0) FROM state")?.query_row([], |row| unsigned(row, 0))
}

pub(super) fn connect(path: &Path) -> rusqlite::Result<Connection> {
    let db = Connection::open_with_flags(path, OpenFlags::default().difference(OpenFlags::SQLITE_OPEN_CREATE))?;
    db.busy_timeout(BUSY_WAIT)?;
    db.set_prepared_statement_cache_capacity(32);
    Ok(db)
}

/// An ordinary connection, even one that only reads, creates or rewrites the files beside the database.
fn connect_read_only(path: &Path) -> rusqlite::Result<Connection> {
    let mut uri = String::from("file:");
    for byte in path.as_os_str().as_encoded_bytes() {
        let _infallible = write!(uri, "%{byte:02x}");
    }
    uri += match ["sqlite-wal", "sqlite-shm"].map(|extension| path.with_extension(extension).exists()) {
        [false, _] => "?immutable=1",
        [true, true] => "?readonly_shm=1",
        // The write-ahead log cannot be read without its index, which holds no data of its own.
        [true, false] => "?mode=ro",
    };
    // The message would name the escaped URI. The caller names the file.
    let without_uri = |error| match error {
        rusqlite::Error::SqliteFailure(code, _) => rusqlite::Error::SqliteFailure(code, None),
        other => other,
    };
    let db =
        Connection::open_with_flags(uri, OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI).map_err(without_uri)?;
    db.busy_timeout(BUSY_WAIT)?;
    Ok(db)
}

fn known_format(db: &Connection, path: &Path) -> io::Result<u32> {
    let format: u32 = db.pragma_query_value(None, "user_version", |row| row.get(0)).map_err(failed)?;
    if format > FORMAT {
        return Err(io::Error::other(format!("{} was written by a newer release of Tidegate", path.display())));
    }
    Ok(format)
}

impl RecordDb {
    /// Opens the file, and creates it if there is none.
    pub(crate) fn open(path: &Path, changed: Watcher) -> io::Result<Self> {
        // Closing any descriptor of a database would drop this process's locks on it.
        if !path.exists() {
            std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(path)?;
            path.parent().map_or(Ok(()), |parent| std::fs::File::open(parent)?.sync_all())?;
        }
        // First, because another process may be writing.
        let watermark = Watermark::open(path)?;
        let written = watermark.read();
        let writer = connect(path).map_err(failed)?;
        let format = known_format(&writer, path)?;
        // A batch is durable before it is acknowledged or its log goes, and what is removed is overwritten.
        let settings =
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY;
            PRAGMA journal_size_limit = 4194304;";
        writer.execute_batch(settings).map_err(failed)?;
        if format < FORMAT {
            writer.execute_batch(&format!("BEGIN; {SCHEMA} PRAGMA user_version = {FORMAT}; COMMIT;")).map_err(failed)?;
        }
        Self::load(path, connect, writer, changed, watermark, written)
    }

    /// Opens the file without changing it; every write fails. None if it has no tables yet.
    pub(crate) fn inspect(path: &Path) -> io::Result<Option<Self>> {
        let watermark = Watermark::inspect(path);
        let written = watermark.read();
        let first = connect_read_only(path).map_err(failed)?;
        if known_format(&first, path)? == 0 {
            return Ok(None);
        }
        Self::load(path, connect_read_only, first, Arc::new(|_, _| {}), watermark, written).map(Some)
    }

    fn load(
        path: &Path,
        connect: Connect,
        writer: Connection,
        changed: Watcher,
        watermark: Watermark,
        written: u64,
    ) -> io::Result<Self> {
        let db = Self {
            path: path.to_owned(),
            connect,
            writer: Mutex::new(writer),
            readers: Mutex::default(),
            tally: RwLock::default(),
            is_imported: AtomicBool::new(false),
            changed,
            watermark,
        };
        if db.read(revision_in)? < written {
            tracing::error!(
                "{} lacks its latest changes: it or its `-wal` file is lost or damaged; restore a backup",
                path.display()
            );
        }
        db.reload(&db.writer.lock()).map_err(failed)?;
        Ok(db)
    }

    /// Reads what is kept in memory, and returns every tenant and kind that it had or has.
    pub(super) fn reload(&self, db: &Connection) -> rusqlite::Result<Vec<(TenantId, u8)>> {
        let mut statement = db.prepare("SELECT tenant, kind, count FROM tally")?;
        let rows = statement.query_map([], |row| Ok(((TenantId(row.get(0)?), row.get(1)?), unsigned(row, 2)?)))?;
        let now: Tally = rows.collect::<Result<_, _>>()?;
        let mut all = std::mem::replace(&mut *self.tally.write(), now.clone());
        all.extend(now);
        self.is_imported.store(position_in(db, "main")?.lineage != 0, Ordering::Release);
        Ok(all.into_keys().collect())
    }

    /// Whether it holds the records. Until then, the documents do.
    pub fn is_imported(&self) -> bool {
        self.is_imported.load(Ordering::Acquire)
    }

    /// Runs a reading on a connection of its own, so that no reader waits for another or for the writer.
    pub(super) fn read<T>(&self, read: impl FnOnce(&Connection) -> rusqlite::Result<T>) -> io::Result<T> {
        let idle = self.readers.try_lock().and_then(|mut readers| readers.pop());
        let db = idle.map_or_else(|| (self.connect)(&self.path), Ok).map_err(failed)?;
        let result = read(&db).map_err(failed);
        if let Some(mut readers) = self.readers.try_lock().filter(|readers| readers.len() < IDLE_READERS_MAX) {
            readers.push(db);
        }
        result
    }

    fn rows(&self, condition: &str, values: impl Params) -> io::Result<Vec<Row>> {
        let sql = format!("SELECT {COLUMNS} FROM record WHERE tenant = ?1 AND kind = ?2 AND body IS NOT NULL AND {condition}");
        self.read(|db| db.prepare_cached(&sql)?.query_map(values, row_of)?.collect())
    }

    /// Where it stands in its cluster's log.
    pub fn position(&self) -> io::Result<Position> {
        self.read(|db| position_in(db, "main"))
    }

    /// One record.
    pub fn get(&self, tenant: TenantId, kind: u8, key: &[u8]) -> io::Result<Option<Row>> {
        Ok(self.rows("key = ?3", params![tenant.0, kind, key])?.pop())
    }

    /// Up to `max` records whose keys follow `after`, by key.
    pub fn by_key(&self, tenant: TenantId, kind: u8, after: &[u8], max: usize) -> io::Result<Vec<Row>> {
        self.rows("key > ?3 ORDER BY key LIMIT ?4", params![tenant.0, kind, after, signed(max as u64)])
    }

    /// Up to `max` records whose rank is below `before`, the highest first.
    pub fn by_rank(&self, tenant: TenantId, kind: u8, before: u64, max: usize) -> io::Result<Vec<Row>> {
        self.rows("rank < ?3 ORDER BY rank DESC LIMIT ?4", params![tenant.0, kind, signed(before), signed(max as u64)])
    }

    /// The records with a revision after `after`, the oldest change first: `max` of them, and the rest of the last one's batch.
    pub fn by_revision(&self, tenant: TenantId, kind: u8, after: u64, max: usize) -> io::Result<Vec<Row>> {
        let last = "SELECT revision FROM record WHERE tenant = ?1 AND kind = ?2 AND revision > ?3 AND body IS NOT NULL
            ORDER BY revision LIMIT 1 OFFSET ?4";
        let condition = format!("revision > ?3 AND revision <= coalesce(({last}), {}) ORDER BY revision", i64::MAX);
        self.rows(&condition, params![tenant.0, kind, signed(after), signed(max.saturating_sub(1) as u64)])
    }

    /// The key, revision and length of each record whose key begins with an ASCII `prefix`, by key.
    pub fn outline(&self, tenant: TenantId, kind: u8, prefix: &[u8]) -> io::Result<Vec<(Vec<u8>, u64, u64)>> {
        let sql = "SELECT key, revision, length(body) FROM record
            WHERE tenant = ?1 AND kind = ?2 AND key >= ?3 AND key < ?4 AND length(body) IS NOT NULL ORDER BY key";
        let values = params![tenant.0, kind, prefix, [prefix, &[u8::MAX]].concat()];
        self.read(|db| {
            db.prepare_cached(sql)?.query_map(values, |row| Ok((row.get(0)?, unsigned(row, 1)?, unsigned(row, 2)?)))?.collect()
        })
    }

    /// The revision of a kind's last write or removal; 0 if there was none.
    pub fn last_revision(&self, tenant: TenantId, kind: u8) -> io::Result<u64> {
        let sql = "SELECT coalesce(max(revision), 0) FROM record WHERE tenant = ?1 AND kind = ?2";
        self.read(|db| db.prepare_cached(sql)?.query_row(params![tenant.0, kind], |row| unsigned(row, 0)))
    }

    /// A tenant's writes and removals after a cursor, of about so many bytes, and whether they are the last.
    pub fn changes(&self, tenant: TenantId, cursor: &Cursor, bytes_max: usize) -> io::Result<(Vec<Row>, bool)> {
        let sql = format!(
            "SELECT {COLUMNS} FROM record WHERE tenant = ?1 AND kind = ?2 AND (revision, key) > (?3, ?4) ORDER BY revision, key"
        );
        let kinds: Vec<u8> = self.tally.read().range((tenant, 0)..=(tenant, u8::MAX)).map(|((_, kind), _)| *kind).collect();
        self.read(|db| {
            let mut rows = Vec::new();
            let mut bytes = 0;
            let mut statement = db.prepare_cached(&sql)?;
            for kind in kinds {
                let (revision, key) = cursor.get(&kind).cloned().unwrap_or_default();
                for row in statement.query_map(params![tenant.0, kind, signed(revision), key], row_of)? {
                    if bytes >= bytes_max {
                        return Ok((rows, false));
                    }
                    let row = row?;
                    bytes += 64 + row.body.as_ref().map_or(0, Vec::len);
                    rows.push(row);
                }
            }
            Ok((rows, true))
        })
    }

    /// The answer of the batch with this id, if it was applied within a day.
    pub fn answer_of(&self, batch: u128) -> io::Result<Option<Vec<u8>>> {
        Ok(self.get(NO_TENANT, OWN, &super::apply::receipt_key(batch))?.and_then(|receipt| receipt.body))
    }

    /// How many records of a kind a tenant has. It reads only memory.
    pub fn count(&self, tenant: TenantId, kind: u8) -> u64 {
        self.tally.read_recursive().get(&(tenant, kind)).copied().unwrap_or(0)
    }

    /// Whether anything of a tenant is left, even the trace of a removal.
    pub fn has_tenant(&self, tenant: TenantId) -> bool {
        self.tally.read().range((tenant, 0)..=(tenant, u8::MAX)).next().is_some()
    }

    /// The tenants that ever had a record of a kind.
    pub fn tenants_with(&self, kind: u8) -> Vec<TenantId> {
        self.tally.read().keys().filter(|(_, own)| *own == kind).map(|(tenant, _)| *tenant).collect()
    }
}
