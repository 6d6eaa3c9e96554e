//! Workforce management on a node: serves the operations of `tidegate-workforce` in the API.
//!
//! They run on the leader of the first cell, which has the jobs and decides on all writes.
//! A handler gets the tenant's records and its contact centre (`centre`).

mod centre;
mod receipts;
mod routes;

pub(crate) use centre::person_id;

use centre::NodeCentre;
use parking_lot::Mutex;
use receipts::Receipts;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_feature::{Job, Leader, Request, Resend, RouteGroup, kinds};
use tidegate_handler::{Error, Language, Records, text};
use tidegate_history::History;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{SeatId, TenantId};
use tidegate_people::Removal;
use tidegate_router::node::Cells;
use tidegate_services::{Deciding, Family, Feature, KeepsTenant, Reading, Replicas, Stores, TenantStore};
use tidegate_workforce::{Caller, Context, Jobs};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

const FAMILY: Family = Family::of(&kinds::WORKFORCE);
/// The most that a tenant may store, compressed.
const BYTES_MAX: u64 = 64 << 20;
/// What precedes an operation's own path.
const PREFIX: &str = "/v1/tenants/{tenant}/workforce/";
/// A plan can wait for a customer. The lowest priority would starve the day's proposals on a busy node, where they are needed most.
const NICE: i32 = 10;
/// A tenant's handlers that run at once in each of its lanes. Others wait.
const LANE_MAX: usize = 4;
/// The handlers of all tenants that do not simulate.
const HANDLERS_MAX: usize = 64;
/// How often the jobs of tenants that this node no longer decides for are cancelled.
const SWEEP: Duration = Duration::from_secs(2);

/// A node's part.
pub struct Workforce {
    cells: Cells,
    leader: Arc<Leader>,
    history: History,
    stores: Stores,
    deciding: Arc<Deciding>,
    keeps: KeepsTenant,
    runtime: Handle,
    jobs: Jobs,
    tenants: Mutex<HashMap<TenantId, Arc<Tenant>>>,
    handlers: Arc<Semaphore>,
}

/// What this node keeps for a tenant that has used workforce management.
struct Tenant {
    store: Arc<TenantStore>,
    own_copy: Arc<TenantStore>,
    receipts: Receipts,
    /// Apart, so that neither agents nor calendar clients can hold up a planner.
    staff: Arc<Semaphore>,
    agents: Arc<Semaphore>,
    public: Arc<Semaphore>,
}

fn store_is_full() -> Error {
    let mib = BYTES_MAX >> 20;
    Error::limit(text(
        format!("Workforce data may take at most {mib} MiB. Delete old uploads, forecasts or schedules first."),
        format!("排班数据最多占用 {mib} MiB。请先删除旧的上传文件、预测或班表。"),
    ))
}

fn lower_priority() {
    // On Linux this affects the calling thread only.
    let _unchanged = rustix::process::setpriority_process(None, NICE);
}

impl Workforce {
    /// Call it within the runtime.
    pub fn new(context: &tidegate_services::Context) -> Arc<Self> {
        let cells = &context.cells;
        let threads = std::thread::available_parallelism().map_or(1, usize::from);
        let workforce = Arc::new(Self {
            cells: cells.clone(),
            leader: Arc::clone(&context.leader),
            history: context.history.clone(),
            stores: Stores::new(context),
            deciding: Deciding::new(context),
            keeps: Arc::clone(&context.keeps),
            runtime: Handle::current(),
            jobs: Jobs::new(threads.min(8), lower_priority),
            tenants: Mutex::default(),
            handlers: Arc::new(Semaphore::new(HANDLERS_MAX)),
        });
        let (gauges, weak) = (cells.first().gauges(), Arc::downgrade(&workforce));
        let measure = |read: fn(&Self) -> u64| {
            let weak = weak.clone();
            move || weak.upgrade().map_or(0, |workforce| read(&workforce))
        };
        let (running, queued) = (measure(|it| it.jobs.counts().0 as u64), measure(|it| it.jobs.counts().1 as u64));
        gauges.export("tidegate_workforce_jobs_running", "Forecasts, schedules and other plans that are being calculated", running);
        gauges.export("tidegate_workforce_jobs_queued", "Plans that wait to be calculated", queued);
        let fullest = measure(|it| it.known().iter().map(|(_, tenant)| tenant.store.bytes()).max().unwrap_or(0));
        gauges.register("workforce_bytes", BYTES_MAX, move || Some(fullest()));
        workforce
    }

    fn known(&self) -> Vec<(TenantId, Arc<Tenant>)> {
        self.tenants.lock().iter().map(|(id, tenant)| (*id, Arc::clone(tenant))).collect()
    }

    /// There is one for each tenant, since two stores would not wait for each other's writes.
    fn tenant(&self, id: TenantId) -> Arc<Tenant> {
        let store =
            |replicas: Arc<dyn Replicas>| Arc::new(self.stores.of(FAMILY, id, replicas).limited(BYTES_MAX, store_is_full()));
        let new = || {
            let [staff, agents, public] = [(); 3].map(|()| Arc::new(Semaphore::new(LANE_MAX)));
            let (store, own_copy) = (store(self.deciding.clone()), store(Arc::new(Reading)));
            Arc::new(Tenant { store, own_copy, receipts: Receipts::default(), staff, agents, public })
        };
        Arc::clone(self.tenants.lock().entry(id).or_insert_with(new))
    }

    /// Blocking.
    fn context(&self, tenant: TenantId, store: &Arc<TenantStore>, caller: Caller, may_act: bool) -> Context {
        let centre =
            NodeCentre { tenant, cells: self.cells.clone(), history: self.history.clone(), runtime: self.runtime.clone(), may_act };
        Context {
            tenant: tenant.0,
            caller,
            language: Language::English,
            now_ms: centre.now().0.cast_signed(),
            store: Records::new(store.clone()),
            centre: Some(Arc::new(centre)),
            jobs: self.jobs.clone(),
        }
    }

    /// A context that reads this node's own copy of the records, and changes nothing. Blocking.
    pub(crate) fn reading(&self, tenant: TenantId) -> Context {
        self.context(tenant, &self.tenant(tenant).own_copy, Caller { plans: true, ..Caller::default() }, false)
    }

    /// Cancels the jobs whose results could not be stored: after a change of leader, a move or a deletion, and when it is dropped.
    async fn run(self: Arc<Self>) {
        struct CancelAll(Jobs);
        impl Drop for CancelAll {
            fn drop(&mut self) {
                self.0.cancel_all();
            }
        }
        let _at_the_end = CancelAll(self.jobs.clone());
        loop {
            tokio::time::sleep(SWEEP).await;
            for (id, _) in self.known() {
                let is_gone = self.cells.is_deleted(id) || !(self.keeps)(id);
                if is_gone || self.deciding.term(id).is_err() {
                    self.jobs.forget(id.0);
                }
            }
        }
    }
}

impl Feature for Workforce {
    fn routes() -> RouteGroup<Self> {
        routes::all()
    }

    fn jobs(self: Arc<Self>, _: &tidegate_services::Context) -> Vec<Job> {
        vec![Job::new("workforce", self, Self::run)]
    }

    fn remove(self: Arc<Self>, tenant: TenantId, removal: &Removal) -> BoxFuture<Result<usize, Problem>> {
        let person =
            if let Removal::FormerAgent { seat, removals } = *removal { Some(person_id(SeatId(seat), removals)) } else { None };
        Box::pin(async move {
            let Some(person) = person else { return Ok(0) };
            let reply = self.leader.call(Request::new(routes::ERASE, tenant, person.0.into_bytes()), Resend::OnFailure).await?;
            serde_json::from_slice(&reply.body).map_err(|_| Problem::internal("the leader's answer cannot be read"))
        })
    }
}
