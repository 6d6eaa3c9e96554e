//! A week as the grid shows it, with every sum and wall-clock time worked out.

use super::clock::TimeOfDay;
use super::coverage::{Coverage, coverage, shortage};
use super::publish::changed_days;
use super::rules::{BreachView, breaches};
use super::types::{ActivityKind, Member, Schedule, Shift, WEEK_DAYS, hours};
use super::{files, records};
use crate::centre::PersonId;
use crate::command::Command;
use crate::context::Context;
use crate::error::{Result, Text, text};
use crate::time::{Day, HOUR_MS, MINUTE_MS};
use jiff::tz::TimeZone;
use serde::Serialize;
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// A week's schedule. Hours leave out leave and unpaid activities.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleView)]
pub(super) struct ScheduleView {
    /// Its first day.
    week: Day,
    zone: String,
    start_ms: i64,
    end_ms: i64,
    /// To name in the next change.
    revision: u64,
    is_draft: bool,
    /// How often the week has been published.
    version: u32,
    /// When the published version last changed.
    published_ms: Option<i64>,
    /// The days of people that differ from the published version.
    changes: usize,
    /// The id of the forecast that it was solved for.
    forecast: String,
    interval_s: u32,
    /// The service level target.
    target: f64,
    within_s: f64,
    /// The share of scheduled queue time that is expected to be lost to absence and pauses.
    absence: f64,
    paid_hours: f64,
    shift_types: Vec<String>,
    days: Vec<DayView>,
    people: Vec<PersonView>,
    coverage: Vec<Coverage>,
    breaches: Vec<BreachView>,
    notes: Vec<String>,
    /// The command that solved the week, before any edits; null once its files are no longer kept.
    command: Option<Command>,
}

/// One day of a schedule. A shift counts on the day on which it starts.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleDay)]
struct DayView {
    day: Day,
    start_ms: i64,
    end_ms: i64,
    paid_hours: f64,
    /// How many work.
    people: usize,
    /// Agent hours below the requirement.
    short_hours: f64,
}

/// One person's row.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceSchedulePerson)]
struct PersonView {
    id: PersonId,
    name: String,
    /// In `tidegate planner`, their queues.
    skills: Vec<String>,
    /// Whether they have been removed or disabled.
    is_gone: bool,
    paid_hours: f64,
    min_hours: Option<f64>,
    max_hours: Option<f64>,
    /// Shifts with at least three hours between 23:00 and 06:00.
    nights: usize,
    /// Shifts that start on a Saturday or Sunday.
    weekends: usize,
    leave: Vec<LeaveView>,
    shifts: Vec<ShiftView>,
}

/// Leave, with the days of this week that it touches.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleLeave)]
struct LeaveView {
    from_ms: i64,
    until_ms: i64,
    days: Vec<Day>,
}

/// A shift as it was planned, whatever leave takes of it.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleShift)]
struct ShiftView {
    id: u32,
    day: Day,
    start: TimeOfDay,
    end: TimeOfDay,
    start_ms: i64,
    end_ms: i64,
    shift_type: String,
    paid_hours: f64,
    is_locked: bool,
    /// Whether leave takes all of it.
    is_on_leave: bool,
    /// Whether it differs from the published version.
    is_changed: bool,
    activities: Vec<ActivityView>,
}

/// A part of a shift that is spent off the queues.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceScheduleActivity)]
struct ActivityView {
    kind: ActivityKind,
    start: TimeOfDay,
    length_min: i64,
    start_ms: i64,
    end_ms: i64,
    is_paid: bool,
}

struct Viewer<'a> {
    schedule: &'a Schedule,
    zone: TimeZone,
    /// The week's own shifts as they will be worked.
    worked: Vec<Shift>,
    changed: BTreeSet<(PersonId, Day)>,
}

pub(super) fn view(cx: &Context, schedule: &Schedule) -> Result<ScheduleView> {
    let published = if schedule.is_draft { records::stored_published(cx, schedule.week)? } else { None };
    let changed = published.map(|published| changed_days(schedule, &published.shifts)).unwrap_or_default();
    let worked = schedule.shifts.iter().filter_map(|shift| schedule.as_worked(shift)).collect();
    let (viewer, coverage) = (Viewer { schedule, zone: schedule.time_zone(), worked, changed }, coverage(schedule));
    let shortage = shortage(schedule, &coverage);
    let outdated = super::outdated(cx, schedule, schedule.week..schedule.week.plus(WEEK_DAYS))?;
    Ok(ScheduleView {
        week: schedule.week,
        zone: schedule.zone.clone(),
        start_ms: schedule.start_ms(),
        end_ms: schedule.end_ms(),
        revision: schedule.revision,
        is_draft: schedule.is_draft,
        version: schedule.version,
        published_ms: schedule.published_ms,
        changes: viewer.changed.len(),
        forecast: schedule.forecast.clone(),
        interval_s: schedule.demand.interval_s,
        target: schedule.target().0,
        within_s: schedule.target().1,
        absence: 1.0 - schedule.losses.presence(),
        paid_hours: paid_hours(viewer.worked.iter()),
        shift_types: schedule.settings.shift_types.iter().map(|kind| kind.name.clone()).collect(),
        days: schedule.days().map(|day| viewer.day(day, &coverage, &shortage)).collect(),
        people: schedule.people.iter().map(|member| viewer.person(member, cx.centre.is_some())).collect(),
        coverage,
        breaches: breaches(schedule)?.iter().map(|breach| breach.view(cx)).collect(),
        notes: outdated.into_iter().chain(notes(schedule, cx.centre.is_some())).map(|note| cx.say(note)).collect(),
        command: if cx.caller.plans { files::solving(cx, schedule)? } else { None },
    })
}

impl Viewer<'_> {
    fn day(&self, day: Day, coverage: &[Coverage], shortage: &[f64]) -> DayView {
        let (start_ms, end_ms) = (day.start_ms(&self.zone), day.plus(1).start_ms(&self.zone));
        let shifts = || self.worked.iter().filter(|shift| (start_ms..end_ms).contains(&shift.start_ms));
        let intervals = coverage.iter().zip(shortage).filter(|(interval, _)| (start_ms..end_ms).contains(&interval.start_ms));
        let short = intervals.fold(0.0, |all, (_, short)| all + short);
        DayView {
            day,
            start_ms,
            end_ms,
            paid_hours: paid_hours(shifts()),
            people: shifts().map(|shift| &shift.person).collect::<BTreeSet<_>>().len(),
            short_hours: short * hours(self.schedule.interval_ms()),
        }
    }

    fn person(&self, member: &Member, is_node: bool) -> PersonView {
        let (schedule, zone) = (self.schedule, &self.zone);
        let worked = || self.worked.iter().filter(|shift| shift.person == member.id);
        let terms = schedule.settings.terms(&member.id);
        let leave = schedule.leave.iter().filter(|leave| leave.person == member.id).map(|leave| {
            let touches = |day: &Day| leave.from_ms < day.plus(1).start_ms(zone) && day.start_ms(zone) < leave.until_ms;
            LeaveView { from_ms: leave.from_ms, until_ms: leave.until_ms, days: schedule.days().filter(touches).collect() }
        });
        let mut shifts: Vec<ShiftView> =
            schedule.shifts.iter().filter(|shift| shift.person == member.id).map(|shift| self.shift(shift)).collect();
        shifts.sort_by_key(|shift| shift.start_ms);
        PersonView {
            id: member.id.clone(),
            name: member.name.clone(),
            skills: schedule.skill_names(member, is_node),
            is_gone: member.is_gone,
            paid_hours: paid_hours(worked()),
            min_hours: terms.and_then(|terms| terms.min_hours),
            max_hours: terms.and_then(|terms| terms.max_hours),
            nights: worked().filter(|shift| is_night(shift, zone)).count(),
            weekends: worked().filter(|shift| Day::of(shift.start_ms, zone).0.weekday().to_monday_zero_offset() >= 5).count(),
            leave: leave.filter(|leave| !leave.days.is_empty()).collect(),
            shifts,
        }
    }

    fn shift(&self, shift: &Shift) -> ShiftView {
        let (day, clock) = (Day::of(shift.start_ms, &self.zone), |at_ms| TimeOfDay::of(at_ms, &self.zone));
        let activities = shift.activities.iter().map(|activity| ActivityView {
            kind: activity.kind,
            start: clock(activity.start_ms),
            length_min: (activity.end_ms - activity.start_ms) / MINUTE_MS,
            start_ms: activity.start_ms,
            end_ms: activity.end_ms,
            is_paid: activity.is_paid,
        });
        ShiftView {
            id: shift.id,
            day,
            start: clock(shift.start_ms),
            end: clock(shift.end_ms),
            start_ms: shift.start_ms,
            end_ms: shift.end_ms,
            shift_type: shift.shift_type.clone(),
            paid_hours: hours(shift.paid_ms()),
            is_locked: shift.is_locked,
            is_on_leave: shift.without(&self.schedule.leave).is_none(),
            is_changed: self.changed.contains(&(shift.person.clone(), day)),
            activities: activities.collect(),
        }
    }
}

fn paid_hours<'a>(shifts: impl Iterator<Item = &'a Shift>) -> f64 {
    hours(shifts.map(Shift::paid_ms).sum())
}

fn is_night(shift: &Shift, zone: &TimeZone) -> bool {
    let day = Day::of(shift.start_ms, zone);
    let within_ms =
        |day: Day| (shift.end_ms.min(day.at_minute(30 * 60, zone)) - shift.start_ms.max(day.at_minute(23 * 60, zone))).max(0);
    within_ms(day.plus(-1)) + within_ms(day) >= 3 * HOUR_MS
}

/// What a planner should know about the figures.
fn notes(schedule: &Schedule, is_node: bool) -> Vec<Text> {
    let mut notes = Vec::new();
    let overruled = schedule.overruled.iter().filter_map(|(person, day)| Some(format!("{} {day}", schedule.member(person)?.name)));
    let days = overruled.collect::<Vec<_>>().join(", ");
    if !days.is_empty() {
        notes.push(text!(
            "An approved swap or an applied proposal has replaced what this draft had for: {days}. Check these days before you publish.",
            "已批准的换班或已采纳的建议替换了草稿中的以下安排：{days}。发布前请核对。"
        ));
    }
    if !schedule.left_out.is_empty() {
        let queues = schedule.left_out.join(", ");
        notes.push(text!(
            "Not planned, because the policy lacks the queue or nobody has its skills: {queues}.",
            "以下技能组不在路由策略中或无人具备其技能，未纳入排班：{queues}。"
        ));
    }
    for (old, new) in schedule.demand.queues.iter().zip(&schedule.routes).map(|(queue, route)| (&queue.name, &route.queue)) {
        if is_node && !old.is_empty() && old != new && old.rsplit_once('/').is_none_or(|(queue, _)| queue != new) {
            notes.push(text!(
                "The queue “{new}” has replaced “{old}”. The figures for “{old}” are those of its forecast contacts in “{new}”.",
                "技能组“{new}”已取代“{old}”。“{old}”的各项数字是其预测来量在“{new}”中的结果。"
            ));
        }
    }
    let saved = (schedule.targets.service_level, schedule.targets.within_s);
    for (queue, route) in schedule.demand.queues.iter().zip(&schedule.routes) {
        let name = &queue.name;
        let level = (1e3 * route.service_level).round() / 10.0;
        let within = if route.can_wait { (route.within_s / 36.0).round() / 100.0 } else { route.within_s };
        let [unit, unit_zh] = if route.can_wait { ["h", "小时"] } else { ["s", "秒"] };
        if (route.service_level, route.within_s) != saved {
            notes.push(text!(
                "“{name}” has its own target: {level} % within {within} {unit}.",
                "“{name}”使用自己的目标：{within} {unit_zh}内达到 {level} %。"
            ));
        }
    }
    if schedule.pauses().is_some() {
        notes.push(text!(
            "Agents' pauses are simulated as in the history, whose short breaks are taken to be those of the shift types. Leave them out of the absence.",
            "坐席小休按历史数据仿真，其中的短休息视为班次类型中安排的休息。请勿再计入缺勤率。"
        ));
    }
    if schedule.is_history() {
        notes.push(text!(
            "This week is over. Its figures use the people, skills and routing policy that it was last saved with.",
            "这一周已经结束，各项数字按最后一次保存时的人员、技能和路由策略计算。"
        ));
    }
    if schedule.is_policy_outdated {
        notes.push(text!(
            "A queue has left the routing policy, so the figures use the earlier policy and skills. Solve the week with a new forecast.",
            "有技能组已不在路由策略中，因此各项数字仍按之前的策略和技能计算。请用新的预测重新排班。"
        ));
    }
    let lost = 100.0 * (1.0 - schedule.losses.presence());
    if schedule.losses.is_measured {
        notes.push(text!(
            "Absence and pauses of {lost:.1} % are taken from adherence.",
            "缺勤与小休按遵时率的实测值 {lost:.1} % 计算。"
        ));
    } else if schedule.losses.pauses > 0.0 {
        notes.push(text!(
            "Beside the planned breaks, {lost:.1} % is taken off for the Staffing step's shrinkage.",
            "除计划内的休息外，另按“人力”步骤的损耗率扣除 {lost:.1} %。"
        ));
    }
    let length = hours(schedule.end_ms() - schedule.start_ms());
    if schedule.end_ms() - schedule.start_ms() != 168 * HOUR_MS {
        notes.push(text!("The clocks change in this week, which has {length} hours.", "本周有夏令时切换，共 {length} 小时。"));
    }
    notes
}
