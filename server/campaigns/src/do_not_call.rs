//! A tenant's do-not-call [`List`]. It holds keyed hashes and no address, so that an entry can outlive its customer's erasure.

use super::error::{Error, Result, text};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use utoipa::ToSchema;

/// Customers' own opt-outs are taken beyond it.
pub(crate) const ENTRIES_MAX: usize = 1_000_000;
/// It is part of the stored form.
const BUCKETS: u64 = 128;
/// A bucket forgets its oldest opt-in beyond this.
const OPT_INS_MAX: usize = 1_024;

/// How an address came onto the list. Only an entry by `word`, such as STOP, is withdrawn by START.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DoNotCallSource)]
pub(crate) enum Source {
    Api,
    Import,
    OptOut,
    Agent,
    Word,
}

/// One stored record: the source and time of each hash.
pub(crate) type Bucket = BTreeMap<u64, (Source, u64)>;

#[derive(Clone, Default)]
pub(crate) struct List {
    /// The tenant's own, and random.
    pub(crate) key: [u8; 32],
    pub(crate) buckets: BTreeMap<u32, Arc<Bucket>>,
    /// The hashes of the opt-ins that have been seen, oldest first.
    pub(crate) opt_ins: BTreeMap<u32, Arc<Vec<u64>>>,
    len: usize,
}

pub(crate) fn full() -> Error {
    Error::limit(text(
        format!("The do-not-call list can hold {ENTRIES_MAX} addresses. Nothing was added."),
        format!("免打扰名单最多 {ENTRIES_MAX} 条，本次未添加任何内容。"),
    ))
}

impl List {
    pub(crate) fn new(key: [u8; 32], buckets: BTreeMap<u32, Arc<Bucket>>) -> Self {
        Self { key, len: buckets.values().map(|bucket| bucket.len()).sum(), buckets, opt_ins: BTreeMap::new() }
    }

    fn place(&self, address: &str) -> (u32, u64) {
        // Channels report an e-mail address as its sender wrote it.
        let lower = address.contains('@').then(|| address.to_lowercase());
        let hash = blake3::keyed_hash(&self.key, lower.as_deref().unwrap_or(address).as_bytes());
        let hash = u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]));
        ((hash % BUCKETS) as u32, hash)
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, address: &str) -> Option<(Source, u64)> {
        let (bucket, hash) = self.place(address);
        self.buckets.get(&bucket)?.get(&hash).copied()
    }

    /// Returns whether the address is new.
    pub(crate) fn add(&mut self, address: &str, source: Source, now_ms: u64) -> Result<bool> {
        let (before, (bucket, hash)) = (self.get(address), self.place(address));
        if before.is_none() && self.len >= ENTRIES_MAX && matches!(source, Source::Api | Source::Import) {
            return Err(full());
        }
        if before.is_none_or(|(before, _)| before == Source::Word && source != before) {
            Arc::make_mut(self.buckets.entry(bucket).or_default()).insert(hash, (source, before.map_or(now_ms, |(_, at)| at)));
        }
        self.len += usize::from(before.is_none());
        Ok(before.is_none())
    }

    /// Withdraws an entry by word. Each `id` counts once, so a repeated START cannot undo a later STOP.
    pub(crate) fn opt_in(&mut self, address: &str, id: &str) {
        let (bucket, hash) = self.place(&format!("{address} {id}"));
        let seen = self.opt_ins.entry(bucket).or_default();
        if seen.contains(&hash) {
            return;
        }
        let seen = Arc::make_mut(seen);
        if seen.len() >= OPT_INS_MAX {
            seen.remove(0);
        }
        seen.push(hash);
        if matches!(self.get(address), Some((Source::Word, _))) {
            self.remove(address);
        }
    }

    pub(crate) fn remove(&mut self, address: &str) {
        let (bucket, hash) = self.place(address);
        if let Some(bucket) = self.buckets.get_mut(&bucket).filter(|bucket| bucket.contains_key(&hash)) {
            Arc::make_mut(bucket).remove(&hash);
            self.len -= 1;
        }
    }
}
