//! The one replay: the newest snapshot that holds, and the entries behind it, through the same `handle`.
//!
//! A restart replays to the log's end, the keeper (`snapshotter`) to an entry that the deciding thread has named, into machines and
//! an index of its own: there is no second way to a state, so a snapshot made here has proved what a restart will do.
//! A snapshot that does not hold is named and the one before it taken; without any, the log is replayed from its first entry.
//! Entries must follow each other without a gap, each for a tenant that exists: anything else is an error with its place, and
//! never a quiet start from less. Only what is durable when the replay begins is read, so a writer may append meanwhile.
//! Outputs of the replay go to the transcript index and to whoever looks on; open effects are emitted again by the start. It
//! refuses to know threads and clocks.

use super::LogFiles;
use super::apply::Last;
use super::machines::{Machines, ReplayError, Replayed};
use super::snapshots::{NAME, StateError, Unanswered, read_state};
use super::tap::{EntryTap, TapError};
use crate::ports::{PastError, Read};
use crate::transcript::former::returns_from_another_shard;
use crate::transcript::thread::ELSEWHERE;
use crate::transcript::{Added, IndexError, Transcripts};
use std::collections::BTreeMap;
use std::time::Duration;
use tidegate_core::Guard;
use tidegate_journal::{Disk, Recovery, SnapshotError, SnapshotId, SnapshotStore};
use tidegate_model::output::Output;
use tidegate_model::{Millis, NodeId, Seq, TenantId, Term, Timestamp};

/// What a start found, for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Entry up to which the snapshot reached that was taken, if any.
    pub snapshot: Option<Seq>,
    /// Snapshots passed over, each with its cause.
    pub damaged_snapshots: Vec<String>,
    /// Entries replayed behind it.
    pub replayed: u64,
    /// Newest entry found.
    pub last: Seq,
    /// Its log time.
    pub last_at: Timestamp,
    /// The term of this start.
    pub term: Term,
    /// How long nobody led.
    pub gap: Millis,
    /// Effects emitted again.
    pub open_effects: u64,
    /// What the journal said: a tail that was cut off, repairs, left-overs.
    pub journal: Vec<String>,
    /// From the call to serving.
    pub took: Duration,
}

/// Why a state could not be recovered. Nothing was changed on the disk beyond the journal's own repairs.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RecoverError {
    /// The disk, or a snapshot of a later version.
    #[error("snapshots cannot be read")]
    Snapshot(#[from] SnapshotError),
    /// A part of the log that is needed cannot be read.
    #[error("the log cannot be read after entry {after:?}; if it is damaged, restore it from a backup")]
    Past {
        /// The last entry before.
        after: Seq,
        /// What was met there.
        #[source]
        source: PastError,
    },
    /// The log does not go on where the state ends.
    #[error(
        "entry {expected:?} is missing: the log continues with {found:?}; the snapshot that covered the gap is missing or \
         damaged: restore it from a backup"
    )]
    Gap {
        /// What should come.
        expected: Seq,
        /// What comes.
        found: Seq,
    },
    /// What is kept beside the log is of another log.
    #[error("data derived from the log does not match it: {0}")]
    Tap(#[from] TapError),
    /// An entry that cannot be replayed.
    #[error("the entry after {after:?} cannot be replayed: {source}")]
    Replay {
        /// The last entry before.
        after: Seq,
        /// Why.
        #[source]
        source: ReplayError,
    },
}

/// Where a replay reads from.
pub(crate) struct Source<'a, D: Disk> {
    pub log: &'a dyn LogFiles,
    pub snapshots: &'a SnapshotStore<D>,
    pub guard: Guard,
    /// This node; none when it is alone.
    pub node: NodeId,
    /// Who keeps what was decided, when this replay is a restart's.
    pub tap: Option<&'a dyn EntryTap>,
}

/// A snapshot that was passed over.
pub(crate) struct PassedOver {
    pub id: SnapshotId,
    /// Its checksums do not hold: it will never be of use to anybody.
    pub damaged: bool,
    pub why: String,
}

/// A recovered cell.
pub(crate) struct Found {
    pub machines: Machines,
    pub unanswered: Vec<Unanswered>,
    pub last: Option<Last>,
    pub term: Term,
    pub snapshot: Option<Seq>,
    pub passed_over: Vec<PassedOver>,
    pub replayed: u64,
}

impl Found {
    /// Nothing yet.
    pub fn nothing(guard: Guard) -> Self {
        Self {
            machines: Machines::guarded(guard),
            unanswered: Vec::new(),
            last: None,
            term: Term(0),
            snapshot: None,
            passed_over: Vec::new(),
            replayed: 0,
        }
    }

    /// The newest entry that the state holds.
    pub fn reached(&self) -> Seq {
        self.last.map_or(Seq(0), |last| last.seq)
    }
}

/// Recovers the state from a disk, up to the entry `upto` (the durable end without one), and fills `transcripts`.
///
/// `go_on` sees every entry that was replayed with its outputs; when it says no, the state is given back as it then stands.
pub(crate) fn recover<D: Disk>(
    source: &Source<'_, D>,
    transcripts: &Transcripts,
    upto: Option<Seq>,
    go_on: &mut dyn FnMut(&Replayed, &[Output]) -> bool,
) -> Result<Found, RecoverError> {
    let upto = upto.unwrap_or(Seq(u64::MAX));
    let mut found = newest(source, transcripts, upto)?;
    let mut owed: BTreeMap<u64, (TenantId, u64)> = found.unanswered.iter().map(|u| (u.seq.0, (u.tenant, u.position))).collect();
    let unreadable = |after| move |source| RecoverError::Past { after, source };
    let mut past = source.log.past(found.last.map_or(0, |last| last.resume)).map_err(unreadable(found.reached()))?;
    let mut outputs = Vec::new();
    while found.reached() < upto {
        let after = found.reached();
        let old = match past.read().map_err(unreadable(after))? {
            Read::End => break,
            Read::Other => continue,
            Read::Entry(old) if old.seq <= after => continue,
            Read::Entry(old) => old,
        };
        if old.seq.0 != after.0 + 1 {
            return Err(RecoverError::Gap { expected: Seq(after.0 + 1), found: old.seq });
        }
        outputs.clear();
        let position = old.position;
        let replayed = found.machines.replay(old.entry, &mut outputs).map_err(|source| RecoverError::Replay { after, source })?;
        if let Some(term) = term_of(old.entry) {
            found.term = found.term.max(term);
        }
        if replayed.owed {
            owed.insert(replayed.seq.0, (replayed.tenant, position));
        }
        if returns_from_another_shard(&outputs, || found.machines.get(replayed.tenant)) {
            transcripts.remove_tenants(|tenant| tenant == replayed.tenant);
        }
        index(transcripts, replayed.tenant, &outputs, &owed, position);
        for output in &outputs {
            if let Output::Reply { seq, .. } = output {
                owed.remove(&seq.0);
            }
        }
        found.last = Some(Last { seq: replayed.seq, at: replayed.at, resume: old.resume });
        found.replayed += 1;
        if let Some(tap) = source.tap {
            tap.entry(replayed.tenant, replayed.seq, replayed.at, &outputs);
        }
        if !go_on(&replayed, &outputs) {
            break;
        }
    }
    if let Some(tap) = source.tap {
        tap.replayed(found.reached())?;
    }
    found.unanswered = owed.into_iter().map(|(seq, (tenant, position))| Unanswered { seq: Seq(seq), tenant, position }).collect();
    // The keeper forgot these when it let their segments go.
    transcripts.forget_before(source.log.oldest());
    Ok(found)
}

/// The state of the newest snapshot that holds and reaches no further than `upto`; without one, nothing yet.
pub(crate) fn newest<D: Disk>(source: &Source<'_, D>, transcripts: &Transcripts, upto: Seq) -> Result<Found, RecoverError> {
    let found = from_snapshot(source, transcripts, upto)?;
    if let Some(tap) = source.tap {
        tap.replay_from(found.snapshot.unwrap_or(Seq(0)), &found.machines);
    }
    Ok(found)
}

fn from_snapshot<D: Disk>(source: &Source<'_, D>, transcripts: &Transcripts, upto: Seq) -> Result<Found, RecoverError> {
    let mut passed_over = Vec::new();
    let ours = |id: &SnapshotId| id.name == NAME && id.sequence <= upto.0;
    for id in source.snapshots.list()?.into_iter().filter(ours) {
        let bytes = match source.snapshots.load(&id) {
            Ok((_, bytes)) => bytes,
            Err(SnapshotError::Damaged(damaged)) => {
                passed_over.push(PassedOver { id, damaged: true, why: damaged.to_string() });
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        let state = match read_state(&bytes, source.guard) {
            Ok(state) => state,
            Err(error @ StateError { .. }) => {
                let why = format!("{}: {error}", id.file());
                passed_over.push(PassedOver { id, damaged: false, why });
                continue;
            }
        };
        // Positions of another node's log say nothing here; one is kept as long as what is written now.
        let elsewhere = (state.node != source.node).then(|| source.log.newest());
        if let Err(error @ IndexError { .. }) = transcripts.restore(state.index, elsewhere) {
            transcripts.clear();
            let why = format!("{}: {error}", id.file());
            passed_over.push(PassedOver { id, damaged: false, why });
            continue;
        }
        let mut unanswered = state.unanswered;
        if elsewhere.is_some() {
            unanswered.iter_mut().for_each(|owed| owed.position = ELSEWHERE);
        }
        return Ok(Found {
            snapshot: Some(state.last.seq),
            machines: state.machines,
            unanswered,
            last: Some(state.last),
            term: state.term,
            passed_over,
            replayed: 0,
        });
    }
    Ok(Found { passed_over, ..Found::nothing(source.guard) })
}

/// As the egress does it: an item belongs to the entry that gave it, a body to the entry that brought it.
fn index(transcripts: &Transcripts, tenant: TenantId, outputs: &[Output], owed: &BTreeMap<u64, (TenantId, u64)>, here: u64) {
    for output in outputs {
        transcripts.hear(tenant, output);
        let Output::Transcript { conversation, n, seq, at, item, .. } = output else { continue };
        let body = match item {
            item if item.has_body() => owed.get(&seq.0).map(|(_, position)| *position),
            _ => None,
        };
        let added = Added { conversation: *conversation, n: *n, at: *at, item: *item, entry: here, body };
        transcripts.add(tenant, &added);
    }
}

/// The term of a `LeaderStarted` entry.
fn term_of(entry: &[u8]) -> Option<Term> {
    const LEADER_STARTED: u8 = 66;
    if entry.get(1) != Some(&LEADER_STARTED) {
        return None;
    }
    Some(Term(u64::from_le_bytes(entry.get(56..64)?.try_into().ok()?)))
}

/// The journal's own report in lines.
pub(crate) fn journal_lines(recovery: &Recovery) -> Vec<String> {
    recovery.to_string().lines().map(str::to_owned).collect()
}
