//! Orders (工单): what cannot be settled while the customer waits becomes a contact of its own, with a deadline, in a thread of its own.
//!
//! It stands in a lane like any other contact and is offered, accepted, transferred and ended like one; no patience and no silence ends it.
//! Before it is late it is told and goes into the overdue tier; once late it may go to another queue, and is told again every day. When it is
//! done, the customer is asked in his own thread whether it is solved; a "no" lets it begin again, as often as its kind allows.
//! His thread stays in memory until then. What an order is about stands in a note, which no decision reads.

use super::Tenant;
use super::inbound::Asked;
use super::state::{Conversation, Extra, Owner, Step};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::input::FirstOwner;
use tidegate_model::name::mix;
use tidegate_model::output::{Item, Life, LimitKind, Output, Refusal};
use tidegate_model::survey::{Question, Questions, Word};
use tidegate_model::{ClaimId, ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId, Timestamp, since};

/// Most open orders of a tenant; of its conversations they may be an eighth.
pub const ORDERS_MAX: u32 = 1 << 16;
/// How often a late order is told again.
const TOLD_AGAIN_AFTER: Millis = Millis(24 * 3_600_000);
/// How long the customer has to say whether it is solved.
pub(super) const ANSWERED_WITHIN: Millis = Millis(7 * 24 * 3_600_000);
/// How long an order that begins again waits for a free ticket before it asks again.
const AGAIN_AFTER: Millis = Millis(60_000);

/// Where an order stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum OrderStage {
    /// There is time.
    OnTime,
    /// It will soon be late, which was told.
    Warned,
    /// It is late.
    Late {
        /// When that is told again.
        again: Timestamp,
    },
    /// It is done, and the customer is asked whether it is solved.
    Asked {
        /// How long he has to say so.
        until: Timestamp,
    },
    /// He says that it is not solved: it begins again.
    Reopened {
        /// When.
        at: Timestamp,
    },
}

/// An order.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Order {
    /// Its newest contact.
    contact: ContactId,
    /// The customer's thread.
    from: ConversationId,
    kind: ReasonName,
    due: Timestamp,
    takes: Millis,
    warn_before: Millis,
    escalates_to: QueueName,
    /// How often it may still begin again.
    reopens: u8,
    stage: OrderStage,
}

/// An order as the platform's API lists it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OrderView {
    /// Its own thread.
    pub conversation: ConversationId,
    /// Its newest contact.
    pub contact: ContactId,
    /// The customer's thread.
    pub from: ConversationId,
    /// Which kind of the policy's.
    pub kind: ReasonName,
    /// By when it is, or was, to be done.
    pub due: Timestamp,
    /// Where it stands.
    pub stage: OrderStage,
    /// Its queue.
    pub queue: QueueName,
    /// Who has it; none while it waits.
    pub seat: SeatId,
}

/// What a planned order needs.
#[derive(Debug)]
pub(super) struct NewOrder {
    engagement: u32,
    id: ConversationId,
    kind: ReasonName,
    takes: Millis,
    asked: Asked,
    has_note: bool,
    evicts: Option<u32>,
}

impl Order {
    /// When something of it changes by itself.
    pub(super) const fn next(&self) -> Timestamp {
        match self.stage {
            OrderStage::OnTime => self.due.before(self.warn_before),
            OrderStage::Warned => self.due,
            OrderStage::Late { again: at } | OrderStage::Asked { until: at } | OrderStage::Reopened { at } => at,
        }
    }
}

impl Tenant {
    /// Whether a conversation is an order's own.
    pub(super) fn is_order(&self, slot: u32) -> bool {
        !self.beside.orders.is_empty() && self.beside.orders.contains_key(&slot)
    }

    /// When the order of a conversation changes by itself, if it is one.
    pub(super) fn order_next(&self, slot: u32) -> Option<Timestamp> {
        self.beside.orders.get(&slot).map(Order::next)
    }

    /// The customer's conversation, if this one is a ticket's own.
    pub(super) fn ticket_origin(&self, slot: u32) -> Option<ConversationId> {
        self.beside.orders.get(&slot).map(|order| order.from)
    }

    /// Whether a conversation is a ticket that is not yet nearly due.
    pub(super) fn is_ticket_on_time(&self, slot: u32) -> bool {
        self.beside.orders.get(&slot).is_some_and(|order| order.stage == OrderStage::OnTime)
    }

    /// Whether a customer's thread is still needed by an order that came of it.
    pub(super) fn awaits_order(&self, conversation: ConversationId) -> bool {
        !self.beside.order_threads.is_empty() && self.beside.order_threads.contains_key(&conversation)
    }

    /// Open orders, by their place in memory. O(orders).
    pub fn orders(&self) -> Vec<OrderView> {
        let view = |(slot, order): (&u32, &Order)| {
            let c = self.conversations.get(*slot)?;
            let keeper = || self.contact_status(c.id).and_then(|status| status.assignee()).unwrap_or(SeatId::NONE);
            let seat = if c.owner == Owner::Seat { c.seat } else { keeper() };
            let Order { contact, from, kind, due, stage, .. } = *order;
            Some(OrderView { conversation: c.id, contact, from, kind, due, stage, queue: c.queue_name, seat })
        };
        self.beside.orders.iter().filter_map(view).collect()
    }

    pub(super) fn plan_order(
        &self,
        seat: u32,
        claim: ClaimId,
        kind: ReasonName,
        urgent: bool,
        has_note: bool,
    ) -> Result<NewOrder, Refusal> {
        let engagement = self.active(seat, claim)?;
        let plan = self.plan.as_ref().ok_or(Refusal::NoPolicy)?;
        let from = self.engagements.get(engagement).map_or(super::NOWHERE, |e| e.conversation);
        let c = self.conversations.get(from).ok_or(Refusal::ClaimGone)?;
        if self.guest_role(engagement).is_some() || self.is_order(from) {
            return Err(Refusal::Unfit);
        }
        let rule = plan.order(kind).ok_or(Refusal::Malformed)?;
        if self.beside.orders.len() as u32 >= ORDERS_MAX.min(self.limits.conversations / 8) {
            return Err(Refusal::Limit(LimitKind::Orders));
        }
        let evicts = self.plan_room()?;
        if self.market.tickets_free() == 0 {
            return Err(Refusal::Limit(LimitKind::Tickets));
        }
        let asked = self.asked_of_order(rule.queue, rule.class, c.weight);
        if !self.lane_set_fits(plan, &asked) {
            return Err(Refusal::Limit(LimitKind::Lanes));
        }
        // Contacts are counted and never used twice, so neither is this; two rounds of mixing keep it apart from ids that channels derive.
        let half = |salt: u64| u128::from(mix(mix(self.next_contact ^ salt) ^ u64::from(self.id.0)));
        let id = ConversationId(half(0x006f_7264_6572_0000) << 64 | half(0x7374_616e_6473_0000));
        if self.conversation_slot(id).is_some() {
            return Err(Refusal::AlreadyOpen);
        }
        let takes = if urgent { rule.urgent_due } else { rule.due };
        Ok(NewOrder { engagement, id, kind, takes, asked, has_note, evicts })
    }

    fn asked_of_order(&self, queue: u16, class: u16, weight: u16) -> Asked {
        Asked { queue, class, weight, extra: Extra::default(), preferred: SeatId::NONE, refused: None }
    }

    /// The order's contact, and the number of the item that tells the customer's thread of it.
    pub(super) fn make_order(&mut self, new: &NewOrder) -> (ContactId, u32) {
        let nothing = (ContactId::NONE, 0);
        let Some((from, seat)) = self.engagements.get(new.engagement).map(|e| (e.conversation, e.seat)) else { return nothing };
        let seat = self.seats.get(seat).map_or(SeatId::NONE, |seat| seat.id);
        let Some((customer, account, from_id)) = self.conversations.get(from).map(|c| (c.customer, c.account, c.id)) else {
            return nothing;
        };
        let Some(rule) = self.plan.as_ref().and_then(|plan| plan.order(new.kind)) else { return nothing };
        let due = self.at + new.takes;
        let order = Order {
            contact: ContactId::NONE,
            from: from_id,
            kind: new.kind,
            due,
            takes: new.takes,
            warn_before: rule.warn_before,
            escalates_to: rule.escalates_to,
            reopens: rule.reopens,
            stage: OrderStage::OnTime,
        };
        if let Some(idle) = new.evicts {
            self.forget(idle);
        }
        let mut thread = Conversation::new(new.id, account, 0);
        thread.customer = customer;
        thread.last_event_at = self.at;
        let slot = self.conversations.insert(thread);
        self.conversation_index.insert(new.id.0, slot);
        self.emit(Output::Conversation { conversation: new.id, account, life: Life::Opened });
        self.beside.orders.insert(slot, order);
        self.beside.order_threads.entry(from_id).or_default().push(slot);
        self.begin_order(slot, &new.asked);
        if new.has_note {
            self.item(slot, Item::Whispered { seat });
        }
        self.dirty_conversations.mark(from);
        self.item(from, Item::OrderMade { order: new.id, due });
        let n = self.conversations.get(from).map_or(0, |c| c.n);
        (self.conversations.get(slot).map_or(ContactId::NONE, |c| c.contact), n)
    }

    fn begin_order(&mut self, slot: u32, asked: &Asked) {
        let Some(Order { from, kind, due, .. }) = self.beside.orders.get(&slot).copied() else { return };
        self.dirty_conversations.mark(slot);
        self.item(slot, Item::Order { from, kind, due });
        self.begin(slot, FirstOwner::Queue, asked);
        let contact = self.conversations.get(slot).map_or(ContactId::NONE, |c| c.contact);
        if let Some(order) = self.beside.orders.get_mut(&slot) {
            order.contact = contact;
        }
    }

    /// Its contact has left: done, or taken back.
    pub(super) fn order_left(&mut self, slot: u32, contact: ContactId, served: bool) {
        let account = self.conversations.get(slot).map(|c| c.account);
        if !served || !account.is_some_and(|account| self.can_be_asked(account)) {
            return self.close_order(slot);
        }
        let until = self.at + ANSWERED_WITHIN;
        let Some(order) = self.beside.orders.get_mut(&slot) else { return };
        order.stage = OrderStage::Asked { until };
        let from = order.from;
        if let Some(from) = self.conversation_slot(from) {
            self.dirty_conversations.mark(from);
            self.item(from, Item::Surveyed { contact, questions: Questions::of(&[Question::Solved]) });
        }
    }

    /// The customer says of one of his orders whether it is solved.
    pub(super) fn order_answered(&mut self, conversation: ConversationId, contact: ContactId, word: Word) {
        let Some(slots) = self.beside.order_threads.get(&conversation) else { return };
        let asked = |slot: &&u32| {
            let order = self.beside.orders.get(slot);
            order.is_some_and(|order| order.contact == contact && matches!(order.stage, OrderStage::Asked { .. }))
        };
        let Some(&slot) = slots.iter().find(asked).filter(|_| word.question() == Question::Solved) else { return };
        let at = self.at;
        match self.beside.orders.get_mut(&slot) {
            Some(order) if word.value() == 0 && order.reopens > 0 => {
                order.reopens -= 1;
                order.stage = OrderStage::Reopened { at };
            }
            _ => self.close_order(slot),
        }
        self.rearm(slot);
    }

    /// It is one no more: both threads leave memory as others do.
    pub(super) fn close_order(&mut self, slot: u32) {
        let Some(order) = self.beside.orders.remove(&slot) else { return };
        if let Some(slots) = self.beside.order_threads.get_mut(&order.from) {
            slots.retain(|other| *other != slot);
            if slots.is_empty() {
                self.beside.order_threads.remove(&order.from);
            }
        }
        if let Some(from) = self.conversation_slot(order.from) {
            self.rearm(from);
        }
    }

    /// Its time has come to be told, to be escalated, to begin again, or to be forgotten.
    pub(super) fn order_is_due(&mut self, slot: u32) {
        let at = self.at;
        let Some(order) = self.beside.orders.get_mut(&slot) else { return };
        let (due, escalates_to) = (order.due, order.escalates_to);
        match order.stage {
            OrderStage::OnTime => {
                order.stage = OrderStage::Warned;
                self.item(slot, Item::OrderWarned { due });
                self.hurry(slot);
            }
            OrderStage::Warned => {
                order.stage = OrderStage::Late { again: at + TOLD_AGAIN_AFTER };
                self.item(slot, Item::OrderLate { due });
                self.escalate(slot, escalates_to);
                self.hurry(slot);
            }
            OrderStage::Late { .. } => {
                order.stage = OrderStage::Late { again: at + TOLD_AGAIN_AFTER };
                self.item(slot, Item::OrderLate { due });
                if self.wakes_at(slot).is_none() {
                    self.return_ticket(slot);
                }
            }
            OrderStage::Asked { .. } => self.close_order(slot),
            OrderStage::Reopened { .. } => self.reopen(slot),
        }
        self.dirty_conversations.mark(slot);
        self.rearm(slot);
    }

    /// A reply ends no ticket, so a pending one needs its agent again.
    fn return_ticket(&mut self, slot: u32) {
        if self.version >= since::TICKET_REPLIES {
            self.wake_if_pending(slot, tidegate_model::output::Wake::Snooze);
        }
    }

    /// A waiting order goes before whatever is not overdue.
    fn hurry(&mut self, slot: u32) {
        self.return_ticket(slot);
        // It has waited for an assignee who is signed out.
        let is_aside = self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Aside);
        if is_aside && self.version >= since::TICKET_REPLIES && self.may_come_back(slot) {
            self.comes_back(slot);
        }
        let Some(c) = self.conversations.get_mut(slot).filter(|c| c.owner == Owner::Lane && !c.overdue) else { return };
        c.overdue = true;
        let contact = c.contact;
        self.settle_lane(slot);
        self.steps.push_back(Step::FindSeat { conversation: slot, contact });
    }

    /// A late order that still waits goes to the queue that its kind names for that.
    fn escalate(&mut self, slot: u32, queue: QueueName) {
        let Some(c) = self.conversations.get(slot).filter(|c| c.owner == Owner::Lane) else { return };
        let Some(plan) = &self.plan else { return };
        let Some(queue) = plan.queue(queue).filter(|queue| *queue != c.queue) else { return };
        let asked = self.asked_of_order(queue, c.class, c.weight);
        if self.lane_set_fits(plan, &asked) {
            let seniority = c.requested_at;
            self.enqueue(slot, &asked, seniority, None);
        }
    }

    fn reopen(&mut self, slot: u32) {
        let (Some(order), Some(plan), Some(c)) = (self.beside.orders.get(&slot), &self.plan, self.conversations.get(slot)) else {
            return;
        };
        // The kind may have gone with its policy: then the order goes where its queue went.
        let gone =
            || (plan.heir(c.queue_name).unwrap_or(plan.default_queue), plan.class(c.class_name).unwrap_or(plan.default_class));
        let (queue, class) = plan.order(order.kind).map_or_else(gone, |rule| (rule.queue, rule.class));
        let asked = self.asked_of_order(queue, class, c.weight);
        let fits = self.market.tickets_free() > 0 && self.lane_set_fits(plan, &asked);
        let (at, due) = (self.at + AGAIN_AFTER, self.at + order.takes);
        let Some(order) = self.beside.orders.get_mut(&slot) else { return };
        if !fits {
            order.stage = OrderStage::Reopened { at };
            return;
        }
        (order.stage, order.due) = (OrderStage::OnTime, due);
        self.begin_order(slot, &asked);
    }
}
