//! Notices files that have gone from a data directory.
//!
//! A store cannot tell a deleted file from one that it never wrote, so the node keeps a list of them in `inventory`. It does not
//! start without its log, its keys or its [secret](crate::data_dir::secret), and logs any other file that is missing. An operator who cannot
//! restore such a file creates [`ACCEPT_LOSS`], which holds for one start.

use super::keys;
use crate::data_dir;
use anyhow::{Context, bail, ensure};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::kinds::Loss;
use tidegate_feature::{Job, JobRunner, blocking, kinds};
use tidegate_people::is_file_of_deleted_tenant;
use tidegate_router::documents::WithRecords as _;
use tidegate_router::documents::{self, Documents};
use tidegate_router::{audit, files};
use tidegate_store::records::RECORD_FILE;

/// The list, in the data directory.
pub const FILE: &str = "inventory";
/// The operator's permission to start without what is missing.
pub const ACCEPT_LOSS: &str = "accept-loss";
/// How often a running node checks and rewrites the list.
const REFRESH: Duration = Duration::from_secs(10);

/// What a data directory held when its node last looked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inventory {
    /// The fingerprint of `token.key`; a cluster node has none.
    pub token_key: Option<String>,
    /// Paths, each with the length that the file must have at least.
    files: BTreeMap<String, u64>,
}

impl Inventory {
    /// Reads the list; none if the directory has no intact one.
    pub fn read(dir: &Path) -> Option<Self> {
        let text = fs::read_to_string(dir.join(FILE)).ok()?;
        let (sum, json) = text.split_once('\n')?;
        serde_json::from_str(json).ok().filter(|_| blake3::hash(json.as_bytes()).to_hex().as_str() == sum)
    }

    fn write(&self, dir: &Path) -> io::Result<()> {
        let json = serde_json::to_string_pretty(self)?;
        let text = format!("{}\n{json}", blake3::hash(json.as_bytes()));
        files::replace(&dir.join(FILE), files::PRIVATE, text.as_bytes())
    }

    fn scan(dir: &Path, token_key: Option<String>) -> io::Result<Self> {
        check_listable(&dir.join(data_dir::CELLS))?;
        let mut files = BTreeMap::new();
        for prefix in data_dir::all(dir).into_iter().map(data_dir::prefix) {
            for name in kinds::FILES.iter().filter(|file| matches!(file.loss, Loss::Logged(_))).map(|file| file.name) {
                let path = format!("{prefix}{name}");
                if !dir.join(&path).try_exists()? {
                    continue;
                }
                if !name.ends_with('/') {
                    files.insert(path, 0);
                    continue;
                }
                for entry in fs::read_dir(dir.join(&path))? {
                    let entry = entry?;
                    let file = entry.file_name().to_string_lossy().into_owned();
                    // SQLite removes its own files when it is closed. The record store notices their loss.
                    let is_beside_records = file != RECORD_FILE && file.starts_with(RECORD_FILE);
                    if file != "lock" && !file.ends_with(".new") && !is_beside_records {
                        // The audit's chain cannot see its own end cut off.
                        let length = if file.ends_with(".ndjson") { entry.metadata()?.len() } else { 0 };
                        files.insert(format!("{path}{file}"), length);
                    }
                }
            }
        }
        Ok(Self { token_key, files })
    }

    fn report_losses(&self, now: &Self, dir: &Path) {
        self.losses(now, dir).iter().for_each(|loss| tracing::error!("{loss}"));
    }

    /// What is listed here and missing or shorter in `now`.
    fn losses(&self, now: &Self, dir: &Path) -> Vec<String> {
        let mut losses = Vec::new();
        let documents = std::cell::LazyCell::new(|| {
            let path = dir.join(documents::DIRECTORY);
            path.is_dir().then(|| tidegate_router::documents::Documents::inspect(&path, crate::system::wall_ms).ok()).flatten()
        });
        let was_deleted = |path: &str| {
            let name = path.rsplit('/').next().unwrap_or(path);
            let was_imported =
                |documents: &Documents| path.starts_with(documents::DIRECTORY) && documents.ordered().has_imported_file(name);
            documents.as_ref().is_some_and(|documents| was_imported(documents) || is_file_of_deleted_tenant(documents, name))
        };
        for (path, length) in &self.files {
            let problem = match now.files.get(path) {
                Some(found) if found >= length => continue,
                Some(_) => "was cut short",
                None if kinds::File::of(path).is_some_and(|file| file.loss == Loss::Ignored) => continue,
                None if now.lacks_webhook(path) || was_deleted(path) => continue,
                None if path.strip_prefix("audit/").is_some_and(|name| audit::has_expired(&dir.join("audit"), name)) => continue,
                None => "is missing",
            };
            let meaning = match kinds::File::of(path).map(|file| file.loss) {
                Some(Loss::Logged(meaning)) => meaning,
                _ => "",
            };
            losses.push(format!("{} {problem}: {meaning}; restore it from a backup", dir.join(path).display()));
        }
        losses
    }

    /// Whether `path` belongs to a webhook of which no file is left: that is how the node deletes one.
    fn lacks_webhook(&self, path: &str) -> bool {
        let stem = path.rsplit_once('.').map_or(path, |(stem, _)| stem);
        data_dir::within(path).starts_with("webhooks/") && !self.files.keys().any(|other| other.starts_with(stem))
    }
}

/// Whether the operator lets this start go on without what is missing.
pub fn accepts_loss(dir: &Path) -> bool {
    dir.join(ACCEPT_LOSS).exists()
}

/// What to do about a file without which the node does not start.
pub fn remedy(dir: &Path) -> String {
    format!("restore it from a backup; to start without it, create the file {}", dir.join(ACCEPT_LOSS).display())
}

/// The same where other files are of no use without it.
pub(super) fn remedy_without(dir: &Path, dependent: &str) -> String {
    let marker = dir.join(ACCEPT_LOSS);
    format!(
        "restore it from a backup; to start without it, move {dependent} out of {} and create the file {}",
        dir.display(),
        marker.display()
    )
}

/// Refuses a directory that has lost its log or its keys, unless that is accepted. Call it before anything is created there.
pub fn check(dir: &Path, is_member: bool) -> anyhow::Result<()> {
    check_readable(dir)?;
    for cell in data_dir::all(dir) {
        if accepts_loss(dir) {
            keys::give_up_missing(&data_dir::of(dir, cell), is_member)?;
        } else if let Some(missing) = keys::lost(dir, cell) {
            bail!("{} is missing: no message can be decrypted without it; {}", missing.display(), remedy(dir));
        }
    }
    check_log(dir, is_member)
}

/// Refuses directories that cannot be listed, because the log or the keys in them would seem to be missing.
pub(crate) fn check_readable(dir: &Path) -> anyhow::Result<()> {
    let homes = data_dir::all(dir).into_iter().map(|cell| data_dir::of(dir, cell));
    let places = homes.flat_map(|home| [home.clone(), home.join("keys"), home.join("cluster")]);
    for place in places.chain([dir.join(data_dir::CELLS)]) {
        check_listable(&place).with_context(|| format!("{} cannot be read", place.display()))?;
    }
    Ok(())
}

fn check_listable(dir: &Path) -> io::Result<()> {
    // The dot also asks for the right to search it.
    match fs::read_dir(dir.join(".")) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Whether a name at the top of a data directory is of something that the node depends on.
pub(crate) fn is_needed(name: &str) -> bool {
    name == data_dir::CELLS || kinds::FILES.iter().any(|file| file.loss != Loss::Ignored && file.is_under(name))
}

/// The part of [`check`] that concerns the log. It never writes.
pub(crate) fn check_log(dir: &Path, is_member: bool) -> anyhow::Result<()> {
    // As long as it has a segment or its watermark, a standalone log names what it lacks.
    let log = if is_member { dir.join("cluster") } else { dir.to_owned() };
    let has_segment = has_file(&log, "wal-");
    if is_member {
        // Snapshots refer to messages by their place in the log, and a refilled log has other places.
        let has_snapshot = |cell| has_file(&data_dir::of(dir, cell).join("cluster"), "snap-");
        ensure!(
            has_segment || !data_dir::all(dir).into_iter().any(has_snapshot),
            "the log (wal-*.seg) in {} is missing; empty the data directory, and the other nodes refill it",
            log.display()
        );
    } else if !accepts_loss(dir) && dir.join(FILE).exists() {
        ensure!(
            has_segment || log.join("watermark").exists(),
            "the log (wal-*.seg) in {} is missing; {}",
            log.display(),
            remedy_without(dir, "events/ webhooks/ history/ snap-*")
        );
    }
    Ok(())
}

/// Whether a directory has a file whose name starts with `prefix`.
pub(crate) fn has_file(dir: &Path, prefix: &str) -> bool {
    fs::read_dir(dir).into_iter().flatten().flatten().any(|entry| entry.file_name().to_string_lossy().starts_with(prefix))
}

/// The files that have gone since the node last looked, one line each.
pub(crate) fn losses(dir: &Path) -> io::Result<Vec<String>> {
    Inventory::read(dir).map_or(Ok(Vec::new()), |before| Ok(before.losses(&Inventory::scan(dir, None)?, dir)))
}

/// Logs the files that have gone since the node last ran, and the policy texts that no longer match their names.
pub fn report(dir: &Path) -> anyhow::Result<()> {
    let now = Inventory::scan(dir, None).with_context(|| format!("{} cannot be read", dir.display()))?;
    match Inventory::read(dir) {
        Some(before) => before.report_losses(&now, dir),
        None if dir.join(FILE).exists() => tracing::warn!("{} is damaged and will be rebuilt", dir.join(FILE).display()),
        None => {}
    }
    for path in now.files.keys() {
        let Some(hash) = data_dir::within(path).strip_prefix("policies/").and_then(|name| name.strip_suffix(".toml")) else {
            continue;
        };
        if !fs::read(dir.join(path)).is_ok_and(|text| blake3::hash(&text).to_hex().as_str() == hash) {
            tracing::error!("{} is damaged: activate this policy again, or restore it from a backup", dir.join(path).display());
        }
    }
    Ok(())
}

/// Keeps the list of a running node current.
#[derive(Clone)]
pub(crate) struct Tracker(Arc<Mutex<Listed>>);

impl Tracker {
    /// Lists the directory of a node that has started, which uses up [`ACCEPT_LOSS`].
    pub(crate) fn start(dir: &Path, token_key: Option<String>, jobs: &JobRunner) -> anyhow::Result<Self> {
        let mut list = Listed { dir: dir.to_owned(), inventory: Inventory { token_key, ..Inventory::default() } };
        list.refresh();
        if accepts_loss(dir) {
            let marker = dir.join(ACCEPT_LOSS);
            let removed = fs::remove_file(&marker).and_then(|()| File::open(dir)?.sync_all());
            removed.with_context(|| format!("{} cannot be removed", marker.display()))?;
        }
        let tracker = Self(Arc::new(Mutex::new(list)));
        jobs.start(Job::new("inventory", tracker.clone(), |tracker| async move {
            loop {
                tokio::time::sleep(REFRESH).await;
                tracker.clone().refresh().await;
            }
        }));
        Ok(tracker)
    }

    /// Lists the directory again.
    pub(crate) async fn refresh(self) {
        blocking(move || self.0.lock().refresh()).await;
    }
}

struct Listed {
    dir: PathBuf,
    inventory: Inventory,
}

impl Listed {
    fn refresh(&mut self) {
        let refreshed = Inventory::scan(&self.dir, self.inventory.token_key.clone()).and_then(|now| {
            if now != self.inventory {
                self.inventory.report_losses(&now, &self.dir);
                now.write(&self.dir)?;
                self.inventory = now;
            }
            Ok(())
        });
        if let Err(error) = refreshed {
            tracing::warn!(%error, "{} cannot be updated", self.dir.join(FILE).display());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_the_node_removes_itself_is_no_loss() {
        let dir = tempfile::tempdir().expect("a directory");
        let files = ["documents/tmp-records-2", "documents/log", "policies/a.toml"].map(|name| dir.path().join(name));
        for file in &files {
            fs::create_dir_all(file.parent().expect("a parent")).and_then(|()| fs::write(file, "")).expect("written");
        }
        Inventory::scan(dir.path(), None).and_then(|list| list.write(dir.path())).expect("listed");
        files.iter().try_for_each(fs::remove_file).expect("removed");
        let lost = losses(dir.path()).expect("listed");
        assert!(matches!(&lost[..], [only] if only.contains("a.toml")), "{lost:?}");
    }
}
