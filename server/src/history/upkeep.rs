//! What a node does with its history from time to time: erasures, names, the wall's earlier counts, and retention.

use super::host::NodeHost;
use super::retention_clock::RetentionClock;
use crate::channels::Accounts;
use crate::resources::{Follower, InForce};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_feature::{Job, JobRunner, blocking};
use tidegate_history::{Database, Error, History, Labels};
use tidegate_model::name::symbol;
use tidegate_model::{ConversationId, Millis, ShardId, TenantId, Timestamp};
use tidegate_router::audit::Audit;
use tidegate_router::keys::is_record_key;
use tidegate_router::node::{Cells, NodeHandle};
use tidegate_router::statistics::Earlier;
use tidegate_services::Features;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout_at};

const ROUND: Duration = Duration::from_secs(1);
/// The log time between two passes of retention.
const EXPIRE_EVERY: Millis = Millis(3_600_000);
/// Keys that are looked at together.
const KEYS: usize = 1_024;

/// The accounts of tenants whose names the history has yet to be told.
#[derive(Default)]
pub(super) struct AccountNames(Mutex<HashMap<TenantId, Accounts>>, Notify);

impl AccountNames {
    /// Those of the start, so that the first contacts have them.
    pub(super) fn add(&self, accounts: &Accounts) {
        let mut pending = self.0.lock();
        accounts.0.iter().for_each(|one| pending.entry(one.account.tenant).or_default().0.push(one.clone()));
    }
}

impl Follower for AccountNames {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        let mut pending = self.0.lock();
        pending.remove(&tenant);
        pending.extend((!now.accounts.0.is_empty()).then(|| (tenant, now.accounts.clone())));
        self.1.notify_one();
        Box::pin(std::future::ready(()))
    }
}

/// Each part is a job of its own, so that a long one delays no other.
pub(super) fn start(history: History, cells: Cells, accounts: Arc<AccountNames>, jobs: &JobRunner) {
    let upkeep = Arc::new(Upkeep { history, cells, restored: Mutex::default() });
    jobs.start(Job::new("history-erasure", Arc::clone(&upkeep), |upkeep| async move { upkeep.erasures().await }));
    jobs.start(Job::new("history-names", (upkeep, accounts), |(upkeep, accounts)| async move {
        upkeep.names_and_wall(&accounts).await;
    }));
}

/// Removes what is past its retention, from the history, the audit log and the features.
pub(super) fn retention_job(history: History, cells: Cells, audit: Audit, features: Arc<Features>) -> Job {
    let upkeep = Arc::new(Upkeep { history, cells, restored: Mutex::default() });
    Job::new("retention", (upkeep, audit, features), |(upkeep, audit, features)| async move {
        upkeep.retention(&audit, &features).await
    })
}

/// Tells the history and the events by which time they may expire: at once, and then by the job.
pub(super) fn trust_clock(host: Arc<NodeHost>, cells: Cells, dir: &Path) -> Job {
    let last = Some(cells.first().recovery().last_at).filter(|last| last.0 > 0).unwrap_or_else(|| cells.first().cell().real_time());
    let mut clock = cells.first().cell().wall_time().map(|_| RetentionClock::open(dir, last));
    let mut advance = move || {
        let Some(clock) = &mut clock else { return };
        let trusted = clock.advance(cells.first().cell().real_time());
        host.trusted_ms.store(trusted.0, Ordering::Relaxed);
        cells.all().iter().filter_map(NodeHandle::events).for_each(|events| events.trust_time_until(trusted));
    };
    advance();
    Job::new("retention-clock", Arc::new(Mutex::new(advance)), |advance| async move {
        loop {
            sleep(ROUND).await;
            let advance = Arc::clone(&advance);
            blocking(move || advance.lock()()).await;
        }
    })
}

/// Whether a tenant has arrived in this cell since the node started, from a cell of another shard.
fn has_come_from_another_shard(tenant: TenantId, node: &NodeHandle) -> bool {
    let last = node.cell().stays().into_iter().find(|(of, _)| *of == tenant).and_then(|(_, stay)| stay.moves.last().copied());
    last.is_some_and(|last| ShardId::of_cell(last.from).0 != ShardId::of_cell(last.to).0 && last.came > Some(node.recovery().last))
}

struct Upkeep {
    history: History,
    cells: Cells,
    /// The tenants whose wall has its earlier counts. A restarted job must not add them again.
    restored: Mutex<HashSet<TenantId>>,
}

impl Upkeep {
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&History) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let history = self.history.clone();
        blocking(move || work(&history)).await
    }

    fn tenants(&self) -> Vec<(TenantId, &NodeHandle)> {
        let ready = self.cells.all().iter().filter(|node| node.is_ready());
        ready.flat_map(|node| node.residents().into_iter().map(move |tenant| (tenant, node))).collect()
    }

    async fn erasures(&self) {
        let mut was_failing = false;
        loop {
            let done = self.blocking(History::purge_erased).await;
            if let (Err(error), false) = (&done, was_failing) {
                tracing::warn!("erased customers' search entries are not removed yet: {error}");
            }
            was_failing = done.is_err();
            sleep(ROUND).await;
        }
    }

    /// A failure is the database's, which the projector reports; it is tried again.
    async fn names_and_wall(&self, pending: &AccountNames) {
        let mut named = HashMap::new();
        let (mut applied, mut quiet_rounds) = (Vec::new(), 0);
        loop {
            // Policies and rules change only with the log. One more round takes in what follows an entry a moment later.
            let now: Vec<_> = self.cells.all().iter().map(|node| (node.is_ready(), node.cell().applied())).collect();
            quiet_rounds = if now == applied && pending.0.lock().is_empty() { (quiet_rounds + 1).min(2) } else { 0 };
            applied = now;
            // A tenant that returns from another shard has been counted there meanwhile.
            if quiet_rounds < 2 {
                self.restored.lock().retain(|tenant| super::holds(&self.cells, *tenant) != Some(false));
            }
            // One query for each cell. With one for each tenant, a single busy tenant would make all idle ones cost CPU.
            let mut policies = BTreeMap::new();
            for node in self.cells.all().iter().filter(|node| quiet_rounds < 2 && node.is_ready()).collect::<Vec<_>>() {
                let Ok(hashes) = tidegate_router::cell::policy_hashes(node.cell()).await else {
                    quiet_rounds = 0;
                    continue;
                };
                policies.extend(node.residents().into_iter().map(|tenant| (tenant, (node, hashes.get(&tenant).copied()))));
            }
            for (tenant, (node, policy)) in policies {
                let rules: Vec<String> =
                    node.live().tallies().read(tenant, |tally| tally.rules().cloned().collect()).unwrap_or_default();
                let version = (policy, rules.len());
                let accounts = pending.0.lock().remove(&tenant);
                if accounts.is_some() || named.get(&tenant) != Some(&version) {
                    let accounts = accounts.unwrap_or_default();
                    match self.name(tenant, node, &accounts, rules).await {
                        Ok(()) => _ = named.insert(tenant, version),
                        Err(_) => _ = pending.0.lock().entry(tenant).or_insert(accounts),
                    }
                }
                if !self.restored.lock().contains(&tenant) && self.restore_wall(tenant, node).await == Ok(true) {
                    self.restored.lock().insert(tenant);
                }
                if !self.restored.lock().contains(&tenant) {
                    quiet_rounds = 0;
                }
            }
            // A new account's first contact must not wait for the next round.
            let next_round = Instant::now() + ROUND;
            while timeout_at(next_round, pending.1.notified()).await.is_ok() && Instant::now() < next_round {
                let new: Vec<_> = pending.0.lock().drain().collect();
                for (tenant, accounts) in new {
                    let node = self.cells.of(tenant);
                    if !node.is_ready() || self.name(tenant, node, &accounts, Vec::new()).await.is_err() {
                        pending.0.lock().entry(tenant).or_insert(accounts);
                    }
                }
            }
        }
    }

    async fn name(&self, tenant: TenantId, node: &NodeHandle, accounts: &Accounts, rules: Vec<String>) -> Result<(), Error> {
        let mut labels = Labels::of_desk(&node.desk(tenant).await.unwrap_or_default());
        labels.symbols.extend(rules.into_iter().map(|rule| (symbol(&rule), rule)));
        for one in &accounts.0 {
            labels.accounts.insert(one.account.account, one.account.name.clone());
            labels.channels.insert(one.account.account, one.kind().to_owned());
        }
        self.blocking(move |history| history.add_labels(tenant, &labels)).await
    }

    /// Gives the wall what was counted before the entries that this process has seen. False while the history is behind.
    async fn restore_wall(&self, tenant: TenantId, node: &NodeHandle) -> Result<bool, Error> {
        let (tallies, started) = (node.live().tallies(), node.recovery());
        // A node that was given its state by another has seen nothing before the first contact that it counted.
        let first = || tallies.read(tenant, |tally| tally.since()).flatten().map(|first| first.before(Millis(1)));
        let is_given = started.last.0 == 0 && node.cell().status().snapshot.0 > 0;
        let until = if is_given || has_come_from_another_shard(tenant, node) {
            first().unwrap_or_else(|| node.cell().log_time())
        } else {
            started.last_at
        };
        let totals = self.blocking(move |history| history.catch_up().then(|| history.totals(tenant, until)).transpose()).await?;
        let Some(totals) = totals else { return Ok(false) };
        let mut earlier = Earlier { last_hour: totals.recent, ..Earlier::default() };
        totals.ended.into_iter().for_each(|(at, queue, exit, count)| earlier.ended(at, queue, exit, count));
        totals.dispositions.into_iter().for_each(|(code, count)| *earlier.codes.entry(code).or_default() += count);
        totals.findings.into_iter().for_each(|(rule, gravity, last, count)| earlier.flagged(rule, gravity, last, count));
        tallies.restore(tenant, earlier).await;
        Ok(true)
    }

    async fn retention(&self, audit: &Audit, features: &Arc<Features>) {
        let (mut due, mut changed) = (Timestamp(0), HashSet::new());
        loop {
            sleep(ROUND).await;
            let now = self.cells.first().cell().log_time();
            changed.extend(tidegate_history::take_retention_changes(&self.history));
            let is_due = now >= due;
            if (!is_due && changed.is_empty())
                || !self.cells.is_ready()
                || self.blocking(|history| Ok(history.catch_up())).await != Ok(true)
            {
                continue;
            }
            // A node that was away may have a shorter retention than the one in force. The pause lets it take up what it has copied.
            if let Some(cluster) = self.cells.first().cluster() {
                if !cluster.catch_up_on_documents(false).await {
                    continue;
                }
                sleep(ROUND).await;
            }
            if is_due {
                due = now + EXPIRE_EVERY;
            }
            let changed = std::mem::take(&mut changed);
            for (tenant, node) in
                self.tenants().into_iter().filter(|(tenant, _)| is_due || changed.contains(tenant)).collect::<Vec<_>>()
            {
                if let Err(error) = self.expire(tenant, node).await {
                    tracing::warn!("retention did not finish for tenant {tenant}, and goes on in an hour: {error}");
                }
            }
            let features = Arc::clone(features);
            if let Err(error) = blocking(move || features.expire()).await {
                tracing::warn!("retention did not finish, and goes on in an hour: {error:#}");
            }
            // The tenants share one chain, so the one that keeps it longest decides.
            let cutoffs = self.tenants().into_iter().map(|(tenant, _)| self.history.cutoff(tenant, |kept| kept.audit));
            if let Some(before) = cutoffs.min().filter(|before| before.0 > 0) {
                let audit = audit.clone();
                if let Ok(Err(error)) = tokio::task::spawn_blocking(move || audit.expire(before.0)).await {
                    tracing::warn!("{:#}", anyhow::Error::new(error));
                }
            }
        }
    }

    async fn expire(&self, tenant: TenantId, node: &NodeHandle) -> anyhow::Result<()> {
        let leads = node.cell().leads();
        if leads || matches!(self.history.database(), Database::Sqlite(_)) {
            while self.blocking(move |history| history.expire(tenant)).await? {}
        }
        let before = self.history.cutoff(tenant, |kept| kept.keys);
        let keys = self.cells.all()[self.cells.home_of(tenant)].keys().filter(|_| leads && before.0 > 0);
        let Some(keys) = keys else { return Ok(()) };
        let mut after = Some(ConversationId::NONE);
        while let Some(from) = after {
            let keys = keys.clone();
            let find = move |history: &History| {
                let mut old = keys.made_before(tenant, before.0, from, KEYS);
                let last = old.last().copied();
                // A saved customer stays until they are removed or erased.
                old.retain(|id| !is_record_key(*id));
                Ok((last, history.idle_since(tenant, &old, before)?))
            };
            let (last, idle) = self.blocking(find).await?;
            node.expire_keys(tenant, idle).await?;
            after = last;
        }
        Ok(())
    }
}
