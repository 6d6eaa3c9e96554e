//! What the pipeline and the transcript index both need: reading the log, and encryption.

mod past;
mod seal;

pub use past::*;
pub use seal::Sealer;

use tidegate_journal::Scrub;
use tidegate_model::Seq;

/// Why a log takes nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// The disk is full. Nothing of the batch is acknowledged; make room and restart the node.
    #[error("the disk is full ({what}); nothing more is acknowledged: free disk space and restart the node")]
    DiskFull {
        /// What the disk said.
        what: String,
    },
    /// A write or a sync failed. Whether the batch survives a stop is unknown, so it is not acknowledged.
    #[error("the log cannot be written ({what}); nothing more is acknowledged: check the disk and restart the node")]
    Failed {
        /// What the disk said.
        what: String,
    },
    /// Not the leader.
    #[error("this node does not lead the cell")]
    NotLeader,
    /// An entry that the log cannot hold.
    #[error("entry {seq:?} has {bytes} bytes; the log holds at most {limit}")]
    TooLong {
        /// Which.
        seq: Seq,
        /// Its length.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// The position is not kept (any more).
    #[error("position {position:#x} is not in the log (purged, or never written)")]
    NotKept {
        /// Which.
        position: u64,
    },
    /// It was written before this replica was given its state by another one, whose log has it.
    #[error("it is only in the logs of other nodes")]
    Elsewhere,
    /// What stands at the position is damaged; it is never returned.
    #[error("position {position:#x} of the log is damaged: {what}")]
    Damaged {
        /// Which.
        position: u64,
        /// What was found.
        what: String,
    },
}

/// Reads entries back and keeps the log's house.
pub trait LogFiles: Send + Sync + 'static {
    /// What stands before `place` (one that a snapshot names as where the log goes on) is no longer needed for a restart: it may
    /// be forgotten, as the log's retention says.
    ///
    /// # Errors
    /// [`LogError`]; nothing is lost by it and it can be asked for again.
    fn release(&self, place: u64) -> Result<(), LogError>;

    /// The oldest position that is still kept.
    fn oldest(&self) -> u64;

    /// A position that no entry so far is behind.
    fn newest(&self) -> u64;

    /// Everything committed behind a place that [`Old::resume`](Old::resume) or a batch named; 0 for whatever is kept.
    ///
    /// # Errors
    /// [`PastError`].
    fn past(&self, place: u64) -> Result<Box<dyn Past + '_>, PastError>;

    /// Makes ready what the next appends will need (room, spare segments). Called now and then by a thread that may wait.
    ///
    /// # Errors
    /// [`LogError`]; the proposer will meet the same one.
    fn prepare(&self) -> Result<(), LogError>;

    /// A scrubber of what is kept; none where nothing lies on a disk.
    fn scrub(&self) -> Option<Box<dyn Scrub>> {
        None
    }

    /// The entry at a position that the log gave.
    ///
    /// # Errors
    /// [`LogError::NotKept`], [`LogError::Damaged`] or [`LogError::Failed`]; never a wrong entry.
    fn read(&self, position: u64) -> Result<Vec<u8>, LogError>;
}
