//! Conversations of several turns: the keys `turns`, `reply_after` and `email` of a `[[demand]]` table.
//!
//! ```toml
//! [[demand]]
//! name = "mail"
//! handle = { kind = "exponential", mean = "6min" }     # of each turn
//! turns = 2.5
//! reply_after = { kind = "exponential", mean = "3h" }
//! email = true
//! ```

use super::check::{Faults, spread};
use super::file::Demand;

/// Most turns of a conversation.
const TURNS_MAX: f64 = 100.0;

impl Demand {
    /// The mean number of turns. A conversation has the whole number below or above it.
    pub fn mean_turns(&self) -> f64 {
        self.turns.unwrap_or(1.0)
    }

    /// Checks the keys of the table at the path `at`.
    pub(super) fn check_turns(&self, at: &str, faults: &mut Faults<'_>) {
        let field = format!("{at}.turns");
        let mean = self.mean_turns();
        if !(1.0..=TURNS_MAX).contains(&mean) {
            faults.add(&field, format!("{mean}; expected 1 to {TURNS_MAX}"), "count the first answer as one turn");
        } else if mean > 1.0 && self.reply_after.is_none() {
            faults.add(&field, "turns needs reply_after", "add reply_after = { kind = \"exponential\", mean = \"5min\" }");
        }
        for (key, is_set) in [("reply_after", self.reply_after.is_some()), ("email", self.email)] {
            if is_set && self.turns.is_none() {
                faults.add(&format!("{at}.{key}"), format!("{key} has no effect without turns"), "add turns, or remove it");
            }
        }
        if let Some(reply_after) = &self.reply_after {
            spread(&format!("{at}.reply_after"), reply_after, false, faults);
        }
    }
}
