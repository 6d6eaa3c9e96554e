//! One-off openings: contacts at times at which the centre is closed on that weekday in the weeks around.
//!
//! A late night or an open Sunday that nobody named as an event says nothing about the next week, so the models leave it out.

use super::series::Series;
use crate::calibrate::contact::DayNumber;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

/// The weeks on each side that show a weekday's usual hours, and how many of them must have been observed.
const WEEKS: i64 = 4;
const WEEKS_MIN: usize = 3;
/// Fewer contacts than this, or a smaller share of their day, are stray ones.
pub(super) const CONTACTS_MIN: f64 = 20.0;
const SHARE_MIN: f64 = 0.03;
/// If more than one day in so many looks like a one-off, the queue has no usual hours.
const RARE: usize = 10;

/// The days before `before` with a one-off opening and without an event, each with the usual intervals of its weekday.
pub fn one_off_openings(
    series: &Series,
    events: &BTreeMap<DayNumber, String>,
    before: DayNumber,
) -> BTreeMap<DayNumber, Range<usize>> {
    let ordinary = series.days.range(..before).filter(|(day, _)| !events.contains_key(day) && series.total(**day).is_some());
    let hours: BTreeMap<DayNumber, Option<Range<usize>>> = ordinary.map(|(day, counts)| (*day, open_intervals(counts))).collect();
    let one_off = |day: &DayNumber| {
        let weeks = (-WEEKS..=WEEKS).filter(|weeks| *weeks != 0);
        let around: Vec<Option<Range<usize>>> =
            weeks.filter_map(|weeks| hours.get(&DayNumber(day.0 + 7 * weeks)).cloned()).collect();
        // On a weekend, two closed days are enough. On other days they may be Christmas and New Year.
        let is_known = around.len() >= WEEKS_MIN || day.weekday() >= 5 && around == [None, None];
        let usual = around.into_iter().flatten().reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)).unwrap_or(0..0);
        (is_known && contacts_outside(series, *day, usual.clone())).then_some((*day, usual))
    };
    let mut found: BTreeMap<_, _> = hours.keys().filter_map(one_off).collect();
    // Several in the latest week may be new opening hours.
    let latest_week = DayNumber(hours.keys().next_back().map_or(0, |last| last.0 - 6));
    if found.range(latest_week..).count() > 1 {
        found.retain(|day, _| *day < latest_week);
    }
    if found.len() * RARE > hours.values().flatten().count() { BTreeMap::new() } else { found }
}

/// The series without the contacts of its one-off openings before `before`.
pub(super) fn in_usual_hours<'a>(series: &'a Series, events: &BTreeMap<DayNumber, String>, before: DayNumber) -> Cow<'a, Series> {
    let mut usual_hours = Cow::Borrowed(series);
    for (day, usual) in one_off_openings(series, events, before) {
        if let Some(counts) = usual_hours.to_mut().days.get_mut(&day) {
            counts[..usual.start].fill(0.0);
            counts[usual.end..].fill(0.0);
        }
    }
    usual_hours
}

/// Whether more than stray contacts came outside these intervals of a day.
pub(super) fn contacts_outside(series: &Series, day: DayNumber, intervals: Range<usize>) -> bool {
    series.total(day).is_some_and(|total| {
        let inside: f64 = series.days[&day][intervals].iter().filter(|count| count.is_finite()).sum();
        total - inside >= CONTACTS_MIN.max(SHARE_MIN * total)
    })
}

/// From the first interval with contacts to the last.
pub(super) fn open_intervals(counts: &[f64]) -> Option<Range<usize>> {
    Some(counts.iter().position(|count| *count > 0.0)?..counts.iter().rposition(|count| *count > 0.0)? + 1)
}
