//! How a tenant's [`Data`] is stored as records.
//!
//! ```text
//! head/0            the last campaign's id, and the wrapped key of the do-not-call list
//! campaign/ID       settings, state and counts
//! key/ID            the campaign's wrapped key
//! rows/ID.PAGE      rows, compressed and then encrypted
//! ```

use super::data::{Campaign, Data, Page, State, changed};
use super::do_not_call::{List, StoredEntries};
use super::error::{Error, Result};
use super::keys::{Key, Wrapped, Wrapper, decrypt, encrypt, new_key};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_feature::{deflate, inflate};
use tidegate_handler::{Action, Change, Store};
use tidegate_services::TenantStore;
use tidegate_store::records::Step;

/// The record that has the key of the do-not-call list.
pub const HEAD_RECORD: &[u8] = b"head/0";
/// Entries of the list in one batch. Other tenants' changes are made between two.
const ENTRIES_AT_ONCE: usize = 20_000;

#[derive(Serialize, Deserialize)]
struct Head {
    last_id: u32,
    list_key: Wrapped,
}

/// One tenant's records. Every method may block.
pub(super) struct Records {
    pub(super) store: TenantStore,
    keys: BTreeMap<u32, Key>,
    /// Whether anything was written since the reading. What was read may be a failed write that no majority has.
    is_confirmed: bool,
}

fn json(value: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(value).map_err(Error::internal)
}

impl Records {
    pub(super) fn new(store: TenantStore) -> Self {
        Self { store, keys: BTreeMap::new(), is_confirmed: false }
    }

    fn all<T: DeserializeOwned>(&self, kind: &str) -> Result<BTreeMap<u32, T>> {
        let read = |key: String| {
            let value = serde_json::from_slice(&self.bytes(kind, &key)?).map_err(Error::internal)?;
            Ok((key.parse().map_err(Error::internal)?, value))
        };
        self.store.keys(kind)?.into_iter().map(read).collect()
    }

    fn bytes(&self, kind: &str, key: &str) -> Result<Arc<[u8]>> {
        Ok(self.store.get(kind, key)?.ok_or_else(|| Error::internal(format!("the record {kind}/{key} is missing")))?.bytes)
    }

    pub(super) fn read(&mut self, wrapper: &Wrapper, stored: StoredEntries) -> Result<Data> {
        let head = self.all::<Head>("head")?.remove(&0);
        (self.keys, self.is_confirmed) = (BTreeMap::new(), head.is_none());
        let list_key = head.as_ref().map(|head| wrapper.open(&head.list_key)).transpose()?;
        if list_key == Some(None) {
            tracing::error!(tenant = %wrapper.tenant, "the do-not-call list is lost with the keys and the secret; import it again");
        }
        let do_not_call = List::new(list_key.flatten().map_or_else(new_key, Ok)?, self.all("optins")?, stored);
        if !self.store.keys("list")?.is_empty() {
            return Err(Error::internal("a part of the do-not-call list was not imported"));
        }
        for (id, wrapped) in self.all("key")? {
            self.keys.extend(wrapper.open(&wrapped)?.map(|key| (id, key)));
        }
        let mut campaigns = self.all::<Campaign>("campaign")?;
        for campaign in campaigns.values_mut().filter(|campaign| !self.keys.contains_key(&campaign.id)) {
            (campaign.is_unreadable, campaign.state) = (true, State::Stopped);
        }
        for place in self.store.keys("rows")? {
            let damaged = || Error::internal(format!("the record rows/{place} is damaged"));
            let (id, number) =
                place.split_once('.').and_then(|(id, page)| id.parse().ok().zip(page.parse().ok())).ok_or_else(damaged)?;
            let Some((campaign, key)) = campaigns.get_mut(&id).zip(self.keys.get(&id)) else { continue };
            let plain = decrypt(key, &place, &self.bytes("rows", &place)?).and_then(|packed| inflate(&packed).ok());
            let page: Page = plain.and_then(|plain| serde_json::from_slice(&plain).ok()).ok_or_else(damaged)?;
            campaign.pages.insert(number, page.into());
        }
        let campaigns = campaigns.into_iter().map(|(id, campaign)| (id, campaign.into())).collect();
        Ok(Data { last_id: head.map_or(0, |head| head.last_id), campaigns, do_not_call, opted_out: Vec::new() })
    }

    /// Stores the difference, and returns whether there was any. It is one commit, but for the rest of a long import into the list.
    pub(super) fn write(&mut self, wrapper: &Wrapper, term: u64, before: &Data, after: &mut Data) -> Result<bool> {
        let mut entries = after.do_not_call.take_changes()?.into_iter().map(Step::Write).peekable();
        let mut actions = Vec::new();
        for (number, seen, _) in changed(&after.do_not_call.opt_ins, Some(&before.do_not_call.opt_ins)) {
            actions.push(("optins", number.to_string(), Action::Put(json(seen)?)));
        }
        for (id, new, old) in changed(&after.campaigns, Some(&before.campaigns)) {
            if old.is_none() {
                let key = new_key()?;
                actions.push(("key", id.to_string(), Action::Put(json(&wrapper.wrap(&key, false)?)?)));
                self.keys.insert(id, key);
            }
            let (key, record) = (self.keys.get(&id).ok_or_else(super::data::unreadable)?, json(new)?);
            if old.map(json).transpose()?.as_ref() != Some(&record) {
                actions.push(("campaign", id.to_string(), Action::Put(record)));
            }
            for (number, page, _) in changed(&new.pages, old.map(|old| &old.pages)) {
                let place = format!("{id}.{number}");
                let encrypted = encrypt(key, &place, deflate(&json(page)?).map_err(Error::internal)?)?;
                actions.push(("rows", place, Action::Put(encrypted)));
            }
            let expired = old.iter().flat_map(|old| old.pages.keys()).filter(|number| !new.pages.contains_key(number));
            actions.extend(expired.map(|number| ("rows", format!("{id}.{number}"), Action::Delete)));
        }
        for id in before.campaigns.keys().filter(|id| !after.campaigns.contains_key(id)) {
            let pages = self.store.keys("rows")?.into_iter().filter(|place| place.starts_with(&format!("{id}.")));
            actions.extend(pages.map(|place| ("rows", place, Action::Delete)));
            actions.extend(["campaign", "key"].map(|kind| (kind, id.to_string(), Action::Delete)));
            self.keys.remove(id);
        }
        if actions.is_empty() && entries.peek().is_none() && self.is_confirmed {
            return Ok(false);
        }
        // After a reading, this also wraps the key by a secret or a key store that was replaced.
        if !self.is_confirmed || after.last_id != before.last_id || self.store.revision("head", "0")? == 0 {
            let head = Head { last_id: after.last_id, list_key: wrapper.wrap(&after.do_not_call.key, true)? };
            actions.push(("head", "0".to_owned(), Action::Put(json(&head)?)));
        }
        let change = |(kind, key, action): (&'static str, String, Action)| {
            Ok(Change { expected: self.store.revision(kind, &key)?, kind, key, action, count_max: usize::MAX })
        };
        let mut changes: Vec<Change> = actions.into_iter().map(change).collect::<Result<_>>()?;
        while !changes.is_empty() || entries.peek().is_some() {
            self.store.commit_in(Some(term), std::mem::take(&mut changes), entries.by_ref().take(ENTRIES_AT_ONCE).collect())?;
        }
        self.is_confirmed = true;
        Ok(true)
    }
}
