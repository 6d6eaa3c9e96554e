//! The embedded database.

use super::{Connection, Dialect, Row, Value};
use crate::Error;
use rusqlite::OpenFlags;
use rusqlite::config::DbConfig;
use rusqlite::types::{ToSqlOutput, ValueRef};
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Commits are synced, because the log is removed on their word. Deleted rows are overwritten, for erasure.
const SETTINGS: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA cache_size = -8192;
                        PRAGMA wal_autocheckpoint = 8192; PRAGMA journal_size_limit = 67108864;";

pub(super) struct Sqlite(rusqlite::Connection);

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

impl Sqlite {
    pub fn open(path: &Path) -> Result<Self, Error> {
        create_private(path)?;
        let connection = rusqlite::Connection::open(path)?;
        connection.set_prepared_statement_cache_capacity(64);
        // A statement is then planned once, not again for each set of parameters.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
        connection.execute_batch(SETTINGS)?;
        Ok(Self(connection))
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

    fn script(&mut self, sql: &str) -> Result<(), Error> {
        Ok(self.0.execute_batch(sql)?)
    }

    fn each(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        if sets.is_empty() {
            return Ok(());
        }
        let mut statement = self.0.prepare_cached(sql)?;
        for (place, set) in sets.iter().enumerate() {
            for (number, value) in (1..=statement.parameter_count()).zip(set) {
                let value = match value {
                    Value::Int(value) => value.map_or(ValueRef::Null, ValueRef::Integer),
                    Value::Text(text) => ValueRef::Text(text.as_bytes()),
                    Value::Blob(bytes) => ValueRef::Blob(bytes),
                };
                statement.raw_bind_parameter(number, ToSqlOutput::Borrowed(value))?;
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
