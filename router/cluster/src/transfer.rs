//! A tenant's routing state on its way between shards: the entries of a move (`moves`), one at a time, for the server to drive.
//!
//! Its keys, files and documents are in `stores::transfer`.

use crate::moves::{exported_state, import};
use crate::{Cluster, peers};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_cell::cell::CellHandle;
use tidegate_core::Abode;
use tidegate_model::input::{Input, MoveAct};
use tidegate_model::{CellId, Seq, ShardId, TenantId};

/// A tenant's export to another shard.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Export {
    /// Which of the tenant's moves, counting those between cells.
    pub number: u32,
    /// The cell that it leaves, numbered over all shards.
    pub from: CellId,
    /// The entry in that cell's log.
    pub seq: Seq,
}

/// Tells a node its shard, which tenants have data in two shards, and to which of its cells some of those come.
pub fn follow_directory(cluster: &Cluster, shard: ShardId, moving: BTreeSet<TenantId>, coming: &[(TenantId, CellId)]) {
    let atlas = cluster.atlas();
    atlas.set_shard(shard);
    atlas.set_moving(moving);
    for (tenant, cell) in coming.iter().filter(|(tenant, _)| atlas.home(*tenant).is_none()) {
        atlas.set_home(*tenant, *cell);
    }
}

/// The tenants that have ever changed shard, each with the number of the move that brought it here; none if it has left.
pub fn arrivals(cluster: &Cluster) -> BTreeMap<TenantId, Option<u32>> {
    let atlas = cluster.atlas();
    let arrival = |tenant| (tenant, (!atlas.has_left(tenant)).then(|| atlas.arrived_by(tenant)));
    atlas.travelled().into_iter().map(arrival).filter(|(_, number)| *number != Some(0)).collect()
}

/// Whether a tenant had been in shard 1 alone when it had made so many moves.
pub fn was_only_in_first_shard(cluster: &Cluster, tenant: TenantId, moves: usize) -> bool {
    let atlas = cluster.atlas();
    let Some(route) = atlas.route(tenant) else { return atlas.shard() == ShardId::FIRST };
    let mut cells = route.first().map(|first| first.from).into_iter().chain(route.iter().take(moves).map(|made| made.to));
    cells.all(|cell| ShardId::of_cell(cell).0 == ShardId::FIRST)
}

/// Where one tenant is, according to this node's replicas.
pub struct Residence<'a> {
    cluster: &'a Cluster,
    tenant: TenantId,
}

impl<'a> Residence<'a> {
    /// `cluster` is the node's part in its first cell, or in the tenant's home.
    pub fn new(cluster: &'a Cluster, tenant: TenantId) -> Self {
        Self { cluster, tenant }
    }

    fn cell(&self) -> Option<CellHandle> {
        self.cluster.place(self.tenant).inner.cell.get().cloned()
    }

    /// Whether this node passes the tenant's inputs to one of its cells.
    pub fn is_served(&self) -> bool {
        self.cluster.place(self.tenant).has(self.tenant) && self.cell().is_some_and(|cell| cell.knows(self.tenant))
    }

    /// Whether it was exported to another shard, released or not. Whatever is written for it then is not copied.
    pub fn is_exported(&self) -> bool {
        self.cluster.is_exported(self.tenant)
    }

    /// Whether the directory shows it between two shards, so that both may have its keys.
    pub fn is_moving(&self) -> bool {
        self.cluster.atlas().is_moving(self.tenant)
    }

    /// Whether it was released.
    pub fn has_left(&self) -> bool {
        self.cluster.atlas().has_left(self.tenant)
    }

    /// How many moves it has finished.
    pub fn moves(&self) -> u32 {
        self.cluster.atlas().place(self.tenant).map_or(0, |(_, moves)| moves as u32)
    }

    /// The cell in which it was after so many moves, numbered over all shards.
    pub fn cell_after(&self, moves: usize) -> Option<CellId> {
        Some(self.cluster.atlas().route(self.tenant)?.get(moves)?.from)
    }

    /// Its export, until that is released.
    pub fn export(&self) -> Option<Export> {
        let stay = self.cluster.place(self.tenant).export_of(self.tenant).filter(|stay| stay.abode == Abode::Exported)?;
        stay.moves.last().map(|made| Export { number: stay.moves.len() as u32, from: made.from, seq: made.left })
    }

    /// Tries once to export it, unless it has moved since [`Self::moves`] gave `before`. `to` is numbered over all shards.
    pub async fn try_export(&self, before: u32, to: CellId) {
        let place = self.cluster.place(self.tenant);
        let from = place.atlas().shard().global_cell(place.cell());
        let _seen_in_the_log = place.submit(self.tenant, &Input::Move(MoveAct::Export { number: before + 1, from, to })).await;
    }

    /// Its snapshot as exported.
    pub async fn state(&self, export: Export) -> Option<Vec<u8>> {
        exported_state(&self.cell()?, self.tenant, export.number).await
    }

    /// Logs the snapshot and the arrival in the cell that this was made with, which this node must lead.
    pub async fn import(&self, export: Export, state: &[u8]) -> Option<()> {
        import(self.cluster.inner.cell.get()?, self.tenant, export.number, state).await
    }

    /// Whether this node leads the cell that has the tenant.
    pub fn is_led_here(&self) -> bool {
        self.cell().is_some_and(|cell| peers::leads(&cell))
    }

    /// Drops the exported state, which must have arrived.
    pub async fn release(&self, export: Export) -> Option<()> {
        self.cell()?.submit(self.tenant, &Input::Move(MoveAct::Release { number: export.number })).await.ok().map(drop)
    }
}
