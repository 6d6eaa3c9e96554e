//! The part of a server that every contact passes through: the HTTP listener, forwarding between shards, and the start of the cells.
//!
//! A release build optimises this crate for speed, and `tidegate-server` for size. Generic code and the body of an `async fn` are
//! compiled in the crate that uses them. So whatever starts lasting work here is not generic, is never inlined, and spawns or boxes
//! its future.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod catch_up;
mod cells;
mod forwarding;
mod listener;
mod settings;

pub use catch_up::after_catching_up;
pub use cells::{join_cells, open_keys, start_cell};
pub use forwarding::{Directory, Forwarder, Location, Name};
pub use listener::{Admission, Screen, announce_drain, bind, is_tls, open_file_limit, public_url, raise_open_file_limit, reload};
pub use listener::{reserved_files, screen_with_cells, serve, serve_with};
pub use settings::{HttpSettings, drain_delay_s, network, read_tls, trusted_networks};
