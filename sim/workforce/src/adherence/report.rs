//! Adherence, conformance and shrinkage over a range of days, by person and by day.
//!
//! A shift is judged whole, and its time is then counted on the calendar days that it touches.

use super::compare::{Actual, Deviation, Planned, Slice, compare, overlap, parts};
use crate::centre::{PersonId, StatePeriod};
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::schedule::{self, PublishedWeek, Shift};
use crate::shrinkage::Shrinkage;
use crate::time::{self, Day, HOUR_MS};
use jiff::tz::TimeZone;
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::Range;
use utoipa::ToSchema;

pub(super) const DAYS_MAX: i32 = 31;
/// An agent is paused between signing in and becoming ready. So short a state is no event of its own.
const BRIEF_MS: i64 = 30_000;

/// Adherence over a range of days.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdherenceReport)]
pub(super) struct Report {
    pub from: Day,
    pub to: Day,
    /// The time zone of the days.
    pub zone: String,
    pub start_ms: i64,
    pub end_ms: i64,
    pub total: Figures,
    /// The days that have begun.
    pub days: Vec<DayRow>,
    /// The lowest adherence first.
    pub people: Vec<PersonRow>,
    /// Null if no queue time was measured.
    pub shrinkage: Option<Shrinkage>,
}

/// One day of an adherence report.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdherenceDay)]
pub(super) struct DayRow {
    pub day: Day,
    pub figures: Figures,
}

/// One person in an adherence report.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = WorkforceAdherencePerson)]
pub(super) struct PersonRow {
    pub id: PersonId,
    pub name: String,
    pub is_removed: bool,
    pub figures: Figures,
    /// Their shifts. This list and the next two are empty unless the report is of one day.
    pub planned: Vec<PlannedTime>,
    /// Their states, as far as they are known.
    pub actual: Vec<ActualTime>,
    pub exceptions: Vec<Exception>,
}

/// A part of a shift.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdherencePlannedTime)]
pub(super) struct PlannedTime {
    start_ms: i64,
    end_ms: i64,
    planned: Planned,
}

/// A time in one state.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdherenceActualTime)]
pub(super) struct ActualTime {
    start_ms: i64,
    end_ms: i64,
    actual: Actual,
    is_exception: bool,
}

/// A deviation from the schedule that lasted longer than the tolerance.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceAdherenceException)]
pub(super) struct Exception {
    pub start_ms: i64,
    pub end_ms: i64,
    pub length_ms: i64,
    pub deviation: Deviation,
}

/// The measures of adherence.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
#[schema(as = WorkforceAdherenceFigures)]
pub(super) struct Figures {
    /// The share of shift time without an exception; null without shift time.
    pub adherence: Option<f64>,
    /// Time on the queues over the time scheduled there. It can exceed 1.
    pub conformance: Option<f64>,
    /// Shift time that has passed and whose states are known, without leave.
    pub scheduled_ms: i64,
    /// The part of it that is in exceptions.
    pub exception_ms: i64,
    /// Time on the queues outside shifts.
    pub unscheduled_ms: i64,
    /// Shift time that has passed, and of which the history knows nothing. No other figure includes it.
    pub unknown_ms: i64,
    /// Shifts that were started late.
    pub late: usize,
    /// Shifts without a sign-in.
    pub absent: usize,
    /// Shifts that were left early.
    pub left_early: usize,
    #[serde(skip)]
    queue: QueueTime,
}

#[derive(Clone, Copy, Default)]
struct QueueTime {
    scheduled_ms: i64,
    /// At any time.
    worked_ms: i64,
    absent_ms: i64,
    paused_ms: i64,
    pauses: u32,
    worked_in_breaks_ms: i64,
}

fn share(part: i64, whole: i64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

impl Figures {
    fn add(&mut self, slice: &Slice) {
        let ms_if = |condition: bool| if condition { slice.length_ms() } else { 0 };
        let (is_queue, is_shift) = (slice.planned == Planned::Queue, slice.planned != Planned::Nothing);
        let (works, is_paused) = (slice.actual == Actual::OnQueue, slice.actual == Actual::Paused);
        self.scheduled_ms += ms_if(is_shift);
        self.exception_ms += ms_if(slice.exception().is_some());
        self.unscheduled_ms += ms_if(works && !is_shift);
        self.queue.scheduled_ms += ms_if(is_queue);
        self.queue.worked_ms += ms_if(works);
        self.queue.absent_ms += ms_if(is_queue && !works && !is_paused);
        self.queue.paused_ms += ms_if(is_queue && is_paused);
        self.queue.pauses += u32::from(is_queue && is_paused && slice.length_ms() >= BRIEF_MS);
        self.queue.worked_in_breaks_ms += ms_if(works && is_shift && !is_queue);
        self.adherence = share(self.scheduled_ms - self.exception_ms, self.scheduled_ms);
        self.conformance = share(self.queue.worked_ms, self.queue.scheduled_ms);
    }

    fn shrinkage(&self, from: Day, to: Day) -> Option<Shrinkage> {
        let QueueTime { scheduled_ms, absent_ms, paused_ms, pauses, worked_in_breaks_ms, .. } = self.queue;
        // A break that was taken at another time costs the queues nothing.
        let extra_ms = (paused_ms - worked_in_breaks_ms).max(0);
        Some(Shrinkage {
            from,
            to,
            absence: share(absent_ms, scheduled_ms)?,
            pauses: share(extra_ms, scheduled_ms - absent_ms).unwrap_or(0.0),
            pause_mean_s: share(paused_ms, i64::from(pauses) * 1_000),
            breaks: share(self.scheduled_ms - scheduled_ms, self.scheduled_ms)?,
            total: share(self.scheduled_ms - scheduled_ms + absent_ms + extra_ms, self.scheduled_ms)?,
        })
    }
}

/// The zone of the published week nearest to an instant, or else the tenant's.
fn zone_near(cx: &Context, at_ms: i64) -> Result<String> {
    let reach_ms = i64::from(DAYS_MAX) * 24 * HOUR_MS;
    let weeks = schedule::published_shifts(cx, at_ms - reach_ms, at_ms + reach_ms)?;
    match weeks.into_iter().min_by_key(|week| (week.start_ms - at_ms).max(at_ms - week.end_ms)) {
        Some(week) => Ok(week.zone),
        None => Ok(cx.centre()?.zone()?.unwrap_or_else(|| "UTC".to_owned())),
    }
}

/// Without `to` the report is of one day, and without `from` of today. Every person's exceptions are listed.
pub(super) fn measure(cx: &Context, from: Option<Day>, to: Option<Day>, tolerance_ms: i64) -> Result<Report> {
    measure_of(cx, None, from, to, tolerance_ms)
}

/// With `only`, no figure includes anybody else.
pub(super) fn measure_of(
    cx: &Context,
    only: Option<&PersonId>,
    from: Option<Day>,
    to: Option<Day>,
    tolerance_ms: i64,
) -> Result<Report> {
    let name = zone_near(cx, from.map_or(cx.now_ms, |from| from.at_minute(12 * 60, &TimeZone::UTC)))?;
    let zone = time::zone("zone", &name)?;
    let from = from.or(to).unwrap_or_else(|| Day::of(cx.now_ms, &zone));
    let to = to.unwrap_or(from);
    if !(0..DAYS_MAX).contains(&from.days_until(to)) {
        let text = text!("Choose a range of 1 to {DAYS_MAX} days.", "请选择 1 到 {DAYS_MAX} 天的日期范围。");
        return Err(Error::parameter("to", text));
    }
    let (start_ms, end_ms) = (from.start_ms(&zone), to.plus(1).start_ms(&zone));
    let weeks = schedule::published_shifts(cx, start_ms, end_ms)?;
    let mut tally = Tally {
        cx,
        only,
        weeks: &weeks,
        tolerance_ms,
        has_timeline: from == to,
        roster: cx.centre()?.people()?.into_iter().map(|person| (person.id, person.name)).collect(),
        total: Figures::default(),
        people: BTreeMap::new(),
    };
    let mut days = Vec::new();
    for day in (0..=from.days_until(to)).map(|days| from.plus(days)).take_while(|day| day.start_ms(&zone) <= cx.now_ms) {
        days.push(DayRow { day, figures: tally.day(&(day.start_ms(&zone)..day.plus(1).start_ms(&zone)))? });
    }
    let (total, mut people) = (tally.total, Vec::from_iter(tally.people.into_values()));
    let rank = |person: &PersonRow| person.figures.adherence.unwrap_or(f64::INFINITY);
    people.sort_by(|a, b| rank(a).total_cmp(&rank(b)).then_with(|| a.name.cmp(&b.name)));
    Ok(Report { from, to, zone: name, start_ms, end_ms, total, days, people, shrinkage: total.shrinkage(from, to) })
}

struct Tally<'a> {
    cx: &'a Context,
    only: Option<&'a PersonId>,
    weeks: &'a [PublishedWeek],
    tolerance_ms: i64,
    has_timeline: bool,
    roster: BTreeMap<PersonId, String>,
    total: Figures,
    people: BTreeMap<PersonId, PersonRow>,
}

impl Tally<'_> {
    /// Adds one day, and returns its figures. Reading a day at a time bounds the memory.
    fn day(&mut self, day: &Range<i64>) -> Result<Figures> {
        let (weeks, mut figures) = (self.weeks, Figures::default());
        let mut shifts =
            Vec::from_iter(weeks.iter().flat_map(|week| &week.shifts).filter(|shift| shift.overlaps(day.start, day.end)));
        shifts.sort_by_key(|shift| shift.start_ms);
        // Where nothing is published, nobody's work is unscheduled.
        let is_published = |at_ms: i64| weeks.iter().any(|week| (week.start_ms..week.end_ms).contains(&at_ms));
        if shifts.is_empty() && !is_published(day.start) {
            return Ok(figures);
        }
        let reach = shifts.iter().fold(day.clone(), |reach, shift| reach.start.min(shift.start_ms)..reach.end.max(shift.end_ms));
        let history = self.cx.centre()?.state_periods(reach.start, reach.end.min(self.cx.now_ms))?;
        // Nobody could follow a week before it was published.
        let own = weeks.iter().filter(|week| (week.start_ms..week.end_ms).contains(&day.start));
        let since_ms = own.filter_map(|week| week.first_published_ms).fold(history.from_ms, i64::max);
        let until_ms = history.until_ms.min(self.cx.now_ms);
        let known = since_ms.min(until_ms)..until_ms;
        let past = day.start..day.end.min(self.cx.now_ms);

        let mut by_person = BTreeMap::<&PersonId, (Vec<&Shift>, Vec<&StatePeriod>)>::new();
        shifts.into_iter().for_each(|shift| by_person.entry(&shift.person).or_default().0.push(shift));
        history.rows.iter().for_each(|period| by_person.entry(&period.person).or_default().1.push(period));
        by_person.retain(|id, _| self.only.is_none_or(|only| only == *id));
        for (id, (mut shifts, periods)) in by_person {
            let is_removed = !self.roster.contains_key(id);
            // Shifts stay in the schedule after their person has left, and are no absence.
            shifts.retain(|shift| !is_removed || periods.iter().any(|period| shift.overlaps(period.from_ms, period.until_ms)));
            let mut whole = compare(&shifts, &periods, &known, self.tolerance_ms);
            whole.retain(|slice| {
                slice.planned != Planned::Nothing || slice.actual != Actual::SignedOut && is_published(slice.start_ms)
            });
            let clip = |slice: &Slice| {
                let Range { start, end } = overlap(&(slice.start_ms..slice.end_ms), day);
                (start < end).then_some(Slice { start_ms: start, end_ms: end, ..*slice })
            };
            let slices = Vec::from_iter(whole.iter().filter_map(clip));
            let planned =
                Vec::from_iter(shifts.iter().copied().flat_map(parts).filter(|(_, planned)| *planned != Planned::Nothing));
            let member = || weeks.iter().flat_map(|week| &week.people).find(|member| member.id == *id).map(|member| &member.name);
            let name = self.roster.get(id).or_else(member);
            let Some(name) = name.filter(|_| !slices.is_empty() || !planned.is_empty()) else { continue };
            let new = || PersonRow { id: id.clone(), name: name.clone(), is_removed, ..PersonRow::default() };
            let person = self.people.entry(id.clone()).or_insert_with(new);

            let length = |time: &Range<i64>| time.end - time.start;
            let passed = planned.iter().map(|(time, _)| overlap(time, &past));
            let unknown_ms: i64 = passed.map(|time| length(&time) - length(&overlap(&time, &known))).sum();
            // A shift counts once for each kind of exception, on the day on which the first of that kind starts.
            let mut exceptions = exceptions(&whole);
            let first = |shift: &Shift, kind: Deviation| {
                exceptions
                    .iter()
                    .find(|one| one.deviation == kind && shift.overlaps(one.start_ms, one.end_ms))
                    .map(|one| one.start_ms)
            };
            let count = |kind| shifts.iter().filter_map(|shift| first(shift, kind)).filter(|at_ms| day.contains(at_ms)).count();
            let [late, absent, left_early] = [Deviation::Late, Deviation::Absent, Deviation::LeftEarly].map(count);
            for sum in [&mut self.total, &mut figures, &mut person.figures] {
                sum.unknown_ms += unknown_ms;
                slices.iter().for_each(|slice| sum.add(slice));
                (sum.late, sum.absent, sum.left_early) = (sum.late + late, sum.absent + absent, sum.left_early + left_early);
            }
            exceptions.retain(|one| one.start_ms < day.end && one.end_ms > day.start);
            exceptions.retain(|one| person.exceptions.iter().all(|listed| listed.start_ms != one.start_ms));
            person.exceptions.append(&mut exceptions);
            if self.has_timeline {
                let part = |(time, planned): (Range<i64>, Planned)| PlannedTime { start_ms: time.start, end_ms: time.end, planned };
                let state = |slice: &Slice| ActualTime {
                    start_ms: slice.start_ms,
                    end_ms: slice.end_ms,
                    actual: slice.actual,
                    is_exception: slice.exception().is_some(),
                };
                (person.planned, person.actual) = (planned.into_iter().map(part).collect(), slices.iter().map(state).collect());
            }
        }
        Ok(figures)
    }
}

/// Joins the slices of each exception. A brief one takes the kind of an exception that it touches.
fn exceptions(slices: &[Slice]) -> Vec<Exception> {
    let mut all: Vec<Exception> = Vec::new();
    for slice in slices {
        let Some(deviation) = slice.exception() else { continue };
        let (start_ms, end_ms, length_ms) = (slice.start_ms, slice.end_ms, slice.length_ms());
        match all.last_mut().filter(|last| last.end_ms == start_ms) {
            Some(last) if last.deviation == deviation || last.length_ms.min(length_ms) < BRIEF_MS => {
                let deviation = if length_ms < BRIEF_MS { last.deviation } else { deviation };
                *last = Exception { end_ms, length_ms: end_ms - last.start_ms, deviation, ..*last };
            }
            _ => all.push(Exception { start_ms, end_ms, length_ms, deviation }),
        }
    }
    all
}
