//! Which cell decides for a tenant, as this node has seen it in its own replicas.
//!
//! A tenant has a *home*, the cell that created it: its keys, files and webhooks lie there for ever. Its *route* are the moves since, of each
//! of which this node has told both ends. So whoever follows the atlas finds all that the tenant said before, in this node's own cells. The
//! logs are the truth and the atlas follows them: one that is behind sends an input to a cell that refuses it, never to one that decides it a
//! second time. It refuses to know how a tenant gets from one cell to another (`moves`).
//!
//! A route numbers cells over all shards. Everything that the atlas answers has this shard's own numbers, and each shard has its own home for
//! a tenant.

use arc_swap::ArcSwap;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use tidegate_cell::cell::Stay;
use tidegate_core::{Abode, Move};
use tidegate_model::{CellId, Seq, ShardId, TenantId};
use tokio::sync::watch;

/// A tenant's moves that are over; the first one first.
pub(crate) type Route = Arc<[Move]>;

/// See the module head.
pub struct Atlas {
    /// As configured, or as found in the logs.
    homes: ArcSwap<HashMap<TenantId, CellId>>,
    /// Of those that have moved; never an empty one.
    routes: ArcSwap<HashMap<TenantId, Route>>,
    shard: AtomicU32,
    /// Tenants that the directory shows between two shards.
    moving: ArcSwap<BTreeSet<TenantId>>,
    /// Whether the logs have been read for homes and routes since the start.
    is_drawn: AtomicBool,
    redrawn: watch::Sender<()>,
}

/// A tenant's time in one cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Leg {
    /// None for a cell of another shard.
    pub cell: CellId,
    /// Its entries are behind this one,
    pub after: Seq,
    /// and before this one, once it has left.
    pub until: Option<Seq>,
}

impl Atlas {
    /// A table in which each tenant is in its configured cell.
    pub fn new(homes: impl Iterator<Item = (TenantId, CellId)>) -> Self {
        let (routes, moving, is_drawn, redrawn) = Default::default();
        Self {
            homes: ArcSwap::from_pointee(homes.collect()),
            routes,
            shard: AtomicU32::new(ShardId::FIRST.0),
            moving,
            is_drawn,
            redrawn,
        }
    }

    /// None for a tenant of cell 1 that is not configured and has never moved. O(1).
    pub fn home(&self, tenant: TenantId) -> Option<CellId> {
        self.homes.load().get(&tenant).copied().or_else(|| {
            let routes = self.routes.load();
            routes.get(&tenant)?.iter().find_map(|made| self.local(made.from).or(self.local(made.to)))
        })
    }

    /// The cell that decides for it, or did last in this shard, and behind how many moves; none as [`Self::home`]. O(1).
    pub fn place(&self, tenant: TenantId) -> Option<(CellId, usize)> {
        let last = |route: &Route| route.iter().rev().find_map(|made| self.local(made.to).or(self.local(made.from)));
        let moved = self.routes.load().get(&tenant).and_then(|route| Some((last(route)?, route.len())));
        moved.or_else(|| Some((*self.homes.load().get(&tenant)?, 0)))
    }

    /// Where it has been, and last where it is; empty when it has never moved.
    pub fn legs(&self, tenant: TenantId) -> Vec<Leg> {
        self.routes.load().get(&tenant).map(|route| self.legs_of(route)).unwrap_or_default()
    }

    /// Tenants that have moved.
    pub fn travelled(&self) -> Vec<TenantId> {
        self.routes.load().keys().copied().collect()
    }

    /// Changes with any route.
    pub fn watch(&self) -> watch::Receiver<()> {
        self.redrawn.subscribe()
    }

    /// Records the home of a tenant that the configuration has left out.
    pub(super) fn set_home(&self, tenant: TenantId, cell: CellId) {
        self.homes.rcu(|homes| {
            let mut homes = HashMap::clone(homes);
            homes.insert(tenant, cell);
            homes
        });
        self.redrawn.send_replace(());
    }

    pub(super) fn shard(&self) -> ShardId {
        ShardId(self.shard.load(Ordering::Acquire))
    }

    pub(super) fn set_shard(&self, shard: ShardId) {
        self.shard.store(shard.0, Ordering::Release);
    }

    /// This shard's number for a cell of a route, if it is this shard's.
    pub(super) fn local(&self, cell: CellId) -> Option<CellId> {
        let (shard, local) = ShardId::of_cell(cell);
        (shard == self.shard()).then_some(local)
    }

    pub(super) fn route(&self, tenant: TenantId) -> Option<Route> {
        self.routes.load().get(&tenant).cloned()
    }

    /// Whether a tenant has gone to another shard.
    pub(super) fn has_left(&self, tenant: TenantId) -> bool {
        self.routes.load().get(&tenant).and_then(|route| route.last()).is_some_and(|last| self.local(last.to).is_none())
    }

    /// The number of the move that last brought a tenant from another shard; 0 if none did.
    pub(super) fn arrived_by(&self, tenant: TenantId) -> u32 {
        let arrives = |made: &Move| changes_shard(made) && self.local(made.to).is_some();
        self.route(tenant).and_then(|route| route.iter().rposition(arrives)).map_or(0, |before| before as u32 + 1)
    }

    pub(super) fn is_moving(&self, tenant: TenantId) -> bool {
        self.moving.load().contains(&tenant)
    }

    pub(super) fn set_moving(&self, tenants: BTreeSet<TenantId>) {
        self.moving.store(Arc::new(tenants));
    }

    pub(super) fn is_drawn(&self) -> bool {
        self.is_drawn.load(Ordering::Acquire)
    }

    pub(super) fn set_drawn(&self) {
        self.is_drawn.store(true, Ordering::Release);
    }

    pub(super) fn legs_of(&self, route: &[Move]) -> Vec<Leg> {
        let begins = route.first().map(|first| (first.from, Seq(0))).into_iter();
        let begins = begins.chain(route.iter().map(|made| (made.to, made.came.unwrap_or_default())));
        let leg = |(leg, (cell, after)): (usize, (CellId, Seq))| Leg {
            cell: self.local(cell).unwrap_or(CellId::NONE),
            after,
            until: route.get(leg).map(|next| next.left),
        };
        begins.enumerate().map(leg).collect()
    }

    /// By one task.
    pub(super) fn draw(&self, tenant: TenantId, route: Route) {
        let mut routes = HashMap::clone(&self.routes.load());
        routes.insert(tenant, route);
        self.routes.store(Arc::new(routes));
        self.redrawn.send_replace(());
    }
}

pub(super) fn changes_shard(made: &Move) -> bool {
    ShardId::of_cell(made.from).0 != ShardId::of_cell(made.to).0
}

/// The shard of the cells that know these moves.
pub(super) fn shard_of(stays: &BTreeMap<CellId, Stay>) -> Option<ShardId> {
    let last = stays.values().next()?.moves.last()?;
    // Only the cell in which a move ends knows of the arrival.
    Some(ShardId::of_cell(if last.came.is_some() { last.to } else { last.from }).0)
}

/// The moves of which every end in this shard stands in what a node's replicas know of one tenant, up to the first of which one is missing.
/// A move to another shard is over once it is released.
pub(super) fn route(stays: &BTreeMap<CellId, Stay>) -> Route {
    let local =
        |cell: CellId| Some(ShardId::of_cell(cell)).filter(|(shard, _)| Some(*shard) == shard_of(stays)).map(|(_, cell)| cell);
    let is_over = |number: usize| {
        let made = stays.values().filter_map(|stay| stay.moves.get(number)).max_by_key(|made| made.came.is_some())?;
        if let Some(from) = local(made.from) {
            let left = stays.get(&from).filter(|stay| stay.moves.len() > number)?;
            if changes_shard(made) && left.abode == Abode::Exported && left.moves.len() == number + 1 {
                return None;
            }
        }
        match local(made.to) {
            Some(to) => stays.get(&to)?.moves.get(number).copied().filter(|made| made.came.is_some()),
            None => Some(*made),
        }
    };
    (0..).map_while(is_over).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// There and back again: 1, 2, 1, 3.
    const WAY: [(u32, u32); 3] = [(1, 2), (2, 1), (1, 3)];

    /// What a cell knows once it has come through so many exports and arrivals of all cells.
    fn stay(cell: u32, steps: usize) -> Option<(CellId, Stay)> {
        let is_own = |step: &usize| [WAY[step / 2].0, WAY[step / 2].1][step % 2] == cell;
        let last = (0..steps).rfind(is_own)?;
        let made = |number: usize| {
            let came = (2 * number < last).then_some(Seq(20 + number as u64));
            Move { from: CellId(WAY[number].0), to: CellId(WAY[number].1), left: Seq(10 + number as u64), came }
        };
        let abode = if last % 2 == 0 { Abode::Exported } else { Abode::Here };
        Some((CellId(cell), Stay { abode, moves: (0..=last / 2).map(made).collect() }))
    }

    #[test]
    fn however_far_each_replica_has_come_a_route_ends_at_the_first_end_that_is_missing() {
        for far in (0..7 * 7 * 7).map(|n| [n % 7, n / 7 % 7, n / 49]) {
            let stays = (1..=3).filter_map(|cell| stay(cell, far[cell as usize - 1])).collect();
            let is_over = |number: &usize| {
                let (from, to) = WAY[*number];
                far[from as usize - 1] > 2 * number && far[to as usize - 1] > 2 * number + 1
            };
            assert_eq!(route(&stays).len(), (0..3).take_while(is_over).count(), "{far:?}");
        }
    }

    #[test]
    fn a_tenant_is_where_its_route_ends_and_at_home_where_it_began() {
        let (tenant, atlas) = (TenantId(7), Atlas::new(std::iter::empty()));
        assert_eq!((atlas.home(tenant), atlas.place(tenant)), (None, None));
        atlas.draw(tenant, route(&(1..=3).filter_map(|cell| stay(cell, 6)).collect()));
        assert_eq!((atlas.home(tenant), atlas.place(tenant)), (Some(CellId(1)), Some((CellId(3), 3))));
        let legs: Vec<_> = atlas.legs(tenant).iter().map(|leg| (leg.cell.0, leg.after.0, leg.until.map(|seq| seq.0))).collect();
        assert_eq!(legs, [(1, 0, Some(10)), (2, 20, Some(11)), (1, 21, Some(12)), (3, 22, None)]);
    }

    #[test]
    fn a_tenant_comes_from_another_shard_leaves_once_it_is_released_and_returns() {
        let (tenant, atlas) = (TenantId(7), Atlas::new(std::iter::empty()));
        let way = [1, 66, 65, 129, 66].map(CellId);
        let stay = |abode: Abode, moves: usize| {
            let came = |number: usize| (abode == Abode::Here || number + 1 < moves).then_some(Seq(20));
            let made = |number: usize| Move { from: way[number], to: way[number + 1], left: Seq(10), came: came(number) };
            Stay { abode, moves: (0..moves).map(made).collect() }
        };
        let see = |stays: &[(u32, Stay)]| {
            let stays = stays.iter().map(|(cell, stay)| (CellId(*cell), stay.clone())).collect();
            atlas.set_shard(shard_of(&stays).expect("it has moved"));
            atlas.draw(tenant, route(&stays));
            assert_eq!(atlas.home(tenant), Some(CellId(2)));
            (atlas.place(tenant).map(|(cell, moves)| (cell.0, moves)), atlas.has_left(tenant), atlas.arrived_by(tenant))
        };
        assert_eq!(see(&[(2, stay(Abode::Here, 1))]), (Some((2, 1)), false, 1));
        assert_eq!(see(&[(1, stay(Abode::Exported, 3)), (2, stay(Abode::Away, 2))]), (Some((1, 2)), false, 1));
        assert_eq!(see(&[(1, stay(Abode::Away, 3)), (2, stay(Abode::Away, 2))]), (Some((1, 3)), true, 1));
        assert_eq!(see(&[(1, stay(Abode::Away, 3)), (2, stay(Abode::Here, 4))]), (Some((2, 4)), false, 4));
        assert_eq!(
            shard_of(&[(CellId(2), Stay { abode: Abode::Away, ..stay(Abode::Here, 1) })].into()),
            Some(ShardId(2)),
            "deleted"
        );
        assert_eq!(atlas.legs(tenant).iter().map(|leg| leg.cell.0).collect::<Vec<_>>(), [0, 2, 1, 0, 2]);
    }
}
