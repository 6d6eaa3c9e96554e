//! What rostering by agent takes beside the scenario and the contracts: work patterns and kept shifts. Shifts as a roster and as a file.

use crate::exchange::{NoMoment, RosterFaults, read_roster_around, write_roster_around};
use crate::roster::{Away, Duty, Person, Roster};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use tidegate_sim::scenario::{Scenario, ShrinkageCode};

/// How far the shifts of a file may lie outside the period: four weeks.
const MARGIN_MIN: i64 = 28 * 24 * 60;

/// The settings of rostering by agent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rostering {
    /// The pattern of those who have none of their own.
    pub everybody: Pattern,
    /// Patterns by name.
    pub patterns: BTreeMap<String, Pattern>,
    /// Shifts that stay as they are: locked ones, and those of the neighbouring weeks.
    pub kept: Vec<Assignment>,
    /// The IANA time zone. With it, start times keep their wall time when the clocks change.
    pub zone: Option<String>,
    /// Whether people's hours include paid breaks, which makes them paid hours.
    pub counts_paid_breaks: bool,
}

/// A person's rules and preferences for a week. Weeks count from the scenario's start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pattern {
    /// Minutes by which the starts of a week may differ.
    pub same_start_min: Option<u64>,
    /// Whether each whole week has two consecutive days off.
    pub days_off_together: bool,
    /// Most working days in a week.
    pub max_days: Option<u8>,
    /// Allowed shift types. Empty: all.
    pub shifts: Vec<String>,
    /// One turn for each week, over and over.
    pub rotation: Vec<Turn>,
    /// The day on which the first turn begins, counted from 1970-01-01. Default: the scenario's first day.
    pub rotation_start: Option<i64>,
    /// Days on which no shift starts. Unlike leave, they do not lower the minimum hours.
    pub off: Vec<RangeInclusive<i64>>,
    /// The earliest and latest preferred start, in minutes after midnight.
    pub preferred_start: Option<(u64, u64)>,
    /// Preferred days off, Monday first.
    pub preferred_days_off: [bool; 7],
    /// Preferred shift types.
    pub preferred_shifts: Vec<String>,
}

/// One week of a rotation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    /// Its shift types. Empty: all.
    pub shifts: Vec<String>,
    /// Days that may be worked, Monday first. None: a week off.
    pub weekdays: [bool; 7],
}

/// One shift of one person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The name.
    pub person: String,
    /// The group's place in the scenario.
    pub group: usize,
    /// The shift type, if it is known.
    pub kind: Option<String>,
    /// Elapsed minutes after the scenario's start; negative before it.
    pub from_min: i64,
    /// Its length. It may end after the scenario.
    pub lasts_min: u64,
    /// Time off the queues, in order.
    pub away: Vec<OffQueue>,
}

/// A part of a shift that is spent off the queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffQueue {
    /// Its start, from that of the shift.
    pub after_min: u64,
    /// Its length.
    pub lasts_min: u64,
    /// What it is.
    pub code: ShrinkageCode,
}

impl Rostering {
    pub(super) fn pattern(&self, name: &str) -> &Pattern {
        self.patterns.get(name).unwrap_or(&self.everybody)
    }
}

impl Pattern {
    pub(super) fn has_preferences(&self) -> bool {
        self.preferred_start.is_some() || self.preferred_days_off.contains(&true) || !self.preferred_shifts.is_empty()
    }

    pub(super) fn needs_dates(&self) -> bool {
        let by_weekday = self.rotation.iter().any(|turn| turn.weekdays.contains(&false)) || self.preferred_days_off.contains(&true);
        by_weekday || self.rotation_start.is_some() || !self.off.is_empty()
    }
}

impl Assignment {
    pub(super) fn until_min(&self) -> i64 {
        self.from_min + self.lasts_min as i64
    }

    pub(super) fn breaks(&self) -> impl Iterator<Item = &OffQueue> {
        self.away.iter().filter(|away| away.code == ShrinkageCode::Break)
    }

    /// Minutes without breaks.
    pub(super) fn worked_min(&self) -> u64 {
        self.lasts_min.saturating_sub(self.breaks().map(|away| away.lasts_min).sum())
    }

    pub(super) fn is_on_queue(&self, minute: i64) -> bool {
        let after = u64::try_from(minute - self.from_min).ok().filter(|after| *after < self.lasts_min);
        after.is_some_and(|after| self.away.iter().all(|away| !(away.after_min..away.after_min + away.lasts_min).contains(&after)))
    }

    /// What lies after the minute `origin`, counted from there. A duty begins and ends with work, so time off at an end is left out.
    pub(super) fn duty(&self, origin: i64) -> Option<Duty> {
        let seconds = |after: u64| 60 * (self.from_min + after.min(self.lasts_min) as i64 - origin).max(0) as u64;
        let mut duty = Duty { from_s: seconds(0), until_s: seconds(self.lasts_min), away: Vec::new() };
        for away in &self.away {
            match (seconds(away.after_min), seconds(away.after_min + away.lasts_min)) {
                (from_s, until_s) if from_s <= duty.from_s => duty.from_s = duty.from_s.max(until_s),
                (from_s, until_s) if from_s < until_s => duty.away.push(Away { from_s, until_s, code: away.code }),
                _ => {}
            }
        }
        while let Some(last) = duty.away.pop_if(|last| last.until_s >= duty.until_s) {
            duty.until_s = last.from_s;
        }
        (duty.from_s < duty.until_s).then_some(duty)
    }
}

/// The shifts as a roster, cut at the scenario's start.
pub fn roster_of(shifts: &[Assignment]) -> Roster {
    roster_from(shifts, 0)
}

fn roster_from(shifts: &[Assignment], origin: i64) -> Roster {
    let (mut people, mut places) = (Vec::new(), BTreeMap::new());
    for (shift, duty) in shifts.iter().filter_map(|shift| Some((shift, shift.duty(origin)?))) {
        let place = *places.entry((shift.group, &shift.person)).or_insert(people.len());
        if place == people.len() {
            people.push(Person { name: shift.person.clone(), group: shift.group, duties: Vec::new() });
        }
        people[place].duties.push(duty);
    }
    people.iter_mut().for_each(|person| person.duties.sort());
    people.sort_by_key(|person| person.group);
    Roster { people }
}

/// Writes shifts as a roster file, those of the neighbouring weeks too.
///
/// # Errors
/// [`NoMoment`].
pub fn write_shifts(scenario: &Scenario, shifts: &[Assignment]) -> Result<String, NoMoment> {
    write_roster_around(scenario, &roster_from(shifts, -MARGIN_MIN), 60 * MARGIN_MIN)
}

/// Reads a roster file whose shifts may lie up to four weeks outside the scenario. `file` is only named in faults.
///
/// # Errors
/// The first faults, each with line, field and remedy.
pub fn read_shifts(scenario: &Scenario, file: &str, text: &str) -> Result<Vec<Assignment>, RosterFaults> {
    let shift = |person: &Person, duty: &Duty| {
        let after = |seconds: u64| seconds / 60 - duty.from_s / 60;
        let away = duty.away.iter().map(|away| OffQueue {
            after_min: after(away.from_s),
            lasts_min: after(away.until_s) - after(away.from_s),
            code: away.code,
        });
        Assignment {
            person: person.name.clone(),
            group: person.group,
            kind: None,
            from_min: (duty.from_s / 60) as i64 - MARGIN_MIN,
            lasts_min: after(duty.until_s),
            away: away.collect(),
        }
    };
    let roster = read_roster_around(scenario, file, text, 60 * MARGIN_MIN)?;
    Ok(roster.people.iter().flat_map(|person| person.duties.iter().map(move |duty| shift(person, duty))).collect())
}
