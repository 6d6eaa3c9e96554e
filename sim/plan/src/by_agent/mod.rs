//! Rostering by agent: each agent's own week, on real dates, under rules that tie a week's shifts together.
//!
//! - `terms`: the rules and the shifts as callers state them; `people`: the people table; `period`, `clock`: dates and wall time;
//! - `check`: the rules that given shifts break; `evaluate`: a quick simulation of given shifts;
//! - `need`: the requirement, which simulation corrects; `deadline`: that of work which can wait;
//! - `solve`: the rounds; `result`: the solution;
//! - `model` turns all that into a `problem` of numbers, which `search`, `week`, `coverage` and `share` solve.

mod check;
mod clock;
mod coverage;
mod deadline;
mod evaluate;
mod model;
mod need;
mod people;
mod period;
mod problem;
mod result;
mod search;
mod share;
mod solve;
mod terms;
mod week;

pub use check::{Broken, Violation, counted_hours, violations};
pub use evaluate::{evaluate, evaluated_scenario, evaluation_replications};
pub use people::{PATTERN_COLUMNS, read_people, rostering_flags, write_people};
pub use result::{Requirement, Rostered};
pub use solve::{ROSTERING_ROUNDS_MAX, solve_by_agent};
pub use terms::{Assignment, OffQueue, Pattern, Rostering, Turn, read_shifts, roster_of, write_shifts};
