//! What became of each handled contact, judged by when its customer next asked for an agent.

use super::AiContact;
use tidegate_sim::calibrate::{At, DayNumber, History, Observed, Service};

/// A request so soon after the end continues the contact with somebody else.
const HAND_OVER_MS: u64 = 60_000;
/// A request within this time is a repeat.
const REPEAT_MS: u64 = 86_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Resolved,
    HandedOver,
    Unresolved,
    /// The customer is not identified, or the log ends too soon.
    Unknown,
}

pub(super) struct Handled<'a> {
    pub agent: &'a str,
    pub queue: &'a str,
    pub day: DayNumber,
    pub wait_s: f64,
    pub handle_s: f64,
    pub outcome: Outcome,
}

/// The contacts of people, by day, and those of AI agents.
pub(super) fn of<'a>(log: &'a History, ai: &'a [AiContact]) -> (Vec<Handled<'a>>, Vec<Handled<'a>>) {
    let asking = || log.days().flat_map(|(_, contacts)| contacts).filter(|contact| contact.asked_for_agent());
    let all = || {
        asking().map(|contact| (contact.customer, contact.asked)).chain(ai.iter().map(|contact| (contact.customer, contact.asked)))
    };
    let end = all().map(|(_, at)| at).max().unwrap_or(At(0));
    let mut requests: Vec<(u64, At)> = all().filter_map(|(customer, at)| Some((customer?, at))).collect();
    requests.sort_unstable();
    let outcome = |customer: Option<u64>, service: Service| {
        // Counting only the repeats of the last day would lower its resolution.
        let Some(customer) = customer.filter(|_| service.until.later(REPEAT_MS) <= end) else { return Outcome::Unknown };
        match requests.get(requests.partition_point(|request| *request <= (customer, service.from))) {
            Some((next, at)) if *next == customer && *at <= service.until.later(HAND_OVER_MS) => Outcome::HandedOver,
            Some((next, at)) if *next == customer && *at <= service.until.later(REPEAT_MS) => Outcome::Unresolved,
            _ => Outcome::Resolved,
        }
    };
    let names = log.known_names();
    let of_person = |contact: &Observed| {
        let service = contact.service()?;
        Some(Handled {
            agent: names.agent_name(contact.agent?),
            queue: names.class_name(contact.class),
            day: contact.asked.day(),
            wait_s: contact.waited_ms()? as f64 / 1e3,
            handle_s: service.length_ms() as f64 / 1e3,
            outcome: outcome(contact.customer, service),
        })
    };
    let of_ai = |contact: &'a AiContact| Handled {
        agent: &contact.agent,
        queue: &contact.queue,
        day: contact.asked.day(),
        wait_s: 0.0,
        handle_s: contact.handle_ms as f64 / 1e3,
        outcome: match outcome(contact.customer, Service { from: contact.asked, until: contact.asked.later(contact.handle_ms) }) {
            Outcome::Resolved if contact.is_unresolved => Outcome::Unresolved,
            outcome => outcome,
        },
    };
    (asking().filter_map(of_person).collect(), ai.iter().map(of_ai).collect())
}
