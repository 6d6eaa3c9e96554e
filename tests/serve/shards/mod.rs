//! Clusters of several shards, and edge nodes. `stand.rs` writes and starts them.

mod api;
mod capacity;
mod directory;
mod edge;
mod forward;
mod history;
mod large;
mod remote;
pub mod stand;
mod upgrade;
