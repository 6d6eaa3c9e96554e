//! The keys of a data directory: where they lie, and who may read that place.
//!
//! They lie in `keys/` beside the log, for their owner's eyes alone. A copy of the log without that directory is of no use to whoever finds
//! it; a copy with it can be read until the copy is gone, too.

use anyhow::Context;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use tidegate_journal::RealDisk;
use tidegate_router::blobs::wall_clock;
use tidegate_router::keys::{Found, Keys};

fn directory(dir: &Path) -> PathBuf {
    dir.join("keys")
}

/// Opens the keys of a node that starts, and makes them where there are none. One among others has them in common with those.
pub fn open(dir: &Path, is_member: bool) -> anyhow::Result<Keys> {
    let place = directory(dir);
    if !place.exists() {
        DirBuilder::new().mode(0o700).create(&place).with_context(|| format!("{} cannot be created", place.display()))?;
    }
    let disk = RealDisk::open(&place).with_context(|| format!("{} cannot be used", place.display()))?;
    let opened = if is_member { Keys::open_shared(disk, wall_clock()) } else { Keys::open(disk, wall_clock()) };
    let (keys, Found { keys: count, broken }) = opened.with_context(|| place.display().to_string())?;
    if broken > 0 {
        tracing::error!(
            broken,
            keys = count,
            "some keys are damaged: messages encrypted with them cannot be read; restore them from a backup"
        );
    }
    Ok(keys)
}

/// The keys beside a stopped node's log; nothing when it has none, and nothing is made by looking.
pub fn beside(dir: &Path) -> anyhow::Result<Option<Keys>> {
    directory(dir).is_dir().then(|| open(dir, dir.join("cluster").is_dir())).transpose()
}
