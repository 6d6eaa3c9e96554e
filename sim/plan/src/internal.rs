//! What the binary and the workforce pages need. It is no part of the stable API.

pub use crate::agents::{AgentModel, FITTED_DAYS, FittedLog, KEPT_DAYS, logged_queues};
pub use crate::backtest::rolling::{Load, Rolling, Week, rolling};
pub use crate::by_agent::{
    Assignment, Broken, OffQueue, PATTERN_COLUMNS, Pattern, ROSTERING_ROUNDS_MAX, Requirement, Rostered, Rostering, Turn,
    Violation, counted_hours, evaluate, evaluated_scenario, evaluation_replications, read_people, read_shifts, roster_of,
    rostering_flags, solve_by_agent, violations, write_people, write_shifts,
};
pub use crate::staff::described::{Pooled, staff_described, staff_log};
pub use crate::work::{DEADLINE_MIN_S, Work};

/// Agents' levels, learned from a call log.
pub mod levels {
    pub use crate::levels::{AgentRow, AiContact, AiRow, Change, Evaluation, Levels, Options, Proposal, Verdict};
    pub use crate::levels::{as_json, propose, write_into};
}

/// Adds a property to an iCalendar text, with its value escaped and its line folded.
pub fn calendar_line(text: &mut String, name: &str, value: &str) {
    use crate::exchange::calendar::{escaped, fold};
    fold(text, &format!("{name}:{}", escaped(value)));
}
