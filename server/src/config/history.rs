//! The `[history]` section and each tenant's `[tenant.retention]`.

use super::check::Faults;
use super::file::File;
use super::layers::Path as Field;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tidegate_history::{Database, Retention, Settings};
use tidegate_model::{Millis, TenantId};

const DAYS_MAX: u32 = 36_500;

/// Where reports, search and old transcripts are kept.
#[derive(Clone, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HistorySettings {
    /// A PostgreSQL database, as postgres://USER@HOST:PORT/DATABASE; add ?sslmode=require for TLS. The nodes of a cluster
    /// share it. Without it, each node keeps a SQLite file in its data directory.
    #[serde(serialize_with = "without_password")]
    pub url: Option<String>,
    /// A file whose first line is the database user's password; relative to this file.
    pub password_file: Option<PathBuf>,
    /// Certificates (PEM) that the server's must come from, in place of the system's; relative to this file. It implies TLS.
    pub ca_file: Option<PathBuf>,
    /// The PostgreSQL schema for the tables and views; it is created if it does not exist. By default, the user's own or `public`.
    pub schema: Option<String>,
}

/// How long a tenant's data is kept, in days: 1 to 36500. By default nothing is deleted.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize, JsonSchema)]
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
    /// The audit log. A node has one for all its tenants, and keeps it for the longest time that any of them needs.
    pub audit_days: Option<u32>,
}

/// A configuration is shown and recorded, and people do write passwords into URLs.
fn without_password<S: serde::Serializer>(url: &Option<String>, serializer: S) -> Result<S::Ok, S::Error> {
    let hide = |url: &String| {
        let url = url.split_once("password=").map_or_else(|| url.clone(), |(before, _)| format!("{before}password=***"));
        let parts = url.rsplit_once('@').and_then(|(user, host)| Some((&user[..user.match_indices(':').nth(1)?.0], host)));
        parts.map_or_else(|| url.clone(), |(user, host)| format!("{user}:***@{host}"))
    };
    url.as_ref().map(hide).serialize(serializer)
}

pub(super) fn read_history(base: &Path, file: &File, faults: &mut Faults<'_>) -> Settings {
    let (mut settings, at) = (Settings::default(), Field::key("history"));
    let ca_file = file.history.ca_file.as_ref().map(|name| base.join(name));
    let password = file.history.password_file.as_ref().and_then(|name| {
        let path = base.join(name);
        let read =
            std::fs::read_to_string(&path).map(|text| text.trim_start_matches('\u{feff}').lines().next().unwrap_or("").to_owned());
        let problem = |error| format!("{}: {error}; create the file with the password on its first line", path.display());
        read.map_err(|error| faults.add(&at.then("password_file"), "history.password_file", problem(error))).ok()
    });
    settings.schema.clone_from(&file.history.schema);
    if settings.schema.as_ref().is_some_and(|name| !(1..=63).contains(&name.len()) || name.contains(char::is_control)) {
        faults.add(&at.then("schema"), "history.schema", "must have 1 to 63 bytes and no control characters");
    }
    let is_incomplete = settings.schema.is_some() || ca_file.is_some() || password.is_some();
    match file.history.url.clone().map(|url| Database::postgres(url, password, ca_file)) {
        Some(Ok(database)) => settings.database = Some(database),
        Some(Err(error)) => faults.add(&at.then("url"), "history.url", error),
        None if is_incomplete => faults.add(&at, "history.url", "is missing; password_file, ca_file and schema are for PostgreSQL"),
        None => {}
    }
    for (index, tenant) in file.tenant.iter().enumerate() {
        let at = Field::key("tenant").at(index).then("retention");
        settings.retention.insert(TenantId(tenant.id), read_retention(tenant.retention, &at, faults));
    }
    settings
}

fn read_retention(given: RetentionSettings, at: &Field, faults: &mut Faults<'_>) -> Retention {
    let bodies =
        [("messages_days", given.messages_days), ("files_days", given.files_days), ("recordings_days", given.recordings_days)];
    let bounds = [("keys_days", given.keys_days), ("records_days", given.records_days)];
    let bound = bounds.iter().filter_map(|(key, days)| Some(((*days)?, *key))).min();
    for (key, days) in bodies.into_iter().chain(bounds).chain([("audit_days", given.audit_days)]) {
        let problem = match (days, bound) {
            (Some(days), _) if !(1..=DAYS_MAX).contains(&days) => {
                format!("must be 1 to {DAYS_MAX}, found {days}; omit it to keep everything")
            }
            (Some(days), Some((most, by))) if days > most && bodies.iter().any(|(body, _)| *body == key) => {
                format!("is longer than {by} ({most}), after which nothing can be read; shorten it, or raise {by}")
            }
            _ => continue,
        };
        faults.add(&at.then(key), &format!("tenant.retention.{key}"), problem);
    }
    let time = |days: Option<u32>| days.map(|days| Millis::from_secs(u64::from(days) * 86_400));
    let mut kept = Retention::default();
    kept.messages = time(given.messages_days.or(bound.map(|(days, _)| days)));
    kept.files = time(given.files_days).or(kept.messages);
    kept.recordings = time(given.recordings_days).or(kept.files);
    // Where messages have a limit, so have the other two.
    kept.keys = time(given.keys_days).or(kept.messages.and(kept.messages.max(kept.files).max(kept.recordings)));
    (kept.records, kept.audit) = (time(given.records_days), time(given.audit_days));
    kept
}
