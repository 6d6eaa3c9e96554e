//! Scenarios: what comes, who answers, by which policy, for how long. One TOML file, the same for people and for `calibrate`.
//!
//! - [`WholeScenario`]: all that a file says. It is read with file, line, field and remedy for every fault, and written without loss;
//! - [`Scenario`]: its base, the tables of the file as types, each field with its unit and its default;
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
pub(crate) mod spread_kind;
mod turns;
pub(crate) mod whole;
mod work;

pub use crate::compat::{parse, peak_periods};
pub(crate) use channel::{ChannelSettings, ChannelTable};
pub use channel::{PreferredAgent, TRUNKS_MAX};
pub use check::{ROWS_MAX, TEXT_BYTES_MAX, fault_at};
pub use fair::FairnessGoals;
pub use file::{Arrivals, AtEnd, Busyness, Callback, Channel, Demand, Phase, Profile, Repeat, Scenario, Transfer};
pub use groups::{AiPool, Group, Learning, Outage, Pause, Shift, Shrinkage, ShrinkageCode, Staffing, StepsAway};
pub use machines::QUESTIONS_MAX;
pub use moment::{Moment, MomentError};
pub use peak::{PEAK_MAX, PeakError};
pub use peak_plans::PeakPeriod;
pub use plan::{Over, Plan, Slots, Target};
pub use quantity::{ClockTime, QuantityError, Rate, SPAN_MAX_S, Span};
pub use rules::{BreakRule, Cover, People, ShiftRule};
pub use spread::{Part, Spread};
pub(crate) use spread_kind::SpreadKind;
pub use turns::Turns;
pub use whole::WholeScenario;
pub use work::{BREAKS_MAX, KINDS_MAX, PEOPLE_MAX};

/// The JSON Schema of a scenario file.
pub fn schema() -> serde_json::Value {
    let mut schema = schemars::schema_for!(Scenario).to_value();
    campaign::add_to_schema(&mut schema);
    pauses::add_to_schema(&mut schema);
    peak_plans::add_to_schema(&mut schema);
    turns::add_to_schema(&mut schema);
    schema
}
