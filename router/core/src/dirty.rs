//! Which slots have changed since the last hash entry: a bitmap, swept in slot order when the digest is taken.
//!
//! Folding a record at every input was measured at 58-115 ns (a third of the whole); a bit costs under a nanosecond and the
//! sweep about ten nanoseconds a changed record.

use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::primitive::prefetch_slice;
use tidegate_matcher::room::touch_spare;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Dirty {
    words: Vec<u64>,
}

impl Dirty {
    pub(crate) fn new(limit: u32) -> Self {
        Self { words: Vec::with_capacity(limit as usize / 64 + 1) }
    }

    /// After a restore: reserve again what serialisation does not keep.
    pub(crate) fn reserve(&mut self, limit: u32) {
        self.words.reserve_exact((limit as usize / 64 + 1).saturating_sub(self.words.len()));
    }

    pub(crate) fn capacity(&self) -> usize {
        self.words.capacity()
    }

    /// Writes the reserved memory once; at most `budget` bytes.
    pub(crate) fn prefault(&mut self, budget: &mut usize) {
        touch_spare(&mut self.words, budget, || 0);
    }

    pub(crate) fn prefetch(&self, slot: u32) {
        prefetch_slice(&self.words, slot as usize / 64);
    }

    pub(crate) fn mark(&mut self, slot: u32) {
        let word = slot as usize / 64;
        if word >= self.words.len() {
            self.words.resize(word + 1, 0);
        }
        self.words[word] |= 1 << (slot % 64);
    }

    /// Calls `each` for marked slots in ascending order and clears the marks, from word `from` on, until `most` slots or
    /// 64 times as many words have been seen; whole words only. The word to go on from, `None` at the end.
    pub(crate) fn sweep(&mut self, from: u32, most: u32, mut each: impl FnMut(u32)) -> Option<u32> {
        let (mut seen, end) = (0, self.words.len() as u32);
        for at in from..end.min(from.saturating_add(most.saturating_mul(64))) {
            if seen >= most {
                return Some(at);
            }
            let mut bits = core::mem::take(&mut self.words[at as usize]);
            seen += bits.count_ones();
            while bits != 0 {
                each(at * 64 + bits.trailing_zeros());
                bits &= bits - 1;
            }
        }
        let next = from.saturating_add(most.saturating_mul(64));
        (next < end).then_some(next)
    }
}
