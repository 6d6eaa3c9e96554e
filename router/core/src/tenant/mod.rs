//! The tenant machine: one way in, outputs drained, deadlines asked for.
//!
//! ```text
//! handle(now, seq, input) ─► timers due before `now` ─► the input ─► steps it left ─► outputs
//!                             each: plan(&state) ─► Delta ─► commit(&mut state)
//! ```
//!
//! `plan` reads an untouched state, may fail or panic, and reserves what the commit will take; `commit` cannot fail. A step's
//! log time is its input's stamp (or its timer's deadline), never the moment at which it happens to be worked off: so fuel
//! delays decisions and never changes them. One file a small machine: `inbound` (conversations), `identity`, `seat`, `matching` (the
//! distributor), `timing`, `outbox`, `admin`; and `residence`, by which the whole goes from one log into another.

mod access;
mod accounts;
mod admin;
pub(crate) mod ai_changes;
mod assignment;
mod assignment_view;
mod attempt;
pub(crate) mod behaviours;
mod beside;
mod browse;
mod call;
mod callback;
pub(crate) mod campaign;
pub(crate) mod capacity;
mod clock;
mod closed;
mod content;
mod deskless;
mod dialogue;
mod digest;
mod ending;
mod eviction;
mod explain;
mod follow_up;
mod guests;
pub(crate) mod identity;
mod inbound;
mod lanes;
mod liveness;
pub(crate) mod mail;
mod matching;
mod names;
mod order;
mod outbox;
mod owed;
mod peak;
mod residence;
mod room;
mod routing;
mod schedule;
mod seat;
mod shift;
mod snapshot;
mod state;
mod task;
mod ticket_reply;
mod timing;
mod transfer;
pub(crate) mod upgrade;
mod video;
mod views;

pub use access::{AccessChange, SeatAccess};
pub use accounts::ACCOUNT_REMOVAL;
pub use ai_changes::ai_timelines;
pub use assignment_view::{ContactState, ContactStatus};
pub use behaviours::{EndedContact, Progress, Unfinished, Walk, behaviour_progress, ended_contact, unfinished_behaviours};
pub use browse::{AccountView, AgentView, ContactView, ConversationView, OwnerRole, SupplyView};
pub use campaign::{attempt, campaign_pacer, campaigns, is_campaign_contact, ledger_with_campaigns, ringing};
pub use capacity::free_units;
pub use digest::Digests;
pub use identity::{LinkedView, Proof, holders_of};
pub use mail::mail_accounts;
pub use order::{ORDERS_MAX, OrderStage, OrderView};
pub use residence::{Abode, MOVES_MAX, Move};
pub use snapshot::RestoreError;
pub use views::{ClassTable, OpenContact, OpenStage, QueueView, SeatView};

use crate::dedup::Dedup;
use crate::dirty::Dirty;
use crate::explain::Onlooker;
use crate::guard::Guard;
use crate::index::Index;
use crate::ledger::Ledger;
use crate::policy::peak::Peak;
use crate::policy::plan::Plan;
use crate::slab::Slab;
use crate::timers::{Due, Timed, Timers};
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use beside::Beside;
use residence::Residence;
use state::{Account, Conversation, Customer, EffectRow, Engagement, Extra, HeldBack, LaneSet, NOWHERE, Owner, Seat, Step};
use tidegate_matcher::market::{CROWD, Market, MarketLimits};
use tidegate_matcher::primitive::prefetch_whole;
use tidegate_matcher::reserved;
use tidegate_model::behaviour::{BehaviourId, Step as BehaviourStep};
use tidegate_model::input::Input;
use tidegate_model::limits::Limits;
use tidegate_model::output::{Chain, LimitKind, Outcome, Output, Refusal, Swift};
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, ContactId, ConversationId, Millis, OfferId, SeatId, Seq, TenantId, Timestamp, codec, since};

/// The part of a tenant's fuel that an input may spend while earlier work waits: 16 units of 2,048, so that a batch of 256
/// such inputs costs about two ticks.
const BEHIND_SHARE: i64 = 128;
/// Behind so many bytes of an entry the processor has understood by itself.
const ENTRY_PREFETCHED_BYTES: usize = 320;

/// A tenant's deciding machine. See the crate's head for how to drive it.
#[derive(Debug)]
pub struct Tenant {
    id: TenantId,
    guard: Guard,
    pub(crate) limits: Limits,
    version: u32,
    /// Newest log time seen.
    now: Timestamp,
    /// Log time and entry of the step being worked off.
    at: Timestamp,
    pub(crate) seq: Seq,
    pub(crate) plan: Option<Box<Plan>>,
    /// The policy and lanes that a swap in progress carries contacts away from.
    previous: Option<Box<(Plan, Vec<LaneSet>)>>,
    accounts: Vec<Account>,
    conversations: Slab<Conversation>,
    conversation_index: Index,
    /// The conversation of each open contact. Only queries read it.
    contact_index: Index,
    seats: Slab<Seat>,
    seat_index: Index,
    engagements: Slab<Engagement>,
    effects: Slab<EffectRow>,
    customers: Slab<Customer>,
    customer_index: Index,
    customer_hand: u32,
    market: Market,
    /// Conversation of each ticket.
    ticket_owner: Vec<u32>,
    lane_sets: Vec<LaneSet>,
    lane_set_index: BTreeMap<(u16, u16, u16, Extra), u32>,
    /// Waiting and offered contacts by queue.
    queue_lengths: Vec<u32>,
    dedup: Dedup,
    timers: Timers,
    next_contact: u64,
    next_offer: u64,
    next_effect: u64,
    ledger: Ledger,
    held_back: HeldBack,
    beside: Beside,
    liveness: liveness::Liveness,
    routing: routing::Routing,
    names: names::Names,
    residence: Residence,
    access: access::AccessTable,
    mailboxes: mail::Mailboxes,
    calls: call::Calls,
    /// The slots of the conversations that have video.
    videos: alloc::collections::BTreeSet<u32>,
    assignments: assignment::Assignments,
    recently_closed: closed::RecentlyClosed,
    behaviours: behaviours::Behaviours,
    /// Whether an [`embed::Router`](crate::embed::Router) raises the limits when they are reached. No decision reads it.
    pub(crate) is_growing: bool,
    /// By the slot of the ticket's own conversation.
    ticket_replies: alloc::collections::BTreeMap<u32, ticket_reply::TicketReply>,
    schedule: schedule::Schedule,
    /// Agents who are signed in without a desk.
    deskless: BTreeSet<SeatId>,
    /// When each seat began or ceased to be an AI agent's.
    ai_changes: BTreeMap<SeatId, Vec<Timestamp>>,
    campaigns: campaign::Campaigns,
    peak: Peak,
    clock_offset_ms: i64,
    steps: VecDeque<Step>,
    /// Inputs that wait for fuel, encoded, each with its stamp.
    backlog: VecDeque<Box<[u8]>>,
    outputs: VecDeque<Output>,
    output_chain: Chain,
    decision_chain: Chain,
    decision_count: u64,
    state_chain: Chain,
    dirty_conversations: Dirty,
    dirty_seats: Dirty,
    dirty_engagements: Dirty,
    /// See [`Self::set_probe`].
    probe: Option<fn(ConversationId)>,
}

/// What a plan decided about one input.
#[derive(Debug)]
enum Delta {
    /// Nothing to do.
    Nothing,
    /// Refused by name.
    Refuse(Refusal),
    /// Answered from memory.
    Repeat(Outcome),
    Inbound(inbound::Change),
    Identity(identity::Change),
    /// A behaviour's step, and the record that makes room for its own.
    Behaviour {
        drops: Option<(ConversationId, BehaviourId)>,
    },
    Seat(seat::Change),
    Effects,
    Admin(Box<admin::Change>),
    Hash,
    Fold {
        table: u8,
        from: u32,
    },
    Gap(tidegate_model::Millis),
    Matched(matching::Change),
    Timed(timing::Change),
    Liveness(liveness::Change),
}

/// The inputs that begin a leader's term, and are taken before the timers that fell due without one.
#[inline]
fn precedes_timers(input: &Input<'_>) -> bool {
    matches!(input, Input::LeaderStarted { .. } | Input::Admin(tidegate_model::input::Admin::SkipIds { .. }))
}

impl Tenant {
    /// An empty machine, which decides by version 1 until an entry raises it ([`crate::SEM_VERSION`]). Memory is reserved for the limits, and
    /// used as records come.
    ///
    /// # Panics
    /// If a limit is out of its range: ask [`Limits::check`] first.
    pub fn new(id: TenantId, limits: Limits, guard: Guard) -> Self {
        assert_eq!(limits.check(), Ok(()), "limits are checked before a machine is built");
        let mut new = Self {
            id,
            guard,
            limits,
            version: 1,
            now: Timestamp(0),
            at: Timestamp(0),
            seq: Seq(0),
            plan: None,
            previous: None,
            accounts: Vec::new(),
            conversations: Slab::new(limits.conversations),
            conversation_index: Index::new(limits.conversations),
            contact_index: Index::new(limits.conversations),
            seats: Slab::new(limits.seats),
            seat_index: Index::new(limits.seats),
            engagements: Slab::new(limits.engagements),
            effects: Slab::new(limits.effects),
            customers: Slab::new(limits.customers),
            customer_index: Index::new(limits.customers),
            customer_hand: 0,
            market: Market::new(Self::market_limits(&limits)),
            ticket_owner: reserved(limits.tickets as usize),
            lane_sets: Vec::new(),
            lane_set_index: BTreeMap::new(),
            queue_lengths: Vec::new(),
            dedup: Dedup::new(limits.dedup_events),
            timers: Timers::new(Self::timer_room(&limits)),
            next_contact: 1,
            next_offer: 1,
            next_effect: 1,
            ledger: Ledger::default(),
            held_back: HeldBack::default(),
            beside: Beside::default(),
            liveness: liveness::Liveness::default(),
            routing: routing::Routing::default(),
            names: names::Names::default(),
            residence: Residence::default(),
            access: access::AccessTable::default(),
            mailboxes: mail::Mailboxes::default(),
            calls: call::Calls::default(),
            videos: alloc::collections::BTreeSet::new(),
            assignments: assignment::Assignments::default(),
            recently_closed: closed::RecentlyClosed::default(),
            behaviours: behaviours::Behaviours::default(),
            is_growing: false,
            ticket_replies: alloc::collections::BTreeMap::new(),
            schedule: schedule::Schedule::default(),
            deskless: BTreeSet::new(),
            ai_changes: BTreeMap::new(),
            campaigns: campaign::Campaigns::default(),
            peak: Peak::default(),
            clock_offset_ms: 0,
            steps: VecDeque::new(),
            backlog: reserved(limits.pending_inputs as usize).into(),
            outputs: VecDeque::new(),
            output_chain: Chain::default(),
            decision_chain: Chain::default(),
            decision_count: 0,
            state_chain: Chain::default(),
            dirty_conversations: Dirty::new(limits.conversations),
            dirty_seats: Dirty::new(limits.seats),
            dirty_engagements: Dirty::new(limits.engagements),
            probe: None,
        };
        new.decide_by(1);
        new
    }

    /// Decides by this version from now on: see [`crate::SEM_VERSION`].
    fn decide_by(&mut self, version: u32) {
        self.version = version;
        self.market.set_crowd(if version < since::EARLY_RANK_WALK { 2_048 } else { CROWD });
    }

    const fn market_limits(limits: &Limits) -> MarketLimits {
        MarketLimits { tickets: limits.tickets, seats: limits.seats, lanes: limits.lanes, classes: limits.classes }
    }

    fn timer_room(limits: &Limits) -> usize {
        // Twice what lives: left-over entries of deadlines that came nearer stay in the heap until they are due.
        2 * (limits.conversations as usize + limits.engagements as usize + limits.effects as usize)
    }

    /// Which tenant this is.
    pub fn id(&self) -> TenantId {
        self.id
    }

    /// Handles one input: the only way in. Total: hostile input is refused, never a panic. A `now` before the newest seen is
    /// lifted to it. O(work of the input), at most the tenant's fuel plus one step; of a move's arrival O(state).
    pub fn handle(&mut self, now: Timestamp, seq: Seq, input: Input<'_>) {
        self.handle_before(now, seq, input, &mut ());
    }

    /// The next output; drain to `None` after every [`Self::handle`].
    #[inline]
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Moves every waiting output behind those of `out`: [`Self::poll_output`] until `None`, with one copy of each.
    pub fn drain_outputs(&mut self, out: &mut Vec<Output>) {
        let (front, back) = self.outputs.as_slices();
        out.extend_from_slice(front);
        out.extend_from_slice(back);
        self.outputs.clear();
    }

    /// When [`Input::Tick`] is wanted next; at once while work waits for fuel.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        if self.abode() != Abode::Here {
            return None;
        }
        if self.steps.is_empty() && self.backlog.is_empty() { self.timers.first() } else { Some(self.now) }
    }

    /// Prefetches what the entry's first look-ups will touch; call some sixteen entries ahead.
    pub fn prefetch_far(&self, entry: &[u8]) {
        // Its body is hashed, and was written by another thread.
        prefetch_whole(&entry[..entry.len().min(ENTRY_PREFETCHED_BYTES)]);
        match entry.get(1) {
            Some(1..=15) => {
                self.conversation_index.prefetch(codec::key(entry));
                self.dedup.prefetch(codec::event(entry));
            }
            Some(16..=39) => {
                self.seat_index.prefetch(codec::key(entry));
                self.engagements.prefetch(seat::offer_slot(OfferId(codec::argument(entry))));
            }
            _ => {}
        }
    }

    /// Prefetches the records themselves; call some eight entries ahead.
    pub fn prefetch_near(&self, entry: &[u8]) {
        match entry.get(1) {
            Some(1..=15) => {
                if let Some(slot) = self.conversation_index.guess(codec::key(entry)) {
                    self.conversations.prefetch(slot);
                    self.dirty_conversations.prefetch(slot);
                }
            }
            Some(16..=39) => {
                if let Some(slot) = self.seat_index.guess(codec::key(entry)) {
                    self.seats.prefetch(slot);
                }
                if let Some(engagement) = self.engagements.get(seat::offer_slot(OfferId(codec::argument(entry)))) {
                    self.conversations.prefetch(engagement.conversation);
                }
            }
            _ => {}
        }
    }

    /// Installs a hook that runs inside the planning of steps about a conversation, to test how a program handles a poisoned step.
    ///
    /// Only the code that owns the tenant can install one: no input does, and no snapshot holds it.
    pub fn set_probe(&mut self, probe: Option<fn(ConversationId)>) {
        self.probe = probe;
    }

    fn probe(&self, conversation: ConversationId) {
        if let Some(probe) = self.probe {
            probe(conversation);
        }
    }

    fn run<O: Onlooker>(&mut self, mut fresh: Option<(Timestamp, Seq, &Input<'_>)>, onlooker: &mut O) {
        let mut fuel = self.fuel_for(fresh);
        loop {
            while let Some(step) = self.steps.pop_front() {
                if fuel <= 0 {
                    self.steps.push_front(step);
                    return self.stash(fresh);
                }
                fuel -= self.work_off(step, onlooker);
            }
            let waiting = self.backlog.front().and_then(|bytes| codec::decode(bytes).ok()).map(|e| (e.at, e.seq));
            let (at, seq, fires_first) = match (waiting, &fresh) {
                (Some((at, seq)), _) => (at, seq, !self.backlog_front_is_leader()),
                (None, Some((at, seq, input))) => (*at, *seq, !precedes_timers(input)),
                (None, None) => return,
            };
            let due = if fires_first { self.timers.pop_due(at) } else { None };
            if let Some((entry, soon)) = due {
                if let Some(Timed::Conversation(slot)) = soon {
                    self.conversations.prefetch(slot);
                }
                // A left-over entry costs nothing: whether one lies in the heap depends on history that a restored
                // machine shares only because the heap is part of the snapshot.
                fuel -= i64::from(self.fire(entry));
                continue;
            }
            if fuel <= 0 {
                return self.stash(fresh);
            }
            self.at = self.at.max(at);
            fuel -= 1;
            if matches!(&fresh, Some((_, _, Input::Tick))) && waiting.is_none() {
                // Time has passed and nothing was said: no answer, and no trace in what comes out.
                fresh = None;
                continue;
            }
            self.seq = seq;
            if waiting.is_some() {
                let bytes = self.backlog.pop_front();
                if let Some(Ok(entry)) = bytes.as_deref().map(codec::decode) {
                    self.take(&entry.input, onlooker);
                }
            } else if let Some((_, _, input)) = fresh.take() {
                self.take(input, onlooker);
            }
        }
    }

    /// An input that finds work waiting spends a share of the fuel only: ticks do that work, at a pace. With all of it, every
    /// input of a busy tenant would carry on with the cascade, and a batch of them would hold up the cell's other tenants.
    fn fuel_for(&self, fresh: Option<(Timestamp, Seq, &Input<'_>)>) -> i64 {
        let fuel = i64::from(self.limits.fuel);
        let waits = !self.steps.is_empty() || !self.backlog.is_empty();
        if waits && !matches!(fresh, Some((_, _, Input::Tick))) { (fuel / BEHIND_SHARE).max(1) } else { fuel }
    }

    fn backlog_front_is_leader(&self) -> bool {
        let front = self.backlog.front().and_then(|bytes| codec::decode(bytes).ok());
        front.is_some_and(|e| precedes_timers(&e.input))
    }

    /// Keeps an input that fuel did not reach; past the limit it is refused at once.
    fn stash(&mut self, fresh: Option<(Timestamp, Seq, &Input<'_>)>) {
        let Some((at, seq, input)) = fresh else { return };
        if matches!(input, Input::Tick) {
            // Nothing to keep: while work waits, the next deadline is now and another tick comes.
            return;
        }
        if self.backlog.len() >= self.limits.pending_inputs as usize {
            self.ledger.refused_inputs += 1;
            return self.emit(Output::Reply { seq, outcome: Outcome::Refused(Refusal::Limit(LimitKind::PendingInputs)) });
        }
        let mut bytes = Vec::new();
        codec::encode(&mut bytes, self.id, input);
        codec::stamp(&mut bytes, seq, at);
        self.backlog.push_back(bytes.into_boxed_slice());
    }

    /// A timer entry came up: whether it was a real one.
    fn fire(&mut self, entry: crate::timers::Entry) -> bool {
        let latest = match entry.target {
            Timed::Conversation(slot) => self.timer_horizon(slot, entry.deadline),
            _ => Timestamp::NEVER,
        };
        let (timer, step) = match entry.target {
            Timed::Conversation(slot) => match self.conversations.get_mut(slot) {
                Some(c) => {
                    // Most deadlines that come let a conversation leave memory.
                    self.conversation_index.prefetch(c.id.0);
                    (&mut c.timer, Step::ConversationDue { conversation: slot })
                }
                None => return false,
            },
            Timed::Engagement(slot) => match self.engagements.get_mut(slot) {
                Some(e) => (&mut e.timer, Step::EngagementDue { engagement: slot }),
                None => return false,
            },
            Timed::Seat(slot) => match self.beside.shifts.get_mut(&slot) {
                Some(shift) => (&mut shift.timer, Step::ShiftDue { seat: slot }),
                None => return false,
            },
            Timed::Attempts => (&mut self.campaigns.timer, Step::AttemptDue),
            Timed::Effect(slot) => match self.effects.get_mut(slot) {
                Some(e) => (&mut e.timer, Step::EffectDue { effect: slot }),
                None => return false,
            },
        };
        let deadline = timer.deadline;
        if self.timers.judge(&entry, timer, latest) == Due::Not {
            return false;
        }
        self.at = self.at.max(deadline);
        self.steps.push_back(step);
        true
    }

    /// Plans and commits one input.
    fn take<O: Onlooker>(&mut self, input: &Input<'_>, onlooker: &mut O) {
        let mut delta = Delta::Nothing;
        let whole = self.guard.run(&mut || delta = self.plan_input(input));
        if !whole {
            return self.poisoned_input(input);
        }
        if let (true, Delta::Seat(change)) = (O::LOOKS, &delta) {
            explain::tell_picked(self, change, onlooker);
        }
        self.commit_input(input, delta);
    }

    fn plan_input(&self, input: &Input<'_>) -> Delta {
        match input {
            Input::Inbound(inbound) => match BehaviourStep::of(input) {
                Some(step) => self.plan_behaviour(inbound, &step),
                None => self.plan_inbound(inbound),
            },
            Input::Seat(seat) => self.plan_seat(seat),
            Input::Effects(results) => self.plan_effects(results),
            Input::Admin(admin) => self.plan_admin(admin),
            Input::Hash => Delta::Hash,
            Input::LeaderStarted { gap, .. } => Delta::Gap(*gap),
            // `Tick`, and inputs of a later model: time has passed, nothing else.
            _ => Delta::Nothing,
        }
    }

    fn commit_input(&mut self, input: &Input<'_>, delta: Delta) {
        let done = Outcome::Done { contact: ContactId::NONE, n: 0 };
        let outcome = match delta {
            Delta::Nothing | Delta::Matched(_) | Delta::Timed(_) | Delta::Liveness(_) | Delta::Fold { .. } => done,
            Delta::Refuse(refusal) => {
                self.ledger.refused_inputs += 1;
                Outcome::Refused(refusal)
            }
            Delta::Repeat(outcome) => {
                self.ledger.duplicates += 1;
                outcome
            }
            Delta::Inbound(change) => self.commit_inbound(change),
            Delta::Identity(change) => self.commit_identity(change),
            Delta::Behaviour { drops } => match (input, BehaviourStep::of(input)) {
                (Input::Inbound(inbound), Some(step)) => self.commit_behaviour(inbound, &step, drops),
                _ => done,
            },
            Delta::Seat(change) => self.commit_seat(change),
            Delta::Effects => {
                if let Input::Effects(results) = input {
                    self.commit_effects(results);
                }
                done
            }
            Delta::Admin(change) => {
                let was_older = !self.keeps_live();
                let outcome = self.commit_admin(*change);
                if was_older && self.keeps_live() {
                    self.steps.push_back(Step::Upgrade { from: 0 });
                }
                outcome
            }
            // Answered behind its last step.
            Delta::Hash => return self.steps.push_front(Step::Fold { table: 0, from: 0 }),
            Delta::Gap(gap) => {
                self.lengthen(gap);
                self.resume_deskless(gap);
                done
            }
        };
        self.emit(Output::Reply { seq: self.seq, outcome });
    }

    /// Plans and commits one step; its cost in work units: one, what the search looked at, and what was said of it, which
    /// others must wait for when it is told.
    fn work_off<O: Onlooker>(&mut self, step: Step, onlooker: &mut O) -> i64 {
        let before = self.outputs.len();
        let mut planned = (Delta::Nothing, 0);
        let whole = self.guard.run(&mut || planned = self.plan_step(step));
        if !whole {
            self.poisoned_step(step);
            return 1;
        }
        if O::LOOKS {
            explain::tell(self, step, &planned.0, onlooker);
        }
        match planned.0 {
            Delta::Matched(change) => self.commit_matched(change),
            Delta::Timed(change) => self.commit_timed(change),
            Delta::Liveness(change) => self.commit_liveness(change),
            Delta::Fold { table, from } => self.fold_some(table, from),
            _ => {}
        }
        1 + i64::from(planned.1) + (self.outputs.len() - before) as i64
    }

    fn plan_step(&self, step: Step) -> (Delta, u32) {
        let vetted = |planned| self.unless_overtaking(self.unless_unanswerable(planned, step), step);
        // A person who has answered a campaign's call gets the next free agent, before anybody who waits in a queue.
        if !self.campaigns.waiting.is_empty()
            && matches!(step, Step::FindContact { .. } | Step::LookAgain { .. })
            && let Some((conversation, agent)) = self.plan_connection()
        {
            return (Delta::Matched(matching::Change::Connect { conversation, agent, again: step }), self.seats.len() / 64);
        }
        match step {
            Step::FindSeat { conversation, contact } => vetted(self.plan_find_seat(conversation, contact)),
            Step::FindContact { seat } => vetted(self.plan_find_contact(seat)),
            Step::LookAgain { from, left } => vetted(self.plan_look_again(from, left)),
            Step::ConversationDue { conversation } => self.plan_conversation_due(conversation),
            Step::Review { conversation } => self.plan_review(conversation),
            Step::Upgrade { from } => (Delta::Liveness(liveness::Change::Upgrade { from }), liveness::UPGRADE_BATCH),
            Step::EngagementDue { engagement } => (self.plan_engagement_due(engagement), 0),
            Step::EffectDue { effect } => (Delta::Timed(timing::Change::EffectInDoubt { effect }), 0),
            Step::LeaveMarket { seat } => (Delta::Matched(matching::Change::LeaveMarket { seat }), 0),
            Step::Swap { cursor, remapped } => self.plan_swap(cursor, None, remapped),
            Step::SwapOne { cursor, until, remapped } => self.plan_swap(cursor, Some(until), remapped),
            Step::Fold { table, from } => (Delta::Fold { table, from }, digest::FOLD_BATCH),
            Step::Seats { from } => (Delta::Timed(timing::Change::Seats { from }), 0),
            Step::ShiftDue { seat } => (Delta::Timed(timing::Change::ShiftDue { seat }), 0),
            Step::AttemptDue => (Delta::Timed(timing::Change::AttemptDue), 0),
            Step::HoldAgents { campaign } => {
                (Delta::Matched(matching::Change::HoldAgents { campaign, seats: self.plan_holds(campaign) }), self.seats.len() / 64)
            }
            Step::Resume { seat } => (Delta::Timed(timing::Change::Resume { seat }), 0),
        }
    }

    /// The same outcome everywhere, at the cost of its own contact only.
    fn poisoned_input(&mut self, input: &Input<'_>) {
        self.ledger.poisoned += 1;
        let mut contact = ContactId::NONE;
        let slot = match input {
            Input::Inbound(inbound) => self.conversation_slot(inbound.conversation),
            _ => None,
        };
        if let Some(slot) = slot {
            contact = self.park_for_people(slot);
        }
        self.emit(Output::Poisoned { seq: self.seq, contact });
        self.emit(Output::Reply { seq: self.seq, outcome: Outcome::Refused(Refusal::Poisoned) });
    }

    fn poisoned_step(&mut self, step: Step) {
        if let Step::Swap { cursor, remapped } = step {
            // Nobody knows yet whose it was.
            return self.swap_one_by_one(cursor, remapped);
        }
        self.ledger.poisoned += 1;
        let contact = match step {
            Step::FindSeat { conversation, .. } | Step::Review { conversation } => self.park_for_people(conversation),
            Step::ConversationDue { conversation } => self.poisoned_deadline(conversation),
            Step::EngagementDue { engagement } if self.guest_role(engagement).is_some() => {
                self.rescind(engagement, tidegate_model::output::Rescind::TimedOut);
                ContactId::NONE
            }
            Step::EngagementDue { engagement } => {
                let conversation = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
                self.park_for_people(conversation)
            }
            Step::SwapOne { cursor, until, remapped } => {
                self.swap_past_poison(cursor, until, remapped);
                self.park_for_people(cursor)
            }
            Step::LookAgain { .. } => {
                // Whoever was held back is so still; the next free place finds it again.
                self.held_back.somebody = true;
                ContactId::NONE
            }
            Step::HoldAgents { campaign } => {
                self.hold_agents(campaign, Vec::new());
                ContactId::NONE
            }
            Step::FindContact { .. }
            | Step::AttemptDue
            | Step::EffectDue { .. }
            | Step::LeaveMarket { .. }
            | Step::Swap { .. }
            | Step::Fold { .. }
            | Step::Seats { .. }
            | Step::ShiftDue { .. }
            | Step::Upgrade { .. }
            | Step::Resume { .. } => ContactId::NONE,
        };
        self.emit(Output::Poisoned { seq: self.seq, contact });
    }

    /// Planning what a deadline means panicked. Nobody must stay without a deadline: a contact that waited goes to the manual
    /// lane, which gives it one; whoever was at the end of that, too, or of an idle span, leaves by a fault of ours.
    fn poisoned_deadline(&mut self, slot: u32) -> ContactId {
        let Some(c) = self.conversations.get(slot) else { return ContactId::NONE };
        let (owner, contact, engagement) = (c.owner, c.contact, c.engagement);
        match owner {
            Owner::Nobody => self.forget(slot),
            Owner::Manual | Owner::Pending => self.exit(slot, Exit::Failed),
            Owner::Seat => {
                self.exit(slot, Exit::Failed);
                self.end_segment(engagement);
            }
            Owner::Bot | Owner::Lane | Owner::Offer | Owner::Aside => return self.park_for_people(slot),
        }
        contact
    }

    /// An output is built where it will wait: most are a fraction of the largest, and a copy would take as long as that one's.
    #[inline(always)]
    fn emit(&mut self, output: Output) {
        self.outputs.push_back(output);
        self.digest_newest();
    }

    fn digest_newest(&mut self) {
        let Some(output) = self.outputs.back() else { return };
        let decision = if let Output::Decision(record) = output { Some(record) } else { None };
        self.decision_count += u64::from(decision.is_some());
        if self.version < since::OUTPUT_DIGESTS {
            output.fold(&mut self.output_chain);
            decision.into_iter().for_each(|record| record.fold(&mut self.decision_chain));
        } else {
            let mut digest = Swift::default();
            output.fold(&mut digest);
            self.output_chain.word(digest.0);
            decision.into_iter().for_each(|_| self.decision_chain.word(digest.0));
        }
    }

    fn conversation_slot(&self, id: ConversationId) -> Option<u32> {
        self.conversation_index.find(id.0, |slot| self.conversations.get(slot).is_some_and(|c| c.id == id))
    }

    fn seat_slot(&self, id: SeatId) -> Option<u32> {
        self.seat_index.find(u128::from(id.0), |slot| self.seats.get(slot).is_some_and(|s| s.id == id))
    }

    /// How long after a customer's last word this account's provider takes answers to him; none for always.
    fn answerable_for(&self, account: AccountId) -> Option<Millis> {
        self.beside.answerable.get(&account).copied()
    }

    fn account(&self, id: AccountId) -> Option<&Account> {
        self.accounts.binary_search_by_key(&id, |a| a.id).ok().map(|i| &self.accounts[i])
    }

    fn own_ticket(&mut self, ticket: u32, conversation: u32) {
        if self.ticket_owner.len() <= ticket as usize {
            self.ticket_owner.resize(ticket as usize + 1, NOWHERE);
        }
        self.ticket_owner[ticket as usize] = conversation;
    }

    /// The latest entry that a tenant has begun to handle.
    pub const fn latest_seq(&self) -> Seq {
        self.seq
    }

    /// A tenant's current limits.
    pub const fn limits(&self) -> Limits {
        self.limits
    }
}
