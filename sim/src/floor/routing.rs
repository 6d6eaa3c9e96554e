//! Preferred agents and simultaneous offers in a run. The distributor decides; this module draws the lists and the reactions.

use super::contact::State;
use super::play::{Floor, Happened, kind};
use crate::kernel::sample::{Uniform as _, pick};
use crate::workload::whole_ms;
use std::collections::VecDeque;
use tidegate_matcher::market::{Choice, TicketSlot};
use tidegate_model::{SeatId, Timestamp};

/// The entity whose stream of fates draws preferred agents. No demand has this number.
pub(super) const PREFERENCES: usize = super::peak::OFFERS + 1;

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// Draws a contact's preferred agents, none of them twice.
    pub(super) fn draw_preferred(&mut self, demand: usize, contact: u64) -> Vec<(SeatId, u8)> {
        let mut drawn: Vec<(SeatId, u8)> = Vec::new();
        for &(group, score) in &self.setup.demands[demand].preferred {
            let members = self.setup.roster.first[group]..self.setup.roster.first[group + 1];
            let start = members.start + pick(self.preferences.next_u01(), members.len().max(1)) as u32;
            let seat = |agent: u32| SeatId(u64::from(agent) + 1);
            let is_new = |agent: &u32| drawn.iter().all(|(other, _)| *other != seat(*agent));
            if let Some(agent) = (start..members.end).chain(members.start..start).find(is_new) {
                drawn.push((seat(agent), score));
                self.tell(Happened::Prefers { contact, agent, score });
            }
        }
        drawn
    }

    /// An offer goes out. Of a contact's offers, the one with the earliest reaction will be accepted.
    pub(super) fn makes_offer(&mut self, choice: &Choice, now: u64) {
        let (slot, agent) = (self.owner[choice.ticket.0 as usize], (choice.seat_id.0 - 1) as u32);
        let accept = &self.setup.groups[usize::from(self.agents[agent as usize].group)].accept;
        let at = now.saturating_add(accept.as_ref().map_or(0, |accept| whole_ms(accept.sample(&mut self.reaction))));
        self.distributor.offer(choice, Timestamp(now));
        self.tell(Happened::Offers { at_ms: now, contact: choice.contact.0, agent });
        if self.parks() {
            self.share(agent, now);
        }
        self.agents[agent as usize].held += 1;
        let contact = &mut self.contacts[slot as usize];
        if contact.state != State::Offered || at < contact.began {
            (contact.state, contact.agent, contact.began) = (State::Offered, agent, at);
            contact.due = self.agenda.schedule(Timestamp(at), kind::ACCEPT, slot);
        }
    }

    /// A contact searches again: for one more agent if it has offers out.
    pub(super) fn searches_again(&mut self, ticket: TicketSlot, now: u64) {
        let slot = self.owner[ticket.0 as usize];
        if self.contacts[slot as usize].state == State::Waiting {
            if !self.finds_seat(ticket, now) {
                self.arm(slot, now);
            }
            return;
        }
        while let Some(choice) = self.distributor.find_further_seat(ticket, Timestamp(now)) {
            if !self.distributor.holds_back(&choice, Timestamp(now)) {
                self.makes_offer(&choice, now);
                return self.distributor.widen_offer(ticket, Timestamp(now));
            }
        }
    }

    /// An agent looks for a turn of their own, then for one contact that waits, or else for one that has offers out. Whether they found one.
    pub(super) fn looks_once(&mut self, agent: u32, now: u64) -> bool {
        let (at, Some(seat)) = (Timestamp(now), self.agents[agent as usize].seat) else { return false };
        if let Some(choice) = self.setup.has_turns.then(|| self.distributor.find_woken(seat, at)).flatten() {
            self.returns_to_assignee(&choice, now);
            return true;
        }
        let waiting = self.distributor.find_contact(seat, at).choice;
        let found = waiting.or_else(|| self.distributor.find_offered_contact(seat, at));
        let Some(choice) = found.filter(|choice| !self.distributor.holds_back(choice, at)) else { return false };
        if waiting.is_some() {
            self.matches(&choice, now);
        } else {
            self.makes_offer(&choice, now);
        }
        true
    }

    /// Withdraws a contact's simultaneous offers, except the winner's. Pass the result to [`Self::look_in_turn`].
    pub(super) fn withdraws(&mut self, ticket: TicketSlot, winner: Option<u32>, now: u64) -> VecDeque<u32> {
        let offered = self.distributor.offered_to(ticket).iter().map(|seat| (seat.0 - 1) as u32);
        let losers: VecDeque<u32> = offered.filter(|agent| Some(*agent) != winner).collect();
        for &agent in &losers {
            if let Some(seat) = self.agents[agent as usize].seat {
                self.distributor.withdraw(ticket, seat, Timestamp(now));
            }
            self.agents[agent as usize].held -= 1;
            self.settle(agent, now);
        }
        losers
    }

    /// Agents who became free together take one contact each in turn, as in a tenant.
    pub(super) fn look_in_turn(&mut self, mut agents: VecDeque<u32>, now: u64) {
        while let Some(agent) = agents.pop_front() {
            if self.looks_once(agent, now) {
                agents.push_back(agent);
            }
            self.resumes(agent, now);
        }
    }
}
