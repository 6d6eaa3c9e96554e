//! The tables of a scenario file: the day and the demands that come.
//!
//! ```toml
//! name = "one desk"
//! length = "8h"
//! policy = "policy.toml"          # the file that the live router loads; or policy_text = '''…'''
//!
//! [[demand]]
//! name = "voice"                  # a queue of the policy; `queue` names another
//! arrivals = { rate = "4.2/min" }
//! handle = { kind = "exponential", mean = "2min" }
//! patience = { kind = "exponential", mean = "1min" }
//!
//! [[group]]
//! name = "desk"
//! skills = { voice = 1 }
//! staffing = { agents = 12 }
//! ```
//! Every other field has a default that changes nothing: no busyness, no wrap-up, no redials. Moments (`from`, `at`) count from
//! the scenario's start; `start` only says what the clock shows then.

use super::campaign::Campaign;
use super::channel::Channel;
use super::fair::FairnessGoals;
use super::groups::{AiPool, Group};
use super::pauses::Pauses;
use super::peak_plans::PeakPeriod;
use super::plan::Plan;
use super::quantity::{ClockTime, Rate, Span};
use super::spread::Spread;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The scenario's name, shown in every report.
    pub name: String,
    /// A description, including where the numbers come from.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// Path of the routing policy, relative to the scenario. Use either this or `policy_text`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// The routing policy as inline text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy_text: Option<String>,
    /// How long contacts keep arriving.
    pub length: Span,
    /// Time of day at the start. Default: 00:00.
    #[serde(default, skip_serializing_if = "is_default")]
    pub start: ClockTime,
    /// Contacts that arrive during this first period are simulated but not counted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub warm_up: Span,
    /// Contacts that arrive during this last period are simulated but not counted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cool_down: Span,
    /// What happens to contacts that are still open at the end.
    #[serde(default, skip_serializing_if = "is_default")]
    pub at_end: AtEnd,
    /// Length of a reporting interval. Default: 15min.
    #[serde(default = "quarter_hour")]
    pub grid: Span,
    /// Service level threshold for demands that set none. Default: 20s.
    #[serde(default = "twenty_seconds")]
    pub within: Span,
    /// Number of independent replications; `--reps` overrides it.
    #[serde(default = "thirty")]
    pub replications: u32,
    /// Random seed; `--seed` overrides it.
    #[serde(default = "one")]
    pub seed: u64,
    /// The contact types.
    #[serde(default)]
    #[schemars(skip_serializing_if = "Vec::is_empty")]
    pub demand: Vec<Demand>,
    /// The agent groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub group: Vec<Group>,
    /// Pools of AI agents.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ai: Vec<AiPool>,
    /// Channels with limited trunks, or on which an agent handles several contacts at once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub channel: Vec<Channel>,
    /// Periods in which the policy's peak plans are switched on.
    #[serde(default, rename = "peak_plan", skip_serializing_if = "Vec::is_empty")]
    pub peak_periods: Vec<PeakPeriod>,
    /// Outbound campaigns.
    #[serde(default, rename = "campaign", skip_serializing_if = "Vec::is_empty")]
    pub campaigns: Vec<Campaign>,
    /// How agents pause between contacts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Pauses")]
    pub pauses: Option<Pauses>,
    /// Targets and costs for `tidegate plan`; `simulate` ignores them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
    /// Fairness goals; `simulate` reports whether they were met.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fairness: Option<FairnessGoals>,
}

/// What happens to contacts that are queued or being handled when the scenario ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AtEnd {
    /// Arrivals stop, and the last staffing stays until the remaining contacts are finished.
    #[default]
    Finish,
    /// The simulation stops, and the remaining contacts count as open.
    Stop,
}

/// A contact type: its queue, arrivals and handle time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Demand {
    /// The demand's name.
    pub name: String,
    /// A queue of the policy. Default: the demand's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue: Option<String>,
    /// A customer class of the policy. Default: the policy's default class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// Up to four skills, with levels, needed in addition to the queue's; for example a language.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub needs: BTreeMap<String, u8>,
    /// Units of an agent's capacity that one contact takes. Default: 1.
    #[serde(default = "one_unit")]
    pub weight: u16,
    /// A `[[channel]]` with trunks or a slow-down curve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<String>,
    /// Service level threshold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
    /// Contacts that wait longer count as late. They keep waiting unless the policy says otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Span>,
    /// The arrival process. Without it, contacts come only from redials, repeats, transfers and AI handoffs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arrivals: Option<Arrivals>,
    /// How long a customer waits before abandoning. Default: no abandonment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patience: Option<Spread>,
    /// Multipliers on patience, by interval of arrival.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patience_profile: Option<Profile>,
    /// Handle time of an average agent with no other contact.
    pub handle: Spread,
    /// Multipliers on handle time, by interval of arrival.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handle_profile: Option<Profile>,
    /// Wrap-up (ACW) time. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wrap_up: Option<Spread>,
    /// Redials by customers who abandoned or were blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redial: Option<Repeat>,
    /// Repeat contacts by customers whose issue was not resolved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeat: Option<Repeat>,
    /// Transfers at the end of handling.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transfer: Option<Transfer>,
    /// A callback offer for waiting customers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub callback: Option<Callback>,
    /// Mean number of times that an agent answers in one conversation, 1 to 100. Each turn takes one handle time. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turns: Option<f64>,
    /// Time from an answer to the customer's next message. Required with more than one turn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_after: Option<Spread>,
    /// Whether the contacts are e-mail, whose default `assignee_wait` is 8 opening hours instead of 2 minutes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub email: bool,
}

/// An arrival process. Set exactly one of `rate`, `contacts` and `recorded`; the other fields modify it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Arrivals {
    /// Poisson arrivals at a constant rate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// Poisson arrivals with this expected volume in each interval of `grid`. The intervals must cover `length` exactly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contacts: Option<Vec<f64>>,
    /// Interval length for `contacts`, at least 1min.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grid: Option<Span>,
    /// Exact arrival times in ascending order, the same in every replication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded: Option<Vec<Span>>,
    /// Random variation of the volume between days or intervals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busyness: Option<Busyness>,
    /// Phases of a promotion, which multiply the rate or add a burst.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub phase: Vec<Phase>,
    /// Contacts already waiting at the start.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backlog: u32,
}

/// A gamma-distributed multiplier with mean 1 on the arrival rate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Busyness {
    /// Shape of the gamma distribution; its variance is 1 / shape.
    pub shape: f64,
    /// Demands with the same name here share one multiplier. Default: not shared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<String>,
    /// Draw a new multiplier this often. Default: once per replication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Correlation between the normal scores of successive multipliers, from 0 to below 1. Needs `every`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub correlation: f64,
    /// Shape of a second gamma multiplier, drawn once per day. Needs `every`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub day_shape: Option<f64>,
}

/// A period with a higher or lower volume.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    /// The phase's name.
    pub name: String,
    /// Start, measured from the start of the scenario.
    pub from: Span,
    /// Duration.
    pub lasts: Span,
    /// Multiplier on the rate. Default: 1.
    #[serde(default = "one_factor")]
    pub factor: f64,
    /// Expected extra contacts, spread evenly over the phase.
    #[serde(default, skip_serializing_if = "is_default")]
    pub contacts: f64,
}

/// Multipliers by interval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Length of an interval.
    pub grid: Span,
    /// One multiplier per interval; the last applies to all later intervals.
    pub factors: Vec<f64>,
}

/// Customers who make contact again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Repeat {
    /// Share of customers who do, 0 to 1.
    pub share: f64,
    /// Delay before the next attempt.
    pub after: Spread,
    /// Maximum number of further attempts per customer. Default: 3.
    #[serde(default = "three")]
    pub times_max: u8,
}

/// A transfer at the end of handling.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// Share of contacts that are transferred, 0 to 1.
    pub share: f64,
    /// The demand whose queue and handle time apply next. It remains one contact; waits after a transfer are reported separately.
    pub to: String,
}

/// An offer of a callback instead of waiting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Callback {
    /// The wait after which the offer is made.
    pub after: Span,
    /// Share who accept, 0 to 1. They keep their queue position and do not abandon.
    pub accepts: f64,
    /// Share who do not answer the callback, 0 to 1.
    #[serde(default, skip_serializing_if = "is_default")]
    pub not_reached: f64,
    /// Agent time spent on an unanswered callback.
    #[serde(default = "half_minute")]
    pub attempt: Span,
}

impl Scenario {
    /// Whether any channel has a limited number of trunks.
    pub fn has_trunks(&self) -> bool {
        self.channel.iter().any(|channel| channel.trunks.is_some())
    }

    /// Whether any demand has more than one turn.
    pub fn has_turns(&self) -> bool {
        self.demand.iter().any(|demand| demand.mean_turns() > 1.0)
    }

    /// The file's text. Reading it gives this scenario again.
    ///
    /// # Errors
    /// A number that TOML cannot hold; a scenario that [`parse`](super::parse) gave can always be written.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        toml::to_string(self)
    }
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

fn seconds(n: f64) -> Span {
    Span::from_seconds(n).unwrap_or_default()
}

fn quarter_hour() -> Span {
    seconds(900.0)
}

fn twenty_seconds() -> Span {
    seconds(20.0)
}

fn half_minute() -> Span {
    seconds(30.0)
}

fn thirty() -> u32 {
    30
}

fn three() -> u8 {
    3
}

fn one() -> u64 {
    1
}

pub(super) fn one_unit() -> u16 {
    1
}

pub(super) fn one_factor() -> f64 {
    1.0
}
