//! Weekday and event factors: how a day's total compares with the volume of the days around it.
//!
//! A factor is a ratio of sums. It is shrunk towards 1 only as far as noise could explain it, so a quiet Sunday stays quiet, and a
//! holiday without contacts stays at 0. Days that carry an event say nothing about their weekday.

use super::core::{Events, RELEVANT_DAYS, recency};
use crate::calibrate::contact::DayNumber;
use crate::calibrate::stats::quantile;
use std::collections::BTreeMap;

/// A day this many times above or below its expectation is an outlier, unless chance explains it.
const OUTLIER_FACTOR: f64 = 2.0;
/// The days on each side that give a day its local level.
const NEIGHBOURS: usize = 7;
/// A weekday is closed if it had no contact this many times in a row.
pub(super) const CLOSED_AFTER: usize = 4;

/// A day of the history and its contacts.
pub(super) type Total = (DayNumber, f64);

pub(super) struct Factors {
    /// From Monday; 0 where the centre is closed. Those of open weekdays average 1.
    pub weekday: [f64; 7],
    pub events: BTreeMap<String, f64>,
}

pub(super) fn is_outlier(total: f64, expected: f64) -> bool {
    let is_chance = (total - expected).abs() <= 4.0 * expected.max(1.0).sqrt();
    !is_chance && !(expected / OUTLIER_FACTOR..=expected * OUTLIER_FACTOR).contains(&total)
}

impl Factors {
    /// Fits the totals of days in ascending order.
    pub fn fit(days: &[Total], events: &Events) -> Self {
        // A weekday that is known only from event days has nothing else to go by.
        let is_plain = |day: &DayNumber| !events.contains_key(day);
        let has_plain: [bool; 7] = std::array::from_fn(|at| days.iter().any(|(day, _)| day.weekday() == at && is_plain(day)));
        let mut ordinary: Vec<Total> = days.iter().copied().filter(|(day, _)| is_plain(day) || !has_plain[day.weekday()]).collect();
        let mut weekday = normalised(std::array::from_fn(|at| first_guess(&ordinary, at)));
        ordinary.retain(|(day, _)| weekday[day.weekday()] > 0.0);
        let Some(&(newest, _)) = ordinary.last() else { return Self { weekday, events: BTreeMap::new() } };

        let (mut sums, mut variance) = ([Sums::default(); 7], 0.0);
        for _ in 0..2 {
            let (mut excess, mut squares) = (0.0, 0.0);
            sums = [Sums::default(); 7];
            for (at, &(day, total)) in ordinary.iter().enumerate().skip(ordinary.len().saturating_sub(RELEVANT_DAYS)) {
                let level = local_level(&ordinary, at, &weekday);
                let (expected, weight) = (level * weekday[day.weekday()], recency(day, newest));
                // An outlier counts only where its weekday has nothing else.
                let weight = if is_outlier(total, expected) { 0.05 * weight } else { weight };
                sums[day.weekday()].add(total, level, weight);
                excess += weight * ((total - expected) * (total - expected) - expected);
                squares += weight * expected * expected;
            }
            variance = if squares > 0.0 { (excess / squares).max(0.0) } else { 0.0 };
            weekday = normalised(std::array::from_fn(|at| sums[at].ratio().unwrap_or(weekday[at])));
        }

        let mut effects: BTreeMap<&String, Sums> = BTreeMap::new();
        for (name, day, total) in days.iter().filter_map(|(day, total)| Some((events.get(day)?, *day, *total))) {
            let level = local_level(&ordinary, ordinary.partition_point(|(other, _)| *other < day), &weekday);
            effects.entry(name).or_default().add(total, level * weekday[day.weekday()], 1.0);
        }
        let events = effects.into_iter().filter_map(|(name, sums)| Some((name.clone(), sums.shrunk(variance)?))).collect();
        Self { weekday: normalised(std::array::from_fn(|at| sums[at].shrunk(variance).unwrap_or(weekday[at]))), events }
    }
}

/// The median of a weekday's latest totals; their mean where most are 0; and 0 if it is closed.
fn first_guess(days: &[Total], weekday: usize) -> f64 {
    let mut latest: Vec<f64> = days.iter().rev().filter(|(day, _)| day.weekday() == weekday).map(|day| day.1).take(5).collect();
    if latest.iter().take(CLOSED_AFTER).all(|total| *total <= 0.0) {
        return 0.0;
    }
    latest.sort_by(f64::total_cmp);
    Some(quantile(&latest, 0.5)).filter(|median| *median > 0.0).unwrap_or(latest.iter().sum::<f64>() / latest.len() as f64)
}

fn normalised(factors: [f64; 7]) -> [f64; 7] {
    let mean = factors.iter().sum::<f64>() / factors.iter().filter(|factor| **factor > 0.0).count() as f64;
    factors.map(|factor| if factor > 0.0 { factor / mean } else { 0.0 })
}

/// The volume of an average day around `days[at]`, without outliers. `days` must not be empty.
pub(super) fn local_level(days: &[Total], at: usize, weekday: &[f64; 7]) -> f64 {
    let around = &days[at.saturating_sub(NEIGHBOURS)..days.len().min(at + NEIGHBOURS + 1)];
    let around = around.iter().map(|(day, total)| (*total, weekday[day.weekday()])).filter(|(_, factor)| *factor > 0.0);
    let mut levels: Vec<f64> = around.clone().map(|(total, factor)| total / factor).collect();
    if levels.is_empty() {
        return 0.0;
    }
    levels.sort_by(f64::total_cmp);
    let (median, mut sums) = (quantile(&levels, 0.5), Sums::default());
    around.filter(|(total, factor)| !is_outlier(*total, median * factor)).for_each(|(total, factor)| sums.add(total, factor, 1.0));
    sums.ratio().unwrap_or(median)
}

/// Weighted sums for the ratio of actual to expected contacts.
#[derive(Clone, Copy, Default)]
struct Sums {
    actual: f64,
    expected: f64,
    /// Σ (weight × expected)², and Σ weight² × expected: the two parts of the ratio's variance.
    of_days: f64,
    of_arrivals: f64,
}

impl Sums {
    fn add(&mut self, actual: f64, expected: f64, weight: f64) {
        self.actual += weight * actual;
        self.expected += weight * expected;
        self.of_days += weight * weight * expected * expected;
        self.of_arrivals += weight * weight * expected;
    }

    fn ratio(&self) -> Option<f64> {
        (self.expected > 0.0).then(|| self.actual / self.expected)
    }

    /// The ratio, moved towards 1 by the share of its distance that is noise. `day_variance` is relative, and beyond Poisson.
    fn shrunk(&self, day_variance: f64) -> Option<f64> {
        let ratio = self.ratio()?;
        let noise = ratio * (ratio * day_variance * self.of_days + self.of_arrivals) / (self.expected * self.expected);
        let distance = (ratio - 1.0) * (ratio - 1.0);
        Some(1.0 + (ratio - 1.0) * distance / (distance + noise).max(f64::MIN_POSITIVE))
    }
}
