//! Copies the keys that another node has newer, by narrowing each differing bucket down to ranges of a few keys.
//!
//! Requests, answers and memory are bounded, and the keys sent are proportional to the difference.

use super::{Asked, Kind, PATIENCE, Told};
use crate::Cluster;
use tidegate_model::NodeId;
use tidegate_store::keys::KeyRange;

/// Ranges in one request.
pub(super) const RANGES_MAX: usize = 32;

impl Cluster {
    /// Copies what differs in these buckets; nothing when the other node did not answer to the end.
    pub(super) async fn copy_differing_keys(&self, peer: NodeId, buckets: &[usize]) -> Option<()> {
        // Depth first, which keeps this list short.
        let mut open: Vec<_> = buckets.iter().copied().map(KeyRange::bucket).collect();
        while !open.is_empty() {
            let ranges = open.split_off(open.len().saturating_sub(RANGES_MAX));
            let theirs = match self.ask_depot(peer, &Asked::KeyRanges(ranges.clone()), PATIENCE).await? {
                Told::KeyRanges(theirs) if theirs.len() == ranges.len() => theirs,
                _ => return None,
            };
            let keys = self.inner.depot.keys()?.clone();
            let (listed, next) = tokio::task::spawn_blocking(move || keys.compare(&ranges, theirs)).await.ok()?.ok()?;
            self.keep_copies(peer, Kind::Keys, listed).await?;
            open.extend(next);
        }
        Some(())
    }
}
