//! The keys of a data directory: where they lie, and who may read that place.
//!
//! They lie in `keys/` beside the log, for their owner's eyes alone. A copy of the log without that directory is of no use to whoever finds
//! it; a copy with it can be read until the copy is gone, too.

use super::{inventory, secret};
use crate::data_dir;
use anyhow::{Context, anyhow};
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use tidegate_journal::RealDisk;
use tidegate_model::CellId;
use tidegate_router::keys::{Keys, KeysError, Listing};

fn directory(dir: &Path) -> PathBuf {
    dir.join("keys")
}

fn open_at(place: &Path, is_member: bool) -> anyhow::Result<Result<Keys, KeysError>> {
    let disk = RealDisk::open(place).with_context(|| format!("{} cannot be used", place.display()))?;
    Ok(tidegate_listener::open_keys(disk, is_member))
}

/// Opens the keys of a node that starts, and makes them where there are none. One among others has them in common with those.
pub fn open(dir: &Path, is_member: bool) -> anyhow::Result<Keys> {
    let place = directory(dir);
    if !place.exists() {
        let made = DirBuilder::new().mode(0o700).create(&place).and_then(|()| File::open(dir)?.sync_all());
        made.with_context(|| format!("{} cannot be created", place.display()))?;
    }
    let keys = open_at(&place, is_member)?.map_err(|error| explain(dir, error))?;
    for (file, slots) in keys.damaged_files() {
        tracing::error!(slots, "{}", damage(&place.join(file)));
    }
    Ok(keys)
}

fn damage(file: &Path) -> String {
    format!("{} is damaged: messages encrypted with its lost keys cannot be read; restore it from a backup", file.display())
}

fn explain(dir: &Path, error: KeysError) -> anyhow::Error {
    let KeysError::Missing { file } = error else { return anyhow!(error).context(directory(dir).display().to_string()) };
    let remedy = inventory::remedy(&data_dir::meant(dir).0);
    anyhow!("{} is missing: its customers' messages cannot be decrypted; {remedy}", directory(dir).join(file).display())
}

/// Reads the keys as [`open`] does, and changes nothing. Returns a line for each damaged file.
pub(crate) fn check(dir: &Path, is_member: bool, accepts_loss: bool) -> anyhow::Result<Vec<String>> {
    let place = directory(dir);
    // A start finishes a directory whose creation was interrupted.
    if !place.join("wrap.key").exists() && (place.join("wrap.new").exists() || !inventory::has_file(&place, "keys-")) {
        return Ok(Vec::new());
    }
    let disk = RealDisk::beside(&place).with_context(|| format!("{} cannot be used", place.display()))?;
    match Listing::read(&disk, &disk, is_member) {
        Err(KeysError::Missing { .. }) if accepts_loss => Ok(Vec::new()),
        Err(error) => Err(explain(dir, error)),
        Ok(listing) => Ok(listing.damaged_files().iter().map(|(file, _)| damage(&place.join(file))).collect()),
    }
}

/// The key directory of a cell of the data directory `dir`, if the cell had one and it is gone or empty.
pub fn lost(dir: &Path, cell: CellId) -> Option<PathBuf> {
    // `demo` writes directories with neither a secret nor keys. A cell's events are created after its keys.
    let home = data_dir::of(dir, cell);
    let had_keys = (dir.join("cluster").exists() || dir.join(secret::FILE).exists()) && home.join("events").exists();
    let mut names = std::fs::read_dir(directory(&home)).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let has_keys = names.any(|name| name == "wrap.key" || name.to_string_lossy().starts_with("keys-"));
    (had_keys && !has_keys).then(|| directory(&home))
}

/// Puts an empty file in the place of each missing key file. Its slots are never used again, so the real one can still be put back.
pub fn give_up_missing(dir: &Path, is_member: bool) -> anyhow::Result<()> {
    let place = directory(dir);
    while place.is_dir()
        && let Err(KeysError::Missing { file }) = open_at(&place, is_member)?
    {
        let file = place.join(file);
        let made = File::create_new(&file).and_then(|_| File::open(&place)?.sync_all());
        made.with_context(|| format!("{} cannot be created", file.display()))?;
    }
    Ok(())
}

/// The keys beside a stopped node's log; nothing when it has none, and nothing is made by looking.
pub fn beside(dir: &Path) -> anyhow::Result<Option<Keys>> {
    directory(dir).is_dir().then(|| open(dir, dir.join("cluster").is_dir())).transpose()
}
