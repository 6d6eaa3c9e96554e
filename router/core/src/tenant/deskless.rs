//! Agents who are signed in without a desk, such as programs that work over HTTP. From version 10 on.
//!
//! They have no connection that a restart could cut, so they need no lease, and an outage uses up none of their time.

use super::Tenant;
use super::state::Stage;
use crate::timers::Timed;
use alloc::vec::Vec;
use tidegate_model::output::SeatNotice;
use tidegate_model::{Millis, SeatId};

impl Tenant {
    /// Whether an agent is signed in without a desk. O(log seats).
    pub fn is_deskless(&self, seat: SeatId) -> bool {
        self.deskless.contains(&seat)
    }

    pub(super) fn set_deskless(&mut self, slot: u32, is_deskless: bool) {
        let Some(seat) = self.seats.get(slot) else { return };
        if is_deskless {
            self.deskless.insert(seat.id);
        } else {
            self.deskless.remove(&seat.id);
        }
    }

    /// Nobody led for `gap`: these agents are told, and their wrap-ups and idle times last longer by it. O(their claims).
    pub(super) fn resume_deskless(&mut self, gap: Millis) {
        for id in self.deskless.iter().copied().collect::<Vec<_>>() {
            self.notify(id, SeatNotice::Restored { gap });
            let engaged = self.seat_slot(id).and_then(|slot| self.seats.get(slot)).map(|seat| seat.engaged.clone());
            engaged.into_iter().flatten().for_each(|engagement| self.extend_claim(engagement, gap));
        }
    }

    fn extend_claim(&mut self, slot: u32, gap: Millis) {
        let Some(claim) = self.engagements.get_mut(slot) else { return };
        if claim.stage == Stage::WrapUp {
            let until = claim.timer.deadline + gap;
            self.timers.set(&mut claim.timer, Timed::Engagement(slot), until);
            self.dirty_engagements.mark(slot);
        } else if claim.stage.in_service() {
            let conversation = claim.conversation;
            let Some(c) = self.conversations.get_mut(conversation).filter(|c| c.engagement == slot) else { return };
            c.last_event_at = (c.last_event_at + gap).min(self.at);
            self.dirty_conversations.mark(conversation);
            self.rearm(conversation);
        }
    }
}
