//! AI pools: capacity that takes contacts first, ends some by itself and hands over the rest.
//!
//! A contact that finds no free place, or a pool that is away, goes to people at once. What is handed over takes people longer
//! (`residual_handle`); a share of what was contained comes again, straight to people. A failing pool hands over all it has, in
//! the order of coming.
//!
//! Where questions or tokens a minute are limited, each question waits for its turn by the code of a live AI agent's seat
//! ([`Allowances`]): in the order of asking, and after ten seconds a person goes on.

use super::contact::State;
use super::play::{Floor, kind};
use crate::kernel::EntryId;
use crate::workload::whole_ms;
use std::collections::VecDeque;
use tidegate_model::Timestamp;
use tidegate_model::allowance::{Allowances, TURN_WITHIN};
use tidegate_model::record::Exit;

#[derive(Clone, Debug, Default)]
pub(super) struct Pool {
    pub used: u32,
    /// Outages going on.
    pub away: u32,
    allowed: Option<Allowances>,
    /// Questions that wait for their turn, each since when.
    line: VecDeque<(u32, u64)>,
    /// The entry of the agenda at which the first of them may be asked, or has waited too long.
    pub turn: EntryId,
}

impl Pool {
    pub(super) fn new(allowed: Option<Allowances>) -> Self {
        Self { allowed, ..Self::default() }
    }
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// Gives a contact to its pool, if that takes it.
    pub(super) fn bot_takes(&mut self, slot: u32, now: u64) -> bool {
        let contact = &self.contacts[slot as usize];
        let Some((p, _)) = self.setup.demands[usize::from(contact.demand)].pool else { return false };
        let (pool, setup) = (&mut self.pools[p], &self.setup.pools[p]);
        if contact.straight || pool.away > 0 || pool.used >= setup.slots {
            return false;
        }
        pool.used += 1;
        let spread = if contact.fate.contained { &setup.latency } else { &setup.hand_over_after };
        let lasts = whole_ms(spread.sample(&mut self.latency));
        let contact = &mut self.contacts[slot as usize];
        contact.state = State::Bot;
        contact.straight = true;
        if setup.allowed.is_some() {
            contact.questions = setup.questions;
            contact.question_ms = lasts / u64::from(setup.questions);
            self.asks_its_mind(p, slot, now);
            return true;
        }
        contact.entry = self.agenda.schedule(Timestamp(now.saturating_add(lasts)), kind::BOT, slot);
        true
    }

    /// A question of this contact stands in line, and is asked at once if nobody is before it.
    fn asks_its_mind(&mut self, p: usize, slot: u32, now: u64) {
        self.pools[p].line.push_back((slot, now));
        if self.pools[p].line.len() == 1 {
            self.takes_turns(p, now);
        }
    }

    /// Asks as many questions as may be asked now, the oldest first; whoever has waited too long is handed over.
    fn takes_turns(&mut self, p: usize, now: u64) {
        let setup = &self.setup.pools[p];
        while let Some((slot, since)) = self.pools[p].line.front().copied() {
            let pool = &mut self.pools[p];
            let contact = &mut self.contacts[slot as usize];
            let given_up = Timestamp(since) + TURN_WITHIN;
            let may = pool.allowed.as_mut().map_or(Ok(()), |allowed| allowed.ask(Timestamp(now)));
            if let Err(until) = may
                && Timestamp(now) < given_up
            {
                contact.stood_in_line = true;
                pool.turn = self.agenda.schedule(until.min(given_up), kind::TURN, p as u32);
                return;
            }
            pool.line.pop_front();
            if may.is_ok() {
                pool.allowed.iter_mut().for_each(|allowed| allowed.answered(setup.tokens));
                contact.questions -= 1;
                contact.entry = self.agenda.schedule(Timestamp(now.saturating_add(contact.question_ms)), kind::BOT, slot);
            } else {
                pool.used -= 1;
                let (came_as, arrived) = (usize::from(contact.came_as), contact.arrived);
                self.demands[came_as].over_budget += u64::from(self.is_counted(arrived));
                self.has_asked(slot);
                self.is_handed_over(slot, now);
            }
        }
    }

    /// The first question in line may be asked, or has waited too long; whether that entry counts.
    pub(super) fn turn_comes(&mut self, p: usize, entry: EntryId, now: u64) -> bool {
        if self.pools[p].turn != entry {
            return false;
        }
        self.pools[p].turn = EntryId::NONE;
        self.events += 1;
        self.takes_turns(p, now);
        true
    }

    /// The pool asks no more for this contact: whether it had to wait for a turn is counted.
    fn has_asked(&mut self, slot: u32) {
        let contact = &mut self.contacts[slot as usize];
        let stood = std::mem::take(&mut contact.stood_in_line);
        let (came_as, arrived) = (usize::from(contact.came_as), contact.arrived);
        self.demands[came_as].stood_in_line += u64::from(stood && self.is_counted(arrived));
    }

    pub(super) fn bot_ends(&mut self, slot: u32, now: u64) {
        let contact = self.contacts[slot as usize];
        let Some((p, _)) = self.setup.demands[usize::from(contact.demand)].pool else { return };
        if contact.questions > 0 {
            return self.asks_its_mind(p, slot, now);
        }
        self.pools[p].used -= 1;
        self.has_asked(slot);
        if !contact.fate.contained {
            let counts = contact.fate.abstains && self.is_counted(contact.arrived);
            self.demands[usize::from(contact.came_as)].abstained += u64::from(counts);
            return self.is_handed_over(slot, now);
        }
        if self.is_counted(contact.arrived) {
            self.demands[usize::from(contact.came_as)].contained += 1;
        }
        self.exits(slot, Exit::Served, now);
        let after = whole_ms(self.setup.pools[p].repeats_after.sample(&mut self.redial));
        if contact.fate.repeats_after_ai && self.schedule_again(slot, after, now) {
            if self.is_counted(contact.arrived) {
                self.demands[usize::from(contact.came_as)].repeats += 1;
            }
            return;
        }
        self.forget(slot);
    }

    fn is_handed_over(&mut self, slot: u32, now: u64) {
        let contact = &mut self.contacts[slot as usize];
        if let Some((p, _)) = self.setup.demands[usize::from(contact.demand)].pool {
            contact.work *= self.setup.pools[p].residual_handle;
        }
        self.asks(slot, None, now);
    }

    /// An outage begins.
    pub(super) fn pool_fails(&mut self, p: usize, now: u64) {
        self.pools[p].away += 1;
        self.pools[p].line.clear();
        self.pools[p].turn = EntryId::NONE;
        let setup = self.setup;
        let here = |demand: u16| setup.demands[usize::from(demand)].pool.is_some_and(|(pool, _)| pool == p);
        let with_bot = self.contacts.iter().enumerate().filter(|(_, c)| c.state == State::Bot && here(c.demand));
        let mut with_bot: Vec<(u64, u32)> = with_bot.map(|(slot, c)| (c.number, slot as u32)).collect();
        with_bot.sort_unstable();
        for (_, slot) in with_bot {
            self.pools[p].used -= 1;
            self.contacts[slot as usize].entry = EntryId::NONE;
            self.has_asked(slot);
            self.is_handed_over(slot, now);
        }
    }
}
