//! The `[[peak_plan]]` tables of a scenario file: when the policy's peak plans are switched on.
//!
//! ```toml
//! [[peak_plan]]
//! name = "double-11"
//! from = "30min"
//! lasts = "2h"
//! ```

use super::check::{Faults, ROWS_MAX};
use super::file::Scenario;
use super::quantity::Span;
use super::serving::can_serve;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_core::policy::{PeakAction, WholePolicy};

const KEY: &str = "peak_plan";

/// A period in which one of the policy's peak plans is switched on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline, title = "PeakPeriod")]
#[non_exhaustive]
pub struct PeakPeriod {
    /// The name of a `[[peak_plan]]` of the policy.
    pub name: String,
    /// Start, measured from the start of the scenario.
    pub from: Span,
    /// Duration.
    pub lasts: Span,
    /// Share of customers who accept a callback or leave a message when it is offered, 0 to 1. Default: 0.5.
    #[serde(default = "half")]
    pub accepts: f64,
}

fn half() -> f64 {
    0.5
}

impl PeakPeriod {
    /// A period in which half of the customers accept an offer.
    pub fn new(name: &str, from: Span, lasts: Span) -> Self {
        Self { name: name.into(), from, lasts, accepts: half() }
    }
}

pub(super) fn check(periods: &[PeakPeriod], faults: &mut Faults<'_>) {
    faults.count(KEY, periods.len() as u64, 0, ROWS_MAX as u64);
    for (i, period) in periods.iter().enumerate().take(ROWS_MAX) {
        faults.span_above_zero(&format!("{KEY}[{i}].lasts"), period.lasts);
        faults.share(&format!("{KEY}[{i}].accepts"), period.accepts);
    }
}

/// Checks periods against the policy's plans: each names one, and someone can serve what it diverts.
pub(super) fn check_against(scenario: &Scenario, policy: &WholePolicy, faults: &mut Faults<'_>) {
    let plans = &policy.peak_plans;
    for (i, period) in scenario.peak_periods.iter().enumerate().take(ROWS_MAX) {
        let field = format!("{KEY}[{i}].name");
        let Some(plan) = plans.iter().find(|plan| plan.name == period.name) else {
            faults.unknown(&field, &period.name, &plans.iter().map(|plan| plan.name.clone()).collect::<Vec<_>>());
            continue;
        };
        for rule in &plan.rules {
            let Some(to) = policy.queues.iter().find(|queue| rule.to.as_ref() == Some(&queue.name)) else { continue };
            let stranded = scenario.demand.iter().filter(|demand| demand.queue_name() == rule.queue).find(|demand| {
                let class = demand.class.as_ref().unwrap_or(&policy.default_class);
                let needs_person = policy.classes.iter().any(|c| c.name == *class && (c.people_only || c.direct));
                let has_pool = scenario.ai.iter().any(|pool| pool.containment.contains_key(&demand.name));
                let stays = rule.action == PeakAction::AiFirst && (has_pool || needs_person || !demand.needs.is_empty());
                !stays && !scenario.group.iter().any(|group| (0..to.steps.len()).any(|step| can_serve(group, demand, to, step)))
            });
            if let Some(demand) = stranded {
                let problem = format!("no group can serve demand \"{}\" in queue \"{}\"", demand.name, to.name);
                faults.add(&field, problem, "add such a [[group]], or an [[ai]] pool for ai-first");
            }
        }
    }
}
