//! The keys in memory: those used recently, and every change that the index has not taken yet.
//!
//! A changed slot stays in the [`Cache`] until both its file and the index have it. So the cache is right about every slot it holds,
//! and the disk about every other. Eviction is by the CLOCK algorithm.

use super::KEYS_MAX;
use super::index::Row;
use super::slots::Held;
use crate::replicated::Digests;
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tidegate_model::ids::{ConversationId, TenantId};

/// Groups of slots for which the latest use of an evicted key is kept.
const USE_GROUPS: usize = 4_096;
/// Conversations that are remembered to have no key.
const ABSENT_MAX: usize = 4_096;

/// How a key is looked up.
#[derive(Clone, Copy)]
pub(super) enum By {
    Slot(u32),
    Conversation(TenantId, ConversationId),
    /// What the texts of a cluster name.
    Base(u64),
}

pub(super) struct Entry {
    /// None when the slot's key was destroyed.
    pub held: Option<Held>,
    /// The key cannot expire before this wall-clock time.
    in_use_until_ms: AtomicU64,
    is_referenced: AtomicBool,
}

#[derive(Default)]
pub(super) struct Cache {
    /// Entries that are kept beside the changed ones.
    capacity: usize,
    entries: HashMap<u32, Box<Entry>>,
    /// The slot of every entry, in the order of eviction.
    queue: VecDeque<u32>,
    conversations: HashMap<(TenantId, ConversationId), u32>,
    bases: HashMap<u64, u32>,
    /// Conversations for which the index named no slot. A new customer is looked up several times before they have a key.
    absent: HashSet<(TenantId, ConversationId)>,
    evicted_in_use_until_ms: Vec<u64>,
    /// Slots that the index is behind on, each with the number of its latest change.
    changed: HashMap<u32, u64>,
    changes: u64,
    /// Slots that their files are behind on.
    unwritten: Vec<u32>,
    /// How many of those are new keys.
    pub unwritten_keys: u64,
    /// Grows whenever changes become evictable: what was read from the disk before may be outdated then.
    pub epoch: u64,
    /// Some of the free slots, each with whether it never held a key.
    pub free: BTreeMap<u32, bool>,
    /// No slot from here on was ever used.
    pub end: u32,
    limit: u32,
    /// Keys and graves, in memory or not.
    pub count: u64,
    pub digests: Digests,
    /// One bit for each slot whose key a majority is known to have in `settled_term`. It outlasts eviction, which would otherwise
    /// cost a write on a majority.
    settled: Vec<u64>,
    settled_term: u64,
}

impl By {
    pub fn matches(self, held: &Held) -> bool {
        match self {
            Self::Slot(_) => true,
            Self::Conversation(tenant, conversation) => (held.tenant, held.conversation) == (tenant, conversation),
            Self::Base(base) => held.shared.is_some_and(|mark| mark.base == base),
        }
    }
}

impl Cache {
    pub fn new(capacity: usize, limit: u32) -> Self {
        Self { capacity, limit: limit.min(KEYS_MAX), evicted_in_use_until_ms: vec![0; USE_GROUPS], ..Self::default() }
    }

    pub fn get(&self, by: By) -> Option<(u32, &Entry)> {
        let slot = match by {
            By::Slot(slot) => slot,
            By::Conversation(tenant, conversation) => *self.conversations.get(&(tenant, conversation))?,
            By::Base(base) => *self.bases.get(&base)?,
        };
        let entry = self.entries.get(&slot)?;
        entry.is_referenced.store(true, Ordering::Relaxed);
        Some((slot, entry))
    }

    /// Whether [`Self::get`] has the answer, which may be that there is no key.
    pub fn knows(&self, by: By) -> bool {
        self.get(by).is_some()
            || matches!(by, By::Conversation(tenant, conversation) if self.absent.contains(&(tenant, conversation)))
    }

    /// Remembers that the disk has no key for a conversation.
    pub fn note_absent(&mut self, by: By) {
        let By::Conversation(tenant, conversation) = by else { return };
        if self.absent.len() >= ABSENT_MAX {
            self.absent.clear();
        }
        self.absent.insert((tenant, conversation));
    }

    pub fn held(&self, by: By) -> Option<(u32, &Held)> {
        self.get(by).and_then(|(slot, entry)| Some((slot, entry.held.as_ref()?)))
    }

    /// Keeps what was read from a slot, unless the cache has it already, and remembers that `by` leads there.
    pub fn load(&mut self, by: By, slot: u32, held: Option<Held>) {
        self.insert(slot, held);
        match by {
            By::Slot(_) => {}
            By::Conversation(tenant, conversation) => drop(self.conversations.insert((tenant, conversation), slot)),
            By::Base(base) => drop(self.bases.insert(base, slot)),
        }
    }

    fn insert(&mut self, slot: u32, held: Option<Held>) {
        if self.entries.contains_key(&slot) {
            return;
        }
        // Two for one, so that the cache shrinks again after a burst of changes.
        for _ in 0..2 {
            if self.entries.len() >= self.capacity + self.changed.len() {
                self.evict_one();
            }
        }
        let in_use_until_ms = AtomicU64::new(self.evicted_in_use_until_ms[slot as usize % USE_GROUPS]);
        self.entries.insert(slot, Box::new(Entry { held, in_use_until_ms, is_referenced: AtomicBool::new(false) }));
        self.queue.push_back(slot);
    }

    fn evict_one(&mut self) {
        while let Some(slot) = self.queue.pop_front() {
            let is_referenced = self.entries.get_mut(&slot).is_some_and(|entry| std::mem::take(entry.is_referenced.get_mut()));
            if !is_referenced && !self.is_changed(slot) {
                return self.evict(slot);
            }
            self.queue.push_back(slot);
        }
    }

    fn evict(&mut self, slot: u32) {
        let Some(entry) = self.entries.remove(&slot) else { return };
        let until = &mut self.evicted_in_use_until_ms[slot as usize % USE_GROUPS];
        *until = entry.in_use_until_ms.into_inner().max(*until);
        if let Some(held) = &entry.held {
            self.unlink(slot, held);
        }
    }

    /// Evicts all that can be read again.
    pub fn evict_all(&mut self) {
        for slot in std::mem::take(&mut self.queue) {
            if self.is_changed(slot) { self.queue.push_back(slot) } else { self.evict(slot) }
        }
        self.absent.clear();
        self.epoch += 1;
    }

    fn unlink(&mut self, slot: u32, held: &Held) {
        if self.conversations.get(&(held.tenant, held.conversation)) == Some(&slot) {
            self.conversations.remove(&(held.tenant, held.conversation));
        }
        if let Some(mark) = held.shared.filter(|mark| self.bases.get(&mark.base) == Some(&slot)) {
            self.bases.remove(&mark.base);
        }
    }

    pub fn has_room(&self) -> bool {
        !self.free.is_empty() || self.end < self.limit
    }

    /// Takes a free slot, which must be [`set`](Self::set) at once. Also says whether it never held a key.
    pub fn take_slot(&mut self) -> Option<(u32, bool)> {
        self.free.pop_first().or_else(|| {
            (self.end < self.limit).then(|| {
                self.end += 1;
                (self.end - 1, true)
            })
        })
    }

    /// Changes a slot that is in the cache or was just taken.
    pub fn set(&mut self, slot: u32, new: Option<Held>) {
        self.insert(slot, None);
        let old = self.entries.get_mut(&slot).and_then(|entry| std::mem::replace(&mut entry.held, new));
        for held in old.iter().chain(&new) {
            if let Some(mark) = &held.shared {
                self.digests.turn(&held.name(), &mark.version);
            }
        }
        if let Some(old) = &old {
            self.unlink(slot, old);
            self.count = self.count.saturating_sub(1);
        }
        if let Some(new) = &new {
            self.conversations.insert((new.tenant, new.conversation), slot);
            self.absent.remove(&(new.tenant, new.conversation));
            self.bases.extend(new.shared.map(|mark| (mark.base, slot)));
            self.count += 1;
            self.unwritten_keys += u64::from(old.is_none());
        }
        self.unsettle(slot);
        self.changes += 1;
        self.changed.insert(slot, self.changes);
        self.unwritten.push(slot);
    }

    pub fn has_unwritten(&self) -> bool {
        !self.unwritten.is_empty()
    }

    /// The slots to write, with their contents.
    pub fn take_unwritten(&mut self) -> Vec<(u32, Option<Held>)> {
        self.unwritten_keys = 0;
        let slots = std::mem::take(&mut self.unwritten);
        slots.into_iter().filter_map(|slot| Some((slot, self.entries.get(&slot)?.held))).collect()
    }

    pub fn is_changed(&self, slot: u32) -> bool {
        self.changed.contains_key(&slot)
    }

    /// The number of slots that the index is behind on.
    pub fn backlog(&self) -> usize {
        self.changed.len()
    }

    /// Those slots, with their contents.
    pub fn changed(&self) -> impl Iterator<Item = (u32, Option<&Held>)> {
        self.changed.keys().filter_map(|slot| Some((*slot, self.entries.get(slot)?.held.as_ref())))
    }

    /// Their rows, and the number of the latest change.
    pub fn changed_rows(&self) -> (Vec<Row>, u64) {
        (self.changed().map(|(slot, held)| Row::new(slot, held)).collect(), self.changes)
    }

    /// The index has every change up to this number.
    pub fn indexed(&mut self, up_to: u64) {
        self.changed.retain(|_, change| *change > up_to);
        self.epoch += 1;
    }

    /// Keeps a cached key from expiring before a time.
    pub fn use_until(&self, slot: u32, until_ms: u64) {
        if let Some(entry) = self.entries.get(&slot) {
            entry.in_use_until_ms.fetch_max(until_ms, Ordering::Relaxed);
        }
    }

    /// Whether a cached key is in use. One that was evicted may inherit the use of another, which only delays its expiry.
    pub fn is_in_use(&self, slot: u32, now_ms: u64) -> bool {
        self.entries.get(&slot).is_some_and(|entry| now_ms < entry.in_use_until_ms.load(Ordering::Relaxed))
    }

    pub fn is_settled(&self, slot: u32, term: u64) -> bool {
        let word = self.settled.get(slot as usize / 64);
        term > 0 && term == self.settled_term && word.is_some_and(|word| word >> (slot % 64) & 1 == 1)
    }

    pub fn settle(&mut self, slot: u32, term: u64) {
        if term > self.settled_term {
            (self.settled, self.settled_term) = (Vec::new(), term);
        }
        if term == self.settled_term {
            self.settled.resize(self.settled.len().max(slot as usize / 64 + 1), 0);
            self.settled[slot as usize / 64] |= 1 << (slot % 64);
        }
    }

    pub fn unsettle(&mut self, slot: u32) {
        if let Some(word) = self.settled.get_mut(slot as usize / 64) {
            *word &= !(1 << (slot % 64));
        }
    }

    #[cfg(test)]
    pub fn len(&self) -> usize {
        self.entries.len().max(self.conversations.len()).max(self.bases.len())
    }
}
