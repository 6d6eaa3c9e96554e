//! Several nodes that carry the same conversations: a cell on a replicated log, and what a node needs of the others.
//!
//! ```text
//! people ─ any node ─ gateway ──> leader's cell ─> replicated log ─> every node's cell ─> its own connections
//! ```
//!
//! Every node applies everything; one leads, takes inputs and lets effects out. [`Cluster`] starts the log (`log`, `snapshots`), founds
//! the group once, sends inputs to whoever leads (`gateway`, `forward`) and tells the others how this node stands (`peers`). Keys and what accounts
//! remember lie on a majority of the nodes (`stores`), and so do webhooks; both work where the cell is led
//! (`leader_term`). API tokens are good everywhere. Nodes come and go with their list (`members`). One that is cut off or limps
//! sends its people to the others (`health`, `monitor`). All of that is once a cell. Cells share a log and a transport (`site`), agree on their tenants' homes
//! (`placement`, `keyring`), hand tenants to each other (`moves`, `routing_table`) and have their leads spread (`balance`). It refuses to know the transport: it asks [`Transport`]. Driven by `Node::join`.
//!
//! This crate is internal: embedders use `tidegate-router` or `tidegate-server`.

#![forbid(unsafe_code)]

mod balance;
mod catch_up;
mod clock;
mod conditional;
mod distance;
mod forward;
mod gateway;
mod growth;
mod health;
mod hints;
mod keyring;
mod leader_term;
mod log;
mod members;
mod messages;
mod monitor;
mod moves;
mod peers;
mod placement;
mod records;
mod responses;
mod routing_table;
mod site;
mod snapshots;
mod stores;
mod transfer;
mod upgrade;
mod versions;

pub use leader_term::{Passed, Reign};
pub use moves::MoveError;
pub use peers::Standing;
pub use placement::{CELLS_MAX, PlacementError};
pub use stores::notes::NotesError;

pub use balance::{keep_snapshots_young, round, spread};
pub use conditional::Condition;
pub use growth::{GrowthError, replicate_log};
pub use keyring::Keyring;
pub use messages::Hint;
pub use moves::look_after_moves;
pub use peers::is_member;
pub use placement::Placement;
pub use placement::check_placement;
pub use records::{RecordError, RecordLock, RecordStore, TRIES, keep_records};
pub use routing_table::{Atlas, Leg};
pub use site::{open, place_of};
pub use stores::documents::{Relay, Written, read_document_as_leader, relay_writes, write_document_as_leader};
pub use stores::files::Rack;
pub use stores::files::{DraftStore, discard_drafts, drafts, share_drafts};
pub use stores::keys::erase_alone;
pub use stores::notes::replicate_notes;
pub use stores::transfer::{Differing, Feed, Listing, Transfer, catch_up_on_stores};
pub use stores::webhooks::{hooks_of, replicate_hooks};
pub use transfer::{Export, Residence, arrivals, follow_directory, was_only_in_first_shard};
pub use upgrade::too_old;

use arc_swap::ArcSwap;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use log::{GroupFiles, Replicated};
use messages::{Answer, Question};
use monitor::Lookout;
use parking_lot::Mutex;
use peers::Peers;
use site::Site;
use snapshots::Shelf;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_cell::cell::{Cell, CellConfig, CellHandle, CellSink, ENTRY_BYTES_MAX, Intake, RecoveryReport, Retain, StartError};
use tidegate_core::SEM_VERSION;
use tidegate_journal::Disk;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::wire::{Request, Service, ServiceId, Wire};
use tidegate_model::{CellId, ConversationId, Millis, NodeId, SeatId, TenantId};
use tidegate_replica::{ChangeError, Group, Otherwise, Role};
use tidegate_store::events::Events;
use tokio::time::{Instant, sleep, timeout};

/// The cell that every cluster has: it does what is done once a node.
const FIRST: CellId = CellId(1);
/// Between two attempts at founding.
const AGAIN: Duration = Duration::from_millis(100);
/// How often an operator is told what a first start waits for.
const TELL_EVERY: Duration = Duration::from_secs(5);
/// How long a leader that goes waits for another one.
const HAND_OVER: Duration = Duration::from_secs(3);

/// The way to other nodes, in both directions.
pub trait Transport: Wire {
    /// Who answers the others' requests to a service from now on.
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>);

    /// The runtime for Raft and the nodes' heartbeats, if they have their own. Clients' load then cannot cause an election.
    fn consensus_runtime(&self) -> Option<tokio::runtime::Handle> {
        None
    }

    /// Whether a listed node is a gateway: it serves clients and follows the log, but never votes.
    fn is_gateway(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// What people call a listed node.
    fn name_of(&self, node: NodeId) -> Option<String> {
        let _ = node;
        None
    }
}

/// A node's place among others.
#[derive(Debug, Clone)]
pub struct ClusterConfig {
    /// Every node, this one included, in the same order everywhere. The first one founds the group, once, when none has a log yet.
    pub nodes: Vec<NodeId>,
    /// The replicated log.
    pub log: tidegate_replica::Config,
    /// The newest version of the deciding code that this node may be asked to decide by ([`SEM_VERSION`]). A smaller one holds
    /// all nodes back, so that the release before can return, but never below [`tidegate_cell::cell::OLDEST_SERVED_VERSION`].
    pub decides: u32,
    /// The file that records which tenant lives in which cell. Without it that is the caller's to keep the same, everywhere and for ever.
    pub placement: Option<PathBuf>,
}

impl ClusterConfig {
    /// The place of node `me`, with a log that fits the cell: its segments, its retention, its longest batches. `entropy` is another number at
    /// each start.
    #[must_use]
    pub fn new(nodes: Vec<NodeId>, me: NodeId, entropy: u64, cell: &CellConfig) -> Self {
        let mut log = tidegate_replica::Config::new(me, entropy);
        log.journal.segment_bytes = cell.segment_bytes;
        log.journal.max_payload_bytes = (ENTRY_BYTES_MAX as u32).min(cell.segment_bytes / 2);
        log.retain = match cell.retain {
            Retain::All => tidegate_replica::Retain::All,
            Retain::Bytes(bytes) => tidegate_replica::Retain::Bytes(bytes),
        };
        log.limits.parts = log.limits.parts.max(cell.batch_entries);
        // A batch may be longer than it should by its last entry.
        log.limits.record_bytes = log.limits.record_bytes.max(cell.batch_bytes + 2 * ENTRY_BYTES_MAX);
        Self { nodes, log, decides: SEM_VERSION, placement: None }
    }
}

/// Why a node did not join its cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JoinError {
    /// Its log.
    #[error(transparent)]
    Log(#[from] tidegate_replica::OpenError),
    /// Its replica of the cell's log.
    #[error(transparent)]
    Replica(#[from] tidegate_replica::StartError),
    /// Its tenants are not where they live.
    #[error(transparent)]
    Placement(#[from] PlacementError),
    /// It is not in the list.
    #[error("node {node} is not among the cluster's nodes")]
    Stranger {
        /// Who.
        node: NodeId,
    },
    /// The runtime ended meanwhile.
    #[error("the runtime stopped while the node was joining its cluster")]
    Runtime,
}

/// A node's part in one cell of a cluster; see the module head. Cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    inner: Arc<Inner>,
}

type Adopt = Box<dyn Fn(TenantId, &[SeatId]) + Send + Sync>;

/// The texts of policies that this node has. Both block for the disk.
pub trait Texts: Send + Sync {
    /// The text with this hash.
    fn find(&self, hash: &[u8; 32]) -> Option<String>;
    /// Whether it is kept.
    fn keep(&self, text: &str) -> bool;
}

/// The agents whose desks are connected to this node.
pub trait Desks: Send + Sync {
    /// Their seats.
    fn connected(&self) -> Vec<(TenantId, SeatId)>;

    /// Whether a conversation's customer is connected here.
    fn has_customer(&self, _tenant: TenantId, _conversation: tidegate_model::ConversationId) -> bool {
        false
    }

    /// Shows what another node was told.
    fn show(&self, _tenant: TenantId, _conversation: ConversationId, _hint: Hint) {}
}

struct Inner {
    me: NodeId,
    /// All nodes, as the configuration lists them now.
    nodes: ArcSwap<Vec<NodeId>>,
    transport: Arc<dyn Transport>,
    site: Arc<Site>,
    group: Group,
    runtime: tokio::runtime::Handle,
    decides: u32,
    cell: OnceLock<CellHandle>,
    desks: OnceLock<Box<dyn Desks>>,
    events: OnceLock<Events>,
    texts: OnceLock<Box<dyn Texts>>,
    adopt: OnceLock<Adopt>,
    responses: responses::Keeper,
    peers: Mutex<Peers>,
    clocks: Arc<clock::Clocks>,
    forwarder: forward::Forwarder,
    hints: Mutex<hints::Queue>,
    depot: stores::Depot,
    helm: leader_term::Helm,
    lookout: Arc<Lookout>,
    barrier: catch_up::Barrier,
    /// Held from the check of a condition until its entry is applied.
    conditional: tokio::sync::Mutex<()>,
    /// The newest entry that a leader had decided when it was first heard.
    goal: OnceLock<u64>,
    /// Whether this node has once come so far.
    caught_up: AtomicBool,
    /// Whether it has once tried to bring what is configured into the log.
    bootstrapped: AtomicBool,
    /// Whether it has seen every tenant at a version that serves.
    is_upgraded: AtomicBool,
    /// The term in which an operator wanted this node to lead.
    kept: AtomicU64,
    /// Whether the node drains.
    leaving: AtomicBool,
    ended: AtomicBool,
}

impl Cluster {
    /// Starts this node's replica of a cell, and puts it into `served` for the others' requests. Founding waits for all of them.
    async fn start<D: Disk + Clone>(
        site: Arc<Site>,
        cell: CellId,
        (nodes, decides): (Vec<NodeId>, u32),
        has_log: bool,
        disk: D,
        served: &OnceLock<Self>,
    ) -> Result<Self, JoinError> {
        let me = site.log.id();
        let voting = site.voting(&nodes);
        let founds = voting.first() == Some(&me) && (has_log || nobody_is_member(&*site.transport, cell, me, &voting).await);
        let otherwise = if founds { Otherwise::Found } else { Otherwise::Wait };
        let starting = site.consensus.spawn(site.log.start(cell, otherwise, Arc::new(Shelf::new(disk))));
        let group = starting.await.map_err(|_| JoinError::Runtime)??;
        let inner = Inner {
            me,
            nodes: ArcSwap::from_pointee(nodes),
            transport: Arc::clone(&site.transport),
            runtime: site.runtime.clone(),
            lookout: Arc::clone(&site.lookouts[place_of(cell).unwrap_or(0)]),
            site,
            clocks: Arc::new(clock::Clocks::new(me, group.clone())),
            forwarder: forward::Forwarder::default(),
            hints: Mutex::default(),
            group,
            decides,
            cell: OnceLock::new(),
            desks: OnceLock::new(),
            events: OnceLock::new(),
            texts: OnceLock::new(),
            adopt: OnceLock::new(),
            responses: OnceLock::new(),
            peers: Mutex::default(),
            depot: stores::Depot::default(),
            helm: leader_term::Helm::default(),
            barrier: catch_up::Barrier::default(),
            conditional: tokio::sync::Mutex::default(),
            goal: OnceLock::new(),
            caught_up: AtomicBool::new(false),
            bootstrapped: AtomicBool::new(false),
            is_upgraded: AtomicBool::new(false),
            kept: AtomicU64::new(0),
            leaving: AtomicBool::new(false),
            ended: AtomicBool::new(false),
        };
        let cluster = served.get_or_init(|| Self { inner: Arc::new(inner) }).clone();
        cluster.inner.site.note(&cluster);
        if founds {
            cluster.form().await;
        }
        Ok(cluster)
    }

    /// Makes all nodes but the gateways voters, before anything is acknowledged by one of them alone.
    async fn form(&self) {
        let Inner { me, group, .. } = &*self.inner;
        let nodes = self.voting();
        let mut told: Option<Instant> = None;
        loop {
            let status = group.status();
            // Nothing is known before the replica has read its own log. Half founded, the group would never get over this node's death.
            if nodes.len() == 1 || !status.voters.is_empty() && status.voters != [*me] && !status.is_joint {
                return;
            }
            if status.role == Role::Leader {
                match group.change_members(nodes.iter().copied().collect()).await {
                    Ok(()) => return tracing::info!(cell = group.cell().0, nodes = nodes.len(), "the cluster has formed"),
                    Err(error) if told.is_none_or(|at| at.elapsed() > TELL_EVERY) => {
                        told = Some(Instant::now());
                        tracing::info!("the cluster will form once every node is up: {error}");
                    }
                    Err(_) => {}
                }
            }
            sleep(AGAIN).await;
        }
    }

    /// A time that suits a near network, made to suit this cluster's.
    fn at_distance(&self, time: Duration) -> Duration {
        self.inner.site.distance.scale(time)
    }

    fn others(&self) -> Vec<NodeId> {
        self.inner.nodes.load().iter().copied().filter(|node| *node != self.inner.me).collect()
    }

    /// The listed nodes that are meant to vote.
    fn voting(&self) -> Vec<NodeId> {
        self.inner.site.voting(&self.inner.nodes.load())
    }

    fn other_voting(&self) -> Vec<NodeId> {
        self.voting().into_iter().filter(|node| *node != self.inner.me).collect()
    }

    fn is_gateway(&self, node: NodeId) -> bool {
        self.inner.transport.is_gateway(node)
    }

    /// A node's name in this node's configuration.
    #[must_use]
    pub fn name_of(&self, node: NodeId) -> Option<String> {
        self.inner.transport.name_of(node)
    }

    /// This node.
    #[must_use]
    pub fn me(&self) -> NodeId {
        self.inner.me
    }

    /// The cell.
    #[must_use]
    pub fn cell(&self) -> CellId {
        self.inner.group.cell()
    }

    /// Where this node's replica of the log stands.
    #[must_use]
    pub fn status(&self) -> tidegate_replica::Status {
        self.inner.group.status()
    }

    /// Behind which place this node keeps the log: 0 for all of it. What is before stands in snapshots.
    #[must_use]
    pub fn kept_behind(&self) -> tidegate_replica::Index {
        self.inner.group.kept_behind()
    }

    /// Whether inputs given to this node are taken by somebody.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        let Some(cell) = self.inner.cell.get() else { return false };
        let led = match cell.intake() {
            Intake::Open | Intake::NoNewContacts => true,
            Intake::Follows { .. } => {
                self.working_leader().is_some_and(|leader| leader != self.inner.me && !self.silent().contains(&leader))
            }
            _ => false,
        };
        led && self.why_unfit().is_none() && cell.why_void().is_none() && self.has_caught_up(cell) && self.is_past_its_start()
    }

    /// Whether this node is upgraded, and has learnt of the removals and erasures that it missed before it started. Once true, it stays true.
    pub fn is_past_its_start(&self) -> bool {
        let has_log =
            self.inner.caught_up.load(Ordering::Acquire) || self.inner.cell.get().is_some_and(|cell| self.has_caught_up(cell));
        has_log && self.inner.is_upgraded.load(Ordering::Acquire) && self.knows_grants() && self.inner.depot.is_current()
    }

    fn is_leaving(&self) -> bool {
        self.inner.leaving.load(Ordering::Acquire) || self.has_ended()
    }

    /// Gives the lead to another node: to this one, or to whoever takes it. False when nobody did, or this node did not lead.
    pub async fn hand_over(&self, to: Option<NodeId>) -> bool {
        let silent = self.silent();
        let heirs = match to {
            Some(heir) => vec![heir],
            None => self.other_voting().into_iter().filter(|node| !silent.contains(node)).collect(),
        };
        for heir in heirs {
            match self.inner.group.transfer(heir).await {
                Ok(()) => {}
                Err(ChangeError::NotLeader { .. }) => return false,
                Err(error) => {
                    tracing::info!(%heir, "it did not become leader: {error}");
                    continue;
                }
            }
            if timeout(self.at_distance(HAND_OVER), self.replaced(self.inner.me)).await.is_ok() {
                return true;
            }
        }
        false
    }
}

// For the router's other crates only.
impl Cluster {
    /// Starts the cell on the replicated log; blocks.
    pub fn start_cell<D: Disk + Clone>(
        &self,
        mut config: CellConfig,
        disk: D,
        sink: Box<dyn CellSink>,
    ) -> Result<(CellHandle, RecoveryReport), StartError> {
        let Inner { me, site, group, clocks, .. } = &*self.inner;
        config.source = Arc::new(clock::Majority(Arc::clone(&config.source), Arc::clone(clocks)));
        let files = Arc::new(GroupFiles::new(group.clone(), site.log.files()));
        let log_files = Arc::clone(&files);
        let (place, runtime) = ((*me, group.clone(), Arc::clone(clocks)), site.consensus.clone());
        let cluster = Arc::downgrade(&self.inner);
        config.fetch_key = Some(Arc::new(move |tenant, input| Self { inner: cluster.upgrade()? }.fetch_key_for(tenant, input)));
        Cell::start_replica(config, *me, disk, sink, files, move |after| {
            Ok(Box::new(Replicated::new(place, log_files, after, runtime)?))
        })
    }

    /// The cell and what stands around it are there: the node speaks to the others from now on.
    pub fn attach(&self, cell: CellHandle, desks: Box<dyn Desks>, events: Option<Events>, texts: Box<dyn Texts>) {
        if let Some(events) = events {
            let _first = self.inner.events.set(events).is_ok();
        }
        self.start_forwarding(&cell.gauges());
        // Once, by the node that starts.
        let _first = (self.inner.cell.set(cell).is_ok(), self.inner.desks.set(desks).is_ok(), self.inner.texts.set(texts).is_ok());
        for peer in self.others() {
            self.inner.site.consensus.spawn(self.clone().keep_telling(peer));
        }
        self.inner.runtime.spawn(self.clone().keep_ringing());
        self.inner.runtime.spawn(self.clone().keep_comparing());
        self.inner.runtime.spawn(self.clone().keep_comparing_shelves());
        self.inner.site.consensus.spawn(self.clone().keep_looking());
        self.inner.runtime.spawn(self.clone().keep_members());
        self.inner.runtime.spawn(self.clone().upgrade_tenants());
        self.inner.runtime.spawn(self.clone().keep_versions());
    }

    /// Who takes over seats that no node has a desk of.
    pub fn adopt_with(&self, adopt: Adopt) {
        let _first = self.inner.adopt.set(adopt).is_ok();
    }

    /// Hands seats over whose desks have gone with their node.
    pub fn adopt(&self, tenant: TenantId, seats: &[SeatId]) {
        let mut moved = self.inner.site.moved.lock();
        moved.retain(|(of, seat)| *of != tenant || !seats.contains(seat));
        drop(moved);
        if let Some(adopt) = self.inner.adopt.get() {
            adopt(tenant, seats);
        }
    }

    /// Whether that is so of all cells of this node.
    pub fn are_all_ready(&self) -> bool {
        self.inner.site.cells().all(|cell| cell.is_some_and(|cell| cell.is_ready()))
    }

    /// The transcripts of all cells of this node that run.
    pub fn all_transcripts(&self) -> Vec<Arc<tidegate_cell::transcript::Transcripts>> {
        self.inner.site.cells().filter_map(|cell| Some(cell?.inner.cell.get()?.transcripts())).collect()
    }

    /// What is configured stands in the log, as far as it could be brought there: nobody's readiness waits for it any more.
    pub fn end_bootstrap(&self) {
        self.inner.bootstrapped.store(true, Ordering::Release);
    }

    /// Whether this node leads and takes inputs.
    pub fn leads(&self) -> bool {
        self.inner.cell.get().is_some_and(peers::leads)
    }

    /// The same for whoever asks often and must not keep the cluster alive.
    pub fn leading(&self) -> Arc<dyn Fn() -> bool + Send + Sync> {
        let inner = Arc::downgrade(&self.inner);
        Arc::new(move || inner.upgrade().is_some_and(|inner| Self { inner }.leads()))
    }

    /// The node drains: nobody gives it a lead from now on.
    pub fn begin_to_leave(&self) {
        self.inner.leaving.store(true, Ordering::Release);
    }

    /// Whether the node has left.
    pub fn has_ended(&self) -> bool {
        self.inner.ended.load(Ordering::Acquire)
    }

    /// The text of a policy that another node has.
    pub async fn policy_text(&self, hash: [u8; 32]) -> Option<String> {
        for peer in self.others() {
            if let Some(Answer::Policy(Some(text))) = self.ask(peer, &Question::Policy(hash)).await {
                return Some(text);
            }
        }
        None
    }

    /// Gives the others the text of a policy before its entry, which has its hash alone. Returns once a majority has it, or all have answered:
    /// the others fetch it later.
    pub async fn spread_text(&self, text: &str) {
        let (others, question) = (self.other_voting(), Question::Text(text.to_owned()));
        let answers: FuturesUnordered<_> = others.iter().map(|peer| self.ask(*peer, &question)).collect();
        let kept = answers.filter(|answer| std::future::ready(*answer == Some(Answer::Noted)));
        kept.take(others.len().div_ceil(2)).count().await;
    }

    /// Items whose bodies this node does not have, because it was given its state by another one.
    pub async fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        for peer in self.others() {
            let question = Question::Transcript(tenant, conversation, after, max);
            if let Some(Answer::Transcript(Some(items))) = self.ask(peer, &question).await {
                let read =
                    |item: messages::Written| TranscriptItem { n: item.n, at: item.at, item: item.item, body: item.body.into() };
                return Ok(items.into_iter().map(read).collect());
            }
        }
        Err(PortError::AskAgain { leader: None })
    }

    /// The node goes: its part in the log ends, cleanly. Behind the cell's own end.
    pub async fn leave(&self) {
        if !self.inner.ended.swap(true, Ordering::AcqRel) {
            // Its replica votes on until the last cell has gone.
            self.inner.group.set_eligible(false);
            if let Some(records) = self.inner.depot.records.get() {
                records.close(self).await;
            }
            self.inner.site.leave().await;
        }
    }
}

impl std::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster").field("me", &self.inner.me).field("group", &self.inner.group).finish_non_exhaustive()
    }
}

/// Whether every other node is there and none belongs to a group: only then a new one may be founded. A node whose disk was lost hears
/// here that there is one already.
async fn nobody_is_member(transport: &dyn Transport, cell: CellId, me: NodeId, nodes: &[NodeId]) -> bool {
    let mut told: Option<Instant> = None;
    let mut asked: VecDeque<NodeId> = nodes.iter().copied().filter(|node| *node != me).collect();
    while let Some(peer) = asked.pop_front() {
        let request = Request { service: ServiceId::Control, cell, body: messages::write(&Question::Member) };
        let answer = transport.request(peer, request, Millis(1_000)).await;
        match answer.ok().and_then(|answer| messages::read(&answer).ok()) {
            Some(Answer::Member(true)) => return false,
            Some(_) => {}
            None => {
                // Another one may know of the group.
                asked.push_back(peer);
                if told.is_none_or(|at| at.elapsed() > TELL_EVERY) {
                    told = Some(Instant::now());
                    tracing::info!(node = %peer, "this log is new: waiting for the other nodes to form the cluster");
                }
                sleep(AGAIN).await;
            }
        }
    }
    true
}

#[cfg(test)]
mod golden_check_tests;
#[cfg(test)]
mod golden_tests;
