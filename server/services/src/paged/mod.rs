//! Large records in atomic batches on top of merging documents, for a cluster in which some node knows no record store.
//!
//! `store` decides on a tenant's changes, `pieces` lays them out in documents, and `replicas` brings those to the other nodes.

mod pieces;
mod replicas;
mod store;
#[cfg(test)]
mod tests;

pub use pieces::Family;
pub use replicas::{Deciding, Reading, no_leader};
pub use store::Replicas;
pub(crate) use {replicas::not_confirmed, store::PagedStore, store::unreadable};
