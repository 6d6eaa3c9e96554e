//! A node with its replicas: one journal, one writer, one way to the other nodes.
//!
//! [`Node::open`] replays the journal once and says what of it is damaged; each cell is then started by its owner. The node answers its
//! peers as a [`Service`]. Live, the writer has a thread of its own and what waits for a disk runs beside the runtime; in a simulation
//! ([`Node::open_simulated`]) everything runs on the simulated runtime, and a sync takes the time that it is told to take. Clones are
//! the same node. It refuses to know where other nodes are.

use crate::config::Config;
use crate::feed::Index;
use crate::files::Files;
use crate::group::Group;
use crate::log::queue::Pen;
use crate::log::store::{Fresh, Store};
use crate::raft::{self, Beats, Desktop, Hands, Replica, Replicas};
use crate::signal::lock;
use crate::snapshot::Snapshots;
use crate::{Runtime, Tokio};
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tidegate_journal::{Disk, Paced, ScanError, WriterError};
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, Wire};
use tidegate_model::{CellId, NodeId};

/// See the module head.
#[derive(Clone)]
pub struct Node {
    site: Arc<dyn Site>,
    syncs: Arc<Mutex<Syncs>>,
}

/// A node on some runtime.
trait Site: Send + Sync + 'static {
    fn id(&self) -> NodeId;
    fn store(&self) -> &Arc<Store>;
    fn start(&self, cell: CellId, otherwise: Otherwise, snapshots: Arc<dyn Snapshots>) -> BoxFuture<Result<Group, StartError>>;
    fn group(&self, cell: CellId) -> Option<Group>;
    fn give_up(&self, cell: CellId) -> BoxFuture<Result<(), StartError>>;
    fn answer(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>>;
    fn close(&self) -> BoxFuture<Result<(), CloseError>>;
    fn set_round_trip(&self, round_trip: Duration);
}

/// What opening a node found.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Opened {
    /// Cells that have a log here.
    pub cells: Vec<CellId>,
    /// Records read.
    pub records: u64,
    /// Cells of which something is missing. Their replicas have no vote until their peers have repaired them.
    pub damage: Vec<Damage>,
}

/// A replica that forgot something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// Whose.
    pub cell: CellId,
    /// What was found, by name.
    pub what: String,
    /// Up to here its records can still be read.
    pub held: Index,
}

/// What a replica is when its node has no log of the cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Otherwise {
    /// None: an error.
    Refuse,
    /// The first voter of a new group. **Once in a cell's life, and on one node**: a second founding, on an emptied disk say, makes a
    /// second log under the same name, which the first one's replicas refuse to have to do with.
    Found,
    /// Nobody yet: a leader will [add](Group::add_learner) it. Right for every other node, and for one whose disk is new.
    Wait,
}

/// Why a node did not open.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The journal did not open.
    #[error("the log of this node cannot be opened")]
    Journal(#[from] tidegate_journal::OpenError),
    /// It could not be read.
    #[error("the log of this node cannot be read")]
    Read(#[from] ScanError),
    /// Somebody else writes it.
    #[error(transparent)]
    Writer(#[from] WriterError),
    /// It belongs to another node.
    #[error(
        "the log belongs to node {found}, and this is node {expected}: give each node its own directory; if its first key was retired, keep its `id`"
    )]
    OtherNode {
        /// Whose it is.
        found: NodeId,
        /// Who opened it.
        expected: NodeId,
    },
    /// A value of the configuration makes no sense.
    #[error("{what}")]
    Config {
        /// What, and what was expected.
        what: String,
    },
    /// There is no thread for the writer.
    #[error("cannot start the log writer thread")]
    Thread(#[source] std::io::Error),
}

/// Why a replica did not start.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// There is no log of the cell here, and the caller wanted none made.
    #[error("this node has no log of cell {cell}")]
    Missing {
        /// Which.
        cell: CellId,
    },
    /// It was started before.
    #[error("cell {cell} was started already")]
    Started {
        /// Which.
        cell: CellId,
    },
    /// The number is none that a log can have.
    #[error("cell {cell}: the number must be within 1..={}", crate::codec::disk::CELL_MAX)]
    Cell {
        /// Which.
        cell: CellId,
    },
    /// Something is missing of the only replica that there is: nobody can repair it.
    #[error("the log of cell {cell} is damaged, and no other node has it; restore it from a backup ({what})")]
    Damaged {
        /// Which.
        cell: CellId,
        /// What was found.
        what: String,
    },
    /// The disk or the engine failed.
    #[error("cell {cell} failed to start: {what}")]
    Failed {
        /// Which.
        cell: CellId,
        /// What happened.
        what: String,
    },
}

/// Why a node did not end cleanly: what was acknowledged is durable all the same.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the log was not closed cleanly: {what}")]
pub struct CloseError {
    /// What happened.
    pub what: String,
}

impl Node {
    /// Opens a node's log, or creates it, within a tokio runtime. Waits for the disk.
    ///
    /// # Errors
    /// [`OpenError`]. Damage is none: [`Opened`] names it, and it is repaired from the peers.
    pub fn open<D: Disk>(disk: D, wire: Arc<dyn Wire>, config: Config) -> Result<(Self, Opened), OpenError> {
        // New segments are filled while others wait for their flush.
        let Fresh { store, mut pen, records, damage } = Self::checked(Paced::new(disk), &config)?;
        let queue = Arc::clone(&store.queue);
        let ended: Ended = Arc::default();
        let end = Arc::clone(&ended);
        let syncs = Arc::<Mutex<Syncs>>::default();
        let timed = Arc::clone(&syncs);
        let write = move || {
            while let Some(writes) = queue.wait() {
                lock(&timed).began = Some(Instant::now());
                if !pen.turn(writes) {
                    break;
                }
                lock(&timed).end();
            }
            end.put(pen);
        };
        std::thread::Builder::new().name("replica-log".into()).spawn(write).map_err(OpenError::Thread)?;
        let (node, opened) = Self::on_tokio(store, wire, config, ended, records, damage);
        Ok((Self { syncs, ..node }, opened))
    }

    /// Opens a node within a simulated runtime: no thread is made, and before each sync passes the time that `sync` says for so many
    /// bytes.
    ///
    /// # Errors
    /// As [`Node::open`].
    pub fn open_simulated<R: Runtime, D: Disk>(
        disk: D,
        wire: Arc<dyn Wire>,
        config: Config,
        sync: impl Fn(usize) -> Duration + Send + Sync + 'static,
    ) -> Result<(Self, Opened), OpenError> {
        let Fresh { store, mut pen, records, damage } = Self::checked(disk, &config)?;
        let queue = Arc::clone(&store.queue);
        let ended: Ended = Arc::default();
        let end = Arc::clone(&ended);
        raft::detach::<R>(async move {
            loop {
                let seen = queue.news.seen();
                match queue.take() {
                    None => break,
                    Some(writes) if writes.is_empty() => queue.news.since(seen).await,
                    Some(writes) => {
                        R::sleep(sync(Pen::<D>::bytes(&writes))).await;
                        if !pen.turn(writes) {
                            break;
                        }
                    }
                }
            }
            end.put(pen);
        });
        Ok(Self::with::<R>(store, wire, config, Hands::Inline, ended, records, damage))
    }

    fn checked<D: Disk>(disk: D, config: &Config) -> Result<Fresh<D>, OpenError> {
        config.check().map_err(|what| OpenError::Config { what })?;
        Store::open(disk, config)
    }

    /// Not generic, so that the engine is compiled once, here, and not in every crate that names a disk.
    #[inline(never)]
    fn on_tokio(
        store: Arc<Store>,
        wire: Arc<dyn Wire>,
        config: Config,
        ended: Ended,
        records: u64,
        damage: Vec<Damage>,
    ) -> (Self, Opened) {
        Self::with::<Tokio>(store, wire, config, Hands::Threads, ended, records, damage)
    }

    fn with<R: Runtime>(
        store: Arc<Store>,
        wire: Arc<dyn Wire>,
        config: Config,
        hands: Hands,
        ended: Ended,
        records: u64,
        damage: Vec<Damage>,
    ) -> (Self, Opened) {
        let opened = Opened { cells: store.cells(), records, damage };
        let timing = Mutex::new(config.timing);
        let desktop = Arc::new(Desktop { config, timing, wire, store, hands, beats: Beats::default(), lives: AtomicU64::new(0) });
        raft::detach::<R>(raft::keep::<R>(Arc::downgrade(&desktop)));
        let replicas = Arc::<Replicas<R>>::default();
        raft::detach::<R>(raft::beat::<R>(Arc::downgrade(&replicas), desktop.config.timing.heartbeat));
        let site = Here::<R> { desktop, opened: openraft_rt::Instant::now(), replicas, ended };
        (Self { site: Arc::new(site), syncs: Arc::default() }, opened)
    }

    /// Who this node is.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.site.id()
    }

    /// Starts this node's replica of a cell on the log that is here; `otherwise` says what it is when there is none. One that has followed
    /// another node begins at the earliest a lease (`election_max`) after the node was opened.
    ///
    /// # Errors
    /// [`StartError`].
    pub fn start(&self, cell: CellId, otherwise: Otherwise, snapshots: Arc<dyn Snapshots>) -> BoxFuture<Result<Group, StartError>> {
        self.site.start(cell, otherwise, snapshots)
    }

    /// A replica that was started.
    #[must_use]
    pub fn group(&self, cell: CellId) -> Option<Group> {
        self.site.group(cell)
    }

    /// Ends a replica for good and lets its log go: of a cell that was moved away, once the node has no place in its group any more.
    ///
    /// # Errors
    /// [`StartError::Missing`], and the disk's failures.
    pub fn give_up(&self, cell: CellId) -> BoxFuture<Result<(), StartError>> {
        self.site.give_up(cell)
    }

    /// The quickest sync of the log since the last call; if none has ended, how long the one under way has taken so far. `None` when
    /// nothing was written, and in a simulation.
    #[must_use]
    pub fn take_quickest_sync(&self) -> Option<Duration> {
        let mut syncs = lock(&self.syncs);
        syncs.quickest.take().or(syncs.began.map(|at| at.elapsed()))
    }

    /// The log as files.
    #[must_use]
    pub fn files(&self) -> Files {
        Files(Arc::clone(&self.site.store().archive))
    }

    /// Ends all replicas and the log, cleanly: a restart finds no tail to repair. Hand leaderships over first, and nobody waits for an
    /// election.
    ///
    /// # Errors
    /// [`CloseError`]: what was acknowledged is durable all the same.
    pub fn close(&self) -> BoxFuture<Result<(), CloseError>> {
        self.site.close()
    }
}

/// Makes the node's election times and deadlines fit voters that are so far apart. A replica whose times change restarts its engine,
/// which ends its term if it leads.
///
/// A voter then promises longer leases. After a restart, set the longest value that was in force during the last lease, before any
/// replica is started.
pub fn set_round_trip(node: &Node, round_trip: Duration) {
    node.site.set_round_trip(round_trip);
}

impl Service for Node {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        self.site.answer(from, request)
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("id", &self.id()).field("cells", &self.site.store().cells()).finish()
    }
}

/// How long the writer's turns take.
#[derive(Default)]
struct Syncs {
    began: Option<Instant>,
    quickest: Option<Duration>,
}

impl Syncs {
    fn end(&mut self) {
        self.quickest = self.began.take().map(|at| at.elapsed()).into_iter().chain(self.quickest).min();
    }
}

/// How the writer ended, once it has.
#[derive(Default)]
struct End {
    result: Mutex<Option<Result<(), String>>>,
    news: crate::signal::Signal,
}

type Ended = Arc<End>;

impl End {
    fn put<D: Disk>(&self, pen: Pen<D>) {
        *lock(&self.result) = Some(pen.close().map_err(|failure| failure.0.to_string()));
        self.news.raise();
    }

    async fn wait(&self) -> Result<(), String> {
        loop {
            let seen = self.news.seen();
            if let Some(result) = lock(&self.result).clone() {
                return result;
            }
            self.news.since(seen).await;
        }
    }
}

struct Here<R: Runtime> {
    desktop: Arc<Desktop>,
    opened: R::Instant,
    replicas: Arc<Replicas<R>>,
    ended: Ended,
}

impl<R: Runtime> Here<R> {
    fn replica(&self, cell: CellId) -> Option<Arc<Replica<R>>> {
        lock(&self.replicas).get(&cell).cloned().flatten()
    }
}

impl<R: Runtime> Site for Here<R> {
    fn id(&self) -> NodeId {
        self.desktop.config.node
    }

    fn store(&self) -> &Arc<Store> {
        &self.desktop.store
    }

    fn start(&self, cell: CellId, otherwise: Otherwise, snapshots: Arc<dyn Snapshots>) -> BoxFuture<Result<Group, StartError>> {
        let (desktop, opened, replicas) = (Arc::clone(&self.desktop), self.opened, Arc::clone(&self.replicas));
        Box::pin(async move {
            if cell.is_none() || cell.0 > crate::codec::disk::CELL_MAX {
                return Err(StartError::Cell { cell });
            }
            if lock(&replicas).contains_key(&cell) {
                return Err(StartError::Started { cell });
            }
            lock(&replicas).insert(cell, None);
            match raft::start::<R>(desktop, opened, cell, otherwise, snapshots).await {
                Ok(replica) => {
                    lock(&replicas).insert(cell, Some(Arc::clone(&replica)));
                    Ok(replica.group())
                }
                Err(error) => {
                    lock(&replicas).remove(&cell);
                    Err(error)
                }
            }
        })
    }

    fn group(&self, cell: CellId) -> Option<Group> {
        self.replica(cell).map(|replica| replica.group())
    }

    fn give_up(&self, cell: CellId) -> BoxFuture<Result<(), StartError>> {
        let (desktop, replica) = (Arc::clone(&self.desktop), lock(&self.replicas).remove(&cell).flatten());
        Box::pin(async move {
            if let Some(replica) = replica {
                replica.group().close().await;
            }
            let shard = desktop.store.shard(cell).ok_or(StartError::Missing { cell })?;
            let gone = raft::durable::<R>(|done| shard.give_up(done)).await;
            gone.map_err(|error| StartError::Failed { cell, what: error.to_string() })?;
            desktop.store.remove(cell);
            Ok(())
        })
    }

    fn answer(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        if request.cell.is_none() {
            // In half of a heartbeat's time the other cells' leaders still hear in time.
            let patience = self.desktop.config.timing.heartbeat / 2;
            return Box::pin(raft::answer_all(Arc::clone(&self.replicas), from, request.body, patience));
        }
        let replica = self.replica(request.cell);
        Box::pin(async move {
            match replica {
                Some(replica) => raft::answer(replica, from, request.body).await.map(|answer| answer.encode()),
                None => Err(Refused::Unknown),
            }
        })
    }

    fn set_round_trip(&self, round_trip: Duration) {
        let timing = self.desktop.config.timing.at(round_trip);
        if std::mem::replace(&mut *lock(&self.desktop.timing), timing) != timing {
            lock(&self.replicas).values().flatten().for_each(|replica| replica.nudge.raise());
        }
    }

    fn close(&self) -> BoxFuture<Result<(), CloseError>> {
        let replicas: Vec<_> = lock(&self.replicas).values().flatten().map(|replica| replica.group()).collect();
        let (store, ended) = (Arc::clone(&self.desktop.store), Arc::clone(&self.ended));
        Box::pin(async move {
            for group in replicas {
                group.close().await;
            }
            store.note_committed();
            store.queue.close();
            ended.wait().await.map_err(|what| CloseError { what })
        })
    }
}
