//! What a plan may change: agents of each group in each interval, and slots of AI pools; what each costs, and its bounds.
//!
//! A plan's levels are one number a lever, group by group and interval by interval, pools behind. Nothing here judges them.

use crate::Staffing;
use crate::minimum::Minimum;
use std::sync::OnceLock;
use tidegate_core::policy::WholePolicy;
use tidegate_sim::scenario::{Demand, Group, Plan, Scenario, Span};

/// The levers of a scenario.
#[derive(Clone, Debug)]
pub(crate) struct Levers {
    pub groups: usize,
    /// Intervals of the plan.
    pub intervals: usize,
    pub interval: Span,
    /// Intervals of the scenario's grid in one of the plan.
    grids: usize,
    /// Places of the pools whose slots may change.
    pub pools: Vec<usize>,
    /// Cost of one more, for as long as it is there.
    pub cost: Vec<f64>,
    pub least: Vec<u32>,
    pub most: Vec<u32>,
    /// By interval, once it is known when contacts arrive.
    pub minimum: OnceLock<Vec<Vec<Minimum>>>,
}

/// Most agents of one group at once that a plan thinks of.
pub(crate) const AGENTS_MAX: u32 = 50_000;

/// Whether the policy gives a demand's contacts to a group, at any step.
pub(crate) fn serves(policy: &WholePolicy, group: &Group, demand: &Demand) -> bool {
    tidegate_sim::scenario::may_get(group, demand, policy)
}

impl Levers {
    pub(crate) fn new(scenario: &Scenario, plan: &Plan) -> Self {
        let interval = plan.interval(scenario);
        let (length, step) = (scenario.length.whole_ms(), interval.whole_ms());
        let intervals = length.div_ceil(step) as usize;
        let hours = |i: usize| ((length - i as u64 * step).min(step)) as f64 / 3_600_000.0;
        let (mut cost, mut least, mut most) = (Vec::new(), Vec::new(), Vec::new());
        for group in &scenario.group {
            let hour = plan.cost.get(&group.name).copied().unwrap_or(1.0);
            cost.extend((0..intervals).map(|i| hour * hours(i)));
            least.extend(std::iter::repeat_n(0, intervals));
            most.extend(std::iter::repeat_n(plan.most.get(&group.name).copied().unwrap_or(AGENTS_MAX).min(AGENTS_MAX), intervals));
        }
        let mut pools = Vec::new();
        for (p, pool) in scenario.ai.iter().enumerate() {
            if let Some(slots) = plan.ai.get(&pool.name) {
                pools.push(p);
                cost.push(slots.cost * length as f64 / 3_600_000.0);
                least.push(slots.least);
                most.push(slots.most.unwrap_or(pool.slots));
            }
        }
        let grids = (step / scenario.grid.whole_ms().max(1)).max(1) as usize;
        Self { groups: scenario.group.len(), intervals, interval, grids, pools, cost, least, most, minimum: OnceLock::new() }
    }

    /// Keeps each group out of the intervals that none of its shifts reaches (`open[group][interval]`). A group stays where it is
    /// needed for a demand that no open group serves, so that the cover can name the gap.
    pub(crate) fn keep_to(&mut self, open: &[Vec<bool>], scenario: &Scenario, policy: &WholePolicy) {
        let able = |demand| (0..self.groups).filter(|g| serves(policy, &scenario.group[*g], demand)).collect();
        let able: Vec<Vec<usize>> = scenario.demand.iter().map(able).collect();
        for (group, interval) in (0..self.groups).flat_map(|group| (0..open[group].len()).map(move |interval| (group, interval))) {
            let staffed = |g: &usize| open[*g][interval] && self.most[self.agents(*g, interval)] > 0;
            let needed = able.iter().any(|able| able.contains(&group) && !able.iter().any(staffed));
            if !open[group][interval] && !needed {
                let lever = self.agents(group, interval);
                self.most[lever] = 0;
            }
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.cost.len()
    }

    /// The lever of a group's agents in an interval.
    pub(crate) fn agents(&self, group: usize, interval: usize) -> usize {
        group * self.intervals + interval
    }

    /// Levers of pools begin here.
    pub(crate) fn slots(&self) -> usize {
        self.groups * self.intervals
    }

    /// The plan's interval of one of the scenario's grid.
    pub(crate) fn place(&self, grid_interval: usize) -> usize {
        (grid_interval / self.grids).min(self.intervals - 1)
    }

    pub(crate) fn cost_of(&self, levels: &[u32]) -> f64 {
        self.cost.iter().zip(levels).map(|(cost, level)| cost * f64::from(*level)).sum()
    }

    pub(crate) fn within(&self, lever: usize, level: u32) -> u32 {
        level.clamp(self.least[lever], self.most[lever].max(self.least[lever]))
    }

    /// Agents by group and interval, of any kind of number.
    pub(crate) fn staffing<N: Copy>(&self, levels: &[N]) -> Staffing<N> {
        let agents = levels[..self.slots()].chunks(self.intervals).map(<[N]>::to_vec).collect();
        Staffing { interval: self.interval, agents }
    }

    /// The scenario with these levels.
    pub(crate) fn on(&self, scenario: &Scenario, levels: &[u32]) -> Scenario {
        let mut staffed = self.staffing(levels).on(scenario);
        for (pool, slots) in self.pools.iter().zip(&levels[self.slots()..]) {
            staffed.ai[*pool].slots = *slots;
        }
        staffed
    }
}
