//! What a seat can take beside what it has, told to the market whenever that changes.
//!
//! The rules stand in `policy/capacity.rs`. Here claims are parked and go on again, customers who fall silent give most of their
//! units back, and one who speaks again finds his agent: at once where there is room, else in the queue, at his seniority and with
//! that agent preferred. Under a policy without such rules a seat's units are all there is to it, and nothing here runs.

use super::Tenant;
use super::state::{NOWHERE, Owner, Seat, Stage, Step};
use crate::liveness::Agents;
use crate::policy::capacity::{Capacity, Doing, Held};
use crate::policy::levels::LevelledAgent;
use crate::timers::Timed;
use alloc::vec::Vec;
use tidegate_matcher::market::{SeatSlot, Skill};
use tidegate_model::output::{Parked, SeatNotice};
use tidegate_model::{QueueName, SeatId, Timestamp, since};

/// The units that a contact of this queue would find free with an agent, whatever their presence.
pub fn free_units(tenant: &Tenant, seat: SeatId, queue: QueueName) -> u16 {
    tenant.seat_slot(seat).and_then(|slot| tenant.seats.get(slot)).map_or(0, |seat| tenant.free_for(seat, queue))
}

impl Tenant {
    /// Whether claims may be parked now.
    pub(super) fn parks(&self) -> bool {
        self.beside.parked > 0 || self.capacity().is_some()
    }

    /// Whether units alone do not say what the seat can take, or did not when the market was last told.
    fn is_ruled(&self, seat: u32) -> bool {
        let told = |seat: &Seat| {
            let market = SeatSlot(seat.market);
            let is_reserved = || self.liveness.holds.is_holding(market) || self.is_taken_by_call(seat);
            seat.market == NOWHERE || (self.market.seat_units(market) == seat.units && !is_reserved())
        };
        self.parks() || !self.seats.get(seat).is_none_or(told)
    }

    /// Offers and claims of a seat, oldest first.
    pub(super) fn held(&self, seat: &Seat) -> Vec<Held> {
        let held = seat.engaged.iter().filter_map(|slot| self.engagements.get(*slot)).map(|e| {
            let doing = match e.stage {
                Stage::Offered => Doing::Offered,
                Stage::Active | Stage::Interrupted => Doing::Served,
                Stage::Quiet => Doing::Quiet,
                Stage::WrapUp => Doing::WrapUp,
            };
            Held { queue: e.queue, units: e.units, doing }
        });
        held.collect()
    }

    /// Units that a seat's offers and claims take now: parked ones take none.
    pub(super) fn units_taken(&self, seat: &Seat) -> u16 {
        let taking = seat.engaged.iter().filter_map(|slot| self.engagements.get(*slot)).filter(|e| !e.stage.is_parked());
        taking.map(|e| e.units).sum()
    }

    /// Units of the seat that a contact of the queue finds free, whether or not they are held for another one.
    pub(super) fn free_for(&self, seat: &Seat, queue: QueueName) -> u16 {
        match self.capacity() {
            _ if self.is_taken_by_call(seat) => 0,
            Some(capacity) => capacity.free(seat.units, &self.held(seat), queue),
            None => seat.units.saturating_sub(self.units_taken(seat)),
        }
    }

    /// Units that are left for a contact which a supervisor hands out, or for a guest's place, whomever the seat's room was kept for:
    /// nobody's are used twice.
    pub(super) fn left_for(&self, seat: u32, queue: QueueName, units: u16) -> u16 {
        let Some(seat) = self.seats.get(seat) else { return 0 };
        let free = seat.units.saturating_sub(self.units_taken(seat));
        if self.version < since::PARKED_UNITS {
            return free;
        }
        // With it there, others may be parked: theirs are free.
        let mut held = self.held(seat);
        held.push(Held { queue, units, doing: Doing::Offered });
        let no_rules = Capacity::default();
        let stand = self.capacity().unwrap_or(&no_rules).stand(seat.units, &held);
        free.max(seat.units.saturating_sub(stand.taken.saturating_sub(units)))
    }

    fn levelled(&self, seat: SeatId) -> LevelledAgent {
        LevelledAgent { seat: seat.0, removals: self.seat_access(seat).removals }
    }

    pub(super) fn has_agent_levels(&self) -> bool {
        self.plan.as_ref().is_some_and(|plan| !plan.policy.agent_levels.is_empty())
    }

    /// None if the queue has no levels.
    pub(crate) fn agent_level(&self, seat: SeatId, queue: &str) -> Option<i8> {
        self.plan.as_ref()?.policy.agent_levels.level(queue, self.levelled(seat))
    }

    /// An agent's skills, and the marks of their levels.
    pub(super) fn levelled_profile(&self, seat: &Seat) -> Vec<Skill> {
        let mut profile = seat.profile();
        if let Some(plan) = self.plan.as_ref().filter(|_| self.has_agent_levels()) {
            profile.extend(plan.policy.agent_levels.marks(self.levelled(seat.id)));
        }
        profile
    }

    /// Tells the market what the seat is good for now: its skills, what it can no longer finish, and its room. Whether that is
    /// heard: without a free supply class the seat keeps its profile, and takes nothing new where its room could not be told.
    pub(super) fn tell_market(&mut self, slot: u32) -> bool {
        let Some(seat) = self.seats.get(slot).filter(|seat| seat.market != NOWHERE) else { return false };
        let (market, cost_ms) = (SeatSlot(seat.market), seat.cost_ms);
        let mut profile = self.levelled_profile(seat);
        profile.extend(self.too_long(slot));
        let free = match self.capacity() {
            Some(capacity) => {
                let (free, marks) = capacity.room(seat.units, &self.held(seat));
                profile.extend(marks);
                free
            }
            None => seat.units.saturating_sub(self.units_taken(seat)),
        };
        let free = if self.is_taken_by_call(seat) { 0 } else { free };
        let used = self.market.seat_used_units(market);
        let told = self.market.class_fits(&profile, cost_ms);
        if told {
            self.market.seat_update(market, &profile, used + free, cost_ms, self.at);
        } else {
            let free = if self.capacity().is_some() { 0 } else { free };
            self.market.seat_resize(market, used + free);
        }
        self.agent_changed(market);
        if self.liveness.holds.is_holding(market) {
            self.market.seat_resize(market, used);
        }
        told
    }

    /// The seat has more room: it looks for a contact, and what it had parked goes on if none comes that goes first.
    #[inline]
    pub(super) fn looks_on(&mut self, seat: u32) {
        let ruled = self.is_ruled(seat);
        if ruled {
            self.tell_market(seat);
        }
        self.steps.push_back(Step::FindContact { seat });
        if ruled {
            self.steps.push_back(Step::Resume { seat });
        }
    }

    /// An offer is out, or a claim takes what it did not: others may be parked for it.
    #[inline]
    pub(super) fn settle_room(&mut self, slot: u32) {
        if self.is_ruled(slot) {
            self.settle_claims(slot);
            self.tell_market(slot);
        }
    }

    /// A claim enters its wrap-up. That gives the agent more room only if it was a call.
    pub(super) fn settle_wrap_up(&mut self, slot: u32) {
        let free = |tenant: &Self| {
            let market = tenant.seats.get(slot).map(|seat| seat.market).filter(|market| *market != NOWHERE);
            market.map_or(0, |market| tenant.market.seat_free_units(SeatSlot(market)))
        };
        let before = free(self);
        self.settle_room(slot);
        if self.version >= since::WHOLE_AGENT && free(self) > before {
            self.steps.push_back(Step::FindContact { seat: slot });
        }
    }

    /// Parks claims and lets them go on as the rules say.
    pub(super) fn settle_claims(&mut self, slot: u32) {
        let Some(seat) = self.seats.get(slot) else { return };
        let (held, units) = (self.held(seat), seat.units);
        let no_rules = Capacity::default();
        let stand = self.capacity().unwrap_or(&no_rules).stand(units, &held);
        let (mut parked, mut taken) = (stand.parked, stand.taken);
        let engaged = seat.engaged.clone();
        let stage = |e: &u32| self.engagements.get(*e).map(|e| e.stage);
        for (i, e) in engaged.iter().enumerate().rev() {
            // A new policy knows no reason for it: whoever was parked waits until there is room.
            if taken > units && parked >> i & 1 == 0 && stage(e) == Some(Stage::Interrupted) {
                parked |= 1 << i;
                taken -= held[i].units;
            }
        }
        for (i, e) in engaged.into_iter().enumerate() {
            match (parked >> i & 1 == 1, self.engagements.get(e).map(|e| e.stage)) {
                (true, Some(Stage::Active)) => self.park(e, Parked::Interrupted),
                (false, Some(Stage::Interrupted)) => self.resume(e),
                _ => {}
            }
        }
    }

    fn park(&mut self, slot: u32, why: Parked) {
        let Some(engagement) = self.engagements.get_mut(slot) else { return };
        let stage = if why == Parked::Quiet { Stage::Quiet } else { Stage::Interrupted };
        self.beside.parked += u32::from(!engagement.stage.is_parked());
        engagement.stage = stage;
        let (claim, seat) = (engagement.id.claim(), engagement.seat);
        self.dirty_engagements.mark(slot);
        let seat = self.seats.get(seat).map_or(SeatId::NONE, |seat| seat.id);
        self.notify(seat, SeatNotice::Parked { claim, why });
    }

    fn resume(&mut self, slot: u32) {
        let Some(engagement) = self.engagements.get_mut(slot) else { return };
        self.beside.parked -= u32::from(engagement.stage.is_parked());
        engagement.stage = Stage::Active;
        let (claim, seat) = (engagement.id.claim(), engagement.seat);
        self.dirty_engagements.mark(slot);
        let seat = self.seats.get(seat).map_or(SeatId::NONE, |seat| seat.id);
        self.notify(seat, SeatNotice::Resumed { claim });
    }

    /// The agent has spoken: from now on it is the customer who is silent.
    pub(super) fn expect_customer(&mut self, slot: u32) {
        let own = self.guest_role(slot).is_none();
        let Some(engagement) =
            self.engagements.get(slot).filter(|e| own && e.stage != Stage::Quiet && !self.has_video(e.conversation))
        else {
            return;
        };
        let Some(after) = self.capacity().and_then(|capacity| capacity.quiet_after(engagement.queue)) else { return };
        let queue = self.plan.as_ref().and_then(|plan| plan.queues.get(usize::from(plan.queue(engagement.queue)?)));
        let for_mail = queue.and_then(|queue| queue.workflow().mail_quiet_after).filter(|_| self.is_mail(engagement.conversation));
        let until = self.at + for_mail.unwrap_or(after);
        if let Some(engagement) = self.engagements.get_mut(slot) {
            self.timers.set(&mut engagement.timer, Timed::Engagement(slot), until);
            self.dirty_engagements.mark(slot);
        }
    }

    /// The customer has been silent for long: most of his units are free for others.
    pub(super) fn falls_quiet(&mut self, slot: u32) {
        if self.try_pending(slot) {
            return;
        }
        self.park(slot, Parked::Quiet);
        let Some(seat) = self.engagements.get(slot).map(|e| e.seat) else { return };
        self.looks_on(seat);
    }

    /// The customer of a conversation has spoken: his claim is live, or he comes back to the queue if his agent has no room.
    pub(super) fn customer_speaks(&mut self, conversation: u32) {
        if !self.parks() {
            return;
        }
        let served = self.conversations.get(conversation).filter(|c| c.owner == Owner::Seat);
        let Some(slot) = served.map(|c| c.engagement) else { return };
        let Some(engagement) = self.engagements.get_mut(slot) else { return };
        if engagement.timer.deadline != Timestamp::NEVER {
            self.timers.set(&mut engagement.timer, Timed::Engagement(slot), Timestamp::NEVER);
            self.dirty_engagements.mark(slot);
        }
        if engagement.stage != Stage::Quiet {
            return;
        }
        let at = engagement.seat;
        let Some(seat) = self.seats.get(at) else { return };
        let (mut held, no_rules) = (self.held(seat), Capacity::default());
        for (held, _) in held.iter_mut().zip(&seat.engaged).filter(|(_, e)| **e == slot) {
            held.doing = Doing::Served;
        }
        if self.capacity().unwrap_or(&no_rules).stand(seat.units, &held).fits(seat.units) {
            self.resume(slot);
            self.settle_room(at);
        } else {
            self.give_back(slot, seat.id, tidegate_model::output::RequeueReason::Capacity);
        }
    }
}
