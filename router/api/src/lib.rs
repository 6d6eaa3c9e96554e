//! The administration and platform HTTP API, with single sign-on and Prometheus metrics.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

#[cfg(test)]
#[path = "../../cluster/src/golden_check_tests.rs"]
mod golden_check_tests;
pub mod http;

pub use tidegate_diagnostics::{explain, metrics};
pub use tidegate_people::oidc;
