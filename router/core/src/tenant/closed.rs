//! The last item numbers of conversations that left memory soon after their last event.
//!
//! An input carries the number that its node had applied when it arrived. If routing is seconds behind, a conversation can get more
//! items and leave memory before that input's turn, and would then use their numbers again.
//!
//! The digest leaves these numbers out. They were in it with their conversations, and return to it when they are used.

use super::state::Conversation;
use alloc::collections::BTreeMap;
use serde::{Deserialize, Serialize};
use tidegate_model::{ConversationId, Millis, Timestamp};

/// How far routing may be behind.
const LAG_MAX: Millis = Millis(600_000);
/// Bounds the memory to a few megabytes.
const GENERATION_MAX: usize = 65_536;

/// Two generations. The older is dropped when the newer is full or [`LAG_MAX`] old.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct RecentlyClosed {
    newer: BTreeMap<ConversationId, u32>,
    older: BTreeMap<ConversationId, u32>,
    newer_since: Timestamp,
}

impl RecentlyClosed {
    pub(super) fn is_empty(&self) -> bool {
        self.newer.is_empty()
    }

    pub(super) fn add(&mut self, closed: &Conversation, now: Timestamp) {
        if now.since(closed.last_event_at) >= LAG_MAX {
            return;
        }
        if self.newer.len() >= GENERATION_MAX || now.since(self.newer_since) >= LAG_MAX {
            self.older = core::mem::take(&mut self.newer);
            self.newer_since = now;
        }
        self.newer.insert(closed.id, closed.n);
    }

    /// 0 for a conversation that is not remembered.
    pub(super) fn last_number(&self, id: ConversationId) -> u32 {
        self.newer.get(&id).or_else(|| self.older.get(&id)).copied().unwrap_or(0)
    }
}
