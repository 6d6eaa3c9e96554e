//! What a node remembers briefly of other shards' conversations: the items that came with a wake-up, and sets of conversations.
//!
//! Items answer the read that follows their wake-up and are then dropped, so an erasure needs to reach no edge.

use crate::pins;
use parking_lot::Mutex;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, TenantId};
use tokio::time::Instant;

/// Conversations whose items are kept. Reads of further ones go to their host.
pub(crate) const TAILS_MAX: usize = 1 << 16;
const ITEMS_KEPT: Duration = Duration::from_millis(250);
/// A number is kept for longer than items, so that a slower node's items cannot pass for the newest.
const NUMBER_KEPT: Duration = Duration::from_secs(2);
/// The conversations in each generation of a [`Recent`].
const RECENT_MAX: usize = 1 << 17;

type Key = (TenantId, ConversationId);

/// The ends of transcripts.
#[derive(Default)]
pub(crate) struct Tails(Mutex<HashMap<Key, Tail>>);

struct Tail {
    /// The highest number in any wake-up or answer. Items that end before it answer no read.
    newest: u32,
    noted: Instant,
    items: Vec<TranscriptItem>,
    pushed: Instant,
    /// Whose watch, or which call, brought `newest`. Its node certainly has that item, and another may be a moment behind.
    source: Option<pins::Key>,
}

impl Tails {
    /// Notes that the node of `source` has item `n`. With 0, it has news of the conversation that has no number.
    pub(crate) fn note(&self, key: Key, n: u32, source: pins::Key) {
        self.update(key, |tail, now| {
            if n == 0 || n >= tail.newest {
                tail.source = Some(source);
            }
            (tail.newest, tail.noted) = (tail.newest.max(n), now);
        });
    }

    /// Whose node should be asked about a conversation, if it was heard of lately.
    pub(crate) fn source(&self, key: Key) -> Option<pins::Key> {
        self.0.lock().get(&key)?.source
    }

    /// Keeps a transcript's last items if `is_current`, which is asked under the lock that [`Self::forget`] takes.
    pub(crate) fn push(&self, key: Key, items: Vec<TranscriptItem>, is_current: impl FnOnce() -> bool) {
        let (Some(first), Some(last)) = (items.first().map(|item| item.n), items.last().map(|item| item.n)) else { return };
        self.update(key, |tail, now| {
            if last < tail.newest || !is_current() {
                return;
            }
            (tail.newest, tail.noted) = (last, now);
            // A socket may not have read the earlier ones yet.
            tail.items.retain(|item| item.n < first);
            if now - tail.pushed >= ITEMS_KEPT / 2 || tail.items.last().is_none_or(|item| item.n + 1 != first) {
                (tail.items, tail.pushed) = (Vec::new(), now);
            }
            tail.items.extend(items);
        });
    }

    /// A page, if all of it is here.
    pub(crate) fn read(&self, key: Key, after: u32, max: usize) -> Option<Vec<TranscriptItem>> {
        let tails = self.0.lock();
        let tail = tails.get(&key).filter(|tail| tail.pushed.elapsed() < ITEMS_KEPT)?;
        let (first, last) = (tail.items.first()?.n, tail.items.last()?.n);
        let is_whole = last >= tail.newest && (first.saturating_sub(1)..=last).contains(&after);
        is_whole.then(|| tail.items.iter().filter(|item| item.n > after).take(max).cloned().collect())
    }

    /// Drops a tenant's items. O(conversations that were active in the last seconds).
    pub(crate) fn forget(&self, tenant: TenantId) {
        self.0.lock().iter_mut().filter(|(key, _)| key.0 == tenant).for_each(|(_, tail)| tail.items.clear());
    }

    pub(crate) fn expire(&self) {
        let now = Instant::now();
        self.0.lock().retain(|_, tail| {
            if now - tail.pushed >= ITEMS_KEPT {
                tail.items = Vec::new();
            }
            now - tail.noted < NUMBER_KEPT
        });
    }

    pub(crate) fn len(&self) -> usize {
        self.0.lock().len()
    }

    fn update(&self, key: Key, change: impl FnOnce(&mut Tail, Instant)) {
        let (mut tails, now) = (self.0.lock(), Instant::now());
        if tails.len() < TAILS_MAX || tails.contains_key(&key) {
            let new = || Tail { newest: 0, noted: now, items: Vec::new(), pushed: now, source: None };
            change(tails.entry(key).or_insert_with(new), now);
        }
    }
}

/// A set that forgets a conversation at the second [`Self::age`] after it came, or earlier when many come.
#[derive(Default)]
pub(crate) struct Recent(Mutex<[HashSet<Key>; 2]>);

impl Recent {
    pub(crate) fn insert(&self, key: Key) {
        let [newer, older] = &mut *self.0.lock();
        if newer.len() >= RECENT_MAX {
            *older = std::mem::take(newer);
        }
        newer.insert(key);
    }

    pub(crate) fn contains(&self, key: Key) -> bool {
        self.0.lock().iter().any(|set| set.contains(&key))
    }

    pub(crate) fn remove(&self, key: Key) {
        self.0.lock().iter_mut().for_each(|set| _ = set.remove(&key));
    }

    pub(crate) fn age(&self) {
        let [newer, older] = &mut *self.0.lock();
        *older = std::mem::take(newer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ops::RangeInclusive;
    use tidegate_model::Timestamp;
    use tidegate_model::output::Item;

    const KEY: Key = (TenantId(1), ConversationId(1));

    fn items(numbers: RangeInclusive<u32>) -> Vec<TranscriptItem> {
        numbers.map(|n| TranscriptItem { n, at: Timestamp(0), item: Item::FromCustomer, body: (*b"x").into() }).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn only_whole_and_fresh_pages_are_answered() {
        let tails = Tails::default();
        tails.push(KEY, items(3..=4), || true);
        tails.push(KEY, items(4..=5), || true);
        let pages = [(1, 9), (2, 9), (2, 1), (5, 9), (6, 9)].map(|(after, max)| tails.read(KEY, after, max));
        assert_eq!(pages, [None, Some(items(3..=5)), Some(items(3..=3)), Some(Vec::new()), None]);
        assert_eq!(tails.read((TenantId(2), KEY.1), 2, 9), None, "another tenant");

        tails.note(KEY, 7, pins::Key::Tenant(KEY.0));
        tails.push(KEY, items(6..=6), || true);
        assert_eq!(tails.read(KEY, 5, 9), None, "a newer item is known");
        tails.push(KEY, items(7..=7), || false);
        assert_eq!(tails.read(KEY, 6, 9), None, "read before a barrier");
        tails.push(KEY, items(7..=7), || true);
        assert_eq!([4, 6].map(|after| tails.read(KEY, after, 9)), [None, Some(items(7..=7))], "no page spans a gap");

        tokio::time::advance(ITEMS_KEPT).await;
        assert_eq!(tails.read(KEY, 6, 9), None);
        tokio::time::advance(NUMBER_KEPT).await;
        tails.expire();
        assert_eq!(tails.len(), 0);
    }
}
