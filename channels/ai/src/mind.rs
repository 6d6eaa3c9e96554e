//! A customer's [`Question`], the [`Faqs`] that answer it offline, and the [`Modes`] of answers.
//!
//! [`Modes`] says which intents an AI agent answers alone, which it only drafts, and which go to people.

use crate::answering::FaqAnswer;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::{EntryRef, match_entries};
use tidegate_model_client::assist::SOURCES_MAX;

/// Who said a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Speaker {
    /// The customer.
    Customer,
    /// An agent, human or AI.
    Agent,
}

/// Something that was said before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// By whom.
    pub by: Speaker,
    /// What.
    pub text: String,
}

/// A question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The customer's words.
    pub text: String,
    /// What was said before them in this contact, oldest first, at most [`BEFORE_MAX`] lines.
    pub before: Vec<Line>,
}

/// Lines that a question brings along.
pub const BEFORE_MAX: usize = 12;

/// Why there is neither an answer nor an abstention.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// Its provider wants fewer questions.
    #[error("the provider asks to retry after {0:?}")]
    Busy(Duration),
    /// No answer in time.
    #[error("the request timed out")]
    Slow,
    /// Anything else.
    #[error("{0}")]
    Failed(String),
}

/// FAQs that answer offline, one a language or as many as wanted: the surest answer counts.
#[derive(Clone, Debug, Default)]
pub struct Faqs(Vec<Arc<Answers>>);

impl Faqs {
    /// FAQs that were learnt.
    pub fn new(faqs: impl IntoIterator<Item = Answers>) -> Self {
        Self(faqs.into_iter().inspect(Answers::prepare_matching).map(Arc::new).collect())
    }

    pub(crate) fn all(&self) -> &[Arc<Answers>] {
        &self.0
    }

    /// The surest answer of all of them.
    pub fn find(&self, text: &str) -> Option<Found> {
        match_entries(&self.0, text, None, SOURCES_MAX).sure.map(|entry| FaqAnswer::of(entry).into_found())
    }

    /// The entries of all of an agent's FAQs.
    pub fn entries(&self) -> impl Iterator<Item = EntryRef<'_>> {
        tidegate_answers::entries(self.all())
    }
}

/// Who answers what, by intent or by the name of an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Modes {
    /// What is not named below.
    pub usual: Mode,
    /// By name.
    pub named: BTreeMap<String, Mode>,
    /// What was learnt from outcomes: it may take something from the machine, and gives it nothing that was not allowed above.
    pub learnt: Learnt,
}

/// Modes that follow from outcomes, by what was asked ([`Found::about`]). Clones are the same table: a seat that serves has new ones at once.
#[derive(Clone, Debug, Default)]
pub struct Learnt(Arc<RwLock<BTreeMap<String, Mode>>>);

impl Learnt {
    /// A table of its own.
    pub fn new(modes: BTreeMap<String, Mode>) -> Self {
        Self(Arc::new(RwLock::new(modes)))
    }

    /// Puts others in the place of all.
    pub fn set(&self, modes: BTreeMap<String, Mode>) {
        *self.0.write() = modes;
    }

    /// The table as it is.
    pub fn all(&self) -> BTreeMap<String, Mode> {
        self.0.read().clone()
    }

    fn of(&self, about: &str) -> Option<Mode> {
        self.0.read().get(about).copied()
    }
}

impl PartialEq for Learnt {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.all() == other.all()
    }
}

impl Eq for Learnt {}

impl Modes {
    /// The mode of an answer: an entry's own name before its intent, that before the usual. An answer that is itself for people stays so.
    pub fn of(&self, found: &Found) -> Mode {
        let named = |name: &Option<String>| name.as_ref().and_then(|name| self.named.get(name)).copied();
        let allowed = named(&found.source).or_else(|| named(&found.intent)).unwrap_or(self.usual).max(found.mode);
        found.about().and_then(|about| self.learnt.of(about)).map_or(allowed, |learnt| allowed.max(learnt))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entry_counts_before_its_intent_and_people_keep_theirs() {
        let named = [("refund".to_owned(), Mode::Assisted), ("refund-time".to_owned(), Mode::Alone)];
        let modes = Modes { usual: Mode::Person, named: named.into(), learnt: Learnt::default() };
        let found = |source: &str, intent: &str, mode| Found {
            text: String::new(),
            source: Some(source.to_owned()),
            intent: Some(intent.to_owned()),
            mode,
        };
        assert_eq!(modes.of(&found("refund-time", "refund", Mode::Alone)), Mode::Alone);
        assert_eq!(modes.of(&found("refund-fee", "refund", Mode::Alone)), Mode::Assisted);
        assert_eq!(modes.of(&found("track", "order", Mode::Alone)), Mode::Person);
        assert_eq!(modes.of(&found("refund-time", "refund", Mode::Person)), Mode::Person);
    }

    #[test]
    fn what_was_learnt_takes_and_never_gives() {
        let modes = Modes::default();
        let (here, found) = (modes.clone(), |mode| Found { text: String::new(), source: Some("vat".into()), intent: None, mode });
        assert_eq!(here.of(&found(Mode::Alone)), Mode::Alone);
        modes.learnt.set([("vat".to_owned(), Mode::Assisted)].into());
        assert_eq!((here.of(&found(Mode::Alone)), here.of(&found(Mode::Person))), (Mode::Assisted, Mode::Person));
        modes.learnt.set([("vat".to_owned(), Mode::Alone)].into());
        assert_eq!(here.of(&found(Mode::Assisted)), Mode::Assisted);
    }
}
