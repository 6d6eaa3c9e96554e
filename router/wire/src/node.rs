//! A node among its peers: the face of this crate.
//!
//! [`NodeWire::start`] binds one UDP port, on which everything is encrypted and both sides are proven. [`NodeWire::meet`] names a
//! peer's address; connections are made, kept and made again by themselves. Requests go through the port of the house
//! ([`Wire`]), links by [`NodeWire::link`], what cells say in heartbeats by [`NodeWire::say`]. Keys and allow-list can be replaced
//! while everything runs. It refuses to know what any of it means, and reads no file and no environment.

use crate::config::{Config, ConfigError};
use crate::core::Core;
use crate::dial::{answer, keep_connected};
use crate::frame::{Frame, Leave};
use crate::keys::Identity;
use crate::link::Dropped;
use crate::links::{LinkHandle, LinkHost};
use crate::parting::{Cause, Fault, Parting};
use crate::streams::STREAMS_MAX;
use crate::trust::{AllowList, Trust};
use crate::view::{Counts, PeerView, Reading};
use bytes::Bytes;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{AckFrequencyConfig, AsyncUdpSocket, EndpointConfig, Runtime, TokioRuntime, TransportConfig, VarInt};
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{CellId, Millis, NodeId, Term};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

/// Who hears what peers say and how they stand. Called by the tasks that read: it must not block, and may call the node back.
pub trait Listener: Send + Sync + 'static {
    /// What a cell on a peer said in its heartbeat.
    fn heard(&self, from: NodeId, cell: CellId, said: &[u8]) {
        let _ = (from, cell, said);
    }

    /// A peer came, went, or is about to go.
    fn changed(&self, peer: &PeerView) {
        let _ = peer;
    }
}

/// When something said is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum When {
    /// At the next tick, with what the other cells say.
    Tick,
    /// Now, with whatever waits for the tick: for answers.
    Now,
}

/// Why a node's transport did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A value of the configuration.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The port.
    #[error("UDP port {address}: {source}")]
    Port {
        /// Which.
        address: SocketAddr,
        /// What the system said.
        source: std::io::Error,
    },
    /// TLS.
    #[error("TLS cannot be set up: {0}")]
    Tls(String),
}

/// A node's transport. Cheap to clone; when the last clone is gone it stops.
#[derive(Clone, Debug)]
pub struct NodeWire {
    core: Arc<Core>,
    address: SocketAddr,
    _life: Arc<Life>,
}

#[derive(Debug)]
struct Life(Arc<Core>);

impl Drop for Life {
    fn drop(&mut self) {
        self.0.stop(&Parting::new(Cause::Left, "goodbye"));
    }
}

impl NodeWire {
    /// Starts on a UDP port, within a tokio runtime.
    ///
    /// # Errors
    /// [`StartError`] by cause.
    pub fn start(config: Config, address: SocketAddr) -> Result<Self, StartError> {
        let fault = |source| StartError::Port { address, source };
        let socket = std::net::UdpSocket::bind(address).map_err(fault)?;
        enlarge_buffers(&socket);
        let socket = TokioRuntime.wrap_udp_socket(socket).map_err(fault)?;
        Self::start_on(config, EndpointConfig::default(), socket)
    }

    /// Starts on a socket of the caller's making, with his settings of QUIC's endpoint: for rigs.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_on(config: Config, endpoint: EndpointConfig, socket: Arc<dyn AsyncUdpSocket>) -> Result<Self, StartError> {
        config.check()?;
        let tls = |error: &dyn std::fmt::Display| StartError::Tls(error.to_string());
        let trust = Trust::new(config.identity.clone(), config.allow.clone());
        let transport = Arc::new(transport(&config));
        let client = QuicClientConfig::try_from(trust.client().map_err(|error| tls(&error))?).map_err(|error| tls(&error))?;
        let server = QuicServerConfig::try_from(trust.server().map_err(|error| tls(&error))?).map_err(|error| tls(&error))?;
        let mut client = quinn::ClientConfig::new(Arc::new(client));
        client.transport_config(transport.clone());
        let mut server = quinn::ServerConfig::with_crypto(Arc::new(server));
        server.transport_config(transport).max_incoming(config.limits.handshakes * 2);
        let unknown = SocketAddr::from(([0, 0, 0, 0], 0));
        let address = socket.local_addr().map_err(|source| StartError::Port { address: unknown, source })?;
        let endpoint = quinn::Endpoint::new_with_abstract_socket(endpoint, Some(server), socket, Arc::new(TokioRuntime))
            .map_err(|source| StartError::Port { address, source })?;
        let core = Core::new(config, trust, endpoint, client);
        core.keep(tokio::spawn(answer(core.clone())).abort_handle());
        core.keep(tokio::spawn(tick(core.clone())).abort_handle());
        Ok(Self { address, _life: Arc::new(Life(core.clone())), core })
    }

    /// This node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.core.node()
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Connects to a peer and keeps it connected, from now on at this address. Peers that dial are known by their keys alone.
    pub fn meet(&self, peer: NodeId, address: SocketAddr) {
        if peer == self.node() {
            return;
        }
        let peer = self.core.peer(peer);
        peer.set_address(address);
        peer.keep(|| tokio::spawn(keep_connected(self.core.clone(), peer.clone())).abort_handle());
    }

    /// Dials a peer no longer and ends what connects it. It may still dial, until [`Self::allow`] takes its keys off the list.
    pub fn forget(&self, peer: NodeId) {
        if let Some(peer) = self.core.forget_peer(peer) {
            peer.stop();
            let why = Parting::new(Cause::Left, "this node is no longer a peer");
            peer.connections().iter().for_each(|conn| conn.part(why.clone()));
        }
    }

    /// Replaces the allow-list. Connections whose key is no longer on it end now.
    pub fn allow(&self, list: AllowList) {
        self.core.trust.set_list(list.clone());
        for conn in self.core.peers().iter().flat_map(|peer| peer.connections()) {
            match list.node_of(conn.key) {
                Ok(node) if node == conn.peer.node => {}
                Ok(node) => conn.part(Parting::new(Cause::Distrusted, format!("key {} belongs to node {node} now", conn.key))),
                Err(why) => conn.part(Parting::new(Cause::Distrusted, why.to_string())),
            }
        }
    }

    /// Shows another key from now on, which the peers must know already. New connections take the place of the old ones, whose
    /// requests are still answered.
    pub fn show(&self, identity: Identity) {
        self.core.trust.set_identity(identity);
        self.core.peers().iter().for_each(|peer| peer.renew());
    }

    /// Who answers requests to a service. Until there is somebody they are refused as unknown.
    pub fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.core.set_service(id, service);
    }

    /// Who hears peers.
    pub fn listen(&self, listener: Arc<dyn Listener>) {
        self.core.set_listener(listener);
    }

    /// Who takes links that peers open.
    pub fn host_links(&self, host: Arc<dyn LinkHost>) {
        self.core.set_link_host(host);
    }

    /// Opens a link to a cell on a peer, good in one term.
    ///
    /// # Errors
    /// [`WireError::Unreachable`], [`WireError::Closed`], and [`Refused::Closing`] when the peer is leaving.
    pub fn link(&self, peer: NodeId, cell: CellId, term: Term) -> Result<LinkHandle, WireError> {
        if self.core.is_leaving() {
            return Err(WireError::Closed);
        }
        let peer = self.core.known_peer(peer).ok_or(WireError::Unreachable)?;
        if peer.is_leaving() {
            return Err(WireError::Refused(Refused::Closing));
        }
        peer.open_link(&self.core, cell, term).ok_or(WireError::Unreachable)
    }

    /// A term has begun in a cell: links of older ones end here, and when this returns nothing more of them can be received.
    pub fn raise(&self, cell: CellId, term: Term) {
        self.core.raise(cell, term);
    }

    /// Says something small to a peer on behalf of a cell, at most once, in a heartbeat that all cells share. Whether there was room.
    pub fn say(&self, peer: NodeId, cell: CellId, body: Bytes, when: When) -> bool {
        let Some(peer) = self.core.known_peer(peer) else { return false };
        let taken = peer.say(&self.core, cell, body);
        if when == When::Now {
            peer.beat(&self.core);
        }
        taken
    }

    /// Every peer as it stands.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerView> {
        let now = self.core.now();
        self.core.peers().iter().map(|peer| peer.view(now)).collect()
    }

    /// Connections that could not be made or kept, the newest last: strangers, versions, silence, doubles.
    #[must_use]
    pub fn faults(&self) -> Vec<Fault> {
        self.core.faults()
    }

    /// Every queue with its length and its limit.
    #[must_use]
    pub fn queues(&self) -> Vec<Reading> {
        let limits = self.core.limits();
        let mut sums = [("wire_outbox_bytes", 0, 0), ("wire_asked", 0, 0), ("wire_serving", 0, 0), ("wire_links", 0, 0)].to_vec();
        sums.extend([("wire_link_sent", 0, 0), ("wire_link_received", 0, 0), ("wire_beat_bytes", 0, 0)]);
        let mut add = |at: usize, length: usize, limit: usize| {
            sums[at].1 += length as u64;
            sums[at].2 += limit as u64;
        };
        for peer in self.core.peers() {
            for conn in peer.connections() {
                conn.outboxes().iter().map(|outbox| outbox.length()).for_each(|(length, limit)| add(0, length, limit));
                let (asked, asked_max, serving) = conn.lengths();
                add(1, asked, asked_max);
                add(2, serving, limits.requests);
            }
            let (links, sent, received) = peer.links.lengths();
            add(3, links, limits.links);
            add(4, sent, links * limits.link.messages as usize);
            add(5, received, links * limits.link.messages as usize);
            add(6, peer.unsaid_bytes(), limits.beat_bytes);
        }
        sums.into_iter().map(|(name, length, limit)| Reading { name, length, limit }).collect()
    }

    /// Counters since the start.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let mut dropped = Dropped::default();
        self.core.peers().iter().for_each(|peer| dropped += peer.links.dropped());
        self.core.tally.read(dropped)
    }

    /// Says goodbye: no new requests either way, open ones are answered, then the connections end. Takes at most as long as
    /// [`crate::config::Pace::leave`], and a little more where peers do not answer.
    pub async fn leave(&self) {
        let core = &self.core;
        if !core.leave() {
            return;
        }
        let deadline = Instant::now() + core.pace().leave;
        core.peers().iter().for_each(|peer| peer.stop());
        let conns: Vec<_> = core.peers().iter().flat_map(|peer| peer.connections()).collect();
        for conn in &conns {
            // A peer that cannot be told sees the streams end.
            let _ = conn.control().push(Frame::Leave(Leave {}), 0);
        }
        for conn in &conns {
            let _ = tokio::time::timeout_at(deadline, conn.idle()).await;
            conn.outboxes().iter().for_each(|outbox| outbox.finish());
        }
        for conn in &conns {
            let _ = tokio::time::timeout_at(deadline, conn.quic.closed()).await;
        }
        core.stop(&Parting::new(Cause::Left, "goodbye"));
        // QUIC waits for three times its idea of a lost packet; the last word has left long before.
        let _ = timeout(Duration::from_millis(100), core.endpoint.wait_idle()).await;
    }

    pub(crate) fn core(&self) -> &Arc<Core> {
        &self.core
    }

    /// What a panic hook holds.
    #[must_use]
    pub fn farewell(&self) -> Farewell {
        Farewell { core: Arc::downgrade(&self.core) }
    }
}

impl Wire for NodeWire {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        let core = self.core.clone();
        Box::pin(async move {
            if core.is_leaving() {
                return Err(WireError::Closed);
            }
            let peer = core.known_peer(peer).ok_or(WireError::Unreachable)?;
            if peer.is_leaving() {
                return Err(WireError::Refused(Refused::Closing));
            }
            let conn = peer.current().ok_or(WireError::Unreachable)?;
            crate::view::count(&core.tally.asked, 1);
            let answer = conn.ask(request, Duration::from_millis(deadline.0)).await;
            if core.is_leaving() && answer == Err(WireError::Lost) { Err(WireError::Closed) } else { answer }
        })
    }
}

/// The last word of a node that fails. Does not keep the node alive.
#[derive(Clone, Debug)]
pub struct Farewell {
    core: Weak<Core>,
}

/// So long may the last word take.
const FAREWELL: Duration = Duration::from_millis(20);

impl Farewell {
    /// Tells every peer that this node fails, so that none of them waits for it to fall silent. For the panic hook of a process that
    /// will end: it returns once the words have left, within twenty milliseconds, whatever locks the panicking thread holds.
    pub fn say(&self, why: &str) {
        let Some(core) = self.core.upgrade() else { return };
        let why = Parting::new(Cause::Failed, why);
        let (told, wait) = std::sync::mpsc::sync_channel(1);
        let speak = move || {
            let conns: Vec<_> = core.peers().iter().flat_map(|peer| peer.connections()).collect();
            let packets = |quic: &quinn::Connection| quic.stats().udp_tx.datagrams;
            let before: Vec<_> = conns.iter().map(|conn| (conn, packets(&conn.quic))).collect();
            conns.iter().for_each(|conn| conn.part(why.clone()));
            // The runtime's threads do the sending. Behind its end a connection sends nothing but the reason.
            while before.iter().any(|(conn, before)| packets(&conn.quic) == *before) {
                std::thread::park_timeout(Duration::from_micros(50));
            }
            // Nobody listens after the time is up.
            let _ = told.send(());
        };
        // A thread of its own: this one may hold a lock that is needed. Without one there is no farewell.
        if std::thread::Builder::new().name("farewell".into()).spawn(speak).is_ok() {
            let _ = wait.recv_timeout(FAREWELL);
        }
    }
}

/// All peers share one socket, and the usual 208 kB overflow when several of them send files.
const SOCKET_BUFFER_BYTES: usize = 4 << 20;

/// Linux silently grants at most `net.core.rmem_max` and `net.core.wmem_max`. Other systems refuse a size above their limit.
fn enlarge_buffers(socket: &std::net::UdpSocket) {
    let socket = socket2::SockRef::from(socket);
    if let Err(error) = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES).and(socket.set_send_buffer_size(SOCKET_BUFFER_BYTES)) {
        tracing::warn!(%error, "the cluster port keeps the system's default buffer sizes");
    }
}

fn transport(config: &Config) -> TransportConfig {
    let mut transport = TransportConfig::default();
    let silence = config.pace.silence;
    let window = u32::try_from(config.limits.outbox_bytes).unwrap_or(u32::MAX);
    // A busy peer answers soon anyway, and its answer carries the acknowledgement. By default every second packet costs a datagram.
    let mut acks = AckFrequencyConfig::default();
    acks.ack_eliciting_threshold(VarInt::from_u32(3)).reordering_threshold(VarInt::from_u32(1));
    transport
        .ack_frequency_config(Some(acks))
        .max_concurrent_bidi_streams(VarInt::from_u32(STREAMS_MAX))
        .max_concurrent_uni_streams(VarInt::from_u32(65))
        .datagram_receive_buffer_size(None)
        .max_idle_timeout(silence.try_into().ok())
        .keep_alive_interval(Some(silence / 4))
        // What is taken for lost before anything was measured: nodes are near each other.
        .initial_rtt(Duration::from_millis(30))
        .stream_receive_window(VarInt::from_u32(window))
        .receive_window(VarInt::from_u32(window.saturating_mul(2)))
        .send_window(u64::from(window) * 2);
    transport
}

/// Sends the heartbeats and lets time pass for links.
async fn tick(core: Arc<Core>) {
    let mut ticks = interval(core.pace().beat);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let now = core.now();
        for peer in core.peers() {
            peer.beat(&core);
            peer.links.tick(now);
        }
    }
}
