//! What machines did with contacts, by what these were about: the same counts for whoever trusts a machine and for whoever plans with it.
//!
//! A machine says what a contact was about when it wraps up; that is an input of the log like any other. [`Work`] adds up by the day on which a
//! contact ended, so that old days can be left out: a machine that was kept from something for so long gets another try at it.
//!
//! Whether a machine helped is told by two things only, as everywhere here: the customer's word, and whether he came again. A hang-up without either
//! says nothing. It refuses to know the names of intents, and what follows from a figure.

use crate::figures::{Containment, Share};
use crate::judge::{DAY, Known, WEEK};
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_model::output::{HandOver, HandOverReason};
use tidegate_model::record::Exit;
use tidegate_model::{Millis, ReasonName, Timestamp};

/// Different intents of a day, at most; what is beyond them counts as [`ReasonName::NONE`].
pub const INTENTS_MAX: usize = 2_000;

/// Spans, as sums that add up.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Spans {
    /// How many.
    pub n: u64,
    /// All together.
    pub sum_ms: u64,
    /// Their squares: 128 bits hold those of every span that a log has.
    #[serde(skip)]
    pub squares: u128,
}

impl Spans {
    /// Adds one.
    pub const fn take(&mut self, span: Millis) {
        self.n += 1;
        self.sum_ms = self.sum_ms.saturating_add(span.0);
        self.squares = self.squares.saturating_add(span.0 as u128 * span.0 as u128);
    }

    const fn add(&mut self, other: &Self) {
        self.n += other.n;
        self.sum_ms = self.sum_ms.saturating_add(other.sum_ms);
        self.squares = self.squares.saturating_add(other.squares);
    }

    /// Mean and deviation in seconds, from two spans on.
    pub fn spread_s(&self) -> Option<(f64, f64)> {
        if self.n < 2 {
            return None;
        }
        let n = self.n as f64;
        let mean = self.sum_ms as f64 / n;
        let variance = (self.squares as f64 - n * mean * mean).max(0.0) / (n - 1.0);
        Some((mean / 1_000.0, variance.sqrt() / 1_000.0))
    }
}

/// What machines did with contacts about one thing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Work {
    /// Had, handed over, contained, and who came again.
    #[serde(flatten)]
    pub containment: Containment,
    /// Where the machine was enough, of those of which that is known.
    pub helped: Share,
    /// How long the machine had the contained ones.
    pub contained_for: Spans,
    /// How long it had the others.
    pub handed_over_after: Spans,
    /// How long people then had them.
    pub people_then: Spans,
    /// After how long who came again did, within seven days.
    pub again_after: Spans,
    /// What customers wrote to the machine, in messages: each is a question to its mind.
    pub questions: u64,
    /// Handed over because it was not sure of an answer, several times in a row,
    pub unsure: u64,
    /// and because it might ask no more at that time.
    pub over_budget: u64,
}

impl Work {
    /// Adds another's counts.
    pub fn add(&mut self, other: &Self) {
        self.containment.add(&other.containment);
        self.helped.add(other.helped);
        self.contained_for.add(&other.contained_for);
        self.handed_over_after.add(&other.handed_over_after);
        self.people_then.add(&other.people_then);
        self.again_after.add(&other.again_after);
        self.questions += other.questions;
        self.unsure += other.unsure;
        self.over_budget += other.over_budget;
    }
}

/// What machines did, by intent, and how long people take without them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Machines {
    /// By what was said at the wrap-up; [`ReasonName::NONE`] where nothing was.
    pub intents: BTreeMap<ReasonName, Work>,
    /// How long people had the contacts that no machine had.
    pub people_alone: Spans,
}

impl Machines {
    /// All intents together.
    pub fn all(&self) -> Work {
        let mut all = Work::default();
        self.intents.values().for_each(|work| all.add(work));
        all
    }

    /// Adds another's counts.
    pub fn add(&mut self, other: &Self) {
        self.people_alone.add(&other.people_alone);
        for (intent, work) in &other.intents {
            let is_full = self.intents.len() >= INTENTS_MAX && !self.intents.contains_key(intent);
            self.intents.entry(if is_full { ReasonName::NONE } else { *intent }).or_default().add(work);
        }
    }

    pub(crate) fn take(&mut self, had: &Had, known: &Known, contained: bool) {
        let (Some(machine), people) = (had.machine, had.people) else {
            if let Some(people) = had.people.filter(|_| known.exit == Exit::Served) {
                self.people_alone.take(people);
            }
            return;
        };
        let mut work = Work {
            questions: had.questions.into(),
            unsure: u64::from(had.why == Some(HandOver::Misses.into())),
            over_budget: u64::from(had.why == Some(HandOver::Budget.into())),
            ..Work::default()
        };
        work.containment.take(people.is_some(), contained, known);
        let spans = if contained { &mut work.contained_for } else { &mut work.handed_over_after };
        spans.take(machine);
        if let Some(people) = people.filter(|_| known.exit == Exit::Served) {
            work.people_then.take(people);
        }
        if let Some(after) = known.again_after.filter(|after| contained && *after <= WEEK) {
            work.again_after.take(after);
        }
        if let Some(helped) = helped(known, contained) {
            work.helped.take(helped);
        }
        self.add(&Self { intents: BTreeMap::from([(had.intent, work)]), people_alone: Spans::default() });
    }
}

/// Whether the machine was enough; `None` where nobody knows, or not yet.
fn helped(known: &Known, contained: bool) -> Option<bool> {
    match (known.solved, known.again_after) {
        _ if !contained => Some(false),
        (Some(solved), _) => Some(solved),
        (None, Some(after)) if after <= WEEK => Some(false),
        _ => (known.exit == Exit::Served && known.age > WEEK).then_some(true),
    }
}

/// What a contact was about, and how long machines and people had it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Had {
    pub intent: ReasonName,
    pub machine: Option<Millis>,
    pub people: Option<Millis>,
    /// Messages of the customer that a machine had to answer.
    pub questions: u32,
    /// Why a machine handed the contact over, the last time that it did.
    pub why: Option<HandOverReason>,
}

impl Had {
    /// A machine or a person had it for a while.
    pub(crate) fn by(&mut self, machine: bool, span: Millis) {
        let whose = if machine { &mut self.machine } else { &mut self.people };
        *whose = Some(Millis(whose.unwrap_or_default().0.saturating_add(span.0)));
    }
}

/// Machines' work by the day on which contacts ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Days(BTreeMap<u64, Machines>);

impl Days {
    pub(crate) fn take(&mut self, ended_at: Timestamp, had: &Had, known: &Known, contained: bool) {
        self.0.entry(ended_at.0 / DAY.0).or_default().take(had, known, contained);
    }

    pub(crate) fn since(&self, since: Timestamp) -> Machines {
        let mut all = Machines::default();
        self.0.range(since.0 / DAY.0..).for_each(|(_, day)| all.add(day));
        all
    }
}
