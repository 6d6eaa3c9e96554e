//! How far the outcome may lie from the simulator's prediction.
//!
//! Replications cannot show what a log leaves open, such as sign-ins, pauses and changing habits. The simulator's errors on the
//! latest fitted weeks do. They last for weeks, so the interval does not shrink with the number of predicted days.

use super::{Comparison, Metrics, Models, mean};
use serde::Serialize;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::output::student::t_quantile;

/// The fitted days on which the errors are measured.
pub(super) const DAYS: i64 = 56;
/// With fewer weeks than this, single days take their place.
const WEEKS_MIN: usize = 3;

/// A 95 % interval for the outcome of all predicted days together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Interval {
    /// The lower limits.
    pub low: Metrics,
    /// The upper limits.
    pub high: Metrics,
    /// The fitted days whose errors it rests on.
    pub days: u64,
}

impl Interval {
    /// The prediction, plus and minus Student's t times the root mean square of the weekly errors; `None` below two days.
    pub(super) fn around(predicted: Metrics, fitted: &[Comparison]) -> Option<Self> {
        let day = |of: &Comparison| of.date.as_deref().and_then(DayNumber::of_date).map_or(0, |day| day.0);
        let last = day(fitted.last()?);
        let mut parts: Vec<&[Comparison]> = fitted.chunk_by(|a, b| (last - day(a)) / 7 == (last - day(b)) / 7).collect();
        if parts.len() < WEEKS_MIN {
            parts = fitted.chunks(1).collect();
        }
        let squares = parts.iter().map(|part| {
            let error = Models::mean(part, |actual, predicted| predicted.minus(actual, |error| error)).simulated;
            (part.iter().map(|day| day.offered as f64).sum(), error.map(|error| error * error))
        });
        let t = (parts.len() >= 2).then(|| t_quantile(0.975, parts.len() as f64))?;
        let half = mean(squares).map(|square| t * square.sqrt());
        let limit = |sign: f64| {
            let at = predicted.minus(half.map(|half| -sign * half), |value| value.max(0.0));
            Metrics::new(at.service_level.min(1.0), at.abandonment.min(1.0), at.mean_wait_s)
        };
        Some(Self { low: limit(-1.0), high: limit(1.0), days: fitted.len() as u64 })
    }
}

impl Metrics {
    fn map(self, change: impl Fn(f64) -> f64) -> Self {
        Self::new(change(self.service_level), change(self.abandonment), self.mean_wait_s.map(&change))
    }
}
