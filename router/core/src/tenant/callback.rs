//! Who waits and stands in no lane: customers who want to be called back, and those to whom nobody can write now. Both keep their place.
//!
//! Without a time the contact stays where it stands: it is called back when its turn comes, and no patience of the policy ends
//! it. With one it leaves its lane until then and comes back at its old seniority. A call that reaches nobody is tried again as
//! the queue says. The agent who gets it sees the wish in the transcript.
//!
//! Providers of chat take so many answers after a customer's word, and none until he speaks again. A contact that has used them up is
//! offered to nobody: an agent could only read it. Whoever looks for it finds that out and sets it aside; the customer's next word brings it
//! back.

use super::inbound::Asked;
use super::state::{Conversation, NOWHERE, Owner, Step};
use super::{Delta, Tenant, matching};
use serde::{Deserialize, Serialize};
use tidegate_model::output::{Item, Rescind};
use tidegate_model::record::Exit;
use tidegate_model::{ContactId, Millis, SeatId, Timestamp, since};

/// How long a contact that may come back waits for a free ticket before it asks again.
pub(super) const AGAIN_AFTER: Millis = Millis(60_000);
/// For how long a carrier's failures cost a callback no attempt. Its first attempt may come after a long weekend.
const EXCUSED_FOR: Millis = Millis(5 * 86_400_000);

/// What a customer was promised in place of a wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Callback {
    /// Not before this moment.
    pub(super) due: Timestamp,
    /// Calls that reached nobody.
    pub(super) attempts: u8,
}

impl Tenant {
    /// Whether the contact of a conversation is to be called back.
    pub(super) fn is_called_back(&self, conversation: u32) -> bool {
        !self.beside.callbacks.is_empty() && self.beside.callbacks.contains_key(&conversation)
    }

    /// The waiting customer wants to be called back, not before `due`.
    pub(super) fn call_back(&mut self, slot: u32, due: Timestamp) {
        let attempts = self.beside.callbacks.get(&slot).map_or(0, |callback| callback.attempts);
        self.beside.callbacks.insert(slot, Callback { due, attempts });
        self.unassign(slot);
        self.item(slot, Item::CallbackAsked { due });
        let Some(c) = self.conversations.get(slot) else { return };
        let owner = c.owner;
        if due <= self.at && owner != Owner::Aside {
            self.call_changed(slot);
            return self.rearm(slot);
        }
        if owner == Owner::Offer {
            self.withdraw_offers(slot, Rescind::CustomerLeft);
        }
        self.set_aside(slot);
    }

    /// The customer's first message makes a callback a written contact, which has an assignee and leaves its agent room for others.
    pub(super) fn callback_became_written(&mut self, slot: u32) {
        if let Some(c) = self.conversations.get(slot).filter(|c| c.owner == Owner::Seat) {
            self.assign_on_accept(slot, c.seat);
        }
        self.call_changed(slot);
    }

    /// The contact leaves its lane, or its agent, until it may come back.
    pub(super) fn set_aside(&mut self, slot: u32) {
        self.leave_owner(slot);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        c.owner = Owner::Aside;
        c.engagement = NOWHERE;
        self.ledger.waiting += 1;
        self.rearm(slot);
    }

    /// Whether what a contact was set aside for is over.
    pub(super) fn may_come_back(&self, slot: u32) -> bool {
        match self.starts_at(slot).or(self.beside.callbacks.get(&slot).map(|callback| callback.due)) {
            Some(due) => due <= self.at,
            None => !self.is_unanswerable(slot) && self.absent_assignee_until(slot).is_none(),
        }
    }

    /// Whether the customer's provider takes no more answers to him.
    pub(super) fn is_unanswerable(&self, slot: u32) -> bool {
        let Some(answered) = self.beside.answered.get(&slot) else { return false };
        let most = self.conversations.get(slot).and_then(|c| self.beside.answers.get(&c.account));
        most.is_some_and(|most| answered >= most)
    }

    /// An offer that a search has planned; of a contact to whose customer nobody can write, that it is set aside, and that the search goes on.
    pub(super) fn unless_unanswerable(&self, planned: (Delta, u32), step: Step) -> (Delta, u32) {
        let (false, Delta::Matched(matching::Change::Offer { choice, .. })) = (self.beside.answered.is_empty(), &planned.0) else {
            return planned;
        };
        let conversation = self.ticket_owner[choice.ticket.0 as usize];
        if !self.is_unanswerable(conversation) || self.is_called_back(conversation) || self.market.ticket_is_held(choice.ticket) {
            return planned;
        }
        (Delta::Matched(matching::Change::Withhold { conversation, again: step }), planned.1)
    }

    /// What the customer's provider counts of answers to him has changed: by `count`, from what it was.
    pub(super) fn count_answers(&mut self, slot: u32, count: impl Fn(u16) -> u16) {
        let account = self.conversations.get(slot).map(|c| c.account);
        if self.version < since::ANSWER_LIMITS || !account.is_some_and(|account| self.beside.answers.contains_key(&account)) {
            return;
        }
        let answered = self.beside.answered.entry(slot).or_default();
        *answered = count(*answered);
        self.look_aside(slot);
    }

    /// The customer spoke: his provider takes answers again.
    pub(super) fn heard(&mut self, slot: u32) {
        if let Some(answered) = self.beside.answered.get_mut(&slot) {
            *answered = 0;
            self.look_aside(slot);
        }
    }

    /// What is known of a customer's answers has changed.
    fn look_aside(&mut self, slot: u32) {
        let is_aside = |tenant: &Self| tenant.conversations.get(slot).is_some_and(|c| c.owner == Owner::Aside);
        if is_aside(self) && !self.is_called_back(slot) && !self.is_unanswerable(slot) {
            self.comes_back(slot);
        }
        if self.beside.answered.get(&slot) == Some(&0) && !is_aside(self) {
            self.beside.answered.remove(&slot);
        }
    }

    /// The contact stands in its queue again, as long as it has waited in all.
    pub(super) fn comes_back(&mut self, slot: u32) {
        if let Some(start) = self.schedule.starts.get(&slot).copied() {
            return if self.may_come_back(slot) { self.start_scheduled(slot, start) } else { self.rearm(slot) };
        }
        if self.market.tickets_free() == 0 {
            if let Some(callback) = self.beside.callbacks.get_mut(&slot) {
                callback.due = self.at + AGAIN_AFTER;
            }
            return self.rearm(slot);
        }
        let Some(c) = self.conversations.get(slot) else { return };
        let extra = self.lane_sets.get(c.lane_set as usize).map_or_else(Default::default, |set| set.extra);
        let asked = Asked { queue: c.queue, class: c.class, weight: c.weight, extra, preferred: SeatId::NONE, refused: None };
        let seniority = c.requested_at;
        self.enqueue_for_assignee(slot, &asked, seniority);
    }

    /// The agent reached nobody: it is tried again, or the contact leaves.
    pub(super) fn callback_missed(&mut self, engagement: u32) -> ContactId {
        self.end_callback_attempt(engagement, true)
    }

    /// The carrier has failed. After some days the number itself is the likely cause, and the attempt counts.
    pub(super) fn callback_not_placed(&mut self, conversation: u32, seat: SeatId) {
        let is_theirs = |c: &&Conversation| c.owner == Owner::Seat && c.seat == seat && self.is_called_back(conversation);
        if let Some(c) = self.conversations.get(conversation).filter(is_theirs) {
            self.end_callback_attempt(c.engagement, self.at.since(c.began_at) > EXCUSED_FOR);
        }
    }

    fn end_callback_attempt(&mut self, engagement: u32, counts: bool) -> ContactId {
        let Some((contact, slot)) = self.engagements.get(engagement).map(|e| (e.contact, e.conversation)) else {
            return ContactId::NONE;
        };
        let queue = self.conversations.get(slot).map_or(0, |c| usize::from(c.queue));
        let rule = self.plan.as_ref().map(|plan| (plan.queues[queue].callback_attempts, plan.queues[queue].callback_again_after));
        let (most, again_after) = rule.unwrap_or((1, Millis(0)));
        let due = self.at + again_after;
        let again = self.beside.callbacks.get_mut(&slot).is_some_and(|callback| {
            callback.attempts = callback.attempts.saturating_add(counts.into());
            callback.due = due;
            callback.attempts < most
        });
        if again {
            self.item(slot, Item::CallbackMissed { due });
            self.set_aside(slot);
        } else {
            self.exit(slot, Exit::CallbackNotReached);
        }
        self.end_segment(engagement);
        contact
    }
}
