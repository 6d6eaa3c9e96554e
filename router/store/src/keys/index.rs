//! The index of the key files: a SQLite database that finds slots by conversation, customer and cluster name.
//!
//! It holds no key material and nothing that the slots do not, so it can be deleted and rebuilt. [`Index`] answers lookups on a
//! connection that never waits for a write; [`Update`] changes it in one transaction.

use super::ranges::position;
use super::slots::{FILE_SLOTS, Held, Slot};
use crate::replicated::{BUCKETS, version_digest};
use parking_lot::Mutex;
use rusqlite::{Connection, ErrorCode, OptionalExtension, Params, params};
use std::collections::HashMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};

pub(super) const FILE: &str = "key-index.db";
/// An index of another version is rebuilt.
const VERSION: u8 = 1;

const TABLES: &str = "
    CREATE TABLE meta (identity BLOB NOT NULL, digests BLOB NOT NULL);
    CREATE TABLE files (file INTEGER PRIMARY KEY, stamp, keys DEFAULT 0, broken DEFAULT 0, garbled DEFAULT 0);
    CREATE TABLE slots (slot INTEGER PRIMARY KEY, kind INTEGER, tenant INTEGER, conversation BLOB, customer INTEGER,
        made_ms INTEGER, base INTEGER, position INTEGER, digest INTEGER);";
/// Created after the first rows, because sorting once is much faster than inserting in random order.
const INDEXES: &str = "
    CREATE INDEX IF NOT EXISTS free ON slots (slot, kind) WHERE kind < 2;
    CREATE INDEX IF NOT EXISTS by_conversation ON slots (tenant, conversation, made_ms, kind) WHERE kind >= 2;
    CREATE INDEX IF NOT EXISTS by_customer ON slots (tenant, customer) WHERE customer != 0;
    CREATE INDEX IF NOT EXISTS by_base ON slots (base) WHERE base IS NOT NULL;
    CREATE INDEX IF NOT EXISTS by_position ON slots (position, digest) WHERE position IS NOT NULL;";

type Sql<T> = rusqlite::Result<T>;

/// What a slot holds. The numbers are stored.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Kind {
    #[default]
    Unused = 0,
    Destroyed = 1,
    Key = 2,
    Grave = 3,
}

/// What the index knows of a slot. A damaged slot has no row, and neither have the unused ones at the end of the last file.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Row {
    pub slot: u32,
    pub kind: Kind,
    pub tenant: TenantId,
    pub conversation: ConversationId,
    pub customer: CustomerId,
    pub made_ms: u64,
    /// In a cluster: what texts name the key by, and its place and share in the digests.
    pub base: Option<u64>,
    pub position: Option<u64>,
    pub digest: u64,
}

/// What the index knows of a key file.
#[derive(Clone, Copy, Default)]
pub(super) struct FileRow {
    pub stamp: Option<i64>,
    pub keys: u32,
    /// Damaged slots, including the garbled ones.
    pub broken: u32,
    pub garbled: u32,
}

pub(super) struct Index {
    /// None for an index in memory.
    directory: Option<PathBuf>,
    /// Ties the index to one wrap key.
    identity: Vec<u8>,
    /// Declared first, so that the writer closes last and removes the write-ahead log. An index in memory has only the writer.
    reader: Mutex<Option<Connection>>,
    writer: Mutex<Connection>,
    /// Set until the index has been rebuilt; lookups fail meanwhile.
    is_damaged: AtomicBool,
    /// Updates that have begun and not ended. Between updates the reader stays in one transaction, which saves each lookup two file locks.
    updates: AtomicU32,
}

/// A transaction on the index.
pub(super) struct Update<'a> {
    connection: &'a Connection,
    digests: Vec<u64>,
}

impl Row {
    /// The row of a slot that holds a key, or whose key was destroyed.
    pub fn new(slot: u32, held: Option<&Held>) -> Self {
        let Some(held) = held else { return Self { slot, kind: Kind::Destroyed, ..Self::default() } };
        let Held { tenant, conversation, customer, made_ms, shared, .. } = *held;
        let kind = if held.is_grave() { Kind::Grave } else { Kind::Key };
        let (base, position) = shared.map(|mark| (mark.base, position(&held.name()))).unzip();
        let digest = shared.map_or(0, |mark| version_digest(&held.name(), &mark.version));
        Self { slot, kind, tenant, conversation, customer, made_ms: clamped(made_ms) as u64, base, position, digest }
    }

    pub fn of(slot: u32, content: &Slot) -> Option<Self> {
        match content {
            Slot::Unused => Some(Self { slot, ..Self::default() }),
            Slot::Destroyed => Some(Self::new(slot, None)),
            Slot::Key(held) => Some(Self::new(slot, Some(held))),
            Slot::Broken | Slot::Garbled => None,
        }
    }

    fn read(row: &rusqlite::Row<'_>) -> Sql<Self> {
        let kind: u8 = row.get(1)?;
        let kinds = [Kind::Unused, Kind::Destroyed, Kind::Key, Kind::Grave];
        let optional = |at| row.get::<_, Option<i64>>(at).map(|number| number.map(i64::cast_unsigned));
        Ok(Self {
            slot: row.get(0)?,
            kind: *kinds.get(usize::from(kind)).ok_or(rusqlite::Error::IntegralValueOutOfRange(1, kind.into()))?,
            tenant: TenantId(row.get(2)?),
            conversation: ConversationId(u128::from_be_bytes(row.get(3)?)),
            customer: CustomerId(unsigned(row, 4)?),
            made_ms: unsigned(row, 5)?,
            base: optional(6)?,
            position: optional(7)?,
            digest: unsigned(row, 8)?,
        })
    }
}

impl Index {
    /// Opens the index in a directory, or makes one in memory. It starts empty if it is missing, unreadable or of other keys.
    pub fn open(directory: Option<&Path>, wrap_hash: &[u8], is_shared: bool) -> io::Result<Self> {
        let index = Self {
            directory: directory.map(Path::to_owned),
            identity: [&[VERSION, u8::from(is_shared)], wrap_hash].concat(),
            reader: Mutex::new(None),
            writer: Mutex::new(Connection::open_in_memory().map_err(io::Error::other)?),
            is_damaged: AtomicBool::new(false),
            updates: AtomicU32::new(0),
        };
        match index.connect() {
            Err(_) if index.is_damaged() => index.reset()?,
            connected => connected?,
        }
        index.set_damaged(false);
        Ok(index)
    }

    fn connect(&self) -> io::Result<()> {
        let open = || match &self.directory {
            Some(directory) => Connection::open(directory.join(FILE)),
            None => Connection::open_in_memory(),
        };
        let connect = || {
            let writer = open()?;
            writer.execute_batch(
                "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON",
            )?;
            if self.directory.is_none() {
                writer.execute_batch("PRAGMA temp_store = MEMORY")?;
            }
            if !writer.table_exists(None, "meta")? {
                let transaction = writer.unchecked_transaction()?;
                writer.execute_batch(TABLES)?;
                writer.execute("INSERT INTO meta VALUES (?, ?)", params![self.identity, [0_u8; 8 * BUCKETS]])?;
                transaction.commit()?;
            }
            let reader = self.directory.as_ref().map(|_| open()).transpose()?;
            // This also opens the reader's files, which must not fail later for want of a descriptor.
            let check = "SELECT 1 FROM meta WHERE identity = ?";
            reader.as_ref().unwrap_or(&writer).query_row(check, [&self.identity], |_| Ok(()))?;
            *self.writer.lock() = writer;
            *self.reader.lock() = reader;
            Ok(())
        };
        connect().map_err(|error| self.failure(error))
    }

    /// Removes the files of a directory's index.
    pub fn discard(directory: &Path) -> io::Result<()> {
        for suffix in ["", "-wal", "-shm"] {
            match std::fs::remove_file(directory.join(format!("{FILE}{suffix}"))) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Replaces the index with an empty one.
    pub fn reset(&self) -> io::Result<()> {
        *self.reader.lock() = None;
        *self.writer.lock() = Connection::open_in_memory().map_err(io::Error::other)?;
        if let Some(directory) = &self.directory {
            tracing::warn!("{} is damaged or belongs to other keys; rebuilding it", directory.join(FILE).display());
            Self::discard(directory)?;
        }
        self.connect()
    }

    pub fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Acquire)
    }

    pub fn set_damaged(&self, is_damaged: bool) {
        self.is_damaged.store(is_damaged, Ordering::Release);
    }

    /// Converts an error. Any that the environment does not explain counts as damage.
    fn failure(&self, error: rusqlite::Error) -> io::Error {
        use ErrorCode::{CannotOpen, DatabaseBusy, DiskFull, OutOfMemory, PermissionDenied, ReadOnly, SystemIoFailure};
        let code = error.sqlite_error_code();
        if !matches!(code, Some(CannotOpen | DatabaseBusy | DiskFull | OutOfMemory | PermissionDenied | ReadOnly | SystemIoFailure))
        {
            self.set_damaged(true);
        }
        io::Error::other(format!("{FILE}: {error}"))
    }

    pub fn check(&self) -> io::Result<()> {
        if self.is_damaged() { Err(io::Error::other(format!("{FILE} is being rebuilt"))) } else { Ok(()) }
    }

    /// Runs a short query.
    fn select<T>(&self, sql: &str, values: impl Params, read: impl FnMut(&rusqlite::Row<'_>) -> Sql<T>) -> io::Result<Vec<T>> {
        let reader = self.reader.lock();
        self.check()?;
        let found = match &*reader {
            Some(reader) if reader.is_autocommit() && self.updates.load(Ordering::Acquire) == 0 => {
                reader.execute_batch("BEGIN").and_then(|()| select(reader, sql, values, read))
            }
            Some(reader) => select(reader, sql, values, read),
            None => select(&self.writer.lock(), sql, values, read),
        };
        found.map_err(|error| self.failure(error))
    }

    pub fn by_conversation(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<Vec<u32>> {
        let sql = "SELECT slot FROM slots INDEXED BY by_conversation WHERE kind >= 2 AND tenant = ? AND conversation = ?";
        self.select(sql, params![tenant.0, conversation.0.to_be_bytes()], |row| row.get(0))
    }

    pub fn by_customer(&self, tenant: TenantId, customer: CustomerId) -> io::Result<Vec<u32>> {
        let sql = "SELECT slot FROM slots INDEXED BY by_customer WHERE customer != 0 AND tenant = ? AND customer = ?";
        self.select(sql, params![tenant.0, customer.0.cast_signed()], |row| row.get(0))
    }

    pub fn by_base(&self, base: u64) -> io::Result<Vec<u32>> {
        self.select("SELECT slot FROM slots INDEXED BY by_base WHERE base = ?", [base.cast_signed()], |row| row.get(0))
    }

    /// The slot, position and digest of the keys in a range of positions.
    pub fn by_position(&self, range: &Range<u64>) -> io::Result<Vec<(u32, u64, u64)>> {
        let sql = "SELECT slot, position, digest FROM slots INDEXED BY by_position WHERE position >= ? AND position < ?";
        self.select(sql, [range.start, range.end].map(clamped), |row| Ok((row.get(0)?, unsigned(row, 1)?, unsigned(row, 2)?)))
    }

    /// The lowest free slots.
    pub fn free(&self, max: usize) -> io::Result<Vec<u32>> {
        let sql = "SELECT slot FROM slots INDEXED BY free WHERE kind < 2 ORDER BY slot LIMIT ?";
        self.select(sql, [clamped(max as u64)], |row| row.get(0))
    }

    pub fn tenant_after(&self, tenant: Option<TenantId>) -> io::Result<Option<TenantId>> {
        let sql = "SELECT tenant FROM slots INDEXED BY by_conversation WHERE kind >= 2 AND tenant > ? ORDER BY tenant LIMIT 1";
        Ok(self.select(sql, [tenant.map_or(-1, |tenant| i64::from(tenant.0))], |row| row.get(0).map(TenantId))?.pop())
    }

    /// Runs a long query on the writer's connection, so that lookups do not wait for it.
    fn scan<T>(&self, query: impl FnOnce(&Connection) -> Sql<T>) -> io::Result<T> {
        let writer = self.writer.lock();
        self.check()?;
        query(&writer).map_err(|error| self.failure(error))
    }

    /// Up to `max` conversations after `after`, ascending, that have an older live key in a slot which `is_current` accepts.
    pub fn made_before(
        &self,
        (tenant, after): (TenantId, ConversationId),
        (before_ms, with_graves): (u64, bool),
        max: usize,
        is_current: impl Fn(u32) -> bool,
    ) -> io::Result<Vec<ConversationId>> {
        let sql = "SELECT slot, conversation FROM slots INDEXED BY by_conversation
            WHERE kind >= 2 AND (kind != 3 OR ?) AND tenant = ? AND conversation > ? AND made_ms < ? ORDER BY conversation";
        self.scan(|connection| {
            let mut statement = connection.prepare_cached(sql)?;
            let mut rows = statement.query(params![with_graves, tenant.0, after.0.to_be_bytes(), clamped(before_ms)])?;
            let mut found = Vec::new();
            while found.len() < max
                && let Some(row) = rows.next()?
            {
                let conversation = ConversationId(u128::from_be_bytes(row.get(1)?));
                if is_current(row.get(0)?) && found.last() != Some(&conversation) {
                    found.push(conversation);
                }
            }
            Ok(found)
        })
    }

    pub fn rows_of(&self, file: u32) -> io::Result<HashMap<u32, Row>> {
        self.scan(|connection| rows_of(connection, file))
    }

    /// What the index knows of each file, and the digest of each bucket.
    pub fn summary(&self) -> io::Result<(HashMap<u32, FileRow>, Vec<u64>)> {
        let read = |row: &rusqlite::Row<'_>| {
            Ok((row.get(0)?, FileRow { stamp: row.get(1)?, keys: row.get(2)?, broken: row.get(3)?, garbled: row.get(4)? }))
        };
        let writer = self.writer.lock();
        let summary = || Ok((select(&writer, "SELECT * FROM files", [], read)?.into_iter().collect(), digests(&writer)?));
        summary().map_err(|error| self.failure(error))
    }

    /// Changes the index in one transaction, which is durable when this returns. The inner error is the caller's own.
    pub fn update(&self, change: impl FnOnce(&mut Update<'_>) -> Sql<io::Result<()>>) -> io::Result<()> {
        self.updates.fetch_add(1, Ordering::AcqRel);
        // An open transaction would hide the changes from lookups, and keep the write-ahead log from being emptied.
        let ended = self
            .reader
            .lock()
            .iter()
            .filter(|reader| !reader.is_autocommit())
            .try_for_each(|reader| reader.execute_batch("ROLLBACK"));
        let connection = self.writer.lock();
        let update = || {
            let transaction = connection.unchecked_transaction()?;
            let before = digests(&connection)?;
            let mut update = Update { connection: &connection, digests: before.clone() };
            if let Err(error) = change(&mut update)? {
                return Ok(Err(error));
            }
            if update.digests != before {
                let bytes: Vec<u8> = update.digests.iter().flat_map(|digest| digest.to_le_bytes()).collect();
                connection.execute("UPDATE meta SET digests = ?", [bytes])?;
            }
            connection.execute_batch(INDEXES)?;
            transaction.commit()?;
            // An empty log keeps the next start short, and keeps no erased customer's id.
            connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(Ok(())))
        };
        let updated = ended.and_then(|()| update());
        self.updates.fetch_sub(1, Ordering::AcqRel);
        updated.map_err(|error| self.failure(error))?
    }
}

impl Update<'_> {
    pub fn put(&mut self, row: &Row) -> Sql<()> {
        let old = self.connection.prepare_cached("SELECT * FROM slots WHERE slot = ?")?.query_row([row.slot], Row::read);
        self.replace(old.optional()?.as_ref(), Some(row))
    }

    fn replace(&mut self, old: Option<&Row>, new: Option<&Row>) -> Sql<()> {
        if old == new {
            return Ok(());
        }
        for row in old.into_iter().chain(new) {
            if let Some(position) = row.position {
                self.digests[super::ranges::bucket(position)] ^= row.digest;
            }
        }
        if let Some(old) = old {
            self.connection.prepare_cached("DELETE FROM slots WHERE slot = ?")?.execute([old.slot])?;
        }
        if let Some(row) = new {
            self.connection.prepare_cached("INSERT INTO slots VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)")?.execute(params![
                row.slot,
                row.kind as u8,
                row.tenant.0,
                row.conversation.0.to_be_bytes(),
                row.customer.0.cast_signed(),
                row.made_ms.cast_signed(),
                row.base.map(u64::cast_signed),
                row.position.map(u64::cast_signed),
                row.digest.cast_signed(),
            ])?;
        }
        Ok(())
    }

    /// Records that the index has every change of a file.
    pub fn stamp(&mut self, file: u32, stamp: Option<i64>) -> Sql<()> {
        let sql = "INSERT INTO files (file, stamp, keys)
            VALUES (?1, ?2, (SELECT count(*) FROM slots NOT INDEXED WHERE slot >= ?3 AND slot < ?4 AND kind >= 2))
            ON CONFLICT DO UPDATE SET stamp = excluded.stamp, keys = excluded.keys";
        let [from, to] = bounds(file);
        self.connection.prepare_cached(sql)?.execute(params![file, stamp, from, to]).map(drop)
    }

    /// Replaces all rows of a file with those of its first slots.
    pub fn put_file(&mut self, file: u32, stamp: Option<i64>, slots: &[Slot]) -> Sql<()> {
        let mut old = rows_of(self.connection, file)?;
        for (slot, content) in (file * FILE_SLOTS..).zip(slots) {
            self.replace(old.remove(&slot).as_ref(), Row::of(slot, content).as_ref())?;
        }
        old.values().try_for_each(|row| self.replace(Some(row), None))?;
        let count = |is_counted: fn(&Slot) -> bool| slots.iter().filter(|slot| is_counted(slot)).count() as u32;
        let keys = count(|slot| matches!(slot, Slot::Key(_)));
        let broken = count(|slot| matches!(slot, Slot::Broken | Slot::Garbled));
        let garbled = count(|slot| matches!(slot, Slot::Garbled));
        let mut statement = self.connection.prepare_cached("REPLACE INTO files VALUES (?, ?, ?, ?, ?)")?;
        statement.execute(params![file, stamp, keys, broken, garbled]).map(drop)
    }

    pub fn remove_file(&mut self, file: u32) -> Sql<()> {
        rows_of(self.connection, file)?.values().try_for_each(|row| self.replace(Some(row), None))?;
        self.connection.execute("DELETE FROM files WHERE file = ?", [file]).map(drop)
    }
}

fn select<T>(on: &Connection, sql: &str, values: impl Params, read: impl FnMut(&rusqlite::Row<'_>) -> Sql<T>) -> Sql<Vec<T>> {
    on.prepare_cached(sql)?.query_map(values, read)?.collect()
}

fn rows_of(connection: &Connection, file: u32) -> Sql<HashMap<u32, Row>> {
    let rows = select(connection, "SELECT * FROM slots WHERE slot >= ? AND slot < ?", bounds(file), Row::read)?;
    Ok(rows.into_iter().map(|row| (row.slot, row)).collect())
}

fn digests(connection: &Connection) -> Sql<Vec<u64>> {
    let bytes: [u8; 8 * BUCKETS] = connection.query_row("SELECT digests FROM meta", [], |row| row.get(0))?;
    Ok(bytes.as_chunks().0.iter().map(|digest| u64::from_le_bytes(*digest)).collect())
}

fn bounds(file: u32) -> [i64; 2] {
    [0, 1].map(|next| (i64::from(file) + next) * i64::from(FILE_SLOTS))
}

fn unsigned(row: &rusqlite::Row<'_>, at: usize) -> Sql<u64> {
    row.get(at).map(i64::cast_unsigned)
}

/// A number that SQLite compares in the same order.
fn clamped(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
