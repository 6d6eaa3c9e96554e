//! Shares a deterministic object between threads without a lock: a log ordered by compare-and-swap, and a replica for each [`Handle`].
//!
//! A call is appended to a ring by one compare-and-swap, which both orders and publishes it. The caller then takes a free replica and
//! applies the log up to its own call. A handle holds one replica at most, so one is always free. Whoever applies another thread's
//! call leaves the answer in its entry.
//!
//! A slot is reused once every replica has applied its entry, or a checkpoint covers it. Checkpoints are only made while a thread is
//! stopped with a replica, which is later restored from one. So memory stays bounded.
//!
//! Progress: lock-free. Allocation, and whatever the object itself does, lie outside that guarantee.

mod hazard;
#[cfg(all(test, feature = "std", not(any(loom, shuttle))))]
mod tests;

use crate::primitive::planted::{order, planted};
use crate::primitive::sync::{Arc, AtomicBool, AtomicPtr, AtomicU64, Ordering, UnsafeCell, spin_loop};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ptr;
use hazard::{Hazard, Retired};

/// Entries that a caller applies before it looks for its answer, and for a fresher replica.
const STEP: u64 = 64;
/// A handle stays with its own replica, which is in its core's cache, while that lags by no more than this.
const OWN_LAG_MAX: u64 = 4;
/// Every so many calls, one caller catches up a replica that nobody uses.
const WARM_EVERY: u64 = 2;

/// A bug that loom's models plant in the log, to show that they would find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogPlant {
    /// A caller takes a position that another has published, but not yet moved the tail past.
    PositionTakenTwice,
    /// A slot is reused although a replica still needs its entry.
    ReusedEarly,
    /// A replica is given back without release.
    ReplicaReleaseRelaxed,
    /// A reader does not check that its pointer was still published when it named it.
    HazardNoRecheck,
}

/// An object whose answers depend only on the calls that it was given.
pub trait Deterministic: Send + Sized {
    /// What is asked. Every replica reads it.
    type Call: Send + Sync;
    /// What the caller gets.
    type Answer: Send;
    /// A copy of the state.
    type Checkpoint: Send + Sync;

    /// Handles one call.
    fn apply(&mut self, call: &Self::Call) -> Self::Answer;

    /// Copies the state.
    fn checkpoint(&self) -> Self::Checkpoint;

    /// An object that goes on as the copied one would.
    fn restore(checkpoint: &Self::Checkpoint) -> Self;
}

struct Entry<D: Deterministic> {
    position: u64,
    call: D::Call,
    /// A box that another thread has left for the caller.
    answer: AtomicPtr<D::Answer>,
    /// Saves other threads that box once the caller has its answer.
    is_answered: AtomicBool,
}

struct Checkpoint<D: Deterministic> {
    /// How many entries it covers.
    applied: u64,
    state: D::Checkpoint,
}

#[repr(align(128))]
struct Replica<D> {
    is_taken: AtomicBool,
    /// How many entries it has applied.
    applied: AtomicU64,
    state: UnsafeCell<D>,
}

/// What belongs to one handle. It lives in the log, because what the handle has retired may outlive it.
#[repr(align(128))]
struct Local<D: Deterministic> {
    /// The handle's own entry, and the entry or checkpoint that it reads.
    own: Hazard,
    reading: Hazard,
    entries: UnsafeCell<Retired<Entry<D>>>,
    checkpoints: UnsafeCell<Retired<Checkpoint<D>>>,
}

#[repr(align(128))]
struct Tail(AtomicU64);

struct Log<D: Deterministic> {
    /// The entry at position `p` is in slot `p % slots.len()`.
    slots: Box<[AtomicPtr<Entry<D>>]>,
    /// Every position below it is published. It may lag, and any thread moves it on.
    tail: Tail,
    checkpoint: AtomicPtr<Checkpoint<D>>,
    /// At most the `applied` of the checkpoint.
    checkpointed: AtomicU64,
    replicas: Box<[Replica<D>]>,
    locals: Box<[Local<D>]>,
}

// SAFETY: a replica's state is used only by the thread that has taken it, and a `Local`'s lists only by its handle. Calls and
// checkpoints are shared and answers are moved, as the bounds of `Deterministic` allow.
unsafe impl<D: Deterministic> Send for Log<D> {}
// SAFETY: as above.
unsafe impl<D: Deterministic> Sync for Log<D> {}

/// One thread's access to the object.
pub struct Handle<D: Deterministic> {
    log: Arc<Log<D>>,
    index: usize,
    /// Positions below this can be appended without overwriting an entry that is still needed.
    room_until: u64,
    /// Stays set after a panic, which may have left a replica taken.
    is_busy: bool,
}

/// A handle for each of the replicas, which must be equal. The log holds the last `capacity` calls.
///
/// # Panics
/// If `capacity` is not a power of two.
pub fn share<D: Deterministic>(replicas: Vec<D>, capacity: usize) -> Vec<Handle<D>> {
    assert!(capacity.is_power_of_two(), "the log's capacity must be a power of two");
    let count = replicas.len();
    let replica = |state| Replica { is_taken: AtomicBool::new(false), applied: AtomicU64::new(0), state: UnsafeCell::new(state) };
    let local = |_| Local {
        own: Hazard::new(),
        reading: Hazard::new(),
        entries: UnsafeCell::new(Retired::new()),
        checkpoints: UnsafeCell::new(Retired::new()),
    };
    let log = Arc::new(Log {
        slots: (0..capacity).map(|_| AtomicPtr::new(ptr::null_mut())).collect(),
        tail: Tail(AtomicU64::new(0)),
        checkpoint: AtomicPtr::new(ptr::null_mut()),
        checkpointed: AtomicU64::new(0),
        replicas: replicas.into_iter().map(replica).collect(),
        locals: (0..count).map(local).collect(),
    });
    (0..count).map(|index| Handle { log: Arc::clone(&log), index, room_until: 0, is_busy: false }).collect()
}

impl<D: Deterministic> Handle<D> {
    /// Appends a call. Returns its position in the log and its answer.
    ///
    /// # Panics
    /// If the object panics, and at every later use of this handle.
    pub fn call(&mut self, call: D::Call) -> (u64, D::Answer) {
        self.enter();
        let entry = self.append(call);
        // SAFETY: the hazard `own` names it until the next call.
        let entry = unsafe { &*entry };
        let end = entry.position + 1;
        let answer = loop {
            if let Some(answer) = entry.take_answer() {
                break answer;
            }
            if let Some(answer) = self.take_replica(end).advance(end, STEP, Some(entry)) {
                break answer;
            }
        };
        entry.is_answered.store(true, Ordering::Relaxed);
        self.keep_warm(end);
        self.is_busy = false;
        (entry.position, answer)
    }

    /// Looks at a state that includes every call that has returned.
    ///
    /// # Panics
    /// As [`Self::call`].
    pub fn read<R>(&mut self, look: impl FnOnce(&D) -> R) -> R {
        self.enter();
        let end = self.log.tail.0.load(Ordering::Acquire);
        let seen = loop {
            let mut taken = self.take_replica(end);
            taken.advance(end, STEP, None);
            if taken.replica.applied() >= end {
                break taken.with_state(|state| look(state));
            }
        };
        self.is_busy = false;
        seen
    }

    fn enter(&mut self) {
        assert!(!core::mem::replace(&mut self.is_busy, true), "an earlier call through this handle panicked");
    }

    fn local(&self) -> &Local<D> {
        &self.log.locals[self.index]
    }

    fn append(&mut self, call: D::Call) -> *const Entry<D> {
        let new = Entry { position: 0, call, answer: AtomicPtr::new(ptr::null_mut()), is_answered: AtomicBool::new(false) };
        let new = Box::into_raw(Box::new(new));
        self.local().own.set(new);
        loop {
            let position = self.log.tail.0.load(Ordering::Acquire);
            self.make_room(position);
            let slot = self.log.slot(position);
            let old = self.local().reading.protect(slot);
            // SAFETY: the hazard names it.
            let is_free =
                unsafe { old.as_ref() }.is_none_or(|old| old.position < position) || planted(LogPlant::PositionTakenTwice);
            // SAFETY: the entry is not published yet.
            unsafe { (*new).position = position };
            let has_won = is_free && slot.compare_exchange(old, new, Ordering::AcqRel, Ordering::Acquire).is_ok();
            self.log.tail.0.fetch_max(position + 1, Ordering::AcqRel);
            if has_won {
                // SAFETY: the exchange has unlinked it.
                unsafe { self.retire(&self.local().entries, old, self.log.slots.len().min(64)) };
                return new;
            }
        }
    }

    /// Frees a box once nobody reads it, together with others when `batch` have gathered.
    ///
    /// # Safety
    /// As for [`Retired::push`]. The list is this handle's.
    unsafe fn retire<T>(&self, list: &UnsafeCell<Retired<T>>, pointer: *mut T, batch: usize) {
        self.local().reading.set(ptr::null_mut::<()>());
        list.with_mut(|list| {
            // SAFETY: only this handle uses its lists, and never twice at once.
            let list = unsafe { &mut *list };
            // SAFETY: the caller's promise.
            unsafe { list.push(pointer) };
            if list.len() >= batch {
                list.free_unused(self.log.locals.iter().flat_map(|local| [&local.own, &local.reading]));
            }
        });
    }

    /// Returns once the slot of `position` may be overwritten.
    fn make_room(&mut self, position: u64) {
        while position >= self.room_until && !planted(LogPlant::ReusedEarly) {
            let replicas = self.log.replicas.iter().map(|replica| (replica.applied(), replica));
            let Some((applied, slowest)) = replicas.min_by_key(|(applied, _)| *applied) else { return };
            self.room_until = applied.max(self.log.checkpointed.load(Ordering::Acquire)) + self.log.slots.len() as u64;
            if position < self.room_until {
                return;
            }
            match self.try_take(slowest) {
                Some(mut taken) => drop(taken.advance(position, u64::MAX, None)),
                None => self.publish_checkpoint(position),
            }
        }
    }

    fn publish_checkpoint(&self, end: u64) {
        let mut taken = self.take_replica(end);
        taken.advance(end, u64::MAX, None);
        let applied = taken.replica.applied();
        let new = Box::into_raw(Box::new(Checkpoint { applied, state: taken.with_state(|state| state.checkpoint()) }));
        drop(taken);
        let shared = &self.log.checkpoint;
        let unused = loop {
            let old = self.local().reading.protect(shared);
            // SAFETY: the hazard names it.
            if unsafe { old.as_ref() }.is_some_and(|old| old.applied >= applied) {
                break new;
            }
            if shared.compare_exchange(old, new, Ordering::AcqRel, Ordering::Acquire).is_ok() {
                break old;
            }
        };
        self.log.checkpointed.fetch_max(applied, Ordering::AcqRel);
        // SAFETY: it was never published, or the exchange has unlinked it.
        unsafe { self.retire(&self.local().checkpoints, unused, 1) };
    }

    /// The handle's own replica if that is near `end`, or else the freshest free one.
    fn take_replica(&self, end: u64) -> Taken<'_, D> {
        let own = &self.log.replicas[self.index];
        let mut wanted = Some(own).filter(|own| own.applied() + OWN_LAG_MAX >= end);
        loop {
            if let Some(taken) = wanted.and_then(|replica| self.try_take(replica)) {
                return taken;
            }
            let free = self.log.replicas.iter().filter(|replica| !replica.is_taken.load(Ordering::Relaxed));
            wanted = free.max_by_key(|replica| replica.applied());
            if wanted.is_none() {
                // Other threads changed replicas during the search.
                spin_loop();
            }
        }
    }

    fn try_take<'a>(&'a self, replica: &'a Replica<D>) -> Option<Taken<'a, D>> {
        let is_ours = replica.is_taken.compare_exchange(false, true, Ordering::Acquire, Ordering::Relaxed).is_ok();
        is_ours.then(|| Taken { handle: self, replica, is_torn: false })
    }

    /// Catches up the replicas in turn, so that an occasional caller finds a fresh one. One that lags gains two entries for each new one.
    fn keep_warm(&self, end: u64) {
        if !end.is_multiple_of(WARM_EVERY) {
            return;
        }
        let count = self.log.replicas.len() as u64;
        let replica = &self.log.replicas[(end / WARM_EVERY % count) as usize];
        let round = WARM_EVERY * count;
        if let Some(mut taken) = (replica.applied() + round <= end).then(|| self.try_take(replica)).flatten() {
            taken.advance(end, 2 * round, None);
        }
    }
}

/// A replica that one thread has taken.
struct Taken<'a, D: Deterministic> {
    handle: &'a Handle<D>,
    replica: &'a Replica<D>,
    /// Set while the state is in use. After a panic the replica stays taken, as if its thread had stopped.
    is_torn: bool,
}

impl<D: Deterministic> Taken<'_, D> {
    /// Applies at most `most` of the entries below `end`, which are published. Returns the answer to `own` if that was among them.
    fn advance(&mut self, end: u64, most: u64, own: Option<&Entry<D>>) -> Option<D::Answer> {
        let (handle, replica) = (self.handle, self.replica);
        let reading = &handle.local().reading;
        let mut next = replica.applied();
        let end = end.min(next.saturating_add(most));
        let mut own_answer = None;
        while next < end {
            // SAFETY: the position is published, so its slot is not null, and the hazard names the entry.
            let entry = unsafe { &*reading.protect(handle.log.slot(next)) };
            if entry.position == next {
                let answer = self.with_state(|state| state.apply(&entry.call));
                if own.is_some_and(|own| ptr::eq(own, entry)) {
                    own_answer = Some(answer);
                } else {
                    entry.leave_answer(answer);
                }
                next += 1;
            } else {
                // SAFETY: the hazard names it.
                let checkpoint = unsafe { reading.protect(&handle.log.checkpoint).as_ref() };
                let checkpoint = checkpoint.filter(|newest| newest.applied > next).expect("a checkpoint covers every reused slot");
                self.with_state(|state| *state = D::restore(&checkpoint.state));
                next = checkpoint.applied;
            }
            replica.applied.store(next, Ordering::Release);
        }
        own_answer
    }

    fn with_state<R>(&mut self, work: impl FnOnce(&mut D) -> R) -> R {
        self.is_torn = true;
        // SAFETY: this thread has taken the replica, and `self` is borrowed mutably.
        let result = self.replica.state.with_mut(|state| work(unsafe { &mut *state }));
        self.is_torn = false;
        result
    }
}

impl<D: Deterministic> Drop for Taken<'_, D> {
    fn drop(&mut self) {
        self.replica.is_taken.store(self.is_torn, order(Ordering::Release, LogPlant::ReplicaReleaseRelaxed));
    }
}

impl<D> Replica<D> {
    fn applied(&self) -> u64 {
        self.applied.load(Ordering::Acquire)
    }
}

impl<D: Deterministic> Log<D> {
    fn slot(&self, position: u64) -> &AtomicPtr<Entry<D>> {
        &self.slots[position as usize & (self.slots.len() - 1)]
    }
}

impl<D: Deterministic> Drop for Log<D> {
    fn drop(&mut self) {
        for slot in &self.slots {
            drop(take_box(slot));
        }
        drop(take_box(&self.checkpoint));
    }
}

impl<D: Deterministic> Entry<D> {
    fn leave_answer(&self, answer: D::Answer) {
        if self.is_answered.load(Ordering::Relaxed) || !self.answer.load(Ordering::Relaxed).is_null() {
            return;
        }
        let answer = Box::into_raw(Box::new(answer));
        if self.answer.compare_exchange(ptr::null_mut(), answer, Ordering::Release, Ordering::Relaxed).is_err() {
            // SAFETY: it was not published.
            drop(unsafe { Box::from_raw(answer) });
        }
    }

    fn take_answer(&self) -> Option<D::Answer> {
        take_box(&self.answer).map(|answer| *answer)
    }
}

impl<D: Deterministic> Drop for Entry<D> {
    fn drop(&mut self) {
        drop(self.take_answer());
    }
}

/// Takes a box that nobody reads through the pointer: an answer, or anything of a log that is being dropped.
fn take_box<T>(pointer: &AtomicPtr<T>) -> Option<Box<T>> {
    let taken = pointer.swap(ptr::null_mut(), Ordering::Acquire);
    // SAFETY: these pointers come from `Box::into_raw`, and the swap gives each to one thread.
    (!taken.is_null()).then(|| unsafe { Box::from_raw(taken) })
}
