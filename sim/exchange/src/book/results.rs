//! An outcome of `simulate` as tables for the planner's workbook.
//!
//! Every mean stands with its 95 % interval, shares are shares, times are the planner's own clock. The first lines say by which
//! scenario, seed and digest the figures can be made again. It refuses to know how a figure was made.

use super::words::{self, Name};
use super::writer::{Cell, Chart, Sheet};
use crate::moment::Moment;
use crate::problem::Language;
use tidegate_sim::run::{DemandReport, Figure, Outcome};

/// How a number is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Look {
    Number,
    Share,
}

fn number(value: Option<f64>, look: Look) -> Cell {
    value.filter(|value| value.is_finite()).map_or(Cell::Empty, if look == Look::Share { Cell::Share } else { Cell::Number })
}

fn with_interval(figure: &Figure, look: Look) -> [Cell; 3] {
    let within = |end: f64| if look == Look::Share { end.clamp(0.0, figure.mean.unwrap_or(0.0).max(1.0)) } else { end };
    let [low, high] = figure.ci95.map_or([None, None], |ends| ends.map(within).map(Some));
    [number(figure.mean, look), number(low, look), number(high, look)]
}

fn heads(language: Language, names: &[(Name, bool)]) -> Vec<String> {
    let ends = [Name("low", "下限"), Name("high", "上限")];
    let mut heads = Vec::new();
    for (name, interval) in names {
        let name = name.say(language);
        heads.push(name.to_owned());
        if *interval {
            heads.extend(ends.map(|end| format!("{name}, {}", end.say(language))));
        }
    }
    heads
}

/// The results as three sheets; `start` is when the scenario begins.
pub fn results(outcome: &Outcome, start: Moment, language: Language) -> Vec<Sheet> {
    let say = |name: Name| name.say(language).to_owned();
    let report = &outcome.report;
    let served_within = Name("service level", "服务水平");
    let (offered, abandoned) = (Name("offered", "呼入量"), Name("abandonment rate", "放弃率"));
    let (wait, occupancy) = (Name("mean wait, s", "平均等待_秒"), Name("occupancy", "占用率"));
    let staffed = Name("agents staffed", "在岗坐席");

    let row = |demand: &DemandReport| {
        let mut row = vec![Cell::Text(if demand.name == "all" { say(Name("all", "全部")) } else { demand.name.clone() })];
        row.extend(with_interval(&demand.offered, Look::Number));
        row.push(Cell::Number(demand.service_level.within_s));
        row.extend(with_interval(&demand.service_level.served_within_of_offered, Look::Share));
        row.extend(with_interval(&demand.abandoned_share, Look::Share));
        row.extend(with_interval(&demand.wait_s.mean, Look::Number));
        row.push(Cell::Number(demand.wait_s.p95));
        row
    };
    let all = (report.demands.len() > 1).then_some(&report.all);
    let run = Name("replications, seed, digest, config_sha256", "重复次数、种子、摘要、配置");
    let origin = format!(
        "{}: {}, {}, {}, {}",
        run.say(language),
        outcome.replications.len(),
        outcome.seed,
        outcome.digest,
        outcome.config_sha256
    );
    let whole = Sheet {
        name: say(words::RESULT),
        title: vec![
            outcome.scenario.clone(),
            origin,
            say(Name("low and high: 95 % confidence interval", "下限、上限：各次重复的 95% 置信区间")),
            String::new(),
        ],
        head: heads(
            language,
            &[
                (Name("queue", "队列"), false),
                (offered, true),
                (Name("service level threshold, s", "服务水平时限_秒"), false),
                (served_within, true),
                (abandoned, true),
                (wait, true),
                (Name("wait p95, s", "等待时长P95_秒"), false),
            ],
        ),
        rows: report.demands.iter().chain(all).map(row).collect(),
        ..Sheet::default()
    };

    let clock = |from_s: f64| start.later(from_s as i64).clock();
    let intervals = Sheet {
        name: say(words::RESULT_INTERVALS),
        title: Vec::new(),
        head: heads(
            language,
            &[
                (Name("from", "开始时间"), false),
                (offered, true),
                (served_within, true),
                (abandoned, true),
                (wait, true),
                (Name("queue length", "排队人数"), true),
                (staffed, false),
                (occupancy, true),
            ],
        ),
        rows: report
            .intervals
            .iter()
            .map(|interval| {
                let mut row = vec![Cell::DateTime(clock(interval.from_s))];
                row.extend(with_interval(&interval.offered, Look::Number));
                row.extend(with_interval(&interval.served_within_of_offered, Look::Share));
                row.extend(with_interval(&interval.abandoned_share, Look::Share));
                row.extend(with_interval(&interval.wait_s, Look::Number));
                row.extend(with_interval(&interval.waiting, Look::Number));
                row.push(number(interval.staffed.mean, Look::Number));
                row.extend(with_interval(&interval.occupancy, Look::Share));
                row
            })
            .collect(),
        // Each figure is followed by the two ends of its confidence interval.
        chart: Some(Chart { title: say(words::RESULT_INTERVALS), x: 0, bars: vec![1], lines: vec![4] }),
        is_grid: false,
    };
    let groups = Sheet {
        name: say(words::RESULT_AGENTS),
        title: Vec::new(),
        head: heads(language, &[(Name("group", "组"), false), (staffed, false), (occupancy, true)]),
        rows: report
            .groups
            .iter()
            .map(|group| {
                let mut row = vec![Cell::Text(group.name.clone()), number(group.staffed.mean, Look::Number)];
                row.extend(with_interval(&group.occupancy, Look::Share));
                row
            })
            .collect(),
        ..Sheet::default()
    };
    vec![whole, intervals, groups]
}
