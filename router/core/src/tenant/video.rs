//! Chats in which the customer shares video or a screen. Like a call, that takes the whole agent, and silence does not end it.
//!
//! It lasts from the customer's consent until the next step of video, or until the agent no longer has the contact.

use super::Tenant;
use super::state::Owner;

impl Tenant {
    #[inline]
    pub(super) fn has_video(&self, slot: u32) -> bool {
        !self.videos.is_empty() && self.videos.contains(&slot)
    }

    pub(super) fn start_video(&mut self, slot: u32) {
        // A quiet claim resumes, or is lost if its agent has no room.
        self.customer_speaks(slot);
        if let Some(c) = self.conversations.get_mut(slot).filter(|c| c.owner == Owner::Seat) {
            c.last_event_at = self.at;
            self.videos.insert(slot);
            self.customer_answered(slot, 0);
            self.call_changed(slot);
        }
    }

    pub(super) fn end_video(&mut self, slot: u32) {
        let Some(c) = self.conversations.get_mut(slot).filter(|c| c.owner == Owner::Seat) else { return };
        c.last_event_at = self.at;
        let (claim, is_answered) = (c.engagement, c.dialogue.is_answered);
        if self.videos.remove(&slot) {
            self.call_changed(slot);
        }
        if is_answered {
            self.expect_customer(claim);
        }
    }
}
