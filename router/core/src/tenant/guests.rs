//! Participants beside the agent who has a contact: consulted, in conference, listening, whispering, barging in.
//!
//! A guest has a claim of its own, with one unit where one is free, and nothing else of the contact: it neither ends it nor hands
//! it on, and goes when the agent's segment ends. Colleagues are invited by an offer that they may decline; supervisors join
//! unasked. Who may speak to whom is the role's.

use super::Tenant;
use super::state::{Engagement, Owner, Stage};
use crate::policy::capacity::UNITS_MAX;
use crate::timers::{Timed, Timer};
use alloc::vec::Vec;
use tidegate_matcher::market::SeatSlot;
use tidegate_model::output::{Effect, Item, LimitKind, Refusal, Rescind, Role, SeatNotice};
use tidegate_model::{ClaimId, ContactId, ConversationId, EffectId, OfferId, SeatId, Timestamp};

/// Who is to take part in what.
#[derive(Clone, Copy, Debug)]
pub(super) struct Guest {
    /// The conversation's slot.
    conversation: u32,
    /// The guest's seat.
    seat: u32,
    role: Role,
    /// Who invites; none for a supervisor who joins.
    by: SeatId,
}

impl Tenant {
    /// The role of a claim that is a guest's.
    pub(super) fn guest_role(&self, engagement: u32) -> Option<Role> {
        if self.beside.guests.is_empty() { None } else { self.beside.guests.get(&engagement).copied() }
    }

    /// An offer or a claim is gone.
    pub(super) fn forget_guest(&mut self, engagement: u32) {
        if !self.beside.guests.is_empty() {
            self.beside.guests.remove(&engagement);
        }
    }

    /// Guests of a conversation, those invited and not yet there included.
    pub(super) fn guests_of(&self, conversation: u32) -> Vec<u32> {
        let here = |slot: &&u32| self.engagements.get(**slot).is_some_and(|e| e.conversation == conversation);
        self.beside.guests.keys().filter(here).copied().collect()
    }

    /// An agent invites a colleague who is there to a contact of his own.
    pub(super) fn plan_invitation(&self, seat: u32, claim: ClaimId, to: SeatId, role: Role) -> Result<Guest, Refusal> {
        if !matches!(role, Role::Consult | Role::Conference) {
            return Err(Refusal::Malformed);
        }
        let host = self.active(seat, claim)?;
        let conversation = self.engagements.get(host).ok_or(Refusal::ClaimGone)?.conversation;
        let guest = self.seat_slot(to).ok_or(Refusal::UnknownSeat)?;
        let is_there = self.seats.get(guest).is_some_and(|seat| seat.open && !self.is_on_call(seat));
        if guest == seat || !is_there || self.guest_role(host).is_some() {
            return Err(Refusal::Unfit);
        }
        let by = self.seats.get(seat).map_or(SeatId::NONE, |seat| seat.id);
        self.plan_guest(Guest { conversation, seat: guest, role, by })
    }

    /// A supervisor takes part in a conversation that somebody serves.
    pub(super) fn plan_visit(&self, seat: u32, conversation: ConversationId, role: Role) -> Result<Guest, Refusal> {
        if matches!(role, Role::Consult | Role::Conference) {
            return Err(Refusal::Malformed);
        }
        let slot = self.conversation_slot(conversation).ok_or(Refusal::NotOpen)?;
        let c = self.conversations.get(slot).filter(|c| c.owner == Owner::Seat).ok_or(Refusal::NotOpen)?;
        if self.seats.get(seat).is_none_or(|seat| seat.id == c.seat) {
            return Err(Refusal::Unfit);
        }
        self.plan_guest(Guest { conversation: slot, seat, role, by: SeatId::NONE })
    }

    fn plan_guest(&self, guest: Guest) -> Result<Guest, Refusal> {
        let engaged = self.seats.get(guest.seat).map_or(0, |seat| seat.engaged.len());
        if !self.offer_fits() || engaged >= usize::from(UNITS_MAX) {
            return Err(Refusal::Limit(LimitKind::Engagements));
        }
        let is_here = |slot: &u32| self.engagements.get(*slot).is_some_and(|e| e.seat == guest.seat);
        if self.guests_of(guest.conversation).iter().any(is_here) { Err(Refusal::Unfit) } else { Ok(guest) }
    }

    /// An invitation goes out, or a supervisor is there.
    pub(super) fn admit_guest(&mut self, guest: Guest) -> ContactId {
        let Guest { conversation, seat, role, by } = guest;
        let Some(c) = self.conversations.get(conversation) else { return ContactId::NONE };
        let (contact, conversation_id, waiting_since) = (c.contact, c.id, c.requested_at);
        let Some(queue) = self.plan.as_ref().map(|plan| &plan.queues[usize::from(c.queue)]) else { return contact };
        let (timeout, queue) = (queue.offer_timeout, queue.name);
        let Some(host) = self.seats.get(seat) else { return contact };
        let (id, market) = (host.id, SeatSlot(host.market));
        let units = 1.min(self.left_for(seat, queue, 1));
        if self.market.seat_free_units(market) < units {
            self.market.seat_resize(market, self.market.seat_used_units(market) + units);
        }
        self.market.seat_take(market, units, self.at);

        let slot = self.engagements.next_slot();
        let offer = OfferId(self.next_offer << 24 | u64::from(slot));
        self.next_offer += 1;
        let deadline = self.at + timeout;
        let invited = !by.is_none();
        let effect = if invited {
            self.open_effect(Effect::Offer { seat: id, offer, contact, conversation: conversation_id }, deadline, false)
        } else {
            EffectId::NONE
        };
        let (stage, timer) = (Stage::Offered, Timer::default());
        let mut engagement =
            Engagement { id: offer, contact, conversation, conversation_id, seat, stage, units, effect, timer, queue };
        if invited {
            self.timers.set(&mut engagement.timer, Timed::Engagement(slot), deadline);
        }
        self.engagements.insert(engagement);
        self.dirty_engagements.mark(slot);
        self.beside.guests.insert(slot, role);
        if let Some(seat) = self.seats.get_mut(seat) {
            seat.engaged.push(slot);
        }
        self.dirty_seats.mark(seat);
        self.settle_room(seat);
        self.notify(id, SeatNotice::Invited { offer, by, role });
        if invited {
            let conversation = conversation_id;
            self.notify(id, SeatNotice::Offered { offer, contact, conversation, queue, waiting_since, deadline, timeout });
        } else {
            self.guest_joins(slot, role);
        }
        contact
    }

    /// The guest is there.
    pub(super) fn guest_joins(&mut self, slot: u32, role: Role) -> ContactId {
        let Some(engagement) = self.engagements.get_mut(slot) else { return ContactId::NONE };
        engagement.stage = Stage::Active;
        self.timers.set(&mut engagement.timer, Timed::Engagement(slot), Timestamp::NEVER);
        let Engagement { id, contact, conversation, conversation_id, seat: at, effect, .. } = *engagement;
        self.dirty_engagements.mark(slot);
        self.close_effect(effect);
        let seat = self.seats.get(at).map_or(SeatId::NONE, |seat| seat.id);
        self.notify(seat, SeatNotice::Assigned { claim: id.claim(), contact, conversation: conversation_id });
        self.item(conversation, Item::Joined { seat, role });
        self.withdraw_offers_beside_call(at, conversation_id);
        if self.parks() {
            self.looks_on(at);
        }
        contact
    }

    /// The guest has enough; the contact goes on.
    pub(super) fn guest_leaves(&mut self, slot: u32) -> ContactId {
        let Some(engagement) = self.engagements.get(slot) else { return ContactId::NONE };
        let (contact, conversation) = (engagement.contact, engagement.conversation);
        let seat = self.seats.get(engagement.seat).map_or(SeatId::NONE, |seat| seat.id);
        if let Some(role) = self.guest_role(slot) {
            self.item(conversation, Item::Left { seat, role });
        }
        self.release(slot);
        contact
    }

    /// The agent's segment is over, and with it whoever took part.
    pub(super) fn dismiss_guests(&mut self, conversation: u32) {
        if self.beside.guests.is_empty() {
            return;
        }
        for slot in self.guests_of(conversation) {
            match self.engagements.get(slot).map(|e| e.stage) {
                Some(Stage::Offered) => self.rescind(slot, Rescind::CustomerLeft),
                _ => self.release(slot),
            }
        }
    }

    /// An item is there: guests read it, too.
    pub(super) fn tell_guests(&mut self, conversation: u32, id: ConversationId, n: u32) {
        if self.beside.guests.is_empty() {
            return;
        }
        for slot in self.guests_of(conversation) {
            let there = self.engagements.get(slot).filter(|e| e.stage.in_service()).and_then(|e| self.seats.get(e.seat));
            if let Some(seat) = there.map(|seat| seat.id) {
                self.notify(seat, SeatNotice::Heard { conversation: id, n });
            }
        }
    }
}
