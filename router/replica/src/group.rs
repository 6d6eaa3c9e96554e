//! One replica of one cell's log, as its owner holds it.
//!
//! Proposing, reading and asking how things stand work from any thread and wait for nothing; what takes an agreement of several
//! nodes is a future. Clones are the same replica. It refuses to know which engine brings the agreement about.

use crate::feed::{Feed, FeedError, Index};
use crate::log::Shard;
use crate::log::entry::place;
use crate::propose::{Desk, ProposeError};
use crate::signal::{Signal, lock};
use crate::snapshot::Snapshots;
use crate::status::{Counts, Status};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::{CellId, NodeId, Term};

/// See the module head.
#[derive(Clone)]
pub struct Group {
    pub(crate) core: Arc<Core>,
    pub(crate) engine: Arc<dyn Engine>,
}

/// What a replica's owner, its engine and its peers' questions meet at.
pub(crate) struct Core {
    pub shard: Arc<Shard>,
    pub desk: Desk,
    pub board: Board,
    pub snapshots: Arc<dyn Snapshots>,
}

/// What needs the others' agreement.
pub(crate) trait Engine: Send + Sync + 'static {
    fn transfer(&self, to: NodeId) -> BoxFuture<Result<(), ChangeError>>;
    fn add_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>>;
    fn remove_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>>;
    fn change_members(&self, voters: BTreeSet<NodeId>) -> BoxFuture<Result<(), ChangeError>>;
    fn barrier(&self) -> BoxFuture<Result<Index, BarrierError>>;
    fn set_eligible(&self, eligible: bool);
    fn compact(&self);
    fn renew(&self, why: String) -> BoxFuture<()>;
    fn close(&self) -> BoxFuture<()>;
    fn has_lease(&self) -> bool;
    fn counts(&self) -> Counts;
}

/// Why the group's members or its leader were not changed, or not yet.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// Another node leads, or none: ask there.
    #[error("this node does not lead the cell")]
    NotLeader {
        /// Who does, as far as is known.
        leader: Option<NodeId>,
    },
    /// Another change is under way.
    #[error("another membership change is in progress")]
    Busy,
    /// A node did not answer, has no replica of the cell that waits to be added, or may not lead.
    #[error("node {node} is not eligible: {what}")]
    Unfit {
        /// Which.
        node: NodeId,
        /// What it said.
        what: String,
    },
    /// Nobody would be left to vote, or the group would be too large.
    #[error("{what}")]
    Invalid {
        /// What is wrong.
        what: String,
    },
    /// The leader was deposed or stopped before the change was committed: it may happen yet. Look at the status.
    #[error("the membership change was not confirmed ({what}); check the group's members")]
    InDoubt {
        /// What came in between.
        what: String,
    },
}

/// Why there is no barrier.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BarrierError {
    /// Nobody leads the cell now.
    #[error("the cell has no leader")]
    NoLeader,
    /// The leader has no majority that says so, or did not answer.
    #[error("no majority answered: {what}")]
    NoMajority {
        /// What happened.
        what: String,
    },
}

impl Group {
    /// Whose log it is.
    #[must_use]
    pub fn cell(&self) -> CellId {
        self.core.shard.cell
    }

    /// Hands a record over to be agreed on, and returns its number in the term. It comes back by every replica's feed, with that
    /// number, once it is durable on a majority; nothing here waits for that. Records keep the order in which they are handed over.
    ///
    /// A record is committed whole or not at all, and costs about the same whatever it holds: put whatever waits into one.
    ///
    /// # Errors
    /// [`ProposeError`](crate::ProposeError), with the parts given back: nothing of them will ever be in the log.
    pub fn propose(&self, term: Term, parts: Vec<Vec<u8>>) -> Result<u64, (ProposeError, Vec<Vec<u8>>)> {
        self.core.desk.propose(term.0, parts)
    }

    /// Says that the owner proposes a record every `spacing` at present, so that followers can learn of a commit with the next record.
    /// It is zero at the start of each term.
    pub fn set_spacing(&self, spacing: Duration) {
        self.core.desk.set_spacing(spacing);
    }

    /// What [`Self::set_spacing`] said last in this term.
    #[must_use]
    pub fn spacing(&self) -> Duration {
        self.core.desk.spacing()
    }

    /// Whether this node leads in that term now: everything that survives of earlier terms is committed, and it may propose.
    #[must_use]
    pub fn leads(&self, term: Term) -> bool {
        self.core.desk.term() == Some(term.0)
    }

    /// Whether this node leads and nobody else can by now: a majority answered it so lately that none of them votes for another yet. By the
    /// clock, so that a process that was stopped and goes on learns here that it was replaced. Not while it hands over. Ask right before
    /// anything leaves.
    #[must_use]
    pub fn has_lease(&self) -> bool {
        self.engine.has_lease()
    }

    /// The log is kept behind this place: a feed from there on begins with a record.
    #[must_use]
    pub fn kept_behind(&self) -> Index {
        Index(self.core.shard.start())
    }

    /// Everything committed behind a place, in order, each record once. The first event may be a snapshot, when the log is not kept from
    /// there on.
    ///
    /// # Errors
    /// [`FeedError::Ended`] when the replica was closed.
    pub fn feed(&self, after: Index) -> Result<Feed, FeedError> {
        match self.core.shard.ended() {
            Some(what) => Err(FeedError::Ended { what }),
            None => Ok(Feed::new(Arc::clone(&self.core.shard), Arc::clone(&self.core.snapshots), after)),
        }
    }

    /// Where the replica stands.
    #[must_use]
    pub fn status(&self) -> Status {
        self.core.status()
    }

    /// The status once it has changed since `seen` (a [`Status::change`]).
    pub async fn changed(&self, seen: u64) -> Status {
        loop {
            let count = self.core.board.news.seen();
            let status = self.core.status();
            if status.change != seen {
                return status;
            }
            self.core.board.news.since(count).await;
        }
    }

    /// As [`Group::changed`], for a thread that parks behind a waker. The waker is kept until the next change.
    pub fn poll_changed(&self, seen: u64, cx: &mut Context<'_>) -> Poll<Status> {
        self.core.board.poll_changed(seen, cx).map(|_| self.core.status())
    }

    /// Lengths and limits of its queues.
    #[must_use]
    pub fn counts(&self) -> Counts {
        self.engine.counts()
    }

    /// Whether this replica may lead; it may until it is told otherwise. One that may not appends, votes and feeds as ever, does not ask to
    /// be elected, and takes no proposals. If it leads, it hands over to a voter that may, as soon as there is one. For an owner that cannot
    /// decide as the cell's version asks; say so as soon as the replica has started.
    pub fn set_eligible(&self, eligible: bool) {
        self.engine.set_eligible(eligible);
    }

    /// Hands the leadership over to another voter. Proposals are refused from now on; those taken before are committed first, or stay in
    /// doubt until the next term's first word.
    ///
    /// # Errors
    /// [`ChangeError`]. `Ok` when the other one was asked: look at the status for who leads.
    pub fn transfer(&self, to: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        self.engine.transfer(to)
    }

    /// Gives a node every record, without a vote, and returns when it has nearly caught up. It must have
    /// [started](crate::Node::start) the cell.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub fn add_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        self.engine.add_learner(node)
    }

    /// Stops sending records to a node that has no vote.
    ///
    /// # Errors
    /// [`ChangeError`], also when the node is a voter.
    pub fn remove_learner(&self, node: NodeId) -> BoxFuture<Result<(), ChangeError>> {
        self.engine.remove_learner(node)
    }

    /// Makes these nodes the voters, by way of a joint majority of the old and the new ones; whoever is not among them leaves the group.
    /// Nodes that are no learners yet are added first. A leader that is not among them hands over to one that is, and says
    /// [`ChangeError::NotLeader`]: ask that one.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub fn change_members(&self, voters: BTreeSet<NodeId>) -> BoxFuture<Result<(), ChangeError>> {
        self.engine.change_members(voters)
    }

    /// A place of which the leader and a majority say now that everything acknowledged so far stands before or at it: whoever has read
    /// the feed up to there has seen all of it. Works on every replica.
    ///
    /// # Errors
    /// [`BarrierError`].
    pub fn read_barrier(&self) -> BoxFuture<Result<Index, BarrierError>> {
        self.engine.barrier()
    }

    /// The owner has a new snapshot: the log that it [no longer needs](Snapshots::unneeded) may go.
    pub fn compact(&self) {
        self.engine.compact();
    }

    /// Throws away what this replica holds and has it sent anew by the leader: for an owner that found its state damaged, or different
    /// from the others'. It loses its vote until it has caught up. Remove your snapshots first, or they will be offered to you again. A
    /// group's only replica has nobody to be repaired from, and keeps what it has.
    pub fn renew(&self, why: String) -> BoxFuture<()> {
        self.engine.renew(why)
    }

    /// Ends this replica's part in the group, cleanly; its log stays.
    pub fn close(&self) -> BoxFuture<()> {
        self.engine.close()
    }
}

impl fmt::Debug for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Group").field("cell", &self.cell()).field("status", &self.status()).finish()
    }
}

impl Core {
    /// What the board says, with how far the log is now.
    pub fn status(&self) -> Status {
        let committed = Index(place(self.shard.state().committed.as_ref()));
        Status { committed, ..self.board.status() }
    }
}

/// Where the status stands for everybody to read.
pub(crate) struct Board {
    status: Mutex<Status>,
    news: Signal,
}

impl Board {
    pub fn new(status: Status) -> Self {
        Self { status: Mutex::new(status), news: Signal::default() }
    }

    pub fn status(&self) -> Status {
        lock(&self.status).clone()
    }

    /// Puts up a new status, if it is one.
    pub fn put(&self, mut status: Status) {
        let mut shown = lock(&self.status);
        status.change = shown.change;
        if *shown == status {
            return;
        }
        status.change += 1;
        *shown = status;
        drop(shown);
        self.news.raise();
    }

    pub fn poll_changed(&self, seen: u64, cx: &mut Context<'_>) -> Poll<Status> {
        loop {
            let count = self.news.seen();
            let status = self.status();
            if status.change != seen {
                return Poll::Ready(status);
            }
            if self.news.poll_since(count, cx).is_pending() {
                return Poll::Pending;
            }
        }
    }
}
