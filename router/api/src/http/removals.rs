//! Repeats the erasures and removals that happened after the backup from which a node was restored.

use super::errors::to_problem;
use super::{Api, erase, names};
use tidegate_core::tenant::AccessChange;
use tidegate_http::Problem;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, CustomerId, SeatId, TenantId};
use tidegate_people::internal::{ERASED_REASON, Removal};
use tidegate_store::keys::Whom;

/// Whether the backup had the tenant.
async fn has_tenant(api: &Api, tenant: TenantId) -> Result<bool, Problem> {
    match api.node(tenant).query(tenant, |_| ()).await {
        Err(PortError::Unknown) => Ok(false),
        found => found.map(|()| true).map_err(|error| Problem::of_port(&error)),
    }
}

async fn repeat(api: &Api, tenant: TenantId, removal: &Removal) -> Result<(), Problem> {
    match removal {
        Removal::User { login, tenant } => api.people().repeat_user_removal(login, *tenant).await.map_err(to_problem),
        _ if !has_tenant(api, tenant).await? => Ok(()),
        Removal::Agent { seat, removals } => match api.seat_access(tenant, SeatId(*seat)).await? {
            (access, true) if access.removals == *removals => {
                Ok(api.change_access(tenant, SeatId(*seat), *removals, AccessChange::Remove).await?)
            }
            _ => Ok(()),
        },
        Removal::Erasure { customers, conversations, records, cancels } => {
            let conversations: Vec<_> = conversations.iter().copied().map(ConversationId).collect();
            let customers = customers.iter().map(|id| Whom::Customer(CustomerId(*id)));
            let whose: Vec<_> = customers.chain(conversations.iter().copied().map(Whom::Conversation)).collect();
            erase::erase_rows(api, tenant, &whose).await?;
            if *cancels {
                names::keep_reason(api, tenant, ERASED_REASON).await?;
            }
            api.directory(tenant)?.repeat_erasure(&conversations, records, *cancels).await.map_err(to_problem)
        }
    }
}

/// Repeats each one that is pending. One that fails stays so, and does not hold up the others.
pub fn repeat_removals(api: &Api) -> BoxFuture<Result<(), Problem>> {
    let api = api.clone();
    Box::pin(async move {
        let mut result = Ok(());
        for pending in api.people().pending_removals().map_err(to_problem)? {
            let repeated = match &pending.removal {
                Some(removal) => repeat(&api, pending.tenant, removal).await,
                None => {
                    tracing::error!(tenant = %pending.tenant, "a removal cannot be repeated: it was recorded under another secret");
                    Ok(())
                }
            };
            result = match repeated {
                Ok(()) => result.and(api.people().finish_removal(pending).await.map_err(to_problem)),
                failed => failed,
            };
        }
        result
    })
}
