//! The router's ports, carried over QUIC to a tenant's shard.
//!
//! ```text
//! web chat, desks ─► RoutedPorts ─┬─► Backend (a tenant of this node's shard)
//!                                 └─► link ─► host on a node of the tenant's shard ─► its Backend
//! ```
//!
//! The host treats a remote caller as a local client. Calls and watches outlive a link: they go to another node when one fails, and
//! to another shard when their tenant moves. This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

mod backend;
mod cache;
mod channel;
mod client;
mod host;
mod peer;
mod pins;
mod ports;
mod protocol;
#[cfg(test)]
mod tests;
mod watchers;

pub use backend::{Backend, DeskMemory};
pub use client::Directory;
pub use ports::{Gauge, RoutedPorts};
