//! A plan as sheets of a workbook. All five are always written, so none is left from an earlier plan.

use super::text;
use crate::beside::Beside;
use crate::cli::Plan;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::io::Write;
use std::path::Path;
use tidegate_exchange::book::{Cell, Chart, GridRow, Sheet};
use tidegate_exchange::moment::Moment;
use tidegate_plan::exchange::NoMoment;
use tidegate_plan::solve::Solution;
use tidegate_plan::worst;
use tidegate_sim::scenario::Scenario;

/// A chart of more groups cannot be read.
const CHART_GROUPS_MAX: usize = 12;

fn number(value: impl Into<f64>) -> Cell {
    Cell::Number(value.into())
}

/// The sheets; `start` is when the scenario begins.
pub fn tables(scenario: &Scenario, solution: &Solution, start: Moment, lang: Lang) -> Vec<Sheet> {
    let clock = |minute: u64| start.later(minute as i64 * 60).clock();
    let at = |seconds: f64| Cell::DateTime(start.later(seconds as i64).clock());
    let minute = |minute: u64| Cell::DateTime(clock(minute));
    let table = Sheet::new;
    let (group, from, until) = (lang.say("group", "组"), lang.say("from", "从"), lang.say("until", "到"));
    let (plan, workforce) = (&solution.plan, &solution.workforce);

    let mut intervals = table(lang.say("Plan by interval", "方案（时段）"), &[from], Vec::new());
    intervals.rows = (0..plan.groups[0].agents.len()).map(|i| vec![at(i as f64 * plan.interval_s)]).collect();
    let mut chart =
        Chart { title: lang.say("Agents by interval", "各时段坐席数").into(), x: 0, bars: Vec::new(), lines: Vec::new() };
    let mut column = |name: String, agents: &[u32]| {
        intervals.head.push(name);
        intervals.rows.iter_mut().zip(agents).for_each(|(row, agents)| row.push(Cell::Count((*agents).into())));
        intervals.head.len() - 1
    };
    for (g, (required, scheduled)) in plan.groups.iter().zip(&workforce.groups).enumerate() {
        let name = &required.name;
        chart.lines.push(column(format!("{name}, {}", lang.say("required", "所需")), &required.agents));
        column(format!("{name}, {}", lang.say("with shrinkage", "含损耗")), &scheduled.scheduled);
        if let Some(made) = &solution.shifts {
            chart.bars.push(column(format!("{name}, {}", lang.say("on shift", "已排班")), &made.cover.groups[g].rostered));
        }
    }
    chart.lines.truncate(CHART_GROUPS_MAX);
    chart.bars.truncate(CHART_GROUPS_MAX);
    intervals.chart = Some(chart);

    let shifts = solution.shifts.iter().flat_map(|made| &made.cover.shifts).map(|shift| {
        let name = Cell::Text(scenario.group[shift.group].name.clone());
        vec![name, minute(shift.from_min), minute(shift.from_min + shift.lasts_min), Cell::Count(shift.agents.into())]
    });
    let roster = solution.people.iter().flat_map(|person| {
        let names = [&person.name, &person.group].map(|name| Cell::Text(name.clone()));
        person.times_min.iter().map(move |(from, until)| [names.clone(), [minute(*from), minute(*until)]].concat())
    });
    let grid_row = |person: &tidegate_plan::roster::Share| GridRow {
        name: person.name.clone(),
        group: person.group.clone(),
        shifts: person.times_min.iter().map(|(from, until)| (clock(*from), clock(*until))).collect(),
        leave: Vec::new(),
        hours: person.hours,
    };
    let people: Vec<GridRow> = solution.people.iter().map(grid_row).collect();
    let last = start.later(scenario.length.seconds() as i64 - 1).clock().date();
    vec![
        summary(scenario, solution, lang),
        intervals,
        table(lang.say("Plan shifts", "方案（班次）"), &[group, from, until, lang.say("agents", "人数")], shifts.collect()),
        table(lang.say("Plan roster", "方案（班表）"), &[lang.say("agent", "坐席"), group, from, until], roster.collect()),
        tidegate_exchange::book::grid(lang.say("Plan grid", "方案（排班表）"), clock(0).date(), last, &people, lang.language()),
    ]
}

/// Refuses a workbook that cannot be made, before the search.
pub fn check(path: &Path, args: &Plan, scenario: &Scenario, lang: Lang) -> Result<(), Failure> {
    let is_xlsx = path.extension().is_some_and(|end| end.eq_ignore_ascii_case("xlsx"));
    let is_input = path.canonicalize().is_ok_and(|path| args.scenario.canonicalize().is_ok_and(|input| input == path));
    if !is_xlsx || is_input || crate::results::check_place(Some(path)).is_err() {
        let remedy = lang.say(
            "choose an .xlsx file in an existing directory, other than the input",
            "请在已有目录中指定一个 .xlsx 文件，且不能是输入文件",
        );
        return Err(Failure::Input(anyhow!("--workbook {}: {remedy}", path.display())));
    }
    start(scenario).map(drop)
}

/// When the scenario begins, which a workbook's times need.
fn start(scenario: &Scenario) -> Result<Moment, Failure> {
    let begins = scenario.plan.as_ref().and_then(|plan| plan.begins).ok_or_else(|| Failure::Input(anyhow!("{NoMoment}")))?;
    let local_s = begins.local_day() * 86_400 + i64::from(begins.clock().seconds());
    Ok(Moment { utc_s: begins.unix_s(), offset_s: (local_s - begins.unix_s()) as i32 })
}

/// Writes the plan as a workbook of its own.
pub fn write(path: &Path, scenario: &Scenario, solution: &Solution, lang: Lang) -> Result<(), Failure> {
    let unwritten = || format!("{} cannot be written", path.display());
    let bytes = tidegate_exchange::book::write(&tables(scenario, solution, start(scenario)?, lang)).with_context(unwritten)?;
    let beside = Beside::new(path)?;
    beside.create()?.write_all(&bytes).with_context(unwritten)?;
    beside.take_place()?;
    eprintln!("{}", path.display());
    Ok(())
}

/// The verdict, the targets and what is not covered, above the hours and FTE of each group.
fn summary(scenario: &Scenario, solution: &Solution, lang: Lang) -> Sheet {
    let (plan, workforce, made) = (&solution.plan, &solution.workforce, solution.shifts.as_ref());
    let mut title = vec![text::headline(scenario, solution, lang)];
    let targets = made.map_or(&plan.targets, |made| &made.scored.targets);
    title.extend(worst(targets).iter().map(|held| text::target(scenario, held, lang)));
    title.extend(solution.checks.occupancy.iter().map(|occupancy| text::occupancy(scenario, occupancy, lang)));
    title.extend(made.iter().flat_map(|made| &made.cover.gaps).map(|gap| format!("{}: {gap}", lang.say("not covered", "未覆盖"))));
    title.extend(solution.breaches.iter().map(|breach| format!("{}: {breach}", lang.say("rule violation", "违反规则"))));
    title.extend([format!("digest {}", plan.digest), String::new()]);
    let head = [
        lang.say("group", "组"),
        lang.say("shrinkage", "损耗"),
        lang.say("agent hours required", "所需工时"),
        lang.say("paid hours required", "所需计薪工时"),
        lang.say("FTE required", "所需 FTE"),
        lang.say("paid hours of the shifts", "班次计薪工时"),
        lang.say("FTE of the shifts", "班次 FTE"),
        lang.say("cost of the shifts", "班次成本"),
    ];
    let figures = |g: usize| {
        let shifts =
            made.map(|made| &made.cover.groups[g]).map(|group| [group.hours, group.hours / workforce.hours_per_fte, group.cost]);
        [plan.groups[g].hours, workforce.groups[g].paid_hours, workforce.groups[g].fte]
            .into_iter()
            .chain(shifts.into_iter().flatten())
    };
    let row = |name: &str, shrinkage: f64, figures: Vec<f64>| {
        [Cell::Text(name.into()), Cell::Share(shrinkage)].into_iter().chain(figures.into_iter().map(number)).collect()
    };
    let groups = workforce.groups.iter().enumerate();
    let mut rows: Vec<Vec<Cell>> = groups.map(|(g, group)| row(&group.name, group.shrinkage, figures(g).collect())).collect();
    let total = |column: usize| (0..plan.groups.len()).filter_map(|g| figures(g).nth(column)).sum();
    let totals: Vec<f64> = (0..figures(0).count()).map(total).collect();
    let (width, shrinkage) = (2 + totals.len(), if totals[1] > 0.0 { 1.0 - totals[0] / totals[1] } else { 0.0 });
    rows.push(row(lang.say("all", "全部"), shrinkage, totals));
    Sheet {
        name: lang.say("Plan", "方案").into(),
        title,
        head: head[..width].iter().map(ToString::to_string).collect(),
        rows,
        ..Sheet::default()
    }
}
