//! Settings of queues and steps that need version 8 of the routing logic: [`QueueRouting`] and [`StepRouting`].
//!
//! [`Queue`] is exhaustive and cannot gain a field, and planners pass policies around as plain values. So these settings are held in
//! one reserved entry of `Queue::replaces`, and follow the policy into every copy, log entry and snapshot. The entry is longer than
//! any name, so an older release refuses the policy. Only this module knows that form.

use super::check::{PolicyFault, fault, span};
use super::plan::rule_of;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_matcher::market::{Rule, check_rule};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{Policy, Queue, RANDOM_LEVEL_WEIGHT, Selection};
use tidegate_model::{Level, Millis, SkillName};

/// Most agents to whom a contact is offered at once.
pub const OFFERS_AT_ONCE_MAX: u8 = 50;
/// The key of `relax` that means every skill.
pub(super) const EVERY_SKILL: &str = "*";
pub(super) const DEFAULT_LEVEL_WEIGHT: Millis = Millis(60_000);
/// Begins the entry and names its format: postcard, one character per byte, padded with zeros.
const MARK: &str = "\0routing1:";

/// How a queue chooses among free agents.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum QueueSelection {
    /// By this rule.
    By(Selection),
    /// At random among those with the highest score.
    Random,
}

/// When a contact leaves a step before its time. The step's agents may still take it later.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Unavailable {
    /// None of the step's agents is Ready, busy or not.
    NoReadyAgent,
    /// None of them can take the contact now.
    NoFreeAgent,
}

/// The newer settings of a step.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StepRouting {
    /// Caps on the levels that the contact itself asks for, from this step on. Level 0 drops the skill; `*` means every skill.
    pub relax: BTreeMap<String, Level>,
    /// Only the contact's preferred agents with at least this score may serve at this step.
    pub preferred_score: Option<u8>,
    /// When the step is skipped.
    pub skip_if: Option<Unavailable>,
}

/// The newer settings of a queue.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct QueueRouting {
    /// Replaces the policy's selection.
    pub selection: Option<QueueSelection>,
    /// To how many agents a contact is offered at once; none for one.
    pub offer_to: Option<u8>,
    /// New contacts go to the overflow queue while the expected wait is longer than this.
    pub overflow_wait_over: Option<Millis>,
    /// For how long after a served contact a message returns to its queue, class and agent; none for two minutes.
    pub follow_up_within: Option<Millis>,
    /// By the name of the step.
    pub steps: BTreeMap<String, StepRouting>,
}

/// Whether an entry of `Queue::replaces` holds settings instead of a name.
pub(super) fn is_entry(name: &str) -> bool {
    name.len() > NAME_BYTES_MAX && name.starts_with(MARK)
}

impl QueueRouting {
    /// First version of the routing logic that accepts other settings than the defaults.
    pub const SINCE: u32 = 8;

    /// The settings of a queue of a checked policy.
    pub fn of(queue: &Queue) -> Self {
        Self::read(queue).unwrap_or_default()
    }

    /// Whether a queue has any.
    pub fn is_set(queue: &Queue) -> bool {
        queue.replaces.iter().any(|name| is_entry(name))
    }

    fn read(queue: &Queue) -> Option<Self> {
        let Some(entry) = queue.replaces.iter().find(|name| is_entry(name)) else { return Some(Self::default()) };
        let bytes: Option<Vec<u8>> = entry[MARK.len()..].chars().map(|c| u8::try_from(c).ok()).collect();
        postcard::from_bytes(&bytes?).ok()
    }

    /// Makes them the settings of a queue.
    pub fn store(mut self, queue: &mut Queue) {
        queue.replaces.retain(|name| !is_entry(name));
        self.steps.retain(|_, step| *step != StepRouting::default());
        if self != Self::default() {
            let mut bytes = postcard::to_extend(&self, Vec::from(MARK)).unwrap_or_default();
            bytes.resize(bytes.len().max(NAME_BYTES_MAX + 1), 0);
            queue.replaces.push(bytes.into_iter().map(char::from).collect());
        }
    }

    /// What is left at this step of a skill that a contact asks for; none once it is dropped.
    pub fn needed_level(&self, queue: &Queue, step: usize, skill: SkillName, level: Level) -> Option<Level> {
        relaxed(queue.steps.iter().take(step + 1).filter_map(|step| self.steps.get(&step.name)), skill, level)
    }

    /// Selection and level weight for the matcher.
    pub(super) fn rule(&self, policy: &Policy) -> Option<(Selection, i64)> {
        Some(match self.selection? {
            QueueSelection::Random => (Selection::LongestIdle, RANDOM_LEVEL_WEIGHT),
            QueueSelection::By(selection) if policy.is_random() => (selection, DEFAULT_LEVEL_WEIGHT.0 as i64),
            QueueSelection::By(selection) => (selection, policy.level_weight_ms),
        })
    }
}

/// What is left of a contact's skill after these steps.
pub(super) fn relaxed<'a>(steps: impl Iterator<Item = &'a StepRouting>, skill: SkillName, level: Level) -> Option<Level> {
    let caps = steps.flat_map(|step| &step.relax).filter(|(name, _)| *name == EVERY_SKILL || SkillName::of(name) == skill);
    caps.map(|(_, cap)| *cap).min().map_or(Some(level), |cap| (cap > Level(0)).then_some(cap.min(level)))
}

pub(super) fn check(queue: &Queue, policy: &Policy, skills: &BTreeSet<&str>) -> Result<(), PolicyFault> {
    let at = |field: &str| alloc::format!("queue \"{}\".{field}", queue.name);
    let routing = QueueRouting::read(queue).ok_or_else(|| fault(at("replaces"), "a name is too long"))?;
    if let Some((selection, level_weight_ms)) = routing.rule(policy) {
        check_rule(&Rule { selection, level_weight_ms, ..rule_of(policy) }).map_err(|error| fault(at("selection"), error))?;
    }
    if let Some(count) = routing.offer_to.filter(|count| !(1..=OFFERS_AT_ONCE_MAX).contains(count)) {
        return Err(fault(at("offer_to"), alloc::format!("expected 1 to {OFFERS_AT_ONCE_MAX}, found {count}")));
    }
    span(at("follow_up_within"), routing.follow_up_within.unwrap_or_default(), Millis(0))?;
    if let Some(wait) = routing.overflow_wait_over {
        span(at("overflow_wait_over"), wait, Millis(0))?;
        if queue.overflow.is_none() {
            return Err(fault(at("overflow_wait_over"), "needs a queue to overflow to: overflow = \"…\""));
        }
    }
    for (i, step) in queue.steps.iter().enumerate() {
        let Some(rules) = routing.steps.get(&step.name) else { continue };
        let (field, problem) = match (rules.preferred_score, queue.steps.get(i + 1)) {
            (Some(101..), _) => ("preferred_score", "expected 0 to 100"),
            (Some(_), None) => ("preferred_score", "the last step must be open to other agents: add a step after this one"),
            (Some(_), Some(next)) if next.lender.is_some() => {
                ("preferred_score", "the next step has a lender and may never begin: add a step between them")
            }
            (None, None) if rules.skip_if.is_some() => ("skip_if", "the last step cannot be skipped: add a step after this one"),
            _ if rules.relax.values().any(|level| *level > Level::MAX) => ("relax", "a level must be 0 to 10"),
            _ if rules.relax.keys().any(|skill| skill != EVERY_SKILL && !skills.contains(skill.as_str())) => {
                ("relax", "a skill is not declared in skills")
            }
            _ => continue,
        };
        return Err(fault(at(&alloc::format!("step \"{}\".{field}", step.name)), problem));
    }
    Ok(())
}
