//! Admission control: refuses new customers while the node is late, so that agents and admitted customers keep their service.
//!
//! A thread measures how long a task waits for the runtime, and the ports measure how long an input waits for its answer.
//! `capacity` turns both into a rate, and `limiter` divides it among the tenants. `waiting_line` lets web visitors wait
//! outside the node. [`Admission::start`] starts it, and `Cells::admit_with` puts it behind `Ingress::admit`. Nothing here is logged
//! or reaches a routing decision.

mod capacity;
mod limiter;
#[cfg(test)]
mod model;
mod probe;
pub(crate) mod waiting_line;

pub use limiter::TenantCounts;
pub use waiting_line::Turn;

use limiter::Limiter;
use parking_lot::{Mutex, RwLock};
use probe::{Filter, Probe, Sample, Timing};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};
use tidegate_cell::gauge::Gauges;
use tidegate_model::{AccountId, Millis, TenantId};
use tokio::runtime::Handle;
use waiting_line::WaitingLines;

/// The time between two probes of the runtime.
const PROBE_EVERY: Duration = Duration::from_millis(25);
/// The same while the node is on time and no customers come. Their buckets cover the first moment of a surge.
const PROBE_IDLE_EVERY: Duration = Duration::from_millis(100);
/// The time between two adjustments of the limit.
const TICK: Duration = Duration::from_millis(50);

/// Round trips that an input takes on an idle cluster at most: to the leader, for a new conversation's key, to a majority behind
/// an earlier batch, and back with the news of its commit.
const ROUND_TRIPS_PER_INPUT: u32 = 7;

/// The round trip between a cluster's nodes; `None` on a lone node.
struct Network(Box<dyn Fn() -> Option<Duration> + Send + Sync>);

impl std::fmt::Debug for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Network")
    }
}

/// The settings of admission control.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AdmissionConfig {
    /// Without it, delays and admissions are measured but nobody is refused.
    pub enabled: bool,
    /// How long a task may wait for the runtime.
    pub runtime_delay: Duration,
    /// How long an input may wait for its answer, beyond what the network between the nodes takes.
    pub input_delay: Duration,
    /// New customers that each tenant may always bring in a second.
    pub min_per_second: u32,
    /// Each tenant's weight. A tenant that is not listed is never refused.
    pub weights: BTreeMap<TenantId, u32>,
    /// Accounts whose customers go before the tenant's others.
    pub priority_accounts: BTreeSet<(TenantId, AccountId)>,
}

impl Default for AdmissionConfig {
    fn default() -> Self {
        Self {
            enabled: true,
            runtime_delay: Duration::from_millis(20),
            input_delay: Duration::from_millis(100),
            min_per_second: 5,
            weights: BTreeMap::new(),
            priority_accounts: BTreeSet::new(),
        }
    }
}

/// One node's admission control. Its thread ends when it is dropped.
#[derive(Debug)]
pub struct Admission {
    config: AdmissionConfig,
    limiter: Mutex<Limiter>,
    /// Locked after `limiter`.
    lines: Mutex<WaitingLines>,
    priority_accounts: RwLock<BTreeSet<(TenantId, AccountId)>>,
    is_limiting: AtomicBool,
    inputs: Arc<Probe>,
    network: OnceLock<Network>,
    runtime_delay_us: AtomicU64,
    input_delay_us: AtomicU64,
}

impl Admission {
    /// Starts watching `runtime`, and adds its metrics to `gauges`.
    ///
    /// # Errors
    /// Its thread could not be started.
    pub fn start(config: AdmissionConfig, runtime: Handle, gauges: &Gauges) -> std::io::Result<Arc<Self>> {
        let weights = config.weights.iter().map(|(tenant, weight)| (*tenant, *weight));
        let limiter = Limiter::new(weights, config.min_per_second, config.enabled).into();
        let (is_limiting, inputs, network, runtime_delay_us, input_delay_us) = Default::default();
        let priority_accounts = RwLock::new(config.priority_accounts.clone());
        let admission = Arc::new(Self {
            config,
            limiter,
            lines: Mutex::default(),
            priority_accounts,
            is_limiting,
            inputs,
            network,
            runtime_delay_us,
            input_delay_us,
        });
        let export = |name, help, read: fn(&Self) -> u64| {
            let admission = Arc::downgrade(&admission);
            gauges.export(name, help, move || admission.upgrade().map_or(0, |admission| read(&admission)));
        };
        export("tidegate_admission_limiting", "1 while the node limits the rate of new customers", |it| it.is_limiting().into());
        export("tidegate_admission_runtime_delay_microseconds", "How long a task waits for the network runtime", |it| {
            it.runtime_delay_us.load(Relaxed)
        });
        export(
            "tidegate_admission_runtime_delay_limit_microseconds",
            "The runtime delay above which the node is overloaded",
            |it| it.config.runtime_delay.as_micros() as u64,
        );
        export(
            "tidegate_admission_input_delay_microseconds",
            "How long an input waits for its answer, beyond the network's share",
            |it| it.input_delay_us.load(Relaxed),
        );
        export("tidegate_admission_input_delay_limit_microseconds", "The input delay above which the node is overloaded", |it| {
            it.config.input_delay.as_micros() as u64
        });
        let watched = Arc::downgrade(&admission);
        let filter = Filter::new(admission.config.runtime_delay, admission.config.input_delay);
        std::thread::Builder::new().name("admission".into()).spawn(move || watch(&watched, &runtime, filter))?;
        Ok(admission)
    }

    /// Whether the rate of new customers is limited now.
    pub fn is_limiting(&self) -> bool {
        self.is_limiting.load(Relaxed)
    }

    /// Whether the node limits, or a delay is above half of its limit. Work that can wait should then wait.
    pub fn is_near_limit(&self) -> bool {
        let is_near = |delay_us: &AtomicU64, limit: Duration| Duration::from_micros(delay_us.load(Relaxed)) > limit / 2;
        self.is_limiting()
            || is_near(&self.runtime_delay_us, self.config.runtime_delay)
            || is_near(&self.input_delay_us, self.config.input_delay)
    }

    /// Admits one new customer.
    ///
    /// # Errors
    /// The customer is refused, and should retry after this delay.
    pub fn admit(&self, tenant: TenantId, account: AccountId) -> Result<(), Millis> {
        self.limiter.lock().admit(tenant, self.has_priority(tenant, account))
    }

    /// Refuses a new customer if [`Self::admit`] would, which the caller must still ask. It keeps a place for a second for the customer
    /// who passes, so ask only once for each attempt.
    pub fn reserve(&self, tenant: TenantId, account: AccountId) -> Option<Millis> {
        self.limiter.lock().reserve(tenant, self.has_priority(tenant, account))
    }

    /// A priority account never has a waiting line.
    pub fn turn(&self, tenant: TenantId, account: AccountId) -> Option<Turn> {
        if self.has_priority(tenant, account) {
            return None;
        }
        let pressure = self.limiter.lock().pressure(tenant);
        self.lines.lock().turn((tenant, account), pressure)
    }

    /// Counts an attempt of a visitor whose turn has come. These attempts set the line's pace.
    pub fn count_called(&self, tenant: TenantId, account: AccountId) {
        self.lines.lock().count_attempt((tenant, account));
    }

    /// Every tenant's counts.
    pub fn counts(&self) -> Vec<(TenantId, TenantCounts)> {
        self.limiter.lock().counts()
    }

    /// Gives a tenant a weight and priority accounts. Without a weight it is removed, unless it was listed at the start.
    pub fn set_share(&self, tenant: TenantId, weight: Option<u32>, priority: &[AccountId]) {
        self.limiter.lock().set_weight(tenant, weight.or(self.config.weights.contains_key(&tenant).then_some(1)));
        let mut accounts = self.priority_accounts.write();
        accounts.retain(|(own, _)| *own != tenant);
        accounts.extend(priority.iter().map(|account| (tenant, *account)));
    }

    /// Distance is no load: refusing customers would not shorten it.
    pub(crate) fn measure_network_with(&self, round_trip: impl Fn() -> Option<Duration> + Send + Sync + 'static) {
        self.network.get_or_init(|| Network(Box::new(round_trip)));
    }

    /// Times an input until the result is dropped, unless another one is timed.
    pub(crate) fn time_input(&self) -> Option<Timing> {
        self.inputs.start()
    }

    fn has_priority(&self, tenant: TenantId, account: AccountId) -> bool {
        self.priority_accounts.read().contains(&(tenant, account))
    }

    fn tick(&self, elapsed: Duration, runtime: Sample, filter: &mut Filter) {
        let round_trip = self.network.get().and_then(|network| network.0());
        let input = self.inputs.take().minus(round_trip.unwrap_or_default() * ROUND_TRIPS_PER_INPUT);
        let (runtime_delay, input_delay) = (runtime.delay(), input.delay());
        self.runtime_delay_us.store(runtime_delay.as_micros() as u64, Relaxed);
        self.input_delay_us.store(input_delay.as_micros() as u64, Relaxed);
        let is_limiting = {
            let mut limiter = self.limiter.lock();
            limiter.set_clustered(round_trip.is_some());
            limiter.tick(elapsed, filter.read(elapsed, runtime, input));
            self.lines.lock().tick(elapsed, |tenant| limiter.pressure(tenant));
            limiter.is_limiting()
        };
        match (self.is_limiting.swap(is_limiting, Relaxed), is_limiting) {
            (false, true) => tracing::info!(?runtime_delay, ?input_delay, "the node is overloaded: new customers are limited"),
            (true, false) => tracing::info!("new customers are no longer limited"),
            _ => {}
        }
    }
}

/// The probe is spawned from outside the runtime, because that is how the routing threads wake connections.
fn watch(admission: &Weak<Admission>, runtime: &Handle, mut filter: Filter) {
    let (probe, mut ticked, mut is_idle) = (Arc::<Probe>::default(), Instant::now(), false);
    loop {
        if let Some(timing) = probe.start() {
            runtime.spawn(async move {
                // Behind the tasks that sockets have woken, too.
                tokio::task::yield_now().await;
                drop(timing);
            });
        }
        std::thread::park_timeout(if is_idle { PROBE_IDLE_EVERY } else { PROBE_EVERY });
        let Some(admission) = admission.upgrade() else { return };
        if ticked.elapsed() >= TICK {
            let elapsed = std::mem::replace(&mut ticked, Instant::now()).elapsed();
            admission.tick(elapsed, probe.take(), &mut filter);
            is_idle = !admission.is_near_limit() && admission.limiter.lock().is_idle();
        }
    }
}
