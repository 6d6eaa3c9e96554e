//! The distributor alone: policy, lanes, seats and tickets, without conversations, channels or a log.
//!
//! The twin's fast mode drives it in virtual time, and an embedder may in his own. It decides by the very rules that
//! [`crate::Tenant`] decides by (`policy/wait.rs`, the market): equal arrivals, seats and times give equal decisions, which
//! `sim/tests/floor/parity.rs` proves contact by contact. What it leaves to its driver are the acts (accepting, ending, hanging
//! up) and the calendar: it says when a wait changes by itself ([`Distributor::deadline`]), and the driver calls
//! [`Distributor::due`] then. It keeps no record of what is over and emits nothing.
//!
//! One act at a time: after each, look with [`Distributor::find_seat`] (a contact came, or its rules changed) or
//! [`Distributor::find_contact`] (a seat has free units) until nothing is found, before the next act. Ask
//! [`Distributor::holds_back`] before each offer, and work off [`Distributor::next_look`] after each act.
//! When a contact finds no seat, ask [`Distributor::skips_step`].

mod assignees;
mod callbacks;
pub(crate) mod direct;
pub(crate) mod outbound;
mod routing;

pub use direct::Direct;
pub use outbound::Dialling;

use crate::liveness::{self, Agents, Holds, Request};
use crate::policy::WholePolicy;
use crate::policy::capacity::{Capacity, Doing, Held};
use crate::policy::peak::{Peak, Queues};
use crate::policy::plan::{self, LenderPlan, Plan};
use crate::policy::wait::{self, Wait, WaitDue};
use crate::policy::{PeakAction, PeakOffer, PolicyFault};
use crate::routing::{Rounds, Watches, steps};
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use thiserror::Error;
use tidegate_matcher::market::{
    Choice, Exclusions, LaneId, Market, MarketLimits, Place, SeatSlot, Selected, Skill, TicketSlot, TicketSpec,
};
use tidegate_model::policy::{AI_SKILL, AgentProfile};
use tidegate_model::{ClassName, ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};

/// A kind of request: queue, class, weight and extra skills, with its lanes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Kind(u32);

/// Why a kind of request cannot be served.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum KindError {
    /// The policy has no such queue.
    #[error("the policy has no such queue")]
    UnknownQueue,
    /// The policy has no such class.
    #[error("the policy has no such class")]
    UnknownClass,
    /// The lanes do not fit the limits.
    #[error("no lane is free: raise the lane limit")]
    Lanes,
}

/// What has become of a waiting contact whose deadline came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Waits {
    /// It gave up by the policy (`TimedOut`); its ticket is gone.
    GaveUp,
    /// Another lane or another rule: look for a seat, and ask for its new deadline.
    Look,
    /// Nothing yet; ask for its new deadline.
    On,
}

/// A search that an act has made necessary for somebody else.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Look {
    /// A waiting contact's exclusions have changed: look for a seat, and ask for its new deadline.
    ForSeat(TicketSlot),
    /// This agent no longer holds capacity for an overdue contact: look for a contact.
    ForContact(SeatId),
    /// As `ForSeat`, for a contact that may skip its step now. If it has offers out, use [`Distributor::find_further_seat`].
    Again(TicketSlot),
}

#[derive(Clone, Debug)]
struct Lanes {
    queue: u16,
    class: u16,
    weight: u16,
    lanes: Vec<[u16; 2]>,
    /// The same request in its queue's overflow.
    overflow: Option<u32>,
    extra: Vec<(SkillName, Level)>,
    /// The same request in the queues that peak plans have diverted it to.
    diverted: Vec<Kind>,
}

#[derive(Clone, Copy, Debug)]
struct Standing {
    kind: u32,
    wait: Wait,
}

/// A signed-in agent, where the policy says more of capacity than units.
#[derive(Clone, Debug)]
struct Desk {
    skills: Vec<Skill>,
    units: u16,
    cost_ms: i64,
    contacts: Vec<ContactId>,
    /// Beside `contacts`.
    held: Vec<Held>,
    /// One bit a contact.
    parked: u64,
}

/// The automatic contact distributor of one tenant. See the module.
#[derive(Clone, Debug)]
pub struct Distributor {
    plan: Plan,
    market: Market,
    kinds: Vec<Lanes>,
    /// By ticket.
    standing: Vec<Standing>,
    /// Waiting and offered contacts by queue.
    queue_lengths: Vec<u32>,
    /// By seat; empty where units are all there is to capacity.
    desks: Vec<Option<Desk>>,
    /// By seat.
    seat_units: Vec<u16>,
    /// What they hand on does not come back to them.
    ai_agents: BTreeSet<SeatId>,
    exclusions: liveness::Exclusions,
    holds: Holds,
    looks: VecDeque<Look>,
    peak: Peak,
    watches: Watches,
    rounds: Rounds,
    /// The callback or campaign call that each seat is busy with.
    calls: BTreeMap<u32, ContactId>,
    /// Agents who are held for the ringing calls of a campaign.
    dialled_for: BTreeSet<SeatId>,
    /// Queues whose agents the driver models by itself.
    staffed_elsewhere: BTreeSet<u16>,
}

impl Agents for Distributor {
    fn market(&self) -> &Market {
        &self.market
    }

    fn capacity(&self) -> Option<&Capacity> {
        self.plan.capacity.as_ref()
    }

    fn units_of(&self, seat: SeatSlot) -> u16 {
        self.seat_units[seat.0 as usize]
    }

    fn claims_of(&self, seat: SeatSlot) -> Vec<Held> {
        match self.desks.get(seat.0 as usize).and_then(Option::as_ref) {
            Some(desk) => desk.held.clone(),
            None => alloc::vec![Held { queue: QueueName::NONE, units: self.market.seat_used_units(seat), doing: Doing::Served }],
        }
    }
}

impl Distributor {
    /// An empty distributor under this policy. Its peak plans are switched off, and measure expected waits from `now` on.
    ///
    /// # Errors
    /// The policy's first fault.
    pub fn with_policy(limits: MarketLimits, policy: WholePolicy, now: Timestamp) -> Result<Self, PolicyFault> {
        let plan = Plan::compile([0; 32], policy)?;
        let mut market = Market::new(limits);
        plan.set_rules(&mut market);
        let mut peak = Peak::default();
        peak.replace(plan.policy.peak_plans.clone(), &plan, now);
        let queue_lengths = alloc::vec![0; plan.queues.len()];
        let (kinds, standing, desks, seat_units, ai_agents, exclusions, holds, looks, watches, rounds) = Default::default();
        Ok(Self {
            plan,
            market,
            kinds,
            standing,
            queue_lengths,
            desks,
            seat_units,
            ai_agents,
            exclusions,
            holds,
            looks,
            peak,
            watches,
            rounds,
            calls: BTreeMap::new(),
            dialled_for: BTreeSet::new(),
            staffed_elsewhere: BTreeSet::new(),
        })
    }

    /// Switches a peak plan on for this long, or off for zero. An unknown name changes nothing.
    pub fn switch_peak_plan(&mut self, name: &str, lasts: Millis, now: Timestamp) {
        if let Some(plan) = self.peak.find(tidegate_model::name::symbol(name)) {
            self.peak.switch(plan, lasts, now);
        }
    }

    /// Lets peak plans divert to a queue whose agents do not sign in here, such as a pool of AI agents that the driver models.
    pub fn set_staffed_elsewhere(&mut self, queue: QueueName) {
        self.staffed_elsewhere.extend(self.plan.queue(queue));
    }

    fn with_queues<T>(&self, kind: Kind, decide: impl FnOnce(&Queues<'_>) -> T) -> T {
        let own = &self.kinds[kind.0 as usize];
        let request = Request { class: own.class, weight: own.weight, skills: &own.extra };
        let least_wait = |queue| {
            if self.staffed_elsewhere.contains(&queue) {
                Some(Millis(0))
            } else {
                liveness::least_wait(self, &self.plan, queue, request)
            }
        };
        decide(&Queues { plan: &self.plan, lengths: &self.queue_lengths, least_wait: &least_wait })
    }

    /// The kind to [`enqueue`](Self::enqueue) a new contact as, if a peak plan diverts it. Transfers are not diverted.
    pub fn divert(&mut self, kind: Kind, now: Timestamp) -> Option<(Kind, PeakAction)> {
        let queue = self.entered(kind, now)?;
        let own = &self.kinds[kind.0 as usize];
        let needs_skills = own.extra.iter().any(|(skill, _)| !skill.is_none());
        let (to, action) = self.with_queues(kind, |queues| self.peak.divert(queues, (queue, own.class), needs_skills, now))?;
        if let Some(known) = own.diverted.iter().find(|other| self.kinds[other.0 as usize].queue == to) {
            return Some((*known, action));
        }
        let (class, weight, extra) = (own.class, own.weight, own.extra.clone());
        let new = self.kind_of(to, class, weight, &extra).ok()?;
        self.kinds[kind.0 as usize].diverted.push(new);
        Some((new, action))
    }

    /// What peak plans offer a contact of this kind. Ask just before it is enqueued.
    #[inline]
    pub fn peak_offer(&self, kind: Kind, now: Timestamp) -> Option<PeakOffer> {
        if self.peak.is_empty() {
            return None;
        }
        let queue = self.entered(kind, now)?;
        self.with_queues(kind, |queues| self.peak.offer(queues, queue, now))
    }

    /// The queue that a request enters now: its own, or an overflow.
    #[inline(always)]
    fn entered(&self, kind: Kind, now: Timestamp) -> Option<u16> {
        self.plan.door(self.kinds[kind.0 as usize].queue, now, |q| self.queue_lengths[usize::from(q)]).ok()
    }

    /// Counts an offer towards the pace of its queue.
    #[inline]
    fn count_offer(&mut self, ticket: TicketSlot, now: Timestamp) {
        if !self.peak.is_empty() && !self.market.ticket_is_held(ticket) {
            let queue = self.kinds[self.standing[ticket.0 as usize].kind as usize].queue;
            self.peak.offered(self.plan.queues[usize::from(queue)].name, now);
        }
    }

    /// Makes a kind of request known; the class is the policy's default for [`ClassName::NONE`]. Call it before contacts come:
    /// O(classes of seats) each.
    ///
    /// # Errors
    /// [`KindError`].
    pub fn kind(
        &mut self,
        queue: QueueName,
        class: ClassName,
        weight: u16,
        extra: &[(SkillName, Level)],
    ) -> Result<Kind, KindError> {
        let queue = self.plan.queue(queue).ok_or(KindError::UnknownQueue)?;
        let class =
            if class.is_none() { self.plan.default_class } else { self.plan.class(class).ok_or(KindError::UnknownClass)? };
        self.kind_of(queue, class, weight, extra)
    }

    fn kind_of(&mut self, queue: u16, class: u16, weight: u16, extra: &[(SkillName, Level)]) -> Result<Kind, KindError> {
        // Overflow has no circle.
        let overflow = match self.plan.queues[usize::from(queue)].overflow {
            Some(next) => Some(self.kind_of(next, class, weight, extra)?.0),
            None => None,
        };
        let specs = wait::lane_specs(&self.plan.queues[usize::from(queue)], self.plan.classes[usize::from(class)], weight, extra);
        let mut lanes = Vec::with_capacity(specs.len());
        for [normal, overdue] in specs {
            let mut pinned = |spec| {
                let lane = self.market.lane(spec)?;
                self.market.lane_pin(lane);
                Some(lane.0)
            };
            lanes.push([pinned(&normal).ok_or(KindError::Lanes)?, pinned(&overdue).ok_or(KindError::Lanes)?]);
        }
        self.kinds.push(Lanes { queue, class, weight, lanes, overflow, extra: extra.to_vec(), diverted: Vec::new() });
        Ok(Kind((self.kinds.len() - 1) as u32))
    }

    /// An agent signs in, paused.
    ///
    /// # Panics
    /// If a limit of seats or supply classes is reached: make the limits fit the roster.
    pub fn sign_in(&mut self, seat: SeatId, profile: &AgentProfile) -> SeatSlot {
        let mut skills: Vec<Skill> = plan::skills(&profile.skills);
        skills.extend(self.plan.policy.agent_levels.marks(crate::policy::levels::LevelledAgent { seat: seat.0, removals: 0 }));
        let slot = self.market.seat_insert(seat, &skills, profile.units, profile.cost_ms);
        let at = slot.0 as usize;
        self.seat_units.resize(self.seat_units.len().max(at + 1), 0);
        self.seat_units[at] = profile.units;
        if profile.skills.iter().any(|known| known.skill == AI_SKILL) {
            self.ai_agents.insert(seat);
        }
        if self.parks() {
            self.desks.resize_with(self.desks.len().max(at + 1), || None);
            let (contacts, held) = (Vec::new(), Vec::new());
            self.desks[at] = Some(Desk { skills, units: profile.units, cost_ms: profile.cost_ms, contacts, held, parked: 0 });
        }
        if self.dialled_for.contains(&seat) {
            self.resize(slot);
        }
        slot
    }

    /// Whether the policy parks contacts: then [`Self::parked`] says which, after every act that names a seat.
    #[inline]
    pub fn parks(&self) -> bool {
        self.plan.capacity.is_some()
    }

    /// Contacts of the seat that are parked now.
    pub fn parked(&self, seat: SeatSlot) -> impl Iterator<Item = ContactId> {
        let desk = self.desks.get(seat.0 as usize).and_then(Option::as_ref);
        desk.into_iter().flat_map(|desk| {
            let parked = |(i, _): &(usize, &ContactId)| desk.parked >> i & 1 == 1;
            desk.contacts.iter().enumerate().filter(parked).map(|(_, contact)| *contact)
        })
    }

    /// The seat has looked for contacts: what it had parked goes on if there is room.
    pub fn resume(&mut self, seat: SeatSlot) {
        if let (Some(capacity), Some(desk)) = (&self.plan.capacity, self.desks.get_mut(seat.0 as usize).and_then(Option::as_mut)) {
            desk.parked = capacity.stand(desk.units, &desk.held).parked;
        }
    }

    /// What a seat holds has changed: the market is told what it has room for.
    fn holds(&mut self, seat: SeatSlot, change: impl FnOnce(&mut Desk), now: Timestamp) {
        let Some(capacity) = &self.plan.capacity else { return };
        let Some(desk) = self.desks.get_mut(seat.0 as usize).and_then(Option::as_mut) else { return };
        change(desk);
        let (free, marks) = capacity.room(desk.units, &desk.held);
        let profile: Vec<Skill> = desk.skills.iter().copied().chain(marks).collect();
        let units = self.market.seat_used_units(seat) + if self.calls.contains_key(&seat.0) { 0 } else { free };
        self.market.seat_update(seat, &profile, units, desk.cost_ms, now);
        self.settle_hold(seat);
    }

    /// Whether the agent of a choice must hold its free capacity for an overdue contact instead. If so, search again.
    #[inline]
    pub fn holds_back(&mut self, choice: &Choice, now: Timestamp) -> bool {
        self.market.has_overdue_large() && self.begin_hold(choice, now)
    }

    fn begin_hold(&mut self, choice: &Choice, now: Timestamp) -> bool {
        let Some(ticket) = self.holds.overtaken(self, choice, now) else { return false };
        self.holds.begin(choice.seat, ticket, now);
        self.settle_hold(choice.seat);
        true
    }

    /// Hides the free units of a seat that holds capacity, and shows them again when its hold is over.
    #[inline]
    fn settle_hold(&mut self, seat: SeatSlot) {
        if self.calls.contains_key(&seat.0) {
            self.resize(seat);
        }
        if !self.holds.is_holding(seat) {
            return;
        }
        if self.holds.is_over(self, seat) {
            self.end_hold(seat);
        } else {
            self.market.seat_resize(seat, self.market.seat_used_units(seat));
        }
    }

    fn end_hold(&mut self, seat: SeatSlot) {
        self.holds.end(seat);
        self.resize(seat);
        self.looks.extend(self.market.seat_id(seat).map(Look::ForContact));
    }

    /// Shows the market a seat's free units, or hides them during a hold or a call.
    fn resize(&mut self, seat: SeatSlot) {
        let (used, all) = (self.market.seat_used_units(seat), self.units_of(seat));
        let units = match self.capacity() {
            _ if self.holds.is_holding(seat) || self.calls.contains_key(&seat.0) => used,
            _ if self.market.seat_id(seat).is_some_and(|agent| self.dialled_for.contains(&agent)) => used,
            Some(capacity) => used + capacity.room(all, &self.claims_of(seat)).0,
            None => all,
        };
        self.market.seat_resize(seat, units);
    }

    /// The ticket was offered, or moved to another lane.
    #[inline]
    fn recheck_holds(&mut self, ticket: TicketSlot) {
        self.holds.holders(ticket).into_iter().for_each(|seat| self.settle_hold(seat));
    }

    /// Lifts the exclusions of a waiting ticket that are over.
    #[inline]
    fn review(&mut self, ticket: TicketSlot, now: Timestamp) -> bool {
        if self.exclusions.deadline(ticket) == Timestamp::NEVER {
            return false;
        }
        let (alternative, _) = liveness::Exclusions::alternative(self, ticket);
        self.exclusions.review(&mut self.market, ticket, alternative, true, now)
    }

    /// The next search that the acts so far have left to do.
    #[inline]
    pub fn next_look(&mut self, now: Timestamp) -> Option<Look> {
        if self.looks.is_empty() { None } else { self.pop_look(now) }
    }

    fn pop_look(&mut self, now: Timestamp) -> Option<Look> {
        loop {
            let look = self.looks.pop_front()?;
            if matches!(look, Look::Again(ticket) if self.market.ticket_contact(ticket).is_none()) {
                continue;
            }
            let Look::ForSeat(ticket) = look else { return Some(look) };
            if self.market.ticket_contact(ticket).is_some() && !self.market.ticket_is_held(ticket) && self.review(ticket, now) {
                return Some(look);
            }
        }
    }

    /// A contact of the seat is now `doing` this.
    fn turns(&mut self, seat: SeatSlot, contact: ContactId, doing: Doing, now: Timestamp) {
        let turn = |desk: &mut Desk| {
            let place = desk.contacts.iter().position(|held| *held == contact);
            place.into_iter().for_each(|at| desk.held[at].doing = doing);
        };
        self.holds(seat, turn, now);
    }

    fn begins(&mut self, choice: &Choice, doing: Doing, units: u16, now: Timestamp) {
        let queue = self.plan.queues[usize::from(self.kinds[self.standing[choice.ticket.0 as usize].kind as usize].queue)].name;
        let begin = |desk: &mut Desk| {
            desk.contacts.push(choice.contact);
            desk.held.push(Held { queue, units, doing });
        };
        self.holds(choice.seat, begin, now);
        self.resume(choice.seat);
    }

    fn lets_go(&mut self, seat: SeatSlot, contact: ContactId, now: Timestamp) {
        let end = |desk: &mut Desk| {
            if let Some(at) = desk.contacts.iter().position(|held| *held == contact) {
                desk.contacts.remove(at);
                desk.held.remove(at);
                // The bits behind it move up.
                let below = (1 << at) - 1;
                desk.parked = desk.parked & below | desk.parked >> 1 & !below;
            }
        };
        self.holds(seat, end, now);
    }

    /// An agent with no unit in use signs out.
    ///
    /// # Panics
    /// If units are in use.
    pub fn sign_out(&mut self, seat: SeatSlot) {
        self.pause(seat);
        self.market.seat_remove(seat);
        if let Some(desk) = self.desks.get_mut(seat.0 as usize) {
            *desk = None;
        }
    }

    /// The agent may be offered contacts; look for one.
    pub fn ready(&mut self, seat: SeatSlot, now: Timestamp) {
        self.market.seat_open(seat, now);
    }

    /// The agent may not be offered contacts; those he has, he keeps.
    pub fn pause(&mut self, seat: SeatSlot) {
        self.market.seat_shut(seat);
        self.settle_hold(seat);
        for ticket in self.exclusions.let_down_by(self, seat) {
            if !self.looks.contains(&Look::ForSeat(ticket)) {
                self.looks.push_back(Look::ForSeat(ticket));
            }
        }
        for ticket in self.watches.let_down_by(self, seat) {
            self.watches.forget(ticket);
            self.looks.push_back(Look::Again(ticket));
        }
    }

    /// A contact asks for an agent at `now`, with the seniority of `arrived`; `None` when its queue (and its overflow) is full or
    /// closed. `excluded` is a seat that has just handed it on. Look for a seat next.
    ///
    /// # Panics
    /// If the limit of tickets is reached, or the contact waits already.
    #[inline(always)]
    pub fn enqueue(
        &mut self,
        kind: Kind,
        contact: ContactId,
        arrived: Timestamp,
        excluded: Option<SeatId>,
        now: Timestamp,
    ) -> Option<TicketSlot> {
        self.enqueue_preferring(kind, contact, arrived, excluded, &[], now)
    }

    /// As [`Self::enqueue`], for a contact with preferred agents and their scores.
    #[inline(always)]
    pub fn enqueue_preferring(
        &mut self,
        kind: Kind,
        contact: ContactId,
        arrived: Timestamp,
        excluded: Option<SeatId>,
        preferred: &[(SeatId, u8)],
        now: Timestamp,
    ) -> Option<TicketSlot> {
        let (standing, lane, head_start) = self.admit(kind, arrived, preferred, now)?;
        let ticket = self.market.ticket_insert(TicketSpec {
            contact,
            lane,
            arrived,
            head_start,
            excluded: Exclusions::NONE,
            reserved: None,
        });
        self.set_standing(ticket, standing);
        if !preferred.is_empty() {
            steps::prefer(&mut self.market, ticket, preferred);
        }
        self.settle_audience(ticket);
        if let Some(seat) = excluded {
            if self.ai_agents.contains(&seat) {
                self.market.ticket_exclude(ticket, seat);
            } else {
                self.exclusions.add(&mut self.market, ticket, seat, false, now, self.plan.policy.exclude_for);
                self.review(ticket, now);
            }
        }
        Some(ticket)
    }

    /// Counts a new contact in the queue that it enters, and gives its wait, lane and head start.
    #[inline(always)]
    fn admit(
        &mut self,
        kind: Kind,
        arrived: Timestamp,
        preferred: &[(SeatId, u8)],
        now: Timestamp,
    ) -> Option<(Standing, LaneId, Millis)> {
        let entered = self.entered(kind, now)?;
        let mut kind = kind.0;
        while self.kinds[kind as usize].queue != entered {
            kind = self.kinds[kind as usize].overflow?;
        }
        let lanes = &self.kinds[kind as usize];
        let queue = &self.plan.queues[usize::from(lanes.queue)];
        self.peak.enters(queue.name, self.queue_lengths[usize::from(lanes.queue)], now);
        self.queue_lengths[usize::from(lanes.queue)] += 1;
        let step = self.step_from(kind, 0, preferred, now);
        let wait = Wait {
            requested_at: arrived,
            step_entered_at: now,
            reserved_until: Timestamp::NEVER,
            step,
            overdue: false,
            last_call: Timestamp::NEVER,
            is_called_back: false,
            is_woken: false,
            times_out_at: None,
        };
        let lane = LaneId(lanes.lanes[usize::from(step)][0]);
        Some((Standing { kind, wait }, lane, self.plan.classes[usize::from(lanes.class)].head_start))
    }

    #[inline(always)]
    fn set_standing(&mut self, ticket: TicketSlot, standing: Standing) {
        match self.standing.get_mut(ticket.0 as usize) {
            Some(place) => *place = standing,
            None => self.standing.push(standing),
        }
    }

    /// The ticket no longer counts towards the length of its queue.
    #[inline(always)]
    fn count_out(&mut self, ticket: TicketSlot) {
        let kind = self.standing[ticket.0 as usize].kind;
        self.queue_lengths[usize::from(self.kinds[kind as usize].queue)] -= 1;
    }

    /// The customer is called back instead of waiting in line: no patience of the policy ends it, and it takes the whole agent.
    /// Ask for its new deadline.
    pub fn call_back(&mut self, ticket: TicketSlot) {
        self.standing[ticket.0 as usize].wait.is_called_back = true;
    }

    /// When something of this wait changes by itself; [`Timestamp::NEVER`] for never.
    #[inline(always)]
    pub fn deadline(&self, ticket: TicketSlot) -> Timestamp {
        let standing = &self.standing[ticket.0 as usize];
        let queue = &self.plan.queues[usize::from(self.kinds[standing.kind as usize].queue)];
        wait::deadline(queue, &standing.wait).min(self.exclusions.deadline(ticket))
    }

    /// The deadline of a contact that waits (not of one that is offered) has come.
    pub fn due(&mut self, ticket: TicketSlot, now: Timestamp) -> Waits {
        let mut standing = self.standing[ticket.0 as usize];
        let lanes = &self.kinds[standing.kind as usize];
        let queue = &self.plan.queues[usize::from(lanes.queue)];
        match wait::due(queue, &standing.wait, now) {
            WaitDue::GiveUp => {
                self.leave(ticket);
                return Waits::GaveUp;
            }
            WaitDue::Nothing => return if self.review(ticket, now) { Waits::Look } else { Waits::On },
            WaitDue::FreeReservation => standing.wait.reserved_until = Timestamp::NEVER,
            WaitDue::Overdue => standing.wait.overdue = true,
            WaitDue::NextStep(step) => {
                standing.wait.step = self.step_from(standing.kind, step, &self.market.ticket_audience(ticket).preferred, now);
                standing.wait.step_entered_at = now;
            }
        }
        self.move_ticket(ticket, standing, now);
        Waits::Look
    }

    /// Moves a ticket to the lane of its new step or tier.
    fn move_ticket(&mut self, ticket: TicketSlot, standing: Standing, now: Timestamp) {
        let lane = self.kinds[standing.kind as usize].lanes[usize::from(standing.wait.step)][usize::from(standing.wait.overdue)];
        self.standing[ticket.0 as usize] = standing;
        let reserved = if standing.wait.reserved_until == Timestamp::NEVER { None } else { self.market.ticket_reserved(ticket) };
        self.market.ticket_move(ticket, LaneId(lane), reserved);
        self.settle_audience(ticket);
        self.review(ticket, now);
        self.recheck_holds(ticket);
    }

    /// Whether a queue can lend its agents now.
    fn spares(&self, lender: &LenderPlan, now: Timestamp) -> bool {
        let lent = self.kinds.iter().filter(|kind| kind.queue == lender.queue);
        wait::oldest_wait(&self.market, lent.flat_map(|kind| &kind.lanes), now) < lender.waits_under
    }

    /// The seat for a waiting contact. Borrow the choice where it stands: it is long, and whoever copies it waits for its last word.
    #[inline]
    pub fn find_seat(&self, ticket: TicketSlot, now: Timestamp) -> Selected {
        self.market.select_agent(ticket, now)
    }

    /// The contact for a seat; none for one that is shut or full.
    #[inline]
    pub fn find_contact(&self, seat: SeatSlot, now: Timestamp) -> Selected {
        self.market.select_contact(seat, now)
    }

    /// The offer of a choice goes out: the contact stands in no lane, the seat's units are taken.
    pub fn offer(&mut self, choice: &Choice, now: Timestamp) {
        self.count_offer(choice.ticket, now);
        let units = self.units(choice.ticket);
        self.market.ticket_hold(choice.ticket);
        self.join_round(choice, now);
        self.market.seat_take(choice.seat, units, now);
        self.begins(choice, Doing::Offered, units, now);
        self.begin_call(choice);
        self.recheck_holds(choice.ticket);
    }

    /// The offer is accepted: the ticket is gone. The seat's units come back with [`Distributor::release`]. Where the policy
    /// parks contacts, look for one for the seat: what is served may give way where an offer did not.
    pub fn accept(&mut self, ticket: TicketSlot, seat: SeatSlot, now: Timestamp) {
        if let (true, Some(contact)) = (self.parks(), self.market.ticket_contact(ticket)) {
            self.turns(seat, contact, Doing::Served, now);
        }
        self.leave(ticket);
    }

    /// A segment has ended: its wrap-up gives way to nobody. Needed only for callbacks, and where the policy parks contacts.
    pub fn wrap_up(&mut self, seat: SeatSlot, contact: ContactId, now: Timestamp) {
        if self.end_call(seat, contact) {
            self.looks.extend(self.market.seat_id(seat).map(Look::ForContact));
        }
        self.turns(seat, contact, Doing::WrapUp, now);
        self.resume(seat);
    }

    /// An offer that is accepted at once.
    #[inline]
    pub fn assign(&mut self, choice: &Choice, now: Timestamp) {
        self.count_offer(choice.ticket, now);
        let units = self.units(choice.ticket);
        if self.parks() {
            self.market.seat_take(choice.seat, units, now);
            self.begins(choice, Doing::Served, units, now);
            self.begin_call(choice);
            return self.leave(choice.ticket);
        }
        self.leave(choice.ticket);
        self.market.seat_take(choice.seat, units, now);
        self.begin_call(choice);
    }

    /// The customer left while an offer was out: the seat keeps its place among the idle. Look for a contact for it next.
    pub fn rescind(&mut self, ticket: TicketSlot, seat: SeatSlot, now: Timestamp) {
        let (units, contact) = (self.units(ticket), self.market.ticket_contact(ticket));
        self.leave(ticket);
        self.market.seat_give(seat, units, Place::Kept);
        if let Some(contact) = contact {
            self.end_call(seat, contact);
            self.lets_go(seat, contact, now);
        }
        self.settle_hold(seat);
    }

    /// A waiting contact leaves.
    pub fn leave(&mut self, ticket: TicketSlot) {
        self.count_out(ticket);
        self.market.ticket_remove(ticket);
        self.exclusions.forget(ticket);
        if self.plan.has_routing {
            self.watches.forget(ticket);
            self.rounds.forget(ticket);
        }
        self.holds.holders(ticket).into_iter().for_each(|seat| self.end_hold(seat));
    }

    /// A claim and its wrap-up are over: its units are free. Look for a contact for the seat next, then [`Self::resume`].
    #[inline]
    pub fn release(&mut self, seat: SeatSlot, contact: ContactId, units: u16, now: Timestamp) {
        self.market.seat_give(seat, units, Place::Tail(now));
        self.end_call(seat, contact);
        if self.parks() {
            self.lets_go(seat, contact, now);
        }
        self.settle_hold(seat);
    }

    /// Units that contacts of this kind take of a seat.
    pub fn weight(&self, kind: Kind) -> u16 {
        self.kinds[kind.0 as usize].weight
    }

    /// Contacts that wait and have no offer.
    pub fn waiting(&self) -> u32 {
        self.market.waiting()
    }

    /// Units of the seat in use.
    pub fn used_units(&self, seat: SeatSlot) -> u16 {
        self.market.seat_used_units(seat)
    }

    fn units(&self, ticket: TicketSlot) -> u16 {
        self.kinds[self.standing[ticket.0 as usize].kind as usize].weight
    }
}
