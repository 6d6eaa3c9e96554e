//! All keys of a directory, wherever they are: in the cache, or in a slot that the index finds.
//!
//! [`Table`] looks keys up and writes changed slots. A lookup may read the disk but never waits for a sync, and checks what the index
//! says against the slot. Locks are taken in this order: `upkeep`, `writer`, the index's connections, `cache`.

use super::cache::{By, Cache};
use super::files::{Files, Writer};
use super::index::Index;
use super::slots::{self, FILE_SLOTS, Held, Slot};
use parking_lot::{Condvar, Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_model::ids::{ConversationId, CustomerId, TenantId};

/// The sizes of a table.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub slots: u32,
    /// Keys in memory, beside those that the index is behind on.
    pub cached: usize,
    /// Changes after which the index is updated. At four times as many, writers wait for it.
    pub batch: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self { slots: super::KEYS_MAX, cached: 32_768, batch: 16_384 }
    }
}

pub(super) struct Table {
    pub cache: RwLock<Cache>,
    /// Declared before the files, so that it closes before the directory is unlocked.
    pub index: Index,
    pub files: Files,
    /// Held from taking changed slots until they are durable.
    pub writer: Mutex<Writer>,
    /// Held while the index is updated, checked or repaired.
    pub upkeep: Mutex<()>,
    pub limits: Limits,
    /// Files that differ from the index.
    pub suspects: Mutex<BTreeSet<u32>>,
    /// The number of damaged slots in each file that has any.
    pub damaged: Mutex<BTreeMap<u32, u32>>,
    /// Wakes the thread that keeps the index up.
    pub wake: (Mutex<bool>, Condvar),
    /// Whether a key that may have sealed something is not on the disk yet.
    pub is_dirty: AtomicBool,
    /// A write failed: which keys are on the disk is not known.
    pub has_failed: AtomicBool,
    /// Whether a failed read was logged since the last upkeep.
    pub has_logged: AtomicBool,
}

impl Table {
    /// Locks the cache for reading, with the key in it if there is one.
    pub fn find(&self, by: By) -> io::Result<RwLockReadGuard<'_, Cache>> {
        let cache = self.cache.read();
        if cache.knows(by) {
            return Ok(cache);
        }
        drop(cache);
        self.find_mut(by).map(RwLockWriteGuard::downgrade)
    }

    /// The same for writing.
    pub fn find_mut(&self, by: By) -> io::Result<RwLockWriteGuard<'_, Cache>> {
        let mut cache = self.cache.write();
        while !cache.knows(by) {
            let epoch = cache.epoch;
            let read = RwLockWriteGuard::unlocked(&mut cache, || self.read(by)).inspect_err(|error| self.read_failed(error))?;
            if cache.epoch != epoch || cache.get(by).is_some() {
                continue;
            }
            if read.is_empty() {
                cache.note_absent(by);
            }
            for (slot, content) in read {
                let held = match (cache.get(By::Slot(slot)), content) {
                    (Some((_, entry)), _) => entry.held,
                    (None, Slot::Key(held)) => Some(held),
                    (None, Slot::Destroyed) => None,
                    (None, _) if matches!(by, By::Slot(_)) => break,
                    (None, _) => None,
                };
                if matches!(by, By::Slot(_)) || held.is_some_and(|held| by.matches(&held)) {
                    cache.load(by, slot, held);
                    break;
                }
                if !cache.is_changed(slot) {
                    self.suspect(slot);
                }
            }
            break;
        }
        Ok(cache)
    }

    /// The slots that the index names, the highest first. A conversation has two after a lost key file was put back.
    fn read(&self, by: By) -> io::Result<Vec<(u32, Slot)>> {
        let mut slots = match by {
            By::Slot(slot) => vec![slot],
            By::Conversation(tenant, conversation) => self.index.by_conversation(tenant, conversation)?,
            By::Base(base) => self.index.by_base(base)?,
        };
        slots.sort_unstable();
        slots.into_iter().rev().map(|slot| Ok((slot, self.files.read_slot(slot)?))).collect()
    }

    /// The key in a slot, without keeping it in memory.
    pub fn peek(&self, slot: u32) -> io::Result<Option<Held>> {
        let mut cache = self.cache.read();
        loop {
            if let Some((_, entry)) = cache.get(By::Slot(slot)) {
                return Ok(entry.held);
            }
            let epoch = cache.epoch;
            let content = RwLockReadGuard::unlocked(&mut cache, || self.files.read_slot(slot))?;
            if cache.epoch == epoch && cache.get(By::Slot(slot)).is_none() {
                return Ok(if let Slot::Key(held) = content { Some(held) } else { None });
            }
        }
    }

    /// Every slot that may hold a key of a conversation.
    pub fn slots_of(&self, tenant: TenantId, conversation: ConversationId) -> io::Result<BTreeSet<u32>> {
        let cached = self.cache.read().get(By::Conversation(tenant, conversation)).map(|(slot, _)| slot);
        Ok(cached.into_iter().chain(self.index.by_conversation(tenant, conversation)?).collect())
    }

    /// The keys and graves of a known customer.
    pub fn of_customer(&self, tenant: TenantId, customer: CustomerId) -> io::Result<Vec<Held>> {
        if customer.is_none() {
            return Ok(Vec::new());
        }
        let is_theirs = |held: &Held| held.tenant == tenant && held.customer == customer;
        // The cache first: a change that leaves it meanwhile is in the index by then.
        let mut slots: BTreeSet<u32> =
            self.cache.read().changed().filter(|(_, held)| held.is_some_and(is_theirs)).map(|(slot, _)| slot).collect();
        slots.extend(self.index.by_customer(tenant, customer)?);
        slots.into_iter().filter_map(|slot| self.peek(slot).map(|held| held.filter(is_theirs)).transpose()).collect()
    }

    /// Has the file of a slot indexed again.
    pub fn suspect(&self, slot: u32) {
        self.suspects.lock().insert(slot / FILE_SLOTS);
        self.wake();
    }

    pub fn wake(&self) {
        *self.wake.0.lock() = true;
        self.wake.1.notify_one();
    }

    pub fn read_failed(&self, error: &io::Error) {
        if !self.has_logged.swap(true, Ordering::Relaxed) {
            tracing::error!(%error, "keys cannot be read at the moment");
        }
        if self.index.is_damaged() {
            self.wake();
        }
    }

    /// Runs an operation, and once more after a repair if it met a damaged index. Call it without holding a lock.
    pub fn repairing<T>(&self, mut operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        let result = operation().or_else(|_| self.repair().and_then(|()| operation()));
        result.inspect_err(|error| self.read_failed(error))
    }

    pub fn check_writable(&self) -> io::Result<()> {
        if self.has_failed.load(Ordering::Acquire) {
            return Err(io::Error::other("an earlier write of keys failed; restart the node"));
        }
        Ok(())
    }

    /// Makes every change so far durable in its slot.
    pub fn write(&self, writer: &mut Writer) -> io::Result<()> {
        let slots = self.cache.write().take_unwritten();
        self.write_slots(writer, &slots)
    }

    pub fn write_slots(&self, writer: &mut Writer, slots: &[(u32, Option<Held>)]) -> io::Result<()> {
        self.check_writable()?;
        // Encrypted here, so that no lookup waits for it.
        let encode = |slot, held: &Option<Held>| held.map_or(slots::DESTROYED, |held| slots::encode(&held, slot, &self.files.wrap));
        let mut slots: Vec<_> = slots.iter().map(|(slot, held)| (*slot, encode(*slot, held))).collect();
        self.files.write(writer, &mut slots).inspect_err(|error| {
            self.has_failed.store(true, Ordering::Release);
            tracing::error!(%error, "keys cannot be written: new customers are refused until the node is restarted");
        })?;
        // Only now: whoever asks meanwhile waits for this write, and after one that failed everybody hears so.
        let cache = self.cache.write();
        self.is_dirty.store(cache.has_unwritten(), Ordering::Release);
        if cache.backlog() >= self.limits.batch {
            self.wake();
        }
        Ok(())
    }
}
