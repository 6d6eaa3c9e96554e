//! What the engine's types are made of, and the way from ours to its and back.
//!
//! The engine counts entries from 0 and we from 1. A term has one leader at most, and an entry's name says who it was.

use super::super::log::entry::{Body, Entry, Member, Members, Membership, Packet, Reign, Stamp, Vote};
use crate::Runtime;
use openraft::impls::{BoxedErrorSource, InlineBatch, ProgressResponder};
use openraft::vote::{RaftLeaderId, RaftVote};
use openraft::{ChangeMembers, EntryPayload, LogId, RaftTypeConfig, StoredMembership};
use std::cmp::Ordering;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

/// The engine's form of a group's members.
pub(crate) type RaftMembers = openraft::Membership<Member, ()>;

/// The engine's types on a runtime.
pub struct Types<R>(PhantomData<fn() -> R>);

impl<R> Clone for Types<R> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<R> Copy for Types<R> {}
impl<R> Default for Types<R> {
    fn default() -> Self {
        Self(PhantomData)
    }
}
impl<R> fmt::Debug for Types<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Types")
    }
}
impl<R> PartialEq for Types<R> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<R> Eq for Types<R> {}
impl<R> PartialOrd for Types<R> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<R> Ord for Types<R> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<R: Runtime> RaftTypeConfig for Types<R> {
    type D = Arc<Packet>;
    type R = ();
    type NodeId = Member;
    type Node = ();
    type Term = u64;
    type LeaderId = Bid;
    type Vote = openraft::Vote<Bid>;
    type Membership = RaftMembers;
    type MembershipEdit = ChangeMembers<Member, ()>;
    type Payload = EntryPayload<Arc<Packet>, RaftMembers>;
    type Entry = openraft::Entry<Reign, Self::Payload>;
    type AsyncRuntime = R;
    type Responder<T>
        = ProgressResponder<Self, T>
    where
        T: openraft::OptionalSend + 'static;
    type Batch<T>
        = InlineBatch<T>
    where
        T: openraft::OptionalSend + 'static;
    type ErrorSource = BoxedErrorSource;
}

/// Who wants to lead, or leads, in a term. Two of one term cannot be compared: only one of them can win.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bid(pub Reign);

impl fmt::Display for Bid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl PartialOrd for Bid {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        match self.0.term.cmp(&other.0.term) {
            Ordering::Equal if self != other => None,
            order => Some(order),
        }
    }
}

impl PartialEq<Reign> for Bid {
    fn eq(&self, _: &Reign) -> bool {
        false
    }
}

/// Whoever was elected is above whoever only wanted to be, in the same term.
impl PartialOrd<Reign> for Bid {
    fn partial_cmp(&self, other: &Reign) -> Option<Ordering> {
        Some(self.0.term.cmp(&other.term).then(Ordering::Less))
    }
}

impl RaftLeaderId for Bid {
    type Term = u64;
    type NodeId = Member;
    type Committed = Reign;

    fn new(term: u64, leader: Member) -> Self {
        Self(Reign { term, leader })
    }

    fn term(&self) -> u64 {
        self.0.term
    }

    fn node_id(&self) -> &Member {
        &self.0.leader
    }

    fn to_committed(&self) -> Reign {
        self.0
    }
}

/// The engine's name of an entry.
pub fn log_id(stamp: Stamp) -> LogId<Reign> {
    LogId { leader_id: stamp.reign, index: stamp.index - 1 }
}

/// Our name of an entry.
pub fn stamp(log_id: &LogId<Reign>) -> Stamp {
    Stamp { reign: log_id.leader_id, index: log_id.index + 1 }
}

/// The engine's vote.
pub fn raft_vote(vote: Vote) -> openraft::Vote<Bid> {
    openraft::Vote { leader_id: Bid(vote.reign), committed: vote.granted }
}

/// Our vote.
pub fn vote(vote: &openraft::Vote<Bid>) -> Vote {
    Vote { reign: vote.leader_id().0, granted: RaftVote::is_committed(vote) }
}

/// The engine's members.
pub fn raft_members(members: &Members) -> RaftMembers {
    openraft::Membership::new_with_defaults(members.voters.clone(), members.all.iter().copied())
}

/// Our members.
pub fn members(members: &RaftMembers) -> Members {
    Members { voters: members.get_joint_config().clone(), all: members.nodes().map(|(member, ())| *member).collect() }
}

/// The engine's members with their place.
pub fn stored(membership: &Membership) -> StoredMembership<Reign, RaftMembers> {
    StoredMembership::new(membership.stamp.map(log_id), raft_members(&membership.members))
}

/// Our members with their place.
pub fn membership(membership: &StoredMembership<Reign, RaftMembers>) -> Membership {
    Membership { stamp: membership.log_id().as_ref().map(stamp), members: members(membership.membership()) }
}

/// Our entry.
pub fn entry<R: Runtime>(entry: <Types<R> as RaftTypeConfig>::Entry) -> Entry {
    let body = match entry.payload {
        EntryPayload::Blank => Body::Blank,
        EntryPayload::Normal(packet) => Body::Packet(packet),
        EntryPayload::Membership(found) => Body::Members(members(&found)),
    };
    Entry::new(stamp(&entry.log_id), body)
}

/// The engine's entry.
pub fn raft_entry<R: Runtime>(entry: &Entry) -> <Types<R> as RaftTypeConfig>::Entry {
    let payload = match &entry.body {
        Body::Blank => EntryPayload::Blank,
        Body::Packet(packet) => EntryPayload::Normal(Arc::clone(packet)),
        Body::Members(members) => EntryPayload::Membership(raft_members(members)),
    };
    openraft::Entry { log_id: log_id(entry.stamp), payload }
}

#[cfg(test)]
mod tests {
    use super::{Bid, Reign};
    use crate::log::entry::Member;

    #[test]
    fn two_candidates_of_one_term_cannot_be_compared() {
        let bid = |term, node| Bid(Reign { term, leader: Member::from(node) });
        assert!(bid(2, 1) > bid(1, 9));
        assert_eq!(bid(2, 1).partial_cmp(&bid(2, 2)), None);
        assert!(bid(2, 1) < bid(2, 1).0, "elected is above wanting to be");
        assert!(bid(3, 1) > bid(2, 1).0);
    }
}
