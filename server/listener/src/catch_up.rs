//! Makes the nodes of a cluster answer alike: a request waits until its node has what any other node has acknowledged.

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use std::time::Duration;
use tidegate_model::Millis;
use tidegate_model::port::PortError;
use tidegate_router::cluster::Cluster;
use tidegate_router::http::Problem;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// Paths that read a tenant's state without naming a position in it.
const PATHS: [&str; 7] = ["/v1/tenants", "/v1/users", "/v1/tokens", "/v1/desk/", "/v1/auth/", "/v1/voice/", "/v1/web/files"];
/// Paths whose writes give access. On an old copy of a user or token, they would undo its removal.
const GRANTS: [&str; 5] = ["/v1/users", "/v1/tokens", "/v1/auth/password", "/v1/auth/invitation", "/v1/auth/oidc/callback"];
/// Paths of accounts. A node that has just started may lack new ones, and still have deleted ones or old secrets.
const ACCOUNTS: [&str; 3] = ["/v1/web/", "/v1/mail/", "/v1/callbacks/"];
/// After this, as during an election, the node answers from what it has.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// How long a request waits for a new or just upgraded node's records, and how often it looks.
const RECORDS_WAIT_MAX: Duration = Duration::from_secs(10);
const RECORDS_LOOK: Duration = Duration::from_millis(20);

/// Makes `routes` wait. `started` is true once the resources that changed while the node was down are in force.
#[inline(never)]
pub fn after_catching_up(routes: Router, cluster: Cluster, started: watch::Receiver<bool>) -> Router {
    routes.layer(from_fn_with_state((cluster, started), catch_up))
}

async fn catch_up(
    State((cluster, mut started)): State<(Cluster, watch::Receiver<bool>)>,
    request: Request,
    next: Next,
) -> Response {
    let busy = || Problem::of_port(&PortError::Busy { retry_after: Millis(1_000) }).into_response();
    let must_wait = !*started.borrow() && ACCOUNTS.iter().any(|path| request.uri().path().starts_with(path));
    if must_wait && !timeout(WAIT_MAX, started.wait_for(|is_so| *is_so)).await.is_ok_and(|seen| seen.is_ok()) {
        return busy();
    }
    if !PATHS.iter().any(|path| request.uri().path().starts_with(path)) {
        return next.run(request).await;
    }
    let records = async {
        while cluster.awaits_records() {
            sleep(RECORDS_LOOK).await;
        }
    };
    if timeout(RECORDS_WAIT_MAX, records).await.is_err() {
        return busy();
    }
    let (path, method) = (request.uri().path(), request.method());
    let is_write = ![Method::GET, Method::DELETE].contains(method) || path.ends_with("/callback");
    let grants = is_write && GRANTS.iter().any(|start| path.starts_with(start));
    let all = async { cluster.catch_up_all().await.is_ok() && cluster.catch_up_on_documents(false).await };
    let users = async { !grants || timeout(WAIT_MAX, cluster.catch_up_on_documents(true)).await == Ok(true) };
    let (is_current, may_run) = tokio::join!(timeout(WAIT_MAX, all), users);
    if !may_run {
        return busy();
    }
    let response = next.run(request).await;
    // A node that is behind cannot know that something does not exist.
    if response.status() == StatusCode::NOT_FOUND && is_current != Ok(true) {
        return busy();
    }
    response
}
