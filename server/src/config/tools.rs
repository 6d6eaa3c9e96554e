//! Checks the tools that the file declares.

use super::check::Faults;
use super::file::Tenant;
use super::layers::Path as Field;
use super::tenant_limits::{report, table_check};
use std::path::Path;
use tidegate_model::TenantId;
use tidegate_tools::{FileTools, Tool};

pub(super) fn read_tools(base: &Path, tenants: &[Tenant], faults: &mut Faults<'_>) -> FileTools {
    let mut tools = FileTools::new();
    for (place, tenant) in tenants.iter().enumerate() {
        for (index, settings) in tenant.tool.iter().enumerate() {
            let mut check = table_check(tenant, base, None);
            if tenant.tool[..index].iter().any(|other| other.name == settings.name) {
                check.error("name", "must be unique among the tenant's tools");
            }
            tools.extend(Tool::check(settings, &mut check).map(|tool| (TenantId(tenant.id), tool)));
            report(&check, &Field::key("tenant").at(place).then("tool").at(index), &format!("tool \"{}\"", settings.name), faults);
        }
    }
    tools
}
