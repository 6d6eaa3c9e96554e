//! Answering what other replicas ask.
//!
//! A question is answered by the life that it is meant for. Any other gets to know who the replica is now, so that a leader can make its
//! new life a member. A question from another group is refused and named. Nothing here may panic on what a peer sends; what the engine
//! would take for a broken promise of its own (a snapshot of another history, say) is refused before it sees it.

use super::machine::Named;
use super::replica::{Replica, committed, durable};
use super::types::{self, Types};
use crate::Runtime;
use crate::codec::message::{Address, Answer, Candidate, Question};
use crate::log::entry::{Body, Entry, Member, Membership, Stamp, Vote};
use crate::snapshot::{Snapshot, SnapshotSink};
use bytes::Bytes;
use openraft::SnapshotMeta;
use openraft::async_runtime::Mutex as _;
use openraft::errors::RaftError;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderError, TransferLeaderRequest, VoteRequest};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tidegate_model::NodeId;
use tidegate_model::wire::Refused;

/// A snapshot on its way in.
pub struct Incoming {
    last: Stamp,
    members: Membership,
    snapshot: Snapshot,
    received: u64,
    hasher: blake3::Hasher,
    sink: Option<Box<dyn SnapshotSink>>,
}

/// Answers one question of a node whose identity is proven.
pub async fn answer<R: Runtime>(replica: Arc<Replica<R>>, from: NodeId, body: Vec<u8>) -> Result<Answer, Refused> {
    let (address, question) = Question::decode(body).map_err(|error| Refused::Invalid(error.to_string()))?;
    if replica.closed.load(Ordering::SeqCst) {
        return Err(Refused::Closing);
    }
    let origin = replica.core.shard.state().origin;
    if origin != 0 && address.origin != 0 && address.origin != origin {
        tracing::warn!(cell = %replica.core.shard.cell, %from, "a node requested a replica of another group; check that it belongs to this cluster");
        return Err(Refused::Invalid("this replica belongs to another group".into()));
    }
    let life = replica.life();
    let who = replica.who(origin);
    if matches!(question, Question::Who) || address.to != life {
        return Ok(who);
    }
    let leads = matches!(question, Question::Append { .. } | Question::Offer { .. });
    if replica.engine().is_none() {
        if !leads {
            return Ok(who);
        }
        replica.begin_next(life, address.origin).await.map_err(|error| busy(&error))?;
    } else if origin == 0 {
        // It belongs to whoever sends it the first entries; a candidate has no business here.
        if !leads {
            return Ok(who);
        }
        replica.join(address.origin).await.map_err(|error| busy(&error))?;
    }
    respond(&replica, Member { node: from, life: address.from }, question, address).await
}

fn busy(error: &io::Error) -> Refused {
    tracing::warn!(%error, "a replica rejected data from its leader");
    Refused::Busy
}

fn fatal<R: Runtime, E: std::error::Error>(_: RaftError<Types<R>, E>) -> Refused {
    Refused::Closing
}

async fn respond<R: Runtime>(
    replica: &Arc<Replica<R>>,
    from: Member,
    question: Question,
    address: Address,
) -> Result<Answer, Refused> {
    let Some(raft) = replica.engine() else { return Err(Refused::Busy) };
    match question {
        Question::Append { vote, previous, committed, entries } => {
            names_itself(&vote, from)?;
            fit(replica, &entries)?;
            let request = AppendEntriesRequest::<Types<R>> {
                vote: types::raft_vote(vote),
                prev_log_id: previous.map(types::log_id),
                leader_commit: committed.map(types::log_id),
                entries: entries.iter().map(types::raft_entry::<R>).collect(),
            };
            let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
            Ok(match raft.append_entries(request).await.map_err(fatal)? {
                Ok(accepted) if accepted == last => Answer::Appended,
                // The engine takes a request whole; an answer that says less must not be heard as one that says all.
                Ok(_) => return Err(Refused::Busy),
                Err(AppendError::Conflict { .. }) => Answer::Conflict,
                Err(AppendError::HigherVote(vote)) => Answer::Higher(types::vote(&vote)),
            })
        }
        Question::Lease(vote) => {
            names_itself(&vote, from)?;
            let heartbeat =
                AppendEntriesRequest { vote: types::raft_vote(vote), prev_log_id: None, leader_commit: None, entries: Vec::new() };
            raft.append_entries(heartbeat).await.map_err(fatal)?.map_err(|_| Refused::Busy)?;
            // The engine keeps the first, and a restart of the process the second.
            let wanted_ms = replica.desktop.timing().election_max.as_millis() as u64;
            Ok(Answer::Promised(raft.config().election_timeout_max.min(wanted_ms)))
        }
        Question::Vote(candidate) => {
            names_itself(&candidate.vote, from)?;
            let given = raft.vote(request(&candidate, replica.core.shard.state().vote)).await.map_err(fatal)?;
            Ok(voted(&given))
        }
        Question::PreVote(candidate) => {
            names_itself(&candidate.vote, from)?;
            let given = raft.pre_vote(request(&candidate, replica.core.shard.state().vote)).await.map_err(fatal)?;
            Ok(voted(&given))
        }
        Question::Transfer { from: leader, to, last } => {
            names_itself(&leader, from)?;
            let request = TransferLeaderRequest::new(types::raft_vote(leader), to, last.map(types::log_id));
            Ok(match raft.handle_transfer_leader(request).await.map_err(|_| Refused::Closing)? {
                Ok(()) => Answer::Transferring,
                Err(TransferLeaderError::VoteChanged { actual, .. }) => Answer::TransferVote(types::vote(&actual)),
                Err(TransferLeaderError::LogNotFlushed { actual, .. }) => Answer::TransferBehind(actual.as_ref().map(types::stamp)),
            })
        }
        Question::Offer { last, members, bytes } => offer(replica, last, members, bytes).await,
        Question::Piece { last, offset, bytes } => piece(replica, last, offset, bytes).await,
        Question::Install { vote, last, hash } => {
            names_itself(&vote, from)?;
            install(replica, vote, last, hash).await
        }
        Question::Barrier => super::steward::barrier_here(replica).await,
        Question::Forgot(stamp) => {
            // A message that was overtaken by the entry itself says nothing.
            let last = replica.core.shard.last();
            if last < Some(stamp) && replica.core.shard.stamp_at(stamp.index) != Some(stamp) {
                replica.forget(format!("entry {stamp} was acknowledged to the leader and is not there")).await;
            }
            Ok(replica.who(address.origin))
        }
        Question::Who => Ok(replica.who(address.origin)),
    }
}

/// A node speaks for itself alone.
fn names_itself(vote: &Vote, from: Member) -> Result<(), Refused> {
    if vote.reign.leader == from {
        return Ok(());
    }
    Err(Refused::Invalid(format!("{from} claims to be {}", vote.reign.leader)))
}

/// What this node's journal could not hold must not reach the log.
fn fit<R: Runtime>(replica: &Replica<R>, entries: &[Entry]) -> Result<(), Refused> {
    let limit = replica.desktop.config.journal.max_payload_bytes as usize;
    let longest = |entry: &Entry| match &entry.body {
        Body::Packet(packet) => packet.parts.iter().map(Bytes::len).max().unwrap_or(0),
        Body::Blank | Body::Members(_) => 0,
    };
    match entries.iter().map(longest).max() {
        Some(bytes) if bytes > limit => {
            Err(Refused::Invalid(format!("a part of {bytes} bytes; this node's journal holds at most {limit}")))
        }
        _ => Ok(()),
    }
}

/// `own` is this replica's vote. A leader that hands over has its heir campaign in the very next term, and a term has one leader. So a
/// transfer ends only the lease of the term before it, and one that arrives late cannot end a newer leader's.
fn request<R: Runtime>(candidate: &Candidate, own: Option<Vote>) -> VoteRequest<Types<R>> {
    let has_handed_over = |own: &Vote| own.granted && candidate.vote.reign.term.checked_sub(1) == Some(own.reign.term);
    VoteRequest {
        vote: types::raft_vote(candidate.vote),
        last_log_id: candidate.last.map(types::log_id),
        leadership_transfer_from: own.filter(|own| candidate.transfer && has_handed_over(own)).map(types::raft_vote),
    }
}

fn voted<R: Runtime>(given: &openraft::raft::VoteResponse<Types<R>>) -> Answer {
    Answer::Voted {
        vote: types::vote(&given.vote),
        granted: given.vote_granted,
        last: given.last_log_id.as_ref().map(types::stamp),
    }
}

async fn offer<R: Runtime>(replica: &Arc<Replica<R>>, last: Stamp, members: Membership, bytes: u64) -> Result<Answer, Refused> {
    // Whoever is that far already needs nothing of it.
    if last.index <= committed(&replica.core) {
        return Ok(Answer::Received(bytes));
    }
    let mut incoming = replica.incoming.lock().await;
    if let Some(known) = incoming.as_ref().filter(|known| known.last == last && known.snapshot.bytes == bytes) {
        return Ok(Answer::Received(known.received));
    }
    *incoming = None;
    durable::<R>(|done| replica.core.shard.offer(members.clone(), last, done)).await.map_err(|error| busy(&error))?;
    let snapshot = Snapshot { index: last.index.into(), bytes };
    let snapshots = Arc::clone(&replica.core.snapshots);
    let sink = replica.desktop.hands.run::<R, _>(move || snapshots.receive(&snapshot)).await;
    let sink = sink.and_then(|sink| sink).map_err(|error| busy(&error))?;
    *incoming = Some(Incoming { last, members, snapshot, received: 0, hasher: blake3::Hasher::new(), sink: Some(sink) });
    Ok(Answer::Received(0))
}

async fn piece<R: Runtime>(replica: &Arc<Replica<R>>, last: Stamp, offset: u64, bytes: Bytes) -> Result<Answer, Refused> {
    let mut incoming = replica.incoming.lock().await;
    let Some(known) = incoming.as_mut().filter(|known| known.last == last) else {
        return Ok(Answer::Received(0));
    };
    let next = offset.saturating_add(bytes.len() as u64);
    if offset != known.received || next > known.snapshot.bytes {
        // Asked twice, or out of order: the sender goes on from here.
        return Ok(Answer::Received(known.received));
    }
    let Some(mut sink) = known.sink.take() else { return Err(Refused::Busy) };
    known.hasher.update(&bytes);
    let written = replica.desktop.hands.run::<R, _>(move || sink.write(&bytes).map(|()| sink)).await;
    match written.and_then(|written| written) {
        Ok(sink) => {
            known.sink = Some(sink);
            known.received = next;
            Ok(Answer::Received(next))
        }
        Err(error) => {
            *incoming = None;
            Err(busy(&error))
        }
    }
}

async fn install<R: Runtime>(replica: &Arc<Replica<R>>, vote: Vote, last: Stamp, hash: [u8; 32]) -> Result<Answer, Refused> {
    if last.index <= committed(&replica.core) {
        return Ok(Answer::Installed(vote));
    }
    // The engine takes these for impossible and ends.
    if last.reign > vote.reign {
        return Err(Refused::Invalid(format!("a snapshot up to {last} from the leader of term {}", vote.reign.term)));
    }
    let mut incoming = replica.incoming.lock().await;
    let Some(known) = incoming.take().filter(|known| known.last == last && known.received == known.snapshot.bytes) else {
        return Err(Refused::Busy);
    };
    let Incoming { members, snapshot, hasher, sink: Some(sink), .. } = known else { return Err(Refused::Busy) };
    if *hasher.finalize().as_bytes() != hash {
        tracing::warn!(cell = %replica.core.shard.cell, %last, "a snapshot arrived with the wrong hash; it will be sent again");
        return Err(Refused::Busy);
    }
    let finished = replica.desktop.hands.run::<R, _>(move || sink.finish()).await;
    finished.and_then(|finished| finished).map_err(|error| busy(&error))?;
    let Some(raft) = replica.engine() else { return Err(Refused::Busy) };
    let meta = SnapshotMeta { last_log_id: Some(types::log_id(last)), last_membership: types::stored(&members) };
    let snapshot = openraft::Snapshot { meta, snapshot: Named(snapshot) };
    let response = raft.install_full_snapshot(types::raft_vote(vote), snapshot).await.map_err(|_| Refused::Closing)?;
    replica.installed.fetch_add(1, Ordering::Relaxed);
    Ok(Answer::Installed(types::vote(&response.vote)))
}

#[cfg(test)]
mod tests {
    use super::{Candidate, Member, Vote, request, types};
    use crate::Tokio;
    use crate::log::entry::Reign;

    #[test]
    fn a_transfer_ends_only_the_lease_of_the_leader_that_handed_over() {
        let vote = |term, node, granted| Vote { reign: Reign { term, leader: Member::from(node) }, granted };
        let ended = |term, transfer, own| {
            let candidate = Candidate { vote: vote(term, 2, false), last: None, transfer };
            request::<Tokio>(&candidate, Some(own)).leadership_transfer_from.as_ref().map(types::vote)
        };
        assert_eq!(ended(5, true, vote(4, 1, true)), Some(vote(4, 1, true)));
        assert_eq!(ended(5, false, vote(4, 1, true)), None, "an ordinary election");
        assert_eq!(ended(5, true, vote(5, 3, true)), None, "another has won meanwhile");
        assert_eq!(ended(5, true, vote(3, 3, true)), None, "this replica never followed that leader");
    }
}
