//! Where a cell leaves its entries for the projector, and where others learn how far that has come.

use crate::change::Queue;
use crate::projector::Cursor;
use crate::spill::{Part, Spill};
use parking_lot::{Condvar, Mutex};
use std::path::PathBuf;
use std::time::Duration;
use tidegate_cell::cell::{Follower, Step};
use tidegate_model::{Millis, Seq, Timestamp};

/// With so much waiting, the projector does not wait for its next round.
const URGENT_BYTES: usize = 4 << 20;
/// With so much, it goes to a file. The rest of the queue's limit is room for the time that writing takes.
const SPILL_BYTES: usize = 24 << 20;
/// While the database fails, no more than this waits in memory. The log has it all.
const OUTAGE_BYTES: usize = 1 << 20;

/// One cell's.
pub(crate) struct Inbox {
    state: Mutex<State>,
    /// Wakes the projector.
    wanted: Condvar,
    /// Wakes those who wait for it.
    progressed: Condvar,
}

struct State {
    /// The entries before those in `queue`.
    spill: Spill,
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
        } else if state.queue.bytes > SPILL_BYTES && state.stored.is_some() {
            // Until the cursor is known, these may be entries that a start replays and the database has.
            let State { spill, queue, .. } = &mut *state;
            spill.push(queue);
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
    /// What does not fit into memory waits in `dir`.
    pub fn new(dir: PathBuf) -> Self {
        let state = State {
            spill: Spill::new(dir),
            queue: Queue::default(),
            stored: None,
            behind_since: None,
            is_urgent: false,
            is_failing: false,
            is_closed: false,
        };
        Self { state: Mutex::new(state), wanted: Condvar::new(), progressed: Condvar::new() }
    }

    /// Waits for the projector's next round. False once the history closes.
    pub fn pause(&self, longest: Duration) -> bool {
        let mut state = self.state.lock();
        self.wanted.wait_while_for(&mut state, |state| !state.is_closed && (state.is_failing || !state.is_urgent), longest);
        state.is_urgent = false;
        !state.is_closed
    }

    /// Adds the oldest entries that wait: one file's, or else those in memory.
    pub fn take_into(&self, backlog: &mut Queue) {
        let mut state = self.state.lock();
        let is_failing = state.is_failing;
        // The replay that fills a gap passes these entries too. Their files are closed once the lock is free.
        let _useless = (is_failing || !state.spill.leads_to(&state.queue)).then(|| state.spill.take_all());
        let next = state.spill.pop().ok_or_else(|| state.queue.take());
        state.is_urgent |= next.is_ok();
        drop(state);
        backlog.append(next.map_or_else(|in_memory| in_memory, Part::read));
        if is_failing {
            backlog.limit(OUTAGE_BYTES);
        }
    }

    /// Whether it still has every entry after `seq`.
    pub fn has_all_after(&self, seq: Seq) -> bool {
        let state = self.state.lock();
        state.spill.leads_to(&state.queue) && state.spill.after().unwrap_or(state.queue.after) == seq
    }

    /// Whether more waits than fits into memory.
    pub fn is_far_behind(&self) -> bool {
        !self.state.lock().spill.is_empty()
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
    use crate::change::{Change, What};
    use tidegate_model::output::{Output, Presence, SeatNotice};
    use tidegate_model::{SeatId, TenantId};

    #[test]
    fn an_outage_keeps_little_in_memory_and_leaves_the_rest_to_the_log() {
        let (inbox, mut backlog) = (Inbox::new(PathBuf::new()), Queue::default());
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

    /// Enough entries for three files and some more.
    const MANY: u64 = (3 * SPILL_BYTES / size_of::<Change>() + 1_000) as u64;

    /// An inbox whose projector has taken none of these entries.
    fn neglected(dir: PathBuf, entries: impl Iterator<Item = u64>) -> Inbox {
        let inbox = Inbox::new(dir);
        inbox.set_stored(Cursor::default());
        for seq in entries {
            let outputs = [Output::Seat { seat: SeatId(seq), notice: SeatNotice::Presence { presence: Presence::Ready } }];
            inbox.step(&Step { tenant: TenantId(1), seq: Seq(seq), at: Timestamp(seq), outputs: &outputs, entry: &|_| None });
            while !inbox.state.lock().spill.is_written() {
                std::thread::yield_now();
            }
        }
        inbox
    }

    #[test]
    fn a_projector_that_is_far_behind_gets_every_entry_without_the_log() {
        let home = tempfile::tempdir().expect("a directory");
        let inbox = neglected(home.path().into(), 1..=MANY);
        assert!(inbox.is_far_behind() && inbox.has_all_after(Seq(0)));
        assert_eq!(home.path().read_dir().expect("listed").count(), 0, "no file can outlive the process");
        let mut backlog = Queue::default();
        while backlog.last < Seq(MANY) {
            let stored = backlog.last;
            inbox.take_into(&mut backlog);
            assert_eq!((backlog.after, backlog.changes.len() as u64), (stored, backlog.last.0 - stored.0));
            let is_own = |(change, seq): (&Change, u64)| matches!(change.what, What::Seat(seat, _) if seat.0 == seq);
            assert!(backlog.changes.iter().zip(stored.0 + 1..).all(is_own));
            backlog.trim(backlog.last);
        }
        assert!(!inbox.is_far_behind());
    }

    #[test]
    fn entries_that_are_lost_on_the_way_are_left_to_the_log() {
        let home = tempfile::tempdir().expect("a directory");
        let mut backlog = Queue::default();
        let inbox = neglected(home.path().into(), (1..=MANY).chain([MANY + 2]));
        assert!(!inbox.has_all_after(Seq(0)));
        inbox.take_into(&mut backlog);
        assert_eq!((backlog.after, backlog.last, inbox.is_far_behind()), (Seq(MANY + 1), Seq(MANY + 2), false));

        let no_directory = home.path().join("file");
        std::fs::write(&no_directory, "").expect("written");
        let mut backlog = Queue::default();
        neglected(no_directory, 1..=MANY).take_into(&mut backlog);
        assert!(backlog.after > Seq(0) && backlog.after == backlog.last);
    }
}
