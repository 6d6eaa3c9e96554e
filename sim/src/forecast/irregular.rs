//! What breaks the weekly pattern at the end of a history: days without contacts, a weekday that was open once, and new hours.

use super::core::Events;
use super::factors::CLOSED_AFTER;
use super::one_off::{CONTACTS_MIN, contacts_outside, in_usual_hours, open_intervals};
use super::series::Series;
use crate::calibrate::contact::DayNumber;
use std::borrow::Cow;
use std::ops::Range;

/// The days on which a forecast's level rests.
const RECENT_DAYS: i64 = 56;
/// The weeks for which earlier opening hours still distort a forecast.
const SETTLING_WEEKS: usize = 8;
/// Shorter hours on fewer days may be those of a holiday week.
const SHORTER_DAYS_MIN: usize = 6;

/// A weekday's observed days before `before` that carry no event, with their contacts, oldest first.
fn ordinary(series: &Series, events: &Events, before: DayNumber, weekday: usize) -> Vec<(DayNumber, f64)> {
    let days = series.days.range(..before).map(|(day, _)| *day);
    let days = days.filter(|day| day.weekday() == weekday && !events.contains_key(day));
    days.filter_map(|day| Some((day, series.total(day)?))).collect()
}

/// Removes and returns the recent days before `before` that had no contacts although their weekday is usually open.
///
/// Events stay, and so does a weekday that is closing. With `has_seasons`, so do days that were empty a year earlier too.
pub fn leave_out_empty_days(series: &mut Series, events: &Events, before: DayNumber, has_seasons: bool) -> Vec<DayNumber> {
    let has_contacts = |day: DayNumber| series.total(day).is_some_and(|total| total > 0.0);
    let Some(last) = series.days.range(..before).map(|(day, _)| *day).rfind(|day| has_contacts(*day)) else { return Vec::new() };
    let is_in_open_week = |day: DayNumber| (0..7).any(|at| has_contacts(DayNumber(day.0 - day.weekday() as i64 + at)));
    let mut empty = Vec::new();
    for weekday in 0..7 {
        let days = ordinary(series, events, before, weekday);
        for run in days.chunk_by(|a, b| a.1 <= 0.0 && b.1 <= 0.0).filter(|run| run[0].1 <= 0.0) {
            let (from, until) = (run[0].0.0, run[run.len() - 1].0.0);
            let around = days.iter().filter(|(day, _)| {
                (from - RECENT_DAYS..from).contains(&day.0) || (until + 1..=until + RECENT_DAYS).contains(&day.0)
            });
            let (all, open) = (around.clone().count(), around.filter(|(_, total)| *total >= CONTACTS_MIN).count());
            // Two in a row may be Christmas and New Year.
            let is_closing = run.len() >= CLOSED_AFTER || run.len() > 2 && run.iter().all(|(day, _)| is_in_open_week(*day));
            if all >= 2 && 4 * open >= 3 * all && !is_closing {
                empty.extend(run.iter().map(|(day, _)| *day));
            }
        }
    }
    empty.sort();
    let is_yearly = |day: &DayNumber| has_seasons && (364..=366).any(|back| empty.binary_search(&DayNumber(day.0 - back)).is_ok());
    let recent: Vec<DayNumber> = empty.iter().copied().filter(|day| day.0 > last.0 - RECENT_DAYS && !is_yearly(day)).collect();
    series.days.retain(|day, _| !recent.contains(day));
    recent
}

/// The days that alone of their weekday had contacts, in a history too short to tell whether they are one-offs.
pub fn lone_days(series: &Series, events: &Events, before: DayNumber) -> Vec<DayNumber> {
    let series = &*in_usual_hours(series, events, before);
    let known = || series.days.range(..before).map(|(day, _)| day.0);
    let Some((first, last)) = known().next().zip(known().next_back()) else { return Vec::new() };
    let lone = |weekday: usize| {
        let all = (first..=last).map(DayNumber).filter(|day| day.weekday() == weekday && !events.contains_key(day)).count();
        let mut open = ordinary(series, events, before, weekday).into_iter().filter(|(_, total)| *total > 0.0);
        let (day, total) = open.next()?;
        ((2..=CLOSED_AFTER).contains(&all) && total >= CONTACTS_MIN && open.next().is_none()).then_some(day)
    };
    (0..7).filter_map(lone).collect()
}

/// Opening hours that changed in the last weeks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewHours {
    /// The first day with them.
    pub first: DayNumber,
    /// Whether they have lasted long enough for a forecast to keep to them.
    pub are_followed: bool,
    /// The days with them, by weekday.
    days: Vec<Vec<DayNumber>>,
}

/// The opening hours that changed in the last weeks before `before`, if at least two days have them.
pub fn hours_changed(series: &Series, events: &Events, before: DayNumber) -> Option<NewHours> {
    new_hours(&in_usual_hours(series, events, before), events, before)
}

fn hours(series: &Series, days: impl Iterator<Item = DayNumber>) -> Range<usize> {
    let open = days.filter_map(|day| open_intervals(&series.days[&day]));
    open.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)).unwrap_or(0..0)
}

fn new_hours(series: &Series, events: &Events, before: DayNumber) -> Option<NewHours> {
    let exceed = |days: &[DayNumber], others: &[DayNumber]| {
        let usual = hours(series, others.iter().copied());
        days.iter().all(|day| contacts_outside(series, *day, usual.clone()))
    };
    let changed = |weekday: usize| {
        let days: Vec<DayNumber> = ordinary(series, events, before, weekday).into_iter().map(|(day, _)| day).collect();
        // The longest run, because a shorter one would take days with the new hours for old ones.
        (1..=SETTLING_WEEKS.min(days.len().saturating_sub(2))).rev().find_map(|weeks| {
            let (old, new) = days.split_at(days.len() - weeks);
            let old = &old[old.len().saturating_sub(CLOSED_AFTER)..];
            let has_closed = weeks >= CLOSED_AFTER && hours(series, new.iter().copied()).is_empty();
            let is_longer = exceed(new, old);
            (!has_closed && (is_longer || exceed(old, new))).then(|| (new.to_vec(), is_longer))
        })
    };
    let (days, are_longer): (Vec<Vec<DayNumber>>, Vec<bool>) = (0..7).filter_map(changed).unzip();
    let all = || days.iter().flatten().copied();
    let stays_open = all().all(|day| series.total(day) > Some(0.0));
    let are_followed = stays_open && (all().count() >= SHORTER_DAYS_MIN || !are_longer.contains(&false));
    let first = all().min().filter(|_| all().count() >= 2)?;
    Some(NewHours { first, are_followed, days })
}

/// The series as if it had always had the hours that it has before `before`. An earlier day gets the profile of its weekday's days
/// since, at its own level in the hours that both have.
pub(super) fn in_present_hours<'a>(mut series: Cow<'a, Series>, events: &Events, before: DayNumber) -> Cow<'a, Series> {
    for new in new_hours(&series, events, before).filter(|new| new.are_followed).into_iter().flat_map(|new| new.days) {
        let mean = |at: usize| {
            let seen = || new.iter().map(|day| series.days[day][at]).filter(|count| count.is_finite());
            seen().sum::<f64>() / seen().count().max(1) as f64
        };
        let profile: Vec<f64> = (0..series.intervals()).map(mean).collect();
        let earlier = series.to_mut().days.range_mut(..new[0]);
        for (_, counts) in earlier.filter(|(day, _)| day.weekday() == new[0].weekday() && !events.contains_key(day)) {
            let shared = || counts.iter().zip(&profile).filter(|(old, new)| **old > 0.0 && **new > 0.0);
            let level = shared().map(|(old, _)| old).sum::<f64>() / shared().map(|(_, new)| new).sum::<f64>();
            *counts = profile.iter().map(|count| if level.is_finite() { count * level } else { *count }).collect();
        }
    }
    series
}
