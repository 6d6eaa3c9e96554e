//! The receiving end: answers the requests that other nodes pass on, with this node's routes. It never passes one on again.

use super::body::{Held, relay_response};
use super::client::{ALL_WINDOWS_BYTES, HEAD_BYTES_MAX, REQUESTS_MAX, WINDOW_BYTES};
use super::{CLIENT, ELSEWHERE, Forwarder, TENANT, TOPIC, drain_begins, route, tunnel};
use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::{HeaderName, Method};
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use hyper::body::Incoming;
use hyper::server::conn::http2::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use tidegate_http::internal::Elsewhere;
use tidegate_model::TenantId;
use tidegate_wire::internal::host_streams;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tower::Service;

/// What answers a connection's requests.
pub(super) type Handler = Arc<dyn Fn(Request) -> BoxFuture<'static, Response> + Send + Sync>;

impl Forwarder {
    /// Serves the other nodes until the drain has begun and their requests are answered. An edge serves none.
    pub(crate) async fn host(self: Arc<Self>, routes: Router) {
        if self.shards.own().is_none() {
            return;
        }
        let (mut streams, mut draining, mut connections) =
            (host_streams(self.shards.wire()), self.draining.subscribe(), JoinSet::new());
        let _hosting = self.hosting.subscribe();
        let handler: Handler = Arc::new(move |request| Box::pin(Arc::clone(&self).answer(routes.clone(), request)));
        loop {
            tokio::select! {
                Some(stream) = streams.recv() => drop(connections.spawn(serve(stream, Arc::clone(&handler), draining.clone()))),
                Some(_) = connections.join_next() => {}
                () = drain_begins(&mut draining) => break,
            }
        }
        drop(streams);
        while connections.join_next().await.is_some() {}
    }

    async fn answer(self: Arc<Self>, mut routes: Router, mut request: Request) -> Response {
        if let Some(client) = take::<SocketAddr>(&mut request, CLIENT) {
            request.extensions_mut().insert(ConnectInfo(client));
        }
        let (tenant, topic) = (take::<u32>(&mut request, TENANT).map(TenantId), take::<String>(&mut request, TOPIC));
        // Either node's copy of the directory may be the older one.
        if tenant.is_some_and(|tenant| !self.shards.is_local(tenant)) {
            self.shards.refresh().await;
        }
        let mut response = match (tenant.filter(|tenant| !self.shards.is_local(*tenant)), topic) {
            (Some(tenant), _) => route::elsewhere(tenant),
            (None, Some(topic)) => self.answer_channel(&topic, request.into_body()).await,
            (None, None) => routes.call(request).await.into_response(),
        };
        if let Some(Elsewhere(tenant)) = response.extensions_mut().remove::<Elsewhere>() {
            response.headers_mut().insert(ELSEWHERE, tenant.0.into());
        }
        response
    }
}

fn take<T: FromStr>(request: &mut Request, name: HeaderName) -> Option<T> {
    request.headers_mut().remove(name)?.to_str().ok()?.parse().ok()
}

/// Serves one node's connection.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    handler: Handler,
    mut draining: watch::Receiver<bool>,
) {
    let of_requests = draining.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        let (request, handler) = (request.map(Body::new), Arc::clone(&handler));
        let held = Held { draining: of_requests.clone(), _place: None };
        async move {
            let is_tunnel = request.method() == Method::CONNECT;
            Ok::<_, Infallible>(if is_tunnel {
                tunnel::accept(request, handler)
            } else {
                relay_response(handler(request).await, held)
            })
        }
    });
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(ALL_WINDOWS_BYTES)
        .max_concurrent_streams(REQUESTS_MAX)
        .max_header_list_size(2 * HEAD_BYTES_MAX)
        .max_send_buf_size(WINDOW_BYTES as usize)
        // Clients that hang up cause resets, and must not end the connection for the others.
        .max_pending_accept_reset_streams(REQUESTS_MAX as usize)
        .max_local_error_reset_streams(None);
    let mut connection = Box::pin(builder.serve_connection(TokioIo::new(stream), service));
    tokio::select! {
        _ = connection.as_mut() => return,
        () = drain_begins(&mut draining) => {}
    }
    connection.as_mut().graceful_shutdown();
    drop(connection.await);
}
