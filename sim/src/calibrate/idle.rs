//! How long agents stay away while somebody waits: the product limit of absences that are seen in part only.
//!
//! An absence is in sight from its begin until the agent is back, or until nobody waits any more. The product-limit estimate
//! (Kaplan & Meier 1958) holds long ones in proportion, where the plain mean of those seen to their end would favour short ones.
//! It refuses to know services and queues.

use super::handle::share_means;
use super::stats::Estimate;
use crate::output::student::t_quantile;
use serde::Serialize;
use std::collections::BTreeMap;

/// Absences are counted in seconds, up to half an hour.
pub(super) const SECONDS: usize = 1_801;
/// Points written down of them.
const POINTS: usize = 40;
/// Weights are whole numbers of a billionth.
const WEIGHT: f64 = 1e9;

/// Absences by their seconds in sight.
#[derive(Clone, Debug)]
pub(super) struct Idle {
    /// Those that ended.
    back: Vec<u64>,
    /// Those that went on out of sight.
    lost: Vec<u64>,
}

/// How an absence went out of sight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seen {
    /// The agent was back.
    Back {
        /// After so long.
        after_ms: u64,
    },
    /// Nobody waited any more.
    Lost {
        /// After so long.
        after_ms: u64,
    },
}

/// How long agents were away.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct HiddenIdle {
    /// The mean, in seconds.
    pub mean_s: Estimate,
    /// The median, in seconds.
    pub median_s: f64,
    /// Share of absences longer than two minutes.
    pub over_2_min: f64,
    /// The mean of each equal share of them, in seconds.
    pub points_s: Vec<f64>,
}

impl HiddenIdle {
    /// The share that is longer than this.
    pub(super) fn longer_than(&self, seconds: f64) -> f64 {
        self.points_s.iter().filter(|point| **point > seconds).count() as f64 / self.points_s.len().max(1) as f64
    }
}

impl Default for Idle {
    fn default() -> Self {
        Self { back: vec![0; SECONDS + 1], lost: vec![0; SECONDS + 1] }
    }
}

/// To the nearest whole weight.
fn whole(weight: f64) -> u64 {
    (weight * WEIGHT + 0.5) as u64
}

impl Idle {
    /// One absence that was in sight for so long.
    pub(super) fn see(&mut self, seen: Seen) {
        let second = |ms: u64| usize::try_from(ms / 1_000).unwrap_or(SECONDS).min(SECONDS);
        match seen {
            Seen::Back { after_ms } => self.back[second(after_ms)] += 1,
            Seen::Lost { after_ms } => self.lost[second(after_ms)] += 1,
        }
    }

    /// The product limit of what was seen; `None` where nobody was back in sight.
    fn limit(&self) -> Option<Limit> {
        let n: u64 = self.back.iter().sum();
        if n == 0 {
            return None;
        }
        let last = (0..=SECONDS).rfind(|second| self.back[*second] + self.lost[*second] > 0).unwrap_or(SECONDS);
        let mut limit = Limit { n, last: last as f64, survival: 1.0, falls: Vec::new() };
        let mut risk = n + self.lost.iter().sum::<u64>();
        for second in 0..=last {
            // Who is lost from sight in a second was not at risk in it.
            risk -= self.lost[second];
            let back = self.back[second];
            if back > 0 {
                let before = limit.survival;
                limit.survival = before * (risk - back) as f64 / risk as f64;
                let term = back as f64 / (risk as f64 * (risk - back).max(1) as f64);
                limit.falls.push(Fall { at: second as f64, before, after: limit.survival, term });
            }
            risk -= back;
        }
        Some(limit)
    }

    /// The distribution of what was seen; whoever is left past the last second in sight was back then (Efron 1967).
    pub(super) fn fit(&self) -> Option<HiddenIdle> {
        let limit = self.limit()?;
        let mut weights: BTreeMap<u64, u64> =
            limit.falls.iter().map(|fall| (fall.at as u64 * 1_000, whole(fall.before - fall.after))).collect();
        if limit.survival > 0.0 {
            *weights.entry(limit.last as u64 * 1_000).or_default() += whole(limit.survival);
        }
        let total: u64 = weights.values().sum();
        let mean = weights.iter().map(|(ms, w)| *ms as f64 / 1_000.0 * *w as f64).sum::<f64>() / total.max(1) as f64;
        let share = |seconds: u64| weights.range(..=seconds * 1_000).map(|(_, w)| w).sum::<u64>() as f64 / total.max(1) as f64;
        let mut seen = 0;
        let median = weights.iter().find(|(_, w)| {
            seen += **w;
            seen * 2 >= total
        });
        Some(HiddenIdle {
            mean_s: Estimate::non_negative(mean, limit.error(0.0), limit.n),
            median_s: median.map_or(f64::NAN, |(ms, _)| *ms as f64 / 1_000.0),
            over_2_min: 1.0 - share(120),
            points_s: share_means(&weights, total, POINTS),
        })
    }

    /// The mean where few were seen and many of them in part only, in seconds: what is left past the last second in sight falls as it
    /// fell until then (Brown, Hollander & Korwar 1974), a second counts by its middle, and the interval is one of the logarithm, by
    /// Student's t. `None` where nobody was back in sight.
    pub(super) fn long_mean(&self) -> Option<Estimate> {
        let limit = self.limit()?;
        let is_tailed = limit.survival > 0.0 && limit.survival < 1.0;
        let tail = if is_tailed { limit.survival * limit.last / -libm::log(limit.survival) } else { 0.0 };
        let seen: f64 = limit.falls.iter().map(|fall| fall.at * (fall.before - fall.after)).sum();
        let mean = seen + limit.survival * limit.last + tail + 0.5;
        let wide = libm::exp(t_quantile(0.975, (limit.n - 1).max(1) as f64) * limit.error(tail) / mean);
        Some(Estimate { value: mean, ci95: [mean / wide, mean * wide], n: limit.n })
    }
}

/// One second in which somebody was back: the share that was away before it and after it, and its term of Greenwood's sum.
struct Fall {
    at: f64,
    before: f64,
    after: f64,
    term: f64,
}

/// A product limit.
struct Limit {
    /// Absences seen to their end.
    n: u64,
    /// The last second in which any was in sight.
    last: f64,
    /// The share that was away still.
    survival: f64,
    falls: Vec<Fall>,
}

impl Limit {
    /// Standard error of the mean, whose integral goes on by `tail` past the last second: Greenwood's sum, weighted by what is left
    /// of the integral.
    fn error(&self, tail: f64) -> f64 {
        let (mut left, mut until, mut variance) = (tail, self.last, 0.0);
        for fall in self.falls.iter().rev() {
            left += fall.after * (until - fall.at);
            until = fall.at;
            variance += left * left * fall.term;
        }
        variance.sqrt()
    }
}
