//! [`AgentLevels`]: which agents are better or worse at a queue than their colleagues.
//!
//! A level reaches the matcher as a mark on the agent, and as preferences of the queue's lanes for that mark. No lane requires a mark,
//! so a level changes scores and never who is eligible.

use super::WholePolicy;
use super::check::{PolicyFault, fault};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Need, PREFERENCES_MAX, Preference, Skill};
use tidegate_model::name::mix;
use tidegate_model::{Level, Millis, QueueName, SkillName};

/// Levels run from minus this to this. An agent who has none is at zero.
pub const LEVEL_MAX: i8 = 3;
const WEIGHT_MAX: Millis = Millis(3_600_000);
/// Tell a queue's two marks from each other and from skills. They are stored.
const ABOVE: u64 = 0x1e7e_15ab_07e0_0001;
const BELOW: u64 = 0x1e7e_15be_1070_0002;

/// One person. A seat's next agent is another, and inherits no level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LevelledAgent {
    /// Their seat.
    pub seat: u64,
    /// How many agents were removed from it before them.
    pub removals: u32,
}

/// A policy's `[agent_levels]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentLevels {
    /// The score of one level.
    pub weight: Millis,
    /// By the queue's name.
    pub queues: BTreeMap<String, BTreeMap<LevelledAgent, i8>>,
}

impl LevelledAgent {
    /// Reads `SEAT` or `SEAT-REMOVALS`.
    pub fn parse(text: &str) -> Option<Self> {
        let (seat, removals) = text.split_once('-').unwrap_or((text, "0"));
        Some(Self { seat: seat.parse().ok().filter(|seat| *seat > 0)?, removals: removals.parse().ok()? })
    }
}

impl core::fmt::Display for LevelledAgent {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        if self.removals == 0 { write!(f, "{}", self.seat) } else { write!(f, "{}-{}", self.seat, self.removals) }
    }
}

fn mark(queue: &str, level: i8) -> Skill {
    let side = if level > 0 { ABOVE } else { BELOW };
    Skill { skill: SkillName(mix(QueueName::of(queue).0 ^ side)), level: Level(level.unsigned_abs()) }
}

impl AgentLevels {
    /// Whether no queue has any.
    pub fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    /// None if the queue has no levels at all.
    pub(crate) fn level(&self, queue: &str, agent: LevelledAgent) -> Option<i8> {
        Some(self.queues.get(queue)?.get(&agent).copied().unwrap_or(0))
    }

    pub(crate) fn marks(&self, agent: LevelledAgent) -> impl Iterator<Item = Skill> {
        let own = self.queues.iter().filter_map(move |(queue, levels)| Some((queue, *levels.get(&agent)?)));
        own.filter(|(_, level)| *level != 0).map(|(queue, level)| mark(queue, level))
    }

    /// One for each level away from zero, so that they add up to the level times the weight.
    pub(crate) fn preferences(&self, queue: &str) -> Vec<Preference> {
        let levels = || self.queues.get(queue).into_iter().flat_map(BTreeMap::values).copied();
        let used = levels().fold(0, i8::min)..=levels().fold(0, i8::max);
        let preference = |level: i8| Preference {
            who: Need::all(alloc::vec![mark(queue, level)]),
            weight_ms: i64::from(level.signum()) * self.weight.0 as i64,
        };
        used.filter(|level| *level != 0).map(preference).collect()
    }

    pub(super) fn check(&self, policy: &WholePolicy) -> Result<(), PolicyFault> {
        if self.is_empty() {
            return Ok(());
        }
        if !(Millis(1)..=WEIGHT_MAX).contains(&self.weight) {
            return Err(fault("agent_levels.weight".into(), "expected more than 0 and at most an hour"));
        }
        // Agents with different levels have different profiles, and each would be held back as the last of its own.
        if policy.queues.iter().flat_map(|queue| &queue.steps).any(|step| step.spares > 0) {
            return Err(fault("agent_levels".into(), "levels cannot be combined with spares"));
        }
        for (name, levels) in &self.queues {
            let field = || alloc::format!("agent_levels.queue.{name}");
            let queue = policy.queue(name).ok_or_else(|| fault(field(), "the policy has no such queue"))?;
            if levels.values().any(|level| !(-LEVEL_MAX..=LEVEL_MAX).contains(level)) {
                return Err(fault(field(), "expected levels from -3 to 3"));
            }
            let room = PREFERENCES_MAX - self.preferences(name).len();
            let weighs =
                |step: &tidegate_model::policy::Step| step.prefers.iter().map(|one| one.weight_ms.unsigned_abs()).sum::<u64>();
            if queue.steps.iter().any(|step| step.prefers.len() > room || weighs(step) > 1 << 37) {
                return Err(fault(field(), alloc::format!("with these levels, a step may have at most {room} entries in prefers")));
            }
        }
        Ok(())
    }
}
