//! Quality on a node: the live review of conversations, and trainee mode, which scores practice by the same rules.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod live_review;
mod review;
mod training;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::review::Review;
    pub use crate::training::{ExerciseSettings, check as check_exercise};
}
