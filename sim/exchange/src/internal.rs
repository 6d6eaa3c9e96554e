//! What Tidegate's other crates need. It is no part of the stable API.

/// Workbooks with real times, charts and a roster's grid.
pub mod workbook {
    pub use crate::book::internal::*;
}
