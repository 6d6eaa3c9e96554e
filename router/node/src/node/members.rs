//! A node among others: joining, and what is looked after for as long as it is one of them.
//!
//! Whoever leads a cell brings its configured tenants into the log, as a node alone does at its start, and takes over seats whose desks have gone
//! with another node: their leases run from then on. Every node sees to it that a seat with a desk here counts as linked. All of it
//! compares what is with what should be, again and again, so that nothing hangs on a message that was lost.

use super::{Cells, Node, NodeConfig, NodeError, NodeHandle, TenantConfig, WeakNode, bootstrap, start_with};
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cell::cell::Sealer;
use tidegate_cluster::{Cluster, ClusterConfig, JoinError, Keyring, Placement, Reign, Transport};
use tidegate_core::Tenant;
use tidegate_journal::Disk;
use tidegate_model::ids::{CommandId, NodeId, SeatId, TenantId};
use tidegate_model::input::{SeatAct, SeatInput};
use tidegate_model::output::Presence;
use tidegate_model::port::SeatPort as _;
use tokio::time::{Instant, timeout};

/// Between two attempts at bringing tenants up.
const AGAIN: Duration = Duration::from_millis(50);
/// How often desks are compared with the state.
const COMPARE: Duration = Duration::from_secs(2);
/// How often the leader looks whether a node has come or gone, and then for seats without a desk.
const WATCH: Duration = Duration::from_millis(500);
/// How often the leader looks for seats without a desk although no node came or went: one may have restarted unnoticed.
const RECHECK: Duration = Duration::from_secs(30);

type Seat = (TenantId, SeatId);

/// What a cell of a cluster starts with, beside its configuration.
pub(super) struct Member {
    pub cluster: Cluster,
    /// Who seals, where the cell's own keys are not enough.
    pub sealer: Option<Arc<dyn Sealer>>,
    /// The tenants of all cells: any of them may come.
    pub everybody: Arc<[TenantConfig]>,
}

impl Node {
    /// Starts a node that is one of several: every one of them takes people's inputs, and one decides at a time. Returns once the node
    /// has joined, whether somebody leads yet or not ([`NodeHandle::is_ready`]); the very first start of a cluster waits for all of its
    /// nodes.
    ///
    /// # Errors
    /// [`NodeError`], by cause.
    pub async fn join<D>(
        config: NodeConfig,
        cluster: ClusterConfig,
        transport: Arc<dyn Transport>,
        disk: D,
        runtime: &tokio::runtime::Handle,
    ) -> Result<NodeHandle, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        Ok(Self::join_cells(vec![(config, disk)], cluster, transport, runtime).await?.first().clone())
    }

    /// As [`Self::join`], with several cells: cell 1 first, each with its tenants and a disk of its own for its snapshots. The log of all lies
    /// on the first one's. Every node of a cluster has as many.
    ///
    /// # Errors
    /// [`NodeError`], by cause; no cell runs then.
    pub async fn join_cells<D>(
        cells: Vec<(NodeConfig, D)>,
        cluster: ClusterConfig,
        transport: Arc<dyn Transport>,
        runtime: &tokio::runtime::Handle,
    ) -> Result<Cells, NodeError>
    where
        D: Disk + Clone + Send + 'static,
    {
        let (configs, disks): (Vec<NodeConfig>, Vec<D>) = cells.into_iter().unzip();
        let tenants: Vec<Vec<TenantId>> = configs.iter().map(|config| config.tenants.iter().map(|t| t.id).collect()).collect();
        let placement = Placement::of(&tenants).map_err(JoinError::from)?;
        let round = tidegate_cluster::round(&configs[0].cell);
        let all = tidegate_cluster::open(cluster, placement, transport, &disks, runtime.clone()).await?;
        let everybody: Arc<[TenantConfig]> = configs.iter().flat_map(|config| config.tenants.clone()).collect();
        let keys: Option<Arc<[_]>> = configs.iter().map(|config| config.keys.clone()).collect();
        let keys = keys.filter(|keys| keys.len() > 1);
        let start = |((config, disk), cell): ((NodeConfig, D), Cluster)| {
            let ring = |(own, all)| Arc::new(Keyring { own, all, atlas: Arc::clone(cell.atlas()) }) as Arc<dyn Sealer>;
            let sealer = config.keys.clone().zip(keys.clone()).map(ring);
            let member = Member { cluster: cell.clone(), sealer, everybody: Arc::clone(&everybody) };
            start_with(config, runtime, Some(member), Box::new(move |config, sink| cell.start_cell(config, disk, sink)))
        };
        let started = join_all(configs.into_iter().zip(disks).zip(all.clone()).map(start)).await;
        if started.iter().any(Result::is_err) {
            join_all(started.iter().flatten().map(NodeHandle::drain)).await;
            join_all(all.iter().map(Cluster::leave)).await;
        }
        let cells = Cells::new(started.into_iter().collect::<Result<_, _>>()?);
        tidegate_cluster::look_after_moves(all.clone()).await;
        if all.len() > 1 {
            runtime.spawn(tidegate_cluster::spread(all.clone()));
            if let Some(round) = round {
                runtime.spawn(tidegate_cluster::keep_snapshots_young(all, round));
            }
        }
        Ok(cells)
    }
}

impl NodeHandle {
    /// The cluster that this node belongs to, if it is not alone.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.inner.cluster.as_ref()
    }

    /// Who takes over seats that are signed in and have a desk nowhere, when this node leads.
    pub fn adopt_seats_with(&self, adopt: impl Fn(TenantId, &[SeatId]) + Send + Sync + 'static) {
        if let Some(cluster) = self.cluster() {
            cluster.adopt_with(Box::new(adopt));
        }
    }

    /// The cell and its live halves stand: the node speaks to the others from now on.
    pub(super) fn look_after_members(&self, tenants: Arc<[TenantConfig]>) {
        let Some(cluster) = self.cluster() else { return };
        cluster.attach(self.cell().clone(), Box::new(self.live().clone()), self.events().cloned(), Box::new(self.downgrade()));
        self.inner.runtime.spawn(Members::new(tenants).look_after(self.downgrade()));
    }

    /// Seats of all tenants that are signed in, with whether they are linked.
    async fn signed_in(&self) -> Vec<(Seat, bool)> {
        let mut found = Vec::new();
        for tenant in self.cell().status().tenants {
            let seats = |machine: &Tenant| {
                let seats = machine.seats().into_iter().filter(|seat| seat.presence != Presence::SignedOut);
                // An agent without a desk belongs to no node, and needs no lease.
                seats.filter(|seat| !machine.is_deskless(seat.seat)).map(|seat| (seat.seat, seat.linked)).collect::<Vec<_>>()
            };
            let seats = self.query(tenant, seats).await.unwrap_or_default();
            found.extend(seats.into_iter().map(|(seat, linked)| ((tenant, seat), linked)));
        }
        found
    }
}

/// What is looked after, and what was seen the last time.
pub(super) struct Members {
    /// Those of all cells.
    tenants: Arc<[TenantConfig]>,
    /// This cell's, when they were last brought up.
    residents: Vec<TenantId>,
    /// The last reign in which this node brought up what it leads.
    led: Option<Reign>,
    /// Nodes that were silent when desks were last compared.
    silent: BTreeSet<NodeId>,
    /// Comparisons to come: one more than is needed to be sure of what was seen.
    due: u32,
    /// When the last comparison was made.
    checked: Instant,
    orphans: BTreeSet<Seat>,
    unlinked: BTreeSet<Seat>,
}

impl Members {
    pub fn new(tenants: Arc<[TenantConfig]>) -> Self {
        let (silent, orphans, unlinked) = Default::default();
        Self { tenants, residents: Vec::new(), led: None, silent, due: 0, checked: Instant::now(), orphans, unlinked }
    }

    /// Until the node ends.
    pub async fn look_after(mut self, node: WeakNode) {
        let mut compared = Instant::now();
        loop {
            let Some(node) = node.upgrade() else { return };
            let Some(cluster) = node.cluster().filter(|cluster| !cluster.has_ended()).cloned() else { return };
            let (reign, residents) = (cluster.reign(), node.residents());
            if reign != self.led || residents != self.residents {
                self.residents = residents;
                self.led = match reign {
                    Some(_) if !self.bring_up(&node).await => None,
                    reign => reign,
                };
                // Also after a failure: one tenant's wrong roster must not close the doors of all.
                if reign.is_some() {
                    cluster.end_bootstrap();
                }
                self.due = 3;
            }
            if compared.elapsed() >= COMPARE {
                compared = Instant::now();
                self.relink(&node).await;
            }
            if self.led.is_some() {
                self.take_over(&node, &cluster).await;
            }
            drop(node);
            let pause = if reign == self.led { WATCH } else { AGAIN };
            let _either = timeout(pause, cluster.reign_after(reign)).await;
        }
    }

    /// Tenants that the log lacks, or has in part.
    async fn bring_up(&self, node: &NodeHandle) -> bool {
        for tenant in self.tenants.iter().filter(|tenant| self.residents.binary_search(&tenant.id).is_ok()) {
            if let Err(error) = bootstrap::bootstrap(node, tenant.clone()).await {
                tracing::warn!("{error}; will retry");
                return false;
            }
        }
        true
    }

    /// A seat with a desk here is linked, whatever another node took it for meanwhile.
    async fn relink(&mut self, node: &NodeHandle) {
        let desks: BTreeSet<Seat> = node.live().desks().into_iter().collect();
        if desks.is_empty() {
            self.unlinked.clear();
            return;
        }
        let seats = node.signed_in().await;
        let unlinked: BTreeSet<Seat> =
            seats.into_iter().filter(|(seat, linked)| !linked && desks.contains(seat)).map(|(seat, _)| seat).collect();
        // One that goes at this moment is gone the next time.
        for (tenant, seat) in unlinked.intersection(&self.unlinked).copied() {
            let mut command = [0; 16];
            if getrandom::fill(&mut command).is_ok() {
                let input = SeatInput { seat, command: CommandId(u128::from_be_bytes(command)), act: SeatAct::LinkUp };
                let _tried_again = node.command(tenant, input).await;
            }
        }
        self.unlinked = unlinked;
    }

    /// Seats whose desks went with a node.
    async fn take_over(&mut self, node: &NodeHandle, cluster: &Cluster) {
        let silent = cluster.silent();
        if silent != self.silent {
            (self.silent, self.due) = (silent, 3);
        }
        if self.due == 0 {
            if self.checked.elapsed() < RECHECK {
                return;
            }
            self.due = 2;
        }
        if self.checked.elapsed() < WATCH * 2 {
            return;
        }
        self.due -= 1;
        self.checked = Instant::now();
        let mut held = cluster.desks_elsewhere().await;
        held.extend(cluster.seats_held_here());
        // A seat that is not linked has a lease running, but perhaps on a node that is gone.
        let is_orphan = |(seat, linked): &(Seat, bool)| !linked || !held.contains(seat);
        let orphans: BTreeSet<Seat> = node.signed_in().await.into_iter().filter(is_orphan).map(|(seat, _)| seat).collect();
        let sure: BTreeSet<Seat> = orphans.intersection(&self.orphans).copied().collect();
        for tenant in sure.iter().map(|(tenant, _)| *tenant).collect::<BTreeSet<_>>() {
            let seats: Vec<SeatId> = sure.iter().filter(|(of, _)| *of == tenant).map(|(_, seat)| *seat).collect();
            tracing::info!(tenant = tenant.0, seats = seats.len(), "seats have no desk on any node: their leases are now running");
            cluster.adopt(tenant, &seats);
        }
        self.orphans = if self.due == 0 { BTreeSet::new() } else { orphans };
    }
}
