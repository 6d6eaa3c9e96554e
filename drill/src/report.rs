//! A drill's result, and the simulator's prediction beside what the node recorded.
//!
//! The simulator is given the customers that the node admitted, at their times, so the prediction covers the rush and refusals.

use crate::ledger::{NodeLedger, is_served};
use crate::{Comparison, Error, Load, Script, Widget};
use serde::Serialize;
use std::collections::BTreeSet;
use std::time::Duration;
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::{Arrivals, Span};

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
    /// What happened in the drill but not in the prediction: `refused_redials`, `refusals_of_shards`, `cut_off`, `lag`, `errors`
    /// or `ledger`. With any of them, no metric is `within`.
    pub not_predicted: Vec<&'static str>,
    /// Whose requests web customers made.
    pub widget: Widget,
    /// When the rush began, in scenario seconds.
    pub rush_at_s: Option<f64>,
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
    /// The mean of the simulator's replications, for the customers that the node admitted.
    pub predicted: f64,
    /// The range of the middle 90 % of them.
    pub range: [f64; 2],
    /// Whether the measurement is in that range, and the prediction covers all that happened.
    pub within: bool,
    /// The simulator's mean for the scenario's own random arrivals, without the rush or refusals, as `simulate` gives it.
    pub scenario: f64,
}

/// What the prediction needs to know of a run.
#[derive(Default)]
pub(crate) struct Played {
    /// By the customer's number: when they were first admitted.
    pub(crate) admitted: Vec<Option<Duration>>,
    pub(crate) not_predicted: BTreeSet<&'static str>,
}

impl Played {
    /// Everybody is admitted when due. The customers of other shards stay so.
    pub(crate) fn as_scripted(script: &Script) -> Self {
        Self { admitted: (0..script.customers()).map(|number| Some(script.arrival(number).0)).collect(), ..Self::default() }
    }

    /// The script's scenario with exactly these arrivals.
    fn setup(&self, script: &Script) -> Result<Setup, Error> {
        let mut scenario = script.scenario().clone();
        // A customer who was due in time may be admitted after the end.
        let (last_s, mut times) = (scenario.length.seconds() - 0.001, vec![Vec::new(); scenario.demand.len()]);
        for (number, at) in self.admitted.iter().enumerate() {
            let at = at.and_then(|at| Span::from_seconds((at.as_secs_f64() * script.options.speed).min(last_s)));
            times[script.arrival(number).1].extend(at);
        }
        for (demand, mut times) in scenario.demand.iter_mut().zip(times) {
            times.sort_by(|a: &Span, b| a.seconds().total_cmp(&b.seconds()));
            demand.arrivals = Some(Arrivals { recorded: Some(times), ..Arrivals::default() });
        }
        script.setup.with_scenario(scenario).map_err(|error| Error::Failed(error.to_string()))
    }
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
    pub(crate) fn new(
        script: &Script,
        mut played: Played,
        load: Load,
        ledger: Comparison,
        node: &NodeLedger,
    ) -> Result<Self, Error> {
        let (scenario, options) = (script.scenario(), script.options);
        let gaps = [
            ("refusals_of_shards", options.shard.1 > 1 && load.total.refused + load.total.turned_away > 0),
            ("lag", lags(&load, options.speed)),
            ("errors", !load.errors.is_empty()),
            ("ledger", !ledger.agree),
        ];
        played.not_predicted.extend(gaps.into_iter().filter_map(|(gap, is_there)| is_there.then_some(gap)));
        Ok(Self {
            scenario: scenario.name.clone(),
            scale: options.scale,
            speed: options.speed,
            seed: scenario.seed,
            shard: options.shard,
            agents: script.agents(),
            length_s: script.length().as_secs_f64(),
            not_played: script.not_played.iter().copied().collect(),
            not_predicted: played.not_predicted.iter().copied().collect(),
            widget: options.widget,
            rush_at_s: (options.rush > 0).then_some(options.rush_at.as_secs_f64()),
            load,
            ledger,
            prediction: predict(script, &played, measure(script, node).metrics())?,
        })
    }
}

/// Whether the usual delays of the drill and of agents' actions, which the speed multiplies, exceed ten scenario seconds.
fn lags(load: &Load, speed: f64) -> bool {
    (load.lag.p50_ms + load.agents.p50_ms) * speed > 10_000.0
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

fn replicate(setup: &Setup, count: usize) -> Vec<[f64; 6]> {
    let one = |number: usize| {
        let mut sums = Sums::default();
        for demand in setup.replicate(setup.scenario().seed, number as u64, false, &mut setup.tallies()).demands {
            sums.offered += demand.counts.offered;
            sums.served += demand.counts.served;
            sums.abandoned += demand.counts.abandoned;
            sums.contained += demand.contained;
            sums.served_within += demand.counts.served_within;
            sums.wait_ms += demand.counts.wait_ms as f64;
        }
        sums.metrics()
    };
    (0..count).map(one).collect()
}

fn predict(script: &Script, played: &Played, measured: [f64; 6]) -> Result<Vec<Predicted>, Error> {
    let count = (2_000_000 / script.customers()).clamp(*REPLICATIONS.start(), *REPLICATIONS.end());
    let as_admitted = replicate(&played.setup(script)?, count);
    let as_written = replicate(&script.setup, (script.scenario().replications as usize).clamp(1, count));
    let row = |(at, metric): (usize, &'static str)| {
        // As in `simulate`, a share or a wait is that of all replications' contacts together.
        let weight = |one: &[f64; 6]| if matches!(metric, "service_level" | "mean_wait_s") { one[0] } else { 1.0 };
        let mean = |all: &[[f64; 6]]| {
            all.iter().map(|one| one[at] * weight(one)).sum::<f64>() / all.iter().map(weight).sum::<f64>().max(1.0)
        };
        let mut values: Vec<f64> = as_admitted.iter().map(|one| one[at]).collect();
        values.sort_by(f64::total_cmp);
        let (low, high, measured) = (values[count / 20], values[count - 1 - count / 20], measured[at]);
        let within = played.not_predicted.is_empty() && (low..=high).contains(&measured);
        Predicted { metric, measured, predicted: mean(&as_admitted), range: [low, high], within, scenario: mean(&as_written) }
    };
    Ok(METRICS.into_iter().enumerate().map(row).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;
    use tidegate_sim::scenario::parse;

    const OFFERED: usize = 0;
    const SERVICE_LEVEL: usize = 4;

    #[test]
    fn the_same_delays_are_a_lag_only_at_a_high_speed() {
        let mut load = Load::default();
        (load.lag.p50_ms, load.agents.p50_ms) = (19.0, 12.0);
        assert_eq!([lags(&load, 120.0), lags(&load, 600.0)], [false, true]);
    }

    fn spill(rush: usize, has_plan: bool) -> Script {
        let mut scenario = parse("", include_str!("../assets/overflow-plan.toml")).expect("valid");
        if !has_plan {
            scenario.peak_periods = Vec::new();
        }
        let policy = scenario.policy_text.clone().expect("a policy");
        let options = Options::new(1.0, 120.0, "web".parse().expect("a mix"));
        Script::new(scenario, &policy, Options { rush, rush_at: Duration::from_secs(600), ..options }).expect("a script")
    }

    fn prediction(script: &Script, played: &Played) -> Vec<Predicted> {
        predict(script, played, [script.customers() as f64; 6]).expect("a prediction")
    }

    #[test]
    fn the_prediction_plays_the_peak_plan() {
        for (has_plan, expected) in [(true, 0.78..0.88), (false, 0.1..0.35)] {
            let script = spill(0, has_plan);
            let level = &prediction(&script, &Played::as_scripted(&script))[SERVICE_LEVEL];
            assert!(expected.contains(&level.predicted) && expected.contains(&level.scenario), "{level:?}");
        }
    }

    #[test]
    fn the_prediction_has_the_rush_and_not_those_who_were_turned_away() {
        let script = spill(300, true);
        let (mut played, regular) = (Played::as_scripted(&script), script.arrivals.len());
        assert_eq!((script.arrival(regular).0, script.lead()), (Duration::from_secs(5), Duration::from_millis(2_600)));
        let rushed = prediction(&script, &played);
        assert!(rushed[OFFERED].within && rushed[SERVICE_LEVEL].predicted < 0.5, "{rushed:?}");
        assert!(rushed[SERVICE_LEVEL].scenario > 0.78, "{rushed:?}");

        played.not_predicted.insert("cut_off");
        assert!(!prediction(&script, &played)[OFFERED].within);

        played.admitted[regular..].fill(None);
        let refused = prediction(&script, &played);
        assert!(refused[OFFERED].range[1] as usize == regular && refused[SERVICE_LEVEL].predicted > 0.78, "{refused:?}");

        played.admitted.fill(None);
        assert_eq!(prediction(&script, &played)[OFFERED].range[1] as usize, 0);
    }
}
