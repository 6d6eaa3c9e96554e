//! The administration and platform HTTP API, with single sign-on and Prometheus metrics.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod compat;
#[cfg(test)]
#[path = "../../cluster/src/golden_check_tests.rs"]
mod golden_check_tests;
pub mod http;

pub use tidegate_diagnostics::{explain, metrics};
pub use tidegate_people::oidc;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use tidegate_people::internal::{enforce_blocks, has_record};
}
