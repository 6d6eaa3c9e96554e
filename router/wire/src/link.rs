//! A link: messages between two nodes, in order and exactly once, over any number of connections.
//!
//! Each end is one [`Link`], a machine without I/O: frames and time go in ([`Link::handle`], [`Link::attach`], [`Link::detach`],
//! [`Link::tick`]), frames and messages come out ([`Link::transmit`], [`Link::take`]). A message stays with its sender until the
//! receiving **owner** has said that it is done with it ([`Link::finish`]); the room that it held is the sender's credit. After a
//! new connection whatever the peer has not confirmed goes out again, and the peer drops what it has. A link is good in one term:
//! a higher one ends it on both sides, and nothing of it is handed out after that.
//!
//! What this relies on: each connection carries a prefix of what was written to it, in order (QUIC's streams do). Frames of an
//! older connection may still come late, among those of a newer one. It refuses to know nodes, streams and clocks.
//!
//! When a link ends, [`Link::unfinished`] gives back what the peer's owner has not finished: he may have acted on it, so whoever
//! sends it elsewhere needs ids of his own that are recognised there.

use crate::frame::{Done, End, Frame, Item, Open};
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::AddAssign;
use tidegate_model::{CellId, Millis, Term, Timestamp};

/// What a link is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LinkId {
    /// The cell that it belongs to.
    pub cell: CellId,
    /// The term in which it is good.
    pub term: Term,
    /// Its number between two nodes; never given twice while both run.
    pub number: u64,
}

/// How much of a link one end holds unfinished.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Window {
    /// Messages.
    pub messages: u32,
    /// Their bytes; also the longest message.
    pub bytes: u32,
}

/// What the two ends of a link agreed on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Agreed {
    /// What this end holds.
    pub ours: Window,
    /// What the peer holds: this end's credit.
    pub theirs: Window,
    /// How long a link lives without a connection.
    pub patience: Millis,
}

/// Why a link ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Ended {
    /// One of its owners closed it.
    #[error("closed")]
    Closed,
    /// A newer term has begun.
    #[error("term {0} has begun")]
    Fenced(Term),
    /// The peer does not lead the cell, or has forgotten the link.
    #[error("the peer has no handler for it")]
    Unknown,
    /// The peer has too many links.
    #[error("the peer has too many links")]
    Busy,
    /// No connection for longer than the link's patience.
    #[error("the peer was unreachable for too long")]
    Unreachable,
    /// The peer was started anew and knows nothing of it.
    #[error("the peer restarted")]
    Restarted,
    /// The peer broke the rules of links: a gap, or more than it had credit for.
    #[error("the peer violated the link protocol")]
    Breach,
}

impl Ended {
    /// As it travels: a reason and a term.
    #[must_use]
    pub const fn code(self) -> (u32, u64) {
        match self {
            Self::Closed => (1, 0),
            Self::Fenced(term) => (2, term.0),
            Self::Unknown => (3, 0),
            Self::Busy => (4, 0),
            Self::Breach => (5, 0),
            // Found out when there is nobody to tell; a peer that comes back hears that it was away.
            Self::Unreachable | Self::Restarted => (6, 0),
        }
    }

    /// The reason behind a code; one of a later version means that the link is closed.
    #[must_use]
    pub const fn from_code(reason: u32, term: u64) -> Self {
        match reason {
            2 => Self::Fenced(Term(term)),
            3 => Self::Unknown,
            4 => Self::Busy,
            5 => Self::Breach,
            6 => Self::Unreachable,
            _ => Self::Closed,
        }
    }
}

/// Why a message was not taken; it comes back.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SendError {
    /// No credit: the peer's owner has to finish something first.
    #[error("the peer has too many unprocessed messages")]
    Full(Bytes),
    /// Longer than the peer ever takes.
    #[error("a message of {} bytes; the peer takes at most {limit}", .body.len())]
    TooLong {
        /// The message.
        body: Bytes,
        /// The limit in bytes.
        limit: u32,
    },
    /// The link has ended.
    #[error("the link has ended: {why}")]
    Ended {
        /// The message.
        body: Bytes,
        /// Why.
        why: Ended,
    },
}

/// What a link had to drop.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Dropped {
    /// Messages that had come before.
    pub repeated: u64,
    /// Messages of a term that is over.
    pub stale: u64,
}

impl AddAssign for Dropped {
    fn add_assign(&mut self, other: Self) {
        self.repeated += other.repeated;
        self.stale += other.stale;
    }
}

/// One end of a link.
#[derive(Debug)]
pub struct Link {
    id: LinkId,
    opener: bool,
    agreed: Agreed,
    detached_since: Option<Timestamp>,
    ended: Option<Ended>,
    dropped: Dropped,

    /// The peer has been heard on this link.
    confirmed: bool,
    open_due: bool,
    done_due: bool,
    end_due: bool,

    /// Outgoing: numbers from `finished + 1` on, oldest first.
    window: VecDeque<Bytes>,
    window_bytes: usize,
    finished: u64,
    /// The peer has everything up to here.
    known: u64,
    /// The next number to transmit, and the highest that ever was.
    next: u64,
    transmitted: u64,

    /// Incoming: received and not taken yet, and the sizes of everything unfinished.
    inbox: VecDeque<Bytes>,
    unfinished: VecDeque<u32>,
    unfinished_bytes: usize,
    received: u64,
    taken: u64,
    done: u64,
    told: u64,
}

impl Link {
    /// The end that begins the link; it has no connection yet.
    #[must_use]
    pub fn open(id: LinkId, agreed: Agreed, now: Timestamp) -> Self {
        Self {
            id,
            opener: true,
            agreed,
            detached_since: Some(now),
            ended: None,
            dropped: Dropped::default(),
            confirmed: false,
            open_due: false,
            done_due: false,
            end_due: false,
            window: VecDeque::new(),
            window_bytes: 0,
            finished: 0,
            known: 0,
            next: 1,
            transmitted: 0,
            inbox: VecDeque::new(),
            unfinished: VecDeque::new(),
            unfinished_bytes: 0,
            received: 0,
            taken: 0,
            done: 0,
            told: 0,
        }
    }

    /// The end that was asked by an [`Open`].
    #[must_use]
    pub fn accept(id: LinkId, agreed: Agreed, now: Timestamp) -> Self {
        Self { opener: false, confirmed: true, ..Self::open(id, agreed, now) }
    }

    /// What it is.
    #[must_use]
    pub fn id(&self) -> LinkId {
        self.id
    }

    /// Why it ended, when it did.
    #[must_use]
    pub fn ended(&self) -> Option<Ended> {
        self.ended
    }

    /// Whether it has ended, there is nobody left to tell, and nothing left to take.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.ended.is_some() && (!self.end_due || self.detached_since.is_some()) && self.inbox.is_empty()
    }

    /// What it had to drop so far.
    #[must_use]
    pub fn dropped(&self) -> Dropped {
        self.dropped
    }

    /// Messages sent and not finished by the peer's owner, and received and not finished here.
    #[must_use]
    pub fn lengths(&self) -> (usize, usize) {
        (self.window.len(), self.unfinished.len())
    }

    /// The number up to which the peer's owner has finished.
    #[must_use]
    pub fn finished(&self) -> u64 {
        self.finished
    }

    /// Takes a message to send and gives its number.
    ///
    /// # Errors
    /// [`SendError`], with the message in it.
    pub fn send(&mut self, body: Bytes) -> Result<u64, SendError> {
        if let Some(why) = self.ended {
            return Err(SendError::Ended { body, why });
        }
        if body.len() > self.agreed.theirs.bytes as usize {
            return Err(SendError::TooLong { body, limit: self.agreed.theirs.bytes });
        }
        if !self.has_credit(body.len()) && !planted!(CreditIgnored) {
            return Err(SendError::Full(body));
        }
        self.window_bytes += body.len();
        self.window.push_back(body);
        Ok(self.last())
    }

    /// Whether a message of so many bytes would be taken now.
    #[must_use]
    pub fn has_credit(&self, bytes: usize) -> bool {
        self.window.len() < self.agreed.theirs.messages as usize && self.window_bytes + bytes <= self.agreed.theirs.bytes as usize
    }

    /// The next message in order, with its number. It counts as unfinished until [`Self::finish`].
    pub fn take(&mut self) -> Option<(u64, Bytes)> {
        let body = self.inbox.pop_front()?;
        self.taken += 1;
        Some((self.taken, body))
    }

    /// The owner is done with every message up to `number`: the peer forgets them, and has room for as many more.
    pub fn finish(&mut self, number: u64) {
        let to = number.min(self.taken);
        while self.done < to {
            self.done += 1;
            self.unfinished_bytes -= self.unfinished.pop_front().unwrap_or_default() as usize;
            self.done_due = true;
        }
    }

    /// The owner closes the link. What was received can still be taken.
    pub fn close(&mut self) {
        self.end(Ended::Closed);
    }

    /// The owner is gone: the link closes, and nobody will take what was received.
    pub fn abandon(&mut self) {
        self.close();
        self.inbox.clear();
    }

    /// Ends the link for a reason of this side's.
    pub fn end(&mut self, why: Ended) {
        if self.ended.is_none() {
            self.end_due = true;
            self.conclude(why);
        }
    }

    /// A term has begun: an older link ends here and now. Of one that had ended before, what was received can no longer be taken.
    pub fn raise(&mut self, term: Term) {
        if term > self.id.term {
            self.end(Ended::Fenced(term));
            if !planted!(EndedNotFenced) {
                self.fence();
            }
        }
    }

    /// There is a new connection to the peer.
    pub fn attach(&mut self) {
        self.detached_since = None;
        self.open_due = self.opener && !self.confirmed;
        self.done_due = self.confirmed;
        if !planted!(ResendForgotten) {
            self.next = self.known + 1;
        }
    }

    /// The connection is gone.
    pub fn detach(&mut self, now: Timestamp) {
        self.detached_since.get_or_insert(now);
    }

    /// When [`Self::tick`] has something to do.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.detached_since.filter(|_| self.ended.is_none()).map(|since| since + self.agreed.patience)
    }

    /// Time has passed.
    pub fn tick(&mut self, now: Timestamp) {
        if self.next_deadline().is_some_and(|deadline| deadline <= now) {
            self.end(Ended::Unreachable);
        }
    }

    /// Whether [`Self::transmit`] would give a frame.
    #[must_use]
    pub fn wants_transmit(&self) -> bool {
        let flowing = self.ended.is_none() && (self.open_due || self.done_due || self.next <= self.last());
        self.detached_since.is_none() && (self.end_due || flowing)
    }

    /// The next frame for the peer. To be written to the newest connection, in this order.
    pub fn transmit(&mut self) -> Option<Frame> {
        if !self.wants_transmit() {
            return None;
        }
        let LinkId { cell, term, number: link } = self.id;
        if std::mem::take(&mut self.end_due) {
            let (reason, term) = self.ended.unwrap_or(Ended::Closed).code();
            return Some(Frame::End(End { link, reason, term }));
        }
        if std::mem::take(&mut self.open_due) {
            return Some(Frame::Open(Open { link, cell: cell.0, term: term.0 }));
        }
        if std::mem::take(&mut self.done_due) {
            self.told = self.received;
            let done = if planted!(FinishedTooEarly) { self.received } else { self.done };
            return Some(Frame::Done(Done { link, term: term.0, received: self.received, done }));
        }
        let number = self.next;
        let body = self.window.get(usize::try_from(number - self.finished - 1).ok()?)?.clone();
        self.next += 1;
        self.transmitted = self.transmitted.max(number);
        Some(Frame::Item(Item { link, term: term.0, number, body }))
    }

    /// A frame of this link came, over whichever connection. Frames of other kinds are none of its business.
    pub fn handle(&mut self, frame: Frame) {
        match frame {
            // The peer would not speak had it heard of the end: that was lost with a connection.
            Frame::Open(_) | Frame::Done(_) if self.ended.is_some() => self.end_due |= !planted!(EndToldOnce),
            Frame::Open(_) => self.done_due |= !self.opener,
            Frame::Item(item) => self.handle_item(item),
            Frame::Done(done) => self.handle_done(done),
            Frame::End(end) if self.ended.is_none() => self.conclude(Ended::from_code(end.reason, end.term)),
            _ => {}
        }
    }

    fn handle_item(&mut self, item: Item) {
        if item.term < self.id.term.0 || matches!(self.ended, Some(Ended::Fenced(_))) && !planted!(FenceLeaks) {
            self.dropped.stale += 1;
            return;
        }
        if self.ended.is_some_and(|why| !matches!(why, Ended::Fenced(_))) {
            return;
        }
        if item.number <= self.received && !planted!(RepeatsTaken) {
            self.dropped.repeated += 1;
            // The peer would not have sent it again had it known.
            self.done_due = true;
            return;
        }
        let fits = self.unfinished.len() < self.agreed.ours.messages as usize
            && self.unfinished_bytes + item.body.len() <= self.agreed.ours.bytes as usize;
        let follows = item.number == self.received + 1 || planted!(RepeatsTaken);
        if item.term != self.id.term.0 || !follows || !fits {
            self.end(Ended::Breach);
            return;
        }
        self.received += 1;
        self.unfinished_bytes += item.body.len();
        self.unfinished.push_back(u32::try_from(item.body.len()).unwrap_or(u32::MAX));
        self.inbox.push_back(item.body);
        // Told now and then without being asked, so that a new connection repeats half a window at most.
        self.done_due |= self.received - self.told > u64::from(self.agreed.ours.messages / 2);
    }

    fn handle_done(&mut self, done: Done) {
        if done.term != self.id.term.0 {
            return;
        }
        if done.received > self.transmitted || done.done > done.received {
            self.end(Ended::Breach);
            return;
        }
        self.confirmed = true;
        self.open_due = false;
        self.known = self.known.max(done.received);
        self.next = self.next.max(self.known + 1);
        while self.finished < done.done {
            self.finished += 1;
            self.window_bytes -= self.window.pop_front().map_or(0, |body| body.len());
        }
    }

    fn conclude(&mut self, why: Ended) {
        self.ended = Some(why);
        if matches!(why, Ended::Fenced(_)) {
            self.fence();
        }
    }

    /// What was received and not taken is of a term that is over.
    fn fence(&mut self) {
        if !planted!(FenceLeaks) {
            self.dropped.stale += self.inbox.len() as u64;
            self.inbox.clear();
        }
    }

    /// What the peer's owner has not finished, with numbers, oldest first; of a link that has ended, once.
    pub fn unfinished(&mut self) -> Vec<(u64, Bytes)> {
        if self.ended.is_none() {
            return Vec::new();
        }
        let first = self.finished + 1;
        self.window_bytes = 0;
        (first..).zip(self.window.drain(..)).collect()
    }

    /// The number of the newest message.
    fn last(&self) -> u64 {
        self.finished + self.window.len() as u64
    }
}
