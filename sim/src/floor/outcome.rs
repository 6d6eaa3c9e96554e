//! What a replication gives: integers only, so that results add up in any order.
//!
//! Times are milliseconds and areas (a number over time) milliseconds too. Contacts are counted by the demand they came as and by
//! their exit; areas over the counted part of the day. It knows no means and no intervals: those are made of many replications.

use super::dialler::CampaignOutcome;
use super::waits::WaitCounts;
use crate::report::Counts;
use serde::{Deserialize, Serialize};
use tidegate_model::record::Exit;

/// What happened in one replication.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replication {
    /// Which.
    pub number: u64,
    /// A hash over every decision and exit in order.
    pub digest: String,
    /// Length of the counted part, in milliseconds.
    pub counted_ms: u64,
    /// Moments at which something happened.
    pub events: u64,
    /// By demand.
    pub demands: Vec<DemandOutcome>,
    /// By group of agents.
    pub groups: Vec<GroupOutcome>,
    /// By interval of the grid: asked for an agent in it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub series: Vec<IntervalOutcome>,
    /// The same of each demand by itself, without agents' time; empty unless [`Setup::by_demand`](super::Setup::by_demand) asked.
    #[serde(skip)]
    pub by_demand: Vec<Vec<IntervalOutcome>>,
    /// Fairness among the agents of each group.
    #[serde(skip)]
    pub fairness: Vec<FairnessOutcome>,
    /// By demand, how long its contacts waited.
    #[serde(skip)]
    pub waits: Vec<WaitCounts>,
    /// By outbound campaign.
    #[serde(skip)]
    pub campaigns: Vec<CampaignOutcome>,
}

/// How evenly the agents of one group were busy: sums over windows of an hour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FairnessOutcome {
    /// Windows in which two agents at least could be compared.
    pub windows: u64,
    /// Sum of Jain's indexes, in parts of a million.
    pub jain_ppm: u64,
    /// The longest time that an agent stood free without a contact.
    pub idle_gap_ms: u64,
}

/// One demand's contacts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DemandOutcome {
    /// Counts by exit and wait.
    pub counts: Counts,
    /// Neither out nor counted elsewhere when time stopped.
    pub open: u64,
    /// Waited longer than the promise, whatever became of them.
    pub late: u64,
    /// Ended by an AI pool alone; they are among the served, not among the offered.
    pub contained: u64,
    /// Handed over by an AI pool because it was not sure of an answer.
    #[serde(default, skip_serializing_if = "is_none")]
    pub abstained: u64,
    /// Had to wait for a turn with an AI pool, because what it may ask in a minute was spent,
    #[serde(default, skip_serializing_if = "is_none")]
    pub stood_in_line: u64,
    /// and were handed over because that took too long.
    #[serde(default, skip_serializing_if = "is_none")]
    pub over_budget: u64,
    /// Came again after hanging up.
    pub redials: u64,
    /// Came again after being served or contained.
    pub repeats: u64,
    /// Handed on.
    pub transfers: u64,
    /// Waits for a further agent after being handed on, those that found him at once included,
    #[serde(default, skip_serializing_if = "is_none")]
    pub waits_again: u64,
    /// how long they were together, in milliseconds,
    #[serde(default, skip_serializing_if = "is_none")]
    pub wait_again_ms: u64,
    /// and how many hung up in them.
    #[serde(default, skip_serializing_if = "is_none")]
    pub left_again: u64,
    /// Took the offer of a callback.
    pub callbacks: u64,
    /// Number waiting, over time.
    pub queue_ms: u64,
    /// Agents' time spent on them, wrap-up included.
    pub handled_ms: u64,
}

/// Nothing is not written, so that digests of scenarios without such a thing stay.
fn is_none(n: &u64) -> bool {
    *n == 0
}

impl DemandOutcome {
    /// Both together.
    #[must_use]
    pub fn plus(&self, other: &Self) -> Self {
        Self {
            counts: self.counts.plus(&other.counts),
            open: self.open + other.open,
            late: self.late + other.late,
            contained: self.contained + other.contained,
            abstained: self.abstained + other.abstained,
            stood_in_line: self.stood_in_line + other.stood_in_line,
            over_budget: self.over_budget + other.over_budget,
            redials: self.redials + other.redials,
            repeats: self.repeats + other.repeats,
            transfers: self.transfers + other.transfers,
            waits_again: self.waits_again + other.waits_again,
            wait_again_ms: self.wait_again_ms + other.wait_again_ms,
            left_again: self.left_again + other.left_again,
            callbacks: self.callbacks + other.callbacks,
            queue_ms: self.queue_ms + other.queue_ms,
            handled_ms: self.handled_ms + other.handled_ms,
        }
    }
}

/// One group's agents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupOutcome {
    /// Agents at work (there, or finishing what they have), over time.
    pub staffed_ms: u64,
    /// Of these, those with a contact or in wrap-up.
    pub busy_ms: u64,
    /// Contacts in service or wrap-up, over time: more than `busy_ms` where a seat holds several.
    pub engaged_ms: u64,
}

/// One interval: contacts that asked for an agent in it, and agents' time in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IntervalOutcome {
    /// Asked for an agent.
    pub offered: u64,
    /// Of these, served.
    pub served: u64,
    /// Hung up waiting.
    pub abandoned: u64,
    /// Served within the acceptable wait.
    pub served_within: u64,
    /// Left the queue within it, served or not.
    pub left_within: u64,
    /// Sum of their waits, in milliseconds.
    pub wait_ms: u64,
    /// Agents' time with contacts or in wrap-up, in milliseconds.
    pub busy_ms: u64,
    /// Agents' time at work, in milliseconds.
    pub staffed_ms: u64,
    /// Waiting, over time, in milliseconds.
    pub queue_ms: u64,
}

impl IntervalOutcome {
    /// Counts a contact that asked for an agent. `within` says whether its wait was acceptable.
    #[inline(always)]
    pub(super) fn count(&mut self, exit: Exit, wait_ms: u64, within: bool) {
        self.offered += 1;
        self.served += u64::from(exit.was_served());
        self.abandoned += u64::from(exit == Exit::AbandonedWaiting);
        self.served_within += u64::from(exit.was_served() && within);
        self.left_within += u64::from(within);
        self.wait_ms += wait_ms;
    }

    /// Both together.
    #[must_use]
    pub fn plus(&self, other: &Self) -> Self {
        Self {
            offered: self.offered + other.offered,
            served: self.served + other.served,
            abandoned: self.abandoned + other.abandoned,
            served_within: self.served_within + other.served_within,
            left_within: self.left_within + other.left_within,
            wait_ms: self.wait_ms + other.wait_ms,
            busy_ms: self.busy_ms + other.busy_ms,
            staffed_ms: self.staffed_ms + other.staffed_ms,
            queue_ms: self.queue_ms + other.queue_ms,
        }
    }
}

/// A number over time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Area {
    level: u64,
    since: u64,
    sum: u64,
}

impl Area {
    pub(super) fn level(&self) -> u64 {
        self.level
    }

    #[inline]
    pub(super) fn up(&mut self, now: u64) {
        self.to(now);
        self.level += 1;
    }

    #[inline]
    pub(super) fn down(&mut self, now: u64) {
        self.to(now);
        self.level -= 1;
    }

    #[inline]
    pub(super) fn to(&mut self, now: u64) {
        self.sum += self.level * (now - self.since);
        self.since = now;
    }

    pub(super) fn sum_at(&mut self, now: u64) -> u64 {
        self.to(now);
        self.sum
    }
}
