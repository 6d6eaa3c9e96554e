//! The waits of one replication in steps of an eighth of an octave: how days differ in how long people wait.
//!
//! The fine distribution is kept over all replications together ([`Tally`](crate::report::Tally)); intervals of its percentiles need to know how many
//! waited longer than them on each day. These counts are that, in little room. They know no contacts and no percentiles.

/// Steps; the last one is for everything above 49 days.
pub const STEPS: usize = 8 * 30;

/// How many waited how long: of those who asked for an agent, and of the served among them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WaitCounts([Vec<u64>; 2]);

/// The step of a wait: below eight milliseconds each is its own, then eight an octave.
#[inline]
pub fn step(wait_ms: u64) -> usize {
    let octave = wait_ms.max(8).ilog2() - 3;
    ((octave as usize * 8) + (wait_ms >> octave) as usize).min(STEPS - 1)
}

#[inline(always)]
fn count(counts: &mut Vec<u64>, step: usize) {
    if let Some(count) = counts.get_mut(step) {
        *count += 1;
    } else {
        std::hint::cold_path();
        counts.resize(step, 0);
        counts.push(1);
    }
}

impl WaitCounts {
    /// Counts a wait.
    #[inline(always)]
    pub fn record(&mut self, wait_ms: u64, served: bool) {
        let step = step(wait_ms);
        let [all, of_served] = &mut self.0;
        count(all, step);
        if served {
            count(of_served, step);
        }
    }

    /// Counts by step, up to the longest wait: of all who asked, and of the served.
    pub fn by_step(&self) -> &[Vec<u64>; 2] {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_follow_each_other_and_are_an_eighth_of_an_octave() {
        let mut last = 0;
        for wait_ms in 0..100_000_u64 {
            let now = step(wait_ms);
            assert!(now == last || now == last + 1, "{wait_ms}: {last}, {now}");
            last = now;
        }
        assert_eq!((step(7), step(8), step(16), step(18), step(1_024)), (7, 8, 16, 17, 64));
        assert_eq!(step(u64::MAX), STEPS - 1);
    }
}
