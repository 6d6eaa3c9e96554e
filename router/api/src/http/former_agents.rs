//! Erases the agents who were removed from a seat: their name, their login, their requests and their practice.

use super::errors::to_problem;
use super::op::{Declare, Op, post};
use super::request::Sent;
use super::workplace::training::erase_results;
use super::{Api, checks, removals, shape};
use crate::http::json::Fields;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use std::collections::BTreeMap;
use tidegate_http::Problem;
use tidegate_model::input::{Admin, Input};
use tidegate_model::{SeatId, TenantId};
use tidegate_people::{AgentKey, Removal};
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

const BODY_BYTES_MAX: usize = 1_024;

/// What was erased of former agents.
#[derive(Serialize, ToSchema)]
struct AgentErasure {
    /// How many were removed of each kind: `agents`, `logins`, `practice_results` and `workforce_records`.
    removed: BTreeMap<&'static str, usize>,
    /// Where their name or login may remain: `audit_log`, `routing_log` until its segments expire, `messages` that mention them,
    /// and the `created_by` of `api_tokens`.
    remaining: Vec<&'static str>,
}

pub(super) fn operation() -> Op {
    post("/v1/tenants/{tenant}/agents/{agent}/erase", erase_former)
        .audited("agent.erase")
        .named("agents", "eraseFormerAgents", "Erase the agents who were removed from a seat")
        .says(
            "The seat's present agent stays. `tenure` erases only one former agent: their place in `listTenures`, from 0. Reports \
             and past schedules keep their figures under a number.",
        )
        .needs(Permission::EraseCustomers)
        .reads("EraseFormerAgents", shape::object(&[("tenure", false, shape::integer(0, u32::MAX.into()))]))
        .answers::<AgentErasure>(200, "What was erased.")
        .problems(&["unknown-agent", "contradictory", "busy", "closed", "log-failed"])
}

async fn erase_former(Path((tenant, agent)): Path<(String, String)>, sent: Sent) -> Result<Json<AgentErasure>, Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let api = &ready.api;
    let seat = SeatId(checks::id("agent", &agent)?);
    let fields = Fields::read(&ready.body)?;
    let place = fields.has("tenure").then(|| fields.integer("tenure", 0..=u32::MAX.into(), None)).transpose()?;
    fields.end()?;
    super::moves::check_not_moving(api, tenant)?;
    let (access, _) = api.seat_access(tenant, seat).await?;
    let chosen = match place {
        // Retention takes the earliest from the list, so it is counted from its end.
        Some(place) => {
            let listed = api.former_agents(tenant, vec![seat]).await?.len() as i64;
            let removals = u32::try_from(i64::from(access.removals) - listed + place).ok().filter(|_| place < listed);
            Vec::from_iter(removals)
        }
        None => (0..access.removals).collect(),
    };
    if chosen.is_empty() {
        return Err(Problem::not_found("unknown-agent", "no such agent was removed from this seat; DELETE the agent first"));
    }
    let mut removed = BTreeMap::new();
    for removals in chosen {
        for (kind, count) in erase(api, AgentKey { tenant, seat, removals }).await? {
            *removed.entry(kind).or_default() += count;
        }
        api.people().note_removal(tenant, &Removal::FormerAgent { seat: seat.0, removals }).await;
    }
    api.people().scrub_records().await;
    Ok(Json(AgentErasure { removed, remaining: vec!["audit_log", "routing_log", "messages", "api_tokens"] }))
}

/// Erases an agent who has left, and counts what it has removed. It may be repeated.
pub(super) async fn erase(api: &Api, agent: AgentKey) -> Result<[(&'static str, usize); 4], Problem> {
    let AgentKey { tenant, seat, removals } = agent;
    let workforce = removals::in_features(api, tenant, Removal::FormerAgent { seat: seat.0, removals }).await?;
    let results = erase_results(api, tenant, seat, removals).await?;
    let logins = api.people().remove_logins(agent).await.map_err(to_problem)?;
    erase_name(api, tenant, seat, removals).await?;
    Ok([("agents", 1), ("logins", logins), ("practice_results", results), ("workforce_records", workforce)])
}

/// Through the log, so that every node's history follows.
async fn erase_name(api: &Api, tenant: TenantId, seat: SeatId, removals: u32) -> Result<(), Problem> {
    let outcome = api.node(tenant).submit(tenant, &Input::Admin(Admin::EraseAgent { seat, removals })).await;
    Problem::of_outcome(outcome.map_err(|error| Problem::of_port(&error))?).map_or(Ok(()), Err)
}
