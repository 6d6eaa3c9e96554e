//! What this crate knows of a cluster's other shards. The server implements [`Shards`] with its directory and transport.

use futures_util::future::BoxFuture;
use serde_json::Value;
use std::time::Duration;
use tidegate_model::{NodeId, ShardId, TenantId};

/// A shard as the configuration lists it.
pub struct ListedShard {
    /// Its number.
    pub id: ShardId,
    /// How many cells it has.
    pub cells: u32,
    /// Its region, if it has one.
    pub region: Option<String>,
    /// Its nodes, with their names.
    pub nodes: Vec<(NodeId, String)>,
    /// Whether this node can reach one of them now.
    pub is_reachable: bool,
}

/// A tenant's row in the directory.
#[derive(Clone)]
pub struct Placement {
    /// During a move, the source.
    pub shard: ShardId,
    /// The region that it must stay in.
    pub region: Option<String>,
    /// Whether a move has ever begun.
    pub has_moved: bool,
    /// The target of the one that is under way.
    pub moving_to: Option<ShardId>,
    /// Whether the move has come so far that the target would miss a change.
    pub is_paused: bool,
    /// Whether its deletion was asked for.
    pub is_deleted: bool,
}

/// Why the directory was not changed.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum DirectoryError {
    /// The change may have been made.
    #[error("shard 1, which writes the directory of tenants, does not answer; try again")]
    Unavailable,
    /// Nothing else may change meanwhile.
    #[error("the tenant is moving to another shard; try again")]
    Moving,
    /// It must not get another policy first.
    #[error("the configuration file declares this tenant, and it has not been created yet; try again")]
    Configured,
}

/// The shards of a cluster, seen from a data node.
pub trait Shards: Send + Sync {
    /// This node's.
    fn own(&self) -> ShardId;

    /// Whether the cluster lists other shards or edges. It is cheap, and can change at a reload.
    fn is_sharded(&self) -> bool;

    /// All of them, by id.
    fn list(&self) -> Vec<ListedShard>;

    /// A tenant's row in this node's copy of the directory.
    fn placement(&self, tenant: TenantId) -> Option<Placement>;

    /// The tenants of the directory that are not deleted, each with its shard.
    fn tenants(&self) -> Vec<(TenantId, ShardId)>;

    /// Brings this node's copy of the directory up to date, as far as other nodes answer.
    fn refresh(&self) -> BoxFuture<'_, ()>;

    /// Gives a tenant a row unless it has one. Returns the row as the directory's writer has it.
    fn place(&self, tenant: TenantId, shard: ShardId, region: Option<String>) -> BoxFuture<'_, Result<Placement, DirectoryError>>;

    /// Marks a tenant as deleted, and frees its names.
    fn delete(&self, tenant: TenantId) -> BoxFuture<'_, Result<(), DirectoryError>>;

    /// Has a node of `shard` answer a request. Without an answer, it may or may not have acted.
    fn ask(&self, shard: ShardId, request: Vec<u8>, within: Duration) -> BoxFuture<'_, Option<Vec<u8>>>;

    /// The members `shard`, `shards`, `edges` and `moves` of the status document.
    fn status(&self) -> Value;
}
