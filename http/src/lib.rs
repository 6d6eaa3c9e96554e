//! HTTP parts that the router and the channels share: the outbound [`client`], [`tls`] settings, the strict [`json`] reader, [`Problem`], and the
//! description of an API [`operation`] with its [`schema`].
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

pub mod client;
mod egress;
pub mod fields;
pub mod json;
pub mod operation;
pub mod pages;
mod problem;
pub mod schema;
pub mod tls;

use tidegate_model::TenantId;

pub use egress::{Egress, connect};
pub use problem::Problem;

/// An extension of a response: this node does not have the tenant and has changed nothing, so the request may be repeated at
/// the tenant's shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Elsewhere(pub TenantId);
