//! One side of a comparison: a policy and a head count, as a scenario that starts from the copied state.
//!
//! The clock starts when the oldest open contact did, so that waiting contacts pass through their steps. Agents start work, and new
//! contacts start to arrive, at the time of the snapshot.

use super::durations::span;
use super::estimate::{Drawn, Model};
use super::shifts::{self, Member, likeness};
use super::stored::Shift;
use super::{
    AGENTS_MAX, CONTACTS_MAX, ForecastError, HORIZON_MS, LiveCampaign, Proposal, STEP_MS, Snapshot, at_most, unknown, unknown_queue,
};
use crate::floor::{CampaignOutcome, Resumed, Setup, Stopped};
use crate::report::Tally;
use crate::scenario::campaign::{Campaign, Window};
use crate::scenario::{Arrivals, PeakPeriod, Phase, Rate, Scenario, Spread};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::Pacer;
use tidegate_core::policy::{PeakAction, WholePolicy};
use tidegate_model::ClassName;
use tidegate_model::policy::{AgentProfile, Queue, Step};

/// One run of one variant.
pub(super) struct Played {
    /// By queue, when the hour ends.
    pub queues: Vec<Stopped>,
    /// All queues together, at the start and after each step.
    pub course: Vec<Stopped>,
    /// The running campaigns, and then the proposed one.
    pub campaigns: Vec<CampaignOutcome>,
}

pub(super) struct Variant {
    /// One for each earlier day's shifts, and at least one.
    days: Vec<Day>,
}

/// A variant with one course of the head count.
struct Day {
    setup: Setup,
    tallies: Vec<Tally>,
    pacers: Vec<Pacer>,
    /// The time of the snapshot on the run's clock.
    now_ms: u64,
    /// Open contacts, each with its index in the model.
    open: Vec<(usize, Resumed)>,
    /// Ready agents now, and when the hour ends.
    agents: [usize; 2],
}

impl Variant {
    pub(super) fn new(snapshot: &Snapshot, model: &Model<'_>, proposal: &Proposal) -> Result<Self, ForecastError> {
        let days = (0..model.shifts.len().max(1)).map(|day| model.shifts.get(day).copied().unwrap_or_default());
        Ok(Self { days: days.map(|shifts| Day::new(snapshot, model, proposal, shifts)).collect::<Result<_, _>>()? })
    }

    /// Ready agents now.
    pub(super) fn agents(&self) -> i64 {
        self.days[0].agents[0] as i64
    }

    /// Ready agents when the hour ends, on average.
    pub(super) fn agents_at_end(&self) -> i64 {
        ((self.days.iter().map(|day| day.agents[1]).sum::<usize>() + self.days.len() / 2) / self.days.len()) as i64
    }

    /// The queues with steps that depend on a contact's own skills or preferred agents.
    pub(super) fn simplified_queues(&self) -> impl Iterator<Item = String> {
        let policy = self.days[0].setup.policy();
        let depends = |queue: &&Queue| queue.steps.iter().any(|step| step.preferred_score.is_some() || !step.relax.is_empty());
        policy.queues.iter().filter(depends).map(|queue| queue.name.clone())
    }

    /// One run; none if it was stopped.
    pub(super) fn play(
        &mut self,
        model: &Model<'_>,
        drawn: &Drawn,
        seed: u64,
        run: u64,
        goes_on: &dyn Fn() -> bool,
    ) -> Option<Played> {
        let day = run as usize % self.days.len();
        self.days[day].play(model, drawn, seed, run, goes_on)
    }
}

impl Day {
    fn new(snapshot: &Snapshot, model: &Model<'_>, proposal: &Proposal, shifts: &[Shift]) -> Result<Self, ForecastError> {
        let policy = proposal.policy.as_ref().unwrap_or(&snapshot.policy);
        let queues = model.queues.iter().map(|queue| successor(policy, &queue.state.name));
        let queues = queues.collect::<Result<Vec<_>, _>>()?;
        let mut staff = snapshot.scheduled.clone().unwrap_or_else(|| shifts::staff(&snapshot.agents, shifts));
        for (name, change) in &proposal.agents {
            change_staff(&mut staff, policy, name, *change)?;
        }
        let agents = [0, HORIZON_MS].map(|at_ms| staff.iter().filter(|member| member.works_ms.contains(&at_ms)).count());
        at_most("ready agents", agents[0].max(agents[1]), AGENTS_MAX)?;
        staff.sort_by_cached_key(|member| (likeness(&member.agent), member.works_ms.start, member.works_ms.end));
        let now_ms = model.open.first().map_or(0, |oldest| oldest.age_ms) + 1;
        let scenario = scenario(snapshot, model, policy, &queues, &staff, now_ms);
        let invalid = |problem: String| ForecastError::Question { field: "/proposal", problem };
        let mut scenario: Scenario = serde_json::from_value(scenario).map_err(|error| invalid(error.to_string()))?;
        let profiles = staff.chunk_by(is_alike).map(|group| group[0].agent.clone());
        scenario.peak_periods = peak_periods(snapshot, proposal, policy, now_ms, model.traffic.accepts)?;
        let campaigns = snapshot.campaigns.iter().chain(&proposal.campaign).filter_map(|live| resumed(live, policy, now_ms));
        scenario.pauses.clone_from(&snapshot.pauses);
        let pacers;
        (scenario.campaigns, pacers) = campaigns.unzip();
        let setup = Setup::for_resuming(scenario, policy.clone(), profiles).map_err(|error| invalid(error.to_string()))?;
        let open = place(model, &queues, &staff, now_ms);
        Ok(Self { tallies: setup.tallies(), setup, pacers, now_ms, open, agents })
    }

    fn play(&mut self, model: &Model<'_>, drawn: &Drawn, seed: u64, run: u64, goes_on: &dyn Fn() -> bool) -> Option<Played> {
        let spreads: Vec<[Spread; 2]> = drawn.queues.iter().map(|queue| [queue.work.spread(), queue.patience.spread()]).collect();
        for (d, demand) in model.demands.iter().enumerate() {
            let phase = |(from, until, factor): (u64, u64, f64)| {
                let (from, lasts) = (span(from as f64), span((until - from) as f64));
                Phase { name: String::new(), from, lasts, factor, contacts: 0.0 }
            };
            let mut phases = vec![(0, self.now_ms, 0.0)];
            for (until_ms, per_ms) in &drawn.queues[demand.queue].rates {
                phases.push((phases[phases.len() - 1].1, self.now_ms + until_ms, per_ms * 1_000.0 * demand.share));
            }
            let arrivals =
                Arrivals { rate: Rate::per_second(1.0), phase: phases.into_iter().map(phase).collect(), ..Arrivals::default() };
            let [work, patience] = &spreads[demand.queue];
            self.setup.redraw(d, arrivals, work, demand.kind.can_abandon.then_some(patience));
        }
        let open = self.open.iter().map(|(index, contact)| (*contact, drawn.lasts_ms[*index]));
        let stops_ms = (0..=HORIZON_MS / STEP_MS).map(|step| self.now_ms + step * STEP_MS);
        let (stops, campaigns) = self.setup.resume((seed, run), &mut self.tallies, &self.pacers, open, stops_ms, goes_on)?;
        let mut queues = vec![Stopped::default(); model.queues.len()];
        model.demands.iter().zip(stops.last()?).for_each(|(demand, outcome)| queues[demand.queue].add(outcome));
        queues.iter_mut().zip(&model.queues).for_each(|(outcome, queue)| decide_backlog(outcome, queue.state.within_ms));
        Some(Played { queues, campaigns, course: stops.iter().map(|demands| Stopped::sum(demands)).collect() })
    }
}

/// Counts as late the backlog that the hour's pace cannot answer within the threshold. A short threshold has decided that by itself.
fn decide_backlog(outcome: &mut Stopped, within_ms: u64) {
    if within_ms > STEP_MS {
        let answered = outcome.offered.saturating_sub(outcome.waiting + outcome.abandoned);
        outcome.undecided = outcome.undecided.min(answered.saturating_mul(within_ms).div_ceil(HORIZON_MS));
    }
}

/// A campaign on the run's clock; none if the policy has no queue for it.
fn resumed(live: &LiveCampaign, policy: &WholePolicy, now_ms: u64) -> Option<(Campaign, Pacer)> {
    let LiveCampaign { mut campaign, mut pacer } = live.clone();
    campaign.queue = successor(policy, &campaign.queue).ok()?.name.clone();
    if campaign.hours.is_empty() {
        campaign.hours.push(Window { from: span(0.0), lasts: span(HORIZON_MS as f64) });
    }
    campaign.hours.iter_mut().for_each(|window| window.from = span(window.from.ms() + now_ms as f64));
    pacer.set_held(Vec::new());
    Some((campaign, pacer))
}

fn is_alike(one: &Member, other: &Member) -> bool {
    let (ours, theirs) = (&one.agent, &other.agent);
    (&ours.skills, ours.units, ours.cost_ms, &one.works_ms) == (&theirs.skills, theirs.units, theirs.cost_ms, &other.works_ms)
}

/// The queue of this policy that takes the contacts of the queue `name`.
fn successor<'p>(policy: &'p WholePolicy, name: &str) -> Result<&'p Queue, ForecastError> {
    let found = policy.queues.iter().find(|queue| queue.name == name || queue.replaces.iter().any(|old| old == name));
    found.ok_or_else(|| ForecastError::Question {
        field: "/proposal/policy",
        problem: format!("queue \"{name}\" has traffic, but the policy neither has nor replaces it"),
    })
}

/// The plans that are on and that the policy still has, as the proposal leaves them.
fn peak_periods(
    snapshot: &Snapshot,
    proposal: &Proposal,
    policy: &WholePolicy,
    now_ms: u64,
    accepts: f64,
) -> Result<Vec<PeakPeriod>, ForecastError> {
    let names = || policy.peak_plans.iter().map(|plan| plan.name.as_str());
    if let Some(name) = proposal.peak_plans_ms.keys().find(|name| names().all(|known| known != *name)) {
        return Err(unknown("/proposal/peak_plans", "peak plan", name, names()));
    }
    let period = |name: &str| {
        let lasts_ms = proposal.peak_plans_ms.get(name).or(snapshot.peak_plans_ms.get(name)).filter(|ms| **ms > 0)?;
        Some(PeakPeriod { accepts, ..PeakPeriod::new(name, span(now_ms as f64), span(*lasts_ms as f64)) })
    };
    Ok(names().filter_map(period).collect())
}

/// Adds copies of the agents who serve a queue first, or removes some of them, spread evenly.
fn change_staff(staff: &mut Vec<Member>, policy: &WholePolicy, name: &str, change: i64) -> Result<(), ForecastError> {
    const FIELD: &str = "/proposal/agents";
    let queue = policy.queues.iter().find(|queue| queue.name == name).ok_or_else(|| unknown_queue(FIELD, name, policy))?;
    let admitted = |step: &Step| -> Vec<usize> {
        let has = |at: usize, skill: &str, level| staff[at].agent.skills.iter().any(|own| own.skill == skill && own.level >= level);
        (0..staff.len()).filter(|at| staff[*at].works_ms.start == 0 && step.admits(|skill, level| has(*at, skill, level))).collect()
    };
    let serving = queue.steps.iter().map(admitted).find(|serving| !serving.is_empty()).unwrap_or_default();
    let count = change.unsigned_abs() as usize;
    let nth = |n: usize| serving.get(n * serving.len() / count).copied();
    if change >= 0 {
        at_most("ready agents", staff.len().saturating_add(count), AGENTS_MAX)?;
        let needs = queue.steps.last().and_then(|step| step.any_of.first()).map(|needs| needs.requires.clone());
        let plain = AgentProfile { name: String::new(), skills: needs.unwrap_or_default(), units: 1, cost_ms: 0 };
        let added: Vec<Member> =
            (0..count).map(|n| Member::added(nth(n).map_or(&plain, |at| &staff[at].agent).clone(), 0)).collect();
        staff.extend(added);
    } else if count <= serving.len() {
        let removed: BTreeSet<usize> = (0..count).rev().filter_map(nth).filter_map(|at| staff.swap_remove(at).index).collect();
        // They do not come back after a break.
        staff.retain(|member| member.index.is_none_or(|index| !removed.contains(&index)));
    } else {
        let problem = format!("cannot remove {count} agents from queue \"{name}\": {} are ready", serving.len());
        return Err(ForecastError::Question { field: FIELD, problem });
    }
    Ok(())
}

/// The scenario in the form of its file, so that every other field has its default. Each run replaces arrivals and durations.
fn scenario(
    snapshot: &Snapshot,
    model: &Model<'_>,
    policy: &WholePolicy,
    queues: &[&Queue],
    staff: &[Member],
    now_ms: u64,
) -> Value {
    let (now, length) = (span(now_ms as f64), span((now_ms + HORIZON_MS) as f64));
    let demands = model.demands.iter().enumerate().map(|(d, demand)| {
        let class = policy.classes.iter().map(|class| &class.name).find(|name| ClassName::of(name) == demand.kind.class);
        json!({
            "name": d.to_string(), "queue": queues[demand.queue].name, "class": class, "weight": demand.kind.weight,
            "within": span(model.queues[demand.queue].state.within_ms as f64), "handle": Spread::exponential_seconds(1.0),
        })
    });
    let accept: Vec<_> = snapshot.accept_ms.iter().map(|ms| span(*ms as f64)).collect();
    let accept = (!accept.is_empty()).then(|| json!(Spread::Empirical { values: accept }));
    let groups = staff.chunk_by(is_alike).enumerate().map(|(g, group)| {
        let (from_ms, until_ms) = (group[0].works_ms.start, group[0].works_ms.end.min(2 * HORIZON_MS));
        let (from, lasts) = (span((now_ms + from_ms) as f64), span((until_ms - from_ms) as f64));
        let shift = json!({ "from": from, "lasts": lasts, "agents": group.len() });
        json!({ "name": g.to_string(), "staffing": { "shift": [shift] }, "accept": accept })
    });
    // One AI pool without a limit takes what `ai-first` rules divert, and hands back at once what it does not resolve.
    let ai_first = || policy.peak_plans.iter().flat_map(|plan| &plan.rules).filter(|rule| rule.action == PeakAction::AiFirst);
    let diverted =
        model.demands.iter().enumerate().filter(|(_, demand)| ai_first().any(|rule| rule.queue == queues[demand.queue].name));
    let containment: BTreeMap<_, _> = diverted.map(|(d, _)| (d.to_string(), model.traffic.ai_resolves)).collect();
    let latency = Spread::Empirical { values: vec![span(1.0)] };
    let ai = (!containment.is_empty())
        .then(|| json!({ "name": "ai", "slots": CONTACTS_MAX, "containment": containment, "latency": latency }));
    let begins = jiff::Timestamp::from_second((snapshot.now.0.saturating_sub(now_ms) / 1_000) as i64).unwrap_or_default();
    json!({
        "name": "look-ahead", "length": length, "grid": length, "warm_up": now, "at_end": "stop",
        "demand": demands.collect::<Vec<_>>(), "group": groups.collect::<Vec<_>>(), "ai": Vec::from_iter(ai),
        "plan": { "begins": begins.strftime("%Y-%m-%dT%H:%M:%S+00:00").to_string() },
    })
}

/// The open contacts of this variant. It leaves out those of removed agents, and those that their agent has no capacity for.
fn place(model: &Model<'_>, queues: &[&Queue], staff: &[Member], now_ms: u64) -> Vec<(usize, Resumed)> {
    let present = staff.iter().enumerate().filter(|(_, member)| member.works_ms.start == 0);
    let seats = present.filter_map(|(id, member)| Some((member.index?, (id as u32, member.agent.units))));
    let mut seats: BTreeMap<usize, (u32, u16)> = seats.collect();
    let placed = model.open.iter().enumerate().filter_map(|(index, open)| {
        let demand = &model.demands[open.demand];
        let mut contact = Resumed { demand: open.demand, at_ms: now_ms - open.age_ms, agent: None };
        if let Some(agent) = open.agent {
            let (id, free) = seats.get_mut(&agent)?;
            let left = free.checked_sub(demand.kind.weight)?;
            *free = if queues[demand.queue].exclusive { 0 } else { left };
            contact.agent = Some(*id);
        }
        Some((index, contact))
    });
    placed.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ahead::{QueueState, Traffic};
    use tidegate_model::Timestamp;

    #[test]
    fn a_backlog_beyond_reach_counts_against_the_service_level() {
        let undecided = |waiting: u64, within_ms: u64| {
            let mut outcome =
                Stopped { offered: 50 + waiting, answered_within: 50, waiting, undecided: waiting, ..Stopped::default() };
            decide_backlog(&mut outcome, within_ms);
            outcome.undecided
        };
        assert_eq!([undecided(950, HORIZON_MS), undecided(950, 4 * HORIZON_MS), undecided(9, HORIZON_MS)], [50, 200, 9]);
    }

    #[test]
    fn the_active_and_the_proposed_policy_are_played_with_every_setting() {
        let read = |text: String| WholePolicy::parse("policy", &text).expect("a valid policy");
        // The one setting that a run from a live state replaces; see `Setup::for_resuming`. A `preferred_score` implies it.
        let played = |seed| {
            let text = tidegate_harness::sample_policy(seed).replace("no-ready-agent", "no-seat");
            read(text.replace("preferred_score", "skip_if = 'no-seat'\npreferred_score"))
        };
        let traffic = Traffic { per_hour: [("sales".to_owned(), 60.0)].into(), ..Traffic::default() };
        for seed in 0..40 {
            let snapshot = Snapshot {
                now: Timestamp(1_800_000_000_000),
                observed_ms: HORIZON_MS,
                policy: read(tidegate_harness::sample_policy(seed)),
                peak_plans_ms: [("rush".to_owned(), 60_000)].into(),
                agents: Vec::new(),
                pauses: None,
                accept_ms: Vec::new(),
                queues: vec![QueueState { name: "sales".into(), ..QueueState::default() }],
                shifts: Vec::new(),
                scheduled: None,
                campaigns: Vec::new(),
            };
            let model = Model::new(&snapshot, &traffic).expect("a model");
            let other = Proposal { policy: Some(read(tidegate_harness::sample_policy(!seed))), ..Proposal::default() };
            for (proposal, seed) in [(Proposal::default(), seed), (other, !seed)] {
                let setup = Variant::new(&snapshot, &model, &proposal).expect("a variant").days.remove(0).setup;
                assert_eq!(*setup.policy(), played(seed), "seed {seed}");
                let [period] = setup.scenario().peak_periods.as_slice() else { panic!("seed {seed}: one plan is on") };
                assert_eq!((period.name.as_str(), period.lasts.whole_ms()), ("rush", 60_000));
            }
        }
    }
}
