//! What a leader proposed and has not seen committed: the way in.
//!
//! Whoever leads the cell puts records in without waiting; a task of the engine takes them out in order. The desk is open for one
//! term at a time, from the moment in which everything that survives of earlier terms is committed until the leader is deposed, and a
//! term that was closed never opens again. Bytes are counted from the proposal to the commit, and bounded. It refuses to know how a
//! record is agreed on.

use crate::config::Limits;
use crate::log::entry::Packet;
use crate::signal::{Signal, lock};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// See the module head.
pub struct Desk {
    inner: Mutex<Inner>,
    /// Raised when something was put in, or the desk opened or closed.
    pub news: Signal,
    limits: Limits,
    part_bytes: usize,
}

#[derive(Default)]
struct Inner {
    open: Option<u64>,
    /// No term up to this one opens (again).
    closed: u64,
    /// Nothing new is taken, what waits still goes.
    sealed: bool,
    /// The same, in every term, for as long as the owner says so.
    barred: bool,
    /// Some were taken out and do not stand in the log yet.
    under_way: bool,
    number: u64,
    waiting: VecDeque<Arc<Packet>>,
    bytes: usize,
    /// How far apart the owner's records are at present; zero when it does not pace them.
    spacing: Duration,
}

/// Why a record was not taken. Nothing of it will ever be in the log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProposeError {
    /// This node does not lead the cell in that term.
    #[error("this node does not lead the cell in that term")]
    NotLeader,
    /// Too much waits to be committed; try again when some of it is.
    #[error("{bytes} bytes wait to be committed; the limit is {limit}")]
    Busy {
        /// What waits.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// More parts, or bytes, than a record may have.
    #[error("a record of {parts} parts and {bytes} bytes; {what}")]
    TooLarge {
        /// Its parts.
        parts: usize,
        /// Its bytes.
        bytes: usize,
        /// The limit that it is above.
        what: String,
    },
}

impl Desk {
    /// A closed desk. A part must fit into a journal's payload of `part_bytes`.
    pub fn new(limits: Limits, part_bytes: usize) -> Self {
        Self { inner: Mutex::default(), news: Signal::default(), limits, part_bytes }
    }

    /// The leader of a term may propose, unless the term is already over.
    pub fn open(&self, term: u64) {
        let mut inner = lock(&self.inner);
        if inner.closed < term && inner.open != Some(term) {
            let closed = inner.closed.max(term.saturating_sub(1));
            *inner = Inner { open: Some(term), closed, barred: inner.barred, ..Inner::default() };
            drop(inner);
            self.news.raise();
        }
    }

    /// Nothing more is taken for terms up to this one; what waits is dropped and stays in doubt until the next term's first word.
    pub fn close(&self, term: u64) {
        let mut inner = lock(&self.inner);
        let closed = inner.closed.max(term);
        if inner.open.is_some_and(|open| open <= term) {
            *inner = Inner { closed, barred: inner.barred, ..Inner::default() };
            drop(inner);
            self.news.raise();
        } else {
            inner.closed = closed;
        }
    }

    /// The term in which a record would be taken.
    pub fn term(&self) -> Option<u64> {
        let inner = lock(&self.inner);
        inner.open.filter(|_| !inner.sealed && !inner.barred)
    }

    /// Whether this term is open, sealed or not.
    pub fn is_open(&self, term: u64) -> bool {
        lock(&self.inner).open == Some(term)
    }

    /// Takes nothing new; what waits still goes into the log.
    pub fn seal(&self) {
        lock(&self.inner).sealed = true;
        self.news.raise();
    }

    /// Whether the leadership is being handed over.
    pub fn is_sealed(&self) -> bool {
        lock(&self.inner).sealed
    }

    /// Whether this replica may lead: else it takes nothing in any term.
    pub fn set_eligible(&self, eligible: bool) {
        lock(&self.inner).barred = !eligible;
    }

    /// Whether it may.
    pub fn is_eligible(&self) -> bool {
        !lock(&self.inner).barred
    }

    /// Whether everything that was taken stands in the log.
    pub fn is_empty(&self) -> bool {
        let inner = lock(&self.inner);
        inner.waiting.is_empty() && !inner.under_way
    }

    /// What was taken out last stands in the log, or never will.
    pub fn settled(&self) {
        lock(&self.inner).under_way = false;
        self.news.raise();
    }

    /// Bytes that wait to be committed, and their limit.
    pub fn bytes(&self) -> (usize, usize) {
        (lock(&self.inner).bytes, self.limits.proposed_bytes)
    }

    /// Holds until it is set again, or the term ends.
    pub fn set_spacing(&self, spacing: Duration) {
        lock(&self.inner).spacing = spacing;
    }

    /// How far apart the owner's records are at present.
    pub fn spacing(&self) -> Duration {
        lock(&self.inner).spacing
    }

    /// Takes a record and returns its number in the term.
    pub fn propose(&self, term: u64, parts: Vec<Vec<u8>>) -> Result<u64, (ProposeError, Vec<Vec<u8>>)> {
        let bytes: usize = parts.iter().map(Vec::len).sum();
        if let Some(what) = self.above_limit(&parts, bytes) {
            return Err((ProposeError::TooLarge { parts: parts.len(), bytes, what }, parts));
        }
        let mut inner = lock(&self.inner);
        if inner.open != Some(term) || inner.sealed || inner.barred {
            return Err((ProposeError::NotLeader, parts));
        }
        let limit = self.limits.proposed_bytes;
        if inner.bytes > 0 && inner.bytes + bytes > limit {
            return Err((ProposeError::Busy { bytes: inner.bytes, limit }, parts));
        }
        inner.number += 1;
        inner.bytes += bytes;
        let number = inner.number;
        let parts = parts.into_iter().map(Bytes::from).collect();
        inner.waiting.push_back(Arc::new(Packet::new(term, number, parts)));
        drop(inner);
        self.news.raise();
        Ok(number)
    }

    fn above_limit(&self, parts: &[Vec<u8>], bytes: usize) -> Option<String> {
        if parts.len() > self.limits.parts {
            return Some(format!("it may have {} parts", self.limits.parts));
        }
        if bytes > self.limits.record_bytes {
            return Some(format!("it may have {} bytes", self.limits.record_bytes));
        }
        let longest = parts.iter().map(Vec::len).max().unwrap_or(0);
        (longest > self.part_bytes).then(|| format!("a part may have {} bytes", self.part_bytes))
    }

    /// What waits, in order, at most about so many bytes.
    pub fn take(&self, bytes: usize) -> Vec<Arc<Packet>> {
        let mut inner = lock(&self.inner);
        let mut left = bytes;
        let mut taken = Vec::new();
        while left > 0
            && let Some(packet) = inner.waiting.pop_front()
        {
            left = left.saturating_sub(packet.bytes().max(1));
            taken.push(packet);
        }
        inner.under_way = !taken.is_empty();
        taken
    }

    /// A record of a term is committed.
    pub fn committed(&self, packet: &Packet) {
        let mut inner = lock(&self.inner);
        if inner.open == Some(packet.term) {
            inner.bytes = inner.bytes.saturating_sub(packet.bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Desk, ProposeError};
    use crate::config::Limits;

    fn desk(proposed_bytes: usize) -> Desk {
        Desk::new(Limits { proposed_bytes, parts: 2, record_bytes: 100, ..Limits::default() }, 60)
    }

    #[test]
    fn a_term_that_was_closed_never_opens_again() {
        let desk = desk(1_000);
        desk.open(3);
        assert_eq!(desk.propose(3, vec![vec![1]]), Ok(1));
        assert_eq!(desk.propose(3, vec![vec![2]]), Ok(2));
        desk.close(3);
        desk.open(3);
        assert_eq!(desk.propose(3, vec![vec![3]]), Err((ProposeError::NotLeader, vec![vec![3]])));
        assert!(desk.take(1_000).is_empty());
        desk.open(5);
        assert_eq!(desk.propose(5, vec![vec![3]]), Ok(1), "numbers begin anew with the term");
        desk.close(4);
        assert_eq!(desk.term(), Some(5), "an older term's end closes no newer one");
    }

    #[test]
    fn who_may_not_lead_takes_nothing_and_may_go_on_in_the_same_term() {
        let desk = desk(1_000);
        desk.set_eligible(false);
        desk.open(3);
        assert_eq!((desk.term(), desk.is_open(3)), (None, true));
        assert_eq!(desk.propose(3, vec![vec![1]]), Err((ProposeError::NotLeader, vec![vec![1]])));
        desk.set_eligible(true);
        assert_eq!((desk.term(), desk.propose(3, vec![vec![1]])), (Some(3), Ok(1)));
        desk.set_eligible(false);
        desk.close(3);
        desk.open(4);
        assert_eq!(desk.term(), None, "it holds over terms");
    }

    #[test]
    fn each_limit_holds_at_it_one_above_and_ten_times_above() {
        let desk = desk(200);
        desk.open(1);
        let refused = |parts: Vec<Vec<u8>>| matches!(desk.propose(1, parts), Err((ProposeError::TooLarge { .. }, _)));
        assert!(refused(vec![vec![]; 3]) && refused(vec![vec![]; 20]), "parts");
        assert!(refused(vec![vec![0; 50], vec![0; 51]]) && refused(vec![vec![0; 500], vec![0; 500]]), "bytes of a record");
        assert!(refused(vec![vec![0; 61]]) && refused(vec![vec![0; 600]]), "bytes of a part");
        assert_eq!(desk.propose(1, vec![vec![0; 60], vec![0; 40]]), Ok(1));
        assert_eq!(desk.propose(1, vec![vec![0; 60], vec![0; 40]]), Ok(2));
        assert!(matches!(desk.propose(1, vec![vec![0]]), Err((ProposeError::Busy { bytes: 200, limit: 200 }, _))));
        for packet in desk.take(usize::MAX) {
            desk.committed(&packet);
        }
        assert_eq!(desk.propose(1, vec![vec![0; 60]]), Ok(3));
    }
}
