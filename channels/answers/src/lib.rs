//! What a text says, and what can be answered to it without a person: offline, without I/O, without a clock, the same everywhere.
//!
//! | module | for |
//! |---|---|
//! | [`answer`] | a FAQ that answers what it is sure of and abstains from the rest; [`faq`] reads it |
//! | [`classify`] | intents learnt from labelled texts, with a confusion table and honest confidence |
//! | [`signals`] | language, a wish for a person, sensitive topics, mood |
//! | [`dialogue`] | a talk with a customer: answers, and the moment at which a person has to go on |
//! | [`containment`] | how many talks end with a person, and after which message |
//! | [`review`] | rules over every conversation, finished or live |
//! | [`text`], [`find`], [`linear`], [`judge`] | what these stand on: plain text, an index, a linear model, calibration |
//!
//! Everything learns in this process from text that people can read, in seconds; nothing is downloaded. The live node and the twin get
//! the same answers to the last bit: arithmetic is IEEE's, the rest the pinned `libm`'s, and no order is left to chance. The crate refuses
//! to know files, sockets, conversations' owners and every other crate of the house, so that it can be used alone.
//!
//! This crate is internal: embedders use `tidegate-server`.
#![forbid(unsafe_code)]

mod act;
pub mod answer;
pub mod classify;
pub mod containment;
pub mod dialogue;
pub mod faq;
pub mod find;
pub mod form;
mod formula;
pub mod judge;
pub mod linear;
mod matching;
mod passages;
mod rank;
pub mod review;
pub mod signals;
mod steering;
mod subject;
pub mod text;

pub use act::{Act, asks, has_question_word};
pub use formula::Formula;
pub use matching::{CHOICES_MAX, EntryRef, Matches, covers, entries, entry_texts, first_matter, follow_up, has_subject};
pub use matching::{match_entries, other_matters, without_codes};
pub use passages::{Document, Excerpt, Passage, PassageIndex, Splitter};
pub use rank::{Meanings, Thresholds, Vector};
pub use steering::{ANYTHING_ELSE, DID_YOU_MEAN, GOODBYE, HOW_CAN_I_HELP, NO_ANSWER, Steering};
