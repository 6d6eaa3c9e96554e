//! Tuning: the numbers of a policy, searched so that the floor does better by goals with weights.
//!
//! [`tune`] goes in three steps, each with customers that the one before has not seen: a pattern search over the [`Knob`]s
//! and preferences, under common random numbers and also from the fluid model's prices; the best of the simple policies ([`simple`]: first come first served, and strict orders of the
//! queues); and the finalists against that one and the given one, selected by Kim and Nelson's procedure. A search finds what
//! was lucky with its customers; only the last step says what a policy is worth. [`rewrite`] puts the outcome into the given
//! file, whose names and comments stay, for the live router to load.
//!
//! What is tuned is what a policy file says. An agent's cost stands in the roster and stays as it is. Nothing here knows files.

mod fluid;
mod knobs;
mod levers;
mod search;
mod text;

pub use fluid::FluidBound;
pub use knobs::{Knob, knobs, simple};
pub(crate) use text::span;
pub use text::{Change, RewriteError, changes, rewrite};

use crate::compare::{CompareError, Comparison, Contender, Question, compare};
use crate::merit::Objective;
use search::{Played, search};
use thiserror::Error;
use tidegate_core::policy::WholePolicy;
use tidegate_sim::floor::{Setup, SetupError};
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::Scenario;

/// How a policy is tuned.
#[derive(Clone, Debug, PartialEq)]
pub struct Tuning {
    /// What is wanted.
    pub by: Objective,
    /// The seed: the search uses it, the finals use those that follow.
    pub seed: u64,
    /// Replications of each policy that the search looks at.
    pub replications: u64,
    /// Policies that it looks at, at most.
    pub looks: usize,
    /// Replications of each finalist.
    pub final_replications: u64,
    /// Replications of one finalist after which the selection ends undecided.
    pub most: u64,
}

/// Why nothing was tuned.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum TuneError {
    /// The policy leaves nothing to turn.
    #[error("nothing to tune: the policy has one queue, one class and one step, and all agents are alike")]
    NoKnobs,
    /// The scenario cannot run under it.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// The finals.
    #[error(transparent)]
    Compare(#[from] CompareError),
}

/// The result of [`tune`].
#[derive(Clone, Debug)]
pub struct Tuned {
    /// The policy that won; the given one where nothing significantly better was found.
    pub policy: WholePolicy,
    /// How many policies the search evaluated.
    pub looks: usize,
    /// The simple policies, compared with each other.
    pub simple: Comparison,
    /// The best of them, the given one and the tuned one, compared on traffic that the search has not seen.
    pub finals: Comparison,
    /// What no routing can beat; none if the scenario has no contacts for people.
    pub bound: Option<FluidBound>,
}

/// What the given policy is called in the finals.
pub const AS_GIVEN: &str = "as given";
/// What the best that the search found is called.
pub const TUNED: &str = "tuned";

/// Tunes `policy` for the scenario.
///
/// # Errors
/// [`TuneError`].
pub fn tune(scenario: &Scenario, policy: &WholePolicy, tuning: &Tuning, crew: &dyn Crew) -> Result<Tuned, TuneError> {
    let knobs = levers::levers(policy, scenario);
    if knobs.is_empty() {
        return Err(TuneError::NoKnobs);
    }
    let contender = |name: &str, policy: &WholePolicy| {
        let setup = Setup::with_policy(scenario.clone(), "the scenario", "", policy.clone())?;
        let config_sha256 = String::new();
        Ok::<Contender, SetupError>(Contender { name: name.to_owned(), setup, config_sha256 })
    };
    let question = |seed: u64| Question {
        by: tuning.by.clone(),
        seed,
        replications: tuning.final_replications,
        most: tuning.most,
        indifference: None,
    };
    let plain = knobs::simple(policy);
    let contenders: Vec<Contender> = plain.iter().map(|(name, policy)| contender(name, policy)).collect::<Result<_, _>>()?;
    let simple = compare(&contenders, &question(tuning.seed.wrapping_add(1)), crew)?;
    let best = simple.selection.as_ref().and_then(|selection| selection.places.first()).ok_or(CompareError::Stopped)?;
    let best = plain.iter().find(|(name, _)| *name == best.name).map_or(&plain[0], |best| best);

    let mut played = Played::new(scenario, tuning, crew);
    let fluid = fluid::Fluid::of(&contender(AS_GIVEN, policy)?.setup, tuning, crew);
    let bound = fluid.as_ref().and_then(fluid::Fluid::bound);
    // From each, the best first, because a search that only goes uphill ends on the nearest hill.
    let mut starts = vec![best.1.clone(), policy.clone()];
    starts.extend(fluid.iter().flat_map(|fluid| [policy, &plain[0].1].map(|from| fluid.starts(from, scenario, &knobs))).flatten());
    let mut starts: Vec<_> = starts.into_iter().filter_map(|start| Some((played.score(&start)?, start))).collect();
    starts.sort_by(|a, b| b.0.total_cmp(&a.0));
    let tuned = starts
        .iter()
        .filter_map(|(_, from)| search(from, &knobs, &mut played))
        .max_by(|a, b| a.1.total_cmp(&b.1))
        .ok_or(CompareError::Stopped)?
        .0;

    let mut finalists = vec![best.clone()];
    for (name, policy) in [(AS_GIVEN, policy), (TUNED, &tuned)] {
        if !finalists.iter().any(|(_, known)| known == policy) {
            finalists.push((name.to_owned(), policy.clone()));
        }
    }
    if finalists.len() == 1 {
        // The search came back to where it began: the simple policy is the given one and the best.
        return Ok(Tuned { policy: policy.clone(), looks: played.looks(), finals: simple.clone(), simple, bound });
    }
    let contenders: Vec<Contender> = finalists.iter().map(|(name, policy)| contender(name, policy)).collect::<Result<_, _>>()?;
    let finals = compare(&contenders, &question(tuning.seed.wrapping_add(2)), crew)?;
    let selection = finals.selection.as_ref().ok_or(CompareError::Stopped)?;
    // What is not surely better, or by no more than does not matter, is no reason to change a running policy.
    let named = |name: &str| finalists.iter().find(|(known, _)| known == name).map(|(_, policy)| policy);
    let best = &selection.places[0];
    let given = selection.places.iter().find(|place| named(&place.name) == Some(policy));
    let stays = given.is_some_and(|given| given.left || libm::fabs(given.figure - best.figure) < selection.indifference);
    let winner = named(&best.name).filter(|_| !stays).unwrap_or(policy).clone();
    Ok(Tuned { policy: winner, looks: played.looks(), simple, finals, bound })
}
