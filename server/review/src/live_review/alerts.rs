//! Alerts of a running review: findings are brought to the log as they come, and the log tells everybody else.
//!
//! Transcripts are read, not events: they say in which order and when, so that a review of the log finds the same. After a start, open conversations are read
//! from their beginning, and nothing is told twice. What is wrong in them is `tidegate_ai::overseer`'s.

use super::Ear;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_ai::overseer::{Alert, Overseer};
use tidegate_answers::review::Reviewer;
use tidegate_core::tenant::OpenContact;
use tidegate_model::input::InboundAct;
use tidegate_model::name::SkillName;
use tidegate_model::output::Item;
use tidegate_model::policy::AI_SKILL;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, Millis, SeatId, Timestamp};
use tidegate_router::events::{Event, Fact};

/// Items of one read.
const PAGE: u32 = 400;
/// How far behind the log's clock is looked for what is overdue: what came in time may still be on its way.
const BEHIND: Millis = Millis(1_000);
/// Places of the machine's table that one question looks at.
const SLOTS: u32 = 4_096;

/// See the module head.
pub(super) struct Alerts {
    overseer: Overseer,
    /// What was wrong before this moment was found by an earlier run, or before there was a review.
    since: Option<Timestamp>,
    /// Whether a seat is an AI agent's.
    seats: BTreeMap<SeatId, bool>,
}

impl Alerts {
    /// Those of a tenant whose conversations are reviewed.
    pub(super) fn of(ear: &Ear) -> Option<Self> {
        let reviewer = Reviewer::read(ear.rules.as_deref()?).ok()?;
        ear.node.name_rules(ear.tenant, reviewer.rules().iter().map(|rule| rule.name.clone()));
        Some(Self { overseer: Overseer::new(reviewer), since: None, seats: BTreeMap::new() })
    }

    /// Whether there is anything to do without a new event.
    pub(super) fn needs_a_look(&self) -> bool {
        self.since.is_none() || tidegate_ai::internal::has_deadlines(&self.overseer)
    }

    /// Reads on wherever something happened.
    pub(super) async fn heard(&mut self, ear: &Ear, events: &[Event]) {
        if self.since.is_none() {
            self.since = Some(events.first().map_or_else(|| ear.node.cell().log_time(), |event| event.at));
            for conversation in open(ear).await {
                self.read(ear, conversation).await;
            }
        }
        let mut touched = BTreeSet::new();
        for event in events {
            match event.fact {
                Fact::ConversationClosed { conversation, .. } => {
                    if touched.remove(&conversation) {
                        self.read(ear, conversation).await;
                    }
                    self.overseer.closed(conversation);
                }
                // Our own word.
                Fact::ConversationFlagged { .. } => {}
                fact => touched.extend(fact.conversation()),
            }
        }
        for conversation in touched {
            self.read(ear, conversation).await;
        }
    }

    async fn read(&mut self, ear: &Ear, conversation: ConversationId) {
        let mut items: Vec<TranscriptItem> = Vec::new();
        loop {
            let after = items.last().map_or_else(|| self.overseer.read_up_to(conversation), |item| item.n);
            let page = ear.transcript(conversation, after, PAGE).await;
            let is_whole = page.len() < PAGE as usize;
            items.extend(page);
            if is_whole {
                break;
            }
        }
        for item in &items {
            // A seat may have passed from an AI agent to a person.
            if let Item::Assigned { seat } = item.item {
                self.seats.remove(&seat);
            }
            if let Item::Assigned { seat } | Item::FromSeat { seat } = item.item
                && !self.seats.contains_key(&seat)
            {
                let ai = SkillName::of(AI_SKILL);
                let view = ear.node.query(ear.tenant, move |machine| machine.agent(seat)).await.ok().flatten();
                self.seats.insert(seat, view.is_some_and(|agent| agent.skills.iter().any(|(skill, _)| *skill == ai)));
            }
        }
        let found = self.overseer.read(conversation, &items, |seat| self.seats.get(&seat).copied().unwrap_or_default());
        let since = self.since.unwrap_or_default();
        let new: Vec<Alert> = found.into_iter().filter(|(at, _)| *at >= since).map(|(_, alert)| alert).collect();
        tell(ear, conversation, &new).await;
    }

    /// What should have been said by now.
    pub(super) async fn look(&mut self, ear: &Ear) {
        let now = ear.node.cell().log_time().before(BEHIND);
        for conversation in self.overseer.due(now) {
            let Some((view, _)) = ear.view(conversation).await else {
                self.overseer.closed(conversation);
                continue;
            };
            if view.n != self.overseer.read_up_to(conversation) {
                self.read(ear, conversation).await;
            }
            let found = self.overseer.tick(conversation, now);
            tell(ear, conversation, &found).await;
        }
    }
}

async fn tell(ear: &Ear, conversation: ConversationId, alerts: &[Alert]) {
    if alerts.is_empty() {
        return;
    }
    let Some((view, _)) = ear.view(conversation).await else { return };
    for Alert { rule, gravity, shows } in alerts.iter().copied() {
        let shown = u128::from(shows[0]) << 32 | u128::from(shows[1]);
        ear.note(&view, u128::from(rule.0) << 64 ^ shown, InboundAct::Flag { rule, gravity, shows }).await;
    }
}

/// Conversations with an open contact.
async fn open(ear: &Ear) -> Vec<ConversationId> {
    let (mut open, mut next) = (Vec::new(), Some(0));
    while let Some(from) = next {
        let asked = ear.node.query(ear.tenant, move |machine| machine.open_contacts(from, SLOTS));
        let Ok((contacts, after)) = asked.await else { break };
        open.extend(contacts.iter().map(|OpenContact { conversation, .. }| *conversation));
        next = after;
    }
    open
}
