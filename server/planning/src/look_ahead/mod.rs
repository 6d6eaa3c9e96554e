//! The what-if route's work: copies a tenant's state (`copy`), adds its `stored` history and who is `scheduled`, and runs the
//! simulator on a low-priority thread of its own.

mod copy;
mod diverted;
mod scheduled;
mod stored;

use crate::workforce::Workforce;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tidegate_core::policy::WholePolicy;
use tidegate_history::History;
use tidegate_model::port::BoxFuture;
use tidegate_model::{TenantId, Timestamp};
use tidegate_router::http::{Forecaster, Problem, WhatIf, WhatIfError};
use tidegate_router::node::NodeHandle;
use tidegate_sim::ahead;
use tidegate_sim::ahead::{ForecastError, HORIZON_MS, LiveCampaign, Proposal, Question, Snapshot, Traffic};
use tidegate_workforce::{WorkingPeriods, scheduled_pauses, working_periods};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// About a tenth of a core that another thread wants. The lowest priority would starve a forecast when it is needed most.
const NICE: i32 = 10;
/// After this long the finished runs make the answer.
const TIME_MAX: Duration = Duration::from_secs(20);
/// Fixed, so that two forecasts differ only by what they were asked.
const SEED: u64 = 1;

/// What a node's forecasts share.
pub struct Sources {
    cache: Arc<stored::Cache>,
    switches: diverted::Switches,
    workforce: Arc<Workforce>,
    started: Instant,
}

/// The API's forecaster. `running` gives a tenant's campaigns at a real time.
pub fn forecaster(
    sources: Arc<Sources>,
    running: impl Fn(TenantId, Timestamp) -> BoxFuture<Vec<LiveCampaign>> + Clone + Send + Sync + 'static,
) -> Forecaster {
    Box::new(move |node, tenant, request, permit| {
        let (sources, running) = (Arc::clone(&sources), running.clone());
        Box::pin(async move {
            let copy = sources.copy(&node, tenant).await?;
            let campaigns = if copy.is_dialling() { running(tenant, copy.real_now()).await } else { Vec::new() };
            sources
                .simulate(tenant, copy, permit, |snapshot, goes_on| run(&Snapshot { campaigns, ..snapshot }, request, goes_on))
                .await?
        })
    })
}

impl Sources {
    /// For a node that starts now.
    pub fn new(history: History, workforce: Arc<Workforce>) -> Arc<Self> {
        let cache = Arc::new(stored::Cache::new(history));
        Arc::new(Self { cache, switches: diverted::Switches::default(), workforce, started: Instant::now() })
    }

    /// Runs `work` on a snapshot of a tenant. Its second argument says whether there is still time, and somebody waiting.
    pub async fn with_snapshot(
        self: Arc<Self>,
        node: NodeHandle,
        tenant: TenantId,
        permit: OwnedSemaphorePermit,
        work: impl FnOnce(Snapshot, &dyn Fn() -> bool) + Send + 'static,
    ) -> Result<(), Problem> {
        let copy = self.copy(&node, tenant).await?;
        self.simulate(tenant, copy, permit, work).await
    }

    async fn copy(&self, node: &NodeHandle, tenant: TenantId) -> Result<copy::Copied, Problem> {
        copy::Copied::take(node, tenant, self.started.elapsed(), &self.switches).await
    }

    async fn simulate<T: Send + 'static>(
        self: Arc<Self>,
        tenant: TenantId,
        copy: copy::Copied,
        permit: OwnedSemaphorePermit,
        work: impl FnOnce(Snapshot, &dyn Fn() -> bool) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let until = Instant::now() + TIME_MAX;
        let (sender, receiver) = oneshot::channel();
        let work = move || {
            // On Linux this affects the calling thread only.
            let _unchanged = rustix::process::setpriority_process(None, NICE);
            let past = self.cache.past(tenant, copy.wanted(&self.cache));
            let pauses = scheduled_pauses(&self.workforce.reading(tenant)).ok().flatten();
            let snapshot = copy.snapshot(&past, self.schedule(tenant).as_ref(), pauses);
            let result = work(snapshot, &|| !sender.is_closed() && Instant::now() < until);
            drop(permit);
            let _caller_gone = sender.send(result);
        };
        let thread = std::thread::Builder::new().name("what-if".to_owned()).spawn(work);
        thread.map_err(|_| Problem::of("busy", "the node cannot start another thread"))?;
        receiver.await.map_err(|_| Problem::internal("the forecast failed: see the node's log"))
    }

    /// The published schedule of the next hour. Blocking.
    fn schedule(&self, tenant: TenantId) -> Option<WorkingPeriods> {
        let cx = self.workforce.reading(tenant);
        let periods = working_periods(&cx, cx.now_ms + HORIZON_MS.cast_signed());
        periods.inspect_err(|error| tracing::warn!("the forecast lacks the published schedule: {error}")).ok()?
    }
}

fn run(snapshot: &Snapshot, request: WhatIf, goes_on: &dyn Fn() -> bool) -> Result<Value, WhatIfError> {
    let traffic = Traffic {
        from_ms: request.from_minute as u64 * 60_000,
        factor: request.percent as f64 / 100.0,
        per_hour: request.per_hour.into_iter().map(|(queue, contacts)| (queue, contacts as f64)).collect(),
        uncertainty: request.uncertainty_percent.map(|percent| percent as f64 / 100.0),
        accepts: request.accepts_percent as f64 / 100.0,
        ai_resolves: request.ai_resolves_percent as f64 / 100.0,
    };
    let plans_ms = request.peak_plans.into_iter().map(|(plan, minutes)| (plan, minutes as u64 * 60_000));
    let (peak_plans_ms, compared_plans_ms) =
        if request.has_proposal { (plans_ms.collect(), Vec::new()) } else { (BTreeMap::new(), plans_ms.collect()) };
    let policy = request.policy.map(|text| WholePolicy::parse("policy.toml", &text)).transpose().map_err(WhatIfError::Policy)?;
    let proposal = request.has_proposal.then(|| Proposal {
        policy,
        agents: BTreeMap::from_iter(request.agents),
        peak_plans_ms,
        campaign: None,
    });
    match ahead::forecast(snapshot, &Question { traffic, proposal, compared_plans_ms, seed: SEED }, goes_on) {
        Ok(forecast) => Ok(serde_json::json!(forecast)),
        Err(ForecastError::TooLittleHistory(detail)) => Err(WhatIfError::TooLittleHistory(detail)),
        Err(ForecastError::Question { field, problem }) => Err(Problem::field(field, problem).into()),
        Err(error @ ForecastError::TooLarge { .. }) => Err(Problem::of("limit-reached", error.to_string()).into()),
        Err(ForecastError::Stopped) => {
            Err(Problem::of("timeout", "this node has too little spare CPU for the forecast; ask a less busy one").into())
        }
    }
}
