//! The live half of a conversation: wakes the connections that watch it and holds its passing signals (typing).
//!
//! Connections stay registered in the slot, not in the actor: an idle conversation's actor goes to rest (passivation) with
//! its watchers in place, typing or a fault starts it again, and a crash loses nothing. A wake carries the newest number and
//! nothing else, so any number of events between two looks costs one wake. Signals are ephemeral by contract: bounded,
//! expiring by themselves, never logged.
//!
//! The first event starts the actor. For later ones the delivery loop wakes the connections itself ([`Conversations::deliver`]).
//!
//! It refuses to know bodies, sockets and decisions. Driven by [`Conversations::wake`] (the dispatcher), by `watch` and
//! `signal` (channels), and by its nursery.

use super::cell_port::Back;
use super::delivery::{Due, Queued};
use super::supervisor::{Family, NurseryRef, Spawned, spawn_half};
use super::wake::{Bell, Knock, on_drop};
use super::{Counters, LiveConfig, RESTED};
use dashmap::DashMap;
use dashmap::mapref::entry::Entry;
use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::port::{Egress, Watch};
use tokio::time::Instant;

/// Connections that may watch one conversation at once.
pub const WATCHERS_MAX: usize = 64;
/// Parties whose signals are held at once.
pub const SIGNALS_MAX: usize = 8;
/// Longest a signal holds.
pub const SIGNAL_SPAN_MAX: Duration = Duration::from_secs(30);

/// Names a conversation's live half.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ConversationKey {
    /// The tenant.
    pub tenant: TenantId,
    /// The conversation.
    pub conversation: ConversationId,
}

/// Who gives a signal.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Party {
    /// The customer.
    Customer,
    /// A seat.
    Seat(SeatId),
}

/// All slots of one node, with their nursery's address.
pub(crate) struct Conversations {
    slots: DashMap<ConversationKey, Arc<Slot>>,
    nursery: NurseryRef<ConversationKey>,
    back: Back,
    config: LiveConfig,
    counters: Arc<Counters>,
    epoch: Instant,
    next_watcher: AtomicU64,
    this: Weak<Self>,
}

/// What outlives the actor.
pub(crate) struct Slot {
    key: ConversationKey,
    bell: Bell,
    queued: Queued,
    /// Held by whoever wakes the watchers: the actor or the delivery loop. True once an actor has looked at the slot.
    turn: Mutex<bool>,
    /// Newest number that exists, as far as was heard.
    newest: AtomicU32,
    /// Milliseconds since the table's epoch of the last look.
    looked_at: AtomicU64,
    /// The watcher being woken: found here by the next half, it is the one that took its predecessor down.
    waking: AtomicU64,
    watchers: Mutex<Vec<Watcher>>,
    signals: Mutex<Vec<(Party, Instant)>>,
    /// A seat whose typing the connections have not been told yet; 0 for none.
    typing: AtomicU64,
}

#[derive(Clone)]
struct Watcher {
    id: u64,
    egress: Arc<dyn Egress>,
}

impl Conversations {
    pub(crate) fn new(back: Back, config: LiveConfig, counters: Arc<Counters>) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            slots: DashMap::new(),
            nursery: NurseryRef::new(),
            back,
            config,
            counters,
            epoch: Instant::now(),
            next_watcher: AtomicU64::new(1),
            this: this.clone(),
        })
    }

    /// Items up to `n` exist. Without a connection there is nobody to tell, and no half is started for it.
    pub(super) fn wake(&self, key: ConversationKey, n: u32, due: &mut Due) {
        let Some(slot) = self.slot(key) else { return };
        slot.newest.fetch_max(n, Ordering::AcqRel);
        if slot.queued.enter() {
            due.conversations.push(slot);
        }
    }

    /// Wakes the connections of these slots, or has their actors do it.
    pub(super) fn deliver(&self, slots: impl Iterator<Item = Arc<Slot>>) {
        let now_ms = self.now_ms();
        for slot in slots {
            slot.queued.leave();
            let Some(_turn) = slot.turn.try_lock().filter(|has_looked| **has_looked && slot.waking.load(Ordering::Acquire) == 0)
            else {
                self.ring(&slot);
                continue;
            };
            if catch_unwind(AssertUnwindSafe(|| self.tell(&slot, now_ms))).is_err() {
                // The actor's successor drops that connection and wakes the others.
                slot.bell.tell(Knock::Fail("a connection panicked"));
                self.ring(&slot);
            }
        }
    }

    /// Tells every connection how far the conversation goes. The caller holds the slot's turn.
    fn tell(&self, slot: &Slot, now_ms: u64) {
        let n = slot.newest.load(Ordering::Acquire);
        slot.looked_at.store(now_ms, Ordering::Relaxed);
        if n == 0 {
            return;
        }
        let typing = slot.typing.swap(0, Ordering::AcqRel);
        let watchers = slot.watchers.lock().clone();
        for watcher in watchers {
            slot.waking.store(watcher.id, Ordering::Release);
            watcher.egress.wake(slot.key.conversation, n);
            if typing != 0 {
                watcher.egress.typing(slot.key.conversation, SeatId(typing));
            }
        }
        slot.waking.store(0, Ordering::Release);
        self.counters.wakes.fetch_add(1, Ordering::Relaxed);
    }

    /// Wakes every connection of a tenant, whether or not there is a new item. O(conversations with a connection).
    pub(crate) fn wake_tenant(&self, tenant: TenantId) {
        let slots: Vec<_> =
            self.slots.iter().filter(|slot| slot.key().tenant == tenant).map(|slot| Arc::clone(slot.value())).collect();
        for slot in slots {
            let watchers = slot.watchers.lock().clone();
            watchers.iter().for_each(|watcher| watcher.egress.wake(slot.key.conversation, slot.newest.load(Ordering::Acquire)));
        }
    }

    /// Registers a connection; it is woken at once when items exist, and for every later one.
    pub(crate) fn watch(&self, key: ConversationKey, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        let id = self.next_watcher.fetch_add(1, Ordering::Relaxed);
        // Counted before the entry is taken: counting locks every shard, the entry's own included.
        let full = self.slots.len() >= self.config.conversations_max;
        // The connection is put in while the table's shard is held: a slot is only dropped under the same lock, when empty.
        let slot = match self.slots.entry(key) {
            Entry::Occupied(slot) => slot.get().admit(Watcher { id, egress: Arc::clone(&egress) }).then(|| Arc::clone(slot.get())),
            Entry::Vacant(_) if full => None,
            Entry::Vacant(place) => {
                let slot = Arc::new(Slot::new(key));
                slot.admit(Watcher { id, egress: Arc::clone(&egress) });
                place.insert(Arc::clone(&slot));
                Some(slot)
            }
        };
        let Some(slot) = slot else {
            self.counters.watches_refused.fetch_add(1, Ordering::Relaxed);
            return on_drop(Weak::new(), |_: &Self| {});
        };
        // Registered first and asked then: an item that the index does not have yet will ring. The newcomer is told on its own
        // thread, so that an idle connection costs no actor.
        let head = self.back.head(key.tenant, key.conversation);
        let newest = slot.newest.fetch_max(head, Ordering::AcqRel).max(head);
        if newest > 0 {
            egress.wake(key.conversation, newest);
        }
        on_drop(self.this.clone(), move |table| table.unwatch(key, id))
    }

    /// Notes that a party types, for at most [`SIGNAL_SPAN_MAX`]. False when nobody watches or too many parties type.
    pub(crate) fn signal(&self, key: ConversationKey, party: Party, span: Duration) -> bool {
        let Some(slot) = self.slot(key) else { return false };
        let now = Instant::now();
        let until = now + span.min(SIGNAL_SPAN_MAX);
        {
            let mut signals = slot.signals.lock();
            signals.retain(|(other, end)| *other != party && *end > now);
            if signals.len() >= SIGNALS_MAX {
                return false;
            }
            signals.push((party, until));
        }
        if let Party::Seat(seat) = party {
            slot.typing.store(seat.0, Ordering::Release);
        }
        self.ring(&slot);
        true
    }

    /// Parties that type now.
    pub(crate) fn signals(&self, key: ConversationKey) -> Vec<Party> {
        let Some(slot) = self.slot(key) else { return Vec::new() };
        let now = Instant::now();
        let signals = slot.signals.lock();
        signals.iter().filter(|(_, end)| *end > now).map(|(party, _)| *party).collect()
    }

    /// Whether a conversation has a connection.
    pub(crate) fn is_watched(&self, key: ConversationKey) -> bool {
        self.slot(key).is_some_and(|slot| !slot.watchers.lock().is_empty())
    }

    /// Slots, actors, connections, and bells that are rung.
    pub(crate) fn census(&self) -> Census {
        self.count(|slot| slot.watchers.lock().len() as u64)
    }

    /// Rung bells: the conversations whose half must look.
    pub(crate) fn rung(&self) -> u64 {
        self.slots.iter().filter(|slot| slot.bell.is_rung()).count() as u64
    }

    fn ring(&self, slot: &Slot) {
        slot.bell.ring(|| self.nursery.start(slot.key));
    }

    fn unwatch(&self, key: ConversationKey, id: u64) {
        if let Some(slot) = self.slot(key) {
            slot.watchers.lock().retain(|watcher| watcher.id != id);
            if slot.watchers.lock().is_empty() {
                // At once, so that the next contact gets the actor's memory while it is still mapped.
                slot.bell.tell(Knock::Rest);
                self.drop_unused(key);
            }
        }
    }

    fn drop_unused(&self, key: ConversationKey) {
        self.slots.remove_if(&key, |_, slot| !slot.bell.is_installed() && slot.watchers.lock().is_empty());
    }

    fn now_ms(&self) -> u64 {
        self.epoch.elapsed().as_millis() as u64
    }
}

/// Counts of one table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Census {
    /// Slots: conversations with a connection or a half.
    pub slots: u64,
    /// Halves (actors).
    pub live: u64,
    /// Registered connections.
    pub watchers: u64,
    /// Bells rung and not yet answered.
    pub rung: u64,
}

impl Slot {
    fn new(key: ConversationKey) -> Self {
        Self {
            key,
            bell: Bell::default(),
            queued: Queued::default(),
            turn: Mutex::new(false),
            newest: AtomicU32::new(0),
            looked_at: AtomicU64::new(0),
            waking: AtomicU64::new(0),
            watchers: Mutex::new(Vec::with_capacity(1)),
            signals: Mutex::new(Vec::new()),
            typing: AtomicU64::new(0),
        }
    }

    fn admit(&self, watcher: Watcher) -> bool {
        let mut watchers = self.watchers.lock();
        let room = watchers.len() < WATCHERS_MAX;
        if room {
            watchers.push(watcher);
        }
        room
    }
}

/// The actor.
struct ConversationHalf {
    table: Weak<Conversations>,
    slot: Arc<Slot>,
}

impl ConversationHalf {
    /// Looks at the slot and tells every connection how far the conversation goes.
    fn look(&self) {
        let mut has_looked = self.slot.turn.lock();
        *has_looked = true;
        self.slot.bell.answer();
        let Some(table) = self.table.upgrade() else { return };
        let guilty = self.slot.waking.swap(0, Ordering::AcqRel);
        if guilty != 0 {
            // Its fault is its own: the connection that panicked when woken is let go, the others are served.
            self.slot.watchers.lock().retain(|watcher| watcher.id != guilty);
            table.counters.watchers_dropped.fetch_add(1, Ordering::Relaxed);
        }
        table.tell(&self.slot, table.now_ms());
        if self.slot.watchers.lock().is_empty() {
            // The last connection has left meanwhile. The slot may be out of the table, where no sweep would find it.
            self.slot.bell.tell(Knock::Rest);
        }
    }
}

impl Actor for ConversationHalf {
    type Msg = Knock;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<Knock>, (): ()) -> Result<(), ActorProcessingErr> {
        self.slot.bell.install(myself);
        Ok(())
    }

    async fn post_start(&self, _: ActorRef<Knock>, (): &mut ()) -> Result<(), ActorProcessingErr> {
        if let Some(table) = self.table.upgrade() {
            // What a predecessor may have missed is asked for again.
            let head = table.back.head(self.slot.key.tenant, self.slot.key.conversation);
            self.slot.newest.fetch_max(head, Ordering::AcqRel);
        }
        self.look();
        Ok(())
    }

    async fn handle(&self, myself: ActorRef<Knock>, knock: Knock, (): &mut ()) -> Result<(), ActorProcessingErr> {
        match knock {
            Knock::Look => self.look(),
            Knock::Rest => {
                if self.slot.bell.rest() {
                    if let Some(table) = self.table.upgrade() {
                        table.counters.rested.fetch_add(1, Ordering::Relaxed);
                        table.drop_unused(self.slot.key);
                    }
                    myself.stop(Some(RESTED.to_owned()));
                }
            }
            Knock::Fail(reason) => return Err(reason.into()),
        }
        Ok(())
    }
}

impl Family for Conversations {
    type Key = ConversationKey;
    type Slot = Slot;
    const NAME: &'static str = "conversations";

    async fn spawn(&self, key: ConversationKey, supervisor: ActorCell) -> Spawned {
        let Some(slot) = self.slot(key).filter(|slot| !slot.bell.is_live()) else { return Spawned::NotNeeded };
        self.counters.conversations_started.fetch_add(1, Ordering::Relaxed);
        spawn_half(ConversationHalf { table: self.this.clone(), slot }, (), supervisor).await
    }

    fn wanted(&self, key: ConversationKey) -> bool {
        self.slot(key).is_some_and(|slot| slot.bell.is_rung() || !slot.watchers.lock().is_empty())
    }

    fn forget(&self, key: ConversationKey) {
        if let Some(slot) = self.slot(key) {
            if slot.bell.clear() {
                self.nursery.start(key);
            } else {
                self.drop_unused(key);
            }
        }
    }

    fn slots(&self) -> &DashMap<ConversationKey, Arc<Slot>> {
        &self.slots
    }

    fn bell(slot: &Slot) -> &Bell {
        &slot.bell
    }

    fn sweep(&self, running: impl Iterator<Item = ConversationKey>) {
        let (now, idle_ms) = (self.now_ms(), self.config.idle_after.as_millis() as u64);
        for slot in running.filter_map(|key| self.slot(key)) {
            // The next sign of typing would only start it again.
            let is_typing = || slot.signals.lock().iter().any(|(_, end)| *end > Instant::now());
            if now.saturating_sub(slot.looked_at.load(Ordering::Relaxed)) >= idle_ms && !is_typing() {
                slot.bell.tell(Knock::Rest);
            }
        }
    }

    fn nursery(&self) -> &NurseryRef<ConversationKey> {
        &self.nursery
    }

    fn restarted(&self) {
        self.counters.restarts.fetch_add(1, Ordering::Relaxed);
    }
}
