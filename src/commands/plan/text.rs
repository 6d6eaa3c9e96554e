//! A plan for people: agents by group and interval, targets with what was seen, cost beside rules of thumb.

use crate::commands::columns::{left, right};
use crate::say::Lang;
use std::io::{Result, Write};
use tidegate_plan::{Compared, Held, Planned, Standing};
use tidegate_sim::run::Figure;
use tidegate_sim::scenario::Scenario;

/// Prints the plan.
pub fn print(scenario: &Scenario, plan: &Planned, lang: Lang, out: &mut dyn Write) -> Result<()> {
    let standing = match plan.standing {
        Standing::Shown => lang.say("the required staffing meets the targets", "所需人力可达成目标"),
        Standing::NotShown => lang.say("targets NOT CONFIRMED", "未能确认达标"),
        Standing::Stopped => lang.say("stopped early, not validated", "提前中止，未经检验"),
    };
    let sure = 100.0 * plan.confidence;
    writeln!(
        out,
        "{}: {standing} ({} {sure} %, {} {})",
        plan.scenario,
        lang.say("confidence", "置信度"),
        lang.say("seed", "种子"),
        plan.seed
    )?;
    agents(scenario, plan, lang, out)?;
    writeln!(out, "\n{}", lang.say("targets, validated on fresh simulated traffic", "目标（用新的仿真话务检验）"))?;
    for one in plan.worst() {
        let good = if one.holds { lang.say("met", "达标") } else { lang.say("not confirmed", "未确认") };
        writeln!(out, "  {}: {}, {good}", asked(scenario, &one, lang), held(scenario, &one, lang))?;
    }
    if !plan.compared.is_empty() {
        compared(scenario, plan, lang, out)?;
    }
    writeln!(out, "\n{} {}\ndigest {}", plan.replications, lang.say("replications", "次仿真"), plan.digest)
}

fn agents(scenario: &Scenario, plan: &Planned, lang: Lang, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "\n{}", lang.say("agents required (before rounding)", "所需坐席（取整前）"))?;
    let widths: Vec<usize> = plan.groups.iter().map(|group| group.name.chars().count().max(14)).collect();
    write!(out, "  {:15}", "")?;
    for (group, width) in plan.groups.iter().zip(&widths) {
        write!(out, "  {}", right(&group.name, *width))?;
    }
    writeln!(out)?;
    let intervals = plan.groups.first().map_or(0, |group| group.agents.len());
    let row = |i: usize| -> Vec<String> {
        plan.groups.iter().map(|group| format!("{} ({:.1})", group.agents[i], group.fractional[i])).collect()
    };
    let mut from = 0;
    for i in 1..=intervals {
        // Intervals that are alike stand in one line.
        if i < intervals && row(i) == row(from) {
            continue;
        }
        let end = (i as f64 * plan.interval_s).min(scenario.length.seconds());
        write!(out, "  {:15}", format!("{}-{}", clock(scenario, from as f64 * plan.interval_s), clock(scenario, end)))?;
        for (cell, width) in row(from).iter().zip(&widths) {
            write!(out, "  {cell:>width$}")?;
        }
        writeln!(out)?;
        from = i;
    }
    write!(out, "  {}", left(lang.say("agent hours", "工时"), 15))?;
    for (group, width) in plan.groups.iter().zip(&widths) {
        write!(out, "  {:>width$.1}", group.hours)?;
    }
    writeln!(out)?;
    for pool in &plan.pools {
        writeln!(
            out,
            "  {}: {} {} ({} {:.1})",
            pool.name,
            pool.slots,
            lang.say("slots", "并发"),
            lang.say("cost", "成本"),
            pool.cost
        )?;
    }
    writeln!(out, "  {}  {:.1}", left(lang.say("cost", "成本"), 15), plan.cost)
}

fn compared(scenario: &Scenario, plan: &Planned, lang: Lang, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "\n{}", lang.say("compared with rules of thumb on the same traffic", "与经验法对比（相同话务）"))?;
    let head = [lang.say("cost", "成本"), lang.say("adjusted cost", "达标成本"), lang.say("unadjusted result", "未调整的结果")];
    writeln!(out, "  {:26} {} {}  {}", "", right(head[0], 10), right(head[1], 14), head[2])?;
    let line = |out: &mut dyn Write, name: &str, cost: f64, made: Option<f64>, targets: &[Held], holds: bool| {
        let made = made.map_or("-".into(), |cost| format!("{cost:.1}"));
        let good = if holds { lang.say("met", "达标") } else { lang.say("missed", "未达标") };
        let seen: Vec<String> = targets.iter().map(|held| amount(scenario, held, held.seen.mean)).collect();
        writeln!(out, "  {} {cost:>10.1} {made:>14}  {good}: {}", left(name, 26), seen.join(", "))
    };
    line(out, lang.say("this plan", "本方案"), plan.cost, Some(plan.cost), &plan.worst(), plan.standing == Standing::Shown)?;
    for Compared { name, cost, targets, holds, cost_when_it_holds } in &plan.compared {
        line(out, name, *cost, *cost_when_it_holds, targets, *holds)?;
    }
    Ok(())
}

/// What was seen of a target, with its interval.
pub fn held(scenario: &Scenario, held: &Held, lang: Lang) -> String {
    let Figure { mean, ci95, n } = held.seen;
    let [low, high] = ci95.map_or([None, None], |[low, high]| [Some(low), Some(high)]);
    let seen = amount(scenario, held, mean);
    let at =
        held.from_s.map_or(String::new(), |from| format!("{} {}: ", lang.say("worst interval", "最差时段"), clock(scenario, from)));
    format!("{at}{seen} ({}, {}; n {n})", amount(scenario, held, low), amount(scenario, held, high))
}

pub fn asked(scenario: &Scenario, held: &Held, lang: Lang) -> String {
    let target = scenario.plan.as_ref().and_then(|plan| plan.target.get(held.target));
    let of = target.and_then(|target| target.demand.as_deref()).unwrap_or(lang.say("all", "全部"));
    let asked = amount(scenario, held, Some(held.asked));
    let what = match target {
        Some(target) if target.served_within.is_some() => format!("{} ≥ {asked}", lang.say("service level", "服务水平")),
        Some(target) if target.abandoned.is_some() => format!("{} ≤ {asked}", lang.say("abandonment", "放弃率")),
        _ => format!("{} ≤ {asked}", lang.say("mean wait", "平均等待")),
    };
    format!("{of}, {what}")
}

/// A share as a percentage, a wait in seconds: as the target is.
fn amount(scenario: &Scenario, held: &Held, value: Option<f64>) -> String {
    let target = scenario.plan.as_ref().and_then(|plan| plan.target.get(held.target));
    match (value, target.is_some_and(|target| target.wait.is_some())) {
        (None, _) => "-".into(),
        (Some(value), true) => format!("{value:.1} s"),
        (Some(value), false) => format!("{:.1} %", 100.0 * value),
    }
}

/// What the clock shows so many seconds after the start; with the day's number where there are several.
pub fn clock(scenario: &Scenario, seconds: f64) -> String {
    let at = u64::from(scenario.start.seconds()) + seconds.round() as u64;
    let (day, minute) = (at / 86_400, at / 60 % 1_440);
    let clock = format!("{:02}:{:02}", minute / 60, minute % 60);
    if scenario.length.seconds() > 86_400.0 { format!("{}/{clock}", day + 1) } else { clock }
}
