//! Routing inside your own program: [`Router`] takes agents and contacts under your ids, and returns [`Event`]s.
//!
//! It drives a [`Tenant`], so it decides as a node does. It has no thread, clock or storage: you pass the time to
//! [`Router::advance_to`], and equal calls give equal events.

mod types;

pub use tidegate_model::limits::Limits;
pub use tidegate_model::output::{Presence, Refusal, Rescind};
pub use tidegate_model::record::Exit;
pub use types::{Agent, Contact, Error, Event};

use crate::tenant::AccessChange;
use crate::{Guard, SEM_VERSION, Tenant, payload, policy};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;
use tidegate_model::input::{Admin, FirstOwner, Inbound, InboundAct, Input, SeatAct, SeatInput, TransferTo};
use tidegate_model::name::symbol;
use tidegate_model::output::{Outcome, Output, SeatNotice};
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{
    AccountId, ClaimId, CommandId, ContactId, ConversationId, CustomerId, EventId, OfferId, QueueName, ReasonName, SeatId, Seq,
    TenantId, Timestamp,
};

const ACCOUNT: AccountId = AccountId(1);
/// The clock stops in the year 9999, so that every deadline can still be computed.
const TIME_MAX_MS: u128 = 253_370_764_800_000;

/// A contact router in memory. Call [`Self::next_event`] until it returns `None` after your other calls.
///
/// ```
/// use tidegate_core::embed::{Agent, Contact, Event, Router};
///
/// let policy = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]";
/// let mut router = Router::new(policy)?;
/// router.sign_in(Agent::new(7))?;
/// router.submit(Contact::new(4711))?;
/// while let Some(event) = router.next_event() {
///     if let Event::Offered { agent, contact, .. } = event {
///         router.accept(agent, contact)?;
///     }
/// }
/// router.complete(7, 4711)?;
/// # Ok::<(), tidegate_core::embed::Error>(())
/// ```
#[derive(Debug)]
pub struct Router {
    tenant: Tenant,
    events: VecDeque<Event>,
    /// The contact of each open offer, which the tenant does not repeat when it withdraws one.
    offers: BTreeMap<OfferId, u128>,
}

impl Router {
    /// A router at time zero, from the TOML text of a policy, for up to 1,024 agents and 8,192 waiting contacts.
    /// It holds 16,384 contacts in all, counting those that ended in the last ten minutes.
    pub fn new(policy: &str) -> Result<Self, Error> {
        Self::with_limits(policy, Limits::SMALL)
    }

    /// As [`Self::new`], with other limits such as [`Limits::LARGE`].
    pub fn with_limits(policy: &str, limits: Limits) -> Result<Self, Error> {
        limits.check().map_err(Error::Limits)?;
        let mut router = Self::around(Tenant::new(TenantId(1), limits, Guard::none()))?;
        router.set_policy(policy)?;
        let profile = payload::account(&AccountProfile::new("embedded", Delivery::View));
        router.apply(Input::Admin(Admin::Account { account: ACCOUNT, profile: &profile }))?;
        Ok(router)
    }

    /// Continues from a [`Self::snapshot`] of this or an earlier release. Each open offer is reported again.
    pub fn restore(snapshot: &[u8]) -> Result<Self, Error> {
        Self::around(Tenant::restore(snapshot, Guard::none())?)
    }

    /// The whole state, except for unread events.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.tenant.snapshot(&mut bytes);
        bytes
    }

    /// Replaces the policy. Waiting contacts keep their place.
    pub fn set_policy(&mut self, text: &str) -> Result<(), Error> {
        let plan = policy::WholePolicy::parse("policy", text)?.encode(self.tenant.version());
        // The hash only labels decisions here, so it need not be cryptographic.
        let mut hash = [0; 32];
        hash[..8].copy_from_slice(&symbol(text).to_le_bytes());
        self.apply(Input::Admin(Admin::Policy { hash, plan: &plan }))
    }

    /// Adds or updates an agent, and makes them ready.
    pub fn sign_in(&mut self, agent: Agent) -> Result<(), Error> {
        let id = agent.id;
        self.set_agent(agent)?;
        self.command(id, SeatAct::SignIn)?;
        self.ready(id)
    }

    /// Adds an agent, or replaces their skills and capacity. Their presence stays as it is.
    pub fn set_agent(&mut self, agent: Agent) -> Result<(), Error> {
        match self.apply(Input::Admin(Admin::Agent { seat: SeatId(agent.id), profile: &payload::agent(&agent.profile) })) {
            Err(Error::Refused(Refusal::Malformed)) => {
                Err(Error::Invalid("an agent has an id above 0, a capacity of 1 to 64, and at most 64 skills of level 1 to 10"))
            }
            result => result,
        }
    }

    /// Offers the agent no more contacts. They keep those that they have.
    pub fn pause(&mut self, agent: u64) -> Result<(), Error> {
        self.command(agent, SeatAct::Pause { reason: ReasonName::NONE })
    }

    /// Offers the agent contacts again, after a pause or a missed offer.
    pub fn ready(&mut self, agent: u64) -> Result<(), Error> {
        self.command(agent, SeatAct::Ready)
    }

    /// Returns the agent's offers and contacts to their places in the queue.
    pub fn sign_out(&mut self, agent: u64) -> Result<(), Error> {
        self.command(agent, SeatAct::SignOut)
    }

    /// Signs the agent out, and frees their place under the limit of agents.
    pub fn remove_agent(&mut self, agent: u64) -> Result<(), Error> {
        let seat = SeatId(agent);
        let removals = self.tenant.seat_access(seat).removals;
        [AccessChange::Disable, AccessChange::Remove]
            .into_iter()
            .try_for_each(|change| self.apply(Input::Admin(Admin::Agent { seat, profile: &change.payload(removals) })))
    }

    /// Queues a contact.
    pub fn submit(&mut self, contact: Contact) -> Result<(), Error> {
        self.inbound(contact.id, contact.customer, InboundAct::Begin { with: FirstOwner::Queue, request: contact.request()? })
    }

    /// Replaces the queue, class and skills of a contact that no agent has accepted. It keeps the time that it has waited.
    pub fn update(&mut self, changed: Contact) -> Result<(), Error> {
        let request = changed.request()?;
        let (queue, class, skills) = (Some(request.queue), Some(request.class), Some(request.skills));
        self.task(changed.id, |contact| TaskAction::Update { contact, queue, class, skills })
    }

    /// Ends a contact that no agent has accepted. It does not count as abandoned.
    pub fn cancel(&mut self, contact: u128) -> Result<(), Error> {
        self.task(contact, |contact| TaskAction::Cancel { contact, reason: ReasonName::NONE })
    }

    /// Ends a contact because its customer left.
    pub fn abandon(&mut self, contact: u128) -> Result<(), Error> {
        self.inbound(contact, CustomerId::NONE, InboundAct::Leave)
    }

    /// Accepts an offer.
    pub fn accept(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
        self.command(agent, SeatAct::Accept { offer: self.offer(agent, contact)? })
    }

    /// Declines an offer. The contact keeps its place.
    pub fn decline(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
        self.command(agent, SeatAct::Decline { offer: self.offer(agent, contact)?, reason: ReasonName::NONE })
    }

    /// Moves a contact that the agent serves to a queue.
    pub fn transfer(&mut self, agent: u64, contact: u128, queue: &str) -> Result<(), Error> {
        let to = TransferTo::Queue(QueueName::of(queue));
        self.command(agent, SeatAct::Transfer { claim: self.claim(agent, contact, false)?, to })
    }

    /// Ends a contact as served. The agent is free after the queue's `wrap_up`.
    pub fn complete(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
        self.command(agent, SeatAct::End { claim: self.claim(agent, contact, false)? })
    }

    /// Ends a wrap-up early.
    pub fn end_wrap_up(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
        self.command(agent, SeatAct::WrapUp { claim: self.claim(agent, contact, true)?, code: ReasonName::NONE })
    }

    /// The oldest unread event.
    pub fn next_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// The router's clock, in whole milliseconds. Opening hours read it as the time since the Unix epoch.
    pub fn now(&self) -> Duration {
        Duration::from_millis(self.tenant.now().0)
    }

    /// When [`Self::advance_to`] should be called next, at the latest.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.tenant.next_deadline().map(|at| Duration::from_millis(at.0))
    }

    /// Sets the clock, and fires every timer on the way at its own time. The clock never goes back.
    pub fn advance_to(&mut self, now: Duration) {
        self.run(Timestamp(now.as_millis().min(TIME_MAX_MS) as u64), Input::Tick);
    }

    /// The state machine, for queries such as [`Tenant::queues`] and [`Tenant::ledger`].
    pub fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn around(tenant: Tenant) -> Result<Self, Error> {
        let mut router = Self { tenant, events: VecDeque::new(), offers: BTreeMap::new() };
        for seat in router.tenant.seats().into_iter().map(|view| view.seat) {
            for open in router.tenant.seat_snapshot(seat).into_iter().flat_map(|seat| seat.offers) {
                let event = router.offered(seat.0, open.offer, open.conversation.0, open.deadline);
                router.events.push_back(event);
            }
        }
        if router.tenant.version() < SEM_VERSION {
            router.apply(Input::Admin(Admin::Version(SEM_VERSION)))?;
        }
        Ok(router)
    }

    fn offer(&self, agent: u64, contact: u128) -> Result<OfferId, Error> {
        let seat = self.tenant.seat_snapshot(SeatId(agent)).ok_or(Error::Refused(Refusal::UnknownSeat))?;
        let open = seat.offers.iter().find(|open| open.conversation.0 == contact);
        open.map(|open| open.offer).ok_or(Error::Refused(Refusal::OfferGone))
    }

    /// An agent can serve a contact while wrapping up an earlier one with the same id.
    fn claim(&self, agent: u64, contact: u128, in_wrap_up: bool) -> Result<ClaimId, Error> {
        let seat = self.tenant.seat_snapshot(SeatId(agent)).ok_or(Error::Refused(Refusal::UnknownSeat))?;
        let open = seat.claims.iter().find(|open| open.conversation.0 == contact && open.wrap_up_until.is_some() == in_wrap_up);
        open.map(|open| open.claim).ok_or(Error::Refused(Refusal::ClaimGone))
    }

    fn command(&mut self, agent: u64, act: SeatAct<'_>) -> Result<(), Error> {
        self.apply(Input::Seat(SeatInput { seat: SeatId(agent), command: CommandId::NONE, act }))
    }

    fn task(&mut self, id: u128, action: impl FnOnce(ContactId) -> TaskAction<'static>) -> Result<(), Error> {
        let open = self.tenant.conversation(ConversationId(id)).and_then(|view| view.contact);
        let contact = open.ok_or(Error::Refused(Refusal::NotOpen))?.contact;
        self.inbound(id, CustomerId::NONE, InboundAct::Task(Task::new(action(contact), 0)))
    }

    fn inbound(&mut self, contact: u128, customer: CustomerId, act: InboundAct<'_>) -> Result<(), Error> {
        let conversation = ConversationId(contact);
        self.apply(Input::Inbound(Inbound { account: ACCOUNT, conversation, event: EventId::NONE, customer, known_n: 0, act }))
    }

    fn apply(&mut self, input: Input<'_>) -> Result<(), Error> {
        self.run(self.tenant.now(), input).map_or(Ok(()), |refusal| Err(Error::Refused(refusal)))
    }

    /// Handles an input and all that follows from it. One call of the tenant does a bounded amount of work; ticks do the rest.
    fn run(&mut self, now: Timestamp, mut input: Input<'_>) -> Option<Refusal> {
        let mut refused = None;
        loop {
            self.tenant.handle(now, Seq(self.tenant.seq.0 + 1), input);
            while let Some(output) = self.tenant.poll_output() {
                if let Output::Reply { outcome: Outcome::Refused(refusal), .. } = output {
                    refused = Some(refusal);
                } else if let Some(event) = self.translate(output) {
                    self.events.push_back(event);
                }
            }
            if self.tenant.next_deadline().is_none_or(|at| at > self.tenant.now()) {
                return refused;
            }
            input = Input::Tick;
        }
    }

    fn translate(&mut self, output: Output) -> Option<Event> {
        Some(match output {
            Output::Seat { seat: SeatId(agent), notice } => match notice {
                SeatNotice::Presence { presence } => Event::Presence { agent, presence },
                SeatNotice::Offered { offer, conversation, deadline, .. } => self.offered(agent, offer, conversation.0, deadline),
                SeatNotice::Rescinded { offer, why } => {
                    Event::Withdrawn { agent, contact: self.offers.remove(&offer)?, reason: why }
                }
                SeatNotice::Assigned { claim, conversation, .. } => {
                    self.offers.remove(&OfferId(claim.0));
                    Event::Assigned { agent, contact: conversation.0 }
                }
                _ => return None,
            },
            Output::Contact(record) => {
                let waited = record.assigned_at.unwrap_or(record.ended_at).since(record.began_at);
                Event::Ended { contact: record.conversation.0, exit: record.exit, waited: Duration::from_millis(waited.0) }
            }
            _ => return None,
        })
    }

    fn offered(&mut self, agent: u64, offer: OfferId, contact: u128, deadline: Timestamp) -> Event {
        self.offers.insert(offer, contact);
        Event::Offered { agent, contact, expires: Duration::from_millis(deadline.0) }
    }
}
