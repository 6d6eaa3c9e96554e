//! [`Catalogue`]: the resources of every tenant as this node has loaded them, from the configuration file and from documents.
//!
//! The file comes first: it hides a stored resource of the same kind and name, and a stored resource whose claim it has is not
//! in force. Nor is one whose name the directory gives to another shard. A tenant of another shard has no resources here.

use super::InForce;
use super::directory::names_of;
use super::kinds::{Config, DEFAULT, ResourceKind, Surroundings};
use super::stored::{self, Stored, Unreadable, Vault};
use crate::channels::{Accounts, Registry};
use crate::config::{Bounds, Checked, Quotas, file};
use crate::shards::{Directory, PublicName};
use parking_lot::{Mutex, RwLock};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tidegate_ai_agents::AiConfig;
use tidegate_answers::Document;
use tidegate_answers::form::Forms;
use tidegate_channels::channel::Confinement;
use tidegate_model::{SeatId, TenantId};
use tidegate_people::{Lifecycle, lifecycle_of};
use tidegate_router::documents::Documents;

/// One resource.
#[derive(Clone)]
pub(super) struct Entry {
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) settings: Value,
    /// None if the file declares it.
    pub(super) stored: Option<Arc<Stored>>,
    pub(super) revision: [u8; 32],
    /// What is in force, if anything.
    pub(super) config: Option<Config>,
    /// Why these settings are not in force on this node.
    pub(super) error: Option<String>,
}

/// A value that only one resource may have, with the key that sets it.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Claim {
    pub(super) key: String,
    pub(super) sort: String,
    pub(super) value: String,
}

/// Who has a claim: a tenant, and the key of its resource.
type Holder = (TenantId, String);

/// The holders of claims, by sort and value.
#[derive(Default)]
struct Claims {
    exact: BTreeMap<(String, String), BTreeSet<Holder>>,
}

/// What the configuration file says about resources.
#[derive(Default)]
pub(crate) struct Declared {
    tenants: BTreeMap<TenantId, Vec<Entry>>,
    bounds: Bounds,
}

pub(crate) struct Catalogue {
    pub(super) kinds: Vec<ResourceKind>,
    pub(super) documents: Arc<Documents>,
    pub(super) vault: Vault,
    directory: Option<Arc<Directory>>,
    declared: RwLock<Arc<Declared>>,
    loaded: Mutex<Loaded>,
}

#[derive(Default)]
struct Loaded {
    tenants: BTreeMap<TenantId, (Arc<[Entry]>, Bounds)>,
    /// Those that were left out because another shard has them.
    foreign: BTreeSet<TenantId>,
    claims: Claims,
    /// The file's, whether or not its tenants are loaded again yet.
    declared_claims: Claims,
}

impl Config {
    pub(super) fn claims(&self, tenant: TenantId) -> Vec<Claim> {
        let claim = |key: &str, sort: &str, value: String| Claim { key: key.to_owned(), sort: sort.to_owned(), value };
        let number = |key: &str, number: u64| claim(key, &format!("{key} number"), format!("{number} of tenant {}", tenant.0));
        match self {
            Self::Account(one) => {
                let own = one.claims.iter().map(|(key, sort, value)| claim(key, sort, value.clone()));
                own.chain([number("account", one.account.account.0.into())]).collect()
            }
            Self::Form(form) => form
                .start_in()
                .iter()
                .map(|queue| claim("file", "start of queue", format!("{queue} of tenant {}", tenant.0)))
                .collect(),
            Self::Ai(ai) => ai.seats().map(|seat| number("seat", seat.0)).collect(),
            _ => Vec::new(),
        }
    }
}

impl Entry {
    pub(super) fn key(&self) -> String {
        stored::key(&self.kind, &self.name)
    }

    fn declared(kind: &str, name: &str, settings: Value, config: Config) -> Self {
        let (kind, name, revision) = (kind.to_owned(), name.to_owned(), stored::revision(&settings));
        Self { kind, name, settings: without_nulls(settings), stored: None, revision, config: Some(config), error: None }
    }

    fn claims(&self, tenant: TenantId) -> Vec<Claim> {
        self.config.as_ref().map(|config| config.claims(tenant)).unwrap_or_default()
    }
}

/// Settings as TOML can hold them.
pub(super) fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(keys) => {
            keys.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key, without_nulls(value))).collect()
        }
        Value::Array(values) => values.into_iter().map(without_nulls).collect(),
        other => other,
    }
}

impl Claims {
    fn add(&mut self, tenant: TenantId, entry: &Entry) {
        for Claim { sort, value, .. } in entry.claims(tenant) {
            self.exact.entry((sort, value)).or_default().insert((tenant, entry.key()));
        }
    }

    fn remove(&mut self, tenant: TenantId, entry: &Entry) {
        for Claim { sort, value, .. } in entry.claims(tenant) {
            let place = (sort, value);
            if self.exact.get_mut(&place).is_some_and(|holders| holders.remove(&(tenant, entry.key())) && holders.is_empty()) {
                self.exact.remove(&place);
            }
        }
    }

    /// Another resource with the same value, or another tenant's with a pattern that overlaps.
    fn rival(&self, claim: &Claim, (tenant, key): (TenantId, &str)) -> Option<Holder> {
        let holders = |value: String| self.exact.get(&(claim.sort.clone(), value)).into_iter().flatten();
        let same = holders(claim.value.clone()).filter(|holder| (holder.0, holder.1.as_str()) != (tenant, key));
        let stem = claim.value.trim_end_matches('*');
        let ends = stem.char_indices().map(|(at, _)| at).chain([stem.len()]);
        let wider = ends.flat_map(|end| holders(format!("{}*", &stem[..end])));
        let from = self.exact.range((claim.sort.clone(), stem.to_owned())..);
        let is_pattern = claim.value.ends_with('*');
        let narrower = from.take_while(|((sort, value), _)| is_pattern && *sort == claim.sort && value.starts_with(stem));
        let foreign = wider.chain(narrower.flat_map(|(_, holders)| holders)).filter(|holder| holder.0 != tenant);
        same.chain(foreign).next().cloned()
    }
}

impl Claim {
    /// It names the rival only within the tenant.
    fn taken(&self, tenant: TenantId, rival: &Holder) -> String {
        let by = if rival.0 == tenant { rival.1.as_str() } else { "another tenant" };
        format!("the {} {} belongs to {by}", self.sort, self.value)
    }
}

impl Declared {
    pub(crate) fn of(checked: &Checked) -> Self {
        Self::new(&checked.accounts, &checked.ai, &checked.reviews, &checked.tables, checked.bounds.clone())
            .with_tools(&checked.tools)
            .with_documents(&checked.knowledge, &checked.tables)
            .with_cards(&checked.tables)
            .with_forms(&checked.forms, &checked.tables)
    }

    /// `tenants` are the file's tables, if there is a file.
    pub(crate) fn new(
        accounts: &Accounts,
        ai: &[AiConfig],
        reviews: &BTreeMap<TenantId, String>,
        tenants: &[file::Tenant],
        bounds: Bounds,
    ) -> Self {
        let tables: BTreeMap<_, _> = tenants.iter().map(|tenant| (TenantId(tenant.id), tenant)).collect();
        let mut all: BTreeMap<_, _> = tables.keys().map(|tenant| (*tenant, Vec::new())).collect();
        let mut add = |tenant, kind, name: &str, settings: Value, config| {
            let settings = if settings.is_null() { json!({ "name": name }) } else { settings };
            all.entry(tenant).or_default().push(Entry::declared(kind, name, settings, config));
        };
        for one in &accounts.0 {
            add(one.account.tenant, one.section, &one.account.name, Value::clone(&one.settings), Config::Account(one.clone()));
        }
        for one in ai {
            let table = tables.get(&one.tenant).and_then(|tenant| tenant.ai.iter().find(|table| table.seat == one.seat.0));
            add(one.tenant, "ai", &one.profile.name, json!(table), Config::Ai(Arc::new(one.clone())));
        }
        for (tenant, rules) in reviews {
            let settings = json!({ "rules": tables.get(tenant).and_then(|table| table.review.as_ref()) });
            add(*tenant, "review", DEFAULT, settings, Config::Review(rules.clone()));
        }
        for (tenant, table) in tables {
            if table.retention != Default::default() {
                add(tenant, "retention", DEFAULT, json!(table.retention), Config::Retention(table.retention));
            }
            if let Some(quotas) = Quotas::of(table) {
                add(tenant, "quotas", DEFAULT, json!(quotas), Config::Quotas(quotas));
            }
        }
        Self { tenants: all, bounds }
    }

    pub(crate) fn with_tools(mut self, tools: &tidegate_tools::FileTools) -> Self {
        for (tenant, tool) in tools {
            let entry = Entry::declared("tool", &tool.settings.name, json!(tool.settings), Config::Tool(Arc::clone(tool)));
            self.tenants.entry(*tenant).or_default().push(entry);
        }
        self
    }

    /// A tenant's `documents` are in the order of its tables.
    pub(crate) fn with_documents(mut self, documents: &BTreeMap<TenantId, Vec<Arc<Document>>>, tenants: &[file::Tenant]) -> Self {
        for tenant in tenants {
            let id = TenantId(tenant.id);
            for (table, document) in tenant.document.iter().zip(documents.get(&id).into_iter().flatten().cloned()) {
                let entry = Entry::declared("document", &table.name, json!(table), Config::Document(document));
                self.tenants.entry(id).or_default().push(entry);
            }
        }
        self
    }

    pub(crate) fn with_forms(mut self, forms: &BTreeMap<TenantId, Forms>, tenants: &[file::Tenant]) -> Self {
        for (tenant, table) in tenants.iter().flat_map(|tenant| tenant.form.iter().map(move |table| (TenantId(tenant.id), table))) {
            let form = forms.get(&tenant).and_then(|forms| forms.get(&table.name)).cloned();
            let entry = form.map(|form| Entry::declared("form", &table.name, json!(table), Config::Form(form)));
            self.tenants.entry(tenant).or_default().extend(entry);
        }
        self
    }

    pub(crate) fn with_cards(mut self, tenants: &[file::Tenant]) -> Self {
        for (tenant, table) in tenants.iter().flat_map(|tenant| tenant.card.iter().map(move |table| (TenantId(tenant.id), table))) {
            let rule = tidegate_ai_agents::CardRule::new(table).ok();
            let entry = rule.map(|rule| Entry::declared("card", &table.name, json!(table), Config::Card(rule)));
            self.tenants.entry(tenant).or_default().extend(entry);
        }
        self
    }

    fn claims(&self) -> Claims {
        let mut claims = Claims::default();
        self.tenants.iter().for_each(|(tenant, entries)| entries.iter().for_each(|entry| claims.add(*tenant, entry)));
        claims
    }

    fn has(&self, tenant: TenantId, key: &str) -> bool {
        self.tenants.get(&tenant).is_some_and(|entries| entries.iter().any(|entry| entry.key() == key))
    }
}

impl Catalogue {
    /// Loads every tenant. Blocking.
    pub(crate) fn open(
        registry: &Registry,
        documents: Arc<Documents>,
        node_secret: &[u8],
        declared: Declared,
        directory: Option<Arc<Directory>>,
    ) -> Self {
        let (kinds, vault) = (ResourceKind::all(registry), Vault::new(node_secret));
        let catalogue = Self { kinds, documents, vault, directory, declared: RwLock::default(), loaded: Mutex::default() };
        let tenants = catalogue.declare(declared);
        tenants.into_iter().chain(catalogue.documents.tenants_with::<Stored>()).for_each(|tenant| drop(catalogue.load(tenant)));
        catalogue
    }

    /// With the channels that really run, so that a test shares their state.
    pub(crate) fn running(self, registry: &Registry) -> Self {
        Self { kinds: ResourceKind::all(registry), ..self }
    }

    /// Takes another file, and returns the tenants that must be loaded again.
    pub(super) fn declare(&self, mut declared: Declared) -> BTreeSet<TenantId> {
        declared.tenants.retain(|tenant, _| !self.is_deleted(*tenant));
        let (mut loaded, mut current) = (self.loaded.lock(), self.declared.write());
        let mut tenants: BTreeSet<_> = declared.tenants.keys().chain(current.tenants.keys()).copied().collect();
        if declared.bounds != current.bounds {
            tenants.extend(loaded.tenants.keys());
        }
        (loaded.declared_claims, *current) = (declared.claims(), Arc::new(declared));
        tenants
    }

    /// What `next` would take from resources that were made over the API, one line each.
    pub(crate) fn conflicts(&self, next: &Declared) -> Vec<String> {
        let (claims, loaded) = (next.claims(), self.loaded.lock());
        let all = loaded.tenants.iter().flat_map(|(tenant, (entries, _))| entries.iter().map(|entry| (*tenant, entry)));
        let conflict = |(tenant, entry): (TenantId, &Entry)| {
            let key = entry.key();
            let is_hidden = next.has(tenant, &key);
            let mut own = entry.claims(tenant).into_iter().filter(|_| entry.stored.is_some());
            let (claim, rival) = own.find_map(|claim| claims.rival(&claim, (tenant, &key)).map(|rival| (claim, rival)))?;
            (!is_hidden || rival.0 != tenant).then(|| {
                let Claim { sort, value, .. } = claim;
                format!(
                    "tenant {}: {}: the {sort} {value} belongs to {key}, which tenant {} made over the API",
                    rival.0.0, rival.1, tenant.0
                )
            })
        };
        all.filter_map(conflict).collect()
    }

    pub(super) fn is_deleted(&self, tenant: TenantId) -> bool {
        matches!(lifecycle_of(&self.documents, tenant), Lifecycle::Deleting | Lifecycle::Deleted)
    }

    /// Whether the directory gives a tenant to this node's shard.
    pub(super) fn is_local(&self, tenant: TenantId) -> bool {
        self.directory.as_ref().is_none_or(|directory| directory.is_local(tenant))
    }

    /// Whether another shard had a tenant when it was last loaded.
    pub(super) fn is_foreign(&self, tenant: TenantId) -> bool {
        self.loaded.lock().foreign.contains(&tenant)
    }

    /// The file's tenants that other shards have. Their claims count here too, until they are deleted.
    pub(super) fn foreign_in_file(&self) -> Vec<TenantId> {
        self.declared.read().tenants.keys().copied().filter(|tenant| !self.is_local(*tenant)).collect()
    }

    /// A name of a stored resource that another shard's tenant has. A restore brings back resources that gave their names up.
    fn lost_name(&self, tenant: TenantId, entry: &Entry) -> Option<PublicName> {
        let directory = self.directory.as_ref().filter(|directory| directory.is_sharded() && entry.stored.is_some())?;
        names_of(entry.config.as_ref()?).into_keys().find(|name| {
            directory.rival(tenant, name).is_some_and(|rival| !directory.is_local(rival))
                && !directory.names_of(tenant).contains(name)
        })
    }

    /// The tenants that have come to this shard, have left it or have lost a name since they were loaded.
    pub(super) fn misplaced(&self) -> Vec<TenantId> {
        let loaded = self.loaded.lock();
        let has_lost_name =
            |tenant: TenantId| loaded.tenants[&tenant].0.iter().any(|entry| self.lost_name(tenant, entry).is_some());
        let left = loaded.tenants.keys().filter(|tenant| !self.is_local(**tenant) || has_lost_name(**tenant));
        left.chain(loaded.foreign.iter().filter(|tenant| self.is_local(**tenant))).copied().collect()
    }

    pub(super) fn kind(&self, name: &str) -> Option<&ResourceKind> {
        self.kinds.iter().find(|kind| kind.name() == name)
    }

    pub(crate) fn tenants(&self) -> Vec<TenantId> {
        self.loaded.lock().tenants.keys().copied().collect()
    }

    pub(super) fn entries(&self, tenant: TenantId) -> Arc<[Entry]> {
        self.loaded.lock().tenants.get(&tenant).map(|(entries, _)| Arc::clone(entries)).unwrap_or_default()
    }

    /// The accounts of all tenants.
    pub(crate) fn accounts(&self) -> Accounts {
        Accounts(self.tenants().into_iter().flat_map(|tenant| in_force(&self.entries(tenant)).accounts.0).collect())
    }

    /// The keys of a tenant's resources that are not in force, each with the reason.
    pub(crate) fn faults(&self, tenant: TenantId) -> Vec<(String, String)> {
        self.entries(tenant).iter().filter_map(|entry| Some((entry.key(), entry.error.clone()?))).collect()
    }

    /// A tenant's own quota for files.
    pub(crate) fn files_mib(&self, tenant: TenantId) -> Option<u32> {
        in_force(&self.entries(tenant)).quotas?.files_mib
    }

    /// The names of a tenant's tools.
    pub(crate) fn tool_names(&self, tenant: TenantId) -> Vec<String> {
        self.entries(tenant)
            .iter()
            .filter(|entry| matches!(entry.config, Some(Config::Tool(_))))
            .map(|entry| entry.name.clone())
            .collect()
    }

    pub(crate) fn ai(&self) -> impl Iterator<Item = AiConfig> {
        self.tenants().into_iter().flat_map(|tenant| in_force(&self.entries(tenant)).ai)
    }

    pub(crate) fn ai_seats(&self) -> BTreeSet<(TenantId, SeatId)> {
        self.ai().flat_map(|ai| ai.seats().map(move |seat| (ai.tenant, seat))).collect()
    }

    /// Whether an account of another tenant has this public id.
    pub(super) fn is_foreign_name(&self, tenant: TenantId, name: &str) -> bool {
        let name = PublicName::account(name);
        let loaded = self.loaded.lock();
        let holders =
            [&loaded.claims, &loaded.declared_claims].map(|claims| claims.exact.get(&(name.sort.clone(), name.value.clone())));
        holders.into_iter().flatten().flatten().any(|holder| holder.0 != tenant)
            || self.directory.as_ref().is_some_and(|directory| directory.rival(tenant, &name).is_some())
    }

    /// The first claim of `config` that another resource has, with a message.
    pub(super) fn taken(&self, tenant: TenantId, key: &str, config: &Config) -> Option<(Claim, String)> {
        self.loaded.lock().taken(tenant, key, config)
    }

    /// Settings from the API get these secrets and files in place of the node's.
    pub(super) fn confinement(&self, secrets: stored::Contents, files: stored::Contents) -> Confinement {
        let Bounds { egress, listeners } = self.declared.read().bounds.clone();
        Confinement { secrets, files, egress, listeners }
    }

    pub(super) fn contents(&self, tenant: TenantId, stored: &Stored) -> Result<Confinement, Unreadable> {
        Ok(self.confinement(self.vault.secrets(tenant, stored)?, self.vault.files(&self.documents, tenant, stored)?))
    }

    /// Reads a tenant again. Blocking; one call at a time.
    pub(super) fn load(&self, tenant: TenantId) -> Arc<[Entry]> {
        let declared = Arc::clone(&self.declared.read());
        let (before, bounds) = self.loaded.lock().tenants.get(&tenant).cloned().unwrap_or_default();
        let mut entries = Vec::new();
        let (is_deleted, is_local) = (self.is_deleted(tenant), self.is_local(tenant));
        if !is_deleted && is_local {
            let mut stored = self.documents.list::<Stored>(tenant);
            stored.retain(|stored| !declared.has(tenant, &stored.key()));
            let read = |stored: Stored| {
                let before = before.iter().find(|entry| entry.stored.is_some() && entry.key() == stored.key());
                match before.filter(|entry| entry.error.is_none() && entry.stored.as_deref() == Some(&stored)) {
                    Some(same) if bounds == declared.bounds => same.clone(),
                    _ => self.read(tenant, stored, before),
                }
            };
            entries.extend(declared.tenants.get(&tenant).into_iter().flatten().cloned().chain(stored.into_iter().map(read)));
            entries.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
        }
        let mut loaded = self.loaded.lock();
        before.iter().filter(|entry| entry.stored.is_some()).for_each(|entry| loaded.claims.remove(tenant, entry));
        if is_deleted {
            declared.tenants.get(&tenant).into_iter().flatten().for_each(|entry| loaded.declared_claims.remove(tenant, entry));
        }
        for entry in entries.iter_mut().filter(|entry| entry.stored.is_some()) {
            if let Some((_, taken)) = entry.config.as_ref().and_then(|config| loaded.taken(tenant, &entry.key(), config)) {
                (entry.config, entry.error) = (None, Some(taken));
            }
            if let Some(PublicName { sort, value }) = self.lost_name(tenant, entry) {
                (entry.config, entry.error) = (None, Some(format!("the {sort} {value} belongs to another tenant")));
            }
            loaded.claims.add(tenant, entry);
        }
        loaded.foreign.remove(&tenant);
        loaded.foreign.extend((!is_local).then_some(tenant));
        let entries: Arc<[Entry]> = entries.into();
        if entries.is_empty() && (is_deleted || !is_local || !declared.tenants.contains_key(&tenant)) {
            loaded.tenants.remove(&tenant);
        } else {
            loaded.tenants.insert(tenant, (Arc::clone(&entries), declared.bounds.clone()));
        }
        entries
    }

    fn read(&self, tenant: TenantId, stored: Stored, before: Option<&Entry>) -> Entry {
        let (config, error) = match (self.kind(&stored.kind), self.contents(tenant, &stored)) {
            (None, _) => (None, Some(format!("this node has no channel \"{}\"", stored.kind))),
            // The old settings serve until the new files are here.
            (_, Err(error @ Unreadable::Incomplete)) => (before.and_then(|entry| entry.config.clone()), Some(error.to_string())),
            (_, Err(error)) => (None, Some(error.to_string())),
            (Some(kind), Ok(confinement)) => {
                let found = kind.check(&stored.settings, Surroundings { tenant, confinement: &confinement, tenant_now: None });
                let faults: Vec<_> = found.errors.iter().map(|(key, fault)| format!("{key}: {fault}")).collect();
                let error = found.config.is_none().then(|| super::write::without_secrets(&faults.join("; "), &confinement.secrets));
                (found.config, error)
            }
        };
        let (kind, name, settings) = (stored.kind.clone(), stored.name.clone(), stored.settings.clone());
        Entry { kind, name, settings, revision: stored.revision(), stored: Some(Arc::new(stored)), config, error }
    }
}

impl Loaded {
    fn taken(&self, tenant: TenantId, key: &str, config: &Config) -> Option<(Claim, String)> {
        config.claims(tenant).into_iter().find_map(|claim| {
            let rival = self.declared_claims.rival(&claim, (tenant, key)).or_else(|| self.claims.rival(&claim, (tenant, key)))?;
            let message = claim.taken(tenant, &rival);
            Some((claim, message))
        })
    }
}

pub(super) fn in_force(entries: &[Entry]) -> InForce {
    let mut now = InForce::default();
    for config in entries.iter().filter_map(|entry| entry.config.clone()) {
        match config {
            Config::Account(account) => now.accounts.0.push(account),
            Config::Ai(ai) => now.ai.push(Arc::unwrap_or_clone(ai)),
            Config::Tool(tool) => now.tools.push(tool),
            Config::Document(document) => now.documents.push(document),
            Config::Form(form) => now.forms.push(form),
            Config::Card(rule) => now.cards.push(rule),
            Config::Retention(retention) => now.retention = Some(retention),
            Config::Quotas(quotas) => now.quotas = Some(quotas),
            Config::Review(rules) => now.review = Some(rules),
        }
    }
    now
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_one_holder_and_patterns_overlap_only_within_a_tenant() {
        let mut claims = Claims::default();
        for (value, key) in [("+4420*", "london"), ("+441610000", "manchester")] {
            claims.exact.insert(("number".into(), value.into()), [(TenantId(1), key.to_owned())].into());
        }
        let rival = |value: &str, tenant, key| {
            let claim = Claim { key: String::new(), sort: "number".into(), value: value.into() };
            claims.rival(&claim, (TenantId(tenant), key)).map(|holder| holder.1)
        };
        assert_eq!(rival("+44201234", 2, "new").as_deref(), Some("london"));
        assert_eq!(rival("+4416*", 2, "new").as_deref(), Some("manchester"));
        assert_eq!(rival("+441610000", 1, "new").as_deref(), Some("manchester"));
        assert_eq!(rival("+441610000", 1, "manchester"), None);
        assert_eq!(rival("+44201234", 1, "new"), None);
        assert_eq!(rival("+44161", 2, "new"), None);
    }
}
