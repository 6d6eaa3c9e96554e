//! When agents were available, as an agent-state log records it. Where a day has such a record, its shifts and breaks are read
//! from it instead of being inferred from the contacts.

use super::contact::{AgentId, At, ClassId, DAY_MS, DayNumber, Service};
use super::presence::joined;
use std::collections::BTreeMap;

/// The clocks of two logs differ by so much, and a state may end just before the contact that it led to.
const SLACK_MS: i64 = 5_000;

/// One day's spans in which each agent was ready or on a contact, in any order.
pub(super) type DayStates = BTreeMap<AgentId, Vec<(i64, i64)>>;

/// The spans of all days.
#[derive(Clone, Debug, Default)]
pub(super) struct States(pub BTreeMap<DayNumber, DayStates>);

impl States {
    /// Adds a span, cut at midnight. A longer span than a day is a forgotten sign-out, and its rest is dropped.
    pub fn add(&mut self, agent: AgentId, span: Service) {
        let midnight = DayNumber(span.from.day().0 + 1).midnight().0;
        let until = span.until.0.min(span.from.0 + DAY_MS);
        for (from, until) in
            [(span.from.0, until.min(midnight)), (midnight, until)].into_iter().filter(|(from, until)| from < until)
        {
            self.0.entry(At(from).day()).or_default().entry(agent).or_default().push((from, until));
        }
    }
}

/// An agent's time at work on a day, ascending and including the services; `None` unless most of them begin in a logged span.
pub(super) fn at_work(states: &DayStates, agent: AgentId, services: &[(Service, ClassId)]) -> Option<Vec<Service>> {
    let logged = joined(states.get(&agent)?.clone());
    let is_logged = |at: i64| {
        let next = logged.partition_point(|(_, until)| until + SLACK_MS < at);
        logged.get(next).is_some_and(|(from, _)| from - SLACK_MS <= at)
    };
    if services.iter().filter(|(service, _)| is_logged(service.from.0)).count() * 2 <= services.len() {
        return None;
    }
    let all = services.iter().map(|(service, _)| (service.from.0, service.until.0)).chain(logged.iter().copied());
    let spans = joined(all.map(|(from, until)| (from, until + SLACK_MS)).collect());
    Some(spans.into_iter().map(|(from, until)| Service { from: At(from), until: At(until - SLACK_MS) }).collect())
}
