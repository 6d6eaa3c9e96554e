//! Which shard has a tenant, and which one gets a new tenant.

use crate::administration::Administration;
use crate::error::Error;
use crate::shards::{ListedShard, Placement, Shards};
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_model::port::PortError;
use tidegate_model::{ShardId, TenantId};
use tidegate_node::node::NodeHandle;

/// So many open contacts weigh as much as one tenant, as among a shard's cells.
const CONTACTS_PER_TENANT: u64 = 100;

/// Where a new tenant must go. What is left open goes by the least load.
#[derive(Default)]
pub struct WantedPlace {
    /// Its first shard.
    pub shard: Option<ShardId>,
    /// Its first cell, counted within the shard.
    pub cell: Option<u32>,
    /// The region that it stays in.
    pub region: Option<String>,
}

impl WantedPlace {
    /// The shards that fit; never none.
    fn candidates(&self, mut shards: Vec<ListedShard>) -> Result<Vec<ShardId>, Error> {
        let first_region = shards.iter().find(|shard| shard.id == ShardId::FIRST).and_then(|shard| shard.region.clone());
        let mut keep = |fits: &dyn Fn(&ListedShard) -> bool, field, why| {
            shards.retain(fits);
            if shards.is_empty() { Err(Error::BadPlace(field, why)) } else { Ok(()) }
        };
        keep(&|shard| self.shard.is_none_or(|id| id == shard.id), "/shard", "the cluster has no such shard")?;
        let why = if self.shard.is_some() { "this shard is not in that region" } else { "no shard is in this region" };
        // Load alone sends no tenant abroad, where a database of the region's own would keep it for good.
        let is_at_home = |shard: &ListedShard| self.shard.is_some() || shard.region.is_none() || shard.region == first_region;
        keep(&|shard| if self.region.is_some() { self.region == shard.region } else { is_at_home(shard) }, "/region", why)?;
        keep(&|shard| self.cell.is_none_or(|cell| cell <= shard.cells), "/cell", "there is no such cell")?;
        Ok(shards.iter().map(|shard| shard.id).collect())
    }
}

impl Administration {
    /// Works with a cluster's other shards from now on. Only the first call counts.
    pub fn attach_shards(&self, shards: Arc<dyn Shards>) {
        self.shards.get_or_init(|| shards);
    }

    /// None unless the cluster lists other shards or edges.
    pub fn sharded(&self) -> Option<&dyn Shards> {
        self.shards.get().map(|shards| &**shards).filter(|shards| shards.is_sharded())
    }

    /// All shards but this node's.
    pub fn other_shards(&self) -> Vec<ListedShard> {
        let Some(shards) = self.sharded() else { return Vec::new() };
        shards.list().into_iter().filter(|shard| shard.id != shards.own()).collect()
    }

    pub(crate) fn own_shard(&self) -> ShardId {
        self.shards.get().map_or(ShardId::FIRST, |shards| shards.own())
    }

    pub(crate) fn placement(&self, tenant: TenantId) -> Option<Placement> {
        self.shards.get()?.placement(tenant)
    }

    /// The shard of a tenant that another one has. A deleted tenant is in none.
    pub(crate) fn other_home(&self, tenant: TenantId) -> Option<ShardId> {
        let shards = self.sharded()?;
        let row = shards.placement(tenant).filter(|row| row.shard != shards.own() && !row.is_deleted)?;
        // It arrives before the directory says so.
        (!(row.moving_to.is_some() && self.has_tenant(tenant))).then_some(row.shard)
    }

    /// The same for the tenant of a user or a token, together with that tenant.
    pub(crate) fn other_home_of(&self, tenant: Option<u32>) -> Option<(ShardId, TenantId)> {
        let tenant = TenantId(tenant?);
        Some((self.other_home(tenant)?, tenant))
    }

    /// Whether a tenant exists, but this node cannot answer for it: it is in another shard, or on its way there.
    pub fn is_elsewhere(&self, tenant: TenantId) -> bool {
        self.other_home(tenant).is_some()
            || !self.has_tenant(tenant) && self.placement(tenant).is_some_and(|row| row.moving_to.is_some())
    }

    /// Fails if a change of the tenant's documents would stay behind in this shard.
    pub(crate) fn check_keeps_documents_of(&self, tenant: TenantId) -> Result<(), Error> {
        let Some((own, row)) = self.sharded().and_then(|shards| Some((shards.own(), shards.placement(tenant)?))) else {
            return Ok(());
        };
        if !row.is_deleted && (row.is_paused || row.shard != own) { Err(Error::TenantElsewhere) } else { Ok(()) }
    }

    /// Whether the directory gives a tenant to this shard, which lacks it.
    pub fn is_missing(&self, tenant: TenantId) -> bool {
        let is_due = |row: Placement| row.shard == self.own_shard() && row.moving_to.is_none() && !row.is_deleted;
        !self.has_tenant(tenant) && self.placement(tenant).is_some_and(is_due) && self.deletion(tenant).is_none()
    }

    /// Whether any shard has the tenant, as far as this node knows.
    pub(crate) fn knows_tenant(&self, tenant: TenantId) -> bool {
        self.has_tenant(tenant) || self.is_elsewhere(tenant)
    }

    /// Whether any shard has the tenant.
    pub async fn tenant_exists(&self, tenant: TenantId) -> bool {
        if let Some(shards) = self.sharded().filter(|_| !self.knows_tenant(tenant)) {
            shards.refresh().await;
        }
        self.knows_tenant(tenant)
    }

    /// Whether this node reaches every shard that takes a token of this tenant, or of all tenants.
    pub fn reaches_shards_of(&self, tenant: Option<TenantId>) -> bool {
        let takes_it = |shard: ShardId| tenant.is_none_or(|tenant| self.other_home(tenant) == Some(shard));
        self.other_shards().iter().all(|shard| shard.is_reachable || !takes_it(shard.id))
    }

    /// The tenants of all shards.
    pub fn tenant_ids(&self) -> BTreeSet<TenantId> {
        let mut all: BTreeSet<_> = self.cells.all().iter().flat_map(NodeHandle::residents).collect();
        let listed = self.sharded().map(|shards| shards.tenants()).unwrap_or_default();
        all.extend(listed.into_iter().map(|(tenant, _)| tenant).filter(|tenant| self.is_elsewhere(*tenant)));
        all
    }

    /// This shard's tenants and open contacts, as one number.
    pub(crate) async fn load(&self) -> Result<u64, Error> {
        let mut load = 0;
        for node in self.cells.all() {
            load += node.cell().tenants().len() as u64 * CONTACTS_PER_TENANT + node.cell().open_contacts().await?;
        }
        Ok(load)
    }

    /// The shard that has a tenant, or is to create it. A new tenant gets its row in the directory.
    pub(crate) async fn shard_for(&self, tenant: TenantId, wanted: &WantedPlace) -> Result<ShardId, Error> {
        let Some(shards) = self.shards.get() else {
            let (id, cells) = (ShardId::FIRST, self.cells.all().len() as u32);
            let only = ListedShard { id, cells, region: None, nodes: Vec::new(), is_reachable: true };
            return wanted.candidates(vec![only]).map(|_| id);
        };
        let (own, candidates) = (shards.own(), wanted.candidates(shards.list())?);
        if !shards.is_sharded() && wanted.region.is_none() {
            return Ok(own);
        }
        self.catch_up_on_logs().await?;
        let known = shards.placement(tenant);
        let (shard, region) = if self.has_tenant(tenant) && !self.is_elsewhere(tenant) {
            (own, known.and_then(|row| row.region))
        } else {
            // Also with a row: only the directory's writer knows that the tenant has not moved since.
            let (shard, region) = match known {
                Some(row) => (row.shard, row.region),
                None => (self.least_loaded(&candidates).await?, wanted.region.clone()),
            };
            match shards.place(tenant, shard, region).await? {
                row if row.is_deleted => return Err(PortError::Deleted.into()),
                row if row.moving_to.is_some() => return Err(Error::TenantElsewhere),
                row => (row.shard, row.region),
            }
        };
        if wanted.region.is_some() && wanted.region != region {
            return Err(Error::BadPlace("/region", "the tenant exists, and its region cannot change"));
        }
        if wanted.shard.is_some_and(|wanted| wanted != shard) {
            return Err(Error::BadPlace("/shard", "the tenant is in another shard; move it with POST /v1/tenants/{tenant}/move"));
        }
        Ok(shard)
    }

    /// Among those that answer.
    async fn least_loaded(&self, candidates: &[ShardId]) -> Result<ShardId, Error> {
        let load = |shard: ShardId| async move {
            let load = if shard == self.own_shard() { self.load().await } else { self.load_at(shard).await };
            Some((load.ok()?, shard))
        };
        let least = join_all(candidates.iter().copied().map(load)).await.into_iter().flatten().min();
        least.map(|(_, shard)| shard).ok_or(Error::SilentShard(candidates.first().copied().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_narrows_the_shards_and_a_refusal_names_its_field() {
        let fitting = |shard: Option<u32>, region: Option<&str>, cell| {
            let listed = |(id, cells, region): (u32, u32, Option<&str>)| ListedShard {
                id: ShardId(id),
                cells,
                region: region.map(str::to_owned),
                nodes: Vec::new(),
                is_reachable: true,
            };
            let shards = [(1, 1, None), (2, 1, Some("eu")), (3, 4, Some("eu")), (5, 4, None)].map(listed).into();
            match (WantedPlace { shard: shard.map(ShardId), cell, region: region.map(str::to_owned) }).candidates(shards) {
                Ok(shards) => Ok(shards.iter().map(|shard| shard.0).collect::<Vec<_>>()),
                Err(Error::BadPlace(field, _)) => Err(field),
                Err(other) => panic!("{other}"),
            }
        };
        assert_eq!(fitting(None, None, None), Ok(vec![1, 5]));
        assert_eq!(fitting(Some(2), None, None), Ok(vec![2]));
        assert_eq!(fitting(None, Some("eu"), None), Ok(vec![2, 3]));
        assert_eq!(fitting(None, None, Some(4)), Ok(vec![5]));
        assert_eq!(fitting(Some(4), None, None), Err("/shard"));
        assert_eq!(fitting(Some(1), Some("eu"), None), Err("/region"));
        assert_eq!(fitting(Some(2), Some("eu"), Some(2)), Err("/cell"));
    }
}
