//! Makes the directory of a cluster's last node the start of a new cluster, in place.

use super::removals::{self, LaterRemovals};
use super::{epoch, log_of, refuse_unfinished};
use anyhow::{Context, ensure};
use std::path::{Path, PathBuf};
use tidegate_journal::RealDisk;
use tidegate_router::documents;
use tidegate_store::records::RECORD_LOG;

/// Makes a stopped node the only voter of its cluster. `entropy` tells the new cluster from the former one.
pub fn rebuild(dir: &Path, entropy: u64) -> anyhow::Result<()> {
    rebuild_with_removals(dir, &[], entropy).map(drop)
}

/// The same, with the removals in some files of later copies.
pub fn rebuild_with_removals(dir: &Path, later: &[PathBuf], entropy: u64) -> anyhow::Result<LaterRemovals> {
    refuse_unfinished(dir)?;
    let (log, path) = log_of(dir);
    ensure!(!log.is_empty(), "{} is not the data directory of a cluster node", dir.display());
    // The lock refuses a running node.
    let disk = RealDisk::open(&path).with_context(|| format!("{} cannot be used", path.display()))?;
    tidegate_replica::refound(disk.clone(), entropy).context("the cluster cannot be rebuilt from this node")?;
    // Its records then begin a new log too.
    let records = dir.join(documents::DIRECTORY).join(RECORD_LOG);
    if records.exists() {
        std::fs::remove_dir_all(&records).with_context(|| format!("{} cannot be removed", records.display()))?;
    }
    // The lost nodes may have acknowledged more than this one has, as after a backup.
    epoch::mark(dir, 0)?;
    removals::take(dir, later)
}
