//! A running node: its cells, the actors around them, admission control, queue positions, statistics, attachments, webhooks and traces.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod retry;

pub mod actors;
pub mod admission;
pub mod behaviour;
pub mod blobs;
mod commit;
mod gauges;
pub mod node;
pub mod queue_position;
#[doc(hidden)]
pub mod shares;
pub mod statistics;
pub mod traces;

pub use tidegate_webhook as webhook;

/// Shared with Tidegate's other crates, and not part of the interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::commit::{commit, set_commit};
    pub use crate::node::archive::{ReadRights, Reader};
    pub use crate::node::blocking::{block_with, is_any_blocked};
    pub use crate::node::erase::{erase_conversation, tickets_in};
    pub use crate::node::lifecycle::{recheck_connections, refuse_inactive_with};
    pub use crate::node::removal::{delete_state, remove_stored};
    pub use crate::node::seat_views::{separate_holders_with, watch_with_lists};
    pub use crate::node::sent::report_sent_to;
    pub use crate::node::tenants::can_reserve_conversations;
    pub use crate::node::transfer::{ReadOtherShard, former_events, keep_policy_text, read_other_shards_with};
    pub use crate::node::transfer::{remove_departed, reserve_home, save_webhooks};
    use std::collections::BTreeMap;
    use tidegate_core::Ledger;
    use tidegate_core::tenant::QueueView;
    use tidegate_model::{AccountId, TenantId};

    /// Replaces a tenant's recent statistics by those of outputs which were decided before this process started.
    pub fn recall_statistics(
        tallies: &crate::statistics::Tallies,
        tenant: TenantId,
        outputs: &[(tidegate_model::time::Timestamp, tidegate_model::output::Output)],
    ) {
        tallies.recall(tenant, outputs);
    }

    /// As `SeatPort::watch`, for a desk that has been told `memory`: it is told only what differs.
    pub fn watch_desk(
        cells: &crate::node::Cells,
        key: crate::actors::SeatKey,
        sink: std::sync::Arc<dyn tidegate_model::port::SeatSink>,
        memory: std::sync::Arc<parking_lot::Mutex<tidegate_model::internal::Told>>,
    ) -> Box<dyn tidegate_model::port::Watch> {
        cells.watch_desk(key, sink, memory)
    }

    /// Whether a conversation has an open contact, so that admission control lets its customer pass.
    pub fn has_contact(cells: &crate::node::Cells, tenant: TenantId, conversation: tidegate_model::ConversationId) -> bool {
        cells.of(tenant).live().has_contact(tenant, conversation)
    }

    pub use crate::admission::waiting_line::Turn;

    /// How far an inbox's waiting line has come, if it has one.
    pub fn waiting_turn(admission: &crate::admission::Admission, tenant: TenantId, account: AccountId) -> Option<Turn> {
        admission.turn(tenant, account)
    }

    /// Counts an attempt of a visitor whose turn has come. These attempts set the line's pace.
    pub fn count_called(admission: &crate::admission::Admission, tenant: TenantId, account: AccountId) {
        admission.count_called(tenant, account);
    }

    /// Gives a tenant a weight and priority accounts. Without a weight it is never refused, unless it was listed at the start.
    pub fn set_admission_share(
        admission: &crate::admission::Admission,
        tenant: TenantId,
        weight: Option<u32>,
        priority: &[AccountId],
    ) {
        admission.set_share(tenant, weight, priority);
    }

    /// Makes the queues' lengths add up to the ledger's waiting contacts. A tenant's own lengths leave out those that are set
    /// aside, for instance for an assignee who is signed out. O(queues).
    pub fn add_set_aside(live: &crate::actors::Live, tenant: TenantId, ledger: &Ledger, queues: &mut [QueueView]) {
        if queues.iter().map(|queue| u64::from(queue.waiting)).sum::<u64>() < ledger.waiting + ledger.in_offer {
            live.add_set_aside(tenant, queues);
        }
    }

    /// When the longest current wait of each queue began. A transfer begins a new wait.
    pub fn earliest_entries(
        live: &crate::actors::Live,
        tenant: TenantId,
    ) -> Vec<(tidegate_model::QueueName, tidegate_model::Timestamp)> {
        live.earliest_entries(tenant)
    }

    /// When a waiting contact's current wait began.
    pub fn entered_at(
        live: &crate::actors::Live,
        tenant: TenantId,
        conversation: tidegate_model::ConversationId,
    ) -> Option<tidegate_model::Timestamp> {
        live.entered_at(tenant, conversation)
    }

    /// How many of each account's contacts in service are pending or snoozed.
    pub fn pending_by_account(live: &crate::actors::Live, tenant: TenantId) -> BTreeMap<AccountId, u32> {
        live.pending_by_account(tenant)
    }

    /// A task's reference and attributes as of its conversation's item `n`.
    pub async fn task_data_from(
        node: &crate::node::NodeHandle,
        tenant: TenantId,
        (conversation, contact): (tidegate_model::ConversationId, tidegate_model::ContactId),
        n: u32,
    ) -> WithOwnId {
        node.task_data_from(tenant, conversation, contact, n).await
    }

    /// A contact's newest data. With `reference`, data that has another one counts as none.
    pub async fn task_with_own_id(
        node: &crate::node::NodeHandle,
        tenant: TenantId,
        contact: (tidegate_model::ConversationId, tidegate_model::ContactId),
        reference: Option<&str>,
    ) -> WithOwnId {
        node.task_with_own_id(tenant, contact, reference).await
    }

    pub use crate::node::tasks::{WithOwnId, body_with_own_id, own_id_in};

    pub use crate::actors::dispatch::Outputs;
    pub use crate::node::growth::grow_tenant;

    /// A cell's items, decisions, agents' notices and ended contacts from now on.
    pub fn subscribe(node: &crate::node::NodeHandle) -> tokio::sync::broadcast::Receiver<Outputs> {
        node.live().subscribe()
    }

    /// Creates a tenant in the cell that a configuration names.
    pub async fn create_tenant_in(
        cells: &crate::node::Cells,
        cell: tidegate_model::CellId,
        config: crate::node::TenantConfig,
    ) -> Result<bool, crate::node::CreateTenantError> {
        cells.create_in(config, cells.get(cell)).await
    }
}
