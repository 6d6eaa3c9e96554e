//! The one place through which administrative acts go: each is in the audit, durably, before it is done.
//!
//! A route is audited when its declaration in `operations` says so, and a test finds any write that says nothing.
//! A permitted act is `request` for on the disk first, then done in a task of its own
//! (a caller who hangs up neither stops it half-way nor hides its outcome), then its `outcome` is recorded. Refused attempts
//! are recorded too, at a bounded rate, so that nobody fills the disk with them. An audit that cannot be written refuses the
//! act with the problem `audit-failed` and stops nothing else: customers and agents never come here.
//!
//! It refuses to know what an act does. Bodies, tokens and customers' words are never recorded; of a path or query, only
//! the values of [`RECORDED`] parameters are.
//!
//! Drive it: [`Security`] into [`super::Api::guarded`]; [`declared`] is laid over each route.

use super::Api;
use super::op::Op;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::mask::mask_text;
use tidegate_model::port::DeskTokens;
use tidegate_people::RefusalLog;
use tidegate_store::audit::{Actor, Audit};
use tidegate_store::auth::{AdminGrant, Permission, Tokens};
use tokio::time::Instant;

/// Refused attempts that are recorded in [`REFUSED_WINDOW`]; further ones are counted and told with the next.
pub const REFUSED_MAX: u32 = 60;
/// See [`REFUSED_MAX`].
pub const REFUSED_WINDOW: Duration = Duration::from_secs(60);

/// The parameters whose values are recorded. Any other may name a customer, and the audit log cannot be erased.
const RECORDED: &[&str] = &[
    "account",
    "action",
    "after",
    "agent",
    "agent_at",
    "before",
    "cell",
    "channel",
    "contact",
    "conversation",
    "cursor",
    "customer_form",
    "dry_run",
    "event",
    "exit",
    "file",
    "from",
    "from_ms",
    "hash",
    "id",
    "identity",
    "item",
    "items",
    "kind",
    "limit",
    "login",
    "name",
    "outcome",
    "plan",
    "queue",
    "seat",
    "tenant",
    "to",
    "to_ms",
    "zone",
];
/// The other parameters that routes have. Their names are recorded.
const NAMED: &[&str] = &["actor", "call_id", "customer", "number", "q", "reference"];
/// The detail that marks an action by a token of the record's own tenant.
pub(super) const OWN_TOKEN: &str = "own_token";

/// What stands behind the API's tokens and its audit.
pub struct Security {
    /// Tokens made over the API; nodes of a cluster have them in common.
    pub tokens: Arc<Tokens>,
    /// The audit.
    pub audit: Audit,
    /// Who draws desk tokens.
    pub desk: Arc<dyn DeskTokens>,
    /// Sign-in of people; none when it is not configured.
    pub oidc: Option<super::signin::SignIn>,
    refused: Mutex<Refused>,
}

struct Refused {
    since: Option<Instant>,
    recorded: u32,
    left_out: u64,
}

/// An administrative route.
#[derive(Clone, Copy, Debug)]
pub struct Act {
    /// Method.
    pub method: &'static str,
    /// Path with its parameters' names.
    pub path: &'static str,
    /// Its name in the audit.
    pub action: &'static str,
    /// What it needs; for a dry run less may do, which the route itself decides.
    pub need: Permission,
}

pub(crate) const CUSTOMER: &str =
    "a customer's act: it is an entry of the log and an item of the transcript, and a customer never waits for the audit";

/// What a handler adds to the record of its act's outcome: names, ids and hashes.
#[derive(Clone, Debug, Default)]
pub(super) struct Details(pub Vec<(&'static str, String)>);

impl Security {
    /// Tokens, audit and desk tokens, without sign-in of people.
    pub fn new(tokens: Tokens, audit: Audit, desk: Arc<dyn DeskTokens>) -> Self {
        let refused = Mutex::new(Refused { since: None, recorded: 0, left_out: 0 });
        Self { tokens: Arc::new(tokens), audit, desk, oidc: None, refused }
    }

    /// Whether one more refused attempt is recorded now, and how many were left out since the last.
    fn may_record(&self) -> Option<u64> {
        let mut refused = self.refused.lock();
        let now = Instant::now();
        if refused.since.is_none_or(|since| now.duration_since(since) >= REFUSED_WINDOW) {
            (refused.since, refused.recorded) = (Some(now), 0);
        }
        if refused.recorded == REFUSED_MAX {
            refused.left_out += 1;
            return None;
        }
        refused.recorded += 1;
        Some(std::mem::take(&mut refused.left_out))
    }
}

/// What a grant is in the audit.
pub(super) fn actor(grant: Option<&AdminGrant>, from: &str) -> Actor {
    let unknown = AdminGrant::of_node("", tidegate_store::auth::Role::Viewer);
    let known = grant.unwrap_or(&unknown);
    Actor {
        name: known.name.clone(),
        role: grant.map_or_else(|| "unknown".to_owned(), |grant| grant.role.word().to_owned()),
        token: known.token.clone(),
        from: from.to_owned(),
    }
}

/// Every audited route.
pub fn audited_routes() -> Vec<Act> {
    super::operations::all().iter().filter_map(act_of).collect()
}

pub(super) fn act_of(op: &Op) -> Option<Act> {
    let declared = &op.declared;
    Some(Act { method: declared.method, path: declared.path, action: declared.action?, need: declared.access.permission()? })
}

/// The middleware of one route: it gives the handler the declared permission, and audits the call.
pub(super) async fn declared(
    State((api, need, act)): State<(Api, Permission, Option<Act>)>,
    mut request: Request,
    next: Next,
) -> Response {
    request.extensions_mut().insert(need);
    match act.zip(api.security().cloned()) {
        Some((act, security)) => {
            let grant = api.who(request.headers()).ok();
            // A dry run needs less and changes nothing; the route itself refuses whoever lacks even that.
            let is_permitted = grant.as_ref().is_some_and(|grant| grant.role.may(act.need));
            recorded(security, act, grant, is_permitted, request, next).await
        }
        None => next.run(request).await,
    }
}

/// Runs a request, and records it as an action or as a refused attempt.
pub(super) async fn recorded(
    security: Arc<Security>,
    act: Act,
    grant: Option<AdminGrant>,
    is_permitted: bool,
    request: Request,
    next: Next,
) -> Response {
    let from = request.extensions().get::<ConnectInfo<SocketAddr>>().map(|from| from.0.ip().to_string()).unwrap_or_default();
    let actor = actor(grant.as_ref(), &from);
    // What a tenant's token does belongs to that tenant, whatever the path names: no other tenant may read of it.
    let own = grant.as_ref().and_then(|grant| grant.tenant).map(|tenant| tenant.0);
    let tenant = own.or_else(|| tenant_of(&act, request.uri().path()));
    let mark = own.map(|_| (OWN_TOKEN, "true".to_owned()));
    let mut details = details_of(&act, &request);
    details.extend(mark.clone());
    if !is_permitted {
        let response = next.run(request).await;
        if matches!(response.status(), StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            refused(security, act, actor, tenant, details, response.status()).await;
        }
        return response;
    }
    let audit = security.audit.clone();
    let asked = tokio::task::spawn_blocking(move || audit.asked(act.action, actor, tenant, &details)).await;
    let asked = match asked {
        Ok(Ok(asked)) => asked,
        Ok(Err(error)) => return failed(&act, &error.to_string()),
        Err(_) => return failed(&act, "the audit thread stopped"),
    };
    // Of its own: a caller who hangs up, or is too slow, leaves an act whole and with its outcome.
    let done = tokio::spawn(async move {
        let response = next.run(request).await;
        let (outcome, mut details) = outcome_of(&response);
        details.extend(mark);
        let recorded = tokio::task::spawn_blocking(move || asked.outcome(outcome, &details)).await;
        if !matches!(recorded, Ok(Ok(()))) {
            tracing::error!(action = act.action, "audit write failed; only the request is logged, not its outcome");
        }
        response
    });
    done.await.unwrap_or_else(|_| Problem::internal("the action panicked; see the node's log").into_response())
}

fn failed(act: &Act, cause: &str) -> Response {
    tracing::error!(cause, "the audit log cannot be written");
    unrecorded(act.action).into_response()
}

/// The problem of an act that was not done because it could not be recorded.
pub(super) fn unrecorded(action: &str) -> Problem {
    tracing::error!(action, "an administrative action was refused because the audit log cannot be written");
    let detail = "the audit log cannot be written, so nothing was done; customers and agents are not affected; see the node's log";
    Problem::new("audit-failed", StatusCode::SERVICE_UNAVAILABLE, "The audit log cannot be written", detail)
}

/// Records a refused sign-in, within the bound of refused attempts.
pub(super) async fn refused_sign_in(security: &Arc<Security>, actor: Actor, cause: String) {
    let Some(left_out) = security.may_record() else { return };
    let details = [("cause", cause), ("left_out_before", left_out.to_string())];
    let audit = security.audit.clone();
    let noted = tokio::task::spawn_blocking(move || audit.note("person.sign_in", actor, None, "refused", &details)).await;
    if !matches!(noted, Ok(Ok(()))) {
        tracing::error!("a refused sign-in could not be recorded");
    }
}

/// Where `tidegate-people` records refused sign-ins.
pub(super) struct Refusals(pub(super) Arc<Security>);

impl RefusalLog for Refusals {
    fn record(&self, actor: Actor, cause: &'static str) -> BoxFuture<'_, ()> {
        Box::pin(refused_sign_in(&self.0, actor, cause.to_owned()))
    }
}

async fn refused(
    security: Arc<Security>,
    act: Act,
    actor: Actor,
    tenant: Option<u32>,
    mut details: Vec<(&'static str, String)>,
    status: StatusCode,
) {
    let Some(left_out) = security.may_record() else { return };
    details.push(("status", status.as_u16().to_string()));
    if left_out > 0 {
        details.push(("left_out_before", left_out.to_string()));
    }
    let audit = security.audit.clone();
    let noted = tokio::task::spawn_blocking(move || audit.note(act.action, actor, tenant, "refused", &details)).await;
    if !matches!(noted, Ok(Ok(()))) {
        tracing::error!(action = act.action, "a refused attempt could not be recorded");
    }
}

fn outcome_of(response: &Response) -> (&'static str, Vec<(&'static str, String)>) {
    let status = response.status();
    let outcome = match status {
        status if status.is_server_error() => "failed",
        status if status.is_client_error() => "refused",
        _ => "done",
    };
    let mut details = vec![("status", status.as_u16().to_string())];
    if let Some(etag) = response.headers().get(header::ETAG).and_then(|etag| etag.to_str().ok()) {
        details.push(("etag", etag.trim_matches('"').to_owned()));
    }
    if response.headers().contains_key("idempotent-replay") {
        details.push(("replay", "true".to_owned()));
    }
    if let Some(Details(more)) = response.extensions().get::<Details>() {
        details.extend(more.iter().cloned());
    }
    (outcome, details)
}

fn details_of(act: &Act, request: &Request) -> Vec<(&'static str, String)> {
    let is_hidden = |name: &str| name.starts_with('{') && !RECORDED.contains(&name.trim_matches(['{', '}']));
    let parts = act.path.split('/').zip(request.uri().path().split('/'));
    let path: Vec<_> = parts.map(|(name, given)| if is_hidden(name) { "…" } else { given }).collect();
    let mut details = vec![("path", mask_text(&path.join("/")))];
    if let Some(query) = request.uri().query().filter(|query| !query.is_empty()) {
        let shown = |pair: &str| match pair.split('=').next().unwrap_or_default() {
            name if RECORDED.contains(&name) => pair.to_owned(),
            name if NAMED.contains(&name) => format!("{name}=…"),
            _ => "…".to_owned(),
        };
        details.push(("query", mask_text(&query.split('&').map(shown).collect::<Vec<_>>().join("&"))));
    }
    if let Some(tag) = request.headers().get(header::IF_MATCH).and_then(|tag| tag.to_str().ok()) {
        details.push(("if_match", mask_text(tag)));
    }
    details
}

/// The number at the place of `{tenant}`.
fn tenant_of(act: &Act, path: &str) -> Option<u32> {
    let mut parts = act.path.split('/').zip(path.split('/'));
    parts.find(|(name, _)| *name == "{tenant}").and_then(|(_, id)| id.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_write_is_audited_or_says_why_not() {
        for op in crate::http::operations::all() {
            let (route, is_audited) = (&op.declared, act_of(&op).is_some());
            assert_eq!(is_audited, route.action.is_some(), "{}: an audited route needs a permission", route.path);
            let is_exempt = route.audit_exemption.is_some_and(|reason| reason.len() > 20);
            assert!(route.method == "GET" || is_audited != is_exempt, "{} {}", route.method, route.path);
        }
    }

    #[test]
    fn actions_are_unique() {
        let acts = audited_routes();
        assert_eq!(acts.iter().map(|act| act.action).collect::<BTreeSet<_>>().len(), acts.len());
    }

    #[test]
    fn the_tenant_is_read_from_its_place() {
        let acts = audited_routes();
        let named = |action| acts.iter().find(|act| act.action == action).expect("an act");
        let policy = named("policy.activate");
        assert_eq!(tenant_of(policy, "/v1/tenants/7/policy"), Some(7));
        assert_eq!(tenant_of(policy, "/v1/tenants/x/policy"), None);
        assert_eq!(tenant_of(named("node.drain"), "/v1/drain"), None);
    }
}
