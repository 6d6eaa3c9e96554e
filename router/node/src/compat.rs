//! The released way to configure and start a node. [`NodeConfig`] cannot gain a field, so it only converts to a [`NodeBuilder`].

use crate::actors::{LiveConfig, OutboxKey, PushChannel};
use crate::node::builder::NodeBuilder;
use crate::node::{Cells, NodeError, NodeHandle, TenantConfig};
use crate::traces::TracesConfig;
use crate::webhook::WebhooksConfig;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_cell::cell::{CellConfig, MemoryLog};
use tidegate_cluster::{ClusterConfig, Transport};
use tidegate_journal::Disk;
use tidegate_store::events::EventsConfig;
use tidegate_store::keys::Keys;

/// What a node is told at its start.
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

impl From<NodeConfig> for NodeBuilder {
    fn from(config: NodeConfig) -> Self {
        let NodeConfig { name, cell, live, tenants, push, policy_texts, events, webhooks, traces, keys } = config;
        Self {
            name,
            cell: cell.into(),
            live,
            tenants,
            push,
            policy_texts,
            events,
            webhooks,
            traces,
            keys,
            withhold: None,
            event_jumps: None,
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
        NodeBuilder::from(config).start(disk, runtime).await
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
        NodeBuilder::from(config).start_in_memory(log, runtime).await
    }

    /// Starts a node that is one of several: every one of them takes people's inputs, and one decides at a time. Returns once the node
    /// has joined, whether somebody leads yet or not ([`NodeHandle::is_ready`]); the very first start of a cluster waits for all of its
    /// nodes.
    ///
    /// # Errors
    /// [`NodeError`], by cause.
    pub async fn join<D>(
        config: NodeConfig,
        cluster: ClusterConfig,
        transport: Arc<dyn Transport>,
        disk: D,
        runtime: &tokio::runtime::Handle,
    ) -> Result<NodeHandle, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        Ok(Self::join_cells(vec![(config, disk)], cluster, transport, runtime).await?.first().clone())
    }

    /// As [`Self::join`], with several cells: cell 1 first, each with its tenants and a disk of its own for its snapshots. The log of all lies
    /// on the first one's. Every node of a cluster has as many.
    ///
    /// # Errors
    /// [`NodeError`], by cause; no cell runs then.
    pub async fn join_cells<D>(
        cells: Vec<(NodeConfig, D)>,
        cluster: ClusterConfig,
        transport: Arc<dyn Transport>,
        runtime: &tokio::runtime::Handle,
    ) -> Result<Cells, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        let cells = cells.into_iter().map(|(config, disk)| (config.into(), disk)).collect();
        NodeBuilder::join_cells(cells, cluster, transport, runtime).await
    }
}
