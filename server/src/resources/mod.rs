//! A tenant's resources: inboxes, accounts, mailboxes, lines, AI agents, retention and quotas, which change while the node runs.
//!
//! ```text
//! API ─ write: merge, check, encrypt ─ commit, on the leader ─ documents ─┐
//! configuration file ─────────────────────────────────────────────────────┴─ catalogue ─ channels and followers
//! ```
//!
//! [`Resources`] watches the documents on every node, and brings each tenant that changed into force. `kinds` checks settings, and
//! `stored` is their durable form.

mod ai_replay;
mod catalogue;
mod closing;
mod commit;
mod directory;
mod documents;
mod drift;
mod export;
mod first;
mod forms;
mod kinds;
mod oauth;
mod pools;
mod references;
mod stored;
mod write;

pub(crate) use catalogue::{Catalogue, Declared};
pub(crate) use closing::Closer;
pub use first::request_first_inbox;
pub(crate) use oauth::MailSignIns;

use crate::channels::web::Web;
use crate::channels::{Accounts, Channels, Sockets, chat_mail};
use crate::config::{Quotas, RetentionSettings};
use crate::shards::Shards;
use futures_util::future::BoxFuture;
use kinds::Config;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use stored::{Numbers, Piece, Place, Stored};
use tidegate_ai_agents::{Agents, AiConfig};
use tidegate_answers::form::Form;
use tidegate_channels::channel::{Channel, Host};
use tidegate_channels::provider::Account;
use tidegate_email::ChatInboxes;
use tidegate_feature::{Job, JobRunner, Leader};
use tidegate_model::{AccountId, TenantId};
use tidegate_router::documents::Document;
use tidegate_router::http::Api;
use tidegate_router::node::Cells;
use tokio::sync::Notify;

/// Before a tenant with something unfinished is looked at again.
const RETRY: Duration = Duration::from_secs(2);

/// Between two looks at whether a node that has just started has the others' documents.
const LOOK: Duration = Duration::from_millis(20);

/// What is in force for one tenant.
#[derive(Default)]
pub(crate) struct InForce {
    pub(crate) accounts: Accounts,
    pub(crate) ai: Vec<AiConfig>,
    pub(crate) tools: Vec<Arc<tidegate_tools::Tool>>,
    pub(crate) documents: Vec<Arc<tidegate_answers::Document>>,
    pub(crate) forms: Vec<Arc<Form>>,
    pub(crate) cards: Vec<Arc<tidegate_ai_agents::CardRule>>,
    pub(crate) retention: Option<RetentionSettings>,
    pub(crate) quotas: Option<Quotas>,
    pub(crate) review: Option<String>,
}

/// A part of the server that depends on tenants' resources.
pub(crate) trait Follower: Send + Sync {
    /// Called at start and after every change, one call at a time. `now` is empty once the tenant is deleted, or has left
    /// this shard.
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()>;
}

impl Follower for Sockets {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.serve(tenant, &now.accounts) })
    }
}

impl Follower for ChatInboxes {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        Box::pin(async move { chat_mail::link(self, tenant, &now.accounts) })
    }
}

/// What [`Resources`] work with.
pub(crate) struct Surrounding {
    pub(crate) cells: Cells,
    pub(crate) api: Api,
    pub(crate) host: Host,
    pub(crate) channels: Arc<Channels>,
    pub(crate) leader: Arc<Leader>,
    pub(crate) shards: Option<Arc<Shards>>,
    pub(crate) ai: Weak<Agents>,
}

/// The resources of a node's tenants.
pub(crate) struct Resources {
    catalogue: Arc<Catalogue>,
    cells: Cells,
    api: Api,
    host: Host,
    channels: Arc<Channels>,
    leader: Arc<Leader>,
    shards: Option<Arc<Shards>>,
    ai: Weak<Agents>,
    changed: Arc<Changed>,
    /// Held while a tenant is brought into force. Nothing is before the start or after the stop.
    followers: tokio::sync::Mutex<Option<Vec<Arc<dyn Follower>>>>,
    /// The tenants that the followers know. Of another shard's tenant they hear only once, when it has left this one.
    in_force: Mutex<BTreeSet<TenantId>>,
    /// What did not start, by tenant and the key of its resource.
    failures: Mutex<BTreeMap<TenantId, BTreeMap<String, String>>>,
    /// Held by the leader while it decides on a change.
    committing: tokio::sync::Mutex<()>,
    /// Tenants with a test under way.
    testing: Mutex<BTreeMap<TenantId, usize>>,
}

/// Tenants to look at.
#[derive(Default)]
struct Changed {
    now: Mutex<BTreeSet<TenantId>>,
    later: Mutex<BTreeSet<TenantId>>,
    bell: Notify,
    /// Rung when a tenant has come to this shard or has left it.
    moved: Notify,
}

impl Resources {
    pub(crate) fn new(
        catalogue: Catalogue,
        Surrounding { cells, api, host, channels, leader, shards, ai }: Surrounding,
    ) -> Arc<Self> {
        let (changed, followers, in_force, failures, committing, testing) = Default::default();
        let catalogue = Arc::new(catalogue);
        Arc::new(Self {
            catalogue,
            cells,
            api,
            host,
            channels,
            leader,
            shards,
            ai,
            changed,
            followers,
            in_force,
            failures,
            committing,
            testing,
        })
    }

    /// Brings every tenant into force, and from then on each that changes.
    pub(crate) async fn start(self: &Arc<Self>, followers: Vec<Arc<dyn Follower>>, jobs: &JobRunner) {
        let (changed, documents) = (Arc::clone(&self.changed), &self.catalogue.documents);
        documents.watch(move |tenant, kind| {
            // A tenant's deletion is recorded under the id 0.
            let is_awaited = kind == Piece::KIND && changed.later.lock().contains(&tenant);
            if tenant == TenantId(0) || [Stored::KIND, Numbers::KIND].contains(&kind) || is_awaited {
                changed.now.lock().insert(tenant);
                changed.bell.notify_one();
            }
        });
        let stored = documents.tenants_with::<Stored>();
        self.changed.now.lock().extend(self.catalogue.tenants().into_iter().chain(stored));
        // The channels have started with these.
        self.in_force.lock().extend(self.catalogue.tenants());
        *self.followers.lock().await = Some(followers);
        self.catch_up().await;
        let this = Arc::downgrade(self);
        tidegate_router::http::workplace::resources::attach(&self.api, this);
        self.leader.respond_to(commit::TOPIC, self, Self::answer_commit);
        jobs.start(Job::new("resources", Arc::clone(self), watch));
        jobs.start(Job::new("resource-directory", Arc::clone(self), Self::follow_directory));
    }

    /// Sets `done` once the changes that this node missed while it was down are in force. That needs a majority of its cluster.
    pub(crate) async fn catch_up_after_start(self: Arc<Self>, done: tokio::sync::watch::Sender<bool>) {
        while self.cells.first().cluster().is_some_and(|cluster| !cluster.knows_grants()) {
            tokio::time::sleep(LOOK).await;
        }
        self.catch_up().await;
        done.send_replace(true);
    }

    /// Changes nothing from now on.
    pub(crate) async fn stop(&self) {
        *self.followers.lock().await = None;
    }

    /// What a configuration file would take from resources that were made over the API.
    pub(crate) fn conflicts(&self, next: &Declared) -> Vec<String> {
        self.catalogue.conflicts(next)
    }

    /// Brings another configuration file into force. Returns how many of its resources changed, and which did not start.
    pub(crate) async fn declare(&self, next: Declared) -> (usize, Vec<String>) {
        let declared = || {
            let own = |tenant| self.catalogue.entries(tenant).to_vec().into_iter().map(move |entry| (tenant, entry));
            let all = self.catalogue.tenants().into_iter().flat_map(own).filter(|(_, entry)| entry.stored.is_none());
            all.map(|(tenant, entry)| ((tenant, entry.key()), entry.config)).collect::<BTreeMap<_, _>>()
        };
        let before = declared();
        let tenants = self.catalogue.declare(next);
        self.changed.now.lock().extend(tenants);
        self.catch_up().await;
        let after = declared();
        let differs = |key: &&(TenantId, String)| match (before.get(*key), after.get(*key)) {
            (Some(Some(old)), Some(Some(new))) => !self.is_same(old, new),
            _ => true,
        };
        let changes = before.keys().chain(after.keys()).filter(differs).collect::<BTreeSet<_>>().len();
        let failures = self.failures.lock();
        let failure =
            |(tenant, key): &(TenantId, String)| Some(format!("tenant {}: {key}: {}", tenant.0, failures.get(tenant)?.get(key)?));
        (changes, after.keys().filter_map(failure).collect())
    }

    fn is_same(&self, old: &Config, new: &Config) -> bool {
        match (old, new) {
            (Config::Account(old), Config::Account(new)) => {
                matches!(self.catalogue.kind(old.section), Some(kinds::ResourceKind::Account(kind)) if kind.is_same(old, new))
            }
            (Config::Ai(old), Config::Ai(new)) => old == new,
            (Config::Tool(old), Config::Tool(new)) => old == new,
            (Config::Document(old), Config::Document(new)) => old == new,
            (Config::Form(old), Config::Form(new)) => old == new,
            (Config::Card(old), Config::Card(new)) => old.settings == new.settings,
            (Config::Retention(old), Config::Retention(new)) => old == new,
            (Config::Quotas(old), Config::Quotas(new)) => old == new,
            (Config::Review(old), Config::Review(new)) => old == new,
            _ => false,
        }
    }

    /// The settings in force of one account.
    pub(crate) fn config<C: Channel>(&self, tenant: TenantId, name: &str) -> Option<(Account, C::Config)> {
        catalogue::in_force(&self.catalogue.entries(tenant)).accounts.of::<C>().into_iter().find(|(one, _)| one.name == name)
    }

    /// Resolves once every change that this node has received is in force.
    async fn catch_up(&self) {
        let followers = self.followers.lock().await;
        let Some(followers) = &*followers else { return };
        loop {
            let Some(tenant) = self.changed.now.lock().pop_first() else { return };
            // A caller may be dropped half-way.
            let unfinished = Unfinished(&self.changed, tenant);
            if tenant == TenantId(0) {
                let deleted = self.catalogue.tenants().into_iter().chain(self.catalogue.foreign_in_file());
                let deleted = deleted.filter(|tenant| self.catalogue.is_deleted(*tenant));
                let deleted: Vec<_> = deleted.collect();
                self.changed.now.lock().extend(deleted);
            } else {
                self.bring_into_force(tenant, followers).await;
            }
            std::mem::forget(unfinished);
        }
    }

    async fn bring_into_force(&self, tenant: TenantId, followers: &[Arc<dyn Follower>]) {
        let catalogue = Arc::clone(&self.catalogue);
        let Ok(entries) = tokio::task::spawn_blocking(move || catalogue.load(tenant)).await else { return };
        let is_foreign = self.catalogue.is_foreign(tenant);
        if is_foreign == self.catalogue.is_local(tenant) {
            // The directory changed while the tenant was loaded.
            self.changed.now.lock().insert(tenant);
        }
        if is_foreign && !self.in_force.lock().contains(&tenant) {
            return;
        }
        let now = catalogue::in_force(&entries);
        let inboxes = now.accounts.0.iter().filter(|one| one.section == Web::SECTION);
        let inboxes = inboxes.map(|one| (one.account.account, one.account.name.clone())).collect();
        self.host.list_tenant(tenant, inboxes, now.ai.iter().flat_map(AiConfig::seats).collect());
        for follower in followers {
            follower.update(tenant, &now).await;
        }
        let retired = self.catalogue.documents.get::<Numbers>(tenant, "").unwrap_or_default().retired;
        let account = |one: &stored::Retired| if let Place::Account(account) = one.place { Some(AccountId(account)) } else { None };
        let mut deleted: Vec<_> = retired.iter().filter_map(account).collect();
        deleted.retain(|account| !now.accounts.0.iter().any(|one| one.account.account == *account));
        let mut failures: BTreeMap<_, _> = entries.iter().filter_map(|entry| Some((entry.key(), entry.error.clone()?))).collect();
        for (account, cause) in self.channels.update(tenant, &now.accounts, &deleted).await {
            let section = now.accounts.0.iter().find(|one| one.account == account).map_or("", |one| one.section);
            failures.insert(stored::key(section, &account.name), cause);
        }
        let has_moved = if is_foreign { self.in_force.lock().remove(&tenant) } else { self.in_force.lock().insert(tenant) };
        if has_moved && self.shards.as_ref().is_some_and(|shards| shards.is_sharded()) {
            self.changed.moved.notify_one();
        }
        let mut known = self.failures.lock();
        let before = known.remove(&tenant).unwrap_or_default();
        for (key, cause) in failures.iter().filter(|(key, cause)| before.get(*key) != Some(*cause)) {
            tracing::warn!("tenant {}: {key} is not in force: {cause}", tenant.0);
        }
        if !(failures.is_empty() && retired.is_empty()) {
            self.changed.later.lock().insert(tenant);
            self.changed.bell.notify_one();
        }
        if !failures.is_empty() {
            known.insert(tenant, failures);
        }
    }
}

/// Lists a tenant again when it is dropped.
struct Unfinished<'a>(&'a Changed, TenantId);

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        self.0.now.lock().insert(self.1);
        self.0.bell.notify_one();
    }
}

async fn watch(resources: Arc<Resources>) {
    let changed = &resources.changed;
    // A failed attempt may have taken the last notification.
    changed.bell.notify_one();
    let mut due = None;
    loop {
        if due.is_none() && !changed.later.lock().is_empty() {
            due = Some(tokio::time::Instant::now() + RETRY);
        }
        let is_due = match due {
            Some(due) => tokio::time::timeout_at(due, changed.bell.notified()).await.is_err(),
            None => {
                changed.bell.notified().await;
                false
            }
        };
        if is_due {
            due = None;
            let later = std::mem::take(&mut *changed.later.lock());
            for tenant in &later {
                resources.clear_retired(*tenant).await;
            }
            changed.now.lock().extend(later);
        }
        resources.catch_up().await;
    }
}
