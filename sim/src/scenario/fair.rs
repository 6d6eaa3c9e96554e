//! The `[fairness]` table: what `simulate` says held or did not.
//!
//! ```toml
//! [fairness]
//! jain = 0.98                # at least, among the agents of each group
//! idle_gap = "10min"         # nobody stands free for longer, on average over replications
//! wait = { vip = "30s" }     # the 95th percentile of a class
//! ```

use super::check::Faults;
use super::file::Scenario;
use super::quantity::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_core::policy::WholePolicy;

/// Fairness goals; `simulate` reports whether they were met.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FairnessGoals {
    /// Minimum Jain's index of occupancy among the agents of each group, over one-hour windows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jain: Option<f64>,
    /// Maximum time that an agent is idle between contacts, by group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_gap: Option<Span>,
    /// Maximum 95th percentile of the wait, by customer class.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub wait: BTreeMap<String, Span>,
}

impl FairnessGoals {
    pub(super) fn check(&self, faults: &mut Faults<'_>) {
        if let Some(jain) = self.jain.filter(|jain| !(*jain > 0.0 && *jain <= 1.0)) {
            faults.add(
                "fairness.jain",
                format!("{jain} is not a valid Jain's index"),
                "write a number above 0 and at most 1, such as 0.98",
            );
        }
        if let Some(gap) = self.idle_gap {
            faults.span_above_zero("fairness.idle_gap", gap);
        }
        self.wait.iter().for_each(|(class, wait)| faults.span_above_zero(&format!("fairness.wait.{class}"), *wait));
    }

    /// Classes must be the policy's, and somebody must come in them.
    pub(super) fn check_against(&self, scenario: &Scenario, policy: &WholePolicy, faults: &mut Faults<'_>) {
        let class = |demand: &super::Demand| demand.class.as_ref().unwrap_or(&policy.default_class).clone();
        let classes: Vec<String> = scenario.demand.iter().map(class).collect();
        for class in self.wait.keys().filter(|class| !classes.contains(class)) {
            faults.unknown(&format!("fairness.wait.{class}"), class, &classes);
        }
    }
}
