//! Assignees: in an asynchronous queue, an agent keeps a conversation while it uses none of their capacity. From version 10 on.
//!
//! ```text
//! in service ── snooze, silence, sign-out ──► pending ── a message, a bounce, its time ──► woken ──► in service
//! ```
//!
//! A woken contact stands in its queue, reserved for its assignee like a transfer to them. While they are signed out it is set aside
//! instead. After `assignee_wait` it is anyone's, and whoever accepts it is the next assignee.

use super::Tenant;
use super::dialogue::Start;
use super::inbound::Asked;
use super::state::{Conversation, NOWHERE, Owner};
use crate::fields::Malformed;
use crate::policy::capacity::UNITS_MAX;
use crate::policy::plan::Plan;
use crate::policy::wait;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Choice, TicketSlot};
use tidegate_model::output::{Chain, Item, LimitKind, Presence, Refusal, SeatNotice, Wake};
use tidegate_model::record::Exit;
use tidegate_model::{ContactId, ConversationId, Millis, ReasonName, SeatId, Timestamp, since};

const SNOOZE_MAX: Millis = Millis(366 * 86_400_000);

/// A conversation's assignee. It outlasts the contact, so that a follow-up returns to the same person.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Assignment {
    /// None after a transfer.
    seat: SeatId,
    /// Tells the assignee from later agents on that seat.
    removals: u32,
    /// Waking overwrites the conversation's own `requested_at`.
    first_requested_at: Timestamp,
    /// Valid while an answer is owed.
    pub(super) unanswered_since: Timestamp,
    /// Valid while the contact is pending.
    pub(super) wakes_at: Option<Timestamp>,
    /// Valid while the contact is woken: until then it is the assignee's alone.
    pub(super) reserved_until: Option<Timestamp>,
}

/// The state of these rules.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Assignments {
    /// By the conversation's slot.
    pub(super) all: BTreeMap<u32, Assignment>,
    pub(super) away: BTreeSet<SeatId>,
    /// The open contacts of each assignee.
    #[serde(skip)]
    open: BTreeSet<(SeatId, u32)>,
    #[serde(skip)]
    pub(super) pending: u32,
}

/// What [`SeatAct::Take`](tidegate_model::input::SeatAct::Take) does.
#[derive(Clone, Copy, Debug)]
pub(super) enum Take {
    Resume { conversation: u32 },
    Reopen { conversation: u32, asked: Asked },
}

impl Assignments {
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty() && self.away.is_empty()
    }

    pub(super) fn open_of(&self, seat: SeatId) -> Vec<u32> {
        self.open.range((seat, 0)..=(seat, u32::MAX)).map(|(_, slot)| *slot).collect()
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        if !self.is_empty() {
            chain.bytes(&postcard::to_vec(self).unwrap_or_default());
        }
    }
}

impl Tenant {
    /// The assignee, unless they were removed.
    pub(super) fn assignee(&self, slot: u32) -> Option<SeatId> {
        let of = self.assignments.all.get(&slot)?;
        (!of.seat.is_none() && self.seat_access(of.seat).removals == of.removals).then_some(of.seat)
    }

    /// The assignee, if the contact should wait for them.
    fn reachable_assignee(&self, slot: u32) -> Option<SeatId> {
        self.assignee(slot).filter(|seat| !self.assignments.away.contains(seat) && !self.seat_access(*seat).disabled)
    }

    pub(super) fn is_signed_in(&self, seat: SeatId) -> bool {
        self.seat_slot(seat).and_then(|slot| self.seats.get(slot)).is_some_and(|seat| seat.signed_in())
    }

    /// Whether this agent could be the assignee of this contact in this queue. Calls and callbacks are live in any queue.
    #[inline]
    fn can_keep(&self, slot: u32, queue: u16, seat: SeatId) -> bool {
        let is_async = self.plan.as_ref().is_some_and(|plan| plan.queues[usize::from(queue)].asynchronous.is_some());
        let is_live = || self.is_call(slot) || (self.is_order(slot) && self.version < since::TICKET_REPLIES);
        is_async && !is_live() && self.seat_slot(seat).is_some() && !self.is_ai(seat)
    }

    /// Whether this is an e-mail thread, and not a ticket that came from one.
    pub(super) fn is_mail(&self, slot: u32) -> bool {
        let Some(c) = self.conversations.get(slot).filter(|c| self.mailboxes.retry_for(c.account).is_some()) else { return false };
        // A chat's account gets e-mail too, when a reply that was mailed to its visitor bounces.
        let is_chat = self.version >= since::OWED_WORK && self.can_be_asked(c.account);
        !is_chat && !self.is_order(slot)
    }

    /// Whether a served contact can be transferred to this agent while they are signed out.
    pub(super) fn can_wait_for(&self, slot: u32, seat: SeatId) -> bool {
        let is_reachable = !self.assignments.away.contains(&seat) && !self.seat_access(seat).disabled && !self.is_ai(seat);
        let is_deferred = self.is_mail(slot) || self.is_order(slot);
        self.version >= since::OWED_WORK && is_reachable && is_deferred && self.is_keepable(slot)
    }

    /// A transferred contact becomes that of the agent whom it names, who is signed out.
    pub(super) fn wait_for_absent(&mut self, slot: u32, asked: &Asked, seniority: Timestamp) {
        self.assign(slot, asked.preferred);
        self.reserve_for_assignee(slot, asked.queue);
        if let Some(c) = self.conversations.get_mut(slot) {
            c.dialogue.has_woken = true;
        }
        self.enqueue_for_assignee(slot, asked, seniority);
    }

    /// Whether this offer is of an e-mail that its agent gets without accepting.
    #[inline]
    pub(super) fn is_assigned_at_once(&self, choice: &Choice) -> bool {
        let slot = self.ticket_owner[choice.ticket.0 as usize];
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get(slot)) else { return false };
        plan.queues[usize::from(c.queue)].workflow().assigns_mail
            && self.is_mail(slot)
            && self.can_keep(slot, c.queue, choice.seat_id)
    }

    /// Names the agent to whom a follow-up returns, in a conversation without a contact; none for anyone.
    pub(super) fn set_last_assignee(&mut self, slot: u32, seat: SeatId) {
        self.assign(slot, seat);
        self.assignments.open.remove(&(seat, slot));
    }

    /// Whether the agent who serves this contact can keep it without a claim.
    pub(super) fn is_keepable(&self, slot: u32) -> bool {
        self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Seat && self.can_keep(slot, c.queue, c.seat))
    }

    /// Pending and scheduled contacts may fill half of the table, so that new customers always find room.
    pub(super) fn has_pending_room(&self) -> bool {
        self.assignments.pending + self.scheduled() < self.limits.conversations / 2
    }

    /// Changes the assignee of an open contact; none for nobody.
    pub(super) fn assign(&mut self, slot: u32, seat: SeatId) {
        let Some(c) = self.conversations.get(slot) else { return };
        let (removals, requested_at) = (self.seat_access(seat).removals, c.requested_at.min(self.at));
        let new = Assignment {
            seat,
            removals,
            first_requested_at: c.requested_at,
            unanswered_since: requested_at,
            wakes_at: None,
            reserved_until: None,
        };
        let of = self.assignments.all.entry(slot).or_insert(new);
        let before = of.seat;
        (of.seat, of.removals) = (seat, removals);
        if before != seat && self.assignments.open.remove(&(before, slot)) {
            self.tell_assignee(slot, before);
        }
        if !seat.is_none() {
            self.assignments.open.insert((seat, slot));
        }
    }

    pub(super) fn tell_assignee(&mut self, slot: u32, seat: SeatId) {
        if let Some(c) = self.conversations.get(slot).filter(|_| self.is_signed_in(seat)) {
            self.notify(seat, SeatNotice::Assignment { conversation: c.id });
        }
    }

    /// An agent has accepted the contact.
    #[inline]
    pub(super) fn assign_on_accept(&mut self, slot: u32, seat: SeatId) {
        if self.is_keepable(slot) {
            // An assignee keeps the promise of a later reply.
            self.beside.callbacks.remove(&slot);
            self.assign(slot, seat);
        } else {
            self.unassign(slot);
        }
        if let Some(of) = self.assignments.all.get_mut(&slot) {
            of.reserved_until = None;
        }
    }

    #[inline]
    pub(super) fn unassign(&mut self, slot: u32) {
        if self.assignments.all.contains_key(&slot) {
            self.assign(slot, SeatId::NONE);
        }
    }

    pub(super) fn note_unanswered(&mut self, slot: u32) {
        if let Some(of) = self.assignments.all.get_mut(&slot) {
            of.unanswered_since = self.at;
        }
    }

    /// The contact is about to end. Returns when it first asked for an agent, if waking may have changed that.
    #[inline]
    pub(super) fn end_assignment(&mut self, slot: u32) -> Option<Timestamp> {
        let of = *self.assignments.all.get(&slot)?;
        let has_claim = self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Seat);
        if self.assignments.open.remove(&(of.seat, slot)) && !has_claim {
            self.tell_assignee(slot, of.seat);
        }
        Some(of.first_requested_at)
    }

    pub(super) fn plan_snooze(&self, engagement: u32, until: Option<Timestamp>) -> Result<(), Refusal> {
        let slot = self.engagements.get(engagement).map_or(NOWHERE, |e| e.conversation);
        match self.conversations.get(slot).filter(|_| self.is_keepable(slot)) {
            None => Err(Refusal::NotAsync),
            Some(c) if until.is_none() && !c.dialogue.is_answered => Err(Refusal::AnswerOwed),
            _ if until.is_some_and(|until| until <= self.at || until > self.at + SNOOZE_MAX) => Err(Refusal::Malformed),
            _ if !self.has_pending_room() => Err(Refusal::Limit(LimitKind::Pending)),
            _ => Ok(()),
        }
    }

    /// Ends a claim without wrap-up. Its contact is pending.
    pub(super) fn snooze(&mut self, engagement: u32, until: Option<Timestamp>) -> ContactId {
        let Some((slot, contact)) = self.engagements.get(engagement).map(|e| (e.conversation, e.contact)) else {
            return ContactId::NONE;
        };
        let seat = self.conversations.get(slot).map_or(SeatId::NONE, |c| c.seat);
        self.set_needs_agent(slot, false);
        self.make_pending(slot, seat, until);
        self.release(engagement);
        contact
    }

    fn make_pending(&mut self, slot: u32, seat: SeatId, until: Option<Timestamp>) {
        self.assign(slot, seat);
        // The item first: while the seat still has its claim, its desk sees it.
        self.item(slot, Item::Pending { seat, until });
        self.leave_owner(slot);
        if let Some((c, of)) = self.conversations.get_mut(slot).zip(self.assignments.all.get_mut(&slot)) {
            (c.owner, c.seat, c.engagement, c.last_event_at) = (Owner::Pending, seat, NOWHERE, self.at);
            of.wakes_at = until;
        }
        self.ledger.in_service += 1;
        self.assignments.pending += 1;
        self.rearm(slot);
        self.tell_assignee(slot, seat);
    }

    /// Makes a claim's contact pending if it can be and no answer is owed. Whether it did.
    pub(super) fn try_pending(&mut self, engagement: u32) -> bool {
        let slot =
            self.engagements.get(engagement).filter(|_| self.guest_role(engagement).is_none()).map_or(NOWHERE, |e| e.conversation);
        let can = self.is_keepable(slot)
            && self.has_pending_room()
            && self.conversations.get(slot).is_some_and(|c| c.dialogue.waits_for_customer());
        if can {
            self.snooze(engagement, None);
        }
        can
    }

    /// The agent of this claim has signed out. Whether they keep its conversation.
    pub(super) fn keep_over_sign_out(&mut self, engagement: u32) -> bool {
        let slot =
            self.engagements.get(engagement).filter(|_| self.guest_role(engagement).is_none()).map_or(NOWHERE, |e| e.conversation);
        let Some(c) = self.conversations.get(slot).filter(|_| self.is_keepable(slot)) else { return false };
        if c.dialogue.waits_for_customer() {
            return self.try_pending(engagement);
        }
        self.assign(slot, c.seat);
        self.wake(slot, Wake::SignedOut);
        self.release(engagement);
        true
    }

    /// An agent has started an e-mail thread. `asked` is its queue, which the contact enters when it wakes.
    pub(super) fn begin_pending(&mut self, slot: u32, asked: &Asked) {
        if !self.can_keep(slot, asked.queue, asked.preferred) || !self.has_pending_room() {
            return;
        }
        self.open_contact(slot, Start::Outbound);
        let set = self.lane_set(asked);
        self.join_lane_set(slot, set);
        let (Some(plan), Some(c)) = (&self.plan, self.conversations.get_mut(slot)) else { return };
        (c.queue, c.class, c.weight, c.step, c.assigned_at) = (asked.queue, asked.class, asked.weight, 0, self.at);
        (c.queue_name, c.class_name) = (plan.queues[usize::from(asked.queue)].name, plan.classes[usize::from(asked.class)].name);
        self.make_pending(slot, asked.preferred, None);
    }

    /// When a pending contact wakes or closes.
    pub(super) fn pending_deadline(&self, plan: &Plan, slot: u32, c: &Conversation) -> Timestamp {
        self.wakes_at(slot).unwrap_or_else(|| if self.is_order(slot) { Timestamp::NEVER } else { self.idle_at(plan, slot, c) })
    }

    pub(super) fn wakes_at(&self, slot: u32) -> Option<Timestamp> {
        self.assignments.all.get(&slot)?.wakes_at
    }

    /// The customer was answered, and wrote no more.
    pub(super) fn close_by_timer(&mut self, slot: u32) {
        let claim = self.conversations.get(slot).map_or(NOWHERE, |c| c.engagement);
        self.report(slot, tidegate_model::output::Progress::ClosedByTimer);
        if self.version >= since::OWED_WORK {
            self.item(slot, Item::ClosedAutomatically);
        }
        self.exit(slot, Exit::Served);
        self.release(claim);
    }

    #[inline]
    pub(super) fn wake_if_pending(&mut self, slot: u32, why: Wake) {
        if self.assignments.pending > 0 && self.conversations.get(slot).is_some_and(|c| c.owner == Owner::Pending) {
            self.wake(slot, why);
        }
    }

    /// Its assignee has left, so a snooze would keep an unanswered customer, a promise or a ticket out of everybody's sight.
    pub(super) fn end_snooze_if_owed(&mut self, slot: u32) {
        let may_be_promised = self.is_ended_only_by_agent(slot);
        if may_be_promised || self.is_order(slot) || self.conversations.get(slot).is_some_and(|c| !c.dialogue.is_answered) {
            self.wake_if_pending(slot, Wake::Snooze);
        }
    }

    fn wake(&mut self, slot: u32, why: Wake) {
        let (Some(c), Some(of)) = (self.conversations.get_mut(slot), self.assignments.all.get(&slot)) else { return };
        let since = if c.dialogue.is_answered { self.at } else { of.unanswered_since };
        let (seat, queue) = (of.seat, c.queue);
        (c.requested_at, c.dialogue.has_woken) = (since, true);
        if why == Wake::Snooze {
            self.set_needs_agent(slot, true);
        }
        self.item(slot, Item::Woken { why, since });
        self.reserve_for_assignee(slot, queue);
        if self.market.tickets_free() == 0 {
            self.set_aside(slot)
        } else {
            self.comes_back(slot)
        }
        self.tell_assignee(slot, seat);
    }

    fn reserve_for_assignee(&mut self, slot: u32, queue: u16) {
        let Some(plan) = &self.plan else { return };
        // A ticket waits as an e-mail does, until it is nearly due.
        let can_wait = self.is_mail(slot) || self.is_ticket_on_time(slot);
        let until = wait::assignee_until(&plan.queues[usize::from(queue)], &plan.policy, self.at, can_wait);
        let until = until.min(self.order_next(slot).unwrap_or(Timestamp::NEVER));
        if let Some(of) = self.assignments.all.get_mut(&slot) {
            of.reserved_until = Some(until);
        }
    }

    /// Queues a contact that has just been opened for the agent that it prefers, if they can be its assignee. Whether it did.
    pub(super) fn return_to_assignee(&mut self, slot: u32, asked: &Asked) -> bool {
        let can = self.can_keep(slot, asked.queue, asked.preferred);
        if let Some(c) = self.conversations.get_mut(slot).filter(|_| can) {
            c.requested_at = self.at;
            self.assign(slot, asked.preferred);
            self.reserve_for_assignee(slot, asked.queue);
            self.enqueue_for_assignee(slot, asked, self.at);
            self.tell_assignee(slot, asked.preferred);
        }
        can
    }

    /// As [`Self::enqueue`]. While the contact is reserved for its assignee, nobody else is offered it.
    pub(super) fn enqueue_for_assignee(&mut self, slot: u32, asked: &Asked, seniority: Timestamp) {
        let until = self.assignments.all.get(&slot).and_then(|of| of.reserved_until).filter(|until| *until >= self.at);
        let reserved = self.reachable_assignee(slot).zip(until);
        let present = reserved.filter(|(seat, _)| self.is_signed_in(*seat));
        self.enqueue(slot, &Asked { preferred: present.map_or(SeatId::NONE, |(seat, _)| seat), ..*asked }, seniority, None);
        if let Some(((seat, until), c)) = present.zip(self.conversations.get_mut(slot)) {
            c.reserved_until = until;
            self.liveness.transfers.insert(c.ticket, seat);
            self.rearm(slot);
        } else if self.absent_assignee_until(slot).is_some() {
            self.set_aside(slot);
        }
    }

    /// Until when a woken contact waits for an assignee who is signed out.
    #[inline]
    pub(super) fn absent_assignee_until(&self, slot: u32) -> Option<Timestamp> {
        let until = self.assignments.all.get(&slot)?.reserved_until.filter(|until| *until > self.at)?;
        self.reachable_assignee(slot).filter(|seat| !self.is_signed_in(*seat)).map(|_| until)
    }

    /// Whether this offer returns a woken contact to its assignee, who then has it without accepting.
    #[inline]
    pub(super) fn is_return(&self, choice: &Choice) -> bool {
        !self.assignments.open.is_empty()
            && self.liveness.transfers.get(&choice.ticket.0) == Some(&choice.seat_id)
            && self.assignee(self.ticket_owner[choice.ticket.0 as usize]) == Some(choice.seat_id)
    }

    /// The agent has signed in, gone away or been disabled: their woken contacts wait accordingly. O(their open contacts).
    pub(super) fn review_assignments(&mut self, seat: SeatId) {
        for slot in self.assignments.open_of(seat) {
            let Some(c) = self.conversations.get(slot) else { continue };
            let is_reserved = self.liveness.transfers.get(&c.ticket) == Some(&seat);
            match c.owner {
                Owner::Aside if self.may_come_back(slot) => self.comes_back(slot),
                Owner::Lane if is_reserved && self.reachable_assignee(slot).is_none() => self.free_reservation(slot),
                _ => {}
            }
        }
    }

    pub(super) fn set_away(&mut self, slot: u32, is_away: bool) {
        let Some((id, presence)) = self.seats.get(slot).map(|seat| (seat.id, seat.presence)) else { return };
        if !(if is_away { self.assignments.away.insert(id) } else { self.assignments.away.remove(&id) }) {
            return;
        }
        self.notify(id, SeatNotice::Away { is_away });
        if is_away && presence == Presence::Ready {
            self.present(slot, Presence::Paused { reason: ReasonName::NONE });
        }
        self.review_assignments(id);
    }

    /// The agent leaves the roster. Their open contacts stay as they are, and wake for anyone.
    pub(super) fn remove_assignee(&mut self, seat: SeatId) {
        self.assignments.open_of(seat).into_iter().for_each(|slot| self.unassign(slot));
        self.assignments.away.remove(&seat);
    }

    pub(super) fn plan_take(&self, seat: u32, conversation: ConversationId, contact: ContactId) -> Result<Take, Refusal> {
        let agent = self.seats.get(seat).ok_or(Refusal::UnknownSeat)?;
        let slot = self.conversation_slot(conversation).ok_or(Refusal::NotOpen)?;
        let c = self.conversations.get(slot).ok_or(Refusal::NotOpen)?;
        self.probe(c.id);
        let may_replace = |assignee| assignee == agent.id || self.has_team_access(agent.id, conversation);
        let is_theirs = self.assignee(slot).map_or(c.owner == Owner::Pending, may_replace);
        let can_be_resumed = c.owner != Owner::Nobody && self.version >= since::TICKET_REPLIES;
        let take = match c.owner {
            _ if agent.is_ai() || (self.is_order(slot) && !can_be_resumed) || self.is_call(slot) => return Err(Refusal::Unfit),
            Owner::Nobody if contact.is_none() || c.dialogue.contact != contact => return Err(Refusal::NotOpen),
            Owner::Nobody => Take::Reopen { conversation: slot, asked: self.plan_reopening(c, agent.id)? },
            _ if c.contact != contact => return Err(Refusal::AlreadyOpen),
            Owner::Pending | Owner::Aside | Owner::Lane if is_theirs => Take::Resume { conversation: slot },
            _ => return Err(Refusal::Unfit),
        };
        if !self.offer_fits() || agent.engaged.len() >= usize::from(UNITS_MAX) {
            Err(Refusal::Limit(LimitKind::Engagements))
        } else if c.owner != Owner::Lane && self.market.tickets_free() == 0 {
            Err(Refusal::Limit(LimitKind::Tickets))
        } else {
            Ok(take)
        }
    }

    pub(super) fn commit_take(&mut self, seat: u32, take: Take) -> ContactId {
        let id = self.seats.get(seat).map_or(SeatId::NONE, |seat| seat.id);
        let slot = match take {
            Take::Reopen { conversation, asked } => {
                let before = self.assignments.all.get(&conversation).map(|of| of.unanswered_since);
                self.begin_for(conversation, Start::Reopened, id, &asked);
                if let Some((of, since)) = self.assignments.all.get_mut(&conversation).zip(before) {
                    of.unanswered_since = since;
                }
                conversation
            }
            Take::Resume { conversation } => {
                if self.assignee(conversation).is_some_and(|colleague| colleague != id) {
                    self.assign(conversation, id);
                }
                match self.conversations.get(conversation).map(|c| c.owner) {
                    Some(Owner::Pending) => self.wake(conversation, Wake::Resumed),
                    Some(Owner::Aside) => self.comes_back(conversation),
                    _ => {}
                }
                self.hand_to(conversation, id);
                conversation
            }
        };
        self.conversations.get(slot).map_or(ContactId::NONE, |c| c.contact)
    }

    /// The conversation, if assigning it to this agent only changes its assignee.
    pub(super) fn plan_reassignment(&self, seat: SeatId, conversation: ConversationId) -> Option<Result<u32, Refusal>> {
        let slot = self.conversation_slot(conversation)?;
        let owner = self.conversations.get(slot)?.owner;
        let is_kept = owner == Owner::Pending || (owner == Owner::Aside && self.absent_assignee_until(slot).is_some());
        is_kept.then(|| if self.is_ai(seat) || self.seat_access(seat).disabled { Err(Refusal::Unfit) } else { Ok(slot) })
    }

    pub(super) fn reassign(&mut self, slot: u32, seat: SeatId) -> ContactId {
        let Some((owner, queue, contact)) = self.conversations.get(slot).map(|c| (c.owner, c.queue, c.contact)) else {
            return ContactId::NONE;
        };
        if owner == Owner::Pending {
            self.make_pending(slot, seat, self.wakes_at(slot));
        } else {
            self.assign(slot, seat);
            self.reserve_for_assignee(slot, queue);
            self.comes_back(slot);
            self.tell_assignee(slot, seat);
        }
        contact
    }

    /// Whether a contact that is kept outside its queue would lose that queue under this policy. O(such contacts).
    pub(super) fn strands_assignments(&self, plan: &Plan) -> bool {
        let kept = self.assignments.all.keys().chain(self.schedule.starts.keys()).filter_map(|slot| self.conversations.get(*slot));
        kept.filter(|c| matches!(c.owner, Owner::Pending | Owner::Aside)).any(|c| plan.heir(c.queue_name).is_none())
    }

    pub(super) fn restore_assignments(&mut self, mut assignments: Assignments) -> Result<(), Malformed> {
        for (slot, of) in &assignments.all {
            let owner = self.conversations.get(*slot).ok_or(Malformed)?.owner;
            assignments.pending += u32::from(owner == Owner::Pending);
            if owner != Owner::Nobody && !of.seat.is_none() {
                assignments.open.insert((of.seat, *slot));
            }
        }
        self.assignments = assignments;
        Ok(())
    }

    /// Whether the derived tables match the records, and every pending contact is without capacity and has an end.
    pub(super) fn are_assignments_sound(&self) -> bool {
        let mut pending = self.conversations.iter().filter(|(_, c)| c.owner == Owner::Pending);
        let is_open = |(slot, of): &(&u32, &Assignment)| {
            !of.seat.is_none() && self.conversations.get(**slot).is_some_and(|c| c.owner != Owner::Nobody)
        };
        let open: BTreeSet<_> = self.assignments.all.iter().filter(is_open).map(|(slot, of)| (of.seat, *slot)).collect();
        let mut count = 0;
        let are_free = pending.all(|(slot, c)| {
            count += 1;
            let has_end = c.dialogue.is_answered || self.wakes_at(slot).is_some();
            has_end && c.engagement == NOWHERE && self.market.ticket_contact(TicketSlot(c.ticket)).is_none()
        });
        are_free && count == self.assignments.pending && open == self.assignments.open
    }
}
