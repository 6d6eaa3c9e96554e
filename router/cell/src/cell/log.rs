//! The seam to the log: stamped batches in, the same batches out once they are durable, in order.
//!
//! [`SingleNode`](super::SingleNode) (one voter over the journal) and [`MemoryLog`](super::MemoryLog) stand behind it, and so
//! does a replicated log: there `committed` also gives what another node's cell proposed, and between two batches stands a
//! [`Turn`] when somebody else leads from there on. A log that gives up a batch drops it: whoever waits for an answer is then
//! told to ask again with the same id. The seam refuses to know tenants, inputs and time.

use super::batch::Committed;
use crate::ports::{LogError, LogFiles};
use crate::primitive::Arc;
use std::task::Context;
use tidegate_model::{NodeId, Seq, Term};

/// What this node is to the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// It may propose.
    Leader,
    /// It only applies.
    Follower,
    /// Nothing more can be written here.
    Failed,
}

/// What stands between two batches of a replicated log.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Turn {
    /// This node leads from here on: everything of earlier terms that survives was given before, and none of it comes after.
    Leads {
        /// In this term. The same one again after a [`Turn::Holds`] that is over.
        term: Term,
    },
    /// This node does not lead, or can get nothing agreed: what it proposed and was not given back is in doubt, and no effect
    /// may leave. It may come at any time, ahead of batches that are committed already.
    Holds {
        /// The newest term that is known.
        term: Term,
        /// Who leads, as far as is known.
        leader: Option<NodeId>,
    },
    /// Entries up to the newest kept snapshot are not kept any more: the state is to be loaded from there.
    Jumps,
    /// Nothing more can be written or read here.
    Fails(LogError),
}

/// Where a log stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogStatus {
    /// This node's role.
    pub role: Role,
    /// The current term.
    pub term: Term,
    /// Newest durable entry.
    pub committed: Seq,
    /// Disks that hold an entry once it is called durable: 1 on a single node, a majority's size in a replicated log, 0 in memory.
    pub disks: u32,
}

/// A cell's log.
pub trait CellLog: Send + 'static {
    /// Hands over a stamped batch whose first entry follows the last one proposed. It may return before the batch is durable
    /// (a replicated log) or after (a single disk).
    ///
    /// # Errors
    /// [`LogError`]; then nothing of the batch may be acknowledged, and no later batch is taken. The batch comes back, so that
    /// those who wait for it can be told.
    fn propose(&mut self, batch: Committed) -> Result<(), (LogError, Committed)>;

    /// Called before each batch: the next one is expected `spacing` after it. Zero says nothing about the next one.
    fn set_spacing(&mut self, spacing: std::time::Duration) {
        let _ = spacing;
    }

    /// The next durable batch, in order; `None` when there is none now, or a [`Turn`] stands before it. Every entry of it
    /// survives whatever the log promises to survive.
    fn committed(&mut self) -> Option<Committed>;

    /// What stands before the next batch. A log with one voter has no turns: it leads from its start to its end.
    fn turn(&mut self) -> Option<Turn> {
        None
    }

    /// Whether another batch may be proposed now. More than a few that are not committed yet would only be smaller ones.
    fn has_room(&self) -> bool {
        true
    }

    /// Wakes the task once there is a turn, a batch or room; true when there is one already. A log that says everything in
    /// `propose` has nothing to tell.
    fn poll_news(&mut self, cx: &mut Context<'_>) -> bool {
        let _ = cx;
        false
    }

    /// Where the log stands.
    fn status(&self) -> LogStatus;

    /// This replica's state is not the others': what it holds is thrown away, and it is given everything anew ([`Turn::Jumps`]).
    fn renew(&mut self, why: &str) {
        let _ = why;
    }

    /// What an effect asks before it leaves; nothing when there is nobody else who could lead.
    fn lease(&self) -> Option<Arc<dyn Lease>> {
        None
    }

    /// Reading and house-keeping beside the proposer; used by any thread.
    fn files(&self) -> Arc<dyn LogFiles>;

    /// A clean end: everything proposed is durable, and a restart finds no tail to repair.
    ///
    /// # Errors
    /// [`LogError`]: what was acknowledged is durable all the same.
    fn close(self: Box<Self>) -> Result<(), LogError>;
}

/// The leave that a leader has of the others.
///
/// A process that was stopped and goes on does not know that it was replaced meanwhile; the clock does.
pub trait Lease: Send + Sync + 'static {
    /// Whether nobody else can lead at this moment.
    fn holds(&self) -> bool;
}
