//! How long a batch gathers: the faster entries come, the more a wait is worth.
//!
//! A sync costs much the same whatever it carries, and so does each hand-over behind it. Natural batching alone syncs without a pause
//! from a few thousand entries a second on, a handful at a time. So two batches begin a span apart that grows with the rate, up to
//! the configured company. Whoever comes alone never waits. Lineage: the group commit timers of Helland et al., 1987. It refuses to know
//! what an entry is, and reads no clock.

use crate::primitive::Instant;
use std::time::Duration;

/// How long the rate is watched before it is judged.
const WINDOW: Duration = Duration::from_millis(10);
/// Seconds between two batches for each entry a second: 1 ms at 1,000.
const SPAN_BY_RATE: f64 = 1e-6;

/// See the module head.
pub(super) struct Pace {
    company: Duration,
    since: Instant,
    entries: usize,
    /// By the rate of the last window.
    span: Duration,
    had_company: bool,
}

impl Pace {
    pub fn new(company: Duration, now: Instant) -> Self {
        Self { company, since: now, entries: 0, span: Duration::ZERO, had_company: false }
    }

    /// A batch of so many entries begins.
    pub fn count(&mut self, entries: usize, now: Instant) {
        self.entries += entries;
        self.had_company = entries > 1;
        let watched = now.saturating_duration_since(self.since);
        if watched >= WINDOW {
            let rate = self.entries as f64 / watched.as_secs_f64();
            self.span = Duration::from_secs_f64(rate * SPAN_BY_RATE).min(self.company);
            (self.since, self.entries) = (now, 0);
        }
    }

    /// The least time from the beginning of the last batch to that of the next.
    pub fn span(&self) -> Duration {
        if self.had_company { self.span } else { Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, Pace};

    const COMPANY: Duration = Duration::from_micros(500);

    /// The span in microseconds after each of these stretches: a tenth of a second of batches of so many entries, so many microseconds apart.
    fn spans<const N: usize>(company: Duration, stretches: [(usize, u64); N]) -> [u64; N] {
        let mut now = Instant::now();
        let mut pace = Pace::new(company, now);
        stretches.map(|(entries, apart_us)| {
            for _ in 0..100_000 / apart_us {
                now += Duration::from_micros(apart_us);
                pace.count(entries, now);
            }
            (pace.span().as_secs_f64() * 1e6).round() as u64
        })
    }

    #[test]
    fn the_span_follows_the_rate_up_to_the_company_and_down_again() {
        assert_eq!(spans(COMPANY, [(2, 20_000), (2, 10_000), (25, 500), (1_024, 1_000), (2, 50_000)]), [100, 200, 500, 500, 40]);
        assert_eq!(spans(Duration::ZERO, [(25, 500)]), [0]);
    }

    #[test]
    fn a_caller_who_waits_for_each_answer_is_never_held_up() {
        assert_eq!(spans(COMPANY, [(1, 10), (25, 500), (1, 10)]), [0, 500, 0]);
    }
}
