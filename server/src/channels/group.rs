//! [`Group`]: channels that started together, whose accounts change while they run.
//!
//! A channel with [`LiveAccounts`] takes one account at a time. Any other is drained and started again with all its accounts.

use super::{Accounts, Configured, Kind};
use anyhow::{Context, anyhow};
use axum::Router;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_channels::channel::{Host, LiveAccounts, Running, RunsOn, Started};
use tidegate_channels::provider::Account;
use tidegate_model::{AccountId, TenantId};
use tidegate_router::node::NodeHandle;

pub(super) type Key = (TenantId, AccountId);

/// Accounts that did not start or change, each with the cause.
pub(crate) type Failures = Vec<(Account, String)>;

/// Channels that started together. They stop when it is dropped.
pub(super) struct Group {
    pub(super) parts: Vec<Part>,
    host: Host,
    node: NodeHandle,
}

/// What [`Kind::start`] or [`Kind::listen`] started, or will start with the first account.
pub(super) struct Part {
    kind: Arc<dyn Kind>,
    pub(super) listens: bool,
    state: RwLock<State>,
}

#[derive(Default)]
struct State {
    running: Option<Arc<dyn Running>>,
    routes: Router,
    accounts: BTreeMap<Key, Configured>,
}

impl Group {
    pub(super) fn new(host: Host, node: NodeHandle) -> Self {
        Self { parts: Vec::new(), host, node }
    }

    /// Starts one part of a channel. An account from the API cannot keep it from starting: [`Self::update`] tries that one alone.
    pub(super) async fn add(&mut self, kind: Arc<dyn Kind>, listens: bool, accounts: &Accounts) -> anyhow::Result<()> {
        let own = accounts.0.iter().filter(|one| one.section == kind.section());
        let mut own: BTreeMap<_, _> = own.map(|one| (one.key(), one.clone())).collect();
        let part = Part { kind, listens, state: RwLock::default() };
        let mut started = self.start(&part, own.clone()).await;
        if started.is_err() && own.values().any(|one| one.is_confined) {
            own.retain(|_, one| !one.is_confined);
            started = self.start(&part, own).await;
        }
        started?;
        if !listens || part.running().is_some() {
            self.parts.push(part);
        }
        Ok(())
    }

    async fn start(&self, part: &Part, accounts: BTreeMap<Key, Configured>) -> anyhow::Result<()> {
        let (kind, all) = (&part.kind, Accounts(accounts.values().cloned().collect()));
        let started = if part.listens {
            kind.listen(&all, self.host.clone()).await
        } else if accounts.is_empty() && kind.runs_on() == RunsOn::Leader {
            None
        } else {
            Some(kind.start(&all, self.host.clone()).await)
        };
        let running = started.map(|started| register(kind.section(), started, &self.node)).transpose()?;
        let routes = running.as_ref().map(|running| running.routes()).unwrap_or_default();
        *part.state.write() = State { running, routes, accounts };
        Ok(())
    }

    /// Makes `wanted` the accounts of a tenant. One call at a time.
    pub(super) async fn update(&self, tenant: TenantId, wanted: &Accounts) -> Failures {
        let mut failures = Vec::new();
        for part in &self.parts {
            let wanted: Vec<_> = wanted.0.iter().filter(|one| one.section == part.kind.section()).collect();
            let own: Vec<_> = part.state.read().accounts.range(of(tenant)).map(|(_, one)| one.clone()).collect();
            let gone: Vec<_> = own.iter().filter(|old| !wanted.iter().any(|new| new.account == old.account)).collect();
            let changed: Vec<_> = wanted.into_iter().filter(|new| !own.iter().any(|old| part.kind.is_same(old, new))).collect();
            if gone.is_empty() && changed.is_empty() {
                continue;
            }
            let running = part.running();
            if let Some(live) = running.as_ref().and_then(|running| running.live()) {
                failures.extend(self.change(part, live, &gone, &changed).await);
            } else if let Err(error) = self.restart(part, &gone, &changed).await {
                failures.extend(changed.iter().map(|one| (one.account.clone(), format!("{error:#}"))));
            }
        }
        failures
    }

    async fn change(&self, part: &Part, live: &dyn LiveAccounts, gone: &[&Configured], changed: &[&Configured]) -> Failures {
        for one in gone {
            part.state.write().accounts.remove(&one.key());
            live.remove(&one.account).await;
        }
        let mut failures = Vec::new();
        for one in changed {
            match live.put(one.account.clone(), &*one.config, &self.host).await {
                Ok(()) => drop(part.state.write().accounts.insert(one.key(), (*one).clone())),
                Err(cause) => failures.push((one.account.clone(), cause)),
            }
        }
        failures
    }

    /// If the channel does not start with the new accounts, it starts with those that it had and that are not gone.
    async fn restart(&self, part: &Part, gone: &[&Configured], changed: &[&Configured]) -> anyhow::Result<()> {
        let old = part.state.read().accounts.clone();
        let mut kept = old.clone();
        kept.retain(|key, _| !gone.iter().any(|one| one.key() == *key));
        let mut new = kept.clone();
        new.extend(changed.iter().map(|one| (one.key(), (*one).clone())));
        let list = |accounts: &BTreeMap<Key, Configured>| Accounts(accounts.values().cloned().collect());
        if gone.is_empty() && old.keys().eq(new.keys()) && part.kind.needs_restart(&list(&old), &list(&new)).is_empty() {
            part.state.write().accounts = new;
            return Ok(());
        }
        let before = std::mem::take(&mut *part.state.write());
        if let Some(running) = before.running {
            running.drain().await;
        }
        let Err(error) = self.start(part, new).await else { return Ok(()) };
        self.start(part, kept).await?;
        Err(error)
    }

    /// The account and its channel, among the parts that listen or among the others.
    pub(super) fn find(&self, key: Key, listens: bool) -> Option<(Configured, Arc<dyn Running>)> {
        self.parts.iter().filter(|part| part.listens == listens).find_map(|part| {
            let state = part.state.read();
            Some((state.accounts.get(&key)?.clone(), state.running.clone()?))
        })
    }

    pub(super) fn running(&self) -> Vec<Arc<dyn Running>> {
        self.parts.iter().filter_map(Part::running).collect()
    }

    pub(super) fn stop(&self) {
        self.running().iter().for_each(|channel| channel.stop());
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Part {
    fn running(&self) -> Option<Arc<dyn Running>> {
        self.state.read().running.clone()
    }

    /// Whether it runs until the drain, so that its routes do not change.
    pub(super) fn is_live(&self) -> bool {
        self.running().is_some_and(|running| running.live().is_some())
    }

    pub(super) fn routes(&self) -> Router {
        self.state.read().routes.clone()
    }
}

/// The keys of one tenant.
pub(super) fn of(tenant: TenantId) -> std::ops::RangeInclusive<Key> {
    (tenant, AccountId(0))..=(tenant, AccountId(u32::MAX))
}

/// Adds a started channel's gauges to the node's.
pub(super) fn register(section: &str, started: Started, node: &NodeHandle) -> anyhow::Result<Arc<dyn Running>> {
    let started = started.map_err(|error| anyhow!(error));
    let channel: Arc<dyn Running> = started.with_context(|| format!("[[tenant.{section}]] did not start"))?.into();
    for gauge in channel.gauges() {
        // Weak: channels hold the node, so the node's gauges must not hold them.
        let (name, channel) = (gauge.name, Arc::downgrade(&channel));
        let used = move || channel.upgrade()?.gauges().iter().find(|g| g.name == name).map(|g| g.used as u64);
        node.gauges().register(name, gauge.limit as u64, used);
    }
    Ok(channel)
}
