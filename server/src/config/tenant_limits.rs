//! What a tenant has once, in the file or over the API: its quotas, its retention and its rules for the live review.

use super::check::Faults;
use super::file::Tenant;
use super::layers::Path as Field;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tidegate_answers::review::Reviewer;
use tidegate_channels::channel::Check;
use tidegate_channels::provider::Account;
use tidegate_core::policy::WholePolicy;
use tidegate_history::Retention;
use tidegate_model::policy::{AccountProfile, Delivery};
use tidegate_model::{AccountId, Millis, TenantId};

const DAYS_MAX: u32 = 36_500;
/// Bytes of review rules that came over the API.
const RULES_BYTES_MAX: usize = 256 << 10;

/// A tenant's share of the node. Over the API only the node's administrator can change it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Quotas {
    /// Its share of new customers while the node is overloaded, relative to the other tenants: 1 to 1000. The default is 1.
    #[schemars(range(min = 1, max = 1_000))]
    pub(crate) admission_weight: Option<u32>,
    /// Names of its inboxes, provider accounts, mailboxes and lines whose customers an overloaded node admits first.
    pub(crate) priority_accounts: Vec<String>,
    /// Allows `tidegate drill`. Never set it for a tenant with real customers.
    pub(crate) drills: bool,
    /// MiB of attachments, e-mails and recordings. The default is `files.tenant_mib`. Keep it above `files.largest_mib`.
    #[schemars(range(min = 1, max = 1_073_741_824))]
    pub(crate) files_mib: Option<u32>,
    /// Web chat sessions that its visitors may open in a second, on each node. The default is `web.sessions_per_second`.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) web_sessions_per_second: Option<u32>,
    /// Days for which it needs the node's audit log, unless `retention.audit_days` is longer. The default is for ever.
    #[schemars(range(min = 1, max = 36_500))]
    pub(crate) audit_days: Option<u32>,
    /// Resources that it may create over the API: channels, AI agents, documents, tools, forms and cards. Each seat of an AI
    /// agent counts as one. The default is 200. Above 1000, it makes room only for seats.
    #[schemars(range(max = 20_000))]
    pub(crate) resources_max: Option<u32>,
    /// MiB of files in those resources, such as FAQs and prompts. The default is 32.
    #[schemars(range(max = 1_024))]
    pub(crate) resource_files_mib: Option<u32>,
    /// Writes of its tools that are remembered. The leader keeps them in memory. The default is 10000.
    #[schemars(range(min = 1, max = 100_000))]
    pub(crate) tool_writes_max: Option<u32>,
}

/// Rules for the live quality review.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReviewSettings {
    /// The file of rules, in the format of `tidegate review`.
    pub(crate) rules: PathBuf,
}

/// How long a tenant's data is kept, in days: 1 to 36500. By default nothing is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RetentionSettings {
    /// The text of messages. Defaults to the shorter of `keys_days` and `records_days`.
    pub messages_days: Option<u32>,
    /// Attachments and whole e-mails. Defaults to `messages_days`.
    pub files_days: Option<u32>,
    /// Recordings and voicemail. Defaults to `files_days`.
    pub recordings_days: Option<u32>,
    /// A conversation's encryption key, from its last contact on. Without the key, the copies in the log and in backups cannot be
    /// read either. Defaults to the longest of the three above.
    pub keys_days: Option<u32>,
    /// Contacts, segments and agent states, which reports are made from.
    pub records_days: Option<u32>,
    /// The audit log. A node has one for all its tenants, and keeps it for the longest time that any of them needs. Over
    /// the API it is one of the quotas.
    pub audit_days: Option<u32>,
}

impl Quotas {
    /// Those of `[tenant.quotas]` and of the tenant's own keys; none if the file sets none.
    pub(crate) fn of(tenant: &Tenant) -> Option<Self> {
        let mut quotas = tenant.quotas.clone().unwrap_or_default();
        quotas.admission_weight = quotas.admission_weight.or((tenant.admission_weight != 1).then_some(tenant.admission_weight));
        quotas.priority_accounts.extend(tenant.priority_accounts.iter().cloned());
        quotas.drills |= tenant.drills;
        (quotas != Self::default()).then_some(quotas)
    }
}

impl RetentionSettings {
    fn bodies(&self) -> [(&'static str, Option<u32>); 3] {
        [("messages_days", self.messages_days), ("files_days", self.files_days), ("recordings_days", self.recordings_days)]
    }

    fn bounds(&self) -> [(&'static str, Option<u32>); 2] {
        [("keys_days", self.keys_days), ("records_days", self.records_days)]
    }

    /// The days after which nothing can be read, and the key that says so.
    fn bound(&self) -> Option<(u32, &'static str)> {
        self.bounds().into_iter().filter_map(|(key, days)| Some((days?, key))).min()
    }

    /// What the history goes by, with the defaults filled in.
    pub(crate) fn kept(&self, quotas: Option<&Quotas>) -> Retention {
        let time = |days: Option<u32>| days.map(|days| Millis::from_secs(u64::from(days) * 86_400));
        let mut kept = Retention::default();
        kept.messages = time(self.messages_days.or(self.bound().map(|(days, _)| days)));
        kept.files = time(self.files_days).or(kept.messages);
        kept.recordings = time(self.recordings_days).or(kept.files);
        // Where messages have a limit, so have the other two.
        kept.keys = time(self.keys_days).or(kept.messages.and(kept.messages.max(kept.files).max(kept.recordings)));
        kept.records = time(self.records_days);
        kept.audit = time(self.audit_days.max(quotas.and_then(|quotas| quotas.audit_days)));
        kept
    }
}

pub(crate) fn check_quotas(given: &Quotas, check: &mut Check<'_>) -> Option<Quotas> {
    for (key, value, least, most) in [
        ("admission_weight", given.admission_weight, 1, 1_000),
        ("files_mib", given.files_mib, 1, 1 << 30),
        ("web_sessions_per_second", given.web_sessions_per_second, 1, 1_000_000),
        ("audit_days", given.audit_days, 1, DAYS_MAX),
        ("tool_writes_max", given.tool_writes_max, 1, 100_000),
        ("resources_max", given.resources_max, 0, 20_000),
        ("resource_files_mib", given.resource_files_mib, 0, 1_024),
    ] {
        if let Some(value) = value.filter(|value| !(least..=most).contains(value)) {
            check.error(key, format!("must be {least} to {most}, found {value}"));
        }
    }
    check.errors.is_empty().then(|| given.clone())
}

pub(crate) fn check_retention(given: &RetentionSettings, check: &mut Check<'_>) -> Option<RetentionSettings> {
    let bodies = given.bodies();
    for (key, days) in bodies.into_iter().chain(given.bounds()).chain([("audit_days", given.audit_days)]) {
        let problem = match (days, given.bound()) {
            (Some(_), _) if key == "audit_days" && check.is_confined() => {
                "the audit log is the whole node's; its administrator sets audit_days in the tenant's quotas".to_owned()
            }
            (Some(days), _) if !(1..=DAYS_MAX).contains(&days) => {
                format!("must be 1 to {DAYS_MAX}, found {days}; omit it to keep everything")
            }
            (Some(days), Some((most, by))) if days > most && bodies.iter().any(|(body, _)| *body == key) => {
                format!("is longer than {by} ({most}), after which nothing can be read; shorten it, or raise {by}")
            }
            _ => continue,
        };
        check.error(key, problem);
    }
    check.errors.is_empty().then_some(*given)
}

/// The text of the rules.
pub(crate) fn check_review(given: &ReviewSettings, check: &mut Check<'_>) -> Option<String> {
    let file = check.file("rules", &given.rules)?;
    let read = file.text().map_err(|error| error.to_string()).and_then(|text| {
        if check.is_confined() && text.len() > RULES_BYTES_MAX {
            return Err(format!("must be at most {} KiB", RULES_BYTES_MAX >> 10));
        }
        Reviewer::read(&text).map_err(|error| error.to_string())?;
        Ok(text)
    });
    read.map_err(|problem| check.error("rules", format!("{file}: {problem}"))).ok()
}

/// A check for one of a tenant's tables in the file that is not an account.
pub(super) fn table_check<'a>(tenant: &Tenant, base: &'a Path, policy: Option<&'a WholePolicy>) -> Check<'a> {
    let account = Account { tenant: TenantId(tenant.id), account: AccountId(0), name: String::new() };
    Check::new(account, AccountProfile::new("", Delivery::View), base, policy.map(WholePolicy::view))
}

/// Adds what a check found in the table at `at`, which messages call `name`. A key such as `faq[2]` is shown without its index.
pub(super) fn report(check: &Check<'_>, at: &Field, name: &str, faults: &mut Faults<'_>) {
    let locate = |key: &str| {
        key.split('.').fold((at.clone(), name.to_owned()), |(at, field), part| {
            let (key, index) = part.split_once('[').unwrap_or((part, ""));
            (index.trim_end_matches(']').parse().into_iter().fold(at.then(key), |at, index| at.at(index)), format!("{field}.{key}"))
        })
    };
    for (key, problem) in &check.errors {
        let (at, field) = locate(key);
        faults.add(&at, &field, problem);
    }
    for (key, problem) in &check.warnings {
        let (at, field) = locate(key);
        faults.warn(&at, &field, problem);
    }
}
