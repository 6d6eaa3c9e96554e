//! The `[plan]` table: what a plan must hold, what may be changed for it, and what an hour costs. `simulate` ignores it.
//!
//! Its faults are found with the scenario's own, each at its field. What a target means in counts is the planner's business.

use super::check::Faults;
use super::file::{Scenario, is_default};
use super::moment::Moment;
use super::quantity::Span;
use super::rules::{Cover, People, ShiftRule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Targets, costs and rules for `tidegate plan`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// Confidence with which the targets must be met. Default: 0.95.
    #[serde(default = "usual")]
    pub confidence: f64,
    /// The targets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub target: Vec<Target>,
    /// How often staffing may change: a multiple of the scenario's grid. Default: the grid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Span>,
    /// Cost of an agent's paid hour, by group. Default: 1.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cost: BTreeMap<String, f64>,
    /// Maximum number of agents at once, by group. Default: no limit.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub most: BTreeMap<String, u32>,
    /// AI pools whose number of slots the plan chooses. Other pools are unchanged.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ai: BTreeMap<String, Slots>,
    /// Shift types. Without them the plan gives only the staffing requirement.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shift: Vec<ShiftRule>,
    /// Working-time rules for each agent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub people: People,
    /// Costs of understaffing and overstaffing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cover: Cover,
    /// Start date and time with its UTC offset. Required for roster and calendar files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub begins: Option<Moment>,
}

/// Cost and limits of an AI pool's slots.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Slots {
    /// Cost per slot and hour, whether used or not.
    pub cost: f64,
    /// Minimum number of slots. Default: 1.
    #[serde(default = "one_slot")]
    pub least: u32,
    /// Maximum number of slots. Default: the pool's `slots`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub most: Option<u32>,
}

/// A target. Set exactly one of `served_within`, `abandoned` and `wait`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Target {
    /// The demand that it applies to. Default: all demands together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub demand: Option<String>,
    /// Minimum service level: the share of offered contacts answered within the demand's threshold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_within: Option<f64>,
    /// Maximum abandonment rate, as a share of offered contacts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abandoned: Option<f64>,
    /// Maximum mean wait of offered contacts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<Span>,
    /// The period over which the target is measured.
    #[serde(default, skip_serializing_if = "is_default")]
    pub over: Over,
}

/// The period over which a target is measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Over {
    /// Each calendar day. A scenario of up to 24 hours is one day.
    #[default]
    Day,
    /// Each interval of the scenario's grid.
    Interval,
}

fn usual() -> f64 {
    0.95
}

fn one_slot() -> u32 {
    1
}

impl Plan {
    /// Length of an interval of the plan.
    pub fn interval(&self, scenario: &Scenario) -> Span {
        self.interval.unwrap_or(scenario.grid)
    }

    pub(super) fn check(&self, scenario: &Scenario, faults: &mut Faults<'_>) {
        if !(0.5..1.0).contains(&self.confidence) {
            let problem = format!("{} must be at least 0.5 and below 1", self.confidence);
            faults.add("plan.confidence", problem, "write 0.95 for 95 % confidence");
        }
        if let Some(interval) = self.interval {
            let (ms, grid) = (interval.whole_ms(), scenario.grid.whole_ms());
            if ms == 0 || grid == 0 || ms % grid != 0 {
                let problem = format!("{interval} is not a multiple of the grid, {}", scenario.grid);
                faults.add("plan.interval", problem, "write a multiple of the scenario's grid");
            }
        }
        let named = |faults: &mut Faults<'_>, field: &str, name: &String, names: Vec<String>| {
            if !names.contains(name) {
                faults.unknown(field, name, &names);
            }
        };
        let groups = || scenario.group.iter().map(|group| group.name.clone()).collect();
        for (group, cost) in &self.cost {
            let field = format!("plan.cost.{group}");
            faults.positive(&field, *cost);
            named(faults, &field, group, groups());
        }
        for (group, most) in &self.most {
            let field = format!("plan.most.{group}");
            faults.count(&field, (*most).into(), 0, super::check::AGENTS_MAX);
            named(faults, &field, group, groups());
        }
        for (pool, slots) in &self.ai {
            let field = format!("plan.ai.{pool}");
            faults.positive(&format!("{field}.cost"), slots.cost);
            named(faults, &field, pool, scenario.ai.iter().map(|pool| pool.name.clone()).collect());
            let there = scenario.ai.iter().find(|there| there.name == *pool).map_or(slots.least, |there| there.slots);
            let most = slots.most.unwrap_or(there);
            faults.count(&format!("{field}.most"), most.into(), 1, 10_000_000);
            faults.count(&format!("{field}.least"), slots.least.into(), 1, most.into());
        }
        for (i, target) in self.target.iter().enumerate() {
            target.check(&format!("plan.target[{i}]"), scenario, faults);
        }
    }
}

impl Target {
    fn check(&self, at: &str, scenario: &Scenario, faults: &mut Faults<'_>) {
        let named = [self.served_within.is_some(), self.abandoned.is_some(), self.wait.is_some()];
        if named.iter().filter(|there| **there).count() != 1 {
            let problem = "a target needs exactly one of served_within, abandoned and wait";
            faults.add(at, problem, "keep one, and give each of the others its own [[plan.target]]");
        }
        for (field, share) in [("served_within", self.served_within), ("abandoned", self.abandoned)] {
            if let Some(share) = share.filter(|share| !(*share > 0.0 && *share < 1.0)) {
                let remedy = "write a share above 0 and below 1, such as 0.8 for 80 %";
                faults.add(&format!("{at}.{field}"), format!("{share} is not a valid target"), remedy);
            }
        }
        if let Some(wait) = self.wait {
            faults.span_above_zero(&format!("{at}.wait"), wait);
        }
        if let Some(demand) = self.demand.as_ref().filter(|name| !scenario.demand.iter().any(|d| d.name == **name)) {
            let names: Vec<String> = scenario.demand.iter().map(|d| d.name.clone()).collect();
            faults.unknown(&format!("{at}.demand"), demand, &names);
        }
    }
}
