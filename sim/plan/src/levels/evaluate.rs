//! Simulates days of a log with their own arrivals and shifts under several sets of levels, all with the same customers.

use super::estimate::Estimates;
use super::outcomes::Handled;
use super::{Change, Evaluation, Levels, Options};
use crate::agents::{FITTED_DAYS, Fit};
use crate::backtest::BacktestError;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use tidegate_core::policy::{AgentLevels, LevelledAgent};
use tidegate_model::name::{mix, symbol};
use tidegate_sim::calibrate::scenario::ScenarioError;
use tidegate_sim::calibrate::{DayNumber, History};
use tidegate_sim::floor::Setup;
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::report::Counts;
use tidegate_sim::run::{Crew, Part};
use tidegate_sim::scenario::{ROWS_MAX, Scenario};

/// The contacts that are simulated for each set of levels: while choosing one, and in each part of the later days.
const TRIED_CONTACTS: usize = 100_000;
const PART_CONTACTS: usize = 100_000;
const REPLICATIONS_MAX: usize = 20;
/// The later days are judged in so many parts, each with its own estimates. Their differences give the interval.
const PARTS_MAX: usize = 5;
/// One agent in so many stands for a new one, and has no levels.
const NEW_EVERY: usize = 5;
const INTERVAL_S: u32 = 1_800;

pub(super) struct Simulator<'a> {
    fit: Fit<'a>,
    options: &'a Options,
    crew: &'a dyn Crew,
    /// Those who stand for new agents.
    new_agents: BTreeSet<&'a str>,
}

/// The sums under one set of levels.
#[derive(Clone, Default)]
struct Totals {
    queues: BTreeMap<String, Counts>,
    /// Each agent's busy time and time at work.
    agents: BTreeMap<String, [u64; 2]>,
}

impl Totals {
    fn add(&mut self, other: &Self) {
        for (queue, counts) in &other.queues {
            let own = self.queues.entry(queue.clone()).or_default();
            *own = own.plus(counts);
        }
        for (agent, [busy_ms, staffed_ms]) in &other.agents {
            let own = self.agents.entry(agent.clone()).or_default();
            *own = [own[0] + busy_ms, own[1] + staffed_ms];
        }
    }

    fn all(&self) -> Counts {
        self.queues.values().fold(Counts::default(), |all, counts| all.plus(counts))
    }

    /// The 10th and the 90th percentile, among agents with at least a quarter of the mean time at work.
    fn occupancy(&self) -> [f64; 2] {
        let least_ms = self.agents.values().map(|[_, staffed_ms]| staffed_ms).sum::<u64>() / 4 / self.agents.len().max(1) as u64;
        let regular = self.agents.values().filter(|[_, staffed_ms]| *staffed_ms > least_ms);
        let mut shares: Vec<f64> = regular.map(|[busy_ms, staffed_ms]| *busy_ms as f64 / *staffed_ms as f64).collect();
        shares.sort_by(f64::total_cmp);
        [0.1, 0.9].map(|place| shares.get((shares.len().saturating_sub(1) as f64 * place).round() as usize).copied().unwrap_or(0.0))
    }
}

fn change(queue: &str, counts: [Counts; 2]) -> Change {
    let mean = |sum: fn(&Counts) -> u64| counts.each_ref().map(|counts| sum(counts) as f64 / counts.offered.max(1) as f64);
    Change {
        queue: queue.to_owned(),
        service_level: mean(|counts| counts.served_within),
        abandonment: mean(|counts| counts.abandoned),
        mean_wait_s: mean(|counts| counts.wait_ms).map(|ms| ms / 1e3),
    }
}

fn gain(before: &Totals, after: &Totals) -> f64 {
    let [before, after] = change("", [before.all(), after.all()]).service_level;
    after - before
}

/// A scenario has only so many groups, so a larger day is simulated as a sample of its agents with as large a share of its contacts.
fn sample(scenario: &mut Scenario) {
    let share = ROWS_MAX as f64 / scenario.group.len() as f64;
    if share >= 1.0 {
        return;
    }
    scenario.group.sort_by_cached_key(|group| mix(symbol(&group.name)));
    scenario.group.truncate(ROWS_MAX);
    let mut number = 0;
    for times in scenario.demand.iter_mut().filter_map(|demand| demand.arrivals.as_mut()?.recorded.as_mut()) {
        let first = number + 1;
        times.retain(|_| {
            number += 1;
            number == first || (mix(number) as f64) < share * u64::MAX as f64
        });
    }
}

/// The simulator gives each shift a seat, in the order of the groups.
fn by_seat(levels: &Levels, setup: &Setup) -> AgentLevels {
    let mut seats = AgentLevels { weight: levels.weight, queues: BTreeMap::new() };
    let shifts =
        setup.scenario().group.iter().flat_map(|group| {
            std::iter::repeat_n(&group.name, group.staffing.shift.iter().map(|shift| shift.agents as usize).sum())
        });
    for (seat, agent) in (1..).zip(shifts) {
        for queue in &setup.policy().queues {
            let level = levels.of(&queue.name, agent);
            if level != 0 {
                seats.queues.entry(queue.name.clone()).or_default().insert(LevelledAgent { seat, removals: 0 }, level);
            }
        }
    }
    seats
}

impl<'a> Simulator<'a> {
    /// Fits the agents' pauses and the customers' patience on the last of the `learned` days.
    pub(super) fn new(
        log: &'a History,
        learned: &[DayNumber],
        options: &'a Options,
        crew: &'a dyn Crew,
    ) -> Result<Self, BacktestError> {
        let fitted = &learned[learned.len().saturating_sub(FITTED_DAYS as usize)..];
        let fit = Fit::new(log, fitted, INTERVAL_S, options.seed, crew)?;
        let agents: BTreeSet<_> = log.days().flat_map(|(_, contacts)| contacts).filter_map(|contact| contact.agent).collect();
        let new_agents = agents.into_iter().step_by(NEW_EVERY).map(|agent| log.known_names().agent_name(agent)).collect();
        Ok(Self { fit, options, crew, new_agents })
    }

    /// Each candidate on the days that it was learned from. The interval is not computed.
    pub(super) fn try_out(
        &self,
        days: &[DayNumber],
        truth: &Estimates<'_>,
        candidates: &[Levels],
    ) -> Result<Vec<Evaluation>, BacktestError> {
        let totals = self.play(days, truth, candidates, TRIED_CONTACTS)?;
        Ok(totals[1..].chunks(2).map(|own| self.compare(&totals[0], own, 0.0)).collect())
    }

    /// The levels on later days, in which agents are as fast as they then were.
    pub(super) fn evaluate(
        &self,
        days: &[DayNumber],
        contacts: &[Handled<'_>],
        levels: &Levels,
    ) -> Result<Evaluation, BacktestError> {
        let parts = days.len().min(PARTS_MAX);
        let mut all = vec![Totals::default(); 3];
        let mut gains = Vec::new();
        for part in 0..parts {
            let days = &days[part * days.len() / parts..(part + 1) * days.len() / parts];
            let first = contacts.partition_point(|contact| contact.day < days[0]);
            let own = &contacts[first..contacts.partition_point(|contact| contact.day <= days[days.len() - 1])];
            let totals = self.play(days, &Estimates::measured(own), std::slice::from_ref(levels), PART_CONTACTS)?;
            gains.push(gain(&totals[0], &totals[1]));
            all.iter_mut().zip(&totals).for_each(|(all, own)| all.add(own));
        }
        let mean = gains.iter().sum::<f64>() / parts as f64;
        let variance = gains.iter().map(|gain| (gain - mean) * (gain - mean)).sum::<f64>() / (parts - 1) as f64;
        Ok(self.compare(&all[0], &all[1..], t_quantile(0.975, (parts - 1) as f64) * (variance / parts as f64).sqrt()))
    }

    /// `own` has the sums with the levels, and with new agents among them.
    fn compare(&self, before: &Totals, own: &[Totals], margin: f64) -> Evaluation {
        let after = &own[0];
        let gain = gain(before, after);
        let new_work =
            |totals: &Totals| self.new_agents.iter().filter_map(|agent| Some(totals.agents.get(*agent)?[0])).sum::<u64>();
        let queues = before.queues.iter().map(|(queue, counts)| change(queue, [*counts, after.queues[queue]]));
        Evaluation {
            gain,
            gain_ci95: [gain - margin, gain + margin],
            total: change("", [before.all(), after.all()]),
            queues: queues.collect(),
            occupancy: [before.occupancy(), after.occupancy()],
            new_agent_share: new_work(&own[1]).max(1) as f64 / new_work(before).max(1) as f64,
        }
    }

    /// The sums under the present levels, and then under each candidate without and with new agents. It plays the last days that
    /// have about `contacts` together, or all of them several times.
    fn play(
        &self,
        days: &[DayNumber],
        truth: &Estimates<'_>,
        candidates: &[Levels],
        contacts: usize,
    ) -> Result<Vec<Totals>, BacktestError> {
        let mut variants = vec![self.options.present.clone()];
        for levels in candidates {
            let mut with_new = levels.clone();
            with_new.queues.values_mut().for_each(|own| own.retain(|agent, _| !self.new_agents.contains(agent.as_str())));
            variants.extend([levels.clone(), with_new]);
        }
        let factors = truth.time_factors();
        let with_speeds = |scenario: &mut Scenario| {
            sample(scenario);
            for group in &mut scenario.group {
                let factor = |queue: &str| factors.get(&(group.name.as_str(), queue)).copied().unwrap_or(1.0);
                group.handle_factor =
                    scenario.demand.iter().map(|demand| (demand.name.clone(), factor(demand.queue_name()))).collect();
            }
        };
        let mut setups = Vec::new();
        let mut count = 0;
        for day in days.iter().rev() {
            match self.fit.changed_setup(*day, self.options.within_s, with_speeds) {
                Err(BacktestError::Fit(ScenarioError::NoAgents { .. })) => continue,
                setup => setups.push((*day, setup?)),
            }
            count += self.fit.contacts(*day).len();
            if count >= contacts {
                break;
            }
        }
        let mut all = vec![Totals::default(); variants.len()];
        let Some((_, first)) = setups.first() else { return Ok(all) };
        let replications = (contacts / count.max(1)).clamp(1, REPLICATIONS_MAX) as u64;
        let seed = self.options.seed;
        let played = Mutex::new(Vec::new());
        let numbers = Vec::from_iter(0..(setups.len() * variants.len()) as u64);
        self.crew.play(&numbers, &|| Part::new(first), &|_, number| {
            let (day, setup) = &setups[number as usize / variants.len()];
            let variant = number as usize % variants.len();
            let totals = play_day(setup, &variants[variant], seed ^ mix(day.0 as u64), replications);
            played.lock().unwrap_or_else(PoisonError::into_inner).push((variant, totals));
        });
        if self.crew.stopped() {
            return Err(BacktestError::Cancelled);
        }
        for (variant, totals) in played.into_inner().unwrap_or_else(PoisonError::into_inner) {
            all[variant].add(&totals?);
        }
        Ok(all)
    }
}

fn play_day(setup: &Setup, levels: &Levels, seed: u64, replications: u64) -> Result<Totals, BacktestError> {
    let mut policy = setup.policy().clone();
    policy.agent_levels = by_seat(levels, setup);
    let scenario = setup.scenario();
    let setup = Setup::with_policy(setup.scenario().clone(), &scenario.name, "", policy)?;
    let mut totals = Totals::default();
    for number in 0..replications {
        let played = setup.replicate(seed, number, false, &mut setup.tallies());
        for (demand, outcome) in scenario.demand.iter().zip(&played.demands) {
            let own = totals.queues.entry(demand.queue_name().to_owned()).or_default();
            *own = own.plus(&outcome.counts);
        }
        for (group, outcome) in scenario.group.iter().zip(&played.groups) {
            let own = totals.agents.entry(group.name.clone()).or_default();
            *own = [own[0] + outcome.busy_ms, own[1] + outcome.staffed_ms];
        }
    }
    Ok(totals)
}
