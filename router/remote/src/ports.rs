//! [`RoutedPorts`]: `Ingress` and `SeatPort` for the tenants of all shards.
//!
//! Methods that may not wait answer from what the shard has pushed. A cluster without shards or edges goes straight to its cells.

use crate::backend::{Backend, DeskMemory, encode};
use crate::cache::TAILS_MAX;
use crate::channel::UNSENT_BYTES_MAX;
use crate::client::{Client, Directory};
use crate::host::{EVENTS_MAX, Host, Link};
use crate::peer::Peer;
use crate::pins::Key;
use crate::protocol::{Answer, BUSY, CALLS_MAX, Call, WATCHES_MAX};
use crate::watchers::Socket;
use parking_lot::RwLock;
use std::collections::HashMap;
use std::future::ready;
use std::sync::Arc;
use tidegate_model::hours::Closure;
use tidegate_model::input::{Inbound, InboundAct, Input, SeatInput};
use tidegate_model::output::Outcome;
use tidegate_model::port::{
    BoxFuture, Catalogue, Egress, HistoryPage, Ingress, OfferContext, OtherConversation, PortError, Replies, SeatPort, SeatSink,
    SeatSnapshot, SeatStatus, Standing, TranscriptItem, Watch,
};
use tidegate_model::{AccountId, ConversationId, CustomerId, Millis, QueueName, SeatId, TenantId, Timestamp};
use tidegate_wire::NodeWire;
use tokio::sync::Semaphore;

/// Refused visitors about whom their shards are being asked at once.
const INQUIRIES_MAX: usize = 1_024;

/// A queue's name, its limit, and how to read its length while the ports live.
pub type Gauge = (&'static str, u64, Box<dyn Fn() -> Option<u64> + Send>);

type Admit = Box<dyn Fn(TenantId, AccountId) -> Result<(), Millis> + Send + Sync>;

/// Both ports, for any tenant. Cheap to clone.
#[derive(Clone)]
pub struct RoutedPorts(Arc<Inner>);

struct Inner {
    client: Arc<Client>,
    host: Option<Arc<Host>>,
    admit: Admit,
    /// Why tenants of other shards are not served.
    inactive: RwLock<HashMap<TenantId, PortError>>,
    inquiries: Arc<Semaphore>,
}

impl RoutedPorts {
    /// Starts on the current runtime. With a backend, it also serves other nodes' links until its last clone is dropped.
    /// `admit` is this node's own admission control, for the tenants of other shards.
    pub fn start(
        wire: &NodeWire,
        directory: Arc<dyn Directory>,
        backend: Option<Arc<dyn Backend>>,
        admit: impl Fn(TenantId, AccountId) -> Result<(), Millis> + Send + Sync + 'static,
    ) -> Self {
        let host = backend.clone().map(|backend| Host::start(wire, backend));
        let (client, inquiries) = (Client::start(wire.clone(), directory, backend), Arc::new(Semaphore::new(INQUIRIES_MAX)));
        Self(Arc::new(Inner { client, host, admit: Box::new(admit), inactive: RwLock::default(), inquiries }))
    }

    /// Sets what [`Ingress::check_active`] answers while the tenant is in another shard. A change wakes the tenant's sockets.
    pub fn set_lifecycle(&self, tenant: TenantId, state: Result<(), PortError>) {
        let before = match state.clone() {
            Ok(()) => self.0.inactive.write().remove(&tenant),
            Err(why) => self.0.inactive.write().insert(tenant, why),
        };
        if before != state.err() {
            self.0.client.watchers.recheck(tenant);
        }
    }

    /// Has a tenant's sockets check their access now.
    pub fn recheck(&self, tenant: TenantId) {
        self.0.client.watchers.recheck(tenant);
    }

    /// Whether a conversation is known to have an open contact. Of another shard, only watched and lately refused ones are known.
    pub fn has_contact(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        let client = &self.0.client;
        if let Some(backend) = client.local(tenant) {
            return backend.has_contact(tenant, conversation);
        }
        match client.pins.view(Key::Conversation(tenant, conversation)) {
            Some(view) => view.has_contact,
            None => client.open.contains((tenant, conversation)),
        }
    }

    /// The queues. Of those that each link has, the fullest is shown.
    pub fn gauges(&self) -> Vec<Gauge> {
        let gauge = |name: &'static str, limit: usize, length: fn(&Inner) -> usize| -> Gauge {
            let inner = Arc::downgrade(&self.0);
            (name, limit as u64, Box::new(move || inner.upgrade().map(|inner| length(&inner) as u64)))
        };
        vec![
            gauge("remote_calls", CALLS_MAX, |inner| inner.fullest_peer(Peer::unanswered)),
            gauge("remote_watches", WATCHES_MAX, |inner| inner.fullest_peer(Peer::watched)),
            gauge("remote_unsent_bytes", UNSENT_BYTES_MAX, |inner| inner.fullest_peer(|peer| peer.sender.unsent_bytes())),
            gauge("remote_transcripts", TAILS_MAX, |inner| inner.client.tails.len()),
            gauge("remote_inquiries", INQUIRIES_MAX, |inner| INQUIRIES_MAX - inner.inquiries.available_permits()),
            gauge("hosted_events", EVENTS_MAX, |inner| inner.fullest_link(|link| link.events.lock().len())),
            gauge("hosted_unsent_bytes", UNSENT_BYTES_MAX, |inner| inner.fullest_link(|link| link.sender.unsent_bytes())),
        ]
    }

    /// Finds out whether a refused visitor has an open contact, so that their next attempt passes.
    fn inquire(&self, tenant: TenantId, conversation: ConversationId) {
        let Ok(permit) = Arc::clone(&self.0.inquiries).try_acquire_owned() else { return };
        let client = Arc::clone(&self.0.client);
        let answer = client.call(Key::Conversation(tenant, conversation), Call::HasContact(conversation));
        self.0.client.runtime.spawn(async move {
            if matches!(answer.await, Ok(Answer::Flag(true))) {
                client.open.insert((tenant, conversation));
            }
            drop(permit);
        });
    }
}

impl Inner {
    fn fullest_peer(&self, length: fn(&Peer) -> usize) -> usize {
        self.client.peers().iter().map(|peer| length(peer)).max().unwrap_or(0)
    }

    fn fullest_link(&self, length: fn(&Link) -> usize) -> usize {
        self.host.iter().flat_map(|host| host.links()).map(|link| length(&link)).max().unwrap_or(0)
    }
}

/// Whether an act can open a contact.
const fn may_begin(act: &InboundAct<'_>) -> bool {
    use InboundAct::{Begin, File, LateMessage, Message, Reply, RequestAgent};
    matches!(act, Begin { .. } | RequestAgent { .. } | Message { .. } | LateMessage { .. } | Reply { .. } | File { .. })
}

/// Starts a call, and gives a future of the value in the answer's variant.
macro_rules! ask {
    ($client:expr, $key:expr, $call:expr, $variant:ident) => {{
        let answer = $client.call($key, $call);
        async move {
            match answer.await {
                Ok(Answer::$variant(value)) => Ok(value),
                Ok(_) => Err(BUSY),
                Err(error) => Err(error),
            }
        }
    }};
}

/// Methods that are one call each: `name(arguments) -> value = port, key, call, answer;`.
macro_rules! calls {
    ($($name:ident($tenant:ident $(, $argument:ident: $kind:ty)*) -> $value:ty = $port:ident, $key:expr, $call:expr, $variant:ident;)+) => {
        $(fn $name(&self, $tenant: TenantId $(, $argument: $kind)*) -> BoxFuture<Result<$value, PortError>> {
            match self.0.client.unsharded() {
                Some(backend) => backend.$port().$name($tenant $(, $argument)*),
                None => Box::pin(ask!(self.0.client, $key, $call, $variant)),
            }
        })+
    };
}

// A method that a port gains must come here, also where it has a default.
#[deny(clippy::missing_trait_methods)]
impl Ingress for RoutedPorts {
    calls! {
        commit(tenant, inbound: Inbound<'_>) -> () = ingress,
            Key::Conversation(tenant, inbound.conversation), Call::Commit(encode(tenant, &Input::Inbound(inbound))), Nothing;
        logic_version(tenant) -> u32 = ingress, Key::Tenant(tenant), Call::LogicVersion, Version;
        conversations_of(tenant, customer: CustomerId) -> Vec<ConversationId> = ingress,
            Key::Tenant(tenant), Call::ConversationsOf(customer), Conversations;
        closure(tenant, account: AccountId, queue: QueueName) -> Option<Closure> = ingress,
            Key::Tenant(tenant), Call::Closure(account, queue), Closure;
        is_staffed(tenant, account: AccountId, queue: QueueName) -> bool = ingress,
            Key::Tenant(tenant), Call::IsStaffed(account, queue), Flag;
    }

    fn accept(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        if let Some(backend) = self.0.client.unsharded() {
            return backend.ingress().accept(tenant, inbound);
        }
        let (client, conversation) = (Arc::clone(&self.0.client), inbound.conversation);
        let is_new = may_begin(&inbound.act) && client.unadmitted.contains((tenant, conversation));
        let call = Call::Accept { entry: encode(tenant, &Input::Inbound(inbound)), is_new };
        let outcome = ask!(client, Key::Conversation(tenant, conversation), call, Outcome);
        Box::pin(async move {
            let outcome = outcome.await;
            if is_new && outcome.is_ok() {
                client.unadmitted.remove((tenant, conversation));
            }
            if let Ok(Outcome::Done { n, .. } | Outcome::Duplicate { n }) = outcome
                && n > 0
                && client.local(tenant).is_none()
            {
                client.tails.note((tenant, conversation), n, Key::Conversation(tenant, conversation));
            }
            outcome
        })
    }

    fn check_active(&self, tenant: TenantId) -> Result<(), PortError> {
        match self.0.client.local(tenant) {
            Some(backend) => backend.ingress().check_active(tenant),
            None => self.0.inactive.read().get(&tenant).cloned().map_or(Ok(()), Err),
        }
    }

    /// For another shard's tenant, this asks only whether this node has room. The shard is asked with the customer's first input.
    fn admit(&self, tenant: TenantId, account: AccountId, conversation: ConversationId) -> Result<(), Millis> {
        if let Some(backend) = self.0.client.local(tenant) {
            return backend.ingress().admit(tenant, account, conversation);
        }
        let admitted = if self.has_contact(tenant, conversation) { Ok(()) } else { (self.0.admit)(tenant, account) };
        match admitted {
            _ if conversation.is_none() => {}
            Ok(()) => self.0.client.unadmitted.insert((tenant, conversation)),
            Err(_) => self.inquire(tenant, conversation),
        }
        admitted
    }

    /// Another shard refuses its blocked customers' inputs itself.
    fn is_blocked(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> bool {
        self.0.client.local(tenant).is_some_and(|backend| backend.ingress().is_blocked(tenant, conversation, customer))
    }

    fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        if let Some(backend) = self.0.client.unsharded() {
            return backend.ingress().transcript(tenant, conversation, after, max);
        }
        let client = Arc::clone(&self.0.client);
        let is_remote = client.local(tenant).is_none();
        if is_remote && let Some(items) = client.tails.read((tenant, conversation), after, max) {
            return Box::pin(ready(Ok(items)));
        }
        let key = client.reader_of(tenant, conversation);
        let items = ask!(client, key, Call::Transcript(conversation, after, max), Items);
        Box::pin(async move {
            let items = items.await;
            if is_remote && let Some(last) = items.as_ref().ok().and_then(|items| items.last()) {
                client.tails.note((tenant, conversation), last.n, key);
            }
            items
        })
    }

    fn catch_up(&self, tenant: TenantId) -> BoxFuture<Result<(), PortError>> {
        if let Some(backend) = self.0.client.local(tenant) {
            return backend.ingress().catch_up(tenant);
        }
        self.0.client.raise_barrier(tenant);
        Box::pin(ready(Ok(())))
    }

    fn watch(&self, tenant: TenantId, conversation: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        self.0.client.watchers.watch(&self.0.client, tenant, Socket::customer(conversation, egress))
    }

    fn standing(&self, tenant: TenantId, conversation: ConversationId) -> Option<Standing> {
        match self.0.client.local(tenant) {
            Some(backend) => backend.ingress().standing(tenant, conversation),
            None => self.0.client.pins.view(Key::Conversation(tenant, conversation))?.standing,
        }
    }

    fn typing(&self, tenant: TenantId, conversation: ConversationId) {
        self.0.client.signal(Key::Conversation(tenant, conversation), &Call::CustomerTypes(conversation));
    }

    fn introduce(&self, tenant: TenantId, conversation: ConversationId, name: &str) {
        self.0.client.signal(Key::Conversation(tenant, conversation), &Call::Introduce(conversation, name.to_owned()));
    }

    fn replies(&self, tenant: TenantId, conversation: ConversationId, replies: Replies) {
        self.0.client.signal(Key::Conversation(tenant, conversation), &Call::Replies(conversation, replies));
    }
}

#[deny(clippy::missing_trait_methods)]
impl SeatPort for RoutedPorts {
    calls! {
        command(tenant, input: SeatInput<'_>) -> Outcome = seats,
            Key::Seat(tenant, input.seat), Call::Command(encode(tenant, &Input::Seat(input))), Outcome;
        snapshot(tenant, seat: SeatId) -> SeatSnapshot = seats, Key::Seat(tenant, seat), Call::Snapshot(seat), Snapshot;
        status(tenant, seat: SeatId) -> SeatStatus = seats, Key::Seat(tenant, seat), Call::Status(seat), Status;
        is_assignee(tenant, seat: SeatId, conversation: ConversationId) -> bool = seats,
            Key::Seat(tenant, seat), Call::IsAssignee(seat, conversation), Flag;
        has_team_access(tenant, seat: SeatId, conversation: ConversationId) -> bool = seats,
            Key::Seat(tenant, seat), Call::HasTeamAccess(seat, conversation), Flag;
        may_read_past(tenant, seat: SeatId, conversation: ConversationId, at: Option<Timestamp>) -> bool = seats,
            Key::Seat(tenant, seat), Call::MayReadPast(seat, conversation, at), Flag;
        list_versions(tenant, seat: SeatId) -> (u64, u64) = seats, Key::Seat(tenant, seat), Call::ListVersions(seat), ListVersions;
        clock(tenant) -> (Timestamp, i64) = seats, Key::Tenant(tenant), Call::Clock, Clock;
        history(tenant, seat: SeatId, conversation: ConversationId) -> Vec<OtherConversation> = seats,
            Key::Seat(tenant, seat), Call::History(seat, conversation), History;
        history_page(tenant, seat: SeatId, conversation: ConversationId, page: HistoryPage) -> Vec<TranscriptItem> = seats,
            Key::Seat(tenant, seat), Call::HistoryPage(seat, conversation, page), Items;
    }

    fn watch(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch> {
        self.0.client.watchers.watch(&self.0.client, tenant, Socket::Desk(seat, sink, DeskMemory::default()))
    }

    fn context(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<OfferContext>> {
        if let Some(backend) = self.0.client.local(tenant) {
            return backend.seats().context(tenant, conversation);
        }
        let key = self.0.client.reader_of(tenant, conversation);
        let context = ask!(self.0.client, key, Call::Context(conversation), Context);
        Box::pin(async move { context.await.ok().flatten() })
    }

    fn catalogue(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Option<Catalogue>> {
        if let Some(backend) = self.0.client.unsharded() {
            return backend.seats().catalogue(tenant, seat);
        }
        let catalogue = ask!(self.0.client, Key::Seat(tenant, seat), Call::Catalogue(seat), Catalogue);
        Box::pin(async move { catalogue.await.ok().flatten() })
    }

    fn typing(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) {
        self.0.client.signal(Key::Seat(tenant, seat), &Call::AgentTypes(seat, conversation));
    }
}
