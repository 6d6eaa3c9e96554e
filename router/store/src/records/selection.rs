//! Carries some kinds of record from one database into another: the removals that a restored node must not forget.

use super::database::{RecordDb, connect, failed};
use rusqlite::{Connection, params};
use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tidegate_model::TenantId;

const SELECTED: &str = "kind = ?1 AND (?2 IS NULL OR key = ?2) AND body IS NOT NULL";

/// Records of every tenant.
#[derive(Clone, Copy)]
pub struct Selection {
    /// Their kind.
    pub kind: u8,
    /// The only key, if not all.
    pub key: Option<&'static [u8]>,
    /// The kind that they have where they are added.
    pub added_as: u8,
}

fn with_attached<T>(
    db: &mut Connection,
    other: &Path,
    work: impl FnOnce(&Connection) -> rusqlite::Result<T>,
) -> rusqlite::Result<T> {
    db.execute("ATTACH ?1 AS other", [other.to_string_lossy()])?;
    let done = db.transaction().and_then(|transaction| {
        let result = work(&transaction)?;
        transaction.commit().map(|()| result)
    });
    db.execute("DETACH other", [])?;
    done
}

/// Copies records as they are at one time into a file that is absent or empty, while their node may write.
///
/// # Errors
/// Of either disk.
pub fn copy_selected(from: &Path, to: &Path, selections: &[Selection]) -> io::Result<()> {
    std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(to)?;
    let copy = |db: &Connection| {
        db.execute("CREATE TABLE main.record (tenant INTEGER, kind INTEGER, key BLOB, body BLOB, checksum INTEGER)", [])?;
        let sql = format!("INSERT INTO main.record SELECT tenant, kind, key, body, checksum FROM other.record WHERE {SELECTED}");
        selections.iter().try_for_each(|selection| db.execute(&sql, params![selection.kind, selection.key]).map(drop))
    };
    connect(to).and_then(|mut db| with_attached(&mut db, from, copy)).map_err(failed)
}

impl RecordDb {
    /// Adds the records of another database, or of such a copy, that this one lacks. Returns how many, for each selection. It
    /// leaves out the tenants in `except`. It is outside any log, so the node must not be running.
    ///
    /// # Errors
    /// Of either disk; nothing has changed then.
    pub fn add_missing<const N: usize>(
        &self,
        from: &Path,
        selections: &[Selection; N],
        except: &BTreeSet<TenantId>,
    ) -> io::Result<[usize; N]> {
        let except = except.iter().map(|tenant| tenant.0.to_string()).collect::<Vec<_>>().join(",");
        let add = |db: &Connection| {
            db.execute("UPDATE main.state SET revision = revision + 1", [])?;
            let insert = format!(
                "INSERT OR REPLACE INTO main.record SELECT tenant, ?3, key, (SELECT revision FROM main.state), NULL, NULL, body, checksum
                FROM other.record AS theirs WHERE {SELECTED} AND tenant NOT IN ({except}) AND NOT EXISTS (SELECT 1 FROM main.record AS own
                    WHERE own.tenant = theirs.tenant AND own.kind IN (?1, ?3) AND own.key = theirs.key AND own.body IS NOT NULL)"
            );
            let count = "INSERT OR REPLACE INTO main.tally SELECT tenant, kind, count(body) FROM main.record WHERE kind = ?1 GROUP BY tenant";
            let mut added = [0; N];
            for (selection, added) in selections.iter().zip(&mut added) {
                *added = db.execute(&insert, params![selection.kind, selection.key, selection.added_as])?;
                db.execute(count, [selection.added_as])?;
            }
            Ok(added)
        };
        let mut db = self.writer.lock();
        let added = with_attached(&mut db, from, add).map_err(failed)?;
        self.reload(&db).map(|_| added).map_err(failed)
    }
}
