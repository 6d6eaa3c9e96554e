//! Out of a backup into a new data directory: everything is checked first, and what is damaged is named.
//!
//! Until all of it is on the disk a file says so, and a node refuses to start there. It refuses to know in which order the copy was made.

use super::check::check;
use super::manifest::{Manifest, Stored};
use super::removals::{self, LaterRemovals};
use super::taken::{create, directory, pour, sync};
use super::{DATA, KEYS, log_of, top};
use anyhow::{Context, bail, ensure};
use indicatif::ProgressBar;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use tidegate_journal::RealDisk;
use tidegate_replica::refound_as;

/// Stands in a data directory for as long as a restore has not ended.
pub(super) const UNFINISHED: &str = "restore-unfinished";
/// Damaged files that are named; the rest is counted.
const NAMED: usize = 20;

/// A backup, or a part of one, that goes into a data directory.
pub struct Part<'a> {
    /// Where it lies.
    pub backup: &'a Path,
    /// What it says of itself.
    pub manifest: Manifest,
    /// Whether its keys go along.
    pub with_keys: bool,
}

impl<'a> Part<'a> {
    /// Reads what a backup says of itself.
    pub fn open(backup: &'a Path) -> anyhow::Result<Self> {
        Ok(Self { backup, manifest: Manifest::read(backup)?, with_keys: true })
    }

    fn takes(&self, path: &str) -> bool {
        path != removals::FILE && (self.with_keys || top(path) != KEYS)
    }

    fn files(&self) -> impl Iterator<Item = &Stored> {
        self.manifest.files.iter().filter(|file| self.takes(&file.path))
    }

    /// Bytes that it takes in a data directory.
    pub fn room(&self) -> u64 {
        self.files().map(|file| file.room.unwrap_or(file.bytes)).sum()
    }

    /// Reads every file and compares it with its digest; all that differ are named.
    fn check(&self, bar: &ProgressBar) -> anyhow::Result<()> {
        let mut damaged = Vec::new();
        for stored in &self.manifest.files {
            let path = self.backup.join(DATA).join(&stored.path);
            let read = File::open(&path).and_then(|mut file| pour(&mut file, &mut io::sink(), bar));
            match read {
                Ok((bytes, _)) if bytes != stored.bytes => {
                    damaged.push(format!("{}: {bytes} bytes, expected {}", path.display(), stored.bytes));
                }
                Ok((_, hash)) if hash != stored.blake3 => damaged.push(format!("{}: checksum mismatch", path.display())),
                Ok(_) => {}
                Err(error) => damaged.push(format!("{}: {error}", path.display())),
            }
        }
        let Some(more) = damaged.len().checked_sub(1) else { return Ok(()) };
        let named = damaged[..=more.min(NAMED - 1)].join("\n  ");
        bail!("{} file(s) of this backup are damaged; restore another one\n  {named}", damaged.len());
    }

    fn copy(&self, dir: &Path, bar: &ProgressBar) -> anyhow::Result<()> {
        for stored in self.files() {
            let (from, to) = (self.backup.join(DATA).join(&stored.path), dir.join(&stored.path));
            let mut file = create(&to)?;
            let mut copied = || {
                let found = pour(&mut File::open(&from)?, &mut file, bar)?;
                // Real zeroes: a log is written on where there is room for certain.
                let left = stored.room.unwrap_or(0).saturating_sub(stored.bytes);
                io::copy(&mut io::repeat(0).take(left), &mut file)?;
                Ok::<_, io::Error>(found)
            };
            let (_, hash) = copied().with_context(|| format!("{} cannot be written", to.display()))?;
            ensure!(hash == stored.blake3, "{} changed while it was read", from.display());
        }
        for link in self.manifest.links.iter().filter(|link| self.takes(&link.path)) {
            let at = dir.join(&link.path);
            at.parent().map_or(Ok(()), directory)?;
            symlink(&link.to, &at).with_context(|| format!("{} cannot be created", at.display()))?;
        }
        Ok(())
    }
}

/// Puts a backup into a directory that is empty or not there. Nothing is written unless all of it is sound. The log of a node among others
/// becomes that of a group which has this node alone; `entropy` tells it from the former one.
pub fn restore(parts: &[Part<'_>], dir: &Path, entropy: u64, bar: &ProgressBar) -> anyhow::Result<()> {
    restore_with_removals(parts, &[], dir, entropy, bar).map(drop)
}

/// The same, with the removals in some files of later copies.
pub fn restore_with_removals(
    parts: &[Part<'_>],
    later: &[PathBuf],
    dir: &Path,
    entropy: u64,
    bar: &ProgressBar,
) -> anyhow::Result<LaterRemovals> {
    parts.iter().try_for_each(|part| part.check(bar))?;
    if let Some(node) = parts.first() {
        let checked = check(&node.backup.join(DATA)).with_context(|| format!("{} cannot be restored", node.backup.display()))?;
        ensure!(checked.goes_on, "{}: the log starts after the newest snapshot", node.backup.display());
    }
    directory(dir)?;
    let mark = dir.join(UNFINISHED);
    create(&mark)?.sync_all().with_context(|| format!("{} cannot be written", mark.display()))?;
    parts.iter().try_for_each(|part| part.copy(dir, bar))?;
    if let [Part { with_keys: false, .. }] = parts {
        create(&dir.join(crate::data_dir::inventory::ACCEPT_LOSS))?;
    }
    let taken = removals::take(dir, later)?;
    // The keys may be newer than the history.
    tidegate_history::note_unknown_erasures(&dir.join(tidegate_history::DIRECTORY)).context("the history's directory")?;
    let (log, path) = log_of(dir);
    if !log.is_empty() {
        let disk = RealDisk::open(&path).with_context(|| format!("{} cannot be used", path.display()))?;
        refound_as(disk, None, super::keys::latest_term(dir), entropy).context("the cluster cannot be re-created")?;
    }
    // Only now do a cluster's last entries, which were in doubt, count as committed.
    super::epoch::mark(dir, parts.first().map_or(0, |node| node.manifest.began_ms))?;
    sync(dir)?;
    fs::remove_file(&mark).with_context(|| format!("{} cannot be removed", mark.display()))?;
    sync(dir).map(|()| taken)
}

/// A node must not start on half of a directory.
pub fn refuse_unfinished(dir: &Path) -> anyhow::Result<()> {
    let shown = dir.display();
    ensure!(!dir.join(UNFINISHED).exists(), "a restore into {shown} did not finish: empty the directory and restore again");
    Ok(())
}
