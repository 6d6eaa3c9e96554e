//! Whose a request is, and the connection between two nodes over a pipe in memory.

use super::Name;
use super::body::{Content, Held, KEPT_BYTES_MAX};
use super::client::{Failure, WINDOW_BYTES, connect, exchange};
use super::host::{Handler, serve};
use super::target::{self, Target};
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64URL_NOPAD;
use futures_util::{StreamExt, stream};
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use tidegate_model::TenantId;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::sync::watch;
use tokio::task::JoinHandle;

fn head(line: &str) -> Parts {
    let (method, uri) = line.split_once(' ').expect("a method and a path");
    let token = format!("Bearer e30.{}.x", BASE64URL_NOPAD.encode(br#"{"aud":"tidegate-desk","tenant":9}"#));
    Request::builder().method(method).uri(uri).header(header::AUTHORIZATION, token).body(()).expect("a request").into_parts().0
}

#[test]
fn the_tenant_is_read_from_the_path_a_name_or_the_token() {
    let tenant = |id| Target::Tenant(TenantId(id));
    for (line, expected, may_cross, is_repeatable) in [
        ("GET /v1/tenants/7/queues", tenant(7), false, true),
        ("POST /v1/tenants/%37/conversations", tenant(7), false, false),
        ("DELETE /v1/tenants/7", tenant(7), true, false),
        ("PUT /v1/cells/2/tenants/7", tenant(7), true, false),
        ("GET /v1/wall/events?token=t&tenant=7", tenant(7), true, true),
        ("POST /v1/desk/files?claim=1", tenant(9), false, false),
        ("POST /v1/auth/renew", tenant(9), true, false),
        ("POST /v1/callbacks/Shop-1?nonce=1", Target::Named(Name::Account("Shop-1".into())), false, true),
        ("POST /v1/mail/help/mime", Target::Named(Name::Account("help".into())), false, true),
        ("GET /v1/web/logo?v=1&inbox=a+%E8%8C%B6", Target::Named(Name::Inbox("a 茶".into())), false, true),
        ("GET /v1/tenants", Target::Unknown, true, true),
        ("GET /v1/tenants/seven/queues", Target::Unknown, false, true),
        ("POST /v1/tenants/7/move", Target::ThisNode, true, false),
        ("POST /v1/cells/2/lead", Target::ThisNode, true, false),
        ("GET /v1/desk/ws", Target::ThisNode, false, true),
        ("OPTIONS /v1/web/files", Target::ThisNode, false, true),
        ("GET /chat/?inbox=shop", Target::ThisNode, true, true),
    ] {
        let head = head(line);
        let found = (target::of(&head), target::may_cross_regions(head.uri.path()), target::is_repeatable(&head));
        assert_eq!(found, (expected, may_cross, is_repeatable), "{line}");
    }
}

fn chunks(all: impl Iterator<Item = Bytes> + Send + 'static) -> Body {
    Body::from_stream(stream::iter(all.map(Ok::<_, Infallible>)))
}

#[tokio::test]
async fn only_a_small_body_can_be_sent_twice() {
    for (length, attempts) in [(KEPT_BYTES_MAX, 2), (KEPT_BYTES_MAX * 2, 1)] {
        let bytes: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
        let body = chunks(bytes.chunks(1_000).map(Bytes::copy_from_slice).collect::<Vec<_>>().into_iter());
        let mut content = Content::read(&HeaderMap::new(), body).await.expect("it is read");
        let bodies: Vec<_> = [content.take(), content.take()].into_iter().flatten().collect();
        assert_eq!(bodies.len(), attempts);
        for body in bodies {
            assert!(to_bytes(body, usize::MAX).await.expect("whole") == bytes);
        }
    }
}

/// Both ends of a connection.
struct Pair {
    sender: SendRequest<Body>,
    /// The receiving node's drain, and the sending one's.
    drains: [watch::Sender<bool>; 2],
    host: JoinHandle<()>,
    /// Bytes that `/endless` has given.
    given: Arc<AtomicUsize>,
}

impl Pair {
    async fn start() -> Self {
        let ((near, far), drains, given) = (duplex(16 << 10), [false; 2].map(watch::Sender::new), Arc::<AtomicUsize>::default());
        let counted = Arc::clone(&given);
        let handler: Handler = Arc::new(move |request| Box::pin(answer(request, Arc::clone(&counted))));
        let host = tokio::spawn(serve(far, handler, drains[0].subscribe()));
        Self { sender: connect(near, WINDOW_BYTES).await.expect("a connection"), drains, host, given }
    }

    async fn send(&self, path: &str, body: Body) -> Result<Response, Failure> {
        let held = Held { draining: self.drains[1].subscribe(), _places: [None, None] };
        exchange(self.sender.clone(), Request::post(path).body(body).expect("a request"), held).await
    }

    async fn echo(&self, body: Body) -> Bytes {
        to_bytes(self.send("/echo", body).await.expect("a response").into_body(), usize::MAX).await.expect("its body")
    }
}

async fn answer(mut request: Request, given: Arc<AtomicUsize>) -> Response {
    match request.uri().path() {
        "/echo" => to_bytes(request.into_body(), usize::MAX).await.expect("a body").into_response(),
        "/endless" => chunks(std::iter::repeat_with(move || {
            given.fetch_add(1_024, Relaxed);
            Bytes::from_static(&[0; 1_024])
        }))
        .into_response(),
        "/events" => {
            let events = stream::iter([Ok::<_, Infallible>("data: 1\n\n")]).chain(stream::pending());
            ([(header::CONTENT_TYPE, "text/event-stream")], Body::from_stream(events)).into_response()
        }
        _ => {
            let socket = hyper::upgrade::on(&mut request);
            tokio::spawn(async move {
                let mut socket = TokioIo::new(socket.await.expect("an upgrade"));
                let byte = socket.read_u8().await.expect("a byte");
                socket.write_u8(byte + 1).await.expect("it is sent");
            });
            (StatusCode::SWITCHING_PROTOCOLS, [(header::CONNECTION, "upgrade"), (header::UPGRADE, "websocket")]).into_response()
        }
    }
}

#[tokio::test]
async fn a_client_that_stalls_hangs_up_or_sends_empty_chunks_disturbs_no_other() {
    let pair = Pair::start().await;
    let stalled = pair.send("/endless", Body::empty()).await.expect("a response");
    let large = Bytes::from(vec![7; 5 * WINDOW_BYTES as usize]);
    assert!(pair.echo(large.clone().into()).await == large);
    let given = pair.given.load(Relaxed);
    assert!(given <= 3 * WINDOW_BYTES as usize, "{given} bytes wait for a client that reads none");
    drop(stalled);
    for _ in 0..30 {
        drop(pair.send("/endless", Body::empty()).await.expect("a response"));
    }
    assert_eq!(pair.echo(chunks(std::iter::repeat_n(Bytes::new(), 200).chain([Bytes::from("end")]))).await, "end");
}

#[tokio::test]
async fn either_nodes_drain_ends_an_event_stream_and_the_hosts_refuses_new_requests_unsent() {
    let pair = Pair::start().await;
    for side in [1, 0] {
        let mut events = pair.send("/events", Body::empty()).await.expect("a response").into_body().into_data_stream();
        assert_eq!(events.next().await.expect("an event").expect("no error"), "data: 1\n\n");
        pair.drains[side].send_replace(true);
        assert!(events.next().await.is_none());
        drop(events);
        pair.drains[side].closed().await;
        pair.drains[side].send_replace(false);
    }
    while !pair.sender.is_closed() {
        tokio::task::yield_now().await;
    }
    assert_eq!(pair.send("/echo", Body::empty()).await.err(), Some(Failure::Unsent));
    pair.host.await.expect("the host ends");
}

#[tokio::test]
async fn an_upgrade_joins_the_client_to_the_other_nodes_handler() {
    let (pair, (mut client, accepted)) = (Pair::start().await, duplex(1_024));
    let (sender, draining) = (pair.sender.clone(), pair.drains[1].subscribe());
    let service = service_fn(move |request: Request<Incoming>| {
        let response = exchange(sender.clone(), request.map(Body::new), Held { draining: draining.clone(), _places: [None, None] });
        async move { Ok::<_, Infallible>(response.await.expect("a response")) }
    });
    tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(accepted), service).with_upgrades());
    client
        .write_all(b"GET /socket HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n")
        .await
        .expect("it is sent");
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\n") {
        response.push(client.read_u8().await.expect("a response"));
    }
    assert!(response.starts_with(b"HTTP/1.1 101"), "{}", String::from_utf8_lossy(&response));
    client.write_u8(41).await.expect("it is sent");
    assert_eq!(client.read_u8().await.ok(), Some(42));
}
