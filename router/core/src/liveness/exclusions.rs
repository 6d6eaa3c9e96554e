//! When an agent who declined, missed or transferred a contact may be offered it again.
//!
//! An exclusion lasts for the policy's `exclude_for` while another ready agent could serve the contact, and lapses at once when
//! there is none. An agent who declines the same contact repeatedly always gets a pause, so that offers cannot loop.
//! From version 9, a declined contact returns early only as the agent's last resort: when nothing else waits for them.

use super::Agents;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Market, SeatSlot, TicketSlot};
use tidegate_model::{Millis, SeatId, Timestamp};

/// The pause after an agent's second decline of a contact. It doubles with each further one.
const FIRST_PAUSE: Millis = Millis(5_000);
const LONGEST_PAUSE: Millis = Millis(60_000);
/// Seats that a search passes for one unit of fuel.
const SEATS_PER_WORK: u32 = 16;

/// One agent's exclusion from one contact. It stays on record after it lapses, for its count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Exclusion {
    seat: SeatId,
    in_force: bool,
    /// When it lapses if nobody else could serve.
    earliest: Timestamp,
    /// When it lapses in any case.
    latest: Timestamp,
    declines: u8,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct OfTicket {
    exclusions: Vec<Exclusion>,
    /// The seat of another agent who could serve the contact. Only a change to that agent calls for a new search.
    alternative: Option<u32>,
}

impl OfTicket {
    fn is_last_resort(&self, e: &Exclusion, now: Timestamp) -> bool {
        e.in_force && e.declines > 0 && self.alternative.is_none() && e.earliest <= now
    }
}

/// The deadlines of the market's exclusions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Exclusions {
    by_ticket: BTreeMap<u32, OfTicket>,
    /// (alternative, ticket).
    by_alternative: BTreeSet<(u32, u32)>,
    /// (agent, ticket) of the exclusions in force that follow a decline.
    #[serde(skip)]
    by_decliner: BTreeSet<(SeatId, u32)>,
}

impl Exclusions {
    /// Excludes an agent from a contact. Call [`Self::review`] before the contact is matched again.
    pub(crate) fn add(
        &mut self,
        market: &mut Market,
        ticket: TicketSlot,
        seat: SeatId,
        declined: bool,
        now: Timestamp,
        lasts: Millis,
    ) {
        market.ticket_exclude(ticket, seat);
        let exclusions = &mut self.by_ticket.entry(ticket.0).or_default().exclusions;
        let before = exclusions.iter().position(|e| e.seat == seat).map_or(0, |at| exclusions.remove(at).declines);
        let pause = match before {
            1.. if declined => Millis(FIRST_PAUSE.0 << (before - 1).min(8)).min(LONGEST_PAUSE),
            _ => Millis(0),
        };
        let declines = before.saturating_add(u8::from(declined));
        exclusions.push(Exclusion { seat, in_force: true, earliest: now + pause, latest: now + pause.max(lasts), declines });
        if declines > 0 {
            self.by_decliner.insert((seat, ticket.0));
        }
    }

    /// Builds the look-up table, which a snapshot leaves out.
    pub(crate) fn index(&mut self) {
        for (ticket, of) in &self.by_ticket {
            self.by_decliner.extend(of.exclusions.iter().filter(|e| e.in_force && e.declines > 0).map(|e| (e.seat, *ticket)));
        }
    }

    /// Agents who may have this contact as their last resort.
    pub(crate) fn decliners(&self, ticket: TicketSlot, now: Timestamp) -> impl Iterator<Item = SeatId> {
        let of = self.by_ticket.get(&ticket.0).into_iter();
        of.flat_map(move |of| of.exclusions.iter().filter(move |e| of.is_last_resort(e, now))).map(|e| e.seat)
    }

    /// Of the contacts that nobody else could serve, the one that this agent declined first. O(contacts that they declined).
    pub(crate) fn last_resort(&self, market: &Market, seat: SeatId, now: Timestamp) -> Option<TicketSlot> {
        let declined = self.by_decliner.range((seat, 0)..=(seat, u32::MAX)).map(|(_, ticket)| TicketSlot(*ticket));
        let open = declined.filter(|ticket| !market.ticket_is_held(*ticket)).filter_map(|ticket| {
            let of = self.by_ticket.get(&ticket.0)?;
            let exclusion = of.exclusions.iter().find(|e| e.seat == seat && of.is_last_resort(e, now))?;
            Some(((exclusion.latest, market.ticket_contact(ticket)), ticket))
        });
        open.min_by_key(|(order, _)| *order).map(|(_, ticket)| ticket)
    }

    /// Lifts the exclusion that [`Self::last_resort`] has found.
    pub(crate) fn lift(&mut self, market: &mut Market, ticket: TicketSlot, seat: SeatId) {
        market.ticket_readmit(ticket, seat);
        self.by_decliner.remove(&(seat, ticket.0));
        let exclusions = self.by_ticket.get_mut(&ticket.0).into_iter().flat_map(|of| &mut of.exclusions);
        exclusions.filter(|e| e.seat == seat).for_each(|e| e.in_force = false);
    }

    /// As [`Self::deadline`], but a last resort needs no review before its exclusion ends.
    #[inline]
    pub(crate) fn deadline_after(&self, ticket: TicketSlot, now: Timestamp) -> Timestamp {
        let Some(of) = self.by_ticket.get(&ticket.0) else { return Timestamp::NEVER };
        let end = |e: &Exclusion| if of.alternative.is_some() || of.is_last_resort(e, now) { e.latest } else { e.earliest };
        of.exclusions.iter().filter(|e| e.in_force).map(end).min().unwrap_or(Timestamp::NEVER)
    }

    /// When the ticket is due for a review; [`Timestamp::NEVER`] if it excludes nobody.
    #[inline]
    pub(crate) fn deadline(&self, ticket: TicketSlot) -> Timestamp {
        let Some(of) = self.by_ticket.get(&ticket.0) else { return Timestamp::NEVER };
        let ends =
            of.exclusions.iter().filter(|e| e.in_force).map(|e| if of.alternative.is_some() { e.latest } else { e.earliest });
        ends.min().unwrap_or(Timestamp::NEVER)
    }

    /// An agent who could serve the ticket and is not excluded, and the fuel that the search took. O(seats) if there is none.
    pub(crate) fn alternative(agents: &impl Agents, ticket: TicketSlot) -> (Option<SeatSlot>, u32) {
        let market = agents.market();
        let (lane, count) = (market.ticket_lane(ticket), market.seat_count());
        // Tickets start at different seats, so that few of them depend on any one agent.
        let seat = |i: u32| SeatSlot((ticket.0 % count + i) % count);
        let is_free_to = |seat: SeatSlot| market.seat_id(seat).is_some_and(|id| !market.ticket_excludes(ticket, id));
        let found = (0..count).find(|i| agents.could_serve(seat(*i), lane) && is_free_to(seat(*i)));
        (found.map(seat), found.unwrap_or(count) / SEATS_PER_WORK)
    }

    /// Lifts the exclusions that are over, given the result of [`Self::alternative`]. Returns whether there were any.
    /// With `keeps_declines`, a declined contact that nobody else could serve is left to [`Self::last_resort`].
    pub(crate) fn review(
        &mut self,
        market: &mut Market,
        ticket: TicketSlot,
        alternative: Option<SeatSlot>,
        keeps_declines: bool,
        now: Timestamp,
    ) -> bool {
        let Some(of) = self.by_ticket.get_mut(&ticket.0) else { return false };
        let mut lifted = false;
        for e in &mut of.exclusions {
            let runs_its_course = alternative.is_some() || (keeps_declines && e.declines > 0);
            if e.in_force && now >= if runs_its_course { e.latest } else { e.earliest } {
                market.ticket_readmit(ticket, e.seat);
                self.by_decliner.remove(&(e.seat, ticket.0));
                (e.in_force, lifted) = (false, true);
            }
        }
        let alternative = alternative.filter(|_| of.exclusions.iter().any(|e| e.in_force)).map(|seat| seat.0);
        if let Some(old) = core::mem::replace(&mut of.alternative, alternative) {
            self.by_alternative.remove(&(old, ticket.0));
        }
        self.by_alternative.extend(alternative.map(|seat| (seat, ticket.0)));
        lifted
    }

    /// Tickets that counted on this agent, who can no longer serve them. They need a review.
    pub(crate) fn let_down_by(&self, agents: &impl Agents, seat: SeatSlot) -> Vec<TicketSlot> {
        let counting = self.by_alternative.range((seat.0, 0)..=(seat.0, u32::MAX)).map(|(_, ticket)| TicketSlot(*ticket));
        counting.filter(|ticket| !agents.could_serve(seat, agents.market().ticket_lane(*ticket))).collect()
    }

    /// The ticket leaves the market.
    #[inline]
    pub(crate) fn forget(&mut self, ticket: TicketSlot) {
        if !self.by_ticket.is_empty() {
            self.remove(ticket);
        }
    }

    #[inline(never)]
    fn remove(&mut self, ticket: TicketSlot) {
        let Some(of) = self.by_ticket.remove(&ticket.0) else { return };
        if let Some(seat) = of.alternative {
            self.by_alternative.remove(&(seat, ticket.0));
        }
        for e in of.exclusions {
            self.by_decliner.remove(&(e.seat, ticket.0));
        }
    }

    /// Every ticket that is named here, for checking a snapshot.
    pub(crate) fn tickets(&self) -> impl Iterator<Item = TicketSlot> {
        self.by_ticket.keys().chain(self.by_alternative.iter().map(|(_, ticket)| ticket)).map(|ticket| TicketSlot(*ticket))
    }
}
