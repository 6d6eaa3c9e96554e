//! A node among shards: where each tenant is, which nodes can serve it, and what the shards share.
//!
//! [`Directory`] is the node's copy of where the tenants are. [`Shards`] adds the other nodes: it asks them, keeps their [`Report`]s
//! and exchanges the directory, API tokens and users with them. With one shard and no edge, nothing here sends anything.

mod directory;
mod exchange;
#[cfg(test)]
mod golden_tests;
mod messages;
mod rows;
mod sets;
mod writer;

pub(crate) use crate::config::{PublicName, Shard};
pub(crate) use directory::{Directory, stored_shard, tenants_elsewhere};
pub(crate) use rows::{Change, ChangeError, Entry, State};

use crate::cluster::{self, Carrier, Link};
use crate::config::Membership;
use exchange::Rounds;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use sets::{Grants, Set};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_feature::{Job, JobMonitor, JobRunner};
use tidegate_model::name::mix;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, WireError};
use tidegate_model::{CellId, Millis, NodeId, ShardId, TenantId};
use tidegate_router::cluster::{Transport, Written, relay_writes};
use tidegate_router::documents::Documents;
use tidegate_router::node::{Cells, NodeHandle};
use tidegate_router::replicated::Shelf;
use tidegate_wire::NodeWire;
use tokio::time::Instant;

/// An older report says nothing about a node's present.
const FRESH: Duration = Duration::from_millis(2_500);
/// The time over which load is averaged, about.
const LOAD_WINDOW: Duration = Duration::from_secs(10);

/// What a data node says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) ready: bool,
    pub(crate) release: String,
    /// The cells that it leads.
    pub(crate) leads: Vec<CellId>,
    /// Log entries a second, by cell.
    pub(crate) load: Vec<u64>,
    /// The number of tenants, by cell.
    pub(crate) tenants: Vec<u32>,
    /// The digest of its directory.
    directory: u64,
    /// Those of its tokens and of its shared documents.
    grants: [u64; 2],
}

/// See the module head. It has all methods of [`Directory`].
pub(crate) struct Shards {
    directory: Arc<Directory>,
    carrier: Arc<Carrier>,
    jobs: JobRunner,
    /// Never set on an edge.
    data: OnceLock<Data>,
    reports: RwLock<BTreeMap<NodeId, (Report, Instant)>>,
    /// The nodes that list other shards or nodes. Only a data node looks for them.
    differing: RwLock<BTreeSet<NodeId>>,
    /// For [`Report::grants`].
    summaries: [AtomicU64; 2],
    is_loaded: AtomicBool,
    refreshes: Rounds,
    /// Held by the leader through one change.
    writing: tokio::sync::Mutex<()>,
}

struct Data {
    cells: Cells,
    grants: Arc<Grants>,
    load: Mutex<Load>,
}

/// A moving average of each cell's log entries a second.
#[derive(Default)]
struct Load {
    /// When it was last measured, and each cell's newest entry then.
    last: Option<(Instant, Vec<u64>)>,
    rates: Vec<f64>,
}

impl std::ops::Deref for Shards {
    type Target = Directory;

    fn deref(&self) -> &Directory {
        &self.directory
    }
}

/// Connects an edge to the shards. It returns with the directory, unless no shard answers within a few seconds.
pub(crate) async fn start_edge(membership: &Membership, monitor: &JobMonitor) -> anyhow::Result<(Arc<Shards>, Link)> {
    let link = cluster::connect(membership).await?;
    let shards = Shards::new(Directory::in_memory(membership), &link.carrier, monitor);
    shards.catch_up().await;
    Ok((shards, link))
}

impl Shards {
    /// Its jobs run until the carrier's [`Link`] is dropped.
    pub(crate) fn new(directory: Arc<Directory>, carrier: &Arc<Carrier>, monitor: &JobMonitor) -> Arc<Self> {
        let shards = Arc::new(Self {
            directory,
            carrier: Arc::clone(carrier),
            jobs: carrier.job_runner(monitor),
            data: OnceLock::new(),
            reports: RwLock::default(),
            differing: RwLock::default(),
            summaries: Default::default(),
            is_loaded: AtomicBool::new(false),
            refreshes: Rounds::default(),
            writing: tokio::sync::Mutex::default(),
        });
        shards.serve(ServiceId::Shards, Arc::new(messages::Answers(Arc::downgrade(&shards))));
        shards.jobs.start(Job::new("shard-reports", Arc::clone(&shards), Self::keep_reports));
        shards
    }

    /// A data node reports on its cells, and shares its tokens and users, from now on.
    pub(crate) fn attach(self: &Arc<Self>, cells: &Cells, tokens: Arc<dyn Shelf>, documents: Arc<Documents>) {
        let grants = Arc::new(Grants::new(tokens, documents));
        self.data.get_or_init(|| Data { cells: cells.clone(), grants, load: Mutex::default() });
        let shards = Arc::downgrade(self);
        let relay = move |written: Written| -> BoxFuture<()> {
            let shards = shards.upgrade().filter(|shards| shards.is_sharded());
            Box::pin(async move {
                match (shards, written) {
                    (Some(shards), Written::Tokens(tokens)) => shards.push(Set::Tokens, tokens).await,
                    (Some(shards), Written::Document(one)) if sets::is_shared(&one) => shards.push(Set::Documents, vec![one]).await,
                    _ => {}
                }
            })
        };
        if let Some(cluster) = cells.first().cluster() {
            relay_writes(cluster, Box::new(relay));
        }
        self.jobs.start(Job::fallible("shard-grants", Arc::clone(self), Self::keep_grants));
        self.jobs.start(Job::new("shard-lists", Arc::clone(self), Self::keep_comparing_lists));
    }

    /// Takes the shards and nodes of a configuration that was read again.
    pub(crate) fn list_again(&self, membership: &Membership) {
        self.carrier.meet(membership);
        self.directory.set_layout(&membership.layout);
    }

    /// Whether the directory has been compared with a data node's since the start.
    pub(crate) fn is_loaded(&self) -> bool {
        self.is_loaded.load(Ordering::Acquire)
    }

    pub(crate) fn directory(&self) -> Arc<Directory> {
        Arc::clone(&self.directory)
    }

    pub(crate) fn wire(&self) -> &NodeWire {
        self.carrier.wire()
    }

    /// Answers a service's requests from now on.
    pub(crate) fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.carrier.serve(id, service);
    }

    pub(crate) fn is_connected(&self, node: NodeId) -> bool {
        self.connected().contains(&node)
    }

    /// Whether a node's file lists other shards or nodes than this one's.
    pub(crate) fn lists_differ(&self, node: NodeId) -> bool {
        self.differing.read().contains(&node)
    }

    /// This node too.
    fn connected(&self) -> Vec<NodeId> {
        self.wire().peers().into_iter().filter(|peer| peer.standing.is_up()).map(|peer| peer.node).chain([self.me()]).collect()
    }

    /// What a data node last said, and how long ago.
    pub(crate) fn report(&self, node: NodeId) -> Option<(Report, Duration)> {
        self.reports.read().get(&node).map(|(report, at)| (report.clone(), at.elapsed()))
    }

    /// The node that said last that it leads a cell, if that was lately.
    pub(crate) fn leader_of(&self, shard: ShardId, cell: CellId) -> Option<NodeId> {
        let (layout, reports) = (self.layout(), self.reports.read());
        let leads = |node: &NodeId| {
            let (_, at) = reports.get(node).filter(|(report, at)| report.leads.contains(&cell) && at.elapsed() < FRESH)?;
            Some((*at, *node))
        };
        layout.shard(shard)?.nodes.iter().filter_map(leads).max().map(|(_, node)| node)
    }

    /// A shard's connected nodes, the best first: ready ones, then those that lead no more than their share of the cells, then in an
    /// order that the tenant and the hash choose. A node that comes or goes changes the order of no others.
    pub(crate) fn nodes_for(&self, shard: ShardId, tenant: TenantId, hash: u64) -> Vec<NodeId> {
        let (layout, connected) = (self.layout(), self.connected());
        let Some(shard) = layout.shard(shard) else { return Vec::new() };
        let mut nodes: Vec<NodeId> = shard.nodes.iter().copied().filter(|node| connected.contains(node)).collect();
        let (reports, share) = (self.reports.read(), shard.cells as usize / nodes.len().max(1));
        nodes.sort_by_cached_key(|node| {
            let report = reports.get(node).filter(|(_, at)| at.elapsed() < FRESH).map(|(report, _)| report);
            let (is_ready, leads) = report.map_or((false, 0), |report| (report.ready, report.leads.len()));
            (!is_ready, leads > share, mix(mix(hash ^ u64::from(tenant.0).rotate_left(32)) ^ node.0))
        });
        nodes
    }

    /// Asks a node of a shard. It tries the next one only if the request has had no effect.
    pub(crate) async fn ask(
        &self,
        shard: ShardId,
        service: ServiceId,
        body: Vec<u8>,
        deadline: Millis,
    ) -> Result<Vec<u8>, WireError> {
        let mut answer = Err(WireError::Unreachable);
        for node in self.nodes_for(shard, TenantId(0), self.me().0) {
            answer = self.ask_node(node, service, body.clone(), deadline).await;
            let is_refused = matches!(answer, Err(WireError::Refused(Refused::Unknown | Refused::Busy | Refused::Closing)));
            if !is_refused && answer != Err(WireError::Unreachable) {
                break;
            }
        }
        answer
    }

    /// Asks one node, which may be this one.
    pub(crate) async fn ask_node(
        &self,
        node: NodeId,
        service: ServiceId,
        body: Vec<u8>,
        deadline: Millis,
    ) -> Result<Vec<u8>, WireError> {
        self.carrier.ask(node, Request { service, cell: CellId::NONE, body }, deadline).await
    }

    fn own_report(&self) -> Option<Report> {
        let Data { cells, load, .. } = self.data.get()?;
        let clusters = cells.all().iter().filter_map(NodeHandle::cluster);
        let load = load.lock().rates.iter().map(|rate| rate.round() as u64).collect();
        Some(Report {
            ready: cells.is_ready() && self.carrier.secrets.why_unready().is_none(),
            release: env!("CARGO_PKG_VERSION").to_owned(),
            leads: clusters.filter(|cluster| cluster.leads()).map(|cluster| cluster.cell()).collect(),
            load,
            tenants: cells.all().iter().map(|cell| cell.residents().len() as u32).collect(),
            directory: self.table().summary,
            grants: self.summaries.each_ref().map(|summary| summary.load(Ordering::Relaxed)),
        })
    }

    fn measure_load(&self) {
        let Some(Data { cells, load, .. }) = self.data.get() else { return };
        let (now, applied) = (Instant::now(), cells.all().iter().map(|cell| cell.cell().applied().0).collect::<Vec<_>>());
        let Load { last, rates } = &mut *load.lock();
        rates.resize(applied.len(), 0.0);
        // Catching up is no load.
        if let Some((then, before)) = last.take() {
            let seconds = (now - then).as_secs_f64().max(0.001);
            let weight = (seconds / LOAD_WINDOW.as_secs_f64()).min(1.0);
            for ((rate, applied), before) in rates.iter_mut().zip(&applied).zip(before) {
                *rate += weight * (applied.saturating_sub(before) as f64 / seconds - *rate);
            }
        }
        *last = cells.is_ready().then_some((now, applied));
    }
}
