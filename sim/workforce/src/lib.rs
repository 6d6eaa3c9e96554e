//! Workforce management: forecasts, schedules, requests, adherence and the day's plan.
//!
//! The crate is one table of synchronous operations. A node and `tidegate planner` both serve it, and give each handler a context
//! with a store, the background jobs and, on a node, the contact centre. The calculations are those of `tidegate-sim`,
//! `tidegate-plan` and `tidegate-exchange`.
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

mod centre;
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
mod forecast;
mod schedule;

#[doc(hidden)]
pub mod internal;
