//! UDP, TCP and TLS: reads whole messages with limits, and hands them to the [`Stack`].

use super::Stack;
use super::message::{self, BYTES_MAX, Message, decimal, head_length};
use rsipstack::sip::Transport as Kind;
use rsipstack::transport::channel::ChannelConnection;
use rsipstack::transport::{SipAddr, SipConnection, TransportEvent};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Egress;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};

pub const CONNECTIONS_MAX: usize = 1_024;
/// To connect, to send the first message, and to take a write.
const PATIENCE: Duration = Duration::from_secs(10);
/// A connection that no call and no registration uses is closed after this silence.
const IDLE: Duration = Duration::from_secs(300);
const OUTGOING_MAX: usize = 256;
pub const PING: &[u8] = b"\r\n\r\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Transport {
    Udp,
    Tcp,
    Tls,
}

impl Transport {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
            Self::Tls => "tls",
        }
    }
}

/// Where requests go: a SIP URI from the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    pub uri: String,
    pub host: String,
    pub port: u16,
    pub transport: Transport,
    /// Without them, the system's are trusted.
    pub authorities: Option<Authorities>,
    pub egress: Egress,
}

/// The certificates that a TLS server's must be signed by.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Authorities(Arc<[CertificateDer<'static>]>);

impl Authorities {
    pub(crate) fn parse(pem: &[u8]) -> Option<Self> {
        let found = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().ok();
        found.filter(|found| !found.is_empty()).map(|found| Self(found.into()))
    }

    fn client(&self) -> io::Result<rustls::ClientConfig> {
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(self.0.iter().cloned());
        let builder = rustls::ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
        Ok(builder
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_root_certificates(roots)
            .with_no_client_auth())
    }
}

impl Target {
    pub fn parse(uri: &str, egress: &Egress) -> Option<Self> {
        let named = message::parameter(uri, "transport").map(str::to_ascii_lowercase);
        let transport = match (message::scheme(uri)?.as_str(), named.as_deref()) {
            ("sip", None | Some("udp")) => Transport::Udp,
            ("sip", Some("tcp")) => Transport::Tcp,
            ("sip", Some("tls")) | ("sips", None | Some("tcp" | "tls")) => Transport::Tls,
            _ => return None,
        };
        let (host, port) = message::host(uri)?;
        let port = port.unwrap_or(if transport == Transport::Tls { 5_061 } else { 5_060 });
        Some(Self { uri: uri.to_owned(), host: host.to_owned(), port, transport, authorities: None, egress: egress.clone() })
    }

    /// The URI of a user at this server.
    pub fn with_user(&self, user: &str) -> String {
        let (scheme, rest) = self.uri.split_once(':').unwrap_or_default();
        format!("{scheme}:{user}@{}", rest.rsplit('@').next().unwrap_or_default())
    }

    /// The same without parameters, for From and To.
    pub(crate) fn address_of(&self, user: &str) -> String {
        self.with_user(user).split(';').next().unwrap_or_default().to_owned()
    }
}

#[derive(Clone)]
enum Writer {
    Datagrams(Arc<UdpSocket>),
    Stream(mpsc::Sender<Vec<u8>>),
}

/// The path to one peer. Responses, and the requests of a dialog, return along it, which also passes a NAT.
#[derive(Clone)]
pub struct Flow {
    pub peer: SocketAddr,
    pub transport: Transport,
    pub(super) connection: SipConnection,
    writer: Writer,
}

impl Flow {
    /// Sends bytes that need no transaction.
    pub(super) fn write(&self, bytes: &[u8]) {
        match &self.writer {
            Writer::Datagrams(socket) => drop(socket.try_send_to(bytes, self.peer)),
            Writer::Stream(sender) => drop(sender.try_send(bytes.to_vec())),
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        matches!(&self.writer, Writer::Stream(sender) if sender.is_closed())
    }

    pub(super) fn destination(&self) -> SipAddr {
        address(self.peer, self.transport)
    }

    /// The peer's host, in the form in which address lists have it.
    pub fn host(&self) -> std::net::IpAddr {
        self.peer.ip().to_canonical()
    }
}

fn address(peer: SocketAddr, transport: Transport) -> SipAddr {
    SipAddr { r#type: Some([Kind::Udp, Kind::Tcp, Kind::Tls][transport as usize]), addr: peer.into() }
}

impl Stack {
    pub(super) fn datagrams(&self, mut peer: SocketAddr) -> Flow {
        if let (std::net::IpAddr::V4(host), true) = (peer.ip(), self.bound.is_ipv6()) {
            peer.set_ip(host.to_ipv6_mapped().into());
        }
        Flow { peer, transport: Transport::Udp, connection: self.udp.1.clone(), writer: Writer::Datagrams(Arc::clone(&self.udp.0)) }
    }

    pub(super) async fn read_datagrams(self: Arc<Self>) {
        let mut buffer = vec![0; BYTES_MAX + 1];
        loop {
            let Ok((length @ ..=BYTES_MAX, from)) = self.udp.0.recv_from(&mut buffer).await else { continue };
            if let Some(message) = Message::read(&buffer[..length]) {
                self.receive(message, &self.datagrams(from)).await;
            }
        }
    }

    pub(super) async fn accept(self: Arc<Self>, listener: TcpListener, tls: Option<TlsAcceptor>) {
        loop {
            let Ok((stream, peer)) = listener.accept().await else {
                // Out of descriptors.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            let host = peer.ip().to_canonical();
            let is_known = self.owner().is_some_and(|owner| owner.knows(host) || owner.has_call_with(host));
            let Some(permit) = Arc::clone(&self.connections).try_acquire_owned().ok().filter(|_| is_known) else { continue };
            let (stack, tls, _) = (Arc::clone(&self), tls.clone(), stream.set_nodelay(true));
            self.spawn(async move {
                let _permit = permit;
                match tls {
                    None => stack.open(stream, peer, Transport::Tcp, PATIENCE).await?.1.await,
                    Some(tls) => {
                        stack.open(timeout(PATIENCE, tls.accept(stream)).await??, peer, Transport::Tls, PATIENCE).await?.1.await
                    }
                }
            });
        }
    }

    /// The flow to a target. A connection is kept for the next request.
    pub async fn connect(self: &Arc<Self>, target: &Target) -> io::Result<Flow> {
        let key = (target.uri.clone(), target.authorities.clone());
        if let Some(flow) = self.flows.lock().get(&key).filter(|flow| !flow.is_closed() && target.egress.allows(flow.host())) {
            return Ok(flow.clone());
        }
        let mut found = timeout(PATIENCE, target.egress.resolve(&target.host, target.port)).await??.into_iter();
        let peer = found.find(|peer| peer.is_ipv4() || self.bound.is_ipv6()).ok_or(io::ErrorKind::AddrNotAvailable)?;
        if target.transport == Transport::Udp {
            return Ok(self.datagrams(peer));
        }
        let stream = timeout(PATIENCE, TcpStream::connect(peer)).await??;
        stream.set_nodelay(true)?;
        let (flow, serving) = if target.transport == Transport::Tls {
            let trust = target.authorities.as_ref().map(Authorities::client).transpose()?;
            let tls = TlsConnector::from(Arc::new(trust.unwrap_or_else(tidegate_http::client::tls)));
            let name = target.host.clone().try_into().map_err(io::Error::other)?;
            self.open(timeout(PATIENCE, tls.connect(name, stream)).await??, peer, Transport::Tls, IDLE).await?
        } else {
            self.open(stream, peer, Transport::Tcp, IDLE).await?
        };
        self.spawn(serving);
        let mut flows = self.flows.lock();
        flows.retain(|_, flow| !flow.is_closed());
        flows.insert(key, flow.clone());
        Ok(flow)
    }

    /// A connection's flow, and the future that serves it until it closes.
    async fn open(
        self: &Arc<Self>,
        stream: impl AsyncRead + AsyncWrite + Send + 'static,
        peer: SocketAddr,
        transport: Transport,
        first: Duration,
    ) -> io::Result<(Flow, tidegate_model::port::BoxFuture<io::Result<()>>)> {
        let ((raw, mut written), (typed, mut sent)) = (mpsc::channel(OUTGOING_MAX), mpsc::channel(OUTGOING_MAX));
        #[expect(clippy::disallowed_methods, reason = "rsipstack asks for this receiver, and nothing is ever sent to it")]
        let unused = mpsc::unbounded_channel().1;
        let connection = ChannelConnection::create_connection_bounded(unused, typed, address(peer, transport), None).await;
        let connection = connection.map_err(|error| io::Error::other(error.to_string()))?.into();
        let flow = Flow { peer, transport, connection, writer: Writer::Stream(raw) };
        let ((reader, mut writer), stack, own) = (tokio::io::split(stream), Arc::clone(self), flow.clone());
        let serving = async move {
            let mut reading = std::pin::pin!(stack.read_stream(reader, &own, first));
            let mut is_over = false;
            // What is queued when the reader ends is still written: it may be the reason.
            while !(is_over && written.is_empty() && sent.is_empty()) {
                let bytes = tokio::select! {
                    biased;
                    Some(TransportEvent::Incoming(message, ..)) = sent.recv() => message.to_bytes(),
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
        Ok((flow, Box::pin(serving)))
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
                    self.receive(message, flow).await;
                    until = tokio::time::Instant::now() + IDLE;
                    continue;
                }
            } else if buffer.len() > BYTES_MAX {
                return Ok(());
            }
            buffer.reserve(2_048);
            match tokio::time::timeout_at(until, reader.read_buf(&mut buffer)).await {
                Ok(read) if read.as_ref().is_ok_and(|length| *length > 0) => {}
                Err(_) if matches!(&flow.writer, Writer::Stream(sender) if sender.strong_count() > 1) => until += IDLE,
                _ => return Ok(()),
            }
        }
    }
}
