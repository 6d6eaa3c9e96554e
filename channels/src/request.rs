//! Helpers of HTTP handlers: read a bearer token, a query or a body, and write a JSON response.

use crate::config::FRAME_BYTES_MAX;
use crate::item::to_json;
use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use tidegate_http::Problem;

/// What a handler answers.
pub(crate) type Reply = Result<Response, Problem>;

/// The token of `Authorization: Bearer`. Two headers are none: two readers of one request must not find two holders.
pub(crate) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let mut values = headers.get_all("authorization").iter();
    let (Some(value), None) = (values.next(), values.next()) else { return None };
    value.to_str().ok().and_then(|text| text.strip_prefix("Bearer "))
}

/// Names and values of a query, undecoded.
pub(crate) fn parameters(raw: Option<&str>) -> impl Iterator<Item = (&str, &str)> {
    raw.unwrap_or_default().split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('=').unwrap_or((pair, "")))
}

pub(crate) async fn body(request: Request) -> Result<axum::body::Bytes, Problem> {
    to_bytes(request.into_body(), FRAME_BYTES_MAX).await.map_err(|_| {
        Problem::of("too-large", format!("the body is too large or incomplete: at most {FRAME_BYTES_MAX} bytes of JSON"))
    })
}

/// A JSON answer that nobody may cache.
pub(crate) fn json<T: Serialize>(status: StatusCode, value: &T) -> Response {
    let headers = [("content-type", "application/json"), ("cache-control", "no-store")];
    (status, headers, to_json(value)).into_response()
}
