//! What was agreed, in order: the way out of a replica's log.
//!
//! A feed is pulled. It holds a few records and its place, so that a slow reader costs nothing and holds nobody up: neither appends
//! nor heartbeats wait for it, and what has left the memory is read back from the disk. Any number of feeds may read one log. It
//! needs no runtime: [`Feed::try_next`] for a thread that parks, [`Feed::poll_next`] for any task, [`Feed::next`] for convenience.
//! It refuses to know what a record says.

use crate::files::Place;
use crate::log::Shard;
use crate::log::entry::{Body, Entry};
use crate::log::shard::Look;
use crate::snapshot::{Snapshot, Snapshots};
use bytes::Bytes;
use std::collections::VecDeque;
use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use tidegate_model::{NodeId, Term};

/// Bytes that a feed takes out of the log at a time.
const AHEAD_BYTES: usize = 1 << 20;

/// A place in a group's log, the same on every replica. It grows from record to record, with gaps where the log speaks of itself;
/// 0 is the place before the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Index(pub u64);

impl From<u64> for Index {
    fn from(index: u64) -> Self {
        Self(index)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// One of the things that were proposed together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// Where this node's disk holds it.
    pub place: Place,
    /// Its bytes, as they were proposed.
    pub bytes: Bytes,
}

/// What a leader proposed at once, committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Its place.
    pub index: Index,
    /// The term in which it was proposed.
    pub term: Term,
    /// By whom.
    pub leader: NodeId,
    /// Counts the records of its term, from 1 and without a gap: what [`Group::propose`](crate::Group::propose) returned.
    pub number: u64,
    /// What was proposed.
    pub parts: Vec<Part>,
}

/// What a feed gives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The next record.
    Record(Record),
    /// A new term's first word is committed. Every record of an earlier term that survives was given before, or stands in a snapshot that
    /// was, and none comes after: what was in doubt and did not come never will, unless there was a snapshot in between. If the leader is this node and [`Group::leads`](crate::Group::leads) the term (it may
    /// be an old one, read again after a restart), it can propose from now on.
    Term {
        /// The word's place.
        index: Index,
        /// The term.
        term: Term,
        /// Its leader.
        leader: NodeId,
    },
    /// Records up to there are not kept any more: load this snapshot, which is among the owner's own; the feed goes on behind it. It may
    /// hold records that this node proposed, and the feed will not name them: what is in doubt now stays so.
    Snapshot(Snapshot),
}

/// Why a feed gives nothing more.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FeedError {
    /// The replica was closed or failed; everything that was committed here before that was given.
    #[error("the replica stopped: {what}")]
    Ended {
        /// Why.
        what: String,
    },
    /// The log begins behind the feed's place, and the owner has no snapshot that reaches there: have the replica
    /// [begin anew](crate::Group::renew).
    #[error("the log starts at entry {kept}, and no snapshot covers the earlier entries")]
    NoSnapshot {
        /// Where it begins.
        kept: Index,
    },
    /// A committed record cannot be read on this node: have the replica [begin anew](crate::Group::renew).
    #[error("{what}")]
    Damaged {
        /// What was found.
        what: String,
    },
}

/// See the module head.
pub struct Feed {
    shard: Arc<Shard>,
    snapshots: Arc<dyn Snapshots>,
    after: u64,
    ready: VecDeque<Event>,
}

impl Feed {
    pub(crate) fn new(shard: Arc<Shard>, snapshots: Arc<dyn Snapshots>, after: Index) -> Self {
        Self { shard, snapshots, after: after.0, ready: VecDeque::new() }
    }

    /// The next event, if there is one now. May read from the disk, never waits for a commit.
    ///
    /// # Errors
    /// [`FeedError`]; the same again when asked again.
    pub fn try_next(&mut self) -> Result<Option<Event>, FeedError> {
        while self.ready.is_empty() {
            let ended = self.shard.ended();
            match self.shard.look_committed(self.after, AHEAD_BYTES) {
                None => {
                    return match ended {
                        Some(what) => Err(FeedError::Ended { what }),
                        None => Ok(None),
                    };
                }
                Some(Look::Here(entries)) => self.take(&entries),
                Some(Look::Fetch(plan)) => {
                    let read = self.shard.fetch(&plan).map_err(|error| FeedError::Damaged { what: error.to_string() });
                    // A purge may have overtaken the reading: then the log begins later by now.
                    if read.is_err() && matches!(self.shard.look_committed(self.after, 1), Some(Look::Gone)) {
                        continue;
                    }
                    self.take(&read?);
                }
                Some(Look::Gone) => self.jump()?,
            }
        }
        Ok(self.ready.pop_front())
    }

    /// As [`Feed::try_next`], to be woken when there may be one.
    ///
    /// # Errors
    /// [`FeedError`].
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Event, FeedError>> {
        loop {
            let seen = self.shard.news.seen();
            match self.try_next() {
                Ok(Some(event)) => return Poll::Ready(Ok(event)),
                Err(error) => return Poll::Ready(Err(error)),
                Ok(None) if self.shard.news.poll_since(seen, cx).is_pending() => return Poll::Pending,
                Ok(None) => {}
            }
        }
    }

    /// The next event. Dropping the future loses nothing.
    ///
    /// # Errors
    /// [`FeedError`].
    pub async fn next(&mut self) -> Result<Event, FeedError> {
        poll_fn(|cx| self.poll_next(cx)).await
    }

    fn take(&mut self, entries: &[Arc<Entry>]) {
        for entry in entries {
            self.after = entry.stamp.index;
            self.ready.extend(event(entry));
        }
    }

    /// The log begins behind the feed's place.
    fn jump(&mut self) -> Result<(), FeedError> {
        let kept = self.shard.state().base.map_or(0, |base| base.index);
        let newest = self.snapshots.newest().map_err(|error| FeedError::Damaged { what: error.to_string() })?;
        match newest.filter(|snapshot| snapshot.index.0 >= kept) {
            Some(snapshot) => {
                self.after = snapshot.index.0;
                self.ready.push_back(Event::Snapshot(snapshot));
                Ok(())
            }
            None => Err(FeedError::NoSnapshot { kept: Index(kept + 1) }),
        }
    }
}

impl fmt::Debug for Feed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Feed").field("cell", &self.shard.cell).field("after", &self.after).finish_non_exhaustive()
    }
}

pub fn event(entry: &Entry) -> Option<Event> {
    let index = Index(entry.stamp.index);
    let term = Term(entry.stamp.reign.term);
    let leader = entry.stamp.reign.leader.node;
    match &entry.body {
        Body::Blank => Some(Event::Term { index, term, leader }),
        Body::Members(_) => None,
        // Its leader was deposed before it stood in any log, and elected again: its owner was told so and does not expect it.
        Body::Packet(packet) if packet.term != term.0 => None,
        Body::Packet(packet) => {
            let places = entry.places.get().map_or(&[] as &[u64], |places| &places.parts);
            let parts = packet.parts.iter().zip(places).map(|(bytes, place)| Part { place: Place(*place), bytes: bytes.clone() });
            Some(Event::Record(Record { index, term, leader, number: packet.number, parts: parts.collect() }))
        }
    }
}
