//! What everybody else holds of a cell: cheap to clone, usable from any thread, with or without a runtime.
//!
//! Submissions are lock-free; queries run on the deciding thread between two batches and see a state that no later entry has
//! touched; transcripts may read the disk. The last handle to go closes the intake and the cell ends by itself, cleanly, in
//! its own time; [`CellHandle::drain`] does the same and waits for it.

use super::LogError;
use super::divergence::{Digested, OddOneOut};
use super::explain::{Ask, ExplainError, Explained, Question};
use super::ingress::{Answered, Submitted};
use super::machines::Machines;
use super::shared::{Query, Shared};
use super::stages::Stages;
use super::start::StartError;
use super::{CellStatus, Intake};
use crate::gauge::Gauges;
use crate::primitive::atomic::Ordering;
use crate::primitive::thread::JoinHandle;
use crate::primitive::{Arc, Mutex, PoisonError};
use crate::transcript::Transcripts;
use std::collections::BTreeMap;
use std::future::Future;
use tidegate_core::{Abode, Tenant};
use tidegate_matcher::fence::TermFence;
use tidegate_matcher::ring::PushError;
use tidegate_model::input::{Admin, Input};
use tidegate_model::limits::Limits;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, Millis, NodeId, Seq, TenantId, Term, Timestamp};

/// The cell's threads, the first to end first.
pub(crate) struct Threads(pub Vec<JoinHandle<()>>);

struct Inner {
    shared: Arc<Shared>,
    threads: Mutex<Option<Threads>>,
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.shared.release();
    }
}

/// A handle to a running cell.
#[derive(Clone)]
pub struct CellHandle {
    inner: Arc<Inner>,
}

/// How a drain ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Drained {
    /// Newest entry: durable, decided, handed on.
    pub last: Seq,
    /// Entry up to which the final snapshot reaches.
    pub snapshot: Seq,
}

/// Why a drain was not clean. What was acknowledged is durable all the same.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DrainError {
    /// Another caller drained it.
    #[error("the cell is already drained")]
    Already,
    /// The log failed.
    #[error("the log failed before the cell was drained: {0}")]
    Log(LogError),
    /// A thread of the cell panicked.
    #[error("a thread of the cell crashed: {0}")]
    Broken(String),
    /// Everything is in the log, but the final snapshot could not be written: the next start replays.
    #[error("the final snapshot could not be written: {0}")]
    Snapshot(String),
}

impl CellHandle {
    pub(crate) fn new(shared: Arc<Shared>, threads: Threads) -> Self {
        Self { inner: Arc::new(Inner { shared, threads: Mutex::new(Some(threads)) }) }
    }

    fn shared(&self) -> &Shared {
        &self.inner.shared
    }

    /// Waits until the first entries of the start are decided, and what had become due while nothing ran: a thread that still is to leave
    /// memory has items that the transcript index does not know, and whoever writes in it would be numbered without them.
    pub(crate) fn serving(&self, until: Seq) -> Result<(), StartError> {
        let shared = self.shared();
        // A failure of the log ends the wait; it is named below.
        let _failed = shared.watermark.wait(until.0);
        if let Some(error) = shared.failure.get() {
            return Err(StartError::Log(error.clone()));
        }
        // Durable is not decided: the deciding thread answers questions between batches, before the first one too.
        let is_done = |tenant: &Tenant| tenant.next_deadline().is_none_or(|at| at > tenant.now());
        loop {
            let all_done = self.on_apply(move |machines| machines.iter().all(|(_, tenant)| is_done(tenant)));
            let (Ok(all_done), None) = (all_done, shared.broken.get()) else {
                return Err(StartError::Broken(
                    shared.broken.get().cloned().unwrap_or_else(|| "the routing thread stopped".into()),
                ));
            };
            let applied = shared.applied.load(Ordering::Acquire);
            if all_done && applied >= until.0 && shared.emitted.load(Ordering::Acquire) >= applied {
                return Ok(());
            }
            crate::primitive::thread::yield_now();
        }
    }

    /// Submits an input; the future resolves once it is durable and decided, its transcript items readable and its outputs
    /// handed to the sink. The input is encoded at once; nothing is borrowed. Names no runtime.
    ///
    /// Resolves to `Err` when it was not taken: `Busy` (counted as refused), `Closed`, `LogFailed`, `Invalid` (with the field),
    /// `Unknown` tenant, `AskAgain` when another node or another cell decides for it.
    ///
    /// A customer's input that leaves `known_n` 0 gets it from the transcript index, so that a conversation that has left
    /// memory goes on with its numbers.
    pub fn submit(&self, tenant: TenantId, input: &Input<'_>) -> Submitted {
        let front = &self.shared().front;
        Submitted::new(front.clone(), front.submit(tenant, input, Answered::Decided, None))
    }

    /// As [`Self::submit`], but the future resolves as soon as the input is durable, whatever the deciding thread does: to
    /// `Done` without a contact, because nothing is decided yet.
    pub fn commit(&self, tenant: TenantId, input: &Input<'_>) -> Submitted {
        let front = &self.shared().front;
        Submitted::new(front.clone(), front.submit(tenant, input, Answered::Durable, None))
    }

    /// Submits an input whose answer nobody waits for.
    ///
    /// # Errors
    /// As [`Self::submit`]; `Ok` means taken, not durable.
    pub fn submit_nowait(&self, tenant: TenantId, input: &Input<'_>) -> Result<(), PortError> {
        self.shared().front.submit(tenant, input, Answered::Never, None).map(|_| ())
    }

    /// Creates a tenant with these limits: its first entry. A tenant that exists has its limits changed.
    pub fn create_tenant(&self, tenant: TenantId, limits: Limits) -> Submitted {
        self.shared().front.prepare_door(tenant);
        self.submit(tenant, &Input::Admin(Admin::Limits(limits)))
    }

    /// Runs `f` on a tenant's machine between two batches; sees every entry that was answered before the call.
    ///
    /// Resolves to `Unknown` when there is no such tenant, `AskAgain` when it has moved away, `Busy` when too many queries wait, `Closed` when the cell stops.
    /// Keep `f` short: nothing is decided while it runs.
    pub fn query<R, F>(&self, tenant: TenantId, f: F) -> impl Future<Output = Result<R, PortError>> + Send + 'static + use<R, F>
    where
        R: Send + 'static,
        F: FnOnce(&Tenant) -> R + Send + 'static,
    {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let pushed = self.push(Query(Box::new(move |machines| {
            // A caller who has gone needs no answer.
            let _gone = sender.send(machine_of(machines, tenant).map(f));
        })));
        async move {
            pushed?;
            receiver.await.map_err(|_| PortError::Closed)?
        }
    }

    /// As [`Self::query`], blocking.
    ///
    /// # Errors
    /// As [`Self::query`].
    ///
    /// # Panics
    /// Inside an async runtime's own thread: there use [`Self::query`].
    pub fn query_wait<R: Send + 'static>(
        &self,
        tenant: TenantId,
        f: impl FnOnce(&Tenant) -> R + Send + 'static,
    ) -> Result<R, PortError> {
        self.on_apply(move |machines| machine_of(machines, tenant).map(f))?
    }

    fn on_apply<R: Send + 'static>(&self, f: impl FnOnce(&Machines) -> R + Send + 'static) -> Result<R, PortError> {
        let (sender, receiver) = crate::primitive::mpsc::sync_channel(1);
        self.push(Query(Box::new(move |machines| {
            let _gone = sender.send(f(machines));
        })))?;
        receiver.recv().map_err(|_| PortError::Closed)
    }

    fn push(&self, query: Query) -> Result<(), PortError> {
        self.shared().queries.push(query).map_err(|error| match error {
            PushError::Full(_) => PortError::Busy { retry_after: Millis(50) },
            PushError::Closed(_) => PortError::Closed,
        })
    }

    /// Why a contact went where it went, told from the log beside the deciding thread; it may take as long as
    /// [`super::EXPLAIN_TIME_MAX`]. Dropping the future gives it up.
    pub fn explain(&self, ask: Ask) -> impl Future<Output = Result<Explained, ExplainError>> + Send + 'static {
        let (answer, told) = tokio::sync::oneshot::channel();
        let asked = self.shared().questions.push(Question { ask, answer }).map_err(|error| match error {
            PushError::Full(_) => ExplainError::Busy,
            PushError::Closed(_) => ExplainError::Stopped,
        });
        async move {
            asked?;
            told.await.unwrap_or(Err(ExplainError::Stopped))
        }
    }

    /// Transcript items after number `after`, at most `max`, oldest first, with bodies; empty when there are none. It may read
    /// the disk: call it where blocking is allowed.
    ///
    /// # Errors
    /// `Unknown` when the conversation has no transcript here, `LogFailed` when a body cannot be read, `AskAgain` when one of them
    /// stands in other replicas' logs only: ask there.
    pub fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        match self.shared().transcripts.read(tenant, conversation, after, max) {
            Ok(found) => found.ok_or(PortError::Unknown),
            Err(LogError::Elsewhere) => Err(PortError::AskAgain { leader: None }),
            Err(_) => Err(PortError::LogFailed),
        }
    }

    /// As [`Self::transcript`], when no disk is needed for it: from any thread. Nothing when one is.
    pub fn recent_transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Option<Result<Vec<TranscriptItem>, PortError>> {
        let found = self.shared().transcripts.recent(tenant, conversation, after, max)?;
        Some(found.ok_or(PortError::Unknown))
    }

    /// Number of the newest transcript item of a conversation; 0 when there is none.
    #[must_use]
    pub fn transcript_head(&self, tenant: TenantId, conversation: ConversationId) -> u32 {
        self.shared().transcripts.head(tenant, conversation)
    }

    /// The transcript index itself, for whoever serves many reads.
    #[must_use]
    pub fn transcripts(&self) -> Arc<Transcripts> {
        self.shared().transcripts.clone()
    }

    /// Reads the log again, for a follower.
    pub fn rereader(&self) -> super::Rereader {
        super::Rereader(self.shared().vault.clone())
    }

    /// Whether this replica leads, as far as its outputs have come.
    pub fn leads(&self) -> bool {
        self.shared().reign().is_some()
    }

    /// Latency histograms of the stages since the start, or since [`Self::reset_stages`].
    #[must_use]
    pub fn stages(&self) -> Stages {
        self.shared().stages.read()
    }

    /// Begins the histograms anew.
    pub fn reset_stages(&self) {
        self.shared().stages.reset();
    }

    /// Digests of a tenant's decisions since the start, in order, when the configuration keeps them.
    #[must_use]
    pub fn decisions(&self, tenant: TenantId) -> Vec<u64> {
        let Some(kept) = &self.shared().decisions else { return Vec::new() };
        kept.lock().unwrap_or_else(PoisonError::into_inner).get(&tenant).cloned().unwrap_or_default()
    }

    /// Every queue of the node.
    #[must_use]
    pub fn gauges(&self) -> Gauges {
        self.shared().gauges.clone()
    }

    /// Log time now.
    #[must_use]
    pub fn log_time(&self) -> Timestamp {
        self.shared().clock.now()
    }

    /// This node's wall clock, if log time is meant to follow it.
    #[must_use]
    pub fn wall_time(&self) -> Option<Timestamp> {
        self.shared().clock.wall()
    }

    /// See [`LogClock::compare`](crate::log_time::LogClock::compare).
    pub fn compare_clock(&self, real: std::ops::RangeInclusive<Timestamp>) -> Option<i64> {
        self.shared().clock.compare(real)
    }

    /// What is added to log time to get the real time; 0 unless a clock was corrected.
    #[must_use]
    pub fn clock_offset_ms(&self) -> i64 {
        self.shared().clock.offset_ms()
    }

    /// The real time, in which opening hours and the history are given.
    #[must_use]
    pub fn real_time(&self) -> Timestamp {
        self.log_time().shifted(self.clock_offset_ms())
    }

    /// Tenants that the cell decides for, in order.
    #[must_use]
    pub fn tenants(&self) -> Vec<TenantId> {
        self.shared().front.tenants()
    }

    /// The same with those that have moved to another cell of this shard, but without those that were deleted here.
    #[must_use]
    pub fn known_tenants(&self) -> Vec<TenantId> {
        self.shared().front.each(|tenant, door| door.is_known().then_some(tenant))
    }

    /// Whether a tenant is among [`Self::known_tenants`].
    #[must_use]
    pub fn knows(&self, tenant: TenantId) -> bool {
        self.shared().front.door(tenant).is_some_and(|door| door.is_known())
    }

    /// Whether a tenant was deleted while this cell decided for it.
    #[must_use]
    pub fn is_deleted(&self, tenant: TenantId) -> bool {
        self.shared().front.door(tenant).is_some_and(|door| door.is_deleted())
    }

    /// The open contacts of all tenants that the cell decides for. O(tenants).
    pub fn open_contacts(&self) -> impl Future<Output = Result<u64, PortError>> + Send + use<> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let pushed = self.push(Query(Box::new(move |machines| {
            let ledgers = machines
                .iter()
                .filter(|(_, machine)| machine.abode() == Abode::Here)
                .map(|(_, machine)| tidegate_core::tenant::ledger_with_campaigns(machine));
            let _gone = sender.send(ledgers.map(|ledger| ledger.offered.saturating_sub(ledger.exited())).sum::<u64>());
        })));
        async move {
            pushed?;
            receiver.await.map_err(|_| PortError::Closed)
        }
    }

    /// Whether nothing is known here against a tenant's being decided by this cell, behind so many moves.
    pub fn has_after(&self, tenant: TenantId, moves: usize) -> bool {
        self.shared().front.door(tenant).is_none_or(|door| door.here_after() == Some(moves))
    }

    /// The tenants that have ever come or gone.
    pub fn stays(&self) -> Vec<(TenantId, super::Stay)> {
        self.shared().front.each(|tenant, door| Some((tenant, door.stay())).filter(|(_, stay)| !stay.moves.is_empty()))
    }

    /// Resolves when a tenant is created, comes or goes after this call: `false` when none ever will again.
    pub fn next_move(&self) -> impl Future<Output = bool> + Send + use<> {
        let moved = self.shared().front.next_move();
        async move { moved.await.is_ok() }
    }

    /// The newest term that is known; on one node that of this start.
    #[must_use]
    pub fn term(&self) -> Term {
        self.shared().term()
    }

    /// The newest entry that is decided here.
    #[must_use]
    pub fn applied(&self) -> Seq {
        Seq(self.shared().applied.load(Ordering::Acquire))
    }

    /// Why there is no state to answer from, when this replica waits for another one's.
    #[must_use]
    pub fn why_void(&self) -> Option<String> {
        self.shared().why_void()
    }

    /// Resolves once this replica has told everything up to `seq`: its transcripts can be read, its connections were woken.
    pub fn told_up_to(&self, seq: Seq) -> impl Future<Output = ()> + Send + 'static {
        let told = self.shared().told.covered(seq.0);
        async move {
            // A cell that ends tells nothing more, and nobody reads here any more.
            let _ended = told.await;
        }
    }

    /// Resolves when this replica begins or ceases to lead after this call: `false` when it never will again.
    pub fn next_turn(&self) -> impl Future<Output = bool> + Send + 'static {
        let turn = self.shared().front.next_turn();
        async move { turn.await.is_ok() }
    }

    /// Digests that the other replicas have not been told yet.
    #[must_use]
    pub fn take_digests(&self) -> Vec<Digested> {
        self.shared().judge.take_unsaid()
    }

    /// What another replica has. The odd one out of three drops its state and is given another by its log.
    pub fn hear_digests(&self, from: NodeId, said: &[Digested]) {
        self.shared().judge.hear(from, said);
        if self.odd_one_out().is_some() {
            self.shared().wake_proposer();
        }
    }

    /// Set while this replica is known to differ from two others that agree. One that leads must hand the lead over first.
    #[must_use]
    pub fn odd_one_out(&self) -> Option<OddOneOut> {
        self.shared().judge.odd()
    }

    /// What the leader says the log time is; for a replica that follows. One that leads knows better.
    pub fn hear_log_time(&self, at: Timestamp) {
        self.shared().clock.hear(at);
    }

    /// Whether an effect may leave from this node now: it leads, and the others still take it for the leader. Ask right before.
    #[must_use]
    pub fn may_emit(&self) -> bool {
        self.shared().may_emit()
    }

    /// The term fence: whoever lets an effect out into the world holds a pass of [`Self::term`] while he does.
    #[must_use]
    pub fn fence(&self) -> TermFence {
        self.shared().fence.clone()
    }

    /// Orders a snapshot; [`CellStatus::snapshot`] tells when it is durable.
    pub fn request_snapshot(&self) {
        self.shared().snapshot_wanted.store(true, Ordering::Release);
        self.shared().wake_apply();
    }

    /// How the cell stands.
    #[must_use]
    pub fn status(&self) -> CellStatus {
        let shared = self.shared();
        CellStatus {
            intake: shared.front.intake(),
            log_failure: shared.failure.get().map(ToString::to_string),
            broken: shared.broken.get().cloned(),
            acknowledged_on_disks: shared.disks,
            term: shared.term(),
            committed: Seq(shared.watermark.durable()),
            applied: Seq(shared.applied.load(Ordering::Acquire)),
            emitted: Seq(shared.emitted.load(Ordering::Acquire)),
            log_time: shared.clock.now(),
            log_time_behind: shared.clock.behind(),
            refused: shared.front.refused(),
            sink_panics: shared.sink_panics.load(Ordering::Relaxed),
            snapshot: Seq(shared.snapshot.load(Ordering::Acquire)),
            snapshot_failures: shared.snapshot_failures.load(Ordering::Relaxed),
            snapshot_failure: shared.snapshot_failure.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            snapshot_differences: shared.snapshot_differences.load(Ordering::Relaxed),
            scrubbed: shared.scrubbed.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            void: shared.why_void(),
            split: shared.judge.split(),
            tenants: shared.front.tenants(),
        }
    }

    /// Stops the intake, finishes what was taken, writes a snapshot, closes the log. Blocks until all of it is done.
    ///
    /// # Errors
    /// [`DrainError`] when it was not clean.
    pub fn drain(&self) -> Result<Drained, DrainError> {
        let shared = self.shared();
        shared.release();
        let threads = self.inner.threads.lock().unwrap_or_else(PoisonError::into_inner).take().ok_or(DrainError::Already)?;
        for thread in threads.0.into_iter().rev() {
            // A panic was caught inside and is told below.
            let _caught = thread.join();
        }
        // Whoever still holds a handle must not keep the directory: the next to open it may be this very process.
        shared.transcripts.close();
        if let Some(error) = shared.failure.get() {
            return Err(DrainError::Log(error.clone()));
        }
        if let Some(broken) = shared.broken.get() {
            return Err(DrainError::Broken(broken.clone()));
        }
        let last = Seq(shared.watermark.durable());
        let snapshot = Seq(shared.snapshot.load(Ordering::Acquire));
        let failure = shared.snapshot_failure.lock().unwrap_or_else(PoisonError::into_inner).clone();
        match failure {
            Some(why) if snapshot < last => Err(DrainError::Snapshot(why)),
            _ => Ok(Drained { last, snapshot }),
        }
    }

    /// Whether the cell takes inputs.
    #[must_use]
    pub fn intake(&self) -> Intake {
        self.shared().front.intake()
    }
}

fn machine_of(machines: &Machines, tenant: TenantId) -> Result<&Tenant, PortError> {
    let machine = machines.get(tenant).ok_or(PortError::Unknown)?;
    match machine.abode() {
        Abode::Away if machine.is_deleted() => Err(PortError::Deleted),
        Abode::Away => Err(PortError::AskAgain { leader: None }),
        _ => Ok(machine),
    }
}

/// As [`CellHandle::submit`], but the input is logged only while this node leads in `term`.
pub fn submit_in_term(cell: &CellHandle, term: Term, tenant: TenantId, input: &Input<'_>) -> Submitted {
    let front = &cell.shared().front;
    Submitted::new(front.clone(), front.submit(tenant, input, Answered::Decided, Some(term)))
}

/// Every conversation of which the log has items, in no order. O(conversations).
pub fn logged_conversations(cell: &CellHandle) -> Vec<(TenantId, ConversationId)> {
    cell.shared().transcripts.conversations()
}

/// The hash of the active policy of each tenant that is here and has one, in one query. O(tenants).
pub fn policy_hashes(cell: &CellHandle) -> impl Future<Output = Result<BTreeMap<TenantId, [u8; 32]>, PortError>> + Send + use<> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let pushed = cell.push(Query(Box::new(move |machines| {
        let here = machines.iter().filter(|(_, machine)| machine.abode() != Abode::Away);
        let _gone = sender.send(here.filter_map(|(id, machine)| Some((id, machine.policy_hash()?))).collect::<Vec<_>>());
    })));
    async move {
        pushed?;
        receiver.await.map(BTreeMap::from_iter).map_err(|_| PortError::Closed)
    }
}

impl std::fmt::Debug for CellHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CellHandle").field("term", &self.term()).field("intake", &self.intake()).finish_non_exhaustive()
    }
}
