//! The `[[peak_plan]]` tables of a scenario file: when the policy's peak plans are switched on.
//!
//! ```toml
//! [[peak_plan]]
//! name = "double-11"
//! from = "30min"
//! lasts = "2h"
//! ```
//! [`Scenario`] is exhaustive and cannot gain a field, so these tables are read apart from it, by [`peak_periods`].

use super::check::{Faults, ROWS_MAX};
use super::file::Scenario;
use super::quantity::Span;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::IntoDeserializer as _;
use tidegate_core::policy::{FileFaults, PeakAction, PeakPlan};
use tidegate_model::policy::Policy;
use toml::de::{DeTable, Deserializer, Error};

const KEY: &str = "peak_plan";

/// A period in which one of the policy's peak plans is switched on.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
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

/// Reads a scenario file's two parts.
pub(super) fn split(text: &str) -> Result<(Scenario, Vec<PeakPeriod>), Error> {
    let mut document = DeTable::parse(text)?;
    let periods = document.get_mut().remove(KEY).map(|tables| Vec::deserialize(tables.into_deserializer())).transpose()?;
    Ok((Scenario::deserialize(Deserializer::from(document))?, periods.unwrap_or_default()))
}

/// The periods in the text of a scenario; none if [`parse`](super::parse) cannot read the text.
pub fn peak_periods(text: &str) -> Vec<PeakPeriod> {
    if text.contains(KEY) { split(text).map(|(_, periods)| periods).unwrap_or_default() } else { Vec::new() }
}

pub(super) fn check(periods: &[PeakPeriod], faults: &mut Faults<'_>) {
    faults.count(KEY, periods.len() as u64, 0, ROWS_MAX as u64);
    for (i, period) in periods.iter().enumerate().take(ROWS_MAX) {
        faults.span_above_zero(&format!("{KEY}[{i}].lasts"), period.lasts);
        faults.share(&format!("{KEY}[{i}].accepts"), period.accepts);
    }
}

impl Scenario {
    /// Checks periods against the policy's plans: each names one, and someone can serve what it diverts.
    pub(crate) fn check_peak_periods(
        &self,
        periods: &[PeakPeriod],
        (policy, plans): (&Policy, &[PeakPlan]),
        file: &str,
        text: &str,
    ) -> Result<(), FileFaults> {
        let mut faults = Faults::new(file, text);
        check(periods, &mut faults);
        for (i, period) in periods.iter().enumerate().take(ROWS_MAX) {
            let field = format!("{KEY}[{i}].name");
            let Some(plan) = plans.iter().find(|plan| plan.name == period.name) else {
                faults.unknown(&field, &period.name, &plans.iter().map(|plan| plan.name.clone()).collect::<Vec<_>>());
                continue;
            };
            for rule in &plan.rules {
                let Some(to) = policy.queues.iter().find(|queue| rule.to.as_ref() == Some(&queue.name)) else { continue };
                let stranded = self.demand.iter().filter(|demand| demand.queue_name() == rule.queue).find(|demand| {
                    let class = demand.class.as_ref().unwrap_or(&policy.default_class);
                    let needs_person = policy.classes.iter().any(|c| c.name == *class && (c.people_only || c.direct));
                    let has_pool = self.ai.iter().any(|pool| pool.containment.contains_key(&demand.name));
                    let stays = rule.action == PeakAction::AiFirst && (has_pool || needs_person || !demand.needs.is_empty());
                    !stays && !self.group.iter().any(|group| (0..to.steps.len()).any(|step| group.can_serve(demand, to, step)))
                });
                if let Some(demand) = stranded {
                    let problem = format!("no group can serve demand \"{}\" in queue \"{}\"", demand.name, to.name);
                    faults.add(&field, problem, "add such a [[group]], or an [[ai]] pool for ai-first");
                }
            }
        }
        faults.done()
    }
}

/// Adds the tables to the JSON Schema of a [`Scenario`].
pub(super) fn add_to_schema(schema: &mut serde_json::Value) {
    let mut period = schemars::schema_for!(PeakPeriod);
    period.remove("$schema");
    schema["properties"][KEY] = serde_json::json!({
        "description": "Periods in which the policy's peak plans are switched on.",
        "type": "array",
        "items": period,
    });
}
