//! [`Inboxes`]: the web inboxes that a node serves now, and the names of its other channel accounts.
//!
//! A tenant's are replaced as a whole while the node runs. A request reads one [`LiveInbox`], so it never sees half of a change.

pub(crate) mod brand;

use crate::allow::AllowList;
use crate::attachment::media::MediaType;
use crate::config::{Config, Inbox};
use crate::ice::Ice;
use brand::Brand;
use parking_lot::RwLock;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, OnceLock};
use tidegate_model::{AccountId, TenantId};
use tokio::sync::watch;

/// An inbox with all its settings.
pub struct LiveInbox {
    pub(crate) inbox: Inbox,
    pub(crate) allow: RwLock<Option<AllowList>>,
    pub(crate) media_types: Option<Vec<MediaType>>,
    pub(crate) mails_replies: bool,
    pub(crate) brand: Brand,
    /// Stays true when the identity keys are removed: a conversation that somebody signed in to is still theirs.
    pub(crate) has_sign_in: bool,
    /// Whether a line of another shard offers click-to-call here. This node's own lines are asked directly.
    pub(crate) offers_calls: bool,
    /// The servers for video, if the inbox offers it.
    pub(crate) video: Option<Ice>,
    status: watch::Sender<Status>,
}

/// What an inbox's connections watch.
#[derive(Default)]
struct Status {
    is_replaced: bool,
    /// How often its tenant's shard was restored.
    restores: u32,
}

impl LiveInbox {
    /// Without `allow` visitors may ask for anything. Without `media_types` they may upload the node's default types.
    pub fn new(inbox: Inbox, allow: Option<AllowList>, media_types: Option<Vec<MediaType>>, mails_replies: bool) -> Self {
        let (allow, has_sign_in) = (RwLock::new(allow), inbox.site_keys.is_some());
        Self {
            inbox,
            allow,
            media_types,
            mails_replies,
            brand: Brand::default(),
            has_sign_in,
            offers_calls: false,
            video: None,
            status: watch::Sender::new(Status::default()),
        }
    }

    /// The same inbox with a brand.
    #[must_use]
    pub fn with_brand(self, brand: Brand) -> Self {
        Self { brand, ..self }
    }

    /// The same inbox with video and screen sharing, or without.
    #[must_use]
    pub fn with_video(self, video: Option<Ice>) -> Self {
        Self { video, ..self }
    }

    /// Resolves when the inbox has other settings, was deleted or was restored, and says whether it was restored.
    pub(crate) fn replaced(&self) -> impl Future<Output = bool> + Send + use<> {
        let (mut status, restores) = (self.status.subscribe(), self.status.borrow().restores);
        async move { status.wait_for(|now| now.is_replaced || now.restores != restores).await.is_ok_and(|now| now.restores != restores) }
    }
}

/// See the module head. It holds nothing of the node, so anything may keep it.
#[derive(Default)]
pub struct Inboxes(RwLock<Table>, OnceLock<Holders>);

/// Says which tenant a name belongs to, if it knows.
type Holders = Box<dyn Fn(&str) -> Option<TenantId> + Send + Sync>;

#[derive(Default)]
struct Table {
    tenants: HashMap<TenantId, Accounts>,
    by_name: HashMap<String, Arc<LiveInbox>>,
    /// How often each origin is listed, in lower case.
    origins: HashMap<String, usize>,
    /// The inboxes that were deleted since the node started.
    deleted: HashSet<(TenantId, AccountId)>,
}

#[derive(Default)]
struct Accounts {
    inboxes: Vec<Arc<LiveInbox>>,
    others: BTreeMap<AccountId, String>,
}

impl Accounts {
    fn inbox(&self, account: AccountId) -> Option<&Arc<LiveInbox>> {
        self.inboxes.iter().find(|live| live.inbox.account == account)
    }
}

impl Table {
    fn add(&mut self, live: LiveInbox) {
        let live = Arc::new(live);
        let Inbox { name, tenant, account, origins, .. } = &live.inbox;
        for origin in origins {
            *self.origins.entry(origin.to_ascii_lowercase()).or_default() += 1;
        }
        self.deleted.remove(&(*tenant, *account));
        self.by_name.insert(name.clone(), Arc::clone(&live));
        self.tenants.entry(*tenant).or_default().inboxes.push(Arc::clone(&live));
    }

    fn retire(&mut self, live: &Arc<LiveInbox>) {
        let Inbox { name, tenant, account, origins, .. } = &live.inbox;
        for origin in origins.iter().map(|origin| origin.to_ascii_lowercase()) {
            if let Some(count) = self.origins.remove(&origin).filter(|count| *count > 1) {
                self.origins.insert(origin, count - 1);
            }
        }
        self.deleted.insert((*tenant, *account));
        // Another tenant may have taken the name already.
        if self.by_name.get(name).is_some_and(|owner| Arc::ptr_eq(owner, live)) {
            self.by_name.remove(name);
        }
    }
}

impl Inboxes {
    /// Moves the inboxes and the names of accounts out of a configuration.
    pub(super) fn take_from(config: &mut Config) -> Self {
        let (mut table, media_types) = (Table::default(), std::mem::take(&mut config.files.by_inbox));
        for inbox in std::mem::take(&mut config.inboxes) {
            let own_types = media_types.get(&inbox.name).cloned();
            table.add(LiveInbox::new(inbox, None, own_types, false));
        }
        for ((tenant, account), name) in std::mem::take(&mut config.channels) {
            table.tenants.entry(tenant).or_default().others.insert(account, name);
        }
        Self(RwLock::new(table), OnceLock::new())
    }

    /// Replaces a tenant's inboxes and the names of its other accounts. Its open connections are checked again.
    pub fn set(&self, tenant: TenantId, inboxes: Vec<LiveInbox>, others: BTreeMap<AccountId, String>) {
        let old = {
            let mut table = self.0.write();
            let old = table.tenants.remove(&tenant).unwrap_or_default();
            old.inboxes.iter().for_each(|live| table.retire(live));
            if !others.is_empty() {
                table.tenants.entry(tenant).or_default().others = others;
            }
            for mut live in inboxes {
                live.has_sign_in |= old.inbox(live.inbox.account).is_some_and(|old| old.has_sign_in);
                table.add(live);
            }
            old
        };
        for live in &old.inboxes {
            live.status.send_modify(|status| status.is_replaced = true);
        }
    }

    /// Has a tenant's customers connect again, because the numbers of their items may have gone back.
    pub fn note_restore(&self, tenant: TenantId) {
        let inboxes = self.0.read().tenants.get(&tenant).map(|own| own.inboxes.clone()).unwrap_or_default();
        for live in inboxes {
            live.status.send_modify(|status| status.restores += 1);
        }
    }

    /// From now on a name leads only to its holder's inbox. A shard that was restored may still have one whose name has gone to
    /// another tenant. Only the first call counts.
    pub fn resolve_names_with(&self, holder: impl Fn(&str) -> Option<TenantId> + Send + Sync + 'static) {
        self.1.get_or_init(|| Box::new(holder));
    }

    /// The account of the inbox with this name.
    pub fn account(&self, name: &str) -> Option<(TenantId, AccountId)> {
        self.named(name).map(|live| (live.inbox.tenant, live.inbox.account))
    }

    /// The origins of the inbox with this name.
    pub fn origins(&self, name: &str) -> Vec<String> {
        self.named(name).map(|live| live.inbox.origins.clone()).unwrap_or_default()
    }

    /// Replaces the allow-lists of all inboxes.
    pub(crate) fn allow(&self, mut lists: BTreeMap<(TenantId, AccountId), AllowList>) {
        for live in self.0.read().by_name.values() {
            *live.allow.write() = lists.remove(&(live.inbox.tenant, live.inbox.account));
        }
    }

    pub(crate) fn named(&self, name: &str) -> Option<Arc<LiveInbox>> {
        let holder = self.1.get().and_then(|holder| holder(name));
        let table = self.0.read();
        match holder {
            Some(tenant) => table.tenants.get(&tenant)?.inboxes.iter().find(|live| live.inbox.name == name).cloned(),
            None => table.by_name.get(name).cloned(),
        }
    }

    /// The inbox of an account.
    pub fn of(&self, tenant: TenantId, account: AccountId) -> Option<Arc<LiveInbox>> {
        self.0.read().tenants.get(&tenant)?.inbox(account).cloned()
    }

    pub(super) fn was_deleted(&self, tenant: TenantId, account: AccountId) -> bool {
        self.0.read().deleted.contains(&(tenant, account))
    }

    pub(super) fn any_allows(&self, origin: &str) -> bool {
        let table = self.0.read();
        table.origins.contains_key("*") || table.origins.contains_key(&origin.to_ascii_lowercase())
    }

    /// What an account of any channel is called.
    pub(crate) fn channel_name(&self, tenant: TenantId, account: AccountId) -> Option<String> {
        let table = self.0.read();
        let own = table.tenants.get(&tenant)?;
        own.inbox(account).map(|live| &live.inbox.name).or_else(|| own.others.get(&account)).cloned()
    }

    /// What all accounts of a tenant are called.
    pub(crate) fn channel_names(&self, tenant: TenantId) -> Vec<String> {
        let table = self.0.read();
        let Some(own) = table.tenants.get(&tenant) else { return Vec::new() };
        own.inboxes.iter().map(|live| &live.inbox.name).chain(own.others.values()).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Face;
    use futures_util::FutureExt;

    fn shop(tenant: TenantId, origin: &str) -> Vec<LiveInbox> {
        let (name, origins, face) = ("shop".to_owned(), vec![origin.to_owned()], Face::named("shop"));
        let inbox = Inbox { name, tenant, account: AccountId(1), origins, verified_only: false, site_keys: None, face };
        vec![LiveInbox::new(inbox, None, None, false)]
    }

    #[test]
    fn a_restored_inbox_gets_no_visitor_of_the_tenant_that_holds_its_name() {
        let (inboxes, restored, holder) = (Inboxes::default(), TenantId(1), TenantId(2));
        inboxes.resolve_names_with(move |_| Some(holder));
        inboxes.set(restored, shop(restored, "https://old.example"), BTreeMap::new());
        assert_eq!(inboxes.account("shop"), None);
        inboxes.set(holder, shop(holder, "https://new.example"), BTreeMap::new());
        for again in [shop(restored, "https://old.example"), Vec::new()] {
            inboxes.set(restored, again, BTreeMap::new());
            assert_eq!(inboxes.account("shop"), Some((holder, AccountId(1))));
            assert_eq!(inboxes.origins("shop"), ["https://new.example"]);
        }
    }

    #[test]
    fn a_name_and_an_origin_stay_with_the_tenant_that_took_them_over_in_any_order() {
        let (inboxes, old, new) = (Inboxes::default(), TenantId(1), TenantId(2));
        inboxes.set(old, shop(old, "https://Shop.example"), BTreeMap::new());
        let first = inboxes.named("shop").expect("an inbox");
        inboxes.set(new, shop(new, "https://shop.example"), BTreeMap::from([(AccountId(2), "mail".to_owned())]));
        assert!(first.replaced().now_or_never().is_none(), "another tenant's change wakes nobody");
        inboxes.set(old, Vec::new(), BTreeMap::new());
        assert!(first.replaced().now_or_never().is_some() && inboxes.was_deleted(old, AccountId(1)));
        assert_eq!(inboxes.account("shop"), Some((new, AccountId(1))));
        assert_eq!(inboxes.channel_names(new), ["shop", "mail"]);
        assert!(inboxes.any_allows("https://shop.example"));
        inboxes.set(new, shop(new, "https://other.example"), BTreeMap::new());
        assert!(!inboxes.any_allows("https://shop.example") && !inboxes.was_deleted(new, AccountId(1)));
    }
}
