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
use tidegate_router::keys::{KeyFiles, KeysError, Listing};

/// In a copy of a cluster's keys: an ordinary copy of the keys of the standalone node that it grew from.
const BEFORE_GROWTH: &str = "before-growth";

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
    let sources = key_files_of(others, data)?;
    let copy = backup.join(DATA);
    let mut tenants = BTreeSet::new();
    for cell in data_dir::all(&copy) {
        if let Some(files) = writable(&copy, data, cell)? {
            tenants.extend(files.fill_blanks(&sources)?);
        }
    }
    renew_digests(backup, manifest).map(|()| tenants)
}

/// Gives a cluster's new copy of the keys those of the standalone node that it grew from, which that node's backups need. `former` is the
/// copy that is replaced, with shard 1's keys in `former_first`. Whatever the new `parts` record as erased is erased there too.
///
/// Returns whether `former_first` is that standalone node's copy, which then needs no other comparison.
pub fn keep_keys_from_before_growth(
    backup: &Path,
    (former, former_first): (&Path, &Path),
    parts: &[PathBuf],
    data: &Path,
) -> anyhow::Result<bool> {
    let own = key_files(&former_first.join(DATA), data, data_dir::FIRST)?;
    let is_standalone = own.map(|files| files.is_standalone()).transpose()?.unwrap_or(false);
    let from = if is_standalone { former_first.to_owned() } else { former.join(BEFORE_GROWTH) };
    if !from.is_dir() {
        return Ok(false);
    }
    let to = backup.join(BEFORE_GROWTH);
    let mut manifest = super::installation::copy_part(&from, &to)?;
    let sources = key_files_of(parts, data)?;
    let unknown = writable(&to.join(DATA), data, data_dir::FIRST)?.map_or(Ok(0), |files| files.follow_erasures(&sources))?;
    // Later, the graves of a deleted tenant may be gone.
    ensure!(
        unknown == 0 || !is_standalone,
        "{} was not replaced: it holds {unknown} keys of a standalone node that this cluster lacks; give --keys a new directory",
        former.display()
    );
    renew_digests(&to, &mut manifest).map(|()| is_standalone)
}

/// The part of a copy of the keys that a standalone node's backup needs, if the node has since grown into a cluster.
pub fn keys_from_before_growth(keys: &Path) -> Option<PathBuf> {
    Some(keys.join(BEFORE_GROWTH)).filter(|part| part.is_dir())
}

fn key_files_of(copies: &[PathBuf], data: &Path) -> anyhow::Result<Vec<KeyFiles<RealDisk>>> {
    let mut all = Vec::new();
    for copy in copies.iter().map(|copy| copy.join(DATA)) {
        for cell in data_dir::all(&copy) {
            all.extend(key_files(&copy, data, cell).with_context(|| format!("{} cannot be read", copy.display()))?);
        }
    }
    Ok(all)
}

fn renew_digests(backup: &Path, manifest: &mut Manifest) -> anyhow::Result<()> {
    for stored in manifest.files.iter_mut().filter(|stored| top(&stored.path) == KEYS) {
        let path = backup.join(DATA).join(&stored.path);
        let digest = File::open(path).and_then(|mut file| pour(&mut file, &mut io::sink(), &ProgressBar::hidden()));
        (stored.bytes, stored.blake3) = digest.with_context(|| format!("{} cannot be read", stored.path))?;
    }
    manifest.write(backup)
}

/// The latest Raft term of a restored directory's keys. They may be from after an earlier restore, and a leader of an earlier term could
/// change none of them. Keys that cannot be read here, as behind a link, count as none.
pub(super) fn latest_term(dir: &Path) -> u64 {
    let of_cell = |cell| key_files(dir, dir, cell).ok()??.latest_term().ok();
    data_dir::all(dir).into_iter().filter_map(of_cell).max().unwrap_or(0)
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
