//! The half hour around midnight of `examples/scenarios/double-11.toml`, for many merchants in one router: its agents and its visits.

use std::time::Duration;
use tidegate_core::embed::{Agent, Router};
use tidegate_model::policy::AI_SKILL;
use tidegate_sim::kernel::sample::Uniform as _;
use tidegate_sim::kernel::{Purpose, Stream, Streams};
use tidegate_sim::scenario::{Scenario, Spread};
use tidegate_sim::workload::{ArrivalStream, BusyDay, Intensity, Sampler, whole_ms};

const FROM_MS: u64 = 115 * 60_000;
pub(crate) const LENGTH: Duration = Duration::from_secs(30 * 60);
/// The hour of the roster that is on duty.
const MIDNIGHT: usize = 2;
pub(crate) const AI_QUEUE: &str = "assistant";
const AI_CAPACITY: u32 = 64;
/// Agents with higher ids are AI agents.
pub(crate) const LAST_HUMAN: u64 = 1_000_000;

/// One customer. Times are the scenario's.
pub(crate) struct Visit {
    pub at: Duration,
    pub queue: String,
    pub class: String,
    pub patience: Duration,
    pub handle: Duration,
    /// The time with an AI agent first, and whether that solves the problem.
    pub ai: Option<(Duration, bool)>,
}

pub(crate) struct Night {
    scenario: Scenario,
    merchants: u32,
    /// In the order of their arrival. A contact's id is its place plus one.
    pub visits: Vec<Visit>,
}

impl Night {
    pub(crate) fn new(merchants: u32) -> Self {
        let text = include_str!("../../../examples/scenarios/double-11.toml");
        let scenario = tidegate_sim::scenario::parse("double-11.toml", text).expect("a scenario");
        let streams = Streams::seeded(11);
        let stream = |entity: u64| Stream::new(streams.for_(Purpose::Arrivals, entity), false);
        let mut draws = stream(0);
        let pool = &scenario.ai[0];
        let is_out =
            |ms: u64| pool.outage.iter().any(|out| (out.from.whole_ms()..out.from.whole_ms() + out.lasts.whole_ms()).contains(&ms));
        let mut visits = Vec::new();
        for (entity, demand) in (1..).zip((0..merchants).flat_map(|_| &scenario.demand)) {
            let intensity = Intensity::new(demand.arrivals.as_ref().expect("arrivals"), scenario.length.ms(), &BusyDay::usual());
            let mut arrivals = ArrivalStream::new(intensity, Vec::new(), stream(entity));
            let spreads = [demand.patience.as_ref().expect("a patience"), &demand.handle, &pool.latency];
            let samplers = spreads.map(|spread: &Spread| Sampler::new(spread).expect("a distribution"));
            let window = FROM_MS..FROM_MS + LENGTH.as_millis() as u64;
            for ms in std::iter::from_fn(|| arrivals.next_ms()).filter(|ms| window.contains(ms)) {
                let [patience, handle, with_ai] =
                    samplers.each_ref().map(|sampler| Duration::from_millis(whole_ms(sampler.sample(&mut draws))));
                let containment = pool.containment.get(&demand.name).filter(|_| !is_out(ms));
                visits.push(Visit {
                    at: Duration::from_millis(ms - FROM_MS),
                    queue: demand.queue.clone().unwrap_or_else(|| demand.name.clone()),
                    class: demand.class.clone().unwrap_or_else(|| "regular".to_owned()),
                    patience,
                    handle,
                    ai: containment.map(|share| (with_ai, draws.next_u01() < *share)),
                });
            }
        }
        visits.sort_by_key(|visit| visit.at);
        Self { scenario, merchants, visits }
    }

    /// A router with everybody signed in, and how many they are.
    pub(crate) fn router(&self) -> (Router, usize) {
        let policy =
            self.scenario.policy_text.as_ref().expect("a policy").replacen("skills = [", &format!("skills = ['{AI_SKILL}', "), 1);
        let ai_queue = format!("[[queue]]\nname = '{AI_QUEUE}'\nstep = [{{ name = 'ai', requires = {{ {AI_SKILL} = 1 }} }}]\n");
        // An offer must not expire while its thread has no processor.
        let policy = (policy + &ai_queue).replace("[[queue]]\n", "[[queue]]\noffer_timeout = '10min'\n");
        let mut router = Router::new(&policy).expect("a policy");
        let on_duty = self.scenario.group.iter().flat_map(|group| {
            let count = group.staffing.by_interval.as_ref().expect("a roster")[MIDNIGHT] * self.merchants;
            std::iter::repeat_n(group, count as usize)
        });
        let humans = (1..).zip(on_duty).map(|(id, group)| {
            let agent = Agent::new(id).capacity(group.units).cost(Duration::from_millis(group.cost.whole_ms()));
            group.skills.iter().fold(agent, |agent, (skill, level)| agent.skill(skill, *level))
        });
        let ai_agents = 1..=u64::from((self.scenario.ai[0].slots * self.merchants).div_ceil(AI_CAPACITY));
        let ai_agents = ai_agents.map(|n| Agent::new(LAST_HUMAN + n).skill(AI_SKILL, 1).capacity(AI_CAPACITY as u16));
        let count = humans.chain(ai_agents).map(|agent| router.sign_in(agent).expect("signed in")).count();
        while router.next_event().is_some() {}
        (router, count)
    }
}
