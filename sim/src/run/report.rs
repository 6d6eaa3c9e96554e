//! What people and programs read of a run: figures with intervals, by demand, by group, by interval.
//!
//! Service level has three names ([`ServiceLevels`]); waits stand with their percentiles, of all contacts of all replications together. Intervals are over
//! independent observations, see [`super::observations`], those of percentiles included.

use super::bands::{BAND, IntervalShares};
use super::fairness::{FairnessReport, FairnessSums};
use super::figure::Figure;
use super::series::{IntervalSums, SeriesSums};
use super::waits::{StepSums, WaitSums};
use crate::floor::{DemandOutcome, GroupOutcome, Replication};
use crate::report::{Counts, Tally, WaitFigures};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A run in figures.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// All demands together.
    pub all: DemandReport,
    /// By demand.
    pub demands: Vec<DemandReport>,
    /// Waits by customer class.
    #[serde(default)]
    pub classes: Vec<ClassReport>,
    /// By group of agents.
    pub groups: Vec<GroupReport>,
    /// Length of an interval in seconds.
    pub interval_s: f64,
    /// By interval.
    pub intervals: Vec<IntervalReport>,
}

/// Contacts in figures; numbers are a replication.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DemandReport {
    /// The demand; "all" for all of them.
    pub name: String,
    /// Its customer class; empty for all of them.
    #[serde(default)]
    pub class: String,
    /// Contacts that came, with AI agents or people.
    pub contacts: Figure,
    /// Asked for a person.
    pub offered: Figure,
    /// Of these, served.
    pub served: Figure,
    /// Of these, hung up waiting.
    pub abandoned: Figure,
    /// Hung up, of the offered.
    pub abandoned_share: Figure,
    /// Contained by AI agents alone.
    pub contained: Figure,
    /// Handed over by AI agents that were not sure of an answer.
    #[serde(default)]
    pub abstained: Figure,
    /// Had to wait for a turn with AI agents, because what these may ask in a minute was spent,
    #[serde(default)]
    pub stood_in_line: Figure,
    /// and went to people because that took too long.
    #[serde(default)]
    pub over_budget: Figure,
    /// Came again after hanging up.
    pub redials: Figure,
    /// Came again after being served or contained.
    pub repeats: Figure,
    /// Handed on to another agent.
    #[serde(default)]
    pub transfers: Figure,
    /// Mean wait for the next agent after being handed on, in seconds. It is in no other wait.
    #[serde(default)]
    pub wait_again_s: Figure,
    /// Hung up in such a wait, of these waits.
    #[serde(default)]
    pub left_again_share: Figure,
    /// Took the offer to be called back.
    #[serde(default)]
    pub callbacks: Figure,
    /// Waited longer than the promise, of the offered.
    pub late_share: Figure,
    /// Service level.
    pub service_level: ServiceLevels,
    /// Wait of the offered, in seconds.
    pub wait_s: WaitReport,
    /// Wait of the served (speed of answer), in seconds.
    pub answer_s: WaitReport,
    /// Number waiting, on average over time.
    pub waiting: Figure,
    /// Agents' time on them as a number of agents: the load, in Erlang.
    pub load: Figure,
}

/// How long the customers of one class waited.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClassReport {
    /// The policy's class.
    pub name: String,
    /// Wait of those who asked for a person, in seconds.
    pub wait_s: WaitReport,
}

/// "Service level" alone is ambiguous: three variants by name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceLevels {
    /// The acceptable wait in seconds; of the first demand, for all.
    pub within_s: f64,
    /// Served within it, of the offered.
    pub served_within_of_offered: Figure,
    /// Served within it, of the served.
    pub served_within_of_served: Figure,
    /// Left the queue within it, served or not, of the offered.
    pub left_within_of_offered: Figure,
}

/// A wait: the mean with its interval, percentiles of all contacts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WaitReport {
    /// Mean.
    pub mean: Figure,
    /// Median.
    pub p50: f64,
    /// 95th percentile.
    pub p95: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Longest.
    pub max: f64,
    /// Contacts.
    pub n: u64,
    /// 95 % intervals of the percentiles.
    #[serde(default)]
    pub ci95: Percentiles,
}

/// 95 % intervals of percentiles in seconds. None below two replications; none either where contacts are so few that a wait longer than all of them may be meant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Percentiles {
    /// Of the median.
    pub p50: Option<[f64; 2]>,
    /// Of the 95th percentile.
    pub p95: Option<[f64; 2]>,
    /// Of the 99th percentile.
    pub p99: Option<[f64; 2]>,
}

impl Percentiles {
    fn new(sums: &StepSums, wait_s: impl Fn(f64) -> f64) -> Self {
        let of = |share: f64| Some(sums.around(share)?.map(&wait_s));
        Self { p50: of(0.5), p95: of(0.95), p99: of(0.99) }
    }
}

/// A group in figures.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupReport {
    /// The group.
    pub name: String,
    /// Agents at work, on average over time.
    pub staffed: Figure,
    /// Busy, of the time at work.
    pub occupancy: Figure,
    /// Contacts in a busy seat at once.
    pub concurrency: Figure,
    /// How evenly they were busy.
    #[serde(default)]
    pub fairness: FairnessReport,
}

/// An interval in figures.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IntervalReport {
    /// Its beginning, in seconds after the start.
    pub from_s: f64,
    /// Asked for a person.
    pub offered: Figure,
    /// Served within the acceptable wait, of the offered.
    pub served_within_of_offered: Figure,
    /// Served within it, of the served.
    #[serde(default)]
    pub served_within_of_served: Figure,
    /// Left the queue within it, served or not, of the offered.
    #[serde(default)]
    pub left_within_of_offered: Figure,
    /// The contacts of which these are shares.
    #[serde(default)]
    pub level_counts: LevelCounts,
    /// Hung up, of the offered.
    pub abandoned_share: Figure,
    /// Mean wait of the offered, in seconds.
    pub wait_s: Figure,
    /// Busy, of agents' time at work.
    pub occupancy: Figure,
    /// Number waiting.
    pub waiting: Figure,
    /// Agents at work.
    pub staffed: Figure,
    /// Where nine days of ten lie.
    #[serde(default)]
    pub band90: IntervalBands,
}

/// Contacts of an interval in all replications together: what its three service levels are made of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LevelCounts {
    /// Asked for a person.
    pub offered: u64,
    /// Of these, served.
    pub served: u64,
    /// Served within the acceptable wait.
    pub served_within: u64,
    /// Left the queue within it, served or not.
    pub left_within: u64,
}

/// Where nine days of ten lie, from the fifth to the ninety-fifth hundredth; `None` below 19 replications. It says how days differ
/// and does not shrink with replications, as the figures' intervals do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IntervalBands {
    /// Served within the acceptable wait, of the offered.
    pub served_within_of_offered: Option<[f64; 2]>,
    /// Hung up, of the offered.
    pub abandoned_share: Option<[f64; 2]>,
    /// Busy, of agents' time at work.
    pub occupancy: Option<[f64; 2]>,
}

impl IntervalBands {
    fn of(shares: &IntervalShares) -> Self {
        Self {
            served_within_of_offered: shares.served_within.band(BAND),
            abandoned_share: shares.abandoned.band(BAND),
            occupancy: shares.occupancy.band(BAND),
        }
    }
}

/// What is summed over all replications.
pub(super) struct Summed<'a> {
    /// Distributions of the demands.
    pub(super) tallies: &'a [Tally],
    pub(super) series: &'a SeriesSums,
    /// By group.
    pub(super) fairness: &'a [FairnessSums],
    /// Of all demands, of each, and of each customer class.
    pub(super) waits: &'a [WaitSums],
}

impl Report {
    /// The report of these observations, each of one replication or of two that mirror each other.
    pub(super) fn new(
        demands: Vec<(String, String)>,
        groups: Vec<String>,
        interval_s: f64,
        rows: &[&[Replication]],
        Summed { tallies, series, fairness, waits }: Summed<'_>,
    ) -> Self {
        let within = |tally: &Tally| tally.summary().service_level.within_ms as f64 / 1_000.0;
        // Some demands together.
        let together = |name: &str, which: &dyn Fn(usize) -> bool, waits: Option<&WaitSums>| {
            let mut tally: Option<Tally> = None;
            for (_, other) in tallies.iter().enumerate().filter(|(i, _)| which(*i)) {
                // Percentiles of waits do not depend on the acceptable wait; the shares by it are read from the rows.
                let same = Tally::restore(0, &other.to_record());
                tally = Some(tally.map_or(same.clone(), |mut all| {
                    all.merge(&same);
                    all
                }));
            }
            let rows: Vec<Observed> = rows.iter().map(|rows| Observed::new(rows, which)).collect();
            let first = tallies.first().map_or(0.0, within);
            tally.map_or_else(DemandReport::default, |tally| DemandReport::new(name.into(), first, &rows, &tally, waits))
        };
        let of = |i: usize, (name, class): (String, String)| {
            let each: Vec<Observed> = rows.iter().map(|rows| Observed::new(rows, &|demand| demand == i)).collect();
            DemandReport { class, ..DemandReport::new(name, within(&tallies[i]), &each, &tallies[i], waits.get(1 + i)) }
        };
        let classes: BTreeSet<String> = demands.iter().map(|(_, class)| class.clone()).collect();
        let class = |(place, name): (usize, String)| {
            let wait_s = together(&name, &|i| demands[i].1 == name, waits.get(1 + demands.len() + place)).wait_s;
            ClassReport { name, wait_s }
        };
        Self {
            all: together("all", &|_| true, waits.first()),
            classes: classes.into_iter().enumerate().map(class).collect(),
            demands: demands.iter().cloned().enumerate().map(|(i, names)| of(i, names)).collect(),
            groups: groups.into_iter().enumerate().map(|(i, name)| group(i, name, rows, fairness.get(i))).collect(),
            interval_s,
            intervals: intervals(interval_s, series),
        }
    }
}

/// Some demands in one observation.
struct Observed {
    summed: DemandOutcome,
    replications: u64,
    counted_ms: u64,
}

impl Observed {
    fn new(rows: &[Replication], which: &dyn Fn(usize) -> bool) -> Self {
        let those = rows.iter().flat_map(|row| row.demands.iter().enumerate()).filter(|(i, _)| which(*i));
        Self {
            summed: those.fold(DemandOutcome::default(), |all, (_, demand)| all.plus(demand)),
            replications: rows.len() as u64,
            counted_ms: rows.iter().map(|row| row.counted_ms).sum(),
        }
    }
}

impl DemandReport {
    fn new(name: String, within_s: f64, rows: &[Observed], tally: &Tally, waits: Option<&WaitSums>) -> Self {
        let number = |of: fn(&DemandOutcome) -> u64| Figure::ratio(rows.iter().map(|row| (of(&row.summed), row.replications)), 1.0);
        let share = |of: fn(&DemandOutcome) -> u64, to: fn(&Counts) -> u64| {
            Figure::ratio(rows.iter().map(|row| (of(&row.summed), to(&row.summed.counts))), 1.0)
        };
        let each_wait = |of: fn(&DemandOutcome) -> u64, scale| {
            Figure::ratio(rows.iter().map(|row| (of(&row.summed), row.summed.waits_again)), scale)
        };
        let over_time =
            |of: fn(&DemandOutcome) -> u64| Figure::ratio(rows.iter().map(|row| (of(&row.summed), row.counted_ms)), 1.0);
        let wait = |sum: fn(&Counts) -> u64, n: fn(&Counts) -> u64, figures: WaitFigures, ci95| WaitReport {
            mean: Figure::ratio(rows.iter().map(|row| (sum(&row.summed.counts), n(&row.summed.counts))), 0.001),
            p50: figures.p50_ms as f64 / 1_000.0,
            p95: figures.p95_ms as f64 / 1_000.0,
            p99: figures.p99_ms as f64 / 1_000.0,
            max: figures.max_ms as f64 / 1_000.0,
            n: figures.n,
            ci95,
        };
        let summary = tally.summary();
        let intervals = |sums: fn(&WaitSums) -> &StepSums, of_served| {
            let quantiles = tally.quantiles(of_served);
            waits.map_or_else(Percentiles::default, |waits| {
                Percentiles::new(sums(waits), |share| quantiles.at_ms(share) as f64 / 1_000.0)
            })
        };
        Self {
            name,
            class: String::new(),
            contacts: number(|d| d.counts.contacts),
            offered: number(|d| d.counts.offered),
            served: number(|d| d.counts.served),
            abandoned: number(|d| d.counts.abandoned),
            abandoned_share: share(|d| d.counts.abandoned, |c| c.offered),
            contained: number(|d| d.contained),
            abstained: number(|d| d.abstained),
            stood_in_line: number(|d| d.stood_in_line),
            over_budget: number(|d| d.over_budget),
            redials: number(|d| d.redials),
            repeats: number(|d| d.repeats),
            transfers: number(|d| d.transfers),
            wait_again_s: each_wait(|d| d.wait_again_ms, 0.001),
            left_again_share: each_wait(|d| d.left_again, 1.0),
            callbacks: number(|d| d.callbacks),
            late_share: share(|d| d.late, |c| c.offered),
            service_level: ServiceLevels {
                within_s,
                served_within_of_offered: share(|d| d.counts.served_within, |c| c.offered),
                served_within_of_served: share(|d| d.counts.served_within, |c| c.served),
                left_within_of_offered: share(|d| d.counts.left_within, |c| c.offered),
            },
            wait_s: wait(|c| c.wait_ms, |c| c.offered, summary.wait, intervals(|waits| &waits.asked, false)),
            answer_s: wait(|c| c.wait_of_served_ms, |c| c.served, summary.wait_of_served, intervals(|waits| &waits.served, true)),
            waiting: over_time(|d| d.queue_ms),
            load: over_time(|d| d.handled_ms),
        }
    }
}

fn group(i: usize, name: String, rows: &[&[Replication]], fairness: Option<&FairnessSums>) -> GroupReport {
    type Of = fn(&Replication, &GroupOutcome) -> u64;
    let each = |of: Of, to: Of| {
        let sum = |rows: &[Replication], of: Of| rows.iter().map(|row| of(row, &row.groups[i])).sum();
        Figure::ratio(rows.iter().map(|rows| (sum(rows, of), sum(rows, to))), 1.0)
    };
    GroupReport {
        name,
        staffed: each(|_, group| group.staffed_ms, |row, _| row.counted_ms),
        occupancy: each(|_, group| group.busy_ms, |_, group| group.staffed_ms),
        concurrency: each(|_, group| group.engaged_ms, |_, group| group.busy_ms),
        fairness: fairness.map_or_else(FairnessReport::default, FairnessSums::report),
    }
}

fn intervals(interval_s: f64, series: &SeriesSums) -> Vec<IntervalReport> {
    let per_ms = 1.0 / (1_000.0 * interval_s);
    let interval = |(i, sums): (usize, &IntervalSums)| {
        // Older files have one service level; those of some replications are not those of all.
        let levels = (sums.left_within.n == sums.offered.n).then_some([sums.served_within_of_served, sums.left_within]);
        let [of_served, left] = levels.map_or_else(Default::default, |levels| levels.map(|level| level.ratio(1.0)));
        IntervalReport {
            from_s: i as f64 * interval_s,
            offered: sums.offered.ratio(1.0),
            served_within_of_offered: sums.served_within.ratio(1.0),
            served_within_of_served: of_served,
            left_within_of_offered: left,
            level_counts: levels.map_or_else(Default::default, |[served, left]| LevelCounts {
                offered: count(left.y),
                served: count(served.y),
                served_within: count(served.x),
                left_within: count(left.x),
            }),
            abandoned_share: sums.abandoned.ratio(1.0),
            wait_s: sums.wait_ms.ratio(0.001),
            occupancy: sums.busy_ms.ratio(1.0),
            waiting: sums.queue_ms.ratio(per_ms),
            staffed: sums.staffed_ms.ratio(per_ms),
            band90: series.shares.get(i).map_or_else(IntervalBands::default, IntervalBands::of),
        }
    };
    series.intervals.iter().enumerate().map(interval).collect()
}

/// A number of contacts: no run has so many that it does not fit.
fn count(sum: u128) -> u64 {
    u64::try_from(sum).unwrap_or(u64::MAX)
}
