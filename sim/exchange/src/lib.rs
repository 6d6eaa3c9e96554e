//! Planners' files as people have them: dialects of CSV, workbooks, and Parquet.
//!
//! - [`table`]: the one reader of tables; [`intervals`], [`calls`], [`states`] and [`roster`] give its columns their meaning, and [`kind()`] tells
//!   the first two apart; [`history`] turns intervals into the series of a forecast, and [`ContactHistory`] contacts;
//! - [`row`]: one interval of one queue, in totals ([`amount`]) with its [`moment`]; every file becomes such rows and is made of them;
//! - [`dialect`]: what Genesys, Calabrio, NICE IEX, Amazon Connect and forecasting engines call their columns;
//! - [`text`]: rows as lines of text; [`intake`]: what reading any file shares; [`order`]: overlaps and holes;
//! - [`sheet`]: rows as cells of a workbook; [`book`]: the planner's own workbook, from template to scenario to results;
//! - [`columns`]: Parquet as the CSV that it would be, for this crate and for whoever reads a CSV;
//! - [`problem`]: every mistake with its place and its remedy, in English and 中文.
//!
//! Files are read as streams: ten million rows take no more memory than a thousand. It refuses to know what the figures are used for.
//!
//! This crate is internal: embedders use `tidegate-plan`.
#![forbid(unsafe_code)]

pub mod amount;
pub mod moment;
pub mod row;

pub mod problem;

pub mod dialect;
pub mod order;

pub mod intake;
pub mod text;

mod number_format;
pub mod sheet;

pub mod columns;

pub mod table;

pub mod calls;
mod channel;
mod contact_history;
pub mod history;
pub mod intervals;
mod kind;
mod remedy;
pub mod roster;
pub mod states;
mod totals;
mod vendor;

pub use channel::Channel;
pub use contact_history::ContactHistory;
pub use kind::{Kind, kind};
pub use remedy::{Remedies, remedies};

pub mod book;
