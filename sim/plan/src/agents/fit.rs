//! Fits some days of a call log, and simulates any of its days from its arrivals and shifts alone.
//!
//! All rates are counted but one: how much slower agents return while nobody waits. That is searched for, until the simulated days
//! answer as many callers at once as the real ones did, given the agents who were off a call. The service level is never fitted.

use super::day::{Day, Ring};
use super::rates::{Rates, keep_in_range, rounded};
use super::unqueued;
use crate::backtest::BacktestError;
use crate::staff::workload::{FittedPool, policy, set_concurrency, span};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::read::ReadReport;
use tidegate_sim::calibrate::scenario::{RecordedDay, ScenarioError, policy_text};
use tidegate_sim::calibrate::slowdown::MIN_SHARED;
use tidegate_sim::calibrate::tally_within;
use tidegate_sim::calibrate::{AgentId, At, CalibrateError, Calibration, ClassId, DayNumber, Ended, History, Observed, Service};
use tidegate_sim::calibrate::{Standing, breaks_follow_queue, calibrate, day_without_agents, handle_factor, logged_work};
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::{Group, Pauses, ROWS_MAX, Scenario, Shift, Span, Staffing};

/// Of a long or large log, the latest days with about so many contacts give the pauses.
const COUNTED_CONTACTS: usize = 200_000;
/// The contacts that each try of the search simulates, and its tries.
const TRY_CONTACTS: usize = 40_000;
const TRIES: usize = 6;
/// The range of the rate while nobody waits, over that with one waiting.
const IDLE_FACTORS: (f64, f64) = (0.05, 4.0);
/// A day with so many times the contacts of any other is a storm.
const STORM: f64 = 1.3;
/// Callers who find more agents off a call than this count together.
const FREE_AGENTS_MAX: u64 = 64;

/// What some days of a log say about handle times, patience and agents.
pub(crate) struct Fit<'a> {
    log: &'a History,
    pub calibration: Calibration,
    /// With a group for each agent. `None` for chats, and where too few customers waited to show when agents return.
    pub pauses: Option<Pauses>,
    /// The same for agents whose names are not known.
    pub anonymous: Option<Pauses>,
    /// The share of shift time in gaps of ten minutes or more during which customers waited.
    pub long_share: f64,
    /// The share of the shifts that no agent-state log covers.
    pub inferred_shifts: f64,
    pub breaks_follow_queue: Option<bool>,
    policy_text: String,
    ring: Ring,
    streams: Streams,
}

/// By the number of agents off a call: the callers who met an empty queue, and those of them who were answered at once.
type AtOnce = BTreeMap<u64, (f64, f64)>;

impl<'a> Fit<'a> {
    /// Fits these days, which ascend, without a storm among them.
    pub(crate) fn new(
        log: &'a History,
        days: &[DayNumber],
        interval_s: u32,
        seed: u64,
        crew: &dyn Crew,
    ) -> Result<Self, BacktestError> {
        let streams = Streams::seeded(seed);
        let days = &without_storm(log, days)[..];
        let mut tally = tally_within(log, days, interval_s);
        tally.close();
        let (logged_shifts, shifts) = tally.presence.logged_shifts();
        let overlaps = tally.trails.shared() >= MIN_SHARED;
        let breaks_follow_queue = breaks_follow_queue(&tally);
        let calibration = calibrate(tally, interval_s, ReadReport::default(), &streams).map_err(|error| match error {
            CalibrateError::UnrelatedStates => BacktestError::UnrelatedStates,
            _ => BacktestError::TooShort { days: days.len() as i64 },
        })?;
        let mut fit = Self {
            log,
            policy_text: policy_text(&calibration),
            calibration,
            pauses: None,
            anonymous: None,
            long_share: 0.0,
            inferred_shifts: 1.0 - logged_shifts as f64 / shifts.max(1) as f64,
            breaks_follow_queue,
            ring: Ring::default(),
            streams,
        };
        // Where services overlap, or most name no agent, the gaps between them say nothing.
        if !overlaps && fit.calibration.unseen.value < 0.5 {
            fit.fit_pauses(fit.latest(days, COUNTED_CONTACTS), seed, crew)?;
        }
        Ok(fit)
    }

    /// The last of these days that together have so many contacts.
    fn latest<'d>(&self, days: &'d [DayNumber], contacts: usize) -> &'d [DayNumber] {
        let mut sum = 0;
        let first = days.iter().rposition(|day| {
            sum += self.contacts(*day).len();
            sum >= contacts
        });
        &days[first.unwrap_or(0)..]
    }

    pub(crate) fn contacts(&self, day: DayNumber) -> &'a [Observed] {
        self.log.days().find(|(other, _)| *other == day).map_or(&[], |(_, contacts)| contacts)
    }

    fn read(&self, day: DayNumber) -> Day {
        Day::new(self.contacts(day), self.ring, &|agent, services| logged_work(self.log, day, agent, services))
    }

    fn fit_pauses(&mut self, days: &[DayNumber], seed: u64, crew: &dyn Crew) -> Result<(), BacktestError> {
        let mut read: Vec<Day> = days.iter().map(|day| self.read(*day)).collect();
        if let Some(ring) = ring(&read) {
            self.ring = ring;
            read = days.iter().map(|day| self.read(*day)).collect();
        }
        let unqueued = unqueued::mark(&mut read);
        let Some(rates) = Rates::count(&read) else { return Ok(()) };
        let names = self.log.known_names();
        let [mut pauses, mut anonymous] = [true, false].map(|by_agent| {
            let (pauses, agents) = rates.fit(by_agent);
            Pauses {
                group: agents.into_iter().map(|(agent, factors)| (names.agent_name(agent).to_owned(), factors)).collect(),
                unqueued: unqueued.iter().map(|(class, share)| (names.class_name(*class).to_owned(), rounded(*share))).collect(),
                ring_s: (self.ring.usual_ms > 0).then(|| self.ring.usual_ms as f64 / 1e3),
                ..pauses
            }
        });
        self.long_share = long_share(&read);
        // The contacts that named no agent are among the unqueued ones now.
        self.calibration.unseen.value = 0.0;
        if !rates.has_states {
            let tried = self.latest(days, TRY_CONTACTS);
            let factor = self.idle_factor(&pauses, tried, &at_once(&read[days.len() - tried.len()..]), seed, crew)?;
            pauses = slower_when_idle(&pauses, factor);
            anonymous = slower_when_idle(&anonymous, factor);
        }
        self.pauses = Some(pauses);
        self.anonymous = Some(anonymous);
        Ok(())
    }

    /// Bisects the factor, on the same customers in every try, and interpolates the last step.
    fn idle_factor(
        &self,
        pauses: &Pauses,
        days: &[DayNumber],
        real: &AtOnce,
        seed: u64,
        crew: &dyn Crew,
    ) -> Result<f64, BacktestError> {
        let contacts: usize = days.iter().map(|day| self.contacts(*day).len()).sum();
        let replications = (TRY_CONTACTS / contacts.max(1)).clamp(1, 8) as u64;
        let mut scenarios = Vec::new();
        for day in days {
            match self.with_shifts(*day) {
                Err(ScenarioError::NoAgents { .. } | ScenarioError::Nobody { .. }) => {}
                scenario => scenarios.push((*day, scenario?)),
            }
        }
        let mut limits = [(libm::log(IDLE_FACTORS.0), None), (libm::log(IDLE_FACTORS.1), None)];
        for _ in 0..TRIES {
            let middle = limits[0].0.midpoint(limits[1].0);
            let tried = slower_when_idle(pauses, libm::exp(middle));
            let mut played = Vec::new();
            for (day, scenario) in &scenarios {
                if crew.stopped() {
                    return Err(BacktestError::Cancelled);
                }
                let setup = self.setup_of(scenario.clone(), Some(&tried))?;
                played.extend((0..replications).map(|number| self.play(&setup, !seed ^ day.0 as u64, number)));
            }
            let excess = at_once(&played).into_iter().filter_map(|(free, (callers, answered))| {
                let (real_callers, real_answered) = real.get(&free)?;
                Some((answered / callers - real_answered / real_callers) * real_callers.min(callers))
            });
            let excess: f64 = excess.sum();
            limits[usize::from(excess > 0.0)] = (middle, Some(excess));
        }
        let [(low, below), (high, above)] = limits;
        let part = below.zip(above).map_or(0.5, |(below, above)| below / (below - above));
        Ok(libm::exp(low + part * (high - low)))
    }

    /// One replication, as a log would show it.
    fn play(&self, setup: &Setup, seed: u64, number: u64) -> Day {
        let demands = &setup.scenario().demand;
        let class_of = |demand: usize| demands.iter().position(|other| other.queue == demands[demand].queue).unwrap_or(demand);
        let classes: Vec<ClassId> = (0..demands.len()).map(|demand| ClassId(class_of(demand) as u16)).collect();
        let mut contacts: BTreeMap<u64, Observed> = BTreeMap::new();
        setup.replicate_observed(seed, number, &mut setup.tallies(), &mut |happened| match happened {
            Happened::Asks { at_ms, contact, demand } => {
                let class = classes[demand as usize];
                let ended = Ended::BeforeAsking;
                let standing = Standing::Unknown;
                contacts.insert(contact, Observed { class, asked: At(at_ms as i64), ended, agent: None, customer: None, standing });
            }
            Happened::HangsUp { at_ms, contact } => {
                contacts
                    .entry(contact)
                    .and_modify(|own| own.ended = Ended::Abandoned { waited_ms: At(at_ms as i64).since(own.asked) });
            }
            Happened::Meets { at_ms, contact, agent } | Happened::Ends { at_ms, contact, agent } => {
                contacts.entry(contact).and_modify(|own| {
                    let until = At(at_ms as i64);
                    let from = own.service().map_or(until, |service| service.from);
                    own.agent = Some(AgentId(agent));
                    own.ended = Ended::Served { waited_ms: from.since(own.asked), service: Some(Service { from, until }) };
                });
            }
            _ => {}
        });
        Day::new(&contacts.into_values().collect::<Vec<_>>(), self.ring, &|_, _| None)
    }

    /// A day's arrivals and shifts, with a group for each agent.
    fn with_shifts(&self, day: DayNumber) -> Result<Scenario, ScenarioError> {
        let names = self.log.known_names();
        let recorded = RecordedDay { day, contacts: self.contacts(day), names };
        let mut scenario = day_without_agents(recorded, &self.calibration, &self.policy_text, &self.streams)?;
        scenario.demand.iter_mut().for_each(|demand| demand.wrap_up = None);
        let read = self.read(day);
        let of_day_s = |at: i64| ((at - day.midnight().0) as f64 / 1e3).clamp(0.0, 86_399.0);
        for own in read.shifts.chunk_by(|a, b| a.agent == b.agent) {
            let name = names.agent_name(own[0].agent);
            let shift = own.iter().map(|shift| Shift {
                from: span(of_day_s(shift.from)),
                lasts: span(of_day_s(shift.until) - of_day_s(shift.from) + 1.0),
                agents: 1,
                hand_over: Span::ZERO,
                pauses: Vec::new(),
            });
            let factor = handle_factor(name, &self.calibration);
            scenario.group.push(Group {
                name: name.to_owned(),
                skills: read.skills[own[0].skills].0.iter().map(|class| (names.class_name(*class).to_owned(), 1)).collect(),
                units: 1,
                cost: Span::ZERO,
                staffing: Staffing { shift: shift.collect(), ..Staffing::default() },
                shrinkage: Vec::new(),
                accept: None,
                hidden_idle: None,
                steps_away: None,
                handle_factor: scenario.demand.iter().map(|demand| (demand.name.clone(), factor)).collect(),
                handle_cv: 0.0,
                handle_factors: Vec::new(),
                learning: None,
            });
        }
        if scenario.group.is_empty() { Err(ScenarioError::NoAgents { day: day.date() }) } else { Ok(scenario) }
    }

    /// A day of the log, ready to simulate. Without fitted pauses, its agents take the breaks that its contacts suggest.
    pub(crate) fn setup(&self, day: DayNumber, within_s: f64) -> Result<Setup, BacktestError> {
        self.changed_setup(day, within_s, |_| {})
    }

    /// The same after a change of its scenario, which has a group for each agent.
    pub(crate) fn changed_setup(
        &self,
        day: DayNumber,
        within_s: f64,
        change: impl FnOnce(&mut Scenario),
    ) -> Result<Setup, BacktestError> {
        let mut scenario = match self.pauses {
            Some(_) => self.with_shifts(day)?,
            None => self.log.recorded_day(day, &self.calibration, &self.policy_text, &self.streams)?,
        };
        scenario.within = span(within_s);
        change(&mut scenario);
        let pauses = if scenario.group.len() > ROWS_MAX { &self.anonymous } else { &self.pauses };
        self.setup_of(scenario, pauses.as_ref())
    }

    fn setup_of(&self, mut scenario: Scenario, pauses: Option<&Pauses>) -> Result<Setup, BacktestError> {
        let pauses = pauses.cloned().map(|mut pauses| {
            pauses.group.retain(|_, _| scenario.group.len() <= ROWS_MAX);
            pauses.within(&scenario)
        });
        merge_groups(&mut scenario);
        let slow_down = FittedPool::new(&self.calibration).slow_down;
        set_concurrency(&mut scenario, &slow_down);
        let mut policy = policy(&self.policy_text, &slow_down)?;
        // A queue that the fitted days did not have is routed like the largest one.
        for name in scenario.demand.iter().map(|demand| demand.queue_name()) {
            if !policy.queues.iter().any(|queue| queue.name == name) {
                let mut queue = policy.queues[0].clone();
                name.clone_into(&mut queue.name);
                let needs = queue.steps.iter_mut().flat_map(|step| &mut step.any_of).flat_map(|way| &mut way.requires);
                needs.for_each(|need| name.clone_into(&mut need.skill));
                policy.skills.push(name.to_owned());
                policy.queues.push(queue);
            }
        }
        let name = scenario.name.clone();
        scenario.pauses = pauses;
        Ok(Setup::with_policy(scenario, &name, "", policy)?)
    }
}

/// In a storm, customers give up sooner and calls are shorter than on any other day.
fn without_storm(log: &History, days: &[DayNumber]) -> Vec<DayNumber> {
    let fitted = log.days().filter(|(day, _)| days.binary_search(day).is_ok());
    let mut volumes: Vec<(usize, DayNumber)> = fitted.map(|(day, contacts)| (contacts.len(), day)).collect();
    volumes.sort_unstable();
    let storm = match volumes[..] {
        [.., (second, _), (most, day)] if days.len() > 7 && most as f64 > STORM * second as f64 => Some(day),
        _ => None,
    };
    days.iter().copied().filter(|day| Some(*day) != storm).collect()
}

fn slower_when_idle(pauses: &Pauses, factor: f64) -> Pauses {
    let mut pauses = Pauses { idle: pauses.waiting.iter().map(|rate| rate * factor).collect(), ..pauses.clone() };
    keep_in_range(&mut pauses);
    pauses
}

fn at_once(days: &[Day]) -> AtOnce {
    let mut counts = AtOnce::new();
    for (call, free, _) in days.iter().flat_map(Day::calls_with_free_agents).filter(|(.., waiting)| *waiting == 0) {
        let (callers, answered) = counts.entry(free.min(FREE_AGENTS_MAX)).or_default();
        *callers += 1.0;
        *answered += f64::from(call.is_at_once);
    }
    counts
}

/// The ring time, if even the callers who found the most agents free have waits.
fn ring(days: &[Day]) -> Option<Ring> {
    let mut calls: Vec<_> = days.iter().flat_map(Day::calls_with_free_agents).filter(|(call, ..)| call.is_answered).collect();
    calls.sort_by_key(|(_, free, waiting)| free - waiting);
    let mut waits_ms: Vec<i64> = calls[calls.len() / 2..].iter().map(|(call, ..)| call.waited_ms).collect();
    waits_ms.sort_unstable();
    let lower_quartile_ms = waits_ms.get(waits_ms.len() / 4).copied().filter(|ms| *ms > 0)?;
    let longest_ms = 3 * lower_quartile_ms + 1_000;
    Some(Ring { usual_ms: waits_ms[waits_ms.partition_point(|ms| *ms <= longest_ms) / 2], longest_ms })
}

fn long_share(days: &[Day]) -> f64 {
    let mut long_ms = 0;
    let mut shifts_ms = 0;
    for (day, shift) in days.iter().flat_map(|day| day.shifts.iter().map(move |shift| (day, shift))) {
        let waiting = &day.skills[shift.skills].1;
        let gaps = day.gaps(shift).into_iter().filter(|gap| (gap.until - gap.from) as f64 >= 1e3 * super::BREAK_S);
        let away = gaps.filter(|gap| waiting.levels(gap.from + (gap.until - gap.from) / 2, gap.until).any(|(_, level)| level > 0));
        long_ms += away.map(|gap| gap.until - gap.from).sum::<i64>();
        shifts_ms += shift.until - shift.from;
    }
    rounded(long_ms as f64 / shifts_ms.max(1) as f64)
}

/// A recorded day has a group for each agent. Where that is too many, agents with the same skills lose their own speed and merge.
fn merge_groups(scenario: &mut Scenario) {
    if scenario.group.len() <= ROWS_MAX {
        return;
    }
    let mut merged: BTreeMap<_, Group> = BTreeMap::new();
    for mut group in std::mem::take(&mut scenario.group) {
        let shifts = std::mem::take(&mut group.staffing.shift);
        group.handle_factor.clear();
        merged.entry(group.skills.clone()).or_insert(group).staffing.shift.extend(shifts);
    }
    scenario.group = merged.into_values().collect();
}
