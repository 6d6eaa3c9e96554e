//! The configuration of `serve`: defaults, then one TOML file, then the environment, then flags.
//!
//! It names tenants with their policy files, accounts and agents, administration tokens (as files, never inline), the
//! listener and the data directory. [`mod@file`] says what may be written and is the source of the published schema; `layers`
//! reads the file strictly and lays the environment over it; `check` looks at every value and every file that is named,
//! and reports all faults at once, each with file, line, column, field and remedy; `explain` tells where each value comes
//! from; `change` says what a reload would do. Policies, accounts and agents are compared with what is in force by
//! `crate::server`, so that a restart never undoes a change made over the API. Relative paths are relative to the file.

mod admission;
pub(crate) mod ai;
mod cards;
mod change;
mod check;
mod cluster;
mod demonstration;
pub(crate) mod document;
pub(crate) mod encoding;
mod explain;
pub mod file;
pub(crate) mod forms;
mod history;
mod http;
mod layers;
mod model;
mod people;
mod redact;
mod resources;
mod shards;
mod sign_in;
mod storage;
mod tenant_limits;
mod tenant_parts;
mod tools;
mod traces;
mod warnings;
mod web;

pub use admission::AdmissionSettings;
pub use ai::{embedder, with_actions_of};
pub(crate) use change::{Change, change};
pub use check::{Checked, address, read_for, read_text, read_with};
pub use cluster::Membership;
pub use demonstration::demonstration;
pub use encoding::read_utf8;
pub use explain::{Origin, explain};
pub use history::HistorySettings;
pub(crate) use http::sub_path;
pub use layers::{ENVIRONMENT, Environment};
pub use people::SingleSignOn;
pub(crate) use resources::{Bounds, ResourceSettings};
pub(crate) use shards::{Layout, Node, Placed, PublicName, Shard};
pub use sign_in::SignInSettings;
pub(crate) use storage::Storage;
pub use tenant_limits::RetentionSettings;
pub(crate) use tenant_limits::{Quotas, ReviewSettings, check_quotas, check_retention, check_review};
pub use tidegate_listener::HttpSettings;

/// A commented example, which `config check` accepts beside its policy.
pub const EXAMPLE: &str = include_str!("../../assets/serve/tidegate.toml");

/// The policy that [`EXAMPLE`] names.
pub const EXAMPLE_POLICY: &str = include_str!("../../assets/serve/policy.toml");

/// The JSON Schema of a configuration file, for editors and for reviews. The committed copy is `docs/config.schema.json`.
pub fn schema() -> serde_json::Value {
    let (mut generator, registry) = (schemars::SchemaGenerator::default(), crate::channels::Registry::default());
    let sections: Vec<_> = registry.0.iter().map(|kind| (kind.section(), kind.schema(&mut generator))).collect();
    let mut schema = generator.into_root_schema_for::<file::File>().to_value();
    for (key, mut section) in sections {
        section.insert("default".into(), serde_json::json!([]));
        schema["$defs"]["Tenant"]["properties"][key] = section.to_value();
    }
    schema
}
