//! Measures a delay by timing one operation at a time.

use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The timings since the last reading.
#[derive(Debug, Default)]
pub(super) struct Probe {
    /// Lets callers skip the lock while an operation is timed.
    is_timing: AtomicBool,
    timings: Mutex<Timings>,
}

#[derive(Debug, Default)]
struct Timings {
    running_since: Option<Instant>,
    sum: Duration,
    count: u32,
}

/// An operation that is timed until this is dropped.
#[derive(Debug)]
pub(crate) struct Timing(Arc<Probe>);

impl Probe {
    /// `None` while another operation is timed.
    pub fn start(self: &Arc<Self>) -> Option<Timing> {
        if self.is_timing.load(Ordering::Relaxed) || self.is_timing.swap(true, Ordering::Acquire) {
            return None;
        }
        self.timings.lock().running_since = Some(Instant::now());
        Some(Timing(Arc::clone(self)))
    }

    /// The mean of the operations that ended since the last call. If none did, the age of the one that is running.
    pub fn take(&self) -> Duration {
        let mut timings = self.timings.lock();
        let mean = std::mem::take(&mut timings.sum).checked_div(std::mem::take(&mut timings.count));
        mean.or(timings.running_since.map(|since| since.elapsed())).unwrap_or_default()
    }
}

impl Drop for Timing {
    fn drop(&mut self) {
        let mut timings = self.0.timings.lock();
        let took = timings.running_since.take().map(|since| since.elapsed()).unwrap_or_default();
        (timings.sum, timings.count) = (timings.sum + took, timings.count + 1);
        self.0.is_timing.store(false, Ordering::Release);
    }
}
