//! Steps for preferred agents, and steps that are skipped while nobody is available.
//!
//! A step is judged whenever its contact finds no agent. A contact that stays for the sake of a busy agent watches that one agent,
//! and is judged again when they can no longer serve it. A contact that moves on keeps the skipped step as a route in the matcher.

use crate::liveness::{Agents, Exclusions};
use crate::policy::plan::StepPlan;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{LaneId, Market, SeatSlot, TicketSlot};
use tidegate_model::SeatId;
use tidegate_model::policy::SkipIf;

/// What a contact does that found no agent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    Stay,
    /// It stays while this agent could serve it.
    Watch(SeatSlot),
    Skip,
}

/// Gives a ticket its preferred agents. An agent who is named twice has the higher score.
pub(crate) fn prefer(market: &mut Market, ticket: TicketSlot, preferred: &[(SeatId, u8)]) {
    market.ticket_edit_audience(ticket, |audience| {
        audience.preferred = preferred.to_vec();
        audience.preferred.sort_unstable_by(|a, b| b.cmp(a));
        audience.preferred.dedup_by_key(|(seat, _)| *seat);
    });
}

/// Step `from`, or the first one after it that is not for preferred agents whom the contact lacks.
#[inline]
pub(crate) fn first_applicable(steps: &[StepPlan], from: u8, preferred: &[(SeatId, u8)]) -> u8 {
    from + steps.iter().skip(usize::from(from)).take_while(|step| lacks_agents(step, preferred)).count() as u8
}

#[inline]
fn lacks_agents(step: &StepPlan, preferred: &[(SeatId, u8)]) -> bool {
    step.preferred_score.is_some_and(|min| preferred.iter().all(|(_, score)| *score < min))
}

/// Judges the step of a ticket that found no agent. Also returns the fuel that it took.
#[inline]
pub(crate) fn judge(agents: &impl Agents, step: &StepPlan, ticket: TicketSlot) -> (Verdict, u32) {
    let market = agents.market();
    let audience = market.ticket_audience(ticket);
    let (ready, work) = match (step.skip_if, step.preferred_score) {
        _ if lacks_agents(step, &audience.preferred) => (None, 0),
        (SkipIf::Never | SkipIf::NoSeat, _) => return (Verdict::Stay, 0),
        _ if market.ticket_reserved(ticket).is_some() => return (Verdict::Stay, 0),
        (SkipIf::NoFreeAgent, _) => (None, 0),
        (SkipIf::NoReadyAgent, None) => Exclusions::alternative(agents, ticket),
        (SkipIf::NoReadyAgent, Some(min)) => {
            let willing = audience.scoring(min).filter(|seat| !market.ticket_excludes(ticket, *seat));
            (
                willing
                    .filter_map(|seat| market.seat_find(seat))
                    .find(|seat| agents.could_serve(*seat, market.ticket_lane(ticket))),
                1,
            )
        }
    };
    (ready.map_or(Verdict::Skip, Verdict::Watch), work)
}

/// Keeps the ticket's present step as a route. Move the ticket on next.
pub(crate) fn skip(market: &mut Market, ticket: TicketSlot) {
    let lane = market.ticket_lane(ticket);
    market.ticket_edit_audience(ticket, |audience| audience.skipped.push((lane, audience.min_score)));
}

/// Brings a ticket's audience in line with its step, tier and policy.
#[inline]
pub(crate) fn settle(market: &mut Market, ticket: TicketSlot, steps: &[StepPlan], lanes: &[[u16; 2]], step: u8, overdue: bool) {
    let (audience, min_score) = (market.ticket_audience(ticket), steps[usize::from(step)].preferred_score);
    if audience.min_score == min_score && audience.skipped.is_empty() {
        return;
    }
    let earlier = audience.skipped.iter().filter_map(|(lane, _)| market.lane_spec(*lane)).map(|spec| usize::from(spec.step));
    let earlier = earlier.filter(|at| *at < usize::from(step) && steps[*at].skip_if.is_by_availability());
    let skipped = earlier.map(|at| (LaneId(lanes[at][usize::from(overdue)]), steps[at].preferred_score)).collect();
    market.ticket_edit_audience(ticket, |audience| (audience.min_score, audience.skipped) = (min_score, skipped));
}

/// Which agent each ticket watches.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Watches {
    /// Seat and lane.
    by_ticket: BTreeMap<u32, (u32, u16)>,
    by_seat: BTreeMap<(u32, u16), BTreeSet<u32>>,
}

impl Watches {
    pub(crate) fn watch(&mut self, market: &Market, ticket: TicketSlot, seat: SeatSlot) {
        self.forget(ticket);
        let key = (seat.0, market.ticket_lane(ticket).0);
        self.by_ticket.insert(ticket.0, key);
        self.by_seat.entry(key).or_default().insert(ticket.0);
    }

    /// Tickets that watch this agent, who can no longer serve them; the longest-waiting first.
    pub(crate) fn let_down_by(&self, agents: &impl Agents, seat: SeatSlot) -> Vec<TicketSlot> {
        let lanes = self.by_seat.range((seat.0, 0)..=(seat.0, u16::MAX));
        let lost = lanes.filter(|((_, lane), _)| !agents.could_serve(seat, LaneId(*lane)));
        let mut tickets: Vec<TicketSlot> = lost.flat_map(|(_, tickets)| tickets).copied().map(TicketSlot).collect();
        tickets.sort_by_cached_key(|ticket| (agents.market().ticket_arrived(*ticket), agents.market().ticket_contact(*ticket)));
        tickets
    }

    #[inline]
    pub(crate) fn forget(&mut self, ticket: TicketSlot) {
        let Some(key) = self.by_ticket.remove(&ticket.0) else { return };
        let tickets = self.by_seat.entry(key).or_default();
        tickets.remove(&ticket.0);
        if tickets.is_empty() {
            self.by_seat.remove(&key);
        }
    }

    /// Every ticket that is named here, for checking a snapshot.
    pub(crate) fn tickets(&self) -> impl Iterator<Item = TicketSlot> {
        self.by_ticket.keys().chain(self.by_seat.values().flatten()).copied().map(TicketSlot)
    }
}
