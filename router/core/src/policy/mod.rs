//! Policies: the text that people write ([`parse`]), and the plan that the machine decides by (`plan`).
//!
//! A policy is read and judged outside the machine, travels in an entry as data, and is compiled again by each replica from
//! that data: compilation is pure and total, so replicas agree. The text's BLAKE3 names the version.

pub(crate) mod capacity;
pub(crate) mod check;
mod desk;
mod duration;
mod nearest;
mod options;
pub(crate) mod peak;
mod place;
mod places;
pub(crate) mod plan;
mod routing;
mod text;
pub(crate) mod wait;

pub use check::{PolicyFault, check};
pub use nearest::nearest;
pub use options::Options;
pub use peak::{PEAK_PLANS_MAX, PEAK_RULES_MAX, PeakAction, PeakOffer, PeakPlan, PeakRule};
pub use routing::{OFFERS_AT_ONCE_MAX, QueueRouting, QueueSelection, StepRouting, Unavailable};
pub use text::route::{Condition, Literal, Route, routes};
pub use text::{FileFault, FileFaults, parse, parse_whole, parse_with_options, parse_with_peak_plans};

use alloc::vec::Vec;
use tidegate_model::policy::Policy;

/// Payload of `Admin::Policy.plan`, with default [`Options`].
pub fn encode(policy: &Policy) -> Vec<u8> {
    crate::payload::policy(policy)
}

/// Payload of `Admin::Policy.plan`. A tenant below version 7 refuses it unless the options are the defaults.
pub fn encode_with_options(policy: &Policy, options: Options) -> Vec<u8> {
    crate::payload::policy_with_options(policy, options)
}

/// Payload of `Admin::Policy.plan`. Without plans it is that of [`encode_with_options`]; with any, a tenant below version 7 refuses it.
pub fn encode_with_peak_plans(policy: &Policy, options: Options, plans: &[PeakPlan]) -> Vec<u8> {
    crate::payload::policy_with_peak_plans(policy, options, plans)
}
