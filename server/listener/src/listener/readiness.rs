//! Fails `/readyz` for a while before a node stops, so that load balancers turn away while it still serves.
//!
//! Without a setting, the node waits only if [`Readiness`] has seen regular polls: a node without a load balancer stops at once.

use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

const DEFAULT_DELAY: Duration = Duration::from_secs(5);
/// So many successful polls show a load balancer. A script that waits for the start ends with its first.
const POLLS: u32 = 3;
/// Polls that are closer count as one, and a longer gap begins the count again.
const POLL_GAP_MIN: Duration = Duration::from_millis(900);
const POLL_GAP_MAX: Duration = Duration::from_secs(65);

/// Who has asked whether the node is ready, and whether it is about to stop.
#[derive(Debug, Default)]
pub(super) struct Readiness {
    /// The last poll that counted, and how many did.
    polls: Mutex<Option<(Instant, u32)>>,
    is_stopping: AtomicBool,
}

impl Readiness {
    pub(super) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Relaxed)
    }

    /// Notes a poll that was answered with "ready".
    pub(super) fn note_poll(&self) {
        let mut polls = self.polls.lock();
        *polls = match polls.filter(|(last, _)| last.elapsed() <= POLL_GAP_MAX) {
            Some((last, _)) if last.elapsed() < POLL_GAP_MIN => return,
            Some((_, count)) => Some((Instant::now(), count.saturating_add(1))),
            None => Some((Instant::now(), 1)),
        };
    }

    /// Fails all later polls, and says how long to go on serving: zero from the second call on.
    pub(super) fn stop(&self, setting: Option<Duration>) -> Duration {
        if self.is_stopping.swap(true, Relaxed) {
            return Duration::ZERO;
        }
        let is_polled = self.polls.lock().is_some_and(|(last, count)| count >= POLLS && last.elapsed() <= POLL_GAP_MAX);
        setting.unwrap_or(if is_polled { DEFAULT_DELAY } else { Duration::ZERO })
    }
}
