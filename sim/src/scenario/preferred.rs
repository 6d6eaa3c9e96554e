//! The preferred agents that the contacts of a `[[channel]]` come with.
//!
//! ```toml
//! [[channel]]
//! name = "accounts"
//! preferred_agents = [{ group = "managers", score = 100 }, { group = "managers", score = 60 }]
//! ```
//! Like trunks, they are held in a reserved entry of `Scenario::channel`: use [`Scenario::preferred_agents`].

use super::check::Faults;
use super::file::{Channel, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Begins the name of such an entry. The channel's name and the list follow as JSON.
pub(super) const MARK: &str = "\0\0";
/// As many as a task can name.
const AGENTS_MAX: u64 = 20;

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

pub(super) fn entry(channel: &str, agents: &[PreferredAgent]) -> Option<Channel> {
    (!agents.is_empty()).then(|| Channel { name: format!("{MARK}{}", serde_json::json!([channel, agents])), slow_down: vec![1.0] })
}

pub(super) fn find(entries: &[Channel], channel: &str) -> Vec<PreferredAgent> {
    let start = format!("{MARK}[{},", serde_json::json!(channel));
    let list = entries.iter().find_map(|entry| entry.name.strip_prefix(&start)?.strip_suffix(']'));
    list.and_then(|list| serde_json::from_str(list).ok()).unwrap_or_default()
}

impl Scenario {
    /// The preferred agents that each contact of a channel comes with.
    pub fn preferred_agents(&self, channel: &str) -> Vec<PreferredAgent> {
        find(&self.channel, channel)
    }
}

/// Checks a file. A part of a scenario that a planner simulates alone may lack a group or a demand.
pub(super) fn check(scenario: &Scenario, faults: &mut Faults<'_>) {
    let groups: Vec<String> = scenario.group.iter().map(|group| group.name.clone()).collect();
    for (i, Channel { name, .. }) in scenario.channels().enumerate().take(super::ROWS_MAX) {
        let (field, agents) = (format!("channel[{i}].preferred_agents"), scenario.preferred_agents(name));
        faults.count(&field, agents.len() as u64, 0, AGENTS_MAX);
        if !agents.is_empty() && !scenario.demand.iter().any(|demand| demand.channel.as_ref() == Some(name)) {
            faults.add(&field, "no demand uses this channel", format!("add channel = \"{name}\" to a [[demand]]"));
        }
        for (j, agent) in agents.iter().enumerate().take(AGENTS_MAX as usize) {
            faults.count(&format!("{field}[{j}].score"), agent.score.into(), 0, 100);
            if !groups.contains(&agent.group) {
                faults.unknown(&format!("{field}[{j}].group"), &agent.group, &groups);
            }
        }
    }
}
