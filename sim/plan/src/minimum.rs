//! Minimum staffing: in every interval in which a demand's contacts arrive, some agents who can serve them.
//!
//! A target over a whole day can be met with nobody at work in its quietest intervals, so the search needs this as a constraint.

use crate::levers::{Levers, serves};
use tidegate_core::policy::WholePolicy;
use tidegate_sim::scenario::Scenario;

/// These groups together need so many agents.
#[derive(Clone, Debug)]
pub(crate) struct Minimum {
    groups: Vec<usize>,
    agents: u32,
}

impl Levers {
    /// Sets the minimum, once. `offered` is by demand and interval. Work that may wait for longer than an interval has none.
    pub(crate) fn require(&self, agents: u32, scenario: &Scenario, policy: &WholePolicy, offered: &[Vec<f64>]) {
        let of_interval = |interval: usize| {
            let demands = scenario.demand.iter().zip(offered).filter(|(demand, offered)| {
                offered[interval] > 0.0 && demand.within.unwrap_or(scenario.within).seconds() <= self.interval.seconds()
            });
            let minimum = |(demand, _)| {
                let groups: Vec<usize> = (0..self.groups).filter(|g| serves(policy, &scenario.group[*g], demand)).collect();
                Minimum { agents: agents.min(groups.iter().map(|g| self.most[self.agents(*g, interval)]).sum()), groups }
            };
            let mut all: Vec<Minimum> = demands.map(minimum).collect();
            // An agent for the demand that the fewest groups serve may cover the others too.
            all.sort_by_key(|minimum| minimum.groups.len());
            all
        };
        self.minimum.get_or_init(|| (0..self.intervals).map(of_interval).collect());
    }

    fn minimum_in(&self, interval: usize) -> &[Minimum] {
        self.minimum.get().map_or(&[], |all| &all[interval])
    }

    /// Whether these agents, by group, meet an interval's minimum.
    pub(crate) fn meets_minimum(&self, interval: usize, agents: &[u32]) -> bool {
        self.minimum_in(interval).iter().all(|minimum| minimum.groups.iter().map(|g| agents[*g]).sum::<u32>() >= minimum.agents)
    }

    /// The levels with the cheapest agents added where the minimum is not met.
    pub(crate) fn with_minimum(&self, mut levels: Vec<u32>) -> Vec<u32> {
        for interval in 0..self.intervals {
            for minimum in self.minimum_in(interval) {
                let mut levers: Vec<usize> = minimum.groups.iter().map(|g| self.agents(*g, interval)).collect();
                levers.sort_by(|a, b| self.cost[*a].total_cmp(&self.cost[*b]));
                let mut missing = minimum.agents.saturating_sub(levers.iter().map(|lever| levels[*lever]).sum());
                for lever in levers {
                    let added = missing.min(self.most[lever].saturating_sub(levels[lever]));
                    levels[lever] += added;
                    missing -= added;
                }
            }
        }
        levels
    }
}
