//! A tenant's do-not-call [`List`]. It holds keyed hashes and no address, so that an entry can outlive its customer's erasure.
//!
//! Each entry is a row of the record store, and is read when it is asked for.

use super::error::{Error, Result, text};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_model::TenantId;
use tidegate_router::documents::{Documents, WithRecords as _};
use tidegate_store::records::Row;
use utoipa::ToSchema;

/// Customers' own opt-outs are taken beyond it.
pub(crate) const ENTRIES_MAX: usize = 10_000_000;
/// The most that one import holds in memory.
pub(crate) const HELD_MAX: usize = 1_000_000;
const KIND: u8 = kinds::DO_NOT_CALL.number;
/// Of opt-ins. It is part of the stored form.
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

/// What an entry stops: `all` contact, or only `marketing`, as a national register does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DoNotCallScope)]
pub(crate) enum Scope {
    #[default]
    All,
    Marketing,
}

impl Scope {
    /// What is hashed. Each scope has an entry of its own, so that a START which withdraws one leaves the other.
    fn name(self, address: &str) -> Cow<'_, str> {
        match self {
            Self::All => address.into(),
            Self::Marketing => format!("marketing {address}").into(),
        }
    }
}

/// A source, and the time at which the address was added.
pub(crate) type Entry = (Source, u64);

/// A tenant's entries in the record store.
#[derive(Clone)]
pub(crate) struct StoredEntries {
    documents: Arc<Documents>,
    tenant: TenantId,
}

impl StoredEntries {
    pub(crate) fn new(documents: Arc<Documents>, tenant: TenantId) -> Self {
        Self { documents, tenant }
    }

    fn get(&self, hash: u64) -> Result<Option<Entry>> {
        let records = self.documents.ordered().records().ok_or_else(|| Error::internal("the record store is missing"))?;
        let row = records.get(self.tenant, KIND, &hash.to_be_bytes()).map_err(Error::internal)?;
        row.and_then(|row| row.body).map(|body| serde_json::from_slice(&body).map_err(Error::internal)).transpose()
    }

    fn len(&self) -> usize {
        self.documents.ordered().records().map_or(0, |records| records.count(self.tenant, KIND)) as usize
    }
}

pub(crate) fn row_of(hash: u64, entry: Option<Entry>) -> serde_json::Result<Row> {
    Ok(Row::new(KIND, hash.to_be_bytes(), entry.as_ref().map(serde_json::to_vec).transpose()?))
}

#[derive(Clone, Default)]
pub(crate) struct List {
    /// The tenant's own, and random.
    pub(crate) key: [u8; 32],
    /// The hashes of the opt-ins that have been seen, oldest first.
    pub(crate) opt_ins: BTreeMap<u32, Arc<Vec<u64>>>,
    /// None in the default list, which belongs to no tenant.
    stored: Option<StoredEntries>,
    /// What the change under way has added and removed.
    changes: BTreeMap<u64, Option<Entry>>,
    /// By how many entries the list has grown in that change.
    growth: isize,
}

pub(crate) fn full(most: usize) -> Error {
    Error::limit(text(
        format!("The do-not-call list can hold {most} addresses. Nothing was added."),
        format!("免打扰名单最多 {most} 条，本次未添加任何内容。"),
    ))
}

impl List {
    pub(crate) fn new(key: [u8; 32], opt_ins: BTreeMap<u32, Arc<Vec<u64>>>, stored: StoredEntries) -> Self {
        Self { key, opt_ins, stored: Some(stored), ..Self::default() }
    }

    fn place(&self, address: &str) -> (u32, u64) {
        // Channels report an e-mail address as its sender wrote it.
        let lower = address.contains('@').then(|| address.to_lowercase());
        let hash = blake3::keyed_hash(&self.key, lower.as_deref().unwrap_or(address).as_bytes());
        let hash = u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]));
        ((hash % BUCKETS) as u32, hash)
    }

    pub(crate) fn len(&self) -> usize {
        self.stored.as_ref().map_or(0, StoredEntries::len).saturating_add_signed(self.growth)
    }

    /// The entry with the widest scope.
    pub(crate) fn scoped_entry(&self, address: &str) -> Result<Option<(Scope, Entry)>> {
        let find = |scope: Scope| self.entry(&scope.name(address)).map(|entry| entry.map(|entry| (scope, entry)));
        find(Scope::All)?.map_or_else(|| find(Scope::Marketing), |found| Ok(Some(found)))
    }

    /// The entry with the scope `all`.
    pub(crate) fn entry(&self, address: &str) -> Result<Option<Entry>> {
        let (_, hash) = self.place(address);
        match self.changes.get(&hash) {
            Some(changed) => Ok(*changed),
            None => self.stored.as_ref().map_or(Ok(None), |stored| stored.get(hash)),
        }
    }

    /// The entry of any scope, for whoever does not know what an attempt is for.
    pub(crate) fn get(&self, address: &str) -> Option<Entry> {
        self.stops(address, true)
    }

    /// The entry that forbids an attempt. A call by hand heeds no register.
    pub(crate) fn stops(&self, address: &str, heeds_register: bool) -> Option<Entry> {
        self.read(address).or_else(|| heeds_register.then(|| self.read(&Scope::Marketing.name(address)))?)
    }

    /// An address that cannot be looked up counts as listed.
    fn read(&self, address: &str) -> Option<Entry> {
        self.entry(address)
            .inspect_err(|error| tracing::error!("the do-not-call list cannot be read: {error}"))
            .unwrap_or(Some((Source::Api, 0)))
    }

    /// `growth` is what it does to the length.
    fn set(&mut self, address: &str, entry: Option<Entry>, growth: isize) {
        let (_, hash) = self.place(address);
        self.changes.insert(hash, entry);
        self.growth += growth;
    }

    /// The rows that the change under way must write, in the order of their keys.
    pub(crate) fn take_changes(&mut self) -> Result<Vec<Row>> {
        self.growth = 0;
        std::mem::take(&mut self.changes).into_iter().map(|(hash, entry)| row_of(hash, entry).map_err(Error::internal)).collect()
    }

    /// Returns whether the address is new.
    pub(crate) fn add(&mut self, address: &str, source: Source, now_ms: u64) -> Result<bool> {
        let before = self.entry(address)?;
        if before.is_none() && self.len() >= ENTRIES_MAX && matches!(source, Source::Api | Source::Import) {
            return Err(full(ENTRIES_MAX));
        }
        if before.is_none_or(|(before, _)| before == Source::Word && source != before) {
            self.set(address, Some((source, before.map_or(now_ms, |(_, at)| at))), before.is_none().into());
        }
        Ok(before.is_none())
    }

    /// As [`Self::add`], for an operator's entry.
    pub(crate) fn add_scoped(&mut self, address: &str, scope: Scope, source: Source, now_ms: u64) -> Result<bool> {
        self.add(&scope.name(address), source, now_ms)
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
        if matches!(self.read(address), Some((Source::Word, _))) {
            self.set(address, None, -1);
        }
    }

    /// Removes the entries of every scope.
    pub(crate) fn remove(&mut self, address: &str) {
        for name in [Scope::All, Scope::Marketing].map(|scope| scope.name(address)) {
            if self.read(&name).is_some() {
                self.set(&name, None, -1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ENTRIES_MAX, List, Scope, Source};
    use crate::error::ErrorKind;

    #[test]
    fn a_register_stops_only_marketing_and_outlasts_a_stop_and_a_start() {
        const NUMBER: &str = "+12025550100";
        let stopped = |list: &List| [true, false].map(|heeds_register| list.stops(NUMBER, heeds_register).is_some());
        let mut list = List::default();
        assert_eq!(list.add_scoped(NUMBER, Scope::Marketing, Source::Import, 1), Ok(true));
        assert_eq!(stopped(&list), [true, false]);
        assert_eq!(list.add(NUMBER, Source::Word, 2), Ok(true));
        assert_eq!(stopped(&list), [true, true]);
        list.opt_in(NUMBER, "message 1");
        assert_eq!(stopped(&list), [true, false]);
        list.remove(NUMBER);
        assert_eq!((stopped(&list), list.len()), ([false, false], 0));
    }

    #[test]
    fn a_full_list_still_takes_an_opt_out() {
        let mut list = List { growth: ENTRIES_MAX.cast_signed(), ..List::default() };
        assert_eq!(list.add("+12025550100", Source::Api, 1).map_err(|error| error.kind), Err(ErrorKind::Limit));
        assert_eq!(list.add("+12025550100", Source::Word, 2), Ok(true));
        // START must not withdraw what an operator has added too.
        assert_eq!([Source::Api, Source::Word].map(|source| list.add("+12025550100", source, 3)), [Ok(false), Ok(false)]);
        assert_eq!(list.get("+12025550100"), Some((Source::Api, 2)));
    }
}
