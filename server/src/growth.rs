//! Makes a standalone node's data directory that of a cluster's first node.
//!
//! Whatever a cluster stores differently is first written to a directory of its own. Renaming that directory commits the change, and
//! what follows can be repeated. So a start that is killed leaves the standalone node whole, or is finished by the next one.

use crate::cluster::{self, Link};
use crate::config::Membership;
use crate::data_dir::{CONVERTED, inventory};
use anyhow::{Context, anyhow, ensure};
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use tidegate_journal::RealDisk;
use tidegate_model::ShardId;
use tidegate_router::cell::CellConfig;
use tidegate_router::cluster::{ClusterConfig, GrowthError, replicate_hooks, replicate_log, replicate_notes};
use tidegate_router::keys::share_keys;

const UNFINISHED: &str = "converted.tmp";
const LOG: &str = "cluster";
const KEYS: &str = "keys";
const NOTES: &str = "accounts";
const WEBHOOKS: &str = "webhooks";

/// Converts `dir` if it is a standalone node's. `cell` is the configuration of its first cell.
pub(crate) async fn convert(dir: &Path, membership: &Membership, link: &Link, cell: &CellConfig) -> anyhow::Result<()> {
    let shown = dir.display();
    if !dir.join(CONVERTED).exists() {
        if !inventory::has_file(dir, "wal-") || dir.join(LOG).exists() {
            return Ok(());
        }
        let first = membership.nodes.iter().find(|node| !node.is_gateway).map(|node| node.id);
        ensure!(
            first == Some(membership.me) && membership.shard == Some(ShardId::FIRST) && membership.cells == 1,
            "{shown} holds the log of a standalone node: to keep its data, list this node first in shard 1 and start with `cells = 1`"
        );
        if let Some(name) = cluster::running_member(membership, link).await {
            return Err(anyhow!(
                "{shown} holds the log of a standalone node, but {name} already belongs to a cluster: empty one of their data directories"
            ));
        }
        inventory::check(dir, false)?;
        inventory::report(dir)?;
        tracing::info!("converting the standalone node's data in {shown} for the cluster");
        let unfinished = dir.join(UNFINISHED);
        let written = write(dir, &unfinished, membership, cell).await;
        if written.is_err() {
            let _or_at_the_next_start = remove(&unfinished);
        }
        written
            .map_err(|error| anyhow!(error))
            .with_context(|| format!("{shown} was not converted for the cluster, and is unchanged"))?;
    }
    put_in_place(dir).with_context(|| format!("the conversion of {shown} did not finish; start the node again"))
}

async fn write(dir: &Path, to: &Path, membership: &Membership, cell: &CellConfig) -> Result<(), GrowthError> {
    // Its lock refuses a node that still runs.
    let log = RealDisk::open(dir)?;
    remove(to)?;
    for part in [LOG, KEYS] {
        DirBuilder::new().recursive(true).mode(0o700).create(to.join(part))?;
    }
    let config = ClusterConfig::new(Vec::new(), membership.me, cluster::entropy()?, cell).log;
    replicate_log(log.clone(), RealDisk::open(to.join(LOG))?, &config)?;
    if dir.join(KEYS).is_dir() {
        share_keys(&RealDisk::open(dir.join(KEYS))?, &RealDisk::open(to.join(KEYS))?)?;
    }
    replicate_notes(&dir.join(NOTES), &to.join(NOTES))?;
    replicate_hooks(&dir.join(WEBHOOKS), &to.join(WEBHOOKS)).await?;
    sync(to)?;
    fs::rename(to, dir.join(CONVERTED))?;
    Ok(sync(dir)?)
}

fn put_in_place(dir: &Path) -> io::Result<()> {
    let converted = dir.join(CONVERTED);
    for part in [NOTES, WEBHOOKS].into_iter().filter(|part| converted.join(part).exists()) {
        remove(&dir.join(part))?;
        fs::rename(converted.join(part), dir.join(part))?;
    }
    if converted.join(KEYS).exists() && dir.join(KEYS).exists() {
        // File by file, because `wrap.key` stays and may be a link.
        remove_files(&dir.join(KEYS), |name| name.starts_with("key-index."))?;
        for file in fs::read_dir(converted.join(KEYS))? {
            let file = file?;
            fs::rename(file.path(), dir.join(KEYS).join(file.file_name()))?;
        }
        sync(&dir.join(KEYS))?;
    }
    if converted.join(LOG).exists() {
        fs::rename(converted.join(LOG), dir.join(LOG))?;
    }
    sync(dir)?;
    let is_old_log = |name: &str| name == "watermark" || ["wal-", "snap-", "spare-"].iter().any(|prefix| name.starts_with(prefix));
    // The inventory would miss the files that have other names now.
    remove_files(dir, |name| is_old_log(name) || name == inventory::FILE)?;
    remove(&converted)?;
    sync(dir)
}

fn remove_files(dir: &Path, is_unwanted: impl Fn(&str) -> bool) -> io::Result<()> {
    for file in fs::read_dir(dir)? {
        let file = file?;
        if is_unwanted(&file.file_name().to_string_lossy()) {
            fs::remove_file(file.path())?;
        }
    }
    sync(dir)
}

fn remove(dir: &Path) -> io::Result<()> {
    if dir.exists() { fs::remove_dir_all(dir) } else { Ok(()) }
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
