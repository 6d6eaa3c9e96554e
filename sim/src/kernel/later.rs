//! Entries that will most likely not count by their time, kept unsorted until shortly before it.
//!
//! Nearly everybody who waits is answered before his patience ends, and each timer that is left over costs an ordered queue as much as one
//! that counts. So such timers lie unsorted in slots of about four seconds (the simplest timing wheel of Varghese and Lauck 1987).
//! A slot is opened when its time is near; those that count still go into the [`Wheel`], under the keys that they always had, so the order
//! of events does not change. Most are gone by then, and cost a place in a list.

use super::heap::Key;
use super::wheel::Wheel;

/// A slot is 2¹² ms long.
const SLOT_SHIFT: u32 = 12;
/// The slots reach some 17 minutes ahead; whatever is later is given back.
const SLOTS: u64 = 256;

#[derive(Clone, Debug)]
pub(super) struct Later {
    /// The slot of number `n` lies at `n` modulo [`SLOTS`].
    slots: Box<[Vec<Key>; SLOTS as usize]>,
    len: usize,
    /// The first slot that is not open.
    next: u64,
}

impl Later {
    pub(super) fn new() -> Self {
        Self { slots: Box::new([const { Vec::new() }; SLOTS as usize]), len: 0, next: 0 }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// When the next slot is to be opened, if there are keys: nothing here comes before.
    #[inline]
    pub(super) fn opens_at(&self) -> u64 {
        self.next << SLOT_SHIFT
    }

    /// Takes a key of the time `at`, or gives it back because its slot is open, or too far ahead.
    #[inline(always)]
    pub(super) fn put(&mut self, key: Key, at: u64, now: u64) -> Option<Key> {
        if self.len == 0 {
            self.next = (now >> SLOT_SHIFT) + 1;
        }
        let slot = at >> SLOT_SHIFT;
        if slot.wrapping_sub(self.next) >= SLOTS {
            return Some(key);
        }
        self.slots[(slot % SLOTS) as usize].push(key);
        self.len += 1;
        None
    }

    /// Opens the next slot: what `keep` says goes into the wheel.
    #[inline(never)]
    pub(super) fn open(&mut self, wheel: &mut Wheel, keep: impl Fn(Key) -> bool) {
        let slot = &mut self.slots[(self.next % SLOTS) as usize];
        self.next += 1;
        self.len -= slot.len();
        slot.iter().filter(|key| keep(**key)).for_each(|key| wheel.push(*key));
        slot.clear();
    }

    pub(super) fn retain(&mut self, keep: impl Fn(Key) -> bool) {
        self.slots.iter_mut().for_each(|slot| slot.retain(|key| keep(*key)));
        self.len = self.slots.iter().map(Vec::len).sum();
    }
}
