//! The period that is rostered: its days and weeks on the wall clock, its shift types, its people, and the rules for a single shift.
//!
//! The search and the check of given shifts both ask here, so they cannot disagree on what a person may work.

use super::clock::Clock;
use super::terms::{Assignment, Pattern, Rostering, Turn};
use crate::roster::rules::{DAY_MIN, Obstacle, Rules, Stint, WEEK_MIN, weekday};
use crate::roster::{Contract, RosterError};
use crate::shifts::{kinds, minutes};
use crate::solve::{Options, SolveError};
use std::collections::BTreeMap;
use tidegate_sim::scenario::{Plan, Scenario, ShiftRule};

pub(super) const DAY: i64 = DAY_MIN as i64;

/// Why a person may not work a shift, whatever else they work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bar {
    Leave,
    Unavailable,
    DayOff,
    ShiftType,
    Rotation,
}

/// See the module.
pub(super) struct Period<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) plan: &'a Plan,
    pub(super) options: &'a Options,
    pub(super) rostering: &'a Rostering,
    pub(super) kinds: &'a [ShiftRule],
    pub(super) clock: Clock,
    /// They count on the wall clock.
    pub(super) rules: Rules,
    /// In elapsed minutes.
    pub(super) length: i64,
}

/// A person with their shifts in order.
pub(super) struct Agent<'a> {
    pub(super) contract: Contract,
    pub(super) group: usize,
    pub(super) pattern: &'a Pattern,
    pub(super) shifts: Vec<&'a Assignment>,
}

impl<'a> Period<'a> {
    /// `scenario` has the options applied.
    pub(super) fn new(scenario: &'a Scenario, options: &'a Options, rostering: &'a Rostering) -> Result<Self, SolveError> {
        let plan = scenario.plan.as_ref().ok_or(RosterError::NoPlan)?;
        let (clock, length) = (Clock::new(scenario, rostering.zone.as_deref())?, minutes(scenario.length) as i64);
        let mut rules = Rules::new(scenario, options);
        (rules.repeats, rules.length) = (false, clock.wall(length).max(1) as u64);
        let kinds = kinds(scenario, options);
        let named = rostering.patterns.iter().map(|(name, pattern)| (name.as_str(), pattern));
        for (name, pattern) in named.chain([("everybody", &rostering.everybody)]) {
            let turns = pattern.rotation.iter().flat_map(|turn| &turn.shifts);
            let mut types = pattern.shifts.iter().chain(&pattern.preferred_shifts).chain(turns);
            if let Some(unknown) = types.find(|name| kinds.iter().all(|kind| kind.name != **name)) {
                return Err(SolveError::Options(format!("{name}: the plan has no shift type {unknown:?}")));
            }
            if pattern.needs_dates() && rules.first_day.is_none() {
                let remedy = "set plan.begins, such as \"2026-03-02T00:00+01:00\"";
                return Err(SolveError::Options(format!("{name}: rotations and days off need dates ({remedy})")));
            }
        }
        Ok(Self { scenario, plan, options, rostering, kinds, clock, rules, length })
    }

    pub(super) fn days(&self) -> usize {
        self.rules.length.div_ceil(DAY_MIN) as usize
    }

    /// The day on which a shift starts; 0 is the first.
    pub(super) fn day(&self, shift: &Assignment) -> i64 {
        self.clock.wall(shift.from_min).div_euclid(DAY)
    }

    pub(super) fn has(&self, shift: &Assignment) -> bool {
        (0..self.length).contains(&shift.from_min)
    }

    /// A shift of the period on the wall clock.
    pub(super) fn stint(&self, from: i64, lasts: u64, worked: u64) -> Stint {
        let [from, until] = [from, from + lasts as i64].map(|minute| self.clock.wall(minute).max(0) as u64);
        Stint { from, until: until.max(from), worked }
    }

    /// The named people, and whoever else has one of these shifts, by group.
    pub(super) fn agents<'s>(&'s self, shifts: &'s [Assignment]) -> Vec<Agent<'s>> {
        let mut theirs = BTreeMap::<&str, Vec<&Assignment>>::new();
        shifts.iter().for_each(|shift| theirs.entry(&shift.person).or_default().push(shift));
        let contracts: BTreeMap<&str, &Contract> =
            self.options.people.iter().map(|person| (person.name.as_str(), person)).collect();
        let agent = |name: &str, group: usize, mut shifts: Vec<&'s Assignment>| {
            shifts.sort_by_key(|shift| shift.from_min);
            let plain = || Contract::new(name, self.scenario.group.get(group).map_or("", |group| &group.name));
            let contract = contracts.get(name).map_or_else(plain, |contract| (*contract).clone());
            Agent { contract, group, pattern: self.rostering.pattern(name), shifts }
        };
        let mut agents = Vec::new();
        for (g, group) in self.scenario.group.iter().enumerate() {
            let names = self.plan.people.names.get(&group.name).into_iter().flatten();
            agents.extend(names.map(|name| agent(name, g, theirs.remove(name.as_str()).unwrap_or_default())));
        }
        agents.extend(theirs.into_iter().map(|(name, shifts)| agent(name, shifts[0].group, shifts)));
        agents.sort_by_key(|agent| agent.group);
        agents
    }

    /// The shift types whose length and start times fit a shift.
    pub(super) fn fitting(&self, shift: &Assignment) -> impl Iterator<Item = usize> {
        let (wall, lasts) = (self.clock.wall(shift.from_min), shift.lasts_min);
        let fits = move |rule: &ShiftRule| {
            let after = (wall - minutes(rule.earliest) as i64).rem_euclid(DAY) as u64;
            minutes(rule.lasts) == lasts && rule.latest.is_none_or(|latest| minutes(rule.earliest) + after <= minutes(latest))
        };
        (0..self.kinds.len()).filter(move |kind| fits(&self.kinds[*kind]))
    }

    /// Whether a shift is the rest of one that would have begun before the period. It has no start time of its own.
    pub(super) fn is_carried(&self, shift: &Assignment) -> bool {
        shift.from_min == 0 && self.fitting(shift).next().is_none()
    }

    /// Whether a group may work a shift type.
    pub(super) fn is_for(&self, kind: usize, group: usize) -> bool {
        let allowed = &self.kinds[kind].group;
        allowed.is_empty() || self.scenario.group.get(group).is_some_and(|group| allowed.contains(&group.name))
    }

    /// The shift types that a shift may be of, those of its group first. In a workbook several groups have types of one name.
    pub(super) fn kinds_of(&self, shift: &Assignment) -> Vec<usize> {
        let mut kinds: Vec<usize> = match &shift.kind {
            Some(name) => (0..self.kinds.len()).filter(|kind| self.kinds[*kind].name == *name).collect(),
            None if self.is_carried(shift) => (0..self.kinds.len()).collect(),
            None => self.fitting(shift).collect(),
        };
        kinds.sort_by_key(|kind| !self.is_for(*kind, shift.group));
        kinds
    }

    /// Minutes that are paid. Breaks are unpaid, unless they are those of a shift type that pays them.
    pub(super) fn paid_min(&self, shift: &Assignment) -> u64 {
        let breaks: Vec<u64> = shift.breaks().map(|away| away.lasts_min).collect();
        let paid = |kind: usize| {
            let all = &self.kinds[kind].pauses;
            // The rest of a night has the last breaks of its type.
            let pauses = &all[if self.is_carried(shift) { all.len().saturating_sub(breaks.len()) } else { 0 }..];
            let are_these = pauses.iter().map(|pause| minutes(pause.lasts)).eq(breaks.iter().copied());
            are_these.then(|| pauses.iter().filter(|pause| pause.paid).map(|pause| minutes(pause.lasts)).sum::<u64>())
        };
        shift.worked_min() + self.kinds_of(shift).into_iter().find_map(paid).unwrap_or(0)
    }

    /// Minutes that count towards a person's hours.
    pub(super) fn counted_min(&self, shift: &Assignment) -> u64 {
        if self.rostering.counts_paid_breaks { self.paid_min(shift) } else { shift.worked_min() }
    }

    /// Whether one of these shift types is in a list; an empty list has all.
    fn is_listed(&self, kinds: &[usize], list: &[String]) -> bool {
        list.is_empty() || kinds.iter().any(|kind| list.contains(&self.kinds[*kind].name))
    }

    fn turn<'p>(&self, pattern: &'p Pattern, date: i64) -> Option<&'p Turn> {
        let week = (date - pattern.rotation_start.unwrap_or(self.rules.day(0))).div_euclid(7);
        pattern.rotation.get(week.checked_rem_euclid(pattern.rotation.len() as i64)? as usize)
    }

    /// What keeps a person from a shift of one of these types.
    pub(super) fn bar(&self, agent: &Agent<'_>, kinds: &[usize], stint: &Stint) -> Option<Bar> {
        let (pattern, date) = (agent.pattern, self.rules.day(stint.from));
        let for_others = |kind: &usize| !self.is_for(*kind, agent.group);
        match self.rules.barred(&agent.contract, stint) {
            Some(Obstacle::Leave) => Some(Bar::Leave),
            Some(_) => Some(Bar::Unavailable),
            None if pattern.off.iter().any(|off| off.contains(&date)) => Some(Bar::DayOff),
            None if !self.is_listed(kinds, &pattern.shifts) || !kinds.is_empty() && kinds.iter().all(for_others) => {
                Some(Bar::ShiftType)
            }
            None => {
                let allows = |turn: &Turn| turn.weekdays[weekday(date)] && self.is_listed(kinds, &turn.shifts);
                (!self.turn(pattern, date).is_none_or(allows)).then_some(Bar::Rotation)
            }
        }
    }

    /// How many of a person's preferences a shift misses.
    pub(super) fn misses(&self, pattern: &Pattern, kinds: &[usize], stint: &Stint) -> u8 {
        let clock = u64::from(self.scenario.start.seconds()) / 60 + stint.from;
        let after = |earliest: u64, minute: u64| (minute + DAY_MIN - earliest % DAY_MIN) % DAY_MIN;
        let outside =
            |(earliest, latest): (u64, u64)| latest < earliest + DAY_MIN && after(earliest, clock) > after(earliest, latest);
        u8::from(pattern.preferred_start.is_some_and(outside))
            + u8::from(pattern.preferred_days_off[weekday(self.rules.day(stint.from))])
            + u8::from(!self.is_listed(kinds, &pattern.preferred_shifts))
    }

    /// The hours that a person must be given in a week: none in a rotation's week off.
    pub(super) fn due(&self, agent: &Agent<'_>, week: u64) -> f64 {
        let is_off = self.turn(agent.pattern, self.rules.day(week * WEEK_MIN)).is_some_and(|turn| !turn.weekdays.contains(&true));
        if is_off { 0.0 } else { self.rules.due(&agent.contract, week) }
    }

    /// A person's shifts that start in a week.
    pub(super) fn in_week<'s>(&self, agent: &Agent<'s>, week: u64) -> Vec<&'s Assignment> {
        agent.shifts.iter().copied().filter(|shift| self.day(shift).div_euclid(7) == week as i64).collect()
    }
}
