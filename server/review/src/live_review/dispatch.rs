//! Wakes only the tenants that have events, and tells each where to read on. So a cell's events are read about twice, however many
//! tenants it has.

use super::{Ear, MOMENT, PAGE_BYTES, PAUSE, Reviews, TRIES};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tidegate_model::TenantId;
use tidegate_router::events::{Cursor, Events};
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;

/// So few tenants are all woken: finding out which have events would cost more.
const FEW_TENANTS: usize = 2;

/// Wakes one tenant's reader.
#[derive(Default)]
pub(super) struct Wake {
    /// The tenant has no unread events before this.
    from: Mutex<Option<Cursor>>,
    bell: Notify,
}

impl Wake {
    fn ring(&self, from: Cursor) {
        self.from.lock().get_or_insert(from);
        self.bell.notify_one();
    }

    /// Waits for events; returns where to read on.
    pub(super) async fn next(&self, reached: Cursor) -> Cursor {
        self.bell.notified().await;
        self.from.lock().take().filter(|from| from.position() > reached.position()).unwrap_or(reached)
    }
}

struct Reader {
    wake: Arc<Wake>,
    task: AbortHandle,
    rules: Option<Arc<str>>,
}

/// The readers of a cell's tenants. They end when this is dropped.
pub(super) struct Readers {
    events: Events,
    /// Where every reader begins.
    start: Cursor,
    cursor: Cursor,
    by_tenant: BTreeMap<TenantId, Reader>,
    pub tasks: JoinSet<()>,
}

impl Readers {
    pub(super) fn new(events: Events) -> Self {
        let start = super::recent(&events);
        Self { events, start, cursor: start, by_tenant: BTreeMap::new(), tasks: JoinSet::new() }
    }

    /// Starts and ends readers so that exactly these tenants, which are in order, have one with their present rules.
    pub(super) fn keep(&mut self, tenants: &[TenantId], reviews: &Reviews, ear: impl Fn(TenantId, Option<Arc<str>>) -> Ear) {
        self.by_tenant.retain(|tenant, reader| {
            let stays = tenants.binary_search(tenant).is_ok() && reviews.get(tenant) == reader.rules.as_ref();
            if !stays {
                reader.task.abort();
            }
            stays
        });
        for tenant in tenants {
            self.by_tenant.entry(*tenant).or_insert_with(|| {
                let wake = Arc::<Wake>::default();
                // The first events of a tenant that has just come may have been passed already.
                if self.cursor != self.start {
                    wake.ring(super::recent(&self.events));
                }
                let rules = reviews.get(tenant).cloned();
                let task = self.tasks.spawn(ear(*tenant, rules.clone()).listen(Arc::clone(&wake), self.start));
                Reader { wake, task, rules }
            });
        }
    }

    /// Reads on, and wakes the tenants that it finds. Returns whether there is more.
    pub(super) async fn dispatch(&mut self) -> bool {
        let (events, mut cursor) = (self.events.clone(), self.cursor);
        let read = if self.by_tenant.len() <= FEW_TENANTS {
            Some((Cursor::after(events.newest()), (self.by_tenant.keys().copied().collect::<BTreeSet<_>>(), false)))
        } else {
            let read = move || events.read_tenants(&mut cursor, PAGE_BYTES).map(|found| (cursor, found));
            tokio::task::spawn_blocking(read).await.ok().and_then(|read| {
                read.inspect_err(
                    |error| tracing::error!(%error, "events cannot be read, so the live quality review is not running"),
                )
                .ok()
            })
        };
        let Some((next, (tenants, more))) = read else {
            sleep(PAUSE * TRIES).await;
            return true;
        };
        tenants.iter().filter_map(|tenant| self.by_tenant.get(tenant)).for_each(|reader| reader.wake.ring(self.cursor));
        self.cursor = next;
        if !more {
            sleep(MOMENT).await;
        }
        more
    }
}
