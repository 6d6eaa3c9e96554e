//! Interval files, call logs or ticket exports as the history of a forecast.

use crate::cli::IntervalFile;
use crate::cli::reading::{AgentStates, CallLog};
use crate::commands::readers::{self, Input};
use crate::commands::staff::{call_log_interval_s, note_twelve_hour_clock};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use std::collections::BTreeMap;
use std::path::PathBuf;
use tidegate_exchange::history::{Handled, History, fill_closed, remove_ended};
use tidegate_exchange::{ContactHistory, Kind};
use tidegate_sim::forecast::series::Series;

/// Each series with its handle times.
pub type Queues = Vec<(Series, Handled)>;
/// The channel of each series that has one, by the series' name.
pub type Channels = BTreeMap<String, String>;

/// Reads files as one history. Mistakes go to stderr, and end it unless rows with mistakes are to be left out.
///
/// # Errors
/// A file that cannot be read, and mistakes.
pub fn read_with_aht(
    files: &[PathBuf],
    file: &IntervalFile,
    has_aht: bool,
    lang: Lang,
) -> Result<(Queues, Channels, Input), Failure> {
    if readers::kind(&files[0], file, lang)? == Kind::Calls {
        let mut history = ContactHistory::new(call_log_interval_s(file, lang)?).context("the interval must divide a day")?;
        let (report, mut input) =
            readers::calls(files, &CallLog { is_history: true, ..file.call_log()? }, &AgentStates::default(), &mut history, lang)?;
        let gaps: Vec<String> =
            history.gaps().iter().take(12).map(|(first, last)| format!("{} – {}", first.date(), last.date())).collect();
        if !gaps.is_empty() {
            let gaps = gaps.join(", ");
            input.assume(
                format!("days without any contact are missing from the log, unless you give --sparse: {gaps}"),
                format!("没有任何会话的日期视为记录缺失（给出 --sparse 则按零计）：{gaps}"),
            );
        }
        let series = history.into_series();
        return if series.is_empty() {
            Err(readers::no_valid_row(&files[0], report.rows, lang))
        } else {
            Ok((series, Channels::new(), input))
        };
    }
    let mut history = History::default();
    let mut input = readers::intervals_into(files, file, file.for_workload(has_aht), &mut history, lang)?;
    let channels = history.channels();
    let mut series = history.into_series();
    let starts = series.iter().flat_map(|(series, _)| {
        let has_row = move |at: &usize| series.days.values().any(|counts| counts[*at].is_finite());
        (0..series.intervals()).filter(has_row).map(move |at| (series.first + at) as i64 * i64::from(series.step_s))
    });
    note_twelve_hour_clock(starts, &mut input);
    if fill_closed(&mut series) {
        input.assume(
            "intervals that are missing on most days of their weekday, or for four weeks in a row, had no contacts".to_owned(),
            "在同一星期几的多数日期缺失、或连续四周缺失的时段，按没有会话计".to_owned(),
        );
    }
    Ok((series, channels, input))
}

/// Leaves out the queues that have ended, such as one that was renamed.
pub fn keep_live(history: &mut Vec<(Series, Handled)>, input: &mut Input) {
    for (queue, last) in remove_ended(history).into_iter().map(|(queue, last)| (queue, last.date())) {
        input.assume(
            format!("{queue} has ended, because it has no rows after {last}, and is left out"),
            format!("{queue} 在 {last} 之后没有数据，视为已停用，不予计入"),
        );
    }
}
