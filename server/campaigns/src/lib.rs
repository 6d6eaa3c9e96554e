//! Outbound campaigns on a node: their lists, their rules and the runner that works through them.
//!
//! ```text
//! any node:    API ─► leader ─┐
//! the leader:                 └─► routes, lists ─► store ◄─ runner ─► the tenant's attempts, channels
//! ```
//!
//! The leader of the first cell decides on all of it. The tenant's state machine has only the pacer and the attempts under way.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod accounts;
mod address;
mod calendar;
mod campaigns;
mod consent_cells;
mod consent_header;
mod data;
mod do_not_call;
mod error;
mod export;
mod forecast;
mod import;
mod keys;
mod leader;
mod lists;
mod operation;
mod presets;
mod records;
mod removal;
mod routes;
mod row;
mod row_view;
mod rules;
mod runner;
mod schedule;
mod settings;
mod sheet;
mod store;
#[cfg(test)]
mod tests;
mod triggers;
mod upgrade;
mod uploads;
mod zones;

pub use campaigns::Campaigns;
pub use forecast::{LookAhead, Simulation};
pub use records::HEAD_RECORD;
pub use upgrade::split_do_not_call;
