//! Why so many: the plan's people taken apart, as a sum in a planner's words.
//!
//! Without a question it is about the whole plan, with a time about the interval that it is in, with a group's name about that
//! group. The parts are `tidegate_plan::apart`'s; what stands between its requirement and the plan is shown as what it is: whole
//! people, and the plan's margin.

use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::{Result, Write};
use tidegate_plan::apart::{Apart, ApartError, Cause, Question, paid, replications, take_apart};
use tidegate_plan::{Planned, Staffing};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Crew, Figure};
use tidegate_sim::scenario::{ClockTime, Scenario, Span};

/// What is asked about.
#[derive(Clone, Debug)]
pub struct Asked {
    words: String,
    group: Option<usize>,
    span: Option<(Span, Span)>,
    order: Vec<Cause>,
}

/// What the command says under `why`.
#[derive(Debug, Serialize)]
pub struct Why {
    /// What was asked about; the whole plan without it.
    of: Option<String>,
    /// The order in which causes were added, where one was asked for; the parts are means over all orders without it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    order: Vec<Cause>,
    /// People by cause: they sum to `planned`.
    parts: BTreeMap<&'static str, Figure>,
    /// Load and causes together: the parts but for `rounding` and `margin`.
    requirement: Figure,
    /// The requirement of a run with other seeds.
    independent: Figure,
    /// Whether the two agree within a tenth of an agent, or the half-width of their difference.
    adds_up: bool,
    /// The plan's people, the absent included.
    planned: f64,
    #[serde(skip)]
    apart: Apart,
}

impl Asked {
    /// Reads a time, a group's name, or nothing; with the causes that come first, where one order is asked for.
    pub fn new(scenario: &Scenario, asked: &str, order: &[Cause]) -> std::result::Result<Self, Failure> {
        if let Some(twice) = order.iter().enumerate().find(|(at, cause)| order[..*at].contains(cause)) {
            return Err(Failure::Input(anyhow!("--order: {} is listed twice; name each cause once", twice.1.slug())));
        }
        let group = scenario.group.iter().position(|group| group.name == asked);
        let span = if asked.is_empty() || group.is_some() { None } else { Some(interval(scenario, asked)?) };
        Ok(Self { words: asked.into(), group, span, order: order.to_vec() })
    }
}

/// Takes the plan apart.
pub fn why(setup: &Setup, plan: &Planned, asked: Asked, seed: u64, crew: &dyn Crew) -> std::result::Result<Why, Failure> {
    let scenario = setup.scenario();
    let Asked { words, group, span, order } = asked;
    let targets = scenario.plan.as_ref().map(|plan| plan.target.clone()).unwrap_or_default();
    let people: Staffing<f64> = paid(scenario, &plan.staffing());
    let replications = replications(setup, span);
    let named = (!order.is_empty()).then(|| order.clone());
    let question = Question { setup, people, targets, span, group, order: named, replications, seed };
    let mut apart = take_apart(&question, crew).map_err(|error| match error {
        ApartError::Stopped => Failure::check(error.to_string()),
        error => Failure::Input(anyhow!("--why: {error}")),
    })?;
    let place = |cause: Cause| order.iter().position(|named| *named == cause).unwrap_or(order.len());
    apart.parts.sort_by_key(|part| place(part.cause));
    let order = if order.is_empty() { order } else { apart.parts.iter().map(|part| part.cause).collect() };
    let plain = |mean| Figure { mean: Some(mean), ci95: None, n: apart.requirement.n };
    let mut parts: BTreeMap<&'static str, Figure> = apart.parts.iter().map(|part| (part.cause.slug(), part.agents)).collect();
    parts.extend([("load", apart.load), ("rounding", apart.rounding), ("margin", plain(apart.planned - apart.people))]);
    Ok(Why {
        of: (!words.is_empty()).then_some(words),
        order,
        parts,
        requirement: apart.requirement,
        independent: apart.independent,
        adds_up: apart.adds_up(),
        planned: apart.planned,
        apart,
    })
}

/// The plan's interval that a time is in: `10:00`, or `2/10:00` on the second day, as the plan prints them.
fn interval(scenario: &Scenario, asked: &str) -> std::result::Result<(Span, Span), Failure> {
    let every = scenario.plan.as_ref().map_or(scenario.grid, |plan| plan.interval(scenario)).seconds();
    let found = || {
        let (day, clock) = asked.split_once('/').unwrap_or(("", asked));
        let clock = f64::from(clock.parse::<ClockTime>().ok()?.seconds()) - f64::from(scenario.start.seconds());
        let day: f64 = match day {
            "" => f64::from(u8::from(clock < 0.0)),
            day => f64::from(day.parse::<u16>().ok()?) - 1.0,
        };
        let at = clock + 86_400.0 * day;
        let from = (at / every).floor() * every;
        let until = (from + every).min(scenario.length.seconds());
        (at >= 0.0 && at < scenario.length.seconds()).then_some((Span::from_seconds(from)?, Span::from_seconds(until)?))
    };
    found().ok_or_else(|| {
        let groups: Vec<&str> = scenario.group.iter().map(|group| group.name.as_str()).collect();
        let (from, length) = (scenario.start, scenario.length.seconds() / 3_600.0);
        let groups = groups.join(", ");
        let remedy = format!("give a time within {length} h of {from}, such as --why {from}, or one of the groups: {groups}");
        Failure::Input(anyhow!("--why: \"{asked}\" is neither a time in the scenario nor a group; {remedy}"))
    })
}

/// Prints the sum.
pub fn print(why: &Why, lang: Lang, out: &mut dyn Write) -> Result<()> {
    let apart = &why.apart;
    let of = why.of.as_deref().unwrap_or(lang.say("average over the whole scenario", "全程平均"));
    writeln!(out, "\n{} {:.2} {}: {of}", lang.say("breakdown of", "人数构成："), apart.planned, lang.say("agents", "人"))?;
    if !why.order.is_empty() {
        writeln!(out, "  {}", lang.say("causes are added in the order given with --order", "按指定顺序逐项加入各因素"))?;
    }
    line(out, &apart.load, false, lang.say("workload: volume × AHT", "工作负荷：来量 × 平均处理时长"))?;
    for part in &apart.parts {
        line(out, &part.agents, true, because(part.cause, lang))?;
    }
    line(out, &apart.requirement, false, lang.say("= requirement", "= 人力需求"))?;
    line(out, &apart.rounding, true, lang.say("rounding to whole agents", "取整"))?;
    let margin = why.parts.get("margin").copied().unwrap_or_default();
    let of_plan = "safety margin: confidence, per-interval targets, group mix";
    line(out, &margin, true, lang.say(of_plan, "方案余量：置信度、逐时段达标、各组搭配"))?;
    let planned = Figure { mean: Some(apart.planned), ci95: None, n: 0 };
    line(out, &planned, false, lang.say("= planned agents, including shrinkage", "= 方案人数（含损耗）"))?;
    let [low, high] = apart.independent.ci95.unwrap_or_default();
    let independent = apart.independent.mean.unwrap_or_default();
    let run = lang.say("check: an independent run requires", "另一组种子的独立仿真得出人力需求");
    let apart_by = lang.say("difference", "与上面的和相差");
    writeln!(out, "  {run} {independent:.2} ({low:.2}, {high:.2}); {apart_by} {:.2}", apart.gap())
}

fn line(out: &mut dyn Write, figure: &Figure, signed: bool, words: &str) -> Result<()> {
    // What would be shown as minus nothing is nothing.
    let mean = figure.mean.filter(|mean| mean.abs() >= 0.005).unwrap_or_default();
    let mean = if signed { format!("{mean:+.2}") } else { format!("{mean:.2}") };
    let interval = figure.ci95.map_or(String::new(), |[low, high]| format!("({low:.2}, {high:.2})"));
    writeln!(out, "  {mean:>9}  {interval:18}  {words}")
}

/// A cause as a planner would say it.
const fn because(cause: Cause, lang: Lang) -> &'static str {
    match cause {
        Cause::Randomness => lang.say("random variation in arrivals and handle times", "随机余量：来量和处理时长的随机波动"),
        Cause::Abandonment => lang.say("abandonment: contacts that need no agent", "放弃抵减：放弃的客户不占用坐席"),
        Cause::Pooling => lang.say("pooling: agents serve several queues", "共享抵减：坐席跨技能组互助"),
        Cause::Concurrency => lang.say("concurrency: several contacts per agent", "并发接待：一个坐席同时接待多个会话"),
        Cause::Variation => lang.say("peaks and troughs in volume", "时段起伏：忙闲不均"),
        Cause::Shrinkage => lang.say("shrinkage: paid time not available for contacts", "损耗：部分在编人员不在岗"),
    }
}
