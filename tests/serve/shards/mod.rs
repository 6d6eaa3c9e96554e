//! Clusters of several shards, and edge nodes. `stand.rs` writes and starts them.

mod api;
mod directory;
mod edge;
mod large;
pub mod stand;
