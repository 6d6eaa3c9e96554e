//! Interval files as series: one a queue, on the centre's clock.
//!
//! A queue with several channels is several series. Of two equal hours of an autumn night the mean counts, since days of a forecast have 24 hours.
//! What cannot be history is refused like any other mistake of the file, with its line.

mod closed;

pub use closed::fill_closed;

use crate::intake::{Refusal, Sink};
use crate::problem::{Complaint, Problem};
use crate::row::{IntervalRow, Label, Measure, WorkCells};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::{At, DayNumber};
use tidegate_sim::forecast::series::Series;

const DAY_S: u32 = 86_400;

/// For each interval that has a handle time: its start, the contacts worked on, and their seconds in all.
pub type Handled = Vec<(At, f64, f64)>;

/// What came, by queue and channel.
#[derive(Debug, Default)]
pub struct History {
    queues: BTreeMap<(String, String), Queue>,
}

#[derive(Debug)]
struct Queue {
    interval_s: u32,
    /// By the clock's seconds, then by those of universal time.
    offered: BTreeMap<(i64, i64), f64>,
    handled: Handled,
    /// Those of the first row that has the most.
    work: WorkCells,
}

impl Sink for History {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let refuse = |problem, field, found: &str| Err(Refusal::Row(Complaint::new(problem, field, found)));
        if !row.label(Label::Path).is_empty() {
            return refuse(Problem::Path, Label::Path.name(), row.label(Label::Path));
        }
        let Some(came) = row.demand() else { return refuse(Problem::Missing, Measure::Offered.name(), "") };
        let key = (row.queue().to_owned(), row.label(Label::Channel).to_owned());
        // The days on which daylight saving time starts and ends are days like any other.
        let interval_s = if row.interval_s.abs_diff(DAY_S) <= 3_600 { DAY_S } else { row.interval_s };
        let queue =
            self.queues.entry(key).or_insert(Queue { interval_s, offered: BTreeMap::new(), handled: Vec::new(), work: Vec::new() });
        if queue.work.len() < row.work.len() {
            queue.work.clone_from(&row.work);
        }
        let local_s = row.start.local_s();
        let divides = interval_s > 0 && DAY_S.is_multiple_of(interval_s);
        if queue.interval_s != interval_s || !divides || local_s.rem_euclid(i64::from(interval_s)) != 0 {
            return refuse(Problem::Uneven, "interval_s", &format!("{} s from {}", row.interval_s, row.start));
        }
        if let (Some(contacts), Some(seconds)) = (row.worked_on(), row.handle()) {
            queue.handled.push((At(local_s * 1_000), contacts.as_f64(), seconds.as_f64()));
        }
        *queue.offered.entry((local_s, row.start.utc_s)).or_default() += came.as_f64();
        Ok(())
    }
}

impl History {
    /// One series for each queue and channel, with its handle times.
    pub fn into_series(self) -> Vec<(Series, Handled)> {
        let series = self.queues.iter().map(|((name, channel), queue)| {
            (Series::from_counts(&self.id(name, channel), queue.interval_s, queue.by_clock()), queue.handled.clone())
        });
        series.collect()
    }

    /// The channel of each series that has one, by the series' name.
    pub fn channels(&self) -> BTreeMap<String, String> {
        let named = self.queues.keys().filter(|(_, channel)| !channel.is_empty());
        named.map(|(name, channel)| (self.id(name, channel), channel.clone())).collect()
    }

    /// For each series, the filled cells that describe its queue's work.
    pub fn work(&self) -> BTreeMap<String, WorkCells> {
        self.queues.iter().map(|((name, channel), queue)| (self.id(name, channel), queue.work.clone())).collect()
    }

    fn id(&self, queue: &str, channel: &str) -> String {
        let channels = self.queues.keys().filter(|(name, _)| name == queue).count();
        if channels > 1 { format!("{queue}/{channel}") } else { queue.to_owned() }
    }
}

/// Takes out the queues whose rows end more than two weeks before the history does, and returns their names with their last days.
pub fn remove_ended(history: &mut Vec<(Series, Handled)>) -> Vec<(String, DayNumber)> {
    let last = |series: &Series| series.days.keys().next_back().copied().unwrap_or(DayNumber(0));
    let end = history.iter().map(|(series, _)| last(series).0).max().unwrap_or(0);
    let ended = history.extract_if(.., |(series, _)| last(series).0 < end - 14);
    ended.map(|(series, _)| (series.id.clone(), last(&series))).collect()
}

impl Queue {
    /// What came by the clock's time; of a time that the clock showed twice, the mean.
    fn by_clock(&self) -> impl Iterator<Item = (At, f64)> {
        let mut by_clock: BTreeMap<i64, (f64, f64)> = BTreeMap::new();
        for ((local_s, _), came) in &self.offered {
            let (sum, times) = by_clock.entry(*local_s).or_default();
            (*sum, *times) = (*sum + came, *times + 1.0);
        }
        by_clock.into_iter().map(|(local_s, (sum, times))| (At(local_s * 1_000), sum / times))
    }
}
