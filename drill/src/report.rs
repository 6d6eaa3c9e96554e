//! A drill's result, and the simulator's prediction beside what the node recorded.

use crate::ledger::{NodeLedger, is_served};
use crate::{Comparison, Load, Script};
use serde::Serialize;

/// Replications of a prediction; fewer for a drill so large that they would take minutes.
const REPLICATIONS: std::ops::RangeInclusive<usize> = 20..=200;
const METRICS: [&str; 6] = ["offered", "served", "abandoned", "contained", "service_level", "mean_wait_s"];

/// The result of one run.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The scenario's name.
    pub scenario: String,
    /// Multiplier on arrivals and staffing.
    pub scale: f64,
    /// Scenario seconds in a real second.
    pub speed: f64,
    /// The seed.
    pub seed: u64,
    /// This part, and the number of parts.
    pub shard: (u64, u64),
    /// Agents on the roster.
    pub agents: usize,
    /// How long customers arrived, in real seconds.
    pub length_s: f64,
    /// Keys of the scenario and the policy that neither the drill nor the prediction used.
    pub not_played: Vec<&'static str>,
    /// The load.
    pub load: Load,
    /// The ledgers.
    pub ledger: Comparison,
    /// The node's records of all shards, beside the simulator's prediction.
    pub prediction: Vec<Predicted>,
}

/// One metric, in scenario time.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Predicted {
    /// `offered`, `served`, `abandoned`, `contained`, `service_level` or `mean_wait_s`.
    pub metric: &'static str,
    /// From the node's records.
    pub measured: f64,
    /// The mean of the simulator's replications.
    pub predicted: f64,
    /// The range of the middle 90 % of them.
    pub range: [f64; 2],
    /// Whether the measurement is in that range.
    pub within: bool,
}

#[derive(Default)]
struct Sums {
    offered: u64,
    served: u64,
    abandoned: u64,
    contained: u64,
    served_within: u64,
    wait_ms: f64,
}

impl Sums {
    fn metrics(&self) -> [f64; 6] {
        let offered = self.offered.max(1) as f64;
        let [a, b, c, d] = [self.offered, self.served, self.abandoned, self.contained].map(|count| count as f64);
        [a, b, c, d, self.served_within as f64 / offered, self.wait_ms / 1e3 / offered]
    }
}

impl Report {
    pub(crate) fn new(script: &Script, load: Load, ledger: Comparison, node: &NodeLedger) -> Self {
        let (scenario, options) = (script.base(), script.options);
        Self {
            scenario: scenario.name.clone(),
            scale: options.scale,
            speed: options.speed,
            seed: scenario.seed,
            shard: options.shard,
            agents: script.agents(),
            length_s: script.length().as_secs_f64(),
            not_played: script.not_played.iter().copied().collect(),
            load,
            ledger,
            prediction: predict(script, measure(script, node).metrics()),
        }
    }
}

fn measure(script: &Script, node: &NodeLedger) -> Sums {
    let (within_ms, mut sums) = (Vec::from_iter(script.setup.within_ms()), Sums::default());
    for record in node.conversations.values().flat_map(|entry| &entry.records) {
        let Some(wait_ms) = record.wait_ms.map(|ms| ms as f64 * script.options.speed) else {
            sums.contained += u64::from(record.exit == "abandoned_with_bot");
            continue;
        };
        let is_within = within_ms.get(record.demand).is_some_and(|within| wait_ms <= *within as f64);
        sums.offered += 1;
        sums.served += u64::from(is_served(&record.exit));
        sums.abandoned += u64::from(record.exit == "abandoned_waiting");
        sums.served_within += u64::from(is_served(&record.exit) && is_within);
        sums.wait_ms += wait_ms;
    }
    sums
}

fn predict(script: &Script, measured: [f64; 6]) -> Vec<Predicted> {
    let count = (2_000_000 / script.customers()).clamp(*REPLICATIONS.start(), *REPLICATIONS.end());
    let replicate = |number: usize| {
        let (setup, mut sums) = (&script.setup, Sums::default());
        for demand in setup.replicate(script.base().seed, number as u64, false, &mut setup.tallies()).demands {
            sums.offered += demand.counts.offered;
            sums.served += demand.counts.served;
            sums.abandoned += demand.counts.abandoned;
            sums.contained += demand.contained;
            sums.served_within += demand.counts.served_within;
            sums.wait_ms += demand.counts.wait_ms as f64;
        }
        sums.metrics()
    };
    let replications: Vec<_> = (0..count).map(replicate).collect();
    let row = |(at, metric)| {
        let mut values: Vec<f64> = replications.iter().map(|one: &[f64; 6]| one[at]).collect();
        values.sort_by(f64::total_cmp);
        let (low, high, measured) = (values[count / 20], values[count - 1 - count / 20], measured[at]);
        let predicted = values.iter().sum::<f64>() / count as f64;
        Predicted { metric, measured, predicted, range: [low, high], within: (low..=high).contains(&measured) }
    };
    METRICS.into_iter().enumerate().map(row).collect()
}
