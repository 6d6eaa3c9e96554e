//! One offline page of a simulation or a plan, in English or 简体中文: to be sent, printed, and read again by a program.
//!
//! A page is one file without script and without any address. Whoever gets it reads it in a browser or on paper;
//! `tidegate simulate SCENARIO --verify PAGE` plays the run again and compares the page byte for byte.
//!
//! - [`SimulationPage`]: what a run gave; [`read_simulation`] takes it back out of the page;
//! - [`PlanPage`]: agents by group and interval, whether the targets hold, why so many, and a run with them;
//! - [`ComparisonPage`]: policies or scenarios side by side, the best of them, and what a search has changed;
//! - [`page`], [`blocks`], [`picture`]: what pages are built of: frame and seal, tables and sections, lines, bars, waterfalls;
//! - [`html`], [`words`], [`number`], [`clock`]: escaped text, two languages, figures with as many digits as are known, times of day.
//!
//! It refuses to know how a figure was made, and any address outside its own page.
//!
//! This crate is internal: embedders use `tidegate-plan`.
#![forbid(unsafe_code)]

pub mod blocks;
pub mod clock;
pub mod html;
pub mod number;
pub mod page;
pub mod picture;
pub mod words;

mod campaigns;
mod comparison;
mod plan;
mod simulation;

pub use comparison::ComparisonPage;
pub use page::is_page;
pub use plan::{PlanPage, Reason};
pub use simulation::{ReadError, ReadSimulation, SimulationPage, read_simulation};
pub use words::Language;
