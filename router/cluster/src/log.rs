//! The cell's log on a replicated one: batches become records, terms become turns.
//!
//! A batch is one record, an entry one part of it. What this node proposed comes back by the feed with its number, and with it those
//! who wait for answers; everything else comes as another node's. The node leads from the moment in which its term's first word came
//! by the feed, for as long as a majority answers: without one it holds back, and leads on in the same term once it answers again. It
//! refuses to know what an entry says and how agreement is reached.

use super::clock::Clocks;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tidegate_cell::cell::{CellLog, Committed, Lease, LogError, LogFiles, LogStatus, Old, Past, PastError, Read, Role, Turn};
use tidegate_model::{NodeId, Seq, Term, codec};
use tidegate_replica::{Event, Feed, FeedError, Files, FilesError, Group, Index, Place, ProposeError, Record};

/// Batches that may be out at once: more would only be smaller ones.
const OUT_MAX: usize = 4;

/// How soon a leader without a majority looks again.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// See the module head.
pub(super) struct Replicated {
    me: NodeId,
    group: Group,
    clocks: Arc<Clocks>,
    feed: Feed,
    files: Arc<GroupFiles>,
    runtime: tokio::runtime::Handle,
    /// What the feed gave and nobody took yet.
    next: Option<Event>,
    /// The newest term whose first word came, if it is this node's.
    called: Option<Term>,
    /// The term in which this node leads, as the cell was told.
    led: Option<Term>,
    /// What was proposed in it and has not come back, by number.
    out: VecDeque<(u64, Committed)>,
    committed: Seq,
    /// The newest status that was waited for.
    seen: u64,
    failed: Option<LogError>,
    /// Set once the replica begins anew.
    renewed: Option<Arc<AtomicBool>>,
}

impl Replicated {
    /// The log behind a place that a snapshot names; 0 for all of it.
    pub fn new(
        (me, group, clocks): (NodeId, Group, Arc<Clocks>),
        files: Arc<GroupFiles>,
        after: u64,
        runtime: tokio::runtime::Handle,
    ) -> Result<Self, LogError> {
        let feed = group.feed(Index(after)).map_err(|error| LogError::Failed { what: error.to_string() })?;
        Ok(Self {
            me,
            group,
            clocks,
            feed,
            files,
            runtime,
            next: None,
            called: None,
            led: None,
            out: VecDeque::new(),
            committed: Seq(0),
            seen: 0,
            failed: None,
            renewed: None,
        })
    }

    /// Looks at what the feed gives next.
    fn look(&mut self) {
        if self.next.is_some() || self.failed.is_some() || self.renewed.is_some() {
            return;
        }
        match self.feed.try_next() {
            Ok(event) => self.next = event,
            Err(error) => self.feed_failed(&error),
        }
    }

    fn feed_failed(&mut self, error: &FeedError) {
        match error {
            FeedError::Ended { what } => self.failed = Some(LogError::Failed { what: what.clone() }),
            // Nothing here can be read on: the others have it.
            error => self.renew(&error.to_string()),
        }
    }

    /// Whether this node may propose in a term, and a majority answers.
    fn leads(&self, term: Term) -> bool {
        self.group.leads(term) && (self.group.has_lease() || self.group.status().majority)
    }

    fn holds(&self) -> Turn {
        let status = self.group.status();
        let other = status.leader.filter(|leader| *leader != self.me);
        Turn::Holds { term: status.term, leader: other }
    }

    /// A record as the cell's batch: with those who wait for it when it was proposed here.
    fn batch(&mut self, record: &Record) -> Result<Committed, LogError> {
        let own = record.leader == self.me && self.led == Some(record.term);
        let mut batch = match self.out.front() {
            Some((number, _)) if own && *number == record.number => self.out.pop_front().map(|(_, batch)| batch),
            _ => None,
        };
        if let Some(batch) = &mut batch {
            record.parts.iter().enumerate().for_each(|(i, part)| batch.put_at(i, part.place.0));
        }
        let received = || Committed::received(record.parts.iter().map(|part| (part.bytes.to_vec(), part.place.0)));
        let mut batch = match batch {
            Some(batch) => batch,
            None => received().map_err(|error| LogError::Failed { what: format!("record {}: {error}", record.index) })?,
        };
        batch.resume_at(record.index.0);
        batch.durable_now();
        Ok(batch)
    }
}

impl CellLog for Replicated {
    fn propose(&mut self, batch: Committed) -> Result<(), (LogError, Committed)> {
        let Some(term) = self.led else { return Err((LogError::NotLeader, batch)) };
        match self.group.propose(term, batch.entries().map(<[u8]>::to_vec).collect()) {
            Ok(number) => {
                self.out.push_back((number, batch));
                Ok(())
            }
            Err((ProposeError::TooLarge { bytes, .. }, _)) => {
                let limit = tidegate_cell::cell::ENTRY_BYTES_MAX;
                Err((LogError::TooLong { seq: batch.first(), bytes, limit }, batch))
            }
            // Deposed, or so much waits that nobody can be answering. The next turn says whether it leads on.
            Err(_) => {
                self.led = None;
                self.out.clear();
                Err((LogError::NotLeader, batch))
            }
        }
    }

    fn set_spacing(&mut self, spacing: Duration) {
        self.group.set_spacing(spacing);
    }

    fn committed(&mut self) -> Option<Committed> {
        self.look();
        match self.next.take() {
            Some(Event::Record(record)) => match self.batch(&record) {
                Ok(batch) => {
                    self.committed = batch.last();
                    Some(batch)
                }
                Err(error) => {
                    self.failed = Some(error);
                    None
                }
            },
            other => {
                self.next = other;
                None
            }
        }
    }

    fn turn(&mut self) -> Option<Turn> {
        if let Some(renewed) = &self.renewed {
            if !renewed.load(Ordering::Acquire) {
                return None;
            }
            // Everything comes anew, from the beginning or behind a snapshot.
            match self.group.feed(Index(0)) {
                Ok(feed) => self.feed = feed,
                Err(error) => {
                    self.feed_failed(&error);
                    return None;
                }
            }
            (self.renewed, self.next, self.called) = (None, None, None);
            return Some(Turn::Jumps);
        }
        if self.led.is_some_and(|led| !self.leads(led)) {
            // What is out is in doubt: whoever waits for it asks again under the same id.
            self.led = None;
            self.out.clear();
            return Some(self.holds());
        }
        self.look();
        if let Some(error) = &self.failed {
            return Some(Turn::Fails(error.clone()));
        }
        match self.next {
            Some(Event::Term { term, leader, .. }) => {
                self.next = None;
                self.called = (leader == self.me).then_some(term);
                self.led = None;
                self.out.clear();
                if self.called.is_none() {
                    return Some(Turn::Holds { term, leader: Some(leader) });
                }
            }
            Some(Event::Snapshot(_)) => {
                self.next = None;
                return Some(Turn::Jumps);
            }
            _ => {}
        }
        match self.called {
            // A new leader may have to set log time, which it takes from a majority.
            Some(term) if self.led.is_none() && self.leads(term) && self.clocks.agreed().is_some() => {
                self.led = Some(term);
                Some(Turn::Leads { term })
            }
            _ => None,
        }
    }

    fn has_room(&self) -> bool {
        self.out.len() < OUT_MAX
    }

    fn poll_news(&mut self, cx: &mut Context<'_>) -> bool {
        let status = match self.group.poll_changed(self.seen, cx) {
            Poll::Ready(status) => {
                self.seen = status.change;
                true
            }
            Poll::Pending => false,
        };
        if self.next.is_some() || self.failed.is_some() {
            return true;
        }
        if self.renewed.is_some() {
            return status;
        }
        if self.led.is_none() && self.called.is_some() {
            // Perhaps only a majority's answer is missing, and nobody tells of that.
            let waker = cx.waker().clone();
            self.runtime.spawn(async move {
                tokio::time::sleep(LOOK_AGAIN).await;
                waker.wake();
            });
        }
        match self.feed.poll_next(cx) {
            Poll::Ready(Ok(event)) => self.next = Some(event),
            Poll::Ready(Err(error)) => self.feed_failed(&error),
            Poll::Pending => return status,
        }
        true
    }

    fn status(&self) -> LogStatus {
        let role = match (&self.failed, self.led) {
            (Some(_), _) => Role::Failed,
            (None, Some(_)) => Role::Leader,
            (None, None) => Role::Follower,
        };
        LogStatus { role, term: self.group.status().term, committed: self.committed, disks: self.group.status().disks }
    }

    fn renew(&mut self, why: &str) {
        if self.renewed.is_some() {
            return;
        }
        let renewed = Arc::new(AtomicBool::new(false));
        let (done, group, why) = (Arc::clone(&renewed), self.group.clone(), why.to_owned());
        self.runtime.spawn(async move {
            group.renew(why).await;
            done.store(true, Ordering::Release);
        });
        (self.renewed, self.next, self.led) = (Some(renewed), None, None);
        self.out.clear();
    }

    fn lease(&self) -> Option<Arc<dyn Lease>> {
        Some(Arc::new(Leave(self.group.clone())))
    }

    fn files(&self) -> Arc<dyn LogFiles> {
        self.files.clone()
    }

    fn close(self: Box<Self>) -> Result<(), LogError> {
        // The node closes its log once all of its cells have ended.
        Ok(())
    }
}

/// What the others leave to a leader, by the clock.
struct Leave(Group);

impl Lease for Leave {
    fn holds(&self) -> bool {
        self.0.has_lease()
    }
}

/// A replica's log, read back.
pub(super) struct GroupFiles {
    group: Group,
    files: Files,
}

impl GroupFiles {
    pub fn new(group: Group, files: Files) -> Self {
        Self { group, files }
    }
}

impl LogFiles for GroupFiles {
    fn release(&self, _: u64) -> Result<(), LogError> {
        // It asks the snapshots themselves how far it may go.
        self.group.compact();
        Ok(())
    }

    fn oldest(&self) -> u64 {
        self.files.oldest().0
    }

    fn newest(&self) -> u64 {
        self.files.newest().0
    }

    fn past(&self, place: u64) -> Result<Box<dyn Past + '_>, PastError> {
        let after = Index(place).max(if place == 0 { self.group.kept_behind() } else { Index(0) });
        let feed = self.group.feed(after).map_err(|error| other(&error))?;
        Ok(Box::new(Again { feed, record: None, part: 0 }))
    }

    fn scrub(&self) -> Option<Box<dyn tidegate_journal::Scrub>> {
        // The log is that of all cells.
        (self.group.cell() == super::FIRST).then(|| self.files.scrub())
    }

    fn prepare(&self) -> Result<(), LogError> {
        // The log's own writer does it, for all cells at once.
        Ok(())
    }

    fn read(&self, position: u64) -> Result<Vec<u8>, LogError> {
        self.files.read(Place(position)).map_err(|error| match error {
            FilesError::NotKept { .. } => LogError::NotKept { position },
            FilesError::Damaged { what, .. } => LogError::Damaged { position, what },
            error => LogError::Failed { what: error.to_string() },
        })
    }
}

fn other(error: &FeedError) -> PastError {
    PastError::Other { what: error.to_string() }
}

/// Committed records once more, part by part.
struct Again {
    feed: Feed,
    record: Option<Record>,
    part: usize,
}

impl Past for Again {
    fn read(&mut self) -> Result<Read<'_>, PastError> {
        self.part += 1;
        while self.record.as_ref().is_none_or(|record| self.part >= record.parts.len()) {
            self.part = 0;
            self.record = match self.feed.try_next().map_err(|error| other(&error))? {
                None => return Ok(Read::End),
                Some(Event::Record(record)) => Some(record),
                Some(Event::Term { .. }) => None,
                Some(Event::Snapshot(snapshot)) => {
                    return Err(PastError::Other {
                        what: format!("the log is retained only after the snapshot at {}", snapshot.index),
                    });
                }
            };
        }
        let Some((record, part)) = self.record.as_ref().and_then(|record| Some((record, record.parts.get(self.part)?))) else {
            return Ok(Read::Other);
        };
        let Some((seq, _)) = codec::stamped(&part.bytes) else {
            return Err(PastError::Other { what: format!("a part of record {} is not a valid entry", record.index) });
        };
        // Behind the last part the log goes on with the next record; before it this one must be read again.
        let is_last = self.part + 1 == record.parts.len();
        let resume = if is_last { record.index.0 } else { record.index.0 - 1 };
        Ok(Read::Entry(Old { seq, entry: &part.bytes, position: part.place.0, resume }))
    }
}
