//! Tells whether the node has no time to spare for the search index.

use crate::{History, Shared};
use parking_lot::Mutex;
use std::time::{Duration, Instant};
use tidegate_model::{Millis, TenantId};

/// A node's load swings during a peak, so an overload counts for this long after it was seen.
const HOLD: Duration = Duration::from_secs(3);
/// A history whose oldest unstored entry is older than this is falling behind.
const LAG_MAX: Millis = Millis(5_000);

/// When the node was last seen overloaded.
#[derive(Default)]
pub(crate) struct Overload(pub Mutex<Option<Instant>>);

impl Shared {
    pub(crate) fn is_under_pressure(&self) -> bool {
        if self.host.is_overloaded() {
            *self.overload.0.lock() = Some(Instant::now());
        }
        let now = self.host.now(TenantId(0));
        self.overload.0.lock().is_some_and(|seen| seen.elapsed() < HOLD)
            || self.inboxes.iter().any(|inbox| inbox.lag(now).1 > LAG_MAX)
    }
}

/// Whether indexing should leave the CPU to others: the node is overloaded or nearly so, or the history is falling behind.
pub fn is_under_pressure(history: &History) -> bool {
    history.shared.is_under_pressure()
}

/// As [`History::catch_up`], but false at once if the history is too far behind for a short wait to help. Blocking.
pub fn catch_up_if_near(history: &History) -> bool {
    !history.shared.inboxes.iter().any(|inbox| inbox.is_far_behind()) && history.catch_up()
}
