//! Records that can be large and change in atomic batches, on top of replicated documents.
//!
//! `store` decides on a tenant's changes, `pieces` lays them out in documents, and `replicas` brings those to the other nodes.

mod pieces;
mod replicas;
mod store;
#[cfg(test)]
mod tests;

pub use pieces::Family;
pub use replicas::{Deciding, Reading, no_leader};
pub use store::{Replicas, TenantStore};
