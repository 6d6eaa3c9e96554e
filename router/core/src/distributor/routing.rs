//! The distributor's side of [`crate::routing`], and overflow by expected wait.

use super::{Distributor, Kind, Look};
use crate::policy::wait;
use crate::routing::{Verdict, steps};
use tidegate_matcher::market::{Choice, Place, SeatSlot, TicketSlot};
use tidegate_model::{SeatId, Timestamp};

impl Distributor {
    /// Whether any queue has its own selection, simultaneous offers, overflow by wait, follow-up time or rules for steps.
    #[inline]
    pub fn has_routing(&self) -> bool {
        self.plan.has_routing
    }

    /// The kind to [`enqueue`](Self::enqueue) a new contact as, given `overflow_wait_over`. [`Self::divert`] includes this.
    pub fn overflow_by_wait(&self, kind: Kind, now: Timestamp) -> Kind {
        let to = self.entered(kind, now).and_then(|queue| self.with_queues(kind, |queues| self.peak.overflow(queues, queue, now)));
        let mut chain = core::iter::successors(Some(kind.0), |kind| self.kinds[*kind as usize].overflow);
        chain.find(|kind| Some(self.kinds[*kind as usize].queue) == to).map_or(kind, Kind)
    }

    /// Call when a waiting contact has found no seat. If it has skipped its step, search again and ask for its new deadline.
    #[inline]
    pub fn skips_step(&mut self, ticket: TicketSlot, now: Timestamp) -> bool {
        self.plan.has_routing && self.judge_step(ticket, now)
    }

    fn judge_step(&mut self, ticket: TicketSlot, now: Timestamp) -> bool {
        let mut standing = self.standing[ticket.0 as usize];
        let (queue, step) = (usize::from(self.kinds[standing.kind as usize].queue), standing.wait.step);
        self.watches.forget(ticket);
        match steps::judge(self, &self.plan.queues[queue].steps[usize::from(step)], ticket).0 {
            Verdict::Stay => {}
            Verdict::Watch(seat) => self.watches.watch(&self.market, ticket, seat),
            Verdict::Skip => {
                standing.wait.step = self.step_from(standing.kind, step + 1, &self.market.ticket_audience(ticket).preferred, now);
            }
        }
        // A lender may refuse the next step.
        let moves = standing.wait.step > step;
        if moves {
            steps::skip(&mut self.market, ticket);
            standing.wait.step_entered_at = now;
            self.move_ticket(ticket, standing, now);
        }
        moves
    }

    /// The step that a contact enters when step `from` is due.
    #[inline(always)]
    pub(super) fn step_from(&self, kind: u32, from: u8, preferred: &[(SeatId, u8)], now: Timestamp) -> u8 {
        let lanes = &self.kinds[kind as usize];
        let all = &self.plan.queues[usize::from(lanes.queue)].steps;
        let from = steps::first_applicable(all, from, preferred);
        wait::step_from(all, &lanes.lanes, &self.market, from, |lender| self.spares(lender, now))
    }

    #[inline]
    pub(super) fn settle_audience(&mut self, ticket: TicketSlot) {
        if self.plan.has_routing {
            let standing = &self.standing[ticket.0 as usize];
            let lanes = &self.kinds[standing.kind as usize];
            let all = &self.plan.queues[usize::from(lanes.queue)].steps;
            steps::settle(&mut self.market, ticket, all, &lanes.lanes, standing.wait.step, standing.wait.overdue);
        }
    }

    pub(super) fn join_round(&mut self, choice: &Choice, now: Timestamp) {
        let lanes = &self.kinds[self.standing[choice.ticket.0 as usize].kind as usize];
        let queue = &self.plan.queues[usize::from(lanes.queue)];
        let timeout = self.plan.classes[usize::from(lanes.class)].offer_timeout.unwrap_or(queue.offer_timeout);
        self.rounds.offered(&mut self.market, choice, queue.offer_to, now + timeout);
    }

    /// The agents who have an offer of a contact whose queue offers to several at once; otherwise none.
    #[inline]
    pub fn offered_to(&self, ticket: TicketSlot) -> &[SeatId] {
        &self.market.ticket_audience(ticket).offered
    }

    /// Call after an offer that a contact's own search has found. Leaves a [`Look::Again`] if more agents may be offered it.
    #[inline]
    pub fn widen_offer(&mut self, ticket: TicketSlot, now: Timestamp) {
        if self.rounds.is_open(&self.market, ticket, now) {
            self.looks.push_back(Look::Again(ticket));
        }
    }

    /// One more agent to [`offer`](Self::offer) a contact to that has offers out.
    pub fn find_further_seat(&self, ticket: TicketSlot, now: Timestamp) -> Option<Choice> {
        self.rounds.is_open(&self.market, ticket, now).then(|| self.market.select_further_agent(ticket, now).choice).flatten()
    }

    /// A contact that has offers out, to [`offer`](Self::offer) to an agent who has found no waiting one.
    pub fn find_offered_contact(&self, seat: SeatSlot, now: Timestamp) -> Option<Choice> {
        self.rounds.find_for(&self.market, seat, now).choice
    }

    /// Withdraws one of several offers, before the contact is accepted or leaves. Look for a contact for the seat after that.
    pub fn withdraw(&mut self, ticket: TicketSlot, seat: SeatSlot, now: Timestamp) {
        let Some((id, contact)) = self.market.seat_id(seat).zip(self.market.ticket_contact(ticket)) else { return };
        self.rounds.withdrawn(&mut self.market, ticket, id);
        self.market.seat_give(seat, self.units(ticket), Place::Kept);
        self.end_call(seat, contact);
        self.lets_go(seat, contact, now);
        self.settle_hold(seat);
    }
}
