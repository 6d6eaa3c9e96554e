//! The days ahead: what is expected of each interval, how far it may stray, and whole sample days.
//!
//! The model expects, or another engine does by its answer; the noise around either is what the history shows. A day that has begun is what came so far,
//! and for the rest the model's, moved by it. Put onto a scenario's demand it becomes rates and busyness. It refuses to know files.

use super::accuracy::QUANTILES;
use super::answer::Moments;
use super::core::{Events, Model};
use super::intraday::{Counted, Level};
use super::paths::Factor;
use super::series::{Paths, Series};
use crate::calibrate::contact::{At, DAY_MS, DayNumber};
use crate::calibrate::stats::quantile;
use crate::kernel::Streams;
use crate::scenario::{Arrivals, Busyness, Span};
use thiserror::Error;

/// A variance below this is none.
const LEAST_VARIANCE: f64 = 1e-6;
/// After an unsettled fall, one in so many paths is back at the earlier level.
const RECOVERING: usize = 5;

/// What is asked.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// What came.
    pub series: &'a Series,
    /// What happened and will happen.
    pub events: &'a Events,
    /// The first day; only what came before it is looked at.
    pub first: DayNumber,
    /// Days.
    pub days: usize,
    /// Whether the first day has begun: what the series has of it is taken as what came so far.
    pub begun: bool,
    /// Another engine's answer, used instead of the model's where it says anything of these days.
    pub answer: Option<&'a Moments>,
    /// Sample paths.
    pub paths: usize,
    /// Their randomness.
    pub streams: &'a Streams,
}

/// The days ahead.
#[derive(Clone, Debug, PartialEq)]
pub struct Ahead {
    /// The model of the days before.
    pub model: Model,
    /// Expected contacts by day and interval.
    pub expected: Vec<Vec<f64>>,
    /// Their [`QUANTILES`].
    pub quantiles: Vec<Vec<[f64; 5]>>,
    /// Whole sample days.
    pub paths: Paths,
    /// Whether the answer was used.
    pub answered: bool,
}

/// Why there is no forecast.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum AheadError {
    /// Too short a history.
    #[error("fewer than eight days with contacts")]
    Short,
    /// An answer with a hole.
    #[error("the external forecast has no row for an interval")]
    Hole(At),
}

impl Ahead {
    /// Looks ahead. O(paths · days · intervals) beside the fit.
    ///
    /// # Errors
    /// [`AheadError`].
    pub fn of(question: &Question<'_>) -> Result<Self, AheadError> {
        let Question { series, events, first, .. } = *question;
        let days: Vec<DayNumber> = (0..question.days as i64).map(|n| DayNumber(first.0 + n)).collect();
        let (model, trend) = Model::with_trend(series, events, first).ok_or(AheadError::Short)?;
        let until = DayNumber(first.0 + question.days as i64).midnight();
        let answer = question.answer.filter(|answer| answer.range(first.midnight()..until).next().is_some());
        let came: Vec<f64> = series.days.get(&first).filter(|_| question.begun).cloned().unwrap_or_default();
        let came = |day: usize, interval: usize| came.get(interval).copied().filter(|y| day == 0 && y.is_finite());
        let mut around = Vec::new();
        for (at, day) in days.iter().enumerate() {
            let (mut expected, mut factor) = model.day_ahead(*day, events, &trend);
            if let Some(answer) = answer {
                for (interval, expected) in expected.iter_mut().enumerate() {
                    let moment = series.at(*day, interval);
                    match answer.get(&moment) {
                        Some(said) => *expected = said.mean(),
                        // Nobody is missed where the centre is closed, or where it is known who came.
                        None if *expected > 0.0 && came(at, interval).is_none() => return Err(AheadError::Hole(moment)),
                        None => {}
                    }
                }
            }
            if let Some(observed) = series.days.get(day).filter(|_| at == 0 && question.begun && answer.is_none()) {
                factor = follow(&model, series.step_s, observed, &mut expected);
            }
            around.push((expected, factor));
        }
        let mut paths = model.around(&around, question.paths, question.streams);
        if let Some(week) = trend.week_before_dip.filter(|_| answer.is_none()) {
            let rise = (week / (model.level * model.weekday.iter().sum::<f64>()).max(f64::EPSILON)).max(1.0);
            let recovered = |(at, (expected, factor)): (usize, &(Vec<f64>, Factor))| match at {
                0 if question.begun => (expected.clone(), *factor),
                _ => (expected.iter().map(|contacts| contacts * rise).collect(), model.factor()),
            };
            let recovered: Vec<_> = around.iter().enumerate().map(recovered).collect();
            let others = model.around(&recovered, question.paths / RECOVERING, question.streams);
            paths.iter_mut().skip(RECOVERING - 1).step_by(RECOVERING).zip(others).for_each(|(path, other)| *path = other);
        }
        let mut quantiles = Vec::new();
        let mut expected = Vec::new();
        for (at, (mean, Factor { mean: factor, .. })) in around.iter().enumerate() {
            expected.push((0..mean.len()).map(|interval| came(at, interval).unwrap_or(mean[interval] * factor)).collect());
            let of_interval = |interval: usize| {
                if let Some(came) = came(at, interval) {
                    paths.iter_mut().for_each(|path| path[at][interval] = came);
                    return [came; 5];
                }
                let said = answer.and_then(|answer| answer.get(&series.at(days[at], interval))?.quantiles());
                said.unwrap_or_else(|| spread(paths.iter().map(|path| path[at][interval])))
            };
            quantiles.push((0..mean.len()).map(of_interval).collect());
        }
        Ok(Self { model, expected, quantiles, paths: Paths { days, paths }, answered: answer.is_some() })
    }

    /// What a day is expected to bring, and the [`QUANTILES`] of that: of its paths, not the sum of its intervals'.
    pub fn day(&self, day: usize) -> (f64, [f64; 5]) {
        (self.expected[day].iter().sum(), spread(self.paths.paths.iter().map(|path| path[day].iter().sum())))
    }

    /// Expected contacts by interval from a time of the first day on, and how many are expected in these days outside that span. `None` when
    /// the days end before it, or intervals do not fit into it. Times in seconds; `series` is the one that was asked about.
    pub fn window(&self, series: &Series, from_s: u32, length_s: u64) -> Option<(Vec<f64>, f64)> {
        let step = u64::from(series.step_s);
        let days_s = self.expected.len() as u64 * DAY_MS as u64 / 1_000;
        let until_s = u64::from(from_s) + length_s;
        if !u64::from(from_s).is_multiple_of(step) || !length_s.is_multiple_of(step) || until_s > days_s {
            return None;
        }
        let a_day = DAY_MS as u64 / 1_000 / step;
        let of = |slot: u64| {
            let interval = usize::try_from(slot % a_day).ok()?.checked_sub(series.first)?;
            self.expected.get(usize::try_from(slot / a_day).ok()?)?.get(interval).copied()
        };
        let inside: Vec<f64> = (u64::from(from_s) / step..until_s / step).map(|slot| of(slot).unwrap_or(0.0)).collect();
        let all: f64 = self.expected.iter().flatten().sum();
        let outside = (all - inside.iter().sum::<f64>()).max(0.0);
        Some((inside, outside))
    }

    /// How a demand comes that brings these contacts; its phases and backlog stay.
    pub fn arrivals(&self, series: &Series, contacts: Vec<f64>, before: Option<&Arrivals>) -> Arrivals {
        let step = Span::from_seconds(f64::from(series.step_s)).unwrap_or_default();
        let busyness = busyness(self.model.day_variance, self.model.interval_variance, step);
        let before = before.cloned().unwrap_or_default();
        Arrivals { rate: None, recorded: None, contacts: Some(contacts), grid: Some(step), busyness, ..before }
    }
}

/// Moves the rest of a day that has begun to its present level, and gives what is known of the factor of that rest.
fn follow(model: &Model, step_s: u32, observed: &[f64], expected: &mut [f64]) -> Factor {
    let known = observed.iter().rposition(|count| count.is_finite()).map_or(0, |last| last + 1);
    let counted = |(came, expected): (&f64, &f64)| {
        if came.is_finite() { Counted { came: *came, expected: *expected } } else { Counted::default() }
    };
    let so_far: Vec<Counted> = observed[..known].iter().zip(&*expected).map(counted).collect();
    let level = Level::of_forecast(model.day_variance.sqrt(), model.interval_variance.sqrt(), &so_far, step_s.into());
    let mut deviation = 0.0;
    for (later, contacts) in expected[known..].iter_mut().enumerate() {
        let Factor { mean, variance } = level.ahead((later as f64 + 0.5) * f64::from(step_s));
        deviation += *contacts * variance.sqrt();
        *contacts *= mean;
    }
    let rest: f64 = expected[known..].iter().sum();
    Factor { mean: 1.0, variance: if rest > 0.0 { deviation * deviation / (rest * rest) } else { 0.0 } }
}

/// The busyness of arrivals whose days, and whose intervals of length `step`, have these relative variances beyond Poisson.
pub fn busyness(day_variance: f64, interval_variance: f64, step: Span) -> Option<Busyness> {
    let shape = |variance: f64| (variance > LEAST_VARIANCE).then(|| 1.0 / variance);
    let one = |shape, every, day_shape| Busyness { shape, shared: None, every, correlation: 0.0, day_shape };
    match (shape(interval_variance), shape(day_variance)) {
        (Some(own), day) => Some(one(own, Some(step), day)),
        (None, day) => day.map(|day| one(day, Span::from_seconds(86_400.0), None)),
    }
}

fn spread(values: impl Iterator<Item = f64>) -> [f64; 5] {
    let mut sorted: Vec<f64> = values.collect();
    sorted.sort_by(f64::total_cmp);
    QUANTILES.map(|share| quantile(&sorted, share))
}
