//! Makes the nodes of a cluster answer alike: a request waits until its node has what any other node has acknowledged.

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::time::Duration;
use tidegate_model::Millis;
use tidegate_model::port::PortError;
use tidegate_router::cluster::Cluster;
use tidegate_router::http::Problem;

/// Paths that read a tenant's state without naming a position in it.
const PATHS: [&str; 6] = ["/v1/tenants", "/v1/users", "/v1/desk/", "/v1/auth/", "/v1/voice/", "/v1/web/files"];
/// After this, as during an election, the node answers from what it has.
const WAIT_MAX: Duration = Duration::from_secs(1);

pub(super) async fn catch_up(State(cluster): State<Cluster>, request: Request, next: Next) -> Response {
    if !PATHS.iter().any(|path| request.uri().path().starts_with(path)) {
        return next.run(request).await;
    }
    let is_current = tokio::time::timeout(WAIT_MAX, cluster.catch_up_all()).await == Ok(Ok(()));
    let response = next.run(request).await;
    // A node that is behind cannot know that something does not exist.
    if response.status() == StatusCode::NOT_FOUND && !is_current {
        return Problem::of_port(&PortError::Busy { retry_after: Millis(1_000) }).into_response();
    }
    response
}
