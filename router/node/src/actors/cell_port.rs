//! What live halves may ask the cell, and the only file of theirs that names its handle.
//!
//! Reads of state (a seat, open effects), of transcripts, of log time; and one kind of input, the results of effects. A cell
//! that is busy is asked again after the pause that it names; one that is closed answers with nothing, and the caller leaves
//! its slot as it is for the next start.

use super::Withhold;
use arc_swap::ArcSwapOption;
use std::sync::{Arc, OnceLock};
use tidegate_cell::cell::CellHandle;
use tidegate_cluster::Cluster;
use tidegate_core::Tenant;
use tidegate_model::codec::pack_effect_results;
use tidegate_model::ids::{ConversationId, EffectId, SeatId, TenantId};
use tidegate_model::input::{EffectOutcome, EffectResults, Input};
use tidegate_model::output::Effect;
use tidegate_model::port::{SeatSnapshot, TranscriptItem};
use tidegate_model::time::Timestamp;

/// Reads the item after a number from the history. It blocks.
pub(crate) type ReadArchive = Arc<dyn Fn(TenantId, ConversationId, u32) -> Option<Vec<TranscriptItem>> + Send + Sync>;

/// The way back to the cell; empty until the cell stands, and again when its node has gone.
#[derive(Clone, Default)]
pub(crate) struct Back(
    Arc<ArcSwapOption<CellHandle>>,
    Arc<ArcSwapOption<Cluster>>,
    Arc<OnceLock<Withhold>>,
    Arc<OnceLock<ReadArchive>>,
);

impl Back {
    /// Attaches the cell.
    pub(crate) fn attach(&self, cell: CellHandle) {
        self.0.store(Some(Arc::new(cell)));
    }

    /// Another node may lead: what is to be logged goes there.
    pub(crate) fn join(&self, cluster: Cluster) {
        self.1.store(Some(Arc::new(cluster)));
    }

    /// Whether an effect may leave from here now.
    pub(crate) fn leads(&self) -> bool {
        self.0.load().as_ref().is_some_and(|cell| cell.may_emit())
    }

    /// Names who decides [`Self::is_withheld`]; once.
    pub(crate) fn withhold_with(&self, withhold: Withhold) {
        let _already = self.2.set(withhold);
    }

    /// Names who reads the history; once.
    pub(crate) fn read_archive_with(&self, read: ReadArchive) {
        let _already = self.3.set(read);
    }

    /// Whether a tenant is deleted, or may be, so that nothing is sent out for it.
    pub(crate) fn is_withheld(&self, tenant: TenantId) -> bool {
        self.2.get().is_some_and(|withhold| withhold(tenant)) || self.0.load().as_ref().is_some_and(|cell| cell.is_deleted(tenant))
    }

    /// Lets the cell go: its own sink holds this way back, so that nobody else would ever be the last to hold it.
    pub(crate) fn detach(&self) {
        self.0.store(None);
        self.1.store(None);
    }

    /// The seat as the machine sees it; nothing when the roster has no such seat or the cell is closed.
    pub(crate) async fn seat(&self, tenant: TenantId, seat: SeatId) -> Option<SeatSnapshot> {
        self.ask(tenant, move |machine| machine.seat_snapshot(seat)).await.flatten()
    }

    /// Every open effect of a tenant.
    pub(crate) async fn open_effects(&self, tenant: TenantId) -> Vec<(EffectId, Timestamp, Effect)> {
        self.ask(tenant, Tenant::open_effects).await.unwrap_or_default()
    }

    /// Newest transcript number; 0 when there is none.
    pub(crate) fn head(&self, tenant: TenantId, conversation: ConversationId) -> u32 {
        self.0.load().as_ref().map_or(0, |cell| cell.transcript_head(tenant, conversation))
    }

    /// One transcript item with its body.
    pub(crate) async fn item(&self, tenant: TenantId, conversation: ConversationId, n: u32) -> Option<TranscriptItem> {
        let cell = self.0.load_full()?;
        let after = n.checked_sub(1)?;
        // A body may have to come from the disk.
        let archive = self.3.get().cloned();
        let wanted = move |items: Vec<TranscriptItem>| items.into_iter().find(|item| item.n == n);
        let read = move || {
            let logged = cell.transcript(tenant, conversation, after, 1).ok().and_then(wanted);
            // A reply that was written in another shard is only in the history.
            logged.or_else(|| archive?(tenant, conversation, after).and_then(wanted).filter(|item| !item.body.is_empty()))
        };
        tokio::task::spawn_blocking(read).await.ok()?
    }

    /// Brings results into the log; false when they were not taken.
    pub(crate) async fn log_results(&self, tenant: TenantId, results: &[EffectOutcome]) -> bool {
        let Some(cell) = self.0.load_full() else { return false };
        let packed = pack_effect_results(results);
        let results = Input::Effects(EffectResults { packed: &packed });
        match self.1.load_full() {
            Some(cluster) => cluster.submit(tenant, &results).await.is_ok(),
            None => cell.submit(tenant, &results).await.is_ok(),
        }
    }

    /// Log time now; 0 before the cell stands, so that nothing seems late.
    pub(crate) fn log_time(&self) -> Timestamp {
        self.0.load().as_ref().map_or(Timestamp(0), |cell| cell.log_time())
    }

    async fn ask<R: Send + 'static>(
        &self,
        tenant: TenantId,
        question: impl Fn(&Tenant) -> R + Clone + Send + 'static,
    ) -> Option<R> {
        // Taken anew each time: a node that ends lets go of its cell, and whoever waits for it here with it.
        crate::retry::while_busy(|| Some(self.0.load_full()?.query(tenant, question.clone()))).await
    }
}
