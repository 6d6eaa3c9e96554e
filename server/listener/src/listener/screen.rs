//! The cheapest refusals: an overloaded node answers a visitor's request for a session or a socket before the router sees it.
//!
//! [`Screen::pass`] reads a plain connection's first request right after `accept`, so that no task or HTTP state is created for it.
//! [`Screen::check`] gets every other request: later ones, those under TLS, and those that arrive in pieces. Both refuse only an
//! anonymous visitor who has no open contact. The rest go to their handlers, which ask admission control too.
//!
//! It also answers for an inbox's waiting line, and counts the visitors whom that line has called.

use super::PROBLEM_JSON;
use super::connection::{Client, FirstRead};
use super::socket::send_last;
use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, Version, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::borrow::Cow;
use std::io::{self, Read};
use std::net::TcpStream;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_channels::{Inboxes, derive_accept_key, ids, percent_decode_str, problem};
use tidegate_model::{ConversationId, Millis};
use tidegate_router::admission::Admission;
use tidegate_router::node::Cells;

/// A longer request takes the usual way.
const REQUEST_BYTES_MAX: usize = 4_096;
const SESSIONS: &str = "/v1/web/sessions";
const SOCKET: &str = "/v1/web/ws";
const WAITING_LINE: &str = "/v1/web/waiting_line";
/// The end of a socket's address, if a waiting line has called the visitor.
const CALLED: &str = "&called=1";
/// A WebSocket's close frame with the code 1013, "try again later".
const TRY_LATER: [u8; 4] = [0x88, 2, 0x03, 0xF5];

/// An anonymous visitor, as a request names them. A signed-in one may have several conversations, which only the handler can find.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Visitor<'a> {
    #[serde(borrow)]
    inbox: Cow<'a, str>,
    #[serde(borrow, rename = "visitor")]
    id: Option<&'a str>,
    #[serde(skip)]
    conversation: Option<ConversationId>,
    #[serde(rename = "name")]
    _name: Option<IgnoredAny>,
}

/// What a connection's first request asks for.
#[derive(Debug, PartialEq)]
enum Wanted<'a> {
    Session,
    Socket { target: &'a str, key: &'a [u8] },
}

/// What became of a new, non-blocking connection.
pub(super) enum Screened {
    Passed(TcpStream, FirstRead),
    /// It has sent nothing yet.
    Silent(TcpStream),
    /// It was refused, or has failed.
    Closed,
}

/// See the module head.
#[derive(Clone)]
pub struct Screen {
    admission: Arc<Admission>,
    inboxes: Arc<Inboxes>,
    cells: Option<Cells>,
}

/// Lets a screen look for open contacts, without which it passes every returning visitor.
pub fn screen_with_cells(screen: Screen, cells: Cells) -> Screen {
    Screen { cells: Some(cells), ..screen }
}

impl Screen {
    /// Screens the visitors of these inboxes.
    pub fn new(admission: Arc<Admission>, inboxes: Arc<Inboxes>) -> Self {
        Self { admission, inboxes, cells: None }
    }

    /// Refuses the connection if its request has arrived and admission control would refuse it.
    pub(super) fn pass(&self, stream: TcpStream) -> Screened {
        if self.admission.is_limiting() {
            self.examine(stream).unwrap_or(Screened::Closed)
        } else {
            Screened::Passed(stream, FirstRead::default())
        }
    }

    /// Answers a request that admission control would refuse, and hands any other back.
    pub(super) async fn check(&self, request: Request, client: &Client) -> ControlFlow<Response, Request> {
        if client.take_screened() {
            return Continue(request);
        }
        if let Some(response) = self.waiting_line(&request) {
            return Break(response);
        }
        if let Some(target) = request.uri().path_and_query() {
            self.count_if_called(target.as_str());
        }
        if !self.admission.is_limiting() {
            return Continue(request);
        }
        let is_short = request.body().size_hint().upper().is_some_and(|length| length <= REQUEST_BYTES_MAX as u64);
        if request.method() == Method::POST && request.uri().path() == SESSIONS && is_short {
            let (parts, body) = request.into_parts();
            // The handler reports a broken body as an empty one.
            let body = to_bytes(body, REQUEST_BYTES_MAX).await.unwrap_or_default();
            let refusal = serde_json::from_slice(&body).ok().and_then(|visitor| self.refuse(&visitor));
            return match refusal {
                Some(retry_after) => Break(busy(retry_after)),
                None => Continue(Request::from_parts(parts, Body::from(body))),
            };
        }
        match self.refuse_upgrade(&request, client) {
            Some(response) => Break(response),
            None => Continue(request),
        }
    }

    /// `None` for another request, and for an inbox without a line.
    fn waiting_line(&self, request: &Request) -> Option<Response> {
        let query = request.uri().query().filter(|_| request.uri().path() == WAITING_LINE && request.method() == Method::GET)?;
        let (tenant, account) = self.inboxes.account(&unescape(query.strip_prefix("inbox=")?)?)?;
        let turn = self.admission.turn(tenant, account)?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
        let [now_ms, turn_ms, head_start_ms] = [now, now.saturating_sub(turn.delay), turn.head_start].map(|time| time.as_millis());
        let body = format!(r#"{{"line":{{"now_ms":{now_ms},"turn_ms":{turn_ms},"head_start_ms":{head_start_ms}}}}}"#);
        let headers = [
            (header::CONTENT_TYPE, "application/json"),
            (header::CACHE_CONTROL, "max-age=1"),
            (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        ];
        Some((headers, body).into_response())
    }

    fn count_if_called(&self, target: &str) {
        if let Some((inbox, _)) = target.strip_suffix(CALLED).and_then(socket_query)
            && let Some((tenant, account)) = self.inboxes.account(&inbox)
        {
            self.admission.count_called(tenant, account);
        }
    }

    fn refuse_upgrade(&self, request: &Request, client: &Client) -> Option<Response> {
        let target =
            request.uri().path_and_query().filter(|_| request.method() == Method::GET && request.version() == Version::HTTP_11)?;
        let (visitor, key) = upgrade_of(target.as_str(), |name| request.headers().get(name).map(HeaderValue::as_bytes))?;
        client.close_with(closing_frames(self.refuse(&visitor)?));
        let accept = [(header::SEC_WEBSOCKET_ACCEPT, derive_accept_key(key))];
        let upgrade = [(header::CONNECTION, "upgrade"), (header::UPGRADE, "websocket")];
        Some((StatusCode::SWITCHING_PROTOCOLS, upgrade, accept, ()).into_response())
    }

    /// Counts the refusal for the inbox's tenant, or keeps a place for the visitor.
    fn refuse(&self, visitor: &Visitor<'_>) -> Option<Millis> {
        let (tenant, account) = self.inboxes.account(&visitor.inbox)?;
        if let Some(conversation) = visitor.conversation.or_else(|| visitor.id.map(|id| ids::conversation(account, id, false)))
            && self.cells.as_ref().filter(|cells| cells.of(tenant).has_tenant(tenant))?.has_contact(tenant, conversation)
        {
            return None;
        }
        self.admission.reserve(tenant, account)
    }

    fn examine(&self, mut stream: TcpStream) -> io::Result<Screened> {
        let mut buffer = [0; REQUEST_BYTES_MAX];
        let length = match stream.read(&mut buffer) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(Screened::Silent(stream)),
            length => length?,
        };
        let bytes = &buffer[..length];
        let request = first_request(bytes);
        let is_screened = request.is_some();
        if let Some((_, Wanted::Socket { target, .. })) = request {
            self.count_if_called(target);
        }
        let response = match request.and_then(|(visitor, wanted)| Some((wanted, self.refuse(&visitor)?))) {
            None => return Ok(Screened::Passed(stream, FirstRead { bytes: bytes.to_vec(), is_screened })),
            Some((Wanted::Session, retry_after)) => {
                let (seconds, body) = (retry_after.0.div_ceil(1_000), problem(retry_after));
                format!(
                    "HTTP/1.1 503 Service Unavailable\r\ncontent-type: {PROBLEM_JSON}\r\nretry-after: {seconds}\r\n\
                     access-control-allow-origin: *\r\ncache-control: no-store\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
                    body.len()
                )
                .into_bytes()
            }
            Some((Wanted::Socket { key, .. }, retry_after)) => {
                let head =
                    b"HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: ";
                [&head[..], derive_accept_key(key).as_bytes(), b"\r\n\r\n", &closing_frames(retry_after)].concat()
            }
        };
        send_last(&stream, &response)?;
        Ok(Screened::Closed)
    }
}

fn problem(retry_after: Millis) -> String {
    serde_json::to_string(&problem::busy(retry_after)).unwrap_or_default()
}

fn busy(retry_after: Millis) -> Response {
    let mut response = Response::new(Body::from(problem(retry_after)));
    *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    response.headers_mut().extend([
        (header::CONTENT_TYPE, HeaderValue::from_static(PROBLEM_JSON)),
        (header::RETRY_AFTER, retry_after.0.div_ceil(1_000).into()),
        // Any origin may read this: it holds nothing but the delay.
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*")),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
    ]);
    response
}

/// An `error` frame and a close frame. A page cannot read the status of a failed upgrade, so the delay must come this way.
fn closing_frames(retry_after: Millis) -> Vec<u8> {
    let text = format!(r#"{{"type":"error","problem":{}}}"#, problem(retry_after));
    // A final text frame with the 16-bit length that 126 bytes and more need.
    [&[0x81, 126][..], &(text.len() as u16).to_be_bytes(), text.as_bytes(), &TRY_LATER].concat()
}

fn unescape(value: &str) -> Option<String> {
    Some(percent_decode_str(&value.replace('+', " ")).decode_utf8().ok()?.into_owned())
}

/// The inbox and the `resume` of a socket's address.
fn socket_query(target: &str) -> Option<(String, Option<&str>)> {
    let query = target.strip_prefix(SOCKET)?.strip_prefix("?inbox=")?;
    let (inbox, resume) = query.split_once("&resume=").map_or((query, None), |(inbox, resume)| (inbox, Some(resume)));
    Some((unescape(inbox)?, resume))
}

/// The visitor and the key of an upgrade whose address names an inbox, and at most one conversation.
fn upgrade_of<'a>(target: &'a str, header: impl Fn(&str) -> Option<&'a [u8]>) -> Option<(Visitor<'a>, &'a [u8])> {
    let (inbox, resume) = socket_query(target.strip_suffix(CALLED).unwrap_or(target))?;
    let conversation = resume.map(|id| u128::from_str_radix(id, 16)).transpose().ok()?.map(ConversationId);
    let is_upgrade = header("upgrade")?.eq_ignore_ascii_case(b"websocket") && header("sec-websocket-version")? == b"13";
    let key = header("sec-websocket-key").filter(|_| is_upgrade)?;
    Some((Visitor { inbox: inbox.into(), id: None, conversation, _name: None }, key))
}

/// What these bytes ask for, if they are exactly one request whose refusal may end the connection.
fn first_request(bytes: &[u8]) -> Option<(Visitor<'_>, Wanted<'_>)> {
    let mut headers = [httparse::EMPTY_HEADER; 48];
    let mut request = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(head) = request.parse(bytes).ok()? else { return None };
    let header =
        |name: &str| request.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name)).map(|header| header.value);
    match (request.method?, request.path?) {
        ("GET", target) if head == bytes.len() => {
            upgrade_of(target, header).map(|(visitor, key)| (visitor, Wanted::Socket { target, key }))
        }
        ("POST", SESSIONS) => {
            let length: usize = std::str::from_utf8(header("content-length")?).ok()?.parse().ok()?;
            // A proxy would only open another connection for its next visitor.
            let is_reused = header("x-forwarded-for").is_some() && header("connection").is_none_or(|wish| wish != b"close");
            let body = Some(&bytes[head..]).filter(|body| body.len() == length && !is_reused)?;
            Some((serde_json::from_slice(body).ok()?, Wanted::Session))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(line: &str, body: &str) -> String {
        format!("{line} HTTP/1.1\r\nhost: a\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    }

    fn upgrade(query: &str) -> String {
        format!("GET /v1/web/ws{query} HTTP/1.1\r\nUpgrade: WebSocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: k\r\n\r\n")
    }

    #[test]
    fn only_a_whole_request_of_an_anonymous_visitor_is_screened() {
        let session = request("POST /v1/web/sessions", r#"{"name":"王","inbox":"shop","visitor":"v"}"#);
        let socket = upgrade("?inbox=shop&resume=0000000000000000000000000000002a");
        for (whole, id, conversation) in [
            (&session, Some("v"), None),
            (&socket, None, Some(ConversationId(42))),
            (&upgrade("?inbox=shop&resume=2a&called=1"), None, Some(ConversationId(42))),
            (&upgrade("?inbox=sh%6Fp"), None, None),
        ] {
            let target = whole.split(' ').nth(1).expect("a target");
            let wanted = if id.is_some() { Wanted::Session } else { Wanted::Socket { target, key: b"k" } };
            let (visitor, found) = first_request(whole.as_bytes()).expect("screened");
            assert_eq!((&*visitor.inbox, visitor.id, visitor.conversation, found), ("shop", id, conversation, wanted));
            assert!((0..whole.len()).all(|cut| first_request(&whole.as_bytes()[..cut]).is_none()));
        }
        for other in [
            session.repeat(2),
            session.replace("host: a", "X-Forwarded-For: 192.0.2.1"),
            request("POST /v1/web/messages", r#"{"inbox":"shop"}"#),
            request("PUT /v1/web/sessions", r#"{"inbox":"shop"}"#),
            request("POST /v1/web/sessions", r#"{"inbox":"shop","identity":"a.b.c"}"#),
            request("POST /v1/web/sessions", r#"{"inbox":"shop","conversation":"2a"}"#),
            socket.replace("13", "8"),
            upgrade(""),
            upgrade("?inbox=shop&resume=any"),
        ] {
            assert_eq!(first_request(other.as_bytes()), None, "{other}");
        }
    }

    #[test]
    fn the_error_frame_is_long_enough_for_its_length_field() {
        let frames = closing_frames(Millis(1_000));
        let length = usize::from(u16::from_be_bytes([frames[2], frames[3]]));
        assert!(length >= 126 && frames.len() == length + 8, "{length}");
    }
}
