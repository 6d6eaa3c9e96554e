//! Daily volume many months ahead: level × growth × yearly season × weekday × event.
//!
//! Growth is read from days that are 52 weeks apart, so it does not depend on the season. The other factors are ratios of sums,
//! fitted in turn. A history that is too short for a season or for growth gives a model without it, never a guess.

use super::core::Events;
use super::factors::CLOSED_AFTER;
use super::holidays::{weekday_like, without_factor};
use super::incidents::level_changes;
use super::one_off::in_usual_hours;
use super::series::Series;
use crate::calibrate::DayNumber;
use std::collections::{BTreeMap, BTreeSet};

const YEAR_DAYS: f64 = 365.2425;
/// 52 weeks: the same weekday a year earlier.
const YEAR_IN_WEEKS: i64 = 364;
/// The level rests on the last eight weeks, and growth needs as many days that have a twin a year earlier.
const RECENT_DAYS: i64 = 56;
/// Standard deviation, in days, of the Gaussian window that smooths the season.
const WINDOW_DAYS: f64 = 7.0;
/// Days of history below which there is no model.
pub const DAYS_MIN: usize = 14;

/// A fitted long-range model.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct LongRange {
    /// Contacts of an average day at the end of the history, without season or event.
    pub level: f64,
    /// The last day of the history.
    pub last: DayNumber,
    /// Growth per year, 0.1 for 10 %; `None` with less than 60 weeks of history.
    pub growth: Option<f64>,
    /// Factors by day of the year; `None` with less than 52 weeks of history.
    pub season: Option<Vec<f64>>,
    /// Factors by weekday, from Monday; 0 on a closed day.
    pub weekday: [f64; 7],
    /// Factors of the events that occurred in the history.
    pub events: BTreeMap<String, f64>,
}

impl LongRange {
    /// Fits a history; `None` with fewer than [`DAYS_MIN`] ordinary days, or without recent contacts.
    pub fn fit(series: &Series, events: &Events) -> Option<Self> {
        let series = in_usual_hours(series, events, DayNumber(i64::MAX));
        let mut days: BTreeMap<DayNumber, f64> = series.days.keys().filter_map(|day| Some((*day, series.total(*day)?))).collect();
        days.extend(incidents(&series, events));
        keep_current_weekdays(&mut days, events);
        let ordinary: BTreeMap<DayNumber, f64> = days.clone().into_iter().filter(|(day, _)| !events.contains_key(day)).collect();
        let (first, last) = (*days.keys().next()?, *days.keys().next_back()?);
        if ordinary.len() < DAYS_MIN {
            return None;
        }
        let mut model =
            Self { level: 1.0, last, growth: growth(&ordinary), season: None, weekday: [1.0; 7], events: BTreeMap::new() };
        let none = Events::new();
        for _ in 0..3 {
            let without = Self { weekday: [1.0; 7], ..model.clone() };
            for (weekday, factor) in model.weekday.iter_mut().enumerate() {
                *factor = without.ratio(ordinary.iter().filter(|(day, _)| day.weekday() == weekday), &none).unwrap_or(0.0);
            }
            let mean = model.weekday.iter().sum::<f64>() / 7.0;
            model.weekday = model.weekday.map(|factor| if mean > 0.0 { factor / mean } else { 0.0 });
            // In a short history this is only a moving level, which events and weekdays are measured against.
            model.season = None;
            model.season = Some(model.smoothed(&ordinary));
        }
        for name in events.values().collect::<BTreeSet<_>>() {
            if let Some(factor) = model.ratio(days.iter().filter(|(day, _)| events.get(day) == Some(name)), &none) {
                model.events.insert(name.clone(), factor);
            }
        }
        model.events.extend(without_factor(events));
        model.season = model.season.filter(|_| last.0 - first.0 + 1 >= YEAR_IN_WEEKS).map(|season| {
            let mean = season.iter().sum::<f64>() / season.len() as f64;
            season.iter().map(|factor| factor / mean).collect()
        });
        let recent = DayNumber(ordinary.keys().next_back()?.0 - RECENT_DAYS + 1);
        model.level = model.ratio(ordinary.range(recent..), &none).filter(|level| *level > 0.0)?;
        Some(model)
    }

    /// Uses twelve factors, from January, as the season of a model that has none. The recent level is corrected for them.
    pub fn set_monthly_season(&mut self, months: &[f64; 12]) {
        // Linear between the middles of the months, so that no week jumps.
        let on = |day: usize| {
            let at = (day as f64 + 0.5) / 365.0 * 12.0 + 11.5;
            months[at as usize % 12] * (1.0 - at.fract()) + months[(at as usize + 1) % 12] * at.fract()
        };
        let recent = |season: Option<&Vec<f64>>| {
            let days = (0..RECENT_DAYS).map(|back| day_of_year(DayNumber(self.last.0 - back)));
            season.map_or(1.0, |season| days.map(|day| season[day]).sum::<f64>() / RECENT_DAYS as f64)
        };
        let season: Vec<f64> = (0..365).map(on).collect();
        self.level *= recent(self.season.as_ref()) / recent(Some(&season));
        self.season = Some(season);
    }

    /// The contacts expected on a day. An event without a factor has no effect.
    pub fn day(&self, day: DayNumber, events: &Events) -> f64 {
        let growth = libm::pow(1.0 + self.growth.unwrap_or(0.0), (day.0 - self.last.0) as f64 / YEAR_DAYS);
        let season = self.season.as_ref().map_or(1.0, |season| season[day_of_year(day)]);
        let event = events.get(&day).and_then(|name| self.events.get(name)).copied().unwrap_or(1.0);
        self.level * growth * season * self.weekday[weekday_like(day, events)] * event
    }

    /// Observed over expected contacts on some days.
    fn ratio<'a>(&self, days: impl Iterator<Item = (&'a DayNumber, &'a f64)>, events: &Events) -> Option<f64> {
        let (observed, expected) = days.fold((0.0, 0.0), |sums, (day, total)| (sums.0 + total, sums.1 + self.day(*day, events)));
        (expected > 0.0).then(|| observed / expected)
    }

    /// Observed over expected contacts around each day of the year.
    fn smoothed(&self, days: &BTreeMap<DayNumber, f64>) -> Vec<f64> {
        let mut sums = [(0.0, 0.0); 365];
        for (day, total) in days {
            let sum = &mut sums[day_of_year(*day)];
            *sum = (sum.0 + total, sum.1 + self.day(*day, &Events::new()));
        }
        // Far weights are tiny but never zero, so a gap in the history takes the values at its nearer end.
        let weights: Vec<f64> = (0..365).map(|apart| f64::from(i32::min(apart, 365 - apart)) / WINDOW_DAYS).collect();
        let weights: Vec<f64> = weights.iter().map(|z| libm::exp(-z * z / 2.0)).collect();
        let around = |at: usize| {
            let near = sums.iter().enumerate().map(|(day, sum)| (weights[day.abs_diff(at)], sum));
            let (observed, expected) = near.fold((0.0, 0.0), |all, (weight, sum)| (all.0 + weight * sum.0, all.1 + weight * sum.1));
            if expected > 0.0 { observed / expected } else { 0.0 }
        };
        (0..365).map(around).collect()
    }
}

/// The days that count with their usual contacts instead of their own. In a year or more, quiet days and peaks that another year
/// repeats are part of the season.
pub fn incidents(series: &Series, events: &Events) -> BTreeMap<DayNumber, f64> {
    let Some((first, last)) = series.days.keys().next().zip(series.days.keys().next_back()) else { return BTreeMap::new() };
    let (mut found, _) = level_changes(series, events, DayNumber(last.0 + 1));
    if last.0 - first.0 + 1 >= YEAR_IN_WEEKS {
        found.retain(|day, usual| series.total(*day) > Some(*usual));
        let peaks: Vec<DayNumber> = found.keys().copied().collect();
        let is_repeat = |one: &DayNumber, other: &DayNumber| (one.0 - other.0).abs().abs_diff(YEAR_IN_WEEKS) <= 7;
        found.retain(|day, _| !peaks.iter().any(|other| is_repeat(day, other)));
    }
    found
}

/// Makes the history agree with the weekdays on which the centre opens now, so that a change is not taken for growth or a season.
///
/// A weekday that has closed never had contacts, and one that has opened is unknown until then. Weeks in which the whole centre is
/// closed change nothing.
fn keep_current_weekdays(days: &mut BTreeMap<DayNumber, f64>, events: &Events) {
    let week = |day: &DayNumber| day.0 - day.weekday() as i64;
    let open_weeks: BTreeSet<i64> = days.iter().filter(|(_, total)| **total > 0.0).map(|(day, _)| week(day)).collect();
    for weekday in 0..7 {
        let is_own = |day: &DayNumber| day.weekday() == weekday;
        let telling = days.iter().filter(|(day, _)| is_own(day) && !events.contains_key(day) && open_weeks.contains(&week(day)));
        let telling: Vec<(DayNumber, bool)> = telling.map(|(day, total)| (*day, *total > 0.0)).collect();
        if telling.iter().rev().take_while(|(_, is_open)| !is_open).count() >= CLOSED_AFTER {
            days.iter_mut().filter(|(day, _)| is_own(day)).for_each(|(_, total)| *total = 0.0);
        } else if let Some(first) = telling.iter().position(|(_, is_open)| *is_open)
            && first >= CLOSED_AFTER
            // A quiet weekday begins with empty days by chance, and has more of them later.
            && telling[first..].iter().take(CLOSED_AFTER).filter(|(_, is_open)| *is_open).count() >= (telling.len() - first).clamp(2, CLOSED_AFTER)
        {
            days.retain(|day, _| !is_own(day) || *day >= telling[first].0);
        }
    }
}

/// The last year's contacts over those of the same weekdays a year earlier, less one.
fn growth(days: &BTreeMap<DayNumber, f64>) -> Option<f64> {
    let last_year = days.range(DayNumber(days.keys().next_back()?.0 - YEAR_IN_WEEKS + 1)..);
    let pairs: Vec<(f64, f64)> =
        last_year.filter_map(|(day, now)| Some((*now, *days.get(&DayNumber(day.0 - YEAR_IN_WEEKS))?))).collect();
    let (now, before) = pairs.iter().fold((0.0, 0.0), |sums, pair| (sums.0 + pair.0, sums.1 + pair.1));
    let span = days.keys().next_back()?.0 - days.keys().next()?.0 + 1;
    (span >= YEAR_IN_WEEKS + RECENT_DAYS && pairs.len() >= DAYS_MIN && now > 0.0 && before > 0.0).then(|| now / before - 1.0)
}

/// From 0 to 364; a leap year shifts it by less than a day.
fn day_of_year(day: DayNumber) -> usize {
    (((day.0 as f64 + 0.5).rem_euclid(YEAR_DAYS)) as usize).min(364)
}
