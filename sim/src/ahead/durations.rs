//! Handle times and patience, each with its uncertainty.
//!
//! They are Nelson-Aalen curves, because most waits are censored by an answer and the longest contacts are still open. Earlier days
//! give a curve its shape, and today a factor on its hazard.

use super::stored::DAY_MS;
use super::{HANDLED_MIN, History, Spell};
use crate::forecast::intraday::SURPRISE;
use crate::kernel::sample::{Distribution, Uniform, standard_exponential};
use crate::scenario::{SPAN_MAX_S, Span, Spread};
use std::collections::BTreeMap;

/// The latest events of a stored curve, which its tail continues.
const TAIL_EVENTS: f64 = 16.0;
/// A hazard is never known better than to 2 %: it drifts within the hour.
const FACTOR_VARIANCE_MIN: f64 = 0.02 * 0.02;

/// A gamma variate of scale 1.
pub(super) fn gamma(shape: f64, stream: &mut impl Uniform) -> f64 {
    Distribution::gamma(shape, 1.0).map_or(shape, |gamma| gamma.sample(stream))
}

pub(super) fn completed(spells: &[Spell]) -> usize {
    spells.iter().filter(|spell| spell.is_complete).count()
}

/// The estimated distribution of a duration.
#[derive(Clone)]
pub(super) struct Curve {
    steps: Vec<Step>,
    /// Past the last step the hazard is constant: so many events in so much time at risk.
    tail: (f64, f64),
    /// Mean and variance of today's factor on the hazard of earlier days.
    factor: Option<(f64, f64)>,
}

/// Neighbouring events, merged.
#[derive(Clone, Copy, Default)]
struct Step {
    at_ms: f64,
    hazard: f64,
    events: f64,
}

impl Curve {
    /// The curve of earlier days, moved towards today's spells as far as days differ. Recent ones that contradict it replace it.
    pub(super) fn learn(stored: &[Spell], recent: &History, prior_mean_ms: Option<f64>) -> Self {
        let own = (&recent.spells[..], recent.observed_ms);
        if completed(stored) < HANDLED_MIN {
            return Self::fit([(stored, u64::MAX), own], prior_mean_ms);
        }
        let mut curve = Self::fit([(stored, u64::MAX)], None);
        curve.continue_tail(stored);
        let usual = curve.survival(1.0, curve.tail.1 / curve.tail.0, |step| step.hazard);
        let at_risk = |spell: &Spell, observed_ms| usual.hazard(spell.lasted_ms) - usual.hazard(entry_ms(spell, observed_ms));
        let mut days: BTreeMap<u64, (f64, f64)> = BTreeMap::new();
        for spell in stored {
            let day = days.entry((spell.began_ago_ms + DAY_MS / 2) / DAY_MS).or_default();
            *day = (day.0 + f64::from(u8::from(spell.is_complete)), day.1 + at_risk(spell, u64::MAX));
        }
        // Merged steps make the hazard a little off, for the recent spells as for the stored ones.
        let scale = completed(stored) as f64 / days.values().map(|day| day.1).sum::<f64>().max(1.0);
        let mut earlier_today = days.get(&0).map_or((0.0, 0.0), |(events, hazard)| (*events, hazard * scale));
        let days = || days.values().map(|(events, hazard)| (*events, hazard * scale));
        let excess: f64 = days().map(|(events, expected)| (events - expected) * (events - expected) - expected).sum();
        let mut variance =
            (excess / days().map(|(_, expected)| expected * expected).sum::<f64>().max(1.0)).clamp(4.0 * FACTOR_VARIANCE_MIN, 1.0);
        let (events, expected) =
            (completed(&recent.spells), scale * recent.spells.iter().map(|spell| at_risk(spell, recent.observed_ms)).sum::<f64>());
        if (events as f64 - expected).abs() > SURPRISE * (expected + variance * expected * expected).sqrt() + 2.0 {
            if events >= HANDLED_MIN {
                return Self::fit([own], prior_mean_ms);
            }
            (variance, earlier_today) = (1.0, (0.0, 0.0));
        }
        let (shape, rate) = (1.0 / variance + earlier_today.0 + events as f64, 1.0 / variance + earlier_today.1 + expected);
        Self { factor: Some((shape / rate, (1.0 / shape).max(FACTOR_VARIANCE_MIN))), ..curve }
    }

    /// With many events, the hazard of the longest spells says more about still longer ones than the overall mean does.
    fn continue_tail(&mut self, spells: &[Spell]) {
        let mut ends: Vec<u64> = spells.iter().filter(|spell| spell.is_complete).map(|spell| spell.lasted_ms).collect();
        let before = ends.len() - 1 - TAIL_EVENTS as usize;
        let from_ms = *ends.select_nth_unstable(before).1;
        let beyond_ms: u64 = spells.iter().map(|spell| spell.lasted_ms.saturating_sub(from_ms)).sum();
        // A timer ends many spells at the same age, which leaves no time beyond it.
        self.tail = (TAIL_EVENTS, beyond_ms.max(from_ms).max(1) as f64);
    }

    /// Of lists of spells, each with the time for which it is complete.
    pub(super) fn fit<'h>(histories: impl IntoIterator<Item = (&'h [Spell], u64)>, prior_mean_ms: Option<f64>) -> Self {
        let (mut entries, mut exits) = (Vec::new(), Vec::new());
        for (spells, observed_ms) in histories {
            for spell in spells {
                entries.push(entry_ms(spell, observed_ms));
                exits.push((spell.lasted_ms, !spell.is_complete));
            }
        }
        entries.sort_unstable();
        exits.sort_unstable();
        let events = exits.iter().filter(|(_, is_censored)| !is_censored).count();
        let (mut steps, mut step, mut seen, mut last_ms) = (Vec::new(), Step::default(), 0, 0);
        for (gone, (at_ms, _)) in exits.iter().enumerate().filter(|(_, (_, is_censored))| !is_censored) {
            let at_risk = entries.partition_point(|entry| entry <= at_ms) - gone;
            step =
                Step { at_ms: step.at_ms + *at_ms as f64, hazard: step.hazard + 1.0 / at_risk as f64, events: step.events + 1.0 };
            (seen, last_ms) = (seen + 1, *at_ms);
            if step.hazard >= 1.0 / 32.0 || step.events >= events as f64 / 32.0 || seen == events {
                steps.push(Step { at_ms: step.at_ms / step.events, ..std::mem::take(&mut step) });
            }
        }
        let at_risk_after = |from_ms: u64| {
            let exits: u64 = exits.iter().map(|(at_ms, _)| at_ms.saturating_sub(from_ms)).sum();
            (exits - entries.iter().map(|at_ms| at_ms.saturating_sub(from_ms)).sum::<u64>()) as f64
        };
        // The tail starts from the overall mean, worth a few events, and learns from those who outlasted the last event.
        let counted = (events + usize::from(prior_mean_ms.is_some())).max(1) as f64;
        let (weight, beyond) = (counted.min(8.0), at_risk_after(last_ms));
        let mean_ms = (at_risk_after(0) - beyond + prior_mean_ms.unwrap_or(0.0)) / counted;
        Self { steps, tail: (weight, (weight * mean_ms + beyond).max(1.0)), factor: None }
    }

    /// A curve that the observations allow: each step's hazard varies as a sum of so many exponentials does.
    pub(super) fn draw(&self, stream: &mut impl Uniform) -> Survival {
        let factor = self.factor.map_or(1.0, |(mean, variance)| mean * variance * gamma(1.0 / variance, stream));
        let rest_ms = self.tail.1 / gamma(self.tail.0, stream);
        self.survival(factor, rest_ms, |step| step.hazard * gamma(step.events, stream) / step.events)
    }

    fn survival(&self, factor: f64, rest_ms: f64, mut hazard: impl FnMut(&Step) -> f64) -> Survival {
        let mut sum = 0.0;
        let steps = self.steps.iter().map(|step| {
            sum += factor * hazard(step);
            (step.at_ms, sum)
        });
        Survival { steps: std::iter::once((0.0, 0.0)).chain(steps).collect(), rest_ms: rest_ms / factor }
    }

    pub(super) fn mean_ms(&self) -> f64 {
        let factor = self.factor.map_or(1.0, |(mean, _)| mean);
        let Survival { steps, rest_ms } = self.survival(factor, self.tail.1 / self.tail.0, |step| step.hazard);
        let within: f64 = steps.windows(2).map(|pair| (pair[1].0 - pair[0].0) * libm::exp(-pair[0].1)).sum();
        within + steps.last().map_or(1.0, |(_, hazard)| libm::exp(-hazard)) * rest_ms
    }
}

/// A spell that began before its history is at risk only from the age that it had then.
fn entry_ms(spell: &Spell, observed_ms: u64) -> u64 {
    spell.began_ago_ms.saturating_sub(observed_ms).min(spell.lasted_ms)
}

/// One survival curve.
pub(super) struct Survival {
    /// Time and cumulative hazard, from (0, 0).
    steps: Vec<(f64, f64)>,
    /// Mean remaining time past the last step.
    rest_ms: f64,
}

impl Survival {
    /// The cumulative hazard up to an age. Steps at exactly that age count half.
    fn hazard(&self, age_ms: u64) -> f64 {
        let (age_ms, last_ms) = (age_ms as f64, self.steps[self.steps.len() - 1].0);
        let passed =
            [self.steps.partition_point(|(at_ms, _)| *at_ms < age_ms), self.steps.partition_point(|(at_ms, _)| *at_ms <= age_ms)];
        let [before, after] = passed.map(|steps| self.steps[steps.max(1) - 1].1);
        before.midpoint(after) + (age_ms - last_ms).max(0.0) / self.rest_ms
    }

    /// The whole duration of one that has lasted `age_ms`.
    pub(super) fn beyond(&self, age_ms: f64, u: f64) -> f64 {
        let reached = self.steps[self.steps.partition_point(|(at_ms, _)| *at_ms <= age_ms) - 1].1;
        let ends = reached + standard_exponential(u);
        let (last_ms, last) = self.steps[self.steps.len() - 1];
        match self.steps.get(self.steps.partition_point(|(_, hazard)| *hazard <= ends)) {
            Some((at_ms, _)) => *at_ms,
            None => last_ms.max(age_ms) + (ends - last) * self.rest_ms,
        }
    }

    pub(super) fn spread(&self) -> Spread {
        let (at, survival) = self.steps.iter().map(|(at_ms, hazard)| (span(*at_ms), libm::exp(-hazard))).unzip();
        Spread::Table { at, survival, rest: Some(span(self.rest_ms)) }
    }
}

pub(super) fn span(ms: f64) -> Span {
    Span::from_seconds((ms / 1_000.0).min(SPAN_MAX_S)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::Mrg32k3a;

    #[test]
    fn open_and_older_spells_do_not_bias_a_mean() {
        // Durations of 100 s on average, watched for only 150 s: the finished ones that began in that time average under 50 s.
        let mut stream = Mrg32k3a::from_seed(5);
        let spells = (0..2_000_000_u64).step_by(20).filter_map(|began_ago_ms| {
            let lasts = (50_000.0 * gamma(2.0, &mut stream)) as u64;
            let spell = Spell { began_ago_ms, lasted_ms: lasts.min(began_ago_ms), is_complete: lasts <= began_ago_ms };
            (began_ago_ms <= lasts + 150_000).then_some(spell)
        });
        let mean_ms = Curve::fit([(&spells.collect::<Vec<_>>()[..], 150_000)], None).mean_ms();
        assert!((mean_ms - 100_000.0).abs() < 3_000.0, "{mean_ms}");
    }
}
