//! Incidents: days that nobody named as an event, on which far more or far fewer contacts came than on that weekday in
//! the weeks around.
//!
//! An outage or a mailing says nothing about the next week, so the models leave such a day out.

use super::core::{Events, LEAST_DAYS};
use super::irregular::in_present_hours;
use super::one_off::in_usual_hours;
use super::series::Series;
use super::trend::Trend;
use crate::calibrate::contact::DayNumber;
use crate::calibrate::stats::quantile;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The weeks on each side that show a weekday's usual contacts, and how many of them are enough without other weekdays.
const WEEKS: i64 = 4;
const WEEKS_MIN: usize = 2;
/// The share of a usual day by which its contacts exceed the usual ones.
const DAY_EXCESS: f64 = 0.5;
/// Where days vary much, a day must also exceed the usual ones by so many of their standard deviations.
const DAY_SPREADS: f64 = 4.0;
/// The share of a usual day by which its worst hours exceed the usual ones.
const HOURS_EXCESS: f64 = 0.25;
/// A day with less than this share of the quietest other is an incident too.
const QUIET_SHARE: f64 = 0.5;
/// An hour is among the worst with so many times its usual contacts.
const HOUR_FACTOR: f64 = 2.5;
/// Standard deviations of Poisson's that chance cannot explain.
const SURPRISE: f64 = 6.0;
/// So many such days in a row at the end of the history are a new level.
const NEW_LEVEL_DAYS: usize = 4;

/// The days before `before` without one-off openings and incidents, in the present opening hours.
pub(super) fn regular<'a>(series: &'a Series, events: &Events, before: DayNumber) -> Cow<'a, Series> {
    let mut series = in_present_hours(in_usual_hours(series, events, before), events, before);
    let found = incidents(&series, events, before);
    if !found.is_empty() && series.days.range(..before).count() >= found.len() + LEAST_DAYS {
        series.to_mut().days.retain(|day, _| !found.contains_key(day));
    }
    series
}

/// What a forecast from the days before `before` leaves out as incidents, each with its usual contacts, and how its level moves.
pub fn level_changes(series: &Series, events: &Events, before: DayNumber) -> (BTreeMap<DayNumber, f64>, Trend) {
    let regular = regular(series, events, before);
    let mut left_out = incidents(&in_present_hours(in_usual_hours(series, events, before), events, before), events, before);
    left_out.retain(|day, _| !regular.days.contains_key(day));
    (left_out, Trend::fit(&regular, events, before))
}

/// The pairs of days that are all that the forecast knows of their weekday, and are too far apart for both to be ordinary.
pub fn disagreeing_days(series: &Series, events: &Events, before: DayNumber) -> Vec<[DayNumber; 2]> {
    let series = regular(series, events, before);
    let pair = |weekday: usize| {
        let own = series.days.range(..before).filter(|(day, _)| day.weekday() == weekday && !events.contains_key(day));
        let days: [DayNumber; 2] = own.map(|(day, _)| *day).collect::<Vec<_>>().try_into().ok()?;
        let [one, other] = [series.total(days[0])?, series.total(days[1])?];
        let high = one.max(other);
        (high > (1.0 + DAY_EXCESS) * one.min(other) && (one - other).abs() > SURPRISE * high.sqrt()).then_some(days)
    };
    (0..7).filter_map(pair).collect()
}

/// The incidents before `before`, each with its usual contacts.
fn incidents(series: &Series, events: &Events, before: DayNumber) -> BTreeMap<DayNumber, f64> {
    let ordinary = series.days.range(..before).filter(|(day, _)| !events.contains_key(day));
    let totals: BTreeMap<DayNumber, f64> = ordinary.filter_map(|(day, _)| Some((*day, series.total(*day)?))).collect();
    let excess = DAY_EXCESS.max(libm::expm1(DAY_SPREADS * spread(&totals)));
    let open: Vec<(DayNumber, Option<f64>)> = (totals.iter().filter(|(_, total)| **total > 0.0))
        .map(|(day, _)| (*day, usual_if_incident(series, &totals, *day, excess)))
        .collect();
    let latest = open.iter().rev().take_while(|(_, usual)| usual.is_some()).count();
    let earlier = &open[..open.len() - if latest >= NEW_LEVEL_DAYS { latest } else { 0 }];
    let mut found: BTreeMap<DayNumber, f64> = earlier.iter().filter_map(|(day, usual)| Some((*day, (*usual)?))).collect();
    if let Some(risen) = found.keys().find_map(|first| risen_since(&totals, *first)) {
        let mut rises: Vec<f64> = risen.values().copied().collect();
        rises.sort_by(f64::total_cmp);
        found.retain(|day, _| risen.get(day).is_none_or(|rise| *rise > (1.0 + excess) * quantile(&rises, 0.5)));
    }
    found
}

/// Each day's contacts from `first` on over those of its weekday before, if the volume has stayed up since.
fn risen_since(totals: &BTreeMap<DayNumber, f64>, first: DayNumber) -> Option<BTreeMap<DayNumber, f64>> {
    let rise = |(day, total): (&DayNumber, &f64)| {
        let earlier = totals.range(DayNumber(first.0 - 7 * WEEKS)..first).filter(|(other, _)| other.weekday() == day.weekday());
        let mut earlier: Vec<f64> = earlier.map(|(_, total)| *total).collect();
        earlier.sort_by(f64::total_cmp);
        let usual = *earlier.get(earlier.len().saturating_sub(1) / 2)?;
        (*total > 0.0 && usual > 0.0).then(|| (*day, total / usual))
    };
    let rises: BTreeMap<DayNumber, f64> = totals.range(first..).filter_map(rise).collect();
    let is_up = |rise: &f64| *rise > 1.0 + DAY_EXCESS / 2.0;
    let has_stayed =
        rises.values().filter(|rise| is_up(rise)).count() * 5 >= rises.len() * 4 && rises.values().next_back().is_some_and(is_up);
    (rises.len() >= NEW_LEVEL_DAYS && has_stayed).then_some(rises)
}

/// The standard deviation of the logarithm of a day's contacts, from the median change within a week.
fn spread(totals: &BTreeMap<DayNumber, f64>) -> f64 {
    let changes = totals.iter().filter_map(|(day, total)| Some(libm::log(total / totals.get(&DayNumber(day.0 - 7))?).abs()));
    let mut changes: Vec<f64> = changes.filter(|change| change.is_finite()).collect();
    changes.sort_by(f64::total_cmp);
    changes.get(changes.len() / 2).map_or(0.0, |median| median / 0.954)
}

fn usual_if_incident(series: &Series, totals: &BTreeMap<DayNumber, f64>, day: DayNumber, excess: f64) -> Option<f64> {
    let total = totals[&day];
    let weeks = (-WEEKS..=WEEKS).filter(|weeks| *weeks != 0).map(|weeks| DayNumber(day.0 + 7 * weeks));
    let around: Vec<DayNumber> = weeks.filter(|other| totals.contains_key(other)).collect();
    // The upper quartile, so that neither growth nor a holiday among the others makes an incident.
    let usual_of = |of: &dyn Fn(&DayNumber) -> f64| {
        let mut values: Vec<f64> = around.iter().map(of).collect();
        values.sort_by(f64::total_cmp);
        quantile(&values, if values.len() > 3 { 0.75 } else { 0.5 })
    };
    let usual = (!around.is_empty()).then(|| usual_of(&|other| totals[other])).filter(|usual| *usual > 0.0)?;
    let is_chance = |came: f64, usual: f64| came - usual <= SURPRISE * came.sqrt();
    if around.len() < WEEKS_MIN {
        // Of two days that disagree, the incident is the one that is also unlike the other weekdays.
        let mut open: Vec<f64> = totals.values().copied().filter(|total| *total > 0.0).collect();
        open.sort_by(f64::total_cmp);
        let typical = quantile(&open, 0.5);
        let is_far_above = |high: f64, low: f64| high > (1.0 + excess) * low && !is_chance(high, low);
        let is_typical = (typical / (1.0 + DAY_EXCESS)..=typical * (1.0 + DAY_EXCESS)).contains(&usual);
        return (is_far_above(total, usual.max(typical))
            || is_typical && total < QUIET_SHARE * usual && is_far_above(usual, total))
        .then_some(usual);
    }
    if total > (1.0 + excess) * usual && !is_chance(total, usual) {
        return Some(usual);
    }
    let least = around.iter().map(|other| totals[other]).fold(f64::INFINITY, f64::min);
    if total < QUIET_SHARE * least && !is_chance(least, total) {
        return Some(usual);
    }
    let an_hour = (3_600 / series.step_s).max(1) as usize;
    let in_hour =
        |day: &DayNumber, from: usize| series.days[day].iter().skip(from).take(an_hour).filter(|y| y.is_finite()).sum::<f64>();
    let hours = (0..series.intervals()).step_by(an_hour).filter(|_| total > (1.0 + HOURS_EXCESS / 2.0) * usual);
    let hours = hours.map(|from| (in_hour(&day, from), usual_of(&|other| in_hour(other, from))));
    // Contacts in hours that are usually closed are another matter.
    let worst = hours.filter(|(came, usual)| *usual > 0.0 && *came > HOUR_FACTOR * usual && !is_chance(*came, *usual));
    (worst.map(|(came, usual)| came - usual).sum::<f64>() > HOURS_EXCESS * usual).then_some(usual)
}
