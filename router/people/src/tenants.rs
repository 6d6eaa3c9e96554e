//! Lists tenants, and creates them with a policy and an account to start from.

use crate::administration::Administration;
use crate::error::Error;
use crate::lifecycle::Lifecycle;
use crate::placement::WantedPlace;
use crate::templates::Template;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::Tenant;
use tidegate_feature::kinds;
use tidegate_model::limits::Limits;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, CellId, ShardId, TenantId, size};
use tidegate_node::node::{GLANCE, NodeHandle, PolicyText, TenantConfig};
use tidegate_store::documents::Document;

/// Where a new tenant's policy comes from.
#[derive(Clone, Copy)]
pub enum FirstPolicy {
    /// A built-in one.
    Template(Template),
    /// The active policy of another tenant.
    CopyOf(TenantId),
}

/// A tenant in a list.
#[derive(Serialize, Deserialize)]
pub struct TenantSummary {
    /// Its id.
    pub tenant: u32,
    /// None until one is given.
    pub name: Option<String>,
    /// None unless the cluster has shards or edges.
    pub shard: Option<ShardId>,
    /// The shard that it is moving to.
    pub moving_to: Option<ShardId>,
    /// The region that it stays in.
    pub region: Option<String>,
    /// Its cell within the shard; none if the shard did not answer.
    pub cell: Option<usize>,
    /// The name of its size. Lists leave it out.
    pub size: Option<String>,
    /// Its state.
    pub state: Lifecycle,
    /// Since when it is suspended, in milliseconds since the Unix epoch.
    pub suspended_since_ms: Option<u64>,
}

/// A tenant for a shard to create, or to change if it has it.
#[derive(Serialize, Deserialize)]
pub(crate) struct NewTenant {
    tenant: u32,
    name: Option<String>,
    limits: Option<Limits>,
    policy: String,
    cell: Option<u32>,
}

/// What is stored of a tenant beside the log.
#[derive(Serialize, Deserialize)]
struct TenantName {
    name: String,
}

impl Document for TenantName {
    const KIND: u8 = kinds::TENANT_NAME.number;
    const COUNT_MAX: usize = 1;
}

impl Administration {
    /// The tenants of all shards by id, or only one; and the shards that did not answer.
    pub async fn tenants(&self, only: Option<TenantId>) -> (Vec<TenantSummary>, Vec<ShardId>) {
        let mut all: BTreeMap<_, _> = self.own_tenants(only).into_iter().map(|one| (one.tenant, one)).collect();
        let others = if only.is_none() { self.other_shards() } else { Vec::new() };
        let ask = |shard: ShardId| async move { (shard, self.tenants_at::<TenantSummary>(shard).await) };
        let asked: Vec<_> = others.into_iter().map(|shard| ask(shard.id)).collect();
        let mut silent = Vec::new();
        for (shard, answer) in join_all(asked).await {
            match answer {
                Ok(theirs) => all.extend(theirs.into_iter().map(|one| (one.tenant, one))),
                Err(_) => silent.push(shard),
            }
        }
        let listed = self.sharded().filter(|_| only.is_none()).map(|shards| shards.tenants()).unwrap_or_default();
        // What no shard has answered for is silent, moving or missing.
        for (tenant, shard) in listed.into_iter().filter(|(tenant, _)| self.deletion(*tenant).is_none()) {
            all.entry(tenant.0).or_insert_with(|| TenantSummary { shard: Some(shard), cell: None, ..self.summary(tenant) });
        }
        (all.into_values().collect(), silent)
    }

    pub(crate) fn own_tenants(&self, only: Option<TenantId>) -> Vec<TenantSummary> {
        let all: BTreeSet<_> = self.cells.all().iter().flat_map(NodeHandle::residents).collect();
        let is_listed = |id: &TenantId| only.is_none_or(|only| only == *id) && self.has_tenant(*id) && !self.is_elsewhere(*id);
        all.into_iter().filter(is_listed).map(|id| self.summary(id)).collect()
    }

    /// The tenants that the directory gives to this shard and that it lacks: their creation is unfinished, or their data is lost.
    pub(crate) fn own_missing_tenants(&self) -> Vec<TenantId> {
        let listed = self.sharded().filter(|_| self.cells.is_ready()).map(|shards| shards.tenants()).unwrap_or_default();
        listed.into_iter().map(|(tenant, _)| tenant).filter(|tenant| self.is_missing(*tenant)).collect()
    }

    /// The same of every shard that answers at once.
    pub async fn missing_tenants(&self) -> BTreeMap<ShardId, Vec<TenantId>> {
        let ask = |shard: ShardId| async move { Some((shard, self.missing_tenants_at(shard).await.ok()?)) };
        let asked: Vec<_> = self.other_shards().into_iter().filter(|shard| shard.is_reachable).map(|shard| ask(shard.id)).collect();
        join_all(asked).await.into_iter().flatten().chain([(self.own_shard(), self.own_missing_tenants())]).collect()
    }

    /// A tenant of this shard, with its size.
    pub async fn describe_tenant(&self, tenant: TenantId) -> TenantSummary {
        let name = |machine: &Tenant| size::name(&machine.limits());
        let size = self.node(tenant).glance(tenant, tokio::time::Instant::now() + GLANCE, name).await;
        TenantSummary { size: size.map(str::to_owned), ..self.summary(tenant) }
    }

    fn summary(&self, tenant: TenantId) -> TenantSummary {
        let row = self.placement(tenant);
        TenantSummary {
            tenant: tenant.0,
            name: self.tenant_name(tenant),
            shard: self.sharded().map(|shards| shards.own()),
            moving_to: row.as_ref().and_then(|row| row.moving_to),
            region: row.and_then(|row| row.region),
            cell: Some(self.cells.place_of(tenant) + 1),
            size: None,
            state: self.lifecycle(tenant),
            suspended_since_ms: self.suspended_since_ms(tenant),
        }
    }

    /// None until one is given.
    pub fn tenant_name(&self, tenant: TenantId) -> Option<String> {
        Some(self.documents().ok()?.get::<TenantName>(tenant, "")?.name)
    }

    /// Gives a tenant a name, or takes it away.
    pub async fn name_tenant(&self, tenant: TenantId, name: Option<String>) -> Result<(), Error> {
        self.write_document(tenant, "", |_| Ok(name.map(|name| TenantName { name }))).await
    }

    /// Creates a tenant unless it exists, and names it. Also returns whether it is new. An existing tenant keeps its policy and place.
    pub async fn put_tenant(
        &self,
        id: TenantId,
        (name, limits): (Option<String>, Option<Limits>),
        policy: FirstPolicy,
        place: &WantedPlace,
    ) -> Result<(TenantSummary, bool), Error> {
        if self.deletion(id).is_some() {
            return Err(PortError::Deleted.into());
        }
        let policy = match policy {
            FirstPolicy::Template(template) => template.policy.to_owned(),
            FirstPolicy::CopyOf(other) => self.policy_to_copy(other).await?,
        };
        let new = NewTenant { tenant: id.0, name, limits, policy, cell: place.cell };
        match self.shard_for(id, place).await? {
            shard if shard == self.own_shard() => self.put_own_tenant(new).await,
            shard => self.put_tenant_at(shard, new).await,
        }
    }

    /// The text of a tenant's policy. The tenant may be in any shard.
    pub(crate) async fn policy_to_copy(&self, tenant: TenantId) -> Result<String, Error> {
        if let Some(shard) = self.other_home(tenant) {
            return self.policy_at(shard, tenant).await;
        }
        let hash = self.node(tenant).policy_hash(tenant).await?.ok_or(Error::NoPolicy)?;
        Ok(self.node(tenant).policy_text(hash).await.ok_or(Error::NoPolicy)?.to_string())
    }

    pub(crate) async fn put_own_tenant(&self, new: NewTenant) -> Result<(TenantSummary, bool), Error> {
        let (id, NewTenant { name, limits, policy: text, cell, .. }) = (TenantId(new.tenant), new);
        if self.is_elsewhere(id) {
            return Err(Error::TenantElsewhere);
        }
        // It could begin anew beside its state, if another shard has that by now.
        if !self.has_tenant(id) && self.placement(id).is_some_and(|row| row.has_moved) {
            return Err(Error::LostTenant);
        }
        if self.has_tenant(id) && cell.is_some_and(|cell| cell as usize != self.cells.place_of(id) + 1) {
            return Err(Error::BadPlace(
                "/cell",
                "the tenant is in another cell; move it with PUT /v1/cells/{cell}/tenants/{tenant}",
            ));
        }
        let config = TenantConfig {
            id,
            limits: limits.unwrap_or(Limits::LARGE),
            accounts: vec![(AccountId(1), AccountProfile::new("api", Delivery::View))],
            policy: Some(PolicyText { file: "policy.toml".into(), text }),
            agents: Vec::new(),
        };
        let _editing = self.editing(id).await;
        let created = match cell {
            Some(cell) => self.cells.create_tenant_in(CellId(cell), config).await,
            None => self.cells.create_tenant(config).await,
        };
        let is_new = created.map_err(Error::CreateTenant)?;
        if let Some(limits) = limits
            && tidegate_node::node::grow_tenant(self.node(id), id, limits).await.map_err(Error::CreateTenant)?.is_gt()
        {
            return Err(Error::OtherSize);
        }
        if name.is_some() {
            self.name_tenant(id, name).await?;
        }
        Ok((self.describe_tenant(id).await, is_new))
    }
}
