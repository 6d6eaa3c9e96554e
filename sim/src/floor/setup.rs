//! A scenario with its policy, ready to run.
//!
//! Names have become places and spreads samplers, so that the loop compares numbers only. Everything that can be wrong with a
//! scenario is told when a setup is made; a replication cannot fail.

use super::dialler::CampaignSetup;
use super::outcome::Replication;
use super::play::Happened;
use super::roster::Roster;
use crate::kernel::sample::{SampleError, Uniform, normal_quantile};
use crate::kernel::{Mrg32k3a, Purpose, Stream, Streams};
use crate::report::Tally;
use crate::scenario::pauses::ByPhase;
use crate::scenario::serving::may_get;
use crate::scenario::{AtEnd, Busyness, Demand, Profile, Repeat, Scenario, Spread};
use crate::workload::Sampler;
use std::collections::BTreeSet;
use thiserror::Error;
use tidegate_core::policy::{FileFaults, WholePolicy};
use tidegate_matcher::market::MarketLimits;
use tidegate_model::allowance::Allowances;
use tidegate_model::policy::{AgentProfile, Requirement};
use tidegate_model::{ClassName, Level, QueueName, SkillName, Timestamp};

/// Why a scenario cannot run.
#[derive(Clone, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum SetupError {
    /// Faults of the scenario.
    #[error("{0}")]
    Scenario(FileFaults),
    /// Faults of the policy.
    #[error("{0}")]
    Policy(FileFaults),
    /// A spread that cannot be drawn from.
    #[error("{field}: {cause}")]
    Spread {
        /// The field.
        field: String,
        /// Why.
        cause: SampleError,
    },
}

/// Factors by interval, in milliseconds.
#[derive(Clone, Debug)]
pub(super) struct Factors {
    grid_ms: u64,
    factors: Vec<f64>,
}

impl Factors {
    pub(super) fn new(profile: &Profile) -> Self {
        Self { grid_ms: profile.grid.whole_ms(), factors: profile.factors.clone() }
    }

    pub(super) fn at(&self, ms: u64) -> f64 {
        self.factors[((ms / self.grid_ms) as usize).min(self.factors.len() - 1)]
    }
}

#[derive(Clone, Debug)]
pub(super) struct Again {
    pub share: f64,
    pub after: Sampler,
    pub times_max: u8,
}

#[derive(Clone, Debug)]
pub(super) struct CallbackSetup {
    pub after_ms: u64,
    pub accepts: f64,
    pub not_reached: f64,
    pub attempt_ms: f64,
}

#[derive(Clone, Debug)]
pub(super) struct TurnsSetup {
    /// Above 1.
    pub mean: f64,
    pub reply_after: Sampler,
    pub is_email: bool,
}

#[derive(Clone, Debug)]
pub(super) struct DemandSetup {
    pub queue: QueueName,
    pub class: ClassName,
    pub weight: u16,
    pub extra: Vec<(SkillName, Level)>,
    /// Group and score of each preferred agent.
    pub preferred: Vec<(usize, u8)>,
    pub within_ms: u64,
    pub deadline_ms: u64,
    pub patience: Option<Sampler>,
    pub patience_profile: Option<Factors>,
    pub handle: Sampler,
    pub handle_profile: Option<Factors>,
    pub wrap_up: Option<Sampler>,
    pub redial: Option<Again>,
    pub repeat: Option<Again>,
    /// Share, and the demand.
    pub transfer: Option<(f64, usize)>,
    pub callback: Option<CallbackSetup>,
    pub turns: Option<TurnsSetup>,
    /// Factors beside 0, 1, 2 … others; empty for none.
    pub slow_down: Vec<f64>,
    /// Its channel, if that has limited trunks.
    pub trunks: Option<usize>,
    /// The AI pool that takes it first, and the share that it contains.
    pub pool: Option<(usize, f64)>,
    /// Whether that pool takes it only while an `ai-first` rule applies.
    pub pool_at_peak: bool,
    /// How sure that pool is of its answers: one value a contact, each as likely.
    pub confidence: Option<Vec<f64>>,
    /// Whether any of the above asks for a draw of a customer's fate.
    pub has_fate: bool,
    /// Demand whose stream of busyness it shares, and how it is drawn.
    pub busyness: Option<(usize, Busyness)>,
    /// Whether agents pause after its contacts.
    pub has_pauses: bool,
    /// The share that never joins the queue.
    pub unqueued: f64,
}

#[derive(Clone, Debug)]
pub(super) struct GroupSetup {
    pub profile: AgentProfile,
    pub accept: Option<Sampler>,
    pub hidden_idle: Option<Sampler>,
    /// Share, and how long until they are back.
    pub steps_away: Option<(f64, Sampler)>,
    /// By demand: whether its agents may ever get such a contact; empty for those who never leave.
    pub serves: Vec<bool>,
    /// Multipliers on the rate of returning from a pause.
    pub pause_factors: ByPhase,
    /// By demand.
    pub handle_factor: Vec<f64>,
    /// Spread of agents' own factors.
    pub agents_differ: Option<Sampler>,
    /// Known agents' factors, to be dealt.
    pub factors: Vec<f64>,
    /// (extra, over).
    pub learning: Option<(f64, f64)>,
}

impl GroupSetup {
    /// The multiplier on a demand's handle time, for an agent with this factor of their own who has served so many contacts.
    #[inline(always)]
    pub(super) fn factor(&self, own: f64, served: u32, demand: usize) -> f64 {
        let mut factor = own * self.handle_factor[demand];
        if let Some((extra, over)) = self.learning {
            factor *= 1.0 + extra * libm::exp(-f64::from(served) / over);
        }
        factor
    }
}

#[derive(Clone, Debug)]
pub(super) struct PoolSetup {
    pub slots: u32,
    pub latency: Sampler,
    pub hand_over_after: Sampler,
    pub residual_handle: f64,
    pub repeats: f64,
    pub repeats_after: Sampler,
    pub threshold: f64,
    /// What it may ask; none where nothing limits it.
    pub allowed: Option<Allowances>,
    pub questions: u16,
    pub tokens: u32,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Setup {
    pub(crate) scenario: Scenario,
    pub(crate) policy: WholePolicy,
    pub(super) demands: Vec<DemandSetup>,
    pub(super) groups: Vec<GroupSetup>,
    pub(super) pools: Vec<PoolSetup>,
    pub(super) campaigns: Vec<CampaignSetup>,
    pub(super) roster: Roster,
    pub(super) limits: MarketLimits,
    pub(super) length_ms: u64,
    /// Contacts that come from here on are counted,
    pub(super) count_from_ms: u64,
    /// and before here.
    pub(super) count_until_ms: u64,
    pub(super) grid_ms: u64,
    pub(super) intervals: usize,
    pub(super) by_demand: bool,
    pub(super) has_turns: bool,
}

impl Setup {
    /// A scenario with its policy's text. `file` and `text` are those of the scenario, `policy_file` that of the policy, for the
    /// places of errors.
    ///
    /// # Errors
    /// [`SetupError`], with every fault of the part that is wrong.
    pub fn new(scenario: Scenario, file: &str, text: &str, policy_file: &str, policy_text: &str) -> Result<Self, SetupError> {
        Self::with_policy(scenario, file, text, WholePolicy::parse(policy_file, policy_text).map_err(SetupError::Policy)?)
    }

    /// As [`Self::new`], from a policy that was read before.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_policy(scenario: Scenario, file: &str, text: &str, policy: WholePolicy) -> Result<Self, SetupError> {
        scenario.check().map_err(SetupError::Scenario)?;
        scenario.check_against(&policy, file, text).map_err(SetupError::Scenario)?;
        Self::unchecked(scenario, policy)
    }

    /// Another scenario under the same policy.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_scenario(&self, scenario: Scenario) -> Result<Self, SetupError> {
        Self::with_policy(scenario, &self.scenario.name, "", self.policy.clone())
    }

    pub(super) fn unchecked(scenario: Scenario, policy: WholePolicy) -> Result<Self, SetupError> {
        let queues = &policy.queues;
        let demands = (0..scenario.demand.len()).map(|i| demand(&scenario, i)).collect::<Result<Vec<_>, _>>()?;
        let groups = (0..scenario.group.len()).map(|i| group(&scenario, &policy, i)).collect::<Result<Vec<_>, _>>()?;
        let pools = (0..scenario.ai.len()).map(|i| pool(&scenario, i)).collect::<Result<Vec<_>, _>>()?;
        let roster = Roster::new(&scenario)?;
        let steps: usize = queues.iter().map(|queue| queue.steps.len()).max().unwrap_or(1);
        let waiting: u64 = queues.iter().map(|queue| u64::from(queue.length_max)).sum();
        // A demand has lanes in every queue that it can overflow into.
        let overflows = queues.iter().filter(|queue| queue.overflow.is_some()).count();
        let has_turns = scenario.has_turns();
        let limits = MarketLimits {
            // A full queue refuses no later turn.
            tickets: if has_turns { TICKETS_MAX } else { waiting.min(TICKETS_MAX) } as u32,
            seats: roster.agents() as u32 + 1,
            lanes: (demands.len() * steps * 2 * (1 + overflows)).min(u16::MAX.into()) as u32 + 1,
            // What a seat has room for is part of its profile where the policy parks contacts.
            classes: groups.len() as u32 + roster.agents() as u32 + 1,
        };
        let length_ms = scenario.length.whole_ms();
        let (count_from_ms, cool) = (scenario.warm_up.whole_ms(), scenario.cool_down.whole_ms());
        let count_until_ms = if cool == 0 && scenario.at_end == AtEnd::Finish { u64::MAX } else { length_ms.saturating_sub(cool) };
        let grid_ms = scenario.grid.whole_ms();
        let intervals = length_ms.div_ceil(grid_ms) as usize;
        let mut setup = Self {
            campaigns: scenario.campaigns.iter().enumerate().map(CampaignSetup::new).collect::<Result<_, _>>()?,
            scenario,
            policy,
            demands,
            groups,
            pools,
            roster,
            limits,
            length_ms,
            count_from_ms,
            count_until_ms,
            grid_ms,
            intervals,
            by_demand: false,
            has_turns,
        };
        setup.prepare_peak_plans();
        Ok(setup)
    }

    /// Replications keep the series of each demand too: memory and time by demands times intervals.
    #[must_use]
    pub fn by_demand(self) -> Self {
        Self { by_demand: true, ..self }
    }

    /// Who takes long, or waits long, in another scenario does so here, demand by demand ([`Sampler::in_step_with`]).
    pub(crate) fn in_step_with(mut self, other: &Scenario) -> Self {
        for (own, other) in self.demands.iter_mut().zip(&other.demand) {
            own.handle = own.handle.clone().in_step_with(&other.handle);
            if let Some(patience) = &other.patience {
                own.patience = own.patience.take().map(|own| own.in_step_with(patience));
            }
        }
        self
    }

    /// The scenario.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// The policy that decides.
    pub fn policy(&self) -> &WholePolicy {
        &self.policy
    }

    /// How busy replication `number` is, as [`Self::replicate`] draws it: the normal score of each factor that lasts for a whole replication (0 is a
    /// usual day), by the demand that it is drawn for. Their distribution is known, so that they take noise out of what is played.
    pub fn busy_scores(&self, seed: u64, number: u64, antithetic: bool) -> Vec<f64> {
        let sources: BTreeSet<usize> = self
            .demands
            .iter()
            .filter_map(|demand| demand.busyness.as_ref())
            .filter(|(_, busyness)| busyness.every.is_none())
            .map(|(source, _)| *source)
            .collect();
        let (set, mirrored) = if antithetic { (number / 2, number % 2 == 1) } else { (number, false) };
        let streams = Streams::new(Mrg32k3a::from_seed(seed), set);
        let draw = |source: usize| Stream::new(streams.for_(Purpose::Busyness, source as u64), mirrored).next_u01();
        sources.into_iter().map(|source| normal_quantile(draw(source))).collect()
    }

    /// Empty tallies, one a demand, for [`Self::replicate`].
    pub fn tallies(&self) -> Vec<Tally> {
        self.demands.iter().map(|demand| Tally::new(demand.within_ms)).collect()
    }

    /// Acceptable waits, one a demand, in milliseconds.
    pub fn within_ms(&self) -> impl Iterator<Item = u64> {
        self.demands.iter().map(|demand| demand.within_ms)
    }

    /// Intervals of the series.
    pub fn intervals(&self) -> usize {
        self.intervals
    }

    /// Plays replication `number` of `seed`, counts its contacts in `tallies` (one a demand) and gives what happened.
    /// `antithetic` mirrors the draws of every second replication: numbers 2k and 2k + 1 have one set of streams.
    pub fn replicate(&self, seed: u64, number: u64, antithetic: bool, tallies: &mut [Tally]) -> Replication {
        self.play(seed, number, antithetic, tallies, None)
    }

    /// As [`Self::replicate`], and tells an observer what happens as it does.
    pub fn replicate_observed(
        &self,
        seed: u64,
        number: u64,
        tallies: &mut [Tally],
        observer: &mut dyn FnMut(Happened),
    ) -> Replication {
        self.play(seed, number, false, tallies, Some(observer))
    }
}

/// Most tickets of a replication's market.
const TICKETS_MAX: u64 = 1 << 22;

pub(super) fn sampler(field: String, spread: &Spread) -> Result<Sampler, SetupError> {
    Sampler::new(spread).map_err(|cause| SetupError::Spread { field, cause })
}

fn demand(scenario: &Scenario, i: usize) -> Result<DemandSetup, SetupError> {
    let demand = &scenario.demand[i];
    let optional = |field: &str, spread: &Option<Spread>| {
        spread.as_ref().map(|spread| sampler(format!("demand[{i}].{field}"), spread)).transpose()
    };
    let again = |field: &str, repeat: &Option<Repeat>| {
        let Some(repeat) = repeat else { return Ok(None) };
        let after = sampler(format!("demand[{i}].{field}.after"), &repeat.after)?;
        Ok(Some(Again { share: repeat.share, after, times_max: repeat.times_max }))
    };
    let place_of = |name: &str| scenario.demand.iter().position(|other| other.name == name).unwrap_or(i);
    let busyness = demand.arrivals.as_ref().and_then(|arrivals| arrivals.busyness.clone());
    let sharing = |shared: &String| {
        let same = |other: &&crate::scenario::Arrivals| other.busyness.as_ref().is_some_and(|b| b.shared.as_ref() == Some(shared));
        scenario.demand.iter().position(|d| d.arrivals.as_ref().filter(same).is_some())
    };
    let source = busyness.as_ref().and_then(|b| b.shared.as_ref()).and_then(sharing).unwrap_or(i);
    let place = demand.channel.as_ref().and_then(|name| scenario.channel.iter().position(|channel| channel.name == *name));
    let channel = place.map(|at| &scenario.channel[at]);
    let trunks = place.filter(|at| scenario.channel[*at].trunks.is_some());
    let preferred = channel.map_or(&[][..], |channel| &channel.preferred_agents);
    let group_of = |name: &str| scenario.group.iter().position(|group| group.name == name);
    // A channel that only has trunks or preferred agents slows nobody down.
    let slow_down = channel.filter(|channel| (trunks.is_none() && preferred.is_empty()) || channel.slow_down.len() > 1);
    let symbol = |name: &str| SkillName::of(name);
    let pool = scenario.ai.iter().enumerate().find_map(|(at, pool)| Some((at, *pool.containment.get(&demand.name)?)));
    let reply_after = if demand.mean_turns() > 1.0 { optional("reply_after", &demand.reply_after)? } else { None };
    Ok(DemandSetup {
        turns: reply_after.map(|reply_after| TurnsSetup { mean: demand.mean_turns(), reply_after, is_email: demand.email }),
        queue: QueueName::of(demand.queue_name()),
        class: demand.class.as_deref().map_or(ClassName::NONE, ClassName::of),
        weight: demand.weight,
        preferred: preferred.iter().filter_map(|agent| Some((group_of(&agent.group)?, agent.score))).collect(),
        extra: demand.needs.iter().map(|(skill, level)| (symbol(skill), Level(*level))).collect(),
        within_ms: demand.within.unwrap_or(scenario.within).whole_ms(),
        deadline_ms: demand.deadline.map_or(u64::MAX, |deadline| deadline.whole_ms()),
        patience: optional("patience", &demand.patience)?,
        patience_profile: demand.patience_profile.as_ref().map(Factors::new),
        handle: sampler(format!("demand[{i}].handle"), &demand.handle)?,
        handle_profile: demand.handle_profile.as_ref().map(Factors::new),
        wrap_up: optional("wrap_up", &demand.wrap_up)?,
        redial: again("redial", &demand.redial)?,
        repeat: again("repeat", &demand.repeat)?,
        transfer: demand.transfer.as_ref().map(|transfer| (transfer.share, place_of(&transfer.to))),
        callback: demand.callback.as_ref().map(|callback| CallbackSetup {
            after_ms: callback.after.whole_ms(),
            accepts: callback.accepts,
            not_reached: callback.not_reached,
            attempt_ms: callback.attempt.ms(),
        }),
        slow_down: slow_down.map(|channel| channel.slow_down.clone()).unwrap_or_default(),
        trunks,
        confidence: pool.and_then(|(at, _)| scenario.ai[at].confidence.get(&demand.name)).map(|sure| ranked(sure)),
        pool,
        pool_at_peak: false,
        has_fate: pool.is_some()
            || demand.redial.is_some()
            || demand.repeat.is_some()
            || demand.transfer.is_some()
            || demand.callback.is_some(),
        busyness: busyness.map(|busyness| (source, busyness)),
        has_pauses: scenario.pauses.as_ref().is_some_and(|pauses| pauses.follow(demand.queue_name())),
        unqueued: scenario.pauses.as_ref().and_then(|pauses| pauses.unqueued.get(demand.queue_name())).copied().unwrap_or(0.0),
    })
}

/// The least first, so that another threshold cuts off the same customers and some more.
fn ranked(confidence: &[f64]) -> Vec<f64> {
    let mut ranked = confidence.to_vec();
    ranked.sort_by(f64::total_cmp);
    ranked
}

fn group(scenario: &Scenario, policy: &WholePolicy, i: usize) -> Result<GroupSetup, SetupError> {
    let group = &scenario.group[i];
    let pauses = scenario.pauses.as_ref();
    let ring =
        pauses.and_then(|pauses| crate::scenario::Span::from_seconds(pauses.ring_s?)).map(|value| Spread::Constant { value });
    let optional = |field: &str, spread: &Option<Spread>| {
        spread.as_ref().map(|spread| sampler(format!("group[{i}].{field}"), spread)).transpose()
    };
    let skills = group.skills.iter().map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) });
    let one = crate::scenario::Span::from_seconds(1.0).unwrap_or_default();
    let differ = Spread::LogNormal { mean: one, cv: group.handle_cv };
    let serves = |demand: &Demand| may_get(group, demand, policy);
    let steps_away = group.steps_away.as_ref().map(|steps_away| {
        let back_after = sampler(format!("group[{i}].steps_away.back_after"), &steps_away.back_after)?;
        Ok((steps_away.share, back_after))
    });
    Ok(GroupSetup {
        profile: AgentProfile {
            name: group.name.clone(),
            skills: skills.collect(),
            units: group.units,
            cost_ms: group.cost.whole_ms() as i64,
        },
        accept: optional("accept", &group.accept.clone().or(ring))?,
        hidden_idle: optional("hidden_idle", &group.hidden_idle)?,
        steps_away: steps_away.transpose()?,
        serves: scenario.demand.iter().filter(|_| group.steps_away.is_some() || pauses.is_some()).map(serves).collect(),
        pause_factors: pauses.and_then(|pauses| pauses.group.get(&group.name)).copied().unwrap_or([1.0; 3]),
        handle_factor: scenario.demand.iter().map(|d| group.handle_factor.get(&d.name).copied().unwrap_or(1.0)).collect(),
        agents_differ: if group.handle_cv > 0.0 { Some(sampler(format!("group[{i}].handle_cv"), &differ)?) } else { None },
        factors: group.handle_factors.clone(),
        learning: group.learning.as_ref().map(|learning| (learning.extra, learning.over)),
    })
}

fn pool(scenario: &Scenario, i: usize) -> Result<PoolSetup, SetupError> {
    let pool = &scenario.ai[i];
    let latency = sampler(format!("ai[{i}].latency"), &pool.latency)?;
    let or_latency = |field: &str, spread: &Option<Spread>| match spread {
        Some(spread) => sampler(format!("ai[{i}].{field}"), spread),
        None => Ok(latency.clone()),
    };
    Ok(PoolSetup {
        slots: pool.slots,
        hand_over_after: or_latency("hand_over_after", &pool.hand_over_after)?,
        repeats_after: or_latency("repeats_after", &pool.repeats_after)?,
        latency,
        residual_handle: pool.residual_handle,
        repeats: pool.repeats,
        threshold: pool.threshold,
        allowed: (pool.requests_per_minute > 0 || pool.tokens_per_minute > 0)
            .then(|| Allowances::new(pool.requests_per_minute, pool.tokens_per_minute, Timestamp(0))),
        questions: pool.questions,
        tokens: pool.tokens,
    })
}
