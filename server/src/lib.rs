//! A complete Tidegate server as a library: configuration, routing, channels, AI agents, the HTTP API and the web pages.
//!
//! Use this crate to run what `tidegate serve` runs inside your own program, usually to add a channel of your own.
//!
//! - [`Builder`] takes the configuration file and starts the server, on a multi-threaded Tokio runtime.
//! - [`Server`] is the running server: its addresses, reloading and draining.
//! - [`channel::Channel`] is the trait that a new channel implements. Pass it to [`Builder::channel`].
//!
//! Hidden modules serve the `tidegate` command and may change in any release.
//!
//! ```
//! use tidegate_server::Server;
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let policy = "
//!     name = 'shop'
//!     default_queue = 'help'
//!     default_class = 'all'
//!     queue = [{ name = 'help' }]
//!     class = [{ name = 'all' }]";
//! let config = "
//!     listen = '127.0.0.1:0'
//!     data_dir = 'data'
//!     segment_mib = 1
//!     [[tenant]]
//!     id = 1
//!     policy = 'policy.toml'
//!     inbox = [{ name = 'shop', account = 1 }]
//!     agent = [{ seat = 1, name = 'Lin' }]";
//! let directory = tempfile::tempdir()?;
//! std::fs::write(directory.path().join("policy.toml"), policy)?;
//! std::fs::write(directory.path().join("tidegate.toml"), config)?;
//!
//! let server = Server::builder().config_file(directory.path().join("tidegate.toml")).start().await?;
//! assert!(server.base().starts_with("http://127.0.0.1:"));
//! // A real program serves until `server.drain_requested().await` returns.
//! server.drain().await?;
//! # Ok(())
//! # }
//! ```

#![forbid(unsafe_code)]

pub mod ai;
pub mod backup;
mod bucket;
pub mod channels;
pub mod cluster;
pub mod config;
pub mod data_dir;
mod deletion;
mod doctor;
mod edge;
mod features;
mod file_room;
mod forms;
mod forwarding;
mod growth;
mod history;
mod limits;
pub mod listener;
mod mirror;
mod moves;
mod names;
mod other_shards;
mod planner;
mod records;
mod remote_ports;
mod resources;
pub mod server;
mod settings;
mod shards;
pub mod suggest;
pub mod system;
mod upgrade;

pub use bucket::BackupBucket;
pub use doctor::{Finding, Verdict, diagnose};
pub use edge::Edge;
pub use features::openapi;
pub use moves::from_backup::{SendRestore, restore_tenant};
pub use planner::Planner;
pub use resources::request_first_inbox;
pub use server::{Builder, Error, ReloadError, Server};
pub use tidegate_channels::channel;
pub use tidegate_channels::provider::Account;
