//! `GET /v1/web/hours`: whether a customer's queue is outside its opening hours, and until when.

use super::http::{Reply, admit, unescape};
use crate::item::to_json;
use crate::problem::Problem;
use crate::service::Shared;
use axum::extract::{RawQuery, State};
use axum::http::HeaderMap;
use axum::response::IntoResponse;
use serde::Serialize;
use std::sync::Arc;
use tidegate_model::QueueName;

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

pub(crate) async fn hours(State(shared): State<Arc<Shared>>, headers: HeaderMap, RawQuery(query): RawQuery) -> Reply {
    let opening = opening(&shared, &headers, query.as_deref().unwrap_or_default()).await?;
    Ok(([("content-type", "application/json"), ("cache-control", "no-store")], to_json(&opening)).into_response())
}

async fn opening(shared: &Shared, headers: &HeaderMap, query: &str) -> Result<Opening, Problem> {
    let grant = admit(shared, headers, None)?.grant;
    shared.rates.take(&grant, shared.now())?;
    let queue = match query.strip_prefix("queue=").filter(|name| !name.contains('&')).and_then(unescape) {
        Some(name) => QueueName::of(&name),
        None if query.is_empty() => QueueName::NONE,
        None => return Err(Problem::parameter("queue", "send ?queue=NAME, or no query for the inbox's own queue")),
    };
    let closure = shared.ingress.closure(grant.tenant, grant.account, queue).await.map_err(|error| Problem::port(&error))?;
    let closed = closure.map(|closure| Closed {
        at: closure.at.0,
        opens_at: closure.opens_at.map(|at| at.0),
        takes_messages: closure.takes_messages,
    });
    Ok(Opening { open: closed.is_none(), closed })
}
