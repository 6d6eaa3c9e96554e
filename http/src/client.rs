//! The outbound HTTP client: pooled connections, TLS with the system's certificates, no redirects.
//!
//! [`Client::public_only`] is for URLs that API users choose. It checks the address that is really connected to, so a name
//! cannot change between the check and the call (DNS rebinding). No error contains a URL, because URLs hold tokens.

use crate::Egress;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::{Request, Response, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::mpsc;

/// Bytes of a response's head.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// How long an idle connection is kept.
const IDLE: Duration = Duration::from_secs(30);

/// What an operator is told when no HTTPS call can succeed.
pub const NO_CA_CERTIFICATES: &str =
    "no CA certificates were found, so HTTPS calls fail; install the ca-certificates package or set SSL_CERT_FILE, then restart";

static ROOTS: LazyLock<Arc<rustls::RootCertStore>> = LazyLock::new(|| {
    let mut roots = rustls::RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (_added, ignored) = roots.add_parsable_certificates(found.certs);
    if ignored > 0 || !found.errors.is_empty() {
        tracing::warn!(ignored, errors = found.errors.len(), "some system CA certificates could not be read and are not used");
    }
    Arc::new(roots)
});

/// Whether the system has any CA certificate.
pub fn has_ca_certificates() -> bool {
    !ROOTS.is_empty()
}

/// TLS settings that trust the system's certificates.
pub fn tls() -> rustls::ClientConfig {
    let provider = tls_provider();
    match rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions() {
        Ok(builder) => builder.with_root_certificates(Arc::clone(&ROOTS)).with_no_client_auth(),
        Err(error) => unreachable!("ring supports TLS 1.2 and 1.3: {error}"),
    }
}

/// Why a call has no response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Nothing was sent, so a retry is safe.
    #[error("{0}")]
    NotSent(String),
    /// The server may have acted on the request.
    #[error("{0}")]
    Broken(String),
}

/// A connection pool. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Client(hyper_util::client::legacy::Client<HttpsConnector<Connector>, Full<Bytes>>);

impl Client {
    /// A client for addresses that the operator configured. It gives up connecting after `connect`.
    pub fn new(connect: Duration) -> Self {
        Self::within(connect, Egress::default())
    }

    /// A client that refuses loopback, private and link-local addresses.
    pub fn public_only(connect: Duration) -> Self {
        Self::within(connect, Egress::public_only())
    }

    /// A client that connects only where `egress` allows.
    pub fn within(connect: Duration, egress: Egress) -> Self {
        Self::over(Connector::network(connect, egress))
    }

    /// A client whose connections all go to a server in this process, for tests in virtual time.
    pub fn in_memory(server: mpsc::Sender<DuplexStream>) -> Self {
        Self::over(Connector::Memory(server))
    }

    fn over(connector: Connector) -> Self {
        let https = HttpsConnectorBuilder::new().with_tls_config(tls()).https_or_http().enable_http1().wrap_connector(connector);
        let mut builder = hyper_util::client::legacy::Client::builder(TokioExecutor::new());
        Self(builder.pool_idle_timeout(IDLE).pool_timer(TokioTimer::new()).http1_max_buf_size(HEAD_BYTES_MAX).build(https))
    }

    /// Sends a request and gives the body as it arrives. The caller limits time and size.
    pub async fn open(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, Error> {
        if request.uri().scheme_str() == Some("https") && !has_ca_certificates() {
            return Err(Error::NotSent(NO_CA_CERTIFICATES.to_owned()));
        }
        let response = self.0.request(request).await;
        response.map_err(|error| if error.is_connect() { Error::NotSent(chain(&error)) } else { Error::Broken(chain(&error)) })
    }

    /// Sends a request and reads a whole response of at most `bytes_max` bytes within `time`.
    pub async fn fetch(&self, request: Request<Full<Bytes>>, bytes_max: usize, time: Duration) -> Result<Response<Bytes>, Error> {
        let whole = async {
            let (head, body) = self.open(request).await?.into_parts();
            let body = Limited::new(body, bytes_max).collect().await.map_err(|error| Error::Broken(chain(&*error)))?;
            Ok(Response::from_parts(head, body.to_bytes()))
        };
        let late = |_| Err(Error::Broken(format!("timed out after {} ms", time.as_millis())));
        tokio::time::timeout(time, whole).await.unwrap_or_else(late)
    }
}

fn chain(error: &(dyn std::error::Error + 'static)) -> String {
    let causes: Vec<_> = std::iter::successors(Some(error), |error| error.source()).map(ToString::to_string).collect();
    causes.join(": ")
}

/// Whether a URL's host is a private address or `localhost`. Other names are judged when they are resolved.
pub fn is_private_host(host: &str) -> bool {
    let literal = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    literal.is_ok_and(is_private) || host.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("localhost"))
}

/// Whether an address is not one of the public internet. Source: the IANA special-purpose address registries.
pub(crate) fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => private_v4(ip),
        IpAddr::V6(ip) => private_v6(ip),
    }
}

fn private_v4(ip: Ipv4Addr) -> bool {
    let [a, b, c, _] = ip.octets();
    matches!(
        (a, b, c),
        (0 | 10 | 127, ..)
            | (100, 64..=127, _)
            | (169, 254, _)
            | (172, 16..=31, _)
            | (192, 168, _)
            | (192, 0, 0 | 2)
            | (192, 88, 99)
            | (198, 18..=19, _)
            | (198, 51, 100)
            | (203, 0, 113)
            | (224..=255, ..)
    )
}

fn private_v6(ip: Ipv6Addr) -> bool {
    let segments = ip.segments();
    // Those that carry an IPv4 address are judged by it: mapped, NAT64, 6to4.
    let embedded = match segments {
        [0, 0, 0, 0, 0, 0xffff | 0, high, low] | [0x64, 0xff9b, 0, 0, 0, 0, high, low] => Some((high, low)),
        [0x2002, high, low, ..] => Some((high, low)),
        _ => None,
    };
    if let Some((high, low)) = embedded {
        let [a, b] = high.to_be_bytes();
        let [c, d] = low.to_be_bytes();
        return private_v4(Ipv4Addr::new(a, b, c, d));
    }
    // Global unicast is 2000::/3; of it, documentation and the protocol assignments are not.
    segments[0] & 0xe000 != 0x2000
        || (segments[0] == 0x2001 && (segments[1] < 0x200 || segments[1] == 0xdb8))
        || (segments[0] == 0x3fff && segments[1] < 0x1000)
}

/// The system's resolver.
#[derive(Clone)]
struct Resolver(Egress);

impl tower::Service<Name> for Resolver {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let egress = self.0.clone();
        Box::pin(async move { egress.resolve(name.as_str(), 0).await.map(Vec::into_iter) })
    }
}

#[derive(Clone)]
enum Connector {
    Network { http: HttpConnector<Resolver>, egress: Egress },
    Memory(mpsc::Sender<DuplexStream>),
}

impl Connector {
    fn network(connect: Duration, egress: Egress) -> Self {
        let mut http = HttpConnector::new_with_resolver(Resolver(egress.clone()));
        http.enforce_http(false);
        http.set_nodelay(true);
        http.set_connect_timeout(Some(connect));
        Self::Network { http, egress }
    }
}

trait Both: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Both for T {}

/// One connection, of either kind.
struct Stream(Box<dyn Both>);

impl tower::Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = Box<dyn std::error::Error + Send + Sync>;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let connector = self.clone();
        Box::pin(async move {
            let stream: Box<dyn Both> = match connector {
                Self::Network { mut http, egress } => {
                    // An IP address in the URL never reaches the resolver.
                    egress.check_host(uri.host().unwrap_or_default())?;
                    Box::new(http.call(uri).await?.into_inner())
                }
                Self::Memory(server) => {
                    let (ours, theirs) = tokio::io::duplex(64 << 10);
                    server.send(theirs).await.map_err(|_| io::Error::from(io::ErrorKind::ConnectionRefused))?;
                    Box::new(ours)
                }
            };
            Ok(TokioIo::new(Stream(stream)))
        })
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}

/// The cryptography of every TLS connection.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but the other provider needs a second C build")]
pub fn tls_provider() -> Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::ring::default_provider().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_public_only_client_does_not_connect_to_this_machine() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        listener.set_nonblocking(true).expect("non-blocking");
        let (port, time) = (listener.local_addr().expect("an address").port(), Duration::from_secs(30));
        // The resolver turns the last form into 127.0.0.1.
        for host in ["127.0.0.1", "localhost", "127.1"] {
            let request = Request::get(format!("http://{host}:{port}/")).body(Full::default()).expect("a request");
            let result = Client::public_only(time).fetch(request, 1, time).await;
            assert!(matches!(&result, Err(Error::NotSent(why)) if why.contains("private")), "{host}: {result:?}");
        }
        assert!(listener.accept().is_err(), "nothing connected");
    }
}
