//! Who could take a contact now. Units alone do not say: a call or an exclusive contact takes the whole agent.

use std::collections::{HashMap, HashSet};
use tidegate_core::Tenant;
use tidegate_core::tenant::SeatView;
use tidegate_model::output::{Parked, Presence};
use tidegate_model::policy::Queue;
use tidegate_model::{ConversationId, QueueName, SkillName};

/// The active policy's queues, and the conversations with a call.
pub(in crate::http) struct Capacity<'a> {
    machine: &'a Tenant,
    queues: HashMap<QueueName, &'a Queue>,
    calls: HashSet<ConversationId>,
}

/// The ready agents whom any step of a queue admits.
#[derive(Clone, Copy, Default)]
pub(in crate::http) struct Staffing {
    pub(in crate::http) ready: u32,
    pub(in crate::http) free: u32,
    pub(in crate::http) ai_ready: u32,
    pub(in crate::http) ai_free: u32,
}

/// One of an agent's offers or claims.
struct Held<'a> {
    /// Unknown during the wrap-up of a contact that has ended.
    queue: Option<&'a Queue>,
    is_call: bool,
    /// It is in service and could be interrupted.
    is_active: bool,
}

impl<'a> Capacity<'a> {
    pub(in crate::http) fn of(machine: &'a Tenant) -> Self {
        let queues = machine.base_policy().into_iter().flat_map(|policy| &policy.queues);
        let calls = machine.calls().iter().map(|call| call.conversation).collect();
        Self { machine, calls, queues: queues.map(|queue| (QueueName::of(&queue.name), queue)).collect() }
    }

    /// The agent's free units for a contact of this queue, whatever their presence.
    pub(super) fn free(&self, seat: &SeatView, queue: Option<QueueName>) -> u16 {
        free(seat, &self.held(seat), queue.and_then(|name| self.queues.get(&name).copied()))
    }

    /// O(ready agents × queues).
    pub(in crate::http) fn staffing(&self) -> HashMap<QueueName, Staffing> {
        let mut all = HashMap::<QueueName, Staffing>::new();
        for seat in self.machine.seats().iter().filter(|seat| is_ready(seat)) {
            let Some(agent) = self.machine.agent(seat.seat) else { continue };
            let (held, is_ai) = (self.held(seat), self.machine.is_ai(seat.seat));
            for (name, queue) in &self.queues {
                let admits = queue.steps.iter().any(|step| {
                    step.admits(|wanted, least| {
                        let wanted = SkillName::of(wanted);
                        agent.skills.iter().any(|(skill, level)| *skill == wanted && level.0 >= least.0)
                    })
                });
                if admits {
                    let (counts, is_free) = (all.entry(*name).or_default(), free(seat, &held, Some(*queue)) > 0);
                    counts.ready += 1;
                    counts.free += u32::from(is_free);
                    counts.ai_ready += u32::from(is_ai);
                    counts.ai_free += u32::from(is_ai && is_free);
                }
            }
        }
        all
    }

    /// Quiet contacts are left out: they do not occupy their agent.
    fn held(&self, seat: &SeatView) -> Vec<Held<'a>> {
        let machine = self.machine;
        let Some(snapshot) = machine.seat_snapshot(seat.seat) else { return Vec::new() };
        let is_human = !machine.is_ai(seat.seat);
        let offers = snapshot.offers.iter().map(|offer| Held {
            queue: self.queues.get(&offer.queue).copied(),
            is_call: is_human && self.calls.contains(&offer.conversation),
            is_active: false,
        });
        let claims = snapshot.claims.iter().filter(|claim| claim.parked != Some(Parked::Quiet)).map(|claim| {
            let contact = machine.conversation(claim.conversation).and_then(|view| view.contact);
            let is_open = claim.wrap_up_until.is_none();
            Held {
                queue: contact.filter(|_| is_open).and_then(|contact| self.queues.get(&contact.queue).copied()),
                is_call: is_human && is_open && self.calls.contains(&claim.conversation),
                is_active: is_open && claim.parked.is_none(),
            }
        });
        offers.chain(claims).collect()
    }
}

/// Ready and connected.
pub(super) fn is_ready(seat: &SeatView) -> bool {
    seat.presence == Presence::Ready && seat.linked
}

/// Follows the router's rules for `exclusive`, `per_agent_max` and `interrupted_by`.
fn free(seat: &SeatView, held: &[Held<'_>], target: Option<&Queue>) -> u16 {
    let gives_way = |one: &&Held<'_>| one.queue.zip(target).is_some_and(|(own, target)| own.interrupted_by.contains(&target.name));
    let is_exclusive = |queue: Option<&Queue>| queue.is_some_and(|queue| queue.exclusive);
    let same = held.iter().filter(|one| one.queue.zip(target).is_some_and(|(own, target)| own.name == target.name)).count();
    if held.iter().any(|one| one.is_call)
        || held.iter().filter(|one| !gives_way(one)).any(|one| is_exclusive(target) || is_exclusive(one.queue))
        || target.and_then(|queue| queue.per_agent_max).is_some_and(|most| same >= usize::from(most))
    {
        return 0;
    }
    let interrupted = held.iter().filter(|one| one.is_active).filter(gives_way).count();
    seat.units.saturating_sub(seat.used.saturating_sub(u16::try_from(interrupted).unwrap_or(u16::MAX)))
}
