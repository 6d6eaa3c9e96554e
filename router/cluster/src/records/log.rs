//! [`RecordLog`]: this node's replica of the log of batches. It proposes them, and applies what is committed to the database.
//!
//! A writer learns a batch's outcome by applying it. If none comes, it proposes the same batch again, which its id makes harmless.

use super::messages::{ANSWER_WAIT, Answer, Question, Stage, ask};
use super::{LOOK, PATIENCE, RecordError, blocking, imported};
use crate::Cluster;
use crate::messages::{packed, unpacked};
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_model::wire::WireError;
use tidegate_replica::{Event, FeedError, Group, Index, Node, Role};
use tidegate_store::documents::{Documents, WithRecords as _};
use tidegate_store::records::{Batch, Command, Outcome, RECORD_LOG, Step};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

/// The most bytes of one part of a Raft record, and of one record's batch.
pub(super) const PART_BYTES: usize = 256 << 10;
const BATCH_BYTES: usize = 1 << 20;
/// A node that is further behind than this, or up to twice this, copies a database.
const KEPT_BYTES: usize = 32 << 20;
/// How long a proposal may take before it is made again.
const OUTCOME_WAIT: Duration = Duration::from_secs(3);
const BARRIER_WAIT: Duration = Duration::from_secs(4);
const AFTER_FAILURE: Duration = Duration::from_secs(1);
const HAND_OVER: Duration = Duration::from_secs(1);

const NO_COMMAND: &[u8] = &[0];

/// An entry's index, and its outcome unless it must be proposed again.
type Applied = (u64, Option<Outcome>);

pub(crate) struct RecordLog {
    pub(super) documents: Arc<Documents>,
    pub(super) replica: OnceLock<(Node, Group)>,
    pub(super) is_importing: AtomicBool,
    /// Whether a copy of another node's database is on its way.
    pub(super) is_copying: AtomicBool,
    /// Rung when such a copy has replaced this node's.
    pub(super) replaced: Notify,
    applied: watch::Sender<u64>,
    waiting: Mutex<HashMap<u128, watch::Sender<Applied>>>,
}

/// Ends a wait for an outcome, also when its future is dropped.
struct Waiting<'a>(&'a RecordLog, u128);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.lock().remove(&self.1);
    }
}

impl RecordLog {
    pub(super) fn new(documents: Arc<Documents>) -> Self {
        Self {
            documents,
            replica: OnceLock::new(),
            is_importing: AtomicBool::new(false),
            is_copying: AtomicBool::new(false),
            replaced: Notify::new(),
            applied: watch::Sender::new(0),
            waiting: Mutex::default(),
        }
    }

    pub(super) fn group(&self) -> Option<&Group> {
        self.replica.get().map(|(_, group)| group)
    }

    pub(super) fn stage(&self) -> Stage {
        let ordered = self.documents.ordered();
        match self.group() {
            Some(group) if ordered.records().is_some() && group.status().role != Role::Waiting => Stage::Member,
            // Its replica is about to start.
            None if ordered.records().is_some() && ordered.directory().join(RECORD_LOG).exists() => Stage::Member,
            _ if ordered.records().is_some() || self.is_importing.load(Ordering::Acquire) => Stage::Imported,
            _ if ordered.has_database() => Stage::Frozen,
            _ => Stage::Merging,
        }
    }

    /// Takes a command if this node leads. A new group takes none until a majority of the shard's voters are in it.
    pub(super) fn propose(&self, cluster: &Cluster, command: &[u8]) -> bool {
        let Some(group) = self.group() else { return false };
        let status = group.status();
        let is_formed = 2 * status.voters.len() > cluster.status().voters.len();
        is_formed && group.propose(status.term, command.chunks(PART_BYTES).map(<[u8]>::to_vec).collect()).is_ok()
    }

    /// A feed passes over changes of members, so a barrier at one would never be reached. This puts an entry after it.
    pub(super) fn mark_end(&self, group: &Group) {
        let status = group.status();
        if status.committed.0 > *self.applied.borrow() {
            let _or_the_next_leader = group.propose(status.term, vec![NO_COMMAND.to_vec()]);
        }
    }

    pub(super) async fn has_applied(&self, index: u64, wait: Duration) -> bool {
        timeout(wait, self.applied.subscribe().wait_for(|applied| *applied >= index)).await.is_ok_and(|seen| seen.is_ok())
    }

    pub(super) async fn commit(&self, cluster: &Cluster, mut batch: Batch) -> Result<Outcome, RecordError> {
        let steps = packed(&batch.steps);
        if steps.len() > BATCH_BYTES {
            for (number, bytes) in (0..).zip(steps.chunks(BATCH_BYTES)) {
                let part =
                    Batch::new(batch.tenant, batch.at_ms, vec![Step::Part { batch: batch.id, number, bytes: bytes.to_vec() }])?;
                self.order(cluster, part).await.map_err(|_| RecordError::Unavailable)?;
            }
            batch.steps = vec![Step::Join { parts: steps.len().div_ceil(BATCH_BYTES) as u32 }];
        }
        let (index, outcome) = self.order(cluster, batch).await?;
        if let Outcome::Done(_) = outcome {
            // The client's next request may reach any node.
            let silent = cluster.silent();
            let question = Question::Await(index);
            let peers = cluster.others().into_iter().filter(|peer| !silent.contains(peer));
            join_all(peers.map(|peer| ask(cluster, peer, &question, ANSWER_WAIT))).await;
        }
        Ok(outcome)
    }

    async fn order(&self, cluster: &Cluster, batch: Batch) -> Result<(u64, Outcome), RecordError> {
        let (sender, mut outcomes) = watch::channel((0, None));
        self.waiting.lock().insert(batch.id, sender);
        let _waiting = Waiting(self, batch.id);
        let batch = Arc::new(batch);
        let deadline = Instant::now() + PATIENCE;
        let mut failure = RecordError::Unavailable;
        while Instant::now() < deadline && !cluster.has_ended() {
            let Some((group, status)) =
                self.group().map(|group| (group, group.status())).filter(|(_, status)| status.leader.is_some())
            else {
                sleep(LOOK).await;
                continue;
            };
            let documents = Arc::clone(&self.documents);
            let own = Arc::clone(&batch);
            let command = packed(&blocking(move || imported(&documents)?.command(&own)).await??);
            let may_be_taken = match status.leader.filter(|leader| *leader != cluster.me()) {
                Some(leader) => {
                    let answer = ask(cluster, leader, &Question::Propose(command.into()), ANSWER_WAIT).await;
                    !matches!(answer, Ok(Answer::No) | Err(WireError::Unreachable | WireError::Refused(_)))
                }
                None => self.propose(cluster, &command),
            };
            if may_be_taken {
                failure = RecordError::InDoubt;
            }
            let replaced = async {
                let mut now = status.clone();
                while now.term == status.term {
                    now = group.changed(now.change).await;
                }
            };
            tokio::select! {
                biased;
                Ok(()) = outcomes.changed() => if let (index, Some(outcome)) = *outcomes.borrow_and_update() {
                    return Ok((index, outcome));
                },
                () = replaced => {}
                () = sleep(if may_be_taken { OUTCOME_WAIT } else { LOOK }) => {}
            }
        }
        Err(failure)
    }

    /// See [`Cluster::catch_up_on_records`].
    pub(super) async fn catch_up(&self, cluster: &Cluster) -> bool {
        let pass = async {
            loop {
                // A new cluster is not ready while its records depend on the founder alone.
                let own_vote = cluster.status().voters.into_iter().find(|voter| *voter == cluster.me());
                if let Some(group) = self.group()
                    && cluster.records_have_voters(own_vote.iter())
                    && let Ok(Index(index)) = group.read_barrier().await
                {
                    return self.has_applied(index, cluster.at_distance(BARRIER_WAIT)).await;
                }
                sleep(LOOK).await;
            }
        };
        timeout(cluster.at_distance(BARRIER_WAIT), pass).await.unwrap_or(false)
    }

    /// Applies the log until the replica ends.
    pub(super) async fn keep_applying(self: Arc<Self>, group: Group) {
        loop {
            match self.follow(&group).await {
                Ok(Some(FeedError::Ended { .. })) => return,
                Ok(Some(error)) => {
                    tracing::error!(%error, "the record store is behind its own log; it is repaired from the other nodes, if there are any");
                    group.renew(error.to_string()).await;
                }
                Ok(None) => continue,
                Err(error) => tracing::error!(%error, "a change of records cannot be applied on this node; will retry"),
            }
            sleep(AFTER_FAILURE).await;
        }
    }

    /// Ends with the feed's error, or with none once the database is replaced.
    async fn follow(self: &Arc<Self>, group: &Group) -> io::Result<Option<FeedError>> {
        let mut replaced = std::pin::pin!(self.replaced.notified());
        let Some(records) = self.documents.ordered().records() else {
            replaced.await;
            return Ok(None);
        };
        let position = records.position()?;
        self.applied.send_replace(position.applied);
        let mut feed = match group.feed(Index(position.applied)) {
            Ok(feed) => feed,
            Err(error) => return Ok(Some(error)),
        };
        // The next checkpoint, and the bytes that have been applied since it.
        let mut next = (position.applied, 0);
        let mut has_checkpoint = position.checkpoint > 0;
        loop {
            let event = tokio::select! {
                biased;
                () = &mut replaced => return Ok(None),
                event = feed.next() => event,
            };
            let (index, command) = match event {
                Ok(Event::Record(record)) => {
                    (record.index.0, record.parts.iter().map(|part| &part.bytes[..]).collect::<Vec<_>>().concat())
                }
                Ok(Event::Term { index, .. }) => (index.0, NO_COMMAND.to_vec()),
                // The copy that it stands for was installed before it was accepted.
                Ok(Event::Snapshot(_)) => return Ok(None),
                Err(error) => return Ok(Some(error)),
            };
            next.1 += command.len();
            // A new group drops its first entries at once, so that whoever joins copies the records that it began with.
            let checkpoint = if has_checkpoint { (next.1 > KEPT_BYTES).then_some(next.0) } else { Some(index) };
            let log = Arc::clone(self);
            blocking(move || log.apply(index, &command, checkpoint)).await??;
            if checkpoint.is_some() {
                group.compact();
                next = (index, 0);
                has_checkpoint = true;
            }
        }
    }

    fn apply(&self, index: u64, command: &[u8], checkpoint: Option<u64>) -> io::Result<()> {
        let records = imported(&self.documents)?;
        let unreadable = |_| io::Error::other("an entry is of a newer release; upgrade this node");
        let command: Option<Command> = (command != NO_COMMAND).then(|| unpacked(command)).transpose().map_err(unreadable)?;
        let outcome = records.apply_entry(index, command.as_ref())?;
        self.applied.send_replace(index);
        if let Some(writer) = command.and_then(|command| self.waiting.lock().get(&command.id).cloned()) {
            // The first outcome stays.
            writer.send_modify(|applied| *applied = if applied.1.is_some() { *applied } else { (index, outcome) });
        }
        checkpoint.map_or(Ok(()), |checkpoint| records.set_checkpoint(checkpoint))
    }

    /// Hands the lead over, and ends the replica.
    pub(crate) async fn close(&self, cluster: &Cluster) {
        let Some((node, group)) = self.replica.get() else { return };
        let silent = cluster.silent();
        let mut status = group.status();
        let heir = status.voters.iter().copied().find(|voter| *voter != cluster.me() && !silent.contains(voter));
        if let Some(heir) = heir.filter(|_| status.role == Role::Leader) {
            let hand_over = async {
                while group.transfer(heir).await.is_ok() && status.leader.is_none_or(|leader| leader == cluster.me()) {
                    status = group.changed(status.change).await;
                }
            };
            let _or_by_an_election = timeout(cluster.at_distance(HAND_OVER), hand_over).await;
        }
        if let Err(error) = node.close().await {
            tracing::warn!("the record store: {error}");
        }
    }
}
