//! Interval files as the history of a forecast.

use crate::cli::IntervalFile;
use crate::commands::readers;
use crate::failure::Failure;
use crate::say::Lang;
use std::path::PathBuf;
use tidegate_exchange::history::{Handled, History};
use tidegate_sim::forecast::series::Series;

/// Reads files as one history. Mistakes go to stderr, and end it unless rows with mistakes are to be left out.
///
/// # Errors
/// A file that cannot be read, and mistakes.
pub fn read_with_aht(files: &[PathBuf], file: &IntervalFile, lang: Lang) -> Result<Vec<(Series, Handled)>, Failure> {
    let mut history = History::default();
    readers::intervals_into(files, file, file.options(), &mut history, lang)?;
    Ok(history.into_series())
}
