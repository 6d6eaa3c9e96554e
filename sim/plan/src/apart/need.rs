//! The people that a target needs along a shape: fractional, and with what each replication says of it.
//!
//! A target is a surplus that must not be negative, and grows with people. Few replications find the two levels between which it
//! changes sign, all of them say where between these two; the same streams at both levels, so that the difference is that of the
//! people. How far one replication would move the result by itself is its surplus there over the slope (the delta method), which
//! is what makes intervals of sums and differences of needs possible: see the module above.

use super::ApartError;
use super::aim::Aim;
use super::shape::Shape;
use std::collections::BTreeMap;
use tidegate_sim::floor::{Replication, Setup};
use tidegate_sim::run::{Crew, RunConfig, simulate};

/// Replications, by whom, from which seed. Each second one mirrors the draws of the one before: two make one observation.
#[derive(Clone, Copy)]
pub(super) struct Play<'a> {
    pub crew: &'a dyn Crew,
    pub seed: u64,
    pub pairs: u64,
}

impl Play<'_> {
    /// Plays a setup.
    pub(super) fn rows(&self, setup: &Setup, pairs: u64) -> Result<Vec<Replication>, ApartError> {
        let config = RunConfig { seed: self.seed, replications: 2 * pairs, antithetic: true, precision: None, shard: (1, 1) };
        let part = simulate(setup, &config, self.crew);
        if part.rows().len() as u64 != config.replications || self.crew.stopped() {
            return Err(ApartError::Stopped);
        }
        Ok(part.rows().to_vec())
    }
}

/// The mean of each two.
pub(super) fn by_pair(numbers: impl Iterator<Item = f64>) -> Vec<f64> {
    let numbers: Vec<f64> = numbers.collect();
    numbers.as_chunks::<2>().0.iter().map(|pair| 0.5 * (pair[0] + pair[1])).collect()
}

/// What is searched: a shape, the scenario with a staffing, the targets.
pub(super) struct Search<'a> {
    pub shape: &'a Shape,
    pub staffed: &'a dyn Fn(u32) -> Result<Setup, ApartError>,
    pub aims: Vec<Aim>,
    /// Where to begin, and where to give up.
    pub guess: u32,
    pub most: u32,
}

impl Search<'_> {
    /// People of each group, by pair: their mean is the need, their spread its uncertainty.
    pub(super) fn need(&self, play: Play<'_>) -> Result<Vec<Vec<f64>>, ApartError> {
        // A level is a person; of many, a sixty-fourth: between two levels the surplus is nearly straight.
        let width = |level: u32| (level / 64).max(1);
        let few = play.pairs.div_ceil(8).max(2).min(play.pairs);
        let (_, near) = self.crossing(self.guess, &width, &mut |level| Ok(holds(&self.play(play, few, level)?)))?;
        let mut played: BTreeMap<u32, Vec<Vec<f64>>> = BTreeMap::new();
        let (low, high) = self.crossing(near, &width, &mut |level| {
            let now = self.play(play, play.pairs, level)?;
            let held = holds(&now);
            played.insert(level, now);
            Ok(held)
        })?;
        let (_, above) = self.shape.at(high);
        let pairs = play.pairs as usize;
        let Some(under) = played.get(&low) else {
            // Nobody at all is no floor: one person is the least, whatever is asked.
            return Ok(above.iter().map(|there| vec![*there; pairs]).collect());
        };
        let (_, below) = self.shape.at(low);
        // The target that is met last decides.
        let mut decides = (0.0, vec![0.0; pairs]);
        for (under, over) in under.iter().zip(&played[&high]) {
            let (from, to) = (sum(under), sum(over));
            let part = if from < 0.0 { -from / (to - from) } else { 0.0 };
            if part > decides.0 {
                let slope = (to - from) / pairs as f64;
                let moved = under.iter().zip(over).map(|(under, over)| -((1.0 - part) * under + part * over) / slope);
                decides = (part, moved.collect());
            }
        }
        let (part, moved) = decides;
        let people = above
            .iter()
            .zip(&below)
            .map(|(above, below)| moved.iter().map(|moved| below + (part + moved) * (above - below)).collect());
        Ok(people.collect())
    }

    /// Surpluses at a level: by target, by pair.
    fn play(&self, play: Play<'_>, pairs: u64, level: u32) -> Result<Vec<Vec<f64>>, ApartError> {
        let rows = play.rows(&(self.staffed)(level)?, pairs)?;
        Ok(self.aims.iter().map(|aim| by_pair(rows.iter().map(|row| aim.surplus(row)))).collect())
    }

    /// Two levels, `width` apart or less, of which the lower fails and the upper holds: doubling steps from a guess, then
    /// halving.
    fn crossing(
        &self,
        guess: u32,
        width: &dyn Fn(u32) -> u32,
        holds: &mut dyn FnMut(u32) -> Result<bool, ApartError>,
    ) -> Result<(u32, u32), ApartError> {
        let guess = guess.clamp(1, self.most);
        let mut step = width(guess);
        let (mut low, mut high);
        if holds(guess)? {
            high = guess;
            loop {
                low = high.saturating_sub(step);
                if low == 0 || !holds(low)? {
                    break;
                }
                high = low;
                step *= 2;
            }
        } else {
            low = guess;
            loop {
                if low >= self.most {
                    return Err(ApartError::Unreachable { agents: self.most });
                }
                high = low.saturating_add(step).min(self.most);
                if holds(high)? {
                    break;
                }
                low = high;
                step *= 2;
            }
        }
        while high - low > width(high) {
            let middle = low + (high - low) / 2;
            if holds(middle)? { high = middle } else { low = middle }
        }
        Ok((low, high))
    }
}

fn sum(numbers: &[f64]) -> f64 {
    numbers.iter().sum()
}

fn holds(played: &[Vec<f64>]) -> bool {
    played.iter().all(|surplus| sum(surplus) >= 0.0)
}
