//! This node's way to the others: keys and addresses of the configuration, made into a running transport.
//!
//! Everything between nodes is encrypted, and both sides are proven by their keys. What is said over the transport is the router's
//! matter.

use crate::config::Membership;
use anyhow::{Context, anyhow, ensure};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_journal::RealDisk;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId};
use tidegate_router::cluster::{ClusterConfig, Transport};
use tidegate_router::node::{Cells, Node, NodeConfig, NodeHandle};
use tidegate_wire::{AllowList, Config, Identity, NodeWire};

/// The transport as the router knows it.
pub struct Carrier(pub NodeWire);

impl Wire for Carrier {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        self.0.request(peer, request, deadline)
    }
}

impl Transport for Carrier {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.0.serve(id, service);
    }
}

/// Starts the node's transport and its cells on it; `dir` is its data directory.
pub async fn join(membership: &Membership, cells: Vec<(NodeConfig, RealDisk)>, dir: &Path) -> anyhow::Result<(Cells, NodeWire)> {
    let (first, _) = cells.first().context("a node without a cell")?;
    let wire = transport(membership).await?;
    let nodes = membership.nodes.iter().map(|member| member.id).collect();
    let mut cluster = ClusterConfig::new(nodes, membership.me, entropy()?, &first.cell);
    cluster.placement = Some(dir.join("placement"));
    cluster.decides = membership.decides;
    let runtime = tokio::runtime::Handle::current();
    let joined = Node::join_cells(cells, cluster, Arc::new(Carrier(wire.clone())), &runtime).await;
    Ok((joined.context("the node did not join its cluster")?, wire))
}

/// Where the log lies. A node alone and one of several write it differently, so each has a place of its own, and a node that finds the
/// other one's log refuses to begin anew beside it.
pub fn log_directory(dir: &Path, is_member: bool) -> anyhow::Result<PathBuf> {
    let shared = dir.join("cluster");
    if !is_member {
        ensure!(!shared.exists(), "{} holds the log of a cluster node: add the node's [cluster] settings", dir.display());
        return Ok(dir.to_owned());
    }
    let names = std::fs::read_dir(dir).with_context(|| format!("{} cannot be read", dir.display()))?;
    let is_alone = names.flatten().any(|entry| entry.file_name().to_string_lossy().starts_with("wal-"));
    ensure!(!is_alone, "{} holds the log of a standalone node: start a cluster with new directories", dir.display());
    std::fs::create_dir_all(&shared).with_context(|| format!("{} cannot be created", shared.display()))?;
    Ok(shared)
}

fn allowed(membership: &Membership) -> AllowList {
    let keys = membership.nodes.iter().flat_map(|member| member.keys.iter().map(|key| (*key, member.id)));
    keys.fold(AllowList::new(), |allow, (key, node)| allow.allow(key, node))
}

/// Where the other nodes listen.
async fn addresses(membership: &Membership) -> anyhow::Result<Vec<(NodeId, SocketAddr)>> {
    let mut found = Vec::new();
    for member in membership.nodes.iter().filter(|member| member.id != membership.me) {
        found.push((member.id, resolve(&member.address).await.with_context(|| format!("node \"{}\"", member.name))?));
    }
    Ok(found)
}

/// Has a running node know another list: whom it trusts and calls, and who is to vote.
pub async fn list(membership: &Membership, wire: &NodeWire, cells: &Cells) -> anyhow::Result<()> {
    let addresses = addresses(membership).await?;
    wire.allow(allowed(membership));
    let gone =
        wire.peers().into_iter().map(|peer| peer.node).filter(|node| !membership.nodes.iter().any(|member| member.id == *node));
    gone.for_each(|node| wire.forget(node));
    addresses.into_iter().for_each(|(node, address)| wire.meet(node, address));
    for cluster in cells.all().iter().filter_map(NodeHandle::cluster) {
        cluster.list(membership.nodes.iter().map(|member| member.id).collect());
    }
    Ok(())
}

async fn transport(membership: &Membership) -> anyhow::Result<NodeWire> {
    let identity = Identity::read(&membership.key_files.0, &membership.key_files.1).context("this node's key")?;
    let allow = allowed(membership);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    let incarnation = u64::try_from(now.as_millis())?;
    let config = Config::new(membership.cluster, membership.me, incarnation, identity, allow);
    let listen = resolve(&membership.listen).await?;
    let wire = NodeWire::start(config, listen).context("the cluster port")?;
    addresses(membership).await?.into_iter().for_each(|(node, address)| wire.meet(node, address));
    Ok(wire)
}

/// The first address behind a name.
async fn resolve(address: &str) -> anyhow::Result<SocketAddr> {
    let name = address.to_owned();
    let found = tokio::task::spawn_blocking(move || name.to_socket_addrs().map(|mut found| found.next())).await?;
    found.with_context(|| format!("{address} cannot be resolved"))?.ok_or_else(|| anyhow!("{address} resolves to no address"))
}

/// A number of the system's, another one each time.
pub fn entropy() -> anyhow::Result<u64> {
    let bytes = crate::system::random()?;
    Ok(u64::from_le_bytes(bytes[..8].try_into()?))
}
