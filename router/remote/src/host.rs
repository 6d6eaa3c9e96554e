//! The data node's end of links: one task for each, which carries out its calls and holds its watches.
//!
//! A wake-up goes out with the new items and the queue position, so that the other node needs no read.

use crate::backend::{Backend, execute};
use crate::channel::{self, Receiver, Sender};
use crate::protocol::{BUSY, CALLS_MAX, Call, Down, Event, Reply, Up, VERSION, View, WATCHES_MAX};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::output::SeatNotice;
use tidegate_model::port::{BoxFuture, Egress, PortError, Replies, SeatSink, Standing, Watch};
use tidegate_model::wire::Refused;
use tidegate_model::{ConversationId, NodeId, SeatId, TenantId};
use tidegate_wire::link::LinkId;
use tidegate_wire::{LinkHandle, LinkHost, NodeWire};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::{Instant, MissedTickBehavior};

/// Events that may wait for a link's task. One more ends the link, and the other node watches again.
pub(crate) const EVENTS_MAX: usize = 1 << 20;
/// How often a link's task looks at the node's health, at its tenants, and at queue positions.
const TICK: Duration = Duration::from_millis(250);
/// A wake-up for this many new items goes without them.
const PUSHED_MAX: usize = 16;
/// The conversations of one desk whose newest numbers are remembered.
const REMEMBERED_MAX: usize = 256;
/// The least and the most time between two looks at a queue position: half of what a socket takes.
const LOOK_MS: (u64, u64) = (1_000, 15_000);

/// Takes links for as long as it lives.
pub(crate) struct Host {
    backend: Arc<dyn Backend>,
    wire: NodeWire,
    runtime: Handle,
    links: Mutex<Vec<Weak<Link>>>,
}

/// The transport must not keep the cells alive.
struct Acceptor(Weak<Host>);

/// What a link's task shares with its watches.
pub(crate) struct Link {
    pub(crate) sender: Sender,
    pub(crate) events: Mutex<Vec<(u64, Event)>>,
    has_events: Notify,
    /// The highest barrier that was passed.
    passed: AtomicU64,
}

struct Session {
    backend: Arc<dyn Backend>,
    link: Arc<Link>,
    calls: FuturesUnordered<BoxFuture<(u64, Reply)>>,
    watches: HashMap<u64, Watched>,
    is_ready: bool,
}

struct Watched {
    tenant: TenantId,
    subject: Subject,
    /// The newest item of each conversation that the other node has heard of.
    sent: Vec<(ConversationId, u32)>,
    _watch: Box<dyn Watch>,
}

enum Subject {
    Conversation { conversation: ConversationId, view: View, look_at: Option<Instant> },
    Seat(SeatId),
}

/// Stands in for a socket of the other node.
struct Relay {
    link: Arc<Link>,
    id: u64,
}

impl Host {
    pub(crate) fn start(wire: &NodeWire, backend: Arc<dyn Backend>) -> Arc<Self> {
        let host = Arc::new(Self { backend, wire: wire.clone(), runtime: Handle::current(), links: Mutex::default() });
        wire.host_links(Arc::new(Acceptor(Arc::downgrade(&host))));
        host
    }

    pub(crate) fn links(&self) -> Vec<Arc<Link>> {
        self.links.lock().iter().filter_map(Weak::upgrade).collect()
    }

    /// The transport keeps a link for a while without a connection. The desks behind it must not wait that long for their leases.
    fn is_connected(&self, node: NodeId) -> bool {
        use tidegate_wire::Standing::{Leaving, Up};
        self.wire.peers().iter().any(|peer| peer.node == node && matches!(peer.standing, Up { .. } | Leaving { .. }))
    }
}

impl LinkHost for Acceptor {
    fn open(&self, from: NodeId, id: LinkId, link: LinkHandle) -> Result<(), Refused> {
        let host = self.0.upgrade().filter(|_| id.term == VERSION).ok_or(Refused::Unknown)?;
        let (sender, receiver) = channel::split(link, &host.runtime);
        let link = Arc::new(Link { sender, events: Mutex::default(), has_events: Notify::new(), passed: AtomicU64::new(0) });
        let mut links = host.links.lock();
        links.retain(|link| link.strong_count() > 0);
        links.push(Arc::downgrade(&link));
        let backend = Arc::clone(&host.backend);
        let session = Session { backend, link, calls: FuturesUnordered::new(), watches: HashMap::new(), is_ready: true };
        host.runtime.spawn(session.run(receiver, self.0.clone(), from));
        Ok(())
    }
}

impl Session {
    async fn run(mut self, mut receiver: Receiver, host: Weak<Host>, peer: NodeId) {
        let link = Arc::clone(&self.link);
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                message = receiver.next::<Up<'static>>() => match message {
                    Some(message) => self.handle(message),
                    None => break,
                },
                Some((id, reply)) = self.calls.next() => self.reply(id, reply),
                () = link.has_events.notified() => self.relay_events(),
                _ = ticks.tick() => {
                    if !host.upgrade().is_some_and(|host| host.is_connected(peer)) {
                        break;
                    }
                    self.tick();
                }
            }
        }
        link.sender.close();
        let desk = |watched: Watched| match watched.subject {
            Subject::Seat(seat) => Some((watched.tenant, seat)),
            Subject::Conversation { .. } => None,
        };
        let desks: Vec<_> = self.watches.into_values().filter_map(desk).collect();
        if !desks.is_empty() && host.strong_count() > 0 {
            self.backend.desks_lost(desks);
        }
    }

    fn handle(&mut self, message: Up<'_>) {
        let relay = |id| Arc::new(Relay { link: Arc::clone(&self.link), id });
        match message {
            Up::Call { id, tenant, .. } if !self.backend.serves(tenant) => self.reply(id, Reply::Elsewhere),
            Up::Call { id, .. } if self.calls.len() >= CALLS_MAX => self.reply(id, Reply::Failed(BUSY)),
            Up::Call { id, tenant, barrier, call } => self.start(id, tenant, barrier, call.into_owned()),
            Up::Signal(tenant, call) => {
                if self.backend.serves(tenant) {
                    drop(execute(&*self.backend, tenant, &call));
                }
            }
            Up::WatchConversation { id, tenant, .. } | Up::WatchSeat { id, tenant, .. }
                if self.watches.len() >= WATCHES_MAX || !self.backend.serves(tenant) =>
            {
                self.link.sender.send(&Down::Dropped(id));
            }
            Up::WatchConversation { id, tenant, conversation } => {
                let watch = self.backend.ingress().watch(tenant, conversation, relay(id));
                let subject = Subject::Conversation { conversation, view: View::default(), look_at: None };
                let mut watched = Watched { tenant, subject, sent: Vec::new(), _watch: watch };
                // Before the answer to the socket's first read, after which it asks for its position.
                watched.look(&*self.backend, &self.link, id, false);
                self.watches.insert(id, watched);
            }
            Up::WatchSeat { id, tenant, seat, told } => {
                let watch = self.backend.watch_desk(tenant, seat, relay(id), Arc::new(Mutex::new(told)));
                self.watches.insert(id, Watched { tenant, subject: Subject::Seat(seat), sent: Vec::new(), _watch: watch });
            }
            Up::Unwatch(id) => drop(self.watches.remove(&id)),
        }
    }

    fn start(&mut self, id: u64, tenant: TenantId, barrier: u64, call: Call) {
        if barrier <= self.link.passed.load(Ordering::Acquire) {
            let answer = execute(&*self.backend, tenant, &call);
            return self.calls.push(Box::pin(async move { (id, Reply::from(answer.await)) }));
        }
        let (backend, link) = (Arc::clone(&self.backend), Arc::clone(&self.link));
        self.calls.push(Box::pin(async move {
            let caught_up = backend.ingress().catch_up(tenant);
            if let Err(error) = caught_up.await {
                return (id, Reply::Failed(error));
            }
            link.passed.fetch_max(barrier, Ordering::AcqRel);
            let answer = execute(&*backend, tenant, &call);
            (id, Reply::from(answer.await))
        }));
    }

    fn reply(&mut self, id: u64, mut reply: Reply) {
        // A node that is cut off answers `Busy` too, but another node can do better.
        if matches!(reply, Reply::Failed(PortError::Busy { .. })) && !self.report_readiness() {
            reply = Reply::Failed(PortError::Closed);
        }
        self.link.sender.send(&Down::Reply(id, reply));
    }

    fn report_readiness(&mut self) -> bool {
        let is_ready = self.backend.is_ready();
        if std::mem::replace(&mut self.is_ready, is_ready) != is_ready {
            self.link.sender.send(&Down::Ready(is_ready));
        }
        is_ready
    }

    fn relay_events(&mut self) {
        let events = std::mem::take(&mut *self.link.events.lock());
        for (id, event) in events {
            let Some(watched) = self.watches.get_mut(&id) else { continue };
            if let Event::Wake(conversation, n) = event {
                watched.push_items(&*self.backend, &self.link, conversation, n);
                watched.look(&*self.backend, &self.link, id, true);
            }
            self.link.sender.send(&Down::Event(id, event));
        }
    }

    /// O(watches).
    fn tick(&mut self) {
        self.report_readiness();
        let (backend, link, now, mut served) = (&*self.backend, &*self.link, Instant::now(), HashMap::new());
        self.watches.retain(|id, watched| {
            let is_served = *served.entry(watched.tenant).or_insert_with(|| backend.serves(watched.tenant));
            if !is_served {
                link.sender.send(&Down::Dropped(*id));
            } else if matches!(watched.subject, Subject::Conversation { look_at: Some(at), .. } if at <= now) {
                watched.look(backend, link, *id, false);
            }
            is_served
        });
    }
}

impl Watched {
    /// Sends the items since the last wake-up, if they are few and in memory.
    fn push_items(&mut self, backend: &dyn Backend, link: &Link, conversation: ConversationId, n: u32) {
        let tenant = self.tenant;
        let Some(at) = self.sent.iter().position(|(known, _)| *known == conversation) else {
            // The socket reads from wherever it has stopped, which is not known here.
            if self.sent.len() >= REMEMBERED_MAX {
                self.sent.remove(0);
            }
            self.sent.reserve_exact(1);
            return self.sent.push((conversation, n));
        };
        let sent = &mut self.sent[at].1;
        let after = *sent;
        *sent = n.max(after);
        if !(1..PUSHED_MAX).contains(&(n.saturating_sub(after) as usize)) {
            return;
        }
        let barrier = link.passed.load(Ordering::Acquire);
        if let Some(Ok(items)) = backend.ingress().transcript(tenant, conversation, after, PUSHED_MAX).now_or_never()
            && let Some(last) = items.last().filter(|_| items.len() < PUSHED_MAX)
        {
            *sent = last.n.max(n);
            link.sender.send(&Down::Items { tenant, conversation, barrier, items });
        }
    }

    /// Sends a conversation's view if it has changed, and plans the next look.
    fn look(&mut self, backend: &dyn Backend, link: &Link, id: u64, was_woken: bool) {
        let Subject::Conversation { conversation, view, look_at } = &mut self.subject else { return };
        let standing = backend.ingress().standing(self.tenant, *conversation);
        let found = View { has_contact: backend.has_contact(self.tenant, *conversation), standing };
        // Also when only its time differs: a client takes a position that is older than an item for outdated.
        if std::mem::replace(view, found) != found {
            link.sender.send(&Down::View(id, found));
        }
        // Positions trail items by a moment, so there is always one more look after a wake-up.
        let pause_ms = if was_woken { Some(LOOK_MS.0) } else { standing.as_ref().map(look_ms) };
        *look_at = pause_ms.map(|ms| Instant::now() + Duration::from_millis(ms));
    }
}

fn look_ms(standing: &Standing) -> u64 {
    (u64::from(standing.position) * 10).min(standing.wait.map_or(u64::MAX, |wait| wait.p50.0 / 20)).clamp(LOOK_MS.0, LOOK_MS.1)
}

impl Relay {
    fn pass(&self, event: Event) {
        let mut events = self.link.events.lock();
        if events.len() >= EVENTS_MAX {
            return self.link.sender.close();
        }
        events.push((self.id, event));
        if events.len() == 1 {
            self.link.has_events.notify_one();
        }
    }
}

impl Egress for Relay {
    fn wake(&self, conversation: ConversationId, n: u32) {
        self.pass(Event::Wake(conversation, n));
    }

    fn typing(&self, conversation: ConversationId, seat: SeatId) {
        self.pass(Event::AgentTypes(conversation, seat));
    }
}

#[deny(clippy::missing_trait_methods)]
impl SeatSink for Relay {
    fn notice(&self, notice: SeatNotice) {
        self.pass(Event::Notice(notice));
    }

    fn wake(&self, conversation: ConversationId, n: u32) {
        self.pass(Event::Wake(conversation, n));
    }

    fn replaced(&self) {
        self.pass(Event::Replaced);
    }

    fn typing(&self, conversation: ConversationId) {
        self.pass(Event::CustomerTypes(conversation));
    }

    fn policy_changed(&self) {
        self.pass(Event::PolicyChanged);
    }

    fn check_access(&self) {
        self.pass(Event::CheckAccess);
    }

    fn replies(&self, conversation: ConversationId, replies: Replies) {
        self.pass(Event::Replies(conversation, replies));
    }
}
