//! A node of the cell: its replica, how far that is, and, while it leads or believes so, what only a leader does.
//!
//! Plain data with the readings that belong to one node; the world moves it. A deposed leader that has not heard of it yet keeps its office
//! and learns of no further entry: whatever it does from then on must be harmless.

use crate::core_rig::machines::{Kept, Machines};
use crate::core_rig::planted::Plant;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::SEM_VERSION;
use tidegate_model::file::FileHash;
use tidegate_model::{ConversationId, EffectId, Term, Timestamp};

/// Newest numbers of threads, by tenant: a view that the node builds from what its machines say.
pub type Heads = BTreeMap<(usize, ConversationId), u32>;

/// A message that a provider must be called for.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub valid_until: Timestamp,
}

/// What a leader has beside its replica.
#[derive(Clone, Debug)]
pub struct Office {
    pub term: Term,
    /// The last entry with which it announces its term: it speaks from the next one on.
    pub opens_at: u64,
    /// Whether it has worked off what had become due while nobody led.
    pub is_up_to_date: bool,
    /// Log time and the world's, at one moment.
    pub clock: (u64, u64),
    /// Newest entry that it proposed, by tenant.
    pub proposed: Vec<u64>,
    /// When it will look at a tenant's deadline.
    pub looks_at: Vec<Option<u64>>,
    pub outbox: BTreeMap<(usize, EffectId), Row>,
}

impl Office {
    /// Log time, when the world's is `now`.
    pub fn log_time(&self, now: u64) -> Timestamp {
        Timestamp(self.clock.0 + (now - self.clock.1))
    }

    /// When the world comes to a log time.
    pub fn until(&self, at: Timestamp, now: u64) -> u64 {
        now + at.since(self.log_time(now)).0
    }
}

#[derive(Debug)]
pub struct Node {
    pub machines: Machines,
    /// Newest entry handled.
    pub handled: u64,
    pub heads: Heads,
    /// A snapshot, with the entry that it is of.
    pub kept: Option<(u64, Kept, Heads)>,
    pub office: Option<Office>,
    /// Newest entry that a deposed leader knows of, until it hears of its successor.
    pub knows: Option<u64>,
    pub frozen_until: u64,
    /// Whether it will look at the log by itself.
    pub is_woken: bool,
    /// Files on its disk.
    pub files: BTreeSet<FileHash>,
    /// The entry up to which it must have come to have every file again; 0 if it never lost one.
    pub whole_from: u64,
    /// Effects that a planted bug has forgotten.
    pub forgotten: Vec<EffectId>,
}

impl Node {
    pub fn new(is_poisonous: bool, is_old: bool, plant: Option<Plant>) -> Self {
        let mut machines = Machines::new(is_poisonous, plant);
        machines.knows -= u32::from(is_old);
        Self {
            machines,
            handled: 0,
            heads: Heads::new(),
            kept: None,
            office: None,
            knows: None,
            frozen_until: 0,
            is_woken: false,
            files: BTreeSet::new(),
            whole_from: 0,
            forgotten: Vec::new(),
        }
    }

    /// Keeps a snapshot of where it is.
    pub fn keep(&mut self) {
        self.kept = Some((self.handled, self.machines.keep(), self.heads.clone()));
    }

    /// Starts again from a snapshot, or from nothing, and with the newest release.
    pub fn restart(&mut self, from: Option<&(u64, Kept, Heads)>) {
        let empty = (0, Kept::default(), Heads::new());
        let (handled, kept, heads) = from.unwrap_or(&empty);
        self.machines.restore(kept);
        self.machines.knows = SEM_VERSION;
        (self.handled, self.heads) = (*handled, heads.clone());
        (self.office, self.knows) = (None, None);
        match self.machines.plant {
            Some(Plant::RestoresOneEntryShort) => self.handled = handled.saturating_sub(1),
            Some(Plant::ForgetsAnEffectAtRestore) => {
                let open = self.machines.tenants.values().flat_map(|tenant| tenant.open_effects());
                self.forgotten = open.map(|(id, ..)| id).take(1).collect();
            }
            _ => {}
        }
    }
}
