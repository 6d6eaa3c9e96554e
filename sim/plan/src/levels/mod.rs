//! Learns from a call log which agents are better at which queue, and proposes that as a policy's `agent_levels`.
//!
//! The earlier days give the estimates and choose among a few sets of levels. The later days only judge the chosen set. Nothing about
//! a customer is used but whether they came back.
//!
//! - `outcomes`: what became of each contact; `estimate`: handle time and resolution, shrunk; `evaluate`: the simulated days.

mod estimate;
mod evaluate;
mod outcomes;

use crate::backtest::{BacktestError, open_days};
use estimate::Estimates;
use evaluate::Simulator;
use outcomes::{Handled, Outcome};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use tidegate_core::policy::{AgentLevels, FileFaults, LEVEL_MAX, LevelledAgent, WholePolicy};
use tidegate_model::Millis;
use tidegate_sim::calibrate::{At, History};
use tidegate_sim::run::Crew;

/// The fewest days to learn from, and to evaluate on.
const DAYS_MIN: [usize; 2] = [6, 3];
/// How much of an agent's strength in all queues counts, beside their strength in one. More gains more, and loads the best agents more.
const OVERALL_SHARES: [f64; 3] = [0.0, 0.5, 1.0];
/// The weights of a level that are tried, in acceptable waits.
const WEIGHTS: [f64; 2] = [0.75, 3.0];
/// The work of an agent without levels, over their work without the proposal, must be in this range.
const NEW_AGENT_SHARE: RangeInclusive<f64> = 0.8..=1.25;
/// An AI agent goes first only after so many contacts, and if it surely resolves this share.
const AI_CONTACTS_MIN: u64 = 30;
const AI_RESOLUTION_MIN: f64 = 0.2;

/// How levels are proposed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The acceptable wait.
    pub within_s: f64,
    /// The weeks at the start to learn from; by default two thirds of the days.
    pub learn_weeks: Option<u32>,
    /// By how much the spread of occupancy may grow.
    pub widening_max: f64,
    /// The levels in force, which the proposal is compared with.
    pub present: Levels,
    /// The simulation's seed.
    pub seed: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self { within_s: 20.0, learn_weeks: None, widening_max: 0.15, present: Levels::default(), seed: 1 }
    }
}

/// A contact that an AI agent had. The log itself has only those of people.
#[derive(Clone, Debug)]
pub struct AiContact {
    /// The AI agent's name.
    pub agent: String,
    /// The queue's name.
    pub queue: String,
    /// When it began.
    pub asked: At,
    /// How long the AI agent had it.
    pub handle_ms: u64,
    /// As in the log.
    pub customer: Option<u64>,
    /// Whether it is known to be unresolved, even if the customer did not come back.
    pub is_unresolved: bool,
}

/// Levels by the names of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Levels {
    /// The score of one level.
    #[serde(rename = "weight_ms")]
    pub weight: Millis,
    /// By queue and agent. Zeroes are left out.
    pub queues: BTreeMap<String, BTreeMap<String, i8>>,
}

/// What the data says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The whole interval of the gain is above zero.
    Recommended,
    /// Agents differ, but the levels may gain nothing.
    Unproven,
    /// All levels that were tried share the work too unevenly.
    TooUneven,
    /// Agents differ no more than by chance.
    NoDifferences,
}

/// The result of [`propose`].
#[derive(Clone, Debug, Serialize)]
pub struct Proposal {
    /// What the data says.
    pub verdict: Verdict,
    /// None unless they are recommended or unproven.
    pub levels: Option<Levels>,
    /// The days that were learned from.
    pub learned_days: usize,
    /// The later days.
    pub evaluated_days: usize,
    /// The share of the learned contacts whose resolution is known.
    pub resolution_known: f64,
    /// The later days, without and with the levels.
    pub evaluation: Option<Evaluation>,
    /// The estimates.
    pub agents: Vec<AgentRow>,
    /// Those of AI agents, over all days.
    pub ai: Vec<AiRow>,
}

/// Each pair is without and with the proposed levels.
#[derive(Clone, Debug, Serialize)]
pub struct Evaluation {
    /// The gain in service level.
    pub gain: f64,
    /// Its interval, from the differences between parts of the days.
    pub gain_ci95: [f64; 2],
    /// All queues.
    pub total: Change,
    /// Each queue.
    pub queues: Vec<Change>,
    /// The 10th and the 90th percentile of agents' occupancy.
    pub occupancy: [[f64; 2]; 2],
    /// The work of an agent without levels among colleagues with them, over their work without the proposal.
    pub new_agent_share: f64,
}

/// One queue without and with the proposed levels.
#[derive(Clone, Debug, Serialize)]
pub struct Change {
    /// Its name; empty for all.
    pub queue: String,
    /// Answered within the acceptable wait.
    pub service_level: [f64; 2],
    /// Abandoned.
    pub abandonment: [f64; 2],
    /// The mean wait.
    pub mean_wait_s: [f64; 2],
}

/// One agent in one queue.
#[derive(Clone, Debug, Serialize)]
pub struct AgentRow {
    /// The agent.
    pub agent: String,
    /// The queue.
    pub queue: String,
    /// Their contacts in it.
    pub contacts: u64,
    /// Their mean handle time, shrunk.
    pub handle_s: f64,
    /// The share of their contacts after which the customer did not come back, shrunk; none if customers are unknown.
    pub resolution: Option<f64>,
    /// The proposed level.
    pub level: i8,
}

/// One AI agent in one queue.
#[derive(Clone, Debug, Serialize)]
pub struct AiRow {
    /// The AI agent.
    pub agent: String,
    /// The queue.
    pub queue: String,
    /// Its contacts in it.
    pub contacts: u64,
    /// Its mean handle time.
    pub handle_s: f64,
    /// As for people.
    pub resolution: Option<f64>,
    /// The share that it handed over.
    pub handed_over: f64,
    /// Whether customers get their resolution sooner if they meet it first.
    pub goes_first: bool,
}

impl Verdict {
    /// Its name in JSON.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Recommended => "recommended",
            Self::Unproven => "unproven",
            Self::TooUneven => "too_uneven",
            Self::NoDifferences => "no_differences",
        }
    }
}

impl Levels {
    fn of(&self, queue: &str, agent: &str) -> i8 {
        self.queues.get(queue).and_then(|levels| levels.get(agent)).copied().unwrap_or(0)
    }

    /// The levels of the agents that `key_of` knows.
    pub fn of_policy(&self, key_of: impl Fn(&str) -> Option<LevelledAgent>) -> AgentLevels {
        let keyed =
            |levels: &BTreeMap<String, i8>| levels.iter().filter_map(|(agent, level)| Some((key_of(agent)?, *level))).collect();
        let queues = self.queues.iter().map(|(queue, levels)| (queue.clone(), keyed(levels)));
        AgentLevels { weight: self.weight, queues: queues.filter(|(_, levels): &(_, BTreeMap<_, _>)| !levels.is_empty()).collect() }
    }
}

impl Evaluation {
    fn is_even_enough(&self, options: &Options) -> bool {
        let [before, after] = self.occupancy.map(|[low, high]| high - low);
        after - before <= options.widening_max && NEW_AGENT_SHARE.contains(&self.new_agent_share)
    }
}

/// Learns levels from the earlier days of `log`, and simulates them on the later ones.
///
/// # Errors
/// [`BacktestError`].
pub fn propose(log: &History, ai: &[AiContact], options: &Options, crew: &dyn Crew) -> Result<Proposal, BacktestError> {
    let days = open_days(log);
    let in_weeks = |weeks: u32| days.partition_point(|day| day.0 < days[0].0 + 7 * i64::from(weeks));
    let (learned, later) = days.split_at(options.learn_weeks.map_or(days.len() * 2 / 3, in_weeks));
    if learned.len() < DAYS_MIN[0] || later.len() < DAYS_MIN[1] {
        return Err(BacktestError::TooShort { days: days.len() as i64 });
    }
    let (people, machines) = outcomes::of(log, ai);
    let earlier = &people[..people.partition_point(|contact| contact.day < later[0])];
    if earlier.is_empty() {
        return Err(BacktestError::NoAgents);
    }
    let estimates = Estimates::learned(earlier);
    let known = earlier.iter().filter(|contact| contact.outcome != Outcome::Unknown).count();
    let mut proposal = Proposal {
        verdict: Verdict::NoDifferences,
        levels: None,
        learned_days: learned.len(),
        evaluated_days: later.len(),
        resolution_known: known as f64 / earlier.len() as f64,
        evaluation: None,
        agents: Vec::new(),
        ai: ai_rows(&machines, &people),
    };
    let candidates = candidates(&estimates, options.within_s);
    if !candidates.is_empty() {
        let simulator = Simulator::new(log, learned, options, crew)?;
        let tried = candidates.iter().zip(simulator.try_out(learned, &estimates, &candidates)?);
        // If all are too uneven, the evaluation of one shows by how much.
        let merit = |found: &Evaluation| found.gain + f64::from(found.is_even_enough(options));
        let best = tried.max_by(|a, b| merit(&a.1).total_cmp(&merit(&b.1)));
        proposal.evaluation = best.as_ref().map(|(levels, _)| simulator.evaluate(later, &people, levels)).transpose()?;
        proposal.verdict = match proposal.evaluation.as_ref().filter(|found| found.is_even_enough(options)) {
            Some(found) if found.gain_ci95[0] > 0.0 => Verdict::Recommended,
            Some(_) => Verdict::Unproven,
            None => Verdict::TooUneven,
        };
        proposal.levels = best.filter(|_| proposal.verdict != Verdict::TooUneven).map(|(levels, _)| levels.clone());
    }
    proposal.agents = estimates.rows(proposal.levels.as_ref().unwrap_or(&Levels::default()));
    Ok(proposal)
}

fn candidates(estimates: &Estimates<'_>, within_s: f64) -> Vec<Levels> {
    // With no level above zero, a new agent is among every queue's first choices, and so is not left idle.
    let tables = OVERALL_SHARES.iter().flat_map(|share| [0, LEVEL_MAX].map(|highest| estimates.levels(*share, highest)));
    let mut tables: BTreeSet<_> = tables.collect();
    tables.retain(|table| !table.is_empty());
    let weights = WEIGHTS.map(|waits| Millis(1_000 * (waits * within_s).round().clamp(1.0, 3_600.0) as u64));
    tables.iter().flat_map(|table| weights.map(|weight| Levels { weight, queues: table.clone() })).collect()
}

/// An AI agent should go first if it resolves more for each second of the customer's time than waiting for a person does.
fn ai_rows(machines: &[Handled<'_>], people: &[Handled<'_>]) -> Vec<AiRow> {
    let mut by_queue: BTreeMap<_, Vec<&Handled<'_>>> = BTreeMap::new();
    machines.iter().for_each(|contact| by_queue.entry((contact.queue, contact.agent)).or_default().push(contact));
    let row = |((queue, agent), own): ((&str, &str), Vec<&Handled<'_>>)| {
        let own = estimate::Sums::of(own, f64::MAX);
        // A queue of its own hands over to any other.
        let has_people = people.iter().any(|contact| contact.queue == queue);
        let theirs = estimate::Sums::of(people.iter().filter(|contact| !has_people || contact.queue == queue), f64::MAX);
        let their_rate = theirs.resolution().unwrap_or(1.0) / (theirs.wait_s() + theirs.handle_s());
        let at_least = own.resolution_at_least();
        AiRow {
            agent: agent.to_owned(),
            queue: queue.to_owned(),
            contacts: own.contacts as u64,
            handle_s: own.handle_s(),
            resolution: own.resolution(),
            handed_over: own.handed_over / own.contacts,
            goes_first: own.contacts as u64 >= AI_CONTACTS_MIN
                && at_least >= AI_RESOLUTION_MIN
                && at_least / own.handle_s() >= their_rate,
        }
    };
    by_queue.into_iter().map(row).collect()
}

/// The table `agent_levels` of a policy.
pub fn as_json(levels: &AgentLevels) -> serde_json::Value {
    let keyed = |own: &BTreeMap<LevelledAgent, i8>| own.iter().map(|(agent, level)| (agent.to_string(), *level)).collect();
    let queues: BTreeMap<_, BTreeMap<_, _>> = levels.queues.iter().map(|(queue, own)| (queue, keyed(own))).collect();
    serde_json::json!({ "weight": crate::tune::span(levels.weight.0 as i64), "queue": queues })
}

/// A policy's text with these levels in place of its own.
///
/// # Errors
/// The text is no policy, or the levels do not fit it.
pub fn write_into(file: &str, text: &str, levels: &AgentLevels) -> Result<String, FileFaults> {
    let Ok(mut document) = text.parse::<toml_edit::DocumentMut>() else {
        return WholePolicy::parse(file, text).map(|_| text.to_owned());
    };
    let mut queues = toml_edit::Table::new();
    queues.set_implicit(true);
    for (queue, own) in &levels.queues {
        queues[queue] = toml_edit::Item::Table(own.iter().map(|(agent, level)| (agent.to_string(), i64::from(*level))).collect());
    }
    let mut table = toml_edit::Table::new();
    table["weight"] = toml_edit::value(crate::tune::span(levels.weight.0 as i64));
    table["queue"] = toml_edit::Item::Table(queues);
    document.remove("agent_levels");
    document["agent_levels"] = toml_edit::Item::Table(table);
    let written = document.to_string();
    WholePolicy::parse(file, &written).map(|_| written)
}
