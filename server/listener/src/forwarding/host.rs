//! The receiving end: answers the requests that other nodes pass on, with this node's routes. It never passes one on again.

use super::body::{Held, relay_response};
use super::client::{ALL_WINDOWS_BYTES, FILE_WINDOW_BYTES_MAX, HEAD_BYTES_MAX, REQUESTS_MAX, WINDOW_BYTES};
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
use std::io::{self, Cursor};
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use tidegate_http::Elsewhere;
use tidegate_model::TenantId;
use tidegate_wire::host_streams;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, join, split};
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

/// Reads the client's preface and first frame, which has its settings (RFC 9113, 3.4). Returns those bytes and the window that
/// the client gives each response: it knows the distance, and has chosen what requests should get too.
async fn read_opening(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<(Vec<u8>, u32)> {
    const PREFACE_BYTES: usize = 24;
    const SETTINGS_AT: usize = PREFACE_BYTES + 9;
    const INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];
    let mut opening = vec![0; SETTINGS_AT];
    stream.read_exact(&mut opening).await?;
    let length = u16::from_be_bytes([opening[PREFACE_BYTES + 1], opening[PREFACE_BYTES + 2]]);
    opening.resize(SETTINGS_AT + usize::from(length), 0);
    stream.read_exact(&mut opening[SETTINGS_AT..]).await?;
    let window = opening[SETTINGS_AT..].chunks(6).find_map(|setting| setting.strip_prefix(&INITIAL_WINDOW_SIZE)?.try_into().ok());
    let window_bytes = window.map_or(WINDOW_BYTES, u32::from_be_bytes).clamp(WINDOW_BYTES, FILE_WINDOW_BYTES_MAX);
    Ok((opening, window_bytes))
}

/// Serves one node's connection.
pub(super) async fn serve(
    mut stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    handler: Handler,
    mut draining: watch::Receiver<bool>,
) {
    let (opening, window_bytes) = tokio::select! {
        read = read_opening(&mut stream) => match read {
            Ok(read) => read,
            Err(_) => return,
        },
        () = drain_begins(&mut draining) => return,
    };
    let (reader, writer) = split(stream);
    let stream = join(Cursor::new(opening).chain(reader), writer);
    let of_requests = draining.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        let (request, handler) = (request.map(Body::new), Arc::clone(&handler));
        let held = Held { draining: of_requests.clone(), _places: [None, None] };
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
        .initial_stream_window_size(window_bytes)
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
