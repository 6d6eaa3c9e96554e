//! Offers that are accepted at once, for the simulator: an act, its search and the assignment in one call.
//!
//! The result is that of the separate calls, and the waiting lines change only if the search fails. Use it where
//! [`Direct::suits_policy`] and [`Direct::is_possible`] both hold, and no contact is a callback or a campaign's call.

use super::{Distributor, Kind};
use tidegate_matcher::market::{SeatSlot, TicketSlot, allows_direct, assign_or_insert, give_and_assign};
use tidegate_model::{ContactId, SeatId, Timestamp};

/// Direct assignment in a distributor.
#[derive(Debug)]
pub struct Direct<'a>(pub &'a mut Distributor);

impl Direct<'_> {
    /// Whether the policy has no capacity rules, routing settings or peak plans.
    pub fn suits_policy(&self) -> bool {
        !self.0.parks() && !self.0.has_routing() && self.0.peak.is_empty()
    }

    /// Whether the present state allows it. Ask before each call.
    #[inline(always)]
    pub fn is_possible(&self) -> bool {
        allows_direct(&self.0.market) && !self.0.market.has_overdue_large() && self.0.holds.is_empty()
    }

    /// [`Distributor::enqueue`], [`Distributor::find_seat`] and [`Distributor::assign`]. With an agent, the ticket is already gone.
    #[inline(always)]
    pub fn enqueue(
        self,
        kind: Kind,
        contact: ContactId,
        arrived: Timestamp,
        now: Timestamp,
    ) -> Option<(TicketSlot, Option<SeatId>)> {
        let (standing, lane, head_start) = self.0.admit(kind, arrived, &[], now)?;
        let (ticket, agent) = assign_or_insert(&mut self.0.market, contact, lane, arrived, head_start, now);
        self.0.set_standing(ticket, standing);
        if agent.is_some() {
            self.0.count_out(ticket);
        }
        Some((ticket, agent))
    }

    /// [`Distributor::release`], [`Distributor::find_contact`] and [`Distributor::assign`]. Returns the ticket that was assigned.
    #[inline(always)]
    pub fn release(self, seat: SeatSlot, units: u16, now: Timestamp) -> Option<TicketSlot> {
        let ticket = give_and_assign(&mut self.0.market, seat, units, now)?;
        self.0.count_out(ticket);
        self.0.exclusions.forget(ticket);
        Some(ticket)
    }
}
