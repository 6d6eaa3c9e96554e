//! The API in a cluster of several shards: it hands back requests for other shards' tenants, and answers what those shards ask.

use super::errors::to_problem;
use super::{Api, checks, wall};
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tidegate_http::{Elsewhere, Problem};
use tidegate_model::port::BoxFuture;
use tidegate_model::{Millis, SeatId, TenantId};
use tidegate_people::{Error, ShardRequest, Shards};

/// What this crate asks another shard itself.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum OwnRequest {
    Wallboard,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum AnyRequest {
    Own(OwnRequest),
    People(ShardRequest),
}

/// Has the API work with a cluster's other shards. Returns what answers their requests, for as long as there is an API.
pub fn attach(api: &Api, shards: Arc<dyn Shards>) -> impl Fn(Vec<u8>) -> BoxFuture<Option<Vec<u8>>> + Send + Sync + use<> {
    api.people().attach_shards(shards);
    let api = Arc::downgrade(&api.inner);
    move |request: Vec<u8>| -> BoxFuture<Option<Vec<u8>>> {
        let api = api.upgrade().map(|inner| Api { inner });
        Box::pin(async move {
            let api = api?;
            serde_json::to_vec(&answer(&api, &request).await.map_err(|problem| problem.body())).ok()
        })
    }
}

/// Begins a deletion that the directory has and this shard has not, because the request for it broke off.
pub async fn resume_deletion(api: &Api, tenant: TenantId) {
    if api.people().deletion(tenant).is_none()
        && let Err(error) = api.people().request_deletion(tenant).await
    {
        tracing::debug!(%tenant, "its deletion has not begun yet; will retry: {error}");
    }
}

async fn answer(api: &Api, request: &[u8]) -> Result<Value, Problem> {
    match serde_json::from_slice(request) {
        Ok(AnyRequest::Own(OwnRequest::Wallboard)) => Ok(wall::look(api, None).await),
        Ok(AnyRequest::People(request)) => api.people().answer_shard(request).await.map_err(to_problem),
        Err(_) => Err(Problem::internal("another shard sent a request that this release does not support")),
    }
}

impl Api {
    /// Refuses a tenant that exists, but not in this shard, so that nobody takes it for an unknown one.
    pub(super) fn check_not_elsewhere(&self, tenant: TenantId) -> Result<(), Problem> {
        if self.people().is_elsewhere(tenant) { Err(to_problem(Error::TenantElsewhere)) } else { Ok(()) }
    }

    /// The same for one that this shard should have, and lacks.
    pub(super) fn check_not_missing(&self, tenant: TenantId) -> Result<(), Problem> {
        let detail = "the tenant's shard lacks its data: its creation is not finished, or the shard must be restored from a backup";
        if self.people().is_missing(tenant) { Err(Problem::of("busy", detail).after(Millis(1_000))) } else { Ok(()) }
    }

    fn tenant_of_desk_token(&self, token: &str) -> Option<TenantId> {
        Some(self.inner.workplace.get()?.authenticator.agent_with_generation(token).ok()?.0.tenant)
    }
}

/// Runs a request, unless it belongs to another shard. The node that got it from the client repeats it there.
///
/// Only a data node can read an API token, so a request that names no tenant may come here first. Any other request comes only
/// while its tenant moves or is new: its handler refuses it then, before it changes anything.
pub(super) async fn run(api: &Api, request: Request, next: Next) -> Response {
    // Nobody passes on what is about this node itself.
    let is_about_node =
        |path: &str| !path.starts_with("/v1/") || path == "/v1/drain" || path.ends_with("/lead") && path.starts_with("/v1/cells/");
    if api.people().sharded().is_none() || is_about_node(request.uri().path()) {
        return next.run(request).await;
    }
    let (named, bound, desk) = tenants_of(api, &request);
    if let Some(tenant) = bound.filter(|tenant| named.is_none() && api.people().is_elsewhere(*tenant)) {
        return elsewhere(to_problem(Error::TenantElsewhere).into_response(), tenant);
    }
    let is_absent = |tenant: &TenantId| api.people().is_elsewhere(*tenant) || !api.node(*tenant).has_tenant(*tenant);
    // A token of another tenant learns nothing about the named one.
    let subject = named.or(bound).or(desk).filter(|tenant| bound.is_none_or(|bound| bound == *tenant));
    let absent = subject.filter(is_absent);
    // If the tenant leaves while the handler runs, the handler may have acted.
    let can_repeat = request.method() != Method::POST || request.headers().contains_key("idempotency-key");
    let response = next.run(request).await;
    match absent.or(subject.filter(|tenant| can_repeat && api.people().is_elsewhere(*tenant))) {
        Some(tenant) if matches!(response.status(), StatusCode::NOT_FOUND | StatusCode::SERVICE_UNAVAILABLE) => {
            elsewhere(response, tenant)
        }
        _ => response,
    }
}

fn elsewhere(mut response: Response, tenant: TenantId) -> Response {
    response.extensions_mut().insert(Elsewhere(tenant));
    response
}

/// The tenant that a request names, that of its API token, and that of its desk token.
fn tenants_of(api: &Api, request: &Request) -> (Option<TenantId>, Option<TenantId>, Option<TenantId>) {
    let (path, query) = (request.uri().path(), request.uri().query().filter(|_| request.uri().path() == wall::PATH));
    let parameter = |name: &str| query?.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let named = path.split_once("/tenants/").and_then(|(_, rest)| rest.split('/').next()).or_else(|| parameter("tenant"));
    let named = named.and_then(checks::decimal).and_then(|id| u32::try_from(id).ok()).map(TenantId);
    let Some(token) = parameter("token").or_else(|| checks::bearer(request.headers())) else { return (named, None, None) };
    match api.holder(token) {
        Some(grant) => (named, grant.tenant, None),
        None => (named, None, api.tenant_of_desk_token(token)),
    }
}

/// Takes an empty seat from the users whose agents a restore has lost, except from the one with the new agent's `login`.
pub async fn vacate_seat(api: &Api, tenant: TenantId, seat: SeatId, login: Option<&str>) -> Result<(), Problem> {
    api.people().vacate_seat(tenant, seat, login).await.map_err(to_problem)
}
