//! Rounds of simultaneous offers.
//!
//! A round begins with a contact's first offer. Agents who have no waiting contact to take join it until that offer's deadline. So a
//! round lasts two offer timeouts at most, and cannot put off the contact's own deadlines for ever.

use alloc::collections::BTreeMap;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Choice, Market, SeatSlot, Selected, TicketSlot};
use tidegate_model::{SeatId, Timestamp};

/// Rounds that a search passes for one unit of fuel.
const ROUNDS_PER_WORK: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Round {
    offers_max: u8,
    joins_until: Timestamp,
}

/// The rounds under way, by ticket.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Rounds(BTreeMap<u32, Round>);

impl Rounds {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes an offer of a held ticket. A reserved ticket has no round.
    #[inline]
    pub(crate) fn offered(&mut self, market: &mut Market, choice: &Choice, offers_max: u8, deadline: Timestamp) {
        if self.0.contains_key(&choice.ticket.0) || (offers_max > 1 && market.ticket_reserved(choice.ticket).is_none()) {
            self.0.entry(choice.ticket.0).or_insert(Round { offers_max, joins_until: deadline });
            market.ticket_edit_audience(choice.ticket, |audience| audience.offered.push(choice.seat_id));
        }
    }

    /// Notes that an offer has ended. Returns the agent with the oldest one that is still out.
    pub(crate) fn withdrawn(&mut self, market: &mut Market, ticket: TicketSlot, seat: SeatId) -> Option<SeatId> {
        self.0.get(&ticket.0)?;
        market.ticket_edit_audience(ticket, |audience| audience.offered.retain(|other| *other != seat));
        let oldest = market.ticket_audience(ticket).offered.first().copied();
        if oldest.is_none() {
            self.forget(ticket);
        }
        oldest
    }

    /// Whether the ticket has a round that one more agent may join.
    #[inline]
    pub(crate) fn is_open(&self, market: &Market, ticket: TicketSlot, now: Timestamp) -> bool {
        let has_room = |round: &Round| market.ticket_audience(ticket).offered.len() < usize::from(round.offers_max);
        self.0.get(&ticket.0).is_some_and(|round| now < round.joins_until && has_room(round))
    }

    /// The round of the longest-waiting contact that this agent can join. O(rounds).
    pub(crate) fn find_for(&self, market: &Market, seat: SeatSlot, now: Timestamp) -> Selected {
        let open = self.tickets().filter(|ticket| self.is_open(market, *ticket, now));
        let offers = open.filter_map(|ticket| market.further_offer(ticket, seat, now));
        let choice = offers.min_by_key(|choice| (market.ticket_arrived(choice.ticket), choice.contact));
        Selected { choice, work: (self.0.len() / ROUNDS_PER_WORK) as u32 }
    }

    #[inline]
    pub(crate) fn forget(&mut self, ticket: TicketSlot) {
        self.0.remove(&ticket.0);
    }

    pub(crate) fn tickets(&self) -> impl Iterator<Item = TicketSlot> {
        self.0.keys().copied().map(TicketSlot)
    }
}
