//! The `[admission]` section and the tenants' shares: when a node counts as overloaded, and whose new customers it takes then.

use super::check::Faults;
use super::file::File;
use super::layers::Path as Field;
use super::tenant_limits::{check_quotas, report, table_check};
use crate::channels::Accounts;
use crate::suggest::unknown;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::time::Duration;
use tidegate_model::TenantId;
use tidegate_router::admission::AdmissionConfig;

/// Admission control. While either delay stays above its limit, the node lowers the rate at which it takes new customers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AdmissionSettings {
    /// Whether an overloaded node refuses new customers. The delays are measured either way.
    pub enabled: bool,
    /// How long a task may wait for the network runtime, in milliseconds: 1 to 10000.
    #[schemars(range(min = 1, max = 10_000))]
    pub runtime_delay_ms: u32,
    /// How long an input may wait for its answer, in milliseconds: 1 to 10000. Keep it well above the time of a commit.
    #[schemars(range(min = 1, max = 10_000))]
    pub input_delay_ms: u32,
    /// New customers that each tenant may bring in a second, however late the node is: 1 to 1000000.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub min_per_second: u32,
}

impl Default for AdmissionSettings {
    fn default() -> Self {
        let AdmissionConfig { enabled, runtime_delay, input_delay, min_per_second, .. } = AdmissionConfig::default();
        let (runtime_delay_ms, input_delay_ms) = (runtime_delay.as_millis() as u32, input_delay.as_millis() as u32);
        Self { enabled, runtime_delay_ms, input_delay_ms, min_per_second }
    }
}

/// Reports values that are out of range and accounts that do not exist.
pub(super) fn read_admission(file: &File, accounts: &Accounts, faults: &mut Faults<'_>) -> AdmissionConfig {
    let (settings, mut config) = (file.admission, AdmissionConfig::default());
    let mut in_range = |at: Field, field: &str, found: u32, most: u32| {
        if !(1..=most).contains(&found) {
            faults.add(&at, field, format!("must be 1 to {most}, found {found}"));
        }
        found
    };
    let mut setting = |key, found, most| in_range(Field::key("admission").then(key), &format!("admission.{key}"), found, most);
    config.enabled = settings.enabled;
    config.runtime_delay = Duration::from_millis(setting("runtime_delay_ms", settings.runtime_delay_ms, 10_000).into());
    config.input_delay = Duration::from_millis(setting("input_delay_ms", settings.input_delay_ms, 10_000).into());
    config.min_per_second = setting("min_per_second", settings.min_per_second, 1_000_000);
    for (index, tenant) in file.tenant.iter().enumerate() {
        let at = Field::key("tenant").at(index).then("admission_weight");
        config.weights.insert(TenantId(tenant.id), in_range(at, "tenant.admission_weight", tenant.admission_weight, 1_000));
    }
    for (index, tenant) in file.tenant.iter().enumerate() {
        let own: Vec<_> = accounts.0.iter().map(|one| &one.account).filter(|account| account.tenant.0 == tenant.id).collect();
        for (place, name) in tenant.priority_accounts.iter().enumerate() {
            let named: Vec<_> = own.iter().filter(|account| account.name == *name).map(|one| (one.tenant, one.account)).collect();
            if named.is_empty() {
                let known: Vec<&str> = own.iter().map(|account| account.name.as_str()).collect();
                let at = Field::key("tenant").at(index).then("priority_accounts").at(place);
                faults.add(&at, "tenant.priority_accounts", unknown(name, &known));
            }
            config.priority_accounts.extend(named);
        }
        let Some(quotas) = &tenant.quotas else { continue };
        let mut check = table_check(tenant, Path::new(""), None);
        check_quotas(quotas, &mut check);
        if quotas.admission_weight.is_some() && tenant.admission_weight != 1 {
            check.error("admission_weight", "is also set in the tenant's own table; remove one");
        }
        report(&check, &Field::key("tenant").at(index).then("quotas"), "tenant.quotas", faults);
    }
    config
}
