//! The tables beside the history: special days, and another engine's forecast.

use crate::cli::IntervalFile;
use crate::commands::readers;
use crate::failure::Failure;
use crate::say::Lang;
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_exchange::problem::Problem;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::answer::Moments;
use tidegate_sim::forecast::core::Events;
use tidegate_workforce::forecast::shared::{EVENT_COLUMNS, events_of};

pub use tidegate_workforce::forecast::shared::{add_holidays, incident_note, irregular_days, level_notes};

/// Reads a table of special days, written the same way as the history.
pub fn read_events(path: &Path, like: &IntervalFile, map: &[(String, String)], lang: Lang) -> Result<Events, Failure> {
    readers::table(path, (&like.table.for_another_file().mapped(map), "events-map"), &EVENT_COLUMNS, lang, events_of)
}

/// Reads another engine's points, sample paths or quantiles, by queue.
pub fn read_answer(
    path: &Path,
    like: &IntervalFile,
    map: &[(String, String)],
    lang: Lang,
) -> Result<BTreeMap<String, Moments>, Failure> {
    readers::table(
        path,
        (&like.table.for_another_file().mapped(map), "answer-map"),
        &[&["unique_id"], &["ds"], &["y"]],
        lang,
        |table| {
            let queue = table.require(&["unique_id"])?;
            let start = table.require(&["ds"])?;
            // Paths are told apart by their order.
            table.column(&["path_id"])?;
            // `q05`, `q5` and `q975` are the shares 0.05, 0.5 and 0.975.
            let mut quantiles: Vec<(f64, usize)> = Vec::new();
            for (digits, whole) in [(1, 10), (2, 100), (3, 1_000)] {
                for n in 0..whole {
                    quantiles.extend(
                        table.column(&[&format!("q{n:0digits$}")])?.map(|column| (f64::from(n) / f64::from(whole), column)),
                    );
                }
            }
            quantiles.sort_by(|a, b| a.0.total_cmp(&b.0));
            let value = if quantiles.is_empty() { Some(table.require(&["y"])?) } else { table.column(&["y"])? };
            let mut answer: BTreeMap<String, Moments> = BTreeMap::new();
            while let Some(row) = table.next_row()? {
                let missing = |column: usize| row.fault(column, Problem::Missing);
                let number = |column: usize| match row.number(column)? {
                    Some(n) if n < 0.0 => Err(row.fault(column, Problem::Negative)),
                    n => n.ok_or_else(|| missing(column)),
                };
                let clock = row.timestamp(start)?.ok_or_else(|| missing(start))?.clock();
                let day = DayNumber::of_date(&clock.date().to_string()).ok_or_else(|| missing(start))?;
                let seconds = (clock.hour() as u64 * 60 + clock.minute() as u64) * 60 + clock.second() as u64;
                let of_queue = answer.entry(row.text(queue)?.ok_or_else(|| missing(queue))?.to_owned()).or_default();
                let said = of_queue.entry(day.midnight().later(seconds * 1_000)).or_default();
                said.values.extend(value.map(number).transpose()?);
                said.quantiles =
                    quantiles.iter().map(|(share, column)| number(*column).map(|n| (*share, n))).collect::<Result<_, _>>()?;
            }
            Ok(answer)
        },
    )
}
