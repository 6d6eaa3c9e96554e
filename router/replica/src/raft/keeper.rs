//! House-keeping of a node's journal and of each log's beginning, beside the writer.
//!
//! When an owner has a new snapshot, its log is let go up to where the owner says. Segments that no cell needs are given back when the
//! retention allows it; a cell that needs only a little of an old segment has that written again. The next segment is made ready
//! before the writer asks for it. All of it may come late, and nothing is lost when it fails: the next time does more.

use super::replica::{Desktop, Replica, durable};
use crate::Runtime;
use crate::files::Place;
use crate::log::Shard;
use crate::log::entry::{Entry, place};
use crate::log::shard::Look;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// From one look at the journal to the next.
const EVERY: Duration = Duration::from_millis(250);

/// A cell's entries are written again when they are no more bytes than this.
const CARRIED_BYTES: usize = 4 << 20;

/// The owner has a new snapshot: tells the engine, and lets the log behind it go.
pub async fn compact<R: Runtime>(replica: Arc<Replica<R>>) {
    let Some(raft) = replica.engine() else { return };
    let snapshots = Arc::clone(&replica.core.snapshots);
    let unneeded = replica.desktop.hands.run::<R, _>(move || snapshots.unneeded()).await;
    let Ok(unneeded) = unneeded else { return };
    let base = place(replica.core.shard.state().base.as_ref());
    // The engine lets nothing go that is not in a snapshot that it knows.
    if raft.trigger().snapshot().await.is_err() || unneeded.0 <= base {
        return;
    }
    let known = raft.wait(Some(Duration::from_secs(10)));
    let reaches = |at: Option<&openraft::LogId<_>>| at.is_some_and(|at| at.index + 1 >= unneeded.0);
    if known.metrics(|metrics| reaches(metrics.snapshot.as_ref()), "the owner's snapshot").await.is_ok() {
        // An error says that the engine has ended.
        let _asked = raft.trigger().purge_log(unneeded.0 - 1).await;
    }
}

/// Keeps a node's journal in order for as long as the node is there.
pub async fn keep<R: Runtime>(desktop: std::sync::Weak<Desktop>) {
    while let Some(desktop) = desktop.upgrade() {
        if desktop.store.queue.failure().is_some() {
            return;
        }
        let archive = Arc::clone(&desktop.store.archive);
        // Work for the disk starts a thread.
        if !archive.is_prepared()
            && let Ok(Err(error)) | Err(error) = desktop.hands.run::<R, _>(move || archive.prepare()).await
        {
            tracing::warn!(%error, "no disk space for the next log segment: free some before the current segment fills");
        }
        if let Some(upto) = desktop.store.releasable()
            && let Err(error) = release::<R>(&desktop, upto).await
        {
            tracing::warn!(%error, "old log segments could not be removed; will retry");
        }
        drop(desktop);
        R::sleep(EVERY).await;
    }
}

async fn release<R: Runtime>(desktop: &Desktop, upto: Place) -> io::Result<()> {
    for shard in desktop.store.holding_back(upto) {
        if let Some(entries) = everything::<R>(desktop, &shard).await? {
            durable::<R>(|done| shard.carry(&entries, done)).await?;
        }
    }
    let needed = desktop.store.needed_from(upto);
    if needed <= desktop.store.archive.oldest() {
        return Ok(());
    }
    // The journal's own record must stand further on before the segment that held it goes.
    durable::<R>(|done| desktop.store.write_own(&desktop.config, Some(done))).await?;
    let archive = Arc::clone(&desktop.store.archive);
    let purged = desktop.hands.run::<R, _>(move || archive.purge(needed)).await??;
    tracing::debug!(?purged, "removed old log segments");
    Ok(())
}

/// All entries of a cell, if they are few.
async fn everything<R: Runtime>(desktop: &Desktop, shard: &Arc<Shard>) -> io::Result<Option<Vec<Arc<Entry>>>> {
    if shard.recent_bytes() > CARRIED_BYTES {
        return Ok(None);
    }
    let (mut next, last) = (place(shard.state().base.as_ref()) + 1, place(shard.last().as_ref()));
    let mut all: Vec<Arc<Entry>> = Vec::new();
    let mut bytes = 0;
    while next <= last {
        let read = match shard.look(next, last, CARRIED_BYTES) {
            Look::Here(entries) => entries,
            Look::Gone => return Ok(None),
            Look::Fetch(plan) => {
                let shard = Arc::clone(shard);
                desktop.hands.run::<R, _>(move || shard.fetch(&plan)).await??
            }
        };
        let Some(newest) = read.last() else { return Ok(None) };
        next = newest.stamp.index + 1;
        bytes += read.iter().map(|entry| entry.bytes()).sum::<usize>();
        if bytes > CARRIED_BYTES {
            return Ok(None);
        }
        all.extend(read);
    }
    Ok(Some(all))
}
