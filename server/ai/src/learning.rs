//! What AI agents are trusted with, worked out by the node itself: once a day, from a copy of its own log, as `tidegate outcomes --learn` does it.
//!
//! Trust is whole numbers of the log and of the file before, so whoever works it out gets the same, and no decision reads it: what an AI agent does
//! because of it is an input like any other of its acts, and a replay needs no trust. A thread of its own with the least claim on a core does the work. It refuses to
//! know what a seat does with its trust.

use super::AiConfig;
use super::trust::{TrustFile, names};
use anyhow::Context;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::Learnt;
use tidegate_model::{CellId, SeatId, TenantId, Timestamp};
use tidegate_outcomes::Machines;
use tidegate_router::cluster::Cluster;
use tidegate_router::node::Cells;
use tokio::sync::{oneshot, watch};

/// Between two of its rounds; a file that is younger is left for the next one.
const EVERY: Duration = Duration::from_secs(22 * 3_600);
/// Between two looks at whether a round is due.
const AGAIN: Duration = Duration::from_secs(3_600);
/// The least claim on a core.
const NICE: i32 = 19;

/// What a tenant's AI agents did, and until when.
pub type Evidence = (Machines, Timestamp);

/// Reads from the node's log the evidence of tenants, each in its cell. It gives none for one that the log does not know. Blocking.
pub type ReadEvidence = Arc<dyn Fn(&[(CellId, TenantId)]) -> anyhow::Result<Vec<Option<Evidence>>> + Send + Sync>;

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

/// Renews trust until it is aborted.
pub(super) async fn keep(mut all: watch::Receiver<Vec<Pupil>>, cells: Cells, evidence: ReadEvidence) {
    loop {
        let pupils = all.borrow_and_update().clone();
        let cell_of = |pupil: &Pupil| cells.of(pupil.tenant).cluster().map_or(CellId(1), Cluster::cell);
        let mut due: Vec<_> = pupils.iter().filter(|pupil| pupil.is_due()).map(|pupil| (cell_of(pupil), pupil.clone())).collect();
        // The log is read once a cell.
        due.sort_by_key(|(cell, _)| *cell);
        if !due.is_empty() {
            match aside(due.clone(), Arc::clone(&evidence)).await {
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
async fn aside(due: Vec<(CellId, Pupil)>, evidence: ReadEvidence) -> anyhow::Result<Vec<TrustFile>> {
    let (tell, told) = oneshot::channel();
    let work = move || {
        // This thread's alone, on Linux.
        let _as_it_was = rustix::process::setpriority_process(None, NICE);
        let _ = tell.send(renewed(&due, &evidence));
    };
    std::thread::Builder::new().name("trust".to_owned()).spawn(work).context("cannot start a thread")?;
    told.await.context("it panicked")?
}

fn renewed(due: &[(CellId, Pupil)], evidence: &ReadEvidence) -> anyhow::Result<Vec<TrustFile>> {
    let outcomes = evidence(&due.iter().map(|(cell, pupil)| (*cell, pupil.tenant)).collect::<Vec<_>>())?;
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
