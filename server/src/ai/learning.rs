//! What AI agents are trusted with, worked out by the node itself: once a day, from a copy of its own log, as `tidegate outcomes --learn` does it.
//!
//! Trust is whole numbers of the log and of the file before, so whoever works it out gets the same, and no decision reads it: what an AI agent does
//! because of it is an input like any other of its acts, and a replay needs no trust. A thread of its own with the least claim on a core does the work. It refuses to
//! know what a seat does with its trust.

use super::AiConfig;
use super::outcomes::learnt;
use super::trust::{TrustFile, names};
use crate::backup::{copy_log, standing};
use crate::data_dir;
use anyhow::Context;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_ai::Learnt;
use tidegate_model::{CellId, SeatId, TenantId};
use tidegate_router::cluster::Cluster;
use tidegate_router::node::Cells;
use tokio::sync::{oneshot, watch};

/// Between two of its rounds; a file that is younger is left for the next one.
const EVERY: Duration = Duration::from_secs(22 * 3_600);
/// Between two looks at whether a round is due.
const AGAIN: Duration = Duration::from_secs(3_600);
/// The least claim on a core.
const NICE: i32 = 19;
/// How names of copies begin.
const COPY: &str = "trust-copy-";
/// How often the log may let go of a part that is just being copied.
const TRIES: usize = 5;

/// An AI agent whose trust the node renews.
#[derive(Clone, Debug)]
pub(super) struct Pupil {
    pub(super) tenant: TenantId,
    seat: SeatId,
    file: PathBuf,
    names: BTreeSet<String>,
    /// The table that its seat reads.
    trust: Learnt,
}

impl Pupil {
    /// The AI agent, if its trust is the node's to renew.
    pub(super) fn of(ai: &AiConfig, trust: &Learnt) -> Option<Self> {
        let file = ai.trust.clone().filter(|_| ai.learns)?;
        let names = names(ai).into_iter().map(str::to_owned).collect();
        Some(Self { tenant: ai.tenant, seat: ai.seat, file, names, trust: trust.clone() })
    }

    fn is_due(&self) -> bool {
        let written = std::fs::metadata(&self.file).and_then(|file| file.modified()).ok();
        written.and_then(|at| at.elapsed().ok()).is_none_or(|age| age >= EVERY)
    }
}

/// Renews trust until it is aborted. `log` is where the node's log lies.
pub(super) async fn keep(mut all: watch::Receiver<Vec<Pupil>>, cells: Cells, log: PathBuf) {
    loop {
        let pupils = all.borrow_and_update().clone();
        let cell_of = |pupil: &Pupil| cells.of(pupil.tenant).cluster().map_or(data_dir::FIRST, Cluster::cell);
        let mut due: Vec<_> = pupils.iter().filter(|pupil| pupil.is_due()).map(|pupil| (cell_of(pupil), pupil.clone())).collect();
        // The log is read once a cell.
        due.sort_by_key(|(cell, _)| *cell);
        if !due.is_empty() {
            match aside(due.clone(), log.clone()).await {
                Ok(files) => {
                    for ((_, pupil), file) in due.iter().zip(files) {
                        let is_same = |now: &&Pupil| (now.tenant, now.seat, &now.file) == (pupil.tenant, pupil.seat, &pupil.file);
                        all.borrow().iter().filter(is_same).for_each(|now| now.trust.set(file.modes()));
                        tracing::info!(tenant = pupil.tenant.0, seat = %pupil.seat, "an AI agent's trust was updated from outcomes");
                    }
                }
                Err(error) => {
                    tracing::warn!(error = format!("{error:#}"), "AI agents' trust could not be updated and is unchanged");
                    tokio::time::sleep(EVERY).await;
                    continue;
                }
            }
        }
        tokio::select! {
            () = tokio::time::sleep(AGAIN) => {}
            Ok(()) = all.changed() => {}
        }
    }
}

/// Works it out on a thread of its own.
async fn aside(due: Vec<(CellId, Pupil)>, log: PathBuf) -> anyhow::Result<Vec<TrustFile>> {
    let (tell, told) = oneshot::channel();
    let work = move || {
        // This thread's alone, on Linux.
        let _as_it_was = rustix::process::setpriority_process(None, NICE);
        let _ = tell.send(renewed(&due, &log));
    };
    std::thread::Builder::new().name("trust".to_owned()).spawn(work).context("cannot start a thread")?;
    told.await.context("it panicked")?
}

fn renewed(due: &[(CellId, Pupil)], log: &Path) -> anyhow::Result<Vec<TrustFile>> {
    let copy = copied(log)?;
    let mut outcomes = Vec::new();
    for alike in due.chunk_by(|one, next| one.0 == next.0) {
        let home = data_dir::of(copy.path(), alike[0].0);
        std::fs::create_dir_all(&home)?;
        outcomes.extend(learnt(&home, alike.iter().map(|(_, pupil)| pupil.tenant))?);
    }
    let mut files = Vec::new();
    for ((_, pupil), outcomes) in due.iter().zip(outcomes) {
        let names = pupil.names.iter().map(String::as_str).collect();
        let before = TrustFile::read(&pupil.file)?;
        let file = outcomes.map_or_else(|| before.clone(), |(machines, last)| before.renewed(&names, &machines, last));
        file.write(&pupil.file)?;
        files.push(file);
    }
    Ok(files)
}

/// A copy of a log that is written to, as a kill at this moment would have left it.
fn copied(log: &Path) -> anyhow::Result<tempfile::TempDir> {
    // Of a run that was killed: nobody else copies here, since a log is one node's.
    for left in std::fs::read_dir(log)?.flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with(COPY)) {
        std::fs::remove_dir_all(left.path())?;
    }
    for _ in 0..TRIES {
        let disk = rustix::fs::statvfs(log)?;
        leaves_room(standing(log)?.pieces.iter().map(|piece| piece.bytes).sum(), disk.f_bavail.saturating_mul(disk.f_frsize))?;
        let copy = tempfile::Builder::new().prefix(COPY).tempdir_in(log)?;
        // By this name the log of a node among others is known.
        let into = if log.ends_with("cluster") { copy.path().join("cluster") } else { copy.path().to_owned() };
        std::fs::create_dir_all(&into)?;
        if copy_log(log, &into)? {
            return Ok(copy);
        }
    }
    anyhow::bail!("old log segments expire faster than they are copied: raise `retain_gib`")
}

/// A copy may take half of what is free: a node without room acknowledges nothing.
fn leaves_room(needed: u64, free: u64) -> anyhow::Result<()> {
    let (needed_mib, free_mib) = (needed >> 20, free >> 20);
    anyhow::ensure!(
        needed <= free / 2,
        "a copy of the log needs {needed_mib} MiB, more than half of the {free_mib} MiB that are free"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_journal::{Journal, OnDamage, Options, RealDisk, Record};

    #[test]
    fn a_copy_leaves_half_of_the_free_room() {
        assert!(leaves_room(50, 100).is_ok());
        assert!(leaves_room(51, 100).is_err());
        assert!(leaves_room(500, 100).is_err());
    }

    #[test]
    fn the_copy_of_a_running_log_is_whole_and_goes_with_its_round() {
        let log = tempfile::tempdir().expect("a directory");
        let disk = RealDisk::open(log.path()).expect("locked");
        let options = Options { segment_bytes: 64 << 10, max_payload_bytes: 8 << 10, ..Options::default() };
        let (journal, _) = Journal::open(disk, options).expect("a journal");
        let mut writer = journal.writer().expect("its writer");
        for index in 0..200 {
            writer.append_one(Record { group: 1, index, payload: &[7; 1_000] }).expect("appended");
            writer.sync().expect("synced");
        }
        std::fs::create_dir(log.path().join("trust-copy-old")).expect("made");
        let copy = copied(log.path()).expect("a copy");
        assert!(!log.path().join("trust-copy-old").exists(), "of a run that was killed");
        let options = Options { on_damage: OnDamage::ReadOnly, ..Options::default() };
        let (_, found) = Journal::open(RealDisk::beside(copy.path()).expect("there"), options).expect("a log");
        assert_eq!((found.records, found.is_whole()), (200, true));
        let kept = copy.path().to_owned();
        drop((copy, writer));
        assert!(!kept.exists());
    }
}
