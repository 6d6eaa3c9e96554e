//! What forwarding needs to know of the cluster. The server implements [`Directory`].

use futures_util::future::BoxFuture;
use tidegate_http::Problem;
use tidegate_model::{NodeId, ShardId, TenantId};
use tidegate_wire::NodeWire;
use tokio::sync::watch;

/// Where a tenant is.
#[derive(Clone, Copy, Debug)]
pub struct Location {
    /// While it moves, the shard that it leaves.
    pub shard: ShardId,
    /// How many moves between shards it has begun.
    pub move_number: u32,
    /// Whether a move is under way.
    pub is_moving: bool,
    /// Whether that move can no longer be aborted.
    pub is_committed: bool,
    /// Whether it has been deleted.
    pub is_deleted: bool,
}

/// A name by which a request finds its tenant, as the request spells it.
#[derive(Debug, PartialEq, Eq)]
pub enum Name {
    /// A web inbox.
    Inbox(String),
    /// A provider account or a mailbox.
    Account(String),
    /// An e-mail address.
    Address(String),
    /// A telephone number.
    Number(String),
}

/// This node's view of the shards and their tenants.
pub trait Directory: Send + Sync {
    /// Whether a second shard or an edge is listed.
    fn is_sharded(&self) -> bool;
    /// This node's shard; none on an edge.
    fn own(&self) -> Option<ShardId>;
    /// All listed shards.
    fn list(&self) -> Vec<ShardId>;
    /// Whether a node is listed.
    fn has_node(&self, node: NodeId) -> bool;
    /// Where a tenant is.
    fn locate(&self, tenant: TenantId) -> Location;
    /// Whether a tenant belongs to this node's shard.
    fn is_local(&self, tenant: TenantId) -> bool;
    /// The tenant that has a name.
    fn tenant_named(&self, name: &Name) -> Option<TenantId>;
    /// Whether a shard is in this node's region. One without a region is in every region.
    fn is_in_own_region(&self, shard: ShardId) -> bool;
    /// The refusal, if the tenant's content must stay in a region that this node is not in.
    fn wrong_region(&self, tenant: TenantId) -> Option<Problem>;
    /// A shard's connected nodes, the best first.
    fn nodes_for(&self, shard: ShardId, tenant: TenantId, hash: u64) -> Vec<NodeId>;
    /// Changes whenever a tenant's location may have.
    fn changes(&self) -> watch::Receiver<u64>;
    /// Asks other nodes for newer locations.
    fn refresh(&self) -> BoxFuture<'_, ()>;
    /// The transport to the other nodes.
    fn wire(&self) -> &NodeWire;
}
