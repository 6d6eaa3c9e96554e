//! A complete Tidegate server: configuration, node or cluster member, channels, AI agents, the HTTP API and the pages.
//!
//! ```no_run
//! # async fn run() -> Result<(), tidegate_server::Error> {
//! let server = tidegate_server::Server::builder().config_file("tidegate.toml").start().await?;
//! server.drain_requested().await;
//! server.drain().await
//! # }
//! ```
//!
//! [`Builder::channel`] adds a [`channel::Channel`] of your own. Hidden modules serve the `tidegate` command and may change.

#![forbid(unsafe_code)]

#[doc(hidden)]
pub mod ai;
#[doc(hidden)]
pub mod backup;
#[doc(hidden)]
pub mod channels;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod config;
#[doc(hidden)]
pub mod data_dir;
mod history;
#[doc(hidden)]
pub mod listener;
mod live_review;
mod look_ahead;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod suggest;
#[doc(hidden)]
pub mod system;

pub use server::{Builder, Error, ReloadError, Server};
pub use tidegate_channels::channel;
pub use tidegate_channels::provider::Account;
