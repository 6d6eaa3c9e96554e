//! Copies a standalone node's log and snapshots into the form of a cluster that has this node alone.
//!
//! Entries keep their bytes and numbers, so events, the history and replays go on unchanged. Only their positions differ, and the
//! snapshots' transcript indexes are rewritten for that.

use crate::FIRST;
use std::collections::BTreeMap;
use std::error::Error;
use tidegate_cell::cell::{SNAPSHOT_NAME, relocate_snapshot, snapshot_time};
use tidegate_journal::{Disk, Journal, Options, Position, ScanStep, SnapshotError, SnapshotId, SnapshotStore, Verify};
use tidegate_model::input::Input;
use tidegate_model::{Term, codec};
use tidegate_replica::{Config, Import};

/// A record of the new log ends after so many entries, or with the one that passes so many bytes.
const RECORD_ENTRIES: usize = 1_024;
const RECORD_BYTES: usize = 256 << 10;
/// A place before the first segment, for an entry that had already expired.
const NOT_KEPT: u64 = 1;

/// Why a part of a standalone node's data was not copied.
pub type GrowthError = Box<dyn Error + Send + Sync>;

/// The new log while it is written.
struct NewLog<D: Disk> {
    import: Import<D>,
    /// The entries of the next record, their old positions and their bytes.
    entries: Vec<Vec<u8>>,
    positions: Vec<u64>,
    bytes: usize,
    /// The new place of each position that a snapshot names, once its entry has been seen.
    places: BTreeMap<u64, u64>,
}

impl<D: Disk> NewLog<D> {
    fn push(&mut self, entry: &[u8], position: u64) -> Result<(), GrowthError> {
        // A record is one batch, whose entries have one time.
        let time = |entry: &[u8]| codec::stamped(entry).map(|(_, at)| at);
        if self.entries.last().is_some_and(|last| time(last) != time(entry)) {
            self.end_record()?;
        }
        self.entries.push(entry.to_vec());
        self.positions.push(position);
        self.bytes += entry.len();
        if self.entries.len() >= RECORD_ENTRIES || self.bytes >= RECORD_BYTES { self.end_record().map(drop) } else { Ok(()) }
    }

    /// Gives the index of the last record.
    fn end_record(&mut self) -> Result<u64, GrowthError> {
        if !self.entries.is_empty() {
            for (position, place) in self.positions.drain(..).zip(self.import.append(&self.entries)?) {
                self.places.entry(position).and_modify(|new| *new = place.0);
            }
            self.entries.clear();
            self.bytes = 0;
        }
        Ok(self.import.last().0)
    }
}

/// Reads the log and snapshots on `from`, and writes them to the empty `to`. Blocking.
///
/// # Errors
/// A disk failed, or the log is damaged.
pub fn replicate_log<D: Disk + Clone>(from: D, to: D, config: &Config) -> Result<(), GrowthError> {
    let (journal, _) = Journal::open(from.clone(), Options { verify: Verify::Tail, ..config.journal.clone() })?;
    let snapshots = intact_snapshots(&SnapshotStore::new(from))?;
    let mut term = Term(0);
    let mut places = BTreeMap::new();
    for bytes in snapshots.values() {
        term = term.max(snapshot_time(bytes)?.0);
        relocate_snapshot(bytes, config.node, 0, &mut |position| *places.entry(position).or_insert(NOT_KEPT))?;
    }
    // The entry before the first that is kept.
    let newest_snapshot = snapshots.keys().next_back().copied().unwrap_or(0);
    let mut last = match journal.scan(Position::START).step()? {
        Some(ScanStep::Entry(first)) => first.index - 1,
        _ => newest_snapshot,
    };
    if last > newest_snapshot {
        return Err("the log starts after the newest snapshot".into());
    }
    let import = Import::begin(to.clone(), config, FIRST, last == 0)?;
    let mut log = NewLog { import, entries: Vec::new(), positions: Vec::new(), bytes: 0, places };
    // The record after which each snapshot was taken.
    let mut resumes = BTreeMap::new();
    let mut scan = journal.scan(Position::START);
    loop {
        if snapshots.contains_key(&last) {
            resumes.insert(last, log.end_record()?);
        }
        let record = match scan.step()? {
            None => break,
            Some(ScanStep::Hole(hole)) => return Err(hole.to_string().into()),
            Some(ScanStep::Entry(record)) => record,
        };
        if record.index != last + 1 {
            return Err(format!("entry {} is missing", last + 1).into());
        }
        if let Input::LeaderStarted { term: started, .. } = codec::decode(record.payload).map_err(|error| error.to_string())?.input
        {
            term = term.max(started);
        }
        last = record.index;
        log.push(record.payload, record.position.to_bits())?;
    }
    if last < newest_snapshot {
        return Err(format!("entry {} is missing", last + 1).into());
    }
    log.end_record()?;
    log.import.finish(term)?;
    let store = SnapshotStore::new(to);
    for (sequence, resume) in resumes {
        let mut place = |position| log.places.get(&position).copied().unwrap_or(NOT_KEPT);
        let bytes = relocate_snapshot(&snapshots[&sequence], config.node, resume, &mut place)?;
        store.write(SnapshotId { name: SNAPSHOT_NAME.to_owned(), sequence }, Position::from_bits(resume), [bytes])?;
    }
    Ok(())
}

/// By their last entry. A start passes over the damaged ones too.
fn intact_snapshots<D: Disk>(store: &SnapshotStore<D>) -> Result<BTreeMap<u64, Vec<u8>>, SnapshotError> {
    let mut snapshots = BTreeMap::new();
    for id in store.list()?.into_iter().filter(|id| id.name == SNAPSHOT_NAME) {
        match store.load(&id) {
            Ok((_, bytes)) => drop(snapshots.insert(id.sequence, bytes)),
            Err(SnapshotError::Damaged(_)) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(snapshots)
}
