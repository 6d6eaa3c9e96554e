//! [`NodeConfig`], which a node starts with, and the ways to start a [`Node`] that is not part of a cluster.

use super::{NodeError, NodeHandle, TenantConfig, start_with};
use crate::actors::{LiveConfig, OutboxKey, PushChannel};
use crate::traces::TracesConfig;
use crate::webhook::WebhooksConfig;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_cell::cell::{Cell, CellConfig, MemoryLog};
use tidegate_journal::Disk;
use tidegate_store::events::EventsConfig;
use tidegate_store::keys::Keys;

/// What a node is told at its start.
// The manual shows a literal of this type, so a new setting goes into `cell` or `live`.
pub struct NodeConfig {
    /// The node's name in status and metrics.
    pub name: String,
    /// The cell. Its list of tenants is filled from `tenants`.
    pub cell: CellConfig,
    /// The live halves.
    pub live: LiveConfig,
    /// Tenants.
    pub tenants: Vec<TenantConfig>,
    /// Ways out of push accounts; more can be registered later.
    pub push: Vec<(OutboxKey, Arc<dyn PushChannel>)>,
    /// Where the texts of activated policies are kept, by hash; in memory only without it.
    pub policy_texts: Option<PathBuf>,
    /// Platform events: their stream and webhooks. Without it there are none.
    pub events: Option<EventsConfig>,
    /// Webhooks out; they need events.
    pub webhooks: Option<WebhooksConfig>,
    /// Traces of contacts, sent to a collector. Without it there are none.
    pub traces: Option<TracesConfig>,
    /// Keys under which everything that people say is stored; without them it lies there as it was said. A node among others needs such as
    /// were opened by [`Keys::open_shared`], one alone by [`Keys::open`].
    pub keys: Option<Keys>,
}

impl NodeConfig {
    /// A node with these tenants, and without events, webhooks, traces or keys.
    #[must_use]
    pub fn new(name: String, cell: CellConfig, tenants: Vec<TenantConfig>) -> Self {
        Self {
            name,
            cell,
            live: LiveConfig::default(),
            tenants,
            push: Vec::new(),
            policy_texts: None,
            events: None,
            webhooks: None,
            traces: None,
            keys: None,
        }
    }
}

/// Starts nodes.
#[derive(Debug, Clone, Copy)]
pub struct Node;

impl Node {
    /// Starts a node on a disk and bootstraps its tenants; returns once it serves.
    ///
    /// # Errors
    /// [`NodeError`], by cause. A node that did not start leaves no thread and no actor behind.
    pub async fn start<D>(config: NodeConfig, disk: D, runtime: &tokio::runtime::Handle) -> Result<NodeHandle, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        start_with(config, runtime, None, Box::new(move |cell, sink| Cell::start(cell, disk, sink))).await
    }

    /// Starts a node without a disk: what is acknowledged is in this process and nowhere else.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub async fn start_in_memory(
        config: NodeConfig,
        log: MemoryLog,
        runtime: &tokio::runtime::Handle,
    ) -> Result<NodeHandle, NodeError> {
        start_with(config, runtime, None, Box::new(move |cell, sink| Cell::start_in_memory(cell, log, sink))).await
    }
}
