//! Which cell decides for a tenant, as this node has seen it in its own replicas.
//!
//! A tenant has a *home*, the cell that created it: its keys, files and webhooks lie there for ever. Its *route* are the moves since, of each
//! of which this node has told both ends. So whoever follows the atlas finds all that the tenant said before, in this node's own cells. The
//! logs are the truth and the atlas follows them: one that is behind sends an input to a cell that refuses it, never to one that decides it a
//! second time. It refuses to know how a tenant gets from one cell to another (`moves`).

use arc_swap::ArcSwap;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use tidegate_cell::cell::Stay;
use tidegate_core::Move;
use tidegate_model::{CellId, Seq, TenantId};
use tokio::sync::watch;

/// A tenant's moves that are over; the first one first.
pub(crate) type Route = Arc<[Move]>;

/// See the module head.
pub struct Atlas {
    /// As configured, or as found in the logs.
    homes: ArcSwap<HashMap<TenantId, CellId>>,
    /// Of those that have moved; never an empty one.
    routes: ArcSwap<HashMap<TenantId, Route>>,
    redrawn: watch::Sender<()>,
}

/// A tenant's time in one cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Leg {
    pub cell: CellId,
    /// Its entries are behind this one,
    pub after: Seq,
    /// and before this one, once it has left.
    pub until: Option<Seq>,
}

#[doc(hidden)]
impl Atlas {
    pub fn new(homes: impl Iterator<Item = (TenantId, CellId)>) -> Self {
        Self { homes: ArcSwap::from_pointee(homes.collect()), routes: ArcSwap::default(), redrawn: watch::Sender::default() }
    }

    /// None for a tenant of cell 1 that is not configured and has never moved. O(1).
    pub fn home(&self, tenant: TenantId) -> Option<CellId> {
        self.homes.load().get(&tenant).copied().or_else(|| Some(self.routes.load().get(&tenant)?.first()?.from))
    }

    /// The cell that decides for it, and behind how many moves; none as [`Self::home`]. O(1).
    pub fn place(&self, tenant: TenantId) -> Option<(CellId, usize)> {
        let moved = self.routes.load().get(&tenant).and_then(|route| Some((route.last()?.to, route.len())));
        moved.or_else(|| Some((*self.homes.load().get(&tenant)?, 0)))
    }

    /// Where it has been, and last where it is; empty when it has never moved.
    pub fn legs(&self, tenant: TenantId) -> Vec<Leg> {
        self.routes.load().get(&tenant).map(|route| legs(route)).unwrap_or_default()
    }

    /// Tenants that have moved.
    pub fn travelled(&self) -> Vec<TenantId> {
        self.routes.load().keys().copied().collect()
    }

    /// Changes with any route.
    pub fn watch(&self) -> watch::Receiver<()> {
        self.redrawn.subscribe()
    }

    /// Records the home of a tenant that the configuration has left out. By one task.
    pub(super) fn set_home(&self, tenant: TenantId, cell: CellId) {
        let mut homes = HashMap::clone(&self.homes.load());
        homes.insert(tenant, cell);
        self.homes.store(Arc::new(homes));
        self.redrawn.send_replace(());
    }

    /// By one task.
    pub(super) fn draw(&self, tenant: TenantId, route: Route) {
        let mut routes = HashMap::clone(&self.routes.load());
        routes.insert(tenant, route);
        self.routes.store(Arc::new(routes));
        self.redrawn.send_replace(());
    }
}

pub(super) fn legs(route: &[Move]) -> Vec<Leg> {
    let begins = route.first().map(|first| (first.from, Seq(0))).into_iter();
    let begins = begins.chain(route.iter().map(|made| (made.to, made.came.unwrap_or_default())));
    begins.enumerate().map(|(leg, (cell, after))| Leg { cell, after, until: route.get(leg).map(|next| next.left) }).collect()
}

/// The moves of which both ends stand in what a node's replicas know of one tenant, up to the first of which one is missing.
pub(super) fn route(stays: &BTreeMap<CellId, Stay>) -> Route {
    let known = |cell: CellId, number: usize| stays.get(&cell)?.moves.get(number).copied();
    let both_ends = |number: usize| {
        let made = stays.keys().find_map(|cell| known(*cell, number))?;
        known(made.from, number).and(known(made.to, number).filter(|made| made.came.is_some()))
    };
    (0..).map_while(both_ends).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_core::Abode;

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
}
