//! What a server's features are built on: supervised background jobs.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod jobs;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::jobs::{Job, JobMonitor, JobRunner, JobStatus, blocking};
}
