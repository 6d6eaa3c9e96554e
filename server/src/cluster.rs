//! This node's way to the others: keys and addresses of the configuration, made into a running transport.
//!
//! Everything between nodes is encrypted, and both sides are proven by their keys. What is said over the transport is the router's
//! matter.

pub(crate) mod data_key;
mod secrets;

pub(crate) use secrets::{MustRestart, Secrets, Signing};

use crate::config::{Change, Membership, Node};
use crate::data_dir::secret::fingerprint;
use anyhow::{Context, anyhow, ensure};
use axum::routing::MethodRouter;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tidegate_feature::{JobMonitor, JobRunner};
use tidegate_journal::RealDisk;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId};
use tidegate_router::cluster::Transport;
use tidegate_router::node::NodeConfig;
use tidegate_router::node::{Cells, NodeHandle};
use tidegate_wire::{AllowList, Config, Identity, NodeWire};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinSet;

/// The transport as the router knows it. It runs, with Raft, on a runtime of its own, so that clients cannot delay a heartbeat.
pub struct Carrier {
    wire: NodeWire,
    pub(crate) secrets: Arc<Secrets>,
    consensus: Handle,
    clients: Handle,
    gateways: RwLock<BTreeSet<NodeId>>,
    names: RwLock<BTreeMap<NodeId, String>>,
    /// The other nodes' addresses, as they are listed.
    addresses: RwLock<BTreeMap<NodeId, String>>,
    outsiders: Arc<RwLock<BTreeMap<NodeId, Outsider>>>,
    /// For requests of this node to itself. The transport owns the services.
    services: RwLock<BTreeMap<u8, Weak<dyn Service>>>,
}

/// What nodes must agree on. A node tells it to another's `tidegate doctor`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Description {
    pub(crate) cells: u32,
    pub(crate) secret_fingerprint: String,
    /// Those of the other secrets that it accepts.
    #[serde(default)]
    other_fingerprints: Vec<String>,
    /// Each node's shard, which an edge lacks, and whether it is a gateway.
    pub(crate) roles: BTreeMap<u64, (Option<u32>, bool)>,
}

impl Description {
    pub(crate) fn of(own: &Membership) -> Self {
        let roles = own.layout.nodes.iter().map(|node| (node.id.0, (node.shard.map(|shard| shard.0), node.is_gateway))).collect();
        let other_fingerprints = own.other_secrets.iter().map(|secret| fingerprint(secret)).collect();
        Self { cells: own.cells, secret_fingerprint: fingerprint(&own.secret), other_fingerprints, roles }
    }

    /// Whether it accepts what the other node signs.
    pub(crate) fn accepts(&self, other: &Self) -> bool {
        self.secret_fingerprint == other.secret_fingerprint || self.other_fingerprints.contains(&other.secret_fingerprint)
    }
}

/// A listed node that is not of this node's shard.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outsider {
    OtherShard,
    Edge,
}

impl Outsider {
    /// A shard's log, keys and files are for its own nodes alone.
    fn may_ask(self, service: ServiceId) -> bool {
        match service {
            ServiceId::Shards | ServiceId::Sockets => true,
            ServiceId::Moves | ServiceId::Administration => self == Self::OtherShard,
            _ => false,
        }
    }
}

/// A service that refuses the nodes which may not ask it.
struct Guarded(Arc<RwLock<BTreeMap<NodeId, Outsider>>>, Arc<dyn Service>);

impl Service for Guarded {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        if self.0.read().get(&from).is_some_and(|outsider| !outsider.may_ask(request.service)) {
            return Box::pin(std::future::ready(Err(Refused::Unknown)));
        }
        self.1.serve(from, request)
    }
}

/// Stands in for a service until that has started.
struct NotStarted;

impl Service for NotStarted {
    fn serve(&self, _: NodeId, _: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        Box::pin(std::future::ready(Err(Refused::Busy)))
    }
}

/// How long a restored or converted node looks for others that run without it.
const MEMBERS_WITHIN: Duration = Duration::from_secs(2);
/// The pause between two look-ups of a node that is not connected.
const RESOLVE_EVERY: Duration = Duration::from_secs(2);

/// A node's connection to its cluster. Dropping it stops the consensus runtime.
pub struct Link {
    /// The transport to the other nodes.
    pub carrier: Arc<Carrier>,
    _runtime: Consensus,
}

struct Consensus(Option<Runtime>);

impl Drop for Consensus {
    fn drop(&mut self) {
        // A plain drop would wait for its threads, which is not allowed in async code.
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

impl Link {
    /// A handler of `/readyz` that also fails, and says why, while this node's secrets do not fit the cluster's.
    pub(crate) fn check_ready<S: Clone + 'static>(&self, handler: MethodRouter<S>) -> MethodRouter<S> {
        handler.layer(axum::middleware::from_fn_with_state(Arc::downgrade(&self.carrier.secrets), Secrets::check_ready))
    }

    /// Takes the secrets and the key of a configuration that was read again; says which of them changed.
    pub(crate) async fn reload(&self, membership: &Membership, change: &Change) -> anyhow::Result<Vec<String>> {
        let mut done = Vec::new();
        if change.node_key {
            self.carrier.wire.show(wire_config(membership)?.identity);
            done.push("this node's key".to_owned());
        }
        self.carrier.secrets.reload(membership).await?;
        self.carrier.describe(membership);
        done.extend(change.secrets.then(|| "the cluster's secrets".to_owned()));
        Ok(done)
    }

    /// Tells the other nodes that this one leaves.
    pub async fn leave(self) {
        self.carrier.wire.leave().await;
    }
}

impl Wire for Carrier {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        if self.secrets.is_isolated() {
            return Box::pin(std::future::ready(Err(WireError::Unreachable)));
        }
        self.wire.request(peer, request, deadline)
    }
}

impl Transport for Carrier {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        let is_raft = matches!(id, ServiceId::Raft | ServiceId::RecordLog | ServiceId::Records);
        let is_brief = is_raft || matches!(id, ServiceId::Control | ServiceId::Cell | ServiceId::Blob | ServiceId::Shards);
        let service: Arc<dyn Service> = if is_brief { service } else { Arc::new(OnRuntime(self.clients.clone(), service)) };
        self.services.write().insert(id as u8, Arc::downgrade(&service));
        let service = self.secrets.unless_isolated(service);
        self.wire.serve(id, Arc::new(Guarded(Arc::clone(&self.outsiders), service)));
    }

    fn consensus_runtime(&self) -> Option<Handle> {
        Some(self.consensus.clone())
    }

    fn is_gateway(&self, node: NodeId) -> bool {
        self.gateways.read().contains(&node)
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        self.names.read().get(&node).cloned()
    }
}

/// A service that does a channel's work, such as a forwarded callback, and so belongs on the clients' runtime.
struct OnRuntime(Handle, Arc<dyn Service>);

impl Service for OnRuntime {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        // The set aborts the task when the request is given up.
        let (mut task, service) = (JoinSet::new(), Arc::clone(&self.1));
        task.spawn_on(async move { service.serve(from, request).await }, &self.0);
        Box::pin(async move { task.join_next().await.and_then(Result::ok).unwrap_or(Err(Refused::Closing)) })
    }
}

/// Starts the node's cells on its transport; `dir` is its data directory.
pub async fn join(membership: &Membership, link: &Link, cells: Vec<(NodeConfig, RealDisk)>, dir: &Path) -> anyhow::Result<Cells> {
    let (first, _) = cells.first().context("a node without a cell")?;
    let nodes = membership.nodes.iter().map(|member| member.id).collect();
    let mut cluster = tidegate_router::cluster::ClusterConfig::new(nodes, membership.me, entropy()?, &first.cell);
    cluster.placement = Some(dir.join("placement"));
    cluster.decides = membership.decides;
    let joined = tidegate_listener::join_cells(cells, cluster, link.carrier.clone()).await;
    joined.context("the node did not join its cluster")
}

/// Where the log lies. A node alone and one of several write it differently, so each has a place of its own, and a node that finds the
/// other one's log refuses to begin anew beside it.
pub fn log_directory(dir: &Path, is_member: bool) -> anyhow::Result<PathBuf> {
    let log = find_log(dir, is_member)?;
    if is_member {
        std::fs::create_dir_all(&log).with_context(|| format!("{} cannot be created", log.display()))?;
    }
    Ok(log)
}

/// The same without creating anything.
pub(crate) fn find_log(dir: &Path, is_member: bool) -> anyhow::Result<PathBuf> {
    let shared = dir.join("cluster");
    if !is_member {
        let is_shared = shared.exists() || dir.join(crate::data_dir::CONVERTED).exists();
        ensure!(!is_shared, "{} holds the log of a cluster node: add the node's [cluster] settings", dir.display());
        return Ok(dir.to_owned());
    }
    let names = std::fs::read_dir(dir).with_context(|| format!("{} cannot be read", dir.display()))?;
    let is_alone = names.flatten().any(|entry| entry.file_name().to_string_lossy().starts_with("wal-"));
    ensure!(!is_alone, "{} holds the log of a standalone node: start a cluster with new directories", dir.display());
    Ok(shared)
}

/// The name of another node of this shard that runs as a member of a group. It waits a moment for nodes that do not answer.
pub(crate) async fn running_member(membership: &Membership, link: &Link) -> Option<String> {
    let others: Vec<_> = membership.nodes.iter().filter(|node| node.id != membership.me).collect();
    let until = tokio::time::Instant::now() + MEMBERS_WITHIN;
    loop {
        let is_up = |id| link.carrier.wire.peers().iter().any(|peer| peer.node == id && peer.standing.is_up());
        let is_last = others.iter().all(|node| is_up(node.id)) || tokio::time::Instant::now() > until;
        for node in others.iter().filter(|node| is_up(node.id)) {
            if tidegate_router::cluster::is_member(&*link.carrier, node.id).await {
                return Some(node.name.clone());
            }
        }
        if is_last {
            return None;
        }
        tokio::time::sleep(MEMBERS_WITHIN / 20).await;
    }
}

fn allowed(membership: &Membership) -> AllowList {
    let keys = membership.layout.nodes.iter().flat_map(|member| member.keys.iter().map(|key| (*key, member.id)));
    keys.fold(AllowList::new(), |allow, (key, node)| allow.allow(key, node))
}

/// Tells a running node's cells who is to vote. The transport must have met the nodes.
pub(crate) fn list(membership: &Membership, cells: &Cells) {
    for cluster in cells.all().iter().filter_map(NodeHandle::cluster) {
        cluster.list(membership.nodes.iter().map(|member| member.id).collect());
    }
}

impl Carrier {
    pub(crate) fn wire(&self) -> &NodeWire {
        &self.wire
    }

    /// Runs jobs on the consensus runtime, until the node's [`Link`] is dropped.
    pub(crate) fn job_runner(&self, monitor: &JobMonitor) -> JobRunner {
        let _entered = self.consensus.enter();
        JobRunner::new(monitor)
    }

    /// A request to any node, this one included.
    pub(crate) async fn ask(&self, node: NodeId, request: Request, deadline: Millis) -> Result<Vec<u8>, WireError> {
        if node != self.wire.node() {
            return self.request(node, request, deadline).await;
        }
        let service = self.services.read().get(&(request.service as u8)).and_then(Weak::upgrade);
        let answer = service.ok_or(WireError::Refused(Refused::Unknown))?.serve(node, request);
        let answer = tokio::time::timeout(Duration::from_millis(deadline.0), answer).await;
        answer.map_err(|_| WireError::TimedOut)?.map_err(WireError::Refused)
    }

    fn describe(&self, membership: &Membership) {
        let description = serde_json::to_vec(&Description::of(membership)).unwrap_or_default();
        tidegate_wire::describe_to_probes(&self.wire, description);
    }

    /// Trusts and calls the listed nodes, and no others. Edges do not call each other.
    pub(crate) fn meet(self: &Arc<Self>, membership: &Membership) {
        let (wire, mut addresses, all) = (&self.wire, self.addresses.write(), &membership.layout.nodes);
        let is_listed = |node: &NodeId| all.iter().any(|member| member.id == *node);
        let _entered = self.consensus.enter();
        // Before a new node is trusted. One that has gone stays, in case a request of its is still on the way.
        let mut outsiders = self.outsiders.write();
        outsiders.retain(|node, _| !is_listed(node));
        let outsider = |node: &Node| (node.id, if node.shard.is_some() { Outsider::OtherShard } else { Outsider::Edge });
        outsiders.extend(all.iter().filter(|node| node.shard.is_none() || node.shard != membership.shard).map(outsider));
        drop(outsiders);
        self.describe(membership);
        wire.allow(allowed(membership));
        wire.peers().into_iter().map(|peer| peer.node).filter(|node| !is_listed(node)).for_each(|node| wire.forget(node));
        addresses.retain(|node, _| is_listed(node));
        for member in all.iter().filter(|member| member.id != membership.me && member.shard.or(membership.shard).is_some()) {
            if addresses.insert(member.id, member.address.clone()).as_ref() != Some(&member.address) {
                self.consensus.spawn(find(Arc::downgrade(self), member.id, member.address.clone()));
            }
        }
        self.names.write().extend(all.iter().map(|member| (member.id, member.name.clone())));
        // A removed gateway stays in the set: until the cells have the new list, it would pass for a voter.
        let mut gateways = self.gateways.write();
        gateways.retain(|node| !is_listed(node));
        gateways.extend(membership.nodes.iter().filter(|member| member.is_gateway).map(|member| member.id));
    }
}

/// Looks up a node's address whenever it is not connected, for as long as it is listed there. The name of a stopped node may not
/// resolve, and may lead elsewhere after its restart.
async fn find(carrier: Weak<Carrier>, node: NodeId, address: String) {
    let (mut is_wanted, mut has_warned) = (true, false);
    loop {
        let found = if is_wanted { Some(resolve(&address).await) } else { None };
        {
            let Some(carrier) = carrier.upgrade() else { return };
            let listed = carrier.addresses.read();
            if listed.get(&node) != Some(&address) {
                return;
            }
            match found {
                Some(Ok(found)) => carrier.wire.meet(node, found),
                Some(Err(error)) if !std::mem::replace(&mut has_warned, true) => tracing::warn!("{error:#}; will retry"),
                _ => {}
            }
            is_wanted = !carrier.wire.peers().iter().any(|peer| peer.node == node && peer.standing.is_up());
        }
        tokio::time::sleep(RESOLVE_EVERY).await;
    }
}

pub(crate) fn wire_config(membership: &Membership) -> anyhow::Result<Config> {
    let identity = Identity::read(&membership.key_files.0, &membership.key_files.1).context("this node's key")?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    let incarnation = u64::try_from(now.as_millis())?;
    Ok(Config::new(membership.cluster, membership.me, incarnation, identity, allowed(membership)))
}

/// Starts an edge's transport.
pub(crate) async fn connect(membership: &Membership) -> anyhow::Result<Link> {
    let link = start_transport(membership, None).await?;
    link.carrier.consensus.spawn(Secrets::keep_comparing(Arc::downgrade(&link.carrier.secrets)));
    Ok(link)
}

/// Starts a data node's transport, and returns the key of its stored data with it. Call it before anything is created in `dir`.
pub(crate) async fn connect_data_node(membership: &Membership, dir: &Path) -> anyhow::Result<(Link, Vec<u8>)> {
    // A second process must not pass for the node that runs on this directory.
    let log = Some(dir.join("cluster")).filter(|log| log.is_dir()).unwrap_or_else(|| dir.to_owned());
    let _lock = RealDisk::open(&log).with_context(|| format!("{} cannot be used for the log", log.display()))?;
    let found = data_key::find(dir, &membership.secrets())?;
    let link = start_transport(membership, Some((dir, &found))).await?;
    let key = link.carrier.secrets.obtain_data_key(dir, found).await?;
    link.carrier.consensus.spawn(Secrets::keep_comparing(Arc::downgrade(&link.carrier.secrets)));
    Ok((link, key))
}

async fn start_transport(membership: &Membership, data: Option<(&Path, &data_key::Found)>) -> anyhow::Result<Link> {
    let config = Config { allow: AllowList::new(), ..wire_config(membership)? };
    let listen = resolve(&membership.listen).await?;
    let threads = std::thread::available_parallelism().map_or(1, |cores| (cores.get() / 4).clamp(1, 4));
    let runtime = Builder::new_multi_thread().worker_threads(threads).thread_name("consensus").enable_all().build();
    let runtime = runtime.context("the runtime did not start")?;
    let (consensus, runtime) = (runtime.handle().clone(), Consensus(Some(runtime)));
    // A node without a notice passes for one that is too old, so nobody is let in before it is published.
    let (wire, secrets) = {
        let _entered = consensus.enter();
        let wire = NodeWire::start(config, listen).context("the cluster port")?;
        let secrets = Secrets::new(wire.clone(), membership, data);
        if data.is_some() {
            // A node without this service passes for one without a history, and a new node would not wait for its copy.
            wire.serve(ServiceId::History, Arc::new(NotStarted));
        }
        wire.allow(allowed(membership));
        (wire, secrets)
    };
    let carrier = Arc::new(Carrier {
        wire,
        secrets,
        consensus,
        clients: Handle::current(),
        gateways: RwLock::default(),
        names: RwLock::default(),
        addresses: RwLock::default(),
        outsiders: Arc::default(),
        services: RwLock::default(),
    });
    carrier.meet(membership);
    Ok(Link { carrier, _runtime: runtime })
}

/// The first address behind a name.
pub(crate) async fn resolve(address: &str) -> anyhow::Result<SocketAddr> {
    let name = address.to_owned();
    let found = tokio::task::spawn_blocking(move || name.to_socket_addrs().map(|mut found| found.next())).await?;
    found.with_context(|| format!("{address} cannot be resolved"))?.ok_or_else(|| anyhow!("{address} resolves to no address"))
}

/// A number of the system's, another one each time.
pub fn entropy() -> anyhow::Result<u64> {
    let bytes = crate::system::random()?;
    Ok(u64::from_le_bytes(bytes[..8].try_into()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use tidegate_model::CellId;

    struct Open;

    impl Service for Open {
        fn serve(&self, _: NodeId, _: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
            Box::pin(std::future::ready(Ok(Vec::new())))
        }
    }

    #[test]
    fn only_a_shards_own_nodes_reach_its_log_and_its_stores() {
        let outsiders = BTreeMap::from([(NodeId(2), Outsider::OtherShard), (NodeId(3), Outsider::Edge)]);
        let guarded = Guarded(Arc::new(RwLock::new(outsiders)), Arc::new(Open));
        let all: Vec<ServiceId> = (0..=u8::MAX).filter_map(ServiceId::from_number).collect();
        let answered = |node| -> Vec<ServiceId> {
            let ask = |service| guarded.serve(NodeId(node), Request { service, cell: CellId(1), body: Vec::new() });
            all.iter().copied().filter(|service| matches!(ask(*service).now_or_never(), Some(Ok(_)))).collect()
        };
        assert_eq!(answered(1), all);
        assert_eq!(answered(2), [ServiceId::Shards, ServiceId::Moves, ServiceId::Sockets, ServiceId::Administration]);
        assert_eq!(answered(3), [ServiceId::Shards, ServiceId::Sockets]);
    }
}
