//! Entries in the order of their keys, kept as ascending runs: a heap holds the first of each run, the others wait in a list behind it.
//!
//! Nearly every deadline is now plus one of a policy's few spans, so entries come as a few interleaved ascending sequences. Each goes
//! behind the greatest end of a run that is before it, as in patience sorting (Chandramouli and Goldstein 2014). Then a million entries are a
//! heap of a dozen, and both ends cost O(1); at worst each is a run of its own and this is an implicit 4-ary heap. Which run holds an
//! entry is no state: a snapshot has the entries in order. It refuses to know what an entry is for.

use super::{Entry, Timed};
use alloc::vec::Vec;
use serde::ser::SerializeSeq;
use serde::{Serialize, Serializer};
use tidegate_matcher::primitive::prefetch_slice;
use tidegate_matcher::room::touch_spare;
use tidegate_matcher::{grow, reserved};
use tidegate_model::Timestamp;

/// Runs that can still grow.
const OPEN: usize = 8;
/// No link.
const END: u32 = u32::MAX;

/// See the module head.
#[derive(Clone, Debug)]
pub(super) struct Runs {
    firsts: Heap,
    links: Vec<Link>,
    /// The first link that is not in use; they are a list too.
    free: u32,
    /// The last entry of each open run; [`Mark::NONE`] where there is none.
    lasts: [Mark; OPEN],
    len: usize,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    entry: Entry,
    next: u32,
}

/// An entry's key, and its link.
#[derive(Clone, Copy, Debug)]
struct Mark {
    deadline: Timestamp,
    sequence: u64,
    link: u32,
}

#[derive(Clone, Debug)]
struct Heap(Vec<Mark>);

impl Runs {
    pub(super) fn new(room: usize) -> Self {
        Self { firsts: Heap(reserved(room)), links: reserved(room), free: END, lasts: [Mark::NONE; OPEN], len: 0 }
    }

    pub(super) fn reserve(&mut self, room: usize) {
        grow(&mut self.firsts.0, room);
        grow(&mut self.links, room);
    }

    pub(super) fn capacity(&self) -> usize {
        self.links.capacity().min(self.firsts.0.capacity())
    }

    /// Writes the links' memory once; at most `budget` bytes. The heap's is hardly ever used.
    pub(super) fn prefault(&mut self, budget: &mut usize) {
        let entry = Entry { deadline: Timestamp::NEVER, sequence: 0, target: Timed::Conversation(0) };
        touch_spare(&mut self.links, budget, || Link { entry, next: END });
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(super) fn first_deadline(&self) -> Option<Timestamp> {
        self.firsts.0.first().map(|first| first.deadline)
    }

    pub(super) fn push(&mut self, entry: Entry) {
        let mark = Mark::of(&entry, self.link(entry));
        self.len += 1;
        let before = self.lasts.iter_mut().filter(|last| last.link != END && last.order() < mark.order());
        if let Some(last) = before.max_by_key(|last| last.deadline) {
            self.links[last.link as usize].next = mark.link;
            *last = mark;
        } else {
            self.firsts.push(mark);
            // The run that has not grown for longest is closed.
            if let Some(stalest) = self.lasts.iter_mut().min_by_key(|last| last.sequence) {
                *stalest = mark;
            }
        }
    }

    /// The least entry, and whose the next one of its run is.
    pub(super) fn pop(&mut self) -> Option<(Entry, Option<Timed>)> {
        let at = self.firsts.advance(&self.links)?;
        let Link { entry, next } = self.links[at as usize];
        self.links[at as usize].next = core::mem::replace(&mut self.free, at);
        self.len -= 1;
        let follower = self.links.get(next as usize);
        match follower {
            Some(follower) => prefetch_slice(&self.links, follower.next as usize),
            None => self.lasts.iter_mut().filter(|last| last.link == at).for_each(|last| *last = Mark::NONE),
        }
        Some((entry, follower.map(|follower| follower.entry.target)))
    }

    fn link(&mut self, entry: Entry) -> u32 {
        let link = Link { entry, next: END };
        let Some(free) = self.links.get_mut(self.free as usize) else {
            self.links.push(link);
            return self.links.len() as u32 - 1;
        };
        let next = core::mem::replace(free, link).next;
        core::mem::replace(&mut self.free, next)
    }
}

/// In order, which is also a heap: what snapshots have always held.
impl Serialize for Runs {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut entries, mut firsts) = (serializer.serialize_seq(Some(self.len))?, self.firsts.clone());
        while let Some(at) = firsts.advance(&self.links) {
            entries.serialize_element(&self.links[at as usize].entry)?;
        }
        entries.end()
    }
}

impl Mark {
    const NONE: Self = Self { deadline: Timestamp::NEVER, sequence: 0, link: END };

    fn of(entry: &Entry, link: u32) -> Self {
        Self { deadline: entry.deadline, sequence: entry.sequence, link }
    }

    /// The key in one number, which is compared without a branch.
    fn order(&self) -> u128 {
        u128::from(self.deadline.0) << 64 | u128::from(self.sequence)
    }
}

impl Heap {
    fn push(&mut self, mark: Mark) {
        self.0.push(mark);
        self.rise(self.0.len() - 1, mark);
    }

    /// The link of the least entry; the next of its run stands for the run from now on.
    fn advance(&mut self, links: &[Link]) -> Option<u32> {
        let at = self.0.first()?.link;
        let next = links[at as usize].next;
        let mark = match links.get(next as usize) {
            Some(follower) => Mark::of(&follower.entry, next),
            None => self.0.pop()?,
        };
        if !self.0.is_empty() {
            self.replace_first(mark);
        }
        Some(at)
    }

    /// Puts the mark where the hole is, or as far above as it belongs.
    fn rise(&mut self, mut hole: usize, mark: Mark) {
        while hole > 0 && mark.order() < self.0[(hole - 1) / 4].order() {
            self.0[hole] = self.0[(hole - 1) / 4];
            hole = (hole - 1) / 4;
        }
        self.0[hole] = mark;
    }

    /// The hole of the first sinks to a leaf, and the mark rises from there (Wegener 1993).
    fn replace_first(&mut self, mark: Mark) {
        let mut hole = 0;
        while let Some(family) = self.0.get(4 * hole + 1..).and_then(<[Mark]>::first_chunk) {
            let least = least_of(family);
            self.0[hole] = family[least];
            hole = 4 * hole + 1 + least;
        }
        let rest = self.0.get(4 * hole + 1..).unwrap_or_default();
        if let Some((least, first)) = rest.iter().enumerate().min_by_key(|(_, mark)| mark.order()) {
            self.0[hole] = *first;
            hole = 4 * hole + 1 + least;
        }
        self.rise(hole, mark);
    }
}

/// The place of the least mark; no two are equal. Which of the four it is cannot be predicted, so nothing here may branch.
fn least_of(family: &[Mark; 4]) -> usize {
    let before = |a: usize, b: usize| usize::from(family[a].order() < family[b].order());
    let (left, right) = (before(1, 0), 2 + before(3, 2));
    left + (right - left) * before(right, left)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use proptest::prelude::*;

    fn entry(deadline: u64, sequence: u64) -> Entry {
        Entry { deadline: Timestamp(deadline), sequence, target: Timed::Conversation(sequence as u32) }
    }

    proptest! {
        /// Sequences are out of order as well: those of entries that arm themselves again are.
        #[test]
        fn entries_come_as_from_a_sorted_map_and_a_snapshot_knows_no_runs(
            moves in prop::collection::vec((0_u8..40, 0_u64..200, 0_u64..3), 1..600),
        ) {
            let (mut runs, mut sorted) = (Runs::new(0), BTreeMap::new());
            for (now, (what, span, age)) in (1..).zip(moves) {
                match what {
                    0 => {
                        let bytes = postcard::to_vec(&runs).expect("written");
                        prop_assert_eq!(&bytes, &postcard::to_vec(&sorted.values().collect::<Vec<_>>()).expect("written"));
                        runs = Runs::new(0);
                        crate::fields::Fields(&bytes).each(|entry| runs.push(entry)).expect("read");
                    }
                    1..16 => prop_assert_eq!(runs.pop().map(|first| first.0), sorted.pop_first().map(|first| first.1)),
                    _ => {
                        let entry = entry(now / 8 + span, age << 32 | now);
                        runs.push(entry);
                        sorted.insert(entry.key(), entry);
                    }
                }
                prop_assert_eq!((runs.len(), runs.first_deadline()), (sorted.len(), sorted.keys().next().map(|key| key.0)));
            }
            prop_assert!(core::iter::from_fn(|| runs.pop()).map(|first| first.0).eq(sorted.into_values()));
        }
    }

    #[test]
    fn a_few_spans_make_a_few_runs_and_links_are_used_again() {
        let mut runs = Runs::new(0);
        for now in 1..100_000 {
            runs.push(entry(now + [20, 4_000, 600, 15][now as usize % 4], now));
            while runs.first_deadline().is_some_and(|first| first.0 <= now) {
                runs.pop();
            }
            assert!(runs.firsts.0.len() <= 4 && runs.links.len() < 1_200);
        }
    }
}
