//! A planner's edits of a week. They are written on the wall clock, and made into instants here.

use super::clock::TimeOfDay;
use super::coverage::on_queues;
use super::rules::{ACTIVITIES_MAX, changed, check_changed, check_form};
use super::settings::{ShiftType, count};
use super::types::{Activity, ActivityKind, Schedule, Shift};
use crate::centre::PersonId;
use crate::error::{Error, Result, check_name, text};
use crate::time::{Day, MINUTE_MS};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use utoipa::ToSchema;

const EDITS_MAX: usize = 100;
/// The grid on which breaks are placed.
const SLOT_MIN: u32 = 5;
const SLOT_MS: i64 = SLOT_MIN as i64 * MINUTE_MS;

/// One change of a schedule.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "op", rename_all = "snake_case", deny_unknown_fields)]
#[schema(as = WorkforceEdit)]
pub(super) enum Edit {
    /// Adds a shift, with its breaks where they hurt least. Without a start it gets the person's usual one, or the most useful one.
    Add { person: PersonId, day: Day, shift_type: String, start: Option<TimeOfDay> },
    /// Moves a shift with its activities. An end that changes its length leaves them in place, and another type places new breaks.
    Change {
        shift: u32,
        person: Option<PersonId>,
        day: Option<Day>,
        start: Option<TimeOfDay>,
        end: Option<TimeOfDay>,
        shift_type: Option<String>,
    },
    /// Replaces a shift's activities.
    Activities { shift: u32, activities: Vec<NewActivity> },
    /// Removes a shift.
    Remove { shift: u32 },
    /// Keeps a shift when the week is solved again, or frees it.
    Lock { shift: u32, is_locked: bool },
    /// Exchanges the people of two shifts.
    Swap { shift: u32, other: u32 },
    /// Undoes edits: removes some shifts, and puts others back as they were.
    Restore { remove: Vec<u32>, shifts: Vec<Shift> },
}

/// An activity as a form gives it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceNewActivity)]
pub(super) struct NewActivity {
    kind: ActivityKind,
    start: TimeOfDay,
    length_min: u32,
    is_paid: bool,
}

/// The week after all of the edits, and the edit that undoes them.
pub(super) fn apply(before: &Schedule, edits: Vec<Edit>) -> Result<(Schedule, Edit)> {
    count("/edits".to_owned(), edits.len(), 1..=EDITS_MAX)?;
    let mut after = before.clone();
    for (i, edit) in edits.into_iter().enumerate() {
        apply_one(&mut after, edit).map_err(|error| {
            let field = format!("/edits/{i}{}", error.field.as_deref().unwrap_or_default());
            error.at(field)
        })?;
    }
    check_changed(before, &after).map_err(|error| error.at("/edits"))?;
    let remove = changed(before, &after).iter().map(|shift| shift.id).collect();
    let shifts = changed(&after, before).into_iter().cloned().collect();
    Ok((after, Edit::Restore { remove, shifts }))
}

fn apply_one(schedule: &mut Schedule, edit: Edit) -> Result<()> {
    match edit {
        Edit::Add { person, day, shift_type, start } => {
            check_place(schedule, Some(&person), Some(day))?;
            let kind = kind(schedule, &shift_type)?;
            let start = start.unwrap_or_else(|| best_start(schedule, &person, day, kind));
            let shift = fill(schedule, person, kind, start.on(day, &schedule.time_zone()));
            check_form(schedule, &shift)?;
            schedule.add(shift);
        }
        Edit::Change { shift, person, day, start, end, shift_type } => {
            check_place(schedule, person.as_ref(), day)?;
            let mut shift = take(schedule, shift, "/shift")?;
            shift.person = person.unwrap_or(shift.person);
            let shift = match shift_type.filter(|name| *name != shift.shift_type) {
                Some(name) => retype(schedule, shift, &name, (day, start, end))?,
                None => retime(schedule, shift, (day, start, end)),
            };
            put(schedule, shift)?;
        }
        Edit::Activities { shift, activities } => {
            count("/activities".to_owned(), activities.len(), 0..=ACTIVITIES_MAX)?;
            let mut shift = take(schedule, shift, "/shift")?;
            shift.activities = activities.into_iter().map(|new| activity(schedule, &shift, new)).collect();
            shift.activities.sort_by_key(|activity| activity.start_ms);
            put(schedule, shift).map_err(|error| error.at("/activities"))?;
        }
        Edit::Remove { shift } => drop(take(schedule, shift, "/shift")?),
        Edit::Lock { shift, is_locked } => schedule.shift_mut(shift).ok_or_else(|| unknown("/shift"))?.is_locked = is_locked,
        Edit::Swap { shift, other } => {
            let (mut one, mut other) = (take(schedule, shift, "/shift")?, take(schedule, other, "/other")?);
            std::mem::swap(&mut one.person, &mut other.person);
            schedule.shifts.extend([one, other]);
        }
        Edit::Restore { remove, shifts } => {
            count("/shifts".to_owned(), shifts.len(), 0..=2 * EDITS_MAX)?;
            let remove: BTreeSet<u32> = remove.into_iter().collect();
            schedule.shifts.retain(|shift| !remove.contains(&shift.id));
            for shift in shifts {
                check_name("/shifts", &shift.shift_type, 64)?;
                if shift.id >= schedule.next_id {
                    return Err(unknown("/shifts"));
                }
                schedule.shifts.retain(|other| other.id != shift.id);
                put(schedule, shift)?;
            }
        }
    }
    Ok(())
}

/// A new day, start and end, each of which may be left as it is.
type Times = (Option<Day>, Option<TimeOfDay>, Option<TimeOfDay>);

fn retime(schedule: &Schedule, mut shift: Shift, (day, start, end): Times) -> Shift {
    let zone = schedule.time_zone();
    let (old_start, old_end) = (TimeOfDay::of(shift.start_ms, &zone), TimeOfDay::of(shift.end_ms, &zone));
    let start_ms = new_start(schedule, &shift, day, start);
    let start = start.unwrap_or(old_start);
    let new_end = end.filter(|end| start.until(*end) != old_start.until(old_end));
    let moved_to_ms = if new_end.is_some() { new_start(schedule, &shift, day, None) } else { start_ms };
    let by_ms = moved_to_ms - shift.start_ms;
    for activity in &mut shift.activities {
        (activity.start_ms, activity.end_ms) = (activity.start_ms + by_ms, activity.end_ms + by_ms);
    }
    // In the hour that comes twice, a time that the form only repeats must not move.
    let end = end.filter(|end| by_ms != 0 || *end != old_end);
    shift.trim(start_ms, end.map_or(shift.end_ms + by_ms, |end| end.after(start_ms, &zone)));
    shift
}

fn retype(schedule: &Schedule, old: Shift, name: &str, (day, start, end): Times) -> Result<Shift> {
    let (kind, zone) = (kind(schedule, name)?, schedule.time_zone());
    let old_start = TimeOfDay::of(old.start_ms, &zone);
    let start = start.or_else(|| kind.starts().min_by_key(|start| start.until(old_start).min(old_start.until(*start))));
    let start_ms = new_start(schedule, &old, day, start);
    let mut shift = Shift { id: old.id, is_locked: old.is_locked, ..fill(schedule, old.person, kind, start_ms) };
    shift.trim(start_ms, end.map_or(shift.end_ms, |end| end.after(start_ms, &zone)));
    Ok(shift)
}

fn new_start(schedule: &Schedule, shift: &Shift, day: Option<Day>, start: Option<TimeOfDay>) -> i64 {
    let zone = schedule.time_zone();
    let old = (Day::of(shift.start_ms, &zone), TimeOfDay::of(shift.start_ms, &zone));
    let new = (day.unwrap_or(old.0), start.unwrap_or(old.1));
    if new == old { shift.start_ms } else { new.1.on(new.0, &zone) }
}

fn activity(schedule: &Schedule, shift: &Shift, new: NewActivity) -> Activity {
    let zone = schedule.time_zone();
    let same = shift.activities.iter().map(|old| old.start_ms).find(|start_ms| TimeOfDay::of(*start_ms, &zone) == new.start);
    let start_ms = same.unwrap_or_else(|| new.start.after(shift.start_ms, &zone));
    Activity { kind: new.kind, start_ms, end_ms: start_ms + i64::from(new.length_min) * MINUTE_MS, is_paid: new.is_paid }
}

/// A shift of a type, with each break where most agents are to spare, or else nearest to the middle of its window.
fn fill(schedule: &Schedule, person: PersonId, kind: &ShiftType, start_ms: i64) -> Shift {
    let spare = spare(schedule, start_ms, kind.length_min);
    let at = |minutes: u32| start_ms + i64::from(minutes) * MINUTE_MS;
    let activities = kind.breaks.iter().map(|window| {
        let least = |after: u32| slots(&spare, after, window.length_min).iter().copied().fold(f64::INFINITY, f64::min);
        let off_centre = |after: u32| (2 * after).abs_diff(window.earliest_min + window.latest_min);
        let starts = (window.earliest_min..=window.latest_min).step_by(SLOT_MIN as usize);
        let best = starts.max_by(|a, b| least(*a).total_cmp(&least(*b)).then(off_centre(*b).cmp(&off_centre(*a))));
        let after = best.unwrap_or(window.earliest_min);
        Activity { kind: window.kind, start_ms: at(after), end_ms: at(after + window.length_min), is_paid: window.is_paid }
    });
    let (shift_type, activities) = (kind.name.clone(), activities.collect());
    Shift { id: 0, person, shift_type, start_ms, end_ms: at(kind.length_min), activities, is_locked: false }
}

/// The start that the person has on other days if the rules ask for that, or else the one that meets most of the requirement.
fn best_start(schedule: &Schedule, person: &PersonId, day: Day, kind: &ShiftType) -> TimeOfDay {
    let zone = schedule.time_zone();
    let own = schedule.shifts.iter().filter(|shift| shift.person == *person && schedule.settings.rules.same_start);
    let usual = own.map(|shift| TimeOfDay::of(shift.start_ms, &zone)).find(|usual| kind.starts().any(|start| start == *usual));
    usual.unwrap_or_else(|| {
        let (midnight_ms, length_min) = (day.start_ms(&zone), kind.length_min);
        let spare = spare(schedule, midnight_ms, 26 * 60 + length_min);
        let worth = |start: &TimeOfDay| {
            let from_ms = start.on(day, &zone);
            let short =
                slots(&spare, ((from_ms - midnight_ms) / MINUTE_MS) as u32, length_min).iter().map(|spare| (-spare).max(0.0));
            let needed = (0..i64::from(length_min / SLOT_MIN)).map(|slot| required(schedule, from_ms + slot * SLOT_MS));
            // The busiest time decides where nobody is missing.
            short.sum::<f64>() + needed.sum::<f64>() / 1e6
        };
        kind.starts().max_by(|a, b| worth(a).total_cmp(&worth(b))).unwrap_or(kind.earliest)
    })
}

/// Agents above the requirement, slot by slot.
fn spare(schedule: &Schedule, from_ms: i64, minutes: u32) -> Vec<f64> {
    let there = on_queues(&schedule.worked(), from_ms, SLOT_MS, (minutes / SLOT_MIN) as usize);
    let spare = |(there, slot): (f64, i64)| there * schedule.losses.presence() - required(schedule, from_ms + slot * SLOT_MS);
    there.into_iter().zip(0..).map(spare).collect()
}

fn required(schedule: &Schedule, at_ms: i64) -> f64 {
    let interval = usize::try_from((at_ms - schedule.start_ms()).div_euclid(schedule.interval_ms()));
    interval.ok().and_then(|interval| schedule.required.get(interval)).copied().unwrap_or(0.0)
}

fn slots(all: &[f64], after_min: u32, length_min: u32) -> &[f64] {
    all.get((after_min / SLOT_MIN) as usize..((after_min + length_min) / SLOT_MIN) as usize).unwrap_or_default()
}

fn kind<'a>(schedule: &'a Schedule, name: &str) -> Result<&'a ShiftType> {
    let text = || text!("There is no such shift type.", "没有这种班次类型。");
    schedule.settings.shift_type(name).ok_or_else(|| Error::invalid("/shift_type", text()))
}

fn check_place(schedule: &Schedule, person: Option<&PersonId>, day: Option<Day>) -> Result<()> {
    if person.is_some_and(|person| schedule.member(person).is_none()) {
        return Err(Error::invalid("/person", text!("This person is not in the schedule.", "班表中没有此人。")));
    }
    if day.is_some_and(|day| schedule.days().all(|own| own != day)) {
        return Err(Error::invalid("/day", text!("Choose a day of this week.", "请选择本周的日期。")));
    }
    Ok(())
}

fn take(schedule: &mut Schedule, id: u32, field: &str) -> Result<Shift> {
    let place = schedule.shifts.iter().position(|shift| shift.id == id).ok_or_else(|| unknown(field))?;
    Ok(schedule.shifts.remove(place))
}

fn put(schedule: &mut Schedule, shift: Shift) -> Result<()> {
    check_form(schedule, &shift)?;
    schedule.shifts.push(shift);
    Ok(())
}

fn unknown(field: &str) -> Error {
    Error::invalid(field, text!("There is no such shift.", "没有这个班次。"))
}
