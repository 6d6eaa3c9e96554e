//! Settings of queues and steps that need version 8 of the routing logic: [`QueueRouting`] and [`StepRouting`].

use super::WholePolicy;
use super::check::{PolicyFault, fault, span};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use serde::{Deserialize, Serialize};
use tidegate_model::internal::since;
use tidegate_model::policy::{Queue, Selection};
use tidegate_model::{Level, Millis, SkillName};

/// Most agents to whom a contact is offered at once.
pub const OFFERS_AT_ONCE_MAX: u8 = 50;
/// The key of `relax` that means every skill.
pub(super) const EVERY_SKILL: &str = "*";
pub(super) const DEFAULT_LEVEL_WEIGHT: Millis = Millis(60_000);

/// How a queue chooses among free agents.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum QueueSelection {
    /// By this rule.
    By(Selection),
    /// At random among those with the highest score.
    Random,
}

/// When a contact leaves a step before its time. The step's agents may still take it later.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Unavailable {
    /// None of the step's agents is Ready, busy or not.
    NoReadyAgent,
    /// None of them can take the contact now.
    NoFreeAgent,
}

/// The newer settings of a step.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StepRouting {
    /// Caps on the levels that the contact itself asks for, from this step on. Level 0 drops the skill; `*` means every skill.
    pub relax: BTreeMap<String, Level>,
    /// Only the contact's preferred agents with at least this score may serve at this step.
    pub preferred_score: Option<u8>,
    /// When the step is skipped.
    pub skip_if: Option<Unavailable>,
}

/// The newer settings of a queue.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct QueueRouting {
    /// Replaces the policy's selection.
    pub selection: Option<QueueSelection>,
    /// To how many agents a contact is offered at once; none for one.
    pub offer_to: Option<u8>,
    /// New contacts go to the overflow queue while the expected wait is longer than this.
    pub overflow_wait_over: Option<Millis>,
    /// For how long after a served contact a message returns to its queue, class and agent; none for two minutes, or
    /// seven days in an asynchronous queue.
    pub follow_up_within: Option<Millis>,
    /// By the name of the step.
    pub steps: BTreeMap<String, StepRouting>,
}

impl QueueRouting {
    /// First version of the routing logic that accepts other settings than the defaults.
    pub const SINCE: u32 = since::QUEUE_ROUTING;

    /// What is left at this step of a skill that a contact asks for; none once it is dropped.
    pub fn needed_level(&self, queue: &Queue, step: usize, skill: SkillName, level: Level) -> Option<Level> {
        relaxed(queue.steps.iter().take(step + 1).filter_map(|step| self.steps.get(&step.name)), skill, level)
    }
}

/// What is left of a contact's skill after these steps.
pub(super) fn relaxed<'a>(steps: impl Iterator<Item = &'a StepRouting>, skill: SkillName, level: Level) -> Option<Level> {
    let caps = steps.flat_map(|step| &step.relax).filter(|(name, _)| *name == EVERY_SKILL || SkillName::of(name) == skill);
    caps.map(|(_, cap)| *cap).min().map_or(Some(level), |cap| (cap > Level(0)).then_some(cap.min(level)))
}

pub(super) fn check(queue: &Queue, policy: &WholePolicy, skills: &BTreeSet<&str>) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("queue \"{}\".{field}", queue.name);
    let routing = policy.routing(&queue.name);
    if let Some(selection) = routing.selection {
        policy.scoring_by(selection).check().map_err(|error| fault(at("selection"), error))?;
    }
    if let Some(count) = routing.offer_to.filter(|count| !(1..=OFFERS_AT_ONCE_MAX).contains(count)) {
        return Err(fault(at("offer_to"), alloc::format!("expected 1 to {OFFERS_AT_ONCE_MAX}, found {count}")));
    }
    span(at("follow_up_within"), routing.follow_up_within.unwrap_or_default(), Millis(0))?;
    let assignee_wait = policy.async_queue(&queue.name).and_then(|settings| settings.assignee_wait());
    span(at("assignee_wait"), assignee_wait.unwrap_or_default(), Millis(0))?;
    if let Some(wait) = routing.overflow_wait_over {
        span(at("overflow_wait_over"), wait, Millis(0))?;
        if queue.overflow.is_none() {
            return Err(fault(at("overflow_wait_over"), "needs a queue to overflow to: overflow = \"…\""));
        }
    }
    for (i, step) in queue.steps.iter().enumerate() {
        let Some(rules) = routing.steps.get(&step.name) else { continue };
        let (field, problem) = match (rules.preferred_score, queue.steps.get(i + 1)) {
            (Some(101..), _) => ("preferred_score", "expected 0 to 100"),
            (Some(_), None) => ("preferred_score", "the last step must be open to other agents: add a step after this one"),
            (Some(_), Some(next)) if next.lender.is_some() => {
                ("preferred_score", "the next step has a lender and may never begin: add a step between them")
            }
            (None, None) if rules.skip_if.is_some() => ("skip_if", "the last step cannot be skipped: add a step after this one"),
            _ if rules.relax.values().any(|level| *level > Level::MAX) => ("relax", "a level must be 0 to 10"),
            _ if rules.relax.keys().any(|skill| skill != EVERY_SKILL && !skills.contains(skill.as_str())) => {
                ("relax", "a skill is not declared in skills")
            }
            _ => continue,
        };
        return Err(fault(at(&alloc::format!("step \"{}\".{field}", step.name)), problem));
    }
    Ok(())
}
