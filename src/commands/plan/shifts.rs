//! Shifts in `tidegate plan`: made from the requirement, or scored when another tool made them; and the files that go out with them.
//!
//! What a shift may be, how it is covered and played is `tidegate-plan`'s. Here stand the names of files and the words for people.

use super::options::Terms;
use super::text;
use crate::cli::Plan;
use crate::commands::columns::aligned;
use crate::commands::crew::Threads;
use crate::commands::readers;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde::Serialize;
use std::io::Write;
use std::path::Path;
use tidegate_exchange::columns::write_table;
use tidegate_exchange::roster::Defaults;
use tidegate_plan::exchange::{NoMoment, ROSTER_COLUMNS, RosterFaults, calendar, read_roster, roster_day, rules, write_roster};
use tidegate_plan::roster::{Checks, Repaired, Roster, Scored};
use tidegate_plan::solve::{Options, Solution};
use tidegate_plan::{Planner, Staffing, counted_hours, evaluate, evaluated_scenario, read_shifts, roster_of, violations};
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::Scenario;

/// Longest list of intervals for people; longer ones show those that fall short.
const LINES_MAX: usize = 48;
/// The lower bound ignores who can work a shift. Further below the price than this, it says more about that than about the shifts.
const GAP_MAX_PERCENT: f64 = 10.0;

/// A roster of another tool, as the floor plays it.
#[derive(Debug, Serialize)]
pub struct Returned {
    /// SHA-256 of the scenario's and the policy's text.
    pub config_sha256: String,
    /// People in it.
    pub people: usize,
    /// Hours by group, breaks taken off; with `--paid-hours` only the unpaid ones.
    pub hours: Vec<f64>,
    /// Cost of these hours.
    pub cost: f64,
    /// Where it breaks the scenario's rules for people.
    pub breaches: Vec<String>,
    /// Occupancy and unanswered contacts.
    #[serde(flatten)]
    pub checks: Checks,
    /// What the floor made of it.
    #[serde(flatten)]
    pub scored: Scored,
}

/// Refuses files that cannot be made, before the search.
pub fn check_files(args: &Plan, scenario: &Scenario, options: &Options) -> Result<(), Failure> {
    let Some(plan) = &scenario.plan else { return Ok(()) };
    let refused = |words: &dyn std::fmt::Display| Err(Failure::Input(anyhow!("{}: {words}", args.scenario.display())));
    let of_shifts = [&args.calendar, &args.write_roster].into_iter().flatten().next();
    let dated = of_shifts.is_some() || args.need.is_some() || args.rules.is_some();
    match of_shifts {
        _ if dated && options.first_day.is_some() => refused(
            &"a workbook has no time zone, which roster, calendar, need and rules files need (use its sheet \"Plan roster\")",
        ),
        Some(path) if plan.shift.is_empty() => refused(&format!("{}: there are no shifts (write [[plan.shift]])", path.display())),
        _ if dated && plan.begins.is_none() => refused(&NoMoment),
        _ => Ok(()),
    }
}

/// Reads a file in the roster's format with `read`.
pub(super) fn read_file<T>(
    args: &Plan,
    file: &Path,
    scenario: &Scenario,
    lang: Lang,
    read: fn(&Scenario, &str, &str) -> Result<T, RosterFaults>,
) -> Result<T, Failure> {
    let mut defaults = Defaults::default();
    (defaults.offset_s, defaults.date) = roster_day(scenario);
    defaults.group = scenario.group.first().filter(|_| scenario.group.len() == 1).map(|group| group.name.clone());
    let plain = readers::roster(file, &args.table.mapped(&args.map), &defaults, lang)?;
    read(scenario, &file.display().to_string(), &plain.text).map_err(|mut faults| {
        faults.0.iter_mut().for_each(|fault| fault.line = plain.line_in_file(fault.line));
        Failure::Input(anyhow!("{faults}"))
    })
}

/// Scores a roster that another tool has made. Also gives the scenario that was simulated.
pub(super) fn returned(
    args: &Plan,
    file: &Path,
    setup: &Setup,
    Terms { options, rostering }: &Terms,
    config_sha256: String,
    crew: &Threads,
    lang: Lang,
) -> Result<(Returned, Roster, Scenario), Failure> {
    let scenario = setup.scenario();
    let input = |error: &dyn std::fmt::Display| Failure::Input(anyhow!("{error}"));
    let (roster, breaches, shifts) = match rostering {
        Some(rostering) => {
            let mut shifts = read_file(args, file, scenario, lang, read_shifts)?;
            let period = 0..(scenario.length.whole_ms() / 60_000) as i64;
            let neighbours = rostering.kept.iter().filter(|shift| !period.contains(&shift.from_min) && !shifts.contains(shift));
            shifts.extend(neighbours.cloned().collect::<Vec<_>>());
            let broken = violations(scenario, options, rostering, &shifts).map_err(|error| input(&error))?;
            shifts.retain(|shift| shift.from_min < period.end);
            (roster_of(&shifts), broken.iter().map(|violation| violation.sentence(scenario)).collect(), shifts)
        }
        None => {
            let roster = read_file(args, file, scenario, lang, read_roster)?;
            let breaches = roster.breaches(scenario, options);
            (roster, breaches, Vec::new())
        }
    };
    crew.expects(String::new(), scenario.replications.into());
    let planner = Planner::of(setup, crew).with_seed(args.seed.unwrap_or(scenario.seed));
    let (scored, staffed) = match args.quick {
        true => (evaluate(&planner, &shifts).map(|(scored, _)| (scored, Checks::default())), evaluated_scenario(scenario, &shifts)),
        false => (planner.score(&roster, options), roster.on(scenario)),
    };
    crew.done();
    let (scored, checks) = scored.map_err(|error| input(&error))?;
    let hours = match rostering {
        Some(rostering) => counted_hours(scenario, options, rostering, &shifts).map_err(|error| input(&error))?,
        None => roster.hours(scenario.group.len()),
    };
    let hour = |name: &String| scenario.plan.as_ref().and_then(|plan| plan.cost.get(name)).copied().unwrap_or(1.0);
    let cost = hours.iter().zip(&scenario.group).map(|(hours, group)| hours * hour(&group.name)).sum();
    Ok((Returned { config_sha256, people: roster.people.len(), hours, cost, breaches, checks, scored }, roster, staffed))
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
        let planner = Planner::new(scenario, setup.policy(), crew).with_seed(args.seed.unwrap_or(scenario.seed));
        let need = planner.need(agents).map_err(|error| input(&error))?;
        crew.done();
        write(path, serde_json::to_string_pretty(&need).context("numbers and names are JSON")?.as_bytes())?;
    }
    if let Some(path) = &args.rules {
        let rules = rules(scenario).map_err(|error| input(&error))?;
        write(path, format!("{rules:#}\n").as_bytes())?;
    }
    let Some(roster) = roster else { return Ok(()) };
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
pub fn print(scenario: &Scenario, solution: &Solution, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    let Some(made) = &solution.shifts else { return Ok(()) };
    writeln!(out, "\n{}", lang.say("shifts", "班次"))?;
    let period =
        |from_min: u64, lasts_min: u64| text::period(scenario, from_min as f64 * 60.0, (from_min + lasts_min) as f64 * 60.0);
    for shift in &made.cover.shifts {
        let breaks: Vec<String> = shift.breaks.iter().map(|b| period(b.from_min, b.lasts_min)).collect();
        let breaks =
            if breaks.is_empty() { String::new() } else { format!("  {} {}", lang.say("break", "小休"), breaks.join(", ")) };
        let group = &scenario.group[shift.group].name;
        let span = period(shift.from_min, shift.lasts_min);
        writeln!(out, "  {:>4} × {group}, {}: {span}{breaks}", shift.agents, shift.kind)?;
    }
    for group in &made.cover.groups {
        let people = made.roster.people.iter().filter(|person| scenario.group[person.group].name == group.name).count();
        let [hours, cost] = [lang.say("paid hours", "计薪工时"), lang.say("cost", "成本")];
        let (shifts, people) = (lang.count(group.shifts, "shift", "个班"), lang.count(people, "agent", "人"));
        writeln!(
            out,
            "  {}: {shifts}, {people}, {:.1} {hours}, {:.1} FTE, {cost} {:.1}",
            group.name,
            group.hours,
            group.hours / solution.workforce.hours_per_fte,
            group.cost
        )?;
    }
    let Repaired { cover, rounds, .. } = made;
    let bound = 100.0 * (1.0 - cover.price_at_least / cover.price.max(f64::MIN_POSITIVE)).max(0.0);
    let cheapest = match bound <= GAP_MAX_PERCENT {
        true => format!("{} {bound:.1} %", lang.say("optimality gap at most", "与最优排班的差距不超过")),
        false => lang.say("not proven to be the cheapest", "未能证明成本最低").to_owned(),
    };
    writeln!(
        out,
        "  {} {:.1}; {cheapest}; {rounds} {}",
        lang.say("cost", "成本"),
        cover.cost,
        lang.say("repair rounds", "轮修补")
    )?;
    cover.gaps.iter().try_for_each(|gap| writeln!(out, "  {}: {gap}", lang.say("not covered", "未覆盖")))?;
    solution.breaches.iter().try_for_each(|breach| writeln!(out, "  {}: {breach}", lang.say("rule violation", "违反规则")))?;
    people(scenario, solution, lang, out)?;
    scored(scenario, &made.scored, &solution.checks, lang, out)
}

/// Each named person's share of the work.
fn people(scenario: &Scenario, solution: &Solution, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    let is_named = |group: &String| scenario.plan.as_ref().is_some_and(|plan| plan.people.names.contains_key(group));
    let head = [
        lang.say("agent", "坐席"),
        lang.say("group", "组"),
        lang.say("shifts", "班次"),
        lang.say("hours", "工时"),
        lang.say("nights", "夜班"),
        lang.say("weekend shifts", "周末班"),
    ];
    let mut rows = vec![head.map(String::from).to_vec()];
    rows.extend(solution.people.iter().filter(|person| is_named(&person.group)).map(|person| {
        let [shifts, nights, weekends] = [person.shifts, person.nights, person.weekends].map(|count| count.to_string());
        vec![person.name.clone(), person.group.clone(), shifts, format!("{:.1}", person.hours), nights, weekends]
    }));
    if rows.len() == 1 {
        return Ok(());
    }
    writeln!(out, "\n{}", lang.say("roster", "班表"))?;
    aligned(&rows, 2).lines().try_for_each(|line| writeln!(out, "  {line}"))
}

/// Prints what the floor made of a returned roster.
pub fn print_returned(scenario: &Scenario, returned: &Returned, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    let standing = if !returned.scored.holds {
        lang.say("targets NOT CONFIRMED", "未能确认达标")
    } else if !returned.breaches.is_empty() {
        lang.say("the roster BREAKS working-time rules", "排班表违反工时规则")
    } else if returned.scored.targets.is_empty() {
        lang.say("no target was checked", "未检验任何目标")
    } else {
        lang.say("targets met", "目标达成")
    };
    writeln!(out, "{}: {standing}", scenario.name)?;
    let hours: f64 = returned.hours.iter().sum();
    let [worked, cost] = [lang.say("hours", "工时"), lang.say("cost", "成本")];
    writeln!(out, "  {}, {hours:.1} {worked}, {cost} {:.1}", lang.count(returned.people, "agent", "人"), returned.cost)?;
    returned.breaches.iter().try_for_each(|breach| writeln!(out, "  {}: {breach}", lang.say("rule violation", "违反规则")))?;
    scored(scenario, &returned.scored, &returned.checks, lang, out)?;
    writeln!(out, "\nconfig_sha256 {}\ndigest {}", returned.config_sha256, returned.scored.digest)
}

fn scored(scenario: &Scenario, scored: &Scored, checks: &Checks, lang: Lang, out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "\n{}", lang.say("simulation of these shifts, with breaks and shrinkage", "班次仿真（含小休与损耗）"))?;
    tidegate_plan::worst(&scored.targets).iter().try_for_each(|one| writeln!(out, "  {}", text::target(scenario, one, lang)))?;
    checks.occupancy.iter().try_for_each(|highest| writeln!(out, "  {}", text::occupancy(scenario, highest, lang)))?;
    let report = &scored.report;
    if checks.unanswered >= 0.05 {
        let words =
            lang.say("contacts are never answered, because no agent is left for them", "个会话始终无人接待（已无在岗坐席）");
        writeln!(out, "  {:.1} {words}", checks.unanswered)?;
    }
    // The intervals show all demands together, so one demand's target says nothing about them.
    let targets =
        scenario.plan.iter().flat_map(|plan| &plan.target).filter(|target| target.demand.is_none() || scenario.demand.len() == 1);
    let wanted = targets.filter_map(|target| target.served_within).fold(0.0, f64::max);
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
                100.0 * low.max(0.0),
                100.0 * high.min(1.0)
            )?;
        }
    }
    Ok(())
}
