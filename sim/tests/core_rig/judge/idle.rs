//! Nobody waits beside a seat that is free and fit for him: whatever changed was looked at again (I9).
//!
//! Source: DESIGN §13. A naive floor: the roster as the log says it, presence and engagements from the book, who waits from the checker of
//! the order. Held where that checker is, and where no table is so small that offers are held back.

use super::Moment;
use super::answers::KEPT;
use super::book::Book;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tidegate_core::payload;
use tidegate_harness::audit::order::Order;
use tidegate_model::input::{Admin, Input, SeatAct};
use tidegate_model::output::{Outcome, Output, Presence};
use tidegate_model::{CommandId, QueueName, SeatId, Seq, SkillName, Timestamp};

#[derive(Debug, Default)]
pub struct Idle {
    /// Levels by skill.
    skills: BTreeMap<SeatId, BTreeMap<u64, u8>>,
    /// Seats whose desk is cut off.
    cut: BTreeSet<SeatId>,
    /// Of seats, and not answered yet.
    asked: BTreeMap<Seq, (SeatId, CommandId, Option<bool>)>,
    /// What a seat's last commands were: one that comes again is answered and does nothing.
    done: BTreeMap<SeatId, VecDeque<CommandId>>,
}

impl Idle {
    pub fn entry(&mut self, moment: &Moment<'_>) {
        match &moment.entry.input {
            Input::Admin(Admin::Agent { seat, profile }) => {
                let skills = payload::read_agent(profile).map(|profile| profile.skills).unwrap_or_default();
                let levels = skills.iter().map(|known| (SkillName::of(&known.skill).0, known.level.0));
                self.skills.insert(*seat, levels.collect());
            }
            Input::Seat(seat) => {
                let cut = match seat.act {
                    SeatAct::LinkDown => Some(true),
                    SeatAct::LinkUp => Some(false),
                    _ => None,
                };
                self.asked.insert(moment.entry.seq, (seat.seat, seat.command, cut));
            }
            _ => {}
        }
    }

    pub fn hear(&mut self, output: &Output) {
        let Output::Reply { seq, outcome } = output else { return };
        let Some((seat, command, cut)) = self.asked.remove(seq) else { return };
        let done = self.done.entry(seat).or_default();
        if !matches!(outcome, Outcome::Done { .. }) || done.contains(&command) {
            return;
        }
        done.push_back(command);
        if done.len() > KEPT {
            done.pop_front();
        }
        match cut {
            Some(true) => _ = self.cut.insert(seat),
            Some(false) => _ = self.cut.remove(&seat),
            None => {}
        }
    }

    /// An entry is decided, and nothing of it is left to do.
    pub fn holds(&self, at: Timestamp, order: &Order, book: &Book) -> Result<(), String> {
        for (seat, skills) in &self.skills {
            let is_free = book.presence(*seat) == Presence::Ready && book.engaged.values().all(|engaged| engaged.seat != *seat);
            if !is_free || self.cut.contains(seat) {
                continue;
            }
            let has = |skill: u64, level: u8| skill == 0 || skills.get(&skill).is_some_and(|known| *known >= level);
            let is_fit = |queue: QueueName, asked: &[(u64, u8); 4]| {
                (queue != QueueName::of("sales") || has(SkillName::of("sales").0, 1))
                    && asked.iter().all(|(skill, level)| has(*skill, *level))
            };
            if let Some(contact) = order.waits_for(*seat, at, is_fit) {
                return Err(format!("I9: {contact:?} waits, and {seat:?} is free and fit for it"));
            }
        }
        Ok(())
    }
}
