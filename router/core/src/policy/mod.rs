//! Policies: the text that people write ([`WholePolicy::parse`]), and the plan that the machine decides by (`plan`).
//!
//! A policy is read and judged outside the machine, travels in an entry as data, and is compiled again by each replica from
//! that data: compilation is pure and total, so replicas agree. The text's BLAKE3 names the version.

pub(crate) mod capacity;
pub(crate) mod check;
pub(crate) mod desk;
mod duration;
pub(crate) mod levels;
mod nearest;
pub(crate) mod peak;
mod place;
mod places;
pub(crate) mod plan;
pub(crate) mod routing;
mod settings;
mod spanned;
pub(crate) mod text;
pub(crate) mod wait;

pub use check::PolicyFault;
pub use desk::DeskMail;
pub use levels::{AgentLevels, LEVEL_MAX, LevelledAgent};
pub use nearest::nearest;
pub use peak::{PEAK_PLANS_MAX, PEAK_RULES_MAX, PeakAction, PeakOffer, PeakPlan, PeakRule};
pub use settings::WholePolicy;
pub(crate) use settings::{DEFAULT_EXCLUDE_FOR, DEFAULT_LEVEL_WEIGHT, workflow_key};
#[cfg(feature = "schema")]
pub use text::policy_schema;
pub use text::route::{Condition, Literal, Route, routes};
pub use text::{FileFault, FileFaults};
pub use text::{desk_mail, parse_with_desk};
