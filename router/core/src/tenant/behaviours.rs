//! The progress of each conversation's behaviours: how far they have read, and their timers. From version 11 on.
//!
//! A step changes that progress and gives its inputs in one entry, or is a conflict and does nothing. The tenant fires no timer
//! and runs no behaviour: the leader reads this state, and logs the next step.

use super::state::Owner;
use super::{Delta, Tenant};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Bound;
use serde::{Deserialize, Serialize};
use tidegate_model::behaviour::{BehaviourId, Step, Timers};
use tidegate_model::input::Inbound;
use tidegate_model::output::{Chain, LimitKind, Outcome, Refusal};
use tidegate_model::record::Direction;
use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, Millis, QueueName, Timestamp, since};

/// Records for each place in the table of conversations.
const RECORDS_PER_CONVERSATION: usize = 4;
/// Timers that are so late belong to a behaviour that no longer runs. A full table drops them.
const ABANDONED_AFTER: Millis = Millis(86_400_000);
/// Records that are searched for such timers.
const SEARCH_MAX: usize = 1_024;

type Key = (ConversationId, BehaviourId);

/// Where a behaviour stands in a conversation.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Progress {
    /// The conversation's account.
    pub account: AccountId,
    /// Its steps so far.
    pub revision: u32,
    /// The newest item that it had seen at its last step.
    pub cursor: u32,
    /// Its timers.
    pub timers: Timers,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Behaviours {
    /// A record goes when its conversation leaves memory, unless it has a timer.
    records: BTreeMap<Key, Progress>,
    /// The item number with which a conversation came back into memory. Behaviours without a record go on from there.
    returned_at: BTreeMap<ConversationId, u32>,
    /// Over all steps, so that digests cover them.
    chain: Chain,
    has_steps: bool,
}

impl Behaviours {
    pub(super) fn is_empty(&self) -> bool {
        !self.has_steps && self.returned_at.is_empty()
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        if self.has_steps {
            chain.word(self.chain.0);
            chain.word(self.records.len() as u64);
        }
    }

    fn keys_of(conversation: ConversationId) -> core::ops::RangeInclusive<Key> {
        (conversation, BehaviourId(0))..=(conversation, BehaviourId(u64::MAX))
    }

    /// A conversation enters memory, and numbers its items from `n + 1`.
    pub(super) fn opened(&mut self, conversation: ConversationId, n: u32) {
        if n > 0 {
            self.returned_at.insert(conversation, n);
        }
        self.records.range_mut(Self::keys_of(conversation)).for_each(|(_, record)| record.cursor = record.cursor.min(n));
    }

    /// A conversation leaves memory.
    pub(super) fn closed(&mut self, conversation: ConversationId) {
        self.returned_at.remove(&conversation);
        let done = self.records.range(Self::keys_of(conversation)).filter(|(_, record)| record.timers.is_empty());
        for key in done.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.records.remove(&key);
        }
    }
}

impl Tenant {
    pub(super) fn plan_behaviour(&self, inbound: &Inbound<'_>, step: &Step<'_>) -> Delta {
        if self.version < since::BEHAVIOURS || step.inputs().any(|input| input.conversation != inbound.conversation) {
            return Delta::Refuse(Refusal::Malformed);
        }
        let records = &self.behaviours.records;
        let key = (inbound.conversation, step.behaviour);
        let record = records.get(&key);
        let resident = self.conversation_slot(inbound.conversation).and_then(|slot| self.conversations.get(slot));
        let is_overtaken = step.needs_newest && resident.is_some_and(|c| c.n > step.cursor);
        if is_overtaken || step.revision != record.map_or(0, |record| record.revision) {
            return Delta::Repeat(Outcome::Conflict);
        }
        if record.is_some() || records.len() < self.limits.conversations as usize * RECORDS_PER_CONVERSATION {
            return Delta::Behaviour { drops: None };
        }
        let is_abandoned = |(key, record): &(&Key, &Progress)| {
            self.conversation_slot(key.0).is_none() && record.timers.values().all(|at| self.at.since(*at) >= ABANDONED_AFTER)
        };
        match records.range(key..).chain(records.range(..key)).take(SEARCH_MAX).find(is_abandoned) {
            Some((key, _)) => Delta::Behaviour { drops: Some(*key) },
            None => Delta::Refuse(Refusal::Limit(LimitKind::Conversations)),
        }
    }

    /// An input that is refused is counted, and does not hold back the others.
    pub(super) fn commit_behaviour(&mut self, inbound: &Inbound<'_>, step: &Step<'_>, drops: Option<Key>) -> Outcome {
        for input in step.inputs() {
            let input = Inbound { account: inbound.account, known_n: inbound.known_n, ..input };
            let mut delta = Delta::Refuse(Refusal::Poisoned);
            self.guard.run(&mut || delta = self.plan_inbound(&input));
            match delta {
                Delta::Inbound(change) => drop(self.commit_inbound(change)),
                Delta::Repeat(_) => self.ledger.duplicates += 1,
                _ => self.ledger.refused_inputs += 1,
            }
        }
        let n = self.conversation_slot(inbound.conversation).and_then(|slot| self.conversations.get(slot)).map(|c| c.n);
        let Behaviours { records, chain, has_steps, .. } = &mut self.behaviours;
        let key = (inbound.conversation, step.behaviour);
        if let Some(abandoned) = drops {
            records.remove(&abandoned);
        }
        if n.is_none() && step.timers.is_empty() {
            records.remove(&key);
        } else {
            let revision = step.revision.wrapping_add(1);
            records.insert(key, Progress { account: inbound.account, revision, cursor: step.cursor, timers: step.read_timers() });
        }
        *has_steps = true;
        chain.wide(inbound.conversation.0);
        chain.word(step.behaviour.0);
        chain.word(u64::from(step.cursor));
        chain.bytes(step.timers);
        Outcome::Done { contact: ContactId::NONE, n: n.unwrap_or(0) }
    }
}

/// A behaviour's progress in a conversation. `None` if the tenant knows neither a step nor the conversation.
pub fn behaviour_progress(tenant: &Tenant, behaviour: BehaviourId, conversation: ConversationId) -> Option<Progress> {
    let resident = tenant.conversation_slot(conversation).and_then(|slot| tenant.conversations.get(slot));
    let Some(record) = tenant.behaviours.records.get(&(conversation, behaviour)) else {
        let cursor = tenant.behaviours.returned_at.get(&conversation).copied().unwrap_or(0);
        return resident.map(|c| Progress { account: c.account, cursor, ..Progress::default() });
    };
    Some(Progress { account: resident.map_or(record.account, |c| c.account), ..record.clone() })
}

/// A conversation in which a behaviour may have work.
#[derive(Debug)]
pub struct Unfinished {
    /// Which.
    pub conversation: ConversationId,
    /// Its newest item, and when it was last active.
    pub newest: (u32, Timestamp),
    /// Where the behaviour stands.
    pub progress: Progress,
}

/// Where a walk through a tenant's conversations goes on.
#[derive(Clone, Copy, Debug)]
pub enum Walk {
    /// At this slot of the conversations in memory.
    InMemory(u32),
    /// After this record, for the conversations that have left memory.
    Closed(Option<(ConversationId, BehaviourId)>),
}

/// Of the next `count` conversations, those with a timer or with items after the behaviour's cursor. Begin with `InMemory(0)`.
pub fn unfinished_behaviours(tenant: &Tenant, behaviour: BehaviourId, from: Walk, count: u32) -> (Vec<Unfinished>, Option<Walk>) {
    let unfinished = |conversation, newest: (u32, Timestamp)| {
        let progress = behaviour_progress(tenant, behaviour, conversation)?;
        (newest.0 > progress.cursor || !progress.timers.is_empty()).then_some(Unfinished { conversation, newest, progress })
    };
    match from {
        Walk::InMemory(from) => {
            let to = from.saturating_add(count).min(tenant.conversations.end());
            let found = (from..to).filter_map(|slot| tenant.conversations.get(slot));
            let next = if to < tenant.conversations.end() { Walk::InMemory(to) } else { Walk::Closed(None) };
            (found.filter_map(|c| unfinished(c.id, (c.n, c.last_event_at))).collect(), Some(next))
        }
        Walk::Closed(after) => {
            let rest = tenant.behaviours.records.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
            let keys: Vec<Key> = rest.take(count as usize).map(|(key, _)| *key).collect();
            // Also those in memory, which may have come back during the walk.
            let found = keys.iter().filter(|key| key.1 == behaviour).filter_map(|key| unfinished(key.0, (0, Timestamp(0))));
            (found.collect(), keys.last().map(|last| Walk::Closed(Some(*last))))
        }
    }
}

/// What a conversation remembers of its last contact.
#[derive(Clone, Copy, Debug)]
pub struct EndedContact {
    /// Its last queue.
    pub queue: QueueName,
    /// Its last class.
    pub class: ClassName,
    /// Whether its customer asked for an agent.
    pub was_requested: bool,
}

/// `None` while a contact is open, or once the conversation has left memory.
pub fn ended_contact(tenant: &Tenant, conversation: ConversationId) -> Option<EndedContact> {
    let c = tenant.conversations.get(tenant.conversation_slot(conversation)?).filter(|c| c.owner == Owner::Nobody)?;
    let was_requested = c.dialogue.direction == Direction::Inbound && c.requested_at != Timestamp::NEVER;
    Some(EndedContact { queue: c.queue_name, class: c.class_name, was_requested })
}
