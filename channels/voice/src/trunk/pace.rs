//! A trunk's limit on calls a second. Calls are spaced evenly, so that no second has too many, wherever it begins.

use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// A call that would wait longer takes the next trunk.
const WAIT_MAX: Duration = Duration::from_secs(3);
/// Campaign calls are admitted this early, because each must be logged first.
const LEAD: Duration = Duration::from_millis(200);

pub(crate) struct Pace {
    pub interval: Duration,
    /// When the next INVITE may leave. The call whose turn is next holds the lock.
    next: tokio::sync::Mutex<Instant>,
    /// Until when the turns are promised to campaigns.
    promised: Mutex<Instant>,
}

impl Pace {
    pub(crate) fn new(interval: Duration) -> Self {
        Self { interval, next: Instant::now().into(), promised: Instant::now().into() }
    }

    pub(crate) fn has_waiting_calls(&self) -> bool {
        self.next.try_lock().is_err()
    }

    /// Promises a campaign a turn, or says when to ask again.
    pub(crate) fn admit(&self) -> Result<(), Duration> {
        let (mut promised, now) = (self.promised.lock(), Instant::now());
        if *promised > now + LEAD {
            return Err(*promised - (now + LEAD));
        }
        *promised = now.max(*promised) + self.interval;
        Ok(())
    }

    /// Waits until an INVITE may leave. False if that takes too long.
    pub(crate) async fn take_turn(&self) -> bool {
        let Ok(mut next) = timeout(WAIT_MAX, self.next.lock()).await else { return false };
        sleep_until(*next).await;
        *next = Instant::now() + self.interval;
        true
    }
}
