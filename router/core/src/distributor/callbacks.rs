//! A callback is a call, and takes the whole agent from its offer until its wrap-up. `tenant/call.rs` has the same rule.

use super::Distributor;
use tidegate_matcher::market::{Choice, SeatSlot};
use tidegate_model::ContactId;

impl Distributor {
    /// Call it once the agent's units are taken.
    #[inline]
    pub(super) fn begin_call(&mut self, choice: &Choice) {
        if self.standing[choice.ticket.0 as usize].wait.is_called_back && !self.ai_agents.contains(&choice.seat_id) {
            self.calls.insert(choice.seat.0, choice.contact);
            self.resize(choice.seat);
        }
    }

    /// Returns whether the contact was the agent's call.
    #[inline]
    pub(super) fn end_call(&mut self, seat: SeatSlot, contact: ContactId) -> bool {
        let ends = self.calls.get(&seat.0) == Some(&contact);
        if ends {
            self.calls.remove(&seat.0);
            self.resize(seat);
        }
        ends
    }
}
