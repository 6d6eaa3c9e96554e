//! A node's journal with the logs of all its cells.
//!
//! Opening replays everything once and says what is damaged, cell by cell; a damaged cell does not keep the others from serving.
//! Old segments are given back when no cell needs them for a restart and the retention is met; a cell that would hold them for a
//! few old entries has those written again ([`Store::holding_back`]). It refuses to know who drives the writer.

use super::archive::{Archive, Pages};
use super::entry::place;
use super::queue::{Done, Pen, Queue, What, Write};
use super::replay::replay;
use super::shard::{Found, Shard};
use crate::codec::disk::Head;
use crate::config::{Config, Retain};
use crate::files::Place;
use crate::node::{Damage, OpenError};
use crate::signal::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tidegate_journal::{Disk, Journal, OnDamage, Options, Position, Verify};
use tidegate_model::CellId;

/// See the module head.
pub struct Store {
    /// The way to the disk.
    pub queue: Arc<Queue>,
    /// Reading back.
    pub archive: Arc<dyn Archive>,
    shards: Mutex<BTreeMap<CellId, Arc<Shard>>>,
    /// Writes the journal's own record.
    own: Arc<Shard>,
    /// Whether any bytes of the journal could not be read when it was opened.
    pub misses_something: bool,
    retain: Retain,
    recent_limit: usize,
}

/// A store just opened, and the pen for whoever will drive it.
pub struct Fresh<D: Disk> {
    /// The store.
    pub store: Arc<Store>,
    /// Its writer.
    pub pen: Pen<D>,
    /// Records read.
    pub records: u64,
    /// Cells that forgot something.
    pub damage: Vec<Damage>,
}

impl Store {
    /// Opens a node's journal, or creates it. Waits for the disk.
    ///
    /// # Errors
    /// [`OpenError`]; damage is none.
    pub fn open<D: Disk>(disk: D, config: &Config) -> Result<Fresh<D>, OpenError> {
        // Everything is read by the replay, so that opening need not read it as well.
        let options = Options { on_damage: OnDamage::Serve, verify: Verify::Tail, ..config.journal.clone() };
        let (journal, recovery) = Journal::open(disk, options)?;
        let replayed = replay(&journal, &recovery.holes)?;
        if let Some(found) = replayed.node.filter(|node| *node != config.node) {
            return Err(OpenError::OtherNode { found, expected: config.node });
        }
        let writer = journal.writer()?;
        let queue = Arc::new(Queue::default());
        let archive: Arc<dyn Archive> = Arc::new(Pages(journal));
        let recent_limit = config.limits.recent_bytes;
        let shard = |cell, found| Shard::new(cell, found, Arc::clone(&queue), Arc::clone(&archive), recent_limit);
        let own = shard(CellId::NONE, Found::default());
        let mut damage = Vec::new();
        let mut shards = BTreeMap::new();
        for (cell, found) in replayed.cells {
            if let Some(what) = &found.hurt {
                tracing::warn!(%cell, what, "this replica lost data: it must not vote, and will be repaired from its peers");
                damage.push(Damage { cell, what: what.clone(), held: place(found.state.committed.as_ref()).into() });
            }
            shards.insert(cell, shard(cell, found));
        }
        let pen = Pen::new(writer, Arc::clone(&queue), replayed.next);
        let store = Self {
            queue,
            archive,
            shards: Mutex::new(shards),
            own,
            misses_something: replayed.missing,
            retain: config.retain,
            recent_limit,
        };
        if replayed.node.is_none() {
            store.write_own(config, None);
        }
        Ok(Fresh { store: Arc::new(store), pen, records: replayed.records, damage })
    }

    /// Says whose journal it is: first of all, and again before the segment that said so goes.
    pub fn write_own(&self, config: &Config, done: Option<Done>) {
        let what = What::Head(Head::Node(config.node));
        self.queue.push(Write { shard: Arc::clone(&self.own), what, done });
    }

    /// The log of a cell, if there is one.
    pub fn shard(&self, cell: CellId) -> Option<Arc<Shard>> {
        lock(&self.shards).get(&cell).map(Arc::clone)
    }

    /// An empty log for a cell that has none.
    pub fn create(&self, cell: CellId) -> Arc<Shard> {
        let new = || Shard::new(cell, Found::default(), Arc::clone(&self.queue), Arc::clone(&self.archive), self.recent_limit);
        Arc::clone(lock(&self.shards).entry(cell).or_insert_with(new))
    }

    /// Forgets a cell that was given up.
    pub fn remove(&self, cell: CellId) {
        lock(&self.shards).remove(&cell);
    }

    /// Writes down how far each cell's log is committed, for whoever reads it when the node has stopped.
    pub fn note_committed(&self) {
        lock(&self.shards).values().for_each(|shard| shard.note_committed());
    }

    /// The cells that have a log here.
    pub fn cells(&self) -> Vec<CellId> {
        lock(&self.shards).keys().copied().collect()
    }

    /// Before which place the retention lets the log go; `None` when it keeps all there is.
    pub fn releasable(&self) -> Option<Place> {
        let Retain::Bytes(bytes) = self.retain else { return None };
        let kept = bytes.div_ceil(u64::from(self.archive.segment_bytes()));
        let segment = u64::from(self.archive.newest_segment()).checked_sub(kept)?;
        let upto = Position { segment: u32::try_from(segment).unwrap_or(u32::MAX), offset: 0 };
        let oldest = Position::from_bits(self.archive.oldest().0);
        (oldest.segment < upto.segment).then(|| Place(upto.to_bits()))
    }

    /// Cells that need something before a place.
    pub fn holding_back(&self, upto: Place) -> Vec<Arc<Shard>> {
        let shards = lock(&self.shards);
        shards.values().filter(|shard| shard.needed_from() < upto.0).map(Arc::clone).collect()
    }

    /// The oldest place that any cell needs, at most `upto`.
    pub fn needed_from(&self, upto: Place) -> Place {
        let shards = lock(&self.shards);
        Place(shards.values().map(|shard| shard.needed_from()).min().unwrap_or(u64::MAX).min(upto.0))
    }
}
