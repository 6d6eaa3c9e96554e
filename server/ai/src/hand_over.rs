//! Chooses the queue for an AI agent's hand-over. The configured one may be gone, or have nobody but AI agents by now.

use tidegate_core::{AgentView, Tenant};
use tidegate_model::policy::{AI_SKILL, Queue, Requirement};
use tidegate_model::port::BoxFuture;
use tidegate_model::{Level, QueueName, SeatId, SkillName, TenantId};
use tidegate_router::node::Cells;

/// The first of `wanted` that is usable, or else the queue in which a person is most likely to take the contact.
pub(super) fn queue(cells: &Cells, tenant: TenantId, seat: SeatId, wanted: [QueueName; 2]) -> BoxFuture<Option<QueueName>> {
    let choice = cells.of(tenant).query(tenant, move |machine| {
        let exists = machine.policy()?.queues.iter().any(|queue| QueueName::of(&queue.name) == wanted[0]);
        Some((exists, choose(machine, seat, wanted)))
    });
    Box::pin(async move {
        let Ok(Some((exists, chosen))) = choice.await else { return Some(wanted[0]) };
        if chosen != Some(wanted[0]) {
            let fault = if exists { "has no human agent" } else { "no longer exists" };
            tracing::warn!(tenant = tenant.0, %seat, "an AI agent's handover queue {fault}; the contact goes to another queue or ends");
        }
        chosen
    })
}

fn choose(machine: &Tenant, seat: SeatId, wanted: [QueueName; 2]) -> Option<QueueName> {
    let (policy, sender) = (machine.policy()?, machine.agent(seat));
    let name = |queue: &Queue| QueueName::of(&queue.name);
    let configured = wanted.iter().filter_map(|wanted| policy.queues.iter().find(|queue| name(queue) == *wanted));
    // Only a queue that is in doubt costs a look at the roster.
    let roster = std::cell::LazyCell::new(|| machine.agents());
    let has = |queue: &Queue, is_ai: bool| {
        let serves = |agent: &AgentView| admits(queue, agent) && !machine.seat_access(agent.seat).disabled;
        roster.iter().any(|agent| machine.is_ai(agent.seat) == is_ai && serves(agent))
    };
    let is_usable = |queue: &&Queue| {
        if sender.as_ref().is_some_and(|sender| admits(queue, sender)) {
            has(queue, false)
        } else {
            // Without people, it may be the queue of a specialist AI agent.
            admits_people(queue) || has(queue, true)
        }
    };
    let other = || {
        let for_people = policy.queues.iter().filter(|queue| admits_people(queue));
        for_people.min_by_key(|queue| {
            (!has(queue, false), admits_ai(queue), !wanted.contains(&name(queue)), queue.name != policy.default_queue)
        })
    };
    // With no queue for people at all, the contact waits where a supervisor sees it.
    configured.clone().find(is_usable).or_else(other).or_else(|| configured.clone().next()).map(name)
}

fn admits(queue: &Queue, agent: &AgentView) -> bool {
    let has = |skill: &str, level: Level| agent.skills.iter().any(|(own, at)| *own == SkillName::of(skill) && *at >= level);
    queue.steps.iter().any(|step| step.admits(has))
}

fn names_ai(skills: &[Requirement]) -> bool {
    skills.iter().any(|need| need.skill == AI_SKILL)
}

fn admits_people(queue: &Queue) -> bool {
    queue.steps.iter().flat_map(|step| &step.any_of).any(|way| !names_ai(&way.requires))
}

fn admits_ai(queue: &Queue) -> bool {
    queue.steps.iter().flat_map(|step| &step.any_of).any(|way| !names_ai(&way.without))
}
