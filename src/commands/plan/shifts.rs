//! Shifts in `tidegate plan`: made from the requirement, or scored when another tool made them; and the files that go out with them.
//!
//! What a shift may be, how it is covered and played is `tidegate-plan`'s. Here stand the names of files and the words for people.

use super::text;
use crate::cli::Plan;
use crate::commands::crew::Threads;
use crate::commands::intervals;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde::Serialize;
use std::io::{Read, Write};
use std::path::Path;
use tidegate_exchange::columns::write_table;
use tidegate_plan::exchange::{ROSTER_BYTES_MAX, ROSTER_COLUMNS, calendar, need, read_roster, rules, write_roster};
use tidegate_plan::roster::{Repaired, Roster, Scored, Stage, repair, score};
use tidegate_plan::{Planned, Staffing};
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::Scenario;

/// Longest list of intervals for people; longer ones show those that fall short.
const LINES_MAX: usize = 48;

/// A roster of another tool, as the floor plays it.
#[derive(Debug, Serialize)]
pub struct Returned {
    /// SHA-256 of the scenario's and the policy's text.
    pub config_sha256: String,
    /// People in it.
    pub people: usize,
    /// Hours by group, breaks taken off.
    pub hours: Vec<f64>,
    /// Cost of these hours.
    pub cost: f64,
    /// Where it breaks the scenario's rules for people.
    pub breaches: Vec<String>,
    /// What the floor made of it.
    #[serde(flatten)]
    pub scored: Scored,
}

fn stage<'a>(scenario: &'a Scenario, setup: &'a Setup, crew: &'a Threads, seed: u64) -> Stage<'a> {
    Stage { scenario, policy: setup.policy(), crew, seed, replications: u64::from(scenario.replications) }
}

/// Shifts for a plan's agents, where the scenario has rules for them.
pub fn made(scenario: &Scenario, setup: &Setup, plan: &Planned, crew: &Threads, lang: Lang) -> Result<Option<Repaired>, Failure> {
    if scenario.plan.as_ref().is_none_or(|plan| plan.shift.is_empty()) {
        return Ok(None);
    }
    let agents = plan.staffing();
    let need = Staffing {
        interval: agents.interval,
        agents: agents.agents.iter().map(|of| of.iter().map(|n| f64::from(*n)).collect()).collect(),
    };
    let stage = stage(scenario, setup, crew, plan.seed);
    crew.expects(lang.say("shifts: ", "班次：").into(), stage.replications);
    let made = repair(&stage, &need);
    crew.done();
    made.map(Some).map_err(|error| Failure::Input(anyhow!("{error}")))
}

/// Scores a roster that another tool has made.
pub fn returned(
    args: &Plan,
    file: &Path,
    setup: &Setup,
    config_sha256: String,
    crew: &Threads,
) -> Result<(Returned, Roster), Failure> {
    let scenario = setup.scenario();
    let shown = file.display().to_string();
    let text = if let Some(mut columns) = intervals::columns(file, &|column| ROSTER_COLUMNS.contains(&column), Lang::En)? {
        let mut text = String::new();
        let read = (&mut columns).take(ROSTER_BYTES_MAX as u64 + 1).read_to_string(&mut text);
        columns.ended().map_err(|error| intervals::told(error, Lang::En))?;
        read.map(|_| text)
    } else {
        std::fs::read_to_string(file)
    };
    let text = text.with_context(|| format!("{shown} cannot be read; give a roster as UTF-8 CSV or Parquet"));
    let text = text.map_err(Failure::Input)?;
    let roster = read_roster(scenario, &shown, &text).map_err(|faults| Failure::Input(anyhow!("{faults}")))?;
    let stage = stage(scenario, setup, crew, args.seed.unwrap_or(scenario.seed));
    crew.expects(String::new(), stage.replications);
    let scored = score(&stage, &roster);
    crew.done();
    let scored = scored.map_err(|error| Failure::Input(anyhow!("{error}")))?;
    let hours = roster.hours(scenario.group.len());
    let hour = |name: &String| scenario.plan.as_ref().and_then(|plan| plan.cost.get(name)).copied().unwrap_or(1.0);
    let cost = hours.iter().zip(&scenario.group).map(|(hours, group)| hours * hour(&group.name)).sum();
    let (people, breaches) = (roster.people.len(), roster.breaches(scenario));
    Ok((Returned { config_sha256, people, hours, cost, breaches, scored }, roster))
}

/// Writes the files that were asked for.
pub fn files(
    args: &Plan,
    scenario: &Scenario,
    setup: &Setup,
    agents: Option<&Staffing<u32>>,
    roster: Option<&Roster>,
    crew: &Threads,
) -> Result<(), Failure> {
    let input = |error: &dyn std::fmt::Display| Failure::Input(anyhow!("{}: {error}", args.scenario.display()));
    if let (Some(path), Some(agents)) = (&args.need, agents) {
        let stage = stage(scenario, setup, crew, args.seed.unwrap_or(scenario.seed));
        let need = need(&stage, agents).map_err(|error| input(&error))?;
        crew.done();
        write(path, serde_json::to_string_pretty(&need).context("numbers and names are JSON")?.as_bytes())?;
    }
    if let Some(path) = &args.rules {
        let rules = rules(scenario).map_err(|error| input(&error))?;
        write(path, format!("{rules:#}\n").as_bytes())?;
    }
    let Some(roster) = roster else {
        let asked = [&args.calendar, &args.write_roster].into_iter().flatten().next();
        let missing =
            |path: &std::path::PathBuf| Err(input(&format!("{}: there are no shifts (write [[plan.shift]])", path.display())));
        return asked.map_or(Ok(()), missing);
    };
    if let Some(path) = &args.calendar {
        write(path, calendar(scenario, roster, None).map_err(|error| input(&error))?.as_bytes())?;
    }
    if let Some(path) = &args.write_roster {
        let text = write_roster(scenario, roster).map_err(|error| input(&error))?;
        if path.extension().is_some_and(|end| end.eq_ignore_ascii_case("parquet")) {
            let table = write_table(Vec::new(), &text, &ROSTER_COLUMNS[3..]).context("a roster is a table")?;
            write(path, &table)?;
        } else {
            write(path, text.as_bytes())?;
        }
    }
    Ok(())
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    std::fs::write(path, bytes)
        .with_context(|| format!("{} cannot be written; name a file in a directory that exists", path.display()))?;
    eprintln!("{}", path.display());
    Ok(())
}

/// Prints shifts that were made.
pub fn print(scenario: &Scenario, made: &Repaired, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "\n{}", lang.say("shifts", "班次"))?;
    let clock = |min: u64| text::clock(scenario, min as f64 * 60.0);
    for shift in &made.cover.shifts {
        let breaks: Vec<String> =
            shift.breaks.iter().map(|b| format!("{}-{}", clock(b.from_min), clock(b.from_min + b.lasts_min))).collect();
        let breaks =
            if breaks.is_empty() { String::new() } else { format!("  {} {}", lang.say("break", "小休"), breaks.join(", ")) };
        let group = &scenario.group[shift.group].name;
        let span = format!("{}-{}", clock(shift.from_min), clock(shift.from_min + shift.lasts_min));
        writeln!(out, "  {:>4} × {group}, {}: {span}{breaks}", shift.agents, shift.kind)?;
    }
    for group in &made.cover.groups {
        let people = made.roster.people.iter().filter(|person| scenario.group[person.group].name == group.name).count();
        let words =
            [lang.say("shifts", "个班"), lang.say("agents", "人"), lang.say("paid hours", "计薪工时"), lang.say("cost", "成本")];
        let [shifts, persons, hours, cost] = words;
        writeln!(
            out,
            "  {}: {} {shifts}, {people} {persons}, {:.1} {hours}, {cost} {:.1}",
            group.name, group.shifts, group.hours, group.cost
        )?;
    }
    let Repaired { cover, rounds, .. } = made;
    let bound = 100.0 * (1.0 - cover.price_at_least / cover.price.max(f64::MIN_POSITIVE)).max(0.0);
    let cheapest = lang.say("optimality gap at most", "与最优排班的差距不超过");
    writeln!(
        out,
        "  {} {:.1}; {cheapest} {bound:.1} %; {rounds} {}",
        lang.say("cost", "成本"),
        cover.cost,
        lang.say("repair rounds", "轮修补")
    )?;
    cover.gaps.iter().try_for_each(|gap| writeln!(out, "  {}: {gap}", lang.say("not covered", "未覆盖")))?;
    scored(scenario, &made.scored, lang, out)
}

/// Prints what the floor made of a returned roster.
pub fn print_returned(scenario: &Scenario, returned: &Returned, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    let standing = if returned.scored.holds {
        lang.say("targets met", "目标达成")
    } else {
        lang.say("targets NOT CONFIRMED", "未能确认达标")
    };
    writeln!(out, "{}: {standing}", scenario.name)?;
    let hours: f64 = returned.hours.iter().sum();
    let [people, worked, cost] = [lang.say("agents", "人"), lang.say("hours", "工时"), lang.say("cost", "成本")];
    writeln!(out, "  {} {people}, {hours:.1} {worked}, {cost} {:.1}", returned.people, returned.cost)?;
    returned.breaches.iter().try_for_each(|breach| writeln!(out, "  {}: {breach}", lang.say("rule violation", "违反规则")))?;
    scored(scenario, &returned.scored, lang, out)?;
    writeln!(out, "\nconfig_sha256 {}\ndigest {}", returned.config_sha256, returned.scored.digest)
}

fn scored(scenario: &Scenario, scored: &Scored, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "\n{}", lang.say("simulation of these shifts, with breaks and shrinkage", "班次仿真（含小休与损耗）"))?;
    for one in tidegate_plan::worst(&scored.targets) {
        let good = if one.holds { lang.say("met", "达标") } else { lang.say("not confirmed", "未确认") };
        writeln!(out, "  {}: {}, {good}", text::asked(scenario, &one, lang), text::held(scenario, &one, lang))?;
    }
    let report = &scored.report;
    let wanted = scenario.plan.iter().flat_map(|plan| &plan.target).filter_map(|target| target.served_within).fold(0.0, f64::max);
    let all = report.intervals.len() <= LINES_MAX;
    for interval in &report.intervals {
        let level = &interval.served_within_of_offered;
        let (Some(mean), Some([low, high])) = (level.mean, level.ci95) else { continue };
        let short = mean < wanted;
        if all || short {
            let clock = text::clock(scenario, interval.from_s);
            let there = interval.staffed.mean.unwrap_or(0.0);
            let mark = if short { lang.say("  below target", "  低于目标") } else { "" };
            let words = [lang.say("staffed", "在岗"), lang.say("service level", "服务水平")];
            let [at_work, served] = words;
            writeln!(
                out,
                "  {clock}  {there:>6.1} {at_work}, {served} {:.1} % ({:.1}, {:.1}){mark}",
                100.0 * mean,
                100.0 * low,
                100.0 * high
            )?;
        }
    }
    Ok(())
}
