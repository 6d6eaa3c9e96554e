//! What a message says beside its question: its language, whether it asks for a person, which topics it touches, how it sounds.
//!
//! [`Signals::of`] reads one message and keeps nothing. Each signal is a list of phrases that anybody can read and correct (`lexicon/`),
//! with words that take them back; the mood has a linear model beside its list. `tests/answers/signals.rs` measures precision and recall of
//! each on texts that they were not made from. It refuses to know what follows from a signal.
//!
//! ```
//! use tidegate_answers::signals::{Signals, Language};
//! let signals = Signals::of("你好 轉 人 工 客服！");
//! assert!(signals.wants_person && signals.language == Language::Chinese);
//! ```

mod aside;
mod language;
pub mod lexicon;
pub mod mood;
pub(crate) mod person;
mod topic;

pub use crate::formula::is_solved;
pub use aside::Aside;
pub use language::Language;
pub use mood::Mood;
pub use topic::{Topic, Topics};

use crate::text::plain;

/// What one message says beside its question.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Signals {
    /// What it is written in.
    pub language: Language,
    /// Whether it asks for a person.
    pub wants_person: bool,
    /// Topics that a person takes.
    pub topics: Topics,
    /// How it sounds.
    pub mood: Mood,
}

impl Signals {
    /// Reads a message. O(length).
    pub fn of(text: &str) -> Self {
        let plain = plain(text);
        Self {
            language: Language::of(&plain),
            wants_person: person::wanted(&plain),
            topics: Topics::of(&plain),
            mood: Mood::of_plain(&plain, text),
        }
    }
}

/// [`Signals::wants_person`](crate::signals::Signals::wants_person) alone, without the cost of the other signals.
pub fn wants_person(text: &str) -> bool {
    person::wanted(&crate::text::plain(text))
}

/// Like [`wants_person`], where the customer may only be giving an opinion of one.
pub fn requests_person(text: &str) -> bool {
    person::requested(&crate::text::plain(text))
}
