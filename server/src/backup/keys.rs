//! The keys in a backup: no key file is missing, a copy replaces another only if it loses no key, and it keeps the keys of tenants that
//! have left its shard.

use super::manifest::{Holds, Manifest};
use super::taken::pour;
use super::{DATA, KEYS, top};
use crate::data_dir;
use anyhow::{Context, ensure};
use indicatif::ProgressBar;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use tidegate_journal::RealDisk;
use tidegate_model::{CellId, TenantId};
use tidegate_router::internal::backups::KeyFiles;
use tidegate_router::keys::{KeysError, Listing};

/// The keys of one cell in `copy`, a copy of the data directory `data`; none if it has none.
fn key_files(copy: &Path, data: &Path, cell: CellId) -> io::Result<Option<KeyFiles<RealDisk>>> {
    let [keys, original] = [copy, data].map(|dir| data_dir::of(dir, cell).join(KEYS));
    if !keys.is_dir() {
        return Ok(None);
    }
    // A wrap key that is a link is not copied.
    let wrap = if keys.join("wrap.key").exists() { &keys } else { &original };
    Ok(Some(KeyFiles { keys: RealDisk::beside(&keys)?, wrap: RealDisk::beside(wrap)? }))
}

/// The same, to be changed.
fn writable(copy: &Path, data: &Path, cell: CellId) -> io::Result<Option<KeyFiles<RealDisk>>> {
    let Some(files) = key_files(copy, data, cell)? else { return Ok(None) };
    Ok(Some(KeyFiles { keys: RealDisk::unlocked(data_dir::of(copy, cell).join(KEYS), 0o600)?, ..files }))
}

fn listing(copy: &Path, data: &Path, cell: CellId, is_shared: bool) -> Result<Option<Listing>, KeysError> {
    key_files(copy, data, cell)?.map(|files| Listing::read(&files.keys, &files.wrap, is_shared)).transpose()
}

/// Refuses a new backup of `data` from which no node could start, or which lacks keys that the backup `former` has.
pub fn check_keys(backup: &Path, former: Option<&Path>, data: &Path) -> anyhow::Result<()> {
    data_dir::inventory::check_readable(data)?;
    let is_shared = data.join("cluster").is_dir();
    for cell in data_dir::all(data) {
        let keys = data_dir::of(data, cell).join(KEYS);
        let shown = keys.display();
        ensure!(crate::data_dir::keys::lost(data, cell).is_none(), "{shown} is missing: restore it before you back up");
        match listing(&backup.join(DATA), data, cell, is_shared) {
            // The user who backs up may have no access to a wrap key that is kept elsewhere, and nothing is being replaced.
            Err(KeysError::Wrap | KeysError::Disk(_)) if former.is_none() && keys.join("wrap.key").is_symlink() => {}
            new => drop(new.with_context(|| format!("the keys in {shown} cannot be backed up"))?),
        }
    }
    former.map_or(Ok(()), |former| check_nothing_lost(backup, former, data, is_shared))
}

/// Refuses a new copy of the keys in `data` that lacks keys of `former`.
pub(super) fn check_nothing_lost(backup: &Path, former: &Path, data: &Path, is_shared: bool) -> anyhow::Result<()> {
    for cell in data_dir::all(&former.join(DATA)) {
        let keys = data_dir::of(data, cell).join(KEYS);
        let shown = keys.display();
        let new = listing(&backup.join(DATA), data, cell, is_shared);
        let new = new.with_context(|| format!("the keys in {shown} cannot be backed up"))?;
        let old = listing(&former.join(DATA), data, cell, is_shared).with_context(|| {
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

/// Gives a new copy of the keys in `data` those of tenants that have left, from the copies `others`, unless one of these knows of their
/// erasure. Returns those tenants.
pub fn keep_departed_keys(
    backup: &Path,
    manifest: &mut Manifest,
    others: &[PathBuf],
    data: &Path,
) -> anyhow::Result<BTreeSet<TenantId>> {
    let mut sources = Vec::new();
    for other in others.iter().map(|other| other.join(DATA)) {
        for cell in data_dir::all(&other) {
            sources.extend(key_files(&other, data, cell).with_context(|| format!("{} cannot be read", other.display()))?);
        }
    }
    let copy = backup.join(DATA);
    let mut tenants = BTreeSet::new();
    for cell in data_dir::all(&copy) {
        if let Some(files) = writable(&copy, data, cell)? {
            tenants.extend(files.fill_blanks(&sources)?);
        }
    }
    for stored in manifest.files.iter_mut().filter(|stored| top(&stored.path) == KEYS) {
        let digest =
            File::open(copy.join(&stored.path)).and_then(|mut file| pour(&mut file, &mut io::sink(), &ProgressBar::hidden()));
        (stored.bytes, stored.blake3) = digest.with_context(|| format!("{} cannot be read", stored.path))?;
    }
    manifest.write(backup).map(|()| tenants)
}

/// Takes the keys of some tenants out of a stopped node's directory, or a copy of one.
pub(super) fn blank_keys(dir: &Path, is_meant: impl Fn(TenantId) -> bool) -> anyhow::Result<()> {
    for cell in data_dir::all(dir) {
        let keys = data_dir::of(dir, cell).join(KEYS);
        let blanked = writable(dir, dir, cell)?.map_or(Ok(()), |files| files.blank(&is_meant));
        blanked.with_context(|| format!("{} cannot be written", keys.display()))?;
    }
    Ok(())
}

/// Refuses to replace a directory that is not a copy of keys: its files would be overwritten.
pub fn check_replaceable(former: &Path) -> anyhow::Result<()> {
    let refusal = || format!("{} is not a key directory written by `backup --keys`", former.display());
    ensure!(Manifest::read(former).with_context(refusal)?.holds == Holds::Keys, refusal());
    Ok(())
}
