//! A backup of the whole installation, as it is stored: an ordinary backup of each shard in `shard-N/`, and an index.
//!
//! The index is the one file of a backup of its own, so it is checked and uploaded like any other.

use super::keys::{blank_keys, check_nothing_lost, keep_departed_keys, keep_keys_from_before_growth};
use super::manifest::{Holds, Manifest, Stored};
use super::taken::{create, directory, pour};
use super::{DATA, log_of, of_each_cell};
use anyhow::{Context, ensure};
use indicatif::ProgressBar;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use tidegate_journal::{RealDisk, SnapshotStore};
use tidegate_model::NodeId;
use tidegate_router::cell::{SNAPSHOT_NAME, set_author};

const INDEX: &str = "installation.json";

/// The index.
#[derive(Debug, Serialize, Deserialize)]
pub struct Installation {
    /// What each part holds.
    pub holds: Holds,
    /// Whatever was acknowledged before this time is in it, in milliseconds since the Unix epoch.
    pub as_of_ms: u64,
    /// Its parts.
    pub shards: Vec<ShardPart>,
}

/// One shard's part.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardPart {
    /// The shard.
    pub shard: u32,
    /// The node that it is a copy of; none for a single node.
    pub node: Option<String>,
    /// The ids of the shard's voters in hexadecimal, by name.
    pub voters: BTreeMap<String, String>,
    /// The tenants that it holds.
    pub tenants: Vec<u32>,
    /// Whether its history is in PostgreSQL, and so is left out.
    pub postgres: bool,
    /// The bucket with its files, which are left out.
    pub bucket: Option<String>,
    /// The targets of its `wrap.key` files that are links, and so are left out.
    pub linked_wrap_keys: Vec<String>,
}

impl ShardPart {
    /// Its directory in the backup.
    pub fn name(&self) -> String {
        format!("shard-{}", self.shard)
    }

    /// The id of one of its shard's voters.
    pub fn voter(&self, name: &str) -> Option<NodeId> {
        u64::from_str_radix(self.voters.get(name)?, 16).ok().map(NodeId)
    }
}

impl Installation {
    /// None if `backup` is of one data directory.
    pub fn read(backup: &Path) -> anyhow::Result<Option<Self>> {
        let manifest = Manifest::read(backup)?;
        let Some(stored) = manifest.files.iter().find(|stored| stored.path == INDEX) else { return Ok(None) };
        let path = backup.join(DATA).join(INDEX);
        let text = fs::read(&path).with_context(|| format!("{} cannot be read", path.display()))?;
        ensure!(blake3::hash(&text).to_string() == stored.blake3, "{}: checksum mismatch", path.display());
        serde_json::from_slice(&text).with_context(|| format!("{} cannot be read", path.display()))
    }

    /// Writes the index, and returns its manifest.
    pub fn write(&self, backup: &Path) -> anyhow::Result<Manifest> {
        let text = serde_json::to_vec_pretty(self)?;
        let (bytes, blake3) = pour(&mut &text[..], &mut create(&backup.join(DATA).join(INDEX))?, &ProgressBar::hidden())?;
        // Never `Keys`: an earlier release would replace it with one node's keys.
        let mut manifest = Manifest::new(Holds::Everything, self.as_of_ms);
        manifest.files.push(Stored { path: INDEX.to_owned(), bytes, blake3, room: None });
        manifest.write(backup).map(|()| manifest)
    }

    /// The directories of its parts, if it is in `backup`.
    pub fn parts(&self, backup: &Path) -> Vec<PathBuf> {
        self.shards.iter().map(|part| backup.join(part.name())).collect()
    }

    /// Completes the new copy of the keys in `backup`, which is to replace `former`. Each shard gets the keys of the tenants that have
    /// left it, as they are now. A shard that is no longer listed keeps its part, for its old backups.
    pub fn complete_keys(&mut self, backup: &Path, former: Option<(&Path, &Self)>) -> anyhow::Result<()> {
        ensure!(
            self.shards.iter().all(|part| part.linked_wrap_keys.is_empty()),
            "wrap.key is a link, so the keys can be compared only on their node; use `backup DATA_DIR --keys` there"
        );
        let mut sources = self.parts(backup);
        let mut replaced = Vec::new();
        if let Some((dir, index)) = former {
            let is_cluster = self.shards.iter().any(|part| part.node.is_some());
            let first = (dir, &*dir.join("shard-1"));
            let has_grown = is_cluster && keep_keys_from_before_growth(backup, first, &sources, backup)?;
            for old in index.shards.iter().filter(|_| !has_grown) {
                let from = dir.join(old.name());
                let to = backup.join(old.name());
                if !self.shards.iter().any(|new| new.shard == old.shard) {
                    copy_part(&from, &to)?;
                    blank_keys(&to.join(DATA), |_| true)?;
                    self.shards.push(old.clone());
                }
                sources.push(from.clone());
                replaced.push((to, from, old.node.is_some()));
            }
        }
        for part in self.shards.iter().filter(|part| part.node.is_some()) {
            let dir = backup.join(part.name());
            let others: Vec<_> = sources.iter().filter(|source| **source != dir).cloned().collect();
            keep_departed_keys(&dir, &mut Manifest::read(&dir)?, &others, &dir.join(DATA))?;
        }
        for (new, old, is_shared) in replaced {
            // The message then names the shard's keys, and not a temporary directory.
            let shard = Path::new(new.file_name().unwrap_or_default());
            check_nothing_lost(&new, &old, shard, is_shared)?;
        }
        Ok(())
    }
}

/// Stores a part in the new directory `to`. Its `content` is a manifest of so many bytes, followed by the files that this lists.
pub fn receive_part(content: &mut impl Read, manifest_bytes: u64, to: &Path, bar: &ProgressBar) -> anyhow::Result<Manifest> {
    let manifest: Manifest = serde_json::from_reader(content.by_ref().take(manifest_bytes))?;
    manifest.check()?;
    directory(to)?;
    manifest.files.iter().try_for_each(|stored| receive_file(content, stored, to, bar))?;
    manifest.write(to).map(|()| manifest)
}

/// Copies a backup, and checks its files.
pub(super) fn copy_part(from: &Path, to: &Path) -> anyhow::Result<Manifest> {
    let manifest = Manifest::read(from)?;
    for stored in &manifest.files {
        let mut file = fs::File::open(from.join(DATA).join(&stored.path))?;
        receive_file(&mut file, stored, to, &ProgressBar::hidden())?;
    }
    manifest.write(to).map(|()| manifest)
}

fn receive_file(content: &mut impl Read, stored: &Stored, to: &Path, bar: &ProgressBar) -> anyhow::Result<()> {
    let path = to.join(DATA).join(&stored.path);
    let poured = pour(&mut content.by_ref().take(stored.bytes), &mut create(&path)?, bar);
    let (_, hash) = poured.with_context(|| format!("{} cannot be copied to {}", stored.path, to.display()))?;
    ensure!(hash == stored.blake3, "{}: checksum mismatch", path.display());
    Ok(())
}

/// Makes the restored directory of `owner` that of another node of its shard.
pub fn give_to_node(dir: &Path, owner: NodeId, heir: NodeId, entropy: u64) -> anyhow::Result<()> {
    let (name, log) = log_of(dir);
    for log in of_each_cell(dir, name) {
        let store = SnapshotStore::new(RealDisk::open(dir.join(log))?);
        let mut removed = Vec::new();
        for id in store.list()?.into_iter().filter(|id| id.name == SNAPSHOT_NAME) {
            removed.push((store.load(&id)?, id.clone()));
            store.remove(&id)?;
        }
        // The store takes only a snapshot that is newer than all that it has.
        removed.sort_by_key(|(_, id)| id.sequence);
        for ((info, mut bytes), id) in removed {
            set_author(&mut bytes, Some((owner, heir)));
            store.write(id, info.position, [bytes])?;
        }
    }
    let disk = RealDisk::open(&log).with_context(|| format!("{} cannot be used", log.display()))?;
    tidegate_replica::refound_as(disk, Some(heir), 0, entropy).map(drop).context("the cluster cannot be re-created")
}
