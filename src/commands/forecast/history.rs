//! Interval files as series: one a queue, on the centre's clock.
//!
//! A queue with several channels is several series. Of two equal hours of an autumn night the mean counts, since days of a forecast have 24 hours.
//! What cannot be history is refused like any other mistake of the file, with its line.

use crate::commands::intervals;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use std::collections::BTreeMap;
use std::path::PathBuf;
use tidegate_exchange::intake::{Reading, Refusal, Sink};
use tidegate_exchange::order::{Order, OrderLimits};
use tidegate_exchange::problem::{Complaint, Problem};
use tidegate_exchange::row::{IntervalRow, Label, Measure};
use tidegate_sim::calibrate::At;
use tidegate_sim::forecast::series::Series;

const DAY_S: u32 = 86_400;

/// What came, by queue and channel.
#[derive(Default)]
struct History {
    order: Order,
    queues: BTreeMap<(String, String), Queue>,
}

struct Queue {
    interval_s: u32,
    /// By the clock's seconds, then by those of universal time.
    offered: BTreeMap<(i64, i64), f64>,
}

impl Sink for History {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let refuse = |problem, field, found: &str| Err(Refusal::Row(Complaint::new(problem, field, found)));
        if !row.label(Label::Path).is_empty() {
            return refuse(Problem::Path, Label::Path.name(), row.label(Label::Path));
        }
        let came = row.amount(Measure::Offered).or_else(|| {
            let (handled, abandoned) = (row.amount(Measure::Handled)?, row.amount(Measure::Abandoned));
            Some(abandoned.map_or(handled, |abandoned| handled.plus(abandoned)))
        });
        let Some(came) = came else { return refuse(Problem::Missing, Measure::Offered.name(), "") };
        let key = (row.queue().to_owned(), row.label(Label::Channel).to_owned());
        let queue = self.queues.entry(key).or_insert(Queue { interval_s: row.interval_s, offered: BTreeMap::new() });
        let local_s = row.start.local_s();
        let divides = row.interval_s > 0 && DAY_S.is_multiple_of(row.interval_s);
        if queue.interval_s != row.interval_s || !divides || local_s.rem_euclid(i64::from(row.interval_s)) != 0 {
            return refuse(Problem::Uneven, "interval_s", &format!("{} s from {}", row.interval_s, row.start));
        }
        // A file's own rows were compared already; this compares files.
        if let Err(problem) = self.order.take(row) {
            return refuse(problem, "interval_start", &format!("{} {}", row.queue(), row.start));
        }
        *queue.offered.entry((local_s, row.start.utc_s)).or_default() += came.as_f64();
        Ok(())
    }
}

/// Reads files as one history. Mistakes go to stderr, and end it unless rows with mistakes are to be left out.
///
/// # Errors
/// A file that cannot be read, and mistakes.
pub fn read(files: &[PathBuf], reading: &Reading, skip_bad: bool, lang: Lang) -> Result<Vec<Series>, Failure> {
    let mut history = History { order: Order::new(OrderLimits::default()), ..History::default() };
    for path in files {
        let account = intervals::read(path, reading, &mut history, lang)?;
        for fault in &account.faults.first {
            eprintln!("{}", fault.told(lang.language()));
        }
        let total = account.faults.total();
        if total > 0 && !skip_bad {
            let words =
                lang.say("errors; correct them, or skip these rows with --skip-bad", "处错误；请更正，或用 --skip-bad 跳过这些行");
            return Err(Failure::Input(anyhow!("{}: {total} {words}", path.display())));
        }
    }
    let channels = |queue: &str| history.queues.keys().filter(|(name, _)| name == queue).count();
    let series = history.queues.iter().map(|((name, channel), queue)| {
        let id = if channels(name) > 1 { format!("{name}/{channel}") } else { name.clone() };
        Series::from_counts(&id, queue.interval_s, queue.by_clock())
    });
    Ok(series.collect())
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
