//! The difference between log time and the real time, after a node's clock was corrected.
//!
//! Log time never goes back, so a correction is an input. Opening hours are read at log time plus its offset.

use super::Tenant;
use super::state::Owner;
use alloc::vec::Vec;
use tidegate_model::output::Chain;

impl Tenant {
    /// What is added to log time to get the real time; negative while log time is ahead.
    pub fn clock_offset_ms(&self) -> i64 {
        self.clock_offset_ms
    }

    pub(super) fn correct_clock(&mut self, offset_ms: i64) {
        self.set_clock_offset(offset_ms);
        if self.policy().is_some_and(|policy| policy.deadlines_in_opening_hours) {
            let waiting: Vec<u32> =
                self.conversations.iter().filter(|(_, c)| c.owner == Owner::Lane).map(|(slot, _)| slot).collect();
            waiting.into_iter().for_each(|slot| self.rearm(slot));
        }
    }

    pub(super) fn set_clock_offset(&mut self, offset_ms: i64) {
        self.clock_offset_ms = offset_ms;
        self.plan.iter_mut().for_each(|plan| plan.set_clock_offset(offset_ms));
    }

    pub(super) fn fold_clock(&self, chain: &mut Chain) {
        if self.clock_offset_ms != 0 {
            chain.word(self.clock_offset_ms as u64);
        }
    }
}
