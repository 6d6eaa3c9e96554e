//! Moves tenants between shards that share a PostgreSQL history.
//!
//! An operator's request only marks the tenant in the directory (`requests`). The leader of its next cell then pulls it (`driver`, `copy`)
//! from the leader of its home (`source`), and the shard that it left removes its copies. `steps` decides what is next from the directory
//! and the logs alone, so a new leader finishes what the last one began.

mod copy;
mod departed;
mod driver;
pub(crate) mod from_backup;
mod messages;
mod rebalance;
mod records;
mod requests;
mod restore;
mod source;
mod steps;

pub(crate) use messages::about_backup;

use crate::backup::Online;
use crate::shards::{Change, Entry, Shards, State};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Job, JobMonitor, JobRunner};
use tidegate_history::History;
use tidegate_model::wire::ServiceId;
use tidegate_model::{CellId, ShardId, TenantId};
use tidegate_router::cluster::{Cluster, RecordStore, Residence, follow_directory};
use tidegate_router::http::Api;
use tidegate_router::http::moves::attach;
use tidegate_router::node::{Cells, read_other_shards_with, remove_departed};
use tokio::time::sleep;

/// How soon a node looks again at what it could not clean up yet.
const SWEEP_AGAIN: Duration = Duration::from_secs(1);

/// A data node's part in moves.
struct Moves {
    shards: Arc<Shards>,
    own: ShardId,
    cells: Cells,
    /// The node's part in its first cell.
    cluster: Cluster,
    history: History,
    records: RecordStore,
    api: Api,
    backups: Online,
    /// The address of the bucket that has this shard's files.
    bucket: Option<String>,
    /// Exported states that another shard is reading, each with the number of its export.
    states: Mutex<BTreeMap<TenantId, source::Snapshot>>,
    /// Tenants that are being restored from a backup.
    uploads: Mutex<BTreeMap<TenantId, restore::Upload>>,
}

/// Answers other nodes and the API and does this node's part of every move, for as long as the jobs run.
pub(crate) fn start(
    shards: &Arc<Shards>,
    cells: &Cells,
    (history, bucket): (&History, Option<String>),
    records: RecordStore,
    api: &Api,
    backups: Online,
    jobs: &JobRunner,
) {
    let Some((own, cluster)) = shards.own().zip(cells.first().cluster()) else { return };
    let moves = Arc::new(Moves {
        shards: Arc::clone(shards),
        own,
        cells: cells.clone(),
        cluster: cluster.clone(),
        history: history.clone(),
        records,
        api: api.clone(),
        backups,
        bucket,
        states: Mutex::default(),
        uploads: Mutex::default(),
    });
    moves.publish();
    shards.serve(ServiceId::Moves, Arc::new(messages::Answers(Arc::downgrade(&moves))));
    attach(api, Arc::new(requests::Requests(Arc::downgrade(&moves))));
    read_other_shards_with(cells, &messages::event_reader(Arc::downgrade(&moves)));
    jobs.start(Job::new("moves", (moves, jobs.monitor().clone()), |(moves, monitor)| async move {
        let mut changes = moves.shards.changes();
        while !moves.shards.is_sharded() && changes.changed().await.is_ok() {}
        let publish = async {
            moves.publish();
            while changes.changed().await.is_ok() {
                moves.publish();
            }
        };
        tokio::join!(publish, Arc::clone(&moves).supervise(monitor), departed::run(Arc::clone(&moves)));
    }));
}

/// The cell of a shard to which a tenant is on its way.
fn coming_to(shard: ShardId, entry: &Entry) -> Option<CellId> {
    match entry.state {
        State::Moving { to, cell } if to == shard => Some(cell),
        _ => None,
    }
}

fn is_under_way(entry: &Entry) -> bool {
    matches!(entry.state, State::Moving { .. }) || entry.leftover.is_some()
}

impl Moves {
    fn residence(&self, tenant: TenantId) -> Residence<'_> {
        Residence::new(&self.cluster, tenant)
    }

    fn has_tenant(&self, tenant: TenantId) -> bool {
        self.cells.of(tenant).has_tenant(tenant)
    }

    /// Tells the cells what the directory says of moves.
    fn publish(&self) {
        let mut rows = self.shards.tenants();
        rows.retain(|(_, entry)| is_under_way(entry));
        let moving: BTreeSet<_> = rows.iter().map(|(tenant, _)| *tenant).collect();
        let coming: Vec<_> = rows.iter().filter_map(|(tenant, entry)| Some((*tenant, coming_to(self.own, entry)?))).collect();
        self.states.lock().retain(|tenant, _| moving.contains(tenant));
        follow_directory(&self.cluster, self.own, moving, &coming);
    }

    /// Runs a driver for each tenant that this shard must receive or clean up after.
    async fn supervise(self: Arc<Self>, monitor: JobMonitor) {
        let mut changes = self.shards.changes();
        let drivers = JobRunner::new(&monitor);
        let mut swept = BTreeMap::new();
        loop {
            let rows = self.shards.tenants();
            // Before the drivers, which may bring one of those tenants back.
            let is_swept = self.sweep(&rows, &mut swept).await;
            let is_ended = self.end_orphans(&rows).await;
            for (tenant, entry) in rows {
                if steps::home(self.own, &entry).is_some() {
                    let job = Job::new("move", (Arc::clone(&self), tenant), |(moves, tenant)| driver::run(moves, tenant));
                    drivers.start(job.instance(tenant.0));
                }
            }
            tokio::select! {
                changed = changes.changed() => {
                    if changed.is_err() {
                        return;
                    }
                }
                () = drivers.any_finished() => {}
                () = sleep(SWEEP_AGAIN), if !(is_swept && is_ended) => {}
            }
        }
    }

    /// Ends the moves whose leftovers are in a shard that is no longer listed, and so can never be removed. False while there are any.
    async fn end_orphans(&self, rows: &[(TenantId, Entry)]) -> bool {
        let is_orphan = |entry: &Entry| entry.leftover.is_some_and(|(other, _)| self.shards.shard(other).is_none());
        let orphans: Vec<_> = rows.iter().filter(|(_, entry)| entry.shard == self.own && is_orphan(entry)).collect();
        if self.cluster.leads() {
            for (tenant, entry) in &orphans {
                let _or_at_the_next_look = self.shards.change(*tenant, Change::EndMove { move_number: entry.move_number }).await;
            }
        }
        orphans.is_empty()
    }

    /// Removes this node's files of tenants that are in other shards, once after each of their moves. False if some remain.
    async fn sweep(&self, rows: &[(TenantId, Entry)], swept: &mut BTreeMap<TenantId, u32>) -> bool {
        // Only once their keys are gone, or the files would come back from the other nodes.
        let is_due = |(tenant, entry): &&(TenantId, Entry)| {
            entry.shard != self.own && !is_under_way(entry) && swept.get(tenant).copied().unwrap_or(0) != entry.move_number
        };
        let mut due: BTreeMap<_, _> = rows.iter().filter(is_due).map(|(tenant, entry)| (*tenant, entry.move_number)).collect();
        let count = due.len();
        due.retain(|tenant, _| self.cells.is_ready() && self.shards.is_loaded() && !self.has_tenant(*tenant));
        if due.is_empty() {
            return count == 0;
        }
        let (cells, tenants): (_, BTreeSet<_>) = (self.cells.clone(), due.keys().copied().collect());
        match tokio::task::spawn_blocking(move || remove_departed(&cells, &tenants)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::error!(%error, "the files of a tenant that has left cannot be removed; they remain unreadable")
            }
            Err(_) => return false,
        }
        let is_all = due.len() == count;
        swept.extend(due);
        is_all
    }
}
