//! [`Verdicts`]: what agents did with AI drafts, as one JSON object a line in `drafts/judged.jsonl`.
//!
//! A draft can repeat what the customer said, so it is encrypted under the conversation's key. An erasure then reaches it on every node
//! and in backups. Messages are stored only by number. A full file replaces `judged.1.jsonl`.

use anyhow::Context;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_channels::desk::Judged;
use tidegate_feature::{Job, blocking};
use tidegate_history::History;
use tidegate_model::{ConversationId, TenantId};
use tidegate_router::files::{PRIVATE, replace};
use tidegate_router::keys::{Keys, Opened, open_record, seal_in_conversation};
use tidegate_router::node::Cells;
use tidegate_services::Feature;
use tokio::sync::Semaphore;

/// Verdicts that may wait for the disk. A desk never does.
const WAITING_MAX: usize = 256;
const FILE_BYTES_MAX: u64 = 64 << 20;
const READY_POLL: std::time::Duration = std::time::Duration::from_millis(500);

/// The verdicts of one node. All methods but `record` block.
pub struct Verdicts {
    data_dir: PathBuf,
    /// Of all cells. A node without any stores its messages unencrypted too.
    pub(crate) keys: Vec<Keys>,
    writing: Mutex<()>,
    room: Arc<Semaphore>,
}

/// Brings retention and the deletion of tenants to a node's [`Verdicts`].
pub struct VerdictsFeature {
    verdicts: Arc<Verdicts>,
    history: History,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Line {
    /// In seconds since the Unix epoch.
    at: u64,
    tenant: u32,
    seat: u64,
    conversation: String,
    n: u32,
    /// Empty once it is encrypted.
    draft: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    encrypted_draft: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    draft_missing: Option<Missing>,
    source: Option<String>,
    verdict: String,
    sent: Option<u32>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Missing {
    Erased,
    Expired,
    Unreadable,
}

/// The files of verdicts below a data directory, the older one first.
fn files(dir: &Path) -> [PathBuf; 2] {
    ["drafts/judged.1.jsonl", "drafts/judged.jsonl"].map(|file| dir.join(file))
}

impl Verdicts {
    /// Those of a running node.
    pub fn of_node(data_dir: &Path, cells: &Cells) -> Arc<Self> {
        Arc::new(Self::new(data_dir, cells.all().iter().filter_map(|cell| cell.keys().cloned()).collect()))
    }

    /// `keys` are those of all cells.
    pub fn new(data_dir: &Path, keys: Vec<Keys>) -> Self {
        Self { data_dir: data_dir.to_owned(), keys, writing: Mutex::default(), room: Arc::new(Semaphore::new(WAITING_MAX)) }
    }

    /// Every verdict of a stopped node, with its draft decrypted.
    pub fn read_all(&self) -> anyhow::Result<Vec<Value>> {
        let mut all = Vec::new();
        for path in files(&self.data_dir) {
            for (number, text) in lines(&read(&path)?) {
                let mut line: Line = serde_json::from_slice(text).with_context(|| format!("{}:{number}", path.display()))?;
                line.decrypt(&self.keys);
                all.push(serde_json::to_value(line)?);
            }
        }
        Ok(all)
    }

    pub(super) fn record(self: &Arc<Self>, judged: Judged) {
        let Ok(place) = Arc::clone(&self.room).try_acquire_owned() else {
            return tracing::warn!("an agent's verdict on a draft was not saved: the disk is slow");
        };
        let line = Line {
            at: tidegate_services::wall_ms() / 1_000,
            tenant: judged.tenant.0,
            seat: judged.seat.0,
            conversation: format!("{:032x}", judged.conversation.0),
            n: judged.n,
            draft: judged.draft.text,
            encrypted_draft: None,
            draft_missing: None,
            source: judged.draft.source,
            verdict: judged.verdict.slug().to_owned(),
            sent: judged.sent,
        };
        let verdicts = Arc::clone(self);
        tokio::task::spawn_blocking(move || {
            if let Err(error) = verdicts.append(line) {
                tracing::warn!("an agent's verdict on a draft was not saved: {error:#}");
            }
            drop(place);
        });
    }

    fn append(&self, mut line: Line) -> anyhow::Result<()> {
        line.encrypt(&self.keys)?;
        let [older, path] = files(&self.data_dir);
        let _writing = self.writing.lock();
        fs::create_dir_all(self.data_dir.join("drafts"))?;
        if fs::metadata(&path).is_ok_and(|file| file.len() >= FILE_BYTES_MAX) {
            fs::rename(&path, older)?;
        }
        let mut file = OpenOptions::new().read(true).append(true).create(true).mode(PRIVATE).open(&path)?;
        // A crash or a full disk may have left half a line.
        let mut last = *b"\n";
        file.read_at(&mut last, file.metadata()?.len().saturating_sub(1))?;
        let separator = if last == *b"\n" { "" } else { "\n" };
        Ok(file.write_all(format!("{separator}{}\n", serde_json::to_string(&line)?).as_bytes())?)
    }

    /// A draft expires like a message, and its verdict like a contact's record.
    fn expire(&self, history: &History) -> anyhow::Result<()> {
        self.retain(&mut |line| {
            let tenant = TenantId(line.tenant);
            if line.latest_ms() < history.cutoff(tenant, |kept| kept.messages).0 {
                line.draft.clear();
                line.encrypted_draft = None;
                line.draft_missing.get_or_insert(Missing::Expired);
            }
            line.latest_ms() >= history.cutoff(tenant, |kept| kept.records).0
        })
    }

    /// Lets `keeps` change or remove each line. A damaged line goes too, since nothing else could erase what it holds.
    pub(crate) fn retain(&self, keeps: &mut dyn FnMut(&mut Line) -> bool) -> anyhow::Result<()> {
        let _writing = self.writing.lock();
        for path in files(&self.data_dir) {
            let before = read(&path)?;
            let mut after = Vec::with_capacity(before.len());
            let mut damaged = 0;
            for (_, text) in lines(&before) {
                let Ok(mut line) = serde_json::from_slice(text) else {
                    damaged += 1;
                    continue;
                };
                if keeps(&mut line) {
                    serde_json::to_writer(&mut after, &line)?;
                    after.push(b'\n');
                }
            }
            if after != before {
                replace(&path, PRIVATE, &after).with_context(|| format!("{} cannot be written", path.display()))?;
            }
            if damaged > 0 {
                tracing::error!("{}: {damaged} damaged line(s) were removed", path.display());
            }
        }
        Ok(())
    }
}

impl VerdictsFeature {
    /// The desks record into `verdicts`.
    pub fn new(context: &tidegate_services::Context, verdicts: &Arc<Verdicts>) -> Arc<Self> {
        Arc::new(Self { verdicts: Arc::clone(verdicts), history: context.history.clone() })
    }
}

impl Feature for VerdictsFeature {
    /// Runs [`Verdicts::encrypt_old_drafts`] at each start, because a restore can bring them back.
    fn jobs(self: Arc<Self>, context: &tidegate_services::Context) -> Vec<Job> {
        let state = (Arc::clone(&self.verdicts), context.cells.clone());
        vec![Job::fallible("draft-encryption", state, |(verdicts, cells)| async move {
            // A node that is catching up may lack keys that still exist.
            while !cells.is_ready() {
                tokio::time::sleep(READY_POLL).await;
            }
            blocking(move || verdicts.encrypt_old_drafts()).await
        })]
    }

    fn expire(&self) -> anyhow::Result<()> {
        self.verdicts.expire(&self.history).context("AI drafts")
    }

    fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> anyhow::Result<()> {
        self.verdicts.retain(&mut |line| !tenants.contains(&TenantId(line.tenant)))
    }
}

impl Line {
    /// The end of the second in which it was written.
    fn latest_ms(&self) -> u64 {
        self.at.saturating_mul(1_000).saturating_add(999)
    }

    pub(crate) fn encrypt(&mut self, all_keys: &[Keys]) -> anyhow::Result<()> {
        if self.draft.is_empty() || all_keys.is_empty() {
            return Ok(());
        }
        let conversation = u128::from_str_radix(&self.conversation, 16).ok().map(ConversationId);
        let seal =
            |keys| seal_in_conversation(keys, TenantId(self.tenant), conversation?, self.latest_ms(), &self.draft).transpose();
        let sealed = all_keys.iter().filter_map(seal).min_by_key(Result::is_err).transpose();
        self.encrypted_draft =
            sealed.ok().context("a draft cannot be encrypted, because the key files are damaged or unreadable")?;
        self.draft_missing = self.encrypted_draft.is_none().then_some(Missing::Erased);
        self.draft.clear();
        Ok(())
    }

    fn decrypt(&mut self, all_keys: &[Keys]) {
        let Some(encrypted) = self.encrypted_draft.take() else { return };
        let mut missing = Missing::Unreadable;
        for keys in all_keys {
            match open_record(keys, &encrypted) {
                Opened::Text(text) => {
                    self.draft = String::from_utf8_lossy(&text).into_owned();
                    return;
                }
                Opened::Erased => missing = Missing::Erased,
                Opened::Unreadable => {}
            }
        }
        self.draft_missing = Some(missing);
    }
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        read => read.with_context(|| format!("{} cannot be read", path.display())),
    }
}

/// With their numbers. An old file may have lines of spaces.
fn lines(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    (1..).zip(bytes.split(|byte| *byte == b'\n')).filter(|(_, line)| !line.trim_ascii().is_empty())
}
