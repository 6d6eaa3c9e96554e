//! `tidegate plan`: how many agents a scenario's targets need, by group and interval, shown to hold.
//!
//! The requirement is `tidegate-plan`'s; this reads the scenario, lends it threads, and prints. [`Answer`] is everything that the command
//! says: a part that builds on the requirement (shifts, reasons) is one more field of it, filled in [`run`] and printed by a module of its
//! own beside [`text`]. Data on stdout, progress on stderr; Ctrl-C gives the best plan so far, and says so.

mod options;
mod page;
mod sheets;
mod shifts;
mod text;
mod why;

use super::crew::Threads;
use super::{heard, simulate, workbook};
use crate::cli::Plan;
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use options::Terms;
use serde::Serialize;
use std::io::Write;
use std::path::Path;
use tidegate_plan::solve::{Solution, SolveError};
use tidegate_plan::{PlanError, Planner, Requirement, Rostered, Stage, Standing, read_shifts, solve_by_agent};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::floor::Setup;
use tidegate_sim::run::CampaignReport;
use tidegate_sim::scenario::{Scenario, fault_at};

/// What the command answers.
#[derive(Debug, Serialize)]
struct Answer {
    /// SHA-256 of the scenario's and the policy's text.
    config_sha256: String,
    #[serde(flatten)]
    solution: Solution,
    /// The plan's people by cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<why::Why>,
    #[serde(flatten)]
    by_agent: Option<ByAgent>,
    /// What the scenario's campaigns achieve with this staffing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    campaigns: Vec<CampaignReport>,
}

/// What rostering by agent adds to the answer.
#[derive(Debug, Serialize)]
struct ByAgent {
    requirements: Vec<Requirement>,
    /// Shifts of agents who have preferences, and those of them that meet all.
    shifts_with_preferences: usize,
    shifts_as_preferred: usize,
}

pub fn run(args: &Plan, lang: Lang) -> Result<(), Failure> {
    results::check_place(args.report.as_deref())?;
    let (setup, config_sha256) = match args.peak {
        Some(times) => simulate::read_at_peak(&args.scenario, times, lang)?,
        None => simulate::read_in(&args.scenario, lang)?,
    };
    let mut terms = options::read(args, setup.scenario(), lang)?;
    let options = &terms.options;
    let input = |error: &dyn std::fmt::Display| Failure::Input(anyhow!("{}: {error}", args.scenario.display()));
    let mut applied = options.apply(setup.scenario()).map_err(|error| input(&error))?;
    if let (Some(plan), Some(day)) = (&mut applied.plan, options.first_day) {
        // A workbook has dates and no time zone, so its clock stands for UTC.
        let minute = applied.start.seconds() / 60;
        plan.begins = format!("{}T{:02}:{:02}Z", DayNumber(day).date(), minute / 60, minute % 60).parse().ok();
    }
    let setup = Setup::with_policy(applied, &args.scenario.display().to_string(), "", setup.policy().clone());
    let setup = setup.map_err(|error| Failure::Input(anyhow!("{error}")))?;
    if let (Some(file), Some(rostering)) = (&args.keep, &mut terms.rostering) {
        rostering.kept = shifts::read_file(args, file, setup.scenario(), lang, read_shifts)?;
    }
    let crew = Threads::new(args.threads, 0, None);
    match &args.roster {
        Some(file) => score(args, file, &setup, &terms, config_sha256, &crew, lang),
        None => make(args, &setup, &terms, config_sha256, &crew, lang),
    }
}

/// Scores another tool's roster.
fn score(args: &Plan, file: &Path, setup: &Setup, terms: &Terms, hash: String, crew: &Threads, lang: Lang) -> Result<(), Failure> {
    let scenario = setup.scenario();
    let (returned, roster, staffed) = shifts::returned(args, file, setup, terms, hash, crew, lang)?;
    if let Some(path) = &args.output {
        write_staffed(&args.scenario, path, staffed)?;
    }
    shifts::files(args, scenario, setup, None, Some(&roster), crew)?;
    print(args.json, &returned, |out| shifts::print_returned(scenario, &returned, lang, out))?;
    if !returned.scored.holds && !args.quick {
        return Err(Failure::check(lang.say(
            "the roster is not confirmed to meet the targets at the stated confidence",
            "未能以给定的置信度确认该排班表达标",
        )));
    }
    if returned.breaches.is_empty() { Ok(()) } else { Err(broken_rules(lang)) }
}

fn broken_rules(lang: Lang) -> Failure {
    Failure::check(lang.say("the roster breaks working-time rules", "排班表违反了工时规则"))
}

/// Makes the plan, prints it, and writes its files.
fn make(args: &Plan, setup: &Setup, terms: &Terms, config_sha256: String, crew: &Threads, lang: Lang) -> Result<(), Failure> {
    let (scenario, options) = (setup.scenario(), &terms.options);
    shifts::check_files(args, scenario, options)?;
    args.workbook.iter().try_for_each(|path| sheets::check(path, args, scenario, lang))?;
    eprintln!(
        "{} {}",
        crew.count(),
        lang.say("threads; Ctrl-C gives the best plan so far", "个线程；按 Ctrl-C 可得到目前最好的方案")
    );
    let (seed, watch) = (args.seed.unwrap_or(scenario.seed), |stage, left| crew.expects(doing(stage, lang), left));
    let planner = Planner::of(setup, crew).with_seed(seed).with_progress(&watch);
    // A wrong question is told before minutes of search.
    let asked = args.why.as_deref().map(|asked| why::Asked::new(scenario, asked, &args.order)).transpose()?;
    let solved = match &terms.rostering {
        Some(rostering) => {
            solve_by_agent(&planner, options, rostering).map(|Rostered { solution, requirements, wishes, .. }| {
                (solution, Some(ByAgent { requirements, shifts_as_preferred: wishes.0, shifts_with_preferences: wishes.1 }))
            })
        }
        None => planner.solve(options).map(|solution| (solution, None)),
    };
    let (solution, by_agent) = solved.map_err(|error| match error {
        SolveError::Plan(error) => refused(&args.scenario, scenario, error, lang),
        error => Failure::Input(anyhow!("{}: {error}", args.scenario.display())),
    })?;
    let why = asked.map(|asked| {
        crew.expects(lang.say("staffing breakdown: ", "人数构成：").into(), 0);
        why::why(setup, &solution.plan, asked, seed, crew)
    });
    crew.done();
    // A plan that cannot be taken apart is a plan: it is printed, and then what went wrong.
    let (why, unexplained) = match why.transpose() {
        Ok(why) => (why, None),
        Err(failure) => (None, Some(failure)),
    };
    let mut answer = Answer { config_sha256, solution, why, by_agent, campaigns: Vec::new() };
    let needs_run = args.report.is_some() || !setup.scenario().campaigns.is_empty();
    let proof = needs_run.then(|| page::play(args, &answer, setup, crew, lang)).transpose();
    answer.campaigns = proof.iter().flatten().flat_map(|proof| proof.campaigns.clone()).collect();
    let Solution { plan, shifts: made, .. } = &answer.solution;
    if made.is_none() && !options.shifts.is_empty() {
        let words =
            "the period is too long for shifts at this interval; only the requirement is planned, within each group's hours";
        eprintln!("{}", lang.say(words, "按此时段长度，周期过长，无法排班；仅在各组的工作时间内计算人力需求"));
    }
    // A file that cannot be written costs no plan: it is printed all the same.
    let written = [
        args.output.iter().try_for_each(|path| write_staffed(&args.scenario, path, answer.solution.staffed.clone())),
        args.workbook.iter().try_for_each(|path| sheets::write(path, scenario, &answer.solution, lang)),
        proof
            .and_then(|proof| args.report.iter().zip(proof).try_for_each(|(page, proof)| page::write(page, &answer, &proof, lang))),
        shifts::files(args, &plan.slotted(scenario), setup, Some(&plan.staffing()), made.as_ref().map(|made| &made.roster), crew),
        Some(&args.scenario)
            .into_iter()
            .filter(|path| workbook::is_one(path))
            .try_for_each(|path| workbook::put_tables(path, |start| sheets::tables(scenario, &answer.solution, start, lang), lang)),
    ];
    print(args.json, &answer, |out| {
        text::print(scenario, &answer.solution, lang, out)?;
        simulate::campaigns(&answer.campaigns, lang, &mut &mut *out)?;
        answer.why.iter().try_for_each(|why| why::print(why, lang, out))?;
        shifts::print(scenario, &answer.solution, lang, out)?;
        if let Some(counts) = answer.by_agent.as_ref().filter(|counts| counts.shifts_with_preferences > 0) {
            let words = lang.say("shifts that meet their agent's preferences: ", "符合坐席偏好的班次：");
            writeln!(out, "\n{words}{} / {}", counts.shifts_as_preferred, counts.shifts_with_preferences)?;
        }
        writeln!(out, "\nconfig_sha256 {}", answer.config_sha256)
    })?;
    written.into_iter().chain(unexplained.map(Err)).collect::<Result<(), _>>()?;
    match plan.standing {
        Standing::NotShown if made.as_ref().is_some_and(|made| !made.scored.holds) => Err(Failure::check(lang.say(
            "the shifts are not confirmed to meet the targets at the stated confidence",
            "未能以给定的置信度确认这些班次达标",
        ))),
        Standing::NotShown if made.is_some() => Err(broken_rules(lang)),
        Standing::Shown => Ok(()),
        Standing::Stopped => {
            eprintln!(
                "{}",
                lang.say(
                    "stopped: this is the best plan so far, and it has not been validated",
                    "已中止：目前最好的方案，未经检验"
                )
            );
            Ok(())
        }
        Standing::NotShown => Err(Failure::check(lang.say(
            "the best plan found is not confirmed to meet the targets at the stated confidence",
            "未能以给定的置信度确认找到的最好方案达标",
        ))),
    }
}

/// Prints an answer for programs or for people.
fn print<W: Serialize>(json: bool, answer: &W, text: impl Fn(&mut dyn Write) -> std::io::Result<()>) -> Result<(), Failure> {
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let printed = if json {
        let written = serde_json::to_writer_pretty(&mut out, answer).map_err(std::io::Error::from);
        written.and_then(|()| writeln!(out))
    } else {
        text(&mut out)
    };
    heard(printed.and_then(|()| out.flush()))
}

fn doing(stage: Stage, lang: Lang) -> String {
    match stage {
        Stage::Load => lang.say("workload: ", "来量：").into(),
        Stage::Rules => lang.say("rules of thumb: ", "经验法：").into(),
        Stage::Search(round) => format!("{} {}: ", lang.say("search, round", "搜索，第"), round + 1),
        Stage::Judgement(n) => format!("{} {n}: ", lang.say("validation", "检验")),
        Stage::Comparison => lang.say("comparison: ", "对比：").into(),
    }
}

/// Why there is no plan, at the field that asks for too much.
fn refused(path: &Path, scenario: &Scenario, error: PlanError, lang: Lang) -> Failure {
    let file = path.display().to_string();
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let at = |field: &str, problem: String, remedy: &str| fault_at(&file, &text, field, problem, remedy).to_string();
    match error {
        PlanError::Unreachable { best } => {
            let line = |held: &tidegate_plan::Held| {
                let problem = format!(
                    "{} {}",
                    lang.say("no number of agents reaches it; at best", "无论多少坐席都无法达到；最好为"),
                    text::held(scenario, held, lang)
                );
                at(&format!("plan.target[{}]", held.target), problem, lang.say("lower the target", "请降低目标"))
            };
            Failure::Input(anyhow!("{}", best.iter().map(line).collect::<Vec<_>>().join("\n")))
        }
        PlanError::Stopped => Failure::check(lang.say("stopped before there was a plan", "尚未得到方案即已中止")),
        PlanError::NoTarget => {
            let remedy = lang.say(
                "write [[plan.target]] with served_within = 0.8, abandoned = 0.05 or wait = \"20s\"",
                "请添加 [[plan.target]]，写明 served_within = 0.8、abandoned = 0.05 或 wait = \"20s\"",
            );
            Failure::Input(anyhow!("{}", at("plan", lang.say("the scenario has no target", "场景中没有目标").into(), remedy)))
        }
        other => Failure::Input(anyhow!("{file}: {other}")),
    }
}

/// The scenario with the plan's agents, its policy inside: it may stand in another directory.
pub fn write_staffed(from: &Path, to: &Path, mut staffed: Scenario) -> Result<(), Failure> {
    if let Some(name) = staffed.policy.take() {
        let beside = from.parent().unwrap_or(Path::new("")).join(name);
        let policy = std::fs::read_to_string(&beside).with_context(|| format!("{} cannot be read again", beside.display()))?;
        staffed.policy_text = Some(policy);
    }
    let text = staffed.to_toml().context("the scenario cannot be written as TOML")?;
    std::fs::write(to, text)
        .with_context(|| format!("{} cannot be written; name a file in a directory that exists", to.display()))?;
    eprintln!("{} is ready for `tidegate simulate`", to.display());
    Ok(())
}
