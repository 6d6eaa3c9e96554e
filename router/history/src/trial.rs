//! Tries a database before a node needs it. Nothing is left behind.

use crate::projector::Cursor;
use crate::sql::{Access, Db, Pool, READERS_MAX, WRITERS_MAX, open_untouched, params};
use crate::{Database, Error, Settings, upgrade};
use std::ops::RangeInclusive;
use std::path::Path;
use tidegate_model::{Seq, Timestamp};

/// The lowest of the server's, the user's and the database's limit. Only the first binds a superuser.
const CONNECTIONS_MAX: &str = "SELECT (CASE WHEN rolsuper THEN total ELSE least(
        total - current_setting('superuser_reserved_connections')::int, nullif(rolconnlimit, -1), nullif(datconnlimit, -1)) END)::bigint
    FROM pg_roles, pg_database, (SELECT current_setting('max_connections')::int AS total) settings
    WHERE rolname = session_user AND datname = current_database()";

/// What a start would find in a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tables {
    /// It creates them.
    Missing,
    /// It upgrades them. That was not tried, because it would lock out the nodes that use them.
    Older,
    /// It uses them as they are.
    Current,
}

/// A database that answered.
#[derive(Debug)]
#[non_exhaustive]
pub struct Inspection {
    /// The history's tables.
    pub tables: Tables,
    /// How far a server's clock is ahead, less what the round trip can explain.
    pub skew_ms: Option<i64>,
    /// How many connections a server allows this user.
    pub connections_max: Option<u64>,
    /// That of the first cell, which is a standalone node's only one.
    cursor: Cursor,
}

impl Inspection {
    /// The connections of a node with so many cells: its writers, with one reader and with all.
    #[must_use]
    pub fn connections_needed(cells: u64) -> RangeInclusive<u64> {
        let writers = cells.min(WRITERS_MAX as u64);
        writers + 1..=writers + READERS_MAX as u64
    }

    /// Compares the database with an entry of a standalone node's log, as the node does before it writes.
    ///
    /// # Errors
    /// [`Error::Foreign`].
    pub fn check_entry(&self, seq: Seq, at: Timestamp) -> Result<(), Error> {
        self.cursor.check(seq, at)
    }
}

impl Settings {
    /// Connects, and creates or upgrades the tables in a transaction that is rolled back. Blocking.
    ///
    /// # Errors
    /// [`Error::Misconfigured`] if the history could never be written, and [`Error::Unavailable`] if that cannot be told now.
    pub fn try_database(&self) -> Result<(), Error> {
        let Some(database @ Database::Postgres { .. }) = self.database.clone() else { return Ok(()) };
        let mut db = Pool::new(database, self.schema.clone()).connect()?;
        db.begin(Access::Write)?;
        let encoding = db.all("SELECT current_setting('server_encoding')", params![], |row| row.text(0).to_owned())?.concat();
        if !["UTF8", "SQL_ASCII"].contains(&encoding.as_str()) {
            return Err(Error::Misconfigured(format!("its encoding is {encoding}; create a database with ENCODING 'UTF8'")));
        }
        upgrade::apply(&mut *db, self.schema.as_deref())?;
        // The tables may exist, and belong to another user. Dropping the connection rolls everything back.
        db.script("UPDATE log_cursor SET seq = seq WHERE false")
    }
}

/// Looks at a database that nodes may be using. `dir` is the history's directory. Blocking.
///
/// # Errors
/// As [`Settings::try_database`].
pub fn inspect(settings: &Settings, dir: &Path, wall_ms: fn() -> u64) -> Result<Inspection, Error> {
    let mut db = match settings.database.clone().unwrap_or_else(|| Database::Sqlite(dir.join(crate::FILE))) {
        Database::Sqlite(path) => {
            let count = "SELECT count(*) FROM sqlite_schema WHERE name = 'schema_version'";
            let (tables, cursor) = if path.try_exists()? {
                contents(&mut *open_untouched(&path)?, count)?
            } else {
                (Tables::Missing, Cursor::default())
            };
            return Ok(Inspection { tables, skew_ms: None, connections_max: None, cursor });
        }
        server => Pool::new(server, settings.schema.clone()).connect()?,
    };
    db.begin(Access::Read)?;
    let before = wall_ms();
    let theirs = db.int("SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint", params![])?;
    let skew_ms = theirs.map(|theirs| theirs.wrapping_sub(theirs.max(before).min(wall_ms())).cast_signed());
    let lacking =
        "SELECT r FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) r WHERE NOT has_table_privilege(to_regclass(?1), r)";
    for table in upgrade::tables() {
        let rights = db.all(lacking, params![table], |row| row.text(0).to_owned())?.join(", ");
        if !rights.is_empty() {
            return Err(Error::Misconfigured(format!("the user lacks {rights} on the table {table}; grant these rights")));
        }
    }
    let (tables, cursor) = contents(&mut *db, "SELECT count(to_regclass('schema_version'))")?;
    let connections_max = db.int(CONNECTIONS_MAX, params![])?;
    db.commit()?;
    drop(db);
    if tables != Tables::Older {
        settings.try_database()?;
    }
    Ok(Inspection { tables, skew_ms, connections_max, cursor })
}

/// `count` asks whether the table `schema_version` exists.
fn contents(db: &mut Db, count: &str) -> Result<(Tables, Cursor), Error> {
    if db.int(count, params![])? == Some(0) {
        return Ok((Tables::Missing, Cursor::default()));
    }
    let tables = if upgrade::version(db)? < upgrade::NEWEST { Tables::Older } else { Tables::Current };
    let cursors = db.all("SELECT seq, at_ms FROM log_cursor WHERE cell = 1", params![], |row| Cursor {
        seq: Seq(row.int(0)),
        at: Timestamp(row.int(1)),
        ..Cursor::default()
    })?;
    Ok((tables, cursors.first().copied().unwrap_or_default()))
}
