//! Gives a running tenant a larger size. One entry does it, on every replica at the same place in the log.

use super::CreateTenantError::{self, NoMemory, Port};
use super::NodeHandle;
use super::tenants::can_reserve;
use std::cmp::Ordering;
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::Outcome;
use tidegate_model::port::PortError;
use tidegate_model::{TenantId, size};

/// Grows a tenant that is smaller than `wanted`. Returns how its size compared with `wanted` before.
///
/// # Errors
/// [`CreateTenantError`]. The tenant may have grown if the log did not answer; a second call is harmless.
pub async fn grow_tenant(node: &NodeHandle, tenant: TenantId, wanted: Limits) -> Result<Ordering, CreateTenantError> {
    let current = node.query(tenant, tidegate_core::Tenant::limits).await.map_err(Port)?;
    let order = current.conversations.cmp(&wanted.conversations);
    if order.is_ge() {
        return Ok(order);
    }
    let grown = size::grown(&current, &wanted);
    if !can_reserve(&grown) {
        return Err(NoMemory);
    }
    match node.submit(tenant, &Input::Admin(Admin::Limits(grown))).await.map_err(Port)? {
        Outcome::Done { .. } => {
            tracing::info!(tenant = tenant.0, size = size::name(&grown), "the tenant has grown");
            Ok(order)
        }
        // It has grown further meanwhile, or is moving.
        _ => Err(Port(PortError::AskAgain { leader: None })),
    }
}
