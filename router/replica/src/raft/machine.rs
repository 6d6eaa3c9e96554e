//! The engine's port to a state machine: it tells how far entries are committed, and hands snapshots through.
//!
//! Nothing is applied here. What is committed is said to the log, whose feeds give it to the owner at the owner's pace; so the engine
//! never waits for the owner. What the engine calls the applied state is the log itself with a mark in it, which outlives a restart.

use super::replica::{Hands, durable};
use super::types::{self, RaftMembers, Types};
use crate::Runtime;
use crate::group::Core;
use crate::log::entry::{Body, Member, Membership, Reign, Stamp, place};
use crate::snapshot::Snapshot;
use futures_util::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{LogId, OptionalSend, RaftSnapshotBuilder, SnapshotMeta, StoredMembership};
use std::io;
use std::marker::PhantomData;
use std::sync::Arc;

/// What the engine calls a snapshot's data: its name among the owner's snapshots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Named(pub Snapshot);

/// See the module head.
pub struct Machine<R> {
    group: Arc<Core>,
    hands: Hands,
    /// Who this replica is.
    me: Member,
    /// The newest entry applied, and who belonged to the group there.
    applied: (Option<Stamp>, Membership),
    /// Tells the replica that the engine's worker, which outlasts its shutdown, still runs.
    _alive: Arc<()>,
    runtime: PhantomData<fn() -> R>,
}

type Offered = openraft::Snapshot<Reign, RaftMembers, Named>;

impl<R: Runtime> Machine<R> {
    /// The machine of a replica's life.
    pub fn new(group: Arc<Core>, hands: Hands, me: Member, alive: Arc<()>) -> Self {
        let committed = group.shard.state().committed;
        let applied = (committed, group.shard.members_at(place(committed.as_ref())));
        Self { group, hands, me, applied, _alive: alive, runtime: PhantomData }
    }

    /// The owner's newest snapshot with what the log knows of its place.
    async fn newest(&self) -> io::Result<Option<Offered>> {
        let snapshots = Arc::clone(&self.group.snapshots);
        let Some(snapshot) = self.hands.run::<R, _>(move || snapshots.newest()).await?? else {
            return Ok(None);
        };
        let Some((membership, last)) = self.place(&snapshot) else { return Ok(None) };
        let meta = SnapshotMeta { last_log_id: Some(types::log_id(last)), last_membership: types::stored(&membership) };
        Ok(Some(openraft::Snapshot { meta, snapshot: Named(snapshot) }))
    }

    /// None for one of an earlier life, which the log has not come to again.
    fn place(&self, snapshot: &Snapshot) -> Option<(Membership, Stamp)> {
        let shard = &self.group.shard;
        if let (Some(last), members) = &self.applied
            && last.index == snapshot.index.0
        {
            return Some((members.clone(), *last));
        }
        if let Some(last) = shard.stamp_at(snapshot.index.0) {
            return Some((shard.members_at(last.index), last));
        }
        shard.offered().filter(|(_, last)| last.index == snapshot.index.0)
    }
}

impl<R: Runtime> RaftStateMachine<Types<R>> for Machine<R> {
    type SnapshotData = Named;
    type SnapshotBuilder = Builder<R>;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId<Reign>>, StoredMembership<Reign, RaftMembers>)> {
        let (last, membership) = &self.applied;
        Ok((last.map(types::log_id), types::stored(membership)))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = Result<EntryResponder<Types<R>>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            let entry = types::entry::<R>(entry);
            match &entry.body {
                // Everything that survives of earlier terms is committed: whoever made this entry may lead.
                Body::Blank if entry.stamp.reign.leader == self.me => self.group.desk.open(entry.stamp.reign.term),
                Body::Packet(packet) if entry.stamp.reign.leader == self.me => self.group.desk.committed(packet),
                Body::Members(members) => self.applied.1 = Membership { stamp: Some(entry.stamp), members: members.clone() },
                Body::Blank | Body::Packet(_) => {}
            }
            self.applied.0 = Some(entry.stamp);
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        if let Some(last) = self.applied.0 {
            self.group.shard.give(last);
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Builder<R>> {
        // Only what the owner has already made is offered; without one there is nothing to build, unless the engine insists.
        let builder = self.get_snapshot_builder().await;
        (force || builder.newest.is_some()).then_some(builder)
    }

    async fn get_snapshot_builder(&mut self) -> Builder<R> {
        Builder { newest: self.newest().await.ok().flatten(), runtime: PhantomData }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta<Reign, RaftMembers>, _data: Named) -> io::Result<()> {
        // The owner has it already, and was told its place before the first byte came.
        let Some(last) = meta.last_log_id.as_ref().map(types::stamp) else { return Ok(()) };
        let members = types::membership(&meta.last_membership);
        if self.group.shard.stamp_at(last.index) != Some(last) {
            let members = Some(members.clone());
            durable::<R>(|done| self.group.shard.purge(last, members, done)).await?;
        }
        self.applied = (Some(last), members);
        self.group.shard.give(last);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Offered>> {
        self.newest().await
    }
}

/// Gives what the owner has already made.
pub struct Builder<R> {
    newest: Option<Offered>,
    runtime: PhantomData<fn() -> R>,
}

impl<R: Runtime> RaftSnapshotBuilder<Types<R>> for Builder<R> {
    type SnapshotData = Named;

    async fn build_snapshot(&mut self) -> io::Result<Offered> {
        self.newest.clone().ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "the owner has no snapshot"))
    }
}
