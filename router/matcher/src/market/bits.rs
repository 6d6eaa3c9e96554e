//! Bit sets over dense handles.
//!
//! A *row* is a plain vector of words, grown when a bit is set beyond its end: missing words are zero. A [`Bits`] is a row
//! with a count. What a search needs is the intersection of the two, by ascending handle, in batches: handles are written
//! out first, without a branch for each, because the pattern of bits cannot be predicted and what follows can.

use alloc::vec::Vec;

/// Words are allocated by this many, so that an intersection reads whole groups.
const GROUP: usize = 4;
/// Most handles of a batch.
pub(super) const BATCH: usize = 32;
/// Handles of a word that are written out without a branch: few words of a search have more.
const UNROLLED: usize = 3;

/// A set.
#[derive(Clone, Debug, Default)]
pub(super) struct Bits {
    words: Vec<u64>,
    count: u32,
    /// Words that ever had a member: those behind them need no look, and small markets have one.
    used: usize,
}

impl Bits {
    pub(super) const fn count(&self) -> u32 {
        self.count
    }

    /// The only member, if there is just one and it is among the first 64.
    #[inline]
    pub(super) fn sole(&self) -> Option<u32> {
        self.words.first().filter(|word| self.count == 1 && **word != 0).map(|word| word.trailing_zeros())
    }

    #[inline]
    pub(super) fn has(&self, at: u32) -> bool {
        row_has(&self.words, at)
    }

    #[inline]
    pub(super) fn set(&mut self, at: u32, on: bool) {
        self.used = self.used.max((at / 64) as usize + 1);
        // Without a branch for what it was: it changes with every other call.
        if let Some(word) = self.words.get_mut((at / 64) as usize) {
            let was = *word >> (at % 64) & 1;
            *word ^= (was ^ u64::from(on)) << (at % 64);
            self.count = self.count + u32::from(on) - was as u32;
        } else if on {
            row_set(&mut self.words, at, true);
            self.count += 1;
        }
    }

    /// Hands over every member that is also in `row`, ascending, in batches that are not empty.
    #[inline]
    pub(super) fn each_batch(&self, row: &[u64], mut visit: impl FnMut(&[u32])) {
        let mut batch = [0_u32; BATCH];
        let mut n = 0;
        for (g, (mine, other)) in self.words.as_chunks::<GROUP>().0.iter().zip(row.as_chunks::<GROUP>().0).enumerate() {
            let both: [u64; GROUP] = core::array::from_fn(|w| mine[w] & other[w]);
            if both.iter().fold(0, |all, w| all | w) == 0 {
                continue;
            }
            for (w, mut word) in both.into_iter().enumerate().take(self.used - g * GROUP) {
                let base = ((g * GROUP + w) * 64) as u32;
                if n > BATCH - UNROLLED {
                    visit(&batch[..n]);
                    n = 0;
                }
                for _ in 0..UNROLLED {
                    batch[n % BATCH] = base + (word | 1 << 63).trailing_zeros();
                    n += usize::from(word != 0);
                    word &= word.wrapping_sub(1);
                }
                while word != 0 {
                    if n == BATCH {
                        visit(&batch);
                        n = 0;
                    }
                    batch[n % BATCH] = base + word.trailing_zeros();
                    n += 1;
                    word &= word - 1;
                }
            }
        }
        if n > 0 {
            visit(&batch[..n]);
        }
    }
}

/// Sets or clears a bit of a row.
pub(super) fn row_set(row: &mut Vec<u64>, at: u32, on: bool) {
    let (word, bit) = ((at / 64) as usize, 1_u64 << (at % 64));
    if on {
        if word >= row.len() {
            let len = (word / GROUP + 1) * GROUP;
            // An eighth more than is needed, not twice as much: there are thousands of rows.
            if len > row.capacity() {
                row.reserve_exact(len + len / 8 - row.len());
            }
            row.resize(len, 0);
        }
        row[word] |= bit;
    } else if let Some(word) = row.get_mut(word) {
        *word &= !bit;
    }
}

/// Whether a row has a bit.
#[inline]
pub(super) fn row_has(row: &[u64], at: u32) -> bool {
    row.get((at / 64) as usize).is_some_and(|word| word >> (at % 64) & 1 == 1)
}

/// The bits of a row.
pub(super) fn row_each(row: &[u64]) -> impl Iterator<Item = u32> {
    row.iter().enumerate().flat_map(|(word, &bits)| {
        let mut bits = bits;
        core::iter::from_fn(move || {
            if bits == 0 {
                return None;
            }
            let at = word as u32 * 64 + bits.trailing_zeros();
            bits &= bits - 1;
            Some(at)
        })
    })
}

#[cfg(test)]
mod tests {
    use super::{Bits, row_each, row_has, row_set};
    use alloc::collections::BTreeSet;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn bits_are_a_set(moves in prop::collection::vec((0_u32..9_000, any::<bool>()), 1..200), row in prop::collection::vec(0_u32..9_000, 0..200), dense in 0_u32..9_000) {
            let (mut bits, mut model, mut words) = (Bits::default(), BTreeSet::new(), Vec::new());
            let row: Vec<u32> = row.into_iter().chain(dense..dense + 200).collect();
            for at in dense..dense + 190 {
                bits.set(at, true);
                model.insert(at);
            }
            for &at in &row {
                row_set(&mut words, at, true);
            }
            let row: BTreeSet<u32> = row.into_iter().collect();
            prop_assert!(row_each(&words).eq(row.iter().copied()));
            for (at, on) in moves {
                bits.set(at, on);
                if on { model.insert(at) } else { model.remove(&at) };
                prop_assert_eq!(bits.count() as usize, model.len());
                let mut both = Vec::new();
                bits.each_batch(&words, |batch| both.extend_from_slice(batch));
                prop_assert!(both.iter().eq(model.intersection(&row)));
                prop_assert_eq!(row_has(&words, at), row.contains(&at));
            }
        }
    }
}
