//! [`Answering`]: all that an AI agent can make of a question or a picture.

use crate::library::InternalExcerpt;
use crate::mind::{Fault, Line, Question};
use std::future::ready;
use std::time::Duration;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::faq::Action;
use tidegate_answers::{EntryRef, Excerpt};
use tidegate_model::port::BoxFuture;
use tidegate_model_client::PictureError;
use tidegate_model_client::assist::Costly;

pub(crate) const TIMEOUT_WITHOUT_MODEL: Duration = Duration::from_secs(20);

/// Who reads the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Internal documents are not searched.
    Customer,
    /// Also gets passages as drafts, and [`Answer::internal`].
    Agent,
}

/// A FAQ entry, as an answer or a choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaqAnswer {
    /// For [`Answering::entry`]: 16 hexadecimal digits, the same on every node for as long as the title is.
    pub key: String,
    /// Its first question.
    pub title: String,
    /// Its text may be empty if there is an action.
    pub found: Found,
    /// The tool or form that it starts.
    pub action: Option<Action>,
}

/// What can be said to a question. It never draws on an internal document, whatever the audience.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Finding {
    /// An entry that surely answers it.
    Entry(FaqAnswer),
    /// A model's answer, and the passages that it cites. The text ends with their citations.
    Written(Found, Vec<Excerpt>),
    /// For agents only: a passage as a draft. The text ends with its citation.
    Passage(Found, Excerpt),
    /// One to three entries that may be meant, best first.
    Choices(Vec<FaqAnswer>),
    /// The language model says that a person must take over.
    HandOver,
    /// The question denies what its nearest entry is about, so that entry would be the wrong answer.
    Denied,
    /// Nothing is related.
    #[default]
    Nothing,
}

/// How a question was compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Matching {
    /// There is no embedding model, or none was needed.
    #[default]
    Words,
    /// By embeddings and words.
    Embeddings,
    /// Wholly or partly by words alone, because embeddings were not there in time.
    Fallback,
}

/// What came of a question.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answer {
    /// What can be said.
    pub finding: Finding,
    /// The part of the message that the finding's entry does not answer.
    pub other_matter: Option<String>,
    /// Whether the finding's entry starts a tool or a form, and the message has words that the entry lacks.
    pub says_more: bool,
    /// Related internal passages. Empty for a customer.
    pub internal: Vec<InternalExcerpt>,
    /// How it was compared.
    pub matching: Matching,
    /// With embeddings: the nearest entry's cosine and its lead, for whoever sets thresholds.
    pub similarity: Option<(f64, f64)>,
    /// The ids of the entries that ranked first.
    pub nearest: Vec<String>,
    /// What the language model counted.
    pub tokens: u32,
}

/// What answers for an AI agent. The caller applies [`crate::Modes`].
pub trait Answering: Send + Sync + 'static {
    /// Fails only if the language model does. Dropping the future takes the question back.
    fn answer(&self, question: Question, audience: Audience) -> BoxFuture<Result<Answer, Fault>>;

    /// How long to wait for an answer.
    fn timeout(&self) -> Duration {
        TIMEOUT_WITHOUT_MODEL
    }

    /// Summarises a conversation. None without a language model.
    fn summary(&self, _lines: Vec<Line>) -> BoxFuture<Option<String>> {
        Box::pin(ready(None))
    }

    /// The entry with this [`FaqAnswer::key`], unless it was removed or retitled.
    fn entry(&self, _key: &str) -> BoxFuture<Option<FaqAnswer>> {
        Box::pin(ready(None))
    }

    /// Whether it has a vision model.
    fn sees_pictures(&self) -> bool {
        false
    }

    /// Describes a picture within the vision model's own timeout. Treat the result as the customer's text.
    fn describe(&self, _picture: Vec<u8>, _is_chinese: bool) -> BoxFuture<Result<Costly<String>, PictureError>> {
        Box::pin(ready(Err(PictureError::NoModel)))
    }
}

impl FaqAnswer {
    pub(crate) fn of(entry: EntryRef<'_>) -> Self {
        let (key, title) = (format!("{:016x}", entry.key()), entry.title().to_owned());
        Self { key, title, found: Found::of(entry.entry), action: entry.action.cloned() }
    }

    /// For a caller that cannot run tools and forms: such an entry is left to people.
    pub(crate) fn into_found(self) -> Found {
        if self.action.is_some() { Found { mode: Mode::Person, ..self.found } } else { self.found }
    }
}

impl Answer {
    /// Its text, for a caller that can offer no choices and run no actions.
    pub fn into_found(self) -> Option<Found> {
        match self.finding {
            Finding::Entry(entry) => Some(entry.into_found()),
            Finding::Written(found, _) | Finding::Passage(found, _) => Some(found),
            Finding::Choices(_) | Finding::HandOver | Finding::Denied | Finding::Nothing => None,
        }
    }
}
