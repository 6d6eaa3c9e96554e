//! Whether a trunk's server is in service, learnt from OPTIONS requests and from calls.

use crate::sip::{Stack, Target};
use parking_lot::Mutex;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Health;
use tokio::time::{Instant, sleep};

/// Without OPTIONS, a trunk that did not respond gets its place in the order back after this time.
const RETRY: Duration = Duration::from_secs(60);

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
}

impl Monitor {
    /// It sends requests until it is dropped.
    pub(crate) fn start(stack: &Arc<Stack>, pings: Pings, health: Arc<Health>) -> Arc<Self> {
        let interval = pings.interval;
        let monitor = Arc::new(Self { pings, health, last: Mutex::default() });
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
        if self.resolve(stack).await.is_empty() {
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
        stack.resolve(&self.pings.server).await.inspect_err(|error| self.failed(&error.to_string())).unwrap_or_default()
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
        self.last.lock().filter(|(_, at)| !self.pings.interval.is_zero() || at.elapsed() < RETRY).map(|(is_up, _)| is_up)
    }
}
