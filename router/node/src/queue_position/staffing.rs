//! Which queues a ready agent serves. Abandonments move a queue too, so its pace alone would promise a wait that nobody ends.
//!
//! A tenant's state is asked once a second, and only while one of its queues has a known pace.

use super::Inner;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::ids::TenantId;
use tidegate_model::name::QueueName;

const INTERVAL: Duration = Duration::from_secs(1);

/// Starts to follow a tenant's staffing, if that is needed and not under way.
pub(super) fn follow(inner: &Arc<Inner>, tenant: TenantId) {
    if !inner.staffed.contains_key(&tenant) && !paced_queues(inner, tenant).is_empty() {
        inner.staffed.insert(tenant, Vec::new());
        tokio::spawn(refresh(Arc::downgrade(inner), tenant));
    }
}

fn paced_queues(inner: &Inner, tenant: TenantId) -> Vec<QueueName> {
    let Some(now) = inner.cell.load_full().map(|cell| cell.log_time()) else { return Vec::new() };
    inner.view(tenant).map(|view| view.lock().paced_queues(now)).unwrap_or_default()
}

async fn refresh(weak: Weak<Inner>, tenant: TenantId) {
    loop {
        let Some(inner) = weak.upgrade() else { return };
        let queues = paced_queues(&inner, tenant);
        if queues.is_empty() {
            inner.staffed.remove(&tenant);
            return;
        }
        let asked = inner.ask(tenant, move |machine| {
            queues.iter().copied().filter(|queue| machine.is_staffed(*queue)).collect::<Vec<QueueName>>()
        });
        let staffed = asked.await.unwrap_or_default();
        inner.staffed.insert(tenant, staffed);
        drop(inner);
        tokio::time::sleep(INTERVAL).await;
    }
}
