//! The options of a [`WholePolicy`](super::WholePolicy). Old payloads hold this struct as it is, so a new setting does not go here.

use super::check::SPAN_MAX;
use serde::{Deserialize, Serialize};
use tidegate_model::Millis;
use tidegate_model::internal::since;

/// Settings of a policy file that need version 7 of the deciding code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Options {
    /// How long an agent who declined, missed or transferred a contact is not offered it again, while another agent could serve it.
    pub exclude_for: Millis,
    /// Whether queues whose contacts wait for the opening count only open time towards `overdue_after`, `gives_up_after` and `lasts`.
    // Entries and snapshots carry it in their own version or part.
    #[serde(skip)]
    pub deadlines_in_opening_hours: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self { exclude_for: Millis(30_000), deadlines_in_opening_hours: false }
    }
}

impl Options {
    /// First version of the deciding code that accepts other options than the defaults.
    pub const SINCE: u32 = since::POLICY_OPTIONS;

    /// Whether every value is in its range.
    pub(crate) fn is_valid(&self) -> bool {
        self.exclude_for <= SPAN_MAX
    }
}
