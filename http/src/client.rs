//! The HTTP client under the rim: TLS by the system's certificates, and a road to servers in memory for tests.
//!
//! Connections are kept and shared. It refuses to know what is asked.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::Full;
use hyper::Uri;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Bytes of an answer's head.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// How long an idle connection is kept.
const IDLE: Duration = Duration::from_secs(30);

pub(crate) type Asker = Client<HttpsConnector<Road>, Full<Bytes>>;

/// The system's certificates, read once a process.
static TLS: LazyLock<rustls::ClientConfig> = LazyLock::new(|| {
    let mut roots = rustls::RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (_added, ignored) = roots.add_parsable_certificates(found.certs);
    if ignored > 0 || !found.errors.is_empty() {
        tracing::warn!(ignored, errors = found.errors.len(), "ignoring unreadable system CA certificates");
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    match rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions() {
        Ok(builder) => builder.with_root_certificates(roots).with_no_client_auth(),
        // The provider is compiled in, and serves both versions.
        Err(error) => unreachable!("ring serves no version of TLS: {error}"),
    }
});

/// A client that gives up a connection after `connect`.
pub(crate) fn asker(road: Road) -> Asker {
    let https = HttpsConnectorBuilder::new().with_tls_config(TLS.clone()).https_or_http().enable_http1().wrap_connector(road);
    Client::builder(TokioExecutor::new())
        .pool_idle_timeout(IDLE)
        .pool_timer(TokioTimer::new())
        .http1_max_buf_size(HEAD_BYTES_MAX)
        .build(https)
}

/// A way to a server.
#[derive(Clone)]
pub(crate) enum Road {
    /// By its address.
    Net(HttpConnector),
    /// To one in this process, whatever the address says.
    #[cfg(feature = "standin")]
    Memory(tokio::sync::mpsc::Sender<tokio::io::DuplexStream>),
}

impl Road {
    pub(crate) fn net(connect: Duration) -> Self {
        let mut http = HttpConnector::new();
        http.enforce_http(false);
        http.set_nodelay(true);
        http.set_connect_timeout(Some(connect));
        Self::Net(http)
    }
}

trait Both: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Both for T {}

/// One connection, of either kind.
pub(crate) struct Stream(Box<dyn Both>);

impl tower::Service<Uri> for Road {
    type Response = TokioIo<Stream>;
    type Error = Box<dyn std::error::Error + Send + Sync>;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        match self {
            Self::Net(http) => http.poll_ready(context).map_err(Into::into),
            #[cfg(feature = "standin")]
            Self::Memory(_) => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        match self {
            Self::Net(http) => {
                let connected = http.call(uri);
                Box::pin(async move { Ok(TokioIo::new(Stream(Box::new(connected.await?.into_inner())))) })
            }
            #[cfg(feature = "standin")]
            Self::Memory(server) => {
                let server = server.clone();
                Box::pin(async move {
                    let (ours, theirs) = tokio::io::duplex(64 << 10);
                    server.send(theirs).await.map_err(|_| io::Error::from(io::ErrorKind::ConnectionRefused))?;
                    Ok(TokioIo::new(Stream(Box::new(ours))))
                })
            }
        }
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
