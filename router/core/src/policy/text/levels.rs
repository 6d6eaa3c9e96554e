//! The table `[agent_levels]`.

use super::Faults;
use crate::policy::levels::{AgentLevels, LevelledAgent};
use crate::policy::spanned::Spanned;
use alloc::collections::BTreeMap;
use alloc::string::String;
use serde::Deserialize;
use tidegate_model::Millis;

/// Agents' levels, which change their scores but not whom they may serve (docs/guides/planning/levels.md).
#[derive(Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "AgentLevels"))]
#[serde(deny_unknown_fields)]
pub(super) struct RawLevels {
    /// Score for each level, at most an hour.
    weight: Spanned<String>,
    /// For each queue, levels by seat; `7-1` is the agent who got seat 7 after one was removed. Not with `spares`. Each level
    /// in use takes one of a step's eight `prefers`.
    #[serde(default)]
    queue: BTreeMap<String, BTreeMap<String, Spanned<i8>>>,
}

pub(super) fn build(raw: &RawLevels, faults: &mut Faults<'_>) -> AgentLevels {
    let mut levels =
        AgentLevels { weight: faults.span("agent_levels.weight", Some(&raw.weight), Millis(0)), queues: BTreeMap::new() };
    for (queue, agents) in &raw.queue {
        for (key, level) in agents {
            let own = levels.queues.entry(queue.clone()).or_default();
            let problem = match LevelledAgent::parse(key).map(|agent| own.insert(agent, *level.get_ref())) {
                Some(None) => continue,
                Some(Some(_)) => alloc::format!("agent {key} is listed twice"),
                None => alloc::format!("\"{key}\" is not an agent's seat"),
            };
            faults.add(level.span().start, "agent_levels.queue", problem, String::new());
        }
    }
    if levels.is_empty() { AgentLevels::default() } else { levels }
}
