//! Clusters of several shards, and edge nodes. `stand.rs` writes and starts them.

mod api;
mod capacity;
mod directory;
mod edge;
mod forward;
mod history;
mod isolation;
mod large;
mod moves;
mod remote;
mod restore;
pub(crate) mod stand;
mod upgrade;
