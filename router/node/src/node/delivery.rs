//! Who delivers webhooks: a node alone from its start to its end, of several the one that leads, for as long as it does.
//!
//! With each reign everything is read anew of what the nodes have in common, so that nothing is believed that was true before another
//! node delivered. Whoever leads no more ends his attempts; what he had not noted down comes again from the next one, under the same
//! numbers. It refuses to know what a subscription is.

use super::{News, NodeHandle, WeakNode};
use crate::webhook::{EventSource, replace_tenant};
use crate::webhook::{Files, HookError, Signal, Webhooks, WebhooksConfig};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::cell::chain;
use tidegate_cluster::{Reign, arrivals, hooks_of, was_only_in_first_shard};
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_store::events::{Body, Cursor, Event, EventNo, Names, Page, ReadEventsError, cloud_event};
use tokio::time::{Instant, timeout};

/// Between two attempts at beginning.
const AGAIN: Duration = Duration::from_millis(20);
/// How often it is looked whether the node is still there.
const LOOK: Duration = Duration::from_secs(2);
/// How often an operator is told that nothing is delivered.
const TELL_EVERY: Duration = Duration::from_secs(5);

impl NodeHandle {
    /// The node's webhooks, while it delivers them: of a cluster's nodes the one that leads does.
    pub fn webhooks(&self) -> Option<Webhooks> {
        self.inner.webhooks.load().as_deref().cloned()
    }

    /// Whether webhooks are delivered by this node, or would be if it led.
    pub fn has_webhooks(&self) -> bool {
        self.inner.has_webhooks
    }

    /// Delivers from now on, alone.
    pub(super) async fn deliver(&self, config: WebhooksConfig) -> Result<(), HookError> {
        let files = Files::open(&config.directory, self.inner.runtime.clone())?;
        let webhooks = Webhooks::start(config, Arc::new(files), self.downgrade(), self.inner.runtime.clone()).await?;
        self.inner.webhooks.store(Some(Arc::new(webhooks)));
        Ok(())
    }

    /// Delivers from now on, as the leader of a reign.
    async fn deliver_in(&self, reign: Reign, config: &WebhooksConfig) -> Result<(), HookError> {
        let Some(cluster) = self.cluster() else { return Ok(()) };
        let runtime = self.inner.runtime.clone();
        let webhooks = Webhooks::start(config.clone(), cluster.hooks(reign), self.downgrade(), runtime).await?;
        self.inner.webhooks.store(Some(Arc::new(webhooks)));
        Ok(())
    }

    /// Starts the subscriptions of tenants that have come from another shard since `loaded`, and ends those of tenants that have left.
    async fn follow_arrivals(&self, reign: Reign, loaded: &mut BTreeMap<TenantId, Option<u32>>) {
        let Some((cluster, webhooks)) = self.cluster().zip(self.webhooks()) else { return };
        for (tenant, arrival) in arrivals(cluster) {
            if loaded.get(&tenant) == Some(&arrival) {
                continue;
            }
            let Ok(kept) = hooks_of(cluster, reign, tenant).await else { continue };
            if let Err(error) = replace_tenant(&webhooks, tenant, kept).await {
                tracing::error!(%tenant, error = chain(&error), "the webhooks of a tenant from another shard cannot be started");
            }
            loaded.insert(tenant, arrival);
        }
    }

    /// Ends every attempt, and saves how far they have come.
    pub(super) async fn end_delivery(&self) {
        if let Some(webhooks) = self.webhooks() {
            webhooks.stop().await;
        }
    }
}

impl EventSource for WeakNode {
    fn range(&self, tenant: TenantId) -> Option<(EventNo, EventNo)> {
        self.upgrade().and_then(|node| node.oldest_event(tenant).zip(node.newest_event(tenant)))
    }

    fn entry_of(&self, tenant: TenantId, id: EventNo) -> EventNo {
        self.upgrade().map_or(id, |node| node.event_ids(tenant).number(id))
    }

    fn signal(&self, tenant: TenantId) -> Option<Box<dyn Signal>> {
        Some(Box::new(self.upgrade()?.news(tenant)?))
    }

    fn page(&self, cursor: Cursor, tenant: TenantId) -> BoxFuture<Option<Result<(Cursor, Page), ReadEventsError>>> {
        let node = self.upgrade();
        Box::pin(async move { Some(node?.event_page(cursor, tenant).await) })
    }

    fn names(&self, tenant: TenantId, mut known: Arc<Names>) -> BoxFuture<(Arc<Names>, Option<bool>)> {
        let node = self.upgrade();
        Box::pin(async move {
            let Some(node) = node else { return (known, None) };
            let is_learnt = node.learn_names(tenant, Arc::make_mut(&mut known)).await;
            (known, Some(is_learnt))
        })
    }

    fn render(&self, event: Event, names: Arc<Names>, with_body: bool) -> BoxFuture<String> {
        let node = self.upgrade();
        Box::pin(async move {
            let Some(node) = node else { return cloud_event(&event, &names, &Body::Withheld).to_string() };
            let body = if with_body { node.event_body(&event).await } else { Body::Withheld };
            node.render_event(&event, &names, &body, true).await.to_string()
        })
    }

    fn may_send(&self) -> bool {
        self.upgrade().is_none_or(|node| node.cluster().is_none() || node.cell().may_emit())
    }

    fn is_withheld(&self, tenant: TenantId) -> bool {
        self.upgrade().is_none_or(|node| node.live().is_withheld(tenant) || node.is_exported(tenant))
    }

    fn is_of_first_shard(&self, event: &Event) -> Option<bool> {
        Some(self.upgrade()?.cluster().is_none_or(|cluster| was_only_in_first_shard(cluster, event.tenant, event.no.parted().0)))
    }
}

impl Signal for News {
    fn take(&mut self) -> bool {
        Self::take(self)
    }

    fn changed(&mut self) -> futures_util::future::BoxFuture<'_, bool> {
        Box::pin(Self::changed(self))
    }
}

/// Delivers whenever this node leads, until it ends.
pub(super) async fn follow(node: WeakNode, config: WebhooksConfig) {
    let (mut reign, mut delivers, mut told): (Option<Reign>, Option<Reign>, Option<Instant>) = (None, None, None);
    let mut loaded = BTreeMap::new();
    loop {
        let Some(cluster) = node.upgrade().and_then(|node| node.cluster().cloned()) else { return };
        let mut redrawn = cluster.atlas().watch();
        let is_done = reign == delivers && (reign.is_none() || loaded == arrivals(&cluster));
        tokio::select! {
            _either = timeout(if is_done { LOOK } else { AGAIN }, cluster.reign_after(reign)) => {}
            Ok(()) = redrawn.changed() => {}
        }
        let Some(node) = node.upgrade().filter(|node| !cluster.has_ended() && !node.is_draining()) else { return };
        reign = cluster.reign();
        if reign == delivers {
            if let Some(reign) = reign {
                node.follow_arrivals(reign, &mut loaded).await;
            }
            continue;
        }
        if delivers.take().is_some() {
            node.end_delivery().await;
            node.inner.webhooks.store(None);
        }
        let Some(reign) = reign else { continue };
        loaded = arrivals(&cluster);
        match node.deliver_in(reign, &config).await {
            Ok(()) => delivers = Some(reign),
            // The lead may have gone, or a majority: both are looked for again.
            Err(HookError::NoMajority) => {}
            Err(error) if told.is_none_or(|at| at.elapsed() > TELL_EVERY) => {
                told = Some(Instant::now());
                tracing::error!(error = chain(&error), "this node is the leader but could not start webhook delivery; will retry");
            }
            Err(_) => {}
        }
        if node.is_draining() {
            // The drain may have looked before there was anything to end.
            node.end_delivery().await;
        }
    }
}
