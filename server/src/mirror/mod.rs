//! [`Mirror`] lets a node hold the sockets of other shards' tenants: it copies their inboxes, names and limits.
//!
//! One long poll follows each shard, at a node that answers with `source`. A tenant's settings are replaced and, short of its
//! deletion, never removed, so its sockets outlast a move or a shard that is down. `copies` says whom the node may serve, and
//! `routed` asks the shard for what cannot be copied.

mod copies;
mod messages;
mod routed;
mod source;

pub(crate) use copies::Copies;
pub(crate) use routed::{Local, Routed};
pub(crate) use source::{DataNode, Source};

use crate::channels::{Accounts, AccountsCopy, Sockets};
use crate::shards::{PublicName, Shards, State};
use copies::Placed;
use messages::{Changes, Holder, Position, Request, Settings, rank};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::{NameTable, NamesCopy};
use tidegate_feature::{Job, JobMonitor, JobRunner};
use tidegate_model::port::PortError;
use tidegate_model::wire::ServiceId;
use tidegate_model::{Millis, NodeId, ShardId, TenantId};
use tidegate_router::audit::Actor;
use tidegate_router::auth::AdminGrant;

/// How long a source keeps a poll waiting, and how long its answer may take in all.
const POLL_FOR: Duration = Duration::from_secs(5);
const POLL_WITHIN: Millis = Millis(8_000);
/// The pause after no node of a shard has answered.
const RETRY: Duration = Duration::from_millis(100);
/// How long a shard may take to check a token or to record a drain.
const ASK_WITHIN: Millis = Millis(2_000);

pub(crate) struct Mirror {
    shards: Arc<Shards>,
    copies: Arc<Copies>,
    sockets: Arc<Sockets>,
    names: Arc<NameTable>,
    routed: Arc<Routed>,
    /// Held while a tenant's settings change, because its old shard, its new one and this node's resources may all bring some.
    changing: Mutex<()>,
}

impl Mirror {
    /// From now on `sockets` serve the tenants of every shard.
    pub(crate) fn new(routed: Arc<Routed>, sockets: &Arc<Sockets>, names: Arc<NameTable>) -> Arc<Self> {
        let (shards, copies) = (Arc::clone(&routed.shards), Arc::clone(&routed.copies));
        let directory = shards.directory();
        let holder = move |name: &str| directory.is_sharded().then(|| directory.tenant_named(&PublicName::inbox(name))).flatten();
        sockets.inboxes().resolve_names_with(holder);
        sockets.place_with(Arc::new(Placed { copies: Arc::clone(&copies), inboxes: sockets.inboxes() }));
        Arc::new(Self { shards, copies, sockets: Arc::clone(sockets), names, routed, changing: Mutex::default() })
    }

    /// Follows every other shard, also those that a reload adds. Start it after the sockets.
    pub(crate) fn start(self: &Arc<Self>, jobs: &JobRunner) {
        jobs.start(Job::new("mirror", (Arc::clone(self), jobs.monitor().clone()), |(mirror, monitor)| mirror.run(monitor)));
    }

    async fn run(self: Arc<Self>, monitor: JobMonitor) {
        let mut directory = self.shards.changes();
        let followers = JobRunner::new(&monitor);
        let mut warned_of = BTreeSet::new();
        loop {
            for (_, entry) in self.shards.tenants().into_iter().filter(|(_, entry)| entry.state != State::Deleted) {
                if self.shards.shard(entry.shard).is_none() && warned_of.insert(entry.shard) {
                    let remedy = "its tenants cannot be served here; add the shard and its nodes to this node's file, and reload";
                    tracing::warn!(shard = entry.shard.0, "this node's configuration lacks a shard: {remedy}");
                }
            }
            for shard in self.shards.list().iter().map(|shard| shard.id).filter(|id| Some(*id) != self.shards.own()) {
                let job = Job::new("mirror-shard", (Arc::clone(&self), shard), |(mirror, shard)| mirror.follow_while_listed(shard));
                followers.start(job.instance(shard.0));
            }
            let copied: Vec<_> = self.copies.tenants.read().keys().copied().collect();
            for tenant in copied.into_iter().filter(|tenant| self.is_deleted(*tenant)) {
                let _changing = self.changing.lock();
                self.forget_copy(tenant);
                self.set_limits(tenant, &Settings::default());
                self.sockets.serve_copy(tenant, &AccountsCopy::default());
            }
            tokio::select! {
                Ok(()) = directory.changed() => {}
                () = followers.any_finished() => {}
            }
        }
    }

    async fn follow_while_listed(self: Arc<Self>, shard: ShardId) {
        let mut directory = self.shards.changes();
        let unlisted = async { while self.shards.shard(shard).is_some() && directory.changed().await.is_ok() {} };
        tokio::select! {
            () = unlisted => {}
            () = Arc::clone(&self).follow(shard) => {}
        }
    }

    /// Stays with one node for as long as it answers, because another one sends everything again.
    async fn follow(self: Arc<Self>, shard: ShardId) {
        let (mut position, mut last) = (Position::default(), None::<NodeId>);
        // What another process has yet to send again.
        let mut missing = BTreeSet::new();
        let hash = crate::cluster::entropy().unwrap_or_default();
        loop {
            let body = serde_json::to_vec(&Request::Changes(position)).unwrap_or_default();
            for node in last.take().into_iter().chain(self.shards.nodes_for(shard, TenantId::NONE, hash)) {
                let answer = self.shards.ask_node(node, ServiceId::Sockets, body.clone(), POLL_WITHIN).await;
                if let Some(changes) = answer.ok().and_then(|answer| serde_json::from_slice::<Changes>(&answer).ok()) {
                    if changes.position.process != position.process {
                        let copies = self.copies.tenants.read();
                        missing = copies.iter().filter(|(_, (from, _))| *from == shard).map(|(tenant, _)| *tenant).collect();
                    }
                    self.set_epoch(shard, changes.epoch, &missing);
                    for (tenant, _) in &changes.tenants {
                        missing.remove(tenant);
                    }
                    if changes.is_complete {
                        self.note_lost(shard, std::mem::take(&mut missing));
                    }
                    (position, last) = (changes.position, Some(node));
                    self.apply(shard, changes);
                    break;
                }
            }
            if last.is_none() {
                tokio::time::sleep(RETRY).await;
            }
        }
    }

    /// A new epoch from a new process means a restore, so the sockets of the `earlier` process's tenants know too much. The other
    /// shards adopt the epoch while they run, and their customers stay.
    fn set_epoch(&self, shard: ShardId, epoch: u64, earlier: &BTreeSet<TenantId>) {
        let before = self.copies.epochs.write().insert(shard, epoch);
        if before != Some(epoch) {
            for tenant in earlier {
                self.sockets.inboxes().note_restore(*tenant);
                self.routed.ports.recheck(*tenant);
            }
        }
    }

    /// New customers and desks are refused. Open sockets stay, because the tenant may only be on its way to another shard.
    fn note_lost(&self, shard: ShardId, mut tenants: BTreeSet<TenantId>) {
        let _changing = self.changing.lock();
        tenants.retain(|tenant| self.copies.get(*tenant).is_some_and(|(from, _)| from == shard));
        self.copies.lost.write().extend(tenants);
    }

    fn apply(&self, shard: ShardId, changes: Changes) {
        for (tenant, settings) in changes.tenants {
            let _changing = self.changing.lock();
            // The shard that a tenant has left may not know it yet.
            let is_outranked = self.copies.get(tenant).is_some_and(|(from, known)| from != shard && known.rank > settings.rank)
                || (self.holds(tenant) && rank(&self.shards.locate(tenant)) >= settings.rank);
            if !is_outranked && !self.is_deleted(tenant) {
                let settings = Arc::new(settings);
                self.copies.tenants.write().insert(tenant, (shard, Arc::clone(&settings)));
                self.copies.lost.write().remove(&tenant);
                NamesCopy::set(&self.names, tenant, Some(&settings.names));
                self.set_limits(tenant, &settings);
                self.routed.ports.set_lifecycle(tenant, settings.lifecycle.check());
                self.sockets.serve_copy(tenant, &settings.accounts);
            }
        }
        if changes.is_complete {
            self.copies.heard.write().insert(shard);
        }
        self.copies.applied.send_replace(());
    }

    /// Serves the accounts that this node's resources have for a tenant, and copies them. None while the tenant is elsewhere, and
    /// until the accounts of one that has arrived are loaded: its open sockets go on with the inboxes that they have. The caller
    /// holds `changing`.
    fn serve_own(&self, tenant: TenantId, accounts: &Accounts) -> Option<AccountsCopy> {
        let is_loaded = self.shards.is_local(tenant) && !(accounts.0.is_empty() && self.has_copied_inboxes(tenant));
        if !is_loaded && !self.is_deleted(tenant) {
            // The node's own limits have just been set for it too.
            self.copies.get(tenant).iter().for_each(|(_, settings)| self.set_limits(tenant, settings));
            return None;
        }
        self.forget_copy(tenant);
        self.sockets.serve(tenant, accounts);
        Some(self.sockets.copy(tenant, accounts))
    }

    /// Forgets the copy of a tenant that has arrived without inboxes. The resources may have nothing to say of it.
    fn settle(&self, tenant: TenantId) {
        let _changing = self.changing.lock();
        if self.holds(tenant) && !self.has_copied_inboxes(tenant) {
            self.forget_copy(tenant);
        }
    }

    fn forget_copy(&self, tenant: TenantId) {
        let forgotten = self.copies.tenants.write().remove(&tenant);
        if forgotten.is_some() {
            self.copies.lost.write().remove(&tenant);
            NamesCopy::set(&self.names, tenant, None);
            self.routed.ports.set_lifecycle(tenant, if self.is_deleted(tenant) { Err(PortError::Deleted) } else { Ok(()) });
        }
    }

    fn set_limits(&self, tenant: TenantId, settings: &Settings) {
        self.routed.admission.set_share(tenant, settings.admission.0, &settings.admission.1);
        self.sockets.handle().iter().for_each(|handle| handle.set_session_rate(tenant, settings.sessions_per_second));
    }

    fn has_copied_inboxes(&self, tenant: TenantId) -> bool {
        self.copies.get(tenant).is_some_and(|(_, settings)| !settings.accounts.inboxes.is_empty())
    }

    /// The directory alone is not enough: it puts a tenant that it does not know yet into shard 1.
    fn holds(&self, tenant: TenantId) -> bool {
        self.routed.local(tenant).is_some_and(|local| local.cells.of(tenant).has_tenant(tenant))
    }

    fn is_deleted(&self, tenant: TenantId) -> bool {
        self.shards.locate(tenant).state == State::Deleted
    }

    /// The holder of a token that was made over the API, for an edge. None if no shard answers.
    pub(crate) async fn holder(&self, token: &str) -> Option<Option<AdminGrant>> {
        let holder: Option<Holder> = self.ask_any(&Request::Holder { token: token.to_owned() }).await?;
        Some(holder.and_then(|Holder { name, role, tenant, id }| {
            Some(AdminGrant { tenant, token: id, ..AdminGrant::of_node(name, role.parse().ok()?) })
        }))
    }

    /// Has a data node's audit log record this edge's drain, and says whether one has.
    pub(crate) async fn record_drain(&self, actor: Actor) -> bool {
        self.ask_any(&Request::Drain(actor)).await == Some(true)
    }

    async fn ask_any<T: DeserializeOwned>(&self, request: &Request) -> Option<T> {
        for shard in self.shards.list() {
            if let Some(answer) = messages::ask(&self.shards, shard.id, request, ASK_WITHIN).await {
                return Some(answer);
            }
        }
        None
    }
}
