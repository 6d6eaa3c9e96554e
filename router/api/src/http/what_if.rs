//! POST what-if: the next hour of a tenant, as things are and under a proposal.
//!
//! This crate may not use the simulator, so the server supplies a [`Forecaster`]. Here are the request's limits, the shape of the
//! response, and the rule that a node runs one forecast at a time.

use super::op::{Declare, Op, post};
use super::request::Sent;
use super::{Api, Fields, POLICY_BYTES_MAX, shape};
use axum::Json;
use axum::extract::Path;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tidegate_core::policy::FileFaults;
use tidegate_http::Problem;
use tidegate_model::ids::TenantId;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_model::port::BoxFuture;
use tidegate_model::time::Millis;
use tidegate_node::node::NodeHandle;
use tidegate_store::auth::Permission;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use utoipa::ToSchema;
use utoipa::openapi::{ObjectBuilder, RefOr, Schema};

/// Room for a policy in which every byte is escaped.
const BODY_BYTES_MAX: usize = 8 * POLICY_BYTES_MAX;
/// Queues that one map of a request may name.
const QUEUES_MAX: usize = 256;
/// Peak plans that one request may compare.
const COMPARED_MAX: usize = 8;
const PERCENT: RangeInclusive<i64> = 0..=10_000;
const FROM_MINUTE: RangeInclusive<i64> = 0..=59;
const UNCERTAINTY_PERCENT: RangeInclusive<i64> = 0..=50;
const SHARE_PERCENT: RangeInclusive<i64> = 0..=100;
const MINUTES: RangeInclusive<i64> = 0..=60;
const PER_HOUR: RangeInclusive<i64> = 0..=300_000;
const AGENTS: RangeInclusive<i64> = -20_000..=20_000;

/// Computes a forecast in the shape of the response's `forecast`. It keeps the permit for as long as it works.
pub type Forecaster = Box<
    dyn Fn(NodeHandle, TenantId, WhatIf, OwnedSemaphorePermit) -> BoxFuture<Result<serde_json::Value, WhatIfError>> + Send + Sync,
>;

pub(super) struct LookAhead {
    forecaster: Forecaster,
    turn: Arc<Semaphore>,
}

/// A request whose fields are within their limits.
#[derive(Clone, Debug)]
pub struct WhatIf {
    /// Expected traffic, in percent of the estimated rates.
    pub percent: i64,
    /// Expected contacts an hour, by queue.
    pub per_hour: Vec<(String, i64)>,
    /// When those two begin to apply.
    pub from_minute: i64,
    /// How far the hour's volume may be from the expected one, if the caller says.
    pub uncertainty_percent: Option<i64>,
    /// How many customers accept a peak plan's offer.
    pub accepts_percent: i64,
    /// How many of the contacts that a peak plan sends to AI agents are resolved there.
    pub ai_resolves_percent: i64,
    /// Whether there is a second variant.
    pub has_proposal: bool,
    /// The text of a proposed policy.
    pub policy: Option<String>,
    /// Agents more or fewer, by queue.
    pub agents: Vec<(String, i64)>,
    /// Peak plans to switch on for so many minutes, or off for zero. Without a proposal, each is compared by itself.
    pub peak_plans: Vec<(String, i64)>,
}

/// Why there is no forecast.
#[derive(Debug)]
pub enum WhatIfError {
    /// What the node has yet to see.
    TooLittleHistory(String),
    /// The proposed policy has errors.
    Policy(FileFaults),
    /// Anything else.
    Problem(Problem),
}

impl From<Problem> for WhatIfError {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl Api {
    /// With the what-if route. Only the first call counts.
    #[must_use]
    pub fn forecasting(self, forecaster: Forecaster) -> Self {
        let _ = self.inner.look_ahead.set(LookAhead { forecaster, turn: Arc::new(Semaphore::new(1)) });
        self
    }
}

pub(super) fn operation() -> Op {
    let within = |range: RangeInclusive<i64>| shape::signed(*range.start(), *range.end());
    let at_most = |most, range| -> RefOr<Schema> {
        let names = match shape::line(1, NAME_BYTES_MAX) {
            RefOr::T(names) => Some(names),
            RefOr::Ref(_) => None,
        };
        let map = ObjectBuilder::new().property_names(names).additional_properties(Some(within(range)));
        map.max_properties(Some(most)).build().into()
    };
    let (by_name, compared) = (|range| at_most(QUEUES_MAX, range), at_most(COMPARED_MAX, MINUTES));
    let traffic = shape::object(&[
        ("percent", false, within(PERCENT)),
        ("per_hour", false, by_name(PER_HOUR)),
        ("from_minute", false, within(FROM_MINUTE)),
        ("uncertainty_percent", false, within(UNCERTAINTY_PERCENT)),
        ("accepts_percent", false, within(SHARE_PERCENT)),
        ("ai_resolves_percent", false, within(SHARE_PERCENT)),
    ]);
    let proposal = shape::object(&[
        ("policy", false, shape::prose(1, POLICY_BYTES_MAX)),
        ("agents", false, by_name(AGENTS)),
        ("peak_plans", false, by_name(MINUTES)),
    ]);
    post("/v1/tenants/{tenant}/what-if", what_if)
        .unaudited("a forecast changes nothing")
        .named("policies", "whatIf", "Forecast the next hour, as things are and under a proposal")
        .says(
            "Copies the live state into the simulator and changes nothing. `traffic` states what you expect: from `from_minute` on, \
             `per_hour` contacts in the queues that it names, and `percent` of the estimated rate in the others. Estimates come from the last hour and four weeks of stored history. \
             `proposal` gives a \
             policy's text, `agents` more or fewer by queue, or `peak_plans` with the minutes for which each is on. Instead of a proposal, \
             `compare_peak_plans` plays each of up to eight plans by itself, on for so many minutes or off for zero. A node runs one \
             forecast at a time, for at most 20 s.",
        )
        .needs(Permission::Simulate)
        .reads("WhatIf", shape::object(&[("traffic", false, traffic), ("proposal", false, proposal), ("compare_peak_plans", false, compared)]))
        .answers::<WhatIfResult>(200, "The forecast, or what the node has yet to see.")
        .problems(&["unknown-parameter", "no-policy", "policy-invalid", "limit-reached", "too-long", "busy", "closed"])
}

async fn what_if(Path(tenant): Path<String>, sent: Sent) -> Result<Json<WhatIfResult>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let request = read(&ready.body)?;
    let Some(LookAhead { forecaster, turn }) = ready.api.inner.look_ahead.get() else {
        return Err(Problem::of("no-such-route", "this embedded router has no simulator; use tidegate-server"));
    };
    let busy = |_| Problem::of("busy", "this node is running another forecast").after(Millis(2_000));
    let permit = Arc::clone(turn).try_acquire_owned().map_err(busy)?;
    let result = match forecaster(ready.api.node(tenant).clone(), tenant, request, permit).await {
        Ok(forecast) => {
            let forecast = serde_json::from_value(forecast).map_err(|_| Problem::internal("the forecast cannot be read"))?;
            WhatIfResult { status: WhatIfStatus::Ok, detail: None, forecast: Some(forecast) }
        }
        Err(WhatIfError::TooLittleHistory(detail)) => {
            WhatIfResult { status: WhatIfStatus::TooLittleHistory, detail: Some(detail), forecast: None }
        }
        Err(WhatIfError::Policy(faults)) => return Err(super::policy::invalid(&faults)),
        Err(WhatIfError::Problem(problem)) => return Err(problem),
    };
    Ok(Json(result))
}

fn read(body: &[u8]) -> Result<WhatIf, Problem> {
    let fields = Fields::read(body)?;
    let has_proposal = fields.has("proposal");
    let (traffic, proposal) = (fields.object_or_empty("traffic")?, fields.object_or_empty("proposal")?);
    let compared = fields.levels("compare_peak_plans", COMPARED_MAX, NAME_BYTES_MAX, MINUTES)?;
    if has_proposal && !compared.is_empty() {
        return Err(Problem::field("/compare_peak_plans", "give either a proposal or plans to compare"));
    }
    let is_uncertainty_stated = traffic.has("uncertainty_percent");
    let request = WhatIf {
        percent: traffic.integer("percent", PERCENT, Some(100))?,
        per_hour: traffic.levels("per_hour", QUEUES_MAX, NAME_BYTES_MAX, PER_HOUR)?,
        from_minute: traffic.integer("from_minute", FROM_MINUTE, Some(0))?,
        uncertainty_percent: is_uncertainty_stated.then_some(traffic.integer(
            "uncertainty_percent",
            UNCERTAINTY_PERCENT,
            Some(10),
        )?),
        accepts_percent: traffic.integer("accepts_percent", SHARE_PERCENT, Some(50))?,
        ai_resolves_percent: traffic.integer("ai_resolves_percent", SHARE_PERCENT, Some(50))?,
        has_proposal,
        policy: proposal.optional_prose("policy", 1..=POLICY_BYTES_MAX)?,
        agents: proposal.levels("agents", QUEUES_MAX, NAME_BYTES_MAX, AGENTS)?,
        peak_plans: [proposal.levels("peak_plans", QUEUES_MAX, NAME_BYTES_MAX, MINUTES)?, compared].concat(),
    };
    [fields, traffic, proposal].iter().try_for_each(Fields::end)?;
    Ok(request)
}

/// A forecast, or why there is none yet.
#[derive(Serialize, ToSchema)]
struct WhatIfResult {
    status: WhatIfStatus,
    /// What the node has yet to see; null with a forecast.
    detail: Option<String>,
    forecast: Option<Forecast>,
}

/// Whether there is a forecast.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
enum WhatIfStatus {
    Ok,
    TooLittleHistory,
}

/// The next hour. `proposed` and `change` are null without a proposal; `change` is proposed minus current, on identical traffic.
#[derive(Serialize, Deserialize, ToSchema)]
struct Forecast {
    /// Simulated hours of each variant, 19 to 199.
    runs: u32,
    basis: ForecastBasis,
    current: ForecastVariant,
    proposed: Option<ForecastVariant>,
    change: Option<ForecastVariant>,
    /// One for each of `compare_peak_plans`.
    peak_plans: Vec<ForecastPlan>,
}

/// The hour with one peak plan switched, and its difference from the current hour on identical traffic.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastPlan {
    name: String,
    proposed: ForecastVariant,
    change: ForecastVariant,
}

/// Five minutes of the hour, for all queues together. A share or a mean is null if most runs had no contact for it.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastStep {
    /// When the step ends, in seconds from now.
    until_s: u64,
    /// Contacts that then wait on the line.
    waiting: ForecastRange,
    /// Contacts that then wait for a callback, or for the reply to a message that they left.
    deferred: ForecastRange,
    /// Share answered within the threshold, of the contacts for which that is decided in the step.
    service_level: Option<ForecastRange>,
    /// Share that abandon, of the contacts that stop waiting in the step.
    abandonment: Option<ForecastRange>,
    /// Their mean wait.
    mean_wait_s: Option<ForecastRange>,
}

/// What the forecast starts from.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastBasis {
    /// Length of the history in this node's memory, at most an hour.
    history_s: u64,
    /// The most earlier days that a queue's arrivals are learnt from, up to 28. With none, the recent rates are assumed to hold.
    stored_days: u64,
    /// Earlier days on this weekday whose shift changes are played, up to 4. With none and no schedule, the ready agents stay for the hour.
    shift_days: u64,
    /// Whether agents start, pause and stop by the published schedule instead.
    #[serde(default)]
    uses_schedule: bool,
    /// Running outbound campaigns that are played.
    #[serde(default)]
    campaigns: u64,
    /// The queues with traffic.
    queues: Vec<ForecastQueueBasis>,
    /// Queues whose `relax` or `preferred_score` the forecast leaves out: its contacts have no own skills or preferred agents.
    simplified_queues: Vec<String>,
}

/// The state and estimates of one queue.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastQueueBasis {
    name: String,
    /// The service level threshold, from the active policy.
    within_s: f64,
    /// Contacts waiting now.
    waiting: u64,
    /// Contacts that ready agents are handling or wrapping up now.
    in_service: u64,
    /// The recent arrival rate.
    per_hour: f64,
    /// Mean handle time, with wrap-up.
    handle_s: f64,
    /// Whether the queue had too few contacts, so that the handle time is that of all queues.
    handle_pooled: bool,
    /// Finished contacts in the last hour.
    handled: u64,
    /// Abandoned contacts in the last hour. With few here and in `stored_abandoned`, patience is largely assumed.
    abandoned: u64,
    /// Ordinary earlier days that the arrivals are learnt from.
    stored_days: u64,
    /// Handle times from the stored history.
    stored_handled: u64,
    /// Abandonments from the stored history.
    stored_abandoned: u64,
    /// Contacts in this hour on an ordinary such weekday; null without stored days.
    usual_contacts: Option<f64>,
    /// Contacts expected in the next hour, before `traffic` is applied.
    expected_contacts: f64,
    /// Whether the last minutes are unlike the stored days, so that the forecast follows the recent rate.
    unusual: bool,
    /// The share of arrivals that cannot abandon, such as e-mail; 0 to 1.
    cannot_abandon: f64,
}

/// One variant, or the difference of two.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastVariant {
    /// Ready human agents.
    agents: i64,
    /// Ready human agents when the hour ends, after the usual shift changes.
    agents_at_end: i64,
    total: ForecastMetrics,
    queues: Vec<ForecastQueue>,
    /// The course of the hour; empty in a difference.
    steps: Vec<ForecastStep>,
}

/// The metrics of one queue.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastQueue {
    name: String,
    #[serde(flatten)]
    metrics: ForecastMetrics,
}

/// Metrics of the contacts that wait now or ask for a human agent within the hour. Shares are 0 to 1, and null without contacts.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastMetrics {
    contacts: ForecastRange,
    service_level: Option<ForecastRange>,
    abandonment: Option<ForecastRange>,
    mean_wait_s: Option<ForecastRange>,
    waiting_at_end: ForecastRange,
}

/// A median with its 90 % prediction interval.
#[derive(Serialize, Deserialize, ToSchema)]
struct ForecastRange {
    low: f64,
    median: f64,
    high: f64,
}
