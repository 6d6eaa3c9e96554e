//! Policies: the text that people write ([`WholePolicy::parse`]), and the plan that the machine decides by (`plan`).
//!
//! A policy is read and judged outside the machine, travels in an entry as data, and is compiled again by each replica from
//! that data: compilation is pure and total, so replicas agree. The text's BLAKE3 names the version.

mod asynchronous;
pub(crate) mod capacity;
pub(crate) mod check;
pub(crate) mod desk;
mod duration;
pub(crate) mod levels;
mod nearest;
mod options;
pub(crate) mod peak;
mod place;
mod places;
pub(crate) mod plan;
mod routing;
mod spanned;
pub(crate) mod text;
pub(crate) mod wait;
mod whole;

pub use crate::compat::{
    check, encode, encode_with_options, encode_with_peak_plans, parse, parse_whole, parse_with_options, parse_with_peak_plans,
};
pub use asynchronous::AsyncQueue;
pub(crate) use asynchronous::{AutoClose, Workflow};
pub use check::PolicyFault;
pub use nearest::nearest;
pub use options::Options;
pub use peak::{PEAK_PLANS_MAX, PEAK_RULES_MAX, PeakAction, PeakOffer, PeakPlan, PeakRule};
pub use routing::{OFFERS_AT_ONCE_MAX, QueueRouting, QueueSelection, StepRouting, Unavailable};
pub use text::route::{Condition, Literal, Route, routes};
pub use text::{FileFault, FileFaults};
pub use whole::WholePolicy;
