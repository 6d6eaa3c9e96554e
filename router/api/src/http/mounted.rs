//! Routes of a tenant whose handlers live in the server, such as those of workforce management and tools.
//!
//! This module gives them what every other route has: authentication, rates, the audit log, limits on bodies and idempotency keys.
//! The server describes them in the OpenAPI document itself.

use super::audit::{self, Act};
use super::errors::to_problem;
use super::idempotency::{Answer, Claim};
use super::{Api, checks, request, shown};
use axum::body::{Body, Bytes, HttpBody};
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on};
use axum::{Extension, Router};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Permission, Role};

/// The largest request, and the largest response, for which an Idempotency-Key is remembered.
const REMEMBERED_BYTES_MAX: usize = 16 << 10;

/// One route.
pub struct MountedRoute {
    /// Its method.
    pub method: &'static str,
    /// Its whole path, which has the parameter `{tenant}`.
    pub path: &'static str,
    /// Whether a role may call it, with or without a seat of its own. None if it needs no token.
    pub admits: Option<fn(Role, bool) -> bool>,
    /// Its name in the audit log.
    pub action: Option<&'static str>,
    /// Its largest body.
    pub body_bytes_max: usize,
    /// What answers it.
    pub handler: Box<dyn Fn(MountedRequest) -> BoxFuture<Result<Response, Problem>> + Send + Sync>,
}

/// A request that was admitted.
pub struct MountedRequest {
    /// Its tenant, which this shard has.
    pub tenant: TenantId,
    /// None on a route that needs no token.
    pub caller: Option<MountedCaller>,
    /// The parameters of its path, decoded.
    pub parameters: Vec<(String, String)>,
    /// The parameters of its query, decoded.
    pub query: Vec<(String, String)>,
    /// Its headers.
    pub headers: HeaderMap,
    /// Its body.
    pub body: Bytes,
}

/// Who sent a request.
#[derive(Clone)]
pub struct MountedCaller {
    /// Their token.
    pub grant: AdminGrant,
    /// Their login, their name as an agent, or else the token's name.
    pub name: String,
    /// Their own seat in the tenant, and how many agents were removed from it before them.
    pub agent: Option<(SeatId, u32)>,
}

#[derive(Clone)]
struct Admitted(TenantId, Option<MountedCaller>);

type Mounted = State<(Api, Arc<MountedRoute>)>;
type Parameters = Path<Vec<(String, String)>>;

/// Has every router that is made from now on serve these routes too.
pub fn mount(api: &Api, routes: Vec<MountedRoute>) {
    api.inner.mounted.lock().extend(routes.into_iter().map(Arc::new));
}

pub(super) fn add_to(mut router: Router<Api>, api: &Api) -> Router<Api> {
    for route in api.inner.mounted.lock().iter() {
        let filter = route.method.parse::<Method>().ok().and_then(|method| MethodFilter::try_from(method).ok());
        let Some(filter) = filter else { continue };
        let state = (api.clone(), Arc::clone(route));
        router =
            router.route(route.path, on(filter, serve).route_layer(from_fn_with_state(state.clone(), guard)).with_state(state));
    }
    router
}

/// Decides whether the request is admitted, and audits it. [`serve`] answers a refusal, so that it is recorded too.
async fn guard(State((api, route)): Mounted, Path(parameters): Parameters, mut request: Request, next: Next) -> Response {
    let tenant = parameters.iter().find(|(name, _)| name == "tenant").map_or("", |(_, value)| value);
    let (grant, admitted) = match route.admits {
        None => (None, admit_anybody(&api, tenant)),
        Some(admits) => match grant_of(&api, request.headers()).await {
            Ok(grant) => (Some(grant.clone()), admit(&api, grant, tenant, admits).await),
            Err(problem) => (None, Err(problem)),
        },
    };
    let is_permitted = admitted.is_ok();
    request.extensions_mut().insert(admitted);
    let Some((action, security)) = route.action.zip(api.security().cloned()) else { return next.run(request).await };
    // The audit does not read `need`.
    let act = Act { method: route.method, path: route.path, action, need: Permission::Simulate };
    audit::recorded(security, act, grant, is_permitted, request, next).await
}

/// The holder of an API token, a session or a desk token.
async fn grant_of(api: &Api, headers: &HeaderMap) -> Result<AdminGrant, Problem> {
    match api.who(headers) {
        Err(problem) if problem.slug == "unauthorised" => api.agent_grant(headers).await?.ok_or(problem),
        known => known,
    }
}

fn admit_anybody(api: &Api, tenant: &str) -> Result<Admitted, Problem> {
    let tenant = api.reach(None, tenant)?;
    api.check_active(tenant).map(|()| Admitted(tenant, None))
}

async fn admit(api: &Api, grant: AdminGrant, tenant: &str, admits: fn(Role, bool) -> bool) -> Result<Admitted, Problem> {
    let (tenant, user) = (api.reach(grant.tenant, tenant)?, api.people().user_of(&grant));
    let seat = match &user {
        Some(user) if user.tenant.is_some() => api.people().seat_of(user).await.map_err(to_problem)?,
        Some(user) => api.people().seats_of(user).await.into_iter().find(|(own, _)| *own == tenant).map(|(_, seat)| seat),
        None => grant.seat,
    };
    let mut agent = None;
    if let Some(seat) = seat {
        let found = api.node(tenant).query(tenant, move |machine| {
            let access = machine.seat_access(seat);
            machine.agent_name(seat).filter(|_| !access.disabled).map(|name| ((seat, access.removals), name.to_owned()))
        });
        agent = found.await.map_err(|error| Problem::of_port(&error))?;
    }
    if !admits(grant.role, agent.is_some()) {
        let roles: Vec<_> = Role::ALL.into_iter().filter(|role| admits(*role, false)).map(Role::word).collect();
        let needed =
            if roles.is_empty() { "a seat of your own".to_owned() } else { format!("one of the roles {}", roles.join(", ")) };
        return Err(checks::forbidden(format!("this needs {needed}; this token has the role {}", grant.role)));
    }
    let (agent, own_name) = agent.unzip();
    let name = own_name.or(user.map(|user| user.login)).unwrap_or_else(|| grant.name.clone());
    Ok(Admitted(tenant, Some(MountedCaller { grant, name, agent })))
}

async fn serve(
    State((api, route)): Mounted,
    Path(parameters): Parameters,
    Extension(admitted): Extension<Result<Admitted, Problem>>,
    request: Request,
) -> Result<Response, Problem> {
    let (Admitted(tenant, caller), (head, body)) = (admitted?, request.into_parts());
    let query = pairs(head.uri.query().unwrap_or_default())?;
    let body = checks::body(&head.headers, body, route.body_bytes_max).await?;
    let keyed = caller.as_ref().filter(|_| !head.method.is_safe() && body.len() <= REMEMBERED_BYTES_MAX);
    let claim = keyed.map(|caller| {
        let (seat, removals) = caller.agent.unwrap_or((SeatId::NONE, 0));
        let path = format!("{} {} {}-{removals}", route.method, head.uri, seat.0);
        let claim = api.answers(caller.grant.tenant).claim(&head.headers, &caller.grant.name, &path, &body);
        claim.map(|claim| (caller.grant.clone(), claim))
    });
    let (claim, request) = (claim.transpose()?, MountedRequest { tenant, caller, parameters, query, headers: head.headers, body });
    match claim {
        Some((_, Claim::Done(answer))) => Ok(shown(answer, true)),
        Some((grant, claim @ Claim::First(_))) => remember(&api, &grant, claim, (route.handler)(request).await?).await,
        _ => (route.handler)(request).await,
    }
}

/// Keeps a short JSON response for its key. Any other frees the key.
async fn remember(api: &Api, grant: &AdminGrant, claim: Claim, response: Response) -> Result<Response, Problem> {
    let is_json = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if !is_json || response.body().size_hint().exact().is_none_or(|bytes| bytes > REMEMBERED_BYTES_MAX as u64) {
        return Ok(response);
    }
    let (head, body) = response.into_parts();
    let bytes = checks::body(&HeaderMap::new(), body, REMEMBERED_BYTES_MAX).await?;
    let Ok(body) = serde_json::from_slice(&bytes) else { return Ok((head, Body::from(bytes)).into_response()) };
    request::once(api, grant, claim, std::future::ready(Ok(Answer { status: head.status, etag: None, body }))).await
}

/// The handler knows which names are valid.
fn pairs(query: &str) -> Result<Vec<(String, String)>, Problem> {
    let names: Vec<&str> = query.split('&').filter(|pair| !pair.is_empty()).filter_map(|pair| pair.split('=').next()).collect();
    let query = checks::Query::read(Some(query), &names)?;
    names.iter().map(|name| Ok(((*name).to_owned(), query.text(name)?.unwrap_or_default()))).collect()
}
