//! Out of a data directory, in the order that makes the copy consistent (see [`super`]).

use super::check::{Checked, check};
use super::manifest::{Holds, Link, Manifest, Stored};
use super::taken::{create, pour, settled};
use super::{DATA, EVENTS, KEYS, is_log, is_passing, log_of, of_each_cell, removals, top};
use crate::data_dir;
use anyhow::{Context, anyhow, ensure};
use indicatif::ProgressBar;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use tidegate_history::DIRECTORY as HISTORY;
use tidegate_journal::{RealDisk, SnapshotStore, Standing};
use tidegate_model::CellId;
use tidegate_router::documents::DIRECTORY as DOCUMENTS;
use tidegate_store::records::{RECORD_FILE, RECORD_LOG, copy_record_file, copy_selected};

/// What says how far something else was read: it must never be ahead of that.
const CURSORS: [&str; 2] = ["webhooks", "accounts"];
/// Where files are overwritten, and not replaced.
const OVERWRITTEN: [&str; 2] = [KEYS, "policies"];
/// Lines are appended to these; one that is half written is left out.
const LINES: [&str; 2] = [".ndjson", ".jsonl"];
/// How often the log may let go of a part that is just being copied.
const TRIES: usize = 5;

/// What is known of how current a cluster node is.
pub(super) enum Currency<'a> {
    /// The other nodes may have gone on without it.
    Unknown,
    /// It had caught up after the copy's begin, with so many committed entries in each cell.
    CaughtUp(&'a [(CellId, u64)]),
}

/// Copies a data directory into a backup that is not there yet, and says in its manifest what is in it. The copy of a cluster node is
/// dated by its newest entry.
pub fn copy(dir: &Path, backup: &Path, holds: Holds, began_ms: u64, bar: &ProgressBar) -> anyhow::Result<Manifest> {
    copy_with(dir, backup, holds, (began_ms, Currency::Unknown), bar)
}

pub(super) fn copy_with(
    dir: &Path,
    backup: &Path,
    holds: Holds,
    (began_ms, currency): (u64, Currency<'_>),
    bar: &ProgressBar,
) -> anyhow::Result<Manifest> {
    let mut copier = Copier { from: dir, to: backup.join(DATA), bar, manifest: Manifest::new(holds, began_ms) };
    if holds == Holds::Keys {
        copier.keys()?;
        let removals = |from: &Path, to: &Path| Ok(copy_selected(from, to, &removals::SELECTIONS)?);
        copier.database_as(&format!("{DOCUMENTS}/{RECORD_FILE}"), removals::FILE, removals)?;
    } else {
        let checked = copier.everything()?;
        match currency {
            Currency::CaughtUp(committed) => {
                let has_all = committed.iter().all(|(cell, index)| checked.lengths.get(cell) >= Some(index));
                ensure!(has_all, "the node's disk is behind its cluster; try again");
            }
            Currency::Unknown if checked.node.is_some() => {
                copier.manifest.began_ms = checked.newest_at.map_or_else(|| last_written_ms(dir), |at| at.0).min(began_ms);
            }
            Currency::Unknown => {}
        }
    }
    copier.manifest.write(backup)?;
    Ok(copier.manifest)
}

/// When a cluster node last wrote a snapshot, or else its log. A snapshot comes first, because an election writes to the log too.
fn last_written_ms(dir: &Path) -> u64 {
    let entries = of_each_cell(dir, log_of(dir).0).into_iter().flat_map(|log| fs::read_dir(dir.join(log))).flatten().flatten();
    let times = entries.filter_map(|entry| {
        let is_snapshot = entry.file_name().to_string_lossy().starts_with("snap-");
        Some((is_snapshot, entry.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?))
    });
    times.max().map_or(0, |(_, time)| time.as_millis() as u64)
}

/// Copies the log in `dir` alone, while its writer may go on; false when it let go of a part meanwhile: then begin anew elsewhere.
pub fn copy_log(dir: &Path, to: &Path) -> anyhow::Result<bool> {
    let (bar, manifest) = (ProgressBar::hidden(), Manifest::new(Holds::Everything, 0));
    Copier { from: dir, to: to.to_owned(), bar: &bar, manifest }.journal("")
}

/// About how many bytes a backup will take.
pub fn needed(dir: &Path, holds: Holds) -> anyhow::Result<u64> {
    let files = |below: &str| files(dir, below).map(|files| files.iter().map(|path| length(&dir.join(path))).sum::<u64>());
    let keys = of_each_cell(dir, KEYS).iter().map(|keys| files(keys)).sum::<anyhow::Result<u64>>()?;
    if holds == Holds::Keys {
        return Ok(keys);
    }
    let mut bytes = files("")?;
    let events = of_each_cell(dir, EVENTS).into_iter().map(|events| dir.join(events));
    for journal in events.chain([log_of(dir).1]).filter(|journal| journal.is_dir()) {
        for piece in standing(&journal)?.pieces {
            // Of the newest part the end is not written yet.
            bytes = bytes.saturating_sub(piece.room - piece.bytes);
        }
    }
    Ok(if holds == Holds::AllButKeys { bytes.saturating_sub(keys) } else { bytes })
}

/// The database is copied whole, and a restored cluster begins a new log of batches.
fn is_of_record_store(path: &str) -> bool {
    let name = path.strip_prefix(DOCUMENTS).and_then(|rest| rest.strip_prefix('/'));
    name.is_some_and(|name| name.starts_with(RECORD_FILE) || name.split('/').next() == Some(RECORD_LOG))
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |file| file.len())
}

/// What a copy of the log in `dir` must hold, while its writer may go on.
pub fn standing(dir: &Path) -> anyhow::Result<Standing> {
    let shown = dir.display();
    let disk = RealDisk::beside(dir).with_context(|| format!("{shown} cannot be read"))?;
    let standing = Standing::of(&disk).with_context(|| format!("{shown} cannot be read as a log"))?;
    ensure!(standing.recovery.is_whole(), "the log in {shown} is damaged and was not copied:\n{}", standing.recovery);
    Ok(standing)
}

/// Files that go along, by their paths; one that comes or goes meanwhile may be among them.
fn files(dir: &Path, below: &str) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    let mut open = vec![below.to_owned()];
    while let Some(below) = open.pop() {
        let here = dir.join(&below);
        let entries = match fs::read_dir(&here) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            entries => entries.with_context(|| format!("{} cannot be read", here.display()))?,
        };
        for entry in entries {
            let entry = entry.with_context(|| format!("{} cannot be read", here.display()))?;
            let name = entry.file_name().into_string().map_err(|name| anyhow!("{here:?}: {name:?} is not valid UTF-8"))?;
            if is_passing(&name) {
                continue;
            }
            let path = if below.is_empty() { name } else { format!("{below}/{name}") };
            match fs::metadata(entry.path()) {
                Ok(facts) if facts.is_dir() => open.push(path),
                Ok(facts) if facts.is_file() => found.push(path),
                // A link whose end is elsewhere now: the copier looks at it.
                Err(_) if entry.path().is_symlink() => found.push(path),
                _ => {}
            }
        }
    }
    found.sort_unstable();
    Ok(found)
}

struct Copier<'a> {
    from: &'a Path,
    to: PathBuf,
    bar: &'a ProgressBar,
    manifest: Manifest,
}

impl Copier<'_> {
    fn everything(&mut self) -> anyhow::Result<Checked> {
        for cursors in CURSORS {
            self.below(cursors)?;
        }
        let (log, _) = log_of(self.from);
        let before = self.manifest.files.len();
        let mut tries = 0;
        let checked = loop {
            if self.histories(log)? {
                let checked = check(&self.to).context("the copy")?;
                if checked.goes_on {
                    break checked;
                }
            }
            tries += 1;
            ensure!(tries < TRIES, "old log segments expire faster than they are copied: raise `retain_gib`");
            for gone in self.manifest.files.drain(before..) {
                fs::remove_file(self.to.join(&gone.path)).with_context(|| format!("{} cannot be removed", gone.path))?;
                self.bar.set_position(self.bar.position().saturating_sub(gone.bytes));
            }
        };
        (self.manifest.node, self.manifest.entries) = (checked.node, checked.entries);
        for path in files(self.from, "")? {
            let (top, name) = (top(&path), data_dir::within(&path).strip_prefix(log));
            let is_copied = CURSORS.contains(&top)
                || [EVENTS, HISTORY].contains(&top)
                || name.is_some_and(|name| !name.contains('/') && is_log(name));
            if !is_copied && top != KEYS && !is_of_record_store(&path) {
                self.file(&path)?;
            }
        }
        // After the documents, whose files an import removes only once the record store has them.
        self.database(&format!("{DOCUMENTS}/{RECORD_FILE}"), |from, to| Ok(copy_record_file(from, to)?))?;
        if self.manifest.holds != Holds::AllButKeys {
            self.keys()?;
        }
        Ok(checked)
    }

    /// The keys of each cell. A file that was copied may speak of a next one that was added meanwhile.
    fn keys(&mut self) -> anyhow::Result<()> {
        let mut copied = BTreeSet::new();
        for below in of_each_cell(self.from, KEYS) {
            while let Some(path) = files(self.from, &below)?.into_iter().find(|path| !copied.contains(path)) {
                self.file(&path)?;
                copied.insert(path);
            }
        }
        Ok(())
    }

    /// Snapshots, the history, events and the log, none ahead of the next. False when a part was let go meanwhile.
    fn histories(&mut self, log: &str) -> anyhow::Result<bool> {
        for below in of_each_cell(self.from, log) {
            let store = SnapshotStore::new(RealDisk::beside(self.from.join(&below)).context("the log's directory")?);
            for snapshot in store.list().context("snapshots")? {
                self.file(&format!("{below}{}", snapshot.file()))?;
            }
        }
        // Taken after the snapshots and before the log, it can go on from what they hold.
        self.database(&format!("{HISTORY}/{}", tidegate_history::FILE), |from, to| Ok(tidegate_history::copy_file(from, to)?))?;
        for events in of_each_cell(self.from, EVENTS) {
            if self.from.join(&events).is_dir() && !self.journal(&format!("{events}/"))? {
                return Ok(false);
            }
        }
        self.journal(log)
    }

    /// An SQLite database as it is at one time.
    fn database(&mut self, path: &str, copy: fn(&Path, &Path) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.database_as(path, path, copy)
    }

    fn database_as(&mut self, source: &str, path: &str, copy: fn(&Path, &Path) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let from = self.from.join(source);
        if !from.exists() {
            return Ok(());
        }
        let to = self.to.join(path);
        drop(create(&to)?);
        copy(&from, &to).with_context(|| format!("{} cannot be copied", from.display()))?;
        let digest = File::open(&to).and_then(|mut file| pour(&mut file, &mut io::sink(), self.bar));
        self.note(path, digest, None)
    }

    fn journal(&mut self, below: &str) -> anyhow::Result<bool> {
        let standing = standing(&self.from.join(below))?;
        for piece in &standing.pieces {
            let path = format!("{below}{}", piece.name);
            let room = (piece.room > piece.bytes).then_some(piece.room);
            let is_here = self.pour(&path, piece.bytes, room)?;
            // One without its name may hold other records already.
            if !is_here || !self.from.join(&path).exists() {
                return Ok(false);
            }
        }
        let (name, bytes) = &standing.watermark;
        self.bytes(&format!("{below}{name}"), bytes)?;
        Ok(true)
    }

    /// A directory of each cell.
    fn below(&mut self, name: &str) -> anyhow::Result<()> {
        of_each_cell(self.from, name)
            .iter()
            .try_for_each(|below| files(self.from, below)?.iter().try_for_each(|path| self.file(path)))
    }

    /// A file as it is; one that is gone was removed on purpose.
    fn file(&mut self, path: &str) -> anyhow::Result<()> {
        let from = self.from.join(path);
        // Kept elsewhere on purpose: the copy must not undo that.
        if data_dir::within(path) == "keys/wrap.key" && from.is_symlink() {
            let to = fs::read_link(&from).with_context(|| format!("{} cannot be read", from.display()))?;
            let to = to.to_str().with_context(|| format!("{} links to {to:?}, which is not valid UTF-8", from.display()))?;
            self.manifest.links.push(Link { path: path.to_owned(), to: to.to_owned() });
            return Ok(());
        }
        let is_lines = LINES.iter().any(|end| path.ends_with(end));
        if !is_lines && !OVERWRITTEN.contains(&top(path)) {
            return self.pour(path, u64::MAX, None).map(drop);
        }
        let read = if is_lines { fs::read(&from) } else { settled(|| fs::read(&from)) };
        match read {
            Ok(mut bytes) => {
                if is_lines {
                    bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
                }
                self.bytes(path, &bytes)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error).with_context(|| format!("{} cannot be read", from.display())),
        }
    }

    fn bytes(&mut self, path: &str, mut bytes: &[u8]) -> anyhow::Result<()> {
        let to = self.to.join(path);
        let poured = pour(&mut bytes, &mut create(&to)?, self.bar);
        self.note(path, poured, None)
    }

    /// Copies a file as far as `most`; false when it is gone.
    fn pour(&mut self, path: &str, most: u64, room: Option<u64>) -> anyhow::Result<bool> {
        let from = self.from.join(path);
        let file = match File::open(&from) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            file => file.with_context(|| format!("{} cannot be read", from.display()))?,
        };
        let to = self.to.join(path);
        let poured = pour(&mut file.take(most), &mut create(&to)?, self.bar);
        self.note(path, poured, room)?;
        Ok(true)
    }

    fn note(&mut self, path: &str, poured: io::Result<(u64, String)>, room: Option<u64>) -> anyhow::Result<()> {
        let (bytes, blake3) = poured.with_context(|| format!("{path} cannot be copied to {}", self.to.display()))?;
        self.manifest.files.push(Stored { path: path.to_owned(), bytes, blake3, room });
        Ok(())
    }
}
