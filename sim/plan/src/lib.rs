//! Planning: how many agents, with which skills, when, and why so many.
//!
//! Every figure that a plan stands on is played by the floor of `tidegate-sim`, and so decided by the router's own distributor; formulas only
//! say where to begin. [`Planner::plan`] gives a [`Planned`]; [`Staffing`] is what the parts hand each other: agents by group and
//! interval.
//!
//! - `goal`: targets as surpluses of contacts; `levers`: what may be changed, and what it costs;
//! - `trial`: plans tried out on the same customers; `coming`: the load, seen; `thumb`: rules of thumb;
//! - `choice`, `search`: the cheapest plan, by linear programs over what the floor shows; `judge`: whether it holds.
//! - `shifts`: the cheapest shifts that cover a requirement; `roster`: people with their shifts, played by the floor and repaired;
//!   `exchange`: files for other rostering tools;
//! - `by_agent`: each agent's own week, under rules such as the same start time;
//! - `agents`: how agents pause, fitted to a log; `work`: what a queue's contacts are like;
//! - `apart`: what a requirement is made of;
//! - `merit`: what policies are judged by; `compare`, `tune`: policies before the same customers; `day`: a recorded day under other policies.
//!
//! It refuses to know files, sockets, clocks and threads: replications are played by the caller's crew.
#![forbid(unsafe_code)]

mod staffing;

mod goal;
mod levers;
mod minimum;

mod coming;
mod thumb;
mod trial;

mod choice;
mod judge;
mod search;

mod plan;
mod planned;
mod planner;

mod agents;
mod by_agent;
pub mod levels;
mod work;

pub mod apart;
pub mod backtest;
pub mod capacity;
pub mod exchange;
mod opening;
pub mod roster;
pub mod shifts;
pub mod solve;
pub mod staff;

pub mod merit;

pub mod compare;
pub mod day;
pub mod tune;

pub use agents::{AgentModel, FITTED_DAYS, FittedLog, KEPT_DAYS, logged_queues};
pub use by_agent::{Assignment, Broken, OffQueue, PATTERN_COLUMNS, Pattern, ROSTERING_ROUNDS_MAX, Requirement, Rostered};
pub use by_agent::{Rostering, Turn, Violation, counted_hours, evaluate, evaluated_scenario, evaluation_replications};
pub use by_agent::{read_people, read_shifts, roster_of, rostering_flags, solve_by_agent, violations, write_people, write_shifts};
pub use opening::OpeningHours;
pub use plan::{CELLS_MAX, Effort, PlanError, Stage};
pub use planned::{Compared, GroupPlan, Held, Planned, PoolPlan, Standing, worst};
pub use planner::Planner;
pub use staffing::Staffing;
pub use work::{DEADLINE_MIN_S, Work};
