//! What a campaign has learnt about its calls, and how many more it can risk: [`Estimates`].
//!
//! Each ringing call may be answered, and each busy agent may finish in time, with a probability that depends on the call's age.
//! The difference of the two sums is taken as normal. Numbers are fixed-point, so that every replica decides alike.

use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

const ONE: i64 = 1 << 16;
/// An observation loses one part in this many of its weight with each later one.
const MEMORY: u32 = 200;
/// Steps of a curve. They reach beyond four hours.
const STEPS: usize = 72;
/// The width of the first steps.
const STEP_MS: u64 = 32;
/// E[max(Z − z, 0)] of a standard normal Z, for z = 0, 0.25, … 3.5.
const NORMAL_LOSS: [i64; 15] = [26_145, 18_766, 12_963, 8_596, 5_460, 3_315, 1_921, 1_060, 556, 278, 131, 59, 25, 10, 4];

/// Running estimates of ringing and handle times.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Estimates {
    answered: Curve,
    unanswered: Curve,
    handled: Curve,
    /// The mean time until a person answers.
    answer_ms: u64,
}

/// By step, the weight of the observed durations that reached it. There are four steps to an octave.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct Curve(Vec<u32>);

/// A sum of independent events.
#[derive(Clone, Copy, Default)]
struct Sum {
    mean: i64,
    variance: i64,
}

impl Estimates {
    pub(super) fn rang(&mut self, lasted_ms: u64, by_person: bool) {
        self.answered.fade();
        self.unanswered.fade();
        if by_person {
            self.answered.add(lasted_ms);
            let count = (self.answered.beyond(0) / ONE).max(1) as u64;
            self.answer_ms = self.answer_ms.saturating_mul(count - 1).saturating_add(lasted_ms) / count;
        } else {
            self.unanswered.add(lasted_ms);
        }
    }

    pub(super) fn handled(&mut self, lasted_ms: u64) {
        self.handled.fade();
        self.handled.add(lasted_ms);
    }

    /// How many new calls, up to `most`, keep the expected share of answers without an agent within the cap.
    pub(super) fn calls_to_risk(
        &self,
        free: i64,
        ringing_ms: impl Iterator<Item = u64>,
        busy_ms: impl Iterator<Item = u64>,
        cap_ppm: u32,
        most: u32,
    ) -> u32 {
        let agents = busy_ms.map(|age_ms| self.finishes(age_ms)).fold(Sum { mean: free * ONE, variance: 0 }, Sum::plus);
        let mut answers = ringing_ms.map(|age_ms| self.answers(age_ms)).fold(Sum::default(), Sum::plus);
        let fits = |_: &u32| {
            answers = answers.plus(self.answers(0));
            shortfall(agents, answers) * 1_000_000 <= answers.mean * i64::from(cap_ppm)
        };
        (0..most).take_while(fits).count() as u32
    }

    /// The chance that a person answers a call of this age. One imagined answer makes it 1 where nothing is known.
    fn answers(&self, age_ms: u64) -> i64 {
        let answered = self.answered.beyond(age_ms) + ONE;
        answered * ONE / (answered + self.unanswered.beyond(age_ms))
    }

    /// The chance that an agent is free when a new call is answered; 0 where nothing is known.
    fn finishes(&self, age_ms: u64) -> i64 {
        let reached = self.handled.beyond(age_ms);
        (reached - self.handled.beyond(age_ms.saturating_add(self.answer_ms))).max(0) * ONE / (reached + ONE)
    }
}

impl Curve {
    fn fade(&mut self) {
        self.0.iter_mut().for_each(|weight| *weight -= weight.div_ceil(MEMORY));
    }

    fn add(&mut self, lasted_ms: u64) {
        let reached = (step_of(lasted_ms).0 + 1).min(STEPS);
        self.0.resize(self.0.len().max(reached), 0);
        self.0[..reached].iter_mut().for_each(|weight| *weight += ONE as u32);
    }

    /// The weight of the durations above this one.
    fn beyond(&self, age_ms: u64) -> i64 {
        let (step, part) = step_of(age_ms);
        let at = |step: usize| self.0.get(step).map_or(0, |weight| i64::from(*weight));
        between(at(step), at(step + 1), part)
    }
}

impl Sum {
    fn plus(self, chance: i64) -> Self {
        Self { mean: self.mean + chance, variance: self.variance + chance * (ONE - chance) / ONE }
    }
}

/// The step of a duration, and how far into it the duration lies.
fn step_of(ms: u64) -> (usize, i64) {
    let shifted = ms.min(u32::MAX.into()) + 4 * STEP_MS;
    let octave = (shifted / (4 * STEP_MS)).ilog2();
    let quarters = ((shifted * ONE as u64 / STEP_MS) >> octave) as i64 - 4 * ONE;
    (4 * octave as usize + (quarters / ONE) as usize, quarters % ONE)
}

fn between(from: i64, to: i64, part: i64) -> i64 {
    from + (to - from) * part / ONE
}

/// The expected number of answers that find no agent.
fn shortfall(agents: Sum, answers: Sum) -> i64 {
    let spare = agents.mean - answers.mean;
    let deviation = ((agents.variance + answers.variance) * ONE).max(1).isqrt();
    let quarters = 4 * spare.abs() * ONE / deviation;
    let at = |step: i64| usize::try_from(step).ok().and_then(|step| NORMAL_LOSS.get(step)).copied().unwrap_or(0);
    (-spare).max(0) + deviation * between(at(quarters / ONE), at(quarters / ONE + 1), quarters % ONE) / ONE
}
