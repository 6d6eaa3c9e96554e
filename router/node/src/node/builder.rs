//! [`NodeBuilder`]: what a node starts with, and the ways to start one that is not part of a cluster.

use super::{NodeError, NodeHandle, TenantConfig, start_with};
use crate::actors::{LiveConfig, OutboxKey, PushChannel, Withhold};
use crate::traces::TracesConfig;
use crate::webhook::WebhooksConfig;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_cell::cell::MemoryLog;
use tidegate_cell::internal::CellBuilder;
use tidegate_journal::Disk;
use tidegate_model::TenantId;
use tidegate_store::events::EventsConfig;
use tidegate_store::keys::Keys;

/// What one of a node's cells starts with. The released [`NodeConfig`](super::NodeConfig) documents the fields that it shares.
#[must_use]
pub struct NodeBuilder {
    pub(crate) name: String,
    pub(crate) cell: CellBuilder,
    pub(crate) live: LiveConfig,
    pub(crate) tenants: Vec<TenantConfig>,
    pub(crate) push: Vec<(OutboxKey, Arc<dyn PushChannel>)>,
    pub(crate) policy_texts: Option<PathBuf>,
    pub(crate) events: Option<EventsConfig>,
    pub(crate) webhooks: Option<WebhooksConfig>,
    pub(crate) traces: Option<TracesConfig>,
    pub(crate) keys: Option<Keys>,
    pub(crate) withhold: Option<Withhold>,
    pub(crate) event_jumps: Option<super::event_ids::EventJumps>,
}

impl NodeBuilder {
    /// A node with these tenants, and without events, webhooks, traces or keys.
    pub fn new(name: String, cell: CellBuilder, tenants: Vec<TenantConfig>) -> Self {
        let (live, push, withhold) = (LiveConfig::default(), Vec::new(), None);
        Self {
            name,
            cell,
            live,
            tenants,
            push,
            policy_texts: None,
            events: None,
            webhooks: None,
            traces: None,
            keys: None,
            withhold,
            event_jumps: None,
        }
    }

    /// Changes the cell's configuration.
    pub fn map_cell(self, change: impl FnOnce(CellBuilder) -> CellBuilder) -> Self {
        Self { cell: change(self.cell), ..self }
    }

    /// The node's name in status and metrics.
    pub fn with_name(self, name: String) -> Self {
        Self { name, ..self }
    }

    /// The actors' settings.
    pub fn with_live(self, live: LiveConfig) -> Self {
        Self { live, ..self }
    }

    /// The directory that keeps the texts of policies.
    pub fn with_policy_texts(self, directory: PathBuf) -> Self {
        Self { policy_texts: Some(directory), ..self }
    }

    /// Platform events, and the webhooks that deliver them.
    pub fn with_events(self, events: EventsConfig, webhooks: WebhooksConfig) -> Self {
        Self { events: Some(events), webhooks: Some(webhooks), ..self }
    }

    /// Where traces are sent, if anywhere.
    pub fn with_traces(self, traces: Option<TracesConfig>) -> Self {
        Self { traces, ..self }
    }

    /// The keys that encrypt messages, if any.
    pub fn with_keys(self, keys: Option<Keys>) -> Self {
        Self { keys, ..self }
    }

    /// Holds back a tenant's webhooks and replies while `withhold` is true for it, from the node's first moment.
    pub fn with_withholding(self, withhold: impl Fn(TenantId) -> bool + Send + Sync + 'static) -> Self {
        Self { withhold: Some(Arc::new(withhold)), ..self }
    }

    /// Makes event ids jump at the restores that `list` gives. `cell` is this one, numbered over all shards.
    pub fn with_event_jumps(
        self,
        cell: tidegate_model::CellId,
        list: impl Fn() -> Vec<super::event_ids::EventJump> + Send + Sync + 'static,
    ) -> Self {
        Self { event_jumps: Some((cell, Arc::new(list))), ..self }
    }

    /// The cell's configuration.
    pub fn cell(&self) -> &CellBuilder {
        &self.cell
    }

    /// The configured tenants.
    pub fn tenants(&self) -> &[TenantConfig] {
        &self.tenants
    }

    /// Whether the node keeps platform events.
    pub fn has_events(&self) -> bool {
        self.events.is_some()
    }

    /// See [`Node::start`](super::Node::start).
    pub async fn start<D>(self, disk: D, runtime: &tokio::runtime::Handle) -> Result<NodeHandle, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        start_with(self, runtime, None, Box::new(move |cell, sink| cell.start(disk, sink))).await
    }

    pub(crate) async fn start_in_memory(self, log: MemoryLog, runtime: &tokio::runtime::Handle) -> Result<NodeHandle, NodeError> {
        start_with(self, runtime, None, Box::new(move |cell, sink| cell.start_in_memory(log, sink))).await
    }
}
