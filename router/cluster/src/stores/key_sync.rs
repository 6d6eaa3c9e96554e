//! Copies the keys that another node has newer, by narrowing each differing bucket down to ranges of a few keys.
//!
//! Requests, answers and memory are bounded, and the keys sent are proportional to the difference. A node of the first release knows
//! only whole buckets: it refuses the request, and it asks for buckets itself.

use super::{Asked, Kind, PATIENCE, Told};
use crate::Cluster;
use crate::messages::{packed, unpacked};
use tidegate_model::NodeId;
use tidegate_model::wire::{Refused, Request, ServiceId, WireError};
use tidegate_store::keys::KeyRange;

/// Ranges in one request.
pub(super) const RANGES_MAX: usize = 32;
/// An answer with whole buckets ends once it has this many keys.
pub(super) const BUCKET_KEYS: usize = 8_192;

/// How copying by ranges ended.
#[derive(PartialEq, Eq)]
pub(super) enum Copied {
    All,
    /// The other node does not know ranges.
    Unsupported,
}

impl Cluster {
    /// Copies what differs in these buckets; nothing when the other node did not answer to the end.
    pub(super) async fn copy_differing_keys(&self, peer: NodeId, buckets: &[usize]) -> Option<Copied> {
        // Depth first, which keeps this list short.
        let mut open: Vec<_> = buckets.iter().copied().map(KeyRange::bucket).collect();
        while !open.is_empty() {
            let ranges = open.split_off(open.len().saturating_sub(RANGES_MAX));
            let request = Request { service: ServiceId::Blob, cell: self.cell(), body: packed(&Asked::KeyRanges(ranges.clone())) };
            let theirs = match self.inner.transport.request(peer, request, PATIENCE).await.map(|answer| unpacked(&answer)) {
                Ok(Ok(Told::KeyRanges(theirs))) if theirs.len() == ranges.len() => theirs,
                Err(WireError::Refused(Refused::Invalid(_))) => return Some(Copied::Unsupported),
                _ => return None,
            };
            let keys = self.inner.depot.keys()?.clone();
            let (listed, next) = tokio::task::spawn_blocking(move || keys.compare(&ranges, theirs)).await.ok()?.ok()?;
            self.keep_copies(peer, Kind::Keys, listed).await?;
            open.extend(next);
        }
        Some(Copied::All)
    }
}
