//! A plan as result sheets of the workbook that it was made from. All four are always written, so none is left from an earlier plan.

use super::text;
use crate::say::Lang;
use tidegate_exchange::book::table::{Field, Look, Table};
use tidegate_exchange::moment::Moment;
use tidegate_plan::solve::Solution;
use tidegate_plan::worst;
use tidegate_sim::scenario::Scenario;

fn number(value: impl Into<f64>) -> Field {
    Field::Number(value.into(), Look::Number)
}

/// The sheets; `start` is when the scenario begins.
pub fn tables(scenario: &Scenario, solution: &Solution, start: Moment, lang: Lang) -> Vec<Table> {
    let at = |seconds: f64| Field::Text(start.later(seconds as i64).clock().strftime("%Y-%m-%d %H:%M").to_string());
    let minute = |minute: u64| at(minute as f64 * 60.0);
    let table = |name: &str, head: &[&str], rows| Table {
        name: name.into(),
        title: Vec::new(),
        head: head.iter().map(ToString::to_string).collect(),
        rows,
    };
    let (group, from, until) = (lang.say("group", "组"), lang.say("from", "从"), lang.say("until", "到"));
    let (plan, workforce) = (&solution.plan, &solution.workforce);

    let mut intervals = table(lang.say("Plan by interval", "方案（时段）"), &[from], Vec::new());
    intervals.rows = (0..plan.groups[0].agents.len()).map(|i| vec![at(i as f64 * plan.interval_s)]).collect();
    let mut column = |name: String, agents: &[u32]| {
        intervals.head.push(name);
        intervals.rows.iter_mut().zip(agents).for_each(|(row, agents)| row.push(number(*agents)));
    };
    for (g, (required, scheduled)) in plan.groups.iter().zip(&workforce.groups).enumerate() {
        let name = &required.name;
        column(format!("{name}, {}", lang.say("required", "所需")), &required.agents);
        column(format!("{name}, {}", lang.say("with shrinkage", "含损耗")), &scheduled.scheduled);
        if let Some(made) = &solution.shifts {
            column(format!("{name}, {}", lang.say("on shift", "已排班")), &made.cover.groups[g].rostered);
        }
    }

    let shifts = solution.shifts.iter().flat_map(|made| &made.cover.shifts).map(|shift| {
        let name = Field::Text(scenario.group[shift.group].name.clone());
        vec![name, minute(shift.from_min), minute(shift.from_min + shift.lasts_min), number(shift.agents)]
    });
    let roster = solution.people.iter().flat_map(|person| {
        let names = [&person.name, &person.group].map(|name| Field::Text(name.clone()));
        person.times_min.iter().map(move |(from, until)| [names.clone(), [minute(*from), minute(*until)]].concat())
    });
    vec![
        summary(scenario, solution, lang),
        intervals,
        table(lang.say("Plan shifts", "方案（班次）"), &[group, from, until, lang.say("agents", "人数")], shifts.collect()),
        table(lang.say("Plan roster", "方案（班表）"), &[lang.say("agent", "坐席"), group, from, until], roster.collect()),
    ]
}

/// The verdict, the targets and what is not covered, above the hours and FTE of each group.
fn summary(scenario: &Scenario, solution: &Solution, lang: Lang) -> Table {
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
        [Field::Text(name.into()), Field::Number(shrinkage, Look::Share)]
            .into_iter()
            .chain(figures.into_iter().map(number))
            .collect()
    };
    let groups = workforce.groups.iter().enumerate();
    let mut rows: Vec<Vec<Field>> = groups.map(|(g, group)| row(&group.name, group.shrinkage, figures(g).collect())).collect();
    let total = |column: usize| (0..plan.groups.len()).filter_map(|g| figures(g).nth(column)).sum();
    let totals: Vec<f64> = (0..figures(0).count()).map(total).collect();
    let (width, shrinkage) = (2 + totals.len(), if totals[1] > 0.0 { 1.0 - totals[0] / totals[1] } else { 0.0 });
    rows.push(row(lang.say("all", "全部"), shrinkage, totals));
    Table { name: lang.say("Plan", "方案").into(), title, head: head[..width].iter().map(ToString::to_string).collect(), rows }
}
