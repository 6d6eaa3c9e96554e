//! Clusters of several shards, and edge nodes. `stand.rs` writes and starts them.

mod api;
mod capacity;
mod directory;
mod edge;
mod forward;
mod large;
pub mod stand;
mod upgrade;
