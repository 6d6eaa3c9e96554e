//! A forecast version as its page and its workbook show it.

use super::data::{Data, said};
use super::events::EVENTS_FILE;
use super::holidays::event_name;
use super::overrides::Override;
use super::shared::Volumes;
use super::versions::{Backtest, Summary};
use super::{Forecast, load, rounded, weighted};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Language, Result, text};
use crate::operation::{File, Operation, Request, get};
use crate::time::Day;
use serde::Serialize;
use std::ops::Range;
use tidegate_exchange::book::{Cell, Chart, Sheet};
use utoipa::ToSchema;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("forecasts/{id}", show)
            .named("getWorkforceForecast", "Read a forecast version")
            .query("queue", "The queue of `days` and `chart`; by default all together."),
        get("forecasts/{id}/workbook", book)
            .named("downloadWorkforceForecastWorkbook", "Download a forecast as a workbook")
            .heavy(),
    ]
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecast)]
struct Shown {
    summary: Summary,
    interval_s: u32,
    /// The name of the history file.
    history: String,
    overrides: Vec<Override>,
    notes: Vec<String>,
    queues: Vec<QueueRow>,
    /// The chosen queues in all days.
    total: Sum,
    days: Vec<DayRow>,
    chart: Intervals,
    /// It gives the figures before overrides.
    command: Command,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecastSum)]
struct Sum {
    offered: f64,
    /// Before overrides.
    base: f64,
    aht_s: Option<f64>,
    /// Contacts × AHT; null if an AHT is missing.
    workload_hours: Option<f64>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecastQueue)]
struct QueueRow {
    name: String,
    sum: Sum,
    lacks_aht: bool,
    /// Null if the history is too short.
    backtest: Option<Backtest>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceForecastDay)]
struct DayRow {
    day: Day,
    event: Option<String>,
    sum: Sum,
}

#[derive(Default, Serialize, ToSchema)]
#[schema(as = WorkforceForecastChart)]
struct Intervals {
    starts_ms: Vec<i64>,
    offered: Vec<f64>,
    /// Before overrides.
    base: Vec<f64>,
    aht_s: Vec<Option<f64>>,
    /// The 5 % quantile of a single queue, scaled with its overrides. Empty for several, because quantiles do not add up.
    low: Vec<f64>,
    /// The 95 % quantile.
    high: Vec<f64>,
}

impl Forecast {
    fn sum(&self, queues: &[usize], days: Range<usize>) -> Sum {
        let cells = |queue: &Volumes| -> Vec<(f64, Option<f64>)> {
            let offered = queue.offered[days.clone()].iter().flatten().copied();
            offered.zip(queue.aht_s[days.clone()].iter().flatten().copied()).filter(|(offered, _)| *offered > 0.0).collect()
        };
        let own: Vec<_> = queues.iter().flat_map(|at| cells(&self.queues[*at])).collect();
        let base = queues.iter().flat_map(|at| cells(&self.base.volumes[*at]));
        let work_s: Option<f64> = own.iter().try_fold(0.0, |sum, (offered, aht_s)| Some(sum + offered * (*aht_s)?));
        Sum {
            offered: rounded(own.iter().fold(0.0, |sum, (offered, _)| sum + offered)),
            base: rounded(base.fold(0.0, |sum, (offered, _)| sum + offered)),
            aht_s: weighted(own.iter().filter_map(|(offered, aht_s)| Some((*offered, (*aht_s)?)))),
            workload_hours: work_s.map(|work_s| rounded(work_s / 3_600.0)),
        }
    }

    fn day_rows(&self, queues: &[usize], language: Language) -> Vec<DayRow> {
        let row = |at: usize| {
            let day = self.first.plus(at as i32);
            let event = self.base.events_ahead.iter().find(|(own, _)| *own == day).map(|(_, name)| event_name(name, language));
            DayRow { day, event, sum: self.sum(queues, at..at + 1) }
        };
        (0..self.days.into()).map(row).collect()
    }

    fn intervals(&self, queues: &[usize]) -> Result<Intervals> {
        let mut chart = Intervals::default();
        for (start_ms, day, time_s) in self.slots()? {
            let open = || queues.iter().filter_map(|queue| Some((*queue, self.queues[*queue].interval_at(time_s)?)));
            let sum = |of: &[Volumes]| rounded(open().fold(0.0, |sum, (queue, at)| sum + of[queue].offered[day][at]));
            let (offered, base) = (sum(&self.queues), sum(&self.base.volumes));
            let timed =
                open().filter_map(|(queue, at)| Some((self.queues[queue].offered[day][at], self.queues[queue].aht_s[day][at]?)));
            chart.starts_ms.push(start_ms);
            chart.offered.push(offered);
            chart.base.push(base);
            chart.aht_s.push(weighted(timed));
            if let [queue] = queues {
                let scaled = |of: &[Vec<f64>]| {
                    open().next().filter(|_| base > 0.0).map_or(offered, |(_, at)| rounded(of[day][at] * offered / base))
                };
                chart.low.push(scaled(&self.base.spreads[*queue].low));
                chart.high.push(scaled(&self.base.spreads[*queue].high));
            }
        }
        Ok(chart)
    }
}

fn show(cx: &Context, request: &Request) -> Result<Shown> {
    let forecast = load(cx, request.param("id"))?;
    let (chosen, all_days, base) = (forecast.chosen(request.query("queue"))?, 0..usize::from(forecast.days), &forecast.base);
    let mut command = Command::new(base.args.clone());
    if cx.store.keys::<Data>()?.contains(&base.data) {
        command = command.file(&base.data_name, format!("data/{}/file", base.data));
    }
    if !base.special.events.is_empty() {
        command = command.file(EVENTS_FILE, format!("forecasts/{}/events", forecast.id));
    }
    let queue = |(at, queue): (usize, &Volumes)| QueueRow {
        name: queue.name.clone(),
        sum: forecast.sum(&[at], all_days.clone()),
        lacks_aht: queue.lacks_aht(),
        backtest: base.spreads[at].backtest.clone(),
    };
    Ok(Shown {
        summary: forecast.version.summary.clone(),
        interval_s: forecast.interval_s(),
        history: base.data_name.clone(),
        overrides: forecast.version.overrides.clone(),
        notes: said(cx, &base.notes),
        queues: forecast.queues.iter().enumerate().map(queue).collect(),
        total: forecast.sum(&chosen, all_days.clone()),
        days: forecast.day_rows(&chosen, cx.language),
        chart: forecast.intervals(&chosen)?,
        command,
    })
}

fn book(cx: &Context, request: &Request) -> Result<File> {
    let forecast = load(cx, request.param("id"))?;
    let number = |value: Option<f64>| value.map_or(Cell::Empty, Cell::Number);
    let figures = [text!("Contacts", "来量"), text!("Before overrides", "调整前"), text!("AHT (s)", "AHT（秒）")];
    let head = |own: [_; 2]| own.into_iter().chain(figures.clone()).map(|name| cx.say(name)).collect::<Vec<_>>();
    let day_row = |DayRow { day, event, sum }| {
        vec![
            Cell::Date(day.0),
            event.map_or(Cell::Empty, Cell::text),
            Cell::Number(sum.offered),
            Cell::Number(sum.base),
            number(sum.aht_s),
        ]
    };
    let days = Sheet {
        name: cx.say(text!("By day", "按天")),
        title: [format!("{} ({})", forecast.name, forecast.zone)].into_iter().chain(said(cx, &forecast.base.notes)).collect(),
        head: head([text!("Day", "日期"), text!("Event", "事件")]),
        rows: forecast.day_rows(&forecast.chosen(None)?, cx.language).into_iter().map(day_row).collect(),
        chart: Some(Chart { title: cx.say(text!("Contacts by day", "每日来量")), x: 0, bars: vec![2], lines: vec![3] }),
        ..Sheet::default()
    };
    let mut rows = Vec::new();
    for (queue, base) in forecast.queues.iter().zip(&forecast.base.volumes) {
        for (day, offered) in queue.offered.iter().enumerate() {
            for (at, offered) in offered.iter().enumerate() {
                let minute = queue.start_s(at) / 60;
                let start = forecast.first.plus(day as i32).0.at((minute / 60) as i8, (minute % 60) as i8, 0, 0);
                let (name, base) = (Cell::text(queue.name.as_str()), Cell::Number(base.offered[day][at]));
                rows.push(vec![name, Cell::DateTime(start), Cell::Number(*offered), base, number(queue.aht_s[day][at])]);
            }
        }
    }
    let head = head([text!("Queue", "技能组"), text!("Start", "开始时间")]);
    let intervals = Sheet { name: cx.say(text!("By interval", "按时段")), head, rows, ..Sheet::default() };
    Ok(File::xlsx("forecast.xlsx", tidegate_exchange::book::write(&[days, intervals]).map_err(Error::internal)?))
}
