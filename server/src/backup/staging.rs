//! A running node's part of a backup of the whole installation: it catches up, copies its own directory, and lends out the copy.

use super::copy::{Currency, copy_with, needed};
use super::manifest::{self, Holds};
use super::place::{Room, destroy, free};
use super::{DATA, KEYS, check_keys};
use crate::data_dir;
use crate::shards::{Shards, State};
use anyhow::{Context, ensure};
use indicatif::ProgressBar;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_feature::blocking;
use tidegate_model::{CellId, ShardId, TenantId};
use tidegate_router::cluster::catch_up_on_stores;
use tidegate_router::http::backups::BackupPartStatus;
use tidegate_router::node::{Cells, NodeHandle};
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Begins the name of a copy in the data directory.
const PREFIX: &str = "tmp-backup-";
/// The most that one read gives.
const READ_BYTES: u64 = 2 << 20;
/// A copy holds keys, which must not outlive an erasure for long.
const IDLE_MAX: Duration = Duration::from_secs(600);
const NICE: i32 = 19;

/// The tenants that have ever begun a move, each with its shard and the number of its last move.
pub(super) type Placements = Vec<(TenantId, ShardId, u32)>;

/// Makes and keeps this node's parts.
pub(super) struct Staging {
    pub(super) dir: PathBuf,
    pub(super) cells: Cells,
    /// None on a single node.
    pub(super) shards: Option<Arc<Shards>>,
    pub(super) uses_postgres: bool,
    pub(super) bucket: Option<String>,
    /// One for data and one for keys alone, which are copied more often.
    pub(super) slots: [Slot; 2],
}

#[derive(Default)]
pub(super) struct Slot {
    newest: Mutex<Option<Arc<Staged>>>,
    /// A copy that was replaced runs to its end.
    copying: tokio::sync::Mutex<()>,
}

/// One part. Dropping it removes its files, which blocks.
pub(super) struct Staged {
    id: u64,
    dir: PathBuf,
    outcome: OnceLock<Result<Finished, String>>,
    asked_at: Mutex<Instant>,
}

struct Finished {
    status: BackupPartStatus,
    /// The files of its content, each with the offset of its end.
    files: Vec<(PathBuf, u64)>,
}

/// Where the tenants are. It fails while one of them is switching shards.
pub(super) fn placements(shards: &Shards) -> anyhow::Result<Placements> {
    let mut placements = Vec::new();
    for (tenant, entry) in shards.tenants().into_iter().filter(|(_, entry)| entry.move_number > 0) {
        ensure!(!entry.is_committed, "tenant {tenant} is moving between shards; back up again when the move has ended");
        placements.push((tenant, entry.shard, entry.move_number));
    }
    Ok(placements)
}

/// Removes the copies that an earlier run has left. Blocking.
pub(super) fn remove_leftovers(dir: &Path) {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX)).for_each(|entry| remove(&entry.path()));
}

fn remove(copy: &Path) {
    let data = copy.join(DATA);
    let keys = data_dir::all(&data).into_iter().map(|cell| data_dir::of(&data, cell).join(KEYS));
    let removed =
        keys.filter(|keys| keys.is_dir()).try_for_each(|keys| destroy(&keys)).and_then(|()| Ok(fs::remove_dir_all(copy)?));
    if let Err(error) = removed
        && copy.exists()
    {
        tracing::error!("{} cannot be removed: {error:#}", copy.display());
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        remove(&self.dir);
    }
}

impl Staged {
    pub(super) fn status(&self) -> BackupPartStatus {
        match self.outcome.get() {
            None => BackupPartStatus::default(),
            Some(Ok(finished)) => finished.status.clone(),
            Some(Err(error)) => BackupPartStatus { error: Some(error.clone()), ..BackupPartStatus::default() },
        }
    }

    /// None unless it is ready. Blocking.
    pub(super) fn read(&self, offset: u64) -> io::Result<Option<Vec<u8>>> {
        let Some(Ok(Finished { files, .. })) = self.outcome.get() else { return Ok(None) };
        let first = files.partition_point(|(_, end)| *end <= offset);
        let mut skipped = offset - first.checked_sub(1).map_or(0, |before| files[before].1);
        let mut bytes = Vec::new();
        for (path, _) in &files[first..] {
            let room = READ_BYTES - bytes.len() as u64;
            if room == 0 {
                break;
            }
            let mut file = File::open(path)?;
            file.seek(SeekFrom::Start(std::mem::take(&mut skipped)))?;
            file.take(room).read_to_end(&mut bytes)?;
        }
        Ok(Some(bytes))
    }
}

impl Staging {
    /// Begins a part that has all that was acknowledged before the call. None if the node is not ready, or has no leader.
    pub(super) async fn begin(self: Arc<Self>, id: u64, holds: Holds, expected: Placements) -> Option<()> {
        let began_ms = crate::system::wall_ms();
        self.cells.is_ready().then_some(())?;
        if let Some(cluster) = self.cells.first().cluster() {
            cluster.catch_up_all().await.ok()?;
        }
        let dir = self.dir.join(format!("{PREFIX}{id:016x}"));
        let staged = Arc::new(Staged { id, dir, outcome: OnceLock::new(), asked_at: Mutex::new(Instant::now()) });
        let slot = usize::from(holds == Holds::Keys);
        let replaced = self.slots[slot].newest.lock().replace(Arc::clone(&staged));
        tokio::spawn(async move {
            let _turn = self.slots[slot].copying.lock().await;
            blocking(move || drop(replaced)).await;
            if self.find(id).is_some() {
                let outcome = self.make(&staged, holds, began_ms, &expected).await;
                staged.outcome.get_or_init(|| outcome.map_err(|error| format!("{error:#}")));
            }
            blocking(move || drop(staged)).await;
        });
        Some(())
    }

    pub(super) fn find(&self, id: u64) -> Option<Arc<Staged>> {
        let staged = self.slots.iter().find_map(|slot| slot.newest.lock().clone().filter(|staged| staged.id == id))?;
        *staged.asked_at.lock() = Instant::now();
        Some(staged)
    }

    pub(super) async fn discard(&self, id: u64) {
        self.remove_if(|staged| staged.id == id).await;
    }

    pub(super) async fn expire(&self) {
        self.remove_if(|staged| staged.asked_at.lock().elapsed() > IDLE_MAX).await;
    }

    async fn remove_if(&self, is_meant: impl Fn(&Staged) -> bool) {
        let removed = self.slots.each_ref().map(|slot| slot.newest.lock().take_if(|staged| is_meant(staged)));
        if removed.iter().any(Option::is_some) {
            blocking(move || drop(removed)).await;
        }
    }

    fn residents(&self) -> BTreeSet<TenantId> {
        let known = self.cells.all().iter().flat_map(NodeHandle::residents);
        known.filter(|tenant| self.cells.of(*tenant).has_tenant(*tenant) && !self.cells.is_deleted(*tenant)).collect()
    }

    /// The tenants of this shard. It fails if any tenant has moved since the backup began.
    async fn tenants(&self, expected: &Placements) -> anyhow::Result<BTreeSet<TenantId>> {
        let Some(shards) = &self.shards else { return Ok(self.residents()) };
        shards.refresh().await;
        ensure!(placements(shards)? == *expected, "a tenant has moved between shards during the backup; try again");
        let mut tenants = self.residents();
        tenants.retain(|tenant| shards.is_local(*tenant));
        Ok(tenants)
    }

    async fn make(&self, staged: &Arc<Staged>, holds: Holds, began_ms: u64, expected: &Placements) -> anyhow::Result<Finished> {
        let clusters = self.cells.all().iter().filter_map(NodeHandle::cluster);
        let committed: Vec<(CellId, u64)> = clusters.map(|cluster| (cluster.cell(), cluster.status().committed.0)).collect();
        if let Some(cluster) = self.cells.first().cluster() {
            catch_up_on_stores(cluster).await.context("the node cannot catch up with a majority of its shard")?;
        }
        let tenants = if holds == Holds::Keys { BTreeSet::new() } else { self.tenants(expected).await? };
        // Also for the keys alone, whose former copy has that tenant's opt-outs.
        self.check_complete()?;
        let (sender, copied) = oneshot::channel();
        let dir = self.dir.clone();
        let target = Arc::clone(staged);
        // A thread of its own: its priority cannot be raised again, and the node does not wait for it when it stops.
        std::thread::Builder::new().name("backup".into()).spawn(move || {
            let _as_it_was = rustix::process::setpriority_process(None, NICE);
            let copied = copy(&dir, &target.dir, holds, (began_ms, Currency::CaughtUp(&committed)));
            drop(target);
            let _unless_stopped = sender.send(copied);
        })?;
        let files = copied.await??;
        if holds != Holds::Keys {
            self.tenants(expected).await?;
        }
        let status = BackupPartStatus {
            ready: true,
            error: None,
            bytes: files.last().map_or(0, |(_, end)| *end),
            manifest_bytes: files.first().map_or(0, |(_, end)| *end),
            tenants: tenants.into_iter().map(|tenant| tenant.0).collect(),
            postgres: self.uses_postgres,
            bucket: self.bucket.clone(),
        };
        Ok(Finished { status, files })
    }

    /// Fails if the directory gives this shard a tenant that it lacks.
    fn check_complete(&self) -> anyhow::Result<()> {
        let Some(shards) = &self.shards else { return Ok(()) };
        let residents = self.residents();
        for (tenant, entry) in shards.tenants() {
            let is_due = Some(entry.shard) == shards.own() && entry.state == State::Active && !self.cells.is_deleted(tenant);
            ensure!(!is_due || residents.contains(&tenant), "tenant {tenant} has no data in its shard; restore or delete it");
        }
        Ok(())
    }
}

/// Returns the files of the part's content, as [`Finished`] has them.
fn copy(dir: &Path, to: &Path, holds: Holds, time: (u64, Currency<'_>)) -> anyhow::Result<Vec<(PathBuf, u64)>> {
    Room { needed: needed(dir, holds)?, free: free(dir)? / 2 }.check(dir)?;
    super::taken::directory(to)?;
    let manifest = copy_with(dir, to, holds, time, &ProgressBar::hidden())?;
    if holds != Holds::AllButKeys {
        check_keys(to, None, dir)?;
    }
    let first = to.join(manifest::FILE);
    let mut end = fs::metadata(&first)?.len();
    let mut files = vec![(first, end)];
    for stored in &manifest.files {
        end += stored.bytes;
        files.push((to.join(DATA).join(&stored.path), end));
    }
    Ok(files)
}
