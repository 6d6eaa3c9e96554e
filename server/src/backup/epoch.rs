//! Ends all desk tokens with a restore. Seats count their agents from the backup on again, so a later token would open somebody else's.

use crate::system::random;
use anyhow::Context;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use tidegate_feature::internal::kinds;
use tidegate_model::TenantId;
use tidegate_router::documents::{Document, DocumentError, Documents};

/// Stands in a restored data directory until its first start.
pub(super) const RESTORED: &str = "restored";
/// The document belongs to the node, and so to no tenant.
const PLACE: (TenantId, &str) = (TenantId(0), "epoch");

/// A random number that desk tokens carry from the last restore on. It is a document, so that a cluster shares it.
#[derive(Serialize, Deserialize)]
struct Epoch(u64);

impl Document for Epoch {
    const KIND: u8 = kinds::DESK_EPOCH.number;
    const COUNT_MAX: usize = 1;
}

/// Begins a new epoch at the first start after a restore. Returns what reads the current one; it is zero before any restore.
pub fn token_epoch(dir: &Path, documents: &Arc<Documents>) -> anyhow::Result<Arc<dyn Fn() -> u64 + Send + Sync>> {
    let mark = dir.join(RESTORED);
    if mark.exists() {
        let bytes = random()?;
        let epoch = Epoch(u64::from_le_bytes(std::array::from_fn(|at| bytes[at])).max(1));
        documents.update(PLACE.0, PLACE.1, |_| Ok::<_, DocumentError>(Some(epoch))).context("desk tokens cannot be ended")?;
        std::fs::remove_file(&mark).with_context(|| format!("{} cannot be removed", mark.display()))?;
    }
    let documents = Arc::clone(documents);
    Ok(Arc::new(move || documents.get::<Epoch>(PLACE.0, PLACE.1).map_or(0, |epoch| epoch.0)))
}
