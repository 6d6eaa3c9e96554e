//! The transport between nodes: mutual TLS over QUIC, requests, links and heartbeats.
//!
//! A node's identity is its key. [`keys`] makes keys, [`trust`] says whom a node believes, [`config`] how it speaks. [`NodeWire`] is
//! the running thing; it implements the port [`tidegate_model::wire::Wire`], through which engines ask each other. What must arrive
//! in order and exactly once goes over a link: [`link`] is its machine without I/O, [`LinkHandle`] its live end. [`frame`] is what
//! travels, [`parting`] why a connection ended, [`view`] what operators see.
//!
//! It knows nodes, cells and terms by number, and refuses to know who leads, what is asked, and what a message says. Time is tokio's,
//! so that a rig can drive everything on a socket in memory.
//!
//! This crate is internal: embedders use `tidegate-router`.
#![forbid(unsafe_code)]

// The fuzz targets compile `tests/link_model.rs` too, so it uses this name.
#[cfg(test)]
extern crate self as tidegate_wire;

#[macro_use]
mod planted;

pub mod config;
mod conn;
mod core;
mod dial;
pub mod frame;
mod greet;
pub mod keys;
pub mod link;
mod links;
mod node;
mod notice;
mod outbox;
pub mod parting;
mod peer;
mod probe;
mod streams;
#[cfg(test)]
mod tests;
pub mod trust;
pub mod view;

pub use config::Config;
pub use keys::{Identity, KeyFiles, KeyId};
pub use links::{LinkHandle, LinkHost};
pub use node::{Farewell, Listener, NodeWire, StartError, When};
pub use notice::{publish_notice, read_notice};
pub use probe::{Probed, probe};
pub use streams::{ConnectionId, Stream, connection_to, describe_to_probes, host_streams, open_stream};
pub use trust::AllowList;
pub use view::{PeerView, Standing};
