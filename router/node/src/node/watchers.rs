//! Connections of a node with several cells: each is registered where its tenant is decided, and goes with it.
//!
//! No connection ends over a move. The next cell wakes it with the newest number, and tells a desk what differs from what it was told. It
//! refuses to know what is told.

use super::{NodeHandle, WeakNode};
use crate::actors::Live;
use dashmap::DashMap;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tidegate_model::port::Watch;
use tidegate_model::{CellId, TenantId};

type Register = Box<dyn Fn(&Live) -> Box<dyn Watch> + Send + Sync>;

/// Those of all tenants that have had any.
#[derive(Default)]
pub(super) struct Watchers(DashMap<TenantId, Arc<Crowd>>);

/// One tenant's.
#[derive(Default)]
struct Crowd {
    /// Held while anybody is registered: of two desks of one seat the later one stays, also over a move.
    turn: Mutex<Turn>,
    /// In the order in which they came.
    all: Mutex<BTreeMap<u64, Weak<Watcher>>>,
}

#[derive(Default)]
struct Turn {
    /// Where all are registered, and behind how many moves.
    place: Option<(CellId, usize)>,
    came: u64,
}

struct Watcher {
    register: Register,
    registered: Mutex<Box<dyn Watch>>,
}

struct Registration {
    crowd: Arc<Crowd>,
    number: u64,
    _watcher: Arc<Watcher>,
}

impl Watch for Registration {}

impl Drop for Registration {
    fn drop(&mut self) {
        self.crowd.all.lock().remove(&self.number);
    }
}

impl Watchers {
    /// Has `register` called with the live halves of the tenant's cell: now, and behind each move.
    pub fn watch(
        &self,
        node: &NodeHandle,
        tenant: TenantId,
        register: impl Fn(&Live) -> Box<dyn Watch> + Send + Sync + 'static,
    ) -> Box<dyn Watch> {
        if node.inner.siblings.get().is_none() {
            return register(node.live());
        }
        let crowd = Arc::clone(&self.0.entry(tenant).or_default());
        let (mut turn, place) = crowd.follow(node, tenant);
        let watcher = Arc::new(Watcher { registered: Mutex::new(register(place.live())), register: Box::new(register) });
        turn.came += 1;
        crowd.all.lock().insert(turn.came, Arc::downgrade(&watcher));
        Box::new(Registration { crowd: Arc::clone(&crowd), number: turn.came, _watcher: watcher })
    }

    /// Follows the tenants, for as long as there is a node.
    pub async fn follow(self: Arc<Self>, node: WeakNode) {
        let Some(mut redrawn) = node.upgrade().and_then(|node| Some(node.atlas()?.watch())) else { return };
        redrawn.mark_changed();
        while redrawn.changed().await.is_ok() {
            let (Some(node), watchers) = (node.upgrade(), Arc::clone(&self)) else { return };
            // O(connections of a tenant that has moved).
            let followed = tokio::task::spawn_blocking(move || {
                for tenant in node.atlas().map(|atlas| atlas.travelled()).unwrap_or_default() {
                    let crowd = watchers.0.get(&tenant).map(|crowd| Arc::clone(&crowd));
                    drop(crowd.as_ref().map(|crowd| crowd.follow(&node, tenant)));
                }
            });
            if followed.await.is_err() {
                tracing::error!(
                    "connections could not follow their tenant to another cell: they get no updates until they reconnect"
                );
            }
        }
    }
}

impl Crowd {
    /// Takes the turn, and registers everybody where the tenant is.
    fn follow(&self, node: &NodeHandle, tenant: TenantId) -> (MutexGuard<'_, Turn>, NodeHandle) {
        let mut turn = self.turn.lock();
        let place = node.atlas().and_then(|atlas| atlas.place(tenant));
        let there = node.beside(place.map(|(cell, _)| cell));
        if std::mem::replace(&mut turn.place, place) != place {
            let all: Vec<_> = self.all.lock().values().filter_map(Weak::upgrade).collect();
            for watcher in all {
                let mut registered = watcher.registered.lock();
                // It may be the same cell again, where a desk would take its own place.
                *registered = Box::new(Nowhere);
                *registered = (watcher.register)(there.live());
            }
        }
        (turn, there)
    }
}

struct Nowhere;

impl Watch for Nowhere {}
