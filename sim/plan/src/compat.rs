//! The released functions that take a [`Scenario`] and a [`Policy`], as conversions to [`Planner`] and the other whole types.
//!
//! Those structs have no place for a policy's options and peak plans, or for a scenario's peak periods. So these functions use the
//! default options and no peak plans.

use crate::compare::Comparison;
use crate::day::{Day, DayError};
use crate::exchange::{Need, NeedError};
use crate::roster::{Checks, Repaired, Roster, RosterError, Scored, repair_with};
use crate::shifts::{Cover, ShiftsError, cover_with};
use crate::solve::{Options, Solution, SolveError};
use crate::tune::{Knob, RewriteError, TuneError, Tuning, WholeTuned, rewrite_whole, tune_whole};
use crate::{Effort, PlanError, Planned, Planner, Staffing, Stage};
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::Policy;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::{Scenario, Span};
use tidegate_sim::twin::Recorded;

/// What is asked of the planner. The scenario has a `[plan]` and was checked against its policy.
pub struct Question<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// Its policy.
    pub policy: &'a Policy,
    /// Whoever plays.
    pub crew: &'a dyn Crew,
    /// The seed.
    pub seed: u64,
    /// How much is played.
    pub effort: Effort,
    /// Told what is being done, and how many replications are left at most.
    pub watch: &'a dyn Fn(Stage, u64),
}

/// Who plays, and how much.
#[derive(Clone, Copy)]
pub struct RosterStage<'a> {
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

/// What came of it.
#[derive(Clone, Debug)]
pub struct Tuned {
    /// The policy that won; the given one where nothing surely better was found.
    pub policy: Policy,
    /// Policies that the search looked at.
    pub looks: usize,
    /// The simple ones among each other.
    pub simple: Comparison,
    /// The best of them, the given one and the tuned ones, with customers that nobody had seen.
    pub finals: Comparison,
}

impl Question<'_> {
    fn ask<T>(&self, ask: impl FnOnce(Planner<'_>) -> T) -> T {
        let (scenario, policy) = (self.scenario.clone().into(), self.policy.clone().into());
        ask(Planner::new(&scenario, &policy, self.crew).with_seed(self.seed).with_effort(self.effort).with_progress(self.watch))
    }
}

impl RosterStage<'_> {
    fn ask<T>(&self, ask: impl FnOnce(Planner<'_>) -> T) -> T {
        let (scenario, policy) = (self.scenario.clone().into(), self.policy.clone().into());
        ask(Planner { seed: self.seed, replications: self.replications, ..Planner::new(&scenario, &policy, self.crew) })
    }
}

/// As [`Planner::plan`].
///
/// # Errors
/// [`PlanError`]; a target that no number of agents reaches is answered with the best that is reached.
pub fn plan(question: &Question<'_>) -> Result<Planned, PlanError> {
    question.ask(|planner| planner.plan())
}

/// As [`Planner::solve`].
///
/// # Errors
/// [`SolveError`]. Shifts that miss the targets are a solution that does not hold, with the cause of each gap.
pub fn solve(question: &Question<'_>, options: &Options) -> Result<Solution, SolveError> {
    question.ask(|planner| planner.solve(options))
}

/// Plays a roster.
///
/// # Errors
/// [`RosterError`].
pub fn score(stage: &RosterStage<'_>, roster: &Roster) -> Result<Scored, RosterError> {
    Ok(score_with(stage, roster, &Options::default())?.0)
}

/// As [`Planner::score`].
///
/// # Errors
/// [`RosterError`].
pub fn score_with(stage: &RosterStage<'_>, roster: &Roster, options: &Options) -> Result<(Scored, Checks), RosterError> {
    stage.ask(|planner| planner.score(roster, options))
}

/// Covers a requirement with shifts, plays them, and raises what is missed until the targets hold or rounds are used up.
///
/// # Errors
/// [`RosterError`].
pub fn repair(stage: &RosterStage<'_>, need: &Staffing<f64>) -> Result<Repaired, RosterError> {
    Ok(stage.ask(|planner| repair_with(&planner, need, &Options::default()))?.0)
}

/// As [`Planner::need`].
///
/// # Errors
/// [`NeedError`].
pub fn need(stage: &RosterStage<'_>, staff: &Staffing<u32>) -> Result<Need, NeedError> {
    stage.ask(|planner| planner.need(staff))
}

/// The cheapest cover of a requirement: agents needed at work, by group and interval.
///
/// # Errors
/// [`ShiftsError`]; a requirement that cannot be covered is answered with gaps.
pub fn cover(scenario: &Scenario, policy: &Policy, need: &Staffing<f64>) -> Result<Cover, ShiftsError> {
    Ok(cover_with(scenario, &policy.clone().into(), need, need, &Options::default())?.0)
}

/// As [`tune_whole`].
///
/// # Errors
/// [`TuneError`].
pub fn tune(scenario: &Scenario, policy: &Policy, tuning: &Tuning, crew: &dyn Crew) -> Result<Tuned, TuneError> {
    let WholeTuned { policy, looks, simple, finals, .. } =
        tune_whole(&scenario.clone().into(), &policy.clone().into(), tuning, crew)?;
    Ok(Tuned { policy: policy.to_released(), looks, simple, finals })
}

/// The knobs of a policy that can matter in a scenario.
pub fn knobs(policy: &Policy, scenario: &Scenario) -> Vec<Knob> {
    crate::tune::knobs::knobs(&policy.clone().into(), scenario)
}

/// The simple policies, each with its name: first come first served with each way to choose an agent, and strict orders of the queues.
pub fn simple(policy: &Policy) -> Vec<(String, Policy)> {
    crate::tune::knobs::simple(&policy.clone().into()).into_iter().map(|(name, policy)| (name, policy.to_released())).collect()
}

/// As [`rewrite_whole`]. The text keeps its options and peak plans.
///
/// # Errors
/// [`RewriteError`].
pub fn rewrite(file: &str, text: &str, to: &Policy, comment: &[String]) -> Result<String, RewriteError> {
    let (given, mut tuned) = (WholePolicy::parse(file, text)?, WholePolicy::from(to.clone()));
    tuned.set_options(given.options());
    tuned.set_peak_plans(given.peak_plans().to_vec());
    rewrite_whole(file, text, &tuned, comment)
}

impl Day {
    /// A tenant's record, with the acceptable wait that service levels are to have. O(n log n).
    ///
    /// # Errors
    /// [`DayError`].
    pub fn new(recorded: Recorded, within: Span) -> Result<Self, DayError> {
        Self::from_whole(recorded.into(), within)
    }

    /// The policy by which the record came about.
    pub fn policy(&self) -> &Policy {
        self.released_policy.get_or_init(|| self.whole_policy().to_released())
    }

    /// The day as a scenario for this policy; `policy_text` is named by whoever has one. A policy that lacks a queue or class
    /// of the record is refused when the scenario is set up.
    pub fn scenario(&self, policy: &Policy) -> Scenario {
        self.whole_scenario(&policy.clone().into()).to_released()
    }
}
