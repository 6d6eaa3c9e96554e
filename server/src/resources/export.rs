//! A tenant as the files of a configuration: `tenant.toml`, its policy, and the files of its resources.
//!
//! No secret is among them. What they do not hold is named in the export, and in comments at the top of `tenant.toml`.

use super::Resources;
use super::catalogue::{Entry, without_nulls};
use super::kinds::{Config, Surroundings};
use super::stored::{Numbers, Place, Retired};
use super::write::pointer;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_channels::channel::Channel;
use tidegate_core::{AccountView, AgentView, Tenant};
use tidegate_feature::kinds;
use tidegate_http::Problem;
use tidegate_model::name::symbol;
use tidegate_model::policy::{AI_SKILL, AccountProfile, AgentProfile, Delivery};
use tidegate_model::{Millis, TenantId, pool, size};
use tidegate_router::documents::{Documents, WithRecords as _};
use tidegate_router::http::workplace::declared;
use tidegate_router::http::workplace::declared::Item as Declared;
use tidegate_router::http::workplace::resources::Export;
use tidegate_services::Family;
use toml_edit::{ArrayOfTables, DocumentMut, InlineTable, Item, Table};

/// The key under which a table of the file has the listener that resources from the API share.
const LISTENERS: [(&str, &str); 2] = [(tidegate_voice::Voice::SECTION, "sip"), (tidegate_email::Email::SECTION, "smtp")];

/// What routing knows of a tenant.
struct Roster {
    policy: Option<[u8; 32]>,
    size: &'static str,
    /// Those that the policy declares.
    skills: Vec<String>,
    /// Skills and queues by their symbols.
    names: BTreeMap<u64, String>,
    /// Each with whether they are disabled.
    agents: Vec<(AgentView, bool)>,
    accounts: Vec<AccountView>,
}

impl Roster {
    fn of(machine: &Tenant) -> Self {
        let policy = machine.policy();
        let skills = policy.map(|policy| policy.skills.clone()).unwrap_or_default();
        let queues = policy.into_iter().flat_map(|policy| &policy.queues).map(|queue| queue.name.as_str());
        let declared = queues.chain(skills.iter().map(String::as_str)).chain([AI_SKILL]).map(|name| (symbol(name), name));
        let with_access = |agent: AgentView| {
            let is_disabled = machine.seat_access(agent.seat).disabled;
            (agent, is_disabled)
        };
        Self {
            policy: machine.policy_hash(),
            size: size::name(&machine.limits()),
            names: machine.kept_names().chain(declared).map(|(symbol, name)| (symbol, name.to_owned())).collect(),
            agents: machine.agents().into_iter().map(with_access).collect(),
            accounts: machine.accounts(),
            skills,
        }
    }

    /// The `[[tenant.account]]` of an account. For that of a channel it has only what differs from the channel's table, if anything.
    fn account(&self, view: &AccountView, channel: Option<&AccountProfile>, export: &mut Export) -> Option<Value> {
        let plain = AccountProfile::new("", Delivery::View);
        let own = channel.unwrap_or(&plain);
        let queue = if view.queue.is_none() { Some("") } else { self.names.get(&view.queue.0).map(String::as_str) };
        if queue.is_none() && symbol(&own.queue) != view.queue.0 {
            export.leave_out("queue", format!("account {}", view.account.0));
        }
        let delivery = if view.delivery == Delivery::Push { "push" } else { "view" };
        let seconds = |window: Option<Millis>| window.map_or(0, |window| window.0 / 1_000);
        let mut table = without_nulls(json!({
            "delivery": (view.delivery != own.delivery).then_some(delivery),
            "weight": (view.weight != own.weight).then_some(view.weight),
            "queue": queue.filter(|queue| *queue != own.queue),
            "answerable_s": (view.answerable_for != own.answerable_for).then(|| seconds(view.answerable_for)),
            "answers": (view.answers != own.answers).then(|| view.answers.unwrap_or(0)),
        }));
        let is_needed = channel.is_none() || table != json!({});
        table["account"] = view.account.0.into();
        is_needed.then_some(table)
    }

    /// The `[[tenant.agent]]` of an agent, without what is stored beside the log.
    fn agent(&self, agent: &AgentView, is_disabled: bool, export: &mut Export) -> Value {
        let (mut skills, mut undeclared) = (Map::new(), Map::new());
        for (skill, level) in &agent.skills {
            match self.names.get(&skill.0) {
                Some(name) if self.skills.contains(name) => _ = skills.insert(name.clone(), level.0.into()),
                Some(name) => _ = undeclared.insert(name.clone(), level.0.into()),
                None => export.leave_out("skill", format!("seat {}", agent.seat.0)),
            }
        }
        json!({
            "seat": agent.seat.0, "name": agent.name, "skills": skills, "units": agent.units,
            "undeclared_skills": (!undeclared.is_empty()).then_some(undeclared),
            "cost_ms": (agent.cost_ms != 0).then_some(agent.cost_ms), "disabled": is_disabled.then_some(true),
        })
    }
}

fn has_profile(agent: &AgentView, profile: &AgentProfile) -> bool {
    let skills: BTreeMap<_, _> = profile.skills.iter().map(|one| (symbol(&one.skill), one.level.0)).collect();
    (&agent.name, agent.units, agent.cost_ms) == (&profile.name, profile.units, profile.cost_ms)
        && skills == agent.skills.iter().map(|(skill, level)| (skill.0, level.0)).collect::<BTreeMap<_, _>>()
}

/// The names of the records that a tenant has, and that no file can declare. Blocking.
fn left_out_records(documents: &Documents, tenant: TenantId) -> Vec<&'static str> {
    let mut names = Vec::new();
    for kind in kinds::ALL {
        let kinds::Export::LeftOut(records) = kind.export else { continue };
        let has = |prefix| match kind.layout {
            kinds::Layout::Root => Family::of(kind).may_have(documents, tenant, prefix),
            kinds::Layout::Document => documents.ordered().records().is_some_and(|records| records.count(tenant, kind.number) > 0),
        };
        names.extend(records.iter().filter(|(_, prefix)| has(prefix)).map(|(name, _)| *name));
    }
    names.sort_unstable();
    names.dedup();
    names
}

/// TOML has no null, and no integer beyond 63 bits.
fn fits_toml(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Number(number) => number.is_i64() || number.is_f64(),
        Value::Array(values) => values.iter().all(fits_toml),
        Value::Object(keys) => keys.values().all(fits_toml),
        Value::Bool(_) | Value::String(_) => true,
    }
}

impl Resources {
    /// Only the node's administrator (`is_operator`) sees the settings of its listeners.
    pub(super) async fn as_files(&self, tenant: TenantId, is_operator: bool) -> Result<Export, Problem> {
        self.catch_up().await;
        let node = self.cells.of(tenant);
        let roster = node.query(tenant, Roster::of).await.map_err(|error| Problem::of_port(&error))?;
        let no_policy = || Problem::of("unknown-policy", "the text of the tenant's policy is not stored");
        let policy = node.policy_text(roster.policy.ok_or_else(no_policy)?).await.ok_or_else(no_policy)?;
        let mut export = Export::default();
        let policy_path = format!("tenant-{}/policy.toml", tenant.0);
        export.add(&policy_path, policy.as_bytes());
        let (cell, size) = (self.cells.place_of(tenant) + 1, Some(roster.size).filter(|size| *size != "large"));
        let mut table = json!({ "id": tenant.0, "cell": cell, "size": size, "policy": policy_path });
        if let Some(place) = self.shards.as_ref().filter(|shards| shards.is_sharded()).map(|shards| shards.locate(tenant)) {
            (table["shard"], table["region"]) = (json!(place.shard), json!(place.region));
        }
        let entries = self.catalogue.entries(tenant);
        for entry in entries.iter() {
            let mut settings = self.with_paths(tenant, entry, &mut export)?;
            self.add_listener(entry, &mut settings, is_operator, &mut export);
            match entry.kind.as_str() {
                kind @ ("retention" | "quotas") => table[kind] = settings,
                "review" => table["review"] = settings["rules"].take(),
                kind => push(&mut table[kind], settings),
            }
        }
        self.add_roster(tenant, &roster, &entries, &mut table, &mut export).await?;
        for (kind, name) in declared::left_out(&self.api, tenant).await? {
            export.leave_out(kind, name);
        }
        let documents = std::sync::Arc::clone(&self.catalogue.documents);
        let stored = tokio::task::spawn_blocking(move || left_out_records(&documents, tenant));
        for name in stored.await.map_err(|_| Problem::internal("the tenant's records cannot be read"))? {
            export.leave_out(name, tenant.0.to_string());
        }
        let Item::Table(document) = item(&without_nulls(json!({ "tenant": [table] })), 0) else {
            return Err(Problem::internal("the tenant cannot be written as TOML"));
        };
        export.add("tenant.toml", format!("{}{}", export.comments(), DocumentMut::from(document)).as_bytes());
        Ok(export)
    }

    /// Adds the accounts and agents, and the items that are stored beside them.
    async fn add_roster(
        &self,
        tenant: TenantId,
        roster: &Roster,
        entries: &[Entry],
        table: &mut Value,
        export: &mut Export,
    ) -> Result<(), Problem> {
        let (mut items, mut logins) = declared::read_all(&self.api, tenant).await?;
        // A deleted resource stays on the roster until its contacts have ended.
        let numbers = self.catalogue.documents.get::<Numbers>(tenant, "").unwrap_or_default();
        let is_retired = |key: &str, number: u64| {
            numbers.retired.iter().any(|Retired { place, .. }| match *place {
                Place::Account(account) | Place::Inbox(account) => key == "account" && u64::from(account) == number,
                Place::Seat(seat, _) => key == "seat" && seat == number,
            })
        };
        let resource = |key: &str, number: u64| entries.iter().find(|entry| entry.settings[key] == number);
        for view in &roster.accounts {
            let number = u64::from(view.account.0);
            let row = match resource("account", number).map(|entry| &entry.config) {
                Some(Some(Config::Account(one))) => roster.account(view, Some(&one.profile), export),
                None if !is_retired("account", number) => roster.account(view, None, export),
                _ => None,
            };
            row.into_iter().for_each(|row| push(&mut table["account"], row));
        }
        for (agent, is_disabled) in &roster.agents {
            let (attributes, login) = (items.remove(&Declared::Attributes(agent.seat)), logins.remove(&agent.seat));
            let first = entries.iter().find_map(|entry| match &entry.config {
                Some(Config::Ai(ai)) if pool::has(ai.seat, ai.seats, agent.seat) => Some(ai.seat),
                _ => None,
            });
            let is_ai = agent.skills.iter().any(|(skill, _)| skill.0 == symbol(AI_SKILL));
            let first = first.unwrap_or_else(|| if is_ai { numbers.first_seat(agent.seat) } else { agent.seat });
            match resource("seat", first.0).filter(|entry| entry.kind == "ai") {
                Some(entry) => {
                    let differs = matches!(&entry.config, Some(Config::Ai(ai)) if !has_profile(agent, &ai.profile));
                    if differs || *is_disabled || attributes.is_some() || login.is_some() {
                        export.leave_out("agent", entry.key());
                    }
                }
                None if is_retired("seat", first.0) => {}
                None => {
                    let mut row = roster.agent(agent, *is_disabled, export);
                    row["login"] = login.into();
                    row["attributes"] = attributes.map(|all| if fits_toml(&all) { all } else { all.to_string().into() }).into();
                    push(&mut table["agent"], row);
                }
            }
        }
        for (item, mut value) in items {
            let (key, id) = match item {
                Declared::Name => {
                    table["name"] = value;
                    continue;
                }
                Declared::Attributes(_) => continue,
                Declared::Exercise(id) => ("exercise", id),
                Declared::Reply(id) => ("canned_reply", id),
                Declared::Faq(id) => ("faq_entry", id),
            };
            value["id"] = id.into();
            push(&mut table[key], value);
        }
        Ok(())
    }

    /// A line or mailbox of the file has its listener in its own table.
    fn add_listener(&self, entry: &Entry, settings: &mut Value, is_operator: bool, export: &mut Export) {
        let Some((_, protocol)) = LISTENERS.iter().find(|(kind, _)| *kind == entry.kind && entry.stored.is_some()) else { return };
        match self.catalogue.confinement(BTreeMap::new(), BTreeMap::new()).listeners.remove(protocol) {
            Some(listener) if is_operator => {
                if !listener["certificate_file"].is_null() {
                    export.leave_out("files", entry.key());
                }
                settings[*protocol] = listener;
            }
            Some(_) => export.leave_out("listener", entry.key()),
            None => {}
        }
    }

    /// The settings with a directory of their own in front of each name. What the file declares keeps its paths.
    fn with_paths(&self, tenant: TenantId, entry: &Entry, export: &mut Export) -> Result<Value, Problem> {
        let mut settings = json!({ "settings": entry.settings });
        if let Some((stored, kind)) = entry.stored.as_deref().zip(self.catalogue.kind(&entry.kind)) {
            let unreadable = |error| Problem::of("contradictory", format!("{}: {error}", entry.key()));
            let confinement = self.catalogue.contents(tenant, stored).map_err(unreadable)?;
            let uses = kind.check(&stored.settings, Surroundings { tenant, confinement: &confinement, tenant_now: None }).uses;
            let number = match kind.number_key() {
                Some(key) => format!("-{}", stored.settings[key]),
                None if kind.is_single() => String::new(),
                None => format!("-{}", stored.name.replace(['/', '\\'], "_")),
            };
            let mut moved = Vec::new();
            for (top, used) in [("secrets", &uses.secrets), ("files", &uses.files)] {
                let directory = format!("tenant-{}/{top}/{}{number}", tenant.0, entry.kind);
                for (key, path) in used {
                    let place = format!("{directory}/{}", path.display());
                    match Path::to_str(path).and_then(|name| confinement.files.get(name)) {
                        Some(bytes) if top == "files" => export.add(&place, bytes),
                        _ => export.need_secret(place),
                    }
                    if let Some(Value::String(name)) = settings.pointer_mut(&pointer(key)).filter(|_| !moved.contains(&key)) {
                        *name = format!("{directory}/{name}");
                        moved.push(key);
                    }
                }
            }
            // An inbox of the file allows everything unless it has this table.
            if entry.kind == "inbox" && entry.settings.get("allow").is_none() {
                settings["settings"]["allow"] = json!({});
            }
        } else if names_files(&entry.settings) {
            export.leave_out("files", entry.key());
        }
        Ok(settings["settings"].take())
    }
}

/// Whether a table of the file names other files. An export never reads the node's files.
fn names_files(settings: &Value) -> bool {
    let is_path = |key: &str| {
        key.ends_with("_file") || key.ends_with("_files") || ["faq", "file", "prompt", "prompts", "rules", "trust"].contains(&key)
    };
    let is_own_profile = settings["profile"].as_str().is_some_and(|profile| Path::new(profile).extension().is_some());
    match settings {
        _ if is_own_profile => true,
        Value::Object(keys) => keys.iter().any(|(key, value)| is_path(key) && *value != json!({}) || names_files(value)),
        Value::Array(values) => values.iter().any(names_files),
        _ => false,
    }
}

fn push(list: &mut Value, value: Value) {
    match list {
        Value::Array(list) => list.push(value),
        none => *none = json!([value]),
    }
}

/// Tables down to a resource's own are sections; deeper ones stand inline.
fn item(value: &Value, depth: usize) -> Item {
    let table = |keys: &Map<String, Value>| -> Table { keys.iter().map(|(key, value)| (key, item(value, depth + 1))).collect() };
    match value {
        Value::Object(keys) if depth < 3 => Item::Table(table(keys)),
        Value::Array(rows) if depth < 4 && !rows.is_empty() && rows.iter().all(Value::is_object) => {
            Item::ArrayOfTables(rows.iter().filter_map(Value::as_object).map(table).collect::<ArrayOfTables>())
        }
        other => Item::Value(inline(other)),
    }
}

fn inline(value: &Value) -> toml_edit::Value {
    match value {
        Value::Bool(switch) => (*switch).into(),
        Value::Number(number) => number.as_i64().map_or_else(|| number.as_f64().unwrap_or_default().into(), Into::into),
        Value::String(text) => text.into(),
        Value::Array(values) => values.iter().map(inline).collect(),
        Value::Object(keys) => keys.iter().map(|(key, value)| (key, inline(value))).collect::<InlineTable>().into(),
        Value::Null => "".into(),
    }
}
