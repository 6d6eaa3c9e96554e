//! How far the outcome may lie from the simulator's prediction.
//!
//! Replications cannot show what a log leaves open, such as sign-ins and changing habits. The simulator's errors in earlier weeks do.
//! They last for weeks, so the interval does not shrink with the number of predicted days.

use super::{Comparison, Metrics, mean};
use serde::Serialize;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::output::student::t_quantile;

/// The days on which the errors are measured.
pub(super) const DAYS: i64 = 56;
/// With fewer weeks than this, single days take their place.
const WEEKS_MIN: usize = 3;
/// By which share of a predicted change the real one may be larger, and smaller. The model takes pauses to grow with calls, and
/// agents with a fixed allowance respond more to another load.
const CHANGE_ERRORS: (f64, f64) = (0.6, 0.2);

/// An interval for the outcome of some days together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Interval {
    /// The lower limits.
    pub low: Metrics,
    /// The upper limits.
    pub high: Metrics,
    /// The earlier days whose errors it rests on.
    pub days: u64,
}

impl Interval {
    /// The prediction, plus and minus Student's t times the root mean square of the weekly errors on the `earlier` days. It widens as
    /// the prediction leaves what happened on the fitted days, `seen`. `None` below two days.
    pub(super) fn around(predicted: Metrics, seen: Metrics, earlier: &[Comparison], confidence: f64) -> Option<Self> {
        let day = |of: &Comparison| of.date.as_deref().and_then(DayNumber::of_date).map_or(0, |day| day.0);
        let last = day(earlier.last()?);
        let mut parts: Vec<&[Comparison]> = earlier.chunk_by(|a, b| (last - day(a)) / 7 == (last - day(b)) / 7).collect();
        if parts.len() < WEEKS_MIN {
            parts = earlier.chunks(1).collect();
        }
        let squares = parts.iter().map(|part| {
            let all = Comparison::of_all(part);
            (all.offered as f64, all.error().simulated.map(|error| error * error))
        });
        let t = (parts.len() >= 2).then(|| t_quantile(confidence.midpoint(1.0), parts.len() as f64))?;
        let margin = mean(squares).map(|square| t * square.sqrt());
        let change = predicted.with(seen, |own, seen| own - seen);
        let limit = |sign: f64| {
            let half = margin.with(change, |margin, change| around_change(margin, change, sign));
            let at = predicted.with(half, |value, half| (value + sign * half).max(0.0));
            Metrics::new(at.service_level.min(1.0), at.abandonment.min(1.0), at.mean_wait_s)
        };
        Some(Self { low: limit(-1.0), high: limit(1.0), days: earlier.len() as u64 })
    }

    /// Whether the service level lies within it.
    pub fn covers(&self, actual: &Metrics) -> bool {
        (self.low.service_level..=self.high.service_level).contains(&actual.service_level)
    }
}

/// A margin on one `side`, 1 or -1, of a prediction that differs by `change` from what was fitted.
pub(crate) fn around_change(margin: f64, change: f64, side: f64) -> f64 {
    libm::hypot(margin, change * if change * side > 0.0 { CHANGE_ERRORS.0 } else { CHANGE_ERRORS.1 })
}
