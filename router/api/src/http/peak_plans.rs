//! Peak plans over HTTP: list those of the active policy, and switch one on or off by a log entry.

use super::idempotency::Answer;
use super::json::Fields;
use super::op::{Declare, Op, get, post};
use super::request::{Asked, Ready, Sent};
use super::{Api, audit, shape};
use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use tidegate_core::Tenant;
use tidegate_core::policy::{PeakPlan, PeakRule};
use tidegate_http::Problem;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::{Millis, QueueName, ReasonName, TenantId, Timestamp};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Largest body here, in bytes.
const BODY_BYTES_MAX: usize = 1_024;
/// Longest time for which a plan is switched on: a week.
const LASTS_S_MAX: i64 = 7 * 86_400;

/// The peak plans of the active policy.
#[derive(Serialize, ToSchema)]
struct PeakPlanList {
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
    plans: Vec<PeakPlanState>,
}

/// A peak plan and its state.
#[derive(Serialize, ToSchema)]
struct PeakPlanState {
    name: String,
    /// Whether it is switched on and has not expired.
    on: bool,
    /// Its expiry in log time, in milliseconds since the Unix epoch; null while it is off.
    until_ms: Option<u64>,
    rules: Vec<PeakRuleState>,
}

/// A rule of a peak plan.
#[derive(Serialize, ToSchema)]
struct PeakRuleState {
    queue: String,
    /// `ai-first`, `overflow`, `callback` or `message`.
    action: &'static str,
    /// With `ai-first` and `overflow`: the target queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    to: Option<String>,
    /// The threshold.
    wait_over_ms: u64,
    /// The queue's expected wait now, also while the plan is off.
    expected_wait_ms: u64,
    /// Whether a Ready agent serves the queue. While none does, the rule applies whatever `expected_wait_ms` says.
    staffed: bool,
}

pub(super) fn operations() -> Vec<Op> {
    let switching = |op: Op| {
        op.needs(Permission::WriteRoster)
            .keyed(false)
            .answers::<PeakPlanState>(200, "The plan's new state, which is durable.")
            .problems(&["unknown-peak-plan"])
    };
    vec![
        get("/v1/tenants/{tenant}/peak-plans", list)
            .named("policies", "listPeakPlans", "List the active policy's peak plans and their state")
            .lists("plans")
            .needs(Permission::ReadPolicy)
            .answers::<PeakPlanList>(200, "The plans, in the order of the policy.")
            .problems(&["unknown-parameter"]),
        switching(
            post("/v1/tenants/{tenant}/peak-plans/{plan}/on", on)
                .audited("peak_plan.on")
                .named("policies", "switchPeakPlanOn", "Switch a peak plan on until it expires")
                .says("It expires `lasts_s` seconds from now. For a plan that is on already, this replaces the expiry.")
                .reads("SwitchPeakPlanOn", shape::object(&[("lasts_s", true, shape::integer(1, LASTS_S_MAX.unsigned_abs()))])),
        ),
        switching(
            post("/v1/tenants/{tenant}/peak-plans/{plan}/off", off)
                .audited("peak_plan.off")
                .named("policies", "switchPeakPlanOff", "Switch a peak plan off")
                .says("Contacts that it has diverted stay where they are, and callbacks stay due.")
                .reads("SwitchPeakPlanOff", shape::object(&[])),
        ),
    ]
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<PeakPlanList>, Problem> {
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    read(&asked.api, tenant).await.map(Json)
}

async fn on(Path((tenant, plan)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let fields = Fields::read(&ready.body)?;
    let lasts_s = fields.integer("lasts_s", 1..=LASTS_S_MAX, None)?.unsigned_abs();
    fields.end()?;
    let act = switch(&ready, tenant, &plan, Millis(lasts_s * 1_000));
    let mut response = ready.once(&format!("{}/peak-plans/{plan}/on", tenant.0), act).await?;
    response.extensions_mut().insert(audit::Details(vec![("lasts_s", lasts_s.to_string())]));
    Ok(response)
}

async fn off(Path((tenant, plan)): Path<(String, String)>, sent: Sent) -> Result<Response, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    Fields::read(&ready.body)?.end()?;
    ready.once(&format!("{}/peak-plans/{plan}/off", tenant.0), switch(&ready, tenant, &plan, Millis(0))).await
}

async fn switch(ready: &Ready, tenant: TenantId, name: &str, lasts: Millis) -> Result<Answer, Problem> {
    let unknown = || Problem::not_found("unknown-peak-plan", "the active policy has no peak plan of this name");
    let find = async || read(&ready.api, tenant).await?.plans.into_iter().find(|plan| plan.name == name).ok_or_else(unknown);
    find().await?;
    let entry = Input::Admin(Admin::PeakPlan { name: ReasonName::of(name), lasts });
    match ready.api.node(tenant).submit(tenant, &entry).await.map_err(|error| Problem::of_port(&error))? {
        Outcome::Refused(Refusal::Unfit) => return Err(unknown()),
        outcome => Problem::of_outcome(outcome).map_or(Ok(()), Err)?,
    }
    Ok(Answer::of(StatusCode::OK, &find().await?))
}

/// The names of the plans that are on.
pub(super) async fn switched_on(api: &Api, tenant: TenantId) -> Result<Vec<String>, Problem> {
    Ok(read(api, tenant).await?.plans.into_iter().filter(|plan| plan.on).map(|plan| plan.name).collect())
}

async fn read(api: &Api, tenant: TenantId) -> Result<PeakPlanList, Problem> {
    let node = api.node(tenant);
    let log_time = node.cell().log_time();
    let list = node.query(tenant, move |machine| {
        let now = log_time.max(machine.now());
        PeakPlanList { at_ms: now.0, plans: machine.peak_plans().iter().map(|plan| state(machine, plan, now)).collect() }
    });
    list.await.map_err(|error| Problem::of_port(&error))
}

fn state(machine: &Tenant, plan: &PeakPlan, now: Timestamp) -> PeakPlanState {
    let until_ms = machine.peak_plan_until(&plan.name).filter(|until| now < *until).map(|until| until.0);
    let rule = |rule: &PeakRule| PeakRuleState {
        queue: rule.queue.clone(),
        action: rule.action.slug(),
        to: rule.to.clone(),
        wait_over_ms: rule.wait_over.0,
        expected_wait_ms: machine.expected_wait(QueueName::of(&rule.queue), now).map_or(0, |wait| wait.0),
        staffed: machine.is_staffed(QueueName::of(&rule.queue)),
    };
    PeakPlanState { name: plan.name.clone(), on: until_ms.is_some(), until_ms, rules: plan.rules.iter().map(rule).collect() }
}
