//! Tries a PostgreSQL database before a node needs it. Nothing is left behind.

use crate::sql::{Pool, params};
use crate::{Database, Error, Settings, schema};

impl Settings {
    /// Connects, and creates or upgrades the tables in a transaction that is rolled back. Blocking.
    ///
    /// # Errors
    /// [`Error::Misconfigured`] if the history could never be written, and [`Error::Unavailable`] if that cannot be told now.
    #[doc(hidden)]
    pub fn try_database(&self) -> Result<(), Error> {
        let Some(database @ Database::Postgres { .. }) = self.database.clone() else { return Ok(()) };
        let mut db = Pool::new(database, self.schema.clone()).connect()?;
        db.begin(crate::sql::Access::Write)?;
        let encoding = db.all("SELECT current_setting('server_encoding')", params![], |row| row.text(0).to_owned())?.concat();
        if !["UTF8", "SQL_ASCII"].contains(&encoding.as_str()) {
            return Err(Error::Misconfigured(format!("its encoding is {encoding}; create a database with ENCODING 'UTF8'")));
        }
        schema::upgrade(&mut *db, self.schema.as_deref())?;
        // The tables may exist, and belong to another user. Dropping the connection rolls everything back.
        db.script("UPDATE log_cursor SET seq = seq WHERE false")
    }
}
