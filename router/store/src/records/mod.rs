//! The record store of one node: its tenants' records in SQLite, changed by atomic, conditional [`Batch`]es.
//!
//! [`RecordDb`] applies batches in the order in which it is given them, and its state depends on nothing else. A cluster orders them by
//! Raft (`tidegate_cluster`); a single node applies them as they come. Bodies and keys are opaque here: whoever writes personal data
//! encrypts it first, and finds it by keyed hashes.

mod apply;
mod copy;
mod database;
mod log_key;
mod responses;
mod selection;
#[cfg(test)]
mod tests;
mod watermark;

pub use copy::{Imported, copy_record_file};
pub use database::{Cursor, Position, RecordDb};
pub use log_key::Command;
pub use responses::{BodyKey, ResponseKey};
pub use selection::{Selection, copy_selected};

use serde::{Deserialize, Serialize};
use tidegate_model::TenantId;

/// The database's file in the directory of documents.
pub const RECORD_FILE: &str = "records.sqlite";
/// The directory of a cluster's log of batches, beside that file.
pub const RECORD_LOG: &str = "log";
/// A revision is the time of its write in these parts of a millisecond, or one more than the last.
pub const REVISIONS_PER_MS: u64 = 1_000;
/// The kind of the store's own rows: receipts, fences, locks and parts of long batches. They belong to no tenant.
const OWN: u8 = 0;
const NO_TENANT: TenantId = TenantId(0);

/// A record, or its removal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// A number from the table of kinds.
    pub kind: u8,
    /// Unique within its tenant and kind.
    #[serde(with = "serde_bytes")]
    pub key: Vec<u8>,
    /// It changes with every write. A write with 0 gets its batch's.
    pub revision: u64,
    /// Its place in [`RecordDb::by_rank`].
    pub rank: Option<i64>,
    /// A batch after this time removes it.
    pub expires_ms: Option<u64>,
    /// None if it is removed.
    #[serde(with = "serde_bytes")]
    pub body: Option<Vec<u8>>,
}

impl Row {
    /// A row to write, or without a body to remove.
    pub fn new(kind: u8, key: impl Into<Vec<u8>>, body: Option<Vec<u8>>) -> Self {
        Self { kind, key: key.into(), body, ..Self::default() }
    }
}

/// One step of a batch. It is stored in the log, so new ones go last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The batch fails unless a record has this revision, or with 0 is absent.
    Require {
        /// Its kind.
        kind: u8,
        /// Its key.
        key: Vec<u8>,
        /// The revision that was read.
        revision: u64,
    },
    /// Writes or removes a record.
    Write(Row),
    /// The batch fails if its writes so far have taken a kind past so many records.
    Limit {
        /// The kind.
        kind: u8,
        /// The most.
        count: u64,
    },
    /// The batch fails if one with a higher term has raised this fence within a day. It keeps out a writer who was replaced and does not know.
    Fence {
        /// Which fence.
        name: String,
        /// The writer's term.
        term: u64,
    },
    /// Removes some of the tenant's records without a trace. Repeat it while [`RecordDb::has_tenant`].
    Clear,
    /// Keeps a part of a long batch for [`Self::Join`].
    Part {
        /// That batch's id.
        batch: u128,
        /// Counts from 0.
        number: u32,
        /// Of its encoding.
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
    },
    /// Runs the steps that the parts with this batch's id hold.
    Join {
        /// How many there are.
        parts: u32,
    },
    /// The batch fails while another holder has this lock. A time in the past releases it.
    Lock {
        /// Which lock.
        name: String,
        /// Who takes it.
        holder: u128,
        /// When it ends by itself.
        until_ms: u64,
    },
    /// Leaves no earlier version of any record in the files. A removal does so too.
    Scrub,
}

/// Changes to one tenant's records, of which all are made or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// A second batch with this id changes nothing, and has the first one's outcome.
    pub id: u128,
    /// Whose records.
    pub tenant: TenantId,
    /// The writer's wall clock.
    pub at_ms: u64,
    /// In order.
    pub steps: Vec<Step>,
    /// What a repetition within a day is told. Without one, the id is remembered only for as long as its writer may retry.
    #[serde(with = "serde_bytes")]
    pub answer: Vec<u8>,
}

impl Batch {
    /// A batch with a random id.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn new(tenant: TenantId, at_ms: u64, steps: Vec<Step>) -> std::io::Result<Self> {
        Ok(Self { id: u128::from_le_bytes(random()?), tenant, at_ms, steps, answer: Vec::new() })
    }
}

/// What became of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its records have this revision.
    Done(u64),
    /// A requirement, a fence or a lock failed it.
    Conflict,
    /// A limit of so many records failed it.
    Full(u64),
}

fn random<const N: usize>() -> std::io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(std::io::Error::other)?;
    Ok(bytes)
}
