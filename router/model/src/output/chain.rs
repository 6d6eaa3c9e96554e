//! The running digest of outputs: what parity between the live node and the twin is defined by.
//!
//! Two of them take words: [`Chain`], in which a state lives on, and [`Swift`], which costs a third and is what one output comes to before it joins
//! a chain. Neither knows what is added to it; each output adds its own words in its `fold`. Both are part of what a log means.

use crate::name::mix;
use serde::{Deserialize, Serialize};

/// A 64-bit chain over words: the running digest of outputs. Not cryptographic; it finds accidents, not attackers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Chain(pub u64);

/// Takes words, one after the other.
pub trait Words {
    /// Adds one word.
    fn word(&mut self, word: u64);

    /// Adds a 128-bit word.
    fn wide(&mut self, word: u128) {
        self.word(word as u64);
        self.word((word >> 64) as u64);
    }

    /// Adds bytes, length included.
    fn bytes(&mut self, bytes: &[u8]) {
        self.word(bytes.len() as u64);
        // Chunks of a length that is not known would each be a call of `memcpy`.
        let mut rest = bytes;
        while let Some((word, behind)) = rest.split_first_chunk() {
            self.word(u64::from_le_bytes(*word));
            rest = behind;
        }
        if !rest.is_empty() {
            self.word(rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
    }
}

impl Words for Chain {
    fn word(&mut self, word: u64) {
        Self::word(self, word);
    }
}

/// As [`Chain`], for one output at a time: a word waits for one multiplication, where a chain's waits for two and their shifts. A decision has some
/// twenty words, and every replica and the twin fold every output.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Swift(pub u64);

/// Bits everywhere: digits of the golden ratio and of pi.
const WORD: u64 = 0x9e37_79b9_7f4a_7c15;
const WIDE: u64 = 0x1319_8a2e_0370_7345;
const NEVER_ZERO: u64 = 0x243f_6a88_85a3_08d3;

impl Words for Swift {
    #[inline]
    fn word(&mut self, word: u64) {
        self.0 = folded(self.0 ^ word ^ NEVER_ZERO, WORD);
    }

    #[inline]
    fn wide(&mut self, word: u128) {
        self.0 = folded(self.0 ^ word as u64 ^ NEVER_ZERO, (word >> 64) as u64 ^ WIDE);
    }
}

/// Both halves of the product: each bit of either factor reaches all of it.
#[inline]
const fn folded(a: u64, b: u64) -> u64 {
    let product = a as u128 * b as u128;
    product as u64 ^ (product >> 64) as u64
}

impl Chain {
    /// Adds one word.
    pub fn word(&mut self, word: u64) {
        self.0 = mix(self.0.rotate_left(23) ^ word.wrapping_mul(0x9e37_79b9_7f4a_7c15)).wrapping_add(word);
    }

    /// Adds a 128-bit word.
    pub fn wide(&mut self, word: u128) {
        Words::wide(self, word);
    }

    /// Adds bytes, length included.
    pub fn bytes(&mut self, bytes: &[u8]) {
        Words::bytes(self, bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;

    fn of(words: &[u64]) -> u64 {
        let mut digest = Swift::default();
        words.iter().for_each(|word| digest.word(*word));
        digest.0
    }

    #[test]
    fn bytes_are_their_length_and_little_endian_words_filled_with_zeroes() {
        for (bytes, words) in [
            (&[][..], &[0][..]),
            (&[1, 2, 3], &[3, 0x03_0201]),
            (&[1, 2, 3, 4, 5, 6, 7, 8], &[8, 0x0807_0605_0403_0201]),
            (&[1, 2, 3, 4, 5, 6, 7, 8, 9], &[9, 0x0807_0605_0403_0201, 9]),
        ] {
            let mut digest = Swift::default();
            digest.bytes(bytes);
            assert_eq!(digest.0, of(words));
        }
    }

    /// What happens by accident: small numbers, one bit, another order, a word too many.
    #[test]
    fn accidents_are_seen() {
        let (mut seen, mut all) = (BTreeSet::new(), 0);
        let mut add = |digest| {
            all += 1;
            seen.insert(digest);
        };
        for a in 0..200 {
            add(of(&alloc::vec![0; a as usize + 1]));
            for b in 0..200 {
                add(of(&[a, b, 7]));
                let mut wide = Swift::default();
                wide.wide(u128::from(a) << 64 | u128::from(b));
                add(wide.0);
            }
        }
        (0..64).for_each(|bit| add(of(&[1 << bit, 1 << 40, 3])));
        assert_eq!(seen.len(), all);
    }

    /// One bit of a word changes about half of the digest, two words later.
    #[test]
    fn a_bit_reaches_half_of_the_digest() {
        for bit in 0..64 {
            let changed: u32 = (0..256_u64).map(|n| (of(&[n, n + 1, 5]) ^ of(&[n ^ 1 << bit, n + 1, 5])).count_ones()).sum();
            let mean = f64::from(changed) / 256.0;
            assert!((27.0..37.0).contains(&mean), "bit {bit}: {mean}");
        }
    }
}
