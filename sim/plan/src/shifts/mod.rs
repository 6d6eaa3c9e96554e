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
mod stands_in;
mod why;

pub use kinds::{BEGINNINGS_MAX, SLOTS_MAX};
pub(crate) use why::clock;
pub use why::{Gap, Why};

use crate::Staffing;
use crate::roster::{APART_S, Roster};
use kinds::Slots;
use program::{Found, Limits, Program, Row, Taken};
use serde::Serialize;
use thiserror::Error;
use tidegate_model::policy::Policy;
use tidegate_sim::scenario::{Group, Plan, Scenario};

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
    /// How long it lasts.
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

/// The cheapest cover of a requirement: agents needed at work, by group and interval.
///
/// # Errors
/// [`ShiftsError`]; a requirement that cannot be covered is answered with gaps.
pub fn cover(scenario: &Scenario, policy: &Policy, need: &Staffing<f64>) -> Result<Cover, ShiftsError> {
    let plan = scenario.plan.as_ref().filter(|plan| !plan.shift.is_empty()).ok_or(ShiftsError::NoKind)?;
    if need.agents.len() != scenario.group.len() {
        return Err(ShiftsError::Groups { found: need.agents.len(), expected: scenario.group.len() });
    }
    let slots = Slots::new(scenario, plan, need.interval)?;
    let helps = stands_in::stands_in(scenario, policy);
    let row = |(g, group): (usize, &Group)| Row {
        need: (0..slots.count).map(|slot| need.agents[g].get(slot / slots.of_interval).copied().unwrap_or(0.0).max(0.0)).collect(),
        presence: presence(group),
        cost: hour(plan, group) * slots.slot_min as f64 / 60.0,
        kinds: plan.shift.iter().map(|rule| rule.group.is_empty() || rule.group.contains(&group.name)).collect(),
        stands_in: helps[g].clone(),
        people: plan.people.names.get(&group.name).map(|names| names.len() as u32),
    };
    let rows: Vec<Row> = scenario.group.iter().enumerate().map(row).collect();
    let dearest = rows.iter().map(|row| row.cost).fold(0.0, f64::max);
    let agents_max: Vec<Option<u32>> = plan.shift.iter().map(|rule| rule.agents_max).collect();
    let limits = Limits {
        agents_max: &agents_max,
        rest: (plan.people.rest.whole_ms() / 1_000).max(APART_S).div_ceil(60 * slots.slot_min) as usize,
        shifts_a_week: plan.people.shifts_a_week,
        week: (7 * 24 * 60 / slots.slot_min) as usize,
    };
    let program =
        Program { slots: &slots, rows: &rows, limits, under: plan.cover.under * dearest, over: plan.cover.over * dearest };
    let found = program.solve().map_err(ShiftsError::Solver)?;
    let gaps = why::gaps(scenario, plan, &slots, &rows, &limits, &found);
    Ok(Cover::new(scenario, plan, &slots, &rows, &found, gaps))
}

/// Share of a group's rostered agents who are there. Absences are drawn by themselves, so their shares multiply.
pub(crate) fn presence(group: &Group) -> f64 {
    group.shrinkage.iter().map(|shrinkage| 1.0 - shrinkage.share).product()
}

fn hour(plan: &Plan, group: &Group) -> f64 {
    plan.cost.get(&group.name).copied().unwrap_or(1.0)
}

impl Cover {
    fn new(scenario: &Scenario, plan: &Plan, slots: &Slots, rows: &[Row], found: &Found, gaps: Vec<Gap>) -> Self {
        let shifts: Vec<Worked> = found.taken.iter().flat_map(|taken| worked(plan, slots, taken)).collect();
        let group = |(g, group): (usize, &Group)| {
            let mine = || found.taken.iter().filter(move |taken| taken.group == g);
            let paid: u64 = mine().map(|t| slots.beginnings[t.beginning].paid() as u64 * u64::from(t.agents)).sum();
            let hours = paid as f64 * slots.slot_min as f64 / 60.0;
            let (mut rostered, mut there) = (vec![0_u32; slots.count], vec![0_u32; slots.count]);
            for shift in shifts.iter().filter(|shift| shift.group == g) {
                let range = |from: u64, lasts: u64| (from / slots.slot_min) as usize..((from + lasts) / slots.slot_min) as usize;
                rostered[range(shift.from_min, shift.lasts_min)].iter_mut().for_each(|n| *n += shift.agents);
                there[range(shift.from_min, shift.lasts_min)].iter_mut().for_each(|n| *n += shift.agents);
                for pause in &shift.breaks {
                    there[range(pause.from_min, pause.lasts_min)].iter_mut().for_each(|n| *n -= shift.agents);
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
        people::roster(scenario, &self.shifts)
    }
}

/// The shifts of one beginning, by where their breaks fall. Windows follow each other, so any pairing of breaks is allowed; the earliest
/// first break goes with the earliest second one.
fn worked(plan: &Plan, slots: &Slots, taken: &Taken) -> Vec<Worked> {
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
                kind: plan.shift[beginning.kind].name.clone(),
                from_min: slots.minute(beginning.from),
                lasts_min: slots.minute(beginning.lasts),
                breaks,
                agents: 1,
            }),
        }
    }
    shifts
}
