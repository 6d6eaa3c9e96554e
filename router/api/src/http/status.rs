//! Health, readiness, metrics, status and drain over HTTP.
//!
//! `/healthz` says that the node needs no restart, `/readyz` that it should get traffic. Status is one JSON document with all
//! that an operator asks first: intake, log, stages, queues, tenants with ledger and pressure, live halves. It refuses to
//! compute figures of its own: each is read where it is kept.

use super::checks;
use super::policy::hex;
use super::request::Asked;
use super::{Api, shape};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tidegate_cell::cell::Intake;
use tidegate_cluster::{CELLS_MAX, MoveError};
use tidegate_core::tenant::MOVES_MAX;
use tidegate_http::Problem;
use tidegate_model::ids::{CellId, TenantId};
use tidegate_node::actors::{Census, LiveStatus};
use tidegate_node::node::{AccountStatus, Cells, GLANCE, NodeHandle};
use tokio::time::Instant;
use utoipa::openapi::{RefOr, Schema};

/// GET /healthz.
pub(super) async fn healthz(State(api): State<Api>) -> Result<Json<Value>, Problem> {
    for status in api.cells().all().iter().map(|node| node.cell().status()) {
        if status.broken.is_some() {
            return Err(Problem::of("broken", "restart the node; acknowledged inputs are safe in the log"));
        }
        if status.log_failure.is_some() {
            return Err(Problem::of("log-failed", "the log cannot be written: remove the cause and restart the node"));
        }
    }
    Ok(Json(json!({ "status": "alive" })))
}

/// GET /readyz.
pub(super) async fn readyz(State(api): State<Api>) -> Result<Json<Value>, Problem> {
    let Some(node) = api.cells().all().iter().find(|node| !node.is_ready()) else { return Ok(Json(json!({ "status": "ready" }))) };
    let (slug, detail) = match node.cell().intake() {
        Intake::LogFailed => ("log-failed", "the log cannot be written: nothing more is acknowledged"),
        _ if !node.is_draining() && node.cluster().is_some() => (
            "closed",
            node.cluster().and_then(|it| it.why_unfit()).unwrap_or("the cluster has no leader, or this node is catching up"),
        ),
        _ => ("closed", "the node is draining"),
    };
    Err(Problem::of(slug, detail))
}

/// GET /metrics.
pub(super) async fn metrics(asked: Asked) -> Result<Response, Problem> {
    asked.node_wide()?;
    let text = crate::metrics::render(asked.api.cells()).await;
    let kind = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    Ok(([(header::CONTENT_TYPE, kind)], text).into_response())
}

/// GET the figures of one tenant.
pub(super) async fn tenant_metrics(Path(id): Path<String>, asked: Asked) -> Result<Json<Value>, Problem> {
    let (id, _) = asked.read_at(&id, &[])?;
    let mut shown = tenant(asked.api.node(id), id, Instant::now() + GLANCE).await;
    shown["drills"] = json!(asked.api.inner.drills_allowed.lock().contains(&id));
    Ok(Json(shown))
}

/// POST /v1/drain.
pub(super) async fn drain(asked: Asked) -> Result<Response, Problem> {
    let grant = asked.node_wide()?;
    let is_first = asked.api.cells().begin_drain();
    tracing::info!(by = grant.name, is_first, "drain requested");
    asked.api.drain_wanted().notify_one();
    Ok((StatusCode::ACCEPTED, Json(json!({ "draining": true, "first": is_first }))).into_response())
}

/// POST /v1/cells/{cell}/lead.
pub(super) async fn lead(Path(cell): Path<String>, asked: Asked) -> Result<Json<Value>, Problem> {
    asked.node_wide()?;
    let (id, count) = (CellId(checks::id("cell", &cell)?), asked.api.cells().all().len());
    let unknown = || Problem::not_found("unknown", format!("this node has cells 1 to {count}")).at("cell");
    let node = asked.api.cells().get(id).ok_or_else(unknown)?;
    if let Some(cluster) = node.cluster()
        && !cluster.take_lead().await
    {
        return Err(Problem::of(
            "timeout",
            "this node does not lead the cell: it is not ready, or cannot reach the leader; see its status",
        ));
    }
    Ok(Json(json!({ "cell": id.0, "term": node.cell().term().0 })))
}

/// PUT /v1/cells/{cell}/tenants/{tenant}.
pub(super) async fn take(Path((cell, tenant)): Path<(String, String)>, asked: Asked) -> Result<Json<Value>, Problem> {
    asked.api.allow(&asked.headers, asked.need)?;
    let (tenant, _) = asked.read_at(&tenant, &[])?;
    let (cell, began) = (CellId(checks::id("cell", &cell)?), Instant::now());
    let moves = match asked.api.cells().first().cluster() {
        Some(cluster) => cluster.move_tenant(tenant, cell).await,
        None => asked.api.cells().get(cell).map(|_| 0).ok_or(MoveError::NoCell { cells: 1 }),
    };
    let moves = moves.map_err(|error| match error {
        MoveError::NoCell { .. } => Problem::not_found("unknown", error.to_string()).at("cell"),
        MoveError::NoTenant => Problem::not_found("unknown-tenant", error.to_string()).at("tenant"),
        MoveError::NotOver => Problem::of("timeout", error.to_string()),
        _ => Problem::of("not-movable", error.to_string()),
    })?;
    let (home, took_ms) = (asked.api.cells().home_of(tenant) + 1, began.elapsed().as_millis() as u64);
    Ok(Json(json!({ "tenant": tenant.0, "cell": cell.0, "home": home, "moves": moves, "took_ms": took_ms })))
}

/// GET /v1/status.
pub(super) async fn status(asked: Asked) -> Result<Json<Value>, Problem> {
    asked.node_wide()?;
    let mut shown = document(asked.api.cells()).await;
    shown["jobs"] = json!(asked.api.inner.jobs.as_ref().map(|jobs| jobs.statuses()).unwrap_or_default());
    shown["history_stopped"] = json!(asked.api.history().is_some_and(tidegate_history::is_foreign));
    // To be noted elsewhere: a chain alone does not see its own end cut off.
    shown["audit"] = json!(asked.api.security().map(|security| security.audit.head().to_string()));
    if let (Some(all), Some(Value::Object(more))) = (shown.as_object_mut(), asked.api.people().sharded().map(|it| it.status())) {
        all.extend(more);
        let missing = asked.api.people().missing_tenants().await;
        for shard in all.get_mut("shards").and_then(Value::as_array_mut).into_iter().flatten() {
            let own = missing.iter().find(|(id, _)| shard["id"] == id.0).map(|(_, tenants)| tenants);
            shard["missing_tenants"] = json!(own);
        }
    }
    Ok(Json(shown))
}

/// The members of the status that every node has.
pub(super) fn document_shape() -> RefOr<Schema> {
    let names = ["cell", "start", "stages", "queues", "live", "tenants", "audit"].map(|name| (name, shape::anything()));
    let mut fields = vec![
        ("node", shape::any_text()),
        ("version", shape::any_text()),
        ("commit", shape::or_null(shape::any_text())),
        ("uptime_s", shape::integer(0, u64::MAX)),
        ("ready", shape::switch()),
        ("draining", shape::switch()),
    ];
    fields.extend(names);
    shape::open_object(&fields)
}

/// The members of a tenant's figures.
pub(super) fn tenant_shape() -> RefOr<Schema> {
    shape::open_object(&[("tenant", shape::integer(1, u64::from(u32::MAX)))])
}

/// What a move is answered with.
pub(super) fn lead_shape() -> RefOr<Schema> {
    shape::open_object(&[("cell", shape::integer(1, u64::from(CELLS_MAX))), ("term", shape::integer(1, u64::MAX))])
}

/// What a tenant's move is answered with.
pub(super) fn taken_shape() -> RefOr<Schema> {
    let cell = || shape::integer(1, u64::from(CELLS_MAX));
    shape::open_object(&[
        ("tenant", shape::integer(1, u64::from(u32::MAX))),
        ("cell", cell()),
        ("home", cell()),
        ("moves", shape::integer(0, MOVES_MAX as u64)),
        ("took_ms", shape::integer(0, u64::MAX)),
    ])
}

/// What a drain is answered with.
pub(super) fn drain_shape() -> RefOr<Schema> {
    shape::open_object(&[("draining", shape::switch()), ("first", shape::switch())])
}

/// The first cell's members stand at the top; with several, each has its own under `cells`.
async fn document(cells: &Cells) -> Value {
    let (mut tenants, until) = (Vec::new(), Instant::now() + GLANCE);
    for node in cells.all() {
        for id in node.residents() {
            tenants.push(tenant(node, id, until).await);
        }
    }
    let first = cells.first();
    let mut shown = part(first);
    shown["node"] = json!(first.name());
    shown["version"] = json!(env!("CARGO_PKG_VERSION"));
    shown["commit"] = json!(tidegate_node::commit());
    shown["uptime_s"] = json!(first.uptime().as_secs());
    shown["ready"] = json!(cells.is_ready());
    shown["draining"] = json!(first.is_draining());
    shown["tenants"] = json!(tenants);
    shown["accounts"] = cells.all().iter().flat_map(NodeHandle::accounts).map(account).collect();
    if cells.all().len() > 1 {
        let own = |(id, node): (u32, &NodeHandle)| {
            let mut shown = part(node);
            shown["id"] = json!(id);
            shown["ready"] = json!(node.is_ready());
            shown["tenants"] = node.residents().iter().map(|tenant| tenant.0).collect();
            shown
        };
        shown["cells"] = (1..).zip(cells.all()).map(own).collect();
    }
    shown
}

fn account(account: AccountStatus) -> Value {
    json!({
        "tenant": account.tenant.0,
        "name": account.name,
        "state": if account.is_failing { "failing" } else { "ok" },
        "last_error": account.last_error.map(|(message, at_s)| json!({ "message": message, "at_s": at_s, "at_ms": at_s * 1_000 })),
        "fetch_age_s": account.fetch_age_s,
        "inbound": BTreeMap::from_iter(account.inbound),
        "replies": BTreeMap::from_iter(account.replies),
        "peers": Vec::from_iter(account.peers.iter().map(|(kind, name, is_up)| json!({ "kind": kind, "name": name, "up": is_up }))),
    })
}

/// What each cell has of its own.
fn part(node: &NodeHandle) -> Value {
    let cell = node.cell().status();
    let stages: Vec<_> = node
        .cell()
        .stages()
        .summaries()
        .iter()
        .map(|s| json!({ "stage": s.stage.slug(), "n": s.count, "p50_us": s.p50_us, "p99_us": s.p99_us, "p999_us": s.p999_us, "max_us": s.max_us }))
        .collect();
    let queues: Vec<_> =
        node.gauges().read().iter().map(|q| json!({ "queue": q.name, "length": q.length, "limit": q.limit })).collect();
    let recovery = node.recovery();
    let mut shown = json!({
        "cell": {
            "intake": intake(cell.intake),
            "acknowledged_on_disks": cell.acknowledged_on_disks,
            "term": cell.term.0,
            "committed": cell.committed.0,
            "applied": cell.applied.0,
            "emitted": cell.emitted.0,
            "snapshot": cell.snapshot.0,
            "snapshot_failures": cell.snapshot_failures,
            "snapshot_differences": cell.snapshot_differences,
            "scrubbed": {"rounds": cell.scrubbed.rounds, "damaged": cell.scrubbed.damaged},
            "log_time_ms": cell.log_time.0,
            "log_time_behind_ms": cell.log_time_behind.0,
            "clock_offset_ms": node.cell().clock_offset_ms(),
            "log_failure": cell.log_failure,
            "broken": cell.broken,
            "sink_panics": cell.sink_panics,
            "refused": {
                "tenant_share": cell.refused.tenant_share,
                "front_full": cell.refused.front_full,
                "apply_behind": cell.refused.apply_behind,
            },
        },
        "start": {
            "snapshot": recovery.snapshot.map(|seq| seq.0),
            "replayed": recovery.replayed,
            "open_effects": recovery.open_effects,
            "took_ms": recovery.took.as_millis() as u64,
            "journal": recovery.journal,
        },
        "stages": stages,
        "queues": queues,
        "live": live(&node.live().status()),
    });
    if let Some(members) = node_cluster(node) {
        shown["cluster"] = members;
    }
    shown
}

/// Who leads, and how every node stands; nothing for a node alone.
fn node_cluster(node: &NodeHandle) -> Option<Value> {
    let cluster = node.cluster()?;
    let (log, cell, leader) = (cluster.status(), node.cell().status(), cluster.working_leader());
    let nodes: Vec<_> = cluster
        .standings()
        .into_iter()
        .map(|node| {
            json!({
                "node": hex_id(node.node), "name": cluster.name_of(node.node),
                "role": node.role, "ready": node.ready, "applied": node.applied,
                "release": node.release, "decides": node.decides,
                "silent_ms": node.silent.map(|span| u64::try_from(span.as_millis()).unwrap_or(u64::MAX)), "skew_ms": node.skew_ms,
            })
        })
        .collect();
    Some(json!({
        "node": hex_id(cluster.me()),
        "leader": leader.map(hex_id),
        "leader_name": leader.and_then(|leader| cluster.name_of(leader)),
        "term": log.term.0,
        "acknowledged_on_disks": log.disks,
        "voters": log.voters.iter().copied().map(hex_id).collect::<Vec<_>>(),
        "learners": log.learners.iter().copied().map(hex_id).collect::<Vec<_>>(),
        "nodes": nodes,
        "repair": log.repair,
        "failure": log.failure,
        "void": cell.void,
        "unfit": cluster.why_unfit(),
        "split": cell.split,
    }))
}

fn hex_id(node: tidegate_model::NodeId) -> String {
    format!("{:016x}", node.0)
}

pub(super) async fn tenant(node: &NodeHandle, id: TenantId, until: Instant) -> Value {
    let view = node.glance(id, until, |machine| {
        (
            (machine.ledger(), u64::from(machine.scheduled())),
            machine.ledger().exits,
            machine.pressure(),
            machine.policy_hash(),
            machine.version(),
            machine.conversations(),
        )
    });
    let Some(((ledger, scheduled), exits, pressure, policy, version, conversations)) = view.await else {
        return json!({ "tenant": id.0, "unavailable": true });
    };
    let exits: BTreeMap<_, _> = exits.iter().collect();
    let pressure: BTreeMap<_, _> =
        pressure.into_iter().map(|(name, used, limit)| (name, json!({ "used": used, "limit": limit }))).collect();
    json!({
        "tenant": id.0,
        "policy": policy.as_ref().map(hex),
        "version": version,
        "conversations": conversations,
        "ledger": {
            "offered": ledger.offered,
            "exits": exits,
            "open": ledger.open(),
            "with_bot": ledger.with_bot,
            "waiting": ledger.waiting - scheduled,
            "scheduled": scheduled,
            "in_offer": ledger.in_offer,
            "in_service": ledger.in_service,
            "manual": ledger.manual,
            "refused_inputs": ledger.refused_inputs,
            "duplicates": ledger.duplicates,
            "poisoned": ledger.poisoned,
            "balanced": ledger.balanced(),
        },
        "limits": pressure,
    })
}

fn live(live: &LiveStatus) -> Value {
    let census =
        |census: &Census| json!({ "slots": census.slots, "actors": census.live, "watchers": census.watchers, "rung": census.rung });
    json!({
        "conversations": census(&live.conversations),
        "seats": census(&live.seats),
        "outboxes": census(&live.outboxes),
        "restarts": live.restarts,
        "nursery_restarts": live.nursery_restarts,
        "root_restarts": live.root_restarts,
        "rested": live.rested,
        "resyncs": live.resyncs,
        "watches_refused": live.watches_refused,
        "watchers_dropped": live.watchers_dropped,
        "attempts": live.attempts,
        "results_logged": live.results_logged,
        "rows_without_channel": live.rows_without_channel,
    })
}

fn intake(intake: Intake) -> &'static str {
    match intake {
        Intake::Open => "open",
        Intake::NoNewContacts => "no_new_contacts",
        Intake::Closed => "closed",
        Intake::LogFailed => "log_failed",
        Intake::Follows { .. } => "follows",
        _ => "unknown",
    }
}
