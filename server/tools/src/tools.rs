//! [`Tools`]: the feature, which has each tenant's tools and, on the leader, their ledgers.

use crate::back_end::Failure;
use crate::ledger::{self, Ledger};
use crate::row::{Row, ToolCallState};
use crate::tool::Tool;
use crate::transcript::Transcript;
use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use serde_json::Value;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tidegate_feature::{Job, JobMonitor, Leader, RouteGroup};
use tidegate_model::port::BoxFuture;
use tidegate_model::{ConversationId, TenantId};
use tidegate_router::cluster::RecordStore;
use tidegate_router::documents::{Document, Documents};
use tidegate_router::node::Cells;
use tidegate_services::{Context, Feature, KeepsTenant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// Unless the quota `tool_writes_max` says otherwise.
const WRITES_MAX: u32 = 10_000;
/// A tenant's reads and proposals that are under way on one node.
const AT_ONCE_MAX: usize = 256;
/// How often a node looks whose rows it has to drive.
const SWEEP: Duration = Duration::from_millis(500);
/// How long a drain waits for writes that are out.
const DRAIN: Duration = Duration::from_secs(16);

/// The tools that a configuration file declares.
pub type FileTools = Vec<(TenantId, Arc<Tool>)>;

/// The tools of a node's tenants.
pub struct Tools {
    pub(crate) cells: Cells,
    pub(crate) documents: Arc<Documents>,
    pub(crate) records: RecordStore,
    pub(crate) leader: Arc<Leader>,
    keeps: KeepsTenant,
    /// Of the hashes in rows.
    pub(crate) key: [u8; 32],
    declared: RwLock<HashMap<TenantId, Declared>>,
    pub(crate) ledgers: Mutex<HashMap<TenantId, Arc<Ledger>>>,
    is_running: AtomicBool,
    /// Shared by the writes that are out.
    pub(crate) sending: Arc<tokio::sync::RwLock<()>>,
    pub(crate) counters: Counters,
    pub(crate) monitor: JobMonitor,
}

struct Declared {
    tools: Vec<Arc<Tool>>,
    writes_max: Option<u32>,
    under_way: Arc<Semaphore>,
}

#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) requests: AtomicU64,
    failures: AtomicU64,
    pub(crate) limited: AtomicU64,
}

impl Tools {
    /// No tenant has any until [`Self::set`].
    pub fn new(context: &Context) -> Arc<Self> {
        let cells = &context.cells;
        let tools = Arc::new(Self {
            cells: cells.clone(),
            documents: Arc::clone(&context.documents),
            records: context.records(),
            leader: Arc::clone(&context.leader),
            keeps: Arc::clone(&context.keeps),
            key: blake3::derive_key("tidegate tool calls 1", &context.secret),
            declared: RwLock::default(),
            ledgers: Mutex::default(),
            is_running: AtomicBool::new(false),
            sending: Arc::default(),
            counters: Counters::default(),
            monitor: context.monitor.clone(),
        });
        let export = |name: &'static str, help: &'static str, read: fn(&Self) -> u64| {
            let weak = Arc::downgrade(&tools);
            cells.first().gauges().export(name, help, move || weak.upgrade().map_or(0, |tools| read(&tools)));
        };
        export("tidegate_tool_requests_total", "Calls to the back ends of tools", |it| {
            it.counters.requests.load(Ordering::Relaxed)
        });
        export("tidegate_tool_failures_total", "Tool calls without a usable answer", |it| {
            it.counters.failures.load(Ordering::Relaxed)
        });
        export("tidegate_tool_limited_total", "Tool calls refused by a limit", |it| it.counters.limited.load(Ordering::Relaxed));
        export("tidegate_tool_awaiting_approval", "Writes that wait for a supervisor", |it| {
            it.rows_in(ToolCallState::AwaitingApproval)
        });
        export("tidegate_tool_in_doubt", "Writes that a supervisor must settle", |it| it.rows_in(ToolCallState::InDoubt));
        context.leader.respond_to(ledger::TOPIC, &tools, Self::respond);
        tools
    }

    /// Makes these the tenant's tools.
    pub fn set(&self, tenant: TenantId, tools: &[Arc<Tool>], writes_max: Option<u32>) {
        let mut declared = self.declared.write();
        let under_way = declared.remove(&tenant).map_or_else(|| Arc::new(Semaphore::new(AT_ONCE_MAX)), |before| before.under_way);
        if !tools.is_empty() {
            declared.insert(tenant, Declared { tools: tools.to_vec(), writes_max, under_way });
        }
    }

    /// In the order of their names.
    pub fn list(&self, tenant: TenantId) -> Vec<Arc<Tool>> {
        self.declared.read().get(&tenant).map(|own| own.tools.clone()).unwrap_or_default()
    }

    /// One of them.
    pub fn get(&self, tenant: TenantId, name: &str) -> Option<Arc<Tool>> {
        self.declared.read().get(&tenant)?.tools.iter().find(|tool| tool.settings.name == name).cloned()
    }

    async fn run(self: Arc<Self>, mut caught_up: watch::Receiver<bool>, with_rows: Arc<Mutex<BTreeSet<TenantId>>>) {
        struct Running(Arc<Tools>);
        impl Drop for Running {
            fn drop(&mut self) {
                self.0.stop();
            }
        }
        if caught_up.wait_for(|is_so| *is_so).await.is_err() {
            return;
        }
        let stored = self.documents.tenants_with::<Row>();
        with_rows.lock().extend(stored);
        let _running = Running(Arc::clone(&self));
        self.is_running.store(true, Ordering::Release);
        loop {
            self.end_lost_ledgers();
            let tenants: BTreeSet<TenantId> = with_rows.lock().clone();
            let opening: Vec<_> = tenants.into_iter().map(|tenant| self.ledger(tenant)).collect();
            join_all(opening).await;
            tokio::time::sleep(SWEEP).await;
        }
    }

    fn stop(&self) {
        self.is_running.store(false, Ordering::Release);
        self.end_lost_ledgers();
    }

    fn end_lost_ledgers(&self) {
        self.ledgers.lock().retain(|tenant, ledger| {
            let stays = self.term(*tenant) == Some(ledger.term);
            if !stays {
                ledger.end();
            }
            stays
        });
    }

    /// The term in which this node decides on the tenant's rows; 0 on a standalone node.
    pub(crate) fn term(&self, tenant: TenantId) -> Option<u64> {
        (self.is_running.load(Ordering::Acquire) && (self.keeps)(tenant) && !self.cells.is_deleted(tenant)).then_some(())?;
        let Some(cluster) = self.cells.first().cluster() else { return Some(0) };
        let status = cluster.status();
        (status.leader == Some(cluster.me())).then_some(status.term.0)
    }

    /// Whether the tenant has a tool that writes, or has ever used one.
    pub(crate) fn has_writes(&self, tenant: TenantId) -> bool {
        self.documents.ever_had::<Row>(tenant) || self.list(tenant).iter().any(|tool| tool.settings.write.is_some())
    }

    pub(crate) fn writes_max(&self, tenant: TenantId) -> usize {
        self.declared.read().get(&tenant).and_then(|own| own.writes_max).unwrap_or(WRITES_MAX) as usize
    }

    pub(crate) fn permit(&self, tenant: TenantId) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.declared.read().get(&tenant)?.under_way).try_acquire_owned().ok()
    }

    pub(crate) fn transcript(&self, tenant: TenantId, conversation: ConversationId) -> Transcript {
        Transcript { cells: self.cells.clone(), tenant, conversation }
    }

    pub(crate) fn report(&self, tenant: TenantId, tool: &Tool, failure: &Failure) {
        count(&self.counters.failures);
        tracing::warn!("tenant {}: the tool {} failed: {failure}", tenant.0, tool.settings.name);
    }

    fn rows_in(&self, state: ToolCallState) -> u64 {
        let ledgers: Vec<_> = self.ledgers.lock().values().cloned().collect();
        ledgers.iter().map(|ledger| ledger.rows.lock().values().filter(|row| row.state == state).count() as u64).sum()
    }
}

impl Feature for Tools {
    fn routes() -> RouteGroup<Self> {
        crate::routes::all()
    }

    /// Drives the open rows of the tenants that this node leads.
    fn jobs(self: Arc<Self>, context: &Context) -> Vec<Job> {
        let with_rows = Arc::new(Mutex::new(BTreeSet::<TenantId>::new()));
        let arrived = Arc::clone(&with_rows);
        self.documents.watch(move |tenant, kind| arrived.lock().extend((kind == Row::KIND).then_some(tenant)));
        let state = (self, context.caught_up.clone(), with_rows);
        vec![Job::new("tools", state, |(tools, caught_up, with_rows)| tools.run(caught_up, with_rows))]
    }

    /// Waits for the writes that are out, so that a drain leaves none in doubt, and sends no more.
    fn finish(self: Arc<Self>) -> BoxFuture<()> {
        Box::pin(async move {
            let _exclusive = tokio::time::timeout(DRAIN, self.sending.write()).await;
            self.stop();
        })
    }
}

pub(crate) fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}

/// 32 hexadecimal digits.
pub(crate) fn digest(key: &[u8; 32], parts: &Value) -> String {
    data_encoding::HEXLOWER.encode(&blake3::keyed_hash(key, parts.to_string().as_bytes()).as_bytes()[..16])
}
