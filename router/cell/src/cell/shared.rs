//! What the threads of one cell and its handles share: atomics, the front, the clock, the books.
//!
//! No thread waits for another here. Each word has one writer, named at its field.

use super::LogError;
use super::config::CellConfig;
use super::divergence::Judge;
use super::explain::Question;
use super::follow::Follower;
use super::ingress::Front;
use super::leader_term::Accession;
use super::log::Lease;
use super::machines::Machines;
use super::snapshotter::Vault;
use super::stages::StageBook;
use super::tap::{EntryTap, PassageTap};
use crate::gauge::Gauges;
use crate::log_time::LogClock;
use crate::ports::Sealer;
use crate::primitive::atomic::{AtomicBool, AtomicU64, Ordering};
use crate::primitive::thread::Thread;
use crate::primitive::{Arc, Mutex, OnceLock, PoisonError, Weak};
use crate::transcript::Transcripts;
use std::collections::BTreeMap;
use tidegate_matcher::fence::TermFence;
use tidegate_matcher::ring::mpsc;
use tidegate_matcher::watermark::Watermark;
use tidegate_model::{NodeId, Seq, TenantId, Term};

/// A closure for the apply thread, run between two batches.
pub(crate) struct Query(pub Box<dyn FnOnce(&Machines) + Send>);

/// See the module head.
pub(crate) struct Shared {
    pub front: Arc<Front>,
    pub queries: mpsc::Producer<Query>,
    /// Contacts that somebody wants explained; for the keeper.
    pub questions: mpsc::Producer<Question>,
    pub clock: LogClock,
    /// This node; none when it is alone.
    pub node: NodeId,
    /// The newest term that is known; by the proposer.
    term: AtomicU64,
    pub disks: u32,
    /// The term in which this node leads, as far as the outputs have come; 0 while it does not. By the egress.
    reign: AtomicU64,
    /// Open for the term in which this node leads.
    pub fence: TermFence,
    /// Whether the others still take this node for the leader; a log with one voter needs nobody's leave.
    pub lease: Option<Arc<dyn Lease>>,
    /// Effects were held back because the lease had run out; by the egress, taken by the proposer.
    lapsed: AtomicBool,
    /// Whether this replica agrees with the others.
    pub judge: Judge,
    /// Why there is no state to decide on: this replica waits for another one's.
    void: Mutex<Option<String>>,
    /// What the way out has made ready for the proposer of a new leader.
    accession: Mutex<Option<Accession>>,
    /// Newest durable entry; raised by the proposer.
    pub watermark: Watermark,
    /// Newest decided entry; by apply.
    pub applied: AtomicU64,
    /// Newest entry whose outputs were handed on; by whoever holds the egress.
    pub emitted: AtomicU64,
    /// The same for those who wait for it; only where a cell has several replicas.
    pub told: Watermark,
    pub sink_panics: AtomicU64,
    /// Newest entry that a durable snapshot reaches; by the keeper.
    pub snapshot: AtomicU64,
    pub snapshot_failures: AtomicU64,
    pub snapshot_failure: Mutex<Option<String>>,
    /// Snapshots whose replay did not agree with the live machines; by the keeper.
    pub snapshot_differences: AtomicU64,
    /// By the keeper.
    pub scrubbed: Mutex<super::Scrubbed>,
    /// A snapshot is on its way; set by apply, cleared by the keeper.
    pub snapshot_under_way: AtomicBool,
    /// Somebody wants one now.
    pub snapshot_wanted: AtomicBool,
    pub stages: StageBook,
    pub transcripts: Arc<Transcripts>,
    pub gauges: Gauges,
    /// Who keeps what was decided.
    pub events: Option<Arc<dyn EntryTap>>,
    /// The read model that follows the log.
    pub follower: Option<Arc<dyn Follower>>,
    /// The log and its snapshots, for as long as the cell's threads hold them.
    pub vault: Weak<dyn Vault>,
    /// Who follows single entries.
    pub passages: Option<Arc<dyn PassageTap>>,
    /// Who encrypts what people say.
    pub sealer: Option<Arc<dyn Sealer>>,
    /// Digests of decisions by tenant, in order, when the configuration asks for them; by the egress.
    pub decisions: Option<Mutex<BTreeMap<TenantId, Vec<u64>>>>,
    pub failure: OnceLock<LogError>,
    /// A thread of the cell panicked: a fault of ours that no guard caught.
    pub broken: OnceLock<String>,
    /// Nobody needs the cell any more: a failed one keeps serving queries until then.
    released: AtomicBool,
    waiting: Arc<[AtomicU64; 3]>,
    proposer: OnceLock<Thread>,
    proposer_sleeps: AtomicBool,
    /// A tenant's deadline has come nearer or is due; by apply, taken by the proposer.
    due_hint: AtomicBool,
}

/// What [`Shared::new`] is made of.
pub(crate) struct Parts {
    pub front: Arc<Front>,
    pub queries: mpsc::Producer<Query>,
    pub questions: mpsc::Producer<Question>,
    pub clock: LogClock,
    pub node: NodeId,
    pub term: Term,
    pub disks: u32,
    pub lease: Option<Arc<dyn Lease>>,
    pub committed: u64,
    pub snapshot: u64,
    pub vault: Weak<dyn Vault>,
    pub transcripts: Arc<Transcripts>,
}

impl Shared {
    pub fn new(config: &CellConfig, parts: Parts) -> Self {
        let waiting: Arc<[AtomicU64; 3]> = Arc::default();
        for (class, name) in ["proposer_seats", "proposer_customers", "proposer_effects"].into_iter().enumerate() {
            let waiting = waiting.clone();
            config.gauges.register(name, config.front as u64 + 1, move || Some(waiting[class].load(Ordering::Relaxed)));
        }
        let follower = config.follower.clone();
        follower.iter().for_each(|follower| follower.begin(Seq(parts.committed)));
        let tail = parts.transcripts.clone();
        config.gauges.register("transcript_tail_bytes", config.tail_bytes as u64, move || Some(tail.tail().gauge().0));
        Self {
            front: parts.front,
            queries: parts.queries,
            questions: parts.questions,
            clock: parts.clock,
            node: parts.node,
            term: AtomicU64::new(parts.term.0),
            disks: parts.disks,
            reign: AtomicU64::new(0),
            fence: TermFence::new(parts.term.0),
            lease: parts.lease,
            lapsed: AtomicBool::new(false),
            judge: Judge::default(),
            void: Mutex::new(None),
            accession: Mutex::new(None),
            watermark: Watermark::new(parts.committed),
            applied: AtomicU64::new(parts.committed),
            emitted: AtomicU64::new(parts.committed),
            told: Watermark::new(parts.committed),
            sink_panics: AtomicU64::new(0),
            snapshot: AtomicU64::new(parts.snapshot),
            snapshot_failures: AtomicU64::new(0),
            snapshot_failure: Mutex::new(None),
            snapshot_differences: AtomicU64::new(0),
            scrubbed: Mutex::new(super::Scrubbed::default()),
            snapshot_under_way: AtomicBool::new(false),
            snapshot_wanted: AtomicBool::new(false),
            stages: StageBook::new(),
            transcripts: parts.transcripts,
            gauges: config.gauges.clone(),
            events: config.events.clone(),
            follower,
            vault: parts.vault,
            passages: config.passages.clone(),
            sealer: config.sealer.clone(),
            decisions: config.keep_decisions.then(Mutex::default),
            failure: OnceLock::new(),
            broken: OnceLock::new(),
            released: AtomicBool::new(false),
            waiting,
            proposer: OnceLock::new(),
            proposer_sleeps: AtomicBool::new(false),
            due_hint: AtomicBool::new(true),
        }
    }

    pub fn term(&self) -> Term {
        Term(self.term.load(Ordering::Acquire))
    }

    /// A term has begun: nothing of an older one leaves any more, but for what is on its way out at this moment.
    pub fn begin_term(&self, term: Term) {
        self.term.fetch_max(term.0, Ordering::AcqRel);
        self.fence.announce(term.0);
    }

    /// The term in which this node leads, as far as the outputs have come.
    pub fn reign(&self) -> Option<Term> {
        Some(Term(self.reign.load(Ordering::Acquire))).filter(|term| term.0 > 0)
    }

    pub fn set_reign(&self, reign: Option<Term>) {
        self.reign.store(reign.map_or(0, |term| term.0), Ordering::Release);
    }

    /// Whether an effect may leave now: everything before is told, and nobody else leads.
    pub fn may_emit(&self) -> bool {
        self.reign() == Some(self.term()) && self.has_lease()
    }

    /// Whether an effect may leave now, as far as the others are concerned. Notes when not, so that it is emitted again.
    pub fn has_lease(&self) -> bool {
        let has = self.lease.as_ref().is_none_or(|lease| lease.holds());
        if !has {
            self.lapsed.store(true, Ordering::Release);
        }
        has
    }

    /// Whether effects were held back that may leave now.
    pub fn take_lapse(&self) -> bool {
        self.lapsed.load(Ordering::Relaxed)
            && self.lease.as_ref().is_none_or(|lease| lease.holds())
            && self.lapsed.swap(false, Ordering::AcqRel)
    }

    /// Everything of earlier terms is decided and told: the proposer may lead.
    pub fn accede(&self, accession: Accession) {
        *self.accession.lock().unwrap_or_else(PoisonError::into_inner) = Some(accession);
        self.wake_proposer();
    }

    /// Whether the proposer may lead by now.
    pub fn has_accession(&self) -> bool {
        self.accession.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    pub fn take_accession(&self) -> Option<Accession> {
        self.accession.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// The state was taken from a snapshot up to `seq`, which may lie before what was applied.
    pub fn loaded(&self, seq: Seq) {
        self.follower.iter().for_each(|follower| follower.begin(seq));
        self.watermark.advance(seq.0);
        self.applied.store(seq.0, Ordering::SeqCst);
        self.emitted.store(seq.0, Ordering::SeqCst);
        self.told.advance(seq.0);
        self.snapshot.store(seq.0, Ordering::Release);
        self.judge.begin_anew();
        self.set_void(None);
        self.wake_proposer();
    }

    /// There is no state to decide on.
    pub fn void(&self, why: String) {
        tracing::error!("this replica has no state: {why}");
        self.set_void(Some(why));
    }

    fn set_void(&self, why: Option<String>) {
        *self.void.lock().unwrap_or_else(PoisonError::into_inner) = why;
    }

    /// Why there is no state, if so.
    pub fn why_void(&self) -> Option<String> {
        self.void.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The log failed: nothing above the watermark is ever acknowledged.
    pub fn fail(&self, error: &LogError) {
        // The first failure is the one to be told.
        if self.failure.set(error.clone()).is_ok() {
            tracing::error!(%error, "the log has failed: nothing more is acknowledged; remove the cause and restart the node");
        }
        self.watermark.fail();
        self.front.fail();
    }

    /// A thread of the cell ended by a panic.
    pub fn break_down(&self, what: String) {
        let _later = self.broken.set(what);
        self.front.close();
    }

    /// The intake closes and the cell ends once everything taken is done.
    pub fn release(&self) {
        self.released.store(true, Ordering::SeqCst);
        self.front.close();
        if let Some(thread) = self.proposer.get() {
            thread.unpark();
        }
    }

    /// Whether nobody needs the cell any more.
    pub fn released(&self) -> bool {
        self.released.load(Ordering::SeqCst)
    }

    /// Blocks the proposer of a failed log until the cell is released, so that what it feeds stays alive.
    pub fn await_release(&self) {
        while !self.released() {
            crate::primitive::thread::park();
        }
    }

    pub fn set_proposer(&self, thread: Thread) {
        // One proposer a cell.
        let _twice = self.proposer.set(thread);
    }

    pub fn proposer_sleeps(&self, sleeps: bool) {
        self.proposer_sleeps.store(sleeps, Ordering::SeqCst);
    }

    /// Wakes the proposer if it sleeps; call it after the news is published with `SeqCst`.
    pub fn wake_proposer(&self) {
        self.due_hint.store(true, Ordering::SeqCst);
        if self.proposer_sleeps.load(Ordering::SeqCst)
            && let Some(thread) = self.proposer.get()
        {
            thread.unpark();
        }
    }

    /// Makes the deciding thread look around; a full queue means that it is awake.
    pub fn wake_apply(&self) {
        let _awake = self.queries.push(Query(Box::new(|_| ())));
    }

    /// Whether apply has asked for a look at the deadlines.
    pub fn take_due_hint(&self) -> bool {
        self.due_hint.load(Ordering::Relaxed) && self.due_hint.swap(false, Ordering::SeqCst)
    }

    /// What the proposer has taken from the rings and not yet proposed.
    pub fn publish_waiting(&self, waiting: [u64; 3]) {
        for (word, waiting) in self.waiting.iter().zip(waiting) {
            word.store(waiting, Ordering::Relaxed);
        }
    }

    pub fn snapshot_failed(&self, why: String) {
        self.snapshot_failures.fetch_add(1, Ordering::Relaxed);
        *self.snapshot_failure.lock().unwrap_or_else(PoisonError::into_inner) = Some(why);
    }
}
