//! The peer of part 2: columns of 256-bit masks that the compiler turns into vectors, one pass for each question.
//!
//! It answers what the market answers (the seat idle longest, the contact waiting longest) and is asked in the same state, so
//! that a speed is printed only beside equal answers. It refuses to keep an index: that is what it is the measure of.

/// Skills, one bit each.
pub type Mask = [u32; 8];

/// Seats or contacts by column; keys are unique, the lowest is wanted.
pub struct Columns {
    words: [Vec<u32>; 8],
    keys: Vec<i32>,
}

/// Nobody.
const NOBODY: i32 = i32::MAX;

impl Columns {
    pub fn new() -> Self {
        Self { words: Default::default(), keys: Vec::new() }
    }

    pub fn push(&mut self, mask: &Mask, key: Option<i32>) {
        self.words.iter_mut().zip(mask).for_each(|(column, word)| column.push(*word));
        self.keys.push(key.unwrap_or(NOBODY));
    }

    /// The row of the lowest key among those whose skills cover `needs`.
    pub fn covering(&self, needs: &Mask) -> Option<usize> {
        self.lowest(|mine, w| needs[w] & !mine)
    }

    /// The row of the lowest key among those whose needs `skills` covers.
    pub fn covered_by(&self, skills: &Mask) -> Option<usize> {
        self.lowest(|mine, w| mine & !skills[w])
    }

    #[inline(always)]
    fn lowest(&self, lacks: impl Fn(u32, usize) -> u32) -> Option<usize> {
        let n = self.keys.len();
        let columns: [&[u32]; 8] = std::array::from_fn(|w| &self.words[w][..n]);
        let mut best = NOBODY;
        for i in 0..n {
            let lack = (0..8).fold(0, |all, w| all | lacks(columns[w][i], w));
            let key = if lack == 0 { self.keys[i] } else { NOBODY };
            best = best.min(key);
        }
        if best == NOBODY { None } else { self.keys.iter().position(|key| *key == best) }
    }
}
