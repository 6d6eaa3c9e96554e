//! The keys of `[[tenant.form]]`, and the check of a guided form from the file or the API.

use super::check::Faults;
use super::file::Tenant;
use super::layers::Path as Field;
use super::tenant_limits::{report, table_check};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_answers::form::{Form, Forms};
use tidegate_channels::channel::Check;
use tidegate_core::policy::WholePolicy;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_router::node::TenantConfig;

/// A guided form: questions whose answers choose a queue and a class.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FormSettings {
    /// Its name, which FAQ entries use: letters, digits, _ and -.
    pub(crate) name: String,
    /// Its TOML file; relative to this file.
    pub(crate) file: PathBuf,
}

/// The forms of a tenant in the file. `config` is what was read of the tenant, if its policy is valid.
pub(super) fn read_forms(
    base: &Path,
    tenant: &Tenant,
    at: &Field,
    config: Option<&TenantConfig>,
    faults: &mut Faults<'_>,
) -> Forms {
    let text = config.and_then(|config| config.policy.as_ref()).filter(|_| !tenant.form.is_empty());
    let policy = text.and_then(|policy| WholePolicy::parse(&policy.file, &policy.text).ok());
    let mut forms: Vec<Arc<Form>> = Vec::new();
    for (index, settings) in tenant.form.iter().enumerate() {
        let mut table = table_check(tenant, base, policy.as_ref());
        if tenant.form[..index].iter().any(|other| other.name == settings.name) {
            table.error("name", "must be unique within the tenant");
        }
        let form = check(settings, &mut table);
        for queue in form.iter().flat_map(|form| form.start_in()) {
            if let Some(other) = forms.iter().find(|other| other.start_in().contains(queue)) {
                table.error("file", format!("start_in: the form \"{}\" already starts in queue \"{queue}\"", other.name()));
            }
        }
        forms.extend(form);
        report(&table, &at.then("form").at(index), &format!("form \"{}\"", settings.name), faults);
    }
    forms.into_iter().collect()
}

/// One form. The result does not depend on the policy, which may change while it is in force.
pub(crate) fn check(settings: &FormSettings, check: &mut Check<'_>) -> Option<Arc<Form>> {
    let name = &settings.name;
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.chars().all(|letter| letter.is_alphanumeric() || "_-".contains(letter))
    {
        check.error("name", format!("must be 1 to {NAME_BYTES_MAX} bytes of letters, digits, _ and -"));
    }
    let file = check.file("file", &settings.file)?;
    let bytes = file.read().map_err(|error| check.error("file", format!("{file}: {error}"))).ok()?;
    let (findings, form) = match Form::read(name, &bytes) {
        Ok(form) => (form.findings(check.policy), Some(form)),
        Err(findings) => (findings, None),
    };
    for finding in findings {
        let list = if finding.is_error { &mut check.errors } else { &mut check.warnings };
        list.push(("file".to_owned(), format!("{file}: {finding}")));
    }
    form.filter(|_| check.errors.is_empty()).map(Arc::new)
}
