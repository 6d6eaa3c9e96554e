//! The tenant's side of [`crate::liveness`], and transfers to a named colleague. None of it acts before version 7.

use super::matching::Change as Matched;
use super::state::{NOWHERE, Owner, Seat, Step};
use super::{Delta, Tenant};
use crate::liveness::{Agents, Exclusions, Holds};
use crate::policy::capacity::{Capacity, Held};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Choice, LaneId, Market, SeatSlot, TicketSlot, canonical};
use tidegate_model::{Millis, SeatId, Timestamp, since};

/// Conversations that one step of an upgrade looks at.
pub(super) const UPGRADE_BATCH: u32 = 64;

/// How long a contact stays away from the AI agent that it was taken from, if nobody else serves its queue.
const SOLE_AI_PAUSE: Millis = Millis(5_000);

/// The state of these rules.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Liveness {
    pub(super) exclusions: Exclusions,
    pub(super) holds: Holds,
    /// The colleague that a ticket was transferred to, while it is reserved for them.
    pub(super) transfers: BTreeMap<u32, SeatId>,
}

#[derive(Debug)]
pub(super) enum Change {
    Review {
        conversation: u32,
        alternative: Option<SeatSlot>,
    },
    /// The seat holds its capacity for this ticket, and the search goes on without it.
    Hold {
        seat: SeatSlot,
        ticket: TicketSlot,
        again: Step,
    },
    /// Nothing else waits for the agent in this slot, so a contact that they declined may return to them.
    LastResort {
        seat: u32,
        ticket: TicketSlot,
    },
    Upgrade {
        from: u32,
    },
}

impl Agents for Tenant {
    fn market(&self) -> &Market {
        &self.market
    }

    fn capacity(&self) -> Option<&Capacity> {
        self.plan.as_ref()?.capacity.as_ref()
    }

    fn units_of(&self, seat: SeatSlot) -> u16 {
        self.seat_in(seat).map_or(0, |(_, seat)| seat.units)
    }

    fn claims_of(&self, seat: SeatSlot) -> Vec<Held> {
        self.seat_in(seat).map_or_else(Vec::new, |(_, seat)| self.held(seat))
    }
}

impl Tenant {
    /// Whether the tenant's version has these rules.
    pub(super) const fn keeps_live(&self) -> bool {
        self.version >= since::LIVENESS
    }

    /// The active policy's `exclude_for`.
    pub(super) fn exclude_for(&self) -> Millis {
        self.policy().map_or(crate::policy::DEFAULT_EXCLUDE_FOR, |policy| policy.exclude_for)
    }

    fn seat_in(&self, market: SeatSlot) -> Option<(u32, &Seat)> {
        let slot = self.seat_slot(self.market.seat_id(market)?)?;
        Some((slot, self.seats.get(slot)?))
    }

    /// An agent has declined, missed or transferred the contact of this ticket.
    pub(super) fn exclude(&mut self, ticket: TicketSlot, seat: SeatId, declined: bool) {
        if self.keeps_live() {
            let lasts = self.exclude_for();
            self.liveness.exclusions.add(&mut self.market, ticket, seat, declined, self.at, lasts);
        } else {
            self.market.ticket_exclude(ticket, seat);
        }
    }

    /// The contact is back in a queue after a transfer, and excludes the sender. `to` is the colleague that it names, if any.
    pub(super) fn transferred(&mut self, conversation: u32, from: SeatId, to: SeatId, is_hand_over: bool) {
        let Some(c) = self.conversations.get(conversation).filter(|_| self.keeps_live()) else { return };
        let ticket = TicketSlot(c.ticket);
        if c.reserved_until != Timestamp::NEVER {
            self.liveness.transfers.insert(ticket.0, to);
        }
        // An AI agent that has given up on a customer would only give up again, so its exclusion gets no deadline.
        if !is_hand_over && !self.is_ai(from) {
            self.exclude(ticket, from, false);
            // Before the contact looks for an agent.
            self.steps.push_front(Step::Review { conversation });
        } else if !is_hand_over {
            self.lapse_if_sole_agent(conversation, from);
        }
    }

    /// Gives an AI agent's exclusion from a waiting contact a deadline, if nobody else on the roster could serve the contact at the
    /// last step of its queue. O(seats).
    pub(super) fn lapse_if_sole_agent(&mut self, conversation: u32, ai: SeatId) {
        let Some(c) = self.conversations.get(conversation).filter(|_| self.version >= since::SOLE_AI) else { return };
        let last = self.lane_sets.get(c.lane_set as usize).and_then(|set| set.lanes.last());
        let Some(lane) = last.and_then(|lanes| self.market.lane_spec(LaneId(lanes[0]))) else { return };
        let mut others = self.seats.iter().filter(|(_, seat)| seat.id != ai && !self.seat_access(seat.id).disabled);
        if !others.any(|(_, seat)| seat.units >= c.weight && lane.requires.admits(&canonical(seat.profile()))) {
            let (ticket, lasts) = (TicketSlot(c.ticket), self.exclude_for());
            self.liveness.exclusions.add(&mut self.market, ticket, ai, false, self.at + SOLE_AI_PAUSE, lasts);
            self.steps.push_front(Step::Review { conversation });
        }
    }

    /// The seat has another agent now. An AI agent's exclusions have no deadline, so they would pass to that agent. O(conversations).
    pub(super) fn lift_exclusions_of(&mut self, seat: SeatId) {
        for conversation in 0..self.conversations.end() {
            let Some(c) = self.conversations.get(conversation).filter(|c| c.ticket != NOWHERE) else { continue };
            let (ticket, contact) = (TicketSlot(c.ticket), c.contact);
            if self.market.ticket_excludes(ticket, seat) {
                self.liveness.exclusions.lift(&mut self.market, ticket, seat);
                self.dirty_conversations.mark(conversation);
                self.steps.push_back(Step::FindSeat { conversation, contact });
            }
        }
    }

    /// Whether a seat is an AI agent's. O(its skills).
    pub fn is_ai(&self, seat: SeatId) -> bool {
        self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).is_some_and(Seat::is_ai)
    }

    /// Schedules a review of the ticket's exclusions, if it has any.
    pub(super) fn review_soon(&mut self, ticket: TicketSlot) {
        if self.liveness.exclusions.deadline(ticket) != Timestamp::NEVER {
            self.steps.push_back(Step::Review { conversation: self.ticket_owner[ticket.0 as usize] });
        }
    }

    pub(super) fn plan_review(&self, conversation: u32) -> (Delta, u32) {
        let Some(c) = self.conversations.get(conversation).filter(|c| c.owner == Owner::Lane) else { return (Delta::Nothing, 0) };
        let (alternative, work) = Exclusions::alternative(self, TicketSlot(c.ticket));
        (Delta::Liveness(Change::Review { conversation, alternative }), work)
    }

    const fn has_last_resorts(&self) -> bool {
        self.version >= since::LAST_RESORT
    }

    /// When a waiting ticket's exclusions need their next review.
    #[inline]
    pub(super) fn next_review(&self, ticket: TicketSlot) -> Timestamp {
        let exclusions = &self.liveness.exclusions;
        if self.has_last_resorts() { exclusions.deadline_after(ticket, self.at) } else { exclusions.deadline(ticket) }
    }

    /// What an agent does who has room and has found no contact.
    #[inline]
    pub(super) fn plan_last_resort(&self, slot: u32, seat: &Seat) -> Option<Delta> {
        let ticket = self.liveness.exclusions.last_resort(&self.market, seat.id, self.at).filter(|_| self.has_last_resorts())?;
        Some(Delta::Liveness(Change::LastResort { seat: slot, ticket }))
    }

    /// The agent's presence, skills or claims have changed: exclusions that counted on them and their hold may be over.
    pub(super) fn agent_changed(&mut self, seat: SeatSlot) {
        for ticket in self.liveness.exclusions.let_down_by(self, seat) {
            self.review_soon(ticket);
        }
        self.recheck_watches(seat);
        if self.liveness.holds.is_over(self, seat) {
            self.liveness.holds.end(seat);
        }
    }

    /// The ticket was offered, or moved to another lane: those who hold capacity for it check whether they still must.
    pub(super) fn recheck_holds(&mut self, ticket: TicketSlot) {
        for holder in self.liveness.holds.holders(ticket) {
            if let Some((slot, _)) = self.seat_in(holder) {
                self.looks_on(slot);
            }
        }
    }

    /// Takes a ticket out of the market, with everything that is kept about it.
    #[inline]
    pub(super) fn remove_ticket(&mut self, ticket: TicketSlot) {
        self.liveness.exclusions.forget(ticket);
        self.routing.watches.forget(ticket);
        self.routing.rounds.forget(ticket);
        self.liveness.transfers.remove(&ticket.0);
        self.market.ticket_remove(ticket);
        for holder in self.liveness.holds.holders(ticket) {
            self.liveness.holds.end(holder);
            if let Some((slot, _)) = self.seat_in(holder) {
                self.looks_on(slot);
            }
        }
    }

    /// Replaces a planned offer by a hold if it would overtake an overdue contact that the agent has no room for yet.
    #[inline]
    pub(super) fn unless_overtaking(&self, planned: (Delta, u32), step: Step) -> (Delta, u32) {
        let (true, Delta::Matched(Matched::Offer { choice, .. })) = (self.market.has_overdue_large(), &planned.0) else {
            return planned;
        };
        if !self.keeps_live() || self.liveness.transfers.get(&choice.ticket.0) == Some(&choice.seat_id) {
            return planned;
        }
        match self.liveness.holds.overtaken(self, choice, self.at) {
            Some(ticket) => (Delta::Liveness(Change::Hold { seat: choice.seat, ticket, again: step }), planned.1),
            None => planned,
        }
    }

    /// The offer of a transferred ticket to the colleague that it names, if they are ready and have room. Skills do not count.
    #[inline]
    pub(super) fn transfer_of(&self, ticket: TicketSlot) -> Option<Choice> {
        let to = *self.liveness.transfers.get(&ticket.0)?;
        let reserved = self.market.ticket_reserved(ticket)?;
        let (_, seat) = self.seat_in(reserved).filter(|(_, seat)| seat.id == to && seat.open)?;
        let c = self.conversations.get(self.ticket_owner[ticket.0 as usize])?;
        let fits = self.free_for(seat, c.queue_name) >= c.weight;
        fits.then(|| self.market.hand_out(ticket, reserved, self.at)).flatten()
    }

    /// The longest-waiting transfer that names this agent and can be offered now.
    #[inline]
    pub(super) fn transfer_to(&self, seat: &Seat) -> Option<Choice> {
        if self.liveness.transfers.is_empty() || !seat.open {
            return None;
        }
        let offers = self.market.seat_reserved(SeatSlot(seat.market)).filter_map(|ticket| self.transfer_of(ticket));
        offers.min_by_key(|choice| (self.market.ticket_arrived(choice.ticket), choice.contact))
    }

    pub(super) fn commit_liveness(&mut self, change: Change) {
        match change {
            Change::Review { conversation, alternative } => {
                let Some((ticket, contact)) = self.conversations.get(conversation).map(|c| (c.ticket, c.contact)) else { return };
                let (ticket, keeps_declines) = (TicketSlot(ticket), self.has_last_resorts());
                if self.liveness.exclusions.review(&mut self.market, ticket, alternative, keeps_declines, self.at) {
                    self.steps.push_back(Step::FindSeat { conversation, contact });
                }
                let decliners: Vec<u32> =
                    self.liveness.exclusions.decliners(ticket, self.at).filter_map(|seat| self.seat_slot(seat)).collect();
                self.steps.extend(decliners.into_iter().map(|seat| Step::FindContact { seat }));
                self.dirty_conversations.mark(conversation);
                self.rearm(conversation);
            }
            Change::Hold { seat, ticket, again } => {
                self.liveness.holds.begin(seat, ticket, self.at);
                self.market.seat_resize(seat, self.market.seat_used_units(seat));
                self.steps.push_front(again);
            }
            Change::LastResort { seat, ticket } => {
                let Some(id) = self.seats.get(seat).map(|seat| seat.id) else { return };
                let conversation = self.ticket_owner[ticket.0 as usize];
                self.liveness.exclusions.lift(&mut self.market, ticket, id);
                self.dirty_conversations.mark(conversation);
                self.steps.push_front(Step::FindContact { seat });
            }
            Change::Upgrade { from } => self.upgrade(from),
        }
    }

    /// Exclusions from before version 7 have no deadline. They get one as if they began now.
    fn upgrade(&mut self, from: u32) {
        let end = self.conversations.end().min(from.saturating_add(UPGRADE_BATCH));
        for slot in from..end {
            let Some(c) = self.conversations.get(slot).filter(|c| c.ticket != NOWHERE) else { continue };
            let (ticket, was_served) = (TicketSlot(c.ticket), c.segments > 0);
            for seat in self.market.ticket_exclusions(ticket) {
                if !(was_served && self.is_ai(seat)) {
                    self.exclude(ticket, seat, false);
                }
            }
            self.review_soon(ticket);
        }
        if end < self.conversations.end() {
            self.steps.push_front(Step::Upgrade { from: end });
        }
    }
}
