//! The [`Spool`]: opt-outs on this node's disk until the leader has stored them. Each is one encrypted file.

use crate::error::{Error, ErrorKind, Result};
use crate::keys::{Key, decrypt, encrypt};
use crate::leader::Calls;
use futures_util::StreamExt as _;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::OptOutBy;
use tidegate_model::TenantId;
use tidegate_router::files;
use tokio::sync::Notify;

const DIRECTORY: &str = "opt-outs";
const PAUSE: Duration = Duration::from_millis(100);
const AT_ONCE: usize = 16;
/// The parameter of an opt-out that has waited. More may follow it.
pub(super) const LATE: &str = "late";

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct OptOut {
    pub(super) tenant: TenantId,
    pub(super) address: String,
    pub(super) by: OptOutBy,
    pub(super) attempt: Option<[u8; 16]>,
}

pub(crate) struct Spool {
    /// None on a stopped node.
    directory: Option<PathBuf>,
    key: Key,
    leader: Calls,
    /// Those whose first try has failed, by the names of their files.
    waiting: Mutex<BTreeMap<String, OptOut>>,
    writing: Mutex<()>,
    wake: Notify,
}

impl Spool {
    /// Reads what an earlier process has left in the node's data directory.
    pub(crate) fn open(data: Option<PathBuf>, secret: &[u8], leader: Calls) -> Arc<Self> {
        let directory = data.map(|data| data.join(DIRECTORY));
        let key = blake3::derive_key("tidegate waiting opt-outs 1", secret);
        let mut waiting = BTreeMap::new();
        for file in directory.iter().flat_map(std::fs::read_dir).flatten().flatten() {
            let name = file.file_name().to_string_lossy().into_owned();
            // A write that was cut off.
            if name.contains('.') {
                continue;
            }
            let plain = std::fs::read(file.path()).ok().and_then(|bytes| decrypt(&key, &name, &bytes));
            if let Some(opt_out) = plain.and_then(|plain| serde_json::from_slice(&plain).ok()) {
                waiting.insert(name, opt_out);
            } else {
                tracing::error!("the opt-out in {} cannot be read", file.path().display());
            }
        }
        Arc::new(Self { directory, key, leader, waiting: waiting.into(), writing: Mutex::default(), wake: Notify::new() })
    }

    pub(super) fn has_waiting(&self, tenant: TenantId) -> bool {
        self.waiting.lock().values().any(|opt_out| opt_out.tenant == tenant)
    }

    /// Has the leader store an opt-out. After an error that may pass, [`Self::run`] goes on trying.
    pub(super) async fn store(self: Arc<Self>, opt_out: OptOut) -> Result<()> {
        let plain = serde_json::to_vec(&opt_out).map_err(Error::internal)?;
        let name = blake3::keyed_hash(&blake3::derive_key("tidegate opt-out names 1", &self.key), &plain).to_hex().to_string();
        let spool = Arc::clone(&self);
        let file = name.clone();
        if let Err(error) = tokio::task::spawn_blocking(move || spool.write(&file, plain)).await.map_err(Error::internal)? {
            tracing::error!("an opt-out cannot be written to this node's disk: {error}");
        }
        let result = self.deliver(&name, &opt_out, &[]).await;
        if result.as_ref().is_err_and(|error| error.kind != ErrorKind::NotFound) {
            tracing::warn!(tenant = opt_out.tenant.0, "an opt-out waits on this node until the cluster has a leader");
            self.waiting.lock().insert(name, opt_out);
            self.wake.notify_one();
        }
        result
    }

    fn write(&self, name: &str, plain: Vec<u8>) -> Result<()> {
        let Some(directory) = &self.directory else { return Ok(()) };
        let bytes = encrypt(&self.key, name, plain)?;
        let _one_at_a_time = self.writing.lock();
        files::open(directory).and_then(|directory| directory.replace(name, &bytes)).map_err(Error::internal)
    }

    /// Forgets it once it is stored, or its tenant is deleted.
    async fn deliver(&self, name: &str, opt_out: &OptOut, query: &[(&str, &str)]) -> Result<()> {
        let body = (&opt_out.address, opt_out.by, opt_out.attempt);
        let result = self.leader.call_with(opt_out.tenant, "opt_out", query, &body).await;
        if result.as_ref().err().is_none_or(|error| error.kind == ErrorKind::NotFound) {
            self.waiting.lock().remove(name);
            if let Some(path) = self.directory.as_ref().map(|directory| directory.join(name)) {
                let _repeated_after_a_start = tokio::task::spawn_blocking(move || std::fs::remove_file(path)).await;
            }
        }
        result
    }

    /// Runs until it is dropped.
    pub(super) async fn run(self: Arc<Self>) {
        loop {
            let waiting = self.waiting.lock().clone();
            if waiting.is_empty() {
                self.wake.notified().await;
                continue;
            }
            let deliver = |(name, opt_out): (String, OptOut)| {
                let spool = Arc::clone(&self);
                async move { drop(spool.deliver(&name, &opt_out, &[(LATE, "true")]).await) }
            };
            futures_util::stream::iter(waiting).for_each_concurrent(AT_ONCE, deliver).await;
            tokio::time::sleep(PAUSE).await;
        }
    }
}
