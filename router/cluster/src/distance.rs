//! Measures how far the voters are apart, so that election times and deadlines can follow.
//!
//! A voter's *reach* is its round trip to a majority. The cluster's [`Distance`] is the shortest reach of any voter: one slow node
//! changes nothing, and is still replaced as the leader. It counts in steps, because a change of the times costs an election. It rises
//! within seconds and falls after a minute.

use super::site::Site;
use super::{FIRST, Transport};
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_journal::Disk;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{CellId, Millis, NodeId};
use tidegate_replica::internal::set_round_trip;
use tokio::time::Instant;

/// The round trip that the default times allow.
const STEP: Duration = Duration::from_millis(75);
/// Further apart, the transport does not connect in time.
const STEPS_MAX: u32 = 4;
const PROBE_EVERY: Duration = Duration::from_millis(250);
const PROBE_DEADLINE: Millis = Millis(1_000);
/// Probes of which the quickest counts, so that a busy moment is not taken for distance.
const PROBES: usize = 8;
/// How long the voters must have been nearer, with a margin, before the times are shortened.
const NEARER_FOR: Duration = Duration::from_secs(60);
/// Longer than any lease.
const LEASE_MAX: Duration = Duration::from_secs(5);
/// The most that one step adds to a request's deadline.
const STEP_ALLOWANCE_MS: u64 = 1_000;
/// An empty file beside the log, whose name ends with the steps. A voter that restarts must know how long a lease it has promised.
const MARKER: &str = "distance-";

/// What this node knows of the cluster's distance.
pub(super) struct Distance {
    /// 1 on a near network.
    steps: AtomicU32,
    reach: Mutex<Option<Duration>>,
}

impl Distance {
    /// As it was when the node stopped. Blocking.
    pub(super) fn read(disk: &impl Disk) -> Self {
        let marked = disk.list().map(|names| names.iter().filter_map(|name| name.strip_prefix(MARKER)?.parse::<u32>().ok()).max());
        let steps = marked.map_or(STEPS_MAX, |steps| steps.unwrap_or(1).clamp(1, STEPS_MAX));
        Self { steps: AtomicU32::new(steps), reach: Mutex::default() }
    }

    fn steps(&self) -> u32 {
        self.steps.load(Ordering::Relaxed)
    }

    /// A time that suits a near network, made to suit this one.
    pub(super) fn scale(&self, time: Duration) -> Duration {
        time * self.steps()
    }

    /// Makes a log's times fit.
    pub(super) fn apply(&self, log: &tidegate_replica::Node) {
        set_round_trip(log, self.scale(STEP));
    }

    /// The answer to a probe: this node's reach in microseconds, or nothing.
    pub(super) fn answer(&self) -> Vec<u8> {
        self.reach.lock().map(|reach| (reach.as_micros() as u64).to_le_bytes().to_vec()).unwrap_or_default()
    }
}

/// Blocking.
fn mark(disk: &impl Disk, steps: u32) -> io::Result<()> {
    let wanted = format!("{MARKER}{steps}");
    let names = disk.list()?;
    if steps > 1 && !names.contains(&wanted) {
        disk.create(&wanted)?;
    }
    disk.sync_dir()?;
    names.iter().filter(|name| name.starts_with(MARKER) && **name != wanted).try_for_each(|name| disk.remove(name))
}

fn steps_for(round_trip: Duration) -> u32 {
    (round_trip.as_micros().div_ceil(STEP.as_micros()) as u32).clamp(1, STEPS_MAX)
}

/// One voter's newest probes, the last one first; `None` for one without an answer.
#[derive(Default)]
struct Probes {
    times: VecDeque<Option<Duration>>,
    reach: Option<Duration>,
}

impl Probes {
    async fn send(&mut self, transport: &dyn Transport, voter: NodeId) {
        let asked = Instant::now();
        let request = Request { service: ServiceId::Control, cell: CellId::NONE, body: Vec::new() };
        let answer = transport.request(voter, request, PROBE_DEADLINE).await.ok();
        if answer.is_some() || !self.times.is_empty() {
            self.times.truncate(PROBES - 1);
            self.times.push_front(answer.is_some().then(|| asked.elapsed()));
        }
        self.reach = answer.and_then(|bytes| Some(Duration::from_micros(u64::from_le_bytes(bytes.try_into().ok()?))));
    }

    /// Known while the voter answers, and after enough probes unless it is near.
    fn round_trip(&self) -> Option<Duration> {
        let answered = || self.times.iter().flatten();
        let least = answered().min().copied().filter(|_| self.times.front().is_some_and(Option::is_some))?;
        (least <= STEP || answered().count() > PROBES * 3 / 4).then_some(least)
    }
}

/// Probes the voters for as long as the node runs. `listed` are the nodes until the first cell has started.
pub(super) async fn keep_measuring<D: Disk + Clone>(site: Weak<Site>, listed: Vec<NodeId>, disk: D) {
    let mut probes: BTreeMap<NodeId, Probes> = BTreeMap::new();
    let mut needed = Instant::now();
    let mut changed = needed;
    let mut marked = site.upgrade().map_or(1, |site| site.distance.steps());
    while let Some(site) = site.upgrade().filter(|site| !site.has_left()) {
        let me = site.log.id();
        let voters = site.cell(FIRST).map_or_else(|| site.voting(&listed), |first| first.voting());
        probes.retain(|node, _| voters.contains(node));
        for voter in voters.iter().filter(|voter| **voter != me) {
            probes.entry(*voter).or_default();
        }
        join_all(probes.iter_mut().map(|(voter, probes)| probes.send(&*site.direct, *voter))).await;
        let mut round_trips: Vec<_> = probes.values().filter_map(Probes::round_trip).chain([Duration::ZERO]).collect();
        round_trips.sort_unstable();
        let reach = round_trips.get(voters.len() / 2).copied().filter(|_| voters.contains(&me));
        *site.distance.reach.lock() = reach;
        let shortest = probes.values().filter_map(|probes| probes.reach).chain(reach).min();

        let steps = site.distance.steps();
        let with_margin = shortest.map_or(steps, |shortest| steps_for(shortest * 5 / 4));
        if with_margin >= steps {
            needed = Instant::now();
        }
        let wanted = if needed.elapsed() >= NEARER_FOR { with_margin } else { shortest.map_or(1, steps_for).max(steps) };
        // The marker rises before longer leases are promised, and falls when the last of them has ended.
        let to_mark = if wanted > marked || steps == wanted && changed.elapsed() >= LEASE_MAX { wanted } else { marked };
        if to_mark != marked {
            let disk = disk.clone();
            match tokio::task::spawn_blocking(move || mark(&disk, to_mark)).await {
                Ok(Ok(())) => marked = to_mark,
                Ok(Err(error)) => tracing::debug!(%error, "the distance between the nodes was not recorded"),
                Err(_) => return,
            }
        }
        if wanted != steps && wanted <= marked {
            tracing::info!(round_trip = ?shortest.unwrap_or_default(), factor = wanted, "election times now follow the round trip");
            site.distance.steps.store(wanted, Ordering::Relaxed);
            site.distance.apply(&site.log);
            changed = Instant::now();
            needed = changed;
        }
        // It may have started just now.
        site.record_log.get().into_iter().for_each(|log| site.distance.apply(log));
        let next = site.beat(PROBE_EVERY);
        drop(site);
        next.await;
    }
}

/// The transport with deadlines that allow for the distance. Raft has its own.
pub(super) struct Patient(pub(super) Arc<dyn Transport>, pub(super) Arc<Distance>);

impl Wire for Patient {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let allowance_ms = deadline.0.min(STEP_ALLOWANCE_MS) * u64::from(self.1.steps() - 1);
        self.0.request(peer, request, Millis(deadline.0 + allowance_ms))
    }
}

impl Transport for Patient {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.0.serve(id, service);
    }

    fn consensus_runtime(&self) -> Option<tokio::runtime::Handle> {
        self.0.consensus_runtime()
    }

    fn is_gateway(&self, node: NodeId) -> bool {
        self.0.is_gateway(node)
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        self.0.name_of(node)
    }
}
