//! What comes to people, and how long it keeps them: the load that rules of thumb are fed with.
//!
//! Redials, transfers and what AI pools hand over are nowhere in a scenario's rates, so the load is seen, not computed: the scenario is
//! played with more agents than can be busy, which also says what any number of agents can reach at best. Patience is seen where people
//! wait: with as many agents as there is load, hang-ups over time waited are the rate of an exponential patience.

use crate::goal::{Goal, Seen};
use crate::trial::{Halt, Trial};
use tidegate_sim::run::Part;
use tidegate_sim::scenario::{Demand, Scenario, can_serve};

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Coming {
    /// Contacts that ask for an agent, by demand and interval of the plan.
    pub offered: Vec<Vec<f64>>,
    /// Seconds of an agent a contact, by demand, its share of a seat that holds several. It includes the pause after it.
    pub handle_s: Vec<f64>,
    /// Mean patience in seconds; none for a demand that never hangs up.
    pub patience_s: Vec<Option<f64>>,
    /// The cheapest group that answers a demand first, by demand and interval.
    pub home: Vec<Vec<Option<usize>>>,
    /// More agents than can be busy,
    pub ample: Vec<u32>,
    /// and what they give.
    pub best: Seen,
}

/// A campaign keeps any number of agents busy, so waits never reach zero, and its cost grows with the square of that number.
/// There are enough agents once the mean waits are under a second and every goal is met.
fn suffices_beside_campaigns(trial: &Trial<'_>, goals: &[Goal], levels: &[u32], part: &Part) -> Result<bool, Halt> {
    let mut demands = part.rows().iter().flat_map(|row| &row.demands);
    if part.campaigns().is_empty() || demands.any(|demand| demand.counts.wait_ms > 1_000 * demand.counts.contacts) {
        return Ok(false);
    }
    let seen = trial.play(goals, levels, trial.planner.seed, trial.looks.get())?;
    Ok(goals.iter().zip(&seen.sums).all(|(goal, sums)| goal.surplus(sums) >= 0.0))
}

impl Coming {
    pub(crate) fn see(trial: &Trial<'_>, goals: &[Goal]) -> Result<Self, Halt> {
        let (scenario, levers) = (trial.planner.scenario, trial.levers);
        let all = |agents: u32| -> Vec<u32> {
            let level = |lever| if lever < levers.slots() { levers.within(lever, agents) } else { levers.most[lever] };
            (0..levers.count()).map(level).collect()
        };
        let waited = |part: &Part| part.rows().iter().flat_map(|row| &row.demands).map(|demand| demand.counts.wait_ms).sum::<u64>();
        let most = AMPLE_MAX / levers.groups.max(1) as u32;
        let (mut agents, mut before) = (32.min(most), u64::MAX);
        loop {
            let part = trial.part(levers.on(scenario, &all(agents)), trial.planner.seed, 2)?;
            let wait = waited(&part);
            if wait == 0
                || wait as f64 > 0.99 * before as f64
                || agents >= most
                || suffices_beside_campaigns(trial, goals, &all(agents), &part)?
            {
                break;
            }
            (agents, before) = ((agents * 4).min(most), wait);
        }
        let ample = all(agents);
        let run = trial.run(goals, levers.on(scenario, &ample), trial.planner.seed, 0..trial.looks.get())?;
        let part = &run.part;
        let n = part.rows().len() as f64;
        let mut offered = vec![vec![0.0; levers.intervals]; scenario.demand.len()];
        for (series, offered) in part.by_demand().iter().zip(&mut offered) {
            for (interval, sums) in series.intervals.iter().enumerate() {
                offered[levers.place(interval)] += sums.offered.x as f64 / n;
            }
        }
        let homes = |demand| (0..levers.intervals).map(|interval| home(trial, demand, interval)).collect();
        let home: Vec<Vec<Option<usize>>> = scenario.demand.iter().map(homes).collect();
        // Whom an AI pool has served alone never asked for an agent and is not among these served.
        let handle_s = (0..scenario.demand.len()).map(|d| {
            let seen = part.rows().iter().map(|row| &row.demands[d]);
            let (ms, served) = seen.fold((0, 0), |(ms, n), seen| (ms + seen.handled_ms, n + seen.counts.served));
            let at_once = home[d].iter().flatten().next().map_or(1.0, |group| at_once(scenario, *group, &scenario.demand[d]));
            let queue = scenario.demand[d].queue_name();
            let pauses = trial.planner.scenario.pauses.as_ref().filter(|pauses| pauses.follow(queue));
            let pause_s = pauses.map_or(0.0, |pauses| pauses.mean_s(1) * (1.0 - pauses.unqueued.get(queue).unwrap_or(&0.0)));
            if served == 0 { 0.0 } else { ms as f64 / served as f64 / 1_000.0 / at_once + pause_s }
        });
        let mut coming = Self {
            offered,
            handle_s: handle_s.collect(),
            patience_s: vec![None; scenario.demand.len()],
            home,
            best: Seen::new(goals, levers, &run),
            ample,
        };
        let busy = coming.busy(trial);
        let part = trial.part(levers.on(scenario, &busy), trial.planner.seed, trial.looks.get().div_ceil(4))?;
        for (d, patience) in coming.patience_s.iter_mut().enumerate() {
            let seen = part.rows().iter().map(|row| &row.demands[d].counts);
            let (hung_up, waited) = seen.fold((0, 0), |(n, ms), counts| (n + counts.abandoned, ms + counts.wait_ms));
            *patience = (hung_up > 0).then(|| waited as f64 / hung_up as f64 / 1_000.0);
        }
        Ok(coming)
    }

    /// Agents that a demand keeps busy in an interval.
    pub(crate) fn load(&self, trial: &Trial<'_>, demand: usize, interval: usize) -> f64 {
        self.offered[demand][interval] * self.handle_s[demand] / trial.levers.interval.seconds()
    }

    /// As many agents as there is load, each demand's in its own group.
    fn busy(&self, trial: &Trial<'_>) -> Vec<u32> {
        let levers = trial.levers;
        let mut levels = self.ample.clone();
        for group in 0..levers.groups {
            for interval in 0..levers.intervals {
                let own = (0..self.home.len()).filter(|d| self.home[*d][interval] == Some(group));
                let load: f64 = own.map(|d| self.load(trial, d, interval)).sum();
                let lever = levers.agents(group, interval);
                levels[lever] = levers.within(lever, load.ceil() as u32);
            }
        }
        levels
    }
}

/// Agents that are thought of as more than can be busy, in all groups together.
const AMPLE_MAX: u32 = 100_000;

fn home(trial: &Trial<'_>, demand: &Demand, interval: usize) -> Option<usize> {
    let (scenario, levers) = (trial.planner.scenario, trial.levers);
    let queue = trial.planner.policy.queues.iter().find(|queue| queue.name == demand.queue_name())?;
    let able = |step: usize| {
        let groups = (0..scenario.group.len()).filter(|g| can_serve(&scenario.group[*g], demand, queue, step));
        groups.filter(|g| levers.most[levers.agents(*g, interval)] > 0).min_by(|a, b| {
            let price = |g: usize| levers.cost[levers.agents(g, 0)] / at_once(scenario, g, demand);
            let skills = |g: usize| scenario.group[g].skills.len();
            price(*a).total_cmp(&price(*b)).then(skills(*a).cmp(&skills(*b)))
        })
    };
    (0..queue.steps.len()).find_map(able)
}

/// How many contacts one agent gets done in the time of one, with as many at once as is best.
pub(crate) fn at_once(scenario: &Scenario, group: usize, demand: &Demand) -> f64 {
    let most = usize::from(scenario.group[group].units / demand.weight.max(1)).max(1);
    let curve = demand.channel.as_ref().and_then(|name| scenario.channel.iter().find(|channel| channel.name == *name));
    let slow = |others: usize| curve.map_or(1.0, |c| c.slow_down[others.min(c.slow_down.len() - 1)]);
    (1..=most).map(|n| n as f64 / slow(n - 1)).fold(1.0, f64::max)
}
