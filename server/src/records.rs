//! Opens the documents of a data directory, and starts the record store.

use crate::upgrade::convert;
use anyhow::Context;
use std::path::Path;
use std::sync::Arc;
use tidegate_router::cluster::keep_records;
use tidegate_router::documents::WithRecords as _;
use tidegate_router::documents::{self, Documents};
use tidegate_router::node::Cells;

/// The documents of a data directory. A single node imports them at once, if it has not yet.
pub(crate) fn open(dir: &Path, is_alone: bool) -> anyhow::Result<Arc<Documents>> {
    let path = dir.join(documents::DIRECTORY);
    let documents = Documents::open(&path, crate::system::wall_ms).with_context(|| format!("{} cannot be read", path.display()))?;
    if is_alone {
        documents
            .ordered()
            .import(convert)
            .with_context(|| format!("{} cannot be imported into the record store", path.display()))?;
    }
    Ok(Arc::new(documents))
}

/// A node of a cluster does so together with the others, and is not ready until then.
pub(crate) fn start(cells: &Cells, documents: &Arc<Documents>, entropy: u64) {
    if let Some(cluster) = cells.first().cluster() {
        keep_records(cluster, Arc::clone(documents), convert, entropy);
    }
}
