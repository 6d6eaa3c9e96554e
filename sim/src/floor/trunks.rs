//! Trunks: a call holds a line of its channel from its arrival until the customer is off the line.
//!
//! That covers an AI pool, the queue, talk time and transfers, but not wrap-up or the wait for a callback. A call that finds every
//! line busy is blocked: it never reaches a queue, so it is not offered. It may redial like a customer who abandoned.

use super::contact::Contact;
use super::play::Floor;
use crate::workload::whole_ms;
use tidegate_model::ReasonName;
use tidegate_model::record::Exit;

const BLOCKED: Exit = Exit::Refused(ReasonName::of("all trunks busy"));

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// An arriving call takes a line if its channel has trunks. Returns `false` if it was blocked.
    #[inline]
    pub(super) fn takes_trunk(&mut self, slot: u32, now: u64) -> bool {
        let contact = &mut self.contacts[slot as usize];
        let Some(channel) = self.setup.demands[usize::from(contact.came_as)].trunks else { return true };
        if self.free_trunks[channel] == 0 {
            self.is_blocked(slot, now);
            return false;
        }
        self.free_trunks[channel] -= 1;
        contact.has_trunk = true;
        true
    }

    /// The customer is off the line.
    #[inline]
    pub(super) fn frees_trunk(&mut self, slot: u32) {
        let contact = &mut self.contacts[slot as usize];
        if !PLAIN
            && std::mem::take(&mut contact.has_trunk)
            && let Some(channel) = self.setup.demands[usize::from(contact.came_as)].trunks
        {
            self.free_trunks[channel] += 1;
        }
    }

    fn is_blocked(&mut self, slot: u32, now: u64) {
        self.exits(slot, BLOCKED, now);
        let Contact { arrived, came_as, fate, times, .. } = self.contacts[slot as usize];
        let again = self.setup.demands[usize::from(came_as)].redial.as_ref();
        let again = again.filter(|again| fate.redials && times < again.times_max);
        let after = again.map(|again| whole_ms(again.after.sample(&mut self.redial)));
        if !after.is_some_and(|after| self.schedule_again(slot, after, now)) {
            self.forget(slot);
        } else if self.is_counted(arrived) {
            self.demands[usize::from(came_as)].redials += 1;
        }
    }
}
