//! The text of names that agents, accounts and contacts use, whether or not the policy declares them. From version 7 on.
//!
//! Records hold symbols, and the policy has the text of its own names only. This table keeps the text of the others, so that a
//! mistyped skill reads back as it was written. No decision reads it. Names that nothing uses any more are dropped as new ones come.

use super::Tenant;
use super::state::Owner::{Aside, Lane, Offer, Pending, Seat};
use crate::policy::plan::Plan;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use tidegate_model::name::{symbol, written_symbol};
use tidegate_model::{ConversationId, Level, QueueName, SkillName, since};

/// New names between two sweeps.
const RECENT_MAX: usize = 1_024;

/// Text by symbol.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Names {
    /// Added since the last sweep. They survive the next one, because a contact's names arrive before the contact does.
    recent: BTreeMap<u64, String>,
    older: BTreeMap<u64, String>,
}

impl Tenant {
    /// The kept text of a symbol. The policy's own names are in [`Self::policy`].
    pub fn kept_name(&self, symbol: u64) -> Option<&str> {
        let names = &self.names;
        names.recent.get(&symbol).or_else(|| names.older.get(&symbol)).map(String::as_str)
    }

    /// Whether a symbol's text will outlast the next sweep even if nothing uses it.
    pub fn is_recent_name(&self, symbol: u64) -> bool {
        self.names.recent.contains_key(&symbol)
    }

    /// Every kept text: those in use, and at most 2,048 others.
    pub fn kept_names(&self) -> impl Iterator<Item = (u64, &str)> {
        let names = &self.names;
        names.older.iter().chain(&names.recent).map(|(symbol, text)| (*symbol, text.as_str()))
    }

    /// Whether the active policy declares a skill. O(log skills).
    pub fn declares_skill(&self, skill: SkillName) -> bool {
        self.plan.as_ref().is_some_and(|plan| plan.declares_skill(skill))
    }

    /// The skills that a conversation's contact requires in addition to its queue's; none unless it waits or is being served.
    pub fn contact_skills(&self, conversation: ConversationId) -> Vec<(SkillName, Level)> {
        let c = self.conversation_slot(conversation).and_then(|slot| self.conversations.get(slot));
        let set = c
            .filter(|c| matches!(c.owner, Lane | Offer | Seat | Aside | Pending))
            .and_then(|c| self.lane_sets.get(c.lane_set as usize));
        set.into_iter().flat_map(|set| set.extra).filter(|(skill, _)| !skill.is_none()).collect()
    }

    /// The symbol of a name in a profile, whose text is kept. The `#…` form in which a symbol is shown means that symbol.
    pub(super) fn intern(&mut self, text: &str) -> u64 {
        let own = symbol(text);
        if self.version < since::NAMES {
            return own;
        }
        let declares = |plan: &Plan| plan.declares_skill(SkillName(own)) || plan.queue(QueueName(own)).is_some();
        if let Some(shown) = written_symbol(text).filter(|_| !self.plan.as_deref().is_some_and(declares)) {
            return shown;
        }
        self.names.recent.entry(own).or_insert_with(|| text.into());
        own
    }

    /// Drops unused names once enough new ones have come. O(seats × skills + lane sets) then, else O(1).
    pub(super) fn sweep_names(&mut self) {
        if self.names.recent.len() < RECENT_MAX {
            return;
        }
        let agents = self.seats.iter().flat_map(|(_, seat)| &seat.skills);
        let contacts = self.lane_sets.iter().filter(|set| set.contacts > 0).flat_map(|set| &set.extra);
        let queues = self.accounts.iter().map(|account| account.queue.0);
        let mut used = BTreeSet::new();
        used.extend(agents.chain(contacts).map(|(skill, _)| skill.0).chain(queues));
        let Names { recent, older } = &mut self.names;
        older.retain(|symbol, _| used.contains(symbol));
        older.append(recent);
    }
}
