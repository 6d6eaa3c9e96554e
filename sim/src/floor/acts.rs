//! What happens: customers come, wait, hang up, come again; agents accept, serve, wrap up, come and go.
//!
//! Each act ends with a look for whoever may now be matched, by the distributor. Times are whole milliseconds; a span that is
//! drawn is rounded to the nearest. An offer is accepted after the group's reaction time, and never declined.

use super::contact::{Contact, State};
use super::play::{Floor, Happened, kind};
use crate::kernel::EntryId;
use crate::report::Passage;
use crate::workload::whole_ms;
use tidegate_core::distributor::{Direct, Kind, Look, Waits};
use tidegate_matcher::market::{Choice, TicketSlot};
use tidegate_model::record::Exit;
use tidegate_model::{ContactId, ReasonName, SeatId, Timestamp};

/// Reason of contacts that found their queue full.
const QUEUE_FULL: ReasonName = ReasonName::of("queue full");
/// Times past this are for ever.
const FOR_EVER: f64 = 1e15;

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// A new customer.
    #[inline(always)]
    pub(super) fn arrives(&mut self, d: usize, now: u64) {
        let slot = match self.free.pop() {
            Some(slot) => slot,
            None => {
                self.contacts.push(Contact::FREE);
                (self.contacts.len() - 1) as u32
            }
        };
        let demand = &self.setup.demands[d];
        let contact = &mut self.contacts[slot as usize];
        *contact = Contact { number: self.next_number, arrived: now, came_as: d as u16, demand: d as u16, ..Contact::FREE };
        self.next_number += 1;
        let pool = demand.pool.map(|(p, _)| &self.setup.pools[p]);
        self.coming[d].first.draw(contact, demand, pool, now);
        self.begins(slot, now);
    }

    /// A customer who has been here before.
    #[inline(never)]
    pub(super) fn comes_again(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let d = usize::from(contact.came_as);
        let (times, straight) = (contact.times, contact.straight);
        *contact = Contact {
            number: self.next_number,
            arrived: now,
            came_as: d as u16,
            demand: d as u16,
            times,
            straight,
            ..Contact::FREE
        };
        self.next_number += 1;
        let demand = &self.setup.demands[d];
        let pool = demand.pool.map(|(p, _)| &self.setup.pools[p]);
        self.coming[d].again.draw(contact, demand, pool, now);
        self.begins(slot, now);
    }

    #[inline(always)]
    fn begins(&mut self, slot: u32, now: u64) {
        if !PLAIN && !self.pausing.is_empty() && self.skips_queue(slot, now) {
            return;
        }
        if !PLAIN && self.setup.has_turns {
            self.draw_turns(slot, now);
        }
        if !PLAIN && !self.takes_trunk(slot, now) {
            return;
        }
        if !PLAIN && !self.setup.policy.peak_plans.is_empty() {
            self.begins_with_plans(slot, now);
        } else if self.setup.pools.is_empty() || !self.bot_takes(slot, now) {
            self.asks(slot, None, now);
        }
    }

    /// A contact asks for an agent, or asks anew after a transfer.
    #[inline(always)]
    pub(super) fn asks(&mut self, slot: u32, excluded: Option<SeatId>, now: u64) {
        let mut request = self.coming[usize::from(self.contacts[slot as usize].demand)].kind;
        if PLAIN && excluded.is_none() && Direct(&mut self.distributor).is_possible() {
            return self.asks_directly(slot, request, now);
        }
        if self.distributor.has_routing() && excluded.is_none() {
            request = self.distributor.overflow_by_wait(request, Timestamp(now));
        }
        self.asks_as(slot, request, excluded, now);
    }

    #[inline(never)]
    pub(super) fn asks_as(&mut self, slot: u32, request: Kind, excluded: Option<SeatId>, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let (asked, number, d) = (contact.asks_at(now), ContactId(contact.number), usize::from(contact.demand));
        let has_preferred = !self.setup.demands[d].preferred.is_empty() && !contact.had_agent;
        let preferred = if has_preferred { self.draw_preferred(d, number.0) } else { Vec::new() };
        self.tell(Happened::Asks { at_ms: now, contact: number.0, demand: d as u32 });
        let offer = self.distributor.peak_offer(request, Timestamp(now));
        let Some(ticket) = self.distributor.enqueue_preferring(request, number, asked, excluded, &preferred, Timestamp(now)) else {
            return self.is_refused(slot, now);
        };
        self.set_owner(ticket, slot);
        let contact = &mut self.contacts[slot as usize];
        contact.ticket = ticket.0;
        contact.state = State::Waiting;
        if contact.has_turns {
            self.conversations.set_kind(slot, self.distributor.async_kind(ticket));
        }
        if self.finds_seat(ticket, now) {
            return;
        }
        if offer.is_some() {
            self.hears_offer(slot, now);
        }
        self.begins_wait(slot, now);
    }

    /// As [`Self::asks_as`], with the search and the assignment in the same call.
    #[inline(always)]
    fn asks_directly(&mut self, slot: u32, request: Kind, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let (asked, number, demand) = (contact.asks_at(now), contact.number, u32::from(contact.demand));
        self.tell(Happened::Asks { at_ms: now, contact: number, demand });
        let Some((ticket, agent)) = Direct(&mut self.distributor).enqueue(request, ContactId(number), asked, Timestamp(now)) else {
            return self.is_refused(slot, now);
        };
        self.set_owner(ticket, slot);
        if let Some(agent) = agent {
            return self.is_assigned(slot, (agent.0 - 1) as u32, now);
        }
        let contact = &mut self.contacts[slot as usize];
        contact.ticket = ticket.0;
        contact.state = State::Waiting;
        self.begins_wait(slot, now);
    }

    #[inline(always)]
    fn set_owner(&mut self, ticket: TicketSlot, slot: u32) {
        match self.owner.get_mut(ticket.0 as usize) {
            Some(owner) => *owner = slot,
            None => self.owner.push(slot),
        }
    }

    #[cold]
    fn is_refused(&mut self, slot: u32, now: u64) {
        self.contacts[slot as usize].left_queue = now;
        self.exits(slot, Exit::Refused(QUEUE_FULL), now);
        self.forget(slot);
    }

    /// A contact has found no agent.
    #[inline(always)]
    fn begins_wait(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let d = usize::from(contact.demand);
        contact.waits_in_area = true;
        self.queues[usize::from(contact.came_as)].up(now);
        if contact.patience < FOR_EVER && !contact.called_back {
            let until = now + whole_ms(contact.patience);
            contact.entry = self.agenda.schedule_later(Timestamp(now), Timestamp(until), kind::PATIENCE, slot);
        }
        if !PLAIN
            && let Some(callback) = &self.setup.demands[d].callback
            && contact.fate.takes_callback
            && !contact.had_agent
            && !contact.called_back
        {
            contact.call = self.agenda.schedule_later(Timestamp(now), Timestamp(now + callback.after_ms), kind::CALLBACK, slot);
        }
        if !PLAIN {
            self.calls_to_desks(d, now);
        }
        self.arm(slot, now);
    }

    /// A waiting contact looks for an agent; whether it found one.
    #[inline]
    pub(super) fn finds_seat(&mut self, ticket: TicketSlot, now: u64) -> bool {
        loop {
            while let Some(choice) = &self.distributor.find_seat(ticket, Timestamp(now)).choice {
                if !self.distributor.holds_back(choice, Timestamp(now)) {
                    self.matches(choice, now);
                    self.distributor.widen_offer(ticket, Timestamp(now));
                    return true;
                }
            }
            if !self.distributor.skips_step(ticket, Timestamp(now)) {
                return false;
            }
        }
    }

    /// Searches that an act has left for others: an exclusion has lapsed, or an agent no longer holds capacity.
    #[inline(always)]
    pub(super) fn others_look(&mut self, now: u64) {
        while let Some(look) = self.distributor.next_look(Timestamp(now)) {
            self.follows(look, now);
        }
    }

    #[inline(never)]
    fn follows(&mut self, look: Look, now: u64) {
        match look {
            Look::ForSeat(ticket) if !self.finds_seat(ticket, now) => self.arm(self.owner[ticket.0 as usize], now),
            Look::Again(ticket) => self.searches_again(ticket, now),
            Look::ForContact(seat) => {
                self.looks((seat.0 - 1) as u32, now);
                self.resumes((seat.0 - 1) as u32, now);
            }
            _ => {}
        }
    }

    /// Asks the distributor when this wait changes by itself.
    #[inline(always)]
    pub(super) fn arm(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        contact.due = match self.distributor.deadline(TicketSlot(contact.ticket)) {
            Timestamp::NEVER => EntryId::NONE,
            // A transferred contact keeps its first request time, so its deadline may have passed.
            deadline => self.agenda.schedule_deadline(Timestamp(now), deadline.max(Timestamp(now)), kind::DUE, slot),
        };
    }

    /// A relaxation step, the overdue tier or the policy's patience has come.
    #[inline(never)]
    pub(super) fn due(&mut self, slot: u32, now: u64) {
        let ticket = TicketSlot(self.contacts[slot as usize].ticket);
        match self.distributor.due(ticket, Timestamp(now)) {
            Waits::GaveUp => {
                self.waits_no_more(slot, now);
                self.exits(slot, Exit::TimedOut, now);
                self.forget(slot);
            }
            Waits::Look => {
                if !self.finds_seat(ticket, now) {
                    self.calls_to_desks(usize::from(self.contacts[slot as usize].demand), now);
                    self.arm(slot, now);
                }
            }
            Waits::On => self.arm(slot, now),
        }
    }

    pub(super) fn is_offered_callback(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        if contact.state != State::Waiting {
            return;
        }
        contact.called_back = true;
        self.distributor.call_back(TicketSlot(contact.ticket));
        contact.entry = EntryId::NONE;
        self.frees_trunk(slot);
        if self.is_counted(self.contacts[slot as usize].arrived) {
            self.demands[usize::from(self.contacts[slot as usize].came_as)].callbacks += 1;
        }
        self.chain.word(now);
    }

    /// Patience is over.
    #[inline(never)]
    pub(super) fn hangs_up(&mut self, slot: u32, now: u64) {
        let Contact { number, arrived, came_as, ticket, agent, state, fate, times, .. } = self.contacts[slot as usize];
        let ticket = TicketSlot(ticket);
        let freed = self.withdraws(ticket, None, now);
        let offered_to = if state == State::Offered && freed.is_empty() {
            let seat = self.agents[agent as usize].seat;
            if let Some(seat) = seat {
                self.distributor.rescind(ticket, seat, Timestamp(now));
            }
            Some(agent)
        } else {
            self.distributor.leave(ticket);
            None
        };
        self.tell(Happened::HangsUp { at_ms: now, contact: number });
        self.waits_no_more(slot, now);
        self.exits(slot, Exit::AbandonedWaiting, now);
        let again = self.setup.demands[usize::from(came_as)].redial.as_ref();
        let again = again.filter(|again| fate.redials && times < again.times_max);
        let after = again.map(|again| whole_ms(again.after.sample(&mut self.redial)));
        if !after.is_some_and(|after| self.schedule_again(slot, after, now)) {
            self.forget(slot);
        } else if self.is_counted(arrived) {
            self.demands[usize::from(came_as)].redials += 1;
        }
        self.look_in_turn(freed, now);
        if let Some(agent) = offered_to {
            self.agents[agent as usize].held -= 1;
            self.settle(agent, now);
            self.looks(agent, now);
            self.resumes(agent, now);
        }
    }

    /// Keeps the slot for a customer who comes again; not after the end.
    pub(super) fn schedule_again(&mut self, slot: u32, after: u64, now: u64) -> bool {
        let at = now.saturating_add(after);
        if at >= self.setup.length_ms {
            return false;
        }
        let contact = &mut self.contacts[slot as usize];
        contact.times = contact.times.saturating_add(1);
        contact.state = State::Coming;
        contact.due = EntryId::NONE;
        contact.call = EntryId::NONE;
        contact.entry = self.agenda.schedule(Timestamp(at), kind::COMES, slot);
        true
    }

    /// An agent with free units looks for contacts.
    #[inline(never)]
    pub(super) fn looks(&mut self, agent: u32, now: u64) {
        let Agent { open, seat, group } = self.view(agent);
        let (true, Some(seat)) = (open, seat) else { return };
        if !PLAIN && !self.outbound.waiting.is_empty() {
            self.connect_waiting(now);
        }
        if !PLAIN && self.searches_in_full {
            while self.looks_once(agent, now) {}
            return;
        }
        while let Some(choice) = &self.distributor.find_contact(seat, Timestamp(now)).choice {
            if self.distributor.holds_back(choice, Timestamp(now)) {
                break;
            }
            self.matches(choice, now);
            if self.setup.groups[group].profile.units == 1 && !self.parks() {
                break;
            }
        }
    }

    fn view(&self, agent: u32) -> Agent {
        let agent = &self.agents[agent as usize];
        Agent { open: agent.open, seat: agent.seat, group: usize::from(agent.group) }
    }

    /// A decision: the offer goes out, and is accepted at once or after the group's reaction.
    #[inline]
    pub(super) fn matches(&mut self, choice: &Choice, now: u64) {
        let slot = self.owner[choice.ticket.0 as usize];
        let agent = (choice.seat_id.0 - 1) as u32;
        self.contacts[slot as usize].agent = agent;
        let group = usize::from(self.agents[agent as usize].group);
        if self.setup.groups[group].accept.is_some() {
            return self.makes_offer(choice, now);
        }
        self.distributor.assign(choice, Timestamp(now));
        self.is_assigned(slot, agent, now);
    }

    #[inline(always)]
    fn is_assigned(&mut self, slot: u32, agent: u32, now: u64) {
        self.contacts[slot as usize].agent = agent;
        self.agents[agent as usize].held += 1;
        self.serves(slot, now);
        self.may_give_way(agent, now);
    }

    #[inline(never)]
    pub(super) fn accepts(&mut self, slot: u32, now: u64) {
        let contact = &self.contacts[slot as usize];
        let (ticket, agent) = (TicketSlot(contact.ticket), contact.agent);
        let mut freed = self.withdraws(ticket, Some(agent), now);
        if let Some(seat) = self.agents[agent as usize].seat {
            self.distributor.accept(ticket, seat, Timestamp(now));
        }
        self.serves(slot, now);
        if freed.is_empty() {
            return self.may_give_way(agent, now);
        }
        freed.extend(self.parks().then_some(agent));
        self.look_in_turn(freed, now);
    }

    /// What is served may give way where an offer did not: the agent looks once more.
    #[inline(always)]
    pub(super) fn may_give_way(&mut self, agent: u32, now: u64) {
        if self.parks() {
            self.looks(agent, now);
            self.resumes(agent, now);
        }
    }

    #[inline(always)]
    pub(super) fn serves(&mut self, slot: u32, now: u64) {
        self.waits_no_more(slot, now);
        let contact = &mut self.contacts[slot as usize];
        let (id, d) = (contact.agent, usize::from(contact.demand));
        let agent = &mut self.agents[id as usize];
        let g = usize::from(agent.group);
        let group = &self.setup.groups[g];
        agent.held -= 1;
        agent.takes(&mut self.areas[g], now);
        let mut factor = group.factor(agent.factor, agent.served, d);
        agent.served += 1;
        if !PLAIN
            && contact.called_back
            && contact.fate.not_reached
            && let Some(callback) = &self.setup.demands[d].callback
        {
            contact.work = callback.attempt_ms;
            factor = 1.0;
        }
        contact.work *= factor;
        contact.state = State::Served;
        contact.had_agent = true;
        contact.due = EntryId::NONE;
        contact.call = EntryId::NONE;
        (contact.since, contact.began, contact.pace) = (now, now, 1.0);
        self.chain.word(now << 24 ^ contact.number);
        self.chain.word(u64::from(id));
        let number = contact.number;
        self.tell(Happened::Meets { at_ms: now, contact: number, agent: id });
        if self.setup.demands[d].slow_down.is_empty() && !self.parks() {
            let contact = &mut self.contacts[slot as usize];
            contact.entry = self.agenda.schedule(Timestamp(now + whole_ms(contact.work)), kind::END, slot);
        } else {
            self.agents[id as usize].beside.push(slot);
            self.share(id, now);
        }
    }

    /// Contacts in one seat slow each other down: what is left of each goes on at the pace of so many. Parked ones stand still.
    pub(super) fn share(&mut self, agent: u32, now: u64) {
        let beside = std::mem::take(&mut self.agents[agent as usize].beside);
        let seat = self.agents[agent as usize].seat.filter(|_| self.parks());
        let parked: Vec<ContactId> = seat.map_or_else(Vec::new, |seat| self.distributor.parked(seat).collect());
        let others = beside.len().saturating_sub(1 + parked.len());
        for &slot in &beside {
            let contact = &mut self.contacts[slot as usize];
            if contact.state == State::Pending {
                continue;
            }
            let curve = &self.setup.demands[usize::from(contact.demand)].slow_down;
            contact.work = (contact.work - (now - contact.since) as f64 * contact.pace).max(0.0);
            contact.since = now;
            if parked.contains(&ContactId(contact.number)) {
                (contact.pace, contact.entry) = (0.0, EntryId::NONE);
                continue;
            }
            contact.pace = 1.0 / curve.get(others.min(curve.len().saturating_sub(1))).unwrap_or(&1.0);
            let left = whole_ms(contact.work / contact.pace);
            contact.entry = self.agenda.schedule(Timestamp(now + left), kind::END, slot);
        }
        self.agents[agent as usize].beside = beside;
    }

    /// An agent has looked for contacts: what he had parked goes on if none came that goes first.
    #[inline]
    pub(super) fn resumes(&mut self, agent: u32, now: u64) {
        if let (true, Some(seat)) = (self.parks(), self.agents[agent as usize].seat) {
            self.distributor.resume(seat);
            self.share(agent, now);
        }
    }

    /// A segment ends: the contact leaves or is handed on, the seat wraps up.
    #[inline(always)]
    pub(super) fn ends(&mut self, slot: u32, now: u64) {
        if !PLAIN && self.contacts[slot as usize].has_turns && self.awaits_reply(slot, now) {
            return;
        }
        let Contact { number, agent, demand, fate, called_back, wrap_up, .. } = self.contacts[slot as usize];
        let called_back = !PLAIN && called_back;
        let demand = &self.setup.demands[usize::from(demand)];
        self.tell(Happened::Ends { at_ms: now, contact: number, agent });
        if let (true, Some(seat)) = (self.parks() || called_back, self.agents[agent as usize].seat) {
            self.distributor.wrap_up(seat, ContactId(number), Timestamp(now));
        }
        if !demand.slow_down.is_empty() || self.parks() {
            self.agents[agent as usize].beside.retain(|other| *other != slot);
            self.share(agent, now);
        }
        let unreached = called_back && fate.not_reached;
        let to = demand.transfer.filter(|_| fate.transfers && !unreached);
        match to {
            Some((_, to)) => self.is_handed_on(self.contacts[slot as usize], to, now),
            None if unreached => self.exits(slot, Exit::CallbackNotReached, now),
            None => {
                self.counts_exit(slot, Exit::Served, now);
                if fate.repeats {
                    self.repeats(self.contacts[slot as usize], now);
                }
            }
        }
        // The slot is the claim's from here on.
        self.contacts[slot as usize].state = State::After;
        let wrap_up = if unreached { 0 } else { whole_ms(wrap_up) };
        if wrap_up == 0 {
            return self.rests(slot, now);
        }
        self.contacts[slot as usize].entry = self.agenda.schedule(Timestamp(now + wrap_up), kind::WRAP_UP, slot);
    }

    /// The contact goes on in a slot of its own.
    #[inline(never)]
    fn is_handed_on(&mut self, contact: Contact, to: usize, now: u64) {
        if self.is_counted(contact.arrived) {
            self.demands[usize::from(contact.came_as)].transfers += 1;
        }
        let mut next = Contact { demand: to as u16, agent: u32::MAX, entry: EntryId::NONE, since: now, ..contact };
        next.fate.transfers = false;
        self.coming[to].again.draw_work(&mut next, &self.setup.demands[to], now);
        let slot = self.place(next);
        self.draw_turns(slot, now);
        self.asks(slot, Some(SeatId(u64::from(contact.agent) + 1)), now);
    }

    #[inline(never)]
    fn repeats(&mut self, contact: Contact, now: u64) {
        let Some(again) = &self.setup.demands[usize::from(contact.came_as)].repeat else { return };
        if contact.times >= again.times_max {
            return;
        }
        let after = whole_ms(again.after.sample(&mut self.redial));
        if now.saturating_add(after) >= self.setup.length_ms {
            return;
        }
        if self.is_counted(contact.arrived) {
            self.demands[usize::from(contact.came_as)].repeats += 1;
        }
        let slot = self.place(contact);
        self.schedule_again(slot, after, now);
    }

    fn place(&mut self, contact: Contact) -> u32 {
        match self.free.pop() {
            Some(slot) => {
                self.contacts[slot as usize] = contact;
                slot
            }
            None => {
                self.contacts.push(contact);
                (self.contacts.len() - 1) as u32
            }
        }
    }

    /// Wrap-up is over; unseen idle time may follow.
    #[inline(always)]
    pub(super) fn rests(&mut self, slot: u32, now: u64) {
        let contact = &self.contacts[slot as usize];
        let agent = &mut self.agents[contact.agent as usize];
        let g = usize::from(agent.group);
        agent.rests(&mut self.areas[g], now);
        if self.is_counted(contact.arrived) {
            self.demands[usize::from(contact.came_as)].handled_ms += now - contact.began;
        }
        if !PLAIN && let Some(hidden) = &self.setup.groups[g].hidden_idle {
            let lasts = whole_ms(hidden.sample(&mut self.hidden));
            if lasts > 0 {
                self.contacts[slot as usize].entry = self.agenda.schedule(Timestamp(now + lasts), kind::RELEASE, slot);
                return;
            }
        }
        self.releases(slot, now);
    }

    /// The claim is over: the seat's units are free.
    #[inline(always)]
    pub(super) fn releases(&mut self, slot: u32, now: u64) {
        let contact = &self.contacts[slot as usize];
        let demand = &self.setup.demands[usize::from(contact.demand)];
        let id = contact.agent;
        let units = demand.weight;
        let number = contact.number;
        self.tell(Happened::Releases { at_ms: now, contact: number, agent: id });
        self.forget(slot);
        if !PLAIN && demand.has_pauses {
            self.begins_pause(id, now);
        }
        self.frees_units(id, number, units, now);
    }

    /// An agent's claim on a contact is over. They look for the next one, or leave.
    #[inline(always)]
    pub(super) fn frees_units(&mut self, id: u32, number: u64, units: u16, now: u64) {
        self.outbound.has_agent_finished = true;
        let agent = &mut self.agents[id as usize];
        agent.held -= 1;
        if let Some(seat) = agent.seat {
            if PLAIN && agent.open && Direct(&mut self.distributor).is_possible() {
                let has_several_units = self.setup.groups[usize::from(agent.group)].profile.units != 1;
                if let Some(ticket) = Direct(&mut self.distributor).release(seat, units, Timestamp(now)) {
                    self.is_assigned(self.owner[ticket.0 as usize], id, now);
                    if has_several_units {
                        self.looks(id, now);
                    }
                }
                return;
            }
            self.distributor.release(seat, ContactId(number), units, Timestamp(now));
        }
        if !agent.open {
            self.settle(id, now);
            return self.resumes(id, now);
        }
        self.looks(id, now);
        self.resumes(id, now);
        self.may_step_away(id, now);
    }

    /// Brings an agent's seat in line with his presence; if it opened, he looks for contacts.
    pub(super) fn settle(&mut self, id: u32, now: u64) {
        let agent = &mut self.agents[id as usize];
        let (g, was_open, had_seat) = (usize::from(agent.group), agent.open, agent.seat.is_some());
        let opened = agent.settle(id, &self.setup.groups[g].profile, &mut self.distributor, &mut self.areas[g], now);
        let (is_open, has_seat) = (agent.open, agent.seat.is_some());
        if opened {
            self.tell(Happened::Opens { at_ms: now, agent: id });
        } else if was_open && !is_open {
            self.tell(Happened::Shuts { at_ms: now, agent: id });
        }
        if self.setup.has_turns && has_seat != had_seat {
            self.reviews_turns_of(id, now);
        }
        if opened {
            self.looks(id, now);
        }
    }

    /// So many of a group shall be there: the idle go before the busy.
    pub(super) fn staff(&mut self, g: usize, wanted: u32, now: u64) {
        let range = self.setup.roster.first[g]..self.setup.roster.first[g + 1];
        let there = range.clone().filter(|id| self.agents[*id as usize].there).count() as u32;
        if wanted >= there {
            let absent: Vec<u32> = range.filter(|id| !self.agents[*id as usize].there).collect();
            for id in absent.into_iter().take((wanted - there) as usize) {
                self.agents[id as usize].there = true;
                self.settle(id, now);
            }
            return;
        }
        // An agent for whom a call rings goes last.
        let is_held = |id: u32| self.diallers.iter().any(|dialler| dialler.pacer.held().contains(&SeatId(u64::from(id) + 1)));
        let mut go: Vec<(bool, u32)> =
            range.rev().filter(|id| self.agents[*id as usize].there).map(|id| (self.agents[id as usize].held > 0, id)).collect();
        go.sort_by_key(|(is_busy, id)| (is_held(*id), *is_busy));
        for (_, id) in go.into_iter().take((there - wanted) as usize) {
            self.agents[id as usize].there = false;
            self.settle(id, now);
            if self.distributor.has_routing() {
                self.others_look(now);
            }
        }
    }

    /// A wait is over, for the first time or again.
    #[inline(always)]
    fn waits_no_more(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        if std::mem::take(&mut contact.waits_in_area) {
            self.queues[usize::from(contact.came_as)].down(now);
        }
        contact.entry = EntryId::NONE;
        if !contact.had_agent {
            contact.left_queue = now;
            return;
        }
        let (came_as, arrived, waited) = (usize::from(contact.came_as), contact.arrived, now - contact.since);
        if self.is_counted(arrived) {
            let demand = &mut self.demands[came_as];
            demand.waits_again += 1;
            demand.wait_again_ms += waited;
        }
    }

    /// The contact leaves by this exit: it is counted, here and in the series.
    #[inline(never)]
    pub(super) fn exits(&mut self, slot: u32, exit: Exit, now: u64) {
        self.counts_exit(slot, exit, now);
    }

    /// Inlined for the commonest exit, where most of its branches fall away.
    #[inline(always)]
    fn counts_exit(&mut self, slot: u32, exit: Exit, now: u64) {
        self.frees_trunk(slot);
        let contact = &self.contacts[slot as usize];
        let d = usize::from(contact.came_as);
        let asked_ms = (contact.asked != u64::MAX).then_some(contact.asked);
        let left_queue_ms = if asked_ms.is_some() { contact.left_queue } else { now };
        // Left in a later wait, after an agent had it: the first agent's answer is its service.
        let left_again = contact.had_agent && matches!(exit, Exit::AbandonedWaiting);
        let exit = if left_again { Exit::CustomerLeft } else { exit };
        self.chain.word(now << 24 ^ contact.number << 1 ^ 1);
        if !self.is_counted(contact.arrived) {
            return;
        }
        self.demands[d].left_again += u64::from(left_again);
        self.tallies[d].record(&Passage { arrived_ms: contact.arrived, asked_ms, left_queue_ms, exit });
        let Some(asked_ms) = asked_ms else { return };
        let waited = left_queue_ms - asked_ms;
        self.waits[d].record(waited, exit.was_served());
        let demand = &self.setup.demands[d];
        self.demands[d].late += u64::from(waited > demand.deadline_ms);
        let place = (asked_ms / self.setup.grid_ms) as usize;
        let within = waited <= demand.within_ms;
        if let Some(interval) = self.series.get_mut(place) {
            interval.count(exit, waited, within);
        }
        if let Some(interval) = self.by_demand.get_mut(d).and_then(|series| series.get_mut(place)) {
            interval.count(exit, waited, within);
        }
    }

    #[inline(always)]
    pub(super) fn forget(&mut self, slot: u32) {
        let contact = &mut self.contacts[slot as usize];
        contact.state = State::Free;
        (contact.entry, contact.due, contact.call) = (EntryId::NONE, EntryId::NONE, EntryId::NONE);
        self.free.push(slot);
    }
}

/// What a look needs of an agent.
struct Agent {
    open: bool,
    seat: Option<tidegate_matcher::market::SeatSlot>,
    group: usize,
}
