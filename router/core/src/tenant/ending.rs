//! How a contact leaves its owner and ends, and what is remembered of its customer.

use super::Tenant;
use super::state::{Customer, NOWHERE, Owner};
use tidegate_matcher::market::TicketSlot;
use tidegate_model::output::{Item, Output};
use tidegate_model::policy::Delivery;
use tidegate_model::record::{ContactRecord, Direction, Exit};
use tidegate_model::{AccountId, ContactId, CustomerId, ReasonName, SeatId, Timestamp, since};

impl Tenant {
    pub(super) fn customer_leaves(&mut self, slot: u32) {
        let Some(c) = self.conversations.get(slot) else { return };
        let unserved = if self.is_called_back(slot) { Exit::CallbackDeclined } else { Exit::AbandonedWaiting };
        match c.owner {
            Owner::Bot => self.exit(slot, Exit::AbandonedWithBot),
            // Nobody has waited yet.
            Owner::Aside if self.starts_at(slot).is_some() => self.exit(slot, Exit::Cancelled(ReasonName::NONE)),
            Owner::Lane | Owner::Manual | Owner::Aside => self.exit(slot, unserved),
            Owner::Offer => {
                self.withdraw_offers(slot, tidegate_model::output::Rescind::CustomerLeft);
                self.exit(slot, unserved);
            }
            Owner::Seat => {
                let engagement = c.engagement;
                self.exit(slot, Exit::CustomerLeft);
                self.end_segment(engagement);
            }
            Owner::Pending => self.exit(slot, Exit::CustomerLeft),
            Owner::Nobody => {}
        }
    }

    /// Ends an open contact, whoever has it.
    pub(super) fn cut_contact(&mut self, slot: u32, exit: Exit) {
        let Some((owner, engagement)) = self.conversations.get(slot).map(|c| (c.owner, c.engagement)) else { return };
        if owner == Owner::Offer {
            self.withdraw_offers(slot, tidegate_model::output::Rescind::CustomerLeft);
        }
        self.exit(slot, exit);
        if owner == Owner::Seat {
            self.end_segment(engagement);
        }
    }

    /// The contact leaves by this exit: its record is written, its conversation stays for what may come.
    pub(super) fn exit(&mut self, slot: u32, exit: Exit) {
        let exit =
            if self.campaigns.has_contact(slot) { self.end_campaign_contact(slot, exit) } else { self.true_exit(slot, exit) };
        self.settle_missed_start(slot, exit);
        let first_requested_at = self.end_assignment(slot);
        // The item first: while the seat still owns the contact, its desk sees the end.
        self.item(slot, Item::Ended { exit });
        self.leave_owner(slot);
        self.leave_lane_set(slot);
        self.routing.preferred.remove(&slot);
        self.schedule.timeouts.remove(&slot);
        if self.is_called_back(slot) {
            self.beside.callbacks.remove(&slot);
        }
        let (at, version) = (self.at, self.version);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        // A contact that silence ended would take its thread along in the same entry. Whoever writes in that moment was numbered without the
        // item above, and two items of his thread would have one number.
        if version >= since::IDLE_AFTER_EXIT {
            c.last_event_at = at;
        }
        let some = |t: Timestamp| (t != Timestamp::NEVER).then_some(t);
        let is_inbound = c.dialogue.direction == Direction::Inbound;
        let record = ContactRecord {
            contact: c.contact,
            conversation: c.id,
            account: c.account,
            customer: c.customer,
            queue: c.queue_name,
            class: c.class_name,
            began_at: c.began_at,
            requested_at: some(first_requested_at.unwrap_or(c.requested_at)).filter(|_| is_inbound),
            offered_at: some(c.offered_at),
            assigned_at: some(c.assigned_at),
            ended_at: self.at,
            exit,
            seat: c.seat,
            offers: c.offers,
            segments: c.segments,
        };
        self.contact_index.remove(c.contact.0.into(), slot);
        c.contact = ContactId::NONE;
        c.engagement = NOWHERE;
        let (customer, seat, served) = (c.customer, c.seat, exit == Exit::Served);
        self.customer_index.prefetch(u128::from(customer.0));
        self.ledger.exits.count(if self.version >= since::CANCELLED_TOTAL { exit } else { crate::ledger::stored::nearest(exit) });
        self.emit(Output::Contact(record));
        self.await_follow_up(slot, served);
        if self.is_order(slot) {
            self.end_ticket_replies(slot, if served { seat } else { SeatId::NONE });
            self.order_left(slot, record.contact, served);
        } else if served {
            self.remember(customer, seat);
            let questions = self.plan.as_ref().and_then(|plan| plan.survey(record.queue, record.contact));
            if let Some(questions) = questions.filter(|_| is_inbound && self.can_be_asked(record.account)) {
                self.item(slot, Item::Surveyed { contact: record.contact, questions });
            }
        }
        self.rearm(slot);
    }

    /// Whether the customers of an account see questions: those who read the transcript do.
    pub(super) fn can_be_asked(&self, account: AccountId) -> bool {
        self.account(account).is_some_and(|account| account.delivery == Delivery::View)
    }

    /// Takes the contact from whoever owns it, in the ledger and in the market.
    pub(super) fn leave_owner(&mut self, slot: u32) {
        self.dirty_conversations.mark(slot);
        let Some(c) = self.conversations.get_mut(slot) else { return };
        let owner = core::mem::take(&mut c.owner);
        let ticket = core::mem::replace(&mut c.ticket, NOWHERE);
        let queue = usize::from(c.queue);
        match owner {
            Owner::Nobody => {}
            Owner::Bot => self.ledger.with_bot -= 1,
            Owner::Lane => self.ledger.waiting -= 1,
            Owner::Aside => {
                self.ledger.waiting -= 1;
                if let Some(start) = self.schedule.starts.remove(&slot) {
                    // The time before the start is neither a wait nor time with a bot.
                    c.began_at = start.at.min(self.at);
                }
            }
            Owner::Offer => self.ledger.in_offer -= 1,
            Owner::Seat => self.ledger.in_service -= 1,
            Owner::Manual => self.ledger.manual -= 1,
            Owner::Pending => {
                self.ledger.in_service -= 1;
                self.assignments.pending -= 1;
            }
        }
        if matches!(owner, Owner::Lane | Owner::Offer) {
            self.queue_lengths[queue] -= 1;
        }
        if ticket != NOWHERE {
            self.remove_ticket(TicketSlot(ticket));
        }
        if owner == Owner::Seat {
            self.videos.remove(&slot);
            self.dismiss_guests(slot);
        }
    }

    /// After a poisoned decision: people look after this contact; everything else goes on.
    pub(super) fn park_for_people(&mut self, slot: u32) -> ContactId {
        let Some(c) = self.conversations.get(slot) else { return ContactId::NONE };
        let (owner, contact) = (c.owner, c.contact);
        match owner {
            Owner::Nobody => return ContactId::NONE,
            Owner::Manual => return contact,
            Owner::Offer => self.withdraw_offers(slot, tidegate_model::output::Rescind::TimedOut),
            // In service it has its agent; a poisoned message costs itself alone.
            Owner::Seat | Owner::Pending => return contact,
            Owner::Bot | Owner::Lane | Owner::Aside => {}
        }
        let was_scheduled = self.starts_at(slot).is_some();
        self.leave_owner(slot);
        if let Some(c) = self.conversations.get_mut(slot) {
            c.owner = Owner::Manual;
            // It waits from here on, and no bot has had it.
            if was_scheduled {
                c.requested_at = c.began_at;
            }
        }
        self.leave_lane_set(slot);
        self.ledger.manual += 1;
        self.rearm(slot);
        contact
    }

    fn remember(&mut self, customer: CustomerId, seat: SeatId) {
        if customer.is_none() || self.limits.customers == 0 {
            return;
        }
        let known = Customer { id: customer, seat, served_at: self.at };
        let key = u128::from(customer.0);
        if let Some(slot) = self.customer_index.find(key, |s| self.customers.get(s).is_some_and(|c| c.id == customer)) {
            if let Some(place) = self.customers.get_mut(slot) {
                *place = known;
            }
            return;
        }
        if self.customers.room() == 0 {
            // The clock hand forgets the customer whose turn it is: the same one on every replica.
            let hand = self.customer_hand % self.customers.end().max(1);
            self.customer_hand = hand + 1;
            if let Some(old) = self.customers.remove(hand) {
                self.customer_index.remove(u128::from(old.id.0), hand);
            }
            if let Some(next) = self.customers.get(hand + 1) {
                self.customer_index.prefetch(u128::from(next.id.0));
            }
        }
        let slot = self.customers.insert(known);
        self.customer_index.insert(key, slot);
    }
}
