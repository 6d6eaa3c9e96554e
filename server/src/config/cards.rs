//! Checks the cards that the file declares.

use super::check::Faults;
use super::file::Tenant;
use super::layers::Path as Field;
use super::tenant_limits::{report, table_check};
use std::path::Path;
use tidegate_ai_agents::CardRule;
use tidegate_core::policy::WholePolicy;
use tidegate_router::node::TenantConfig;

/// `config` is what was read of the tenant, if its policy is valid.
pub(super) fn check_cards(base: &Path, tenant: &Tenant, at: &Field, config: Option<&TenantConfig>, faults: &mut Faults<'_>) {
    let text = config.and_then(|config| config.policy.as_ref()).filter(|_| !tenant.card.is_empty());
    let policy = text.and_then(|policy| WholePolicy::parse(&policy.file, &policy.text).ok());
    for (index, settings) in tenant.card.iter().enumerate() {
        let mut check = table_check(tenant, base, policy.as_ref());
        if tenant.card[..index].iter().any(|other| other.name == settings.name) {
            check.error("name", "must be unique within the tenant");
        }
        CardRule::check(settings, &mut check);
        report(&check, &at.then("card").at(index), &format!("card \"{}\"", settings.name), faults);
    }
}
