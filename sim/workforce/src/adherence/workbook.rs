//! The adherence report as a workbook: people, days and exceptions.

use super::compare::Deviation;
use super::report::{Figures, Report};
use crate::error::{Error, Language, Result};
use crate::operation::File;
use crate::time::{self, HOUR_MS, MINUTE_MS};
use tidegate_exchange::book::{Cell, Chart, Sheet};

/// English and Chinese.
type Label = [&'static str; 2];

const AGENT: Label = ["Agent", "坐席"];
const FIGURES: [Label; 9] = [
    ["Adherence", "遵时率"],
    ["Conformance", "工时符合率"],
    ["Scheduled hours", "排班小时数"],
    ["Exception hours", "偏离小时数"],
    ["Unscheduled hours", "班外工作小时数"],
    ["Hours without data", "无数据小时数"],
    ["Late", "迟到"],
    ["Absent", "缺勤"],
    ["Left early", "早退"],
];

fn row(first: Cell, figures: &Figures) -> Vec<Cell> {
    let shares = [figures.adherence, figures.conformance].map(|share| share.map_or(Cell::Empty, Cell::Share));
    let times = [figures.scheduled_ms, figures.exception_ms, figures.unscheduled_ms, figures.unknown_ms];
    let counts = [figures.late, figures.absent, figures.left_early].map(|count| Cell::Count(count as f64));
    [first].into_iter().chain(shares).chain(times.map(|ms| Cell::Number(ms as f64 / HOUR_MS as f64))).chain(counts).collect()
}

fn label(deviation: Deviation) -> Label {
    match deviation {
        Deviation::Late => ["Late", "迟到"],
        Deviation::Absent => ["Absent", "缺勤"],
        Deviation::LeftEarly => ["Left early", "早退"],
        Deviation::SignedOut => ["Signed out during the shift", "班中签出"],
        Deviation::Paused => ["Unscheduled pause", "计划外小休"],
        Deviation::NotResponding => ["Not responding", "无响应"],
        Deviation::OnQueue => ["Working through an activity", "在非接待时段接待"],
    }
}

pub(super) fn write(report: &Report, tolerance_ms: i64, language: Language) -> Result<File> {
    let Report { from, to, zone, .. } = report;
    let say = |label: Label| label[usize::from(language == Language::Chinese)];
    let minutes = tolerance_ms / MINUTE_MS;
    let title = match language {
        Language::English => format!("{from} to {to}, {zone}; tolerance {minutes} min"),
        Language::Chinese => format!("{from} 至 {to}，{zone}；容差 {minutes} 分钟"),
    };
    let sheet = |name: Label, head: &[Label], rows: Vec<Vec<Cell>>| Sheet {
        title: vec![title.clone()],
        ..Sheet::new(say(name), &Vec::from_iter(head.iter().copied().map(say)), rows)
    };
    let head = |first: Label| Vec::from_iter([first].into_iter().chain(FIGURES));

    let people = report.people.iter().map(|person| row(Cell::text(person.name.as_str()), &person.figures));
    let total = row(Cell::text(say(["Total", "合计"])), &report.total);
    let days = report.days.iter().map(|day| row(Cell::Date(day.day.0), &day.figures));
    let chart = Chart { title: say(FIGURES[0]).to_owned(), x: 0, bars: vec![1, 2], lines: Vec::new() };
    let (zone, mut exceptions) = (time::zone("zone", zone)?, Vec::new());
    let at = |ms| Cell::DateTime(time::local(ms, &zone).datetime());
    for person in &report.people {
        for one in &person.exceptions {
            let (name, kind) = (Cell::text(person.name.as_str()), Cell::text(say(label(one.deviation))));
            exceptions.push(vec![
                name,
                kind,
                at(one.start_ms),
                at(one.end_ms),
                Cell::Number(one.length_ms as f64 / MINUTE_MS as f64),
            ]);
        }
    }
    let exception_head = [AGENT, ["Exception", "偏离类型"], ["Start", "开始"], ["End", "结束"], ["Minutes", "分钟"]];
    let sheets = [
        sheet(["Agents", "坐席"], &head(AGENT), people.chain([total]).collect()),
        Sheet { chart: Some(chart), ..sheet(["Days", "每日"], &head(["Day", "日期"]), days.collect()) },
        sheet(["Exceptions", "偏离记录"], &exception_head, exceptions),
    ];
    Ok(File::xlsx(format!("adherence-{from}-{to}.xlsx"), tidegate_exchange::book::write(&sheets).map_err(Error::internal)?))
}
