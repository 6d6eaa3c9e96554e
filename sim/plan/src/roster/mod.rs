//! Who works when: people with their duties, whoever made them, and what the floor makes of them.
//!
//! A [`Roster`] comes from [`Cover::roster`](crate::shifts::Cover::roster) or from a file of another tool ([`crate::exchange`]). It becomes the
//! scenario's own shifts ([`Roster::on`]), is played like any other scenario ([`Planner::score`](crate::Planner::score)), and when
//! what is missed is covered again, that is [`repair()`]. Moments are seconds after the scenario's start. It knows no file format.

pub(crate) mod contract;
pub(crate) mod play;
mod repair;
pub(crate) mod rules;

pub use contract::{Availability, CONTRACT_COLUMNS, Contract, ContractFaults, read_contracts};
pub use play::{Checks, RosterError, Scored};
pub use repair::{ROUNDS_MAX, Repaired, repair};

use crate::shifts::{clock, named};
use crate::solve::Options;
use rules::{Obstacle, Rules, Stint, WEEK_MIN};
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_sim::scenario::{Pause, Scenario, Shift, ShrinkageCode, Span, Staffing};

/// Two shifts of one person are at least so far apart, whatever the rules say: nearer ones are one shift with a hole.
pub(crate) const APART_S: u64 = 2 * 3_600;

/// A part of a duty in which somebody is not at work: a break, a meeting, training.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Away {
    /// Beginning.
    pub from_s: u64,
    /// End.
    pub until_s: u64,
    /// Why.
    pub code: ShrinkageCode,
}

/// One shift of one person; it begins and ends with work.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duty {
    /// Beginning.
    pub from_s: u64,
    /// End.
    pub until_s: u64,
    /// Parts away from work, in order, apart from each other.
    pub away: Vec<Away>,
}

/// Somebody with their duties in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The name.
    pub name: String,
    /// The group's place in the scenario.
    pub group: usize,
    /// Duties.
    pub duties: Vec<Duty>,
}

/// What one person works in all.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Share {
    /// The name.
    pub name: String,
    /// The name of the group.
    pub group: String,
    /// Number of shifts.
    pub shifts: usize,
    /// Hours without breaks.
    pub hours: f64,
    /// Shifts with at least three hours between 23:00 and 06:00.
    pub nights: usize,
    /// Shifts that start on a Saturday or Sunday; 0 where dates are not known.
    pub weekends: usize,
    /// Start and end of each shift in minutes after the scenario's start. A shift that wraps ends after the scenario.
    pub times_min: Vec<(u64, u64)>,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// Everybody, by group.
    pub people: Vec<Person>,
}

impl Roster {
    /// The scenario with exactly these people at work. What the roster says of a code of absence is not drawn again: a group with rostered
    /// training has no other. Breaks are always the roster's; the code `break` stands for those that no shift has, and stays.
    #[must_use]
    pub fn on(&self, scenario: &Scenario) -> Scenario {
        let mut staffed = scenario.clone();
        for (g, group) in staffed.group.iter_mut().enumerate() {
            let duties = || self.people.iter().filter(move |person| person.group == g).flat_map(|person| &person.duties);
            // Equal shifts are one row, in an order that does not depend on names: the same shifts are the same floor.
            let mut alike = BTreeMap::<(u64, u64, Vec<(u64, u64)>), u32>::new();
            for duty in duties() {
                let away = duty.away.iter().map(|away| (away.from_s, away.until_s)).collect();
                *alike.entry((duty.from_s, duty.until_s, away)).or_default() += 1;
            }
            let shift: Vec<Shift> =
                alike.into_iter().map(|((from, until, away), agents)| shift(from, until, &away, agents)).collect();
            let agents = shift.is_empty().then_some(0);
            group.staffing = Staffing { agents, shift, ..Staffing::default() };
            let told =
                |code: ShrinkageCode| code != ShrinkageCode::Break && duties().any(|d| d.away.iter().any(|away| away.code == code));
            group.shrinkage.retain(|shrinkage| !told(shrinkage.code));
        }
        staffed
    }

    /// Hours by group, breaks taken off and everything else in.
    pub fn hours(&self, groups: usize) -> Vec<f64> {
        let mut hours = vec![0.0; groups];
        for person in &self.people {
            for duty in &person.duties {
                let breaks = duty.away.iter().filter(|away| away.code == ShrinkageCode::Break);
                let off: u64 = breaks.map(|away| away.until_s - away.from_s).sum();
                hours[person.group] += (duty.until_s - duty.from_s - off) as f64 / 3_600.0;
            }
        }
        hours
    }

    /// Where it breaks the scenario's rules for people, or the terms of the options' people, in words.
    pub fn breaches(&self, scenario: &Scenario, options: &Options) -> Vec<String> {
        let Some(plan) = &scenario.plan else { return Vec::new() };
        let (rules, rest) = (Rules::new(scenario, options), plan.people.rest.whole_ms() / 60_000);
        let mut found = Vec::new();
        for (person, stints) in self.everybody(scenario, options, &rules) {
            let (name, at) = (&person.name, |minute: u64| clock(scenario, minute));
            let again = stints.first().filter(|_| rules.repeats && stints.len() > 1).map(|first| first.from + rules.length);
            for (before, from) in stints.iter().zip(stints.iter().skip(1).map(|next| next.from).chain(again)) {
                let minutes = from.saturating_sub(before.until);
                if minutes < rest {
                    let from = at(from % rules.length);
                    found.push(format!("{name}: {minutes} min of rest before {from}, at least {rest} are promised"));
                }
            }
            let weeks = stints.iter().map(|first| (rules.in_seven_days(first, &stints), first.from));
            if let Some(((shifts, from), most)) =
                rules.shifts_a_week.and_then(|most| Some((weeks.clone().find(|week| week.0 > most)?, most)))
            {
                found.push(format!("{name}: {shifts} shifts in seven days from {}, at most {most} are promised", at(from)));
            }
            for (stint, obstacle) in stints.iter().filter_map(|stint| Some((stint, rules.barred(&person, stint)?))) {
                let why = if obstacle == Obstacle::Leave { "during leave" } else { "outside their availability" };
                found.push(format!("{name}: the shift at {} is {why}", at(stint.from)));
            }
            for week in rules.weeks() {
                let (hours, due, from) = (Rules::hours(week, &stints), rules.due(&person, week), at(week * WEEK_MIN));
                if let Some(most) = person.max_hours.filter(|most| hours > most + 1e-9) {
                    found.push(format!("{name}: {hours:.1} hours in the week from {from}, above max_hours of {most}"));
                } else if hours < due - 1e-9 {
                    let cause = crate::shifts::no_further_shift(scenario, options, &rules, &person, &stints, week);
                    found.push(format!("{name}: {hours:.1} hours in the week from {from}, but min_hours asks for {due:.1}{cause}"));
                }
            }
        }
        found
    }

    /// Each person's shifts, hours, nights and weekends; named people without a shift are included.
    pub fn shares(&self, scenario: &Scenario, options: &Options) -> Vec<Share> {
        let rules = Rules::new(scenario, options);
        let share = |(person, stints): (Contract, Vec<Stint>)| Share {
            name: person.name,
            group: person.group,
            shifts: stints.len(),
            hours: stints.iter().map(|stint| stint.worked).sum::<u64>() as f64 / 60.0,
            nights: stints.iter().filter(|stint| rules.is_night(stint)).count(),
            weekends: stints.iter().filter(|stint| rules.is_weekend(stint)).count(),
            times_min: stints.iter().map(|stint| (stint.from, stint.until)).collect(),
        };
        self.everybody(scenario, options, &rules).into_iter().map(share).collect()
    }

    /// The named people and those of the roster, by group, each with their terms and shifts.
    fn everybody(&self, scenario: &Scenario, options: &Options, rules: &Rules) -> Vec<(Contract, Vec<Stint>)> {
        let mut all = Vec::new();
        for (g, group) in scenario.group.iter().enumerate() {
            let first = all.len();
            all.extend(named(scenario, options, &group.name).into_iter().flatten().map(|person| (person, Vec::new())));
            let listed = first..all.len();
            for person in self.people.iter().filter(|person| person.group == g) {
                let stints = rules.stints(&person.duties);
                match listed.clone().find(|at| all[*at].0.name == person.name) {
                    Some(at) => all[at].1 = stints,
                    None => all.push((Contract::new(&person.name, &group.name), stints)),
                }
            }
        }
        all
    }
}

pub(crate) fn shift(from: u64, until: u64, away: &[(u64, u64)], agents: u32) -> Shift {
    let span = |seconds: u64| Span::from_seconds(seconds as f64).unwrap_or_default();
    let pause = |(begins, ends): &(u64, u64)| Pause { after: span(begins - from), lasts: span(ends - begins), stagger: Span::ZERO };
    Shift { from: span(from), lasts: span(until - from), agents, hand_over: Span::ZERO, pauses: away.iter().map(pause).collect() }
}
