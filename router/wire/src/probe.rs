//! Checks the way to a node without becoming its peer.
//!
//! A probe proves its key and reads the node's greeting, but sends none. So it never takes the place of a running node with the same
//! key. A node that knows [`PROBE_PROTOCOL`] also answers an empty stream with its wall clock, in Unix milliseconds, and its
//! description.

use crate::config::Config;
use crate::core::Core;
use crate::greet::{agree, identify, parted, read_hello, send_hello};
use crate::parting::{Cause, Parting};
use crate::trust::{NAME, PROBE_PROTOCOL, Trust};
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig};
use quinn::{ClientConfig, Connection, Endpoint};
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tidegate_model::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

pub(crate) const PATIENCE: Duration = Duration::from_secs(5);
const DESCRIPTION_BYTES_MAX: usize = 1 << 20;

/// A node that would take this one as a peer.
#[derive(Debug)]
#[non_exhaustive]
pub struct Probed {
    /// Its release.
    pub release: String,
    /// How far its clock is ahead, less what the round trip can explain. Earlier releases do not tell.
    pub skew_ms: Option<i64>,
    /// What it says about itself; empty for earlier releases.
    pub description: Vec<u8>,
}

/// Calls `node` at `address` from the socket address `from`.
///
/// # Errors
/// Why the two would not connect.
pub async fn probe(config: &Config, from: SocketAddr, node: NodeId, address: SocketAddr) -> Result<Probed, Parting> {
    let trust = Trust::new(config.identity.clone(), config.allow.clone());
    let mut tls = trust.client().map_err(local)?;
    tls.alpn_protocols.push(PROBE_PROTOCOL.to_vec());
    let client = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).map_err(local)?));
    let endpoint = Endpoint::client(from).map_err(local)?;
    let asked = async {
        let quic = endpoint.connect_with(client, address, NAME).map_err(local)?.await.map_err(|error| Parting::from(&error))?;
        let (hello, _control, _) = read_hello(config, &quic).await?;
        identify(&trust, &quic, Some(node))?;
        agree(config, node, &hello)?;
        let told = if is_probe(&quic) { Some(ask(&quic).await.map_err(|error| parted(&quic, &error))?) } else { None };
        let (skew_ms, description) = told.unzip();
        Ok(Probed { release: hello.release, skew_ms, description: description.unwrap_or_default() })
    };
    let found = timeout(PATIENCE, asked).await.map_err(|_| Parting::new(Cause::NoAnswer, "no response from that address"))?;
    // The node would otherwise wait for a goodbye that never left.
    let _ = timeout(PATIENCE / 5, endpoint.wait_idle()).await;
    found
}

pub(crate) fn is_probe(quic: &Connection) -> bool {
    let handshake = quic.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    handshake.is_some_and(|handshake| handshake.protocol.as_deref() == Some(PROBE_PROTOCOL))
}

/// The side that is called. TLS has proved that the caller holds a listed key.
pub(crate) async fn answer(core: &Core, quic: &Connection) -> Result<(), Parting> {
    let _control = send_hello(core.config(), quic).await?;
    let (mut response, _) = quic.accept_bi().await.map_err(local)?;
    response.write_i64(wall_ms()).await.map_err(local)?;
    let description = core.description.read().unwrap_or_else(PoisonError::into_inner).clone();
    response.write_all(&description).await.map_err(local)?;
    response.finish().map_err(local)?;
    quic.closed().await;
    Ok(())
}

async fn ask(quic: &Connection) -> std::io::Result<(i64, Vec<u8>)> {
    let (mut request, mut response) = quic.open_bi().await?;
    let before = wall_ms();
    request.finish()?;
    let theirs = response.read_i64().await?;
    let skew_ms = theirs.saturating_sub(theirs.max(before).min(wall_ms()));
    Ok((skew_ms, response.read_to_end(DESCRIPTION_BYTES_MAX).await.map_err(std::io::Error::other)?))
}

fn wall_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
}

fn local(error: impl std::fmt::Display) -> Parting {
    Parting::new(Cause::Transport, error.to_string())
}
