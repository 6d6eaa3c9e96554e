//! What a node shows its operators: Prometheus [`metrics`], and the JSON that [`explain`]s a routing decision.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod explain;
pub mod metrics;
