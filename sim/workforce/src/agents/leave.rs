//! Requests for leave: whole days, or some hours of one day.

use super::mine::{DAY_MS, zone_near};
use super::record::{self, AgentRequest, LeaveAsked, Status, Subject};
use super::requests::{self, Entry};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::Request;
use crate::schedule::{self, Leave};
use crate::time::{self, Day};
use jiff::civil::Time;
use serde::Deserialize;
use utoipa::ToSchema;

/// The effect of every day is simulated while the approver waits.
const DAYS_MAX: i32 = 35;
const DAYS_AHEAD_MAX: i32 = 550;

/// A request for leave.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceNewLeave)]
pub(super) struct NewLeave {
    first: Day,
    /// At most 35 days in all. By default the first day.
    last: Option<Day>,
    /// For part of one day: its start, such as `14:00`.
    from: Option<String>,
    /// Its end. A time before `from` is on the next day.
    until: Option<String>,
    /// Seen by approvers; at most 500 characters.
    #[serde(default)]
    note: String,
    /// The time zone to use if neither a schedule nor the policy has one.
    zone: Option<String>,
}

pub(super) fn ask(cx: &Context, _: &Request, new: NewLeave) -> Result<Entry> {
    let zone_name = zone_near(cx, new.first, new.zone.as_deref())?;
    let zone = time::zone("/zone", &zone_name)?;
    let (first, last, today) = (new.first, new.last.unwrap_or(new.first), Day::of(cx.now_ms, &zone));
    if !(0..DAYS_MAX).contains(&first.days_until(last)) {
        let text = text!(
            "Choose a last day on or after the first, and at most {DAYS_MAX} days in one request.",
            "结束日期不能早于开始日期，且一次最多申请 {DAYS_MAX} 天。"
        );
        return Err(Error::invalid("/last", text));
    }
    if !(0..=DAYS_AHEAD_MAX).contains(&today.days_until(first)) {
        let text =
            text!("Choose a first day from today to {DAYS_AHEAD_MAX} days ahead.", "开始日期须在今天至 {DAYS_AHEAD_MAX} 天之内。");
        return Err(Error::invalid("/first", text));
    }
    let is_whole_days = new.from.is_none() && new.until.is_none();
    let (from_ms, until_ms) = if is_whole_days {
        (first.start_ms(&zone), last.plus(1).start_ms(&zone))
    } else if first != last {
        return Err(Error::invalid("/last", text!("Leave by the hour is for one day only.", "按小时请假只能选择一天。")));
    } else {
        let (from, until) = (minute("/from", new.from.as_deref())?, minute("/until", new.until.as_deref())?);
        (first.at_minute(from, &zone), first.at_minute(if until < from { until + 24 * 60 } else { until }, &zone))
    };
    if until_ms <= from_ms.max(cx.now_ms) {
        return Err(Error::invalid(
            "/until",
            text!("Choose an end after the start and in the future.", "结束时间须晚于开始时间和当前时间。"),
        ));
    }
    let person = cx.person()?;
    let mut others = requests::of_caller(cx)?;
    others.retain(|other| other.person.id == *person && (other.status.is_open() || other.status == Status::Approved));
    let asked = LeaveAsked { first, last, is_whole_days, from_ms, until_ms };
    let (start_ms, end_ms) = time_off(cx, person, &asked)?;
    for other in &others {
        let Subject::Leave(other) = &other.subject else { continue };
        // A night shift moves the ends of whole days by less than a day.
        if other.from_ms >= end_ms || other.until_ms + DAY_MS <= start_ms {
            continue;
        }
        let (other_start_ms, other_end_ms) = time_off(cx, person, other)?;
        if other_start_ms < end_ms && start_ms < other_end_ms {
            let text = text!("You have already asked for leave in this period.", "您已申请过这段时间的休假。");
            return Err(Error::refused(text).at("/first"));
        }
    }
    let open = others.iter().filter(|other| other.status.is_open()).count();
    let subject = Subject::Leave(asked);
    Ok(requests::agent_entry(cx, record::create(cx, subject, zone_name, &new.note, open)?))
}

fn minute(field: &str, clock: Option<&str>) -> Result<i32> {
    let time = clock.filter(|clock| clock.len() == 5).and_then(|clock| Time::strptime("%H:%M", clock).ok());
    let time = time.ok_or_else(|| Error::invalid(field, text!("Write a time such as 14:00.", "请填写时间，如 14:00。")))?;
    Ok(i32::from(time.hour()) * 60 + i32::from(time.minute()))
}

/// The leave that approving a request grants.
pub(super) fn granted(cx: &Context, request: &AgentRequest, asked: &LeaveAsked) -> Result<Leave> {
    let (from_ms, until_ms) = time_off(cx, &request.person.id, asked)?;
    Ok(Leave { person: request.person.id.clone(), from_ms, until_ms, request: request.id.to_string() })
}

/// The time that a request takes off. A night shift belongs to the day on which it starts.
fn time_off(cx: &Context, person: &PersonId, asked: &LeaveAsked) -> Result<(i64, i64)> {
    let (mut from_ms, mut until_ms) = (asked.from_ms, asked.until_ms);
    if asked.is_whole_days {
        let weeks = schedule::published_shifts(cx, asked.from_ms, asked.until_ms)?;
        for shift in weeks.iter().flat_map(|week| &week.shifts).filter(|shift| shift.person == *person) {
            if shift.start_ms < asked.from_ms {
                from_ms = from_ms.max(shift.end_ms);
            } else {
                until_ms = until_ms.max(shift.end_ms);
            }
        }
    }
    Ok((from_ms, until_ms))
}
