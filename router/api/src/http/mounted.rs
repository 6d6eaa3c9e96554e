//! Serves the routes that features declare, such as those of workforce management and tools.
//!
//! This module gives them what every other route has: authentication, rates, the audit log, limits on bodies, idempotency keys, paging
//! and conditional writes.

use super::audit::{self, Act};
use super::errors::to_problem;
use super::etags::{self, Resource};
use super::idempotency::{Answer, Claim};
use super::{Api, checks, request, shown};
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use axum::{Extension, Router};
use std::sync::Arc;
use tidegate_feature::{Access, Conditions, Endpoint, Reply};
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Permission, Role};

/// The largest request, and the largest response, for which an Idempotency-Key is remembered.
const REMEMBERED_BYTES_MAX: usize = 16 << 10;

/// Who sent a request.
#[derive(Clone)]
struct Caller {
    grant: AdminGrant,
    /// Their login, their name as an agent, or else the token's name.
    name: String,
    /// Their own seat in the tenant, and how many agents were removed from it before them.
    agent: Option<(SeatId, u32)>,
}

#[derive(Clone)]
struct Admitted(TenantId, Option<Caller>);

type Mounted = State<(Api, Arc<Endpoint>)>;
type Parameters = Path<Vec<(String, String)>>;

/// Has every router that is made from now on serve these routes too.
pub fn mount(api: &Api, routes: Vec<Endpoint>) {
    api.inner.mounted.lock().extend(routes.into_iter().map(Arc::new));
}

pub(super) fn add_to(mut router: Router<Api>, api: &Api) -> Router<Api> {
    let all = api.inner.mounted.lock();
    for route in all.iter() {
        router = router.route(route.declared.path, layered(api, route, &all));
    }
    router
}

/// A route's handler, inside the layers that its declaration asks for. `all` has the read route that a write names.
fn layered(api: &Api, route: &Arc<Endpoint>, all: &[Arc<Endpoint>]) -> MethodRouter<Api> {
    let declared = &route.declared;
    let method = declared.method.parse::<Method>().ok().and_then(|method| MethodFilter::try_from(method).ok());
    let Some(method) = method else { return MethodRouter::new() };
    // Each layer runs before those above it.
    let mut handler: MethodRouter<(Api, Arc<Endpoint>)> = etags::with_read_layers(on(method, serve), declared);
    if declared.conditions != Conditions::OfHandler {
        let read = all.iter().find(|read| etags::is_resource_of(&read.declared, declared));
        let resource = read.map(|read| {
            let path = read.declared.path;
            Resource {
                path,
                reader: Router::new().route(path, layered(api, read, all)).with_state(api.clone()),
                is_keyed: declared.is_keyed,
            }
        });
        handler = handler.route_layer(from_fn_with_state((api.clone(), resource), check_conditions));
    }
    let state = (api.clone(), Arc::clone(route));
    handler.route_layer(from_fn_with_state(state.clone(), guard)).with_state(state)
}

/// Holds a write's `If-Match` and `If-None-Match` against its resource, or refuses them if it has none.
async fn check_conditions(
    State((api, resource)): State<(Api, Option<Resource>)>,
    Extension(admitted): Extension<Result<Admitted, Problem>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if !etags::is_conditional(request.headers()) {
        return Ok(next.run(request).await);
    }
    let Admitted(_, caller) = admitted?;
    match resource.zip(caller) {
        Some((resource, caller)) => etags::checked(&api, &caller.grant, &resource, request, next).await,
        None => Err(etags::unsupported(request.headers())),
    }
}

/// Decides whether the request is admitted, and audits it. [`serve`] answers a refusal, so that it is recorded too.
async fn guard(State((api, route)): Mounted, Path(parameters): Parameters, mut request: Request, next: Next) -> Response {
    let tenant = parameters.iter().find(|(name, _)| name == "tenant").map_or("", |(_, value)| value);
    let (grant, admitted) = match route.declared.access {
        Access::Anybody => (None, admit_anybody(&api, tenant)),
        access => match grant_of(&api, request.headers()).await {
            Ok(grant) => (Some(grant.clone()), admit(&api, grant, tenant, access).await),
            Err(problem) => (None, Err(problem)),
        },
    };
    let is_permitted = admitted.is_ok();
    request.extensions_mut().insert(admitted);
    let Some((action, security)) = route.declared.action.zip(api.security().cloned()) else { return next.run(request).await };
    // The audit does not read `need`.
    let act = Act { method: route.declared.method, path: route.declared.path, action, need: Permission::Simulate };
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

async fn admit(api: &Api, grant: AdminGrant, tenant: &str, access: Access) -> Result<Admitted, Problem> {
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
    if !access.admits(grant.role, agent.is_some()) {
        let roles: Vec<_> = access.roles().map(Role::word).collect();
        let needed =
            if roles.is_empty() { "a seat of your own".to_owned() } else { format!("one of the roles {}", roles.join(", ")) };
        return Err(checks::forbidden(format!("this needs {needed}; this token has the role {}", grant.role)));
    }
    let (agent, own_name) = agent.unzip();
    let name = own_name.or(user.map(|user| user.login)).unwrap_or_else(|| grant.name.clone());
    Ok(Admitted(tenant, Some(Caller { grant, name, agent })))
}

async fn serve(
    State((api, route)): Mounted,
    Path(parameters): Parameters,
    Extension(admitted): Extension<Result<Admitted, Problem>>,
    request: Request,
) -> Result<Response, Problem> {
    let Admitted(tenant, caller) = admitted?;
    let (head, body) = request.into_parts();
    let query = pairs(head.uri.query().unwrap_or_default())?;
    let body = checks::body(&head.headers, body, route.declared.body_bytes_max).await?;
    let header = |name: &str| head.headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
    let mut request = tidegate_feature::Request::new(route.declared.name, tenant, body.to_vec());
    request.params = parameters;
    request.query = query;
    request.accept_language = header("accept-language").unwrap_or_default();
    let Some(Caller { grant, name, agent }) = caller else { return response(route.call(request).await?) };
    request.set_caller(&grant, name, agent);
    if head.method.is_safe() {
        return response(route.call(request).await?);
    }
    request.idempotency_key = header("idempotency-key");
    let mut claim = Claim::Free;
    if body.len() <= REMEMBERED_BYTES_MAX {
        let (seat, removals) = agent.unwrap_or((SeatId::NONE, 0));
        let path = format!("{} {} {}-{removals}", route.declared.method, head.uri, seat.0);
        claim = api.claim(&grant, &head.headers, &path, &body)?;
    }
    match claim {
        Claim::Done(answer) => Ok(shown(answer, true)),
        Claim::First(_) => remember(&api, &grant, claim, route.call(request).await?).await,
        Claim::Free => response(route.call(request).await?),
    }
}

fn response(reply: Reply) -> Result<Response, Problem> {
    let head = Response::builder().status(reply.status);
    let head = reply.headers.into_iter().fold(head, |head, (name, value)| head.header(name, value));
    head.body(Body::from(reply.body)).map_err(|_| Problem::internal("the response has an invalid header"))
}

/// Keeps a short JSON response for its key. Any other frees the key.
async fn remember(api: &Api, grant: &AdminGrant, claim: Claim, reply: Reply) -> Result<Response, Problem> {
    let is_json = reply.headers.iter().any(|(name, value)| name == header::CONTENT_TYPE.as_str() && value == b"application/json");
    let body = (is_json && reply.body.len() <= REMEMBERED_BYTES_MAX).then(|| serde_json::from_slice(&reply.body).ok()).flatten();
    let Some((body, status)) = body.zip(StatusCode::from_u16(reply.status).ok()) else { return response(reply) };
    request::once(api, grant, claim, std::future::ready(Ok(Answer { status, etag: None, body }))).await
}

/// The route knows which names are valid.
fn pairs(query: &str) -> Result<Vec<(String, String)>, Problem> {
    let names: Vec<&str> = query.split('&').filter(|pair| !pair.is_empty()).filter_map(|pair| pair.split('=').next()).collect();
    let query = checks::Query::read(Some(query), &names)?;
    names.iter().map(|name| Ok(((*name).to_owned(), query.text(name)?.unwrap_or_default()))).collect()
}
