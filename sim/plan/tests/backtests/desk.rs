//! Call logs of one team whose size changes from day to day. It shares no code with the simulator or the agent model.

use std::collections::VecDeque;
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{At, Ended, History, Observed, Service, Standing};

/// Monday, 1 March 2027, 09:00.
const OPENS_S: f64 = 1_803_891_600.0;
const OPEN_S: f64 = 8.0 * 3_600.0;

/// When agents leave their desks.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Habit {
    /// After a call, for an exponential time: with the first probability if nobody waits, otherwise with the second.
    AfterCalls { if_quiet: f64, if_busy: f64, mean_s: f64 },
    /// For so long in every hour, however many calls there are.
    Allowance { hourly_s: f64 },
}

/// Handle times are log-normal with a mean of 190 s, followed by 4 s. Patience is exponential with a mean of 400 s.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Desk {
    pub calls_an_hour: f64,
    pub habit: Habit,
}

/// SplitMix64.
struct Random(u64);

impl Random {
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        (((mixed ^ mixed >> 31) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
    }

    fn exponential(&mut self, mean: f64) -> f64 {
        -mean * libm::log(self.uniform())
    }

    fn handle_s(&mut self) -> f64 {
        let normal = self.exponential(2.0).sqrt() * libm::cos(std::f64::consts::TAU * self.uniform());
        190.0 * libm::exp(0.8 * normal - 0.32)
    }
}

struct Agent {
    /// When the call or the pause ends.
    free_s: f64,
    is_on_call: bool,
    /// When the next allowance is due.
    due_s: f64,
}

/// A call's arrival, its wait, and its agent with the handle time.
type Call = (f64, f64, Option<(usize, f64)>);

impl Desk {
    /// One day for each entry of `agents`.
    pub(crate) fn log(self, agents: &[usize], seed: u64) -> History {
        let mut log = History::default();
        let mut random = Random(seed);
        let class = log.names().class("calls").expect("a class");
        for (day, agents) in agents.iter().enumerate() {
            let at = |seconds: f64| At(((OPENS_S + day as f64 * 86_400.0 + seconds) * 1e3) as i64);
            for (asked_s, waited_s, served) in self.day(*agents, &mut random) {
                let waited_ms = at(asked_s + waited_s).since(at(asked_s));
                let service =
                    served.map(|(_, handle_s)| Service { from: at(asked_s + waited_s), until: at(asked_s + waited_s + handle_s) });
                let ended = if served.is_some() { Ended::Served { waited_ms, service } } else { Ended::Abandoned { waited_ms } };
                let agent = served.map(|(agent, _)| log.names().agent(&agent.to_string()).expect("an agent"));
                log.take(Observed { class, asked: at(asked_s), ended, agent, customer: None, standing: Standing::Unknown });
            }
        }
        log
    }

    fn day(self, agents: usize, random: &mut Random) -> Vec<Call> {
        let mut agents: Vec<Agent> =
            (0..agents).map(|_| Agent { free_s: 0.0, is_on_call: false, due_s: 3_600.0 * random.uniform() }).collect();
        let mut arrivals = VecDeque::new();
        let mut asked_s = random.exponential(3_600.0 / self.calls_an_hour);
        while asked_s < OPEN_S {
            arrivals.push_back((asked_s, random.exponential(400.0)));
            asked_s += random.exponential(3_600.0 / self.calls_an_hour);
        }
        let mut calls = Vec::new();
        while let Some((asked_s, patience_s)) = arrivals.front().copied() {
            let (number, agent) = agents.iter_mut().enumerate().min_by(|a, b| a.1.free_s.total_cmp(&b.1.free_s)).expect("agents");
            let starts_s = agent.free_s.max(asked_s);
            if starts_s - asked_s > patience_s {
                calls.push((asked_s, patience_s, None));
                arrivals.pop_front();
                continue;
            }
            let has_ended_call = std::mem::take(&mut agent.is_on_call);
            match self.habit {
                Habit::AfterCalls { if_quiet, if_busy, mean_s } if has_ended_call => {
                    let share = if asked_s > agent.free_s { if_quiet } else { if_busy };
                    agent.free_s += if random.uniform() < share { random.exponential(mean_s) } else { 0.0 };
                }
                Habit::Allowance { hourly_s } if agent.due_s <= starts_s => {
                    agent.free_s = agent.free_s.max(agent.due_s) + hourly_s;
                    agent.due_s += 3_600.0;
                }
                _ => {
                    let handle_s = random.handle_s();
                    calls.push((asked_s, starts_s - asked_s, Some((number, handle_s))));
                    agent.free_s = starts_s + handle_s + 4.0;
                    agent.is_on_call = true;
                    arrivals.pop_front();
                }
            }
        }
        calls
    }
}
