//! A pattern search over the rungs of the knobs, under common random numbers.
//!
//! One knob after the other goes up and down by a stride of rungs; what is better is kept; when a round over all of them finds
//! nothing, the stride is halved, and at one rung it ends. Every policy meets the same customers, so that differences are seen
//! with few replications, and no policy is played twice. What it finds was lucky with those customers: it is judged by others
//! afterwards.
//!
//! Source: R. Hooke, T. A. Jeeves, Journal of the ACM 8 (1961) 212-229.

use super::Tuning;
use super::levers::Lever;
use crate::compare::play;
use crate::merit::Prices;
use std::collections::BTreeMap;
use tidegate_core::policy::WholePolicy;
use tidegate_sim::floor::Setup;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::Scenario;

/// Rungs of the first stride.
const STRIDE: usize = 4;

/// What has been played, by policy.
pub(super) struct Played<'a> {
    scenario: &'a Scenario,
    tuning: &'a Tuning,
    crew: &'a dyn Crew,
    scores: BTreeMap<Vec<u8>, Option<f64>>,
}

impl<'a> Played<'a> {
    pub(super) fn new(scenario: &'a Scenario, tuning: &'a Tuning, crew: &'a dyn Crew) -> Self {
        Self { scenario, tuning, crew, scores: BTreeMap::new() }
    }

    pub(super) fn looks(&self) -> usize {
        self.scores.len()
    }

    /// The policy's score; `None` for one that no router would load, and past the last look.
    pub(super) fn score(&mut self, policy: &WholePolicy) -> Option<f64> {
        let key = policy.encode(policy.required_version());
        if let Some(known) = self.scores.get(&key) {
            return *known;
        }
        if self.scores.len() >= self.tuning.looks || self.crew.stopped() || policy.check().is_err() {
            return None;
        }
        let score = self.play(policy);
        self.scores.insert(key, score);
        score
    }

    fn play(&self, policy: &WholePolicy) -> Option<f64> {
        let setup = Setup::with_policy(self.scenario.clone(), "the scenario", "", policy.clone()).ok()?;
        let numbers: Vec<u64> = (0..self.tuning.replications).collect();
        let part = play(&setup, self.tuning.seed, &numbers, self.crew);
        Some(self.tuning.by.judge(part.rows(), &Prices::of(self.scenario))?.estimate)
    }
}

/// The best policy that is found uphill of `from`, with its score.
pub(super) fn search(from: &WholePolicy, knobs: &[Lever], played: &mut Played<'_>) -> Option<(WholePolicy, f64)> {
    let mut best = (from.clone(), played.score(from)?);
    let mut stride = STRIDE;
    while stride > 0 {
        let before = best.1;
        for knob in knobs {
            let ladder = knob.ladder(&best.0);
            let here = ladder.binary_search(&knob.value(&best.0)).unwrap_or(0);
            let rungs = [here.checked_add(stride).filter(|up| *up < ladder.len()), here.checked_sub(stride)];
            for rung in rungs.into_iter().flatten() {
                let policy = knob.set(&best.0, ladder[rung]);
                if let Some(score) = played.score(&policy)
                    && score > best.1
                {
                    best = (policy, score);
                }
            }
        }
        if best.1 <= before {
            stride /= 2;
        }
    }
    Some(best)
}
