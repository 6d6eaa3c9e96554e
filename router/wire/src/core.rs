//! What every task of a node's transport shares: configuration, trust, peers, services, floors of terms, counters.
//!
//! Locks here are held for a look-up or an insertion and never across a wait. Order, where two are held: a peer, its links, one
//! link, an outbox. It refuses to know what is asked and answered.

use crate::config::{Config, Limits, Pace};
use crate::links::LinkHost;
use crate::node::Listener;
use crate::notice::NOTICE;
use crate::parting::{Cause, Fault, Faults, Parting};
use crate::peer::Peer;
use crate::streams::Stream;
use crate::trust::Trust;
use crate::view::Tally;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use tidegate_model::wire::{Service, ServiceId};
use tidegate_model::{CellId, NodeId, Term, Timestamp};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::Instant;

/// The shared part of a node's transport.
pub(crate) struct Core {
    config: Config,
    pub trust: Arc<Trust>,
    pub endpoint: quinn::Endpoint,
    pub client: quinn::ClientConfig,
    pub tally: Tally,
    /// What a probe is told.
    pub description: RwLock<Vec<u8>>,
    /// What a peer reads when it asks for [`NOTICE`].
    pub notice: RwLock<Option<Arc<dyn Service>>>,
    started: Instant,
    peers: Mutex<BTreeMap<NodeId, Arc<Peer>>>,
    services: RwLock<BTreeMap<ServiceId, Arc<dyn Service>>>,
    listener: RwLock<Option<Arc<dyn Listener>>>,
    link_host: RwLock<Option<Arc<dyn LinkHost>>>,
    stream_host: RwLock<Option<mpsc::Sender<Stream>>>,
    floors: Mutex<BTreeMap<CellId, Term>>,
    faults: Mutex<Faults>,
    leaving: AtomicBool,
    tasks: Mutex<Vec<AbortHandle>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn read<T: Clone>(value: &RwLock<T>) -> T {
    value.read().unwrap_or_else(PoisonError::into_inner).clone()
}

impl Core {
    pub fn new(config: Config, trust: Arc<Trust>, endpoint: quinn::Endpoint, client: quinn::ClientConfig) -> Arc<Self> {
        Arc::new(Self {
            config,
            trust,
            endpoint,
            client,
            tally: Tally::default(),
            started: Instant::now(),
            peers: Mutex::default(),
            services: RwLock::default(),
            listener: RwLock::default(),
            link_host: RwLock::default(),
            stream_host: RwLock::default(),
            description: RwLock::default(),
            notice: RwLock::default(),
            floors: Mutex::default(),
            faults: Mutex::default(),
            leaving: AtomicBool::new(false),
            tasks: Mutex::default(),
        })
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    pub fn node(&self) -> NodeId {
        self.config.node
    }

    pub fn limits(&self) -> &Limits {
        &self.config.limits
    }

    pub fn pace(&self) -> &Pace {
        &self.config.pace
    }

    /// Time since the start.
    pub fn now(&self) -> Timestamp {
        Timestamp(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    /// The peer with this id, made when it is new.
    pub fn peer(&self, node: NodeId) -> Arc<Peer> {
        lock(&self.peers).entry(node).or_insert_with(|| Peer::new(node)).clone()
    }

    pub fn known_peer(&self, node: NodeId) -> Option<Arc<Peer>> {
        lock(&self.peers).get(&node).cloned()
    }

    pub fn forget_peer(&self, node: NodeId) -> Option<Arc<Peer>> {
        lock(&self.peers).remove(&node)
    }

    pub fn peers(&self) -> Vec<Arc<Peer>> {
        lock(&self.peers).values().cloned().collect()
    }

    pub fn set_service(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.services.write().unwrap_or_else(PoisonError::into_inner).insert(id, service);
    }

    pub fn service(&self, number: u8) -> Option<(ServiceId, Arc<dyn Service>)> {
        if number == NOTICE {
            return read(&self.notice).map(|notice| (ServiceId::Control, notice));
        }
        let id = ServiceId::from_number(number)?;
        self.services.read().unwrap_or_else(PoisonError::into_inner).get(&id).map(|service| (id, service.clone()))
    }

    pub fn set_listener(&self, listener: Arc<dyn Listener>) {
        *self.listener.write().unwrap_or_else(PoisonError::into_inner) = Some(listener);
    }

    pub fn listener(&self) -> Option<Arc<dyn Listener>> {
        read(&self.listener)
    }

    pub fn set_link_host(&self, host: Arc<dyn LinkHost>) {
        *self.link_host.write().unwrap_or_else(PoisonError::into_inner) = Some(host);
    }

    pub fn link_host(&self) -> Option<Arc<dyn LinkHost>> {
        read(&self.link_host)
    }

    pub fn set_stream_host(&self, host: mpsc::Sender<Stream>) {
        *self.stream_host.write().unwrap_or_else(PoisonError::into_inner) = Some(host);
    }

    pub fn stream_host(&self) -> Option<mpsc::Sender<Stream>> {
        read(&self.stream_host)
    }

    /// The lowest term in which links of a cell are good.
    pub fn floor(&self, cell: CellId) -> Term {
        lock(&self.floors).get(&cell).copied().unwrap_or_default()
    }

    /// Ends every link of an older term, those that come too.
    pub fn raise(&self, cell: CellId, term: Term) {
        let mut floors = lock(&self.floors);
        let floor = floors.entry(cell).or_default();
        *floor = term.max(*floor);
        drop(floors);
        // Whoever opens a link looks at the floor once more when it stands in its table.
        self.peers().iter().for_each(|peer| peer.links.raise(cell, term));
    }

    /// A connection ended, or never began: counts it, keeps it unless that is as it should be, and logs it unless it repeats itself.
    pub fn note(&self, address: SocketAddr, node: Option<NodeId>, why: &Parting) {
        self.tally.part(why.cause);
        let (cause, node_field) = (why.cause.slug(), node.map(tracing::field::display));
        if matches!(why.cause, Cause::Left | Cause::Replaced) {
            tracing::info!(%address, node = node_field, cause, "a connection ended: {why}");
            return;
        }
        let fault = Fault { address, node, why: why.clone(), times: 1, at: self.now() };
        if lock(&self.faults).note(fault) {
            tracing::warn!(%address, node = node_field, cause, "no connection: {why}");
        }
    }

    pub fn faults(&self) -> Vec<Fault> {
        lock(&self.faults).read()
    }

    pub fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Relaxed)
    }

    /// Whether it was not leaving before.
    pub fn leave(&self) -> bool {
        !self.leaving.swap(true, Ordering::Relaxed)
    }

    /// A task that ends with the node.
    pub fn keep(&self, task: AbortHandle) {
        lock(&self.tasks).push(task);
    }

    /// Ends everything at once.
    pub fn stop(&self, why: &Parting) {
        self.leaving.store(true, Ordering::Relaxed);
        lock(&self.tasks).drain(..).for_each(|task| task.abort());
        for peer in self.peers() {
            peer.stop();
            peer.connections().iter().for_each(|conn| conn.part(why.clone()));
        }
        self.endpoint.close(quinn::VarInt::from_u32(why.cause as u32), why.text.as_bytes());
    }
}

impl std::fmt::Debug for Core {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Core").field("node", &self.node()).finish_non_exhaustive()
    }
}
