//! Arrival rates, handle times and patience from a short history, each with its uncertainty.
//!
//! A [`Model`] holds the estimates, and [`Model::draw`] gives one set of values that the history allows. Durations are Nelson-Aalen
//! curves, because most waits are censored by an answer and the longest contacts are still open.

use super::{
    ForecastError, HANDLED_MIN, HORIZON_MS, History, KINDS_MAX, Kind, OBSERVED_MS_MIN, QueueState, Snapshot, Traffic, at_most,
    unknown_queue,
};
use crate::kernel::sample::{Distribution, Uniform, standard_exponential};
use crate::kernel::{Mrg32k3a, Purpose, Streams};
use crate::scenario::{SPAN_MAX_S, Span, Spread};
use std::collections::BTreeMap;
use tidegate_model::ClassName;

/// A queue with fewer finished contacts takes the handle times of all queues together.
const OWN_HANDLED_MIN: usize = 10;
/// Patience where nobody has waited yet. It weighs as much as one abandonment.
const PRIOR_PATIENCE_MS: f64 = 300_000.0;
/// Older open contacts count as this old.
const AGE_MS_MAX: u64 = 7 * 24 * 3_600_000;
/// Windows of an arrival rate, in minutes.
const WINDOWS: [u64; 6] = [1, 2, 4, 8, 15, 30];

/// The estimates of a tenant.
pub(super) struct Model<'s> {
    /// Those with traffic.
    pub queues: Vec<QueueModel<'s>>,
    pub demands: Vec<Demand>,
    /// The oldest first.
    pub open: Vec<Placed>,
    pub traffic: &'s Traffic,
}

pub(super) struct QueueModel<'s> {
    pub state: &'s QueueState,
    arrivals: Count,
    stated_per_ms: Option<f64>,
    pub work: Curve,
    pub is_pooled: bool,
    pub patience: Curve,
}

/// One kind of contact in one queue.
pub(super) struct Demand {
    pub queue: usize,
    pub kind: Kind,
    /// Of the queue's arrivals.
    pub share: f64,
}

/// An open contact with its demand.
pub(super) struct Placed {
    pub demand: usize,
    pub age_ms: u64,
    pub agent: Option<usize>,
}

/// The values of one run.
pub(super) struct Drawn {
    pub queues: Vec<DrawnQueue>,
    /// For each open contact, its whole patience or its whole handle time.
    pub lasts_ms: Vec<f64>,
}

pub(super) struct DrawnQueue {
    /// Arrivals a millisecond, before and after [`Traffic::from_ms`].
    pub rates: [f64; 2],
    pub work: Survival,
    pub patience: Survival,
}

impl<'s> Model<'s> {
    pub(super) fn new(snapshot: &'s Snapshot, traffic: &'s Traffic) -> Result<Self, ForecastError> {
        if let Some(name) = traffic.per_hour.keys().find(|name| snapshot.queues.iter().all(|queue| queue.name != **name)) {
            return Err(unknown_queue("/traffic/per_hour", name, snapshot.policy.base()));
        }
        let mut model = Self { queues: Vec::new(), demands: Vec::new(), open: Vec::new(), traffic };
        let mut pooled = None;
        for state in &snapshot.queues {
            let stated_per_ms = traffic.per_hour.get(&state.name).map(|per_hour| per_hour / 3_600_000.0);
            if stated_per_ms.is_none() && state.waits.spells.is_empty() && state.open.is_empty() {
                continue;
            }
            model.add_demands(state);
            at_most("combinations of queue, class and weight", model.demands.len(), KINDS_MAX)?;
            let is_pooled = handled(state) < OWN_HANDLED_MIN;
            let all = || Curve::fit(snapshot.queues.iter().map(|queue| &queue.work), None);
            let work = if is_pooled { pooled.get_or_insert_with(all).clone() } else { Curve::fit([&state.work], None) };
            let patience = Curve::fit([&state.waits], Some(PRIOR_PATIENCE_MS));
            model.queues.push(QueueModel {
                state,
                arrivals: Count::recent(&state.waits),
                stated_per_ms,
                work,
                is_pooled,
                patience,
            });
        }
        model.open.sort_by_key(|open| std::cmp::Reverse(open.age_ms));
        Ok(model)
    }

    /// Adds the demands and open contacts of the queue that comes next.
    fn add_demands(&mut self, state: &QueueState) {
        // The open contacts are biased towards the classes that wait longest, so they give the mix only if nothing else does.
        let mut counts: BTreeMap<Kind, f64> = state.open.iter().map(|open| (open.kind, 0.0)).collect();
        let open = state.open.iter().map(|open| &open.kind).filter(|_| state.mix.is_empty());
        state.mix.iter().chain(open).for_each(|kind| *counts.entry(*kind).or_default() += 1.0);
        if counts.is_empty() {
            counts.insert(Kind { class: ClassName::NONE, weight: 1 }, 1.0);
        }
        let (first, queue, all) = (self.demands.len(), self.queues.len(), counts.values().sum::<f64>());
        self.demands.extend(counts.into_iter().map(|(kind, count)| Demand { queue, kind, share: count / all }));
        for open in &state.open {
            let demand = first + self.demands[first..].partition_point(|demand| demand.kind < open.kind);
            self.open.push(Placed { demand, age_ms: open.age_ms.clamp(1, AGE_MS_MAX), agent: open.agent });
        }
    }

    pub(super) fn check_history(&self, snapshot: &Snapshot) -> Result<(), ForecastError> {
        let finished: usize = snapshot.queues.iter().map(handled).sum();
        let needs_rate = |queue: &QueueModel<'_>| queue.stated_per_ms.is_none() || self.traffic.from_ms > 0;
        let problem = if finished < HANDLED_MIN {
            format!("this node has seen agents finish {finished} contacts in the last hour; a forecast needs {HANDLED_MIN}")
        } else if snapshot.observed_ms < OBSERVED_MS_MIN && self.queues.iter().any(needs_rate) {
            let (seen, needed) = (snapshot.observed_ms / 1_000, OBSERVED_MS_MIN / 1_000);
            format!("this node has seen {seen} s of traffic; wait until it has seen {needed} s, or state traffic.per_hour")
        } else {
            return Ok(());
        };
        Err(ForecastError::TooLittleHistory(problem))
    }

    /// Open contacts and expected arrivals.
    pub(super) fn expected_contacts(&self) -> f64 {
        let from_ms = self.traffic.from_ms.min(HORIZON_MS);
        let expected = |queue: &QueueModel<'_>| {
            let [before, after] = queue.rates(queue.recent_per_ms(), self.traffic);
            before * from_ms as f64 + after * (HORIZON_MS - from_ms) as f64
        };
        self.open.len() as f64 + self.queues.iter().map(expected).sum::<f64>()
    }

    pub(super) fn draw(&self, seed: u64, run: u64) -> Drawn {
        let stream = &mut Streams::new(Mrg32k3a::from_seed(seed), run).for_(Purpose::Resampling, 0);
        let variance = self.traffic.uncertainty * self.traffic.uncertainty;
        let volume = if variance > 0.0 { gamma(1.0 / variance, stream) * variance } else { 1.0 };
        let queue = |queue: &QueueModel<'_>| DrawnQueue {
            rates: queue.rates(queue.arrivals.draw(stream), self.traffic).map(|rate| rate * volume),
            work: queue.work.draw(stream),
            patience: queue.patience.draw(stream),
        };
        let queues: Vec<DrawnQueue> = self.queues.iter().map(queue).collect();
        let lasts = |open: &Placed| {
            let queue = &queues[self.demands[open.demand].queue];
            if open.agent.is_some() { &queue.work } else { &queue.patience }.beyond(open.age_ms as f64, stream.next_u01())
        };
        Drawn { lasts_ms: self.open.iter().map(lasts).collect(), queues }
    }
}

impl QueueModel<'_> {
    pub(super) fn recent_per_ms(&self) -> f64 {
        self.arrivals.contacts / self.arrivals.window_ms
    }

    fn rates(&self, recent: f64, traffic: &Traffic) -> [f64; 2] {
        [recent, self.stated_per_ms.unwrap_or(recent * traffic.factor)]
    }
}

pub(super) fn handled(queue: &QueueState) -> usize {
    queue.work.spells.iter().filter(|spell| spell.is_complete).count()
}

/// A gamma variate of scale 1.
fn gamma(shape: f64, stream: &mut impl Uniform) -> f64 {
    Distribution::gamma(shape, 1.0).map_or(shape, |gamma| gamma.sample(stream))
}

/// Arrivals in a window that ends now.
#[derive(Clone, Copy)]
struct Count {
    contacts: f64,
    window_ms: f64,
}

impl Count {
    /// The longest window in which the rate has not visibly changed, so that a surge of two minutes is not averaged away.
    fn recent(waits: &History) -> Self {
        let count = |minutes: u64| {
            let window_ms = (minutes * 60_000).min(waits.observed_ms).max(1);
            let contacts = waits.spells.iter().filter(|spell| spell.began_ago_ms < window_ms).count();
            Self { contacts: contacts as f64, window_ms: window_ms as f64 }
        };
        let counts = WINDOWS.map(count);
        let is_steady = |at: &usize| counts[..*at].iter().all(|shorter| shorter.fits_into(counts[*at]));
        counts[(0..counts.len()).take_while(is_steady).last().unwrap_or(0)]
    }

    /// At a constant rate its share of a longer window's arrivals is binomial. Allows 3.5 standard deviations.
    fn fits_into(self, longer: Self) -> bool {
        let share = self.window_ms / longer.window_ms;
        (self.contacts - longer.contacts * share).abs() <= 3.5 * (longer.contacts * share * (1.0 - share)).sqrt() + 1.0
    }

    /// A rate from the posterior under Jeffreys' prior.
    fn draw(self, stream: &mut impl Uniform) -> f64 {
        if self.window_ms < 1_000.0 { self.contacts / self.window_ms } else { gamma(self.contacts + 0.5, stream) / self.window_ms }
    }
}

/// The estimated distribution of a duration.
#[derive(Clone)]
pub(super) struct Curve {
    steps: Vec<Step>,
    /// Past the last step the hazard is constant: so many events in so much time at risk.
    tail: (f64, f64),
    pub events: usize,
}

/// Neighbouring events, merged.
#[derive(Clone, Copy, Default)]
struct Step {
    at_ms: f64,
    hazard: f64,
    events: f64,
}

impl Curve {
    fn fit<'h>(histories: impl IntoIterator<Item = &'h History>, prior_mean_ms: Option<f64>) -> Self {
        // A spell that began before its history is at risk only from the age that it had then.
        let (mut entries, mut exits) = (Vec::new(), Vec::new());
        for history in histories {
            for spell in &history.spells {
                entries.push(spell.began_ago_ms.saturating_sub(history.observed_ms).min(spell.lasted_ms));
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
        Self { steps, tail: (weight, (weight * mean_ms + beyond).max(1.0)), events }
    }

    /// A curve that the observations allow: each step's hazard varies as a sum of so many exponentials does.
    fn draw(&self, stream: &mut impl Uniform) -> Survival {
        let rest_ms = self.tail.1 / gamma(self.tail.0, stream);
        self.survival(rest_ms, |step| step.hazard * gamma(step.events, stream) / step.events)
    }

    fn survival(&self, rest_ms: f64, mut hazard: impl FnMut(&Step) -> f64) -> Survival {
        let mut sum = 0.0;
        let steps = self.steps.iter().map(|step| {
            sum += hazard(step);
            (step.at_ms, sum)
        });
        Survival { steps: std::iter::once((0.0, 0.0)).chain(steps).collect(), rest_ms }
    }

    pub(super) fn mean_ms(&self) -> f64 {
        let Survival { steps, rest_ms } = self.survival(self.tail.1 / self.tail.0, |step| step.hazard);
        let within: f64 = steps.windows(2).map(|pair| (pair[1].0 - pair[0].0) * libm::exp(-pair[0].1)).sum();
        within + steps.last().map_or(1.0, |(_, hazard)| libm::exp(-hazard)) * rest_ms
    }
}

/// One survival curve.
pub(super) struct Survival {
    /// Time and cumulative hazard, from (0, 0).
    steps: Vec<(f64, f64)>,
    /// Mean remaining time past the last step.
    rest_ms: f64,
}

impl Survival {
    /// The whole duration of one that has lasted `age_ms`.
    fn beyond(&self, age_ms: f64, u: f64) -> f64 {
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
    use crate::ahead::Spell;

    #[test]
    fn a_rate_follows_a_surge_and_otherwise_uses_the_long_window() {
        let every = |step: usize, until: u64| {
            (0..until).step_by(step).map(|began_ago_ms| Spell { began_ago_ms, lasted_ms: 0, is_complete: false })
        };
        let steady = History { observed_ms: 3_600_000, spells: every(1_000, 3_600_000).collect() };
        assert_eq!(Count::recent(&steady).contacts as u64, 1_800);
        let surge = History { spells: every(1_000, 3_600_000).chain(every(250, 150_000)).collect(), ..steady };
        assert_eq!(Count::recent(&surge).contacts as u64, 600, "five a second, in the last two minutes");
    }

    #[test]
    fn open_and_older_spells_do_not_bias_a_mean() {
        // Durations of 100 s on average, watched for only 150 s: the finished ones that began in that time average under 50 s.
        let mut stream = Mrg32k3a::from_seed(5);
        let spells = (0..2_000_000_u64).step_by(20).filter_map(|began_ago_ms| {
            let lasts = (50_000.0 * gamma(2.0, &mut stream)) as u64;
            let spell = Spell { began_ago_ms, lasted_ms: lasts.min(began_ago_ms), is_complete: lasts <= began_ago_ms };
            (began_ago_ms <= lasts + 150_000).then_some(spell)
        });
        let mean_ms = Curve::fit([&History { observed_ms: 150_000, spells: spells.collect() }], None).mean_ms();
        assert!((mean_ms - 100_000.0).abs() < 3_000.0, "{mean_ms}");
    }
}
