//! What agents made of drafts, kept as labelled data: one JSON object a line in `drafts/judged.jsonl` below the data directory.
//!
//! A desk never waits for the disk: lines are written beside it, so many at once and no more; what does not fit is told and dropped. A full file
//! becomes `judged.1.jsonl` in the place of the one before. Messages are named by their numbers, and read from the log where they are wanted
//! (`tidegate answers judged`): whoever is erased there is erased here.

use anyhow::Context;
use parking_lot::Mutex;
use serde_json::json;
use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_channels::desk::Judged;
use tidegate_model::TenantId;
use tokio::sync::Semaphore;

/// Judgements that wait for the disk.
const WAITING_MAX: usize = 256;
/// Size of a full file.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// The files of judgements below a data directory, the older one first.
pub fn files(dir: &Path) -> [PathBuf; 2] {
    ["drafts/judged.1.jsonl", "drafts/judged.jsonl"].map(|file| dir.join(file))
}

/// Overwrites the lines of deleted tenants with spaces. That does not disturb whoever appends meanwhile. Blocking.
pub(crate) fn remove_tenants(dir: &Path, tenants: &BTreeSet<TenantId>) -> std::io::Result<()> {
    #[derive(serde::Deserialize)]
    struct Line {
        tenant: u32,
    }
    // The newer file first: it may become the older one meanwhile.
    for path in files(dir).iter().rev().filter(|path| path.exists()) {
        let (mut file, mut bytes, mut offset) = (OpenOptions::new().read(true).write(true).open(path)?, Vec::new(), 0);
        std::io::Read::read_to_end(&mut file, &mut bytes)?;
        for line in bytes.split(|byte| *byte == b'\n') {
            if serde_json::from_slice::<Line>(line).is_ok_and(|line| tenants.contains(&TenantId(line.tenant))) {
                file.write_all_at(&vec![b' '; line.len()], offset)?;
            }
            offset += line.len() as u64 + 1;
        }
        file.sync_data()?;
    }
    Ok(())
}

/// The file of judgements.
#[derive(Debug)]
pub(super) struct Kept {
    file: Arc<Mutex<(PathBuf, File)>>,
    room: Arc<Semaphore>,
}

impl Kept {
    /// Opens the directory, and makes it where it is not.
    pub(super) fn open(dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
        let path = dir.join("judged.jsonl");
        let file = append(&path).with_context(|| format!("{} cannot be written", path.display()))?;
        Ok(Self { file: Arc::new(Mutex::new((path, file))), room: Arc::new(Semaphore::new(WAITING_MAX)) })
    }

    /// Keeps one; never waits.
    pub(super) fn keep(&self, judged: &Judged) {
        let at = crate::system::wall_ms() / 1_000;
        let line = json!({
            "at": at, "tenant": judged.tenant.0, "seat": judged.seat.0, "conversation": format!("{:032x}", judged.conversation.0),
            "n": judged.n, "draft": judged.draft.text, "source": judged.draft.source,
            "verdict": judged.verdict.slug(), "sent": judged.sent,
        });
        let Ok(place) = Arc::clone(&self.room).try_acquire_owned() else {
            return tracing::warn!("an agent's verdict on a draft was not saved: the disk is slow");
        };
        let file = Arc::clone(&self.file);
        tokio::task::spawn_blocking(move || {
            let (path, file) = &mut *file.lock();
            if let Err(error) = write(path, file, &format!("{line}\n")) {
                tracing::warn!(%error, "an agent's verdict on a draft was not saved");
            }
            drop(place);
        });
    }
}

fn append(path: &Path) -> std::io::Result<File> {
    OpenOptions::new().append(true).create(true).mode(0o600).open(path)
}

fn write(path: &Path, file: &mut File, line: &str) -> std::io::Result<()> {
    if file.metadata()?.len() >= FILE_BYTES_MAX {
        std::fs::rename(path, path.with_extension("1.jsonl"))?;
        *file = append(path)?;
    }
    file.write_all(line.as_bytes())
}
