//! What a server's features are built on: the registry of stored data, routes, calls to the leader and supervised background jobs.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod forwarded;
mod jobs;
mod kinds;
mod leader;
mod routes;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::forwarded::{FORWARDED_BYTES_MAX, Topic, deflate, inflate};
    pub use crate::jobs::{Job, JobMonitor, JobRunner, JobStatus, blocking};
    pub use crate::leader::{Leader, NoReply, Resend};
    pub use crate::routes::{
        Access, Conditions, Declaration, Declared, Endpoint, PathParameter, Reply, Request, Route, RouteGroup,
    };
    pub use crate::routes::{KEY_BYTES_MAX, PAGE_ROWS_MAX, Paging, path_parameter, person_id};
    pub use tidegate_cluster::internal::{RecordError, RecordLock, RecordStore, TRIES};

    /// The registry of stored data.
    pub mod kinds {
        pub use crate::kinds::*;
    }
}
