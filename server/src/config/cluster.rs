//! Checks a node's place in its cluster: its key, the list of all nodes, the secret that they share.
//!
//! Which node this is follows from its own certificate: the list is the same on all of them, and a copied file with the wrong key is
//! a fault with its name. Keys are read here so that what would fail at the start fails in `config check`; nobody is asked over the
//! network.

use super::check::Faults;
use super::file::{ClusterNode, File, NodeRole};
use super::layers::Path as Field;
use super::shards::{self, Layout, Node};
use crate::channels::Accounts;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_core::SEM_VERSION;
use tidegate_model::{CellId, NodeId, ShardId, TenantId};
use tidegate_router::cell::OLDEST_SERVED_VERSION;
use tidegate_router::cluster::CELLS_MAX;
use tidegate_wire::{Identity, KeyId};

/// The largest `batch_ms`. An input at a follower can wait three times as long, and admission control acts at 100 ms.
const BATCH_MS_MAX: u64 = 20;
/// The shortest secret.
const SECRET_BYTES_MIN: usize = 32;

/// A node's place among others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The cluster, as its nodes name it to each other.
    pub cluster: u64,
    /// This node.
    pub me: NodeId,
    /// UDP address to listen on.
    pub listen: String,
    /// Certificate and private key.
    pub key_files: (PathBuf, PathBuf),
    /// The nodes of its shard, this one included; none on an edge.
    pub nodes: Vec<Member>,
    /// Behind the tokens of customers and agents, on every node.
    pub secret: Vec<u8>,
    /// Accepted beside it.
    pub(crate) other_secrets: Vec<Vec<u8>>,
    /// The hash of its certificate file, by which a reload notices another.
    pub(crate) certificate: [u8; 32],
    /// The newest version of the deciding code that it decides by.
    pub decides: u32,
    /// The number of its shard's cells; 0 on an edge.
    pub cells: u32,
    /// The time between two batches of a busy log.
    pub(crate) batch_spacing: Duration,
    /// Its shard; none on an edge.
    pub(crate) shard: Option<ShardId>,
    /// All shards and nodes.
    pub(crate) layout: Layout,
}

impl Membership {
    pub(crate) fn is_edge(&self) -> bool {
        self.shard.is_none()
    }

    /// The secrets that it accepts. The first one signs.
    pub(crate) fn secrets(&self) -> Vec<Vec<u8>> {
        std::iter::once(&self.secret).chain(&self.other_secrets).cloned().collect()
    }

    /// This node's name.
    pub(crate) fn name(&self) -> &str {
        self.layout.node(self.me).map_or("", |node| &node.name)
    }

    /// Every listed node with its name and its shard, which an edge lacks.
    pub fn listed_nodes(&self) -> Vec<(String, NodeId, Option<u32>)> {
        self.layout.nodes.iter().map(|node| (node.name.clone(), node.id, node.shard.map(|shard| shard.0))).collect()
    }
}

/// A node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Its name for people.
    pub name: String,
    /// Its id, which outlasts its keys.
    pub id: NodeId,
    /// Where it listens.
    pub address: String,
    /// Keys that prove it.
    pub keys: Vec<KeyId>,
    /// Whether it follows the log without a vote.
    pub is_gateway: bool,
}

/// The cell of each tenant.
pub(super) fn read_homes(file: &File, faults: &mut Faults<'_>) -> BTreeMap<TenantId, CellId> {
    for (index, tenant) in file.tenant.iter().enumerate() {
        let problem = match file.cluster.as_ref().map(|cluster| shards::cells_for(cluster, tenant)) {
            None if tenant.cell != 1 => {
                "a standalone node has one cell; more cells need [cluster], which may list a single node".to_owned()
            }
            Some((cells, table)) if !(1..=cells.max(1)).contains(&tenant.cell) => {
                format!("must be 1 to {cells}, found {}; `cells` in {table} sets the number of cells", tenant.cell)
            }
            _ => continue,
        };
        faults.add(&Field::key("tenant").at(index).then("cell"), "tenant.cell", problem);
    }
    file.tenant.iter().map(|tenant| (TenantId(tenant.id), CellId(tenant.cell))).collect()
}

/// The cluster as the node needs it.
pub(super) fn read_cluster(base: &Path, file: &File, accounts: &Accounts, faults: &mut Faults<'_>) -> Option<Membership> {
    let Some(cluster) = &file.cluster else {
        shards::refuse_on_standalone(&file.tenant, faults);
        return None;
    };
    let at = Field::key("cluster");
    let mut nodes = Vec::new();
    let (mut ids, mut names, mut addresses) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    let mut first_keys = BTreeSet::new();
    for (index, node) in cluster.node.iter().enumerate() {
        let at = at.then("node").at(index);
        if node.name.is_empty() || !names.insert(node.name.as_str()) {
            faults.add(&at.then("name"), "cluster.node.name", "must be non-empty and unique among nodes");
        }
        if let Err(problem) = super::address(&node.address) {
            faults.add(&at.then("address"), "cluster.node.address", problem);
        } else if !addresses.insert(node.address.as_str()) {
            faults.add(&at.then("address"), "cluster.node.address", "another node has the same address");
        }
        let keys: Result<Vec<KeyId>, _> = node.keys.iter().map(|key| key.parse()).collect();
        match keys {
            Ok(keys) if !keys.is_empty() => {
                let id = node_id(node, keys[0], &at, faults);
                let is_new_id = ids.insert(id);
                if !first_keys.insert(keys[0]) {
                    faults.add(&at.then("keys"), "cluster.node.keys", "another node has the same first key");
                } else if !is_new_id {
                    faults.add(&at.then("id"), "cluster.node.id", "another node has the same id");
                }
                let (name, address, region) = (node.name.clone(), node.address.clone(), node.region.clone());
                let (shard, is_gateway) = (shards::shard_of_node(node), node.role == NodeRole::Gateway);
                nodes.push(Node { id, name, address, keys, shard, region, is_gateway });
            }
            Ok(_) => faults.add(
                &at.then("keys"),
                "cluster.node.keys",
                "at least one key is needed; generate one with `tidegate cluster keys`",
            ),
            Err(error) => faults.add(&at.then("keys"), "cluster.node.keys", error),
        }
    }
    let layout = shards::read_layout(cluster, nodes, &file.tenant, accounts, faults);
    let decides = cluster.decide_by.unwrap_or(SEM_VERSION);
    if !(OLDEST_SERVED_VERSION..=SEM_VERSION).contains(&decides) {
        faults.add(
            &at.then("decide_by"),
            "cluster.decide_by",
            format!("must be {OLDEST_SERVED_VERSION} to {SEM_VERSION} in this release, found {decides}; remove this key"),
        );
    }
    if !(1..=CELLS_MAX).contains(&cluster.cells) {
        faults.add(&at.then("cells"), "cluster.cells", format!("must be 1 to {CELLS_MAX}, found {}", cluster.cells));
    }
    if cluster.batch_ms > BATCH_MS_MAX {
        faults.add(&at.then("batch_ms"), "cluster.batch_ms", format!("must be 0 to {BATCH_MS_MAX}, found {}", cluster.batch_ms));
    }
    if cluster.name.is_empty() {
        faults.add(&at.then("name"), "cluster.name", "a cluster name is required; nodes with a different one are rejected");
    }
    let key_files = (base.join(&cluster.certificate), base.join(&cluster.private_key));
    let own = match Identity::read(&key_files.0, &key_files.1) {
        Ok(identity) => Some(identity.key()),
        Err(error) => {
            faults.add(
                &at.then("certificate"),
                "cluster.certificate",
                format!("{error}; generate a key pair with `tidegate cluster keys`"),
            );
            None
        }
    };
    let read_other = |(index, file): (usize, &PathBuf)| {
        secret(&base.join(file), &at.then("other_secret_files").at(index), "cluster.other_secret_files", faults)
    };
    let other_secrets = cluster.other_secret_files.iter().enumerate().filter_map(read_other).collect();
    let secret = secret(&base.join(&cluster.secret_file), &at.then("secret_file"), "cluster.secret_file", faults);
    let own = own?;
    let Some(me) = layout.nodes.iter().find(|node| node.keys.contains(&own)) else {
        faults.add(&at.then("certificate"), "cluster.certificate", format!("its key {own} is not listed in any [[cluster.node]]"));
        return None;
    };
    let listen = cluster.listen.clone().unwrap_or_else(|| me.address.clone());
    if let Err(problem) = super::address(&listen) {
        faults.add(&at.then("listen"), "cluster.listen", problem);
    }
    let digest: [u8; 32] = Sha256::digest(cluster.name.as_bytes()).into();
    let id = u64::from_le_bytes(digest[..8].try_into().ok()?);
    let (me, shard, batch_spacing) = (me.id, me.shard, Duration::from_millis(cluster.batch_ms));
    let cells = shard.and_then(|shard| layout.shard(shard)).map_or(0, |shard| shard.cells);
    let member = |Node { id, name, address, keys, is_gateway, .. }| Member { name, id, address, keys, is_gateway };
    let nodes = layout.nodes.iter().filter(|node| shard.is_some() && node.shard == shard).cloned().map(member).collect();
    let certificate = Sha256::digest(std::fs::read(&key_files.0).unwrap_or_default()).into();
    Some(Membership {
        cluster: id,
        me,
        listen,
        key_files,
        nodes,
        secret: secret?,
        other_secrets,
        certificate,
        decides,
        cells,
        batch_spacing,
        shard,
        layout,
    })
}

fn node_id(node: &ClusterNode, first_key: KeyId, at: &Field, faults: &mut Faults<'_>) -> NodeId {
    let Some(text) = &node.id else { return first_key.founded_node() };
    u64::from_str_radix(text, 16).ok().filter(|id| *id != 0).map(NodeId).unwrap_or_else(|| {
        faults.add(
            &at.then("id"),
            "cluster.node.id",
            "expected the first 16 hexadecimal digits of the key that the node began with",
        );
        first_key.founded_node()
    })
}

fn secret(file: &Path, at: &Field, name: &str, faults: &mut Faults<'_>) -> Option<Vec<u8>> {
    let mut fault = |problem: String| {
        let problem = format!("{}: {problem}; generate one with `openssl rand -hex 32` and copy it to every node", file.display());
        faults.add(at, name, problem);
    };
    match super::encoding::read_utf8(file) {
        Ok(text) => {
            let secret = text.lines().next().unwrap_or("").trim().as_bytes().to_vec();
            if secret.len() >= SECRET_BYTES_MIN {
                return Some(secret);
            }
            fault(format!("its first line has {} bytes, {SECRET_BYTES_MIN} are needed", secret.len()));
        }
        Err(error) => fault(error.to_string()),
    }
    None
}
