//! The engine's own test suite for storage, run against our log on a disk in memory.
//!
//! Its state machine applies entries that stand in no log, and its snapshots are made on demand: the owner here says that it has one of
//! whatever was applied last.

use super::machine::Machine;
use super::replica::Hands;
use super::storage::Storage;
use super::types::Types;
use crate::config::{Config, Limits};
use crate::feed::Index;
use crate::group::{Board, Core};
use crate::log::entry::{Member, place};
use crate::log::store::Fresh;
use crate::log::{Shard, Store};
use crate::propose::Desk;
use crate::snapshot::{Snapshot, SnapshotSink, Snapshots};
use crate::{Runtime, Tokio};
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use tidegate_journal::{FaultyDisk, Options};
use tidegate_model::{CellId, NodeId};

struct OfWhateverWasApplied(Weak<Shard>);

impl Snapshots for OfWhateverWasApplied {
    fn newest(&self) -> io::Result<Option<Snapshot>> {
        let committed = self.0.upgrade().map_or(0, |shard| place(shard.state().committed.as_ref()));
        Ok((committed > 0).then_some(Snapshot { index: Index(committed), bytes: 0 }))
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

struct Build {
    /// Bytes of entries held in memory: 0 has everything read back from the disk.
    recent_bytes: usize,
    seeds: AtomicU64,
}

impl StoreBuilder<Types<Tokio>, Storage<Tokio>, Machine<Tokio>> for Build {
    async fn build(&self) -> Result<((), Storage<Tokio>, Machine<Tokio>), StorageError<Types<Tokio>>> {
        let seed = self.seeds.fetch_add(1, Ordering::Relaxed);
        let mut config = Config::new(NodeId(7), seed);
        config.journal = Options { segment_bytes: 64 << 10, max_payload_bytes: 4 << 10, ..config.journal };
        config.limits = Limits { recent_bytes: self.recent_bytes, ..Limits::default() };
        let Fresh { store, mut pen, .. } = Store::open(FaultyDisk::new(seed), &config).expect("an empty disk opens");
        let shard = store.create(CellId(1));
        let snapshots = Arc::new(OfWhateverWasApplied(Arc::downgrade(&shard)));
        let board = Board::new(crate::raft::replica::unknown());
        let core = Core { shard: Arc::clone(&shard), desk: Desk::new(config.limits, 4 << 10), board, snapshots };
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
        Ok(((), storage, Machine::new(Arc::new(core), Hands::Inline, Member::from(7), Arc::default())))
    }
}

#[test]
fn the_engines_suite_passes_from_memory_and_from_disk() {
    for recent_bytes in [1 << 20, 0] {
        let build = Build { recent_bytes, seeds: AtomicU64::new(1) };
        Tokio::new(1).block_on(async { Suite::test_all(build).await }).expect("the suite");
    }
}
