//! Planning on a node: workforce management, and the look-ahead that simulates the next hour from the live state.
//!
//! The calculations are those of `tidegate-workforce` and `tidegate-sim`. This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod look_ahead;
mod workforce;

pub use look_ahead::{Sources, forecaster};
pub use workforce::Workforce;
