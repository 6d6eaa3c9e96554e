//! How weeks are stored, and loaded with the people, leave, settings and neighbouring shifts that bear on them.
//!
//! A week has a draft, a published version, or both. Publishing removes the draft, and the next edit makes a new one.

use super::settings::Settings;
use super::types::{Member, SHIFT_MAX_MS, Schedule, Shift, WEEK_DAYS, zone_named};
use super::{leave, people};
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::time::{Day, HOUR_MS};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tidegate_handler::{Change, Stored};

const WEEKS_MAX: usize = 160;
/// A week and a clock change.
const WEEK_MAX_MS: i64 = 170 * HOUR_MS;

#[derive(Serialize, Deserialize)]
pub(super) struct Draft<T = Schedule>(pub T);

#[derive(Serialize, Deserialize)]
pub(super) struct Published<T = Schedule>(pub T);

/// A stored schedule without its forecast and policy.
#[derive(Serialize, Deserialize)]
pub(super) struct Outline {
    pub zone: String,
    #[serde(default)]
    pub first_published_ms: Option<i64>,
    pub people: Vec<Member>,
    pub shifts: Vec<Shift>,
}

/// The published shifts of a week within some range of time, less leave.
#[derive(Clone, Debug)]
pub(crate) struct PublishedWeek {
    pub week: Day,
    pub zone: String,
    pub start_ms: i64,
    pub end_ms: i64,
    /// Null if an earlier release published it.
    pub first_published_ms: Option<i64>,
    pub people: Vec<Member>,
    pub shifts: Vec<Shift>,
}

impl<T: Serialize + serde::de::DeserializeOwned> Stored for Draft<T> {
    const KIND: &'static str = "schedule-draft";
    const COUNT_MAX: usize = WEEKS_MAX;
}

impl<T: Serialize + serde::de::DeserializeOwned> Stored for Published<T> {
    const KIND: &'static str = "schedule";
    const COUNT_MAX: usize = WEEKS_MAX;
}

/// The weeks that have a record of this kind, in order.
pub(super) fn weeks<T: Stored>(cx: &Context) -> Result<BTreeSet<Day>> {
    Ok(cx.store.keys::<T>()?.iter().filter_map(|key| key.parse().ok()).collect())
}

/// A week as it is stored: its draft, or else its published version.
pub(super) fn stored(cx: &Context, week: Day) -> Result<Option<Schedule>> {
    match cx.store.get::<Draft>(&week.to_string())? {
        Some(draft) => Ok(Some(Schedule { revision: draft.revision, is_draft: true, ..draft.value.0 })),
        None => stored_published(cx, week),
    }
}

pub(super) fn stored_published(cx: &Context, week: Day) -> Result<Option<Schedule>> {
    Ok(cx.store.get::<Published>(&week.to_string())?.map(|record| Schedule { revision: record.revision, ..record.value.0 }))
}

/// The version of a week that planners work on, beside the same version of its neighbours.
pub(crate) fn current(cx: &Context, week: Day) -> Result<Schedule> {
    let mut schedule = stored(cx, week)?.ok_or_else(|| missing(week))?;
    complete(cx, &mut schedule, true)?;
    Ok(schedule)
}

/// The version of a week that agents see, beside its published neighbours.
pub(crate) fn published(cx: &Context, week: Day) -> Result<Option<Schedule>> {
    let Some(mut schedule) = stored_published(cx, week)? else { return Ok(None) };
    complete(cx, &mut schedule, false)?;
    Ok(Some(schedule))
}

/// The published weeks that overlap a range, or have a shift that does.
pub(crate) fn published_between(cx: &Context, from_ms: i64, until_ms: i64) -> Result<Vec<Schedule>> {
    let mut found = Vec::new();
    for week in near(cx, from_ms, until_ms)? {
        let Some(mut schedule) = stored_published(cx, week)? else { continue };
        let overlaps = schedule.start_ms() < until_ms && from_ms < schedule.end_ms();
        if overlaps || schedule.shifts.iter().any(|shift| shift.overlaps(from_ms, until_ms)) {
            complete(cx, &mut schedule, false)?;
            found.push(schedule);
        }
    }
    Ok(found)
}

/// How the agents of the week that is published for now pause, if its forecast says so. The contact centre is not asked.
///
/// # Errors
/// The store cannot be read.
pub fn scheduled_pauses(cx: &Context) -> Result<Option<tidegate_sim::scenario::Pauses>> {
    for week in near(cx, cx.now_ms, cx.now_ms + 1)? {
        let is_now = |schedule: &Schedule| (schedule.start_ms()..schedule.end_ms()).contains(&cx.now_ms);
        if let Some(schedule) = stored_published(cx, week)?.filter(is_now) {
            return Ok(Schedule { settings: Settings::load(cx)?.0, ..schedule }.pauses());
        }
    }
    Ok(None)
}

/// As [`published_between`], but only the shifts, and without asking the contact centre.
pub(crate) fn published_shifts(cx: &Context, from_ms: i64, until_ms: i64) -> Result<Vec<PublishedWeek>> {
    let (mut found, weeks) = (Vec::new(), near(cx, from_ms, until_ms)?);
    let settings = if weeks.is_empty() { Settings::default() } else { Settings::load(cx)?.0 };
    for week in weeks {
        let Some(record) = cx.store.get::<Published<Outline>>(&week.to_string())? else { continue };
        let Outline { zone, first_published_ms, people, shifts } = record.value.0;
        let time_zone = zone_named(&zone);
        let (start_ms, end_ms) = (week.start_ms(&time_zone), week.plus(WEEK_DAYS).start_ms(&time_zone));
        let leave = leave::with_entered(cx, &settings, &time_zone, start_ms, end_ms + SHIFT_MAX_MS)?;
        let shifts = shifts.iter().filter_map(|shift| shift.without(&leave));
        let shifts: Vec<Shift> = shifts.filter(|shift| shift.overlaps(from_ms, until_ms)).collect();
        if !shifts.is_empty() || (start_ms < until_ms && from_ms < end_ms) {
            found.push(PublishedWeek { week, zone, start_ms, end_ms, first_published_ms, people, shifts });
        }
    }
    Ok(found)
}

/// The published weeks that could overlap a range, whatever their time zone.
fn near(cx: &Context, from_ms: i64, until_ms: i64) -> Result<Vec<Day>> {
    let could_overlap = |week: &Day| {
        let start_ms = week.start_ms(&TimeZone::UTC);
        start_ms - 14 * HOUR_MS < until_ms && from_ms < start_ms + 12 * HOUR_MS + WEEK_MAX_MS + SHIFT_MAX_MS
    };
    Ok(weeks::<Published>(cx)?.into_iter().filter(could_overlap).collect())
}

/// Fills in what is not stored with a week.
pub(super) fn complete(cx: &Context, schedule: &mut Schedule, with_drafts: bool) -> Result<()> {
    // The local planner often plans the weeks after an old file, so for it no shift is in the past.
    schedule.now_ms = if cx.centre.is_some() { cx.now_ms } else { i64::MIN };
    schedule.settings = Settings::load(cx)?.0;
    people::refresh(cx, schedule)?;
    let (from_ms, until_ms) = (schedule.start_ms() - WEEK_MAX_MS, schedule.end_ms() + WEEK_MAX_MS);
    schedule.leave = leave::with_entered(cx, &schedule.settings, &schedule.time_zone(), from_ms, until_ms)?;
    schedule.neighbours = neighbours(cx, schedule, with_drafts)?;
    Ok(())
}

/// The shifts that a week's people have in the seven days before and after it. Numbered agents are new people every week.
pub(super) fn neighbours(cx: &Context, schedule: &Schedule, with_drafts: bool) -> Result<Vec<Shift>> {
    let mut shifts = Vec::new();
    for days in (1 - 2 * WEEK_DAYS..2 * WEEK_DAYS).filter(|days| days.abs() >= WEEK_DAYS && schedule.numbered.is_empty()) {
        let key = schedule.week.plus(days).to_string();
        let draft = if with_drafts { cx.store.get::<Draft<Outline>>(&key)? } else { None };
        match draft {
            Some(draft) => shifts.extend(draft.value.0.shifts),
            None => shifts.extend(cx.store.get::<Published<Outline>>(&key)?.into_iter().flat_map(|week| week.value.0.shifts)),
        }
    }
    let people: BTreeSet<_> = schedule.people.iter().map(|member| &member.id).collect();
    let (from_ms, until_ms) = (schedule.start_ms() - WEEK_MAX_MS, schedule.end_ms() + WEEK_MAX_MS);
    shifts.retain(|shift| people.contains(&shift.person) && shift.overlaps(from_ms, until_ms));
    Ok(shifts)
}

/// The changes that make a schedule its week's draft, unless the week has changed since `revision` and `is_draft` were read.
pub(super) fn save_draft(schedule: &Schedule) -> Result<Vec<Change>> {
    let (key, draft) = (schedule.week.to_string(), Draft(schedule.clone()));
    if schedule.is_draft {
        return Ok(vec![Change::put(&key, schedule.revision, &draft)?]);
    }
    Ok(vec![Change::put(&key, 0, &draft)?, Change::unchanged::<Published>(&key, schedule.revision)])
}

pub(super) fn missing(week: Day) -> Error {
    Error::not_found(text!("There is no schedule for the week of {week}.", "{week} 开始的一周没有班表。"))
}
