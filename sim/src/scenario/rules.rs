//! Rules of shifts: what people may be asked to work, and what it costs to have too many or too few there.
//!
//! Moments of a kind of shift count from the scenario's start and return every 24 hours, so that a week is written like a day. These
//! are tables of the file only: whether they fit each other is judged in `work`, what can be made of them by `tidegate-plan`.

use super::file::is_default;
use super::quantity::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A shift type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShiftRule {
    /// The shift's name.
    pub name: String,
    /// Groups that may work it. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub group: Vec<String>,
    /// Duration, including breaks.
    pub lasts: Span,
    /// Earliest start, measured from the start of the scenario. It repeats every 24 hours.
    #[serde(default, skip_serializing_if = "is_default")]
    pub earliest: Span,
    /// Latest start, less than 24 hours after the earliest. Default: the latest that fits the scenario.
    /// In a scenario of 24 hours or of whole weeks, a shift that runs past the end continues at the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest: Option<Span>,
    /// Step between possible start times. Default: the scenario's grid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Maximum number of agents, over all groups, who start this shift in 24 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agents_max: Option<u32>,
    /// Breaks, in order.
    #[serde(default, rename = "break", skip_serializing_if = "Vec::is_empty")]
    pub pauses: Vec<BreakRule>,
}

/// A break that starts within a window of the shift.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BreakRule {
    /// Earliest start, measured from the start of the shift.
    pub earliest: Span,
    /// Latest start. Default: the earliest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest: Option<Span>,
    /// Duration.
    pub lasts: Span,
    /// Whether it is paid.
    #[serde(default, skip_serializing_if = "is_default")]
    pub paid: bool,
}

impl BreakRule {
    /// Latest beginning, after so long in the shift.
    pub fn latest(&self) -> Span {
        self.latest.unwrap_or(self.earliest)
    }
}

/// Working-time rules for each agent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct People {
    /// Minimum rest between two shifts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rest: Span,
    /// Maximum number of shifts in any seven consecutive days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shifts_a_week: Option<u8>,
    /// Names of the agents, by group. A group without names has as many agents as it needs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub names: BTreeMap<String, Vec<String>>,
}

/// Costs of understaffing and overstaffing, in paid hours of the most expensive group.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cover {
    /// Cost of one missing agent hour. Default: 100, so that a gap of 15 minutes justifies a shift.
    #[serde(default = "hundred")]
    pub under: f64,
    /// Cost of one surplus agent hour, in addition to its pay. Default: 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub over: f64,
}

impl Default for Cover {
    fn default() -> Self {
        Self { under: hundred(), over: 0.0 }
    }
}

fn hundred() -> f64 {
    100.0
}
