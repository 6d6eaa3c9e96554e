//! What a server's features are built on: the registry of stored data, routes, calls to the leader and supervised background jobs.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod forwarded;
mod jobs;
pub mod kinds;
mod leader;
mod routes;

pub use forwarded::{FORWARDED_BYTES_MAX, Topic, deflate, inflate};
pub use jobs::{Job, JobMonitor, JobRunner, JobStatus, blocking};
pub use leader::{Leader, NoReply, Resend};
pub use routes::{Access, Conditions, Declaration, Declared, Endpoint, KEY_BYTES_MAX, PAGE_ROWS_MAX, Paging, PathParameter};
pub use routes::{Reply, Request, Route, RouteGroup, path_parameter, person_id};
pub use tidegate_cluster::{RecordError, RecordLock, RecordStore, TRIES};
