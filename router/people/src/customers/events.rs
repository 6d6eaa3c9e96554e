//! Logs what has happened to customers, so that event streams and webhooks report it.

use super::Directory;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{CustomerChange, Outcome};
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_node::node::NodeHandle;

/// Call it once the change is durable, and before it is acknowledged.
pub async fn announce(
    node: &NodeHandle,
    tenant: TenantId,
    change: CustomerChange,
    customer: CustomerId,
    conversation: ConversationId,
) {
    match node.submit(tenant, &Input::Admin(Admin::Customer { change, customer, conversation })).await {
        Ok(Outcome::Done { .. }) => {}
        failure => tracing::error!(%tenant, ?change, ?failure, "a customer has changed, but the event was not logged"),
    }
}

impl Directory<'_> {
    /// Reports a change of a record, which is new unless it `was_saved`.
    pub(super) async fn announce(&self, id: u64, was_saved: bool) {
        let change = match self.index.record(id) {
            Ok(None) => CustomerChange::Removed,
            _ if was_saved => CustomerChange::Updated,
            _ => CustomerChange::Created,
        };
        announce(self.node(), self.tenant, change, CustomerId(id), ConversationId::NONE).await;
    }
}
