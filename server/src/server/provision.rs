//! Creates the tenants of the configuration file that this node's shard lacks.
//!
//! With one shard, cells create their tenants as they start, and a reload adds the new ones. With several, a tenant is first entered
//! in the directory, which refuses an id that another shard has. So no edit of the file can create a tenant twice.

use crate::config::Checked;
use crate::shards::{Change, ChangeError, Directory, Shards, State};
use anyhow::Context;
use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::IntoResponse;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai_agents::AiConfig;
use tidegate_http::Problem;
use tidegate_model::{CellId, Millis, ShardId, TenantId};
use tidegate_router::node::{Cells, NodeHandle, TenantConfig};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// The pause between two passes while something is left to do, and while nothing is.
const PAUSE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
/// How long a pass may fail before the log says so. Shards do not start at the same moment.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// A tenant of the file, and the cell that it is created in.
type Declared = (TenantConfig, CellId);

pub(super) struct Provisioner {
    cells: Cells,
    shards: Option<Arc<Shards>>,
    declared: Mutex<Arc<[Declared]>>,
    /// The file's tenants that this shard is known to have, with their policies.
    present: watch::Sender<BTreeSet<TenantId>>,
    /// True until it has them all, or has waited [`WARN_AFTER`] for them. Never with one shard.
    is_starting: watch::Sender<bool>,
}

/// The AI agents that this node runs.
pub(super) fn local_ai(mut all: Vec<AiConfig>, directory: Option<&Directory>) -> Vec<AiConfig> {
    all.retain(|ai| directory.is_none_or(|directory| directory.is_local(ai.tenant)));
    all
}

/// The file's tenants that a cell creates when it starts.
pub(crate) fn seeds(checked: &Checked, cell: CellId) -> Vec<TenantConfig> {
    let is_alone = checked.cluster.as_ref().is_none_or(|cluster| !cluster.layout.has_several_shards());
    checked.tenants.iter().filter(|tenant| is_alone && checked.homes.get(&tenant.id) == Some(&cell)).cloned().collect()
}

/// A cell's part of `prefault_mib`: its share of the tenants that the file gives to this shard.
pub(super) fn prefault_bytes(checked: &Checked, cell: CellId) -> u64 {
    let is_own = |tenant: &TenantId| {
        checked.cluster.as_ref().is_none_or(|own| own.layout.tenants.get(tenant).map(|at| at.shard) == own.shard)
    };
    let homes: Vec<CellId> = checked.homes.iter().filter(|(tenant, _)| is_own(tenant)).map(|(_, home)| *home).collect();
    checked.prefault_bytes * homes.iter().filter(|home| **home == cell).count() as u64 / homes.len().max(1) as u64
}

impl Provisioner {
    pub(super) fn new(cells: &Cells, shards: Option<Arc<Shards>>) -> Arc<Self> {
        let is_starting = watch::Sender::new(shards.as_ref().is_some_and(|shards| shards.layout().has_several_shards()));
        Arc::new(Self { cells: cells.clone(), shards, declared: Mutex::default(), present: watch::Sender::default(), is_starting })
    }

    /// While the file's tenants are being created, the node is not ready, and does not call them unknown or unconfigured. Other
    /// shards pass requests on to it all the same.
    pub(super) fn hold_at_start(&self, routes: Router) -> Router {
        let is_starting = self.is_starting.subscribe();
        if !*is_starting.borrow() {
            return routes;
        }
        routes.layer(from_fn(move |request: Request, next: Next| {
            let is_starting = *is_starting.borrow();
            let is_probe = request.uri().path() == "/readyz";
            async move {
                let response = next.run(request).await;
                let is_early = match response.status() {
                    StatusCode::NOT_FOUND | StatusCode::CONFLICT => is_starting,
                    status => is_starting && is_probe && status.is_success(),
                };
                let busy = || Problem::of("busy", "the node is creating its tenants").after(Millis(250)).into_response();
                if is_early { busy() } else { response }
            }
        }))
    }

    fn has_all(&self, shards: &Shards) -> bool {
        let is_due = |tenant: &TenantId| {
            shards.is_local(*tenant) && shards.locate(*tenant).move_number == 0 && !self.cells.is_deleted(*tenant)
        };
        shards.layout().tenants.keys().copied().filter(is_due).all(|tenant| self.present.borrow().contains(&tenant))
    }

    /// Takes a file's tenants, without creating any.
    pub(super) fn follow(&self, checked: &Checked) {
        *self.declared.lock() = checked.tenants.iter().map(|tenant| (tenant.clone(), checked.homes[&tenant.id])).collect();
    }

    /// Takes a file that was read again, creates its new tenants and counts them.
    pub(super) async fn declare(&self, checked: &Checked) -> anyhow::Result<usize> {
        self.follow(checked);
        let (declared, mut created) = (Arc::clone(&self.declared.lock()), 0);
        let has = |id: TenantId| self.cells.of(id).has_tenant(id) || self.cells.is_deleted(id);
        for tenant in declared.iter().filter(|(tenant, _)| !has(tenant.id)) {
            let is_new = self.provide(tenant).await;
            created += usize::from(is_new.with_context(|| format!("tenant {} was not created; reload again", tenant.0.id.0))?);
        }
        Ok(created)
    }

    /// Changes when one of the file's tenants has been created in this shard, has moved here or has left.
    pub(super) fn present(&self) -> watch::Receiver<BTreeSet<TenantId>> {
        self.present.subscribe()
    }

    /// Keeps the directory and this shard in step with the file, until it is dropped.
    pub(super) async fn run(self: Arc<Self>) {
        let Some(shards) = &self.shards else { return };
        let (mut changes, mut failing_since, mut reported) = (shards.changes(), None, BTreeSet::new());
        while !shards.is_sharded() && changes.changed().await.is_ok() {}
        let mut missing = BTreeMap::new();
        let mut ready_since = None;
        loop {
            self.warn_of_missing(shards, &mut missing);
            let failures = if self.cells.is_ready() { Some(self.pass(shards).await) } else { None };
            if failures.is_some() && *self.is_starting.borrow() {
                let has_waited = ready_since.get_or_insert_with(Instant::now).elapsed() > WARN_AFTER;
                self.is_starting.send_replace(!has_waited && !self.has_all(shards));
            }
            if failures.as_ref().is_some_and(Vec::is_empty) && !*self.is_starting.borrow() {
                (failing_since, reported) = (None, BTreeSet::new());
                let _either = timeout(PAUSE.1, changes.changed()).await;
                continue;
            }
            let is_lasting = failures.is_some() && failing_since.get_or_insert_with(Instant::now).elapsed() > WARN_AFTER;
            for failure in failures.into_iter().flatten().filter(|failure| is_lasting && reported.insert(failure.clone())) {
                tracing::warn!("{failure}; will retry");
            }
            sleep(if is_lasting { PAUSE.1 } else { PAUSE.0 }).await;
        }
    }

    /// Names the tenants that the directory gives to this shard and that it has lacked for a while, each once. `since` has none for
    /// one that was named.
    fn warn_of_missing(&self, shards: &Shards, since: &mut BTreeMap<TenantId, Option<Instant>>) {
        if !self.cells.is_ready() {
            return;
        }
        let lacks = |tenant: TenantId| !self.cells.of(tenant).has_tenant(tenant) && !self.cells.is_deleted(tenant);
        let own =
            shards.tenants().into_iter().filter(|(_, entry)| Some(entry.shard) == shards.own() && entry.state == State::Active);
        let missing = own.map(|(tenant, _)| tenant).filter(|tenant| lacks(*tenant));
        *since = missing.map(|tenant| (tenant, since.get(&tenant).copied().unwrap_or(Some(Instant::now())))).collect();
        for (tenant, since) in since {
            if since.take_if(|since| since.elapsed() > WARN_AFTER).is_some() {
                tracing::warn!(
                    "tenant {} belongs to this shard, which has no data of it: the data is lost or older than the tenant, or its \
                     creation was interrupted. Bring it back with `tidegate restore --tenant`, or delete it. One that has never moved between \
                     shards can be created again",
                    tenant.0
                );
            }
        }
    }

    /// Returns what has failed.
    async fn pass(&self, shards: &Shards) -> Vec<String> {
        let (declared, layout, mut failures) = (Arc::clone(&self.declared.lock()), shards.layout(), Vec::new());
        let mut note = |tenant: TenantId, done: anyhow::Result<()>| {
            failures.extend(done.err().map(|error| format!("tenant {}: {error:#}", tenant.0)));
        };
        // Only the leader enters tenants that exist, so that the others do not repeat its writes.
        let leads = shards.is_sharded() && self.cells.first().cluster().is_some_and(|cluster| cluster.leads());
        if leads && shards.own() == Some(ShardId::FIRST) {
            let residents: Vec<TenantId> = self.cells.all().iter().flat_map(NodeHandle::residents).collect();
            for tenant in residents.into_iter().filter(|tenant| shards.find(*tenant).is_none() && !self.cells.is_deleted(*tenant)) {
                note(tenant, enter(shards, tenant, Change::Create { shard: ShardId::FIRST, region: None }).await);
            }
        }
        let mut present = self.present.borrow().clone();
        present.retain(|tenant| shards.is_local(*tenant) && layout.tenants.contains_key(tenant));
        for tenant in declared.iter().filter(|(tenant, _)| shards.is_local(tenant.id) && !self.cells.is_deleted(tenant.id)) {
            let id = tenant.0.id;
            if !present.contains(&id) {
                if leads && !self.has_policy(id).await {
                    note(id, self.provide(tenant).await.map(drop));
                }
                present.extend(self.has_policy(id).await.then_some(id));
            }
            let wanted = layout.tenants.get(&id).and_then(|placed| placed.region.clone());
            let lacks = shards.find(id).is_some_and(|entry| entry.state == State::Active && entry.region != wanted);
            if let Some(region) = wanted.filter(|_| leads && lacks) {
                let pinned = enter(shards, id, Change::Pin { region }).await;
                note(id, pinned.context("it cannot be given the file's region"));
            }
        }
        self.present.send_if_modified(|known| std::mem::replace(known, present) != *known);
        failures
    }

    async fn has_policy(&self, tenant: TenantId) -> bool {
        let node = self.cells.of(tenant);
        node.has_tenant(tenant) && matches!(node.policy_hash(tenant).await, Ok(Some(_)))
    }

    /// Creates a tenant if it belongs here, or finishes its creation. True if it is new.
    async fn provide(&self, (tenant, home): &Declared) -> anyhow::Result<bool> {
        if let Some(shards) = self.shards.as_deref().filter(|shards| shards.layout().has_several_shards()) {
            if shards.find(tenant.id).is_none() && shards.is_local(tenant.id) {
                let wanted = shards.locate(tenant.id);
                enter(shards, tenant.id, Change::Create { shard: wanted.shard, region: wanted.region }).await?;
            }
            // One that has moved comes with its state.
            let is_new_here = shards.find(tenant.id).is_some_and(|entry| entry.state == State::Active && entry.move_number == 0);
            if !is_new_here || !shards.is_local(tenant.id) {
                return Ok(false);
            }
        }
        Ok(self.cells.create_tenant_in(*home, tenant.clone()).await?)
    }
}

/// A row that exists already is no failure: the directory decides.
async fn enter(shards: &Shards, tenant: TenantId, change: Change) -> anyhow::Result<()> {
    match shards.change(tenant, change).await {
        Err(ChangeError::Exists(_)) => shards.refresh().await,
        done => drop(done?),
    }
    Ok(())
}
