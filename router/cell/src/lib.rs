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

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::cell::handle::logged_conversations;
    pub use crate::cell::handle::{policy_hashes, submit_in_term};
    pub use crate::cell::prepare::Lookup;
    pub use crate::cell::restore::Restore;
    pub use crate::cell::snapshots::{relocate_snapshot, set_author, snapshot_time};
}
