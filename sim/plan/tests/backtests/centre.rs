//! Call logs of a contact centre whose truth is known. It shares no code with the simulator.

use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{At, Ended, History, Observed, Service, Standing};
use tidegate_sim::kernel::Mrg32k3a;
use tidegate_sim::kernel::sample::normal_quantile;

/// Monday, 1 March 2027.
const MONDAY_MS: i64 = 1_803_859_200_000;
const HOUR_MS: i64 = 3_600_000;
/// Calls in each hour from 08:00: 1,170 a day.
const CALLS: [f64; 14] = [50.0, 80.0, 110.0, 115.0, 105.0, 90.0, 95.0, 110.0, 105.0, 85.0, 70.0, 60.0, 50.0, 45.0];
/// Each shift's first hour and the hour at which it ends: three to seven agents are there.
const SHIFTS: [(i64, i64); 11] =
    [(8, 14), (8, 15), (8, 16), (8, 13), (9, 17), (10, 18), (10, 17), (13, 19), (14, 22), (15, 22), (17, 22)];

/// One queue with log-normal handle times of 190 s, a mean patience of 300 s and the longest idle agent first.
#[derive(Clone, Copy, Debug)]
pub struct Centre {
    /// Multiplies the calls and the agents.
    pub size: usize,
    /// The share of calls after which the agent pauses, and the mean of that exponential pause.
    pub pauses: (f64, f64),
    /// The length of a break that is due in the middle of each shift, and starts when the call is over.
    pub lunch_s: i64,
    /// Whether the log has the agents' states. They leave out lunch.
    pub logs_states: bool,
}

struct Agent {
    free: i64,
    lunch: Option<i64>,
    leaves: i64,
    /// The end of the last pause.
    available: i64,
}

impl Agent {
    /// When the agent could begin a call that asks at this time.
    fn start(&self, asked: i64, lunch_ms: i64) -> Option<(i64, i64)> {
        let back = self.lunch.filter(|due| *due <= asked.max(self.free)).map(|due| due.max(self.free) + lunch_ms);
        let idle_since = back.unwrap_or(self.free);
        Some((asked.max(idle_since), idle_since)).filter(|(start, _)| *start < self.leaves)
    }
}

impl Centre {
    pub fn log(self, days: i64, seed: u64) -> History {
        let (mut log, mut stream) = (History::default(), Mrg32k3a::from_seed(seed));
        let class = log.names().class("calls").expect("a class");
        let exponential_ms = |stream: &mut Mrg32k3a, mean_s: f64| (-libm::log(stream.next_u01()) * mean_s * 1e3) as i64;
        for midnight in (0..days).map(|day| MONDAY_MS + day * 24 * HOUR_MS) {
            let agent = |(from, until): (i64, i64)| Agent {
                free: midnight + from * HOUR_MS,
                lunch: (self.lunch_s > 0).then_some(midnight + (from + until) * HOUR_MS / 2),
                leaves: midnight + until * HOUR_MS,
                available: midnight + from * HOUR_MS,
            };
            let mut agents: Vec<Agent> = SHIFTS.repeat(self.size).into_iter().map(agent).collect();
            for (hour, calls) in (8..).zip(CALLS) {
                let mut asked = midnight + hour * HOUR_MS;
                loop {
                    asked += exponential_ms(&mut stream, 3_600.0 / calls / self.size as f64);
                    if asked >= midnight + (hour + 1) * HOUR_MS {
                        break;
                    }
                    let starts =
                        agents.iter().enumerate().filter_map(|(at, one)| Some((one.start(asked, self.lunch_s * 1_000)?, at)));
                    let patience_ms = exponential_ms(&mut stream, 300.0);
                    let (ended, agent) = match starts.min().filter(|((from, _), _)| from - asked <= patience_ms) {
                        None => (Ended::Abandoned { waited_ms: patience_ms as u64 }, None),
                        Some(((from, _), at)) => {
                            let until = from + (190e3 * libm::exp(0.8 * normal_quantile(stream.next_u01()) - 0.32)) as i64;
                            let pauses = stream.next_u01() < self.pauses.0;
                            agents[at].free = until + i64::from(pauses) * exponential_ms(&mut stream, self.pauses.1);
                            agents[at].lunch.take_if(|due| *due <= from);
                            if pauses {
                                let back = agents[at].free;
                                self.log_state(&mut log, at, std::mem::replace(&mut agents[at].available, back), until);
                            }
                            let service = Some(Service { from: At(from), until: At(until) });
                            (Ended::Served { waited_ms: (from - asked) as u64, service }, log.names().agent(&at.to_string()).ok())
                        }
                    };
                    log.take(Observed { class, asked: At(asked), ended, agent, customer: None, standing: Standing::Unknown });
                }
            }
            agents.iter().enumerate().for_each(|(at, agent)| self.log_state(&mut log, at, agent.available, agent.leaves));
        }
        log
    }

    fn log_state(self, log: &mut History, agent: usize, from: i64, until: i64) {
        let agent = log.names().agent(&agent.to_string()).expect("an agent");
        if self.logs_states {
            log.available(agent, Service { from: At(from), until: At(until) });
        }
    }
}
