//! [`AdaptiveLimit`]: how many requests may be under way at once.
//!
//! Additive increase, multiplicative decrease (Chiu and Jain 1989), as in TCP. The caller decides what counts as a success or an
//! overload.

/// One slot, in the unit in which the limit is kept.
const SLOT: u32 = 1_000;
const SLOTS_MAX: u32 = 100_000;

/// A limit between one and a maximum that grows slowly and shrinks fast.
#[derive(Clone, Copy, Debug)]
pub struct AdaptiveLimit {
    thousandths: u32,
    max: u32,
}

impl AdaptiveLimit {
    /// Begins at `first`, and never exceeds `max`.
    pub fn new(first: u32, max: u32) -> Self {
        let max = max.clamp(1, SLOTS_MAX);
        Self { thousandths: first.clamp(1, max) * SLOT, max }
    }

    /// The current limit.
    pub fn get(&self) -> u32 {
        self.thousandths / SLOT
    }

    /// Counts a success. About as many of them as there are slots add one slot.
    pub fn grow(&mut self) {
        let step = (SLOT * SLOT / self.thousandths).max(1);
        self.thousandths = (self.thousandths + step).min(self.max * SLOT);
    }

    /// Counts an overload, and keeps so many tenths of the limit.
    pub fn shrink_to_tenths(&mut self, tenths: u32) {
        self.thousandths = (self.thousandths / 10 * tenths).max(SLOT);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_limit_recovers_after_an_overload() {
        let mut limit = AdaptiveLimit::new(4_000, 4_000);
        limit.shrink_to_tenths(5);
        assert_eq!(limit.get(), 2_000);
        (0..3_000_000).for_each(|_| limit.grow());
        assert_eq!(limit.get(), 4_000);
    }
}
