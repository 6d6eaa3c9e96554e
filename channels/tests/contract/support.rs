//! The contract's reference implementation of the ports: numbered transcripts, de-duplication, and the plainest of routers.
//!
//! In memory, one lock, first come first served, one queue. It exists so that the rims can be judged against the contract of
//! `tidegate_model::port` alone; it claims nothing about the real router, which end-to-end tests use. Its dials (busy, frozen)
//! bring about the states in which a rim must show its manners.

pub use crate::contract::stand::*;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::call::{CallEvent, CallView};
use tidegate_model::input::{FirstOwner, Inbound, InboundAct, SeatAct, SeatInput};
use tidegate_model::output::{Item, Outcome, Presence, Refusal, Rescind, SeatNotice};
use tidegate_model::port::{
    BoxFuture, Catalogue, Egress, FileFacts, Ingress, OfferContext, OpenClaim, OpenOffer, PortError, SeatPort, SeatSink,
    SeatSnapshot, Standing, TranscriptItem, Watch,
};
use tidegate_model::record::Exit;
use tidegate_model::{
    AccountId, ClaimId, ContactId, ConversationId, EventId, Millis, NodeId, OfferId, QueueName, ReasonName, SeatId, TenantId,
    Timestamp,
};
use tokio::sync::watch;

pub const TENANT: TenantId = TenantId(1);
pub const OTHER_TENANT: TenantId = TenantId(2);
pub const ACCOUNT: AccountId = AccountId(7);
pub const QUEUE: QueueName = QueueName::of("retail");

/// Contacts a seat takes at once.
const UNITS: usize = 3;
const CLAIM_GONE: Outcome = Outcome::Refused(Refusal::ClaimGone);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Owner {
    None,
    Bot,
    Waiting,
    Offered(SeatId, OfferId),
    Served(SeatId, ClaimId),
}

struct Conversation {
    items: Vec<TranscriptItem>,
    contact: ContactId,
    owner: Owner,
    watchers: BTreeMap<u64, Arc<dyn Egress>>,
}

#[derive(Default)]
struct Seat {
    presence: Presence,
    linked: bool,
    offers: BTreeMap<OfferId, ConversationId>,
    claims: BTreeMap<ClaimId, (ContactId, ConversationId, bool)>,
    answered: HashMap<u128, (u64, Outcome)>,
    sink: Option<(u64, Arc<dyn SeatSink>)>,
}

#[derive(Default)]
struct State {
    clock: u64,
    contacts: u64,
    offers: u64,
    watches: u64,
    busy: u32,
    refuses_admission: bool,
    takes_annotations: bool,
    /// The node and the account of each call in progress.
    calls: BTreeMap<ConversationId, (NodeId, AccountId)>,
    conversations: BTreeMap<ConversationId, Conversation>,
    events: HashMap<EventId, (u64, Outcome)>,
    seats: BTreeMap<SeatId, Seat>,
    waiting: VecDeque<ConversationId>,
    link_acts: Vec<(SeatId, &'static str)>,
    accepted: Vec<EventId>,
    /// Every act that reached the ports, as it came.
    trace: Vec<String>,
    standings: HashMap<ConversationId, Standing>,
    looked_up: u64,
    names: HashMap<ConversationId, Arc<str>>,
    catalogue: Option<Catalogue>,
    typed: u32,
    /// Told of every new item of any conversation.
    grown: watch::Sender<()>,
}

/// The reference implementation.
#[derive(Clone)]
pub struct Reference {
    state: Arc<Mutex<State>>,
    frozen: Arc<watch::Sender<bool>>,
    acts: Arc<watch::Sender<usize>>,
    /// What outlives the rims of providers.
    pub beside: Arc<crate::contract::providers::Beside>,
}

struct Registration(Box<dyn Fn() + Send + Sync>);
impl Watch for Registration {}
impl Drop for Registration {
    fn drop(&mut self) {
        (self.0)();
    }
}

fn content<T: std::fmt::Debug>(act: &T) -> u64 {
    tidegate_model::name::symbol(&format!("{act:?}"))
}

impl Reference {
    pub fn new() -> Self {
        let (frozen, acts) = (Arc::new(watch::Sender::new(false)), Arc::new(watch::Sender::new(0)));
        Self { state: Arc::default(), frozen, acts, beside: Arc::default() }
    }

    fn after_thaw(&self, result: Result<Outcome, PortError>) -> BoxFuture<Result<Outcome, PortError>> {
        let mut frozen = self.frozen.subscribe();
        Box::pin(async move {
            let _ = frozen.wait_for(|frozen| !frozen).await;
            result
        })
    }

    /// The next `n` inputs are answered busy.
    pub fn busy(&self, n: u32) {
        self.state.lock().busy = n;
    }

    /// Whether admission control refuses customers from now on.
    pub fn refuse_admission(&self, refuses: bool) {
        self.state.lock().refuses_admission = refuses;
    }

    /// Logs annotations from now on. Until then they are dropped, so that a test sees only what its customers did.
    pub fn take_annotations(&self) {
        self.state.lock().takes_annotations = true;
    }

    pub fn is_busy(&self) -> bool {
        self.state.lock().busy > 0
    }

    /// While frozen no answer is given: inputs are taken when it thaws.
    pub fn freeze(&self, frozen: bool) {
        self.frozen.send_replace(frozen);
    }

    /// Where a conversation stands from now on.
    pub fn stands(&self, conversation: &str, standing: Option<Standing>) {
        let id = id_of(conversation);
        let mut state = self.state.lock();
        match standing {
            Some(standing) => drop(state.standings.insert(id, standing)),
            None => drop(state.standings.remove(&id)),
        }
    }

    /// How often a standing was looked up.
    pub fn looked_up(&self) -> u64 {
        self.state.lock().looked_up
    }

    /// Signs of typing that reached the port, both ways.
    pub fn typed(&self) -> u32 {
        self.state.lock().typed
    }

    /// What desks show from now on; they are told that it changed.
    pub fn policy(&self, catalogue: Catalogue) {
        let mut state = self.state.lock();
        state.catalogue = Some(catalogue);
        for (_, sink) in state.seats.values().filter_map(|seat| seat.sink.as_ref()) {
            sink.policy_changed();
        }
    }

    /// Link acts of seats so far.
    pub fn link_acts(&self) -> Vec<(SeatId, &'static str)> {
        self.state.lock().link_acts.clone()
    }

    /// Waits for `n` link acts.
    pub async fn wait_link_acts(&self, n: usize) -> Vec<(SeatId, &'static str)> {
        let mut acts = self.acts.subscribe();
        let came = tokio::time::timeout(Duration::from_secs(30), acts.wait_for(|count| *count >= n)).await;
        assert!(came.is_ok(), "{n} link acts never came: {:?}", self.link_acts());
        self.link_acts()
    }

    /// Waits until something holds of the conversations; looked at again whenever one of them grows.
    pub async fn until(&self, done: impl Fn() -> bool) {
        let mut grown = self.state.lock().grown.subscribe();
        while !done() {
            grown.changed().await.expect("the state outlives the wait");
        }
    }

    /// Bodies of a conversation's messages, in order.
    pub fn bodies(&self, conversation: &str) -> Vec<String> {
        let id = id_of(conversation);
        let state = self.state.lock();
        let items = state.conversations.get(&id).map(|c| c.items.as_slice()).unwrap_or_default();
        items.iter().filter(|item| !item.body.is_empty()).map(|item| String::from_utf8_lossy(&item.body).into_owned()).collect()
    }

    /// The items of all conversations, oldest first.
    pub fn items(&self) -> Vec<(ConversationId, TranscriptItem)> {
        let state = self.state.lock();
        let mut items: Vec<_> =
            state.conversations.iter().flat_map(|(id, c)| c.items.iter().map(|item| (*id, item.clone()))).collect();
        items.sort_by_key(|(_, item)| item.at);
        items
    }

    /// The conversations with a call in progress.
    pub fn open_calls(&self) -> Vec<ConversationId> {
        self.state.lock().calls.keys().copied().collect()
    }

    /// A conversation as the node of its call sees it, without agents.
    pub fn call_view(&self, id: ConversationId) -> Option<CallView> {
        let (state, mut view) = (self.state.lock(), CallView::default());
        let Conversation { items, contact, owner, .. } = state.conversations.get(&id)?;
        let (node, account) = state.calls.get(&id).copied().unzip();
        (view.conversation, view.n, view.node, view.account) = (id, items.len() as u32, node, account.unwrap_or_default());
        view.contact = if *owner == Owner::None { ContactId::NONE } else { *contact };
        view.is_waiting = matches!(owner, Owner::Waiting | Owner::Offered(..));
        Some(view)
    }

    /// Files of a conversation, oldest first.
    pub fn files(&self, id: ConversationId) -> Vec<FileFacts> {
        let state = self.state.lock();
        let items = state.conversations.get(&id).map(|c| c.items.as_slice()).unwrap_or_default();
        items.iter().filter_map(|item| item.file().map(|file| file.facts())).collect()
    }

    /// Every act that reached the ports so far.
    pub fn trace(&self) -> Vec<String> {
        self.state.lock().trace.clone()
    }

    /// Whether the newest thing in a conversation is its contact's end.
    pub fn has_left(&self, id: ConversationId) -> bool {
        let state = self.state.lock();
        let last = state.conversations.get(&id).and_then(|conversation| conversation.items.last());
        last.is_some_and(|item| matches!(item.item, Item::Ended { .. }))
    }

    /// How many distinct events were taken.
    pub fn accepted(&self) -> usize {
        self.state.lock().accepted.len()
    }

    /// Writes a message into a conversation, as a seat would; its number.
    pub fn writes(&self, id: ConversationId, text: &str) -> u32 {
        self.state.lock().item(id, Item::FromSeat { seat: SeatId(9) }, text.as_bytes())
    }

    /// Marks a reply in doubt, as a restart does with what is in the outbox.
    pub fn doubts(&self, id: ConversationId, n: u32) {
        self.state.lock().item(id, Item::InDoubt { n }, b"");
    }

    /// Writes `count` messages of `bytes` bytes into a conversation, as a seat would, and wakes.
    pub fn flood(&self, conversation: &str, count: u32, bytes: usize) {
        let id = id_of(conversation);
        let mut state = self.state.lock();
        for i in 0..count {
            let body = format!("{i:08}{}", "x".repeat(bytes.saturating_sub(8)));
            state.item(id, Item::FromSeat { seat: SeatId(9) }, body.as_bytes());
        }
    }
}

impl State {
    fn item(&mut self, id: ConversationId, item: Item, body: &[u8]) -> u32 {
        self.clock += 1;
        let at = Timestamp(self.clock);
        let empty = || Conversation { items: Vec::new(), contact: ContactId::NONE, owner: Owner::None, watchers: BTreeMap::new() };
        let conversation = self.conversations.entry(id).or_insert_with(empty);
        let n = conversation.items.len() as u32 + 1;
        conversation.items.push(TranscriptItem { n, at, item, body: Arc::from(body) });
        for watcher in conversation.watchers.values() {
            watcher.wake(id, n);
        }
        if let Owner::Served(seat, _) = conversation.owner
            && let Some((_, sink)) = self.seats.get(&seat).and_then(|seat| seat.sink.as_ref())
        {
            sink.wake(id, n);
        }
        self.grown.send_replace(());
        n
    }

    fn notify(&self, seat: SeatId, notice: SeatNotice) {
        if let Some((_, sink)) = self.seats.get(&seat).and_then(|seat| seat.sink.as_ref()) {
            sink.notice(notice);
        }
    }

    fn owner(&self, id: ConversationId) -> Owner {
        self.conversations.get(&id).map_or(Owner::None, |c| c.owner)
    }

    fn own(&mut self, id: ConversationId, owner: Owner) {
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.owner = owner;
        }
    }

    fn enqueue(&mut self, id: ConversationId, front: bool) {
        self.own(id, Owner::Waiting);
        if front {
            self.waiting.push_front(id)
        } else {
            self.waiting.push_back(id)
        }
        self.item(id, Item::Queued { queue: QUEUE }, b"");
        self.distribute();
    }

    fn distribute(&mut self) {
        loop {
            let free = self
                .seats
                .iter()
                .find(|(_, seat)| seat.presence == Presence::Ready && seat.linked && seat.offers.len() + seat.claims.len() < UNITS);
            let Some(seat) = free.map(|(id, _)| *id) else { return };
            let Some(id) = self.waiting.pop_front() else { return };
            self.offers += 1;
            let offer = OfferId(self.offers << 24 | 1);
            self.own(id, Owner::Offered(seat, offer));
            let contact = self.conversations[&id].contact;
            if let Some(entry) = self.seats.get_mut(&seat) {
                entry.offers.insert(offer, id);
            }
            let (now, timeout) = (Timestamp(self.clock), Millis(20_000));
            let (deadline, waiting_since) = (now + timeout, now);
            self.notify(
                seat,
                SeatNotice::Offered { offer, contact, conversation: id, queue: QUEUE, waiting_since, deadline, timeout },
            );
        }
    }

    fn end(&mut self, id: ConversationId, exit: Exit) {
        self.waiting.retain(|other| *other != id);
        match self.owner(id) {
            Owner::Offered(seat, offer) => {
                if let Some(entry) = self.seats.get_mut(&seat) {
                    entry.offers.remove(&offer);
                }
                self.notify(seat, SeatNotice::Rescinded { offer, why: Rescind::CustomerLeft });
            }
            Owner::Served(seat, claim) => {
                self.item(id, Item::Ended { exit }, b"");
                self.own(id, Owner::None);
                if let Some(entry) = self.seats.get_mut(&seat).and_then(|seat| seat.claims.get_mut(&claim)) {
                    entry.2 = true;
                }
                self.notify(seat, SeatNotice::WrapUp { claim, until: Timestamp(self.clock + 60_000) });
                return;
            }
            _ => {}
        }
        self.own(id, Owner::None);
        self.item(id, Item::Ended { exit }, b"");
        self.distribute();
    }

    fn begin(&mut self, id: ConversationId, with: FirstOwner) -> Outcome {
        if self.owner(id) != Owner::None {
            return Outcome::Refused(Refusal::AlreadyOpen);
        }
        self.contacts += 1;
        let contact = ContactId(self.contacts);
        let n = self.item(id, Item::Began { contact }, b"");
        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.contact = contact;
        }
        match with {
            FirstOwner::Bot => self.own(id, Owner::Bot),
            FirstOwner::Queue => self.enqueue(id, false),
        }
        Outcome::Done { contact, n }
    }

    fn inbound(&mut self, inbound: &Inbound<'_>) -> Outcome {
        self.trace.push(format!("{inbound:?}"));
        let content = content(&inbound.act);
        if let Some((kept, outcome)) = self.events.get(&inbound.event) {
            return match outcome {
                _ if *kept != content => Outcome::Conflict,
                Outcome::Done { n, .. } => Outcome::Duplicate { n: *n },
                other => *other,
            };
        }
        let id = inbound.conversation;
        let outcome = match inbound.act {
            InboundAct::Begin { request, .. } if !request.queue.is_none() && request.queue != QUEUE => {
                Outcome::Refused(Refusal::UnknownQueue)
            }
            InboundAct::Begin { request, .. } if request.tags[0] == tidegate_model::TagName::of("phantom") => {
                Outcome::Refused(Refusal::Rule(ReasonName::of("phantom record")))
            }
            InboundAct::Begin { with, .. } => self.begin(id, with),
            InboundAct::RequestAgent { .. } if self.owner(id) == Owner::Bot => {
                self.enqueue(id, false);
                Outcome::Done { contact: self.conversations[&id].contact, n: 0 }
            }
            InboundAct::Message { body } | InboundAct::LateMessage { body, .. } => {
                if self.owner(id) == Owner::None {
                    self.begin(id, FirstOwner::Queue);
                }
                let n = self.item(id, Item::FromCustomer, body);
                Outcome::Done { contact: self.conversations[&id].contact, n }
            }
            InboundAct::Reply { to, body } => {
                self.item(id, Item::InReplyTo { n: to }, b"");
                Outcome::Done { contact: ContactId::NONE, n: self.item(id, Item::FromCustomer, body) }
            }
            InboundAct::Annotate { kind, body } => {
                Outcome::Done { contact: ContactId::NONE, n: self.item(id, Item::Annotated { kind }, body) }
            }
            InboundAct::Mail { mail, .. } => {
                if self.owner(id) == Owner::None {
                    self.begin(id, FirstOwner::Queue);
                }
                self.item(id, Item::Mail { seat: SeatId::NONE, automatic: false }, mail.file);
                let n = self.item(id, Item::FromCustomer, mail.text);
                Outcome::Done { contact: self.conversations[&id].contact, n }
            }
            InboundAct::Call(call) if call.event.starts() && self.calls.contains_key(&id) => Outcome::Refused(Refusal::AlreadyOpen),
            InboundAct::Call(call) if call.event.starts() || self.calls.get(&id) == Some(&(call.node, inbound.account)) => {
                match call.event {
                    CallEvent::Ended => self.calls.remove(&id),
                    _ => self.calls.insert(id, (call.node, inbound.account)),
                };
                let n = self.item(id, Item::Call { event: call.event, seat: call.seat }, call.text);
                Outcome::Done { contact: ContactId::NONE, n }
            }
            InboundAct::Prove { .. } => Outcome::Done { contact: ContactId::NONE, n: 0 },
            InboundAct::Undelivered { n, why } => {
                Outcome::Done { contact: ContactId::NONE, n: self.item(id, Item::Undelivered { n, why }, b"") }
            }
            InboundAct::Address { address } => Outcome::Done { contact: ContactId::NONE, n: self.item(id, Item::Address, address) },
            InboundAct::File { file, .. } => {
                if self.owner(id) == Owner::None {
                    self.begin(id, FirstOwner::Queue);
                }
                let mut body = Vec::new();
                file.encode(&mut body);
                let n = self.item(id, Item::FileFromCustomer, &body);
                Outcome::Done { contact: self.conversations[&id].contact, n }
            }
            InboundAct::Leave | InboundAct::EndChat if self.owner(id) != Owner::None => {
                let exit = match self.owner(id) {
                    Owner::Bot => Exit::AbandonedWithBot,
                    Owner::Served(..) => Exit::CustomerLeft,
                    _ => Exit::AbandonedWaiting,
                };
                self.end(id, exit);
                Outcome::Done { contact: self.conversations[&id].contact, n: 0 }
            }
            InboundAct::Fail if self.owner(id) != Owner::None => {
                self.end(id, Exit::Failed);
                Outcome::Done { contact: self.conversations[&id].contact, n: 0 }
            }
            _ => Outcome::Refused(Refusal::NotOpen),
        };
        self.events.insert(inbound.event, (content, outcome));
        self.accepted.push(inbound.event);
        outcome
    }

    fn seat_act(&mut self, input: &SeatInput<'_>) -> Outcome {
        let link = match input.act {
            SeatAct::SignIn => Some("sign_in"),
            SeatAct::SignOut => Some("sign_out"),
            SeatAct::LinkDown => Some("link_down"),
            SeatAct::LinkUp => Some("link_up"),
            SeatAct::LeaseEnd => Some("lease_end"),
            _ => None,
        };
        if link.is_none() {
            // Those of a link have an id of their own each time.
            self.trace.push(format!("{input:?}"));
        }
        if input.seat.0 >= 0x1000 {
            return Outcome::Refused(Refusal::UnknownSeat);
        }
        let content = content(&input.act);
        let seat = self.seats.entry(input.seat).or_default();
        if let Some((kept, outcome)) = seat.answered.get(&input.command.0) {
            return match outcome {
                _ if *kept != content => Outcome::Conflict,
                Outcome::Done { n, .. } => Outcome::Duplicate { n: *n },
                other => *other,
            };
        }
        if let Some(link) = link {
            self.link_acts.push((input.seat, link));
        }
        let outcome = self.seat_decide(input);
        if let (Outcome::Done { .. }, Some(seat)) = (outcome, self.seats.get_mut(&input.seat)) {
            seat.answered.insert(input.command.0, (content, outcome));
        }
        outcome
    }

    fn present(&mut self, id: SeatId, presence: Presence) {
        if let Some(seat) = self.seats.get_mut(&id) {
            seat.presence = presence;
        }
        self.notify(id, SeatNotice::Presence { presence });
        self.distribute();
    }

    fn seat_decide(&mut self, input: &SeatInput<'_>) -> Outcome {
        let id = input.seat;
        let Some(seat) = self.seats.get_mut(&id) else { return Outcome::Refused(Refusal::UnknownSeat) };
        let (mut contact, mut n) = (ContactId::NONE, 0);
        if let SeatAct::SignIn = input.act {
            seat.linked = true;
            if seat.presence == Presence::SignedOut {
                self.present(id, Presence::Paused { reason: ReasonName::NONE });
            }
            return Outcome::Done { contact, n };
        }
        if seat.presence == Presence::SignedOut {
            return Outcome::Refused(Refusal::NotSignedIn);
        }
        match input.act {
            SeatAct::Ready => self.present(id, Presence::Ready),
            SeatAct::Pause { reason } => self.present(id, Presence::Paused { reason }),
            SeatAct::LinkDown => seat.linked = false,
            SeatAct::LinkUp => {
                seat.linked = true;
                self.distribute();
            }
            SeatAct::SignOut | SeatAct::LeaseEnd => {
                seat.presence = Presence::SignedOut;
                let back: Vec<ConversationId> = std::mem::take(&mut seat.offers)
                    .into_values()
                    .chain(std::mem::take(&mut seat.claims).into_values().filter(|(.., wrap)| !wrap).map(|(_, id, _)| id))
                    .collect();
                for conversation in back {
                    self.enqueue(conversation, true);
                }
            }
            SeatAct::Accept { offer } => {
                let Some(conversation) = seat.offers.remove(&offer) else { return Outcome::Refused(Refusal::OfferGone) };
                contact = self.conversations[&conversation].contact;
                let claim = offer.claim();
                if let Some(seat) = self.seats.get_mut(&id) {
                    seat.claims.insert(claim, (contact, conversation, false));
                }
                self.own(conversation, Owner::Served(id, claim));
                self.notify(id, SeatNotice::Assigned { claim, contact, conversation });
                self.item(conversation, Item::Assigned { seat: id }, b"");
            }
            SeatAct::Decline { offer, .. } => {
                let Some(conversation) = seat.offers.remove(&offer) else { return Outcome::Refused(Refusal::OfferGone) };
                self.notify(id, SeatNotice::Rescinded { offer, why: Rescind::Declined });
                self.own(conversation, Owner::Waiting);
                self.waiting.push_back(conversation);
            }
            SeatAct::Send { claim, body } => {
                let Some(&(of, conversation, false)) = seat.claims.get(&claim) else { return CLAIM_GONE };
                contact = of;
                n = self.item(conversation, Item::FromSeat { seat: id }, body);
            }
            SeatAct::SendFile { claim, file } => {
                let Some(&(of, conversation, false)) = seat.claims.get(&claim) else { return CLAIM_GONE };
                contact = of;
                let mut body = Vec::new();
                file.encode(&mut body);
                n = self.item(conversation, Item::FileFromSeat { seat: id }, &body);
            }
            SeatAct::End { claim } => {
                let Some(&(of, conversation, false)) = seat.claims.get(&claim) else { return CLAIM_GONE };
                contact = of;
                self.end(conversation, Exit::Served);
            }
            SeatAct::WrapUp { claim, .. } => {
                let Some((.., true)) = seat.claims.get(&claim).copied() else { return CLAIM_GONE };
                seat.claims.remove(&claim);
                self.notify(id, SeatNotice::Released { claim });
                self.distribute();
            }
            SeatAct::Transfer { claim, .. } => {
                let Some((of, conversation, false)) = seat.claims.remove(&claim) else { return CLAIM_GONE };
                contact = of;
                self.item(conversation, Item::Transferred, b"");
                self.notify(id, SeatNotice::Released { claim });
                self.enqueue(conversation, true);
            }
            _ => return Outcome::Refused(Refusal::Malformed),
        }
        Outcome::Done { contact, n }
    }

    fn take(&mut self, inbound: &Inbound<'_>) -> Result<Outcome, PortError> {
        if !self.takes_annotations && matches!(inbound.act, InboundAct::Annotate { .. }) {
            return Ok(Outcome::Done { contact: ContactId::NONE, n: 0 });
        }
        self.take_busy().map(|()| self.inbound(inbound))
    }

    fn take_busy(&mut self) -> Result<(), PortError> {
        if self.busy == 0 {
            return Ok(());
        }
        self.busy -= 1;
        Err(PortError::Busy { retry_after: Millis(20) })
    }
}

impl Ingress for Reference {
    fn accept(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        if tenant != TENANT {
            return Box::pin(async { Err(PortError::Unknown) });
        }
        // Taken at once, in the order of the calls; the answer waits for the thaw.
        let result = self.state.lock().take(&inbound);
        self.after_thaw(result)
    }

    /// Durable at once, whoever decides when.
    fn commit(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<(), PortError>> {
        // What was decided is nobody's answer.
        let result = if tenant == TENANT { self.state.lock().take(&inbound).map(drop) } else { Err(PortError::Unknown) };
        Box::pin(async move { result })
    }

    fn admit(&self, _: TenantId, _: AccountId, _: ConversationId) -> Result<(), Millis> {
        if self.state.lock().refuses_admission { Err(Millis(2_000)) } else { Ok(()) }
    }

    fn transcript(
        &self,
        _: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        let state = self.state.lock();
        let items = match state.conversations.get(&conversation) {
            Some(found) => Ok(found.items.iter().skip(after as usize).take(max).cloned().collect()),
            None => Err(PortError::Unknown),
        };
        Box::pin(async move { items })
    }

    fn standing(&self, _: TenantId, conversation: ConversationId) -> Option<Standing> {
        let mut state = self.state.lock();
        state.looked_up += 1;
        state.standings.get(&conversation).copied()
    }

    fn typing(&self, _: TenantId, conversation: ConversationId) {
        let mut state = self.state.lock();
        state.typed += 1;
        if let Owner::Served(seat, _) = state.owner(conversation)
            && let Some((_, sink)) = state.seats.get(&seat).and_then(|seat| seat.sink.as_ref())
        {
            sink.typing(conversation);
        }
    }

    fn introduce(&self, _: TenantId, conversation: ConversationId, name: &str) {
        self.state.lock().names.insert(conversation, Arc::from(name));
    }

    fn watch(&self, _: TenantId, id: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        let mut state = self.state.lock();
        state.watches += 1;
        let key = state.watches;
        let empty = || Conversation { items: Vec::new(), contact: ContactId::NONE, owner: Owner::None, watchers: BTreeMap::new() };
        state.conversations.entry(id).or_insert_with(empty).watchers.insert(key, egress);
        drop(state);
        let this = self.clone();
        Box::new(Registration(Box::new(move || {
            if let Some(conversation) = this.state.lock().conversations.get_mut(&id) {
                conversation.watchers.remove(&key);
            }
        })))
    }
}

impl SeatPort for Reference {
    fn context(&self, _: TenantId, conversation: ConversationId) -> BoxFuture<Option<OfferContext>> {
        let customer = self.state.lock().names.get(&conversation).cloned();
        let skills = vec![(tidegate_model::SkillName::of("retail"), tidegate_model::Level(7))];
        let class = tidegate_model::ClassName::of("retail");
        let context = customer.map(|name| OfferContext {
            account: ACCOUNT,
            class,
            skills,
            returned: true,
            customer: Some(name),
            replies: None,
        });
        Box::pin(async move { context })
    }

    fn catalogue(&self, _: TenantId, _: SeatId) -> BoxFuture<Option<Catalogue>> {
        let catalogue = self.state.lock().catalogue.clone();
        Box::pin(async move { catalogue })
    }

    fn typing(&self, _: TenantId, seat: SeatId, conversation: ConversationId) {
        let mut state = self.state.lock();
        state.typed += 1;
        for watcher in state.conversations.get(&conversation).into_iter().flat_map(|found| found.watchers.values()) {
            watcher.typing(conversation, seat);
        }
    }

    fn command(&self, _: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let mut state = self.state.lock();
        let result = state.take_busy().map(|()| state.seat_act(&input));
        let count = state.link_acts.len();
        drop(state);
        self.acts.send_replace(count);
        self.after_thaw(result)
    }

    fn snapshot(&self, _: TenantId, id: SeatId) -> BoxFuture<Result<SeatSnapshot, PortError>> {
        let state = self.state.lock();
        let at = Timestamp(state.clock);
        let snapshot = state.seats.get(&id).map(|seat| SeatSnapshot {
            presence: seat.presence,
            at,
            offers: seat
                .offers
                .iter()
                .map(|(offer, conversation)| OpenOffer {
                    offer: *offer,
                    contact: state.conversations[conversation].contact,
                    conversation: *conversation,
                    queue: QUEUE,
                    waiting_since: at,
                    deadline: at + Millis(20_000),
                })
                .collect(),
            claims: seat
                .claims
                .iter()
                .map(|(claim, (contact, conversation, wrap))| OpenClaim {
                    claim: *claim,
                    contact: *contact,
                    conversation: *conversation,
                    wrap_up_until: wrap.then_some(at),
                    parked: None,
                    role: None,
                    n: state.conversations[conversation].items.len() as u32,
                })
                .collect(),
        });
        Box::pin(async move { snapshot.ok_or(PortError::Unknown) })
    }

    fn watch(&self, _: TenantId, id: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch> {
        let mut state = self.state.lock();
        state.watches += 1;
        let key = state.watches;
        let before = state.seats.entry(id).or_default().sink.replace((key, sink));
        drop(state);
        if let Some((_, before)) = before {
            before.replaced();
        }
        let this = self.clone();
        Box::new(Registration(Box::new(move || {
            if let Some(seat) = this.state.lock().seats.get_mut(&id)
                && seat.sink.as_ref().is_some_and(|(other, _)| *other == key)
            {
                seat.sink = None;
            }
        })))
    }
}
