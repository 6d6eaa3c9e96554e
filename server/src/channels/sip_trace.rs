//! The routes of a tenant's SIP trace. The node that gets a request asks all nodes, because each sees only its own calls.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use serde::Deserialize;
use std::sync::{Arc, Weak};
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_channels::internal::Node;
use tidegate_http::Problem;
use tidegate_http::operation::Operation;
use tidegate_http::schema::{any_text, decimal, integer, line, object, pattern};
use tidegate_model::TenantId;
use tidegate_model::port::PortError;
use tidegate_router::auth::{Permission, Role};
use tidegate_router::http::Api;
use tidegate_router::internal::{MountedRequest, MountedRoute};
use tidegate_voice::internal::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine};
use utoipa::openapi::OpenApi;
use utoipa::openapi::path::HttpMethod;

const PATH: &str = "/v1/tenants/{tenant}/sip-trace";
const DURATION_S: u64 = 600;
const DURATION_S_MAX: u64 = 3_600;
/// How long a trace can be read after its end.
const KEPT_MS: u64 = 3_600_000;
const NUMBER_BYTES_MAX: usize = 32;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Start {
    line: String,
    trunk: Option<String>,
    number: Option<String>,
    /// JSON Schema counts `600.0` as an integer.
    duration_s: Option<f64>,
}

/// Adds the routes to a document.
pub(crate) fn describe(document: &mut OpenApi) {
    let route = |method, id, summary| -> Operation {
        Operation::new(method, PATH, (), |_| (pattern(decimal(u32::MAX.into())), "The tenant."))
            .named("history", id, summary)
            .secured("platform_token", "Needs the permission `write_accounts`: `admin`.".into())
            .problems(&["bad-parameter", "unknown-parameter", "unauthorised", "forbidden", "audit-failed", "wrong-region"])
            .problems(&[
                "unknown-tenant",
                "tenant-suspended",
                "tenant-deleted",
                "rate-limited",
                "busy",
                "closed",
                "timeout",
                "internal",
            ])
    };
    let start = object(&[
        ("line", true, line(1, 64)),
        ("trunk", false, line(1, 64)),
        ("number", false, line(1, NUMBER_BYTES_MAX)),
        ("duration_s", false, integer(1, DURATION_S_MAX)),
    ]);
    route(HttpMethod::Put, "startSipTrace", "Start a SIP trace")
        .says("It replaces the tenant's trace. It runs for `duration_s`, by default 600, and can be read for one more hour.")
        .json_body("SipTraceStart", start)
        .answers::<SipTrace>(200, "The new trace.")
        .describe(document);
    route(HttpMethod::Get, "getSipTrace", "Read the SIP trace")
        .query("call_id", any_text(), "Only the messages with this Call-ID.")
        .answers::<SipTrace>(200, "The messages of all nodes, and the lines that can be traced.")
        .describe(document);
    route(HttpMethod::Delete, "deleteSipTrace", "Stop and discard the SIP trace")
        .answer(204, "There is no trace.", None)
        .describe(document);
}

/// Call it before the API's router is made.
pub(crate) fn mount(api: &Api, node: &Arc<dyn Node>) {
    let admits: fn(Role, bool) -> bool = |role, _| role.may(Permission::WriteAccounts);
    let route = |(method, action)| {
        let node = Arc::downgrade(node);
        MountedRoute {
            method,
            path: PATH,
            admits: Some(admits),
            action: Some(action),
            body_bytes_max: 1_024,
            handler: Box::new(move |request| Box::pin(serve(Weak::clone(&node), method, request))),
        }
    };
    let routes = [("PUT", "sip_trace.start"), ("GET", "sip_trace.read"), ("DELETE", "sip_trace.delete")];
    tidegate_router::internal::mount(api, routes.map(route).into());
}

async fn serve(node: Weak<dyn Node>, method: &'static str, request: MountedRequest) -> Result<Response, Problem> {
    if let Some((name, _)) = request.query.iter().find(|(name, _)| method != "GET" || name != "call_id") {
        return Err(Problem::of("unknown-parameter", "this route has no such parameter; remove it").at(name.as_str()));
    }
    let node = node.upgrade().ok_or_else(|| Problem::of_port(&PortError::Closed))?;
    if method == "DELETE" {
        ask_all(&*node, request.tenant, TraceCommand::Discard).await;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let mut trace = ask_all(&*node, request.tenant, TraceCommand::Read).await;
    if method == "PUT" {
        trace = ask_all(&*node, request.tenant, TraceCommand::Start(settings(&request.body, &trace.lines)?)).await;
    }
    trace.messages.retain(|message| request.query.iter().all(|(_, call_id)| message.call_id == *call_id));
    Ok(Json(trace).into_response())
}

async fn ask_all(node: &dyn Node, tenant: TenantId, command: TraceCommand) -> SipTrace {
    let nodes = [vec![node.id()], node.others()].concat();
    let asked: Vec<_> = nodes.iter().map(|id| node.ask(*id, command.request(tenant))).collect();
    let replies = join_all(asked).await.into_iter().map(|answer| serde_json::from_slice::<TraceReply>(&answer?).ok());
    SipTrace::join(nodes.iter().map(|id| id.0).zip(replies).collect())
}

fn settings(body: &[u8], lines: &[TracedLine]) -> Result<TraceSettings, Problem> {
    let Start { line, trunk, number, duration_s } =
        serde_json::from_slice(body).map_err(|error| Problem::malformed(format!("{:.200}", error.to_string())))?;
    let known = lines.iter().find(|known| known.name == line).ok_or_else(|| Problem::field("/line", "no line has this name"))?;
    if trunk.as_ref().is_some_and(|name| !known.trunks.contains(name)) {
        return Err(Problem::field("/trunk", "the line has no trunk of this name"));
    }
    if number.as_ref().is_some_and(|number| number.len() > NUMBER_BYTES_MAX || !number.contains(|c| matches!(c, '1'..='9'))) {
        return Err(Problem::field("/number", "expected a telephone number"));
    }
    let has_fraction = duration_s.is_some_and(|seconds| seconds.fract() != 0.0);
    let duration_s = duration_s.map_or(DURATION_S, |seconds| seconds as u64);
    if has_fraction || !(1..=DURATION_S_MAX).contains(&duration_s) {
        return Err(Problem::field("/duration_s", format!("expected 1 to {DURATION_S_MAX}")));
    }
    let began_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
    let ends_ms = began_ms + duration_s * 1_000;
    Ok(TraceSettings { began_ms, ends_ms, expires_ms: ends_ms + KEPT_MS, line, trunk, number })
}
