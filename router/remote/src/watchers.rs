//! The sockets' watches. Each is registered where its tenant is served, and again elsewhere when that node fails or the tenant moves.
//!
//! The new node wakes a customer's socket with the newest number. It tells a desk what differs from what the desk has been told.

use crate::backend::{DeskMemory, encode};
use crate::client::{Client, Target};
use crate::peer::Peer;
use crate::pins::{Key, Pins};
use crate::protocol::{Answer, Call, Event, Up};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tidegate_model::input::{Input, SeatAct, SeatInput};
use tidegate_model::port::{Egress, PortError, SeatSink, Watch};
use tidegate_model::{CommandId, ConversationId, SeatId, ShardId, TenantId};

/// The pause after `Busy`.
const ASK_AGAIN: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(crate) struct Watchers(Mutex<HashMap<TenantId, Group>>);

/// One tenant's watchers.
struct Group {
    /// The tenant's shard when they were last settled.
    shard: ShardId,
    /// Some may be nowhere, or on a node that is not ready.
    is_unsettled: bool,
    /// They have yet to follow the tenant to its shard.
    has_moved: bool,
    /// In the order in which they came, so that the later of a seat's two desks stays.
    watchers: BTreeMap<u64, Arc<Watcher>>,
}

pub(crate) struct Watcher {
    pub(crate) key: Key,
    socket: Socket,
    place: Mutex<Place>,
}

pub(crate) enum Socket {
    Customer(ConversationId, Arc<Customer>),
    Desk(SeatId, Arc<dyn SeatSink>, DeskMemory),
}

/// A customer's socket, with the highest number that it was woken for.
pub(crate) struct Customer {
    egress: Arc<dyn Egress>,
    newest: AtomicU32,
}

enum Place {
    /// Not registered so far, or no longer.
    Nowhere,
    /// A desk whose connection is being reported to its next node.
    Resuming,
    Local {
        _watch: Box<dyn Watch>,
    },
    Remote(Subscription),
    /// The socket has closed, or its desk was replaced.
    Ended,
}

/// A watch on a link.
struct Subscription {
    key: Key,
    peer: Arc<Peer>,
    id: u64,
    pins: Arc<Pins>,
}

/// What a socket holds.
struct Guard {
    client: Arc<Client>,
    number: u64,
    watcher: Arc<Watcher>,
}

impl Watchers {
    pub(crate) fn watch(&self, client: &Arc<Client>, tenant: TenantId, socket: Socket) -> Box<dyn Watch> {
        let key = match socket {
            Socket::Customer(conversation, _) => Key::Conversation(tenant, conversation),
            Socket::Desk(seat, ..) => Key::Seat(tenant, seat),
        };
        let watcher = Arc::new(Watcher { key, socket, place: Mutex::new(Place::Nowhere) });
        // Listed before its target is chosen, so that no change of the directory passes it by.
        let mut place = watcher.place.lock();
        let number = {
            let mut groups = self.0.lock();
            let new = || Group {
                shard: client.directory.shard_of(tenant),
                is_unsettled: false,
                has_moved: false,
                watchers: BTreeMap::new(),
            };
            let watchers = &mut groups.entry(tenant).or_insert_with(new).watchers;
            let number = watchers.last_key_value().map_or(0, |(last, _)| last + 1);
            watchers.insert(number, Arc::clone(&watcher));
            number
        };
        watcher.register(client, &mut place);
        drop(place);
        Box::new(Guard { client: Arc::clone(client), number, watcher })
    }

    /// Has a tenant's watchers looked at again.
    pub(crate) fn unsettle(&self, tenant: TenantId) {
        if let Some(group) = self.0.lock().get_mut(&tenant) {
            group.is_unsettled = true;
        }
    }

    pub(crate) fn unsettle_shard(&self, shard: ShardId) {
        self.0.lock().values_mut().filter(|group| group.shard == shard).for_each(|group| group.is_unsettled = true);
    }

    /// Moves the watchers that are in the wrong place. O(tenants with a socket here), and O(sockets) of those that have any such.
    pub(crate) async fn settle(&self, client: &Arc<Client>) {
        let tenants: Vec<_> = self.0.lock().keys().copied().collect();
        for tenant in tenants {
            let shard = client.directory.shard_of(tenant);
            let is_due = self.0.lock().get_mut(&tenant).is_some_and(|group| {
                group.has_moved |= std::mem::replace(&mut group.shard, shard) != shard;
                std::mem::take(&mut group.is_unsettled) || group.has_moved
            });
            if !is_due {
                continue;
            }
            if !client.target(Key::Tenant(tenant)).is_some_and(|target| is_good(&target)) {
                self.unsettle(tenant);
                continue;
            }
            for watcher in self.of(tenant) {
                watcher.settle(client);
                tokio::task::coop::consume_budget().await;
            }
            if self.0.lock().get_mut(&tenant).is_some_and(|group| std::mem::take(&mut group.has_moved)) {
                client.runtime.spawn(wake_after_move(Arc::clone(client), self.of(tenant)));
            }
        }
    }

    /// Has a tenant's sockets check whether it is still served.
    pub(crate) fn recheck(&self, tenant: TenantId) {
        for watcher in self.of(tenant) {
            match &watcher.socket {
                Socket::Customer(conversation, egress) => egress.wake(*conversation, 0),
                Socket::Desk(_, sink, _) => sink.check_access(),
            }
        }
    }

    fn of(&self, tenant: TenantId) -> Vec<Arc<Watcher>> {
        self.0.lock().get(&tenant).map(|group| group.watchers.values().cloned().collect()).unwrap_or_default()
    }
}

/// A shard wakes nobody for items from before the tenant came, so a wake-up that the old shard did not deliver would be lost.
/// These reads go to the history, so they are made one at a time.
async fn wake_after_move(client: Arc<Client>, watchers: Vec<Arc<Watcher>>) {
    for watcher in watchers {
        let Socket::Customer(conversation, customer) = &watcher.socket else { continue };
        while !watcher.has_ended() {
            match client.call(watcher.key, Call::Transcript(*conversation, customer.newest.load(Ordering::Acquire), 1)).await {
                Ok(Answer::Items(items)) => items.iter().for_each(|item| customer.wake(*conversation, item.n)),
                Err(PortError::Busy { .. }) => {
                    tokio::time::sleep(ASK_AGAIN).await;
                    continue;
                }
                _ => {}
            }
            break;
        }
    }
}

impl Socket {
    pub(crate) fn customer(conversation: ConversationId, egress: Arc<dyn Egress>) -> Self {
        Self::Customer(conversation, Arc::new(Customer { egress, newest: AtomicU32::new(0) }))
    }
}

impl Egress for Customer {
    fn wake(&self, conversation: ConversationId, n: u32) {
        self.newest.fetch_max(n, Ordering::AcqRel);
        self.egress.wake(conversation, n);
    }

    fn typing(&self, conversation: ConversationId, seat: SeatId) {
        self.egress.typing(conversation, seat);
    }
}

fn is_good(target: &Target) -> bool {
    match target {
        Target::Local(_) => true,
        Target::Remote(peer) => peer.is_ready(),
    }
}

impl Watcher {
    /// The target for this watcher. Unless that is a good one, the watcher is looked at again.
    fn target(&self, client: &Arc<Client>) -> Option<Target> {
        let target = client.target(self.key);
        if !target.as_ref().is_some_and(is_good) {
            client.watchers.unsettle(self.key.tenant());
        }
        target
    }

    /// `place` holds no registration.
    fn register(self: &Arc<Self>, client: &Arc<Client>, place: &mut Place) {
        let (key, tenant) = (self.key, self.key.tenant());
        *place = match (self.target(client), &self.socket) {
            (None, _) => Place::Nowhere,
            (Some(Target::Local(backend)), Socket::Customer(conversation, egress)) => {
                Place::Local { _watch: backend.ingress().watch(tenant, *conversation, egress.clone()) }
            }
            (Some(Target::Local(backend)), Socket::Desk(seat, sink, memory)) => {
                Place::Local { _watch: backend.watch_desk(tenant, *seat, Arc::clone(sink), Arc::clone(memory)) }
            }
            (Some(Target::Remote(peer)), socket) => {
                let id = peer.add_watcher(self);
                client.pins.hold(key, &peer);
                peer.sender.send(&match *socket {
                    Socket::Customer(conversation, _) => Up::WatchConversation { id, tenant, conversation },
                    Socket::Desk(seat, _, ref memory) => Up::WatchSeat { id, tenant, seat, told: memory.lock().clone() },
                });
                Place::Remote(Subscription { key, peer, id, pins: Arc::clone(&client.pins) })
            }
        };
    }

    fn settle(self: &Arc<Self>, client: &Arc<Client>) {
        let mut place = self.place.lock();
        match (&*place, self.target(client)) {
            (Place::Ended | Place::Resuming, _) | (_, None) | (Place::Local { .. }, Some(Target::Local(_))) => return,
            (Place::Remote(subscription), Some(Target::Remote(peer))) if Arc::ptr_eq(&subscription.peer, &peer) => return,
            _ => {}
        }
        if let Socket::Desk(seat, ..) = self.socket {
            *place = Place::Resuming;
            client.runtime.spawn(Arc::clone(self).resume(Arc::clone(client), seat));
        } else {
            *place = Place::Nowhere;
            self.register(client, &mut place);
        }
    }

    /// `LinkUp` makes the next node catch up, so that it knows all that the desk was told. It also tells the shard's other nodes
    /// where the desk is, and undoes a `LinkDown` of the node that lost it.
    async fn resume(self: Arc<Self>, client: Arc<Client>, seat: SeatId) {
        let link_up = self.report(seat, SeatAct::LinkUp);
        while matches!(client.call(self.key, link_up.clone()).await, Err(PortError::Busy { .. })) && !self.has_ended() {
            tokio::time::sleep(ASK_AGAIN).await;
        }
        if self.finish_resuming(&client) {
            // The policy may have changed in between.
            self.deliver(Event::PolicyChanged);
        } else {
            // The socket has closed meanwhile, and its `LinkDown` may have come first.
            let _leader_checks_later = client.call(self.key, self.report(seat, SeatAct::LinkDown)).await;
        }
    }

    fn has_ended(&self) -> bool {
        matches!(*self.place.lock(), Place::Ended)
    }

    fn finish_resuming(self: &Arc<Self>, client: &Arc<Client>) -> bool {
        let mut place = self.place.lock();
        let is_wanted = matches!(*place, Place::Resuming);
        if is_wanted {
            self.register(client, &mut place);
        }
        is_wanted
    }

    fn report(&self, seat: SeatId, act: SeatAct<'static>) -> Call {
        // Each `RandomState` has new keys.
        let random = || u128::from(RandomState::new().hash_one(seat));
        let command = CommandId((random() << 64) | random() | 1);
        Call::Command(encode(self.key.tenant(), &Input::Seat(SeatInput { seat, command, act })))
    }

    /// The host has ended this watch.
    pub(crate) fn drop_subscription(&self, peer: &Arc<Peer>, id: u64) {
        let mut place = self.place.lock();
        if matches!(&*place, Place::Remote(subscription) if subscription.id == id && Arc::ptr_eq(&subscription.peer, peer)) {
            *place = Place::Nowhere;
        }
    }

    pub(crate) fn deliver(&self, event: Event) {
        match (&self.socket, event) {
            (Socket::Customer(_, egress), Event::Wake(conversation, n)) => egress.wake(conversation, n),
            (Socket::Customer(_, egress), Event::AgentTypes(conversation, seat)) => egress.typing(conversation, seat),
            (Socket::Desk(_, sink, _), Event::Wake(conversation, n)) => sink.wake(conversation, n),
            (Socket::Desk(_, sink, _), Event::CustomerTypes(conversation)) => sink.typing(conversation),
            (Socket::Desk(_, sink, _), Event::Replies(conversation, replies)) => sink.replies(conversation, replies),
            (Socket::Desk(_, sink, _), Event::PolicyChanged) => sink.policy_changed(),
            (Socket::Desk(_, sink, _), Event::CheckAccess) => sink.check_access(),
            (Socket::Desk(_, sink, memory), Event::Notice(notice)) => {
                memory.lock().note(&notice);
                sink.notice(notice);
            }
            (Socket::Desk(_, sink, _), Event::Replaced) => {
                // It must not take the seat back at another node.
                *self.place.lock() = Place::Ended;
                sink.replaced();
            }
            (Socket::Customer(..), _) | (Socket::Desk(..), Event::AgentTypes(..)) => {}
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.peer.remove_watcher(self.id);
        self.pins.release(self.key);
    }
}

impl Watch for Guard {}

impl Drop for Guard {
    fn drop(&mut self) {
        *self.watcher.place.lock() = Place::Ended;
        let (mut groups, tenant) = (self.client.watchers.0.lock(), self.watcher.key.tenant());
        let Some(group) = groups.get_mut(&tenant) else { return };
        group.watchers.remove(&self.number);
        if group.watchers.is_empty() {
            groups.remove(&tenant);
        }
    }
}
