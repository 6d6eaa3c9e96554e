//! Schedules: a week of shifts for named people, solved from a forecast, edited, simulated and published.
//!
//! `types` and `settings` hold what is stored, and `records` loads a week with everything that bears on it. `scenario` turns a week
//! into the planner's input, for `solve`, `evaluate` and `rules` alike.

mod clock;
mod coverage;
mod edit;
mod erasure;
mod evaluate;
mod files;
mod leave;
mod outdated;
mod people;
mod publish;
mod records;
mod routes;
mod rules;
#[cfg(test)]
mod sample;
mod scenario;
mod settings;
mod solve;
#[cfg(test)]
mod tests;
mod types;
mod view;
mod work;

pub(crate) use coverage::coverage;
pub(crate) use erasure::erasure;
pub(crate) use evaluate::{Evaluation, Service, evaluate};
pub(crate) use leave::{grant_leave, leave_between, revoke_leave};
pub(crate) use outdated::outdated;
pub(crate) use publish::amend;
pub use records::scheduled_pauses;
pub(crate) use records::{PublishedWeek, current, published, published_between, published_shifts};
pub(crate) use routes::operations;
pub(crate) use rules::{Breach, BreachView, breaches, break_window, new_breaches};
#[cfg(test)]
pub(crate) use sample::sample;
pub(crate) use scenario::Scope;
#[cfg(test)]
pub(crate) use types::Activity;
pub(crate) use types::{ActivityKind, Leave, Member, Schedule, Shift};
