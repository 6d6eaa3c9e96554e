//! `GET /v1/web/waiting_line?inbox=name`, for an inbox that has no line. A server's listener answers for one that has.

use super::http::named_inbox;
use super::service::WebService;
use crate::request::Reply;
use axum::extract::{RawQuery, State};
use axum::http::HeaderMap;
use axum::response::IntoResponse;
use std::sync::Arc;

pub(crate) async fn no_line(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(query): RawQuery) -> Reply {
    named_inbox(&web.shared, &headers, query.as_deref())?;
    Ok(([("content-type", "application/json"), ("cache-control", "max-age=1")], "{}").into_response())
}
