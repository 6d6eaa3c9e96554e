//! When lanes are given back, from version 7 on.
//!
//! A lane set pins the lanes of one kind of request, and counts the open contacts that refer to it. A set without contacts stays
//! cached while lanes are plentiful, because the next such request is usually near. Once lanes are scarce, no empty set is kept,
//! so `Market::lanes_free` is exact whenever a request could be refused. The counts are not stored: a restore derives them.

use super::Tenant;
use super::inbound::Asked;
use super::state::{LaneSet, NOWHERE, Owner, Step};
use crate::policy::plan::Plan;
use crate::policy::wait;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use tidegate_matcher::market::{LaneId, LaneSpec};
use tidegate_model::limits::STEPS_MAX;
use tidegate_model::since;

/// Most lanes of one set.
const SET_LANES_MAX: u32 = 2 * STEPS_MAX as u32;
/// One lane in this many is withheld from requests with extra skills,
const WITHHELD_FROM_SKILLS: u32 = 16;
/// and one in this many from requests with a skill that the policy does not declare.
const WITHHELD_FROM_UNDECLARED: u32 = 4;

impl Tenant {
    /// Stores a new set in the first vacant place. A vacant place has no lanes.
    pub(super) fn store_lane_set(&mut self, set: LaneSet) -> u32 {
        let key = (set.queue, set.class, set.weight, set.extra);
        let at = self.lane_sets.iter().position(|set| set.lanes.is_empty()).unwrap_or(self.lane_sets.len());
        match self.lane_sets.get_mut(at) {
            Some(vacant) => *vacant = set,
            None => self.lane_sets.push(set),
        }
        self.lane_set_index.insert(key, at as u32);
        at as u32
    }

    /// Free lanes that this request may not take. Customers choose their extra skills, and must not lock out everybody else.
    pub(super) fn lanes_withheld_from(&self, plan: &Plan, asked: &Asked) -> usize {
        let skills =
            asked.extra.iter().map(|(skill, _)| *skill).filter(|skill| !skill.is_none() && self.version >= since::FREED_LANES);
        let one_in = skills.map(|skill| if plan.declares_skill(skill) { WITHHELD_FROM_SKILLS } else { WITHHELD_FROM_UNDECLARED });
        one_in.min().map_or(0, |one_in| (self.limits.lanes / one_in) as usize)
    }

    /// The contact refers to `set` from now on, and no longer to the set that it had.
    #[inline]
    pub(super) fn join_lane_set(&mut self, slot: u32, set: u32) {
        let is_first = self.count_lane_contact(set);
        self.leave_lane_set(slot);
        if let Some(c) = self.conversations.get_mut(slot) {
            c.lane_set = set;
        }
        if is_first {
            self.free_lanes_if_scarce();
        }
    }

    /// Counts one more contact of `set`; whether it is the only one.
    #[inline]
    pub(super) fn count_lane_contact(&mut self, set: u32) -> bool {
        let Some(set) = self.lane_sets.get_mut(set as usize).filter(|_| self.version >= since::FREED_LANES) else { return false };
        set.contacts += 1;
        set.contacts == 1
    }

    /// The contact has ended, or cannot return to its queue.
    #[inline]
    pub(super) fn leave_lane_set(&mut self, slot: u32) {
        let Some(c) = self.conversations.get_mut(slot).filter(|_| self.version >= since::FREED_LANES) else { return };
        let at = core::mem::replace(&mut c.lane_set, NOWHERE);
        let Some(set) = self.lane_sets.get_mut(at as usize) else { return };
        set.contacts -= 1;
        if set.contacts == 0 && self.are_lanes_scarce() {
            self.free_lane_set(at as usize);
        }
    }

    fn are_lanes_scarce(&self) -> bool {
        let limit = self.limits.lanes;
        // Different sets can share all their lanes, so sets are counted too.
        self.market.lanes_free() < limit / 2 + SET_LANES_MAX || self.lane_set_index.len() >= limit as usize
    }

    /// O(sets) when lanes are scarce.
    pub(super) fn free_lanes_if_scarce(&mut self) {
        if self.are_lanes_scarce() {
            self.free_empty_lanes();
        }
    }

    /// Frees every set without contacts. O(sets).
    pub(super) fn free_empty_lanes(&mut self) {
        if self.version < since::FREED_LANES {
            return;
        }
        for at in 0..self.lane_sets.len() {
            if self.lane_sets[at].contacts == 0 && !self.lane_sets[at].lanes.is_empty() {
                self.free_lane_set(at);
            }
        }
    }

    fn free_lane_set(&mut self, at: usize) {
        let set = &mut self.lane_sets[at];
        self.lane_set_index.remove(&(set.queue, set.class, set.weight, set.extra));
        for lane in core::mem::take(&mut set.lanes).into_iter().flatten() {
            self.market.lane_unpin(LaneId(lane));
        }
    }

    /// Call after the version was raised from `before`. Earlier versions left references in conversations whose contact had ended,
    /// and never freed a set. O(conversations), once in a tenant's life.
    pub(super) fn upgrade_lanes(&mut self, before: u32) {
        if before >= since::FREED_LANES || self.version < since::FREED_LANES {
            return;
        }
        for slot in 0..self.conversations.end() {
            let Some(c) = self.conversations.get_mut(slot) else { continue };
            if matches!(c.owner, Owner::Nobody | Owner::Bot | Owner::Manual) {
                c.lane_set = NOWHERE;
            }
        }
        self.recount_lane_contacts();
        self.free_empty_lanes();
    }

    /// Derives the counts from the conversations. O(conversations).
    pub(super) fn recount_lane_contacts(&mut self) {
        let counts = self.lane_contacts();
        self.lane_sets.iter_mut().zip(counts).for_each(|(set, contacts)| set.contacts = contacts);
    }

    /// Whether each set counts exactly the contacts that refer to it, and none of those sets is vacant.
    pub(super) fn are_lane_contacts_counted(&self) -> bool {
        let is_right = |(set, contacts): (&LaneSet, u32)| set.contacts == contacts && (contacts == 0 || !set.lanes.is_empty());
        self.lane_sets.iter().zip(self.lane_contacts()).all(is_right)
    }

    fn lane_contacts(&self) -> Vec<u32> {
        let mut counts = alloc::vec![0; self.lane_sets.len()];
        // From a swap's cursor on, conversations still refer to the sets of the previous policy.
        let cursor = self.steps.iter().find_map(|step| match step {
            Step::Swap { cursor, .. } | Step::SwapOne { cursor, .. } => Some(*cursor),
            _ => None,
        });
        let carried = self.conversations.iter().take_while(|(slot, _)| cursor.is_none_or(|cursor| *slot < cursor));
        for (_, c) in carried.filter(|_| self.version >= since::FREED_LANES) {
            if let Some(count) = counts.get_mut(c.lane_set as usize) {
                *count += 1;
            }
        }
        counts
    }

    /// Whether the lanes that open contacts need under `new` fit beside their present ones, which stay until the swap ends.
    pub(super) fn swap_lanes_fit(&self, new: &Plan) -> bool {
        let Some(old) = &self.plan else { return true };
        let queue = |set: &LaneSet| {
            &new.queues[usize::from(new.heir(old.queues[usize::from(set.queue)].name).unwrap_or(new.default_queue))]
        };
        let free = self.market.lanes_free() as usize;
        if self.version < since::FREED_LANES {
            return self.lane_sets.iter().map(|set| queue(set).steps.len() * 2).sum::<usize>() <= free;
        }
        let lanes = |set: &LaneSet| set.lanes.concat();
        let in_use = || self.lane_sets.iter().filter(|set| set.contacts > 0);
        let pinned: BTreeSet<u16> = self.lane_sets.iter().flat_map(lanes).collect();
        let staying: BTreeSet<u16> = in_use().flat_map(lanes).collect();
        let room = free + pinned.len() - staying.len();
        let mut needed = BTreeSet::<LaneSpec>::new();
        for set in in_use() {
            let class = new.class(old.classes[usize::from(set.class)].name).unwrap_or(new.default_class);
            let specs = wait::lane_specs(queue(set), new.classes[usize::from(class)], set.weight, &set.extra);
            let is_new = |spec: &LaneSpec| self.market.lane_find(spec).is_none_or(|lane| !staying.contains(&lane.0));
            needed.extend(specs.into_iter().flatten().filter(is_new));
            if needed.len() > room {
                return false;
            }
        }
        true
    }
}
