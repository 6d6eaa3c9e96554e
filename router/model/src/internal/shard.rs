//! The id of a shard: a group of nodes that holds some of a cluster's tenants.

use core::fmt;
use serde::{Deserialize, Serialize};

/// A shard, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShardId(pub u32);

impl ShardId {
    /// The shard of a cluster that lists none, and of a tenant that the directory does not list. It writes the directory.
    pub const FIRST: Self = Self(1);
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
