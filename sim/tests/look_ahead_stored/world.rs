//! Weeks of a contact centre, played by a queue model of its own, and what a node would know of them.
//!
//! It shares only random numbers with the simulator. Each queue has its own agents, who answer in the order of arrival.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::{AgentProfile, Requirement};
use tidegate_model::{ClassName, Level, Timestamp};
use tidegate_sim::ahead::{
    History, Kind, Open, QueueState, SLOT_MS, SLOTS, STORED_DAYS, Shift, Slot, Snapshot, Spell, Stored, shift_times, window_start,
};
use tidegate_sim::kernel::Mrg32k3a;
use tidegate_sim::kernel::sample::{normal_quantile, standard_exponential};

pub(crate) const MINUTE: u64 = 60_000;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;
/// The world's time zero, a Monday's midnight.
const BEGINS: u64 = 20_808 * DAY;
const NEVER: u64 = u64::MAX;
const WITHIN_MS: u64 = 20_000;
const WEEK: [f64; 7] = [1.2, 1.05, 1.0, 1.0, 0.95, 0.7, 0.55];
const POLICY: &str = "name = 'shop'\ndefault_queue = 'sales'\ndefault_class = 'all'\nskills = ['sales', 'support']\n\
    class = [{ name = 'all' }]\n\
    queue = [{ name = 'sales', step = [{ name = 'own', requires = { sales = 1 } }] },\n\
             { name = 'support', step = [{ name = 'own', requires = { support = 1 } }] }]";

/// A queue's true parameters.
#[derive(Clone, Copy)]
pub(crate) struct Queue {
    pub(crate) name: &'static str,
    /// Contacts an hour at the height of a Wednesday.
    pub(crate) peak: f64,
    /// The mean of a log-normal handle time whose logarithm has a deviation of 0.7.
    pub(crate) handle_s: f64,
    /// The scale of a Weibull patience of shape 1.3.
    pub(crate) patience_s: f64,
}

#[derive(Clone, Copy)]
struct Life {
    asked: u64,
    patience: u64,
    handle: u64,
    met: u64,
}

/// One queue's days.
pub(crate) struct Line {
    queue: Queue,
    /// Expected contacts by minute.
    rates: Vec<f64>,
    /// The logarithm of the drift's factor in them.
    drifts: Vec<f64>,
    /// Agents by half hour.
    agents: Vec<usize>,
    /// The factor on handle times, by day.
    paces: Vec<f64>,
    lives: Vec<Life>,
}

fn normal(random: &mut Mrg32k3a) -> f64 {
    normal_quantile(random.next_u01())
}

/// The drift a minute later.
fn drifted(drift: f64, random: &mut Mrg32k3a) -> f64 {
    let kept = libm::exp(-1.0 / 60.0);
    kept * drift + 0.05 * (1.0 - kept * kept).sqrt() * normal(random)
}

impl Queue {
    /// Contacts a minute that a planner expects: a morning and an afternoon hump, both later at the weekend.
    fn planned(&self, at: u64) -> f64 {
        let weekday = (at / DAY % 7) as usize;
        let hour = (at % DAY) as f64 / HOUR as f64 - if weekday < 5 { 0.0 } else { 1.5 };
        let hump = |top: f64, width: f64| libm::exp(-0.5 * (hour - top) * (hour - top) / (width * width));
        self.peak / 60.0 * WEEK[weekday] * (0.04 + 0.85 * hump(10.5, 1.6) + 0.8 * hump(15.5, 2.4))
    }

    fn handle(&self, pace: f64, random: &mut Mrg32k3a) -> u64 {
        (1_000.0 * self.handle_s * pace * libm::exp(0.7 * normal(random) - 0.245)) as u64 + 1
    }

    fn patience(&self, random: &mut Mrg32k3a) -> u64 {
        (1_000.0 * self.patience_s * libm::pow(standard_exponential(random.next_u01()), 1.0 / 1.3)) as u64 + 1
    }
}

impl Life {
    /// When its wait ended.
    fn left(&self) -> u64 {
        self.met.min(self.asked + self.patience)
    }

    fn released(&self) -> u64 {
        self.met.saturating_add(self.handle)
    }
}

/// So many days of these queues. `event` multiplies the rate at a time, unknown to the planner.
///
/// Days differ by 8 %, mostly for all queues alike. Within a day the rate drifts by 5 %, forgetting in an hour. Handle times differ by
/// 3 % between days. Each half hour is staffed for the planned load plus its square root, and up to 8 % of a day's agents are absent.
pub(crate) fn world(queues: &[Queue], days: u64, seed: u64, event: impl Fn(u64) -> f64) -> Vec<Line> {
    let random = &mut Mrg32k3a::from_seed(seed);
    let shared: Vec<f64> = (0..days).map(|_| normal(random)).collect();
    let line = |queue: &Queue| {
        let mut line =
            Line { queue: *queue, rates: Vec::new(), drifts: Vec::new(), agents: Vec::new(), paces: Vec::new(), lives: Vec::new() };
        let mut drift = 0.0;
        for (day, shared) in (0..days).zip(&shared) {
            let (level, present) = (0.08 * (0.8 * shared + 0.6 * normal(random)), 1.0 - 0.08 * random.next_u01());
            line.paces.push(libm::exp(0.03 * normal(random)));
            for at in (day * DAY..(day + 1) * DAY).step_by(MINUTE as usize) {
                drift = drifted(drift, random);
                line.drifts.push(drift);
                line.rates.push(queue.planned(at) * libm::exp(level + drift) * event(at));
                if at % (HOUR / 2) == 0 {
                    let load = queue.planned(at + HOUR / 4) * queue.handle_s / 60.0;
                    line.agents.push(((load + load.sqrt()).ceil() * present).round() as usize);
                }
            }
        }
        line.lives = line.arrivals(0, &line.rates, random);
        line.lives = line.serve(0, line.lives.clone(), BinaryHeap::new());
        line
    };
    queues.iter().map(line).collect()
}

impl Line {
    fn agents_at(&self, at: u64) -> usize {
        self.agents[((2 * at / HOUR) as usize).min(self.agents.len() - 1)]
    }

    fn arrivals(&self, from: u64, rates: &[f64], random: &mut Mrg32k3a) -> Vec<Life> {
        let mut lives = Vec::new();
        for (rate, minute) in rates.iter().zip(from / MINUTE..) {
            let mut part = standard_exponential(random.next_u01()) / rate;
            while part < 1.0 {
                let asked = minute * MINUTE + (part * MINUTE as f64) as u64;
                let handle = self.queue.handle(self.paces[(asked / DAY) as usize], random);
                lives.push(Life { asked, patience: self.queue.patience(random), handle, met: NEVER });
                part += standard_exponential(random.next_u01()) / rate;
            }
        }
        lives
    }

    /// Finds when each is answered. `busy` has the ends of the contacts that agents have at `from`.
    fn serve(&self, from: u64, mut lives: Vec<Life>, mut busy: BinaryHeap<Reverse<u64>>) -> Vec<Life> {
        let (mut now, mut waiting) = (from, (0..lives.len()).collect::<VecDeque<_>>());
        while let Some(life) = waiting.front().map(|at| &mut lives[*at]) {
            now = now.max(life.asked);
            while busy.peek().is_some_and(|end| end.0 <= now) {
                busy.pop();
            }
            if now >= life.asked + life.patience {
                waiting.pop_front();
            } else if busy.len() < self.agents_at(now) {
                life.met = now;
                busy.push(Reverse(life.released()));
                waiting.pop_front();
            } else {
                now = busy.peek().map_or(NEVER, |end| end.0).min((2 * now / HOUR + 1) * HOUR / 2);
            }
        }
        lives
    }

    fn between(&self, from: u64, until: u64) -> &[Life] {
        let [first, last] = [from, until].map(|at| self.lives.partition_point(|life| life.asked < at));
        &self.lives[first..last]
    }

    /// The hour from `now` once more, from the same state and with the true parameters.
    fn again(&self, now: u64, random: &mut Mrg32k3a) -> Vec<Life> {
        let (mut lives, mut busy, pace) = (Vec::new(), BinaryHeap::new(), self.paces[(now / DAY) as usize]);
        for life in self.between(now - 3 * HOUR, now) {
            let beyond =
                |age: u64, draw: &mut dyn FnMut() -> u64| std::iter::repeat_with(draw).find(|ms| *ms >= age).expect("no end");
            if life.left() >= now {
                let patience = beyond(now - life.asked, &mut || self.queue.patience(random));
                lives.push(Life { patience, handle: self.queue.handle(pace, random), met: NEVER, ..*life });
            } else if life.met < now && life.released() >= now {
                busy.push(Reverse(life.met + beyond(now - life.met, &mut || self.queue.handle(pace, random))));
            }
        }
        let first = (now / MINUTE) as usize;
        let mut drift = self.drifts[first - 1];
        let rate = |minute: usize| {
            drift = drifted(drift, random);
            self.rates[minute] * libm::exp(drift - self.drifts[minute])
        };
        let rates: Vec<f64> = (first..first + 60).map(rate).collect();
        lives.extend(self.arrivals(now, &rates, random));
        self.serve(now, lives, busy)
    }

    fn agent(&self) -> AgentProfile {
        AgentProfile {
            name: String::new(),
            skills: vec![Requirement { skill: self.queue.name.into(), level: Level(1) }],
            units: 1,
            cost_ms: 0,
        }
    }

    /// Its state at `now`. Its agents begin at the place `first` of the snapshot's.
    fn state(&self, now: u64, observed_ms: u64, first: usize) -> QueueState {
        let kind = Kind { class: ClassName::of("all"), weight: 1, can_abandon: true };
        let history = History { observed_ms, spells: Vec::new() };
        let (name, waits, work) = (self.queue.name.into(), history.clone(), history);
        let mut state = QueueState { name, within_ms: WITHIN_MS, waits, work, mix: vec![kind], ..QueueState::default() };
        let mut free = first..first + self.agents_at(now);
        for life in self.between(now - 3 * HOUR, now) {
            let spell = |began: u64, ended: u64, is_complete: bool| {
                let is_seen = began < now && ended >= now - observed_ms;
                is_seen.then(|| Spell {
                    began_ago_ms: now - began,
                    lasted_ms: ended.min(now) - began,
                    is_complete: is_complete && ended < now,
                })
            };
            state.waits.spells.extend(spell(life.asked, life.left(), life.met == NEVER));
            state.work.spells.extend(spell(life.met, life.released(), true));
            if life.left() >= now {
                state.open.push(Open { kind, age_ms: now - life.asked, agent: None });
            } else if life.met < now && life.released() >= now {
                state.open.extend(free.next().map(|agent| Open { kind, age_ms: now - life.met, agent: Some(agent) }));
            }
        }
        state
    }

    /// As a node reads it: all counts, and the durations of each slot's first contacts.
    fn stored(&self, now: u64, observed_ms: u64) -> Stored {
        let mut stored = Stored::default();
        for ago in 0..=STORED_DAYS as u64 {
            let start = window_start(Timestamp(BEGINS + now - ago * DAY)).0 - BEGINS;
            let slot = |from: u64| {
                if from + SLOT_MS > now - observed_ms {
                    return Slot::default();
                }
                let lives = self.between(from, from + SLOT_MS);
                for life in lives.iter().take(16).filter(|life| life.met == NEVER || life.released() < now) {
                    let spell = |lasted_ms, is_complete| Spell { began_ago_ms: now - life.asked, lasted_ms, is_complete };
                    stored.waits.push(spell(life.left() - life.asked, life.met == NEVER));
                    stored.work.extend((life.met != NEVER).then(|| spell(life.handle, true)));
                }
                Slot { contacts: lives.len() as f64, share: 1.0 }
            };
            let slots = (0..SLOTS as u64).map(|slot| start + slot * SLOT_MS).map(slot).collect();
            stored.days.push(slots);
        }
        stored
    }

    fn shifts(&self, at: u64) -> Vec<Shift> {
        let counts = shift_times(Timestamp(at)).map(|time| self.agents_at(time.0));
        let shift = |agent: usize| Shift { agent: self.agent(), is_ready: counts.map(|count| agent < count) };
        (0..counts.into_iter().max().unwrap_or(0)).map(shift).collect()
    }
}

/// What a node that has run for `observed_ms` knows at `now`, with four weeks of stored history.
pub(crate) fn snapshot(lines: &[Line], now: u64, observed_ms: u64) -> Snapshot {
    let (mut agents, mut queues) = (Vec::new(), Vec::new());
    for line in lines {
        queues.push(QueueState { stored: line.stored(now, observed_ms), ..line.state(now, observed_ms, agents.len()) });
        agents.extend(vec![line.agent(); line.agents_at(now)]);
    }
    Snapshot {
        pauses: None,
        now: Timestamp(BEGINS + now),
        observed_ms,
        policy: WholePolicy::parse("policy", POLICY).expect("a policy"),
        peak_plans_ms: Default::default(),
        agents,
        accept_ms: Vec::new(),
        queues,
        shifts: (1..=4).map(|week| lines.iter().flat_map(|line| line.shifts(now - 7 * week * DAY)).collect()).collect(),
        scheduled: None,
        campaigns: Vec::new(),
    }
}

/// The same node without its stored history.
pub(crate) fn forgetful(mut snapshot: Snapshot) -> Snapshot {
    snapshot.queues.iter_mut().for_each(|queue| queue.stored = Stored::default());
    Snapshot { shifts: Vec::new(), ..snapshot }
}

/// Service level, mean wait, abandonment and contacts of the hour from `now`.
fn metrics(lives: impl Iterator<Item = Life>, now: u64) -> [f64; 4] {
    let (lives, end): (Vec<Life>, _) = (lives.filter(|life| life.left() >= now).collect(), now + HOUR);
    let count = |holds: &dyn Fn(&Life) -> bool| lives.iter().filter(|life| holds(life)).count() as f64;
    let (waited_ms, all) = (lives.iter().map(|life| life.left().min(end) - life.asked).sum::<u64>(), lives.len() as f64);
    [
        count(&|life| life.met < end && life.met - life.asked <= WITHIN_MS)
            / count(&|life| life.left() < end || end - life.asked > WITHIN_MS),
        waited_ms as f64 / 1_000.0 / all,
        count(&|life| life.met == NEVER && life.left() < end) / all,
        all,
    ]
}

/// What happened in the hour from `now`.
pub(crate) fn outcome(lines: &[Line], now: u64) -> [f64; 4] {
    metrics(lines.iter().flat_map(|line| line.between(now - HOUR, now + HOUR)).copied(), now)
}

/// The 90 % intervals of an oracle, who knows every parameter, the coming shifts, and today's level and drift up to now.
pub(crate) fn oracle(lines: &[Line], now: u64) -> [[f64; 2]; 4] {
    let random = &mut Mrg32k3a::from_seed(now);
    let runs: Vec<[f64; 4]> = (0..99).map(|_| metrics(lines.iter().flat_map(|line| line.again(now, random)), now)).collect();
    std::array::from_fn(|metric| {
        let mut values: Vec<f64> = runs.iter().map(|run| run[metric]).collect();
        values.sort_by(f64::total_cmp);
        [values[4], values[94]]
    })
}
