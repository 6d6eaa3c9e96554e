//! One day by every model, hour by hour, beside what happened.

use super::{BacktestError, Comparison, Metrics, Models, Options, mean};
use crate::agents::Fit;
use crate::staff::formula::{Pool, service_level};
use crate::staff::workload::FittedPool;
use std::collections::BTreeMap;
use tidegate_sim::calibrate::scenario::ScenarioError;
use tidegate_sim::calibrate::{DayNumber, Ended, History, Observed};
use tidegate_sim::erlang::ErlangError;
use tidegate_sim::run::{Crew, RunConfig, simulate};
use tidegate_sim::scenario::Scenario;

const HOUR_S: u32 = 3_600;

/// A predicted day.
pub(crate) struct Predicted {
    pub day: Comparison,
    /// The hours that had contacts, each with the agents who were on shift.
    pub hours: Vec<(f64, Comparison)>,
}

/// Metrics by hour, each with its weight.
type ByHour = BTreeMap<u32, Vec<(f64, Metrics)>>;

/// Predicts a day from its arrivals and shifts; `None` if it names no agent.
pub(crate) fn predict(
    log: &History,
    fit: &Fit<'_>,
    day: DayNumber,
    options: &Options,
    crew: &dyn Crew,
) -> Result<Option<Predicted>, BacktestError> {
    let setup = match fit.setup(day, options.within_s) {
        Err(BacktestError::Fit(ScenarioError::NoAgents { .. })) => return Ok(None),
        setup => setup?,
    };
    let seed = options.seed ^ (day.0 as u64).wrapping_mul(0xD1B5_4A32_D192_ED03);
    let config = RunConfig { seed, replications: options.replications.into(), antithetic: false, precision: None, shard: (1, 1) };
    let part = simulate(&setup, &config, crew);
    if crew.stopped() {
        return Err(BacktestError::Cancelled);
    }
    let scenario = setup.scenario();
    let mut simulated = ByHour::new();
    for (at, sums) in part.series().intervals.iter().enumerate().filter(|(_, sums)| sums.served_within.y > 0) {
        let offered = sums.served_within.y as f64;
        let wait_s = Some(sums.wait_ms.x as f64 / 1e3 / offered);
        let metrics = Metrics::new(sums.served_within.x as f64 / offered, sums.abandoned.x as f64 / offered, wait_s);
        simulated.entry((at as f64 * scenario.grid.seconds()) as u32 / HOUR_S).or_default().push((offered, metrics));
    }
    let contacts = fit.contacts(day);
    let pool = FittedPool::new(&fit.calibration);
    // The formulas know no pauses, so they get the fitted weeks' breaks as shrinkage.
    let breaks = fit.calibration.presence.as_ref().filter(|_| fit.pauses.is_some()).map_or(0.0, |presence| presence.break_share);
    let by_formula = |patience_s| erlang(log, contacts, scenario, &pool, (patience_s, 1.0 - breaks), options);
    let erlang_c = by_formula(None)?;
    let erlang_a = pool.patience_s.map(|mean| by_formula(Some(mean))).transpose()?;
    let mut actual = ByHour::new();
    for (contact, waited_ms) in contacts.iter().filter_map(|contact| Some((contact, contact.waited_ms()?))) {
        let wait_s = waited_ms as f64 / 1e3;
        let abandoned = matches!(contact.ended, Ended::Abandoned { .. });
        let is_in_time = !abandoned && wait_s <= options.within_s;
        let metrics = Metrics::new(f64::from(is_in_time), f64::from(abandoned), log.has_all_waits(day).then_some(wait_s));
        actual.entry(hour_of(contact)).or_default().push((1.0, metrics));
    }
    let hours = actual.iter().map(|(hour, contacts)| {
        let of = |model: &ByHour| model.get(hour).map(|parts| mean(parts.iter().copied()));
        // The simulator counts a contact when it ends, and one that nobody serves or gives up never does.
        let unserved = Metrics::new(0.0, 0.0, None);
        let predicted = Models {
            simulated: of(&simulated).unwrap_or(unserved),
            erlang_c: of(&erlang_c).unwrap_or(unserved),
            erlang_a: erlang_a.as_ref().and_then(of),
        };
        let compared = Comparison { date: None, offered: contacts.len() as u64, actual: mean(contacts.iter().copied()), predicted };
        (at_work(scenario, hour * HOUR_S, HOUR_S), compared)
    });
    let hours: Vec<(f64, Comparison)> = hours.collect();
    let all: Vec<Comparison> = hours.iter().map(|(_, hour)| hour.clone()).collect();
    Ok(Some(Predicted { day: Comparison { date: Some(day.date()), ..Comparison::of_all(&all) }, hours }))
}

fn hour_of(contact: &Observed) -> u32 {
    contact.asked.of_day_ms() / 1_000 / HOUR_S
}

fn at_work(scenario: &Scenario, from_s: u32, length_s: u32) -> f64 {
    let [from_ms, until_ms] = [from_s, from_s + length_s].map(|seconds| f64::from(seconds) * 1e3);
    scenario.group.iter().map(|group| crate::staffing::at_work(&group.staffing, from_ms, until_ms)).sum()
}

/// A day by formula: each interval in steady state, with its actual contacts and the share `presence` of its agents on shift.
fn erlang(
    log: &History,
    contacts: &[Observed],
    scenario: &Scenario,
    fit: &FittedPool<'_>,
    (patience_s, presence): (Option<f64>, f64),
    options: &Options,
) -> Result<ByHour, ErlangError> {
    let mut intervals: BTreeMap<u32, Vec<&Observed>> = BTreeMap::new();
    for contact in contacts.iter().filter(|contact| contact.asked_for_agent()) {
        intervals.entry(contact.asked.of_day_ms() / 1_000 / options.interval_s).or_default().push(contact);
    }
    let mut hours = ByHour::new();
    for (at, contacts) in intervals {
        let from_s = at * options.interval_s;
        let agents = presence * at_work(scenario, from_s, options.interval_s);
        let classes = contacts.iter().map(|contact| (log.known_names().class_name(contact.class), 1.0));
        let aht_s = fit.aht_s(classes, (from_s / HOUR_S) as usize);
        let per_second = contacts.len() as f64 / f64::from(options.interval_s);
        let pool = Pool { per_second, aht_s, slow_down: &fit.slow_down, patience_s };
        // With next to nobody there, everybody abandons or waits without end.
        let queue = if agents >= 0.01 { pool.with(agents)? } else { None };
        let unserved = Metrics::new(0.0, f64::from(patience_s.is_some()), patience_s);
        let of = |queue| Metrics::new(service_level(&queue, options.within_s), queue.p_abandon(), Some(queue.mean_wait()));
        let metrics = queue.map_or(unserved, of);
        contacts.into_iter().for_each(|contact| hours.entry(hour_of(contact)).or_default().push((1.0, metrics)));
    }
    Ok(hours)
}
