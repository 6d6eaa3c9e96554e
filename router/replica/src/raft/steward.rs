//! Who belongs to a group, who leads it, and what a reader must have seen: whatever needs the leader's word.
//!
//! A leader also looks after members that began anew. Such a replica answers for its former life with the number of its new one; the
//! leader makes that a learner, has it sent everything, and then changes the old life for the new one by way of a joint majority, in
//! which the old one never votes. The same is done for nodes that a caller adds: a node is asked which life its replica is, and the
//! rest is the engine's. Both take long, and either may come in the middle of the other: so each names the members that it starts from,
//! and begins again when they are others by then.

use super::peer::{Unanswered, Way};
use super::replica::{Replica, Running, detach};
use super::types::{self, Types};
use crate::Runtime;
use crate::codec::message::{Answer, Question};
use crate::feed::Index;
use crate::group::{BarrierError, ChangeError};
use crate::log::entry::{Member, Members, Reign};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, LinearizableReadError, RaftError};
use openraft::{ChangeMembers, LogId, Precondition, ReadPolicy, ServerState};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_model::NodeId;
use tidegate_model::wire::Refused;

/// How long a new life may take to catch up before its leader looks again.
const ADOPTION: Duration = Duration::from_secs(60);

/// How often a change of members begins again because another one came first, and how long it waits before.
const CHANGE_TRIES: u32 = 50;
const CHANGE_AGAIN: Duration = Duration::from_millis(20);

/// How long what was proposed may take into the log before the leadership is handed over.
const HAND_OVER: Duration = Duration::from_secs(2);

/// Looks after members that began anew, while this replica leads.
pub async fn look<R: Runtime>(replica: &Arc<Replica<R>>, raft: &Running<R>) {
    let leads = raft.metrics().borrow_watched().state == ServerState::Leader;
    if leads && !replica.core.desk.is_eligible() && !replica.leaving.swap(true, Ordering::SeqCst) {
        detach::<R>(step_aside(Arc::clone(replica)));
    }
    if !leads || replica.adopting.swap(true, Ordering::SeqCst) {
        return;
    }
    let lives = replica.peers.take_lives();
    if lives.is_empty() {
        replica.adopting.store(false, Ordering::SeqCst);
        return;
    }
    let (replica, raft) = (Arc::clone(replica), raft.clone());
    detach::<R>(async move {
        for (node, life) in lives {
            let member = Member { node, life };
            match R::timeout(ADOPTION, adopt(&raft, member)).await {
                Ok(Ok(true)) => {
                    tracing::info!(cell = %replica.core.shard.cell, %member, "a rebuilt replica has rejoined the group")
                }
                Ok(Ok(false)) => {}
                // It is met again as long as its old life is a member.
                Ok(Err(error)) => {
                    tracing::info!(cell = %replica.core.shard.cell, %member, %error, "a rebuilt replica is not a member yet")
                }
                Err(_) => tracing::info!(cell = %replica.core.shard.cell, %member, "a rebuilt replica has not caught up yet"),
            }
        }
        replica.adopting.store(false, Ordering::SeqCst);
        replica.nudge.raise();
    });
}

/// A leader that may not lead hands over to the first voter that may.
async fn step_aside<R: Runtime>(replica: Arc<Replica<R>>) {
    let others = replica.core.board.status().voters.into_iter().filter(|node| *node != replica.desktop.config.node);
    for node in others {
        if transfer(Arc::clone(&replica), node).await.is_ok() {
            break;
        }
    }
    // Until the other one is heard of; it is tried again if nobody is.
    R::sleep(replica.desktop.timing().election_max * 2).await;
    replica.leaving.store(false, Ordering::SeqCst);
    replica.nudge.raise();
}

fn members<R: Runtime>(raft: &Running<R>) -> Members {
    types::members(raft.metrics().borrow_watched().membership_config.membership())
}

/// The voters of both halves of a change.
fn voters(known: &Members) -> BTreeSet<Member> {
    known.voters.iter().flatten().copied().collect()
}

/// Lives of this member's node that are not this one.
fn former(known: &Members, member: Member) -> BTreeSet<Member> {
    known.all.iter().filter(|known| known.node == member.node && **known != member).copied().collect()
}

/// The members as they are known to be, by the entry that made them so.
fn look_at<R: Runtime>(raft: &Running<R>) -> (Option<LogId<Reign>>, Members) {
    let seen = raft.metrics().borrow_watched().membership_config.clone();
    (*seen.log_id(), types::members(seen.membership()))
}

/// Changes the members if they are still what `seen` made them. Else it waits a moment and says false: look again.
async fn change_from<R: Runtime>(
    raft: &Running<R>,
    seen: Option<LogId<Reign>>,
    change: ChangeMembers<Member, ()>,
) -> Result<bool, ChangeError> {
    let still = Precondition::LastMembershipLogId { last_membership_log_id: seen };
    match raft.change_membership_if(change, false, [still]).await {
        Ok(_) => Ok(true),
        // A new leader may change the members only once its own first entry is committed.
        Err(RaftError::APIError(
            ClientWriteError::PreconditionFailed(_)
            | ClientWriteError::ChangeMembershipError(ChangeMembershipError::UncommittedLeaderLog(_)),
        )) => {
            R::sleep(CHANGE_AGAIN).await;
            Ok(false)
        }
        Err(error) => Err(change_error(error)),
    }
}

/// Gives a node's new life the place of its former ones; false when the node has none (any more).
async fn adopt<R: Runtime>(raft: &Running<R>, member: Member) -> Result<bool, ChangeError> {
    if former(&members(raft), member).is_empty() {
        return Ok(false);
    }
    // It may take long to catch up, and others come and go meanwhile.
    raft.add_learner(member, (), true).await.map_err(change_error)?;
    let mut has_place = false;
    loop {
        let (seen, known) = look_at(raft);
        let former = former(&known, member);
        let voting = &voters(&known) & &former;
        let change = if !voting.is_empty() {
            ChangeMembers::Batch(vec![ChangeMembers::AddVoterIds(BTreeSet::from([member])), ChangeMembers::RemoveVoters(voting)])
        } else if !former.is_empty() {
            ChangeMembers::RemoveNodes(former)
        } else if has_place || voters(&known).contains(&member) {
            return Ok(true);
        } else {
            // The node was taken out meanwhile: its new life goes too.
            let gone = ChangeMembers::RemoveNodes(BTreeSet::from([member]));
            if change_from(raft, seen, gone).await? {
                return Ok(false);
            }
            continue;
        };
        has_place |= change_from(raft, seen, change).await?;
    }
}

fn change_error<R: Runtime>(error: RaftError<Types<R>, ClientWriteError<Types<R>>>) -> ChangeError {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => {
            ChangeError::NotLeader { leader: to.leader_id.map(|leader| leader.node) }
        }
        RaftError::APIError(ClientWriteError::ChangeMembershipError(
            ChangeMembershipError::InProgress(_) | ChangeMembershipError::UncommittedLeaderLog(_),
        )) => ChangeError::Busy,
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => ChangeError::Invalid { what: error.to_string() },
        error => ChangeError::InDoubt { what: error.to_string() },
    }
}

/// The engine of a replica that leads.
fn leading<R: Runtime>(replica: &Replica<R>) -> Result<Running<R>, ChangeError> {
    let raft = replica.engine().ok_or(ChangeError::NotLeader { leader: None })?;
    let (state, leader) = {
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        (metrics.state, metrics.current_leader)
    };
    if state == ServerState::Leader { Ok(raft) } else { Err(ChangeError::NotLeader { leader: leader.map(|leader| leader.node) }) }
}

/// Hands the leadership over.
pub async fn transfer<R: Runtime>(replica: Arc<Replica<R>>, to: NodeId) -> Result<(), ChangeError> {
    let raft = leading(&replica)?;
    let Some(heir) = voters(&members(&raft)).into_iter().find(|member| member.node == to) else {
        return Err(ChangeError::Unfit { node: to, what: "it has no vote".into() });
    };
    if heir == replica.me() {
        return Ok(());
    }
    if !ask_who(&replica, to).await?.1 {
        return Err(ChangeError::Unfit { node: to, what: "it may not lead".into() });
    }
    // What was taken goes into the log first, so that as little as can be is in doubt.
    replica.core.desk.seal();
    let settled = async {
        loop {
            let seen = replica.core.desk.news.seen();
            if replica.core.desk.is_empty() {
                return;
            }
            replica.core.desk.news.since(seen).await;
        }
    };
    let _in_time = R::timeout(HAND_OVER, settled).await;
    replica.nudge.raise();
    raft.trigger().transfer_leader(heir).await.map_err(|error| ChangeError::InDoubt { what: error.to_string() })
}

/// Makes a node's replica a learner and waits until it has nearly everything.
pub async fn add_learner<R: Runtime>(replica: Arc<Replica<R>>, node: NodeId) -> Result<(), ChangeError> {
    let raft = leading(&replica)?;
    let member = identify(&replica, node).await?;
    raft.add_learner(member, (), true).await.map_err(change_error)?;
    Ok(())
}

/// Takes every life of a node out of the group. The engine refuses if one of them votes.
pub async fn remove_learner<R: Runtime>(replica: Arc<Replica<R>>, node: NodeId) -> Result<(), ChangeError> {
    let raft = leading(&replica)?;
    let (seen, known) = look_at(&raft);
    let lives = known.all.iter().filter(|member| member.node == node).copied().collect();
    change_from(&raft, seen, ChangeMembers::RemoveNodes(lives)).await?.then_some(()).ok_or(ChangeError::Busy)
}

/// Which life a node's replica is.
async fn identify<R: Runtime>(replica: &Arc<Replica<R>>, node: NodeId) -> Result<Member, ChangeError> {
    ask_who(replica, node).await.map(|(member, _)| member)
}

/// Which life a node's replica is, and whether it may lead.
async fn ask_who<R: Runtime>(replica: &Arc<Replica<R>>, node: NodeId) -> Result<(Member, bool), ChangeError> {
    let unfit = |what: String| ChangeError::Unfit { node, what };
    let way = Way::new(replica, replica.me(), Member { node, life: 0 });
    let deadline = replica.desktop.timing().append;
    match way.ask(&Question::Who, deadline).await {
        Ok(Answer::Life { life, origin, eligible }) if origin == 0 || origin == replica.core.shard.state().origin => {
            Ok((Member { node, life }, eligible))
        }
        Ok(Answer::Life { .. }) => Err(unfit("its replica belongs to another group".into())),
        Ok(answer) => Err(unfit(format!("it answered {answer:?}"))),
        Err(Unanswered::Again(what) | Unanswered::Later(what)) => Err(unfit(what)),
    }
}

/// Makes these nodes the voters.
pub async fn change_members<R: Runtime>(replica: Arc<Replica<R>>, nodes: BTreeSet<NodeId>) -> Result<(), ChangeError> {
    let limit = crate::codec::MEMBERS_MAX / 2;
    if nodes.is_empty() || nodes.len() > limit {
        return Err(ChangeError::Invalid { what: format!("{} voters; a group must have 1 to {limit}", nodes.len()) });
    }
    let raft = leading(&replica)?;
    if !nodes.contains(&replica.me().node) {
        return Err(give_way(&replica, &members(&raft), &nodes).await);
    }
    for _ in 0..CHANGE_TRIES {
        let (seen, known) = look_at(&raft);
        let voting = voters(&known);
        let mut chosen = BTreeSet::new();
        let mut is_complete = true;
        for node in &nodes {
            match voting.iter().chain(&known.all).find(|member| member.node == *node) {
                Some(member) => is_complete &= chosen.insert(*member),
                None => {
                    let member = identify(&replica, *node).await?;
                    raft.add_learner(member, (), true).await.map_err(change_error)?;
                    is_complete = false;
                }
            }
        }
        // Who was added is a member at the next look.
        if is_complete && change_from(&raft, seen, ChangeMembers::ReplaceAllVoters(chosen)).await? {
            return Ok(());
        }
    }
    Err(ChangeError::Busy)
}

/// A leader that is to go takes nobody out, itself least of all: one of those who stay leads first, and is asked again. The engine ends by an
/// assertion where a leader is no voter of the group that it appends.
async fn give_way<R: Runtime>(replica: &Arc<Replica<R>>, known: &Members, stay: &BTreeSet<NodeId>) -> ChangeError {
    let mut refused = ChangeError::Invalid { what: "none of the remaining nodes is a voter yet: add one first".into() };
    let heirs: BTreeSet<NodeId> =
        known.voters.iter().flatten().map(|member| member.node).filter(|node| stay.contains(node)).collect();
    for heir in heirs {
        match transfer(Arc::clone(replica), heir).await {
            Ok(()) => return ChangeError::NotLeader { leader: Some(heir) },
            Err(error) => refused = error,
        }
    }
    refused
}

/// A barrier, from whoever leads.
pub async fn barrier<R: Runtime>(replica: Arc<Replica<R>>) -> Result<Index, BarrierError> {
    if leading(&replica).is_ok() {
        return match barrier_here(&replica).await {
            Ok(Answer::Barrier(index)) => Ok(Index(index)),
            Ok(_) => Err(BarrierError::NoLeader),
            Err(refused) => Err(BarrierError::NoMajority { what: refused.to_string() }),
        };
    }
    let raft = replica.engine().ok_or(BarrierError::NoLeader)?;
    let leader = raft.metrics().borrow_watched().current_leader.ok_or(BarrierError::NoLeader)?;
    let way = Way::new(&*replica, replica.me(), leader);
    match way.ask(&Question::Barrier, replica.desktop.timing().append).await {
        Ok(Answer::Barrier(index)) => Ok(Index(index)),
        Ok(_) => Err(BarrierError::NoLeader),
        Err(Unanswered::Again(what) | Unanswered::Later(what)) => Err(BarrierError::NoMajority { what }),
    }
}

/// A barrier of this replica's, if it leads and a majority says so.
pub async fn barrier_here<R: Runtime>(replica: &Arc<Replica<R>>) -> Result<Answer, Refused> {
    let Some(raft) = replica.engine() else { return Ok(Answer::NotLeader) };
    match raft.get_read_linearizer(ReadPolicy::ReadIndex).await {
        Ok(linearizer) => Ok(Answer::Barrier(linearizer.read_log_id().index() + 1)),
        Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => Ok(Answer::NotLeader),
        Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => Err(Refused::Busy),
        Err(RaftError::Fatal(_)) => Err(Refused::Closing),
    }
}
