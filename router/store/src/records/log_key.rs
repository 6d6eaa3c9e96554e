//! Encrypts batches for a cluster's log, so that the log does not outlive what it wrote.
//!
//! The key is in the database and nowhere else. A removal replaces it by its own hash, and so does any batch a minute after the last
//! change of key. Entries before that can then be read on no node, however long their files stay.

use super::database::{RecordDb, signed, unsigned};
use super::{Batch, random};
use rusqlite::{Connection, params};
use serde::{Deserialize, Serialize};
use std::io;
use tidegate_cipher::{Secret, TAG};

const ROTATE_MS: u64 = 60_000;

/// An entry of the log.
#[derive(Serialize, Deserialize)]
pub struct Command {
    /// That of its batch.
    pub id: u128,
    nonce: [u8; 12],
    tag: [u8; TAG],
    #[serde(with = "serde_bytes")]
    text: Vec<u8>,
}

impl Command {
    /// None under any other key than its own.
    pub(super) fn open(&self, key: &[u8; 32]) -> io::Result<Option<Batch>> {
        let mut text = self.text.clone();
        if !Secret(*key).unlock(self.nonce, &[], &mut text, self.tag) {
            return Ok(None);
        }
        postcard::from_bytes(&text)
            .map_err(|_| io::Error::other("a change of records is of a newer release; upgrade this node"))
            .map(Some)
    }
}

pub(super) fn current(db: &Connection) -> rusqlite::Result<[u8; 32]> {
    db.prepare_cached("SELECT log_key FROM state")?.query_row([], |row| row.get(0))
}

/// Replaces the key if that is due, and returns whether it did.
pub(super) fn rotate(db: &Connection, at_ms: u64, has_removed: bool) -> rusqlite::Result<bool> {
    let rotated_ms = db.prepare_cached("SELECT rotated_ms FROM state")?.query_row([], |row| unsigned(row, 0))?;
    if !has_removed && at_ms.abs_diff(rotated_ms) < ROTATE_MS {
        return Ok(false);
    }
    let next = blake3::derive_key("tidegate record log 1", &current(db)?);
    db.prepare_cached("UPDATE state SET log_key = ?1, rotated_ms = ?2")?.execute(params![next, signed(at_ms)]).map(|_| true)
}

impl RecordDb {
    /// A batch as an entry of the log.
    ///
    /// # Errors
    /// Of the disk.
    pub fn command(&self, batch: &Batch) -> io::Result<Command> {
        let nonce = random()?;
        let mut text = postcard::to_vec(batch).map_err(io::Error::other)?;
        let tag = Secret(self.read(current)?).lock(nonce, &[], &mut text);
        Ok(Command { id: batch.id, nonce, tag, text })
    }
}
