//! Scenarios: what comes, who answers, by which policy, for how long. One TOML file, the same for people and for `calibrate`.
//!
//! - [`Scenario`]: the tables of a file as types, each field with its unit and its default. It is written without loss;
//! - [`parse`]: reads a file, with file, line, field and remedy for every fault;
//! - [`schema`]: the JSON Schema of a file.
//!
//! The policy is a file of its own and the very one that a live router loads. Nothing here draws a number or knows an event:
//! `workload` turns a checked scenario into streams of contacts, `floor` drives the deciding core with them.

pub(crate) mod campaign;
mod channel;
mod check;
mod fair;
mod file;
mod groups;
mod machines;
mod mean;
mod moment;
pub(crate) mod pauses;
mod peak;
mod peak_plans;
mod place;
mod plan;
mod quantity;
mod rules;
pub(crate) mod serving;
mod spread;
mod turns;
mod work;

pub use campaign::{Campaign, Mode, Retries, Threshold, Window};
pub use channel::{Channel, PreferredAgent, TRUNKS_MAX};
pub use check::{ROWS_MAX, TEXT_BYTES_MAX, fault_at, parse};
pub use fair::FairnessGoals;
pub use file::{Arrivals, AtEnd, Busyness, Callback, Demand, Phase, Profile, Repeat, Scenario, Transfer};
pub use groups::{AiPool, Group, Learning, Outage, Pause, Shift, Shrinkage, ShrinkageCode, Staffing, StepsAway};
pub use machines::QUESTIONS_MAX;
pub use moment::{Moment, MomentError};
pub use pauses::{ByPhase, Pauses};
pub use peak::{PEAK_MAX, PeakError};
pub use peak_plans::PeakPeriod;
pub use plan::{Over, Plan, Slots, Target};
pub use quantity::{ClockTime, QuantityError, Rate, SPAN_MAX_S, Span};
pub use rules::{BreakRule, Cover, People, ShiftRule};
pub use serving::{can_serve, may_get, queues};
pub use spread::{Part, Spread};
pub use work::{BREAKS_MAX, KINDS_MAX, PEOPLE_MAX};

/// The JSON Schema of a scenario file.
pub fn schema() -> serde_json::Value {
    schemars::schema_for!(Scenario).to_value()
}
