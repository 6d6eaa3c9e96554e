//! What became of contacts: the one code that makes figures of them, for a node's log and for a simulated floor.
//!
//! ```text
//! outputs of a tenant's machine ──> Book ──> Report: figures of all and of each class, and gaps between classes
//! passages of a simulated floor ──> Tally ──> Summary                                (a part of these figures)
//! ```
//!
//! Types keep what may not be confused apart: a contact has one exit; only one that an agent served to its end has a [`Resolution`], and only
//! the customer's own word makes that `Confirmed`; what a machine contained stands in one value with who came again; a mean never stands
//! without its percentiles and its number; service level has three named variants with their counts. It refuses to know clocks, files,
//! sockets and names of classes.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod book;
mod figures;
mod gaps;
mod intents;
mod judge;
mod metrics;
mod tally;
mod trust;

pub use book::{Book, KEPT_MAX};
pub use figures::{Containment, Explained, Figures, HandOvers, Judged, OfClass, Orders, Repeats, Report, Share, Surveyed};
pub use gaps::{Gap, Measure, gaps};
pub use intents::{INTENTS_MAX, Machines, Spans, Work};
pub use judge::{Automation, DAY, JUDGEMENT, Known, Resolution, WEEK};
pub use metrics::{Passage, ServiceLevel, Summary, WaitFigures};
pub use tally::{Counts, Quantiles, Tally, TallyRecord, counted_exit};
pub use trust::{EVIDENCE, Trust};
