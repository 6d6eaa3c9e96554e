//! What agents' desks show to choose from, by the policy that is active.
//!
//! The lists stand in the `[desk]` table of the policy's text, which this node keeps by hash; without the text (it was
//! activated elsewhere, or its file is gone) the defaults are shown. Queues and the agent's name come from the machine: one
//! short question a desk, and one longer a policy. Read again when the hash has changed, by one desk for all of its tenant.

use super::NodeHandle;
use crate::statistics::MailTargets;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_core::{Tenant, policy};
use tidegate_model::ids::{SeatId, TenantId};
use tidegate_model::policy::Desk;
use tidegate_model::port::{BoxFuture, Catalogue, CatalogueQueue};
use tidegate_model::time::Timestamp;
use tokio::time::{Duration, Instant};

/// How often a busy cell is asked again.
const ASKED_AGAIN_MAX: u32 = 100;
/// When a missing text is looked for again.
const TEXT_AGAIN: Duration = Duration::from_secs(5);

/// What is the same for all desks of a tenant.
pub struct Shared {
    hash: Option<[u8; 32]>,
    read_at: Instant,
    pub(super) desk: Arc<Desk>,
    /// The rules on attributes; `None` without the text.
    pub routes: Option<Vec<policy::Route>>,
    /// The settings that concern e-mail.
    pub mail: tidegate_core::policy::DeskMail,
    queues: Arc<[CatalogueQueue]>,
    orders: Arc<[String]>,
}

/// The newest of each tenant.
#[derive(Default)]
pub(super) struct Catalogues {
    by_tenant: tokio::sync::Mutex<HashMap<TenantId, Arc<Shared>>>,
}

impl NodeHandle {
    /// What a seat's desk shows; nothing when the roster has no such seat or the node goes down.
    pub async fn catalogue(&self, tenant: TenantId, seat: SeatId) -> Option<Catalogue> {
        let question = move |machine: &Tenant| (machine.agent_name(seat).map(str::to_owned), machine.policy_hash());
        let (agent, hash) = self.ask(tenant, question).await?;
        let agent = agent?;
        let shared = self.cached_catalogue(tenant, hash).await?;
        Some(Catalogue {
            agent,
            desk: Arc::clone(&shared.desk),
            queues: Arc::clone(&shared.queues),
            orders: Arc::clone(&shared.orders),
        })
    }

    /// What the active policy's text says beyond the compiled policy.
    pub async fn policy_extras(&self, tenant: TenantId) -> Option<Arc<Shared>> {
        self.cached_catalogue(tenant, self.ask(tenant, Tenant::policy_hash).await?).await
    }

    async fn cached_catalogue(&self, tenant: TenantId, hash: Option<[u8; 32]>) -> Option<Arc<Shared>> {
        // Held while it is read: many desks that hear of a new policy wait for one reading.
        let mut by_tenant = self.inner.catalogues.by_tenant.lock().await;
        let is_stale =
            |shared: &Arc<Shared>| shared.hash != hash || (shared.routes.is_none() && shared.read_at.elapsed() > TEXT_AGAIN);
        if by_tenant.get(&tenant).is_none_or(is_stale) {
            by_tenant.insert(tenant, Arc::new(self.read_catalogue(tenant, hash).await?));
        }
        by_tenant.get(&tenant).cloned()
    }

    /// Counts contacts and wrap-ups from now on, against the targets of the policies that are active.
    pub(super) fn count_contacts(&self) {
        let node = self.downgrade();
        let desk_of = move |tenant| -> BoxFuture<_> {
            let node = node.clone();
            Box::pin(async move {
                let node = node.upgrade()?;
                let shared = node.read_catalogue(tenant, node.ask(tenant, Tenant::policy_hash).await?).await?;
                let accounts = node.ask(tenant, tidegate_core::tenant::mail_accounts).await?;
                let tickets = node.ask(tenant, |machine| machine.orders().iter().map(|order| order.conversation).collect()).await?;
                Some((shared.desk, MailTargets { within: shared.mail.targets, accounts }, tickets))
            })
        };
        let node = self.downgrade();
        let log_time = move || node.upgrade().map_or(Timestamp(0), |node| node.cell().log_time());
        self.live().tallies().start(self.cell().status().tenants, Box::new(desk_of), Box::new(log_time));
    }

    /// The `[desk]` table of the policy that is active.
    pub async fn desk(&self, tenant: TenantId) -> Option<Arc<Desk>> {
        let hash = self.ask(tenant, Tenant::policy_hash).await?;
        self.read_catalogue(tenant, hash).await.map(|shared| shared.desk)
    }

    async fn read_catalogue(&self, tenant: TenantId, hash: Option<[u8; 32]>) -> Option<Shared> {
        let queue = |queue: &tidegate_model::policy::Queue| CatalogueQueue {
            name: queue.name.clone(),
            offer_timeout: queue.offer_timeout,
            wrap_up: queue.wrap_up,
        };
        let question = move |machine: &Tenant| -> (Arc<[CatalogueQueue]>, Arc<[String]>) {
            let policy = || machine.policy().into_iter();
            let orders = policy().flat_map(|policy| policy.orders.iter().map(|order| order.name.clone()));
            (policy().flat_map(|policy| policy.queues.iter().map(queue)).collect(), orders.collect())
        };
        let (queues, orders) = self.ask(tenant, question).await?;
        let text = match hash {
            Some(hash) => self.policy_text(hash).await,
            None => None,
        };
        let routes = text.as_deref().map(policy::routes);
        let mail = text.as_deref().map(tidegate_core::policy::desk_mail).unwrap_or_default();
        let whole = text.and_then(|text| tidegate_core::policy::parse_with_desk("policy", &text).ok());
        Some(Shared {
            hash,
            read_at: Instant::now(),
            routes,
            mail,
            desk: Arc::new(whole.map_or_else(Desk::default, |(_, desk)| desk)),
            queues,
            orders,
        })
    }

    pub(super) async fn ask<R: Send + 'static>(
        &self,
        tenant: TenantId,
        question: impl Fn(&Tenant) -> R + Clone + Send + 'static,
    ) -> Option<R> {
        let mut tries = 0..ASKED_AGAIN_MAX;
        crate::retry::while_busy(|| tries.next().map(|_| self.query(tenant, question.clone()))).await
    }
}
