//! Resources in a cluster with shards or edges: a node has only its own shard's in force, and their names are in the directory.
//!
//! A name enters the directory before its resource is stored, so two shards cannot give it to two tenants. It leaves after the
//! resource has. The leader compares both now and then, which finishes what a crash broke off. That also enters the
//! names of the configuration file, for nodes whose own file leaves this shard's tenants out.

use super::kinds::Config;
use super::write::pointer;
use super::{RETRY, Resources};
use crate::shards::{Change, ChangeError, PublicName, Shards, State};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::port::PortError;
use tidegate_model::{Millis, TenantId};
use tidegate_router::http::shards::resume_deletion;
use tokio::time::timeout;

/// How long a change of a resource waits for the names that it frees.
const FREE_WITHIN: Duration = Duration::from_secs(1);
/// Begins the sort of a claim that holds for one listener, and so within one shard.
const OF_LISTENER: &str = "number on port";

/// What a resource reserves over all shards, each with the key that sets it.
pub(super) fn names_of(config: &Config) -> BTreeMap<PublicName, String> {
    let Config::Account(account) = config else { return BTreeMap::new() };
    let public = account.claims.iter().filter(|(_, sort, _)| !sort.starts_with(OF_LISTENER));
    public.map(|(key, sort, value)| (PublicName { sort: sort.clone(), value: value.clone() }, key.clone())).collect()
}

fn taken(name: &PublicName, key: &str) -> Problem {
    Problem::of("already-taken", format!("the {} {} belongs to another tenant", name.sort, name.value)).at(pointer(key))
}

impl Resources {
    fn sharded(&self) -> Option<&Shards> {
        self.shards.as_deref().filter(|shards| shards.is_sharded())
    }

    /// Refuses a name that this node's copy of the directory gives to a tenant of another shard.
    pub(super) fn check_names(&self, config: &Config) -> Result<(), Problem> {
        let Some(shards) = self.sharded() else { return Ok(()) };
        let is_taken = |name: &PublicName| shards.tenant_named(name).is_some_and(|holder| !shards.is_local(holder));
        names_of(config).iter().find(|(name, _)| is_taken(name)).map_or(Ok(()), |(name, key)| Err(taken(name, key)))
    }

    /// Enters a resource's new names in the directory. Without any, it does not depend on shard 1.
    pub(super) async fn reserve_names(&self, tenant: TenantId, config: &Config) -> Result<(), Problem> {
        let Some(shards) = self.sharded() else { return Ok(()) };
        let (wanted, held) = (names_of(config), shards.names_of(tenant));
        let add: Vec<_> = wanted.keys().filter(|name| !held.contains(*name)).cloned().collect();
        if add.is_empty() {
            return Ok(());
        }
        shards.change(tenant, Change::Names { add, remove: Vec::new() }).await.map(drop).map_err(|error| match error {
            ChangeError::Taken { name, .. } => taken(&name, wanted.get(&name).map_or("name", String::as_str)),
            ChangeError::TooManyNames => Problem::of("limit-reached", error.to_string()),
            ChangeError::Conflict(entry) if entry.state == State::Deleted => Problem::of_port(&PortError::Deleted),
            _ => Problem::of("busy", format!("the name cannot be entered in the directory now: {error}")).after(Millis(1_000)),
        })
    }

    /// After a change, and within its turn: lets other tenants have the names that it gave up.
    pub(super) async fn free_names(&self, tenant: TenantId) {
        if let Some(shards) = self.sharded() {
            self.catch_up().await;
            let _or_at_the_next_look = timeout(FREE_WITHIN, self.publish_names(shards, tenant)).await;
        }
    }

    /// The names that the directory lacks, and those that it has too many.
    fn unpublished(&self, shards: &Shards, tenant: TenantId) -> Option<(Vec<PublicName>, Vec<PublicName>)> {
        // Until the catalogue has followed a move, it would seem that the tenant has no names.
        if !shards.is_local(tenant) || shards.locate(tenant).state != State::Active || self.catalogue.is_foreign(tenant) {
            return None;
        }
        let (entries, held) = (self.catalogue.entries(tenant), shards.names_of(tenant));
        let wanted: BTreeSet<_> =
            entries.iter().flat_map(|entry| &entry.config).flat_map(|config| names_of(config).into_keys()).collect();
        // The names of a resource that this node cannot read are not known.
        let knows_all = entries.iter().all(|entry| entry.config.is_some());
        let add: Vec<_> = wanted.difference(&held).cloned().collect();
        let remove: Vec<_> = held.difference(&wanted).filter(|_| knows_all).cloned().collect();
        (!add.is_empty() || !remove.is_empty()).then_some((add, remove))
    }

    async fn publish_names(&self, shards: &Shards, tenant: TenantId) -> Result<(), ChangeError> {
        let Some((mut add, remove)) = self.unpublished(shards, tenant) else { return Ok(()) };
        let mut outcome = Ok(());
        // One name that is taken must not keep the others out.
        while !add.is_empty() || !remove.is_empty() {
            match shards.change(tenant, Change::Names { add: add.clone(), remove: remove.clone() }).await {
                Err(ChangeError::Taken { name, by }) if add.contains(&name) => {
                    add.retain(|other| *other != name);
                    outcome = Err(ChangeError::Taken { name, by });
                }
                changed => return changed.and(outcome),
            }
        }
        outcome
    }

    /// Brings tenants into force that have come to this shard, and takes those out of force that have left, until it is dropped.
    pub(crate) async fn follow_directory(self: Arc<Self>) {
        let Some(shards) = &self.shards else { return };
        let follow = async {
            let mut changes = shards.changes();
            loop {
                let misplaced = self.catalogue.misplaced();
                self.changed.now.lock().extend(misplaced);
                self.changed.bell.notify_one();
                if changes.changed().await.is_err() {
                    return;
                }
            }
        };
        let compare = async {
            let (mut changes, mut warned) = (shards.changes(), BTreeSet::new());
            while !shards.is_sharded() && changes.changed().await.is_ok() {}
            loop {
                if self.cells.is_ready() && self.cells.first().cluster().is_some_and(|cluster| cluster.reign().is_some()) {
                    self.compare_with_directory(shards, &mut warned).await;
                }
                let _or_due = timeout(RETRY, changes.changed()).await;
            }
        };
        tokio::join!(follow, compare);
    }

    /// `warned` has the tenants whose trouble is in the log already.
    async fn compare_with_directory(&self, shards: &Shards, warned: &mut BTreeSet<TenantId>) {
        for (tenant, entry) in shards.tenants() {
            if entry.state == State::Deleted && shards.is_local(tenant) {
                resume_deletion(&self.api, tenant).await;
            }
            if self.unpublished(shards, tenant).is_none() {
                continue;
            }
            let _turn = self.committing.lock().await;
            if self.up_to_date().await.is_err() {
                return;
            }
            match self.publish_names(shards, tenant).await {
                Ok(()) => _ = warned.remove(&tenant),
                Err(ChangeError::Unavailable) => return,
                Err(error) if warned.insert(tenant) => {
                    tracing::warn!("tenant {}: other shards do not know all its names: {error}", tenant.0)
                }
                Err(_) => {}
            }
        }
    }
}
