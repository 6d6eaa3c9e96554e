//! What owns a replica in the rig: a machine that writes down every record, and keeps snapshots on the node's own disk.
//!
//! It does what a cell does, and decides nothing: it pulls the feed, notes each part's number and a hash of its bytes, makes a snapshot now
//! and then, loads one when the feed says so, and has its replica begin anew when it has lost its own. Whoever proposed here is told what
//! became of it, by the words of the feed alone: committed, or never to come.

use crate::runtime::Rig;
use crate::trace::Trace;
use openraft_rt::AsyncRuntime;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tidegate_journal::{Disk, Position, SnapshotError, SnapshotId, SnapshotStore, SnapshotWriter};
use tidegate_model::{NodeId, Term};
use tidegate_replica::{Event, FeedError, Group, Index, Record, Snapshot, SnapshotSink, Snapshots};

/// One part as a replica saw it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seen {
    /// The operation's number, which its bytes begin with.
    pub operation: u64,
    /// A hash of its bytes.
    pub hash: u64,
}

/// What became of a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// Its record came by the feed.
    Committed,
    /// A later term began without it.
    Never,
    /// The replica ended first, or a snapshot stands for where its record would have been.
    Unknown,
}

/// A replica's machine; clones are the same.
#[derive(Clone)]
pub struct Owner {
    inner: Arc<Mutex<Inner>>,
    store: Arc<dyn Store>,
    node: NodeId,
    trace: Trace,
    every: u64,
    /// Planted: snapshots are said to hold more than they do.
    claims: bool,
}

#[derive(Default)]
struct Inner {
    /// Everything applied, in order.
    seen: Vec<Seen>,
    /// The place of the newest event.
    at: Index,
    term: Term,
    /// The number of the newest record in its term.
    number: u64,
    /// Proposals of this node that nobody knows the end of yet, by term and number.
    waiting: BTreeMap<(u64, u64), Waiting>,
    since_snapshot: u64,
    newest: Option<Kept>,
    older: Index,
    faults: Vec<String>,
    installed: u64,
}

type Waiting = Box<dyn FnOnce(Fate) + Send>;

#[derive(Clone)]
struct Kept {
    snapshot: Snapshot,
    bytes: Arc<Vec<u8>>,
}

/// Snapshots on a disk of whatever kind.
trait Store: Send + Sync + 'static {
    fn load(&self) -> io::Result<Option<(u64, Vec<u8>)>>;
    fn save(&self, index: u64, bytes: &[u8]) -> io::Result<()>;
    fn begin(&self, index: u64) -> io::Result<Box<dyn SnapshotSink>>;
}

const NAME: &str = "rig";

struct OnDisk<D: Disk>(SnapshotStore<D>);

struct Sink<D: Disk>(SnapshotWriter<D>);

fn failed(error: SnapshotError) -> io::Error {
    io::Error::other(error.to_string())
}

impl<D: Disk> OnDisk<D> {
    /// Damaged ones go, so that the next may have their place.
    fn begin_writer(&self, index: u64) -> io::Result<SnapshotWriter<D>> {
        for id in self.0.list().map_err(failed)? {
            if id.sequence >= index {
                self.0.remove(&id).map_err(failed)?;
            }
        }
        self.0.begin(SnapshotId { name: NAME.into(), sequence: index }, Position::START).map_err(failed)
    }
}

impl<D: Disk> Store for OnDisk<D> {
    fn load(&self) -> io::Result<Option<(u64, Vec<u8>)>> {
        let latest = self.0.latest(NAME).map_err(failed)?;
        Ok(latest.snapshot.map(|(info, bytes)| (info.id.sequence, bytes)))
    }

    fn save(&self, index: u64, bytes: &[u8]) -> io::Result<()> {
        let mut writer = self.begin_writer(index)?;
        writer.write(bytes).map_err(failed)?;
        writer.finish().map(drop).map_err(failed)
    }

    fn begin(&self, index: u64) -> io::Result<Box<dyn SnapshotSink>> {
        Ok(Box::new(Sink(self.begin_writer(index)?)))
    }
}

impl<D: Disk> SnapshotSink for Sink<D> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write(bytes).map_err(failed)
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        self.0.finish().map(drop).map_err(failed)
    }
}

impl Owner {
    /// The machine of a node as its disk has it. A snapshot is made every so many records.
    ///
    /// # Errors
    /// The disk's failures.
    pub fn open<D: Disk>(disk: D, node: NodeId, trace: Trace, every: u64, claims: bool) -> io::Result<Self> {
        let store: Arc<dyn Store> = Arc::new(OnDisk(SnapshotStore::new(disk)));
        let owner = Self { inner: Arc::default(), store, node, trace, every, claims };
        owner.load()?;
        Ok(owner)
    }

    /// Takes the state of the newest snapshot.
    fn load(&self) -> io::Result<()> {
        let found = self.store.load()?;
        let mut inner = self.lock();
        let Some((index, bytes)) = found else { return Ok(()) };
        let state = decode(&bytes).ok_or_else(|| io::Error::other("a snapshot that is none"))?;
        (inner.term, inner.number, inner.seen) = state;
        inner.at = Index(index);
        inner.since_snapshot = 0;
        let snapshot = Snapshot { index: Index(index), bytes: bytes.len() as u64 };
        inner.newest = Some(Kept { snapshot, bytes: Arc::new(bytes) });
        Ok(())
    }

    /// Follows the log until the replica ends.
    pub async fn follow(self, group: Group) {
        let mut feed = match group.feed(self.at()) {
            Ok(feed) => feed,
            Err(_) => return,
        };
        loop {
            match feed.next().await {
                Ok(Event::Record(record)) => self.record(&group, &record),
                Ok(Event::Term { index, term, leader }) => self.term(index, term, leader),
                Ok(Event::Snapshot(snapshot)) => {
                    if let Err(error) = self.load() {
                        self.fault(format!("the snapshot at {} does not load: {error}", snapshot.index));
                    }
                    self.lock().installed += 1;
                    // What was proposed here may stand in it, and no feed will say so.
                    self.doubt();
                    self.trace.say(self.node, || format!("loads the snapshot at {}", snapshot.index));
                }
                Err(FeedError::Ended { .. }) => return self.doubt(),
                Err(error @ (FeedError::NoSnapshot { .. } | FeedError::Damaged { .. })) => {
                    self.trace.say(self.node, || format!("begins anew: {error}"));
                    group.renew(error.to_string()).await;
                    let seen = group.status().change;
                    group.changed(seen).await;
                }
                Err(error) => return self.fault(error.to_string()),
            }
        }
    }

    fn record(&self, group: &Group, record: &Record) {
        let mut inner = self.lock();
        let Inner { at, term, number, .. } = &*inner;
        if record.index <= *at {
            let what = format!("record {} after {at}", record.index);
            inner.faults.push(what);
        } else if record.term != *term || record.number != number + 1 {
            let what =
                format!("record {} has number {} of {:?} after {number} of {term:?}", record.index, record.number, record.term);
            inner.faults.push(what);
        }
        (inner.at, inner.term, inner.number) = (record.index, record.term, record.number);
        inner.seen.extend(record.parts.iter().map(|part| seen(&part.bytes)));
        inner.since_snapshot += 1;
        let due = inner.since_snapshot >= self.every;
        let waiting = if record.leader == self.node { inner.waiting.remove(&(record.term.0, record.number)) } else { None };
        drop(inner);
        if let Some(tell) = waiting {
            tell(Fate::Committed);
        }
        if due {
            self.snapshot(group);
        }
    }

    fn term(&self, index: Index, term: Term, leader: NodeId) {
        let mut inner = self.lock();
        if index <= inner.at || term <= inner.term {
            let what = format!("term {term:?} at {index} after {:?} at {}", inner.term, inner.at);
            inner.faults.push(what);
        }
        (inner.at, inner.term, inner.number) = (index, term, 0);
        let later = inner.waiting.split_off(&(term.0, 0));
        let settled = std::mem::replace(&mut inner.waiting, later);
        drop(inner);
        settled.into_values().for_each(|tell| tell(Fate::Never));
        self.trace.say(self.node, || format!("follows {leader} in term {}", term.0));
    }

    fn snapshot(&self, group: &Group) {
        let (index, bytes) = {
            let inner = self.lock();
            let held = inner.seen.len() - if self.claims { inner.seen.len().min(3) } else { 0 };
            (inner.at, encode(inner.term, inner.number, &inner.seen[..held]))
        };
        match self.store.save(index.0, &bytes) {
            Ok(()) => {
                let snapshot = Snapshot { index, bytes: bytes.len() as u64 };
                let mut inner = self.lock();
                inner.since_snapshot = 0;
                inner.older = inner.newest.as_ref().map_or(Index(0), |kept| kept.snapshot.index);
                inner.newest = Some(Kept { snapshot, bytes: Arc::new(bytes) });
                drop(inner);
                group.compact();
            }
            // The log is kept then.
            Err(error) => self.trace.say(self.node, || format!("makes no snapshot: {error}")),
        }
    }

    /// Nobody here will hear what became of the proposals that are out.
    pub fn doubt(&self) {
        let waiting = std::mem::take(&mut self.lock().waiting);
        waiting.into_values().for_each(|tell| tell(Fate::Unknown));
    }

    fn fault(&self, what: String) {
        self.lock().faults.push(what);
    }

    /// Proposes an operation here, and tells what became of it. `None` when this node does not lead, or is busy.
    pub fn propose(&self, group: &Group, operations: Vec<Vec<u8>>, tell: impl FnOnce(Fate) + Send + 'static) -> Option<u64> {
        let status = group.status();
        let mut inner = self.lock();
        let number = group.propose(status.term, operations).ok()?;
        inner.waiting.insert((status.term.0, number), Box::new(tell));
        Some(number)
    }

    /// The place of the newest event.
    #[must_use]
    pub fn at(&self) -> Index {
        self.lock().at
    }

    /// Everything applied, in order.
    #[must_use]
    pub fn seen(&self) -> Vec<Seen> {
        self.lock().seen.clone()
    }

    /// What the feed should not have given.
    #[must_use]
    pub fn faults(&self) -> Vec<String> {
        self.lock().faults.clone()
    }

    /// Snapshots loaded from a leader.
    #[must_use]
    pub fn installed(&self) -> u64 {
        self.lock().installed
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Snapshots for Owner {
    fn newest(&self) -> io::Result<Option<Snapshot>> {
        Ok(self.lock().newest.as_ref().map(|kept| kept.snapshot))
    }

    fn unneeded(&self) -> Index {
        self.lock().older
    }

    fn read(&self, snapshot: &Snapshot, offset: u64, bytes: usize) -> io::Result<Vec<u8>> {
        let inner = self.lock();
        let kept = inner.newest.as_ref().filter(|kept| kept.snapshot == *snapshot);
        let kept = kept.ok_or(io::ErrorKind::NotFound)?;
        let from = (offset as usize).min(kept.bytes.len());
        Ok(kept.bytes[from..(from + bytes).min(kept.bytes.len())].to_vec())
    }

    fn receive(&self, snapshot: &Snapshot) -> io::Result<Box<dyn SnapshotSink>> {
        let sink = self.store.begin(snapshot.index.0)?;
        Ok(Box::new(Receiving { sink, bytes: Vec::new(), snapshot: *snapshot, owner: self.clone() }))
    }
}

/// A snapshot on its way in: on the disk, and then among the owner's.
struct Receiving {
    sink: Box<dyn SnapshotSink>,
    bytes: Vec<u8>,
    snapshot: Snapshot,
    owner: Owner,
}

impl SnapshotSink for Receiving {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.extend_from_slice(bytes);
        self.sink.write(bytes)
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        let Self { sink, bytes, snapshot, owner } = *self;
        sink.finish()?;
        owner.lock().newest = Some(Kept { snapshot, bytes: Arc::new(bytes) });
        Ok(())
    }
}

/// The bytes of an operation: its number, and what follows from it.
#[must_use]
pub fn operation(number: u64) -> Vec<u8> {
    let mut random = tidegate_journal::rng::SplitMix64::new(number);
    let mut bytes = vec![0; 8 + random.below(180) as usize];
    random.fill(&mut bytes[8..]);
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    bytes
}

/// What a replica notes of an operation.
#[must_use]
pub fn seen(bytes: &[u8]) -> Seen {
    let mut number = [0; 8];
    let known = bytes.len().min(8);
    number[..known].copy_from_slice(&bytes[..known]);
    // FNV-1a: any changed byte changes it.
    let fold = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    Seen { operation: u64::from_le_bytes(number), hash: bytes.iter().fold(0xcbf2_9ce4_8422_2325, fold) }
}

fn encode(term: Term, number: u64, seen: &[Seen]) -> Vec<u8> {
    let words = [term.0, number].into_iter().chain(seen.iter().flat_map(|seen| [seen.operation, seen.hash]));
    words.flat_map(u64::to_le_bytes).collect()
}

fn decode(bytes: &[u8]) -> Option<(Term, u64, Vec<Seen>)> {
    let words: Vec<u64> = bytes.as_chunks::<8>().0.iter().copied().map(u64::from_le_bytes).collect();
    let [term, number, seen @ ..] = &words[..] else { return None };
    let seen = seen.as_chunks::<2>().0.iter().map(|pair| Seen { operation: pair[0], hash: pair[1] });
    Some((Term(*term), *number, seen.collect()))
}

/// Waits until something holds, asked every few milliseconds of virtual time; false when it did not in time.
pub async fn until(limit: std::time::Duration, mut holds: impl FnMut() -> bool) -> bool {
    let step = std::time::Duration::from_millis(5);
    let mut left = limit.as_millis() / step.as_millis();
    while left > 0 {
        if holds() {
            return true;
        }
        Rig::sleep(step).await;
        left -= 1;
    }
    holds()
}
