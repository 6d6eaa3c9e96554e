//! [`JobMonitor`]: the state of a node's jobs, for its status and its metrics.

use parking_lot::Mutex;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_cell::gauge::Gauges;

/// Shared by all runners of a node. Cheap to clone.
#[derive(Clone)]
pub struct JobMonitor {
    by_name: Arc<Mutex<BTreeMap<&'static str, JobStatus>>>,
    wall_ms: fn() -> u64,
}

/// The instances of one job. Those that have finished count only in the failures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct JobStatus {
    pub(super) running: u64,
    /// Waiting for this node to lead.
    pub(super) standby: u64,
    /// In the pause after a failure.
    pub(super) restarting: u64,
    pub(super) failures: u64,
    pub(super) last_failure_at_ms: Option<u64>,
}

type Counter = fn(&mut JobStatus) -> &mut u64;

/// Counts an instance in one state, until it is dropped.
pub(super) struct InState<'a> {
    monitor: &'a JobMonitor,
    name: &'static str,
    counter: Counter,
}

impl JobMonitor {
    /// `wall_ms` gives the time of a failure.
    pub fn new(wall_ms: fn() -> u64) -> Self {
        Self { by_name: Arc::default(), wall_ms }
    }

    /// Every job that has started on this node, by name.
    pub fn statuses(&self) -> BTreeMap<&'static str, JobStatus> {
        self.by_name.lock().clone()
    }

    /// Adds the jobs to a node's metrics.
    pub fn export(&self, gauges: &Gauges) {
        let by_name = Arc::clone(&self.by_name);
        gauges.export("tidegate_job_failures_total", "Panics and errors that restarted a background job", move || {
            by_name.lock().values().map(|status| status.failures).sum()
        });
    }

    pub(super) fn enter(&self, name: &'static str, counter: Counter) -> InState<'_> {
        *counter(self.by_name.lock().entry(name).or_default()) += 1;
        InState { monitor: self, name, counter }
    }

    pub(super) fn record_failure(&self, name: &'static str) {
        let mut by_name = self.by_name.lock();
        let status = by_name.entry(name).or_default();
        status.failures += 1;
        status.last_failure_at_ms = Some((self.wall_ms)());
    }
}

impl Drop for InState<'_> {
    fn drop(&mut self) {
        *(self.counter)(self.monitor.by_name.lock().entry(self.name).or_default()) -= 1;
    }
}
