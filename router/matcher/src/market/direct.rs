//! Direct assignment: a search and its commitment in one call, for an owner whose offers are accepted at once.
//!
//! A contact that finds a seat never stands in its lane, and a seat that finds a contact never stands in its line. The searches are
//! those of `select`, and later decisions are the same as after the separate calls.

use super::{Exclusions, LaneId, Market, Place, SeatSlot, TicketSlot, TicketSpec};
use tidegate_model::{ContactId, Millis, SeatId, Timestamp};

/// Whether no search depends on the searcher's own place in a line. The other functions here require it.
#[inline]
pub fn allows_direct(market: &Market) -> bool {
    market.knotty == 0 && market.routes.is_empty() && market.queue_rules.by_queue.is_empty()
}

/// [`Market::ticket_insert`] and [`Market::select_agent`]. If that finds a seat, the ticket is removed and the seat's units are taken.
pub fn assign_or_insert(
    market: &mut Market,
    contact: ContactId,
    lane: LaneId,
    arrived: Timestamp,
    head_start: Millis,
    now: Timestamp,
) -> (TicketSlot, Option<SeatId>) {
    debug_assert!(allows_direct(market));
    let ticket = market.ticket_put(TicketSpec { contact, lane, arrived, head_start, excluded: Exclusions::NONE, reserved: None });
    let is_anyone_idle = market.idle.count() > 0;
    let found =
        is_anyone_idle.then(|| market.read_in_lane(ticket, now, |found| found.choice.map(|choice| (choice.seat, choice.seat_id))));
    let Some((seat, agent)) = found.flatten() else {
        market.stand(ticket.0);
        return (ticket, None);
    };
    market.ticket_free(ticket);
    market.seat_take(seat, market.lane_heads[usize::from(lane.0)].weight, now);
    (ticket, Some(agent))
}

/// [`Market::seat_give`] at the tail and [`Market::select_contact`]. If that finds a ticket, it is removed and its units are taken.
pub fn give_and_assign(market: &mut Market, seat: SeatSlot, units: u16, now: Timestamp) -> Option<TicketSlot> {
    debug_assert!(allows_direct(market));
    market.seat_return_units(seat, units, Place::Tail(now));
    let found = market.read_from_lanes(seat, now, |found| found.choice.map(|choice| choice.ticket));
    if let Some(ticket) = found {
        let weight = market.lane_heads[usize::from(market.tickets[ticket.0 as usize].lane.0)].weight;
        market.unstand(ticket.0);
        market.ticket_free(ticket);
        market.seat_use_units(seat, weight, now);
    }
    market.seat_join_line(seat);
    found
}
