//! A roster played by the floor: figures with intervals, and each target with the confidence that the plan asks for.
//!
//! Replications are added until it is decided whether the targets hold. Each look at them may err, the k-th with α / (k (k + 1)), which sums to
//! α: the stated confidence is that of the answer. All replications are of one seed and numbered from 0, so `simulate` plays them again on
//! the scenario that [`Roster::on`] makes.

use super::Roster;
use crate::Planner;
use crate::goal::{Goal, Run, Seen, goals};
use crate::levers::{Levers, serves};
use crate::planned::{Held, held};
use crate::shifts::ShiftsError;
use crate::solve::{Occupancy, Options};
use serde::Serialize;
use thiserror::Error;
use tidegate_sim::floor::{Setup, SetupError};
use tidegate_sim::run::{Outcome, Part, Report};
use tidegate_sim::scenario::{AtEnd, Scenario};

/// What the floor made of a roster.
#[derive(Clone, Debug, Serialize)]
pub struct Scored {
    /// Every target, interval by interval where it is asked for so.
    pub targets: Vec<Held>,
    /// Whether all of them hold with the plan's confidence; true where nothing is asked for. A roster that leaves more than 1 % of a
    /// demand waiting for ever does not hold: those contacts are in no service level.
    pub holds: bool,
    /// Figures by demand, group and interval.
    pub report: Report,
    /// The seed,
    pub seed: u64,
    /// and how many replications of it were played.
    pub replications: u64,
    /// BLAKE3 over these replications: `simulate` gives it again for the scenario of [`Roster::on`].
    pub digest: String,
}

/// What else a roster is judged by.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Checks {
    /// The highest occupancy, where there is a cap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub occupancy: Option<Occupancy>,
    /// Mean number of contacts that still wait when the last agent who could serve them has gone.
    pub unanswered: f64,
}

/// Replications of the last look, as a multiple of the first.
pub(super) const LOOKS_TIMES: u64 = 16;

/// Share of a demand that may still be waiting when the last agent has gone.
const LEFT_OVER_MAX: f64 = 0.01;

/// Why there is no score.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum RosterError {
    /// Nothing says what is asked for.
    #[error("plan: the scenario has no [plan] table (add one, with a [[plan.target]])")]
    NoPlan,
    /// The scenario does not run with these people.
    #[error("{0}")]
    Setup(SetupError),
    /// There is no cover.
    #[error("{0}")]
    Shifts(ShiftsError),
}

impl Planner<'_> {
    /// Simulates a roster, under the options' occupancy cap.
    ///
    /// # Errors
    /// [`RosterError`].
    pub fn score(&self, roster: &Roster, options: &Options) -> Result<(Scored, Checks), RosterError> {
        Ok(look(self, options, roster, LOOKS_TIMES, 1)?.scored(self))
    }
}

/// A roster as it was seen.
pub(crate) struct Looked {
    setup: Setup,
    pub part: Part,
    pub goals: Vec<Goal>,
    pub seen: Seen,
    /// The probability of error that its last look was allowed.
    pub error: f64,
    targets: Vec<Held>,
    checks: Checks,
    pub holds: bool,
    /// Surplus of contacts by interval of the plan, summed over the targets that do not hold: negative where it is lost.
    pub lost: Vec<f64>,
}

impl Looked {
    /// Contacts missing over all intervals.
    pub fn missing(&self) -> f64 {
        self.lost.iter().map(|lost| (-lost).max(0.0)).sum()
    }

    pub fn scored(self, planner: &Planner<'_>) -> (Scored, Checks) {
        let outcome = Outcome::new(&self.setup, String::new(), planner.seed, false, self.part);
        let replications = outcome.replications.len() as u64;
        let Outcome { report, seed, digest, .. } = outcome;
        (Scored { targets: self.targets, holds: self.holds, report, seed, replications, digest }, self.checks)
    }
}

/// Plays up to `times` as many replications as the first look has. The n-th roster that is judged for one answer may err with α / (n (n + 1)).
pub(super) fn look(planner: &Planner<'_>, options: &Options, roster: &Roster, times: u64, nth: u32) -> Result<Looked, RosterError> {
    look_at(planner, options, roster.on(planner.scenario), times, nth)
}

/// As [`look`], for the scenario with its shifts.
pub(crate) fn look_at(
    planner: &Planner<'_>,
    options: &Options,
    staffed: Scenario,
    times: u64,
    nth: u32,
) -> Result<Looked, RosterError> {
    let scenario = planner.scenario;
    let plan = scenario.plan.as_ref().ok_or(RosterError::NoPlan)?;
    let setup = planner.setup(staffed).map_err(RosterError::Setup)?.by_demand();
    let levers = Levers::new(scenario, plan);
    let intervals = scenario.length.whole_ms().div_ceil(scenario.grid.whole_ms()) as usize;
    let mut asked = goals(scenario, &plan.target, intervals, options.max_occupancy);
    asked.retain(|goal| !goal.is_left_over());
    if scenario.at_end == AtEnd::Finish && !plan.target.is_empty() {
        let served = |d: &usize| scenario.group.iter().any(|group| serves(planner.policy, group, &scenario.demand[*d]));
        asked.extend((0..scenario.demand.len()).filter(served).map(|d| Goal::left_over(Some(d), LEFT_OVER_MAX)));
    }
    let first = planner.replications.max(2);
    let judged = f64::from(nth) * (f64::from(nth) + 1.0);
    let (mut run, mut from, mut until, mut k) = (Run::new(&setup, &asked), 0, first, 1.0);
    loop {
        let error = (1.0 - plan.confidence) / (k * (k + 1.0)) / judged;
        run.play(&setup, &asked, planner.crew, planner.seed, from..until);
        let seen = Seen::new(&asked, &levers, &run);
        let mut counted = asked.iter().zip(&seen.sums).filter(|(goal, sums)| goal.counts(sums));
        let holds = counted.clone().all(|(goal, sums)| goal.at_least(sums, error) >= 0.0);
        let missed = counted.any(|(goal, sums)| goal.surplus(sums) + 2.0 * goal.error(sums).unwrap_or(0.0) < 0.0);
        if holds || missed || 2 * until > times * first || planner.crew.stopped() {
            let targets = held(scenario, plan, &asked, &seen, error);
            let lost = lost(&asked, &seen, &levers, error);
            let occupancy = options.max_occupancy.map(|cap| Occupancy::new(cap, scenario, &asked, &seen, error));
            let left = asked.iter().zip(&seen.sums).filter(|(goal, _)| goal.is_left_over());
            let checks = Checks { occupancy, unanswered: left.fold(0.0, |all, (_, sums)| all + sums.x as f64 / sums.n as f64) };
            return Ok(Looked { setup, part: run.part, goals: asked, seen, error, targets, checks, holds, lost });
        }
        (from, until, k) = (until, 2 * until, k + 1.0);
    }
}

/// Where the targets that do not hold lose their contacts.
fn lost(goals: &[Goal], seen: &Seen, levers: &Levers, error: f64) -> Vec<f64> {
    let mut lost = vec![0.0; levers.intervals];
    for ((goal, sums), places) in goals.iter().zip(&seen.sums).zip(&seen.places) {
        let spare = goal.at_least(sums, error);
        if !goal.counts(sums) || spare >= 0.0 {
            continue;
        }
        let of_day = goal.day.as_ref().map_or(0..places.len(), |day| levers.place(day.start)..levers.place(day.end - 1) + 1);
        let worst = of_day.min_by(|a, b| places[*a].total_cmp(&places[*b]));
        match (goal.interval, worst) {
            (Some(interval), _) => lost[levers.place(interval)] += goal.surplus(sums).min(-0.01),
            // All but shown: the interval with the least to spare is where it is lost.
            (None, Some(worst)) if places[worst] >= 0.0 => lost[worst] += goal.surplus(sums).min(-0.01),
            (None, _) => lost.iter_mut().zip(places).for_each(|(lost, place)| *lost += place.min(0.0)),
        }
    }
    lost
}
