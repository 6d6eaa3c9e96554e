//! The settings of queues and steps that need version 8 of the routing logic: whether a queue has any, and their check.

use super::WholePolicy;
use super::check::{PolicyFault, fault, span};
use alloc::collections::BTreeSet;
use tidegate_model::policy::{EVERY_SKILL, Queue, Step};
use tidegate_model::{Level, Millis};

/// Most agents to whom a contact is offered at once.
const OFFERS_AT_ONCE_MAX: u8 = 50;

/// Whether the queue or one of its steps has such a setting.
pub(crate) fn is_set(queue: &Queue) -> bool {
    queue.selection.is_some()
        || queue.offer_to != 1
        || queue.overflow_wait_over.is_some()
        || queue.follow_up_within.is_some()
        || queue.steps.iter().any(is_set_in_step)
}

pub(crate) fn is_set_in_step(step: &Step) -> bool {
    !step.relax.is_empty() || step.preferred_score.is_some() || step.skip_if.is_by_availability()
}

pub(super) fn check(queue: &Queue, policy: &WholePolicy, skills: &BTreeSet<&str>) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("queue \"{}\".{field}", queue.name);
    if let Some(selection) = queue.selection {
        policy.rule(selection).check().map_err(|error| fault(at("selection"), error))?;
    }
    if !(1..=OFFERS_AT_ONCE_MAX).contains(&queue.offer_to) {
        return Err(fault(at("offer_to"), alloc::format!("expected 1 to {OFFERS_AT_ONCE_MAX}, found {}", queue.offer_to)));
    }
    span(at("follow_up_within"), queue.follow_up_within.unwrap_or_default(), Millis(0))?;
    let assignee_wait = queue.asynchronous.and_then(|settings| settings.assignee_wait);
    span(at("assignee_wait"), assignee_wait.unwrap_or_default(), Millis(0))?;
    if let Some(wait) = queue.overflow_wait_over {
        span(at("overflow_wait_over"), wait, Millis(0))?;
        if queue.overflow.is_none() {
            return Err(fault(at("overflow_wait_over"), "needs a queue to overflow to: overflow = \"…\""));
        }
    }
    for (i, step) in queue.steps.iter().enumerate() {
        let (field, problem) = match (step.preferred_score, queue.steps.get(i + 1)) {
            (Some(101..), _) => ("preferred_score", "expected 0 to 100"),
            (Some(_), None) => ("preferred_score", "the last step must be open to other agents: add a step after this one"),
            (Some(_), Some(next)) if next.lender.is_some() => {
                ("preferred_score", "the next step has a lender and may never begin: add a step between them")
            }
            (None, None) if step.skip_if.is_by_availability() => {
                ("skip_if", "the last step cannot be skipped: add a step after this one")
            }
            _ if step.relax.values().any(|level| *level > Level::MAX) => ("relax", "a level must be 0 to 10"),
            _ if step.relax.keys().any(|skill| skill != EVERY_SKILL && !skills.contains(skill.as_str())) => {
                ("relax", "a skill is not declared in skills")
            }
            _ => continue,
        };
        return Err(fault(at(&alloc::format!("step \"{}\".{field}", step.name)), problem));
    }
    Ok(())
}
