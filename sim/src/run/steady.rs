//! A run read as a steady state: when it had warmed up, what one long replication says, and figures with less noise.
//!
//! Warm-up and batch means read the number waiting, interval by interval. The controls are Erlang's: each demand's customers meet a pool of their
//! own once more, by the same random numbers but with exponential times, of which formula A knows the mean wait exactly. By how much that pool was
//! lucky in a replication tells how lucky the real floor was ([`control`]). The pool only has to resemble the floor: a poor likeness gains less,
//! and errs no more.
//!
//! It refuses to know who plays replications, and gives no controls where rates change: no formula is exact there.

use super::{Figure, Outcome, Part, observations};
use crate::erlang::{self, Agents, Patience, Waiting};
use crate::floor::{Replication, Setup};
use crate::output::{Interval, Moments, OutputError, WarmUp, batch_means, control, mean_interval, mser5};
use crate::report::Counts;
use crate::scenario::{Arrivals, parse};
use serde::Serialize;
use std::fmt::Write;

/// Batches of a run.
const BATCHES: usize = 20;
/// Groups of observations that are left out in turn.
const GROUPS_MAX: usize = 100;
/// A pool forgets its empty beginning as exp(−t / its longest mean time): the warm-up must be so many of those.
const FORGETS: f64 = 15.0;

/// What a run says as a steady state; each part says instead why it cannot be had.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Steady {
    /// By MSER-5 and batch means.
    #[serde(serialize_with = "or_why")]
    pub settled: Result<Settled, String>,
    /// By Erlang control variates.
    #[serde(serialize_with = "or_why")]
    pub controlled: Result<Controls, String>,
}

/// The run behind its warm-up.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Settled {
    /// Seconds from the start after which the number waiting has settled.
    pub warm_up_s: f64,
    /// Number waiting from then on; `n` are batches, so that one replication has an interval too.
    pub waiting: Figure,
}

/// Figures of all contacts, adjusted.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Controls {
    /// Mean wait of the offered, in seconds.
    pub wait_s: Figure,
    /// Hung up, of the offered.
    pub abandoned_share: Figure,
    /// Served within the acceptable wait, of the offered.
    pub served_within_of_offered: Figure,
    /// Share of the mean wait's variance that the controls took away.
    pub explained: f64,
}

impl Steady {
    /// Of the outcome of a setup. `play` plays the same replications of another one, once at most; that costs about as much again.
    pub fn of(setup: &Setup, outcome: &Outcome, play: impl FnOnce(&Setup) -> Part) -> Self {
        Self { settled: settled(setup, outcome), controlled: controlled(setup, outcome, play) }
    }
}

/// The figures, or `{"why_not": …}`.
fn or_why<T: Serialize, S: serde::Serializer>(part: &Result<T, String>, serializer: S) -> Result<S::Ok, S::Error> {
    match part {
        Ok(figures) => figures.serialize(serializer),
        Err(why) => serializer.collect_map([("why_not", why)]),
    }
}

fn figure(interval: Interval) -> Figure {
    Figure { mean: Some(interval.estimate), ci95: Some([interval.low, interval.high]), n: interval.count }
}

fn settled(setup: &Setup, outcome: &Outcome) -> Result<Settled, String> {
    let (scenario, report) = (setup.scenario(), &outcome.report);
    // Whole intervals that were counted.
    let first = (scenario.warm_up.seconds() / report.interval_s).ceil() as usize;
    let end = ((scenario.length.seconds() - scenario.cool_down.seconds()) / report.interval_s) as usize;
    let waiting: Vec<f64> = report.intervals.iter().take(end).skip(first).map(|one| one.waiting.mean.unwrap_or(0.0)).collect();
    let few = |_| format!("{} intervals are too few: lengthen the scenario, or make its grid finer", waiting.len());
    let WarmUp::Ends(cut) = mser5(&waiting).map_err(few)? else {
        return Err("the number waiting has not settled within the first half: lengthen the scenario, or add agents".into());
    };
    let rest = batch_means(&waiting[cut..], BATCHES, 0.95).map_err(few)?;
    Ok(Settled { warm_up_s: (first + cut) as f64 * report.interval_s, waiting: figure(rest) })
}

/// Erlang's pool for one demand; times in seconds.
struct Pool {
    per_second: f64,
    handle_s: f64,
    patience_s: f64,
    agents: u32,
}

fn pools(setup: &Setup, outcome: &Outcome) -> Result<Vec<Pool>, String> {
    let (scenario, report) = (setup.scenario(), &outcome.report);
    let staffed: f64 = report.groups.iter().filter_map(|group| group.staffed.mean).sum();
    let busy: f64 = report.groups.iter().filter_map(|group| Some(group.staffed.mean? * group.occupancy.mean?)).sum();
    let counted_s = counted_s(setup);
    let pool = |(demand, seen): (&crate::scenario::Demand, &super::DemandReport)| {
        let is_steady = |arrivals: &&Arrivals| arrivals.busyness.is_none() && arrivals.phase.is_empty() && arrivals.backlog == 0;
        let rate = demand.arrivals.as_ref().filter(is_steady).and_then(|arrivals| arrivals.rate);
        let rate = rate.ok_or_else(|| format!("the demand \"{}\" does not come at one constant rate", demand.name))?;
        let [load, served, waiting, abandoned] =
            [seen.load, seen.served, seen.waiting, seen.abandoned].map(|f| f.mean.unwrap_or(0.0));
        if load <= 0.0 || served <= 0.0 || busy <= 0.0 {
            return Err(format!("no agent served the demand \"{}\"", demand.name));
        }
        // In whole milliseconds, as a scenario has them.
        let whole = |seconds: f64| (seconds * 1_000.0).round().max(1.0) / 1_000.0;
        let handle_s = whole(load * counted_s / served);
        let longest_s = scenario.warm_up.seconds() / FORGETS;
        if handle_s > longest_s {
            return Err(format!(
                "warm_up is too short for the formula: make it {:.0}min or more",
                (FORGETS * handle_s / 60.0).ceil() + 1.0
            ));
        }
        let patience_s = whole(if abandoned > 0.0 { (waiting * counted_s / abandoned).min(longest_s) } else { longest_s });
        Ok(Pool { per_second: rate.in_a_second(), handle_s, patience_s, agents: (load * staffed / busy).round().max(1.0) as u32 })
    };
    scenario.demand.iter().zip(&report.demands).map(pool).collect()
}

fn counted_s(setup: &Setup) -> f64 {
    let scenario = setup.scenario();
    scenario.length.seconds() - scenario.warm_up.seconds() - scenario.cool_down.seconds()
}

/// The pools as a scenario. Streams go by a demand's place, so each meets the customers of the real one.
fn companion(setup: &Setup, pools: &[Pool]) -> Result<Setup, String> {
    let real = setup.scenario();
    let [length, warm_up, cool_down] = [real.length, real.warm_up, real.cool_down].map(|span| span.seconds());
    let skills: Vec<String> = (0..pools.len()).map(|at| format!("p{at}")).collect();
    let mut policy = format!("name = 'e'\ndefault_queue = 'p0'\ndefault_class = 'c'\nskills = {skills:?}\n[[class]]\nname = 'c'\n");
    let mut tables = String::new();
    for (name, Pool { per_second, handle_s, patience_s, agents }) in skills.iter().zip(pools) {
        let _string = write!(
            policy,
            "[[queue]]\nname = '{name}'\nlength_max = 1000000\n[[queue.step]]\nname = 'own'\nrequires = {{ {name} = 1 }}\n"
        );
        let _string = write!(
            tables,
            "[[demand]]\nname = '{name}'\narrivals = {{ rate = '{per_second}/s' }}\nhandle = {{ kind = 'exponential', mean = '{handle_s}s' }}\n\
             patience = {{ kind = 'exponential', mean = '{patience_s}s' }}\n\
             [[group]]\nname = '{name}'\nskills = {{ {name} = 1 }}\nstaffing = {{ agents = {agents} }}\n"
        );
    }
    let text = format!(
        "name = 'e'\npolicy = 'e'\nlength = '{length}s'\nwarm_up = '{warm_up}s'\ncool_down = '{cool_down}s'\ngrid = '{}s'\n{tables}",
        real.grid.seconds()
    );
    let scenario = parse("Erlang's pools", &text).map_err(|faults| faults.to_string())?;
    let pools = Setup::new(scenario, "Erlang's pools", &text, "their policy", &policy).map_err(|error| error.to_string())?;
    Ok(pools.in_step_with(real))
}

fn controlled(setup: &Setup, outcome: &Outcome, play: impl FnOnce(&Setup) -> Part) -> Result<Controls, String> {
    let pools = pools(setup, outcome)?;
    let (mut known_offered, mut known_wait_ms) = (0.0, 0.0);
    for pool in &pools {
        let patience = Patience::Exponential { mean: pool.patience_s };
        let solved =
            || Waiting::new(Agents::new(f64::from(pool.agents))?, erlang::Demand::new(pool.per_second, pool.handle_s)?, patience);
        let offered = pool.per_second * counted_s(setup);
        known_offered += offered;
        known_wait_ms += offered * 1_000.0 * solved().map_err(|error| error.to_string())?.mean_wait();
    }
    let beside = play(&companion(setup, &pools)?);
    if !beside.rows().iter().map(|row| row.number).eq(outcome.replications.iter().map(|row| row.number)) {
        return Err("the run was stopped before Erlang's pools had been played".into());
    }
    // Of a replication, observation by observation.
    let each = |rows: &[Replication], of: fn(&Counts) -> u64| -> Vec<f64> {
        let sum = |rows: &[Replication]| rows.iter().flat_map(|row| &row.demands).map(|demand| of(&demand.counts)).sum::<u64>();
        observations(rows, outcome.antithetic).map(|rows| sum(rows) as f64 / rows.len() as f64).collect()
    };
    let (lucky_wait, lucky_offered) = (each(beside.rows(), |counts| counts.wait_ms), each(beside.rows(), |counts| counts.offered));
    let controls = [(&lucky_wait[..], known_wait_ms), (&lucky_offered[..], known_offered)];
    let offered = each(&outcome.replications, |counts| counts.offered);
    let all: f64 = offered.iter().sum();
    // A ratio is linear in what each observation has above its part (the delta method).
    let adjusted = |of, scale: f64| {
        let sums = each(&outcome.replications, of);
        let (ratio, mean) = (sums.iter().sum::<f64>() / all, all / offered.len() as f64);
        let linear: Vec<f64> = sums.iter().zip(&offered).map(|(sum, n)| scale * (ratio + (sum - ratio * n) / mean)).collect();
        jackknifed(&linear, &controls).map_err(|error| error.to_string())
    };
    let (wait_s, explained) = adjusted(|counts| counts.wait_ms, 0.001)?;
    Ok(Controls {
        wait_s,
        abandoned_share: adjusted(|counts| counts.abandoned, 1.0)?.0,
        served_within_of_offered: adjusted(|counts| counts.served_within, 1.0)?.0,
        explained,
    })
}

/// The adjusted figure, and the share of variance that is explained. Waits are skewed and scatter more on bad days, so the regression's own
/// interval is too short; this one is of the estimates that each leave a group of observations out (Nelson 1990).
fn jackknifed(figures: &[f64], controls: &[(&[f64], f64); 2]) -> Result<(Figure, f64), OutputError> {
    let whole = control(figures, controls, 0.95)?;
    let groups = figures.len().min(GROUPS_MAX);
    let pseudo = |group: usize| {
        let without =
            |all: &[f64]| -> Vec<f64> { (0..).zip(all).filter(|(at, _)| at % groups != group).map(|(_, one)| *one).collect() };
        let [first, second] = controls.map(|(all, _)| without(all));
        let rest = control(&without(figures), &[(&first, controls[0].1), (&second, controls[1].1)], 0.95)?;
        Ok(groups as f64 * whole.interval.estimate - (groups - 1) as f64 * rest.interval.estimate)
    };
    let values = (0..groups).map(pseudo).collect::<Result<Vec<f64>, OutputError>>()?;
    let interval = mean_interval(&Moments::of(values)?, 0.95)?;
    Ok((Figure { n: figures.len() as u64, ..figure(interval) }, whole.explained))
}
