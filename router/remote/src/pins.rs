//! The node that a conversation or a seat uses. It stays the same while that node is healthy, even if the hash would choose another.
//!
//! A conversation is pinned while it is watched. A seat is pinned from its first call, and for a while after its desk has gone: a
//! node ignores `LinkDown` from a seat that has signed in at another.

use crate::peer::Peer;
use crate::protocol::View;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{ConversationId, SeatId, TenantId};
use tokio::time::Instant;

/// How long an unused seat keeps its node.
const SEAT_KEPT: Duration = Duration::from_secs(900);

/// Whom a call or a watch is about.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Key {
    Tenant(TenantId),
    Conversation(TenantId, ConversationId),
    Seat(TenantId, SeatId),
}

#[derive(Default)]
pub(crate) struct Pins(Mutex<HashMap<Key, Pin>>);

struct Pin {
    peer: Arc<Peer>,
    watchers: u32,
    used: Instant,
    /// None until the host has sent one.
    view: Option<View>,
}

impl Key {
    pub(crate) const fn tenant(self) -> TenantId {
        let (Self::Tenant(tenant) | Self::Conversation(tenant, _) | Self::Seat(tenant, _)) = self;
        tenant
    }

    /// The same on every node, so that a customer's tabs meet at one host.
    pub(crate) const fn spread(self) -> u64 {
        let own = match self {
            Self::Tenant(_) => 0,
            Self::Conversation(_, conversation) => conversation.0 as u64,
            Self::Seat(_, seat) => seat.0,
        };
        (own ^ (self.tenant().0 as u64).rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}

impl Pin {
    fn new(peer: &Arc<Peer>) -> Self {
        Self { peer: Arc::clone(peer), watchers: 0, used: Instant::now(), view: None }
    }
}

impl Pins {
    pub(crate) fn get(&self, key: Key) -> Option<Arc<Peer>> {
        let mut pins = self.0.lock();
        let pin = pins.get_mut(&key)?;
        pin.used = Instant::now();
        Some(Arc::clone(&pin.peer))
    }

    /// The peer to use: the pinned one, unless `chosen` is better.
    pub(crate) fn offer(&self, key: Key, chosen: Arc<Peer>) -> Arc<Peer> {
        let mut pins = self.0.lock();
        if let Some(Pin { peer, .. }) = pins.get_mut(&key) {
            if peer.shard != chosen.shard || !peer.is_open() || (chosen.is_ready() && !peer.is_ready()) {
                *peer = chosen;
            }
            return Arc::clone(peer);
        }
        if matches!(key, Key::Seat(..)) {
            pins.insert(key, Pin::new(&chosen));
        }
        chosen
    }

    /// Keeps a pin until [`Self::release`].
    pub(crate) fn hold(&self, key: Key, peer: &Arc<Peer>) {
        self.0.lock().entry(key).or_insert_with(|| Pin::new(peer)).watchers += 1;
    }

    pub(crate) fn release(&self, key: Key) {
        let mut pins = self.0.lock();
        let Some(pin) = pins.get_mut(&key) else { return };
        (pin.watchers, pin.used) = (pin.watchers - 1, Instant::now());
        if pin.watchers == 0 && !matches!(key, Key::Seat(..)) {
            pins.remove(&key);
        }
    }

    pub(crate) fn view(&self, key: Key) -> Option<View> {
        self.0.lock().get(&key)?.view
    }

    pub(crate) fn set_view(&self, key: Key, view: View) {
        if let Some(pin) = self.0.lock().get_mut(&key) {
            pin.view = Some(view);
        }
    }

    /// O(pins).
    pub(crate) fn forget_unused(&self) {
        self.0.lock().retain(|_, pin| pin.watchers > 0 || pin.used.elapsed() < SEAT_KEPT);
    }
}
