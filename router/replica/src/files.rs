//! Reading single parts back by their place, long after they were given out.
//!
//! What a feed gives carries its place on this node's disk; an index built from the log (a transcript, say) keeps the place and asks
//! for the bytes when somebody wants to read them. How long they are kept says [`Retain`](crate::Retain). Places are this node's own:
//! another replica keeps the same part elsewhere, and a replica that was given a snapshot does not have what the snapshot stands for.

use crate::log::archive::Archive;
use std::sync::Arc;

/// Where a part stands on this node's disk. Grows with the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Place(pub u64);

/// Why a part was not read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FilesError {
    /// It is not kept (any more), or nothing of the owner's stands there.
    #[error("position {:#x} is not retained (purged, or never written)", place.0)]
    NotKept {
        /// Which.
        place: Place,
    },
    /// What stands there does not check; it is never returned.
    #[error("position {:#x} is damaged: {what}", place.0)]
    Damaged {
        /// Which.
        place: Place,
        /// What was found.
        what: String,
    },
    /// The disk failed.
    #[error("the disk failed: {what}")]
    Failed {
        /// What it said.
        what: String,
    },
}

/// A node's log as files, for any thread that may wait for a disk.
#[derive(Clone)]
pub struct Files(pub(crate) Arc<dyn Archive>);

impl Files {
    /// A part's bytes, as they were proposed.
    ///
    /// # Errors
    /// [`FilesError`]; never other bytes.
    pub fn read(&self, place: Place) -> Result<Vec<u8>, FilesError> {
        self.0.part(place)
    }

    /// The oldest place that is kept.
    #[must_use]
    pub fn oldest(&self) -> Place {
        self.0.oldest()
    }

    /// A place that nothing durable so far stands behind.
    #[must_use]
    pub fn newest(&self) -> Place {
        self.0.newest()
    }

    /// A scrubber of the node's whole log.
    #[must_use]
    pub fn scrub(&self) -> Box<dyn tidegate_journal::Scrub> {
        self.0.scrub()
    }
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files").field("oldest", &self.oldest()).finish()
    }
}
