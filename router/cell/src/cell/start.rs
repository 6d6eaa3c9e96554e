//! Starting a cell: check, recover, emit what is open, start the threads, propose the first entries, and only then serve.
//!
//! Four threads: proposer, apply, egress, keeper. A start that fails leaves none behind. One of several replicas of a cell begins
//! as a follower with its newest snapshot and is given everything behind it by its log; its first entries come when it leads
//! (`leader_term`). It refuses to know what tenants are configured to do: policies, rosters and accounts come as inputs.

use super::CellSink;
use super::apply::{Apply, Begin, Ends, Handover, Last};
use super::config::{CellConfig, ConfigError};
use super::egress::{self, Decided, Egress};
use super::explain::Question;
use super::handle::{CellHandle, Threads};
use super::idle_apply::IdleApply;
use super::ingress::Front;
use super::leader_term;
use super::log::CellLog;
use super::memory::MemoryLog;
use super::propose::Proposer;
use super::recover::{Found, RecoverError, RecoveryReport, Source, journal_lines, newest, recover};
use super::scrubber::Scrubber;
use super::shared::{Parts, Shared};
use super::single::SingleNode;
use super::snapshotter::{self, DiskVault, NoVault, Order, Vault};
use super::{LogError, LogFiles};
use crate::log_time::LogClock;
use crate::primitive::Instant;
use crate::primitive::atomic::AtomicU64;
use crate::primitive::thread::{Builder, JoinHandle};
use crate::primitive::{Arc, Mutex};
use crate::transcript::Transcripts;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use tidegate_journal::disk::patiently;
use tidegate_journal::{Disk, Journal, OnDamage, OpenError, Options, Paced, SnapshotStore, Verify, WriterError};
use tidegate_model::{NodeId, Seq, Term, Timestamp};

/// Contacts that may wait for their explanation at once.
const QUESTIONS_MAX: usize = 4;

/// Why a cell did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The configuration cannot work.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The journal did not open.
    #[error("the journal cannot be opened")]
    Journal(#[from] OpenError),
    /// The journal gives no writer.
    #[error("the journal cannot be opened for writing")]
    Writer(#[from] WriterError),
    /// The state could not be recovered.
    #[error("the state cannot be recovered")]
    Recover(#[from] RecoverError),
    /// The first entries could not be logged.
    #[error("the first entries of this start cannot be logged: {0}")]
    Log(LogError),
    /// A thread could not be started.
    #[error("a thread of the cell cannot be started")]
    Thread(#[source] std::io::Error),
    /// A thread ended by a panic: a fault of ours.
    #[error("the cell crashed during startup: {0}")]
    Broken(String),
}

/// Starts cells.
#[derive(Debug, Clone, Copy)]
pub struct Cell;

impl Cell {
    /// Starts a cell on a disk: recovers what is there, creates configured tenants that are not, and serves.
    ///
    /// Returns once the first entries of this start are durable and decided. Blocks for the recovery.
    ///
    /// # Errors
    /// [`StartError`], by cause.
    pub fn start<D: Disk + Clone>(
        config: CellConfig,
        disk: D,
        sink: Box<dyn CellSink>,
    ) -> Result<(CellHandle, RecoveryReport), StartError> {
        Self::start_wrapped(config, disk, sink, |log| Box::new(log))
    }

    /// As [`Self::start`], with the log wrapped: for another engine, or for a test that plants a fault between cell and disk.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_wrapped<D: Disk + Clone>(
        config: CellConfig,
        disk: D,
        sink: Box<dyn CellSink>,
        wrap: impl FnOnce(SingleNode<Paced<D>>) -> Box<dyn CellLog>,
    ) -> Result<(CellHandle, RecoveryReport), StartError> {
        let began = Instant::now();
        config.check()?;
        let disk = Paced::new(disk);
        let options = Options {
            segment_bytes: config.segment_bytes,
            max_payload_bytes: (super::ENTRY_BYTES_MAX as u32).min(config.segment_bytes / 2),
            salt: entropy(),
            on_damage: OnDamage::Refuse,
            verify: Verify::Tail,
            ..Options::default()
        };
        let (journal, recovery) = Journal::open(disk.clone(), options)?;
        let store = SnapshotStore::new(disk);
        let mut log = SingleNode::new(journal.clone(), config.retain)?;
        let transcripts = Arc::new(Transcripts::new(config.tail_bytes, log.files(), config.sealer.clone()));
        let vault = DiskVault { log: log.files(), store, guard: config.guard, node: NodeId::NONE };
        let source = Source { tap: config.events.as_deref(), ..vault.source() };
        let found = recover(&source, &transcripts, None, &mut |_, _| true)?;
        let term = Term(found.term.0 + 1);
        log.resume(found.last.map_or(Seq(0), |last| last.seq), term);
        let log = wrap(log);
        let journal = journal_lines(&recovery);
        let begin = Beginning { found, leads: Some(term), node: NodeId::NONE, on_disk: true, journal, began };
        run(config, log, Arc::new(vault), begin, transcripts, sink)
    }

    /// Starts one of several replicas of a cell: `log` is given the place behind which the newest snapshot on `disk` wants to go on,
    /// and gives everything committed from there on. Returns at once; [`CellStatus`](super::CellStatus) tells how far it has come and
    /// who leads. Configured tenants are created by whoever leads.
    ///
    /// # Errors
    /// [`StartError`], by cause.
    pub fn start_replica<D: Disk + Clone>(
        config: CellConfig,
        node: NodeId,
        disk: D,
        sink: Box<dyn CellSink>,
        files: Arc<dyn LogFiles>,
        log: impl FnOnce(u64) -> Result<Box<dyn CellLog>, LogError>,
    ) -> Result<(CellHandle, RecoveryReport), StartError> {
        let began = Instant::now();
        config.check()?;
        let transcripts = Arc::new(Transcripts::new(config.tail_bytes, files.clone(), config.sealer.clone()));
        let vault = DiskVault { log: files, store: SnapshotStore::new(Paced::new(disk)), guard: config.guard, node };
        let source = Source { tap: config.events.as_deref(), ..vault.source() };
        let found = newest(&source, &transcripts, Seq(u64::MAX))?;
        let log = log(found.last.map_or(0, |last| last.resume)).map_err(StartError::Log)?;
        let begin = Beginning { found, leads: None, node, on_disk: true, journal: Vec::new(), began };
        run(config, log, Arc::new(vault), begin, transcripts, sink)
    }

    /// Starts a cell without a disk, for embedders and tests: what is acknowledged is in this process and nowhere else.
    ///
    /// # Errors
    /// [`StartError::Config`] and [`StartError::Thread`].
    pub fn start_in_memory(
        config: CellConfig,
        log: MemoryLog,
        sink: Box<dyn CellSink>,
    ) -> Result<(CellHandle, RecoveryReport), StartError> {
        let began = Instant::now();
        config.check()?;
        let transcripts = Arc::new(Transcripts::new(config.tail_bytes, log.files(), config.sealer.clone()));
        if let Some(tap) = &config.events {
            // A log that begins anew and events that do not would use numbers twice.
            tap.replayed(Seq(0)).map_err(RecoverError::from)?;
        }
        let found = Found::nothing(config.guard);
        let begin = Beginning { found, leads: Some(Term(1)), node: NodeId::NONE, on_disk: false, journal: Vec::new(), began };
        run(config, Box::new(log), Arc::new(NoVault), begin, transcripts, sink)
    }
}

/// What a cell begins with.
struct Beginning {
    found: Found,
    /// The term in which it leads from the start; nothing for one of several replicas.
    leads: Option<Term>,
    node: NodeId,
    on_disk: bool,
    journal: Vec<String>,
    began: Instant,
}

fn run(
    config: CellConfig,
    log: Box<dyn CellLog>,
    vault: Arc<dyn Vault>,
    begin: Beginning,
    transcripts: Arc<Transcripts>,
    sink: Box<dyn CellSink>,
) -> Result<(CellHandle, RecoveryReport), StartError> {
    let Beginning { mut found, leads, node, on_disk, journal, began } = begin;
    for snapshot in &found.passed_over {
        tracing::warn!("a snapshot cannot be used, so the log is replayed from an earlier point: {}", snapshot.why);
    }
    if let Some(sealer) = &config.sealer {
        let claims = found.machines.claims();
        // What is logged and not yet decided is in no transcript.
        let is_owed = !found.unanswered.is_empty();
        sealer.begin(&claims, &|tenant, conversation| is_owed || transcripts.head(tenant, conversation) > 0);
    }
    found.machines.prefault(usize::try_from(config.prefault_bytes).unwrap_or(usize::MAX));
    let clock = LogClock::start(config.clock, config.clock_limits, config.source.clone(), found.last.map(|last| last.at));
    let gap = clock.gap();
    let term = leads.unwrap_or(found.term);
    let restore = config.restore.as_ref().filter(|restore| found.reached() <= restore.end);
    let first = leads.map(|term| leader_term::first_entries(&config.tenants, restore, &found.machines, term, gap, true));
    let created = config.tenants.iter().map(|seed| seed.id);
    let (front, rings) = Front::new(&config, found.machines.iter().map(|(id, _)| id).chain(created));
    if leads.is_none() {
        clock.follow();
        front.follow(None);
    }
    let (queries, query_end) = config.gauges.mpsc("apply_queries", config.queries);
    let (steps, step_end) = config.gauges.spsc("apply_batches", config.batches_ahead);
    let (decided, decided_end) = config.gauges.spsc::<Decided>("egress_batches", config.batches_ahead);
    let (orders, orders_end) = config.gauges.spsc::<Order>("keeper_snapshots", 2);
    let (questions, questions_end) = config.gauges.mpsc::<Question>("keeper_questions", QUESTIONS_MAX);
    let last = found.last.unwrap_or(Last { seq: Seq(0), at: Timestamp(0), resume: 0 });
    let files = log.files();
    let parts = Parts {
        front: Arc::new(front),
        queries,
        questions,
        clock,
        node,
        term,
        disks: log.status().disks,
        lease: log.lease(),
        committed: last.seq.0,
        snapshot: found.snapshot.map_or(0, |seq| seq.0),
        vault: Arc::downgrade(&vault),
        transcripts,
    };
    let shared = Arc::new(Shared::new(&config, parts));
    let mut egress = Egress::new(shared.clone(), sink, orders, leads);
    let open_effects = egress.inherit(&leader_term::open_effects(&found.machines));
    let state = Arc::new(Mutex::new(egress));
    let done = Arc::new(AtomicU64::new(0));
    let handover = Handover { state: state.clone(), ring: decided, handed: 0, done: done.clone() };
    let report = RecoveryReport {
        snapshot: found.snapshot,
        damaged_snapshots: found.passed_over.into_iter().map(|old| old.why).collect(),
        replayed: found.replayed,
        last: last.seq,
        last_at: last.at,
        term,
        gap,
        open_effects,
        journal,
        took: Duration::ZERO,
    };
    let until = first.as_ref().map(|first| Seq(last.seq.0 + first.len() as u64));
    let ends = Ends { steps: step_end, queries: query_end, egress: handover };
    let begin = Begin {
        machines: found.machines,
        unanswered: found.unanswered,
        last,
        on_disk,
        until: until.unwrap_or(last.seq),
        vault: vault.clone(),
    };
    let apply = Box::new(Apply::new(shared.clone(), ends, begin, &config));
    let idle = Arc::new(IdleApply::default());
    let proposer =
        Proposer::new(shared.clone(), (log, vault.clone()), rings, (steps, idle.clone()), &config, Seq(last.seq.0 + 1), first);
    let for_keeper = shared.clone();
    let scrubber = Scrubber::new(files.scrub().into_iter().chain(vault.scrub()), config.scrub_rest);
    let threads = [
        spawn("cell-keeper", &shared, move || {
            patiently(|| snapshotter::run(orders_end, questions_end, &*vault, &*files, scrubber, &for_keeper));
        }),
        spawn("cell-egress", &shared, move || egress::run(decided_end, &state, &done)),
        spawn("cell-apply", &shared, move || apply.run(&idle)),
        spawn("cell-proposer", &shared, move || proposer.run()),
    ];
    let threads = threads.into_iter().collect::<Result<Vec<_>, _>>();
    let threads = match threads {
        Ok(threads) => threads,
        Err(error) => {
            shared.front.close();
            return Err(StartError::Thread(error));
        }
    };
    let handle = CellHandle::new(shared, Threads(threads));
    if let Some(until) = until {
        handle.serving(until)?;
    }
    Ok((handle, RecoveryReport { took: began.elapsed(), ..report }))
}

fn spawn(name: &str, shared: &Arc<Shared>, body: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, std::io::Error> {
    let shared = shared.clone();
    let label = name.to_owned();
    Builder::new().name(name.to_owned()).spawn(move || {
        if let Err(payload) = catch_unwind(AssertUnwindSafe(body)) {
            let text = payload.downcast_ref::<String>().cloned();
            let text = text.or_else(|| payload.downcast_ref::<&str>().map(|s| (*s).to_owned()));
            shared.break_down(format!("{label}: {}", text.unwrap_or_else(|| "a panic whose payload is not text".into())));
        }
    })
}

/// Sixty-four bits of the process's own entropy (what seeds its hash maps), for the salt of new segments.
pub fn entropy() -> u64 {
    RandomState::new().build_hasher().finish()
}
