//! Carries out the deletion of tenants.
//!
//! Each node removes its own copies when it sees a [`Deletion`], and then writes a [`Receipt`]. The deletion is finished when every
//! listed node has one, in all shards: each has copies of the users and tokens. Nothing depends on a leader or on remembered progress: every step can be repeated, and a node repeats them
//! all for every deleted tenant when it starts. So it also removes what a crash left, or a restored backup brought back.

use crate::administration::Administration;
use crate::error::Error;
use crate::lifecycle::{Deletion, Suspension};
use crate::templates::TEMPLATES;
use crate::users::NODE;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::kinds;
use tidegate_model::{NodeId, TenantId};
use tidegate_node::node::{NodeHandle, delete_state, recheck_connections, remove_stored};
use tidegate_store::audit::Actor;
use tidegate_store::documents::{Document, Documents};
use tidegate_store::replicated::Shelf;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// The shortest and the longest pause after a failure.
const RETRY: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(8));
/// How often an unfinished deletion is compared with the list of nodes.
const RECHECK: Duration = Duration::from_secs(5);
/// So long after a deletion has finished, a node removes what requests in progress or a slower node's copies have added since.
const SECOND_PASS: Duration = Duration::from_secs(60);

type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Removes what only the server knows of: given are the tenants, and the hashes of policy texts that nobody else uses. Blocking.
pub type RemoveFromServer = Arc<dyn Fn(&BTreeSet<TenantId>, &BTreeSet<String>) -> Result<(), Failure> + Send + Sync>;

/// A node's record that it has removed a tenant's data, under the tenant's and the node's id.
#[derive(Serialize, Deserialize)]
struct Receipt {}

impl Document for Receipt {
    const KIND: u8 = kinds::DELETION_RECEIPT.number;
    const COUNT_MAX: usize = usize::MAX;
}

fn receipt_key(tenant: TenantId, node: NodeId) -> String {
    format!("{}/{}", tenant.0, node.0)
}

fn has_receipt(documents: &Documents, tenant: TenantId, node: NodeId) -> bool {
    documents.get::<Receipt>(NODE, &receipt_key(tenant, node)).is_some()
}

/// What this process has done about a deletion.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// The first pass, while other nodes may still have the data.
    First,
    SecondAt(Instant),
    Done,
}

/// The suspensions and deletions that a node has yet to act on.
#[derive(Default)]
pub struct LifecycleChanges {
    tenants: parking_lot::Mutex<BTreeSet<TenantId>>,
    tenant_added: Notify,
    deletions: Notify,
}

impl LifecycleChanges {
    /// Ends the connections of suspended and deleted tenants, until it is dropped.
    pub async fn end_connections(&self, people: &Administration) {
        let Ok(documents) = people.documents() else { return };
        let mut closed = BTreeSet::new();
        loop {
            let next = self.tenants.lock().pop_first();
            let Some(tenant) = next else {
                self.tenant_added.notified().await;
                continue;
            };
            if tenant != NODE {
                recheck_connections(&people.cells, tenant);
                continue;
            }
            for deletion in documents.list::<Deletion>(NODE).iter().filter(|deletion| closed.insert(deletion.tenant)) {
                recheck_connections(&people.cells, TenantId(deletion.tenant));
            }
        }
    }

    /// Removes the data of deleted tenants, until it is dropped.
    pub async fn remove_data(&self, people: &Administration, remove_from_server: RemoveFromServer) {
        let mut passes = BTreeMap::new();
        let mut pause = RETRY.0;
        loop {
            let round = people.deletion_round(&mut passes, &remove_from_server).await.map_err(|error| error.to_string());
            match round {
                Ok(is_idle) => {
                    pause = RETRY.0;
                    let _either = timeout(if is_idle { Duration::MAX } else { RECHECK }, self.deletions.notified()).await;
                }
                Err(error) => {
                    if pause == RETRY.1 / 2 {
                        tracing::warn!("a deleted tenant's data is not removed from this node yet; will retry: {error}");
                    }
                    tokio::time::sleep(pause).await;
                    pause = (pause * 2).min(RETRY.1);
                }
            }
        }
    }
}

impl Administration {
    /// The names of the listed nodes that have not removed a tenant's data yet.
    pub fn nodes_yet_to_delete(&self, tenant: TenantId) -> Vec<String> {
        let is_behind = |node: &NodeId| !self.documents().is_ok_and(|documents| has_receipt(documents, tenant, *node));
        let first = self.cells.first();
        match first.cluster() {
            Some(cluster) => {
                let nodes = cluster.standings().into_iter().map(|standing| standing.node).filter(is_behind);
                let own = nodes.map(|node| cluster.name_of(node).unwrap_or_else(|| node.to_string()));
                let others = self.other_shards().into_iter().flat_map(|shard| shard.nodes);
                own.chain(others.filter(|(node, _)| is_behind(node)).map(|(_, name)| name)).collect()
            }
            None => is_behind(&self.this_node()).then(|| first.name().to_owned()).into_iter().collect(),
        }
    }

    fn this_node(&self) -> NodeId {
        self.cells.first().cluster().map_or(NodeId(0), |cluster| cluster.me())
    }

    /// Collects suspensions and deletions from now on.
    pub fn watch_lifecycles(&self) -> Result<Arc<LifecycleChanges>, Error> {
        let changes = Arc::<LifecycleChanges>::default();
        let noted = Arc::clone(&changes);
        self.documents()?.watch(move |tenant, kind| {
            if [Suspension::KIND, Deletion::KIND].contains(&kind) {
                noted.tenants.lock().insert(tenant);
                noted.tenant_added.notify_one();
            }
            if [Deletion::KIND, Receipt::KIND].contains(&kind) {
                noted.deletions.notify_one();
            }
        });
        Ok(changes)
    }

    /// Does what is due, and says whether nothing is left.
    async fn deletion_round(&self, passes: &mut BTreeMap<u32, Pass>, from_server: &RemoveFromServer) -> Result<bool, Failure> {
        let (deletions, now) = (self.documents()?.list::<Deletion>(NODE), Instant::now());
        let is_due = |deletion: &&Deletion| match passes.get(&deletion.tenant) {
            Some(Pass::SecondAt(at)) => *at <= now,
            pass => pass.is_none(),
        };
        let due: Vec<&Deletion> = deletions.iter().filter(is_due).collect();
        if !due.is_empty() {
            self.remove_from_this_node(&due, from_server).await?;
        }
        for deletion in due {
            passes.entry(deletion.tenant).and_modify(|pass| *pass = Pass::Done).or_insert(Pass::First);
        }
        for deletion in &deletions {
            if deletion.finished_ms.is_some() || self.finish_if_removed_everywhere(TenantId(deletion.tenant)).await? {
                passes.get_mut(&deletion.tenant).filter(|pass| **pass == Pass::First).into_iter().for_each(|pass| {
                    *pass = Pass::SecondAt(now + SECOND_PASS);
                });
            }
        }
        Ok(passes.values().all(|pass| *pass == Pass::Done))
    }

    async fn remove_from_this_node(&self, deletions: &[&Deletion], from_server: &RemoveFromServer) -> Result<(), Failure> {
        let (documents, me) = (self.documents()?, self.this_node());
        let tenants: BTreeSet<TenantId> = deletions.iter().map(|deletion| TenantId(deletion.tenant)).collect();
        let is_new =
            |deletion: &&Deletion| deletion.finished_ms.is_none() && !has_receipt(documents, TenantId(deletion.tenant), me);
        let new: Vec<&Deletion> = deletions.iter().copied().filter(is_new).collect();
        // Users are shared between tenants.
        self.catch_up_on_users().await?;
        delete_state(&self.cells, &tenants).await.map_err(Error::Port)?;
        remove_stored(&self.cells, &tenants).await?;
        for deletion in &new {
            self.remove_users_of(TenantId(deletion.tenant)).await?;
        }
        let policies = self.unused_policies(new.iter().flat_map(|deletion| deletion.policies.clone()).collect()).await?;
        let (tokens, shelf, from_server) = (Arc::clone(&self.issuer()?.tokens), documents.shelf(), Arc::clone(from_server));
        let remove = move || {
            tokens.remove_tenants(&tenants)?;
            shelf.remove_tenants(&tenants)?;
            from_server(&tenants, &policies)
        };
        tokio::task::spawn_blocking(remove).await??;
        for deletion in deletions {
            self.store()?.records.clear(TenantId(deletion.tenant), &[]).await.map_err(Error::from)?;
        }
        for deletion in new {
            self.write_document(NODE, &receipt_key(TenantId(deletion.tenant), me), |_| Ok(Some(Receipt {}))).await?;
        }
        Ok(())
    }

    /// Those of the hashes that are neither a template's nor among any remaining tenant's versions.
    async fn unused_policies(&self, mut hashes: BTreeSet<String>) -> Result<BTreeSet<String>, Error> {
        for template in TEMPLATES {
            hashes.remove(blake3::hash(template.policy.as_bytes()).to_hex().as_str());
        }
        for tenant in self.cells.all().iter().flat_map(NodeHandle::residents).collect::<Vec<_>>() {
            if !hashes.is_empty() && self.deletion(tenant).is_none() {
                for version in self.policy_versions(tenant).await? {
                    hashes.remove(&version.hash);
                }
            }
        }
        Ok(hashes)
    }

    async fn finish_if_removed_everywhere(&self, tenant: TenantId) -> Result<bool, Failure> {
        if !self.nodes_yet_to_delete(tenant).is_empty() {
            return Ok(false);
        }
        let (audit, now_ms) = (self.issuer()?.audit.clone(), self.documents()?.now_ms());
        tokio::task::spawn_blocking(move || audit.note("tenant.deleted", Actor::node(), Some(tenant.0), "done", &[])).await??;
        let finish = move |known: Deletion| Deletion { finished_ms: known.finished_ms.or(Some(now_ms)), ..known };
        self.write_document(NODE, &tenant.0.to_string(), move |known: Option<Deletion>| Ok(known.map(finish))).await?;
        Ok(true)
    }
}
