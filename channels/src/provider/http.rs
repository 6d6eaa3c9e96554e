//! Calls to providers: HTTPS with time limits, bounded answers, and one question answered exactly: may the provider have it?
//!
//! A call whose connection was never made can be tried again without a thought; one that broke later may have been carried out,
//! and only the channel's promise says what to do then. Redirects are not followed. It refuses to know what is called, and no
//! URL (which holds tokens) ever stands in an error.

use axum::body::Bytes;
use axum::http::{HeaderMap, Request, Response, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use std::time::Duration;
use tidegate_http::Egress;
use tidegate_http::client::{self, Client};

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
    client: Client,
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
        Self::within(patience, Egress::default())
    }

    /// As [`Self::new`], and it connects only where `egress` allows.
    pub(crate) fn within(patience: Duration, egress: Egress) -> Self {
        Self { client: Client::within(patience / 2, egress), patience }
    }

    /// Calls and reads the whole answer, of at most `bytes_max` bytes.
    ///
    /// # Errors
    /// [`NoAnswer`]; an answer past the limit is [`NoAnswer::Unknown`]: the call was carried out.
    pub async fn call(&self, request: Request<Full<Bytes>>, bytes_max: usize) -> Result<Answered, NoAnswer> {
        let (head, body) = self.client.fetch(request, bytes_max, self.patience).await.map_err(no_answer)?.into_parts();
        Ok(Answered { status: head.status, headers: head.headers, body })
    }

    /// Calls and gives the answer's body as it comes.
    ///
    /// # Errors
    /// [`NoAnswer`].
    pub async fn open(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, NoAnswer> {
        let late = |_| NoAnswer::Unknown { why: format!("timed out after {} ms", self.patience.as_millis()) };
        tokio::time::timeout(self.patience, self.client.open(request)).await.map_err(late)?.map_err(no_answer)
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
    let length = format!("; filelength={}", bytes.len());
    let (content_type, body) = multipart(&[], (field, name, &length), media_type, bytes);
    made(Request::post(url).header(header::CONTENT_TYPE, content_type), body)
}

/// The content type and the body of a form with one file. `parameters` end the file's `Content-Disposition`.
pub(crate) fn multipart(
    fields: &[(String, String)],
    (field, name, parameters): (&str, &str, &str),
    media_type: &str,
    bytes: &[u8],
) -> (String, Vec<u8>) {
    let boundary = format!("tidegate-{:032x}", crate::ids::derive("tidegate/boundary/1", &[name.as_bytes(), bytes]));
    let plain = |name: &str| name.replace(|c: char| c == '"' || c == '\\' || c.is_control(), "_");
    let part = |field: &str| format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{}\"", plain(field));
    let texts: String = fields.iter().map(|(field, value)| format!("{}\r\n\r\n{value}\r\n", part(field))).collect();
    let head = format!("{texts}{}; filename=\"{}\"{parameters}\r\nContent-Type: {media_type}\r\n\r\n", part(field), plain(name));
    let body = [head.as_bytes(), bytes, format!("\r\n--{boundary}--\r\n").as_bytes()].concat();
    (format!("multipart/form-data; boundary={boundary}"), body)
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

/// A provider's text without the secrets that it may quote, plain or as they were sent in a URL.
pub(crate) fn redact<'s>(text: &str, secrets: impl IntoIterator<Item = &'s str>) -> String {
    secrets.into_iter().filter(|secret| !secret.is_empty()).fold(text.to_owned(), |text, secret| {
        let encoded = percent_encoding::utf8_percent_encode(secret, percent_encoding::NON_ALPHANUMERIC).to_string();
        text.replace(&encoded, "***").replace(secret, "***")
    })
}

fn no_answer(error: client::Error) -> NoAnswer {
    match error {
        client::Error::NotSent(why) => NoAnswer::NotSent { why },
        client::Error::Broken(why) => NoAnswer::Unknown { why },
    }
}
