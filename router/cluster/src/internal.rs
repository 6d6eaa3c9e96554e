//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::growth::{GrowthError, replicate_log};
pub use crate::placement::check_placement;
pub use crate::records::{Mode, RecordError, RecordLock, RecordStore, TRIES, keep_records};
pub use crate::stores::documents::{Relay, Written, read_document_as_leader, relay_writes, write_document_as_leader};
pub use crate::stores::files::{DraftStore, discard_drafts, drafts, share_drafts};
pub use crate::stores::keys::erase_alone;
pub use crate::stores::notes::replicate_notes;
pub use crate::stores::transfer::{Differing, Feed, Listing, Transfer, catch_up_on_stores};
pub use crate::stores::webhooks::{hooks_of, replicate_hooks};
pub use crate::transfer::{Export, Residence, arrivals, follow_directory, was_only_in_first_shard};

use crate::ClusterConfig;
use tidegate_cell::cell::{ENTRY_BYTES_MAX, Retain};
use tidegate_cell::internal::CellBuilder;
use tidegate_core::SEM_VERSION;
use tidegate_model::NodeId;

/// As [`ClusterConfig::new`], for a cell's whole configuration.
#[must_use]
pub fn config_for_cell(nodes: Vec<NodeId>, me: NodeId, entropy: u64, cell: &CellBuilder) -> ClusterConfig {
    let mut log = tidegate_replica::Config::new(me, entropy);
    log.journal.segment_bytes = cell.segment_bytes();
    log.journal.max_payload_bytes = (ENTRY_BYTES_MAX as u32).min(cell.segment_bytes() / 2);
    log.retain = match cell.retain() {
        Retain::All => tidegate_replica::Retain::All,
        Retain::Bytes(bytes) => tidegate_replica::Retain::Bytes(bytes),
    };
    log.limits.parts = log.limits.parts.max(cell.batch_entries());
    // A batch may be longer than it should by its last entry.
    log.limits.record_bytes = log.limits.record_bytes.max(cell.batch_bytes() + 2 * ENTRY_BYTES_MAX);
    ClusterConfig { nodes, log, decides: SEM_VERSION, placement: None }
}

/// Removes the notes and webhooks of deleted tenants from this node. Blocking.
pub fn remove_notes_and_hooks(
    cluster: &crate::Cluster,
    tenants: &std::collections::BTreeSet<tidegate_model::TenantId>,
) -> std::io::Result<()> {
    cluster.remove_notes_and_hooks(tenants)
}

/// Whether another node answers as a member of a group.
pub async fn is_member(transport: &dyn crate::Transport, node: NodeId) -> bool {
    use crate::messages::{Answer, Question, read, write};
    use tidegate_model::wire::{Request, ServiceId};
    let request = Request { service: ServiceId::Control, cell: crate::FIRST, body: write(&Question::Member) };
    let answer = transport.request(node, request, tidegate_model::Millis(1_000)).await;
    matches!(answer.ok().and_then(|answer| read(&answer).ok()), Some(Answer::Member(true)))
}
