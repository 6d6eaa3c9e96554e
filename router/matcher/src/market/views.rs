//! What others may read of a market: lengths, oldest arrivals, who stands where; and the prefetch hints.

use super::line::NIL;
use super::tickets::Stands;
use super::{ClassId, LaneId, LaneSpec, Market, SeatSlot, Skill, TicketSlot};
use crate::primitive::{prefetch_read, prefetch_slice, prefetch_whole};
use alloc::vec::Vec;
use tidegate_model::{SeatId, SkillName, Timestamp};

impl Market {
    /// What the lane asks for.
    pub fn lane_spec(&self, lane: LaneId) -> Option<&LaneSpec> {
        self.lane_specs.get(usize::from(lane.0)).map(|lane| &lane.spec)
    }

    /// Lanes that exist, empty ones included: their ids are 0 to this, exclusive.
    pub fn lane_count(&self) -> u32 {
        self.lanes.len() as u32
    }

    /// Tickets standing in the lane: neither held nor reserved.
    pub fn lane_waiting(&self, lane: LaneId) -> u32 {
        let lane = &self.lanes[usize::from(lane.0)];
        lane.line.len() + lane.exceptions.len() as u32
    }

    /// True arrival of the ticket at the head of the lane's line (exceptions apart).
    pub fn lane_oldest(&self, lane: LaneId) -> Option<Timestamp> {
        let first = self.lane_heads[usize::from(lane.0)].ticket;
        (first != NIL).then(|| self.tickets[first as usize].arrived)
    }

    /// Tickets of the lane's line by rank, exceptions behind them: for consoles and for draining a lane. O(1) a step.
    pub fn lane_tickets(&self, lane: LaneId) -> impl Iterator<Item = TicketSlot> {
        let lane = &self.lanes[usize::from(lane.0)];
        lane.line.walk(&self.tickets).chain(lane.exceptions.iter().map(|entry| entry.2)).map(TicketSlot)
    }

    /// Overdue lanes in which a ticket stands and for which one free unit may not be enough: their weight is higher, or they rule
    /// out a skill, as callers do to mark a seat without room.
    pub fn overdue_large_lanes(&self) -> impl Iterator<Item = LaneId> {
        self.overdue_large.keys().copied()
    }

    /// Whether there are any [`Self::overdue_large_lanes`].
    #[inline]
    pub fn has_overdue_large(&self) -> bool {
        !self.overdue_large.is_empty()
    }

    /// Seats that have existed: their slots are 0 to this, exclusive; some may be free.
    pub fn seat_count(&self) -> u32 {
        self.seats.len() as u32
    }

    /// Whether the seat has the skills that the lane asks for, or would have without the skill `apart_from`.
    pub fn seat_qualifies(&self, slot: SeatSlot, lane: LaneId, apart_from: Option<SkillName>) -> bool {
        match apart_from {
            None => self.may_serve(self.live_seat(slot).class, u32::from(lane.0)),
            Some(_) => self.seat_meets(slot, &self.lane_specs[usize::from(lane.0)].spec.requires, apart_from),
        }
    }

    /// As [`Self::seat_qualifies`], for a need that may have no lane yet.
    pub fn seat_meets(&self, slot: SeatSlot, need: &super::Need, apart_from: Option<SkillName>) -> bool {
        let skills = &self.classes[self.live_seat(slot).class as usize].skills;
        if !apart_from.is_some_and(|name| skills.iter().any(|s| s.skill == name)) {
            return need.admits(skills);
        }
        let others: Vec<Skill> = skills.iter().copied().filter(|s| Some(s.skill) != apart_from).collect();
        need.admits(&others)
    }

    /// Tickets that wait: all but the held ones.
    pub const fn waiting(&self) -> u32 {
        self.waiting
    }

    /// The lane of a ticket.
    pub fn ticket_lane(&self, t: TicketSlot) -> LaneId {
        self.live_ticket(t).lane
    }

    /// True arrival of a ticket.
    pub fn ticket_arrived(&self, t: TicketSlot) -> Timestamp {
        self.live_ticket(t).arrived
    }

    /// The seat that a ticket is reserved for, unless that seat has signed out.
    pub fn ticket_reserved(&self, t: TicketSlot) -> Option<SeatSlot> {
        self.reserved_seat(self.live_ticket(t))
    }

    /// Whether the ticket is held.
    pub fn ticket_is_held(&self, t: TicketSlot) -> bool {
        self.live_ticket(t).stands == Stands::Held
    }

    /// Units that a contact could take of the seat.
    pub fn seat_free_units(&self, slot: SeatSlot) -> u16 {
        self.live_seat(slot).free()
    }

    /// Units that the seat has, used ones included.
    pub fn seat_units(&self, slot: SeatSlot) -> u16 {
        self.live_seat(slot).units
    }

    /// Units in use.
    pub fn seat_used_units(&self, slot: SeatSlot) -> u16 {
        self.live_seat(slot).used
    }

    /// The agent in the seat, if the slot is in use.
    pub fn seat_id(&self, slot: SeatSlot) -> Option<SeatId> {
        let seat = self.seats.get(slot.0 as usize)?;
        seat.live.then(|| seat.id())
    }

    /// Whether the seat is open.
    pub fn seat_is_open(&self, slot: SeatSlot) -> bool {
        self.live_seat(slot).open
    }

    /// Since when the seat has been idle, in its own place.
    pub fn seat_idle_since(&self, slot: SeatSlot) -> Timestamp {
        self.live_seat(slot).since
    }

    /// Waiting tickets reserved for the seat.
    pub fn seat_reserved(&self, slot: SeatSlot) -> impl Iterator<Item = TicketSlot> {
        self.private.get(&slot.0).into_iter().flatten().map(|entry| TicketSlot(entry.3))
    }

    /// The supply class of a seat.
    pub fn seat_class(&self, slot: SeatSlot) -> ClassId {
        ClassId(self.live_seat(slot).class)
    }

    /// Supply classes that have existed: their ids are 0 to this, exclusive; some may be free.
    pub fn class_count(&self) -> u32 {
        self.classes.len() as u32
    }

    /// Asks for the record of a seat: first of three hints, some twelve events before the seat is freed.
    pub fn prefetch_seat(&self, s: SeatSlot) {
        prefetch_slice(&self.seats, s.0 as usize);
    }

    /// Asks for what the record names, which is near by now: some eight events before.
    pub fn prefetch_seat_class(&self, s: SeatSlot) {
        if let Some(seat) = self.seats.get(s.0 as usize) {
            let class = seat.class as usize;
            if let Some(record) = self.classes.get(class) {
                prefetch_whole(record);
            }
            prefetch_slice(&self.class_heads, class);
            if let Some(list) = self.eligible.list_of(seat.class) {
                prefetch_read(list);
            }
        }
    }

    /// Asks for the list that [`Market::select_contact`] reads: some four events before.
    pub fn prefetch_seat_lanes(&self, s: SeatSlot) {
        if let Some(seat) = self.seats.get(s.0 as usize)
            && let Some(list) = self.eligible.list_of(seat.class)
        {
            (0..list.len()).step_by(32).for_each(|at| prefetch_slice(list, at));
        }
    }
}
