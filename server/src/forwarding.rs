//! Connects the [`Forwarder`] to this node's directory of shards.

use crate::shards::{Directory, PublicName, Shards, State};
use futures_util::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_listener::{Location, Name};
use tidegate_model::{NodeId, ShardId, TenantId};
use tidegate_router::gauge::Gauges;
use tidegate_wire::NodeWire;
use tokio::sync::watch;

pub(crate) use tidegate_listener::Forwarder;

struct Routes(Arc<Shards>);

pub(crate) fn start(shards: Arc<Shards>, gauges: &Gauges) -> Arc<Forwarder> {
    Forwarder::new(Box::new(Routes(shards)), gauges)
}

impl tidegate_listener::Directory for Routes {
    fn is_sharded(&self) -> bool {
        self.0.is_sharded()
    }

    fn own(&self) -> Option<ShardId> {
        self.0.own()
    }

    fn list(&self) -> Vec<ShardId> {
        self.0.layout().shards.iter().map(|shard| shard.id).collect()
    }

    fn has_node(&self, node: NodeId) -> bool {
        self.0.node(node).is_some()
    }

    fn locate(&self, tenant: TenantId) -> Location {
        let entry = self.0.locate(tenant);
        Location {
            shard: entry.shard,
            move_number: entry.move_number,
            is_moving: matches!(entry.state, State::Moving { .. }),
            is_committed: entry.is_committed,
            is_deleted: entry.state == State::Deleted,
        }
    }

    fn is_local(&self, tenant: TenantId) -> bool {
        self.0.is_local(tenant)
    }

    fn tenant_named(&self, name: &Name) -> Option<TenantId> {
        self.0.tenant_named(&match name {
            Name::Inbox(name) => PublicName::inbox(name),
            Name::Account(name) => PublicName::account(name),
            Name::Address(address) => PublicName::address(address),
            Name::Number(number) => PublicName::number(number),
        })
    }

    fn is_in_own_region(&self, shard: ShardId) -> bool {
        self.0.shard(shard).is_some_and(|shard| shard.region.is_none() || shard.region == self.0.region())
    }

    fn wrong_region(&self, tenant: TenantId) -> Option<Problem> {
        wrong_region(&self.0, tenant)
    }

    fn nodes_for(&self, shard: ShardId, tenant: TenantId, hash: u64) -> Vec<NodeId> {
        self.0.nodes_for(shard, tenant, hash)
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes()
    }

    fn refresh(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.0.refresh())
    }

    fn wire(&self) -> &NodeWire {
        self.0.wire()
    }
}

/// The refusal, if the tenant's content must stay in a region that this node is not in.
pub(crate) fn wrong_region(directory: &Directory, tenant: TenantId) -> Option<Problem> {
    let entry = directory.locate(tenant);
    let region = entry.region.filter(|region| directory.region().as_ref() != Some(region))?;
    let mut shards = directory.list();
    shards.retain(|shard| shard.region.as_ref() == Some(&region));
    shards.sort_by_key(|shard| shard.id != entry.shard);
    let problem = Problem::of("wrong-region", "this tenant is served in another region").with("region", json!(region));
    Some(match shards.into_iter().find_map(|shard| shard.public_url) {
        Some(url) => problem.with("location", json!(url)),
        None => problem,
    })
}
