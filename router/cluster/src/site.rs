//! What all cells of a node have in common: one log, one transport, one pair of doors.
//!
//! ```text
//! transport ─ request for cell n ─ switch ─ that cell's `Cluster`          cell 1 ─┐
//!           ─ request for no cell ─ placement                              cell n ─┴─ one journal, one writer, one heartbeat
//! ```
//!
//! Cells are numbered from 1 without a gap, and every node has a replica of each. It refuses to know what happens in one.

mod probing;

use self::probing::keep_measuring;
use super::distance::{Distance, Patient};
use super::monitor::Lookout;
use super::placement::{Placement, Register};
use super::routing_table::Atlas;
use super::{Cluster, ClusterConfig, Inner, JoinError, Transport, gateway, health::Fitness, leader_term, peers, stores};
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tidegate_journal::Disk;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{CellId, Millis, NodeId, SeatId, TenantId};
use tokio::time::{Instant, Sleep, sleep_until};

/// See the module head.
pub(super) struct Site {
    /// Its deadlines allow for the distance.
    pub transport: Arc<dyn Transport>,
    /// The same with deadlines as they are given.
    pub direct: Arc<dyn Transport>,
    pub distance: Arc<Distance>,
    pub log: tidegate_replica::Node,
    /// The record store's, once it has started.
    pub record_log: OnceLock<tidegate_replica::Node>,
    pub runtime: tokio::runtime::Handle,
    /// Runs Raft and the heartbeats; the same as `runtime` unless the transport has its own.
    pub consensus: tokio::runtime::Handle,
    began: Instant,
    /// One a cell.
    pub lookouts: Arc<[Arc<Lookout>]>,
    cells: Box<[OnceLock<Weak<Inner>>]>,
    pub atlas: Arc<Atlas>,
    /// The record of tenants' homes.
    pub register: OnceLock<Arc<Register>>,
    /// Seats whose desks other nodes have.
    pub moved: Mutex<BTreeSet<(TenantId, SeatId)>>,
    /// Seats that were signed in at this node over HTTP.
    pub deskless: Mutex<BTreeSet<(TenantId, SeatId)>>,
    /// Who sends people away, and lets them in again.
    pub doors: OnceLock<Box<dyn Fn(bool) + Send + Sync>>,
    shedding: Mutex<BTreeSet<CellId>>,
    /// Cells that have not left.
    staying: AtomicUsize,
}

/// Where a cell stands in a list of all.
pub fn place_of(cell: CellId) -> Option<usize> {
    (cell.0 as usize).checked_sub(1)
}

/// Opens the node's log, which lies on the first of `disks`, and starts a replica of each cell, whose snapshots lie on its own. The first
/// start of a cluster returns once its nodes have found each other.
pub async fn open<D: Disk + Clone>(
    config: ClusterConfig,
    placement: Placement,
    transport: Arc<dyn Transport>,
    disks: &[D],
    runtime: tokio::runtime::Handle,
) -> Result<Vec<Cluster>, JoinError> {
    let ClusterConfig { nodes, log, decides, placement: file } = config;
    let me = log.node;
    if !nodes.contains(&me) {
        return Err(JoinError::Stranger { node: me });
    }
    let lookouts: Arc<[Arc<Lookout>]> = disks.iter().map(|_| Arc::default()).collect();
    let (wire, disk) = (Arc::new(Way(Arc::clone(&transport), Arc::clone(&lookouts))), disks[0].clone());
    let consensus = transport.consensus_runtime().unwrap_or_else(|| runtime.clone());
    let opened = consensus.spawn_blocking(move || (Distance::read(&disk), tidegate_replica::Node::open(disk, wire, log)));
    let (distance, opened) = opened.await.map_err(|_| JoinError::Runtime)?;
    let (log, opened) = opened?;
    let distance = Arc::new(distance);
    distance.apply(&log);
    for damage in &opened.damage {
        tracing::warn!(cell = %damage.cell, held = damage.held.0, "this node's log is being repaired from the other nodes: {}", damage.what);
    }
    let staying = AtomicUsize::new(disks.len());
    let (began, doors, shedding) = (Instant::now(), OnceLock::new(), Mutex::default());
    let (cells, moved) = (disks.iter().map(|_| OnceLock::new()).collect(), Mutex::default());
    let atlas = Arc::new(Atlas::new(placement.homes()));
    let deskless = Mutex::default();
    let site = Arc::new(Site {
        transport: Arc::new(Patient(Arc::clone(&transport), Arc::clone(&distance))),
        direct: transport,
        distance,
        log,
        record_log: OnceLock::new(),
        runtime,
        consensus,
        began,
        lookouts,
        cells,
        atlas,
        register: OnceLock::new(),
        moved,
        deskless,
        doors,
        shedding,
        staying,
    });
    let started = async {
        let register = Arc::new(Register::open(file, &placement)?);
        site.register.get_or_init(|| Arc::clone(&register));
        let cells: Arc<[OnceLock<Cluster>]> = disks.iter().map(|_| OnceLock::new()).collect();
        let distance = Arc::clone(&site.distance);
        let switch = Arc::new(Switch { cells: Arc::clone(&cells), register: Arc::clone(&register), distance });
        site.transport.serve(ServiceId::Raft, Arc::new(site.log.clone()));
        for service in [ServiceId::Control, ServiceId::Cell, ServiceId::Blob, ServiceId::Live] {
            site.transport.serve(service, switch.clone());
        }
        site.consensus.spawn(keep_measuring(Arc::downgrade(&site), nodes.clone(), disks[0].clone()));
        register.agree(&placement, &*site.transport, me, &site.voting(&nodes)).await?;
        let start = |(cell, (disk, served)): (u32, (&D, _))| {
            let has_log = opened.cells.contains(&CellId(cell));
            Cluster::start(Arc::clone(&site), CellId(cell), (nodes.clone(), decides), has_log, disk.clone(), served)
        };
        try_join_all((1..).zip(disks.iter().zip(cells.iter())).map(start)).await
    };
    let started = started.await;
    if started.is_err() {
        site.close().await;
    }
    started
}

impl Site {
    /// Those of `nodes` that are not gateways.
    pub fn voting(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        nodes.iter().copied().filter(|node| !self.transport.is_gateway(*node)).collect()
    }

    /// A cell's replica has started.
    pub fn note(&self, cluster: &Cluster) {
        if let Some(noted) = place_of(cluster.cell()).and_then(|place| self.cells.get(place)) {
            noted.get_or_init(|| Arc::downgrade(&cluster.inner));
        }
    }

    pub fn cell(&self, cell: CellId) -> Option<Cluster> {
        self.cells.get(place_of(cell)?)?.get()?.upgrade().map(|inner| Cluster { inner })
    }

    /// Cell 1 first; none for one that has not started, or has gone.
    pub fn cells(&self) -> impl Iterator<Item = Option<Cluster>> {
        (1..=self.cells.len() as u32).map(|cell| self.cell(CellId(cell)))
    }

    /// Until the next multiple of `every` since the node's start. What all cells do regularly is so done together, and an idle node is
    /// woken once for it.
    pub fn beat(&self, every: Duration) -> Sleep {
        let now = Instant::now();
        let past = (now - self.began).as_nanos() % every.as_nanos();
        sleep_until(now + every - Duration::from_nanos(past as u64))
    }

    /// People are sent away for as long as any cell wants it.
    pub fn shed(&self, cell: CellId, sheds: bool) {
        let mut shedding = self.shedding.lock();
        let were_open = shedding.is_empty();
        if sheds {
            shedding.insert(cell);
        } else {
            shedding.remove(&cell);
        }
        if let Some(doors) = self.doors.get().filter(|_| were_open != shedding.is_empty()) {
            doors(were_open);
        }
    }

    pub fn has_left(&self) -> bool {
        self.staying.load(Ordering::Acquire) == 0
    }

    /// One cell goes; with the last one the log ends.
    pub async fn leave(&self) {
        if self.staying.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.close().await;
        }
    }

    async fn close(&self) {
        if let Err(error) = self.log.close().await {
            tracing::warn!("{error}");
        }
    }
}

/// Hands a request to the cell that it names.
struct Switch {
    cells: Arc<[OnceLock<Cluster>]>,
    register: Arc<Register>,
    distance: Arc<Distance>,
}

impl Service for Switch {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = place_of(request.cell).and_then(|place| self.cells.get(place)?.get().cloned());
        match (request.service, cluster) {
            (ServiceId::Control, None) if request.body.is_empty() => Box::pin(std::future::ready(Ok(self.distance.answer()))),
            (ServiceId::Control, None) if request.cell.is_none() => Box::pin(Arc::clone(&self.register).answer(request.body)),
            (ServiceId::Control, Some(cluster)) => peers::Desk(cluster).serve(from, request),
            (ServiceId::Cell, Some(cluster)) => gateway::Counter(cluster).serve(from, request),
            (ServiceId::Blob, Some(cluster)) => stores::Keeper(cluster).serve(from, request),
            (ServiceId::Live, Some(cluster)) => leader_term::Desk(cluster).serve(from, request),
            _ => Box::pin(std::future::ready(Err(Refused::Unknown))),
        }
    }
}

/// The transport as the log has it.
struct Way(Arc<dyn Transport>, Arc<[Arc<Lookout>]>);

impl Wire for Way {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        // A leader that is heard and hears nothing would keep the others from electing. For forty looks at most: the log's progress
        // never hangs on this judgement.
        let is_muted = |lookout: &Arc<Lookout>| lookout.fitness() == Fitness::Apart;
        let is_muted = match place_of(request.cell) {
            Some(place) => self.1.get(place).is_some_and(is_muted),
            // The heartbeats of several.
            None => self.1.iter().any(is_muted) && self.1.iter().all(|lookout| lookout.fitness().is_apart()),
        };
        if is_muted {
            return Box::pin(std::future::ready(Err(WireError::Lost)));
        }
        self.0.request(peer, request, deadline)
    }
}
