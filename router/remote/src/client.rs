//! Chooses the node for each call, keeps the links to other shards, and repeats a call whose node or shard has changed.
//!
//! Repeating is safe: an input keeps its id, which the tenant recognises on any node and after a move.

use crate::backend::{Backend, execute};
use crate::cache::{Recent, Tails};
use crate::channel::{self, Receiver};
use crate::peer::Peer;
use crate::pins::{Key, Pins};
use crate::protocol::{Answer, BUSY, Call, Down, Event, Reply, Up, VERSION};
use crate::watchers::Watchers;
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::output::SeatNotice;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{CellId, ConversationId, NodeId, ShardId, TenantId};
use tidegate_wire::NodeWire;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

/// How long a call is repeated. It is longer than a node itself waits for a leader.
const PATIENCE: Duration = Duration::from_secs(10);
/// The pause before the first repetition, and the longest.
const PAUSE: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(200));
/// How long a node is left alone after its link has ended.
const REOPEN_AFTER: Duration = Duration::from_millis(500);
/// How often links and watches are checked.
const TICK: Duration = Duration::from_millis(250);
/// How often what is rarely used is forgotten.
const AGE_EVERY: Duration = Duration::from_secs(60);

/// Which shard has a tenant, and which nodes a shard has. No method may block.
pub trait Directory: Send + Sync + 'static {
    /// Whether another shard or an edge is listed. It is asked for every call.
    fn is_sharded(&self) -> bool;

    /// This node's shard; none on an edge.
    fn own(&self) -> Option<ShardId>;

    /// A tenant's shard.
    fn shard_of(&self, tenant: TenantId) -> ShardId;

    /// A shard's connected nodes, the best for this hash first.
    fn nodes_for(&self, shard: ShardId, tenant: TenantId, hash: u64) -> Vec<NodeId>;

    /// Changes whenever a tenant's shard or [`Self::is_sharded`] does.
    fn changes(&self) -> watch::Receiver<u64>;

    /// Copies the directory from another node, which may know more.
    fn refresh(&self) -> BoxFuture<()>;
}

/// Where a call or a watch goes.
pub(crate) enum Target {
    Local(Arc<dyn Backend>),
    Remote(Arc<Peer>),
}

pub(crate) struct Client {
    pub(crate) directory: Arc<dyn Directory>,
    pub(crate) runtime: Handle,
    pub(crate) pins: Arc<Pins>,
    pub(crate) tails: Tails,
    pub(crate) watchers: Watchers,
    /// Conversations that this node has admitted, and their shard has not.
    pub(crate) unadmitted: Recent,
    /// Conversations without a watch that were found to have an open contact.
    pub(crate) open: Recent,
    backend: Option<Arc<dyn Backend>>,
    wire: NodeWire,
    peers: Mutex<HashMap<NodeId, Arc<Peer>>>,
    /// Sent when a target may have become the wrong one.
    changed: watch::Sender<()>,
    /// A host has said that a tenant is elsewhere.
    is_stale: Arc<Notify>,
}

impl Client {
    pub(crate) fn start(wire: NodeWire, directory: Arc<dyn Directory>, backend: Option<Arc<dyn Backend>>) -> Arc<Self> {
        let (pins, tails, watchers, unadmitted, open, peers, is_stale) = Default::default();
        let (runtime, changed) = (Handle::current(), watch::Sender::new(()));
        let client =
            Arc::new(Self { directory, runtime, pins, tails, watchers, unadmitted, open, backend, wire, peers, changed, is_stale });
        client.runtime.spawn(follow(Arc::downgrade(&client), client.directory.changes(), client.changed.subscribe()));
        client.runtime.spawn(refresh(Arc::downgrade(&client), Arc::clone(&client.is_stale)));
        client
    }

    /// This node's cells, if they have every tenant.
    pub(crate) fn unsharded(&self) -> Option<&dyn Backend> {
        self.backend.as_deref().filter(|_| !self.directory.is_sharded())
    }

    /// This node's cells, if the tenant belongs to their shard.
    pub(crate) fn local(&self, tenant: TenantId) -> Option<&Arc<dyn Backend>> {
        self.backend
            .as_ref()
            .filter(|_| !self.directory.is_sharded() || self.directory.own() == Some(self.directory.shard_of(tenant)))
    }

    /// `None` while no node can serve the tenant.
    pub(crate) fn target(self: &Arc<Self>, key: Key) -> Option<Target> {
        let tenant = key.tenant();
        if let Some(backend) = self.local(tenant) {
            return (!self.directory.is_sharded() || backend.serves(tenant)).then(|| Target::Local(Arc::clone(backend)));
        }
        let shard = self.directory.shard_of(tenant);
        let pinned = self.pins.get(key).filter(|peer| peer.shard == shard && peer.is_ready());
        pinned.or_else(|| Some(self.pins.offer(key, self.choose(shard, key)?))).map(Target::Remote)
    }

    /// The key for a read of a conversation. The port does not say who reads, so a desk is recognised by the news that it just got.
    pub(crate) fn reader_of(&self, tenant: TenantId, conversation: ConversationId) -> Key {
        self.tails.source((tenant, conversation)).unwrap_or(Key::Conversation(tenant, conversation))
    }

    /// The first node of a shard that is ready, or else the first that has a link.
    fn choose(self: &Arc<Self>, shard: ShardId, key: Key) -> Option<Arc<Peer>> {
        let mut unready = None;
        for node in self.directory.nodes_for(shard, key.tenant(), key.spread()) {
            match self.peer(node, shard) {
                Some(peer) if peer.is_ready() => return Some(peer),
                peer => unready = unready.or(peer),
            }
        }
        unready
    }

    /// The link to a node, which is opened if need be.
    fn peer(self: &Arc<Self>, node: NodeId, shard: ShardId) -> Option<Arc<Peer>> {
        let mut peers = self.peers.lock();
        if let Some(peer) = peers.get(&node) {
            match peer.ended_at() {
                None => return Some(Arc::clone(peer)),
                Some(at) if at.elapsed() < REOPEN_AFTER => return None,
                Some(_) => {}
            }
        }
        let (sender, receiver) = channel::split(self.wire.link(node, CellId::NONE, VERSION).ok()?, &self.runtime);
        let peer = Arc::new(Peer::new(shard, sender));
        peers.insert(node, Arc::clone(&peer));
        drop(peers);
        self.runtime.spawn(read(Arc::downgrade(self), Arc::clone(&peer), receiver));
        Some(peer)
    }

    pub(crate) fn peers(&self) -> Vec<Arc<Peer>> {
        self.peers.lock().values().cloned().collect()
    }

    /// Whether a call should go on waiting for this target's answer.
    fn is_still_right(self: &Arc<Self>, key: Key, target: &Target) -> bool {
        match target {
            Target::Local(_) => self.local(key.tenant()).is_some(),
            Target::Remote(peer) => {
                peer.shard == self.directory.shard_of(key.tenant())
                    && (peer.is_ready() || self.choose(peer.shard, key).is_none_or(|other| !other.is_ready()))
            }
        }
    }

    fn attempt(self: &Arc<Self>, key: Key, call: &Call) -> Option<(Target, BoxFuture<Reply>)> {
        let target = self.target(key)?;
        let reply: BoxFuture<Reply> = match &target {
            Target::Local(backend) => {
                let answer = execute(&**backend, key.tenant(), call);
                Box::pin(async move { Reply::from(answer.await) })
            }
            Target::Remote(peer) => peer.call(key.tenant(), call),
        };
        Some((target, reply))
    }

    /// The first attempt is made before this returns, so a caller's inputs keep their order.
    pub(crate) fn call(self: &Arc<Self>, key: Key, call: Call) -> impl Future<Output = Result<Answer, PortError>> + Send + use<> {
        let (client, mut changed) = (Arc::clone(self), self.changed.subscribe());
        let mut attempt = self.attempt(key, &call);
        let attempts = async move {
            let mut pause = PAUSE.0;
            loop {
                if let Some((target, mut reply)) = attempt {
                    let reply = loop {
                        tokio::select! {
                            biased;
                            reply = &mut reply => break Some(reply),
                            _ = changed.changed() => {
                                if !client.is_still_right(key, &target) {
                                    break None;
                                }
                            }
                        }
                    };
                    match reply {
                        Some(Reply::Answer(answer)) => return Ok(answer),
                        Some(Reply::Elsewhere) => client.is_stale.notify_one(),
                        None | Some(Reply::Failed(PortError::AskAgain { .. })) => {}
                        // These would close the socket, although its own node is well.
                        Some(Reply::Failed(PortError::Closed | PortError::LogFailed)) if matches!(target, Target::Remote(_)) => {}
                        Some(Reply::Failed(error)) => return Err(error),
                    }
                }
                let _either = timeout(pause, changed.changed()).await;
                pause = (pause * 2).min(PAUSE.1);
                attempt = client.attempt(key, &call);
            }
        };
        async move { timeout(PATIENCE, attempts).await.unwrap_or(Err(BUSY)) }
    }

    /// A call that may be lost.
    pub(crate) fn signal(self: &Arc<Self>, key: Key, call: &Call) {
        match self.target(key) {
            Some(Target::Local(backend)) => drop(execute(&*backend, key.tenant(), call)),
            Some(Target::Remote(peer)) => peer.sender.send(&Up::Signal(key.tenant(), Cow::Borrowed(call))),
            None => {}
        }
    }

    /// Has whichever node serves a later read of a remote tenant catch up with its leader first.
    pub(crate) fn raise_barrier(&self, tenant: TenantId) {
        let shard = self.directory.shard_of(tenant);
        for peer in self.peers().iter().filter(|peer| peer.shard == shard) {
            peer.barrier.fetch_add(1, Ordering::AcqRel);
        }
        self.tails.forget(tenant);
    }

    fn handle(&self, peer: &Arc<Peer>, message: Down) {
        match message {
            Down::Reply(id, reply) => peer.answer(id, reply),
            Down::Ready(is_ready) => {
                peer.set_ready(is_ready);
                self.reconsider(peer.shard);
            }
            Down::Items { tenant, conversation, barrier, items } => {
                self.tails.push((tenant, conversation), items, || barrier >= peer.barrier.load(Ordering::Acquire));
            }
            Down::View(id, view) => {
                if let Some(watcher) = peer.watcher(id) {
                    self.pins.set_view(watcher.key, view);
                }
            }
            Down::Event(id, event) => {
                let Some(watcher) = peer.watcher(id) else { return };
                let note = |conversation, n| self.tails.note((watcher.key.tenant(), conversation), n, watcher.key);
                match event {
                    Event::Wake(conversation, n) => note(conversation, n),
                    Event::Notice(SeatNotice::Offered { conversation, .. }) => note(conversation, 0),
                    _ => {}
                }
                watcher.deliver(event);
            }
            Down::Dropped(id) => {
                let Some(watcher) = peer.watcher(id) else { return };
                watcher.drop_subscription(peer, id);
                self.watchers.unsettle(watcher.key.tenant());
                self.is_stale.notify_one();
            }
        }
    }

    /// Has the calls and watches of a shard look for a better node.
    fn reconsider(&self, shard: ShardId) {
        self.watchers.unsettle_shard(shard);
        self.changed.send_replace(());
    }

    /// The transport would keep such a link for some seconds more, in case its node returns.
    fn close_disconnected(&self) {
        let mut peers = self.peers.lock();
        peers.retain(|_, peer| peer.ended_at().is_none_or(|at| at.elapsed() < REOPEN_AFTER));
        let connected = if peers.is_empty() { Vec::new() } else { self.wire.peers() };
        for (node, peer) in peers.iter() {
            if !connected.iter().any(|view| view.node == *node && view.standing.is_up()) {
                peer.sender.close();
            }
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.peers.get_mut().values().for_each(|peer| peer.end());
        self.is_stale.notify_one();
    }
}

async fn read(client: Weak<Client>, peer: Arc<Peer>, mut receiver: Receiver) {
    while let Some(message) = receiver.next::<Down>().await {
        let Some(client) = client.upgrade() else { break };
        client.handle(&peer, message);
    }
    peer.end();
    if let Some(client) = client.upgrade() {
        client.reconsider(peer.shard);
    }
}

/// Keeps the watches where they belong, until the client is dropped.
async fn follow(client: Weak<Client>, mut directory: watch::Receiver<u64>, mut changed: watch::Receiver<()>) {
    let (mut is_sharded, mut aged) = (true, Instant::now());
    loop {
        let is_news = tokio::select! {
            Ok(()) = directory.changed() => true,
            _ = changed.changed() => false,
            () = sleep(TICK), if is_sharded => false,
        };
        let Some(client) = client.upgrade() else { return };
        if is_news {
            client.changed.send_replace(());
            changed.mark_unchanged();
        }
        is_sharded = client.directory.is_sharded();
        client.close_disconnected();
        client.watchers.settle(&client).await;
        client.tails.expire();
        if aged.elapsed() >= AGE_EVERY {
            aged = Instant::now();
            client.pins.forget_unused();
            client.unadmitted.age();
            client.open.age();
        }
    }
}

async fn refresh(client: Weak<Client>, is_stale: Arc<Notify>) {
    loop {
        is_stale.notified().await;
        let Some(refreshed) = client.upgrade().map(|client| client.directory.refresh()) else { return };
        refreshed.await;
        sleep(PAUSE.1).await;
    }
}
