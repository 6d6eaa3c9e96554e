//! One node: a cell, the live halves around it, and the ports that channels and operators use.
//!
//! ```text
//! Node::start(config, disk) ── Live::new ─ Cell::start(sink) ─ Live::start ─ bootstrap ──> NodeHandle
//! NodeHandle: Ingress, SeatPort (channels) · policy, roster, status, drain (HTTP, binary)
//! ```
//!
//! Bootstrapping brings a tenant's accounts, policy and agents into the log as entries, and only those that the log does not
//! have: what an operator changed later is not undone by a restart. It refuses to know sockets, files of configuration and the
//! environment: `src/` reads those. Every await here runs on the runtime that is given to [`Node::start`].

mod accounts;
pub(crate) mod archive;
pub(crate) mod blocking;
mod bootstrap;
mod catalogue;
mod cells;
mod config;
mod conversation;
mod delivery;
pub(crate) mod erase;
mod event_ids;
mod events;
pub(crate) mod growth;
pub(crate) mod lifecycle;
mod members;
mod places;
mod policy;
pub(crate) mod ports;
pub(crate) mod removal;
mod returning;
pub(crate) mod seat_views;
pub(crate) mod sent;
pub(crate) mod tasks;
pub(crate) mod tenants;
pub(crate) mod transfer;
mod version;
mod watchers;

pub use accounts::AccountStatus;
pub use bootstrap::{BootstrapError, TenantConfig};
pub use cells::Cells;
pub use config::{Node, NodeConfig};
pub use conversation::{Conversation, Subscription};
pub use erase::Erased;
pub use events::EVENT_STREAMS_MAX;
pub use policy::{ActivateError, ActivePolicy, IfActive, PolicyText};
pub use tasks::TaskData;
pub use tenants::CreateTenantError;

pub use archive::{ReadRights, Reader};
pub use blocking::{block_with, is_any_blocked};
pub use erase::{erase_conversation, tickets_in};
pub use growth::grow_tenant;
pub use lifecycle::{recheck_connections, refuse_inactive_with};
pub use removal::{delete_state, remove_stored};
pub use seat_views::{separate_holders_with, watch_with_lists};
pub use sent::report_sent_to;
pub use tasks::{WithOwnId, body_with_own_id, own_id_in};
pub use tenants::can_reserve_conversations;
pub use transfer::save_webhooks;
pub use transfer::{ReadOtherShard, former_events, keep_policy_text, read_other_shards_with, remove_departed, reserve_home};
pub use {archive::Archive, events::News};

use crate::actors::dispatch::Outputs;
use crate::actors::{EventJumps, Live, LiveError};
use crate::admission::Admission;
use crate::traces::{Leads, Traces, TracesError};
use crate::webhook::{HookError, Webhooks};
use arc_swap::ArcSwapOption;
use policy::PolicyTexts;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tidegate_cell::cell::{
    CellConfig, CellHandle, CellSink, DrainError, Drained, EntryTap, Intake, RecoveryReport, StartError, TenantSeed,
};
use tidegate_cell::gauge::Gauges;
use tidegate_cluster::{Cluster, JoinError, NotesError};
use tidegate_core::Tenant;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::input::Input;
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_store::events::{Events, EventsError};
use tidegate_store::keys::{KEYS_MAX, Keys};
use tokio::time::{Instant, timeout_at};

/// Reads of transcripts under way at once: each may go to the disk.
const READS_MAX: usize = 1_024;
/// How long whoever shows how the node stands waits for the thread that decides, all tenants together.
pub const GLANCE: Duration = Duration::from_millis(500);
/// How long a drain waits for providers that have not answered yet; what is open then is emitted again at the next start.
const OUTBOX_GRACE: Duration = Duration::from_secs(15);

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeError {
    /// The cell.
    #[error("the cell did not start")]
    Cell(#[from] StartError),
    /// Its events.
    #[error(transparent)]
    Events(#[from] EventsError),
    /// Its webhooks.
    #[error(transparent)]
    Webhooks(#[from] HookError),
    /// Its place among other nodes.
    #[error(transparent)]
    Join(#[from] JoinError),
    /// What it keeps for all of them.
    #[error(transparent)]
    Notes(#[from] NotesError),
    /// Its traces.
    #[error(transparent)]
    Traces(#[from] TracesError),
    /// Keys that are not for such a node.
    #[error("standalone and cluster nodes store keys differently, and these keys are of the other kind")]
    Keys,
    /// The supervision tree.
    #[error(transparent)]
    Live(#[from] LiveError),
    /// A tenant.
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    /// The runtime ended while the node started.
    #[error("the runtime stopped while the node was starting")]
    Runtime,
}

/// A running node's part in one cell; all of them are [`Cells`]. Cheap to clone; the last one to go closes the intake.
#[derive(Clone)]
pub struct NodeHandle {
    inner: Arc<Inner>,
}

/// See [`NodeHandle::downgrade`].
#[derive(Clone)]
pub(crate) struct WeakNode(Weak<Inner>);

impl WeakNode {
    /// The node, while somebody else holds it.
    pub fn upgrade(&self) -> Option<NodeHandle> {
        self.0.upgrade().map(|inner| NodeHandle { inner })
    }
}

impl crate::traces::Cells for WeakNode {
    fn tenants(&self) -> Vec<TenantId> {
        self.upgrade().map(|node| node.cell().status().tenants).unwrap_or_default()
    }

    fn of(&self, tenant: TenantId) -> Option<CellHandle> {
        Some(self.upgrade()?.at(tenant).cell().clone())
    }
}

struct Inner {
    name: String,
    cell: CellHandle,
    live: Live,
    gauges: Gauges,
    runtime: tokio::runtime::Handle,
    reads: Arc<tokio::sync::Semaphore>,
    /// For reads of the history.
    lookups: Arc<tokio::sync::Semaphore>,
    texts: PolicyTexts,
    catalogues: catalogue::Catalogues,
    files: std::sync::OnceLock<std::sync::Weak<tidegate_store::blobs::FileCounts>>,
    events: Option<Events>,
    event_jumps: Option<EventJumps>,
    streams: Arc<crate::shares::Shares>,
    webhooks: ArcSwapOption<Webhooks>,
    has_webhooks: bool,
    traces: Option<Traces>,
    cluster: Option<Cluster>,
    /// The node's parts in all cells, when it has several.
    siblings: OnceLock<Arc<[WeakNode]>>,
    keys: Option<Keys>,
    forget_files: OnceLock<ForgetFiles>,
    remove_files: OnceLock<removal::RemoveFiles>,
    check_active: OnceLock<lifecycle::CheckActive>,
    on_sent: OnceLock<sent::OnSent>,
    accounts: OnceLock<accounts::Reporter>,
    admission: OnceLock<Arc<Admission>>,
    archive: OnceLock<Arc<dyn Archive>>,
    blocklist: OnceLock<blocking::Blocklist>,
    beside_lists: OnceLock<seat_views::SeatVersion>,
    holder_changes: OnceLock<seat_views::HolderChanges>,
    other_shards: OnceLock<transfer::ReadOtherShard>,
    draining: AtomicBool,
    started: Instant,
    recovery: RecoveryReport,
}

/// Removes the files of conversations.
pub(crate) type ForgetFiles = Box<dyn Fn(TenantId, Vec<ConversationId>) -> BoxFuture<std::io::Result<()>> + Send + Sync>;

impl Drop for Inner {
    fn drop(&mut self) {
        self.live.close();
    }
}

/// Starts a cell on its log; blocks.
type StartCell = Box<dyn FnOnce(CellConfig, Box<dyn CellSink>) -> Result<(CellHandle, RecoveryReport), StartError> + Send>;

/// Neither generic nor `async`, so that the actors are compiled once, here, and not in every crate that starts a node.
#[inline(never)]
fn start_with(
    config: NodeConfig,
    runtime: &tokio::runtime::Handle,
    member: Option<members::Member>,
    start_cell: StartCell,
) -> BoxFuture<Result<NodeHandle, NodeError>> {
    let handle = runtime.clone();
    // On the given runtime from the first step: actors are spawned where the node lives.
    let starting = runtime.spawn(async move {
        let NodeConfig { name, mut cell, live, tenants, push, policy_texts, events, webhooks, traces, keys } = config;
        cell.tenants = tenants.iter().map(|tenant| TenantSeed { id: tenant.id, limits: tenant.limits }).collect();
        let (cluster, sealer, tenants) = match member {
            Some(members::Member { cluster, sealer, everybody }) => (Some(cluster), sealer, everybody),
            None => (None, None, tenants.into()),
        };
        let gauges = cell.gauges.clone();
        if keys.as_ref().is_some_and(|keys| keys.is_shared() != cluster.is_some()) {
            return Err(NodeError::Keys);
        }
        let webhooks = webhooks.filter(|_| events.is_some());
        if let (Some(cluster), Some(config)) = (&cluster, &webhooks) {
            cluster.open_hooks(&config.directory)?;
        }
        if let (Some(cluster), Some(keys)) = (&cluster, &keys) {
            cluster.keep_keys(keys.clone(), &gauges);
        }
        if let Some(keys) = &keys {
            cell.sealer = Some(sealer.unwrap_or_else(|| Arc::new(keys.clone())));
            let counted = keys.clone();
            gauges.register("keys", u64::from(KEYS_MAX), move || Some(counted.len()));
        }
        // The node is made from its cell, so the cell learns of it later.
        let started_node = Arc::new(OnceLock::<WeakNode>::new());
        let weak = Arc::clone(&started_node);
        cell.find_number = Some(Arc::new(move |tenant, conversation| weak.get()?.upgrade()?.find_number(tenant, conversation)));
        let event_jumps = live.event_jumps.clone();
        let live = Live::new(live, &gauges);
        for (key, channel) in push {
            live.register_push(key, channel);
        }
        let sink = Box::new(live.sink());
        let traces = match traces {
            Some(config) => {
                let accounts =
                    tenants.iter().flat_map(|tenant| tenant.accounts.iter().map(|(id, p)| ((tenant.id, *id), p.name.clone())));
                // Among several nodes whoever leads tells: he has every moment of a contact, wherever its people are.
                let leads: Leads = match &cluster {
                    Some(cluster) => cluster.leading(),
                    None => Arc::new(|| true),
                };
                let (traces, tap) = Traces::new(config, accounts.collect(), &gauges, leads)?;
                cell.passages = Some(tap);
                Some(traces)
            }
            None => None,
        };
        let started = handle.spawn_blocking(move || {
            let events = events.map(|config| Events::open(config, &cell.gauges)).transpose()?;
            cell.events = events.clone().map(|events| Arc::new(events) as Arc<dyn EntryTap>);
            match start_cell(cell, sink) {
                Ok((cell, recovery)) => Ok((cell, recovery, events)),
                Err(error) => {
                    if let Some(events) = events {
                        events.close();
                    }
                    Err(NodeError::from(error))
                }
            }
        });
        let (cell, recovery, events) = started.await.map_err(|_| NodeError::Runtime)??;
        live.start(cell.clone()).await?;
        if let Some(cluster) = &cluster {
            live.join(cluster.clone());
        }
        let reads = crate::gauges::semaphore(&gauges, "transcript_reads", READS_MAX);
        let streams = crate::shares::Shares::new(&gauges, "event_streams", EVENT_STREAMS_MAX);
        let inner = Inner {
            name,
            cell,
            live,
            gauges,
            runtime: handle,
            reads,
            lookups: Arc::new(tokio::sync::Semaphore::new(archive::LOOKUPS_MAX)),
            texts: PolicyTexts::new(policy_texts),
            catalogues: catalogue::Catalogues::default(),
            files: std::sync::OnceLock::new(),
            events,
            event_jumps,
            streams,
            webhooks: ArcSwapOption::empty(),
            has_webhooks: webhooks.is_some(),
            traces,
            cluster,
            siblings: OnceLock::new(),
            keys,
            forget_files: OnceLock::new(),
            remove_files: OnceLock::new(),
            check_active: OnceLock::new(),
            on_sent: OnceLock::new(),
            accounts: OnceLock::new(),
            admission: OnceLock::new(),
            archive: OnceLock::new(),
            blocklist: OnceLock::new(),
            beside_lists: OnceLock::new(),
            holder_changes: OnceLock::new(),
            other_shards: OnceLock::new(),
            draining: AtomicBool::new(false),
            started: Instant::now(),
            recovery,
        };
        let node = NodeHandle { inner: Arc::new(inner) };
        started_node.get_or_init(|| node.downgrade());
        node.count_contacts();
        if node.cluster().is_some() {
            if let Some(config) = webhooks {
                node.inner.runtime.spawn(delivery::follow(node.downgrade(), config));
            }
            if let Some(traces) = &node.inner.traces {
                traces.start(node.downgrade());
            }
            node.look_after_members(tenants);
            return Ok(node);
        }
        for tenant in tenants.iter() {
            if let Err(error) = bootstrap::bootstrap(&node, tenant.clone()).await {
                // A node that does not serve all it was told to serve is not half started.
                let _ended = node.drain().await;
                return Err(error.into());
            }
        }
        if let Some(traces) = &node.inner.traces {
            traces.start(node.downgrade());
        }
        if let Some(config) = webhooks
            && let Err(error) = node.deliver(config).await
        {
            let _ended = node.drain().await;
            return Err(error.into());
        }
        Ok(node)
    });
    Box::pin(async move { starting.await.map_err(|_| NodeError::Runtime)? })
}

impl NodeHandle {
    /// The node's name.
    pub fn name(&self) -> &str {
        &self.inner.name
    }

    /// The cell.
    pub fn cell(&self) -> &CellHandle {
        &self.inner.cell
    }

    /// The live halves.
    pub fn live(&self) -> &Live {
        &self.inner.live
    }

    /// The node's traces, if it sends any.
    pub fn traces(&self) -> Option<&Traces> {
        self.inner.traces.as_ref()
    }

    /// The node's admission control, if it has one.
    pub fn admission(&self) -> Option<&Arc<Admission>> {
        self.inner.admission.get()
    }

    /// A view of the node that does not keep it alive.
    pub(crate) fn downgrade(&self) -> WeakNode {
        WeakNode(Arc::downgrade(&self.inner))
    }

    /// Every queue of the node.
    pub fn gauges(&self) -> &Gauges {
        &self.inner.gauges
    }

    /// What the start found in the log.
    pub fn recovery(&self) -> &RecoveryReport {
        &self.inner.recovery
    }

    /// Makes the counts of files part of the node's metrics; once.
    pub(crate) fn count_files(&self, counts: &Arc<tidegate_store::blobs::FileCounts>) {
        let _already = self.inner.files.set(Arc::downgrade(counts));
    }

    /// Counts of files, when the node keeps any.
    pub fn file_counts(&self) -> Option<Arc<tidegate_store::blobs::FileCounts>> {
        self.inner.files.get()?.upgrade()
    }

    /// How long the node has been up.
    pub fn uptime(&self) -> Duration {
        self.inner.started.elapsed()
    }

    /// Whether a tenant lives here, or has moved from here to another cell of this shard.
    pub fn has_tenant(&self, tenant: TenantId) -> bool {
        self.inner.cell.knows(tenant) && !self.has_left(tenant)
    }

    /// Whether the node takes inputs from everybody: not draining, log writable.
    pub fn is_ready(&self) -> bool {
        let taken = || match &self.inner.cluster {
            Some(cluster) => cluster.is_ready(),
            None => matches!(self.inner.cell.intake(), Intake::Open | Intake::NoNewContacts),
        };
        !self.is_draining() && taken()
    }

    /// Fails while a cluster node that has just started may still have what was removed or erased without it.
    ///
    /// # Errors
    /// [`PortError::Busy`].
    pub fn check_past_start(&self, tenant: TenantId) -> Result<(), PortError> {
        let is_past = self.at(tenant).inner.cluster.as_ref().is_none_or(|cluster| cluster.is_past_its_start());
        if is_past { Ok(()) } else { Err(PortError::Busy { retry_after: tidegate_model::Millis(250) }) }
    }

    /// Whether a drain has begun.
    pub fn is_draining(&self) -> bool {
        self.inner.draining.load(Ordering::Acquire)
    }

    /// Submits any input; resolves once it is durable and decided.
    pub fn submit(&self, tenant: TenantId, input: &Input<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        match &self.inner.cluster {
            Some(cluster) => cluster.submit(tenant, input),
            None => Box::pin(self.inner.cell.submit(tenant, input)),
        }
    }

    /// Runs `f` on a tenant's machine between two batches, in whichever cell it is.
    pub fn query<R: Send + 'static>(
        &self,
        tenant: TenantId,
        f: impl FnOnce(&Tenant) -> R + Send + 'static,
    ) -> impl Future<Output = Result<R, PortError>> + Send + 'static {
        self.at(tenant).inner.cell.query(tenant, f)
    }

    /// As [`Self::query`], given up at `until`: whoever shows how a node stands must be answered while nothing is decided, too.
    pub async fn glance<R: Send + 'static>(
        &self,
        tenant: TenantId,
        until: Instant,
        f: impl FnOnce(&Tenant) -> R + Send + 'static,
    ) -> Option<R> {
        timeout_at(until, self.query(tenant, f)).await.ok()?.ok()
    }

    /// Notes that a drain has begun: readiness goes down at once, so that balancers turn away before the intake closes.
    pub fn begin_drain(&self) -> bool {
        if let Some(events) = &self.inner.events {
            events.end_streams();
        }
        if let Some(cluster) = self.cluster() {
            cluster.begin_to_leave();
        }
        !self.inner.draining.swap(true, Ordering::AcqRel)
    }

    /// Drains the node: no new attempts at providers, results of those under way are logged, the intake closes, everything
    /// taken is decided and answered, a snapshot is written, actors end.
    ///
    /// # Errors
    /// As [`CellHandle::drain`].
    pub async fn drain(&self) -> Result<Drained, DrainError> {
        self.begin_drain();
        self.inner.live.stop_attempts();
        self.end_delivery().await;
        if let Some(cluster) = self.cluster().filter(|cluster| cluster.leads()) {
            // Nobody waits for an election then.
            cluster.hand_over(None).await;
        }
        let grace = Instant::now() + OUTBOX_GRACE;
        while !self.inner.live.is_quiet() && Instant::now() < grace {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let cell = self.inner.cell.clone();
        let events = self.inner.events.clone();
        let drained = self.inner.runtime.spawn_blocking(move || {
            let drained = cell.drain();
            // Behind the last snapshot, which asks them to be durable.
            if let Some(events) = events {
                events.close();
            }
            drained
        });
        let drained = drained.await;
        if let Some(traces) = &self.inner.traces {
            // Behind the last output of the cell.
            traces.stop().await;
        }
        self.inner.live.stop().await;
        if let Some(cluster) = self.cluster() {
            cluster.leave().await;
        }
        drained.unwrap_or_else(|_| Err(DrainError::Broken("the drain thread stopped".to_owned())))
    }

    /// A cell's items, decisions, agents' notices and ended contacts from now on.
    pub fn subscribe(&self) -> tokio::sync::broadcast::Receiver<Outputs> {
        self.live().subscribe()
    }
}
