//! What the drill measures of the node: arrivals, admissions, refusals and latencies.
//!
//! A customer's latency counts from when they were due, so a drill that falls behind cannot hide a slow node.

use crate::Channel;
use hdrhistogram::Histogram;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// An admission within this time counts as goodput.
const PROMPT: Duration = Duration::from_secs(1);
const INTERVALS_MAX: u64 = 48;
/// Distinct texts of errors that are kept.
const ERRORS_MAX: usize = 20;

/// Customers who were due in one interval.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Interval {
    /// Arrivals, with redials.
    pub offered: u64,
    /// Those admitted.
    pub admitted: u64,
    /// Those admitted within a second.
    pub prompt: u64,
}

/// Percentiles of a latency.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Latency {
    /// The median.
    pub p50_ms: f64,
    /// The 99th percentile.
    pub p99_ms: f64,
    /// The longest.
    pub max_ms: f64,
}

/// The load that was offered, and how the node took it.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Load {
    /// All intervals together.
    pub total: Interval,
    /// Attempts that the node refused. A customer may make several.
    pub refusals: BTreeMap<Channel, u64>,
    /// Attempts that got no answer.
    pub unanswered: u64,
    /// From when a customer was due until the node acknowledged the contact.
    pub admission: Latency,
    /// From an agent's command until its acknowledgement.
    pub agents: Latency,
    /// How late the drill itself started customers.
    pub lag: Latency,
    /// The length of an interval, in real seconds.
    pub interval_s: u64,
    /// Over time.
    pub intervals: Vec<Interval>,
    /// What went wrong for customers and agents, and how often.
    pub errors: BTreeMap<String, u64>,
}

/// Microseconds, to three digits.
pub struct Timings(Histogram<u64>);

impl Timings {
    fn new() -> Self {
        Self(Histogram::new_with_max(3_600_000_000, 3).expect("the bounds are valid"))
    }

    pub fn record(&mut self, took: Duration) {
        self.0.saturating_record(took.as_micros() as u64);
    }

    fn latency(&self) -> Latency {
        let at = |quantile| self.0.value_at_quantile(quantile) as f64 / 1e3;
        Latency { p50_ms: at(0.5), p99_ms: at(0.99), max_ms: at(1.0) }
    }
}

pub struct Meter {
    pub load: Load,
    admission: Timings,
    pub agents: Timings,
    pub lag: Timings,
}

impl Meter {
    pub fn new(length: Duration) -> Self {
        let length_s = length.as_secs_f64().ceil().max(1.0) as u64;
        let interval_s = length_s.div_ceil(INTERVALS_MAX);
        let intervals = vec![Interval::default(); length_s.div_ceil(interval_s) as usize];
        let load = Load { interval_s, intervals, ..Load::default() };
        Self { load, admission: Timings::new(), agents: Timings::new(), lag: Timings::new() }
    }

    /// A customer who was `due` after the start, and was admitted after so long, or not at all.
    pub fn arrival(&mut self, due: Duration, admitted_after: Option<Duration>) {
        let Load { total, intervals, interval_s, .. } = &mut self.load;
        let at = ((due.as_secs() / *interval_s) as usize).min(intervals.len() - 1);
        for counts in [total, &mut intervals[at]] {
            counts.offered += 1;
            counts.admitted += u64::from(admitted_after.is_some());
            counts.prompt += u64::from(admitted_after.is_some_and(|took| took <= PROMPT));
        }
        admitted_after.into_iter().for_each(|took| self.admission.record(took));
    }

    pub fn error(&mut self, text: String) {
        let is_kept = self.load.errors.len() < ERRORS_MAX || self.load.errors.contains_key(&text);
        *self.load.errors.entry(if is_kept { text } else { "…".to_owned() }).or_default() += 1;
    }

    pub fn load(&self) -> Load {
        Load { admission: self.admission.latency(), agents: self.agents.latency(), lag: self.lag.latency(), ..self.load.clone() }
    }
}
