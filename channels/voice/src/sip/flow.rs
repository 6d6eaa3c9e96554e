//! A [`Flow`] is the path to one peer, and a [`Target`] is a configured place to open one to.

use super::message::{self, Message};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tidegate_channels::channel::Egress;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;

pub(super) const PING: &[u8] = b"\r\n\r\n";
/// A NAT forgets a silent path after half a minute.
pub(super) const KEEP_ALIVE: Duration = Duration::from_secs(25);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Transport {
    Udp,
    Tcp,
    Tls,
}

impl Transport {
    pub(super) const fn default_port(self) -> u16 {
        if matches!(self, Self::Tls) { 5_061 } else { 5_060 }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
            Self::Tls => "tls",
        }
    }
}

/// Where requests go: a SIP URI from the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Target {
    pub uri: String,
    pub host: String,
    pub port: u16,
    pub transport: Transport,
    /// Without them, the system's are trusted.
    pub authorities: Option<Authorities>,
    pub egress: Egress,
    /// What URIs name in place of the host, which is then an outbound proxy.
    pub domain: Option<String>,
}

/// The certificates that a TLS server's must be signed by.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Authorities(Arc<[CertificateDer<'static>]>);

impl Authorities {
    pub(crate) fn parse(pem: &[u8]) -> Option<Self> {
        let found = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().ok();
        found.filter(|found| !found.is_empty()).map(|found| Self(found.into()))
    }

    pub(super) fn client(&self) -> io::Result<rustls::ClientConfig> {
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(self.0.iter().cloned());
        let builder = rustls::ClientConfig::builder_with_provider(tidegate_http::client::tls_provider());
        Ok(builder
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .with_root_certificates(roots)
            .with_no_client_auth())
    }
}

impl Target {
    pub(crate) fn parse(uri: &str, egress: &Egress) -> Option<Self> {
        let named = message::parameter(uri, "transport").map(str::to_ascii_lowercase);
        let transport = match (message::scheme(uri)?.as_str(), named.as_deref()) {
            ("sip", None | Some("udp")) => Transport::Udp,
            ("sip", Some("tcp")) => Transport::Tcp,
            ("sip", Some("tls")) | ("sips", None | Some("tcp" | "tls")) => Transport::Tls,
            _ => return None,
        };
        let (host, port) = message::host(uri)?;
        let port = port.unwrap_or(transport.default_port());
        Some(Self {
            uri: uri.to_owned(),
            host: host.to_owned(),
            port,
            transport,
            authorities: None,
            egress: egress.clone(),
            domain: None,
        })
    }

    /// The URI of the server itself.
    pub(crate) fn request_uri(&self) -> String {
        let Some(domain) = &self.domain else { return self.uri.clone() };
        let kept = self.uri.split(';').skip(1).filter(|parameter| *parameter != "lr");
        [self.uri.split(':').next().unwrap_or_default(), ":", domain].into_iter().chain(kept.flat_map(|kept| [";", kept])).collect()
    }

    /// The URI of a user at this server.
    pub(crate) fn with_user(&self, user: &str) -> String {
        let uri = self.request_uri();
        let (scheme, rest) = uri.split_once(':').unwrap_or_default();
        format!("{scheme}:{}@{}", message::escape_user(user), rest.rsplit('@').next().unwrap_or_default())
    }

    /// The same without parameters, for From and To.
    pub(crate) fn address_of(&self, user: &str) -> String {
        self.with_user(user).split(';').next().unwrap_or_default().to_owned()
    }
}

/// Sees every message of a listener, repeats included.
pub(crate) trait Tap: Send + Sync {
    /// It is asked for each message, so it must be cheap.
    fn is_on(&self) -> bool;

    /// It must not block.
    fn message(&self, is_sent: bool, peer: SocketAddr, transport: Transport, message: &Message);
}

#[derive(Clone)]
pub(super) enum Writer {
    Datagrams(Arc<UdpSocket>),
    /// With its target, if we opened it.
    Stream(mpsc::Sender<Vec<u8>>, Option<Arc<Target>>),
    /// Through another node, which the peer knows by this address.
    Tunnel(mpsc::Sender<Vec<u8>>, SocketAddr),
}

/// The path to one peer. What returns along it also passes a NAT.
#[derive(Clone)]
pub(crate) struct Flow {
    pub peer: SocketAddr,
    pub transport: Transport,
    pub(super) writer: Writer,
    pub(super) tap: Arc<OnceLock<Arc<dyn Tap>>>,
}

impl Flow {
    pub(crate) fn is_tunnel(&self) -> bool {
        matches!(self.writer, Writer::Tunnel(..))
    }

    /// What cannot be queued is lost, like a packet.
    pub(crate) fn write(&self, bytes: &[u8]) {
        if let Some(tap) = self.tap()
            && let Some(message) = Message::read(bytes)
        {
            tap.message(true, self.peer, self.transport, &message);
        }
        match &self.writer {
            // Tokio's `try_send_to` fails on a socket that it has not polled yet.
            Writer::Datagrams(socket) => drop(socket2::SockRef::from(socket).send_to(bytes, &self.peer.into())),
            Writer::Stream(sender, _) | Writer::Tunnel(sender, _) => drop(sender.try_send(bytes.to_vec())),
        }
    }

    pub(super) fn tap(&self) -> Option<&Arc<dyn Tap>> {
        self.tap.get().filter(|tap| tap.is_on())
    }

    pub(crate) fn keep_alive(&self) {
        self.write(PING);
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(&self.writer, Writer::Stream(sender, _) | Writer::Tunnel(sender, _) if sender.is_closed())
    }

    pub(super) async fn closed(&self) {
        match &self.writer {
            Writer::Datagrams(_) => std::future::pending().await,
            Writer::Stream(sender, _) | Writer::Tunnel(sender, _) => sender.closed().await,
        }
    }

    /// Where the responses go to a request that came on this flow. The host is always the same.
    pub(super) fn for_responses(&self, request: &Message) -> Self {
        let mut flow = self.clone();
        if matches!(self.writer, Writer::Datagrams(_)) {
            flow.peer.set_port(request.response_port(self.peer));
        }
        flow
    }

    /// The peer's host, in the form in which address lists have it.
    pub(crate) fn host(&self) -> IpAddr {
        self.peer.ip().to_canonical()
    }
}
