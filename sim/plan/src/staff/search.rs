//! Staffing by simulation: simulate the plan, correct every interval, and repeat on new customers.
//!
//! The service level of one interval varies by some 20 points from day to day, so no replication is wasted: each interval keeps
//! the results of every round. A result with other numbers of agents, in the interval or just before it, is carried over along the
//! slope of the Erlang curve, and counts less the further it is carried. An interval gets the fewest agents whose service level is
//! above the target at 95 % confidence.

use super::formula::{Pool, service_level};
use super::workload::{Row, Workload, with_lead};
use super::{Options, Requirement, SIMULATED_CONTACTS_MAX, Simulation, StaffError};
use std::collections::BTreeMap;
use tidegate_sim::erlang::{AGENTS_MAX, ErlangError};
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Crew, IntervalSums, PairSums, RunConfig, simulate};
use tidegate_sim::scenario::Staffing;

/// The contacts that a search simulates by default: two or three seconds on one core.
const BUDGET: f64 = 5e6;
/// The range of the default number of replications.
const REPLICATIONS: (f64, f64) = (48.0, 600.0);
/// Rounds that count. As many again may follow while the plan still moves a lot.
const ROUNDS: u64 = 6;
/// The one-sided 95 % quantile of the normal distribution.
const Z: f64 = 1.645;
/// The error of carrying a service level over to another number of agents, as a share of the change.
const CARRY_ERROR: f64 = 0.35;
/// The same for a change of agents in earlier intervals, whose effect is less certain.
const EARLIER_ERROR: f64 = 0.7;
/// A service level that is carried further than this is a guess.
const FAR: f64 = 0.15;

#[derive(Clone)]
pub(super) struct Found {
    pub requirements: Vec<Requirement>,
    pub simulation: Simulation,
    /// The overall service level of each formula's staffing, simulated.
    pub erlang_c_level: Option<f64>,
    pub erlang_a_level: Option<f64>,
    /// The agent hours that the confidence of meeting the target costs.
    pub margin_hours: f64,
}

/// What is known of one interval.
struct Evidence<'a> {
    pool: Pool<'a>,
    options: &'a Options,
    offered: f64,
    /// The handle time with the gap after it, which counts towards occupancy, over that without.
    with_gap: f64,
    /// The formula's answer, which stands until a contact has been simulated.
    start: Requirement,
    /// The change in the log-odds of the service level for one more agent.
    slope: f64,
    /// The search stays at or above this number of agents.
    fewest: u32,
    /// The share of the interval that still feels the queue it inherits; 0 at the start of a block.
    inherits: f64,
    /// What the agents now planned for earlier intervals add to the log-odds of the service level.
    earlier: f64,
    seen: Vec<Seen>,
}

/// One round's result.
struct Seen {
    agents: u32,
    earlier: f64,
    sums: IntervalSums,
}

struct Estimate {
    of: Requirement,
    /// The standard error of the service level.
    error: f64,
    /// How far the nearest simulated service level was carried.
    carried: f64,
}

pub(super) fn usual_replications(contacts: f64) -> u64 {
    (BUDGET / contacts).clamp(REPLICATIONS.0, REPLICATIONS.1) as u64
}

pub(super) fn run(
    workload: &Workload,
    options: &Options,
    (erlang_c, erlang_a): (&[Requirement], Option<&[Requirement]>),
    with_pauses: Option<&[Requirement]>,
    crew: &dyn Crew,
) -> Result<Found, StaffError> {
    let contacts: f64 = workload.rows.iter().map(|row| row.offered).sum();
    let replications = options.replications.map_or(usual_replications(contacts), u64::from);
    if contacts * replications as f64 > SIMULATED_CONTACTS_MAX {
        return Err(StaffError::TooManyContacts { contacts, replications });
    }
    let each_round = replications.div_ceil(ROUNDS);
    let play = |agents: &[u32], round: u64, replications: u64| play(workload, agents, options.seed, round, replications, crew);
    let agents_of = |plan: &[Requirement]| plan.iter().map(|of| of.agents).collect::<Vec<_>>();
    let blocks = workload.blocks.len() as u64;
    crew.reckons(Some(blocks * (ROUNDS * each_round + if erlang_a.is_some() { each_round.div_ceil(2) } else { 0 })));

    let start = with_pauses.or(erlang_a).unwrap_or(erlang_c);
    // Errors are measured on the service level. Where that is no target, they are measured around the level that the targets give.
    let mut options = options.clone();
    if options.ignore_service_level {
        let level = workload.rows.iter().zip(start).map(|(row, of)| row.offered * of.service_level).sum::<f64>() / contacts;
        options.service_level = level.clamp(0.1, 0.95);
    }
    let options = &options;
    let begin = |(row, start): (&Row, &Requirement)| {
        Evidence::new(row, workload, options, *start).map_err(|source| StaffError::Formula { interval: row.name(), source })
    };
    let mut intervals = workload.rows.iter().zip(start).map(begin).collect::<Result<Vec<_>, _>>()?;
    workload.blocks.iter().for_each(|block| intervals[block.rows.start].inherits = 0.0);
    let mut agents = agents_of(start);
    let mut handed_on = 0.0;
    intervals.iter_mut().zip(&agents).for_each(|(interval, agents)| handed_on = interval.follow(handed_on, *agents));
    let (mut first_level, mut counted, mut unsettled_intervals) = (None, 0, 0);
    let firsts = firsts_alike(&workload.rows);
    for round in 0..2 * ROUNDS {
        let mut sums = play(&agents, round, each_round)?;
        let level = overall(&sums);
        share_between_equal_days(&mut sums, &firsts);
        first_level = first_level.or(level);
        counted += 1;
        // Early rounds aim at the margin that will be left at the end, not at their own wide one.
        let narrowing = (counted as f64 / ROUNDS as f64).min(1.0).sqrt();
        // A plan that misses by far leaves queues that spoil the next interval's result, so it only points the way.
        let is_far_off = round < ROUNDS / 2 && level.is_some_and(|level| level < options.service_level - FAR / 3.0);
        unsettled_intervals = 0;
        for ((interval, agents), sums) in intervals.iter_mut().zip(&mut agents).zip(&sums) {
            interval.add(*agents, sums);
            interval.follow(handed_on, *agents);
            if let Some(best) = interval.best(narrowing, counted < ROUNDS) {
                *agents = best.of.agents;
                let is_near = interval.seen.iter().any(|seen| seen.agents + 1 == *agents);
                unsettled_intervals += usize::from(best.carried > FAR && !is_near);
            }
            handed_on = interval.follow(handed_on, *agents);
            if is_far_off {
                interval.seen.clear();
            }
        }
        (0..agents.len()).for_each(|at| agents[at] = agents[firsts[at]]);
        if is_far_off {
            counted = 0;
        } else if counted >= ROUNDS && unsettled_intervals == 0 {
            break;
        }
    }
    let level_of = |plan: &[Requirement]| {
        if std::ptr::eq(plan, start) {
            Ok(first_level)
        } else {
            play(&agents_of(plan), 0, each_round.div_ceil(2)).map(|sums| overall(&sums))
        }
    };
    let erlang_c_level = level_of(erlang_c)?;
    let erlang_a_level = erlang_a.map(level_of).transpose()?.flatten();
    let margin = |((interval, agents), row): ((&Evidence<'_>, &u32), &Row)| {
        let enough = interval.best(0.0, true).map_or(*agents, |best| best.of.agents);
        f64::from(agents.saturating_sub(enough)) * f64::from(row.interval_s) / 3_600.0
    };
    let settled = |(interval, agents): (&Evidence<'_>, &u32)| interval.estimate(*agents).map_or(interval.start, |found| found.of);
    Ok(Found {
        requirements: intervals.iter().zip(&agents).map(settled).collect(),
        simulation: Simulation { replications: counted * each_round, unsettled_intervals },
        erlang_c_level,
        erlang_a_level,
        margin_hours: intervals.iter().zip(&agents).zip(&workload.rows).map(margin).sum(),
    })
}

/// For each row, the same row of the first day that has the same contacts throughout.
fn firsts_alike(rows: &[Row]) -> Vec<usize> {
    let mut known = BTreeMap::new();
    let mut firsts = Vec::new();
    for day in rows.chunk_by(|a, b| a.queue == b.queue && a.day() == b.day()) {
        let of =
            |row: &Row| (row.local_s().rem_euclid(86_400), [row.offered, row.aht_s, row.day_cv, row.interval_cv].map(f64::to_bits));
        let first = *known.entry(day.iter().map(of).collect::<Vec<_>>()).or_insert(firsts.len());
        firsts.extend(first..first + day.len());
    }
    firsts
}

/// Gives equal days the results of all of them, so that chance does not staff them differently.
fn share_between_equal_days(sums: &mut [IntervalSums], firsts: &[usize]) {
    for (at, first) in firsts.iter().enumerate().filter(|(at, first)| at != *first) {
        let own = sums[at];
        let all = &mut sums[*first];
        all.served_within.merge(&own.served_within);
        all.abandoned.merge(&own.abandoned);
        all.wait_ms.merge(&own.wait_ms);
        all.busy_ms.merge(&own.busy_ms);
    }
    firsts.iter().enumerate().for_each(|(at, first)| sums[at] = sums[*first]);
}

/// Simulates a plan and returns the sums of each row.
pub(super) fn play(
    workload: &Workload,
    agents: &[u32],
    seed: u64,
    round: u64,
    replications: u64,
    crew: &dyn Crew,
) -> Result<Vec<IntervalSums>, StaffError> {
    let mut sums = vec![IntervalSums::default(); agents.len()];
    for block in &workload.blocks {
        let mut scenario = block.scenario.clone();
        let by_interval = Some(with_lead(&agents[block.rows.clone()], block.lead));
        scenario.group[0].staffing = Staffing { by_interval, grid: Some(scenario.grid), ..Staffing::default() };
        if let Some(turns) = &workload.turns {
            let demand = &mut scenario.demand[0];
            demand.turns = Some(turns.mean);
            demand.reply_after = Some(turns.reply_after.clone());
            demand.email = true;
        }
        scenario.pauses = workload.agents.as_ref().and_then(|agents| agents.pauses.clone()).map(|pauses| pauses.within(&scenario));
        let setup = Setup::with_policy(scenario, "staffing", "", workload.policy.clone())?;
        // Every round and block has customers of its own, and none that `simulate` uses with a small seed.
        let seed = seed ^ (((round + 1) << 32) + block.rows.start as u64).wrapping_mul(0xD1B5_4A32_D192_ED03);
        let part = simulate(&setup, &RunConfig { seed, replications, antithetic: false, precision: None, shard: (1, 1) }, crew);
        if crew.stopped() {
            return Err(StaffError::Cancelled);
        }
        sums[block.rows.clone()].copy_from_slice(&part.series().intervals[block.lead..]);
    }
    Ok(sums)
}

pub(super) fn overall(sums: &[IntervalSums]) -> Option<f64> {
    let mut all = PairSums::default();
    sums.iter().for_each(|sums| all.merge(&sums.served_within));
    (all.y > 0).then(|| ratio(&all))
}

pub(super) fn ratio(sums: &PairSums) -> f64 {
    sums.x as f64 / (sums.y as f64).max(1.0)
}

fn log_odds(share: f64) -> f64 {
    libm::log(share / (1.0 - share))
}

impl<'a> Evidence<'a> {
    fn new(row: &Row, workload: &'a Workload, options: &'a Options, start: Requirement) -> Result<Self, ErlangError> {
        let pool = Pool::of_row(row, &workload.slow_down, workload.patience_s).with_pause(workload.pause_s());
        let with_gap = row.aht_s / (row.aht_s - workload.gap_s()).max(row.aht_s / 2.0).max(1e-3);
        let mut slope = 1.0 / pool.load().max(1.0).sqrt();
        if start.agents > 0 {
            let next = pool.with(f64::from(start.agents + 1))?.map_or(0.0, |queue| service_level(&queue, options.within_s));
            let [from, to] = [start.service_level, next].map(|level| log_odds(level.clamp(1e-6, 1.0 - 1e-6)));
            slope = slope.max(to - from);
        }
        // With a threshold longer than the interval, too few agents only pass their work on to later intervals.
        let fewest = if options.within_s >= f64::from(row.interval_s) { start.agents } else { 1 };
        let handle_times = f64::from(row.interval_s) / (row.aht_s * workload.slow_down.last().unwrap_or(&1.0)).max(1e-3);
        let inherits = -libm::expm1(-handle_times) / handle_times;
        Ok(Self { pool, with_gap, options, offered: row.offered, start, slope, fewest, inherits, earlier: 0.0, seen: Vec::new() })
    }

    /// Takes what the interval before hands on, and returns what this one hands on with these agents.
    fn follow(&mut self, handed_on: f64, agents: u32) -> f64 {
        self.earlier = self.inherits * handed_on;
        self.earlier + self.slope * f64::from(agents)
    }

    fn add(&mut self, agents: u32, sums: &IntervalSums) {
        if sums.served_within.y > 0 {
            self.seen.push(Seen { agents, earlier: self.earlier, sums: *sums });
        }
    }

    /// The fewest agents who meet the targets with a margin for error. Only an exploring round goes below what was simulated.
    fn best(&self, narrowing: f64, explores: bool) -> Option<Estimate> {
        let simulated = || self.seen.iter().map(|seen| seen.agents);
        let (lowest, highest) = (simulated().min()?, simulated().max()?);
        let reach = (4.0 / self.slope).ceil() as u32;
        let from = if explores { lowest.saturating_sub(reach).max(self.fewest) } else { lowest };
        let most = (highest * 2 + reach).min(AGENTS_MAX as u32).max(from);
        let target = self.options.service_level;
        let meets = |found: &Estimate| {
            let margin = (Z * found.error * narrowing).min((1.0 - target) / 2.0);
            // Waits and abandonment err by the same share as the late contacts.
            let (of, more) = (found.of, 1.0 + margin / (1.0 - target));
            let service_level = of.service_level - margin;
            self.options.are_met_by(&Requirement {
                service_level,
                abandonment: of.abandonment * more,
                asa_s: of.asa_s * more,
                ..of
            })
        };
        (from..most).filter_map(|agents| self.estimate(agents)).find(meets).or_else(|| self.estimate(most))
    }

    /// The variance of one replication's service level, when its mean is the target.
    fn variance(&self) -> f64 {
        let (mut squares, mut binomial) = (0.0, 0.0);
        for sums in self.seen.iter().map(|seen| seen.sums.served_within) {
            let (level, mean_offered) = (ratio(&sums), sums.y as f64 / sums.n as f64);
            let residual = sums.xx as f64 - 2.0 * level * sums.xy as f64 + level * level * sums.yy as f64;
            squares += residual / (mean_offered * mean_offered);
            binomial += (sums.n - 1) as f64 * level * (1.0 - level);
        }
        // Contacts wait together, so the variance is at least that of independent ones.
        let dispersion = if binomial > 0.0 { squares / binomial } else { 0.0 }.max(1.0 / self.offered);
        dispersion * self.options.service_level * (1.0 - self.options.service_level)
    }

    fn estimate(&self, agents: u32) -> Option<Estimate> {
        let variance = self.variance();
        let (mut of, mut weights, mut carried) = (Requirement { agents, service_level: 0.0, ..Requirement::IDLE }, 0.0, 1.0_f64);
        let spread = self.options.service_level * (1.0 - self.options.service_level);
        // Work that the formula does not see flattens the curve, so gains are carried cautiously and losses in full.
        let flatter = (f64::from(self.start.agents) / f64::from(agents)).min(1.0).sqrt() * (1.0 - self.inherits / 2.0);
        for Seen { agents: simulated, earlier, sums } in &self.seen {
            let level = ratio(&sums.served_within);
            let half = 0.5 / (sums.served_within.y as f64 + 1.0);
            let smoothed = level.clamp(half, 1.0 - half);
            let (own, inherited) = (self.slope * (f64::from(agents) - f64::from(*simulated)), self.earlier - earlier);
            let shift = own.min(own * flatter) + inherited.min(inherited / 2.0);
            let shifted = 1.0 / (1.0 + libm::exp(-log_odds(smoothed) - shift));
            let here = if agents == *simulated { (level + shifted - smoothed).clamp(0.0, 1.0) } else { shifted };
            // Far from the target a level hardly changes, but says little: the distance is at least what it would be at the target.
            let own_error = if agents == *simulated { 0.0 } else { CARRY_ERROR * (here - level).abs().max(own.abs() * spread) };
            let inherited_error = EARLIER_ERROR * inherited * spread;
            // Rounds with the same agents are carried with the same error, which does not average out.
            let alike = self.seen.iter().filter(|seen| seen.agents == *simulated).count() as f64;
            let carry_variance = alike * own_error * own_error + inherited_error * inherited_error;
            let weight = 1.0 / (variance / sums.served_within.n as f64 + carry_variance);
            // Abandonment and waits fall with the share of late contacts.
            let late = (1.0 - shifted) / (1.0 - smoothed);
            of.service_level += weight * here;
            of.abandonment += weight * ratio(&sums.abandoned) * late;
            of.mean_wait_s += weight * ratio(&sums.wait_ms) * late / 1_000.0;
            of.occupancy += ratio(&sums.busy_ms) * f64::from(*simulated) / f64::from(agents) / self.seen.len() as f64;
            (weights, carried) = (weights + weight, carried.min((here - level).abs()));
        }
        if weights <= 0.0 {
            return None;
        }
        for sum in [&mut of.service_level, &mut of.abandonment, &mut of.mean_wait_s] {
            *sum /= weights;
        }
        of.abandonment = of.abandonment.min(1.0);
        // The simulator's intervals have the wait of all contacts; that of the answered ones is in the formula's proportion to it.
        of.asa_s = of.mean_wait_s * if self.start.mean_wait_s > 0.0 { self.start.asa_s / self.start.mean_wait_s } else { 1.0 };
        of.occupancy = if self.pool.slow_down.len() > 1 {
            // The simulator's intervals count an agent with any chat as busy; the share of slots in use is the formula's.
            self.pool.with(f64::from(agents)).ok().flatten().map_or(1.0, |queue| queue.occupancy())
        } else {
            (of.occupancy * self.with_gap).min(1.0)
        };
        Some(Estimate { of, error: (1.0 / weights).sqrt(), carried })
    }
}
