//! Connects [`RoutedPorts`] to this node: the directory says where a tenant is, and the cells serve this shard's tenants.

use crate::shards::{Shards, State};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::{BoxFuture, Ingress, SeatPort, SeatSink, Watch};
use tidegate_model::{ConversationId, NodeId, SeatId, ShardId, TenantId};
use tidegate_remote::{Backend, DeskMemory, Directory};
use tidegate_router::actors::SeatKey;
use tidegate_router::admission::Admission;
use tidegate_router::gauge::Gauges;
use tidegate_router::node::Cells;
use tokio::sync::watch;

pub(crate) use tidegate_remote::RoutedPorts;

/// How long the desks of a link that has ended have to appear at another node.
const DESKS_RETURN_WITHIN: Duration = Duration::from_secs(1);

struct Routes(Arc<Shards>);

struct Local {
    shards: Arc<Shards>,
    cells: Cells,
}

/// The ports for web chat and desks. With cells, the node also serves other nodes' sockets for as long as the ports live.
pub(crate) fn start(shards: &Arc<Shards>, cells: Option<Cells>, admission: Arc<Admission>, gauges: &Gauges) -> RoutedPorts {
    let backend = cells.map(|cells| Arc::new(Local { shards: Arc::clone(shards), cells }) as Arc<dyn Backend>);
    let admit = move |tenant, account| admission.admit(tenant, account);
    let ports = RoutedPorts::start(shards.wire(), Arc::new(Routes(Arc::clone(shards))), backend, admit);
    for (name, limit, length) in ports.gauges() {
        gauges.register(name, limit, length);
    }
    ports
}

impl Directory for Routes {
    fn is_sharded(&self) -> bool {
        self.0.is_sharded()
    }

    fn own(&self) -> Option<ShardId> {
        self.0.own()
    }

    fn shard_of(&self, tenant: TenantId) -> ShardId {
        self.0.locate(tenant).shard
    }

    fn nodes_for(&self, shard: ShardId, tenant: TenantId, hash: u64) -> Vec<NodeId> {
        self.0.nodes_for(shard, tenant, hash)
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes()
    }

    fn refresh(&self) -> BoxFuture<()> {
        let shards = Arc::clone(&self.0);
        Box::pin(async move { shards.refresh().await })
    }
}

impl Backend for Local {
    fn ingress(&self) -> &dyn Ingress {
        &self.cells
    }

    fn seats(&self) -> &dyn SeatPort {
        &self.cells
    }

    fn is_ready(&self) -> bool {
        self.cells.is_ready()
    }

    fn serves(&self, tenant: TenantId) -> bool {
        let entry = self.shards.locate(tenant);
        // The cells answer for a tenant that never existed, or was deleted. One that has moved here may be ahead of this replica.
        Some(entry.shard) == self.shards.own()
            && (entry.move_number == 0
                || entry.state == State::Deleted
                || self.cells.of(tenant).has_tenant(tenant)
                || self.cells.is_deleted(tenant))
    }

    fn has_contact(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        self.cells.has_contact(tenant, conversation)
    }

    fn has_desk(&self, tenant: TenantId, seat: SeatId) -> bool {
        self.cells.of(tenant).live().has_desk(tenant, seat)
    }

    fn watch_desk(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>, memory: DeskMemory) -> Box<dyn Watch> {
        self.cells.watch_desk(SeatKey { tenant, seat }, sink, memory)
    }

    fn desks_lost(&self, desks: Vec<(TenantId, SeatId)>) {
        tokio::spawn(start_leases(self.cells.clone(), desks));
    }
}

/// The leader would find these seats only at its next round, and they would get offers until then.
async fn start_leases(cells: Cells, desks: Vec<(TenantId, SeatId)>) {
    tokio::time::sleep(DESKS_RETURN_WITHIN).await;
    for (place, node) in cells.all().iter().enumerate() {
        let mut lost: BTreeSet<_> = desks.iter().copied().filter(|(tenant, _)| cells.place_of(*tenant) == place).collect();
        // A node that is cut off cannot know where the desks are.
        let Some(cluster) = node.cluster().filter(|_| !lost.is_empty() && node.is_ready()) else { continue };
        for desk in cluster.desks_elsewhere().await.into_iter().chain(cluster.seats_held_here()) {
            lost.remove(&desk);
        }
        for tenant in lost.iter().map(|(tenant, _)| *tenant).filter(|tenant| node.has_tenant(*tenant)).collect::<BTreeSet<_>>() {
            let seats: Vec<_> = lost.iter().filter(|(of, _)| *of == tenant).map(|(_, seat)| *seat).collect();
            tracing::info!(tenant = tenant.0, seats = seats.len(), "desks were lost with their node: their leases are now running");
            cluster.adopt(tenant, &seats);
        }
    }
}
