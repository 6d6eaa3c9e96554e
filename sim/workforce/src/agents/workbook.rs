//! A week's schedule as a workbook: the grid, shifts, breaks, coverage with its chart, and a summary.

use super::calendar::activity_name;
use crate::context::Context;
use crate::error::{Error, Result, Text, text};
use crate::operation::{File, Request};
use crate::schedule::{self, Evaluation, Member, Schedule, Scope, Service, Shift};
use crate::time::{Day, HOUR_MS, MINUTE_MS, local};
use jiff::tz::TimeZone;
use std::collections::BTreeMap;
use tidegate_exchange::book::{Cell, Chart, GridRow, Sheet};

pub(super) fn download(cx: &Context, request: &Request) -> Result<File> {
    let day: Day = request.required("week")?;
    let week = match request.query("version") {
        None if cx.caller.plans => schedule::current(cx, day)?,
        None | Some("published") => schedule::published(cx, day)?
            .ok_or_else(|| Error::not_found(text!("This week is not published.", "该周的班表尚未发布。")))?,
        Some(_) => {
            return Err(Error::parameter(
                "version",
                text!("Write published, or leave it out.", "请填写 published，或省略此参数。"),
            ));
        }
    };
    let evaluation = schedule::evaluate(&week, &Scope::week(&week), &cx.crew())?;
    let mut shifts = week.worked();
    shifts.retain(|shift| shift.start_ms >= week.start_ms());
    shifts.sort_by_key(|shift| shift.start_ms);
    let book = Book { cx, zone: week.time_zone(), week: &week, shifts };
    let sheets = [book.grid(), book.shifts(), book.breaks(), book.coverage(&evaluation), book.summary(&evaluation)?];
    Ok(File::xlsx(format!("schedule-{day}.xlsx"), tidegate_exchange::book::write(&sheets).map_err(Error::internal)?))
}

struct Book<'a> {
    cx: &'a Context,
    week: &'a Schedule,
    zone: TimeZone,
    /// Those that start in the week, without leave, in order.
    shifts: Vec<Shift>,
}

fn paid_hours<'a>(shifts: impl IntoIterator<Item = &'a Shift>) -> f64 {
    shifts.into_iter().map(Shift::paid_ms).sum::<i64>() as f64 / HOUR_MS as f64
}

fn service_head() -> [Text; 5] {
    [
        text!("offered", "呼入量"),
        text!("service level", "服务水平"),
        text!("abandonment rate", "放弃率"),
        text!("mean wait, s", "平均等待_秒"),
        text!("occupancy", "占用率"),
    ]
}

fn service_cells(service: &Service) -> [Cell; 5] {
    let share = |share: Option<f64>| share.map_or(Cell::Empty, Cell::Share);
    let wait = service.wait_s.map_or(Cell::Empty, Cell::Number);
    [Cell::Number(service.offered), share(service.service_level), share(service.abandonment), wait, share(service.occupancy)]
}

impl Book<'_> {
    fn sheet(&self, name: Text, head: impl IntoIterator<Item = Text>, rows: Vec<Vec<Cell>>) -> Sheet {
        Sheet { name: self.cx.say(name), head: head.into_iter().map(|name| self.cx.say(name)).collect(), rows, ..Sheet::default() }
    }

    fn time(&self, at_ms: i64) -> Cell {
        Cell::DateTime(local(at_ms, &self.zone).datetime())
    }

    fn name(&self, shift: &Shift) -> Cell {
        self.week.member(&shift.person).map_or(Cell::Empty, |member| Cell::text(&member.name))
    }

    fn grid(&self) -> Sheet {
        let row = |member: &Member| {
            let own: Vec<&Shift> = self.shifts.iter().filter(|shift| shift.person == member.id).collect();
            let is_on_leave = |day: &Day| {
                let (start_ms, end_ms) = (day.start_ms(&self.zone), day.plus(1).start_ms(&self.zone));
                // Leave that only ends on a day is the rest of a night shift of the day before.
                let is_on = |from_ms: i64, until_ms: i64| from_ms < end_ms && (from_ms >= start_ms || until_ms >= end_ms);
                self.week.leave.iter().any(|leave| leave.person == member.id && is_on(leave.from_ms, leave.until_ms))
            };
            let wall = |at_ms: i64| local(at_ms, &self.zone).datetime();
            GridRow {
                name: member.name.clone(),
                group: self.week.skill_names(member, self.cx.centre.is_some()).join(", "),
                shifts: own.iter().map(|shift| (wall(shift.start_ms), wall(shift.end_ms))).collect(),
                leave: (0..7).map(|days| self.week.week.plus(days)).filter(is_on_leave).map(|day| day.0).collect(),
                hours: paid_hours(own),
            }
        };
        let is_listed = |member: &&Member| !member.is_gone || self.shifts.iter().any(|shift| shift.person == member.id);
        let people: Vec<GridRow> = self.week.people.iter().filter(is_listed).map(row).collect();
        let first = self.week.week;
        tidegate_exchange::book::grid(&self.cx.say(text!("Grid", "排班表")), first.0, first.plus(6).0, &people, self.cx.language)
    }

    fn shifts(&self) -> Sheet {
        let row = |shift: &Shift| {
            let paid = Cell::Number(paid_hours([shift]));
            vec![self.name(shift), Cell::text(&shift.shift_type), self.time(shift.start_ms), self.time(shift.end_ms), paid]
        };
        let head = [
            text!("agent", "坐席"),
            text!("shift type", "班次类型"),
            text!("from", "从"),
            text!("until", "到"),
            text!("paid hours", "计薪工时"),
        ];
        self.sheet(text!("Shifts", "班次"), head, self.shifts.iter().map(row).collect())
    }

    fn breaks(&self) -> Sheet {
        let all = self.shifts.iter().flat_map(|shift| shift.activities.iter().map(move |activity| (shift, activity)));
        let rows = all.map(|(shift, one)| {
            let kind = Cell::Text(self.cx.say(activity_name(one.kind)));
            let minutes = Cell::Count(((one.end_ms - one.start_ms) / MINUTE_MS) as f64);
            vec![self.name(shift), kind, self.time(one.start_ms), self.time(one.end_ms), minutes]
        });
        let head = [
            text!("agent", "坐席"),
            text!("activity", "活动"),
            text!("from", "从"),
            text!("until", "到"),
            text!("minutes", "分钟"),
        ];
        self.sheet(text!("Breaks", "休息"), head, rows.collect())
    }

    fn coverage(&self, evaluation: &Evaluation) -> Sheet {
        let services: BTreeMap<i64, &Service> = evaluation.intervals.iter().map(|one| (one.start_ms, &one.service)).collect();
        let rows = schedule::coverage(self.week).into_iter().map(|one| {
            let agents = [one.required, one.scheduled, one.expected].map(Cell::Number);
            let service = services.get(&one.start_ms).into_iter().flat_map(|service| service_cells(service));
            [self.time(one.start_ms)].into_iter().chain(agents).chain(service).collect()
        });
        let head =
            [text!("from", "从"), text!("required", "所需"), text!("scheduled", "已排班"), text!("after absence", "扣除缺勤后")];
        let chart = Chart { title: self.cx.say(text!("Coverage", "人力覆盖")), x: 0, bars: vec![2], lines: vec![1, 5] };
        Sheet {
            chart: Some(chart),
            ..self.sheet(text!("Coverage", "人力覆盖"), head.into_iter().chain(service_head()), rows.collect())
        }
    }

    fn summary(&self, evaluation: &Evaluation) -> Result<Sheet> {
        let row = |label: Cell, hours: Cell, service: &Service| [label, hours].into_iter().chain(service_cells(service)).collect();
        let days = evaluation.days.iter().map(|one| {
            let hours = paid_hours(self.shifts.iter().filter(|shift| Day::of(shift.start_ms, &self.zone) == one.day));
            row(Cell::Date(one.day.0), Cell::Number(hours), &one.service)
        });
        let total = row(Cell::Text(self.cx.say(text!("week", "全周"))), Cell::Number(paid_hours(&self.shifts)), &evaluation.total);
        let queues = evaluation.queues.iter().map(|one| row(Cell::text(&one.queue), Cell::Empty, &one.service));
        let head = [text!("day or queue", "日期或技能组"), text!("paid hours", "计薪工时")].into_iter().chain(service_head());
        let mut sheet = self.sheet(text!("Summary", "汇总"), head, days.chain([total]).chain(queues).collect());
        let (week, zone, runs, target) = (self.week.week, &self.week.zone, evaluation.replications, evaluation.target * 100.0);
        let lines = [
            text!("The week from {week}. Times are in {zone}.", "{week} 起的一周，时区为 {zone}。"),
            text!(
                "Service figures are means of {runs} simulated weeks. The service level target is {target:.0}%.",
                "服务指标为 {runs} 次仿真的平均值，服务水平目标为 {target:.0}%。"
            ),
        ];
        let breaches = schedule::breaches(self.week)?.into_iter().map(|breach| breach.text);
        sheet.title = lines.into_iter().chain(breaches).map(|line| self.cx.say(line)).chain([String::new()]).collect();
        Ok(sheet)
    }
}
