//! A contact that wakes in an asynchronous queue waits for its assignee, and then for anyone. `tenant/assignment.rs` has the same rule.
//!
//! The driver keeps pending contacts and their assignees: it [releases](Distributor::release) the claim when an agent has answered.

use super::{Distributor, Kind, Standing};
use crate::liveness::Agents as _;
use crate::policy::wait::{self, Wait};
use tidegate_matcher::market::{Choice, Exclusions, LaneId, SeatSlot, TicketSlot, TicketSpec};
use tidegate_model::{ContactId, SeatId, Timestamp};

impl Distributor {
    /// The kind that a waiting contact will wake as, if the queue that it has entered is asynchronous.
    pub fn async_kind(&self, ticket: TicketSlot) -> Option<Kind> {
        let kind = self.standing[ticket.0 as usize].kind;
        self.plan.queues[usize::from(self.kinds[kind as usize].queue)].asynchronous.is_some().then_some(Kind(kind))
    }

    /// Until when a contact that wakes now waits for its assignee alone.
    pub fn assignee_until(&self, kind: Kind, is_mail: bool, now: Timestamp) -> Timestamp {
        let queue = &self.plan.queues[usize::from(self.kinds[kind.0 as usize].queue)];
        wait::assignee_until(queue, &self.plan.policy, now, is_mail)
    }

    /// Queues a contact that woke at `since`, reserved for its assignee until `until`. Opening hours and queue lengths do not apply,
    /// and it never times out. Ask [`Self::find_assignee`] next, and then look for a seat.
    ///
    /// `None` while it waits for an assignee who is signed out: call again when they sign in, or at `until`. If they sign out before
    /// `until`, let the ticket [`leave`](Self::leave) and call again.
    ///
    /// # Panics
    /// As [`Self::enqueue`].
    pub fn enqueue_woken(
        &mut self,
        kind: Kind,
        contact: ContactId,
        since: Timestamp,
        assignee: SeatId,
        until: Timestamp,
        now: Timestamp,
    ) -> Option<TicketSlot> {
        let reserved = self.market.seat_find(assignee).filter(|_| until >= now);
        if reserved.is_none() && until > now {
            return None;
        }
        let step = self.step_from(kind.0, 0, &[], now);
        let lanes = &self.kinds[kind.0 as usize];
        let queue = usize::from(lanes.queue);
        self.peak.enters(self.plan.queues[queue].name, self.queue_lengths[queue], now);
        self.queue_lengths[queue] += 1;
        let ticket = self.market.ticket_insert(TicketSpec {
            contact,
            lane: LaneId(lanes.lanes[usize::from(step)][0]),
            arrived: since,
            head_start: self.plan.classes[usize::from(lanes.class)].head_start,
            excluded: Exclusions::NONE,
            reserved,
        });
        let wait = Wait {
            requested_at: since,
            step_entered_at: now,
            reserved_until: if reserved.is_some() { until } else { Timestamp::NEVER },
            step,
            overdue: false,
            last_call: Timestamp::NEVER,
            is_called_back: false,
            is_woken: true,
            times_out_at: None,
        };
        let standing = Standing { kind: kind.0, wait };
        match self.standing.get_mut(ticket.0 as usize) {
            Some(place) => *place = standing,
            None => self.standing.push(standing),
        }
        self.settle_audience(ticket);
        Some(ticket)
    }

    /// The assignee of a reserved contact, if they are ready and have room. Skills and held capacity do not count.
    pub fn find_assignee(&self, ticket: TicketSlot, now: Timestamp) -> Option<Choice> {
        let seat = self.market.ticket_reserved(ticket)?;
        if !self.market.seat_is_open(seat) || self.calls.contains_key(&seat.0) {
            return None;
        }
        let lanes = &self.kinds[self.standing[ticket.0 as usize].kind as usize];
        let free = match &self.plan.capacity {
            Some(capacity) => {
                capacity.free(self.units_of(seat), &self.claims_of(seat), self.plan.queues[usize::from(lanes.queue)].name)
            }
            None => self.units_of(seat).saturating_sub(self.market.seat_used_units(seat)),
        };
        if free < lanes.weight { None } else { self.market.hand_out(ticket, seat, now) }
    }

    /// The longest-waiting contact that is reserved for this agent and fits. Ask before each [`Self::find_contact`].
    pub fn find_woken(&self, seat: SeatSlot, now: Timestamp) -> Option<Choice> {
        let choices = self.market.seat_reserved(seat).filter_map(|ticket| self.find_assignee(ticket, now));
        choices.min_by_key(|choice| (self.market.ticket_arrived(choice.ticket), choice.contact))
    }

    /// [Assigns](Self::assign) a choice of [`Self::find_assignee`] or [`Self::find_woken`]. The assignee does not have to accept it.
    pub fn return_to_assignee(&mut self, choice: &Choice, now: Timestamp) {
        let (seat, units) = (choice.seat, self.units(choice.ticket));
        // A hold hides free units from the market.
        if self.market.seat_free_units(seat) < units {
            let used = self.market.seat_used_units(seat);
            self.market.seat_resize(seat, used + units);
        }
        self.assign(choice, now);
        self.settle_hold(seat);
    }
}
