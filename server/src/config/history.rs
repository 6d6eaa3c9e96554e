//! The `[history]` section and each tenant's `[tenant.retention]`.

use super::check::Faults;
use super::file::File;
use super::layers::Path as Field;
use super::tenant_limits::{check_retention, report, table_check};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tidegate_history::{Database, Settings, follow_password_file, password_in};
use tidegate_model::TenantId;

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
        let read = super::encoding::read_utf8(&path).map(|text| password_in(&text).to_owned());
        follow_password_file(&mut settings, path.clone());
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
        let mut check = table_check(tenant, base, None);
        let checked = check_retention(&tenant.retention, &mut check).unwrap_or_default();
        report(&check, &at, "tenant.retention", faults);
        settings.retention.insert(TenantId(tenant.id), checked.kept(tenant.quotas.as_ref()));
    }
    settings
}
