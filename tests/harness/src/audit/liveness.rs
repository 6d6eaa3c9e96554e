//! Liveness: a waiting contact that a ready, idle agent could serve is offered within a bound.
//!
//! The checker reads the policy, the roster and the open contacts through the tenant's public views. It knows nothing of
//! exclusions, reservations or holds, so whichever of them fails to end shows as a pair that lasts too long.

use std::collections::BTreeMap;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::{AgentView, ContactState, OpenContact, OpenStage};
use tidegate_core::{OwnerRole, Tenant};
use tidegate_model::output::Presence;
use tidegate_model::policy::AI_SKILL;
use tidegate_model::{ClassName, ContactId, Level, Millis, QueueName, SeatId, SkillName, Timestamp};

/// The longest pause after repeated declines. `exclude_for` and `preferred_for` must not be longer in a policy that is checked.
pub const BOUND: Millis = Millis(60_000);

/// A contact, its number of offers so far, and an agent.
type Pair = (ContactId, u16, SeatId);

/// Remembers since when each pair could have met.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Liveness {
    since: BTreeMap<Pair, Timestamp>,
}

impl Liveness {
    /// Call it after every entry.
    ///
    /// # Errors
    /// A contact and an agent who have been kept apart for longer than [`BOUND`].
    pub fn check(&mut self, tenant: &Tenant) -> Result<(), String> {
        let now = tenant.now();
        if tenant.next_deadline().is_some_and(|at| at <= now) {
            // Work is still due.
            return Ok(());
        }
        self.since = pairs(tenant).into_iter().map(|pair| (pair, self.since.get(&pair).copied().unwrap_or(now))).collect();
        match self.since.iter().find(|(_, since)| now.since(**since) > BOUND) {
            Some(((contact, _, seat), since)) => Err(format!("liveness: {contact:?} has waited beside {seat:?} since {since:?}")),
            None => Ok(()),
        }
    }

    /// Whether, at the last check, no waiting contact had an idle agent who could serve it.
    pub fn is_settled(&self) -> bool {
        self.since.is_empty()
    }
}

/// Call it after the entry that began a contact which asked for an open queue with room.
///
/// # Errors
/// The contact was sent to another queue, in which no ready agent could serve it at any step.
pub fn check_diversion(tenant: &Tenant, contact: ContactId, asked: QueueName) -> Result<(), String> {
    let open = tenant.open_contacts(0, u32::MAX).0;
    let diverted = open.iter().find(|open| open.contact == contact && open.queue != asked);
    let Some((policy, open)) = tenant.policy().zip(diverted) else { return Ok(()) };
    let ready = tenant.seats().into_iter().filter(|seat| seat.presence == Presence::Ready && seat.linked);
    let serves = |agent: AgentView| (0..=u8::MAX).any(|step| could_serve(policy, &agent, open, step));
    if ready.filter_map(|seat| tenant.agent(seat.seat)).any(serves) {
        return Ok(());
    }
    Err(format!("liveness: {contact:?} was diverted to {:?}, which no ready agent serves", open.queue))
}

fn pairs(tenant: &Tenant) -> Vec<Pair> {
    let Some(policy) = tenant.policy().filter(|_| tenant.ledger().waiting > 0) else { return Vec::new() };
    let seats = tenant.seats().into_iter();
    let idle = seats.filter(|seat| seat.presence == Presence::Ready && seat.linked && seat.used + seat.serving == 0);
    let idle: Vec<AgentView> = idle.filter_map(|seat| tenant.agent(seat.seat)).collect();
    let stops_offers =
        |(table, used, limit): &(&str, u64, u64)| used >= limit && ["tickets", "engagements", "effects"].contains(table);
    if idle.is_empty() || tenant.pressure().iter().any(stops_offers) {
        return Vec::new();
    }
    let (accounts, mut pairs) = (tenant.accounts(), Vec::new());
    for contact in tenant.open_contacts(0, u32::MAX).0.iter().filter(|contact| contact.stage == OpenStage::Waiting) {
        let view = tenant.conversation(contact.conversation).and_then(|conversation| conversation.contact);
        let Some(view) = view.filter(|view| view.role == OwnerRole::Waiting) else { continue };
        if tenant.contact_status(contact.conversation).is_some_and(|status| status.state() == ContactState::Reserved) {
            // The policy keeps it for its assignee.
            continue;
        }
        let weight = accounts.iter().find(|account| account.account == contact.account).map_or(1, |account| account.weight);
        let able = idle.iter().filter(|agent| agent.units >= weight && could_serve(policy, agent, contact, view.step));
        pairs.extend(able.map(|agent| (contact.contact, contact.offers, agent.seat)));
    }
    pairs
}

/// Agents whom the policy itself keeps from a contact (`spares`, `takes`, `preferred_score`) do not count, nor do AI agents
/// after a transfer.
fn could_serve(policy: &WholePolicy, agent: &AgentView, contact: &OpenContact, step: u8) -> bool {
    let has = |skill: SkillName, level: Level| agent.skills.iter().any(|known| known.0 == skill && known.1 >= level);
    let queue = policy.queues.iter().find(|queue| QueueName::of(&queue.name) == contact.queue && queue.takes.is_none());
    let Some(queue) = queue else { return false };
    let needed = |skill, level| queue.needed_level(usize::from(step), skill, level);
    let step = queue.steps.get(usize::from(step)).filter(|step| step.spares == 0 && step.preferred_score.is_none());
    let people_only = policy.classes.iter().any(|class| ClassName::of(&class.name) == contact.class && class.people_only);
    step.is_some_and(|step| step.admits(|skill, level| has(SkillName::of(skill), level)))
        && contact
            .skills
            .iter()
            .all(|(skill, level)| skill.is_none() || needed(*skill, *level).is_none_or(|level| has(*skill, level)))
        && !((people_only || contact.segments > 0) && has(SkillName::of(AI_SKILL), Level(1)))
}
