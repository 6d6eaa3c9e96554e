//! The agenda: a calendar without a slab, for drivers whose events are a kind and a place in a table of their own.
//!
//! An entry is one 128-bit key: time, sequence, kind, place. Nothing is ever taken back: whoever schedules keeps the sequence
//! number of the entry that counts, and an entry that comes up with another one is left over and discarded. So a patience timer
//! of somebody who was answered costs nothing until it surfaces, and next to nothing then if it came by [`Agenda::schedule_later`];
//! [`Agenda::retain`] sheds such entries when they outnumber the live ones. Two entries at one time come out in the order in which
//! they were scheduled, except that deadlines of the policy come before all others.
//!
//! It knows neither what a kind means nor how many entries are live. [`super::Calendar`] owns its events and cancels by handle;
//! this one is for the tight loop (`--bench kernel` has both, beside a calendar queue).

use super::heap::Key;
use super::later::Later;
use super::wheel::Wheel;
use tidegate_model::Timestamp;

/// Names one entry, so that its owner can tell it from one that was left over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EntryId(u64);

impl EntryId {
    /// No entry.
    pub const NONE: Self = Self(0);
}

/// An entry whose time has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// When.
    pub at: Timestamp,
    /// Which.
    pub id: EntryId,
    /// What, in the driver's own numbers.
    pub kind: u8,
    /// Of whom, in the driver's own numbers.
    pub place: u32,
}

const PLACE_BITS: u32 = 32;
const KIND_BITS: u32 = 8;
const SEQUENCE_BITS: u32 = 40;
const AT_SHIFT: u32 = PLACE_BITS + KIND_BITS + SEQUENCE_BITS;
/// Times reach this far: 2⁴⁸ ms, some 8,900 years.
const AT_MAX: u64 = 1 << 48;
const SEQUENCE_MAX: u64 = 1 << SEQUENCE_BITS;
/// The highest bit of a sequence number is set for every entry that is not a deadline.
const ORDINARY: u64 = SEQUENCE_MAX / 2;

/// See the module.
#[derive(Clone, Debug)]
pub struct Agenda {
    wheel: Wheel,
    later: Later,
    next: u64,
}

impl Default for Agenda {
    fn default() -> Self {
        Self::new()
    }
}

impl Agenda {
    /// An empty agenda.
    pub fn new() -> Self {
        Self { wheel: Wheel::new(), later: Later::new(), next: 1 }
    }

    /// Entries, left-over ones included.
    #[inline]
    pub fn len(&self) -> usize {
        self.wheel.len() + self.later.len()
    }

    /// Whether no entry is left.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Entries scheduled so far.
    pub fn scheduled(&self) -> u64 {
        self.next - 1
    }

    /// Schedules. O(1) for near times that are not crowded, else O(log₄ n).
    ///
    /// # Panics
    /// Past 2³⁹ entries in the agenda's life, or a time of 2⁴⁸ ms.
    #[inline]
    pub fn schedule(&mut self, at: Timestamp, kind: u8, place: u32) -> EntryId {
        let (id, key) = self.key(at, ORDINARY, kind, place);
        self.wheel.push(key);
        id
    }

    /// Schedules an entry that will most likely not count when its time comes. Call [`Self::settle`] before each look at the next
    /// entry. O(1); as [`Self::schedule`] for times more than 17 minutes from `now`.
    ///
    /// # Panics
    /// As [`Self::schedule`].
    #[inline(always)]
    pub fn schedule_later(&mut self, now: Timestamp, at: Timestamp, kind: u8, place: u32) -> EntryId {
        let entry = self.key(at, ORDINARY, kind, place);
        self.put_later(entry, now, at)
    }

    /// As [`Self::schedule_later`], but before all other entries of its millisecond.
    #[inline(always)]
    pub(crate) fn schedule_deadline(&mut self, now: Timestamp, at: Timestamp, kind: u8, place: u32) -> EntryId {
        let entry = self.key(at, 0, kind, place);
        self.put_later(entry, now, at)
    }

    /// As [`Self::schedule`], but before all other entries of its millisecond.
    pub(crate) fn schedule_first(&mut self, at: Timestamp, kind: u8, place: u32) -> EntryId {
        let (id, key) = self.key(at, 0, kind, place);
        self.wheel.push(key);
        id
    }

    /// Whether the next entry is a deadline.
    #[inline]
    pub(crate) fn is_deadline_next(&self) -> bool {
        self.wheel.top().is_some_and(|key| entry(key).id.0 < ORDINARY)
    }

    #[inline(always)]
    fn put_later(&mut self, (id, key): (EntryId, Key), now: Timestamp, at: Timestamp) -> EntryId {
        if let Some(key) = self.later.put(key, at.0, now.0) {
            self.push_refused(key);
        }
        id
    }

    #[inline(never)]
    fn push_refused(&mut self, key: Key) {
        self.wheel.push(key);
    }

    /// Brings up what was scheduled for later and may be next, if it comes by `until`, but for what does not count any more.
    #[inline(always)]
    pub fn settle(&mut self, until: Timestamp, counts: impl Fn(&Entry) -> bool) {
        while self.later.opens_at() <= until.0.min(self.next_ms()) && self.later.len() > 0 {
            self.later.open(&mut self.wheel, |key| counts(&entry(key)));
        }
    }

    #[inline(always)]
    fn key(&mut self, at: Timestamp, rank: u64, kind: u8, place: u32) -> (EntryId, Key) {
        assert!(self.next < ORDINARY && at.0 < AT_MAX, "the agenda is out of numbers");
        let id = EntryId(rank | self.next);
        self.next += 1;
        let low = u128::from(id.0) << (PLACE_BITS + KIND_BITS) | u128::from(kind) << PLACE_BITS | u128::from(place);
        (id, Key(u128::from(at.0) << AT_SHIFT | low))
    }

    /// The time of the next entry, left over or not.
    #[inline]
    pub fn next_time(&self) -> Option<Timestamp> {
        Some(Timestamp(self.next_ms())).filter(|at| at.0 != u64::MAX)
    }

    /// The same in milliseconds; `u64::MAX` for none.
    #[inline]
    pub(crate) fn next_ms(&self) -> u64 {
        self.wheel.next_ms()
    }

    /// Hands out the next entry.
    #[inline(always)]
    pub fn pop(&mut self) -> Option<Entry> {
        self.wheel.pop().map(entry)
    }

    /// Keeps the entries that `keep` says. The order of the kept ones does not change. O(n log n).
    pub fn retain(&mut self, keep: impl Fn(&Entry) -> bool) {
        self.wheel.retain(|key| keep(&entry(key)));
        self.later.retain(|key| keep(&entry(key)));
    }
}

/// The time of an entry's key.
#[inline]
pub(super) fn at_ms(key: Key) -> u64 {
    (key.0 >> AT_SHIFT) as u64
}

#[inline]
fn entry(key: Key) -> Entry {
    Entry {
        at: Timestamp(at_ms(key)),
        id: EntryId((key.0 >> (PLACE_BITS + KIND_BITS)) as u64 & (SEQUENCE_MAX - 1)),
        kind: (key.0 >> PLACE_BITS) as u8,
        place: key.0 as u32,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        /// Whatever is scheduled for later comes when it would have come, or not at all if it did not count; and whoever has other
        /// moments to look at than the agenda's misses none.
        #[test]
        fn later_changes_no_order(
            moves in prop::collection::vec((prop_oneof![0_u64..20_000, 0_u64..3_000_000], any::<bool>(), 0_u64..9_000, 0_u32..4), 1..200),
        ) {
            let (mut agenda, mut plain, mut now) = (Agenda::new(), Agenda::new(), 0);
            // Entries of place 0 stop counting as soon as they are scheduled.
            let counts = |entry: &Entry| entry.place != 0;
            let step = |agenda: &mut Agenda, plain: &mut Agenda, until: u64| loop {
                let next = |agenda: &mut Agenda| {
                    agenda.settle(Timestamp(until), counts);
                    agenda.next_time().filter(|at| at.0 <= until).and_then(|_| agenda.pop())
                };
                let [one, other] = [&mut *agenda, &mut *plain].map(|agenda| std::iter::from_fn(|| next(agenda)).find(counts));
                if one != other || one.is_none() {
                    return (one, other);
                }
            };
            for (ahead, later, passes, place) in moves {
                let at = Timestamp(now + ahead);
                plain.schedule(at, 0, place);
                if later { agenda.schedule_later(Timestamp(now), at, 0, place) } else { agenda.schedule(at, 0, place) };
                now += passes;
                let (one, other) = step(&mut agenda, &mut plain, now);
                prop_assert_eq!(one, other);
            }
            let (one, other) = step(&mut agenda, &mut plain, u64::MAX);
            prop_assert_eq!(one, other);
            prop_assert!(agenda.is_empty() && plain.is_empty());
        }

        /// Times are crowded, far ahead or in the past, the wheel turns many times, and entries are shed on the way.
        #[test]
        fn it_is_a_sorted_set_while_time_passes(
            moves in prop::collection::vec((prop_oneof![0_u64..200, 0_u64..3_000_000, 1_048_400_u64..1_048_800], 0_u8..16), 1..600),
        ) {
            let mut agenda = Agenda::new();
            let mut set = std::collections::BTreeSet::new();
            let mut now = 0_u64;
            for (ahead, action) in moves {
                let at = Timestamp((now + ahead).saturating_sub(100));
                let id = if action == 0 { agenda.schedule_first(at, 0, 0) } else { agenda.schedule(at, 0, 0) };
                set.insert((at, id.0));
                if action == 1 {
                    agenda.retain(|entry| entry.id.0 % 5 > 0);
                    set.retain(|(_, id)| id % 5 > 0);
                }
                for _ in 11..action {
                    prop_assert_eq!(agenda.next_time(), set.first().map(|(at, _)| *at));
                    prop_assert_eq!(agenda.is_deadline_next(), set.first().is_some_and(|(_, id)| *id < ORDINARY));
                    let first = set.pop_first();
                    prop_assert_eq!(agenda.pop().map(|entry| (entry.at, entry.id.0)), first);
                    now = first.map_or(now, |(at, _)| at.0);
                }
                prop_assert_eq!(agenda.len(), set.len());
            }
        }

        /// Against a sorted list: by time, then by order of scheduling, and nothing of an entry is lost.
        #[test]
        fn it_is_a_sorted_list(times in prop::collection::vec((0_u64..50, any::<u8>(), any::<u32>()), 0..300), keep in any::<u8>()) {
            let mut agenda = Agenda::new();
            let mut list: Vec<Entry> = times.iter().map(|&(at, kind, place)| {
                let id = agenda.schedule(Timestamp(at), kind, place);
                Entry { at: Timestamp(at), id, kind, place }
            }).collect();
            list.sort_by_key(|entry| (entry.at, entry.id.0));
            agenda.retain(|entry| entry.kind <= keep);
            list.retain(|entry| entry.kind <= keep);
            prop_assert_eq!(agenda.len(), list.len());
            for expected in list {
                prop_assert_eq!(agenda.next_time(), Some(expected.at));
                prop_assert_eq!(agenda.pop(), Some(expected));
            }
            prop_assert_eq!(agenda.pop(), None);
        }
    }
}
