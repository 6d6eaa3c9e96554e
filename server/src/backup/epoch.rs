//! A restore begins a new epoch: ids jump, desk tokens end, and tenants that have left the shard stop.
//!
//! The restore leaves a marker in the data directory. The first start makes sure that the original no longer runs, and turns the marker
//! into documents, which all nodes share.

use super::check::log_ends;
use crate::cluster::{self, Link};
use crate::config::Membership;
use crate::shards::{Directory, State};
use crate::system::{random, wall_ms};
use anyhow::{Context, bail, ensure};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tidegate_feature::kinds;
use tidegate_history::{has_live_writer, note_restore, note_start};
use tidegate_model::{CellId, Seq, ShardId, TenantId, Timestamp};
use tidegate_router::actors::EventJump;
use tidegate_router::cell::Restore;
use tidegate_router::documents::{Document, DocumentError, Documents};
use tidegate_router::node::NodeConfig;

/// Stands in a restored data directory until its first start.
const RESTORED: &str = "restored";
/// These documents belong to the node, and so to no tenant.
const NODE: TenantId = TenantId(0);
/// The contact ids that a tenant skips: so many, and more for each second since the data's time. The second part keeps two restores of
/// one backup apart. The search index has room for 2^32 ids.
const SKIPPED_CONTACTS: u64 = 10_000_000;
const SKIPPED_CONTACTS_PER_S: u64 = 50;
const SKIPPED_CONTACTS_MAX: u64 = 1 << 30;
/// Event ids jump by the wall clock's milliseconds times this, which is more entries than a cell logs in one.
const EVENT_JUMP_PER_MS: u64 = 100;

/// A random number that desk tokens carry. Seats count their agents from the backup on again, so a later token would open somebody else's.
#[derive(Serialize, Deserialize)]
struct Epoch(u64);

impl Document for Epoch {
    const KIND: u8 = kinds::DESK_EPOCH.number;
    const COUNT_MAX: usize = 1;
}

/// The marker's content. That of an earlier release is empty.
#[derive(Default, Serialize, Deserialize)]
struct Marker {
    /// The time of the data.
    data_ms: u64,
    /// Each cell's last entry.
    ends: BTreeMap<u32, Seq>,
}

/// One restore of one shard.
#[derive(Serialize, Deserialize)]
struct Restored {
    shard: ShardId,
    /// When it was first started.
    started_ms: u64,
    from: Marker,
}

impl Document for Restored {
    const KIND: u8 = kinds::RESTORE.number;
    const COUNT_MAX: usize = 10_000;
}

/// Marks `dir` as restored. Its data is whole up to `began_ms`, or to the end of each log if that is later.
pub(super) fn mark(dir: &Path, began_ms: u64) -> anyhow::Result<()> {
    let ends = log_ends(dir).context("the restored log")?;
    let history = dir.join(tidegate_history::DIRECTORY);
    let noted =
        std::fs::create_dir_all(&history).and_then(|()| note_restore(&history, &ends, Timestamp(began_ms), Timestamp(wall_ms())));
    noted.context("the history's directory")?;
    let data_ms = ends.values().map(|(_, at)| at.0).fold(began_ms, u64::max);
    let marker = Marker { data_ms, ends: ends.into_iter().map(|(cell, (seq, _))| (cell.0, seq)).collect() };
    let path = dir.join(RESTORED);
    tidegate_router::files::replace(&path, 0o600, &serde_json::to_vec(&marker)?)
        .with_context(|| format!("{} cannot be written", path.display()))
}

/// Whether `dir` was restored and has not run since.
pub(crate) fn is_restored(dir: &Path) -> bool {
    dir.join(RESTORED).exists()
}

/// Refuses a restored copy whose original still writes the history. A database that cannot be read does not hold up a recovery.
pub(crate) async fn refuse_live_writer(dir: &Path, history: &tidegate_history::Settings, shard: ShardId) -> anyhow::Result<()> {
    if !is_restored(dir) {
        return Ok(());
    }
    let history = history.clone();
    let is_live = tokio::task::spawn_blocking(move || has_live_writer(&history, shard)).await?.unwrap_or_else(|error| {
        tracing::warn!("the history cannot tell whether the node that this one was restored from still runs: {error}");
        false
    });
    ensure!(
        !is_live,
        "{} is a restored copy, and another node still writes its history: stop that node first; to test a backup, use `tidegate restore --rehearse`",
        dir.display()
    );
    Ok(())
}

/// Refuses a restored copy while other nodes of its shard run with their old data.
pub(crate) async fn refuse_live_members(dir: &Path, membership: &Membership, link: &Link) -> anyhow::Result<()> {
    if is_restored(dir)
        && let Some(name) = cluster::running_member(membership, link).await
    {
        bail!(
            "{} is a restored copy, and {name} still runs with the former data: stop the other nodes and empty their data directories; to test a backup, use `tidegate restore --rehearse`",
            dir.display()
        );
    }
    Ok(())
}

/// Begins a new epoch if `dir` was restored. Repeating it does no harm.
pub(crate) fn begin_epoch(dir: &Path, documents: &Documents, shard: ShardId) -> anyhow::Result<()> {
    if !is_restored(dir) {
        return Ok(());
    }
    let path = dir.join(RESTORED);
    let bytes = std::fs::read(&path).with_context(|| format!("{} cannot be read", path.display()))?;
    let from = if bytes.is_empty() { Ok(Marker::default()) } else { serde_json::from_slice(&bytes) };
    let restored =
        Restored { shard, started_ms: wall_ms(), from: from.with_context(|| format!("{} cannot be read", path.display()))? };
    let key = format!("{shard} {}", restored.started_ms);
    documents.update(NODE, &key, |_| Ok::<_, DocumentError>(Some(restored))).context("the restore cannot be recorded")?;
    let bytes = random()?;
    let epoch = Epoch(u64::from_le_bytes(std::array::from_fn(|at| bytes[at])).max(1));
    documents.update(NODE, "epoch", |_| Ok::<_, DocumentError>(Some(epoch))).context("desk tokens cannot be ended")?;
    Ok(())
}

/// Removes the marker, once the epoch has begun and the node may run.
pub(crate) fn take_over(dir: &Path) -> anyhow::Result<()> {
    if !is_restored(dir) {
        return Ok(());
    }
    note_start(&dir.join(tidegate_history::DIRECTORY), Timestamp(wall_ms())).context("the history's directory")?;
    let path = dir.join(RESTORED);
    std::fs::remove_file(&path).with_context(|| format!("{} cannot be removed", path.display()))
}

/// What reads the epoch of desk tokens. It is zero before any restore.
pub(crate) fn token_epoch(documents: &Arc<Documents>) -> Arc<dyn Fn() -> u64 + Send + Sync> {
    let documents = Arc::clone(documents);
    Arc::new(move || documents.get::<Epoch>(NODE, "epoch").map_or(0, |epoch| epoch.0))
}

/// The contact ids that a tenant skips when data of one time is started at another.
pub(crate) fn skipped_contacts(data_ms: u64, started_ms: u64) -> u32 {
    let lost_ms = started_ms.saturating_sub(data_ms);
    (SKIPPED_CONTACTS + lost_ms * SKIPPED_CONTACTS_PER_S / 1_000).min(SKIPPED_CONTACTS_MAX) as u32
}

/// Tells a cell of the restores so far.
pub(crate) fn tell_of_restores(node: &mut NodeConfig, cell: CellId, documents: &Arc<Documents>, directory: Option<&Directory>) {
    let shard = directory.and_then(Directory::own).unwrap_or(ShardId::FIRST);
    let own = documents.list::<Restored>(NODE).into_iter().filter(|restored| restored.shard == shard);
    node.cell.restore = own.max_by_key(|restored| restored.started_ms).and_then(|Restored { started_ms, from, .. }| {
        let rows = directory.map(Directory::tenants).unwrap_or_default().into_iter();
        // One that is moving may be on its way here.
        let elsewhere = rows.filter(|(_, entry)| entry.shard != shard && entry.state == State::Active);
        Some(Restore {
            cell: shard.global_cell(cell),
            end: *from.ends.get(&cell.0)?,
            skipped_contacts: skipped_contacts(from.data_ms, started_ms),
            departed: elsewhere.map(|(tenant, entry)| (tenant, entry.shard.global_cell(CellId(1)))).collect(),
        })
    });
    let documents = Arc::clone(documents);
    let jumps = move || documents.list::<Restored>(NODE).iter().flat_map(Restored::event_jumps).collect();
    node.live.event_jumps = Some((shard.global_cell(cell), Arc::new(jumps)));
}

impl Restored {
    fn event_jumps(&self) -> impl Iterator<Item = EventJump> {
        let by = self.started_ms * EVENT_JUMP_PER_MS;
        self.from.ends.iter().map(move |(cell, end)| EventJump { cell: self.shard.global_cell(CellId(*cell)), after: *end, by })
    }
}
