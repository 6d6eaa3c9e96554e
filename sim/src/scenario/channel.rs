//! The `[[channel]]` tables: limited trunks, and the preferred agents that contacts come with.
//!
//! ```toml
//! [[channel]]
//! name = "phone"
//! trunks = 30
//! preferred_agents = [{ group = "managers", score = 100 }, { group = "managers", score = 60 }]
//! ```

use super::check::{Faults, ROWS_MAX};
use super::file::Scenario;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Most trunks of a channel.
pub const TRUNKS_MAX: u32 = 1_000_000;
/// As many as a task can name.
const PREFERRED_AGENTS_MAX: u64 = 20;

/// One preferred agent, drawn for each contact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PreferredAgent {
    /// The group from which the agent is drawn, on shift or not.
    pub group: String,
    /// The agent's score, 0 to 100.
    pub score: u8,
}

/// A channel: how concurrent contacts slow an agent down, and how many lines it has.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Channel {
    /// The channel's name.
    pub name: String,
    /// Handle time multipliers for 1, 2, 3 … concurrent contacts. The first must be 1; the last applies to all higher levels.
    #[serde(default = "no_slow_down")]
    pub slow_down: Vec<f64>,
    /// Lines shared by all demands on this channel. A call that finds them all busy is blocked. Default: unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trunks: Option<u32>,
    /// The preferred agents that each contact on this channel comes with, at most 20. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub preferred_agents: Vec<PreferredAgent>,
}

fn no_slow_down() -> Vec<f64> {
    vec![1.0]
}

impl Channel {
    /// A channel with unlimited lines and no preferred agents.
    pub fn new(name: &str, slow_down: Vec<f64>) -> Self {
        Self { name: name.to_owned(), slow_down, trunks: None, preferred_agents: Vec::new() }
    }
}

/// Checks a file. A part of a scenario that a planner simulates alone may lack a group or a demand.
pub(super) fn check_references(scenario: &Scenario, faults: &mut Faults<'_>) {
    let groups: Vec<String> = scenario.group.iter().map(|group| group.name.clone()).collect();
    for (i, Channel { name, trunks, preferred_agents: agents, .. }) in scenario.channel.iter().enumerate().take(ROWS_MAX) {
        let is_used = scenario.demand.iter().any(|demand| demand.channel.as_ref() == Some(name));
        if trunks.is_some() && !is_used {
            let remedy = format!("add channel = \"{name}\" to each [[demand]] that arrives on these trunks");
            faults.add(&format!("channel[{i}].trunks"), "no demand uses this channel", remedy);
        }
        let field = format!("channel[{i}].preferred_agents");
        faults.count(&field, agents.len() as u64, 0, PREFERRED_AGENTS_MAX);
        if !agents.is_empty() && !is_used {
            faults.add(&field, "no demand uses this channel", format!("add channel = \"{name}\" to a [[demand]]"));
        }
        for (j, agent) in agents.iter().enumerate().take(PREFERRED_AGENTS_MAX as usize) {
            faults.count(&format!("{field}[{j}].score"), agent.score.into(), 0, 100);
            if !groups.contains(&agent.group) {
                faults.unknown(&format!("{field}[{j}].group"), &agent.group, &groups);
            }
        }
    }
}
