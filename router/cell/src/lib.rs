//! One cell's pipeline: ingress, proposer, log, apply and egress, with snapshots, log time and the transcript index.
//!
//! It decides nothing: decisions are `tidegate-core`'s.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod cell;
pub mod gauge;
pub mod log_time;
mod ports;
pub mod primitive;
pub mod transcript;
