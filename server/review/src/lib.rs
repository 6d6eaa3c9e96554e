//! Quality on a node: the live review of conversations, and trainee mode, which scores practice by the same rules.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod live_review;
mod review;
mod training;

pub use review::Review;
pub use training::{ExerciseSettings, check as check_exercise};
