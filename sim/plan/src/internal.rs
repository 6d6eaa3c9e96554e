//! What the binary needs. It is no part of the stable API.

use crate::day::{Day, DayError};
use tidegate_core::policy::WholePolicy;
use tidegate_sim::internal::WholeRecording;
use tidegate_sim::scenario::{Span, WholeScenario};

/// A recorded day with its whole policy and its peak periods. `within` is the threshold of its service levels.
///
/// # Errors
/// [`DayError`].
pub fn recorded_day(recording: WholeRecording, within: Span) -> Result<Day, DayError> {
    Day::from_whole(recording, within)
}

/// The policy that was active last on that day.
pub fn recorded_policy(day: &Day) -> &WholePolicy {
    day.whole_policy()
}

/// The day as a scenario for this policy.
pub fn recorded_scenario(day: &Day, policy: &WholePolicy) -> WholeScenario {
    day.whole_scenario(policy)
}
