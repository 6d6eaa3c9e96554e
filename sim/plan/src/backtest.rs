//! Checks the simulator on a call log: fit on its first days, predict the later ones, and compare with Erlang C and Erlang A.
//!
//! Every model gets a predicted day's actual arrivals and the agents who were there. Handle times and patience come from the
//! earlier days only. The errors are therefore those of the queueing models, not of a forecast.

mod interval;

pub use interval::Interval;

use crate::staff::formula::{Pool, service_level};
use crate::staff::workload::{FittedPool, policy, set_concurrency, span};
use serde::Serialize;
use std::collections::BTreeMap;
use thiserror::Error;
use tidegate_sim::calibrate::read::ReadReport;
use tidegate_sim::calibrate::scenario::{ScenarioError, policy_text};
use tidegate_sim::calibrate::{CalibrateError, DayNumber, Ended, History, Observed, calibrate};
use tidegate_sim::erlang::ErlangError;
use tidegate_sim::floor::{Setup, SetupError};
use tidegate_sim::internal::{breaks_follow_queue, strict_day};
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::{Crew, RunConfig, simulate};
use tidegate_sim::scenario::{Group, ROWS_MAX, SPAN_MAX_S, Scenario};

/// How to split the log and run the models.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Options {
    /// The weeks at the start of the log to fit on. Default: the first half, in whole weeks if the log has two.
    pub fit_weeks: Option<u32>,
    /// The service level threshold.
    pub within_s: f64,
    /// The interval of the Erlang formulas; it must divide a day.
    pub interval_s: u32,
    /// Replications of each predicted day.
    pub replications: u32,
    /// The random seed.
    pub seed: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self { fit_weeks: None, within_s: 20.0, interval_s: 1_800, replications: 10, seed: 1 }
    }
}

/// Predictions beside what happened.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Backtest {
    /// The days that were fitted.
    pub fitted: Days,
    /// The days that were predicted.
    pub predicted: Days,
    /// The service level threshold.
    pub within_s: f64,
    /// Replications of each day.
    pub replications: u32,
    /// All predicted days together.
    pub total: Comparison,
    /// Where the simulator expects the outcome of all days together; none if fewer than two days were fitted.
    pub interval: Option<Interval>,
    /// The share of the fitted shifts whose sign-ins and breaks are inferred from contacts, for lack of agent states.
    pub inferred_shifts: f64,
    /// Whether agents began their breaks mostly when nobody waited; none with too few breaks or waits to tell. Inferred breaks are
    /// simulated in full only if they did not.
    pub breaks_follow_queue: Option<bool>,
    /// Predicted minus actual, over all days together.
    pub error: Models,
    /// The mean absolute error of single days, weighted by their contacts.
    pub daily_error: Models,
    /// Each predicted day.
    pub days: Vec<Comparison>,
    /// The dates that were left out because nobody was served by a named agent.
    pub skipped: Vec<String>,
}

/// A part of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Days {
    /// The first date.
    pub from: String,
    /// The last date.
    pub until: String,
    /// Days with contacts.
    pub days: u64,
    /// Contacts offered.
    pub offered: u64,
}

/// One day, or all of them.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The date of a single day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<String>,
    /// Contacts offered.
    pub offered: u64,
    /// What happened.
    pub actual: Metrics,
    /// What the models predict.
    #[serde(flatten)]
    pub predicted: Models,
}

/// Metrics, or their errors, by model.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Models {
    /// The simulator.
    pub simulated: Metrics,
    /// Erlang C, interval by interval.
    pub erlang_c: Metrics,
    /// Erlang A, interval by interval; none if nobody abandoned on the fitted days.
    pub erlang_a: Option<Metrics>,
}

/// Averages over offered contacts.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Metrics {
    /// The share answered within the threshold.
    pub service_level: f64,
    /// The share that abandoned.
    pub abandonment: f64,
    /// The mean wait; none where the log lacks waits, or where Erlang C's queue grows without limit in some interval.
    pub mean_wait_s: Option<f64>,
}

/// Why there is no backtest.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum BacktestError {
    /// An option is out of range.
    #[error("a backtest needs a replication, a threshold of at most 24 days and an interval that divides a day")]
    Options,
    /// The split leaves one part empty.
    #[error("the log's {days} day(s) leave nothing to fit on or nothing to predict; give a longer log, or fit on fewer weeks")]
    TooShort {
        /// Days from the first contact to the last.
        days: i64,
    },
    /// No predicted day names an agent.
    #[error("the log does not name the agents, so the staffing of the predicted days is unknown; add or map an agent column")]
    NoAgents,
    /// The agent-state log is of other agents or times.
    #[error("{}", CalibrateError::UnrelatedStates)]
    UnrelatedStates,
    /// The log lacks something.
    #[error(transparent)]
    Fit(#[from] ScenarioError),
    /// The simulator refuses a day.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// A formula refuses an interval.
    #[error(transparent)]
    Formula(#[from] ErlangError),
    /// The crew was stopped.
    #[error("cancelled")]
    Cancelled,
}

/// Fits the start of the log and predicts the rest.
///
/// # Errors
/// [`BacktestError`].
pub fn backtest(log: &History, options: &Options, crew: &dyn Crew) -> Result<Backtest, BacktestError> {
    let Options { within_s, interval_s, replications, seed, .. } = *options;
    if replications == 0 || !(0.0..=SPAN_MAX_S).contains(&within_s) || !86_400_u32.is_multiple_of(interval_s) {
        return Err(BacktestError::Options);
    }
    let days: Vec<_> = log.days().filter(|(_, contacts)| contacts.iter().any(Observed::asked_for_agent)).collect();
    let (first, length) = days.first().zip(days.last()).map_or((0, 0), |(first, last)| (first.0.0, last.0.0 - first.0.0 + 1));
    let half = if length >= 12 { (length + 7) / 14 * 7 } else { (length + 1) / 2 };
    let split = DayNumber(first + options.fit_weeks.map_or(half, |weeks| i64::from(weeks) * 7));
    let (earlier, later) = days.split_at(days.partition_point(|(day, _)| *day < split));
    let latest = &earlier[earlier.partition_point(|(day, _)| day.0 < split.0 - interval::DAYS)..];
    let too_short = || BacktestError::TooShort { days: length };
    if later.is_empty() {
        return Err(too_short());
    }
    let streams = Streams::seeded(seed);
    let mut tally = log.tally_before(split, interval_s);
    tally.close();
    let (logged_shifts, shifts) = tally.presence.logged_shifts();
    let breaks_follow_queue = breaks_follow_queue(&tally);
    let recorded_day = if breaks_follow_queue == Some(false) { strict_day } else { History::recorded_day };
    let fitted = calibrate(tally, interval_s, ReadReport::default(), &streams)
        .map_err(|error| if error == CalibrateError::UnrelatedStates { BacktestError::UnrelatedStates } else { too_short() })?;
    let (fit, policy_text) = (FittedPool::new(&fitted), policy_text(&fitted));
    let mut policy = policy(&policy_text, &fit.slow_down)?;
    crew.reckons(Some((latest.len() + later.len()) as u64 * u64::from(replications)));

    let (mut tried, mut compared, mut skipped) = (Vec::new(), Vec::new(), Vec::new());
    for &(day, contacts) in latest.iter().chain(later) {
        let mut scenario = match recorded_day(log, day, &fitted, &policy_text, &streams) {
            Err(ScenarioError::NoAgents { .. }) => {
                skipped.extend((day >= split).then(|| day.date()));
                continue;
            }
            scenario => scenario?,
        };
        scenario.within = span(within_s);
        merge_groups(&mut scenario);
        set_concurrency(&mut scenario, &fit.slow_down);
        // A queue that the fitted days did not have is routed like the largest one.
        for name in scenario.demand.iter().map(|demand| demand.queue_name()) {
            let policy = policy.base_mut();
            if !policy.queues.iter().any(|queue| queue.name == name) {
                let mut queue = policy.queues[0].clone();
                name.clone_into(&mut queue.name);
                let needs = queue.steps.iter_mut().flat_map(|step| &mut step.any_of).flat_map(|way| &mut way.requires);
                needs.for_each(|need| name.clone_into(&mut need.skill));
                policy.skills.push(name.to_owned());
                policy.queues.push(queue);
            }
        }
        let by_formula = |patience_s| erlang(log, contacts, &scenario, &fit, patience_s, options);
        let (erlang_c, erlang_a) = (by_formula(None)?, fit.patience_s.map(|mean| by_formula(Some(mean))).transpose()?);
        let setup = Setup::from_whole(scenario.into(), &day.date(), "", policy.clone())?;
        let seed = seed ^ (day.0 as u64).wrapping_mul(0xD1B5_4A32_D192_ED03);
        let config = RunConfig { seed, replications: replications.into(), antithetic: false, precision: None, shard: (1, 1) };
        let part = simulate(&setup, &config, crew);
        if crew.stopped() {
            return Err(BacktestError::Cancelled);
        }
        let counts = part.rows().iter().flat_map(|row| &row.demands).map(|demand| demand.counts);
        let simulated = mean(counts.filter(|counts| counts.offered > 0).map(|counts| {
            let n = counts.offered as f64;
            (n, Metrics::new(counts.served_within as f64 / n, counts.abandoned as f64 / n, Some(counts.wait_ms as f64 / 1e3 / n)))
        }));
        let actual = actual(contacts, within_s);
        let part = if day < split { &mut tried } else { &mut compared };
        part.push(Comparison {
            date: Some(day.date()),
            offered: contacts.iter().filter(|contact| contact.asked_for_agent()).count() as u64,
            actual: Metrics { mean_wait_s: actual.mean_wait_s.filter(|_| log.has_all_waits(day)), ..actual },
            predicted: Models { simulated, erlang_c, erlang_a },
        });
    }
    let dates = || compared.iter().filter_map(|day| day.date.clone());
    let (from, until) = dates().next().zip(dates().next_back()).ok_or(BacktestError::NoAgents)?;
    let total = Comparison {
        date: None,
        offered: compared.iter().map(|day| day.offered).sum(),
        actual: mean(compared.iter().map(|day| (day.offered as f64, day.actual))),
        predicted: Models::mean(&compared, |_, predicted| predicted),
    };
    Ok(Backtest {
        fitted: Days { from: fitted.from.clone(), until: fitted.until.clone(), days: fitted.days, offered: fitted.asked },
        predicted: Days { from, until, days: compared.len() as u64, offered: total.offered },
        within_s,
        replications,
        interval: Interval::around(total.predicted.simulated, &tried),
        inferred_shifts: 1.0 - logged_shifts as f64 / shifts.max(1) as f64,
        breaks_follow_queue,
        error: Models::mean(std::slice::from_ref(&total), |actual, predicted| predicted.minus(actual, |error| error)),
        daily_error: Models::mean(&compared, |actual, predicted| predicted.minus(actual, f64::abs)),
        total,
        days: compared,
        skipped,
    })
}

impl Metrics {
    fn new(service_level: f64, abandonment: f64, mean_wait_s: Option<f64>) -> Self {
        Self { service_level, abandonment, mean_wait_s }
    }

    fn minus(self, other: Self, then: fn(f64) -> f64) -> Self {
        let wait_s = self.mean_wait_s.zip(other.mean_wait_s).map(|(own, other)| then(own - other));
        Self::new(then(self.service_level - other.service_level), then(self.abandonment - other.abandonment), wait_s)
    }
}

impl Models {
    /// The mean over days, by their contacts, of a function of the actual and the predicted metrics.
    fn mean(days: &[Comparison], of: impl Fn(Metrics, Metrics) -> Metrics) -> Self {
        let by = |model: fn(&Self) -> Option<Metrics>| {
            mean(days.iter().filter_map(|day| Some((day.offered as f64, of(day.actual, model(&day.predicted)?)))))
        };
        Self {
            simulated: by(|models| Some(models.simulated)),
            erlang_c: by(|models| Some(models.erlang_c)),
            erlang_a: days.iter().all(|day| day.predicted.erlang_a.is_some()).then(|| by(|models| models.erlang_a)),
        }
    }
}

/// The weighted mean.
fn mean(parts: impl Iterator<Item = (f64, Metrics)>) -> Metrics {
    let (mut weights, mut sum) = (0.0, Metrics::new(0.0, 0.0, Some(0.0)));
    for (weight, part) in parts {
        weights += weight;
        sum.service_level += weight * part.service_level;
        sum.abandonment += weight * part.abandonment;
        sum.mean_wait_s = sum.mean_wait_s.zip(part.mean_wait_s).map(|(sum, wait_s)| sum + weight * wait_s);
    }
    Metrics::new(sum.service_level / weights, sum.abandonment / weights, sum.mean_wait_s.map(|sum| sum / weights))
}

fn actual(contacts: &[Observed], within_s: f64) -> Metrics {
    mean(contacts.iter().filter_map(|contact| {
        let wait_s = contact.waited_ms()? as f64 / 1e3;
        let abandoned = matches!(contact.ended, Ended::Abandoned { .. });
        Some((1.0, Metrics::new(f64::from(!abandoned && wait_s <= within_s), f64::from(abandoned), Some(wait_s))))
    }))
}

/// A day by formula: each interval in steady state, with its actual contacts and its average number of agents at work.
fn erlang(
    log: &History,
    contacts: &[Observed],
    scenario: &Scenario,
    fit: &FittedPool<'_>,
    patience_s: Option<f64>,
    options: &Options,
) -> Result<Metrics, ErlangError> {
    let mut intervals: BTreeMap<u32, BTreeMap<&str, f64>> = BTreeMap::new();
    for contact in contacts.iter().filter(|contact| contact.asked_for_agent()) {
        let classes = intervals.entry(contact.asked.of_day_ms() / 1_000 / options.interval_s).or_default();
        *classes.entry(log.known_names().class_name(contact.class)).or_default() += 1.0;
    }
    let length_s = f64::from(options.interval_s);
    let each = intervals.into_iter().map(|(i, classes)| {
        let (from_s, offered) = (f64::from(i) * length_s, classes.values().sum::<f64>());
        let at_work = |group: &Group| crate::staffing::at_work(&group.staffing, from_s * 1e3, (from_s + length_s) * 1e3);
        let agents: f64 = scenario.group.iter().map(at_work).sum();
        let aht_s = fit.aht_s(classes.into_iter(), (from_s / 3_600.0) as usize);
        let pool = Pool { per_second: offered / length_s, aht_s, slow_down: &fit.slow_down, patience_s };
        // With next to nobody there, everybody abandons or waits without end.
        let queue = if agents >= 0.01 { pool.with(agents)? } else { None };
        let unserved = Metrics::new(0.0, f64::from(patience_s.is_some()), patience_s);
        let of = |queue| Metrics::new(service_level(&queue, options.within_s), queue.p_abandon(), Some(queue.mean_wait()));
        Ok((offered, queue.map_or(unserved, of)))
    });
    each.collect::<Result<Vec<_>, _>>().map(|each| mean(each.into_iter()))
}

/// A recorded day has a group for each agent. Where that is too many, agents with the same skills lose their own speed and merge.
fn merge_groups(scenario: &mut Scenario) {
    if scenario.group.len() <= ROWS_MAX {
        return;
    }
    let mut merged: BTreeMap<_, Group> = BTreeMap::new();
    for mut group in std::mem::take(&mut scenario.group) {
        let shifts = std::mem::take(&mut group.staffing.shift);
        group.handle_factor.clear();
        merged.entry(group.skills.clone()).or_insert(group).staffing.shift.extend(shifts);
    }
    scenario.group = merged.into_values().collect();
}
