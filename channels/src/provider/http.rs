//! Calls to providers: HTTPS with time limits, bounded answers, and one question answered exactly: may the provider have it?
//!
//! A call whose connection was never made can be tried again without a thought; one that broke later may have been carried out,
//! and only the channel's promise says what to do then. Redirects are not followed. It refuses to know what is called, and no
//! URL (which holds tokens) ever stands in an error.

use axum::body::Bytes;
use axum::http::{HeaderMap, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// Bytes of an answer's head.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// How long an idle connection is kept.
const IDLE: Duration = Duration::from_secs(30);

/// What an operator is told when no HTTPS call can succeed.
pub(super) const NO_CA_CERTIFICATES: &str =
    "no CA certificates were found, so HTTPS calls fail; install the ca-certificates package or set SSL_CERT_FILE, then restart";

/// The system's certificates, read once a process and not once an account.
static ROOTS: LazyLock<Arc<rustls::RootCertStore>> = LazyLock::new(|| {
    let mut roots = rustls::RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (_added, ignored) = roots.add_parsable_certificates(found.certs);
    if ignored > 0 || !found.errors.is_empty() {
        tracing::warn!(ignored, errors = found.errors.len(), "some system CA certificates could not be read and are not used");
    }
    Arc::new(roots)
});

pub(super) fn has_ca_certificates() -> bool {
    !ROOTS.is_empty()
}

static TLS: LazyLock<rustls::ClientConfig> = LazyLock::new(|| {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    match rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions() {
        Ok(builder) => builder.with_root_certificates(Arc::clone(&ROOTS)).with_no_client_auth(),
        // The provider is compiled in, and serves both versions.
        Err(error) => unreachable!("ring serves no version of TLS: {error}"),
    }
});

/// Why a call has no answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NoAnswer {
    /// Nothing reached the provider.
    #[error("cannot connect to the provider: {why}")]
    NotSent {
        /// What failed.
        why: String,
    },
    /// The provider may have carried it out.
    #[error("no response from the provider: {why}")]
    Unknown {
        /// What failed.
        why: String,
    },
    /// The request cannot be made: a fault of the configuration.
    #[error("cannot build the request; check the account's settings: {why}")]
    Malformed {
        /// What is wrong.
        why: String,
    },
}

/// A client for one provider. Cheap to clone; connections are shared.
#[derive(Clone)]
pub struct Caller {
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
    patience: Duration,
}

/// A whole answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answered {
    /// The status.
    pub status: StatusCode,
    /// The headers.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
}

impl Caller {
    /// A client that gives a call up after `patience`.
    pub fn new(patience: Duration) -> Self {
        let mut http = HttpConnector::new();
        http.enforce_http(false);
        http.set_nodelay(true);
        http.set_connect_timeout(Some(patience / 2));
        let https = HttpsConnectorBuilder::new().with_tls_config(TLS.clone()).https_or_http().enable_http1().wrap_connector(http);
        let client = Client::builder(TokioExecutor::new())
            .pool_idle_timeout(IDLE)
            .pool_timer(TokioTimer::new())
            .http1_max_buf_size(HEAD_BYTES_MAX)
            .build(https);
        Self { client, patience }
    }

    /// Calls and reads the whole answer, of at most `bytes_max` bytes.
    ///
    /// # Errors
    /// [`NoAnswer`]; an answer past the limit is [`NoAnswer::Unknown`]: the call was carried out.
    pub async fn call(&self, request: Request<Full<Bytes>>, bytes_max: usize) -> Result<Answered, NoAnswer> {
        let whole = async {
            let (head, body) = self.begin(request).await?.into_parts();
            let body = Limited::new(body, bytes_max).collect().await.map_err(|error| unknown(&*error))?;
            Ok(Answered { status: head.status, headers: head.headers, body: body.to_bytes() })
        };
        tokio::time::timeout(self.patience, whole).await.unwrap_or_else(|_| Err(self.late()))
    }

    /// Calls and gives the answer's body as it comes.
    ///
    /// # Errors
    /// [`NoAnswer`].
    pub async fn open(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, NoAnswer> {
        tokio::time::timeout(self.patience, self.begin(request)).await.unwrap_or_else(|_| Err(self.late()))
    }

    async fn begin(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, NoAnswer> {
        if request.uri().scheme_str() == Some("https") && !has_ca_certificates() {
            return Err(NoAnswer::NotSent { why: NO_CA_CERTIFICATES.to_owned() });
        }
        self.client
            .request(request)
            .await
            .map_err(|error| if error.is_connect() { NoAnswer::NotSent { why: chain(&error) } } else { unknown(&error) })
    }

    fn late(&self) -> NoAnswer {
        NoAnswer::Unknown { why: format!("timed out after {} ms", self.patience.as_millis()) }
    }
}

/// A GET.
///
/// # Errors
/// [`NoAnswer::Malformed`] when the URL is none.
pub fn get(url: &str) -> Result<Request<Full<Bytes>>, NoAnswer> {
    made(Request::get(url), Vec::new())
}

/// A POST of JSON.
///
/// # Errors
/// As [`get`].
pub fn post_json(url: &str, body: &serde_json::Value) -> Result<Request<Full<Bytes>>, NoAnswer> {
    made(Request::post(url).header(header::CONTENT_TYPE, "application/json"), body.to_string().into_bytes())
}

/// A POST of one file as `multipart/form-data`. The boundary is taken from the content's length and name: it must not stand in
/// the content, which a random-looking line of 40 characters does not by accident, and whoever plans it harms his own file.
///
/// # Errors
/// As [`get`].
pub fn post_file(url: &str, field: &str, name: &str, media_type: &str, bytes: &[u8]) -> Result<Request<Full<Bytes>>, NoAnswer> {
    let boundary = format!("tidegate-{:032x}", crate::ids::derive("tidegate/boundary/1", &[name.as_bytes(), bytes]));
    let plain: String = name.chars().map(|c| if c == '"' || c == '\\' || c.is_control() { '_' } else { c }).collect();
    let mut body = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"{field}\"; filename=\"{plain}\"; filelength={}\r\n\
         Content-Type: {media_type}\r\n\r\n",
        bytes.len()
    )
    .into_bytes();
    body.extend_from_slice(bytes);
    body.extend_from_slice(format!("\r\n--{boundary}--\r\n").as_bytes());
    made(Request::post(url).header(header::CONTENT_TYPE, format!("multipart/form-data; boundary={boundary}")), body)
}

/// A request as it was begun, with this body and our name.
///
/// # Errors
/// As [`get`].
pub fn made(builder: axum::http::request::Builder, body: Vec<u8>) -> Result<Request<Full<Bytes>>, NoAnswer> {
    let builder = builder.header(header::USER_AGENT, concat!("tidegate/", env!("CARGO_PKG_VERSION")));
    // The error names the part that is wrong, never the URL.
    builder.body(Full::new(Bytes::from(body))).map_err(|error| NoAnswer::Malformed { why: error.to_string() })
}

fn unknown(error: &(dyn std::error::Error + 'static)) -> NoAnswer {
    NoAnswer::Unknown { why: chain(error) }
}

/// An error with its causes. None of hyper's names a URL.
fn chain(error: &(dyn std::error::Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        text.push_str(": ");
        text.push_str(&inner.to_string());
        cause = inner.source();
    }
    text
}
