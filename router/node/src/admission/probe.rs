//! Measures a delay by timing one operation at a time, and tells a queue from a stall.

use super::capacity::Reading;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// An input that waits for longer, and longer than its limit, while those before it did not, has met a stall.
const STALL_MIN: Duration = Duration::from_millis(100);
/// A longer stall counts as overload, because the work that is admitted meanwhile piles up.
const STALL_MAX: Duration = Duration::from_secs(3);
/// A tick that takes this long means that the whole process stood still.
const PAUSE_MIN: Duration = Duration::from_millis(250);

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

/// A probe's result for one tick.
#[derive(Clone, Copy, Debug)]
pub(super) enum Sample {
    /// The mean of the operations that ended; zero if there was none to time.
    Ended(Duration),
    /// None ended, and one has been running for this long.
    Running(Duration),
}

impl Sample {
    pub const fn delay(self) -> Duration {
        let (Self::Ended(delay) | Self::Running(delay)) = self;
        delay
    }

    pub const fn minus(self, baseline: Duration) -> Self {
        match self {
            Self::Ended(delay) => Self::Ended(delay.saturating_sub(baseline)),
            Self::Running(delay) => Self::Running(delay.saturating_sub(baseline)),
        }
    }
}

/// Turns the samples of the runtime and of the inputs into one [`Reading`].
#[derive(Debug)]
pub(super) struct Filter {
    runtime_limit: Duration,
    input_limit: Duration,
    last_runtime: Duration,
    /// The last three samples of inputs that ended. A queue delays them all; a stall delays the one or two that it catches.
    last_inputs: [Duration; 3],
    was_paused: bool,
}

impl Filter {
    pub fn new(runtime_limit: Duration, input_limit: Duration) -> Self {
        Self { runtime_limit, input_limit, last_runtime: Duration::ZERO, last_inputs: Default::default(), was_paused: false }
    }

    pub fn read(&mut self, elapsed: Duration, runtime: Sample, input: Sample) -> Reading {
        // A host that holds up every tick is overloaded, not paused.
        let is_paused = elapsed >= PAUSE_MIN;
        if !std::mem::replace(&mut self.was_paused, is_paused) && is_paused {
            return Reading::Stalled;
        }
        if let Sample::Ended(delay) = runtime {
            self.last_runtime = delay;
        }
        let runtime_load = runtime.delay().max(self.last_runtime).div_duration_f64(self.runtime_limit);
        let unanswered = match input {
            Sample::Ended(delay) => {
                self.last_inputs = [delay, self.last_inputs[0], self.last_inputs[1]];
                Duration::ZERO
            }
            Sample::Running(age) => age,
        };
        let queued = if unanswered > STALL_MAX { unanswered } else { self.last_inputs.into_iter().min().unwrap_or_default() };
        let load = runtime_load.max(queued.div_duration_f64(self.input_limit));
        if load <= 1.0 && unanswered > self.input_limit.max(STALL_MIN) { Reading::Stalled } else { Reading::Load(load) }
    }
}

impl Probe {
    /// `None` while another operation is timed.
    pub fn start(self: &Arc<Self>) -> Option<Timing> {
        if self.is_timing.load(Ordering::Relaxed) || self.is_timing.swap(true, Ordering::Acquire) {
            return None;
        }
        self.timings.lock().running_since = Some(Instant::now());
        Some(Timing(Arc::clone(self)))
    }

    /// What was timed since the last call.
    pub fn take(&self) -> Sample {
        let mut timings = self.timings.lock();
        let mean = std::mem::take(&mut timings.sum).checked_div(std::mem::take(&mut timings.count));
        match (mean, timings.running_since) {
            (None, Some(since)) => Sample::Running(since.elapsed()),
            _ => Sample::Ended(mean.unwrap_or_default()),
        }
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

#[cfg(test)]
mod tests {
    use super::Reading::{Load, Stalled};
    use super::Sample::{Ended, Running};
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    #[test]
    fn a_stalled_disk_is_no_load_but_a_queue_and_a_dead_disk_are() {
        let mut filter = Filter::new(ms(20), ms(100));
        let mut read = |input| filter.read(ms(50), Ended(ms(0)), input);
        let stall = [Running(ms(50)), Running(ms(2_000)), Ended(ms(2_000)), Ended(ms(400)), Ended(ms(0))];
        assert_eq!(stall.map(&mut read), [Load(0.0), Stalled, Load(0.0), Load(0.0), Load(0.0)]);
        let queue = [Ended(ms(200)), Ended(ms(300)), Ended(ms(400)), Running(ms(300)), Ended(ms(50))];
        assert_eq!(queue.map(&mut read), [Load(0.0), Load(0.0), Load(2.0), Load(2.0), Load(0.5)]);
        assert_eq!(read(Running(ms(4_000))), Load(40.0));
    }

    #[test]
    fn a_paused_host_is_no_load_but_a_late_runtime_is() {
        let mut filter = Filter::new(ms(20), ms(100));
        let mut read = |(elapsed, runtime)| filter.read(ms(elapsed), runtime, Ended(ms(0)));
        assert_eq!([(900, Ended(ms(900))), (50, Ended(ms(10)))].map(&mut read), [Stalled, Load(0.5)]);
        let late = [(50, Running(ms(40))), (50, Ended(ms(80))), (50, Running(ms(20)))];
        assert_eq!(late.map(&mut read), [Load(2.0), Load(4.0), Load(4.0)]);
        assert_eq!([(300, Ended(ms(300))); 2].map(&mut read), [Stalled, Load(15.0)]);
    }
}
