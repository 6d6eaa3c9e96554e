//! Runs: many replications of a setup, played by however many hands, added up to one result.
//!
//! Replications are independent by their streams and everything kept of them is an integer, so a [`Part`] is a sum that does not
//! depend on who played what in which order: one thread or seven, one shard or eight, the result and its digest are the same
//! bytes. Threads are the caller's ([`Crew`]); this module knows none. Numbers are handed out in order and what was begun is
//! finished, so an interrupted run is a complete one of fewer replications, not a choice of the quick ones. Two replications that
//! mirror each other are one observation ([`observations`]): one hand plays both, one shard has both, and intervals rest on pairs.
//!
//! [`Outcome`] is what a run leaves (and the file that shards leave to be merged), [`Report`] what people read of it.

mod bands;
mod blocking;
pub(crate) mod campaigns;
mod fairness;
mod figure;
mod outcome;
mod report;
mod series;
mod steady;
mod waits;

pub use bands::{BAND, IntervalShares, Place, Shares};
pub use blocking::Blocking;
pub use campaigns::{CampaignReport, CampaignRuns};
pub use fairness::{FairnessGoal, FairnessReport, FairnessSums, GoalReport};
pub use figure::{Figure, PairSums};
pub use outcome::{MergeError, Outcome, ReadError};
pub use report::{
    ClassReport, DemandReport, GroupReport, IntervalBands, IntervalReport, LevelCounts, Percentiles, Report, ServiceLevels,
    WaitReport,
};
pub use series::{IntervalSums, SeriesSums};
pub use steady::{Controls, Settled, Steady};
pub use waits::{StepSums, WaitSums};

use crate::floor::{Replication, Setup};
use crate::report::Tally;
use std::collections::BTreeSet;

/// How a run is to be made.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RunConfig {
    /// The seed.
    pub seed: u64,
    /// Replications in all, over all shards; at most so many with `precision`.
    pub replications: u64,
    /// Mirror the draws of every second replication: numbers 2k and 2k + 1 are one observation.
    pub antithetic: bool,
    /// Stop when the mean wait and the service level of all contacts are known to this relative half-width (95 %).
    pub precision: Option<f64>,
    /// Which part of how many, the first is 1 of n: every n-th replication, or pair of them.
    pub shard: (u64, u64),
}

/// Replications in order of their numbers as independent observations: each by itself, or two that mirror each other together.
pub fn observations(rows: &[Replication], antithetic: bool) -> impl Iterator<Item = &[Replication]> {
    rows.chunk_by(move |one, next| antithetic && one.number / 2 == next.number / 2)
}

/// Sums over some replications.
#[derive(Clone, Debug)]
pub struct Part {
    tallies: Vec<Tally>,
    series: SeriesSums,
    by_demand: Vec<SeriesSums>,
    fairness: Vec<FairnessSums>,
    /// Which demands' waits are told together, and these.
    together: Vec<Vec<usize>>,
    waits: Vec<WaitSums>,
    rows: Vec<Replication>,
    campaigns: CampaignRuns,
}

/// The demands whose waits are told together: all, each by itself, those of each class in the order of names.
fn told_together(classes: &[String]) -> Vec<Vec<usize>> {
    let of = |class: &String| (0..classes.len()).filter(|demand| classes[*demand] == *class).collect();
    let named: BTreeSet<&String> = classes.iter().collect();
    let each = (0..classes.len()).map(|demand| vec![demand]);
    std::iter::once((0..classes.len()).collect()).chain(each).chain(named.into_iter().map(of)).collect()
}

/// The customer class of each demand.
fn classes(setup: &Setup) -> Vec<String> {
    let usual = &setup.policy().default_class;
    setup.scenario().demand.iter().map(|demand| demand.class.as_ref().unwrap_or(usual).clone()).collect()
}

impl Part {
    /// Nothing yet.
    pub fn new(setup: &Setup) -> Self {
        let fairness = vec![FairnessSums::default(); setup.scenario().group.len()];
        let series = SeriesSums::new(setup.intervals());
        let together = told_together(&classes(setup));
        let waits = vec![WaitSums::default(); together.len()];
        let names = setup.scenario.campaigns.iter().map(|campaign| campaign.name.clone()).collect();
        let campaigns = CampaignRuns { names, ..CampaignRuns::default() };
        Self { tallies: setup.tallies(), series, by_demand: Vec::new(), fairness, together, waits, rows: Vec::new(), campaigns }
    }

    /// Plays the replication of this number and adds it; with `antithetic` the one that mirrors it, too, if the run has it.
    pub fn play(&mut self, setup: &Setup, config: &RunConfig, number: u64) {
        let last = if config.antithetic && number + 1 < config.replications { number | 1 } else { number };
        let mut rows: Vec<Replication> =
            (number..=last).map(|number| setup.replicate(config.seed, number, config.antithetic, &mut self.tallies)).collect();
        let campaigns = rows.iter_mut().map(|row| std::mem::take(&mut row.campaigns));
        self.campaigns.replications.extend((number..).zip(campaigns).filter(|(_, campaigns)| !campaigns.is_empty()));
        let series: Vec<_> = rows.iter_mut().map(|row| std::mem::take(&mut row.series)).collect();
        self.series.add(&series);
        for (group, sums) in self.fairness.iter_mut().enumerate() {
            let each: Vec<_> = rows.iter().filter_map(|row| row.fairness.get(group).copied()).collect();
            sums.add(&each);
        }
        for demand in 0..rows[0].by_demand.len() {
            let series: Vec<_> = rows.iter_mut().map(|row| std::mem::take(&mut row.by_demand[demand])).collect();
            if self.by_demand.len() == demand {
                self.by_demand.push(SeriesSums::new(series[0].len()));
            }
            self.by_demand[demand].add(&series);
        }
        for (demands, sums) in self.together.iter().zip(&mut self.waits) {
            sums.add(rows.iter().flat_map(|row| demands.iter().map(|demand| &row.waits[*demand])));
        }
        for row in &mut rows {
            (row.fairness, row.by_demand, row.waits) = Default::default();
        }
        self.rows.extend(rows);
    }

    /// Adds what another part has.
    pub fn merge(&mut self, other: Self) {
        for (mine, theirs) in self.tallies.iter_mut().zip(&other.tallies) {
            mine.merge(theirs);
        }
        self.series.merge(&other.series);
        self.fairness.iter_mut().zip(&other.fairness).for_each(|(mine, theirs)| mine.merge(theirs));
        self.waits.iter_mut().zip(&other.waits).for_each(|(mine, theirs)| mine.merge(theirs));
        if self.by_demand.is_empty() {
            self.by_demand = other.by_demand;
        } else {
            self.by_demand.iter_mut().zip(&other.by_demand).for_each(|(mine, theirs)| mine.merge(theirs));
        }
        self.campaigns.merge(other.campaigns);
        self.rows.extend(other.rows);
        self.rows.sort_by_key(|row| row.number);
    }

    /// The replications, in order of their numbers once merged.
    pub fn rows(&self) -> &[Replication] {
        &self.rows
    }

    /// What each outbound campaign did.
    pub fn campaigns(&self) -> &CampaignRuns {
        &self.campaigns
    }

    /// Sums by interval, all demands together.
    pub fn series(&self) -> &SeriesSums {
        &self.series
    }

    /// Sums by interval of each demand; empty unless the setup keeps them ([`Setup::by_demand`]), and before the first replication.
    pub fn by_demand(&self) -> &[SeriesSums] {
        &self.by_demand
    }
}

/// Whoever plays replications: one hand or many. Each hand makes a part of its own and takes numbers in order until there are
/// none, or until it is told to stop; what it has begun it finishes. A number may stand for a pair ([`Part::play`]).
pub trait Crew {
    /// Plays these numbers and gives the parts.
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part>;

    /// Whether somebody wants the run to end early.
    fn stopped(&self) -> bool;

    /// Hears how many replications a run to a precision will have had at its end, by the intervals reached so far; `None` while
    /// these say nothing.
    fn reckons(&self, _in_all: Option<u64>) {}
}

/// One hand: the caller's own thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alone;

impl Crew for Alone {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let mut part = new_part();
        numbers.iter().for_each(|number| play(&mut part, *number));
        vec![part]
    }

    fn stopped(&self) -> bool {
        false
    }
}

/// Replications between two looks at the precision: fixed, so that the end does not depend on the crew.
const ROUND: u64 = 20;

/// Makes the run.
pub fn simulate(setup: &Setup, config: &RunConfig, crew: &dyn Crew) -> Part {
    let (shard, shards) = (config.shard.0 - 1, config.shard.1);
    let together = if config.antithetic { 2 } else { 1 };
    let mine: Vec<u64> =
        (0..config.replications).step_by(together).filter(|number| number / together as u64 % shards == shard).collect();
    let mut whole = Part::new(setup);
    let round = if config.precision.is_some() { ROUND as usize / together } else { mine.len().max(1) };
    if config.precision.is_some() {
        crew.reckons(None);
    }
    for numbers in mine.chunks(round) {
        for part in crew.play(numbers, &|| Part::new(setup), &|part, number| part.play(setup, config, number)) {
            whole.merge(part);
        }
        let more = config.precision.map(|wanted| more(&whole, config.antithetic, wanted));
        if crew.stopped() || more == Some(None) {
            break;
        }
        if let Some(Some(times)) = more {
            let rounds = (whole.rows.len() as f64 * times / ROUND as f64).ceil();
            crew.reckons(times.is_finite().then(|| (rounds as u64 * round as u64).min(mine.len() as u64)));
        }
    }
    whole
}

/// How many times as many replications it takes until both figures are known to this relative half-width, which falls with their
/// root; `None` when they are. Stopping on a width that is itself estimated costs a little coverage (Chow and Robbins 1965).
fn more(part: &Part, antithetic: bool, wanted: f64) -> Option<f64> {
    let all = |of: fn(&crate::report::Counts) -> u64| {
        move |rows: &[Replication]| rows.iter().flat_map(|row| &row.demands).map(|demand| of(&demand.counts)).sum::<u64>()
    };
    let offered = all(|counts| counts.offered);
    let figures = [all(|counts| counts.wait_ms), all(|counts| counts.served_within)].into_iter().filter_map(|of| {
        let figure = Figure::ratio(observations(&part.rows, antithetic).map(|rows| (of(rows), offered(rows))), 1.0);
        let aim = wanted * figure.mean.unwrap_or(0.0).abs();
        match figure.half_width() {
            Some(half) if half <= aim => None,
            Some(half) => Some((half / aim) * (half / aim)),
            None => Some(f64::INFINITY),
        }
    });
    figures.max_by(f64::total_cmp)
}
