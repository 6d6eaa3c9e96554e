//! Terms that belong to a pair, and terms that move with the floor: preferences, seats kept back, shares of queues.
//!
//! They are for policies that want them: a market without any pays a comparison for each decision. Preferences add to the base
//! term, shares to the queue's; both are part of the score that is recorded. Seats kept back are a question of who may be given
//! at all, and do not count for reserved or overdue contacts.

use super::seats::Class;
use super::{Market, Tier};

impl Market {
    /// Whether a search must look at pairs of lane and class.
    #[inline]
    pub(super) fn is_pairwise(&self) -> bool {
        self.by_skill() || self.preferring > 0 || self.rule.share_weight_ms > 0
    }

    /// The base term of a normal lane and a class.
    pub(super) fn pair_base(&self, lane: usize, class: &Class) -> i64 {
        let spec = &self.lane_specs[lane].spec;
        let levels = if self.by_skill() { self.skill_base(&spec.requires, class) } else { 0 };
        let preferred = spec.prefers.iter().filter(|p| p.who.admits(&class.skills)).map(|p| p.weight_ms << 16);
        levels + preferred.sum::<i64>()
    }

    /// What a queue above its share adds to the term of its lanes, and one below takes away.
    #[inline]
    pub(super) fn share_term(&self, lane: usize) -> i64 {
        if self.rule.share_weight_ms == 0 { 0 } else { self.share_of_queue(lane) }
    }

    fn share_of_queue(&self, lane: usize) -> i64 {
        let spec = &self.lane_specs[lane].spec;
        if spec.tier == Tier::Overdue {
            return 0;
        }
        let all: i64 = self.queues.values().map(|standing| i64::from(*standing)).sum();
        let mine = i64::from(self.queues.get(&spec.queue).copied().unwrap_or(0));
        // In thousandths of a contact first, so that nothing is lost; 2^22 contacts and 2^15 ms stay below 2^47.
        ((mine * 1_000 - i64::from(spec.share) * all) * self.rule.share_weight_ms / 1_000) << 16
    }

    /// Whether a lane leaves the seats of a class to others now.
    pub(super) fn is_kept_back(&self, lane: usize, class: u32) -> bool {
        let spares = u32::from(self.lane_specs[lane].spec.spares);
        spares > 0 && self.classes[class as usize].buckets.iter().map(|b| b.line.len()).sum::<u32>() <= spares
    }

    /// One ticket more, or less, stands in a lane.
    #[inline]
    pub(super) fn count_standing(&mut self, lane: usize, more: bool) {
        if self.rule.share_weight_ms > 0 {
            self.count_in_queue(lane, more);
        }
    }

    fn count_in_queue(&mut self, lane: usize, more: bool) {
        let standing = self.queues.entry(self.lane_specs[lane].spec.queue).or_default();
        *standing = if more { *standing + 1 } else { *standing - 1 };
        if *standing == 0 {
            self.queues.remove(&self.lane_specs[lane].spec.queue);
        }
    }

    /// Counts anew when a rule begins to ask for it. O(lanes).
    pub(super) fn count_queues(&mut self) {
        self.queues.clear();
        if self.rule.share_weight_ms == 0 {
            return;
        }
        for (lane, terms) in self.lanes.iter().zip(&self.lane_specs) {
            let standing = lane.line.len() + lane.exceptions.len() as u32;
            if standing > 0 {
                *self.queues.entry(terms.spec.queue).or_default() += standing;
            }
        }
    }
}
