//! The live half of a seat: carries notices and wakes to the seat's desk, in order, and tells it again what it may have missed.
//!
//! Notices wait in the slot, bounded; one too many throws them all away and asks for a resynchronisation instead: the half
//! reads the seat's snapshot from the cell and sends the difference to what this desk was told, every open offer included.
//! The same happens at a start, at a restart after a fault, and when another desk signs in. So a desk sees each claim
//! assigned and released once, and an open offer at least once (by its id).
//!
//! Between resynchronisations, the delivery loop tells the desk in the actor's place ([`Seats::deliver`]).
//!
//! It refuses to know sockets, leases and decisions. Driven by the dispatcher, by `watch`, and by its nursery.

use super::cell_port::Back;
use super::delivery::{Due, Queued};
use super::supervisor::{Family, NurseryRef, Spawned, spawn_half};
use super::wake::{Bell, Knock, on_drop};
use super::{Counters, LiveConfig, RESTED};
use dashmap::DashMap;
use dashmap::mapref::entry::Entry;
use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::SystemTime;
use tidegate_cell::gauge::Gauges;
use tidegate_model::Told;
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::output::{Presence, SeatNotice};
use tidegate_model::port::{Replies, SeatSink, Watch};

/// Notices that wait for one desk at most; one more and the desk is resynchronised instead.
pub const NOTICES_MAX: usize = 256;
/// Conversations with a wake waiting for one desk at most.
pub const WAKES_MAX: usize = 256;
/// Conversations whose customers' typing waits for one desk at most; more are dropped.
pub const TYPING_MAX: usize = 16;
/// So many panics of a desk's sink, and it is let go.
const STRIKES: u32 = 3;

/// Names a seat's live half.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct SeatKey {
    /// The tenant.
    pub tenant: TenantId,
    /// The seat.
    pub seat: SeatId,
}

/// What a desk was told; it goes with the desk when its tenant moves.
pub(crate) type DeskMemory = Arc<Mutex<Told>>;

/// All seats with a desk on this node.
pub(crate) struct Seats {
    slots: DashMap<SeatKey, Arc<Slot>>,
    nursery: NurseryRef<SeatKey>,
    back: Back,
    config: LiveConfig,
    counters: Arc<Counters>,
    gauges: Gauges,
    next_desk: AtomicU64,
    this: Weak<Self>,
}

pub(crate) struct Slot {
    key: SeatKey,
    bell: Bell,
    queued: Queued,
    /// Held by whoever tells the desk: the actor, also while it reads a snapshot, or the delivery loop.
    turn: tokio::sync::Mutex<()>,
    inbox: Mutex<Inbox>,
    desk: Mutex<Option<Arc<Desk>>>,
}

#[derive(Default)]
struct Inbox {
    notices: VecDeque<SeatNotice>,
    wakes: Vec<(ConversationId, u32)>,
    typing: Vec<ConversationId>,
    replies: Vec<(ConversationId, Replies)>,
    policy_changed: bool,
    resync: bool,
}

struct Desk {
    id: u64,
    opened: SystemTime,
    sink: Arc<dyn SeatSink>,
    told: DeskMemory,
    strikes: AtomicU64,
    /// Set while the sink runs: still set when the next half starts, the sink took its predecessor down.
    busy: AtomicBool,
}

impl Seats {
    pub(crate) fn new(back: Back, config: LiveConfig, counters: Arc<Counters>, gauges: Gauges) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            slots: DashMap::new(),
            nursery: NurseryRef::new(),
            back,
            config,
            counters,
            gauges,
            next_desk: AtomicU64::new(1),
            this: this.clone(),
        })
    }

    /// A notice of the machine; dropped when no desk is registered, which will read a snapshot anyway.
    pub(super) fn notice(&self, key: SeatKey, notice: SeatNotice, due: &mut Due) {
        let Some(slot) = self.slot(key) else { return };
        {
            let mut inbox = slot.inbox.lock();
            if inbox.notices.len() >= NOTICES_MAX {
                inbox.notices.clear();
                inbox.resync = true;
                self.counters.resyncs.fetch_add(1, Ordering::Relaxed);
            }
            inbox.notices.push_back(notice);
        }
        slot.enqueue(due);
    }

    /// A conversation of the seat has items up to `n`.
    pub(super) fn wake(&self, key: SeatKey, conversation: ConversationId, n: u32, due: &mut Due) {
        let Some(slot) = self.slot(key) else { return };
        {
            let mut inbox = slot.inbox.lock();
            let full = inbox.wakes.len() >= WAKES_MAX;
            match inbox.wakes.iter_mut().find(|(known, _)| *known == conversation) {
                Some((_, newest)) => *newest = n.max(*newest),
                None if full => {
                    // The resynchronisation wakes every claim's conversation with its newest number.
                    inbox.wakes.clear();
                    inbox.resync = true;
                    self.counters.resyncs.fetch_add(1, Ordering::Relaxed);
                }
                None => inbox.wakes.push((conversation, n)),
            }
        }
        slot.enqueue(due);
    }

    /// Tells a desk what waits for it, or has the seat's actor do it.
    pub(super) fn deliver(&self, slot: &Slot) {
        slot.queued.leave();
        let desk = slot.desk.lock().clone();
        let (Ok(_turn), Some(desk)) = (slot.turn.try_lock(), desk) else { return self.ring(slot) };
        let Some(inbox) = slot.take_unless_resync().filter(|_| !desk.busy.load(Ordering::Acquire)) else {
            slot.inbox.lock().resync = true;
            return self.ring(slot);
        };
        if catch_unwind(AssertUnwindSafe(|| self.tell(&desk, inbox))).is_err() {
            // The actor's successor counts the strike and makes up for what was not told.
            slot.inbox.lock().resync = true;
            slot.bell.tell(Knock::Fail("a desk panicked"));
            self.ring(slot);
        }
    }

    /// The caller holds the slot's turn.
    fn tell(&self, desk: &Desk, Inbox { notices, wakes, typing, replies, policy_changed, .. }: Inbox) {
        self.counters.notices.fetch_add(notices.len() as u64, Ordering::Relaxed);
        if notices.iter().any(|notice| matches!(notice, SeatNotice::Released { .. })) {
            // A desk reads no further once a claim is released, and a snooze has no wrap-up in which to catch up.
            wakes.iter().for_each(|(conversation, n)| desk.wake(*conversation, *n));
        }
        for notice in notices {
            if matches!(notice, SeatNotice::Presence { presence: Presence::SignedOut }) {
                desk.guarded(|sink| sink.check_access());
            }
            if desk.told.lock().is_news(&notice) {
                desk.tell(notice);
            }
        }
        for (conversation, n) in wakes {
            desk.wake(conversation, n);
        }
        if policy_changed {
            desk.guarded(|sink| sink.policy_changed());
        }
        for conversation in typing {
            desk.guarded(|sink| sink.typing(conversation));
        }
        for (conversation, replies) in replies {
            desk.guarded(|sink| sink.replies(conversation, replies));
        }
    }

    /// The customer of a conversation that the seat serves is writing. False when there is no desk, or no room.
    pub(crate) fn typing(&self, key: SeatKey, conversation: ConversationId) -> bool {
        let Some(slot) = self.slot(key) else { return false };
        {
            let mut inbox = slot.inbox.lock();
            if inbox.typing.len() >= TYPING_MAX || inbox.typing.contains(&conversation) {
                return false;
            }
            inbox.typing.push(conversation);
        }
        self.ring(&slot);
        true
    }

    /// How many answers the provider of a conversation that the seat serves lets through. False when there is no desk, or no room.
    pub(crate) fn replies(&self, key: SeatKey, conversation: ConversationId, replies: Replies) -> bool {
        let Some(slot) = self.slot(key) else { return false };
        {
            let mut inbox = slot.inbox.lock();
            // Only the newest counts.
            inbox.replies.retain(|(known, _)| *known != conversation);
            if inbox.replies.len() >= WAKES_MAX {
                return false;
            }
            inbox.replies.push((conversation, replies));
        }
        self.ring(&slot);
        true
    }

    /// Has every desk of a tenant check its access. O(seats with a desk).
    pub(crate) fn check_access(&self, tenant: TenantId) {
        let own = self.slots.iter().filter(|slot| slot.key().tenant == tenant);
        let desks: Vec<_> = own.filter_map(|slot| slot.desk.lock().clone()).collect();
        desks.iter().for_each(|desk| desk.sink.check_access());
    }

    /// Another policy is active: every desk of the tenant is told. O(seats with a desk).
    pub(crate) fn policy_changed(&self, tenant: TenantId) {
        let slots: Vec<_> =
            self.slots.iter().filter(|slot| slot.key().tenant == tenant).map(|slot| Arc::clone(slot.value())).collect();
        for slot in slots {
            slot.inbox.lock().policy_changed = true;
            self.ring(&slot);
        }
    }

    /// Registers the seat's desk; an earlier one is told that it was replaced.
    pub(crate) fn watch(&self, key: SeatKey, sink: Arc<dyn SeatSink>, memory: DeskMemory) -> Box<dyn Watch> {
        let id = self.next_desk.fetch_add(1, Ordering::Relaxed);
        let (strikes, busy) = Default::default();
        let desk = Arc::new(Desk { id, opened: SystemTime::now(), sink, told: memory, strikes, busy });
        // Counted before the entry is held: counting locks every shard, the entry's own included.
        let full = self.slots.len() >= self.config.seats_max;
        let (slot, replaced) = match self.slots.entry(key) {
            Entry::Occupied(slot) => {
                let replaced = slot.get().desk.lock().replace(desk);
                (Arc::clone(slot.get()), replaced)
            }
            Entry::Vacant(_) if full => {
                self.counters.watches_refused.fetch_add(1, Ordering::Relaxed);
                return on_drop(Weak::new(), |_: &Self| {});
            }
            Entry::Vacant(place) => {
                let slot = Arc::new(Slot::new(key, desk));
                crate::gauges::watch(&self.gauges, "seat_notices", NOTICES_MAX, &slot, |slot| slot.inbox.lock().notices.len());
                crate::gauges::watch(&self.gauges, "seat_wakes", WAKES_MAX, &slot, |slot| slot.inbox.lock().wakes.len());
                place.insert(Arc::clone(&slot));
                (slot, None)
            }
        };
        if let Some(old) = replaced {
            old.sink.replaced();
        }
        slot.inbox.lock().resync = true;
        self.ring(&slot);
        on_drop(self.this.clone(), move |table| table.unwatch(key, id))
    }

    /// The seat has a desk at another node since `at`. That news may be late, so a desk that came here afterwards stays.
    pub(crate) fn replace_older(&self, key: SeatKey, at: SystemTime) {
        if let Some(old) = self.slot(key).and_then(|slot| slot.desk.lock().clone()).filter(|desk| desk.opened < at) {
            old.sink.replaced();
        }
    }

    /// Seats with a desk, and halves.
    pub(crate) fn census(&self) -> super::Census {
        self.count(|slot| u64::from(slot.desk.lock().is_some()))
    }

    /// Every seat with a desk on this node.
    pub(crate) fn desks(&self) -> Vec<(TenantId, SeatId)> {
        let with_desk = self.slots.iter().filter(|slot| slot.desk.lock().is_some());
        with_desk.map(|slot| (slot.key().tenant, slot.key().seat)).collect()
    }

    /// Whether the seat has a desk on this node.
    pub(crate) fn has_desk(&self, key: SeatKey) -> bool {
        self.slot(key).is_some_and(|slot| slot.desk.lock().is_some())
    }

    fn ring(&self, slot: &Slot) {
        slot.bell.ring(|| self.nursery.start(slot.key));
    }

    fn unwatch(&self, key: SeatKey, id: u64) {
        if let Some(slot) = self.slot(key) {
            {
                let mut desk = slot.desk.lock();
                if desk.as_ref().is_some_and(|desk| desk.id == id) {
                    *desk = None;
                }
            }
            self.drop_unused(key);
        }
    }

    fn drop_unused(&self, key: SeatKey) {
        self.slots.remove_if(&key, |_, slot| !slot.bell.is_installed() && slot.desk.lock().is_none());
    }
}

impl Slot {
    fn enqueue(self: Arc<Self>, due: &mut Due) {
        if self.queued.enter() {
            due.seats.push(self);
        }
    }

    fn new(key: SeatKey, desk: Arc<Desk>) -> Self {
        let (bell, queued, turn, inbox) = Default::default();
        Self { key, bell, queued, turn, inbox, desk: Mutex::new(Some(desk)) }
    }

    /// Empties the inbox; nothing if a resynchronisation must come first.
    fn take_unless_resync(&self) -> Option<Inbox> {
        let mut inbox = self.inbox.lock();
        (!inbox.resync).then(|| std::mem::take(&mut *inbox))
    }
}

impl Desk {
    /// Hands over one notice. Noted as told before the sink sees it, so that a sink that panics is not told it twice.
    fn tell(&self, notice: SeatNotice) {
        self.told.lock().note(&notice);
        self.busy.store(true, Ordering::Release);
        self.sink.notice(notice);
        self.busy.store(false, Ordering::Release);
    }

    fn wake(&self, conversation: ConversationId, n: u32) {
        self.guarded(|sink| sink.wake(conversation, n));
    }

    /// A call that is known to be this sink's while it runs.
    fn guarded(&self, call: impl FnOnce(&dyn SeatSink)) {
        self.busy.store(true, Ordering::Release);
        call(&*self.sink);
        self.busy.store(false, Ordering::Release);
    }
}

/// The actor.
struct SeatHalf {
    table: Weak<Seats>,
    slot: Arc<Slot>,
}

impl SeatHalf {
    async fn look(&self) {
        let _turn = self.slot.turn.lock().await;
        self.slot.bell.answer();
        let Some(table) = self.table.upgrade() else { return };
        loop {
            let Some(desk) = self.slot.desk.lock().clone() else {
                // A desk that came just now keeps its resynchronisation.
                let desk = self.slot.desk.lock();
                *self.slot.inbox.lock() = Inbox { resync: desk.is_some(), ..Inbox::default() };
                return;
            };
            if let Some(inbox) = self.slot.take_unless_resync() {
                return table.tell(&desk, inbox);
            }
            {
                // Notices from here on are kept: they are newer than the snapshot, or repeat what it says in order.
                let mut inbox = self.slot.inbox.lock();
                inbox.notices.clear();
                inbox.wakes.clear();
                inbox.resync = false;
            }
            let again = Again(&self.slot);
            let snapshot = table.back.seat(self.slot.key.tenant, self.slot.key.seat).await;
            std::mem::forget(again);
            // A sign-out may be among the notices that were dropped.
            desk.guarded(|sink| sink.check_access());
            if let Some(snapshot) = snapshot {
                let difference = desk.told.lock().difference(&snapshot);
                for notice in difference {
                    desk.tell(notice);
                }
                for claim in &snapshot.claims {
                    desk.wake(claim.conversation, claim.n);
                }
            }
        }
    }
}

/// Asks for the resynchronisation again unless forgotten.
struct Again<'s>(&'s Slot);

impl Drop for Again<'_> {
    fn drop(&mut self) {
        self.0.inbox.lock().resync = true;
    }
}

impl Actor for SeatHalf {
    type Msg = Knock;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<Knock>, (): ()) -> Result<(), ActorProcessingErr> {
        self.slot.bell.install(myself);
        Ok(())
    }

    async fn post_start(&self, _: ActorRef<Knock>, (): &mut ()) -> Result<(), ActorProcessingErr> {
        {
            // Otherwise a call of the delivery loop that is under way would pass for one that panicked.
            let _turn = self.slot.turn.lock().await;
            self.slot.inbox.lock().resync = true;
            let mut desk = self.slot.desk.lock();
            if let Some(at) = desk.as_ref()
                && at.busy.swap(false, Ordering::AcqRel)
                && at.strikes.fetch_add(1, Ordering::Relaxed) + 1 >= u64::from(STRIKES)
            {
                *desk = None;
                if let Some(table) = self.table.upgrade() {
                    table.counters.watchers_dropped.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
        self.look().await;
        Ok(())
    }

    async fn handle(&self, myself: ActorRef<Knock>, knock: Knock, (): &mut ()) -> Result<(), ActorProcessingErr> {
        match knock {
            Knock::Look => self.look().await,
            Knock::Rest => {
                // A seat's half rests only when its desk has gone: there are few of them, and each start asks the cell.
                if self.slot.desk.lock().is_none() && self.slot.bell.rest() {
                    if let Some(table) = self.table.upgrade() {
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

impl Family for Seats {
    type Key = SeatKey;
    type Slot = Slot;
    const NAME: &'static str = "seats";

    async fn spawn(&self, key: SeatKey, supervisor: ActorCell) -> Spawned {
        let Some(slot) = self.slot(key).filter(|slot| !slot.bell.is_live()) else { return Spawned::NotNeeded };
        self.counters.seats_started.fetch_add(1, Ordering::Relaxed);
        spawn_half(SeatHalf { table: self.this.clone(), slot }, (), supervisor).await
    }

    fn wanted(&self, key: SeatKey) -> bool {
        self.slot(key).is_some_and(|slot| slot.desk.lock().is_some())
    }

    fn forget(&self, key: SeatKey) {
        if let Some(slot) = self.slot(key) {
            if slot.bell.clear() && slot.desk.lock().is_some() {
                self.nursery.start(key);
            } else {
                self.drop_unused(key);
            }
        }
    }

    fn slots(&self) -> &DashMap<SeatKey, Arc<Slot>> {
        &self.slots
    }

    fn bell(slot: &Slot) -> &Bell {
        &slot.bell
    }

    fn sweep(&self, running: impl Iterator<Item = SeatKey>) {
        for slot in running.filter_map(|key| self.slot(key)) {
            if slot.desk.lock().is_none() {
                slot.bell.tell(Knock::Rest);
            }
        }
    }

    fn nursery(&self) -> &NurseryRef<SeatKey> {
        &self.nursery
    }

    fn restarted(&self) {
        self.counters.restarts.fetch_add(1, Ordering::Relaxed);
    }
}
