//! Who answers: groups of agents with shifts, breaks and shrinkage, and pools of AI agents.
//!
//! A group is agents of one profile. Who is there when is said by exactly one of `agents` and `shift` in its [`Staffing`]: a
//! number (or one for each interval), or shifts with breaks. An agent whose time is over finishes what he has and takes nothing
//! new. Shrinkage has fixed codes, so that reports of two scenarios can be set side by side. An AI pool is capacity, not seats.

use super::file::{is_default, one_factor, one_unit};
use super::quantity::Span;
use super::spread::Spread;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A group of agents with the same skills.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Group {
    /// The group's name.
    pub name: String,
    /// Skills of the policy, with levels 1 to 10.
    #[serde(default)]
    pub skills: BTreeMap<String, u8>,
    /// Capacity of an agent: concurrent contacts of weight 1. Default: 1.
    #[serde(default = "one_unit")]
    pub units: u16,
    /// Routing cost, as a virtual wait: groups with a higher cost are chosen later. Pay is `plan.cost`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cost: Span,
    /// Number of agents over time.
    pub staffing: Staffing,
    /// Shrinkage, taken off the staffing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shrinkage: Vec<Shrinkage>,
    /// Time to accept an offer. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept: Option<Spread>,
    /// Unreported idle time after each contact and its wrap-up. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_idle: Option<Spread>,
    /// Idle agents leave their desk. Default: they stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps_away: Option<StepsAway>,
    /// Multipliers on handle time, by demand. Default: 1.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub handle_factor: BTreeMap<String, f64>,
    /// Variation between agents: the coefficient of variation of a log-normal handle time multiplier with mean 1.
    #[serde(default, skip_serializing_if = "is_default")]
    pub handle_cv: f64,
    /// Measured handle time multipliers of agents, shuffled in each replication. An alternative to `handle_cv`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub handle_factors: Vec<f64>,
    /// A learning curve for new agents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learning: Option<Learning>,
}

/// Agents who leave their desk after a contact if nothing is queued for them, and return once something is.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StepsAway {
    /// Probability that an idle agent leaves, 0 to 1.
    pub share: f64,
    /// Time to return once a contact is queued for the agent.
    pub back_after: Spread,
}

/// Number of agents over time. Set exactly one of `agents`, `by_interval` (with `grid`) and `shift`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Staffing {
    /// A constant number of agents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agents: Option<u32>,
    /// Agents in each interval of `grid`; the last number applies to all later intervals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_interval: Option<Vec<u32>>,
    /// Length of an interval of `by_interval`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grid: Option<Span>,
    /// Shifts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shift: Vec<Shift>,
}

/// Agents who start and finish together.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Shift {
    /// Start, measured from the start of the scenario.
    pub from: Span,
    /// Duration.
    pub lasts: Span,
    /// Number of agents.
    pub agents: u32,
    /// The last part of the shift, in which agents finish their contacts and take no new ones.
    #[serde(default, skip_serializing_if = "is_default")]
    pub hand_over: Span,
    /// Breaks during the shift.
    #[serde(default, rename = "break", skip_serializing_if = "Vec::is_empty")]
    pub pauses: Vec<Pause>,
}

/// A break in a shift.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// Start, measured from the start of the shift.
    pub after: Span,
    /// Duration.
    pub lasts: Span,
    /// The agents' breaks start at even steps over this period.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stagger: Span,
}

/// One category of shrinkage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Shrinkage {
    /// The category.
    pub code: ShrinkageCode,
    /// The share of paid time, 0 to below 1.
    pub share: f64,
    /// Duration of one absence. Default: the whole shift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spell: Option<Spread>,
}

/// Categories of shrinkage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ShrinkageCode {
    /// Planned leave.
    Leave,
    /// Illness.
    Sickness,
    /// Training.
    Training,
    /// Meetings and coaching.
    Meeting,
    /// Unscheduled breaks.
    Break,
    /// System downtime.
    System,
    /// Everything else.
    Other,
}

/// A learning curve: the n-th contact takes 1 + `extra`·exp(-n / `over`) times as long.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Learning {
    /// Extra handle time on the first contact, as a share.
    pub extra: f64,
    /// Number of contacts after which 63 % of the extra time is gone.
    pub over: f64,
}

/// A pool of AI agents that takes contacts before human agents do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AiPool {
    /// The pool's name.
    pub name: String,
    /// Concurrent conversations. A contact that finds no free slot goes straight to human agents.
    pub slots: u32,
    /// Containment rate by demand, 0 to 1; with `confidence`, the rate among correct answers. Other demands bypass the pool.
    pub containment: BTreeMap<String, f64>,
    /// Sample confidence values by demand, 0 to 1. Each contact draws one; 0.8 means correct 80 % of the time. Default: 1.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub confidence: BTreeMap<String, Vec<f64>>,
    /// Below this confidence the pool hands off without answering.
    #[serde(default, skip_serializing_if = "is_default")]
    pub threshold: f64,
    /// Model requests per minute for the whole pool; 0 for no limit. A contact that would wait over ten seconds is handed off.
    #[serde(default, skip_serializing_if = "is_default")]
    pub requests_per_minute: u32,
    /// Model tokens per minute for the whole pool; 0 for no limit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tokens_per_minute: u32,
    /// Questions per contact, spread evenly over the conversation. Default: 1.
    #[serde(default = "one_unit", skip_serializing_if = "is_one")]
    pub questions: u16,
    /// Tokens per answer.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tokens: u32,
    /// How long a contained conversation lasts.
    pub latency: Spread,
    /// Time until a contact that is not contained is handed off. Default: `latency`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hand_over_after: Option<Spread>,
    /// Multiplier on the agents' handle time for handed-off contacts.
    #[serde(default = "one_factor")]
    pub residual_handle: f64,
    /// Share of contained contacts that come back, straight to human agents, 0 to 1.
    #[serde(default, skip_serializing_if = "is_default")]
    pub repeats: f64,
    /// Delay before they come back. Default: `latency`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats_after: Option<Spread>,
    /// Periods in which the pool takes no contacts and hands off those it has.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outage: Vec<Outage>,
}

impl AiPool {
    /// The share of a demand's contacts that it is expected to end by itself while it works and has room; none for demands that it never
    /// meets.
    pub fn ends(&self, demand: &str) -> Option<f64> {
        let share = *self.containment.get(demand)?;
        let Some(confidence) = self.confidence.get(demand) else { return Some(share) };
        let right: f64 = confidence.iter().filter(|sure| **sure >= self.threshold).sum();
        Some(share * right / confidence.len().max(1) as f64)
    }
}

fn is_one(questions: &u16) -> bool {
    *questions == 1
}

/// An outage of an AI pool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Outage {
    /// Start, measured from the start of the scenario.
    pub from: Span,
    /// Duration.
    pub lasts: Span,
}
