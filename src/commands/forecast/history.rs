//! Interval files, call logs or ticket exports as the history of a forecast.

use crate::cli::IntervalFile;
use crate::cli::reading::{AgentStates, CallLog};
use crate::commands::readers::{self, Input};
use crate::commands::staff::call_log_interval_s;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::Context;
use std::path::PathBuf;
use tidegate_exchange::history::History;
use tidegate_exchange::{ContactHistory, Kind};
use tidegate_workforce::internal::forecast::{contact_series, interval_series};

pub use tidegate_workforce::internal::forecast::{Channels, Queues, keep_live};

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
        let series = contact_series(history, &mut input);
        return if series.is_empty() {
            Err(readers::no_valid_row(&files[0], report.rows, lang))
        } else {
            Ok((series, Channels::new(), input))
        };
    }
    let mut history = History::default();
    let mut input = readers::intervals_into(files, file, file.for_workload(has_aht), &mut history, lang)?;
    let (series, channels) = interval_series(history, &mut input);
    Ok((series, channels, input))
}
