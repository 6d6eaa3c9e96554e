//! The model: a day is level × weekday × event, and an interval is its share of that by the weekday's profile.
//!
//! Incidents are left out, and earlier days are scaled to the present level and opening hours.
//! The level is an exponentially weighted mean of ordinary days. Outliers, such as a holiday that nobody named, do not move it.
//! The result is then blended with the mean of the last four weeks, as far as that would have helped on the latest weeks. The
//! noise around the forecast is in [`super::paths`].

use super::factors::{Factors, Total, is_outlier, local_level};
use super::holidays::{weekday_like, without_factor};
use super::incidents::regular;
use super::profile;
use super::recent::four_week_mean;
use super::series::Series;
use super::trend::Trend;
use crate::calibrate::contact::DayNumber;
use std::collections::BTreeMap;

/// Names of what happens on a day: a promotion, its second day, a holiday.
pub type Events = BTreeMap<DayNumber, String>;

/// Weeks after which a day counts half for factors and profiles.
const HALF_LIFE_WEEKS: f64 = 6.0;
/// Older days matter only to events.
pub(super) const RELEVANT_DAYS: usize = 364;
const LEVEL_WEIGHTS: [f64; 5] = [0.05, 0.1, 0.2, 0.35, 0.5];
/// The shares of the four-week mean that a blend may have, and the weeks on which they are tried. The model ignores quiet
/// outliers and so runs high where holidays are not named; at least a half of the mean keeps that bias small.
const BLENDS: [f64; 3] = [0.5, 0.75, 1.0];
const BLEND_WEEKS: i64 = 8;
/// Open days below which there is no model.
pub(super) const LEAST_DAYS: usize = 8;

/// A fitted model.
#[derive(Clone, Debug, PartialEq)]
pub struct Model {
    /// Contacts of an ordinary day.
    pub level: f64,
    /// Weight of the newest day in the level.
    pub level_weight: f64,
    /// Factors of weekdays, from Monday; 0 where it is closed.
    pub weekday: [f64; 7],
    /// Shares of the day by weekday and interval; each sums to 1.
    pub shape: Vec<Vec<f64>>,
    /// Intervals on each side that a share was averaged with.
    pub width: usize,
    /// Factors of events.
    pub events: BTreeMap<String, f64>,
    /// Variance of days' totals around one day's forecast, beyond Poisson, over the forecast squared.
    pub day_variance: f64,
    /// Variance of an interval's own factor.
    pub interval_variance: f64,
}

impl Model {
    /// Fits the days before `before`; `None` with fewer than eight open ones. O(days · intervals · choices).
    pub fn fit(series: &Series, events: &Events, before: DayNumber) -> Option<Self> {
        Self::with_trend(series, events, before).map(|(model, _)| model)
    }

    /// The model at the level of the history's last day, and how that level moves.
    pub(super) fn with_trend(series: &Series, events: &Events, before: DayNumber) -> Option<(Self, Trend)> {
        let mut series = regular(series, events, before);
        let trend = Trend::fit(&series, events, before);
        if trend.moves() {
            for (day, counts) in series.to_mut().days.range_mut(..before) {
                let factor = trend.factor(*day);
                counts.iter_mut().for_each(|count| *count /= factor);
            }
        }
        let series = &*series;
        let mut model = Self::seasonal(series, events, before)?;
        // Weeks count from the end of the history, however far ahead the first day lies.
        let end = DayNumber(series.days.range(..before).next_back()?.0.0 + 1);
        model.blend(series, events, end, best_blend(series, events, end));
        Some((model, trend))
    }

    fn seasonal(series: &Series, events: &Events, before: DayNumber) -> Option<Self> {
        let mut days: Vec<Total> = series.days.range(..before).filter_map(|(day, _)| Some((*day, series.total(*day)?))).collect();
        days.pop_if(|(day, _)| is_cut_short(series, events, *day));
        let Factors { weekday, events: mut effects } = Factors::fit(&days, events);
        effects.extend(without_factor(events));
        days.retain(|(day, _)| weekday[day.weekday()] > 0.0);
        if days.len() < LEAST_DAYS {
            return None;
        }
        days.drain(..days.len().saturating_sub(RELEVANT_DAYS));
        let open: Vec<DayNumber> = days.iter().map(|(day, _)| *day).collect();
        let (shape, width) = profile::fit(series, &open);
        // An event's factor is fitted to its own days, so they say nothing about the level or the noise.
        if days.iter().any(|(day, _)| !events.contains_key(day)) {
            days.retain(|(day, _)| !events.contains_key(day));
        }
        let levels = LEVEL_WEIGHTS.map(|weight| Level::smoothed(&days, &weekday, weight));
        let level = levels.into_iter().min_by(|a, b| a.error().total_cmp(&b.error()))?;
        Some(Self {
            level: level.value,
            level_weight: level.weight,
            weekday,
            interval_variance: profile::interval_variance(series, &open, &shape),
            shape,
            width,
            events: effects,
            day_variance: if level.days.len() < 7 {
                level.day_variance().max(weekly_variance(&days))
            } else {
                level.day_variance()
            },
        })
    }

    /// What a day is expected to bring, by interval.
    pub fn day(&self, day: DayNumber, events: &Events) -> Vec<f64> {
        let event = events.get(&day).and_then(|name| self.events.get(name)).copied().unwrap_or(1.0);
        let weekday = weekday_like(day, events);
        let total = self.level * self.weekday[weekday] * event;
        self.shape[weekday].iter().map(|share| total * share).collect()
    }

    /// Gives the four-week mean `share` of the forecast of each open weekday.
    fn blend(&mut self, series: &Series, events: &Events, before: DayNumber, share: f64) {
        for weekday in 0..7 {
            let own = self.level * self.weekday[weekday];
            let simple = four_week_mean(series, events, before, weekday);
            let counts: Vec<f64> =
                self.shape[weekday].iter().zip(simple).map(|(part, mean)| mix(own * part, mean, share)).collect();
            let total: f64 = counts.iter().sum();
            if own > 0.0 && total > 0.0 {
                self.weekday[weekday] = total / self.level;
                self.shape[weekday] = counts.iter().map(|count| count / total).collect();
            }
        }
    }
}

/// The relative variance beyond Poisson between days a week apart, for a history too short to show the errors of forecasts.
fn weekly_variance(days: &[Total]) -> f64 {
    let totals: BTreeMap<DayNumber, f64> = days.iter().copied().collect();
    let pairs = totals.iter().filter_map(|(day, total)| Some((*total, *totals.get(&DayNumber(day.0 - 7))?)));
    let (excess, squares) = pairs.fold((0.0, 0.0), |(excess, squares), (one, other)| {
        let mean = f64::midpoint(one, other);
        (excess + (one - other) * (one - other) / 2.0 - mean, squares + mean * mean)
    });
    if squares > 0.0 { (excess / squares).max(0.0) } else { 0.0 }
}

/// Whether the history ends within this day, before a tenth or more of its usual contacts.
fn is_cut_short(series: &Series, events: &Events, day: DayNumber) -> bool {
    let observed = series.days[&day].iter().rposition(|count| count.is_finite()).map_or(0, |last| last + 1);
    let usual = four_week_mean(series, events, day, day.weekday());
    let sum = |counts: &[f64]| counts.iter().filter(|count| count.is_finite()).sum::<f64>();
    sum(&usual[observed..]) > 0.1 * sum(&usual)
}

/// The weight of `day` in what is fitted, where `newest` has 1.
pub(super) fn recency(day: DayNumber, newest: DayNumber) -> f64 {
    libm::pow(0.5, (newest.0 - day.0) as f64 / 7.0 / HALF_LIFE_WEEKS)
}

fn mix(own: f64, simple: f64, share: f64) -> f64 {
    if simple.is_finite() { own + share * (simple - own) } else { own }
}

/// The share of the four-week mean that would have erred least, when each of the latest weeks is forecast from the days before it.
fn best_blend(series: &Series, events: &Events, before: DayNumber) -> f64 {
    let mut errors = [0.0; BLENDS.len()];
    for origin in (1..=BLEND_WEEKS).map(|weeks| DayNumber(before.0 - 7 * weeks)) {
        let Some(model) = Model::seasonal(series, events, origin) else { break };
        for (day, counts) in series.days.range(origin..DayNumber(origin.0 + 7)).filter(|(day, _)| !events.contains_key(day)) {
            let forecasts = model.day(*day, events).into_iter().zip(four_week_mean(series, events, origin, day.weekday()));
            for (actual, (own, simple)) in counts.iter().zip(forecasts).filter(|(actual, _)| actual.is_finite()) {
                errors.iter_mut().zip(BLENDS).for_each(|(error, share)| *error += (actual - mix(own, simple, share)).abs());
            }
        }
    }
    errors.into_iter().zip(BLENDS).min_by(|a, b| a.0.total_cmp(&b.0)).map_or(BLENDS[0], |(_, share)| share)
}

/// The level after the last day.
struct Level {
    value: f64,
    weight: f64,
    /// Actual and forecast contacts of each day but the first two weeks and the outliers.
    days: Vec<(f64, f64)>,
}

impl Level {
    fn smoothed(days: &[Total], weekday: &[f64; 7], weight: f64) -> Self {
        let mut level = Self { value: local_level(days, days.len().min(7), weekday), weight, days: Vec::new() };
        let mut outliers = 0;
        for (at, (day, total)) in days.iter().enumerate() {
            let factor = weekday[day.weekday()];
            let forecast = level.value * factor;
            outliers = if is_outlier(*total, forecast) { outliers + 1 } else { 0 };
            if at >= 14 && outliers == 0 {
                level.days.push((*total, forecast));
            }
            // Three outliers in a row are a new level. A quiet weekday says less about the level than a full one.
            let gain = match outliers {
                0 => weight,
                1 | 2 => 0.0,
                _ => 0.5,
            };
            level.value += gain * factor.min(1.0) * (total / factor - level.value);
        }
        level
    }

    /// The absolute error of the last eight weeks.
    fn error(&self) -> f64 {
        self.days.iter().rev().take(56).map(|(actual, forecast)| (actual - forecast).abs()).sum()
    }

    /// The variance of actual over forecast contacts, less Poisson's.
    fn day_variance(&self) -> f64 {
        let excess: f64 = self.days.iter().map(|(actual, forecast)| (actual - forecast) * (actual - forecast) - forecast).sum();
        let squares: f64 = self.days.iter().map(|(_, forecast)| forecast * forecast).sum();
        if squares > 0.0 { (excess / squares).max(0.0) } else { 0.0 }
    }
}
