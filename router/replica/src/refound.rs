//! A group founded anew on what one of its nodes had, after all of them are lost.
//!
//! The log goes on as it was, with what was in doubt at its end, and this node is its only voter. So it leads as soon as it is started, and
//! other nodes are added as to any group, on empty disks. The group has another origin than before: a replica of the former one that comes
//! back after all has nothing to do with it, and says so. Never for a group of which a majority lives: that one repairs its nodes itself.
//! It refuses to know where the log was copied from.

use crate::codec::disk::{Head, HeadBody, State, heads};
use crate::log::entry::{Member, Members, Reign, Stamp, Vote, place};
use crate::log::replay::replay;
use std::collections::BTreeSet;
use tidegate_journal::{AppendError, Disk, Journal, OpenError, Options, Record, ScanError, SyncError, Verify, WriterError};
use tidegate_model::{CellId, NodeId};

/// Terms that are left out: the lost group may have reached them since, and what lies beside the log is fenced by terms.
const TERMS: u64 = 1 << 16;

/// Why a group was not founded anew; then nothing of its log was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RefoundError {
    /// The journal does not open, or is damaged.
    #[error("the log cannot be opened")]
    Open(#[from] OpenError),
    /// It cannot be read.
    #[error("the log cannot be read")]
    Read(#[from] ScanError),
    /// It cannot be written.
    #[error("the log cannot be written")]
    Writer(#[from] WriterError),
    /// There is no room in it.
    #[error("the log cannot be written")]
    Append(#[from] AppendError),
    /// The disk failed.
    #[error("the log cannot be written")]
    Sync(#[from] SyncError),
    /// It is no log of a replica.
    #[error("this is not the log of a cluster node")]
    Other,
    /// A replica forgot something, or never had anything.
    #[error("the replica of cell {cell} lost data ({what}): use the log of another node")]
    Hurt {
        /// Of which cell.
        cell: CellId,
        /// What was found.
        what: String,
    },
}

/// Founds the groups of a stopped node's log anew, with this node alone. `entropy` is another number each time. Waits for the disk.
///
/// # Errors
/// [`RefoundError`].
pub fn refound<D: Disk>(disk: D, entropy: u64) -> Result<NodeId, RefoundError> {
    refound_as(disk, None, 0, entropy)
}

/// As [`refound`]. With `heir`, the log belongs to that node from now on. Its terms go on well after `known_term`, which data from a
/// later copy may have.
///
/// # Errors
/// [`RefoundError`].
pub fn refound_as<D: Disk>(disk: D, heir: Option<NodeId>, known_term: u64, entropy: u64) -> Result<NodeId, RefoundError> {
    // The replay reads everything.
    let (journal, recovery) = Journal::open(disk, Options { verify: Verify::Tail, ..Options::default() })?;
    let mut replayed = replay(&journal, &recovery.holes)?;
    let node = heir.unwrap_or(replayed.node.ok_or(RefoundError::Other)?);
    let mut random = tidegate_journal::rng::SplitMix64::new(entropy);
    let mut written = Vec::from_iter(heir.map(|heir| (heads(CellId::NONE), Head::Node(heir))));
    for (cell, found) in &replayed.cells {
        let state = &found.state;
        let reign = found.reigns.last().map(|(_, reign)| *reign).or(state.base.map(|base| base.reign));
        let last = reign.map(|reign| Stamp { reign, index: place(state.base.as_ref()) + found.places.len() as u64 });
        let last = match (last, &found.hurt) {
            (Some(last), None) => last,
            (_, what) => {
                let what = what.clone().unwrap_or_else(|| "its log is empty".to_owned());
                return Err(RefoundError::Hurt { cell: *cell, what });
            }
        };
        let only = BTreeSet::from([Member { node, life: state.life }]);
        let next = Stamp { index: last.index + 1, ..last };
        let term = state.vote.map_or(last.reign.term, |vote| vote.reign.term).max(known_term).saturating_add(TERMS);
        let vote = Some(Vote { reign: Reign { term, leader: Member { node, life: state.life } }, granted: false });
        let state = State { origin: random.next_u64().max(1), vote, committed: Some(last), ..state.clone() };
        let body = HeadBody::Members(Members { voters: vec![only.clone()], all: only });
        let said = [Head::State { fresh: false, state }, Head::Entry { stamp: next, again: false, body }, Head::Committed(next)];
        written.extend(said.map(|head| (heads(*cell), head)));
    }
    let mut writer = journal.writer()?;
    for (group, head) in written {
        let mut payload = Vec::new();
        head.put(&mut payload);
        let index = replayed.next.entry(group).or_insert(1);
        writer.append_one(Record { group, index: *index, payload: &payload })?;
        *index += 1;
    }
    writer.close()?;
    Ok(node)
}

#[cfg(test)]
mod tests {
    use super::{RefoundError, refound};
    use crate::{Config, Event, Feed, Group, Index, NoSnapshots, Node, Otherwise, Record, Runtime, Tokio};
    use std::sync::Arc;
    use tidegate_journal::{FaultyDisk, Journal, OnDamage, Options};
    use tidegate_model::port::BoxFuture;
    use tidegate_model::wire::{Request, Wire, WireError};
    use tidegate_model::{CellId, Millis, NodeId};

    struct Alone;
    impl Wire for Alone {
        fn request(&self, _: NodeId, _: Request, _: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
            Box::pin(async { Err(WireError::Unreachable) })
        }
    }

    fn origin(disk: &FaultyDisk) -> u64 {
        let options = Options { on_damage: OnDamage::ReadOnly, ..Options::default() };
        let (journal, _) = Journal::open(disk.clone(), options).expect("a journal");
        super::replay(&journal, &[]).expect("read").cells[&CellId(3)].state.origin
    }

    async fn started(disk: &FaultyDisk, otherwise: Otherwise) -> (Node, Group) {
        let mut config = Config::new(NodeId(7), 618);
        config.journal.segment_bytes = 4 << 20;
        let (node, opened) = Node::open(disk.clone(), Arc::new(Alone), config).expect("a node");
        assert!(opened.damage.is_empty(), "{:?}", opened.damage);
        let group = node.start(CellId(3), otherwise, Arc::new(NoSnapshots)).await.expect("a cell");
        (node, group)
    }

    /// Records until there are so many; proposes `own` once the node leads.
    async fn seen(group: &Group, feed: &mut Feed, own: u8, until: usize) -> Vec<Record> {
        let mut seen = Vec::new();
        while seen.len() < until {
            match feed.next().await.expect("the feed") {
                Event::Term { term, .. } if group.leads(term) => {
                    group.propose(term, vec![vec![own; 3]]).map_err(|(error, _)| error).expect("room");
                }
                Event::Record(record) => seen.push(record),
                _ => {}
            }
        }
        seen
    }

    #[test]
    fn a_log_goes_on_where_it_was_under_another_origin() {
        let disk = FaultyDisk::new(1);
        Tokio::new(1).block_on(async {
            let (node, group) = started(&disk, Otherwise::Found).await;
            let mut feed = group.feed(Index(0)).expect("a feed");
            let before = seen(&group, &mut feed, 1, 1).await;
            drop(feed);
            node.close().await.expect("closed");
            let former = origin(&disk);
            for (entropy, own) in [(5, 2_u8), (6, 3)] {
                assert_eq!(refound(disk.clone(), entropy).expect("founded anew"), NodeId(7));
                let (node, group) = started(&disk, Otherwise::Refuse).await;
                let mut feed = group.feed(Index(0)).expect("a feed");
                let all = seen(&group, &mut feed, own, usize::from(own)).await;
                assert_eq!(all[0], before[0]);
                assert_eq!(all.iter().map(|record| record.parts[0].bytes[0]).collect::<Vec<_>>(), (1..=own).collect::<Vec<_>>());
                assert_eq!(group.status().voters, [NodeId(7)]);
                drop(feed);
                node.close().await.expect("closed");
                assert_ne!(origin(&disk), former);
            }
        });
    }

    #[test]
    fn what_is_no_replica_s_log_is_refused() {
        assert!(matches!(refound(FaultyDisk::new(2), 1), Err(RefoundError::Other)));
    }
}
