//! Shared with other Tidegate crates only; not covered by the compatibility promise.

pub use crate::growth::{GrowthError, replicate_log};
pub use crate::placement::check_placement;
pub use crate::records::{RecordError, RecordLock, RecordStore, TRIES, keep_records};
pub use crate::stores::documents::{Relay, Written, read_document_as_leader, relay_writes, write_document_as_leader};
pub use crate::stores::files::{DraftStore, discard_drafts, drafts, share_drafts};
pub use crate::stores::keys::erase_alone;
pub use crate::stores::notes::replicate_notes;
pub use crate::stores::transfer::{Differing, Feed, Listing, Transfer, catch_up_on_stores};
pub use crate::stores::webhooks::{hooks_of, replicate_hooks};
pub use crate::transfer::{Export, Residence, arrivals, follow_directory, was_only_in_first_shard};
pub use crate::upgrade::too_old;

use tidegate_model::NodeId;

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
