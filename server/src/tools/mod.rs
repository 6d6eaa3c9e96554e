//! A tenant's tools: calls to its own systems that look something up for a verified customer, or change something.
//!
//! ```text
//! read:   calls ─ back_end ─ a step in the transcript
//! write:  calls ─ quote ─ ledger, on the leader ─ driver: proposed ─ confirmed or approved ─ sent ─ done, failed or in doubt
//! ```
//!
//! [`Tools`] is a node's part. A model or an agent only names a tool and its arguments. The code here adds the customer, takes the
//! amount from the back end, asks the question and reads the answer.

mod argument;
mod back_end;
mod calls;
mod driver;
mod ledger;
mod mcp;
mod routes;
mod row;
mod settings;
mod step;
mod text;
mod tool;
mod transcript;

pub(crate) use argument::{ToolArgument, ToolArgumentType};
pub(crate) use back_end::test;
pub(crate) use calls::{Call, Started, ToolError};
pub(crate) use ledger::PASSED;
pub(crate) use routes::describe;
pub(crate) use row::ToolCallState;
pub(crate) use settings::ToolSettings;
pub(crate) use text::{Language, ToolText};
pub(crate) use tool::Tool;

use back_end::Failure;
use futures_util::future::join_all;
use ledger::Ledger;
use parking_lot::{Mutex, RwLock};
use row::Row;
use serde_json::Value;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tidegate_feature::internal::{Job, JobMonitor};
use tidegate_model::{ConversationId, TenantId};
use tidegate_router::documents::{Document, Documents};
use tidegate_router::node::Cells;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use transcript::Transcript;

/// Unless the quota `tool_writes_max` says otherwise.
const WRITES_MAX: u32 = 10_000;
/// A tenant's reads and proposals that are under way on one node.
const AT_ONCE_MAX: usize = 256;
/// How often a node looks whose rows it has to drive.
const SWEEP: Duration = Duration::from_millis(500);
/// How long a drain waits for writes that are out.
const DRAIN: Duration = Duration::from_secs(16);

/// The tools that a configuration file declares.
pub(crate) type FileTools = Vec<(TenantId, Arc<Tool>)>;

/// The tools of a node's tenants.
pub(crate) struct Tools {
    cells: Cells,
    documents: Arc<Documents>,
    /// Whether this shard may change a tenant's documents.
    keeps: Box<dyn Fn(TenantId) -> bool + Send + Sync>,
    /// Of the hashes in rows.
    key: [u8; 32],
    declared: RwLock<HashMap<TenantId, Declared>>,
    ledgers: Mutex<HashMap<TenantId, Arc<Ledger>>>,
    is_running: AtomicBool,
    /// Shared by the writes that are out.
    sending: Arc<tokio::sync::RwLock<()>>,
    counters: Counters,
    monitor: JobMonitor,
}

struct Declared {
    tools: Vec<Arc<Tool>>,
    writes_max: Option<u32>,
    under_way: Arc<Semaphore>,
}

#[derive(Default)]
struct Counters {
    requests: AtomicU64,
    failures: AtomicU64,
    limited: AtomicU64,
}

impl Tools {
    pub(crate) fn new(
        cells: &Cells,
        documents: &Arc<Documents>,
        node_secret: &[u8],
        keeps: impl Fn(TenantId) -> bool + Send + Sync + 'static,
        monitor: &JobMonitor,
    ) -> Arc<Self> {
        let tools = Arc::new(Self {
            cells: cells.clone(),
            documents: Arc::clone(documents),
            keeps: Box::new(keeps),
            key: blake3::derive_key("tidegate tool calls 1", node_secret),
            declared: RwLock::default(),
            ledgers: Mutex::default(),
            is_running: AtomicBool::new(false),
            sending: Arc::default(),
            counters: Counters::default(),
            monitor: monitor.clone(),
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
        tools
    }

    /// Makes these the tenant's tools.
    pub(crate) fn set(&self, tenant: TenantId, tools: &[Arc<Tool>], writes_max: Option<u32>) {
        let mut declared = self.declared.write();
        let under_way = declared.remove(&tenant).map_or_else(|| Arc::new(Semaphore::new(AT_ONCE_MAX)), |before| before.under_way);
        if !tools.is_empty() {
            declared.insert(tenant, Declared { tools: tools.to_vec(), writes_max, under_way });
        }
    }

    /// In the order of their names.
    pub(crate) fn list(&self, tenant: TenantId) -> Vec<Arc<Tool>> {
        self.declared.read().get(&tenant).map(|own| own.tools.clone()).unwrap_or_default()
    }

    pub(crate) fn get(&self, tenant: TenantId, name: &str) -> Option<Arc<Tool>> {
        self.declared.read().get(&tenant)?.tools.iter().find(|tool| tool.settings.name == name).cloned()
    }

    /// Drives the open rows of the tenants that this node leads. Start it once the tools are in force.
    pub(crate) fn job(self: &Arc<Self>, caught_up: watch::Receiver<bool>) -> Job {
        let with_rows = Arc::new(Mutex::new(BTreeSet::<TenantId>::new()));
        let arrived = Arc::clone(&with_rows);
        self.documents.watch(move |tenant, kind| arrived.lock().extend((kind == Row::KIND).then_some(tenant)));
        Job::new("tools", (Arc::clone(self), caught_up, with_rows), |(tools, caught_up, with_rows)| tools.run(caught_up, with_rows))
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

    /// Waits for the writes that are out, so that a drain leaves none in doubt, and sends no more.
    pub(crate) async fn finish(&self) {
        let _exclusive = tokio::time::timeout(DRAIN, self.sending.write()).await;
        self.stop();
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
    fn term(&self, tenant: TenantId) -> Option<u64> {
        (self.is_running.load(Ordering::Acquire) && (self.keeps)(tenant) && !self.cells.is_deleted(tenant)).then_some(())?;
        let Some(cluster) = self.cells.first().cluster() else { return Some(0) };
        let status = cluster.status();
        (status.leader == Some(cluster.me())).then_some(status.term.0)
    }

    /// Whether the tenant has a tool that writes, or has ever used one.
    fn has_writes(&self, tenant: TenantId) -> bool {
        self.documents.ever_had::<Row>(tenant) || self.list(tenant).iter().any(|tool| tool.settings.write.is_some())
    }

    fn writes_max(&self, tenant: TenantId) -> usize {
        self.declared.read().get(&tenant).and_then(|own| own.writes_max).unwrap_or(WRITES_MAX) as usize
    }

    fn permit(&self, tenant: TenantId) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.declared.read().get(&tenant)?.under_way).try_acquire_owned().ok()
    }

    fn transcript(&self, tenant: TenantId, conversation: ConversationId) -> Transcript {
        Transcript { cells: self.cells.clone(), tenant, conversation }
    }

    fn report(&self, tenant: TenantId, tool: &Tool, failure: &Failure) {
        count(&self.counters.failures);
        tracing::warn!("tenant {}: the tool {} failed: {failure}", tenant.0, tool.settings.name);
    }

    fn rows_in(&self, state: ToolCallState) -> u64 {
        let ledgers: Vec<_> = self.ledgers.lock().values().cloned().collect();
        ledgers.iter().map(|ledger| ledger.rows.lock().values().filter(|row| row.state == state).count() as u64).sum()
    }
}

fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}

/// 32 hexadecimal digits.
fn digest(key: &[u8; 32], parts: &Value) -> String {
    data_encoding::HEXLOWER.encode(&blake3::keyed_hash(key, parts.to_string().as_bytes()).as_bytes()[..16])
}
