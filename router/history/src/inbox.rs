//! Where a cell leaves its entries for the projector, and where others learn how far that has come.

use crate::change::Queue;
use crate::projector::Cursor;
use parking_lot::{Condvar, Mutex};
use std::time::Duration;
use tidegate_cell::cell::{Follower, Step};
use tidegate_model::{Millis, Seq, Timestamp};

/// With so much waiting, the projector does not wait for its next round.
const URGENT_BYTES: usize = 4 << 20;
/// While the database fails, no more than this waits in memory. The log has it all.
const OUTAGE_BYTES: usize = 1 << 20;

/// One cell's.
#[derive(Default)]
pub(crate) struct Inbox {
    state: Mutex<State>,
    /// Wakes the projector.
    wanted: Condvar,
    /// Wakes those who wait for it.
    progressed: Condvar,
}

#[derive(Default)]
struct State {
    queue: Queue,
    /// None until the database has been read.
    stored: Option<Cursor>,
    /// The log time of the oldest entry that is not stored.
    behind_since: Option<Timestamp>,
    is_urgent: bool,
    is_failing: bool,
    is_closed: bool,
}

impl State {
    fn stored(&self) -> Seq {
        self.stored.map_or(Seq(0), |cursor| cursor.seq)
    }
}

impl Follower for Inbox {
    fn begin(&self, seq: Seq) {
        self.state.lock().queue = Queue::at(seq, Timestamp(0));
    }

    fn step(&self, step: &Step<'_>) {
        let mut state = self.state.lock();
        state.queue.push(step);
        if state.is_failing {
            state.queue.limit(OUTAGE_BYTES);
        }
        if step.seq > state.stored() {
            state.behind_since.get_or_insert(step.at);
        }
        if state.queue.bytes > URGENT_BYTES && !std::mem::replace(&mut state.is_urgent, true) {
            self.wanted.notify_one();
        }
    }

    fn stored(&self) -> Seq {
        self.state.lock().stored()
    }

    fn stored_before(&self) -> Timestamp {
        self.cursor().map_or(Timestamp(0), |cursor| cursor.at)
    }
}

impl Inbox {
    /// Waits for the projector's next round. False once the history closes.
    pub fn pause(&self, longest: Duration) -> bool {
        let mut state = self.state.lock();
        self.wanted.wait_while_for(&mut state, |state| !state.is_closed && (state.is_failing || !state.is_urgent), longest);
        state.is_urgent = false;
        !state.is_closed
    }

    pub fn take_into(&self, backlog: &mut Queue) {
        let mut state = self.state.lock();
        backlog.take_from(&mut state.queue);
        if state.is_failing {
            backlog.limit(OUTAGE_BYTES);
        }
    }

    pub fn set_stored(&self, cursor: Cursor) {
        let mut state = self.state.lock();
        if state.stored.replace(cursor) != Some(cursor) && cursor.seq.0 > 0 {
            state.behind_since = (cursor.seq < state.queue.last).then_some(cursor.at);
        }
        self.progressed.notify_all();
    }

    /// The database may no longer hold what was stored.
    pub fn forget_stored(&self) {
        self.state.lock().stored = None;
    }

    pub fn is_failing(&self) -> bool {
        self.state.lock().is_failing
    }

    /// Returns what it was before.
    pub fn set_failing(&self, is_failing: bool) -> bool {
        let was = std::mem::replace(&mut self.state.lock().is_failing, is_failing);
        self.progressed.notify_all();
        was
    }

    pub fn cursor(&self) -> Option<Cursor> {
        self.state.lock().stored
    }

    /// Waits until everything that is decided by now is stored, and says whether it is.
    pub fn catch_up(&self, longest: Duration) -> bool {
        let mut state = self.state.lock();
        let wanted = state.queue.last;
        if state.stored() < wanted {
            state.is_urgent = true;
            self.wanted.notify_one();
            self.progressed.wait_while_for(&mut state, |state| state.stored() < wanted && !state.is_failing, longest);
        }
        state.stored() >= wanted
    }

    /// The entries that are not stored, and the age of the oldest.
    pub fn lag(&self, now: Timestamp) -> (u64, Millis) {
        let state = self.state.lock();
        (state.queue.last.0.saturating_sub(state.stored().0), state.behind_since.map_or(Millis(0), |since| now.since(since)))
    }

    pub fn close(&self) {
        self.state.lock().is_closed = true;
        self.wanted.notify_all();
    }

    pub fn is_closed(&self) -> bool {
        self.state.lock().is_closed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::output::{Output, Presence, SeatNotice};
    use tidegate_model::{SeatId, TenantId};

    #[test]
    fn an_outage_keeps_little_in_memory_and_leaves_the_rest_to_the_log() {
        let (inbox, mut backlog) = (Inbox::default(), Queue::default());
        let outputs = [Output::Seat { seat: SeatId(1), notice: SeatNotice::Presence { presence: Presence::Ready } }];
        inbox.set_failing(true);
        for seq in 1..=100_000 {
            inbox.step(&Step { tenant: TenantId(1), seq: Seq(seq), at: Timestamp(seq), outputs: &outputs, entry: &|_| None });
            if seq % 1_000 == 0 {
                inbox.take_into(&mut backlog);
                assert!(backlog.bytes <= OUTAGE_BYTES);
            }
        }
        assert_eq!(backlog.last, Seq(100_000));
        assert_eq!(backlog.after.0 + backlog.changes.len() as u64, 100_000, "it knows from where on it must read the log");
    }
}
