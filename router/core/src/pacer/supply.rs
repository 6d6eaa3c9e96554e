//! Blending: which of a queue's agents a campaign may use, once waiting contacts and each queue's `outbound_reserve` have theirs.

use crate::policy::plan::{Plan, QueuePlan, leaving_mark};
use alloc::vec::Vec;
use tidegate_matcher::market::{Clause, LaneId, Market, Need, SeatSlot, Skill};
use tidegate_model::policy::{AI_SKILL, SkipIf};
use tidegate_model::{Level, QueueName, SeatId, SkillName, Timestamp};

const AI: Skill = Skill { skill: SkillName::of(AI_SKILL), level: Level(1) };

/// The ready agents of a campaign's queue who have no contact at all. Each list has the longest idle first.
pub(super) struct Supply<'a> {
    pub(super) held: Vec<SeatId>,
    /// They take a call that is already ringing, but no new one is dialled for them.
    pub(super) held_but_needed: Vec<SeatId>,
    pub(super) spare: Vec<SeatId>,
    pub(super) needed: Vec<SeatId>,
    market: &'a Market,
    team: Team<'a>,
    /// For each inbound demand, its agents, and how many more of them are available than it needs.
    demands: Vec<(Team<'a>, i64)>,
}

/// The people who could take a contact.
struct Team<'a> {
    any_of: Vec<&'a Need>,
    /// Rules out AI agents, and those whose shift ends too soon.
    also: Need,
    /// The mark of a busy agent, which does not count.
    no_room: Option<SkillName>,
}

impl<'a> Team<'a> {
    /// The agents of a queue's first step, and of those that a contact would reach without waiting.
    fn of_queue(market: &Market, queue: &'a QueuePlan) -> Self {
        let also = without([AI].into_iter().chain(queue.takes.map(|_| leaving_mark(queue.name))).collect());
        let mut any_of = Vec::new();
        for step in queue.steps.iter().filter(|step| step.preferred_score.is_none()) {
            any_of.push(&step.need);
            let members = || seats(market).filter(|(slot, _)| market.seat_meets(*slot, &step.need, None));
            let is_skipped = match step.skip_if {
                SkipIf::NoFreeAgent => true,
                SkipIf::NoReadyAgent => !members().any(|(slot, _)| market.seat_is_open(slot)),
                SkipIf::NoSeat => members().next().is_none(),
                SkipIf::Never => false,
            };
            if !is_skipped {
                break;
            }
        }
        Self { any_of, also, no_room: None }
    }

    fn has(&self, market: &Market, slot: SeatSlot) -> bool {
        self.any_of.iter().any(|need| market.seat_meets(slot, need, self.no_room)) && market.seat_meets(slot, &self.also, None)
    }
}

impl<'a> Supply<'a> {
    /// `held` is sorted. `None` for an unknown queue.
    pub(super) fn new(market: &'a Market, plan: &'a Plan, queue: QueueName, held: &[SeatId]) -> Option<Self> {
        let team = Team::of_queue(market, &plan.queues[usize::from(plan.queue(queue)?)]);
        let is_held = |slot: SeatSlot, id: &SeatId| market.seat_used_units(slot) == 0 && held.binary_search(id).is_ok();
        let mut available: Vec<_> = seats(market)
            .filter(|(slot, id)| market.seat_is_open(*slot) && (market.seat_free_units(*slot) > 0 || is_held(*slot, id)))
            .collect();
        let reserves = plan.queues.iter().filter(|queue| queue.outbound_reserve > 0);
        let reserves = reserves.map(|queue| (Team::of_queue(market, queue), u32::from(queue.outbound_reserve)));
        let lanes = (0..market.lane_count()).map(|lane| LaneId(lane as u16)).filter_map(|lane| {
            let spec = market.lane_spec(lane).filter(|_| market.lane_waiting(lane) > 0)?;
            let no_room = plan.capacity.as_ref().map(|capacity| capacity.mark_of(spec.queue));
            Some((Team { any_of: alloc::vec![&spec.requires], also: without(alloc::vec![AI]), no_room }, market.lane_waiting(lane)))
        });
        let with_slack = |(team, needs): (Team<'a>, u32)| {
            let slack = available.iter().filter(|(slot, _)| team.has(market, *slot)).count() as i64 - i64::from(needs);
            (team, slack)
        };
        let mut demands: Vec<_> = reserves.map(with_slack).collect();
        // Nothing is dialled for anybody who could serve a waiting contact, so that the ringing calls drain and release them.
        demands.extend(lanes.map(|(team, waiting)| (team, -i64::from(waiting))));
        available.retain(|(slot, _)| market.seat_used_units(*slot) == 0 && team.has(market, *slot));
        available.sort_by_cached_key(|(slot, id)| (!is_held(*slot, id), market.seat_idle_since(*slot), *id));
        let (held, held_but_needed, spare, needed) = Default::default();
        let mut supply = Self { held, held_but_needed, spare, needed, market, team, demands };
        for (slot, id) in available {
            match (is_held(slot, &id), supply.take(slot)) {
                (true, true) => supply.held.push(id),
                (true, false) => supply.held_but_needed.push(id),
                (false, true) => supply.spare.push(id),
                (false, false) => supply.needed.push(id),
            }
        }
        Some(supply)
    }

    /// When the calls began of those busy agents who will be free for the campaign afterwards.
    pub(super) fn returning(&self, busy: &[(SeatId, Timestamp)]) -> Vec<Timestamp> {
        let market = self.market;
        let is_needed = |slot| self.demands.iter().any(|(team, slack)| *slack < 0 && team.has(market, slot));
        let returns = |slot| market.seat_is_open(slot) && self.team.has(market, slot) && !is_needed(slot);
        busy.iter().filter(|(id, _)| market.seat_find(*id).is_some_and(returns)).map(|(_, since)| *since).collect()
    }

    /// Takes an available agent from every demand that they serve, if all of those can spare one.
    fn take(&mut self, slot: SeatSlot) -> bool {
        let is_spare = self.demands.iter().all(|(team, slack)| *slack > 0 || !team.has(self.market, slot));
        self.demands.iter_mut().filter(|(team, _)| is_spare && team.has(self.market, slot)).for_each(|(_, slack)| *slack -= 1);
        is_spare
    }
}

fn seats(market: &Market) -> impl Iterator<Item = (SeatSlot, SeatId)> {
    (0..market.seat_count()).map(SeatSlot).filter_map(|slot| Some((slot, market.seat_id(slot)?)))
}

fn without(skills: Vec<Skill>) -> Need {
    Need::any(alloc::vec![Clause::new(Vec::new(), skills)]).unwrap_or_default()
}
