//! The sending end of the HTTP/2 connection to one node, over one stream of the transport.
//!
//! HTTP/2 gives each request a small window of its own. A client that reads slowly therefore holds up neither other requests nor
//! the transport, whose window all its streams share. A small window is slow over a distance, so a limited number of files go
//! over a second connection, whose window follows the round trip.

use super::body::{Content, Held, relay, relay_response};
use super::tunnel;
use axum::body::Body;
use axum::extract::Request;
use axum::http::Method;
use axum::http::request::Parts;
use axum::response::Response;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::NodeId;
use tidegate_wire::{ConnectionId, NodeWire, connection_to, open_stream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Mutex, Semaphore, watch};

/// Requests to one node at once, event streams included.
pub(super) const REQUESTS_MAX: u32 = 32_000;
/// What a node holds of one body that its reader has not taken.
pub(super) const WINDOW_BYTES: u32 = 64 << 10;
/// The same for a file on its way to or from a distant node, at most.
pub(super) const FILE_WINDOW_BYTES_MAX: u32 = 4 << 20;
/// The rate for which a file's window is sized.
const FILE_BYTES_PER_MS: u128 = 32 << 10;
/// Files with such a window at once. Further ones have the small one.
const FILES_MAX: usize = 32;
/// Room for the windows of all requests.
pub(super) const ALL_WINDOWS_BYTES: u32 = REQUESTS_MAX * WINDOW_BYTES;
/// The largest head that is passed on, counted as HTTP/2 does. A much larger one would end the connection.
pub(super) const HEAD_BYTES_MAX: u32 = 64 << 10;
const CONNECT_WITHIN: Duration = Duration::from_secs(2);

/// Why a node gave no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// It did not get the request.
    Unsent,
    /// It may have carried it out.
    Lost,
}

struct Connection {
    sender: SendRequest<Body>,
    on: ConnectionId,
    window_bytes: u32,
}

/// The way to one node.
pub(super) struct Peer {
    node: NodeId,
    connection: Mutex<Option<Connection>>,
    places: Arc<Semaphore>,
    file_connection: Mutex<Option<Connection>>,
    file_places: Arc<Semaphore>,
}

impl Peer {
    pub(super) fn new(node: NodeId) -> Self {
        Self {
            node,
            connection: Mutex::default(),
            places: Arc::new(Semaphore::new(REQUESTS_MAX as usize)),
            file_connection: Mutex::default(),
            file_places: Arc::new(Semaphore::new(FILES_MAX)),
        }
    }

    /// Those whose responses have not ended.
    pub(super) fn requests(&self) -> u64 {
        u64::from(REQUESTS_MAX) - self.places.available_permits() as u64
    }

    pub(super) async fn send(
        &self,
        wire: &NodeWire,
        head: Parts,
        content: &mut Content,
        draining: watch::Receiver<bool>,
    ) -> Result<Response, Failure> {
        let place = Arc::clone(&self.places).try_acquire_owned().map_err(|_| Failure::Unsent)?;
        let wanted_bytes = if carries_file(&head, content) { self.file_window_bytes(wire) } else { WINDOW_BYTES };
        let file_place = (wanted_bytes > WINDOW_BYTES).then(|| Arc::clone(&self.file_places).try_acquire_owned().ok()).flatten();
        let sender = self.sender(wire, if file_place.is_some() { wanted_bytes } else { WINDOW_BYTES });
        let sender = tokio::time::timeout(CONNECT_WITHIN, sender).await.ok().flatten().ok_or(Failure::Unsent)?;
        let request = Request::from_parts(head, content.take().ok_or(Failure::Unsent)?);
        exchange(sender, request, Held { draining, _places: [Some(place), file_place] }).await
    }

    fn file_window_bytes(&self, wire: &NodeWire) -> u32 {
        let round_trip = wire.peers().iter().find(|peer| peer.node == self.node).map(|peer| peer.round_trip).unwrap_or_default();
        // Each growth takes a new connection, so there are few sizes.
        (round_trip.as_millis() * FILE_BYTES_PER_MS).next_power_of_two().min(FILE_WINDOW_BYTES_MAX.into()) as u32
    }

    /// Connects if there is no connection, if its window is too small, or if the transport is about to replace it.
    async fn sender(&self, wire: &NodeWire, window_bytes: u32) -> Option<SendRequest<Body>> {
        let mut kept = if window_bytes > WINDOW_BYTES { &self.file_connection } else { &self.connection }.lock().await;
        let current = connection_to(wire, self.node).ok()?;
        if let Some(kept) = kept.as_ref().filter(|it| it.on == current && it.window_bytes >= window_bytes && !it.sender.is_closed())
        {
            return Some(kept.sender.clone());
        }
        *kept = None;
        let (stream, on) = open_stream(wire, self.node).await.ok()?;
        let sender = connect(stream, window_bytes).await.ok()?;
        *kept = Some(Connection { sender: sender.clone(), on, window_bytes });
        Some(sender)
    }
}

/// Whether the request's body is large, or its response may be.
fn carries_file(head: &Parts, content: &Content) -> bool {
    let is_download = || head.uri.path().split('/').any(|segment| matches!(segment, "file" | "files" | "audio" | "export"));
    matches!(content, Content::Streamed(_)) || head.method == Method::GET && is_download()
}

/// The connection lasts until its senders are dropped and its responses have ended.
pub(super) async fn connect(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    window_bytes: u32,
) -> hyper::Result<SendRequest<Body>> {
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .initial_stream_window_size(window_bytes)
        .initial_connection_window_size(ALL_WINDOWS_BYTES)
        .initial_max_send_streams(REQUESTS_MAX as usize)
        .max_header_list_size(2 * HEAD_BYTES_MAX)
        .max_send_buf_size(WINDOW_BYTES as usize)
        // Clients that hang up cause resets, and must not end the connection for the others.
        .max_local_error_reset_streams(None);
    let (sender, connection) = builder.handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(sender)
}

/// Sends one request. The response's body streams.
pub(super) async fn exchange(mut sender: SendRequest<Body>, request: Request, held: Held) -> Result<Response, Failure> {
    let mut response = if tunnel::is_wanted(&request) {
        tunnel::upgrade(sender, request, held).await?
    } else {
        match sender.try_send_request(request.map(relay)).await {
            Ok(response) => relay_response(response.map(Body::new), held),
            Err(mut error) => {
                if error.take_message().is_some() {
                    return Err(Failure::Unsent);
                }
                tracing::warn!(error = ?error.into_error(), "a request that was forwarded to another node got no response");
                return Err(Failure::Lost);
            }
        }
    };
    *response.version_mut() = axum::http::Version::default();
    Ok(response)
}
