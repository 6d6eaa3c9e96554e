//! A whole database at once: the import of documents, a copy for a backup or another node, and taking such a copy over.
//!
//! Each is one transaction, so a node that is killed has all of it or nothing.

use super::apply::{insert, scrub};
use super::database::{COLUMNS, Position, RecordDb, connect, failed, position_in, revision_in, row_of, signed};
use super::{Row, random};
use rusqlite::{Connection, params};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tidegate_model::TenantId;

/// The count and digest of some records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Imported {
    /// How many.
    pub records: u64,
    /// The sum of their hashes.
    pub digest: u128,
}

impl Imported {
    fn add(&mut self, tenant: TenantId, row: &Row) {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&tenant.0.to_le_bytes()).update(&[row.kind]).update(&(row.key.len() as u64).to_le_bytes()).update(&row.key);
        let hash = hasher.update(row.body.as_deref().unwrap_or_default()).finalize();
        self.records += 1;
        self.digest = self.digest.wrapping_add(u128::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at])));
    }

    fn read(db: &Connection) -> rusqlite::Result<Self> {
        let mut statement = db.prepare(&format!("SELECT {COLUMNS}, tenant FROM record"))?;
        let mut found = Self::default();
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            found.add(TenantId(row.get(7)?), &row_of(row)?);
        }
        Ok(found)
    }
}

/// Copies a database as it is at one time into a file that is absent or empty, while its node may write.
///
/// # Errors
/// Of either disk.
pub fn copy_record_file(from: &Path, to: &Path) -> io::Result<()> {
    std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(to)?;
    connect(from).and_then(|db| db.execute("VACUUM INTO ?1", [to.to_string_lossy()])).map(drop).map_err(failed)
}

fn new_lineage() -> io::Result<i64> {
    Ok(i64::from_le_bytes(random()?) & i64::MAX | 1)
}

impl RecordDb {
    fn announce_all(&self, db: &Connection) -> io::Result<()> {
        self.watermark.write(revision_in(db).map_err(failed)?);
        self.reload(db).map_err(failed)?.into_iter().for_each(|(tenant, kind)| (self.changed)(tenant, kind));
        Ok(())
    }

    /// Fills an empty database. It reads the rows back, and keeps them only if their count and digest are right.
    pub(crate) fn import(&self, rows: impl Iterator<Item = (TenantId, Row)>) -> io::Result<Imported> {
        let mut db = self.writer.lock();
        let transaction = db.transaction().map_err(failed)?;
        let mut written = Imported::default();
        for (tenant, row) in rows {
            insert(&transaction, tenant, &row, row.revision.max(1)).map_err(failed)?;
            written.add(tenant, &row);
        }
        let found = Imported::read(&transaction).map_err(failed)?;
        if found != written {
            return Err(io::Error::other(format!("the import wrote {written:?} and read back {found:?}; nothing has changed")));
        }
        transaction
            .execute("INSERT INTO tally SELECT tenant, kind, count(*) FROM record GROUP BY tenant, kind", [])
            .map_err(failed)?;
        let state = "INSERT INTO state SELECT ?1, 0, 0, coalesce(max(revision), 0), ?2, 0 FROM record";
        transaction.execute(state, params![new_lineage()?, random::<32>()?]).map_err(failed)?;
        transaction.commit().map_err(failed)?;
        scrub(&db);
        self.announce_all(&db).map(|()| written)
    }

    /// Makes the records the start of a new log, whose terms begin again.
    ///
    /// # Errors
    /// Of the disk.
    pub fn begin_lineage(&self) -> io::Result<()> {
        let mut db = self.writer.lock();
        let transaction = db.transaction().map_err(failed)?;
        let state = "UPDATE state SET lineage = ?1, applied = 0, checkpoint = 0, log_key = ?2";
        transaction.execute(state, params![new_lineage()?, random::<32>()?]).map_err(failed)?;
        transaction
            .execute("DELETE FROM record WHERE tenant = 0 AND kind = 0 AND CAST(key AS TEXT) GLOB 'fence *'", [])
            .map_err(failed)?;
        transaction.commit().map_err(failed)
    }

    /// Notes up to which entry the log may go.
    ///
    /// # Errors
    /// Of the disk.
    pub fn set_checkpoint(&self, index: u64) -> io::Result<()> {
        self.writer.lock().execute("UPDATE state SET checkpoint = ?1", [signed(index)]).map(drop).map_err(failed)
    }

    /// See [`copy_record_file`].
    ///
    /// # Errors
    /// Of the disk.
    pub fn copy_to(&self, to: &Path) -> io::Result<()> {
        copy_record_file(&self.path, to)
    }

    /// Replaces everything by another node's copy, if that is of the wanted log and has applied as much.
    ///
    /// # Errors
    /// Of the disk, or the copy is not as wanted; nothing has changed then.
    pub fn install(&self, copy: &Path, wanted: Position) -> io::Result<()> {
        let mut db = self.writer.lock();
        db.execute("ATTACH ?1 AS copy", [copy.to_string_lossy()]).map_err(failed)?;
        let mut replace = || {
            let found = position_in(&db, "copy")?;
            let is_wanted = found.lineage == wanted.lineage && found.applied >= wanted.applied;
            if is_wanted {
                let transaction = db.transaction()?;
                for table in ["record", "tally", "state"] {
                    transaction
                        .execute_batch(&format!("DELETE FROM main.{table}; INSERT INTO main.{table} SELECT * FROM copy.{table}"))?;
                }
                transaction.execute("UPDATE main.state SET checkpoint = ?1", [signed(wanted.checkpoint)])?;
                transaction.commit()?;
            }
            Ok(is_wanted)
        };
        let replaced = replace();
        db.execute("DETACH copy", []).map_err(failed)?;
        if !replaced.map_err(failed)? {
            return Err(io::Error::other("the other node's copy of the records is too old"));
        }
        scrub(&db);
        self.announce_all(&db)
    }
}
