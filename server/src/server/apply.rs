//! Applies the policies, accounts, agents and other items of the configuration file to a running node, at start and at reload.
//!
//! An item is written when the file changed it since this node last applied it (see [`super::record`]). If it was also changed over
//! the API, that is a conflict: it is reported at every start and reload, and left alone. Taking access away never waits for one.

use super::Server;
use super::record::{self, AgentRecord, Record, TenantRecord, Verdict, compare};
use crate::config::Checked;
use crate::config::file::OnConflict;
use crate::shards::Directory;
use anyhow::Context;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tidegate_core::tenant::{AccessChange, SeatAccess};
use tidegate_core::{AgentView, Tenant};
use tidegate_feature::{Job, JobRunner};
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::Limits;
use tidegate_model::policy::AgentProfile;
use tidegate_model::port::{AgentGrant, DeskTokens, Ingress as _, PortError};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::audit::Actor;
use tidegate_router::http::shards::vacate_seat;
use tidegate_router::http::workplace::declared;
use tidegate_router::http::workplace::declared::Item;
use tidegate_router::http::{AccessError, Api};
use tidegate_router::node::{Cells, IfActive, NodeHandle, PolicyText, TenantConfig, grow_tenant};
use tokio::sync::{Mutex, watch};
use tokio::time::{sleep, timeout};

/// How long a cluster node whose file changed delays its start, so that the links it prints are for the new roster.
const WAIT_FOR_CLUSTER: Duration = Duration::from_secs(5);
/// Shortest and longest pause before what failed at start is tried again.
const RETRY: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(60));
/// Life of the desk links that `serve` prints, in seconds.
const LINK_LIFE_S: u64 = 86_400;

/// What a node takes from a configuration file and not from a built-in demonstration.
pub struct FromFile {
    tenants: BTreeMap<TenantId, (TenantConfig, TenantRecord)>,
    items: BTreeMap<TenantId, BTreeMap<Item, Value>>,
    /// Of the tenants whose size the file names.
    sizes: BTreeMap<TenantId, Limits>,
    api_tokens_max: usize,
    overwrite: bool,
}

impl FromFile {
    pub fn of(checked: &Checked) -> Self {
        let written = |tenant: &TenantConfig| {
            let agent = |(seat, profile): &(SeatId, AgentProfile)| {
                let person = checked.people.get(&(tenant.id, *seat));
                let record = AgentRecord {
                    name: profile.name.clone(),
                    login: person.and_then(|person| person.login.clone()),
                    ai: person.is_none(),
                    disabled: person.is_some_and(|person| person.disabled),
                    profile: record::of_profile(profile),
                    ..AgentRecord::default()
                };
                (seat.0, record)
            };
            let items = checked.items.get(&tenant.id).into_iter().flatten();
            TenantRecord {
                items: items.map(|(item, value)| (item.key(), record::of_item(value))).collect(),
                policy: tenant.policy.as_ref().map(|policy| blake3::hash(policy.text.as_bytes()).to_string()).unwrap_or_default(),
                accounts: tenant.accounts.iter().map(|(id, profile)| (id.0, record::of_account(profile))).collect(),
                agents: tenant.agents.iter().map(agent).collect(),
            }
        };
        Self {
            tenants: checked.tenants.iter().map(|tenant| (tenant.id, (tenant.clone(), written(tenant)))).collect(),
            items: checked.items.clone(),
            sizes: checked.tables.iter().filter_map(|table| Some((TenantId(table.id), table.size?.limits()))).collect(),
            api_tokens_max: checked.api_tokens_max as usize,
            overwrite: checked.on_conflict == OnConflict::File,
        }
    }
}

/// What applying a file did.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Applied {
    policies: usize,
    accounts: usize,
    agents: usize,
    removed: usize,
    items: usize,
    limits: usize,
    /// What was left alone because the API changed it too, each with its remedy.
    pub conflicts: Vec<String>,
    /// What the node could not take.
    pub failures: Vec<String>,
}

impl Applied {
    /// What was written, such as `2 agents`.
    pub fn changes(&self) -> Vec<String> {
        let counts = [
            (self.policies, "policies"),
            (self.accounts, "accounts"),
            (self.agents, "agents"),
            (self.removed, "agents removed"),
            (self.items, "names, attributes and texts"),
            (self.limits, "limits"),
        ];
        counts.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}")).collect()
    }
}

/// Holds the file in force and the record of what was applied.
pub(super) struct Applier {
    cells: Cells,
    api: Api,
    directory: Option<Arc<Directory>>,
    path: PathBuf,
    state: Mutex<(FromFile, Record)>,
}

impl Applier {
    /// Applies what changed while the node was stopped. A cluster node does so in the background, once it has a leader.
    pub(super) async fn start(
        file: FromFile,
        cells: &Cells,
        api: &Api,
        directory: Option<Arc<Directory>>,
        dir: &Path,
        jobs: &JobRunner,
    ) -> Arc<Self> {
        let path = dir.join(record::FILE);
        let record = record::read(&path);
        let has_changed =
            file.tenants.iter().any(|(id, (_, written))| record.get(&id.0).is_some_and(|known| !known.covers(written)));
        replace_logins(api, &file, &record);
        replace_tokens_max(api, &file);
        let applier = Arc::new(Self { cells: cells.clone(), api: api.clone(), directory, path, state: Mutex::new((file, record)) });
        let (tried, first_try) = tokio::sync::oneshot::channel();
        let state = (Arc::clone(&applier), Arc::new(parking_lot::Mutex::new(Some(tried))));
        jobs.start(Job::new("configuration-catch-up", state, |(applier, tried)| applier.apply_until_done(tried.lock().take())));
        if cells.first().cluster().is_none() {
            let _tried = first_try.await;
        } else if has_changed {
            let _in_time = timeout(WAIT_FOR_CLUSTER, first_try).await;
        }
        applier
    }

    /// Applies the file again whenever this shard has gained or lost one of its tenants.
    pub(super) async fn follow(self: Arc<Self>, mut present: watch::Receiver<BTreeSet<TenantId>>) {
        while present.changed().await.is_ok() {
            Arc::clone(&self).apply_until_done(None).await;
        }
    }

    async fn apply_until_done(self: Arc<Self>, mut tried: Option<tokio::sync::oneshot::Sender<()>>) {
        let mut pause = RETRY.0;
        let mut reported = BTreeSet::new();
        while !self.cells.first().is_draining() {
            if self.cells.first().cluster().is_some() && !self.cells.is_ready() {
                sleep(RETRY.0 / 5).await;
                continue;
            }
            let applied = self.apply(None).await;
            let changes = applied.changes().join(", ");
            if !changes.is_empty() {
                tracing::warn!("applied what changed in the configuration while the node was stopped: {changes}");
                self.audit(changes).await;
            }
            let failures = applied.failures.iter().map(|failure| format!("not applied yet, will retry: {failure}"));
            for line in applied.conflicts.iter().cloned().chain(failures).filter(|line| reported.insert(line.clone())) {
                tracing::warn!("{line}");
            }
            drop(tried.take());
            if applied.failures.is_empty() {
                return;
            }
            sleep(pause).await;
            pause = (pause * 2).min(RETRY.1);
        }
    }

    async fn audit(&self, changes: String) {
        let Some(audit) = self.api.security().map(|security| security.audit.clone()) else { return };
        let note = move || audit.note("config.apply", Actor::node(), None, "done", &[("changed", changes)]);
        if !matches!(tokio::task::spawn_blocking(note).await, Ok(Ok(()))) {
            tracing::error!("audit write failed; the changes applied at start are not logged");
        }
    }

    /// Applies `next`, or again the file in force.
    async fn apply(&self, next: Option<FromFile>) -> Applied {
        let mut state = self.state.lock().await;
        let (file, record) = &mut *state;
        if let Some(next) = next {
            *file = next;
        }
        let (before, mut applied) = (record.clone(), Applied::default());
        applied.limits += usize::from(replace_tokens_max(&self.api, file));
        let ids: BTreeSet<TenantId> = file.tenants.keys().copied().chain(before.keys().copied().map(TenantId)).collect();
        for tenant in ids {
            let (node, known, written) = (self.cells.of(tenant), before.get(&tenant.0), file.tenants.get(&tenant));
            if self.directory.as_ref().is_some_and(|directory| !directory.is_local(tenant)) {
                record.remove(&tenant.0);
                continue;
            }
            if self.cells.is_deleted(tenant) || self.cells.check_active(tenant) == Err(PortError::Deleted) {
                let warning =
                    || format!("tenant {} was deleted and is not created again: remove it from the configuration", tenant.0);
                applied.conflicts.extend(written.map(|_| warning()));
                record.remove(&tenant.0);
                continue;
            }
            // Among several shards it is created later, and `follow` returns to it.
            if !node.has_tenant(tenant) && self.directory.as_ref().is_some_and(|directory| directory.layout().has_several_shards())
            {
                continue;
            }
            // First, because new agents may need the room.
            if let Some(size) = file.sizes.get(&tenant).filter(|_| node.has_tenant(tenant)) {
                match grow_tenant(node, tenant, *size).await {
                    Ok(order) => applied.limits += usize::from(order.is_lt()),
                    Err(error) => applied.failures.push(format!("tenant {}: its size: {error}", tenant.0)),
                }
            }
            // A reload for another reason, such as the list of nodes, must not need a majority.
            if node.cluster().is_some() && known.zip(written).is_some_and(|(known, (_, written))| known.covers(written)) {
                continue;
            }
            let mut run = Run {
                api: &self.api,
                cells: &self.cells,
                node,
                tenant,
                overwrite: file.overwrite,
                is_first: known.is_none(),
                record: known.cloned().unwrap_or_default(),
                applied: &mut applied,
            };
            if let Err(error) = run.all(written, file.items.get(&tenant)).await {
                applied.failures.push(format!("tenant {}: {error:#}", tenant.0));
            } else if written.is_none() && run.record.agents.is_empty() {
                record.remove(&tenant.0);
            } else {
                record.insert(tenant.0, run.record);
            }
        }
        replace_logins(&self.api, file, record);
        if *record != before {
            let (path, record) = (self.path.clone(), record.clone());
            let written = tokio::task::spawn_blocking(move || record::write(&path, &record)).await;
            if let Err(error) = written.unwrap_or_else(|error| Err(error.into())) {
                tracing::error!("{} cannot be written ({error}); the next start may report conflicts", self.path.display());
            }
        }
        applied
    }
}

/// Returns whether the limit has changed.
fn replace_tokens_max(api: &Api, file: &FromFile) -> bool {
    api.security().is_some_and(|security| security.tokens.set_tokens_max(file.api_tokens_max) != file.api_tokens_max)
}

/// A login opens its seat only while the agent that it was written for has it.
fn replace_logins(api: &Api, file: &FromFile, record: &Record) {
    let mut logins = Vec::new();
    for (tenant, (_, written)) in &file.tenants {
        for (seat, agent) in &written.agents {
            let known = record.get(&tenant.0).and_then(|known| known.agents.get(seat));
            if let Some(login) = agent.login.clone().filter(|_| known.is_none_or(|known| known.is_same_person(agent))) {
                logins.push((login, *tenant, SeatId(*seat), known.map_or(0, |known| known.removals)));
            }
        }
    }
    api.replace_configured_logins(logins);
}

fn failure(problem: tidegate_http::Problem) -> anyhow::Error {
    anyhow::anyhow!("{}", problem.body()["detail"].as_str().unwrap_or_default())
}

/// One pass over one tenant.
struct Run<'a> {
    api: &'a Api,
    cells: &'a Cells,
    node: &'a NodeHandle,
    tenant: TenantId,
    overwrite: bool,
    /// Whether there is no record: a new directory, or one of an earlier release.
    is_first: bool,
    /// Advanced item by item, so that what failed is tried again.
    record: TenantRecord,
    applied: &'a mut Applied,
}

impl Run<'_> {
    /// Fails only before anything was written.
    async fn all(
        &mut self,
        written: Option<&(TenantConfig, TenantRecord)>,
        items: Option<&BTreeMap<Item, Value>>,
    ) -> anyhow::Result<()> {
        if written.is_none() && !self.node.has_tenant(self.tenant) {
            self.record.agents.clear();
            return Ok(());
        }
        if self.node.cluster().is_some() {
            // An entry that changes nothing: once it is answered, this node has seen everything before it.
            let version = self.query(Tenant::version).await?;
            let answer = self.node.submit(self.tenant, &Input::Admin(Admin::Version(version))).await;
            answer.map_err(|error| anyhow::anyhow!("the cluster does not answer: {error:?}"))?;
        }
        let (active, accounts, agents) =
            self.query(|machine| (machine.policy_hash(), machine.accounts(), machine.agents())).await?;
        let active = active.context("no policy is active yet")?;
        let is_written = |seat: &u64| written.is_some_and(|(_, written)| written.agents.contains_key(seat));
        for (seat, agent) in self.record.agents.clone().into_iter().filter(|(seat, _)| !is_written(seat)) {
            let removed = self.remove(SeatId(seat), agent.removals).await;
            self.check(&format!("removing agent \"{}\" (seat {seat})", agent.name), removed);
        }
        let Some((config, written)) = written else { return Ok(()) };
        if self.is_first {
            self.name_unlisted(agents.iter().filter(|agent| !is_written(&agent.seat.0)));
        }
        if let Some(policy) = &config.policy {
            let done = self.policy(policy, &written.policy, active).await;
            self.check("the policy", done);
        }
        self.record.accounts.retain(|id, _| written.accounts.contains_key(id));
        for (id, profile) in &config.accounts {
            let (what, file) = (format!("account {} (\"{}\")", id.0, profile.name), &written.accounts[&id.0]);
            let verdict = accounts.iter().find(|view| view.account == *id).map_or(Verdict::Write, |view| {
                compare(file, self.record.accounts.get(&id.0).map(String::as_str), &record::of_running_account(view))
            });
            match self.resolve(verdict, &what) {
                Verdict::Conflict => continue,
                Verdict::Write => {
                    let done = self.node.write_roster(self.tenant, &[(*id, profile.clone())], &[]).await;
                    if !self.check(&what, done.map_err(Into::into)) {
                        continue;
                    }
                    self.applied.accounts += 1;
                }
                Verdict::Same | Verdict::Keep => {}
            }
            self.record.accounts.insert(id.0, file.clone());
        }
        for (seat, profile) in &config.agents {
            let what = format!("agent \"{}\" (seat {})", profile.name, seat.0);
            let done = self.agent(*seat, profile, &written.agents[&seat.0], &what).await;
            self.check(&what, done);
        }
        if let Some(items) = items.filter(|items| !(items.is_empty() && self.record.items.is_empty())) {
            let done = self.items(items).await;
            self.check("its name, attributes and texts", done);
        }
        Ok(())
    }

    /// Applies the items that the file has, or had when it was last applied.
    async fn items(&mut self, file: &BTreeMap<Item, Value>) -> anyhow::Result<()> {
        if let Some(cluster) = self.cells.first().cluster() {
            anyhow::ensure!(cluster.catch_up_on_documents(false).await, "this node cannot reach a majority of the cluster");
        }
        let (running, _) = declared::read_all(self.api, self.tenant).await.map_err(failure)?;
        let all: BTreeSet<_> = self.record.items.keys().filter_map(|key| Item::of_key(key)).chain(file.keys().cloned()).collect();
        let none = record::of_item(&Value::Null);
        for item in all {
            let (key, what, value) = (item.key(), item.to_string(), file.get(&item).unwrap_or(&Value::Null));
            let (written, now) = (record::of_item(value), running.get(&item).map_or_else(|| none.clone(), record::of_item));
            let mut verdict = compare(&written, Some(self.record.items.get(&key).unwrap_or(&none)), &now);
            if let Item::Attributes(seat) = item {
                let ((agent, access), known) = (self.seat(seat).await?, self.record.agents.get(&seat.0));
                match known {
                    Some(known) if agent.is_some() && known.removals == access.removals => {}
                    // The file's agent is not applied yet.
                    None if !value.is_null() => continue,
                    // They have left, and a successor inherits nothing.
                    _ => verdict = Verdict::Keep,
                }
            }
            // What the file dropped and the API changed is the API's.
            match if value.is_null() && verdict == Verdict::Conflict { Verdict::Keep } else { self.resolve(verdict, &what) } {
                Verdict::Conflict => continue,
                Verdict::Write => {
                    let done = item.write(self.api, self.tenant, value).await;
                    if !self.check(&what, done.map_err(failure)) {
                        continue;
                    }
                    self.applied.items += 1;
                }
                Verdict::Same | Verdict::Keep => {}
            }
            self.record.items.remove(&key);
            self.record.items.extend((!value.is_null()).then_some((key, written)));
        }
        Ok(())
    }

    async fn query<R: Send + 'static>(&self, read: impl FnOnce(&Tenant) -> R + Send + 'static) -> anyhow::Result<R> {
        self.node.query(self.tenant, read).await.map_err(|error| anyhow::anyhow!("its state cannot be read: {error:?}"))
    }

    fn check(&mut self, what: &str, done: anyhow::Result<()>) -> bool {
        done.map_err(|error| self.applied.failures.push(format!("tenant {}: {what}: {error:#}", self.tenant.0))).is_ok()
    }

    /// Reports a conflict, and turns it into a write if the file is to win.
    fn resolve(&mut self, verdict: Verdict, what: &str) -> Verdict {
        let tenant = self.tenant.0;
        if verdict != Verdict::Conflict {
            return verdict;
        }
        if self.overwrite {
            tracing::warn!("tenant {tenant}: {what}: the file overwrites another change, because on_conflict is \"file\"");
            return Verdict::Write;
        }
        self.applied.conflicts.push(format!(
            "conflict in tenant {tenant}: {what} in the file differs from the one in force, which may have been changed over the \
             API and is kept. Make the two equal, or set on_conflict = \"file\" to apply the file"
        ));
        verdict
    }

    /// Earlier releases kept agents who were deleted from the file, and nothing tells those from agents created over the API.
    fn name_unlisted<'v>(&self, agents: impl Iterator<Item = &'v AgentView>) {
        let names: Vec<String> = agents.map(|agent| format!("\"{}\" (seat {})", agent.name, agent.seat.0)).collect();
        if !names.is_empty() {
            tracing::warn!(
                "tenant {0}: these agents are not in the configuration file and keep their access: {1}. Remove any who left with \
                 DELETE /v1/tenants/{0}/agents/SEAT",
                self.tenant.0,
                names.join(", ")
            );
        }
    }

    async fn policy(&mut self, policy: &PolicyText, file: &str, active: [u8; 32]) -> anyhow::Result<()> {
        let mut verdict = compare(file, Some(&self.record.policy), &blake3::Hash::from(active).to_string());
        // The text of every activated policy is stored. If the file's is among them, the active one came after it.
        if self.is_first && verdict == Verdict::Conflict && !self.overwrite {
            let hash = *blake3::hash(policy.text.as_bytes()).as_bytes();
            if self.node.policy_text(hash).await.is_some() {
                tracing::warn!("tenant {}: a policy that was activated after the one in the file stays active", self.tenant.0);
                verdict = Verdict::Keep;
            }
        }
        match self.resolve(verdict, "the policy") {
            Verdict::Conflict => return Ok(()),
            Verdict::Write => {
                self.node.activate(self.tenant, policy.clone(), IfActive::Is(active), false).await?;
                self.applied.policies += 1;
            }
            Verdict::Same | Verdict::Keep => {}
        }
        file.clone_into(&mut self.record.policy);
        Ok(())
    }

    /// Removes the agent that the record names, unless they are gone already.
    async fn remove(&mut self, seat: SeatId, removals: u32) -> anyhow::Result<()> {
        if self.query(move |machine| machine.seat_access(seat).removals == removals && machine.agent_name(seat).is_some()).await? {
            match self.api.change_access(self.tenant, seat, removals, AccessChange::Remove).await {
                Ok(()) => self.applied.removed += 1,
                // Another node was quicker.
                Err(AccessError::UnknownAgent) => {}
                Err(error) => return Err(error.into()),
            }
        }
        self.record.agents.remove(&seat.0);
        Ok(())
    }

    async fn seat(&self, seat: SeatId) -> anyhow::Result<(Option<AgentView>, SeatAccess)> {
        self.query(move |machine| (machine.agent(seat), machine.seat_access(seat))).await
    }

    async fn agent(&mut self, seat: SeatId, profile: &AgentProfile, file: &AgentRecord, what: &str) -> anyhow::Result<()> {
        let (running, access) = self.seat(seat).await?;
        let known = self.record.agents.get(&seat.0).cloned();
        let is_same_person = known.as_ref().is_some_and(|known| known.is_same_person(file));
        let Some(running) = running else {
            if access.removals == 0 || !(is_same_person || self.is_first) {
                return self.add(seat, profile, file).await;
            }
            tracing::warn!(
                "tenant {}: {what} was removed over the API and stays removed; delete the entry from the file",
                self.tenant.0
            );
            let removals = known.map_or(access.removals - 1, |known| known.removals);
            self.record.agents.insert(seat.0, AgentRecord { removals, ..file.clone() });
            return Ok(());
        };
        // Whether the seat still has the agent that the file's entry stood for.
        let is_ours = known.as_ref().map_or(running.name == file.name, |known| known.removals == access.removals);
        let was_renamed_already = running.name == file.name && known.as_ref().is_none_or(|known| known.login == file.login);
        let is_successor = is_ours && known.is_some() && !is_same_person && !was_renamed_already;
        let applied = known.as_ref().map(|known| known.profile.as_str());
        let verdict =
            if is_successor { Verdict::Write } else { compare(&file.profile, applied, &record::of_running_agent(&running)) };
        let verdict = self.resolve(verdict, what);
        if is_successor || (verdict == Verdict::Write && !is_ours && running.name != file.name) {
            self.remove(seat, access.removals).await?;
            tracing::warn!(
                "tenant {}: {what} counts as a new agent: \"{}\" is removed and their tokens have ended. To rename an agent, give \
                 them a login or use the API first",
                self.tenant.0,
                running.name
            );
            return self.add(seat, profile, file).await;
        }
        if !is_ours && matches!(verdict, Verdict::Keep | Verdict::Conflict) {
            return Ok(());
        }
        // First, because the units that the agent's contacts use could refuse the profile.
        let toggles = file.disabled != known.as_ref().is_some_and(|known| known.disabled) && file.disabled != access.disabled;
        if toggles {
            let change = if file.disabled { AccessChange::Disable } else { AccessChange::Enable };
            self.api.change_access(self.tenant, seat, access.removals, change).await?;
        }
        if verdict == Verdict::Write {
            self.node.write_roster(self.tenant, &[], &[(seat, profile.clone())]).await?;
        }
        self.applied.agents += usize::from(toggles || verdict == Verdict::Write);
        let profile = if verdict == Verdict::Conflict { applied.unwrap_or_default() } else { &file.profile };
        self.note(seat, AgentRecord { profile: profile.to_owned(), ..file.clone() }).await
    }

    async fn add(&mut self, seat: SeatId, profile: &AgentProfile, file: &AgentRecord) -> anyhow::Result<()> {
        vacate_seat(self.api, self.tenant, seat, file.login.as_deref()).await.map_err(failure)?;
        self.node.write_roster(self.tenant, &[], &[(seat, profile.clone())]).await?;
        if file.disabled {
            let (_, access) = self.seat(seat).await?;
            self.api.change_access(self.tenant, seat, access.removals, AccessChange::Disable).await?;
        }
        self.applied.agents += 1;
        // A new agent has no attributes yet.
        self.record.items.remove(&Item::Attributes(seat).key());
        self.note(seat, file.clone()).await
    }

    async fn note(&mut self, seat: SeatId, agent: AgentRecord) -> anyhow::Result<()> {
        let (_, access) = self.seat(seat).await?;
        self.record.agents.insert(seat.0, AgentRecord { removals: access.removals, generation: access.generation, ..agent });
        Ok(())
    }
}

impl Server {
    /// Applies a file that was read again.
    pub(super) async fn apply(&self, file: FromFile) -> Applied {
        match &self.applier {
            Some(applier) => applier.apply(Some(file)).await,
            None => Applied::default(),
        }
    }

    /// A desk token for a configured agent, good for a day; none if the agent is disabled or removed.
    pub async fn configured_agent_token(&self, tenant: TenantId, seat: SeatId) -> anyhow::Result<Option<String>> {
        if self.shards.as_ref().is_some_and(|shards| !shards.is_local(tenant)) {
            return Ok(None);
        }
        // A cluster node that has just started may know less than its record does.
        let running = self.cells.of(tenant).query(tenant, move |machine| machine.seat_access(seat)).await.unwrap_or_default();
        let (mut is_disabled, mut known) = (false, None);
        if let Some(applier) = &self.applier {
            let (file, record) = &*applier.state.lock().await;
            is_disabled = file.tenants.get(&tenant).and_then(|(_, file)| file.agents.get(&seat.0)).is_some_and(|one| one.disabled);
            known = record.get(&tenant.0).and_then(|known| known.agents.get(&seat.0)).map(|one| (one.removals, one.generation));
        }
        let (removals, generation) = known.unwrap_or_default();
        if is_disabled || running.disabled || running.removals > removals {
            return Ok(None);
        }
        let token = self.authority.desk_token_of(&AgentGrant { tenant, seat }, generation.max(running.generation), LINK_LIFE_S);
        token.map(Some).map_err(|error| anyhow::anyhow!("an agent's token could not be signed: {error:?}"))
    }
}
