//! [`Lever`]: a [`Knob`], or one of the numbers that choose among unlike agents.

use super::Knob;
use super::knobs::knobs;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::{Alternative, ONE_Q16, Preferred, Queue, Requirement, Selection, SkipIf, Step};
use tidegate_model::{Level, Millis};
use tidegate_sim::scenario::Scenario;

const S: i64 = 1_000;
const PREFERENCES: [i64; 11] = [-1_800 * S, -600 * S, -120 * S, -30 * S, -10 * S, 0, 10 * S, 30 * S, 120 * S, 600 * S, 1_800 * S];
/// A queue with more kinds of agents gets no preferences: a step has room for no more.
const PROFILES_MAX: usize = 8;
/// A queue that gets spares and has no `overdue_after` gets this one, so that nobody waits for ever beside an idle agent.
const OVERDUE_AFTER_MS: i64 = 600 * S;
/// The name of the first step that [`Lever::Wait`] adds.
pub(super) const PREFERRED: &str = "preferred";
const WAITS: [i64; 7] = [0, 5 * S, 10 * S, 20 * S, 30 * S, 60 * S, 120 * S];

pub(super) type Skills = BTreeMap<String, u8>;

#[derive(Clone, Debug)]
pub(super) enum Lever {
    Knob(Knob),
    /// The weight that all steps of a queue give to the agents with these skills, whom `who` tells from its other agents.
    Prefers {
        queue: usize,
        skills: Skills,
        who: Vec<Alternative>,
    },
    /// How long a contact waits for the most preferred of these kinds of agents, in a queue that was given with one step.
    Wait {
        queue: usize,
        kinds: Vec<Vec<Alternative>>,
    },
    Spares(usize),
    IdleSlope,
}

pub(super) fn serves(queue: &Queue, skills: &Skills) -> bool {
    queue.steps.iter().any(|step| step.admits(|skill, level| skills.get(skill).is_some_and(|own| *own >= level.0)))
}

/// Those that can matter in a scenario.
pub(super) fn levers(policy: &WholePolicy, scenario: &Scenario) -> Vec<Lever> {
    let profiles: BTreeSet<&Skills> = scenario.group.iter().map(|group| &group.skills).collect();
    let mut levers: Vec<Lever> = knobs(policy, scenario).into_iter().map(Lever::Knob).collect();
    if policy.selection == Selection::Random || profiles.len() < 2 {
        return levers;
    }
    for (queue, of) in policy.queues.iter().enumerate() {
        let serving: Vec<&Skills> = profiles.iter().copied().filter(|skills| serves(of, skills)).collect();
        let mut kinds = Vec::new();
        for skills in serving.iter().filter(|_| (2..=PROFILES_MAX).contains(&serving.len())) {
            let Some(who) = telling_apart(skills, &serving, policy) else { continue };
            kinds.push(who.clone());
            levers.push(Lever::Prefers { queue, skills: (*skills).clone(), who });
        }
        if kinds.len() > 1 && matches!(&of.steps[..], [only] if only.name != PREFERRED) {
            levers.push(Lever::Wait { queue, kinds });
        }
    }
    levers.extend((0..policy.queues.len()).filter(|_| policy.queues.len() > 1).map(Lever::Spares));
    levers.push(Lever::IdleSlope);
    levers
}

/// A short expression that `own` meets and the other profiles do not.
fn telling_apart(own: &Skills, all: &[&Skills], policy: &WholePolicy) -> Option<Vec<Alternative>> {
    let level = |skills: &Skills, skill: &str| skills.get(skill).copied().unwrap_or(0);
    let mut who = Alternative { requires: Vec::new(), without: Vec::new() };
    for other in all.iter().filter(|other| **other != own) {
        let has = |asked: &Requirement| level(other, &asked.skill) >= asked.level.0;
        if !who.requires.iter().all(has) || who.without.iter().any(has) {
            continue;
        }
        let above = |more: &Skills, less: &Skills| {
            let (skill, _) =
                more.iter().filter(|(skill, own)| **own > level(less, skill)).min_by_key(|(skill, _)| level(less, skill))?;
            Some(Requirement { skill: skill.clone(), level: Level(level(less, skill) + 1) })
        };
        match above(own, other) {
            Some(asked) => who.requires.push(asked),
            None => who.without.push(above(other, own)?),
        }
    }
    as_parsed(&[who], policy)
}

/// In the form that the policy's parser gives it.
fn as_parsed(any_of: &[Alternative], policy: &WholePolicy) -> Option<Vec<Alternative>> {
    let skills: toml_edit::Array = policy.skills.iter().collect();
    let who = toml_edit::Value::from(expression(any_of));
    let text = format!(
        "name = 'p'\ndefault_queue = 'q'\ndefault_class = 'c'\nskills = {skills}\nclass = [{{ name = 'c' }}]\n\
         queue = [{{ name = 'q', step = [{{ name = 's', who = {who} }}] }}]"
    );
    Some(WholePolicy::parse("", &text).ok()?.queues[0].steps[0].any_of.clone())
}

/// As a policy file writes it.
pub(super) fn expression(any_of: &[Alternative]) -> String {
    let term = |Requirement { skill, level }: &Requirement| {
        let is_plain =
            skill.chars().all(|letter| letter.is_alphanumeric() || letter == '_') && !["and", "or", "not"].contains(&&**skill);
        let skill = if is_plain { skill.clone() } else { format!("'{skill}'") };
        if level.0 > 1 { format!("{skill} >= {}", level.0) } else { skill }
    };
    let all = |one: &Alternative| {
        Vec::from_iter(one.requires.iter().map(term).chain(one.without.iter().map(|lacked| format!("not {}", term(lacked)))))
            .join(" and ")
    };
    Vec::from_iter(any_of.iter().map(all)).join(" or ")
}

fn preference(step: &Step, who: &[Alternative]) -> i64 {
    step.prefers.iter().find(|one| one.any_of == who).map_or(0, |one| one.weight_ms)
}

/// Like `step`, but only for the kinds that it prefers most. None if it prefers none.
fn preferred_step(step: &Step, kinds: &[Vec<Alternative>], lasts: Millis, policy: &WholePolicy) -> Option<Step> {
    let most = kinds.iter().map(|who| preference(step, who)).max()?;
    let (best, others): (Vec<_>, Vec<_>) = kinds.iter().partition(|who| preference(step, who) == most);
    let both = |kind: &Alternative, way: &Alternative| Alternative {
        requires: [&way.requires[..], &kind.requires].concat(),
        without: [&way.without[..], &kind.without].concat(),
    };
    let ways = best.into_iter().flatten().flat_map(|kind| step.any_of.iter().map(move |way| both(kind, way)));
    let any_of = as_parsed(&Vec::from_iter(ways), policy).filter(|_| !others.is_empty())?;
    let name = PREFERRED.to_owned();
    Some(Step {
        name,
        any_of,
        lasts: Some(lasts),
        urgency_q16: ONE_Q16,
        lender: None,
        skip_if: SkipIf::Never,
        relax: BTreeMap::new(),
        preferred_score: None,
        ..step.clone()
    })
}

impl Lever {
    pub(super) fn value(&self, policy: &WholePolicy) -> i64 {
        match self {
            Self::Knob(knob) => knob.value(policy),
            Self::Prefers { queue, who, .. } => preference(&policy.queues[*queue].steps[0], who),
            Self::Wait { queue, .. } => {
                let first = &policy.queues[*queue].steps[0];
                first.lasts.filter(|_| first.name == PREFERRED).map_or(0, |lasts| lasts.0 as i64)
            }
            Self::Spares(queue) => policy.queues[*queue].steps[0].spares.into(),
            Self::IdleSlope => policy.idle_slope_q16,
        }
    }

    pub(super) fn set(&self, policy: &WholePolicy, value: i64) -> WholePolicy {
        let mut policy = policy.clone();
        match self {
            Self::Knob(Knob::Overdue(queue)) if value == i64::MAX && Self::Spares(*queue).value(&policy) > 0 => {}
            Self::Knob(knob) => return knob.set(&policy, value),
            Self::Prefers { queue, who, .. } => {
                for step in &mut policy.queues[*queue].steps {
                    let place = step.prefers.iter().position(|one| one.any_of == *who).unwrap_or(step.prefers.len());
                    let new = (value != 0).then(|| Preferred { any_of: who.clone(), weight_ms: value });
                    step.prefers.splice(place..step.prefers.len().min(place + 1), new);
                }
            }
            Self::Wait { queue, kinds } => {
                policy.queues[*queue].steps.retain(|step| step.name != PREFERRED);
                let first = preferred_step(&policy.queues[*queue].steps[0], kinds, Millis(value as u64), &policy);
                policy.queues[*queue].steps.splice(..0, first.filter(|_| value > 0));
            }
            Self::Spares(queue) => {
                policy.queues[*queue].steps.iter_mut().for_each(|step| step.spares = value as u16);
                if value > 0 && policy.queues[*queue].overdue_after.is_none() {
                    return Knob::Overdue(*queue).set(&policy, OVERDUE_AFTER_MS);
                }
            }
            Self::IdleSlope => policy.idle_slope_q16 = value,
        }
        policy
    }

    /// Its rungs, with what the policy says now among them, rising.
    pub(super) fn ladder(&self, policy: &WholePolicy) -> Vec<i64> {
        let mut ladder = match self {
            Self::Knob(knob) => return knob.ladder(policy),
            Self::Prefers { .. } => PREFERENCES.to_vec(),
            Self::Wait { .. } => WAITS.to_vec(),
            Self::Spares(_) => vec![0, 1, 2, 3],
            Self::IdleSlope => vec![0, ONE_Q16 / 4, ONE_Q16, 4 * ONE_Q16],
        };
        ladder.push(self.value(policy));
        ladder.sort_unstable();
        ladder.dedup();
        ladder
    }
}
