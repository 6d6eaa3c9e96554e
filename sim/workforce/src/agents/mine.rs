//! An agent's own shifts, and notices of what has changed.
//!
//! A notice is the difference between the published shifts and those that the agent last confirmed. So every way of changing a
//! schedule is announced, and a change that is undone before the agent looks is not.

use super::record::{self, AgentRequest, Desk, Period, SeenDay, Status};
use super::requests::{self, Action};
use super::swaps;
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::{NoContent, Request};
use crate::schedule::{self, ActivityKind, PublishedWeek, Shift};
use crate::time::{self, Day, HOUR_MS};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

pub(super) const DAY_MS: i64 = 24 * HOUR_MS;
/// How far ahead changes are announced.
const NOTICE_DAYS: i64 = 42;

/// Time off the queues within a shift.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyActivity)]
struct MyActivity {
    kind: ActivityKind,
    start_ms: i64,
    end_ms: i64,
}

/// A published shift, without the parts that leave covers.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyShift)]
struct MyShift {
    /// The first day of its week, within which its id is unique.
    week: Day,
    id: u32,
    shift_type: String,
    start_ms: i64,
    end_ms: i64,
    activities: Vec<MyActivity>,
    can_swap: bool,
}

/// One day, with the shifts that start on it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyDay)]
struct MyDay {
    day: Day,
    start_ms: i64,
    end_ms: i64,
    /// Without a published schedule, a day without shifts is not a day off.
    is_published: bool,
    shifts: Vec<MyShift>,
    /// Approved leave, cut to the day.
    leave: Vec<Period>,
}

/// A day whose shifts or breaks have changed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyChange)]
struct ChangedDay {
    day: Day,
    before: Vec<Period>,
    /// Equal to `before` if only breaks have changed.
    after: Vec<Period>,
}

/// What the agent has not confirmed yet.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyNotices)]
struct Notices {
    /// The first days of newly published weeks.
    weeks: Vec<Day>,
    days: Vec<ChangedDay>,
    /// Requests that somebody else has closed.
    requests: Vec<AgentRequest>,
    /// Names this state, for `me/seen`.
    token: String,
}

/// Seven days of an agent's schedule.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMySchedule)]
pub(super) struct MySchedule {
    zone: String,
    from: Day,
    days: Vec<MyDay>,
    paid_hours: f64,
    notices: Notices,
    /// When the calendar address was created, if there is one.
    calendar_created_ms: Option<i64>,
}

/// What the desk shows.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceMyNext)]
pub(super) struct Next {
    /// Null if nothing is published.
    zone: Option<String>,
    /// The current shift, if any, and the one after it.
    shifts: Vec<MyShift>,
    /// Notices, and swaps that await the agent's answer.
    notices: usize,
}

/// A confirmation.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceMySeen)]
pub(super) struct Seen {
    /// That of the notices which the agent has read.
    token: String,
}

/// A person's shifts in these weeks, in order.
pub(super) fn shifts_of<'a>(weeks: &'a [PublishedWeek], person: &PersonId) -> Vec<(&'a PublishedWeek, &'a Shift)> {
    let all = weeks.iter().flat_map(|week| week.shifts.iter().map(move |shift| (week, shift)));
    let mut own: Vec<_> = all.filter(|(_, shift)| shift.person == *person).collect();
    own.sort_by_key(|(_, shift)| shift.start_ms);
    own
}

/// The time zone of the published week nearest to a day; else the policy's, the caller's or UTC.
pub(super) fn zone_near(cx: &Context, day: Day, fallback: Option<&str>) -> Result<String> {
    let noon_ms = day.start_ms(&TimeZone::UTC) + DAY_MS / 2;
    let around = (noon_ms - 14 * DAY_MS, noon_ms + 14 * DAY_MS);
    for (from_ms, until_ms) in [(noon_ms, noon_ms + 1), around, (cx.now_ms - 14 * DAY_MS, cx.now_ms + NOTICE_DAYS * DAY_MS)] {
        let weeks = schedule::published_shifts(cx, from_ms, until_ms)?;
        if let Some(week) = weeks.into_iter().min_by_key(|week| week.week.plus(3).days_until(day).abs()) {
            return Ok(week.zone);
        }
    }
    Ok(cx.centre()?.zone()?.unwrap_or_else(|| fallback.unwrap_or("UTC").to_owned()))
}

/// It begins early enough to hold all shifts of a day that has one which has not ended.
fn upcoming(cx: &Context) -> Result<Vec<PublishedWeek>> {
    schedule::published_shifts(cx, cx.now_ms - 2 * DAY_MS, cx.now_ms + NOTICE_DAYS * DAY_MS)
}

/// A week is announced whole, once its end is within reach.
fn is_announced(cx: &Context, week: &PublishedWeek) -> bool {
    week.end_ms <= cx.now_ms + NOTICE_DAYS * DAY_MS
}

fn view(cx: &Context, week: &PublishedWeek, shift: &Shift) -> MyShift {
    let activities = shift.activities.iter().map(|one| MyActivity { kind: one.kind, start_ms: one.start_ms, end_ms: one.end_ms });
    MyShift {
        week: week.week,
        id: shift.id,
        shift_type: shift.shift_type.clone(),
        start_ms: shift.start_ms,
        end_ms: shift.end_ms,
        activities: activities.collect(),
        can_swap: shift.start_ms > cx.now_ms && !swaps::has_leave(shift),
    }
}

/// What the agent would have seen by confirming now.
fn present(cx: &Context, weeks: &[PublishedWeek], requests: &[AgentRequest]) -> Result<Desk> {
    let mut seen_days = BTreeMap::<Day, SeenDay>::new();
    let mut seen_weeks = BTreeSet::new();
    for (week, shift) in shifts_of(weeks, cx.person()?).into_iter().filter(|(week, _)| is_announced(cx, week)) {
        let day = seen_days.entry(Day::of(shift.start_ms, &time::zone("", &week.zone)?)).or_default();
        day.shifts.push(Period { start_ms: shift.start_ms, end_ms: shift.end_ms });
        day.breaks.extend(shift.activities.iter().map(|one| Period { start_ms: one.start_ms, end_ms: one.end_ms }));
        if shift.end_ms > cx.now_ms {
            seen_weeks.insert(week.week);
        }
    }
    let person = cx.person()?;
    let is_news = |request: &&AgentRequest| {
        let is_own = request.person.id == *person;
        let is_recent = request.deadline_ms() > cx.now_ms - 7 * DAY_MS;
        is_recent
            && match request.status {
                Status::Approved | Status::Rejected | Status::Revoked => true,
                Status::Declined | Status::Expired | Status::Outdated => is_own,
                Status::Withdrawn => !is_own,
                Status::AwaitsColleague | Status::Pending => false,
            }
    };
    let seen_requests = requests.iter().filter(is_news).map(|request| (request.id, request.status)).collect();
    Ok(Desk { seen_days, seen_weeks: seen_weeks.into_iter().collect(), seen_requests, calendar: None })
}

fn notices(cx: &Context, seen: &Desk, now: &Desk, requests: &[AgentRequest]) -> Result<Notices> {
    let is_in = |week: Day, day: Day| (0..7).contains(&week.days_until(day));
    let weeks: Vec<Day> = now.seen_weeks.iter().copied().filter(|week| !seen.seen_weeks.contains(week)).collect();
    let (mut days, free) = (Vec::new(), SeenDay::default());
    for day in seen.seen_days.keys().chain(now.seen_days.keys()).copied().collect::<BTreeSet<Day>>() {
        let (before, after) = (seen.seen_days.get(&day).unwrap_or(&free), now.seen_days.get(&day).unwrap_or(&free));
        let is_ahead = before.shifts.iter().chain(&after.shifts).any(|shift| shift.end_ms > cx.now_ms);
        let is_new = before.shifts.is_empty() && weeks.iter().any(|week| is_in(*week, day));
        if before != after && is_ahead && !is_new {
            days.push(ChangedDay { day, before: before.shifts.clone(), after: after.shifts.clone() });
        }
    }
    let is_unseen = |request: &&AgentRequest| {
        let state = (request.id, request.status);
        now.seen_requests.contains(&state) && !seen.seen_requests.contains(&state)
    };
    let requests = requests.iter().filter(is_unseen).cloned().collect();
    Ok(Notices { weeks, days, requests, token: token(now)? })
}

fn token(now: &Desk) -> Result<String> {
    Ok(blake3::hash(&serde_json::to_vec(now).map_err(Error::internal)?).to_hex()[..16].to_owned())
}

pub(super) fn week(cx: &Context, request: &Request) -> Result<MySchedule> {
    let (person, upcoming, requests) = (cx.person()?, upcoming(cx)?, requests::of_caller(cx)?);
    let desk = record::desk_of(cx, person)?;
    let notices = notices(cx, &desk, &present(cx, &upcoming, &requests)?, &requests)?;
    let next = shifts_of(&upcoming, person).into_iter().find(|(_, shift)| shift.end_ms > cx.now_ms).map(|(week, _)| week.week);
    let from = request.optional::<Day>("from")?.or(next);
    let zone_name = zone_near(cx, from.unwrap_or_else(|| Day::of(cx.now_ms, &TimeZone::UTC)), request.query("zone"))?;
    let zone = time::zone("zone", &zone_name).map_err(|error| Error::parameter("zone", error.text))?;
    let from = from.unwrap_or_else(|| Day::of(cx.now_ms, &zone).monday());
    let (from_ms, until_ms) = (from.start_ms(&zone), from.plus(7).start_ms(&zone));
    let (weeks, mut leave) =
        (schedule::published_shifts(cx, from_ms, until_ms)?, schedule::leave_between(cx, &zone, from_ms, until_ms)?);
    leave.retain(|leave| leave.person == *person);
    let mut shifts = shifts_of(&weeks, person);
    shifts.retain(|(_, shift)| (from_ms..until_ms).contains(&shift.start_ms));
    let day = |day: Day| {
        let (start_ms, end_ms) = (day.start_ms(&zone), day.plus(1).start_ms(&zone));
        let own = shifts.iter().filter(|(_, shift)| (start_ms..end_ms).contains(&shift.start_ms));
        let cut = leave.iter().map(|leave| Period { start_ms: leave.from_ms.max(start_ms), end_ms: leave.until_ms.min(end_ms) });
        MyDay {
            day,
            start_ms,
            end_ms,
            is_published: weeks.iter().any(|week| (0..7).contains(&week.week.days_until(day))),
            shifts: own.map(|(week, shift)| view(cx, week, shift)).collect(),
            leave: cut.filter(|period| period.start_ms < period.end_ms).collect(),
        }
    };
    Ok(MySchedule {
        zone: zone_name,
        from,
        days: (0..7).map(|days| day(from.plus(days))).collect(),
        paid_hours: shifts.iter().map(|(_, shift)| shift.paid_ms()).sum::<i64>() as f64 / HOUR_MS as f64,
        notices,
        calendar_created_ms: desk.calendar.map(|calendar| calendar.created_ms),
    })
}

pub(super) fn next(cx: &Context, _: &Request) -> Result<Next> {
    let (person, upcoming, requests) = (cx.person()?, upcoming(cx)?, requests::of_caller(cx)?);
    let notices = notices(cx, &record::desk_of(cx, person)?, &present(cx, &upcoming, &requests)?, &requests)?;
    let asked = requests.iter().filter(|request| requests::agent_actions(cx, request).contains(&Action::Accept)).count();
    let mut shifts = shifts_of(&upcoming, person);
    shifts.retain(|(_, shift)| shift.end_ms > cx.now_ms);
    Ok(Next {
        zone: shifts.first().map(|(week, _)| *week).or(upcoming.last()).map(|week| week.zone.clone()),
        shifts: shifts.iter().take(2).map(|(week, shift)| view(cx, week, shift)).collect(),
        notices: notices.weeks.len() + notices.days.len() + notices.requests.len() + asked,
    })
}

pub(super) fn acknowledge(cx: &Context, _: &Request, seen: Seen) -> Result<NoContent> {
    let now = present(cx, &upcoming(cx)?, &requests::of_caller(cx)?)?;
    if seen.token != token(&now)? {
        return Err(Error::refused(text!(
            "Your schedule has just changed again. Please check it.",
            "您的班表刚刚又有变动，请再次查看。"
        )));
    }
    record::change_desk(cx, |desk| *desk = Desk { calendar: desk.calendar.take(), ..now.clone() })?;
    Ok(NoContent)
}
