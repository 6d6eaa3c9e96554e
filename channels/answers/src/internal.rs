//! What the other crates of Tidegate need of this one. It may change in any release.

pub use crate::review::coaching::{Coaching, coaching};

pub use crate::act::{Act, asks, has_question_word};
pub use crate::faq::action::{Action, actions, add_entries};
pub use crate::formula::Formula;
pub use crate::matching::{
    CHOICES_MAX, EntryRef, Matches, covers, entries, entry_texts, first_matter, follow_up, has_subject, match_entries,
    other_matters, without_codes,
};
pub use crate::passages::{Document, Excerpt, Passage, PassageIndex, Splitter};
pub use crate::rank::{Meanings, Thresholds, Vector};
pub use crate::steering::{ANYTHING_ELSE, DID_YOU_MEAN, GOODBYE, HOW_CAN_I_HELP, NO_ANSWER, Steering};

/// Builds the index that [`match_entries`] would build at its first question.
pub fn prepare_matching(answers: &crate::answer::Answers) {
    answers.word_index();
}

/// [`Signals::wants_person`](crate::signals::Signals::wants_person) alone, without the cost of the other signals.
pub fn wants_person(text: &str) -> bool {
    crate::signals::person::wanted(&crate::text::plain(text))
}

/// Like [`wants_person`], where the customer may only be giving an opinion of one.
pub fn requests_person(text: &str) -> bool {
    crate::signals::person::requested(&crate::text::plain(text))
}

/// Guided forms, and their readers of answers.
pub mod form {
    pub use crate::form::{Context, Coverage, Ending, Event, FILE_BYTES_MAX, Finding, Form, Forms, Outcome, Prompt, State, Step};
    pub use crate::form::{Summary, Text, after_marker, in_digits, read_choice, read_yes_no};
}
