//! A running node: its cells, the actors around them, admission control, queue positions, statistics, attachments, webhooks and traces.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod retry;

pub mod actors;
pub mod admission;
pub mod behaviour;
pub mod blobs;
mod commit;
mod gauges;
pub mod node;
pub mod queue_position;
pub mod shares;
pub mod statistics;
pub mod traces;

pub use commit::{commit, set_commit};
pub use tidegate_webhook as webhook;
