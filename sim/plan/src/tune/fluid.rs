//! The fluid model of a scenario: contacts flow at their mean rates, and each group can split its time in any way.
//!
//! Its linear program bounds what any routing can do. The dual of Harrison and López's static planning problem prices each demand and
//! each group's time, and a pair that does not earn its price is one to avoid. That is where the search starts.

use super::Tuning;
use super::levers::{Lever, serves};
use crate::compare::play;
use microlp::{ComparisonOp, OptimizationDirection, Problem};
use serde::Serialize;
use tidegate_core::policy::WholePolicy;
use tidegate_sim::floor::Setup;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::{Scenario, Spread};

/// The score of a pair that is `e` times as good as another. It is large, so that the order is nearly strict.
const WEIGHT_MIN: f64 = 20.0;
const WAIT_MS: i64 = 10_000;

/// What no routing can beat. Chance, and the peaks within the day, only add to both.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct FluidBound {
    /// The share of contacts that the agents have no time for.
    pub abandonment: f64,
    /// The occupancy of the busiest group, if all contacts were served; none if some have nobody.
    pub occupancy: Option<f64>,
}

/// A group that may serve a demand.
struct Pair {
    demand: usize,
    group: usize,
    queue: usize,
    /// The share of an agent that one contact a minute takes.
    minutes: f64,
}

pub(super) struct Fluid {
    /// Each demand's contacts a minute.
    rates: Vec<f64>,
    /// Each group's mean number at work.
    agents: Vec<f64>,
    pairs: Vec<Pair>,
}

impl Fluid {
    /// Rates and staffing are measured in a few replications.
    pub(super) fn of(setup: &Setup, tuning: &Tuning, crew: &dyn Crew) -> Option<Self> {
        let part = play(setup, tuning.seed, &Vec::from_iter(0..tuning.replications), crew);
        let counted_ms = part.rows().iter().map(|row| row.counted_ms).sum::<u64>() as f64;
        let scenario = setup.scenario();
        let offered = |demand: usize| part.rows().iter().map(|row| row.demands[demand].counts.offered).sum::<u64>() as f64;
        let staffed_ms = |group: usize| part.rows().iter().map(|row| row.groups[group].staffed_ms).sum::<u64>() as f64;
        let mut pairs = Vec::new();
        for (demand, work) in scenario.demand.iter().enumerate() {
            let queues = &setup.policy().queues;
            let queue = queues.iter().position(|queue| queue.name == work.queue_name())?;
            for (group, of) in scenario.group.iter().enumerate().filter(|(_, of)| serves(&queues[queue], &of.skills)) {
                let handle_ms = work.handle.mean_ms() * of.handle_factor.get(&work.name).copied().unwrap_or(1.0);
                let at_once = f64::from((of.units / work.weight.max(1)).max(1));
                let minutes = (handle_ms + work.wrap_up.as_ref().map_or(0.0, Spread::mean_ms)) / 60e3 / at_once;
                pairs.extend((minutes > 0.0 && staffed_ms(group) > 0.0).then_some(Pair { demand, group, queue, minutes }));
            }
        }
        let rates: Vec<f64> = (0..scenario.demand.len()).map(|demand| offered(demand) * 60e3 / counted_ms).collect();
        let agents = (0..scenario.group.len()).map(|group| staffed_ms(group) / counted_ms).collect();
        (rates.iter().sum::<f64>() > 0.0 && !pairs.is_empty()).then_some(Self { rates, agents, pairs })
    }

    pub(super) fn bound(&self) -> Option<FluidBound> {
        let mut problem = Problem::new(OptimizationDirection::Maximize);
        let flows: Vec<_> = self.pairs.iter().map(|pair| (problem.add_var(1.0, (0.0, f64::INFINITY)), pair)).collect();
        for (demand, rate) in self.rates.iter().enumerate() {
            let own = flows.iter().filter(|(_, pair)| pair.demand == demand).map(|(flow, _)| (*flow, 1.0));
            problem.add_constraint(Vec::from_iter(own), ComparisonOp::Le, *rate);
        }
        for (group, agents) in self.agents.iter().enumerate() {
            let own = flows.iter().filter(|(_, pair)| pair.group == group).map(|(flow, pair)| (*flow, pair.minutes));
            problem.add_constraint(Vec::from_iter(own), ComparisonOp::Le, *agents);
        }
        let abandonment = (1.0 - problem.solve().ok()?.solution()?.objective() / self.rates.iter().sum::<f64>()).max(0.0);
        Some(FluidBound { abandonment, occupancy: self.prices().map(|(occupancy, _)| occupancy) })
    }

    /// The least occupancy of the busiest group, and what each pair earns over the price of its time, which is at most 1.
    fn prices(&self) -> Option<(f64, Vec<f64>)> {
        let mut problem = Problem::new(OptimizationDirection::Maximize);
        let values: Vec<_> = self.rates.iter().map(|rate| problem.add_var(*rate, (0.0, f64::INFINITY))).collect();
        let prices: Vec<_> = self.agents.iter().map(|_| problem.add_var(0.0, (0.0, f64::INFINITY))).collect();
        problem.add_constraint(Vec::from_iter(prices.iter().copied().zip(self.agents.iter().copied())), ComparisonOp::Eq, 1.0);
        for pair in &self.pairs {
            problem.add_constraint([(values[pair.demand], 1.0), (prices[pair.group], -pair.minutes)], ComparisonOp::Le, 0.0);
        }
        let outcome = problem.solve().ok()?;
        let solved = outcome.solution()?;
        let earned = |pair: &Pair| {
            let cost = solved.var_value(prices[pair.group]) * pair.minutes;
            if cost > 1e-9 { (solved.var_value(values[pair.demand]) / cost).clamp(0.2, 1.0) } else { 1.0 }
        };
        Some((solved.objective(), self.pairs.iter().map(earned).collect()))
    }

    /// `policy` with preferences by the prices, and with preferences for the fastest pairs; each also with a short wait for them.
    pub(super) fn starts(&self, policy: &WholePolicy, scenario: &Scenario, levers: &[Lever]) -> Vec<WholePolicy> {
        let shortest = self.pairs.iter().map(|pair| pair.minutes).fold(f64::MAX, f64::min);
        let speeds = self.pairs.iter().map(|pair| shortest / pair.minutes).collect();
        let with_merits = |merits: Vec<f64>| {
            let mut start = policy.clone();
            for lever in levers {
                let Lever::Prefers { queue, skills, .. } = lever else { continue };
                let is_own = |pair: &Pair| pair.queue == *queue && scenario.group[pair.group].skills == *skills;
                let merit =
                    self.pairs.iter().zip(&merits).filter(|(pair, _)| is_own(pair)).map(|(_, merit)| *merit).reduce(f64::max);
                start = lever.set(&start, 60_000 * (WEIGHT_MIN * libm::log(merit.unwrap_or(1.0))).round() as i64);
            }
            let waits = levers.iter().filter(|lever| matches!(lever, Lever::Wait { .. }));
            let waiting = waits.fold(start.clone(), |waiting, lever| lever.set(&waiting, WAIT_MS));
            [start, waiting]
        };
        self.prices().map(|(_, earned)| earned).into_iter().chain([speeds]).flat_map(with_merits).collect()
    }
}
