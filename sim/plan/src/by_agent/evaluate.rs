//! A quick simulation of given shifts, for comparing a roster with an edit of it.
//!
//! Both meet the same customers: the seed and the number of replications depend on the scenario alone. Both meet the same absences too,
//! because each person's day keeps its number among the simulated agents, whoever else works.

use super::period::DAY;
use super::terms::{Assignment, roster_of};
use crate::Planner;
use crate::roster::play::look_at;
use crate::roster::{Duty, RosterError, Scored, shift};
use crate::solve::Options;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::run::Part;
use tidegate_sim::scenario::{Arrivals, Scenario};

/// Contacts of all replications together.
const CONTACTS: f64 = 400_000.0;
const REPLICATIONS: (u64, u64) = (2, 32);

/// Roughly how many contacts a replication has; at least 1.
pub(super) fn contacts(scenario: &Scenario) -> f64 {
    let length_s = scenario.length.seconds();
    let of = |arrivals: &Arrivals| {
        let usual =
            arrivals.rate.map_or(0.0, |rate| rate.in_a_second() * length_s) + arrivals.contacts.iter().flatten().sum::<f64>();
        let phases =
            arrivals.phase.iter().map(|phase| phase.contacts + usual * (phase.factor - 1.0) * phase.lasts.seconds() / length_s);
        usual + phases.sum::<f64>() + arrivals.recorded.as_ref().map_or(0, Vec::len) as f64
    };
    scenario.demand.iter().filter_map(|demand| demand.arrivals.as_ref()).map(of).sum::<f64>().max(1.0)
}

/// How many replications [`evaluate`] plays.
pub fn evaluation_replications(scenario: &Scenario) -> u64 {
    ((CONTACTS / contacts(scenario)) as u64).clamp(REPLICATIONS.0, REPLICATIONS.1)
}

/// The scenario with these shifts, as [`evaluate`] plays it.
pub fn evaluated_scenario(scenario: &Scenario, shifts: &[Assignment]) -> Scenario {
    let length_s = scenario.length.whole_ms().div_ceil(1_000);
    let inside: Vec<Assignment> = shifts.iter().filter(|shift| 60 * shift.from_min < length_s as i64).cloned().collect();
    let mut staffed = roster_of(&inside).on(scenario);
    let row = |duty: &Duty| {
        let away: Vec<(u64, u64)> = duty.away.iter().map(|away| (away.from_s, away.until_s)).collect();
        shift(duty.from_s, duty.until_s, &away, 1)
    };
    // Somebody who comes when all is over holds the place of a day off.
    let day_off = shift(length_s, length_s + 1, &[], 1);
    let is_drawn = staffed.group.iter().any(|group| !group.shrinkage.is_empty());
    for (g, group) in staffed.group.iter_mut().enumerate().filter(|_| is_drawn) {
        let named = scenario.plan.as_ref().and_then(|plan| plan.people.names.get(&group.name));
        let mut names: BTreeSet<&String> = named.into_iter().flatten().collect();
        let mut duties: Vec<_> =
            inside.iter().filter(|shift| shift.group == g).filter_map(|shift| Some((shift.duty(0)?, shift))).collect();
        duties.sort_by(|a, b| a.0.cmp(&b.0));
        let (mut days, mut further) = (BTreeMap::new(), Vec::new());
        for (duty, shift) in duties {
            names.insert(&shift.person);
            further.extend(days.insert((&shift.person, shift.from_min.div_euclid(DAY).max(-1)), row(&duty)));
        }
        let places = names.into_iter().flat_map(|name| (-1..length_s.div_ceil(86_400) as i64).map(move |day| (name, day)));
        group.staffing.shift = places.map(|place| days.remove(&place).unwrap_or_else(|| day_off.clone())).chain(further).collect();
        group.staffing.agents = group.staffing.shift.is_empty().then_some(0);
    }
    staffed
}

/// Simulates shifts with few replications. They may lie partly or wholly outside the scenario. The part has the sums of each
/// demand by interval.
///
/// # Errors
/// [`RosterError`].
pub fn evaluate(planner: &Planner<'_>, shifts: &[Assignment]) -> Result<(Scored, Part), RosterError> {
    let scenario = planner.scenario;
    let planner = Planner { replications: evaluation_replications(scenario), ..*planner };
    let looked = look_at(&planner, &Options::default(), evaluated_scenario(scenario, shifts), 1, 1)?;
    let part = looked.part.clone();
    Ok((looked.scored(&planner).0, part))
}
