//! Files for rostering tools of others, and for people.
//!
//! - [`Need`]: what one agent more or less is worth, by interval and skill set, measured on the floor; and the flat figures for tools that know
//!   no more;
//! - [`rules`]: kinds of shift, people and limits;
//! - [`read_roster`], [`write_roster`]: who does what when, as CSV;
//! - [`calendar`]: the same for people's calendars.
//!
//! All moments carry their offset from universal time; the scenario's `plan.begins` says when it begins. Texts in, texts out: files are
//! opened by the caller.

pub(crate) mod calendar;
mod need;
mod roster;
mod rules;

pub use calendar::{calendar, calendar_line};
pub use need::{Gain, Need, NeedError, SkillSet};
pub use roster::{
    ROSTER_BYTES_MAX, ROSTER_COLUMNS, ROSTER_ROWS_MAX, RosterFault, RosterFaults, read_roster, roster_day, write_roster,
};
pub(crate) use roster::{read_roster_around, write_roster_around};
pub use rules::rules;

use thiserror::Error;

/// The scenario does not say when it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "plan.begins: roster files contain timestamps, so the scenario needs a start date (write begins = \"2026-11-11T08:00+08:00\" under [plan])"
)]
pub struct NoMoment;

fn begins(scenario: &tidegate_sim::scenario::Scenario) -> Result<tidegate_sim::scenario::Moment, NoMoment> {
    scenario.plan.as_ref().and_then(|plan| plan.begins).ok_or(NoMoment)
}
