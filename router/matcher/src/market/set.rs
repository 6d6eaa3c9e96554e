//! A set of dense handles that costs what it holds.
//!
//! Classes by lanes are tens of thousands by thousands: a bit for each pair would be mostly zeroes. Few members of a wide
//! range are therefore an ascending list, and everything else a bit for each handle. Which of the two holds a set is never
//! visible but in time and memory: whoever counts work counts members. It refuses to know what its members are.

use super::bits::{BATCH, Bits, row_each, row_has, row_set};
use alloc::vec::Vec;

/// Members up to which a set of a wide range is a list.
pub(super) const FEW: usize = 256;
/// Words of a range that is not wide: half a kilobyte.
const NARROW: usize = 64;

/// The set.
#[derive(Clone, Debug, Default)]
pub(super) struct Set {
    /// Ascending; empty where there are words.
    list: Vec<u32>,
    words: Vec<u64>,
    len: u32,
}

impl Set {
    /// The set of a row's bits.
    pub(super) fn of(words: Vec<u64>) -> Self {
        let len = words.iter().map(|word| word.count_ones()).sum();
        let mut set = Self { list: Vec::new(), words, len };
        set.shrink(FEW);
        set
    }

    pub(super) const fn len(&self) -> u32 {
        self.len
    }

    #[inline(always)]
    pub(super) fn has(&self, at: u32) -> bool {
        if self.list.is_empty() { row_has(&self.words, at) } else { self.list.binary_search(&at).is_ok() }
    }

    pub(super) fn insert(&mut self, at: u32) {
        if self.has(at) {
            return;
        }
        self.len += 1;
        let widens = (at / 64) as usize >= self.words.len().max(NARROW);
        if self.len as usize <= FEW && (widens || !self.list.is_empty()) {
            if !self.words.is_empty() {
                self.list = row_each(&self.words).collect();
                self.words = Vec::new();
            }
            self.list.insert(self.list.partition_point(|member| *member < at), at);
            return;
        }
        for member in core::mem::take(&mut self.list) {
            row_set(&mut self.words, member, true);
        }
        row_set(&mut self.words, at, true);
    }

    pub(super) fn remove(&mut self, at: u32) {
        if !self.has(at) {
            return;
        }
        self.len -= 1;
        if self.list.is_empty() {
            row_set(&mut self.words, at, false);
            // Not at once, or a set about the limit would be written anew with every change.
            self.shrink(FEW / 2);
        } else {
            self.list.remove(self.list.partition_point(|member| *member < at));
        }
    }

    /// Words become a list where the members are at most `few` in a wide range.
    fn shrink(&mut self, few: usize) {
        if self.words.len() > NARROW && self.len as usize <= few {
            self.list = row_each(&self.words).collect();
            self.words = Vec::new();
        }
    }

    /// The first member from `at` on.
    pub(super) fn next(&self, at: u32) -> Option<u32> {
        if !self.list.is_empty() {
            return self.list.get(self.list.partition_point(|member| *member < at)).copied();
        }
        let from = (at / 64) as usize;
        let first = self.words.get(from)? & (u64::MAX << (at % 64));
        let rest = self.words[from + 1..].iter().copied();
        let (word, bits) = core::iter::once(first).chain(rest).enumerate().find(|(_, bits)| *bits != 0)?;
        Some((from + word) as u32 * 64 + bits.trailing_zeros())
    }

    /// Adds every member to a row.
    pub(super) fn add_to(&self, row: &mut Vec<u64>) {
        for &member in &self.list {
            row_set(row, member, true);
        }
        if row.len() < self.words.len() {
            row.resize(self.words.len(), 0);
        }
        for (mine, word) in row.iter_mut().zip(&self.words) {
            *mine |= word;
        }
    }

    /// Whether the members are a list: then [`Self::each_listed`] hands them over, else [`Bits::each_batch`] of the words.
    #[inline]
    pub(super) fn is_list(&self) -> bool {
        !self.list.is_empty()
    }

    /// One bit a member; none where they are a list.
    #[inline]
    pub(super) fn words(&self) -> &[u64] {
        &self.words
    }

    /// Hands over every listed member that is also in `other`, ascending, in batches that are not empty.
    #[inline]
    pub(super) fn each_listed(&self, other: &Bits, mut visit: impl FnMut(&[u32])) {
        let (mut batch, mut n) = ([0_u32; BATCH], 0);
        for &member in &self.list {
            if n == BATCH {
                visit(&batch);
                n = 0;
            }
            batch[n] = member;
            n += usize::from(other.has(member));
        }
        if n > 0 {
            visit(&batch[..n]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Bits, FEW, NARROW, Set};
    use alloc::collections::BTreeSet;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    fn check(set: &Set, model: &BTreeSet<u32>, at: u32) -> Result<(), TestCaseError> {
        prop_assert_eq!(set.len() as usize, model.len());
        prop_assert_eq!(set.has(at), model.contains(&at));
        prop_assert_eq!(set.next(at), model.range(at..).next().copied());
        prop_assert!(set.list.is_empty() || set.words.is_empty());
        Ok(())
    }

    proptest! {
        /// Members come from a narrow range, then from a wide one, pass the length of a list and go again.
        #[test]
        fn is_a_set(rounds in prop::collection::vec((0_u32..2 * 64 * NARROW as u32, 0_u32..2 * FEW as u32, any::<bool>(), 1_u32..40), 1..12)) {
            let (mut set, mut model) = (Set::default(), BTreeSet::new());
            for (from, count, insert, stride) in rounds {
                for at in (0..count).map(|n| from + n * stride) {
                    if insert {
                        set.insert(at);
                        model.insert(at);
                    } else {
                        set.remove(at);
                        model.remove(&at);
                    }
                }
                check(&set, &model, from)?;
                check(&set, &model, from + stride + 1)?;
                let mut row = alloc::vec![2_u64, 0, 0, 0];
                set.add_to(&mut row);
                let again = Set::of(row);
                prop_assert_eq!(again.len() as usize, model.len() + usize::from(!model.contains(&1)));
                let (mut odd, mut both) = (Bits::default(), Vec::new());
                (0..50_000).filter(|at| at % 3 == 1).for_each(|at| odd.set(at, true));
                if again.is_list() {
                    again.each_listed(&odd, |batch| both.extend_from_slice(batch));
                } else {
                    odd.each_batch(again.words(), |batch| both.extend_from_slice(batch));
                }
                model.insert(1);
                prop_assert!(both.iter().eq(model.iter().filter(|at| **at % 3 == 1)));
                set.insert(1);
            }
        }
    }
}
