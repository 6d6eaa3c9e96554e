//! The routes of a tenant's SIP trace. The node that gets a request asks all nodes, because each sees only its own calls.

use futures_util::future::join_all;
use serde::Deserialize;
use std::sync::{Arc, Weak};
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_channels::Node;
use tidegate_feature::{Access, Reply, Request, Route, RouteGroup};
use tidegate_http::Problem;
use tidegate_http::schema::{any_text, integer, line, object};
use tidegate_model::TenantId;
use tidegate_model::port::PortError;
use tidegate_router::auth::Permission;
use tidegate_services::Feature;
use tidegate_voice::{SipTrace, TraceCommand, TraceReply, TraceSettings, TracedLine};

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

/// The feature that serves the routes.
pub(crate) struct SipTraces(pub(crate) Weak<dyn Node>);

impl Feature for SipTraces {
    fn routes() -> RouteGroup<Self> {
        let route = |method: &'static str| {
            Route::new(method, PATH, Access::Permission(Permission::WriteAccounts), move |traces, request| {
                serve(traces, method, request)
            })
            .body_bytes_max(1_024)
            .described(|operation| operation.problems(&["wrong-region", "closed"]))
        };
        let start =
            route("PUT").named("history", "startSipTrace", "Start a SIP trace").audited("sip_trace.start").described(|operation| {
                let body = object(&[
                    ("line", true, line(1, 64)),
                    ("trunk", false, line(1, 64)),
                    ("number", false, line(1, NUMBER_BYTES_MAX)),
                    ("duration_s", false, integer(1, DURATION_S_MAX)),
                ]);
                operation
                .says(
                    "It replaces the tenant's trace. It runs for `duration_s`, by default 600, and can be read for one more hour.",
                )
                .json_body("SipTraceStart", body)
                .answers::<SipTrace>(200, "The new trace.")
            });
        let read = route("GET")
            .named("history", "getSipTrace", "Read the SIP trace")
            .audited("sip_trace.read")
            .query("call_id", any_text(), "Only the messages with this Call-ID.")
            .described(|operation| {
                operation.answers::<SipTrace>(200, "The messages of all nodes, and the lines that can be traced.")
            });
        let discard = route("DELETE")
            .named("history", "deleteSipTrace", "Stop and discard the SIP trace")
            .audited("sip_trace.delete")
            .described(|operation| operation.answer(204, "There is no trace.", None));
        RouteGroup::new([start, read, discard])
    }
}

async fn serve(traces: Arc<SipTraces>, method: &'static str, request: Request) -> Result<Reply, Problem> {
    let node = traces.0.upgrade().ok_or_else(|| Problem::of_port(&PortError::Closed))?;
    if method == "DELETE" {
        ask_all(&*node, request.tenant, TraceCommand::Discard).await;
        return Ok(Reply::no_content());
    }
    let mut trace = ask_all(&*node, request.tenant, TraceCommand::Read).await;
    if method == "PUT" {
        trace = ask_all(&*node, request.tenant, TraceCommand::Start(settings(&request.body, &trace.lines)?)).await;
    }
    trace.messages.retain(|message| request.parameter("call_id").is_none_or(|call_id| message.call_id == call_id));
    Reply::json(&trace)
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
