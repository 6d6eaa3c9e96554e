//! A customer: what they draw from the scenario, how they retry a refusal, and when they come back.
//!
//! Each has a random stream of their own, so their first visit is the same in every run and on every shard.

use crate::api::{ATTEMPT_MAX, Attempt, BACK_OFF, PAUSE, RETRY_MAX, Setback};
use crate::browser::Browser;
use crate::meter::Interval;
use crate::run::Run;
use crate::{Channel, Error};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tidegate_sim::kernel::sample::{Uniform, pick};
use tidegate_sim::scenario::{AiPool, Demand, Profile, Repeat, Scenario, Spread};
use tidegate_sim::workload::Sampler;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// What a chat customer writes once an agent has joined. The agent does not end the chat before the last of them, because a
/// message after the end would begin another contact.
pub const FOLLOW_UPS: [&str; 2] = ["我的订单还没有发货。 When will it ship?", "谢谢。 Thank you."];

/// An admission within this time counts as goodput.
const PROMPT: Duration = Duration::from_secs(1);
/// The widget's pause after an attempt without an answer doubles from the first to the second.
const RECONNECT_FIRST: Duration = Duration::from_millis(150);
const RECONNECT_MAX: Duration = Duration::from_secs(8);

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
    /// In the queue, from admission on.
    pub patience: Duration,
    /// With refusals. A draw of its own, so that those who get in are no more patient than the scenario says.
    retries_for: Duration,
    pub brief: Brief,
    /// The time with an AI agent first, and whether that solves the problem.
    pub ai: Option<(Duration, bool)>,
}

impl Visit {
    pub fn is_contained(&self) -> bool {
        self.ai.is_some_and(|(_, is_contained)| is_contained)
    }
}

/// What has happened to a customer at admission.
#[derive(Default)]
struct Admission {
    /// In the present visit.
    was_refused: bool,
    has_retried: bool,
    /// In any visit.
    was_admitted: bool,
}

/// The attempts to deliver one thing, at node after node.
pub(crate) struct Retries<'a> {
    customer: &'a Customer,
    /// Chooses the node.
    pub(crate) turn: usize,
    /// Whether nothing can have been taken yet, so that the customer may give up.
    pub(crate) is_newcomer: bool,
    is_arrival: bool,
    until: Instant,
    back_off: Duration,
    random: Random,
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
    /// For what the simulator does not draw.
    extra: Random,
    admission: Mutex<Admission>,
    pub(crate) browser: Browser,
}

impl Customer {
    /// The script's customer of this number, unless another shard plays them.
    pub fn new(run: &Arc<Run>, number: usize) -> Option<Self> {
        let (script, (after, demand)) = (&run.script, run.script.arrival(number));
        let mut random = Random(Random(Random(script.scenario().seed).next_u64() ^ number as u64).next_u64());
        let (channel, extra) = (script.options.mix.pick(random.next_u01()), Random(Random(!random.0).next_u64()));
        let mut customer = Self {
            run: Arc::clone(run),
            number,
            demand,
            channel,
            due: run.start() + after,
            visits: 0,
            visit: Visit::default(),
            has_met_ai: false,
            random,
            extra,
            admission: Mutex::default(),
            browser: Browser::default(),
        };
        customer.draw();
        // Only web chat can stay with a bot, and a WeChat message cannot ask for a class or a skill.
        let asks_more = customer.kind().class.is_some() || !customer.kind().needs.is_empty();
        if customer.is_in_rush() || customer.visit.is_contained() || channel == Channel::Wechat && asks_more {
            customer.channel = Channel::Web;
        }
        let (shard, shards) = script.options.shard;
        (shard == if customer.channel == Channel::Web { number as u64 % shards + 1 } else { 1 }).then_some(customer)
    }

    pub fn kind(&self) -> &Demand {
        &self.run.script.scenario().demand[self.demand]
    }

    /// Whether this visit is one of the rush.
    fn is_in_rush(&self) -> bool {
        self.visits == 0 && self.number >= self.run.script.arrivals.len()
    }

    /// The time with an AI agent that passes before the node hears of this visit.
    fn time_elsewhere(&self) -> Duration {
        self.visit.ai.filter(|_| self.channel != Channel::Web).map_or(Duration::ZERO, |(lasts, _)| lasts)
    }

    /// A name for this visit that no other has.
    pub fn name(&self) -> String {
        format!("{}n{}v{}", self.run.id, self.number, self.visits)
    }

    fn draw(&mut self) {
        let Self { run, random, extra, .. } = self;
        let (script, habits) = (&run.script, &run.habits[self.demand]);
        let demand = &script.scenario().demand[self.demand];
        let now_ms = (self.due - run.start()).as_secs_f64() * 1e3 * script.options.speed;
        let factor = |profile: &Option<Profile>| {
            profile.as_ref().map_or(1.0, |own| own.factors[((now_ms / own.grid.ms()) as usize).min(own.factors.len() - 1)])
        };
        let draw_patience = |random: &mut Random| {
            script.real(habits.patience.as_ref().map_or(f64::MAX, |own| own.sample(random) * factor(&demand.patience_profile)))
        };
        let (patience, retries_for) = (draw_patience(random), draw_patience(extra));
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
        self.visit = Visit { patience, retries_for, brief, ai };
    }

    /// Visits until the customer has no reason to come back.
    pub async fn play(mut self) {
        let mut is_returning = self.extra.next_u01() < self.run.script.options.returning;
        loop {
            self.visit.brief.channel = self.channel as usize;
            self.due += self.time_elsewhere();
            if self.is_in_rush() {
                sleep_until(self.due.checked_sub(self.run.script.open_before_rush(self.number)).unwrap_or(self.due)).await;
            } else {
                sleep_until(self.due).await;
                self.run.meter.lock().lag.record(self.due.elapsed());
            }
            if self.channel == Channel::Web && std::mem::take(&mut is_returning) {
                self.recall_last_visit();
            }
            let was_served = match self.channel {
                Channel::Web => Box::pin(self.chat()).await,
                Channel::Wechat => Box::pin(self.write_on_wechat()).await,
                Channel::Email => Box::pin(self.mail()).await,
                Channel::Voice => Box::pin(self.call()).await,
            };
            if !was_served && Instant::now() >= self.run.cut_off() && self.admission.get_mut().was_admitted {
                self.run.played.lock().not_predicted.insert("cut_off");
            }
            if !self.run.script.keeps_conversations() {
                *self.browser.visitor.get_mut() = None;
            }
            let Some(due) = self.comes_back(was_served).filter(|due| *due < self.run.end()) else {
                self.run.visitors.lock()[self.demand].extend(self.browser.visitor.get_mut().take());
                return;
            };
            self.has_met_ai &= self.admission.get_mut().was_admitted;
            (self.due, self.visits) = (due, self.visits.saturating_add(1));
            self.draw();
            if self.visit.is_contained() {
                self.channel = Channel::Web;
            }
        }
    }

    fn comes_back(&mut self, was_served: bool) -> Option<Instant> {
        let (habits, demand) = (&self.run.habits[self.demand], &self.run.script.scenario().demand[self.demand]);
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
        let (mut admission, due, took) = (self.admission.lock(), self.due - self.run.start(), self.due.elapsed());
        let counts = Interval {
            offered: 1,
            admitted: is_admitted.into(),
            prompt: (is_admitted && took <= PROMPT).into(),
            refused: admission.was_refused.into(),
            retried: admission.has_retried.into(),
            turned_away: (!is_admitted).into(),
        };
        self.run.meter.lock().arrival(due, counts, took, self.is_in_rush());
        // The simulator is given each customer's first admission, and draws their later visits itself.
        let mut played = self.run.played.lock();
        if !admission.was_admitted {
            played.admitted[self.number] = is_admitted.then(|| (due + took).saturating_sub(self.time_elsewhere()));
        } else if !is_admitted {
            played.not_predicted.insert("refused_redials");
        }
        *admission = Admission { was_admitted: admission.was_admitted || is_admitted, ..Admission::default() };
    }

    /// Whether the node took it, with [`Retries`]. `attempt` must send the same id each time.
    pub async fn deliver<F>(&self, is_newcomer: bool, attempt: impl Fn(usize) -> F) -> bool
    where
        F: Future<Output = Attempt<()>>,
    {
        let mut retries = Retries::new(self, is_newcomer);
        loop {
            let Err(setback) = timeout(ATTEMPT_MAX, attempt(retries.turn)).await.unwrap_or(Err(Setback::Lost)) else { return true };
            if !retries.wait(setback).await {
                return false;
            }
        }
    }
}

impl<'a> Retries<'a> {
    /// A newcomer retries while their patience lasts. Everything else, and any attempt that may have been taken, is repeated until
    /// it is acknowledged.
    pub(crate) fn new(customer: &'a Customer, is_newcomer: bool) -> Self {
        let gives_up = (customer.due + customer.visit.retries_for).min(customer.run.end());
        let until = if is_newcomer { gives_up } else { Instant::now() + RETRY_MAX };
        let (turn, random) = (customer.number, Random(!customer.extra.0));
        Self { customer, turn, is_newcomer, is_arrival: is_newcomer, until, back_off: RECONNECT_FIRST, random }
    }

    /// Counts a setback, and waits until the next attempt is due. False if there is none.
    pub(crate) async fn wait(&mut self, setback: Setback) -> bool {
        let Customer { run, channel, admission, .. } = self.customer;
        let is_refused_arrival = self.is_arrival && matches!(setback, Setback::Refused(_));
        if self.is_newcomer && matches!(setback, Setback::Lost) {
            (self.is_newcomer, self.until) = (false, Instant::now() + RETRY_MAX);
        }
        let pause = match setback {
            Setback::Failed(why) => {
                run.error(channel.name(), why);
                return false;
            }
            Setback::Refused(pause) => {
                *run.meter.lock().load.refusals.entry(*channel).or_default() += 1;
                pause.max(PAUSE)
            }
            Setback::Unanswered | Setback::Lost => {
                run.meter.lock().load.unanswered += 1;
                self.next_back_off()
            }
        };
        admission.lock().was_refused |= is_refused_arrival;
        if Instant::now() + pause > self.until {
            if !self.is_newcomer {
                run.error(channel.name(), "no acknowledgement");
            }
            return false;
        }
        sleep(pause).await;
        admission.lock().has_retried |= is_refused_arrival;
        self.turn += 1;
        true
    }

    fn next_back_off(&mut self) -> Duration {
        match self.customer.channel {
            Channel::Web => {
                // Half of it at random, so that pages that were cut together do not come back together.
                let pause = self.back_off.mul_f64(self.random.next_u01().midpoint(1.0));
                self.back_off = (2 * self.back_off).min(RECONNECT_MAX);
                pause
            }
            Channel::Voice => BACK_OFF,
            Channel::Wechat | Channel::Email => PAUSE,
        }
    }
}
