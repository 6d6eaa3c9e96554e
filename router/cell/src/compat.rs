//! The released way to configure and start a cell. [`CellConfig`] cannot gain a field, so it only converts to a [`CellBuilder`].

use crate::cell::config::CellBuilder;
use crate::cell::{
    CellHandle, CellLog, CellSink, ConfigError, EntryTap, LogError, LogFiles, MemoryLog, PassageTap, RecoveryReport, Retain,
    Sealer, SingleNode, StartError, TenantSeed,
};
use crate::gauge::Gauges;
use crate::log_time::{ClockLimits, ClockMode, ClockSource};
use crate::primitive::Arc;
use std::time::Duration;
use tidegate_core::Guard;
use tidegate_journal::{Disk, Paced};
use tidegate_model::NodeId;

/// Configuration of one cell.
#[derive(Clone)]
pub struct CellConfig {
    /// Tenants to create when the log does not know them. At most 4,096.
    pub tenants: Vec<TenantSeed>,
    /// Log time.
    pub clock: ClockMode,
    /// What log time may do at most.
    pub clock_limits: ClockLimits,
    /// Where time comes from.
    pub source: Arc<dyn ClockSource>,
    /// Entries that one class of the front holds at most (seats, customers and effect results have one each), what the
    /// proposer has taken and not yet proposed included. 16 to 1,048,576.
    pub front: usize,
    /// Of those, how many one tenant may hold: a noisy one is refused before anybody else is.
    pub front_per_tenant: usize,
    /// Entries in a batch at most: 16 to 4,096. Only a backlog fills one; a smaller limit then shortens committed-to-effect, and lowers the rate.
    pub batch_entries: usize,
    /// Bytes of entries in a batch at most; one entry always fits. 64 KiB to 16 MiB.
    pub batch_bytes: usize,
    /// Batches between commit and apply, and between apply and egress. 1 to 1,024.
    pub batches_ahead: usize,
    /// How long a batch gathers at most, from the beginning of the one before, while entries come fast: 500 a second reach the default. 0 to 5 ms.
    pub company: Duration,
    /// New customer contacts are refused while the age from commit to apply is above this.
    pub apply_age_max: Duration,
    /// New customer contacts are refused while more entries than this are committed and not applied.
    pub apply_backlog_max: u64,
    /// A `Hash` entry after so many entries of a tenant.
    pub hash_every: u64,
    /// A snapshot after so many entries of the cell; a restart replays about as many at most.
    pub snapshot_entries: u64,
    /// A snapshot after so many bytes of entries.
    pub snapshot_bytes: u64,
    /// How long the keeper rests after it has read log and snapshots again.
    pub scrub_rest: Duration,
    /// Old segments.
    pub retain: Retain,
    /// Bytes of message bodies kept in memory for transcripts.
    pub tail_bytes: usize,
    /// Closures waiting for the apply thread at most.
    pub queries: usize,
    /// Bytes of memory of the machines that are written ahead at the start, so that no input is the first to touch a page;
    /// 0 writes none. A tenant with `Limits::LARGE` has about 1 GB of tables, whatever it holds. Tenants that are created
    /// while the node serves are left as they are: writing ahead would make the others wait.
    pub prefault_bytes: u64,
    /// Bytes of a segment of the log.
    pub segment_bytes: u32,
    /// Keep every decision's digest, for parity: the demo and tests do. Eight bytes a decision, unbounded, hence off.
    pub keep_decisions: bool,
    /// How a panic inside a decision is caught. Every replica, and every replay of this log, must use the same.
    pub guard: Guard,
    /// The node's queues are registered here.
    pub gauges: Gauges,
    /// Who keeps what was decided: platform events. Never part of a decision.
    pub events: Option<Arc<dyn EntryTap>>,
    /// Who follows single entries on their way: traces. Never part of a decision.
    pub passages: Option<Arc<dyn PassageTap>>,
    /// Who encrypts what people say before it is logged; without it the log holds plain texts. For a cell with one replica.
    pub sealer: Option<Arc<dyn Sealer>>,
}

impl From<CellConfig> for CellBuilder {
    fn from(config: CellConfig) -> Self {
        Self {
            tenants: config.tenants,
            clock: config.clock,
            clock_limits: config.clock_limits,
            source: config.source,
            front: config.front,
            front_per_tenant: config.front_per_tenant,
            batch_entries: config.batch_entries,
            batch_bytes: config.batch_bytes,
            batches_ahead: config.batches_ahead,
            company: config.company,
            apply_age_max: config.apply_age_max,
            apply_backlog_max: config.apply_backlog_max,
            hash_every: config.hash_every,
            snapshot_entries: config.snapshot_entries,
            snapshot_bytes: config.snapshot_bytes,
            scrub_rest: config.scrub_rest,
            retain: config.retain,
            tail_bytes: config.tail_bytes,
            queries: config.queries,
            prefault_bytes: config.prefault_bytes,
            segment_bytes: config.segment_bytes,
            keep_decisions: config.keep_decisions,
            guard: config.guard,
            gauges: config.gauges,
            events: config.events,
            passages: config.passages,
            sealer: config.sealer,
            ..Self::default()
        }
    }
}

impl Default for CellConfig {
    fn default() -> Self {
        let defaults = CellBuilder::default();
        Self {
            tenants: defaults.tenants,
            clock: defaults.clock,
            clock_limits: defaults.clock_limits,
            source: defaults.source,
            front: defaults.front,
            front_per_tenant: defaults.front_per_tenant,
            batch_entries: defaults.batch_entries,
            batch_bytes: defaults.batch_bytes,
            batches_ahead: defaults.batches_ahead,
            company: defaults.company,
            apply_age_max: defaults.apply_age_max,
            apply_backlog_max: defaults.apply_backlog_max,
            hash_every: defaults.hash_every,
            snapshot_entries: defaults.snapshot_entries,
            snapshot_bytes: defaults.snapshot_bytes,
            scrub_rest: defaults.scrub_rest,
            retain: defaults.retain,
            tail_bytes: defaults.tail_bytes,
            queries: defaults.queries,
            prefault_bytes: defaults.prefault_bytes,
            segment_bytes: defaults.segment_bytes,
            keep_decisions: defaults.keep_decisions,
            guard: defaults.guard,
            gauges: defaults.gauges,
            events: defaults.events,
            passages: defaults.passages,
            sealer: defaults.sealer,
        }
    }
}

impl CellConfig {
    /// Checks every field.
    ///
    /// # Errors
    /// The first field that is out of its range.
    pub fn check(&self) -> Result<(), ConfigError> {
        CellBuilder::from(self.clone()).check()
    }
}

impl std::fmt::Debug for CellConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CellConfig")
            .field("tenants", &self.tenants.len())
            .field("clock", &self.clock)
            .field("front", &self.front)
            .field("batch_entries", &self.batch_entries)
            .field("retain", &self.retain)
            .finish_non_exhaustive()
    }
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
        CellBuilder::from(config).start(disk, sink)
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
        CellBuilder::from(config).start_wrapped(disk, sink, wrap)
    }

    /// Starts one of several replicas of a cell: `log` is given the place behind which the newest snapshot on `disk` wants to go on,
    /// and gives everything committed from there on. Returns at once; [`CellStatus`](crate::cell::CellStatus) tells how far it has come and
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
        CellBuilder::from(config).start_replica(node, disk, sink, files, log)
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
        CellBuilder::from(config).start_in_memory(log, sink)
    }
}
