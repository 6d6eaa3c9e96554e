//! Average handle time (AHT) by weekday and interval: a recent level times two factors.
//!
//! Every estimate is total handle time over total contacts, so a quiet interval with one long call counts for little. A factor
//! that rests on few contacts is shrunk towards 1. After a clear step, earlier days are scaled to the new level. A day that is far
//! from the others of its weekday is left out.

use super::core::Events;
use super::holidays::without_factor;
use super::incidents::level_changes;
use super::series::Series;
use crate::calibrate::stats::quantile;
use crate::calibrate::{At, DayNumber};
use crate::scenario::{Demand, Span};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Age in days at which a day counts half, for the level and for the factors.
const LEVEL_HALF_LIFE_DAYS: f64 = 14.0;
const FACTOR_HALF_LIFE_DAYS: f64 = 42.0;
/// A factor is shrunk as if this many contacts had shown factor 1. Handle times vary by about their mean, so this expects true
/// factors within about 7 % of 1.
const PRIOR_CONTACTS: f64 = 200.0;
/// The smallest step to a new level, as a logarithm, and the latest days in which one is looked for.
const STEP_MIN: f64 = 0.1;
const STEP_DAYS: usize = 56;
/// The days on each side that show what is usual for a day.
const NEAR_DAYS: f64 = 28.0;
/// The logarithm by which an outlier's AHT is off at the least, and the standard errors.
const OUTLIER_MIN: f64 = 0.3;
const OUTLIER_ERRORS: f64 = 6.0;

/// A fitted AHT forecast.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct AhtModel {
    /// AHT of an ordinary interval, in seconds.
    pub level_s: f64,
    /// Factors by weekday, from Monday.
    pub weekday: [f64; 7],
    /// Factors by interval of the day, from midnight.
    pub interval: Vec<f64>,
    /// The factor of each day whose event is known from the history.
    event_days: BTreeMap<DayNumber, f64>,
}

struct Observation {
    age_days: f64,
    weekday: usize,
    interval: usize,
    contacts: f64,
    handle_s: f64,
}

impl AhtModel {
    /// Fits the intervals before the day `before`: for each its start, the contacts handled and their total handle seconds.
    /// `step_s` is the length of an interval and divides the day. `None` if no interval has a handle time.
    pub fn fit(handled: &[(At, f64, f64)], step_s: u32, before: DayNumber) -> Option<Self> {
        let known = || handled.iter().filter(|(at, contacts, handle_s)| at.day() < before && *contacts > 0.0 && *handle_s > 0.0);
        let newest = known().map(|(at, ..)| at.day().0).max()?;
        let observation = |&(at, contacts, handle_s): &(At, f64, f64)| {
            let (age_days, interval) = ((newest - at.day().0) as f64, (at.of_day_ms() / 1_000 / step_s) as usize);
            Observation { age_days, weekday: at.day().weekday(), interval, contacts, handle_s }
        };
        let mut seen: Vec<Observation> = known().map(observation).collect();
        let model = Self::of(&seen, step_s)?;
        if let Some((age_days, factor)) = model.step(&seen) {
            seen.iter_mut().filter(|of| of.age_days > age_days).for_each(|of| of.handle_s *= factor);
        }
        let outliers = model.outliers(&seen);
        seen.retain(|of| !outliers.contains(&(of.age_days as u64)));
        Self::of(&seen, step_s).or(Some(model))
    }

    /// As [`Self::fit`], from the days that the forecast of `series` takes as ordinary. An event gets a factor of its own.
    pub fn fit_with_events(handled: &[(At, f64, f64)], series: &Series, events: &Events, before: DayNumber) -> Option<Self> {
        let (incidents, _) = level_changes(series, events, before);
        let plain: BTreeMap<String, f64> = without_factor(events).collect();
        let event_on = |day: DayNumber| events.get(&day).filter(|name| !plain.contains_key(*name));
        let is_ordinary = |day: DayNumber| event_on(day).is_none() && !incidents.contains_key(&day);
        let ordinary: Vec<_> = handled.iter().copied().filter(|(at, ..)| is_ordinary(at.day())).collect();
        let Some(mut model) = Self::fit(&ordinary, series.step_s, before) else { return Self::fit(handled, series.step_s, before) };

        // Each day's contacts, and their handle times in units of the expected ones.
        let mut days: BTreeMap<DayNumber, [f64; 2]> = BTreeMap::new();
        for (at, contacts, handle_s) in handled.iter().filter(|(at, _, handle_s)| at.day() < before && *handle_s > 0.0) {
            let sums = days.entry(at.day()).or_default();
            sums[0] += contacts;
            sums[1] += handle_s / model.at(at.day(), u64::from(at.of_day_ms() / 1_000));
        }
        let mut effects: BTreeMap<&String, [f64; 2]> = BTreeMap::new();
        for (day, [contacts, handling]) in &days {
            let Some(name) = event_on(*day) else { continue };
            // The level may have been another one then.
            let near = days.range(DayNumber(day.0 - NEAR_DAYS as i64)..=DayNumber(day.0 + NEAR_DAYS as i64));
            let near = near.filter(|(other, _)| is_ordinary(**other));
            let usual = near.fold([PRIOR_CONTACTS; 2], |all, (_, sums)| [all[0] + sums[0], all[1] + sums[1]]);
            let effect = effects.entry(name).or_insert([PRIOR_CONTACTS; 2]);
            effect[0] += contacts;
            effect[1] += handling * usual[0] / usual[1];
        }
        let factor = |(day, name): (&DayNumber, &String)| effects.get(name).map(|[contacts, handling]| (*day, handling / contacts));
        model.event_days = events.iter().filter_map(factor).collect();
        Some(model)
    }

    /// The ages of the days whose AHT is far from the median of their weekday in the weeks around.
    fn outliers(&self, seen: &[Observation]) -> Vec<u64> {
        let mut days: BTreeMap<u64, [f64; 2]> = BTreeMap::new();
        for of in seen {
            let [seconds, contacts] = days.entry(of.age_days as u64).or_default();
            *seconds += of.handle_s / self.interval[of.interval];
            *contacts += of.contacts;
        }
        let is_outlier = |age: u64, [seconds, contacts]: [f64; 2]| {
            let near = days.range(age.saturating_sub(NEAR_DAYS as u64)..=age + NEAR_DAYS as u64);
            let aht_s = |(_, sums): (&u64, &[f64; 2])| sums[0] / sums[1];
            let mut usual: Vec<f64> = near.clone().filter(|(other, _)| *other % 7 == age % 7).map(aht_s).collect();
            if usual.len() == 2 {
                // The other weekdays decide between two that disagree.
                let mut all: Vec<f64> = near.map(aht_s).collect();
                all.sort_by(f64::total_cmp);
                usual.push(quantile(&all, 0.5));
            }
            usual.sort_by(f64::total_cmp);
            libm::log(seconds / contacts / quantile(&usual, 0.5)).abs() > OUTLIER_MIN.max(OUTLIER_ERRORS / contacts.sqrt())
        };
        days.iter().filter(|(age, sums)| is_outlier(**age, **sums)).map(|(age, _)| *age).collect()
    }

    /// The age of the first day at a new level, and that level over the old one.
    fn step(&self, seen: &[Observation]) -> Option<(f64, f64)> {
        let mut sums: BTreeMap<Reverse<u64>, [f64; 2]> = BTreeMap::new();
        for of in seen.iter().filter(|of| of.age_days < 2.0 * STEP_DAYS as f64) {
            let [seconds, contacts] = sums.entry(Reverse(of.age_days as u64)).or_default();
            *seconds += of.handle_s;
            *contacts += of.contacts * self.weekday[of.weekday] * self.interval[of.interval];
        }
        let days: Vec<(f64, f64)> =
            sums.into_iter().map(|(age, [seconds, contacts])| (age.0 as f64, libm::log(seconds / contacts))).collect();
        super::trend::step(&days, STEP_MIN, STEP_DAYS).map(|(at, size, _)| (days[at].0, libm::exp(size)))
    }

    fn of(seen: &[Observation], step_s: u32) -> Option<Self> {
        let interval = vec![1.0; (86_400 / step_s) as usize];
        let mut model = Self { level_s: 1.0, weekday: [1.0; 7], interval, event_days: BTreeMap::new() };
        for _ in 0..3 {
            model.level_s = model.level(seen, FACTOR_HALF_LIFE_DAYS)?;
            let weekday = factors(seen, 7, |of| (of.weekday, model.level_s * model.interval[of.interval]));
            model.weekday.copy_from_slice(&weekday);
            model.interval = factors(seen, model.interval.len(), |of| (of.interval, model.level_s * model.weekday[of.weekday]));
        }
        model.level_s = model.level(seen, LEVEL_HALF_LIFE_DAYS)?;
        Some(model)
    }

    /// The AHT in seconds of the interval that starts `after_s` after the midnight that begins `day`.
    pub fn at(&self, day: DayNumber, after_s: u64) -> f64 {
        let interval = (after_s % 86_400) as usize * self.interval.len() / 86_400;
        let day = DayNumber(day.0 + (after_s / 86_400) as i64);
        self.level_s * self.weekday[day.weekday()] * self.interval[interval] * self.event_factor(day)
    }

    /// What a day's event makes of the AHT: 1 without an event that the history knows.
    pub fn event_factor(&self, day: DayNumber) -> f64 {
        self.event_days.get(&day).copied().unwrap_or(1.0)
    }

    /// Gives a demand this AHT, and returns its mean in seconds. `contacts` are those of consecutive intervals from `from_s` on.
    pub fn apply(&self, demand: &mut Demand, day: DayNumber, from_s: u32, contacts: &[f64]) -> Option<f64> {
        let step_s = 86_400 / self.interval.len() as u64;
        let aht_s: Vec<f64> = (0..contacts.len() as u64).map(|n| self.at(day, u64::from(from_s) + n * step_s)).collect();
        demand.set_aht(Span::from_seconds(step_s as f64)?, &aht_s, contacts)
    }

    fn level(&self, seen: &[Observation], half_life_days: f64) -> Option<f64> {
        let (seconds, contacts) = seen.iter().fold((0.0, 0.0), |(seconds, contacts), of| {
            let weight = libm::exp2(-of.age_days / half_life_days);
            (
                seconds + weight * of.handle_s,
                contacts + weight * of.contacts * self.weekday[of.weekday] * self.interval[of.interval],
            )
        });
        (contacts > 0.0).then(|| seconds / contacts)
    }
}

/// One factor for each group. `group` gives an observation's group, and its expected AHT without that group's factor.
fn factors(seen: &[Observation], groups: usize, group: impl Fn(&Observation) -> (usize, f64)) -> Vec<f64> {
    let mut sums = vec![(PRIOR_CONTACTS, PRIOR_CONTACTS); groups];
    for of in seen {
        let ((at, expected_s), weight) = (group(of), libm::exp2(-of.age_days / FACTOR_HALF_LIFE_DAYS));
        sums[at].0 += weight * of.handle_s / expected_s;
        sums[at].1 += weight * of.contacts;
    }
    sums.into_iter().map(|(observed, expected)| observed / expected).collect()
}
