//! When seats passed between people and AI agents. A transcript names only the seat, and must go on saying who wrote what.

use super::Tenant;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_model::{SeatId, Timestamp, since};

/// Changes that are kept of one seat. The oldest go in pairs, so the others keep their meaning.
const CHANGES_MAX: usize = 256;

impl Tenant {
    /// The seat is an AI agent's from now on and was not before, or the reverse. An empty seat is no AI agent's.
    pub(super) fn note_ai_change(&mut self, seat: SeatId) {
        if self.version >= since::AI_CHANGES {
            let changes = self.ai_changes.entry(seat).or_default();
            if changes.len() >= CHANGES_MAX {
                changes.drain(..2);
            }
            changes.push(self.at);
            self.lift_exclusions_of(seat);
        }
    }
}

/// For each seat that is on the roster or has changed: whether it is an AI agent's now, and when that changed, oldest first.
/// O(seats).
pub fn ai_timelines(tenant: &Tenant) -> BTreeMap<SeatId, (bool, Vec<Timestamp>)> {
    let seats = tenant.seats.iter().map(|(_, seat)| seat.id).chain(tenant.ai_changes.keys().copied());
    seats.map(|seat| (seat, (tenant.is_ai(seat), tenant.ai_changes.get(&seat).cloned().unwrap_or_default()))).collect()
}
