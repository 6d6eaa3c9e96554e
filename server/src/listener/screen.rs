//! The cheapest refusal: an overloaded node answers a new visitor's first request right after `accept`.
//!
//! No task or HTTP state is created for it. Only a whole, anonymous `POST /v1/web/sessions` qualifies. Anything else is left unread
//! for the router, whose handler asks admission control too.

use serde::Deserialize;
use serde::de::IgnoredAny;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use tidegate_channels::internal::Inboxes;
use tidegate_channels::problem::Problem;
use tidegate_router::admission::Admission;

/// A longer request takes the usual way.
const REQUEST_BYTES_MAX: usize = 4_096;

/// A request for a session that cannot belong to an open contact.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewVisitor<'a> {
    inbox: &'a str,
    #[serde(rename = "name")]
    _name: Option<IgnoredAny>,
}

/// What became of a new, non-blocking connection.
pub(super) enum Screened {
    Passed(TcpStream),
    /// It has sent nothing yet.
    Silent(TcpStream),
    /// It was refused, or has failed.
    Closed,
}

/// See the module head.
pub struct Screen {
    admission: Arc<Admission>,
    inboxes: Arc<Inboxes>,
}

impl Screen {
    pub fn new(admission: Arc<Admission>, inboxes: Arc<Inboxes>) -> Self {
        Self { admission, inboxes }
    }

    /// Refuses the connection if its request has arrived and admission control would refuse it.
    pub(super) fn pass(&self, stream: TcpStream) -> Screened {
        if self.admission.is_limiting() { self.examine(stream).unwrap_or(Screened::Closed) } else { Screened::Passed(stream) }
    }

    fn examine(&self, mut stream: TcpStream) -> io::Result<Screened> {
        let mut bytes = [0; REQUEST_BYTES_MAX];
        let length = match stream.peek(&mut bytes) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(Screened::Silent(stream)),
            length => length?,
        };
        let inbox = inbox_of(&bytes[..length]).and_then(|name| self.inboxes.account(name));
        let Some(retry_after) = inbox.and_then(|(tenant, account)| self.admission.refuse_early(tenant, account)) else {
            return Ok(Screened::Passed(stream));
        };
        let body = serde_json::to_string(&Problem::busy(retry_after)).unwrap_or_default();
        // Any origin may read this: it holds nothing but the delay.
        let response = format!(
            "HTTP/1.1 503 Service Unavailable\r\ncontent-type: {}\r\nretry-after: {}\r\naccess-control-allow-origin: *\r\n\
             cache-control: no-store\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            super::PROBLEM_JSON,
            retry_after.0.div_ceil(1_000),
            body.len()
        );
        // Closing a socket with unread bytes would reset it.
        stream.read_exact(&mut bytes[..length])?;
        stream.write_all(response.as_bytes())?;
        Ok(Screened::Closed)
    }
}

/// The inbox, if these bytes are exactly one request of a new visitor.
fn inbox_of(bytes: &[u8]) -> Option<&str> {
    let mut headers = [httparse::EMPTY_HEADER; 48];
    let mut request = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(head) = request.parse(bytes).ok()? else { return None };
    let length = request.headers.iter().find(|header| header.name.eq_ignore_ascii_case("content-length"))?;
    let length: usize = std::str::from_utf8(length.value).ok()?.parse().ok()?;
    let is_session = (request.method, request.path) == (Some("POST"), Some("/v1/web/sessions")) && bytes.len() - head == length;
    is_session.then(|| serde_json::from_slice::<NewVisitor<'_>>(&bytes[head..]).ok()).flatten().map(|visitor| visitor.inbox)
}

#[cfg(test)]
mod tests {
    use super::inbox_of;

    fn request(line: &str, body: &str) -> String {
        format!("{line} HTTP/1.1\r\nhost: a\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    }

    #[test]
    fn only_a_whole_request_of_a_new_visitor_is_screened() {
        let whole = request("POST /v1/web/sessions", r#"{"name":"王","inbox":"shop"}"#);
        assert_eq!(inbox_of(whole.as_bytes()), Some("shop"));
        assert!((0..whole.len()).all(|cut| inbox_of(&whole.as_bytes()[..cut]).is_none()));
        for other in [
            whole.repeat(2),
            request("POST /v1/web/messages", r#"{"inbox":"shop"}"#),
            request("PUT /v1/web/sessions", r#"{"inbox":"shop"}"#),
            request("POST /v1/web/sessions", r#"{"inbox":"shop","visitor":"0123456789abcdef"}"#),
            request("POST /v1/web/sessions", r#"{"inbox":"shop","identity":"a.b.c"}"#),
        ] {
            assert_eq!(inbox_of(other.as_bytes()), None, "{other}");
        }
    }
}
