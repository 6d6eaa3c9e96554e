//! Tells intervals in which the centre was closed from those that were not observed, where a file has rows for neither.

use super::Handled;
use std::collections::BTreeSet;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::series::{MAX_DAYS, Series};

/// Weeks in a row without a row for an interval that make it a closed one.
const WEEKS: usize = 4;

/// Sets to zero the intervals that are missing on most days of their weekday, or for four weeks in a row. Returns whether there were any.
pub fn fill_closed(history: &mut [(Series, Handled)]) -> bool {
    history.iter_mut().map(|(series, _)| fill(series)).sum::<usize>() > 0
}

fn fill(series: &mut Series) -> usize {
    if series
        .days
        .keys()
        .next()
        .zip(series.days.keys().next_back())
        .is_some_and(|(first, last)| last.0 - first.0 >= MAX_DAYS as i64)
    {
        return 0;
    }
    let (whole, intervals) = (series.clone().filled(), series.intervals());
    let observed: BTreeSet<DayNumber> = series.days.keys().copied().collect();
    // A week or more without any row is a gap in the export.
    let is_covered = |day: &DayNumber| {
        let around = observed.range(..=day).next_back().zip(observed.range(day..).next());
        around.is_some_and(|(before, after)| after.0 - before.0 <= 7)
    };
    let mut filled = 0;
    for weekday in 0..7 {
        let days: Vec<_> = whole.days.iter().filter(|(day, _)| day.0.rem_euclid(7) == weekday && is_covered(day)).collect();
        let open_days = days.iter().filter(|(day, _)| observed.contains(day)).count();
        for interval in (0..intervals).filter(|_| open_days > 0) {
            let has_row = |day: &DayNumber| series.days.get(day).is_some_and(|counts| counts[interval].is_finite());
            let in_span = days.iter().filter(|(_, counts)| counts[interval].is_finite());
            let cells: Vec<(DayNumber, bool)> = in_span.map(|(day, _)| (**day, has_row(day))).collect();
            let is_rare = 2 * cells.iter().filter(|(_, has_row)| *has_row).count() < open_days;
            for run in cells.chunk_by(|one, next| one.1 == next.1).filter(|run| !run[0].1) {
                for (day, _) in run.iter().filter(|(day, _)| run.len() >= WEEKS || is_rare && observed.contains(day)) {
                    series.days.entry(*day).or_insert_with(|| vec![f64::NAN; intervals])[interval] = 0.0;
                    filled += 1;
                }
            }
        }
    }
    filled
}
