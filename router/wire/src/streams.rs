//! Byte streams between two nodes, for what does not fit a request: each is a QUIC stream in both directions.
//!
//! A stream ends with its connection. All streams of a connection share its window with the requests and links, so whoever holds
//! one must keep reading it. It does not know what the bytes mean.

use crate::conn::Conn;
use crate::core::Core;
use crate::node::NodeWire;
use quinn::{RecvStream, SendStream};
use std::sync::Arc;
use tidegate_model::NodeId;
use tidegate_model::wire::{Refused, WireError};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Join, join};
use tokio::sync::mpsc;

/// Streams that a peer may have open on one connection.
pub(crate) const STREAMS_MAX: u32 = 16;
/// Streams of all peers that wait for their host.
const WAITING_MAX: usize = 256;
/// The first byte of each direction. QUIC tells a peer of a stream only with its first byte.
const GREETING: u8 = 1;

/// One end of a stream.
pub type Stream = Join<RecvStream, SendStream>;

/// Tells a peer's connections apart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConnectionId(usize);

pub(crate) fn current(core: &Core, peer: NodeId) -> Result<Arc<Conn>, WireError> {
    if core.is_leaving() {
        return Err(WireError::Closed);
    }
    let peer = core.known_peer(peer).ok_or(WireError::Unreachable)?;
    if peer.is_leaving() {
        return Err(WireError::Refused(Refused::Closing));
    }
    peer.current().ok_or(WireError::Unreachable)
}

/// The connection that a new stream to this peer would use. Streams of any other end within moments.
///
/// # Errors
/// There is none, or one of the two nodes is leaving.
pub fn connection_to(wire: &NodeWire, peer: NodeId) -> Result<ConnectionId, WireError> {
    current(wire.core(), peer).map(|conn| ConnectionId(conn.quic.stable_id()))
}

/// Sets what a probe reads from its stream, after the clock.
pub fn describe_to_probes(wire: &NodeWire, description: Vec<u8>) {
    *wire.core().description.write().unwrap_or_else(std::sync::PoisonError::into_inner) = description;
}

/// Opens a stream, and returns when the peer has taken it. Give it a deadline: a peer of an earlier release never answers.
///
/// # Errors
/// As [`connection_to`], and [`Refused::Unknown`] when the peer takes no streams.
pub async fn open_stream(wire: &NodeWire, peer: NodeId) -> Result<(Stream, ConnectionId), WireError> {
    let conn = current(wire.core(), peer)?;
    let (send, receive) = conn.quic.open_bi().await.map_err(|_| WireError::Unreachable)?;
    let mut stream = join(receive, send);
    if stream.write_u8(GREETING).await.is_ok() && stream.read_u8().await.is_ok_and(|byte| byte == GREETING) {
        return Ok((stream, ConnectionId(conn.quic.stable_id())));
    }
    Err(if conn.quic.close_reason().is_some() { WireError::Unreachable } else { WireError::Refused(Refused::Unknown) })
}

/// The streams that peers open from now on. Once the receiver is dropped, they are refused again.
#[must_use]
pub fn host_streams(wire: &NodeWire) -> mpsc::Receiver<Stream> {
    let (host, streams) = mpsc::channel(WAITING_MAX);
    wire.core().set_stream_host(host);
    streams
}

/// Hands a connection's streams to the host. Dropping a stream refuses it.
pub(crate) async fn accept(core: Arc<Core>, conn: Arc<Conn>) {
    while let Ok((send, receive)) = conn.quic.accept_bi().await {
        let Some(host) = core.stream_host().filter(|_| !core.is_leaving()) else { continue };
        tokio::spawn(async move {
            let mut stream = join(receive, send);
            if stream.read_u8().await.is_ok_and(|byte| byte == GREETING)
                && let Ok(place) = host.try_reserve()
                && stream.write_u8(GREETING).await.is_ok()
            {
                place.send(stream);
            }
        });
    }
}
