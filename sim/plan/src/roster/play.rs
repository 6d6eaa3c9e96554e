//! A roster played by the floor: figures with intervals, and each target with the confidence that the plan asks for.
//!
//! Replications are added until it is decided whether the targets hold. Each look at them may err, the k-th with α / (k (k + 1)), which sums to
//! α: the stated confidence is that of the answer. All replications are of one seed and numbered from 0, so `simulate` plays them again on
//! the scenario that [`Roster::on`] makes.

use super::Roster;
use crate::goal::{Goal, Seen, goals};
use crate::levers::Levers;
use crate::planned::{Held, held};
use crate::shifts::ShiftsError;
use serde::Serialize;
use thiserror::Error;
use tidegate_model::policy::Policy;
use tidegate_sim::floor::{Setup, SetupError};
use tidegate_sim::run::{Crew, Outcome, Part, Report, RunConfig};
use tidegate_sim::scenario::Scenario;

/// Who plays, and how much.
#[derive(Clone, Copy)]
pub struct Stage<'a> {
    /// The scenario, with its `[plan]`.
    pub scenario: &'a Scenario,
    /// Its policy.
    pub policy: &'a Policy,
    /// Whoever plays.
    pub crew: &'a dyn Crew,
    /// The seed.
    pub seed: u64,
    /// Replications of the first look; up to sixteen times as many where that does not decide.
    pub replications: u64,
}

/// What the floor made of a roster.
#[derive(Clone, Debug, Serialize)]
pub struct Scored {
    /// Every target, interval by interval where it is asked for so.
    pub targets: Vec<Held>,
    /// Whether all of them hold with the plan's confidence; true where nothing is asked for.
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

/// Replications of the last look, as a multiple of the first.
pub(super) const LOOKS_TIMES: u64 = 16;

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

/// Plays a roster.
///
/// # Errors
/// [`RosterError`].
pub fn score(stage: &Stage<'_>, roster: &Roster) -> Result<Scored, RosterError> {
    Ok(look(stage, roster, LOOKS_TIMES, 1)?.scored(stage))
}

/// A roster as it was seen.
pub(super) struct Looked {
    setup: Setup,
    part: Part,
    targets: Vec<Held>,
    pub holds: bool,
    /// Surplus of contacts by interval of the plan, summed over the targets that do not hold: negative where it is lost.
    pub lost: Vec<f64>,
}

impl Looked {
    /// Contacts missing over all intervals.
    pub fn missing(&self) -> f64 {
        self.lost.iter().map(|lost| (-lost).max(0.0)).sum()
    }

    pub fn scored(self, stage: &Stage<'_>) -> Scored {
        let outcome = Outcome::new(&self.setup, String::new(), stage.seed, false, self.part);
        let replications = outcome.replications.len() as u64;
        let Outcome { report, seed, digest, .. } = outcome;
        Scored { targets: self.targets, holds: self.holds, report, seed, replications, digest }
    }
}

/// Plays up to `times` as many replications as the first look has. The n-th roster that is judged for one answer may err with α / (n (n + 1)).
pub(super) fn look(stage: &Stage<'_>, roster: &Roster, times: u64, nth: u32) -> Result<Looked, RosterError> {
    let scenario = stage.scenario;
    let plan = scenario.plan.as_ref().ok_or(RosterError::NoPlan)?;
    let setup = Setup::with_policy(roster.on(scenario), "", "", stage.policy.clone()).map_err(RosterError::Setup)?.by_demand();
    let levers = Levers::new(scenario, plan);
    let intervals = scenario.length.whole_ms().div_ceil(scenario.grid.whole_ms()) as usize;
    let asked: Vec<Goal> = goals(scenario, &plan.target, intervals).into_iter().filter(|goal| goal.target.is_some()).collect();
    let config = RunConfig { seed: stage.seed, replications: 0, antithetic: false, precision: None, shard: (1, 1) };
    let first = stage.replications.max(2);
    let judged = f64::from(nth) * (f64::from(nth) + 1.0);
    let (mut part, mut from, mut until, mut k) = (Part::new(&setup), 0, first, 1.0);
    loop {
        let error = (1.0 - plan.confidence) / (k * (k + 1.0)) / judged;
        let numbers: Vec<u64> = (from..until).collect();
        for more in stage.crew.play(&numbers, &|| Part::new(&setup), &|part, number| part.play(&setup, &config, number)) {
            part.merge(more);
        }
        let seen = Seen::new(&asked, &levers, &part);
        let mut counted = asked.iter().zip(&seen.sums).filter(|(goal, sums)| goal.counts(sums));
        let holds = counted.clone().all(|(goal, sums)| goal.at_least(sums, error) >= 0.0);
        let missed = counted.any(|(goal, sums)| goal.surplus(sums) + 2.0 * goal.error(sums).unwrap_or(0.0) < 0.0);
        if holds || missed || 2 * until > times * first || stage.crew.stopped() {
            let targets = held(scenario, plan, &asked, &seen, error);
            let lost = lost(&asked, &seen, &levers, error);
            return Ok(Looked { setup, part, targets, holds, lost });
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
        let worst = (0..places.len()).min_by(|a, b| places[*a].total_cmp(&places[*b]));
        match (goal.interval, worst) {
            (Some(interval), _) => lost[levers.place(interval)] += goal.surplus(sums).min(-0.01),
            // All but shown: the interval with the least to spare is where it is lost.
            (None, Some(worst)) if places[worst] >= 0.0 => lost[worst] += goal.surplus(sums).min(-0.01),
            (None, _) => lost.iter_mut().zip(places).for_each(|(lost, place)| *lost += place.min(0.0)),
        }
    }
    lost
}
