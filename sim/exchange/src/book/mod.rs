//! The planner's own workbook: a template, the scenario that its sheets mean, and results that come back into it.
//!
//! - [`words`]: names of sheets and columns, in English and 中文, either of which is read whatever the program speaks;
//! - [`template`]: a new workbook with an example that runs;
//! - [`plan`]: sheets become a [`Scenario`](tidegate_sim::scenario::Scenario), mistakes named by sheet and cell;
//! - [`results`]: an [`Outcome`](tidegate_sim::run::Outcome) as sheets; [`graft`] puts any sheets into the workbook, whose
//!   other parts stay the same bytes.
//!
//! How a contact is routed is decided by the simulator, with the plain policy that a workbook implies: one queue, one skill.

pub mod words;

pub mod plan;
pub mod template;

pub mod graft;
pub mod results;

mod grid;
mod sheets;
mod writer;
mod xml;

pub use grid::{GridRow, grid};
pub use writer::{Cell, Chart, MEDIA_TYPE, Sheet, write};

/// Unpacked bytes of a part that is changed.
const PART_BYTES_MAX: u64 = 256 << 20;
/// Columns of a grid that stand before its days.
const GRID_NAME_COLUMNS: usize = 2;
