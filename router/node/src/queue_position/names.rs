//! What is known of a conversation beside the log: in memory only, and only so much; the oldest is forgotten first.
//!
//! What a customer wants to be called, and how many answers his provider still lets through. A name is personal data: it is
//! never logged, never stored, and shown to desks beside an offer and nowhere else.

use std::collections::{HashMap, VecDeque};
use tidegate_model::ids::{ConversationId, TenantId};

/// Conversations of which one such thing is kept, at most.
pub const NAMES_MAX: usize = 65_536;

/// One thing a conversation.
#[derive(Debug)]
pub(crate) struct Known<V> {
    kept: HashMap<(TenantId, ConversationId), V>,
    order: VecDeque<(TenantId, ConversationId)>,
}

impl<V> Default for Known<V> {
    fn default() -> Self {
        Self { kept: HashMap::new(), order: VecDeque::new() }
    }
}

impl<V: Clone> Known<V> {
    /// Keeps it; nothing forgets.
    pub(crate) fn keep(&mut self, key: (TenantId, ConversationId), value: Option<V>) {
        let Some(value) = value else {
            if self.kept.remove(&key).is_some() {
                self.order.retain(|other| *other != key);
            }
            return;
        };
        if self.kept.insert(key, value).is_some() {
            return;
        }
        self.order.push_back(key);
        if self.order.len() > NAMES_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.kept.remove(&oldest);
        }
    }

    /// What was kept.
    pub(crate) fn of(&self, key: (TenantId, ConversationId)) -> Option<V> {
        self.kept.get(&key).cloned()
    }

    /// How many it holds.
    pub(crate) fn len(&self) -> usize {
        self.kept.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_go_first_and_the_table_is_bounded() {
        let mut names = Known::default();
        let key = |i| (TenantId(1), ConversationId(i));
        for i in 0..=NAMES_MAX as u128 {
            names.keep(key(i), Some("Li Wei"));
        }
        assert_eq!((names.len(), names.of(key(0)), names.of(key(1))), (NAMES_MAX, None, Some("Li Wei")));
        names.keep(key(1), None);
        assert_eq!((names.of(key(1)), names.len(), names.order.len()), (None, NAMES_MAX - 1, NAMES_MAX - 1));
    }
}
