//! Intervals of percentiles of waits: how well the point is known that a share of all contacts did not wait longer than.
//!
//! Contacts of one day are no independent observations, days are. So the share that did not wait longer than the percentile is a ratio of sums over days, has
//! the interval of a ratio, and the waits at the ends of that interval are the percentile's (R. S. Woodruff, "Confidence intervals for medians and other
//! position measures", JASA 47, 1952). The interval is that of the share's logit, so that it ends before everybody. Sums are kept by steps of an eighth of an octave, exactly, so that they merge in any order; a percentile lies between two
//! steps, and of the variance there the mean of both is taken, with what chance adds within the step.
//!
//! It refuses to know the waits themselves: whoever asks has their distribution.

use crate::floor::{STEPS, WaitCounts};
use crate::output::student::t_quantile;
use serde::{Deserialize, Serialize};

/// The farthest percentile that a few days know well enough.
const NEAR: f64 = 0.95;

/// Contacts that had waited no longer than a step: their sum over observations, its squares, and its products with all contacts.
type AtStep = [u128; 3];

/// Sums over observations (replications, or two that mirror each other) of how many had waited no longer than each step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepSums {
    /// Observations.
    pub n: u64,
    /// All contacts, and their squares.
    pub of: [u128; 2],
    /// Up to the longest wait: behind it everybody is counted.
    pub steps: Vec<AtStep>,
}

/// The waits of some demands together: of those who asked for an agent, and of the served.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitSums {
    /// Of those who asked.
    pub asked: StepSums,
    /// Of the served.
    pub served: StepSums,
}

impl StepSums {
    /// Adds an observation of so many contacts by step.
    fn add(&mut self, counts: &[u64]) {
        let all = u128::from(counts.iter().sum::<u64>());
        self.reach(counts.len());
        self.n += 1;
        self.of = [self.of[0] + all, self.of[1] + all * all];
        let mut until = 0;
        for (step, sums) in self.steps.iter_mut().enumerate() {
            until += u128::from(counts.get(step).copied().unwrap_or(0));
            *sums = [sums[0] + until, sums[1] + until * until, sums[2] + until * all];
        }
    }

    /// At least so many steps; everybody so far had waited no longer than the new ones.
    fn reach(&mut self, steps: usize) {
        if self.steps.len() < steps {
            let all = [self.of[0], self.of[1], self.of[1]];
            self.steps.resize(steps, all);
        }
    }

    fn merge(&mut self, other: &Self) {
        self.reach(other.steps.len());
        let behind = [other.of[0], other.of[1], other.of[1]];
        for (step, sums) in self.steps.iter_mut().enumerate() {
            let theirs = other.steps.get(step).unwrap_or(&behind);
            *sums = std::array::from_fn(|i| sums[i] + theirs[i]);
        }
        self.n += other.n;
        self.of = std::array::from_fn(|i| self.of[i] + other.of[i]);
    }

    /// The shares between which the true share of those lies who do not wait longer than the percentile at `share` (95 %); none below two
    /// observations, or of nobody, and where less than one contact waited longer than its end.
    pub fn around(&self, share: f64) -> Option<[f64; 2]> {
        let half = self.logit_half_width(share)?;
        // A run that met none of the few bad days believes the far tail both short and well known. So it is known no better than a nearer
        // one foretells: its contacts are fewer, and come in crowds that grow with the wait, which grows as the logarithm of their share.
        let times = (1.0 - NEAR) / (1.0 - share) * libm::log(1.0 - share) / libm::log(1.0 - NEAR);
        let least = if share > NEAR { self.logit_half_width(NEAR)? * times.sqrt() } else { 0.0 };
        let odds = libm::log(share / (1.0 - share));
        let ends = [-half, half.max(least)].map(|by| 1.0 / (1.0 + libm::exp(-odds - by)));
        (self.of[0] as f64 * (1.0 - ends[1]) >= 1.0).then_some(ends)
    }

    fn logit_half_width(&self, share: f64) -> Option<f64> {
        let all = self.of[0] as f64;
        if self.n < 2 || self.of[0] == 0 {
            return None;
        }
        let behind = [self.of[0], self.of[1], self.of[1]];
        let at = self.steps.partition_point(|sums| (sums[0] as f64) < share * all);
        let [under, over] = [at.checked_sub(1).map_or([0; 3], |under| self.steps[under]), *self.steps.get(at).unwrap_or(&behind)];
        // Sum of squares of what an observation has above its part.
        let squares = |sums: AtStep| {
            let part = sums[0] as f64 / all;
            (sums[1] as f64 - 2.0 * part * sums[2] as f64 + part * part * self.of[1] as f64).max(0.0)
        };
        let within = over[0] as f64 - under[0] as f64;
        let part = if within > 0.0 { ((share * all - under[0] as f64) / within).clamp(0.0, 1.0) } else { 1.0 };
        let squares = (1.0 - part) * squares(under) + part * squares(over) + part * (1.0 - part) * within;
        let n = self.n as f64;
        let half = t_quantile(0.975, n - 1.0) * (squares * n / (n - 1.0)).sqrt() / all;
        Some(half / (share * (1.0 - share)))
    }

    fn fits(&self) -> bool {
        let sums = || self.steps.iter().flatten().chain(&self.of);
        self.steps.len() <= STEPS && self.n < 1 << 53 && sums().all(|sum| *sum < 1 << 110)
    }
}

impl WaitSums {
    /// Adds one observation: these counts together.
    pub(super) fn add<'c>(&mut self, counts: impl Iterator<Item = &'c WaitCounts>) {
        let mut together = [Vec::new(), Vec::new()];
        for counts in counts {
            for (all, counts) in together.iter_mut().zip(counts.by_step()) {
                all.resize(all.len().max(counts.len()), 0);
                all.iter_mut().zip(counts).for_each(|(all, count)| *all += count);
            }
        }
        self.asked.add(&together[0]);
        self.served.add(&together[1]);
    }

    /// Adds the observations of another.
    pub(super) fn merge(&mut self, other: &Self) {
        self.asked.merge(&other.asked);
        self.served.merge(&other.served);
    }

    /// Whether sums of many such cannot overflow.
    pub(super) fn fits(&self) -> bool {
        self.asked.fits() && self.served.fits()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In whatever order and parts, the sums are the same, and a share has the interval of a ratio.
    #[test]
    fn sums_merge_and_the_interval_is_that_of_a_ratio() {
        let days: [&[u64]; 4] = [&[300, 100], &[100, 100, 400], &[], &[0, 500, 0, 0, 200]];
        let sums = |days: &[&[u64]]| {
            let mut sums = StepSums::default();
            days.iter().for_each(|counts| sums.add(counts));
            sums
        };
        let whole = sums(&days);
        for cut in 0..=4 {
            let (mut first, second) = (sums(&days[cut..]), sums(&days[..cut]));
            first.merge(&second);
            assert_eq!(first, whole, "{cut}");
        }
        // Eleven of 17 hundred had waited no longer than the second step: 4 of 4, 2 of 6, 0 of 0 and 5 of 7.
        let share = 11.0 / 17.0;
        let residuals = [4.0 - 4.0 * share, 2.0 - 6.0 * share, 0.0, 5.0 - 7.0 * share];
        let squares: f64 = residuals.iter().map(|residual| residual * residual).sum();
        let half = 3.182_446_305 * (squares / 3.0 / 4.0).sqrt() / (17.0 / 4.0);
        let logit = |share: f64| libm::log(share / (1.0 - share));
        let [low, high] = whole.around(share).expect("four days").map(|end| (logit(end) - logit(share)) * share * (1.0 - share));
        assert!((low + half).abs() < 1e-9 && (high - half).abs() < 1e-9, "{low} {high} {half}");
        assert_eq!(sums(&days[..1]).around(0.5), None);
        assert_eq!(sums(&[&[], &[]]).around(0.5), None);
    }
}
