//! How a node's replicas are driven: times, limits, what is kept of the log.
//!
//! Every number has a default that holds on a local net with ordinary disks, and is checked when the node opens. Nothing here is
//! part of a decision: two nodes may differ in all of it.

use std::time::Duration;
use tidegate_journal::Options;
use tidegate_model::NodeId;

/// How a node is opened.
#[derive(Debug, Clone)]
pub struct Config {
    /// Who this node is; never given to another one.
    pub node: NodeId,
    /// A number from the system's entropy, another one at each start: a replica that begins anew is told from its former self by it.
    pub entropy: u64,
    /// How the journal is opened; what to do about damage is this crate's own matter and not read from here.
    pub journal: Options,
    /// Heartbeats, elections and deadlines.
    pub timing: Timing,
    /// What is refused, and what is held in memory.
    pub limits: Limits,
    /// What stays readable of the log behind the snapshots.
    pub retain: Retain,
}

impl Config {
    /// The defaults for a node.
    #[must_use]
    pub fn new(node: NodeId, entropy: u64) -> Self {
        Self {
            node,
            entropy,
            journal: Options { salt: entropy, ..Options::default() },
            timing: Timing::default(),
            limits: Limits::default(),
            retain: Retain::Bytes(0),
        }
    }
}

impl Config {
    /// Whether the values make sense together.
    pub(crate) fn check(&self) -> Result<(), String> {
        let Timing { heartbeat, election_min, election_max, append, snapshot_piece } = self.timing;
        let ms = Duration::from_millis;
        if self.node.is_none() {
            return Err("the node id is 0: each node needs a unique, non-zero id".into());
        }
        if heartbeat < ms(1) || election_min < heartbeat * 2 || election_max <= election_min {
            let found = format!("heartbeat {heartbeat:?}, election {election_min:?} to {election_max:?}");
            return Err(format!(
                "{found}: the minimum election timeout must be at least two heartbeats, and the maximum must exceed the minimum"
            ));
        }
        if append < election_min || snapshot_piece < append {
            return Err(format!(
                "timeouts of {append:?} and {snapshot_piece:?} are shorter than an election, so slow disks would be treated as \
                 failed"
            ));
        }
        let Limits { parts, record_bytes, proposed_bytes, message_bytes, piece_bytes, .. } = self.limits;
        let within = |name: &str, value: usize, low: usize, high: usize| {
            if (low..=high).contains(&value) { Ok(()) } else { Err(format!("{name} is {value}: it must be within {low}..={high}")) }
        };
        within("parts", parts, 1, PARTS_CEILING)?;
        within("record_bytes", record_bytes, 1, RECORD_CEILING_BYTES)?;
        within("proposed_bytes", proposed_bytes, record_bytes, usize::MAX)?;
        within("message_bytes", message_bytes, 1, RECORD_CEILING_BYTES)?;
        within("piece_bytes", piece_bytes, 1 << 10, RECORD_CEILING_BYTES)
    }
}

/// The most parts that a record may be allowed to have.
const PARTS_CEILING: usize = 1 << 16;

/// The most bytes that a record, a message or a piece may be allowed to have.
const RECORD_CEILING_BYTES: usize = 64 << 20;

/// The times of the protocol.
///
/// A leader that dies is replaced after its lease (`election_max`) and one more span between `election_min` and `election_max`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// From one heartbeat of a leader to the next.
    pub heartbeat: Duration,
    /// A follower that hears nothing for so long may ask to be elected, at the earliest.
    pub election_min: Duration,
    /// The same, at the latest; also how long a leader's lease lasts.
    pub election_max: Duration,
    /// How long a peer may take to answer for appended records: more than a slow sync, so that a slow disk is no dead one.
    pub append: Duration,
    /// How long a peer may take for a piece of a snapshot.
    pub snapshot_piece: Duration,
}

impl Timing {
    /// The times for voters that are `round_trip` apart: the least multiple of these in which an election has room for two round
    /// trips. The heartbeat keeps its pace.
    pub(crate) fn at(self, round_trip: Duration) -> Self {
        let times = (round_trip * 2).as_micros().div_ceil(self.election_min.as_micros()).max(1) as u32;
        Self {
            heartbeat: self.heartbeat,
            election_min: self.election_min * times,
            election_max: self.election_max * times,
            append: self.append * times,
            snapshot_piece: self.snapshot_piece * times,
        }
    }
}

impl Default for Timing {
    fn default() -> Self {
        let ms = Duration::from_millis;
        Self { heartbeat: ms(50), election_min: ms(150), election_max: ms(350), append: ms(500), snapshot_piece: ms(2_000) }
    }
}

/// What is refused and what is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Parts of one record.
    pub parts: usize,
    /// Bytes of one record, all parts together. A part must also fit into the journal's payload.
    pub record_bytes: usize,
    /// Bytes that were proposed and are not committed yet; above it the leader is busy.
    pub proposed_bytes: usize,
    /// Bytes of records in one message to a peer (one record may be above it).
    pub message_bytes: usize,
    /// Bytes of each group's newest records that are held in memory, beside those not yet durable.
    pub recent_bytes: usize,
    /// Bytes of one piece of a snapshot on its way to a peer.
    pub piece_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            parts: 4_096,
            record_bytes: 4 << 20,
            proposed_bytes: 64 << 20,
            message_bytes: 1 << 20,
            recent_bytes: 16 << 20,
            piece_bytes: 256 << 10,
        }
    }
}

/// What is kept of the log beyond what a restart needs, for [`Files::read`](crate::Files::read).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retain {
    /// Everything.
    All,
    /// At least so many bytes of the newest segments.
    Bytes(u64),
}
