//! Who could take a contact now. Units alone do not say: a call or an exclusive contact takes the whole agent.

use std::collections::HashMap;
use tidegate_core::Tenant;
use tidegate_core::tenant::{SeatView, free_units};
use tidegate_model::output::Presence;
use tidegate_model::{QueueName, SkillName};

/// The ready agents whom any step of a queue admits.
#[derive(Clone, Copy, Default)]
pub(in crate::http) struct Staffing {
    pub(in crate::http) ready: u32,
    pub(in crate::http) free: u32,
    pub(in crate::http) ai_ready: u32,
    pub(in crate::http) ai_free: u32,
}

/// O(ready agents × queues).
pub(in crate::http) fn staffing(machine: &Tenant) -> HashMap<QueueName, Staffing> {
    let queues = machine.policy().into_iter().flat_map(|policy| &policy.queues);
    let queues: Vec<_> = queues.map(|queue| (QueueName::of(&queue.name), queue)).collect();
    let mut all = HashMap::<QueueName, Staffing>::new();
    for seat in machine.seats().iter().filter(|seat| is_ready(seat)) {
        let Some(agent) = machine.agent(seat.seat) else { continue };
        let is_ai = machine.is_ai(seat.seat);
        for (name, queue) in &queues {
            let admits = queue.steps.iter().any(|step| {
                step.admits(|wanted, least| {
                    let wanted = SkillName::of(wanted);
                    agent.skills.iter().any(|(skill, level)| *skill == wanted && level.0 >= least.0)
                })
            });
            if admits {
                let (counts, is_free) = (all.entry(*name).or_default(), free_units(machine, seat.seat, *name) > 0);
                counts.ready += 1;
                counts.free += u32::from(is_free);
                counts.ai_ready += u32::from(is_ai);
                counts.ai_free += u32::from(is_ai && is_free);
            }
        }
    }
    all
}

/// Ready and connected.
pub(super) fn is_ready(seat: &SeatView) -> bool {
    seat.presence == Presence::Ready && seat.linked
}
