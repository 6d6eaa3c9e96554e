//! Conversations of several turns.
//!
//! In an asynchronous queue the agent is free between two turns, and each later turn waits for them as the distributor says. In a live
//! queue they keep the claim until the last turn. Wrap-up, transfers and repeat contacts follow the last turn only.

use super::contact::{Contact, State};
use super::play::{Floor, Happened, kind};
use super::setup::Setup;
use crate::kernel::sample::Uniform as _;
use crate::kernel::{EntryId, Stream};
use crate::workload::whole_ms;
use std::collections::BTreeSet;
use tidegate_core::distributor::Kind;
use tidegate_matcher::market::{Choice, TicketSlot};
use tidegate_model::{ContactId, SeatId, Timestamp};

/// The first entity whose stream of fates draws turns. No demand has such a number.
const TURNS: usize = super::routing::PREFERENCES + 1;

#[derive(Clone, Copy, Debug)]
struct Turn {
    /// From the answer before it to the customer's message.
    reply_after_ms: u64,
    work: f64,
}

#[derive(Clone, Debug, Default)]
struct Conversation {
    /// The turns to come, the next one last.
    later: Vec<Turn>,
    /// What it wakes as; none in a live queue.
    kind: Option<Kind>,
    /// The agent of the turn before, and until when the present turn waits for them alone.
    assignee: u32,
    reserved_until: u64,
}

/// What is kept beside the contacts that have turns. It is empty in a scenario without any.
#[derive(Debug, Default)]
pub(super) struct Conversations {
    by_slot: Vec<Conversation>,
    /// Assignee and slot of each conversation that has woken and whose turn has not ended.
    woken: BTreeSet<(u32, u32)>,
    /// Two for each demand: for new customers, and for those who come again or are transferred.
    streams: Vec<Stream>,
}

impl Conversations {
    pub(super) fn new(setup: &Setup, stream: impl Fn(usize) -> Stream) -> Self {
        let count = if setup.has_turns { 2 * setup.demands.len() } else { 0 };
        Self { streams: (TURNS..TURNS + count).map(stream).collect(), ..Self::default() }
    }

    /// The contact has entered a queue; `kind` is none if that is a live one.
    pub(super) fn set_kind(&mut self, slot: u32, kind: Option<Kind>) {
        self.by_slot[slot as usize].kind = kind;
    }
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// Draws all later turns of a contact as it comes, so that every policy meets the same conversations.
    pub(super) fn draw_turns(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let d = usize::from(contact.demand);
        let demand = &self.setup.demands[d];
        contact.has_turns = demand.turns.is_some();
        let Some(turns) = &demand.turns else { return };
        let Conversations { by_slot, streams, .. } = &mut self.conversations;
        let stream = &mut streams[2 * d + usize::from(contact.times > 0 || contact.had_agent)];
        let count = turns.mean as usize - 1 + usize::from(stream.next_u01() < turns.mean.fract());
        let factor = demand.handle_profile.as_ref().map_or(1.0, |profile| profile.at(now));
        by_slot.resize_with(by_slot.len().max(slot as usize + 1), Conversation::default);
        let later = &mut by_slot[slot as usize].later;
        later.clear();
        for _ in 0..count {
            let reply_after_ms = whole_ms(turns.reply_after.sample(&mut *stream));
            later.push(Turn { reply_after_ms, work: factor * demand.handle.sample(&mut *stream) });
        }
    }

    /// The agent has answered. Returns whether the customer will write again, which nobody does after a callback or the scenario's end.
    pub(super) fn awaits_reply(&mut self, slot: u32, now: u64) -> bool {
        let Contact { number, agent: id, demand, called_back, arrived, came_as, began, .. } = self.contacts[slot as usize];
        let conversation = &mut self.conversations.by_slot[slot as usize];
        self.conversations.woken.remove(&(conversation.assignee, slot));
        let is_in_time = |turn: &Turn| now.saturating_add(turn.reply_after_ms) < self.setup.length_ms;
        let Some(turn) = conversation.later.pop().filter(|turn| !called_back && is_in_time(turn)) else { return false };
        let contact = &mut self.contacts[slot as usize];
        (contact.state, contact.work) = (State::Pending, turn.work);
        contact.entry = self.agenda.schedule(Timestamp(now + turn.reply_after_ms), kind::REPLY, slot);
        if conversation.kind.is_none() {
            return true;
        }
        conversation.assignee = id;
        self.tell(Happened::Snoozes { at_ms: now, contact: number, agent: id });
        self.frees_trunk(slot);
        if self.is_counted(arrived) {
            self.demands[usize::from(came_as)].handled_ms += now - began;
        }
        let agent = &mut self.agents[id as usize];
        agent.rests(&mut self.areas[usize::from(agent.group)], now);
        agent.beside.retain(|other| *other != slot);
        // Where contacts are parked, the agent's pace is settled after their search.
        if !self.parks() {
            self.share(id, now);
        }
        self.frees_units(id, number, self.setup.demands[usize::from(demand)].weight, now);
        true
    }

    /// The customer has written again.
    pub(super) fn replies(&mut self, slot: u32, now: u64) {
        let (contact, conversation) = (&mut self.contacts[slot as usize], &mut self.conversations.by_slot[slot as usize]);
        let (number, d) = (contact.number, usize::from(contact.demand));
        contact.since = now;
        let Some(kind) = conversation.kind else { return self.continues_claim(slot, now) };
        let is_email = self.setup.demands[d].turns.as_ref().is_some_and(|turns| turns.is_email);
        conversation.reserved_until = self.distributor.assignee_until(kind, is_email, Timestamp(now)).0;
        self.conversations.woken.insert((conversation.assignee, slot));
        contact.waits_in_area = true;
        self.queues[usize::from(contact.came_as)].up(now);
        self.tell(Happened::Wakes { at_ms: now, contact: number });
        self.searches_for_turn(slot, now);
    }

    /// A later turn in a live queue, where the agent has waited for it.
    fn continues_claim(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        let (id, d) = (contact.agent, usize::from(contact.demand));
        let agent = &self.agents[id as usize];
        contact.work *= self.setup.groups[usize::from(agent.group)].factor(agent.factor, agent.served, d);
        contact.state = State::Served;
        if agent.beside.contains(&slot) {
            self.share(id, now);
        } else {
            contact.entry = self.agenda.schedule(Timestamp(now + whole_ms(contact.work)), kind::END, slot);
        }
    }

    /// A turn has woken, or has waited in vain for its assignee to sign in.
    pub(super) fn searches_for_turn(&mut self, slot: u32, now: u64) {
        let Some(ticket) = self.queues_turn(slot, now) else { return };
        if let Some(choice) = self.distributor.find_assignee(ticket, Timestamp(now)) {
            self.returns_to_assignee(&choice, now);
        } else if !self.finds_seat(ticket, now) {
            self.calls_to_desks(usize::from(self.contacts[slot as usize].demand), now);
            self.arm(slot, now);
        }
    }

    /// Puts a woken turn in its queue, or sets it aside for an assignee who is signed out.
    fn queues_turn(&mut self, slot: u32, now: u64) -> Option<TicketSlot> {
        let (contact, conversation) = (&mut self.contacts[slot as usize], &self.conversations.by_slot[slot as usize]);
        let (number, since, at) = (ContactId(contact.number), Timestamp(contact.since), Timestamp(now));
        let (assignee, until) = (SeatId(u64::from(conversation.assignee) + 1), Timestamp(conversation.reserved_until));
        (contact.entry, contact.due) = (EntryId::NONE, EntryId::NONE);
        let Some(ticket) = self.distributor.enqueue_woken(conversation.kind?, number, since, assignee, until, at) else {
            contact.state = State::Aside;
            contact.entry = self.agenda.schedule_deadline(at, until, kind::ASIDE, slot);
            return None;
        };
        (contact.state, contact.ticket) = (State::Waiting, ticket.0);
        self.owner.resize(self.owner.len().max(ticket.0 as usize + 1), slot);
        self.owner[ticket.0 as usize] = slot;
        Some(ticket)
    }

    /// The assignee has the turn at once, without accepting it.
    pub(super) fn returns_to_assignee(&mut self, choice: &Choice, now: u64) {
        let (slot, agent) = (self.owner[choice.ticket.0 as usize], (choice.seat_id.0 - 1) as u32);
        self.distributor.return_to_assignee(choice, Timestamp(now));
        self.agents[agent as usize].held += 1;
        self.serves(slot, now);
        self.may_give_way(agent, now);
    }

    /// An agent has signed in or out: the turns that wait for them enter their queue, or leave it.
    pub(super) fn reviews_turns_of(&mut self, agent: u32, now: u64) {
        if self.agents[agent as usize].seat.is_none() {
            self.tell(Happened::SignsOut { at_ms: now, agent });
        }
        let slots: Vec<u32> = self.conversations.woken.range((agent, 0)..=(agent, u32::MAX)).map(|(_, slot)| *slot).collect();
        for slot in slots {
            let contact = &self.contacts[slot as usize];
            match contact.state {
                _ if self.conversations.by_slot[slot as usize].reserved_until <= now => continue,
                State::Waiting => self.distributor.leave(TicketSlot(contact.ticket)),
                State::Aside => {}
                _ => continue,
            }
            if self.queues_turn(slot, now).is_some() {
                self.arm(slot, now);
            }
        }
    }
}
