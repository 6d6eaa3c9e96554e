//! The live router: cells, actors, stores, the cluster and the HTTP API.
//!
//! [`node::Node`] starts a node, and [`http::router`] serves its API. For a complete server with channels, use `tidegate-server`.
//! This crate is a facade over internal crates. Their hidden items are not part of its interface.

#![forbid(unsafe_code)]

pub use tidegate_api::{explain, http, metrics};
pub use tidegate_cell::{cell, gauge, log_time, primitive, transcript};
pub use tidegate_cluster as cluster;
pub use tidegate_node::{actors, actors as live, admission, blobs, node, queue_position, queue_position as standing};
pub use tidegate_node::{statistics, statistics as tally, traces, webhook};
pub use tidegate_store::{audit, documents, events, files, keys, notes, replicated, replicated as depot};

/// Roles, tokens and single sign-on.
pub mod auth {
    pub use tidegate_api::oidc::*;
    pub use tidegate_store::auth::*;
}

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use tidegate_cell::internal::CellBuilder;
    pub use tidegate_node::internal::NodeBuilder;
}
