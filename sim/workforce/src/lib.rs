//! Workforce management: forecasts, schedules, requests, adherence and the day's plan.
//!
//! The crate is one table of synchronous operations. A node and `tidegate planner` both serve it, and give each handler a context
//! with a store, the background jobs and, on a node, the contact centre. The calculations are those of `tidegate-sim`,
//! `tidegate-plan` and `tidegate-exchange`.
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

pub mod centre;
mod command;
mod context;
mod erasure;
mod error;
#[cfg(test)]
mod fake_centre;
mod jobs;
#[cfg(test)]
mod journey_tests;
mod operation;
mod shrinkage;
mod table;
#[cfg(test)]
mod testing;
mod time;

mod adherence;
mod agents;
mod day;
pub mod forecast;
mod schedule;

pub use context::{Caller, Context};
pub use day::{WorkingPeriods, working_periods};
pub use erasure::erase_person;
pub use jobs::Jobs;
pub use operation::{Access, Operation, Request};
pub use schedule::scheduled_pauses;
pub use table::{find, operations};
pub use tidegate_handler::{Error, Language, LocalStore, Records, Response, language_of};
pub use time::Day;
