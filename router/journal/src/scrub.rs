//! The scrubber: reads every durable byte again, a little at a time, and names what does not check.
//!
//! Damage that nobody reads is found only when it is needed; a scrubber finds it while a peer still has the record. Give
//! [`Scrub::step`] a budget of bytes as often as the disk can spare; when a round ends it begins again.
//! It repairs nothing and keeps no time.

use crate::disk::Disk;
use crate::journal::Journal;
use crate::reader::{ScanError, ScanStep};
use crate::report::Hole;
use crate::segment::Position;
use crate::snapshot::{DamagedSnapshot, SnapshotError, SnapshotId, SnapshotReader, SnapshotStore};

/// What a step found.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ScrubReport {
    /// Bytes gone over.
    pub bytes: u64,
    /// Damage in the log.
    pub holes: Vec<Hole>,
    /// Damaged snapshots.
    pub snapshots: Vec<DamagedSnapshot>,
    /// Whether a round over everything ended with this step.
    pub round_ended: bool,
}

/// A scrubber at its place: of a log ([`Journal::scrub`]) or of snapshots ([`SnapshotStore::scrub`]).
pub trait Scrub: Send {
    /// Reads on for about `budget_bytes` (at least one frame or block).
    ///
    /// # Errors
    /// The disk's failures; the next step tries the same place again. What is purged or replaced meanwhile is no error.
    fn step(&mut self, budget_bytes: u64) -> Result<ScrubReport, SnapshotError>;
}

pub(crate) struct OfLog<D: Disk> {
    pub journal: Journal<D>,
    pub at: Position,
}

pub(crate) struct OfSnapshots<D: Disk> {
    pub store: SnapshotStore<D>,
    /// What is left of a round that has begun.
    pub todo: Option<Vec<SnapshotId>>,
    pub open: Option<SnapshotReader<D>>,
}

impl<D: Disk> Scrub for OfLog<D> {
    fn step(&mut self, budget_bytes: u64) -> Result<ScrubReport, SnapshotError> {
        let mut report = ScrubReport::default();
        let mut scan = self.journal.scan(self.at);
        self.at = loop {
            match scan.step() {
                Ok(Some(ScanStep::Entry(_))) => {}
                Ok(Some(ScanStep::Hole(hole))) => report.holes.push(hole),
                Ok(None) => {
                    report.round_ended = true;
                    break Position::START;
                }
                Err(ScanError::Purged { .. }) => break Position::START,
                Err(ScanError::Disk(fault)) => return Err(fault.into()),
            }
            if scan.bytes_read() >= budget_bytes {
                break scan.position();
            }
        };
        report.bytes = scan.bytes_read();
        Ok(report)
    }
}

impl<D: Disk> Scrub for OfSnapshots<D> {
    fn step(&mut self, budget_bytes: u64) -> Result<ScrubReport, SnapshotError> {
        let mut report = ScrubReport::default();
        while report.bytes < budget_bytes.max(1) && !report.round_ended {
            match self.read_on(&mut report) {
                Ok(()) => continue,
                Err(SnapshotError::Damaged(damaged)) => report.snapshots.push(damaged),
                // Replaced by newer ones since the list was made.
                Err(SnapshotError::Missing { .. }) => {}
                Err(error) => return Err(error),
            }
            self.open = None;
        }
        Ok(report)
    }
}

impl<D: Disk> OfSnapshots<D> {
    /// One block, or the way to the next.
    fn read_on(&mut self, report: &mut ScrubReport) -> Result<(), SnapshotError> {
        match (&mut self.open, &mut self.todo) {
            (Some(reader), _) => match reader.next_block()? {
                Some(block) => report.bytes += block.len() as u64,
                None => self.open = None,
            },
            (None, None) => self.todo = Some(self.store.list()?),
            (None, Some(todo)) => match todo.pop() {
                Some(id) => self.open = Some(self.store.read(&id)?),
                None => (self.todo, report.round_ended) = (None, true),
            },
        }
        Ok(())
    }
}
