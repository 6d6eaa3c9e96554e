//! Any node takes any HTTP request: one for a tenant of another shard is passed on whole, and that shard's response comes back.
//!
//! `target` reads a request's tenant, and `route` chooses shard and node, retries, and keeps regions apart. `client` and `host` are
//! the two ends of the HTTP/2 connection between two nodes, and `tunnel` carries upgrades over it. `channels` is the same way for
//! mail and calls. The node that has the tenant authorises, limits and audits the request; this one decides nothing about access.

mod body;
mod channels;
mod client;
mod directory;
mod host;
mod route;
mod target;
#[cfg(test)]
mod tests;
mod tunnel;

pub use directory::{Directory, Location, Name};

use axum::Router;
use axum::extract::Request;
use axum::http::HeaderName;
use client::{Peer, REQUESTS_MAX};
use parking_lot::{Mutex, RwLock};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tidegate_channels::ShardAnswer;
use tidegate_model::{NodeId, TenantId};
use tidegate_router::gauge::Gauges;
use tokio::sync::watch;
use tokio::time::Instant;

/// The client's address. Like the next two, it is read only from another node, which removes it from a client's request.
const CLIENT: HeaderName = HeaderName::from_static("tidegate-client");
/// The tenant that the request is sent here for.
const TENANT: HeaderName = HeaderName::from_static("tidegate-tenant");
/// Marks a channel's own request, which no route sees.
const TOPIC: HeaderName = HeaderName::from_static("tidegate-topic");
/// Carries `Elsewhere` in a response.
const ELSEWHERE: HeaderName = HeaderName::from_static("tidegate-elsewhere");
/// How long a drain waits for requests between nodes.
const DRAIN_WITHIN: Duration = Duration::from_secs(3);

/// Passes requests to other shards, and answers theirs. It does not hold the node's routes, which may hold it.
pub struct Forwarder {
    shards: Box<dyn Directory>,
    peers: RwLock<HashMap<NodeId, Arc<Peer>>>,
    topics: RwLock<HashMap<&'static str, ShardAnswer>>,
    /// The last move of tenants that have moved, and when a request first failed after it.
    arrivals: Mutex<HashMap<TenantId, (u32, Instant)>>,
    /// True once the node drains. Every request and connection that the drain waits for holds a receiver.
    draining: watch::Sender<bool>,
    /// Has a receiver while other nodes' requests are answered here.
    hosting: watch::Sender<()>,
    counts: Arc<Counts>,
}

#[derive(Default)]
struct Counts {
    forwarded: AtomicU64,
    failed: AtomicU64,
    wrong_region: AtomicU64,
}

impl Forwarder {
    /// Adds its counts to `gauges`.
    pub fn new(shards: Box<dyn Directory>, gauges: &Gauges) -> Arc<Self> {
        let (peers, topics, arrivals, counts) = Default::default();
        let forwarder = Arc::new(Self {
            shards,
            peers,
            topics,
            arrivals,
            draining: watch::Sender::new(false),
            hosting: watch::Sender::new(()),
            counts,
        });
        let export = |name, help, field: fn(&Counts) -> &AtomicU64| {
            let counts = Arc::clone(&forwarder.counts);
            gauges.export(name, help, move || field(&counts).load(Relaxed));
        };
        export("tidegate_forwarded_requests_total", "Requests that a node of another shard answered", |it| &it.forwarded);
        export("tidegate_forwarding_failures_total", "Requests that no node of their shard answered", |it| &it.failed);
        export("tidegate_wrong_region_requests_total", "Requests refused because their tenant is in another region", |it| {
            &it.wrong_region
        });
        let measured = Arc::downgrade(&forwarder);
        gauges.register("forwarded_requests", REQUESTS_MAX.into(), move || {
            let forwarder = measured.upgrade()?;
            let most = forwarder.peers.read().values().map(|peer| peer.requests()).max();
            Some(most.unwrap_or(0))
        });
        forwarder
    }

    /// False in a cluster of one shard without edges, whose requests need not come here.
    pub(crate) fn is_needed(&self) -> bool {
        self.shards.is_sharded()
    }

    /// An edge's routes: its own, and any shard's for all other paths.
    #[inline(never)]
    pub fn or_any_shard(self: &Arc<Self>, own: Router) -> Router {
        let forwarder = Arc::clone(self);
        own.fallback(move |request: Request| async move { forwarder.at_any_shard(request).await })
    }

    /// Takes no new request from other nodes, and ends the event streams between nodes. Their clients connect again.
    pub fn begin_drain(&self) {
        self.draining.send_replace(true);
    }

    /// Begins the drain, and waits until the requests from other nodes are answered. Their clients do not know that this node
    /// stops, so call it while the cells still take inputs.
    pub async fn finish_hosting(&self) {
        self.begin_drain();
        let _or_cut_later = tokio::time::timeout(DRAIN_WITHIN, self.hosting.closed()).await;
    }

    /// Waits for the requests between this node and others. The transport must still run.
    pub async fn drain(&self) {
        self.begin_drain();
        if tokio::time::timeout(DRAIN_WITHIN, self.draining.closed()).await.is_err() {
            tracing::info!(open = self.draining.receiver_count(), "the drain ends requests that were passed between nodes");
        }
    }

    fn peer(&self, node: NodeId) -> Arc<Peer> {
        if let Some(peer) = self.peers.read().get(&node) {
            return Arc::clone(peer);
        }
        let mut peers = self.peers.write();
        peers.retain(|known, _| self.shards.has_node(*known));
        Arc::clone(peers.entry(node).or_insert_with(|| Arc::new(Peer::new(node))))
    }
}

/// Resolves when the drain begins, or the forwarder is gone.
async fn drain_begins(draining: &mut watch::Receiver<bool>) {
    drop(draining.wait_for(|is_so| *is_so).await);
}
