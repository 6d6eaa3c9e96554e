//! A customer: what they draw from the scenario, how they retry a refusal, and when they come back.
//!
//! Each has a random stream of their own, so their first visit is the same in every run and on every shard.

use crate::api::{ATTEMPT_MAX, PAUSE, RETRY_MAX};
use crate::run::Run;
use crate::{Channel, Error};
use std::sync::Arc;
use std::time::Duration;
use tidegate_sim::kernel::sample::{Uniform, pick};
use tidegate_sim::scenario::{AiPool, Demand, Profile, Repeat, Scenario, Spread};
use tidegate_sim::workload::Sampler;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// What a chat customer writes once an agent has joined. The agent does not end the chat before the last of them, because a
/// message after the end would begin another contact.
pub const FOLLOW_UPS: [&str; 2] = ["我的订单还没有发货。 When will it ship?", "谢谢。 Thank you."];

/// A demand's distributions.
pub struct Habits {
    patience: Option<Sampler>,
    handle: Sampler,
    wrap_up: Option<Sampler>,
    redial: Option<Sampler>,
    repeat: Option<Sampler>,
    /// Its AI pool, with the time to a solution, to a hand-over, and to a repeat contact.
    ai: Option<(AiPool, [Sampler; 3])>,
}

impl Habits {
    pub fn of(scenario: &Scenario) -> Result<Vec<Self>, Error> {
        let sampler = |spread: &Spread| Sampler::new(spread).map_err(|error| Error::Input(error.to_string()));
        let ai = |pool: &AiPool| {
            let or_latency = |spread: &Option<Spread>| sampler(spread.as_ref().unwrap_or(&pool.latency));
            Ok((pool.clone(), [sampler(&pool.latency)?, or_latency(&pool.hand_over_after)?, or_latency(&pool.repeats_after)?]))
        };
        let habits = |demand: &Demand| {
            Ok(Self {
                patience: demand.patience.as_ref().map(sampler).transpose()?,
                handle: sampler(&demand.handle)?,
                wrap_up: demand.wrap_up.as_ref().map(sampler).transpose()?,
                redial: demand.redial.as_ref().map(|again| sampler(&again.after)).transpose()?,
                repeat: demand.repeat.as_ref().map(|again| sampler(&again.after)).transpose()?,
                ai: scenario.ai.iter().find(|pool| pool.containment.contains_key(&demand.name)).map(ai).transpose()?,
            })
        };
        scenario.demand.iter().map(habits).collect()
    }
}

/// How long a contact takes its agent. It travels in a message or as the caller's number, so an agent on any shard can read it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Brief {
    pub work: Duration,
    pub wrap_up: Duration,
    pub demand: usize,
    pub channel: usize,
}

impl Brief {
    pub fn word(self) -> String {
        format!("dx{}x{}x{}x{}", self.work.as_millis(), self.wrap_up.as_millis(), self.demand, self.channel)
    }

    pub fn find(text: &str) -> Option<Self> {
        let word = text.split_whitespace().find_map(|word| word.strip_prefix("dx"))?;
        let numbers: Vec<u32> = word.split('x').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let [work, wrap_up, demand, channel] = numbers[..] else { return None };
        let [work, wrap_up] = [work, wrap_up].map(|ms| Duration::from_millis(ms.into()));
        Some(Self { work, wrap_up, demand: demand as usize, channel: channel as usize })
    }
}

/// One visit's draws.
#[derive(Clone, Copy, Debug, Default)]
pub struct Visit {
    pub patience: Duration,
    pub brief: Brief,
    /// The time with an AI agent first, and whether that solves the problem.
    pub ai: Option<(Duration, bool)>,
}

impl Visit {
    pub fn is_contained(&self) -> bool {
        self.ai.is_some_and(|(_, is_contained)| is_contained)
    }
}

/// What came of one attempt to deliver something.
pub enum Attempt<T> {
    Taken(T),
    /// The node is overloaded, and asks for this pause.
    Refused(Duration),
    /// No answer: it may have been taken.
    Lost,
    /// A retry cannot help.
    Failed(String),
}

/// A hashed counter.
struct Random(u64);

impl Random {
    fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        tidegate_model::name::mix(self.0)
    }
}

impl Uniform for Random {
    fn next_u01(&mut self) -> f64 {
        ((self.next_u64() >> 12) as f64 + 0.5) / (1_u64 << 52) as f64
    }
}

pub struct Customer {
    pub run: Arc<Run>,
    pub number: usize,
    pub demand: usize,
    pub channel: Channel,
    /// When the present visit was due, and how many came before it.
    pub due: Instant,
    visits: u8,
    pub visit: Visit,
    has_met_ai: bool,
    random: Random,
}

impl Customer {
    /// The script's customer of this number, unless another shard plays them.
    pub fn new(run: &Arc<Run>, number: usize) -> Option<Self> {
        let (script, (after, demand)) = (&run.script, run.script.arrivals[number]);
        let mut random = Random(Random(Random(script.base().seed).next_u64() ^ number as u64).next_u64());
        let (channel, due) = (script.options.mix.pick(random.next_u01()), run.start() + after);
        let (run, visit) = (Arc::clone(run), Visit::default());
        let mut customer = Self { run, number, demand, channel, due, visits: 0, visit, has_met_ai: false, random };
        customer.draw();
        // Only web chat can stay with a bot, and a WeChat message cannot ask for a class or a skill.
        let asks_more = customer.kind().class.is_some() || !customer.kind().needs.is_empty();
        if customer.visit.is_contained() || channel == Channel::Wechat && asks_more {
            customer.channel = Channel::Web;
        }
        let (shard, shards) = script.options.shard;
        (shard == if customer.channel == Channel::Web { number as u64 % shards + 1 } else { 1 }).then_some(customer)
    }

    pub fn kind(&self) -> &Demand {
        &self.run.script.base().demand[self.demand]
    }

    /// A name for this visit that no other has.
    pub fn name(&self) -> String {
        format!("{}n{}v{}", self.run.id, self.number, self.visits)
    }

    fn draw(&mut self) {
        let Self { run, random, .. } = self;
        let (script, habits) = (&run.script, &run.habits[self.demand]);
        let demand = &script.base().demand[self.demand];
        let now_ms = (self.due - run.start()).as_secs_f64() * 1e3 * script.options.speed;
        let factor = |profile: &Option<Profile>| {
            profile.as_ref().map_or(1.0, |own| own.factors[((now_ms / own.grid.ms()) as usize).min(own.factors.len() - 1)])
        };
        let patience = habits.patience.as_ref().map_or(f64::MAX, |own| own.sample(random) * factor(&demand.patience_profile));
        let mut work = habits.handle.sample(random) * factor(&demand.handle_profile);
        let wrap_up = script.real(habits.wrap_up.as_ref().map_or(0.0, |own| own.sample(random)));
        let mut ai = None;
        if let Some((pool, [solved, handed_over, _])) = habits.ai.as_ref().filter(|_| !self.has_met_ai) {
            let outages = pool.outage.iter().filter(|outage| now_ms < outage.from.ms() + outage.lasts.ms());
            let up_ms = outages.map(|outage| outage.from.ms() - now_ms).fold(f64::MAX, f64::min);
            let sure = pool.confidence.get(&demand.name).map_or(1.0, |all| all[pick(random.next_u01(), all.len())]);
            let is_contained = sure >= pool.threshold && random.next_u01() < sure * pool.containment[&demand.name];
            let lasts_ms = if is_contained { solved } else { handed_over }.sample(random);
            if up_ms > 0.0 {
                ai = Some((script.real(lasts_ms.min(up_ms)), is_contained && lasts_ms < up_ms));
                work *= pool.residual_handle;
                self.has_met_ai = true;
            }
        }
        let brief = Brief { work: script.real(work), wrap_up, demand: self.demand, channel: 0 };
        self.visit = Visit { patience: script.real(patience), brief, ai };
    }

    /// Visits until the customer has no reason to come back.
    pub async fn play(mut self) {
        loop {
            self.visit.brief.channel = self.channel as usize;
            if self.channel != Channel::Web {
                self.due += self.visit.ai.map_or(Duration::ZERO, |(lasts, _)| lasts);
            }
            sleep_until(self.due).await;
            self.run.meter.lock().lag.record(self.due.elapsed());
            let was_served = match self.channel {
                Channel::Web => Box::pin(self.chat()).await,
                Channel::Wechat => Box::pin(self.write_on_wechat()).await,
                Channel::Email => Box::pin(self.mail()).await,
                Channel::Voice => Box::pin(self.call()).await,
            };
            let Some(due) = self.comes_back(was_served).filter(|due| *due < self.run.end()) else { return };
            (self.due, self.visits) = (due, self.visits.saturating_add(1));
            self.draw();
            if self.visit.is_contained() {
                self.channel = Channel::Web;
            }
        }
    }

    fn comes_back(&mut self, was_served: bool) -> Option<Instant> {
        let (habits, demand) = (&self.run.habits[self.demand], &self.run.script.base().demand[self.demand]);
        let share = |again: &Option<Repeat>| again.as_ref().filter(|again| self.visits < again.times_max).map(|again| again.share);
        let (share, after) = match &habits.ai {
            _ if !was_served => share(&demand.redial).zip(habits.redial.as_ref())?,
            Some((pool, [.., after])) if self.visit.is_contained() => (pool.repeats, after),
            _ => share(&demand.repeat).zip(habits.repeat.as_ref())?,
        };
        (self.random.next_u01() < share).then(|| Instant::now() + self.run.script.real(after.sample(&mut self.random)))
    }

    /// When the customer gives up a wait that began at `since`.
    pub fn gives_up(&self, since: Instant) -> Instant {
        (since + self.visit.patience).min(self.run.cut_off())
    }

    /// Counts this visit as admitted now, or as turned away.
    pub fn count(&self, is_admitted: bool) {
        self.run.meter.lock().arrival(self.due - self.run.start(), is_admitted.then(|| self.due.elapsed()));
    }

    /// Tries node after node. A newcomer retries refusals while their patience lasts. Everything else, and any attempt whose
    /// answer was lost, is repeated until it is acknowledged; `attempt` must send the same id each time.
    pub async fn deliver<T, F>(&self, mut is_newcomer: bool, attempt: impl Fn(usize) -> F) -> Option<T>
    where
        F: Future<Output = Attempt<T>>,
    {
        let (gives_up, last, mut turn) = (self.gives_up(self.due).min(self.run.end()), Instant::now() + RETRY_MAX, self.number);
        loop {
            let pause = match timeout(ATTEMPT_MAX, attempt(turn)).await.unwrap_or(Attempt::Lost) {
                Attempt::Taken(taken) => return Some(taken),
                Attempt::Failed(why) => break self.run.error(self.channel.name(), why),
                Attempt::Refused(pause) => {
                    *self.run.meter.lock().load.refusals.entry(self.channel).or_default() += 1;
                    pause.max(PAUSE)
                }
                Attempt::Lost => {
                    self.run.meter.lock().load.unanswered += 1;
                    is_newcomer = false;
                    PAUSE
                }
            };
            if is_newcomer && Instant::now() + pause > gives_up {
                break;
            } else if !is_newcomer && Instant::now() + pause > last {
                break self.run.error(self.channel.name(), "no acknowledgement");
            }
            sleep(pause).await;
            turn += 1;
        }
        None
    }
}

/// An HTTP response that is not a success.
pub fn refusal<T>(status: axum::http::StatusCode, headers: &axum::http::HeaderMap) -> Attempt<T> {
    let pause_s = headers.get("retry-after").and_then(|value| value.to_str().ok()?.parse::<u16>().ok());
    match status.as_u16() {
        429 | 503 => Attempt::Refused(Duration::from_secs(pause_s.unwrap_or(1).into())),
        500.. => Attempt::Lost,
        _ => Attempt::Failed(status.to_string()),
    }
}
