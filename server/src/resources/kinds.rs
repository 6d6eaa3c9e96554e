//! The kinds of resource, and how the settings of each become a checked [`Config`].
//!
//! Every registered channel is a kind. The others are AI agents and the three settings that a tenant has once.

use crate::channels::{Accounts, Common, Configured, Kind, Registry, Table, from_json};
use crate::config::file::Ai;
use crate::config::{self, Quotas, RetentionSettings, ReviewSettings};
use schemars::{Schema, schema_for};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use tidegate_ai_agents::{AiConfig, CardRule, CardSettings};
use tidegate_answers::form::Form;
use tidegate_channels::channel::{Check, Confinement, Uses};
use tidegate_channels::provider::Account;
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, TenantId};
use tidegate_tools::{Tool, ToolSettings};

/// The name of a resource that a tenant has once.
pub(super) const DEFAULT: &str = "default";

#[derive(Clone)]
pub(super) enum ResourceKind {
    Account(Arc<dyn Kind>),
    Ai,
    Tool,
    Document,
    Form,
    Card,
    Retention,
    Quotas,
    Review,
}

/// Checked settings, with their secrets and files read.
#[derive(Clone)]
pub(super) enum Config {
    Account(Configured),
    Ai(Arc<AiConfig>),
    Tool(Arc<Tool>),
    Document(Arc<tidegate_answers::Document>),
    Form(Arc<Form>),
    Card(Arc<CardRule>),
    Retention(RetentionSettings),
    Quotas(Quotas),
    Review(String),
}

/// What a check found. Faults and warnings each have their key.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) config: Option<Config>,
    /// What routing knows of an account.
    pub(super) profile: Option<AccountProfile>,
    pub(super) errors: Vec<(String, String)>,
    pub(super) warnings: Vec<(String, String)>,
    pub(super) uses: Uses,
}

/// What settings are checked against.
#[derive(Clone, Copy)]
pub(super) struct Surroundings<'a> {
    pub(super) tenant: TenantId,
    pub(super) confinement: &'a Confinement,
    /// The tenant's policy and its other accounts; only when the settings are written.
    pub(super) tenant_now: Option<(&'a WholePolicy, &'a Accounts)>,
}

impl ResourceKind {
    pub(super) fn all(registry: &Registry) -> Vec<Self> {
        registry
            .0
            .iter()
            .cloned()
            .map(Self::Account)
            .chain([Self::Ai, Self::Tool, Self::Document, Self::Form, Self::Card, Self::Retention, Self::Quotas, Self::Review])
            .collect()
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Account(channel) => channel.section(),
            Self::Ai => "ai",
            Self::Tool => "tool",
            Self::Document => "document",
            Self::Form => "form",
            Self::Card => "card",
            Self::Retention => "retention",
            Self::Quotas => "quotas",
            Self::Review => "review",
        }
    }

    /// The key of its number in the tenant's roster, if it has one.
    pub(super) fn number_key(&self) -> Option<&'static str> {
        match self {
            Self::Account(_) => Some("account"),
            Self::Ai => Some("seat"),
            _ => None,
        }
    }

    /// Whether a tenant has it once, under the name [`DEFAULT`].
    pub(super) fn is_single(&self) -> bool {
        matches!(self, Self::Retention | Self::Quotas | Self::Review)
    }

    /// Whether only the node's administrator may write it.
    pub(super) fn is_for_operator(&self) -> bool {
        match self {
            Self::Account(channel) => !channel.can_be_confined(),
            other => matches!(other, Self::Quotas),
        }
    }

    pub(super) fn schema(&self) -> Schema {
        match self {
            Self::Account(channel) => channel.table_schema(),
            Self::Ai => schema_for!(Ai),
            Self::Tool => schema_for!(ToolSettings),
            Self::Document => schema_for!(config::document::DocumentSettings),
            Self::Form => schema_for!(config::forms::FormSettings),
            Self::Card => schema_for!(CardSettings),
            Self::Retention => schema_for!(RetentionSettings),
            Self::Quotas => schema_for!(Quotas),
            Self::Review => schema_for!(ReviewSettings),
        }
    }

    /// Checks settings that came over the API. Blocking.
    pub(super) fn check(&self, settings: &Value, around: Surroundings<'_>) -> Findings {
        let found = match self {
            Self::Account(channel) => account(channel, settings, around),
            Self::Ai => other(settings, around, |ai: &Ai, check| config::ai::check(ai, check).map(Arc::new).map(Config::Ai)),
            Self::Tool => other(settings, around, |given, check| Tool::check(given, check).map(Config::Tool)),
            Self::Document => other(settings, around, |given, check| config::document::check(given, check).map(Config::Document)),
            Self::Form => other(settings, around, |given, check| config::forms::check(given, check).map(Config::Form)),
            Self::Card => other(settings, around, |given, check| CardRule::check(given, check).map(Config::Card)),
            Self::Retention => other(settings, around, |given, check| config::check_retention(given, check).map(Config::Retention)),
            Self::Quotas => other(settings, around, |given, check| config::check_quotas(given, check).map(Config::Quotas)),
            Self::Review => other(settings, around, |given, check| config::check_review(given, check).map(Config::Review)),
        };
        found.unwrap_or_else(|fault| Findings { errors: vec![fault], ..Findings::default() })
    }
}

fn account(channel: &Arc<dyn Kind>, settings: &Value, around: Surroundings<'_>) -> Result<Findings, (String, String)> {
    let whole = channel.read(settings)?;
    let table = Table { kind: Arc::clone(channel), index: 0, common: from_json::<Common>(settings)?, settings: whole };
    let (policy, others) = around.tenant_now.unzip();
    let mut own = Accounts::default();
    let mut check = own.check(around.tenant, &table, Path::new(""), policy, Some(around.confinement));
    if let Some(others) = others {
        crate::channels::web::check_mailbox(&Accounts(own.0.iter().chain(&others.0).cloned().collect()), &mut check);
    }
    let profile = Some(check.profile.clone());
    Ok(Findings { profile, ..findings(own.0.pop().map(Config::Account), check) })
}

fn other<S: DeserializeOwned>(
    settings: &Value,
    around: Surroundings<'_>,
    read: impl FnOnce(&S, &mut Check<'_>) -> Option<Config>,
) -> Result<Findings, (String, String)> {
    let given = from_json::<S>(settings)?;
    let name = settings["name"].as_str().unwrap_or(DEFAULT);
    let account = Account { tenant: around.tenant, account: AccountId(0), name: name.to_owned() };
    let policy = around.tenant_now.map(|(policy, _)| policy);
    let mut check = Check::new(account, AccountProfile::new(name, Delivery::View), Path::new(""), policy.map(WholePolicy::view));
    check.confine(around.confinement);
    Ok(findings(read(&given, &mut check), check))
}

fn findings(config: Option<Config>, check: Check<'_>) -> Findings {
    let uses = check.uses().clone();
    Findings {
        config: config.filter(|_| check.errors.is_empty()),
        profile: None,
        errors: check.errors,
        warnings: check.warnings,
        uses,
    }
}
