//! One queue's forecast as plain numbers, and the interval file that `staff` reads.

use super::{Descriptions, Forecasted};
use serde::{Deserialize, Serialize};
use std::io::Write;
use tidegate_model::spreadsheet::guarded;
use tidegate_plan::Work;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::level_changes;
use tidegate_sim::forecast::series::written;

/// The most that a file may state.
const CV_MAX: f64 = 3.0;

/// Expected contacts and AHT by day and interval on the local clock, rounded as the file has them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Volumes {
    pub(crate) name: String,
    /// Empty if unknown.
    pub(crate) channel: String,
    #[serde(default)]
    pub(crate) work: Work,
    pub(crate) interval_s: u32,
    /// The number of each day's first interval, counted from midnight.
    pub(crate) opens: usize,
    pub(crate) day_cv: f64,
    pub(crate) interval_cv: f64,
    pub(crate) offered: Vec<Vec<f64>>,
    pub(crate) aht_s: Vec<Vec<Option<f64>>>,
}

impl Volumes {
    /// The numbers of a forecast.
    pub fn of(forecast: &Forecasted<'_>, descriptions: &Descriptions, events: &Events) -> Self {
        let described = descriptions.get(&forecast.series.id).cloned().unwrap_or_default();
        let Forecasted { series, ahead, .. } = forecast;
        let first = ahead.paths.days.first().filter(|_| !ahead.answered);
        let unsettled = first.map_or(0.0, |first| level_changes(series, events, *first).1.unsettled_variance());
        let aht_s = |day| (0..series.intervals()).map(|at| forecast.aht_s(day, at).map(|aht_s| rounded(aht_s, 1))).collect();
        Self {
            name: series.id.clone(),
            channel: described.channel,
            work: described.work,
            interval_s: series.step_s,
            opens: series.first,
            day_cv: rounded((ahead.model.day_variance + unsettled).sqrt().min(CV_MAX), 4),
            interval_cv: rounded(ahead.model.interval_variance.sqrt(), 4),
            offered: ahead.expected.iter().map(|day| day.iter().map(|contacts| rounded(*contacts, 2)).collect()).collect(),
            aht_s: (0..ahead.expected.len()).map(aht_s).collect(),
        }
    }

    /// The seconds after midnight at which a day's interval starts.
    pub(crate) fn start_s(&self, interval: usize) -> u32 {
        (self.opens + interval) as u32 * self.interval_s
    }

    /// The interval that holds this time of day, if the forecast has one.
    pub(crate) fn interval_at(&self, after_midnight_s: u32) -> Option<usize> {
        let interval = ((after_midnight_s / self.interval_s) as usize).checked_sub(self.opens)?;
        (interval < self.offered.first()?.len()).then_some(interval)
    }
}

/// Exactly as it is printed.
fn rounded(value: f64, decimals: usize) -> f64 {
    format!("{value:.decimals$}").parse().unwrap_or(value)
}

/// Writes the expected volume, its variation and the AHT by interval, in local time from the day `first`. The first row of each
/// day also has the queue's work, so that it stays when days are cut.
pub fn forecast_csv(queues: &[Volumes], first: DayNumber, to: impl Write) -> csv::Result<()> {
    let mut to = csv::Writer::from_writer(to);
    let header = ["queue", "interval_start", "interval_s", "offered", "aht_s", "day_cv", "interval_cv", "channel"];
    let columns = header.len() - usize::from(queues.iter().all(|queue| queue.channel.is_empty()));
    let cells: Vec<[String; 7]> = queues.iter().map(|queue| queue.work.cells()).collect();
    // That calls come one at a time goes without saying.
    let is_said = |(queue, cells): (&Volumes, &[String; 7]), at: usize| {
        cells[at] != super::on_channel(Work::default(), super::channel_of(&queue.name, &queue.channel)).cells()[at]
    };
    let filled: Vec<usize> =
        (0..Work::COLUMNS.len()).filter(|at| queues.iter().zip(&cells).any(|queue| is_said(queue, *at))).collect();
    to.write_record(header[..columns].iter().chain(filled.iter().map(|at| &Work::COLUMNS[*at])))?;
    for (queue, cells) in queues.iter().zip(&cells) {
        let [name, channel] = [&queue.name, &queue.channel].map(|text| guarded(text).into_owned());
        let [day_cv, interval_cv] = [queue.day_cv, queue.interval_cv].map(|of| format!("{of:.4}"));
        for (day, (offered, aht_s)) in (first.0..).zip(queue.offered.iter().zip(&queue.aht_s)) {
            for (at, (contacts, aht_s)) in offered.iter().zip(aht_s).enumerate() {
                let aht_s = aht_s.map_or_else(String::new, |aht_s| format!("{aht_s:.1}"));
                let start = written(DayNumber(day).midnight().later(u64::from(queue.start_s(at)) * 1_000));
                let (step_s, contacts) = (queue.interval_s.to_string(), format!("{contacts:.2}"));
                let record = [&name, &start, &step_s, &contacts, &aht_s, &day_cv, &interval_cv, &channel];
                let work = filled.iter().map(|column| if at == 0 { cells[*column].as_str() } else { "" });
                to.write_record(record[..columns].iter().map(|cell| cell.as_str()).chain(work))?;
            }
        }
    }
    Ok(to.flush()?)
}
