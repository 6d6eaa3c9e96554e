//! The little that SQLite and PostgreSQL must have in common: statements with `?1` parameters, rows, and a pool of connections.

mod bulk;
mod postgres;
mod sqlite;

use crate::{Database, Error, upgrade};
use parking_lot::{Condvar, Mutex, RwLock};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tidegate_model::{CellId, Timestamp};

pub(crate) use postgres::{parse_url, quoted};
pub(crate) use sqlite::{copy, open_untouched};

/// Connections that write to PostgreSQL at once. SQLite has one.
pub(crate) const WRITERS_MAX: usize = 8;
/// Connections that read at once.
pub(crate) const READERS_MAX: usize = 8;
/// How long a read waits for one of them.
const READER_WAIT: Duration = Duration::from_secs(5);

/// Rows in one statement of a bulk insert into SQLite, and such statements that are prepared in memory at once.
const BULK_ROWS: usize = 32;
const BULK_STATEMENTS: usize = 32;

/// A parameter. Unsigned numbers keep their bits, so the largest ones read as negative in SQL.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    Int(Option<i64>),
    Text(String),
    Blob(Vec<u8>),
}

macro_rules! values {
    ($($kind:ty, $value:ident => $made:expr;)+) => {$(
        impl From<$kind> for Value {
            fn from($value: $kind) -> Self {
                $made
            }
        }
    )+};
}

values! {
    u64, value => Self::Int(Some(value.cast_signed()));
    Option<u64>, value => Self::Int(value.map(u64::cast_signed));
    u32, value => Self::Int(Some(value.into()));
    bool, value => Self::Int(Some(value.into()));
    Timestamp, value => value.0.into();
    Option<Timestamp>, value => Self::Int(value.map(|at| at.0.cast_signed()));
    &str, value => Self::Text(value.to_owned());
    String, value => Self::Text(value);
    &[u8], value => Self::Blob(value.to_vec());
}

/// The parameters of one execution.
macro_rules! params {
    ($($value:expr),* $(,)?) => { vec![$($crate::sql::Value::from($value)),*] };
}
pub(crate) use params;

/// PostgreSQL refuses a zero byte in text, and one such name would stop the projector for good.
pub(crate) fn storable(name: &str) -> String {
    name.replace('\0', "\u{fffd}")
}

/// A row of a result. A null, or a column of another type, reads as none or as empty.
pub(crate) trait Row {
    fn optional(&self, column: usize) -> Option<u64>;
    fn text(&self, column: usize) -> &str;
    fn blob(&self, column: usize) -> &[u8];

    fn int(&self, column: usize) -> u64 {
        self.optional(column).unwrap_or(0)
    }

    fn time(&self, column: usize) -> Option<Timestamp> {
        self.optional(column).map(Timestamp)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Dialect {
    Sqlite,
    Postgres,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// One consistent view.
    Read,
    Write,
}

pub(crate) trait Connection: Send {
    fn dialect(&self) -> Dialect;

    fn begin(&mut self, access: Access) -> Result<(), Error> {
        self.script(if access == Access::Write { "BEGIN IMMEDIATE" } else { "BEGIN" })
    }

    fn commit(&mut self) -> Result<(), Error> {
        self.script("COMMIT")
    }

    /// Runs statements without parameters.
    fn script(&mut self, sql: &str) -> Result<(), Error>;

    /// Runs one statement for each set of parameters, in order. `row` gets each row with the place of its set.
    fn each(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error>;

    /// As [`Self::each`], but a server gets many sets in one statement. So no two sets may write the same row, and a `DELETE` must
    /// hold its rows' locks. See [`bulk`] for the forms of `sql`.
    fn bulk(&mut self, sql: &str, sets: &[Vec<Value>], row: &mut dyn FnMut(usize, &dyn Row)) -> Result<(), Error> {
        self.each(sql, sets, row)
    }
}

/// An open connection.
pub(crate) type Db = dyn Connection;

impl Db {
    pub fn run(&mut self, sql: &str, params: Vec<Value>) -> Result<(), Error> {
        self.run_all(sql, &[params])
    }

    pub fn run_all(&mut self, sql: &str, sets: &[Vec<Value>]) -> Result<(), Error> {
        self.each(sql, sets, &mut |_, _| ())
    }

    pub fn run_bulk(&mut self, sql: &str, sets: &[Vec<Value>]) -> Result<(), Error> {
        self.bulk(sql, sets, &mut |_, _| ())
    }

    /// Inserts whole rows, many with each statement. A row whose key is taken is left out.
    pub fn insert_new(&mut self, table: &str, rows: impl Iterator<Item = Vec<Value>>) -> Result<(), Error> {
        let mut rows = rows.peekable();
        let Some(width) = rows.peek().map(Vec::len) else { return Ok(()) };
        // With `ON CONFLICT`, SQLite would keep a journal to undo each statement.
        let (or, end) = if self.dialect() == Dialect::Sqlite { (" OR IGNORE", "") } else { ("", " ON CONFLICT DO NOTHING") };
        let sql = |count: usize| {
            let row = |row: usize| (1..=width).map(|column| format!("?{}", row * width + column)).collect::<Vec<_>>().join(", ");
            format!("INSERT{or} INTO {table} VALUES ({}){end}", (0..count).map(row).collect::<Vec<_>>().join("), ("))
        };
        if self.dialect() == Dialect::Postgres {
            return self.run_bulk(&sql(1), &rows.collect::<Vec<_>>());
        }
        let mut bulk = None;
        while rows.peek().is_some() {
            let (mut sets, mut rest) = (Vec::new(), Vec::with_capacity(BULK_ROWS));
            for row in rows.by_ref().take(BULK_ROWS * BULK_STATEMENTS) {
                rest.push(row);
                if rest.len() == BULK_ROWS {
                    let mut set = Vec::with_capacity(BULK_ROWS * width);
                    rest.drain(..).for_each(|row| set.extend(row));
                    sets.push(set);
                }
            }
            if !sets.is_empty() {
                self.run_all(bulk.get_or_insert_with(|| sql(BULK_ROWS)), &sets)?;
            }
            self.run_all(&sql(1), &rest)?;
        }
        Ok(())
    }

    pub fn scan(&mut self, sql: &str, params: Vec<Value>, mut row: impl FnMut(&dyn Row)) -> Result<(), Error> {
        self.each(sql, &[params], &mut |_, found| row(found))
    }

    pub fn all<T>(&mut self, sql: &str, params: Vec<Value>, read: impl Fn(&dyn Row) -> T) -> Result<Vec<T>, Error> {
        let mut found = Vec::new();
        self.scan(sql, params, |row| found.push(read(row))).map(|()| found)
    }

    /// The first column of a statement that gives one row at most.
    pub fn int(&mut self, sql: &str, params: Vec<Value>) -> Result<Option<u64>, Error> {
        Ok(self.all(sql, params, |row| row.optional(0))?.pop().flatten())
    }
}

/// Connections that write, and some that read. One that fails is dropped, and the next use connects again.
pub(crate) struct Pool {
    database: Database,
    schema: Option<String>,
    /// Read for each connection, in place of the database's password.
    password_file: Option<PathBuf>,
    /// Never empty. Cells take turns on them.
    writers: Vec<Mutex<Option<Box<Db>>>>,
    /// Idle readers, and how many are in use.
    readers: Mutex<(Vec<Box<Db>>, usize)>,
    returned: Condvar,
    /// Held exclusively while the file is replaced.
    file: RwLock<()>,
    is_migrated: AtomicBool,
}

impl Pool {
    pub fn new(database: Database, schema: Option<String>) -> Self {
        let count = if matches!(database, Database::Sqlite(_)) { 1 } else { WRITERS_MAX };
        let (writers, (readers, returned, file, is_migrated)) =
            ((0..count).map(|_| Mutex::default()).collect(), Default::default());
        Self { database, schema, password_file: None, writers, readers, returned, file, is_migrated }
    }

    pub fn with_password_file(self, password_file: Option<PathBuf>) -> Self {
        Self { password_file, ..self }
    }

    pub fn database(&self) -> &Database {
        &self.database
    }

    pub fn connect(&self) -> Result<Box<Db>, Error> {
        Ok(match &self.database {
            Database::Sqlite(path) => Box::new(sqlite::Sqlite::open(path)?),
            Database::Postgres { url, password, ca_file } => {
                let current = self.password_file.as_deref().map(crate::password::read).transpose()?;
                let password = current.as_deref().or(password.as_deref());
                Box::new(postgres::Postgres::connect(url, password, ca_file.as_deref(), self.schema.as_deref())?)
            }
        })
    }

    /// Runs `work` in a transaction, on the connection of one of this node's cells.
    pub fn write<T>(&self, cell: CellId, work: impl FnOnce(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        self.with_writer_of(cell, |db| {
            db.begin(Access::Write)?;
            let done = work(db)?;
            db.commit().map(|()| done)
        })
    }

    /// Runs `work` on the first cell's connection, outside any transaction. With PostgreSQL it must begin one itself.
    pub fn with_writer<T>(&self, work: impl FnOnce(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        self.with_writer_of(CellId(1), work)
    }

    fn with_writer_of<T>(&self, cell: CellId, work: impl FnOnce(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        let mut writer = self.writers[cell.0.saturating_sub(1) as usize % self.writers.len()].lock();
        let mut db = match writer.take() {
            Some(db) => db,
            None => {
                let mut db = self.connect()?;
                upgrade::migrate(&mut *db, self.schema.as_deref())?;
                if db.dialect() == Dialect::Sqlite {
                    // A statement with triggers has a journal of its own. Once one has gone to a file, all in its transaction do.
                    // Migrations and reports keep their temporary files, which may be large.
                    db.script("PRAGMA temp_store = MEMORY")?;
                }
                self.is_migrated.store(true, Ordering::Release);
                db
            }
        };
        let done = work(&mut *db)?;
        *writer = Some(db);
        Ok(done)
    }

    /// Runs `work` on one consistent view of the database.
    pub fn read<T>(&self, mut work: impl FnMut(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        if !self.is_migrated.load(Ordering::Acquire) {
            self.with_writer(|_| Ok(()))?;
        }
        let _file = self.file.read();
        let idle = {
            let mut readers = self.readers.lock();
            if self.returned.wait_while_for(&mut readers, |(_, used)| *used >= READERS_MAX, READER_WAIT).timed_out() {
                return Err(Error::Unavailable("all connections are in use".into()));
            }
            readers.1 += 1;
            readers.0.pop()
        };
        let begin = |mut db: Box<Db>| db.begin(Access::Read).map(|()| db);
        // The server may have closed an idle connection.
        let begun = idle.and_then(|db| begin(db).ok()).map_or_else(|| begin(self.connect()?), Ok);
        let done = begun.and_then(|mut db| {
            let done = work(&mut *db)?;
            db.commit().map(|()| (db, done))
        });
        let mut readers = self.readers.lock();
        readers.1 -= 1;
        self.returned.notify_one();
        let (db, done) = done?;
        readers.0.push(db);
        Ok(done)
    }

    /// Closes every connection, and then puts the file `with` in the place of the SQLite database.
    pub fn close(&self, with: Option<&Path>) -> std::io::Result<()> {
        let (mut writers, _file) = (self.writers.iter().map(Mutex::lock).collect::<Vec<_>>(), self.file.write());
        self.readers.lock().0.clear();
        writers.iter_mut().for_each(|writer| **writer = None);
        let (Database::Sqlite(path), Some(with)) = (&self.database, with) else { return Ok(()) };
        self.is_migrated.store(false, Ordering::Release);
        sqlite::replace(path, with)
    }
}
