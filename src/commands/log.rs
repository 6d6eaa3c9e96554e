//! The log of a stopped node, as every command reads it.
//!
//! A node alone keeps its entries as they are. A node of a cluster keeps them in the records of a log that was agreed on, between votes and
//! changes of members. What it knew to be committed is written out here as a node alone would have it, into a temporary directory that
//! goes with the value: whoever reads a log need not know where it was made. Nothing is written into the node's own directory.

use super::log_directory;
use crate::failure::Failure;
use crate::home;
use anyhow::{Context, anyhow};
use std::io;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tidegate_journal::{Journal, Options, RealDisk, Record, Writer};
use tidegate_model::{CellId, codec};
use tidegate_replica::Stopped;
use tidegate_sim::twin::journal::GROUP;

/// Bytes that are written out between two syncs.
const BATCH_BYTES: usize = 8 << 20;

/// A directory that holds a log as a node alone writes it.
pub struct Log {
    path: PathBuf,
    _copy: Option<TempDir>,
}

impl AsRef<Path> for Log {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

impl Log {
    /// The log of the node whose data directory this is, or of the cell whose directory it is. O(log) for a node of a cluster, and as much
    /// room again in the system's temporary directory.
    pub fn of(path: &Path) -> Result<Self, Failure> {
        let (dir, cell) = home::meant(path);
        let dir = dir.as_path();
        if cell == home::FIRST && home::all(dir).len() > 1 {
            eprintln!("reading cell 1; for another cell give its directory, such as {}", home::of(dir, CellId(2)).display());
        }
        let shared = dir.join("cluster");
        let from = log_directory(if shared.is_dir() { &shared } else { dir })?;
        let is_shared = shared.is_dir() || dir.file_name().is_some_and(|name| name == "cluster");
        if !is_shared {
            return Ok(Self { path: from.to_owned(), _copy: None });
        }
        let shown = dir.display();
        let disk = RealDisk::open(from)
            .with_context(|| format!("{shown} cannot be opened; stop the node that uses it first"))
            .map_err(Failure::Input)?;
        let stopped = Stopped::open(disk).with_context(|| format!("{shown} cannot be read as a log")).map_err(Failure::Input)?;
        let Some(stopped) = stopped else { return Ok(Self { path: from.to_owned(), _copy: None }) };
        let copy = written_out(&stopped, cell)
            .with_context(|| format!("{shown} cannot be read as a node's log"))
            .map_err(Failure::Input)?;
        Ok(Self { path: copy.path().to_owned(), _copy: Some(copy) })
    }
}

fn written_out(stopped: &Stopped, cell: CellId) -> anyhow::Result<TempDir> {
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
        eprintln!("{} record(s) at the end were not known to be committed when the node stopped, and are skipped", told.in_doubt);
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
