//! The many-to-one ring: lock-free producers, one consumer that takes in batches.
//!
//! A producer first adds one to `count`; if that finds the ring full or closed it takes it back and gives the value back.
//! Otherwise a slot is certain to be free. It claims one, writes the value, and publishes it by one compare-and-swap onto a
//! list. That step also orders it, so a producer that stops anywhere keeps one slot and hides nobody's value.
//!
//! The consumer takes the whole list at once and reverses it. Values leave in the order in which they were published.
//!
//! The end: `CLOSED` is a bit of `count`, so each push is either before the close, and will be delivered, or after it,
//! and gets its value back. The consumer is done when the bit stands and the count is zero; a refused producer's
//! transient addition can only delay that, and its subtraction rings the bell.
//!
//! A refusal is exact when producers do not race; when several are refused at once, one may be told `Full` although a
//! slot fell free in that instant. Drive it: [`ring`] gives both ends; clone the [`Producer`]; dropping the last one
//! closes.

#[cfg(not(loom))]
use super::{Gauge, Measured};
use super::{Pop, PushError, slots_for};
use crate::primitive::doorbell::Doorbell;
use crate::primitive::planted::{Plant, order, planted};
use crate::primitive::sync::{Arc, AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering, SPINS, UnsafeCell};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem::MaybeUninit;
use core::task::{Context, Poll};
use crossbeam_utils::CachePadded;

/// Bit of `count`: no push after it is accepted.
const CLOSED: u64 = 1 << 63;
/// The end of a list of slots.
const END: u32 = u32::MAX;

/// A ring for `capacity` values (exactly; slots are rounded up to a power of two).
///
/// # Panics
///
/// When the capacity is zero or above [`MAX_CAPACITY`](super::MAX_CAPACITY).
pub fn ring<T: Send>(capacity: usize) -> (Producer<T>, Consumer<T>) {
    let shared = Arc::new(Shared::new(capacity));
    (Producer { shared: shared.clone() }, Consumer { shared, cursor: Cursor::default() })
}

/// The consumer's own state. Holding it shows that the caller is the one consumer.
#[derive(Debug, Default)]
struct Cursor {
    /// The end was seen: it stays seen, whatever refused pushes do to the count.
    done: bool,
}

/// The words that every push touches stand in one line, so that a contended push moves one line only.
struct Entry {
    /// Values accepted and not yet released by the consumer, plus pushes about to be refused; and the `CLOSED` bit.
    count: AtomicU64,
    /// Where the next push looks for a free slot.
    tail: AtomicU64,
    /// The published slots that the consumer has not collected, newest first.
    newest: AtomicU32,
}

struct Slot<T> {
    is_claimed: AtomicBool,
    /// The next slot in its list.
    next: AtomicU32,
    value: UnsafeCell<MaybeUninit<T>>,
}

struct Shared<T> {
    entry: CachePadded<Entry>,
    /// The slots that the consumer has collected, oldest first. Only it uses this.
    oldest: CachePadded<AtomicU32>,
    /// Rung after each publication; the consumer is its owner.
    bell: CachePadded<Doorbell>,
    /// Living producers; the last one closes.
    producers: AtomicUsize,
    capacity: u64,
    mask: u64,
    slots: Box<[Slot<T>]>,
}

// SAFETY: a slot's value is written by the one producer that claimed it and read by the one consumer after the
// publication (release/acquire on `newest`); the slot is reused only after the consumer's release of `is_claimed`.
// Values cross threads, hence `T: Send`; nobody gets a shared reference to one.
unsafe impl<T: Send> Send for Shared<T> {}
// SAFETY: see above.
unsafe impl<T: Send> Sync for Shared<T> {}

impl<T> Shared<T> {
    fn new(capacity: usize) -> Self {
        let slots = slots_for(capacity);
        Self {
            entry: CachePadded::new(Entry { count: AtomicU64::new(0), tail: AtomicU64::new(0), newest: AtomicU32::new(END) }),
            oldest: CachePadded::new(AtomicU32::new(END)),
            bell: CachePadded::new(Doorbell::new()),
            producers: AtomicUsize::new(1),
            capacity: capacity as u64,
            mask: slots as u64 - 1,
            slots: (0..slots)
                .map(|_| Slot {
                    is_claimed: AtomicBool::new(false),
                    next: AtomicU32::new(END),
                    value: UnsafeCell::new(MaybeUninit::uninit()),
                })
                .collect(),
        }
    }

    /// Claims a slot for a push that is counted, so that one is free. Slots are freed nearly in turn, so the first usually is.
    fn claim(&self) -> u32 {
        let mut place = self.entry.tail.fetch_add(1, Ordering::Relaxed) & self.mask;
        let acquire = order(Ordering::Acquire, Plant::RingTicketRelaxed);
        while self.slots[place as usize].is_claimed.compare_exchange(false, true, acquire, Ordering::Relaxed).is_err() {
            place = (place + 1) & self.mask;
        }
        place as u32
    }

    /// Consumer only: the slot of the oldest published value.
    fn oldest(&self) -> Option<&Slot<T>> {
        let mut oldest = self.oldest.load(Ordering::Relaxed);
        if oldest == END && self.entry.newest.load(Ordering::Relaxed) != END {
            let mut place = self.entry.newest.swap(END, Ordering::Acquire);
            while let Some(slot) = self.slots.get(place as usize) {
                let older = slot.next.load(Ordering::Relaxed);
                slot.next.store(oldest, Ordering::Relaxed);
                (oldest, place) = (place, older);
            }
            self.oldest.store(oldest, Ordering::Relaxed);
        }
        self.slots.get(oldest as usize)
    }

    /// Consumer only.
    fn take_oldest(&self) -> Option<T> {
        let slot = self.oldest()?;
        // SAFETY: the slot is published, so written and visible; there is one consumer and it moves on, so the value is read once.
        let value = slot.value.with_mut(|cell| unsafe { (*cell).assume_init_read() });
        self.oldest.store(slot.next.load(Ordering::Relaxed), Ordering::Relaxed);
        slot.is_claimed.store(false, Ordering::Release);
        Some(value)
    }

    fn push(&self, value: T) -> Result<(), PushError<T>> {
        let seen = self.entry.count.fetch_add(1, Ordering::AcqRel);
        if seen & CLOSED != 0 || seen >= self.capacity {
            return Err(self.refuse(seen, value));
        }
        let place = self.claim();
        let slot = &self.slots[place as usize];
        // SAFETY: the claim makes the slot ours alone.
        slot.value.with_mut(|cell| unsafe { (*cell).write(value) });
        let publish = order(Ordering::Release, Plant::RingPublishRelaxed);
        let mut newest = self.entry.newest.load(Ordering::Relaxed);
        loop {
            slot.next.store(newest, Ordering::Relaxed);
            match self.entry.newest.compare_exchange(newest, place, publish, Ordering::Relaxed) {
                Ok(_) => break,
                Err(current) => newest = current,
            }
        }
        self.bell.ring();
        Ok(())
    }

    #[cold]
    fn refuse(&self, seen: u64, value: T) -> PushError<T> {
        let before = self.entry.count.fetch_sub(1, Ordering::AcqRel);
        if before & CLOSED != 0 && !planted(Plant::RingSilentRefusal) {
            // The consumer may be waiting for the count to reach zero.
            self.bell.ring();
        }
        if seen & CLOSED != 0 { PushError::Closed(value) } else { PushError::Full(value) }
    }

    fn close(&self) {
        if self.entry.count.fetch_or(CLOSED, Ordering::AcqRel) & CLOSED == 0 {
            self.bell.ring();
        }
    }

    fn is_closed(&self) -> bool {
        self.entry.count.load(Ordering::Acquire) & CLOSED != 0
    }

    fn len(&self) -> usize {
        (self.entry.count.load(Ordering::Relaxed) & !CLOSED).min(self.capacity) as usize
    }

    fn capacity(&self) -> usize {
        self.capacity as usize
    }

    /// Consumer only: takes the value at its head without giving the room free.
    fn take(&self, _: &mut Cursor) -> Option<T> {
        self.take_oldest()
    }

    /// Consumer only: gives the room of `taken` values free.
    fn release(&self, taken: u64) {
        self.entry.count.fetch_sub(taken, Ordering::Release);
    }

    /// Consumer only: closed, and every accepted value taken.
    fn is_done(&self, cursor: &mut Cursor) -> bool {
        cursor.done = cursor.done || self.entry.count.load(Ordering::Acquire) == CLOSED;
        cursor.done
    }

    fn try_pop(&self, cursor: &mut Cursor) -> Pop<T> {
        match self.take(cursor) {
            Some(value) => {
                self.release(1);
                Pop::Value(value)
            }
            // The end is looked at after the slot: a value accepted before the close keeps the count above zero.
            None if self.is_done(cursor) => Pop::Closed,
            None => Pop::Empty,
        }
    }

    fn pop_batch(&self, cursor: &mut Cursor, out: &mut Vec<T>, most: usize) -> usize {
        // Room first: an allocation that fails must not lose a value that was taken.
        out.reserve(most.min(self.len().max(1)));
        let room = most.min(out.capacity() - out.len());
        let before = out.len();
        out.extend(core::iter::from_fn(|| self.take(cursor)).take(room));
        let taken = out.len() - before;
        if taken > 0 {
            self.release(taken as u64);
        }
        taken
    }
}

#[cfg(not(loom))]
impl<T> Measured for Shared<T> {
    fn length(&self) -> usize {
        self.len()
    }
    fn limit(&self) -> usize {
        self.capacity()
    }
}

impl<T> Drop for Shared<T> {
    fn drop(&mut self) {
        // Both ends are gone, so every value is published.
        while self.take_oldest().is_some() {}
    }
}

/// The way in: clone it for each producing thread.
pub struct Producer<T> {
    shared: Arc<Shared<T>>,
}

impl<T: Send> Producer<T> {
    /// Puts a value in, or gives it back. Lock-free; rings the consumer if it sleeps.
    ///
    /// # Errors
    ///
    /// [`PushError::Full`] or [`PushError::Closed`], each with the value.
    pub fn push(&self, value: T) -> Result<(), PushError<T>> {
        self.shared.push(value)
    }

    /// Closes the ring for all producers: later pushes get their value back, the consumer drains and sees the end.
    pub fn close(&self) {
        self.shared.close();
    }

    /// True once closed, by either side.
    pub fn is_closed(&self) -> bool {
        self.shared.is_closed()
    }

    /// Values standing in the ring now.
    pub fn len(&self) -> usize {
        self.shared.len()
    }

    /// True when nothing stands in the ring.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// How many values the ring holds at most.
    pub fn capacity(&self) -> usize {
        self.shared.capacity()
    }
}

#[cfg(not(loom))]
impl<T: Send + 'static> Producer<T> {
    /// A gauge of the ring's length that outlives both ends.
    pub fn gauge(&self) -> Gauge {
        Gauge::new(self.shared.clone())
    }
}

impl<T> Clone for Producer<T> {
    fn clone(&self) -> Self {
        self.shared.producers.fetch_add(1, Ordering::Relaxed);
        Self { shared: self.shared.clone() }
    }
}

impl<T> Drop for Producer<T> {
    fn drop(&mut self) {
        if self.shared.producers.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.shared.close();
        }
    }
}

/// The way out: one owner. Dropping it closes the ring and drops what stands in it.
pub struct Consumer<T> {
    shared: Arc<Shared<T>>,
    cursor: Cursor,
}

impl<T: Send> Consumer<T> {
    /// Takes the oldest value if one is published. It never waits.
    pub fn try_pop(&mut self) -> Pop<T> {
        self.shared.try_pop(&mut self.cursor)
    }

    /// Takes a value; blocks while there is none; `None` when the ring is closed and drained.
    pub fn pop(&mut self) -> Option<T> {
        let Self { shared, cursor } = self;
        shared.bell.wait(SPINS, || shared.try_pop(cursor).settled())
    }

    /// Appends at most `most` values to `out` without waiting; returns how many. One release for the whole batch.
    pub fn pop_batch(&mut self, out: &mut Vec<T>, most: usize) -> usize {
        self.shared.pop_batch(&mut self.cursor, out, most)
    }

    /// Waits until at least one value stands there, then takes at most `most`; 0 means closed and drained.
    ///
    /// # Panics
    ///
    /// When `most` is zero, which could never tell the end from the emptiness.
    pub fn wait_batch(&mut self, out: &mut Vec<T>, most: usize) -> usize {
        assert!(most > 0, "a batch takes at least one value");
        let Self { shared, cursor } = self;
        shared.bell.wait(SPINS, || match shared.pop_batch(cursor, out, most) {
            0 if shared.is_done(cursor) => Some(0),
            0 => None,
            taken => Some(taken),
        })
    }

    /// The future's form of [`pop`](Self::pop): ready with a value, or with `None` at the end; else the task is woken.
    pub fn poll_pop(&mut self, cx: &mut Context<'_>) -> Poll<Option<T>> {
        let Self { shared, cursor } = self;
        let found = shared.bell.poll(cx, || shared.try_pop(cursor).settled());
        found.map_or(Poll::Pending, Poll::Ready)
    }

    /// Closes the ring; what was accepted can still be taken.
    pub fn close(&self) {
        self.shared.close();
    }

    /// Values standing in the ring now.
    pub fn len(&self) -> usize {
        self.shared.len()
    }

    /// True when nothing stands in the ring.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// How many values the ring holds at most.
    pub fn capacity(&self) -> usize {
        self.shared.capacity()
    }
}

impl<T> Drop for Consumer<T> {
    fn drop(&mut self) {
        self.shared.close();
        // What is published now is dropped now; a push accepted before the close and published later goes with the ring.
        while let Some(value) = self.shared.take(&mut self.cursor) {
            self.shared.release(1);
            drop(value);
        }
    }
}
