//! Checks `[[cluster.shard]]`, and the shards and regions of nodes and tenants. The result is the [`Layout`].

use super::check::Faults;
use super::file::{Cluster, ClusterNode, ClusterShard, NodeRole, Tenant};
use super::layers::Path as Field;
use crate::channels::Accounts;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::{NodeId, ShardId, TenantId};
use tidegate_router::cluster::CELLS_MAX;
use tidegate_wire::KeyId;

/// The highest number of a shard. Every node keeps a connection to every data node.
const SHARDS_MAX: u32 = 64;
/// Voters of a shard at most.
const VOTERS_MAX: usize = 7;
/// Gateways of a shard at most: the leader sends the whole log to each.
const GATEWAYS_MAX: usize = 24;
const EDGES_MAX: usize = 256;
const REGION_BYTES_MAX: usize = 32;

/// A cluster as its configuration describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Layout {
    /// By id. Shard 1 is always among them.
    pub(crate) shards: Vec<Shard>,
    /// Edges too.
    pub(crate) nodes: Vec<Node>,
    /// Where the file's tenants are created.
    pub(crate) tenants: BTreeMap<TenantId, Placed>,
    /// The names of the file's accounts.
    pub(crate) names: BTreeMap<PublicName, TenantId>,
}

/// A group of nodes that hold the same tenants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    pub(crate) id: ShardId,
    pub(crate) cells: u32,
    pub(crate) region: Option<String>,
    /// Without a slash at its end.
    pub(crate) public_url: Option<String>,
    pub(crate) nodes: Vec<NodeId>,
}

/// A listed node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) keys: Vec<KeyId>,
    /// None for an edge.
    pub(crate) shard: Option<ShardId>,
    pub(crate) region: Option<String>,
    pub(crate) is_gateway: bool,
}

/// Where the file wants a tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Placed {
    pub(crate) shard: ShardId,
    pub(crate) region: Option<String>,
}

/// Something that belongs to one tenant in the whole cluster, and by which a request finds it: a claim of one of its accounts.
/// A value that ends in `*` stands for all that begin like it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct PublicName {
    pub(crate) sort: String,
    pub(crate) value: String,
}

impl PublicName {
    pub(crate) fn new(sort: &str, value: &str) -> Self {
        Self { sort: sort.to_owned(), value: value.to_owned() }
    }

    /// The name of a web inbox or a telephone line.
    pub(crate) fn inbox(name: &str) -> Self {
        Self::new("inbox or line name", &name.to_lowercase())
    }

    /// The name of a provider account or a mailbox.
    pub(crate) fn account(name: &str) -> Self {
        Self::new("account name", &name.to_lowercase())
    }

    /// An e-mail address.
    pub(crate) fn address(address: &str) -> Self {
        Self::new("address", &address.to_lowercase())
    }

    /// A telephone number.
    pub(crate) fn number(number: &str) -> Self {
        Self::new("number", number.trim_start_matches('+'))
    }
}

impl Layout {
    pub(crate) fn shard(&self, id: ShardId) -> Option<&Shard> {
        self.shards.iter().find(|shard| shard.id == id)
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Digests of the shards with their voters, and of the edges, in any order. Addresses, keys and gateways may differ between files.
    pub(crate) fn digests(&self) -> [u64; 2] {
        let mut digests = [0; 2];
        for node in self.nodes.iter().filter(|node| !node.is_gateway) {
            let (shard, cells) = node.shard.and_then(|id| self.shard(id)).map_or((0, 0), |shard| (shard.id.0, shard.cells));
            let mut hash = blake3::Hasher::new();
            hash.update(&node.id.0.to_le_bytes()).update(&shard.to_le_bytes()).update(&cells.to_le_bytes());
            let hash = hash.update(node.region.as_deref().unwrap_or("").as_bytes()).finalize();
            digests[usize::from(node.shard.is_none())] ^= u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]));
        }
        digests
    }

    pub(crate) fn has_several_shards(&self) -> bool {
        self.shards.len() > 1
    }

    /// Whether some node lacks some tenant: there is a second shard, or an edge.
    pub(crate) fn is_sharded(&self) -> bool {
        self.has_several_shards() || self.nodes.iter().any(|node| node.shard.is_none())
    }
}

/// None for an edge.
pub(super) fn shard_of_node(node: &ClusterNode) -> Option<ShardId> {
    (node.role != NodeRole::Edge).then(|| node.shard.map_or(ShardId::FIRST, ShardId))
}

fn shard_of_tenant(cluster: &Cluster, tenant: &Tenant) -> ShardId {
    let in_region = cluster.shard.iter().filter(|shard| shard.region.is_some() && shard.region == tenant.region);
    tenant.shard.or_else(|| in_region.map(|shard| shard.id).min()).map_or(ShardId::FIRST, ShardId)
}

/// The number of cells of a tenant's shard, and the table that sets it.
pub(super) fn cells_for(cluster: &Cluster, tenant: &Tenant) -> (u32, &'static str) {
    let id = shard_of_tenant(cluster, tenant);
    let own = cluster.shard.iter().find(|shard| shard.id == id.0).and_then(|shard| shard.cells);
    own.map_or((cluster.cells, "[cluster]"), |cells| (cells, "[[cluster.shard]]"))
}

pub(super) fn refuse_on_standalone(tenants: &[Tenant], faults: &mut Faults<'_>) {
    for (index, tenant) in tenants.iter().enumerate() {
        let at = Field::key("tenant").at(index);
        if tenant.shard.is_some_and(|shard| shard != 1) {
            faults.add(&at.then("shard"), "tenant.shard", "a standalone node has no shards; they need [cluster]");
        }
        if tenant.region.is_some() {
            faults.add(&at.then("region"), "tenant.region", "a standalone node has no regions; they need [[cluster.shard]]");
        }
    }
}

/// `nodes` are the listed ones whose keys could be read.
pub(super) fn read_layout(
    cluster: &Cluster,
    mut nodes: Vec<Node>,
    tenants: &[Tenant],
    accounts: &Accounts,
    faults: &mut Faults<'_>,
) -> Layout {
    let mut shards = read_shards(cluster, faults);
    check_nodes(cluster, &shards, faults);
    for node in &mut nodes {
        if let Some(shard) = shards.iter_mut().find(|shard| Some(shard.id) == node.shard) {
            shard.nodes.push(node.id);
            node.region.clone_from(&shard.region);
        }
    }
    let mut layout = Layout { shards, nodes, ..Layout::default() };
    for (index, tenant) in tenants.iter().enumerate() {
        let (at, id) = (Field::key("tenant").at(index), shard_of_tenant(cluster, tenant));
        match (layout.shard(id), &tenant.region) {
            (None, _) => faults.add(&at.then("shard"), "tenant.shard", unlisted(id)),
            (Some(shard), Some(region)) if shard.region != tenant.region => {
                let problem = match tenant.shard {
                    Some(_) => format!("shard {id} is not in the region \"{region}\""),
                    None => unknown_region(region),
                };
                faults.add(&at.then("region"), "tenant.region", problem);
            }
            _ => {}
        }
        layout.tenants.insert(TenantId(tenant.id), Placed { shard: id, region: tenant.region.clone() });
    }
    for one in &accounts.0 {
        layout.names.extend(one.claims.iter().map(|(_, sort, value)| (PublicName::new(sort, value), one.account.tenant)));
    }
    layout
}

fn unlisted(shard: ShardId) -> String {
    format!("shard {shard} is not listed; add a [[cluster.shard]] with id = {shard}")
}

fn unknown_region(region: &str) -> String {
    format!("no [[cluster.shard]] has the region \"{region}\"")
}

fn region_problem(region: Option<&str>) -> Option<String> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    let is_bad = region.is_some_and(|region| !(1..=REGION_BYTES_MAX).contains(&region.len()) || !region.chars().all(is_plain));
    is_bad.then(|| format!("must be 1 to {REGION_BYTES_MAX} lower-case letters, digits and -"))
}

fn read_shards(cluster: &Cluster, faults: &mut Faults<'_>) -> Vec<Shard> {
    let first = Shard { id: ShardId::FIRST, cells: cluster.cells, region: None, public_url: None, nodes: Vec::new() };
    let (mut shards, mut seen) = (BTreeMap::from([(1, first)]), BTreeSet::new());
    for (index, ClusterShard { id, cells, region, public_url }) in cluster.shard.iter().enumerate() {
        let at = Field::key("cluster").then("shard").at(index);
        let mut fault = |key, problem: String| faults.add(&at.then(key), &format!("cluster.shard.{key}"), problem);
        if !(1..=SHARDS_MAX).contains(id) || !seen.insert(*id) {
            fault("id", format!("must be 1 to {SHARDS_MAX} and unique among shards"));
            continue;
        }
        if let Some(cells) = cells.filter(|cells| !(1..=CELLS_MAX).contains(cells)) {
            fault("cells", format!("must be 1 to {CELLS_MAX}, found {cells}"));
        }
        if let Some(problem) = region_problem(region.as_deref()) {
            fault("region", problem);
        }
        if public_url.as_ref().is_some_and(|url| super::sub_path(url).is_none()) {
            fault("public_url", "expected http(s)://HOST[:PORT][/PATH]".to_owned());
        }
        let is_beside_others = cluster.shard.iter().any(|other| other.region != *region)
            || cluster.shard.iter().all(|other| other.id != 1)
            || cluster.node.iter().any(|node| node.role == NodeRole::Edge && node.region != *region);
        if region.is_some() && public_url.is_none() && is_beside_others {
            fault("region", "a shard in a region needs a public_url, to which nodes outside it send its clients".to_owned());
        }
        let (cells, public_url) = (cells.unwrap_or(cluster.cells), public_url.as_ref().map(|url| url.trim_end_matches('/').into()));
        shards.insert(*id, Shard { id: ShardId(*id), cells, region: region.clone(), public_url, nodes: Vec::new() });
    }
    shards.into_values().collect()
}

fn check_nodes(cluster: &Cluster, shards: &[Shard], faults: &mut Faults<'_>) {
    let list = Field::key("cluster").then("node");
    for (index, node) in cluster.node.iter().enumerate() {
        let mut fault = |key, problem: String| faults.add(&list.at(index).then(key), &format!("cluster.node.{key}"), problem);
        match shard_of_node(node) {
            None if node.shard.is_some() => fault("shard", "an edge serves all shards and belongs to none".to_owned()),
            None => {
                if let Some(region) = node.region.as_ref().filter(|_| shards.iter().all(|shard| shard.region != node.region)) {
                    fault("region", unknown_region(region));
                }
            }
            Some(id) if shards.iter().all(|shard| shard.id != id) => fault("shard", unlisted(id)),
            Some(_) if node.region.is_some() => fault("region", "only an edge has its own; set it in [[cluster.shard]]".to_owned()),
            Some(_) => {}
        }
    }
    let count = |shard, role| cluster.node.iter().filter(|node| shard_of_node(node) == shard && node.role == role).count();
    for shard in shards {
        let field = if shards.len() > 1 { format!("cluster.node with shard = {}", shard.id) } else { "cluster.node".to_owned() };
        let mut fault = |problem: String| faults.add(&list, &field, problem);
        let gateways = count(Some(shard.id), NodeRole::Gateway);
        if gateways > GATEWAYS_MAX {
            fault(format!("expected at most {GATEWAYS_MAX} gateways, found {gateways}"));
        }
        if !(1..=VOTERS_MAX).contains(&count(Some(shard.id), NodeRole::Voter)) {
            let hint = if shard.id != ShardId::FIRST && count(Some(shard.id), NodeRole::Voter) == 0 {
                "to remove the shard, move its tenants away, then delete its [[cluster.shard]] and its nodes from every file"
            } else {
                "three nodes survive the loss of one"
            };
            fault(format!("expected 1 to {VOTERS_MAX} nodes that vote; {hint}"));
        }
    }
    let edges = count(None, NodeRole::Edge);
    if edges > EDGES_MAX {
        faults.add(&list, "cluster.node", format!("expected at most {EDGES_MAX} edges, found {edges}"));
    }
}
