//! Carries a WebSocket upgrade to another node, for a channel that has one among its callbacks.
//!
//! HTTP/2 has no `Upgrade`, so the request travels as HTTP/1.1 inside a `CONNECT` stream. Web chat and desks do not come this way:
//! their sockets stay on the node that accepted them.

use super::body::{Held, relay_response};
use super::client::Failure;
use super::drain_begins;
use super::host::Handler;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::Response;
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper::service::service_fn;
use hyper::upgrade::{OnUpgrade, on};
use hyper_util::rt::TokioIo;
use std::convert::Infallible;

pub(super) fn is_wanted(request: &Request) -> bool {
    let is_websocket = request.headers().get(header::UPGRADE).is_some_and(|to| to.as_bytes().eq_ignore_ascii_case(b"websocket"));
    is_websocket && request.extensions().get::<OnUpgrade>().is_some()
}

/// Sends the request through a new tunnel. After a 101, copies bytes both ways until one side closes or this node drains.
pub(super) async fn upgrade(mut sender: SendRequest<Body>, mut request: Request, mut held: Held) -> Result<Response, Failure> {
    let connect = Request::connect("node:80").body(Body::empty()).map_err(|_| Failure::Unsent)?;
    let opened =
        async move { hyper::client::conn::http1::handshake::<_, Body>(on(sender.send_request(connect).await?).await?).await };
    let (mut inner, connection) = opened.await.map_err(|_: hyper::Error| Failure::Unsent)?;
    tokio::spawn(connection.with_upgrades());
    let near = on(&mut request);
    let mut response = inner.send_request(request).await.map_err(|_| Failure::Lost)?.map(Body::new);
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        return Ok(relay_response(response, held));
    }
    let far = on(&mut response);
    tokio::spawn(async move {
        let Ok((near, far)) = tokio::try_join!(near, far) else { return };
        let (mut near, mut far) = (TokioIo::new(near), TokioIo::new(far));
        tokio::select! {
            _ = tokio::io::copy_bidirectional(&mut near, &mut far) => {}
            () = drain_begins(&mut held.draining) => {}
        }
        drop(held);
    });
    Ok(response)
}

/// Answers a `CONNECT`, and then the request inside it.
pub(super) fn accept(connect: Request, handler: Handler) -> Response {
    tokio::spawn(async move {
        let Ok(tunnel) = on(connect).await else { return };
        let service = service_fn(move |request: Request<Incoming>| {
            let answer = handler(request.map(Body::new));
            async move { Ok::<_, Infallible>(answer.await) }
        });
        drop(hyper::server::conn::http1::Builder::new().serve_connection(tunnel, service).with_upgrades().await);
    });
    Response::default()
}
