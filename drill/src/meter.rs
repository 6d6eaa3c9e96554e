//! What the drill measures of the node: arrivals, admissions, refusals and latencies.
//!
//! A customer's latency counts from when they were due, so a drill that falls behind cannot hide a slow node.

use crate::Channel;
use hdrhistogram::Histogram;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;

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
    /// Those who were refused at least once.
    pub refused: u64,
    /// Those who tried again after a refusal.
    pub retried: u64,
    /// Those who were never admitted.
    pub turned_away: u64,
}

impl Interval {
    fn add(&mut self, other: Self) {
        self.offered += other.offered;
        self.admitted += other.admitted;
        self.prompt += other.prompt;
        self.refused += other.refused;
        self.retried += other.retried;
        self.turned_away += other.turned_away;
    }
}

/// What the web customers' browsers did.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct WebLoad {
    /// Customers who came with a visitor id and a warm cache.
    pub returning: u64,
    /// Sessions that were opened in the WebSocket's `hello`.
    pub sessions_in_hello: u64,
    /// Sessions that were opened by `POST /v1/web/sessions`.
    pub sessions_by_post: u64,
    /// Files and settings that were downloaded.
    pub downloaded: u64,
    /// Those that were answered with 304.
    pub not_modified: u64,
    /// Those that the browser's cache served without a request.
    pub cached: u64,
    /// The old widget's answered requests for hours, availability, calls and agents' names.
    pub queries: u64,
    /// Requests for files, settings and queries that were refused or not answered.
    pub failed: u64,
}

impl WebLoad {
    pub(crate) fn add_requests(&mut self, other: &Self) {
        self.downloaded += other.downloaded;
        self.not_modified += other.not_modified;
        self.cached += other.cached;
        self.queries += other.queries;
        self.failed += other.failed;
    }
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
    /// The part of the total that came in the rush.
    pub rush: Interval,
    /// Pages of the rush that were connected when it began.
    pub rush_pages_open: u64,
    /// The requests of web customers.
    pub web: WebLoad,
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

    /// One customer who was `due` after the start, and whose admission or giving up took so long.
    pub fn arrival(&mut self, due: Duration, counts: Interval, took: Duration, is_in_rush: bool) {
        let Load { total, rush, intervals, interval_s, .. } = &mut self.load;
        let at = ((due.as_secs() / *interval_s) as usize).min(intervals.len() - 1);
        [total, &mut intervals[at]].into_iter().chain(is_in_rush.then_some(rush)).for_each(|sum| sum.add(counts));
        if counts.admitted > 0 {
            self.admission.record(took);
        }
    }

    pub fn error(&mut self, text: String) {
        let is_kept = self.load.errors.len() < ERRORS_MAX || self.load.errors.contains_key(&text);
        *self.load.errors.entry(if is_kept { text } else { "…".to_owned() }).or_default() += 1;
    }

    pub fn load(&self) -> Load {
        Load { admission: self.admission.latency(), agents: self.agents.latency(), lag: self.lag.latency(), ..self.load.clone() }
    }
}
