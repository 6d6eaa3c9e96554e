//! Work that is owed to a customer: in an asynchronous queue, an unanswered message or a promise. From version 11 on.
//!
//! Only an answer or a person ends it. What is not owed may close by itself, as its queue says.

use super::Tenant;
use super::inbound::idle_close_after;
use super::state::{Conversation, Owner};
use crate::policy::plan::Plan;
use tidegate_model::output::{Item, RequeueReason};
use tidegate_model::policy::AutoClose;
use tidegate_model::record::Exit;
use tidegate_model::{ContactId, SeatId, Timestamp, since};

impl Tenant {
    /// Whether the conversation's open contact is owed work. Tasks and calls never are.
    pub(super) fn is_owed(&self, slot: u32) -> bool {
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return false };
        let has_queue = !matches!(c.owner, Owner::Nobody | Owner::Bot | Owner::Manual) && self.starts_at(slot).is_none();
        let is_async = has_queue && plan.queues[usize::from(c.queue)].asynchronous.is_some();
        if self.version < since::OWED_WORK || !is_async || c.dialogue.is_task || self.is_call(slot) {
            return false;
        }
        let is_snoozed = c.owner == Owner::Pending && self.wakes_at(slot).is_some();
        is_snoozed || self.is_called_back(slot) || c.dialogue.expects_agent()
    }

    /// Whether the contact is written, and its queue closes nothing by itself.
    pub(super) fn is_ended_only_by_agent(&self, slot: u32) -> bool {
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return false };
        let queue = plan.queues.get(usize::from(c.queue)).filter(|_| !c.dialogue.is_task && !self.is_call(slot));
        queue.is_some_and(|queue| queue.workflow().auto_close == AutoClose::Never)
    }

    /// The customer has ended the chat.
    pub(super) fn end_chat(&mut self, slot: u32) {
        // The last reply may have been a promise, which only its author knows.
        let is_kept = self.is_ended_only_by_agent(slot) && self.assignee(slot).is_some();
        if !is_kept && !self.is_owed(slot) {
            return self.customer_leaves(slot);
        }
        self.item(slot, Item::CustomerEndedChat);
        if let Some(seat) = self.assignee(slot) {
            self.tell_assignee(slot, seat);
        }
        self.rearm(slot);
    }

    /// An agent's program has given up waiting for the customer, who may have written meanwhile.
    pub(super) fn time_out(&mut self, engagement: u32) -> ContactId {
        match self.engagements.get(engagement).filter(|e| self.is_owed(e.conversation)).map(|e| e.contact) {
            Some(contact) => {
                self.give_back(engagement, SeatId::NONE, RequeueReason::Idle);
                contact
            }
            None => self.end(engagement, Exit::TimedOut),
        }
    }

    /// Nobody has been able to write to the customer for a long time. A person now gets the contact all the same, to close it.
    pub(super) fn release_unanswerable(&mut self, slot: u32) {
        self.beside.answered.remove(&slot);
        self.comes_back(slot);
    }

    /// When a conversation has been silent for too long.
    #[inline]
    pub(super) fn idle_at(&self, plan: &Plan, slot: u32, c: &Conversation) -> Timestamp {
        let by_clock = c.last_event_at + idle_close_after(plan, c);
        if !matches!(c.owner, Owner::Seat | Owner::Pending) {
            return by_clock;
        }
        let queue = &plan.queues[usize::from(c.queue)];
        let waits_for_customer = || c.owner == Owner::Pending || (c.dialogue.waits_for_customer() && self.is_keepable(slot));
        match queue.workflow().auto_close {
            AutoClose::Never if waits_for_customer() => Timestamp::NEVER,
            AutoClose::After(span) if waits_for_customer() => queue.after_open(&plan.policy, c.last_event_at, span),
            _ => by_clock,
        }
    }

    /// Call when something other than the conversation's last event has changed [`Self::idle_at`].
    pub(super) fn review_idle_time(&mut self, slot: u32) {
        let has_agent = self.conversations.get(slot).is_some_and(|c| matches!(c.owner, Owner::Seat | Owner::Pending));
        if has_agent && self.version >= since::OWED_WORK {
            self.rearm(slot);
        }
    }
}
