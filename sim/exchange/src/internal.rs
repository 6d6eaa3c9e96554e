//! What Tidegate's other crates need. It is no part of the stable API.

pub use crate::table::column::{Column, apply_formats, columns, displayed, header, multiline_fields, preview, skipped_lines};

use crate::Channel;
use crate::history::History;
use crate::row::IntervalRow;
use crate::table::Understood;
use std::collections::BTreeMap;

/// The filled cells of a row that describe its queue's work, each with its column's name.
pub fn work_of_row(row: &IntervalRow) -> &[(&'static str, String)] {
    &row.work
}

/// The same for each series of a history.
pub fn work_of_series(history: &History) -> BTreeMap<String, Vec<(&'static str, String)>> {
    history.work()
}

/// The queues of a call log that have one kind of channel.
pub fn channels(understood: &Understood) -> &[(String, Channel)] {
    &understood.channels
}

/// Workbooks with real times, charts and a roster's grid.
pub mod workbook {
    pub use crate::book::internal::*;
}
