//! Closes the accounts that the configuration file takes away, as a delete over the API does.
//!
//! The file takes an account away by dropping it, by renumbering it, or by hiding a stored one. A number that passes from one
//! inbox to another is closed too, and then opened afresh; an inbox that only gets a new name is not. Each node notes its file's accounts
//! and the hidden ones in [`FILE`], so it also notices what changed while it was stopped. Nodes' files may differ, so a node first
//! asks the others, and the last one to lose an account closes it. An account that fails its check still counts as served.

use super::Resources;
use super::catalogue::Entry;
use super::commit::{Change, Dropped};
use super::kinds::Config;
use super::stored::{Numbers, Place, Stored};
use crate::channels::web::Web;
use anyhow::{Context, anyhow, ensure};
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_channels::channel::Channel;
use tidegate_model::policy::AccountProfile;
use tidegate_model::port::{BoxFuture, Ingress as _};
use tidegate_model::wire::{Refused, Request, Service, ServiceId, WireError};
use tidegate_model::{AccountId, CellId, Millis, NodeId, TenantId};
use tidegate_router::cluster::Transport;
use tidegate_router::files;
use tidegate_router::node::TenantConfig;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// The record, in the data directory.
const FILE: &str = crate::data_dir::ACCOUNTS_FILE;
/// How long another node may take to answer.
const ANSWER_WITHIN: Millis = Millis(2_000);
/// How long a node that cannot be reached delays the closing. A restart is shorter.
const SILENCE_MAX: Duration = Duration::from_secs(120);

type Key = (TenantId, AccountId);
/// By tenant and account.
type Record = BTreeMap<u32, BTreeMap<u32, Known>>;

/// An account that the file declares or hides, or did.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Known {
    /// Its name, if it is an inbox.
    inbox: Option<String>,
    /// Whether it is hidden, and nothing is left to do until it returns.
    is_released: bool,
}

/// What one node asks the others.
#[derive(Serialize, Deserialize)]
struct Question {
    tenant: u32,
    account: u32,
    inbox: Option<String>,
}

/// Follows the accounts of the file in force.
pub(crate) struct Closer {
    resources: Arc<Resources>,
    transport: Option<Arc<dyn Transport>>,
    path: PathBuf,
    record: Mutex<Record>,
    /// What the disk has.
    saved: tokio::sync::Mutex<Record>,
    /// The routing of the file's accounts, with or without a channel.
    profiles: Mutex<BTreeMap<Key, AccountProfile>>,
    /// Since when only nodes that cannot be reached have delayed each closing.
    silent_since: Mutex<BTreeMap<Key, Instant>>,
    changed: Notify,
}

/// Answers [`Question`]s.
struct Answers(Weak<Resources>);

impl Service for Answers {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let question = serde_json::from_slice::<Question>(&request.body).map_err(|error| Refused::Invalid(error.to_string()));
        let answer = question.and_then(|Question { tenant, account, inbox }| {
            let resources = self.0.upgrade().ok_or(Refused::Closing)?;
            Ok(vec![u8::from(resources.serving((TenantId(tenant), AccountId(account)), inbox.as_deref()).is_some())])
        });
        Box::pin(std::future::ready(answer))
    }
}

impl Entry {
    fn inbox(&self) -> Option<String> {
        (self.kind == Web::SECTION).then(|| self.name.clone())
    }

    fn account(&self) -> Option<AccountId> {
        match &self.config {
            Some(Config::Account(one)) => Some(one.account.account),
            _ => self.stored.as_deref().and_then(Stored::account),
        }
    }
}

impl Resources {
    /// The resource that has an account on this node, in force or not; the file's first. With `inbox`, only that inbox.
    fn serving(&self, (tenant, account): Key, inbox: Option<&str>) -> Option<Entry> {
        let entries = self.catalogue.entries(tenant);
        let own = entries
            .iter()
            .filter(|entry| entry.account() == Some(account) && (inbox.is_none() || entry.inbox().as_deref() == inbox));
        own.min_by_key(|entry| entry.stored.is_some()).cloned()
    }

    /// The accounts of stored resources that the file hides, each with its name if it is an inbox's.
    fn hidden(&self, tenant: TenantId) -> Vec<(AccountId, Option<String>)> {
        let entries = self.catalogue.entries(tenant);
        let declared: BTreeSet<_> = entries.iter().filter(|entry| entry.stored.is_none()).map(Entry::key).collect();
        let stored = if declared.is_empty() { Vec::new() } else { self.catalogue.documents.list::<Stored>(tenant) };
        let hidden = stored.iter().filter(|one| declared.contains(&one.key()));
        hidden.filter_map(|one| Some((one.account()?, (one.kind == Web::SECTION).then(|| one.name.clone())))).collect()
    }
}

/// An empty record when there is none: then nothing is closed.
fn read(path: &Path) -> Record {
    match std::fs::read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
        Ok(record) => record,
        Err(error) if error.kind() == io::ErrorKind::NotFound => Record::new(),
        Err(error) => {
            tracing::warn!("{} cannot be read ({error}) and is rebuilt", path.display());
            Record::new()
        }
    }
}

impl Closer {
    /// Reads the record in `dir`, and answers other nodes from now on.
    pub(crate) fn open(resources: &Arc<Resources>, transport: Option<Arc<dyn Transport>>, dir: &Path) -> Arc<Self> {
        if let Some(transport) = &transport {
            transport.serve(ServiceId::Accounts, Arc::new(Answers(Arc::downgrade(resources))));
        }
        let path = dir.join(FILE);
        let record = read(&path);
        let (resources, saved) = (Arc::clone(resources), record.clone().into());
        let (profiles, silent_since, changed) = Default::default();
        Arc::new(Self { resources, transport, path, record: record.into(), saved, profiles, silent_since, changed })
    }

    /// Notes a file that has come into force.
    pub(crate) async fn follow(&self, tenants: &[TenantConfig]) {
        let own = |tenant: &TenantConfig| {
            tenant.accounts.iter().map(|(account, profile)| ((tenant.id, *account), profile.clone())).collect::<Vec<_>>()
        };
        *self.profiles.lock() = tenants.iter().flat_map(own).collect();
        self.note_accounts();
        self.save().await;
        self.changed.notify_one();
    }

    /// Does what each file leaves to do, and tries again what fails.
    pub(crate) async fn run(self: Arc<Self>) {
        // How often in a row each account has failed.
        let mut failures = BTreeMap::<Key, u32>::new();
        loop {
            let before = std::mem::take(&mut failures);
            for (key, known) in self.note_accounts() {
                match self.settle(key, &known).await {
                    Ok(next) if next.as_ref() == Some(&known) => {}
                    Ok(next) => {
                        self.set(key, next);
                        // What has the number now may need a look too.
                        self.changed.notify_one();
                    }
                    Err(error) => {
                        let count = before.get(&key).map_or(1, |count| count.saturating_add(1));
                        // The first try often comes before the cluster has a leader.
                        if count == 2 {
                            tracing::warn!("tenant {}: account {}: {error:#}; will retry", key.0.0, key.1.0);
                        }
                        failures.insert(key, count);
                    }
                }
            }
            self.save().await;
            self.silent_since.lock().retain(|key, _| failures.contains_key(key));
            if failures.is_empty() {
                tokio::select! {
                    () = self.changed.notified() => {}
                    () = self.resources.changed.moved.notified() => {}
                }
            } else {
                let _or_due = timeout(super::RETRY, self.changed.notified()).await;
            }
        }
    }

    /// Adds to the record what the file declares and hides now, and returns all that it has.
    fn note_accounts(&self) -> Vec<(Key, Known)> {
        let (catalogue, mut record) = (&self.resources.catalogue, self.record.lock());
        for tenant in catalogue.tenants().into_iter().filter(|tenant| !catalogue.is_deleted(*tenant)) {
            for (account, inbox) in self.resources.hidden(tenant) {
                record.entry(tenant.0).or_default().entry(account.0).or_insert(Known { inbox, is_released: false });
            }
            let entries = catalogue.entries(tenant);
            let names: BTreeSet<String> = entries.iter().filter_map(Entry::inbox).collect();
            let noted = record.get(&tenant.0).into_iter().flat_map(BTreeMap::values);
            let former_names: BTreeSet<String> = noted.filter_map(|known| known.inbox.clone()).collect();
            for entry in entries.iter().filter(|entry| entry.stored.is_none()) {
                let Some(account) = entry.account() else { continue };
                let known = record.entry(tenant.0).or_default().entry(account.0).or_default();
                let is_renamed = known.inbox.as_ref().is_some_and(|old| !names.contains(old))
                    && entry.inbox().is_some_and(|new| !former_names.contains(&new));
                // An inbox whose number another resource has taken stays noted until it is closed.
                let inbox = known.inbox.take().filter(|_| !known.is_released && !is_renamed).or_else(|| entry.inbox());
                *known = Known { inbox, is_released: false };
            }
        }
        let mut all = Vec::new();
        for (tenant, accounts) in record.iter() {
            all.extend(accounts.iter().map(|(account, known)| ((TenantId(*tenant), AccountId(*account)), known.clone())));
        }
        all
    }

    fn set(&self, (tenant, account): Key, known: Option<Known>) {
        let mut record = self.record.lock();
        let own = record.entry(tenant.0).or_default();
        own.remove(&account.0);
        own.extend(known.map(|known| (account.0, known)));
        if own.is_empty() {
            record.remove(&tenant.0);
        }
    }

    async fn save(&self) {
        let mut saved = self.saved.lock().await;
        let (path, record) = (self.path.clone(), self.record.lock().clone());
        if record == *saved {
            return;
        }
        let write = move || files::replace(&path, files::PRIVATE, &serde_json::to_vec_pretty(&record)?).map(|()| record);
        match tokio::task::spawn_blocking(write).await.unwrap_or_else(|error| Err(error.into())) {
            Ok(record) => *saved = record,
            Err(error) => tracing::error!("{} cannot be written: {error}", self.path.display()),
        }
    }

    /// Returns what the record says of the account from now on.
    async fn settle(&self, key: Key, known: &Known) -> anyhow::Result<Option<Known>> {
        let (resources, (tenant, account)) = (&self.resources, key);
        // The file has not dropped the accounts of a tenant that another shard has now.
        if resources.catalogue.is_deleted(tenant) || !resources.catalogue.is_local(tenant) || resources.catalogue.is_foreign(tenant)
        {
            return Ok(None);
        }
        match resources.serving(key, known.inbox.as_deref()) {
            Some(entry) if entry.stored.is_none() => Ok(Some(known.clone())),
            // It is hidden no more.
            Some(entry) => {
                let Some(Config::Account(one)) = entry.config else { return Err(anyhow!("{} is not in force", entry.key())) };
                if !self.is_on_roster(key).await? {
                    self.write(key, AccountProfile::clone(&one.profile)).await?;
                }
                Ok(None)
            }
            None => {
                if !known.is_released && self.is_on_roster(key).await? && !self.is_served_elsewhere(key, known).await? {
                    self.close(key, known).await?;
                }
                // The file may give the number to another resource, or to an account without a channel.
                let profile = self.profiles.lock().get(&key).cloned();
                if let Some(profile) = profile.filter(|_| !known.is_released)
                    && !self.is_on_roster(key).await?
                {
                    self.write(key, profile).await?;
                }
                if let Some(successor) = resources.serving(key, None) {
                    return Ok(Some(Known { inbox: successor.inbox(), is_released: false }));
                }
                let is_hidden = resources.hidden(tenant).iter().any(|(hidden, _)| *hidden == account);
                Ok(is_hidden.then(|| Known { is_released: true, ..known.clone() }))
            }
        }
    }

    async fn is_on_roster(&self, (tenant, account): Key) -> anyhow::Result<bool> {
        let cells = &self.resources.cells;
        ensure!(cells.first().cluster().is_none() || cells.is_ready(), "this node is not ready");
        cells.catch_up(tenant).await.map_err(|error| anyhow!("the cluster does not answer: {error:?}"))?;
        if !cells.of(tenant).has_tenant(tenant) {
            return Ok(false);
        }
        let found = cells.of(tenant).query(tenant, move |machine| machine.accounts().iter().any(|one| one.account == account));
        found.await.map_err(|error| anyhow!("the tenant's state cannot be read: {error:?}"))
    }

    async fn write(&self, (tenant, account): Key, profile: AccountProfile) -> anyhow::Result<()> {
        let written = self.resources.cells.of(tenant).write_roster(tenant, &[(account, profile)], &[]).await;
        written.context("it was not added to the tenant again")
    }

    /// A node that has the account closes it when it loses it in turn.
    async fn is_served_elsewhere(&self, key: Key, known: &Known) -> anyhow::Result<bool> {
        let Some((cluster, transport)) = self.resources.cells.first().cluster().zip(self.transport.as_ref()) else {
            return Ok(false);
        };
        let body = serde_json::to_vec(&Question { tenant: key.0.0, account: key.1.0, inbox: known.inbox.clone() })?;
        let request = Request { service: ServiceId::Accounts, cell: CellId::NONE, body };
        let others = cluster.standings().into_iter().map(|standing| standing.node).filter(|node| *node != cluster.me());
        let asked: Vec<_> = others.map(|node| transport.request(node, request.clone(), ANSWER_WITHIN)).collect();
        let answers = join_all(asked).await;
        if answers.iter().flatten().any(|answer| *answer != [0]) {
            return Ok(true);
        }
        // A node that refuses is running, but still starts. The caller has seen that a majority is here.
        let is_refused = answers.iter().any(|answer| matches!(answer, Err(WireError::Refused(_))));
        let is_overdue = self.silent_since.lock().entry(key).or_insert_with(Instant::now).elapsed() >= SILENCE_MAX;
        let is_decided = answers.iter().all(Result::is_ok) || is_overdue && !is_refused;
        ensure!(is_decided, "it is not closed yet, because a node has not said whether it still serves it");
        Ok(false)
    }

    async fn close(&self, key: Key, known: &Known) -> anyhow::Result<()> {
        let (resources, (tenant, account), inbox) = (&self.resources, key, known.inbox.as_deref());
        // A reload may have brought it back meanwhile.
        let is_kept = || resources.serving(key, inbox).is_some() || inbox.is_none() && self.profiles.lock().contains_key(&key);
        resources.up_to_date().await.map_err(|_| anyhow!("this node cannot reach a majority of the cluster"))?;
        let successor = resources.serving(key, None).and_then(|entry| entry.inbox());
        let numbers = resources.catalogue.documents.get::<Numbers>(tenant, "").unwrap_or_default();
        // A node that comes late to a change of inbox must not cancel the contacts of the new one.
        if is_kept() || successor.is_some() && numbers.reopened_for.get(&account.0) == successor.as_ref() {
            return Ok(());
        }
        let place = if inbox.is_some() { Place::Inbox(account.0) } else { Place::Account(account.0) };
        self.note_dropped(tenant, Dropped { place, successor: None }).await?;
        if inbox.is_some() && !is_kept() {
            let is_gone = resources.cells.of(tenant).remove_account(tenant, account, true).await;
            ensure!(is_gone == Ok(true), "its contacts are not cancelled yet");
            let profile = self.profiles.lock().get(&key).cloned();
            if let Some(profile) = profile {
                self.write(key, profile).await?;
            }
            if successor.is_some() {
                self.note_dropped(tenant, Dropped { place, successor }).await?;
            }
        }
        let what = inbox.map_or_else(
            || "replies to its contacts are marked as undelivered".to_owned(),
            |name| format!("the open contacts of inbox \"{name}\" are cancelled"),
        );
        tracing::warn!(
            "tenant {}: account {} was dropped, reassigned or hidden by the configuration file; {what}",
            tenant.0,
            account.0
        );
        Ok(())
    }

    async fn note_dropped(&self, tenant: TenantId, dropped: Dropped) -> anyhow::Result<()> {
        let change = Change { tenant, key: String::new(), expected: None, next: None, dropped: Some(dropped) };
        self.resources.commit(change).await.map_err(|_| anyhow!("its removal was not stored"))
    }
}
