//! What Tidegate's other crates need. It is no part of the stable API.

pub use crate::table::column::{Column, apply_formats, columns, displayed, header, multiline_fields, preview, skipped_lines};

/// Workbooks with real times, charts and a roster's grid.
pub mod workbook {
    pub use crate::book::internal::*;
}
