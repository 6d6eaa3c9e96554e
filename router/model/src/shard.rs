//! The id of a shard: a group of nodes that holds some of a cluster's tenants.

use crate::CellId;
use core::fmt;
use serde::{Deserialize, Serialize};

/// A shard, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShardId(pub u32);

impl ShardId {
    /// The shard of a cluster that lists none, and of a tenant that the directory does not list. It writes the directory.
    pub const FIRST: Self = Self(1);
    /// How many cell numbers each shard has. Moves and the history number cells over all shards: shard 2 begins at 65.
    pub const CELLS: u32 = 64;

    /// The number, over all shards, of one of this shard's cells.
    pub const fn global_cell(self, local: CellId) -> CellId {
        CellId(self.0.saturating_sub(1).saturating_mul(Self::CELLS).saturating_add(local.0))
    }

    /// The shard of a cell that is numbered over all shards, and its number there.
    pub const fn of_cell(global: CellId) -> (Self, CellId) {
        let index = global.0.saturating_sub(1);
        (Self(index / Self::CELLS + 1), CellId(index % Self::CELLS + 1))
    }
}

impl Default for ShardId {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
