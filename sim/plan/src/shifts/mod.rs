//! From a requirement to shifts: the cheapest cover that the rules allow, and words for what they do not.
//!
//! [`cover`] takes agents by group and interval and gives [`Worked`] shifts with their breaks placed; [`Cover::roster`] gives them to people.
//! Shrinkage is divided in: ten who are there of rostered people of whom a tenth is absent are 11.1, not 11. Agents stand in for a group
//! whose every contact they could be given by the policy. What no allowed shift covers, or what costs more to cover than to leave, is a
//! [`Gap`] with its reason: every interval is covered or named.
//!
//! Whether a cover serves customers well is the floor's business (`roster`); nothing here simulates.

mod kinds;
mod people;
mod program;
mod staffed;
mod stands_in;
mod why;

pub use kinds::{BEGINNINGS_MAX, SLOTS_MAX};
pub(crate) use kinds::{divisor, every, kinds, minutes, open, repeats};
pub use why::{Gap, Why};
pub(crate) use why::{clock, gap_words, no_further_shift};

use crate::Staffing;
use crate::roster::rules::{Rules, Stint};
use crate::roster::{Away, Contract, Duty, Person, Roster};
use crate::solve::Options;
use kinds::Slots;
use people::{Job, Team};
use program::{Found, Limits, Program, Row, Taken};
use serde::Serialize;
use thiserror::Error;
use tidegate_core::policy::WholePolicy;
use tidegate_sim::scenario::{Group, Plan, Scenario, ShiftRule, ShrinkageCode};

/// Why there is no cover. Rules that contradict themselves are faults of the scenario; these show only beside a requirement.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum ShiftsError {
    /// No rules.
    #[error("plan.shift: no shift is defined (write [[plan.shift]] with name and lasts)")]
    NoKind,
    /// A requirement that is not for whole minutes.
    #[error("plan.interval: shifts are planned in whole minutes, but the interval is {interval_s} s (use a value such as 15min)")]
    NoMinutes {
        /// The interval in seconds.
        interval_s: f64,
    },
    /// Moments that share too short a span.
    #[error(
        "plan.shift: the shift lengths, start times and breaks need a grid of {slot_min} min, which makes {slots} slots; the limit is {SLOTS_MAX} (use multiples of 15min, or plan fewer days)"
    )]
    TooFine {
        /// Slots.
        slots: u64,
        /// Length of one.
        slot_min: u64,
    },
    /// Too many beginnings.
    #[error("plan.shift: more than {BEGINNINGS_MAX} possible start times (increase `every`, or plan fewer days)")]
    TooMany,
    /// Another scenario's requirement.
    #[error("the requirement has {found} groups of agents, the scenario {expected}")]
    Groups {
        /// In the requirement.
        found: usize,
        /// In the scenario.
        expected: usize,
    },
    /// The solver failed.
    #[error("the shift solver failed: {0}")]
    Solver(String),
}

/// A break as it is taken, in minutes after the scenario's start.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Taking {
    /// Its beginning.
    pub from_min: u64,
    /// How long it lasts.
    pub lasts_min: u64,
}

/// Agents of one group who work the same shift with the same breaks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Worked {
    /// The group's place in the scenario.
    pub group: usize,
    /// The kind of shift.
    pub kind: String,
    /// Its beginning, in minutes after the scenario's start.
    pub from_min: u64,
    /// How long it lasts. What lies past the scenario's end is worked at its start.
    pub lasts_min: u64,
    /// Breaks in order.
    pub breaks: Vec<Taking>,
    /// How many.
    pub agents: u32,
}

/// What a group's shifts come to.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Rostered {
    /// The group.
    pub name: String,
    /// Shifts.
    pub shifts: u64,
    /// Paid hours,
    pub hours: f64,
    /// and their cost.
    pub cost: f64,
    /// Rostered and at work in each interval, breaks and shrinkage not taken off.
    pub rostered: Vec<u32>,
    /// Expected at work in each interval, breaks and shrinkage taken off: the fewest of it.
    pub there: Vec<f64>,
}

/// A cover.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Cover {
    /// Shifts, by group and beginning.
    pub shifts: Vec<Worked>,
    /// By group.
    pub groups: Vec<Rostered>,
    /// What is not covered, and why.
    pub gaps: Vec<Gap>,
    /// Cost of the paid hours.
    pub cost: f64,
    /// Cost with the price of what is too few or too many,
    pub price: f64,
    /// and the price below which no cover can be.
    pub price_at_least: f64,
}

/// Whether shifts can be planned at all, whatever the requirement.
pub(crate) fn check(scenario: &Scenario, options: &Options) -> Result<(), ShiftsError> {
    let plan = scenario.plan.as_ref().ok_or(ShiftsError::NoKind)?;
    Slots::new(scenario, options, plan.interval(scenario)).map(drop)
}

/// The cheapest cover of `need` (agents at work, by group and interval), and who works it. What `need` has above `required` is not
/// counted in the gaps.
///
/// # Errors
/// [`ShiftsError`]; a requirement that cannot be covered is answered with gaps.
pub fn cover(
    scenario: &Scenario,
    policy: &WholePolicy,
    need: &Staffing<f64>,
    required: &Staffing<f64>,
    options: &Options,
) -> Result<(Cover, Roster), ShiftsError> {
    let kinds = kinds::kinds(scenario, options);
    let plan = scenario.plan.as_ref().filter(|_| !kinds.is_empty()).ok_or(ShiftsError::NoKind)?;
    if need.agents.len() != scenario.group.len() {
        return Err(ShiftsError::Groups { found: need.agents.len(), expected: scenario.group.len() });
    }
    let slots = Slots::new(scenario, options, need.interval)?;
    let rules = Rules::new(scenario, options);
    let at =
        |of: &Staffing<f64>, g: usize, slot: usize| of.agents[g].get(slot / slots.of_interval).copied().unwrap_or(0.0).max(0.0);
    let helps = stands_in::stands_in(scenario, policy);
    let row = |(g, group): (usize, &Group)| Row {
        need: (0..slots.count).map(|slot| at(need, g, slot)).collect(),
        presence: presence(group),
        cost: hour(plan, group) * slots.slot_min as f64 / 60.0,
        kinds: kinds.iter().map(|rule| rule.group.is_empty() || rule.group.contains(&group.name)).collect(),
        stands_in: helps[g].clone(),
        people: plan.people.names.get(&group.name).map(|names| names.len() as u32),
    };
    let rows: Vec<Row> = scenario.group.iter().enumerate().map(row).collect();
    let dearest = rows.iter().map(|row| row.cost).fold(0.0, f64::max);
    let agents_max: Vec<Option<u32>> = kinds.iter().map(|rule| rule.agents_max).collect();
    let limits = Limits {
        agents_max: &agents_max,
        rest: rules.rest.div_ceil(slots.slot_min) as usize,
        shifts_a_week: plan.people.shifts_a_week,
        week: (7 * 24 * 60 / slots.slot_min) as usize,
    };
    let (under, over) = (plan.cover.under * dearest, plan.cover.over * dearest);
    let mut program = Program { slots: &slots, rows: &rows, limits, under, over, bounds: [].into() };
    let people: Vec<_> = scenario.group.iter().map(|group| named(scenario, options, &group.name)).collect();
    let (found, teams) = staffed::solve(&mut program, &rules, &people).map_err(ShiftsError::Solver)?;
    let solved = why::Solved { scenario, kinds, program: &program, found: &found, rules: &rules, teams: &teams };
    let short = |g: usize, slot: usize, agents: f64| agents - (at(need, g, slot) - at(required, g, slot)).max(0.0);
    let of_group = |(g, missing): (usize, &Vec<f64>)| missing.iter().enumerate().map(|(slot, n)| short(g, slot, *n)).collect();
    let mut gaps = solved.gaps(&found.missing.iter().enumerate().map(of_group).collect::<Vec<_>>());
    if gaps.is_empty() {
        // The requirement is covered, but not what had to be added to it.
        gaps = solved.gaps(&found.missing);
    }
    let mut roster = Roster::default();
    for (g, team) in teams.into_iter().enumerate() {
        let team =
            team.unwrap_or_else(|| Team::growing(&rules, Vec::new(), &scenario.group[g].name, staffed::jobs(&slots, &found, g)));
        let mine = found.taken.iter().filter(|taken| taken.group == g);
        let mut shifts: Vec<(usize, Worked)> =
            mine.flat_map(|taken| worked(kinds, &slots, taken).into_iter().map(|shift| (taken.beginning, shift))).collect();
        roster.people.extend(persons(&rules, g, team, &mut shifts));
    }
    Ok((Cover::new(scenario, plan, kinds, &slots, &rows, &found, gaps), roster))
}

/// A group's people with their terms, if it has named people.
pub(crate) fn named(scenario: &Scenario, options: &Options, group: &str) -> Option<Vec<Contract>> {
    let terms = |name: &String| options.people.iter().find(|person| person.name == *name).cloned();
    let names = scenario.plan.as_ref()?.people.names.get(group)?;
    Some(names.iter().map(|name| terms(name).unwrap_or_else(|| Contract::new(name, group))).collect())
}

/// Those of a team who work, with their duties. Each job takes one agent from the `shifts` of its number.
fn persons(rules: &Rules, group: usize, team: Team<'_>, shifts: &mut [(usize, Worked)]) -> Vec<Person> {
    let mut take = |(number, _): &Job| {
        let (_, shift) = shifts.iter_mut().find(|(of, shift)| of == number && shift.agents > 0)?;
        shift.agents -= 1;
        Some(duties(shift, rules.length))
    };
    let working = team.people.into_iter().zip(team.shifts).filter(|(_, jobs)| !jobs.is_empty());
    let person = |(person, jobs): (Contract, Vec<Job>)| {
        let mut duties: Vec<Duty> = jobs.iter().filter_map(&mut take).flatten().collect();
        duties.sort();
        Person { name: person.name, group, duties }
    };
    working.map(person).collect()
}

/// A shift as a duty, or as two if it wraps around the scenario's end.
fn duties(shift: &Worked, length_min: u64) -> Vec<Duty> {
    let part = |begin: u64| {
        let seconds = |minute: u64| (minute.clamp(begin, begin + length_min) - begin) * 60;
        let (mut from_s, mut until_s) = (seconds(shift.from_min), seconds(shift.from_min + shift.lasts_min));
        let mut away = Vec::new();
        for pause in &shift.breaks {
            // A duty begins and ends with work, so a break at the cut is left off.
            match (seconds(pause.from_min), seconds(pause.from_min + pause.lasts_min)) {
                (begins, ends) if begins <= from_s => from_s = from_s.max(ends),
                (begins, ends) if ends >= until_s => until_s = until_s.min(begins),
                (from_s, until_s) => away.push(Away { from_s, until_s, code: ShrinkageCode::Break }),
            }
        }
        (from_s < until_s).then_some(Duty { from_s, until_s, away })
    };
    [0, length_min].into_iter().filter_map(part).collect()
}

/// Share of a group's rostered agents who are there. Absences are drawn by themselves, so their shares multiply.
pub(crate) fn presence(group: &Group) -> f64 {
    group.shrinkage.iter().map(|shrinkage| 1.0 - shrinkage.share).product()
}

/// Cost of a group's paid hour.
pub(crate) fn hour(plan: &Plan, group: &Group) -> f64 {
    plan.cost.get(&group.name).copied().unwrap_or(1.0)
}

impl Cover {
    fn new(
        scenario: &Scenario,
        plan: &Plan,
        kinds: &[ShiftRule],
        slots: &Slots,
        rows: &[Row],
        found: &Found,
        gaps: Vec<Gap>,
    ) -> Self {
        let shifts: Vec<Worked> = found.taken.iter().flat_map(|taken| worked(kinds, slots, taken)).collect();
        let group = |(g, group): (usize, &Group)| {
            let mine = || found.taken.iter().filter(move |taken| taken.group == g);
            let paid: u64 = mine().map(|t| slots.beginnings[t.beginning].paid() as u64 * u64::from(t.agents)).sum();
            let hours = paid as f64 * slots.slot_min as f64 / 60.0;
            let (mut rostered, mut there) = (vec![0_u32; slots.count], vec![0_u32; slots.count]);
            for shift in shifts.iter().filter(|shift| shift.group == g) {
                let range = |from: u64, lasts: u64| {
                    (from / slots.slot_min..(from + lasts) / slots.slot_min).map(|at| at as usize % slots.count)
                };
                for slot in range(shift.from_min, shift.lasts_min) {
                    rostered[slot] += shift.agents;
                    there[slot] += shift.agents;
                }
                for pause in &shift.breaks {
                    range(pause.from_min, pause.lasts_min).for_each(|slot| there[slot] -= shift.agents);
                }
            }
            let fewest =
                |of: &[u32]| of.chunks(slots.of_interval).map(|slots| slots.iter().copied().min().unwrap_or(0)).collect::<Vec<_>>();
            Rostered {
                name: group.name.clone(),
                shifts: mine().map(|taken| u64::from(taken.agents)).sum(),
                hours,
                cost: hours * hour(plan, group),
                rostered: fewest(&rostered),
                there: fewest(&there).into_iter().map(|n| f64::from(n) * rows[g].presence).collect(),
            }
        };
        let groups: Vec<Rostered> = scenario.group.iter().enumerate().map(group).collect();
        let cost = groups.iter().map(|group| group.cost).sum();
        Self { shifts, groups, gaps, cost, price: found.price, price_at_least: found.bound }
    }

    /// The shifts given to people: those that the plan names, or as many as it takes.
    pub fn roster(&self, scenario: &Scenario) -> Roster {
        let options = Options::default();
        let rules = Rules::new(scenario, &options);
        let of_group = |(g, group): (usize, &Group)| {
            let mut shifts: Vec<(usize, Worked)> =
                self.shifts.iter().filter(|shift| shift.group == g).cloned().enumerate().collect();
            let jobs = shifts.iter().flat_map(|(number, shift)| {
                let worked = shift.lasts_min - shift.breaks.iter().map(|pause| pause.lasts_min).sum::<u64>();
                let stint = Stint { from: shift.from_min, until: shift.from_min + shift.lasts_min, worked };
                std::iter::repeat_n((*number, stint), shift.agents as usize)
            });
            let people = named(scenario, &options, &group.name).unwrap_or_default();
            let team = Team::growing(&rules, people, &group.name, jobs.collect());
            persons(&rules, g, team, &mut shifts)
        };
        Roster { people: scenario.group.iter().enumerate().flat_map(of_group).collect() }
    }
}

/// The shifts of one beginning, by where their breaks fall. Windows follow each other, so any pairing of breaks is allowed; the earliest
/// first break goes with the earliest second one.
fn worked(kinds: &[ShiftRule], slots: &Slots, taken: &Taken) -> Vec<Worked> {
    let beginning = &slots.beginnings[taken.beginning];
    let places = taken.breaks.iter().zip(&beginning.breaks).map(|(counts, window)| {
        let each = counts.iter().enumerate().flat_map(|(i, count)| std::iter::repeat_n(window.earliest + i, *count as usize));
        each.collect::<Vec<usize>>()
    });
    let places: Vec<Vec<usize>> = places.collect();
    let mut shifts: Vec<Worked> = Vec::new();
    for agent in 0..taken.agents as usize {
        let breaks = places.iter().zip(&beginning.breaks).filter_map(|(places, window)| {
            let from_min = slots.minute(beginning.from + places.get(agent)?);
            Some(Taking { from_min, lasts_min: slots.minute(window.lasts) })
        });
        let breaks: Vec<Taking> = breaks.collect();
        match shifts.last_mut().filter(|last| last.breaks == breaks) {
            Some(last) => last.agents += 1,
            None => shifts.push(Worked {
                group: taken.group,
                kind: kinds[beginning.kind].name.clone(),
                from_min: slots.minute(beginning.from),
                lasts_min: slots.minute(beginning.lasts),
                breaks,
                agents: 1,
            }),
        }
    }
    shifts
}
