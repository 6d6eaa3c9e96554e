//! Holds `If-Match` and `If-None-Match` against a resource before a write's handler runs.
//!
//! A read route gets its ETag from [`add_etag`]. A write names that route as its [`Resource`], and [`checked`] reads it with the
//! caller's token. A write without a resource refuses both headers. Conditional writes of one resource take turns, by a lock in
//! the record store. Nothing orders them against unconditional writes.

use super::conditions::Etag;
use super::errors::to_problem;
use super::idempotency::{Answer, Claim};
use super::op::{Op, TENANT};
use super::{Api, checks, paging, policy, request};
use axum::body::Body;
use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{MethodRouter, any_service};
use axum::{Extension, Router};
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use tidegate_feature::{Conditions, Declaration};
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::port::Ingress;
use tidegate_node::node::IfActive;
use tidegate_people::Conflict;
use tidegate_store::auth::{AdminGrant, Permission};

/// What a write changes.
#[derive(Clone)]
pub(super) struct Resource {
    /// The path of its read route, with which the write's path begins.
    pub(super) path: &'static str,
    /// Serves that route with an ETag to whoever may write.
    pub(super) reader: Router,
    /// Whether the write's handler recognises a retry by its Idempotency-Key.
    pub(super) is_keyed: bool,
}

/// A lock for each resource that has a conditional write in progress.
#[derive(Default)]
pub(super) struct Locks(Mutex<HashMap<String, Weak<tokio::sync::Mutex<()>>>>);

impl Locks {
    fn of(&self, path: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(path).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(path.to_owned(), Arc::downgrade(&lock));
        lock
    }
}

impl Resource {
    /// The path of the resource that a write is about.
    fn path_in(&self, written: &str) -> String {
        written.split('/').take(self.path.split('/').count()).collect::<Vec<_>>().join("/")
    }

    /// Fails if the path's tenant is out of reach, unless the tenant itself is the resource and may be missing.
    async fn reach_tenant(&self, api: &Api, grant: &AdminGrant, path: &str) -> Result<(), Problem> {
        let Some((_, tenant)) = self.path.split('/').zip(path.split('/')).find(|(name, _)| *name == "{tenant}") else {
            return Ok(());
        };
        // The caller may have got the ETag from a node that is ahead of this one.
        if let Ok(id) = checks::id("tenant", tenant) {
            Ingress::catch_up(api.cells(), TenantId(id)).await.map_err(|error| Problem::of_port(&error))?;
        }
        match api.reach(grant.tenant, tenant) {
            Err(problem) if self.path != TENANT || problem.status != StatusCode::NOT_FOUND => Err(problem),
            _ => Ok(()),
        }
    }

    async fn read(&self, path: &str, headers: &HeaderMap) -> Result<Response, Problem> {
        let mut request = Request::new(Body::empty());
        *request.uri_mut() = path.parse().map_err(|_| Problem::parameter("path", "invalid path"))?;
        if let Some(token) = headers.get(header::AUTHORIZATION) {
            request.headers_mut().insert(header::AUTHORIZATION, token.clone());
        }
        let reader: MethodRouter = any_service(self.reader.clone());
        Ok(Handler::<(), ()>::call(reader, request, ()).await)
    }
}

/// Gives a read its ETag and its paging.
pub(super) fn with_read_layers<S: Clone + Send + Sync + 'static>(
    mut handler: MethodRouter<S>,
    declared: &Declaration,
) -> MethodRouter<S> {
    if let Some(fields) = declared.etag {
        handler = handler.route_layer(from_fn_with_state(fields, add_etag));
    }
    if let Some(paging) = declared.paging {
        handler = handler.route_layer(from_fn_with_state(paging, paging::page));
    }
    handler
}

/// Whether `read` is the route whose ETag the conditions of `write` are held against.
pub(super) fn is_resource_of(read: &Declaration, write: &Declaration) -> bool {
    read.etag.is_some() && write.conditions == Conditions::Of(read.path)
}

/// The handler of an operation, with what its declaration says about ETags and paging. `all` has the read route that a write names.
pub(super) fn serve(api: &Api, op: &Op, all: &[Op]) -> MethodRouter<Api> {
    let handler = with_read_layers(op.handler.clone(), &op.declared);
    if op.declared.conditions == Conditions::OfHandler {
        return handler;
    }
    let need = op.declared.access.permission();
    let resource = all.iter().find(|read| is_resource_of(&read.declared, &op.declared)).zip(need).map(|(read, need)| {
        let path = read.declared.path;
        let reader = Router::new().route(path, serve(api, read, all)).layer(Extension(need)).with_state(api.clone());
        Resource { path, reader, is_keyed: op.declared.is_keyed }
    });
    handler.route_layer(from_fn_with_state((api.clone(), need, resource), guard))
}

/// The middleware of a read route. The ETag is the body's own `etag`, or else a hash of `fields`, or else of the whole body.
async fn add_etag(State(fields): State<&'static [&'static str]>, request: Request, next: Next) -> Result<Response, Problem> {
    let response = next.run(request).await;
    if response.status() != StatusCode::OK || response.headers().contains_key(header::ETAG) {
        return Ok(response);
    }
    let (mut head, body) = response.into_parts();
    let unreadable = || Problem::internal("the resource's ETag cannot be computed");
    let bytes = axum::body::to_bytes(body, usize::MAX).await.map_err(|_| unreadable())?;
    let value: Value = serde_json::from_slice(&bytes).map_err(|_| unreadable())?;
    let etag = match value["etag"].as_str() {
        Some(own) => own.to_owned(),
        None if fields.is_empty() => Etag::of(&value).text(),
        None => Etag::of(&fields.iter().map(|field| &value[*field]).collect::<Vec<_>>()).text(),
    };
    head.headers.insert(header::ETAG, HeaderValue::from_str(&etag).map_err(|_| unreadable())?);
    Ok(Response::from_parts(head, bytes.into()))
}

/// Whether a request has either header.
pub(super) fn is_conditional(headers: &HeaderMap) -> bool {
    headers.contains_key(header::IF_MATCH) || headers.contains_key(header::IF_NONE_MATCH)
}

/// The response to a conditional write that has no resource.
pub(super) fn unsupported(headers: &HeaderMap) -> Problem {
    let name = if headers.contains_key(header::IF_MATCH) { "If-Match" } else { "If-None-Match" };
    Problem::of("changed", format!("this route has no ETag to compare; send the request without {name}")).at(name)
}

async fn guard(
    State((api, need, resource)): State<(Api, Option<Permission>, Option<Resource>)>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if !is_conditional(request.headers()) {
        return Ok(next.run(request).await);
    }
    let grant = need.map(|need| api.grant(request.headers(), need)).transpose();
    if let Some(resource) = resource
        && let Some(grant) = grant.clone()?
    {
        return checked(&api, &grant, &resource, request, next).await;
    }
    // Some routes also admit an agent's own token, which lacks their permission.
    let headers = request.into_parts().0.headers;
    match grant {
        Err(problem) if !matches!(api.agent_grant(&headers).await, Ok(Some(_))) => Err(problem),
        _ => Err(unsupported(&headers)),
    }
}

/// Runs a conditional write of a permitted caller, if its condition holds.
pub(super) async fn checked(
    api: &Api,
    grant: &AdminGrant,
    resource: &Resource,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let headers = request.headers().clone();
    let path = resource.path_in(request.uri().path());
    let condition = policy::condition(&headers)?;
    resource.reach_tenant(api, grant, &path).await?;

    // A write outdates its own ETag. So its key also records that the condition held, and a retry goes straight to the handler.
    let scope = format!("condition {} {}", request.method(), request.uri());
    let claim = if resource.is_keyed { api.claim(grant, &headers, &scope, &[])? } else { Claim::Free };
    if matches!(claim, Claim::Done(_)) {
        return Ok(next.run(request).await);
    }

    let _turn = api.inner.conditional_writes.of(&path).lock_owned().await;
    let _lock = api.people().lock_resource(&path).await.map_err(to_problem)?;
    // Another node's write may have ended during the wait.
    resource.reach_tenant(api, grant, &path).await?;
    let current = resource.read(&path, &headers).await?;
    match current.status() {
        StatusCode::OK => check(condition, true, current.headers().get(header::ETAG))?,
        // An action on a missing resource fails in its handler, unless the log shows it to be a retry.
        StatusCode::NOT_FOUND if request.method() == Method::POST => {}
        StatusCode::NOT_FOUND => check(condition, false, None)?,
        _ => return Ok(current),
    }
    let response = next.run(request).await;
    if response.status().is_success() {
        request::once(api, grant, claim, std::future::ready(Ok(Answer::of(StatusCode::OK, &Value::Null)))).await?;
    }
    Ok(response)
}

fn check(condition: IfActive, exists: bool, etag: Option<&HeaderValue>) -> Result<(), Problem> {
    let is_current =
        |hash| etag.is_some_and(|etag| etag.as_bytes() == format!("\"{}\"", blake3::Hash::from_bytes(hash)).as_bytes());
    let conflict = match (condition, exists) {
        (IfActive::Any, _) | (IfActive::None, false) | (IfActive::Some, true) => return Ok(()),
        (IfActive::Is(hash), true) if is_current(hash) => return Ok(()),
        (IfActive::None, _) => Conflict::Exists,
        (_, false) => Conflict::Removed,
        _ => Conflict::Changed,
    };
    Err(to_problem(conflict.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_write_lies_below_the_read_route_that_it_names() {
        let all = crate::http::operations::all();
        for write in all.iter().map(|op| &op.declared) {
            if let Conditions::Of(path) = write.conditions {
                let has_read = all.iter().any(|read| is_resource_of(&read.declared, write));
                assert!(write.path.starts_with(path) && has_read && write.access.permission().is_some(), "{}", write.path);
            }
        }
    }
}
