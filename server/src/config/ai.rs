//! Checks AI agents: their FAQs, the queues in which people take over, and whether the policy lets the two be apart.
//!
//! It refuses to know how an answer is found: a FAQ is read here, and learnt when the node starts.

use super::check::{Faults, check_skills};
use super::file::{Ai, Tenant};
use super::layers::Path as Field;
use super::model::read_model;
use crate::ai::trust::TrustFile;
use crate::ai::{AiConfig, read_faq};
use crate::suggest::unknown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tidegate_ai::gate::GateLimits;
use tidegate_ai::{AiAgent, Modes};
use tidegate_answers::dialogue::{Mode, Patience};
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::policy::{AI_SKILL, AgentProfile, Closed, Policy, Queue, Requirement};
use tidegate_model::{ClassName, Level, Millis, QueueName, SeatId, TenantId};

/// Contacts that one seat may have at once: the core's own limit.
const SLOTS_MAX: u16 = 64;
/// A day.
const SILENCE_MAX: u32 = 1_440;

/// The AI agents of a tenant.
pub(super) fn read_ai(
    base: &Path,
    tenant: &Tenant,
    at: &Field,
    policy: &Policy,
    elder_classes: &[String],
    faults: &mut Faults<'_>,
) -> Vec<AiConfig> {
    let mut found: Vec<AiConfig> = Vec::new();
    for (index, ai) in tenant.ai.iter().enumerate() {
        let at = at.then("ai").at(index);
        let is_taken = tenant.agent.iter().any(|agent| agent.seat == ai.seat) || found.iter().any(|other| other.seat.0 == ai.seat);
        if ai.seat == 0 || is_taken {
            let problem = "must be 1 or more and differ from the tenant's other seats";
            faults.add(&at.then("seat"), &field(ai, "seat"), problem);
        }
        if ai.name.is_empty() || ai.name.len() > NAME_BYTES_MAX {
            faults.add(&at.then("name"), &field(ai, "name"), format!("must be 1 to {NAME_BYTES_MAX} bytes"));
        }
        if !(1..=SLOTS_MAX).contains(&ai.slots) {
            let problem = format!("must be 1 to {SLOTS_MAX}, found {}; add another [[tenant.ai]] for more", ai.slots);
            faults.add(&at.then("slots"), &field(ai, "slots"), problem);
        }
        if !(1..=SILENCE_MAX).contains(&ai.silence_minutes) {
            let problem = format!("must be 1 to {SILENCE_MAX} minutes, found {}", ai.silence_minutes);
            faults.add(&at.then("silence_minutes"), &field(ai, "silence_minutes"), problem);
        }
        check_skills(&ai.skills, policy, &at, |part| field(ai, part), faults);
        super::check::check_cost(ai.cost_ms, &at, &field(ai, "cost_ms"), faults);
        check_queues(ai, &at, policy, faults);
        let refuses = |queue: &Queue| queue.name == ai.people && queue.hours.is_some() && queue.closed == Closed::Refuse;
        if tenant.channels.contains_key(<tidegate_email::Email as tidegate_channels::channel::Channel>::SECTION)
            && policy.queues.iter().any(refuses)
        {
            let problem =
                "e-mail that is handed over outside this queue's opening hours is refused; set closed = \"wait\" in the policy";
            faults.warn(&at.then("people"), &field(ai, "people"), problem);
        }
        found.push(AiConfig {
            tenant: TenantId(tenant.id),
            seat: SeatId(ai.seat),
            profile: profile(ai),
            agent: agent(ai, for_people(elder_classes, policy)),
            faqs: read_faqs(base, ai, &at, faults),
            model: ai.model.as_ref().and_then(|model| read_model(base, ai, model, &at.then("model"), faults)),
            trust: ai.trust.as_ref().map(|file| base.join(file)),
            learns: ai.learns,
            trusted: read_trust(base, ai, &at, faults),
        });
    }
    found
}

fn field(ai: &Ai, part: &str) -> String {
    format!("ai \"{}\".{part}", ai.name)
}

fn profile(ai: &Ai) -> AgentProfile {
    let skills = ai.skills.iter().filter(|(skill, _)| *skill != AI_SKILL);
    let skills = skills.map(|(skill, level)| Requirement { skill: skill.clone(), level: Level(*level) });
    let machine = Requirement { skill: AI_SKILL.to_owned(), level: Level::MAX };
    AgentProfile { name: ai.name.clone(), skills: skills.chain([machine]).collect(), units: ai.slots, cost_ms: ai.cost_ms }
}

/// Classes that people serve alone: by the policy, or because an inbox puts elders there.
fn for_people(elder_classes: &[String], policy: &Policy) -> BTreeSet<ClassName> {
    let classes = policy.classes.iter().filter(|class| class.people_only).map(|class| &class.name);
    classes.chain(elder_classes).map(|name| ClassName::of(name)).collect()
}

fn agent(ai: &Ai, for_people: BTreeSet<ClassName>) -> AiAgent {
    AiAgent {
        people: QueueName::of(&ai.people),
        skilled: ai.queues.iter().map(|(about, queue)| (about.clone(), QueueName::of(queue))).collect(),
        modes: Modes {
            usual: ai.mode.into(),
            named: ai.modes.iter().map(|(name, mode)| (name.clone(), (*mode).into())).collect(),
            ..Modes::default()
        },
        patience: Patience::default(),
        for_people,
        silence: Millis(u64::from(ai.silence_minutes) * 60_000),
        leaves_asides: false,
        limits: GateLimits { slots: ai.slots, requests_per_minute: ai.questions_per_minute, ..GateLimits::default() },
    }
}

fn read_trust(base: &Path, ai: &Ai, at: &Field, faults: &mut Faults<'_>) -> BTreeMap<String, Mode> {
    match ai.trust.as_ref().map(|file| TrustFile::read(&base.join(file))).transpose() {
        Ok(file) => file.unwrap_or_default().modes(),
        Err(problem) => {
            faults.add(&at.then("trust"), &field(ai, "trust"), format!("{problem:#}"));
            BTreeMap::new()
        }
    }
}

fn read_faqs(base: &Path, ai: &Ai, at: &Field, faults: &mut Faults<'_>) -> Vec<tidegate_answers::faq::Faq> {
    if ai.faq.is_empty() {
        faults.add(&at.then("faq"), &field(ai, "faq"), "is empty; name a FAQ, such as examples/faq/shop.en.toml");
    }
    let mut faqs = Vec::new();
    for (index, file) in ai.faq.iter().enumerate() {
        match read_faq(&base.join(file)) {
            Ok((faq, _)) => faqs.push(faq),
            Err(problem) => faults.add(&at.then("faq").at(index), &field(ai, "faq"), format!("{problem:#}")),
        }
    }
    faqs
}

/// A person who takes over must be one: a queue that offers its contacts to the AI agent again would send customers in a circle.
fn check_queues(ai: &Ai, at: &Field, policy: &Policy, faults: &mut Faults<'_>) {
    let names: Vec<&str> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
    let has = |skill: &str, level: Level| skill == AI_SKILL || ai.skills.get(skill).is_some_and(|own| Level(*own) >= level);
    let people =
        ai.queues.iter().map(|(about, queue)| (at.then("queues").then(about), field(ai, &format!("queues.{about}")), queue));
    for (at, field, name) in people.chain([(at.then("people"), field(ai, "people"), &ai.people)]) {
        match policy.queues.iter().find(|queue| queue.name == *name) {
            None => faults.add(&at, &field, unknown(name, &names)),
            Some(queue) => {
                if let Some(step) = queue.steps.iter().find(|step| step.admits(has)) {
                    let problem = format!(
                        "step \"{}\" of queue \"{name}\" would offer its contacts to the AI agent again; write who = \"not ai\" there",
                        step.name
                    );
                    faults.add(&at, &field, problem);
                }
            }
        }
    }
    if !policy.queues.iter().flat_map(|queue| &queue.steps).any(|step| step.admits(has)) {
        let problem = "no queue in the policy offers contacts to this AI agent; add a step with who = \"ai\"";
        faults.add(&at.then("seat"), &field(ai, "seat"), problem);
    }
}
