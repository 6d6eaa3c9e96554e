//! What is wrong with shifts. A malformed or overlapping shift is refused; a broken working-time rule is a [`Breach`] to show.

use super::clock::TimeOfDay;
use super::scenario::Model;
use super::types::{SHIFT_MAX_MS, Schedule, Shift};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, ErrorKind, Result, Text, text};
use crate::time::{Day, MINUTE_MS};
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_plan::{Broken, violations};
use utoipa::ToSchema;

const SHIFTS_MAX: usize = 8_000;
pub(super) const ACTIVITIES_MAX: usize = 16;

/// A working-time rule that somebody's shifts break.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Breach {
    pub person: PersonId,
    /// `None` for a rule about the whole week.
    pub shift: Option<u32>,
    pub rule: &'static str,
    pub text: Text,
}

/// A working-time rule that somebody's shifts break.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = WorkforceBreach)]
pub(crate) struct BreachView {
    pub person: PersonId,
    /// Null for a rule about the whole week.
    pub shift: Option<u32>,
    /// The rule's name, such as `rest`.
    pub rule: String,
    /// A sentence that names the person.
    pub text: String,
}

impl Breach {
    pub(crate) fn view(&self, cx: &Context) -> BreachView {
        let text = self.text.get(cx.language).to_owned();
        BreachView { person: self.person.clone(), shift: self.shift, rule: self.rule.to_owned(), text }
    }

    fn new(schedule: &Schedule, person: &PersonId, at_ms: Option<i64>, rule: &'static str, [en, zh]: [String; 2]) -> Self {
        let name = schedule.member(person).map_or(&person.0, |member| &member.name);
        let Some(at_ms) = at_ms else {
            return Self { person: person.clone(), shift: None, rule, text: text!("{name}: {en}", "{name}：{zh}") };
        };
        let shift = schedule.shifts.iter().find(|shift| shift.person == *person && shift.start_ms == at_ms).map(|shift| shift.id);
        let when = when(schedule, at_ms);
        Self { person: person.clone(), shift, rule, text: text!("{name}, {when}: {en}", "{name}，{when}：{zh}") }
    }
}

/// The rules that a week breaks, by itself or together with its neighbours.
pub(crate) fn breaches(schedule: &Schedule) -> Result<Vec<Breach>> {
    let model = Model::week(schedule)?;
    let (options, rostering) = model.rules();
    // Leave takes a shift away or shortens it, and breaks no rule by that.
    let all = schedule.neighbours.iter().chain(&schedule.shifts);
    let shifts: Vec<Shift> = all.filter(|shift| shift.without(&schedule.leave).is_some()).cloned().collect();
    let found = violations(&model.scenario, &options, &rostering, &model.assignments(&shifts)).map_err(Error::internal)?;
    let ids = model.ids_by_name();
    let found = found.iter().filter(|violation| violation.rule != Broken::Leave).filter_map(|violation| {
        let (rule, at_ms) = (&violation.rule, model.origin_ms + violation.at_min * MINUTE_MS);
        let person = ids.get(violation.person.as_str())?;
        let words = match rule {
            Broken::DayOff => ["an approved swap gave them this day off", "已批准的换班使其当天休息"].map(String::from),
            _ => rule.words(),
        };
        Some(Breach::new(schedule, person, (!rule.is_weekly()).then_some(at_ms), rule.slug(), words))
    });
    let is_present = |breach: &Breach| schedule.member(&breach.person).is_none_or(|member| !member.is_gone);
    let mut found: Vec<Breach> = found.filter(is_present).collect();
    for member in schedule.people.iter().filter(|member| member.is_gone) {
        let left = schedule.shifts.iter().filter(|shift| shift.person == member.id && shift.end_ms > schedule.now_ms);
        let words =
            || ["removed or disabled, so this shift will not be worked", "已被删除或停用，此班次将无人上岗"].map(String::from);
        found.extend(left.map(|shift| Breach::new(schedule, &member.id, Some(shift.start_ms), "gone", words())));
    }
    Ok(found)
}

/// The rules that a change would break, including shifts that it puts into somebody's leave.
pub(crate) fn new_breaches(before: &Schedule, after: &Schedule) -> Result<Vec<Breach>> {
    let (old, mut new) = (breaches(before)?, breaches(after)?);
    // Coming closer to a minimum is no new breach, but going further over a maximum is.
    let minimum = Broken::MinHours { hours: 0.0, least: 0.0 }.slug();
    new.retain(|new| !old.iter().any(|old| old == new || (old.person == new.person && old.rule == minimum && new.rule == minimum)));
    for shift in changed(before, after) {
        let was = before.shift(shift.id).filter(|was| was.person == shift.person);
        let mut own = after.leave.iter().filter(|leave| leave.person == shift.person);
        let in_leave_ms =
            |shift: &Shift, from_ms: i64, until_ms: i64| (shift.end_ms.min(until_ms) - shift.start_ms.max(from_ms)).max(0);
        if own
            .any(|at| in_leave_ms(shift, at.from_ms, at.until_ms) > was.map_or(0, |was| in_leave_ms(was, at.from_ms, at.until_ms)))
        {
            new.push(Breach::new(after, &shift.person, Some(shift.start_ms), Broken::Leave.slug(), Broken::Leave.words()));
        }
    }
    Ok(new)
}

/// The earliest and the latest start that a shift's type allows one of its activities.
pub(crate) fn break_window(schedule: &Schedule, shift: &Shift, activity: usize) -> Option<(i64, i64)> {
    let kind = shift.activities.get(activity)?.kind;
    let nth = shift.activities[..activity].iter().filter(|earlier| earlier.kind == kind).count();
    let window = schedule.settings.shift_type(&shift.shift_type)?.breaks.iter().filter(|window| window.kind == kind).nth(nth)?;
    let at = |minutes: u32| shift.start_ms + i64::from(minutes) * MINUTE_MS;
    Some((at(window.earliest_min), at(window.latest_min)))
}

/// The shifts that are new or different.
pub(super) fn changed<'a>(before: &Schedule, after: &'a Schedule) -> Vec<&'a Shift> {
    let old: BTreeMap<u32, &Shift> = before.shifts.iter().map(|shift| (shift.id, shift)).collect();
    after.shifts.iter().filter(|shift| old.get(&shift.id) != Some(shift)).collect()
}

/// Refuses a change that leaves a malformed or overlapping shift.
pub(super) fn check_changed(before: &Schedule, after: &Schedule) -> Result<()> {
    if after.shifts.len() > SHIFTS_MAX.max(before.shifts.len()) {
        return Err(Error::limit(text!("A week has at most {SHIFTS_MAX} shifts.", "一周最多 {SHIFTS_MAX} 个班次。")));
    }
    check_shifts(after, changed(before, after).into_iter())
}

pub(super) fn check_shifts<'a>(schedule: &Schedule, shifts: impl Iterator<Item = &'a Shift>) -> Result<()> {
    for shift in shifts {
        check_form(schedule, shift)?;
        let mut others = schedule.shifts.iter().filter(|other| other.id != shift.id).chain(&schedule.neighbours);
        if let Some(other) = others.find(|other| other.overlaps(shift.start_ms, shift.end_ms) && other.person == shift.person) {
            let name = schedule.member(&shift.person).map_or("", |member| &member.name);
            let (start, other) = (when(schedule, shift.start_ms), when(schedule, other.start_ms));
            return Err(invalid(text!(
                "{name} cannot work the shift at {start}: it overlaps their shift at {other}.",
                "{name} 无法上 {start} 的班：与其 {other} 的班次重叠。"
            )));
        }
    }
    Ok(())
}

pub(super) fn check_form(schedule: &Schedule, shift: &Shift) -> Result<()> {
    if schedule.member(&shift.person).is_none() {
        return Err(invalid(text!("This person is not in the schedule.", "班表中没有此人。")));
    }
    if !(schedule.start_ms()..schedule.end_ms()).contains(&shift.start_ms) {
        return Err(invalid(text!("A shift must start within its week.", "班次必须在本周内开始。")));
    }
    if !(shift.start_ms + 1..=shift.start_ms + SHIFT_MAX_MS).contains(&shift.end_ms) {
        return Err(invalid(text!(
            "A shift must end after its start, and within 24 hours.",
            "班次的结束须晚于开始，且不超过 24 小时。"
        )));
    }
    if shift.activities.len() > ACTIVITIES_MAX {
        return Err(invalid(text!("A shift has at most {ACTIVITIES_MAX} activities.", "一个班次最多 {ACTIVITIES_MAX} 项活动。")));
    }
    let mut free_from_ms = shift.start_ms + 1;
    for activity in &shift.activities {
        if activity.start_ms < free_from_ms || activity.end_ms <= activity.start_ms || activity.end_ms >= shift.end_ms {
            return Err(invalid(text!(
                "Activities must not overlap, and must start after the shift starts and end before it ends.",
                "各项活动不能重叠，且须晚于班次开始、早于班次结束。"
            )));
        }
        free_from_ms = activity.end_ms;
    }
    let times = shift.activities.iter().flat_map(|activity| [activity.start_ms, activity.end_ms]);
    if times.chain([shift.start_ms, shift.end_ms]).any(|at_ms| at_ms % MINUTE_MS != 0) {
        return Err(invalid(text!("Shifts and activities start and end on whole minutes.", "班次和活动的起止须为整分钟。")));
    }
    Ok(())
}

fn invalid(text: Text) -> Error {
    Error::new(ErrorKind::Invalid, text)
}

fn when(schedule: &Schedule, at_ms: i64) -> String {
    let zone = schedule.time_zone();
    format!("{} {}", Day::of(at_ms, &zone), String::from(TimeOfDay::of(at_ms, &zone)))
}
