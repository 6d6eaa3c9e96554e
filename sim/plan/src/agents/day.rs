//! One day of a call log as the agent model reads it: shifts, the gaps between calls, and how many customers waited when.

use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::{AgentId, At, ClassId, Ended, Observed, Service};
use tidegate_sim::scenario::Pauses;

/// A longer gap ends a shift.
const SHIFT_GAP_MS: i64 = 30 * 60_000;
/// A class is a skill if its share of an agent's calls is at least this part of its share of all calls.
const SKILL_SHARE: f64 = 0.25;

/// An agent's times at work by an agent-state log, given their services.
pub(super) type Logged<'a> = &'a dyn Fn(AgentId, &[(Service, ClassId)]) -> Option<Vec<Service>>;

/// The time for which a ready agent's phone rings, where a log counts that as waiting.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Ring {
    pub usual_ms: i64,
    /// A customer who waits longer found nobody ready.
    pub longest_ms: i64,
}

/// A contact that asked for an agent. Times are milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub class: ClassId,
    pub asked: i64,
    pub waited_ms: i64,
    pub is_answered: bool,
    /// Whether it was answered without having to wait for an agent.
    pub is_at_once: bool,
    /// Who served it, and until when.
    pub served: Option<(AgentId, i64)>,
    /// Whether it is taken for work that never joins the queue.
    pub is_unqueued: bool,
}

/// One agent's shift.
#[derive(Clone, Debug)]
pub(super) struct Shift {
    pub agent: AgentId,
    pub from: i64,
    pub until: i64,
    /// The place of the agent's skills in [`Day::skills`].
    pub skills: usize,
    /// The places of its calls, in order.
    pub calls: Vec<usize>,
    /// The pauses that an agent-state log shows; `None` without one.
    pub logged: Option<Vec<(i64, i64)>>,
}

/// The time between two calls of one shift.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gap {
    pub from: i64,
    pub until: i64,
    /// Whether the call that ends it had to wait.
    pub ends_wait: bool,
}

/// A count that changes over time.
#[derive(Clone, Debug, Default)]
pub(super) struct Timeline(Vec<(i64, u64)>);

/// See the module.
pub(super) struct Day {
    pub calls: Vec<Call>,
    pub shifts: Vec<Shift>,
    /// The sets of skills that agents have, each with the customers who wait for it.
    pub skills: Vec<(BTreeSet<ClassId>, Timeline)>,
    ring: Ring,
}

impl Timeline {
    /// How many of these periods cover each time.
    pub(crate) fn of(periods: impl Iterator<Item = (i64, i64)>) -> Self {
        let mut changes: Vec<(i64, i64)> =
            periods.filter(|(from, until)| from < until).flat_map(|of| [(of.0, 1), (of.1, -1)]).collect();
        changes.sort_unstable();
        let mut count = 0;
        let step = |same: &[(i64, i64)]| {
            count += same.iter().map(|(_, change)| change).sum::<i64>();
            (same[0].0, count as u64)
        };
        Self(changes.chunk_by(|a, b| a.0 == b.0).map(step).collect())
    }

    /// The count just before a time.
    pub(crate) fn before(&self, at: i64) -> u64 {
        self.0[..self.0.partition_point(|(since, _)| *since < at)].last().map_or(0, |(_, count)| *count)
    }

    /// The parts of a period, each with its end and its queue level.
    pub(crate) fn levels(&self, from: i64, until: i64) -> impl Iterator<Item = (i64, usize)> {
        let first = self.0.partition_point(|(since, _)| *since <= from);
        let ends = self.0[first..].iter().map(|(since, _)| *since).take_while(move |since| *since < until).chain([until]);
        let counts = std::iter::once(self.before(from + 1)).chain(self.0[first..].iter().map(|(_, count)| *count));
        ends.zip(counts.map(Pauses::queue_level))
    }
}

impl Call {
    fn new(contact: &Observed, ring: Ring) -> Option<Self> {
        let waited_ms = contact.waited_ms()? as i64;
        let is_answered = matches!(contact.ended, Ended::Served { .. });
        Some(Self {
            class: contact.class,
            // The queue's clock and the agent's differ by a second or two.
            asked: contact.service().map_or(contact.asked.0, |service| service.from.0 - waited_ms),
            waited_ms,
            is_answered,
            is_at_once: is_answered && waited_ms <= ring.longest_ms,
            served: contact.agent.zip(contact.service().map(|service| service.until.0)),
            is_unqueued: false,
        })
    }

    /// When it left the queue: an agent's phone began to ring, or the customer gave up.
    fn offered(&self, ring: Ring) -> i64 {
        self.asked + (self.waited_ms - if self.is_answered { ring.usual_ms } else { 0 }).max(0)
    }
}

impl Day {
    pub(crate) fn new(contacts: &[Observed], ring: Ring, logged: Logged<'_>) -> Self {
        let mut calls: Vec<Call> = contacts.iter().filter_map(|contact| Call::new(contact, ring)).collect();
        calls.sort_by_key(|call| call.asked + call.waited_ms);
        let mut by_agent: BTreeMap<AgentId, Vec<usize>> = BTreeMap::new();
        for (place, call) in calls.iter().enumerate() {
            call.served.into_iter().for_each(|(agent, _)| by_agent.entry(agent).or_default().push(place));
        }
        let mut day = Self { calls, shifts: Vec::new(), skills: Vec::new(), ring };
        for ((agent, own), skills) in by_agent.iter().zip(day.skills_of(&by_agent)) {
            let place = day.skills.iter().position(|(known, _)| *known == skills).unwrap_or_else(|| {
                let waiting = day.waiting(|class| skills.contains(&class));
                day.skills.push((skills, waiting));
                day.skills.len() - 1
            });
            day.add_shifts(*agent, own, place, logged);
        }
        day
    }

    /// Each agent's skills. A class that nobody would have goes to everybody.
    fn skills_of(&self, by_agent: &BTreeMap<AgentId, Vec<usize>>) -> Vec<BTreeSet<ClassId>> {
        let shares = |places: &mut dyn Iterator<Item = &usize>| {
            let mut counts: BTreeMap<ClassId, f64> = BTreeMap::new();
            places.for_each(|place| *counts.entry(self.calls[*place].class).or_default() += 1.0);
            let all: f64 = counts.values().sum();
            counts.values_mut().for_each(|count| *count /= all);
            counts
        };
        let all = shares(&mut by_agent.values().flatten());
        let unserved: BTreeSet<ClassId> =
            self.calls.iter().map(|call| call.class).filter(|class| !all.contains_key(class)).collect();
        let skills = |own: &Vec<usize>| {
            let often = shares(&mut own.iter()).into_iter().filter(|(class, share)| *share >= SKILL_SHARE * all[class]);
            often.map(|(class, _)| class).chain(unserved.iter().copied()).collect()
        };
        by_agent.values().map(skills).collect()
    }

    fn add_shifts(&mut self, agent: AgentId, own: &[usize], skills: usize, logged: Logged<'_>) {
        let service = |place: &usize| {
            let call = &self.calls[*place];
            let from = call.offered(self.ring);
            (Service { from: At(from), until: At(call.served.map_or(from, |(_, until)| until)) }, call.class)
        };
        let services: Vec<(Service, ClassId)> = own.iter().map(service).collect();
        let states = logged(agent, &services);
        let has_states = states.is_some();
        let mut shifts: Vec<Shift> = Vec::new();
        for Service { from, until } in states.unwrap_or_else(|| services.iter().map(|(service, _)| *service).collect()) {
            match shifts.last_mut().filter(|shift| from.0 - shift.until <= SHIFT_GAP_MS) {
                Some(shift) => {
                    shift.logged.iter_mut().for_each(|pauses| pauses.push((shift.until, from.0)));
                    shift.until = shift.until.max(until.0);
                }
                None => {
                    let logged = has_states.then(Vec::new);
                    shifts.push(Shift { agent, from: from.0, until: until.0, skills, calls: Vec::new(), logged });
                }
            }
        }
        for (place, (service, _)) in own.iter().zip(&services) {
            let at = shifts.partition_point(|shift| shift.from <= service.from.0).saturating_sub(1);
            shifts[at].calls.push(*place);
        }
        self.shifts.extend(shifts);
    }

    /// The customers of some classes who wait for an agent to be ready.
    pub(crate) fn waiting(&self, is_counted: impl Fn(ClassId) -> bool) -> Timeline {
        let slack_ms = self.ring.longest_ms - self.ring.usual_ms;
        let calls = self.calls.iter().filter(|call| is_counted(call.class));
        Timeline::of(calls.map(|call| (call.asked + slack_ms, call.offered(self.ring))))
    }

    /// A shift's gaps. Work that never joins the queue does not end one.
    pub(crate) fn gaps(&self, shift: &Shift) -> Vec<Gap> {
        let mut gaps = Vec::new();
        let mut free: Option<i64> = None;
        for call in shift.calls.iter().map(|place| &self.calls[*place]).filter(|call| !call.is_unqueued) {
            gaps.extend(free.map(|from| Gap { from, until: call.offered(self.ring).max(from), ends_wait: !call.is_at_once }));
            free = free.max(call.served.map(|(_, until)| until));
        }
        gaps
    }

    /// Each call that found more agents off a call than customers waiting, with the numbers of both.
    pub(crate) fn calls_with_free_agents(&self) -> Vec<(Call, u64, u64)> {
        let gaps: Vec<Vec<Gap>> = self.shifts.iter().map(|shift| self.gaps(shift)).collect();
        let mut found = Vec::new();
        for class in self.calls.iter().map(|call| call.class).collect::<BTreeSet<_>>() {
            let able = self.shifts.iter().zip(&gaps).filter(|(shift, _)| self.skills[shift.skills].0.contains(&class));
            let free = Timeline::of(able.flat_map(|(_, gaps)| gaps).map(|gap| (gap.from, gap.until)));
            let waiting = self.waiting(|other| other == class);
            let calls = self.calls.iter().filter(|call| call.class == class && !call.is_unqueued);
            let counted = calls.map(|call| (*call, free.before(call.asked), waiting.before(call.asked)));
            found.extend(counted.filter(|(_, free, waiting)| free > waiting));
        }
        found
    }
}
