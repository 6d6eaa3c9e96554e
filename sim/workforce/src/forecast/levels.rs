//! Proposes agents' levels from a node's own history. A person puts them into the policy, so nothing is stored here.

use super::node::log_by;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::jobs::{Job, Progress};
use crate::operation::{Operation, Request, post};
use crate::time::{Day, zone};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_core::policy::LevelledAgent;
use tidegate_plan::backtest::BacktestError;
use tidegate_plan::levels;
use tidegate_plan::levels::{AiContact, Levels, Options, Proposal};
use utoipa::ToSchema;

/// The weeks of history that are read.
const WEEKS: i32 = 9;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("levels", start)
            .named("proposeWorkforceLevels", "Propose agents' levels from the history")
            .says("The job's result is a WorkforceLevels. To approve it, activate the policy with its `agent_levels`.")
            .job_returns::<View>()
            .on_node()
            .unaudited("It only calculates, and stores nothing."),
    ]
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceLevelsRequest)]
struct Wanted {
    /// The IANA time zone of the node's days.
    zone: String,
}

/// Shares run from 0 to 1.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLevels)]
struct View {
    /// `recommended`, `unproven`, `too_uneven` or `no_differences`.
    verdict: String,
    /// The policy's table of that name; null if no levels are proposed.
    #[schema(value_type = Option<Object>)]
    agent_levels: Option<serde_json::Value>,
    learned_days: usize,
    evaluated_days: usize,
    within_s: f64,
    /// Null if no levels were simulated.
    evaluation: Option<Evaluation>,
    agents: Vec<AgentRow>,
    ai: Vec<AiRow>,
}

/// Each pair is without and with the proposed levels.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLevelsEvaluation)]
struct Evaluation {
    /// The gain in service level, and the ends of its 95 % interval.
    gain: f64,
    gain_low: f64,
    gain_high: f64,
    /// The first row is of all queues, and has no name.
    queues: Vec<QueueRow>,
    /// Between the 10th and the 90th percentile of agents' occupancy.
    spread: Vec<f64>,
    /// By how much the spread may grow.
    widening_max: f64,
    /// The work of an agent without levels, over their work today.
    new_agent_share: f64,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLevelsQueue)]
struct QueueRow {
    queue: String,
    service_level: Vec<f64>,
    abandonment: Vec<f64>,
    mean_wait_s: Vec<f64>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLevelsAgent)]
struct AgentRow {
    name: String,
    queue: String,
    contacts: u64,
    handle_s: f64,
    resolution: Option<f64>,
    level: i8,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceLevelsAi)]
struct AiRow {
    seat: String,
    queue: String,
    contacts: u64,
    handle_s: f64,
    resolution: Option<f64>,
    handed_over: f64,
    /// Whether the queue's contacts should go to this AI agent first.
    goes_first: bool,
}

fn start(cx: &Context, _: &Request, wanted: Wanted) -> Result<Job> {
    let rules = zone("/zone", &wanted.zone)?;
    cx.centre()?;
    let within_s = super::targets(cx)?.within_s;
    cx.spawn("levels", move |cx: &Context, progress: &Progress| {
        progress.stage(text!("Reading the history", "正在读取历史数据"));
        let centre = cx.centre()?;
        let active = centre.policy()?;
        let today = Day::of(cx.now_ms, &rules);
        let mut ai = Vec::new();
        let log = log_by(centre, today.plus(-7 * WEEKS), today, &rules, |contact, asked| {
            // Mail is work with a deadline, and its time with an agent is mostly waiting.
            let queue = active.queue_named(&contact.queue).filter(|_| contact.channel != "email")?.name.clone();
            let Some((is_contained, (agent, handle_ms))) = contact.contained.zip(contact.handled.as_ref()) else {
                return Some(queue);
            };
            let agent = LevelledAgent::parse(&agent.0)?.to_string();
            let customer = Some(contact.customer);
            ai.push(AiContact { agent, queue, asked, handle_ms: *handle_ms, customer, is_unresolved: !is_contained });
            None
        })?;
        progress.stage(text!("Simulating the levels", "正在仿真坐席等级"));
        let present = &active.policy.agent_levels;
        let by_name = |levels: &BTreeMap<LevelledAgent, i8>| {
            levels.iter().map(|(agent, level)| (format!("{}-{}", agent.seat, agent.removals), *level)).collect()
        };
        let queues = present.queues.iter().map(|(queue, levels)| (queue.clone(), by_name(levels))).collect();
        let options = Options { within_s, present: Levels { weight: present.weight, queues }, ..Options::default() };
        let proposal = levels::propose(&log, &ai, &options, progress).map_err(refused)?;
        let names = centre.people()?.into_iter().map(|person| (person.id.0, person.name)).collect();
        Ok(view(proposal, &names, &options))
    })
}

/// Agents who have left are not shown, and get no level.
fn view(proposal: Proposal, names: &BTreeMap<String, String>, options: &Options) -> View {
    let key_of = |agent: &str| LevelledAgent::parse(agent).filter(|_| names.contains_key(agent));
    let agents = proposal.agents.iter().filter_map(|row| {
        let levels::AgentRow { queue, contacts, handle_s, resolution, level, .. } = row.clone();
        Some(AgentRow { name: names.get(&row.agent)?.clone(), queue, contacts, handle_s, resolution, level })
    });
    let ai = proposal.ai.iter().cloned().map(
        |levels::AiRow { agent, queue, contacts, handle_s, resolution, handed_over, goes_first }| AiRow {
            seat: agent,
            queue,
            contacts,
            handle_s,
            resolution,
            handed_over,
            goes_first,
        },
    );
    let evaluation = proposal.evaluation.as_ref().map(|found| Evaluation {
        gain: found.gain,
        gain_low: found.gain_ci95[0],
        gain_high: found.gain_ci95[1],
        queues: Vec::from_iter(std::iter::once(&found.total).chain(&found.queues).map(|row| QueueRow {
            queue: row.queue.clone(),
            service_level: row.service_level.into(),
            abandonment: row.abandonment.into(),
            mean_wait_s: row.mean_wait_s.into(),
        })),
        spread: found.occupancy.map(|[low, high]| high - low).into(),
        widening_max: options.widening_max,
        new_agent_share: found.new_agent_share,
    });
    View {
        verdict: proposal.verdict.slug().to_owned(),
        agent_levels: proposal.levels.as_ref().map(|levels| levels::as_json(&levels.of_policy(key_of))),
        learned_days: proposal.learned_days,
        evaluated_days: proposal.evaluated_days,
        within_s: options.within_s,
        evaluation,
        agents: agents.collect(),
        ai: ai.collect(),
    }
}

fn refused(error: BacktestError) -> Error {
    match error {
        BacktestError::TooShort { .. } | BacktestError::NoAgents => Error::refused(text!(
            "This needs calls or chats that agents handled on at least nine days.",
            "需要至少九天有坐席接待的通话或在线会话。"
        )),
        error => super::backtest::refused(error),
    }
}
