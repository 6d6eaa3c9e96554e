//! What is stored for whom, and how much room that takes: the store's accounts, in memory.
//!
//! A record is one file brought by one owner. Each is charged its bytes in whole blocks and one block for itself, so that many
//! tiny files cannot go unseen; the same bytes brought by two owners are charged to both. Room is set aside before the first
//! byte is written and settled at the end, so that uploads side by side cannot pass a limit together. A conversation's hour is
//! a sliding one, counted to the millisecond. It refuses to know the disk and takes the time as an argument.

use super::BlobLimits;
use crate::replicated::{Digests, Name, Version};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tidegate_model::file::{BlobError, FileHash, FileOwner, Uploader};
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::time::Millis;

/// What is charged at least, and in steps of which.
const BLOCK: u64 = 4_096;
/// The span over which a conversation's uploads are counted.
const HOUR_MS: u64 = 3_600_000;

/// What a file of so many bytes is charged.
pub(super) fn charge(bytes: u64) -> u64 {
    bytes.div_ceil(BLOCK).saturating_add(1).saturating_mul(BLOCK)
}

/// One file of one owner; ordered by address first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Key {
    pub hash: FileHash,
    pub owner: FileOwner,
}

impl Key {
    /// Where digests count it.
    pub fn place(&self) -> Name {
        let Self { hash, owner: FileOwner { tenant, conversation, by } } = self;
        let seat = if let Uploader::Seat(seat) = by { seat.0 } else { 0 };
        let sum = blake3::hash(&[&hash.0[..], &conversation.0.to_le_bytes(), &seat.to_le_bytes()].concat());
        Name { tenant: *tenant, of: u128::from_le_bytes(std::array::from_fn(|i| sum.as_bytes()[i])) }
    }

    /// The sealed blob that belongs to it.
    pub fn copy(&self) -> (FileHash, TenantId, ConversationId) {
        (self.hash, self.owner.tenant, self.owner.conversation)
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Record {
    bytes: u64,
    used_at: u64,
    durable: bool,
    /// Uploads that are about to make it durable.
    pending: u32,
}

/// Room that was set aside.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reserved {
    owner: FileOwner,
    id: u64,
    amount: u64,
}

#[derive(Clone, Copy, Debug)]
struct Spent {
    id: u64,
    at: u64,
    amount: u64,
}

/// See the module head.
#[derive(Default)]
pub(super) struct Book {
    records: BTreeMap<Key, Record>,
    /// The durable records that are drafts. They are neither charged nor in the digests.
    drafts: BTreeSet<(FileOwner, FileHash)>,
    tenants: BTreeMap<TenantId, u64>,
    /// In place of [`BlobLimits::tenant_bytes`].
    pub quotas: BTreeMap<TenantId, u64>,
    hours: BTreeMap<(TenantId, ConversationId), VecDeque<Spent>>,
    next: u64,
    digests: Digests,
}

impl Book {
    /// A record found on the disk at the start.
    pub fn found(&mut self, key: Key, bytes: u64, at: u64, now: u64) {
        self.records.insert(key, Record { bytes, used_at: at, durable: true, pending: 0 });
        self.count(key, bytes);
        self.spent(key.owner, bytes, at, now);
    }

    fn count(&mut self, key: Key, bytes: u64) {
        if key.owner.is_of_drafts() {
            self.drafts.insert((key.owner, key.hash));
        } else {
            self.digests.turn(&key.place(), &Version::default());
            *self.tenants.entry(key.owner.tenant).or_default() += charge(bytes);
        }
    }

    pub(super) fn drafts(&self, owner: FileOwner) -> Vec<FileHash> {
        self.drafts.range((owner, FileHash([0; 32]))..=(owner, FileHash([0xff; 32]))).map(|(_, hash)| *hash).collect()
    }

    /// A file came at some time, here or elsewhere.
    pub fn spent(&mut self, owner: FileOwner, bytes: u64, at: u64, now: u64) {
        if at.saturating_add(HOUR_MS) > now && !owner.is_of_drafts() {
            self.next += 1;
            let spent = Spent { id: self.next, at, amount: charge(bytes) };
            let hour = self.hours.entry((owner.tenant, owner.conversation)).or_default();
            let place = hour.partition_point(|other| other.at <= at);
            hour.insert(place, spent);
        }
    }

    /// Sets room aside.
    pub fn reserve(&mut self, owner: FileOwner, bytes: u64, limits: &BlobLimits, now: u64) -> Result<Reserved, BlobError> {
        let amount = charge(bytes);
        let used = self.tenants.get(&owner.tenant).copied().unwrap_or(0);
        let quota = self.quotas.get(&owner.tenant).copied().unwrap_or(limits.tenant_bytes);
        if used.saturating_add(amount) > quota {
            return Err(BlobError::TenantFull { limit: quota });
        }
        let hour = self.hours.entry((owner.tenant, owner.conversation)).or_default();
        while hour.front().is_some_and(|spent| spent.at.saturating_add(HOUR_MS) <= now) {
            hour.pop_front();
        }
        let limit = limits.conversation_bytes_per_hour;
        let spent: u64 = hour.iter().map(|spent| spent.amount).sum();
        if spent.saturating_add(amount) > limit {
            let oldest = hour.front().map_or(now, |spent| spent.at);
            let retry_after = Millis((oldest.saturating_add(HOUR_MS)).saturating_sub(now).max(1));
            return Err(BlobError::TooMuch { limit, retry_after });
        }
        self.next += 1;
        // A clock that goes back leaves the order of the queue as it is.
        let at = hour.back().map_or(now, |last| last.at.max(now));
        hour.push_back(Spent { id: self.next, at, amount });
        *self.tenants.entry(owner.tenant).or_default() += amount;
        Ok(Reserved { owner, id: self.next, amount })
    }

    /// Gives room back: all of it, or what was set aside beyond `spent` bytes. The tenant's part goes in any case: a record
    /// has its own.
    pub fn settle(&mut self, reserved: &Reserved, spent: Option<u64>) {
        self.give(reserved.owner.tenant, reserved.amount);
        let place = (reserved.owner.tenant, reserved.owner.conversation);
        let Some(hour) = self.hours.get_mut(&place) else { return };
        match spent.filter(|_| !reserved.owner.is_of_drafts()) {
            Some(bytes) => {
                if let Some(entry) = hour.iter_mut().find(|entry| entry.id == reserved.id) {
                    entry.amount = charge(bytes);
                }
            }
            None => hour.retain(|entry| entry.id != reserved.id),
        }
        if hour.is_empty() {
            self.hours.remove(&place);
        }
    }

    fn give(&mut self, tenant: TenantId, amount: u64) {
        if let Some(used) = self.tenants.get_mut(&tenant) {
            *used = used.saturating_sub(amount);
            if *used == 0 {
                self.tenants.remove(&tenant);
            }
        }
    }

    /// A blob has its name and its record is being written: nothing of it may be swept.
    pub fn pend(&mut self, key: Key, bytes: u64) {
        let record = self.records.entry(key).or_default();
        record.bytes = bytes;
        record.pending += 1;
    }

    /// The record was written, or was not. True when it was not here before.
    pub fn unpend(&mut self, key: Key, durable: bool, now: u64) -> bool {
        let Some(record) = self.records.get_mut(&key) else { return false };
        record.pending = record.pending.saturating_sub(1);
        if durable {
            record.used_at = record.used_at.max(now);
            if !std::mem::replace(&mut record.durable, true) {
                let bytes = record.bytes;
                self.count(key, bytes);
                return true;
            }
        } else if record.pending == 0 && !record.durable {
            self.records.remove(&key);
        }
        false
    }

    /// Notes that a record is used now; whether there is one.
    pub fn touch(&mut self, key: Key, now: u64) -> bool {
        match self.records.get_mut(&key) {
            Some(record) if record.durable => {
                record.used_at = record.used_at.max(now);
                true
            }
            _ => false,
        }
    }

    /// Records that nobody used since `before`.
    pub fn unused_since(&self, before: u64) -> Vec<Key> {
        let unused = |record: &Record| record.pending == 0 && record.durable && record.used_at <= before;
        self.records.iter().filter(|(_, record)| unused(record)).map(|(key, _)| *key).collect()
    }

    /// Forgets a record if nobody has used it since `before`; whether it did.
    pub fn forget(&mut self, key: Key, before: u64) -> bool {
        match self.records.get(&key) {
            Some(record) if record.pending == 0 && record.used_at <= before => {
                let amount = charge(record.bytes);
                self.records.remove(&key);
                if !self.drafts.remove(&(key.owner, key.hash)) {
                    self.digests.turn(&key.place(), &Version::default());
                    self.give(key.owner.tenant, amount);
                }
                true
            }
            _ => false,
        }
    }

    /// Whether there is this record, durably.
    pub fn holds(&self, key: &Key) -> bool {
        self.records.get(key).is_some_and(|record| record.durable)
    }

    /// Whether there is this record, or will be.
    pub fn has(&self, key: Key) -> bool {
        self.records.contains_key(&key)
    }

    /// Digests of all records.
    pub fn digests(&self) -> Vec<u64> {
        self.digests.all()
    }

    /// All records that are durable and no drafts, with when each was used last.
    pub fn durable(&self) -> impl Iterator<Item = (&Key, u64)> {
        self.records
            .iter()
            .filter(|(key, record)| record.durable && !key.owner.is_of_drafts())
            .map(|(key, record)| (key, record.used_at))
    }

    /// The first durable record of an address.
    pub fn first(&self, hash: FileHash) -> Option<Key> {
        self.of(hash).find(|(_, record)| record.durable).map(|(key, _)| *key)
    }

    /// Whether any record names this address.
    pub fn names(&self, hash: FileHash) -> bool {
        self.of(hash).next().is_some()
    }

    /// Whether any record names this address for a conversation.
    pub fn names_for(&self, hash: FileHash, tenant: TenantId, conversation: ConversationId) -> bool {
        self.of(hash).any(|(key, _)| (key.owner.tenant, key.owner.conversation) == (tenant, conversation))
    }

    /// A durable record of this address by whom the owner names, for any conversation.
    pub fn any_of(&self, hash: FileHash, owner: FileOwner) -> Option<Key> {
        let found =
            self.of(hash).find(|(key, record)| (key.owner.tenant, key.owner.by) == (owner.tenant, owner.by) && record.durable);
        found.map(|(key, _)| *key)
    }

    fn of(&self, hash: FileHash) -> impl Iterator<Item = (&Key, &Record)> {
        let first = FileOwner { tenant: TenantId(0), conversation: ConversationId(0), by: Uploader::Customer };
        self.records.range(Key { hash, owner: first }..).take_while(move |(key, _)| key.hash == hash)
    }

    /// Drops hours that are over.
    pub fn tidy(&mut self, now: u64) {
        self.hours.retain(|_, hour| hour.back().is_some_and(|spent| spent.at.saturating_add(HOUR_MS) > now));
    }

    /// Records, and what all tenants are charged, room set aside included.
    pub fn size(&self) -> (u64, u64) {
        (self.records.len() as u64, self.tenants.values().sum())
    }
}
