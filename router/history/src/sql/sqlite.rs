//! The embedded database.

use super::{Connection, Dialect, Row, Value};
use crate::Error;
use rusqlite::OpenFlags;
use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// Commits are synced, because the log is removed on their word. Deleted rows are overwritten, for erasure.
const SETTINGS: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON;
                        PRAGMA journal_size_limit = 67108864;";
/// 8 MiB of cache, and a checkpoint after 32 MiB.
const USUAL: &str = "PRAGMA cache_size = -8192; PRAGMA wal_autocheckpoint = 8192;";
/// 256 MiB of each. A large transaction touches index pages at random, and would otherwise write each of them several times.
const AT_PEAK: &str = "PRAGMA cache_size = -262144; PRAGMA wal_autocheckpoint = 65536;";
/// A transaction that changes this many rows starts a peak or prolongs it.
const PEAK_ROWS: u64 = 16_384;
const PEAK_HOLD: Duration = Duration::from_secs(60);

pub(super) struct Sqlite {
    connection: rusqlite::Connection,
    /// Rows changed up to the last commit.
    changed_rows: u64,
    peak_until: Option<Instant>,
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::ErrorCode::{DatabaseCorrupt, NotADatabase};
        let remedy = match error.sqlite_error_code() {
            Some(DatabaseCorrupt | NotADatabase) => {
                "; stop the node and restore the file from a backup, or move it away to rebuild it from the log or another node"
            }
            _ => "",
        };
        Self::Unavailable(format!("{error}{remedy}"))
    }
}

/// SQLite would make the file readable by everybody. An existing one is never opened here: closing it would drop SQLite's locks.
fn create_private(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    match OpenOptions::new().write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Opens a file for reading, and neither creates nor changes any beside it.
pub(crate) fn open_untouched(path: &Path) -> Result<Box<super::Db>, Error> {
    let escaped: String = path.as_os_str().as_encoded_bytes().iter().map(|byte| format!("%{byte:02x}")).collect();
    let has_log = ["sqlite-wal", "sqlite-shm"].iter().all(|extension| path.with_extension(extension).exists());
    let uri = format!("file:{escaped}?{}=1", if has_log { "readonly_shm" } else { "immutable" });
    let connection = rusqlite::Connection::open_with_flags(&uri, OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI)
        .map_err(|error| Error::Unavailable(error.to_string().replace(&uri, &path.to_string_lossy())))?;
    Ok(Box::new(Sqlite { connection, changed_rows: 0, peak_until: None }))
}

impl Sqlite {
    pub fn open(path: &Path) -> Result<Self, Error> {
        create_private(path)?;
        let connection = rusqlite::Connection::open(path)?;
        connection.set_prepared_statement_cache_capacity(64);
        // A statement is then planned once, not again for each set of parameters.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
        connection.execute_batch(SETTINGS)?;
        connection.execute_batch(USUAL)?;
        Ok(Self { connection, changed_rows: 0, peak_until: None })
    }

    /// Gives the connection more memory while its transactions are large, and takes it back afterwards.
    fn follow_load(&mut self, now: Instant) -> Result<(), Error> {
        let before = std::mem::replace(&mut self.changed_rows, self.connection.total_changes());
        let was_peak = self.peak_until.is_some();
        let is_large = self.changed_rows - before >= PEAK_ROWS;
        self.peak_until = if is_large { Some(now + PEAK_HOLD) } else { self.peak_until.filter(|until| now < *until) };
        match (was_peak, self.peak_until.is_some()) {
            (false, true) => self.script(AT_PEAK),
            (true, false) => self.script(USUAL),
            _ => Ok(()),
        }
    }
}

/// Writes a consistent copy of a database, which may be in use, to a new file.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), Error> {
    create_private(to)?;
    // Without a write-ahead log nobody has it open, and opening it would leave one behind.
    let closed_at =
        || fs::metadata(from).and_then(|file| file.modified()).ok().filter(|_| !from.with_extension("sqlite-wal").exists());
    let before = closed_at();
    if before.is_some() {
        fs::copy(from, to)?;
    }
    if before.is_none() || closed_at() != before {
        File::create(to)?;
        let connection = rusqlite::Connection::open_with_flags(from, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        connection.execute("VACUUM INTO CAST(?1 AS TEXT)", [to.as_os_str().as_encoded_bytes()])?;
    }
    Ok(File::open(to)?.sync_all()?)
}

/// Replaces a closed database.
pub(super) fn replace(path: &Path, with: &Path) -> io::Result<()> {
    for beside in ["sqlite-wal", "sqlite-shm"].map(|end| path.with_extension(end)).iter().filter(|path| path.exists()) {
        fs::remove_file(beside)?;
    }
    fs::rename(with, path)?;
    path.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all())
}

impl Connection for Sqlite {
    fn dialect(&self) -> Dialect {
        Dialect::Sqlite
    }

    fn commit(&mut self) -> Result<(), Error> {
        self.script("COMMIT")?;
        self.follow_load(Instant::now())
    }

    fn script(&mut self, sql: &str) -> Result<(), Error> {
        Ok(self.connection.execute_batch(sql)?)
    }

    fn each(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        if sets.is_empty() {
            return Ok(());
        }
        let mut statement = self.connection.prepare_cached(sql)?;
        for (place, set) in sets.iter().enumerate() {
            for (number, value) in (1..=statement.parameter_count()).zip(set) {
                let value = match value {
                    Value::Int(value) => value.map_or(ValueRef::Null, ValueRef::Integer),
                    Value::Text(text) => ValueRef::Text(text.as_bytes()),
                    Value::Blob(bytes) => ValueRef::Blob(bytes),
                };
                statement.raw_bind_parameter(number, value)?;
            }
            let mut rows = statement.raw_query();
            while let Some(found) = rows.next()? {
                row(place, found);
            }
        }
        #[cfg(test)]
        crate::growth_tests::count(sql, statement.reset_status(rusqlite::StatementStatus::VmStep));
        Ok(())
    }
}

impl Row for rusqlite::Row<'_> {
    fn optional(&self, column: usize) -> Option<u64> {
        self.get_ref(column).ok()?.as_i64().ok().map(i64::cast_unsigned)
    }

    fn text(&self, column: usize) -> &str {
        self.get_ref(column).ok().and_then(|value| value.as_str().ok()).unwrap_or_default()
    }

    fn blob(&self, column: usize) -> &[u8] {
        self.get_ref(column).ok().and_then(|value| value.as_blob().ok()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::{Connection, Instant, PEAK_HOLD, PEAK_ROWS, Sqlite};

    #[test]
    fn the_cache_is_large_only_while_transactions_are() {
        let home = tempfile::tempdir().expect("a directory");
        let mut db = Sqlite::open(&home.path().join("history.sqlite")).expect("opened");
        let cache_kib =
            |db: &Sqlite| -db.connection.pragma_query_value(None, "cache_size", |row| row.get::<_, i64>(0)).expect("read");
        db.script("CREATE TABLE t (n)").expect("created");
        for (rows, kib) in [(PEAK_ROWS - 1, 8_192), (1, 8_192), (PEAK_ROWS, 262_144), (1, 262_144)] {
            let numbers = format!("WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < {rows})");
            db.script(&format!("BEGIN; {numbers} INSERT INTO t SELECT n FROM c")).expect("inserted");
            db.commit().expect("committed");
            assert_eq!(cache_kib(&db), kib, "after {rows} rows");
        }
        db.follow_load(Instant::now() + PEAK_HOLD).expect("set");
        assert_eq!(cache_kib(&db), 8_192);
    }
}
