//! De-duplication with outcomes: what was answered to an event id is answered again, for as long as the id is kept.
//!
//! Set-associative: a bucket of eight 64-bit id hashes is one cache line, its outcomes the next one;
//! inside a bucket the oldest goes first. The horizon is therefore counted in events (eight a bucket), not in seconds, and
//! equal on every replica. An unseen id is taken for a kept one with a probability of about kept events/2^64 a
//! look-up (2^-42 with four million); a replay with another content is a conflict, not a duplicate.

use crate::fields::{Fields, Malformed};
use crate::index::hash;
use alloc::vec;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::primitive::{prefetch_slice, prefetch_whole};
use tidegate_matcher::release_zeroes;
use tidegate_matcher::room::touch;

const WAYS: usize = 8;

/// What is kept of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Kept {
    /// Hash of the content.
    pub(crate) content: u32,
    /// Transcript number given.
    pub(crate) n: u32,
}

impl Kept {
    fn to_word(self) -> u64 {
        u64::from(self.content) << 32 | u64::from(self.n)
    }

    fn from_word(word: u64) -> Self {
        Self { content: (word >> 32) as u32, n: word as u32 }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Dedup {
    /// Ids, then outcomes: in one page, and plain words, whose zeroes the system gives for nothing.
    buckets: Vec<[[u64; WAYS]; 2]>,
    oldest: Vec<u8>,
}

impl Dedup {
    /// Keeps `events` ids, rounded up to a power of two.
    pub(crate) fn new(events: u32) -> Self {
        let buckets = Self::buckets_for(events);
        let mut new = Self { buckets: vec![[[0; WAYS]; 2]; buckets], oldest: vec![0; buckets] };
        release_zeroes(new.buckets.as_flattened_mut().as_flattened_mut());
        new
    }

    fn buckets_for(events: u32) -> usize {
        (events as usize / WAYS).next_power_of_two().max(1)
    }

    /// Keeps `events` ids from now on. None is lost, because a new bucket takes ids from one old bucket only. O(old room).
    pub(crate) fn grow(&mut self, events: u32) {
        if Self::buckets_for(events) <= self.buckets.len() {
            return;
        }
        let old = core::mem::replace(self, Self::new(events));
        let mask = self.buckets.len() - 1;
        for (bucket, ([ids, outcomes], oldest)) in old.buckets.iter().zip(&old.oldest).enumerate() {
            // A stored id lacks the lowest bit of its hash. Its bucket has that bit, unless there is only one: then both are tried.
            let low_bits = if old.buckets.len() == 1 { 0..2 } else { bucket % 2..bucket % 2 + 1 };
            for way in (0..WAYS).map(|age| (usize::from(*oldest) + age) % WAYS).filter(|way| ids[*way] != 0) {
                for low_bit in low_bits.clone() {
                    self.put((ids[way] as usize & mask & !1) | low_bit, ids[way], outcomes[way]);
                }
            }
        }
    }

    fn place(&self, key: u128) -> (usize, u64) {
        let h = hash(key);
        // The bucket comes from the low bits, the stored id is the whole hash with its zero taken by "empty".
        (h as usize & (self.buckets.len() - 1), h | 1)
    }

    pub(crate) fn find(&self, key: u128) -> Option<Kept> {
        let (bucket, id) = self.place(key);
        let [ids, outcomes] = &self.buckets[bucket];
        ids.iter().position(|&i| i == id).map(|way| Kept::from_word(outcomes[way]))
    }

    pub(crate) fn insert(&mut self, key: u128, kept: Kept) {
        let (bucket, id) = self.place(key);
        self.put(bucket, id, kept.to_word());
    }

    fn put(&mut self, bucket: usize, id: u64, outcome: u64) {
        let way = self.oldest[bucket] as usize;
        let [ids, outcomes] = &mut self.buckets[bucket];
        (ids[way], outcomes[way]) = (id, outcome);
        self.oldest[bucket] = ((way + 1) % WAYS) as u8;
    }

    /// Writes the tables' memory once, as it is; at most `budget` bytes.
    pub(crate) fn prefault(&mut self, budget: &mut usize) {
        touch(&mut self.buckets, budget);
        touch(&mut self.oldest, budget);
    }

    pub(crate) fn prefetch(&self, key: u128) {
        let (bucket, _) = self.place(key);
        prefetch_whole(&self.buckets[bucket]);
        prefetch_slice(&self.oldest, bucket);
    }

    /// Everything kept, for a snapshot: bucket, oldest, ids, outcomes; empty buckets left out.
    pub(crate) fn dump(&self) -> Vec<(u32, u8, [u64; WAYS], [Kept; WAYS])> {
        let used = self.buckets.iter().enumerate().filter(|(_, [ids, _])| *ids != [0; WAYS]);
        used.map(|(i, [ids, outcomes])| (i as u32, self.oldest[i], *ids, outcomes.map(Kept::from_word))).collect()
    }

    /// Reads a serialised [`Self::dump`] into a table that is empty.
    pub(crate) fn read(&mut self, fields: &mut Fields<'_>) -> Result<(), Malformed> {
        for _ in 0..fields.next::<usize>()? {
            let (bucket, oldest): (u32, u8) = fields.next()?;
            let [ids, outcomes] = self.buckets.get_mut(bucket as usize).ok_or(Malformed)?;
            for id in ids {
                *id = fields.number()?;
            }
            for outcome in outcomes {
                let (content, n) = (fields.number()?, fields.number()?);
                if (content | n) >> 32 != 0 {
                    return Err(Malformed);
                }
                *outcome = Kept { content: content as u32, n: n as u32 }.to_word();
            }
            self.oldest[bucket as usize] = oldest % WAYS as u8;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_keeps_exactly_the_ids_that_were_kept() {
        for (before, after) in [(1, 16), (8, 64), (16, 32), (64, 4_096), (64, 64)] {
            let mut table = Dedup::new(before);
            for n in 1..=200 {
                table.insert(u128::from(n), Kept { content: 7, n });
            }
            let kept = |table: &Dedup| (1..=200).map(|key| table.find(key)).collect::<Vec<_>>();
            let expected = kept(&table);
            assert!(expected.iter().flatten().count() >= WAYS);
            table.grow(after);
            assert_eq!(table.buckets.len(), after as usize / WAYS);
            assert_eq!(kept(&table), expected, "from {before} to {after}");
        }
    }
}
