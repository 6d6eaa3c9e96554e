//! Answers, signals, dialogues and reviews on texts that they were not made from.
//!
//! `tests/data` has our own texts; outside data is read from the directory that `TIDEGATE_DATA` names, or said to be SKIPPED. Run with
//! `--nocapture` for the figures; `TIDEGATE_NIGHTLY=1` takes the whole sets.

mod containment;
mod dialogue;
mod faq;
mod forms;
mod intents;
mod matching;
mod near;
mod pairs;
mod review;
mod signals;
mod support;
mod texts;
