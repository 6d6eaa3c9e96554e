//! Lets a read model follow the log at its own pace.
//!
//! A [`Follower`] is shown every entry as it is decided and never waits. What it had no room for, or missed across a restart, it
//! reads again through [`Rereader`]. The snapshotter keeps the log for that: it writes no new snapshot, and so removes no segment,
//! until the follower has stored everything up to the newest one.

use super::machines::Machines;
use super::recover::{RecoverError, Source, newest};
use super::shared::Shared;
use super::snapshots::NAME;
use super::snapshotter::{DiskVault, Vault};
use crate::ports::Read;
use crate::primitive::Weak;
use crate::transcript::Transcripts;
use std::collections::HashMap;
use tidegate_journal::{Disk, chain};
use tidegate_model::output::Output;
use tidegate_model::{Seq, TenantId, Timestamp};

/// One decided entry.
pub struct Step<'a> {
    /// Its tenant.
    pub tenant: TenantId,
    /// Its place in the log.
    pub seq: Seq,
    /// Its log time.
    pub at: Timestamp,
    /// What it gave.
    pub outputs: &'a [Output],
    /// The encoded entry that an output names. It may be an earlier one, which waited for its turn.
    pub entry: &'a dyn Fn(Seq) -> Option<&'a [u8]>,
}

/// See the module head.
pub trait Follower: Send + Sync + 'static {
    /// The cell's state stands at `seq`, after a start or after it was given a snapshot. The next step follows that entry.
    fn begin(&self, seq: Seq);

    /// The next entry. It must not wait.
    fn step(&self, step: &Step<'_>);

    /// The newest entry whose effects the follower has stored durably.
    fn stored(&self) -> Seq;

    /// It has stored every entry before this log time, so the transcript index need not keep their items.
    fn stored_before(&self) -> Timestamp;
}

/// Receives a part of the log again.
pub trait Reread {
    /// Steps begin after `seq`, with this state. That is later than was asked for if the log no longer reaches back so far. False stops.
    fn begin(&mut self, seq: Seq, at: Timestamp, machines: &Machines) -> bool;

    /// The next entry. False stops.
    fn step(&mut self, step: &Step<'_>) -> bool;
}

/// Replays a running cell's log into machines of its own.
pub struct Rereader(pub(super) Weak<dyn Vault>);

impl Rereader {
    /// Replays from the newest state that is not past `after`, up to the durable end. Blocking.
    ///
    /// # Errors
    /// Why the log cannot be read, for the operator.
    pub fn reread(&self, after: Seq, reader: &mut dyn Reread) -> Result<(), String> {
        self.0.upgrade().ok_or("the cell has stopped")?.reread(after, reader).map_err(|error| chain(&error))
    }
}

impl<D: Disk> DiskVault<D> {
    pub(super) fn replay_for(&self, after: Seq, reader: &mut dyn Reread) -> Result<(), RecoverError> {
        let unreadable = |after| move |source| RecoverError::Past { after, source };
        let source: Source<'_, D> = self.source();
        let mut found = newest(&source, &Transcripts::detached(), after)?;
        if found.snapshot.is_none() && !self.has_first_entry().map_err(unreadable(Seq(0)))? {
            let later = self.store.list()?.into_iter().filter(|id| id.name == NAME && id.sequence > after.0);
            for id in later.collect::<Vec<_>>().into_iter().rev() {
                found = newest(&source, &Transcripts::detached(), Seq(id.sequence))?;
                if found.snapshot.is_some() {
                    break;
                }
            }
        }
        let mut reached = found.reached();
        if !reader.begin(reached, found.last.map_or(Timestamp(0), |last| last.at), &found.machines) {
            return Ok(());
        }
        let unanswered = found.unanswered.iter().filter_map(|owed| Some((owed.seq, self.log.read(owed.position).ok()?)));
        let mut owed: HashMap<Seq, Vec<u8>> = unanswered.chain(found.machines.waiting_inputs()).collect();
        let mut past = self.log.past(found.last.map_or(0, |last| last.resume)).map_err(unreadable(reached))?;
        let mut outputs = Vec::new();
        loop {
            let old = match past.read().map_err(unreadable(reached))? {
                Read::End => return Ok(()),
                Read::Entry(old) if old.seq > reached => old,
                Read::Entry(_) | Read::Other => continue,
            };
            if old.seq.0 != reached.0 + 1 {
                return Err(RecoverError::Gap { expected: Seq(reached.0 + 1), found: old.seq });
            }
            outputs.clear();
            let replayed = found.machines.replay(old.entry, &mut outputs);
            let replayed = replayed.map_err(|source| RecoverError::Replay { after: reached, source })?;
            reached = old.seq;
            let entry = |seq: Seq| if seq == old.seq { Some(old.entry) } else { owed.get(&seq).map(Vec::as_slice) };
            if !reader.step(&Step { tenant: replayed.tenant, seq: reached, at: replayed.at, outputs: &outputs, entry: &entry }) {
                return Ok(());
            }
            let mut is_owed = replayed.owed;
            for output in &outputs {
                if let Output::Reply { seq, .. } = output {
                    is_owed &= *seq != reached;
                    owed.remove(seq);
                }
            }
            if is_owed {
                owed.insert(reached, old.entry.to_vec());
            }
        }
    }

    fn has_first_entry(&self) -> Result<bool, crate::ports::PastError> {
        let mut past = self.log.past(0)?;
        loop {
            match past.read()? {
                Read::Other => {}
                Read::Entry(old) => return Ok(old.seq == Seq(1)),
                Read::End => return Ok(false),
            }
        }
    }
}

impl Shared {
    /// See [`Follower::stored_before`]; 0 without one.
    pub fn stored_before(&self) -> Timestamp {
        self.follower.as_ref().map_or(Timestamp(0), |follower| follower.stored_before())
    }

    /// Whether a new snapshot would let the log go before the follower has read it.
    pub fn is_held_by_follower(&self) -> bool {
        let newest = self.snapshot.load(crate::primitive::atomic::Ordering::Acquire);
        self.follower.as_ref().is_some_and(|follower| follower.stored().0 < newest)
    }
}
