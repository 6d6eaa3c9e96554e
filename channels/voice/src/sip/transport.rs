//! UDP, TCP and TLS: opens and accepts connections, reads whole messages with limits, and hands them to the [`Stack`].

use super::Stack;
use super::flow::{Authorities, Flow, PING, Target, Transport, Writer};
use super::message::{BYTES_MAX, Message, decimal, head_length};
use parking_lot::Mutex;
use socket2::SockRef;
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// Accepted connections of trunks, and as many again of phones.
const CONNECTIONS_MAX: usize = 1_024;
/// Of the phones at one address, such as an office's NAT.
const HOST_CONNECTIONS_MAX: usize = 256;
const CONNECTING_MAX: Duration = Duration::from_secs(4);
/// To send the first message, and to take a write.
const PATIENCE: Duration = Duration::from_secs(10);
/// A connection that no call and no registration uses is closed after this silence.
const IDLE: Duration = Duration::from_secs(300);
const OUTGOING_MAX: usize = 1_024;

/// An address, with the name and the authorities that its certificate was checked against.
type Destination = (SocketAddr, Transport, String, Option<Authorities>);

#[derive(Default)]
pub(super) struct Connections {
    /// Whoever connects holds the lock, so that a burst of calls opens one connection.
    opened: Mutex<HashMap<Destination, Arc<tokio::sync::Mutex<Option<Flow>>>>>,
    /// The hosts of accepted connections. Anybody may be a phone, so phones must not take the trunks' places.
    trunks: Mutex<Vec<Weak<IpAddr>>>,
    phones: Mutex<Vec<Weak<IpAddr>>>,
}

/// A place among accepted connections. Dropping it frees the place.
fn admit(places: &Mutex<Vec<Weak<IpAddr>>>, host: IpAddr, host_max: usize) -> Option<Arc<IpAddr>> {
    let mut places = places.lock();
    places.retain(|place| place.strong_count() > 0);
    let of_host = places.iter().filter_map(Weak::upgrade).filter(|other| **other == host).count();
    (places.len() < CONNECTIONS_MAX && of_host < host_max)
        .then(|| Arc::new(host))
        .inspect(|place| places.push(Arc::downgrade(place)))
}

impl Stack {
    /// Sets a socket's DSCP.
    pub(super) fn mark(&self, socket: SockRef<'_>) {
        let class = u32::from(self.network.dscp) << 2;
        let _fails_for_the_other_family = socket.set_tos_v4(class);
        #[cfg(unix)]
        let _fails_for_the_other_family = socket.set_tclass_v6(class);
    }

    fn flow(&self, peer: SocketAddr, transport: Transport, writer: Writer) -> Flow {
        Flow { peer, transport, writer, tap: Arc::clone(&self.tap) }
    }

    pub(crate) fn datagrams(&self, mut peer: SocketAddr) -> Flow {
        if let (IpAddr::V4(host), true) = (peer.ip(), self.bound.is_ipv6()) {
            peer.set_ip(host.to_ipv6_mapped().into());
        }
        self.flow(peer, Transport::Udp, Writer::Datagrams(Arc::clone(&self.udp)))
    }

    /// A flow to a peer that only the node at `local` can reach, and what is written to it.
    pub(crate) fn tunnel(&self, peer: SocketAddr, transport: Transport, local: SocketAddr) -> (Flow, mpsc::Receiver<Vec<u8>>) {
        let (sender, written) = mpsc::channel(OUTGOING_MAX);
        (self.flow(peer, transport, Writer::Tunnel(sender, local)), written)
    }

    pub(super) async fn read_datagrams(self: Arc<Self>) {
        let mut buffer = vec![0; BYTES_MAX + 1];
        loop {
            let Ok((length @ ..=BYTES_MAX, from)) = self.udp.recv_from(&mut buffer).await else { continue };
            if let Some(message) = Message::read(&buffer[..length]) {
                self.receive_or_relay(message, &self.datagrams(from));
            }
        }
    }

    fn receive_or_relay(self: &Arc<Self>, message: Message, flow: &Flow) {
        if !self.owner().is_some_and(|owner| owner.relays(&message, flow)) {
            self.receive(message, flow);
        }
    }

    fn admit(&self, host: IpAddr) -> Option<Arc<IpAddr>> {
        let owner = self.owner()?;
        if owner.knows(host) || owner.has_call_with(host) {
            admit(&self.connections.trunks, host, CONNECTIONS_MAX)
        } else if owner.takes_phones(host) || self.dialogs.lock().values().any(|dialog| dialog.host == host) {
            admit(&self.connections.phones, host, HOST_CONNECTIONS_MAX)
        } else {
            owner.refused(host, None, 403);
            None
        }
    }

    pub(super) async fn accept(self: Arc<Self>, listener: TcpListener, tls: Option<TlsAcceptor>) {
        loop {
            let Ok((stream, peer)) = listener.accept().await else {
                // Out of descriptors.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            let Some(place) = self.admit(peer.ip().to_canonical()) else { continue };
            let (stack, tls, _) = (Arc::clone(&self), tls.clone(), stream.set_nodelay(true));
            self.mark((&stream).into());
            self.spawn(async move {
                let _place = place;
                match tls {
                    None => stack.open(stream, peer, Transport::Tcp, None).1.await,
                    Some(tls) => stack.open(timeout(PATIENCE, tls.accept(stream)).await??, peer, Transport::Tls, None).1.await,
                }
            });
        }
    }

    /// A target's addresses, in the order in which to try them.
    pub(crate) async fn resolve(&self, target: &Target) -> io::Result<Vec<SocketAddr>> {
        timeout(PATIENCE, self.locator.resolve(target, self.bound.is_ipv6())).await?
    }

    /// The flow to the first of a target's addresses that connects.
    pub async fn connect(self: &Arc<Self>, target: &Target) -> io::Result<Flow> {
        let mut result = Err(io::ErrorKind::AddrNotAvailable.into());
        for peer in self.resolve(target).await? {
            result = self.connect_to(target, peer).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// The flow to one address of a target. A connection is kept for the next request.
    pub(crate) async fn connect_to(self: &Arc<Self>, target: &Target, peer: SocketAddr) -> io::Result<Flow> {
        if !target.egress.allows(peer.ip().to_canonical()) {
            return Err(io::ErrorKind::PermissionDenied.into());
        } else if target.transport == Transport::Udp {
            return Ok(self.datagrams(peer));
        }
        let open = |kept: &Option<Flow>| kept.clone().filter(|flow| !flow.is_closed());
        let kept = {
            let mut all = self.connections.opened.lock();
            all.retain(|_, kept| Arc::strong_count(kept) > 1 || kept.try_lock().is_ok_and(|kept| open(&kept).is_some()));
            Arc::clone(all.entry((peer, target.transport, target.host.clone(), target.authorities.clone())).or_default())
        };
        let connecting = async {
            let mut kept = kept.lock().await;
            match open(&kept) {
                Some(flow) => Ok(flow),
                // A TLS handshake's state would make every dialog's task large.
                None => Ok(kept.insert(Box::pin(self.connect_anew(target, peer)).await?).clone()),
            }
        };
        let result = timeout(CONNECTING_MAX, connecting).await.unwrap_or_else(|late| Err(io::Error::from(late)));
        result.inspect_err(|_| self.locator.note(peer, target.transport, false))
    }

    async fn connect_anew(self: &Arc<Self>, target: &Target, peer: SocketAddr) -> io::Result<Flow> {
        let stream = TcpStream::connect(peer).await?;
        stream.set_nodelay(true)?;
        self.mark((&stream).into());
        let (flow, serving) = if target.transport == Transport::Tls {
            let trust = target.authorities.as_ref().map(Authorities::client).transpose()?;
            let tls = TlsConnector::from(Arc::new(trust.unwrap_or_else(tidegate_http::client::tls)));
            let name = target.host.clone().try_into().map_err(io::Error::other)?;
            self.open(tls.connect(name, stream).await?, peer, Transport::Tls, Some(target))
        } else {
            self.open(stream, peer, Transport::Tcp, Some(target))
        };
        self.spawn(serving);
        Ok(flow)
    }

    /// A connection's flow, and the future that serves it until it closes. An accepted one has no target.
    fn open(
        self: &Arc<Self>,
        stream: impl AsyncRead + AsyncWrite + Send + 'static,
        peer: SocketAddr,
        transport: Transport,
        target: Option<&Target>,
    ) -> (Flow, BoxFuture<io::Result<()>>) {
        let ((sender, mut written), first) = (mpsc::channel(OUTGOING_MAX), if target.is_some() { IDLE } else { PATIENCE });
        let flow = self.flow(peer, transport, Writer::Stream(sender, target.cloned().map(Arc::new)));
        let ((reader, mut writer), stack, own) = (tokio::io::split(stream), Arc::clone(self), flow.clone());
        let serving = async move {
            let mut reading = std::pin::pin!(stack.read_stream(reader, &own, first));
            let mut is_over = false;
            // What is queued when the reader ends is still written: it may be the reason.
            while !(is_over && written.is_empty()) {
                let bytes = tokio::select! {
                    biased;
                    Some(bytes) = written.recv() => bytes,
                    _ = &mut reading, if !is_over => {
                        is_over = true;
                        continue;
                    }
                };
                timeout(PATIENCE, async { writer.write_all(&bytes).await.and(writer.flush().await) }).await??;
            }
            Ok(())
        };
        (flow, Box::pin(serving))
    }

    async fn read_stream(self: &Arc<Self>, mut reader: impl AsyncRead + Unpin, flow: &Flow, first: Duration) -> io::Result<()> {
        let (mut buffer, mut until) = (Vec::new(), tokio::time::Instant::now() + first);
        loop {
            while buffer.starts_with(b"\r\n") {
                let is_ping = buffer.starts_with(PING);
                buffer.drain(..if is_ping { 4 } else { 2 });
                if is_ping {
                    flow.write(b"\r\n");
                }
            }
            if let Some(head) = head_length(&buffer) {
                let mut message = Message::read(&buffer[..head]).ok_or(io::ErrorKind::InvalidData)?;
                let length =
                    decimal::<usize>(message.header("Content-Length")).filter(|_| message.lines("Content-Length").count() == 1);
                let Some(end) = length.map(|length| head.saturating_add(length)).filter(|end| *end <= BYTES_MAX) else {
                    // The next message cannot be found.
                    self.refuse(&message, flow, if length.is_some() { 513 } else { 400 }, "");
                    return Ok(());
                };
                if buffer.len() >= end {
                    message.body = buffer.drain(..end).skip(head).collect();
                    self.receive_or_relay(message, flow);
                    // Lets the responses be written.
                    tokio::task::coop::consume_budget().await;
                    until = tokio::time::Instant::now() + IDLE;
                    continue;
                }
            } else if buffer.len() > BYTES_MAX {
                return Ok(());
            }
            buffer.reserve(2_048);
            match tokio::time::timeout_at(until, reader.read_buf(&mut buffer)).await {
                Ok(read) if read.as_ref().is_ok_and(|length| *length > 0) => {}
                Err(_) if matches!(&flow.writer, Writer::Stream(sender, _) if sender.strong_count() > 1) => until += IDLE,
                _ => return Ok(()),
            }
        }
    }
}
