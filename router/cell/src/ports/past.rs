//! What is committed, read once more: by a restart, by the keeper for a snapshot, by whoever wants a contact explained.
//!
//! A log gives its [`Past`] from any place that it once named on; the reader passes over what he knows already. What cannot be
//! read is an error with its place, never a quiet end. It refuses to know what an entry says.

use tidegate_journal::{Disk, Hole, Scan, ScanError, ScanStep};
use tidegate_model::Seq;

/// An entry, as it was committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Old<'a> {
    /// Its place in the cell's own counting.
    pub seq: Seq,
    /// The entry.
    pub entry: &'a [u8],
    /// What [`LogFiles::read`](super::LogFiles::read) takes for it.
    pub position: u64,
    /// From here on the log can be read again to see what comes behind this entry; entries before it may come, too.
    pub resume: u64,
}

/// Why a log cannot be read on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PastError {
    /// The disk failed, or segments have gone.
    #[error("the log cannot be read")]
    Scan(#[from] ScanError),
    /// Something that must be there does not check.
    #[error("{0}")]
    Damaged(Hole),
    /// Another log's own reason.
    #[error("{what}")]
    Other {
        /// What it said.
        what: String,
    },
}

/// One step of a reader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Read<'a> {
    /// The next entry.
    Entry(Old<'a>),
    /// Something that is nobody's entry was passed over: go on.
    Other,
    /// Everything that was committed when the reading began was given.
    End,
}

/// Entries in order.
pub trait Past: Send {
    /// The next step.
    ///
    /// # Errors
    /// [`PastError`]; nothing more can be read then.
    fn read(&mut self) -> Result<Read<'_>, PastError>;
}

/// The past of one group of a journal.
pub(crate) struct Scanned<D: Disk> {
    pub scan: Scan<D>,
    pub group: u32,
}

impl<D: Disk> Past for Scanned<D> {
    fn read(&mut self) -> Result<Read<'_>, PastError> {
        Ok(match self.scan.step()? {
            None => Read::End,
            Some(ScanStep::Hole(hole)) => return Err(PastError::Damaged(hole)),
            Some(ScanStep::Entry(entry)) if entry.group != self.group => Read::Other,
            Some(ScanStep::Entry(entry)) => {
                let position = entry.position.to_bits();
                Read::Entry(Old { seq: Seq(entry.index), entry: entry.payload, position, resume: position })
            }
        })
    }
}
