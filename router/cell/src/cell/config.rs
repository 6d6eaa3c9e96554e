//! What a cell is told at its start, with the limits of every queue in it.
//!
//! Nothing here reaches a decision: limits of a tenant are entries of its log ([`TenantSeed`] only says with which a tenant
//! is created when the log does not know it yet). [`CellBuilder::check`] refuses values that cannot work, by field, with the
//! range and a remedy. Defaults suit one node with two cores.

use super::follow::Follower;
use super::prepare::{FetchKey, FindNumber, Lookup};
use super::restore::Restore;
use super::tap::{EntryTap, PassageTap};
use crate::gauge::Gauges;
use crate::log_time::{ClockLimits, ClockMode, ClockSource, SystemClock};
use crate::ports::Sealer;
use crate::primitive::Arc;
use std::time::Duration;
use tidegate_core::Guard;
use tidegate_model::input::Input;
use tidegate_model::limits::Limits;
use tidegate_model::{ConversationId, TenantId};

/// A tenant that must exist once the cell serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TenantSeed {
    /// Its id; not 0.
    pub id: TenantId,
    /// The limits with which it is created, when the log does not know it. Later ones come as `Admin::Limits`.
    pub limits: Limits,
}

/// How long old segments of the log stay, beyond what a restart needs: transcripts read bodies from them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retain {
    /// For ever.
    All,
    /// At least these bytes of segments; older transcripts are forgotten.
    Bytes(u64),
}

/// A cell's configuration, and the ways to start a cell with it.
///
/// A new setting is a field here, with a default and a setter. The released [`CellConfig`](super::CellConfig) documents the fields
/// that it shares.
#[derive(Clone)]
#[must_use]
pub struct CellBuilder {
    pub(crate) tenants: Vec<TenantSeed>,
    pub(crate) clock: ClockMode,
    pub(crate) clock_limits: ClockLimits,
    pub(crate) source: Arc<dyn ClockSource>,
    pub(crate) front: usize,
    pub(crate) front_per_tenant: usize,
    pub(crate) batch_entries: usize,
    pub(crate) batch_bytes: usize,
    pub(crate) batches_ahead: usize,
    pub(crate) company: Duration,
    pub(crate) replicated_spacing: Option<Duration>,
    pub(crate) apply_age_max: Duration,
    pub(crate) apply_backlog_max: u64,
    pub(crate) hash_every: u64,
    pub(crate) snapshot_entries: u64,
    pub(crate) snapshot_bytes: u64,
    pub(crate) scrub_rest: Duration,
    pub(crate) retain: Retain,
    pub(crate) tail_bytes: usize,
    pub(crate) queries: usize,
    pub(crate) prefault_bytes: u64,
    pub(crate) segment_bytes: u32,
    pub(crate) keep_decisions: bool,
    pub(crate) guard: Guard,
    pub(crate) gauges: Gauges,
    pub(crate) events: Option<Arc<dyn EntryTap>>,
    pub(crate) passages: Option<Arc<dyn PassageTap>>,
    pub(crate) sealer: Option<Arc<dyn Sealer>>,
    pub(crate) find_number: Option<FindNumber>,
    pub(crate) fetch_key: Option<FetchKey>,
    pub(crate) follower: Option<Arc<dyn Follower>>,
    pub(crate) restore: Option<Restore>,
}

impl Default for CellBuilder {
    fn default() -> Self {
        Self {
            tenants: Vec::new(),
            clock: ClockMode::Real,
            clock_limits: ClockLimits::default(),
            source: Arc::new(SystemClock::new()),
            front: 1 << 15,
            front_per_tenant: 1 << 14,
            batch_entries: 1_024,
            batch_bytes: 1 << 20,
            batches_ahead: 512,
            company: Duration::from_micros(500),
            replicated_spacing: None,
            apply_age_max: Duration::from_millis(200),
            apply_backlog_max: 1 << 15,
            hash_every: 4_096,
            snapshot_entries: 1 << 20,
            snapshot_bytes: 512 << 20,
            scrub_rest: Duration::from_secs(6 * 3_600),
            retain: Retain::Bytes(8 << 30),
            tail_bytes: 16 << 20,
            queries: 1_024,
            prefault_bytes: 0,
            segment_bytes: 64 << 20,
            keep_decisions: false,
            guard: super::Machines::guard(),
            gauges: Gauges::new(),
            events: None,
            passages: None,
            sealer: None,
            find_number: None,
            fetch_key: None,
            follower: None,
            restore: None,
        }
    }
}

/// A value of the configuration that cannot work.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cell.{field}: {found} is out of range; expected {expected}")]
pub struct ConfigError {
    /// The field.
    pub field: &'static str,
    /// What stood there.
    pub found: String,
    /// What may stand there.
    pub expected: &'static str,
}

/// Tenants of one cell at most.
pub const TENANTS_MAX: usize = 4_096;

impl CellBuilder {
    /// The tenants to create when the log does not have them.
    pub fn with_tenants(self, tenants: Vec<TenantSeed>) -> Self {
        Self { tenants, ..self }
    }

    /// How log time runs.
    pub fn with_clock(self, clock: ClockMode) -> Self {
        Self { clock, ..self }
    }

    /// Where time comes from.
    pub fn with_source(self, source: Arc<dyn ClockSource>) -> Self {
        Self { source, ..self }
    }

    /// The longest time that a batch waits for more entries.
    pub fn with_company(self, company: Duration) -> Self {
        Self { company, ..self }
    }

    /// For a replicated log: the time between two batches under load. It replaces [`Self::with_company`].
    pub fn with_replicated_spacing(self, replicated_spacing: Option<Duration>) -> Self {
        Self { replicated_spacing, ..self }
    }

    /// How much of the old log is kept.
    pub fn with_retain(self, retain: Retain) -> Self {
        Self { retain, ..self }
    }

    /// How much of the tenants' memory is touched at the start.
    pub fn with_prefault_bytes(self, prefault_bytes: u64) -> Self {
        Self { prefault_bytes, ..self }
    }

    /// The size of a log segment.
    pub fn with_segment_bytes(self, segment_bytes: u32) -> Self {
        Self { segment_bytes, ..self }
    }

    /// Whether every decision's digest is kept, for parity checks.
    pub fn with_keep_decisions(self, keep_decisions: bool) -> Self {
        Self { keep_decisions, ..self }
    }

    /// Receives the outputs of every entry, for platform events.
    pub fn with_events(self, events: Option<Arc<dyn EntryTap>>) -> Self {
        Self { events, ..self }
    }

    /// Receives the timings of entries, for traces.
    pub fn with_passages(self, passages: Arc<dyn PassageTap>) -> Self {
        Self { passages: Some(passages), ..self }
    }

    /// Encrypts messages before they are logged.
    pub fn with_sealer(self, sealer: Arc<dyn Sealer>) -> Self {
        Self { sealer: Some(sealer), ..self }
    }

    /// Who finds the newest item number of a conversation that the transcript index lacks. It runs on the proposer's thread.
    pub fn with_number_lookup(
        self,
        find: impl Fn(TenantId, ConversationId) -> Option<Lookup<u32>> + Send + Sync + 'static,
    ) -> Self {
        Self { find_number: Some(Arc::new(find)), ..self }
    }

    /// Who gets a key that the sealer lacks for an input. It runs on the proposer's thread.
    pub fn with_key_lookup(self, fetch: impl Fn(TenantId, &Input<'_>) -> Option<Lookup<()>> + Send + Sync + 'static) -> Self {
        Self { fetch_key: Some(Arc::new(fetch)), ..self }
    }

    /// The read model that follows the log.
    pub fn with_follower(self, follower: Arc<dyn Follower>) -> Self {
        Self { follower: Some(follower), ..self }
    }

    /// The last restore of the cell's log.
    pub fn with_restore(self, restore: Option<Restore>) -> Self {
        Self { restore, ..self }
    }

    /// Where time comes from.
    pub fn source(&self) -> &Arc<dyn ClockSource> {
        &self.source
    }

    /// Where the node's queues are registered.
    pub fn gauges(&self) -> &Gauges {
        &self.gauges
    }

    /// How much of the old log is kept.
    pub fn retain(&self) -> Retain {
        self.retain
    }

    /// The size of a log segment.
    pub fn segment_bytes(&self) -> u32 {
        self.segment_bytes
    }

    /// Bytes of entries between two snapshots.
    pub fn snapshot_bytes(&self) -> u64 {
        self.snapshot_bytes
    }

    /// The most entries in a batch.
    pub fn batch_entries(&self) -> usize {
        self.batch_entries
    }

    /// The most bytes in a batch.
    pub fn batch_bytes(&self) -> usize {
        self.batch_bytes
    }

    /// Checks every field.
    ///
    /// # Errors
    /// The first field that is out of its range.
    pub(crate) fn check(&self) -> Result<(), ConfigError> {
        let range = |field, value: u64, low: u64, high: u64, expected| {
            if (low..=high).contains(&value) { Ok(()) } else { Err(ConfigError { field, found: value.to_string(), expected }) }
        };
        range("tenants", self.tenants.len() as u64, 0, TENANTS_MAX as u64, "at most 4096 tenants; start another cell for more")?;
        for seed in &self.tenants {
            range("tenants.id", u64::from(seed.id.0), 1, u64::from(u32::MAX), "an id from 1 up")?;
        }
        if let ClockMode::Scaled { speed, .. } = self.clock {
            range("clock.speed", u64::from(speed), 1, 100_000, "1 to 100000")?;
        }
        range("clock_limits.step_max", self.clock_limits.step_max.0, 100, 60_000, "100 to 60000 ms")?;
        range(
            "clock_limits.catch_up_permille",
            u64::from(self.clock_limits.catch_up_permille),
            0,
            10,
            "0 to 10: at most 1 % faster",
        )?;
        range("front", self.front as u64, 16, 1 << 20, "16 to 1048576 entries")?;
        range("front_per_tenant", self.front_per_tenant as u64, 1, self.front as u64, "1 to the value of front")?;
        range("batch_entries", self.batch_entries as u64, 16, 4_096, "16 to 4096 entries")?;
        range("batch_bytes", self.batch_bytes as u64, 64 << 10, 16 << 20, "65536 to 16777216 bytes")?;
        range("batches_ahead", self.batches_ahead as u64, 1, 1_024, "1 to 1024 batches")?;
        range("company", self.company.as_micros() as u64, 0, 5_000, "0 to 5000 microseconds")?;
        range("replicated_spacing", self.replicated_spacing.unwrap_or_default().as_millis() as u64, 0, 20, "0 to 20 ms")?;
        range("apply_age_max", self.apply_age_max.as_millis() as u64, 1, 60_000, "1 to 60000 ms")?;
        range("apply_backlog_max", self.apply_backlog_max, 1, 1 << 24, "1 to 16777216 entries")?;
        range("hash_every", self.hash_every, 16, 1 << 24, "16 to 16777216 entries")?;
        range("snapshot_entries", self.snapshot_entries, 64, 1 << 32, "64 entries or more")?;
        range("snapshot_bytes", self.snapshot_bytes, 64 << 10, 1 << 40, "65536 bytes or more")?;
        range("tail_bytes", self.tail_bytes as u64, 0, 1 << 34, "0 to 17179869184 bytes")?;
        range("prefault_bytes", self.prefault_bytes, 0, 1 << 40, "0 to 1099511627776 bytes")?;
        range("queries", self.queries as u64, 1, 1 << 20, "1 to 1048576")?;
        Ok(())
    }
}
