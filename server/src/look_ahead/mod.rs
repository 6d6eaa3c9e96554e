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
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_router::http::{Forecaster, Problem, WhatIf, WhatIfError};
use tidegate_router::node::NodeHandle;
use tidegate_sim::internal::ahead::{self, ForecastError, HORIZON_MS, Proposal, Question, Snapshot, Traffic};
use tidegate_workforce::internal::{WorkingPeriods, working_periods};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// About a tenth of a core that another thread wants. The lowest priority would starve a forecast when it is needed most.
const NICE: i32 = 10;
/// After this long the finished runs make the answer.
const TIME_MAX: Duration = Duration::from_secs(20);
/// Fixed, so that two forecasts differ only by what they were asked.
const SEED: u64 = 1;

/// What a node's forecasts share.
struct Sources {
    cache: Arc<stored::Cache>,
    switches: diverted::Switches,
    workforce: Arc<Workforce>,
    started: Instant,
}

/// The API's forecaster, for a node that starts now.
pub(crate) fn forecaster(history: History, workforce: Arc<Workforce>) -> Forecaster {
    let cache = Arc::new(stored::Cache::new(history));
    let sources = Arc::new(Sources { cache, switches: diverted::Switches::default(), workforce, started: Instant::now() });
    Box::new(move |node, tenant, request, permit| forecast(Arc::clone(&sources), node, tenant, request, permit))
}

impl Sources {
    /// The published schedule of the next hour. Blocking.
    fn schedule(&self, tenant: TenantId) -> Option<WorkingPeriods> {
        let cx = self.workforce.reading(tenant);
        let periods = working_periods(&cx, cx.now_ms + HORIZON_MS.cast_signed());
        periods.inspect_err(|error| tracing::warn!("the forecast lacks the published schedule: {error}")).ok()?
    }
}

fn forecast(
    sources: Arc<Sources>,
    node: NodeHandle,
    tenant: TenantId,
    request: WhatIf,
    permit: OwnedSemaphorePermit,
) -> BoxFuture<Result<Value, WhatIfError>> {
    Box::pin(async move {
        let until = Instant::now() + TIME_MAX;
        let copy = copy::Copied::take(&node, tenant, sources.started.elapsed(), &sources.switches).await?;
        let (sender, receiver) = oneshot::channel();
        let work = move || {
            // On Linux this affects the calling thread only.
            let _unchanged = rustix::process::setpriority_process(None, NICE);
            let past = sources.cache.past(tenant, copy.wanted(&sources.cache));
            let snapshot = copy.snapshot(&past, sources.schedule(tenant).as_ref());
            let result = run(&snapshot, request, &|| !sender.is_closed() && Instant::now() < until);
            drop(permit);
            let _caller_gone = sender.send(result);
        };
        let thread = std::thread::Builder::new().name("what-if".to_owned()).spawn(work);
        thread.map_err(|_| Problem::of("busy", "the node cannot start another thread"))?;
        receiver.await.map_err(|_| Problem::internal("the forecast failed: see the node's log"))?
    })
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
    let proposal = request.has_proposal.then(|| Proposal { policy, agents: BTreeMap::from_iter(request.agents), peak_plans_ms });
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
