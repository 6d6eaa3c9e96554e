//! What breaks the weekly pattern at the end of a history: days without contacts, a weekday that was open once, and new hours.

use super::core::Events;
use super::factors::CLOSED_AFTER;
use super::one_off::{CONTACTS_MIN, contacts_outside, in_usual_hours, open_intervals};
use super::series::Series;
use crate::calibrate::contact::DayNumber;

/// The days on which a forecast's level rests.
const RECENT_DAYS: i64 = 56;
/// The weeks for which earlier opening hours still distort a forecast.
const SETTLING_WEEKS: usize = 6;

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

/// The first day of opening hours that changed in the last weeks before `before`, if at least two days have them.
pub fn hours_changed(series: &Series, events: &Events, before: DayNumber) -> Option<DayNumber> {
    let series = &*in_usual_hours(series, events, before);
    let hours = |days: &[(DayNumber, f64)]| {
        let open = days.iter().filter_map(|(day, _)| open_intervals(&series.days[day]));
        open.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)).unwrap_or(0..0)
    };
    let exceed = |days: &[(DayNumber, f64)], others: &[(DayNumber, f64)]| {
        days.iter().all(|(day, _)| contacts_outside(series, *day, hours(others)))
    };
    let changed = |weekday: usize| {
        let days = ordinary(series, events, before, weekday);
        (1..=SETTLING_WEEKS.min(days.len().saturating_sub(2))).find_map(|weeks| {
            let (old, new) = days.split_at(days.len() - weeks);
            let old = &old[old.len().saturating_sub(CLOSED_AFTER)..];
            let has_closed = weeks >= CLOSED_AFTER && hours(new).is_empty();
            (!has_closed && (exceed(new, old) || exceed(old, new))).then_some((new[0].0, weeks))
        })
    };
    let changes: Vec<(DayNumber, usize)> = (0..7).filter_map(changed).collect();
    let days: usize = changes.iter().map(|(_, weeks)| weeks).sum();
    changes.iter().map(|(day, _)| *day).min().filter(|_| days >= 2)
}
