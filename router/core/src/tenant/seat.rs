//! Seats: presence, answers to offers, service, wrap-up, transfer; and what their gateway says about the connection.
//!
//! Every command has an idempotency key whose outcome is kept, so that a desk that lost an answer asks again and changes
//! nothing twice. A cut connection stops new offers and keeps claims; a sign-out or a lease that ends gives open contacts
//! back to their queues at their seniority.

use super::assignment::Take;
use super::content::command_content;
use super::guests::Guest;
use super::inbound::Asked;
use super::order::NewOrder;
use super::state::{Answered, Engagement, NOWHERE, Owner, Seat, Stage, Step};
use super::{Delta, Tenant};
use crate::policy::capacity::UNITS_MAX;
use crate::timers::Timed;
use tidegate_matcher::market::{Choice, Place, SeatSlot, TicketSlot};
use tidegate_model::input::{SeatAct, SeatInput, TransferTo};
use tidegate_model::mail::Origin;
use tidegate_model::output::{
    HandOverReason, Item, LimitKind, Outcome, Output, Presence, Progress, Refusal, RequeueReason, Rescind, Role, SeatNotice,
};
use tidegate_model::record::{Direction, Exit, Face};
use tidegate_model::{ClaimId, ClassName, CommandId, ContactId, ConversationId, OfferId, ReasonName, SeatId, Timestamp, since};

#[derive(Debug)]
pub(super) struct Change {
    seat: u32,
    command: CommandId,
    content: u32,
    act: Act,
}

#[derive(Clone, Copy, Debug)]
enum Content {
    Text,
    File,
    Mail,
    Forward,
}

#[derive(Debug)]
enum Act {
    SignIn { is_deskless: bool },
    SignOut(RequeueReason),
    Present(Presence),
    Linked(bool),
    Accept { engagement: u32 },
    Decline { engagement: u32, progress: Progress },
    Send { engagement: u32, content: Content },
    End { engagement: u32 },
    WrapUp { engagement: u32, code: ReasonName, progress: Progress },
    Transfer { engagement: u32, asked: Asked, why: Option<HandOverReason>, has_message: bool },
    TurnAway { engagement: u32, reason: ReasonName, why: Option<HandOverReason> },
    TimeOut { engagement: u32 },
    LeavesAt(Timestamp),
    Chosen(Face, Choice),
    CallbackMissed { engagement: u32 },
    Guest(Guest),
    GuestLeaves { engagement: u32 },
    Whisper { engagement: u32 },
    CallbackDeclined { engagement: u32 },
    Order(NewOrder),
    Snooze { engagement: u32, until: Option<Timestamp> },
    Take(Take),
    Reassign { conversation: u32, to: SeatId },
    Close { engagement: u32, exit: Exit },
    Merge { engagement: u32, into: u32 },
    Away(bool),
}

impl Change {
    /// The pair that a person has chosen.
    pub(super) fn chosen(&self) -> Option<(Face, &Choice)> {
        if let Act::Chosen(face, choice) = &self.act { Some((*face, choice)) } else { None }
    }
}

impl Tenant {
    pub(super) fn plan_seat(&self, input: &SeatInput<'_>) -> Delta {
        let Some(slot) = self.seat_slot(input.seat) else { return Delta::Refuse(Refusal::UnknownSeat) };
        let Some(seat) = self.seats.get(slot) else { return Delta::Refuse(Refusal::UnknownSeat) };
        seat.prefetch_next_answer();
        let content = command_content(&input.act);
        let kept = if input.command.is_none() { None } else { seat.answer_to(input.command) };
        if let Some(kept) = kept {
            return Delta::Repeat(if kept.content == content { kept.outcome } else { Outcome::Conflict });
        }
        let act = match self.plan_seat_act(slot, &input.act) {
            Ok(act) => act,
            Err(refusal) => return Delta::Refuse(refusal),
        };
        Delta::Seat(Change { seat: slot, command: input.command, content, act })
    }

    fn plan_seat_act(&self, slot: u32, act: &SeatAct<'_>) -> Result<Act, Refusal> {
        let seat = self.seats.get(slot).ok_or(Refusal::UnknownSeat)?;
        let is_deskless = matches!(act, SeatAct::SignInWithoutDesk);
        if is_deskless && self.version < since::DESKLESS_AGENTS {
            return Err(Refusal::Malformed);
        }
        if is_deskless || matches!(act, SeatAct::SignIn) {
            if self.seat_access(seat.id).disabled {
                return Err(Refusal::UnknownSeat);
            }
            if seat.market == NOWHERE && (self.market.seats_free() == 0 || self.market.class_free() == 0) {
                return Err(Refusal::Limit(LimitKind::Classes));
            }
            return Ok(Act::SignIn { is_deskless });
        }
        match *act {
            SeatAct::ForwardMail { .. }
            | SeatAct::Snooze { .. }
            | SeatAct::Take { .. }
            | SeatAct::Close { .. }
            | SeatAct::Away { .. }
                if !self.has_outcomes() =>
            {
                return Err(Refusal::Malformed);
            }
            SeatAct::Away { is_away } => return Ok(Act::Away(is_away)),
            SeatAct::Assign { conversation } => {
                if let Some(planned) = self.plan_reassignment(seat.id, conversation) {
                    return planned.map(|conversation| Act::Reassign { conversation, to: seat.id });
                }
            }
            _ => {}
        }
        if !seat.signed_in() {
            return Err(Refusal::NotSignedIn);
        }
        Ok(match *act {
            SeatAct::SignOut => Act::SignOut(RequeueReason::SignedOut),
            // The lease was that of an earlier desk.
            SeatAct::LeaseEnd if self.is_deskless(seat.id) => return Err(Refusal::Unfit),
            SeatAct::LeaseEnd => Act::SignOut(RequeueReason::Disconnected),
            SeatAct::Ready => Act::Present(Presence::Ready),
            SeatAct::Pause { reason } => Act::Present(Presence::Paused { reason }),
            SeatAct::LinkDown => Act::Linked(false),
            SeatAct::LinkUp => Act::Linked(true),
            SeatAct::Accept { offer } => {
                let engagement = self.engagement_of(slot, offer, Stage::Offered).ok_or(Refusal::OfferGone)?;
                self.probe_engagement(engagement);
                Act::Accept { engagement }
            }
            SeatAct::Decline { offer, reason } => {
                let engagement = self.engagement_of(slot, offer, Stage::Offered).ok_or(Refusal::OfferGone)?;
                Act::Decline { engagement, progress: Progress::Declined { seat: seat.id, offer, reason } }
            }
            SeatAct::Send { claim, .. }
            | SeatAct::SendFile { claim, .. }
            | SeatAct::SendMail { claim, .. }
            | SeatAct::ForwardMail { claim, .. } => {
                let content = match act {
                    SeatAct::SendMail { .. } if self.version < since::MAIL => return Err(Refusal::Malformed),
                    SeatAct::SendMail { .. } => Content::Mail,
                    SeatAct::ForwardMail { .. } => Content::Forward,
                    SeatAct::SendFile { .. } => Content::File,
                    _ => Content::Text,
                };
                let engagement = self.active(slot, claim)?;
                if self.guest_role(engagement).is_some_and(|role| !role.is_open()) {
                    return Err(Refusal::Unfit);
                }
                let conversation = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
                let is_plain = matches!(content, Content::Text | Content::File);
                if self.replies_as_ticket(conversation) && !(is_plain && self.ticket_recipient(conversation).is_some()) {
                    return Err(Refusal::NoRecipient);
                }
                if self.conversations.get(conversation).is_some_and(|c| c.dialogue.lacks_recipient) {
                    return Err(Refusal::NoRecipient);
                }
                if self.effects.room() == 0 {
                    return Err(Refusal::Limit(LimitKind::Effects));
                }
                Act::Send { engagement, content }
            }
            SeatAct::End { claim } => {
                let engagement = self.active(slot, claim)?;
                if self.guest_role(engagement).is_some() { Act::GuestLeaves { engagement } } else { Act::End { engagement } }
            }
            SeatAct::Invite { claim, seat, role } => Act::Guest(self.plan_invitation(slot, claim, seat, role)?),
            SeatAct::Join { conversation, role } => Act::Guest(self.plan_visit(slot, conversation, role)?),
            SeatAct::Whisper { claim, .. } => {
                let engagement = self.active(slot, claim)?;
                if self.guest_role(engagement) == Some(Role::Monitor) {
                    return Err(Refusal::Unfit);
                }
                Act::Whisper { engagement }
            }
            SeatAct::WrapUp { claim, code } => {
                let engagement = self.engagement_of(slot, claim.offer(), Stage::WrapUp).ok_or(Refusal::ClaimGone)?;
                Act::WrapUp { engagement, code, progress: Progress::Disposition { seat: seat.id, claim, code } }
            }
            SeatAct::Transfer { claim, to } => self.plan_handing_on(seat, self.own(slot, claim)?, to, ClassName::NONE, None)?,
            SeatAct::HandOver { claim, queue, why } => {
                self.plan_handing_on(seat, self.own(slot, claim)?, TransferTo::Queue(queue), ClassName::NONE, Some(why.into()))?
            }
            SeatAct::HandOverAs { claim, queue, class, why } if self.version >= since::AI_STEPS => {
                self.plan_handing_on(seat, self.own(slot, claim)?, TransferTo::Queue(queue), class, Some(why))?
            }
            SeatAct::HandOverWithMessage { claim, queue, class, why, body } if self.version >= since::HAND_OVER_PROMISES => {
                let mut act = self.plan_seat_act(slot, &SeatAct::HandOverAs { claim, queue, class, why })?;
                if let Act::Transfer { has_message, .. } = &mut act {
                    *has_message = self.plan_seat_act(slot, &SeatAct::Send { claim, body }).is_ok();
                }
                act
            }
            SeatAct::TimeOut { claim } => Act::TimeOut { engagement: self.own(slot, claim)? },
            SeatAct::LeavesAt { at } => Act::LeavesAt(at),
            SeatAct::Pick { conversation } => Act::Chosen(Face::Picked, self.plan_choice(slot, conversation, Face::Picked)?),
            SeatAct::Assign { conversation } => Act::Chosen(Face::Assigned, self.plan_choice(slot, conversation, Face::Assigned)?),
            SeatAct::CallbackMissed { claim } => Act::CallbackMissed { engagement: self.called_back(slot, claim)? },
            SeatAct::CallbackDeclined { claim } => Act::CallbackDeclined { engagement: self.called_back(slot, claim)? },
            SeatAct::Order { claim, kind, urgent, note } => {
                Act::Order(self.plan_order(slot, claim, kind, urgent, !note.is_empty())?)
            }
            SeatAct::Snooze { claim, until } => {
                let engagement = self.own(slot, claim)?;
                self.plan_snooze(engagement, until)?;
                Act::Snooze { engagement, until }
            }
            SeatAct::Take { conversation, contact } => Act::Take(self.plan_take(slot, conversation, contact)?),
            SeatAct::Close { claim, exit: tidegate_model::input::Closing::MergedInto(into) } if into != claim => {
                Act::Merge { engagement: self.own(slot, claim)?, into: self.own(slot, into)? }
            }
            SeatAct::Close { claim, exit } => {
                let engagement = self.own(slot, claim)?;
                Act::Close { engagement, exit: self.plan_closing(engagement, exit)? }
            }
            // Sign-in is handled above; acts of a later model are not understood.
            _ => return Err(Refusal::Malformed),
        })
    }

    fn probe_engagement(&self, engagement: u32) {
        if let Some(c) = self.engagements.get(engagement).and_then(|e| self.conversations.get(e.conversation)) {
            self.probe(c.id);
        }
    }

    fn engagement_of(&self, seat: u32, offer: OfferId, stage: Stage) -> Option<u32> {
        let slot = offer_slot(offer);
        let engagement = self.engagements.get(slot)?;
        (engagement.id == offer && engagement.seat == seat && engagement.stage == stage).then_some(slot)
    }

    pub(super) fn active(&self, seat: u32, claim: ClaimId) -> Result<u32, Refusal> {
        let slot = offer_slot(claim.offer());
        let engagement = self.engagements.get(slot).filter(|e| e.id == claim.offer() && e.seat == seat && e.stage.in_service());
        engagement.map(|_| slot).ok_or(Refusal::ClaimGone)
    }

    /// A claim on a contact that is the seat's own, not one in which it takes part.
    fn own(&self, seat: u32, claim: ClaimId) -> Result<u32, Refusal> {
        let engagement = self.active(seat, claim)?;
        if self.guest_role(engagement).is_some() { Err(Refusal::Unfit) } else { Ok(engagement) }
    }

    /// A person keeps a contact that the target queue refuses. An AI agent has given up on it, so the customer is turned away,
    /// as if they had asked for that queue themselves.
    fn plan_handing_on(
        &self,
        seat: &Seat,
        engagement: u32,
        to: TransferTo,
        class: ClassName,
        why: Option<HandOverReason>,
    ) -> Result<Act, Refusal> {
        match self.plan_transfer(engagement, to, class, why.is_some()) {
            Err(Refusal::Rule(reason)) if seat.is_ai() => Ok(Act::TurnAway { engagement, reason, why }),
            planned => planned.map(|asked| Act::Transfer { engagement, asked, why, has_message: false }),
        }
    }

    pub(super) fn commit_seat(&mut self, change: Change) -> Outcome {
        let slot = change.seat;
        self.dirty_seats.mark(slot);
        let mut contact = ContactId::NONE;
        let mut n = 0;
        match change.act {
            Act::SignIn { is_deskless } => {
                self.set_deskless(slot, is_deskless);
                self.sign_in(slot);
            }
            Act::SignOut(why) => self.sign_out(slot, why),
            Act::Present(presence) => {
                if presence == Presence::Ready {
                    self.set_away(slot, false);
                }
                self.present(slot, presence);
            }
            Act::Linked(linked) => {
                self.set_deskless(slot, false);
                if let Some(seat) = self.seats.get_mut(slot) {
                    seat.linked = linked;
                }
                self.settle_open(slot);
                if !linked {
                    self.pass_on_offers(slot);
                }
            }
            Act::Accept { engagement } => contact = self.accept(engagement),
            Act::Decline { engagement, progress } => {
                self.report_engagement(engagement, progress);
                self.return_offer(engagement, Rescind::Declined);
            }
            Act::Send { engagement, content } => (contact, n) = self.send(engagement, content),
            Act::End { engagement } => contact = self.end(engagement, Exit::Served),
            Act::WrapUp { engagement, code, progress } => {
                self.report_engagement(engagement, progress);
                self.release_with(engagement, code);
            }
            Act::Transfer { engagement, asked, why, has_message } => {
                if has_message {
                    (_, n) = self.send(engagement, Content::Text);
                }
                contact = self.transfer(engagement, &asked, why);
            }
            Act::TurnAway { engagement, reason, why } => {
                if let Some((why, conversation)) = why.zip(self.engagements.get(engagement).map(|e| e.conversation)) {
                    self.item(conversation, Item::handed_over(why));
                }
                contact = self.end(engagement, Exit::Refused(reason));
            }
            Act::TimeOut { engagement } => contact = self.time_out(engagement),
            Act::LeavesAt(at) => self.leaves_at(slot, at),
            Act::Chosen(face, choice) => contact = self.take_choice(face, &choice),
            Act::CallbackMissed { engagement } => contact = self.callback_missed(engagement),
            Act::Guest(guest) => contact = self.admit_guest(guest),
            Act::GuestLeaves { engagement } => contact = self.guest_leaves(engagement),
            Act::Whisper { engagement } => (contact, n) = self.whisper(engagement),
            Act::CallbackDeclined { engagement } => contact = self.end(engagement, Exit::CallbackDeclined),
            Act::Order(order) => (contact, n) = self.make_order(&order),
            Act::Snooze { engagement, until } => contact = self.snooze(engagement, until),
            Act::Take(take) => contact = self.commit_take(slot, take),
            Act::Reassign { conversation, to } => contact = self.reassign(conversation, to),
            Act::Close { engagement, exit } => contact = self.close(engagement, exit),
            Act::Merge { engagement, into } => contact = self.merge(engagement, into),
            Act::Away(is_away) => self.set_away(slot, is_away),
        }
        let outcome = Outcome::Done { contact, n };
        if !change.command.is_none()
            && let Some(seat) = self.seats.get_mut(slot)
        {
            seat.keep(Answered { command: change.command, content: change.content, outcome });
        }
        outcome
    }

    /// A claim whose customer wanted to be called back.
    fn called_back(&self, seat: u32, claim: ClaimId) -> Result<u32, Refusal> {
        let slot = self.active(seat, claim)?;
        let own = self.guest_role(slot).is_none();
        let called = own && self.engagements.get(slot).is_some_and(|e| self.is_called_back(e.conversation));
        if called { Ok(slot) } else { Err(Refusal::Unfit) }
    }

    /// A contact that waits, chosen by the agent or by a supervisor: the tables must have room for it as for any offer.
    fn plan_choice(&self, slot: u32, conversation: ConversationId, face: Face) -> Result<Choice, Refusal> {
        let c = self.conversation_slot(conversation).and_then(|c| self.conversations.get(c)).ok_or(Refusal::NotOpen)?;
        let seat = self.seats.get(slot).filter(|_| c.owner == Owner::Lane).ok_or(Refusal::Unfit)?;
        self.probe(c.id);
        if self.is_on_call(seat) && self.conversation_slot(conversation).is_some_and(|slot| self.is_call(slot)) {
            return Err(Refusal::Unfit);
        }
        if !self.offer_fits() || seat.engaged.len() >= usize::from(UNITS_MAX) {
            return Err(Refusal::Limit(LimitKind::Engagements));
        }
        let (ticket, market) = (TicketSlot(c.ticket), SeatSlot(seat.market));
        let choice = match face {
            Face::Assigned => self.market.hand_out(ticket, market, self.at),
            _ if self.is_reserved_for_another(conversation, seat.id) => None,
            _ => self.market.pair(ticket, market, self.at),
        };
        choice.ok_or(Refusal::Unfit)
    }

    /// Offered and accepted at once, with the same record and notices as any other.
    pub(super) fn take_choice(&mut self, face: Face, choice: &Choice) -> ContactId {
        let engagement = self.engagements.next_slot();
        self.offer(face, choice);
        self.accept(engagement)
    }

    fn sign_in(&mut self, slot: u32) {
        let Some(seat) = self.seats.get_mut(slot) else { return };
        seat.linked = true;
        if seat.market != NOWHERE {
            // Signed in already (another desk took over): presence and claims stay.
            let (id, presence) = (seat.id, seat.presence);
            self.notify(id, SeatNotice::Presence { presence });
            return self.settle_open(slot);
        }
        let Some(seat) = self.seats.get(slot) else { return };
        let (id, profile, units, cost_ms) = (seat.id, self.levelled_profile(seat), seat.units, seat.cost_ms);
        let SeatSlot(market) = self.market.seat_insert(id, &profile, units, cost_ms);
        if let Some(seat) = self.seats.get_mut(slot) {
            seat.market = market;
        }
        if self.campaigns.holds(id) {
            self.tell_market(slot);
        }
        self.present(slot, Presence::Paused { reason: ReasonName::NONE });
        self.review_assignments(id);
    }

    pub(super) fn present(&mut self, slot: u32, presence: Presence) {
        self.dirty_seats.mark(slot);
        let Some(seat) = self.seats.get_mut(slot) else { return };
        seat.presence = presence;
        let id = seat.id;
        self.notify(id, SeatNotice::Presence { presence });
        let is_back = presence == Presence::Ready && self.beside.shifts.get(&slot).is_some_and(|shift| shift.leaves <= self.at);
        if is_back && self.keeps_live() {
            // The break or the end of shift that the agent announced is over.
            self.leaves_at(slot, Timestamp::NEVER);
        }
        self.settle_open(slot);
    }

    /// Opens or shuts the seat in the market as presence and connection say.
    fn settle_open(&mut self, slot: u32) {
        let at = self.at;
        let Some(seat) = self.seats.get_mut(slot) else { return };
        let open = seat.presence == Presence::Ready && seat.linked;
        if seat.market == NOWHERE || seat.open == open {
            return;
        }
        seat.open = open;
        let market = SeatSlot(seat.market);
        if open {
            self.market.seat_open(market, at);
            self.steps.push_back(Step::FindContact { seat: slot });
        } else {
            self.market.seat_shut(market);
            if self.liveness.holds.is_holding(market) {
                self.tell_market(slot);
            } else {
                self.agent_changed(market);
            }
        }
    }

    pub(super) fn sign_out(&mut self, slot: u32, why: RequeueReason) {
        self.set_deskless(slot, false);
        let Some(seat) = self.seats.get_mut(slot) else { return };
        seat.presence = Presence::SignedOut;
        seat.linked = false;
        let id = seat.id;
        self.settle_open(slot);
        // At most UNITS_MAX of them: a bounded sweep.
        let engaged = self.seats.get(slot).map(|s| s.engaged.clone()).unwrap_or_default();
        for engagement in engaged {
            match self.engagements.get(engagement).map(|e| e.stage) {
                Some(Stage::Offered) => self.return_offer(engagement, Rescind::SeatGone),
                Some(stage) if stage.in_service() && self.keep_over_sign_out(engagement) => {}
                Some(Stage::Active | Stage::Interrupted | Stage::Quiet) => self.give_back(engagement, SeatId::NONE, why),
                Some(Stage::WrapUp) => self.release(engagement),
                None => {}
            }
        }
        self.forget_shift(slot);
        self.steps.push_back(Step::LeaveMarket { seat: slot });
        self.notify(id, SeatNotice::Presence { presence: Presence::SignedOut });
    }

    pub(super) fn accept(&mut self, slot: u32) -> ContactId {
        if let Some(role) = self.guest_role(slot) {
            return self.guest_joins(slot, role);
        }
        if !self.routing.rounds.is_empty() {
            self.win_round(slot);
        }
        let at = self.at;
        let Some(engagement) = self.engagements.get_mut(slot) else { return ContactId::NONE };
        engagement.stage = Stage::Active;
        self.timers.set(&mut engagement.timer, Timed::Engagement(slot), Timestamp::NEVER);
        let Engagement { id, contact, conversation, seat, effect, .. } = *engagement;
        self.dirty_engagements.mark(slot);
        self.close_effect(effect);
        let Some(seat_id) = self.seats.get(seat).map(|s| s.id) else { return contact };
        self.dirty_conversations.mark(conversation);
        let Some(c) = self.conversations.get_mut(conversation) else { return contact };
        let ticket = core::mem::replace(&mut c.ticket, NOWHERE);
        c.owner = Owner::Seat;
        c.assigned_at = c.assigned_at.min(at);
        c.segments = c.segments.saturating_add(1);
        c.last_event_at = at;
        let (queue, conversation_id, direction) = (usize::from(c.queue), c.id, c.dialogue.direction);
        self.ledger.in_offer -= 1;
        self.ledger.in_service += 1;
        self.queue_lengths[queue] -= 1;
        self.remove_ticket(TicketSlot(ticket));
        self.routing.preferred.remove(&conversation);
        self.notify(seat_id, SeatNotice::Assigned { claim: id.claim(), contact, conversation: conversation_id });
        self.item(conversation, Item::Assigned { seat: seat_id });
        self.assign_on_accept(conversation, seat_id);
        if self.is_keepable(conversation) && self.conversations.get(conversation).is_some_and(|c| c.dialogue.waits_for_customer()) {
            self.expect_customer(slot);
        }
        // A call that an agent dials has yet to be answered.
        if direction != Direction::Outbound && self.is_call(conversation) {
            self.customer_answered(conversation, 0);
        }
        if self.campaigns.has_contact(conversation) {
            self.attempt_accepted(conversation, seat_id, id.claim());
        }
        self.rearm(conversation);
        self.withdraw_offers_beside_call(seat, conversation_id);
        if self.parks() {
            // What is in service may give way where an offer did not.
            self.looks_on(seat);
        }
        contact
    }

    /// The offer did not become a claim: the contact stands in its lane again, the pair is excluded unless the seat is gone.
    pub(super) fn return_offer(&mut self, slot: u32, why: Rescind) {
        let Some(engagement) = self.engagements.get(slot) else { return };
        if self.guest_role(slot).is_some() {
            return self.rescind(slot, why);
        }
        let (conversation, contact) = (engagement.conversation, engagement.contact);
        if self.is_preview(conversation) {
            return self.return_preview(conversation, why);
        }
        let seat_id = self.seats.get(engagement.seat).map_or(SeatId::NONE, |s| s.id);
        let ticket = self.conversations.get(conversation).map_or(NOWHERE, |c| c.ticket);
        if why != Rescind::SeatGone && ticket != NOWHERE {
            self.exclude(TicketSlot(ticket), seat_id, why == Rescind::Declined);
            // Nobody waits on for the agent who has just turned the contact down.
            let (ends, at) = (self.keeps_live() && self.market.ticket_reserved(TicketSlot(ticket)).is_some(), self.at);
            if let Some(c) = self.conversations.get_mut(conversation).filter(|_| ends) {
                c.reserved_until = at;
            }
        }
        if self.market.ticket_audience(TicketSlot(ticket)).offered.len() > 1 {
            // The other offers stay out, and another agent may take this one's place.
            self.rescind(slot, why);
            return self.steps.push_back(Step::FindSeat { conversation, contact });
        }
        // Before the seat looks for its next contact, which may be this one again.
        self.review_soon(TicketSlot(ticket));
        self.rescind(slot, why);
        self.back_to_lane(conversation);
    }

    /// Withdraws an offer: effect closed, desk told, units given back. The conversation is the caller's.
    pub(super) fn rescind(&mut self, slot: u32, why: Rescind) {
        let at = self.at;
        let Some(mut engagement) = self.engagements.remove(slot) else { return };
        self.forget_guest(slot);
        self.place_is_free();
        self.dirty_engagements.mark(slot);
        self.timers.set(&mut engagement.timer, Timed::Engagement(slot), Timestamp::NEVER);
        self.close_effect(engagement.effect);
        self.dirty_seats.mark(engagement.seat);
        let Some(seat) = self.seats.get_mut(engagement.seat) else { return };
        seat.engaged.retain(|e| *e != slot);
        let (id, market) = (seat.id, seat.market);
        self.notify(id, SeatNotice::Rescinded { offer: engagement.id, why });
        self.leave_round(engagement.conversation, id);
        if market != NOWHERE {
            // A seat that did nothing wrong keeps its place among the idle; one that said no goes to the tail.
            let place = if matches!(why, Rescind::Declined | Rescind::Expired) { Place::Tail(at) } else { Place::Kept };
            self.market.seat_give(SeatSlot(market), engagement.units, place);
            self.looks_on(engagement.seat);
        }
        let has_paused = self.seats.get(engagement.seat).is_some_and(|seat| matches!(seat.presence, Presence::Paused { .. }));
        if why == Rescind::Expired && !(has_paused && self.version >= since::PAUSE_STAYS) {
            self.present(engagement.seat, Presence::NotResponding);
        }
    }

    fn send(&mut self, slot: u32, content: Content) -> (ContactId, u32) {
        let Some(engagement) = self.engagements.get(slot) else { return (ContactId::NONE, 0) };
        let (contact, conversation) = (engagement.contact, engagement.conversation);
        let (seat, is_ai) = self.seats.get(engagement.seat).map_or((SeatId::NONE, false), |s| (s.id, s.is_ai()));
        if let Some(c) = self.conversations.get_mut(conversation) {
            c.last_event_at = self.at;
        }
        self.dirty_conversations.mark(conversation);
        let n = self.conversations.get(conversation).map_or(0, |c| c.n + 1);
        match content {
            Content::Text | Content::File => {
                let item = if matches!(content, Content::Text) { Item::FromSeat { seat } } else { Item::FileFromSeat { seat } };
                self.item(conversation, item);
                if self.replies_as_ticket(conversation) {
                    self.reply_from_ticket(conversation, item);
                }
            }
            Content::Mail => self.mail_items(conversation, Origin::Agent, seat),
            Content::Forward => {
                self.item(conversation, Item::Mail { seat, automatic: false });
                self.item(conversation, Item::ToThirdParty { seat });
            }
        }
        self.rearm(conversation);
        self.set_needs_agent(conversation, false);
        if !matches!(content, Content::Forward) {
            self.customer_answered(conversation, if is_ai { 0 } else { n });
            self.take_last_word(conversation);
            self.expect_customer(slot);
        }
        if self.is_keepable(conversation) {
            self.review_idle_time(conversation);
        }
        (contact, self.conversations.get(conversation).map_or(0, |c| c.n))
    }

    fn whisper(&mut self, slot: u32) -> (ContactId, u32) {
        let Some(engagement) = self.engagements.get(slot) else { return (ContactId::NONE, 0) };
        let (contact, conversation) = (engagement.contact, engagement.conversation);
        let seat = self.seats.get(engagement.seat).map_or(SeatId::NONE, |s| s.id);
        self.dirty_conversations.mark(conversation);
        self.item(conversation, Item::Whispered { seat });
        (contact, self.conversations.get(conversation).map_or(0, |c| c.n))
    }

    pub(super) fn end(&mut self, slot: u32, exit: Exit) -> ContactId {
        let Some(engagement) = self.engagements.get(slot) else { return ContactId::NONE };
        let (contact, conversation) = (engagement.contact, engagement.conversation);
        self.exit(conversation, exit);
        self.end_segment(slot);
        contact
    }

    /// The claim enters wrap-up, or is released when its queue has none; so is a parked one, whose units others have.
    pub(super) fn end_segment(&mut self, slot: u32) {
        let Some(engagement) = self.engagements.get(slot) else { return };
        if engagement.stage.is_parked() {
            return self.release(slot);
        }
        let queue = engagement.queue;
        let wrap_up = self.plan.as_ref().and_then(|p| p.queue(queue).map(|q| p.queues[usize::from(q)].wrap_up));
        let Some(wrap_up) = wrap_up.filter(|w| w.0 > 0) else { return self.release(slot) };
        let until = self.at + wrap_up;
        let Some(engagement) = self.engagements.get_mut(slot) else { return };
        engagement.stage = Stage::WrapUp;
        engagement.conversation = NOWHERE;
        self.timers.set(&mut engagement.timer, Timed::Engagement(slot), until);
        let (seat, claim) = (engagement.seat, engagement.id.claim());
        self.dirty_engagements.mark(slot);
        let id = self.seats.get(seat).map_or(SeatId::NONE, |s| s.id);
        self.notify(id, SeatNotice::WrapUp { claim, until });
        self.settle_wrap_up(seat);
    }

    /// The claim is over: its units are free and the seat looks for a contact in the same entry.
    pub(super) fn release(&mut self, slot: u32) {
        self.release_with(slot, ReasonName::NONE);
    }

    fn release_with(&mut self, slot: u32, disposition: ReasonName) {
        if !self.campaigns.index.is_empty() {
            self.attempt_released(slot, disposition);
        }
        let at = self.at;
        let Some(engagement) = self.engagements.remove(slot) else { return };
        self.beside.parked -= u32::from(engagement.stage.is_parked());
        self.forget_guest(slot);
        self.place_is_free();
        self.dirty_engagements.mark(slot);
        self.dirty_seats.mark(engagement.seat);
        let Some(seat) = self.seats.get_mut(engagement.seat) else { return };
        seat.engaged.retain(|e| *e != slot);
        let (id, market) = (seat.id, seat.market);
        self.notify(id, SeatNotice::Released { claim: engagement.id.claim() });
        if market != NOWHERE {
            self.market.seat_give(SeatSlot(market), engagement.units, Place::Tail(at));
            self.looks_on(engagement.seat);
        }
    }

    fn transfer(&mut self, slot: u32, asked: &Asked, why: Option<HandOverReason>) -> ContactId {
        let Some(engagement) = self.engagements.get(slot) else { return ContactId::NONE };
        let (contact, conversation) = (engagement.contact, engagement.conversation);
        let from = self.seats.get(engagement.seat).map(|s| s.id);
        if let Some(why) = why {
            self.item(conversation, Item::handed_over(why));
        }
        self.item(conversation, Item::Transferred);
        if let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(conversation).filter(|c| c.class != asked.class)) {
            let (queue, class) = (plan.queues[usize::from(asked.queue)].name, plan.classes[usize::from(asked.class)].name);
            let progress = Progress::Updated { account: c.account, queue, class, skills: asked.extra };
            self.report(conversation, progress);
        }
        self.unassign(conversation);
        self.set_needs_agent(conversation, true);
        if why.is_some() || from.is_some_and(|from| self.is_ai(from)) {
            self.forget_replies(conversation);
        }
        let seniority = self.conversations.get(conversation).map_or(self.at, |c| c.requested_at);
        if !asked.preferred.is_none() && !self.is_signed_in(asked.preferred) {
            self.wait_for_absent(conversation, asked, seniority);
        } else {
            self.enqueue_with_offer(conversation, asked, seniority, from);
            if let Some(from) = from {
                self.transferred(conversation, from, asked.preferred, why.is_some());
            }
        }
        self.end_segment(slot);
        contact
    }

    /// A seat that is gone, or has no room any more, gives an open contact back at its seniority; nobody is excluded.
    pub(super) fn give_back(&mut self, slot: u32, preferred: SeatId, why: RequeueReason) {
        if self.guest_role(slot).is_some() {
            self.guest_leaves(slot);
            return;
        }
        let Some((conversation, claim)) = self.engagements.get(slot).map(|e| (e.conversation, e.id.claim())) else { return };
        if self.is_preview(conversation) {
            self.exit(conversation, Exit::Failed);
            return self.release(slot);
        }
        let Some(c) = self.conversations.get(conversation) else { return self.release(slot) };
        let extra = self.lane_sets.get(c.lane_set as usize).map_or_else(Default::default, |set| set.extra);
        let asked = Asked { queue: c.queue, class: c.class, weight: c.weight, extra, preferred, refused: None };
        let (seniority, seat) = (c.requested_at, c.seat);
        if self.version >= since::DESKLESS_AGENTS {
            self.report(conversation, Progress::Requeued { seat, claim, why });
        }
        if self.market.tickets_free() > 0 {
            self.enqueue(conversation, &asked, seniority, None);
        } else if self.keeps_live() {
            // It returns to its queue when a ticket is free.
            self.set_aside(conversation);
        } else {
            // Tickets are limited and all taken: nobody is lost, people look after this one.
            self.leave_owner(conversation);
            if let Some(c) = self.conversations.get_mut(conversation) {
                c.owner = Owner::Manual;
            }
            self.ledger.manual += 1;
            self.rearm(conversation);
        }
        self.release(slot);
    }

    pub(super) fn notify(&mut self, seat: SeatId, notice: SeatNotice) {
        self.emit(Output::Seat { seat, notice });
    }
}

/// The slot that an offer's number carries in its low 24 bits.
pub(super) const fn offer_slot(offer: OfferId) -> u32 {
    (offer.0 & 0xff_ffff) as u32
}
