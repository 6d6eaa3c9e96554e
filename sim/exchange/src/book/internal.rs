//! Workbooks with real times, charts and a roster's grid, for the commands and the pages.

pub use super::graft::add_to;
pub use super::grid::{GridRow, grid};
pub use super::results::results;
pub use super::writer::{Cell, Chart, MEDIA_TYPE, Sheet, write};
