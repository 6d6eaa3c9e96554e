//! A shard in memory, a directory that a test changes by hand, and sockets that record what they are told.

use crate::backend::{Backend, DeskMemory};
use crate::client::Directory;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::sync::{Arc, Weak};
use tidegate_model::input::{Inbound, InboundAct, SeatAct, SeatInput};
use tidegate_model::output::{Item, Outcome, SeatNotice};
use tidegate_model::port::{
    BoxFuture, Catalogue, CatalogueQueue, Egress, Ingress, OfferContext, PortError, SeatPort, SeatSink, SeatSnapshot, Standing,
    TranscriptItem, Watch,
};
use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, EventId, Level, Millis, NodeId, QueueName, SeatId};
use tidegate_model::{ShardId, SkillName, TenantId, Timestamp};
use tokio::sync::watch;

/// What all nodes have of the one tenant, which has one conversation and one seat.
#[derive(Default)]
pub(super) struct Log {
    pub(super) items: Vec<TranscriptItem>,
    pub(super) seat: SeatSnapshot,
    events: BTreeMap<EventId, u32>,
}

/// A data node.
#[derive(Default)]
pub(super) struct Node {
    pub(super) log: Arc<Mutex<Log>>,
    pub(super) state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) is_unready: bool,
    pub(super) is_elsewhere: bool,
    pub(super) is_overloaded: bool,
    /// Inputs are logged and never answered.
    pub(super) is_stuck: bool,
    /// As after a move: a new watch is not woken for earlier items.
    pub(super) has_no_index: bool,
    pub(super) position: Option<u32>,
    pub(super) admitted: u32,
    pub(super) catch_ups: u32,
    pub(super) acts: Vec<SeatAct<'static>>,
    pub(super) lost: Vec<(TenantId, SeatId)>,
    customer: Weak<Held<dyn Egress>>,
    desk: Weak<Held<dyn SeatSink>>,
}

struct Held<T: ?Sized>(Arc<T>);

struct Guard<T: ?Sized> {
    _held: Arc<Held<T>>,
}

impl<T: ?Sized + Send + Sync> Watch for Guard<T> {}

impl Node {
    pub(super) fn has_customer(&self) -> bool {
        self.state.lock().customer.strong_count() > 0
    }
}

pub(super) fn catalogue() -> Catalogue {
    let queue = CatalogueQueue { name: "retail".into(), offer_timeout: Millis(20), wrap_up: Millis(30) };
    Catalogue { agent: "Lin".into(), desk: Arc::default(), queues: [queue].into(), orders: ["refund".to_owned()].into() }
}

pub(super) fn context() -> OfferContext {
    let skills = vec![(SkillName::of("sales"), Level(3))];
    OfferContext {
        account: AccountId(1),
        class: ClassName::of("vip"),
        skills,
        returned: true,
        customer: Some("梅".into()),
        replies: None,
    }
}

impl Ingress for Node {
    fn accept(&self, _: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let InboundAct::Message { body } = inbound.act else { return Box::pin(ready(Err(PortError::Suspended))) };
        let mut log = self.log.lock();
        if let Some(&n) = log.events.get(&inbound.event) {
            return Box::pin(ready(Ok(Outcome::Duplicate { n })));
        }
        let n = log.items.len() as u32 + 1;
        log.events.insert(inbound.event, n);
        log.items.push(TranscriptItem { n, at: Timestamp(n.into()), item: Item::FromCustomer, body: body.into() });
        drop(log);
        let state = self.state.lock();
        if state.is_stuck {
            return Box::pin(pending());
        }
        if let Some(customer) = state.customer.upgrade() {
            customer.0.wake(inbound.conversation, n);
        }
        Box::pin(ready(Ok(Outcome::Done { contact: ContactId(1), n })))
    }

    fn admit(&self, _: TenantId, _: AccountId, _: ConversationId) -> Result<(), Millis> {
        let mut state = self.state.lock();
        state.admitted += u32::from(!state.is_overloaded);
        if state.is_overloaded { Err(Millis(7_000)) } else { Ok(()) }
    }

    fn transcript(
        &self,
        _: TenantId,
        _: ConversationId,
        after: u32,
        max: usize,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        Box::pin(ready(Ok(self.log.lock().items.iter().skip(after as usize).take(max).cloned().collect())))
    }

    fn catch_up(&self, _: TenantId) -> BoxFuture<Result<(), PortError>> {
        self.state.lock().catch_ups += 1;
        Box::pin(ready(Ok(())))
    }

    fn watch(&self, _: TenantId, conversation: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        let n = self.log.lock().items.len() as u32;
        if n > 0 && !self.state.lock().has_no_index {
            egress.wake(conversation, n);
        }
        let held = Arc::new(Held(egress));
        self.state.lock().customer = Arc::downgrade(&held);
        Box::new(Guard { _held: held })
    }

    fn standing(&self, _: TenantId, _: ConversationId) -> Option<Standing> {
        let position = self.state.lock().position?;
        Some(Standing { queue: QueueName::of("retail"), position, waiting: 9, wait: None, at: Timestamp(1) })
    }
}

impl SeatPort for Node {
    fn command(&self, _: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let act = match input.act {
            SeatAct::LinkUp => SeatAct::LinkUp,
            SeatAct::LinkDown => SeatAct::LinkDown,
            _ => SeatAct::SignIn,
        };
        self.state.lock().acts.push(act);
        Box::pin(ready(Ok(Outcome::Done { contact: ContactId::NONE, n: 0 })))
    }

    fn snapshot(&self, _: TenantId, _: SeatId) -> BoxFuture<Result<SeatSnapshot, PortError>> {
        Box::pin(ready(Ok(self.log.lock().seat.clone())))
    }

    fn watch(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch> {
        self.watch_desk(tenant, seat, sink, DeskMemory::default())
    }

    fn context(&self, _: TenantId, _: ConversationId) -> BoxFuture<Option<OfferContext>> {
        Box::pin(ready(Some(context())))
    }

    fn catalogue(&self, _: TenantId, _: SeatId) -> BoxFuture<Option<Catalogue>> {
        Box::pin(ready(Some(catalogue())))
    }
}

impl Backend for Node {
    fn ingress(&self) -> &dyn Ingress {
        self
    }

    fn seats(&self) -> &dyn SeatPort {
        self
    }

    fn is_ready(&self) -> bool {
        !self.state.lock().is_unready
    }

    fn serves(&self, _: TenantId) -> bool {
        !self.state.lock().is_elsewhere
    }

    fn has_contact(&self, _: TenantId, _: ConversationId) -> bool {
        !self.log.lock().items.is_empty()
    }

    fn has_desk(&self, _: TenantId, _: SeatId) -> bool {
        self.state.lock().desk.strong_count() > 0
    }

    fn watch_desk(&self, _: TenantId, _: SeatId, sink: Arc<dyn SeatSink>, memory: DeskMemory) -> Box<dyn Watch> {
        let held = Arc::new(Held(sink));
        let before = std::mem::replace(&mut self.state.lock().desk, Arc::downgrade(&held));
        if let Some(desk) = before.upgrade() {
            desk.0.replaced();
        }
        let notices = memory.lock().difference(&self.log.lock().seat);
        for notice in notices {
            memory.lock().note(&notice);
            held.0.notice(notice);
        }
        Box::new(Guard { _held: held })
    }

    fn desks_lost(&self, desks: Vec<(TenantId, SeatId)>) {
        self.state.lock().lost.extend(desks);
    }
}

/// One node's copy of the directory.
pub(super) struct Routes {
    pub(super) own: Option<ShardId>,
    /// In the order of preference.
    pub(super) nodes: Vec<(ShardId, NodeId)>,
    /// The tenant's shard as this node knows it, and as a refresh finds it.
    pub(super) known: watch::Sender<u64>,
    pub(super) truth: Arc<Mutex<u64>>,
}

impl Directory for Routes {
    fn is_sharded(&self) -> bool {
        true
    }

    fn own(&self) -> Option<ShardId> {
        self.own
    }

    fn shard_of(&self, _: TenantId) -> ShardId {
        ShardId(*self.known.borrow() as u32)
    }

    fn nodes_for(&self, shard: ShardId, _: TenantId, _: u64) -> Vec<NodeId> {
        self.nodes.iter().filter(|(of, _)| *of == shard).map(|(_, node)| *node).collect()
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.known.subscribe()
    }

    fn refresh(&self) -> BoxFuture<()> {
        self.known.send_replace(*self.truth.lock());
        Box::pin(ready(()))
    }
}

/// A customer's socket, or a desk.
#[derive(Default)]
pub(super) struct Socket(pub(super) Mutex<Heard>);

#[derive(Default)]
pub(super) struct Heard {
    pub(super) n: u32,
    pub(super) wakes: u32,
    pub(super) notices: Vec<SeatNotice>,
    pub(super) is_replaced: bool,
}

impl Egress for Socket {
    fn wake(&self, _: ConversationId, n: u32) {
        let mut heard = self.0.lock();
        (heard.n, heard.wakes) = (heard.n.max(n), heard.wakes + 1);
    }
}

impl SeatSink for Socket {
    fn notice(&self, notice: SeatNotice) {
        self.0.lock().notices.push(notice);
    }

    fn wake(&self, conversation: ConversationId, n: u32) {
        Egress::wake(self, conversation, n);
    }

    fn replaced(&self) {
        self.0.lock().is_replaced = true;
    }
}
