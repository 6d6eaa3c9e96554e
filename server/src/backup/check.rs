//! Whether the logs and snapshots of a copied directory can be read, record by record.
//!
//! Nothing is changed, and what is damaged is named. It refuses to know what an entry says but for its number.

use super::manifest::Span;
use super::{EVENTS, log_of, of_each_cell};
use crate::data_dir;
use anyhow::{Context, bail, ensure};
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_journal::{Journal, OnDamage, Options, Position, RealDisk, Recovery, SnapshotError, SnapshotStore, Verify};
use tidegate_model::{CellId, Seq, Timestamp, codec};
use tidegate_replica::Stopped;
use tidegate_sim::twin::journal::GROUP;

/// A directory whose every record was read.
pub(super) struct Checked {
    /// The node's number among others.
    pub node: Option<u64>,
    /// Entries of the first cell.
    pub entries: Option<Span>,
    /// Whether the log holds what is behind the newest snapshot.
    pub goes_on: bool,
    /// Of a cluster node: how many entries each cell's log has, committed or not.
    pub lengths: BTreeMap<CellId, u64>,
    /// Of a cluster node: the time of its newest committed entry, if it has any.
    pub newest_at: Option<Timestamp>,
}

/// Reads every record of the logs in a copied directory, and every snapshot.
pub(super) fn check(data: &Path) -> anyhow::Result<Checked> {
    let (_, log) = log_of(data);
    for events in of_each_cell(data, EVENTS).iter().map(|events| data.join(events)).filter(|events| events.is_dir()) {
        whole(&events, "the event journal")?;
    }
    let recovery = whole(&log, "the log")?;
    if log != data {
        return among_others(data, &log);
    }
    let newest = newest_snapshot(&log)?;
    let span = recovery.groups.get(&GROUP);
    let entries = span.map(|span| Span { first: span.first_index, last: span.last_index });
    let goes_on = recovery.first.segment <= 1 || newest >= recovery.first;
    Ok(Checked { node: None, entries, goes_on, lengths: BTreeMap::new(), newest_at: None })
}

fn whole(dir: &Path, what: &str) -> anyhow::Result<Recovery> {
    let options = Options { on_damage: OnDamage::ReadOnly, verify: Verify::Everything, ..Options::default() };
    let disk = RealDisk::beside(dir).with_context(|| format!("{} cannot be read", dir.display()))?;
    let (_, recovery) = Journal::open(disk, options).with_context(|| format!("{what} cannot be read"))?;
    ensure!(recovery.is_whole(), "{what} is damaged:\n{recovery}");
    Ok(recovery)
}

/// Where the log goes on behind the newest sound snapshot: a node passes over one that was damaged before it was copied, too.
fn newest_snapshot(log: &Path) -> anyhow::Result<Position> {
    let store = SnapshotStore::new(RealDisk::beside(log)?);
    let mut newest = Position::START;
    for id in store.list().context("snapshots")? {
        let read = || {
            let mut reader = store.read(&id)?;
            while reader.next_block()?.is_some() {}
            Ok::<_, SnapshotError>(reader.info().position)
        };
        match read() {
            Ok(position) => newest = newest.max(position),
            Err(SnapshotError::Damaged(_)) => {}
            Err(error) => return Err(error).with_context(|| format!("the snapshot {} cannot be read", id.file())),
        }
    }
    Ok(newest)
}

/// As [`check`], for the log of a node among others: its snapshots name places in the log that they have in common.
fn among_others(data: &Path, log: &Path) -> anyhow::Result<Checked> {
    let stopped = Stopped::open(RealDisk::beside(log)?).context("the log of a cluster node")?;
    let Some(stopped) = stopped else { bail!("{} is not the log of a cluster node", log.display()) };
    let mut checked =
        Checked { node: Some(stopped.node().0), entries: None, goes_on: true, lengths: BTreeMap::new(), newest_at: None };
    for cell in stopped.cells() {
        let told = stopped.read(cell, |record| {
            for (seq, at) in record.parts.iter().filter_map(|part| codec::stamped(&part.bytes)) {
                checked.newest_at = checked.newest_at.max(Some(at));
                if cell == data_dir::FIRST {
                    checked.entries.get_or_insert(Span { first: seq.0, last: seq.0 }).last = seq.0;
                }
            }
            Ok(())
        });
        let Some(told) = told.context("the log")? else { continue };
        if let Some(what) = told.hurt {
            bail!("this node lost data ({what}) and is being repaired: back up another node");
        }
        checked.lengths.insert(cell, told.committed.0 + told.in_doubt);
        // A cell without a snapshot has nothing to be copied there.
        let snapshots = log_of(&data_dir::of(data, cell)).1;
        let newest = if snapshots.is_dir() { newest_snapshot(&snapshots)?.to_bits() } else { 0 };
        checked.goes_on &= told.behind.0 <= newest;
    }
    Ok(checked)
}

/// Each cell's last committed entry in a data directory, with its time.
pub(super) fn log_ends(data: &Path) -> anyhow::Result<BTreeMap<CellId, (Seq, Timestamp)>> {
    let (_, log) = log_of(data);
    if log == data {
        let options = Options { on_damage: OnDamage::ReadOnly, verify: Verify::Tail, ..Options::default() };
        let (journal, _) = Journal::open(RealDisk::beside(data)?, options)?;
        let mut end = snapshot_end(data)?;
        let mut scan = journal.scan(Position::START);
        while let Some(step) = scan.step()? {
            if let tidegate_journal::ScanStep::Entry(entry) = step {
                end = codec::stamped(entry.payload).into_iter().fold(end, Ord::max);
            }
        }
        return Ok(BTreeMap::from([(data_dir::FIRST, end)]));
    }
    let stopped = Stopped::open(RealDisk::beside(log)?)?.context("this is not the log of a cluster node")?;
    let end_of = |cell: CellId| -> anyhow::Result<_> {
        let mut end = snapshot_end(&log_of(&data_dir::of(data, cell)).1)?;
        stopped.read(cell, |record| {
            end = record.parts.iter().filter_map(|part| codec::stamped(&part.bytes)).fold(end, Ord::max);
            Ok(())
        })?;
        Ok((cell, end))
    };
    stopped.cells().map(end_of).collect()
}

/// The last entry of the newest snapshot in a directory whose beginning can be read.
fn snapshot_end(dir: &Path) -> anyhow::Result<(Seq, Timestamp)> {
    if !dir.is_dir() {
        return Ok(Default::default());
    }
    let store = SnapshotStore::new(RealDisk::beside(dir)?);
    let end = |id: tidegate_journal::SnapshotId| {
        let (_, at) = tidegate_router::cell::snapshot_time(store.read(&id).ok()?.next_block().ok()??).ok()?;
        Some((Seq(id.sequence), at))
    };
    Ok(store.list().context("snapshots")?.into_iter().filter_map(end).max().unwrap_or_default())
}
