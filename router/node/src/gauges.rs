//! Gauges over state that the node shares: each leaves the list when its state is dropped.

use std::sync::Arc;
use tidegate_cell::gauge::Gauges;
use tokio::sync::Semaphore;

/// Registers a length that is read from `owner`, without keeping it alive.
pub(crate) fn watch<T: Send + Sync + 'static>(
    gauges: &Gauges,
    name: &str,
    limit: usize,
    owner: &Arc<T>,
    length: impl Fn(&T) -> usize + Send + 'static,
) {
    let owner = Arc::downgrade(owner);
    gauges.register(name, limit as u64, move || owner.upgrade().map(|owner| length(&owner) as u64));
}

/// A semaphore whose permits in use are registered.
pub(crate) fn semaphore(gauges: &Gauges, name: &str, limit: usize) -> Arc<Semaphore> {
    let permits = Arc::new(Semaphore::new(limit));
    watch(gauges, name, limit, &permits, move |permits| limit.saturating_sub(permits.available_permits()));
    permits
}
