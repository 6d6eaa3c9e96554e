//! A limit that each tenant has for itself, so that one cannot use it up for the others.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_cell::gauge::Gauges;
use tidegate_model::TenantId;
use tokio::sync::Semaphore;

/// The same number of places for each tenant, and for `None`, which stands for the node as a whole.
pub struct Shares {
    limit: usize,
    by_tenant: Mutex<HashMap<Option<TenantId>, Arc<Semaphore>>>,
}

impl Shares {
    /// The gauge `name` shows the share that is fullest.
    pub fn new(gauges: &Gauges, name: &str, limit: usize) -> Arc<Self> {
        let shares = Arc::new(Self { limit, by_tenant: Mutex::default() });
        crate::gauges::watch(gauges, name, limit, &shares, |shares| {
            shares.by_tenant.lock().values().map(|places| shares.limit - places.available_permits()).max().unwrap_or(0)
        });
        shares
    }

    /// A tenant's places.
    pub fn of(&self, tenant: Option<TenantId>) -> Arc<Semaphore> {
        Arc::clone(self.by_tenant.lock().entry(tenant).or_insert_with(|| Arc::new(Semaphore::new(self.limit))))
    }
}
