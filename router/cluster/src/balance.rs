//! Several cells beside each other: their leads are spread over the nodes, and none keeps the common log from being let go.
//!
//! A node that leads two cells more than another one gives one away, once that one has been well for seconds. Every node does so by itself
//! and by what it sees; nothing hangs on two of them seeing the same. A lead that an operator brought here stays until it is lost in another
//! way, so that a hot cell can have a node to itself. It refuses to know how much a cell carries.

use super::messages::Question;
use super::{Cluster, HAND_OVER};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_cell::cell::CellConfig;
use tidegate_cell::cell::Retain;
use tidegate_core::Abode;
use tidegate_journal::Position;
use tidegate_model::NodeId;
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::port::PortError;
use tokio::time::{Instant, timeout};

/// How often leads are counted, and the log is measured.
const LOOK: Duration = Duration::from_millis(250);
/// Looks in a row at which a node must be well before it is given a lead.
const WELL: u32 = 8;
/// How long a leader is given before it is asked again to yield.
const YIELDS: Duration = Duration::from_secs(1);
/// How many transfers of leadership a move has time for. Under load, one can fail or use up its time.
const TRANSFERS: u32 = 3;

/// A cell that has tenants, as this node sees it.
#[derive(Clone, Copy, Debug)]
struct Led {
    by: Option<NodeId>,
    /// An operator wants it here.
    is_kept: bool,
}

/// Which of `cells` this node gives away now, and to whom of `well`.
fn next(me: NodeId, cells: &[Led], well: &[NodeId]) -> Option<(usize, NodeId)> {
    // An election changes the count.
    cells.iter().try_for_each(|cell| cell.by.map(drop))?;
    let count = |node: NodeId| cells.iter().filter(|cell| cell.by == Some(node)).count();
    let heir = well.iter().copied().min_by_key(|node| count(*node)).filter(|heir| count(*heir) + 2 <= count(me))?;
    Some((cells.iter().rposition(|cell| cell.by == Some(me) && !cell.is_kept)?, heir))
}

/// Spreads the leads of the cells that have tenants, until the node leaves.
pub async fn spread(all: Vec<Cluster>) {
    let Some(first) = all.first() else { return };
    let mut well = BTreeMap::<NodeId, u32>::new();
    while !first.is_leaving() {
        first.inner.site.beat(LOOK).await;
        let looks = |node| {
            if all.iter().all(|cell| cell.is_well(node)) { well.get(&node).map_or(1, |looks| looks.saturating_add(1)) } else { 0 }
        };
        well = first.other_voting().into_iter().map(|node| (node, looks(node))).collect();
        let heirs: Vec<NodeId> = well.iter().filter(|(_, looks)| **looks >= WELL).map(|(node, _)| *node).collect();
        let is_inhabited = |cluster: &&Cluster| cluster.inner.cell.get().is_some_and(|cell| !cell.tenants().is_empty());
        let inhabited: Vec<&Cluster> = all.iter().filter(is_inhabited).collect();
        let cells: Vec<Led> = inhabited.iter().map(|cell| cell.led()).collect();
        if let Some((place, heir)) = next(first.me(), &cells, &heirs) {
            let is_taken = inhabited[place].hand_over(Some(heir)).await;
            tracing::info!(cell = inhabited[place].cell().0, %heir, is_taken, "transferring leadership to a node that leads fewer cells");
            if !is_taken {
                well.remove(&heir);
            }
        }
    }
}

/// Segments of the common log after which every cell makes a snapshot; nothing when all of the log is kept.
pub fn round(config: &CellConfig) -> Option<u64> {
    let Retain::Bytes(kept) = config.retain else { return None };
    // The log is needed from the older of two snapshots on.
    Some((kept / 2).max(config.snapshot_bytes).div_ceil(u64::from(config.segment_bytes)))
}

/// Has each cell make a snapshot whenever the log has grown by a [`round`]. By its own count a quiet cell would make none for weeks, and
/// its old entries would keep every segment that a busy one has filled since.
pub async fn keep_snapshots_young(all: Vec<Cluster>, round: u64) {
    let Some(first) = all.first() else { return };
    let files = first.inner.site.log.files();
    let segment = |place: tidegate_replica::Place| u64::from(Position::from_bits(place.0).segment);
    // Since when a node was down is not known.
    let mut last = segment(files.oldest());
    while !first.is_leaving() {
        first.inner.site.beat(LOOK).await;
        let now = segment(files.newest());
        if now >= last + round {
            last = now;
            for cell in &all {
                let _next_round = timeout(HAND_OVER, cell.renew_snapshot()).await;
            }
        }
    }
}

impl Cluster {
    /// Has this node lead the cell, and keep it when leads are spread. False when that did not come to pass within seconds.
    pub async fn take_lead(&self) -> bool {
        let until = Instant::now() + self.at_distance(HAND_OVER) * TRANSFERS;
        while self.reign().is_none() && Instant::now() < until && !self.is_leaving() {
            let status = self.inner.group.status();
            if let Some(leader) = self.leader_elsewhere().filter(|_| self.is_ready()) {
                self.inner.kept.store(status.term.0 + 1, Ordering::Release);
                self.ask(leader, &Question::Yield).await;
            }
            let _asked_again = timeout(YIELDS, self.reign_after(None)).await;
        }
        let reign = self.reign();
        self.inner.kept.store(reign.map_or(0, |reign| reign.0), Ordering::Release);
        reign.is_some()
    }

    fn led(&self) -> Led {
        let status = self.inner.group.status();
        Led { by: status.leader, is_kept: self.inner.kept.load(Ordering::Acquire) == status.term.0 }
    }

    /// Whether another node could lead this cell now.
    fn is_well(&self, node: NodeId) -> bool {
        self.inner.peers.lock().get(&node).is_some_and(|peer| peer.is_there() && peer.news.ready && !peer.news.leaves)
    }

    async fn renew_snapshot(&self) {
        // One that is being repaired is sent its snapshot.
        let Some(cell) = self.inner.cell.get().filter(|_| self.is_ready()) else { return };
        // Two snapshots stand at two entries: where nothing happens, one that changes nothing.
        let gone = || cell.stays().first().map(|(tenant, _)| *tenant);
        if let Some(tenant) = cell.known_tenants().first().copied().or_else(gone).filter(|_| self.leads()) {
            // No move has this number.
            let nothing = match cell.query(tenant, |machine| (machine.abode(), machine.version())).await {
                Ok((Abode::Here, version)) => Input::Admin(Admin::Version(version)),
                Ok(_) | Err(PortError::AskAgain { .. }) => Input::Move(MoveAct::Release { number: 0 }),
                Err(_) => return,
            };
            let _next_round = cell.submit(tenant, &nothing).await;
        }
        let status = cell.status();
        if status.applied > status.snapshot {
            cell.request_snapshot();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Led, NodeId, next};
    use proptest::prelude::*;

    fn led(by: &[u64]) -> Vec<Led> {
        by.iter().map(|node| Led { by: Some(NodeId(*node)).filter(|node| !node.is_none()), is_kept: false }).collect()
    }

    #[test]
    fn a_lead_goes_to_whoever_is_well_and_has_two_fewer() {
        let (me, others) = (NodeId(1), [NodeId(2), NodeId(3)]);
        assert_eq!(next(me, &led(&[1, 1, 2]), &others), Some((1, NodeId(3))));
        assert_eq!(next(me, &led(&[1, 1, 2]), &others[..1]), None, "one fewer is even enough, and the third is not well");
        assert_eq!(next(me, &led(&[1, 1, 0]), &others), None, "not during an election");
        assert_eq!(next(me, &led(&[2, 2, 2]), &others), None, "not its matter");
        let mut cells = led(&[1, 1, 2]);
        cells[1].is_kept = true;
        assert_eq!(next(me, &cells, &others), Some((0, NodeId(3))), "the other one makes room");
        cells[0].is_kept = true;
        assert_eq!(next(me, &cells, &others), None);
    }

    proptest! {
        /// All nodes act at once, each on what was before any of them did.
        #[test]
        fn leads_come_to_rest_evenly(nodes in 2_u64..=7, by in proptest::collection::vec(0_u64..420, 1..=64)) {
            let mut cells = led(&by.iter().map(|node| node % nodes + 1).collect::<Vec<_>>());
            let all: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
            for look in 0.. {
                let given: Vec<_> = all.iter().filter_map(|me| next(*me, &cells, &all)).collect();
                if given.is_empty() {
                    break;
                }
                prop_assert!(look < 200, "{cells:?}");
                given.into_iter().for_each(|(place, heir)| cells[place].by = Some(heir));
            }
            let counts = || all.iter().map(|node| cells.iter().filter(|cell| cell.by == Some(*node)).count());
            prop_assert!(counts().max() <= counts().min().map(|least| least + 1), "{cells:?}");
        }
    }
}
