//! Workbooks with real times, charts and a roster's grid, for the commands and the pages.

pub use super::grid::{GridRow, grid};
pub use super::writer::{Cell, Chart, MEDIA_TYPE, Sheet, write};

use super::graft::GraftError;
use crate::moment::Moment;
use crate::problem::Language;
use std::io::{Read, Seek, Write};
use tidegate_sim::run::Outcome;

/// Copies a workbook to `to` with these sheets, which replace those of the same names.
///
/// # Errors
/// [`GraftError`].
pub fn add_to(from: impl Read + Seek, sheets: &[Sheet], to: impl Write + Seek) -> Result<(), GraftError> {
    super::graft::add_to(from, sheets, to)
}

/// The results of a simulation that begins at `start`.
pub fn results(outcome: &Outcome, start: Moment, language: Language) -> Vec<Sheet> {
    super::results::sheets(outcome, start, None, language)
}
