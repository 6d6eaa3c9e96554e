//! Conversations: what a customer's channel says, de-duplicated, advances the thread and opens or closes its contact.
//!
//! A contact that asks for an agent becomes a ticket of the market in the same entry; a refused one leaves at once by
//! `Refused(reason)` and is never offered. Bodies are hashed to tell a repeat from a conflict and are otherwise not read.

use super::callback::AGAIN_AFTER;
use super::content::content_of;
use super::dialogue::Start;
use super::follow_up::Opening;
use super::mail::Begins;
use super::state::{Conversation, Extra, NOWHERE, Owner, Step};
use super::{Delta, Tenant};
use crate::dedup::Kept;
use crate::policy::check::SPAN_MAX;
use crate::policy::plan::Plan;
use crate::policy::wait;
use crate::timers::Timed;
use tidegate_matcher::market::{Exclusions, LaneId, SeatSlot, TicketSlot, TicketSpec};
use tidegate_model::annotation::Annotation;
use tidegate_model::campaign::AttemptAct;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::mail::Origin;
use tidegate_model::output::{About, Gravity, Item, Life, LimitKind, Outcome, Output, Refusal};
use tidegate_model::provider::Undelivered;
use tidegate_model::record::Exit;
use tidegate_model::survey::Word;
use tidegate_model::task::TaskAction;
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, EventId, Millis, OfferId, QueueName, ReasonName, SeatId};
use tidegate_model::{Timestamp, since};

#[derive(Debug)]
pub(super) struct Change {
    event: EventId,
    content: u32,
    conversation: ConversationId,
    account: AccountId,
    customer: CustomerId,
    known_n: u32,
    /// How late what is said comes; zero for in its time.
    late: Millis,
    /// The message that it answers.
    reply_to: Option<u32>,
    /// The idle conversation that makes room for this one.
    evicts: Option<u32>,
    act: Act,
}

#[derive(Debug)]
enum Act {
    Begin {
        with: FirstOwner,
        asked: Asked,
    },
    /// A message or file that begins a contact.
    Open {
        opening: Opening,
        item: Item,
    },
    Task(super::task::Change),
    Attempt(super::attempt::Change),
    Ask {
        asked: Asked,
    },
    Say {
        item: Item,
    },
    /// `begins`: the contact that it begins.
    Mail {
        origin: Origin,
        agent: SeatId,
        retry_minutes: u16,
        begins: Option<Begins>,
    },
    Call(super::call::Change),
    Recording {
        is_voicemail: bool,
    },
    Leave,
    EndChat,
    Fail,
    CallBack {
        after: Millis,
    },
    Address,
    Annotate(Annotation),
    Undelivered {
        n: u32,
        why: Undelivered,
    },
    Answer {
        contact: ContactId,
        word: Word,
    },
    Explain {
        of: u32,
        about: About,
    },
    Flag {
        rule: ReasonName,
        gravity: Gravity,
        shows: [u32; 2],
    },
}

impl Act {
    fn needs_conversation(&self) -> bool {
        !matches!(self, Self::Attempt(change) if !change.needs_conversation())
    }
}

/// A request as the active policy understands it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Asked {
    pub(super) queue: u16,
    pub(super) class: u16,
    pub(super) weight: u16,
    pub(super) extra: Extra,
    pub(super) preferred: SeatId,
    pub(super) refused: Option<ReasonName>,
}

impl Tenant {
    pub(super) fn plan_inbound(&self, inbound: &Inbound<'_>) -> Delta {
        // For drivers that know no input ahead, as the twin: the memory comes while the content is hashed.
        self.dedup.prefetch(inbound.event.0);
        self.conversation_index.prefetch(inbound.conversation.0);
        let content = content_of(inbound);
        if !inbound.event.is_none() {
            match self.dedup.find(inbound.event.0) {
                Some(kept) if kept.content == content => return Delta::Repeat(Outcome::Duplicate { n: kept.n }),
                Some(_) => return Delta::Repeat(Outcome::Conflict),
                None => {}
            }
        }
        let Some(account) = self.account(inbound.account) else { return Delta::Refuse(Refusal::UnknownAccount) };
        if matches!(inbound.act, InboundAct::Prove { .. } | InboundAct::Disprove { .. }) {
            return self.plan_identity(inbound, content);
        }
        let Some(plan) = &self.plan else { return Delta::Refuse(Refusal::NoPolicy) };
        self.probe(inbound.conversation);
        let resident = self.conversation_slot(inbound.conversation).and_then(|slot| self.conversations.get(slot));
        let owner = resident.map_or(Owner::Nobody, |c| c.owner);
        let customer =
            if inbound.customer.is_none() { resident.map_or(CustomerId::NONE, |c| c.customer) } else { inbound.customer };
        let default = || ContactRequest { queue: account.queue, ..ContactRequest::default() };
        let asked = |request: &ContactRequest, waits| {
            let mut request = *request;
            if request.preferred.is_none() {
                request.preferred = self.seat_elsewhere(inbound.conversation);
            }
            self.resolve(plan, account.weight, account.queue, &request, customer, waits)
        };
        let act = match &inbound.act {
            InboundAct::Begin { with, request } => {
                if owner != Owner::Nobody {
                    return Delta::Refuse(Refusal::AlreadyOpen);
                }
                let with = if is_direct(plan, request) { FirstOwner::Queue } else { *with };
                asked(request, with == FirstOwner::Queue).map(|asked| Act::Begin { with, asked })
            }
            InboundAct::RequestAgent { request } => match owner {
                Owner::Bot => {
                    let queue = self.campaign_queue(inbound.conversation).filter(|_| request.queue.is_none());
                    asked(&ContactRequest { queue: queue.unwrap_or(request.queue), ..*request }, true)
                        .map(|asked| Act::Ask { asked })
                }
                Owner::Nobody => Err(Refusal::NotOpen),
                _ => Err(Refusal::AlreadyOpen),
            },
            InboundAct::Reply { .. } if self.version < since::AI_STEPS => Err(Refusal::Malformed),
            InboundAct::Message { .. } | InboundAct::LateMessage { .. } | InboundAct::Reply { .. } | InboundAct::File { .. } => {
                let file = matches!(inbound.act, InboundAct::File { .. });
                let item = if file { Item::FileFromCustomer } else { Item::FromCustomer };
                if owner == Owner::Nobody && !self.answers_ticket(inbound.conversation) {
                    self.plan_opening(resident, &default(), asked).map(|opening| Act::Open { opening, item })
                } else {
                    Ok(Act::Say { item })
                }
            }
            InboundAct::Mail { origin, request, retry_minutes, .. } if self.version >= since::MAIL => {
                let begins = match origin {
                    Origin::ThirdParty | Origin::Bounce if !self.has_outcomes() => Err(Refusal::Malformed),
                    Origin::Agent if self.seat_slot(request.preferred).is_none() => Err(Refusal::UnknownSeat),
                    Origin::Agent if self.effects.room() == 0 => Err(Refusal::Limit(LimitKind::Effects)),
                    Origin::Person | Origin::Program | Origin::Bounce if self.answers_ticket(inbound.conversation) => Ok(None),
                    Origin::Person | Origin::Program if owner == Owner::Nobody => self
                        .plan_opening(resident.filter(|_| *origin == Origin::Person), request, asked)
                        .map(|opening| Some(Begins::Inbound(opening))),
                    Origin::Agent | Origin::ThirdParty | Origin::Bounce if owner == Owner::Nobody && self.has_outcomes() => {
                        self.plan_other_mail(*origin, resident, request.preferred, asked(request, false))
                    }
                    _ => Ok(None),
                };
                begins.map(|begins| Act::Mail { origin: *origin, agent: request.preferred, retry_minutes: *retry_minutes, begins })
            }
            InboundAct::Call(call) if self.version >= call.event.since() => {
                self.plan_call(inbound.conversation, call, || asked(&ContactRequest::default(), false)).map(Act::Call)
            }
            InboundAct::Recording { is_voicemail, .. } if self.version >= since::CALLS => {
                Ok(Act::Recording { is_voicemail: *is_voicemail })
            }
            InboundAct::Task(task) if self.version >= task.since() => match task.action {
                TaskAction::Attempt(step) => self.plan_attempt(inbound, resident, task, AttemptAct::of(step)).map(Act::Attempt),
                _ => self.plan_task(plan, (account, resident), task, asked).map(Act::Task),
            },
            InboundAct::Address { .. } => Ok(Act::Address),
            InboundAct::Annotate { kind, .. } if self.version >= kind.since() => Ok(Act::Annotate(*kind)),
            // Whether this contact was asked about is judged by whoever counts: it may have left memory long ago.
            InboundAct::Answer { .. } if resident.is_none() && inbound.known_n == 0 => Err(Refusal::NotOpen),
            InboundAct::Answer { contact, word } => Ok(Act::Answer { contact: *contact, word: *word }),
            InboundAct::Undelivered { n, why } => {
                if (1..=resident.map_or(inbound.known_n, |c| c.n)).contains(n) {
                    Ok(Act::Undelivered { n: *n, why: *why })
                } else {
                    Err(Refusal::Malformed)
                }
            }
            InboundAct::Explain { of, about, .. } => {
                if (1..=resident.map_or(inbound.known_n, |c| c.n)).contains(of) {
                    Ok(Act::Explain { of: *of, about: *about })
                } else {
                    Err(Refusal::Malformed)
                }
            }
            // A review speaks of what was said here, and of nothing else.
            InboundAct::Flag { shows, .. } if *shows.iter().max().unwrap_or(&0) > resident.map_or(inbound.known_n, |c| c.n) => {
                Err(Refusal::Malformed)
            }
            InboundAct::Flag { rule, gravity, shows } => Ok(Act::Flag { rule: *rule, gravity: *gravity, shows: *shows }),
            InboundAct::CallBack { .. }
                if self
                    .conversation_slot(inbound.conversation)
                    .is_some_and(|slot| self.starts_at(slot).is_some() || self.is_preview(slot)) =>
            {
                Err(Refusal::Unfit)
            }
            InboundAct::CallBack { .. } if self.has_other_callback(inbound.conversation, customer) => Err(Refusal::AlreadyOpen),
            InboundAct::CallBack { after } => match owner {
                Owner::Lane | Owner::Offer | Owner::Aside if *after <= SPAN_MAX => Ok(Act::CallBack { after: *after }),
                Owner::Nobody => Err(Refusal::NotOpen),
                Owner::Lane | Owner::Offer | Owner::Aside => Err(Refusal::Malformed),
                Owner::Bot | Owner::Seat | Owner::Manual | Owner::Pending => Err(Refusal::Unfit),
            },
            InboundAct::Leave if owner == Owner::Nobody => Err(Refusal::NotOpen),
            InboundAct::Leave => Ok(Act::Leave),
            InboundAct::EndChat if self.version < since::OWED_WORK => Err(Refusal::Malformed),
            InboundAct::EndChat if owner == Owner::Nobody => Err(Refusal::NotOpen),
            InboundAct::EndChat => Ok(Act::EndChat),
            InboundAct::Fail if self.version < since::FAILED_CALLS => Err(Refusal::Malformed),
            InboundAct::Fail if owner == Owner::Nobody => Err(Refusal::NotOpen),
            InboundAct::Fail => Ok(Act::Fail),
            // Acts of a later model.
            _ => Err(Refusal::Malformed),
        };
        let act = match act {
            Ok(act) => act,
            Err(refusal) => return Delta::Refuse(refusal),
        };
        let evicts = match if resident.is_none() && act.needs_conversation() { self.plan_room() } else { Ok(None) } {
            Ok(evicts) => evicts,
            Err(refusal) => return Delta::Refuse(refusal),
        };
        let Inbound { event, conversation, account, known_n, .. } = *inbound;
        let late = match inbound.act {
            InboundAct::LateMessage { by, .. } => by,
            InboundAct::File { late_s, .. } if self.version >= since::LATE_FILES => Millis(u64::from(late_s) * 1_000),
            _ => Millis(0),
        };
        let reply_to = if let InboundAct::Reply { to, .. } = inbound.act { Some(to) } else { None };
        Delta::Inbound(Change { event, content, conversation, account, customer, known_n, late, reply_to, evicts, act })
    }

    /// Reads a request by the active policy and checks that everything a wait may take is there.
    fn resolve(
        &self,
        plan: &Plan,
        weight: u16,
        account_queue: QueueName,
        request: &ContactRequest,
        customer: CustomerId,
        waits: bool,
    ) -> Result<Asked, Refusal> {
        let (tagged_queue, tagged_class) = plan.tagged(&request.tags);
        let named = match (request.queue, account_queue) {
            (QueueName::NONE, QueueName::NONE) => plan.default_queue,
            (QueueName::NONE, name) => plan.queue(name).unwrap_or(plan.default_queue),
            (name, _) => plan.queue(name).ok_or(Refusal::UnknownQueue)?,
        };
        let queue = tagged_queue.unwrap_or(named);
        let class =
            if request.class.is_none() { plan.default_class } else { plan.class(request.class).ok_or(Refusal::UnknownClass)? };
        let class = tagged_class.unwrap_or(class);
        let mut extra = request.skills;
        extra.sort_unstable();
        let mut asked = Asked { queue, class, weight, extra, preferred: request.preferred, refused: plan.refusal(&request.tags) };
        if asked.preferred.is_none() {
            asked.preferred = self.last_seat_of(plan, customer);
        }
        if asked.refused.is_none() && waits {
            let length = |queue: u16| self.inbound_lengths().get(usize::from(queue)).copied().unwrap_or(0);
            match plan.door(queue, self.at, length) {
                Ok(queue) => asked.queue = self.peak_queue(plan, &Asked { queue, ..asked }),
                Err(reason) => asked.refused = Some(reason),
            }
        }
        if asked.refused.is_none() && waits { self.check_room(asked) } else { Ok(asked) }
    }

    /// The request, if a ticket and its lanes are free.
    pub(super) fn check_room(&self, asked: Asked) -> Result<Asked, Refusal> {
        if self.market.tickets_free() == 0 {
            Err(Refusal::Limit(LimitKind::Tickets))
        } else if self.plan.as_ref().is_some_and(|plan| self.lane_set_fits(plan, &asked)) {
            Ok(asked)
        } else {
            Err(Refusal::Limit(LimitKind::Lanes))
        }
    }

    fn last_seat_of(&self, plan: &Plan, customer: CustomerId) -> SeatId {
        if customer.is_none() || plan.policy.last_seat_within == Millis(0) {
            return SeatId::NONE;
        }
        let slot = self.customer_index.find(u128::from(customer.0), |s| self.customers.get(s).is_some_and(|c| c.id == customer));
        match slot.and_then(|s| self.customers.get(s)) {
            Some(known) if self.at.since(known.served_at) <= plan.policy.last_seat_within => known.seat,
            _ => SeatId::NONE,
        }
    }

    pub(super) fn commit_inbound(&mut self, change: Change) -> Outcome {
        if let Some(idle) = change.evicts {
            self.forget(idle);
        }
        let slot = match self.conversation_slot(change.conversation) {
            Some(slot) => slot,
            None if !change.act.needs_conversation() => NOWHERE,
            None => {
                let n = change.known_n.max(self.recently_closed.last_number(change.conversation));
                let slot = self.conversations.insert(Conversation::new(change.conversation, change.account, n));
                self.conversation_index.insert(change.conversation.0, slot);
                if self.version >= since::BEHAVIOURS {
                    self.behaviours.opened(change.conversation, n);
                }
                let (conversation, account) = (change.conversation, change.account);
                self.emit(Output::Conversation { conversation, account, life: Life::Opened });
                slot
            }
        };
        if let Some(c) = self.conversations.get_mut(slot) {
            self.dirty_conversations.mark(slot);
            c.customer = change.customer;
            c.account = change.account;
            // What the house notes by itself is no word of the customer's: it makes no silence shorter.
            let is_note = matches!(
                change.act,
                Act::Explain { .. } | Act::Flag { .. } | Act::Annotate(_) | Act::Task(super::task::Change::Update { .. })
            );
            if c.last_event_at == Timestamp(0) || !is_note {
                c.last_event_at = self.at;
            }
        }
        let speaks = matches!(
            change.act,
            Act::Begin { .. }
                | Act::Open { .. }
                | Act::Task(super::task::Change::Create { .. })
                | Act::Ask { .. }
                | Act::Say { .. }
                | Act::Mail { origin: Origin::Person | Origin::Program, .. }
        );
        match change.act {
            Act::Begin { with, asked } => {
                // The customer brings a new matter, so their next message is not also for a ticket.
                self.take_last_word(slot);
                self.begin(slot, with, &asked);
            }
            Act::Task(task) => self.commit_task(slot, task),
            Act::Attempt(attempt) => self.commit_attempt(change.conversation, change.account, attempt),
            Act::Open { opening, item } => {
                self.commit_opening(slot, opening);
                self.said(slot, item, change.late, change.reply_to);
                self.customer_wrote(slot);
            }
            Act::Ask { asked } => match asked.refused {
                Some(reason) => self.turn_away(slot, &asked, reason),
                None => self.enqueue_with_offer(slot, &asked, self.at, None),
            },
            Act::Say { item } => {
                self.said(slot, item, change.late, change.reply_to);
                self.customer_wrote(slot);
                self.rearm(slot);
                self.customer_speaks(slot);
                self.pass_to_ticket(slot, item);
            }
            Act::Mail { origin, agent, retry_minutes, begins } => {
                self.mailboxes.set(change.account, retry_minutes);
                self.commit_mail(slot, origin, agent, begins);
            }
            Act::Call(call) => {
                let is_speech = call.is_customer_speech();
                self.commit_call(slot, change.conversation, call);
                if is_speech {
                    self.customer_speaks(slot);
                }
            }
            Act::Recording { is_voicemail } => {
                self.item(slot, Item::Recording { is_voicemail });
                self.rearm(slot);
            }
            Act::Leave => self.customer_leaves(slot),
            Act::EndChat => self.end_chat(slot),
            Act::Fail => self.cut_contact(slot, tidegate_model::record::Exit::Failed),
            Act::CallBack { after } => self.call_back(slot, self.at + after),
            Act::Annotate(kind) => {
                self.item(slot, Item::Annotated { kind });
                match kind {
                    Annotation::VideoStarted => self.start_video(slot),
                    Annotation::Video => self.end_video(slot),
                    Annotation::AiUnanswered => self.discount_ai_replies(slot),
                    _ => {}
                }
                self.rearm(slot);
            }
            Act::Address => {
                self.item(slot, Item::Address);
                self.rearm(slot);
            }
            Act::Undelivered { n, why } => {
                self.item(slot, Item::Undelivered { n, why });
                self.undelivered(slot, n, why);
                self.rearm(slot);
            }
            Act::Flag { rule, gravity, shows } => {
                self.item(slot, Item::Flagged { rule, gravity, shows });
                self.rearm(slot);
            }
            Act::Explain { of, about } => {
                self.item(slot, Item::Explained { of, about });
                self.rearm(slot);
            }
            Act::Answer { contact, word } => {
                self.item(slot, Item::Answered { contact, word });
                self.order_answered(change.conversation, contact, word);
                self.rearm(slot);
            }
        }
        if speaks {
            self.heard(slot);
        }
        let (contact, n) = self.conversations.get(slot).map_or((ContactId::NONE, 0), |c| (c.contact, c.n));
        if !change.event.is_none() {
            self.dedup.insert(change.event.0, Kept { content: change.content, n });
        }
        Outcome::Done { contact, n }
    }

    fn said(&mut self, slot: u32, item: Item, late: Millis, reply_to: Option<u32>) {
        if let Some(n) = reply_to {
            self.item(slot, Item::InReplyTo { n });
        }
        if late > Millis(0) {
            self.item(slot, Item::Late { by: late });
        }
        self.item(slot, item);
    }

    pub(super) fn begin(&mut self, slot: u32, with: FirstOwner, asked: &Asked) {
        self.open_contact(slot, Start::Inbound);
        self.route_new(slot, with, asked);
    }

    pub(super) fn open_contact(&mut self, slot: u32, start: Start) {
        let contact = ContactId(self.next_contact);
        self.next_contact += 1;
        self.ledger.offered += 1;
        let Some(c) = self.conversations.get_mut(slot) else { return };
        self.contact_index.insert(contact.0.into(), slot);
        c.contact = contact;
        c.began_at = self.at;
        c.requested_at = Timestamp::NEVER;
        c.offered_at = Timestamp::NEVER;
        c.assigned_at = Timestamp::NEVER;
        c.offers = 0;
        c.segments = 0;
        c.seat = SeatId::NONE;
        c.queue_name = QueueName::NONE;
        c.owner = Owner::Bot;
        self.ledger.with_bot += 1;
        self.assignments.all.remove(&slot);
        self.item(slot, Item::Began { contact });
        self.start_dialogue(slot, start);
    }

    pub(super) fn route_new(&mut self, slot: u32, with: FirstOwner, asked: &Asked) {
        match (asked.refused, with) {
            (Some(reason), _) => self.turn_away(slot, asked, reason),
            (None, FirstOwner::Bot) => self.rearm(slot),
            (None, FirstOwner::Queue) => self.enqueue_with_offer(slot, asked, self.at, None),
        }
    }

    /// A rule or a queue refuses the contact. From version 10 on, its record names the queue and class that it asked for.
    fn turn_away(&mut self, slot: u32, asked: &Asked, reason: ReasonName) {
        let plan = self.plan.as_ref().filter(|_| self.version >= since::OUTCOMES);
        if let (Some(plan), Some(c)) = (plan, self.conversations.get_mut(slot)) {
            c.queue_name = plan.queues[usize::from(asked.queue)].name;
            c.class_name = plan.classes[usize::from(asked.class)].name;
        }
        self.exit(slot, Exit::Refused(reason));
    }

    /// Puts the contact into its queue; `arrived` is its seniority, `excluded` a seat that has just handed it on.
    pub(super) fn enqueue(&mut self, slot: u32, asked: &Asked, arrived: Timestamp, excluded: Option<SeatId>) {
        self.insert_ticket(slot, asked, arrived, excluded);
        self.enter_step(slot, 0);
        self.steps.extend(self.conversations.get(slot).map(|c| Step::FindSeat { conversation: slot, contact: c.contact }));
    }

    /// The first part of [`Self::enqueue`]; the caller chooses the step and starts the search.
    pub(super) fn insert_ticket(&mut self, slot: u32, asked: &Asked, arrived: Timestamp, excluded: Option<SeatId>) {
        let lane_set = self.lane_set(asked);
        self.join_lane_set(slot, lane_set);
        let Some(plan) = &self.plan else { return };
        let (queue, class) = (&plan.queues[usize::from(asked.queue)], plan.classes[usize::from(asked.class)]);
        let preferred_for = plan.policy.preferred_for;
        let name = queue.name;
        self.leave_owner(slot);
        let reserved = self.reserve_seat(asked.preferred, excluded);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.owner = Owner::Lane;
        c.queue = asked.queue;
        c.class = asked.class;
        c.weight = asked.weight;
        c.queue_name = name;
        c.class_name = class.name;
        c.step = 0;
        c.overdue = false;
        c.engagement = NOWHERE;
        c.requested_at = arrived;
        c.step_entered_at = self.at;
        c.reserved_until = if reserved.is_some() { self.at + preferred_for } else { Timestamp::NEVER };
        let contact = c.contact;
        let mut exclusions = Exclusions::NONE;
        if let Some(seat) = excluded {
            exclusions.push(seat);
        }
        let lane = LaneId(self.lane_sets[lane_set as usize].lanes[0][0]);
        let spec = TicketSpec { contact, lane, arrived, head_start: class.head_start, excluded: exclusions, reserved };
        let TicketSlot(ticket) = self.market.ticket_insert(spec);
        self.own_ticket(ticket, slot);
        if let Some(preferred) = self.routing.preferred.get(&slot) {
            crate::routing::steps::prefer(&mut self.market, TicketSlot(ticket), preferred);
        }
        if let Some(c) = self.conversations.get_mut(slot) {
            c.ticket = ticket;
        }
        self.ledger.waiting += 1;
        if !self.peak.is_empty() && !self.campaigns.has_contact(slot) {
            let length = self.inbound_lengths()[usize::from(asked.queue)];
            self.peak.enters(name, length, self.at);
        }
        self.queue_lengths[usize::from(asked.queue)] += 1;
        self.item(slot, Item::Queued { queue: name });
    }

    /// The market's handle of a preferred seat that is signed in and not excluded.
    pub(super) fn reserve_seat(&self, preferred: SeatId, excluded: Option<SeatId>) -> Option<SeatSlot> {
        if preferred.is_none() || excluded == Some(preferred) {
            return None;
        }
        let seat = self.seats.get(self.seat_slot(preferred)?)?;
        (seat.market != NOWHERE).then_some(SeatSlot(seat.market))
    }

    /// Adds a numbered item to the conversation's transcript.
    pub(super) fn item(&mut self, slot: u32, item: Item) {
        self.add_item(slot, item, item.is_for_customer());
    }

    pub(super) fn add_item(&mut self, slot: u32, item: Item, is_delivered: bool) {
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.n += 1;
        let seat = if c.owner == Owner::Seat { c.seat } else { SeatId::NONE };
        let (conversation, n, account) = (c.id, c.n, c.account);
        self.emit(Output::Transcript { conversation, n, seq: self.seq, at: self.at, seat, item });
        // What is said in an order's thread is for those who work on it.
        if is_delivered && !self.is_order(slot) {
            self.open_delivery(slot, account, conversation, n);
        }
        self.tell_guests(slot, conversation, n);
    }

    /// Sets the conversation's one deadline from where its contact stands.
    pub(super) fn rearm(&mut self, slot: u32) {
        let callback = self.beside.callbacks.get(&slot).copied();
        let order = self.order_next(slot);
        let held = self.conversations.get(slot).is_some_and(|c| self.awaits_order(c.id));
        let unanswerable = self.is_unanswerable(slot);
        let keeps_live = self.keeps_live();
        let review = self.conversations.get(slot).map_or(Timestamp::NEVER, |c| self.next_review(TicketSlot(c.ticket)));
        let Some(plan) = &self.plan else { return };
        let kept = self.conversations.get(slot).and_then(|c| match c.owner {
            Owner::Pending => Some(self.pending_deadline(plan, slot, c)),
            Owner::Aside => self.absent_assignee_until(slot),
            Owner::Nobody if order.is_none() => self.follow_up_until(c),
            _ => None,
        });
        let kept = kept.map(|at| at.min(order.unwrap_or(Timestamp::NEVER)));
        let Some(c) = self.conversations.get(slot) else { return };
        // Silence ends no order, and no call. A call keeps a deadline all the same, as every open contact does.
        let on_call = (self.calls.has(c.id) || self.videos.contains(&slot)).then(|| self.at + Millis(3_600_000));
        let idle = order.or(on_call).unwrap_or_else(|| self.idle_at(plan, slot, c));
        let starts_at = self.starts_at(slot);
        let patient = callback.is_some() || order.is_some();
        let waiting = self.conversations.get(slot).filter(|c| c.owner == Owner::Lane);
        let changes = waiting
            .map_or(Timestamp::NEVER, |c| wait::deadline(&plan.queues[usize::from(c.queue)], &self.wait_of(slot, c, patient)));
        let latest = self.timer_horizon(slot, self.at);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        let deadline = match c.owner {
            Owner::Lane => {
                // From version 7, inactivity does not end a contact that waits.
                let ends = if keeps_live { order.unwrap_or(Timestamp::NEVER) } else { idle };
                changes.min(ends).min(review)
            }
            Owner::Aside => match callback {
                Some(callback) => callback.due.min(order.unwrap_or(Timestamp::NEVER)),
                None if starts_at > Some(self.at) => starts_at.unwrap_or(idle),
                None if starts_at.is_some() => c.timer.deadline.min(self.at + AGAIN_AFTER),
                None if unanswerable || kept.is_some() => kept.unwrap_or(idle),
                // A customer who keeps writing must not put off the next attempt.
                None if keeps_live => c.timer.deadline.min(self.at + AGAIN_AFTER),
                None => self.at + AGAIN_AFTER,
            },
            Owner::Nobody if held => Timestamp::NEVER,
            // The offer has its own.
            Owner::Offer => Timestamp::NEVER,
            // A reply that is still being tried needs its conversation for the result.
            Owner::Nobody => {
                let retried = self.mailboxes.retry_for(c.account).map(|span| c.last_event_at + span + Millis(1));
                retried.into_iter().chain(kept).fold(idle, Timestamp::max)
            }
            Owner::Pending => kept.unwrap_or(idle),
            Owner::Bot | Owner::Seat | Owner::Manual => idle,
        };
        self.timers.set_staged(&mut c.timer, Timed::Conversation(slot), deadline, latest);
    }

    /// The conversation leaves the machine; a later event brings it back with the number it had.
    pub(super) fn forget(&mut self, slot: u32) {
        self.close_order(slot);
        self.beside.answered.remove(&slot);
        self.assignments.all.remove(&slot);
        if let Some(c) = self.conversations.remove(slot) {
            if self.version >= since::RECENTLY_CLOSED {
                self.recently_closed.add(&c, self.at);
            }
            self.behaviours.closed(c.id);
            self.conversation_index.remove(c.id.0, slot);
            self.dirty_conversations.mark(slot);
            self.emit(Output::Conversation { conversation: c.id, account: c.account, life: Life::Closed });
        }
    }

    /// The waiting contact of a rescinded or returned offer stands in its lane again, at its seniority.
    pub(super) fn back_to_lane(&mut self, slot: u32) {
        self.dirty_conversations.mark(slot);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        debug_assert_eq!(c.owner, Owner::Offer, "only an offered contact returns to its lane");
        c.owner = Owner::Lane;
        c.engagement = NOWHERE;
        let (ticket, contact, reserved_until) = (c.ticket, c.contact, c.reserved_until);
        self.ledger.in_offer -= 1;
        self.ledger.waiting += 1;
        self.market.ticket_return(TicketSlot(ticket));
        if reserved_until <= self.at {
            // It ran out while the offer was out: nobody later in the lane may pass because of it.
            self.free_reservation(slot);
        } else {
            self.rearm(slot);
            self.steps.push_back(Step::FindSeat { conversation: slot, contact });
        }
        // Deadlines do not fire during an offer. One that has passed goes first, or offers in a row would put it off for ever.
        if self.keeps_live() && self.wait_is_due(slot) {
            self.steps.push_front(Step::ConversationDue { conversation: slot });
        }
    }

    /// Whether the policy has something due for a waiting contact.
    fn wait_is_due(&self, slot: u32) -> bool {
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return false };
        let wait = self.wait_of(slot, c, self.is_order(slot) || self.is_called_back(slot));
        wait::deadline(&plan.queues[usize::from(c.queue)], &wait).min(self.order_next(slot).unwrap_or(Timestamp::NEVER)) <= self.at
    }

    /// An offer is out for the contact.
    pub(super) fn offered(&mut self, slot: u32, engagement: u32, seat: SeatId, _offer: OfferId) {
        self.dirty_conversations.mark(slot);
        let at = self.at;
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.offers = c.offers.saturating_add(1);
        if c.owner == Owner::Offer {
            return;
        }
        c.owner = Owner::Offer;
        c.engagement = engagement;
        c.seat = seat;
        c.offered_at = c.offered_at.min(at);
        self.ledger.waiting -= 1;
        self.ledger.in_offer += 1;
        self.rearm(slot);
    }
}

/// Whether the class of a request goes straight to people.
pub(super) fn is_direct(plan: &Plan, request: &ContactRequest) -> bool {
    let named = if request.class.is_none() { Some(plan.default_class) } else { plan.class(request.class) };
    let class = plan.tagged(&request.tags).1.or(named);
    class.is_some_and(|class| plan.classes[usize::from(class)].direct)
}

/// How long a conversation may be without an event: as its class says, once it has asked for an agent.
pub(super) fn idle_close_after(plan: &Plan, c: &Conversation) -> Millis {
    match c.owner {
        Owner::Lane | Owner::Offer | Owner::Seat | Owner::Aside | Owner::Pending => {
            plan.classes[usize::from(c.class)].idle_close_after
        }
        Owner::Nobody | Owner::Bot | Owner::Manual => plan.policy.idle_close_after,
    }
}
