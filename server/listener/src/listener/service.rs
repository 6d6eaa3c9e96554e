//! What happens to each request before the router: its client is found, its connection is timed, and the [`Screen`] sees it.
//! Where there are shards or edges, the [`Forwarder`] then decides which node answers it.
//!
//! This is one service and not a stack of layers, because axum clones and boxes every layer for every request.

use super::connection::Client;
use super::{Admission, BUSY, PROBLEM_JSON, Screen, is_tls};
use crate::forwarding::Forwarder;
use axum::Router;
use axum::extract::{ConnectInfo, Request};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::task::{Context, Poll};
use tidegate_http::Problem;
use tower::Service;

/// What a connection beyond the limit may request. A full node is healthy, and must not be restarted or drop out of monitoring.
const MONITORING: [&str; 3] = ["/healthz", "/metrics", "/v1/status"];

/// What all connections share.
pub(super) struct Routes {
    pub admission: Arc<Admission>,
    pub screen: Option<Screen>,
    pub router: Router,
    pub forwarder: Option<Arc<Forwarder>>,
}

/// The service of one connection.
#[derive(Clone)]
pub(super) struct Requests {
    pub routes: Arc<Routes>,
    pub client: Client,
}

impl Requests {
    async fn handle(self, mut request: Request) -> Result<Response, Infallible> {
        let (client, admission) = (&self.client, &self.routes.admission);
        // Rate limits and the audit use this address.
        let address = admission.proxies.read().resolve(client.address.ip(), is_tls(admission), request.headers_mut());
        request.extensions_mut().insert(ConnectInfo(SocketAddr::new(address, client.address.port())));
        let mut response = if !client.is_surplus || MONITORING.contains(&request.uri().path()) {
            client.exchange(request, |request| self.route(request)).await
        } else {
            (StatusCode::SERVICE_UNAVAILABLE, [(header::CONTENT_TYPE, PROBLEM_JSON), (header::RETRY_AFTER, "1")], BUSY)
                .into_response()
        };
        if client.is_surplus {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        Ok(response)
    }

    async fn route(&self, request: Request) -> Response {
        let readiness = &self.routes.admission.readiness;
        let is_poll = request.uri().path() == "/readyz";
        if is_poll && readiness.is_stopping() {
            return ([(header::CACHE_CONTROL, "no-store")], Problem::of("closed", "the node is draining")).into_response();
        }
        let screened = match &self.routes.screen {
            Some(screen) => screen.check(request, &self.client).await,
            None => Continue(request),
        };
        let response = match screened {
            Break(refusal) => refusal,
            Continue(request) => match self.routes.forwarder.as_ref().filter(|forwarder| forwarder.is_needed()) {
                // Boxed, so that other requests do not carry the room for its state.
                Some(forwarder) => Box::pin(forwarder.handle(&self.routes.router, request)).await,
                None => self.routes.router.clone().call(request).await.into_response(),
            },
        };
        if is_poll && response.status().is_success() {
            readiness.note_poll();
        }
        response
    }
}

impl Service<Request> for Requests {
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request) -> Self::Future {
        Box::pin(self.clone().handle(request))
    }
}
