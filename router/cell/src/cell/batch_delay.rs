//! How long a batch gathers: the faster entries come, the more a wait is worth.
//!
//! A sync costs much the same whatever it carries, and so does each hand-over behind it. Natural batching alone syncs without a pause
//! from a few thousand entries a second on, a handful at a time. So two batches begin a span apart that grows with the rate, up to
//! the configured company. A caller who is alone never waits. Lineage: the group commit timers of Helland et al., 1987. It refuses to know
//! what an entry is, and reads no clock.
//!
//! A replicated batch costs a sync on every node and several datagrams, so its span rises earlier ([`Pace::replicated`]).

use crate::primitive::Instant;
use std::time::Duration;

/// How long the rate is watched before it is judged.
const WINDOW: Duration = Duration::from_millis(10);
/// Seconds between two batches for each entry a second: 2 ms at 1,000.
const SPAN_BY_RATE: f64 = 2e-6;
/// The window of a replicated log, which must hold several of its longer spans.
const REPLICATED_WINDOW: Duration = Duration::from_millis(50);
/// Entries a second at which a replicated log reaches its longest span. Below it the span falls with the square of the rate, so that a
/// few callers who each wait for their answer are hardly slowed.
const REPLICATED_FULL_RATE: f64 = 800.0;
/// Spacing ends after this many lone entries in a row. One is often chance, and without spacing the next ones would come alone too.
const LONE_MAX: u8 = 4;

/// See the module head.
pub(super) struct Pace {
    company: Duration,
    is_replicated: bool,
    since: Instant,
    entries: usize,
    /// By the rate of the last window.
    span: Duration,
    /// The last batches that were a lone entry each.
    lone: u8,
}

impl Pace {
    pub fn new(company: Duration, now: Instant) -> Self {
        Self { company, is_replicated: false, since: now, entries: 0, span: Duration::ZERO, lone: LONE_MAX }
    }

    /// For a replicated log, with spans of up to `longest`.
    pub fn replicated(longest: Duration, now: Instant) -> Self {
        Self { is_replicated: true, ..Self::new(longest, now) }
    }

    /// A batch of so many entries begins. If it `overlaps` one that is not committed yet, even a single entry did not come alone.
    pub fn count(&mut self, entries: usize, overlaps: bool, now: Instant) {
        self.entries += entries;
        self.lone = if entries > 1 || overlaps { 0 } else { self.lone.saturating_add(1) };
        let watched = now.saturating_duration_since(self.since);
        if watched >= if self.is_replicated { REPLICATED_WINDOW } else { WINDOW } {
            let rate = self.entries as f64 / watched.as_secs_f64();
            self.span = if self.is_replicated {
                self.company.mul_f64((rate / REPLICATED_FULL_RATE).min(1.0).powi(2))
            } else {
                Duration::from_secs_f64(rate * SPAN_BY_RATE).min(self.company)
            };
            (self.since, self.entries) = (now, 0);
        }
    }

    /// The least time from the beginning of the last batch to that of the next.
    pub fn span(&self) -> Duration {
        if self.lone < LONE_MAX { self.span } else { Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, Pace};

    const COMPANY: Duration = Duration::from_micros(500);

    /// The span in microseconds after each of these stretches: a tenth of a second of batches of so many entries, so many microseconds apart.
    fn spans<const N: usize>(company: Duration, stretches: [(usize, u64); N]) -> [u64; N] {
        spans_of(Pace::new(company, Instant::now()), false, stretches)
    }

    fn spans_of<const N: usize>(mut pace: Pace, overlaps: bool, stretches: [(usize, u64); N]) -> [u64; N] {
        let mut now = pace.since;
        stretches.map(|(entries, apart_us)| {
            for _ in 0..100_000 / apart_us {
                now += Duration::from_micros(apart_us);
                pace.count(entries, overlaps, now);
            }
            (pace.span().as_secs_f64() * 1e6).round() as u64
        })
    }

    #[test]
    fn the_span_follows_the_rate_up_to_the_company_and_down_again() {
        assert_eq!(spans(COMPANY, [(2, 20_000), (2, 10_000), (25, 500), (1_024, 1_000), (2, 50_000)]), [200, 400, 500, 500, 80]);
        assert_eq!(spans(Duration::ZERO, [(25, 500)]), [0]);
    }

    #[test]
    fn a_caller_who_waits_for_each_answer_is_never_held_up() {
        assert_eq!(spans(COMPANY, [(1, 10), (25, 500), (1, 10)]), [0, 500, 0]);
    }

    #[test]
    fn a_lone_entry_among_many_does_not_end_the_spacing() {
        let mut pace = Pace::new(COMPANY, Instant::now());
        let now = pace.since + Duration::from_millis(10);
        let spans = [100, 1, 1, 1, 1, 2].map(|entries| {
            pace.count(entries, false, now);
            pace.span().as_micros()
        });
        assert_eq!(spans, [500, 500, 500, 500, 0, 500]);
    }

    fn replicated() -> Pace {
        Pace::replicated(Duration::from_millis(5), Instant::now())
    }

    #[test]
    fn a_replicated_log_reaches_its_longest_span_only_under_load() {
        assert_eq!(spans_of(replicated(), false, [(2, 12_500), (4, 10_000), (10, 5_000), (2, 12_500)]), [200, 1_250, 5_000, 200]);
    }

    #[test]
    fn single_entries_are_spaced_only_when_they_overlap() {
        assert_eq!(spans_of(replicated(), false, [(1, 500)]), [0]);
        assert_eq!(spans_of(replicated(), true, [(1, 500)]), [5_000]);
    }
}
