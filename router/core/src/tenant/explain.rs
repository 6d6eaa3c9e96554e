//! What stands behind a decision, read off the state on which it was made.
//!
//! The market gives candidates, terms and bars (`tidegate_matcher::market`); here they get the names that people know, and what a
//! shut seat was doing. Reads only. The deciding path knows one line of it ([`tell`]), and that is compiled out where nobody
//! looks on.

use super::matching::Change as Matched;
use super::state::{Conversation, NOWHERE, Owner, Seat, Step};
use super::{Delta, Tenant};
use crate::explain::{Changed, ContactSaid, Explanation, Found, Onlooker, Overtaken, SeatSaid, Why};
use crate::policy::capacity;
use crate::policy::plan::{QueuePlan, leaving_mark};
use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use tidegate_matcher::market::{Bar, Candidate, Change, Choice, Field, SeatSlot, TicketSlot};
use tidegate_model::input::Input;
use tidegate_model::name::symbol;
use tidegate_model::output::Presence;
use tidegate_model::record::Face;
use tidegate_model::{ContactId, ConversationId, Level, SeatId, Seq, SkillName, Timestamp};

/// Says what a step has found, before it is carried out.
pub(super) fn tell<O: Onlooker>(tenant: &Tenant, step: Step, delta: &Delta, onlooker: &mut O) {
    match (delta, step) {
        (Delta::Matched(Matched::Offer { face, choice, .. }), _) => onlooker.sees(tenant, Found::Pair { face: *face, choice }),
        (Delta::Matched(Matched::Nothing | Matched::Unserved { .. }), Step::FindSeat { conversation, contact }) => {
            let waits = |c: &&Conversation| c.contact == contact && c.owner == Owner::Lane;
            if let Some(c) = tenant.conversations.get(conversation).filter(waits) {
                onlooker.sees(tenant, Found::Nobody { contact, conversation: c.id });
            }
        }
        _ => {}
    }
}

/// Says what a person has chosen, before it is carried out.
pub(super) fn tell_picked<O: Onlooker>(tenant: &Tenant, change: &super::seat::Change, onlooker: &mut O) {
    if let Some((face, choice)) = change.chosen() {
        onlooker.sees(tenant, Found::Pair { face, choice });
    }
}

impl Tenant {
    /// As [`Self::handle`], before somebody who looks on: the same state and the same outputs.
    pub fn handle_before<O: Onlooker>(&mut self, now: Timestamp, seq: Seq, input: Input<'_>, onlooker: &mut O) {
        if self.abode() != super::Abode::Here || matches!(input, Input::Move(_)) {
            return self.handle_moving(now, seq, &input);
        }
        if self.is_deletion(&input) {
            return self.delete(seq);
        }
        self.now = self.now.max(now);
        self.run(Some((self.now, seq, &input)), onlooker);
    }

    /// What was found, explained, with the contact's conversation; at most `rows` of each list. For an [`Onlooker`], at the
    /// moment at which it sees `found`. O(seats × skills + contacts waiting).
    pub fn explain(&self, found: Found<'_>, rows: usize) -> Option<(ConversationId, Explanation)> {
        let (face, choice, c) = match found {
            Found::Pair { face, choice } => {
                (face, Some(choice), self.conversations.get(*self.ticket_owner.get(choice.ticket.0 as usize)?)?)
            }
            Found::Nobody { conversation, .. } => {
                (Face::SelectAgent, None, self.conversations.get(self.conversation_slot(conversation)?)?)
            }
        };
        let plan = self.plan.as_ref()?;
        let queue = plan.policy.queues.get(usize::from(c.queue))?;
        let (ticket, at) = (TicketSlot(c.ticket), self.at);
        let winner = choice.map(|choice| match face {
            Face::SelectContact => self.market.by_ticket(ticket, choice.seat, at),
            _ => self.market.by_seat(ticket, choice.seat, at),
        });
        let by_seat: BTreeMap<u32, &Seat> =
            self.seats.iter().filter(|(_, seat)| seat.market != NOWHERE).map(|(_, seat)| (seat.market, seat)).collect();
        // A transfer to a colleague and joining simultaneous offers compare nobody else.
        let is_transfer = choice
            .is_some_and(|choice| self.liveness.transfers.get(&ticket.0) == Some(&choice.seat_id) && choice.runner_up.is_none());
        let alone = |choice: &Choice| Field { first: alloc::vec![self.market.by_seat(ticket, choice.seat, at)], count: 1 };
        let able = choice.filter(|_| is_transfer).map_or_else(|| self.market.seats_for(ticket, at, rows), alone);
        let candidate = |c: &Candidate| {
            self.seat_said(by_seat.get(&c.seat.0)?, ticket, Some(c), winner.as_ref().filter(|_| face == Face::SelectAgent))
        };
        let (refused, reasons) = self.refused(ticket, rows, winner.as_ref().filter(|_| face == Face::SelectAgent));
        let others = match choice.filter(|_| face == Face::SelectContact) {
            Some(choice) if is_transfer || c.owner == Owner::Offer => alone(choice),
            Some(choice) => self.market.tickets_for(choice.seat, at, rows),
            None => Default::default(),
        };
        let other = |other: &Candidate| {
            let changes = winner.as_ref().map_or_else(Vec::new, |winner| self.market.ticket_changes(winner, other.ticket, at));
            let contact = self.market.ticket_contact(other.ticket)?;
            Some(ContactSaid { contact, terms: other.terms, changes: self.named(changes) })
        };
        let class = plan.policy.classes.get(usize::from(c.class)).map_or_else(String::new, |class| class.name.clone());
        let explanation = Explanation {
            at,
            face,
            contact: c.contact,
            waited: at.since(c.requested_at),
            queue: queue.name.clone(),
            class,
            step: c.step,
            step_name: queue.steps.get(usize::from(c.step)).map_or_else(String::new, |step| step.name.clone()),
            overdue: c.overdue,
            policy: plan.policy.name.clone(),
            policy_hash: plan.short_hash(),
            version: self.version,
            seats: able.first.iter().filter_map(candidate).collect(),
            able: able.count,
            refused,
            reasons,
            contacts: others.first.iter().filter_map(other).collect(),
            waiting: others.count,
            chosen: choice.map(|choice| choice.seat_id),
            record: None,
            answer: None,
        };
        Some((c.id, explanation))
    }

    /// Whether the choice passed over a contact that waits and that its seat could have taken.
    pub(crate) fn overtaken(&self, conversation: ConversationId, contact: ContactId, choice: &Choice) -> Option<Overtaken> {
        let c = self.conversations.get(self.conversation_slot(conversation)?)?;
        let ticket = TicketSlot(c.ticket);
        if c.contact != contact || c.owner != Owner::Lane || !self.market.bars(ticket, choice.seat).is_empty() {
            return None;
        }
        Some(Overtaken {
            at: self.at,
            seat: choice.seat_id,
            name: self.agent_name(choice.seat_id).unwrap_or_default().to_string(),
            by: choice.contact,
            theirs: choice.terms,
            ours: self.market.by_ticket(ticket, choice.seat, self.at).terms,
        })
    }

    /// Seats that could not take the ticket: those that lacked least by name, all by their first reason.
    fn refused(&self, ticket: TicketSlot, rows: usize, winner: Option<&Candidate>) -> (Vec<SeatSaid>, BTreeMap<&'static str, u32>) {
        let (mut reasons, mut all) = (BTreeMap::new(), Vec::new());
        for (slot, seat) in self.seats.iter() {
            let why = self.why(seat, ticket);
            let Some(first) = why.first() else { continue };
            *reasons.entry(first.slug()).or_default() += 1;
            all.push((*first == Why::SignedOut, why.len(), seat.id, slot));
        }
        all.sort_unstable();
        let said = |(_, _, _, slot): &(bool, usize, SeatId, u32)| self.seat_said(self.seats.get(*slot)?, ticket, None, winner);
        (all.iter().take(rows).filter_map(said).collect(), reasons)
    }

    fn seat_said(&self, seat: &Seat, ticket: TicketSlot, able: Option<&Candidate>, winner: Option<&Candidate>) -> Option<SeatSaid> {
        let changes = match winner.filter(|_| seat.market != NOWHERE) {
            Some(winner) if winner.seat != SeatSlot(seat.market) => {
                self.market.seat_changes(winner, SeatSlot(seat.market), self.at)
            }
            _ => Vec::new(),
        };
        let why = if able.is_some() { Vec::new() } else { self.why(seat, ticket) };
        Some(SeatSaid {
            seat: seat.id,
            name: seat.name.clone(),
            terms: able.map(|c| c.terms),
            idle: able.map(|c| self.at.since(self.market.seat_idle_since(c.seat))),
            why,
            changes: self.named(changes),
        })
    }

    fn why(&self, seat: &Seat, ticket: TicketSlot) -> Vec<Why> {
        if seat.market == NOWHERE {
            return alloc::vec![Why::SignedOut];
        }
        let why = |bar: Bar| match bar {
            Bar::RuledOut { skill, .. } if self.is_leaving_mark(skill) => Why::Leaving,
            Bar::RuledOut { skill, from } => {
                self.full_for(seat, skill, from).unwrap_or_else(|| Why::RuledOut { skill: self.skill_name(skill) })
            }
            Bar::Shut => match seat.presence {
                Presence::SignedOut => Why::SignedOut,
                Presence::Paused { reason } => Why::Paused { reason },
                Presence::NotResponding => Why::NotResponding,
                Presence::Ready => Why::NotConnected,
            },
            Bar::Level { skill, has, needs } => Why::Level { skill: self.skill_name(skill), has, needs },
            Bar::KeptBack => Why::KeptBack,
            Bar::Full { .. } if self.holds_for_another(seat, ticket) => Why::KeptBack,
            Bar::Full { free, needs } => Why::Full { free, needs },
            Bar::Excluded => Why::Excluded,
            Bar::Reserved(seat) => Why::Reserved { seat },
            Bar::NotPreferred => Why::NotPreferred,
            Bar::Held => Why::AlreadyOffered,
            _ => Why::Unfit,
        };
        self.market.bars(ticket, SeatSlot(seat.market)).into_iter().map(why).collect()
    }

    fn holds_for_another(&self, seat: &Seat, ticket: TicketSlot) -> bool {
        let (holds, seat) = (&self.liveness.holds, SeatSlot(seat.market));
        holds.is_holding(seat) && !holds.holders(ticket).contains(&seat)
    }

    fn named(&self, changes: Vec<Change>) -> Vec<Changed> {
        let skill = |change: &Change| match change {
            Change::Level(skill, _) => self.skill_name(*skill),
            _ => String::new(),
        };
        changes.into_iter().map(|change| Changed { skill: skill(&change), change }).collect()
    }

    /// What the mark of a seat without room means that a lane refuses.
    fn full_for(&self, seat: &Seat, mark: SkillName, from: Level) -> Option<Why> {
        let plan = self.plan.as_ref()?;
        let capacity = plan.capacity.as_ref()?;
        let asked = |queue: &QueuePlan| Some((queue.marked_as?, capacity::asked(queue.marked_as?, mark, from)?));
        let (queue, needs) = plan.queues.iter().find_map(asked)?;
        Some(Why::Full { free: capacity.free(seat.units, &self.held(seat), queue), needs })
    }

    fn is_leaving_mark(&self, skill: SkillName) -> bool {
        self.plan.iter().flat_map(|plan| &plan.queues).any(|queue| leaving_mark(queue.name).skill == skill)
    }

    fn skill_name(&self, skill: SkillName) -> String {
        let known = self.plan.iter().flat_map(|plan| &plan.policy.skills).find(|name| symbol(name) == skill.0);
        let known = known.map(String::as_str).or_else(|| self.kept_name(skill.0));
        known.map_or_else(|| alloc::format!("#{:016x}", skill.0), String::from)
    }
}
