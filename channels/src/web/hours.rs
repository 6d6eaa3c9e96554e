//! `GET /v1/web/hours` and `/availability`: whether a customer's queue is outside its opening hours, and whether an agent is online.

use super::http::unescape;
use super::service::WebService;
use crate::problem;
use crate::request::{Reply, json};
use crate::shared::{Shared, admit};
use axum::extract::{RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use serde::Serialize;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::QueueName;
use tidegate_model::port::CustomerGrant;

#[derive(Serialize)]
struct Opening {
    open: bool,
    #[serde(flatten)]
    closed: Option<Closed>,
}

#[derive(Serialize)]
struct Closed {
    at: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    opens_at: Option<u64>,
    takes_messages: bool,
}

#[derive(Serialize)]
struct Availability {
    #[serde(skip_serializing_if = "Option::is_none")]
    staffed: Option<bool>,
}

/// Who asks, and about which queue.
fn read(shared: &Shared, headers: &HeaderMap, query: Option<String>) -> Result<(CustomerGrant, QueueName), Problem> {
    let query = query.unwrap_or_default();
    let grant = admit(shared, headers, None)?.grant;
    shared.rates.take(&grant, shared.now())?;
    match query.strip_prefix("queue=").filter(|name| !name.contains('&')).and_then(unescape) {
        Some(name) => Ok((grant, QueueName::of(&name))),
        None if query.is_empty() => Ok((grant, QueueName::NONE)),
        None => Err(Problem::parameter("queue", "send ?queue=NAME, or no query for the inbox's own queue")),
    }
}

pub(crate) async fn availability(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(query): RawQuery) -> Reply {
    let (grant, queue) = read(&web.shared, &headers, query)?;
    Ok(json(StatusCode::OK, &Availability { staffed: web.is_staffed(&grant, queue).await }))
}

pub(crate) async fn hours(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(query): RawQuery) -> Reply {
    let shared = &*web.shared;
    let (grant, queue) = read(shared, &headers, query)?;
    let closure = shared.ingress.closure(grant.tenant, grant.account, queue).await.map_err(|error| problem::of_port(&error))?;
    let closed = closure.map(|closure| Closed {
        at: closure.at.0,
        opens_at: closure.opens_at.map(|at| at.0),
        takes_messages: closure.takes_messages,
    });
    Ok(json(StatusCode::OK, &Opening { open: closed.is_none(), closed }))
}
