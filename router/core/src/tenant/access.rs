//! Disabling and removing agents, and the counters by which their old tokens are recognised.
//!
//! An [`AccessChange`] travels as a payload of `Admin::Agent`, which versions before [`since::ACCESS`] refuse as malformed. A seat has
//! a record only once its tokens were ended. The record outlives the agent, so that the seat's next agent does not inherit a token.

use super::Tenant;
use super::state::NOWHERE;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::output::{Chain, Refusal};
use tidegate_model::{SeatId, since};

/// First byte of the payload. Profiles count their versions up from 1.
const PAYLOAD_TAG: u8 = 0x80;

/// What happens to an agent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AccessChange {
    /// The agent may sign in again, with a new token.
    Enable,
    /// Signs the agent out, requeues their contacts and ends their tokens.
    Disable,
    /// Takes a disabled agent off the roster.
    Remove,
    /// Signs the agent out, requeues their contacts and ends their tokens. They may sign in again with a new one.
    Revoke,
}

impl AccessChange {
    /// The payload for `Admin::Agent`. The change is refused unless [`SeatAccess::removals`] is still `removals`, so a repeated or
    /// late one never hits the seat's next agent.
    pub fn payload(self, removals: u32) -> Vec<u8> {
        crate::payload::appended(alloc::vec![PAYLOAD_TAG], &(self, removals))
    }

    /// The reverse of [`Self::payload`].
    pub fn read(payload: &[u8]) -> Option<(Self, u32)> {
        let (change, rest) = postcard::take_from_bytes(payload.strip_prefix(&[PAYLOAD_TAG])?).ok()?;
        rest.is_empty().then_some(change)
    }
}

/// Who may use a seat. All zero for a seat that was never disabled.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SeatAccess {
    /// Tokens of an earlier generation have ended.
    pub generation: u32,
    /// How many agents were removed from this seat. It tells the present agent from earlier ones.
    pub removals: u32,
    /// Whether the present agent is disabled.
    pub disabled: bool,
}

/// The records of a tenant.
#[derive(Clone, Debug, Default)]
pub(super) struct AccessTable(pub(super) BTreeMap<SeatId, SeatAccess>);

impl AccessTable {
    pub(super) fn fold(&self, chain: &mut Chain) {
        for (seat, access) in &self.0 {
            chain.word(seat.0);
            chain.word(u64::from(access.generation) << 32 | u64::from(access.removals));
            chain.word(u64::from(access.disabled));
        }
    }
}

impl Tenant {
    /// Who may use a seat, whether the roster has it or not. O(log seats).
    pub fn seat_access(&self, seat: SeatId) -> SeatAccess {
        self.access.0.get(&seat).copied().unwrap_or_default()
    }

    /// Whether a seat is signed in and counts as connected. O(1).
    pub fn is_linked(&self, seat: SeatId) -> bool {
        self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).is_some_and(|seat| seat.linked)
    }

    /// `None` when the payload is not an access change.
    pub(super) fn plan_access(&self, id: SeatId, payload: &[u8]) -> Option<Result<AccessChange, Refusal>> {
        let (change, removals) = AccessChange::read(payload).filter(|_| self.version >= since::ACCESS)?;
        let access = self.seat_access(id);
        let seat = self.seat_slot(id).and_then(|slot| self.seats.get(slot)).filter(|_| access.removals == removals);
        Some(match seat {
            None => Err(Refusal::UnknownSeat),
            // Disabling has taken the seat out of the market, so nothing points at its slot.
            Some(seat) if change == AccessChange::Remove && !(access.disabled && seat.market == NOWHERE) => Err(Refusal::Unfit),
            Some(_) => Ok(change),
        })
    }

    pub(super) fn commit_access(&mut self, id: SeatId, change: AccessChange) {
        let Some(slot) = self.seat_slot(id) else { return };
        let mut access = self.seat_access(id);
        let left_behind = if change == AccessChange::Disable { self.assignments.open_of(id) } else { Vec::new() };
        match change {
            AccessChange::Enable if access.disabled => access.disabled = false,
            AccessChange::Disable if !access.disabled => {
                access.disabled = true;
                access.generation += 1;
                // Also when signed out already: the notice makes a desk that is still connected check its token.
                self.sign_out(slot, tidegate_model::output::RequeueReason::SignedOut);
            }
            AccessChange::Revoke => {
                access.generation += 1;
                self.sign_out(slot, tidegate_model::output::RequeueReason::SignedOut);
            }
            AccessChange::Remove => {
                access.disabled = false;
                access.removals += 1;
                if self.is_ai(id) {
                    self.note_ai_change(id);
                }
                self.remove_assignee(id);
                self.seat_index.remove(u128::from(id.0), slot);
                self.seats.remove(slot);
            }
            AccessChange::Enable | AccessChange::Disable => return,
        }
        self.dirty_seats.mark(slot);
        self.access.0.insert(id, access);
        self.review_assignments(id);
        left_behind.into_iter().for_each(|slot| self.end_snooze_if_owed(slot));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_bytes_stay_the_same() {
        let payloads = [AccessChange::Enable, AccessChange::Disable, AccessChange::Remove, AccessChange::Revoke]
            .map(|change| change.payload(5));
        assert_eq!(payloads, [[0x80, 0, 5], [0x80, 1, 5], [0x80, 2, 5], [0x80, 3, 5]]);
        let table = AccessTable([(SeatId(3), SeatAccess { generation: 4, removals: 2, disabled: true })].into());
        assert_eq!(crate::payload::appended(Vec::new(), &table.0), [1, 3, 4, 2, 1]);
    }
}
