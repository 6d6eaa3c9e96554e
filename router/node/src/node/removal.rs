//! Removes a channel account, or everything that the cells hold of deleted tenants. Every step can be repeated.

use super::{Cells, NodeHandle};
use std::collections::BTreeSet;
use std::io;
use tidegate_core::tenant::ACCOUNT_REMOVAL;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, Millis, TenantId};
use tidegate_store::replicated::Shelf;

/// Removes the files of tenants. Blocking.
pub(crate) type RemoveFiles = Box<dyn Fn(&BTreeSet<TenantId>) -> io::Result<()> + Send + Sync>;

/// Logs the deletion of tenants' routing state, and returns once this node has applied it.
///
/// # Errors
/// A cell has no leader, or did not take the entry.
pub async fn delete_state(cells: &Cells, tenants: &BTreeSet<TenantId>) -> Result<(), PortError> {
    for tenant in not_deleted(cells, tenants).await? {
        match cells.of(tenant).submit(tenant, &Input::Admin(Admin::Delete)).await {
            Ok(_) | Err(PortError::Deleted) => {}
            Err(error) => return Err(error),
        }
    }
    if not_deleted(cells, tenants).await?.is_empty() { Ok(()) } else { Err(PortError::Busy { retry_after: Millis(250) }) }
}

async fn not_deleted(cells: &Cells, tenants: &BTreeSet<TenantId>) -> Result<Vec<TenantId>, PortError> {
    // A node that is behind may not even know of a tenant yet.
    if let Some(cluster) = cells.first().cluster() {
        cluster.catch_up_all().await?;
    }
    Ok(tenants.iter().copied().filter(|tenant| !cells.is_deleted(*tenant) && cells.of(*tenant).has_tenant(*tenant)).collect())
}

/// Removes this node's webhooks, account notes, files, keys, transcript index and events of tenants whose state is deleted.
///
/// # Errors
/// A disk's, or that a webhook could not be removed.
pub async fn remove_stored(cells: &Cells, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
    for node in cells.all() {
        if let Some(webhooks) = node.webhooks() {
            for hook in webhooks.all().into_iter().map(|hook| hook.subscription) {
                if tenants.contains(&hook.tenant) {
                    webhooks.remove(hook.tenant, hook.id).await.map_err(|error| io::Error::other(error.to_string()))?;
                }
            }
        }
        let (part, tenants) = (node.clone(), tenants.clone());
        node.inner.runtime.spawn_blocking(move || part.remove_from_disk(&tenants)).await.map_err(io::Error::other)??;
    }
    Ok(())
}

impl NodeHandle {
    /// Names who removes deleted tenants' files; once.
    pub(crate) fn remove_files_with(&self, remove: RemoveFiles) {
        let _already = self.inner.remove_files.set(remove);
    }

    fn remove_from_disk(&self, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
        self.keys().map_or(Ok(()), |keys| keys.remove_tenants(tenants))?;
        self.inner.remove_files.get().map_or(Ok(()), |remove| remove(tenants))?;
        self.cell().transcripts().remove_tenants(|tenant| tenants.contains(&tenant));
        self.cluster().map_or(Ok(()), |cluster| cluster.remove_notes_and_hooks(tenants))?;
        self.events().map_or(Ok(()), |events| tidegate_store::events::remove_events(events, tenants).map_err(io::Error::other))
    }

    /// Removes a channel account, which frees its place, and returns whether it is gone. An account with an open contact or an unsent
    /// reply stays, unless `force` is set: then its contacts are cancelled and its replies end as undelivered.
    ///
    /// # Errors
    /// The log did not take the entry.
    pub async fn remove_account(&self, tenant: TenantId, account: AccountId, force: bool) -> Result<bool, PortError> {
        let removal = if force { Admin::CloseAccount { account } } else { Admin::Account { account, profile: ACCOUNT_REMOVAL } };
        let outcome = self.submit(tenant, &Input::Admin(removal)).await?;
        Ok(matches!(outcome, Outcome::Done { .. } | Outcome::Refused(Refusal::UnknownAccount)))
    }
}
