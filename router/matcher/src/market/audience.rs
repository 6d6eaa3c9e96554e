//! Tickets whose agents are not simply those of their lane: preferred agents, skipped steps and simultaneous offers.
//!
//! Such a ticket has an [`Audience`]. Its *routes* are the steps that it skipped, then its own lane. Routes that the lane's line does
//! not cover are kept in an index by agent, so that a free agent still reads one entry per lane. Other tickets pay for one flag.

use super::line::NIL;
use super::select::private_of;
use super::tickets::Stands;
use super::{Candidate, Choice, LaneId, Market, SeatSlot, Selected, TicketSlot, WALK_MAX};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use tidegate_model::record::RunnerUp;
use tidegate_model::{SeatId, Timestamp};

/// A lane, and the score that an agent needs to serve by it. Without a score, the agent need not be a preferred one.
pub type Route = (LaneId, Option<u8>);

/// Who may take a ticket, apart from what its lane says. A reservation overrides it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Audience {
    /// Preferred agents, each named once, with their scores. They go before other agents, the highest score first.
    pub preferred: Vec<(SeatId, u8)>,
    /// Restricts the ticket's own lane to preferred agents with at least this score.
    pub min_score: Option<u8>,
    /// Further routes, which go before the own lane, in this order. The caller keeps their lanes pinned.
    pub skipped: Vec<Route>,
    /// The agents who have an offer of a held ticket that may be offered to several.
    pub offered: Vec<SeatId>,
}

static ORDINARY: Audience = Audience { preferred: Vec::new(), min_score: None, skipped: Vec::new(), offered: Vec::new() };

impl Audience {
    /// The score of a preferred agent.
    pub fn score(&self, seat: SeatId) -> Option<u8> {
        self.preferred.iter().find(|(id, _)| *id == seat).map(|(_, score)| *score)
    }

    /// The preferred agents with at least this score.
    pub fn scoring(&self, min_score: u8) -> impl Iterator<Item = SeatId> {
        self.preferred.iter().filter(move |(_, score)| *score >= min_score).map(|(id, _)| *id)
    }
}

impl Market {
    /// The slot of a signed-in agent. O(log seats).
    pub fn seat_find(&self, seat: SeatId) -> Option<SeatSlot> {
        self.seat_slots.get(&seat).copied()
    }

    /// A ticket's audience; empty for most.
    #[inline]
    pub fn ticket_audience(&self, t: TicketSlot) -> &Audience {
        self.audiences.get(&t.0).unwrap_or(&ORDINARY)
    }

    /// Changes a ticket's audience. It keeps its place.
    pub fn ticket_edit_audience(&mut self, t: TicketSlot, edit: impl FnOnce(&mut Audience)) {
        let held = self.ticket_is_held(t);
        self.unstand(t.0);
        let mut audience = self.audiences.remove(&t.0).unwrap_or_default();
        edit(&mut audience);
        self.tickets[t.0 as usize].has_audience = audience != ORDINARY;
        if audience != ORDINARY {
            self.audiences.insert(t.0, audience);
        }
        if !held {
            self.stand(t.0);
        }
    }

    /// Adds a standing ticket's routes to the index, or removes them. [`SeatId::NONE`] stands for every agent.
    #[inline(never)]
    pub(super) fn index_routes(&mut self, at: u32, add: bool) {
        let (ticket, audience) = (&self.tickets[at as usize], &self.audiences[&at]);
        let own = audience.min_score.map(|score| (ticket.lane, Some(score)));
        for (lane, min_score) in audience.skipped.iter().copied().chain(own) {
            let entry = (lane, ticket.link.key, ticket.link.tie, at);
            let named = min_score.into_iter().flat_map(|score| audience.scoring(score)).filter(|seat| !seat.is_none());
            for seat in named.chain(min_score.is_none().then_some(SeatId::NONE)) {
                let list = self.routes.entry(seat).or_default();
                if add {
                    list.insert(entry);
                } else {
                    list.remove(&entry);
                }
                if list.is_empty() {
                    self.routes.remove(&seat);
                }
            }
        }
    }

    fn routes_of(&self, t: TicketSlot) -> impl Iterator<Item = Route> {
        let audience = self.ticket_audience(t);
        audience.skipped.iter().copied().chain([(self.ticket_lane(t), audience.min_score)])
    }

    /// The routes of an unreserved ticket that admit this agent, each with its number.
    pub(super) fn routes_for(&self, t: TicketSlot, s: SeatSlot) -> impl Iterator<Item = (usize, LaneId)> {
        let seat = self.live_seat(s);
        let (score, is_open) = (self.ticket_audience(t).score(seat.id()), self.ticket_reserved(t).is_none());
        let admits = move |(lane, min_score): Route| is_open && score >= min_score && self.lane_admits(lane, seat.class);
        self.routes_of(t).enumerate().filter(move |(_, route)| admits(*route)).map(|(number, (lane, _))| (number, lane))
    }

    fn lane_admits(&self, lane: LaneId, class: u32) -> bool {
        self.may_serve(class, u32::from(lane.0)) && !self.is_kept_back(usize::from(lane.0), class)
    }

    /// Whether the agent is ready, has room, is not excluded and has no offer of the ticket yet.
    pub(super) fn is_free_for(&self, t: TicketSlot, s: SeatSlot) -> bool {
        let seat = self.live_seat(s);
        seat.open
            && seat.free() >= self.lane_heads[usize::from(self.ticket_lane(t).0)].weight
            && !self.ticket_excludes(t, seat.id())
            && !self.ticket_audience(t).offered.contains(&seat.id())
    }

    /// An offer of an unreserved ticket to this agent, beside any that are out.
    pub fn further_offer(&self, t: TicketSlot, s: SeatSlot, now: Timestamp) -> Option<Choice> {
        (self.is_free_for(t, s) && self.routes_for(t, s).next().is_some())
            .then(|| self.only_choice(t, s, self.by_seat(t, s, now).terms))
    }

    /// The best agent for an unreserved ticket, held or not, who has no offer of it yet: by route, by preference, then by the
    /// queue's rule.
    #[inline(never)]
    pub fn select_further_agent(&self, t: TicketSlot, now: Timestamp) -> Selected {
        let (ticket, audience) = (self.live_ticket(t), self.ticket_audience(t));
        let (mut seats, mut work) = (BTreeSet::new(), 1);
        // It goes on until there is a runner-up too, which an explanation must find again.
        for (number, (lane, min_score)) in self.routes_of(t).enumerate() {
            let fits = |s: &SeatSlot| self.is_free_for(t, *s) && self.routes_for(t, *s).any(|(route, _)| route == number);
            seats.extend(audience.scoring(0).filter_map(|seat| self.seat_find(seat)).filter(fits));
            work += audience.preferred.len() as u32;
            if seats.len() < 2 && min_score.is_none() {
                if seats.is_empty() && lane == ticket.lane && ticket.stands != Stands::Held && self.own_rule(lane).is_none() {
                    let found = self.select_in_lane(t, now);
                    return Selected { work: work + found.work, ..found };
                }
                seats.extend(self.contenders(t, lane));
                work += seats.len() as u32;
            }
            if seats.len() >= 2 {
                break;
            }
        }
        let all = seats.iter().map(|s| self.by_seat(t, *s, now)).collect();
        Selected { choice: self.best_of(all, |other| self.live_seat(other.seat).link.tie), work }
    }

    /// [`Self::select_contact`] over lanes and index. Adds O(lanes in the agent's part of the index).
    #[inline(never)]
    pub(super) fn select_routed_contact(&self, s: SeatSlot, now: Timestamp) -> Selected {
        let (seat, found) = (self.live_seat(s), self.select_from_lanes(s, now));
        let (mut tickets, mut work) = (Vec::new(), found.work);
        for list in [SeatId::NONE, seat.id()].iter().filter_map(|id| self.routes.get(id)).filter(|_| seat.stands()) {
            let mut next = list.first();
            while let Some(&(lane, ..)) = next {
                work += 1;
                if self.lane_admits(lane, seat.class) && self.lane_heads[usize::from(lane.0)].weight <= seat.free() {
                    let (first, second, walked) = self.first_two(s, private_of(list, lane), WALK_MAX);
                    tickets.extend([first, second].into_iter().filter(|at| *at != NIL).map(TicketSlot));
                    work += walked;
                }
                next = list.range((LaneId(lane.0 + 1), i64::MIN, 0, 0)..).next();
            }
        }
        if tickets.is_empty() {
            return Selected { work, ..found };
        }
        tickets.extend(found.choice.map(|choice| choice.ticket));
        tickets.sort_unstable();
        tickets.dedup();
        let all = tickets.iter().map(|t| self.by_ticket(*t, s, now)).collect();
        let mut choice = self.best_of(all, |other| self.live_ticket(other.ticket).link.tie);
        if let Some((best, in_lanes)) = choice.as_mut().zip(found.choice) {
            let second = in_lanes.runner_up.filter(|second| second.id != best.contact.0);
            best.runner_up = second.into_iter().chain(best.runner_up).max_by_key(|second| second.score);
            (best.candidates, best.passed) = (best.candidates + in_lanes.candidates - 1, in_lanes.passed);
        }
        Selected { choice, work }
    }

    fn best_of(&self, mut all: Vec<Candidate>, id: impl Fn(&Candidate) -> u64) -> Option<Choice> {
        if all.len() > 1 {
            all.select_nth_unstable_by_key(1, Candidate::order);
        }
        let best = all.first()?;
        let runner_up = all.get(1).map(|second| RunnerUp { id: id(second), score: second.terms.score() });
        Some(Choice { runner_up, candidates: all.len() as u32, ..self.only_choice(best.ticket, best.seat, best.terms) })
    }
}
