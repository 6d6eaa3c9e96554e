//! The cell's snapshots as the replicated log knows them: where its records begin to be needed, and what a peer is sent instead.
//!
//! They are the keeper's own files (`cell::keeper`). One that comes from a peer is written among them and says itself at which entry it
//! stands; the feed then has the cell load it. It refuses to know what a state holds.

use parking_lot::Mutex;
use std::io;
use tidegate_cell::cell::{SNAPSHOT_HEAD_BYTES, SNAPSHOT_NAME, snapshot_place};
use tidegate_journal::{Disk, Position, SnapshotError, SnapshotId, SnapshotReader, SnapshotStore, SnapshotWriter};
use tidegate_replica::{Index, Snapshot, SnapshotSink, Snapshots};

/// See the module head.
pub(super) struct Shelf<D: Disk> {
    store: SnapshotStore<D>,
    inner: Mutex<Inner<D>>,
}

/// Snapshots that are kept open for peers, those that gave up included.
const LOANS_MAX: usize = 4;

struct Inner<D: Disk> {
    /// The newest one that was read to its end, and what it is.
    sound: Option<(SnapshotId, Snapshot)>,
    /// Those that peers are being sent, the one that was read longest ago first.
    loans: Vec<Loan<D>>,
}

/// A snapshot on its way out.
struct Loan<D: Disk> {
    of: Snapshot,
    reader: SnapshotReader<D>,
    /// Where its peer stands, and what was read beyond.
    offset: u64,
    ahead: Vec<u8>,
}

impl<D: Disk> Loan<D> {
    /// The next bytes; fewer only at the end.
    fn take(&mut self, bytes: usize) -> Result<Vec<u8>, SnapshotError> {
        while self.ahead.len() < bytes
            && let Some(block) = self.reader.next_block()?
        {
            self.ahead.extend_from_slice(block);
        }
        let rest = self.ahead.split_off(bytes.min(self.ahead.len()));
        self.offset += self.ahead.len() as u64;
        Ok(std::mem::replace(&mut self.ahead, rest))
    }
}

fn failed(error: &SnapshotError) -> io::Error {
    io::Error::other(tidegate_cell::cell::chain(error))
}

impl<D: Disk> Shelf<D> {
    pub fn new(disk: D) -> Self {
        Self { store: SnapshotStore::new(disk), inner: Mutex::new(Inner { sound: None, loans: Vec::new() }) }
    }

    /// The cell's own, newest first.
    fn ours(&self) -> io::Result<Vec<SnapshotId>> {
        let all = self.store.list().map_err(|error| failed(&error))?;
        Ok(all.into_iter().filter(|id| id.name == SNAPSHOT_NAME).collect())
    }

    /// Opens a snapshot for a peer that has its bytes up to `offset`.
    fn lend(&self, of: &Snapshot, offset: u64) -> io::Result<Loan<D>> {
        let open = |id: &SnapshotId| self.store.read(id).ok().filter(|reader| reader.info().position.to_bits() == of.index.0);
        let reader = self.ours()?.iter().find_map(open).ok_or(io::ErrorKind::NotFound)?;
        let mut loan = Loan { of: *of, reader, offset: 0, ahead: Vec::new() };
        while !loan.take((offset - loan.offset).min(1 << 20) as usize).map_err(|error| self.spoilt(&error))?.is_empty() {}
        Ok(loan)
    }

    /// What was sound cannot be read: [`Snapshots::newest`] is to look again.
    fn spoilt(&self, error: &SnapshotError) -> io::Error {
        self.inner.lock().sound = None;
        failed(error)
    }

    /// Reads a snapshot to its end; nothing when it does not check.
    fn check(&self, id: &SnapshotId) -> io::Result<Option<Snapshot>> {
        let read = || {
            let mut reader = self.store.read(id)?;
            while reader.next_block()?.is_some() {}
            Ok(reader.info())
        };
        match read() {
            Ok(info) => Ok(Some(Snapshot { index: Index(info.position.to_bits()), bytes: info.bytes })),
            // The keeper may have taken it away meanwhile.
            Err(SnapshotError::Damaged(_) | SnapshotError::Missing { .. }) => Ok(None),
            Err(error) => Err(failed(&error)),
        }
    }
}

impl<D: Disk> Snapshots for Shelf<D> {
    fn newest(&self) -> io::Result<Option<Snapshot>> {
        for id in self.ours()? {
            if let Some((_, sound)) = self.inner.lock().sound.as_ref().filter(|(known, _)| *known == id) {
                return Ok(Some(*sound));
            }
            if let Some(sound) = self.check(&id)? {
                // A loan that its peer gave up would keep a removed file's room. Those that go on open theirs again.
                *self.inner.lock() = Inner { sound: Some((id, sound)), loans: Vec::new() };
                return Ok(Some(sound));
            }
        }
        Ok(None)
    }

    fn unneeded(&self) -> Index {
        // What cannot be read is needed.
        Index(self.store.purge_floor().map_or(0, Position::to_bits))
    }

    fn read(&self, snapshot: &Snapshot, offset: u64, bytes: usize) -> io::Result<Vec<u8>> {
        let begun = {
            let loans = &mut self.inner.lock().loans;
            loans.iter().rposition(|loan| (&loan.of, loan.offset) == (snapshot, offset)).map(|at| loans.remove(at))
        };
        let mut loan = begun.map_or_else(|| self.lend(snapshot, offset), Ok)?;
        let piece = loan.take(bytes).map_err(|error| self.spoilt(&error))?;
        if loan.offset < snapshot.bytes {
            let loans = &mut self.inner.lock().loans;
            loans.drain(..loans.len().saturating_sub(LOANS_MAX - 1));
            loans.push(loan);
        }
        Ok(piece)
    }

    fn receive(&self, snapshot: &Snapshot) -> io::Result<Box<dyn SnapshotSink>> {
        Ok(Box::new(Incoming { store: self.store.clone(), index: snapshot.index, head: Vec::new(), writer: None }))
    }
}

/// A snapshot on its way in.
struct Incoming<D: Disk> {
    store: SnapshotStore<D>,
    index: Index,
    /// Its first bytes, until they say at which entry it stands.
    head: Vec<u8>,
    writer: Option<SnapshotWriter<D>>,
}

impl<D: Disk> Incoming<D> {
    fn begin(&mut self) -> io::Result<()> {
        let (seq, resume) =
            snapshot_place(&self.head).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error.to_string()))?;
        if resume != self.index.0 {
            let what = format!("the snapshot at {} claims position {resume}", self.index);
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        // It may be one that this node wrote before it lost its log.
        tidegate_cell::cell::set_author(&mut self.head, None);
        let id = SnapshotId { name: SNAPSHOT_NAME.to_owned(), sequence: seq.0 };
        // Whoever is sent one has lost his own log: what stands further on is of that one.
        for old in self.store.list().map_err(|error| failed(&error))? {
            if old.name == id.name && old.sequence >= id.sequence {
                self.store.remove(&old).map_err(|error| failed(&error))?;
            }
        }
        let mut writer = self.store.begin(id, Position::from_bits(self.index.0)).map_err(|error| failed(&error))?.beside_a_log();
        writer.write(&self.head).map_err(|error| failed(&error))?;
        self.head = Vec::new();
        self.writer = Some(writer);
        Ok(())
    }
}

impl<D: Disk> SnapshotSink for Incoming<D> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &mut self.writer {
            Some(writer) => writer.write(bytes).map_err(|error| failed(&error)),
            None => {
                self.head.extend_from_slice(bytes);
                if self.head.len() >= SNAPSHOT_HEAD_BYTES { self.begin() } else { Ok(()) }
            }
        }
    }

    fn finish(mut self: Box<Self>) -> io::Result<()> {
        if self.writer.is_none() {
            self.begin()?;
        }
        let writer = self.writer.take().ok_or(io::ErrorKind::UnexpectedEof)?;
        writer.finish().map(drop).map_err(|error| failed(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::{LOANS_MAX, Position, SNAPSHOT_NAME, Shelf, SnapshotId, Snapshots};
    use tidegate_journal::FaultyDisk;
    use tidegate_journal::rng::SplitMix64;

    #[test]
    fn more_peers_than_loans_are_each_sent_all_bytes_in_pieces_of_their_own() {
        let (shelf, mut random) = (Shelf::new(FaultyDisk::new(1)), SplitMix64::new(1));
        let state: Vec<u8> = (0..2_500_001).map(|_| random.next_u64() as u8).collect();
        shelf.store.write(SnapshotId { name: SNAPSHOT_NAME.to_owned(), sequence: 1 }, Position::from_bits(7), [&state]).unwrap();
        let snapshot = shelf.newest().unwrap().unwrap();
        let mut peers = vec![Vec::new(); LOANS_MAX + 2];
        while peers.iter().any(|peer| peer.len() < state.len()) {
            let at = random.below(peers.len() as u64) as usize;
            let (offset, bytes) = (peers[at].len(), 100_003 * (at + 1));
            let piece = shelf.read(&snapshot, offset as u64, bytes).unwrap();
            assert!(piece == state[offset..state.len().min(offset + bytes)], "peer {at} from {offset}");
            assert!(shelf.inner.lock().loans.len() <= LOANS_MAX);
            peers[at].extend(piece);
        }
        shelf.read(&snapshot, 0, 10).unwrap();
        shelf.store.write(SnapshotId { name: SNAPSHOT_NAME.to_owned(), sequence: 2 }, Position::from_bits(8), [b"new"]).unwrap();
        assert!(shelf.newest().unwrap() != Some(snapshot) && shelf.inner.lock().loans.is_empty(), "nothing is held open for ever");
        assert_eq!(shelf.read(&snapshot, 10, 10).unwrap(), state[10..20]);
    }
}
