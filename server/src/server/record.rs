//! What this node last applied of its configuration, and how a file, that record and the running state are compared.
//!
//! The record is `configuration.json` in the data directory. It belongs to one node, because each node of a cluster has its own
//! file: an old file that did not change must not undo what another node applied.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use tidegate_core::{AccountView, AgentView};
use tidegate_model::name::{QueueName, symbol};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery};
use tidegate_router::files;

/// Name of the record in the data directory.
pub const FILE: &str = "configuration.json";

/// By tenant.
pub type Record = BTreeMap<u32, TenantRecord>;

/// Policies, accounts and profiles are kept as fingerprints. An empty one matches nothing: the item is in conflict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantRecord {
    pub policy: String,
    pub accounts: BTreeMap<u32, String>,
    pub agents: BTreeMap<u64, AgentRecord>,
    /// By the key of each item.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub items: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentRecord {
    pub name: String,
    pub login: Option<String>,
    pub ai: bool,
    pub disabled: bool,
    pub profile: String,
    /// The seat's count of removals while this agent had it.
    pub removals: u32,
    /// The generation of the agent's tokens when last seen.
    pub generation: u32,
}

impl AgentRecord {
    /// A file cannot say whether a new name is a correction or a successor. Only an unchanged login shows that it is the same person.
    pub fn is_same_person(&self, other: &Self) -> bool {
        match (&self.login, &other.login) {
            (Some(one), Some(other)) => one.eq_ignore_ascii_case(other),
            _ => self.ai == other.ai && (self.ai || self.name == other.name),
        }
    }
}

impl TenantRecord {
    /// Whether all of a file was applied already.
    pub fn covers(&self, file: &Self) -> bool {
        let as_written = |(seat, agent): (&u64, &AgentRecord)| (*seat, AgentRecord { removals: 0, generation: 0, ..agent.clone() });
        (&self.policy, &self.accounts, &self.items) == (&file.policy, &file.accounts, &file.items)
            && self.agents.iter().map(as_written).eq(file.agents.iter().map(as_written))
    }
}

/// What to do about one item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The file says what is in force.
    Same,
    /// Only the running state changed.
    Keep,
    /// Only the file changed.
    Write,
    /// Both changed, or it is not known which did.
    Conflict,
}

/// Compares fingerprints: the file's, the one last applied and the one in force.
pub fn compare(file: &str, applied: Option<&str>, running: &str) -> Verdict {
    match applied {
        _ if file == running => Verdict::Same,
        Some(applied) if applied == file => Verdict::Keep,
        Some(applied) if applied == running => Verdict::Write,
        _ => Verdict::Conflict,
    }
}

fn fingerprint(parts: &impl Serialize) -> String {
    blake3::hash(&serde_json::to_vec(parts).unwrap_or_default()).to_hex()[..32].to_owned()
}

pub fn of_profile(agent: &AgentProfile) -> String {
    let skills: BTreeMap<_, _> = agent.skills.iter().map(|one| (symbol(&one.skill), one.level.0)).collect();
    fingerprint(&(&agent.name, skills, agent.units, agent.cost_ms))
}

pub fn of_running_agent(agent: &AgentView) -> String {
    let skills: BTreeMap<_, _> = agent.skills.iter().map(|(skill, level)| (skill.0, level.0)).collect();
    fingerprint(&(&agent.name, skills, agent.units, agent.cost_ms))
}

pub fn of_account(account: &AccountProfile) -> String {
    let AccountProfile { delivery, weight, queue, answerable_for, answers, .. } = account;
    fingerprint(&(*delivery == Delivery::Push, weight, QueueName::of(queue).0, answerable_for.map(|span| span.0), answers))
}

pub fn of_running_account(account: &AccountView) -> String {
    let AccountView { delivery, weight, queue, answerable_for, answers, .. } = account;
    fingerprint(&(*delivery == Delivery::Push, weight, queue.0, answerable_for.map(|span| span.0), answers))
}

/// Null stands for an item that does not exist.
pub fn of_item(value: &serde_json::Value) -> String {
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    fingerprint(&sorted)
}

/// An empty record when there is none. Without one nothing is overwritten or removed, so a damaged one does not stop the node.
pub fn read(path: &Path) -> Record {
    match std::fs::read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
        Ok(record) => record,
        Err(error) if error.kind() == io::ErrorKind::NotFound => Record::new(),
        Err(error) => {
            tracing::warn!("{} cannot be read ({error}) and is rebuilt; differences count as conflicts", path.display());
            Record::new()
        }
    }
}

/// Replaces the record durably. Blocking.
pub fn write(path: &Path, record: &Record) -> io::Result<()> {
    files::replace(path, files::PRIVATE, &serde_json::to_vec_pretty(record)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::Level;
    use tidegate_model::policy::Requirement;

    /// A record that this release wrote must match the same configuration in every later one.
    #[test]
    fn a_stored_record_keeps_its_meaning() {
        let stored = r#"{"1": {"policy": "", "accounts": {"1": "3543d35b59e8e87b5e31573f41490c67"}, "agents": {"3": {
            "name": "Wang", "login": null, "ai": false, "disabled": false, "profile": "44933d8fe550b19eae59dc92765a9cf7",
            "removals": 1, "generation": 2}}}}"#;
        let record: Record = serde_json::from_str(stored).expect("a record");
        let skills = vec![Requirement { skill: "support".into(), level: Level(6) }];
        let profile = of_profile(&AgentProfile { name: "Wang".into(), skills, units: 3, cost_ms: 0 });
        let file = TenantRecord {
            policy: String::new(),
            accounts: [(1, of_account(&AccountProfile::new("shop", Delivery::View)))].into(),
            agents: [(3, AgentRecord { name: "Wang".into(), profile, ..AgentRecord::default() })].into(),
            items: BTreeMap::new(),
        };
        assert!(record[&1].covers(&file), "{file:?}");
    }
}
