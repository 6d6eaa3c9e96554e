//! The API's requests for resources: reading them, and preparing a change for [`super::commit`].
//!
//! A draft is merged with what is stored, checked against the tenant's policy and encrypted on the node that was asked. A test
//! goes through the same checks as a PUT, and then tries the settings instead of storing them.

use super::Resources;
use super::catalogue::{Entry, in_force, without_nulls};
use super::commit::{Change, Refusal};
use super::kinds::{Config, DEFAULT, Findings, ResourceKind, Surroundings};
use super::references;
use super::stored::{self, Contents, Numbers, Piece, Stored, Unreadable};
use crate::channels::PUBLIC_ID;
use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::{Channel as _, Confinement, TestStep};
use tidegate_email::Email;
use tidegate_http::Problem;
use tidegate_model::{Millis, TenantId};
use tidegate_router::http::ConfiguredAccount;
use tidegate_router::http::workplace::ai_replay::ReplayJob;
use tidegate_router::http::workplace::resources::{
    Draft, Export, Kind, Resource, ResourceService, StoredFile, Target, TestResult, store_document,
};
use tidegate_router::node::IfActive;

const SECRETS_BYTES_MAX: usize = 16 << 10;
const SETTINGS_BYTES_MAX: usize = 32 << 10;
const FILE_BYTES_MAX: usize = 4 << 20;
const FILES_BYTES_MAX: usize = 8 << 20;
/// Secrets or files of one resource.
const ENTRIES_MAX: usize = 64;
/// How often an unconditional change is prepared again when another came between.
const ATTEMPTS: usize = 8;
/// Less than the API gives a request.
const TEST_TIME_MAX: Duration = Duration::from_secs(25);
/// Tests of one tenant at once, on one node.
const TESTS_MAX: usize = 4;
/// A shorter secret cannot be told from ordinary words.
const HIDDEN_BYTES_MIN: usize = 6;

/// A draft merged with what is stored.
struct Prepared {
    next: Stored,
    confinement: Confinement,
    has_new_files: bool,
    found: Findings,
}

/// A text with every secret in it hidden. Peers echo what they are sent.
pub(super) fn without_secrets(text: &str, secrets: &Contents) -> String {
    let secrets: Vec<_> = secrets.values().map(|secret| String::from_utf8_lossy(secret)).collect();
    let parts = secrets.iter().flat_map(|secret| secret.lines().map(str::trim).chain(secret.split_whitespace()));
    parts.filter(|part| part.len() >= HIDDEN_BYTES_MIN).fold(text.to_owned(), |text, part| text.replace(part, "***"))
}

/// `imap.server` and `trunk[0].ca_file` as JSON pointers into a request.
pub(super) fn pointer(key: &str) -> String {
    let parts = key.split(['.', '[', ']']).filter(|part| !part.is_empty());
    parts.fold("/settings".to_owned(), |pointer, part| format!("{pointer}/{}", part.replace('~', "~0").replace('/', "~1")))
}

fn faults(found: &[(String, String)], secrets: &Contents) -> Vec<(String, String)> {
    found.iter().map(|(key, fault)| (without_secrets(&pointer(key), secrets), without_secrets(fault, secrets))).collect()
}

fn warnings(found: &Findings, secrets: &Contents) -> Vec<String> {
    faults(&found.warnings, secrets).into_iter().map(|(field, warning)| format!("{field}: {warning}")).collect()
}

/// Each fault has its JSON pointer.
pub(super) fn invalid(faults: Vec<(String, String)>) -> Problem {
    // The entries of `errors` have one shape in every problem. JSON settings have no file or line.
    let entry = |(field, problem): &(String, String)| json!({ "file": "", "line": 0, "column": 0, "field": field, "problem": problem, "remedy": "" });
    let errors = faults.iter().map(entry).collect();
    let (field, detail) = faults.into_iter().next().unwrap_or_default();
    Problem::of("invalid-resource", detail).at(field).with("errors", errors)
}

fn invalid_at(field: &str, detail: impl Into<String>) -> Problem {
    invalid(vec![(field.to_owned(), detail.into())])
}

pub(super) fn unknown(target: &Target) -> Problem {
    Problem::of("unknown-resource", format!("the tenant has no {} named \"{}\"", target.kind, target.name))
}

fn failed(error: anyhow::Error) -> Problem {
    tracing::error!("a resource could not be encrypted: {error:#}");
    Problem::internal("the resource could not be encrypted; see the node's log")
}

/// Applies what a draft says about secrets or files.
fn merge(contents: &mut Contents, changes: &BTreeMap<String, Option<Arc<[u8]>>>, field: &str, most: usize) -> Result<(), Problem> {
    for (name, bytes) in changes {
        match bytes {
            Some(bytes) if bytes.len() > FILE_BYTES_MAX => {
                return Err(Problem::of("too-large", format!("one entry may have {FILE_BYTES_MAX} bytes")).at(field));
            }
            Some(bytes) => contents.insert(name.clone(), Arc::clone(bytes)),
            None => contents.remove(name),
        };
    }
    if contents.len() > ENTRIES_MAX || contents.values().map(|bytes| bytes.len()).sum::<usize>() > most {
        return Err(
            Problem::of("too-large", format!("a resource may have {ENTRIES_MAX} of them, with {most} bytes in all")).at(field)
        );
    }
    Ok(())
}

/// Each host, and each host and port that the settings write together.
fn destinations(hosts: &[String], settings: &Value) -> Vec<String> {
    let (text, mut all) = (settings.to_string().to_lowercase(), BTreeSet::new());
    for host in hosts.iter().map(|host| host.trim_matches(['[', ']']).to_lowercase()).filter(|host| !host.is_empty()) {
        for rest in text.split(&host).skip(1).filter_map(|rest| rest.trim_start_matches(']').strip_prefix(':')) {
            all.insert(format!("{host}:{}", rest.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default()));
        }
        all.insert(host);
    }
    all.into_iter().collect()
}

fn check_condition(condition: IfActive, current: Option<&Stored>) -> Result<(), Problem> {
    match (condition, current) {
        (IfActive::Any, _) | (IfActive::None, None) | (IfActive::Some, Some(_)) => Ok(()),
        (IfActive::Is(expected), Some(current)) if current.revision() == expected => Ok(()),
        (IfActive::None, _) => Err(Problem::of("changed", "the resource exists already").at("If-None-Match")),
        _ => Err(Problem::of("changed", "read the resource again, merge, then retry with its ETag").at("If-Match")),
    }
}

impl Resources {
    fn shown(&self, tenant: TenantId, entry: &Entry) -> Resource {
        let stored = entry.stored.as_deref();
        Resource {
            kind: entry.kind.clone(),
            name: entry.name.clone(),
            source: if stored.is_some() { "api" } else { "file" },
            settings: entry.settings.as_object().cloned().unwrap_or_default(),
            secrets: stored.map(|stored| stored.secret_names.clone()).unwrap_or_default(),
            files: stored.map(|stored| stored.file_sizes.clone()).unwrap_or_default(),
            warnings: Vec::new(),
            error: self.failures.lock().get(&tenant).and_then(|failures| failures.get(&entry.key()).cloned()),
            etag: format!("\"{}\"", blake3::Hash::from(entry.revision)),
        }
    }

    fn entry(&self, target: &Target) -> Option<Entry> {
        self.catalogue.entries(target.tenant).iter().find(|entry| entry.kind == target.kind && entry.name == target.name).cloned()
    }

    /// Waits until this node has every acknowledged change, and has it in force.
    pub(super) async fn up_to_date(&self) -> Result<(), Problem> {
        if let Some(cluster) = self.cells.first().cluster()
            && !cluster.catch_up_on_documents(false).await
        {
            return Err(Problem::of("busy", "this node cannot reach a majority of the cluster").after(Millis(1_000)));
        }
        self.catch_up().await;
        Ok(())
    }

    /// The kind of a resource that the caller may write.
    fn writable(&self, target: &Target) -> Result<ResourceKind, Problem> {
        let kind = self.known_kind(&target.kind)?;
        if kind.is_for_operator() && !target.is_operator {
            return Err(Problem::of("forbidden", format!("only the administrator of the whole node may change {}", target.kind)));
        }
        if self.entry(target).is_some_and(|entry| entry.stored.is_none()) {
            return Err(Problem::of("declared-in-file", "the configuration file declares it; change it there and reload"));
        }
        if kind.is_single() && target.name != DEFAULT {
            return Err(Problem::parameter("name", format!("a tenant has one {}, named {DEFAULT}", target.kind)));
        }
        Ok(kind)
    }

    fn known_kind(&self, name: &str) -> Result<ResourceKind, Problem> {
        self.catalogue.kind(name).cloned().ok_or_else(|| {
            let names: Vec<_> = self.catalogue.kinds.iter().map(ResourceKind::name).collect();
            Problem::of("unknown-resource", crate::suggest::unknown(name, &names)).at("kind")
        })
    }

    fn stored(&self, target: &Target) -> Option<Stored> {
        self.catalogue.documents.get(target.tenant, &stored::key(&target.kind, &target.name))
    }

    /// The draft's settings with the name and number that the resource has. A new one has the number 1 until it is committed.
    fn settings(kind: &ResourceKind, target: &Target, draft: &Draft, before: Option<&Stored>) -> Result<Value, Problem> {
        let given = draft.settings.clone().map(Value::Object).or_else(|| Some(before?.settings.clone()));
        let mut settings =
            without_nulls(given.ok_or_else(|| Problem::field("/settings", "missing; a new resource needs settings"))?);
        if settings.to_string().len() > SETTINGS_BYTES_MAX {
            return Err(Problem::of("too-large", format!("settings may have {SETTINGS_BYTES_MAX} bytes")).at("/settings"));
        }
        if kind.is_single() {
            return Ok(settings);
        }
        if settings.get("name").is_some_and(|name| *name != target.name) {
            return Err(invalid_at("/settings/name", "differs from the name in the path; leave it out"));
        }
        settings["name"] = target.name.as_str().into();
        let Some(key) = kind.number_key() else { return Ok(settings) };
        match (before.map(|before| &before.settings[key]), settings.get(key)) {
            (Some(old), Some(new)) if old != new => return Err(invalid_at(&pointer(key), "cannot change; leave it out")),
            (Some(old), _) => settings[key] = old.clone(),
            (None, _) => {}
        }
        Ok(settings)
    }

    /// That of a mailbox whose settings give none, unless it is its name. It never changes by itself, since links have it.
    fn public_id(&self, target: &Target, before: Option<&Stored>) -> Option<Value> {
        match before {
            Some(before) => before.settings.get(PUBLIC_ID).cloned(),
            None => self
                .catalogue
                .is_foreign_name(target.tenant, &target.name)
                .then(|| format!("{}.{}", target.name, target.tenant.0).into()),
        }
    }

    async fn prepare(
        &self,
        kind: &ResourceKind,
        target: &Target,
        draft: &Draft,
        before: Option<&Stored>,
    ) -> Result<Prepared, Problem> {
        let (tenant, catalogue) = (target.tenant, Arc::clone(&self.catalogue));
        let mut settings = Self::settings(kind, target, draft, before)?;
        if kind.name() == Email::SECTION
            && settings.get(PUBLIC_ID).is_none()
            && let Some(id) = self.public_id(target, before)
        {
            settings[PUBLIC_ID] = id;
        }
        let readable = |read: Option<Result<Contents, Unreadable>>| match read {
            Some(Err(error @ Unreadable::Incomplete)) => Err(Problem::of("busy", error.to_string()).after(Millis(1_000))),
            read => Ok(read.and_then(Result::ok).unwrap_or_default()),
        };
        let mut secrets = readable(before.map(|before| catalogue.vault.secrets(tenant, before)))?;
        let old_files = readable(before.map(|before| catalogue.vault.files(&catalogue.documents, tenant, before)))?;
        let mut files = old_files.clone();
        merge(&mut secrets, &draft.secrets, "/secrets", SECRETS_BYTES_MAX)?;
        merge(&mut files, &draft.files, "/files", FILES_BYTES_MAX)?;
        let has_new_files = files != old_files || before.is_some_and(|before| before.file_sizes.len() != files.len());
        let mut seats = references::seats(kind.name(), &settings);
        let read = self.cells.of(tenant).query(tenant, move |machine| {
            seats.retain(|(_, seat)| machine.agent_name(*seat).is_none());
            (machine.policy().cloned(), seats)
        });
        let (policy, empty_seats) = read.await.map_err(|error| Problem::of_port(&error))?;
        let policy = policy.ok_or_else(|| Problem::of("no-policy", "the tenant has no policy yet; PUT one first"))?;
        let (mut checked, kind) = (settings.clone(), kind.clone());
        if let Some(key) = kind.number_key().filter(|key| checked.get(key).is_none()) {
            checked[key] = 1.into();
        }
        let mut others = in_force(&catalogue.entries(tenant)).accounts;
        others.0.retain(|one| (one.section, &one.account.name) != (kind.name(), &target.name));
        let confinement = catalogue.confinement(secrets, files);
        let check = move || {
            let around = Surroundings { tenant, confinement: &confinement, tenant_now: Some((&policy, &others)) };
            let mut found = kind.check(&checked, around);
            references::check(kind.name(), &checked, &others, empty_seats, &mut found);
            (found, confinement)
        };
        let (mut found, confinement) =
            tokio::task::spawn_blocking(check).await.map_err(|_| Problem::internal("the check panicked"))?;
        if found.config.is_none() {
            return Err(invalid(faults(&found.errors, &confinement.secrets)));
        }
        let kept: Vec<_> = confinement.secrets.keys().filter(|name| !draft.secrets.contains_key(*name)).cloned().collect();
        let is_new_host = |host: &&String| before.is_some_and(|before| !before.hosts.contains(*host));
        let hosts = destinations(&found.uses.hosts, &settings);
        if let Some(host) = hosts.iter().find(is_new_host).filter(|_| !kept.is_empty()) {
            let detail =
                format!("the settings name a new host or port, {host}; send these secrets again, or null: {}", kept.join(", "));
            return Err(invalid_at("/secrets", detail));
        }
        for (field, given, used) in
            [("secrets", &confinement.secrets, &found.uses.secrets), ("files", &confinement.files, &found.uses.files)]
        {
            let unused = given.keys().filter(|name| !used.iter().any(|(_, path)| path.as_os_str() == name.as_str()));
            found.warnings.extend(unused.map(|name| (String::new(), format!("no setting uses \"{name}\" of `{field}`"))));
        }
        let mut next = before.cloned().unwrap_or_else(|| Stored::new(&target.kind, &target.name));
        (next.settings, next.hosts) = (settings, hosts);
        if !draft.secrets.is_empty() || next.secret_names.len() != confinement.secrets.len() {
            self.catalogue.vault.put_secrets(tenant, &mut next, &confinement.secrets).map_err(failed)?;
        }
        Ok(Prepared { next, confinement, has_new_files, found })
    }

    /// What a PUT of the draft would bring into force.
    pub(super) async fn checked_draft(
        &self,
        kind: &ResourceKind,
        target: &Target,
        draft: &Draft,
    ) -> Result<Option<Config>, Problem> {
        Ok(self.prepare(kind, target, draft, self.stored(target).as_ref()).await?.found.config)
    }

    async fn put(&self, target: &Target, draft: &Draft, condition: IfActive) -> Result<(bool, Resource), Problem> {
        let (tenant, documents) = (target.tenant, &self.catalogue.documents);
        for _ in 0..ATTEMPTS {
            self.up_to_date().await?;
            let (kind, before) = (self.writable(target)?, self.stored(target));
            check_condition(condition, before.as_ref())?;
            let Prepared { mut next, confinement, has_new_files, found } =
                self.prepare(&kind, target, draft, before.as_ref()).await?;
            let mut pieces = Vec::new();
            if has_new_files {
                pieces =
                    self.catalogue.vault.put_files(tenant, &mut next, &confinement.files, documents.now_ms()).map_err(failed)?;
                self.check_quotas(tenant, &next)?;
            }
            let keys: Vec<_> = pieces.iter().map(|piece| piece.key.clone()).collect();
            for (key, piece) in keys.iter().zip(pieces) {
                store_document(&self.api, tenant, key, Some(piece)).await?;
            }
            let expected = before.as_ref().map(Stored::revision);
            let committed = self.commit(Change { tenant, key: next.key(), expected, next: Some(next), dropped: None }).await;
            if matches!(committed, Err(Refusal::Changed | Refusal::Refused(_))) {
                for key in &keys {
                    store_document::<Piece>(&self.api, tenant, key, None).await?;
                }
            }
            match committed {
                Ok(()) => self.up_to_date().await?,
                Err(Refusal::Changed) => continue,
                Err(Refusal::Refused(problem) | Refusal::Unknown(problem)) => return Err(Problem::told(problem)),
            }
            let mut resource = self.entry(target).map(|entry| self.shown(tenant, &entry)).ok_or_else(|| unknown(target))?;
            resource.warnings = warnings(&found, &confinement.secrets);
            return Ok((before.is_none(), resource));
        }
        Err(contended())
    }

    async fn delete(&self, target: &Target, condition: IfActive) -> Result<Resource, Problem> {
        for _ in 0..ATTEMPTS {
            self.up_to_date().await?;
            self.writable(target)?;
            let entry = self.entry(target).ok_or_else(|| unknown(target))?;
            check_condition(condition, entry.stored.as_deref())?;
            let shown = self.shown(target.tenant, &entry);
            match self
                .commit(Change {
                    tenant: target.tenant,
                    key: entry.key(),
                    expected: Some(entry.revision),
                    next: None,
                    dropped: None,
                })
                .await
            {
                Ok(()) => return self.up_to_date().await.map(|()| shown),
                Err(Refusal::Changed) => {}
                Err(Refusal::Refused(problem) | Refusal::Unknown(problem)) => return Err(Problem::told(problem)),
            }
        }
        Err(contended())
    }

    async fn read_files(&self, target: &Target, name: Option<String>) -> Result<Vec<StoredFile>, Problem> {
        self.up_to_date().await?;
        let Some(stored) = self.entry(target).ok_or_else(|| unknown(target))?.stored else { return Ok(Vec::new()) };
        let (tenant, catalogue) = (target.tenant, Arc::clone(&self.catalogue));
        let read = move || {
            let files = catalogue.vault.files(&catalogue.documents, tenant, &stored).map_err(|error| match error {
                Unreadable::Incomplete => Problem::of("busy", error.to_string()).after(Millis(1_000)),
                Unreadable::OtherKey => Problem::of("contradictory", error.to_string()),
            })?;
            let table = |bytes: &[u8]| {
                let table: toml::Table = toml::from_str(std::str::from_utf8(bytes).ok()?).ok()?;
                serde_json::to_value(table).ok()?.as_object().cloned()
            };
            let wanted = files.into_iter().filter(|(own, _)| name.as_ref().is_none_or(|name| name == own));
            Ok(wanted.map(|(name, bytes)| StoredFile::new(name, &bytes, table(&bytes))).collect())
        };
        tokio::task::spawn_blocking(read).await.map_err(|_| Problem::internal("the check panicked"))?
    }

    /// Replaces one secret of a resource that was made over the API.
    pub(crate) async fn store_secret(
        &self,
        tenant: TenantId,
        kind: &str,
        name: &str,
        secret: &str,
        value: String,
    ) -> Result<(), Problem> {
        let target = Target { tenant, kind: kind.to_owned(), name: name.to_owned(), is_operator: true };
        let draft = Draft { secrets: [(secret.to_owned(), Some(value.into_bytes().into()))].into(), ..Draft::default() };
        self.put(&target, &draft, IfActive::Some).await.map(drop)
    }

    async fn try_out(&self, target: &Target, draft: &Draft) -> Result<TestResult, Problem> {
        let _turn = Testing::begin(self, target.tenant)?;
        self.up_to_date().await?;
        let is_empty = draft.settings.is_none() && draft.secrets.is_empty() && draft.files.is_empty();
        let (kind, config, secrets, warnings) = match self.entry(target) {
            None if is_empty => return Err(unknown(target)),
            Some(Entry { stored: None, config, .. }) if is_empty => {
                (self.known_kind(&target.kind)?, config, Contents::new(), Vec::new())
            }
            _ => {
                let (kind, before) = (self.writable(target)?, self.stored(target));
                let Prepared { mut next, confinement, found, .. } = self.prepare(&kind, target, draft, before.as_ref()).await?;
                next.file_sizes = confinement.files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect();
                let mut numbers = self.catalogue.documents.get::<Numbers>(target.tenant, "").unwrap_or_default();
                let (warnings, secrets) = (warnings(&found, &confinement.secrets), confinement.secrets.clone());
                let (config, _) = self.approve(target.tenant, &mut next, before.is_none(), &mut numbers, Some(confinement)).await?;
                (kind, Some(config), secrets, warnings)
            }
        };
        let steps = async {
            match (kind, config) {
                (ResourceKind::Account(channel), Some(Config::Account(account))) => channel.test(&account, self.host.clone()).await,
                (_, Some(Config::Tool(tool))) => tidegate_tools::test_tool(&tool).await,
                (_, Some(Config::Ai(ai))) => tidegate_ai_agents::test_agent(Arc::unwrap_or_clone(ai)).await,
                _ => Vec::new(),
            }
        };
        let late = |_| vec![TestStep::new("answer", Err(format!("no result within {} s", TEST_TIME_MAX.as_secs())))];
        let steps = tokio::time::timeout(TEST_TIME_MAX, steps).await.unwrap_or_else(late);
        let steps = [TestStep::new("settings", Ok("the settings are valid".into()))].into_iter().chain(steps);
        let steps = steps.map(|step| (step.step().to_owned(), step.is_ok(), without_secrets(step.detail(), &secrets)));
        Ok(TestResult::new(steps, warnings))
    }
}

fn contended() -> Problem {
    Problem::of("busy", "others are changing this resource").after(Millis(1_000))
}

/// One of a tenant's [`TESTS_MAX`].
pub(super) struct Testing<'a>(&'a Resources, TenantId);

impl<'a> Testing<'a> {
    pub(super) fn begin(resources: &'a Resources, tenant: TenantId) -> Result<Self, Problem> {
        let mut testing = resources.testing.lock();
        let count = testing.entry(tenant).or_default();
        if *count == TESTS_MAX {
            return Err(Problem::of("rate-limited", format!("{TESTS_MAX} tests of this tenant are under way")).after(Millis(1_000)));
        }
        *count += 1;
        Ok(Self(resources, tenant))
    }
}

impl Drop for Testing<'_> {
    fn drop(&mut self) {
        let mut testing = self.0.testing.lock();
        testing.entry(self.1).and_modify(|count| *count -= 1);
        testing.retain(|_, count| *count > 0);
    }
}

impl ResourceService for Resources {
    fn kinds(&self) -> Vec<Kind> {
        let describe = |kind: &ResourceKind| Kind {
            kind: kind.name(),
            single: kind.is_single(),
            operator_only: kind.is_for_operator(),
            schema: kind.schema().as_object().cloned().unwrap_or_default(),
        };
        self.catalogue.kinds.iter().map(describe).collect()
    }

    fn accounts(&self, tenant: TenantId) -> Vec<ConfiguredAccount> {
        let account = |entry: &Entry| if let Some(Config::Account(one)) = &entry.config { Some(one.clone()) } else { None };
        crate::channels::Accounts(self.catalogue.entries(tenant).iter().filter_map(account).collect()).described()
    }

    fn list(&self, tenant: TenantId) -> BoxFuture<'_, Vec<Resource>> {
        Box::pin(async move {
            self.catch_up().await;
            let mut all: Vec<_> = self.catalogue.entries(tenant).iter().map(|entry| self.shown(tenant, entry)).collect();
            self.report_drift(tenant, &mut all).await;
            all
        })
    }

    fn write<'a>(
        &'a self,
        target: &'a Target,
        draft: Draft,
        condition: IfActive,
    ) -> BoxFuture<'a, Result<(bool, Resource), Problem>> {
        Box::pin(async move { self.put(target, &draft, condition).await })
    }

    fn remove<'a>(&'a self, target: &'a Target, condition: IfActive) -> BoxFuture<'a, Result<Resource, Problem>> {
        Box::pin(self.delete(target, condition))
    }

    fn test<'a>(&'a self, target: &'a Target, draft: Draft) -> BoxFuture<'a, Result<TestResult, Problem>> {
        Box::pin(async move { self.try_out(target, &draft).await })
    }

    fn replay<'a>(&'a self, target: &'a Target, draft: Draft, job: ReplayJob) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(self.start_replay(target, draft, job))
    }

    fn files<'a>(&'a self, target: &'a Target, name: Option<String>) -> BoxFuture<'a, Result<Vec<StoredFile>, Problem>> {
        Box::pin(self.read_files(target, name))
    }

    fn forms(&self) -> &dyn tidegate_router::http::workplace::forms::FormService {
        self
    }

    fn export(&self, tenant: TenantId, is_operator: bool) -> BoxFuture<'_, Result<Export, Problem>> {
        Box::pin(self.as_files(tenant, is_operator))
    }
}
