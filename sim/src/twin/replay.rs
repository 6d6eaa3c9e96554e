//! A log handled again: one machine a tenant, every entry at its own stamp, nothing else going in.
//!
//! Entries come as a journal's reader or an [`super::EntryLog`] yields them: encoded and stamped, in log order. A log filtered
//! to one tenant replays to the same digests as the whole log does for that tenant, because machines share nothing. What cannot
//! be read is named and passed over, and the report says so: after a hole the digests prove nothing about what was lost.
//!
//! Drive it so: [`Replay::run`] over an iterator, or [`Replay::push`] entry by entry and [`Replay::finish`].

use super::follow::{Follower, Keep, TenantReport};
use super::recorded::Witness;
use std::collections::BTreeMap;
use std::fmt;
use tidegate_core::{Guard, Tenant};
use tidegate_model::codec::{self, CodecError, Entry};
use tidegate_model::input::Input;
use tidegate_model::output::{Moved, Output};
use tidegate_model::{Seq, TenantId};

/// Unreadable places that a report names one by one; the rest are counted.
pub const UNREADABLE_NAMED: usize = 1_000;

/// What came of a replay.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplayReport {
    /// Each tenant at the end.
    pub tenants: BTreeMap<TenantId, TenantReport>,
    /// Entries handled.
    pub entries: u64,
    /// What could not be replayed, the first [`UNREADABLE_NAMED`] by name.
    pub unreadable: Vec<Unreadable>,
    /// How many such places there are in all.
    pub unreadable_total: u64,
}

/// A place of the log that was not replayed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unreadable {
    /// The journal could not read it: file, offset, bytes, cause and the entries it may have held.
    Damaged {
        /// The journal's own words.
        hole: String,
    },
    /// Bytes that are no entry.
    NotAnEntry {
        /// The place in the order in which entries came, from 0.
        place: u64,
        /// Why.
        error: CodecError,
    },
    /// An entry of a tenant that no earlier entry created.
    UnknownTenant {
        /// The entry.
        seq: Seq,
        /// The tenant.
        tenant: TenantId,
    },
    /// An entry that does not come after the one before it.
    OutOfOrder {
        /// The newest entry before.
        after: Seq,
        /// What stood there.
        found: Seq,
    },
    /// Entries that should stand between two others.
    Missing {
        /// The last one before.
        after: Seq,
        /// The first one behind.
        before: Seq,
    },
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged { hole } => write!(f, "damaged: {hole}"),
            Self::NotAnEntry { place, error } => write!(f, "entry at place {place}: {error}"),
            Self::UnknownTenant { seq, tenant } => {
                write!(f, "entry {seq} is for tenant {tenant}, which no earlier entry created (its first is Admin::Limits)")
            }
            Self::OutOfOrder { after, found } => write!(f, "entry {found} stands behind entry {after}"),
            Self::Missing { after, before } => write!(f, "entries between {after} and {before} are missing"),
        }
    }
}

/// A replay under way.
#[derive(Debug, Default)]
pub struct Replay {
    keep: Keep,
    only: Option<TenantId>,
    guard: Option<Guard>,
    machines: BTreeMap<TenantId, Follower>,
    last: Seq,
    places: u64,
    entries: u64,
    unreadable: Vec<Unreadable>,
    unreadable_total: u64,
}

impl Replay {
    /// A replay from the first entry on.
    pub fn new(keep: Keep) -> Self {
        Self { keep, ..Self::default() }
    }

    /// The same, of one tenant's entries only; the others are passed over unread.
    #[must_use]
    pub fn only(self, tenant: TenantId) -> Self {
        Self { only: Some(tenant), ..self }
    }

    /// Plans run under this guard: for a log that was decided under another one than a node's own.
    #[must_use]
    pub fn guarded(self, guard: Guard) -> Self {
        Self { guard: Some(guard), ..self }
    }

    /// Starts from machines as they stood after the entry `seq`, and tells the witness their policies, accounts and agents.
    pub(super) fn restore(&mut self, seq: Seq, tenants: Vec<Tenant>, witness: &mut dyn Witness) {
        self.last = seq;
        for tenant in tenants {
            super::arrival::retell(&tenant, &Entry { seq, at: tenant.now(), tenant: tenant.id(), input: Input::Tick }, witness);
            self.machines.insert(tenant.id(), Follower::of(tenant, self.keep));
        }
    }

    /// Replays all of a log. O(entries).
    pub fn run<'a>(keep: Keep, entries: impl IntoIterator<Item = &'a [u8]>) -> ReplayReport {
        let mut replay = Self::new(keep);
        for entry in entries {
            replay.push(entry);
        }
        replay.finish()
    }

    /// Handles the next entry, encoded and stamped. Total: what is no entry is named, never a panic.
    pub fn push(&mut self, bytes: &[u8]) {
        self.push_before(bytes, &mut ());
    }

    /// As [`Self::push`], before a witness.
    pub fn push_before(&mut self, bytes: &[u8], witness: &mut dyn Witness) {
        let place = self.places;
        self.places += 1;
        if self.only.is_some_and(|only| codec::tenant(bytes).is_some_and(|tenant| tenant != only)) {
            return;
        }
        let entry = match codec::decode(bytes) {
            Ok(entry) => entry,
            Err(error) => return self.name(Unreadable::NotAnEntry { place, error }),
        };
        if entry.seq <= self.last {
            return self.name(Unreadable::OutOfOrder { after: self.last, found: entry.seq });
        }
        self.last = entry.seq;
        witness.entry(&entry);
        let mut has_come = false;
        let mut see = |output: &Output| {
            has_come |= matches!(output, Output::Moved(Moved::Came));
            witness.output(&entry, output);
        };
        if let Some(machine) = self.machines.get_mut(&entry.tenant) {
            machine.handle(&entry, &mut see);
        } else if let Some(mut machine) = Follower::created_by(&entry, self.keep, self.guard) {
            machine.handle(&entry, &mut see);
            self.machines.insert(entry.tenant, machine);
        } else {
            return self.name(Unreadable::UnknownTenant { seq: entry.seq, tenant: entry.tenant });
        }
        if has_come && let Some(machine) = self.machines.get(&entry.tenant) {
            super::arrival::retell(machine.machine(), &entry, witness);
        }
        self.entries += 1;
    }

    /// Names a place that could not be read.
    pub fn name(&mut self, unreadable: Unreadable) {
        self.unreadable_total += 1;
        if self.unreadable.len() < UNREADABLE_NAMED {
            self.unreadable.push(unreadable);
        }
    }

    /// As [`Self::finish`], and shows the witness each tenant.
    pub(super) fn finish_before(self, witness: &mut dyn Witness) -> ReplayReport {
        self.machines.values().for_each(|follower| witness.finished(follower.machine()));
        self.finish()
    }

    /// The report. O(state).
    pub fn finish(self) -> ReplayReport {
        ReplayReport {
            tenants: self.machines.into_iter().map(|(id, machine)| (id, machine.finish())).collect(),
            entries: self.entries,
            unreadable: self.unreadable,
            unreadable_total: self.unreadable_total,
        }
    }
}

impl ReplayReport {
    /// Whether every entry was replayed.
    pub fn is_whole(&self) -> bool {
        self.unreadable_total == 0
    }
}
