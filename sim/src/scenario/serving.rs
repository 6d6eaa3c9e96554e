//! Which groups a policy lets serve a demand, as far as that is known without a simulation.

use super::file::Demand;
use super::groups::Group;
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::Queue;
use tidegate_model::{Level, SkillName};

/// Whether the group's agents may get such a contact at any step of one of its [`queues`].
pub fn may_get(group: &Group, demand: &Demand, policy: &WholePolicy) -> bool {
    queues(demand, policy).any(|queue| (0..queue.steps.len()).any(|step| can_serve(group, demand, queue, step)))
}

/// Whether the group's agents may get such a contact at this step of a queue.
pub fn can_serve(group: &Group, demand: &Demand, queue: &Queue, step: usize) -> bool {
    let has = |skill: &str, level: Level| group.skills.get(skill).is_some_and(|own| *own >= level.0);
    let needed = |skill: &str, level: u8| queue.needed_level(step, SkillName::of(skill), Level(level));
    group.units >= demand.weight
        && demand.needs.iter().all(|(skill, level)| needed(skill, *level).is_none_or(|level| has(skill, level)))
        && queue.steps.get(step).is_some_and(|step| step.admits(has))
}

/// A demand's queue, and those that it can overflow into by expected wait.
pub fn queues<'p>(demand: &Demand, policy: &'p WholePolicy) -> impl Iterator<Item = &'p Queue> {
    let next = move |queue: &&Queue| policy.queue(queue.overflow_wait_over.and(queue.overflow.as_deref())?);
    std::iter::successors(policy.queue(demand.queue_name()), next).take(policy.queues.len())
}
