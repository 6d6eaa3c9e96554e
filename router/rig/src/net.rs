//! The net between simulated nodes: a [`Wire`] with delays, losses, doubles and cuts, all drawn from the seed.
//!
//! A request travels, is served by a task of the peer's life, and its answer travels back; each of the two ways can be slow, lost or
//! cut on its own, and messages overtake each other as their delays fall. A request may be delivered twice. Whoever asks gives up at the
//! deadline and never learns which of it was. A [`Tamper`] may stand in the way, for bugs that are planted there.

use crate::runtime::{Life, Rig};
use openraft_rt::AsyncRuntime;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, Wire, WireError};
use tidegate_model::{Millis, NodeId};

/// How the net behaves now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Weather {
    /// The shortest way takes so many microseconds,
    pub delay_us: u64,
    /// and up to so many more.
    pub jitter_us: u64,
    /// Ways out of a thousand on which a message is lost.
    pub lost: u64,
    /// Requests out of a thousand that are delivered twice.
    pub doubled: u64,
}

impl Weather {
    /// A local net on a good day.
    pub const CALM: Self = Self { delay_us: 50, jitter_us: 300, lost: 0, doubled: 0 };
}

/// What one direction between two nodes adds to the weather.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Link {
    pub delay: Duration,
    /// Messages out of a thousand.
    pub lost: u64,
    pub bytes_per_second: Option<u64>,
}

/// The longest body that is carried: a little more than a message and a record of a [`Host`](crate::host::Host)'s limits.
const BODY_BYTES: usize = 8 << 10;

/// Stands between the nodes and does what it should not.
pub trait Tamper: Send + Sync + 'static {
    /// May change a request on its way, or answer it in the peer's place.
    fn ask(&self, from: NodeId, to: NodeId, request: &mut Request) -> Option<Vec<u8>>;
}

/// See the module head; clones are the same net.
#[derive(Clone)]
pub struct Net {
    inner: Arc<Mutex<Inner>>,
}

struct Inner {
    random: SplitMix64,
    weather: Weather,
    nodes: BTreeMap<NodeId, (Arc<Life>, Arc<dyn Service>)>,
    /// Directions in which nothing passes.
    cut: BTreeSet<(NodeId, NodeId)>,
    degraded: BTreeMap<(NodeId, NodeId), Link>,
    tamper: Option<Arc<dyn Tamper>>,
    messages: u64,
}

impl fmt::Debug for Net {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Net").field("cut", &self.lock().cut).finish_non_exhaustive()
    }
}

impl Net {
    /// A calm net without nodes.
    #[must_use]
    pub fn new(seed: u64, tamper: Option<Arc<dyn Tamper>>) -> Self {
        let (nodes, cut) = (BTreeMap::new(), BTreeSet::new());
        let inner = Inner {
            random: SplitMix64::new(seed),
            weather: Weather::CALM,
            nodes,
            cut,
            degraded: BTreeMap::new(),
            tamper,
            messages: 0,
        };
        Self { inner: Arc::new(Mutex::new(inner)) }
    }

    /// A node's way out.
    #[must_use]
    pub fn port(&self, node: NodeId) -> Arc<dyn Wire> {
        Arc::new(Port { net: self.clone(), node })
    }

    /// A node answers from now on.
    pub fn join(&self, node: NodeId, life: Arc<Life>, service: Arc<dyn Service>) {
        self.lock().nodes.insert(node, (life, service));
    }

    /// A node is gone.
    pub fn leave(&self, node: NodeId) {
        self.lock().nodes.remove(&node);
    }

    /// Changes the weather.
    pub fn set(&self, weather: Weather) {
        self.lock().weather = weather;
    }

    /// Nothing passes from one node to another any more; the other way is not touched.
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.lock().cut.insert((from, to));
    }

    /// Everything passes again.
    pub fn heal(&self) {
        self.lock().cut.clear();
        self.lock().degraded.clear();
    }

    pub(crate) fn degrade(&self, way: (NodeId, NodeId), link: Link) {
        self.lock().degraded.insert(way, link);
    }

    /// Messages that set out.
    #[must_use]
    pub fn messages(&self) -> u64 {
        self.lock().messages
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How long a message travels; `None` when it does not arrive.
    fn way(&self, from: NodeId, to: NodeId, bytes: usize) -> Option<Duration> {
        let mut inner = self.lock();
        inner.messages += 1;
        let Weather { delay_us, jitter_us, lost, .. } = inner.weather;
        let is_lost = inner.random.below(1_000) < lost;
        // Now and then one is very late: that is how messages meet a changed world.
        let late = if inner.random.below(200) == 0 { 40 } else { 1 };
        let micros = delay_us + inner.random.below(jitter_us.max(1)) * late;
        let link = inner.degraded.get(&(from, to)).copied().unwrap_or_default();
        let is_lost = is_lost || link.lost > 0 && inner.random.below(1_000) < link.lost;
        let sending_us = link.bytes_per_second.map_or(0, |rate| bytes as u64 * 1_000_000 / rate);
        (!is_lost && !inner.cut.contains(&(from, to))).then(|| Duration::from_micros(micros + sending_us) + link.delay)
    }

    async fn travel(&self, from: NodeId, to: NodeId, bytes: usize) {
        match self.way(from, to, bytes) {
            Some(time) => Rig::sleep(time).await,
            None => std::future::pending().await,
        }
    }

    async fn carry(self, from: NodeId, to: NodeId, mut request: Request) -> Result<Vec<u8>, WireError> {
        let tamper = self.lock().tamper.clone();
        if let Some(answer) = tamper.and_then(|tamper| tamper.ask(from, to, &mut request)) {
            return Ok(answer);
        }
        self.travel(from, to, request.body.len()).await;
        let Some((life, service)) = self.lock().nodes.get(&to).cloned() else {
            return Err(WireError::Unreachable);
        };
        let doubled = {
            let mut inner = self.lock();
            let doubled = inner.weather.doubled;
            inner.random.below(1_000) < doubled
        };
        if doubled {
            let (net, service, request) = (self.clone(), Arc::clone(&service), request.clone());
            life.enter(|| {
                Rig::spawn(async move {
                    net.travel(from, to, request.body.len()).await;
                    drop(service.serve(from, request).await);
                })
            });
        }
        // Served to the end even when nobody waits any more.
        let served = life.enter(|| Rig::spawn(async move { service.serve(from, request).await }));
        let answer = served.await.map_err(|_| WireError::Lost)?;
        self.travel(to, from, answer.as_ref().map_or(0, Vec::len)).await;
        answer.map_err(WireError::Refused)
    }
}

struct Port {
    net: Net,
    node: NodeId,
}

impl Wire for Port {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let bytes = request.body.len();
        let carried = self.net.clone().carry(self.node, peer, request);
        Box::pin(async move {
            if bytes > BODY_BYTES {
                return Err(WireError::TooLong { bytes, limit: BODY_BYTES });
            }
            match Rig::timeout(Duration::from_millis(deadline.0), carried).await {
                Ok(answer) => answer,
                Err(_) => Err(WireError::TimedOut),
            }
        })
    }
}
