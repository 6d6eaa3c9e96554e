//! Deadlines that came: relaxation, reservations, the overdue tier, giving up, expired offers, ended wrap-ups, idle threads.
//!
//! One deadline a record; what is due is read from the record when it fires, in a fixed order. Each fire is planned on an
//! untouched state like any input.

use super::state::{Owner, Stage, Step};
use super::{Delta, Tenant};
use crate::policy::wait::{self, WaitDue};
use crate::timers::Timed;
use tidegate_matcher::market::TicketSlot;
use tidegate_model::input::EffectResult;
use tidegate_model::output::{RequeueReason, Rescind, Wake};
use tidegate_model::record::Exit;
use tidegate_model::{EffectId, Millis, SeatId, Timestamp};

#[derive(Debug)]
pub(super) enum Change {
    Nothing,
    Rearm { conversation: u32 },
    Forget { conversation: u32 },
    Exit { conversation: u32, exit: Exit },
    SegmentTimedOut { conversation: u32, engagement: u32 },
    Requeue { engagement: u32 },
    FreeReservation { conversation: u32 },
    Overdue { conversation: u32 },
    NextStep { conversation: u32, step: u8 },
    OfferExpired { engagement: u32 },
    ComesBack { conversation: u32 },
    Unanswerable { conversation: u32 },
    SnoozeOver { conversation: u32 },
    CloseByTimer { conversation: u32 },
    OrderDue { conversation: u32 },
    WrapUpOver { engagement: u32 },
    EffectInDoubt { effect: u32 },
    Seats { from: u32 },
    FallsQuiet { engagement: u32 },
    ShiftDue { seat: u32 },
    Resume { seat: u32 },
    AttemptDue,
}

impl Tenant {
    pub(super) fn plan_conversation_due(&self, slot: u32) -> (Delta, u32) {
        let waiting = self.conversations.get(slot).filter(|c| c.owner == Owner::Lane);
        let lapses = waiting.is_some_and(|c| self.liveness.exclusions.deadline(TicketSlot(c.ticket)) <= self.at);
        match self.conversation_due(slot) {
            Change::Rearm { .. } if lapses => self.plan_review(slot),
            change => (Delta::Timed(change), 0),
        }
    }

    fn conversation_due(&self, slot: u32) -> Change {
        let Some(c) = self.conversations.get(slot) else { return Change::Nothing };
        let Some(plan) = &self.plan else { return Change::Nothing };
        self.probe(c.id);
        let conversation = slot;
        let is_order = match self.order_next(slot) {
            Some(next) if next <= self.at && c.owner != Owner::Offer => return Change::OrderDue { conversation },
            next => next.is_some(),
        };
        let held =
            is_order || self.calls.has(c.id) || self.has_video(slot) || (c.owner == Owner::Nobody && self.awaits_order(c.id));
        let idle = !held && self.idle_at(plan, slot, c) <= self.at;
        // The customer of an interrupted claim is waiting, too.
        let is_interrupted = || self.engagements.get(c.engagement).is_some_and(|e| e.stage == Stage::Interrupted);
        match c.owner {
            Owner::Nobody if idle && self.follow_up_until(c).is_none_or(|until| until <= self.at) => {
                Change::Forget { conversation }
            }
            Owner::Pending if self.pending_deadline(plan, slot, c) > self.at => Change::Rearm { conversation },
            Owner::Pending if self.wakes_at(slot).is_some() => Change::SnoozeOver { conversation },
            Owner::Pending => Change::CloseByTimer { conversation },
            // In an asynchronous queue, silence never ends a contact that is owed an answer.
            Owner::Seat if idle && self.is_keepable(slot) && c.dialogue.waits_for_customer() => {
                Change::CloseByTimer { conversation }
            }
            Owner::Seat if idle && (self.is_keepable(slot) || self.is_owed(slot)) => Change::Requeue { engagement: c.engagement },
            Owner::Bot if idle => Change::Exit { conversation, exit: Exit::TimedOut },
            Owner::Manual if idle => Change::Exit { conversation, exit: Exit::Failed },
            Owner::Seat if idle && self.keeps_live() && is_interrupted() => Change::Requeue { engagement: c.engagement },
            Owner::Seat if idle => Change::SegmentTimedOut { conversation, engagement: c.engagement },
            Owner::Aside if self.may_come_back(slot) => Change::ComesBack { conversation },
            Owner::Aside if self.starts_at(slot).is_some() => Change::Rearm { conversation },
            Owner::Aside if idle && !self.is_called_back(slot) && self.absent_assignee_until(slot).is_none() => {
                if self.is_owed(slot) {
                    Change::Unanswerable { conversation }
                } else {
                    Change::Exit { conversation, exit: Exit::TimedOut }
                }
            }
            Owner::Lane => {
                let queue = &plan.queues[usize::from(c.queue)];
                match wait::due(queue, &self.wait_of(slot, c, is_order || self.is_called_back(slot)), self.at) {
                    WaitDue::GiveUp => Change::Exit { conversation, exit: Exit::TimedOut },
                    _ if idle && !self.keeps_live() => Change::Exit { conversation, exit: Exit::TimedOut },
                    WaitDue::FreeReservation => Change::FreeReservation { conversation },
                    WaitDue::Overdue => Change::Overdue { conversation },
                    WaitDue::NextStep(step) => Change::NextStep { conversation, step },
                    WaitDue::Nothing => Change::Rearm { conversation },
                }
            }
            _ => Change::Rearm { conversation },
        }
    }

    pub(super) fn plan_engagement_due(&self, slot: u32) -> Delta {
        Delta::Timed(match self.engagements.get(slot).map(|e| e.stage) {
            Some(Stage::Offered) => Change::OfferExpired { engagement: slot },
            Some(Stage::WrapUp) => Change::WrapUpOver { engagement: slot },
            Some(Stage::Active | Stage::Interrupted) => Change::FallsQuiet { engagement: slot },
            Some(Stage::Quiet) | None => Change::Nothing,
        })
    }

    pub(super) fn commit_timed(&mut self, change: Change) {
        match change {
            Change::Nothing => {}
            Change::Rearm { conversation } => self.rearm(conversation),
            Change::Forget { conversation } => self.forget(conversation),
            Change::Exit { conversation, exit } => self.exit(conversation, exit),
            Change::SegmentTimedOut { conversation, engagement } => {
                self.exit(conversation, Exit::TimedOut);
                self.end_segment(engagement);
            }
            Change::Requeue { engagement } => self.give_back(engagement, SeatId::NONE, RequeueReason::Idle),
            Change::FreeReservation { conversation } => self.free_reservation(conversation),
            Change::Overdue { conversation } => {
                let Some(c) = self.conversations.get_mut(conversation) else { return };
                c.overdue = true;
                let contact = c.contact;
                self.dirty_conversations.mark(conversation);
                self.settle_lane(conversation);
                self.rearm(conversation);
                self.steps.push_back(Step::FindSeat { conversation, contact });
            }
            Change::NextStep { conversation, step } => {
                self.enter_step(conversation, step);
                if let Some(c) = self.conversations.get(conversation) {
                    let contact = c.contact;
                    self.steps.push_back(Step::FindSeat { conversation, contact });
                }
            }
            Change::ComesBack { conversation } => self.comes_back(conversation),
            Change::Unanswerable { conversation } => self.release_unanswerable(conversation),
            Change::SnoozeOver { conversation } => self.wake_if_pending(conversation, Wake::Snooze),
            Change::CloseByTimer { conversation } => self.close_by_timer(conversation),
            Change::OrderDue { conversation } => self.order_is_due(conversation),
            Change::OfferExpired { engagement } => self.return_offer(engagement, Rescind::Expired),
            Change::WrapUpOver { engagement } => self.release(engagement),
            Change::Seats { from } => self.settle_seats(from),
            Change::FallsQuiet { engagement } => self.falls_quiet(engagement),
            Change::ShiftDue { seat } => self.settle_shift(seat),
            Change::AttemptDue => self.attempt_is_due(),
            Change::Resume { seat } => self.settle_room(seat),
            Change::EffectInDoubt { effect } => {
                let id = self.effects.get(effect).map_or(EffectId::NONE, |row| row.id);
                self.close_delivery(id, EffectResult::InDoubt);
            }
        }
    }

    /// Nobody led for `gap`: open offers live longer by it. O(engagements), once a term.
    pub(super) fn lengthen(&mut self, gap: Millis) {
        if gap.0 == 0 {
            return;
        }
        for slot in 0..self.engagements.end() {
            let Some(engagement) = self.engagements.get_mut(slot) else { continue };
            if engagement.stage != Stage::Offered {
                continue;
            }
            let deadline = engagement.timer.deadline + gap;
            self.timers.set(&mut engagement.timer, Timed::Engagement(slot), deadline);
            self.dirty_engagements.mark(slot);
            let effect = (engagement.effect.0 & 0xff_ffff) as u32;
            if let Some(row) = self.effects.get_mut(effect) {
                row.valid_until = deadline;
            }
        }
    }

    /// Log time of an engagement's expiry, for views.
    pub(super) fn engagement_deadline(&self, slot: u32) -> Timestamp {
        self.engagements.get(slot).map_or(Timestamp::NEVER, |e| e.timer.deadline)
    }
}
