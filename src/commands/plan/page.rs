//! The plan as a page to read, print and send: what was decided, why so many, and a run of the staffed scenario.
//!
//! That run has customers of its own: the seed is the one after the plan's. Words of causes are short here, because they stand in a picture.

use super::Answer;
use crate::cli::Plan;
use crate::commands::crew::Threads;
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_report::{PlanPage, Reason};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Figure, Outcome, RunConfig, simulate};

/// Fewest replications of the run, so that a day's lines have bands.
const REPLICATIONS_MIN: u32 = 20;

/// What `--json` says under `why`.
#[derive(Deserialize)]
struct Why {
    of: Option<String>,
    parts: BTreeMap<String, Figure>,
    requirement: Figure,
    planned: f64,
}

/// Plays the staffed scenario.
pub fn play(args: &Plan, answer: &Answer, setup: &Setup, crew: &Threads, lang: Lang) -> Result<Outcome, Failure> {
    let (solution, staffed) = (&answer.solution, answer.solution.staffed.clone());
    let replications = u64::from(staffed.replications.max(REPLICATIONS_MIN));
    let seed = solution.plan.seed.wrapping_add(1);
    let played = Setup::with_policy(staffed, &args.scenario.display().to_string(), "", setup.policy().clone());
    let played = played.map_err(|error| Failure::Input(anyhow!("{error}")))?;
    crew.expects(lang.say("simulation for the report: ", "报告仿真：").into(), replications);
    let part = simulate(&played, &RunConfig { seed, replications, antithetic: false, precision: None, shard: (1, 1) }, crew);
    crew.done();
    Ok(Outcome::new(&played, answer.config_sha256.clone(), seed, false, part))
}

/// Writes the page, with the run that [`play`] gave.
pub fn write(page: &Path, answer: &Answer, proof: &Outcome, lang: Lang) -> Result<(), Failure> {
    let reasons = answer.why.as_ref().map(|why| reasons(why, lang)).transpose()?.unwrap_or_default();
    let solution = &answer.solution;
    let language = results::language(lang);
    let content =
        PlanPage { staffed: &solution.staffed, plan: &solution.plan, solution: Some(solution), reasons: &reasons, proof, language };
    results::put(page, &content.to_html())
}

/// The steps from the load to the plan's people, as a planner adds them up.
fn reasons(why: &super::why::Why, lang: Lang) -> anyhow::Result<Vec<Reason>> {
    let why: Why = serde_json::to_value(why).and_then(serde_json::from_value).context("what --json says of the plan's people")?;
    let add = |(slug, name): (&str, &str)| {
        let agents = why.parts.get(slug)?.mean?;
        Some(Reason { name: name.into(), agents, total: false })
    };
    let needed = [
        ("load", lang.say("workload", "工作负荷")),
        ("randomness", lang.say("random variation", "随机余量")),
        ("abandonment", lang.say("abandonment", "放弃抵减")),
        ("pooling", lang.say("pooling across queues", "共享抵减")),
        ("concurrency", lang.say("concurrency", "并发接待")),
        ("variation", lang.say("peaks and troughs", "时段起伏")),
        ("shrinkage", lang.say("shrinkage", "损耗")),
    ];
    let whole = [("rounding", lang.say("rounding", "取整")), ("margin", lang.say("safety margin", "方案余量"))];
    let total = |name: &str, agents| Reason { name: name.into(), agents, total: true };
    let planned = match &why.of {
        Some(of) => format!("{}: {of}", lang.say("planned agents", "计划人数")),
        None => lang.say("planned agents", "计划人数").into(),
    };
    let mut steps: Vec<Reason> = needed.into_iter().filter_map(add).collect();
    steps.push(total(lang.say("requirement", "人力需求"), why.requirement.mean.unwrap_or_default()));
    steps.extend(whole.into_iter().filter_map(add));
    steps.push(total(&planned, why.planned));
    Ok(steps)
}
