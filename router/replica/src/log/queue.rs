//! The one way to the disk: what all groups write, in the order in which they said it.
//!
//! Whoever drives the [`Pen`] (a thread live, a task in a simulation) takes everything that came while the last sync ran, appends
//! it, syncs once, and only then tells those who wait. A failure of the disk is final for all of them: the bytes may be lost even
//! if a later sync succeeds. It refuses to know what an entry says, and time.

use super::entry::{Body, Entry, Places};
use super::shard::Shard;
use crate::codec::disk::{self, Head, HeadBody};
use crate::signal::{Signal, lock};
use std::collections::{BTreeMap, VecDeque};
use std::error::Error;
use std::ops::Range;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use tidegate_journal::chain;
use tidegate_journal::{Disk, Record, Writer};

/// Bytes that one turn takes: the journal writes ahead above it, and what waits behind grows old.
const TURN_BYTES: usize = 8 << 20;

/// Told once a write is durable, or why it never will be.
pub type Done = Box<dyn FnOnce(Result<(), Failure>) + Send>;

/// Why nothing more is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure(pub Arc<str>);

/// Something to write for a group.
pub struct Write {
    /// Whose.
    pub shard: Arc<Shard>,
    /// What.
    pub what: What,
    /// Who waits for it.
    pub done: Option<Done>,
}

/// What is written.
pub enum What {
    /// Entries, parts first.
    Entries {
        /// In order.
        entries: Vec<Arc<Entry>>,
        /// Whether they stand there already, further back.
        again: bool,
    },
    /// Anything else.
    Head(Head),
}

impl Write {
    fn bytes(&self) -> usize {
        match &self.what {
            What::Entries { entries, .. } => entries.iter().map(|entry| entry.bytes()).sum(),
            What::Head(_) => 128,
        }
    }
}

/// What waits for the writer.
#[derive(Default)]
pub struct Queue {
    inner: Mutex<Inner>,
    filled: Condvar,
    /// Raised when something came, or the end.
    pub news: Signal,
}

#[derive(Default)]
struct Inner {
    writes: VecDeque<Write>,
    closed: bool,
    failure: Option<Failure>,
}

impl Queue {
    /// Puts a write behind all others. After a failure, or the end, it is answered at once.
    pub fn push(&self, write: Write) {
        let mut inner = lock(&self.inner);
        let refusal = match &inner.failure {
            Some(failure) => Some(failure.clone()),
            None if inner.closed => Some(Failure("the log is closed".into())),
            None => None,
        };
        if let Some(failure) = refusal {
            drop(inner);
            if let Some(done) = write.done {
                done(Err(failure));
            }
            return;
        }
        inner.writes.push_back(write);
        drop(inner);
        self.filled.notify_one();
        self.news.raise();
    }

    /// Nothing more is taken; what is there is still written.
    pub fn close(&self) {
        lock(&self.inner).closed = true;
        self.filled.notify_all();
        self.news.raise();
    }

    /// Why nothing more is written, if so.
    pub fn failure(&self) -> Option<Failure> {
        lock(&self.inner).failure.clone()
    }

    /// Writes that wait.
    pub fn len(&self) -> usize {
        lock(&self.inner).writes.len()
    }

    /// The next turn's writes; empty when there are none now, `None` when none will come any more.
    pub fn take(&self) -> Option<Vec<Write>> {
        take(&mut lock(&self.inner))
    }

    /// As [`Queue::take`], waiting for the first.
    pub fn wait(&self) -> Option<Vec<Write>> {
        let mut inner = lock(&self.inner);
        loop {
            match take(&mut inner) {
                Some(writes) if writes.is_empty() => {
                    inner = self.filled.wait(inner).unwrap_or_else(PoisonError::into_inner);
                }
                taken => return taken,
            }
        }
    }

    /// The disk failed: everybody who waits is told, and whoever comes later.
    fn fail(&self, failure: &Failure) {
        let mut inner = lock(&self.inner);
        inner.failure = Some(failure.clone());
        let writes = std::mem::take(&mut inner.writes);
        drop(inner);
        tell(writes, &Err(failure.clone()));
    }
}

fn take(inner: &mut Inner) -> Option<Vec<Write>> {
    if inner.writes.is_empty() && inner.closed {
        return None;
    }
    let mut taken = Vec::new();
    let mut bytes = 0;
    while bytes < TURN_BYTES
        && let Some(write) = inner.writes.pop_front()
    {
        bytes += write.bytes();
        taken.push(write);
    }
    Some(taken)
}

fn tell(writes: impl IntoIterator<Item = Write>, result: &Result<(), Failure>) {
    for done in writes.into_iter().filter_map(|write| write.done) {
        done(result.clone());
    }
}

/// The journal's writer with what it must count.
pub struct Pen<D: Disk> {
    writer: Writer<D>,
    queue: Arc<Queue>,
    /// The next index of each of the journal's groups.
    next: BTreeMap<u32, u64>,
    heads: Vec<u8>,
}

/// A record whose head's bytes stand in [`Pen::heads`].
enum Payload<'a> {
    Head(Range<usize>),
    Part(&'a [u8]),
}

impl<D: Disk> Pen<D> {
    /// `next` is what replay found.
    pub fn new(writer: Writer<D>, queue: Arc<Queue>, next: BTreeMap<u32, u64>) -> Self {
        Self { writer, queue, next, heads: Vec::new() }
    }

    /// Bytes of a turn, for those who simulate how long a disk takes.
    pub fn bytes(writes: &[Write]) -> usize {
        writes.iter().map(Write::bytes).sum()
    }

    /// Appends and syncs what one turn brought, then tells who waits. False when the disk failed: then nothing is written ever again.
    pub fn turn(&mut self, writes: Vec<Write>) -> bool {
        if writes.is_empty() {
            return true;
        }
        let places = match self.write(&writes) {
            Ok(places) => places,
            Err(error) => {
                let failure = Failure(chain(&*error).into());
                tracing::error!(reason = %failure.0, "the log cannot be written; nothing more is acknowledged");
                // First closed to newcomers, then told: nobody may come in between and be forgotten.
                self.queue.fail(&failure);
                tell(writes, &Err(failure));
                return false;
            }
        };
        let mut places = places.into_iter();
        for write in &writes {
            if let What::Entries { entries, .. } = &write.what {
                for entry in entries {
                    let parts = match &entry.body {
                        Body::Packet(packet) => packet.parts.len(),
                        _ => 0,
                    };
                    let mut parts: Vec<u64> = places.by_ref().take(parts).collect();
                    let head = places.next().unwrap_or_default();
                    let first = parts.first().copied().unwrap_or(head);
                    parts.shrink_to_fit();
                    // Each entry object is written once; a copy is an object of its own.
                    let _first_time = entry.places.set(Places { first, parts });
                }
                write.shard.synced();
            } else {
                let place = places.next().unwrap_or_default();
                if matches!(write.what, What::Head(Head::State { .. })) {
                    write.shard.state_written(place);
                }
            }
        }
        tell(writes, &Ok(()));
        true
    }

    /// Ends the log cleanly, or says why not.
    pub fn close(self) -> Result<(), Failure> {
        if let Some(failure) = self.queue.failure() {
            return Err(failure);
        }
        self.writer.close().map(|_| ()).map_err(|error| Failure(chain(&error).into()))
    }

    fn write(&mut self, writes: &[Write]) -> Result<Vec<u64>, Box<dyn Error>> {
        let mut planned: Vec<(u32, u64, Payload<'_>)> = Vec::new();
        self.heads.clear();
        for write in writes {
            let (heads, parts) = (disk::heads(write.shard.cell), disk::parts_of(write.shard.cell));
            match &write.what {
                What::Entries { entries, again } => {
                    for entry in entries {
                        let body = match &entry.body {
                            Body::Blank => HeadBody::Blank,
                            Body::Members(members) => HeadBody::Members(members.clone()),
                            Body::Packet(packet) => {
                                let next = self.next.entry(parts).or_insert(1);
                                let first_part = *next;
                                for part in &packet.parts {
                                    planned.push((parts, *next, Payload::Part(part)));
                                    *next += 1;
                                }
                                let count = packet.parts.len() as u32;
                                HeadBody::Packet { term: packet.term, number: packet.number, parts: count, first_part }
                            }
                        };
                        let head = Head::Entry { stamp: entry.stamp, again: *again, body };
                        planned.push((heads, count(&mut self.next, heads), put(&mut self.heads, &head)));
                    }
                }
                What::Head(head) => planned.push((heads, count(&mut self.next, heads), put(&mut self.heads, head))),
            }
        }
        let records: Vec<Record<'_>> = planned
            .iter()
            .map(|(group, index, payload)| {
                let payload = match payload {
                    Payload::Head(range) => &self.heads[range.clone()],
                    Payload::Part(bytes) => bytes,
                };
                Record { group: *group, index: *index, payload }
            })
            .collect();
        let mut positions = Vec::with_capacity(records.len());
        self.writer.append(&records, &mut positions)?;
        self.writer.sync()?;
        Ok(positions.into_iter().map(|position| position.to_bits()).collect())
    }
}

fn count(next: &mut BTreeMap<u32, u64>, group: u32) -> u64 {
    let next = next.entry(group).or_insert(1);
    *next += 1;
    *next - 1
}

fn put<'a>(heads: &mut Vec<u8>, head: &Head) -> Payload<'a> {
    let from = heads.len();
    head.put(heads);
    Payload::Head(from..heads.len())
}
