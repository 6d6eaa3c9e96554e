//! Asking other replicas: the engine's port to the net, over [`Wire`](tidegate_model::wire::Wire).
//!
//! Every question has a deadline of ours: for appended entries longer than a slow sync, because the engine sets none for them and a
//! peer that hangs would hold its stream for ever. An answer from another life than the one asked ends the exchange, and the steward is
//! told which life the node's replica has now. A replica that denies what it has acknowledged in the same term has forgotten: the
//! engine would believe it or panic, so it never hears of that; the replica does. Questions may be asked twice: every one of them can be.

use super::commit_delay::delay_commits;
use super::machine::Named;
use super::promises::Promises;
use super::replica::{Desktop, Replica, detach};
use super::types::{self, Bid, RaftMembers, Types};
use crate::Runtime;
use crate::codec::message::{Address, Answer, Candidate, Question, put_append};
use crate::config::Timing;
use crate::group::Core;
use crate::log::entry::{Member, Reign, Stamp, Vote};
use crate::signal::{Signal, lock};
use bytes::Bytes;
use futures_util::Stream;
use openraft::async_runtime::Select2;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderError, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{LogId, OptionalSend};
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_model::wire::{Request, ServiceId, WireError};
use tidegate_model::{Millis, NodeId};

/// What is known of the others; kept by the replica over its own lives.
pub struct Peers {
    inner: Mutex<Known>,
    /// Raised when a node's replica was found to have another life.
    news: Arc<Signal>,
    /// Set while this leader sends nothing, so that the others elect another (`progress`).
    pub is_silent: AtomicBool,
}

#[derive(Default)]
struct Known {
    /// The newest entry that a member acknowledged, with the term of the leader that it told.
    acknowledged: BTreeMap<Member, (u64, Stamp)>,
    /// Lives that answered for others.
    lives: BTreeMap<NodeId, u64>,
}

impl Peers {
    /// Nobody is known yet.
    pub fn new(news: Arc<Signal>) -> Self {
        Self { inner: Mutex::default(), news, is_silent: AtomicBool::new(false) }
    }

    /// A node's replica said who it is.
    fn met(&self, node: NodeId, life: u64) {
        if lock(&self.inner).lives.insert(node, life) != Some(life) {
            self.news.raise();
        }
    }

    /// Lives that answered in another's stead since the last time.
    pub fn take_lives(&self) -> BTreeMap<NodeId, u64> {
        std::mem::take(&mut lock(&self.inner).lives)
    }

    fn acknowledged(&self, member: Member, term: u64, last: Stamp) {
        let mut inner = lock(&self.inner);
        let known = inner.acknowledged.entry(member).or_insert((term, last));
        // An answer of an older term may come late.
        *known = (*known).max((term, last));
    }

    /// What a member acknowledged in this term though it says now that `previous` is not there.
    fn forgotten(&self, member: Member, term: u64, previous: Stamp) -> Option<Stamp> {
        let inner = lock(&self.inner);
        let (told, last) = inner.acknowledged.get(&member)?;
        (*told == term && previous <= *last).then_some(*last)
    }
}

/// Makes the ways to the others.
pub struct Network<R: Runtime> {
    way: Way<R>,
}

/// The way to one member.
pub struct Way<R: Runtime> {
    desktop: Arc<Desktop>,
    core: Arc<Core>,
    peers: Arc<Peers>,
    me: Member,
    to: Member,
    promises: Arc<Promises<R>>,
}

impl<R: Runtime> Clone for Way<R> {
    fn clone(&self) -> Self {
        Self {
            desktop: Arc::clone(&self.desktop),
            core: Arc::clone(&self.core),
            peers: Arc::clone(&self.peers),
            promises: Arc::clone(&self.promises),
            ..*self
        }
    }
}

impl<R: Runtime> Network<R> {
    /// The ways of a replica in one of its lives.
    pub fn new(replica: &Replica<R>, me: Member) -> Self {
        Self { way: Way::new(replica, me, me) }
    }
}

impl<R: Runtime> RaftNetworkFactory<Types<R>> for Network<R> {
    type Network = Way<R>;

    async fn new_client(&mut self, target: Member, (): &()) -> Way<R> {
        Way { to: target, ..self.way.clone() }
    }
}

/// Why there is no usable answer.
pub enum Unanswered {
    /// Try again at once.
    Again(String),
    /// Try again later.
    Later(String),
}

impl<R: Runtime> Way<R> {
    /// The way from a replica to a member.
    pub fn new(replica: &Replica<R>, me: Member, to: Member) -> Self {
        Self {
            desktop: Arc::clone(&replica.desktop),
            core: Arc::clone(&replica.core),
            peers: Arc::clone(&replica.peers),
            me,
            to,
            promises: Arc::clone(&replica.promises),
        }
    }

    fn timing(&self) -> Timing {
        self.desktop.timing()
    }

    fn address(&self) -> Address {
        Address { origin: self.core.shard.state().origin, to: self.to.life, from: self.me.life }
    }

    /// Asks a question and reads the answer.
    pub async fn ask(&self, question: &Question, deadline: Duration) -> Result<Answer, Unanswered> {
        self.exchange(question.encode(self.address()), deadline).await
    }

    async fn exchange(&self, body: Vec<u8>, deadline: Duration) -> Result<Answer, Unanswered> {
        // The wire keeps the deadline; one that does not must not hold the stream all the same.
        let request = Request { service: ServiceId::Raft, cell: self.core.shard.cell, body };
        let ms = u64::try_from(deadline.as_millis()).unwrap_or(u64::MAX).max(1);
        let asked = self.desktop.wire.request(self.to.node, request, Millis(ms));
        self.read(R::timeout(deadline.saturating_mul(2), asked).await.unwrap_or(Err(WireError::TimedOut)))
    }

    /// As [`Way::exchange`], for what can wait a moment.
    async fn exchange_with_others(&self, body: Vec<u8>, deadline: Duration) -> Result<Answer, Unanswered> {
        let asked = super::beats::ask::<R>(&self.desktop, self.to.node, self.core.shard.cell, body, deadline);
        self.read(R::timeout(deadline.saturating_mul(2), asked).await.unwrap_or(Err(WireError::TimedOut)))
    }

    fn read(&self, answer: Result<Vec<u8>, WireError>) -> Result<Answer, Unanswered> {
        let bytes = answer.map_err(|error| match error {
            WireError::TimedOut | WireError::Lost => Unanswered::Again(error.to_string()),
            error => Unanswered::Later(error.to_string()),
        })?;
        match Answer::decode(&bytes) {
            Ok(Answer::Life { life, origin, .. }) if self.to.life != 0 => {
                if origin == 0 || origin == self.core.shard.state().origin {
                    self.peers.met(self.to.node, life);
                }
                Err(Unanswered::Later(format!("{} was reset", self.to)))
            }
            Ok(answer) => Ok(answer),
            Err(error) => Err(Unanswered::Later(error.to_string())),
        }
    }

    fn unexpected(&self, answer: &Answer) -> Unanswered {
        Unanswered::Later(format!("unexpected response from {}: {answer:?}", self.to))
    }

    /// The member denies what it acknowledged: it is told, and the engine is not.
    async fn tell_forgotten(&self, stamp: Stamp) {
        tracing::warn!(cell = %self.core.shard.cell, member = %self.to, %stamp, "a replica is missing an entry that it acknowledged: it must be rebuilt");
        let deadline = self.timing().append;
        // Unheard, it is said again at the next denial.
        let _heard = self.ask(&Question::Forgot(stamp), deadline).await;
    }

    /// Asks how long the member stays bound to this leader.
    async fn renew_promise(self, vote: Vote) {
        let asked = <R::Instant as openraft::Instant>::now();
        let question = Question::Lease(vote).encode(self.address());
        if let Ok(Answer::Promised(ms)) = self.exchange_with_others(question, self.timing().append).await {
            self.promises.note(self.to, vote.reign.term, asked, Duration::from_millis(ms).min(self.timing().election_max));
        }
    }

    async fn votes(&self, question: Question) -> Result<VoteResponse<Types<R>>, RPCError<Types<R>>> {
        match self.ask(&question, self.timing().election_min).await.map_err(rpc)? {
            Answer::Voted { vote, granted, last } => {
                Ok(VoteResponse { vote: types::raft_vote(vote), vote_granted: granted, last_log_id: last.map(types::log_id) })
            }
            answer => Err(rpc(self.unexpected(&answer))),
        }
    }

    /// Sends a snapshot piece by piece, going on where the peer says that it stands.
    async fn send(&self, vote: openraft::Vote<Bid>, snapshot: Offered) -> Result<SnapshotResponse<Types<R>>, Unanswered> {
        let Some(last) = snapshot.meta.last_log_id.as_ref().map(types::stamp) else {
            return Err(Unanswered::Later("empty snapshot".into()));
        };
        let named = snapshot.snapshot.0;
        let deadline = self.timing().snapshot_piece;
        let members = types::membership(&snapshot.meta.last_membership);
        let offer = Question::Offer { last, members, bytes: named.bytes };
        let mut there = self.received(&offer, deadline).await?;
        let mut hasher = blake3::Hasher::new();
        let mut offset = 0;
        while offset < named.bytes {
            let piece = self.desktop.config.limits.piece_bytes;
            let snapshots = Arc::clone(&self.core.snapshots);
            let read = self.desktop.hands.run::<R, _>(move || snapshots.read(&named, offset, piece)).await;
            let bytes = read.and_then(|read| read).map_err(|error| Unanswered::Later(error.to_string()))?;
            if bytes.is_empty() {
                return Err(Unanswered::Later("the snapshot was truncated".into()));
            }
            hasher.update(&bytes);
            let next = offset + bytes.len() as u64;
            if there < next {
                // It may stand within this piece, when an earlier leader's were of another length.
                let from = there.max(offset);
                let rest = Bytes::from(bytes).slice((from - offset) as usize..);
                let question = Question::Piece { last, offset: from, bytes: rest };
                there = self.received(&question, deadline).await?;
                if there < next {
                    return Err(Unanswered::Again(format!("{} lost its position in the snapshot transfer", self.to)));
                }
            }
            offset = next;
        }
        let install = Question::Install { vote: types::vote(&vote), last, hash: *hasher.finalize().as_bytes() };
        match self.ask(&install, deadline.saturating_mul(4)).await? {
            Answer::Installed(vote) => Ok(SnapshotResponse { vote: types::raft_vote(vote) }),
            answer => Err(self.unexpected(&answer)),
        }
    }

    /// Asks until it is answered, a few times: a lost piece must not begin the whole snapshot anew.
    async fn received(&self, question: &Question, deadline: Duration) -> Result<u64, Unanswered> {
        let mut left = 4;
        loop {
            match self.ask(question, deadline).await {
                Ok(Answer::Received(bytes)) => return Ok(bytes),
                Ok(answer) => return Err(self.unexpected(&answer)),
                Err(Unanswered::Again(_)) if left > 0 => left -= 1,
                Err(error) => return Err(error),
            }
        }
    }
}

type Appended<'s, R> = BoxStream<'s, Result<AppendResult<Types<R>>, RPCError<Types<R>>>>;

type Offered = openraft::Snapshot<Reign, RaftMembers, Named>;

fn rpc<R: Runtime>(error: Unanswered) -> RPCError<Types<R>> {
    match error {
        Unanswered::Again(what) => RPCError::Network(NetworkError::from_string(what)),
        Unanswered::Later(what) => RPCError::Unreachable(Unreachable::from_string(what)),
    }
}

fn previous(log_id: Option<&LogId<Reign>>) -> Option<Stamp> {
    log_id.map(types::stamp)
}

impl<R: Runtime> RaftNetworkV2<Types<R>> for Way<R> {
    type SnapshotData = Named;

    async fn append_entries(
        &mut self,
        rpc_: AppendEntriesRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<AppendResult<Types<R>>, RPCError<Types<R>>> {
        if self.peers.is_silent.load(Ordering::Relaxed) {
            return Err(rpc(Unanswered::Later("the leader gives way".into())));
        }
        let vote = types::vote(&rpc_.vote);
        let before = previous(rpc_.prev_log_id.as_ref());
        let committed = previous(rpc_.leader_commit.as_ref());
        let last = rpc_.entries.last().map(|entry| types::stamp(&entry.log_id)).or(before);
        let entries: Vec<_> = rpc_.entries.into_iter().map(types::entry::<R>).collect();
        let lent = entries.iter().map(|entry| (entry.stamp, &entry.body));
        let body = put_append(self.address(), &vote, before.as_ref(), committed.as_ref(), lent);
        let timing = self.timing();
        if entries.is_empty() && timing != self.desktop.config.timing {
            detach::<R>(self.clone().renew_promise(vote));
        }
        let deadline = timing.append;
        let answer =
            if entries.is_empty() { self.exchange_with_others(body, deadline).await } else { self.exchange(body, deadline).await };
        match answer.map_err(rpc)? {
            Answer::Appended => {
                if let Some(last) = last {
                    self.peers.acknowledged(self.to, vote.reign.term, last);
                }
                Ok(Ok(last.map(types::log_id)))
            }
            Answer::Conflict => {
                // Every log holds its own beginning.
                let Some(before) = before else { return Err(rpc(self.unexpected(&Answer::Conflict))) };
                if let Some(stamp) = self.peers.forgotten(self.to, vote.reign.term, before) {
                    self.tell_forgotten(stamp).await;
                    return Err(rpc(Unanswered::Later(format!("{} lost entry {stamp}", self.to))));
                }
                Ok(Err(AppendError::Conflict { log_id: types::log_id(before), hint: None }))
            }
            Answer::Higher(vote) => Ok(Err(AppendError::HigherVote(types::raft_vote(vote)))),
            answer => Err(rpc(self.unexpected(&answer))),
        }
    }

    fn stream_append<'s, S>(&'s mut self, input: S, option: RPCOption) -> BoxFuture<'s, Result<Appended<'s, R>, RPCError<Types<R>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types<R>>> + OptionalSend + Unpin + 'static,
    {
        let input = delay_commits::<R>(input, Arc::clone(&self.core));
        stream_append_sequential(self, input, option)
    }

    async fn vote(&mut self, rpc: VoteRequest<Types<R>>, _option: RPCOption) -> Result<VoteResponse<Types<R>>, RPCError<Types<R>>> {
        self.votes(Question::Vote(candidate(&rpc))).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<VoteResponse<Types<R>>, RPCError<Types<R>>> {
        self.votes(Question::PreVote(candidate(&rpc))).await
    }

    async fn full_snapshot(
        &mut self,
        vote: openraft::Vote<Bid>,
        snapshot: Offered,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types<R>>, StreamingError<Types<R>>> {
        match R::select2(cancel, self.send(vote, snapshot)).await {
            Select2::First(closed) => Err(StreamingError::Closed(closed)),
            Select2::Second(Ok(response)) => Ok(response),
            Select2::Second(Err(Unanswered::Again(what))) => Err(StreamingError::Network(NetworkError::from_string(what))),
            Select2::Second(Err(Unanswered::Later(what))) => Err(StreamingError::Unreachable(Unreachable::from_string(what))),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types<R>>,
        _option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types<R>>, RPCError<Types<R>>> {
        let from = types::vote(request.from_leader());
        let last = previous(request.last_log_id());
        let question = Question::Transfer { from, to: *request.to_node_id(), last };
        match self.ask(&question, self.timing().append).await.map_err(rpc)? {
            Answer::Transferring => Ok(Ok(())),
            Answer::TransferVote(actual) => {
                Ok(Err(TransferLeaderError::VoteChanged { expected: *request.from_leader(), actual: types::raft_vote(actual) }))
            }
            Answer::TransferBehind(actual) => Ok(Err(TransferLeaderError::LogNotFlushed {
                expected: request.last_log_id().copied(),
                actual: actual.map(types::log_id),
            })),
            answer => Err(rpc(self.unexpected(&answer))),
        }
    }
}

fn candidate<R: Runtime>(request: &VoteRequest<Types<R>>) -> Candidate {
    Candidate {
        vote: types::vote(&request.vote),
        last: previous(request.last_log_id.as_ref()),
        transfer: request.leadership_transfer_from.is_some(),
    }
}
