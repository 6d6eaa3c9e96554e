//! Where a machine is decided: its export from one log and its import into another.
//!
//! ```text
//! one log    Here ─ Export ─> Exported ───────────────────────────── Release ─> Away
//!                                 └─ snapshot ─┐
//! the next   Away ─────────────── Import, Import, … Arrive ─> Here
//! ```
//!
//! Only a machine that is [`Abode::Here`] decides. Any other one refuses every input and is not changed by it, not even in its time: so what
//! arrives is what was exported, whichever replica gave the bytes. Nothing of a move enters a digest, and a tenant that was moved in no time
//! decides what it would have decided at home. Offers are lengthened by the time on the way, as by a gap between leaders. That `Release` comes
//! behind `Arrive` is the caller's to see to. It refuses to know what a cell is.
//!
//! A deleted tenant is [`Abode::Away`] for good. Its empty machine stays in the log, so that nothing creates it again.

use super::Tenant;
use super::state::{Stage, Step};
use crate::guard::Guard;
use alloc::vec::Vec;
use core::mem::{replace, take};
use serde::{Deserialize, Serialize};
use tidegate_model::input::{Admin, Input, MoveAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{LimitKind, Moved, Outcome, Output, Refusal};
use tidegate_model::{CellId, ContactId, Seq, TenantId, Timestamp, since};

/// Moves of one tenant at most.
pub const MOVES_MAX: usize = 1_000;

const DONE: Outcome = Outcome::Done { contact: ContactId::NONE, n: 0 };
const REPEATED: Outcome = Outcome::Duplicate { n: 0 };
/// Of a machine that decides nothing.
const NO_ROOM: Limits = Limits {
    conversations: 1,
    tickets: 1,
    seats: 1,
    lanes: 1,
    classes: 1,
    engagements: 1,
    effects: 1,
    customers: 1,
    dedup_events: 1,
    pending_inputs: 1,
    fuel: 1,
};

/// What a log has of a tenant.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Abode {
    /// It is decided here.
    #[default]
    Here,
    /// It stands still as it was exported.
    Exported,
    /// Nothing but its moves and its ledger.
    Away,
}

/// One move.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Move {
    /// The cell that was left.
    pub from: CellId,
    /// The next one.
    pub to: CellId,
    /// Its export, in the log of the one.
    pub left: Seq,
    /// Its arrival, in the log of the other; none where that is not known.
    pub came: Option<Seq>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Residence {
    pub abode: Abode,
    pub moves: Vec<Move>,
    /// The parts so far of a snapshot that is imported.
    pub incoming: Vec<u8>,
}

impl Tenant {
    /// The machine that a tenant's first entry in a log creates, before it handles that entry: by its limits, or by a step of a move. None
    /// for any other entry, and for limits out of their range.
    pub fn created_by(id: TenantId, first: &Input<'_>, guard: Guard) -> Option<Self> {
        match first {
            Input::Admin(Admin::Limits(limits)) => limits.check().is_ok().then(|| Self::new(id, *limits, guard)),
            Input::Move(_) => {
                let mut new = Self::new(id, NO_ROOM, guard);
                new.residence.abode = Abode::Away;
                Some(new)
            }
            _ => None,
        }
    }

    /// Whether it is decided by this log.
    pub fn abode(&self) -> Abode {
        self.residence.abode
    }

    /// Its moves, as far as this log knows them; the first one first.
    pub fn moves(&self) -> &[Move] {
        &self.residence.moves
    }

    /// Whether the tenant was deleted.
    pub fn is_deleted(&self) -> bool {
        // A machine that has merely moved away starts again at version 1.
        self.abode() == Abode::Away && self.version >= since::DELETION
    }

    #[inline]
    pub(super) fn is_deletion(&self, input: &Input<'_>) -> bool {
        matches!(input, Input::Admin(Admin::Delete)) && self.version >= since::DELETION
    }

    /// Drops everything but the moves. It does not wait for fuel: inputs that do are refused.
    #[cold]
    pub(super) fn delete(&mut self, seq: Seq) {
        let digest = self.steps.iter().any(|step| matches!(step, Step::Fold { .. })).then_some(self.seq);
        let unanswered: Vec<Seq> = digest.into_iter().chain(self.waiting_inputs().map(|(seq, _)| seq)).collect();
        let version = self.version;
        self.drop_state();
        self.ledger = crate::ledger::Ledger::default();
        self.decide_by(version);
        self.outputs.extend(unanswered.into_iter().map(|seq| Output::Reply { seq, outcome: Outcome::Refused(Refusal::Elsewhere) }));
        self.outputs.extend([Output::Moved(Moved::Left), Output::Reply { seq, outcome: DONE }]);
    }

    /// A step of a move, or any input while the machine is not here.
    #[cold]
    pub(super) fn handle_moving(&mut self, now: Timestamp, seq: Seq, input: &Input<'_>) {
        let outcome = match *input {
            Input::Tick => return,
            Input::Admin(Admin::Delete) | Input::Move(MoveAct::Release { .. }) if self.is_deleted() => REPEATED,
            Input::Move(MoveAct::Import { number, .. } | MoveAct::Arrive { number })
                if self.is_deleted() && number as usize > self.moves().len() =>
            {
                Outcome::Refused(Refusal::Malformed)
            }
            Input::Move(MoveAct::Export { number, from, to }) => {
                self.export(now, number as usize, Move { from, to, left: seq, came: None })
            }
            Input::Move(MoveAct::Import { number, offset, part }) => self.import(number as usize, offset, part),
            Input::Move(MoveAct::Arrive { number }) => self.arrive(now, seq, number as usize),
            Input::Move(MoveAct::Release { number })
                if self.abode() == Abode::Exported && number as usize == self.moves().len() =>
            {
                self.drop_state();
                DONE
            }
            Input::Move(MoveAct::Release { .. }) => REPEATED,
            _ => Outcome::Refused(Refusal::Elsewhere),
        };
        self.outputs.push_back(Output::Reply { seq, outcome });
    }

    fn export(&mut self, now: Timestamp, number: usize, new: Move) -> Outcome {
        let known = self.moves();
        let is_next = number == known.len() + 1 && known.last().is_none_or(|last| last.to == new.from) && new.from != new.to;
        match number.checked_sub(1).and_then(|before| known.get(before)) {
            Some(made) if made.to == new.to => return REPEATED,
            Some(_) => return Outcome::Conflict,
            None if self.abode() != Abode::Here => return Outcome::Refused(Refusal::Elsewhere),
            None if !is_next || number > MOVES_MAX || self.version < since::MOVES => return Outcome::Refused(Refusal::Malformed),
            None => {}
        }
        if !self.steps.is_empty() || !self.backlog.is_empty() {
            // Those inputs are answered by this log, and their bodies stand in it.
            return Outcome::Refused(Refusal::Limit(LimitKind::PendingInputs));
        }
        self.now = self.now.max(now);
        self.residence.abode = Abode::Exported;
        self.residence.moves.push(new);
        self.outputs.push_back(Output::Moved(Moved::Left));
        DONE
    }

    fn import(&mut self, number: usize, offset: u64, part: &[u8]) -> Outcome {
        if let Some(outcome) = self.unless_awaited(number) {
            return outcome;
        }
        if offset == 0 {
            // It comes back, so it has arrived where it went.
            self.drop_state();
        } else if offset != self.residence.incoming.len() as u64 {
            return Outcome::Refused(Refusal::Malformed);
        }
        self.residence.incoming.extend_from_slice(part);
        DONE
    }

    /// O(state).
    fn arrive(&mut self, now: Timestamp, seq: Seq, number: usize) -> Outcome {
        if let Some(outcome) = self.unless_awaited(number) {
            return outcome;
        }
        let (id, came) = (self.id, Self::restore(&take(&mut self.residence.incoming), self.guard).ok());
        let is_meant = |came: &Self| came.id == id && came.abode() == Abode::Exported && came.moves().len() == number;
        let Some(came) = came.filter(is_meant) else { return Outcome::Refused(Refusal::Malformed) };
        self.outputs = replace(self, came).outputs;
        self.residence.abode = Abode::Here;
        self.residence.moves[number - 1].came = Some(seq);
        let on_the_way = now.since(self.now);
        self.now = self.now.max(now);
        self.lengthen(on_the_way);
        let engagements = self.engagements.iter().map(|(_, open)| Moved::Engagement {
            offer: open.id,
            is_claim: open.stage != Stage::Offered,
            contact: open.contact,
            conversation: open.conversation_id,
        });
        let effects =
            self.effects.iter().map(|(_, row)| Moved::Effect { id: row.id, valid_until: row.valid_until, effect: row.effect });
        self.outputs.extend([Moved::Came].into_iter().chain(engagements).chain(effects).map(Output::Moved));
        DONE
    }

    /// The answer to a step of a move that cannot end here.
    fn unless_awaited(&self, number: usize) -> Option<Outcome> {
        if number <= self.moves().len() {
            return Some(REPEATED);
        }
        (self.abode() == Abode::Here).then_some(Outcome::Refused(Refusal::Malformed))
    }

    fn drop_state(&mut self) {
        let old = replace(self, Self::new(self.id, NO_ROOM, self.guard));
        (self.ledger, self.outputs) = (old.inbound_ledger(), old.outputs);
        self.residence = Residence { abode: Abode::Away, moves: old.residence.moves, incoming: Vec::new() };
    }
}
