//! [`LiveConfig`]: the limits of a node's actors, and what governs the messages and events that leave it.

use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{CellId, Seq, TenantId};

/// How the live halves behave. None of it reaches a decision.
#[derive(Clone)]
pub struct LiveConfig {
    /// A conversation's half goes to rest after so long without anything to tell; its connections are still woken.
    pub idle_after: Duration,
    /// Conversations with a connection at most; further connections are not woken and must poll.
    pub conversations_max: usize,
    /// Seats with a desk on this node at most.
    pub seats_max: usize,
    /// Rows that one account's outbox holds in memory; the machine keeps the others until there is room.
    pub outbox_rows_max: usize,
    /// Attempts of one account in flight at once.
    pub outbox_in_flight_max: usize,
    /// How long a provider may take for one answer.
    pub outbox_patience: Duration,
    /// Holds back a tenant's webhooks and replies while it is true, from the node's first moment.
    pub withhold: Option<Withhold>,
    /// Makes event ids jump at each restore.
    pub event_jumps: Option<EventJumps>,
}

impl Default for LiveConfig {
    fn default() -> Self {
        Self {
            idle_after: Duration::from_secs(30),
            conversations_max: 1 << 20,
            seats_max: 1 << 17,
            outbox_rows_max: 1 << 16,
            outbox_in_flight_max: 64,
            outbox_patience: Duration::from_secs(10),
            withhold: None,
            event_jumps: None,
        }
    }
}

impl LiveConfig {
    pub(super) fn sweep_every(&self) -> Duration {
        // A short idle time must not keep an idle node busy.
        (self.idle_after / 4).max(self.idle_after.clamp(Duration::from_millis(10), Duration::from_millis(250)))
    }
}

/// Whether nothing may be sent out for a tenant now. It must not wait for a disk.
pub type Withhold = Arc<dyn Fn(TenantId) -> bool + Send + Sync>;

/// A cell's number over all shards, and what lists the jumps of all cells.
pub type EventJumps = (CellId, Arc<dyn Fn() -> Vec<EventJump> + Send + Sync>);

/// One restore of one cell.
#[derive(Clone, Copy, Debug)]
pub struct EventJump {
    /// Numbered over all shards.
    pub cell: CellId,
    /// The last entry of the restored log.
    pub after: Seq,
    /// What is added to later entries' numbers. A later restore has a larger one, and they do not add up.
    pub by: u64,
}
