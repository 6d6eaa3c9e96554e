//! Deadlines: a heap of ascending runs (`runs`) keyed by (deadline, sequence), re-armed lazily.
//!
//! Every timed record keeps its own [`Timer`]; the heap holds at most one live entry a record, at or before the record's
//! deadline. Moving a deadline later touches the record alone; the entry re-arms itself when it comes up early. A hierarchical
//! wheel was measured and left: one slot's cascade stalled a machine for 10-18 ms. Firing order is (deadline, sequence at which
//! the deadline was set), whatever the heap's layout, so a rebuilt heap fires alike.

mod runs;

use crate::fields::{Fields, Malformed};
use runs::Runs;
use serde::{Deserialize, Serialize};
use tidegate_model::Timestamp;

/// What a deadline belongs to; the number is a slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Timed {
    Conversation(u32),
    Engagement(u32),
    Effect(u32),
    /// The market marks what a seat that leaves can no longer finish.
    Seat(u32),
    /// The first deadline among campaigns' attempts.
    Attempts,
}

/// A record's deadline and its entry in the heap.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Timer {
    pub(crate) deadline: Timestamp,
    sequence: u64,
    /// The live heap entry: (deadline, sequence); sequence 0 when there is none.
    armed: (Timestamp, u64),
}

impl Default for Timer {
    fn default() -> Self {
        Self { deadline: Timestamp::NEVER, sequence: 0, armed: (Timestamp::NEVER, 0) }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) deadline: Timestamp,
    sequence: u64,
    pub(crate) target: Timed,
}

impl Entry {
    fn key(&self) -> (Timestamp, u64) {
        (self.deadline, self.sequence)
    }
}

/// What an entry that came up means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Due {
    /// The record's deadline is reached.
    Fire,
    /// Left over, or early and armed anew.
    Not,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Timers {
    runs: Runs,
    next_sequence: u64,
}

impl Timers {
    pub(crate) fn new(room: usize) -> Self {
        Self { runs: Runs::new(room), next_sequence: 1 }
    }

    /// Reads what was serialised into timers that are new; entries may come in any order.
    pub(crate) fn read(&mut self, fields: &mut Fields<'_>) -> Result<(), Malformed> {
        fields.each(|entry| self.runs.push(entry))?;
        self.next_sequence = fields.next()?;
        Ok(())
    }

    pub(crate) fn reserve(&mut self, room: usize) {
        self.runs.reserve(room);
    }

    pub(crate) fn capacity(&self) -> usize {
        self.runs.capacity()
    }

    /// Writes the reserved memory once; at most `budget` bytes.
    pub(crate) fn prefault(&mut self, budget: &mut usize) {
        self.runs.prefault(budget);
    }

    pub(crate) fn len(&self) -> usize {
        self.runs.len()
    }

    /// Sets a record's deadline ([`Timestamp::NEVER`] for none).
    pub(crate) fn set(&mut self, timer: &mut Timer, target: Timed, deadline: Timestamp) {
        self.set_staged(timer, target, deadline, Timestamp::NEVER);
    }

    /// As [`Self::set`]. A new entry comes up at `latest` or before, and then arms itself again.
    #[inline]
    pub(crate) fn set_staged(&mut self, timer: &mut Timer, target: Timed, deadline: Timestamp, latest: Timestamp) {
        if timer.deadline == deadline {
            return;
        }
        timer.deadline = deadline;
        timer.sequence = self.next_sequence;
        self.next_sequence += 1;
        if deadline < timer.armed.0 || (timer.armed.1 == 0 && deadline != Timestamp::NEVER) {
            self.arm(timer, target, latest);
        }
    }

    fn arm(&mut self, timer: &mut Timer, target: Timed, latest: Timestamp) {
        let deadline = timer.deadline.min(latest);
        timer.armed = (deadline, timer.sequence);
        self.runs.push(Entry { deadline, sequence: timer.sequence, target });
    }

    /// The earliest entry at or before `now`, taken off; and a record whose entry comes up soon.
    #[inline]
    pub(crate) fn pop_due(&mut self, now: Timestamp) -> Option<(Entry, Option<Timed>)> {
        if self.first()? <= now { self.runs.pop() } else { None }
    }

    /// Deadline of the earliest entry; it may turn out to be left over.
    pub(crate) fn first(&self) -> Option<Timestamp> {
        self.runs.first_deadline()
    }

    /// Judges an entry that came up against its record's timer, and re-arms an early one, for `latest` or before.
    pub(crate) fn judge(&mut self, entry: &Entry, timer: &mut Timer, latest: Timestamp) -> Due {
        if timer.armed != entry.key() {
            return Due::Not;
        }
        timer.armed = (Timestamp::NEVER, 0);
        if timer.deadline <= entry.deadline {
            timer.deadline = Timestamp::NEVER;
            return Due::Fire;
        }
        if timer.deadline != Timestamp::NEVER {
            self.arm(timer, entry.target, latest);
        }
        Due::Not
    }
}
