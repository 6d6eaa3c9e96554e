//! Carries erasures and removals to the features, and repeats those that happened after the backup from which a node was restored.

use super::errors::to_problem;
use super::{Api, erase, former_agents, names, webhooks};
use tidegate_core::tenant::AccessChange;
use tidegate_http::Problem;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, CustomerId, SeatId, TenantId};
use tidegate_people::{AgentKey, ERASED_REASON, Removal};
use tidegate_store::keys::Whom;

/// The records that the server's features keep about people.
pub trait FeatureRecords: Send + Sync {
    /// Erases those of these customers and conversations. It gives the conversations that each one named.
    fn erase(
        &self,
        tenant: TenantId,
        customers: Vec<CustomerId>,
        conversations: Vec<ConversationId>,
    ) -> BoxFuture<Result<Vec<Vec<ConversationId>>, Problem>>;

    /// Carries out any other removal, and counts the records that it has changed.
    fn remove(&self, tenant: TenantId, removal: Removal) -> BoxFuture<Result<usize, Problem>>;
}

/// Makes them part of every erasure. Only the first call counts.
pub fn attach_feature_records(api: &Api, records: Box<dyn FeatureRecords>) {
    api.inner.features.get_or_init(|| records);
}

/// Stores a removal that a feature has made, so that it outlives a restore.
pub fn note_removal(api: &Api, tenant: TenantId, removal: Removal) -> BoxFuture<()> {
    let api = api.clone();
    Box::pin(async move { api.people().note_removal(tenant, &removal).await })
}

pub(super) async fn in_features(api: &Api, tenant: TenantId, removal: Removal) -> Result<usize, Problem> {
    let Some(features) = api.inner.features.get() else { return Ok(0) };
    features.remove(tenant, removal).await
}

/// Removes the agent who has a seat after so many others, unless they have left. Returns whether the backup had them.
async fn remove_agent(api: &Api, AgentKey { tenant, seat, removals }: AgentKey) -> Result<bool, Problem> {
    let (access, exists) = api.seat_access(tenant, seat).await?;
    let is_present = exists && access.removals == removals;
    if is_present {
        api.change_access(tenant, seat, removals, AccessChange::Remove).await?;
    }
    Ok(is_present || removals < access.removals)
}

/// Whether the backup had the tenant.
async fn has_tenant(api: &Api, tenant: TenantId) -> Result<bool, Problem> {
    match api.node(tenant).query(tenant, |_| ()).await {
        Err(PortError::Unknown) => Ok(false),
        found => found.map(|()| true).map_err(|error| Problem::of_port(&error)),
    }
}

async fn repeat(api: &Api, tenant: TenantId, removal: &Removal) -> Result<(), Problem> {
    match removal {
        Removal::User { login, tenant, created_ms } => {
            api.people().repeat_user_removal(login, *tenant, *created_ms).await.map_err(to_problem)
        }
        Removal::Token { id } => api.people().repeat_revocation(id, u64::MAX).await.map_err(to_problem),
        Removal::TokenSecret { id, changed_ms } => api.people().repeat_revocation(id, *changed_ms).await.map_err(to_problem),
        _ if !has_tenant(api, tenant).await? => Ok(()),
        Removal::Agent { seat, removals } | Removal::FormerAgent { seat, removals } => {
            let agent = AgentKey { tenant, seat: SeatId(*seat), removals: *removals };
            if remove_agent(api, agent).await? && matches!(removal, Removal::FormerAgent { .. }) {
                former_agents::erase(api, agent).await?;
            }
            Ok(())
        }
        Removal::CampaignRow { .. } | Removal::RowsAt { .. } => in_features(api, tenant, removal.clone()).await.map(drop),
        Removal::Webhook { id } => webhooks::remove_again(api, tenant, *id).await,
        Removal::Erasure { customers, conversations, records, cancels } => {
            let conversations: Vec<_> = conversations.iter().copied().map(ConversationId).collect();
            let customers = customers.iter().map(|id| Whom::Customer(CustomerId(*id)));
            let whose: Vec<_> = customers.chain(conversations.iter().copied().map(Whom::Conversation)).collect();
            erase::erase_rows(api, tenant, &whose).await?;
            if *cancels {
                names::keep_reason(api, tenant, ERASED_REASON).await?;
            }
            api.directory(tenant)?.erase_exactly(&conversations, records, *cancels).await.map(drop).map_err(to_problem)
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
