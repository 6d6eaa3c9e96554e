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

#[doc(hidden)]
pub mod ai;
#[doc(hidden)]
pub mod backup;
mod bucket;
#[doc(hidden)]
pub mod channels;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod config;
#[doc(hidden)]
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
#[doc(hidden)]
pub mod listener;
mod mirror;
mod moves;
mod names;
mod other_shards;
mod planner;
mod records;
mod remote_ports;
mod resources;
#[doc(hidden)]
pub mod server;
mod settings;
mod shards;
#[doc(hidden)]
pub mod suggest;
#[doc(hidden)]
pub mod system;
mod upgrade;

pub use server::{Builder, Error, ReloadError, Server};
pub use tidegate_channels::channel;
pub use tidegate_channels::provider::Account;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::backup::installation::{Installation, ShardPart, give_to_node, receive_part};
    pub use crate::backup::keys::{keep_departed_keys, keep_keys_from_before_growth, keys_from_before_growth};
    pub use crate::backup::rebuild::rebuild_with_removals;
    pub use crate::backup::removals::{LaterRemovals, removals_in};
    pub use crate::backup::restore::restore_with_removals;
    pub use crate::bucket::BackupBucket;
    pub use crate::config::ai::embedder;
    pub use crate::config::encoding::read_utf8;
    pub use crate::doctor::{Finding, Verdict, diagnose};
    pub use crate::moves::from_backup::{SendRestore, restore_tenant};
    pub use tidegate_ai_agents::internal::{AiConfig, Case, CaseReader, Comparison, Setup, Verdicts, answerer, decode_text};
    pub use tidegate_ai_agents::internal::{BuiltInModel, DOWNLOAD_BYTES, HUGGING_FACE, ModelSource, embedder_in, install_model};

    pub use crate::edge::Edge;
    pub use crate::features::openapi;
    pub use crate::planner::Planner;

    /// The documents that a configuration gives a tenant.
    pub fn library_of(checked: &crate::config::Checked, tenant: tidegate_model::TenantId) -> tidegate_ai::internal::Library {
        checked.knowledge.get(&tenant).map(|documents| tidegate_ai::internal::Library::new(documents)).unwrap_or_default()
    }

    /// Gives a replay the forms and tools that a configuration has for its AI agent's tenant.
    pub fn with_actions_of(setup: Setup, checked: &crate::config::Checked) -> Setup {
        let Some(tenant) = setup.tenant() else { return setup };
        let tools: Vec<_> = checked.tools.iter().filter(|(owner, _)| *owner == tenant).map(|(_, tool)| tool.clone()).collect();
        setup.with_actions(checked.forms.get(&tenant).cloned().unwrap_or_default(), &tools)
    }

    /// Every verdict on an AI draft in the directory of a stopped node, with its draft decrypted.
    pub fn read_verdicts(dir: &std::path::Path) -> anyhow::Result<Vec<serde_json::Value>> {
        use crate::data_dir;
        let keys = data_dir::all(dir).into_iter().filter_map(|cell| data_dir::keys::beside(&data_dir::of(dir, cell)).transpose());
        Verdicts::new(dir, keys.collect::<anyhow::Result<_>>()?).read_all()
    }

    /// Whether a node that runs or has failed to start got its cluster's data key too late, and so must be started again.
    pub fn must_restart(node: Result<&crate::server::Server, &crate::server::Error>) -> bool {
        crate::server::must_restart(node)
    }

    /// Where a backup goes, if its data directory is not known.
    pub fn backup_place(to: &std::path::Path, may_hold: bool) -> anyhow::Result<crate::backup::Place> {
        crate::backup::Place::anywhere(to, may_hold)
    }

    pub use crate::server::rehearsal::{Rehearsed, rehearse};
    pub use crate::server::stopped::StoppedNode;

    /// The shard of a cluster's data node.
    pub fn shard_of(checked: &crate::config::Checked) -> Option<tidegate_model::internal::ShardId> {
        checked.cluster.as_ref()?.shard
    }

    /// Has the first start on a data directory create a web inbox.
    pub fn request_first_inbox(dir: &std::path::Path, name: &str) -> std::io::Result<()> {
        crate::resources::request_first_inbox(dir, name)
    }

    /// Every listed node with its name and its shard, which an edge lacks.
    pub fn listed_nodes(cluster: &crate::config::Membership) -> Vec<(String, tidegate_model::NodeId, Option<u32>)> {
        cluster.layout.nodes.iter().map(|node| (node.name.clone(), node.id, node.shard.map(|shard| shard.0))).collect()
    }

    /// The names of a tenant's web inboxes, from the file and from the API.
    pub fn inbox_names(server: &crate::Server, tenant: tidegate_model::TenantId) -> Vec<String> {
        server.inbox_names(tenant)
    }

    /// Has `tap` hear the outputs of every entry. Configured traces take its place.
    pub fn with_tap(mut builder: crate::Builder, tap: std::sync::Arc<dyn tidegate_router::cell::PassageTap>) -> crate::Builder {
        builder.tap = Some(tap);
        builder
    }

    /// Stores an invitation for the first administrator in a data directory, and returns its code and expiry.
    pub fn invite_first_administrator(dir: &std::path::Path) -> anyhow::Result<(String, u64)> {
        crate::data_dir::secret::invite_first_administrator(dir)
    }
}
