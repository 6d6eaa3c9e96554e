//! Moves a node's files to the bucket, and deletes the objects of those that are gone. The file store says which.

use super::Settings;
use super::client::{Client, TRANSFERS_MAX};
use anyhow::Context;
use futures_util::{StreamExt, stream};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tidegate_feature::{Job, JobRunner, blocking};
use tidegate_model::{Millis, TenantId};
use tidegate_router::blobs::{Files, Store, Tree};
use tidegate_router::documents::Documents;
use tidegate_router::node::Cells;
use tidegate_store::blobs::store::{
    Tenancy, attach_bucket, blobs_to_offload, bucket_backlog, delete_object, objects_to_delete, offload_blob,
};
use tokio::task::spawn_blocking;

const ROUND: Duration = Duration::from_secs(1);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(5);
/// A round moves and deletes so many files of each cell, and so many at once.
const BATCH: usize = 256;
const AT_ONCE: usize = 16;
/// In a cluster, the object of a swept file stays this long. Nodes compare their files every few seconds.
const SWEPT_WAIT: Millis = Millis(3_600_000);

type TenancyOf = dyn Fn(TenantId) -> Option<Tenancy> + Send + Sync;

#[derive(Clone)]
struct Mover {
    stores: Vec<Arc<Store<Tree>>>,
    tenancy: Arc<TenancyOf>,
    local_time: Millis,
    swept_wait: Millis,
    errors: Arc<AtomicU64>,
}

/// Gives each cell's files the bucket, if there is one, and starts the job that moves them.
pub(crate) async fn start(
    settings: Option<&Settings>,
    cells: &Cells,
    files: &[Files],
    documents: &Arc<Documents>,
    jobs: &JobRunner,
) -> anyhow::Result<()> {
    let Some(settings) = settings else { return Ok(()) };
    let client = Arc::new(Client::new(settings, "files").context("[storage] cannot be used")?);
    let stores: Vec<_> = files.iter().map(|files| Arc::clone(files.store())).collect();
    let (bucket, all) = (Arc::clone(&client), stores.clone());
    spawn_blocking(move || all.iter().for_each(|store| attach_bucket(store, bucket.clone()))).await?;

    let (gauges, errors) = (cells.first().gauges(), Arc::new(AtomicU64::new(0)));
    let export = |name, help, pick: fn((u64, u64)) -> u64| {
        let stores: Vec<_> = stores.iter().map(Arc::downgrade).collect();
        gauges.export(name, help, move || stores.iter().filter_map(|store| Some(pick(bucket_backlog(&*store.upgrade()?)))).sum());
    };
    export("tidegate_storage_local_files", "Files that have yet to move to the object storage", |backlog| backlog.0);
    export("tidegate_storage_pending_deletions", "Objects that have yet to be deleted", |backlog| backlog.1);
    let counted = Arc::clone(&errors);
    gauges.export("tidegate_storage_errors_total", "Failed attempts to move or delete a file", move || {
        counted.load(Ordering::Relaxed)
    });
    let client = Arc::downgrade(&client);
    gauges.register("storage_transfers", TRANSFERS_MAX as u64, move || Some(client.upgrade()?.transfers() as u64));

    let swept_wait = if cells.first().cluster().is_some() { SWEPT_WAIT } else { Millis(0) };
    let (cells, is_deleted) = (cells.clone(), crate::deletion::is_deleted(documents));
    let tenancy = Arc::new(move |tenant: TenantId| {
        if is_deleted(tenant) {
            return Some(Tenancy::Deleted);
        }
        // A node that is behind may not know that the tenant has left.
        let holds = crate::history::holds(&cells, tenant).filter(|_| cells.is_ready())?;
        Some(if holds { Tenancy::Here } else { Tenancy::Elsewhere })
    });
    jobs.start(Job::new(
        "object-storage",
        Mover { stores, tenancy, local_time: settings.local_time, swept_wait, errors },
        Mover::run,
    ));
    Ok(())
}

impl Mover {
    async fn run(self) {
        let mut was_failing = false;
        loop {
            let (mut has_more, mut failure) = (false, None);
            for store in &self.stores {
                let (own, tenancy, local_time, wait) =
                    (Arc::clone(store), Arc::clone(&self.tenancy), self.local_time, self.swept_wait);
                let due = move || (objects_to_delete(&own, &*tenancy, wait, BATCH), blobs_to_offload(&own, local_time, BATCH));
                let (objects, blobs) = blocking(due).await;
                has_more |= objects.len().max(blobs.len()) == BATCH;
                let deleted = self.each(store, objects, |store, (object, tenancy)| delete_object(store, object, tenancy)).await;
                let moved = self.each(store, blobs, offload_blob).await;
                failure = failure.or(deleted.err()).or(moved.err());
            }
            match &failure {
                Some(error) if !was_failing => tracing::error!("the object storage fails, and new files stay on the disk: {error}"),
                None if was_failing => tracing::info!("the object storage works again"),
                _ => {}
            }
            was_failing = failure.is_some();
            if was_failing || !has_more {
                tokio::time::sleep(if was_failing { PAUSE_AFTER_FAILURE } else { ROUND }).await;
            }
        }
    }

    /// Returns when no job runs any more, with the first failure. It begins no further jobs once many have failed.
    async fn each<T: Send + 'static>(
        &self,
        store: &Arc<Store<Tree>>,
        jobs: Vec<T>,
        work: fn(&Store<Tree>, T) -> io::Result<()>,
    ) -> io::Result<()> {
        let (mut jobs, mut running, mut failures) = (jobs.into_iter(), stream::FuturesUnordered::new(), Vec::new());
        loop {
            while running.len() < AT_ONCE
                && failures.len() < AT_ONCE
                && let Some(job) = jobs.next()
            {
                let store = Arc::clone(store);
                running.push(spawn_blocking(move || work(&store, job)));
            }
            let Some(done) = running.next().await else { break };
            failures.extend(done.map_err(io::Error::other).and_then(|done| done).err());
        }
        self.errors.fetch_add(failures.len() as u64, Ordering::Relaxed);
        failures.into_iter().next().map_or(Ok(()), Err)
    }
}
