//! Capacity that is held for an overdue contact which needs several units or the whole agent.
//!
//! Without a hold, each unit that comes free goes to a smaller contact and the large one never fits. A hold begins when an agent
//! is about to be offered such a smaller contact. The agent is then offered nothing until the large contact fits or stops waiting.

use super::Agents;
use crate::policy::capacity::Capacity;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Choice, LaneId, SeatSlot, TicketSlot, Tier, WALK_MAX};
use tidegate_model::{Millis, Timestamp};

/// One agent's conversations may go on for long, so after this time another agent holds capacity for the same contact.
const NEXT_HOLDER_AFTER: Millis = Millis(60_000);
/// Most agents that hold capacity for one contact. The others keep serving.
const HOLDERS_MAX: usize = 3;

/// Which agent holds capacity for which contact.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Holds {
    /// Ticket by seat.
    by_seat: BTreeMap<u32, u32>,
    /// Seats by ticket, each with the start of its hold, oldest first.
    by_ticket: BTreeMap<u32, Vec<(u32, Timestamp)>>,
}

impl Holds {
    /// The overdue contact that `choice` would overtake, and for which its agent must hold capacity instead.
    /// O(overdue lanes of large contacts), plus at most [`WALK_MAX`] tickets of each.
    pub(crate) fn overtaken(&self, agents: &impl Agents, choice: &Choice, now: Timestamp) -> Option<TicketSlot> {
        let market = agents.market();
        let chosen = market.lane_spec(market.ticket_lane(choice.ticket))?;
        let rank = |ticket: TicketSlot| (market.ticket_arrived(ticket), market.ticket_contact(ticket));
        let is_ahead = |ticket: &TicketSlot| chosen.tier != Tier::Overdue || rank(*ticket) < rank(choice.ticket);
        // A contact that would interrupt the overdue one in service does not wait for it either.
        let gives_way = |lane: LaneId| {
            let queue = market.lane_spec(lane).map(|spec| spec.queue);
            agents.capacity().zip(queue).is_some_and(|(capacity, queue)| capacity.gives_way(queue, chosen.queue))
        };
        let wants_holder = |ticket: &TicketSlot| {
            let has_enough = self.by_ticket.get(&ticket.0).is_some_and(|holders| {
                holders.len() >= HOLDERS_MAX || holders.last().is_some_and(|(_, since)| now < *since + NEXT_HOLDER_AFTER)
            });
            !has_enough && !market.ticket_excludes(*ticket, choice.seat_id)
        };
        let lanes = market.overdue_large_lanes().filter(|lane| !gives_way(*lane) && lacks_room(agents, choice.seat, *lane));
        let first = |lane| market.lane_tickets(lane).take(WALK_MAX as usize).filter(is_ahead).find(wants_holder);
        lanes.filter_map(first).min_by_key(|ticket| rank(*ticket))
    }

    pub(crate) fn begin(&mut self, seat: SeatSlot, ticket: TicketSlot, now: Timestamp) {
        self.by_seat.insert(seat.0, ticket.0);
        self.by_ticket.entry(ticket.0).or_default().push((seat.0, now));
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.by_seat.is_empty()
    }

    #[inline]
    pub(crate) fn is_holding(&self, seat: SeatSlot) -> bool {
        self.by_seat.contains_key(&seat.0)
    }

    /// Whether the seat has a hold that has done its job, or can no longer do it.
    pub(crate) fn is_over(&self, agents: &impl Agents, seat: SeatSlot) -> bool {
        let Some(ticket) = self.by_seat.get(&seat.0).map(|ticket| TicketSlot(*ticket)) else { return false };
        let market = agents.market();
        market.ticket_is_held(ticket) || !lacks_room(agents, seat, market.ticket_lane(ticket))
    }

    pub(crate) fn end(&mut self, seat: SeatSlot) {
        let Some(ticket) = self.by_seat.remove(&seat.0) else { return };
        let holders = self.by_ticket.entry(ticket).or_default();
        holders.retain(|(holder, _)| *holder != seat.0);
        if holders.is_empty() {
            self.by_ticket.remove(&ticket);
        }
    }

    /// The seats that hold capacity for a ticket.
    #[inline]
    pub(crate) fn holders(&self, ticket: TicketSlot) -> Vec<SeatSlot> {
        self.by_ticket.get(&ticket.0).map_or_else(Vec::new, |holders| holders.iter().map(|(seat, _)| SeatSlot(*seat)).collect())
    }

    /// Every ticket that is named here, for checking a snapshot.
    pub(crate) fn tickets(&self) -> impl Iterator<Item = TicketSlot> {
        self.by_ticket.keys().chain(self.by_seat.values()).map(|ticket| TicketSlot(*ticket))
    }
}

/// Whether the lane's contacts are large, and nothing but the agent's present work keeps the agent from taking one.
fn lacks_room(agents: &impl Agents, seat: SeatSlot, lane: LaneId) -> bool {
    let Some(spec) = agents.market().lane_spec(lane) else { return false };
    let no_rules = Capacity::default();
    let capacity = agents.capacity().unwrap_or(&no_rules);
    if (spec.weight == 1 && !capacity.is_exclusive(spec.queue)) || !agents.could_serve(seat, lane) {
        return false;
    }
    let claims = agents.claims_of(seat);
    // At `per_agent_max`, the contact that must end first frees enough units itself.
    !capacity.is_at_limit(&claims, spec.queue) && capacity.free(agents.units_of(seat), &claims, spec.queue) < spec.weight
}
