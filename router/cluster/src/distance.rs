//! How far the voters are apart, so that election times and deadlines can follow.
//!
//! A voter's *reach* is its round trip to a majority. The cluster's [`Distance`] is the shortest reach of any voter: one slow node
//! changes nothing, and is still replaced as the leader. It counts in steps, because a change of the times costs an election. It rises
//! within seconds and falls after a minute.

use super::Transport;
use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tidegate_journal::Disk;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId};
use tidegate_replica::set_round_trip;

/// The round trip that the default times allow.
pub(super) const STEP: Duration = Duration::from_millis(75);
/// Further apart, the transport does not connect in time.
const STEPS_MAX: u32 = 4;
/// The most that one step adds to a request's deadline.
const STEP_ALLOWANCE_MS: u64 = 1_000;
/// An empty file beside the log, whose name ends with the steps. A voter that restarts must know how long a lease it has promised.
const MARKER: &str = "distance-";

/// What this node knows of the cluster's distance.
pub(super) struct Distance {
    /// 1 on a near network.
    pub(super) steps: AtomicU32,
    pub(super) reach: Mutex<Option<Duration>>,
}

impl Distance {
    /// As it was when the node stopped. Blocking.
    pub(super) fn read(disk: &impl Disk) -> Self {
        let marked = disk.list().map(|names| names.iter().filter_map(|name| name.strip_prefix(MARKER)?.parse::<u32>().ok()).max());
        let steps = marked.map_or(STEPS_MAX, |steps| steps.unwrap_or(1).clamp(1, STEPS_MAX));
        Self { steps: AtomicU32::new(steps), reach: Mutex::default() }
    }

    pub(super) fn steps(&self) -> u32 {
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
pub(super) fn mark(disk: &impl Disk, steps: u32) -> io::Result<()> {
    let wanted = format!("{MARKER}{steps}");
    let names = disk.list()?;
    if steps > 1 && !names.contains(&wanted) {
        disk.create(&wanted)?;
    }
    disk.sync_dir()?;
    names.iter().filter(|name| name.starts_with(MARKER) && **name != wanted).try_for_each(|name| disk.remove(name))
}

pub(super) fn steps_for(round_trip: Duration) -> u32 {
    (round_trip.as_micros().div_ceil(STEP.as_micros()) as u32).clamp(1, STEPS_MAX)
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
