//! Copies a SQLite history into a PostgreSQL database that is empty, or holds only other shards.
//!
//! The target is written in one transaction, so an interrupted run leaves nothing behind. The cursors are copied with the rows, so
//! a node goes on from the same entry. The source is not changed.

use crate::sql::{Access, Db, Pool, Row, Value, params};
use crate::{Database, Error, Settings, store, upgrade};
use std::path::Path;
use tidegate_model::{CellId, ShardId, TenantId, Timestamp};

/// The task in `progress` whose id identifies the source, so that a repeated run recognises its own work.
const MIGRATED: &str = "migrated";
/// Rows in one statement.
const STATEMENT_ROWS: usize = 64;
/// Rows, or bytes, that are collected before they are sent.
const BATCH_ROWS: usize = 32 * STATEMENT_ROWS;
const BATCH_BYTES: usize = 8 << 20;

/// What a migration did.
#[derive(Debug, PartialEq, Eq)]
pub enum Migration {
    /// Each table, and the number of its rows.
    Copied(Vec<(&'static str, u64)>),
    /// An earlier run has copied this history.
    DoneBefore,
}

/// Why nothing was migrated.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    /// The file.
    #[error("the SQLite history cannot be read: {0}")]
    Source(Error),
    /// The server.
    #[error("the PostgreSQL database cannot be written: {0}")]
    Target(#[from] Error),
    /// The target has rows in this table.
    #[error(
        "the PostgreSQL database already holds a history (rows in {0}); use an empty database, or set history.schema to a new name"
    )]
    NotEmpty(&'static str),
    /// This table does not read back as it was written.
    #[error("the copy of table {0} differs from its source; the PostgreSQL database was left empty")]
    Differs(&'static str),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Type {
    Int,
    Text,
    Bytes,
    /// The search index's hashes: text in SQLite, and an array in PostgreSQL.
    Hashes,
}

struct Table {
    name: &'static str,
    columns: Vec<(String, Type)>,
    rows: u64,
    /// Conditions for the rows that are copied, and for the target's rows that must equal them.
    copied: &'static str,
    compared: String,
}

/// The number of some rows, and a hash of them that does not depend on their order.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Checksum {
    rows: u64,
    sum: u64,
}

/// Copies the history in the file `from`, which no node may have open, to the database of `to`. Blocking.
///
/// `progress` gets the rows that are copied so far, and their total.
///
/// # Errors
/// The target is then as it was, unless only the answer to the commit was lost; a repeated run tells.
pub fn migrate(from: &Path, to: &Settings, progress: &dyn Fn(u64, u64)) -> Result<Migration, MigrationError> {
    let Some(database @ Database::Postgres { .. }) = to.database.clone() else {
        return Err(Error::Misconfigured("set history.url".into()).into());
    };
    let (mut source, mut tables, identity) = open_source(from).map_err(MigrationError::Source)?;
    to.try_database()?;
    let mut target = Pool::new(database, to.schema.clone()).connect()?;
    target.begin(Access::Write)?;
    // Its lock keeps out other runs, and nodes that start, until the commit.
    upgrade::apply(&mut *target, to.schema.as_deref())?;
    let shard = shards_of(&mut *source).map_err(MigrationError::Source)?.pop().unwrap_or_default();
    let migrated = crate::shards::task_of(shard, MIGRATED);
    if store::progress(&mut *target, TenantId(0), &migrated)?.1 == identity {
        return Ok(Migration::DoneBefore);
    }
    let others = shards_of(&mut *target)?;
    let is_shared = !others.is_empty() && !others.contains(&shard);
    if is_shared {
        limit_to_own_rows(&mut *source, &mut tables).map_err(MigrationError::Source)?;
    }
    // The schema itself puts rows into `progress`. A node that has used the database has left a cursor.
    for table in tables.iter().filter(|table| is_shared || table.name != "progress") {
        if target.int(&format!("SELECT 1::bigint FROM {} WHERE {} LIMIT 1", table.name, table.compared), params![])?.is_some() {
            return Err(MigrationError::NotEmpty(table.name));
        }
    }
    if is_shared {
        let source_mark = store::progress(&mut *source, TenantId(0), "former_agent").map_err(MigrationError::Source)?;
        let mark = source_mark.max(store::progress(&mut *target, TenantId(0), "former_agent")?);
        store::set_progress(&mut *target, TenantId(0), "former_agent", mark)?;
    } else {
        target.script("DELETE FROM progress")?;
    }
    target.script("SET LOCAL statement_timeout = 0; SET LOCAL enable_seqscan = on")?;
    let (mut done, total) = (0, tables.iter().map(|table| table.rows).sum());
    for table in &tables {
        let sent = table.copy(&mut *source, &mut *target, &|rows| progress(done + rows, total))?;
        if sent.rows != table.rows || sent != table.read_back(&mut *target)? {
            return Err(MigrationError::Differs(table.name));
        }
        done += table.rows;
    }
    store::set_progress(&mut *target, TenantId(0), &migrated, (Timestamp(0), identity))?;
    target.commit()?;
    Ok(Migration::Copied(tables.iter().map(|table| (table.name, table.rows)).collect()))
}

/// The shard of each cursor.
fn shards_of(db: &mut Db) -> Result<Vec<ShardId>, Error> {
    db.all("SELECT cell FROM log_cursor", params![], |row| ShardId::of_cell(CellId(row.int(0) as u32)).0)
}

/// Leaves the target's other cells and tenants out of every comparison, and its rows of no tenant as they are.
fn limit_to_own_rows(source: &mut Db, tables: &mut [Table]) -> Result<(), Error> {
    // SQL has no empty list.
    let mut list = |sql| source.all(sql, params![], |row| format!(", {}", row.int(0))).map(|all| format!("(-1{})", all.concat()));
    let tenants = list("SELECT tenant FROM progress WHERE tenant > 0 UNION SELECT tenant FROM label")?;
    let cells = list("SELECT cell FROM log_cursor")?;
    for table in tables {
        table.compared = match table.name {
            "log_cursor" => format!("cell IN {cells}"),
            "search" => format!("rowid >> 32 IN {tenants}"),
            _ => format!("tenant IN {tenants}"),
        };
        if table.name == "progress" {
            table.copied = "tenant > 0";
            table.rows = source.int("SELECT count(*) FROM progress WHERE tenant > 0", params![])?.unwrap_or(0);
        }
    }
    Ok(())
}

/// The source at the newest schema, in a transaction that is never committed; its tables; and a number that identifies its state.
fn open_source(path: &Path) -> Result<(Box<Db>, Vec<Table>, u64), Error> {
    // Connecting would create it.
    std::fs::metadata(path)?;
    let mut db = Pool::new(Database::Sqlite(path.to_owned()), None).connect()?;
    db.begin(Access::Write)?;
    upgrade::apply(&mut *db, None)?;
    let mut tables = upgrade::tables().map(|name| Table::describe(&mut *db, name)).collect::<Result<Vec<_>, _>>()?;
    // Copying the contacts changes this table, so it is copied and compared before them.
    tables.sort_by_key(|table| table.name != "contact_sum");
    let mut identity = Checksum::default();
    db.scan("SELECT cell, seq, at_ms FROM log_cursor", params![], |row| {
        _ = identity.add(&[0, 1, 2].map(|column| Value::from(row.int(column))))
    })?;
    Ok((db, tables, identity.sum | 1))
}

impl Table {
    fn describe(source: &mut Db, name: &'static str) -> Result<Self, Error> {
        let column = |row: &dyn Row| {
            let kind = match row.text(1) {
                "BIGINT" => Type::Int,
                "BLOB" => Type::Bytes,
                _ => Type::Text,
            };
            (row.text(0).to_owned(), kind)
        };
        let columns = match name {
            "search" => vec![("rowid".into(), Type::Int), ("tokens".into(), Type::Hashes)],
            _ => source.all("SELECT name, type FROM pragma_table_info(?1) ORDER BY cid", params![name], column)?,
        };
        let rows = source.int(&format!("SELECT count(*) FROM {name}"), params![])?.unwrap_or(0);
        Ok(Self { name, columns, rows, copied: "true", compared: "true".into() })
    }

    /// An expression for each column, given its index, name and type.
    fn list(&self, each: impl Fn(usize, &str, Type) -> String) -> String {
        self.columns.iter().enumerate().map(|(at, (name, kind))| each(at, name, *kind)).collect::<Vec<_>>().join(", ")
    }

    fn names(&self) -> String {
        self.list(|_, name, _| name.to_owned())
    }

    fn values(&self, row: &dyn Row) -> Vec<Value> {
        let value = |(at, (_, kind)): (usize, &(String, Type))| match kind {
            Type::Int => Value::Int(row.optional(at).map(u64::cast_signed)),
            Type::Text | Type::Hashes => crate::sql::storable(row.text(at)).into(),
            Type::Bytes => row.blob(at).into(),
        };
        self.columns.iter().enumerate().map(value).collect()
    }

    fn copy(&self, source: &mut Db, target: &mut Db, progress: &dyn Fn(u64)) -> Result<Checksum, MigrationError> {
        let (mut sent, mut batch, mut bytes, mut written) = (Checksum::default(), Vec::new(), 0, Ok(()));
        let read = source.scan(&format!("SELECT {} FROM {} WHERE {}", self.names(), self.name, self.copied), params![], |row| {
            if written.is_err() {
                return;
            }
            let values = self.values(row);
            bytes += sent.add(&values);
            batch.push(values);
            if batch.len() >= BATCH_ROWS || bytes >= BATCH_BYTES {
                (written, bytes) = (self.insert(target, &std::mem::take(&mut batch)), 0);
                progress(sent.rows);
            }
        });
        read.map_err(MigrationError::Source)?;
        written?;
        self.insert(target, &batch)?;
        Ok(sent)
    }

    fn insert(&self, target: &mut Db, rows: &[Vec<Value>]) -> Result<(), Error> {
        let statement = |count: usize| {
            let tuple = |row: usize| {
                self.list(|at, _, kind| match (row * self.columns.len() + at + 1, kind) {
                    (number, Type::Hashes) => format!("string_to_array(?{number}, ' ')::integer[]"),
                    (number, _) => format!("?{number}"),
                })
            };
            format!(
                "INSERT INTO {} ({}) VALUES ({})",
                self.name,
                self.names(),
                (0..count).map(tuple).collect::<Vec<_>>().join("), (")
            )
        };
        let (whole, rest) = rows.split_at(rows.len() - rows.len() % STATEMENT_ROWS);
        target
            .run_all(&statement(STATEMENT_ROWS), &whole.chunks(STATEMENT_ROWS).map(<[Vec<Value>]>::concat).collect::<Vec<_>>())?;
        target.run_all(&statement(1), rest)
    }

    fn read_back(&self, target: &mut Db) -> Result<Checksum, Error> {
        let columns =
            self.list(|_, name, kind| if kind == Type::Hashes { format!("array_to_string({name}, ' ')") } else { name.to_owned() });
        let mut found = Checksum::default();
        target.scan(&format!("SELECT {columns} FROM {} WHERE {}", self.name, self.compared), params![], |row| {
            _ = found.add(&self.values(row))
        })?;
        Ok(found)
    }
}

impl Checksum {
    /// Adds a row, and returns about how many bytes it has.
    fn add(&mut self, row: &[Value]) -> usize {
        let mut bytes = Vec::new();
        for value in row {
            let number = if let Value::Int(number) = value { number.map(i64::to_le_bytes) } else { None };
            let content = match value {
                Value::Int(_) => number.as_ref().map_or(&[][..], |number| &number[..]),
                Value::Text(text) => text.as_bytes(),
                Value::Blob(blob) => blob.as_slice(),
            };
            bytes.extend_from_slice(&content.len().to_le_bytes());
            bytes.extend_from_slice(content);
        }
        let hash = blake3::hash(&bytes).as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes);
        (self.rows, self.sum) = (self.rows + 1, self.sum.wrapping_add(hash));
        bytes.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_is_copied_and_has_only_columns_that_can_be() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(crate::FILE);
        std::fs::write(&path, "").expect("written");
        let (mut db, tables, _) = open_source(&path).expect("opened");
        let own = "FROM pragma_table_list t WHERE t.type IN ('table', 'virtual') AND t.name NOT LIKE 'sqlite_%' AND t.name <> 'schema_version'";
        let found = db.all(&format!("SELECT t.name {own} ORDER BY 1"), params![], |row| row.text(0).to_owned()).expect("read");
        let mut copied: Vec<_> = tables.iter().map(|table| table.name).collect();
        // PostgreSQL has indexes in its place.
        copied.push("contact_key");
        copied.sort_unstable();
        assert_eq!(found, copied);
        // A null text or blob would be copied as an empty one.
        let odd = "SELECT name FROM pragma_table_info(?1) WHERE type <> 'BIGINT' AND (type NOT IN ('TEXT', 'BLOB') OR \"notnull\" + pk = 0)";
        for table in copied.into_iter().filter(|table| *table != "search") {
            assert_eq!(db.all(odd, params![table], |row| row.text(0).to_owned()), Ok(Vec::new()), "{table}");
        }
    }
}
