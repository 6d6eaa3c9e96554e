//! The engine's own test suite for storage, run against our log on a disk in memory.
//!
//! Its state machine applies entries that stand in no log, and its snapshots are made on demand: the owner here says that it has one of
//! whatever was applied last.

use super::machine::{Builder, Machine, Named};
use super::replica::Hands;
use super::storage::Storage;
use super::types::{self, RaftMembers, Types};
use crate::config::{Config, Limits};
use crate::feed::Index;
use crate::group::{Board, Core};
use crate::log::Store;
use crate::log::entry::{Member, Reign};
use crate::log::store::Fresh;
use crate::propose::Desk;
use crate::snapshot::{Snapshot, SnapshotSink, Snapshots};
use crate::{Runtime, Tokio};
use futures_util::Stream;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::{LogId, SnapshotMeta, StorageError, StoredMembership};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_journal::{FaultyDisk, Options};
use tidegate_model::{CellId, NodeId};

#[derive(Default)]
struct OfWhateverWasApplied(AtomicU64);

impl Snapshots for OfWhateverWasApplied {
    fn newest(&self) -> io::Result<Option<Snapshot>> {
        let applied = self.0.load(Ordering::Relaxed);
        Ok((applied > 0).then_some(Snapshot { index: Index(applied), bytes: 0 }))
    }

    fn unneeded(&self) -> Index {
        Index(0)
    }

    fn read(&self, _: &Snapshot, _: u64, _: usize) -> io::Result<Vec<u8>> {
        Ok(Vec::new())
    }

    fn receive(&self, _: &Snapshot) -> io::Result<Box<dyn SnapshotSink>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Our state machine, whose owner follows it at once.
struct Followed<R> {
    machine: Machine<R>,
    owner: Arc<OfWhateverWasApplied>,
}

impl<R: Runtime> Followed<R> {
    async fn follow(&mut self) -> io::Result<()> {
        let (applied, _) = self.machine.applied_state().await?;
        self.owner.0.store(applied.map_or(0, |applied| types::stamp(&applied).index), Ordering::Relaxed);
        Ok(())
    }
}

impl<R: Runtime> RaftStateMachine<Types<R>> for Followed<R> {
    type SnapshotData = Named;
    type SnapshotBuilder = Builder<R>;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId<Reign>>, StoredMembership<Reign, RaftMembers>)> {
        self.machine.applied_state().await
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types<R>>>> + Unpin + Send,
    {
        self.machine.apply(entries).await?;
        self.follow().await
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Builder<R>> {
        self.machine.try_create_snapshot_builder(force).await
    }

    async fn get_snapshot_builder(&mut self) -> Builder<R> {
        self.machine.get_snapshot_builder().await
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta<Reign, RaftMembers>, data: Named) -> io::Result<()> {
        self.machine.install_snapshot(meta, data).await?;
        self.follow().await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<openraft::Snapshot<Reign, RaftMembers, Named>>> {
        self.machine.get_current_snapshot().await
    }
}

struct Build {
    /// Bytes of entries held in memory: 0 has everything read back from the disk.
    recent_bytes: usize,
    seeds: AtomicU64,
}

impl StoreBuilder<Types<Tokio>, Storage<Tokio>, Followed<Tokio>> for Build {
    async fn build(&self) -> Result<((), Storage<Tokio>, Followed<Tokio>), StorageError<Types<Tokio>>> {
        let seed = self.seeds.fetch_add(1, Ordering::Relaxed);
        let mut config = Config::new(NodeId(7), seed);
        config.journal = Options { segment_bytes: 64 << 10, max_payload_bytes: 4 << 10, ..config.journal };
        config.limits = Limits { recent_bytes: self.recent_bytes, ..Limits::default() };
        let Fresh { store, mut pen, .. } = Store::open(FaultyDisk::new(seed), &config).expect("an empty disk opens");
        let shard = store.create(CellId(1));
        let owner = Arc::new(OfWhateverWasApplied::default());
        let board = Board::new(crate::raft::replica::unknown());
        let core = Core { shard: Arc::clone(&shard), desk: Desk::new(config.limits, 4 << 10), board, snapshots: owner.clone() };
        Tokio::spawn(async move {
            loop {
                let seen = store.queue.news.seen();
                match store.queue.take() {
                    Some(writes) if writes.is_empty() => store.queue.news.since(seen).await,
                    Some(writes) => assert!(pen.turn(writes), "the disk fails nobody here"),
                    None => return,
                }
            }
        });
        let storage = Storage::new(shard, Hands::Inline, 1 << 20);
        let machine = Machine::new(Arc::new(core), Hands::Inline, Member::from(7), Arc::default());
        Ok(((), storage, Followed { machine, owner }))
    }
}

#[test]
fn the_engines_suite_passes_from_memory_and_from_disk() {
    for recent_bytes in [1 << 20, 0] {
        let build = Build { recent_bytes, seeds: AtomicU64::new(1) };
        Tokio::new(1).block_on(async { Suite::test_all(build).await }).expect("the suite");
    }
}
