//! Who belongs to the group: it follows the list of nodes, one node at a time.
//!
//! The list stands in every node's configuration and may change while they run. Whoever leads brings the group to it: a new node is given the
//! log first, then compares its shelves with a majority, and only then has a vote; a node that is listed no more loses its vote once all the
//! others have compared theirs with each other since the last change, so that what a majority held is held by one of the smaller group, too.
//! A gateway is given the log and never a vote. Nothing changes while nodes that answer have different lists. It refuses to know how a list comes to a node.

use super::{Cluster, Peers};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tidegate_model::NodeId;

/// How often group and list are compared.
const LOOK: Duration = Duration::from_millis(500);

/// Looks in a row that may find a change of voters half done.
const JOINT_MAX: u32 = 4;

/// A list of nodes as a number, whatever its order.
pub(super) fn number_of(nodes: &[NodeId]) -> u64 {
    let mut nodes: Vec<u64> = nodes.iter().map(|node| node.0).collect();
    nodes.sort_unstable();
    nodes.iter().fold(nodes.len() as u64, |number, node| number.rotate_left(7).wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ node)
}

/// What a leader does next about its group.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// Gives a new node the log.
    Learner(NodeId),
    /// Stops giving the log to a node that has no vote and is not listed.
    Forget(NodeId),
    /// Makes these the voters: one more, or one less, than before.
    Voters(BTreeSet<NodeId>),
    Wait,
}

/// How often each node had compared its shelves with all others when a removal was first wanted.
type Compared = BTreeMap<NodeId, u64>;

impl Cluster {
    /// The nodes of the cluster from now on, this one included. The group follows within moments.
    pub fn list(&self, nodes: Vec<NodeId>) {
        let before = self.inner.nodes.swap(nodes.into());
        for peer in self.others().into_iter().filter(|peer| !before.contains(peer)) {
            self.inner.site.consensus.spawn(self.clone().keep_telling(peer));
        }
        let nodes = self.inner.nodes.load();
        self.inner.peers.lock().retain(|peer, _| nodes.contains(peer));
    }

    /// Brings the group to the list, whenever this node leads.
    pub(super) async fn keep_members(self) {
        let (mut seen, mut joint): (Option<Compared>, u32) = (None, 0);
        while !self.has_ended() {
            self.inner.site.beat(LOOK).await;
            if !self.leads() {
                seen = None;
                continue;
            }
            let status = self.inner.group.status();
            let peers = self.inner.peers.lock().clone();
            let own = (self.inner.me, self.inner.depot.compared());
            joint = if status.is_joint { joint + 1 } else { 0 };
            let step = if joint > JOINT_MAX {
                // Whoever began this change died over it.
                Step::Voters(status.voters.iter().copied().collect())
            } else {
                let (voting, members) = (self.voting(), (&status.voters[..], &status.learners[..]));
                match next(&voting, members, &peers, own, &mut seen) {
                    Step::Wait => next_gateway(&self.inner.nodes.load(), &voting, members, &peers),
                    Step::Voters(next) if !self.records_have_voters(next.iter().filter(|node| !status.voters.contains(node))) => {
                        Step::Wait
                    }
                    step => step,
                }
            };
            let changed = match &step {
                Step::Wait => continue,
                Step::Learner(node) => self.inner.group.add_learner(*node).await,
                Step::Forget(node) => self.inner.group.remove_learner(*node).await,
                Step::Voters(voters) => self.inner.group.change_members(voters.clone()).await,
            };
            match changed {
                Ok(()) => tracing::info!(?step, "the group's membership matches the node list"),
                Err(error) => tracing::info!(?step, "the group's membership does not match the node list yet: {error}"),
            }
        }
    }
}

fn next(
    listed: &[NodeId],
    (voters, learners): (&[NodeId], &[NodeId]),
    peers: &Peers,
    own: (NodeId, u64),
    seen: &mut Option<Compared>,
) -> Step {
    let voters: BTreeSet<NodeId> = voters.iter().copied().collect();
    let list: BTreeSet<NodeId> = listed.iter().copied().collect();
    let there = |node: &NodeId| peers.get(node).filter(|peer| peer.is_there());
    let number = number_of(listed);
    let is_agreed = list.iter().filter_map(there).all(|peer| peer.news.list == number);
    if voters == list || !is_agreed {
        *seen = None;
        return Step::Wait;
    }
    if let Some((new, peer)) = list.difference(&voters).find_map(|node| Some((*node, there(node)?))) {
        *seen = None;
        return if !learners.contains(&new) {
            Step::Learner(new)
        } else if peer.news.current {
            Step::Voters(voters.into_iter().chain([new]).collect())
        } else {
            Step::Wait
        };
    }
    // Who was to take a place must have it before anybody loses his.
    let Some(surplus) = voters.difference(&list).next().copied().filter(|_| list.is_subset(&voters)) else { return Step::Wait };
    let compared = list.iter().map(|node| if *node == own.0 { Some(own) } else { Some((*node, there(node)?.news.compared)) });
    let Some(compared) = compared.collect::<Option<Compared>>() else { return Step::Wait };
    let before = seen.get_or_insert_with(|| compared.clone());
    // The first comparison may have begun before the last change.
    if compared.iter().any(|(node, count)| *count < before.get(node).map_or(u64::MAX, |before| before + 2)) {
        return Step::Wait;
    }
    *seen = None;
    Step::Voters(voters.into_iter().filter(|node| *node != surplus).collect())
}

/// Gateways are part of no majority, so they need no agreement on the list: each leader serves those that it lists.
fn next_gateway(listed: &[NodeId], voting: &[NodeId], (voters, learners): (&[NodeId], &[NodeId]), peers: &Peers) -> Step {
    let is_new = |node: &&NodeId| ![voting, voters, learners].iter().any(|nodes| nodes.contains(node));
    let new = listed.iter().filter(is_new).find(|node| peers.get(node).is_some_and(|peer| peer.is_there()));
    let gone = learners.iter().find(|node| !listed.contains(node) && !voters.contains(node));
    gone.copied().map(Step::Forget).or(new.copied().map(Step::Learner)).unwrap_or(Step::Wait)
}

#[cfg(test)]
mod tests {
    use super::super::messages::News;
    use super::super::peers::Peer;
    use super::*;

    const ME: NodeId = NodeId(1);

    fn nodes<const N: usize>(of: [u64; N]) -> [NodeId; N] {
        of.map(NodeId)
    }

    /// Peers that were heard just now, with this list and so many comparisons.
    fn peers(of: &[u64], list: &[NodeId], compared: u64) -> Peers {
        let news = News { list: number_of(list), current: compared > 0, compared, ..News::default() };
        of.iter().map(|node| (NodeId(*node), Peer::heard_now(news.clone()))).collect()
    }

    #[test]
    fn a_new_node_votes_once_it_has_everything() {
        let (list, voters) = (nodes([4, 1, 2, 3]), nodes([1, 2, 3]));
        let next = |peers: &Peers, learners: &[NodeId]| next(&list, (&voters, learners), peers, (ME, 9), &mut None);
        assert_eq!(next(&peers(&[2, 3], &list, 1), &[]), Step::Wait, "it is not there");
        assert_eq!(next(&peers(&[2, 3, 4], &list, 0), &[]), Step::Learner(NodeId(4)));
        assert_eq!(next(&peers(&[2, 3, 4], &list, 0), &nodes([4])), Step::Wait, "it lacks what lies beside the log");
        let all = Step::Voters(list.into());
        assert_eq!(next(&peers(&[2, 3, 4], &list, 1), &nodes([4])), all);
        assert_eq!(next(&peers(&[3, 4], &list, 1), &nodes([4])), all, "one that is dead holds up nobody");
        let mut stale = peers(&[2, 4], &list, 1);
        stale.extend(peers(&[3], &voters, 1));
        assert_eq!(next(&stale, &nodes([4])), Step::Wait, "one has not read the new list");
    }

    #[test]
    fn a_gateway_gets_the_log_while_it_is_listed() {
        let (voters, list) = (nodes([1, 2, 3]), nodes([1, 2, 3, 4]));
        let next = |list: &[NodeId], heard: &[u64], learners: &[NodeId]| {
            next_gateway(list, &voters, (&voters, learners), &peers(heard, &voters, 1))
        };
        assert_eq!(next(&list, &[2, 3], &[]), Step::Wait, "it is not there");
        assert_eq!(next(&list, &[2, 4], &[]), Step::Learner(NodeId(4)));
        assert_eq!(next(&list, &[2, 3, 4], &nodes([4])), Step::Wait, "it never gets a vote");
        assert_eq!(next(&list, &[2, 3], &nodes([4])), Step::Wait, "it may come back");
        assert_eq!(next(&voters, &[2, 3], &nodes([4])), Step::Forget(NodeId(4)));
    }

    #[test]
    fn a_vote_is_taken_once_those_who_stay_have_what_a_majority_had() {
        let (list, voters) = (nodes([1, 2, 3]), nodes([1, 2, 3, 4, 5]));
        let mut seen = None;
        let mut next = |list: &[NodeId], others: &[u64], compared| {
            next(list, (&voters, &[]), &peers(others, list, compared), (ME, compared), &mut seen)
        };
        assert_eq!(next(&list, &[2, 3], 7), Step::Wait);
        assert_eq!(next(&list, &[2, 3], 8), Step::Wait, "that one may have begun before");
        assert_eq!(next(&list, &[2], 9), Step::Wait, "one of those who stay is not there");
        assert_eq!(next(&list, &[2, 3], 9), Step::Voters(nodes([1, 2, 3, 5]).into()), "one at a time");
        assert_eq!(next(&list, &[2, 3], 10), Step::Wait, "and all over again for the next");
        assert_eq!(next(&nodes([1, 2, 6]), &[2], 99), Step::Wait, "whoever takes a place comes first");
        assert_eq!(next(&voters, &[2, 3], 99), Step::Wait, "nothing to do");
    }
}
