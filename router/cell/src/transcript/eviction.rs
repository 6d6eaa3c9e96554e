//! Keeps the index small: conversations without an open contact leave it, oldest first, once the history has them.

use super::{SHARDS, Transcripts};
use crate::primitive::PoisonError;
use tidegate_model::{TenantId, Timestamp};

/// Conversations that stay in the index after an eviction.
pub(crate) const CONVERSATIONS_KEPT: usize = 1 << 17;

impl Transcripts {
    /// Forgets every conversation of deleted tenants. O(conversations).
    pub fn remove_tenants(&self, is_deleted: impl Fn(TenantId) -> bool) {
        for shard in &self.shards {
            shard.write().unwrap_or_else(PoisonError::into_inner).retain(|key, _| !is_deleted(TenantId(key.0)));
        }
    }

    /// Evicts down to `kept` conversations, among those whose newest item is before `stored_before`.
    ///
    /// Of a tenant that `is_shared` with other cells, only whole conversations leave. Another cell or its snapshot may keep an older
    /// part of any other, which would then pass for its end.
    pub(crate) fn evict(&self, stored_before: Timestamp, kept: usize, is_shared: impl Fn(TenantId) -> bool) {
        let kept = kept / SHARDS;
        for shard in self.shards.iter().filter(|_| stored_before.0 > 0) {
            let mut idle: Vec<_> = {
                let shard = shard.read().unwrap_or_else(PoisonError::into_inner);
                if shard.len() <= kept + kept / 8 {
                    continue;
                }
                let stored = shard.iter().filter(|(_, thread)| thread.last_at() < stored_before);
                stored
                    .filter(|(key, thread)| !thread.has_open_contact() && (!is_shared(TenantId(key.0)) || thread.is_whole()))
                    .map(|(key, thread)| (thread.last_at(), *key, thread.head()))
                    .collect()
            };
            idle.sort_unstable();
            let mut shard = shard.write().unwrap_or_else(PoisonError::into_inner);
            for (_, key, head) in idle.into_iter().take(shard.len().saturating_sub(kept)) {
                // Its customer may have come back meanwhile.
                if shard.get(&key).is_some_and(|thread| thread.head() == head) {
                    shard.remove(&key);
                }
            }
            shard.shrink_to(kept + kept / 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transcript::Added;
    use tidegate_model::output::Item;
    use tidegate_model::record::Exit;
    use tidegate_model::{ContactId, ConversationId};

    #[test]
    fn only_the_oldest_ended_and_stored_conversations_leave() {
        let index = Transcripts::detached();
        // Each number is a conversation and its time. The first stays open. The next three are of a tenant that has moved: another
        // cell gave the start of the second, and the middle of the third.
        let tenant = |number| TenantId(if (2..=4).contains(&number) { 2 } else { 1 });
        for number in 1..=8 {
            let items = [Item::Began { contact: ContactId(number) }, Item::Ended { exit: Exit::Served }, Item::Sent { n: 1 }];
            let numbers = match number {
                2 => [4, 5, 6],
                3 => [1, 5, 6],
                _ => [1, 2, 3],
            };
            for (n, item) in numbers.into_iter().zip(items).take(if number == 1 { 1 } else { 3 }) {
                let conversation = ConversationId(number.into());
                index.add(tenant(number), &Added { conversation, n, at: Timestamp(number), item, entry: 1, body: None });
            }
        }
        let left_after = |stored_before, kept| {
            index.evict(Timestamp(stored_before), kept * SHARDS, |tenant| tenant.0 == 2);
            (1..=8).filter(|number| index.head(tenant(*number), ConversationId((*number).into())) > 0).collect::<Vec<u64>>()
        };
        assert_eq!(left_after(0, 0).len(), 8);
        assert_eq!(left_after(9, 6), [1, 2, 3, 6, 7, 8]);
        assert_eq!(left_after(7, 0), [1, 2, 3, 7, 8]);
    }
}
