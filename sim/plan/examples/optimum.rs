//! Prints how far tuned policies are from the least abandonment that any routing can reach, on models small enough to solve exactly.
//!
//! `cargo run --release -p tidegate-plan --example optimum -- SEED` draws five of the ten models with that seed.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write;
use tidegate_core::policy::WholePolicy;
use tidegate_plan::merit::Goal;
use tidegate_plan::tune::{Tuning, tune};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::{Purpose, Streams};
use tidegate_sim::run::Alone;
use tidegate_sim::scenario::{Scenario, parse};

/// Waiting customers give up at this rate a minute.
const IMPATIENCE: f64 = 0.5;
/// The chain is cut off at so many waiting customers.
const WAITING_MAX: u8 = 20;
const PRECISION: f64 = 1e-4;
const REPLICATIONS: u64 = 400;

/// All times are exponential.
struct Model {
    name: String,
    /// Each queue's arrivals a minute.
    rates: Vec<f64>,
    /// Each team's agents.
    teams: Vec<u8>,
    /// A team, a queue that it serves, and its mean minutes for a contact of that queue.
    pairs: Vec<(usize, usize, f64)>,
}

impl Model {
    fn new(name: &str, rates: &[f64], teams: &[u8], pairs: &[(usize, usize, f64)]) -> Self {
        Self { name: name.to_owned(), rates: rates.into(), teams: teams.into(), pairs: pairs.into() }
    }

    /// Two teams and two queues, at a load of 80 to 110 %.
    fn random(number: u64, streams: &Streams) -> Self {
        let mut stream = streams.for_(Purpose::ContactKind, number);
        let mut draw = |low: f64, high: f64| (20.0 * (low + (high - low) * stream.next_u01())).round() / 20.0;
        let teams = [0; 2].map(|_| draw(1.5, 5.4).round() as u8);
        let pairs = [(0, 0), (0, 1), (1, 0), (1, 1)].map(|(team, queue)| (team, queue, draw(0.6, 1.6)));
        let minutes = pairs.iter().map(|(.., minutes)| minutes).sum::<f64>() / 4.0;
        let rate = draw(0.8, 1.1) * f64::from(teams[0] + teams[1]) / minutes;
        let share = draw(0.3, 0.7);
        Self::new(&format!("random {number}"), &[rate * share, rate * (1.0 - share)], &teams, &pairs)
    }

    /// Each has the busy agents of every pair, and then the waiting customers of every queue. Fewer waiting ones come first.
    fn states(&self) -> Vec<Vec<u8>> {
        let limits = self.pairs.iter().map(|(team, ..)| self.teams[*team]).chain(self.rates.iter().map(|_| WAITING_MAX));
        let mut states = vec![Vec::new()];
        for limit in limits {
            states = states.iter().flat_map(|state| (0..=limit).map(move |count| [&state[..], &[count]].concat())).collect();
            states.retain(|state| {
                self.waiting(state) <= WAITING_MAX && (0..self.teams.len()).all(|team| self.busy(state, team) <= self.teams[team])
            });
        }
        states.sort_by_key(|state| self.waiting(state));
        states
    }

    fn waiting(&self, state: &[u8]) -> u8 {
        state.iter().skip(self.pairs.len()).sum()
    }

    fn busy(&self, state: &[u8], team: usize) -> u8 {
        self.pairs.iter().zip(state).filter(|(pair, _)| pair.0 == team).map(|(_, busy)| busy).sum()
    }

    /// The least share that abandons, without pre-emption, by relative value iteration. Agents may stay idle.
    fn optimum(&self) -> f64 {
        let states = self.states();
        let numbers: BTreeMap<&[u8], usize> = states.iter().enumerate().map(|(number, state)| (&state[..], number)).collect();
        let queue_at = self.pairs.len();
        let after = |state: &[u8], changes: &[(usize, i8)]| {
            let mut next = state.to_vec();
            for (place, by) in changes {
                next[*place] = next[*place].checked_add_signed(*by)?;
            }
            numbers.get(&next[..]).copied()
        };
        // For each state: its losses a minute, its events with their rates, and the states that one assignment leads to.
        let chain = Vec::from_iter(states.iter().map(|state| {
            let arrivals = self.rates.iter().enumerate().map(|(queue, rate)| (*rate, after(state, &[(queue_at + queue, 1)])));
            let turned_away: f64 = arrivals.clone().filter(|(_, next)| next.is_none()).map(|(rate, _)| rate).sum();
            let rates = self.pairs.iter().map(|(.., minutes)| 1.0 / minutes).chain(self.rates.iter().map(|_| IMPATIENCE));
            let ends = rates.enumerate().map(|(place, rate)| (rate * f64::from(state[place]), after(state, &[(place, -1)])));
            let events = Vec::from_iter(arrivals.chain(ends).filter_map(|(rate, next)| Some((rate, next?))));
            let choices = self.pairs.iter().enumerate().filter_map(|(pair, of)| after(state, &[(pair, 1), (queue_at + of.1, -1)]));
            (turned_away + IMPATIENCE * f64::from(self.waiting(state)), events, Vec::from_iter(choices))
        }));
        let fastest =
            chain.iter().map(|(_, events, _)| events.iter().map(|(rate, _)| rate).sum::<f64>()).fold(0.0, f64::max) * 1.01;
        let offered: f64 = self.rates.iter().sum();
        let mut values = vec![0.0; states.len()];
        loop {
            let mut decided: Vec<f64> = values.clone();
            for (state, (.., choices)) in chain.iter().enumerate() {
                decided[state] = choices.iter().map(|next| decided[*next]).fold(values[state], f64::min);
            }
            let mut bounds = [f64::MAX, f64::MIN];
            for (state, (losses, events, _)) in chain.iter().enumerate() {
                let drift: f64 = events.iter().map(|(rate, next)| rate * (decided[*next] - decided[state])).sum();
                let value = decided[state] + (losses + drift) / fastest;
                let share = (value - std::mem::replace(&mut values[state], value)) * fastest / offered;
                bounds = [bounds[0].min(share), bounds[1].max(share)];
            }
            if bounds[1] - bounds[0] < PRECISION {
                return bounds[0].midpoint(bounds[1]);
            }
        }
    }

    /// With first come, first served and the longest idle agent.
    fn scenario(&self) -> Result<(Scenario, WholePolicy), Box<dyn Error>> {
        let mut policy = "name = 'p'\ndefault_queue = 'q0'\ndefault_class = 'all'\nclass = [{ name = 'all' }]\n".to_owned();
        policy += "skills = ['q0', 'q1', 'q2', 't0', 't1']\n";
        let mut text = "name = 'm'\nlength = '5h'\nwarm_up = '1h'\ncool_down = '30min'\nat_end = 'stop'\ngrid = '1h'\n".to_owned();
        for (queue, rate) in self.rates.iter().enumerate() {
            writeln!(policy, "[[queue]]\nname = 'q{queue}'\nstep = [{{ name = 'any', who = 'q{queue}' }}]")?;
            writeln!(text, "[[demand]]\nname = 'q{queue}'\narrivals = {{ rate = '{rate:.6}/min' }}")?;
            text += "handle = { kind = 'exponential', mean = '1min' }\npatience = { kind = 'exponential', mean = '2min' }\n";
        }
        for (team, agents) in self.teams.iter().enumerate() {
            writeln!(text, "[[group]]\nname = 't{team}'\nstaffing.agents = {agents}\nskills.t{team} = 1")?;
            for (_, queue, minutes) in self.pairs.iter().filter(|pair| pair.0 == team) {
                writeln!(text, "skills.q{queue} = 1\nhandle_factor.q{queue} = {minutes:?}")?;
            }
        }
        let scenario = parse(&self.name, &format!("policy_text = '''{policy}'''\n{text}")).map_err(|faults| faults.to_string())?;
        Ok((scenario, WholePolicy::parse(&self.name, &policy).map_err(|faults| faults.to_string())?))
    }
}

/// On traffic that the tuning has not seen.
fn abandonment(scenario: &Scenario, policy: &WholePolicy) -> Result<f64, Box<dyn Error>> {
    let setup = Setup::with_policy(scenario.clone(), "", "", policy.clone())?;
    let demands = (0..REPLICATIONS).flat_map(|number| setup.replicate(99, number, false, &mut setup.tallies()).demands);
    let [lost, offered] = demands.fold([0, 0], |[lost, offered], own| [lost + own.counts.abandoned, offered + own.counts.offered]);
    Ok(lost as f64 / offered as f64)
}

fn main() -> Result<(), Box<dyn Error>> {
    let streams = Streams::seeded(std::env::args().nth(1).ok_or("give a seed")?.parse()?);
    let fixed = [
        Model::new("N", &[6.0, 5.0], &[4, 7], &[(0, 0, 1.0), (1, 0, 1.0), (1, 1, 1.0)]),
        Model::new("W", &[1.5, 2.5, 1.5], &[2, 3], &[(0, 0, 1.0), (0, 1, 1.0), (1, 1, 1.0), (1, 2, 1.0)]),
        Model::new("X", &[5.0, 5.0], &[5, 5], &[(0, 0, 0.8), (0, 1, 1.25), (1, 0, 1.25), (1, 1, 0.8)]),
        Model::new("V", &[4.0, 2.0], &[6], &[(0, 0, 0.5), (0, 1, 2.0)]),
        Model::new("inverted V", &[6.0], &[3, 4], &[(0, 0, 0.6), (1, 0, 1.8)]),
    ];
    let tuning =
        Tuning { by: Goal::Abandonment.into(), seed: 1, replications: 30, looks: 100, final_replications: 200, most: 2_000 };
    println!("| Model | First come | Tuned | Optimum | Distance |\n|---|--:|--:|--:|--:|");
    for model in fixed.into_iter().chain((1..=5).map(|number| Model::random(number, &streams))) {
        let (scenario, policy) = model.scenario()?;
        let tuned = tune(&scenario, &policy, &tuning, &Alone)?;
        let shares = [abandonment(&scenario, &policy)?, abandonment(&scenario, &tuned.policy)?, model.optimum()];
        let [given, tuned, optimum] = shares.map(|share| share * 100.0);
        println!("| {} | {given:.2} | {tuned:.2} | {optimum:.2} | {:+.1} % |", model.name, (tuned / optimum - 1.0) * 100.0);
    }
    Ok(())
}
