//! The `[[peak_plan]]` tables of a policy file.

use super::faults::{Declared, Faults};
use super::queue::known;
use crate::policy::peak::{PeakAction, PeakPlan, PeakRule};
use crate::policy::spanned::Spanned;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Deserialize;
use tidegate_model::Millis;

/// Rules that apply while the plan is switched on (docs/guides/peak-plans.md).
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "PeakPlan"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawPlan {
    /// The plan's name.
    name: String,
    /// Its rules.
    #[serde(default)]
    rule: Vec<RawRule>,
}

/// What happens to a queue's new contacts when the wait is long.
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "PeakRule"))]
#[serde(deny_unknown_fields)]
struct RawRule {
    /// The queue that it watches.
    queue: Spanned<String>,
    /// The expected wait above which it applies.
    wait_over: Spanned<String>,
    /// `ai-first`, `overflow`, `callback` or `message`.
    action: Spanned<String>,
    /// The queue that contacts go to.
    #[serde(default)]
    to: Option<Spanned<String>>,
}

pub(super) fn build(raw: &RawPlan, queues: &Declared<'_>, faults: &mut Faults<'_>) -> PeakPlan {
    PeakPlan { name: raw.name.clone(), rules: raw.rule.iter().map(|raw| rule(raw, queues, faults)).collect() }
}

fn rule(raw: &RawRule, queues: &Declared<'_>, faults: &mut Faults<'_>) -> PeakRule {
    let actions: Vec<_> = PeakAction::ALL.iter().map(|action| (action.slug(), Some(*action))).collect();
    let action = faults.one_of("peak_plan.rule.action", Some(&raw.action), &actions, None);
    let wrong = match (action.map(PeakAction::diverts), &raw.to) {
        (Some(true), None) => Some((&raw.action, "this action needs a target queue", "name one with to")),
        (Some(true), Some(to)) if to.get_ref() == raw.queue.get_ref() => {
            Some((to, "a queue cannot be its own target", "name another queue"))
        }
        (Some(false), Some(to)) => Some((to, "only ai-first and overflow have a target queue", "remove this key")),
        _ => None,
    };
    if let Some((at, problem, remedy)) = wrong {
        faults.add(at.span().start, "peak_plan.rule.to", problem.into(), remedy.into());
    }
    PeakRule {
        queue: known("peak_plan.rule.queue", Some(&raw.queue), queues, faults).unwrap_or_default(),
        wait_over: faults.span("peak_plan.rule.wait_over", Some(&raw.wait_over), Millis(0)),
        action: action.unwrap_or(PeakAction::Callback),
        to: known("peak_plan.rule.to", raw.to.as_ref(), queues, faults),
    }
}
