//! A call log or ticket export as the history of a forecast: contacts counted by queue and interval.

use crate::history::Handled;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{At, ClassId, DayNumber, Names, Observed};
use tidegate_sim::forecast::series::{MAX_DAYS, Series};

/// So many days in a row without a contact are taken for a missing export.
const GAP_DAYS: i64 = 7;

/// Counts contacts as they are read.
#[derive(Debug)]
pub struct ContactHistory {
    interval_s: u32,
    names: Names,
    /// By queue, then by the interval's number since 1970.
    queues: BTreeMap<ClassId, BTreeMap<i64, Counts>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    offered: f64,
    handled: f64,
    handle_s: f64,
}

impl Sink for ContactHistory {
    fn names(&mut self) -> &mut Names {
        &mut self.names
    }

    fn take(&mut self, contact: Observed) {
        if contact.asked_for_agent() {
            let interval = contact.asked.0.div_euclid(i64::from(self.interval_s) * 1_000);
            let counts = self.queues.entry(contact.class).or_default().entry(interval).or_default();
            counts.offered += 1.0;
            if let Some(service) = contact.service() {
                counts.handled += 1.0;
                counts.handle_s += service.length_ms() as f64 / 1_000.0;
            }
        }
    }
}

impl ContactHistory {
    /// `None` unless the interval divides a day.
    pub fn new(interval_s: u32) -> Option<Self> {
        86_400_u32.is_multiple_of(interval_s).then(|| Self { interval_s, names: Names::default(), queues: BTreeMap::new() })
    }

    /// The first and last day of each week or more without any contact.
    pub fn gaps(&self) -> Vec<(DayNumber, DayNumber)> {
        let a_day = i64::from(86_400 / self.interval_s);
        let days: BTreeSet<i64> = self.queues.values().flat_map(|queue| queue.keys().map(|at| at.div_euclid(a_day))).collect();
        let gaps = days.iter().zip(days.iter().skip(1)).filter(|(before, after)| *after - *before > GAP_DAYS);
        gaps.map(|(before, after)| (DayNumber(before + 1), DayNumber(after - 1))).collect()
    }

    /// One series for each queue. From the log's first contact to its last, an interval without contacts counts as zero, except in
    /// the [`gaps`](Self::gaps), which are missing.
    pub fn into_series(self) -> Vec<(Series, Handled)> {
        let (a_day, start) = (i64::from(86_400 / self.interval_s), |at: i64| At(at * i64::from(self.interval_s) * 1_000));
        let seen = || self.queues.values().flat_map(|queue| queue.keys().copied());
        let (first, last) = (seen().min().unwrap_or(0), seen().max().unwrap_or(0));
        let of_day = || seen().map(|at| at.rem_euclid(a_day));
        let open = of_day().min().unwrap_or(0)..=of_day().max().unwrap_or(0);
        // A stray date must not fill decades with zeros; callers refuse a series that long.
        let intervals: Vec<i64> = if (last - first) / a_day > MAX_DAYS as i64 {
            vec![first, last]
        } else {
            let gaps = self.gaps();
            let is_missing =
                |day: DayNumber| gaps.get(gaps.partition_point(|(_, last)| *last < day)).is_some_and(|(first, _)| *first <= day);
            (first..=last).filter(|at| open.contains(&at.rem_euclid(a_day)) && !is_missing(start(*at).day())).collect()
        };
        let series = self.queues.iter().map(|(class, queue)| {
            let offered = intervals.iter().map(|at| (start(*at), queue.get(at).map_or(0.0, |counts| counts.offered)));
            let handled = queue.iter().filter(|(_, of)| of.handled > 0.0).map(|(at, of)| (start(*at), of.handled, of.handle_s));
            (Series::from_counts(self.names.class_name(*class), self.interval_s, offered), handled.collect())
        });
        let mut series: Vec<(Series, Handled)> = series.collect();
        series.sort_by(|a, b| a.0.id.cmp(&b.0.id));
        series
    }
}
