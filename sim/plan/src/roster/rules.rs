//! The working-time rules for one person's shifts: rest, shifts and hours a week, availability and leave.
//!
//! Times are minutes after the scenario's start. Where the roster repeats, a shift may run past the end and continue at the start, and rest
//! and weekly limits hold across that join.

use super::contract::{Contract, day_number};
use super::{APART_S, Duty};
use crate::solve::Options;
use tidegate_sim::scenario::{Scenario, ShrinkageCode};

pub(crate) const DAY_MIN: u64 = 24 * 60;
pub(crate) const WEEK_MIN: u64 = 7 * DAY_MIN;
/// A night shift has at least three hours between 23:00 and 06:00.
const NIGHT: (u64, u64) = (23 * 60, 30 * 60);
const NIGHT_LEAST_MIN: u64 = 3 * 60;
/// A day of leave counts as this part of the week's hours, or more for somebody who works fewer days.
const WORKDAYS: usize = 5;

/// One shift for one person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stint {
    pub from: u64,
    /// After the scenario's end if the shift wraps.
    pub until: u64,
    /// Minutes without breaks.
    pub worked: u64,
}

/// Why a person cannot take a shift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    Leave,
    Unavailable,
    Working,
    Resting,
    Shifts,
    Hours,
}

impl Obstacle {
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Leave => "on leave",
            Self::Unavailable => "not available",
            Self::Working => "already working",
            Self::Resting => "resting",
            Self::Shifts => "at the weekly limit of shifts",
            Self::Hours => "at max_hours",
        }
    }
}

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Rules {
    /// Time of day at the scenario's start.
    start: u64,
    pub length: u64,
    /// The first day, counted from 1970-01-01, if it is known.
    pub first_day: Option<i64>,
    pub repeats: bool,
    pub rest: u64,
    pub shifts_a_week: Option<usize>,
}

impl Rules {
    pub(crate) fn new(scenario: &Scenario, options: &Options) -> Self {
        let plan = scenario.plan.as_ref();
        let begins = plan.and_then(|plan| plan.begins).and_then(|begins| day_number(begins.to_string().split('T').next()?));
        Self {
            start: u64::from(scenario.start.seconds()) / 60,
            length: scenario.length.whole_ms() / 60_000,
            first_day: begins.or(options.first_day),
            repeats: crate::shifts::repeats(scenario, options),
            rest: plan.map_or(0, |plan| plan.people.rest.whole_ms() / 60_000).max(APART_S / 60),
            shifts_a_week: plan.and_then(|plan| plan.people.shifts_a_week).map(usize::from),
        }
    }

    /// The date of a minute, counted from 1970-01-01.
    pub(crate) fn day(&self, minute: u64) -> i64 {
        self.first_day.unwrap_or(0) + ((self.start + minute) / DAY_MIN) as i64
    }

    pub(crate) fn is_night(&self, stint: &Stint) -> bool {
        // Counted from the midnight before the previous evening.
        let from = (self.start + stint.from) % DAY_MIN + DAY_MIN;
        let until = from + stint.until - stint.from;
        let within = |day: u64| until.min(NIGHT.1 + day * DAY_MIN).saturating_sub(from.max(NIGHT.0 + day * DAY_MIN));
        (0..3).map(within).sum::<u64>() >= NIGHT_LEAST_MIN
    }

    pub(crate) fn is_weekend(&self, stint: &Stint) -> bool {
        self.first_day.is_some() && weekday(self.day(stint.from)) >= 5
    }

    /// What keeps a person from a shift, whatever else they work.
    pub(crate) fn barred(&self, person: &Contract, stint: &Stint) -> Option<Obstacle> {
        let on_leave = |from: u64, until: u64| {
            from < until && person.leave.iter().any(|leave| *leave.start() <= self.day(until - 1) && self.day(from) <= *leave.end())
        };
        if on_leave(stint.from, stint.until) || self.repeats && on_leave(0, stint.until.saturating_sub(self.length)) {
            return Some(Obstacle::Leave);
        }
        let within = |(from, until): (u64, u64)| {
            let open = if from < until { until - from } else { until + DAY_MIN - from };
            open == DAY_MIN || (self.start + stint.from + DAY_MIN - from) % DAY_MIN + (stint.until - stint.from) <= open
        };
        let mut windows = person.availability.iter().filter(|window| window.weekdays[weekday(self.day(stint.from))]);
        (!person.availability.is_empty() && !windows.any(|window| window.hours.is_none_or(within))).then_some(Obstacle::Unavailable)
    }

    /// Whether two shifts overlap, or have less than `rest` between them.
    pub(crate) fn clash(&self, a: &Stint, b: &Stint, rest: u64) -> bool {
        let near = |a: &Stint, b: &Stint, later: u64| a.from < b.until + later + rest && b.from + later < a.until + rest;
        near(a, b, 0) || self.repeats && (near(a, b, self.length) || near(b, a, self.length))
    }

    /// Shifts that start in the seven days from this one.
    pub(crate) fn in_seven_days(&self, first: &Stint, stints: &[Stint]) -> usize {
        let again = self.repeats && self.length >= WEEK_MIN;
        let after = |stint: &Stint| stint.from.checked_sub(first.from).or(again.then(|| stint.from + self.length - first.from));
        stints.iter().filter_map(after).filter(|after| *after < WEEK_MIN).count()
    }

    /// Weeks are counted from the scenario's start.
    pub(crate) fn weeks(&self) -> std::ops::Range<u64> {
        0..self.length.div_ceil(WEEK_MIN)
    }

    /// Hours of the shifts that start in a week.
    pub(crate) fn hours(week: u64, stints: &[Stint]) -> f64 {
        stints.iter().filter(|stint| stint.from / WEEK_MIN == week).map(|stint| stint.worked).sum::<u64>() as f64 / 60.0
    }

    /// The weekly limit that these shifts exceed.
    pub(crate) fn exceeded(&self, person: &Contract, stints: &[Stint]) -> Option<Obstacle> {
        let too_many = |most: usize| stints.len() > most && stints.iter().any(|first| self.in_seven_days(first, stints) > most);
        if self.shifts_a_week.is_some_and(too_many) {
            return Some(Obstacle::Shifts);
        }
        person.max_hours.filter(|most| self.weeks().any(|week| Self::hours(week, stints) > most + 1e-9)).map(|_| Obstacle::Hours)
    }

    /// What keeps a person who has these shifts from one more.
    pub(crate) fn obstacle(&self, person: &Contract, stints: &[Stint], more: &Stint) -> Option<Obstacle> {
        let clashes = |rest| stints.iter().any(|stint| self.clash(stint, more, rest));
        self.barred(person, more)
            .or_else(|| clashes(self.rest).then(|| if clashes(0) { Obstacle::Working } else { Obstacle::Resting }))
            .or_else(|| self.exceeded(person, &[stints, &[*more]].concat()))
    }

    /// Hours that a person must be given in a week: the minimum, less the working days on leave or outside the scenario.
    pub(crate) fn due(&self, person: &Contract, week: u64) -> f64 {
        let Some(min_hours) = person.min_hours else { return 0.0 };
        let first = self.day(week * WEEK_MIN);
        let days = (first..first + 7).filter(|day| person.works_on(weekday(*day)));
        let workdays = days.clone().count().clamp(1, WORKDAYS);
        let off = days
            .filter(|day| *day > self.day(self.length.saturating_sub(1)) || person.leave.iter().any(|leave| leave.contains(day)));
        min_hours * workdays.saturating_sub(off.count()) as f64 / workdays as f64
    }

    /// Hours by which these shifts fall short of the person's minimum, over all weeks.
    pub(crate) fn shortfall(&self, person: &Contract, stints: &[Stint]) -> f64 {
        self.weeks().map(|week| self.due(person, week) - Self::hours(week, stints)).filter(|short| *short > 1e-9).sum()
    }

    /// A person's duties as shifts. Where the roster repeats, the two parts of a shift that wraps are one again.
    pub(crate) fn stints(&self, duties: &[Duty]) -> Vec<Stint> {
        let stint = |duty: &Duty| {
            let breaks = duty.away.iter().filter(|away| away.code == ShrinkageCode::Break).map(|away| away.until_s - away.from_s);
            Stint {
                from: duty.from_s / 60,
                until: duty.until_s / 60,
                worked: (duty.until_s - duty.from_s - breaks.sum::<u64>()) / 60,
            }
        };
        let mut stints: Vec<Stint> = duties.iter().map(stint).collect();
        if let [head, .., last] = &mut stints[..]
            && self.repeats
            && head.from + self.length < last.until + APART_S / 60
        {
            (last.until, last.worked) = (self.length + head.until, last.worked + head.worked);
            stints.remove(0);
        }
        stints
    }
}

/// 0 is Monday; 1970-01-01 was a Thursday.
pub(crate) fn weekday(day: i64) -> usize {
    (day + 3).rem_euclid(7) as usize
}
