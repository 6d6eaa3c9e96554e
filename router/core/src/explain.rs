//! Why a contact went where it went, told from the log: each decision about it, and each search that found nobody.
//!
//! An [`Explainer`] looks on while a tenant handles its log again ([`Tenant::handle_before`]). At every decision about its contact
//! it asks the state on which that was decided for everybody who could have been chosen, by the score's own terms
//! (`tenant/explain.rs`). It remembers who declined or missed, and who was served before the contact by a seat that could have
//! taken it. It refuses to know where entries come from and how a story is told.

use crate::tenant::Tenant;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_matcher::market::{Change, Choice};
use tidegate_model::output::{Item, Output, Rescind, SeatNotice};
use tidegate_model::record::{ContactRecord, DecisionRecord, Face, Terms};
use tidegate_model::{ContactId, ConversationId, Level, Millis, ReasonName, SeatId, Timestamp};

/// Looks of a contact that a story keeps; further ones are counted.
pub const LOOKS_MAX: usize = 256;

/// Looks on while a tenant decides.
pub trait Onlooker {
    /// Whether it looks at all: without, nothing of it is compiled into the deciding path.
    const LOOKS: bool = true;

    /// Something was decided and is not yet carried out: the tenant is as it was decided on.
    fn sees(&mut self, tenant: &Tenant, found: Found<'_>);
}

/// Nobody looks.
impl Onlooker for () {
    const LOOKS: bool = false;

    fn sees(&mut self, _: &Tenant, _: Found<'_>) {}
}

/// What a search gave.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Found<'a> {
    /// A pair: an offer follows.
    Pair {
        /// Who looked for whom.
        face: Face,
        /// The choice.
        choice: &'a Choice,
    },
    /// A waiting contact found no seat.
    Nobody {
        /// The contact.
        contact: ContactId,
        /// Its conversation.
        conversation: ConversationId,
    },
}

/// Why a seat could not take a contact.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Why {
    /// Not signed in.
    SignedOut,
    /// Paused.
    Paused {
        /// The reason that the agent gave.
        reason: ReasonName,
    },
    /// It missed an offer and has not come back.
    NotResponding,
    /// Its desk is not connected.
    NotConnected,
    /// A skill at too low a level, or (0) not at all.
    Level {
        /// The skill.
        skill: String,
        /// What it has.
        has: Level,
        /// What is asked for.
        needs: Level,
    },
    /// Its skills are not what is asked for.
    Unfit,
    /// It has a skill that rules it out.
    RuledOut {
        /// The skill.
        skill: String,
    },
    /// It leaves before such a contact usually ends.
    Leaving,
    /// The last idle seats of its kind are kept for others.
    KeptBack,
    /// Too few free units.
    Full {
        /// Free.
        free: u16,
        /// Taken by the contact.
        needs: u16,
    },
    /// It declined this contact.
    Declined,
    /// It missed an offer of this contact.
    Missed,
    /// It handed this contact on.
    HandedOn,
    /// It declined, missed or handed on the contact, before the log that is read begins.
    Excluded,
    /// The contact waited for its preferred seat alone.
    Reserved {
        /// That seat.
        seat: SeatId,
    },
    /// The contact waited for preferred agents with a higher score.
    NotPreferred,
    /// The agent already had an offer of this contact.
    AlreadyOffered,
}

impl Why {
    /// A short name for programs.
    pub const fn slug(&self) -> &'static str {
        match self {
            Self::SignedOut => "signed_out",
            Self::Paused { .. } => "paused",
            Self::NotResponding => "not_responding",
            Self::NotConnected => "not_connected",
            Self::Level { has: Level(0), .. } => "no_skill",
            Self::Level { .. } => "level_too_low",
            Self::Unfit => "unfit",
            Self::RuledOut { .. } => "ruled_out",
            Self::Leaving => "leaving",
            Self::KeptBack => "kept_back",
            Self::Full { .. } => "full",
            Self::Declined => "declined",
            Self::Missed => "missed",
            Self::HandedOn => "handed_on",
            Self::Excluded => "excluded",
            Self::Reserved { .. } => "reserved",
            Self::NotPreferred => "not_preferred",
            Self::AlreadyOffered => "already_offered",
        }
    }
}

/// A seat at a decision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SeatSaid {
    /// The seat.
    pub seat: SeatId,
    /// Its agent's name.
    pub name: String,
    /// Terms of its score; none where it could not take the contact.
    pub terms: Option<Terms>,
    /// How long it had been idle: among equal scores the longest wins. None where it could not take the contact.
    pub idle: Option<Millis>,
    /// Why it could not; empty where it could.
    pub why: Vec<Why>,
    /// Each alone would have given it the contact.
    pub changes: Vec<Changed>,
}

/// Another contact that the seat could have taken.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ContactSaid {
    /// The contact.
    pub contact: ContactId,
    /// Terms of its score.
    pub terms: Terms,
    /// Each alone would have given it the seat.
    pub changes: Vec<Changed>,
}

/// A change, with the skill's name where it is of one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changed {
    /// The change.
    pub change: Change,
    /// The skill's name; empty for other changes.
    pub skill: String,
}

/// What became of an offer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Accepted.
    Accepted,
    /// Withdrawn, and why.
    Withdrawn(Rescind),
}

/// One decision, or a search that found nobody.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    /// Log time.
    pub at: Timestamp,
    /// Who looked: the contact for a seat, or a seat for a contact.
    pub face: Face,
    /// The contact.
    pub contact: ContactId,
    /// How long it had waited.
    pub waited: Millis,
    /// The queue's name.
    pub queue: String,
    /// The class's name.
    pub class: String,
    /// The relaxation step's place, from 0.
    pub step: u8,
    /// The step's name.
    pub step_name: String,
    /// Whether it stood in the overdue tier.
    pub overdue: bool,
    /// The policy's name.
    pub policy: String,
    /// First eight bytes of the policy's hash.
    pub policy_hash: u64,
    /// Version of the deciding code.
    pub version: u32,
    /// Seats that could take the contact, best first. Where the contact looked, the first one was chosen and the second is the
    /// runner-up.
    pub seats: Vec<SeatSaid>,
    /// How many there were in all.
    pub able: u32,
    /// Seats that could not, those first that lacked least.
    pub refused: Vec<SeatSaid>,
    /// How many could not, by the first reason of each.
    pub reasons: BTreeMap<&'static str, u32>,
    /// Where a seat looked: the contacts that it could take, best first; the first one was chosen.
    pub contacts: Vec<ContactSaid>,
    /// How many there were in all.
    pub waiting: u32,
    /// The seat that it was offered to; none when nobody was found.
    pub chosen: Option<SeatId>,
    /// The decision as it was recorded.
    pub record: Option<DecisionRecord>,
    /// What became of the offer, and when.
    pub answer: Option<(Timestamp, Answer)>,
}

impl Explanation {
    /// Whether what was found again is what the record says: winner, terms and runner-up.
    pub fn agrees(&self, record: &DecisionRecord) -> bool {
        let same = (record.contact, record.face, record.step, record.at) == (self.contact, self.face, self.step, self.at);
        let (winner, second) = match self.face {
            // A person chose: nobody else was compared.
            Face::Picked | Face::Assigned => return same && self.chosen == Some(record.seat),
            Face::SelectAgent => {
                let said = |s: &SeatSaid| s.terms.map(|terms| (s.seat.0, terms));
                (self.seats.first().and_then(said), self.seats.get(1).and_then(said))
            }
            Face::SelectContact => {
                let said = |c: &ContactSaid| (c.contact.0, c.terms);
                (self.contacts.first().map(said), self.contacts.get(1).map(said))
            }
        };
        let chosen = if self.face == Face::SelectAgent { record.seat.0 } else { record.contact.0 };
        winner == Some((chosen, record.terms))
            && record.runner_up.map(|other| (other.id, other.score)) == second.map(|(id, terms)| (id, terms.score()))
            && same
    }
}

/// Another contact went first, to a seat that could have taken this one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Overtaken {
    /// Log time.
    pub at: Timestamp,
    /// The seat.
    pub seat: SeatId,
    /// Its agent's name.
    pub name: String,
    /// Who went first.
    pub by: ContactId,
    /// The terms of that contact.
    pub theirs: Terms,
    /// The terms that this one had.
    pub ours: Terms,
}

/// A contact's way, explained.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Story {
    /// The contact.
    pub contact: ContactId,
    /// When it asked for an agent for the first time, as far as the log tells.
    pub asked_at: Option<Timestamp>,
    /// Decisions about it and searches that found nobody, in order; the first [`LOOKS_MAX`].
    pub looks: Vec<Explanation>,
    /// How many there were.
    pub looks_total: u32,
    /// Who went first, the newest few.
    pub overtaken: Vec<Overtaken>,
    /// How many did.
    pub overtaken_total: u32,
    /// How it left, if it has.
    pub left: Option<ContactRecord>,
}

/// Explains every decision and holds it against its record: recorded days and storms are proved with it.
#[derive(Debug, Default)]
pub struct Proof {
    seen: VecDeque<Explanation>,
    /// Decisions that were recorded.
    pub decisions: u64,
    /// Those whose winner, terms or runner-up were not found again.
    pub mismatches: u64,
}

impl Proof {
    /// Takes an output of the tenant, in order.
    pub fn output(&mut self, output: &Output) {
        if let Output::Decision(record) = output {
            self.decisions += 1;
            self.mismatches += u64::from(!self.seen.pop_front().is_some_and(|look| look.agrees(record)));
        }
    }
}

impl Onlooker for Proof {
    fn sees(&mut self, tenant: &Tenant, found: Found<'_>) {
        if let (Found::Pair { .. }, Some((_, look))) = (found, tenant.explain(found, 2)) {
            self.seen.push_back(look);
        }
    }
}

/// Follows one contact. See the module.
#[derive(Debug)]
pub struct Explainer {
    rows: usize,
    conversation: ConversationId,
    refusals: BTreeMap<SeatId, Why>,
    story: Story,
    pub(crate) levels: LevelsSeen,
}

impl Explainer {
    /// For a contact; each list of a look names at most `rows`, and two at least.
    pub fn new(contact: ContactId, rows: usize) -> Self {
        let story = Story {
            contact,
            asked_at: None,
            looks: Vec::new(),
            looks_total: 0,
            overtaken: Vec::new(),
            overtaken_total: 0,
            left: None,
        };
        Self { rows: rows.max(2), conversation: ConversationId::NONE, refusals: BTreeMap::new(), story, levels: BTreeMap::new() }
    }

    /// Takes an output of the tenant, in order; `at` is the log time of its entry.
    pub fn output(&mut self, at: Timestamp, output: &Output) {
        match output {
            Output::Decision(record) if record.contact == self.story.contact => {
                let mut looks = self.story.looks.iter_mut();
                if let Some(look) = looks.find(|look| look.chosen.is_some() && look.record.is_none()) {
                    look.record = Some(*record);
                }
            }
            Output::Contact(record) if record.contact == self.story.contact => self.story.left = Some(*record),
            Output::Seat { seat, notice } => self.notice(at, *seat, notice),
            Output::Transcript { conversation, seat, item: Item::Transferred, .. } if *conversation == self.conversation => {
                self.refusals.insert(*seat, Why::HandedOn);
            }
            _ => {}
        }
    }

    fn notice(&mut self, at: Timestamp, seat: SeatId, notice: &SeatNotice) {
        let (offer, answer) = match *notice {
            SeatNotice::Assigned { claim, .. } => (claim.offer(), Answer::Accepted),
            SeatNotice::Rescinded { offer, why } => (offer, Answer::Withdrawn(why)),
            _ => return,
        };
        let mut looks = self.story.looks.iter_mut().rev();
        let Some(look) = looks.find(|look| look.record.is_some_and(|record| record.offer == offer)) else { return };
        look.answer = Some((at, answer));
        match answer {
            Answer::Withdrawn(Rescind::Declined) => _ = self.refusals.insert(seat, Why::Declined),
            Answer::Withdrawn(Rescind::Expired) => _ = self.refusals.insert(seat, Why::Missed),
            _ => {}
        }
    }

    /// Whether the contact has left: nothing more will be said of it.
    pub fn is_over(&self) -> bool {
        self.story.left.is_some()
    }

    /// The story so far. A seat is excluded once: by what it did to this contact, which may have come out after the look.
    pub fn finish(mut self) -> Story {
        for seat in self.story.looks.iter_mut().flat_map(|look| &mut look.refused) {
            for why in seat.why.iter_mut().filter(|why| **why == Why::Excluded) {
                *why = self.refusals.get(&seat.seat).cloned().unwrap_or(Why::Excluded);
            }
        }
        self.story
    }

    /// The agents' levels in the decisions that an explainer has seen.
    pub fn levels_seen(&self) -> LevelsSeen {
        self.levels.clone()
    }
}

impl Onlooker for Explainer {
    fn sees(&mut self, tenant: &Tenant, found: Found<'_>) {
        let contact = match found {
            Found::Pair { choice, .. } => choice.contact,
            Found::Nobody { contact, .. } => contact,
        };
        if contact != self.story.contact {
            if let Found::Pair { choice, .. } = found
                && let Some(overtaken) = tenant.overtaken(self.conversation, self.story.contact, choice)
            {
                self.story.overtaken_total += 1;
                if self.story.overtaken.len() == self.rows {
                    self.story.overtaken.remove(0);
                }
                self.story.overtaken.push(overtaken);
            }
            return;
        }
        self.story.looks_total += 1;
        let Some((conversation, look)) = tenant.explain(found, self.rows) else { return };
        self.conversation = conversation;
        self.story.asked_at.get_or_insert(look.at.before(look.waited));
        if self.story.looks.len() == LOOKS_MAX {
            return;
        }
        let level = |seat: SeatId| Some(((look.at, look.queue.clone(), seat), tenant.agent_level(seat, &look.queue)?));
        self.levels.extend(look.seats.iter().map(|said| said.seat).chain(look.chosen).filter_map(level));
        self.story.looks.push(look);
    }
}

/// Each agent's level by the time and the queue of a decision. Queues without levels have no entry.
pub type LevelsSeen = BTreeMap<(Timestamp, String, SeatId), i8>;
