//! The tenant's side of [`crate::routing`], and offers that an agent cannot see.

use super::Tenant;
use super::matching::Change;
use super::state::{Conversation, Engagement, Owner, Stage, Step};
use crate::fields::Malformed;
use crate::routing::{Rounds, Verdict, Watches, steps};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{SeatSlot, TicketSlot};
use tidegate_model::output::Progress;
use tidegate_model::output::{Chain, Rescind};
use tidegate_model::{SeatId, since};

/// The state of these rules.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Routing {
    /// Preferred agents by conversation, until an agent accepts the contact. They outlast a change of queue.
    pub(super) preferred: BTreeMap<u32, Vec<(SeatId, u8)>>,
    pub(super) watches: Watches,
    pub(super) rounds: Rounds,
}

impl Routing {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        if !self.is_empty() {
            chain.bytes(&postcard::to_vec(self).unwrap_or_default());
        }
    }
}

impl Tenant {
    pub(super) fn restore_routing(&mut self, routing: Routing) -> Result<(), Malformed> {
        self.routing = routing;
        let mut named = self.routing.watches.tickets().chain(self.routing.rounds.tickets());
        if named.all(|ticket| self.market.ticket_contact(ticket).is_some()) { Ok(()) } else { Err(Malformed) }
    }

    /// What a contact does that found no agent, and the fuel for deciding that.
    #[inline]
    pub(super) fn plan_unserved(&self, conversation: u32, c: &Conversation) -> (Change, u32) {
        let Some(plan) = self.plan.as_ref().filter(|plan| plan.has_routing && c.owner == Owner::Lane) else {
            return (Change::Nothing, 0);
        };
        let (verdict, work) =
            steps::judge(self, &plan.queues[usize::from(c.queue)].steps[usize::from(c.step)], TicketSlot(c.ticket));
        (Change::Unserved { conversation, verdict }, work)
    }

    pub(super) fn commit_unserved(&mut self, conversation: u32, verdict: Verdict) {
        let Some(c) = self.conversations.get(conversation) else { return };
        let (ticket, step, contact) = (TicketSlot(c.ticket), c.step, c.contact);
        self.routing.watches.forget(ticket);
        match verdict {
            Verdict::Watch(seat) => self.routing.watches.watch(&self.market, ticket, seat),
            // A lender may refuse the next step.
            Verdict::Skip if self.step_from(conversation, step + 1) > Some(step) => {
                steps::skip(&mut self.market, ticket);
                self.enter_step(conversation, step + 1);
                self.steps.push_front(Step::FindSeat { conversation, contact });
            }
            Verdict::Skip | Verdict::Stay => {}
        }
    }

    /// Takes back the offers that a disconnected agent cannot see and a free colleague could take. The others wait for the agent.
    pub(super) fn pass_on_offers(&mut self, seat: u32) {
        let engaged = self.seats.get(seat).filter(|_| self.version >= since::PASSED_ON_OFFERS).map(|seat| seat.engaged.clone());
        for offer in engaged.into_iter().flatten() {
            let own = self.engagements.get(offer).filter(|e| e.stage == Stage::Offered && self.guest_role(offer).is_none());
            let ticket = own.and_then(|e| self.conversations.get(e.conversation)).map(|c| TicketSlot(c.ticket));
            let ticket = ticket.filter(|ticket| self.market.ticket_contact(*ticket).is_some());
            if ticket.is_some_and(|ticket| self.market.select_further_agent(ticket, self.at).choice.is_some()) {
                self.return_offer(offer, Rescind::SeatGone);
            }
        }
    }

    /// Contacts that stayed at their step for this agent's sake search again, if the agent can no longer serve them.
    pub(super) fn recheck_watches(&mut self, seat: SeatSlot) {
        for ticket in self.routing.watches.let_down_by(self, seat) {
            self.routing.watches.forget(ticket);
            let conversation = self.ticket_owner[ticket.0 as usize];
            self.steps.extend(self.market.ticket_contact(ticket).map(|contact| Step::FindSeat { conversation, contact }));
        }
    }

    /// The engagements of a contact's offers, if it has a round; the oldest first.
    pub(super) fn round_of(&self, conversation: u32) -> impl Iterator<Item = u32> {
        let offered = self.conversations.get(conversation).map(|c| &self.market.ticket_audience(TicketSlot(c.ticket)).offered);
        let is_offer = move |e: &Engagement| e.conversation == conversation && e.stage == Stage::Offered;
        offered.into_iter().flatten().filter_map(move |seat| {
            let engaged = &self.seats.get(self.seat_slot(*seat)?)?.engaged;
            engaged.iter().copied().find(|slot| self.engagements.get(*slot).is_some_and(is_offer))
        })
    }

    /// Withdraws every offer of a contact. What becomes of the contact is up to the caller.
    pub(super) fn withdraw_offers(&mut self, conversation: u32, why: Rescind) {
        // The contact always refers to its oldest offer.
        for _ in 0..self.round_of(conversation).count().max(1) {
            let Some(c) = self.conversations.get(conversation).filter(|c| c.owner == Owner::Offer) else { return };
            self.rescind(c.engagement, why);
        }
    }

    /// An offer is accepted: the others of its round are withdrawn.
    pub(super) fn win_round(&mut self, winner: u32) {
        let Some(conversation) = self.engagements.get(winner).map(|e| e.conversation) else { return };
        for loser in self.round_of(conversation).filter(|offer| *offer != winner).collect::<Vec<_>>() {
            let lost = self.engagements.get(loser).and_then(|e| Some((self.seats.get(e.seat)?.id, e.id)));
            if let Some((seat, offer)) = lost.filter(|_| self.version >= since::TAKEN_OFFERS) {
                self.report_engagement(loser, Progress::OfferTaken { seat, offer });
            }
            self.rescind(loser, Rescind::TimedOut);
        }
    }

    /// An agent's offer has ended. If others are out, the contact refers to the oldest of them.
    pub(super) fn leave_round(&mut self, conversation: u32, seat: SeatId) {
        let Some(ticket) = self.conversations.get(conversation).map(|c| TicketSlot(c.ticket)) else { return };
        let Some(oldest) = self.routing.rounds.withdrawn(&mut self.market, ticket, seat) else { return };
        let engagement = self.round_of(conversation).next();
        if let Some((c, engagement)) = self.conversations.get_mut(conversation).zip(engagement) {
            (c.seat, c.engagement) = (oldest, engagement);
            self.dirty_conversations.mark(conversation);
        }
    }

    /// Whether every offer belongs to an offered contact, and every member of a round has an offer.
    pub(super) fn are_offers_accounted_for(&self) -> bool {
        let offers = self.engagements.iter().filter(|(slot, e)| e.stage == Stage::Offered && self.guest_role(*slot).is_none());
        let offered = self.conversations.iter().filter(|(_, c)| c.owner == Owner::Offer);
        offers.count()
            == offered.map(|(_, c)| self.market.ticket_audience(TicketSlot(c.ticket)).offered.len().max(1)).sum::<usize>()
    }
}
