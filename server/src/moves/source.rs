//! The answers of the shard that a tenant leaves. It starts nothing by itself.

use super::Moves;
use super::messages::{Question, Read, encode};
use crate::shards::{Entry, State};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_feature::kinds::is_shared_between_shards;
use tidegate_history::{database_id, has_stored};
use tidegate_model::limits::Limits;
use tidegate_model::{CellId, Seq, ShardId, TenantId};
use tidegate_router::cluster::{Export, Transfer};
use tidegate_router::http::moves::{MoveDelay, policy_versions};
use tidegate_router::node::{NodeHandle, save_webhooks};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

/// Bytes of a state in one answer.
const PART_BYTES: usize = 4 << 20;
/// How long an answer waits for a replica or the history, and between two looks.
const WAIT: Duration = Duration::from_secs(2);
const LOOK: Duration = Duration::from_millis(2);

/// An exported state, with the number of its export.
pub(super) type Snapshot = (u32, Arc<[u8]>);

/// What a shard must offer a tenant.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Profile {
    pub(super) limits: Limits,
    pub(super) version: u32,
    pub(super) moves: usize,
    /// None for SQLite.
    pub(super) database: Option<String>,
    pub(super) bucket: Option<String>,
}

/// Whether documents of a kind move with their tenant. Every shard has the others already.
pub(super) fn moves_along(kind: u8) -> bool {
    !is_shared_between_shards(kind)
}

/// What `look` gives first, within a short time.
pub(super) async fn until<T>(look: impl Fn() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + WAIT;
    loop {
        match look() {
            None if Instant::now() < deadline => sleep(LOOK).await,
            found => return found,
        }
    }
}

/// A call's audio and signalling stay on the node that took it.
fn has_calls(machine: &Tenant) -> bool {
    machine.calls().iter().any(|call| call.node.is_some())
}

impl Moves {
    pub(super) fn home(&self, tenant: TenantId) -> &NodeHandle {
        &self.cells.all()[self.cells.home_of(tenant)]
    }

    pub(super) async fn database(&self) -> Option<Option<String>> {
        let history = self.history.clone();
        spawn_blocking(move || database_id(&history)).await.ok()?.ok()
    }

    /// The inner none means that there is no such tenant.
    pub(super) async fn profile(&self, tenant: TenantId) -> Option<Option<Profile>> {
        self.cluster.catch_up_all().await.ok()?;
        if !self.has_tenant(tenant) {
            return Some(None);
        }
        let (database, bucket) = (self.database().await?, self.bucket.clone());
        let describe = move |machine: &Tenant| Profile {
            limits: machine.limits(),
            version: machine.version(),
            moves: machine.moves().len(),
            database,
            bucket,
        };
        self.cells.of(tenant).query(tenant, describe).await.ok().map(Some)
    }

    /// The tenant's row, if it leaves this shard in the move of this number.
    async fn leaving(&self, tenant: TenantId, number: u32, must_be_committed: bool) -> Option<Entry> {
        let is_meant = |entry: &Entry| {
            let is_leaving = entry.shard == self.own && matches!(entry.state, State::Moving { .. });
            is_leaving && entry.move_number == number && (entry.is_committed || !must_be_committed)
        };
        if !self.shards.find(tenant).is_some_and(|entry| is_meant(&entry)) {
            self.shards.refresh().await;
        }
        self.shards.find(tenant).filter(is_meant)
    }

    pub(super) async fn read(&self, tenant: TenantId, number: u32, read: Read) -> Option<Vec<u8>> {
        // Before the row is read: an export that is delayed then cannot hit a later stay.
        let before = self.residence(tenant).moves();
        let entry = self.leaving(tenant, number, matches!(read, Read::Export)).await?;
        let transfer = Transfer::new(self.home(tenant).cluster()?, tenant)?;
        match read {
            Read::FollowKeys => {
                self.publish();
                encode(&transfer.follow_keys().await)
            }
            Read::ChangedKeys(feed) if transfer.has_feed(feed) => encode(&Some(transfer.changed_keys(feed).await?)),
            Read::ChangedKeys(_) => encode(&None::<()>),
            Read::List(listing, after) => encode(&transfer.list(listing, after).await?),
            Read::Documents(_) => None,
            Read::Records(cursor, at) => encode(&self.page_of_records(tenant, cursor, at).await?),
            Read::Files(known) => encode(&transfer.files(known).await?),
            Read::File(record, at) => encode(&transfer.lend(record, at).await),
            Read::Policies => encode(&policy_versions(&self.api, tenant).await?),
            Read::Policy(hash) => encode(&self.cells.of(tenant).policy_text(hash).await.as_deref()),
            Read::IsReady => encode(&self.delay(tenant).await?.is_none()),
            Read::Export => {
                let State::Moving { to, cell } = entry.state else { return None };
                encode(&self.export(tenant, before, to.global_cell(cell)).await?)
            }
            Read::State(export, at) => {
                let state = self.state(tenant, export).await?;
                let part = state.get(at..state.len().min(at.saturating_add(PART_BYTES)))?;
                encode(&(serde_bytes::Bytes::new(part), at + part.len() == state.len()))
            }
        }
    }

    /// Why the tenant should not be paused now, if there is a reason.
    pub(super) async fn delay(&self, tenant: TenantId) -> Option<Option<MoveDelay>> {
        let node = self.cells.of(tenant);
        if self.residence(tenant).is_exported() {
            return Some(None);
        }
        if node.query(tenant, has_calls).await.ok()? {
            return Some(Some(MoveDelay::Calls));
        }
        Some((!self.await_history(node.cluster()?.cell(), node.cell().applied()).await).then_some(MoveDelay::History))
    }

    pub(super) async fn await_history(&self, cell: CellId, seq: Seq) -> bool {
        let deadline = Instant::now() + WAIT;
        while Instant::now() < deadline {
            let history = self.history.clone();
            if spawn_blocking(move || has_stored(&history, cell, seq)).await.unwrap_or(false) {
                return true;
            }
            sleep(LOOK).await;
        }
        false
    }

    /// Returns once nothing more can be acknowledged for the tenant in this shard, and the history has all of it.
    async fn export(&self, tenant: TenantId, before: u32, to: CellId) -> Option<Export> {
        let residence = self.residence(tenant);
        if residence.export().is_none() {
            // Refused while inputs wait inside the machine. After a lost answer, the log tells sooner than a repetition would.
            let attempts = async {
                loop {
                    if self.cells.of(tenant).query(tenant, has_calls).await == Ok(false) {
                        residence.try_export(before, to).await;
                    }
                    sleep(LOOK * 5).await;
                }
            };
            tokio::select! {
                () = attempts => {}
                export = until(|| residence.export()) => {
                    export?;
                }
            }
        }
        let export = residence.export()?;
        let question = Question::AwaitExport(tenant);
        let history = self.await_history(ShardId::of_cell(export.from).1, export.seq);
        let ((), (), is_stored) = tokio::join!(self.tell_all(&question), save_webhooks(self.home(tenant), tenant), history);
        is_stored.then_some(export)
    }

    /// From then on this node acknowledges no file, document, note or webhook of the tenant.
    pub(super) async fn await_export(&self, tenant: TenantId) -> Option<()> {
        let (export, history) = (until(|| self.residence(tenant).export()).await?, self.history.clone());
        let flush = move || {
            // This node may be the one that writes, and it works off erasures only for its own shard's tenants.
            has_stored(&history, ShardId::of_cell(export.from).1, export.seq);
            history.purge_erased()
        };
        spawn_blocking(flush).await.ok()?.ok()
    }

    async fn state(&self, tenant: TenantId, export: Export) -> Option<Arc<[u8]>> {
        let known = self.states.lock().get(&tenant).filter(|(number, _)| *number == export.number).cloned();
        if let Some((_, state)) = known {
            return Some(state);
        }
        let state: Arc<[u8]> = self.residence(tenant).state(export).await?.into();
        self.states.lock().insert(tenant, (export.number, Arc::clone(&state)));
        Some(state)
    }
}
