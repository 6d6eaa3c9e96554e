//! Makes erasures, opt-outs, blocks and removed users outlive a restore.
//!
//! A copy of the keys has them, as has any later backup or data directory. The restore adds the opt-outs and blocks to its records. The other
//! removals change the log and the keys too, so the node repeats them when it starts.

use super::DATA;
use anyhow::{Context, anyhow};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tidegate_campaigns::HEAD_RECORD;
use tidegate_feature::{Job, JobRunner, kinds};
use tidegate_router::documents::{DIRECTORY, Documents, WithRecords as _};
use tidegate_router::http::{Api, repeat_removals};
use tidegate_store::records::{RECORD_FILE, Selection};
use tokio::sync::watch;

/// Their file in a copy of the keys.
pub(super) const FILE: &str = "removals.sqlite";
const RETRY: Duration = Duration::from_secs(1);

pub(super) const SELECTIONS: [Selection; 4] = [
    Selection { kind: kinds::REMOVAL.number, key: None, added_as: kinds::PENDING_REMOVAL.number },
    Selection { kind: kinds::DO_NOT_CALL.number, key: None, added_as: kinds::DO_NOT_CALL.number },
    // The list may have been begun after the backup.
    Selection { kind: kinds::CAMPAIGNS.number, key: Some(HEAD_RECORD), added_as: kinds::CAMPAIGNS.number },
    Selection { kind: kinds::CUSTOMER_BLOCK.number, key: None, added_as: kinds::CUSTOMER_BLOCK.number },
];

/// What a restore has taken from later copies.
#[derive(Clone, Copy, Default)]
pub struct LaterRemovals {
    /// Erasures, and removed users and agents.
    pub removals: usize,
    /// Entries of do-not-call lists, and blocked identities.
    pub opt_outs: usize,
}

/// The file with the removals of a data directory, a backup or a copy of keys. Those of release 0.3 and earlier have none.
pub fn removals_in(copy: &Path) -> Option<PathBuf> {
    let records = Path::new(DIRECTORY).join(RECORD_FILE);
    [Path::new(DATA).join(FILE), Path::new(DATA).join(&records), records]
        .into_iter()
        .map(|file| copy.join(file))
        .find(|file| file.is_file())
}

/// Adds what the restored data directory lacks. It keeps neither removals nor keys of the tenants that were in other shards.
pub(super) fn take(dir: &Path, files: &[PathBuf]) -> anyhow::Result<LaterRemovals> {
    let mut taken = LaterRemovals::default();
    if files.is_empty() {
        return Ok(taken);
    }
    let documents = crate::records::open(dir, true)?;
    let records = documents.ordered().records().ok_or_else(|| anyhow!("the record store is missing"))?;
    let elsewhere = crate::shards::tenants_elsewhere(&documents);
    if !elsewhere.is_empty() {
        super::keys::blank_keys(dir, |tenant| elsewhere.contains(&tenant))?;
    }
    for file in files {
        let added = records.add_missing(file, &SELECTIONS, &elsewhere);
        let [removals, opt_outs, _, blocks] =
            added.with_context(|| format!("the removals in {} cannot be read", file.display()))?;
        taken.removals += removals;
        taken.opt_outs += opt_outs + blocks;
    }
    Ok(taken)
}

/// Repeats the pending ones: a single node before it serves, and one of a cluster as soon as it has caught up.
pub(crate) async fn repeat(api: &Api, documents: &Documents, caught_up: watch::Receiver<bool>, jobs: &JobRunner) {
    let kind = kinds::PENDING_REMOVAL.number;
    let has_any =
        documents.ordered().records().is_some_and(|all| all.tenants_with(kind).into_iter().any(|id| all.count(id, kind) > 0));
    let is_alone = *caught_up.borrow();
    if !has_any || is_alone && repeat_removals(api).await.is_ok() {
        return;
    }
    jobs.start(Job::new("removals", (api.clone(), caught_up), |(api, mut caught_up)| async move {
        while caught_up.wait_for(|is_so| *is_so).await.is_ok() {
            let Err(problem) = repeat_removals(&api).await else { return };
            tracing::warn!(?problem, "some erasures and removals from after the backup are not repeated yet");
            tokio::time::sleep(RETRY).await;
        }
    }));
}
