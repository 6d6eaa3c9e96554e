//! Checks the keys in a backup: no key file is missing, and a copy replaces another only if it loses no key.

use super::manifest::{Holds, Manifest};
use super::{DATA, KEYS};
use crate::data_dir;
use anyhow::{Context, ensure};
use std::path::Path;
use tidegate_journal::RealDisk;
use tidegate_model::CellId;
use tidegate_router::keys::{KeysError, Listing};

/// The keys of one cell in `copy`, a copy of the data directory `data`; none if it has none.
fn listing(copy: &Path, data: &Path, cell: CellId) -> Result<Option<Listing>, KeysError> {
    let [keys, original] = [copy, data].map(|dir| data_dir::of(dir, cell).join(KEYS));
    if !keys.is_dir() {
        return Ok(None);
    }
    // A wrap key that is a link is not copied.
    let wrap = if keys.join("wrap.key").exists() { &keys } else { &original };
    Listing::read(&RealDisk::beside(&keys)?, &RealDisk::beside(wrap)?, data.join("cluster").is_dir()).map(Some)
}

/// Refuses a new backup of `data` from which no node could start, or which lacks keys that the backup `former` has.
pub fn check_keys(backup: &Path, former: Option<&Path>, data: &Path) -> anyhow::Result<()> {
    data_dir::inventory::check_readable(data)?;
    let copy = backup.join(DATA);
    let mut cells = data_dir::all(data);
    cells.extend(former.into_iter().flat_map(|former| data_dir::all(&former.join(DATA))));
    cells.sort_unstable();
    cells.dedup();
    for cell in cells {
        let keys = data_dir::of(data, cell).join(KEYS);
        let shown = keys.display();
        ensure!(crate::data_dir::keys::lost(data, cell).is_none(), "{shown} is missing: restore it before you back up");
        let new = match listing(&copy, data, cell) {
            // The user who backs up may have no access to a wrap key that is kept elsewhere, and nothing is being replaced.
            Err(KeysError::Wrap | KeysError::Disk(_)) if former.is_none() && keys.join("wrap.key").is_symlink() => continue,
            new => new.with_context(|| format!("the keys in {shown} cannot be backed up"))?,
        };
        let Some(former) = former else { continue };
        let old = listing(&former.join(DATA), data, cell).with_context(|| {
            format!("the keys in {} cannot be read and were not replaced; give --keys a new directory", former.display())
        })?;
        let lost = old.map(|old| old.lost_in(&new.unwrap_or_default())).unwrap_or_default();
        let lost: Vec<_> = lost.iter().map(|(file, keys)| format!("{keys} in {file}")).collect();
        ensure!(
            lost.is_empty(),
            "{} was not replaced: it holds keys that {shown} lacks and has not erased: {}; restore them, or give --keys a new directory",
            former.display(),
            lost.join(", ")
        );
    }
    Ok(())
}

/// Refuses to replace a directory that is not a copy of keys: its files would be overwritten.
pub fn check_replaceable(former: &Path) -> anyhow::Result<()> {
    let refusal = || format!("{} is not a key directory written by `backup --keys`", former.display());
    ensure!(Manifest::read(former).with_context(refusal)?.holds == Holds::Keys, refusal());
    Ok(())
}
