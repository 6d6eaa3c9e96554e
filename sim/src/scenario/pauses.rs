//! The `[pauses]` table: after each contact an agent is away, and returns at a rate that depends on how long ago it ended.
//!
//! Agents pause mostly when nobody waits, so pauses use up the slack that makes a service level. The table is fitted to a call log.

use super::check::Faults;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const KEY: &str = "pauses";

/// The most steps of a rate.
const STEPS_MAX: usize = 64;
/// The longest step that ends, and the longest ring time.
const DURATION_MAX_S: f64 = 86_400.0;

/// Multipliers on the rate: in the first 15 seconds after a contact, up to a minute, and later.
pub type ByPhase = [f64; 3];

/// How agents pause between contacts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct Pauses {
    /// Seconds after a contact at which each step of the rates ends, ascending. The last step has no end.
    pub until_s: Vec<f64>,
    /// Returns per second in each step while one customer waits, 0 to 20.
    pub waiting: Vec<f64>,
    /// The same while nobody waits.
    pub idle: Vec<f64>,
    /// Multipliers while 2 or 3 customers wait, and while more do. Each has three: up to 15 s after the contact, up to 60 s, later.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub queue: Vec<ByPhase>,
    /// Multipliers with up to 2, 3, 4 or 5, 6 or 7, and more agents on shift.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub team: Vec<ByPhase>,
    /// Seconds for which a contact rings before a ready agent answers, in groups without `accept`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ring_s: Option<f64>,
    /// The queues after whose contacts agents pause. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// Multipliers by group.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub group: BTreeMap<String, ByPhase>,
    /// By queue, the share of contacts that never join it, such as call-backs. They count as answered at once, and the time
    /// that they take is part of the pauses.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unqueued: BTreeMap<String, f64>,
}

impl Pauses {
    /// The seconds after a contact at which the first two phases end.
    pub const PHASES_S: [f64; 2] = [15.0, 60.0];
    /// The range of the last rates, so that every pause ends; earlier ones may be 0.
    pub const RATES: (f64, f64) = (1e-4, 20.0);
    /// The most by which a step's two rates may differ. The work of simulating a pause grows with it.
    pub const RATIO_MAX: f64 = 100.0;
    /// The range of a multiplier.
    pub const FACTORS: (f64, f64) = (0.1, 10.0);

    /// The phase at so many seconds after a contact.
    pub fn phase(after_s: f64) -> usize {
        Self::PHASES_S.partition_point(|end_s| *end_s <= after_s)
    }

    /// 0 while nobody waits, then 1, 2 or 3 for one, up to three, and more waiting customers.
    pub fn queue_level(waiting: u64) -> usize {
        [0, 1, 3].partition_point(|most| *most < waiting)
    }

    /// The place in `team` of so many agents on shift.
    pub fn team_level(agents: u64) -> usize {
        [2, 3, 5, 7].partition_point(|most| *most < agents)
    }

    /// The rate so many seconds after a contact, before the team's and the group's multipliers.
    pub fn rate(&self, after_s: f64, queue_level: usize) -> f64 {
        let step = self.until_s.partition_point(|end_s| *end_s <= after_s);
        let longer = queue_level.checked_sub(2).and_then(|level| self.queue.get(level));
        match queue_level {
            0 => self.idle[step],
            _ => self.waiting[step] * longer.map_or(1.0, |factors| factors[Self::phase(after_s)]),
        }
    }

    /// When the rates change next; infinite if they never do.
    pub fn next_change_s(&self, after_s: f64) -> f64 {
        let next = |ends_s: &[f64]| ends_s.iter().copied().find(|end_s| *end_s > after_s).unwrap_or(f64::INFINITY);
        next(&self.until_s).min(next(&Self::PHASES_S))
    }

    /// The mean time from the end of a contact to the start of the next, while the queue stays at one level.
    pub fn mean_s(&self, queue_level: usize) -> f64 {
        let mut mean_s = self.ring_s.unwrap_or(0.0);
        let mut away = 1.0;
        let mut after_s = 0.0;
        while after_s < f64::INFINITY {
            let rate = self.rate(after_s, queue_level).max(1e-12);
            let until_s = self.next_change_s(after_s);
            let returned = -libm::expm1(-rate * (until_s - after_s));
            mean_s += away * returned / rate;
            away *= 1.0 - returned;
            after_s = until_s;
        }
        mean_s
    }

    /// Whether agents pause after the contacts of this queue.
    pub fn follow(&self, queue: &str) -> bool {
        self.after.is_empty() || self.after.iter().any(|name| name == queue)
    }

    /// Whether a scenario could hold it.
    pub fn is_valid(&self) -> bool {
        let mut faults = Faults::new("", "");
        self.check(&mut faults);
        faults.done().is_ok()
    }

    pub(super) fn check(&self, faults: &mut Faults<'_>) {
        let mut require = |holds: bool, key: &str, expected: &str| {
            if !holds {
                faults.add(&format!("{KEY}.{key}"), format!("expected {expected}"), "correct the value, or remove the table");
            }
        };
        let ends_s = &self.until_s;
        let is_ascending = ends_s.iter().all(|end_s| *end_s > 0.0 && *end_s <= DURATION_MAX_S) && ends_s.is_sorted_by(|a, b| a < b);
        require(is_ascending && ends_s.len() < STEPS_MAX, "until_s", "up to 63 ascending times, above 0 and within a day");
        for (key, rates) in [("waiting", &self.waiting), ("idle", &self.idle)] {
            require(rates.len() == ends_s.len() + 1, key, "one rate more than until_s has times");
            let ends = rates.last().is_none_or(|last| *last >= Self::RATES.0);
            let is_in_range = rates.iter().all(|rate| (0.0..=Self::RATES.1).contains(rate));
            require(ends && is_in_range, key, "rates from 0 to 20, of which the last is at least 0.0001");
        }
        let is_near = |(one, other): (&f64, &f64)| one.max(*other) <= Self::RATIO_MAX * one.min(*other);
        require(self.idle.iter().zip(&self.waiting).all(is_near), "idle", "rates within a factor of 100 of those in waiting");
        let groups: Vec<ByPhase> = self.group.values().copied().collect();
        for (key, factors) in [("queue", &self.queue), ("team", &self.team), ("group", &groups)] {
            let range = Self::FACTORS.0..=Self::FACTORS.1;
            require(factors.iter().flatten().all(|factor| range.contains(factor)), key, "multipliers from 0.1 to 10");
        }
        require([0, 2].contains(&self.queue.len()), "queue", "two sets of multipliers");
        require([0, 5].contains(&self.team.len()), "team", "five sets of multipliers");
        require(self.ring_s.is_none_or(|ring_s| (0.0..=DURATION_MAX_S).contains(&ring_s)), "ring_s", "0 seconds to a day");
        require(self.unqueued.values().all(|share| (0.0..=1.0).contains(share)), "unqueued", "shares from 0 to 1");
    }

    /// Checks the names of groups and queues.
    pub(super) fn check_names(&self, scenario: &super::Scenario, faults: &mut Faults<'_>) {
        let groups: Vec<String> = scenario.group.iter().map(|group| group.name.clone()).collect();
        for name in self.group.keys().filter(|name| !groups.contains(name)) {
            faults.unknown(&format!("{KEY}.group"), name, &groups);
        }
        let queues: Vec<String> = scenario.demand.iter().map(|demand| demand.queue_name().to_owned()).collect();
        let named = self.after.iter().map(|name| ("after", name)).chain(self.unqueued.keys().map(|name| ("unqueued", name)));
        for (key, name) in named.filter(|(_, name)| !queues.contains(name)) {
            faults.unknown(&format!("{KEY}.{key}"), name, &queues);
        }
    }

    /// The same without the names that a scenario lacks.
    #[must_use]
    pub fn within(mut self, scenario: &super::Scenario) -> Self {
        self.group.retain(|name, _| scenario.group.iter().any(|group| group.name == *name));
        self.unqueued.retain(|name, _| scenario.demand.iter().any(|demand| demand.queue_name() == name));
        self
    }
}
