//! The rules that keep a contact from waiting for ever beside a ready agent: exclusions that lapse, and capacity that is held.
//!
//! [`crate::Tenant`] (from version 7) and [`crate::Distributor`] share them. Both tables are keyed by the market's slots, and both
//! are empty unless somebody has turned a contact down or a large contact is overdue.

mod exclusions;
mod holds;
mod staffing;

pub(crate) use exclusions::Exclusions;
pub(crate) use holds::Holds;
pub(crate) use staffing::{Request, least_wait};

use crate::policy::capacity::{Capacity, Held};
use alloc::vec::Vec;
use tidegate_matcher::market::{LaneId, Market, SeatSlot};

/// What the rules need to know about signed-in agents.
pub(crate) trait Agents {
    fn market(&self) -> &Market;

    fn capacity(&self) -> Option<&Capacity>;

    /// All the units of an agent, free or not.
    fn units_of(&self, seat: SeatSlot) -> u16;

    /// The agent's offers and claims.
    fn claims_of(&self, seat: SeatSlot) -> Vec<Held>;

    /// Whether the agent is ready and could take a contact of the lane, now or after finishing other work.
    fn could_serve(&self, seat: SeatSlot, lane: LaneId) -> bool {
        let market = self.market();
        let Some(spec) = market.lane_spec(lane).filter(|_| market.seat_id(seat).is_some() && market.seat_is_open(seat)) else {
            return false;
        };
        let no_room = self.capacity().map(|capacity| capacity.mark_of(spec.queue));
        market.seat_qualifies(seat, lane, no_room) && self.units_of(seat) >= spec.weight
    }
}
