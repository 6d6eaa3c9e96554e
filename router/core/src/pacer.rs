//! The [`Pacer`] of an outbound campaign: how many calls to start, and which agents to hold for them.
//!
//! A tenant and the simulator share it. `supply` finds the agents whom inbound contacts do not need, and each gets one call.
//! A predictive campaign starts further calls if `prediction` expects agents for them and `budget` could afford to abandon them all.

mod budget;
mod prediction;
mod supply;

use crate::liveness::Agents;
use crate::policy::plan::Plan;
use alloc::vec::Vec;
use budget::Budget;
use prediction::Estimates;
use serde::{Deserialize, Serialize};
use supply::Supply;
use tidegate_model::{Millis, QueueName, SeatId, Timestamp};

/// Most calls in progress for each agent, however few people answer.
const CALLS_PER_AGENT_MAX: u32 = 10;

/// One campaign's estimates, abandonment budget and held agents.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Pacer {
    estimates: Estimates,
    budget: Budget,
    held: Vec<SeatId>,
}

/// A campaign's calls in progress, in any order.
#[derive(Clone, Debug, Default)]
pub struct Calls {
    /// The queue whose agents take them.
    pub queue: QueueName,
    /// The cap on abandoned calls, in parts per million of those that a person answered. Zero dials progressively.
    pub cap_ppm: u32,
    /// When each unanswered call began.
    pub ringing: Vec<Timestamp>,
    /// How many answered calls have no agent yet.
    pub waiting: u32,
    /// The agents in talk or wrap-up, and when they were connected.
    pub busy: Vec<(SeatId, Timestamp)>,
}

impl Calls {
    /// The calls that may yet need an agent.
    fn open(&self) -> u32 {
        self.ringing.len() as u32 + self.waiting
    }
}

impl Pacer {
    /// How many calls to start now. O(seats · (queues with a reserve + lanes in which contacts wait)).
    pub(crate) fn wanted(&self, agents: &impl Agents, plan: &Plan, calls: &Calls, now: Timestamp) -> u32 {
        let Some(supply) = Supply::new(agents.market(), plan, calls.queue, &self.held) else { return 0 };
        let free = (supply.held.len() + supply.spare.len()) as u32;
        let certain = free + supply.held_but_needed.len() as u32;
        let progressive = certain.saturating_sub(calls.open()).min(free);
        let affordable = certain.saturating_add(self.budget.calls(calls.cap_ppm, now)).saturating_sub(calls.open());
        if calls.cap_ppm == 0 || affordable <= progressive {
            return progressive;
        }
        let busy = supply.returning(&calls.busy);
        let most = affordable.min(((free + busy.len() as u32) * CALLS_PER_AGENT_MAX).saturating_sub(calls.open()));
        let age_ms = |since: &Timestamp| now.since(*since).0;
        let (ringing_ms, busy_ms) = (calls.ringing.iter().map(age_ms), busy.iter().map(age_ms));
        // Aiming at the cap itself would use up the budget, and gain no occupancy.
        let aim_ppm = calls.cap_ppm / 2;
        self.estimates
            .calls_to_risk(i64::from(free) - i64::from(calls.waiting), ringing_ms, busy_ms, aim_ppm, most)
            .max(progressive)
    }

    /// The agents to hold for these calls: at most one for each. Ask after every change of the calls.
    pub(crate) fn holds(&self, agents: &impl Agents, plan: &Plan, calls: &Calls) -> Vec<SeatId> {
        let Some(supply) = Supply::new(agents.market(), plan, calls.queue, &self.held) else { return Vec::new() };
        supply.held.into_iter().chain(supply.spare).chain(supply.held_but_needed).take(calls.open() as usize).collect()
    }

    /// The agent for an answered call. Rather than abandon it, this takes an agent of the reserve.
    pub(crate) fn agent_for(&self, agents: &impl Agents, plan: &Plan, queue: QueueName) -> Option<SeatId> {
        let supply = Supply::new(agents.market(), plan, queue, &self.held)?;
        [supply.held, supply.held_but_needed, supply.spare, supply.needed].into_iter().flatten().next()
    }

    /// The agent for a preview.
    pub(crate) fn spare_agent(&self, agents: &impl Agents, plan: &Plan, queue: QueueName) -> Option<SeatId> {
        Supply::new(agents.market(), plan, queue, &self.held)?.spare.first().copied()
    }

    /// The held agents. They must show the market no free units.
    pub fn held(&self) -> &[SeatId] {
        &self.held
    }

    /// Replaces the held agents, and returns those who were added or released.
    pub fn set_held(&mut self, mut held: Vec<SeatId>) -> Vec<SeatId> {
        held.sort_unstable();
        let added = held.iter().filter(|seat| self.held.binary_search(seat).is_err());
        let changed = added.chain(self.held.iter().filter(|seat| held.binary_search(seat).is_err())).copied().collect();
        self.held = held;
        changed
    }

    /// A call has stopped ringing.
    pub fn rang(&mut self, lasted: Millis, by_person: bool) {
        self.estimates.rang(lasted.0, by_person);
    }

    /// A call that a person answered was connected, or abandoned.
    pub fn answered(&mut self, abandoned: bool, now: Timestamp) {
        self.budget.count(abandoned, now);
    }

    /// A call that was counted as connected was abandoned after all.
    pub fn abandoned_later(&mut self) {
        self.budget.recount();
    }

    /// An agent has finished a call and its wrap-up.
    pub fn handled(&mut self, lasted: Millis) {
        self.estimates.handled(lasted.0);
    }

    /// Whether a predictive campaign cannot afford another abandoned call, and so dials progressively.
    pub fn is_near_cap(&self, cap_ppm: u32, now: Timestamp) -> bool {
        cap_ppm > 0 && self.budget.calls(cap_ppm, now) == 0
    }
}
