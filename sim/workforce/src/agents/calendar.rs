//! An agent's shifts and leave as an iCalendar feed (RFC 5545), at a secret address.
//!
//! Times are in UTC, so no calendar needs a zone's rules. An event keeps its UID when its shift moves.

use super::mine::{DAY_MS, shifts_of, zone_near};
use super::record::{self, Subscription};
use crate::centre::PersonId;
use crate::context::{Context, random_bytes};
use crate::error::{Error, Language, Result, Text, text};
use crate::operation::{File, NoBody, NoContent, Request};
use crate::schedule::{self, ActivityKind};
use crate::time::{self, Day, local};
use jiff::tz::TimeZone;
use serde::Serialize;
use tidegate_plan::exchange::calendar_line;
use utoipa::ToSchema;

const DAYS_BACK: i64 = 28;
const DAYS_AHEAD: i64 = 366;

/// A calendar address. Whoever has it can read the agent's shifts.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WorkforceCalendarAddress)]
pub(super) struct Address {
    /// Relative to the node's address.
    path: String,
}

pub(super) fn subscribe(cx: &Context, _: &Request, _: NoBody) -> Result<Address> {
    let secret = blake3::Hash::from_bytes(random_bytes()?).to_hex();
    let hash = blake3::hash(secret.as_bytes()).to_hex().to_string();
    let subscription = Subscription { hash, is_chinese: cx.language == Language::Chinese, created_ms: cx.now_ms };
    record::change_desk(cx, |desk| desk.calendar = Some(subscription.clone()))?;
    Ok(Address { path: format!("v1/tenants/{}/workforce/calendar/{}.{secret}.ics", cx.tenant, cx.person()?) })
}

pub(super) fn unsubscribe(cx: &Context, _: &Request) -> Result<NoContent> {
    record::change_desk(cx, |desk| desk.calendar = None).map(|()| NoContent)
}

pub(super) fn feed(cx: &Context, request: &Request) -> Result<File> {
    let unknown = || Error::not_found(text!("This calendar address is not valid.", "该日历地址无效。"));
    let (person, secret) =
        request.param("secret").strip_suffix(".ics").and_then(|name| name.rsplit_once('.')).ok_or_else(unknown)?;
    let person = PersonId(person.to_owned());
    let is_right =
        |stored: &Subscription| blake3::Hash::from_hex(&stored.hash).is_ok_and(|hash| hash == blake3::hash(secret.as_bytes()));
    let subscription = record::desk_of(cx, &person)?.calendar.filter(is_right).ok_or_else(unknown)?;
    if !cx.centre()?.people()?.iter().any(|one| one.id == person && !one.is_disabled) {
        return Err(unknown());
    }
    let language = if subscription.is_chinese { Language::Chinese } else { Language::English };
    Ok(File::new("shifts.ics", "text/calendar; charset=utf-8", calendar(&Context { language, ..cx.clone() }, &person)?))
}

pub(super) fn activity_name(kind: ActivityKind) -> Text {
    match kind {
        ActivityKind::Break => text!("Break", "小休"),
        ActivityKind::Meal => text!("Meal", "用餐"),
        ActivityKind::Training => text!("Training", "培训"),
        ActivityKind::Meeting => text!("Meeting", "会议"),
        ActivityKind::Leave => text!("Leave", "休假"),
        ActivityKind::Other => text!("Other", "其他"),
    }
}

fn calendar(cx: &Context, person: &PersonId) -> Result<String> {
    let mut out = String::new();
    for (name, value) in [
        ("BEGIN", "VCALENDAR"),
        ("VERSION", "2.0"),
        ("PRODID", "-//Tidegate//Shifts//EN"),
        ("CALSCALE", "GREGORIAN"),
        ("X-WR-CALNAME", text!("My shifts", "我的班次").get(cx.language)),
        ("REFRESH-INTERVAL;VALUE=DURATION", "PT1H"),
        ("X-PUBLISHED-TTL", "PT1H"),
    ] {
        calendar_line(&mut out, name, value);
    }
    let utc = |at_ms: i64| local(at_ms, &TimeZone::UTC).strftime("%Y%m%dT%H%M%SZ").to_string();
    let mut event = |id: String, (start_ms, end_ms): (i64, i64), summary: Text, description: &str| {
        let uid = blake3::hash(format!("{}\n{person}\n{id}", cx.tenant).as_bytes()).to_hex();
        let mut line = |name: &str, value: &str| calendar_line(&mut out, name, value);
        line("BEGIN", "VEVENT");
        line("UID", &format!("{}@tidegate", &uid[..32]));
        line("DTSTAMP", &utc(cx.now_ms));
        line("DTSTART", &utc(start_ms));
        line("DTEND", &utc(end_ms));
        line("SUMMARY", summary.get(cx.language));
        if !description.is_empty() {
            line("DESCRIPTION", description);
        }
        line("END", "VEVENT");
    };
    let (from_ms, until_ms) = (cx.now_ms - DAYS_BACK * DAY_MS, cx.now_ms + DAYS_AHEAD * DAY_MS);
    let weeks = schedule::published_shifts(cx, from_ms, until_ms)?;
    for (week, shift) in shifts_of(&weeks, person) {
        let zone = time::zone("", &week.zone)?;
        let clock = |at_ms: i64| local(at_ms, &zone).strftime("%H:%M").to_string();
        let breaks = shift.activities.iter().map(|one| {
            format!("{} {}–{} ({})", cx.say(activity_name(one.kind)), clock(one.start_ms), clock(one.end_ms), week.zone)
        });
        let name = &shift.shift_type;
        let summary = if name.is_empty() { text!("Shift", "班次") } else { text!("Shift: {name}", "班次：{name}") };
        let times = (shift.start_ms, shift.end_ms);
        event(format!("shift {} {}", week.week, shift.id), times, summary, &breaks.collect::<Vec<_>>().join("\n"));
    }
    let zone = time::zone("", &zone_near(cx, Day::of(cx.now_ms, &TimeZone::UTC), None)?)?;
    for leave in schedule::leave_between(cx, &zone, from_ms, until_ms)?.iter().filter(|leave| leave.person == *person) {
        event(
            format!("leave {} {}", leave.request, leave.from_ms),
            (leave.from_ms, leave.until_ms),
            activity_name(ActivityKind::Leave),
            "",
        );
    }
    calendar_line(&mut out, "END", "VCALENDAR");
    Ok(out)
}
