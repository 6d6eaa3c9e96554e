//! Brings a database to the newest schema. A released migration is never edited: add the next one.

use crate::Error;
use crate::sql::{Access, Db, Dialect, params};

/// In order; the version of a schema is the number of those that it has.
const MIGRATIONS: [&str; 6] = [
    include_str!("001.sql"),
    include_str!("002.sql"),
    include_str!("003.sql"),
    include_str!("004.sql"),
    include_str!("005.sql"),
    include_str!("006.sql"),
];

/// Each mark in a migration, with its text for SQLite and for PostgreSQL.
const MARKS: [(&str, &str, &str); 8] = [
    ("@postgres@", "-- ", ""),
    ("@sqlite@", "", "-- "),
    ("@replace@", "", "OR REPLACE"),
    ("@clustered@", "WITHOUT ROWID", ""),
    ("@bytes@", "BLOB", "BYTEA"),
    ("@time(", "datetime(0.001 * ", "to_timestamp(0.001 * "),
    (")@", ", 'unixepoch')", ")"),
    (
        "@search@",
        "CREATE VIRTUAL TABLE search USING fts5(tokens, tokenize = ascii, detail = none, columnsize = 0)",
        "CREATE TABLE search (rowid BIGINT PRIMARY KEY, tokens INTEGER[] NOT NULL); CREATE INDEX search_tokens ON search USING gin (tokens)",
    ),
];

/// Tells SQLite's planner that a tenant has many rows, and that the next column of an index leaves few of them. Without statistics,
/// or with those of a young database, it reads all of a tenant's rows in primary key order instead of using an index.
const STATISTICS: &str = "ANALYZE sqlite_schema; DELETE FROM sqlite_stat1;
    INSERT INTO sqlite_stat1 SELECT t.name, iif(i.origin = 'pk', t.name, i.name), iif(i.partial, '10000 10000 10', '10000000 10000000 10')
    FROM sqlite_schema t, pragma_index_list(t.name) i, pragma_index_info(i.name) c
    WHERE t.type = 'table' AND c.seqno = 0 AND c.name = 'tenant';
    ANALYZE sqlite_schema";

/// The tables that hold rows of the history in both databases.
pub(crate) fn tables() -> impl Iterator<Item = &'static str> {
    let created = MIGRATIONS.into_iter().flat_map(|sql| sql.split("\nCREATE TABLE ").skip(1));
    created.filter_map(|rest| rest.split_whitespace().next()).chain(["search"])
}

pub(crate) const NEWEST: u64 = MIGRATIONS.len() as u64;

/// The version of a database that has the table `schema_version`. A later release's is an error.
pub(crate) fn version(db: &mut Db) -> Result<u64, Error> {
    let found = db.int("SELECT max(version) FROM schema_version", params![])?.unwrap_or(0);
    if found > NEWEST {
        return Err(Error::Misconfigured(format!(
            "its schema has version {found}, but this release knows only {NEWEST}: upgrade the node"
        )));
    }
    Ok(found)
}

pub(crate) fn migrate(db: &mut Db, schema: Option<&str>) -> Result<(), Error> {
    db.begin(Access::Write)?;
    apply(db, schema)?;
    db.commit()
}

/// The same within a transaction. It creates only what is missing, so a user without the right to create works on current tables.
pub(crate) fn apply(db: &mut Db, schema: Option<&str>) -> Result<(), Error> {
    let is_sqlite = db.dialect() == Dialect::Sqlite;
    if !is_sqlite {
        // Nodes that share a server start together. The number spells "tidegate".
        db.script("SELECT pg_advisory_xact_lock(8388346167593890917)")?;
        if let Some(schema) = schema
            && db.int("SELECT count(*) FROM pg_namespace WHERE nspname = ?1", params![schema])? == Some(0)
        {
            db.script(&format!("CREATE SCHEMA {}", crate::sql::quoted(schema)))?;
        }
    }
    if is_sqlite || db.int("SELECT count(to_regclass('schema_version'))", params![])? == Some(0) {
        db.script("CREATE TABLE IF NOT EXISTS schema_version (version BIGINT PRIMARY KEY)")?;
    }
    let found = version(db)?;
    for (version, sql) in (1_u64..).zip(MIGRATIONS).filter(|(version, _)| *version > found) {
        let fill = |sql: String, (mark, sqlite, postgres): (&str, &str, &str)| {
            sql.replace(mark, if is_sqlite { sqlite } else { postgres })
        };
        db.script(&MARKS.into_iter().fold(sql.to_owned(), fill))?;
        db.run("INSERT INTO schema_version VALUES (?1)", params![version])?;
    }
    if is_sqlite { db.script(STATISTICS) } else { Ok(()) }
}
