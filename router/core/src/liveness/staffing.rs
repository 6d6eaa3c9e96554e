//! Whether anybody is there to serve a queue. A queue's length and pace cannot tell: an empty one looks fastest of all.

use super::Agents;
use crate::policy::plan::Plan;
use crate::policy::wait;
use tidegate_matcher::market::{LaneSpec, SeatSlot};
use tidegate_model::policy::SkipIf;
use tidegate_model::{Level, Millis, SkillName};

/// What a contact asks for, apart from its queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) class: u16,
    pub(crate) weight: u16,
    pub(crate) skills: &'a [(SkillName, Level)],
}

/// How long a new contact takes to reach the first step of the queue that a ready agent serves, busy or not.
/// `None` if there is no such step. O(steps · seats) in that case.
pub(crate) fn least_wait(agents: &impl Agents, plan: &Plan, queue: u16, request: Request<'_>) -> Option<Millis> {
    let (queue, market) = (&plan.queues[usize::from(queue)], agents.market());
    let no_room = agents.capacity().map(|capacity| capacity.mark_of(queue.name));
    let serves = |seat: SeatSlot, lane: &LaneSpec| {
        let is_ready = market.seat_id(seat).is_some() && market.seat_is_open(seat);
        is_ready && market.seat_meets(seat, &lane.requires, no_room) && agents.units_of(seat) >= lane.weight
    };
    let lanes = wait::lane_specs(queue, plan.classes[usize::from(request.class)], request.weight, request.skills);
    let mut wait = Millis(0);
    for (step, [lane, _]) in queue.steps.iter().zip(&lanes).filter(|(step, _)| step.preferred_score.is_none()) {
        if (0..market.seat_count()).any(|seat| serves(SeatSlot(seat), lane)) {
            return Some(wait);
        }
        if step.skip_if == SkipIf::Never {
            wait.0 += step.lasts?.0;
        }
    }
    None
}
