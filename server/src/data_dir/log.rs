//! The log of a stopped node, as every command reads it.
//!
//! A node alone keeps its entries as they are. A node of a cluster keeps them in the records of a log that was agreed on, between votes and
//! changes of members. What it knew to be committed is written out here as a node alone would have it, into a temporary directory that
//! goes with the value: whoever reads a log need not know where it was made. Nothing is written into the node's own directory.

use crate::data_dir;
use anyhow::{Context, anyhow};
use std::io;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tidegate_journal::{Journal, Options, RealDisk, Record, SnapshotStore, Writer};
use tidegate_model::{CellId, Seq, codec};
use tidegate_replica::Stopped;
use tidegate_router::cell::{SNAPSHOT_NAME, snapshot_tenants};
use tidegate_sim::twin::journal::{GROUP, ReplayDirError, replay_dir_before, replay_dir_from};
use tidegate_sim::twin::{Keep, ReplayReport, Witness};

/// Bytes that are written out between two syncs.
const BATCH_BYTES: usize = 8 << 20;

/// A directory that holds a log as a node alone writes it.
pub struct Log {
    path: PathBuf,
    /// Where its snapshots are.
    snapshots: PathBuf,
    _copy: Option<TempDir>,
    /// What the reader should be told.
    pub notes: Vec<String>,
}

impl AsRef<Path> for Log {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

impl Log {
    /// The log of the node whose data directory this is, or of the cell whose directory it is. O(log) for a node of a cluster, and as much
    /// room again in the system's temporary directory.
    pub fn of(path: &Path) -> anyhow::Result<Self> {
        let (dir, cell) = data_dir::meant(path);
        let (dir, mut notes) = (dir.as_path(), Vec::new());
        if cell == data_dir::FIRST && data_dir::all(dir).len() > 1 {
            notes.push(format!(
                "reading cell 1; for another cell give its directory, such as {}",
                data_dir::of(dir, CellId(2)).display()
            ));
        }
        let shared = dir.join("cluster");
        let from = log_directory(if shared.is_dir() { &shared } else { dir })?;
        let is_shared = shared.is_dir() || dir.file_name().is_some_and(|name| name == "cluster");
        let snapshots = if shared.is_dir() { data_dir::of(dir, cell).join("cluster") } else { dir.to_owned() };
        if !is_shared {
            return Ok(Self { path: from.to_owned(), snapshots, _copy: None, notes });
        }
        let shown = dir.display();
        let disk = RealDisk::open(from).with_context(|| format!("{shown} cannot be opened; stop the node that uses it first"))?;
        let stopped = Stopped::open(disk).with_context(|| format!("{shown} cannot be read as a log"))?;
        let Some(stopped) = stopped else { return Ok(Self { path: from.to_owned(), snapshots, _copy: None, notes }) };
        let copy = written_out(&stopped, cell, &mut notes).with_context(|| format!("{shown} cannot be read as a node's log"))?;
        Ok(Self { path: copy.path().to_owned(), snapshots, _copy: Some(copy), notes })
    }

    /// Replays it from its first entry or, once that has expired, from the oldest intact snapshot. Then it also returns the last
    /// entry that the snapshot covers.
    pub fn replay(&self, keep: Keep, witness: &mut dyn Witness) -> anyhow::Result<(ReplayReport, Option<Seq>)> {
        let first = match replay_dir_before(&self.path, keep, witness) {
            Err(ReplayDirError::Purged { first }) => first,
            whole => return Ok((whole?, None)),
        };
        let store = SnapshotStore::new(RealDisk::beside(&self.snapshots)?);
        let mut usable = store.list()?.into_iter().rev().filter(|id| id.name == SNAPSHOT_NAME && id.sequence + 1 >= first.0);
        let start = usable.find_map(|id| Some((Seq(id.sequence), snapshot_tenants(&store.load(&id).ok()?.1).ok()?)));
        let (seq, tenants) = start.ok_or(ReplayDirError::Purged { first })?;
        Ok((replay_dir_from(&self.path, (seq, tenants), keep, witness)?, Some(seq)))
    }
}

/// The directory of a stopped node's log, which must hold one already: nothing is made by looking at it.
pub fn log_directory(path: &Path) -> anyhow::Result<&Path> {
    let shown = path.display();
    let bad = |what: &str| anyhow!("{shown} {what}; give the data directory of a stopped node");
    let is_segment = |name: &str| name.starts_with("wal-") && name.ends_with(".seg");
    let mut names = match std::fs::read_dir(path) {
        Ok(entries) => entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()),
        Err(error) => return Err(bad(&format!("cannot be read ({error})"))),
    };
    if names.any(|name| is_segment(&name)) { Ok(path) } else { Err(bad("has no log (no wal-*.seg)")) }
}

fn written_out(stopped: &Stopped, cell: CellId, notes: &mut Vec<String>) -> anyhow::Result<TempDir> {
    let copy = tempfile::tempdir().context("cannot create a temporary directory")?;
    let (journal, _) = Journal::open(RealDisk::open(copy.path())?, Options::default())?;
    let mut out = Out { writer: journal.writer()?, waits: 0 };
    let told = stopped.read(cell, |record| record.parts.iter().try_for_each(|part| out.put(&part.bytes)))?;
    out.writer.sync()?;
    let told = told.ok_or_else(|| anyhow!("it has no log of cell {}", cell.0))?;
    if let Some(what) = told.hurt {
        anyhow::bail!("{} lost data ({what}); read the log of another node", stopped.node());
    }
    if told.in_doubt > 0 {
        notes.push(format!(
            "{} record(s) at the end were not known to be committed when the node stopped, and are skipped",
            told.in_doubt
        ));
    }
    Ok(copy)
}

struct Out {
    writer: Writer<RealDisk>,
    waits: usize,
}

impl Out {
    fn put(&mut self, payload: &[u8]) -> io::Result<()> {
        let (seq, _) =
            codec::stamped(payload).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "an entry has no sequence number"))?;
        self.writer.append_one(Record { group: GROUP, index: seq.0, payload }).map_err(io::Error::other)?;
        self.waits += payload.len();
        if self.waits >= BATCH_BYTES {
            self.writer.sync().map_err(io::Error::other)?;
            self.waits = 0;
        }
        Ok(())
    }
}
