//! What a desk reads beside its claims: the versions of the agent's lists, and the other conversations of a customer.

use super::{Cells, NodeHandle};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use tidegate_core::tenant::ContactStatus;
use tidegate_core::{LinkedView, Tenant};
use tidegate_model::Timestamp;
use tidegate_model::call::party;
use tidegate_model::identity::{Evidence, LINKED_MAX};
use tidegate_model::ids::{AccountId, ConversationId, CustomerId, SeatId, TenantId};
use tidegate_model::output::Item;
use tidegate_model::port::{BoxFuture, Ingress as _, PortError, TranscriptItem};

/// A change further down the unassigned list is not announced.
const UNASSIGNED_WATCHED: usize = 100;

/// The version of something that an agent has outside the log.
pub(super) type SeatVersion = Arc<dyn Fn(TenantId, SeatId) -> u64 + Send + Sync>;

/// Announces a change of `version` to an agent's desk as a change of their list "mine". It must not block. Only the first call counts.
pub fn watch_with_lists(cells: &Cells, version: impl Fn(TenantId, SeatId) -> u64 + Send + Sync + 'static) {
    let version: SeatVersion = Arc::new(version);
    cells.all().iter().for_each(|part| drop(part.inner.beside_lists.set(Arc::clone(&version))));
}

/// The times at which a customer id, such as a phone number's, left one of its holders.
pub(super) type HolderChanges = Arc<dyn Fn(TenantId, CustomerId) -> BoxFuture<Result<Vec<Timestamp>, PortError>> + Send + Sync>;

/// Keeps the calls of a number's other holders from the desk. Only the first call counts.
pub fn separate_holders_with(
    cells: &Cells,
    changes: impl Fn(TenantId, CustomerId) -> BoxFuture<Result<Vec<Timestamp>, PortError>> + Send + Sync + 'static,
) {
    let changes: HolderChanges = Arc::new(changes);
    cells.all().iter().for_each(|part| drop(part.inner.holder_changes.set(Arc::clone(&changes))));
}

/// See [`SeatPort::list_versions`](tidegate_model::port::SeatPort::list_versions).
pub(super) fn list_versions(machine: &Tenant, seat: SeatId) -> (u64, u64) {
    let unassigned = machine.unassigned_for(seat, UNASSIGNED_WATCHED).into_iter().map(|(_, status)| status);
    (version(machine.assigned_to(seat).into_iter()), version(unassigned))
}

fn version(list: impl Iterator<Item = ContactStatus>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for status in list {
        (status.contact().0, status.n(), status.state().slug(), status.queue().0).hash(&mut hasher);
    }
    hasher.finish()
}

impl NodeHandle {
    /// The customer's other conversations, for the agent who serves or keeps this one: those that are linked to it, and for a call
    /// the latest other calls of that number's holder.
    pub(super) async fn other_conversations(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
    ) -> Result<Vec<LinkedView>, PortError> {
        let found =
            self.query(tenant, move |machine| Some((machine.linked_for(seat, conversation)?, machine.conversation(conversation))));
        let (mut others, view) = found.await?.ok_or(PortError::Unknown)?;
        let Some(customer) = view.map(|view| view.customer).filter(|customer| !customer.is_none()) else { return Ok(others) };
        let Some(began) = self.call_time(tenant, conversation).await? else { return Ok(others) };
        let changes = match self.inner.holder_changes.get() {
            Some(changes) => changes(tenant, customer).await?,
            None => Vec::new(),
        };
        let is_same_holder = |at: Timestamp| changes.iter().all(|change| (at <= *change) == (began <= *change));
        for other in self.conversations_of(tenant, customer).await?.into_iter().take(LINKED_MAX) {
            let is_new = other != conversation && others.iter().all(|known| known.conversation != other);
            // Anybody can claim a caller ID, so it opens nothing but calls.
            if is_new && self.call_time(tenant, other).await?.is_some_and(is_same_holder) {
                let resident = self.query(tenant, move |machine| machine.conversation(other)).await?;
                let account = resident.map_or(AccountId::NONE, |view| view.account);
                others.push(LinkedView { conversation: other, account, by: vec![Evidence::Phone] });
            }
        }
        Ok(others)
    }

    /// When a conversation began, if it began as a call with a number.
    async fn call_time(&self, tenant: TenantId, conversation: ConversationId) -> Result<Option<Timestamp>, PortError> {
        let has_number = |item: &TranscriptItem| {
            matches!(item.item, Item::Call { .. }) && std::str::from_utf8(&item.body).is_ok_and(|text| !party(text).0.is_empty())
        };
        match self.any_transcript(tenant, conversation, 0, 1).await {
            Err(PortError::Unknown) => Ok(None),
            items => Ok(items?.into_iter().find(has_number).map(|item| item.at)),
        }
    }
}
