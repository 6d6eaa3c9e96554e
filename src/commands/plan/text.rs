//! A plan for people: agents by group and interval, targets with what was seen, cost beside rules of thumb.

use crate::commands::columns::{left, right};
use crate::say::Lang;
use std::io::{Result, Write};
use tidegate_plan::solve::{Occupancy, Solution};
use tidegate_plan::{Compared, Held, Planned, Standing};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::run::Figure;
use tidegate_sim::scenario::{Over, Scenario};

/// The verdict on the whole plan: on its shifts, where it has any.
pub fn headline(scenario: &Scenario, solution: &Solution, lang: Lang) -> String {
    let plan = &solution.plan;
    let standing = match (plan.standing, solution.shifts.as_ref().map(|made| &made.scored)) {
        (Standing::Stopped, _) => lang.say("stopped early, not validated", "提前中止，未经检验"),
        (Standing::Shown, None) => lang.say("the required staffing meets the targets", "所需人力可达成目标"),
        (Standing::NotShown, None) => lang.say("targets NOT CONFIRMED", "未能确认达标"),
        (Standing::Shown, Some(_)) => lang.say("the shifts meet the targets", "班次可达成目标"),
        (Standing::NotShown, Some(scored)) if scored.holds => {
            lang.say("the roster BREAKS working-time rules", "排班表违反工时规则")
        }
        (Standing::NotShown, Some(scored)) if scored.targets.iter().any(|held| is_missed(scenario, held)) => {
            lang.say("the shifts FAIL to meet the targets", "班次未能达标")
        }
        (Standing::NotShown, Some(_)) => lang.say("the shifts are NOT CONFIRMED to meet the targets", "未能确认班次达标"),
    };
    let (confidence, seed) = (lang.say("confidence", "置信度"), lang.say("seed", "种子"));
    format!("{}: {standing} ({confidence} {} %, {seed} {})", plan.scenario, 100.0 * plan.confidence, plan.seed)
}

/// Whether the whole confidence interval lies on the wrong side of the target.
fn is_missed(scenario: &Scenario, held: &Held) -> bool {
    let at_least = scenario.plan.as_ref().is_some_and(|plan| plan.target[held.target].served_within.is_some());
    held.seen.ci95.is_some_and(|[low, high]| if at_least { high < held.asked } else { low > held.asked })
}

fn verdict(holds: bool, missed: bool, lang: Lang) -> &'static str {
    match (holds, missed) {
        (true, _) => lang.say("met", "达标"),
        (false, true) => lang.say("missed", "未达标"),
        (false, false) => lang.say("not confirmed", "未确认"),
    }
}

/// A target, what was seen of it, and whether it is met.
pub fn target(scenario: &Scenario, one: &Held, lang: Lang) -> String {
    format!("{}: {}, {}", asked(scenario, one, lang), held(scenario, one, lang), verdict(one.holds, is_missed(scenario, one), lang))
}

/// The occupancy cap, the highest occupancy, and whether the cap is met.
pub fn occupancy(scenario: &Scenario, occupancy: &Occupancy, lang: Lang) -> String {
    let Occupancy { cap, from_s, highest, holds, .. } = *occupancy;
    let [name, worst] = [lang.say("occupancy", "占用率"), lang.say("worst interval", "最差时段")];
    let (at, seen) = (clock(scenario, from_s), 100.0 * highest.mean.unwrap_or(0.0));
    let missed = highest.ci95.is_some_and(|[low, _]| low > cap);
    format!("{name} ≤ {:.1} %: {worst} {at}: {seen:.1} %, {}", 100.0 * cap, verdict(holds, missed, lang))
}

/// Prints the verdict and the requirement.
pub fn print(scenario: &Scenario, solution: &Solution, lang: Lang, out: &mut dyn Write) -> Result<()> {
    let plan = &solution.plan;
    writeln!(out, "{}", headline(scenario, solution, lang))?;
    agents(scenario, solution, lang, out)?;
    let heading = match solution.shifts {
        Some(_) => lang.say("targets with exactly the required agents, before shifts", "恰好按所需人力配置时的目标（排班之前）"),
        None => lang.say("targets, validated on fresh simulated traffic", "目标（用新的仿真话务检验）"),
    };
    // Rostering by agent simulates only shifts, whose targets are printed with them.
    if solution.shifts.as_ref().is_none_or(|made| made.scored.targets != plan.targets) {
        writeln!(out, "\n{heading}")?;
        plan.worst().iter().try_for_each(|one| writeln!(out, "  {}", target(scenario, one, lang)))?;
    }
    if let (Some(highest), None) = (&solution.checks.occupancy, &solution.shifts) {
        writeln!(out, "  {}", occupancy(scenario, highest, lang))?;
    }
    if !plan.compared.is_empty() {
        compared(scenario, plan, lang, out)?;
    }
    writeln!(out, "\n{} {}\ndigest {}", plan.replications, lang.say("replications", "次仿真"), plan.digest)
}

/// A table with a column for each group. Consecutive intervals that are alike stand in one line.
fn by_interval(scenario: &Scenario, plan: &Planned, cell: impl Fn(usize, usize) -> String, out: &mut dyn Write) -> Result<()> {
    line(plan, "", |g| plan.groups[g].name.clone(), out)?;
    let intervals: Vec<usize> = (0..plan.groups.first().map_or(0, |group| group.agents.len())).collect();
    intervals.chunk_by(|a, b| (0..plan.groups.len()).all(|g| cell(g, *a) == cell(g, *b))).try_for_each(|alike| {
        let at = |interval: usize| (interval as f64 * plan.interval_s).min(scenario.length.seconds());
        line(plan, &period(scenario, at(alike[0]), at(alike[0] + alike.len())), |g| cell(g, alike[0]), out)
    })
}

/// From one time after the start to another. The end has no date if that is within a day.
pub fn period(scenario: &Scenario, from_s: f64, until_s: f64) -> String {
    let (from, until) = (clock(scenario, from_s), clock(scenario, until_s));
    match until.split_once(' ') {
        Some((_, time)) if until_s - from_s < 86_400.0 => format!("{from}-{time}"),
        Some(_) => format!("{from} – {until}"),
        None => format!("{from}-{until}"),
    }
}

fn line(plan: &Planned, label: &str, cell: impl Fn(usize) -> String, out: &mut dyn Write) -> Result<()> {
    write!(out, "  {}", left(label, 15))?;
    for (g, group) in plan.groups.iter().enumerate() {
        // A label with a date takes its room from the first column.
        let taken = if g == 0 { label.chars().count().saturating_sub(15) } else { 0 };
        write!(out, "  {}", right(&cell(g), group.name.chars().count().max(14).saturating_sub(taken)))?;
    }
    writeln!(out)
}

fn agents(scenario: &Scenario, solution: &Solution, lang: Lang, out: &mut dyn Write) -> Result<()> {
    let (plan, workforce) = (&solution.plan, &solution.workforce);
    writeln!(out, "\n{}", lang.say("agents required (before rounding)", "所需坐席（取整前）"))?;
    by_interval(scenario, plan, |g, i| format!("{} ({:.1})", plan.groups[g].agents[i], plan.groups[g].fractional[i]), out)?;
    line(plan, lang.say("agent hours", "工时"), |g| format!("{:.1}", plan.groups[g].hours), out)?;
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
    writeln!(out, "  {}  {:.1}", left(lang.say("cost", "成本"), 15), plan.cost)?;
    let groups = &workforce.groups;
    if groups.iter().any(|group| group.shrinkage > 0.0) {
        writeln!(out, "\n{}", lang.say("agents to schedule, with shrinkage", "应排坐席（含损耗）"))?;
        by_interval(scenario, plan, |g, i| groups[g].scheduled[i].to_string(), out)?;
        line(plan, lang.say("shrinkage", "损耗"), |g| format!("{:.1} %", 100.0 * groups[g].shrinkage), out)?;
        line(plan, lang.say("paid hours", "计薪工时"), |g| format!("{:.1}", groups[g].paid_hours), out)?;
    }
    let each = lang.say("paid hours each", "计薪工时/人");
    writeln!(out, "  {}  {:.1} ({:.1} {each})", left("FTE", 15), workforce.fte, workforce.hours_per_fte)
}

fn compared(scenario: &Scenario, plan: &Planned, lang: Lang, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "\n{}", lang.say("compared with rules of thumb on the same traffic", "与经验法对比（相同话务）"))?;
    let head = [lang.say("cost", "成本"), lang.say("adjusted cost", "达标成本"), lang.say("unadjusted result", "未调整的结果")];
    writeln!(out, "  {:26} {} {}  {}", "", right(head[0], 10), right(head[1], 14), head[2])?;
    let line = |out: &mut dyn Write, name: &str, cost: f64, made: Option<f64>, targets: &[Held], holds: bool| {
        let made = made.map_or("-".into(), |cost| format!("{cost:.1}"));
        let good = verdict(holds, targets.iter().any(|held| is_missed(scenario, held)), lang);
        let seen: Vec<String> = targets.iter().map(|held| amount(scenario, held, held.seen.mean)).collect();
        writeln!(out, "  {} {cost:>10.1} {made:>14}  {good}: {}", left(name, 26), seen.join(", "))
    };
    let holds = plan.targets.iter().all(|held| held.holds);
    line(out, lang.say("this plan", "本方案"), plan.cost, Some(plan.cost), &plan.worst(), holds)?;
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
    let by_day = scenario.plan.as_ref().is_some_and(|plan| plan.target[held.target].over == Over::Day);
    let at = match held.from_s {
        Some(from) if by_day => {
            let day = (u64::from(scenario.start.seconds()) + from as u64) / 86_400 + 1;
            match scenario.plan.as_ref().and_then(|plan| plan.begins) {
                Some(begins) => {
                    lang.say("worst on #: ", "最差为 #：").replace('#', &DayNumber(begins.local_day() + day as i64 - 1).date())
                }
                None => lang.say("worst on day #: ", "最差为第 # 天：").replace('#', &day.to_string()),
            }
        }
        Some(from) => format!("{} {}: ", lang.say("worst interval", "最差时段"), clock(scenario, from)),
        None => String::new(),
    };
    format!("{at}{seen} ({}, {}; n {n})", amount(scenario, held, low), amount(scenario, held, high))
}

fn asked(scenario: &Scenario, held: &Held, lang: Lang) -> String {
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
        (Some(value), false) => format!("{:.1} %", 100.0 * value.clamp(0.0, 1.0)),
    }
}

/// What the clock shows so many seconds after the start; with the date, or the day's number, where there are several.
pub fn clock(scenario: &Scenario, seconds: f64) -> String {
    let at = u64::from(scenario.start.seconds()) + seconds.round() as u64;
    let (day, minute) = (at / 86_400, at / 60 % 1_440);
    let clock = format!("{:02}:{:02}", minute / 60, minute % 60);
    match scenario.plan.as_ref().and_then(|plan| plan.begins) {
        _ if scenario.length.seconds() <= 86_400.0 => clock,
        Some(begins) => format!("{} {clock}", &DayNumber(begins.local_day() + day as i64).date()["2026-".len()..]),
        None => format!("{}/{clock}", day + 1),
    }
}
