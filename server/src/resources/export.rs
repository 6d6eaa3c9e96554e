//! A tenant as the files of a configuration: `tenant.toml`, its policy, and the files of its resources. No secret is among them.

use super::Resources;
use super::catalogue::{Entry, without_nulls};
use super::kinds::Surroundings;
use super::write::pointer;
use serde_json::{Map, Value, json};
use std::path::Path;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::policy::AI_SKILL;
use tidegate_router::internal::resources::Export;
use toml_edit::{ArrayOfTables, DocumentMut, InlineTable, Item, Table};

impl Resources {
    pub(super) async fn as_files(&self, tenant: TenantId) -> Result<Export, Problem> {
        self.catch_up().await;
        let node = self.cells.of(tenant);
        let read = node.query(tenant, |machine| {
            let skills = machine.whole_policy().map(|policy| policy.base().skills.clone()).unwrap_or_default();
            let agents = machine.agents().into_iter().map(|agent| (machine.seat_access(agent.seat).disabled, agent));
            (machine.policy_hash(), skills, agents.collect::<Vec<_>>(), machine.accounts())
        });
        let (hash, mut skills, agents, accounts) = read.await.map_err(|error| Problem::of_port(&error))?;
        let no_policy = || Problem::of("unknown-policy", "the text of the tenant's policy is not stored");
        let policy = node.policy_text(hash.ok_or_else(no_policy)?).await.ok_or_else(no_policy)?;
        let mut export = Export::default();
        let policy_path = format!("tenant-{}/policy.toml", tenant.0);
        export.add(&policy_path, policy.as_bytes());
        let mut table = json!({ "id": tenant.0, "cell": self.cells.place_of(tenant) + 1, "policy": policy_path });
        let entries = self.catalogue.entries(tenant);
        for entry in entries.iter() {
            let mut settings = self.with_paths(tenant, entry, &mut export)?;
            match entry.kind.as_str() {
                kind @ ("retention" | "quotas") => table[kind] = settings,
                "review" => table["review"] = settings["rules"].take(),
                kind => push(&mut table[kind], settings),
            }
        }
        for account in accounts.iter().map(|one| one.account.0) {
            if !entries.iter().any(|entry| entry.settings["account"] == account) {
                export.leave_out_account(account);
            }
        }
        skills.push(AI_SKILL.to_owned());
        let is_ai = |seat: u64| entries.iter().any(|entry| entry.kind == "ai" && entry.settings["seat"] == seat);
        for (is_disabled, agent) in agents.into_iter().filter(|(_, agent)| !is_ai(agent.seat.0)) {
            let name = |skill| skills.iter().find(|name| tidegate_model::SkillName::of(name) == skill).cloned();
            let skills: Map<_, _> =
                agent.skills.iter().filter_map(|(skill, level)| Some((name(*skill)?, level.0.into()))).collect();
            let (cost_ms, disabled) = ((agent.cost_ms != 0).then_some(agent.cost_ms), is_disabled.then_some(true));
            let row = json!({
                "seat": agent.seat.0, "name": agent.name, "skills": skills, "units": agent.units, "cost_ms": cost_ms, "disabled": disabled,
            });
            push(&mut table["agent"], row);
        }
        let Item::Table(document) = item(&without_nulls(json!({ "tenant": [table] })), 0) else {
            return Err(Problem::internal("the tenant cannot be written as TOML"));
        };
        export.add("tenant.toml", DocumentMut::from(document).to_string().as_bytes());
        Ok(export)
    }

    /// The settings with a directory of their own in front of each name. What the file declares keeps its paths.
    fn with_paths(&self, tenant: TenantId, entry: &Entry, export: &mut Export) -> Result<Value, Problem> {
        let mut settings = json!({ "settings": entry.settings });
        if let Some((stored, kind)) = entry.stored.as_deref().zip(self.catalogue.kind(&entry.kind)) {
            let unreadable = |error| Problem::of("contradictory", format!("{}: {error}", entry.key()));
            let confinement = self.catalogue.contents(tenant, stored).map_err(unreadable)?;
            let uses = kind.check(&stored.settings, Surroundings { tenant, confinement: &confinement, tenant_now: None }).uses;
            let number = kind.number_key().map(|key| format!("-{}", stored.settings[key])).unwrap_or_default();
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
        }
        Ok(settings["settings"].take())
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
