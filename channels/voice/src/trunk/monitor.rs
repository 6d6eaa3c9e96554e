//! Whether a trunk's server is in service, learnt from OPTIONS requests and from calls.

use crate::sip::{Stack, Target};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Health;
use tokio::time::{Instant, sleep};

/// Without OPTIONS, a trunk that did not respond gets its place in the order back after this time.
const RETRY: Duration = Duration::from_secs(60);
/// The longest Retry-After that is followed.
const REST_MAX: Duration = Duration::from_secs(3_600);

/// How a server is watched.
#[derive(Clone, PartialEq)]
pub(crate) struct Pings {
    pub trunk: String,
    pub server: Target,
    pub from_user: String,
    /// Zero for no requests.
    pub interval: Duration,
    pub timeout: Duration,
}

pub(crate) struct Monitor {
    pub pings: Pings,
    health: Arc<Health>,
    /// Whether it was in service when it was last tried.
    last: Mutex<Option<(bool, Instant)>>,
    /// The addresses that calls go to, each with the time until which it wants none.
    addresses: Mutex<BTreeMap<SocketAddr, Instant>>,
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

impl Monitor {
    /// It sends requests until it is dropped.
    pub(crate) fn start(stack: &Arc<Stack>, pings: Pings, health: Arc<Health>) -> Arc<Self> {
        let interval = pings.interval;
        let monitor = Arc::new(Self { pings, health, last: Mutex::default(), addresses: Mutex::default() });
        let (weak, own) = (Arc::downgrade(&monitor), Arc::clone(stack));
        if !interval.is_zero() {
            stack.spawn(async move {
                while let Some(monitor) = weak.upgrade() {
                    monitor.ping(&own).await;
                    drop(monitor);
                    sleep(interval).await;
                }
            });
        }
        monitor
    }

    async fn ping(&self, stack: &Arc<Stack>) {
        if self.is_resting() || self.resolve(stack).await.is_empty() {
            return;
        }
        // Many servers refuse OPTIONS and still take calls.
        match stack.ping(&self.pings.server, &self.pings.from_user, self.pings.timeout).await {
            None | Some(408 | 503) => self.failed("OPTIONS got no response, or 503"),
            Some(_) => self.worked(),
        }
    }

    /// The server's addresses, in the order in which to try them.
    pub(crate) async fn resolve(&self, stack: &Arc<Stack>) -> Vec<SocketAddr> {
        let found = stack.resolve(&self.pings.server).await;
        let mut found = found.inspect_err(|error| self.failed(&error.to_string())).unwrap_or_default();
        let now = Instant::now();
        let mut addresses = self.addresses.lock();
        let rest_of = |address: &SocketAddr| addresses.get(&canonical(*address)).map_or(now, |until| now.max(*until));
        found.sort_by_key(rest_of);
        *addresses = found.iter().map(|address| (canonical(*address), rest_of(address))).collect();
        found
    }

    /// Takes a server's wish for a pause, if the server is this trunk's. A trunk that has `registered` calls only there.
    pub(crate) fn rest(&self, server: SocketAddr, registered: Option<SocketAddr>, pause: Duration) {
        let now = Instant::now();
        let mut addresses = self.addresses.lock();
        if let Some(registered) = registered.map(canonical) {
            addresses.retain(|address, _| *address == registered);
            addresses.entry(registered).or_insert(now);
        }
        if let Some(until) = addresses.get_mut(&canonical(server)) {
            *until = now + pause.min(REST_MAX);
        }
    }

    fn is_resting(&self) -> bool {
        self.addresses.lock().values().min().is_some_and(|until| *until > Instant::now())
    }

    fn worked(&self) {
        if self.last.lock().replace((true, Instant::now())).is_some_and(|(was_up, _)| !was_up) {
            tracing::info!(trunk = self.pings.trunk, "the trunk is in service again");
        }
    }

    pub(crate) fn failed(&self, cause: &str) {
        if self.is_up() != Some(false) {
            let Pings { trunk, server, .. } = &self.pings;
            self.health.note(format!("trunk {trunk} ({}) is out of service: {cause}", server.host));
        }
        *self.last.lock() = Some((false, Instant::now()));
    }

    /// None while nothing is known.
    pub(crate) fn is_up(&self) -> Option<bool> {
        if self.is_resting() {
            return Some(false);
        }
        self.last.lock().filter(|(_, at)| !self.pings.interval.is_zero() || at.elapsed() < RETRY).map(|(is_up, _)| is_up)
    }
}
