//! One form of paging for every list: `limit` and `cursor` in the request, `next_cursor` in the response.
//!
//! Most handlers read both parameters themselves, and declare them with [`Declare::pages`](super::op::Declare::pages). The others
//! declare a [`Paging`], and [`page`] does it for them: it cuts a page out of a complete list, or translates to the names with which
//! nodes ask their leader.

use super::checks::Query;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use serde_json::{Value, json};
use tidegate_feature::PAGE_ROWS_MAX;
pub(super) use tidegate_feature::Paging;
use tidegate_http::Problem;

pub(super) const LIMIT: &str = "limit";
pub(super) const CURSOR: &str = "cursor";
/// In a list of numbered items, it starts a page after any of them.
pub(super) const AFTER: &str = "after";
/// Rows of a page that is cut out of a complete list.
const LIMIT_DEFAULT: u64 = 100;

/// The problem of a cursor that no page gave.
pub(super) fn invalid_cursor(name: &str) -> Problem {
    Problem::parameter(name, "expected the `next_cursor` of the previous page")
}

/// Makes a page of the handler's response, and gives the cursor of the next one.
fn cut(paging: Paging, body: &mut Value, query: &Query<'_>) -> Result<Option<String>, Problem> {
    let Paging::Complete(field) = paging else {
        let next = body.as_object_mut().and_then(|fields| fields.remove("next")).unwrap_or_default();
        return Ok(next.as_str().map(str::to_owned).or(next.as_u64().map(|next| next.to_string())));
    };
    let start = query.integer(CURSOR, 0..=u32::MAX.into(), 0).map_err(|_| invalid_cursor(CURSOR))? as usize;
    let end = start + query.integer(LIMIT, 1..=PAGE_ROWS_MAX, LIMIT_DEFAULT)? as usize;
    let rows = body[field].as_array_mut().ok_or_else(|| Problem::internal("the list has no rows"))?;
    let next = (end < rows.len()).then(|| end.to_string());
    rows.truncate(end);
    rows.drain(..start.min(rows.len()));
    Ok(next)
}

/// Whether only nodes may use this name for the cursor or the limit.
fn is_private(paging: Paging, name: &str) -> bool {
    ![LIMIT, AFTER].contains(&name) && [CURSOR, LIMIT].into_iter().any(|public| paging.own_name(public) == Some(name))
}

/// The middleware of a list. It finds fault with a parameter only after the handler has admitted the request.
pub(super) async fn page(State(paging): State<Paging>, mut request: Request, next: Next) -> Result<Response, Problem> {
    let uri = request.uri().clone();
    let pairs = uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty());
    let pairs: Vec<_> = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, ""))).collect();
    let names: Vec<_> = pairs.iter().map(|(name, _)| *name).collect();
    if matches!(paging, Paging::Complete(_)) && !names.contains(&LIMIT) && !names.contains(&CURSOR) {
        return Ok(next.run(request).await);
    }
    let public = pairs.iter().filter(|(name, _)| !is_private(paging, name));
    let own: Vec<_> = public.filter_map(|(name, value)| Some(format!("{}={value}", paging.own_name(name)?))).collect();
    let own = format!("{}?{}", uri.path(), own.join("&"));
    *request.uri_mut() = own.parse().map_err(|_| Problem::parameter("query", "invalid query"))?;

    let response = next.run(request).await;
    let is_json = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().ends_with(b"json"));
    if !is_json && response.status() == StatusCode::OK && matches!(paging, Paging::Complete(_)) {
        return Err(Problem::parameter(
            if names.contains(&LIMIT) { LIMIT } else { CURSOR },
            "only JSON has pages; a file has all rows",
        ));
    }
    if !is_json || !matches!(response.status(), StatusCode::OK | StatusCode::BAD_REQUEST) {
        return Ok(response);
    }
    let (mut head, body) = response.into_parts();
    let bytes = axum::body::to_bytes(body, usize::MAX).await.ok();
    let body: Option<Value> = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let mut body = body.ok_or_else(|| Problem::internal("the list cannot be read"))?;
    if head.status == StatusCode::OK {
        if let Some(name) = names.iter().find(|name| is_private(paging, name)) {
            return Err(Problem::of("unknown-parameter", "unknown parameter; page this list with `limit` and `cursor`").at(*name));
        }
        let next_cursor = cut(paging, &mut body, &Query::read(uri.query(), &names)?)?;
        body["next_cursor"] = json!(next_cursor);
    }
    // A problem must name the parameter that the caller sent.
    for name in [LIMIT, CURSOR] {
        if names.contains(&name) && paging.own_name(name).is_some_and(|own| body["field"] == own) {
            body["field"] = json!(name);
        }
    }
    head.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(head, body.to_string().into()))
}

/// Adds `next_cursor` to each list of the OpenAPI document, whose responses have named schemas by now.
pub(super) fn describe(document: &mut Value) {
    let reads = document["paths"].as_object().into_iter().flatten().map(|(_, item)| &item["get"]);
    let lists = reads.filter(|read| read["parameters"].as_array().into_iter().flatten().any(|one| one["name"] == CURSOR));
    let references = lists.filter_map(|list| list.pointer("/responses/200/content/application~1json/schema/$ref")?.as_str());
    let pointers: Vec<_> = references.map(|reference| reference.trim_start_matches('#').to_owned()).collect();
    for pointer in pointers {
        if let Some(schema) = document.pointer_mut(&pointer) {
            let description = "Pass as `cursor` to get the next page; null or absent at the end. A page may be short or empty.";
            schema["properties"]["next_cursor"] = json!({ "type": ["string", "null"], "description": description });
        }
    }
}
